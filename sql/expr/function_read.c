/* function_read.c: argument reading, result types and yielding string helpers for functions.
 *
 * Most functions take a few strings and integers, and return NULL if any of them is NULL.
 * function_read does all of that from a shape such as "tii". Functions that skip arguments, or take
 * any number of them, read them one at a time.
 */
#include "sql/expr/function_read.h"

#include "base/meter.h"
#include "base/yielding_copy.h"
#include "row/text/substring.h"

static enum status arg_convert(const struct expr *source, struct eval_context *context, char shape,
                               struct function_arg *arg) {
    switch (shape) {
    case 't':
        arg->value = expr_rounded_value(source, &arg->value, context->arena);
        return function_text(context, &arg->value, &arg->text);
    case 'i': return operand_to_int(source, context, &arg->value, &arg->i);
    case 'd': return operand_to_double(source, context, &arg->value, &arg->d);
    default: return STATUS_OK;
    }
}

enum status function_read(const struct expr *expr, struct eval_context *context, const char *shape,
                          struct function_input *input, struct value *out) {
    struct value values[FUNCTION_READ_MAX];
    CHECK(expr->arg_count <= FUNCTION_READ_MAX);
    *out = value_null();
    bool has_null = false;
    enum status status = function_args(expr, context, values, &has_null);
    bool takes_null = (expr->function->flags & FUNCTION_TAKES_NULL) != 0;
    input->is_null = has_null && !takes_null;
    for (uint32_t i = 0; i < expr->arg_count && status == STATUS_OK && !input->is_null; i++) {
        input->args[i].value = values[i];
        if (!value_is_null(&values[i]))
            status = arg_convert(expr->args[i], context, *shape, &input->args[i]);
        if (shape[1] != '\0') shape++;
    }
    return status;
}

enum status function_read_text(const struct expr *arg, struct eval_context *context,
                               struct slice *out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(arg, context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    *out = SLICE_EMPTY;
    value = expr_rounded_value(arg, &value, context->arena);
    return *is_null_out ? STATUS_OK : function_text(context, &value, out);
}

enum status function_read_int(const struct expr *arg, struct eval_context *context, int64_t *out,
                              bool *is_null_out) {
    struct value value;
    enum status status = expr_eval(arg, context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    *out = 0;
    return *is_null_out ? STATUS_OK : operand_to_int(arg, context, &value, out);
}

const char *function_name_lower(const struct expr *expr, struct arena *arena) {
    return function_lower_case(expr->function, arena);
}

enum status function_report_bad_string(const struct expr *expr, struct eval_context *context,
                                       struct slice text) {
    return expr_warn_or_fail(context, ER_WRONG_VALUE_FOR_TYPE, "string",
                             expr_text_shown(context->arena, text),
                             function_name_lower(expr, context->arena));
}

bool function_fits_packet(const struct expr *expr, struct eval_context *context, uint64_t bytes) {
    uint64_t bytes_max = MIN(context->packet_bytes_max, (uint64_t)UINT32_MAX);
    if (bytes <= bytes_max) meter_await_room(context->arena->source, context->waiter, bytes);
    if (bytes <= bytes_max && arena_has_room(context->arena, bytes)) return true;
    /* An error stays in the diagnostics, where exec_has_deferred_error finds it. */
    if (bytes <= bytes_max) {
        (void)!diagnostics_over_budget(context->diagnostics);
        return false;
    }
    (void)!expr_warn_or_fail(context, ER_WARN_ALLOWED_PACKET_OVERFLOWED,
                             function_name_lower(expr, context->arena), (long)bytes_max);
    return false;
}

enum status function_count(struct eval_context *context, uint64_t work) {
    waiter_count(context->waiter, work);
    const bool must_stop = waiter_must_stop(context->waiter) || arena_over_budget(context->arena);
    return must_stop ? expr_yield(context) : STATUS_OK;
}

enum status function_fill(struct eval_context *context, uint8_t *memory, size_t size,
                          struct slice text) {
    size_t done = MIN(text.size, size);
    yielding_copy(context->waiter, memory, slice_part(text, 0, done));
    /* The filled part is copied onto the rest, from the place at which the pattern continues. */
    for (size_t more; done < size; done += more) {
        const size_t from = done % text.size;
        more = MIN(MIN(done - from, size - done), YIELDING_COPY_CHUNK_BYTES);
        memcpy(memory + done, memory + from, more);
        enum status status =
            function_count(context, more / (YIELDING_COPY_CHUNK_BYTES / WAIT_TURN_BYTES));
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

struct slice function_piece(struct eval_context *context, uint8_t charset, struct slice text,
                            size_t *at) {
    if (*at > 0 && *at < text.size) expr_yield_now(context);
    struct slice piece = charset_piece(charset, text, *at, WAIT_TURN_BYTES);
    *at += piece.size;
    return piece;
}

size_t function_length(struct eval_context *context, uint8_t charset, struct slice text) {
    return substring_length(&(struct text){text, charset, context->waiter});
}

size_t function_offset(struct eval_context *context, uint8_t charset, struct slice text,
                       uint64_t chars) {
    return substring_skip(&(struct text){text, charset, context->waiter}, 0, chars);
}

size_t function_find_bytes(struct eval_context *context, struct slice text, struct slice what) {
    if (text.size < what.size) return SIZE_MAX;
    for (size_t at = 0; what.size <= SEARCH_BYTES_SHORT; at += WAIT_TURN_BYTES) {
        const struct slice piece = slice_part(text, at, WAIT_TURN_BYTES + what.size);
        const uint8_t *found = memmem(piece.data, piece.size, what.data, what.size);
        if (found != NULL) return (size_t)(found - text.data);
        if (at + piece.size == text.size) return SIZE_MAX;
        expr_yield_now(context);
    }
    struct collation_search search;
    enum status status;
    size_t place;
    collation_search_open(&search, COLLATION_BINARY, text, what);
    search.waiter = context->waiter;
    while ((status = collation_search_step(&search, &place)) == STATUS_BUSY)
        expr_yield_now(context);
    return status == STATUS_OK ? place : SIZE_MAX;
}

uint8_t function_charset(const struct expr *expr) { return collation_charset(expr->collation)->id; }

size_t function_char_size(uint8_t charset, struct slice text) {
    return text.size == 0 ? 0 : charset_offset(charset, text, 1);
}

bool function_constant_int(const struct expr *arg, int64_t *out) {
    if (arg->kind != EXPR_CONSTANT || value_is_null(&arg->value)) return false;
    *out = operand_to_int_quiet(&arg->value);
    return true;
}

void function_type_derived(struct function_call *call, uint64_t length_chars) {
    call->expr->type = coerce_text_type(length_chars, call->expr->collation);
}

void function_type_ascii(struct function_call *call, uint64_t length_chars) {
    function_set_text(call, length_chars, call->connection_collation, COERCE_LITERAL);
}

void function_type_bytes(struct function_call *call, uint64_t length) {
    function_set_text(call, length, COLLATION_BINARY, COERCE_LITERAL);
}

void function_type_int(struct function_call *call, uint32_t digits) {
    call->expr->type = column_type_bigint(0);
    call->expr->type.length = digits;
    call->expr->coercibility = COERCE_NUMERIC;
}

void function_texts(struct function_call *call, uint32_t from, uint32_t count) {
    struct expr *expr = call->expr;
    for (uint32_t i = from; i < from + count; i++) {
        const struct expr *arg = expr->args[i];
        uint16_t collation =
            arg->type.member_count > 0 ? arg->type.collation : call->connection_collation;
        if (!coerce_is_text(arg))
            expr->args[i] = coerce_text(call->arena, expr->args[i], collation);
    }
}

void function_bytes(struct function_call *call, uint32_t from, uint32_t count) {
    for (uint32_t i = from; i < from + count; i++) {
        struct expr **arg = &call->expr->args[i];
        bool is_text = coerce_is_text(*arg) || (*arg)->type.member_count > 0;
        if (!is_text) { /* Numbers print as ASCII, even if the connection uses ucs2. */
            *arg = coerce_text(call->arena, *arg, COLLATION_UTF8MB4_BIN);
            continue;
        }
        function_texts(call, i, 1);
        bool is_recoded = coerce_is_text(*arg) &&
                          charset_is_recoded(collation_charset((*arg)->type.collation)->id);
        if (is_recoded) *arg = coerce_text(call->arena, *arg, COLLATION_BINARY);
    }
}
