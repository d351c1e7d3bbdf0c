/* hash_index.c: chained hashing of array positions. Each chain is in ascending order. */
#include "base/hash_index.h"

#include "base/hash.h"
#include "base/wait.h"

enum { SHORT_LIST_COUNT = 16, PROBE_WORK = 16 };

struct hash_link {
    uint32_t hash, next;
};

/* Positions are stored plus one, so that zero ends a chain. */
struct hash_bucket {
    uint32_t first, last;
};

static const void *key_at(const struct hashed_list *list, uint32_t position) {
    return (const uint8_t *)list->items + position * list->item_bytes + list->key_offset;
}

static void append(struct hash_index *index, uint32_t hash) {
    struct hash_bucket *bucket = &index->buckets[hash & (index->capacity - 1)];
    index->links[index->count++] = (struct hash_link){.hash = hash};
    if (bucket->last != 0)
        index->links[bucket->last - 1].next = index->count;
    else
        bucket->first = index->count;
    bucket->last = index->count;
}

static void grow(struct hash_index *index, const struct hashed_list *list) {
    const struct hash_index old = *index;
    *index = (struct hash_index){.capacity = 2 * SHORT_LIST_COUNT};
    while (index->capacity < list->count) index->capacity *= 2;
    index->links = arena_array(list->arena, struct hash_link, index->capacity);
    index->buckets = arena_array(list->arena, struct hash_bucket, index->capacity);
    for (uint32_t i = 0; i < old.count; i++) append(index, old.links[i].hash);
}

struct hash_search hash_search_open(struct hash_index *index, const struct hashed_list *list,
                                    const void *key) {
    struct hash_search search = {.index = index, .waiter = list->waiter, .count = list->count};
    if (index->buckets == NULL && list->count <= SHORT_LIST_COUNT) return search;
    if (list->count > index->capacity) grow(index, list);
    while (index->count < list->count) {
        append(index, (uint32_t)list->hash(key_at(list, index->count)));
        waiter_count(list->waiter, PROBE_WORK);
    }
    search.position = index->buckets[list->hash(key) & (index->capacity - 1)].first - 1;
    return search;
}

bool hash_search_next(struct hash_search *search, uint32_t *position_out) {
    const struct hash_index *index = search->index;
    if (search->position >= search->count) return false;
    *position_out = search->position;
    search->position =
        index->buckets == NULL ? search->position + 1 : index->links[search->position].next - 1;
    waiter_count(search->waiter, PROBE_WORK);
    return true;
}

uint64_t hash_of_name(const void *name) {
    const struct slice *text = name;
    uint8_t folded[64];
    uint64_t hash = 0;
    for (size_t at = 0; at < text->size; at += sizeof folded) {
        size_t size = MIN(sizeof folded, text->size - at);
        /* All bytes outside ASCII count alike, so that a caller may fold other letters too. */
        for (size_t i = 0; i < size; i++)
            folded[i] = MIN(text->data[at + i], (uint8_t)0x80) | ('a' - 'A');
        hash = hash_bytes_seeded(slice_of(folded, size), hash);
    }
    return hash;
}

uint32_t hash_index_find_name(struct hash_index *index, struct hashed_list list,
                              struct slice name) {
    list.hash = hash_of_name;
    struct hash_search search = hash_search_open(index, &list, &name);
    for (uint32_t i; hash_search_next(&search, &i);)
        if (slice_equal_nocase(*(const struct slice *)key_at(&list, i), name)) return i;
    return HASH_INDEX_NONE;
}
