/* aggregates.c: the names and result types of aggregate functions and window functions.
 *
 * This file only types the calls. sql/expr/aggregate.c computes the aggregates, and the window
 * operator in sql/exec/ computes the window functions.
 */
#include "sql/expr/aggregate.h"
#include "sql/expr/bits.h"
#include "sql/expr/coerce.h"
#include "sql/expr/geometry/args.h"
#include "sql/expr/json/args.h"

/* As in MySQL, the result of SUM has this many more digits than its argument. */
#define SUM_DIGITS_MORE 22

static enum status resolve_count(struct function_call *call) { return function_resolve_int(call); }

static enum status resolve_sum(struct function_call *call) {
    struct expr *expr = call->expr;
    expr->args[0] = coerce_number(call->arena, expr->args[0]);
    struct column_type type = coerce_number_type(expr->args[0]);
    expr->coercibility = COERCE_NUMERIC;
    if (column_kind_is_real(type.kind)) {
        expr->type = column_type_real(type.scale);
        return STATUS_OK;
    }
    uint32_t digits =
        type.kind == COLUMN_DECIMAL ? type.precision : column_type_display_length(&type, 1);
    if (type.kind != COLUMN_DECIMAL && !column_type_is_unsigned(&type) && digits > 1) digits--;
    uint8_t scale = type.kind == COLUMN_DECIMAL ? type.scale : 0;
    digits = MIN(digits + SUM_DIGITS_MORE, (uint32_t)DECIMAL_PRECISION_MAX);
    expr->type = column_type_decimal((uint8_t)digits, scale);
    return STATUS_OK;
}

static enum status resolve_avg(struct function_call *call) {
    enum status status = resolve_sum(call);
    struct column_type *type = &call->expr->type;
    if (type->kind != COLUMN_DECIMAL) {
        *type = column_type_real(type->scale + call->quotient_places);
        return status;
    }
    uint32_t whole = type->precision - SUM_DIGITS_MORE - type->scale;
    uint32_t scale = MIN(type->scale + call->quotient_places, DECIMAL_SCALE_MAX);
    if (type->precision == DECIMAL_PRECISION_MAX) whole = DECIMAL_PRECISION_MAX - scale;
    *type = column_type_decimal((uint8_t)MIN(whole + scale, (uint32_t)DECIMAL_PRECISION_MAX),
                                (uint8_t)scale);
    call->expr->places = PLACES_ALL;
    return status;
}

static enum status resolve_variance(struct function_call *call) {
    call->expr->args[0] = coerce_number(call->arena, call->expr->args[0]);
    return function_resolve_double(call);
}

/* Gives the result the type and collation of the first argument, but allows NULL. */
static enum status resolve_like_arg(struct function_call *call) {
    struct expr *expr = call->expr, *arg = expr->args[0];
    expr->type = arg->type;
    expr->type.flags &= (uint8_t) ~(COLUMN_NOT_NULL | COLUMN_ZEROFILL);
    expr->collation = arg->collation;
    expr->coercibility = arg->coercibility;
    return STATUS_OK;
}

/* Resolves a function that returns one of its argument's values, such as MAX or LAG. As in MySQL,
 * an ENUM or SET value becomes a string, so it is compared by name and not by ordinal. */
static enum status resolve_picked(struct function_call *call) {
    struct expr **arg = &call->expr->args[0];
    if ((*arg)->type.member_count > 0) *arg = coerce_text(call->arena, *arg, (*arg)->collation);
    return resolve_like_arg(call);
}

static enum status resolve_bits(struct function_call *call) {
    struct expr *arg = call->expr->arg_count > 0 ? call->expr->args[0] : NULL;
    if (arg != NULL && bits_is_string(arg)) {
        call->expr->type = coerce_text_type(coerce_text_length(arg), COLLATION_BINARY);
        call->expr->collation = COLLATION_BINARY;
        call->expr->coercibility = COERCE_IMPLICIT;
        return STATUS_OK;
    }
    if (arg != NULL) call->expr->args[0] = coerce_bits(call->arena, arg);
    call->expr->type = column_type_bigint(COLUMN_UNSIGNED);
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

/* Resolves GROUP_CONCAT by converting all arguments to strings of one collation. The result is
 * LONGTEXT or LONGBLOB, because group_concat_max_len limits its length only at run time. */
static enum status resolve_concat(struct function_call *call) {
    enum status status = coerce_texts(call, 0, call->expr->arg_count);
    struct column_type type = {.kind = COLUMN_LONGTEXT, .collation = call->expr->collation};
    if (type.collation == COLLATION_BINARY) type.kind = COLUMN_LONGBLOB;
    call->expr->type = type;
    for (uint32_t i = 0; i < call->expr->arg_count; i++) {
        struct expr *arg = call->expr->args[i];
        struct column_type text = coerce_text_type(coerce_text_length(arg), type.collation);
        if (!coerce_is_text(arg)) call->expr->args[i] = coerce_cast(call->arena, arg, &text);
    }
    return status;
}

/* Resolves JSON_ARRAYAGG. Each value is cast to JSON before it is added, so that TRUE becomes the
 * JSON literal true and a document is not quoted as a string. */
static enum status resolve_json_array(struct function_call *call) {
    enum status status = json_resolve(call);
    struct expr **value = &call->expr->args[call->expr->arg_count - 1];
    *value = coerce_cast(call->arena, *value, &call->expr->type);
    return status;
}

static enum status resolve_json_object(struct function_call *call) {
    json_resolve_key(call, 0);
    return resolve_json_array(call);
}

/* The variable arguments are `kind` and then any of the later fields, with designators. */
#define AGGREGATE(name, min, max, signature, resolve, ...)                                         \
    FUNCTION_ENTRY(FUNCTION_AGGREGATE, name, min, max, signature,                                  \
                   FUNCTION_PURE | FUNCTION_ALWAYS_NULLABLE, resolve, NULL, .kind = __VA_ARGS__)

static const struct function aggregates[] = {
    AGGREGATE("AVG", 1, 1, "f", resolve_avg, AGGREGATE_KIND_AVG),
    AGGREGATE("BIT_AND", 1, 1, "b", resolve_bits, AGGREGATE_KIND_BIT_AND),
    AGGREGATE("BIT_OR", 1, 1, "b", resolve_bits, AGGREGATE_KIND_BIT_OR),
    AGGREGATE("BIT_XOR", 1, 1, "b", resolve_bits, AGGREGATE_KIND_BIT_XOR),
    FUNCTION_ENTRY(FUNCTION_AGGREGATE, "COUNT", 0, FUNCTION_ARGS_ANY, "|s",
                   FUNCTION_PURE | FUNCTION_NEVER_NULL, resolve_count, NULL,
                   .kind = AGGREGATE_KIND_COUNT),
    AGGREGATE("GROUP_CONCAT", 1, FUNCTION_ARGS_ANY, "|s", resolve_concat,
              AGGREGATE_KIND_GROUP_CONCAT, .id = BUILTIN_GROUP_CONCAT),
    AGGREGATE("JSON_ARRAYAGG", 1, 1, "s", resolve_json_array, AGGREGATE_KIND_JSON_ARRAY),
    AGGREGATE("JSON_OBJECTAGG", 2, 2, "ss", resolve_json_object, AGGREGATE_KIND_JSON_OBJECT),
    AGGREGATE("MAX", 1, 1, "s", resolve_picked, AGGREGATE_KIND_MAX),
    AGGREGATE("MIN", 1, 1, "s", resolve_picked, AGGREGATE_KIND_MIN),
    AGGREGATE("STD", 1, 1, "n", resolve_variance, AGGREGATE_KIND_STD_POP),
    AGGREGATE("STDDEV", 1, 1, "n", resolve_variance, AGGREGATE_KIND_STD_POP),
    AGGREGATE("STDDEV_POP", 1, 1, "n", resolve_variance, AGGREGATE_KIND_STD_POP),
    AGGREGATE("STDDEV_SAMP", 1, 1, "n", resolve_variance, AGGREGATE_KIND_STD_SAMP),
    AGGREGATE("ST_COLLECT", 1, 1, "g", spatial_resolve, AGGREGATE_KIND_COLLECT,
              .id = BUILTIN_ST_COLLECT),
    AGGREGATE("SUM", 1, 1, "f", resolve_sum, AGGREGATE_KIND_SUM),
    AGGREGATE("VARIANCE", 1, 1, "n", resolve_variance, AGGREGATE_KIND_VAR_POP),
    AGGREGATE("VAR_POP", 1, 1, "n", resolve_variance, AGGREGATE_KIND_VAR_POP),
    AGGREGATE("VAR_SAMP", 1, 1, "n", resolve_variance, AGGREGATE_KIND_VAR_SAMP),
};
const struct function_list function_aggregates = {aggregates, ARRAY_COUNT(aggregates)};

/* The internal aggregate that returns any one value of a group. It is not in the list of names,
 * because SQL's ANY_VALUE is a scalar function that only exempts a column from ONLY_FULL_GROUP_BY
 * (sql/bind/group.c). */
static const struct function any_value = AGGREGATE(
    "ANY_VALUE", 1, 1, "x", resolve_like_arg, AGGREGATE_KIND_ANY_VALUE, .id = BUILTIN_ANY_VALUE);
const struct function *aggregate_any_value(void) { return &any_value; }

/* Resolves LAG and LEAD. The value and the optional default are converted to a common type. */
static enum status resolve_lag_lead(struct function_call *call) {
    struct expr **args = call->expr->args;
    if (call->expr->arg_count < 3) return resolve_picked(call);
    struct expr *both[] = {args[0], args[2]};
    enum status status = coerce_common(call, both, 2);
    args[0] = both[0];
    args[2] = both[1];
    return status;
}

#define WINDOW(name, min, max, signature, flags, resolve, window_kind)                             \
    FUNCTION_ENTRY(FUNCTION_WINDOW, name, min, max, signature, FUNCTION_PURE | (flags), resolve,   \
                   NULL, .kind = (window_kind))
#define PLACE(name, args, signature, resolve, kind)                                                \
    WINDOW(name, args, args, signature, FUNCTION_NEVER_NULL, resolve, kind)
#define VALUE(name, min, max, signature, resolve, kind)                                            \
    WINDOW(name, min, max, signature, FUNCTION_ALWAYS_NULLABLE, resolve, kind)

static const struct function windows[] = {
    PLACE("CUME_DIST", 0, "", function_resolve_double, WINDOW_KIND_CUME_DIST),
    PLACE("DENSE_RANK", 0, "", function_resolve_unsigned, WINDOW_KIND_DENSE_RANK),
    VALUE("FIRST_VALUE", 1, 1, "s", resolve_picked, WINDOW_KIND_FIRST_VALUE),
    VALUE("LAG", 1, 3, "crc", resolve_lag_lead, WINDOW_KIND_LAG),
    VALUE("LAST_VALUE", 1, 1, "s", resolve_picked, WINDOW_KIND_LAST_VALUE),
    VALUE("LEAD", 1, 3, "crc", resolve_lag_lead, WINDOW_KIND_LEAD),
    VALUE("NTH_VALUE", 2, 2, "sr", resolve_picked, WINDOW_KIND_NTH_VALUE),
    PLACE("NTILE", 1, "r", function_resolve_unsigned, WINDOW_KIND_NTILE),
    PLACE("PERCENT_RANK", 0, "", function_resolve_double, WINDOW_KIND_PERCENT_RANK),
    PLACE("RANK", 0, "", function_resolve_unsigned, WINDOW_KIND_RANK),
    PLACE("ROW_NUMBER", 0, "", function_resolve_unsigned, WINDOW_KIND_ROW_NUMBER),
};
const struct function_list function_windows = {windows, ARRAY_COUNT(windows)};
