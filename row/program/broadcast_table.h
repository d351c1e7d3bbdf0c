/* broadcast_table.h: the hash table of a broadcast join, in the form in which a request carries it.
 *
 * A shard searches the bytes in place, so a step of a scan costs nothing for the size of the table.
 * The bytes are untrusted, and each search checks those that it reads.
 *
 *   table  | bucket count u32, a power of two | for each bucket, the end of its rows: u32 | rows |
 *   row    | hash u32 | size varint | values, each encoded with value_encode |
 *
 *   (BROADCAST-TABLE-1) Rows with equal keys are found in the order in which they were added.
 */
#ifndef ROW_PROGRAM_BROADCAST_TABLE_H
#define ROW_PROGRAM_BROADCAST_TABLE_H

#include "base/limits.h"
#include "row/type/value.h"

/* The limit for all tables of one request together. */
#define BROADCAST_BYTES_MAX MIB

/* Hashes keys with value_hash, the strings among them under their `collations`. */
uint32_t broadcast_hash(const struct value *keys, const uint16_t *collations, uint32_t count);

struct broadcast_builder {
    struct buffer rows; /* The rows in the order in which they were added. */
    struct buffer values;
    uint32_t row_count;
};
static inline struct broadcast_builder broadcast_builder_of(struct arena *arena) {
    return (struct broadcast_builder){.rows = buffer_of(arena), .values = buffer_of(arena)};
}
void broadcast_add(struct broadcast_builder *builder, uint32_t hash, const struct value *values,
                   uint32_t count);
/* Returns the size that the table would have now. */
size_t broadcast_bytes(const struct broadcast_builder *builder);
/* Builds the table in the builder's arena. Returns an empty slice if a bucket would have more than
 * bucket_rows_max rows. */
struct slice broadcast_finish(const struct broadcast_builder *builder, uint32_t bucket_rows_max);

/* Returns a reader of the rows in the bucket of `hash`. It has failed if the table is malformed. */
struct reader broadcast_bucket(struct slice table, uint32_t hash);
/* Reads the next row of a bucket. Returns false at its end, and if it is malformed. */
static inline bool broadcast_next(struct reader *bucket, uint32_t *hash_out,
                                  struct slice *values_out) {
    if (reader_left(bucket) == 0) return false;
    *hash_out = reader_u32(bucket);
    *values_out = reader_slice(bucket);
    return !bucket->failed;
}

#endif
