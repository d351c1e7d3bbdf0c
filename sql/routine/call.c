/* call.c: CALL of a stored procedure, and SIGNAL, RESIGNAL and GET DIAGNOSTICS outside a program.
 *
 * CALL evaluates its arguments and assigns them to the procedure's first variables. The procedure
 * then runs with its own sql_mode, account and default database. At the end, the caller gets the
 * OUT values and the diagnostics of the procedure's last statement.
 *
 * An OUT argument is a user variable, a variable of the calling program, or a `?` of a prepared
 * CALL. The values of such `?` go to the client as an extra result set with one row.
 */
#include "sql/bind/placeholder_place.h"
#include "sql/catalog/privilege.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/routine/private.h"
#include "sql/session/user_variable.h"

/* ---- CALL ---- */

struct call {
    struct session *session;
    const struct ast_exprs *args;
    /* The values of the arguments. After the call they are the final values of the parameters. */
    struct value *values;
    struct routine_settings saved; /* The settings of the caller. */
};

static const char *full_name(struct session *session, struct slice database, struct slice name) {
    struct arena *arena = session->frame->arena;
    return arena_printf(arena, "%s.%s", arena_text(arena, database), arena_text(arena, name));
}

static bool gives_value(uint8_t mode) { return mode != AST_PARAMETER_IN; }

/* Returns whether the argument can receive an OUT value. A variable of the calling program appears
 * as a parameter node, like `?`. */
static bool is_target(const struct routine_run *caller, const struct ast_expr *arg) {
    if (arg->kind != AST_EXPR_PARAMETER) return arg->kind == AST_EXPR_USER_VARIABLE;
    if (caller == NULL || arg->parameter.name.size == 0) return true;
    const uint32_t number =
        routine_step_now(caller)->fragment.variables.items[arg->parameter.ordinal];
    const struct ast_routine_variable *variable = &caller->ast->variables.items[number];
    return !variable->is_old && (!variable->is_new || caller->ast->time == AST_BEFORE);
}

/* Evaluates an IN or INOUT argument. If it is a column of NEW or OLD, the trigger's definer needs
 * SELECT on it (see routine_check_reads). */
static enum status read_arg(struct session *session, const struct ast_expr *arg,
                            struct value *out) {
    struct routine_run *caller = session->frame->run;
    enum status status = STATUS_OK;
    if (caller != NULL && arg->kind == AST_EXPR_PARAMETER) {
        const struct ast_fragment *fragment = &routine_step_now(caller)->fragment;
        status = routine_check_column(caller, fragment->variables.items[arg->parameter.ordinal],
                                      PRIVILEGE(SELECT));
    }
    return status == STATUS_OK ? query_eval_strict(session, arg, out) : status;
}

static enum status evaluate_args(struct call *call, const struct stored_routine *stored,
                                 const char *name) {
    struct session *session = call->session;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    enum status status = STATUS_OK;
    if (call->args->count != stored->parameter_count)
        return diagnostics_error(diagnostics, ER_SP_WRONG_NO_OF_ARGS, "PROCEDURE", name,
                                 stored->parameter_count, call->args->count);
    call->values = arena_array(session->frame->arena, struct value, call->args->count + 1);
    for (uint32_t i = 0; i < call->args->count && status == STATUS_OK; i++) {
        const struct ast_expr *arg = call->args->items[i];
        uint8_t mode = stored->parameters[i].mode;
        call->values[i] = value_null();
        if (gives_value(mode) && !is_target(session->frame->run, arg))
            return diagnostics_error(diagnostics, ER_SP_NOT_VAR_ARG, (int)(i + 1), name);
        if (mode != AST_PARAMETER_OUT) status = read_arg(session, arg, &call->values[i]);
        if (status == STATUS_OK && session->frame->run != NULL)
            routine_number_copied(session->frame->run, arg, &stored->parameters[i].type,
                                  &call->values[i]);
    }
    return status;
}

/* Stores an OUT value in a user variable or in a variable of the calling program. */
static enum status assign_out(struct call *call, const struct ast_expr *arg,
                              const struct value *value, const struct column_type *from) {
    struct session *session = call->session;
    struct routine_run *caller = session->frame->run;
    if (arg->kind == AST_EXPR_USER_VARIABLE)
        return user_variable_set(session, arg->variable.name, value);
    /* No stored program is calling, so the argument is a `?` of the client's prepared CALL.
     * send_outs returns its value to the client. */
    if (caller == NULL) return STATUS_OK;
    const struct ast_fragment *fragment = &routine_step_now(caller)->fragment;
    const uint32_t variable = fragment->variables.items[arg->parameter.ordinal];
    const struct column_type *to = &caller->routine->variables[variable].type;
    struct value given = routine_assigned_form(arg, value, to);
    routine_number_member(caller, from, to, &given);
    return routine_assign(caller, variable, &given);
}

static enum status assign_outs(struct call *call, const struct compiled_routine *routine) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < call->args->count && status == STATUS_OK; i++)
        if (gives_value(routine->stored.parameters[i].mode))
            status = assign_out(call, call->args->items[i], &call->values[i],
                                &routine->variables[i].type);
    return status;
}

/* Sends the OUT values of a prepared CALL's `?` arguments as a result set with one row, if the
 * client has set CLIENT_PS_MULTI_RESULTS. */
static enum status send_outs(struct call *call, const struct compiled_routine *routine) {
    struct session *session = call->session;
    uint32_t count = 0, all = call->args->count;
    struct arena *arena = session->frame->arena;
    struct result_column *columns = arena_array(arena, struct result_column, all + 1);
    struct value *row = arena_array(arena, struct value, all + 1);
    bool asks = session->command->kind == COMMAND_EXECUTE && session->run == NULL &&
                (session->capabilities & CLIENT_PS_MULTI_RESULTS) != 0;
    for (uint32_t i = 0; i < all && asks; i++) {
        const struct stored_parameter *parameter = &routine->stored.parameters[i];
        if (!gives_value(parameter->mode) || call->args->items[i]->kind != AST_EXPR_PARAMETER)
            continue;
        columns[count] = (struct result_column){.name = parameter->name, .type = routine->types[i]};
        row[count++] = call->values[i];
    }
    if (count == 0) return STATUS_OK;
    struct answer *answer = session->frame->answer;
    answer->has_more = 1;
    answer->end_flags = RESULT_OUT_PARAMETERS;
    answer_columns(session, columns, count);
    enum status status = answer_row(session, row, count);
    if (status == STATUS_OK) answer_send(session, status);
    *answer = (struct answer){0};
    return status;
}

static enum status run_body(struct call *call, struct routine_run *run) {
    enum status status = STATUS_OK;
    const struct ast_routine *ast = run->ast;
    for (uint32_t i = 0; i < ast->parameter_count && status == STATUS_OK; i++) {
        const struct value given = routine_assigned_form(call->args->items[i], &call->values[i],
                                                         &run->routine->variables[i].type);
        status = routine_assign_argument(run, i, &given, &call->saved);
    }
    return status == STATUS_OK ? routine_steps(run) : status;
}

/* Copies the procedure's parameters, diagnostics and last row count to the caller's frame. */
static void take_outcome(struct call *call, struct routine_run *run) {
    struct frame *below = run->frame->below;
    for (uint32_t i = 0; i < run->ast->parameter_count; i++)
        call->values[i] = value_copy(&run->variables[i].value, below->arena);
    diagnostics_join(below->diagnostics, &run->diagnostics);
    int64_t row_count = below->recall->row_count;
    below->answer->affected_rows = row_count > 0 ? (uint64_t)row_count : 0;
}

static enum status call_body(struct call *call, struct compiled_routine *routine) {
    struct session *session = call->session;
    struct routine_run *run = routine_open(session, routine);
    enum status status = run_body(call, run);
    if (status != STATUS_OK && run->diagnostics.error.number == 0)
        status = diagnostics_status(&run->diagnostics, status);
    take_outcome(call, run);
    routine_close(run);
    if (status == STATUS_OK) status = assign_outs(call, routine);
    return status == STATUS_OK ? send_outs(call, routine) : status;
}

/* Fails with ER_SP_BADSELECT (1312) if the procedure can return a result set and the client has not
 * set CLIENT_MULTI_RESULTS. */
static enum status check_results(struct session *session, const struct compiled_routine *routine) {
    bool is_allowed =
        !routine->ast->has_result_set || (session->capabilities & CLIENT_MULTI_RESULTS) != 0;
    if (is_allowed) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_SP_BADSELECT,
                             full_name(session, routine->database, routine->stored.name));
}

static enum status call_routine(struct call *call, struct slice database,
                                const struct stored_routine *stored, struct slice bytes) {
    struct compiled_routine *routine;
    struct session *session = call->session;
    enum status status = routine_settings_enter(session, stored, &call->saved);
    if (status == STATUS_OK) status = routine_acquire(session, database, stored, bytes, &routine);
    if (status == STATUS_OK) {
        status = check_results(session, routine);
        if (status == STATUS_OK) status = call_body(call, routine);
        routine_release(session, routine);
    }
    routine_settings_leave(session, &call->saved);
    return status;
}

static enum status report_missing(struct session *session, struct slice database,
                                  struct slice name) {
    return diagnostics_error(session->frame->diagnostics, ER_SP_DOES_NOT_EXIST, "PROCEDURE",
                             full_name(session, database, name));
}

enum status routine_call_prepare(struct session *session, const struct ast_statement *statement,
                                 struct placeholder *placeholders) {
    const struct ast_exprs *args = &statement->call->args;
    const struct ast_name *name = &statement->call->name;
    struct stored_routine stored;
    struct slice database, bytes;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    if (!routine_find(session, AST_PROCEDURE, name, &stored, &bytes))
        return report_missing(session, database, name->object);
    for (uint32_t i = 0; i < MIN(args->count, stored.parameter_count); i++)
        placeholder_place_derive(placeholders, args->items[i],
                                 placeholder_like(&stored.parameters[i].type, PLACEHOLDER_STORED,
                                                  session->settings->connection_collation),
                                 session->waiter);
    return STATUS_OK;
}

enum status routine_call_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_call_statement *ast = statement->call;
    struct call call = {.session = session, .args = &ast->args};
    struct stored_routine stored;
    struct slice database, bytes;
    enum status status = catalog_database(session, ast->name.schema, &database);
    if (status == STATUS_OK)
        status = table_lock_pass_procedure(session, database, ast->name.object);
    if (status != STATUS_OK) return status;
    if (!routine_find(session, AST_PROCEDURE, &ast->name, &stored, &bytes))
        return report_missing(session, database, ast->name.object);
    status = routine_check_depth(session, &stored, database);
    if (status != STATUS_OK) return status;
    struct transaction_span span;
    transaction_span_defer(session, &span);
    status = evaluate_args(&call, &stored, full_name(session, database, stored.name));
    status = transaction_span_end(session, &span, status);
    if (status != STATUS_OK) return status;
    return call_routine(&call, arena_copy(session->frame->arena, database), &stored, bytes);
}

/* ---- SIGNAL, RESIGNAL and GET DIAGNOSTICS outside a program ---- */

/* Runs SIGNAL, RESIGNAL or GET DIAGNOSTICS as if it were a stored program with that one statement.
 * GET DIAGNOSTICS reads the conditions of the previous statement and does not clear them. If it
 * names a condition that does not exist, ER_DA_INVALID_CONDITION_NUMBER (1758) is appended to them.
 */
enum status routine_standalone_run(struct session *session, const struct ast_statement *statement) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    bool asks = statement->kind == AST_GET_DIAGNOSTICS;
    struct compiled_routine routine = {.ast = statement->routine,
                                       .database = session->frame->database,
                                       .stored = {.is_invoker = 1}};
    session->frame->answer->keeps_row_count = asks;
    struct slice selected = session->frame->selected;
    struct routine_run *run = routine_open(session, &routine);
    run->frame->selected = selected;
    struct diagnostics *previous = (struct diagnostics *)(uintptr_t)run->caller_previous;
    session->previous = previous;
    if (asks) diagnostics_join(&run->diagnostics, previous);
    uint32_t known = run->diagnostics.count;
    run->diagnostics.error = (struct condition){0};
    enum status status = routine_steps(run);
    if (!asks)
        diagnostics_join(diagnostics, &run->diagnostics);
    else if (status != STATUS_OK)
        diagnostics_raise(diagnostics, &run->diagnostics.error);
    else if (run->diagnostics.count > known)
        diagnostics_warn(previous, CONDITION_ERROR, ER_DA_INVALID_CONDITION_NUMBER);
    routine_close(run);
    return status;
}
