/* operand.c: MySQL's rules for strings and JSON documents that are used as numbers.
 *
 * The report depends on the target and on the source of the string. In this table, 1292 is
 * ER_TRUNCATED_WRONG_VALUE and 1366 is ER_TRUNCATED_WRONG_VALUE_FOR_FIELD:
 *
 *     target    '12abc'   'abc'   ''     exceptions
 *     DOUBLE    1292      1292    none   Some sources cause no report (is_exempt).
 *     integer   1292      1292    1292   Neither do user variables, or '1.5' in a column.
 *     DECIMAL   1292      1366    1366   A constant always causes 1292.
 */
#include "sql/expr/operand.h"

#include "row/json/json.h"
#include "row/type/arithmetic.h"
#include "row/type/temporal.h"
#include "sql/expr/function.h"
#include "sql/expr/node.h"
#include "sql/expr/timezone.h"

/* ---- reports ---- */

enum status operand_report_json(const struct expr *source, struct eval_context *context,
                                enum column_kind target) {
    const struct column_type type = {.kind = (uint8_t)target};
    const char *name = "cast_as_json";
    /* The shards may have computed the call. */
    if (source->kind == EXPR_SLOT && source->origin != NULL &&
        expr_is_call_of(source->origin, BUILTIN_JSON_EXTRACT))
        source = source->origin;
    if (source->kind == EXPR_CALL) name = function_lower_case(source->function, context->arena);
    if (source->kind == EXPR_COLUMN && source->column_name != NULL)
        name = arena_text(context->arena, source->column_name->column);
    return expr_warn_or_fail(context, ER_INVALID_JSON_VALUE_FOR_CAST, json_cast_target_name(&type),
                             name, (long)MAX(context->diagnostics->row_number, 1u));
}

static bool is_exempt_function(const struct function *function) {
    if ((function->flags & FUNCTION_QUIET_AS_NUMBER) != 0) return true;
    if (function->id == BUILTIN_GROUP_CONCAT) return false;
    return function->class == FUNCTION_AGGREGATE || function->class == FUNCTION_WINDOW;
}

/* Returns whether MySQL reads this expression's strings as numbers without a report. The choice
 * follows no principle, but statements that succeed on MySQL must succeed here too. */
static bool is_exempt(const struct expr *source) {
    if (source == NULL) return false;
    if (source->kind == EXPR_CONSTANT && source->origin != NULL) source = source->origin;
    if (!operand_is_parsed(source)) return true; /* a branch of CASE that is no string */
    switch ((enum expr_kind)source->kind) {
    case EXPR_COLUMN: return column_kind_is_blob(source->type.kind);
    case EXPR_SLOT: return source->origin == NULL || is_exempt(source->origin);
    case EXPR_COALESCE:
    case EXPR_ARITHMETIC:
    case EXPR_BIT_NOT: return true;
    case EXPR_CALL:
        return source->operation == OPERAND_TIME_TEXT || is_exempt_function(source->function);
    case EXPR_CAST: return source->operation == CAST_QUIET && is_exempt(source->args[0]);
    case EXPR_CASE:
        for (uint32_t i = 1; i < source->arg_count; i += 2)
            if (!is_exempt(source->args[i])) return false;
        return is_exempt(source->args[source->arg_count - 1]);
    default: return false;
    }
}

bool operand_is_blank(const struct value *value) {
    if (value->kind != VALUE_STRING) return false;
    for (uint32_t i = 0; i < value->size; i++)
        if (value->bytes[i] != ' ') return false;
    return true;
}

struct value operand_as_time(const struct expr *source, const struct value *value) {
    if (value->kind != VALUE_STRING || source == NULL || source->kind != EXPR_CALL ||
        source->operation != OPERAND_TIME_TEXT)
        return *value;
    const struct slice text = value_slice(value);
    struct temporal_parsed date;
    int64_t us;
    if (!temporal_text_has_date(text) && temporal_parse_time(text, FSP_MAX, 0, &us) == STATUS_OK)
        return value_of_temporal(VALUE_TIME, us, us % US_PER_SECOND != 0 ? FSP_MAX : 0);
    if (temporal_parse_date_time(text, FSP_MAX, TEMPORAL_ALLOW_INVALID, &date) != STATUS_OK)
        return *value;
    return value_of_temporal(date.has_time ? VALUE_DATETIME : VALUE_DATE, date.packed, date.fsp);
}

bool operand_is_empty_time(const struct value *value) {
    if (value->kind != VALUE_STRING) return false;
    uint32_t sign_count = 0;
    for (uint32_t i = 0; i < value->size; i++) {
        if (value->bytes[i] == '-')
            sign_count++;
        else if (!ascii_is_space(value->bytes[i]))
            return false;
    }
    return sign_count <= 1;
}

struct value operand_as_stored(const struct value *value, const struct column_type *type) {
    if (type->kind == COLUMN_TIME && operand_is_empty_time(value)) return column_type_zero(type);
    if (value->kind != VALUE_JSON || !column_kind_is_temporal(type->kind)) return *value;
    const struct value text = value_of_string(value_scalar_text(value), COLLATION_UTF8MB4_BIN);
    return timezone_has_offset(&text) ? text : *value;
}

/* ---- integers ---- */

enum status operand_parse_integer(struct slice text, uint64_t *out) {
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end && (*at == ' ' || (*at >= '\t' && *at <= '\r'))) at++;
    bool is_negative = at < end && *at == '-';
    if (at < end && (*at == '-' || *at == '+')) at++;
    const uint8_t *digits = at;
    bool is_over = false;
    for (*out = 0; at < end && *at >= '0' && *at <= '9'; at++) {
        is_over |= __builtin_mul_overflow(*out, UINT64_C(10), out);
        is_over |= __builtin_add_overflow(*out, (uint64_t)(*at - '0'), out);
    }
    if (at == digits) return STATUS_INVALID;
    if (is_over || (is_negative && *out > (uint64_t)INT64_MAX + 1)) {
        *out = is_negative ? (uint64_t)INT64_MIN : UINT64_MAX;
        return STATUS_OUT_OF_RANGE;
    }
    if (is_negative) *out = 0 - *out;
    while (at < end && *at == ' ') at++;
    return at < end ? STATUS_TRUNCATED : STATUS_OK;
}

static enum status bits_of_string(const struct expr *source, struct eval_context *context,
                                  const struct value *value, uint64_t *out) {
    const struct value time = operand_as_time(source, value);
    if (time.kind != VALUE_STRING) {
        *out = value_bits(&time);
        return STATUS_OK;
    }
    enum status status = operand_parse_integer(value_slice(value), out);
    double number;
    if (status == STATUS_TRUNCATED && source->kind == EXPR_COLUMN)
        status = value_to_double(value, &number);
    if (status == STATUS_OK || source->kind == EXPR_VARIABLE || is_exempt(source)) return STATUS_OK;
    return expr_report_truncated(context, "INTEGER", value);
}

/* Returns whether MySQL converts this DECIMAL to an unsigned integer. For a CASE, MySQL asks the
 * chosen branch, which we take to be an unsigned one if there is any. */
static bool decimal_is_unsigned(const struct expr *source) {
    if (column_type_is_unsigned(&source->type)) return true;
    if (source->kind == EXPR_CAST)
        return source->operation == CAST_QUIET && decimal_is_unsigned(source->args[0]);
    if (source->kind == EXPR_ARITHMETIC)
        return decimal_is_unsigned(source->args[0]) &&
               (source->operation == ARITHMETIC_MOD || decimal_is_unsigned(source->args[1]));
    if (source->kind != EXPR_CASE) return false;
    for (uint32_t i = 1; i < source->arg_count; i++) {
        const bool is_branch = i % 2 == 1 || i + 1 == source->arg_count;
        if (is_branch && decimal_is_unsigned(source->args[i])) return true;
    }
    return false;
}

enum status operand_to_bits(const struct expr *source, struct eval_context *context,
                            const struct value *value, uint64_t *out) {
    if (value->kind == VALUE_STRING) return bits_of_string(source, context, value, out);
    int64_t number;
    enum status status = value_to_int(value, &number);
    *out = (uint64_t)number;
    /* As in MySQL, a DOUBLE and a signed DECIMAL are clamped to a signed integer. */
    if (status == STATUS_OUT_OF_RANGE && number > 0 && value->kind != VALUE_DOUBLE &&
        (value->kind != VALUE_DECIMAL || decimal_is_unsigned(source)))
        status = value_to_uint(value, out);
    if (status == STATUS_OK) return STATUS_OK;
    if (value->kind == VALUE_JSON) return operand_report_json(source, context, COLUMN_BIGINT);
    return value->kind == VALUE_DECIMAL ? expr_report_truncated(context, "DECIMAL", value)
                                        : STATUS_OK;
}

enum status operand_to_int(const struct expr *source, struct eval_context *context,
                           const struct value *value, int64_t *out) {
    uint64_t bits;
    enum status status = operand_to_bits(source, context, value, &bits);
    bool is_too_large = bits > INT64_MAX && operand_to_double_quiet(value) > 0;
    *out = is_too_large ? INT64_MAX : (int64_t)bits;
    return status;
}

bool operand_is_uint(const struct value *value, uint64_t *out) {
    return !value_is_null(value) && value_to_uint(value, out) == STATUS_OK;
}

/* ---- other numbers ---- */

enum status operand_to_double(const struct expr *source, struct eval_context *context,
                              const struct value *value, double *out) {
    const struct value read = operand_as_time(source, value);
    if (value_to_double(&read, out) == STATUS_OK) return STATUS_OK;
    if (value->kind == VALUE_JSON) return operand_report_json(source, context, COLUMN_DOUBLE);
    if (is_exempt(source) || operand_is_blank(value)) return STATUS_OK;
    return expr_report_truncated(context, "DOUBLE", value);
}

enum status operand_to_decimal(const struct expr *source, struct eval_context *context,
                               const struct value *value, struct decimal *out) {
    const struct value read = operand_as_time(source, value);
    enum status status = value_to_decimal(&read, out);
    if (status == STATUS_OK || value_is_number(value)) return STATUS_OK;
    if (value->kind == VALUE_JSON) return operand_report_json(source, context, COLUMN_DECIMAL);
    if (status == STATUS_INVALID && (source->flags & EXPR_STATEMENT_CONSTANT) == 0)
        return expr_report_incorrect(context, ER_TRUNCATED_WRONG_VALUE_FOR_FIELD, "DECIMAL",
                                     value_slice(value));
    return expr_report_truncated(context, "DECIMAL", value);
}

enum status operand_to_truth(const struct expr *source, struct eval_context *context,
                             const struct value *value, int *out) {
    if (value->kind != VALUE_STRING) {
        *out = value_truth(value);
        return STATUS_OK;
    }
    double number;
    enum status status = operand_to_double(source, context, value, &number);
    *out = number != 0;
    return status;
}

/* ---- quiet forms ---- */

int64_t operand_to_int_quiet(const struct value *value) {
    int64_t number;
    return value_to_int(value, &number) == STATUS_INVALID ? 0 : number;
}

double operand_to_double_quiet(const struct value *value) {
    double number;
    return value_to_double(value, &number) == STATUS_INVALID ? 0 : number;
}

struct decimal operand_to_decimal_quiet(const struct value *value) {
    struct decimal number;
    return value_to_decimal(value, &number) == STATUS_INVALID ? decimal_from_int(0, 0) : number;
}

uint64_t operand_to_bits_quiet(const struct value *value) { return value_bits(value); }
