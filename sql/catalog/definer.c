/* definer.c: checks of the definers of views and stored programs, and the switch to a view's
 * definer. */
#include "sql/catalog/definer.h"

#include "cluster/dictionary.h"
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
    /* The system principal, which copies rows for ALTER TABLE, must not gain a definer's authority
     * (PRINCIPAL-3). */
    bool may_switch = !principal_is_system(session_principal(session));
    struct frame *frame = frame_push(session);
    *storage = (struct principal){
        .kind = PRINCIPAL_DEFINER, .account = {view->user, view->host}, .arena = frame->arena};
    if (may_switch && bound_has_definer(view)) frame->principal = storage;
}

enum status definer_refuse_code(struct diagnostics *diagnostics, const char *noun,
                                struct slice database, struct slice name) {
    return diagnostics_error_text(
        diagnostics, ER_NOT_SUPPORTED_YET,
        "The %s '%.*s.%.*s' is stored code, which DDL, an internal statement or a session with "
        "this tessera_stored_code does not run. Check who has created it",
        noun, (int)database.size, (const char *)database.data, (int)name.size,
        (const char *)name.data);
}

/* The built-in views of `sys` are not stored, and only SUPER can hide what they read. */
enum status definer_admit_views(struct session *session, const struct bound_statement *bound) {
    if (session->frame->stored_code == STORED_CODE_ALL) return STATUS_OK;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        struct slice bytes;
        if (access->base != NULL || !catalog_view(session, access->schema, access->table, &bytes))
            continue;
        const struct bound_security *outer = access->security;
        return definer_refuse_code(session->frame->diagnostics, "view",
                                   outer != NULL ? outer->schema : access->schema,
                                   outer != NULL ? outer->view : access->table);
    }
    return STATUS_OK;
}

enum status definer_hide_error(struct session *session, const struct bound_security *view,
                               enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct arena *arena = session->frame->arena;
    switch (status == STATUS_OK ? 0 : diagnostics->error.number) {
    case ER_BAD_DB_ERROR:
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
enum status definer_check_of_view(struct session *session, const struct account_name *definer) {
    if (exists(session, definer) || (privilege_global(session) & PRIVILEGE(SUPER)) != 0)
        return definer_check_exists(session, definer);
    return privilege_refuse_account(session);
}

static enum status check_view(struct session *session, const struct bound_security *view) {
    return definer_check_of_view(session, &(struct account_name){view->user, view->host});
}

static enum status check_execute(struct session *session, const struct bound_call *call) {
    const struct ast_name name = {.schema = call->schema, .object = call->name};
    return privilege_check_routine(session, PRIVILEGE(EXECUTE), AST_FUNCTION, &name);
}

static enum status check_call(struct session *session, const struct bound_call *call) {
    struct principal definer;
    if (call->security == NULL) return check_execute(session, call);
    definer_push_view(session, call->security, &definer);
    enum status status = check_execute(session, call);
    frame_pop(session);
    return definer_hide_error(session, call->security, status);
}

enum status definer_check_views(struct session *session, const struct bound_statement *bound) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->definer_view_count && status == STATUS_OK; i++)
        status = check_view(session, bound->definer_views[i]);
    return status;
}

enum status definer_check_statement(struct session *session, const struct bound_statement *bound) {
    enum status status = definer_check_views(session, bound);
    for (uint32_t i = 0; i < bound->call_count && status == STATUS_OK; i++)
        status = check_call(session, &bound->calls[i]);
    return status;
}

static enum status check_function_definer(struct session *session, const struct bound_call *call) {
    const struct ast_name name = {.schema = call->schema, .object = call->name};
    struct stored_routine stored;
    struct principal definer;
    if (!routine_find(session, AST_FUNCTION, &name, &stored, NULL) || stored.is_invoker)
        return STATUS_OK;
    enum status status = definer_check_exists(session, &stored.definer);
    if (status != STATUS_OK) return status;
    const struct bound_security as_definer = {.user = stored.definer.user,
                                              .host = stored.definer.host};
    definer_push_view(session, &as_definer, &definer);
    status = check_execute(session, call);
    frame_pop(session);
    return status;
}

enum status definer_check_functions(struct session *session, const struct bound_statement *bound) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->call_count && status == STATUS_OK; i++) {
        const struct bound_call *call = &bound->calls[i];
        status = check_function_definer(session, call);
        if (call->security != NULL) status = definer_hide_error(session, call->security, status);
    }
    return status;
}

static bool has_prefix(struct slice key, struct slice prefix) {
    return key.size > prefix.size && slice_has_prefix(key, prefix);
}

/* Returns "a view", "a trigger" or the like if `definer` is the definer of this dictionary entry,
 * and otherwise NULL. */
static const char *defined_object(struct session *session, const struct account_name *definer,
                                  const struct ast_name *entry, struct slice bytes) {
    struct arena *arena = session->frame->arena;
    struct slice key = entry->object;
    struct view view;
    if (has_prefix(key, VIEW_PREFIX) &&
        view_find(session, entry->schema, slice_part(key, VIEW_PREFIX.size, key.size), &view)) {
        struct account_name name;
        view_definer(&view, arena, &name.user, &name.host);
        return account_name_equal(&name, definer) ? "a view" : NULL;
    }
    if (has_prefix(key, routine_key(arena, AST_TRIGGER, SLICE_EMPTY))) {
        struct stored_triggers triggers;
        triggers_decode(bytes, arena, &triggers);
        for (uint32_t i = 0; i < triggers.count; i++)
            if (account_name_equal(&triggers.items[i].definer, definer)) return "a trigger";
        return NULL;
    }
    bool is_event = has_prefix(key, routine_key(arena, AST_EVENT, SLICE_EMPTY));
    bool is_routine = has_prefix(key, routine_key(arena, AST_PROCEDURE, SLICE_EMPTY)) ||
                      has_prefix(key, routine_key(arena, AST_FUNCTION, SLICE_EMPTY));
    struct reader reader = reader_of(bytes);
    struct stored_routine stored;
    if ((!is_event && !is_routine) || !routine_decode(&reader, arena, &stored) ||
        !account_name_equal(&stored.definer, definer))
        return NULL;
    return is_event ? "an event" : "a stored routine";
}

const char *definer_find_object(struct session *session, const struct account_name *definer) {
    struct schema_cursor databases = {0};
    struct ast_name entry = {0};
    const char *found = NULL;
    frame_push(session);
    /* A private arena frees the memory of each search, because a statement may name many accounts.
     */
    frame_take_arena(session);
    while (found == NULL && schema_next_database(session->schema, &databases, &entry.schema)) {
        struct schema_cursor objects = {0};
        struct slice bytes;
        while (found == NULL &&
               schema_next_object(session->schema, entry.schema, &objects, &entry.object, &bytes)) {
            /* No account has a definer, and "account0" is the first name after all of theirs. */
            if (has_prefix(entry.object, ACCOUNT_PREFIX))
                objects =
                    schema_seek_object(session->schema, entry.schema, SLICE_LITERAL("account0"));
            else
                found = defined_object(session, definer, &entry, bytes);
        }
    }
    frame_pop(session);
    return found;
}
