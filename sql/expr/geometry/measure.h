/* sql/expr/geometry/measure.h: the length, area, centroid and bounding box of one geometry.
 *
 * On an ellipsoid, lengths are in metres and areas in square metres. A result in a plane is not
 * finite when the coordinates are so large that it overflows.
 */
#ifndef SQL_EXPR_GEOMETRY_MEASURE_H
#define SQL_EXPR_GEOMETRY_MEASURE_H

#include "sql/expr/geometry/edge.h"

struct ring_measure {
    double area;         /* positive if the inside is on the left, that is counterclockwise */
    bool has_north_pole; /* The north pole is inside the ring. */
};

/* Returns a ring's signed area. On an ellipsoid, the inside of a ring is the smaller of its two
 * sides. */
struct ring_measure measure_ring(struct geometry_work *work, const struct srs *srs,
                                 const struct geometry_path *ring);
/* Works like measure_ring, but only the sign of the area is right. That is far cheaper for a small
 * ring on an ellipsoid. */
struct ring_measure measure_ring_direction(struct geometry_work *work, const struct srs *srs,
                                           const struct geometry_path *ring);
/* Makes shells counterclockwise and holes clockwise. Returns whether it has reversed a ring. */
bool measure_orient(struct geometry_work *work, const struct srs *srs,
                    const struct geometry_paths *paths);
double measure_area(struct geometry_work *work, const struct srs *srs,
                    const struct geometry_paths *paths);
double measure_length(struct geometry_work *work, const struct srs *srs,
                      const struct geometry_paths *paths);
/* Returns the centroid of a geometry in a plane. Only the parts of the highest dimension count:
 * polygons, else lines, else points. The geometry must not be empty. */
struct coordinate measure_centroid(struct geometry_work *work, const struct geometry_paths *paths);
/* Returns the least and greatest coordinates of the vertices, as if the geometry were in a plane.
 */
struct box measure_extent(struct geometry_work *work, const struct geometry_paths *paths);
/* Returns the minimum bounding rectangle. Its longitudes may go beyond 180 or -180. */
struct box measure_box(struct geometry_work *work, const struct srs *srs,
                       const struct geometry_paths *paths);
/* Returns the angle between two points of a sphere in radians, by the haversine formula. */
double measure_arc(const struct srs *srs, struct coordinate from, struct coordinate to);

#endif
