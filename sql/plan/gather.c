/* plan/gather.c: selects the scans of a correlated subquery whose lookups can be batched.
 *
 *     WHERE o.total > (SELECT AVG(p.total) FROM orders p WHERE p.customer = o.customer)
 *
 * The scan of p looks up one key for each row of o. To save round trips, exec/gather.c fetches the
 * keys of a whole batch of outer rows in one request before the subquery runs. Such a scan is
 * called "gathered".
 *
 *   (PLAN-GATHER-1) Each key must have few rows. If it has many, one request per outer row with a
 *       pushed-down aggregate costs less than fetching them all.
 *   (PLAN-GATHER-2) A gathered scan gets no pushed-down grouping, top-N or limit, because its
 *       request mixes the rows of many runs. It gets no Bloom filter either, because that exists
 *       only once the subquery runs.
 *   (PLAN-GATHER-3) The request is sent before any subquery of its APPLY has run for the batch, so
 *       it must not read their results.
 *   (PLAN-GATHER-4) A path that is more than one key is batched, here and in lookup joins, only in
 *       a query without locks and side effects, because a batch would change their order. An
 *       inverted index returns a row once for all ranges of a request, so it is never batched.
 */
#include "base/grow.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_key.h"

#define BATCH_POSITIONS_MAX 4096 /* most keys or ranges of a batch, which is sorted in one go */
#define GATHERED_BATCH_ROWS 512  /* most outer rows in a batch of exec/gather.c */

void plan_repeat_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input) {
    double runs = planner->gathering != NULL ? planner->gathering->runs : 1;
    if (input != NULL) runs *= MAX(input->rows, 1.0);
    *gathering = (struct gathering){.runs = runs, .outer = planner->gathering};
    planner->gathering = gathering;
}

void plan_repeat_end(struct planner *planner) { planner->gathering = planner->gathering->outer; }

static bool is_one_row(const struct plan_node *node) {
    for (; node != NULL; node = node->input) {
        const struct plan_node *table = node->input == NULL ? node : node->inner;
        if (table != NULL && (table->kind != PLAN_SCAN || table->scan->path->kind != ACCESS_POINT ||
                              !access_is_batched(table->scan->path)))
            return false;
    }
    return true;
}

void plan_gather_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input, const uint64_t *known) {
    plan_repeat_begin(planner, gathering, input);
    gathering->known = known;
    gathering->results = planner->apply_results;
    planner->apply_results = NULL;
    gathering->has_one_row = input != NULL && is_one_row(input);
    if (input != NULL) gathering->rows = node_slots(planner, input);
}

void plan_gather_end(struct planner *planner, struct plan_apply *item) {
    const struct gathering *gathering = planner->gathering;
    item->gathered = gathering->scans;
    item->gathered_count = gathering->count;
    planner->apply_results = gathering->results;
    plan_repeat_end(planner);
}

uint32_t plan_range_batch_rows(const struct planner *planner, const struct access_path *path) {
    const struct bound_statement *bound = planner->input->bound;
    const bool may_lock =
        bound->kind != BOUND_QUERY || bound->has_locking_clause || planner->input->is_serializable;
    const bool has_effects =
        bound->has_routine || bound->has_volatile_call || bound->assigns_variables;
    if (may_lock || has_effects || path->skips || access_is_inverted(path)) return 1;
    return (uint32_t)MAX(1.0, BATCH_POSITIONS_MAX / access_position_count(path));
}

bool plan_path_is_gathered(const struct planner *planner, const struct access_path *path) {
    if (path->kind == ACCESS_FULL || path->rows > GATHERED_ROWS_MAX) return false;
    /* The number of rows in a range is a mere guess (PLAN-GATHER-1). */
    const bool is_list = path->arm_count == 0 && path->used_columns == path->part_count;
    return access_is_batched(path) ||
           (is_list && plan_range_batch_rows(planner, path) >= GATHERED_BATCH_ROWS);
}

/* Returns whether the scan's key and the parameters of its pushed-down program can be evaluated
 * for a whole batch (PLAN-GATHER-3). */
static bool request_is_known(struct planner *planner, const struct plan_scan *scan) {
    const uint64_t *results = planner->gathering->results;
    uint64_t *slots = path_slots(planner, scan->path);
    for (uint32_t i = 0; i < scan->parameter_count; i++) expr_slots(scan->parameters[i], slots);
    if (results != NULL && slots_intersect(planner, results, slots)) return false;
    return slots_contain(planner, planner->gathering->known, slots);
}

void plan_gather(struct planner *planner, struct plan_node *node) {
    struct gathering *gathering = planner->gathering;
    struct plan_scan *scan = node->scan;
    bool may_gather = gathering != NULL && gathering->rows != NULL && planner->modify == NULL &&
                      scan->bound->lock_mode == LOCK_NONE && scan->row_slot == UINT32_MAX &&
                      plan_path_is_gathered(planner, scan->path) &&
                      slots_intersect(planner, gathering->rows, path_slots(planner, scan->path)) &&
                      request_is_known(planner, scan);
    if (!may_gather || !rule_is_on(planner, RULE_GATHERED_KEYS)) return;
    /* With one outer row there is nothing to batch, and the shard can aggregate the key's rows. */
    if (gathering->has_one_row && plan_scan_keys(scan, planner->sets) == KEYS_ONE &&
        table_shares_shard_keys(scan->bound->base))
        return;
    gathering->scans = array_grow(planner->arena, gathering->scans, gathering->count,
                                  &gathering->capacity, sizeof(struct plan_node *));
    gathering->scans[gathering->count++] = node;
    scan->is_gathered = 1;
    rule_fired(planner, RULE_GATHERED_KEYS);
}
