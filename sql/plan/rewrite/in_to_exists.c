/* rewrite/in_to_exists.c: pushes the comparison of an IN into its subquery.
 *
 *   x IN (SELECT y FROM u WHERE ..)      x IN (SELECT y FROM u WHERE .. AND y = x)
 *
 * An index on y then finds the rows for each x (MySQL Reference Manual, "Optimizing Subqueries with
 * the EXISTS Strategy"). That pays if the subquery runs for each row anyway, or if there are few
 * outer rows and the subquery has many values. Where NULL and false differ, as in NOT IN, the added
 * condition is `y = x OR y IS NULL`, and x must not be nullable.
 */
#include <math.h>

#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

enum truth_use { TRUE_OR_NOT, THREE_VALUED };

/* Returns whether the rule is off because `from` is read with locks. A fenced view (BARRIER-3) of
 * an UPDATE or DELETE is the exception. It may run once for each key, and must not compute and lock
 * all values of the subquery each time. */
static bool keeps_locks(const struct planner *planner, const struct conditions *where,
                        const struct bound_from *from) {
    return plan_locks_rows(planner, from) && !(planner->modify != NULL && where->block->is_barrier);
}

static bool may_narrow(const struct planner *planner, const struct bound_subquery *subquery,
                       enum truth_use use) {
    const struct bound_query *query = subquery->query;
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->from == NULL || query->limit != NULL || query->offset != NULL)
        return false;
    if (select->is_grouped || select->having_count > 0 || select->window_count > 0) return false;
    const uint8_t varies = EXPR_NOT_DETERMINISTIC | EXPR_WAITS | EXPR_HAS_SUBQUERY;
    for (uint32_t i = 0; i < subquery->column_count; i++)
        if (((subquery->operands[i]->flags | select->items[i].expr->flags) & varies) != 0)
            return false;
    for (uint32_t i = 0; i < select->where_count; i++)
        if ((select->where[i]->flags & EXPR_NOT_DETERMINISTIC) != 0) return false;
    bool has_value =
        subquery->column_count == 1 && (subquery->operands[0]->flags & EXPR_NULLABLE) == 0;
    return (use == TRUE_OR_NOT || has_value) && rule_is_on(planner, RULE_IN_TO_EXISTS) &&
           (select->semijoins_off & SEMIJOIN_FIRSTMATCH) == 0;
}

static struct expr *condition_of(struct planner *planner, const struct bound_subquery *subquery,
                                 uint32_t column, enum truth_use use) {
    const struct bound_select *select = subquery->query->arms[0].select;
    struct expr *arms[2] = {join_compared(planner, select, subquery->comparisons[column])};
    if (use == TRUE_OR_NOT || (arms[0]->flags & EXPR_NULLABLE) == 0) return arms[0];
    arms[1] = plan_make_is_null(planner, arms[0]->args[1]);
    return plan_make_logic(planner, EXPR_OR, arms, 2);
}

static struct bound_subquery *narrowed(struct planner *planner,
                                       const struct bound_subquery *subquery, enum truth_use use) {
    const struct bound_select *select = subquery->query->arms[0].select;
    struct bound_select *block = arena_new(planner->arena, struct bound_select);
    *block = *select;
    block->where =
        arena_array(planner->arena, struct expr *, select->where_count + subquery->column_count);
    for (uint32_t i = 0; i < select->where_count; i++) block->where[i] = select->where[i];
    for (uint32_t i = 0; i < subquery->column_count; i++)
        block->where[block->where_count++] = condition_of(planner, subquery, i, use);
    struct bound_query *query = arena_new(planner->arena, struct bound_query);
    *query = *subquery->query;
    query->arms = arena_new(planner->arena, struct bound_arm);
    query->arms[0].select = block;
    query->order_count = 0;
    struct bound_subquery *copy = arena_new(planner->arena, struct bound_subquery);
    *copy = *subquery;
    copy->query = query;
    copy->is_correlated = 1;
    return copy;
}

/* Plans the subquery with the comparison pushed in, and estimates one run of it as one request per
 * table plus its rows. */
static enum status probe_plan(struct planner *planner, const struct plan_node *input,
                              const uint64_t *known, struct plan_apply *probe, double *cost_out) {
    const uint32_t scan_count = planner->scan_count;
    enum status status = plan_apply_item(planner, input, known, probe);
    if (status != STATUS_OK) return status;
    *cost_out = (planner->scan_count - scan_count) * COST_REQUEST + probe->plan->root->cost;
    /* An automatic index is a temporary hash table of all the table's rows. A plan that builds one
     * is rejected, because this rule exists to avoid reading all rows. */
    for (const struct plan_node *node = probe->plan->root; node != NULL; node = node->input)
        if (plan_is_automatic_index(node)) *cost_out = INFINITY;
    return STATUS_OK;
}

static bool is_large(const struct plan_query *whole, double runs) {
    return whole->root->cost > ASSUMED_TABLE_ROWS &&
           runs * COST_KEY * COST_MARGIN < whole->root->cost;
}

/* Estimates the number of distinct values that the subquery returns. */
static double values_of(struct planner *planner, const struct plan_query *whole) {
    const struct expr *item = whole->items[0].expr;
    double rows = whole->root->rows;
    if (item == NULL || item->kind != EXPR_COLUMN || item->table->kind != BOUND_BASE) return 1;
    const struct table_statistics *statistics = plan_statistics(planner, item->table->base);
    if (statistics == NULL) return 1;
    return MIN(rows, distinct_values(item->table->base, statistics, item->column,
                                     MAX(1.0, (double)statistics->rows)));
}

enum status join_consider_probe(struct planner *planner, const struct join_outer_side *side,
                                const struct plan_query *whole,
                                struct condition_pending *condition) {
    const bool is_positive = condition->expr->kind == EXPR_SLOT;
    const struct bound_subquery *subquery =
        (is_positive ? condition->expr : condition->expr->args[0])->subquery;
    if (!is_large(whole, 1) || !may_narrow(planner, subquery, TRUE_OR_NOT)) return STATUS_OK;
    const struct bound_select *select = subquery->query->arms[0].select;
    const bool is_batched = select->from->kind == FROM_TABLE && select->row_subquery_count == 0 &&
                            select->from->table->kind == BOUND_BASE;
    /* A subquery that may lead the join locks only the matching outer rows. NOT IN never leads. */
    if ((is_positive || !is_batched) &&
        (keeps_locks(planner, side->where, select->from) ||
         keeps_locks(planner, side->where, side->where->block->from)))
        return STATUS_OK;
    double runs = join_estimate(planner, side->relations, side->where, side->known).rows;
    double wanted = join_rows_wanted(planner, side->relations, side->where, side->known);
    runs *= MIN(1.0, wanted / MAX(1.0, MIN(runs, values_of(planner, whole))));
    if (!is_large(whole, runs) || !plan_may_try_alternative(planner)) return STATUS_OK;
    uint64_t *known = slots_new(planner);
    slots_add(planner, known, side->known);
    for (uint32_t i = 0; i < side->relations->count; i++)
        slots_add(planner, known, side->relations->items[i].slots);
    const uint64_t rules_used = planner->rules_used;
    struct plan_apply probe = {.subquery = narrowed(planner, subquery, TRUE_OR_NOT)};
    double cost;
    enum status status = probe_plan(planner, NULL, known, &probe, &cost);
    planner->rules_used = rules_used;
    if (status != STATUS_OK) return status;
    if (is_batched) { /* The subquery becomes a semi-join, which needs one row per key. */
        const struct plan_scan *scan = plan_ordering_scan(probe.plan->root, select);
        bool is_decided = scan != NULL && scan->pushed_count + scan->filter_count == 0;
        cost =
            COST_KEY + (is_decided ? MIN(scan->path->rows, FIRST_MATCH_ROWS) : cost - COST_REQUEST);
    }
    condition->is_probed = runs * cost * COST_MARGIN < whole->root->cost;
    if (condition->is_probed) rule_fired(planner, RULE_IN_TO_EXISTS);
    return STATUS_OK;
}

/* Returns the condition of WHERE that consists of the subquery alone, or NULL. */
static const struct condition_pending *condition_alone(const struct conditions *where,
                                                       const struct bound_subquery *subquery) {
    for (uint32_t i = 0; i < where->count; i++) {
        const struct expr *expr = where->items[i].expr;
        if (expr->kind == EXPR_SLOT && expr->subquery == subquery) return &where->items[i];
    }
    return NULL;
}

enum status plan_in_item(struct planner *planner, const struct apply_want *want,
                         const uint64_t *known, struct plan_apply *item) {
    const struct condition_pending *alone = condition_alone(want->where, item->subquery);
    const enum truth_use use = alone != NULL ? TRUE_OR_NOT : THREE_VALUED;
    const bool is_possible =
        may_narrow(planner, item->subquery, use) &&
        !keeps_locks(planner, want->where, item->subquery->query->arms[0].select->from);
    if (is_possible && alone != NULL && (alone->is_probed || item->subquery->is_correlated)) {
        item->subquery = narrowed(planner, item->subquery, use);
        rule_fired(planner, RULE_IN_TO_EXISTS);
    }
    enum status status = plan_apply_item(planner, want->input, known, item);
    if (status != STATUS_OK || !is_possible || item->subquery->is_correlated) return status;
    double runs = want->input->rows * (planner->gathering != NULL ? planner->gathering->runs : 1);
    if (!is_large(item->plan, runs) || !plan_may_try_alternative(planner)) return STATUS_OK;
    struct plan_apply probe = {.subquery = narrowed(planner, item->subquery, use)};
    double cost;
    status = probe_plan(planner, want->input, known, &probe, &cost);
    if (status != STATUS_OK || runs * cost * COST_MARGIN >= item->plan->root->cost) return status;
    *item = probe;
    rule_fired(planner, RULE_IN_TO_EXISTS);
    return STATUS_OK;
}
