/* entry_row.c: removes the strings that an index table's row shares with its key, and restores
 * them.
 */
#include "row/format/entry_row.h"

#include "row/format/row_private.h"
#include "row/format/stub.h"
#include "row/text/sort_key.h"

/* An entry has the columns of an index and those of a primary key. */
#define ENTRY_COLUMNS_MAX (2 * INDEX_PART_COUNT_MAX)

enum direction { PACK, UNPACK };

/* Converts the value of a key part, with which `key` begins. Returns whether it has changed. */
static bool value_repack(const struct key_part *part, struct slice key, enum direction direction,
                         struct arena *arena, struct value *value_io) {
    if ((value_io->size == 0) != (direction == UNPACK)) return false;
    struct buffer guess = buffer_of(arena);
    const uint8_t mask = part->flags & INDEX_PART_DESCENDING ? 0xff : 0;
    sort_key_guess_text(value_io->collation, key, mask, &guess);
    if (guess.size == 0) return false;
    if (direction == UNPACK)
        *value_io = value_of_string(buffer_slice(&guess), value_io->collation);
    else if (slice_equal(buffer_slice(&guess), value_slice(value_io)))
        value_io->size = 0;
    else
        return false;
    return true;
}

static struct slice row_repack(const struct key_layout *primary, struct slice key, struct slice row,
                               enum direction direction, struct arena *arena) {
    const struct row_layout *layout = primary->row;
    if (primary->fixed_bytes != 0 || layout->column_count > ENTRY_COLUMNS_MAX || row_is_part(row) ||
        row_is_stub(row))
        return row;
    struct value values[ENTRY_COLUMNS_MAX];
    bool is_changed = false;
    row_values(layout, row, arena, values);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        const struct key_part *part = &primary->parts[i];
        const struct row_column *column = &layout->columns[part->column];
        if (i > 0) key = slice_part(key, key_part_size(primary, i - 1, key), key.size);
        /* A column may be in the key twice, with different prefixes, but only once as a whole. */
        if (column->read == READ_STRING && !column->is_nullable && part->prefix_chars == 0)
            is_changed |= value_repack(part, key, direction, arena, &values[part->column]);
    }
    /* Only a key that does not belong to the row can spell a value that does not fit. */
    struct buffer bytes = buffer_of(arena);
    struct slice changed;
    return is_changed && row_encode(layout, values, &bytes, &changed) == STATUS_OK ? changed : row;
}

struct slice entry_row_pack(const struct key_layout *primary, struct slice key, struct slice row,
                            struct arena *arena) {
    return row_repack(primary, key, row, PACK, arena);
}

struct slice entry_row_unpack(const struct key_layout *primary, struct slice key, struct slice row,
                              struct arena *arena) {
    return row_repack(primary, key, row, UNPACK, arena);
}
