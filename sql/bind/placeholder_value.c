/* placeholder_value.c: converts the values of an execution to the types of their placeholders.
 *
 * The conversion has two steps. First, each value is parsed: text beside a number becomes the
 * narrowest number that holds it exactly, and text or a number beside a date becomes a date. Then,
 * if every value suits its derived type (PLACEHOLDER-1), the operands are widened to those types.
 */
#include <math.h>

#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/bind/placeholder.h"
#include "sql/expr/timezone.h"

/* No number or date needs a longer text. The limit lets the conversion run without yielding. */
#define PARSED_TEXT_BYTES_MAX 1024

static bool takes_integers(const struct column_type *type) {
    return column_kind_is_integer(type->kind) || type->kind == COLUMN_YEAR ||
           type->kind == COLUMN_BIT;
}

static bool takes_times(const struct column_type *type) {
    return type->kind == COLUMN_DATE || type->kind == COLUMN_TIME || type->kind == COLUMN_DATETIME;
}

static bool is_integer(const struct value *value) {
    return value->kind == VALUE_INT || value->kind == VALUE_UINT;
}

static struct value text_of(const struct value *value, struct arena *arena) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    return value_of_string(arena_copy(arena, value_text(value, memory)), COLLATION_DEFAULT);
}

/* ---- parsing ---- */

/* Returns the start of the text that spells an integer: spaces, a sign and digits. */
static struct slice integer_prefix(struct slice text) {
    size_t size = 0;
    while (size < text.size && text.data[size] == ' ') size++;
    if (size < text.size && (text.data[size] == '-' || text.data[size] == '+')) size++;
    while (size < text.size && text.data[size] >= '0' && text.data[size] <= '9') size++;
    return slice_part(text, 0, size);
}

/* Parses an integer of the type. As in MySQL, a negative one is left to become a DECIMAL, so that
 * it can be added to an unsigned column. */
static bool parse_integer(struct slice text, const struct column_type *type, struct value *out) {
    while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    uint64_t number;
    if (integer_prefix(text).size < text.size || text_to_uint(text, &number) != STATUS_OK)
        return false;
    const bool is_unsigned = column_type_is_unsigned(type);
    *out = is_unsigned ? value_of_uint(number) : value_of_int((int64_t)number);
    return is_unsigned || number <= INT64_MAX;
}

static struct value parse_number(const struct value *value, const struct column_type *type,
                                 struct arena *arena) {
    const struct slice text = value_slice(value);
    struct value integer;
    struct decimal exact;
    double real;
    if (type->kind == COLUMN_BIGINT && parse_integer(text, type, &integer)) return integer;
    /* '1e999' must be above every exact number, but a cast to an integer would read it as 1. */
    const enum status read = text_to_double(text, &real);
    if (read != STATUS_OK && (read != STATUS_OUT_OF_RANGE || type->kind == COLUMN_DOUBLE))
        return *value;
    /* Rounding to 30 places keeps more digits than a DOUBLE has, unless the number is tiny. */
    const enum status status = decimal_from_text(text, &exact);
    const bool is_exact =
        status == STATUS_OK || (status == STATUS_TRUNCATED && fabs(real) >= 1e-13);
    return type->kind != COLUMN_DOUBLE && is_exact ? value_of_decimal(&exact, arena)
                                                   : value_of_double(real);
}

/* Parses a count of rows from the digits at the start of the text. A negative count wraps around if
 * the type is unsigned. */
static struct value parse_count(struct slice text, const struct column_type *type) {
    uint64_t count;
    int64_t negative;
    text = integer_prefix(text);
    if (text_to_int(text, &negative) == STATUS_OK && negative < 0)
        return column_type_is_unsigned(type) ? value_of_uint((uint64_t)negative)
                                             : value_of_int(negative);
    return text_to_uint(text, &count) == STATUS_INVALID ? value_of_uint(0) : value_of_uint(count);
}

/* The type of a placeholder has all fractional digits, so its value prints them too. */
static struct value time_of(enum value_kind kind, int64_t time) {
    return value_of_temporal(kind, time, kind == VALUE_DATE ? 0 : FSP_MAX);
}

/* Returns whether the text is one such as '10:11:12'. That is also a date of 2010, but HOUR(?) must
 * not take it for one. It is therefore neither parsed nor cast, and acts as its literal does. */
static bool is_time_of_day(const struct value *value) {
    const struct slice text = value_slice(value);
    struct temporal_parsed parsed;
    return text.size > 0 && text.size <= PARSED_TEXT_BYTES_MAX &&
           memchr(text.data, ':', text.size) != NULL &&
           temporal_parse_date_time(text, FSP_MAX, 0, &parsed) == STATUS_OK && !parsed.has_time;
}

/* Returns whether text such as '0000-00-00 00:00:00' stands where a TIME operand is expected. It
 * also acts as its literal does, because ADDTIME(?, ..) must not take it for a time of today. */
static bool is_zero_date_for_time(const struct placeholder *placeholder,
                                  const struct value *value) {
    if (placeholder->type.kind != COLUMN_TIME || placeholder->use != PLACEHOLDER_OPERAND ||
        value->kind != VALUE_STRING || value->size > PARSED_TEXT_BYTES_MAX)
        return false;
    struct temporal_parsed parsed;
    return temporal_text_has_date(value_slice(value)) &&
           temporal_parse_date_time(value_slice(value), FSP_MAX, 0, &parsed) == STATUS_OK &&
           temporal_date_of(parsed.packed) == 0;
}

static struct value parse_date(const struct value *value, const struct time_zone *zone) {
    const struct slice text = value_slice(value);
    struct temporal_parsed parsed;
    struct value local = *value;
    if (temporal_parse_date_time(text, FSP_MAX, 0, &parsed) != STATUS_OK) return *value;
    if (parsed.offset_minutes != TEMPORAL_OFFSET_NONE)
        return timezone_apply_offset(zone, 0, &local) == STATUS_OK
                   ? time_of(VALUE_DATETIME, local.i)
                   : *value;
    if (!parsed.has_time && is_time_of_day(value)) return *value;
    return time_of(parsed.has_time ? VALUE_DATETIME : VALUE_DATE, parsed.packed);
}

static struct value number_as_date(const struct value *value, struct arena *arena) {
    static const struct column_type widest = {
        .kind = COLUMN_DATETIME, .scale = FSP_MAX, .collation = COLLATION_BINARY};
    const int64_t date_number_max = 99991231;
    struct value date;
    int64_t number;
    if (value_convert(value, &widest, NULL, arena, &date) != STATUS_OK) return *value;
    const bool is_day = value_to_int(value, &number) == STATUS_OK && number <= date_number_max;
    return is_day ? time_of(VALUE_DATE, temporal_date_of(date.i)) : time_of(VALUE_DATETIME, date.i);
}

static struct value parse_time(const struct value *value, const struct column_type *type,
                               const struct placeholder_context *context) {
    const bool is_text = value->kind == VALUE_STRING;
    struct value time;
    if (!is_text && !value_is_number(value)) return *value;
    if (type->kind != COLUMN_TIME || timezone_has_offset(value))
        return is_text ? parse_date(value, context->zone) : number_as_date(value, context->arena);
    if (value_convert(value, type, NULL, context->arena, &time) != STATUS_OK) return *value;
    return time_of(VALUE_TIME, time.i);
}

/* Returns the value in the family of its placeholder if it is well-formed, and else unchanged. */
static struct value parse(const struct placeholder *placeholder, const struct value *value,
                          const struct placeholder_context *context) {
    const struct column_type *type = &placeholder->type;
    const bool is_text = value->kind == VALUE_STRING;
    if (is_text && value->size > PARSED_TEXT_BYTES_MAX) return *value;
    if (takes_times(type)) {
        if (is_zero_date_for_time(placeholder, value)) return *value;
        const struct value time = parse_time(value, type, context);
        /* In `created + ?`, 0.25 is an amount, and must not lose its digits as a zero date. */
        const bool is_amount = placeholder->use == PLACEHOLDER_CAST && !is_text &&
                               value_is_number(value) && value_truth(value) > 0 &&
                               time.kind == VALUE_DATE && time.i == 0;
        return is_amount ? *value : time;
    }
    /* A YEAR reads '0' as 2000, and a BIT takes the bytes of a string, so their text stays. */
    if (!is_text || !column_kind_is_numeric(type->kind)) return *value;
    if (placeholder->use != PLACEHOLDER_COUNT) return parse_number(value, type, context->arena);
    return context->has_variables ? *value : parse_count(value_slice(value), type);
}

/* A date column takes '12:00:00' for 2012-00-00. This returns such a text as that date, so that the
 * column's error shows how it was read. The usual form of a date is not parsed. */
static struct value as_incomplete_date(const struct column_type *type, struct value value,
                                       struct arena *arena) {
    const struct slice text = value_slice(&value);
    struct temporal_parsed parsed;
    if (text.size <= 4 || text.size > PARSED_TEXT_BYTES_MAX || text.data[4] == '-' ||
        temporal_parse_date_time(text, FSP_MAX, 0, &parsed) != STATUS_OK ||
        parsed.offset_minutes != TEMPORAL_OFFSET_NONE ||
        temporal_date_legal(parsed.packed, TEMPORAL_NO_ZERO_IN_DATE))
        return value;
    value = time_of(parsed.has_time ? VALUE_DATETIME : VALUE_DATE, parsed.packed);
    if (type->kind == COLUMN_DATE) value.scale = 0;
    return text_of(&value, arena);
}

/* Returns a value that is stored as a whole. Text stays unparsed, so that the column checks it
 * against the SQL mode, and a date that some mode forbids becomes text for the same reason. */
static struct value stored_form(const struct column_type *type, struct value value,
                                struct arena *arena) {
    const bool takes_dates = type->kind == COLUMN_DATE || type->kind == COLUMN_DATETIME;
    if (takes_dates && value.kind == VALUE_STRING) return as_incomplete_date(type, value, arena);
    const bool is_date = value.kind == VALUE_DATE || value.kind == VALUE_DATETIME;
    /* MySQL writes a time into a string column without its fraction. */
    if ((is_date || value.kind == VALUE_TIME) && column_kind_is_string(type->kind)) value.scale = 0;
    if (!is_date || !takes_dates ||
        temporal_date_legal(value.i, TEMPORAL_NO_ZERO_IN_DATE | TEMPORAL_NO_ZERO_DATE))
        return value;
    return text_of(&value, arena);
}

/* ---- widening ---- */

/* Returns whether the derived type can stand for the type of a parsed value (PLACEHOLDER-1). */
static bool suits(const struct placeholder *placeholder, const struct value *value) {
    const struct column_type *type = &placeholder->type;
    if (placeholder->use == PLACEHOLDER_CAST || placeholder->use == PLACEHOLDER_COUNT) return true;
    if (value_is_null(value) || value->kind == VALUE_STRING) return true;
    switch (type->kind) {
    case COLUMN_BIGINT:
    case COLUMN_BIT: return value->kind == (column_type_is_unsigned(type) ? VALUE_UINT : VALUE_INT);
    case COLUMN_YEAR: return is_integer(value);
    case COLUMN_DECIMAL: return is_integer(value) || value->kind == VALUE_DECIMAL;
    case COLUMN_DOUBLE: return value_is_number(value);
    case COLUMN_DATE: return value_is_number(value) || value->kind == VALUE_DATE;
    case COLUMN_TIME: return value->kind != VALUE_DATE;
    case COLUMN_DATETIME:
    case COLUMN_NULL: return true;
    default: return false;
    }
}

static bool needs_widening(const struct placeholder *placeholder, const struct value *value) {
    const struct column_type *type = &placeholder->type;
    if (placeholder->use != PLACEHOLDER_OPERAND) return false;
    if (is_zero_date_for_time(placeholder, value)) return false;
    if (takes_integers(type)) return !is_integer(value);
    return (column_kind_is_numeric(type->kind) || takes_times(type)) &&
           value->kind != column_type_value_kind(type);
}

/* Converts a value that suits its type. A string stays, because only its cast can warn. A TIME
 * stays too, because the statement's date completes it. */
static struct value widen(const struct column_type *type, const struct value *value,
                          struct arena *arena) {
    struct decimal exact;
    struct value converted;
    if (value_is_null(value) || value->kind == VALUE_STRING || value->kind == VALUE_TIME)
        return *value;
    if (type->kind == COLUMN_DECIMAL && value_to_decimal(value, &exact) == STATUS_OK)
        return value_of_decimal(&exact, arena);
    if (takes_times(type) && value_is_number(value)) /* It is no valid date, as its cast reports. */
        return type->kind == COLUMN_TIME ? *value : text_of(value, arena);
    if (value_convert(value, type, NULL, arena, &converted) != STATUS_OK) return *value;
    return converted;
}

static const struct column_type *widen_all(const struct placeholder *placeholders,
                                           struct value *values, uint32_t count,
                                           struct arena *arena) {
    struct column_type *types = NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct column_type *type = &placeholders[i].type;
        if (!needs_widening(&placeholders[i], &values[i])) continue;
        values[i] = widen(type, &values[i], arena);
        const bool is_cast = values[i].kind == VALUE_STRING
                                 ? !takes_times(type) || !is_time_of_day(&values[i])
                                 : takes_times(type) && value_is_number(&values[i]);
        if (!is_cast && !value_is_null(&values[i])) continue;
        if (types == NULL) types = arena_array(arena, struct column_type, count);
        types[i] =
            type->kind == COLUMN_YEAR || type->kind == COLUMN_BIT ? column_type_bigint(0) : *type;
    }
    return types;
}

const struct column_type *placeholders_convert(const struct placeholder *placeholders,
                                               struct value *values, uint32_t count,
                                               const struct placeholder_context *context) {
    bool is_converted = true;
    for (uint32_t i = 0; i < count; i++) {
        if (values[i].kind == VALUE_FLOAT) values[i] = value_of_double(values[i].d);
        if (placeholders[i].use == PLACEHOLDER_STORED) {
            values[i] = stored_form(&placeholders[i].type, values[i], context->arena);
            continue;
        }
        if (placeholders[i].use == PLACEHOLDER_OPERAND &&
            (values[i].kind == VALUE_TIME || values[i].kind == VALUE_DATETIME))
            values[i] = time_of(values[i].kind, values[i].i);
        values[i] = parse(&placeholders[i], &values[i], context);
        is_converted &= !needs_widening(&placeholders[i], &values[i]);
    }
    if (is_converted) return NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct value parsed = parse(&placeholders[i], &values[i], context);
        if (!suits(&placeholders[i], &parsed)) return NULL;
    }
    return widen_all(placeholders, values, count, context->arena);
}
