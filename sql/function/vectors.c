/* vectors.c: the vector functions of MySQL 9.
 *
 * They take any binary string that is a vector (row/type/vector.h), whatever its column type is.
 */
#include "row/type/distance.h"
#include "sql/expr/in_set.h"
#include "sql/function/private.h"

#define ELEMENT_CHARS_MAX 16 /* MySQL derives the length of a vector's text from this. */
#define SHOWN_BYTES_MAX   32 /* An error shows this much of a text with too many elements. */

static enum status report_invalid(struct eval_context *context, struct slice bytes) {
    return diagnostics_error(
        context->diagnostics, ER_TO_VECTOR_CONVERSION,
        arena_text(context->arena, slice_part(bytes, 0, MYSQL_ERROR_TEXT_MAX)));
}

static enum status eval_to_vector(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    const struct slice text = in.args[0].text;
    struct buffer vector = buffer_of(context->arena);
    status = vector_from_text(text, &vector);
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error(
            context->diagnostics, ER_DATA_OUT_OF_RANGE,
            arena_printf(context->arena, "%.*s... ", SHOWN_BYTES_MAX, (const char *)text.data),
            "to_vector");
    if (status != STATUS_OK) return report_invalid(context, text);
    *out = function_text_result(expr, buffer_slice(&vector));
    return function_count(context, CHAR_WORK * text.size);
}

static enum status read_vector(const struct expr *expr, struct eval_context *context,
                               struct function_input *in, struct value *out) {
    const enum status status = function_read(expr, context, "t", in, out);
    if (status != STATUS_OK || in->is_null) return status;
    const struct slice bytes = in->args[0].text;
    if (!vector_may_be(&in->args[0].value) || !vector_is_valid(bytes))
        return report_invalid(context, bytes);
    return function_count(context, bytes.size / VECTOR_ELEMENT_SIZE);
}

static enum status eval_from_vector(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    const enum status status = read_vector(expr, context, &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct buffer text = buffer_of(context->arena);
    vector_to_text(in.args[0].text, &text);
    *out = function_text_result(expr, buffer_slice(&text));
    return function_count(context, CHAR_WORK * text.size);
}

static enum status eval_dimension(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    const enum status status = read_vector(expr, context, &in, out);
    if (status == STATUS_OK && !in.is_null)
        *out = value_of_int((int64_t)(in.args[0].text.size / VECTOR_ELEMENT_SIZE));
    return status;
}

static enum status eval_distance(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct value args[3];
    for (uint32_t i = 0; i < ARRAY_COUNT(args); i++) {
        /* Parsing the text of a vector costs as much as hundreds of distances. */
        const enum status status = in_sets_eval_once(expr->args[i], context, &args[i]);
        if (status != STATUS_OK) return status;
    }
    const enum status status = distance_compute(&args[0], &args[1], &args[2], out);
    return status == STATUS_OK ? function_count(context, distance_work(&args[0]))
                               : diagnostics_status(context->diagnostics, status);
}

/* ---- types ---- */

static bool is_vector_arg(const struct function *function, uint32_t place) {
    return function->eval != eval_to_vector && place < 2;
}

bool function_vector_takes(const struct function *function, struct expr *const *args,
                           uint32_t count) {
    if (count != function->args_min) return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct column_type *type = &args[i]->type;
        if (type->kind == COLUMN_NULL || coerce_is_bit_literal(args[i])) continue;
        if (!column_kind_is_string(type->kind) || column_type_is_spatial(type)) return false;
        /* A driver may send bytes as text, which is also the type of a variable that is NULL. */
        const bool is_bytes = type->collation == COLLATION_BINARY ||
                              args[i]->kind == EXPR_PARAMETER || args[i]->kind == EXPR_VARIABLE;
        if (is_vector_arg(function, i) && !is_bytes) return false;
    }
    return true;
}

static enum status resolve_args(struct function_call *call, const char *name) {
    struct expr *expr = call->expr;
    if (!function_vector_takes(expr->function, expr->args, expr->arg_count))
        return diagnostics_error(call->diagnostics, ER_WRONG_ARGUMENTS, name);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if (coerce_is_bit_literal(expr->args[i]))
            expr->args[i] = coerce_text(call->arena, expr->args[i], COLLATION_BINARY);
        if (is_vector_arg(expr->function, i)) function_bytes(call, i, 1);
    }
    return STATUS_OK;
}

static enum status resolve_to_vector(struct function_call *call) {
    function_type_bytes(call, VECTOR_SIZE_MAX);
    call->expr->type = column_type_vector(0);
    return resolve_args(call, "to_vector");
}

static enum status resolve_from_vector(struct function_call *call) {
    function_type_ascii(call, VECTOR_DIMENSION_COUNT_MAX * ELEMENT_CHARS_MAX);
    return resolve_args(call, "from_vector");
}

static enum status resolve_dimension(struct function_call *call) {
    function_type_int(call, 10);
    return resolve_args(call, "vector_dim");
}

static enum status resolve_distance(struct function_call *call) {
    const enum status status = resolve_args(call, "distance");
    if (status != STATUS_OK) return status;
    const struct expr *metric = call->expr->args[2];
    if (metric->kind == EXPR_CONSTANT && metric->value.kind == VALUE_STRING &&
        distance_metric_of(value_slice(&metric->value)) == DISTANCE_UNKNOWN)
        return diagnostics_status(call->diagnostics, STATUS_NO_DISTANCE);
    return function_resolve_double(call);
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("DISTANCE", 3, 3, "bbb", NULLABLE, resolve_distance, eval_distance,
                  .kind = PROGRAM_DISTANCE),
    PURE_FUNCTION("FROM_VECTOR", 1, 1, "b", NULLABLE, resolve_from_vector, eval_from_vector),
    PURE_FUNCTION("STRING_TO_VECTOR", 1, 1, "s", NULLABLE, resolve_to_vector, eval_to_vector),
    PURE_FUNCTION("TO_VECTOR", 1, 1, "s", NULLABLE, resolve_to_vector, eval_to_vector),
    PURE_FUNCTION("VECTOR_DIM", 1, 1, "b", NULLABLE, resolve_dimension, eval_dimension),
    PURE_FUNCTION("VECTOR_DISTANCE", 3, 3, "bbb", NULLABLE, resolve_distance, eval_distance,
                  .kind = PROGRAM_DISTANCE),
    PURE_FUNCTION("VECTOR_TO_STRING", 1, 1, "b", NULLABLE, resolve_from_vector, eval_from_vector),
};
const struct function_list function_vectors = {functions, ARRAY_COUNT(functions)};

bool function_is_of_vectors(const struct function *function) {
    for (size_t i = 0; i < ARRAY_COUNT(functions); i++)
        if (function == &functions[i]) return true;
    return false;
}
