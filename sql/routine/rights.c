/* rights.c: checks the privileges that a stored program's definer needs while it runs.
 *
 *   procedure, function   EXECUTE on the routine, which the caller needs too
 *   trigger               TRIGGER on its table; SELECT on each column of NEW or OLD that it reads,
 *                         and UPDATE on each column of NEW that it sets
 *   event                 EVENT on its database
 *
 * As in MySQL, a column is checked by the step that uses it. So a branch that is not taken needs no
 * privilege, and a handler can catch the error.
 */
#include "sql/catalog/definer.h"
#include "sql/catalog/privilege.h"
#include "sql/routine/private.h"

static enum status check_trigger(struct routine_run *run) {
    const uint64_t of_row = PRIVILEGE(SELECT) | PRIVILEGE(UPDATE);
    struct slice database = run->routine->database, table = run->routine->stored.table;
    uint64_t held = privilege_table(run->session, database, table);
    run->checks_columns = (held & of_row) != of_row;
    if ((held & PRIVILEGE(TRIGGER)) != 0) return STATUS_OK;
    return privilege_check_table(run->session, PRIVILEGE(TRIGGER), database, table);
}

/* Checks that the calling statement may start the program (PRINCIPAL-3). */
static enum status check_admission(struct routine_run *run) {
    const struct stored_routine *stored = &run->routine->stored;
    const bool is_trigger = stored->kind == AST_TRIGGER;
    /* A SIGNAL or GET DIAGNOSTICS of the client runs as a program without a name. */
    if (stored->name.size == 0) return STATUS_OK;
    if (run->frame->stored_code < (is_trigger ? STORED_CODE_TRIGGERS : STORED_CODE_ALL))
        return definer_refuse_code(&run->diagnostics, is_trigger ? "trigger" : "routine",
                                   run->routine->database, stored->name);
    /* Code that a trigger calls can only get the rights of the trigger's definer. */
    run->frame->stored_code = STORED_CODE_ALL;
    return STATUS_OK;
}

enum status routine_check_rights(struct routine_run *run) {
    struct session *session = run->session;
    const struct stored_routine *stored = &run->routine->stored;
    enum status status = check_admission(run);
    if (status != STATUS_OK || stored->is_invoker) return status;
    status = definer_check_exists(session, &stored->definer);
    if (status != STATUS_OK) return status;
    switch ((enum ast_routine_kind)stored->kind) {
    case AST_PROCEDURE:
    case AST_FUNCTION:
        return routine_check(session, PRIVILEGE(EXECUTE), run->routine->database, stored);
    case AST_TRIGGER: return check_trigger(run);
    case AST_EVENT:
        return privilege_check_database(session, PRIVILEGE(EVENT), run->routine->database);
    }
    UNREACHABLE();
}

enum status routine_check_column(struct routine_run *run, uint32_t variable, uint64_t privilege) {
    struct session *session = run->session;
    if (!run->checks_columns) return STATUS_OK;
    const struct ast_routine_variable *column = &run->ast->variables.items[variable];
    if (!column->is_new && !column->is_old) return STATUS_OK;
    struct slice table = run->routine->stored.table;
    if ((privilege_column(session, run->routine->database, table, column->name) & privilege) != 0)
        return STATUS_OK;
    struct arena *arena = session->frame->arena;
    return diagnostics_error(session->frame->diagnostics, ER_COLUMNACCESS_DENIED_ERROR,
                             privilege == PRIVILEGE(SELECT) ? "SELECT" : "UPDATE",
                             arena_text(arena, run->definer.account.user),
                             arena_text(arena, run->definer.account.host),
                             arena_text(arena, column->name), arena_text(arena, table));
}

/* Returns whether the parameter, which stands for a variable of the stored program, is by itself an
 * argument of a CALL. It may be an OUT argument, which is not read. So the SELECT privilege on it
 * is checked later by the CALL, which knows the procedure. */
static bool is_call_argument(const struct ast_fragment *fragment, uint32_t ordinal) {
    if (fragment->statement == NULL || fragment->statement->kind != AST_CALL) return false;
    const struct ast_exprs *args = &fragment->statement->call->args;
    for (uint32_t i = 0; i < args->count; i++)
        if (args->items[i]->kind == AST_EXPR_PARAMETER &&
            args->items[i]->parameter.ordinal == ordinal)
            return true;
    return false;
}

enum status routine_check_reads(struct routine_run *run, const struct ast_fragment *fragment) {
    enum status status = STATUS_OK;
    if (!run->checks_columns) return STATUS_OK;
    for (uint32_t i = 0; i < fragment->variables.count && status == STATUS_OK; i++) {
        if (!is_call_argument(fragment, i))
            status = routine_check_column(run, fragment->variables.items[i], PRIVILEGE(SELECT));
    }
    return status;
}
