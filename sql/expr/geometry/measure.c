/* geometry/measure.c: area, length, centroid and bounding box of a geometry.
 *
 * The area in a plane comes from the shoelace formula. An ellipsoid is mapped to the sphere of
 * equal area by the authalic latitude (Snyder, Map Projections: A Working Manual, 1987, chapter 3).
 * The area there is the sum of the spherical excess between each edge and the equator.
 */
#include "sql/expr/geometry/measure.h"

#include <math.h>

/* Areas on an ellipsoid are computed on the sphere of equal area (the authalic sphere), where an
 * edge is not exactly a great circle. A long edge is therefore cut into this many pieces, which
 * divides the resulting error by the square of their number. */
#define AREA_PIECES       16
#define AREA_LONG_DEGREES 0.01
#define ROUNDING_DEGREES  1e-9

static struct edge edge_of(const struct geometry_path *path, uint32_t end) {
    return (struct edge){path->points[end - 1], path->points[end]};
}

/* ---- area ---- */

/* Returns Snyder's q, which is proportional to the area between the equator and a latitude. */
static double zone_area(const struct srs *srs, double sine) {
    if (srs->flattening == 0) return 2 * sine;
    double squared = srs->flattening * (2 - srs->flattening), eccentricity = sqrt(squared);
    double logarithm = log1p(eccentricity * sine) - log1p(-eccentricity * sine);
    return (1 - squared) * (sine / (1 - squared * sine * sine) + logarithm / (2 * eccentricity));
}

static double half_authalic_tangent(const struct srs *srs, double latitude) {
    double sine = zone_area(srs, sin(latitude * M_PI / 180)) / zone_area(srs, 1);
    return sine / (1 + sqrt(MAX(0.0, 1 - sine * sine)));
}

static double excess_to_equator(const struct srs *srs, const struct edge *edge) {
    double from = half_authalic_tangent(srs, edge->from.y),
           to = half_authalic_tangent(srs, edge->to.y);
    return 2 * atan2(tan(edge_width(srs, edge) * M_PI / 360) * (from + to), 1 + from * to);
}

static struct ring_measure ring_on_ellipsoid(struct geometry_work *work, const struct srs *srs,
                                             const struct geometry_path *ring) {
    double left = 0, width = 0;
    for (uint32_t i = 1; i < ring->count; i++) {
        const struct edge edge = edge_of(ring, i);
        int pieces = fabs(edge_width(srs, &edge)) > AREA_LONG_DEGREES ? AREA_PIECES : 1;
        struct edge piece = {.to = edge.from};
        for (int p = 1; p <= pieces && geometry_step(work); p++) {
            piece.from = piece.to;
            piece.to = p == pieces ? edge.to : edge_point_at(srs, &edge, (double)p / pieces);
            left -= excess_to_equator(srs, &piece);
            width += edge_width(srs, &piece);
        }
    }
    bool circles_pole = fabs(width) > 180;
    if (circles_pole) left += left > 0 ? -2 * M_PI : 2 * M_PI;
    double radius_squared = srs->semi_major_m * srs->semi_major_m * zone_area(srs, 1) / 2;
    return (struct ring_measure){left * radius_squared, circles_pole && (width > 0) == (left > 0)};
}

struct ring_measure measure_ring(struct geometry_work *work, const struct srs *srs,
                                 const struct geometry_path *ring) {
    if (srs_is_geographic(srs)) return ring_on_ellipsoid(work, srs, ring);
    double twice = 0;
    for (uint32_t i = 1; i < ring->count && geometry_step(work); i++) {
        const struct edge edge = edge_of(ring, i);
        twice += (edge.from.x + edge.to.x) * (edge.to.y - edge.from.y);
    }
    return (struct ring_measure){.area = twice / 2};
}

/* Below 80 degrees of latitude, a ring of p <= 2 degrees around may be taken for a planar one. The
 * bulging edges and the converging meridians change its area by less than p^3 / 32. */
struct ring_measure measure_ring_direction(struct geometry_work *work, const struct srs *srs,
                                           const struct geometry_path *ring) {
    const struct coordinate first = ring->points[0];
    if (!srs_is_geographic(srs) || fabs(first.y) > 79 ||
        !coordinate_equal(first, ring->points[ring->count - 1]))
        return measure_ring(work, srs, ring);
    double area = 0, around = 0;
    for (uint32_t i = 1; i < ring->count && geometry_step(work); i++) {
        const struct edge edge = edge_of(ring, i);
        area += ((edge.from.x + edge.to.x) / 2 - first.x) * (edge.to.y - edge.from.y);
        around += fabs(edge.to.x - edge.from.x) + fabs(edge.to.y - edge.from.y);
    }
    const double error = around * (around * around / 32 + ROUNDING_DEGREES);
    return around <= 2 && fabs(area) > error ? (struct ring_measure){.area = area}
                                             : measure_ring(work, srs, ring);
}

bool measure_orient(struct geometry_work *work, const struct srs *srs,
                    const struct geometry_paths *paths) {
    bool has_reversed = false;
    for (uint32_t i = 0; i < paths->count && geometry_step(work); i++) {
        const struct geometry_path *ring = &paths->items[i];
        const double area = ring->role < PATH_SHELL ? 0 : measure_ring(work, srs, ring).area;
        if (ring->role == PATH_SHELL ? area >= 0 : area <= 0) continue;
        has_reversed = true;
        for (uint32_t a = 0, b = ring->count - 1; a < b && geometry_step(work); a++, b--) {
            const struct coordinate point = ring->points[a];
            ring->points[a] = ring->points[b];
            ring->points[b] = point;
        }
    }
    return has_reversed;
}

double measure_area(struct geometry_work *work, const struct srs *srs,
                    const struct geometry_paths *paths) {
    double sum = 0;
    for (uint32_t i = 0; i < paths->count; i++) {
        double area = fabs(measure_ring(work, srs, &paths->items[i]).area);
        sum += paths->items[i].role == PATH_HOLE ? -area : area;
    }
    return sum;
}

/* ---- length ---- */

/* Sums the lengths of all edges. The sum has extended precision, as in MySQL. */
double measure_length(struct geometry_work *work, const struct srs *srs,
                      const struct geometry_paths *paths) {
    long double sum = 0;
    for (uint32_t i = 0; i < paths->count; i++) {
        for (uint32_t p = 1; p < paths->items[i].count && geometry_step(work); p++) {
            const struct edge edge = edge_of(&paths->items[i], p);
            sum += (long double)edge_length(srs, &edge);
        }
    }
    return (double)sum;
}

static double haversine(double angle) { return sin(angle / 2) * sin(angle / 2); }

/* Converts degrees to radians. The two formulas round differently, and each reproduces MySQL's
 * digits for its kind of reference system. */
static struct coordinate in_radians(const struct srs *srs, struct coordinate point) {
    if (!srs_is_geographic(srs))
        return (struct coordinate){point.x * M_PI / 180, point.y * M_PI / 180};
    return (struct coordinate){point.x * RADIANS_PER_DEGREE, point.y * RADIANS_PER_DEGREE};
}

double measure_arc(const struct srs *srs, struct coordinate from, struct coordinate to) {
    const struct coordinate a = in_radians(srs, from), b = in_radians(srs, to);
    double sum = haversine(b.y - a.y) + cos(a.y) * cos(b.y) * haversine(b.x - a.x);
    return 2 * asin(sqrt(MIN(sum, 1.0)));
}

/* ---- centroid ---- */

/* A weighted sum of points. They are taken relative to `origin`, which keeps the products small. */
struct moment {
    struct coordinate origin, sum;
    double weight;
};

/* Adds the centroid of a simplex of `corners` corners. `sum` is the sum of the corners. */
static void moment_add(struct moment *moment, struct coordinate sum, int corners, double weight) {
    moment->sum.x += sum.x * weight;
    moment->sum.y += sum.y * weight;
    moment->weight += corners * weight;
}

static void moment_add_path(struct geometry_work *work, struct moment *moment,
                            const struct geometry_path *path) {
    const struct srs *plane = srs_find(0);
    const struct coordinate origin = moment->origin;
    if (path->role == PATH_POINT) {
        moment_add(moment,
                   (struct coordinate){path->points[0].x - origin.x, path->points[0].y - origin.y},
                   1, 1);
        return;
    }
    bool is_ring = path->role != PATH_LINE;
    bool is_negative =
        is_ring && (measure_ring(work, plane, path).area < 0) == (path->role == PATH_SHELL);
    for (uint32_t i = 1; i < path->count && geometry_step(work); i++) {
        const struct edge edge = edge_of(path, i);
        struct coordinate a = {edge.from.x - origin.x, edge.from.y - origin.y};
        struct coordinate b = {edge.to.x - origin.x, edge.to.y - origin.y};
        double weight = is_ring ? a.x * b.y - a.y * b.x : edge_length(plane, &edge);
        moment_add(moment, (struct coordinate){a.x + b.x, a.y + b.y}, is_ring ? 3 : 2,
                   is_negative ? -weight : weight);
    }
}

struct coordinate measure_centroid(struct geometry_work *work, const struct geometry_paths *paths) {
    const enum path_role lowest = paths->dimension == 0   ? PATH_POINT
                                  : paths->dimension == 1 ? PATH_LINE
                                                          : PATH_SHELL;
    uint32_t first = 0;
    while (paths->items[first].role < lowest) first++;
    struct moment moment = {0};
    if (lowest == PATH_SHELL) moment.origin = paths->items[first].points[0];
    for (uint32_t i = first; i < paths->count && geometry_step(work); i++)
        if (paths->items[i].role >= lowest) moment_add_path(work, &moment, &paths->items[i]);
    if (moment.weight == 0) return paths->items[first].points[0];
    return (struct coordinate){moment.origin.x + moment.sum.x / moment.weight,
                               moment.origin.y + moment.sum.y / moment.weight};
}

/* ---- bounding boxes ---- */

struct box measure_extent(struct geometry_work *work, const struct geometry_paths *paths) {
    struct box box = box_empty();
    for (uint32_t i = 0; i < paths->count; i++) {
        for (uint32_t p = 0; p < paths->items[i].count && geometry_step(work); p++) {
            const struct box point = box_of_point(paths->items[i].points[p]);
            box_extend(&box, &point);
        }
    }
    return box;
}

/* Returns a path's bounding box. Its longitudes continue beyond 180 or -180 where the path crosses
 * that meridian. */
static struct box path_box_on_ellipsoid(struct geometry_work *work, const struct srs *srs,
                                        const struct geometry_path *path) {
    struct box box = box_of_point(path->points[0]);
    double shift = 0;
    for (uint32_t i = 1; i < path->count && geometry_step(work); i++) {
        const struct edge edge = edge_of(path, i);
        struct box more = edge_box(srs, &edge);
        shift += 360 * round((edge.from.x + edge_width(srs, &edge) - edge.to.x) / 360);
        more.low.x = more.high.x = edge.to.x + shift;
        box_extend(&box, &more);
    }
    if (path->role != PATH_SHELL || shift == 0) return box;
    if (measure_ring(work, srs, path).has_north_pole)
        box.high.y = 90;
    else
        box.low.y = -90;
    return box;
}

struct box measure_box(struct geometry_work *work, const struct srs *srs,
                       const struct geometry_paths *paths) {
    if (!srs_is_geographic(srs)) return measure_extent(work, paths);
    struct box box = box_empty();
    for (uint32_t i = 0; i < paths->count && geometry_step(work); i++) {
        struct box more = path_box_on_ellipsoid(work, srs, &paths->items[i]);
        if (i > 0) box_move_near(&more, &box);
        box_extend(&box, &more);
    }
    return box;
}
