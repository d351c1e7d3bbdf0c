/* spatial_formats.c: the functions that read and write WKT, WKB and GeoJSON.
 *
 * Most geographic systems have the latitude as their first axis, but values store the longitude
 * first. WKT and WKB therefore swap the axes, unless the option axis-order says otherwise. GeoJSON
 * always has the longitude first.
 */
#include "sql/expr/geometry/geojson.h"
#include "sql/expr/json/args.h"
#include "sql/function/private.h"

#define OPTIONS_BYTES_MAX 1024

/* ---- the option axis-order ---- */

static struct slice trimmed(struct slice text) {
    while (text.size > 0 && text.data[0] <= ' ') text = slice_part(text, 1, text.size);
    while (text.size > 0 && text.data[text.size - 1] <= ' ') text.size--;
    return text;
}

/* Returns the trimmed text before the first separator, and advances *text_io past that separator.
 */
static struct slice split(struct slice *text_io, uint8_t separator) {
    size_t size = 0;
    while (size < text_io->size && text_io->data[size] != separator) size++;
    struct slice head = slice_part(*text_io, 0, size);
    *text_io = slice_part(*text_io, MIN(size + 1, text_io->size), text_io->size);
    return trimmed(head);
}

/* Parses the options string in argument number `arg`, if the call has one. Sets *swaps_out to
 * whether the external format has its axes in the opposite order from the stored value. */
static enum status read_axis_order(struct spatial_call *call, uint32_t arg, bool *swaps_out) {
    struct diagnostics *diagnostics = call->context->diagnostics;
    struct arena *arena = call->context->arena;
    struct slice rest = arg < call->expr->arg_count ? call->in.args[arg].text : SLICE_EMPTY;
    const struct srs *srs = call->values[0].srs;
    *swaps_out = srs != NULL && srs->is_latitude_first;
    if (rest.size > OPTIONS_BYTES_MAX)
        return diagnostics_error(diagnostics, ER_WRONG_ARGUMENTS, spatial_name(call));
    rest = trimmed(rest);
    for (struct slice list = rest; list.size > 0;) {
        const struct slice pair = split(&list, ',');
        if (pair.size > 0 && (pair.data[0] == '=' || pair.data[pair.size - 1] == '='))
            return diagnostics_error(diagnostics,
                                     pair.data[0] == '=' ? ER_INVALID_OPTION_START_CHARACTER
                                                         : ER_INVALID_OPTION_END_CHARACTER,
                                     spatial_name(call), '=');
    }
    for (bool is_first = true; rest.size > 0; is_first = false) {
        const struct slice pair = split(&rest, ',');
        struct slice value = pair, key = split(&value, '=');
        value = trimmed(value);
        if (key.size == 0 || value.size == 0)
            return diagnostics_error(diagnostics, ER_INVALID_OPTION_KEY_VALUE_PAIR,
                                     arena_text(arena, pair), '=', spatial_name(call));
        if (!slice_equal_nocase(key, SLICE_LITERAL("axis-order")))
            return diagnostics_error(diagnostics, ER_INVALID_OPTION_KEY, arena_text(arena, key),
                                     spatial_name(call));
        if (!is_first)
            return diagnostics_error(diagnostics, ER_DUPLICATE_OPTION_KEY, "axis-order",
                                     spatial_name(call));
        if (slice_equal_nocase(value, SLICE_LITERAL("long-lat")))
            *swaps_out = false;
        else if (slice_equal_nocase(value, SLICE_LITERAL("lat-long")))
            *swaps_out = srs_is_geographic(srs);
        else if (!slice_equal_nocase(value, SLICE_LITERAL("srid-defined")))
            return diagnostics_error(diagnostics, ER_INVALID_OPTION_VALUE, arena_text(arena, value),
                                     "axis-order", spatial_name(call));
    }
    return STATUS_OK;
}

/* ---- from WKT and WKB ---- */

static enum status resolve_from_wkb(struct function_call *call) {
    function_bytes(call, 0, 1);
    return spatial_resolve(call);
}

enum format { FORMAT_WKT, FORMAT_WKB };

/* Evaluates a function such as ST_PolyFromText, whose variant is the type that it accepts. */
static enum status eval_from(struct spatial_call *call, enum format format, struct value *out) {
    struct spatial_value *made = &call->values[0];
    bool swaps = false;
    enum status status = spatial_read_args(call, "tit", out);
    if (status != STATUS_OK || call->in.is_null) return status;
    status = spatial_set_srid(call, call->expr->arg_count > 1 ? call->in.args[1].i : 0, made);
    if (status == STATUS_OK) status = read_axis_order(call, 2, &swaps);
    if (status != STATUS_OK) return status;
    struct slice input = call->in.args[0].text;
    bool is_read = format == FORMAT_WKT ? geometry_read_wkt(&call->work, input, &made->geometry)
                                        : geometry_read_wkb(&call->work, input, &made->geometry);
    status = is_read ? spatial_finish(call, made) : spatial_invalid(call);
    if (status != STATUS_OK) return status;
    if (!geometry_type_accepts(call->expr->function->variant, made->geometry.type))
        return spatial_wrong_type(call, format == FORMAT_WKT ? "WKT" : "WKB", made->geometry.type);
    if (swaps) geometry_swap_axes(&call->work, &made->paths);
    status = spatial_check_range(call, made, SPATIAL_BUILT);
    return status == STATUS_OK ? spatial_set_result(call, &made->geometry, made->srid, out)
                               : status;
}

static enum status eval_from_wkt(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return eval_from(&call, FORMAT_WKT, out);
}

static enum status eval_from_wkb(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return eval_from(&call, FORMAT_WKB, out);
}

/* ---- to WKT and WKB ---- */

static enum status resolve_as_wkt(struct function_call *call) {
    function_type_ascii(call, UINT32_MAX / 4);
    return STATUS_OK;
}

static enum status resolve_as_wkb(struct function_call *call) {
    function_type_bytes(call, UINT32_MAX);
    return STATUS_OK;
}

static enum status eval_as(struct spatial_call *call, enum format format, struct value *out) {
    const struct spatial_value *given = &call->values[0];
    bool swaps;
    enum status status = spatial_read_args(call, "at", out);
    if (status != STATUS_OK || call->in.is_null) return status;
    status = read_axis_order(call, 1, &swaps);
    if (status != STATUS_OK) return status;
    if (given->srs == NULL)
        diagnostics_warn(call->context->diagnostics, CONDITION_WARNING,
                         ER_WARN_SRS_NOT_FOUND_AXIS_ORDER, (unsigned)given->srid);
    if (swaps) geometry_swap_axes(&call->work, &given->paths);
    if (format == FORMAT_WKT)
        return spatial_set_result_bytes(call, geometry_write_wkt(&call->work, &given->geometry),
                                        out);
    struct slice bytes = geometry_encode(&call->work, &given->geometry, given->srid);
    if (call->work.status != STATUS_OK) return spatial_status(call);
    return spatial_set_result_bytes(call, slice_part(bytes, GEOMETRY_SRID_BYTES, bytes.size), out);
}

static enum status eval_as_wkt(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return eval_as(&call, FORMAT_WKT, out);
}

static enum status eval_as_wkb(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    return eval_as(&call, FORMAT_WKB, out);
}

/* ---- GeoJSON ---- */

/* The second argument of ST_GeomFromGeoJSON says how to treat a third coordinate. The value 1
 * rejects it, and the values 2 to 4 discard it. */
#define DIMENSIONS_REFUSED    1
#define DIMENSIONS_OPTION_MAX 4

static enum status refuse_number(const struct spatial_call *call, const char *what,
                                 int64_t number) {
    return diagnostics_error(call->context->diagnostics, ER_WRONG_VALUE_FOR_TYPE, what,
                             arena_printf(call->context->arena, "%lld", (long long)number),
                             spatial_name(call));
}

static enum status eval_as_geojson(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct json document;
    enum status status = spatial_read_args(&call, "ai", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    int64_t digits = expr->arg_count > 1 ? call.in.args[1].i : GEOJSON_DIGITS_MAX;
    int64_t options = expr->arg_count > 2 ? call.in.args[2].i : 0;
    if (digits < 0 || digits > GEOJSON_DIGITS_MAX)
        return refuse_number(&call, "max decimal digits", digits);
    if (options < 0 || options > GEOJSON_OPTIONS_MAX)
        return refuse_number(&call, "options", options);
    const struct geojson_format format = {(uint32_t)digits, (uint32_t)options};
    status = geojson_write(&call, &call.values[0], format, &document);
    return status == STATUS_OK ? json_set_result(&document, context, out) : status;
}

static enum status eval_from_geojson(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct spatial_value *made = &call.values[0];
    struct json document;
    enum status status = spatial_read_args(&call, "vi", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    int64_t option = expr->arg_count > 1 ? call.in.args[1].i : DIMENSIONS_REFUSED;
    if (option < DIMENSIONS_REFUSED || option > DIMENSIONS_OPTION_MAX)
        return refuse_number(&call, "option", option);
    struct geojson_reader reader = {&call, option != DIMENSIONS_REFUSED, SRID_WGS84,
                                    expr->arg_count > 2};
    status = json_document_of(expr, context, 0, &call.in.args[0].value, &document);
    if (status != STATUS_OK || document.kind == JSON_NULL) return status;
    status = geojson_read(&reader, &document, &made->geometry);
    if (status != STATUS_OK || made->geometry.type == GEOMETRY_ANY) return status;
    status = spatial_set_srid(&call, expr->arg_count > 2 ? call.in.args[2].i : reader.srid, made);
    if (status == STATUS_OK) status = spatial_finish(&call, made);
    if (status == STATUS_OK) status = spatial_check_range(&call, made, SPATIAL_BUILT);
    return status == STATUS_OK ? spatial_set_result(&call, &made->geometry, made->srid, out)
                               : status;
}

static const struct function functions[] = {
    SPATIAL_FUNCTION("ST_ASBINARY", 1, 2, "gs", resolve_as_wkb, eval_as_wkb),
    SPATIAL_FUNCTION("ST_ASGEOJSON", 1, 3, "gii", json_resolve, eval_as_geojson),
    SPATIAL_FUNCTION("ST_ASTEXT", 1, 2, "gs", resolve_as_wkt, eval_as_wkt),
    SPATIAL_FUNCTION("ST_ASWKB", 1, 2, "gs", resolve_as_wkb, eval_as_wkb),
    SPATIAL_FUNCTION("ST_ASWKT", 1, 2, "gs", resolve_as_wkt, eval_as_wkt),
    SPATIAL_FUNCTION("ST_GEOMCOLLFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("ST_GEOMCOLLFROMTXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("ST_GEOMCOLLFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("ST_GEOMETRYCOLLECTIONFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("ST_GEOMETRYCOLLECTIONFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_COLLECTION),
    SPATIAL_FUNCTION("ST_GEOMETRYFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt),
    SPATIAL_FUNCTION("ST_GEOMETRYFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb),
    SPATIAL_FUNCTION("ST_GEOMFROMGEOJSON", 1, 3, "jii", spatial_resolve, eval_from_geojson),
    SPATIAL_FUNCTION("ST_GEOMFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt),
    SPATIAL_FUNCTION("ST_GEOMFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb),
    SPATIAL_FUNCTION("ST_LINEFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_LINESTRING),
    SPATIAL_FUNCTION("ST_LINEFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_LINESTRING),
    SPATIAL_FUNCTION("ST_LINESTRINGFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_LINESTRING),
    SPATIAL_FUNCTION("ST_LINESTRINGFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_LINESTRING),
    SPATIAL_FUNCTION("ST_MLINEFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTILINESTRING),
    SPATIAL_FUNCTION("ST_MLINEFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTILINESTRING),
    SPATIAL_FUNCTION("ST_MPOINTFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTIPOINT),
    SPATIAL_FUNCTION("ST_MPOINTFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTIPOINT),
    SPATIAL_FUNCTION("ST_MPOLYFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTIPOLYGON),
    SPATIAL_FUNCTION("ST_MPOLYFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTIPOLYGON),
    SPATIAL_FUNCTION("ST_MULTILINESTRINGFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTILINESTRING),
    SPATIAL_FUNCTION("ST_MULTILINESTRINGFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTILINESTRING),
    SPATIAL_FUNCTION("ST_MULTIPOINTFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTIPOINT),
    SPATIAL_FUNCTION("ST_MULTIPOINTFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTIPOINT),
    SPATIAL_FUNCTION("ST_MULTIPOLYGONFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_MULTIPOLYGON),
    SPATIAL_FUNCTION("ST_MULTIPOLYGONFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_MULTIPOLYGON),
    SPATIAL_FUNCTION("ST_POINTFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_POINT),
    SPATIAL_FUNCTION("ST_POINTFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_POINT),
    SPATIAL_FUNCTION("ST_POLYFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_POLYGON),
    SPATIAL_FUNCTION("ST_POLYFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_POLYGON),
    SPATIAL_FUNCTION("ST_POLYGONFROMTEXT", 1, 3, "sis", spatial_resolve, eval_from_wkt,
                     .variant = GEOMETRY_POLYGON),
    SPATIAL_FUNCTION("ST_POLYGONFROMWKB", 1, 3, "sis", resolve_from_wkb, eval_from_wkb,
                     .variant = GEOMETRY_POLYGON),
};
const struct function_list function_spatial_formats = {functions, ARRAY_COUNT(functions)};
