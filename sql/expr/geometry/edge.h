/* sql/expr/geometry/edge.h: the shortest line between two points, in a plane or on an ellipsoid.
 *
 * These functions hide the difference between the two surfaces from the algorithms that use them.
 * A position along an edge is 0 at its start and 1 at its end.
 */
#ifndef SQL_EXPR_GEOMETRY_EDGE_H
#define SQL_EXPR_GEOMETRY_EDGE_H

#include "sql/expr/geometry/geometry.h"
#include "sql/expr/geometry/srs.h"

#define RADIANS_PER_DEGREE 0.017453292519943278 /* as the EPSG registry rounds it */

struct edge {
    struct coordinate from, to;
};

struct box {
    struct coordinate low, high;
};

static inline struct box box_of_point(struct coordinate point) {
    return (struct box){point, point};
}
/* Returns the box that contains nothing and that box_extend can begin with. */
struct box box_empty(void);
void box_extend(struct box *box, const struct box *other);
bool box_intersects(const struct box *a, const struct box *b);
/* Shifts a geographic box east or west by multiples of 360 degrees until it is nearest to `other`.
 */
void box_move_near(struct box *box, const struct box *other);

/* Returns the distance between the ends, in metres on an ellipsoid. */
double edge_length(const struct srs *srs, const struct edge *edge);
/* Returns how far the edge goes east. On an ellipsoid it takes the shorter way round. */
double edge_width(const struct srs *srs, const struct edge *edge);
/* Returns a box around the edge. It has all longitudes if the edge crosses the 180th meridian. */
struct box edge_box(const struct srs *srs, const struct edge *edge);
/* Returns a number that is proportional to the point's distance from the edge's line: positive on
 * the left, negative on the right, and 0 within the rounding error. */
double edge_offset(const struct srs *srs, const struct edge *edge, struct coordinate point);
/* Returns the position along the edge (0 at its start, 1 at its end) of the point on the edge's
 * line that is nearest to `point`. */
double edge_position(const struct srs *srs, const struct edge *edge, struct coordinate point);
struct coordinate edge_point_at(const struct srs *srs, const struct edge *edge, double position);
/* These return whether the point lies on the edge, and its distance from the edge. Both also accept
 * an edge whose two ends are equal. */
bool edge_has_point(const struct srs *srs, const struct edge *edge, struct coordinate point);
double edge_distance(const struct srs *srs, const struct edge *edge, struct coordinate point);
/* Returns whether the edges cross at a point that is not an end of either, and where on `edge`. */
bool edge_crosses(const struct srs *srs, const struct edge *edge, const struct edge *other,
                  double *position_out);
/* Returns the edge's contribution to the winding number of a ring around the point: 1 if the edge
 * passes north of the point going west, -1 if it does so going east, and otherwise 0. An edge
 * includes its western end and excludes its eastern one, so that a vertex counts once. */
int edge_winding(const struct srs *srs, const struct edge *edge, struct coordinate point);

/* ---- the gnomonic projection ---- */

/* Earth-centred coordinates, in units of the semi-major axis. */
struct vector3 {
    double x, y, z;
};

/* The centre of projection is where the plane's normal meets the polar axis (Bowring, 1997). */
struct tangent_plane {
    struct vector3 origin, up, east, north;
};

/* Returns the plane that touches the ellipsoid near the middle of the walk's vertices. */
struct tangent_plane tangent_plane_amid(const struct srs *srs, struct geometry_walk walk);
/* Returns false if the point is near the horizon or beyond it. */
bool tangent_plane_project(const struct srs *srs, const struct tangent_plane *plane,
                           struct coordinate *point_io);
struct coordinate tangent_plane_restore(const struct srs *srs, const struct tangent_plane *plane,
                                        struct coordinate point);

#endif
