/* spatial_measures.c: spatial measurements and predicates, such as ST_Distance and ST_Contains. */
#include <math.h>

#include "sql/expr/geometry/args.h"
#include "sql/expr/geometry/cell.h"
#include "sql/expr/geometry/measure.h"
#include "sql/expr/geometry/relate.h"
#include "sql/function/private.h"

#define SPHERE_RADIUS_M 6370986.0 /* MySQL's default radius of the Earth for SRID 0. */

/* ---- lengths, areas and distances ---- */

static enum status eval_length(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "mt", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (given->geometry.type != GEOMETRY_LINESTRING &&
        given->geometry.type != GEOMETRY_MULTILINESTRING)
        return STATUS_OK;
    double length = measure_length(&call.work, given->srs, &given->paths);
    return spatial_set_length(&call, length, 1, out);
}

static enum status eval_area(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "m", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (given->geometry.type != GEOMETRY_POLYGON && given->geometry.type != GEOMETRY_MULTIPOLYGON)
        return spatial_wrong_type(&call, "POLYGON/MULTIPOLYGON", given->geometry.type);
    return spatial_set_number(&call, measure_area(&call.work, given->srs, &given->paths), "Result",
                              out);
}

static bool build_shapes(struct spatial_call *call, struct shape shapes[2]) {
    return spatial_shape(call, 0, &shapes[0]) && spatial_shape(call, 1, &shapes[1]);
}

static enum status eval_distance(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct shape shapes[2];
    enum status status = spatial_read_args(&call, "ppt", out);
    if (status != STATUS_OK || call.in.is_null || spatial_has_empty_arg(&call)) return status;
    if (!build_shapes(&call, shapes)) return spatial_status(&call);
    double distance = relate_distance(&shapes[0], &shapes[1]);
    if (!isfinite(distance)) return spatial_invalid(&call);
    return spatial_set_length(&call, distance, 2, out);
}

/* Checks an argument of ST_Distance_Sphere. Points with SRID 0 are interpreted as degrees here, so
 * their range must be checked now. */
static enum status check_on_sphere(struct spatial_call *call, const struct spatial_value *given) {
    bool has_points =
        given->geometry.type == GEOMETRY_POINT || given->geometry.type == GEOMETRY_MULTIPOINT;
    if (!has_points || given->srs->kind == SRS_PROJECTED) return spatial_not_implemented(call, 2);
    for (uint32_t i = 0; i < given->paths.count && given->srs->kind == SRS_CARTESIAN; i++) {
        struct coordinate point = given->paths.items[i].points[0];
        if (point.x <= -180 || point.x > 180)
            return spatial_range_error(call, ER_LONGITUDE_OUT_OF_RANGE, point.x);
        if (fabs(point.y) > 90) return spatial_range_error(call, ER_LATITUDE_OUT_OF_RANGE, point.y);
    }
    return STATUS_OK;
}

/* Returns the mean radius of an ellipsoid, (2a + b) / 3. */
static double sphere_radius(const struct srs *srs) {
    if (!srs_is_geographic(srs)) return SPHERE_RADIUS_M;
    return (2 * srs->semi_major_m + srs->semi_major_m * (1 - srs->flattening)) / 3;
}

static enum status eval_distance_sphere(const struct expr *expr, struct eval_context *context,
                                        struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct geometry_paths *a = &call.values[0].paths, *b = &call.values[1].paths;
    enum status status = spatial_read_args(&call, "ppd", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    double radius = expr->arg_count > 2 ? call.in.args[2].d : sphere_radius(call.values[0].srs);
    if (radius <= 0)
        return diagnostics_error(context->diagnostics, ER_NONPOSITIVE_RADIUS, spatial_name(&call));
    status = check_on_sphere(&call, &call.values[0]);
    if (status == STATUS_OK) status = check_on_sphere(&call, &call.values[1]);
    if (status != STATUS_OK) return status;
    double least = HUGE_VAL;
    for (uint32_t i = 0; i < a->count; i++) {
        for (uint32_t j = 0; j < b->count && geometry_step(&call.work); j++) {
            double arc =
                measure_arc(call.values[0].srs, a->items[i].points[0], b->items[j].points[0]);
            least = MIN(least, arc);
        }
    }
    if (isfinite(least) && !isfinite(radius * least))
        return diagnostics_error(context->diagnostics, ER_STD_OVERFLOW_ERROR, "INFINITY",
                                 spatial_name(&call));
    return spatial_set_number(&call, radius * least, "Distance", out);
}

/* ---- envelopes and centroids, which MySQL defines only in a plane ---- */

/* Returns a bounding box as a polygon. A box without width or height becomes a line or a point. */
static enum status give_box(struct spatial_call *call, const struct box *box, uint32_t srid,
                            struct value *out) {
    struct coordinate corners[] = {
        box->low, {box->high.x, box->low.y}, box->high, {box->low.x, box->high.y}, box->low};
    struct coordinate ends[] = {box->low, box->high};
    struct geometry ring = {
        .type = GEOMETRY_LINESTRING, .count = ARRAY_COUNT(corners), .points = corners};
    const struct geometry by_dimension[] = {
        {.type = GEOMETRY_POINT, .count = 1, .points = ends},
        {.type = GEOMETRY_LINESTRING, .count = 2, .points = ends},
        {.type = GEOMETRY_POLYGON, .count = 1, .parts = &ring}};
    int dimension = (box->low.x < box->high.x) + (box->low.y < box->high.y);
    return spatial_set_result(call, &by_dimension[dimension], srid, out);
}

static enum status eval_envelope(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "e", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (srs_is_geographic(given->srs)) return spatial_not_implemented(&call, 1);
    if (given->paths.count == 0)
        return spatial_set_result(&call, &(struct geometry){.type = GEOMETRY_COLLECTION},
                                  given->srid, out);
    const struct box box = measure_extent(&call.work, &given->paths);
    return give_box(&call, &box, given->srid, out);
}

static enum status eval_make_envelope(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct geometry *a = &call.values[0].geometry, *b = &call.values[1].geometry;
    enum status status = spatial_read_args(&call, "ee", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (a->type != GEOMETRY_POINT || b->type != GEOMETRY_POINT)
        return diagnostics_error(context->diagnostics, ER_WRONG_ARGUMENTS, spatial_name(&call));
    if (srs_is_geographic(call.values[0].srs)) return spatial_not_implemented(&call, 2);
    const struct box box = edge_box(call.values[0].srs, &(struct edge){a->points[0], b->points[0]});
    return give_box(&call, &box, 0, out); /* MySQL also drops the SRID here. */
}

static enum status resolve_centroid(struct function_call *call) {
    spatial_set_type(call, GEOMETRY_POINT);
    return STATUS_OK;
}

static enum status eval_centroid(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "e", out);
    if (status != STATUS_OK || call.in.is_null || given->paths.count == 0) return status;
    if (srs_is_geographic(given->srs)) return spatial_not_implemented(&call, 1);
    struct coordinate point = measure_centroid(&call.work, &given->paths);
    if (!isfinite(point.x) || !isfinite(point.y)) return spatial_invalid(&call);
    return spatial_set_result(
        &call, &(struct geometry){.type = GEOMETRY_POINT, .count = 1, .points = &point},
        given->srid, out);
}

/* ---- predicates ---- */

enum predicate {
    PREDICATE_CONTAINS,
    PREDICATE_COVERED_BY,
    PREDICATE_COVERS,
    PREDICATE_CROSSES,
    PREDICATE_DISJOINT,
    PREDICATE_EQUALS,
    PREDICATE_INTERSECTS,
    PREDICATE_OVERLAPS,
    PREDICATE_TOUCHES,
    PREDICATE_WITHIN,
};

/* Decides a spatial predicate from the relation between two geometries and from their dimensions (0
 * for points, 1 for lines, 2 for areas). */
static bool predicate_holds(enum predicate predicate, const struct spatial_relation *relation,
                            int first_dimension, int second_dimension) {
    const bool shares = relation->shared_dimension >= 0;
    const bool first_out = relation->meets_exterior[0], second_out = relation->meets_exterior[1];
    switch (predicate) {
    case PREDICATE_CONTAINS: return shares && !second_out;
    case PREDICATE_WITHIN: return shares && !first_out;
    case PREDICATE_COVERS: return !second_out;
    case PREDICATE_COVERED_BY: return !first_out;
    case PREDICATE_EQUALS: return !first_out && !second_out;
    case PREDICATE_INTERSECTS: return relation->intersects;
    case PREDICATE_DISJOINT: return !relation->intersects;
    case PREDICATE_TOUCHES: return relation->intersects && !shares;
    case PREDICATE_CROSSES:
        return first_dimension == second_dimension ? relation->shared_dimension == 0
                                                   : shares && first_out;
    case PREDICATE_OVERLAPS:
        return first_dimension == second_dimension &&
               relation->shared_dimension == first_dimension && first_out && second_out;
    }
    UNREACHABLE();
}

/* Returns the result of a predicate when a geometry is empty. Only equality is defined then, and
 * all other predicates give NULL. */
static struct value predicate_of_empty(const struct spatial_call *call) {
    if (call->expr->function->variant != PREDICATE_EQUALS) return value_null();
    return value_of_int(call->values[0].paths.count == call->values[1].paths.count);
}

static bool predicate_is_defined(enum predicate predicate, int first_dimension,
                                 int second_dimension) {
    if (predicate == PREDICATE_CROSSES) return first_dimension < 2 && second_dimension > 0;
    if (predicate == PREDICATE_TOUCHES) return first_dimension > 0 || second_dimension > 0;
    return predicate != PREDICATE_OVERLAPS || first_dimension == second_dimension;
}

static enum status eval_relation(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const enum predicate predicate = (enum predicate)expr->function->variant;
    struct shape shapes[2];
    enum status status = spatial_read_args(&call, "pp", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (spatial_has_empty_arg(&call)) {
        *out = predicate_of_empty(&call);
        return STATUS_OK;
    }
    const int first = call.values[0].paths.dimension, second = call.values[1].paths.dimension;
    if (!predicate_is_defined(predicate, first, second)) return STATUS_OK;
    /* Even an invalid polygon, whose relations are undefined, equals itself. */
    if (predicate == PREDICATE_EQUALS &&
        slice_equal(value_slice(&call.in.args[0].value), value_slice(&call.in.args[1].value))) {
        *out = value_of_int(1);
        return STATUS_OK;
    }
    if (!build_shapes(&call, shapes)) return spatial_status(&call);
    struct spatial_relation relation = {0};
    if (predicate == PREDICATE_INTERSECTS || predicate == PREDICATE_DISJOINT)
        relation.intersects = relate_intersects(&shapes[0], &shapes[1]);
    else
        relation = relate_shapes(&shapes[0], &shapes[1]);
    *out = value_of_int(predicate_holds(predicate, &relation, first, second));
    return spatial_status(&call);
}

static enum status eval_box_relation(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status = spatial_read_args(&call, "pp", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (spatial_has_empty_arg(&call)) {
        *out = predicate_of_empty(&call);
        return STATUS_OK;
    }
    struct box first = spatial_box(&call, 0), second = spatial_box(&call, 1);
    if (srs_is_geographic(call.values[0].srs)) box_move_near(&second, &first);
    const struct spatial_relation relation = relate_boxes(&first, &second);
    *out = value_of_int(predicate_holds((enum predicate)expr->function->variant, &relation, 2, 2));
    return spatial_status(&call);
}

bool function_needs_contact(const struct function *function) {
    return (function->eval == eval_relation || function->eval == eval_box_relation) &&
           function->variant != PREDICATE_DISJOINT;
}

/* ---- the hidden column of a SPATIAL key ---- */

static enum status resolve_cell(struct function_call *call) {
    function_type_bytes(call, CELL_BYTES);
    return STATUS_OK;
}

/* A NULL gets a cell too, so that the row is refused for its spatial column. */
static enum status eval_cell(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct geometry_work work = {.arena = context->arena, .waiter = context->waiter};
    struct value given;
    const enum status status = expr_eval(expr->args[0], context, &given);
    if (status != STATUS_OK) return status;
    const struct arena_mark mark = arena_mark(context->arena);
    const struct cell cell =
        cell_of(&work, given.kind == VALUE_STRING ? value_slice(&given) : SLICE_EMPTY);
    arena_release(context->arena, &mark);
    if (work.status != STATUS_OK) return geometry_work_error(&work, context->diagnostics);
    *out = value_of_binary(arena_copy(context->arena, slice_of(cell.bytes, CELL_BYTES)));
    return STATUS_OK;
}

#define PREDICATE(name, eval, predicate)                                                           \
    SPATIAL_PREDICATE(name, 2, "gg", function_resolve_bool, eval, .variant = (predicate))

static const struct function functions[] = {
    PREDICATE("MBRCONTAINS", eval_box_relation, PREDICATE_CONTAINS),
    PREDICATE("MBRCOVEREDBY", eval_box_relation, PREDICATE_COVERED_BY),
    PREDICATE("MBRCOVERS", eval_box_relation, PREDICATE_COVERS),
    PREDICATE("MBRDISJOINT", eval_box_relation, PREDICATE_DISJOINT),
    PREDICATE("MBREQUALS", eval_box_relation, PREDICATE_EQUALS),
    PREDICATE("MBRINTERSECTS", eval_box_relation, PREDICATE_INTERSECTS),
    PREDICATE("MBROVERLAPS", eval_box_relation, PREDICATE_OVERLAPS),
    PREDICATE("MBRTOUCHES", eval_box_relation, PREDICATE_TOUCHES),
    PREDICATE("MBRWITHIN", eval_box_relation, PREDICATE_WITHIN),
    PURE_FUNCTION(CELL_FUNCTION, 1, 1, "b",
                  FUNCTION_TAKES_NULL | FUNCTION_NEVER_NULL | FUNCTION_INTERNAL, resolve_cell,
                  eval_cell),
    SPATIAL_FUNCTION("ST_AREA", 1, 1, "g", function_resolve_double, eval_area),
    SPATIAL_FUNCTION("ST_CENTROID", 1, 1, "g", resolve_centroid, eval_centroid),
    PREDICATE("ST_CONTAINS", eval_relation, PREDICATE_CONTAINS),
    PREDICATE("ST_CROSSES", eval_relation, PREDICATE_CROSSES),
    PREDICATE("ST_DISJOINT", eval_relation, PREDICATE_DISJOINT),
    SPATIAL_FUNCTION("ST_DISTANCE", 2, 3, "ggg", function_resolve_double, eval_distance),
    SPATIAL_FUNCTION("ST_DISTANCE_SPHERE", 2, 3, "ggf", function_resolve_double,
                     eval_distance_sphere),
    SPATIAL_FUNCTION("ST_ENVELOPE", 1, 1, "g", spatial_resolve, eval_envelope),
    PREDICATE("ST_EQUALS", eval_relation, PREDICATE_EQUALS),
    PREDICATE("ST_INTERSECTS", eval_relation, PREDICATE_INTERSECTS),
    SPATIAL_FUNCTION("ST_LENGTH", 1, 2, "gg", function_resolve_double, eval_length),
    SPATIAL_FUNCTION("ST_MAKEENVELOPE", 2, 2, "gg", spatial_resolve, eval_make_envelope),
    PREDICATE("ST_OVERLAPS", eval_relation, PREDICATE_OVERLAPS),
    PREDICATE("ST_TOUCHES", eval_relation, PREDICATE_TOUCHES),
    PREDICATE("ST_WITHIN", eval_relation, PREDICATE_WITHIN),
};
const struct function_list function_spatial_measures = {functions, ARRAY_COUNT(functions)};
