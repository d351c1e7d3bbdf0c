/* search.c: finds expired rows, to lock them for the purge or to omit them from a count (X17).
 *
 * The search reads the expired range of an index that begins with the expiry column, or else the
 * whole primary key. Each call makes one request, and the cursor is an index entry. A pass can
 * therefore spread over many short transactions, even if it finds nothing in most of them.
 *
 * Rows whose buckets move to a shard after its cursor has passed them are left to the next pass.
 */
#include "base/grow.h"
#include "cluster/cluster_private.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/scan/scan.h"
#include "wire/tally.h"

void write_list_add(struct write_list *list, const struct row_write *write, struct arena *arena) {
    list->items = array_grow(arena, list->items, list->count, &list->capacity, sizeof *list->items);
    list->items[list->count++] = *write;
    list->bytes += write->row.size + write->old_row.size;
}

struct scan_spec expiry_scan_spec(const struct table *table, const struct expiry_filter *filter) {
    /* A delete needs only the keys of a row, but its image in a shadow table may need more. */
    return (struct scan_spec){.table = table,
                              .position_kind = POSITION_RANGES,
                              .lock_mode = LOCK_EXCLUSIVE,
                              .takes_stubs = table->definition->shadow == NULL &&
                                             !table_is_partly_recorded(table->definition),
                              .expiry = filter};
}

enum status expiry_collect(struct scan *scan, struct arena *arena, struct write_list *deletes) {
    struct scan_batch batch;
    enum status status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct row_write write = {.kind = ROW_DELETE,
                                            .old_row = arena_copy(arena, batch.rows[i].bytes)};
            write_list_add(deletes, &write, arena);
        }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- the division of the work ---- */

/* Returns the number of live SQL daemons with a lower node number than this one. */
static uint32_t daemon_rank(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t rank = 0;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        rank += node->role == ROLE_SQL && node->is_live && node->node < cluster->options.node;
    }
    return rank;
}

uint32_t cluster_purge_shards(const struct cluster *cluster, const struct table *table,
                              enum shard_choice choice, struct arena *arena,
                              uint16_t **shards_out) {
    if (cluster->route.configuration == NULL) return 0;
    const struct route_map *map = route_map_of(&cluster->route, table);
    const uint32_t daemon_count = cluster_sql_daemon_count(cluster), rank = daemon_rank(cluster);
    uint32_t count = 0;
    *shards_out = arena_array(arena, uint16_t, map->shard_count);
    for (uint32_t i = 0; i < map->shard_count; i++)
        if (choice == SHARDS_ALL || (table->definition->id + i) % daemon_count == rank)
            (*shards_out)[count++] = map->shards[i];
    return count;
}

/* ---- one request ---- */

/* Sets the index and the range that remain after `entry`. Returns false if no row can be there. */
static bool choose_range(struct scan_spec *spec, struct slice entry, struct arena *arena) {
    const int32_t index = expiry_find_index(spec->table->definition);
    struct key_range keys = {0};
    if (index >= 0 && !expiry_key_range(spec->expiry, spec->table->index_keys[index], arena, &keys))
        return false;
    struct pack_range range = {keys.upper.size == 0 ? RANGE_UPPER_NONE : RANGE_UPPER_OPEN,
                               entry.size > 0 ? entry : keys.lower, keys.upper};
    if (entry.size > 0) range.flags |= RANGE_LOWER_OPEN;
    if (range.lower.size == 0) range.flags |= RANGE_LOWER_NONE;
    struct buffer positions = buffer_of(arena);
    scan_add_range(&positions, &range);
    spec->index = (uint32_t)MAX(index, 0);
    spec->positions = buffer_slice(&positions);
    spec->position_count = 1;
    return true;
}

/* Moves the cursor to where the shard has stopped. `resume` has the format of wire/request.h. */
static void cursor_advance(struct expired_cursor *cursor, const struct table *table,
                           struct slice resume) {
    const struct partitioning *partitioning = table->definition->partitioning;
    if (resume.size >= sizeof(uint32_t) && load_le32(resume.data) == 0) {
        if (resume.size > sizeof(uint32_t))
            cursor->entry = slice_part(resume, sizeof(uint32_t), resume.size);
        return;
    }
    cursor->entry = SLICE_EMPTY;
    cursor->is_at_end = partitioning == NULL || ++cursor->partition == partitioning->count;
}

static enum status search_once(struct txn *txn, const struct expired_search *search,
                               struct expired_cursor *cursor, struct arena *arena,
                               struct write_list *deletes) {
    const struct table *table = search->table;
    const uint64_t allowance_us = MIN(search->allowance_us, search->time_us);
    const struct expiry_filter filter =
        expiry_filter_at(table->definition, EXPIRY_EXPIRED_ROWS, search->time_us - allowance_us);
    struct route_map *map = route_map_of(&txn->cluster->route, table);
    struct slice resume = SLICE_EMPTY;
    struct scan_spec spec = expiry_scan_spec(table, &filter);
    spec.wait_policy = (enum wait_policy)search->wait_policy;
    spec.resume_out = &resume;
    cursor->is_at_end =
        !route_map_has_shard(map, search->shard) || !choose_range(&spec, cursor->entry, arena);
    if (cursor->is_at_end) return STATUS_OK;
    const struct scan_split split = {
        .shard = search->shard,
        .partition = table->partitions == NULL ? 0 : (uint16_t)(cursor->partition + 1),
        .positions = spec.positions,
        .position_count = 1};
    const struct scan_targets targets = {.splits = &split, .count = 1, .map = map};
    struct scan *scan;
    enum status status = scan_open_targets(txn, &spec, &targets, arena, &scan);
    if (status == STATUS_OK) status = expiry_collect(scan, arena, deletes);
    if (status == STATUS_OK) cursor_advance(cursor, table, resume);
    return status;
}

enum status txn_lock_expired(struct txn *txn, const struct expired_search *search,
                             struct expired_cursor *cursor_io, struct arena *arena,
                             struct write_list *deletes) {
    const uint64_t schema_version = search->table->definition->schema_version;
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    if (cursor_io->schema_version != schema_version)
        *cursor_io = (struct expired_cursor){.schema_version = schema_version};
    enum status status = txn_check_writable(txn, search->table);
    if (status == STATUS_OK) status = search_once(txn, search, cursor_io, arena, deletes);
    /* The daemon has corrected its map of the buckets, so the next call can succeed. */
    return status == STATUS_OLD_MAP ? STATUS_OK : status;
}

/* ---- counting ---- */

static enum status tally_scan(struct txn *txn, const struct table *table, struct arena *arena,
                              struct group_tally *groups_out) {
    enum status status = expiry_await_time(txn, table);
    if (status == STATUS_OK) status = scan_need_snapshot(txn, table);
    if (status != STATUS_OK) return status;
    struct expiry_filter filter = expiry_filter_of_snapshot(txn, table);
    filter.kind = EXPIRY_EXPIRED_ROWS;
    struct scan_spec spec = {.table = table,
                             .position_kind = POSITION_RANGES,
                             .flags = READ_TALLY,
                             .counting = SCAN_COUNTS_FOR_INDEX,
                             .expiry = &filter};
    struct scan *scan;
    struct scan_batch batch;
    status = choose_range(&spec, SLICE_EMPTY, arena) ? scan_open(txn, &spec, arena, &scan)
                                                     : STATUS_UNSUPPORTED;
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            if (!unpack_tally(batch.rows[i].bytes, groups_out)) status = STATUS_CORRUPT;
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status txn_tally(struct txn *txn, const struct table *table, struct arena *arena,
                      struct group_tally **groups_out) {
    if (cluster_format_level(txn->cluster) < FORMAT_LEVEL_0_12 || !txn_hides_expired(txn, table) ||
        table->partitions != NULL || table_is_replicated(table->definition) ||
        expiry_find_index(table->definition) < 0)
        return STATUS_UNSUPPORTED;
    *groups_out = arena_array(arena, struct group_tally, TALLY_GROUP_COUNT);
    txn_begin_statement(txn);
    const enum status status = tally_scan(txn, table, arena, *groups_out);
    txn_end_statement(txn);
    return status;
}
