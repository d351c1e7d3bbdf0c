/* explain/fan_out.c: the number of shards that a scan asks, and advice if it asks all (K4).
 *
 * If the bounds of a scan are constants, they are evaluated and routed as an execution would do it.
 * The bounds of the inner side of a join depend on the outer row, so only their form is examined.
 */
#include "sql/explain/private.h"

#include "sql/plan/shard_advice.h"

/* ---- counting ---- */

static uint32_t arm_count_of(const struct access_path *path) { return MAX(path->arm_count, 1u); }

static const struct access_path *arm_of(const struct access_path *path, uint32_t arm) {
    return path->arm_count == 0 ? path : path->arms[arm];
}

/* EXPLAIN must not run a stored function, so a bound that calls one does not count as known. */
static bool bound_is_unknown(const struct expr *bound) {
    return (bound->flags & (EXPR_STATEMENT_CONSTANT | EXPR_WAITS)) != EXPR_STATEMENT_CONSTANT;
}

static bool arm_is_known(const struct access_path *arm) {
    for (uint32_t i = 0; i < arm->arm_count; i++)
        if (!arm_is_known(arm->arms[i])) return false;
    for (uint32_t i = 0; i < arm->part_count; i++)
        if (access_part_has_bound(&arm->parts[i], bound_is_unknown)) return false;
    return true;
}

/* Returns whether the conditions on the shard key rule out shards, by values that are known now. */
static bool is_pruned(const struct plan_scan *scan) {
    return scan->partitions != NULL && scan->path->table->partitions == NULL &&
           scan->partitions->partitions.path->arm_count == 0 &&
           arm_is_known(scan->partitions->partitions.path);
}

/* Evaluates the scan's keys or ranges into `spec`. Returns false if they are not known before the
 * execution. The warnings of the bounds are discarded, because they belong to the execution. */
static bool positions_find(struct execution *execution, const struct plan_scan *scan,
                           struct scan_spec *spec) {
    const struct access_path *path = scan->path;
    if (!arm_is_known(path)) return false;
    struct diagnostics discarded;
    struct eval_context eval = *execution->eval;
    struct access_positions positions;
    diagnostics_open(&discarded, execution->arena, 1);
    eval.diagnostics = &discarded;
    if (access_positions(path, &eval, execution->arena, &positions) != STATUS_OK) return false;
    *spec = (struct scan_spec){.table = path->table,
                               .index = path->index,
                               .position_kind = positions.kind,
                               .positions = positions.packed,
                               .position_count = positions.count};
    return !is_pruned(scan) || exec_partitions(execution, scan->bound, scan->partitions,
                                               execution->arena, &spec->partitions) == STATUS_OK;
}

static bool arm_has_null(const struct access_path *arm) {
    for (uint32_t i = 0; i < arm->part_count; i++)
        if (access_part_has_null(&arm->parts[i])) return true;
    return false;
}

/* Returns whether a locking scan has one constant unique key, and waits for its lock. Other locking
 * scans do not use an index table, because they lock in all shards (K3). */
static bool locks_one_key(const struct plan_scan *scan) {
    const struct access_path *path = scan->path;
    for (uint32_t i = 0; i < path->part_count; i++)
        if (path->parts[i].interval_count != 1) return false;
    return path->kind == ACCESS_POINT && path->arm_count == 0 && arm_is_known(path) &&
           scan->bound->wait_policy == WAIT_TIMEOUT && path->table->partitions == NULL;
}

/* Returns whether the scan finds the shards of its rows in the table of its index (K3). */
static bool uses_index_table(const struct execution *execution, const struct plan_scan *scan) {
    const struct access_path *path = scan->path;
    if (!cluster_uses_index_table(execution->context->cluster, path->table, path->index) ||
        access_equal_part_count(path) < path->table->definition->indexes[path->index].part_count)
        return false;
    for (uint32_t i = 0; i < arm_count_of(path); i++)
        if (arm_has_null(arm_of(path, i))) return false;
    return scan->loose == NULL && (scan->bound->lock_mode == LOCK_NONE || locks_one_key(scan));
}

struct fan_out {
    uint32_t count, total;
    const char *unit; /* This follows the numbers if `count` is not for the whole scan. */
};

static struct fan_out fan_out_of(struct execution *execution, const struct plan_scan *scan,
                                 uint32_t total) {
    const struct access_path *path = scan->path;
    const uint32_t needed = table_routing_part_count(path->table, path->index, execution->arena);
    struct scan_spec spec;
    if (is_pruned(scan) && !path->skips && scan->loose == NULL && !access_is_inverted(path) &&
        positions_find(execution, scan, &spec))
        return (struct fan_out){
            scan_count_shards(execution->context->cluster, &spec, execution->arena), total, ""};
    if (uses_index_table(execution, scan)) return (struct fan_out){2, total, " per match"};
    if (needed == 0 || path->skips || scan->loose != NULL)
        return (struct fan_out){total, total, ""};
    if (positions_find(execution, scan, &spec))
        return (struct fan_out){
            scan_count_shards(execution->context->cluster, &spec, execution->arena), total, ""};
    if (access_equal_part_count(path) >= needed) return (struct fan_out){1, total, " per key"};
    return (struct fan_out){total, total, ""};
}

/* ---- advice ---- */

static void put_advice(struct buffer *out, struct execution *execution,
                       const struct plan_scan *scan) {
    const struct exec_context *context = execution->context;
    const struct shard_advice_reader reader = {context->cluster, context->schema, NULL,
                                               execution->arena};
    const struct shard_advice advice = shard_advice_of_scan(scan);
    const struct slice sentence =
        shard_advice_describe(&reader, scan->path->table, &advice).sentence;
    if (sentence.size > 0) buffer_append_byte(out, ' ');
    buffer_append(out, sentence);
}

static void note_all_shards(struct execution *execution, const struct plan_scan *scan,
                            uint32_t total) {
    const struct table_definition *table = scan->path->table->definition;
    struct buffer text = buffer_of(execution->arena);
    buffer_printf(&text, "The access to '%.*s' asks all %u shards", (int)scan->bound->alias.size,
                  (const char *)scan->bound->alias.data, (unsigned)total);
    if (table_row_id_column(table) >= 0) {
        buffer_printf(&text, ", because the table has no primary key to serve as its shard key.");
    } else {
        buffer_printf(&text, ", because it is not limited to a few values of the shard key ");
        for (uint32_t i = 0; i < table->partition_part_count; i++) {
            buffer_printf(&text, i == 0 ? "(" : ", ");
            buffer_append(&text, table->columns[table_shard_key_part(table, i)->column].name);
        }
        buffer_printf(&text, ").");
    }
    put_advice(&text, execution, scan);
    const struct condition note = {CONDITION_NOTE, ER_UNKNOWN_ERROR, "HY000", buffer_slice(&text),
                                   SLICE_EMPTY};
    diagnostics_raise(execution->eval->diagnostics, &note);
}

/* Describes a scan of a fully replicated table, whose rows are in one shard and in copies (E9). */
static const char *replicated_fan_out(struct execution *execution, const struct plan_scan *scan) {
    if (scan->bound->lock_mode != LOCK_NONE) return "1 (locking read)";
    switch (cluster_copy_use(execution->context->cluster, scan->path->table, scan->path->index)) {
    case COPY_USE_NONE: return "1 (index not in the local copy)";
    case COPY_USE_LOCAL: return "0 (local copy)";
    case COPY_USE_TOO_LARGE: return "1 (too large for a local copy)";
    }
    UNREACHABLE();
}

const char *explain_fan_out(struct execution *execution, const struct plan_scan *scan) {
    if (!execution->context->explains_shards) return NULL;
    if (table_is_replicated(scan->path->table->definition))
        return replicated_fan_out(execution, scan);
    const uint32_t total = cluster_shard_count(execution->context->cluster, scan->path->table);
    if (total <= 1) return NULL;
    const struct fan_out fan_out = fan_out_of(execution, scan, total);
    if (fan_out.count == total && total >= SHARD_ADVICE_MANY_SHARDS)
        note_all_shards(execution, scan, total);
    return arena_printf(execution->arena, "%u of %u%s", (unsigned)fan_out.count, (unsigned)total,
                        fan_out.unit);
}
