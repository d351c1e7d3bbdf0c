/* wire/bucket_set.h: a set of buckets, as a bitmap, and its encoding in messages and log records.
 *
 * A zeroed struct is the empty set. The encoding is the bitmap itself, in BUCKET_SET_BYTES bytes
 * with bucket 0 in the lowest bit of the first. Sets travel only while buckets move, so a shorter
 * encoding would save little.
 */
#ifndef WIRE_BUCKET_SET_H
#define WIRE_BUCKET_SET_H

#include "base/arena.h"
#include "base/limits.h"
#include "base/status.h"

#define BUCKET_SET_WORDS (BUCKET_COUNT / 64)
#define BUCKET_SET_BYTES (BUCKET_COUNT / 8)

struct bucket_set {
    uint64_t words[BUCKET_SET_WORDS];
};

/* In these three functions, `bucket` must be below BUCKET_COUNT. */
static inline bool bucket_set_has(const struct bucket_set *set, uint32_t bucket) {
    return (set->words[bucket / 64] >> (bucket % 64) & 1) != 0;
}

static inline void bucket_set_add(struct bucket_set *set, uint32_t bucket) {
    set->words[bucket / 64] |= (uint64_t)1 << (bucket % 64);
}

static inline void bucket_set_remove(struct bucket_set *set, uint32_t bucket) {
    set->words[bucket / 64] &= ~((uint64_t)1 << (bucket % 64));
}

/* These three functions change `set` in place. */
void bucket_set_unite(struct bucket_set *set, const struct bucket_set *other);
void bucket_set_intersect(struct bucket_set *set, const struct bucket_set *other);
void bucket_set_subtract(struct bucket_set *set, const struct bucket_set *other);

uint32_t bucket_set_count(const struct bucket_set *set);
bool bucket_set_is_empty(const struct bucket_set *set);
bool bucket_set_equals(const struct bucket_set *set, const struct bucket_set *other);
bool bucket_set_overlaps(const struct bucket_set *set, const struct bucket_set *other);
/* Returns whether every bucket of `part` is in `set`. */
bool bucket_set_contains(const struct bucket_set *set, const struct bucket_set *part);
/* Returns the lowest bucket of the set that is at least `from`, or BUCKET_COUNT if there is none.
 */
uint32_t bucket_set_next(const struct bucket_set *set, uint32_t from);

/* Returns the buckets that a map of BUCKET_COUNT entries assigns to `shard`. */
struct bucket_set bucket_set_of_shard(const uint16_t *shard_of_bucket, uint16_t shard);

void bucket_set_write(struct writer *writer, const struct bucket_set *set);
/* Fails the reader if too few bytes are left. */
void bucket_set_read(struct reader *reader, struct bucket_set *set_out);
/* Returns the encoding as a field of a message, in `arena`. */
struct slice bucket_set_encode(struct arena *arena, const struct bucket_set *set);
/* Returns CORRUPT unless `bytes` is exactly one set. */
MUST_USE enum status bucket_set_decode(struct slice bytes, struct bucket_set *set_out);

#endif
