/* function.c: calls a stored function from an expression.
 *
 * The function's statements run inside the calling statement (query_run_nested), in the same
 * transaction and with the same dictionary version. Changing a table that the calling statement
 * uses fails with ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG (1442). Changes to LAST_INSERT_ID(),
 * ROW_COUNT() and FOUND_ROWS() are discarded when the function returns.
 */
#include "cluster/dictionary.h"
#include "sql/catalog/definer.h"
#include "sql/catalog/privilege.h"
#include "sql/dml/dml.h"
#include "sql/expr/coerce.h"
#include "sql/routine/private.h"

/* Returns the database part of a key of the form "database\0function/name". */
static struct slice database_of(struct slice key) {
    const uint8_t *end = memchr(key.data, 0, key.size);
    CHECK(end != NULL);
    return slice_of(key.data, (size_t)(end - key.data));
}

static enum status take(struct session *session, struct slice key, struct compiled_routine **out) {
    *out = routine_acquire_cached(session, key);
    if (*out != NULL) return STATUS_OK;
    struct slice database = database_of(key), bytes;
    struct slice object = slice_part(key, database.size + 1, key.size);
    struct stored_routine stored;
    if (!schema_object(session->schema, database, object, &bytes))
        return diagnostics_error(session->frame->diagnostics, ER_SP_DOES_NOT_EXIST, "FUNCTION",
                                 arena_text(session->frame->arena, object));
    bytes = arena_copy(session->frame->arena, bytes);
    struct reader reader = reader_of(bytes);
    if (!routine_decode(&reader, session->frame->arena, &stored)) return STATUS_CORRUPT;
    /* The function must be parsed under its own sql_mode. */
    struct routine_settings saved;
    enum status status = routine_settings_enter(session, &stored, &saved);
    if (status == STATUS_OK) status = routine_acquire(session, database, &stored, bytes, out);
    routine_settings_leave(session, &saved);
    return status;
}

/* Returns what a parameter of the type `to` gets, by the rules of routine_assigned_form. */
static struct value argument_for(const struct routine_call *call, uint32_t index,
                                 const struct column_type *to) {
    const struct expr *expr = call->exprs[index];
    const struct value *value = &call->args[index];
    if (value->kind != VALUE_BIT || !coerce_is_bit_value(expr))
        return value_for_column(value, &expr->type, to, call->arena);
    const bool is_copied = expr->kind == EXPR_COLUMN || expr->kind == EXPR_PARAMETER;
    return is_copied ? dml_selected_form(value, to) : value_of_uint(value->u);
}

static enum status run_body(struct routine_run *run, const struct routine_call *call,
                            const struct routine_settings *caller) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < call->arg_count && status == STATUS_OK; i++) {
        const struct value arg = argument_for(call, i, &run->routine->variables[i].type);
        status = routine_assign_argument(run, i, &arg, caller);
    }
    if (status == STATUS_OK) status = routine_steps(run);
    if (status != STATUS_OK || run->is_returned) return status;
    return diagnostics_error(&run->diagnostics, ER_SP_NORETURNEND,
                             arena_text(run->session->frame->arena, run->ast->name.object));
}

static enum status run_function(struct session *session, struct compiled_routine *routine,
                                const struct routine_call *call,
                                const struct routine_settings *caller, struct value *out) {
    /* A function cannot send result sets, so this sink keeps no rows. */
    struct recorder no_results;
    struct routine_run *run = routine_open(session, routine);
    recorder_open(&no_results, run->arena, 0);
    run->recall = *run->frame->recall;
    run->frame->recall = &run->recall;
    run->frame->sink = &no_results.sink;
    enum status status = run_body(run, call, caller);
    if (status == STATUS_OK)
        *out = value_copy(&run->result.value, call->arena);
    else if (run->diagnostics.error.number == 0)
        status = diagnostics_status(&run->diagnostics, status);
    diagnostics_join(run->frame->below->diagnostics, &run->diagnostics);
    routine_close(run);
    return status;
}

static enum status call_function(struct session *session, const struct routine_call *call,
                                 struct value *out) {
    struct compiled_routine *routine;
    struct routine_settings saved;
    enum status status = take(session, call->name, &routine);
    if (status != STATUS_OK) return status;
    const struct stored_routine *stored = &routine->stored;
    status = routine_check(session, PRIVILEGE(EXECUTE), routine->database, stored);
    if (status == STATUS_OK) status = routine_check_depth(session, stored, routine->database);
    if (status == STATUS_OK) {
        status = routine_settings_enter(session, stored, &saved);
        if (status == STATUS_OK) status = run_function(session, routine, call, &saved, out);
        routine_settings_leave(session, &saved);
    }
    routine_release(session, routine);
    return status;
}

/* A stored function that a view calls runs on the authority of the view, normally its definer's,
 * and not on that of the account that reads the view. Otherwise the view's author could borrow the
 * privileges of its readers through a function with SQL SECURITY INVOKER. */
enum status routine_function(void *context, const struct routine_call *call, struct value *out) {
    struct session *session = context;
    struct principal definer;
    if (call->security == NULL) return call_function(session, call, out);
    definer_push_view(session, call->security, &definer);
    enum status status = call_function(session, call, out);
    frame_pop(session);
    return definer_hide_error(session, call->security, status);
}
