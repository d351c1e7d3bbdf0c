/* json_encode.c: the conversion of a stored JSON document to MySQL's binary form.
 *
 *   document   | type: u8 | value |
 *   object     | count | size | key entry .. | value entry .. | key .. | value .. |
 *   array      | count | size | value entry .. | value .. |
 *   key entry  | offset | size: u16 |         value entry  | type: u8 | offset, or a small value |
 *   string     | size: varint | bytes |       opaque       | SQL type: u8 | size: varint | bytes |
 *
 * Counts, sizes and offsets have 2 bytes in a container below 64 KiB, and 4 otherwise. Offsets
 * count from the start of their container. Decimals, dates and times are opaque values. The source
 * is MySQL's sql-common/json_binary.h.
 *
 * A first pass computes the size of each value, so that the second knows the width of its offsets.
 */
#include "base/codec/base64.h"
#include "binlog/format/private.h"
#include "row/type/temporal.h"

static bool is_container(const struct json *json) { return json->kind >= JSON_ARRAY; }

/* Returns the width of the offsets in a container, whose `place` holds its size. */
static size_t width_of(const struct json *json) { return json->place <= UINT16_MAX ? 2 : 4; }

static uint8_t type_of(const struct json *json) {
    switch ((enum json_kind)json->kind) {
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE: return JSON_BINARY_LITERAL;
    case JSON_INT:
        if (json->i == (int16_t)json->i) return JSON_BINARY_INT16;
        return json->i == (int32_t)json->i ? JSON_BINARY_INT32 : JSON_BINARY_INT64;
    case JSON_UINT:
        if (json->u <= UINT16_MAX) return JSON_BINARY_UINT16;
        return json->u <= UINT32_MAX ? JSON_BINARY_UINT32 : JSON_BINARY_UINT64;
    case JSON_DOUBLE: return JSON_BINARY_DOUBLE;
    case JSON_STRING: return JSON_BINARY_STRING;
    case JSON_DECIMAL:
    case JSON_DATE:
    case JSON_TIME:
    case JSON_DATETIME:
    case JSON_TIMESTAMP:
    case JSON_OPAQUE: return JSON_BINARY_OPAQUE;
    case JSON_ARRAY: return width_of(json) == 2 ? JSON_BINARY_SMALL_ARRAY : JSON_BINARY_LARGE_ARRAY;
    case JSON_OBJECT:
        return width_of(json) == 2 ? JSON_BINARY_SMALL_OBJECT : JSON_BINARY_LARGE_OBJECT;
    }
    UNREACHABLE();
}

/* Returns the bits of a literal or a number. */
static uint64_t bits_of(const struct json *json) {
    if (json->kind == JSON_NULL) return JSON_BINARY_NULL;
    if (json->kind == JSON_TRUE) return JSON_BINARY_TRUE;
    return json->kind == JSON_FALSE ? JSON_BINARY_FALSE : json->u;
}

static void put_sized(struct buffer *out, struct slice bytes) {
    buffer_reserve(out, varint_size(bytes.size));
    out->size = (size_t)(varint_write(out->data + out->size, bytes.size) - out->data);
    buffer_append(out, bytes);
}

/* ---- opaque values ---- */

static enum status put_decimal(struct slice text, struct buffer *out) {
    struct decimal decimal;
    if (decimal_from_text(text, &decimal) != STATUS_OK) return STATUS_CORRUPT;
    const uint32_t precision = MAX(decimal_digits(&decimal), decimal.scale + 1u);
    put_le(out, precision, 1);
    put_le(out, decimal.scale, 1);
    decimal_binary_encode(&decimal, precision, out);
    return STATUS_OK;
}

/* Packs the text that json_of_value gave a date or a time. The SQL parsers would not do, because
 * they refuse some dates that a column can hold. */
static int64_t packed_temporal(const struct json *json) {
    enum { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, MICROSECOND, FIELD_COUNT };
    uint32_t fields[FIELD_COUNT] = {0};
    const bool is_negative = json->text.size > 0 && json->text.data[0] == '-';
    size_t field = json->kind == JSON_TIME ? HOUR : YEAR;
    for (size_t i = is_negative; i < json->text.size && field < FIELD_COUNT; i++) {
        const uint32_t digit = json->text.data[i] - (uint32_t)'0';
        if (digit <= 9) fields[field] = fields[field] * 10 + digit;
        if (digit > 9) field++;
    }
    /* A packed TIME is a packed datetime without a date, whose hours take more bits. */
    const uint64_t packed = (uint64_t)temporal_pack(
        &(struct date_time){fields[YEAR], fields[MONTH], fields[DAY], fields[HOUR], fields[MINUTE],
                            fields[SECOND], fields[MICROSECOND]});
    return (int64_t)(is_negative ? -packed : packed);
}

/* Replaces the text of an opaque value by its binary form. */
static enum status convert_opaque(struct json *json, struct arena *scratch) {
    static const uint8_t sql_types[JSON_OPAQUE + 1] = {[JSON_DECIMAL] = MYSQL_TYPE_NEWDECIMAL,
                                                       [JSON_DATE] = MYSQL_TYPE_DATE,
                                                       [JSON_TIME] = MYSQL_TYPE_TIME,
                                                       [JSON_DATETIME] = MYSQL_TYPE_DATETIME,
                                                       [JSON_TIMESTAMP] = MYSQL_TYPE_TIMESTAMP};
    struct buffer content = buffer_of(scratch), value = buffer_of(scratch);
    uint32_t sql_type = sql_types[json->kind];
    enum status status = STATUS_OK;
    if (json->kind == JSON_OPAQUE) {
        struct slice digits;
        sql_type = json_opaque_type(json, &digits);
        if (!base64_lines_decode(digits, NULL, &content)) status = STATUS_CORRUPT;
    } else if (json->kind == JSON_DECIMAL) {
        status = put_decimal(json->text, &content);
    } else {
        put_le(&content, (uint64_t)packed_temporal(json), 8);
    }
    put_le(&value, sql_type, 1);
    put_sized(&value, buffer_slice(&content));
    json->text = buffer_slice(&value);
    return status;
}

/* ---- the first pass ---- */

static size_t entries_size(const struct json *json, size_t width) {
    const size_t entry_size = 1 + width + (json->kind == JSON_OBJECT ? width + 2 : 0);
    return 2 * width + json->count * entry_size;
}

static size_t container_size(const struct json *json, size_t width) {
    size_t size = entries_size(json, width);
    for (uint32_t i = 0; i < json->count; i++) {
        const struct json *item = &json->items[i];
        if (json->kind == JSON_OBJECT) size += item->key.size;
        if (!json_binary_is_inline(type_of(item), width)) size += item->place;
    }
    return size;
}

static size_t size_of(const struct json *json) {
    if (is_container(json)) {
        const size_t small = container_size(json, 2);
        return small <= UINT16_MAX ? small : container_size(json, 4);
    }
    const uint8_t type = type_of(json);
    if (type == JSON_BINARY_STRING) return varint_size(json->text.size) + json->text.size;
    return type == JSON_BINARY_OPAQUE ? json->text.size : json_binary_number_bytes(type);
}

/* Stores the size of each value in its `place`. The parser has bounded the depth. */
static enum status measure(struct json *json, struct arena *scratch) {
    enum status status = STATUS_OK;
    if (is_container(json)) {
        for (uint32_t i = 0; i < json->count && status == STATUS_OK; i++) {
            const bool is_key_long = json->items[i].key.size > UINT16_MAX;
            status = is_key_long ? STATUS_TOO_LARGE : measure(&json->items[i], scratch);
        }
    } else if (type_of(json) == JSON_BINARY_OPAQUE) {
        status = convert_opaque(json, scratch);
    }
    if (status != STATUS_OK) return status;
    const size_t size = size_of(json);
    json->place = (uint32_t)size;
    return size < UINT32_MAX ? STATUS_OK : STATUS_TOO_LARGE;
}

/* ---- the second pass ---- */

static void put_value(const struct json *json, struct buffer *out);

static void put_container(const struct json *json, struct buffer *out) {
    const size_t width = width_of(json);
    const uint32_t key_count = json->kind == JSON_OBJECT ? json->count : 0;
    size_t offset = entries_size(json, width);
    put_le(out, json->count, width);
    put_le(out, json->place, width);
    for (uint32_t i = 0; i < key_count; i++) {
        put_le(out, offset, width);
        put_le(out, json->items[i].key.size, 2);
        offset += json->items[i].key.size;
    }
    for (uint32_t i = 0; i < json->count; i++) {
        const struct json *item = &json->items[i];
        const bool is_inline = json_binary_is_inline(type_of(item), width);
        put_le(out, type_of(item), 1);
        put_le(out, is_inline ? bits_of(item) : offset, width);
        if (!is_inline) offset += item->place;
    }
    for (uint32_t i = 0; i < key_count; i++) buffer_append(out, json->items[i].key);
    for (uint32_t i = 0; i < json->count; i++) {
        if (!json_binary_is_inline(type_of(&json->items[i]), width))
            put_value(&json->items[i], out);
    }
}

static void put_value(const struct json *json, struct buffer *out) {
    if (is_container(json)) {
        put_container(json, out);
    } else if (json->kind == JSON_STRING) {
        put_sized(out, json->text);
    } else if (type_of(json) == JSON_BINARY_OPAQUE) {
        buffer_append(out, json->text);
    } else {
        put_le(out, bits_of(json), json->place);
    }
}

enum status json_binary_encode(struct slice stored, struct arena *scratch, struct buffer *out) {
    /* A NOT NULL column without a value is empty in both forms, and reads as the JSON null. */
    if (stored.size == 0) return STATUS_OK;
    struct json json;
    struct json_reading reading = {.is_normal = true};
    enum status status = json_read(stored, scratch, &reading, &json);
    if (status != STATUS_OK) return status == STATUS_FULL ? STATUS_TOO_LARGE : STATUS_CORRUPT;
    status = measure(&json, scratch);
    if (status != STATUS_OK) return status;
    put_le(out, type_of(&json), 1);
    put_value(&json, out);
    return STATUS_OK;
}
