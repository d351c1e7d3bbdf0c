/* null_rejected.c: decides whether a condition is null-rejecting.
 *
 * A condition is null-rejecting for some columns if it cannot be true when all of them are NULL.
 * Such a condition above an outer join turns it into an inner join (Galindo-Legaria and Rosenthal,
 * "Outerjoin Simplification and Reordering for Query Optimization", TODS 1997).
 *
 * Most operators return NULL if an operand is NULL. AND, OR and the IS tests have rules of their
 * own. For anything else, including function calls, the answer is false, which is always safe.
 */
#include "sql/expr/node.h"

static bool reads(const struct expr *expr, const uint64_t *slots) {
    return (slots[expr->slot / 64] >> expr->slot % 64 & 1) != 0;
}

static bool any_is_null(const struct expr *expr, const uint64_t *slots);

bool expr_is_null_with(const struct expr *expr, const uint64_t *slots) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_COLUMN:
    case EXPR_SLOT: return reads(expr, slots);
    case EXPR_COMPARE: return expr->operation != PROGRAM_NULL_SAFE_EQ && any_is_null(expr, slots);
    case EXPR_IN:
    case EXPR_BETWEEN: return expr_is_null_with(expr->args[0], slots);
    case EXPR_LIKE:
    case EXPR_XOR:
    case EXPR_NOT:
    case EXPR_ARITHMETIC:
    case EXPR_NEGATE:
    case EXPR_BIT_NOT:
    case EXPR_CAST: return any_is_null(expr, slots);
    default: return false;
    }
}

static bool any_is_null(const struct expr *expr, const uint64_t *slots) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (expr_is_null_with(expr->args[i], slots)) return true;
    return false;
}

static bool all_are_rejected(const struct expr *expr, const uint64_t *slots) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!expr_rejects_null(expr->args[i], slots)) return false;
    return true;
}

static bool any_is_rejected(const struct expr *expr, const uint64_t *slots) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (expr_rejects_null(expr->args[i], slots)) return true;
    return false;
}

bool expr_rejects_null(const struct expr *expr, const uint64_t *slots) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_AND: return any_is_rejected(expr, slots);
    case EXPR_OR: return all_are_rejected(expr, slots);
    case EXPR_IS_NULL:
        return (expr->flags & EXPR_IS_NEGATED) != 0 && expr_is_null_with(expr->args[0], slots);
    case EXPR_IS_TRUE:
    case EXPR_IS_FALSE:
        return (expr->flags & EXPR_IS_NEGATED) == 0 && expr_is_null_with(expr->args[0], slots);
    default: return expr_is_null_with(expr, slots);
    }
}
