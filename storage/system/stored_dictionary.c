/* stored_dictionary.c: reads single pairs of the dictionary's table, which is never evicted. */
#include "storage/system/stored_dictionary.h"

#include "row/table/dictionary_drop.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "storage/rows/fragment_cache.h"

static bool table_is_cold(const struct shard *shard, uint32_t table_id) {
    const struct shard_table *table = schema_peek(&shard->schema, table_id);
    return table != NULL && fragment_has_cold_rows(table->fragment);
}

bool shard_dictionary_is_cold(const struct shard *shard) {
    return table_is_cold(shard, DICTIONARY_TABLE_ID) ||
           table_is_cold(shard, DICTIONARY_HISTORY_TABLE_ID);
}

bool shard_dictionary_is_missing(const struct shard *shard) {
    return schema_peek(&shard->schema, DICTIONARY_TABLE_ID) == NULL ||
           schema_peek(&shard->schema, DICTIONARY_HISTORY_TABLE_ID) == NULL;
}

bool shard_dictionary_is_readable(const struct shard *shard) {
    return !shard_dictionary_is_missing(shard) && !shard_dictionary_is_cold(shard);
}

struct slice shard_dictionary_value(struct shard *shard, struct slice name, struct effects *out) {
    const struct shard_table *table = schema_find(&shard->schema, DICTIONARY_TABLE_ID);
    const struct value parts[] = {value_of_binary(name), value_of_uint(0)};
    struct buffer bytes = buffer_of(out->arena);
    const enum status status =
        key_of_values(table->layout->primary, parts, ARRAY_COUNT(parts), &bytes);
    CHECK(status == STATUS_OK);
    const struct fragment_key key = fragment_key_of(buffer_slice(&bytes));
    const struct version_view view = version_view_snapshot(SNAPSHOT_DECIDED);
    struct version_read read;
    if (fragment_read(table->fragment, &key, &view, &read) != VERSION_VISIBLE) return SLICE_EMPTY;
    const struct value value =
        row_value(table->layout->row, version_row(read.version), PAIR_VALUE, out->arena);
    return value_slice(&value);
}

uint32_t shard_dictionary_drops(struct shard *shard, uint32_t count_max, struct buffer *ids,
                                struct effects *out) {
    const struct shard_table *table = schema_find(&shard->schema, DICTIONARY_TABLE_ID);
    const struct value first = value_of_binary(DICTIONARY_DROP_PREFIX);
    struct buffer lower = buffer_of(out->arena);
    const enum status status = key_of_values(table->layout->primary, &first, 1, &lower);
    CHECK(status == STATUS_OK);
    struct fragment_scan scan = {.fragment = table->fragment,
                                 .range_flags = RANGE_UPPER_NONE,
                                 .lower = buffer_slice(&lower),
                                 .view = version_view_snapshot(SNAPSHOT_DECIDED)};
    struct fragment_row row;
    struct fragment_batch batch = {
        .rows = &row, .row_capacity = 1, .examine_max = STEP_ROWS_MAX, .arena = out->arena};
    uint32_t count = 0;
    for (enum scan_result result = SCAN_MORE; result == SCAN_MORE && count < count_max;
         scan.resume = batch.resume) {
        result = fragment_scan_next(&scan, &batch);
        if (batch.row_count == 0) continue;
        struct value values[PAIR_COLUMN_COUNT];
        row_values(table->layout->row, row.row, out->arena, values);
        const struct slice name = value_slice(&values[PAIR_NAME]),
                           value = value_slice(&values[PAIR_VALUE]);
        if (!slice_has_prefix(name, DICTIONARY_DROP_PREFIX)) break;
        count++;
        if (value.size % sizeof(uint32_t) != 0) continue; /* It stays, or was never visible. */
        buffer_append_le32(ids, (uint32_t)dictionary_key_number(name));
        buffer_append(ids, slice_part(value, sizeof(uint32_t), value.size));
    }
    return count;
}
