/* bucket_set.c: the operations on sets of buckets, and their encoding. */
#include "wire/bucket_set.h"

void bucket_set_unite(struct bucket_set *set, const struct bucket_set *other) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) set->words[i] |= other->words[i];
}

void bucket_set_intersect(struct bucket_set *set, const struct bucket_set *other) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) set->words[i] &= other->words[i];
}

void bucket_set_subtract(struct bucket_set *set, const struct bucket_set *other) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) set->words[i] &= ~other->words[i];
}

uint32_t bucket_set_count(const struct bucket_set *set) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++)
        count += (uint32_t)__builtin_popcountll(set->words[i]);
    return count;
}

bool bucket_set_is_empty(const struct bucket_set *set) { return !bucket_set_overlaps(set, set); }

bool bucket_set_equals(const struct bucket_set *set, const struct bucket_set *other) {
    return memcmp(set->words, other->words, sizeof set->words) == 0;
}

bool bucket_set_overlaps(const struct bucket_set *set, const struct bucket_set *other) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) {
        if ((set->words[i] & other->words[i]) != 0) return true;
    }
    return false;
}

bool bucket_set_contains(const struct bucket_set *set, const struct bucket_set *part) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) {
        if ((part->words[i] & ~set->words[i]) != 0) return false;
    }
    return true;
}

uint32_t bucket_set_next(const struct bucket_set *set, uint32_t from) {
    for (; from < BUCKET_COUNT; from += 64 - from % 64) {
        uint64_t rest = set->words[from / 64] >> (from % 64);
        if (rest != 0) return from + (uint32_t)__builtin_ctzll(rest);
    }
    return BUCKET_COUNT;
}

struct bucket_set bucket_set_of_shard(const uint16_t *shard_of_bucket, uint16_t shard) {
    struct bucket_set set = {0};
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        if (shard_of_bucket[bucket] == shard) bucket_set_add(&set, bucket);
    }
    return set;
}

void bucket_set_write(struct writer *writer, const struct bucket_set *set) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) writer_u64(writer, set->words[i]);
}

void bucket_set_read(struct reader *reader, struct bucket_set *set_out) {
    for (uint32_t i = 0; i < BUCKET_SET_WORDS; i++) set_out->words[i] = reader_u64(reader);
}

struct slice bucket_set_encode(struct arena *arena, const struct bucket_set *set) {
    uint8_t *bytes = arena_array(arena, uint8_t, BUCKET_SET_BYTES);
    struct writer writer = writer_of(bytes, BUCKET_SET_BYTES);
    bucket_set_write(&writer, set);
    return slice_of(bytes, BUCKET_SET_BYTES);
}

enum status bucket_set_decode(struct slice bytes, struct bucket_set *set_out) {
    if (bytes.size != BUCKET_SET_BYTES) return STATUS_CORRUPT;
    struct reader reader = reader_of(bytes);
    bucket_set_read(&reader, set_out);
    return STATUS_OK;
}
