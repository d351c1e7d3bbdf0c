/* row_limits.c: the rows that Tessera can store but a binlog cannot carry (S4).
 *
 * A committed row that cannot be rendered would end the stream for all consumers. So the statement
 * that writes it is refused instead. The sizes here are upper bounds that need no conversion.
 */
#include "binlog/format/private.h"

/* No value takes more than four times its stored size in an event. Text in utf32 takes that much,
 * and a document of nested arrays a little less. */
#define EXPANSION_MAX 4
/* The most that a value of a document takes besides its text: its entries, and a head or a number.
 */
#define JSON_VALUE_BYTES_MAX 20
#define PIECE_BYTES          MIB

struct document_shape {
    uint64_t value_count;
    bool has_long_key;
};

/* Scans a stored document, whose only \u escapes stand for control characters of one byte. */
static struct document_shape shape_of(struct slice text, struct waiter *waiter) {
    struct document_shape shape = {.value_count = 1};
    bool is_in_string = false;
    for (size_t at = 0, string_size = 0, piece_end = PIECE_BYTES; at < text.size; at++) {
        if (at >= piece_end) {
            waiter_yield(waiter);
            piece_end = at + PIECE_BYTES;
        }
        const uint8_t byte = text.data[at];
        if (byte == '"') {
            is_in_string = !is_in_string;
            if (is_in_string) string_size = 0;
        } else if (is_in_string) {
            string_size++;
            if (byte == '\\' && ++at < text.size && text.data[at] == 'u') at += 4;
        } else if (byte == ':') {
            shape.has_long_key = shape.has_long_key || string_size > UINT16_MAX;
        } else if (byte == ',' || byte == '[' || byte == '{') {
            shape.value_count++;
        }
    }
    return shape;
}

uint64_t binlog_image_bytes_max(const struct table_definition *table, const struct value *values,
                                struct waiter *waiter) {
    uint64_t size = 0;
    for (uint32_t i = 0, count = table_visible_column_count(table); i < count; i++) {
        const struct column_type *type = &table->columns[i].type;
        const bool is_recoded = charset_is_recoded(collation_charset(type->collation)->id);
        if (values[i].kind == VALUE_STRING)
            size += (uint64_t)values[i].size * (is_recoded ? EXPANSION_MAX : 1);
        if (values[i].kind != VALUE_JSON) continue;
        const struct slice stored = value_slice(&values[i]);
        const struct document_shape shape = shape_of(json_tags_split(stored).text, waiter);
        if (shape.has_long_key) return UINT64_MAX;
        size += MIN(stored.size + shape.value_count * JSON_VALUE_BYTES_MAX,
                    stored.size * EXPANSION_MAX);
    }
    return size;
}

const char *binlog_row_refusal(const struct table_definition *table, const struct value *values,
                               struct waiter *waiter) {
    const uint64_t size = binlog_image_bytes_max(table, values, waiter);
    if (size == UINT64_MAX) return "a key of a JSON object has more than 65535 bytes";
    return size > BINLOG_IMAGES_BYTES_MAX ? "the row could need an event of more than 1 GiB" : NULL;
}
