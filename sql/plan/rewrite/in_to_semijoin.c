/* sql/plan/rewrite/in_to_semijoin.c: turns an uncorrelated IN (SELECT ..) into a join.
 *
 *     WHERE t.x IN (SELECT y FROM u WHERE ..)     t JOIN (the distinct values of y) ON t.x = y
 *
 * The distinct values form a relation like a derived table (MySQL's materialization strategy). The
 * join order search may put it first, so that a few values find their rows of t through an index.
 * Each value occurs once, so no row of t is duplicated.
 *
 *   (IN-TO-SEMIJOIN-1) The IN must be a whole conjunct of WHERE, where NULL and false have the same
 *       effect, and must not be correlated. PLAN_APPLY runs the subqueries that no rule turns into
 *       joins.
 *   (IN-TO-SEMIJOIN-2) DISTINCT and the comparison must agree on which values are equal. If the
 *       inner side is cast or compared in another collation, it is converted before the DISTINCT.
 *       That is done only to avoid a costly scan of the outer table.
 *   (IN-TO-SEMIJOIN-3) The rule is skipped for ORDER BY .. LIMIT over one table if the subquery has
 *       many values. The join would lose the order of an index, which lets the scan stop early.
 */
#include "cluster/statistics.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"
#include "sql/plan/cardinality.h"
#include "sql/plan/join.h"

/* Under ORDER BY .. LIMIT, an IN becomes a join only if its subquery has fewer values than this
 * fraction of the outer table's rows. */
#define VALUES_FEW 0.1

static bool is_floating(const struct expr *expr) { return column_kind_is_real(expr->type.kind); }

bool join_equals_one(const struct expr *comparison, const struct expr *inner,
                     const struct expr *operand) {
    bool is_text = column_kind_is_string(inner->type.kind);
    /* Several distinct strings can equal one number, and several exact numbers can equal one
     * floating-point value. */
    if (column_kind_is_string(operand->type.kind) != is_text) return false;
    if (is_floating(operand) != is_floating(inner)) return false;
    if ((operand->flags & EXPR_HAS_SUBQUERY) != 0) return false;
    if (is_text && comparison->collation != inner->type.collation) return false;
    return inner->type.kind != COLUMN_ENUM && inner->type.kind != COLUMN_SET;
}

bool join_compares_as_they_are(const struct bound_subquery *subquery) {
    for (uint32_t i = 0; i < subquery->column_count; i++) {
        const struct expr *comparison = subquery->comparisons[i], *inner = comparison->args[1];
        if (comparison->kind != EXPR_COMPARE || comparison->operation != PROGRAM_EQ) return false;
        if (inner->kind != EXPR_SLOT || inner->slot != subquery->query->items[i].slot) return false;
        if (!join_equals_one(comparison, inner, comparison->args[0])) return false;
    }
    return true;
}

/* Returns whether the inner side can be converted as the comparison needs, and a lookup of its
 * values may avoid a costly scan (IN-TO-SEMIJOIN-2). */
static bool may_convert(struct planner *planner, const struct bound_subquery *subquery) {
    bool is_costly = false;
    for (uint32_t i = 0; i < subquery->column_count; i++) {
        const struct expr *comparison = subquery->comparisons[i];
        if (comparison->kind != EXPR_COMPARE || comparison->operation != PROGRAM_EQ) return false;
        const struct expr *operand = plan_merged_expr(planner, comparison->args[0]);
        if ((operand->flags & EXPR_HAS_SUBQUERY) != 0 || operand->type.kind == COLUMN_JSON)
            return false;
        if (operand->kind == EXPR_CAST) operand = operand->args[0];
        if (operand->kind != EXPR_COLUMN || operand->table->kind != BOUND_BASE) continue;
        const struct scan_goal goal = {.table = (struct bound_table *)(uintptr_t)operand->table};
        const struct access_input input = plan_access_input(planner, &goal);
        is_costly |= access_scan_is_costly(&input);
    }
    return is_costly;
}

/* Returns the subquery if the condition is an uncorrelated IN that can become a join
 * (IN-TO-SEMIJOIN-1), or else NULL. */
static const struct bound_subquery *subquery_of(struct planner *planner,
                                                const struct condition_pending *condition) {
    const struct expr *expr = condition->expr;
    if (condition->is_used || expr->kind != EXPR_SLOT || expr->subquery == NULL) return NULL;
    const struct bound_subquery *subquery = expr->subquery;
    const struct bound_select *select = subquery->query->arms[0].select;
    if (select != NULL && (select->semijoins_off & SEMIJOIN_MATERIALIZATION) != 0) return NULL;
    bool is_member = subquery->kind == SUBQUERY_IN && !subquery->is_correlated &&
                     subquery->query->limit == NULL &&
                     (join_compares_as_they_are(subquery) || may_convert(planner, subquery));
    return is_member ? subquery : NULL;
}

struct plan_node *join_distinct_values(struct planner *planner, struct plan_node *input,
                                       const struct bound_item *items, uint32_t count) {
    struct plan_node *distinct = node_new(planner, PLAN_DISTINCT, input);
    distinct->project.items = items;
    distinct->project.count = count;
    uint64_t *slots = slots_new(planner);
    for (uint32_t i = 0; i < count; i++) slots_set(slots, items[i].slot);
    node_set_slots(planner, distinct, slots);
    cardinality_set_distinct(planner, distinct);
    return distinct;
}

struct plan_node *join_converted_values(struct planner *planner, struct plan_node *input,
                                        struct expr *const *comparisons, uint32_t count,
                                        struct conditions *where) {
    if (planner->slot_count + count > planner->slot_words * 64) return NULL;
    struct bound_item *computed = arena_array(planner->arena, struct bound_item, 2 * count);
    struct bound_item *distinct = computed + count;
    for (uint32_t i = 0; i < count; i++) {
        struct expr *comparison = expr_copy(planner->arena, comparisons[i]);
        const uint32_t inner =
            !slots_are_read_by(planner, comparison->args[0], node_slots(planner, input));
        const struct column_type real = column_type_double();
        if (is_floating(comparison->args[1 - inner]))
            comparison->args[inner] = coerce_cast(planner->arena, comparison->args[inner], &real);
        struct expr *value = expr_new(planner->arena, EXPR_SLOT, 0);
        value->slot = planner->slot_count++;
        value->flags = EXPR_NULLABLE;
        value->type = comparison->args[inner]->type;
        value->type.flags &= (uint8_t)~COLUMN_NOT_NULL;
        value->type.collation = value->collation = comparison->collation;
        distinct[i] = (struct bound_item){.expr = value, .type = value->type, .slot = value->slot};
        computed[i] = distinct[i];
        computed[i].expr = comparison->args[inner];
        comparison->args[inner] = value;
        conditions_add(planner, where, comparison);
    }
    struct plan_node *project = node_new(planner, PLAN_PROJECT, input);
    project->project.items = computed;
    project->project.count = count;
    struct plan_node *values = join_distinct_values(planner, project, distinct, count);
    node_set_slots(planner, project, node_slots(planner, values));
    return values;
}

/* Returns the distinct values of the subquery, and adds their comparisons to `where`. Returns NULL
 * if the statement has no slots left for converted values. */
static struct plan_node *values_of(struct planner *planner, const struct bound_subquery *subquery,
                                   const struct plan_query *plan, struct conditions *where) {
    const uint32_t count = subquery->column_count;
    if (join_compares_as_they_are(subquery)) {
        for (uint32_t i = 0; i < count; i++)
            conditions_add(planner, where, subquery->comparisons[i]);
        return join_distinct_values(planner, plan->root, plan->items, count);
    }
    return join_converted_values(planner, plan->root, subquery->comparisons, count, where);
}

/* Returns false if the join would replace a cheap ORDER BY .. LIMIT over one table by the lookup of
 * many values (IN-TO-SEMIJOIN-3). */
static bool keeps_order(struct planner *planner, const struct join_relations *relations,
                        const struct plan_query *plan) {
    if (!planner->wants_first_rows || relations->count != 1) return true;
    const struct bound_table *table = join_relation_table(&relations->items[0]);
    if (table == NULL) return true;
    const struct table_statistics *statistics = plan_statistics(planner, table->base);
    double rows = statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
    return plan->root->rows < VALUES_FEW * MAX(rows, ASSUMED_TABLE_ROWS);
}

enum status join_add_in_subqueries(struct planner *planner, struct conditions *where,
                                   const uint64_t *known, struct join_relations *relations) {
    /* the count is taken first, because the loop appends conditions that it need not visit */
    uint32_t count = where->count;
    if (!rule_is_on(planner, RULE_SEMIJOIN) || !rule_is_on(planner, RULE_MATERIALIZATION))
        return STATUS_OK;
    for (uint32_t i = 0; i < count && relations->count < JOIN_RELATIONS_MAX; i++) {
        const struct bound_subquery *subquery = subquery_of(planner, &where->items[i]);
        if (subquery == NULL || !subquery_is_pending(planner, subquery)) continue;
        struct plan_query *plan;
        const struct bound_query *query = plan_without_order(planner, subquery->query);
        enum status status = plan_query_make(planner, query, known, &plan);
        const struct join_outer_side side = {where, known, relations};
        if (status == STATUS_OK && join_compares_as_they_are(subquery))
            status = join_consider_probe(planner, &side, plan, &where->items[i]);
        if (status != STATUS_OK) return status;
        if (where->items[i].is_probed || !keeps_order(planner, relations, plan)) continue;
        struct join_relation relation = {.node = values_of(planner, subquery, plan, where)};
        if (relation.node == NULL) continue;
        subquery_place(planner, subquery);
        where->items[i].is_used = true;
        rule_fired(planner, RULE_MATERIALIZATION);
        relation.slots = node_slots(planner, relation.node);
        status = join_relation_add(planner, relations, &relation);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
