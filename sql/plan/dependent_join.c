/* plan/dependent_join.c: a nested join on the inner side of a LEFT JOIN, run for each outer row.
 *
 *   reply r LEFT JOIN (post p JOIN user u ON u.id = p.user) ON p.id = r.post WHERE r.id = 5
 *
 * A view of several tables has this form too. The nested join is normally computed once and hashed,
 * which reads its tables in full. For a few outer rows it costs less to plan it like a LATERAL
 * table, with the conditions of ON as keys. The same holds for a fenced view (plan/barrier.c), also
 * in an inner join. Each table then costs one request for a batch of outer rows (plan/gather.c).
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
 * cannot be undone if this plan is rejected. A fenced view places its subqueries anew each time. */
static bool may_depend(const struct planner *planner, const struct join_relation *relation) {
    if (!relation->is_left_join || relation->reads_outer_row) return false;
    if (!rule_is_on(planner, RULE_DEPENDENT_JOINS)) return false;
    if (relation->from->kind == FROM_TABLE)
        return plan_merged_select(planner, relation->from->table) != NULL;
    return !plan_locks_rows(planner, relation->from) && !has_subquery(planner, relation->from);
}

/* A plan of a relation's rows, which has taken its conditions from a copy of the pending ones. */
struct attempt {
    struct conditions conditions;
    const struct plan_node *outer; /* the rows over which lookups may be batched, or NULL */
    struct dependent_plan plan;
    double cost; /* of one run */
};

static enum status attempt_plan(struct planner *planner, const struct bound_from *from,
                                const struct conditions *conditions, const uint64_t *have,
                                struct attempt *attempt) {
    struct conditions *own = &attempt->conditions;
    *own = conditions_clone(planner, conditions);
    const uint32_t scan_count = planner->scan_count;
    struct gathering gathering;
    struct dependent_plan *plan = &attempt->plan;
    const double runs = planner->gathering != NULL ? planner->gathering->runs : 1;
    plan_gather_begin(planner, &gathering, attempt->outer, have);
    /* The planner must count one run and not one per outer row. That keeps it from building an
     * automatic index, a temporary hash table, for the inner tables. */
    gathering.runs = runs;
    enum status status = from->kind == FROM_JOIN
                             ? plan_from(planner, from, own, have, &plan->node)
                             : plan_table(planner, from->table, own, have, &plan->node);
    plan_gather_end(planner, &plan->gathered, &plan->gathered_count);
    if (status != STATUS_OK) return status;
    const uint32_t request_count = planner->scan_count - scan_count - plan->gathered_count;
    attempt->cost = request_count * COST_REQUEST + plan->gathered_count * (COST_KEY + COST_RUN) +
                    plan->node->cost;
    return STATUS_OK;
}

enum status join_dependent(struct planner *planner, const struct join_relation *relation,
                           const struct plan_node *outer, const uint64_t *known,
                           struct dependent_plan *out) {
    *out = (struct dependent_plan){0};
    if (!may_depend(planner, relation)) return STATUS_OK;
    const double whole = join_table_rows(planner, relation->from), runs = MAX(1.0, outer->rows);
    const bool gathers = plan_may_batch_freely(planner);
    const double least = gathers ? COST_KEY + COST_RUN : COST_REQUEST;
    if (runs * least * COST_MARGIN >= whole || !plan_may_try_alternative(planner)) return STATUS_OK;
    uint64_t *have = node_slots(planner, outer);
    slots_add(planner, have, known);
    const uint64_t rules_used = planner->rules_used;
    struct attempt each = {.outer = gathers ? outer : NULL};
    enum status status = attempt_plan(planner, relation->from, relation->on, have, &each);
    if (status != STATUS_OK) return status;
    if (runs * each.cost * COST_MARGIN >= whole) {
        planner->rules_used = rules_used;
        return STATUS_OK;
    }
    rule_fired(planner, RULE_DEPENDENT_JOINS);
    *relation->on = each.conditions;
    *out = each.plan;
    return STATUS_OK;
}

/* ---- a fenced view in an inner join ---- */

/* Returns the relations that a condition joins with relation `place`, and that may precede it. */
static uint64_t relations_joined(const struct planner *planner, const struct join_outer_side *side,
                                 uint32_t place) {
    const struct join_relations *relations = side->relations;
    uint64_t joined = 0;
    for (uint32_t k = 0; k < side->where->count; k++) {
        const struct condition_pending *item = &side->where->items[k];
        if (item->is_used || !slots_intersect(planner, item->slots, relations->items[place].slots))
            continue;
        for (uint32_t i = 0; i < (relations->is_straight ? place : relations->count); i++) {
            const struct join_relation *other = &relations->items[i];
            const bool is_free = i != place && other->on == NULL && other->after == 0;
            if (is_free && slots_intersect(planner, item->slots, other->slots)) joined |= BIT(i);
        }
    }
    return joined;
}

enum status join_consider_dependent_view(struct planner *planner,
                                         const struct join_outer_side *side, uint32_t place) {
    struct join_relation *view = &side->relations->items[place];
    if (plan_merged_select(planner, view->from->table) == NULL || view->reads_outer_row ||
        !rule_is_on(planner, RULE_DEPENDENT_JOINS))
        return STATUS_OK;
    const uint64_t joined = relations_joined(planner, side, place);
    if (joined == 0 || !plan_may_try_alternative(planner)) return STATUS_OK;
    struct join_relations outer = {0};
    outer.items = arena_array(planner->arena, struct join_relation, side->relations->count);
    uint64_t *have = slots_new(planner);
    slots_add(planner, have, side->known);
    for (uint64_t left = joined; left != 0; left &= left - 1) {
        outer.items[outer.count] = side->relations->items[__builtin_ctzll(left)];
        slots_add(planner, have, outer.items[outer.count++].slots);
    }
    const double runs = MAX(1.0, join_estimate(planner, &outer, side->where, side->known).rows);
    const uint64_t rules_used = planner->rules_used;
    struct attempt once = {0}, each = {0};
    enum status status = attempt_plan(planner, view->from, side->where, side->known, &once);
    if (status == STATUS_OK) status = attempt_plan(planner, view->from, side->where, have, &each);
    planner->rules_used = rules_used;
    if (status != STATUS_OK) return status;
    /* Rows that the keys would skip cost more if reading them locks them (JOIN-ORDER-3). */
    if (plan_locks_rows(planner, view->from) &&
        each.plan.node->cost * COST_MARGIN < once.plan.node->cost)
        once.cost *= COST_LOCKED;
    if (runs * each.cost * COST_MARGIN >= once.cost) return STATUS_OK;
    view->reads_outer_row = true;
    view->after |= joined;
    rule_fired(planner, RULE_DEPENDENT_JOINS);
    return STATUS_OK;
}
