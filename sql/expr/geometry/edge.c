/* geometry/edge.c: the arithmetic of edges in a plane and on an ellipsoid.
 *
 * On an ellipsoid, lengths come from the Andoyer-Lambert formula, which is first order in the
 * flattening (P. D. Thomas, Mathematical Models for Navigation Systems, 1965). More exact methods
 * exist, but MySQL uses this one and applications compare the numbers.
 *
 * The course of an edge is a normal section: the cut of the ellipsoid with the plane through both
 * ends and the point of the polar axis that the surface normal at the middle passes through. That
 * makes every question about it linear algebra. A normal section leaves the geodesic by a distance
 * that grows with the cube of its length, and not at all along a meridian or the equator.
 */
#include "sql/expr/geometry/edge.h"

#include <float.h>
#include <math.h>

/* The distance below which a point counts as on an edge's plane, in semi-major axes. That is 60 nm
 * on Earth, about 50 times the rounding error of a vector. */
#define SECTION_TOLERANCE 1e-14

/* ---- boxes ---- */

struct box box_empty(void) {
    return (struct box){{HUGE_VAL, HUGE_VAL}, {-HUGE_VAL, -HUGE_VAL}};
}

void box_extend(struct box *box, const struct box *other) {
    box->low = (struct coordinate){MIN(other->low.x, box->low.x), MIN(other->low.y, box->low.y)};
    box->high =
        (struct coordinate){MAX(other->high.x, box->high.x), MAX(other->high.y, box->high.y)};
}

bool box_intersects(const struct box *a, const struct box *b) {
    return a->low.x <= b->high.x && b->low.x <= a->high.x && a->low.y <= b->high.y &&
           b->low.y <= a->high.y;
}

void box_move_near(struct box *box, const struct box *other) {
    double apart = (other->low.x + other->high.x) / 2 - (box->low.x + box->high.x) / 2;
    double shift = 360 * round(apart / 360);
    box->low.x += shift;
    box->high.x += shift;
}

/* ---- normal sections ---- */

static double dot(struct vector3 a, struct vector3 b) { return a.x * b.x + a.y * b.y + a.z * b.z; }

static struct vector3 cross(struct vector3 a, struct vector3 b) {
    return (struct vector3){a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x};
}

static struct vector3 add_scaled(struct vector3 a, struct vector3 b, double factor) {
    return (struct vector3){a.x + factor * b.x, a.y + factor * b.y, a.z + factor * b.z};
}

/* Returns the square of the ratio of the axes, which is 1 minus the squared eccentricity. */
static double axis_ratio_squared(const struct srs *srs) {
    return (1 - srs->flattening) * (1 - srs->flattening);
}

static struct vector3 vector_of(const struct srs *srs, struct coordinate point) {
    double longitude = point.x * M_PI / 180, latitude = point.y * M_PI / 180;
    double ratio = axis_ratio_squared(srs), sine = sin(latitude);
    double normal = 1 / sqrt(1 - (1 - ratio) * sine * sine), radius = normal * cos(latitude);
    return (struct vector3){radius * cos(longitude), radius * sin(longitude),
                            normal * ratio * sine};
}

struct section {
    struct vector3 origin; /* on the polar axis */
    struct vector3 from;   /* the start of the edge, relative to the origin */
    struct vector3 chord;  /* from the start to the end */
    struct vector3 normal; /* the plane's normal, pointing to the left of the edge */
};

static struct section section_of(const struct srs *srs, const struct edge *edge) {
    struct vector3 from = vector_of(srs, edge->from), to = vector_of(srs, edge->to);
    double ratio = axis_ratio_squared(srs);
    struct section section = {.origin = {0, 0, (ratio - 1) / ratio * (from.z + to.z) / 2},
                              .chord = add_scaled(to, from, -1)};
    section.from = add_scaled(from, section.origin, -1);
    section.normal = cross(section.from, section.chord);
    return section;
}

static struct vector3 section_ray(const struct srs *srs, const struct section *section,
                                  struct coordinate point) {
    return add_scaled(vector_of(srs, point), section->origin, -1);
}

/* Projects a ray from the section's origin into the edge's plane, and returns where it meets the
 * chord between the edge's ends: 0 at the start and 1 at the end. */
static double section_position(const struct section *section, struct vector3 ray) {
    double part = dot(cross(section->from, add_scaled(ray, section->from, -1)), section->normal);
    double whole = dot(cross(ray, section->chord), section->normal);
    if (whole > 0) return part / whole;
    return part > 0 ? HUGE_VAL : -HUGE_VAL; /* the ray points away from the chord */
}

/* Returns the point of the edge at `position` (0 at the start, 1 at the end). It follows the ray
 * from the section's origin through that point of the straight chord, out to the ellipsoid. */
static struct coordinate section_point_at(const struct srs *srs, const struct section *section,
                                          double position) {
    struct vector3 ray = add_scaled(section->from, section->chord, position);
    double ratio = axis_ratio_squared(srs), base = section->origin.z, across = hypot(ray.x, ray.y);
    double a = across * across + ray.z * ray.z / ratio, b = base * ray.z / ratio;
    double scale = (sqrt(b * b - a * (base * base / ratio - 1)) - b) / a;
    double latitude = atan2(base + scale * ray.z, ratio * scale * across);
    return (struct coordinate){atan2(ray.y, ray.x) * 180 / M_PI, latitude * 180 / M_PI};
}

static double andoyer_distance(const struct srs *srs, const struct edge *edge) {
    if (coordinate_equal(edge->from, edge->to)) return 0;
    double from = edge->from.y * RADIANS_PER_DEGREE, to = edge->to.y * RADIANS_PER_DEGREE;
    double width = edge->to.x * RADIANS_PER_DEGREE - edge->from.x * RADIANS_PER_DEGREE;
    double cosine = sin(from) * sin(to) + cos(from) * cos(to) * cos(width);
    cosine = MAX(-1.0, MIN(cosine, 1.0));
    double arc = acos(cosine), difference = sin(from) - sin(to), sum = sin(from) + sin(to);
    double near = 1 - cosine <= DBL_EPSILON ? 0 : (arc + 3 * sin(arc)) / (1 - cosine);
    double far = 1 + cosine <= DBL_EPSILON ? 0 : (arc - 3 * sin(arc)) / (1 + cosine);
    /* The flattening is recomputed from the two axes, so that it has the same rounding error as in
     * MySQL. */
    double major = srs->semi_major_m, flattening = (major - major * (1 - srs->flattening)) / major;
    double correction = flattening / 4 * (near * (difference * difference) + far * (sum * sum));
    return major * (arc - correction);
}

/* ---- edges in a plane or on an ellipsoid ---- */

double edge_length(const struct srs *srs, const struct edge *edge) {
    if (srs_is_geographic(srs)) return andoyer_distance(srs, edge);
    double x = edge->to.x - edge->from.x, y = edge->to.y - edge->from.y;
    return sqrt(x * x + y * y);
}

static bool wraps_around(const struct srs *srs, const struct edge *edge) {
    return srs_is_geographic(srs) && fabs(edge->to.x - edge->from.x) > 180;
}

double edge_width(const struct srs *srs, const struct edge *edge) {
    double width = edge->to.x - edge->from.x;
    if (!wraps_around(srs, edge)) return width;
    return width > 0 ? width - 360 : width + 360;
}

struct box edge_box(const struct srs *srs, const struct edge *edge) {
    struct box box = box_of_point(edge->from), end = box_of_point(edge->to);
    box_extend(&box, &end);
    if (!srs_is_geographic(srs) || edge->from.x == edge->to.x) return box;
    if (wraps_around(srs, edge)) {
        box.low.x = -180;
        box.high.x = 180;
    }
    /* A geographic edge bulges towards a pole. Its extreme latitude is where the polar axis
     * projects onto it. */
    const struct section section = section_of(srs, edge);
    for (int pole = -1; pole <= 1; pole += 2) {
        double position = section_position(&section, (struct vector3){0, 0, pole});
        if (position <= 0 || position >= 1) continue;
        double latitude = section_point_at(srs, &section, position).y;
        box.low.y = MIN(box.low.y, latitude);
        box.high.y = MAX(box.high.y, latitude);
    }
    return box;
}

double edge_offset(const struct srs *srs, const struct edge *edge, struct coordinate point) {
    if (srs_is_geographic(srs)) {
        const struct section section = section_of(srs, edge);
        struct vector3 step = add_scaled(section_ray(srs, &section, point), section.from, -1);
        double offset = dot(step, section.normal);
        return fabs(offset) > SECTION_TOLERANCE * sqrt(dot(section.normal, section.normal)) ? offset
                                                                                            : 0;
    }
    /* A cross product within its rounding error counts as 0, so the point is on the line. The error
     * bound is that of the first stage of Shewchuk's adaptive orientation test (1997). */
    double left = (edge->to.x - edge->from.x) * (point.y - edge->from.y);
    double right = (edge->to.y - edge->from.y) * (point.x - edge->from.x);
    return fabs(left - right) < 2 * DBL_EPSILON * (fabs(left) + fabs(right)) ? 0 : left - right;
}

double edge_position(const struct srs *srs, const struct edge *edge, struct coordinate point) {
    if (coordinate_equal(point, edge->from)) return 0;
    if (coordinate_equal(point, edge->to)) return 1;
    if (srs_is_geographic(srs)) {
        const struct section section = section_of(srs, edge);
        return section_position(&section, section_ray(srs, &section, point));
    }
    double x = edge->to.x - edge->from.x, y = edge->to.y - edge->from.y;
    return ((point.x - edge->from.x) * x + (point.y - edge->from.y) * y) / (x * x + y * y);
}

struct coordinate edge_point_at(const struct srs *srs, const struct edge *edge, double position) {
    if (!srs_is_geographic(srs))
        return (struct coordinate){edge->from.x + position * (edge->to.x - edge->from.x),
                                   edge->from.y + position * (edge->to.y - edge->from.y)};
    const struct section section = section_of(srs, edge);
    struct coordinate point = section_point_at(srs, &section, position);
    /* A point on a meridian must keep its exact longitude, because edge_winding compares it. */
    if (edge->from.x == edge->to.x) point.x = edge->from.x;
    return point;
}

bool edge_has_point(const struct srs *srs, const struct edge *edge, struct coordinate point) {
    if (coordinate_equal(edge->from, edge->to)) return coordinate_equal(edge->from, point);
    if (edge_offset(srs, edge, point) != 0) return false;
    double position = edge_position(srs, edge, point);
    return position >= 0 && position <= 1;
}

double edge_distance(const struct srs *srs, const struct edge *edge, struct coordinate point) {
    double position = coordinate_equal(edge->from, edge->to) ? 0 : edge_position(srs, edge, point);
    struct edge way = {point, position <= 0 ? edge->from : edge->to};
    if (position > 0 && position < 1) way.to = edge_point_at(srs, edge, position);
    return edge_length(srs, &way);
}

static bool have_opposite_signs(double a, double b) { return (a < 0 && b > 0) || (a > 0 && b < 0); }

bool edge_crosses(const struct srs *srs, const struct edge *edge, const struct edge *other,
                  double *position_out) {
    double from = edge_offset(srs, other, edge->from), to = edge_offset(srs, other, edge->to);
    if (!have_opposite_signs(from, to)) return false;
    double other_from = edge_offset(srs, edge, other->from);
    *position_out = from / (from - to);
    /* On an ellipsoid, the lines of two edges meet twice. The second test excludes edges that reach
     * each other's lines at opposite sides of Earth, and so do not cross. */
    return have_opposite_signs(other_from, edge_offset(srs, edge, other->to)) &&
           have_opposite_signs(from, other_from);
}

int edge_winding(const struct srs *srs, const struct edge *edge, struct coordinate point) {
    bool is_between = (edge->from.x <= point.x) != (edge->to.x <= point.x);
    if (is_between == wraps_around(srs, edge)) return 0;
    double offset = edge_offset(srs, edge, point);
    return edge_width(srs, edge) > 0 ? -(offset < 0) : offset > 0;
}

/* ---- the gnomonic projection ---- */

#define HORIZON_COSINE 0.05 /* about 87 degrees */

struct tangent_plane tangent_plane_amid(const struct srs *srs, struct geometry_walk walk) {
    struct vector3 low = {1, 1, 1}, high = {-1, -1, -1};
    for (const struct coordinate *point; (point = geometry_next(&walk)) != NULL;) {
        const struct vector3 at = vector_of(srs, *point);
        low = (struct vector3){fmin(low.x, at.x), fmin(low.y, at.y), fmin(low.z, at.z)};
        high = (struct vector3){fmax(high.x, at.x), fmax(high.y, at.y), fmax(high.z, at.z)};
    }
    const struct vector3 sum = add_scaled(low, high, 1);
    const double ratio = axis_ratio_squared(srs);
    const double x = atan2(sum.y, sum.x), y = atan2(sum.z, ratio * hypot(sum.x, sum.y));
    const double height = vector_of(srs, (struct coordinate){0, y * 180 / M_PI}).z;
    const struct vector3 up = {cos(y) * cos(x), cos(y) * sin(x), sin(y)},
                         east = {-sin(x), cos(x), 0};
    return (struct tangent_plane){{0, 0, (ratio - 1) / ratio * height}, up, east, cross(up, east)};
}

bool tangent_plane_project(const struct srs *srs, const struct tangent_plane *plane,
                           struct coordinate *point_io) {
    const struct vector3 ray = add_scaled(vector_of(srs, *point_io), plane->origin, -1);
    const double height = dot(ray, plane->up);
    if (height < HORIZON_COSINE) return false;
    *point_io =
        (struct coordinate){dot(ray, plane->east) / height, dot(ray, plane->north) / height};
    return true;
}

struct coordinate tangent_plane_restore(const struct srs *srs, const struct tangent_plane *plane,
                                        struct coordinate point) {
    const struct section section = {.origin = plane->origin,
                                    .from = add_scaled(plane->up, plane->east, point.x),
                                    .chord = plane->north};
    return section_point_at(srs, &section, point.y);
}
