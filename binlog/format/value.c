/* value.c: the values of row images, which have the form in which MySQL stores its fields.
 *
 *   integers, FLOAT, DOUBLE, ENUM, SET   little endian
 *   BIT        big endian
 *   DECIMAL    groups of nine digits in 4 bytes, big endian, counted from the point outwards. A
 *              negative number has all bits inverted. The first bit is then inverted once more.
 *   YEAR       1 byte: the year - 1900, or 0
 *   DATE       3 bytes, little endian: | year: 15 | month: 4 | day: 5 |
 *   DATETIME   5 bytes, big endian: a 1 bit and the upper part of temporal_pack; then the fraction
 *   TIMESTAMP  4 bytes, big endian: the seconds since 1970; then the fraction
 *   TIME       | hour: 10 | minute: 6 | second: 6 | fraction |, signed, plus half of its range
 *   strings    a length of 1 to 4 bytes, then the bytes in the column's character set
 *
 * A fraction has one byte for every two digits of the column's precision. A geometry is a string
 * of an SRID and well-known binary, as in Tessera. json_encode.c describes JSON.
 */
#include <math.h>

#include "binlog/format/private.h"
#include "row/type/temporal.h"

#define YEAR_BASE        1900
#define DATETIME_BYTES   5
#define DATETIME_OFFSET  (UINT64_C(1) << 39)
#define TIME_BYTES       3
#define MICROSECOND_BITS 24
#define MICROSECOND_MASK ((UINT64_C(1) << MICROSECOND_BITS) - 1)

/* ---- DECIMAL ---- */

/* A computed number in a JSON document keeps its leading zeros, up to MySQL's nine groups. */
#define COMPUTED_DIGITS_MAX (9 * DECIMAL_GROUP_DIGITS)

void decimal_binary_encode(const struct decimal *decimal, uint32_t precision, struct buffer *out) {
    buffer_reserve(out, DECIMAL_PACKED_BYTES_MAX);
    out->size += decimal_pack(decimal, precision, out->data + out->size);
}

struct decimal decimal_binary_decode(struct reader *reader, uint32_t precision, uint32_t scale) {
    struct decimal decimal = {0};
    if (precision > COMPUTED_DIGITS_MAX || scale > precision || reader_left(reader) == 0) {
        reader_fail(reader);
        return decimal;
    }
    const bool is_negative = *reader->at < 0x80;
    uint8_t text[COMPUTED_DIGITS_MAX + 2] = {is_negative ? '-' : '+'};
    size_t size = 1;
    for (uint32_t at = 0; at < precision;) {
        const uint32_t count = decimal_group_digits(at, precision, scale);
        const uint32_t bits = 8u * decimal_packed_bytes(count);
        uint64_t group = read_be(reader, decimal_packed_bytes(count));
        if (at == 0) group ^= (UINT64_C(1) << bits) / 2;
        if (is_negative) group ^= (UINT64_C(1) << bits) - 1;
        if (at == precision - scale) text[size++] = '.';
        for (uint32_t i = count; i > 0; i--, group /= 10)
            text[size + i - 1] = (uint8_t)('0' + group % 10);
        if (group != 0) reader_fail(reader);
        size += count;
        at += count;
    }
    const enum status status = decimal_from_text(slice_of(text, size), &decimal);
    if (status != STATUS_OK && status != STATUS_TRUNCATED) reader_fail(reader);
    return decimal;
}

static enum status encode_decimal(const struct binlog_column *column, const struct value *value,
                                  struct buffer *out) {
    const struct decimal given = value_decimal(value);
    struct decimal fitted = given;
    if (given.scale != column->scale &&
        decimal_fit(&given, column->precision, column->scale, &fitted) != STATUS_OK)
        return STATUS_CORRUPT;
    decimal_binary_encode(&fitted, column->precision, out);
    return STATUS_OK;
}

/* ---- dates and times ---- */

static size_t fraction_bytes(const struct binlog_column *column) {
    return (column->scale + 1u) / 2;
}

/* Returns the microseconds in one unit of the column's fraction. */
static uint64_t fraction_unit(const struct binlog_column *column) {
    static const uint32_t units[] = {1000000, 10000, 100, 1};
    return units[fraction_bytes(column)];
}

static void put_fraction(const struct binlog_column *column, uint64_t us, struct buffer *out) {
    put_be(out, us / fraction_unit(column), fraction_bytes(column));
}

static uint64_t read_fraction(const struct binlog_column *column, struct reader *reader) {
    const uint64_t us = read_be(reader, fraction_bytes(column)) * fraction_unit(column);
    if (us >= US_PER_SECOND) reader_fail(reader);
    return us;
}

static int64_t time_pack(int64_t us) {
    const int64_t magnitude = us < 0 ? -us : us, seconds = magnitude / US_PER_SECOND;
    const int64_t clock = seconds / 3600 << 12 | seconds / 60 % 60 << 6 | seconds % 60;
    const int64_t packed = clock << MICROSECOND_BITS | magnitude % US_PER_SECOND;
    return us < 0 ? -packed : packed;
}

bool time_unpack(int64_t packed, int64_t *us_out) {
    const uint64_t magnitude = packed < 0 ? -(uint64_t)packed : (uint64_t)packed;
    const uint64_t clock = magnitude >> MICROSECOND_BITS;
    const uint64_t seconds = (clock >> 12) * 3600 + (clock >> 6 & 63) * 60 + (clock & 63);
    const uint64_t us = seconds * US_PER_SECOND + (magnitude & MICROSECOND_MASK);
    if (us > TIME_US_MAX) return false;
    *us_out = packed < 0 ? -(int64_t)us : (int64_t)us;
    return time_pack(*us_out) == packed;
}

static void encode_time(const struct binlog_column *column, int64_t us, struct buffer *out) {
    const size_t size = TIME_BYTES + fraction_bytes(column);
    const uint64_t packed = (uint64_t)time_pack(us < 0 ? -us : us);
    const uint64_t magnitude = packed >> MICROSECOND_BITS << 8 * fraction_bytes(column) |
                               (packed & MICROSECOND_MASK) / fraction_unit(column);
    const uint64_t zero = UINT64_C(1) << (8 * size - 1);
    put_be(out, us < 0 ? zero - magnitude : zero + magnitude, size);
}

static int64_t decode_time(const struct binlog_column *column, struct reader *reader) {
    const size_t size = TIME_BYTES + fraction_bytes(column), bits = 8 * fraction_bytes(column);
    const uint64_t zero = UINT64_C(1) << (8 * size - 1), stored = read_be(reader, size);
    const uint64_t magnitude = stored < zero ? zero - stored : stored - zero;
    const uint64_t fraction = (magnitude & ((UINT64_C(1) << bits) - 1)) * fraction_unit(column);
    int64_t us = 0;
    if (!time_unpack((int64_t)(magnitude >> bits << MICROSECOND_BITS | fraction), &us))
        reader_fail(reader);
    return stored < zero ? -us : us;
}

static void encode_date(int64_t packed, struct buffer *out) {
    const struct date_time date = temporal_unpack(packed);
    put_le(out, date.year << 9 | date.month << 5 | date.day, 3);
}

static int64_t checked_date(struct reader *reader, uint64_t packed) {
    if (packed > INT64_MAX || !temporal_packed_valid((int64_t)packed)) reader_fail(reader);
    return (int64_t)packed;
}

static int64_t decode_date(struct reader *reader) {
    const uint32_t bits = reader_u24(reader);
    const struct date_time date = {.year = bits >> 9, .month = bits >> 5 & 15, .day = bits & 31};
    if (date.month > 12) reader_fail(reader);
    return checked_date(reader, (uint64_t)temporal_pack(&date));
}

static int64_t decode_datetime(const struct binlog_column *column, struct reader *reader) {
    const uint64_t whole = read_be(reader, DATETIME_BYTES) ^ DATETIME_OFFSET;
    return checked_date(reader, whole << MICROSECOND_BITS | read_fraction(column, reader));
}

static int64_t decode_timestamp(const struct binlog_column *column, struct reader *reader) {
    const uint64_t seconds = read_be(reader, 4);
    const uint64_t us = seconds * US_PER_SECOND + read_fraction(column, reader);
    if (us > TIMESTAMP_US_MAX) reader_fail(reader);
    return (int64_t)us;
}

/* ---- strings ---- */

struct slice string_native(uint16_t collation, struct slice text, struct arena *arena) {
    const uint8_t charset = collation_charset(collation)->id;
    if (!charset_is_recoded(charset)) return text;
    struct slice bytes;
    const enum status status = charset_convert(charset, CHARSET_BINARY, text, arena, &bytes);
    CHECK(status == STATUS_OK);
    return bytes;
}

static size_t length_bytes(const struct binlog_column *column) {
    const bool is_short = column->type == MYSQL_TYPE_STRING || column->type == MYSQL_TYPE_VARCHAR;
    return !is_short ? column->size : column->size <= UINT8_MAX ? 1 : 2;
}

struct slice value_read_bytes(const struct binlog_column *column, struct reader *reader) {
    const uint64_t size = read_le(reader, length_bytes(column));
    return reader_take(reader, size);
}

static enum status encode_string(const struct binlog_column *column, const struct value *value,
                                 struct arena *scratch, struct buffer *out) {
    struct slice bytes = value_slice(value);
    if (column->collation != 0) bytes = string_native(column->collation, bytes, scratch);
    /* MySQL leaves out the padding of a BINARY. Tessera stores none for a CHAR. */
    if (column->type == MYSQL_TYPE_STRING && column->collation == COLLATION_BINARY) {
        while (bytes.size > 0 && bytes.data[bytes.size - 1] == 0) bytes.size--;
    }
    if (bytes.size >> 8 * length_bytes(column) != 0) return STATUS_TOO_LARGE;
    put_le(out, bytes.size, length_bytes(column));
    buffer_append(out, bytes);
    return STATUS_OK;
}

static enum status decode_string(const struct binlog_column *column, struct reader *reader,
                                 struct arena *arena, struct value *value_out) {
    struct slice text = value_read_bytes(column, reader);
    const bool is_bytes = column->collation == 0 || column->type == MYSQL_TYPE_GEOMETRY;
    const struct collation *collation =
        collation_find(is_bytes ? COLLATION_BINARY : column->collation);
    if (collation == NULL) return STATUS_UNSUPPORTED;
    if (column->type == MYSQL_TYPE_STRING && column->collation == COLLATION_BINARY &&
        text.size < column->size) {
        uint8_t *padded = arena_alloc_zeroed(arena, column->size);
        if (text.size > 0) memcpy(padded, text.data, text.size);
        text = slice_of(padded, column->size);
    }
    if (charset_is_recoded(collation->charset) &&
        charset_convert(CHARSET_BINARY, collation->charset, text, arena, &text) != STATUS_OK)
        return STATUS_CORRUPT;
    if (text.size > UINT32_MAX) return STATUS_CORRUPT;
    *value_out = value_of_string(text, collation->id);
    return STATUS_OK;
}

static enum status encode_json(const struct value *value, struct arena *scratch,
                               struct buffer *out) {
    put_le(out, 0, 4);
    const size_t start = out->size;
    const enum status status = json_binary_encode(value_slice(value), scratch, out);
    store_le32(out->data + start - 4, (uint32_t)(out->size - start));
    return status;
}

static enum status decode_json(struct slice bytes, struct arena *arena, struct value *value_out) {
    struct json json;
    const enum status status = json_binary_decode(bytes, arena, &json);
    return status == STATUS_OK ? json_binary_store(&json, arena, value_out) : status;
}

/* ---- numbers ---- */

static void encode_float(double number, struct buffer *out) {
    const float narrow = (float)number;
    buffer_append(out, slice_of(&narrow, sizeof narrow));
}

static struct value decode_real(const struct binlog_column *column, struct reader *reader) {
    struct value value = value_of_double(0);
    if (column->type == MYSQL_TYPE_FLOAT) {
        const uint32_t bits = reader_u32(reader);
        float narrow;
        memcpy(&narrow, &bits, sizeof narrow);
        value.kind = VALUE_FLOAT;
        value.d = narrow;
    } else {
        value.u = reader_u64(reader);
    }
    if (!isfinite(value.d)) reader_fail(reader);
    return value;
}

static struct value decode_integer(const struct binlog_column *column, struct reader *reader) {
    const size_t size = integer_bytes(column->type);
    CHECK(size > 0);
    const uint64_t bits = read_le(reader, size), sign = UINT64_C(1) << (8 * size - 1);
    if (column->is_unsigned == BINLOG_ON) return value_of_uint(bits);
    return value_of_int((int64_t)((bits ^ sign) - sign));
}

/* ---- any type ---- */

enum status binlog_value_encode(const struct binlog_column *column, const struct value *value,
                                struct arena *scratch, struct buffer *out) {
    switch (column->type) {
    case MYSQL_TYPE_STRING:
    case MYSQL_TYPE_VARCHAR:
    case MYSQL_TYPE_BLOB:
    case MYSQL_TYPE_GEOMETRY: return encode_string(column, value, scratch, out);
    case MYSQL_TYPE_JSON: return encode_json(value, scratch, out);
    case MYSQL_TYPE_NEWDECIMAL: return encode_decimal(column, value, out);
    case MYSQL_TYPE_FLOAT: encode_float(value->d, out); break;
    case MYSQL_TYPE_DOUBLE: put_le(out, value->u, sizeof(double)); break;
    case MYSQL_TYPE_BIT: put_be(out, value->u, bitmap_bytes(column->precision)); break;
    case MYSQL_TYPE_ENUM:
    case MYSQL_TYPE_SET: put_le(out, value->u, column->size); break;
    case MYSQL_TYPE_YEAR: put_le(out, value->u == 0 ? 0 : value->u - YEAR_BASE, 1); break;
    case MYSQL_TYPE_DATE: encode_date(value->i, out); break;
    case BINLOG_TYPE_TIME2: encode_time(column, value->i, out); break;
    case BINLOG_TYPE_DATETIME2:
        put_be(out, value->u >> MICROSECOND_BITS | DATETIME_OFFSET, DATETIME_BYTES);
        put_fraction(column, value->u & MICROSECOND_MASK, out);
        break;
    case BINLOG_TYPE_TIMESTAMP2:
        put_be(out, value->u / US_PER_SECOND, 4);
        put_fraction(column, value->u % US_PER_SECOND, out);
        break;
    default: put_le(out, value->u, integer_bytes(column->type)); break;
    }
    return STATUS_OK;
}

static struct value decode_fixed(const struct binlog_column *column, struct reader *reader,
                                 struct arena *arena) {
    const uint8_t fsp = column->scale;
    switch (column->type) {
    case MYSQL_TYPE_FLOAT:
    case MYSQL_TYPE_DOUBLE: return decode_real(column, reader);
    case MYSQL_TYPE_NEWDECIMAL: {
        const struct decimal decimal =
            decimal_binary_decode(reader, column->precision, column->scale);
        return value_of_decimal(&decimal, arena);
    }
    case MYSQL_TYPE_BIT: {
        const uint32_t size = (uint32_t)bitmap_bytes(column->precision);
        return (struct value){.kind = VALUE_BIT, .size = size, .u = read_be(reader, size)};
    }
    case MYSQL_TYPE_ENUM:
        return (struct value){.kind = VALUE_ENUM, .u = read_le(reader, column->size)};
    case MYSQL_TYPE_SET:
        return (struct value){.kind = VALUE_SET, .u = read_le(reader, column->size)};
    case MYSQL_TYPE_YEAR: {
        const uint64_t year = reader_u8(reader);
        return (struct value){.kind = VALUE_YEAR, .u = year == 0 ? 0 : year + YEAR_BASE};
    }
    case MYSQL_TYPE_DATE: return value_of_temporal(VALUE_DATE, decode_date(reader), 0);
    case BINLOG_TYPE_TIME2: return value_of_temporal(VALUE_TIME, decode_time(column, reader), fsp);
    case BINLOG_TYPE_DATETIME2:
        return value_of_temporal(VALUE_DATETIME, decode_datetime(column, reader), fsp);
    case BINLOG_TYPE_TIMESTAMP2:
        return value_of_temporal(VALUE_TIMESTAMP, decode_timestamp(column, reader), fsp);
    default: return decode_integer(column, reader);
    }
}

enum status binlog_value_decode(const struct binlog_column *column, struct reader *reader,
                                struct arena *arena, struct value *value_out) {
    enum status status = STATUS_OK;
    if (column->type == MYSQL_TYPE_JSON) {
        status = decode_json(value_read_bytes(column, reader), arena, value_out);
    } else if (column_is_string(column) || column->type == MYSQL_TYPE_GEOMETRY) {
        status = decode_string(column, reader, arena, value_out);
    } else {
        *value_out = decode_fixed(column, reader, arena);
    }
    return reader->failed ? STATUS_CORRUPT : status;
}
