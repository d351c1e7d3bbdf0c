/* sql/expr/geometry/cell.h: the keys of a SPATIAL index, and the key ranges of a search by area. */
#ifndef SQL_EXPR_GEOMETRY_CELL_H
#define SQL_EXPR_GEOMETRY_CELL_H

#include "row/table/spatial_key.h"
#include "sql/expr/geometry/geometry.h"

/* The internal function that computes the hidden column of a SPATIAL key. */
#define CELL_FUNCTION "SPATIAL_CELL"

/* Cells are ordered as their bytes are. */
struct cell {
    uint8_t bytes[CELL_BYTES];
};
/* Returns the cell of a spatial value. The result is meaningless unless work->status stays OK. */
struct cell cell_of(struct geometry_work *work, struct slice value);

/* The cells from `low` up to `high`, which is excluded. */
struct cell_range {
    struct cell low, high;
};
struct cell_cover {
    struct cell_range *ranges; /* in work->arena, and in no particular order */
    uint32_t count, capacity;
};
/* Finds ranges with the cells of all values of a column that may touch `area`, or on which a
 * predicate may fail. Returns false if all rows must be read. */
MUST_USE bool cell_cover(struct geometry_work *work, struct slice area,
                         const struct column_type *column, struct cell_cover *out);

#endif
