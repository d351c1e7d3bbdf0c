/* broadcast_table.c: builds the hash table of a broadcast join with a counting sort, and finds its
 * buckets. */
#include "row/program/broadcast_table.h"

#define ROWS_PER_BUCKET 2

uint32_t broadcast_hash(const struct value *keys, const uint16_t *collations, uint32_t count) {
    uint64_t hash = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct value key = keys[i];
        if (key.kind == VALUE_STRING) key.collation = collations[i];
        hash = value_hash(&key, hash);
    }
    return (uint32_t)hash;
}

void broadcast_add(struct broadcast_builder *builder, uint32_t hash, const struct value *values,
                   uint32_t count) {
    builder->values.size = 0;
    for (uint32_t i = 0; i < count; i++) value_encode(&values[i], &builder->values);
    buffer_append_le32(&builder->rows, hash);
    buffer_append_sized(&builder->rows, buffer_slice(&builder->values));
    builder->row_count++;
}

static uint32_t bucket_count_of(const struct broadcast_builder *builder) {
    uint32_t count = 1;
    while (count * ROWS_PER_BUCKET < builder->row_count) count *= 2;
    return count;
}

size_t broadcast_bytes(const struct broadcast_builder *builder) {
    return sizeof(uint32_t) * (1 + (size_t)bucket_count_of(builder)) + builder->rows.size;
}

/* Takes the builder's next row, with its hash and size. Returns false after the last one. */
static bool row_take(struct reader *rows, uint32_t *hash_out, struct slice *row_out) {
    struct reader before = *rows;
    struct slice values;
    if (!broadcast_next(rows, hash_out, &values)) return false;
    *row_out = reader_take(&before, reader_left(&before) - reader_left(rows));
    return true;
}

struct slice broadcast_finish(const struct broadcast_builder *builder, uint32_t bucket_rows_max) {
    const uint32_t bucket_count = bucket_count_of(builder), mask = bucket_count - 1;
    struct bucket {
        uint32_t row_count, bytes, at;
    } *buckets = arena_alloc_zeroed(builder->rows.arena, bucket_count * sizeof *buckets);
    struct reader rows = reader_of(buffer_slice(&builder->rows));
    struct slice row;
    uint32_t hash;
    while (row_take(&rows, &hash, &row)) {
        if (++buckets[hash & mask].row_count > bucket_rows_max) return SLICE_EMPTY;
        buckets[hash & mask].bytes += (uint32_t)row.size;
    }
    uint8_t *table = arena_alloc(builder->rows.arena, broadcast_bytes(builder));
    uint8_t *ends = table + sizeof(uint32_t), *sorted = ends + bucket_count * sizeof(uint32_t);
    store_le32(table, bucket_count);
    for (uint32_t i = 0, end = 0; i < bucket_count; i++) {
        buckets[i].at = end;
        end += buckets[i].bytes;
        store_le32(ends + i * sizeof(uint32_t), end);
    }
    for (rows = reader_of(buffer_slice(&builder->rows)); row_take(&rows, &hash, &row);) {
        memcpy(sorted + buckets[hash & mask].at, row.data, row.size);
        buckets[hash & mask].at += (uint32_t)row.size;
    }
    return slice_of(table, broadcast_bytes(builder));
}

struct reader broadcast_bucket(struct slice table, uint32_t hash) {
    struct reader reader = reader_of(table);
    const uint32_t bucket_count = reader_u32(&reader);
    const struct slice ends = reader_take(&reader, bucket_count * sizeof(uint32_t));
    if (bucket_count == 0) reader_fail(&reader);
    if (reader.failed) return reader;
    const uint8_t *end = ends.data + (hash & (bucket_count - 1)) * sizeof(uint32_t);
    const uint32_t from = end == ends.data ? 0 : load_le32(end - sizeof(uint32_t));
    (void)reader_take(&reader, from);
    const struct slice rows = reader_take(&reader, load_le32(end) - from);
    return reader.failed ? reader : reader_of(rows);
}
