/* gtids.c: GTID_SUBSET and GTID_SUBTRACT, which compute with sets of transaction identifiers. */
#include "base/wait.h"
#include "binlog/format/gtid.h"
#include "sql/function/private.h"

/* Reads both arguments as GTID sets, or sets *is_null_out. */
static enum status read_sets(const struct expr *expr, struct eval_context *context,
                             struct gtid_set sets_out[2], bool *is_null_out) {
    struct function_input in;
    struct value ignored;
    enum status status = function_read(expr, context, "t", &in, &ignored);
    *is_null_out = status != STATUS_OK || in.is_null;
    for (uint32_t i = 0; i < 2 && !*is_null_out; i++) {
        const struct slice text = in.args[i].text;
        if (gtid_set_parse(text, context->arena, &sets_out[i]) != STATUS_OK)
            return diagnostics_error(context->diagnostics, ER_MALFORMED_GTID_SET_SPECIFICATION,
                                     arena_text(context->arena, slice_part(text, 0, 200)));
        waiter_count(context->waiter, text.size);
    }
    return status;
}

static enum status eval_subset(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct gtid_set sets[2];
    bool is_null;
    *out = value_null();
    enum status status = read_sets(expr, context, sets, &is_null);
    if (status == STATUS_OK && !is_null)
        *out = value_of_int(gtid_set_is_subset(&sets[0], &sets[1]));
    return status;
}

static enum status resolve_subtract(struct function_call *call) {
    function_type_ascii(call, 16 * MIB);
    return STATUS_OK;
}

static enum status eval_subtract(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct gtid_set sets[2];
    bool is_null;
    *out = value_null();
    enum status status = read_sets(expr, context, sets, &is_null);
    if (status != STATUS_OK || is_null) return status;
    const struct gtid_set rest = gtid_set_subtract(&sets[0], &sets[1], context->arena);
    struct buffer text = buffer_of(context->arena);
    gtid_set_print(&rest, &text);
    *out = function_text_result(expr, buffer_slice(&text));
    return STATUS_OK;
}

static const struct function functions[] = {
    PURE_FUNCTION("GTID_SUBSET", 2, 2, "ss", FUNCTION_IS_BOOLEAN, function_resolve_bool,
                  eval_subset),
    PURE_FUNCTION("GTID_SUBTRACT", 2, 2, "ss", 0, resolve_subtract, eval_subtract),
};
const struct function_list function_gtids = {functions, ARRAY_COUNT(functions)};
