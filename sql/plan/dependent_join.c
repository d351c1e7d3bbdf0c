/* plan/dependent_join.c: a nested join on the inner side of a LEFT JOIN, run for each outer row.
 *
 *   reply r LEFT JOIN (post p JOIN user u ON u.id = p.user) ON p.id = r.post WHERE r.id = 5
 *
 * A view of several tables has this form too. The nested join is normally computed once and hashed,
 * which reads its tables in full. For a few outer rows it costs less to plan it like a LATERAL
 * table, with the conditions of ON as keys.
 */
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

static bool has_subquery(const struct planner *planner, const struct bound_from *from) {
    if (from->kind == FROM_TABLE) {
        const struct bound_select *merged = plan_merged_select(planner, from->table);
        return merged != NULL &&
               (merged->row_subquery_count > 0 || has_subquery(planner, merged->from));
    }
    for (uint32_t i = 0; i < from->condition_count; i++)
        if ((from->conditions[i]->flags & EXPR_HAS_SUBQUERY) != 0) return true;
    return has_subquery(planner, from->left) || has_subquery(planner, from->right);
}

/* Returns whether the nested join on the inner side of a LEFT JOIN may be planned to run once for
 * each outer row. It must have no subquery, because planning marks subqueries as placed, and that
 * cannot be undone if this plan is rejected. */
static bool may_depend(const struct planner *planner, const struct join_relation *relation) {
    return relation->kind == JOIN_LEFT && !relation->reads_outer_row &&
           relation->from->kind == FROM_JOIN && rule_is_on(planner, RULE_DEPENDENT_JOINS) &&
           !plan_locks_rows(planner, relation->from) && !has_subquery(planner, relation->from);
}

enum status join_dependent(struct planner *planner, const struct join_relation *relation,
                           const struct plan_node *outer, const uint64_t *known,
                           struct plan_node **out) {
    *out = NULL;
    if (!may_depend(planner, relation)) return STATUS_OK;
    const double whole = join_table_rows(planner, relation->from), runs = MAX(1.0, outer->rows);
    if (runs * COST_REQUEST * COST_MARGIN >= whole || !plan_may_try_alternative(planner))
        return STATUS_OK;
    struct conditions on = *relation->on;
    on.items = arena_array(planner->arena, struct condition_pending, on.capacity + 1);
    for (uint32_t i = 0; i < on.count; i++) on.items[i] = relation->on->items[i];
    uint64_t *have = node_slots(planner, outer);
    slots_add(planner, have, known);
    const uint32_t scan_count = planner->scan_count;
    const uint64_t rules_used = planner->rules_used;
    struct gathering gathering;
    struct plan_node *inner;
    /* The NULL input makes the planner count one run and not one per outer row. That keeps it from
     * building an automatic index, a temporary hash table, for the inner tables. */
    plan_repeat_begin(planner, &gathering, NULL);
    enum status status = plan_from(planner, relation->from, &on, have, &inner);
    plan_repeat_end(planner);
    if (status != STATUS_OK) return status;
    double each = (planner->scan_count - scan_count) * COST_REQUEST + inner->cost;
    if (runs * each * COST_MARGIN >= whole) {
        planner->rules_used = rules_used;
        return STATUS_OK;
    }
    rule_fired(planner, RULE_DEPENDENT_JOINS);
    *relation->on = on;
    *out = inner;
    return STATUS_OK;
}
