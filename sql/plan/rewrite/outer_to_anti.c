/* rewrite/outer_to_anti.c: turns a LEFT JOIN whose matches WHERE rejects into an anti-join.
 *
 *   SELECT s.name FROM shop s LEFT JOIN bill b ON b.shop = s.id WHERE b.id IS NULL
 *
 * The query returns only the shops without a bill. An anti-join stops at the first match of each
 * shop, whereas the LEFT JOIN would produce all matches for WHERE to remove.
 *
 *   (OUTER-TO-ANTI-1) The tested column must not be NULL in any match. Either ON rejects a NULL in
 *       it, or it is declared NOT NULL and no outer join inside the inner side extends its table.
 *   (OUTER-TO-ANTI-2) The query may still read the inner columns. So this anti-join lists them
 *       among its slots, which it fills with NULL.
 *   (OUTER-TO-ANTI-3) The rule does not apply if a join of more than two tables may lock rows,
 *       because another join order would lock other rows.
 */
#include "sql/plan/join.h"

/* Returns whether each row of `from` contains a real row of the table. */
static bool is_preserved(const struct planner *planner, const struct bound_from *from,
                         const struct bound_table *table) {
    if (from->kind == FROM_JOIN)
        return is_preserved(planner, from->left, table) ||
               (from->join != BOUND_LEFT && is_preserved(planner, from->right, table));
    const struct bound_select *merged = plan_merged_select(planner, from->table);
    return merged != NULL ? is_preserved(planner, merged->from, table) : from->table == table;
}

/* Decides OUTER-TO-ANTI-1 for a column of the relation. */
static bool has_value_in_matches(struct planner *planner, const struct join_relation *relation,
                                 const struct expr *column) {
    const struct bound_table *table = column->table;
    if (table->kind == BOUND_BASE && !table->base->layout->columns[column->column].is_nullable &&
        is_preserved(planner, relation->from, table))
        return true;
    uint64_t *slot = slots_new(planner);
    slots_set(slot, column->slot);
    planner->work_budget += relation->on->count;
    for (uint32_t i = 0; i < relation->on->count; i++)
        if (expr_rejects_null(relation->on->items[i].expr, slot)) return true;
    return false;
}

void join_outer_to_anti(struct planner *planner, struct conditions *where,
                        struct join_relation *relation) {
    if (!rule_is_on(planner, RULE_OUTER_TO_ANTI)) return;
    const bool has_one_order = where->block != NULL && where->block->table_count == 2 &&
                               where->block->row_subquery_count == 0 &&
                               join_relation_table(relation) != NULL;
    if (!has_one_order &&
        plan_from_may_lock(planner, where->block != NULL ? where->block->from : relation->from))
        return; /* OUTER-TO-ANTI-3 */
    uint64_t *inner = slots_new(planner);
    join_slots_of_from(planner, relation->from, inner);
    for (uint32_t i = 0; i < where->count; i++) {
        struct condition_pending *item = &where->items[i];
        if (item->is_used || item->is_for_whole_rows || item->expr->kind != EXPR_IS_NULL ||
            (item->expr->flags & EXPR_IS_NEGATED) != 0)
            continue;
        const struct expr *column = item->expr->args[0];
        if (column->kind != EXPR_COLUMN || !slots_have(inner, column->slot) ||
            !has_value_in_matches(planner, relation, column))
            continue;
        item->is_used = true;
        relation->kind = JOIN_ANTI;
        rule_fired(planner, RULE_OUTER_TO_ANTI);
        return;
    }
}
