/* json_decode.c: the decoder of MySQL's binary JSON, whose layout json_encode.c shows.
 *
 * Several offsets of a hostile document could point to the same bytes, which would let a short
 * input expand exponentially. The values of a real document never overlap. So each byte that is
 * read is charged to an allowance of the document's size, and the work is linear.
 */
#include <math.h>

#include "base/codec/base64.h"
#include "base/utf8.h"
#include "binlog/format/private.h"
#include "row/format/row.h"
#include "row/type/temporal.h"

struct json_decoder {
    struct arena *arena;
    size_t allowance_bytes;
    uint32_t depth;
};

static bool charge(struct json_decoder *decoder, size_t size) {
    if (size > decoder->allowance_bytes) return false;
    decoder->allowance_bytes -= size;
    return true;
}

static bool charge_text(struct json_decoder *decoder, struct slice text) {
    return charge(decoder, text.size) && utf8_valid_size(text) == text.size;
}

/* Reads the size of a string, and its bytes. Unlike reader_varint, MySQL takes any encoding. */
static struct slice read_sized(struct reader *reader) {
    uint64_t size = 0;
    for (uint32_t shift = 0; shift < 35; shift += 7) {
        const uint8_t byte = reader_u8(reader);
        size |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) return reader_take(reader, size);
    }
    reader_fail(reader);
    return SLICE_EMPTY;
}

/* ---- opaque values ---- */

static struct json json_of_bytes(uint8_t sql_type, struct slice bytes, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_printf(&text, "base64:type%u:", sql_type);
    base64_lines_append(bytes, NULL, &text);
    return (struct json){.kind = JSON_OPAQUE, .text = buffer_slice(&text)};
}

static struct value read_temporal(struct reader *reader, uint8_t sql_type) {
    const int64_t packed = (int64_t)reader_u64(reader);
    int64_t us = 0;
    const bool is_valid = sql_type == MYSQL_TYPE_TIME
                              ? time_unpack(packed, &us)
                              : packed >= 0 && temporal_packed_valid(packed);
    if (!is_valid) reader_fail(reader);
    if (sql_type == MYSQL_TYPE_TIME) return value_of_temporal(VALUE_TIME, us, FSP_MAX);
    if (sql_type == MYSQL_TYPE_DATE)
        return value_of_temporal(VALUE_DATE, temporal_date_of(packed), 0);
    return value_of_temporal(VALUE_DATETIME, packed, FSP_MAX);
}

static struct value read_decimal(struct reader *reader, struct arena *arena) {
    const uint32_t precision = reader_u8(reader), scale = reader_u8(reader);
    const struct decimal decimal = decimal_binary_decode(reader, precision, scale);
    return value_of_decimal(&decimal, arena);
}

static bool decode_opaque(struct json_decoder *decoder, struct reader *reader, struct json *out) {
    const uint8_t sql_type = reader_u8(reader);
    const struct slice bytes = read_sized(reader);
    if (!charge(decoder, bytes.size)) return false;
    struct reader content = reader_of(bytes);
    struct value value;
    switch (sql_type) {
    case MYSQL_TYPE_NEWDECIMAL: value = read_decimal(&content, decoder->arena); break;
    case MYSQL_TYPE_DATE:
    case MYSQL_TYPE_TIME:
    case MYSQL_TYPE_DATETIME:
    case MYSQL_TYPE_TIMESTAMP: value = read_temporal(&content, sql_type); break;
    default: *out = json_of_bytes(sql_type, bytes, decoder->arena); return true;
    }
    if (content.failed) return false;
    *out = json_of_value(&value, decoder->arena);
    if (sql_type == MYSQL_TYPE_TIMESTAMP) out->kind = JSON_TIMESTAMP;
    return true;
}

/* ---- scalars and containers ---- */

static bool decode_scalar(struct json_decoder *decoder, uint8_t type, struct reader *reader,
                          struct json *out) {
    static const uint8_t literals[] = {[JSON_BINARY_NULL] = JSON_NULL,
                                       [JSON_BINARY_TRUE] = JSON_TRUE,
                                       [JSON_BINARY_FALSE] = JSON_FALSE};
    const uint64_t bits = read_le(reader, json_binary_number_bytes(type));
    switch (type) {
    case JSON_BINARY_LITERAL:
        if (bits >= sizeof literals) return false;
        *out = (struct json){.kind = literals[bits]};
        return true;
    case JSON_BINARY_INT16: *out = (struct json){.kind = JSON_INT, .i = (int16_t)bits}; return true;
    case JSON_BINARY_INT32: *out = (struct json){.kind = JSON_INT, .i = (int32_t)bits}; return true;
    case JSON_BINARY_INT64: *out = (struct json){.kind = JSON_INT, .u = bits}; return true;
    case JSON_BINARY_UINT16:
    case JSON_BINARY_UINT32:
    case JSON_BINARY_UINT64: *out = (struct json){.kind = JSON_UINT, .u = bits}; return true;
    case JSON_BINARY_DOUBLE:
        *out = (struct json){.kind = JSON_DOUBLE, .u = bits};
        return isfinite(out->d);
    case JSON_BINARY_STRING:
        *out = (struct json){.kind = JSON_STRING, .text = read_sized(reader)};
        return charge_text(decoder, out->text);
    case JSON_BINARY_OPAQUE: return decode_opaque(decoder, reader, out);
    default: return false;
    }
}

static bool decode_value(struct json_decoder *decoder, uint8_t type, struct slice bytes,
                         struct json *out);

/* A container whose entries are being read. */
struct entries {
    struct slice whole;
    struct reader keys, values;
    size_t width;
};

static bool decode_item(struct json_decoder *decoder, struct entries *entries, struct json *out) {
    const uint8_t type = reader_u8(&entries->values);
    if (json_binary_is_inline(type, entries->width))
        return decode_value(decoder, type, reader_take(&entries->values, entries->width), out);
    const size_t offset = read_le(&entries->values, entries->width);
    return offset <= entries->whole.size &&
           decode_value(decoder, type, slice_part(entries->whole, offset, SIZE_MAX), out);
}

static bool decode_key(struct json_decoder *decoder, struct entries *entries, struct json *out) {
    const size_t offset = read_le(&entries->keys, entries->width);
    const size_t size = reader_u16(&entries->keys);
    if (offset + size > entries->whole.size) return false;
    out->key = slice_part(entries->whole, offset, size);
    return charge_text(decoder, out->key);
}

static bool decode_container(struct json_decoder *decoder, uint8_t type, struct slice bytes,
                             struct json *out) {
    const bool is_object = type <= JSON_BINARY_LARGE_OBJECT;
    const size_t width =
        type == JSON_BINARY_SMALL_OBJECT || type == JSON_BINARY_SMALL_ARRAY ? 2 : 4;
    struct reader head = reader_of(bytes);
    const size_t count = read_le(&head, width), size = read_le(&head, width);
    struct entries entries = {.whole = slice_part(bytes, 0, size), .width = width};
    entries.keys = reader_of(reader_take(&head, is_object ? count * (width + 2) : 0));
    entries.values = reader_of(reader_take(&head, count * (1 + width)));
    if (head.failed || size > bytes.size || !charge(decoder, bytes.size - reader_left(&head)))
        return false;
    *out = (struct json){.kind = is_object ? JSON_OBJECT : JSON_ARRAY};
    for (uint32_t i = 0; i < count; i++) {
        struct json *item = json_insert(out, i, decoder->arena);
        if (arena_over_budget(decoder->arena) || !decode_item(decoder, &entries, item))
            return false;
        if (is_object && !decode_key(decoder, &entries, item)) return false;
    }
    if (is_object) json_sort_members(out);
    return true;
}

static bool decode_value(struct json_decoder *decoder, uint8_t type, struct slice bytes,
                         struct json *out) {
    if (type > JSON_BINARY_LARGE_ARRAY) {
        struct reader reader = reader_of(bytes);
        return decode_scalar(decoder, type, &reader, out) && !reader.failed;
    }
    if (decoder->depth == JSON_DEPTH_MAX) return false;
    decoder->depth++;
    const bool is_valid = decode_container(decoder, type, bytes, out);
    decoder->depth--;
    return is_valid;
}

enum status json_binary_decode(struct slice bytes, struct arena *arena, struct json *json_out) {
    struct json_decoder decoder = {.arena = arena, .allowance_bytes = bytes.size};
    *json_out = (struct json){.kind = JSON_NULL};
    if (bytes.size == 0) return STATUS_OK;
    if (decode_value(&decoder, bytes.data[0], slice_part(bytes, 1, SIZE_MAX), json_out))
        return STATUS_OK;
    return arena_over_budget(arena) ? STATUS_FULL : STATUS_CORRUPT;
}

enum status json_binary_store(const struct json *json, struct arena *arena,
                              struct value *value_out) {
    struct buffer text = buffer_of(arena), tags = buffer_of(arena);
    struct json_writer writer = {.text = &text, .tags = &tags, .bytes_max = ROW_BYTES_MAX};
    json_write(json, &writer);
    json_tags_seal(&text, buffer_slice(&tags));
    if (writer.status != STATUS_OK || text.size > ROW_BYTES_MAX) return STATUS_CORRUPT;
    *value_out = json_value_of_text(buffer_slice(&text));
    return STATUS_OK;
}
