/* sql/plan/rewrite/equality_propagation.c: adds the transitive closure of equalities.
 *
 *     a.x = b.x AND b.x = c.x     adds a.x = c.x, so a and c can be joined first
 *     a.x = b.x AND a.x = 5       adds b.x = 5, which can use an index of b
 *
 *   (EQUALITY-PROPAGATION-1) The columns must have the same type and collation, because only then
 *       is = transitive. TIMESTAMPs are excluded, because two columns are compared in local time,
 *       but a column and a constant in UTC.
 *   (EQUALITY-PROPAGATION-2) An added equality must not lower the estimated number of rows. So
 *       join_order.c counts each equivalence class once, and ignores an equality whose sides both
 *       equal a constant.
 *   (EQUALITY-PROPAGATION-3) If WHERE names shard keys of the outer side of a left join,
 *       semi-join or anti-join, its ON gets them for a co-located inner side that would be read
 *       whole. That changes the matches only of rows that WHERE rejects.
 */
#include "cluster/join.h"
#include "sql/expr/node.h"
#include "sql/plan/join.h"
#include "sql/plan/shard_key.h"

#define EQUALITIES_MAX 48 /* the rule is skipped for more equalities */

static bool is_equality(const struct condition_pending *condition) {
    const struct expr *expr = condition->expr;
    return !condition->is_used && !condition->is_for_whole_rows && expr->kind == EXPR_COMPARE &&
           expr->operation == PROGRAM_EQ;
}

/* Returns whether equality is transitive between columns of these types (EQUALITY-PROPAGATION-1).
 */
static bool is_same_type(const struct expr *a, const struct expr *b) {
    const struct column_type *x = &a->type, *y = &b->type;
    const uint32_t sign = COLUMN_UNSIGNED;
    return x->kind == y->kind && x->collation == y->collation && x->scale == y->scale &&
           x->length == y->length && (x->flags & sign) == (y->flags & sign) &&
           x->kind != COLUMN_ENUM && x->kind != COLUMN_SET && x->kind != COLUMN_JSON &&
           x->kind != COLUMN_TIMESTAMP;
}

static bool is_column(const struct expr *expr) { return expr->kind == EXPR_COLUMN; }

/* If one side of the equality is `column`, returns the other side. Otherwise returns NULL. */
static struct expr *other_side(const struct expr *equality, const struct expr *column) {
    for (int i = 0; i < 2; i++)
        if (is_column(equality->args[i]) && equality->args[i]->slot == column->slot)
            return equality->args[1 - i];
    return NULL;
}

static bool is_said(const struct conditions *conditions, const struct expr *a,
                    const struct expr *b) {
    for (uint32_t i = 0; i < conditions->count; i++) {
        if (!is_equality(&conditions->items[i])) continue;
        const struct expr *other = other_side(conditions->items[i].expr, a);
        if (other != NULL && expr_equal(other, b)) return true;
    }
    return false;
}

static void add_equality(struct planner *planner, struct conditions *conditions,
                         const struct expr *like, struct expr *a, struct expr *b) {
    struct expr *expr = arena_new(planner->arena, struct expr);
    *expr = *like;
    expr->args = arena_array(planner->arena, struct expr *, 2);
    expr->args[0] = a;
    expr->args[1] = b;
    conditions_add(planner, conditions, expr);
    rule_fired(planner, RULE_EQUALITY_PROPAGATION);
}

/* Adds the equality that follows from conditions `first` and `second`, if they share a column.
 * `first` must be an equality of two columns. */
static void combine(struct planner *planner, struct conditions *conditions, uint32_t first,
                    uint32_t second) {
    const struct expr *equality = conditions->items[first].expr;
    const struct expr *other = conditions->items[second].expr;
    for (int i = 0; i < 2; i++) {
        struct expr *shared = equality->args[i], *column = equality->args[1 - i];
        struct expr *side = other_side(other, shared);
        if (side == NULL || other->collation != equality->collation) continue;
        bool is_constant =
            (side->flags & EXPR_STATEMENT_CONSTANT) != 0 && (side->flags & EXPR_HAS_SUBQUERY) == 0;
        bool is_usable = is_constant || (is_column(side) && is_same_type(side, column));
        if (!is_usable || (is_column(side) && side->slot == column->slot)) continue;
        if (!is_said(conditions, column, side))
            add_equality(planner, conditions, other, column, side);
        if (is_constant) conditions->items[first].is_decided = true;
    }
}

static bool is_of_columns(const struct expr *equality) {
    return is_column(equality->args[0]) && is_column(equality->args[1]) &&
           is_same_type(equality->args[0], equality->args[1]);
}

void join_propagate_equalities(struct planner *planner, struct conditions *where) {
    uint32_t equalities = 0;
    if (!rule_is_on(planner, RULE_EQUALITY_PROPAGATION)) return;
    for (uint32_t i = 0; i < where->count; i++) equalities += is_equality(&where->items[i]);
    if (equalities < 2 || equalities > EQUALITIES_MAX) return;
    for (uint32_t i = 0; i < where->count && where->count < 4 * EQUALITIES_MAX; i++) {
        if (!is_equality(&where->items[i])) continue;
        for (uint32_t k = 0; k < i; k++) {
            const struct expr *a = where->items[i].expr, *b = where->items[k].expr;
            if (!is_equality(&where->items[k])) continue;
            if (is_of_columns(a)) combine(planner, where, i, k);
            if (is_of_columns(b)) combine(planner, where, k, i);
        }
    }
}

/* ---- outer joins (EQUALITY-PROPAGATION-3) ---- */

static bool are_colocated_keys(struct planner *planner, const struct expr *a,
                               const struct expr *b) {
    a = plan_base_column(a);
    b = plan_base_column(b);
    if (a == NULL || b == NULL || plan_may_lock(planner, a->table) ||
        plan_may_lock(planner, b->table))
        return false;
    const struct table *x = a->table->base, *y = b->table->base;
    for (uint32_t i = 0; tables_are_colocated(x, y) && i < x->partition_key->part_count; i++)
        if (x->partition_key->parts[i].column == a->column &&
            y->partition_key->parts[i].column == b->column)
            return table_shares_shard_keys(x) || table_shares_shard_keys(y);
    return false;
}

/* Returns whether the condition is `column = constant` or `column IN (constants)`. */
static bool names_values(const struct expr *condition, const struct expr *column) {
    const bool is_list = condition->kind == EXPR_IN && (condition->flags & EXPR_IS_NEGATED) == 0;
    if (!is_list && (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ))
        return false;
    for (uint32_t i = 1; i < condition->arg_count; i++)
        if ((condition->args[i]->flags &
             (EXPR_STATEMENT_CONSTANT | EXPR_HAS_SUBQUERY | EXPR_WAITS)) != EXPR_STATEMENT_CONSTANT)
            return false;
    return is_column(condition->args[0]) && condition->args[0]->slot == column->slot;
}

void join_propagate_shard_keys(struct planner *planner, const struct conditions *where,
                               const struct join_relation *relation) {
    struct conditions *on = relation->on;
    if (!rule_is_on(planner, RULE_EQUALITY_PROPAGATION) || planner->barriers != NULL) return;
    for (uint32_t i = 0; i < on->count && on->count < EQUALITIES_MAX; i++) {
        const struct expr *equality = on->items[i].expr;
        if (!is_equality(&on->items[i]) || !is_of_columns(equality)) continue;
        const uint32_t side = slots_are_read_by(planner, equality->args[1], relation->slots);
        struct expr *inner = equality->args[side], *outer = equality->args[1 - side];
        if (slots_are_read_by(planner, outer, relation->slots) ||
            !are_colocated_keys(planner, inner, outer))
            continue;
        for (uint32_t k = 0; k < where->count; k++) {
            const struct expr *named = where->items[k].expr;
            if (!names_values(named, outer) || named->collation != equality->collation) continue;
            struct expr *copy = expr_copy(planner->arena, named);
            copy->args[0] = inner;
            conditions_add(planner, on, copy);
            rule_fired(planner, RULE_EQUALITY_PROPAGATION);
            break;
        }
    }
}
