/* planar.c: set operations, buffers and validity in a plane, by GEOS.
 *
 * GEOS 3.11 has no set operations on mixed collections, so a geometry is split into three layers:
 * its points, lines and polygons. That also gives results MySQL's form, in which a line or a point
 * of an argument stays as it is unless a part of it is removed.
 *
 * Every geometry lives until the end of the job. After a failure, `keep` returns an empty geometry,
 * so that only planar_run has to look at the status.
 */
#define GEOS_USE_ONLY_R_API
#include <complex.h>
#include <geos_c.h>
#include <math.h>
#include <stdlib.h>

#include "server/spatial/operations.h"

enum layer { POINTS, LINES, POLYGONS, LAYER_COUNT };

struct geometries {
    GEOSGeometry **items;
    unsigned count;
};

struct layers {
    GEOSGeometry *of[LAYER_COUNT];
};

/* The process runs one job at a time. */
static GEOSContextHandle_t geos;
static GEOSGeometry *empty;
static struct geometries kept;
static enum status job_status;

/* ---- memory and errors ---- */

static void on_error(const char *message, void *unused) {
    (void)unused;
    if (job_status == STATUS_OK)
        job_status = strstr(message, "bad_alloc") != NULL ? STATUS_FULL : STATUS_INVALID;
}

/* Makes room for one more item, unless that fails the job. */
static void *grow(void *items, size_t count, size_t item_bytes) {
    if ((count & (count - 1)) != 0) return items;
    void *grown = reallocarray(items, 2 * count + 1, item_bytes);
    if (grown == NULL) job_status = STATUS_FULL;
    return grown == NULL ? items : grown;
}

/* The list owns the geometry. Nothing is freed after STATUS_FULL, which ends the process. */
static bool push(struct geometries *list, GEOSGeometry *geometry) {
    list->items = grow(list->items, list->count, sizeof(void *));
    if (geometry == NULL || job_status == STATUS_FULL) return false;
    list->items[list->count++] = geometry;
    return true;
}

static GEOSGeometry *keep(GEOSGeometry *geometry) {
    if (push(&kept, geometry)) return geometry;
    if (job_status == STATUS_OK) job_status = STATUS_INVALID;
    return empty;
}

/* ---- layers ---- */

static bool is_empty(const GEOSGeometry *geometry) { return GEOSisEmpty_r(geos, geometry) != 0; }
static int part_count(const GEOSGeometry *whole) { return GEOSGetNumGeometries_r(geos, whole); }
static const GEOSGeometry *part_at(const GEOSGeometry *whole, int index) {
    return GEOSGetGeometryN_r(geos, whole, index);
}

/* Adds copies of the parts in one layer. The SQL layer has limited the depth of collections. */
static void gather(struct geometries *list, const GEOSGeometry *geometry, enum layer layer) {
    if (GEOSGeomTypeId_r(geos, geometry) >= GEOS_MULTIPOINT) {
        for (int i = 0; i < part_count(geometry); i++) gather(list, part_at(geometry, i), layer);
    } else if (!is_empty(geometry) && GEOSGeom_getDimensions_r(geos, geometry) == (int)layer) {
        push(list, GEOSGeom_clone_r(geos, geometry));
    }
}

/* Turns the list into a MULTI geometry, or into a mixed collection for LAYER_COUNT. */
static GEOSGeometry *collect(struct geometries *list, enum layer layer) {
    GEOSGeometry *whole =
        GEOSGeom_createCollection_r(geos, GEOS_MULTIPOINT + (int)layer, list->items, list->count);
    free(list->items);
    return keep(whole);
}

static GEOSGeometry *concatenate(const GEOSGeometry *a, const GEOSGeometry *b, enum layer layer) {
    struct geometries list = {0};
    gather(&list, a, layer);
    gather(&list, b, layer);
    return collect(&list, layer);
}

static struct layers split(const GEOSGeometry *geometry) {
    struct layers layers;
    for (enum layer i = 0; i < LAYER_COUNT; i++) layers.of[i] = concatenate(geometry, empty, i);
    GEOSGeometry **polygons = &layers.of[POLYGONS];
    if (part_count(*polygons) > 1 && GEOSisValid_r(geos, *polygons) != 1)
        *polygons = keep(GEOSUnaryUnion_r(geos, *polygons));
    return layers;
}

/* ---- set operations ---- */

static GEOSGeometry *points_outside(const GEOSGeometry *points, const GEOSGeometry *other) {
    struct geometries list = {0};
    const GEOSPreparedGeometry *index = GEOSPrepare_r(geos, other);
    for (int i = 0; index != NULL && i < part_count(points); i++)
        if (GEOSPreparedIntersects_r(geos, index, part_at(points, i)) == 0)
            gather(&list, part_at(points, i), POINTS);
    GEOSPreparedGeom_destroy_r(geos, index);
    return collect(&list, POINTS);
}

/* Joins the pieces into which an overlay has cut lines. */
static GEOSGeometry *rejoin(const GEOSGeometry *lines) {
    return keep(GEOSLineMergeDirected_r(geos, lines));
}

static GEOSGeometry *subtract(GEOSGeometry *a, const GEOSGeometry *b, enum layer layer) {
    if (is_empty(a) || is_empty(b)) return a;
    if (layer == POINTS) return points_outside(a, b);
    if (layer == POLYGONS) return keep(GEOSDifference_r(geos, a, b));
    if (is_empty(split(keep(GEOSIntersection_r(geos, a, b))).of[LINES])) return a;
    return rejoin(keep(GEOSDifference_r(geos, a, b)));
}

static struct layers difference(struct layers a, struct layers b) {
    for (enum layer i = 0; i < LAYER_COUNT; i++)
        for (enum layer j = i; j < LAYER_COUNT; j++) a.of[i] = subtract(a.of[i], b.of[j], i);
    return a;
}

static struct layers unite(struct layers a, struct layers b) {
    for (enum layer i = 0; i < LAYER_COUNT; i++) {
        if (i == POLYGONS && !is_empty(a.of[i]) && !is_empty(b.of[i]))
            a.of[i] = keep(GEOSUnion_r(geos, a.of[i], b.of[i]));
        else
            a.of[i] = concatenate(a.of[i], subtract(b.of[i], a.of[i], i), i);
    }
    return a;
}

static struct layers intersection(struct layers a, struct layers b) {
    struct layers all = split(empty);
    for (enum layer i = 0; i < LAYER_COUNT; i++) {
        for (enum layer j = 0; j < LAYER_COUNT; j++) {
            if (is_empty(a.of[i]) || is_empty(b.of[j])) continue;
            struct layers shared = split(keep(GEOSIntersection_r(geos, a.of[i], b.of[j])));
            shared.of[LINES] = rejoin(shared.of[LINES]);
            all = unite(all, shared);
        }
    }
    return all;
}

/* Drops what a higher layer covers, and returns the rest in the narrowest type. */
static const GEOSGeometry *merge(struct layers layers) {
    struct geometries list = {0};
    enum layer common = LAYER_COUNT;
    for (enum layer i = LAYER_COUNT; i-- > 0;) {
        for (enum layer j = i + 1; j < LAYER_COUNT; j++)
            layers.of[i] = subtract(layers.of[i], layers.of[j], i);
        if (!is_empty(layers.of[i])) common = list.count == 0 ? i : LAYER_COUNT;
        gather(&list, layers.of[i], i);
    }
    const GEOSGeometry *whole = collect(&list, common);
    return part_count(whole) == 1 ? part_at(whole, 0) : whole;
}

/* ---- buffers ---- */

/* GEOS lacks MySQL's strategies: its ends and joins share one number of points, which must be a
 * multiple of four, and it cuts mitres flat. For a call with strategies we therefore draw the raw
 * offset curve, and GEOS keeps the area around which it winds (Chen and McMains, "Polygon
 * Offsetting by Computing Winding Numbers", 2005). Complex numbers serve as vectors. */

#define DETAIL_MIN  0.001 /* As in MySQL, details below this part of the distance are dropped. */
#define ANGLE_ERROR 1e-14 /* It covers the rounding of an angle, in radians. */

struct curve {
    const struct spatial_request *request;
    double complex *points;
    unsigned count;
};

static void curve_add(struct curve *curve, double complex point) {
    curve->points = grow(curve->points, curve->count, sizeof point);
    if (job_status == STATUS_OK) curve->points[curve->count++] = point;
}

/* Adds `count` points clockwise around the centre, beginning at centre + ray. */
static void curve_add_arc(struct curve *curve, double complex centre, double complex ray,
                          double step, double count) {
    double angle = 0;
    for (unsigned i = 0; i < count; i++, angle -= step)
        curve_add(curve, centre + ray * cexp(angle * (double complex)I));
}

static GEOSGeometry *curve_close(struct curve *curve) {
    if (curve->count > 0) curve_add(curve, curve->points[0]);
    GEOSCoordSequence *points =
        job_status != STATUS_OK
            ? NULL
            : GEOSCoordSeq_copyFromBuffer_r(geos, (double *)curve->points, curve->count, 0, 0);
    free(curve->points);
    GEOSGeometry *ring = points == NULL ? NULL : GEOSGeom_createLinearRing_r(geos, points);
    return ring == NULL ? NULL : GEOSGeom_createPolygon_r(geos, ring, NULL, 0);
}

static double complex left_of(double complex edge, double distance) {
    return edge / cabs(edge) * distance * (double complex)I;
}

/* Goes round the left side of a vertex. A path that turns back gets an end there. */
static void curve_add_corner(struct curve *curve, double complex vertex, double complex before,
                             double complex after, double distance) {
    const struct spatial_request *request = curve->request;
    const double complex ray = left_of(before, distance);
    const double turn = carg(before * conj(after)); /* It is positive to the right. */
    curve_add(curve, vertex + ray);
    if (fabs(turn) > M_PI - ANGLE_ERROR) {
        const double points = fmax(4, request->end_points);
        if (request->end_points > 0)
            curve_add_arc(curve, vertex, ray, 2 * M_PI / points, points / 2);
    } else if (turn <= 0) {
        curve_add(curve, vertex);
    } else if (request->join_points > 0) {
        const double points = ceil(fmax(4, request->join_points) * turn / (2 * M_PI));
        curve_add_arc(curve, vertex, ray, turn / points, points);
    } else {
        const double complex middle = ray + left_of(after, distance);
        const double limit = fmax(1, request->miter_limit) * distance;
        curve_add(curve, vertex + middle * fmin(1 / (1 + cos(turn)), limit / cabs(middle)));
    }
    curve_add(curve, vertex + left_of(after, distance));
}

static double complex vertex_at(const GEOSGeometry *path, int index) {
    double x = 0, y = 0;
    GEOSCoordSeq_getXY_r(geos, GEOSGeom_getCoordSeq_r(geos, path), (unsigned)index, &x, &y);
    return x + y * (double complex)I;
}

static GEOSGeometry *point_buffer(double complex centre, const struct spatial_request *request) {
    const double radius = fabs(request->distance), x = creal(centre), y = cimag(centre);
    if (request->circle_points == 0)
        return GEOSGeom_createRectangle_r(geos, x - radius, y - radius, x + radius, y + radius);
    const double points = fmax(3, request->circle_points);
    struct curve curve = {0};
    curve_add_arc(&curve, centre, radius, 2 * M_PI / points, points);
    return curve_close(&curve);
}

/* Follows a path there and back. A ring repeats its first two edges in place of ends. Only its left
 * side matters, and the other is just wide enough to leave no gap beside the polygon. */
static GEOSGeometry *path_buffer(const GEOSGeometry *given, enum layer layer,
                                 const struct spatial_request *request) {
    const double distance = fabs(request->distance), detail = DETAIL_MIN * distance;
    const GEOSGeometry *path = keep(GEOSSimplify_r(geos, given, detail));
    const bool is_ring = layer == POLYGONS;
    const int count = GEOSGetNumCoordinates_r(geos, path), last = count - 1 + 2 * is_ring;
    if (count < (is_ring ? 4 : 2) || vertex_at(path, 0) == vertex_at(path, 1))
        return point_buffer(vertex_at(given, 0), request);
    struct curve curve = {.request = request};
    for (int i = 0; i < 2 * last && job_status == STATUS_OK; i++) {
        double complex at[3];
        for (int k = 0; k < 3; k++)
            at[k] = vertex_at(path, (last - abs((i + k) % (2 * last) - last)) % (count - is_ring));
        const bool is_wide = !is_ring || i < last;
        if (is_ring && (i + 1) % last == 0)
            curve_add(&curve, at[1]);
        else
            curve_add_corner(&curve, at[1], at[1] - at[0], at[2] - at[1],
                             is_wide ? distance : 2 * detail);
    }
    return GEOSBuffer_r(geos, keep(curve_close(&curve)), 0, 1);
}

static GEOSGeometry *polygon_buffer(const GEOSGeometry *polygon,
                                    const struct spatial_request *request) {
    struct geometries list = {0};
    const bool grows = request->distance > 0;
    const GEOSGeometry *rings = keep(GEOSBoundary_r(geos, polygon));
    for (int i = 0; i < part_count(rings) && job_status == STATUS_OK; i++) {
        const GEOSGeometry *ring = part_at(rings, i);
        char is_counterclockwise = 0;
        GEOSCoordSeq_isCCW_r(geos, GEOSGeom_getCoordSeq_r(geos, ring), &is_counterclockwise);
        const bool has_area_on_left = (is_counterclockwise != 0) == (i == 0);
        if (has_area_on_left == grows) ring = keep(GEOSReverse_r(geos, ring));
        if (job_status == STATUS_OK) push(&list, path_buffer(ring, POLYGONS, request));
    }
    const GEOSGeometry *bands = split(collect(&list, LAYER_COUNT)).of[POLYGONS];
    return grows ? GEOSUnion_r(geos, polygon, bands) : GEOSDifference_r(geos, polygon, bands);
}

static struct layers buffer(struct layers given, const struct spatial_request *request) {
    const bool is_default = request->end_points == SPATIAL_CIRCLE_POINTS &&
                            request->join_points == SPATIAL_CIRCLE_POINTS;
    struct geometries list = {0};
    for (enum layer i = 0; i < LAYER_COUNT; i++) {
        for (int j = 0; j < part_count(given.of[i]) && job_status == STATUS_OK; j++) {
            const GEOSGeometry *part = part_at(given.of[i], j);
            if (i == POINTS)
                push(&list, point_buffer(vertex_at(part, 0), request));
            else if (is_default) /* GEOS's own buffer is faster on detailed paths. */
                push(&list, GEOSBuffer_r(geos, part, request->distance, SPATIAL_CIRCLE_POINTS / 4));
            else
                push(&list,
                     i == LINES ? path_buffer(part, i, request) : polygon_buffer(part, request));
        }
    }
    return split(collect(&list, LAYER_COUNT));
}

/* ---- jobs ---- */

/* GEOS looks at each member of a collection alone, but their interiors must be disjoint too. */
static bool is_simple(const GEOSGeometry *geometry) {
    if (GEOSisSimple_r(geos, geometry) != 1) return false;
    if (GEOSGeomTypeId_r(geos, geometry) != GEOS_GEOMETRYCOLLECTION) return true;
    struct geometries list = {0};
    for (enum layer i = 0; i < LAYER_COUNT; i++) gather(&list, geometry, i);
    const GEOSGeometry *all = collect(&list, LAYER_COUNT);
    for (int i = 0; i < part_count(all); i++)
        for (int j = 0; j < i; j++)
            if (GEOSRelatePattern_r(geos, part_at(all, i), part_at(all, j), "F********") != 1)
                return false;
    return true;
}

static struct slice truth_of(int truth) {
    uint8_t *byte = malloc(1);
    if (byte != NULL) *byte = truth == 1;
    return (struct slice){byte, 1};
}

static struct slice wkb_of(const GEOSGeometry *geometry) {
    struct slice wkb = {0};
    wkb.data = GEOSGeomToWKB_buf_r(geos, is_empty(geometry) ? empty : geometry, &wkb.size);
    return wkb;
}

static struct slice compute(const struct spatial_request *request, const GEOSGeometry *a,
                            const GEOSGeometry *b) {
    switch ((enum spatial_operation)request->operation) {
    case SPATIAL_DIFFERENCE: return wkb_of(merge(difference(split(a), split(b))));
    case SPATIAL_INTERSECTION: return wkb_of(merge(intersection(split(a), split(b))));
    case SPATIAL_SYMMETRIC_DIFFERENCE:
        return wkb_of(merge(unite(difference(split(a), split(b)), difference(split(b), split(a)))));
    case SPATIAL_UNION: return wkb_of(merge(unite(split(a), split(b))));
    case SPATIAL_BUFFER: return wkb_of(merge(buffer(split(merge(split(a))), request)));
    case SPATIAL_CONVEX_HULL: {
        GEOSGeometry *hull = keep(GEOSConvexHull_r(geos, a));
        GEOSNormalize_r(geos, hull);
        return wkb_of(hull);
    }
    case SPATIAL_SIMPLIFY: return wkb_of(keep(GEOSSimplify_r(geos, a, request->distance)));
    case SPATIAL_IS_SIMPLE: return truth_of(is_simple(a));
    case SPATIAL_IS_VALID: return truth_of(GEOSisValid_r(geos, a));
    case SPATIAL_TRANSFORM:
    case SPATIAL_GEODESIC_CIRCLE:
    case SPATIAL_GEODESIC_STEP: break;
    }
    UNREACHABLE();
}

static const GEOSGeometry *geometry_of(struct slice wkb) {
    return wkb.size == 0 ? empty : keep(GEOSGeomFromWKB_buf_r(geos, wkb.data, wkb.size));
}

enum status planar_run(struct spatial_job *job) {
    if (geos == NULL) {
        geos = GEOS_init_r();
        GEOSContext_setErrorMessageHandler_r(geos, on_error, NULL);
        empty = GEOSGeom_createEmptyCollection_r(geos, GEOS_GEOMETRYCOLLECTION);
        if (empty == NULL) return STATUS_FULL;
    }
    job_status = STATUS_OK;
    job->result = compute(&job->request, geometry_of(job->inputs[0]), geometry_of(job->inputs[1]));
    while (kept.count > 0) GEOSGeom_destroy_r(geos, kept.items[--kept.count]);
    return job->result.data == NULL ? STATUS_FULL : job_status;
}
