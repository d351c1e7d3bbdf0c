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

/* Returns whether the statement in `caller` may start a stored program (PRINCIPAL-3). A replay, a
 * restore and an import run other accounts' definitions with an administrator's privileges. No
 * definition may therefore run a program, whichever session sends it. The query of CREATE TABLE ..
 * SELECT is no part of the definition, and is never replayed. */
static bool may_run_programs(const struct session *session, const struct frame *caller) {
    const struct ast_statement *statement = caller->statement;
    if (session->is_applier || caller->loads_backup || principal_is_system(caller->principal))
        return false;
    if (statement == NULL) return true;
    if (statement->kind == AST_CREATE_TABLE) return statement->create_table->query != NULL;
    const bool defines = statement->kind > AST_CREATE_TABLE && statement->kind <= AST_REVOKE;
    return !defines && statement->kind != AST_BINLOG;
}

enum status routine_check_rights(struct routine_run *run) {
    struct session *session = run->session;
    const struct stored_routine *stored = &run->routine->stored;
    if (!may_run_programs(session, run->frame->below))
        return diagnostics_unsupported(
            &run->diagnostics, "a stored program in DDL, a replay or an internal statement");
    if (stored->is_invoker) return STATUS_OK;
    enum status status = definer_check_exists(session, &stored->definer);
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
