/* rows.c: SELECT .. INTO and cursors, which read query results into a program's variables.
 *
 *   (ROUTINE-ROWS-1) OPEN materializes the whole result of a cursor (sql/query/cursor.h). The rows
 *       stay until the cursor is closed, its block is entered again, or the program ends.
 */
#include "sql/dml/dml.h"
#include "sql/query/transaction.h"
#include "sql/routine/private.h"
#include "sql/session/user_variable.h"

enum status routine_assign_target(struct routine_run *run, const struct ast_target *target,
                                  const struct value *value) {
    if (target->user.size > 0) return user_variable_set(run->session, target->user, value);
    return routine_assign(run, target->variable, value);
}

/* Replaces a value that only its column type can print, such as an ENUM, by its string. */
static struct value plain(const struct recorder *recorder, uint32_t column,
                          const struct value *value, struct arena *arena) {
    return value_named(value, &recorder->columns[column].type, arena);
}

static enum status assign_row(struct routine_run *run, const struct recorder *recorder,
                              const struct value *row) {
    const struct ast_targets *targets = &routine_step_now(run)->targets;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < targets->count && status == STATUS_OK; i++) {
        struct value value = plain(recorder, i, &row[i], run->session->frame->arena);
        if (targets->items[i].user.size == 0)
            value = dml_selected_form(&value,
                                      &run->routine->variables[targets->items[i].variable].type);
        status = routine_assign_target(run, &targets->items[i], &value);
    }
    return status;
}

/* ---- SELECT .. INTO ---- */

static enum status select_and_assign(struct routine_run *run, const struct query *query) {
    struct session *session = run->session;
    struct diagnostics *diagnostics = &run->diagnostics;
    struct result_sink *client = session->frame->sink;
    struct recorder recorder;
    recorder_open(&recorder, session->frame->arena, 1);
    session->frame->sink = &recorder.sink;
    enum status status = query_run(session, query);
    session->frame->sink = client;
    run->answer.has_rows = 0;
    run->answer.affected_rows = recorder.row_count;
    if (status != STATUS_OK) return status;
    if (recorder.column_count != routine_step_now(run)->targets.count)
        return diagnostics_error(diagnostics, ER_WRONG_NUMBER_OF_COLUMNS_IN_SELECT);
    if (recorder.is_over) return diagnostics_error(diagnostics, ER_TOO_MANY_ROWS);
    if (recorder.row_count > 0) return assign_row(run, &recorder, recorder.rows[0]);
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_SP_FETCH_NO_DATA);
    return STATUS_OK;
}

enum status routine_select_into(struct routine_run *run, const struct query *query) {
    struct transaction_span span;
    transaction_span_defer(run->session, &span);
    return transaction_span_end(run->session, &span, select_and_assign(run, query));
}

/* ---- cursors ---- */

/* Runs the cursor's query with its rows redirected from the client into the cursor. */
static enum status open_cursor(struct routine_run *run, uint32_t number) {
    struct session *session = run->session;
    struct result_cursor *cursor = &run->cursors[number];
    const struct ast_fragment *fragment = &run->ast->cursors.items[number].query;
    if (result_cursor_is_open(cursor))
        return diagnostics_error(&run->diagnostics, ER_SP_CURSOR_ALREADY_OPEN);
    enum status allowed = routine_check_reads(run, fragment);
    if (allowed != STATUS_OK) return allowed;
    const struct query query =
        routine_bind(run, fragment, &run->routine->queries[run->ast->steps.count + number]);
    struct result_sink *client = session->frame->sink;
    result_cursor_open(cursor, session);
    session->frame->sink = &cursor->recorder.sink;
    enum status status = query_run(session, &query);
    session->frame->sink = client;
    run->answer.has_rows = 0;
    if (status != STATUS_OK) result_cursor_close(cursor);
    return status;
}

static enum status fetch(struct routine_run *run, struct result_cursor *cursor) {
    struct diagnostics *diagnostics = &run->diagnostics;
    if (!result_cursor_is_open(cursor))
        return diagnostics_error(diagnostics, ER_SP_CURSOR_NOT_OPEN);
    if (cursor->recorder.column_count != routine_step_now(run)->targets.count)
        return diagnostics_error(diagnostics, ER_SP_WRONG_NO_OF_FETCH_ARGS);
    if (!result_cursor_has_row(cursor)) return diagnostics_error(diagnostics, ER_SP_FETCH_NO_DATA);
    const struct value *row;
    const enum status status = result_cursor_fetch(cursor, &row);
    return status == STATUS_OK ? assign_row(run, &cursor->recorder, row) : status;
}

enum status routine_cursor_step(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    if (step->kind == AST_STEP_ENTER) {
        for (uint32_t i = step->number; i < step->target; i++)
            result_cursor_close(&run->cursors[i]);
        return STATUS_OK;
    }
    struct result_cursor *cursor = &run->cursors[step->number];
    routine_clear_diagnostics(run);
    if (step->kind == AST_STEP_OPEN) return open_cursor(run, step->number);
    if (step->kind == AST_STEP_FETCH) return fetch(run, cursor);
    if (!result_cursor_is_open(cursor))
        return diagnostics_error(&run->diagnostics, ER_SP_CURSOR_NOT_OPEN);
    result_cursor_close(cursor);
    return STATUS_OK;
}
