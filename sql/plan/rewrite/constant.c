/* rewrite/constant.c: constant propagation, constant folding and one-time filters.
 *
 *     a = 5 AND b > a + 1    becomes a = 5 AND b > 6, which can use an index on b
 *     a = 5 AND a = 6        becomes a = 5 AND 5 = 6
 *     ? = 1 AND ..           is evaluated once, before the first row (plan_node.gate)
 *     5 = 6 AND ..           is false at planning, so no table is read
 *
 *   (CONSTANT-1) A column is replaced by a constant only where `=` implies identical values: for
 *       integers of the same signedness and for dates. It does not for 'a' = 'A' or 1.0 = 1.00.
 *   (CONSTANT-2) An equality of two columns is left alone, because the join order search needs to
 *       know which tables it connects. sql/plan/rewrite/equality_propagation.c derives its
 *       consequences. ORs are left alone too, because access_interval.c turns them into keys as
 *       they are.
 *   (CONSTANT-3) Only operators that no session setting affects are folded. For example, 1 / 3 is
 *       not.
 */
#include "sql/expr/node.h"
#include "sql/plan/private.h"

#define CONDITIONS_MAX 64 /* a longer WHERE gets no constant propagation */
/* Limits the size of a propagated constant. Parameters are not folded, so in b = a + a AND c = b +
 * b AND .. the expression would double at each step. */
#define CONSTANT_NODES_MAX 32

/* ---- constants ---- */

/* Returns whether the operator's result is independent of the session's settings (CONSTANT-3). */
static bool is_foldable(const struct expr *expr) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_XOR:
    case EXPR_NOT:
    case EXPR_IS_NULL:
    case EXPR_IS_TRUE:
    case EXPR_IS_FALSE:
    case EXPR_COMPARE:
    case EXPR_BETWEEN:
    case EXPR_IN: return true;
    case EXPR_ARITHMETIC:
        return expr->operation == ARITHMETIC_ADD || expr->operation == ARITHMETIC_SUB ||
               expr->operation == ARITHMETIC_MUL;
    default: return false;
    }
}

static struct expr *folded(struct planner *planner, struct expr *expr) {
    return is_foldable(expr) ? expr_fold(planner->arena, expr) : expr;
}

/* Folds a condition that reads no column, from its leaves up. */
static struct expr *folded_all(struct planner *planner, struct expr *expr) {
    struct expr *copy = NULL;
    for (uint32_t i = 0; i < expr->arg_count && is_foldable(expr); i++) {
        struct expr *arg = folded_all(planner, expr->args[i]);
        if (arg == expr->args[i]) continue;
        if (copy == NULL) copy = expr_copy(planner->arena, expr);
        copy->args[i] = arg;
    }
    return folded(planner, copy == NULL ? expr : copy);
}

/* ---- columns that are constants ---- */

/* Returns whether equality between these types implies identical values, so that the constant can
 * stand for the column (CONSTANT-1). */
static bool is_same_value(const struct column_type *column, const struct column_type *constant) {
    if (column_kind_is_integer(column->kind))
        return column_kind_is_integer(constant->kind) && (column->flags & COLUMN_ZEROFILL) == 0 &&
               column_type_value_kind(column) == column_type_value_kind(constant);
    bool is_date = column->kind == COLUMN_DATE || column->kind == COLUMN_DATETIME;
    return is_date && column->kind == constant->kind && column->scale == constant->scale;
}

/* Returns whether the condition is `column = constant` or `constant = column`, and sets the two
 * sides. */
static bool is_decided(const struct condition_pending *condition, const struct expr **column,
                       struct expr **constant) {
    const struct expr *expr = condition->expr;
    bool is_equality = !condition->is_used && !condition->is_held && expr->kind == EXPR_COMPARE &&
                       expr->operation == PROGRAM_EQ;
    for (uint32_t i = 0; is_equality && i < 2; i++) {
        *column = expr->args[i];
        *constant = expr->args[1 - i];
        expr_measure(*constant);
        bool is_known = ((*constant)->flags & EXPR_STATEMENT_CONSTANT) != 0 &&
                        ((*constant)->flags & EXPR_HAS_SUBQUERY) == 0 &&
                        (*constant)->size <= CONSTANT_NODES_MAX;
        if ((*column)->kind == EXPR_COLUMN && is_known &&
            is_same_value(&(*column)->type, &(*constant)->type))
            return true;
    }
    return false;
}

/* Returns whether the operator depends only on the values of its arguments, so that a column among
 * them can be replaced by an equal constant. */
static bool is_transparent(const struct expr *expr) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_COMPARE:
    case EXPR_BETWEEN:
    case EXPR_IN:
    case EXPR_IS_NULL:
    case EXPR_ARITHMETIC:
    case EXPR_NEGATE:
    case EXPR_CAST: return true;
    default: return false;
    }
}

/* Returns the expression with the constant substituted for the column. Returns the expression
 * itself if no occurrence of the column can be replaced. */
static struct expr *with_constant(struct planner *planner, struct expr *expr,
                                  const struct expr *column, struct expr *constant) {
    if (expr->kind == EXPR_COLUMN && expr->slot == column->slot) return constant;
    if (!is_transparent(expr)) return expr;
    struct expr *copy = NULL;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct expr *arg = with_constant(planner, expr->args[i], column, constant);
        if (arg == expr->args[i]) continue;
        if (copy == NULL) copy = expr_copy(planner->arena, expr);
        copy->args[i] = arg;
    }
    if (copy == NULL) return expr;
    expr_inherit(copy);
    return folded(planner, copy);
}

/* Returns whether constants may be substituted into the condition. Equalities of two columns are
 * excluded (CONSTANT-2). */
static bool may_change(const struct condition_pending *condition) {
    const struct expr *expr = condition->expr;
    bool joins = expr->kind == EXPR_COMPARE && expr->operation == PROGRAM_EQ &&
                 expr->args[0]->kind == EXPR_COLUMN && expr->args[1]->kind == EXPR_COLUMN;
    return !condition->is_used && !condition->is_for_whole_rows && !joins &&
           (expr->flags & EXPR_HAS_SUBQUERY) == 0;
}

void plan_propagate_constants(struct planner *planner, struct conditions *where) {
    const struct expr *column;
    struct expr *constant;
    if (where->count < 2 || where->count > CONDITIONS_MAX) return;
    if (!rule_is_on(planner, RULE_CONSTANT_PROPAGATION)) return;
    /* A view's filter that becomes constant leaves its scan, so it must run first (BARRIER-1). */
    if (planner->barriers != NULL && !rule_is_on(planner, RULE_CONSTANT_CONDITIONS)) return;
    for (uint32_t i = 0; i < where->count; i++) {
        if (!is_decided(&where->items[i], &column, &constant)) continue;
        for (uint32_t k = 0; k < where->count; k++) {
            struct condition_pending *other = &where->items[k];
            if (k == i || !may_change(other)) continue;
            struct expr *changed = with_constant(planner, other->expr, column, constant);
            if (changed == other->expr) continue;
            other->expr = changed;
            other->slots = slots_new(planner);
            expr_slots(changed, other->slots);
            rule_fired(planner, RULE_CONSTANT_PROPAGATION);
        }
    }
}

/* ---- conditions that read no row ---- */

/* Returns 1 if the constant is true and 0 if it is not. Returns -1 if evaluating it raises an error
 * or warning, which each execution must then report. */
static int truth_of(struct planner *planner, const struct expr *constant) {
    struct diagnostics diagnostics;
    diagnostics_open(&diagnostics, planner->arena, 0);
    struct eval_context context = {.arena = planner->arena, .diagnostics = &diagnostics};
    int truth;
    enum status status = expr_truth(constant, &context, &truth);
    return status != STATUS_OK || diagnostics.warning_count > 0 ? -1 : truth > 0;
}

void plan_gate_take(struct planner *planner, struct conditions *where, const uint64_t *known,
                    struct plan_gate *gate) {
    *gate = (struct plan_gate){0};
    if (!rule_is_on(planner, RULE_CONSTANT_CONDITIONS)) return;
    for (uint32_t i = 0; i < where->count; i++) {
        struct condition_pending *item = &where->items[i];
        bool is_ours = !item->is_used && !item->is_for_whole_rows &&
                       slots_contain(planner, known, item->slots);
        if (!is_ours) continue;
        item->is_used = true;
        rule_fired(planner, RULE_CONSTANT_CONDITIONS);
        struct expr *condition = folded_all(planner, item->expr);
        int truth = condition->kind == EXPR_CONSTANT ? truth_of(planner, condition) : -1;
        gate->is_shut |= truth == 0;
        if (truth >= 0) continue;
        if (gate->conditions == NULL)
            gate->conditions = arena_array(planner->arena, struct expr *, where->count);
        gate->conditions[gate->count++] = condition;
    }
}

struct plan_node *plan_gate_close(struct planner *planner, struct plan_node *node,
                                  const struct plan_gate *gate) {
    if (gate->is_shut) {
        struct plan_node *never = node_new(planner, PLAN_NEVER, NULL);
        never->slots = node->slots;
        never->slot_count = node->slot_count;
        return never;
    }
    node->gate = *gate;
    return node;
}
