/* row/table/invisible_key.h: recognizes a generated invisible primary key.
 *
 * No flag marks such a key. Like MySQL, we recognize it by its name, type and position, which also
 * works after a dump is loaded. The two must agree, because a replica compares its own table with
 * the flag in a Table_map event, and shifts all columns by one if they differ.
 */
#ifndef ROW_TABLE_INVISIBLE_KEY_H
#define ROW_TABLE_INVISIBLE_KEY_H

#include "row/table/table.h"

#define INVISIBLE_KEY_NAME SLICE_LITERAL("my_row_id")

/* Returns whether the column has the key's name and type, whether it is visible or not. */
static inline bool invisible_key_fits_column(const struct column_definition *column) {
    return slice_equal_nocase(column->name, INVISIBLE_KEY_NAME) &&
           column->type.kind == COLUMN_BIGINT && column_type_is_unsigned(&column->type) &&
           (column->options & COLUMN_AUTO_INCREMENT) != 0;
}

static inline bool invisible_key_fits_index(const struct index_definition *primary) {
    return primary->part_count == 1 && primary->parts[0].column == 0;
}

static inline bool invisible_key_exists(const struct table_definition *table) {
    return table->partitioning == NULL && table->shard_clause == NULL &&
           invisible_key_fits_column(&table->columns[0]) &&
           (table->columns[0].options & COLUMN_INVISIBLE) != 0 &&
           invisible_key_fits_index(table_primary(table));
}

#endif
