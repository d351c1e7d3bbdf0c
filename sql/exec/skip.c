/* exec/skip.c: skip scan: reads the same ranges under each value of an index's first part.
 *
 * The conditions on the later parts (plan/skip.c) give those ranges. Usually one request carries
 * them, and each shard seeks from value to value (storage/txn/participant_skip.c). Otherwise the
 * SQL daemon enumerates the values with one request each, and then scans a list of key ranges:
 *
 *     first entry: (AT, ..)   first after AT: (CH, ..)   first after CH: (DE, ..)   none after DE
 *
 *   (EXEC-SKIP-1) After VALUES_MAX values, the rest of the index is read as one range. That is
 *       correct, because the scan evaluates all conditions in any case.
 *   (EXEC-SKIP-2) All requests must read the same snapshot. When plain reads take locks
 *       (SERIALIZABLE), a value could be inserted between two requests, so the whole index is read
 *       instead.
 *   (EXEC-SKIP-3) The SQL daemon makes the seeks for temporary and replicated tables, whose rows it
 *       has itself.
 */
#include "sql/exec/execution.h"
#include "sql/expr/node.h"

#define VALUES_MAX 256

struct skipping {
    struct execution *execution;
    const struct plan_scan *plan;
    struct arena *arena;
    struct access_interval *intervals; /* the values found so far, each as a point */
    uint32_t count;
};

/* Returns an access path over the index entries that follow the last value found for the index's
 * first column. */
static struct access_path path_after_last(const struct skipping *skipping,
                                          struct access_interval *interval,
                                          struct access_part *part) {
    struct access_path path = {.kind = ACCESS_FULL,
                               .table = skipping->plan->path->table,
                               .index = skipping->plan->path->index};
    if (skipping->count == 0) return path;
    const struct access_interval *last = &skipping->intervals[skipping->count - 1];
    bool is_null = (last->flags & ACCESS_IS_NULL) != 0;
    *interval = (struct access_interval){.low = last->low, .flags = ACCESS_LOW_OPEN};
    if (is_null) *interval = (struct access_interval){.flags = ACCESS_NOT_NULL};
    *part = (struct access_part){.intervals = interval, .interval_count = 1};
    path.kind = ACCESS_RANGE;
    path.part_count = 1;
    path.parts = part;
    return path;
}

static enum status range_after_last(const struct skipping *skipping, struct access_list *out) {
    struct access_interval interval;
    struct access_part part;
    const struct access_path path = path_after_last(skipping, &interval, &part);
    return access_find(&path, skipping->execution->eval, skipping->arena, out);
}

static struct access_interval point_of_part(const struct index_seek *seek, struct slice row,
                                            uint32_t part) {
    const struct table *table = seek->path->table;
    uint32_t column = table->definition->indexes[seek->path->index].parts[part].column;
    struct value value = row_value(table->layout, row, column, seek->arena);
    if (value_is_null(&value)) return (struct access_interval){.flags = ACCESS_IS_NULL};
    const struct expr *constant =
        expr_constant(seek->arena, value, &table->definition->columns[column].type);
    return (struct access_interval){.low = constant, .high = constant};
}

enum status exec_index_seek(struct execution *execution, const struct index_seek *seek,
                            uint32_t count, struct access_interval *points) {
    struct access_positions positions;
    if (seek->ranges->count == 0) return STATUS_END;
    access_pack(seek->ranges, seek->arena, &positions);
    const struct scan_spec spec = {.table = seek->path->table,
                                   .index = seek->path->index,
                                   .position_kind = positions.kind,
                                   .positions = positions.packed,
                                   .position_count = positions.count,
                                   .order = SCAN_INDEX_ORDER,
                                   .counting = SCAN_COUNTS_FOR_INDEX,
                                   .row_limit = 1};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(execution->context->txn, &spec, seek->arena, &scan);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    status = scan_next(scan, &batch);
    for (uint32_t i = 0; status == STATUS_OK && i < count; i++)
        points[i] = point_of_part(seek, batch.rows[0].bytes, i);
    scan_close(scan);
    if (status == STATUS_OK) return exec_yield(execution);
    return status == STATUS_END ? STATUS_END : exec_report_failure(execution, status);
}

/* Finds the next value of the first index part. Returns STATUS_END if there is none. */
static enum status value_find(struct skipping *skipping) {
    struct access_list list;
    enum status status = range_after_last(skipping, &list);
    if (status != STATUS_OK) return status;
    const struct index_seek seek = {skipping->plan->path, &list, skipping->arena};
    status = exec_index_seek(skipping->execution, &seek, 1, &skipping->intervals[skipping->count]);
    skipping->count += status == STATUS_OK;
    return status;
}

/* Computes the ranges of the planned path, with the values found as its first part. */
static enum status ranges_of_values(const struct skipping *skipping, struct access_list *out) {
    struct access_path path = *skipping->plan->path;
    struct access_part *parts = arena_array(skipping->arena, struct access_part, path.part_count);
    memcpy(parts, path.parts, path.part_count * sizeof *parts);
    parts[0] = (struct access_part){
        .intervals = skipping->intervals, .interval_count = skipping->count, .is_points = 1};
    path.parts = parts;
    return access_find(&path, skipping->execution->eval, skipping->arena, out);
}

/* Appends one range for the rest of the index, after the last value found. The skip scan does this
 * when the first column has more than VALUES_MAX values (EXEC-SKIP-1). */
static enum status add_rest(const struct skipping *skipping, struct access_list *list) {
    struct access_list rest;
    enum status status = range_after_last(skipping, &rest);
    if (status != STATUS_OK || rest.count == 0) return status;
    struct access_position *items =
        arena_array(skipping->arena, struct access_position, list->count + rest.count);
    if (list->count > 0) memcpy(items, list->items, list->count * sizeof *items);
    memcpy(items + list->count, rest.items, rest.count * sizeof *items);
    list->items = items;
    list->count += rest.count;
    return STATUS_OK;
}

bool exec_shards_skip(const struct execution *execution, const struct plan_scan *plan) {
    return !txn_reads_lock(execution->context->txn) && cluster_can_skip(plan->path->table);
}

/* Leaves the seeks to the shards. The scan gets the whole index, unless no row can match. */
static enum status skip_in_shards(const struct skipping *skipping, struct scan_run *run_io,
                                  struct access_list *out) {
    enum status status = access_find_suffixes(skipping->plan->path, 1, skipping->execution->eval,
                                              skipping->arena, out);
    if (status != STATUS_OK || out->count == 0) return status;
    struct access_positions suffixes;
    access_pack(out, skipping->arena, &suffixes);
    run_io->prefix_parts = 1;
    run_io->suffixes = suffixes.packed;
    return range_after_last(skipping, out);
}

enum status exec_skip_find(struct execution *execution, const struct plan_scan *plan,
                           struct scan_run *run_io, struct access_list *out) {
    struct arena *arena = run_io->arena;
    struct skipping skipping = {.execution = execution, .plan = plan, .arena = arena};
    enum status status = STATUS_OK;
    if (exec_shards_skip(execution, plan)) return skip_in_shards(&skipping, run_io, out);
    if (txn_reads_lock(execution->context->txn)) return range_after_last(&skipping, out);
    skipping.intervals = arena_array(arena, struct access_interval, VALUES_MAX);
    while (status == STATUS_OK && skipping.count < VALUES_MAX) status = value_find(&skipping);
    if (status != STATUS_OK && status != STATUS_END) return status;
    bool is_whole = status == STATUS_END;
    *out = (struct access_list){.kind = ACCESS_RANGE};
    status = skipping.count > 0 ? ranges_of_values(&skipping, out) : STATUS_OK;
    return status == STATUS_OK && !is_whole ? add_rest(&skipping, out) : status;
}
