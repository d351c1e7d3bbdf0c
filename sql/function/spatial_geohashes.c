/* spatial_geohashes.c: the functions that encode and decode geohashes (Niemeyer, 2008).
 *
 * Each bit of a geohash halves a cell, alternately in longitude and in latitude.
 */
#include <float.h>
#include <math.h>

#include "sql/expr/geometry/args.h"
#include "sql/function/private.h"

#define DIGIT_BITS         5
#define ENCODED_DIGITS_MAX 100
#define DECODED_DIGITS_MAX 433 /* Later digits cannot change a double, and MySQL ignores them. */

static const char digits[] = "0123456789bcdefghjkmnpqrstuvwxyz";

/* Accepts NULL, a character string, and the kinds for which `accepts` is true. */
static enum status check_type(const struct function_call *call, uint32_t index, const char *name,
                              bool (*accepts)(uint8_t kind)) {
    const struct expr *arg = call->expr->args[index];
    if (arg->type.kind == COLUMN_NULL || arg->kind == EXPR_VARIABLE || accepts(arg->type.kind) ||
        (coerce_is_text(arg) && !coerce_is_bytes(arg)))
        return STATUS_OK;
    return diagnostics_error(call->diagnostics, ER_INCORRECT_TYPE, name,
                             function_name_lower(call->expr, call->arena));
}

/* ---- encoding ---- */

static enum status resolve_encode(struct function_call *call) {
    const uint32_t last = call->expr->arg_count - 1;
    function_type_ascii(call, ENCODED_DIGITS_MAX);
    enum status status = last == 1 ? check_type(call, 0, "point", column_kind_is_string)
                                   : check_type(call, 0, "longitude", column_kind_is_numeric);
    if (status == STATUS_OK && last == 2)
        status = check_type(call, 1, "latitude", column_kind_is_numeric);
    if (status != STATUS_OK) return status;
    return check_type(call, last, "geohash max length", column_kind_is_integer);
}

static enum status encode(struct spatial_call *call, struct coordinate point, struct value *out) {
    const int64_t length = call->in.args[call->expr->arg_count - 1].i;
    if (fabs(point.x) > 180) return spatial_out_of_range(call, "longitude");
    if (fabs(point.y) > 90) return spatial_out_of_range(call, "latitude");
    if (length < 1 || length > ENCODED_DIGITS_MAX)
        return spatial_out_of_range(call, "max geohash length");
    double low[] = {-180, -90}, high[] = {180, 90};
    struct buffer hash = buffer_of(call->work.arena);
    while (hash.size < (size_t)length) {
        unsigned digit = 0;
        for (size_t i = hash.size; i < hash.size + DIGIT_BITS; i++) {
            const double middle = (low[i % 2] + high[i % 2]) / 2;
            const bool is_above = (i % 2 == 0 ? point.x : point.y) >= middle;
            (is_above ? low : high)[i % 2] = middle;
            digit = 2 * digit + is_above;
        }
        buffer_append_byte(&hash, (uint8_t)digits[digit]);
        if (low[0] + high[0] == 2 * point.x && low[1] + high[1] == 2 * point.y) break;
    }
    return spatial_set_result_bytes(call, buffer_slice(&hash), out);
}

static enum status eval_encode(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct spatial_value *given = &call.values[0];
    enum status status = spatial_read_args(&call, expr->arg_count == 2 ? "ki" : "ddi", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (expr->arg_count == 3)
        return encode(&call, (struct coordinate){call.in.args[0].d, call.in.args[1].d}, out);
    if (given->geometry.type != GEOMETRY_POINT)
        return diagnostics_error(context->diagnostics, ER_INCORRECT_TYPE, "point",
                                 spatial_name(&call));
    if (given->srid != 0 && given->srid != SRID_WGS84)
        return diagnostics_error(context->diagnostics, ER_ONLY_IMPLEMENTED_FOR_SRID_0_AND_4326,
                                 spatial_name(&call));
    return encode(&call, given->geometry.points[0], out);
}

/* ---- decoding ---- */

/* The extent of a cell along one axis. */
struct span {
    double middle, radius;
};

static void halve(struct span *span, unsigned bit) {
    span->radius /= 2;
    span->middle += bit != 0 ? span->radius : -span->radius;
}

/* Rounds the middle to the decimal places that the span's width justifies, but not out of it. */
static double rounded_middle(struct span span) {
    for (int places = 0; places <= DBL_DIG; places++) {
        const double power = pow(10, places), rounded = rint(span.middle * power) / power;
        if (2 * span.radius * power > 0.1 && rounded >= span.middle - span.radius &&
            rounded <= span.middle + span.radius)
            return rounded + 0.0; /* The sum is never -0. */
    }
    const double power = pow(10, DBL_DIG + 1), rounded = rint(span.middle * power) / power;
    return fabs(rounded - span.middle) <= span.radius ? rounded + 0.0 : span.middle;
}

static bool decode(struct slice hash, struct coordinate *out) {
    struct span cell[] = {{0, 180}, {0, 90}};
    for (size_t i = 0; i < hash.size && i < DECODED_DIGITS_MAX; i++) {
        const uint8_t byte = hash.data[i];
        const char *digit =
            memchr(digits, byte >= 'A' ? byte | ('a' - 'A') : byte, sizeof digits - 1);
        if (digit == NULL) return false;
        for (unsigned bit = DIGIT_BITS; bit-- > 0;)
            halve(&cell[(i + bit) % 2], (unsigned)(digit - digits) >> bit & 1);
    }
    *out = (struct coordinate){rounded_middle(cell[0]), rounded_middle(cell[1])};
    return hash.size > 0;
}

enum { DECODES_LONGITUDE, DECODES_LATITUDE };

static enum status resolve_decode(struct function_call *call) {
    const enum status status = check_type(call, 0, "geohash", column_kind_is_text);
    if (status != STATUS_OK) return status;
    if (call->expr->arg_count == 1) return function_resolve_double(call);
    spatial_set_type(call, GEOMETRY_POINT);
    return check_type(call, 1, "SRID", column_kind_is_integer);
}

static enum status eval_decode(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    struct coordinate point;
    enum status status = spatial_read_args(&call, "ti", out);
    if (status != STATUS_OK || call.in.is_null) return status;
    if (expr->arg_count == 2) status = spatial_set_srid(&call, call.in.args[1].i, &call.values[0]);
    if (status != STATUS_OK) return status;
    if (!decode(call.in.args[0].text, &point))
        return diagnostics_error(context->diagnostics, ER_WRONG_VALUE_FOR_TYPE, "geohash",
                                 expr_text_shown(context->arena, call.in.args[0].text),
                                 spatial_name(&call));
    const struct geometry made = {.type = GEOMETRY_POINT, .count = 1, .points = &point};
    if (expr->arg_count == 2) return spatial_set_result(&call, &made, call.values[0].srid, out);
    *out = value_of_double(expr->function->variant == DECODES_LATITUDE ? point.y : point.x);
    return STATUS_OK;
}

static const struct function functions[] = {
    SPATIAL_FUNCTION("ST_GEOHASH", 2, 3, "sss", resolve_encode, eval_encode),
    SPATIAL_FUNCTION("ST_LATFROMGEOHASH", 1, 1, "s", resolve_decode, eval_decode,
                     .variant = DECODES_LATITUDE),
    SPATIAL_FUNCTION("ST_LONGFROMGEOHASH", 1, 1, "s", resolve_decode, eval_decode,
                     .variant = DECODES_LONGITUDE),
    SPATIAL_FUNCTION("ST_POINTFROMGEOHASH", 2, 2, "si", resolve_decode, eval_decode),
};
const struct function_list function_spatial_geohashes = {functions, ARRAY_COUNT(functions)};
