/* rewrite/first_groups.c: GROUP BY and DISTINCT that read only as much as their LIMIT needs.
 *
 *   SELECT p.id, COUNT(r.id) FROM post p LEFT JOIN reply r ON r.post = p.id
 *   GROUP BY p.id ORDER BY p.id LIMIT 20
 *
 * If an index of the first table has the order of the leading sort keys, the first groups consist
 * of the first rows of that index. The scan is then streamed (plan/presorted.c), and the sort stops
 * it when enough groups have come out:
 *
 *     LIMIT > SORT, presorted > HAVING > GROUP or DISTINCT > joins > SCAN p, in order
 *
 * A join whose WHERE has subqueries gets the same plan, because these too remove rows above FROM.
 *
 *   (FIRST-GROUPS-1) All rows of a group are equal in those sort keys, so a group is complete when
 *       they change (PRESORTED-2).
 *   (FIRST-GROUPS-2) The rule never chooses an order, because another page of the same query may
 *       get another plan. A query without ORDER BY gets its order from implicit_order.c.
 */
#include <math.h>

#include "cluster/statistics.h"
#include "sql/parse/ast_query.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define KEYS_MAX 4 /* most sort keys that are matched with an index */
#define GAIN_MIN 4

static bool any_varies(struct expr *const *exprs, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if ((exprs[i]->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0) return true;
    return false;
}

/* Returns whether the block has no side effects or random values (FIRST-ROWS-4). */
static bool is_pure(const struct bound_select *select) {
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++)
        if (any_varies(&select->items[i].expr, 1)) return false;
    for (uint32_t i = 0; i < select->aggregate_count; i++)
        if (any_varies(select->aggregates[i].args, select->aggregates[i].arg_count)) return false;
    return !any_varies(select->group, select->group_count) &&
           !any_varies(select->having, select->having_count);
}

static bool filters_by_subquery(const struct bound_select *select) {
    for (uint32_t i = 0; i < select->where_count; i++)
        if ((select->where[i]->flags & EXPR_HAS_SUBQUERY) != 0) return true;
    return false;
}

/* Returns whether the block is of a kind whose first results can be computed from the first rows of
 * a scan. GROUP BY with a DISTINCT that can remove rows is excluded. The DISTINCT could drop a
 * complete group because it equals one that has not received all its rows yet. */
static bool has_shape(struct planner *planner, const struct bound_select *select) {
    if (!select->is_grouped) return select->is_distinct || filters_by_subquery(select);
    return select->group_count > 0 && !select->has_rollup &&
           (!select->is_distinct || plan_distinct_is_needless(planner, select));
}

struct first_groups *plan_first_groups_begin(struct planner *planner,
                                             const struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (query->limit == NULL || select == NULL || select->from == NULL) return NULL;
    if (!has_shape(planner, select)) return NULL;
    bool is_fit = select->window_call_count == 0 && !plan_counts_found_rows(planner, query) &&
                  is_pure(select) && !planner->input->bound->has_routine &&
                  planner->modify == NULL && rule_is_on(planner, RULE_EARLY_LIMIT);
    if (!is_fit || plan_limit_rows(planner, query) == INFINITY) return NULL;
    struct first_groups *groups = arena_new(planner->arena, struct first_groups);
    *groups = (struct first_groups){.query = query, .select = select};
    return groups;
}

bool plan_wants_first_groups(const struct planner *planner, const struct conditions *where) {
    return planner->first_groups != NULL && where->block == planner->first_groups->select;
}

static bool is_group_key(struct planner *planner, const struct bound_table *table,
                         uint32_t column) {
    const struct bound_select *select = planner->first_groups->select;
    for (uint32_t i = 0; i < select->group_count; i++) {
        const struct expr *key = plan_merged_expr(planner, select->group[i]);
        if (key->kind == EXPR_COLUMN && key->table == table && key->column == column) return true;
    }
    return false;
}

/* Returns whether all rows of a group have the same value in the column (FIRST-GROUPS-1). */
static bool is_equal_in_group(struct planner *planner, const struct expr *column) {
    if (!planner->first_groups->select->is_grouped) return true;
    /* When the clocks go back, two stretches of the index have the same local times. */
    if (column->type.kind == COLUMN_TIMESTAMP && !rule_is_on(planner, RULE_TIMESTAMP_KEYS))
        return false;
    if (is_group_key(planner, column->table, column->column)) return true;
    const struct index_definition *primary = table_primary(column->table->base->definition);
    for (uint32_t i = 0; i < primary->part_count; i++)
        if (!is_group_key(planner, column->table, primary->parts[i].column)) return false;
    return true;
}

/* Returns how many leading keys of the query's order an index of the table provides, or 0 if
 * reading that index would not save enough. */
static uint32_t keys_in_index(struct planner *planner, const struct scan_goal *want,
                              const struct access_path *best, struct bound_query query) {
    const struct table *table = want->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    if (statistics == NULL) return 0;
    double rows = MAX(1.0, (double)statistics->rows), values[KEYS_MAX + 1] = {1};
    uint32_t count = 0;
    for (; count < MIN(query.order_count, (uint32_t)KEYS_MAX); count++) {
        const struct expr *column =
            plan_order_column(planner, query.arms[0].select, query.order[count].expr);
        if (column == NULL || column->table != want->table || !is_equal_in_group(planner, column))
            break;
        values[count + 1] =
            values[count] * distinct_values(table, statistics, column->column, rows);
    }
    for (; count > 0; count--) {
        double rows_read = plan_limit_rows(planner, &query) * MAX(1.0, rows / values[count]);
        if (rows_read * GAIN_MIN > rows) return 0;
        query.order_count = count;
        if (plan_has_ordered_path(planner, want, best, &query)) return count;
    }
    return 0;
}

bool plan_leads_groups(struct planner *planner, const struct scan_goal *want,
                       const struct access_path *best) {
    const struct first_groups *groups = planner->first_groups;
    /* Without GROUP BY and ORDER BY, any rows may be the first, so no index order is needed. */
    if (!groups->select->is_grouped && groups->query->order_count == 0) return true;
    return keys_in_index(planner, want, best, *groups->query) > 0;
}

void plan_first_groups_scan(struct planner *planner, struct plan_node *from) {
    const struct plan_node *first = plan_leading_scan(from);
    struct bound_query query = *planner->first_groups->query;
    if (first == NULL || scan_path_is_final(first->scan) || first->scan->path->skips) return;
    query.order_count = keys_in_index(planner, first->scan->want, first->scan->path, query);
    if (query.order_count == 0) return; /* no index has the order (FIRST-GROUPS-2) */
    plan_stream_scan(planner, from, &query);
}
