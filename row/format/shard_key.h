/* shard_key.h: maps rows, index keys and index ranges to hash buckets (K1, K2).
 *
 * The shard key of a table consists of parts of its primary key (key_layout_of_partition). They are
 * a prefix of it, except in an NDB table. The hash of the shard key selects one of BUCKET_COUNT
 * buckets, and each bucket belongs to one shard. If the shard key is one integer column, the table
 * may leave its low bits out of the hash. The consecutive values that differ only in those bits are
 * a "run", and share a bucket.
 *
 *   (SHARD-KEY-1) The buckets of a range include the bucket of every key that could lie in it,
 *       whether a row has that key or not. Range locks in those buckets' shards therefore block
 *       every insert into the range.
 */
#ifndef ROW_FORMAT_SHARD_KEY_H
#define ROW_FORMAT_SHARD_KEY_H

#include "row/format/key.h"

/* Returns the bucket of the rows with this shard key. `layout` comes from key_layout_of_partition.
 * The result is part of the stored format, so it must never change. */
uint32_t shard_key_bucket(const struct key_layout *layout, struct slice key);
/* Like shard_key_bucket, for a primary key. Bytes that end before the last part of the shard key
 * get an arbitrary bucket. */
uint32_t shard_key_bucket_of_primary(const struct key_layout *layout, struct slice key);

/* Finds the shard key in the keys of one index. */
struct shard_search {
    const struct key_layout *shard_key, *index;
    /* The number of leading index parts that together contain the whole shard key. */
    uint32_t part_count;
    /* For each part of the shard key, the index part that has the same column. */
    uint8_t sources[INDEX_PART_COUNT_MAX];
    struct buffer key; /* The shard key that was assembled last. */
};
/* Returns false if the index lacks a part of the shard key. Both layouts must be of one table. */
bool shard_search_open(struct shard_search *search, const struct key_layout *shard_key,
                       const struct key_layout *index, struct arena *arena);
/* Finds the bucket of the index entries that start with `key`. Returns false if `key` ends before
 * the shard key is complete. */
bool shard_search_key(struct shard_search *search, struct slice key, uint16_t *bucket_out);
/* Lists the buckets of the index entries in `range`, possibly with repetitions, and returns their
 * number (SHARD-KEY-1). Returns 0 if the bounds do not restrict the entries to at most `capacity`
 * shard keys or runs. `capacity` must not be 0. */
uint32_t shard_search_range(struct shard_search *search, const struct key_range *range,
                            uint32_t capacity, uint16_t *buckets_out);

#endif
