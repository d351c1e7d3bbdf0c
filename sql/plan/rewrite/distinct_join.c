/* rewrite/distinct_join.c: turns a join under DISTINCT into a semi-join.
 *
 *   SELECT DISTINCT s.name FROM symbol s JOIN quote q ON q.symbol = s.id
 *
 * No column of quote is selected, so a second match could only produce a duplicate. A semi-join
 * stops at the first match. Its inner table can no longer come first in the join order, so the rule
 * applies only if the estimates favour it.
 */
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

static bool conditions_read(const struct planner *planner, const struct conditions *conditions,
                            const uint64_t *slots) {
    for (uint32_t i = 0; conditions != NULL && i < conditions->count; i++)
        if (slots_intersect(planner, conditions->items[i].slots, slots)) return true;
    return false;
}

/* Returns whether the relation is a base table that only the conditions of WHERE read. */
static bool only_filters(struct planner *planner, const struct bound_select *select,
                         const struct join_relations *relations, uint32_t place) {
    const struct join_relation *relation = &relations->items[place];
    const struct bound_table *table = join_relation_table(relation);
    if (table == NULL || relation->on != NULL) return false;
    bool is_own = false; /* false for a table of a merged view, whose columns are read above FROM */
    for (uint32_t i = 0; i < select->table_count; i++) is_own |= select->tables[i] == table;
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct join_relation *other = &relations->items[i];
        if ((other->after & BIT(place)) != 0 ||
            conditions_read(planner, other->on, relation->slots))
            return false;
    }
    uint64_t *read = slots_new(planner);
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        if ((select->items[i].expr->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0)
            return false;
        expr_slots(select->items[i].expr, read);
    }
    return is_own && !slots_intersect(planner, read, relation->slots);
}

/* Makes the relation a semi-join, and undoes that unless the estimated cost falls clearly. */
static void semijoin_try(struct planner *planner, struct conditions *where, const uint64_t *known,
                         struct join_relations *relations, uint32_t place) {
    struct join_relation *relation = &relations->items[place], before = *relation;
    struct conditions rest = *where, *on = arena_new(planner->arena, struct conditions);
    rest.items = arena_array(planner->arena, struct condition_pending, where->capacity + 1);
    for (uint32_t i = 0; i < where->count; i++) {
        struct condition_pending *item = &rest.items[i];
        *item = where->items[i];
        if (item->is_for_whole_rows) return;
        if (item->is_used || !slots_intersect(planner, item->slots, relation->slots)) continue;
        conditions_add(planner, on, item->expr);
        item->is_used = true;
    }
    const double cost = join_estimate(planner, relations, where, known).cost;
    relation->kind = JOIN_SEMI;
    relation->on = on;
    relation->after = join_relations_read(planner, relations, on) & ~BIT(place);
    /* Under a LIMIT only the first rows are joined, and these may have very many matches each. */
    const double margin = plan_wants_first_groups(planner, where) ? 1.0 / COST_MARGIN : COST_MARGIN;
    bool is_better = cost > COST_REQUEST + ASSUMED_TABLE_ROWS && join_has_order(relations) &&
                     join_estimate(planner, relations, &rest, known).cost * margin < cost;
    if (!is_better) {
        *relation = before;
        return;
    }
    *where = rest;
    rule_fired(planner, RULE_FIRSTMATCH);
}

void join_for_distinct(struct planner *planner, struct conditions *where, const uint64_t *known,
                       struct join_relations *relations) {
    const struct bound_select *select = where->block;
    bool is_plain = !select->is_grouped && select->having_count == 0 &&
                    select->window_call_count == 0 && !subqueries_wait(planner);
    if (relations->count < 2 || !is_plain || relations->is_straight ||
        !rule_is_on(planner, RULE_FIRSTMATCH) || plan_locks_rows(planner, select->from))
        return;
    for (uint32_t i = relations->count; i > 0; i--)
        if (only_filters(planner, select, relations, i - 1) && plan_may_try_alternative(planner))
            semijoin_try(planner, where, known, relations, i - 1);
}
