/* parameter.c: decoding of statement parameters and query attributes from the binary protocol.
 *
 * COM_STMT_EXECUTE: | [count] | null map (count + 7) / 8 | types follow 1 | [types] | values |
 *             types: of each | type 1 | flags 1, 0x80: unsigned | [name] |
 * COM_QUERY:        | null map | 1 | types with names | values |      the count came before
 *
 * A client that has negotiated query attributes sends the count and the names. The count covers the
 * placeholders and then the attributes. The flag CURSOR_COUNT_AVAILABLE matters only for a
 * statement without placeholders, where it announces that attributes follow. A client sends the
 * types only with the first execution or when they change, so the prepared statement remembers
 * them.
 *
 *   (PARAMETER-1) No size in a packet is trusted. All reads go through a struct reader, and a count
 *       is bounded before memory is allocated for it.
 *   (PARAMETER-2) A date that has an offset from UTC, or is not in the calendar, is passed on as
 *       text, to which the SQL layer applies the session's time zone and SQL mode. A month or day
 *       of zero counts as part of the calendar here.
 *   (PARAMETER-3) Only the types that MySQL 8.4 accepts are read. The size of any other value is
 *       unknown, and a wrong guess would shift all later values.
 *   (PARAMETER-4) No NaN or infinity is passed on, because the SQL layer and the messages to the
 *       shards rely on finite numbers.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>

#include "protocol/mysql/connection.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "row/type/value.h"

#define UNSIGNED_BIT     0x8000
#define NULL_MAP_SIZE(n) (((size_t)(n) + 7) / 8)

/* ---- Wire types ---- */

enum encoding {
    ENCODING_UNKNOWN,
    ENCODING_NULL, /* The type is valid only together with the parameter's bit in the null map. */
    ENCODING_INTEGER,
    ENCODING_REAL,
    ENCODING_DECIMAL,
    ENCODING_DATE,
    ENCODING_DATETIME,
    ENCODING_TIME,
    ENCODING_TEXT,
    ENCODING_BYTES,
};

struct wire_type {
    uint8_t encoding;
    uint8_t size; /* The size of a value, or 0 if each value begins with its length. */
};

static const struct wire_type wire_types[UINT8_MAX + 1] = {
    [MYSQL_TYPE_NULL] = {ENCODING_NULL, 0},
    [MYSQL_TYPE_INT24] = {ENCODING_NULL, 0}, /* MySQL accepts this type only for a NULL. */
    [MYSQL_TYPE_TINY] = {ENCODING_INTEGER, 1},
    [MYSQL_TYPE_SHORT] = {ENCODING_INTEGER, 2},
    [MYSQL_TYPE_LONG] = {ENCODING_INTEGER, 4},
    [MYSQL_TYPE_LONGLONG] = {ENCODING_INTEGER, 8},
    [MYSQL_TYPE_FLOAT] = {ENCODING_REAL, 4},
    [MYSQL_TYPE_DOUBLE] = {ENCODING_REAL, 8},
    [MYSQL_TYPE_DECIMAL] = {ENCODING_DECIMAL, 0},
    [MYSQL_TYPE_NEWDECIMAL] = {ENCODING_DECIMAL, 0},
    [MYSQL_TYPE_DATE] = {ENCODING_DATE, 0},
    [MYSQL_TYPE_DATETIME] = {ENCODING_DATETIME, 0},
    [MYSQL_TYPE_TIMESTAMP] = {ENCODING_DATETIME, 0},
    [MYSQL_TYPE_TIME] = {ENCODING_TIME, 0},
    [MYSQL_TYPE_VARCHAR] = {ENCODING_TEXT, 0},
    [MYSQL_TYPE_JSON] = {ENCODING_TEXT, 0},
    [MYSQL_TYPE_VAR_STRING] = {ENCODING_TEXT, 0},
    [MYSQL_TYPE_STRING] = {ENCODING_TEXT, 0},
    [MYSQL_TYPE_TINY_BLOB] = {ENCODING_BYTES, 0},
    [MYSQL_TYPE_MEDIUM_BLOB] = {ENCODING_BYTES, 0},
    [MYSQL_TYPE_LONG_BLOB] = {ENCODING_BYTES, 0},
    [MYSQL_TYPE_BLOB] = {ENCODING_BYTES, 0},
    [MYSQL_TYPE_VECTOR] = {ENCODING_BYTES, 0},
};

/* Looks up the two bytes that a client sends as a parameter's type (PARAMETER-3). */
static struct wire_type wire_type_of(uint16_t code) {
    unsigned type = code & ~(unsigned)UNSIGNED_BIT;
    return type <= UINT8_MAX ? wire_types[type] : (struct wire_type){ENCODING_UNKNOWN, 0};
}

static bool wire_type_has_values(struct wire_type type) {
    return type.encoding != ENCODING_UNKNOWN && type.encoding != ENCODING_NULL;
}

static struct slice take_value(struct reader *reader, struct wire_type type) {
    return type.size > 0 ? reader_take(reader, type.size) : reader_lenenc_slice(reader);
}

/* ---- One value ---- */

/* The context for decoding the values of one command. */
struct parameter_reader {
    struct reader *reader;
    struct arena *arena;
    uint16_t collation;
    bool is_attribute; /* MySQL prints its time with all digits, and its offset as in +2:00. */
};

/* Decodes a little-endian integer, and extends its sign unless its type is unsigned. */
static struct value decode_integer(struct slice bytes, uint16_t type) {
    uint64_t bits = 0;
    memcpy(&bits, bytes.data, bytes.size);
    if (type & UNSIGNED_BIT) return value_of_uint(bits);
    size_t shift = 64 - 8 * bytes.size;
    return value_of_int((int64_t)(bits << shift) >> shift);
}

/* Decodes a FLOAT or a DOUBLE. As in MySQL, both become a DOUBLE. An infinity becomes the text of a
 * number that overflows, which compares like it and cannot be stored as a number (PARAMETER-4). */
static struct value decode_real(struct parameter_reader *from, struct slice bytes) {
    double number;
    if (bytes.size == sizeof(float)) {
        float narrow;
        memcpy(&narrow, bytes.data, sizeof narrow);
        number = (double)narrow;
    } else {
        memcpy(&number, bytes.data, sizeof number);
    }
    if (isfinite(number)) return value_of_double(number);
    if (isnan(number)) reader_fail(from->reader);
    /* The text has no exponent, because a conversion to an integer would stop before it. */
    const size_t size = DBL_MAX_10_EXP + 2;
    uint8_t *text = memset(arena_alloc(from->arena, size), '9', size);
    if (number < 0) text[0] = '-';
    return value_of_string(slice_of(text, size), from->collation);
}

/* Decodes a DECIMAL, which is sent as a string. An invalid one stays a string, so that the
 * statement reports the usual conversion error or warning. */
static struct value decode_decimal(const struct parameter_reader *from, struct slice text) {
    struct decimal decimal;
    double number;
    enum status status = decimal_from_text(text, &decimal);
    /* A well-formed number is only rounded if it has more places than a DECIMAL. */
    if (status == STATUS_TRUNCATED) status = text_to_double(text, &number);
    if (status != STATUS_OK) return value_of_string(text, from->collation);
    return value_of_decimal(&decimal, from->arena);
}

/* Spells out a date or datetime and its offset in minutes, which may be TEMPORAL_OFFSET_NONE
 * (PARAMETER-2). */
static struct value date_time_as_text(const struct parameter_reader *from, enum value_kind kind,
                                      const struct date_time *t, int32_t offset) {
    char time[40] = "", fraction[16] = "", zone[24] = "", text[128];
    if (kind != VALUE_DATE)
        snprintf(time, sizeof time, " %02u:%02u:%02u", t->hour, t->minute, t->second);
    if (t->microsecond != 0 || (from->is_attribute && kind != VALUE_DATE))
        snprintf(fraction, sizeof fraction, ".%06u", t->microsecond);
    if (offset != TEMPORAL_OFFSET_NONE) {
        int32_t minutes = offset < 0 ? -offset : offset;
        snprintf(zone, sizeof zone, "%c%0*d:%02d", offset < 0 ? '-' : '+',
                 from->is_attribute ? 1 : 2, minutes / 60, minutes % 60);
    }
    snprintf(text, sizeof text, "%04u-%02u-%02u%s%s%s", t->year, t->month, t->day, time, fraction,
             zone);
    return value_of_string(arena_copy(from->arena, slice_of_text(text)), from->collation);
}

static bool date_time_exists(const struct date_time *t) {
    if (t->month > 12 || t->hour >= 24 || t->minute >= 60 || t->second >= 60) return false;
    return t->day <= (t->month == 0 ? 31 : temporal_days_in_month(t->year, t->month));
}

/* Decodes a date or datetime of 0, 4, 7, 11 or 13 bytes. The longer forms add the time of day, the
 * microseconds, and the offset from UTC in minutes. A DATE ignores these additions. */
static struct value decode_date_time(struct parameter_reader *from, struct slice bytes,
                                     enum value_kind kind) {
    struct reader fields = reader_of(bytes);
    struct date_time t = {0};
    if (reader_left(&fields) > 0) {
        t.year = reader_u16(&fields);
        t.month = reader_u8(&fields);
        t.day = reader_u8(&fields);
    }
    if (reader_left(&fields) > 0) {
        t.hour = reader_u8(&fields);
        t.minute = reader_u8(&fields);
        t.second = reader_u8(&fields);
    }
    if (reader_left(&fields) > 0) t.microsecond = reader_u32(&fields);
    int32_t offset = reader_left(&fields) > 0 ? (int16_t)reader_u16(&fields) : TEMPORAL_OFFSET_NONE;
    if (kind == VALUE_DATE) {
        t = (struct date_time){.year = t.year, .month = t.month, .day = t.day};
        offset = TEMPORAL_OFFSET_NONE;
    }
    /* Excess digits cannot be passed on as text, which would then spell another valid time. */
    bool has_excess = t.year > 9999 || t.microsecond >= US_PER_SECOND;
    if (fields.failed || reader_left(&fields) > 0 || has_excess) reader_fail(from->reader);
    if (!date_time_exists(&t) || offset != TEMPORAL_OFFSET_NONE)
        return date_time_as_text(from, kind, &t, offset);
    return value_of_temporal(kind, temporal_pack(&t), t.microsecond != 0 ? FSP_MAX : 0);
}

/* Decodes a time of 0, 8 or 12 bytes: the sign, days, hours, minutes and seconds, and then optional
 * microseconds. Some clients put whole days into the hours. As in MySQL, a time beyond the range of
 * TIME becomes the nearest one within it. */
static struct value decode_time(struct parameter_reader *from, struct slice bytes) {
    if (bytes.size == 0) return value_of_temporal(VALUE_TIME, 0, 0);
    struct reader fields = reader_of(bytes);
    bool is_negative = reader_u8(&fields) != 0;
    int64_t hours = (int64_t)reader_u32(&fields) * 24;
    hours += reader_u8(&fields);
    int64_t minute = reader_u8(&fields), second = reader_u8(&fields);
    int64_t us = reader_left(&fields) > 0 ? reader_u32(&fields) : 0;
    if (fields.failed || reader_left(&fields) > 0 || minute >= 60 || second >= 60 ||
        us >= US_PER_SECOND)
        reader_fail(from->reader);
    int64_t seconds = MIN(hours * 3600 + minute * 60 + second, TIME_US_MAX / US_PER_SECOND);
    int64_t time = MIN(seconds * US_PER_SECOND + us, TIME_US_MAX);
    return value_of_temporal(VALUE_TIME, is_negative ? -time : time, us != 0 ? FSP_MAX : 0);
}

static struct value decode_value(struct parameter_reader *from, uint16_t type, struct slice bytes) {
    switch ((enum encoding)wire_type_of(type).encoding) {
    case ENCODING_INTEGER: return decode_integer(bytes, type);
    case ENCODING_REAL: return decode_real(from, bytes);
    case ENCODING_DECIMAL: return decode_decimal(from, bytes);
    case ENCODING_DATE: return decode_date_time(from, bytes, VALUE_DATE);
    case ENCODING_DATETIME: return decode_date_time(from, bytes, VALUE_DATETIME);
    case ENCODING_TIME: return decode_time(from, bytes);
    case ENCODING_TEXT: return value_of_string(bytes, from->collation);
    case ENCODING_BYTES: return value_of_binary(bytes);
    case ENCODING_UNKNOWN:
    case ENCODING_NULL: break;
    }
    UNREACHABLE();
}

/* ---- Query attributes ---- */

static bool bit_is_set(struct slice map, size_t index) {
    return (map.data[index / 8] >> (index % 8) & 1) != 0;
}

/* Reads the start of a list up to its values. Returns a reader of the types and names. */
static struct reader take_named_types(struct reader *reader, uint64_t count,
                                      struct slice *nulls_out) {
    *nulls_out = reader_take(reader, NULL_MAP_SIZE(count));
    if (reader_u8(reader) == 0) reader_fail(reader);
    const struct reader types = *reader;
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        (void)reader_u16(reader);
        (void)reader_lenenc_slice(reader);
    }
    return types;
}

static struct slice take_typed_value(struct reader *reader, uint16_t type) {
    if (!wire_type_has_values(wire_type_of(type))) reader_fail(reader);
    return take_value(reader, wire_type_of(type));
}

void parameters_skip(struct reader *reader, uint64_t count) {
    if (count == 0 || reader->failed) return;
    struct slice nulls;
    struct reader types = take_named_types(reader, count, &nulls);
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        const uint16_t type = reader_u16(&types);
        (void)reader_lenenc_slice(&types);
        if (!bit_is_set(nulls, i)) (void)take_typed_value(reader, type);
    }
}

static struct value find_attribute(struct parameter_reader *from, uint64_t count,
                                   const struct parameter_binding *binding, struct slice name) {
    struct slice nulls;
    struct reader types = take_named_types(from->reader, count, &nulls);
    for (uint64_t i = 0; i < count && !from->reader->failed; i++) {
        const uint16_t type = reader_u16(&types);
        const bool is_it = slice_equal(reader_lenenc_slice(&types), name) && i >= binding->count;
        const bool is_long_data =
            i < binding->count && binding->long_data != NULL && binding->long_data[i] != 0;
        const bool is_sent = !is_long_data && !bit_is_set(nulls, i);
        const struct slice bytes = is_sent ? take_typed_value(from->reader, type) : SLICE_EMPTY;
        if (is_it)
            return is_sent && !from->reader->failed ? decode_value(from, type, bytes)
                                                    : value_null();
    }
    return value_null();
}

/* ---- Lists ---- */

/* Reads the number of values, which only a client with query attributes sends. */
static uint64_t read_count(const struct protocol *protocol, const struct client_command *command,
                           struct reader *reader, uint32_t placeholder_count) {
    if (!protocol_has(protocol, CAPABILITY_QUERY_ATTRIBUTES)) return placeholder_count;
    bool is_announced = (command->execute.flags & CURSOR_COUNT_AVAILABLE) != 0;
    if (placeholder_count == 0 && (!is_announced || reader_left(reader) == 0)) return 0;
    return reader_lenenc(reader);
}

/* Reads the types if the packet has them, and otherwise takes those of an earlier execution. A
 * parameter whose type was never sent can only be NULL. */
static void read_types(const struct protocol *protocol, struct reader *reader,
                       const struct parameter_binding *binding, struct parameter_list *list) {
    bool are_sent = reader_u8(reader) != 0;
    bool are_named = are_sent && protocol_has(protocol, CAPABILITY_QUERY_ATTRIBUTES);
    for (uint32_t i = 0; i < list->count; i++) {
        struct parameter *parameter = &list->items[i];
        *parameter = (struct parameter){.type = MYSQL_TYPE_NULL};
        if (i < binding->count && binding->has_types) parameter->type = binding->types[i];
        if (i < binding->count && binding->long_data != NULL)
            parameter->is_long_data = binding->long_data[i] != 0;
        if (are_sent) parameter->type = reader_u16(reader);
        if (are_named) parameter->name = reader_lenenc_slice(reader);
    }
}

static enum status read_values(struct parameter_reader *from, struct slice nulls,
                               struct parameter_list *list) {
    for (uint32_t i = 0; i < list->count && !from->reader->failed; i++) {
        struct parameter *parameter = &list->items[i];
        struct wire_type type = wire_type_of(parameter->type);
        if (parameter->is_long_data) {
            if (type.encoding != ENCODING_TEXT && type.encoding != ENCODING_BYTES)
                return STATUS_CORRUPT;
            parameter->value = decode_value(from, parameter->type, SLICE_EMPTY);
        } else if (bit_is_set(nulls, i)) {
            if (type.encoding == ENCODING_UNKNOWN) return STATUS_INVALID;
            parameter->value = value_null();
        } else {
            if (!wire_type_has_values(type)) return STATUS_INVALID;
            struct slice bytes = take_value(from->reader, type);
            if (from->reader->failed || bytes.size > UINT32_MAX) return STATUS_CORRUPT;
            parameter->value = decode_value(from, parameter->type, bytes);
        }
    }
    return from->reader->failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status protocol_decode_execute(const struct protocol *protocol,
                                    const struct client_command *command,
                                    struct parameter_binding *binding, struct arena *arena,
                                    struct parameter_list *list_out) {
    CHECK(command->kind == COMMAND_STMT_EXECUTE);
    CHECK(binding->count <= STATEMENT_PARAMETERS_MAX);
    struct reader reader = reader_of(command->execute.bytes);
    struct parameter_reader from = {&reader, arena, binding->collation, .is_attribute = false};
    uint64_t count = read_count(protocol, command, &reader, binding->count);
    *list_out = (struct parameter_list){0};
    /* Bound the client's count before memory is allocated for it (PARAMETER-1). */
    if (reader.failed || count > STATEMENT_PARAMETERS_MAX) return STATUS_CORRUPT;
    if (count < binding->count) return STATUS_INVALID;
    if (count == 0) return STATUS_OK;
    struct slice nulls = reader_take(&reader, NULL_MAP_SIZE(count));
    if (reader.failed) return STATUS_CORRUPT;
    list_out->count = (uint32_t)count;
    list_out->items = arena_array(arena, struct parameter, count);
    read_types(protocol, &reader, binding, list_out);
    if (reader.failed) return STATUS_CORRUPT;
    /* A client does not send the types again after an error, so they count even if a value is
     * refused. */
    for (uint32_t i = 0; i < binding->count; i++) binding->types[i] = list_out->items[i].type;
    binding->has_types = 1;
    return read_values(&from, nulls, list_out);
}

struct value protocol_find_attribute(const struct protocol *protocol,
                                     const struct client_command *command,
                                     const struct parameter_binding *binding, struct slice name,
                                     struct arena *arena) {
    const bool is_query = command->kind == COMMAND_QUERY;
    if (!protocol_has(protocol, CAPABILITY_QUERY_ATTRIBUTES) ||
        (!is_query && command->kind != COMMAND_STMT_EXECUTE))
        return value_null();
    struct reader reader = reader_of(is_query ? command->query.attributes : command->execute.bytes);
    struct parameter_reader from = {&reader, arena, binding->collation, .is_attribute = true};
    const uint64_t count =
        is_query ? reader_lenenc(&reader) : read_count(protocol, command, &reader, binding->count);
    if (is_query) (void)reader_lenenc(&reader); /* Skip the number of sets, which is 1. */
    if (count > STATEMENT_PARAMETERS_MAX) return value_null();
    const struct value value = find_attribute(&from, count, binding, name);
    return reader.failed ? value_null() : value;
}
