/* plan/gather.c: selects the scans of a correlated subquery whose lookups can be batched.
 *
 *     WHERE o.total > (SELECT AVG(p.total) FROM orders p WHERE p.customer = o.customer)
 *
 * The scan of p looks up one key for each row of o. To save round trips, exec/gather.c fetches the
 * keys of a whole batch of outer rows in one request before the subquery runs. Such a scan is
 * called "gathered". The scans of a LATERAL table are gathered in the same way.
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
 *   (PLAN-GATHER-5) A scan with a pushed-down LIMIT 1 is gathered however many rows its key or
 *       range has, because each shard can return the first row of each. It is an exception to
 *       PLAN-GATHER-1 and PLAN-GATHER-2, and serves EXISTS, MIN, MAX and "the latest row of each".
 *       Keys with few rows on average get the limit too, because one of them may have very many.
 *   (PLAN-GATHER-6) A lookup join above a gathered scan is gathered too, if its key comes from the
 *       outer row and from the gathered tables below it. The list then has the join's node.
 */
#include "base/grow.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_join_private.h"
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

bool plan_is_one_row(const struct plan_node *node) {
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
    gathering->has_one_row = input != NULL && plan_is_one_row(input);
    if (input != NULL) gathering->rows = node_slots(planner, input);
}

void plan_gather_end(struct planner *planner, struct plan_node ***scans_out, uint32_t *count_out) {
    const struct gathering *gathering = planner->gathering;
    *scans_out = gathering->scans;
    *count_out = gathering->count;
    planner->apply_results = gathering->results;
    plan_repeat_end(planner);
}

bool plan_statement_may_lock(const struct planner *planner) {
    const struct bound_statement *bound = planner->input->bound;
    return bound->kind != BOUND_QUERY || bound->has_locking_clause ||
           planner->input->is_serializable;
}

bool plan_may_batch_freely(const struct planner *planner) {
    const struct bound_statement *bound = planner->input->bound;
    return !plan_statement_may_lock(planner) && !bound->has_routine && !bound->has_volatile_call &&
           !bound->assigns_variables;
}

uint32_t plan_range_batch_rows(const struct planner *planner, const struct access_path *path) {
    if (!plan_may_batch_freely(planner) || path->skips || access_is_inverted(path)) return 1;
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
static bool request_is_known(struct planner *planner, const struct plan_scan *scan,
                             const uint64_t *known) {
    const uint64_t *results = planner->gathering->results;
    uint64_t *slots = path_slots(planner, scan->path);
    for (uint32_t i = 0; i < scan->parameter_count; i++) expr_slots(scan->parameters[i], slots);
    if (results != NULL && slots_intersect(planner, results, slots)) return false;
    return slots_contain(planner, known, slots);
}

static bool may_gather(struct planner *planner, const struct plan_scan *scan) {
    const struct gathering *gathering = planner->gathering;
    return gathering != NULL && gathering->rows != NULL &&
           (planner->modify == NULL || planner->batches_set_subqueries) &&
           scan->bound->lock_mode == LOCK_NONE && scan->row_slot == UINT32_MAX &&
           slots_intersect(planner, gathering->rows, path_slots(planner, scan->path)) &&
           request_is_known(planner, scan, gathering->known) &&
           rule_is_on(planner, RULE_GATHERED_KEYS);
}

static void gathering_add(struct planner *planner, struct plan_node *node) {
    struct gathering *gathering = planner->gathering;
    gathering->scans = array_grow(planner->arena, gathering->scans, gathering->count,
                                  &gathering->capacity, sizeof(struct plan_node *));
    gathering->scans[gathering->count++] = node;
    plan_scan_of(node)->is_gathered = 1;
    rule_fired(planner, RULE_GATHERED_KEYS);
}

void plan_gather(struct planner *planner, struct plan_node *node) {
    const struct plan_scan *scan = node->scan;
    if (!plan_path_is_gathered(planner, scan->path) || !may_gather(planner, scan)) return;
    /* With one outer row there is nothing to batch, and the shard can aggregate the key's rows. */
    if (planner->gathering->has_one_row && plan_scan_keys(scan, planner->sets) == KEYS_ONE &&
        table_shares_shard_keys(scan->bound->base))
        return;
    gathering_add(planner, node);
}

void plan_gather_lookup(struct planner *planner, struct plan_node *lookup) {
    const struct gathering *gathering = planner->gathering;
    const struct plan_scan *scan = lookup->inner->scan;
    if (gathering == NULL || gathering->count == 0 || gathering->has_one_row ||
        !plan_may_batch_freely(planner) || !access_is_batched(scan->path) ||
        !plan_path_is_gathered(planner, scan->path) || lookup->rows > GATHERED_ROWS_MAX)
        return;
    uint64_t *known = slots_new(planner);
    slots_add(planner, known, gathering->known);
    const struct plan_scan *below = NULL;
    for (const struct plan_node *node = lookup->input; node != NULL; node = node->input) {
        below = plan_scan_of(node);
        if (below != NULL && below->is_gathered) slots_of_table(below->bound, known);
    }
    if (below != NULL && below->is_gathered && request_is_known(planner, scan, known))
        gathering_add(planner, lookup);
}

bool plan_may_gather_first_row(struct planner *planner, const struct plan_scan *scan) {
    return may_gather(planner, scan) && !planner->gathering->has_one_row &&
           planner->input->eval != NULL && plan_table_is_in_shards(scan->bound->base) &&
           plan_range_batch_rows(planner, scan->path) >= BATCH_POSITIONS_MAX;
}

static bool has_limit_of_one(struct planner *planner, const struct plan_scan *scan) {
    struct value limit;
    return scan->offset_in_limit == NULL &&
           expr_eval(scan->limit, planner->input->eval, &limit) == STATUS_OK &&
           (limit.kind == VALUE_INT || limit.kind == VALUE_UINT) && limit.u == 1;
}

void plan_gather_first_rows(struct planner *planner, struct plan_node *node) {
    struct plan_scan *scan = node->scan;
    /* A cached plan may run with another limit, so the executor checks it again. */
    const bool is_one = plan_may_gather_first_row(planner, scan) && has_limit_of_one(planner, scan);
    if (!scan->is_gathered && is_one)
        gathering_add(planner, node);
    else if (scan->is_gathered && (!is_one || scan->path->kind == ACCESS_POINT))
        scan->limit = scan->offset_in_limit = NULL; /* PLAN-GATHER-2 */
}
