/* unique_entry.c: looks up and locks unique keys through their index tables.
 *
 * The index table, which enforces uniqueness, is sharded by the unique key, and each of its entries
 * holds the row's primary key. A statement that only needs to know whether keys are in use
 * therefore asks one shard for each key, and reads no row.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"
#include "row/format/stub.h"
#include "row/table/partition.h"

bool table_has_entries(const struct table *table, uint32_t index) {
    const struct index_definition *definition = &table->definition->indexes[index];
    return definition->kind == INDEX_UNIQUE && !index_is_multi_valued(definition) &&
           !table_is_temporary(table);
}

/* The unique keys to look up in one partition's internal table for that unique index. */
struct entry_points {
    struct buffer positions;
    uint32_t *rows; /* For each key, the index of its row in the spec. */
    uint32_t count;
};

static struct slice entry_key(const struct entry_spec *spec, struct slice row,
                              struct arena *arena) {
    const struct index_table *index_table =
        &schema_table_of(spec->table)->index_tables[spec->index];
    struct buffer entry = buffer_of(arena), key = buffer_of(arena);
    stub_project(spec->table->layout, row, index_table->base_columns, index_table->layout, &entry);
    key_of_row(index_table->key, buffer_slice(&entry), &key);
    return buffer_slice(&key);
}

static enum status entry_primary_key(const struct entry_spec *spec, struct slice entry,
                                     struct arena *arena, struct slice *key_out) {
    const struct index_table *index_table =
        &schema_table_of(spec->table)->index_tables[spec->index];
    const struct index_definition *primary = table_primary(spec->table->definition);
    struct value values[INDEX_PART_COUNT_MAX];
    for (uint32_t i = 0; i < primary->part_count; i++) {
        uint32_t column = 0;
        while (index_table->base_columns[column] != primary->parts[i].column) column++;
        values[i] = row_value(index_table->layout, entry, column, arena);
    }
    struct buffer key = buffer_of(arena);
    enum status status =
        key_of_values(spec->table->index_keys[0], values, primary->part_count, &key);
    *key_out = buffer_slice(&key);
    return status;
}

static enum status partition_read(struct txn *txn, const struct entry_spec *spec,
                                  uint32_t partition, const struct entry_points *points,
                                  struct arena *arena) {
    struct entry_table entries;
    entry_table_open(&entries, spec->table, spec->index);
    struct table_definition definition = *entries.schema_table.table.definition;
    const struct partitioning *partitioning = spec->table->definition->partitioning;
    if (partitioning != NULL)
        definition.id = partitioning->items[partition].index_table_ids[spec->index];
    definition.options |= spec->table->definition->options & TABLE_FROZEN;
    entries.schema_table.table.definition = &definition;
    const struct scan_spec scan_spec = {.table = &entries.schema_table.table,
                                        .position_kind = POSITION_POINTS,
                                        .positions = buffer_slice(&points->positions),
                                        .position_count = points->count,
                                        .lock_mode = spec->lock_mode,
                                        .wait_policy = spec->wait_policy,
                                        .flags = spec->flags};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, &scan_spec, arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            struct slice *key = &spec->primary_keys_out[points->rows[batch.rows[i].ordinal]];
            status = entry_primary_key(spec, batch.rows[i].bytes, arena, key);
        }
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status txn_lock_entries(struct txn *txn, const struct entry_spec *spec, struct arena *arena) {
    const enum status checked = cluster_check_entries(txn->cluster, spec->table);
    if (checked != STATUS_OK) return checked;
    const struct partition_rule *rule = spec->table->partitions;
    int32_t *partitions = arena_array(arena, int32_t, spec->count);
    for (uint32_t i = 0; i < spec->count; i++) {
        partitions[i] = rule == NULL ? 0 : partition_of_row(rule, spec->rows[i], arena);
        spec->primary_keys_out[i] = SLICE_EMPTY;
    }
    struct entry_points points = {.rows = arena_array(arena, uint32_t, spec->count)};
    for (uint32_t first = 0; first < spec->count; first++) {
        int32_t partition = partitions[first];
        /* Skip a row that belongs to no partition, or whose key was already looked up together with
         * an earlier row of the same partition. */
        if (partition == PARTITION_NONE) continue;
        points.positions = buffer_of(arena);
        points.count = 0;
        for (uint32_t i = first; i < spec->count; i++) {
            if (partitions[i] != partition) continue;
            scan_add_point(&points.positions, entry_key(spec, spec->rows[i], arena));
            points.rows[points.count++] = i;
            partitions[i] = PARTITION_NONE;
        }
        enum status status = partition_read(txn, spec, (uint32_t)partition, &points, arena);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
