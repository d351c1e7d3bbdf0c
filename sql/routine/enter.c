/* enter.c: sets up the environment in which a stored program runs, and restores it afterwards.
 *
 * While a program runs, the session has the sql_mode, client character set and connection
 * collation under which the program was created. The program's frame holds its account, default
 * database, diagnostics and memory.
 *
 *   (ROUTINE-ENTER-1) A call fails with ER_STACK_OVERRUN_NEED_MORE (1436) some way before the
 *       fiber's stack reaches the limit at which all recursion stops (STACK-1), so that the
 *       caller's handlers can still run their statements.
 */
#include "row/text/collation.h"
#include "sql/common/stack.h"
#include "sql/query/transaction.h"
#include "sql/routine/private.h"

#define STACK_BYTES_MIN (SANITIZE_STACK_FACTOR * 64 * KIB)

/* ---- session settings ---- */

/* Sets a session variable, unless it already has that value, which is the common case. */
static enum status put_text(struct session *session, enum variable variable, struct slice text) {
    const struct value now = settings_read(session, AST_SCOPE_SESSION, variable);
    if (slice_equal(value_slice(&now), text)) return STATUS_OK;
    const struct value value = value_of_string(text, COLLATION_UTF8MB4_BIN);
    return settings_put(session, variable, &value);
}

static enum status put_select_limit(struct session *session, uint64_t limit) {
    const struct value value = value_of_uint(limit);
    if (session->settings->select_limit == limit) return STATUS_OK;
    return settings_put(session, VARIABLE_sql_select_limit, &value);
}

/* Returns a stable copy of the variable's current value. If the value equals `wanted`, it returns
 * `wanted` instead of allocating, because one statement may call a function millions of times. */
static struct slice text_now(struct session *session, enum variable variable, struct slice wanted) {
    const struct value now = settings_read(session, AST_SCOPE_SESSION, variable);
    struct slice text = value_slice(&now);
    return slice_equal(text, wanted) ? wanted : arena_copy(session->frame->arena, text);
}

enum status routine_settings_enter(struct session *session, const struct stored_routine *stored,
                                   struct routine_settings *before) {
    before->select_limit = session->settings->select_limit;
    before->eval_mode = session->settings->eval_mode;
    before->temporal_flags = session->settings->temporal_flags;
    before->sql_mode = text_now(session, VARIABLE_sql_mode, stored->sql_mode);
    before->client_charset =
        text_now(session, VARIABLE_character_set_client, stored->client_charset);
    before->collation =
        text_now(session, VARIABLE_collation_connection, stored->connection_collation);
    enum status status = put_text(session, VARIABLE_sql_mode, stored->sql_mode);
    if (status == STATUS_OK)
        status = put_text(session, VARIABLE_character_set_client, stored->client_charset);
    if (status == STATUS_OK) status = put_select_limit(session, UINT64_MAX);
    if (status != STATUS_OK) return status;
    return put_text(session, VARIABLE_collation_connection, stored->connection_collation);
}

void routine_settings_leave(struct session *session, const struct routine_settings *before) {
    enum status status = put_text(session, VARIABLE_sql_mode, before->sql_mode);
    if (status == STATUS_OK)
        status = put_text(session, VARIABLE_character_set_client, before->client_charset);
    if (status == STATUS_OK)
        status = put_text(session, VARIABLE_collation_connection, before->collation);
    if (status == STATUS_OK) status = put_select_limit(session, before->select_limit);
    CHECK(status == STATUS_OK); /* The session had these values before, so they are valid. */
}

/* ---- opening and closing a run ---- */

enum status routine_check_depth(struct session *session, const struct stored_routine *stored,
                                struct slice database) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct value limit = settings_read(session, AST_SCOPE_SESSION, VARIABLE_max_sp_recursion_depth);
    uint64_t depth = 0;
    for (const struct routine_run *run = session->run; run != NULL; run = run->caller)
        depth += run->routine->stored.kind == stored->kind &&
                 slice_equal(run->routine->database, database) &&
                 slice_equal_nocase(run->routine->stored.name, stored->name);
    if (stored->kind != AST_PROCEDURE && depth > 0)
        return diagnostics_error(diagnostics, ER_SP_NO_RECURSION);
    if (depth > limit.u)
        return diagnostics_error(diagnostics, ER_SP_RECURSION_LIMIT, (int)limit.u,
                                 arena_text(session->frame->arena, stored->name));
    /* The call fails while STACK_BYTES_MIN of the fiber's stack are still free, so that the
     * caller's condition handlers can run their statements (ROUTINE-ENTER-1). */
    bool is_short = stack_is_below(stack_floor(session->waiter) + STACK_BYTES_MIN);
    return is_short ? stack_report_overrun(diagnostics) : STATUS_OK;
}

static bool has_savepoint_level(const struct routine_run *run) {
    return run->routine->stored.kind == AST_FUNCTION || run->routine->stored.kind == AST_TRIGGER;
}

struct routine_run *routine_open(struct session *session, struct compiled_routine *routine) {
    const struct ast_routine *ast = routine->ast;
    struct frame *frame = frame_push(session);
    struct arena *arena = frame_add_arena(session);
    struct routine_run *run = arena_new(arena, struct routine_run);
    frame_take_arena(session);
    *run = (struct routine_run){.session = session,
                                .routine = routine,
                                .ast = ast,
                                .caller = session->run,
                                .caller_previous = session->previous,
                                .frame = frame,
                                .arena = arena,
                                .diagnostics_arena = frame_add_arena(session)};
    run->variables = arena_alloc_zeroed(arena, (ast->variables.count + 1) * sizeof *run->variables);
    run->cursors = arena_alloc_zeroed(arena, ast->cursors.count * sizeof *run->cursors);
    run->handled = arena_alloc_zeroed(arena, (ast->handlers.count + 1) * sizeof *run->handled);
    routine_clear_diagnostics(run);
    run->is_inner = session->transaction->is_running;
    if (has_savepoint_level(run)) transaction_enter_savepoint_level(session);
    frame->run = session->run = run;
    session->previous = &run->previous;
    frame->diagnostics = &run->diagnostics;
    frame->answer = &run->answer;
    frame->database = frame->selected = routine->database;
    run->definer = (struct principal){
        .kind = PRINCIPAL_DEFINER, .account = routine->stored.definer, .arena = arena};
    if (!routine->stored.is_invoker) frame->principal = &run->definer;
    return run;
}

static void cursors_close(struct routine_run *run) {
    for (uint32_t i = 0; i < run->ast->cursors.count; i++) result_cursor_close(&run->cursors[i]);
}

void routine_close(struct routine_run *run) {
    struct session *session = run->session;
    CHECK(session->run == run && session->frame == run->frame);
    if (has_savepoint_level(run)) transaction_leave_savepoint_level(session);
    cursors_close(run);
    session->run = run->caller;
    session->previous = run->caller_previous;
    frame_pop(session); /* This also frees `run`. */
}

void routine_abandon(struct session *session, struct frame *frame) {
    if (frame->run == NULL) return;
    if (has_savepoint_level(frame->run)) transaction_leave_savepoint_level(session);
    cursors_close(frame->run);
    session->run = frame->run->caller;
    session->previous = frame->run->caller_previous;
    routine_release(session, frame->run->routine);
    frame->run = NULL;
}

bool routine_is_inner(const struct session *session) {
    return session->run != NULL && session->run->is_inner;
}
