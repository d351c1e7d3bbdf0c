/* id_set.c: a sparse bitmap with binary search over its words. */
#include "storage/lsm/id_set.h"

#include "storage/lsm/source_array.h"

static uint64_t bit_of(uint64_t id) { return (uint64_t)1 << id % 64; }

/* Returns the index of the first word whose number is not below the given one. */
static uint32_t word_find(const struct id_set *set, uint64_t number) {
    uint32_t low = 0, high = set->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (set->words[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint64_t word_bits(const struct id_set *set, uint64_t number) {
    uint32_t at = word_find(set, number);
    return at < set->count && set->words[at].number == number ? set->words[at].bits : 0;
}

static void word_add(struct id_set *set, struct id_word word) {
    if (word.bits == 0) return;
    uint32_t at = word_find(set, word.number);
    if (at < set->count && set->words[at].number == word.number) {
        set->words[at].bits |= word.bits;
        return;
    }
    set->words =
        source_array_reserve(set->source, set->words, set->count + 1, &set->capacity, sizeof word);
    memmove(set->words + at + 1, set->words + at, (set->count++ - at) * sizeof word);
    set->words[at] = word;
}

static struct id_word word_clip(struct id_word word, uint64_t first, uint64_t last) {
    if (word.number == first / 64) word.bits &= UINT64_MAX << first % 64;
    if (word.number == last / 64) word.bits &= UINT64_MAX >> (63 - last % 64);
    return word;
}

void id_set_close(struct id_set *set) {
    source_array_free(set->source, set->words, set->capacity, sizeof *set->words);
    *set = (struct id_set){.source = set->source};
}

void id_set_add(struct id_set *set, uint64_t id) {
    word_add(set, (struct id_word){id / 64, bit_of(id)});
}

void id_set_remove(struct id_set *set, uint64_t id) {
    if (!id_set_has(set, id)) return;
    uint32_t at = word_find(set, id / 64);
    set->words[at].bits &= ~bit_of(id);
    if (set->words[at].bits == 0)
        memmove(set->words + at, set->words + at + 1, (--set->count - at) * sizeof *set->words);
}

bool id_set_has(const struct id_set *set, uint64_t id) {
    return (word_bits(set, id / 64) & bit_of(id)) != 0;
}

uint64_t id_set_count(const struct id_set *set, uint64_t first, uint64_t last) {
    uint64_t count = 0;
    uint32_t end = word_find(set, last / 64 + 1);
    for (uint32_t i = word_find(set, first / 64); i < end; i++)
        count += (uint64_t)__builtin_popcountll(word_clip(set->words[i], first, last).bits);
    return count;
}

void id_set_add_range(struct id_set *set, const struct id_set *from, uint64_t first,
                      uint64_t last) {
    uint32_t end = word_find(from, last / 64 + 1);
    for (uint32_t i = word_find(from, first / 64); i < end; i++)
        word_add(set, word_clip(from->words[i], first, last));
}

uint64_t *id_set_intersect(const struct id_set *set, const struct id_set *other,
                           struct arena *arena, uint32_t *count_out) {
    uint64_t *ids = arena_array(arena, uint64_t, id_set_count(set, 0, UINT64_MAX));
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        const struct id_word word = set->words[i];
        for (uint64_t bits = word.bits & word_bits(other, word.number); bits != 0; bits &= bits - 1)
            ids[count++] = word.number * 64 + (uint64_t)__builtin_ctzll(bits);
    }
    *count_out = count;
    return ids;
}
