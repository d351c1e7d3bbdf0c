/* key_row.c: reverses the encoding of the integer parts of a key (key.c). */
#include "row/format/key_row.h"

#include "row/format/row_parts.h"

bool key_row_restores(const struct row_layout *layout, uint32_t column) {
    return row_read_is_integer(layout->columns[column].read);
}

static void part_restore(const struct row_layout *layout, const struct key_part *part,
                         const uint8_t *bytes, uint8_t *row) {
    const struct row_column *column = &layout->columns[part->column];
    const struct row_place *place = &layout->whole.places[part->column];
    const uint8_t mask = part->flags & INDEX_PART_DESCENDING ? 0xff : 0;
    uint8_t *nulls = row + ROW_HEADER_BYTES;
    uint8_t *at = nulls + null_bytes(layout->whole.null_count) + place->fixed_before;
    if (column->is_nullable && *bytes++ == mask) return;
    if (place->null_bit != ROW_NO_NULL_BIT)
        nulls[place->null_bit / 8] &= (uint8_t) ~(1u << place->null_bit % 8);
    for (uint32_t i = 0; i < column->width; i++) at[column->width - 1 - i] = bytes[i] ^ mask;
    if (row_read_is_signed(column->read)) at[column->width - 1] ^= 0x80;
}

struct slice key_row_make(const struct key_layout *layout, struct slice key, struct arena *arena) {
    const struct row_shape *shape = &layout->row->whole;
    const size_t size = ROW_HEADER_BYTES + null_bytes(shape->null_count) + shape->fixed_bytes +
                        shape->variable_count * sizeof(uint16_t);
    uint8_t *row = arena_alloc_zeroed(arena, size);
    store_le16(row, layout->row->slot_count);
    for (uint32_t bit = 0; bit < shape->null_count; bit += 8)
        row[ROW_HEADER_BYTES + bit / 8] = (uint8_t)((1u << MIN(shape->null_count - bit, 8u)) - 1);
    for (uint32_t i = 0; i < layout->part_count && key.size > 0; i++) {
        const size_t part_size = key_part_size(layout, i, key);
        if (part_size == 0) break;
        if (key_row_restores(layout->row, layout->parts[i].column))
            part_restore(layout->row, &layout->parts[i], key.data, row);
        key = slice_part(key, part_size, key.size);
    }
    return slice_of(row, size);
}
