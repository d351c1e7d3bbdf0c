/* rewrite/implicit_order.c: the order of groups in a query that has no ORDER BY.
 *
 *   KEY (customer)      SELECT customer, COUNT(*) FROM orders GROUP BY customer LIMIT 5000, 100
 *
 * MySQL reads an index to make such groups, so they come in key order, and applications page
 * through them. Tessera groups by hashing, and reads an index in order only under a small LIMIT
 * (first_groups.c). This rule adds the ORDER BY that MySQL's plan implies.
 *
 *   (IMPLICIT-ORDER-1) The order does not depend on the values of LIMIT and OFFSET, or on
 *       statistics. Otherwise two pages with different plans would skip and repeat groups.
 *   (IMPLICIT-ORDER-2) Without an index, groups come in the order in which they are met. That
 *       order is the same for every page, because no plan stops early then.
 */
#include "sql/plan/private.h"

enum key_rank { RANK_NOT_INDEXED, RANK_IN_INDEX, RANK_LEADS_INDEX };

const struct expr *plan_base_column(const struct expr *expr) {
    while (expr->kind == EXPR_COLUMN && expr->table->kind != BOUND_BASE) {
        const struct bound_table *table = expr->table;
        const struct bound_query *query = table->kind == BOUND_CTE       ? table->cte->query
                                          : table->kind == BOUND_DERIVED ? table->query
                                                                         : NULL;
        if (query == NULL || query->arm_count != 1 || query->arms[0].select == NULL) return NULL;
        if (expr->column >= query->arms[0].select->item_count) return NULL;
        expr = query->arms[0].select->items[expr->column].expr;
    }
    return expr->kind == EXPR_COLUMN ? expr : NULL;
}

static enum key_rank rank_of(const struct expr *key) {
    const struct expr *column = plan_base_column(key);
    if (column == NULL) return RANK_NOT_INDEXED;
    const struct table_definition *definition = column->table->base->definition;
    enum key_rank rank = RANK_NOT_INDEXED;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->state != INDEX_PUBLIC || index_has_key_list(index)) continue;
        if (!index_has_column(index, column->column)) continue;
        if (index->parts[0].column == column->column) return RANK_LEADS_INDEX;
        rank = RANK_IN_INDEX;
    }
    return rank;
}

/* Fills `order` with the group keys, starting with the one that an index serves best. Returns
 * whether that key is the first column of an index, a later one, or in no index. */
static enum key_rank order_by_group_keys(struct planner *planner, const struct bound_select *select,
                                         struct bound_order *order) {
    enum key_rank best = RANK_NOT_INDEXED;
    uint32_t first = 0, count = 1;
    for (uint32_t i = 0; i < select->group_count; i++) {
        enum key_rank rank = rank_of(select->group[i]);
        if (rank <= best) continue;
        best = rank;
        first = i;
    }
    order[0] = (struct bound_order){.expr = select->group[first]};
    for (uint32_t i = 0; i < select->group_count; i++) {
        struct expr *key = select->group[i];
        if (i == first) continue;
        order[count++] = key->kind == EXPR_COLUMN
                             ? (struct bound_order){.expr = key}
                             : plan_group_order(planner, key, select->group_slots[i]);
    }
    return best;
}

static bool adds_group_order(struct planner *planner, struct bound_query *query) {
    const struct bound_select *select = query->arms[0].select;
    if (select->group_count == 0 || select->has_rollup) return false;
    if (select->is_distinct && !plan_distinct_is_needless(planner, select)) return false;
    query->order = arena_array(planner->arena, struct bound_order, select->group_count);
    query->order_count = select->group_count;
    enum key_rank rank = order_by_group_keys(planner, select, query->order);
    /* With a LIMIT, any indexed group key gives the order. The decision ignores the LIMIT's value,
     * so that all pages of the query have the same order. */
    if (query->limit != NULL) return rank != RANK_NOT_INDEXED;
    /* A later part of an index has an order only if WHERE fixes the parts before it. */
    const enum key_rank needed = select->where_count > 0 ? RANK_IN_INDEX : RANK_LEADS_INDEX;
    return rank >= needed && query->order[0].expr->table == select->tables[0];
}

/* Adds an order for a DISTINCT on the first column of an index. It does not with a WHERE or a join,
 * because MySQL may then read another index and keep the order of that one. */
static bool adds_distinct_order(struct planner *planner, struct bound_query *query) {
    const struct bound_select *select = query->arms[0].select;
    if (!select->is_distinct || select->table_count != 1 || select->where_count > 0) return false;
    if (select->item_count != 1 || rank_of(select->items[0].expr) != RANK_LEADS_INDEX) return false;
    const struct bound_item *item = &select->items[0];
    query->order = arena_new(planner->arena, struct bound_order);
    query->order[0] = plan_group_order(planner, item->expr, item->slot);
    query->order_count = 1;
    return true;
}

const struct bound_query *plan_with_implicit_order(struct planner *planner,
                                                   const struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || query->order_count > 0 || select->window_call_count > 0) return query;
    struct bound_query ordered = *query;
    bool adds = select->is_grouped ? adds_group_order(planner, &ordered)
                                   : adds_distinct_order(planner, &ordered);
    if (!adds) return query;
    struct bound_query *copy = arena_new(planner->arena, struct bound_query);
    *copy = ordered;
    return copy;
}
