/* convert.c: conversion of a value to a column's type.
 *
 * Each family of column types has one function: integers, floating-point numbers, decimals,
 * strings, dates and times, BIT, ENUM, SET and JSON. The function produces the value that MySQL
 * stores in non-strict mode and returns a status that describes the problem, if any. The SQL layer
 * decides whether that status is an error or a warning.
 */
#include "row/type/convert.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/work_budget.h"
#include "row/json/json.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "row/type/vector.h"

#define DECIMAL_INLINE_PRECISION 18

/* The arguments that every conversion function takes. */
struct conversion {
    const struct value *value;
    const struct column_type *type;
    const struct convert_options *options;
    struct arena *arena;
};

enum value_kind column_type_value_kind(const struct column_type *type) {
    if (column_kind_is_integer(type->kind)) {
        return column_type_is_unsigned(type) ? VALUE_UINT : VALUE_INT;
    }
    if (column_kind_is_string(type->kind)) return VALUE_STRING;
    switch (type->kind) {
    case COLUMN_FLOAT: return VALUE_FLOAT;
    case COLUMN_DOUBLE: return VALUE_DOUBLE;
    case COLUMN_DECIMAL: return VALUE_DECIMAL;
    case COLUMN_DATE: return VALUE_DATE;
    case COLUMN_TIME: return VALUE_TIME;
    case COLUMN_DATETIME: return VALUE_DATETIME;
    case COLUMN_TIMESTAMP: return VALUE_TIMESTAMP;
    case COLUMN_YEAR: return VALUE_YEAR;
    case COLUMN_BIT: return VALUE_BIT;
    case COLUMN_ENUM: return VALUE_ENUM;
    case COLUMN_SET: return VALUE_SET;
    case COLUMN_JSON: return VALUE_JSON;
    default: return VALUE_NULL;
    }
}

struct value column_type_zero(const struct column_type *type) {
    struct value zero = {.kind = (uint8_t)column_type_value_kind(type)};
    if (zero.kind == VALUE_STRING) zero.collation = type->collation;
    if (zero.kind == VALUE_JSON)
        return (struct value){.kind = VALUE_JSON, .size = 4, .bytes = (const uint8_t *)"null"};
    zero.scale = type->scale;
    if (zero.kind == VALUE_BIT) zero.size = (type->length + 7) / 8;
    if (zero.kind == VALUE_ENUM) zero.u = 1;
    if (type->kind == COLUMN_BINARY) {
        static const uint8_t zeros[CHAR_LENGTH_MAX];
        zero.bytes = zeros;
        zero.size = MIN(type->length, sizeof(zeros));
    }
    return zero;
}

/* --- numbers --- */

static enum status to_integer(const struct conversion *c, struct value *out) {
    struct value value = *c->value;
    if (c->options->temporal_flags & TEMPORAL_TRUNCATE_FRACTION) {
        if (value.kind == VALUE_TIME) value = value_of_int(temporal_time_number(value.i));
        if (value.kind == VALUE_DATETIME) value = value_of_int(temporal_date_time_number(value.i));
    }
    if (column_type_is_unsigned(c->type)) {
        uint64_t u, max = column_type_int_max(c->type);
        enum status status = value_to_uint(&value, &u);
        *out = value_of_uint(MIN(u, max));
        return u > max ? STATUS_OUT_OF_RANGE : status;
    }
    int64_t i, min = column_type_int_min(c->type), max = (int64_t)column_type_int_max(c->type);
    enum status status = value_to_int(&value, &i);
    *out = value_of_int(MAX(MIN(i, max), min));
    return i > max || i < min ? STATUS_OUT_OF_RANGE : status;
}

/* Rounds to the scale of a FLOAT(M,D) or DOUBLE(M,D) column. Without a scale, returns `d`. */
static double real_round(const struct column_type *type, double d) {
    if (type->scale >= SCALE_NOT_FIXED) return d;
    /* MySQL rounds the fraction alone, which decides values near a half. With more places than a
     * double has, that would lose small negative numbers. */
    double power = pow(10, type->scale), whole = type->scale < DBL_DIG ? floor(d) : 0;
    double scaled = whole * power + rint((d - whole) * power) + 0.0; /* -0 becomes 0. */
    /* From 2^53 on there is nothing to round, and scaling back would add an error. */
    return fabs(scaled) < 0x1p53 ? scaled / power : d;
}

static double real_kept(const struct column_type *type, double d) {
    return type->kind == COLUMN_FLOAT ? (double)(float)d : d;
}

static double real_max(const struct column_type *type) {
    bool is_bounded = type->scale < SCALE_NOT_FIXED && type->length >= MAX(type->scale, (uint8_t)1);
    const double max = type->kind == COLUMN_FLOAT ? (double)FLT_MAX : DBL_MAX;
    return is_bounded ? fmin(max, pow(10, type->length - type->scale) - 1 / pow(10, type->scale))
                      : max;
}

static enum status to_double(const struct conversion *c, struct value *out) {
    double d, max = real_max(c->type);
    enum status status = value_to_double(c->value, &d);
    if (isnan(d)) {
        d = 0;
        status = STATUS_INVALID;
    }
    d = real_round(c->type, d);
    double clamped = MAX(MIN(d, max), column_type_is_unsigned(c->type) ? 0 : -max);
    if (clamped != d) status = STATUS_OUT_OF_RANGE;
    *out = value_of_double(real_kept(c->type, clamped));
    out->kind = c->type->kind == COLUMN_FLOAT ? VALUE_FLOAT : VALUE_DOUBLE;
    out->scale = c->type->scale;
    return status;
}

static enum status to_decimal(const struct conversion *c, struct value *out) {
    struct decimal decimal;
    enum status read = value_to_decimal(c->value, &decimal);
    if (column_type_is_unsigned(c->type) && decimal.negative) {
        *out = column_type_zero(c->type);
        return STATUS_OUT_OF_RANGE;
    }
    enum status fit = decimal_fit(&decimal, c->type->precision, c->type->scale, &decimal);
    *out = value_of_decimal(&decimal, c->arena);
    if (fit == STATUS_OUT_OF_RANGE || read == STATUS_OUT_OF_RANGE) return STATUS_OUT_OF_RANGE;
    /* MySQL reports rounding as a note, never as an error. Reading a text rounds too, beyond 30
     * places, so only characters that are no part of a number count as a truncation. */
    double number;
    return read == STATUS_TRUNCATED ? value_to_double(c->value, &number) : read;
}

/* Drops the fraction of a floating-point number. MySQL rounds only for the integer types. */
static struct value without_real_fraction(const struct value *value) {
    const bool is_real = value->kind == VALUE_FLOAT || value->kind == VALUE_DOUBLE;
    return is_real ? value_of_double(trunc(value->d)) : *value;
}

/* Returns the number that selects members of an ENUM or SET. A DECIMAL loses its fraction too. */
static enum status member_number(const struct value *value, uint64_t *out) {
    struct value whole = without_real_fraction(value);
    double real;
    if (value->kind == VALUE_DECIMAL && value->scale > 0 &&
        value_to_double(value, &real) == STATUS_OK && real != trunc(real))
        whole = value_of_double(trunc(real));
    if (whole.kind == VALUE_INT) whole.kind = VALUE_UINT; /* -1 has all bits. */
    return value_to_uint(&whole, out);
}

static enum status to_bit(const struct conversion *c, struct value *out) {
    uint64_t bits = 0, max = UINT64_MAX >> (64 - c->type->length);
    enum status status = STATUS_OK;
    if (c->value->kind == VALUE_STRING) { /* A string is read as a big-endian integer. */
        struct slice bytes = value_slice(c->value);
        while (bytes.size > 0 && bytes.data[0] == 0)
            bytes = slice_of(bytes.data + 1, bytes.size - 1);
        if (bytes.size > 8) {
            bits = UINT64_MAX;
            status = STATUS_TOO_LARGE;
        } else {
            for (size_t i = 0; i < bytes.size; i++) bits = bits << 8 | bytes.data[i];
        }
    } else if (c->value->kind == VALUE_INT) {
        bits = c->value->u; /* -1 becomes all ones */
    } else {
        const struct value whole = without_real_fraction(c->value);
        int64_t negative;
        status = value_to_uint(&whole, &bits);
        if (whole.kind == VALUE_DOUBLE && whole.d < 0) {
            status = value_to_int(&whole, &negative);
            bits = (uint64_t)negative;
        }
    }
    if (bits > max) {
        bits = max;
        status = STATUS_TOO_LARGE;
    }
    *out = (struct value){.kind = VALUE_BIT, .size = (c->type->length + 7) / 8, .u = bits};
    return status;
}

/* --- strings --- */

/* Converts the value to a string in the column's character set. Returns INVALID if the string is
 * ill-formed or has a character that the set lacks. */
static enum status text_of(const struct conversion *c, struct slice *out) {
    uint8_t to = collation_charset(c->type->collation)->id, from = CHARSET_BINARY;
    if (c->value->kind == VALUE_STRING) {
        from = collation_charset(c->value->collation)->id;
        *out = value_slice(c->value);
    } else {
        *out = value_text(c->value, arena_alloc(c->arena, VALUE_TEXT_BYTES_MAX));
        if (c->value->kind == VALUE_JSON && to != CHARSET_UTF8MB4)
            from = CHARSET_UTF8MB4;
        else if (c->value->kind != VALUE_BIT)
            return STATUS_OK;
    }
    const struct charset_work work = {c->arena, c->options->waiter};
    if (from == CHARSET_BINARY && charset_is_recoded(to)) {
        enum status status = charset_convert_yielding(from, to, *out, work, out);
        CHECK(status == STATUS_OK);
    } else if (from != to && from != CHARSET_BINARY) {
        /* A literal from a utf8mb3 connection has not been checked for longer characters. */
        const bool is_valid =
            from != CHARSET_UTF8MB3 ||
            charset_convert_yielding(CHARSET_BINARY, from, *out, work, out) == STATUS_OK;
        enum status status = charset_convert_yielding(from, to, *out, work, out);
        return status == STATUS_OK && is_valid ? STATUS_OK : STATUS_INVALID;
    }
    /* A column of release 0.9 keeps refusing the codes of gb18030 that Unicode lacks. */
    if (to == CHARSET_GB18030 && c->type->collation < COLLATION_REVISED) to = CHARSET_UTF8MB4;
    /* The bytes need no conversion. Keep them up to the first ill-formed one. */
    size_t valid = charset_check_yielding(to, *out, work.waiter);
    bool is_text = valid == out->size;
    out->size = valid;
    return is_text ? STATUS_OK : STATUS_INVALID;
}

static bool only_spaces(struct slice text) {
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != ' ') return false;
    }
    return true;
}

/* Truncates a string to the column's length. Returns TOO_LARGE unless only trailing spaces were
 * removed from a non-binary string, which MySQL reports as a mere note. */
static enum status cut_to_length(const struct column_type *type, struct slice *text) {
    uint8_t charset = collation_charset(type->collation)->id;
    size_t kept;
    if (column_kind_is_blob(type->kind)) {
        kept = charset_fitting(charset, *text, column_type_bytes_max(type));
    } else {
        kept = charset_offset(charset, *text, type->length);
    }
    if (kept == text->size) return STATUS_OK;
    bool spaces =
        column_kind_is_text(type->kind) && only_spaces(slice_part(*text, kept, text->size));
    text->size = kept;
    return spaces ? STATUS_OK : STATUS_TOO_LARGE;
}

static struct slice padded_binary(struct slice bytes, uint32_t length, struct arena *arena) {
    if (bytes.size >= length) return bytes;
    uint8_t *padded = arena_alloc_zeroed(arena, length);
    if (bytes.size > 0) memcpy(padded, bytes.data, bytes.size);
    return slice_of(padded, length);
}

/* Returns whether a FLOAT or DOUBLE goes into a string column with a declared width. MySQL then
 * ignores the scale, and stores as many digits of the double as fit. */
static bool fills_width(const struct conversion *c) {
    bool is_real = c->value->kind == VALUE_DOUBLE || c->value->kind == VALUE_FLOAT;
    return is_real && !column_kind_is_blob(c->type->kind);
}

/* Prints a FLOAT or DOUBLE with fewer digits so that it fits a short string column. Returns false
 * for other values, and if not even one digit fits. */
static bool narrow_number(const struct conversion *c, struct slice *text) {
    if (!fills_width(c)) return false;
    uint8_t *memory = arena_alloc(c->arena, VALUE_TEXT_BYTES_MAX);
    *text = slice_of(memory, double_to_narrow_text(c->value->d, c->type->length, memory));
    return text->size > 0;
}

static enum status to_string(const struct conversion *c, struct value *out) {
    const struct value full = value_of_double(c->value->d);
    struct conversion printed = *c;
    if (fills_width(c)) printed.value = &full;
    struct slice text;
    enum status read = text_of(&printed, &text);
    struct slice whole = text;
    enum status cut = cut_to_length(c->type, &text);
    if (cut == STATUS_TOO_LARGE && narrow_number(c, &whole)) {
        text = whole;
        cut = STATUS_OK;
    }
    if (c->type->kind == COLUMN_CHAR) {
        while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    }
    if (c->type->kind == COLUMN_BINARY) text = padded_binary(text, c->type->length, c->arena);
    *out = value_of_string(text, c->type->collation);
    return read != STATUS_OK ? read : cut;
}

/* Drivers send bytes as character strings, and data files have text as bytes. So only its content
 * tells the text '[1, 2, 3.25]' from a vector of 12 bytes. */
static bool is_list_text(struct slice bytes) {
    const struct slice text = slice_trim_end(bytes);
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] > '~') return false;
    return text.size > 0 && text.data[0] == '[' && text.data[text.size - 1] == ']';
}

static enum status to_vector(const struct conversion *c, struct value *out) {
    /* A short hexadecimal literal is a BIT value. */
    const bool has_bytes = c->value->kind == VALUE_STRING || c->value->kind == VALUE_BIT;
    struct slice bytes;
    *out = column_type_zero(c->type);
    if (!has_bytes || text_of(c, &bytes) != STATUS_OK || !vector_is_valid(bytes) ||
        is_list_text(bytes))
        return STATUS_INVALID;
    if (c->type->length != 0 && bytes.size != c->type->length)
        return bytes.size > c->type->length ? STATUS_TOO_LARGE : STATUS_TRUNCATED;
    *out = value_of_binary(bytes);
    return STATUS_OK;
}

/* Returns the 1-based number of the ENUM or SET member with this name, or 0 if there is none. */
static uint32_t member_of(const struct conversion *c, struct slice name) {
    const struct column_type *type = c->type;
    for (uint16_t i = 0; i < type->member_count; i++) {
        waiter_count(c->options->waiter, WORK_PER_ITEM + name.size);
        if (collation_equal(type->collation, type->members[i], name)) return i + UINT32_C(1);
    }
    return 0;
}

static enum status enum_of_number(const struct conversion *c, struct value *out) {
    uint64_t index;
    enum status status = member_number(c->value, &index);
    bool legal = status == STATUS_OK && index >= 1 && index <= c->type->member_count;
    *out = (struct value){.kind = VALUE_ENUM, .u = legal ? index : 0};
    return legal ? STATUS_OK : STATUS_TRUNCATED;
}

static enum status to_enum(const struct conversion *c, struct value *out) {
    struct slice text;
    if (c->value->kind == VALUE_ENUM || value_is_number(c->value)) return enum_of_number(c, out);
    enum status status = text_of(c, &text);
    uint32_t member = member_of(c, slice_trim_end(text));
    if (member != 0) {
        *out = (struct value){.kind = VALUE_ENUM, .u = member};
        return status;
    }
    /* Other text can be the number of a member, but not a fraction that would round to one. */
    *out = (struct value){.kind = VALUE_ENUM};
    if (text.size > 0 && memchr(text.data, '.', text.size) != NULL) return STATUS_TRUNCATED;
    struct value index = value_of_string(text, c->type->collation);
    struct conversion as_number = *c;
    as_number.value = &index;
    return enum_of_number(&as_number, out);
}

/* The most names that are read from a string for a SET column. A SET has at most 64 members, so a
 * longer list only repeats names. The rest is dropped because KILL cannot interrupt a conversion.
 */
#define SET_NAMES_MAX 4096

static enum status set_of_text(const struct conversion *c, struct slice text, uint64_t *out) {
    enum status status = STATUS_OK;
    *out = 0;
    for (uint32_t count = 0; text.size > 0; count++) {
        if (count == SET_NAMES_MAX) return STATUS_TRUNCATED;
        const uint8_t *comma = memchr(text.data, ',', text.size);
        size_t size = comma == NULL ? text.size : (size_t)(comma - text.data);
        uint32_t member =
            member_of(c, comma == NULL ? slice_trim_end(text) : slice_part(text, 0, size));
        if (member == 0) {
            status = STATUS_TRUNCATED;
        } else {
            *out |= UINT64_C(1) << (member - 1);
        }
        text = slice_part(text, MIN(size + 1, text.size), text.size);
    }
    return status;
}

static enum status to_set(const struct conversion *c, struct value *out) {
    uint64_t bits, known = UINT64_MAX >> (64 - c->type->member_count);
    enum status status;
    if (c->value->kind == VALUE_SET || value_is_number(c->value)) {
        status = member_number(c->value, &bits);
        if (bits & ~known) status = STATUS_TRUNCATED;
        bits &= known;
    } else {
        struct slice text;
        status = text_of(c, &text);
        enum status members = set_of_text(c, text, &bits);
        /* In a SET, a numeric string that names no member is a bit mask. For example, '3' selects
         * the first two members. */
        uint64_t number;
        if (bits == 0 && text_parse_u64(text, &number) == STATUS_OK && (number & ~known) == 0)
            bits = number;
        else if (status == STATUS_OK)
            status = members;
    }
    *out = (struct value){.kind = VALUE_SET, .u = bits};
    return status;
}

/* --- dates and times --- */

/* Splits a number into its integer part, which saturates, and its fraction in microseconds. Both
 * have the number's sign, and the fraction may round to a whole second. */
static int64_t split_number(const struct conversion *c, int64_t *us_out) {
    struct decimal number, whole, fraction;
    int64_t integer;
    *us_out = 0;
    if (value_to_decimal(c->value, &number) == STATUS_INVALID ||
        decimal_round(&number, 0, DECIMAL_TOWARD_ZERO, &whole) == STATUS_OUT_OF_RANGE)
        return INT64_MAX;
    if (decimal_to_int(&whole, &integer) != STATUS_OK ||
        decimal_sub(&number, &whole, &fraction) != STATUS_OK)
        return number.negative ? -INT64_MAX : INT64_MAX;
    *us_out = temporal_us_of_seconds(fraction, c->options->temporal_flags);
    return integer;
}

/* Returns whether a JSON document can be converted to a date. Only JSON strings, dates and
 * datetimes can. */
static bool is_json_date(const struct value *value) {
    enum json_kind kind = json_root_kind(value_slice(value));
    return json_kind_is_quoted((uint8_t)kind) && kind != JSON_TIME && kind != JSON_OPAQUE;
}

static bool is_json_time(const struct value *value) {
    enum json_kind kind = json_root_kind(value_slice(value));
    return kind == JSON_STRING || kind == JSON_TIME;
}

/* Converts any value to a packed datetime (temporal_pack) with microsecond precision. */
static enum status date_time_of(const struct conversion *c, int64_t *packed_out) {
    uint32_t flags = c->options->temporal_flags;
    *packed_out = 0;
    switch (c->value->kind) {
    case VALUE_DATE:
    case VALUE_DATETIME:
        *packed_out = c->value->i;
        return temporal_date_legal(c->value->i, flags) ? STATUS_OK : STATUS_INVALID;
    case VALUE_TIMESTAMP:
        return c->value->i == 0 ? STATUS_OK : temporal_from_epoch_us(c->value->i, packed_out);
    case VALUE_TIME: { /* A TIME is added to the current date. */
        int64_t today;
        enum status status = temporal_from_epoch_us(c->options->now_epoch_us, &today);
        struct interval time = {0, 0, c->value->i};
        if (status == STATUS_OK) {
            status = temporal_add_interval(temporal_date_of(today), &time, packed_out);
        }
        return status;
    }
    case VALUE_JSON:
    case VALUE_STRING: {
        if (c->value->kind == VALUE_JSON && !is_json_date(c->value)) return STATUS_INVALID;
        struct temporal_parsed parsed;
        enum status status =
            temporal_parse_date_time(value_scalar_text(c->value), FSP_MAX, flags, &parsed);
        *packed_out = parsed.packed;
        /* MySQL ignores the offset of a JSON string. */
        if (parsed.offset_minutes == TEMPORAL_OFFSET_NONE || c->value->kind == VALUE_JSON)
            return status;
        struct interval offset = {0, 0, -(int64_t)parsed.offset_minutes * 60 * US_PER_SECOND};
        enum status moved = temporal_add_interval(parsed.packed, &offset, packed_out);
        return moved == STATUS_OK ? status : STATUS_INVALID;
    }
    default: {
        int64_t us, number = split_number(c, &us);
        enum status status =
            us < 0 ? STATUS_INVALID : temporal_from_number(number, flags, packed_out);
        const bool has_time = number == 0 || number > 99991231;
        return status == STATUS_OK && has_time ? temporal_add_fraction(*packed_out, us, packed_out)
                                               : status;
    }
    }
}

static enum status to_date_time(const struct conversion *c, struct value *out) {
    int64_t packed;
    enum status status = date_time_of(c, &packed);
    const bool is_rounded =
        c->type->kind != COLUMN_DATE || c->options->temporal_flags & TEMPORAL_ROUND_DATE;
    if (is_rounded && (status == STATUS_OK || status == STATUS_TRUNCATED)) {
        enum status rounded =
            temporal_round_date_time(packed, c->type->scale, c->options->temporal_flags, &packed);
        if (rounded != STATUS_OK) status = rounded;
    }
    if (status != STATUS_OK && status != STATUS_TRUNCATED) packed = 0;
    *out = value_of_temporal(VALUE_DATETIME, packed, c->type->scale);
    return status;
}

static enum status to_date(const struct conversion *c, struct value *out) {
    enum status status = to_date_time(c, out);
    *out = value_of_temporal(VALUE_DATE, temporal_date_of(out->i), 0);
    return status; /* The time of day is dropped without a warning. MySQL reports it as a note. */
}

static enum status to_timestamp(const struct conversion *c, struct value *out) {
    *out = value_of_temporal(VALUE_TIMESTAMP, 0, c->type->scale);
    struct value date_time;
    enum status status = to_date_time(c, &date_time);
    if ((status != STATUS_OK && status != STATUS_TRUNCATED) || date_time.i == 0) return status;
    struct date_time t = temporal_unpack(date_time.i);
    if (t.month == 0 || t.day == 0) return STATUS_INVALID;
    int64_t us = temporal_to_epoch_us(date_time.i);
    if (us < TIMESTAMP_US_MIN || us > TIMESTAMP_US_MAX) return STATUS_OUT_OF_RANGE;
    out->i = us;
    return status;
}

static enum status to_time(const struct conversion *c, struct value *out) {
    int64_t us = 0, fraction;
    enum status status = STATUS_OK;
    uint32_t flags = c->options->temporal_flags;
    switch (c->value->kind) {
    case VALUE_TIME: us = c->value->i; break;
    case VALUE_DATE: break;
    case VALUE_DATETIME: us = temporal_time_of(c->value->i); break;
    case VALUE_TIMESTAMP: us = c->value->i % US_PER_DAY; break;
    case VALUE_JSON:
    case VALUE_STRING:
        status = c->value->kind == VALUE_JSON && !is_json_time(c->value)
                     ? STATUS_INVALID
                     : temporal_parse_time(value_scalar_text(c->value), FSP_MAX, flags, &us);
        break;
    default:
        status = temporal_time_from_number(split_number(c, &fraction), &us);
        if (status == STATUS_OK && llabs(us + fraction) > TIME_US_MAX) status = STATUS_OUT_OF_RANGE;
        if (status == STATUS_OK) us += fraction;
    }
    *out = value_of_temporal(VALUE_TIME, temporal_round_time(us, c->type->scale, flags),
                             c->type->scale);
    return status;
}

static enum status to_year(const struct conversion *c, struct value *out) {
    uint64_t year = 0;
    enum status status;
    int64_t number = 0;
    if (c->value->kind >= VALUE_DATE && c->value->kind <= VALUE_TIMESTAMP) {
        int64_t packed;
        status = date_time_of(c, &packed);
        if (status == STATUS_OK) {
            status = temporal_year_of(temporal_unpack(packed).year, YEAR_OF_NUMBER, &year);
        }
    } else {
        const struct value whole = without_real_fraction(c->value);
        status = value_to_int(&whole, &number);
        bool is_text = c->value->kind == VALUE_STRING;
        bool four_zeros = is_text && number == 0 && c->value->size == 4;
        if (status == STATUS_OK || status == STATUS_TRUNCATED) {
            enum status legal = temporal_year_of(
                number, is_text && !four_zeros ? YEAR_OF_TEXT : YEAR_OF_NUMBER, &year);
            if (legal != STATUS_OK) status = legal;
        }
    }
    *out = (struct value){.kind = VALUE_YEAR, .u = year};
    return status;
}

/* --- JSON --- */

/* Converts a value for a JSON column. A string is parsed as JSON text, and any other value becomes
 * a scalar document. */
static enum status to_json(const struct conversion *c, struct value *out) {
    *out = *c->value;
    if (c->value->kind == VALUE_JSON) return STATUS_OK;
    *out = column_type_zero(c->type);
    struct json json;
    if (c->value->kind == VALUE_STRING) {
        uint8_t from = collation_charset(c->value->collation)->id;
        if (from == CHARSET_BINARY) return STATUS_INVALID;
        struct slice text;
        struct json_reading reading = {0};
        enum status status =
            charset_convert(from, CHARSET_UTF8MB4, value_slice(c->value), c->arena, &text);
        if (status == STATUS_OK) status = json_read(text, c->arena, &reading, &json);
        if (status == STATUS_OK) *out = json_value(&json, c->arena);
        if (status == STATUS_OK && reading.has_long_key) return STATUS_OUT_OF_RANGE;
        return status == STATUS_OK ? STATUS_OK : STATUS_INVALID;
    }
    json = json_of_value(c->value, c->arena);
    *out = json_value(&json, c->arena);
    return STATUS_OK;
}

/* --- entry points --- */

enum status value_convert(const struct value *value, const struct column_type *type,
                          const struct convert_options *options, struct arena *arena,
                          struct value *out) {
    static const struct convert_options no_options;
    const struct value given = *value; /* `out` may be the same object. */
    struct conversion c = {&given, type, options == NULL ? &no_options : options, arena};
    if (value->kind == VALUE_NULL || type->kind == COLUMN_NULL) {
        *out = value_null();
        return STATUS_OK;
    }
    if (column_kind_is_integer(type->kind)) return to_integer(&c, out);
    if (column_type_is_vector(type)) return to_vector(&c, out);
    if (column_kind_is_string(type->kind)) return to_string(&c, out);
    switch (type->kind) {
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE: return to_double(&c, out);
    case COLUMN_DECIMAL: return to_decimal(&c, out);
    case COLUMN_DATE: return to_date(&c, out);
    case COLUMN_TIME: return to_time(&c, out);
    case COLUMN_DATETIME: return to_date_time(&c, out);
    case COLUMN_TIMESTAMP: return to_timestamp(&c, out);
    case COLUMN_YEAR: return to_year(&c, out);
    case COLUMN_BIT: return to_bit(&c, out);
    case COLUMN_ENUM: return to_enum(&c, out);
    case COLUMN_SET: return to_set(&c, out);
    case COLUMN_JSON: return to_json(&c, out);
    default: return STATUS_UNSUPPORTED;
    }
}

bool column_takes_names(const struct column_type *to, const struct column_type *from) {
    if (from->member_count == 0 || column_kind_is_numeric(to->kind)) return false;
    if (from->kind != to->kind || from->member_count != to->member_count) return true;
    for (uint32_t i = 0; i < from->member_count && from->members != to->members; i++)
        if (!slice_equal(from->members[i], to->members[i])) return true;
    return false;
}

/* --- testing whether a value needs no conversion --- */

static bool integer_fits(const struct value *value, const struct column_type *type) {
    if (value->kind == VALUE_UINT) return value->u <= column_type_int_max(type);
    if (value->kind != VALUE_INT) return false;
    if (value->i < 0) return value->i >= column_type_int_min(type);
    return (uint64_t)value->i <= column_type_int_max(type);
}

static bool decimal_fits(const struct value *value, const struct column_type *type) {
    static const int64_t limits[DECIMAL_INLINE_PRECISION + 1] = {
        INT64_C(1),
        INT64_C(10),
        INT64_C(100),
        INT64_C(1000),
        INT64_C(10000),
        INT64_C(100000),
        INT64_C(1000000),
        INT64_C(10000000),
        INT64_C(100000000),
        INT64_C(1000000000),
        INT64_C(10000000000),
        INT64_C(100000000000),
        INT64_C(1000000000000),
        INT64_C(10000000000000),
        INT64_C(100000000000000),
        INT64_C(1000000000000000),
        INT64_C(10000000000000000),
        INT64_C(100000000000000000),
        INT64_C(1000000000000000000),
    };
    if (value->kind != VALUE_DECIMAL || value->scale != type->scale) return false;
    if (value->size == 0) {
        if (type->precision > DECIMAL_INLINE_PRECISION) return true;
        return value->i < limits[type->precision] && value->i > -limits[type->precision];
    }
    return type->precision > DECIMAL_INLINE_PRECISION &&
           decimal_digits(value->decimal) <= type->precision;
}

/* Returns whether the string has the same bytes in `charset` as in its own character set. */
static bool charset_fits(const struct value *value, uint8_t charset) {
    uint8_t given = collation_charset(value->collation)->id;
    if (given == charset) return true;
    if (charset == CHARSET_BINARY) return !charset_is_recoded(given);
    if (charset == CHARSET_SWE7 || (given == CHARSET_BINARY && charset_is_recoded(charset)))
        return false;
    if (given == CHARSET_UTF8MB3 && charset == CHARSET_UTF8MB4) return true;
    return charset_check(CHARSET_ASCII, value_slice(value)) == value->size;
}

static bool string_fits(const struct value *value, const struct column_type *type) {
    if (value->kind != VALUE_STRING) return false;
    if (type->kind == COLUMN_BINARY) return value->size == type->length;
    uint8_t charset = collation_charset(type->collation)->id;
    if (!charset_fits(value, charset)) return false;
    if (column_kind_is_blob(type->kind))
        return charset_size(charset, value_slice(value)) <= column_type_bytes_max(type);
    bool has_space = value->size > 0 && value->bytes[value->size - 1] == ' ';
    /* CHAR columns store no trailing spaces. */
    if (type->kind == COLUMN_CHAR && has_space) return false;
    if (value->size <= type->length) return true;
    return charset_length(charset, value_slice(value)) <= type->length;
}

static bool real_fits(const struct value *value, const struct column_type *type) {
    if (!isfinite(value->d) || (value->d < 0 && column_type_is_unsigned(type))) return false;
    return fabs(value->d) <= real_kept(type, real_max(type)) &&
           real_kept(type, real_round(type, value->d)) == value->d;
}

bool value_fits(const struct value *value, const struct column_type *type) {
    if (value->kind == VALUE_NULL) return column_type_is_nullable(type);
    if (column_kind_is_integer(type->kind)) return integer_fits(value, type);
    if (column_kind_is_string(type->kind)) return string_fits(value, type);
    if (type->kind == COLUMN_DECIMAL) return decimal_fits(value, type);
    if (value->kind != column_type_value_kind(type)) return false;
    switch (type->kind) {
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE: return real_fits(value, type);
    case COLUMN_DATE:
        return temporal_packed_valid(value->i) && temporal_date_of(value->i) == value->i;
    case COLUMN_DATETIME: {
        int64_t cut = 0;
        enum status status =
            temporal_round_date_time(value->i, type->scale, TEMPORAL_TRUNCATE_FRACTION, &cut);
        return status == STATUS_OK && temporal_packed_valid(value->i) && cut == value->i;
    }
    case COLUMN_TIME:
        return value->i <= TIME_US_MAX && value->i >= -TIME_US_MAX &&
               temporal_round_time(value->i, type->scale, TEMPORAL_TRUNCATE_FRACTION) == value->i;
    case COLUMN_TIMESTAMP:
        return value->i >= 0 && value->i <= TIMESTAMP_US_MAX &&
               temporal_round_time(value->i % US_PER_SECOND, type->scale,
                                   TEMPORAL_TRUNCATE_FRACTION) == value->i % US_PER_SECOND;
    case COLUMN_YEAR: return value->u == 0 || (value->u >= YEAR_MIN && value->u <= YEAR_MAX);
    case COLUMN_BIT: return value->u <= UINT64_MAX >> (64 - type->length);
    case COLUMN_ENUM: return value->u <= type->member_count;
    case COLUMN_SET: return value->u <= UINT64_MAX >> (64 - type->member_count);
    default: return true; /* the column is of type JSON */
    }
}
