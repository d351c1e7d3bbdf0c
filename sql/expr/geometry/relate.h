/* sql/expr/geometry/relate.h: the topological relation and the distance between two geometries. */
#ifndef SQL_EXPR_GEOMETRY_RELATE_H
#define SQL_EXPR_GEOMETRY_RELATE_H

#include "sql/expr/geometry/shape.h"

/* The part of the DE-9IM matrix (OGC Simple Feature Access) that the named predicates depend on. */
struct spatial_relation {
    bool intersects;
    int shared_dimension;   /* dimension of the intersection of the interiors; -1 if it is empty */
    bool meets_exterior[2]; /* for each geometry: some of it lies in the exterior of the other */
};

struct spatial_relation relate_shapes(const struct shape *a, const struct shape *b);
/* Returns the same as relate_shapes(a, b).intersects, but ends at the first common point. */
bool relate_intersects(const struct shape *a, const struct shape *b);
/* Returns the least distance between two geometries, or HUGE_VAL if it overflows. */
double relate_distance(const struct shape *a, const struct shape *b);
/* Returns the relation of two bounding rectangles. As in MySQL, a box without width or height has
 * the interior of a line or a point, but any intersection of interiors counts as an area. */
struct spatial_relation relate_boxes(const struct box *a, const struct box *b);

#endif
