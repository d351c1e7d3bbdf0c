/* sql/expr/geometry/gnomonic.h: a map from an ellipsoid to a plane that keeps topology. */
#ifndef SQL_EXPR_GEOMETRY_GNOMONIC_H
#define SQL_EXPR_GEOMETRY_GNOMONIC_H

#include "sql/expr/geometry/edge.h"
#include "sql/expr/value_table.h"

struct gnomonic {
    struct geometry_work *work;
    const struct srs *srs;
    struct tangent_plane plane;
    struct value_table originals; /* A key is a projected vertex, and its note the original. */
};

/* Projects a geometry in degrees, and replaces its arrays of points. The caller sets `work` and
 * `srs`. Returns false if the geometry spans nearly a hemisphere or more. */
MUST_USE bool gnomonic_project(struct gnomonic *map, struct geometry *geometry);
/* Takes a geometry that was computed from the projected one back to the ellipsoid. */
void gnomonic_restore(const struct gnomonic *map, const struct geometry_paths *paths);

#endif
