/* spatial_parts.c: the functions that build a geometry from parts or take it apart.
 *
 * As in MySQL, an accessor returns NULL for a type that does not have the part, except that the
 * accessors of coordinates raise an error.
 */
#include "sql/expr/geometry/args.h"
#include "sql/function/private.h"

/* ---- constructors ---- */

static enum status resolve_point(struct function_call *call) {
    spatial_set_type(call, GEOMETRY_POINT);
    return spatial_refuse_args(call);
}

static enum status eval_point(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status = spatial_read_args(&call, "d", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    struct coordinate point = {call.in.args[0].d, call.in.args[1].d};
    return spatial_set_result(
        &call, &(struct geometry){.type = GEOMETRY_POINT, .count = 1, .points = &point}, 0, out);
}

/* Resolves a constructor such as MultiPoint, whose variant is the geometry type. */
static enum status resolve_from_parts(struct function_call *call) {
    struct expr *expr = call->expr;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        /* A variable or a parameter has no spatial type, so any binary string passes here. */
        if (coerce_is_bytes(expr->args[i])) continue;
        struct buffer text = buffer_of(call->arena);
        expr_print(expr->args[i], &text);
        return diagnostics_error(call->diagnostics, ER_ILLEGAL_VALUE_FOR_TYPE, "non geometric",
                                 arena_text(call->arena, buffer_slice(&text)));
    }
    return spatial_resolve(call);
}

static enum status add_part(struct spatial_call *call, const struct value *value,
                            struct geometry *whole) {
    struct spatial_value part;
    enum status status = spatial_decode(call, value, &part);
    if (status != STATUS_OK) return status;
    bool is_line = whole->type == GEOMETRY_LINESTRING;
    if (!geometry_type_accepts(is_line ? GEOMETRY_POINT : geometry_type_of_parts(whole->type),
                               part.geometry.type))
        return diagnostics_error(call->context->diagnostics, ER_WRONG_ARGUMENTS,
                                 spatial_name(call));
    if (is_line)
        whole->points[whole->count++] = part.geometry.points[0];
    else
        whole->parts[whole->count++] = part.geometry;
    return STATUS_OK;
}

/* Evaluates a geometry constructor. As in MySQL, the result has SRID 0 whatever the SRIDs of the
 * parts are. */
static enum status eval_from_parts(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct geometry *whole = &call.values[0].geometry;
    *out = value_null();
    whole->type = expr->function->variant;
    if (whole->type == GEOMETRY_LINESTRING)
        whole->points = arena_array(context->arena, struct coordinate, expr->arg_count);
    else
        whole->parts = arena_array(context->arena, struct geometry, expr->arg_count);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct value value;
        enum status status = expr_eval(expr->args[i], context, &value);
        if (status != STATUS_OK || value_is_null(&value)) return status;
        status = add_part(&call, &value, whole);
        if (status != STATUS_OK) return status;
    }
    enum status status = spatial_finish(&call, &call.values[0]);
    return status == STATUS_OK ? spatial_set_result(&call, whole, 0, out) : status;
}

/* ---- SRID and coordinates; with a second argument these functions return a changed copy ---- */

static enum status resolve_srid(struct function_call *call) {
    return call->expr->arg_count == 1 ? function_resolve_int(call) : spatial_resolve(call);
}

static enum status eval_srid(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "ai", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (expr->arg_count == 1) {
        if (given->srs == NULL)
            diagnostics_warn(context->diagnostics, CONDITION_WARNING, ER_WARN_SRS_NOT_FOUND,
                             (unsigned)given->srid);
        *out = value_of_int(given->srid);
        return STATUS_OK;
    }
    status = spatial_set_srid(&call, call.in.args[1].i, given);
    if (status == STATUS_OK) status = spatial_check_range(&call, given, SPATIAL_ARGUMENT);
    return status == STATUS_OK ? spatial_set_result(&call, &given->geometry, given->srid, out)
                               : status;
}

enum axis { AXIS_FIRST, AXIS_SECOND, AXIS_LATITUDE, AXIS_LONGITUDE };

static enum status resolve_coordinate(struct function_call *call) {
    return call->expr->arg_count == 1 ? function_resolve_double(call) : spatial_resolve(call);
}

static enum status eval_coordinate(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, "gd", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (given->geometry.type != GEOMETRY_POINT)
        return spatial_wrong_type(&call, "POINT", given->geometry.type);
    enum axis axis = (enum axis)expr->function->variant;
    bool is_geographic = srs_is_geographic(given->srs);
    if (!is_geographic && axis >= AXIS_LATITUDE)
        return diagnostics_error(context->diagnostics, ER_SRS_NOT_GEOGRAPHIC, spatial_name(&call),
                                 (unsigned)given->srid);
    bool is_x = axis == AXIS_LONGITUDE ||
                axis == (given->srs->is_latitude_first ? AXIS_SECOND : AXIS_FIRST);
    double *coordinate = is_x ? &given->geometry.points[0].x : &given->geometry.points[0].y;
    if (expr->arg_count == 1) {
        *out = value_of_double(*coordinate);
        return STATUS_OK;
    }
    *coordinate = call.in.args[1].d;
    status = spatial_check_range(&call, given, SPATIAL_BUILT);
    return status == STATUS_OK ? spatial_set_result(&call, &given->geometry, given->srid, out)
                               : status;
}

static enum status eval_swap(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status = spatial_read_args(&call, "k", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    geometry_swap_axes(&call.work, &call.values[0].paths);
    return spatial_set_result(&call, &call.values[0].geometry, call.values[0].srid, out);
}

/* ---- properties ---- */

enum property {
    PROPERTY_TYPE,
    PROPERTY_DIMENSION,
    PROPERTY_IS_EMPTY,
    PROPERTY_IS_CLOSED,
    PROPERTY_POINT_COUNT,
    PROPERTY_HOLE_COUNT,
    PROPERTY_PART_COUNT,
};

static enum status resolve_property(struct function_call *call) {
    if (call->expr->function->variant != PROPERTY_TYPE) return function_resolve_int(call);
    function_type_ascii(call, strlen(geometry_type_name(GEOMETRY_MULTILINESTRING)));
    return STATUS_OK;
}

static bool are_closed(const struct geometry_paths *paths) {
    for (uint32_t i = 0; i < paths->count; i++) {
        const struct geometry_path *line = &paths->items[i];
        if (!coordinate_equal(line->points[0], line->points[line->count - 1])) return false;
    }
    return true;
}

static struct value property_of(const struct expr *expr, const struct spatial_value *given) {
    const uint8_t type = given->geometry.type;
    const int64_t count = given->geometry.count;
    switch ((enum property)expr->function->variant) {
    case PROPERTY_TYPE: return function_text_result(expr, slice_of_text(geometry_type_name(type)));
    case PROPERTY_DIMENSION:
        return given->paths.count > 0 ? value_of_int(given->paths.dimension) : value_null();
    case PROPERTY_IS_EMPTY: return value_of_int(given->paths.count == 0);
    case PROPERTY_IS_CLOSED:
        if (type != GEOMETRY_LINESTRING && type != GEOMETRY_MULTILINESTRING) return value_null();
        return value_of_int(are_closed(&given->paths));
    case PROPERTY_POINT_COUNT:
        return type == GEOMETRY_LINESTRING ? value_of_int(count) : value_null();
    case PROPERTY_HOLE_COUNT:
        return type == GEOMETRY_POLYGON ? value_of_int(count - 1) : value_null();
    case PROPERTY_PART_COUNT:
        return type >= GEOMETRY_MULTIPOINT ? value_of_int(count) : value_null();
    }
    UNREACHABLE();
}

static enum status eval_property(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status =
        spatial_read_args(&call, expr->function->variant == PROPERTY_TYPE ? "a" : "k", out);
    if (status == STATUS_OK && !call.in.is_null) *out = property_of(expr, &call.values[0]);
    return status;
}

/* ---- parts ---- */

enum part { PART_START, PART_END, PART_POINT, PART_SHELL, PART_HOLE, PART_MEMBER };

/* Returns the array index of the requested point, ring or member of `whole`, or -1 if there is
 * none. `number` counts from 1. */
static int64_t index_of(enum part part, const struct geometry *whole, int64_t number) {
    if (number < 1 || number > whole->count) return -1;
    switch (part) {
    case PART_START:
    case PART_POINT: return whole->type == GEOMETRY_LINESTRING ? number - 1 : -1;
    case PART_END: return whole->type == GEOMETRY_LINESTRING ? (int64_t)whole->count - 1 : -1;
    case PART_SHELL: return whole->type == GEOMETRY_POLYGON ? 0 : -1;
    case PART_HOLE: return whole->type == GEOMETRY_POLYGON && number < whole->count ? number : -1;
    case PART_MEMBER: return whole->type >= GEOMETRY_MULTIPOINT ? number - 1 : -1;
    }
    UNREACHABLE();
}

static enum status eval_part(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct geometry *whole = &call.values[0].geometry;
    enum status status = spatial_read_args(&call, "ki", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    int64_t index = index_of((enum part)expr->function->variant, whole,
                             expr->arg_count > 1 ? call.in.args[1].i : 1);
    if (index < 0) return STATUS_OK;
    const struct geometry part =
        whole->type == GEOMETRY_LINESTRING
            ? (struct geometry){.type = GEOMETRY_POINT, .count = 1, .points = &whole->points[index]}
            : whole->parts[index];
    return spatial_set_result(&call, &part, call.values[0].srid, out);
}

static const struct function functions[] = {
    SPATIAL_FUNCTION("GEOMCOLLECTION", 0, FUNCTION_ARGS_ANY, "|g", resolve_from_parts,
                     eval_from_parts, .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("GEOMETRYCOLLECTION", 0, FUNCTION_ARGS_ANY, "|g", resolve_from_parts,
                     eval_from_parts, .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("LINESTRING", 1, FUNCTION_ARGS_ANY, "|g", resolve_from_parts, eval_from_parts,
                     .variant = GEOMETRY_LINESTRING),
    SPATIAL_FUNCTION("MULTILINESTRING", 1, FUNCTION_ARGS_ANY, "|g", resolve_from_parts,
                     eval_from_parts, .variant = GEOMETRY_MULTILINESTRING),
    SPATIAL_FUNCTION("MULTIPOINT", 1, FUNCTION_ARGS_ANY, "|g", resolve_from_parts, eval_from_parts,
                     .variant = GEOMETRY_MULTIPOINT),
    SPATIAL_FUNCTION("MULTIPOLYGON", 1, FUNCTION_ARGS_ANY, "|g", resolve_from_parts,
                     eval_from_parts, .variant = GEOMETRY_MULTIPOLYGON),
    SPATIAL_FUNCTION("POINT", 2, 2, "ff", resolve_point, eval_point),
    SPATIAL_FUNCTION("POLYGON", 1, FUNCTION_ARGS_ANY, "|g", resolve_from_parts, eval_from_parts,
                     .variant = GEOMETRY_POLYGON),
    SPATIAL_FUNCTION("ST_DIMENSION", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_DIMENSION),
    SPATIAL_FUNCTION("ST_ENDPOINT", 1, 1, "g", spatial_resolve, eval_part, .variant = PART_END),
    SPATIAL_FUNCTION("ST_EXTERIORRING", 1, 1, "g", spatial_resolve, eval_part,
                     .variant = PART_SHELL),
    SPATIAL_FUNCTION("ST_GEOMETRYN", 2, 2, "gi", spatial_resolve, eval_part,
                     .variant = PART_MEMBER),
    SPATIAL_FUNCTION("ST_GEOMETRYTYPE", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_TYPE),
    SPATIAL_FUNCTION("ST_INTERIORRINGN", 2, 2, "gi", spatial_resolve, eval_part,
                     .variant = PART_HOLE),
    SPATIAL_PREDICATE("ST_ISCLOSED", 1, "g", resolve_property, eval_property,
                      .variant = PROPERTY_IS_CLOSED),
    SPATIAL_PREDICATE("ST_ISEMPTY", 1, "g", resolve_property, eval_property,
                      .variant = PROPERTY_IS_EMPTY),
    SPATIAL_FUNCTION("ST_LATITUDE", 1, 2, "gf", resolve_coordinate, eval_coordinate,
                     .variant = AXIS_LATITUDE),
    SPATIAL_FUNCTION("ST_LONGITUDE", 1, 2, "gf", resolve_coordinate, eval_coordinate,
                     .variant = AXIS_LONGITUDE),
    SPATIAL_FUNCTION("ST_NUMGEOMETRIES", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_PART_COUNT),
    SPATIAL_FUNCTION("ST_NUMINTERIORRING", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_HOLE_COUNT),
    SPATIAL_FUNCTION("ST_NUMINTERIORRINGS", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_HOLE_COUNT),
    SPATIAL_FUNCTION("ST_NUMPOINTS", 1, 1, "g", resolve_property, eval_property,
                     .variant = PROPERTY_POINT_COUNT),
    SPATIAL_FUNCTION("ST_POINTN", 2, 2, "gi", spatial_resolve, eval_part, .variant = PART_POINT),
    SPATIAL_FUNCTION("ST_SRID", 1, 2, "gi", resolve_srid, eval_srid),
    SPATIAL_FUNCTION("ST_STARTPOINT", 1, 1, "g", spatial_resolve, eval_part, .variant = PART_START),
    SPATIAL_FUNCTION("ST_SWAPXY", 1, 1, "g", spatial_resolve, eval_swap),
    SPATIAL_FUNCTION("ST_X", 1, 2, "gf", resolve_coordinate, eval_coordinate,
                     .variant = AXIS_FIRST),
    SPATIAL_FUNCTION("ST_Y", 1, 2, "gf", resolve_coordinate, eval_coordinate,
                     .variant = AXIS_SECOND),
};
const struct function_list function_spatial_parts = {functions, ARRAY_COUNT(functions)};
