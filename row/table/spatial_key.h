/* spatial_key.h: how a table definition stores a SPATIAL key that has entries.
 *
 * Such a key is an ordinary index on a hidden generated column, which holds the row's cell of a
 * space-filling curve (sql/expr/geometry/cell.h). So the shards know nothing about geometries.
 *
 *   SPATIAL KEY k (place)  -->  an INDEX_ORDERED on $cell_2
 *                               $cell_2, hidden: BINARY(16) AS (SPATIAL_CELL(`place`))
 *
 * The number in the name is the position of the spatial column, counted from 0. A key without
 * entries is in the table's spatial_keys instead.
 */
#ifndef ROW_TABLE_SPATIAL_KEY_H
#define ROW_TABLE_SPATIAL_KEY_H

#include "row/table/table.h"

#define CELL_COLUMN_PREFIX "$cell_"
#define CELL_BYTES         16

static inline bool column_is_cell(const struct column_definition *column) {
    return (column->options & COLUMN_HIDDEN) != 0 &&
           slice_has_prefix(column->name, SLICE_LITERAL(CELL_COLUMN_PREFIX));
}
/* Returns the position of the spatial column whose cells `column` holds. For any other column it
 * returns `column` itself, so the result is the column that the user has named in a key. */
uint16_t spatial_key_source(const struct table_definition *table, uint16_t column);
/* Returns whether the index is a SPATIAL key, with or without entries. */
bool spatial_key_is(const struct table_definition *table, const struct index_definition *index);
/* Returns the kind with which the index was declared. */
static inline enum index_kind spatial_key_declared_kind(const struct table_definition *table,
                                                        const struct index_definition *index) {
    return spatial_key_is(table, index) ? INDEX_SPATIAL : (enum index_kind)index->kind;
}

#endif
