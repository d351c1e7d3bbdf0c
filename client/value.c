/* value.c: values in the binary protocol of prepared statements.
 *
 * DATETIME: | size 1 | year 2 | month | day | hour | minute | second | microsecond 4 |
 * TIME:     | size 1 | is negative | days 4 | hour | minute | second | microsecond 4 |
 *
 * The server leaves out the trailing fields that are zero.
 */
#include <math.h>

#include "client/codec.h"
#include "protocol/mysql/lenenc.h"
#include "row/type/type.h"

#define UNSIGNED_BIT  0x8000
#define SECOND_US     INT64_C(1000000)
#define TIME_LIMIT_US ((838 * 3600 + 59 * 60 + 59) * SECOND_US)
#define TIME_DAYS_MAX 34

static bool datetime_is_valid(const struct tessera_datetime *t) {
    return t->year <= 9999 && t->month <= 12 && t->day <= 31 && t->hour < 24 && t->minute < 60 &&
           t->second < 60 && t->microsecond < SECOND_US;
}

const char *tessera_value_fault(const struct tessera_value *value) {
    switch (value->type) {
    case TESSERA_NULL:
    case TESSERA_INT:
    case TESSERA_UINT: return NULL;
    case TESSERA_DOUBLE: return isfinite(value->as.f64) ? NULL : "is infinite or not a number";
    case TESSERA_DECIMAL:
    case TESSERA_TEXT:
    case TESSERA_BYTES:
        if (value->as.bytes.size > GIB) return "is longer than 1 GiB";
        return value->as.bytes.data == NULL && value->as.bytes.size > 0 ? "has no bytes" : NULL;
    case TESSERA_DATETIME:
        return datetime_is_valid(&value->as.datetime) ? NULL : "has a field that is out of range";
    case TESSERA_TIME:
        if (value->as.i64 >= -TIME_LIMIT_US && value->as.i64 <= TIME_LIMIT_US) return NULL;
        return "is longer than 838:59:59";
    }
    return "has an unknown type";
}

static void encode_bytes(struct vector *to, struct tessera_bytes bytes) {
    uint8_t size[LENENC_BYTES_MAX];
    vector_bytes(to, size, (size_t)(lenenc_write(size, bytes.size) - size));
    vector_bytes(to, bytes.data, bytes.size);
}

static void encode_datetime(struct vector *to, const struct tessera_datetime *t) {
    uint8_t bytes[12] = {11, 0, 0, t->month, t->day, t->hour, t->minute, t->second};
    store_le16(bytes + 1, t->year);
    store_le32(bytes + 8, t->microsecond);
    vector_bytes(to, bytes, sizeof bytes);
}

static void encode_time(struct vector *to, int64_t time_us) {
    int64_t length_us = time_us < 0 ? -time_us : time_us, seconds = length_us / SECOND_US;
    uint8_t bytes[13] = {12, time_us < 0};
    store_le32(bytes + 2, (uint32_t)(seconds / 86400));
    bytes[6] = (uint8_t)(seconds / 3600 % 24);
    bytes[7] = (uint8_t)(seconds / 60 % 60);
    bytes[8] = (uint8_t)(seconds % 60);
    store_le32(bytes + 9, (uint32_t)(length_us % SECOND_US));
    vector_bytes(to, bytes, sizeof bytes);
}

void tessera_value_encode(struct vector *to, size_t type_at, const struct tessera_value *value) {
    static const uint16_t types[] = {
        [TESSERA_NULL] = MYSQL_TYPE_NULL,
        [TESSERA_INT] = MYSQL_TYPE_LONGLONG,
        [TESSERA_UINT] = MYSQL_TYPE_LONGLONG | UNSIGNED_BIT,
        [TESSERA_DOUBLE] = MYSQL_TYPE_DOUBLE,
        [TESSERA_DECIMAL] = MYSQL_TYPE_NEWDECIMAL,
        [TESSERA_TEXT] = MYSQL_TYPE_STRING,
        [TESSERA_BYTES] = MYSQL_TYPE_BLOB,
        [TESSERA_DATETIME] = MYSQL_TYPE_DATETIME,
        [TESSERA_TIME] = MYSQL_TYPE_TIME,
    };
    if (to->failed) return;
    store_le16(to->data + type_at, types[value->type]);
    switch (value->type) {
    case TESSERA_NULL: return;
    case TESSERA_INT:
    case TESSERA_UINT:
    case TESSERA_DOUBLE: vector_integer(to, value->as.u64, 8); return;
    case TESSERA_DECIMAL:
    case TESSERA_TEXT:
    case TESSERA_BYTES: encode_bytes(to, value->as.bytes); return;
    case TESSERA_DATETIME: encode_datetime(to, &value->as.datetime); return;
    case TESSERA_TIME: encode_time(to, value->as.i64); return;
    }
}

/* `bits` has `width` significant bits. */
static struct tessera_value integer_of(struct column_format format, uint64_t bits, unsigned width) {
    if (format.is_unsigned) return tessera_uint(bits);
    return tessera_int((int64_t)(bits << (64 - width)) >> (64 - width));
}

static struct tessera_value decode_float(struct reader *reader) {
    uint32_t bits = reader_u32(reader);
    float number;
    memcpy(&number, &bits, sizeof number);
    return tessera_double(number);
}

static struct tessera_value decode_bits(struct reader *reader) {
    struct slice bytes = reader_lenenc_slice(reader);
    uint64_t bits = 0;
    if (bytes.size > sizeof bits) reader_fail(reader);
    for (size_t i = 0; i < bytes.size; i++) bits = bits << 8 | bytes.data[i];
    return tessera_uint(bits);
}

/* In this function and the next, a field that was left out reads as 0. */
static struct tessera_value decode_datetime(struct reader *reader) {
    struct reader fields = reader_of(reader_lenenc_slice(reader));
    struct tessera_datetime t = {.year = reader_u16(&fields)};
    t.month = reader_u8(&fields);
    t.day = reader_u8(&fields);
    t.hour = reader_u8(&fields);
    t.minute = reader_u8(&fields);
    t.second = reader_u8(&fields);
    t.microsecond = reader_u32(&fields);
    if (!datetime_is_valid(&t)) reader_fail(reader);
    return tessera_datetime_of(t);
}

static struct tessera_value decode_time(struct reader *reader) {
    struct reader fields = reader_of(reader_lenenc_slice(reader));
    bool is_negative = reader_u8(&fields) != 0;
    int64_t time = reader_u32(&fields);
    if (time > TIME_DAYS_MAX) {
        reader_fail(reader);
        return tessera_null();
    }
    time = time * 24 + reader_u8(&fields);
    time = time * 60 + reader_u8(&fields);
    time = time * 60 + reader_u8(&fields);
    time = time * SECOND_US + reader_u32(&fields);
    return tessera_time(is_negative ? -time : time);
}

static struct tessera_value decode_bytes(struct reader *reader, enum tessera_type type) {
    struct slice bytes = reader_lenenc_slice(reader);
    return (struct tessera_value){type, {.bytes = {(const char *)bytes.data, bytes.size}}};
}

static struct tessera_value decode(struct reader *reader, struct column_format format) {
    switch (format.type) {
    case MYSQL_TYPE_TINY: return integer_of(format, reader_u8(reader), 8);
    case MYSQL_TYPE_SHORT: return integer_of(format, reader_u16(reader), 16);
    case MYSQL_TYPE_YEAR: return tessera_uint(reader_u16(reader));
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG: return integer_of(format, reader_u32(reader), 32);
    case MYSQL_TYPE_LONGLONG: return integer_of(format, reader_u64(reader), 64);
    case MYSQL_TYPE_FLOAT: return decode_float(reader);
    case MYSQL_TYPE_DOUBLE:
        return (struct tessera_value){TESSERA_DOUBLE, {.u64 = reader_u64(reader)}};
    case MYSQL_TYPE_BIT: return decode_bits(reader);
    case MYSQL_TYPE_DATE:
    case MYSQL_TYPE_DATETIME:
    case MYSQL_TYPE_TIMESTAMP: return decode_datetime(reader);
    case MYSQL_TYPE_TIME: return decode_time(reader);
    case MYSQL_TYPE_DECIMAL:
    case MYSQL_TYPE_NEWDECIMAL: return decode_bytes(reader, TESSERA_DECIMAL);
    case MYSQL_TYPE_JSON: return decode_bytes(reader, TESSERA_TEXT);
    default: return decode_bytes(reader, format.is_binary ? TESSERA_BYTES : TESSERA_TEXT);
    }
}

void tessera_value_decode(struct reader *reader, struct column_format format,
                          struct tessera_value *value_out) {
    *value_out = decode(reader, format);
}
