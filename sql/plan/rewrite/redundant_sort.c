/* sql/plan/rewrite/redundant_sort.c: removes a DISTINCT or ORDER BY that has no effect.
 *
 *     SELECT DISTINCT id, name FROM t                   no two rows have the same id
 *     SELECT DISTINCT a, COUNT(*) FROM t GROUP BY a     no two groups have the same key
 *     x IN (SELECT y FROM t ORDER BY z)                 IN ignores the order
 *     SELECT COUNT(*) FROM (SELECT .. ORDER BY z) d     and so does COUNT
 *
 *   (REDUNDANT-SORT-1) The rows of a join are unique if a NOT NULL unique key of every table is
 *       selected. That also holds for an outer join, which adds at most one NULL-extended row per
 *       outer row.
 *   (REDUNDANT-SORT-2) An ORDER BY with LIMIT or OFFSET stays, because it decides which rows are
 *       returned.
 */
#include "sql/plan/private.h"

/* ---- DISTINCT ---- */

/* Returns whether the select list contains the column. */
static bool is_item(struct planner *planner, const struct bound_select *select,
                    const struct bound_table *table, uint32_t column) {
    for (uint32_t i = 0; i < select->item_count; i++) {
        const struct expr *item = plan_merged_expr(planner, select->items[i].expr);
        if (item->kind == EXPR_COLUMN && item->table == table && item->column == column)
            return true;
    }
    return false;
}

static bool has_whole_key(struct planner *planner, const struct bound_select *select,
                          const struct bound_table *table) {
    const struct table_definition *definition = table->base->definition;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        bool is_whole = index->kind == INDEX_UNIQUE || i == 0;
        for (uint32_t k = 0; k < index->part_count && is_whole; k++) {
            const struct index_part *part = &index->parts[k];
            is_whole = part->prefix_chars == 0 &&
                       !column_type_is_nullable(&definition->columns[part->column].type) &&
                       is_item(planner, select, table, part->column);
        }
        if (is_whole && index->state == INDEX_PUBLIC) return true;
    }
    return false;
}

/* Returns whether the select list contains a unique key of every table in `from`
 * (REDUNDANT-SORT-1). */
static bool selects_unique_rows(struct planner *planner, const struct bound_select *select,
                                const struct bound_from *from) {
    if (from->kind == FROM_JOIN)
        return selects_unique_rows(planner, select, from->left) &&
               selects_unique_rows(planner, select, from->right);
    const struct bound_select *merged = plan_merged_select(planner, from->table);
    if (merged != NULL) return selects_unique_rows(planner, select, merged->from);
    return from->table->kind == BOUND_BASE && has_whole_key(planner, select, from->table);
}

static bool selects_all_group_keys(const struct bound_select *select) {
    if (select->group_count > PLAN_KEYS_COMPARED_MAX) return false;
    for (uint32_t i = 0; i < select->group_count; i++) {
        uint32_t item = 0;
        while (item < select->item_count && select->items[item].slot != select->group_slots[i])
            item++;
        if (item == select->item_count) return false;
    }
    return !select->has_rollup;
}

bool plan_distinct_is_needless(struct planner *planner, const struct bound_select *select) {
    if (!rule_is_on(planner, RULE_NEEDLESS_DISTINCT) || select->from == NULL) return false;
    bool is_needless = select->is_grouped ? selects_all_group_keys(select)
                                          : selects_unique_rows(planner, select, select->from);
    if (is_needless) rule_fired(planner, RULE_NEEDLESS_DISTINCT);
    return is_needless;
}

/* ---- ORDER BY ---- */

const struct bound_query *plan_without_order(struct planner *planner,
                                             const struct bound_query *query) {
    bool is_needless = query->order_count > 0 && query->limit == NULL && query->offset == NULL &&
                       rule_is_on(planner, RULE_NEEDLESS_ORDER);
    if (!is_needless) return query;
    struct bound_query *copy = arena_new(planner->arena, struct bound_query);
    *copy = *query;
    copy->order_count = 0;
    rule_fired(planner, RULE_NEEDLESS_ORDER);
    return copy;
}

static bool depends_on_order(const struct bound_aggregate *aggregate) {
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_ANY_VALUE:
    case AGGREGATE_KIND_GROUP_CONCAT:
    case AGGREGATE_KIND_COLLECT:
    case AGGREGATE_KIND_JSON_ARRAY:
    case AGGREGATE_KIND_JSON_OBJECT: return true;
    default: return false;
    }
}

bool plan_depends_on_order(const struct planner *planner, const struct bound_select *select) {
    if (!select->is_grouped && !select->is_distinct && !planner->has_order) return true;
    for (uint32_t i = 0; i < select->aggregate_count; i++)
        if (depends_on_order(&select->aggregates[i])) return true;
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++)
        if ((select->items[i].expr->flags & EXPR_NOT_DETERMINISTIC) != 0) return true;
    for (uint32_t i = 0; i < select->where_count; i++)
        if (expr_assigns_variable(select->where[i])) return true;
    return select->window_call_count > 0;
}
