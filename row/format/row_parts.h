/* row_parts.h: inline column access for the files of row/.
 *
 * row_open locates the sections of a row once, and row_read then reads any number of its columns.
 * Scans spend much of their time here, so the most common types are decoded without a function
 * call.
 */
#ifndef ROW_FORMAT_ROW_PARTS_H
#define ROW_FORMAT_ROW_PARTS_H

#include "row/format/row_private.h"

#define ROW_WIDE       0x8000u
#define ROW_COUNT_MASK (ROW_PART - 1)
/* The longest variable part whose end offsets have 16 bits. */
#define ROW_NARROW_BYTES_MAX 65535u

struct row_parts {
    uint32_t count;
    bool wide;
    const struct row_place *places;
    const uint8_t *nulls, *fixed, *ends, *variable;
};

static inline uint32_t null_bytes(uint32_t null_count) { return (null_count + 7) / 8; }

static inline struct row_parts row_open(const struct row_layout *layout, const uint8_t *data) {
    struct row_parts parts;
    uint32_t header = load_le16(data);
    parts.count = header & ROW_COUNT_MASK;
    parts.wide = (header & ROW_WIDE) != 0;
    const struct row_shape *shape = &layout->shapes[parts.count];
    parts.places = shape->places;
    parts.nulls = data + ROW_HEADER_BYTES;
    parts.fixed = parts.nulls + null_bytes(shape->null_count);
    parts.ends = parts.fixed + shape->fixed_bytes;
    parts.variable = parts.ends + ((size_t)shape->variable_count << (parts.wide ? 2 : 1));
    return parts;
}

static inline uint32_t row_end(const struct row_parts *parts, uint32_t index) {
    return parts->wide ? load_le32(parts->ends + 4 * (size_t)index)
                       : load_le16(parts->ends + 2 * (size_t)index);
}

static inline struct slice variable_bytes(const struct row_parts *parts, uint32_t index) {
    uint32_t from = index == 0 ? 0 : row_end(parts, index - 1);
    return slice_of(parts->variable + from, row_end(parts, index) - from);
}

static inline bool null_bit(const struct row_place *place, const uint8_t *nulls) {
    return place->null_bit != ROW_NO_NULL_BIT &&
           (nulls[place->null_bit / 8] >> place->null_bit % 8 & 1) != 0;
}

/* Decodes the value of any fixed-width column from its bytes at `at`. */
struct value row_fixed_value(const struct row_column *column, const uint8_t *at,
                             struct arena *arena);

static inline void row_read_fixed(const struct row_column *column, const uint8_t *at,
                                  struct arena *arena, struct value *out) {
    uint32_t width = column->width;
    if ((column->read == READ_INT || column->read == READ_DECIMAL) && width >= 4) {
        /* Read 4 to 8 bytes with two 32-bit loads, which may overlap. The upper load is
         * sign-extended. */
        uint64_t high = (uint64_t)(int64_t)(int32_t)load_le32(at + width - 4) << 8 * (width - 4);
        uint64_t head = column->read == READ_INT ? value_head_of(VALUE_INT, 0)
                                                 : value_head_of(VALUE_DECIMAL, column->scale);
        value_put(out, head, high | load_le32(at));
    } else if (column->read == READ_DOUBLE) {
        value_put(out, value_head_of(VALUE_DOUBLE, column->scale), load_le64(at));
    } else if (column->read == READ_DATE) {
        value_put(out, value_head_of(VALUE_DATE, column->scale), (uint64_t)load_le24(at) << 41);
    } else {
        *out = row_fixed_value(column, at, arena);
    }
}

static inline __attribute__((always_inline)) void row_read(const struct row_layout *layout,
                                                           const struct row_parts *parts,
                                                           uint32_t index, struct arena *arena,
                                                           struct value *out) {
    const struct row_column *column = &layout->columns[index];
    const struct row_place *place = &parts->places[index];
    if (column->slot >= parts->count) {
        *out = column->absent_value;
    } else if (null_bit(place, parts->nulls)) {
        *out = value_null();
    } else if (row_read_is_variable(column->read)) {
        struct slice bytes = variable_bytes(parts, place->variable_before);
        uint64_t head = value_head_of(column->read == READ_STRING ? VALUE_STRING : VALUE_JSON, 0);
        head |= (uint64_t)column->collation << 16 | (uint64_t)bytes.size << 32;
        value_put(out, head, (uintptr_t)bytes.data);
    } else {
        row_read_fixed(column, parts->fixed + place->fixed_before, arena, out);
    }
}

#endif
