/* spatial_casts.c: CAST to a spatial type, which regroups the points of a geometry. */
#include "sql/expr/geometry/args.h"
#include "sql/expr/geometry/measure.h"
#include "sql/function/private.h"

static struct geometry wrapped(struct geometry *part, uint8_t type) {
    return (struct geometry){.type = type, .count = 1, .parts = part};
}

static bool has_only(const struct geometry *whole, uint8_t type) {
    if (geometry_type_has_points(whole->type)) return false;
    for (uint32_t i = 0; i < whole->count; i++)
        if (whole->parts[i].type != type) return false;
    return whole->count > 0;
}

/* Converts each point or part into one of out->type. */
static bool convert_each(struct geometry_work *work, const struct geometry *from,
                         struct geometry *out) {
    const uint8_t type = out->type;
    if (from->type == GEOMETRY_MULTIPOINT && type == GEOMETRY_LINESTRING) {
        out->points = geometry_allocate(work, from->count, sizeof *out->points);
        for (uint32_t i = 0; i < from->count && geometry_step(work); i++)
            out->points[i] = from->parts[i].points[0];
        return true;
    }
    out->parts = geometry_allocate(work, from->count, sizeof *out->parts);
    for (uint32_t i = 0; i < from->count && geometry_step(work); i++) {
        if (from->type == GEOMETRY_LINESTRING && type == GEOMETRY_MULTIPOINT)
            out->parts[i] =
                (struct geometry){.type = GEOMETRY_POINT, .count = 1, .points = &from->points[i]};
        else if (from->type == GEOMETRY_MULTILINESTRING && type == GEOMETRY_MULTIPOLYGON)
            out->parts[i] = wrapped(&from->parts[i], GEOMETRY_POLYGON);
        else if (from->type == GEOMETRY_MULTIPOLYGON && type == GEOMETRY_MULTILINESTRING &&
                 from->parts[i].count == 1)
            out->parts[i] = from->parts[i].parts[0];
        else
            return false;
    }
    return from->count > 0;
}

static bool convert(struct geometry_work *work, struct geometry *from, uint8_t type,
                    struct geometry *out) {
    const uint8_t part_type = geometry_type_of_parts(type);
    *out = *from;
    out->type = type;
    if (geometry_type_accepts(type, from->type)) return true;
    if (type == GEOMETRY_COLLECTION || part_type == from->type) {
        *out = wrapped(from, type);
        return true;
    }
    if (type <= GEOMETRY_POLYGON && from->count == 1 && has_only(from, type)) {
        *out = from->parts[0];
        return true;
    }
    if (has_only(from, part_type))
        return from->type != GEOMETRY_COLLECTION || type != GEOMETRY_POLYGON;
    return convert_each(work, from, out);
}

/* The binder stores the wanted type in the node's `operation`. */
static enum status eval_cast(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *given = &call.values[0];
    struct geometry made;
    enum status status = spatial_read_args(&call, "g", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    const uint8_t type = (uint8_t)expr->operation;
    measure_orient(&call.work, given->srs, &given->paths);
    enum mysql_error error = ER_INVALID_CAST_TO_GEOMETRY;
    if (convert(&call.work, &given->geometry, type, &made)) {
        const struct geometry_paths paths = geometry_flatten(&call.work, &made);
        if (geometry_is_well_formed(&call.work, &paths)) {
            if (given->paths.dimension == 2 || !measure_orient(&call.work, given->srs, &paths))
                return spatial_set_result(&call, &made, given->srid, out);
            error = ER_INVALID_CAST_POLYGON_RING_DIRECTION;
        }
    }
    if (call.work.status != STATUS_OK) return spatial_status(&call);
    return diagnostics_error(context->diagnostics, error, geometry_type_name(given->geometry.type),
                             geometry_type_name(type));
}

static const struct function functions[] = {
    PURE_FUNCTION("CAST AS GEOMETRY", 1, 1, "s", FUNCTION_ALWAYS_NULLABLE | FUNCTION_INTERNAL,
                  spatial_resolve, eval_cast),
};
const struct function_list function_spatial_casts = {functions, ARRAY_COUNT(functions)};
