/* date_args.c: converts function arguments to dates and times, and builds temporal results.
 *
 * Where a function needs a date, arguments convert as in MySQL:
 *
 *     DATE, DATETIME   unchanged
 *     TIME             that time on the current day
 *     string           parsed; an offset such as '+05:30' converts to the session's time zone
 *     number           20240131, 240131 or 20240131235959; a fraction is a part of a second
 *
 *   (DATE-ARGS-1) An argument that is not a date gives NULL and the warning
 *       ER_TRUNCATED_WRONG_VALUE (1292). A date with trailing garbage is accepted, with the same
 *       warning. In a strict statement both are errors.
 *   (DATE-ARGS-2) A value of a temporal type was validated when it was created. If a
 *       function rejects its zero month or day, the result is NULL without a warning.
 *   (DATE-ARGS-3) No SQL mode has checked the date of a placeholder, so a silent NULL would get
 *       past strict mode. As in MySQL, functions compute with its zero month or day instead.
 */
#include "sql/function/private.h"

#include "row/json/json.h"
#include "sql/expr/timezone.h"

/* ---- warnings (DATE-ARGS-1) ---- */

#define SHOWN_BYTES 128 /* At most this much of a string is parsed or quoted. */
/* A number of at least this size is read as a date-time, such as 20240131235959. A TIME has at most
 * 7 digits. */
#define DATE_TIME_NUMBER_MIN 1e10

static struct slice shown(struct eval_context *context, const struct value *value) {
    if (value->kind == VALUE_STRING || value->kind == VALUE_JSON) {
        struct slice text = value_scalar_text(value);
        return slice_part(text, 0, charset_fitting(CHARSET_UTF8MB4, text, SHOWN_BYTES));
    }
    return value_text(value, arena_alloc(context->arena, VALUE_TEXT_BYTES_MAX));
}

/* Returns whether the value is a JSON number or literal, which is never a date or time. */
static bool is_json_number(const struct value *value) {
    return value->kind == VALUE_JSON && json_root_kind(value_slice(value)) < JSON_STRING;
}

/* Returns whether the date has a nonzero month and day. */
static bool has_month_and_day(int64_t packed) {
    struct date_time t = temporal_unpack(packed);
    return t.month != 0 && t.day != 0;
}

/* ---- dates ---- */

static uint32_t flags_of(const struct eval_context *context, enum function_zero_dates need) {
    const uint32_t flags = context->temporal_flags;
    return need == ZERO_DATES_BY_SQL_MODE ? flags : flags & ~(uint32_t)TEMPORAL_NO_ZEROS;
}

/* Converts a value to a TIME(6) or DATETIME(6), as a column of that type would. */
static enum status convert(const struct eval_context *context, const struct value *value,
                           enum column_kind kind, uint32_t flags, int64_t *out) {
    const struct column_type type = {.kind = (uint8_t)kind, .scale = FSP_MAX};
    struct zoned_conversion conversion = timezone_conversion_of(context);
    struct value converted;
    conversion.options.temporal_flags = flags;
    enum status status = timezone_convert(&conversion, value, &type, &converted);
    *out = converted.i;
    return status;
}

static enum status moment_of_text(struct eval_context *context, const struct value *value,
                                  uint32_t flags, struct temporal_arg *out) {
    struct temporal_parsed parsed;
    if (is_json_number(value)) return STATUS_INVALID;
    const struct value text = value_of_binary(shown(context, value));
    enum status status = temporal_parse_date_time(value_slice(&text), FSP_MAX, flags, &parsed);
    if (status == STATUS_INVALID) return status;
    out->has_time = parsed.has_time;
    out->fsp = parsed.fsp;
    out->packed = parsed.packed;
    if (parsed.offset_minutes == TEMPORAL_OFFSET_NONE) return status;
    return convert(context, &text, COLUMN_DATETIME, flags, &out->packed);
}

/* Converts any value to a date-time. Returns TRUNCATED if garbage follows a valid date. */
static enum status moment_of(struct eval_context *context, const struct value *value,
                             uint32_t flags, struct temporal_arg *out) {
    *out = (struct temporal_arg){.has_time = true, .fsp = value->scale};
    switch ((enum value_kind)value->kind) {
    case VALUE_DATE:
        out->has_time = false;
        out->packed = value->i;
        return STATUS_OK;
    case VALUE_DATETIME: out->packed = value->i; return STATUS_OK;
    case VALUE_TIMESTAMP: out->packed = timezone_to_local(context->zone, value).i; return STATUS_OK;
    case VALUE_STRING:
    case VALUE_JSON:
    case VALUE_ENUM:
    case VALUE_SET: return moment_of_text(context, value, flags, out);
    default:
        out->has_time = value->kind == VALUE_TIME || operand_to_double_quiet(value) >= 1e8;
        return convert(context, value, COLUMN_DATETIME, flags, &out->packed);
    }
}

static enum status report_garbage(struct eval_context *context, const struct value *value,
                                  const struct temporal_arg *moment) {
    return expr_report_truncated(context, moment->has_time ? "datetime" : "date", value);
}

/* Returns whether a date may come from a placeholder, as in DATE(?) (DATE-ARGS-3). A variable of a
 * stored program is a parameter too, but it is nullable even while it has a value. */
static bool is_placeholder_date(const struct expr *arg) {
    if (!column_kind_is_temporal(arg->type.kind) || arg->type.kind == COLUMN_TIME) return false;
    for (uint32_t i = 0; i < arg->arg_count; i++)
        if (is_placeholder_date(arg->args[i])) return true;
    return arg->kind == EXPR_PARAMETER && (arg->flags & EXPR_NULLABLE) == 0;
}

enum status function_to_date_time(const struct expr *arg, struct eval_context *context,
                                  struct value *value_io, enum function_zero_dates need,
                                  struct temporal_arg *out) {
    const struct value value = *value_io;
    uint32_t flags = flags_of(context, need);
    if (value.kind == VALUE_STRING || value.kind == VALUE_JSON)
        flags |= context->temporal_flags & TEMPORAL_NO_ZERO_DATE;
    enum status status = moment_of(context, &value, flags, out);
    if (need == ZERO_DATES_REJECTED && !has_month_and_day(out->packed) && !is_placeholder_date(arg))
        status = STATUS_INVALID;
    if (status == STATUS_OK) return STATUS_OK;
    if (status == STATUS_TRUNCATED) return report_garbage(context, &value, out);
    *value_io = value_null();
    /* A temporal value was already validated, so it gets no warning (DATE-ARGS-2). */
    if (value.kind >= VALUE_DATE && value.kind <= VALUE_TIMESTAMP) return STATUS_OK;
    if (value.kind == VALUE_JSON) return operand_report_json(arg, context, COLUMN_DATETIME);
    return expr_report_incorrect(context, ER_TRUNCATED_WRONG_VALUE, "datetime",
                                 shown(context, &value));
}

enum status function_read_date_time(const struct expr *arg, struct eval_context *context,
                                    enum function_zero_dates need, struct temporal_arg *out,
                                    bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(arg, context, &value);
    if (status != STATUS_OK) return status;
    if (!value_is_null(&value)) status = function_to_date_time(arg, context, &value, need, out);
    *is_null_out = value_is_null(&value);
    return status;
}

enum status function_add_interval(const struct interval *interval, int64_t *packed_io) {
    struct date_time t = temporal_unpack(*packed_io);
    if (t.month == 0 && t.year > 0) {
        t.year--;
        t.month = 12;
    }
    return temporal_add_interval(temporal_pack(&t), interval, packed_io);
}

/* ---- times ---- */

static enum status time_of(struct eval_context *context, const struct value *value,
                           int64_t *us_out) {
    struct value source = *value;
    if (is_json_number(value)) return STATUS_INVALID;
    if (value->kind == VALUE_TIMESTAMP) source = timezone_to_local(context->zone, value);
    if (value->kind == VALUE_STRING || value->kind == VALUE_JSON)
        source = value_of_binary(shown(context, value));
    enum status status =
        convert(context, &source, COLUMN_TIME, flags_of(context, ZERO_DATES_ALLOWED), us_out);
    /* Only a string is clamped to the range of TIME. */
    return status == STATUS_OK || source.kind == VALUE_STRING ? status : STATUS_INVALID;
}

static enum status to_time(const struct expr *arg, struct eval_context *context,
                           const struct value *value, int64_t *us_out, bool *is_null_out) {
    enum status status = time_of(context, value, us_out);
    *is_null_out = status == STATUS_INVALID;
    if (status == STATUS_OK) return STATUS_OK;
    if (value->kind == VALUE_JSON) return operand_report_json(arg, context, COLUMN_TIME);
    return expr_report_truncated(context, "time", value);
}

enum status function_read_time(const struct expr *arg, struct eval_context *context,
                               int64_t *us_out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(arg, context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    return *is_null_out ? STATUS_OK : to_time(arg, context, &value, us_out, is_null_out);
}

/* Returns whether a value should be read as a date and not as a time. A number qualifies if it has
 * too many digits for a time. */
static bool is_date_like(const struct value *value) {
    double number;
    switch ((enum value_kind)value->kind) {
    case VALUE_DATE:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP: return true;
    case VALUE_JSON:
        return json_root_kind(value_slice(value)) == JSON_DATE ||
               temporal_text_has_date(value_scalar_text(value));
    case VALUE_STRING:
        return temporal_text_has_date(slice_part(value_slice(value), 0, SHOWN_BYTES));
    case VALUE_INT:
    case VALUE_UINT:
    case VALUE_DOUBLE:
    case VALUE_DECIMAL:
        return value_to_double(value, &number) == STATUS_OK && number >= DATE_TIME_NUMBER_MIN;
    default: return false;
    }
}

enum status function_read_temporal(const struct expr *arg, struct eval_context *context,
                                   struct temporal_arg *out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(arg, context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    if (*is_null_out) return STATUS_OK;
    const uint32_t flags = flags_of(context, ZERO_DATES_ALLOWED);
    status = is_date_like(&value) ? moment_of(context, &value, flags, out) : STATUS_INVALID;
    if (status == STATUS_OK || status == STATUS_TRUNCATED) {
        out->us = temporal_time_of(out->packed);
        return status == STATUS_OK ? STATUS_OK : report_garbage(context, &value, out);
    }
    *out = (struct temporal_arg){.has_time = true, .is_time = true};
    return to_time(arg, context, &value, &out->us, is_null_out);
}

/* ---- types and results ---- */

static uint8_t fsp_of_text(struct slice text) {
    struct temporal_parsed parsed;
    enum status status = temporal_parse_date_time(text, FSP_MAX, 0, &parsed);
    if (temporal_text_has_date(text) && status != STATUS_INVALID) return parsed.fsp;
    const uint8_t *point = text.size == 0 ? NULL : memrchr(text.data, '.', text.size);
    if (point == NULL) return 0;
    uint8_t fsp = 0;
    while (fsp < FSP_MAX && ++point < text.data + text.size && ascii_is_digit(*point)) fsp++;
    return fsp;
}

static uint8_t fsp_of_type(const struct column_type *type) {
    if (column_kind_is_integer(type->kind) || type->kind == COLUMN_NULL) return 0;
    switch (type->kind) {
    case COLUMN_DATE:
    case COLUMN_YEAR:
    case COLUMN_BIT: return 0;
    case COLUMN_TIME:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP:
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE:
    case COLUMN_DECIMAL: return (uint8_t)MIN(type->scale, FSP_MAX);
    default: return FSP_MAX;
    }
}

/* Returns whether the node is one from which statements build dates, and needs no session. */
static bool builds_dates(const struct expr *expr) {
    if (expr_is_call_with(expr, FUNCTION_BUILDS_DATES)) return true;
    return expr->kind == EXPR_CAST || expr->kind == EXPR_CASE || expr->kind == EXPR_COALESCE ||
           expr->kind == EXPR_COMPARE;
}

/* Folding cannot yield, so it takes only small expressions of short strings. */
#define FOLDED_NODES_MAX 32

static struct expr *folded(struct arena *arena, struct expr *expr) {
    if ((expr->flags & EXPR_STATEMENT_CONSTANT) == 0 || expr->size > FOLDED_NODES_MAX ||
        !builds_dates(expr))
        return expr;
    struct expr *copy = expr_copy(arena, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const struct expr *arg = copy->args[i] = folded(arena, expr->args[i]);
        if (arg->kind != EXPR_CONSTANT || arg->value.size > SHOWN_BYTES) return expr;
    }
    return expr_fold(arena, copy);
}

uint8_t function_fsp_of(const struct function_call *call, uint32_t place) {
    struct expr *arg = call->expr->args[place];
    if (coerce_is_text(arg)) arg = folded(call->arena, arg);
    const bool is_known = arg->kind == EXPR_CONSTANT && arg->value.kind == VALUE_STRING;
    return is_known ? fsp_of_text(value_slice(&arg->value)) : fsp_of_type(&arg->type);
}

uint8_t function_fsp_of_seconds(const struct expr *arg) { return fsp_of_type(&arg->type); }

void function_type_temporal(struct function_call *call, enum column_kind kind, uint8_t fsp) {
    call->expr->type =
        (struct column_type){.kind = (uint8_t)kind, .scale = fsp, .collation = COLLATION_BINARY};
    call->expr->coercibility = COERCE_NUMERIC;
}

struct value function_date_time_result(const struct expr *expr, int64_t packed) {
    uint8_t fsp = expr->type.scale;
    if (expr->type.kind == COLUMN_DATE) {
        return value_of_temporal(VALUE_DATE, temporal_date_of(packed), 0);
    }
    enum status status = temporal_round_date_time(packed, fsp, TEMPORAL_TRUNCATE_FRACTION, &packed);
    CHECK(status == STATUS_OK || status == STATUS_TRUNCATED);
    return value_of_temporal(VALUE_DATETIME, packed, fsp);
}

enum status function_time_result(const struct expr *expr, struct eval_context *context, int64_t us,
                                 struct value *out) {
    uint8_t fsp = expr->type.scale;
    if (us > TIME_US_MAX || us < -TIME_US_MAX) {
        struct value told =
            value_of_temporal(VALUE_TIME, us, us % US_PER_SECOND != 0 ? FSP_MAX : 0);
        enum status status = expr_report_truncated(context, "time", &told);
        if (status != STATUS_OK) return status;
        us = us < 0 ? -TIME_US_MAX : TIME_US_MAX;
    }
    if (coerce_is_text(expr)) {
        uint8_t *text = arena_alloc(context->arena, TEMPORAL_TEXT_BYTES_MAX);
        size_t size = temporal_format_time(us, us % US_PER_SECOND != 0 ? FSP_MAX : 0, text);
        *out = function_text_result(expr, slice_of(text, size));
        return STATUS_OK;
    }
    us = temporal_round_time(us, fsp, TEMPORAL_TRUNCATE_FRACTION);
    *out = value_of_temporal(VALUE_TIME, us, fsp);
    return STATUS_OK;
}
