/* run.c: the interpreter of stored programs.
 *
 * A program is a flat list of steps. For each step, the interpreter binds the variables that it
 * uses as parameters, and runs its statement or expression. It then goes on with the next step,
 * with the target of a jump, or with a handler if the step raised a condition (condition.c).
 *
 *   (ROUTINE-RUN-1) A loop does not accumulate memory, because the frame's arena is reset after
 *       each step. Only variables and cursors last, and a variable reuses its memory.
 *   (ROUTINE-RUN-2) A program yields to other fibers between steps, and stops there if its session
 *       was killed. No handler can catch that.
 *   (ROUTINE-RUN-3) A procedure moves to the newest dictionary version before each statement, so a
 *       procedure that runs for hours does not block schema changes.
 */
#include "cluster/binlog/client.h"
#include "row/type/convert.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/privilege.h"
#include "sql/common/error_reason.h"
#include "sql/common/stack.h"
#include "sql/dml/dml.h"
#include "sql/expr/operand.h"
#include "sql/expr/timezone.h"
#include "sql/function/function.h"
#include "sql/query/transaction.h"
#include "sql/routine/private.h"

#define STEP_WORK 256 /* WAIT-7 */

/* ---- variables ---- */

/* Converts under the session's sql_mode, unless `caller` has another. */
static enum status convert(struct session *session, const struct column_definition *column,
                           const struct routine_settings *caller, struct value *value_io) {
    struct eval_context context;
    if (column->type.kind == COLUMN_NULL) return STATUS_OK;
    query_context(session, session->frame->arena, &context);
    if (caller != NULL) {
        context.mode = caller->eval_mode;
        context.temporal_flags = caller->temporal_flags;
    }
    enum status status = dml_assign(&context, column, value_io, value_io);
    if (status != STATUS_OK) return status;
    if (value_io->kind == VALUE_TIMESTAMP) *value_io = timezone_to_local(context.zone, value_io);
    /* A value that already fits has kept the signedness and the fractional digits of its source. */
    if (value_io->kind == VALUE_INT || value_io->kind == VALUE_UINT)
        value_io->kind = (uint8_t)column_type_value_kind(&column->type);
    if (value_io->kind == VALUE_DATETIME || value_io->kind == VALUE_TIME)
        value_io->scale = column->type.scale;
    *value_io = value_named(value_io, &column->type, session->frame->arena);
    return STATUS_OK;
}

/* Returns whether an expression of the type BIT is a literal such as X'41', or may choose one. */
static bool may_choose_bit_literal(const struct ast_expr *expr) {
    if (expr->kind == AST_EXPR_LITERAL)
        return expr->literal.kind == AST_LITERAL_HEX || expr->literal.kind == AST_LITERAL_BIT;
    if (expr->kind == AST_EXPR_SUBQUERY && expr->subquery.query->body->kind == AST_BODY_SELECT) {
        const struct ast_expr *item = expr->subquery.query->body->select->items.items[0].expr;
        return item != NULL && may_choose_bit_literal(item);
    }
    const bool is_builtin = expr->kind == AST_EXPR_CALL && function_find(expr->call.name) != NULL;
    if (!is_builtin && expr->kind != AST_EXPR_CASE) return false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const bool is_then = !is_builtin && i > 0 && i % 2 != expr->branches.has_operand;
        const bool is_result = is_builtin || is_then || i + 1 == expr->arg_count;
        if (is_result && may_choose_bit_literal(expr->args[i])) return true;
    }
    return false;
}

struct value routine_assigned_form(const struct ast_expr *expr, const struct value *value,
                                   const struct column_type *to) {
    if (value->kind != VALUE_BIT) return *value;
    if (expr->kind == AST_EXPR_PARAMETER) return dml_selected_form(value, to);
    return to->kind == COLUMN_NULL || may_choose_bit_literal(expr) ? *value
                                                                   : value_of_uint(value->u);
}

void routine_number_member(struct routine_run *run, const struct column_type *from,
                           const struct column_type *to, struct value *value) {
    if (from->member_count == 0 || !column_kind_is_numeric(to->kind) || value_is_null(value))
        return;
    struct value member;
    /* Only the empty string of an invalid ENUM value is no member. Its number is 0. */
    const enum status status =
        value_convert(value, from, NULL, run->session->frame->arena, &member);
    *value = value_of_uint(status == STATUS_OK ? member.u : 0);
}

void routine_number_copied(struct routine_run *run, const struct ast_expr *expr,
                           const struct column_type *to, struct value *value) {
    if (expr == NULL || expr->kind != AST_EXPR_PARAMETER || expr->parameter.name.size == 0) return;
    const uint32_t variable =
        routine_step_now(run)->fragment.variables.items[expr->parameter.ordinal];
    routine_number_member(run, &run->routine->variables[variable].type, to, value);
}

static enum status assign(struct routine_run *run, uint32_t variable, const struct value *value,
                          const struct routine_settings *caller) {
    struct value converted = *value;
    enum status status = routine_check_column(run, variable, PRIVILEGE(UPDATE));
    if (status != STATUS_OK) return status;
    status = convert(run->session, &run->routine->variables[variable], caller, &converted);
    if (status != STATUS_OK) return status;
    /* The memory limit is checked before the value is stored, because a handler may catch the error
     * and try again, which would otherwise grow the memory each time. */
    if (arena_over_budget(run->arena))
        return diagnostics_error_because(
            &run->diagnostics, ER_OUT_OF_SORTMEMORY, NULL,
            "The variables need more memory than the limit for one statement");
    kept_value_set(&run->variables[variable], run->arena, &converted);
    return STATUS_OK;
}

enum status routine_assign(struct routine_run *run, uint32_t variable, const struct value *value) {
    return assign(run, variable, value, NULL);
}

enum status routine_assign_argument(struct routine_run *run, uint32_t variable,
                                    const struct value *value,
                                    const struct routine_settings *caller) {
    const enum status status = assign(run, variable, value, caller);
    if (status != STATUS_OK || run->diagnostics.warning_count == 0) return status;
    diagnostics_join(run->frame->below->diagnostics, &run->diagnostics);
    routine_clear_diagnostics(run);
    return STATUS_OK;
}

struct query routine_bind(struct routine_run *run, const struct ast_fragment *fragment,
                          const struct query *query) {
    struct frame *frame = run->session->frame;
    struct query bound = query != NULL ? *query : (struct query){0};
    uint32_t count = fragment->variables.count, literals = bound.literal_count;
    struct value *values = arena_array(frame->arena, struct value, literals + count + 1);
    struct column_type *types = arena_array(frame->arena, struct column_type, count + 1);
    if (literals > 0) memcpy(values, bound.parameters, literals * sizeof *values);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t variable = fragment->variables.items[i];
        values[literals + i] = run->variables[variable].value;
        const struct column_type *declared = &run->routine->variables[variable].type;
        types[i] = declared->member_count > 0 ? *declared : run->routine->types[variable];
    }
    frame->parameters = values + literals;
    frame->parameter_count = count;
    frame->parameter_types = types;
    bound.parameters = values;
    bound.parameter_types = types;
    return bound;
}

/* ---- expressions ---- */

/* Returns whether strict mode applies to the expression of the current step. As in MySQL, it does
 * if the value is returned or assigned to a declared variable. A condition follows the statement
 * that has invoked the function or trigger. */
static bool is_step_strict(const struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    bool assigns = step->kind == AST_STEP_SET &&
                   run->routine->variables[step->number].type.kind != COLUMN_NULL;
    return assigns || step->kind == AST_STEP_RETURN ||
           (run->is_inner && run->frame->below->is_strict);
}

/* Returns whether the current step reads the value of its expression as a number. */
static bool takes_number(const struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    if (step->kind == AST_STEP_SET)
        return column_kind_is_numeric(run->routine->variables[step->number].type.kind);
    if (step->kind == AST_STEP_RETURN)
        return column_kind_is_numeric(run->routine->stored.returns.kind);
    return step->kind == AST_STEP_UNLESS;
}

/* Evaluates an expression that needs a plan, such as one with a subquery, as SELECT expr. */
static enum status eval_query(struct routine_run *run, const struct query *query,
                              struct value *out) {
    struct session *session = run->session;
    struct answer answer = {0};
    struct recorder recorder;
    recorder_open(&recorder, session->frame->arena, 1);
    struct frame *frame = frame_push(session);
    frame->sink = &recorder.sink;
    frame->answer = &answer;
    enum status status = query_run(session, query);
    frame_pop(session);
    *out = status == STATUS_OK && recorder.row_count == 1 ? recorder.rows[0][0] : value_null();
    /* An ENUM or SET value holds only a number, and its names are in the type of the column. */
    if (!value_is_null(out) && !takes_number(run))
        *out = value_named(out, &recorder.columns[0].type, session->frame->arena);
    return status;
}

enum status routine_eval(struct routine_run *run, const struct ast_fragment *fragment,
                         const struct query *query, struct value *out) {
    *out = value_null();
    if (fragment->expr == NULL) return STATUS_OK;
    enum status status = routine_check_reads(run, fragment);
    if (status != STATUS_OK) return status;
    struct query bound = routine_bind(run, fragment, query);
    bound.is_expression = 1;
    bound.is_strict = is_step_strict(run);
    if (bound.text.size > 0) return eval_query(run, &bound, out);
    return query_eval_again(run->session, fragment->expr, &bound, out);
}

/* ---- statements ---- */

void routine_clear_diagnostics(struct routine_run *run) {
    run->previous.warning_count = run->diagnostics.warning_count;
    run->previous.error_count = run->diagnostics.error_count;
    if (run->diagnostics_arena->used_bytes > 0) arena_reset(run->diagnostics_arena);
    diagnostics_open(&run->diagnostics, run->diagnostics_arena,
                     run->session->settings->conditions_max);
    run->conditions_before = 0;
}

/* Prepares the next statement. Unless the program runs inside another statement, this moves to the
 * newest dictionary version (ROUTINE-RUN-3). */
static void begin_statement(struct routine_run *run, const struct ast_statement *statement) {
    struct session *session = run->session;
    run->answer = (struct answer){.has_more = 1};
    bool keeps = session->server->routine_host->begin(session, statement);
    if (!keeps) routine_clear_diagnostics(run);
    if (!run->is_inner) session_renew_schema(session);
}

/* Ends the statement's result set, or records its row count. The OK packet of the CALL itself is
 * sent later. */
static enum status end_statement(struct routine_run *run) {
    struct session *session = run->session;
    if (run->answer.has_rows && run->is_inner)
        return diagnostics_error(&run->diagnostics, ER_SP_NO_RETSET, "function");
    if (run->answer.has_rows)
        answer_send(session, STATUS_OK);
    else
        session->frame->recall->row_count = (int64_t)run->answer.affected_rows;
    /* The result set is complete, so a handler may catch a later error. */
    run->answer.has_rows = 0;
    return STATUS_OK;
}

/* Runs a statement that is no query. A SET may have changed sql_mode since it was parsed. */
static enum status run_by_host(struct routine_run *run, const struct ast_statement *statement) {
    struct session *session = run->session;
    enum status status = STATUS_OK;
    if (cluster_binlog(session_cluster(session)) != NULL)
        status = binlog_check_parse_mode(session, statement->kind,
                                         settings_parse_mode_of(run->routine->stored.sql_mode));
    return status == STATUS_OK ? session->server->routine_host->run(session, statement) : status;
}

static enum status run_statement(struct routine_run *run) {
    struct session *session = run->session;
    const struct ast_step *step = routine_step_now(run);
    begin_statement(run, step->fragment.statement);
    struct query query = routine_bind(run, &step->fragment, &run->routine->queries[run->at]);
    query.has_targets = step->targets.count > 0;
    for (uint32_t i = 0; i < step->targets.count; i++)
        query.is_strict |= step->targets.items[i].user.size == 0;
    enum status status = routine_check_reads(run, &step->fragment);
    if (status != STATUS_OK) return status;
    const bool is_shown = !run->is_inner && run->ast->kind == AST_PROCEDURE;
    if (is_shown) run->frame->procedure_text = step->fragment.text;
    if (step->targets.count > 0)
        status = routine_select_into(run, &query);
    else if (query.text.size > 0)
        status = query_run(session, &query);
    else
        status = run_by_host(run, step->fragment.statement);
    if (is_shown) run->frame->procedure_text = SLICE_EMPTY;
    return status == STATUS_OK ? end_statement(run) : status;
}

/* ---- steps ---- */

/* Evaluates the expression of an assignment, condition or RETURN. It discards earlier conditions as
 * a statement does, so that they cannot activate a handler of the caller. */
static enum status eval_step(struct routine_run *run, struct value *out) {
    routine_clear_diagnostics(run);
    return routine_eval(run, &routine_step_now(run)->fragment, &run->routine->queries[run->at],
                        out);
}

static enum status run_set(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    struct value value;
    struct transaction_span span;
    transaction_span_defer(run->session, &span);
    enum status status = eval_step(run, &value);
    if (status == STATUS_OK) {
        const struct column_type *to = &run->routine->variables[step->number].type;
        value = routine_assigned_form(step->fragment.expr, &value, to);
        routine_number_copied(run, step->fragment.expr, to, &value);
        status = routine_assign(run, step->number, &value);
    }
    return transaction_span_end(run->session, &span, status);
}

static enum status run_unless(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    struct value value;
    enum status status = eval_step(run, &value);
    if (status != STATUS_OK) return status;
    const struct column_type number = column_type_bigint(COLUMN_UNSIGNED);
    routine_number_copied(run, step->fragment.expr, &number, &value);
    struct eval_context context = {.arena = run->session->frame->arena,
                                   .diagnostics = &run->diagnostics,
                                   .mode =
                                       is_step_strict(run) ? run->session->settings->eval_mode : 0};
    int truth;
    status = operand_to_truth(NULL, &context, &value, &truth);
    if (status == STATUS_OK && truth <= 0) run->next = step->target;
    return status;
}

static enum status run_return(struct routine_run *run) {
    struct value value;
    const struct ast_step *step = routine_step_now(run);
    struct column_definition result = {.name = run->ast->name.object,
                                       .type = run->routine->stored.returns};
    run->is_returned = 1; /* The result stays NULL if a handler catches an error of this step. */
    enum status status = eval_step(run, &value);
    if (status != STATUS_OK) return status;
    value = routine_assigned_form(step->fragment.expr, &value, &result.type);
    routine_number_copied(run, step->fragment.expr, &result.type, &value);
    status = convert(run->session, &result, NULL, &value);
    if (status != STATUS_OK) return status;
    kept_value_set(&run->result, run->arena, &value);
    run->next = run->ast->steps.count;
    return STATUS_OK;
}

static enum status run_step(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    switch (step->kind) {
    case AST_STEP_STATEMENT: return run_statement(run);
    case AST_STEP_SET: return run_set(run);
    case AST_STEP_UNLESS: return run_unless(run);
    case AST_STEP_GO: run->next = step->target; return STATUS_OK;
    case AST_STEP_RETURN: return run_return(run);
    case AST_STEP_HANDLED: routine_end_handler(run); return STATUS_OK;
    case AST_STEP_OPEN:
    case AST_STEP_FETCH:
    case AST_STEP_CLOSE:
    case AST_STEP_ENTER: return routine_cursor_step(run);
    case AST_STEP_SIGNAL:
    case AST_STEP_RESIGNAL:
    case AST_STEP_DIAGNOSTICS: return routine_condition_step(run);
    case AST_STEP_NO_CASE: return diagnostics_error(&run->diagnostics, ER_SP_CASE_NOT_FOUND);
    }
    UNREACHABLE();
}

enum status routine_steps(struct routine_run *run) {
    struct arena *arena = run->session->frame->arena;
    enum status admitted = routine_check_rights(run);
    if (admitted == STATUS_OK && run->routine->reads_insert_id)
        admitted = session_stop_holding(run->session); /* HOLD-1 */
    if (admitted != STATUS_OK) return admitted;
    /* Nested stored programs recurse on the fiber's stack, so fail before it overflows (STACK-1).
     */
    if (stack_is_below(stack_floor(run->session->waiter)))
        return stack_report_overrun(&run->diagnostics);
    while (run->at < run->ast->steps.count) {
        run->conditions_before = run->diagnostics.count;
        run->next = run->at + 1;
        const bool had_error = run->diagnostics.error.number != 0;
        enum status status = run->is_inner ? STATUS_OK : insert_loop_before_step(run);
        if (status == STATUS_OK) status = run_step(run);
        /* A result that is too long raises its error without a status (FUNCTION-READ-2). */
        if (status == STATUS_OK && !had_error &&
            run->diagnostics.error.number == ER_WARN_ALLOWED_PACKET_OVERFLOWED)
            status = STATUS_INVALID;
        waiter_count(run->session->waiter, STEP_WORK);
        if (status == STATUS_OK && waiter_must_stop(run->session->waiter)) /* ROUTINE-RUN-2 */
            status = diagnostics_status(&run->diagnostics, STATUS_CANCELLED);
        if (run->insert_loop != NULL) status = insert_loop_after_step(run, status);
        if (status == STATUS_END) continue;
        bool has_condition = status != STATUS_OK || run->diagnostics.count > run->conditions_before;
        if (has_condition) status = routine_handle(run, status);
        if (status != STATUS_OK) return status;
        run->at = run->next;
        /* Frees the memory of the statement or expression that just ran, so that a loop does not
         * accumulate memory (ROUTINE-RUN-1). */
        if (arena->used_bytes > 0) arena_reset(arena);
    }
    return STATUS_OK;
}
