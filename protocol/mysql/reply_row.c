/* reply_row.c: encoding of result rows in the text and the binary protocol.
 *
 *     text:   | length | value as a string | for each column; NULL is the single byte FB
 *     binary: | 00 | NULL bitmap, (columns + 9) / 8 bytes, from bit 2 | values that are not NULL |
 *
 * Rows are most of what a server sends, so each value costs only one check for space and one write.
 * An integer is formatted directly in the output, after one byte that is reserved for its length.
 *
 *   (REPLY-ROW-1) The column's type decides the binary encoding, and not the kind of the value,
 *       because the client decodes by the column definition. A number of another kind is converted.
 *       A date or time column must get a value of its own kind.
 *   (REPLY-ROW-2) A row may be larger than memory, because a SELECT can repeat a value of 60 MB a
 *       thousand times. A long row or value is therefore sent in packets of 16 MiB as they fill up.
 *       The NULL bitmap is completed before the first of them leaves.
 */
#include "protocol/mysql/connection.h"
#include "row/json/json_tags.h"
#include "row/type/temporal.h"

#define NULL_MAP_AT                 (PACKET_HEADER_BYTES + 1)
#define NULL_MAP_SIZE(column_count) (((size_t)(column_count) + 9) / 8)
#define BINARY_TIME_BYTES_MAX       ((size_t)13)
#define SHORT_ROOM_BYTES            (1 + VALUE_TEXT_BYTES_MAX)

/* ---- Text ---- */

static inline void text_null(struct output *output) { output_u8(output, LENENC_NULL); }

static inline void text_int(struct output *output, int64_t integer) {
    uint8_t *to = output_room(output, 1 + INTEGER_TEXT_BYTES_MAX);
    size_t size = int_to_text(integer, to + 1);
    to[0] = (uint8_t)size;
    output->size += 1 + size;
}

static inline void text_uint(struct output *output, uint64_t integer) {
    uint8_t *to = output_room(output, 1 + INTEGER_TEXT_BYTES_MAX);
    size_t size = uint_to_text(integer, to + 1);
    to[0] = (uint8_t)size;
    output->size += 1 + size;
}

/* Writes a value that must be formatted as a string, which has at most VALUE_TEXT_BYTES_MAX bytes.
 */
static void text_printed(struct output *output, const struct value *value) {
    uint8_t *to = output_room(output, LENENC_BYTES_MAX + VALUE_TEXT_BYTES_MAX);
    struct slice text = value_text(value, to + LENENC_BYTES_MAX);
    CHECK(text.size <= VALUE_TEXT_BYTES_MAX);
    to = lenenc_write(to, text.size);
    memmove(to, text.data, text.size);
    output_wrote(output, to + text.size);
}

/* Writes a number with leading zeros up to the column's display width, for ZEROFILL. */
static void text_zerofill(struct output *output, const struct column_type *type,
                          const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX], padded[UINT8_MAX];
    struct slice text = value_text(value, memory);
    size_t width = MIN(column_type_display_length(type, 1), sizeof padded);
    if (text.size >= width) {
        output_lenenc_slice(output, text);
        return;
    }
    memset(padded, '0', width - text.size);
    memcpy(padded + width - text.size, text.data, text.size);
    output_lenenc_slice(output, slice_of(padded, width));
}

/* Writes the name of an ENUM member. Index 0 is MySQL's error value, whose name is empty. */
static void text_enum(struct output *output, const struct column_type *type, uint64_t index) {
    struct slice name = SLICE_EMPTY;
    if (index > 0 && index <= type->member_count) name = type->members[index - 1];
    output_lenenc_slice(output, name);
}

static void text_set(struct output *output, const struct column_type *type, uint64_t members) {
    size_t size = 0;
    for (uint16_t i = 0; i < type->member_count; i++) {
        if ((members >> i & 1) != 0) size += (size > 0) + type->members[i].size;
    }
    uint8_t *to = lenenc_write(output_room(output, LENENC_BYTES_MAX + size), size);
    const uint8_t *start = to;
    for (uint16_t i = 0; i < type->member_count; i++) {
        if ((members >> i & 1) == 0) continue;
        if (to > start) *to++ = ',';
        if (type->members[i].size > 0) memcpy(to, type->members[i].data, type->members[i].size);
        to += type->members[i].size;
    }
    output_wrote(output, to);
}

/* Writes a value as a length-encoded string. The binary protocol also uses this for strings,
 * DECIMAL and some other types. */
static void text_value(struct output *output, const struct column_type *type,
                       const struct value *value) {
    if (__builtin_expect((type->flags & COLUMN_ZEROFILL) != 0, 0) && !value_is_null(value)) {
        text_zerofill(output, type, value);
        return;
    }
    switch ((enum value_kind)value->kind) {
    case VALUE_NULL: text_null(output); return;
    case VALUE_INT: text_int(output, value->i); return;
    case VALUE_UINT: text_uint(output, value->u); return;
    case VALUE_STRING: output_lenenc_slice(output, slice_of(value->bytes, value->size)); return;
    case VALUE_JSON: output_lenenc_slice(output, json_tags_split(value_slice(value)).text); return;
    case VALUE_ENUM: text_enum(output, type, value->u); return;
    case VALUE_SET: text_set(output, type, value->u); return;
    case VALUE_FLOAT:
    case VALUE_DOUBLE:
    case VALUE_DECIMAL:
    case VALUE_DATE:
    case VALUE_TIME:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP:
    case VALUE_YEAR:
    case VALUE_BIT: text_printed(output, value); return;
    }
    UNREACHABLE();
}

/* ---- Binary ---- */

static void binary_begin(struct protocol *protocol, uint32_t column_count) {
    struct output *output = &protocol->output;
    packet_begin(output);
    output_u8(output, 0x00);
    protocol->row.has_null_map = true;
    protocol->row.column_index = 0;
    /* A memset of a constant size is one instruction, and covers the maps of up to 62 columns. */
    const size_t size = NULL_MAP_SIZE(column_count);
    uint8_t *map = output_room(output, size + sizeof(uint64_t));
    memset(map, 0, sizeof(uint64_t));
    if (size > sizeof(uint64_t)) memset(map, 0, size);
    output->size += size;
}

static void binary_integer(struct output *output, const struct value *value, size_t width) {
    uint64_t bits = value->u;
    if (value->kind != VALUE_INT && value->kind != VALUE_UINT && value->kind != VALUE_YEAR) {
        int64_t integer;
        /* A value that is out of range becomes the nearest integer (REPLY-ROW-1). */
        enum status status = value_to_int(value, &integer);
        (void)status;
        bits = (uint64_t)integer;
    }
    memcpy(output_room(output, sizeof bits), &bits, sizeof bits);
    output->size += width;
}

static double number_of(const struct value *value) {
    if (value->kind == VALUE_DOUBLE || value->kind == VALUE_FLOAT) return value->d;
    double number;
    enum status status = value_to_double(value, &number);
    (void)status;
    return number;
}

static void binary_float(struct output *output, const struct value *value) {
    float number = (float)number_of(value);
    uint32_t bits;
    memcpy(&bits, &number, sizeof bits);
    output_u32(output, bits);
}

static void binary_double(struct output *output, const struct value *value) {
    double number = number_of(value);
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    output_u64(output, bits);
}

/* Writes the shortest form that holds the nonzero fields: a length byte, and then 0, 4, 7 or 11
 * bytes. */
static void binary_date_time(struct output *output, const struct value *value) {
    /* A date column must get a date value (REPLY-ROW-1). */
    CHECK(value->kind == VALUE_DATE || value->kind == VALUE_DATETIME);
    struct date_time t = temporal_unpack(value->i);
    uint8_t size = 0;
    if (value->i != 0) size = 4;
    if ((t.hour | t.minute | t.second) != 0) size = 7;
    if (t.microsecond != 0) size = 11;
    uint8_t *to = output_room(output, BINARY_TIME_BYTES_MAX);
    to[0] = size;
    store_le16(to + 1, (uint16_t)t.year);
    to[3] = (uint8_t)t.month;
    to[4] = (uint8_t)t.day;
    to[5] = (uint8_t)t.hour;
    to[6] = (uint8_t)t.minute;
    to[7] = (uint8_t)t.second;
    store_le32(to + 8, t.microsecond);
    output->size += (size_t)1 + size;
}

static void binary_time(struct output *output, const struct value *value) {
    CHECK(value->kind == VALUE_TIME); /* A TIME column must get a time value (REPLY-ROW-1). */
    uint64_t us = (uint64_t)(value->i < 0 ? -value->i : value->i);
    uint64_t seconds = us / US_PER_SECOND;
    uint8_t size = us == 0 ? 0 : us % US_PER_SECOND == 0 ? 8 : 12;
    uint8_t *to = output_room(output, BINARY_TIME_BYTES_MAX);
    to[0] = size;
    to[1] = value->i < 0;
    store_le32(to + 2, (uint32_t)(seconds / 86400));
    to[6] = (uint8_t)(seconds / 3600 % 24);
    to[7] = (uint8_t)(seconds / 60 % 60);
    to[8] = (uint8_t)(seconds % 60);
    store_le32(to + 9, (uint32_t)(us % US_PER_SECOND));
    output->size += (size_t)1 + size;
}

static void binary_present(struct output *output, const struct column_type *type,
                           const struct value *value) {
    switch ((enum column_kind)type->kind) {
    case COLUMN_TINYINT: binary_integer(output, value, 1); return;
    case COLUMN_SMALLINT:
    case COLUMN_YEAR: binary_integer(output, value, 2); return;
    case COLUMN_MEDIUMINT:
    case COLUMN_INT: binary_integer(output, value, 4); return;
    case COLUMN_BIGINT: binary_integer(output, value, 8); return;
    case COLUMN_FLOAT: binary_float(output, value); return;
    case COLUMN_DOUBLE: binary_double(output, value); return;
    case COLUMN_DATE:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP: binary_date_time(output, value); return;
    case COLUMN_TIME: binary_time(output, value); return;
    case COLUMN_NULL:
    case COLUMN_DECIMAL:
    case COLUMN_CHAR:
    case COLUMN_VARCHAR:
    case COLUMN_BINARY:
    case COLUMN_VARBINARY:
    case COLUMN_TINYTEXT:
    case COLUMN_TEXT:
    case COLUMN_MEDIUMTEXT:
    case COLUMN_LONGTEXT:
    case COLUMN_TINYBLOB:
    case COLUMN_BLOB:
    case COLUMN_MEDIUMBLOB:
    case COLUMN_LONGBLOB:
    case COLUMN_BIT:
    case COLUMN_ENUM:
    case COLUMN_SET:
    case COLUMN_JSON: text_value(output, type, value); return;
    }
    UNREACHABLE();
}

static void binary_null(struct protocol *protocol, size_t column) {
    struct output *output = &protocol->output;
    size_t bit = column + 2;
    /* In a long row the NULL bitmap may have been sent already. row_cut has then set this column's
     * bit before sending it. */
    if (protocol->row.has_null_map)
        output->data[output->unfinished_at + NULL_MAP_AT + bit / 8] |= (uint8_t)(1 << (bit % 8));
}

static void binary_value(struct protocol *protocol, const struct column_type *type,
                         const struct value *value) {
    size_t column = protocol->row.column_index++;
    if (value_is_null(value))
        binary_null(protocol, column);
    else
        binary_present(&protocol->output, type, value);
}

/* ---- Short values ----
 *
 * Most values are integers, doubles or short strings. These functions write such a value at `to`,
 * which has SHORT_ROOM_BYTES of room, and return its end. They return NULL for any other value. */

static inline uint8_t *short_string(uint8_t *to, const struct column_type *type,
                                    const struct value *value) {
    if (value->kind != VALUE_STRING || value->size >= LENENC_NULL ||
        !column_kind_is_string(type->kind))
        return NULL;
    to[0] = (uint8_t)value->size;
    if (value->size > 0) memcpy(to + 1, value->bytes, value->size);
    return to + 1 + value->size;
}

static inline uint8_t *short_text(uint8_t *to, const struct column_type *type,
                                  const struct value *value) {
    if ((type->flags & COLUMN_ZEROFILL) != 0) return NULL;
    if (value->kind == VALUE_INT)
        to[0] = (uint8_t)int_to_text(value->i, to + 1);
    else if (value->kind == VALUE_DOUBLE && value->scale >= SCALE_NOT_FIXED)
        to[0] = (uint8_t)double_to_text(value->d, value->scale, to + 1);
    else
        return short_string(to, type, value);
    return to + 1 + to[0];
}

static inline uint8_t *short_binary(uint8_t *to, const struct column_type *type,
                                    const struct value *value) {
    const bool is_integer = value->kind == VALUE_INT || value->kind == VALUE_UINT;
    store_le64(to, value->u);
    if (type->kind == (is_integer ? COLUMN_BIGINT : COLUMN_DOUBLE))
        return is_integer || value->kind == VALUE_DOUBLE ? to + 8 : NULL;
    return is_integer && type->kind == COLUMN_INT ? to + 4 : short_string(to, type, value);
}

/* Writes the leading short values of the list, and returns their number. The position stays in a
 * register meanwhile, whereas each byte written through `output` could change its fields. */
static uint32_t short_values(struct protocol *protocol, enum row_format format,
                             const struct column_type *types, const struct value *values,
                             uint32_t count) {
    struct output *output = &protocol->output;
    uint8_t *to = output_room(output, SHORT_ROOM_BYTES);
    const uint8_t *const last = output->data + output->capacity - SHORT_ROOM_BYTES;
    uint32_t at = 0;
    for (; at < count && to <= last; at++) {
        uint8_t *end = format == ROW_TEXT ? short_text(to, &types[at], &values[at])
                                          : short_binary(to, &types[at], &values[at]);
        if (end == NULL) break;
        to = end;
    }
    output_wrote(output, to);
    protocol->row.column_index += at;
    return at;
}

/* ---- Whole rows ---- */

/* Interrupts a long row before column `at`, so that its full packets can be sent. It completes the
 * NULL bitmap first (REPLY-ROW-2). */
static enum status row_cut(struct protocol *protocol, const struct value *values, uint32_t at,
                           uint32_t count) {
    struct output *output = &protocol->output;
    for (uint32_t i = at; i < count; i++)
        if (value_is_null(&values[i])) binary_null(protocol, i);
    protocol->row.has_null_map = false;
    protocol->row.column_index = at;
    packet_cut(output, &protocol->sequence);
    return STATUS_BUSY;
}

static uint32_t row_begin(struct protocol *protocol, enum row_format format, uint32_t count) {
    struct output *output = &protocol->output;
    if (output->unfinished_at != OUTPUT_ALL_FINISHED) return (uint32_t)protocol->row.column_index;
    protocol->row.value_at = 0;
    if (format == ROW_BINARY) {
        binary_begin(protocol, count);
    } else {
        packet_begin(output);
        protocol->row.has_null_map = false;
    }
    return 0;
}

static bool is_long(const struct column_type *type, const struct value *value) {
    return value->size > PACKET_PIECE_BYTES_MAX &&
           (value->kind == VALUE_STRING || value->kind == VALUE_JSON) &&
           (column_kind_is_string(type->kind) || type->kind == COLUMN_JSON);
}

/* Writes as much of a long value as fits into the current packet, in either format. Returns false
 * if more remains. */
static bool long_value(struct protocol *protocol, const struct value *value) {
    struct output *output = &protocol->output;
    struct slice text = value_slice(value);
    if (value->kind == VALUE_JSON) text = json_tags_split(text).text;
    if (protocol->row.value_at == 0)
        output_wrote(output, lenenc_write(output_room(output, LENENC_BYTES_MAX), text.size));
    size_t used = output->size - output->unfinished_at - PACKET_HEADER_BYTES;
    size_t room = used < PACKET_PIECE_BYTES_MAX ? PACKET_PIECE_BYTES_MAX - used : 1;
    size_t size = MIN(room, text.size - protocol->row.value_at);
    memcpy(output_room(output, size), text.data + protocol->row.value_at, size);
    output->size += size;
    protocol->row.value_at += size;
    if (protocol->row.value_at < text.size) return false;
    protocol->row.value_at = 0;
    protocol->row.column_index++;
    return true;
}

enum status reply_row(struct protocol *protocol, enum row_format format,
                      const struct column_type *types, const struct value *values, uint32_t count) {
    struct output *output = &protocol->output;
    for (uint32_t i = row_begin(protocol, format, count); i < count; i++) {
        i += short_values(protocol, format, types + i, values + i, count - i);
        if (i == count) break;
        if (output->size - output->unfinished_at > PACKET_PIECE_BYTES_MAX + PACKET_HEADER_BYTES)
            return row_cut(protocol, values, i, count);
        if (is_long(&types[i], &values[i])) {
            if (!long_value(protocol, &values[i])) return row_cut(protocol, values, i, count);
        } else if (format == ROW_TEXT) {
            text_value(output, &types[i], &values[i]);
        } else {
            binary_value(protocol, &types[i], &values[i]);
        }
    }
    packet_end(output, &protocol->sequence);
    return STATUS_OK;
}
