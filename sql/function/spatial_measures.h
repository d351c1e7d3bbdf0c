/* sql/function/spatial_measures.h: what the planner knows about the spatial predicates. */
#ifndef SQL_FUNCTION_SPATIAL_MEASURES_H
#define SQL_FUNCTION_SPATIAL_MEASURES_H

#include "sql/expr/function.h"

/* Returns whether the function is a predicate that is never true of two geometries whose bounding
 * boxes are apart. */
bool function_needs_contact(const struct function *function);

#endif
