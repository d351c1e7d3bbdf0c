/* sql/plan/access_area.h: searches by area, through the index of a SPATIAL key.
 *
 * An interval of a column of cells (row/table/spatial_key.h) has no bounds. Its `low` and `high`
 * are two copies of the geometry that the rows must touch, and each execution covers that geometry
 * with ranges of cells. The predicate always stays as a filter.
 */
#ifndef SQL_PLAN_ACCESS_AREA_H
#define SQL_PLAN_ACCESS_AREA_H

#include "sql/expr/geometry/cell.h"
#include "sql/plan/access.h"

/* Returns the geometry that a row must touch to satisfy the call, if `column` holds the cells of
 * the call's other argument. Otherwise returns NULL. */
struct expr *access_area_of(const struct access_input *input, const struct expr *call,
                            uint32_t column);
/* Evaluates that geometry, and finds the ranges to read for the spatial column of type `type`. */
MUST_USE enum status access_area_cover(const struct expr *area, const struct column_type *type,
                                       struct eval_context *context, struct arena *arena,
                                       struct cell_cover *out);

#endif
