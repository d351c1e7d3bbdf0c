/* key_print.c: index keys as text for administrators.
 *
 * A fixed-width part is decoded by reversing the encoding of key.c. A string's sort key cannot be
 * reversed, so the string is guessed one character at a time, by comparing the sort key with the
 * weights of each printable ASCII character.
 */
#include "row/format/key_print.h"

#include <math.h>

#include "base/codec/hex.h"
#include "row/format/row_parts.h"
#include "row/format/row_private.h"
#include "row/text/sort_key.h"
#include "row/type/convert.h"

#define STRING_CHARS_MAX 100
#define TEXT_BYTES_MAX   512 /* No further part is printed after this many bytes. */
#define OMISSION         SLICE_LITERAL("..")

/* ---- values ---- */

static void print_bytes(struct slice bytes, struct buffer *out) {
    buffer_append(out, SLICE_LITERAL("0x"));
    for (size_t i = 0; i < MIN(bytes.size, (size_t)STRING_CHARS_MAX); i++)
        buffer_printf(out, "%02X", bytes.data[i]);
    if (bytes.size > STRING_CHARS_MAX) buffer_append(out, OMISSION);
}

/* Quotes a string as InnoDB does. */
static void print_quoted(struct slice text, struct buffer *out) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.data[i];
        if (byte == '\'' || byte == '\\') buffer_append_byte(out, byte);
        if (byte == 0)
            buffer_append(out, SLICE_LITERAL("\\0"));
        else
            buffer_append_byte(out, byte);
    }
    buffer_append_byte(out, '\'');
}

/* A binary string that is readable, such as most keys of Redis, is printed as text. */
static void print_string(struct slice text, uint16_t collation, struct buffer *out) {
    uint8_t charset = collation_charset(collation)->id;
    if (charset == CHARSET_BINARY && !hex_is_needed(text)) charset = CHARSET_UTF8MB4;
    const struct slice shown = slice_part(text, 0, charset_offset(charset, text, STRING_CHARS_MAX));
    struct slice utf8;
    if (charset == CHARSET_BINARY ||
        charset_convert(charset, CHARSET_UTF8MB4, shown, out->arena, &utf8) != STATUS_OK) {
        print_bytes(text, out);
        return;
    }
    print_quoted(utf8, out);
    if (shown.size < text.size) buffer_append(out, OMISSION);
}

static void print_value(const struct row_column *column, const struct value *value,
                        struct buffer *out) {
    const struct value named = value_named(value, &column->type, out->arena);
    if (named.kind == VALUE_STRING)
        print_string(value_slice(&named), column->collation, out);
    else if (named.kind == VALUE_JSON)
        print_bytes(value_slice(&named), out);
    else
        value_print(&named, out);
}

/* Appends the separator before a part. Returns false if the text is too long for that part. */
static bool begin_part(uint32_t part, size_t text_start, struct buffer *out) {
    if (part > 0) buffer_append(out, SLICE_LITERAL(", "));
    if (out->size - text_start < TEXT_BYTES_MAX) return true;
    buffer_append(out, OMISSION);
    return false;
}

void key_print_row(const struct key_layout *layout, struct slice row, struct buffer *out) {
    const size_t start = out->size;
    for (uint32_t i = 0; i < layout->part_count && begin_part(i, start, out); i++) {
        const uint16_t column = layout->parts[i].column;
        const struct value value = row_value(layout->row, row, column, out->arena);
        print_value(&layout->row->columns[column], &value, out);
    }
}

/* ---- parts of a key ---- */

/* Decodes a fixed-width part, and returns false if it is no value of the column. A bound of a range
 * may end early, and then stands for the smallest value with that beginning. */
static bool fixed_decode(const struct row_column *column, struct slice part, struct arena *arena,
                         struct value *value_out) {
    const uint32_t width = column->width;
    uint8_t *stored = arena_alloc_zeroed(arena, width + sizeof(uint64_t));
    for (size_t i = 0; i < MIN(part.size, (size_t)width); i++) stored[width - 1 - i] = part.data[i];
    const bool is_floating = column->read == READ_FLOAT || column->read == READ_DOUBLE;
    if (is_floating && stored[width - 1] < 0x80) {
        for (uint32_t i = 0; i < width; i++) stored[i] = (uint8_t)~stored[i];
    } else if (is_floating || row_read_is_signed(column->read) ||
               column->read == READ_DECIMAL_LARGE) {
        stored[width - 1] ^= 0x80;
    }
    struct decimal unused;
    if (column->read == READ_DECIMAL_LARGE &&
        decimal_load(stored, width, column->scale, &unused) != STATUS_OK)
        return false;
    *value_out = row_fixed_value(column, stored, arena);
    return value_fits(value_out, &column->type) && (!is_floating || isfinite(value_out->d));
}

/* The order in which characters are tried. Lower case comes first, because a collation that ignores
 * case gives both cases the same weights. */
static const char alphabet[] = "abcdefghijklmnopqrstuvwxyz0123456789"
                               "ABCDEFGHIJKLMNOPQRSTUVWXYZ!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~ a";
/* The last letter is not tried. It follows the space, because a trailing space may have no
 * weight. */
enum { PIECE_COUNT = sizeof alphabet - 2 };

/* Returns a string of ASCII characters whose weights are a prefix of the sort key. */
static struct slice string_guess(uint16_t collation, struct slice sort_key, struct arena *arena) {
    struct buffer weights = buffer_of(arena), text = buffer_of(arena);
    size_t starts[PIECE_COUNT + 1] = {0};
    for (uint32_t i = 0; i < PIECE_COUNT; i++) {
        const bool is_space = alphabet[i] == ' ';
        collation_prefix_key(collation, slice_of(&alphabet[i], is_space ? 2 : 1), &weights);
        if (is_space) weights.size -= MIN(starts[1], weights.size - starts[i]);
        starts[i + 1] = weights.size;
    }
    for (uint32_t i = 0; i < PIECE_COUNT && text.size < STRING_CHARS_MAX;) {
        const struct slice weight =
            slice_part(buffer_slice(&weights), starts[i], starts[i + 1] - starts[i]);
        if (weight.size == 0 || !slice_has_prefix(sort_key, weight)) {
            i++;
            continue;
        }
        buffer_append_byte(&text, (uint8_t)alphabet[i]);
        sort_key = slice_part(sort_key, weight.size, sort_key.size);
        i = 0;
    }
    return buffer_slice(&text);
}

static void print_sort_key(const struct row_column *column, struct slice sort_key,
                           struct buffer *out) {
    if (column->read == READ_JSON || column->collation == COLLATION_BINARY) {
        struct buffer bytes = buffer_of(out->arena);
        sort_key_guess_text(COLLATION_BINARY, sort_key, 0, &bytes);
        if (column->read == READ_JSON)
            print_bytes(buffer_slice(&bytes), out);
        else
            print_string(buffer_slice(&bytes), COLLATION_BINARY, out);
        return;
    }
    const struct slice guess = string_guess(column->collation, sort_key, out->arena);
    struct buffer guessed_key = buffer_of(out->arena);
    collation_sort_key(column->collation, guess, &guessed_key);
    print_quoted(guess, out);
    if (!slice_equal(buffer_slice(&guessed_key), sort_key)) buffer_append(out, OMISSION);
}

/* One part of a key in ascending form, without its NULL marker. */
struct part_bytes {
    const struct row_column *column;
    struct slice bytes;
    bool is_null, is_whole;
};

/* Takes part number `part` from the start of a key that is not empty. */
static struct part_bytes part_take(const struct key_layout *layout, uint32_t part,
                                   struct slice *key_io, struct arena *arena) {
    const struct row_column *column = &layout->row->columns[layout->parts[part].column];
    const size_t size = key_part_size(layout, part, *key_io);
    struct slice bytes = size == 0 ? *key_io : slice_part(*key_io, 0, size);
    *key_io = slice_part(*key_io, bytes.size, key_io->size);
    if ((layout->parts[part].flags & INDEX_PART_DESCENDING) != 0) {
        uint8_t *ascending = arena_alloc(arena, bytes.size);
        for (size_t i = 0; i < bytes.size; i++) ascending[i] = (uint8_t)~bytes.data[i];
        bytes = slice_of(ascending, bytes.size);
    }
    return (struct part_bytes){.column = column,
                               .bytes = slice_part(bytes, column->is_nullable ? 1 : 0, bytes.size),
                               .is_null = column->read == READ_NULL ||
                                          (column->is_nullable && bytes.data[0] == 0),
                               .is_whole = size > 0};
}

void key_print(const struct key_layout *layout, struct slice key, struct buffer *out) {
    const size_t start = out->size;
    for (uint32_t i = 0; i < layout->part_count && key.size > 0 && begin_part(i, start, out); i++) {
        const struct part_bytes part = part_take(layout, i, &key, out->arena);
        struct value value;
        if (part.is_null)
            buffer_append(out, SLICE_LITERAL("NULL"));
        else if (part.column->read >= READ_BINARY)
            print_sort_key(part.column, part.bytes, out);
        else if (fixed_decode(part.column, part.bytes, out->arena, &value))
            print_value(part.column, &value, out);
        else
            print_bytes(part.bytes, out);
    }
}

bool key_has_values(const struct key_layout *layout, struct slice key, struct arena *arena) {
    for (uint32_t i = 0; i < layout->part_count && key.size > 0; i++) {
        const struct part_bytes part = part_take(layout, i, &key, arena);
        const bool is_fixed = !part.is_null && part.column->read < READ_BINARY;
        struct value unused;
        if (!part.is_whole || (is_fixed && !fixed_decode(part.column, part.bytes, arena, &unused)))
            return false;
    }
    return key.size == 0;
}
