/* spatial_operators.c: the spatial functions that GEOS or PROJ computes.
 *
 * Their results may differ between versions of the libraries, so no index may depend on them.
 */
#include <math.h>

#include "sql/expr/geometry/engine.h"
#include "sql/expr/geometry/gnomonic.h"
#include "sql/expr/geometry/measure.h"
#include "sql/function/private.h"

static enum status wrong_arguments(const struct spatial_call *call) {
    return diagnostics_error(call->context->diagnostics, ER_WRONG_ARGUMENTS, spatial_name(call));
}

/* Returns call->values[0], with counterclockwise shells and clockwise holes as in MySQL. */
static enum status give_oriented(struct spatial_call *call, struct value *out) {
    measure_orient(&call->work, call->values[0].srs, &call->values[0].paths);
    return spatial_set_result_in_degrees(call, &call->values[0].geometry, out);
}

/* ---- set operations and validity ---- */

/* Makes the arguments the job's inputs. Geographic ones are projected with *map. */
static enum status set_planar_inputs(struct spatial_call *call, struct spatial_job *job,
                                     struct gnomonic *map) {
    struct geometry parts[] = {call->values[0].geometry, call->values[1].geometry};
    struct geometry all = {
        .type = GEOMETRY_COLLECTION, .count = call->expr->arg_count, .parts = parts};
    *map = (struct gnomonic){.work = &call->work, .srs = call->values[0].srs};
    if (srs_is_geographic(map->srs) && !gnomonic_project(map, &all))
        return diagnostics_unsupported(call->context->diagnostics,
                                       arena_printf(call->work.arena,
                                                    "%s of geometries that span a hemisphere",
                                                    spatial_name(call)));
    for (uint32_t i = 0; i < all.count; i++) job->inputs[i] = engine_input(call, &parts[i]);
    return STATUS_OK;
}

static enum status eval_overlay(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct gnomonic map;
    enum status status = spatial_read_args(&call, "mm", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    struct spatial_job job = engine_job(&call, (enum spatial_operation)expr->function->variant, 0);
    status = set_planar_inputs(&call, &job, &map);
    if (status == STATUS_OK) status = engine_build(&call, &job, &call.values[0]);
    if (status != STATUS_OK) return status;
    if (srs_is_geographic(map.srs)) gnomonic_restore(&map, &call.values[0].paths);
    return give_oriented(&call, out);
}

/* GEOS skips a vertex that follows itself, but MySQL counts it as a self-intersection. */
static bool repeats_vertex(struct geometry_work *work, const struct geometry_paths *paths) {
    struct geometry_walk walk = {.work = work, .paths = paths};
    for (const struct coordinate *point; (point = geometry_next(&walk)) != NULL;)
        if (walk.point > 0 && coordinate_equal(point[0], point[1])) return true;
    return false;
}

static enum status test(struct spatial_call *call, enum spatial_operation operation,
                        struct value *out) {
    struct gnomonic map;
    enum status status = spatial_read_args(call, "m", out);
    if (status != STATUS_OK || call->in.is_null) return status;
    const struct geometry_paths *paths = &call->values[0].paths;
    const bool may_hold = geometry_is_well_formed(&call->work, paths) &&
                          (operation == SPATIAL_IS_VALID || !repeats_vertex(&call->work, paths));
    *out = value_of_int(may_hold);
    if (!may_hold || (operation == SPATIAL_IS_VALID && paths->dimension < 1))
        return spatial_status(call);
    struct spatial_job job = engine_job(call, operation, 0);
    status = set_planar_inputs(call, &job, &map);
    if (status == STATUS_OK) status = engine_run(call, &job);
    *out = value_of_int(status == STATUS_OK && slice_equal(job.result, SLICE_LITERAL("\1")));
    return status;
}

static enum status eval_is_simple(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return test(&call, SPATIAL_IS_SIMPLE, out);
}

static enum status eval_is_valid(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return test(&call, SPATIAL_IS_VALID, out);
}

static enum status eval_validate(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const enum status status = test(&call, SPATIAL_IS_VALID, out);
    if (status == STATUS_OK && !call.in.is_null)
        *out = out->i != 0 ? function_text_result(expr, value_slice(&call.in.args[0].value))
                           : value_null();
    return status;
}

/* ---- hulls and simplification, which MySQL defines only in a plane ---- */

static enum status eval_convex_hull(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "e", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (srs_is_geographic(given->srs)) return spatial_not_implemented(&call, 1);
    if (given->paths.count == 0) return STATUS_OK;
    struct spatial_job job = engine_job(&call, SPATIAL_CONVEX_HULL, 0);
    job.inputs[0] = engine_input(&call, &given->geometry);
    status = engine_build(&call, &job, given);
    return status == STATUS_OK ? give_oriented(&call, out) : status;
}

static uint32_t farthest_vertex(struct geometry_work *work, const struct geometry *ring,
                                struct coordinate from) {
    uint32_t found = 0;
    double farthest = 0;
    for (uint32_t i = 0; i < ring->count && geometry_step(work); i++) {
        const double distance = hypot(ring->points[i].x - from.x, ring->points[i].y - from.y);
        if (distance > farthest) found = i;
        farthest = fmax(farthest, distance);
    }
    return found;
}

static enum status simplify_line(struct spatial_call *call, struct geometry *line) {
    struct spatial_job job = engine_job(call, SPATIAL_SIMPLIFY, call->in.args[1].d);
    job.inputs[0] = engine_input(call, line);
    const enum status status = engine_build(call, &job, &call->values[1]);
    if (status != STATUS_OK) return status;
    *line = call->values[1].geometry;
    if (line->count == 2 && coordinate_equal(line->points[0], line->points[1])) line->count = 0;
    return STATUS_OK;
}

static int area_sign(struct spatial_call *call, const struct geometry *ring) {
    const struct geometry_path path = {ring->points, ring->count, PATH_SHELL};
    const double area = measure_ring(&call->work, call->values[0].srs, &path).area;
    return (area > 0) - (area < 0);
}

/* Simplification keeps the ends of a line, so a ring must begin at a true corner, such as the
 * vertex that is farthest from another. As in MySQL, a ring that collapses or turns over gets three
 * more attempts from other corners. */
static enum status simplify_ring(struct spatial_call *call, struct geometry *ring) {
    const struct geometry old = *ring;
    const uint32_t moves[] = {0, old.count / 4, old.count / 8, old.count / 4};
    struct geometry rotated = old;
    rotated.points = geometry_allocate(&call->work, old.count, sizeof *old.points);
    for (uint32_t attempt = 0, start = 0; attempt < ARRAY_COUNT(moves); attempt++) {
        start =
            farthest_vertex(&call->work, &old, old.points[(start + moves[attempt]) % old.count]);
        for (uint32_t i = 0; i < old.count && geometry_step(&call->work); i++)
            rotated.points[i] = old.points[(start + i) % (old.count - 1)];
        *ring = rotated;
        const enum status status = simplify_line(call, ring);
        if (status != STATUS_OK || area_sign(call, ring) == area_sign(call, &old)) return status;
    }
    ring->count = 0;
    return STATUS_OK;
}

/* Simplifies each line and ring alone, because GEOS would repair polygons and MySQL does not. A
 * geometry that collapses gets the count 0. */
static enum status simplify(struct spatial_call *call, struct geometry *geometry) {
    if (geometry->type == GEOMETRY_POINT) return STATUS_OK;
    if (geometry->type == GEOMETRY_LINESTRING) return simplify_line(call, geometry);
    const bool has_rings = geometry->type == GEOMETRY_POLYGON;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < geometry->count && geometry_step(&call->work); i++) {
        struct geometry part = geometry->parts[i];
        const enum status status = has_rings ? simplify_ring(call, &part) : simplify(call, &part);
        if (status != STATUS_OK) return status;
        if (part.count >= (has_rings ? GEOMETRY_RING_POINTS_MIN : 1u))
            geometry->parts[kept++] = part;
        if (has_rings && kept == 0) break;
    }
    geometry->count = kept;
    return spatial_status(call);
}

static enum status eval_simplify(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "gd", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (call.in.args[1].d <= 0) return wrong_arguments(&call);
    if (srs_is_geographic(given->srs)) return spatial_not_implemented(&call, 1);
    measure_orient(&call.work, given->srs, &given->paths);
    status = simplify(&call, &given->geometry);
    if (status != STATUS_OK || given->geometry.count == 0) return status;
    return spatial_set_result(&call, &given->geometry, given->srid, out);
}

/* ---- buffers ---- */

#define CIRCLE_POINTS_MAX   65536ul /* the default of max_points_in_geometry */
#define BUFFER_DISTANCE_MIN 1e-11   /* MySQL takes a distance up to this one for 0. */
#define STRATEGY_BYTES      12      /* | enum strategy, 4 bytes | its number, a double | */

enum strategy { END_ROUND = 1, END_FLAT, JOIN_ROUND, JOIN_MITER, POINT_CIRCLE, POINT_SQUARE };
/* Two consecutive strategies are the alternatives for one feature of a buffer. */
enum feature { FEATURE_END = 1, FEATURE_JOIN = 2, FEATURE_POINT = 4 };

static bool is_round(uint32_t strategy) { return strategy % 2 == 1; }

static enum status resolve_strategy(struct function_call *call) {
    function_type_bytes(call, 16);
    return STATUS_OK;
}

static enum status eval_strategy(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    static const char *const names[] = {[END_ROUND] = "end_round",
                                        "end_flat",
                                        "join_round",
                                        "join_miter",
                                        "point_circle",
                                        "point_square"};
    enum status status = spatial_read_args(&call, "td", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    uint32_t strategy = POINT_SQUARE;
    while (strategy > 0 && !slice_is_word(call.in.args[0].text, names[strategy])) strategy--;
    const double number = expr->arg_count > 1 ? call.in.args[1].d : 0;
    const bool takes_number = is_round(strategy) || strategy == JOIN_MITER;
    if (strategy == 0 || (takes_number ? number <= 0 : expr->arg_count > 1))
        return wrong_arguments(&call);
    if (is_round(strategy) && number > CIRCLE_POINTS_MAX)
        return diagnostics_error(context->diagnostics, ER_GIS_MAX_POINTS_IN_GEOMETRY_OVERFLOWED,
                                 "points_per_circle", CIRCLE_POINTS_MAX, spatial_name(&call));
    struct buffer bytes = buffer_of(context->arena);
    buffer_append_le32(&bytes, strategy);
    buffer_append(&bytes, slice_of(&number, sizeof number));
    return spatial_set_result_bytes(&call, buffer_slice(&bytes), out);
}

/* Returns false if a strategy is malformed, repeats a feature, or does not fit the geometry. */
static bool read_strategies(const struct spatial_call *call, struct spatial_request *request) {
    static const unsigned by_dimension[] = {FEATURE_POINT, FEATURE_END | FEATURE_JOIN,
                                            FEATURE_JOIN};
    const struct spatial_value *given = &call->values[0];
    unsigned features = given->paths.is_collection ? ~0u : by_dimension[given->paths.dimension];
    double *points[] = {&request->end_points, &request->join_points, &request->circle_points};
    request->end_points = request->join_points = request->circle_points = SPATIAL_CIRCLE_POINTS;
    for (uint32_t i = 2; i < call->expr->arg_count; i++) {
        const struct slice bytes = call->in.args[i].text;
        if (bytes.size != STRATEGY_BYTES) return false;
        const uint32_t strategy = load_le32(bytes.data), feature = (strategy - 1) / 2;
        double number;
        memcpy(&number, bytes.data + sizeof strategy, sizeof number);
        if (feature >= ARRAY_COUNT(points) || (features & 1u << feature) == 0) return false;
        if (!isfinite(number) || (is_round(strategy) && number > CIRCLE_POINTS_MAX)) return false;
        features &= ~(1u << feature);
        *points[feature] = is_round(strategy) ? fmax(1, floor(number)) : 0;
        if (strategy == JOIN_MITER) request->miter_limit = number;
    }
    return true;
}

static enum status buffer_on_ellipsoid(struct spatial_call *call, double radius,
                                       struct value *out) {
    const struct spatial_value *given = &call->values[0];
    if (given->geometry.type != GEOMETRY_POINT) return spatial_not_implemented(call, 1);
    if (call->expr->arg_count > 2 || radius < 0) return wrong_arguments(call);
    /* The inside of a ring is its smaller side, which would not be the one with the centre. */
    if (radius >= given->srs->semi_major_m * (1 - given->srs->flattening) * M_PI / 2)
        return diagnostics_unsupported(call->context->diagnostics,
                                       "a buffer that spans a hemisphere");
    struct coordinate points[SPATIAL_CIRCLE_POINTS + 1] = {given->geometry.points[0]};
    struct geometry ring = {
        .type = GEOMETRY_LINESTRING, .count = ARRAY_COUNT(points), .points = points};
    const struct geometry polygon = {.type = GEOMETRY_POLYGON, .count = 1, .parts = &ring};
    struct spatial_job job = engine_job(call, SPATIAL_GEODESIC_CIRCLE, radius);
    const enum status status =
        engine_move(call, &job, &(struct geometry_path){points, ring.count, PATH_SHELL}, 1);
    return status == STATUS_OK ? spatial_set_result_in_degrees(call, &polygon, out) : status;
}

static enum status eval_buffer(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "mdt", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    const double distance = call.in.args[1].d;
    if (fabs(distance) <= BUFFER_DISTANCE_MIN)
        return spatial_set_result_bytes(&call, value_slice(&call.in.args[0].value), out);
    if (srs_is_geographic(given->srs)) return buffer_on_ellipsoid(&call, distance, out);
    struct spatial_job job = engine_job(&call, SPATIAL_BUFFER, distance);
    if (!read_strategies(&call, &job.request)) return wrong_arguments(&call);
    for (uint32_t i = 0; i < given->paths.count && distance < 0; i++)
        if (given->paths.items[i].role < PATH_SHELL) return wrong_arguments(&call);
    job.inputs[0] = engine_input(&call, &given->geometry);
    status = engine_build(&call, &job, given);
    return status == STATUS_OK ? give_oriented(&call, out) : status;
}

/* ---- transformations ---- */

static enum status check_transform(struct diagnostics *diagnostics, const struct srs *source,
                                   const struct srs *target) {
    if (source->kind == SRS_CARTESIAN)
        return diagnostics_error(diagnostics, ER_TRANSFORM_SOURCE_SRS_NOT_SUPPORTED, source->srid);
    if (target->kind == SRS_CARTESIAN)
        return diagnostics_error(diagnostics, ER_TRANSFORM_TARGET_SRS_NOT_SUPPORTED, target->srid);
    if (!srs_base(source)->reaches_wgs84)
        return diagnostics_error(diagnostics, ER_TRANSFORM_SOURCE_SRS_MISSING_TOWGS84,
                                 source->srid);
    if (!srs_base(target)->reaches_wgs84)
        return diagnostics_error(diagnostics, ER_TRANSFORM_TARGET_SRS_MISSING_TOWGS84,
                                 target->srid);
    return STATUS_OK;
}

static enum status eval_transform(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "gi", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    const struct srs *source = given->srs;
    status = spatial_set_srid(&call, call.in.args[1].i, given);
    if (status != STATUS_OK) return status;
    if (source == given->srs) return spatial_set_result(&call, &given->geometry, given->srid, out);
    struct spatial_job job = engine_job(&call, SPATIAL_TRANSFORM, 0);
    job.inputs[1] = slice_of_text(srs_definition(source, context->arena));
    job.inputs[2] = slice_of_text(srs_definition(given->srs, context->arena));
    measure_orient(&call.work, source, &given->paths);
    status = check_transform(context->diagnostics, source, given->srs);
    if (status == STATUS_OK)
        status = engine_move(&call, &job, given->paths.items, given->paths.count);
    if (status == STATUS_OK) status = spatial_finish(&call, given);
    return status == STATUS_OK ? spatial_set_result(&call, &given->geometry, given->srid, out)
                               : status;
}

/* ---- points along a line ---- */

enum interpolation { AT_EACH_FRACTION, AT_FRACTION, AT_DISTANCE };

static enum status point_on_edge(struct spatial_call *call, struct edge edge, double fraction,
                                 struct coordinate *out) {
    struct coordinate ends[] = {edge.from, edge.to};
    struct spatial_job job = engine_job(call, SPATIAL_GEODESIC_STEP, fraction);
    enum status status = STATUS_OK;
    if (!srs_is_geographic(call->values[0].srs))
        ends[0] = edge_point_at(call->values[0].srs, &edge, fraction);
    else if (fraction > 0 && fraction < 1)
        status = engine_move(call, &job, &(struct geometry_path){ends, 2, PATH_LINE}, 1);
    *out = ends[fraction >= 1];
    return status;
}

/* Fills a MULTIPOINT with the points of the first argument at the multiples of `interval`. */
static enum status interpolate(struct spatial_call *call, double interval, struct geometry *made) {
    const struct geometry *line = &call->values[0].geometry;
    struct coordinate *points = geometry_allocate(&call->work, made->count, sizeof *points);
    made->parts = geometry_allocate(&call->work, made->count, sizeof *made->parts);
    double passed = 0;
    for (uint32_t i = 0, end = 1; i < made->count && geometry_step(&call->work);) {
        const struct edge edge = {line->points[end - 1], line->points[end]};
        const double length = edge_length(call->values[0].srs, &edge),
                     left = (i + 1) * interval - passed;
        if (left > length && end + 1 < line->count) {
            passed += length;
            end++;
            continue;
        }
        made->parts[i] =
            (struct geometry){.type = GEOMETRY_POINT, .count = 1, .points = &points[i]};
        const enum status status =
            point_on_edge(call, edge, length > 0 ? left / length : 0, &points[i++]);
        if (status != STATUS_OK) return status;
    }
    return spatial_status(call);
}

static enum status eval_interpolate(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "md", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (given->geometry.type != GEOMETRY_LINESTRING)
        return spatial_wrong_type(&call, "LINESTRING", given->geometry.type);
    const double length = measure_length(&call.work, given->srs, &given->paths);
    const double number = call.in.args[1].d;
    const double interval = expr->function->variant == AT_DISTANCE ? number : number * length;
    if (call.work.status != STATUS_OK) return spatial_status(&call);
    if (!isfinite(length)) return spatial_out_of_range(&call, "Length");
    if (interval < 0 || interval > length) return spatial_out_of_range(&call, "Distance");
    const bool repeats = expr->function->variant == AT_EACH_FRACTION;
    struct geometry made = {.type = GEOMETRY_MULTIPOINT, .count = 1};
    if (repeats && interval > 0) made.count = (uint32_t)fmin(fmax(1, 1 / number), UINT32_MAX);
    if (!function_fits_packet(expr, context, made.count * sizeof(struct coordinate)))
        return STATUS_OK;
    status = interpolate(&call, interval, &made);
    if (status != STATUS_OK) return status;
    return spatial_set_result_in_degrees(&call, repeats ? &made : &made.parts[0], out);
}

static const struct function functions[] = {
    SPATIAL_FUNCTION("ST_BUFFER", 2, 5, "gfsss", spatial_resolve, eval_buffer),
    SPATIAL_FUNCTION("ST_BUFFER_STRATEGY", 1, 2, "sf", resolve_strategy, eval_strategy),
    SPATIAL_FUNCTION("ST_CONVEXHULL", 1, 1, "g", spatial_resolve, eval_convex_hull),
    SPATIAL_FUNCTION("ST_DIFFERENCE", 2, 2, "gg", spatial_resolve, eval_overlay,
                     .variant = SPATIAL_DIFFERENCE),
    SPATIAL_FUNCTION("ST_INTERSECTION", 2, 2, "gg", spatial_resolve, eval_overlay,
                     .variant = SPATIAL_INTERSECTION),
    SPATIAL_PREDICATE("ST_ISSIMPLE", 1, "g", function_resolve_bool, eval_is_simple),
    SPATIAL_PREDICATE("ST_ISVALID", 1, "g", function_resolve_bool, eval_is_valid),
    SPATIAL_FUNCTION("ST_LINEINTERPOLATEPOINT", 2, 2, "gf", spatial_resolve, eval_interpolate,
                     .variant = AT_FRACTION),
    SPATIAL_FUNCTION("ST_LINEINTERPOLATEPOINTS", 2, 2, "gf", spatial_resolve, eval_interpolate,
                     .variant = AT_EACH_FRACTION),
    SPATIAL_FUNCTION("ST_POINTATDISTANCE", 2, 2, "gf", spatial_resolve, eval_interpolate,
                     .variant = AT_DISTANCE),
    SPATIAL_FUNCTION("ST_SIMPLIFY", 2, 2, "gf", spatial_resolve, eval_simplify),
    SPATIAL_FUNCTION("ST_SYMDIFFERENCE", 2, 2, "gg", spatial_resolve, eval_overlay,
                     .variant = SPATIAL_SYMMETRIC_DIFFERENCE),
    SPATIAL_FUNCTION("ST_TRANSFORM", 2, 2, "gi", spatial_resolve, eval_transform),
    SPATIAL_FUNCTION("ST_UNION", 2, 2, "gg", spatial_resolve, eval_overlay,
                     .variant = SPATIAL_UNION),
    SPATIAL_FUNCTION("ST_VALIDATE", 1, 1, "g", spatial_resolve, eval_validate),
};
const struct function_list function_spatial_operators = {functions, ARRAY_COUNT(functions)};
