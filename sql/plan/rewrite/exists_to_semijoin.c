/* sql/plan/rewrite/exists_to_semijoin.c: correlated EXISTS and IN as semi-joins and anti-joins.
 *
 *   WHERE EXISTS (SELECT * FROM u WHERE u.t_id = t.id AND u.n > 5)      t SEMI JOIN u ON ..
 *   WHERE NOT EXISTS (..)                                               t ANTI JOIN u ON ..
 *
 * Both joins return only rows of t, each at most once, and stop at the first match (MySQL's
 * FirstMatch strategy). As a join, u is looked up for many rows in one request, or read once and
 * hashed. As a subquery it would run once for each row of t.
 *
 *   (EXISTS-TO-SEMIJOIN-1) The subquery may have any FROM, but only its WHERE and the ONs of inner
 *       joins may read the outer row. It must have no grouping, and no subqueries of its own (for
 *       those see exists_materialization.c). Several tables are joined with each other and read in
 *       full, which pays only for many outer rows.
 *   (EXISTS-TO-SEMIJOIN-2) NOT IN becomes an anti-join only if neither side can be NULL. An unknown
 *       comparison is no match for the join, but makes NOT IN reject the row.
 *   (EXISTS-TO-SEMIJOIN-3) A LEFT JOIN in the subquery is removed if no condition reads its inner
 *       side, because it cannot change whether a row exists.
 *   (EXISTS-TO-SEMIJOIN-4) The LIMIT of an EXISTS matters only if it is 0, so it becomes a
 *       condition. Its value is unknown here, because one plan serves all literals.
 *   (EXISTS-TO-SEMIJOIN-5) An UPDATE or DELETE with ORDER BY and LIMIT stops early if an index has
 *       the order. A hash join loses that order, and the sort above it would lock all rows. So a
 *       small subquery that has no index for lookups runs once for each row, as in MySQL.
 */
#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

struct candidate {
    const struct bound_subquery *subquery;
    bool is_negated, is_probed;
};

static struct candidate candidate_of(const struct condition_pending *condition) {
    const struct expr *expr = condition->expr;
    if (expr->kind == EXPR_IS_TRUE && (expr->flags & EXPR_IS_NEGATED) == 0) expr = expr->args[0];
    struct candidate candidate = {.is_negated = expr->kind == EXPR_NOT,
                                  .is_probed = condition->is_probed};
    if (candidate.is_negated) expr = expr->args[0];
    if (!condition->is_used && expr->kind == EXPR_SLOT) candidate.subquery = expr->subquery;
    return candidate;
}

/* Returns whether the table's rows are the same for every outer row. */
static bool is_own_table(const struct bound_table *table) {
    switch (table->kind) {
    case BOUND_BASE:
    case BOUND_VIRTUAL: return true;
    case BOUND_DERIVED: return !table->is_lateral && !table->query->is_correlated;
    case BOUND_CTE: return !table->cte->is_open && !table->cte->query->is_correlated;
    case BOUND_JSON:
    case BOUND_VIEW: return false;
    }
    UNREACHABLE();
}

bool join_on_reads(struct planner *planner, const struct bound_from *from, const uint64_t *slots) {
    for (uint32_t i = 0; from->kind == FROM_JOIN && i < from->condition_count; i++)
        if (slots_are_read_by(planner, from->conditions[i], slots)) return true;
    return from->kind == FROM_JOIN && (join_on_reads(planner, from->left, slots) ||
                                       join_on_reads(planner, from->right, slots));
}

/* Returns whether the FROM of a subquery can be planned without the outer row, whose slots are
 * `outer`. */
static bool is_own_from(struct planner *planner, const struct bound_from *from,
                        const uint64_t *outer) {
    if (from->kind == FROM_TABLE) return is_own_table(from->table);
    if (from->join == BOUND_LEFT && join_on_reads(planner, from, outer)) return false;
    return from->join != BOUND_STRAIGHT && is_own_from(planner, from->left, outer) &&
           is_own_from(planner, from->right, outer);
}

const struct bound_select *join_semijoin_block(struct planner *planner,
                                               const struct bound_subquery *subquery) {
    const struct bound_query *query = subquery->query;
    if (query->arm_count != 1 || query->offset != NULL) return NULL;
    if (query->limit != NULL && subquery->kind != SUBQUERY_EXISTS) return NULL;
    const struct bound_select *select = query->arms[0].select;
    if (select == NULL || select->from == NULL) return NULL;
    if (query->limit != NULL && plan_locks_rows(planner, select->from)) return NULL;
    bool is_plain = !select->is_grouped && select->having_count == 0 && select->window_count == 0 &&
                    select->group_subquery_count == 0;
    uint64_t *outer = slots_new(planner);
    for (uint32_t i = 0; i < subquery->outer_slot_count; i++)
        slots_set(outer, subquery->outer_slots[i]);
    return is_plain && is_own_from(planner, select->from, outer) ? select : NULL;
}

/* Returns whether an operand of the IN contains another subquery, whose result is available only
 * above FROM. */
static bool waits_for_subquery(const struct bound_subquery *subquery) {
    for (uint32_t i = 0; subquery->operands != NULL && i < subquery->column_count; i++)
        if ((subquery->operands[i]->flags & EXPR_HAS_SUBQUERY) != 0) return true;
    return false;
}

/* Returns whether no comparison of the IN can be NULL, as an anti-join requires
 * (EXISTS-TO-SEMIJOIN-2). */
static bool has_no_null(const struct bound_subquery *subquery) {
    for (uint32_t i = 0; i < subquery->column_count; i++)
        if ((subquery->comparisons[i]->flags & EXPR_NULLABLE) != 0) return false;
    return true;
}

static bool may_join(struct planner *planner, const struct candidate *candidate) {
    if (candidate->subquery == NULL || !subquery_is_pending(planner, candidate->subquery))
        return false;
    if (!candidate->subquery->is_correlated && !candidate->is_probed) return false;
    if (join_semijoin_block(planner, candidate->subquery) == NULL) return false;
    if (waits_for_subquery(candidate->subquery)) return false;
    if (candidate->subquery->kind == SUBQUERY_EXISTS) return true;
    return candidate->subquery->kind == SUBQUERY_IN &&
           (!candidate->is_negated || has_no_null(candidate->subquery));
}

struct expr *join_compared(struct planner *planner, const struct bound_select *select,
                           struct expr *expr) {
    for (uint32_t i = 0; expr->kind == EXPR_SLOT && i < select->item_count; i++)
        if (select->items[i].slot == expr->slot) return select->items[i].expr;
    if (expr->arg_count == 0) return expr;
    struct expr *copy = arena_new(planner->arena, struct expr);
    *copy = *expr;
    copy->args = arena_array(planner->arena, struct expr *, expr->arg_count);
    for (uint32_t i = 0; i < expr->arg_count; i++)
        copy->args[i] = join_compared(planner, select, expr->args[i]);
    return copy;
}

uint64_t join_relations_read(const struct planner *planner, const struct join_relations *relations,
                             const struct conditions *on) {
    uint64_t read = 0, all = 0;
    for (uint32_t i = 0; i < relations->count; i++) {
        all |= BIT(i);
        for (uint32_t k = 0; k < on->count; k++)
            if (slots_intersect(planner, on->items[k].slots, relations->items[i].slots))
                read |= BIT(i);
    }
    return read != 0 ? read : all;
}

/* Removes the trailing LEFT JOINs whose inner side no condition reads (EXISTS-TO-SEMIJOIN-3). */
static const struct bound_from *from_needed(struct planner *planner, const struct bound_from *from,
                                            const struct conditions *on) {
    while (from->kind == FROM_JOIN && from->join == BOUND_LEFT) {
        uint64_t *slots = slots_new(planner);
        join_slots_of_from(planner, from->right, slots);
        for (uint32_t i = 0; i < on->count; i++)
            if (slots_intersect(planner, on->items[i].slots, slots)) return from;
        from = from->left;
    }
    return from;
}

/* Returns the relations of the outer block that the ONs in a subquery's FROM read. */
static uint64_t relations_read_in(struct planner *planner, const struct join_relations *relations,
                                  const struct bound_from *from) {
    if (from->kind == FROM_TABLE) return 0;
    uint64_t *slots = slots_new(planner), read = 0;
    for (uint32_t i = 0; i < from->condition_count; i++)
        expr_slots(plan_merged_expr(planner, from->conditions[i]), slots);
    for (uint32_t i = 0; i < relations->count; i++)
        if (slots_intersect(planner, slots, relations->items[i].slots)) read |= BIT(i);
    read |= relations_read_in(planner, relations, from->left);
    return read | relations_read_in(planner, relations, from->right);
}

static struct join_relation relation_of(struct planner *planner, const struct candidate *candidate,
                                        const struct join_relations *relations) {
    const struct bound_subquery *subquery = candidate->subquery;
    const struct bound_select *select = subquery->query->arms[0].select;
    struct conditions *on = arena_new(planner->arena, struct conditions);
    plan_merge(planner, select);
    for (uint32_t i = 0; i < select->where_count; i++)
        conditions_add(planner, on, select->where[i]);
    for (uint32_t i = 0; subquery->kind == SUBQUERY_IN && i < subquery->column_count; i++)
        conditions_add(planner, on, join_compared(planner, select, subquery->comparisons[i]));
    /* An EXISTS with LIMIT 0 is false, and any other LIMIT changes nothing. So the LIMIT's value is
     * added as a condition. */
    if (subquery->query->limit != NULL) conditions_add(planner, on, subquery->query->limit);
    struct join_relation relation = {.kind = candidate->is_negated ? JOIN_ANTI : JOIN_SEMI,
                                     .on = on};
    relation.from = join_from_merged(planner, from_needed(planner, select->from, on), on);
    relation.after = join_relations_read(planner, relations, on);
    relation.after |= relations_read_in(planner, relations, select->from);
    return relation;
}

double join_table_rows(struct planner *planner, const struct bound_from *from) {
    if (from->kind == FROM_JOIN)
        return join_table_rows(planner, from->left) + join_table_rows(planner, from->right);
    const struct bound_select *merged = plan_merged_select(planner, from->table);
    if (merged != NULL) return join_table_rows(planner, merged->from);
    /* A derived table or CTE is computed once whichever plan is chosen, so it does not count. */
    if (from->table->kind != BOUND_BASE) return 0;
    const struct table_statistics *statistics = plan_statistics(planner, from->table->base);
    return statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
}

/* Returns whether reading the subquery's tables once costs less than running it for each outer row
 * (EXISTS-TO-SEMIJOIN-1). */
static bool is_worth_reading(struct planner *planner, const struct join_relation *relation,
                             const struct conditions *where, const uint64_t *known,
                             const struct join_relations *relations) {
    const struct bound_from *from = relation->from;
    if (from->kind == FROM_TABLE && plan_merged_select(planner, from->table) == NULL) return true;
    double rows = join_table_rows(planner, relation->from);
    return join_estimate(planner, relations, where, known).rows * COST_REQUEST > COST_MARGIN * rows;
}

/* EXISTS-TO-SEMIJOIN-5 */
static bool would_lock_beyond_limit(struct planner *planner, const struct join_outer_side *side,
                                    const struct join_relation *relation) {
    const struct bound_modify *modify = planner->modify;
    if (modify == NULL || modify->source != side->where->block) return false;
    if (modify->limit == NULL || modify->order_count == 0) return false;
    const struct join_relation *first = &side->relations->items[0];
    struct bound_table *outer = join_relation_table(first), *inner = join_relation_table(relation);
    if (outer == NULL || inner == NULL) return false;
    struct scan_goal want;
    const struct access_path *path =
        join_access_path(planner, relation->on, inner, first->slots, &want);
    if (slots_intersect(planner, path_slots(planner, path), first->slots) ||
        path->rows > COST_REQUEST)
        return false;
    const struct bound_query query = {.arms = &(struct bound_arm){.select = modify->source},
                                      .order = modify->order,
                                      .order_count = modify->order_count,
                                      .limit = modify->limit};
    path = join_access_path(planner, side->where, outer, side->known, &want);
    return plan_has_ordered_path(planner, &want, path, &query);
}

static enum status join_first_match(struct planner *planner, const struct join_outer_side *side,
                                    const struct candidate *candidate, bool *is_joined_out) {
    const struct bound_select *select = candidate->subquery->query->arms[0].select;
    bool is_allowed =
        rule_is_on(planner, RULE_FIRSTMATCH) && (select->semijoins_off & SEMIJOIN_FIRSTMATCH) == 0;
    if (!is_allowed || select->row_subquery_count > 0) return STATUS_OK;
    if (candidate->is_probed && select->from->kind != FROM_TABLE) return STATUS_OK;
    const struct subqueries_pending before = *planner->subqueries;
    const struct join_relation relation = relation_of(planner, candidate, side->relations);
    /* A view that was merged into the subquery has brought subqueries of its own, which a semi-join
     * cannot run. */
    bool has_subqueries = planner->subqueries->count > before.count;
    if (has_subqueries || would_lock_beyond_limit(planner, side, &relation) ||
        !is_worth_reading(planner, &relation, side->where, side->known, side->relations)) {
        *planner->subqueries = before;
        return STATUS_OK;
    }
    *is_joined_out = true;
    rule_fired(planner, RULE_FIRSTMATCH);
    return join_relation_add(planner, side->relations, &relation);
}

/* Decides whether an uncorrelated NOT IN should look its values up instead of reading all. */
static enum status consider_not_in(struct planner *planner, const struct join_outer_side *side,
                                   struct condition_pending *condition) {
    const struct bound_subquery *subquery = candidate_of(condition).subquery;
    const struct bound_statement *bound = planner->input->bound;
    if (subquery == NULL || condition->expr->kind != EXPR_NOT || subquery->kind != SUBQUERY_IN ||
        subquery->is_correlated || !has_no_null(subquery) || bound->has_routine ||
        bound->has_volatile_call || !subquery_is_pending(planner, subquery) ||
        !plan_may_try_alternative(planner))
        return STATUS_OK;
    const struct bound_select *select = join_semijoin_block(planner, subquery);
    if (select == NULL || select->from->kind != FROM_TABLE ||
        select->from->table->kind != BOUND_BASE || select->row_subquery_count > 0 ||
        !join_compares_as_they_are(subquery))
        return STATUS_OK;
    struct plan_query *whole;
    const enum status status = plan_query_make(planner, subquery->query, side->known, &whole);
    if (status != STATUS_OK) return status;
    return join_consider_probe(planner, side, whole, condition);
}

enum status join_add_semijoins(struct planner *planner, struct conditions *where,
                               const uint64_t *known, struct join_relations *relations) {
    const struct join_outer_side side = {where, known, relations};
    if (!rule_is_on(planner, RULE_SEMIJOIN)) return STATUS_OK;
    for (uint32_t i = 0; i < where->count && relations->count < JOIN_RELATIONS_MAX; i++) {
        enum status status = consider_not_in(planner, &side, &where->items[i]);
        if (status != STATUS_OK) return status;
        const struct candidate candidate = candidate_of(&where->items[i]);
        if (!may_join(planner, &candidate)) continue;
        bool is_joined = false;
        if (!candidate.is_probed)
            status = join_materialized(planner, &side, candidate.subquery,
                                       candidate.is_negated ? JOIN_ANTI : JOIN_SEMI, &is_joined);
        if (status == STATUS_OK && !is_joined)
            status = join_first_match(planner, &side, &candidate, &is_joined);
        if (status != STATUS_OK) return status;
        if (!is_joined) continue;
        subquery_place(planner, candidate.subquery);
        where->items[i].is_used = true;
    }
    return STATUS_OK;
}
