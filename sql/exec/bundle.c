/* exec/bundle.c: reads ahead for all scans of a query's bundle when the first of them starts (K6).
 *
 *   (EXEC-BUNDLE-1) A scan may never run, so reading ahead for it must raise no error or warning.
 *       If its keys or parameters do, it stays out of the bundle and reports them when it runs.
 *   (EXEC-BUNDLE-2) After a bundle without a snapshot, a scan that takes one fails the statement.
 *       Only a wrong prediction of the planner causes that, and it must not become a torn read.
 */
#include "sql/plan/bundle.h"
#include "sql/exec/execution.h"

struct exec_bundle {
    const struct plan_bundled_scan *members[BUNDLE_READS_MAX];
    struct scan_spec *specs;
    uint32_t count;
    bool is_newest; /* The shard has answered without a snapshot. */
};

/* A Bloom filter is valid for only one run of its join, but a reply serves all runs. */
static bool has_bloom_filter(const struct execution *execution, const struct plan_scan *scan) {
    for (uint32_t i = 0; i < scan->bloom_filter_count; i++)
        if (!value_is_null(&execution->slots[scan->bloom_filters[i].bloom_filter->slot]))
            return true;
    return false;
}

/* Returns END if no row can match the scan's keys. */
static enum status member_spec(struct execution *execution, const struct plan_bundled_scan *member,
                               struct scan_spec *out) {
    struct plan_scan scan = *member->scan;
    struct arena *arena = execution->arena;
    struct access_list list;
    struct access_positions positions;
    if (has_bloom_filter(execution, &scan)) return STATUS_UNSUPPORTED;
    enum status status = access_search(member->path, execution->eval, arena, &list);
    if (status != STATUS_OK) return status;
    if (list.count == 0) return STATUS_END;
    if (scan.is_gathered) scan.is_descending = 0; /* exec/gather.c reverses the rows itself. */
    if (scan.is_descending) access_reverse(&list);
    access_pack(&list, arena, &positions);
    struct scan_join *join = member->joins == NULL ? NULL : arena_new(arena, struct scan_join);
    if (join != NULL) status = exec_joins_encode(member->joins, execution, NULL, arena, join);
    const struct scan_run run = {.positions = &positions,
                                 .arena = arena,
                                 .reads_ahead = !member->may_stop_early && !member->is_widened,
                                 .join = join};
    if (status == STATUS_OK) status = exec_scan_spec(execution, &scan, &run, out);
    if (status != STATUS_OK || !member->is_widened) return status;
    out->flags = (out->flags & READ_DESCENDING) | READ_WITH_KEYS;
    out->row_limit = 0;
    return STATUS_OK;
}

/* Returns false if the scan will send a request of its own (EXEC-BUNDLE-1). */
static bool bundle_add(struct execution *execution, const struct plan_bundled_scan *member) {
    struct exec_bundle *bundle = execution->bundle;
    struct diagnostics discarded, *diagnostics = execution->eval->diagnostics;
    diagnostics_open(&discarded, execution->arena, 0);
    execution->eval->diagnostics = &discarded;
    const enum status status = member_spec(execution, member, &bundle->specs[bundle->count]);
    execution->eval->diagnostics = diagnostics;
    if (discarded.warning_count > 0 || discarded.error.number != 0) return false;
    if (status == STATUS_OK) bundle->members[bundle->count++] = member;
    return status == STATUS_OK || status == STATUS_END;
}

static enum status bundle_read(struct execution *execution) {
    const struct plan_bundle *plan = execution->bundle_plan;
    struct txn *txn = execution->context->txn;
    struct exec_bundle *bundle = execution->bundle =
        arena_new(execution->arena, struct exec_bundle);
    bool is_whole = plan->is_whole_statement && execution->context->statement_extent;
    if (!txn_may_bundle(txn) || (plan->count == 1 && !is_whole)) return STATUS_OK;
    bundle->specs = arena_array(execution->arena, struct scan_spec, plan->count);
    for (uint32_t i = 0; i < plan->count; i++) is_whole &= bundle_add(execution, &plan->scans[i]);
    if (bundle->count == 0) return STATUS_OK;
    const enum status status =
        scan_read_bundle(txn, bundle->specs, bundle->count,
                         is_whole ? SCAN_WHOLE_STATEMENT : SCAN_PART, execution->arena);
    bundle->is_newest = is_whole && bundle->specs[0].bundled != NULL && !txn_has_snapshot(txn);
    return status;
}

/* The operator may have a copy of the planned scan, so the addresses of its parts are compared. */
static bool is_member(const struct plan_bundled_scan *member, const struct plan_scan *scan,
                      const struct scan_spec *spec) {
    return member->scan->output_slots == scan->output_slots && member->scan->path == scan->path &&
           (member->joins != NULL) == (spec->join != NULL);
}

enum status exec_bundle_serve(struct execution *execution, const struct plan_scan *scan,
                              struct scan_spec *spec_io) {
    const struct plan_bundle *plan = execution->bundle_plan;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < plan->count && execution->bundle == NULL; i++)
        if (is_member(&plan->scans[i], scan, spec_io)) status = bundle_read(execution);
    const struct exec_bundle *bundle = execution->bundle;
    for (uint32_t i = 0; bundle != NULL && i < bundle->count; i++)
        if (is_member(bundle->members[i], scan, spec_io))
            spec_io->bundled = bundle->specs[i].bundled;
    return status;
}

enum status exec_bundle_check(struct execution *execution) {
    if (!execution->bundle->is_newest || !txn_has_snapshot(execution->context->txn))
        return STATUS_OK;
    return diagnostics_error_text(
        execution->eval->diagnostics, ER_UNKNOWN_ERROR,
        "The plan would read its tables at different moments. Set tessera_switch to "
        "'bundled_reads=off', and report the query as a bug");
}
