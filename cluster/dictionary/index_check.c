/* index_check.c: compares the entries of an index table with the rows of its table (CHECK TABLE).
 *
 * Both are read at one snapshot. Each side is reduced to a count and a sum of hashes, so the check
 * needs neither an order nor memory that grows with the table.
 */
#include <stdio.h>

#include "base/hash.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "row/format/stub.h"

struct index_check {
    struct txn *txn;
    struct arena *arena;
    struct split_spec all; /* The whole index, in all partitions. */
    const struct index_table *index_table;
    /* Encodes all columns of an entry. Entries are hashed in this form, because their bytes may
     * depend on the definition under which they were written. */
    const struct key_layout *whole;
};

struct entry_sums {
    uint64_t count, hashes;
};

/* Adds an entry, or the entry that a row should have, to the sums. */
static void sums_add(const struct index_check *check, const struct scan *scan, struct slice bytes,
                     struct entry_sums *sums) {
    const struct table *table = check->all.table;
    const bool is_row = scan->entries_of == NULL;
    if (is_row && key_row_has_null(table->index_keys[check->all.index], bytes)) return;
    const struct arena_mark mark = arena_mark(check->arena);
    struct buffer entry = buffer_of(check->arena), key = buffer_of(check->arena);
    if (is_row)
        stub_project(table->layout, bytes, check->index_table->base_columns,
                     check->index_table->layout, &entry);
    key_of_row(check->whole, is_row ? buffer_slice(&entry) : bytes, &key);
    sums->count++;
    sums->hashes += hash_bytes(buffer_slice(&key));
    arena_release(check->arena, &mark);
}

static enum status sums_read(const struct index_check *check, const struct table *table,
                             const struct scan_targets *targets, struct entry_sums *sums_out) {
    const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};
    const struct scan_spec spec = {.table = table,
                                   .expiry = &all_rows,
                                   .position_kind = POSITION_RANGES,
                                   .position_count = 1,
                                   .takes_stubs = 1};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open_targets(check->txn, &spec, targets, check->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            sums_add(check, scan, batch.rows[i].bytes, sums_out);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static const struct key_layout *key_of_all_columns(const struct row_layout *layout,
                                                   struct arena *arena) {
    struct key_part *parts = arena_array(arena, struct key_part, layout->column_count);
    for (uint32_t i = 0; i < layout->column_count; i++)
        parts[i] = (struct key_part){.column = (uint16_t)i};
    return key_layout_of_parts(layout, parts, layout->column_count, arena);
}

/* Lists every shard of every partition. scan_split would not do, because it leaves out the shards
 * that cannot have rows, and those may still have entries. */
static struct scan_targets targets_everywhere(const struct index_check *check) {
    const struct table *table = check->all.table;
    struct route_map *map = route_map_of(&check->txn->cluster->route, table);
    const struct partitioning *partitioning = table->definition->partitioning;
    const uint32_t count = map->shard_count * (partitioning == NULL ? 1u : partitioning->count);
    struct scan_split *splits = arena_array(check->arena, struct scan_split, count);
    for (uint32_t i = 0; i < count; i++)
        splits[i] = (struct scan_split){
            .shard = map->shards[i % map->shard_count],
            .partition = (uint16_t)(partitioning == NULL ? 0 : i / map->shard_count + 1),
            .positions = check->all.positions,
            .position_count = 1};
    return (struct scan_targets){.splits = splits, .count = count, .map = map};
}

enum status txn_check_index_table(struct txn *txn, const struct table *table, uint32_t index,
                                  struct arena *arena, bool *is_damaged_out) {
    const struct index_definition *definition = &table->definition->indexes[index];
    *is_damaged_out = false;
    if (!index_has_table(definition) || index_is_multi_valued(definition) ||
        definition->state != INDEX_PUBLIC || cluster_shard_count(txn->cluster, table) == 0)
        return STATUS_OK;
    enum status status = txn_need_snapshot(txn);
    if (status != STATUS_OK) return status;
    if (txn->snapshot_schema < table->definition->schema_version) return STATUS_OLD_SNAPSHOT;
    struct buffer range = buffer_of(arena);
    pack_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    struct index_check check = {
        .txn = txn,
        .arena = arena,
        .all = {table, index, POSITION_RANGES, buffer_slice(&range), 1, NULL},
        .index_table = &schema_table_of(table)->index_tables[index]};
    check.whole = key_of_all_columns(check.index_table->layout, arena);
    struct scan_targets targets = targets_everywhere(&check);
    struct entry_sums rows = {0}, entries = {0};
    status = sums_read(&check, table, &targets, &rows);
    if (status != STATUS_OK) return status;
    targets = targets_everywhere(&check); /* The bucket map may have been replaced meanwhile. */
    struct entry_table entry_table;
    entry_table_open(&entry_table, table, index);
    targets.entries_of = &check.all;
    status = sums_read(&check, &entry_table.schema_table.table, &targets, &entries);
    if (status != STATUS_OK) {
        txn_set_error(txn, &(struct txn_error){.status = status, .table = table, .index = index});
        return status;
    }
    *is_damaged_out = rows.count != entries.count || rows.hashes != entries.hashes;
    return STATUS_OK;
}

/* ---- index tables that have lost buckets (R15) ---- */

bool cluster_has_lost_entries(const struct cluster *cluster, const struct table *table) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    if (configuration == NULL || configuration->intact_table_id_min == 0) return false;
    if (table->map_number != MAP_DEFAULT || table_is_temporary(table)) return false;
    for (struct physical_table physical = {0}; table_next_physical(table->definition, &physical);)
        if (physical.index != 0 && physical.id != 0 &&
            physical.id < configuration->intact_table_id_min)
            return !PLANTED(TRUST_LOST_ENTRIES);
    return false;
}

enum status cluster_check_entries(struct cluster *cluster, const struct table *table) {
    if (!cluster_has_lost_entries(cluster, table)) return STATUS_OK;
    const struct slice database = table->definition->database, name = table->definition->name;
    snprintf(cluster->read_failure, sizeof cluster->read_failure,
             "Table '%.*s.%.*s' has lost index entries with a node group; run REPAIR TABLE on it",
             (int)database.size, (const char *)database.data, (int)name.size,
             (const char *)name.data);
    return STATUS_DAMAGED;
}
