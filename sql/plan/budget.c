/* plan/budget.c: estimates the work of a finished plan, which becomes the budget of its executions.
 *
 * No statistics foresee every correlation. An execution therefore counts its work, and one that far
 * exceeds this estimate may be given another plan (sql/query/replan.c). The unit of work is one row
 * that a shard examines or that an operator passes on.
 *
 *   (BUDGET-1) Only a query without locks and side effects has a budget, because it may have to run
 *       again. A scan of one table has none unless it has a filter and several indexes.
 *   (BUDGET-2) A plan that reads an index for its order assumes that the matches are spread evenly.
 *       If it exceeds its budget, the next plan is made without that assumption.
 *   (BUDGET-3) A cached plan also serves values that match far fewer rows, and it then wastes time
 *       within its budget. So the filters of an expensive plan get size classes (RANGE-3). A cheap
 *       plan has none, because testing the sampled rows would slow each execution down.
 *   (BUDGET-4) The driving table of a join may read a long index for its order, in the hope that
 *       the joins reject few rows. The first plan of a statement gets no more budget for that scan
 *       than for the table's shortest path, so a wrong hope is given up early.
 */
#include <math.h>

#include "base/hash.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define EXPENSIVE_WORK 20000.0
/* A scan stops early if it reads less than this fraction of its path. */
#define EARLY_FRACTION 0.25

struct estimator {
    struct planner *planner;
    struct plan_estimate estimate;
    uint32_t scan_count;
    bool has_choice;    /* another access path or join order may exist */
    bool reads_virtual; /* A virtual table may not give the same rows again. */
    bool adds_classes;  /* BUDGET-3 */
};

static bool has_parameter(const struct expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_parameter(expr->args[i])) return true;
    return expr->kind == EXPR_PARAMETER;
}

static void filter_add_class(struct planner *planner, const struct plan_scan *scan) {
    const uint32_t count = scan->pushed_count + scan->filter_count;
    struct plan_filter filter = {.table = (struct bound_table *)(uintptr_t)scan->bound,
                                 .conjuncts =
                                     arena_array(planner->arena, struct expr *, count + 1)};
    for (uint32_t i = 0; i < count; i++) {
        struct expr *condition =
            i < scan->pushed_count ? scan->pushed[i] : scan->filter[i - scan->pushed_count];
        if (has_parameter(condition)) filter.conjuncts[filter.conjunct_count++] = condition;
    }
    if (filter.conjunct_count > 0) plan_depend_on_filter(planner, &filter);
}

static void shape_add(struct estimator *estimator, uint64_t part) {
    estimator->estimate.shape = hash_u64(estimator->estimate.shape + part);
}

static double scan_work(struct estimator *estimator, const struct plan_node *node, double share) {
    const struct plan_scan *scan = node->scan;
    shape_add(estimator, (uint64_t)scan->bound->number << 32 | scan->path->index);
    estimator->has_choice |=
        ++estimator->scan_count > 1 || (scan->pushed_count + scan->filter_count > 0 &&
                                        scan->bound->base->definition->index_count > 1);
    if (estimator->adds_classes) filter_add_class(estimator->planner, scan);
    if (scan->loose != NULL && !scan->is_streamed) return node->cost;
    if (scan->is_grouped || scan->is_top || scan->matching_rows == 0) return scan->path->rows;
    const double fraction = MIN(1.0, share * node->rows / scan->matching_rows);
    const double rows = fraction * scan->path->rows;
    estimator->estimate.stops_early |= fraction < EARLY_FRACTION;
    struct planner *planner = estimator->planner;
    if (!scan->is_streamed || scan->want == NULL || planner->input->feedback.observation_count > 0)
        return rows;
    const struct plan_mark mark = plan_mark(planner);
    const double shortest = plan_path_best(planner, scan->want)->rows;
    plan_release(planner, &mark);
    if (shortest * COST_MARGIN >= rows) return rows;
    estimator->estimate.stops_early = true; /* BUDGET-4 */
    return shortest;
}

/* Returns the fraction of its input that a node reads to give `share` of its own rows. */
static double input_share(struct planner *planner, const struct plan_node *node, double share) {
    if (!node->input->may_stop_early) return 1;
    const bool is_sort = node->kind == PLAN_SORT;
    if (!is_sort && node->kind != PLAN_LIMIT) return share;
    const struct expr *limit = is_sort ? node->sort.limit : node->limit.limit;
    const struct expr *offset = is_sort ? node->sort.offset : node->limit.offset;
    if (limit == NULL) return share;
    const double rows = plan_limit_typical(limit, offset, planner->input->eval);
    return MIN(share, rows / MAX(1.0, node->input->rows));
}

static double node_work(struct estimator *estimator, const struct plan_node *node, double share);

static double apply_work(struct estimator *estimator, const struct plan_node *apply, double rows) {
    double work = 0;
    for (uint32_t i = 0; i < apply->apply.count; i++) {
        const struct plan_apply *item = &apply->apply.items[i];
        const double each = node_work(estimator, item->plan->root, 1);
        if (!item->subquery->is_correlated)
            work += each;
        else /* A run may stop at its first row, or use an automatic index. */
            work += each + rows * (MIN(each, COST_REQUEST) +
                                   (item->gathered_count > 0 ? 0 : COST_REQUEST));
    }
    return work;
}

/* Estimates the work of the node's inner side, subqueries and operands, for `rows` input rows. */
static double parts_work(struct estimator *estimator, const struct plan_node *node, double rows,
                         double share) {
    double work = node->kind == PLAN_APPLY ? apply_work(estimator, node, rows) : 0;
    if (node->query != NULL) work += node_work(estimator, node->query->root, 1);
    if (node->step != NULL) work += node_work(estimator, node->step->root, 1);
    for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        work += node_work(estimator, node->set.arms[i].plan->root, share);
    if (node->inner == NULL) return work;
    if (node->join->apply != NULL) work += apply_work(estimator, node->join->apply, node->rows);
    const double inner = node_work(estimator, node->inner, 1);
    if (node->kind == PLAN_LOOKUP || node->kind == PLAN_LATERAL) return work + rows * inner;
    return work + inner + (node->kind == PLAN_LOOP ? rows * node->inner->rows : 0);
}

/* Estimates the work of a node whose consumer reads `share` of its rows. */
static double node_work(struct estimator *estimator, const struct plan_node *node, double share) {
    shape_add(estimator, node->kind + 1);
    estimator->reads_virtual |= node->kind == PLAN_VIRTUAL;
    if (node->kind == PLAN_SCAN) {
        const bool is_collected = node->scan->is_grouped || node->scan->is_top;
        return scan_work(estimator, node, share) + (is_collected ? 0 : share * node->rows);
    }
    if (node->input == NULL) return parts_work(estimator, node, 1, share);
    const double read = input_share(estimator->planner, node, share);
    const double work = node_work(estimator, node->input, read);
    return work + parts_work(estimator, node, read * node->input->rows, share) +
           (node->inner != NULL ? share * node->rows : 0);
}

static bool may_run_again(const struct planner *planner, const struct plan *plan) {
    const struct bound_statement *bound = plan->bound;
    return plan->kind == BOUND_QUERY && !plan->locks_rows && !bound->has_routine &&
           !bound->has_volatile_call && !bound->assigns_variables &&
           rule_is_on(planner, RULE_REPLANNING);
}

struct plan_estimate plan_estimate_of(struct planner *planner, const struct plan *plan) {
    if (!planner->has_choice || !may_run_again(planner, plan)) return (struct plan_estimate){0};
    struct estimator estimator = {.planner = planner};
    const double work = node_work(&estimator, plan->query->root, 1);
    estimator.estimate.has_budget = estimator.has_choice && !estimator.reads_virtual;
    estimator.estimate.work = work + estimator.scan_count * COST_REQUEST;
    if (work >= EXPENSIVE_WORK && (estimator.scan_count > 1 || planner->limit != NULL))
        (void)node_work(&(struct estimator){.planner = planner, .adds_classes = true},
                        plan->query->root, 1);
    return estimator.estimate;
}
