/* table_type.c: the column types that CREATE TABLE .. SELECT gives to computed select items.
 *
 * Expressions compute integers as BIGINT and strings as VARCHAR. Like MySQL, the new table chooses
 * by the display length instead: short integers become INT, and long strings TEXT or BLOB.
 */
#include "sql/bind/private.h"

/* The longest display lengths that become INT. MySQL has one limit for operators and functions,
 * which includes the sign, and a lower one for literals and the results of subqueries. */
#define INT_OPERATION_LENGTH_MAX 11
#define INT_LITERAL_DIGITS_MAX   8
#define VARCHAR_CHARS_MAX        512
#define DOUBLE_LENGTH            22

static bool is_ifnull(const struct expr *expr) {
    return expr->kind == EXPR_COALESCE && expr->operation != 0;
}

static bool becomes_int(const struct expr *expr) {
    const uint32_t length = expr->type.length;
    if (expr->kind == EXPR_CONSTANT && expr->origin != NULL) expr = expr->origin;
    /* IFNULL and aggregates keep the type that they compute in. */
    bool keeps_type = is_ifnull(expr) || (expr->kind == EXPR_SLOT && expr->origin != NULL);
    if (length == 0 || keeps_type) return false;
    if (expr->arg_count == 0) return length <= INT_LITERAL_DIGITS_MAX;
    bool is_literal = expr->kind == EXPR_NEGATE && expr->args[0]->kind == EXPR_CONSTANT;
    return length + (is_literal || column_type_is_unsigned(&expr->type)) <=
           INT_OPERATION_LENGTH_MAX;
}

struct column_type bind_table_type(const struct bound_item *item) {
    const struct expr *expr = item->expr;
    struct column_type type = item->type;
    type.flags &= (uint8_t)~COLUMN_NOT_NULL;
    /* A string function gives NULL if its result is too long. */
    bool is_string_call = expr != NULL && expr->kind == EXPR_CALL && coerce_is_text(expr);
    if (!item->is_nullable && !is_string_call) type.flags |= COLUMN_NOT_NULL;
    if (type.kind == COLUMN_NULL) return coerce_text_type(0, COLLATION_BINARY);
    if (type.kind == COLUMN_BIGINT && (type.flags & COLUMN_ZEROFILL) == 0) {
        bool is_stored = expr != NULL && expr->kind == EXPR_COLUMN && expr->table->base != NULL;
        if (expr != NULL && !is_stored && becomes_int(expr)) type.kind = COLUMN_INT;
        type.length = 0;
    }
    if (expr != NULL && expr->subquery != NULL && item->type.kind == COLUMN_INT)
        type.kind = COLUMN_BIGINT;
    if (expr == NULL || expr->kind == EXPR_COLUMN || expr->kind == EXPR_SLOT) return type;
    if (column_kind_is_integer(type.kind) && type.kind < COLUMN_INT && !is_ifnull(expr)) {
        type.kind = COLUMN_INT;
        type.length = 0;
    }
    if (type.kind == COLUMN_MEDIUMTEXT) type.kind = COLUMN_LONGTEXT;
    if (type.kind == COLUMN_DOUBLE && type.scale < SCALE_NOT_FIXED)
        type.length = MAX(type.length, (uint32_t)DOUBLE_LENGTH);
    bool is_varying = type.kind == COLUMN_VARCHAR || type.kind == COLUMN_VARBINARY;
    if (is_varying && type.length > VARCHAR_CHARS_MAX) {
        type.kind = type.kind == COLUMN_VARCHAR ? COLUMN_TEXT : COLUMN_BLOB;
        type.length = 0;
    }
    return type;
}
