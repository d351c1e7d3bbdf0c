/* definer.c: checks of the definers of views and stored programs, and the switch to a view's
 * definer. */
#include "sql/catalog/definer.h"

#include "sql/catalog/account.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"

static bool exists(struct session *session, const struct account_name *definer) {
    account_list_renew(session->server->accounts, session->schema);
    return account_list_find(session->server->accounts, definer->user, definer->host) != NULL;
}

enum status definer_check_exists(struct session *session, const struct account_name *definer) {
    if (exists(session, definer)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_USER,
                             arena_text(session->frame->arena, definer->user),
                             arena_text(session->frame->arena, definer->host));
}

void definer_push_view(struct session *session, const struct bound_security *view,
                       struct principal *storage) {
    bool may_switch = !principal_is_system(session_principal(session)); /* PRINCIPAL-3 */
    struct frame *frame = frame_push(session);
    *storage = (struct principal){
        .kind = PRINCIPAL_DEFINER, .account = {view->user, view->host}, .arena = frame->arena};
    if (may_switch && bound_has_definer(view)) frame->principal = storage;
}

enum status definer_hide_error(struct session *session, const struct bound_security *view,
                               enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct arena *arena = session->frame->arena;
    switch (status == STATUS_OK ? 0 : diagnostics->error.number) {
    case ER_BAD_FIELD_ERROR:
    case ER_NO_SUCH_TABLE:
    case ER_SP_DOES_NOT_EXIST:
    case ER_DBACCESS_DENIED_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR:
    case ER_PROCACCESS_DENIED_ERROR:
    case ER_TABLE_NOT_LOCKED:
        diagnostics_clear(diagnostics);
        return diagnostics_error(diagnostics, ER_VIEW_INVALID, arena_text(arena, view->schema),
                                 arena_text(arena, view->view));
    }
    return status;
}

/* As in MySQL, only an administrator learns which account is missing. */
static enum status check_view(struct session *session, const struct bound_security *view) {
    const struct account_name definer = {view->user, view->host};
    if (exists(session, &definer) || (privilege_global(session) & PRIVILEGE(SUPER)) != 0)
        return definer_check_exists(session, &definer);
    const struct account_name *reader = &session_principal(session)->account;
    const struct account *account =
        account_list_find(session->server->accounts, reader->user, reader->host);
    return diagnostics_error(session->frame->diagnostics, ER_ACCESS_DENIED_ERROR,
                             arena_text(session->frame->arena, reader->user),
                             arena_text(session->frame->arena, reader->host),
                             account != NULL && account->stored.size > 0 ? "YES" : "NO");
}

static enum status check_execute(struct session *session, const struct bound_call *call) {
    const struct ast_name name = {.schema = call->schema, .object = call->name};
    struct stored_routine stored;
    uint64_t held = privilege_routine(session, call->schema, AST_FUNCTION, call->name);
    if ((held & PRIVILEGE(EXECUTE)) != 0) return STATUS_OK;
    if (!routine_find(session, AST_FUNCTION, &name, &stored, NULL))
        return diagnostics_error(session->frame->diagnostics, ER_SP_DOES_NOT_EXIST, "FUNCTION",
                                 arena_text(session->frame->arena, call->name));
    return routine_check(session, PRIVILEGE(EXECUTE), call->schema, &stored);
}

static enum status check_call(struct session *session, const struct bound_call *call) {
    struct principal definer;
    if (call->security == NULL) return check_execute(session, call);
    definer_push_view(session, call->security, &definer);
    enum status status = check_execute(session, call);
    frame_pop(session);
    return definer_hide_error(session, call->security, status);
}

enum status definer_check_statement(struct session *session, const struct bound_statement *bound) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->definer_view_count && status == STATUS_OK; i++)
        status = check_view(session, bound->definer_views[i]);
    for (uint32_t i = 0; i < bound->call_count && status == STATUS_OK; i++)
        status = check_call(session, &bound->calls[i]);
    return status;
}
