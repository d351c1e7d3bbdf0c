/* plan/presorted.c: streams rows in the order of an index through joins and groups to a LIMIT.
 *
 *   SELECT .. FROM post p JOIN user u ON u.id = p.user ORDER BY p.day, u.name LIMIT 20
 *
 *     LIMIT > SORT, presorted by p.day > LOOKUP u, in outer order > SCAN p, in the order of day
 *
 * The operators between the scan and the sort keep the order of the scan. The sort therefore stops
 * as soon as it has enough rows and its presorted keys change. This is PostgreSQL's incremental
 * sort. If all its keys are presorted, it stores nothing. The scan and the lookups begin with about
 * as many rows as the LIMIT needs, and then take growing batches (exec_expect_rows).
 *
 *   (PRESORTED-1) A hash join or nested loop join loses the order if its inner side spills. The
 *       sort therefore stays in the plan, and sorts all rows in that case (exec_is_presorted).
 *   (PRESORTED-2) A GROUP keeps the order only if all rows of a group are equal in the presorted
 *       keys. It then aggregates one run of such rows at a time.
 */
#include "sql/plan/private.h"

static bool keeps_order(const struct plan_node *node) {
    switch ((int)node->kind) {
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_APPLY:
    case PLAN_DISTINCT: return true;
    case PLAN_GROUP: return node->group->run_key_count > 0;
    }
    return node->inner != NULL;
}

/* Returns the operator below `node` that gives its rows the query's order, or NULL. */
static struct plan_node *order_source(struct plan_node *node, const struct bound_query *query) {
    while (node != NULL && node->sorted_by != query->order)
        node = keeps_order(node) ? node->input : NULL;
    return node;
}

static void order_keep(struct plan_node *node, const struct plan_node *source) {
    for (; node != source; node = node->input) {
        if (node->kind == PLAN_LOOKUP) node->join->keeps_order = 1;
        if (node->kind == PLAN_DISTINCT) node->project.keeps_order = 1;
    }
}

struct plan_node *plan_leading_scan(struct plan_node *node) {
    while (node->kind == PLAN_FILTER || node->kind == PLAN_PROJECT || node->kind == PLAN_APPLY ||
           node->inner != NULL)
        node = node->input;
    return node->kind == PLAN_SCAN && !node->scan->is_gathered ? node : NULL;
}

void plan_stream_scan(struct planner *planner, struct plan_node *joins,
                      const struct bound_query *query) {
    struct plan_node *first = plan_leading_scan(joins);
    const struct bound_select *select = query->arms[0].select;
    if (first == NULL || !plan_scan_in_order(planner, first->scan, query, select)) return;
    /* The keys after a unique one order the scan's rows, but not the joined rows. */
    uint32_t count = 0;
    for (; count < query->order_count; count++) {
        const struct expr *column = plan_order_column(planner, select, query->order[count].expr);
        if (column == NULL || column->table != first->scan->bound) break;
    }
    if (count == 0) return;
    first->scan->is_streamed = 1;
    first->sorted_by = query->order;
    first->sorted_count = count;
    rule_fired(planner, RULE_EARLY_LIMIT);
}

void plan_stream_unordered(struct plan_node *joins) {
    const struct plan_node *first = plan_leading_scan(joins);
    if (first != NULL) first->scan->is_streamed = 1;
}

void plan_group_in_runs(struct planner *planner, struct plan_node *grouped,
                        const struct bound_query *query) {
    const struct plan_node *source = order_source(grouped->input, query);
    if (source == NULL) return;
    struct plan_group *group = grouped->group;
    group->run_key_count = source->sorted_count;
    group->run_keys = arena_array(planner->arena, struct expr *, group->run_key_count);
    for (uint32_t i = 0; i < group->run_key_count; i++)
        group->run_keys[i] = plan_order_expr(planner, query->arms[0].select, query->order[i].expr);
    order_keep(grouped->input, source);
}

uint32_t plan_presort(struct plan_node *input, const struct bound_query *query) {
    const struct plan_node *source = order_source(input, query);
    if (source == NULL) return 0;
    order_keep(input, source);
    if (source->kind == PLAN_SCAN) plan_mark_may_stop_early(input);
    return source->sorted_count;
}
