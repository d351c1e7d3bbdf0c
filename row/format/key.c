/* key.c: order-preserving index keys, key ranges and hash buckets.
 *
 * Each part is written in an order-preserving encoding. A descending part is written the same way
 * and then inverted in place. The inversion includes the NULL marker, so NULL sorts last in
 * descending order, as in MySQL.
 *
 *   - No part is a prefix of another value's part. Fixed-width parts have equal lengths, and
 *     strings have a terminator (COLLATION-2 in collation.c). So keys compare part by part.
 *   (KEY-1) Two values have identical parts if and only if they compare equal. So a hash table can
 *       use the key in place of the values.
 */
#include "row/format/key.h"

#include "base/hash.h"
#include "row/format/row_private.h"
#include "row/text/collation.h"
#include "row/type/convert.h"

#define NULL_MARK     0x00
#define NOT_NULL_MARK 0x01
#define SIGN_BIT      (UINT64_C(1) << 63)

/* --- layouts --- */

static struct key_layout *layout_new(const struct row_layout *row, const struct key_part *parts,
                                     uint32_t count, struct arena *arena) {
    struct key_layout *layout = arena_new(arena, struct key_layout);
    layout->row = row;
    layout->part_count = count;
    layout->parts = parts;
    for (uint32_t i = 0; i < count; i++) {
        CHECK(parts[i].column < row->column_count);
        const struct row_column *column = &row->columns[parts[i].column];
        bool is_fixed = !column->is_nullable && column->read < READ_BINARY;
        if (!is_fixed) {
            layout->fixed_bytes = 0;
            return layout;
        }
        layout->fixed_bytes += column->width;
    }
    return layout;
}

struct key_layout *key_layout_of_parts(const struct row_layout *row, const struct key_part *parts,
                                       uint32_t count, struct arena *arena) {
    struct key_part *copy = arena_array(arena, struct key_part, count);
    if (count > 0) memcpy(copy, parts, count * sizeof(*copy));
    return layout_new(row, copy, count, arena);
}

static bool has_whole_column(const struct key_part *parts, uint32_t count, uint16_t column) {
    for (uint32_t i = 0; i < count; i++) {
        if (parts[i].column == column && parts[i].prefix_chars == 0) return true;
    }
    return false;
}

struct key_layout *key_layout_of_index(const struct table_definition *table, uint32_t index,
                                       const struct row_layout *row, enum key_extent extent,
                                       struct arena *arena) {
    CHECK(index < table->index_count);
    const struct index_definition *definition = &table->indexes[index];
    const struct index_definition *primary = table_primary(table);
    struct key_part *parts =
        arena_array(arena, struct key_part, definition->part_count + primary->part_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < definition->part_count; i++) {
        const struct index_part *part = &definition->parts[i];
        parts[count++] = (struct key_part){part->column, part->flags, part->prefix_chars};
    }
    for (uint32_t i = 0; i < primary->part_count && extent == KEY_WITH_PRIMARY; i++) {
        const struct index_part *part = &primary->parts[i];
        if (has_whole_column(parts, count, part->column)) continue;
        parts[count++] = (struct key_part){part->column, 0, part->prefix_chars};
    }
    /* Equal strings can have unequal prefixes if the collation expands or ignores characters, so a
     * whole column cannot replace its prefix. The prefix comes last, because the planner relies on
     * the order of the other parts. */
    for (uint32_t i = 0; i < primary->part_count && extent == KEY_WITH_PRIMARY; i++) {
        const struct index_part *part = &primary->parts[i];
        if (part->prefix_chars > 0 && has_whole_column(parts, definition->part_count, part->column))
            parts[count++] = (struct key_part){part->column, 0, part->prefix_chars};
    }
    return layout_new(row, parts, count, arena);
}

struct key_layout *key_layout_of_partition(const struct table_definition *table,
                                           const struct row_layout *row, struct arena *arena) {
    const struct key_layout *primary = key_layout_of_index(table, 0, row, KEY_INDEX_PARTS, arena);
    const uint32_t count = table->partition_part_count;
    CHECK(count >= 1 && count <= primary->part_count);
    struct key_part *parts = arena_array(arena, struct key_part, count);
    for (uint32_t i = 0; i < count; i++)
        parts[i] = primary->parts[table_shard_key_part(table, i) - table_primary(table)->parts];
    struct key_layout *layout = layout_new(row, parts, count, arena);
    if (table->skipped_key_parts != 0) layout->primary = primary;
    layout->run_bits = table->shard_run_bits;
    return layout;
}

/* --- parts --- */

/* Writes an integer big endian, with the sign bit flipped if it is signed. It always stores 8
 * bytes, so `at` needs that much space whatever the column's width. */
static void put_integer(const struct row_column *column, uint64_t integer, uint8_t *at) {
    uint32_t width = column->width;
    if (row_read_is_signed(column->read)) integer ^= UINT64_C(1) << (8 * width - 1);
    store_be64(at, integer << (64 - 8 * width));
}

static void put_double(double number, uint8_t *at) {
    uint64_t bits;
    number += 0.0; /* -0 becomes 0, since they are equal (KEY-1) */
    memcpy(&bits, &number, sizeof(bits));
    store_be64(at, bits & SIGN_BIT ? ~bits : bits | SIGN_BIT);
}

static void put_float(float number, uint8_t *at) {
    uint32_t bits;
    number += 0.0f;
    memcpy(&bits, &number, sizeof(bits));
    store_be32(at, bits >> 31 ? ~bits : bits | UINT32_C(1) << 31);
}

static void put_large_decimal(const struct decimal *decimal, uint32_t width, uint8_t *at) {
    uint8_t bytes[DECIMAL_LIMBS * 8];
    decimal_store(decimal, bytes, width);
    for (uint32_t i = 0; i < width; i++) at[i] = bytes[width - 1 - i];
    at[0] ^= 0x80;
}

static void put_fixed(const struct row_column *column, const struct value *value,
                      struct buffer *out) {
    buffer_reserve(out, MAX(column->width, (size_t)8));
    uint8_t *at = out->data + out->size;
    if (row_read_is_integer(column->read)) {
        put_integer(column, row_stored_integer(column, value), at);
    } else if (column->read == READ_DOUBLE) {
        put_double(value->d, at);
    } else if (column->read == READ_FLOAT) {
        put_float((float)value->d, at);
    } else {
        struct decimal decimal = value_decimal(value);
        put_large_decimal(&decimal, column->width, at);
    }
    out->size += column->width;
}

static struct slice string_prefix(const struct value *value, uint16_t collation,
                                  uint32_t prefix_chars) {
    struct slice text = slice_of(value->bytes, value->size);
    if (prefix_chars == 0) return text;
    uint8_t charset = collation_charset(collation)->id;
    return slice_part(text, 0, charset_offset(charset, text, prefix_chars));
}

static void invert(struct buffer *out, size_t from) {
    for (size_t i = from; i < out->size; i++) out->data[i] = (uint8_t)~out->data[i];
}

static void append_part(const struct row_column *column, const struct key_part *part,
                        const struct value *value, struct buffer *out) {
    size_t start = out->size;
    bool is_null = value->kind == VALUE_NULL;
    if (column->is_nullable) buffer_append_byte(out, is_null ? NULL_MARK : NOT_NULL_MARK);
    if (!is_null) {
        if (column->read < READ_BINARY) {
            put_fixed(column, value, out);
        } else {
            uint16_t collation = column->read == READ_JSON ? COLLATION_BINARY : column->collation;
            collation_sort_key(collation, string_prefix(value, collation, part->prefix_chars), out);
        }
    }
    if (part->flags & INDEX_PART_DESCENDING) invert(out, start);
}

void key_of_row(const struct key_layout *layout, struct slice row, struct buffer *out) {
    for (uint32_t i = 0; i < layout->part_count; i++) {
        const struct key_part *part = &layout->parts[i];
        struct value value = row_value(layout->row, row, part->column, out->arena);
        append_part(&layout->row->columns[part->column], part, &value, out);
    }
}

/* Returns whether a value can be encoded as a key part of the column. NULL cannot be encoded for a
 * NOT NULL column, because such a part has no NULL marker. */
static bool part_value_legal(const struct row_column *column, const struct value *value) {
    if (value->kind == VALUE_NULL) return column->is_nullable;
    if (column->read == READ_NULL) return false;
    if (column->read == READ_BINARY || column->read == READ_STRING) {
        return value->kind == VALUE_STRING; /* A range bound may be longer than the column. */
    }
    return value_fits(value, &column->type);
}

enum status key_of_values(const struct key_layout *layout, const struct value *values,
                          uint32_t count, struct buffer *out) {
    CHECK(count <= layout->part_count);
    for (uint32_t i = 0; i < count; i++) {
        const struct key_part *part = &layout->parts[i];
        const struct row_column *column = &layout->row->columns[part->column];
        if (!part_value_legal(column, &values[i])) return STATUS_INVALID;
        append_part(column, part, &values[i], out);
    }
    return STATUS_OK;
}

bool key_row_has_null(const struct key_layout *layout, struct slice row) {
    for (uint32_t i = 0; i < layout->part_count; i++) {
        if (row_is_null(layout->row, row, layout->parts[i].column)) return true;
    }
    return false;
}

enum status key_append_value(const struct column_type *type, const struct value *value,
                             uint16_t part_flags, struct buffer *out) {
    struct row_column column;
    struct key_part part = {0, part_flags, 0};
    row_column_of_type(&column, type);
    if (!part_value_legal(&column, value)) return STATUS_INVALID;
    append_part(&column, &part, value, out);
    return STATUS_OK;
}

/* --- NULL markers --- */

static const struct row_column *part_column(const struct key_layout *layout, uint32_t part) {
    CHECK(part < layout->part_count);
    return &layout->row->columns[layout->parts[part].column];
}

size_t key_part_size(const struct key_layout *layout, uint32_t part, struct slice bytes) {
    const struct row_column *column = part_column(layout, part);
    const uint8_t mask = layout->parts[part].flags & INDEX_PART_DESCENDING ? 0xff : 0;
    const size_t marker = column->is_nullable ? 1 : 0;
    if (bytes.size == 0) return 0;
    if (marker > 0 && (bytes.data[0] ^ mask) == NULL_MARK) return 1;
    if (column->read < READ_BINARY)
        return marker + column->width <= bytes.size ? marker + column->width : 0;
    uint16_t collation = column->read == READ_JSON ? COLLATION_BINARY : column->collation;
    size_t size = collation_sort_key_size(collation, slice_part(bytes, marker, bytes.size), mask);
    return size == 0 ? 0 : marker + size;
}

bool key_can_drop_null_markers(const struct key_layout *layout) {
    bool is_behind_text = false;
    for (uint32_t i = 0; i < layout->part_count; i++) {
        const struct row_column *column = part_column(layout, i);
        if (is_behind_text && column->is_nullable) return false;
        is_behind_text = is_behind_text || column->read >= READ_BINARY;
    }
    return true;
}

void key_drop_null_markers(const struct key_layout *layout, struct slice key, struct buffer *out) {
    size_t at = 0;
    CHECK(key_can_drop_null_markers(layout));
    for (uint32_t i = 0; i < layout->part_count && at < key.size; i++) {
        const struct row_column *column = part_column(layout, i);
        at += column->is_nullable;
        size_t size = column->read < READ_BINARY ? column->width : key.size - at;
        buffer_append(out, slice_part(key, at, size));
        at += size;
    }
}

bool key_without_null_markers(const struct key_layout *layout, struct slice key,
                              struct buffer *out) {
    size_t at = 0;
    for (uint32_t i = 0; i < layout->part_count; i++) {
        const size_t size = key_part_size(layout, i, slice_part(key, at, key.size));
        const size_t marker = part_column(layout, i)->is_nullable ? 1 : 0;
        const uint8_t mask = layout->parts[i].flags & INDEX_PART_DESCENDING ? 0xff : 0;
        if (size == 0 || (marker > 0 && (key.data[at] ^ mask) != NOT_NULL_MARK)) return false;
        buffer_append(out, slice_part(key, at + marker, size - marker));
        at += size;
    }
    return at == key.size;
}

/* --- ranges --- */

struct slice key_successor(struct slice prefix, struct arena *arena) {
    size_t size = prefix.size;
    while (size > 0 && prefix.data[size - 1] == 0xff) size--;
    if (size == 0) return SLICE_EMPTY;
    uint8_t *successor = arena_alloc(arena, size);
    memcpy(successor, prefix.data, size);
    successor[size - 1]++;
    return slice_of(successor, size);
}

struct key_range key_range_prefix(struct slice prefix, struct arena *arena) {
    return (struct key_range){.lower = prefix, .upper = key_successor(prefix, arena)};
}

/* The index column on which a range has bounds, and the equality prefix that precedes it. */
struct range_part {
    const struct row_column *column;
    const struct key_part *part;
    const struct key_equal *equal;
    struct arena *arena;
};

/* Appends the bytes with which the parts of all strings that start with `text` begin. */
static void append_part_start(const struct row_column *column, const struct key_part *part,
                              const struct value *text, struct buffer *out) {
    size_t start = out->size;
    if (column->is_nullable) buffer_append_byte(out, NOT_NULL_MARK);
    collation_prefix_key(column->collation,
                         string_prefix(text, column->collation, part->prefix_chars), out);
    if (part->flags & INDEX_PART_DESCENDING) invert(out, start);
}

/* Returns whether a bound may use only the letters of its value. A collation with several levels
 * compares all letters before any accent or case, so prefixes can have another order than their
 * strings: 'Aa' < 'ab', but 'A' > 'a'. */
static bool is_bounded_by_letters(const struct range_part *range) {
    return range->part->prefix_chars != 0 && range->column->read == READ_STRING &&
           collation_find(range->column->collation)->levels > 1;
}

/* Whether a range bound lies before or after all keys that have the bound's value. */
enum range_place { BEFORE_VALUE, AFTER_VALUE };
static enum status range_end(const struct range_part *range, const struct value *value,
                             enum range_place place, struct slice *out) {
    struct buffer key = buffer_of(range->arena);
    buffer_append(&key, range->equal->key);
    if (value->kind == VALUE_NULL || !part_value_legal(range->column, value)) {
        return STATUS_INVALID;
    }
    if (is_bounded_by_letters(range))
        append_part_start(range->column, range->part, value, &key);
    else
        append_part(range->column, range->part, value, &key);
    *out = buffer_slice(&key);
    if (place == AFTER_VALUE) *out = key_successor(*out, range->arena);
    return STATUS_OK;
}

/* Returns the bound that excludes NULLs in the range's column. NULLs sort first in an ascending
 * column, so it is a lower bound there and an upper bound in a descending one. */
static struct slice bound_excluding_nulls(const struct range_part *range) {
    bool descending = (range->part->flags & INDEX_PART_DESCENDING) != 0;
    struct buffer key = buffer_of(range->arena);
    buffer_append(&key, range->equal->key);
    buffer_append_byte(&key, descending ? (uint8_t)~NULL_MARK : NOT_NULL_MARK);
    return buffer_slice(&key);
}

enum status key_range_between(const struct key_layout *layout, const struct key_equal *equal,
                              const struct key_bounds *bounds, struct arena *arena,
                              struct key_range *out) {
    CHECK(equal->count < layout->part_count);
    *out = key_range_prefix(equal->key, arena);
    bool high_open = bounds->high_kind == KEY_BOUND_OPEN;
    if (bounds->low_kind == KEY_BOUND_OPEN && high_open) return STATUS_OK;
    bool low_open = bounds->low_kind == KEY_BOUND_OPEN || bounds->low_kind == KEY_BOUND_NOT_NULL;
    const struct key_part *part = &layout->parts[equal->count];
    const struct row_column *column = &layout->row->columns[part->column];
    struct range_part range = {column, part, equal, arena};
    bool descending = (part->flags & INDEX_PART_DESCENDING) != 0;
    /* In a prefix index one key also stands for all longer values with that prefix, so both bounds
     * of the range must be inclusive. */
    bool is_cut = part->prefix_chars != 0;
    bool low_inclusive = bounds->low_kind == KEY_BOUND_INCLUSIVE || is_cut;
    bool high_inclusive = bounds->high_kind == KEY_BOUND_INCLUSIVE || is_cut;
    enum status status = STATUS_OK;
    if (column->is_nullable)
        *(descending ? &out->upper : &out->lower) = bound_excluding_nulls(&range);
    if (!low_open) {
        enum range_place place = descending == low_inclusive ? AFTER_VALUE : BEFORE_VALUE;
        status = range_end(&range, &bounds->low, place, descending ? &out->upper : &out->lower);
    }
    if (!high_open && status == STATUS_OK) {
        enum range_place place = descending != high_inclusive ? AFTER_VALUE : BEFORE_VALUE;
        status = range_end(&range, &bounds->high, place, descending ? &out->lower : &out->upper);
    }
    bool excludes_lower = descending ? !high_open && !high_inclusive : !low_open && !low_inclusive;
    if (status == STATUS_OK && excludes_lower && out->lower.size == 0) {
        /* The lower bound is above every possible key, so the range is empty. */
        out->lower = out->upper = SLICE_LITERAL("\xff");
    }
    return status;
}

enum status key_range_like(const struct key_layout *layout, const struct key_equal *equal,
                           struct slice prefix, struct arena *arena, struct key_range *out) {
    CHECK(equal->count < layout->part_count);
    const struct key_part *part = &layout->parts[equal->count];
    const struct row_column *column = &layout->row->columns[part->column];
    if (column->read != READ_STRING && column->read != READ_BINARY) return STATUS_INVALID;
    struct buffer key = buffer_of(arena);
    buffer_append(&key, equal->key);
    struct value text = value_of_string(prefix, column->collation);
    append_part_start(column, part, &text, &key);
    *out = key_range_prefix(buffer_slice(&key), arena);
    return STATUS_OK;
}

/* --- buckets --- */

uint64_t key_hash(struct slice key) { return hash_bytes(key); }

/* The bucket comes from the high 32 bits of the hash, because hash indexes use the low bits. */
uint32_t key_bucket(struct slice partition_key) {
    return (uint32_t)((hash_bytes(partition_key) >> 32) * BUCKET_COUNT >> 32);
}
