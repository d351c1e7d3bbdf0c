/* plan/leakproof.c: recognizes the expressions that may be evaluated on rows that a view hides.
 *
 * An expression is leakproof if its result is its only effect: it raises no error or warning, calls
 * no stored function and assigns no variable (PostgreSQL manual, "Rules and Privileges"). Only the
 * forms that are listed here count, so a new function or cast is safe by default. They are the
 * forms that give index keys and join keys, and the functions whose entries set `leakproof`.
 *
 * A constant such as the date in `day > '2020-01-01'` reads no row. But if it warns, the warning
 * shows that some row has reached it. So it is leakproof only for values that raise nothing.
 */
#include "row/text/collation.h"
#include "sql/expr/full_text.h"
#include "sql/expr/function.h"
#include "sql/plan/private.h"

static bool value_is_leakproof(struct planner *planner, struct expr *expr);
static bool query_is_leakproof(struct planner *planner, const struct bound_query *query);

/* Values of one family are compared and converted without being parsed. */
enum family { FAMILY_NONE, FAMILY_NULL, FAMILY_NUMBER, FAMILY_STRING, FAMILY_DATE, FAMILY_TIME };

static enum family family_of(const struct expr *expr) {
    const uint8_t kind = expr->type.kind;
    if (kind == COLUMN_NULL) return FAMILY_NULL;
    if (column_kind_is_numeric(kind) || kind == COLUMN_BIT || kind == COLUMN_YEAR)
        return FAMILY_NUMBER;
    if (column_kind_is_string(kind)) return FAMILY_STRING;
    if (kind == COLUMN_TIME) return FAMILY_TIME;
    return column_kind_is_temporal(kind) ? FAMILY_DATE : FAMILY_NONE;
}

static bool args_are_leakproof(struct planner *planner, struct expr *expr,
                               bool (*test)(struct planner *, struct expr *)) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!test(planner, expr->args[i])) return false;
    return true;
}

static bool compares_one_family(const struct expr *comparison) {
    const enum family first = family_of(comparison->args[0]);
    for (uint32_t i = 1; i < comparison->arg_count; i++) {
        const enum family other = family_of(comparison->args[i]);
        if (other != first && other != FAMILY_NULL) return false;
    }
    return first != FAMILY_NONE;
}

/* Returns whether every string of one type has a form in the character set of the other. */
static bool text_converts(const struct column_type *from, const struct column_type *to) {
    const uint8_t source = collation_charset(from->collation)->id;
    const uint8_t target = collation_charset(to->collation)->id;
    if (source == target) return true;
    return target == CHARSET_UTF8MB4 && !column_kind_is_blob(from->kind) &&
           (source == CHARSET_UTF8MB3 || source == CHARSET_LATIN1);
}

static bool cast_is_silent(const struct expr *cast) {
    const struct expr *arg = cast->args[0];
    const enum family from = family_of(arg), to = family_of(cast);
    const bool has_members = arg->type.member_count > 0;
    const bool is_implicit = cast->operation == CAST_QUIET || cast->operation == CAST_WARNING ||
                             cast->operation == CAST_CHARSET;
    if (to == FAMILY_STRING)
        return is_implicit && (from == FAMILY_STRING || has_members) &&
               text_converts(&arg->type, &cast->type);
    if (cast->operation != CAST_QUIET) return false;
    return to == FAMILY_NUMBER ? from == to || has_members : to == FAMILY_DATE && from == to;
}

/* A leakproof function accepts every value of one family, even a zero date (DATE-ARGS-2). */
static bool call_is_silent(const struct expr *call) {
    if (call->kind != EXPR_CALL || call->function->leakproof == LEAKPROOF_NEVER) return false;
    const bool takes_date = call->function->leakproof == LEAKPROOF_ON_DATE;
    return family_of(call->args[0]) == (takes_date ? FAMILY_DATE : FAMILY_STRING);
}

static bool subquery_is_leakproof(struct planner *planner, const struct bound_subquery *subquery) {
    if ((planner->filled[subquery->slot / 64] >> subquery->slot % 64 & 1) != 0) return true;
    /* A scalar subquery fails if it has several rows. */
    if (subquery->kind != SUBQUERY_IN && subquery->kind != SUBQUERY_EXISTS) return false;
    for (uint32_t i = 0; subquery->kind == SUBQUERY_IN && i < subquery->column_count; i++)
        if (!plan_is_leakproof(planner, subquery->comparisons[i])) return false;
    return query_is_leakproof(planner, subquery->query);
}

static bool value_is_leakproof(struct planner *planner, struct expr *expr) {
    if (expr->kind == EXPR_CONSTANT || expr->kind == EXPR_PARAMETER) return true;
    if (expr->kind == EXPR_COLUMN) {
        struct expr *merged = plan_merged_expr(planner, expr);
        return merged == expr || value_is_leakproof(planner, merged);
    }
    const uint8_t acts = EXPR_NOT_DETERMINISTIC | EXPR_WAITS | EXPR_HAS_SUBQUERY;
    if ((expr->flags & (EXPR_STATEMENT_CONSTANT | acts)) == EXPR_STATEMENT_CONSTANT)
        return plan_constant_is_quiet(planner, expr);
    switch ((enum expr_kind)expr->kind) {
    case EXPR_SLOT: return expr->subquery == NULL || subquery_is_leakproof(planner, expr->subquery);
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_XOR:
    case EXPR_NOT:
    case EXPR_IS_TRUE:
    case EXPR_IS_FALSE:
    case EXPR_IN_ROWS: return args_are_leakproof(planner, expr, plan_is_leakproof);
    case EXPR_IS_NULL:
    case EXPR_COALESCE: break;
    case EXPR_LIKE:
        if (expr->arg_count > 2) return false; /* An ESCAPE that is no constant may be invalid. */
        break;
    case EXPR_COMPARE:
    case EXPR_IN:
    case EXPR_BETWEEN:
        if (!compares_one_family(expr)) return false;
        break;
    case EXPR_CAST:
        if (!cast_is_silent(expr)) return false;
        break;
    default:
        if (!call_is_silent(expr)) return expr_is_match(expr);
    }
    return args_are_leakproof(planner, expr, value_is_leakproof);
}

bool plan_is_leakproof(struct planner *planner, struct expr *condition) {
    /* A string that is used as a truth value warns if it is no number. */
    const enum family family = family_of(condition);
    return (family == FAMILY_NUMBER || family == FAMILY_NULL) &&
           value_is_leakproof(planner, condition);
}

/* ---- subqueries and derived tables ---- */

bool plan_table_is_leakproof(struct planner *planner, const struct bound_table *table) {
    if (table->kind == BOUND_DERIVED) return query_is_leakproof(planner, table->query);
    return table->kind == BOUND_BASE;
}

static bool from_is_leakproof(struct planner *planner, const struct bound_from *from) {
    if (from->kind == FROM_TABLE) return plan_table_is_leakproof(planner, from->table);
    for (uint32_t i = 0; i < from->condition_count; i++)
        if (!plan_is_leakproof(planner, from->conditions[i])) return false;
    return from_is_leakproof(planner, from->left) && from_is_leakproof(planner, from->right);
}

static bool query_is_leakproof(struct planner *planner, const struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->is_grouped || select->having_count + select->window_count > 0)
        return false;
    if (query->offset != NULL ||
        (query->limit != NULL && !value_is_leakproof(planner, query->limit)))
        return false;
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++)
        if (!value_is_leakproof(planner, select->items[i].expr)) return false;
    for (uint32_t i = 0; i < select->where_count; i++)
        if (!plan_is_leakproof(planner, select->where[i])) return false;
    return select->from == NULL || from_is_leakproof(planner, select->from);
}
