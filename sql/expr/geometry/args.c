/* geometry/args.c: decoding and checking the arguments of spatial functions, and their errors. */
#include "sql/expr/geometry/args.h"

#include <math.h>

#include "sql/expr/geometry/measure.h"
#include "sql/expr/in_set.h"

/* A constant argument that is decoded and checked, in the execution's cache. */
struct prepared_geometry {
    struct arena *arena;
    struct spatial_value value;
    struct shape shape; /* It has no elements until a function needs it. */
    struct box box;     /* It is empty until a function needs it. */
};

struct spatial_call spatial_call_of(const struct expr *expr, struct eval_context *context) {
    return (struct spatial_call){.expr = expr,
                                 .context = context,
                                 .work = {.arena = context->arena, .waiter = context->waiter}};
}

/* ---- errors ---- */

const char *spatial_name(const struct spatial_call *call) {
    if (call->expr->kind != EXPR_CALL) return "cast_as_json";
    return function_name_lower(call->expr, call->context->arena);
}

enum status spatial_status(const struct spatial_call *call) {
    if (call->work.status == STATUS_OK) return STATUS_OK;
    return geometry_work_error(&call->work, call->context->diagnostics);
}

enum status spatial_invalid(const struct spatial_call *call) {
    if (call->work.status != STATUS_OK) return spatial_status(call);
    return diagnostics_error(call->context->diagnostics, ER_GIS_INVALID_DATA, spatial_name(call));
}

enum status spatial_out_of_range(const struct spatial_call *call, const char *what) {
    return diagnostics_error(call->context->diagnostics, ER_DATA_OUT_OF_RANGE, what,
                             spatial_name(call));
}

enum status spatial_wrong_type(const struct spatial_call *call, const char *what, uint8_t type) {
    return diagnostics_error(call->context->diagnostics, ER_UNEXPECTED_GEOMETRY_TYPE, what,
                             geometry_type_name(type), spatial_name(call));
}

enum status spatial_not_implemented(const struct spatial_call *call, uint32_t count) {
    static const enum mysql_error errors[] = {
        [SRS_CARTESIAN] = ER_NOT_IMPLEMENTED_FOR_CARTESIAN_SRS,
        [SRS_PROJECTED] = ER_NOT_IMPLEMENTED_FOR_PROJECTED_SRS,
        [SRS_GEOGRAPHIC] = ER_NOT_IMPLEMENTED_FOR_GEOGRAPHIC_SRS};
    const char *types = geometry_type_name(call->values[0].geometry.type);
    if (count == 2)
        types = arena_printf(call->context->arena, "%s, %s", types,
                             geometry_type_name(call->values[1].geometry.type));
    return diagnostics_error(call->context->diagnostics, errors[call->values[0].srs->kind],
                             spatial_name(call), types);
}

enum status spatial_range_error(struct spatial_call *call, enum mysql_error number,
                                double degrees) {
    struct diagnostics *diagnostics = call->context->diagnostics;
    bool is_longitude =
        number == ER_LONGITUDE_OUT_OF_RANGE || number == ER_GEOMETRY_PARAM_LONGITUDE_OUT_OF_RANGE;
    double limit = is_longitude ? 180 : 90;
    if (srs_is_geographic(call->values[0].srs)) limit /= call->values[0].srs->unit;
    if (number == ER_LONGITUDE_OUT_OF_RANGE || number == ER_LATITUDE_OUT_OF_RANGE)
        return diagnostics_error(diagnostics, number, degrees, spatial_name(call), -limit, limit);
    return diagnostics_error(diagnostics, number, spatial_name(call), degrees, -limit, limit);
}

/* ---- arguments ---- */

enum status spatial_check_range(struct spatial_call *call, const struct spatial_value *value,
                                enum spatial_origin origin) {
    static const enum mysql_error errors[][2] = {
        [SPATIAL_BUILT] = {ER_LONGITUDE_OUT_OF_RANGE, ER_LATITUDE_OUT_OF_RANGE},
        [SPATIAL_ARGUMENT] = {ER_GEOMETRY_PARAM_LONGITUDE_OUT_OF_RANGE,
                              ER_GEOMETRY_PARAM_LATITUDE_OUT_OF_RANGE}};
    if (!srs_is_geographic(value->srs)) return spatial_status(call);
    const double pole = 90 / value->srs->unit;
    struct geometry_walk walk = {.work = &call->work, .paths = &value->paths};
    for (const struct coordinate *at; (at = geometry_next(&walk)) != NULL;) {
        if (fabs(at->x) > 2 * pole) return spatial_range_error(call, errors[origin][0], at->x);
        if (fabs(at->y) > pole) return spatial_range_error(call, errors[origin][1], at->y);
    }
    return spatial_status(call);
}

enum status spatial_decode(struct spatial_call *call, const struct value *value,
                           struct spatial_value *out) {
    if (value->kind != VALUE_STRING ||
        !geometry_decode(&call->work, value_slice(value), &out->geometry, &out->srid))
        return spatial_invalid(call);
    out->srs = srs_find(out->srid);
    out->prepared = NULL;
    out->paths = geometry_flatten(&call->work, &out->geometry);
    return geometry_is_finite(&call->work, &out->paths) ? STATUS_OK : spatial_invalid(call);
}

enum status spatial_set_srid(struct spatial_call *call, int64_t srid, struct spatial_value *value) {
    struct diagnostics *diagnostics = call->context->diagnostics;
    if (srid < 0 || srid > UINT32_MAX) return spatial_out_of_range(call, "SRID");
    value->srid = (uint32_t)srid;
    value->srs = srs_find(value->srid);
    if (value->srs != NULL) return STATUS_OK;
    return diagnostics_error(diagnostics, ER_SRS_NOT_FOUND, (unsigned)srid);
}

enum status spatial_finish(struct spatial_call *call, struct spatial_value *value) {
    value->paths = geometry_flatten(&call->work, &value->geometry);
    return geometry_is_well_formed(&call->work, &value->paths) ? STATUS_OK : spatial_invalid(call);
}

static void scale(struct geometry_work *work, const struct geometry_paths *paths, double factor) {
    struct geometry_walk walk = {.work = work, .paths = paths};
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;)
        *point = (struct coordinate){point->x * factor, point->y * factor};
}

static bool has_other_angles(const struct srs *srs) {
    return srs_is_geographic(srs) && srs->unit != 1;
}

static enum status check_system(struct spatial_call *call, struct spatial_value *value,
                                char letter) {
    struct diagnostics *diagnostics = call->context->diagnostics;
    if (value->srs == NULL)
        return diagnostics_error(diagnostics, ER_SRS_NOT_FOUND, (unsigned)value->srid);
    if (value->srid != call->values[0].srid)
        return diagnostics_error(diagnostics, ER_GIS_DIFFERENT_SRIDS, spatial_name(call),
                                 (unsigned)call->values[0].srid, (unsigned)value->srid);
    if (letter == 'k' || value->prepared != NULL) return STATUS_OK;
    const enum status status = spatial_check_range(call, value, SPATIAL_ARGUMENT);
    if ((letter == 'm' || letter == 'p') && has_other_angles(value->srs))
        scale(&call->work, &value->paths, value->srs->unit);
    return status;
}

static bool has_other_byte_order(const struct value *value) {
    return value->kind == VALUE_STRING && value->size > 2 * GEOMETRY_SRID_BYTES &&
           value->bytes[GEOMETRY_SRID_BYTES] != 1;
}

static enum status read_geometry(struct spatial_call *call, size_t arg, char letter) {
    const struct value *given = &call->in.args[arg].value;
    struct spatial_value *value = &call->values[arg];
    const bool may_keep = letter == 'p' && given->kind == VALUE_STRING &&
                          (call->expr->flags & EXPR_STATEMENT_CONSTANT) == 0;
    struct argument_memo *memo =
        may_keep ? in_sets_memo(call->expr->args[arg], call->context, given) : NULL;
    if (memo != NULL && memo->derived != NULL) {
        *value = ((const struct prepared_geometry *)memo->derived)->value;
        return check_system(call, value, letter);
    }
    if (memo != NULL) call->work.arena = memo->arena;
    enum status status = spatial_decode(call, given, value);
    call->work.arena = call->context->arena;
    if (status == STATUS_OK && letter != 'a') status = check_system(call, value, letter);
    if (status != STATUS_OK || memo == NULL) return status;
    memo->derived = value->prepared = arena_new(memo->arena, struct prepared_geometry);
    *value->prepared =
        (struct prepared_geometry){.arena = memo->arena, .value = *value, .box = box_empty()};
    return spatial_status(call);
}

enum status spatial_read_args(struct spatial_call *call, const char *shape, struct value *out) {
    enum status status = function_read(call->expr, call->context, shape, &call->in, out);
    if (call->in.is_null) return status;
    for (size_t i = 0; status == STATUS_OK && i < strspn(shape, "gmpeka"); i++) {
        CHECK(i < ARRAY_COUNT(call->values));
        if (shape[i] == 'e' && has_other_byte_order(&call->in.args[i].value))
            return diagnostics_error(call->context->diagnostics, ER_GIS_DATA_WRONG_ENDIANESS);
        status = read_geometry(call, i, shape[i]);
    }
    return status;
}

bool spatial_shape(struct spatial_call *call, uint32_t arg, struct shape *out) {
    const struct spatial_value *value = &call->values[arg];
    struct prepared_geometry *prepared = value->prepared;
    if (prepared == NULL) return shape_build(&call->work, value->srs, &value->paths, out);
    if (prepared->shape.elements == NULL) {
        call->work.arena = prepared->arena;
        const bool is_built = shape_build(&call->work, value->srs, &value->paths, out);
        call->work.arena = call->context->arena;
        if (!is_built) return false;
        prepared->shape = *out;
    }
    *out = prepared->shape;
    out->work = &call->work;
    return true;
}

struct box spatial_box(struct spatial_call *call, uint32_t arg) {
    const struct spatial_value *value = &call->values[arg];
    struct prepared_geometry *prepared = value->prepared;
    if (prepared != NULL && prepared->box.low.x <= prepared->box.high.x) return prepared->box;
    const struct box box = measure_box(&call->work, value->srs, &value->paths);
    if (prepared != NULL && call->work.status == STATUS_OK) prepared->box = box;
    return box;
}

/* ---- results ---- */

enum status spatial_set_result_bytes(struct spatial_call *call, struct slice bytes,
                                     struct value *out) {
    *out = value_null();
    if (call->work.status == STATUS_OK &&
        function_fits_packet(call->expr, call->context, bytes.size))
        *out = function_text_result(call->expr, bytes);
    return spatial_status(call);
}

enum status spatial_set_result(struct spatial_call *call, const struct geometry *geometry,
                               uint32_t srid, struct value *out) {
    return spatial_set_result_bytes(call, geometry_encode(&call->work, geometry, srid), out);
}

enum status spatial_set_result_in_degrees(struct spatial_call *call,
                                          const struct geometry *geometry, struct value *out) {
    const struct srs *srs = call->values[0].srs;
    if (has_other_angles(srs)) {
        const struct geometry_paths paths = geometry_flatten(&call->work, geometry);
        scale(&call->work, &paths, 1 / srs->unit);
    }
    return spatial_set_result(call, geometry, srs->srid, out);
}

enum status spatial_set_number(const struct spatial_call *call, double number, const char *what,
                               struct value *out) {
    if (call->work.status != STATUS_OK) return spatial_status(call);
    if (!isfinite(number)) return spatial_out_of_range(call, what);
    *out = value_of_double(number);
    return STATUS_OK;
}

enum status spatial_set_length(const struct spatial_call *call, double length, uint32_t unit_arg,
                               struct value *out) {
    const char *what = unit_arg == 1 ? "Length" : "Distance";
    if (unit_arg >= call->expr->arg_count) return spatial_set_number(call, length, what, out);
    struct diagnostics *diagnostics = call->context->diagnostics;
    const struct srs *srs = call->values[0].srs;
    const struct slice unit = call->in.args[unit_arg].text;
    const double from = srs_is_geographic(srs) ? 1 : srs->unit, to = srs_unit_metres(unit);
    if (srs->kind == SRS_CARTESIAN)
        return diagnostics_error(diagnostics, ER_GEOMETRY_IN_UNKNOWN_LENGTH_UNIT,
                                 spatial_name(call), expr_text_shown(call->context->arena, unit));
    if (to == 0)
        return diagnostics_error(diagnostics, ER_UNIT_NOT_FOUND,
                                 expr_text_shown(call->context->arena, unit));
    return spatial_set_number(call, length * (from / to), what, out); /* This rounds as in MySQL. */
}

enum status spatial_collect(struct spatial_call *call, struct value *const *rows, uint32_t count,
                            struct value *out) {
    struct spatial_value *whole = &call->values[0], part;
    struct geometry *parts = geometry_allocate(&call->work, count, sizeof *parts);
    uint8_t type = GEOMETRY_MULTIPOINT;
    for (uint32_t i = 0; i < count && geometry_step(&call->work); i++) {
        enum status status = spatial_decode(call, rows[i], &part);
        if (status != STATUS_OK) return status;
        if (i == 0) *whole = part;
        if (part.srid != whole->srid)
            return diagnostics_error(call->context->diagnostics, ER_GIS_DIFFERENT_SRIDS_AGGREGATION,
                                     spatial_name(call), whole->srid, part.srid);
        status = check_system(call, &part, 'g');
        if (status != STATUS_OK) return status;
        measure_orient(&call->work, part.srs, &part.paths);
        parts[i] = part.geometry;
        while (!geometry_type_accepts(geometry_type_of_parts(type), parts[i].type))
            type = i == 0 ? type + 1 : GEOMETRY_COLLECTION;
    }
    whole->geometry = (struct geometry){.type = type, .count = count, .parts = parts};
    const enum status status = spatial_finish(call, whole);
    return status == STATUS_OK ? spatial_set_result(call, &whole->geometry, whole->srid, out)
                               : status;
}

void spatial_set_type(struct function_call *call, enum geometry_type type) {
    function_type_bytes(call, UINT32_MAX);
    call->expr->type = column_type_spatial(type);
}

enum status spatial_refuse_args(const struct function_call *call) {
    const struct expr *expr = call->expr;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if ((expr->args[i]->type.flags & (COLUMN_SPATIAL | COLUMN_VECTOR)) == 0) continue;
        const char *name = expr->kind == EXPR_CALL ? function_name_lower(expr, call->arena)
                                                   : coerce_operation(expr);
        name += strspn(name, " "); /* an arithmetic operator has spaces around it */
        return diagnostics_error(call->diagnostics, ER_WRONG_ARGUMENTS,
                                 arena_text(call->arena, slice_of(name, strcspn(name, " "))));
    }
    return STATUS_OK;
}

enum status spatial_resolve(struct function_call *call) {
    spatial_set_type(call, GEOMETRY_ANY);
    return STATUS_OK;
}
