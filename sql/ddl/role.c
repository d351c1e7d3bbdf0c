/* role.c: GRANT and REVOKE of roles, SET DEFAULT ROLE and SET ROLE.
 *
 * An account's dictionary entry lists its granted and default roles. A statement changes all its
 * accounts or none (user_change.c).
 *
 *   (DDL-ROLE-1) No account holds a role that does not exist. Otherwise a new account with the name
 *       of a dropped role would pass its privileges to the old role's holders.
 */
#include "sql/catalog/role.h"
#include "sql/ddl/user.h"

static const char *name_text(struct session *session, struct slice user, struct slice host) {
    struct buffer name = buffer_of(session->frame->arena);
    role_put_name(&name, user, host);
    return arena_text(session->frame->arena, buffer_slice(&name));
}

static const char *role_text(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    user_name(session, ast, &user, &host);
    return name_text(session, user, host);
}

enum status role_refuse_unknown(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    struct arena *arena = session->frame->arena;
    user_name(session, ast, &user, &host);
    return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_AUTHID,
                             arena_text(arena, user), arena_text(arena, host));
}

static void warn_unknown(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    struct arena *arena = session->frame->arena;
    user_name(session, ast, &user, &host);
    diagnostics_warn(session->frame->diagnostics, CONDITION_WARNING, ER_UNKNOWN_AUTHID,
                     arena_text(arena, user), arena_text(arena, host));
}

enum status role_refuse_not_granted(struct session *session, const struct ast_account *role,
                                    struct slice user, struct slice host) {
    struct arena *arena = session->frame->arena;
    struct slice role_user, role_host;
    user_name(session, role, &role_user, &role_host);
    return diagnostics_error(session->frame->diagnostics, ER_ROLE_NOT_GRANTED,
                             arena_text(arena, role_user), arena_text(arena, role_host),
                             arena_text(arena, user), arena_text(arena, host));
}

/* ---- GRANT, REVOKE ---- */

/* Returns whether granting the role would create a cycle, because the role is the account or
 * already includes it. */
static bool makes_loop(struct session *session, const struct account *account,
                       const struct account *role) {
    const struct account *first[] = {role};
    struct holders reached = {.items = first, .count = 1, .capacity = 1};
    struct account_list *list = session->server->accounts;
    role_add_inner(list, session->frame->arena, &reached, 0);
    return account_walk_has(list, account);
}

static enum status check_grant(struct session *session, const struct ast_account *to,
                               const struct ast_account *ast) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const struct account *account = user_find(session, to), *role = user_find(session, ast);
    if (ast->user.size == 0 && !ast->is_current)
        return diagnostics_error(diagnostics, ER_FAILED_ROLE_GRANT, role_text(session, ast),
                                 role_text(session, to));
    if (role == NULL) return role_refuse_unknown(session, ast);
    if (!makes_loop(session, account, role)) return STATUS_OK;
    return diagnostics_error(diagnostics, ER_ROLE_GRANTED_TO_ITSELF, role_text(session, to),
                             role_text(session, ast));
}

static enum status check_revoke(struct session *session, const struct ast_grant *grant,
                                const struct ast_account *ast) {
    const struct account *role = user_find(session, ast);
    if (role == NULL && !grant->if_exists) return role_refuse_unknown(session, ast);
    if (role == NULL)
        warn_unknown(session, ast);
    else if (role_is_mandatory(session, role))
        return diagnostics_error(session->frame->diagnostics, ER_MANDATORY_ROLE,
                                 role_text(session, ast));
    return STATUS_OK;
}

static enum status check_account(struct session *session, const struct ast_statement *statement,
                                 const struct ast_account *ast) {
    const struct ast_grant *grant = statement->grant;
    const struct account *account = user_find(session, ast);
    enum status status = STATUS_OK;
    if (account == NULL && !grant->ignore_unknown_user) return role_refuse_unknown(session, ast);
    if (account == NULL) {
        warn_unknown(session, ast);
        return STATUS_OK;
    }
    if (account->user.size == 0)
        return diagnostics_error(session->frame->diagnostics,
                                 ER_CANNOT_GRANT_ROLES_TO_ANONYMOUS_USER);
    for (uint32_t i = 0; i < grant->privileges.count && status == STATUS_OK; i++) {
        const struct ast_account *role = &grant->privileges.items[i].role;
        status = statement->kind == AST_GRANT ? check_grant(session, ast, role)
                                              : check_revoke(session, grant, role);
    }
    return status;
}

static void change_account(struct user_changes *changes, const struct ast_statement *statement,
                           const struct ast_account *ast) {
    struct session *session = changes->session;
    const struct ast_grant *grant = statement->grant;
    const struct account *found = user_find(session, ast);
    struct arena *arena = session->frame->arena;
    uint8_t flags = ACCOUNT_ROLE_GRANTED | (grant->with_grant ? ACCOUNT_ROLE_ADMIN : 0);
    if (found == NULL) return;
    struct account *account = user_changes_edit(changes, found);
    for (uint32_t i = 0; i < grant->privileges.count; i++) {
        struct slice user, host;
        user_name(session, &grant->privileges.items[i].role, &user, &host);
        struct account_role *role = account_role_of(account, user, host, arena);
        /* GRANT only adds, so an ADMIN OPTION from an earlier GRANT of the role stays. */
        role->flags = statement->kind == AST_GRANT ? role->flags | flags : 0;
    }
}

static enum status collect_grants(struct user_changes *changes,
                                  const struct ast_statement *statement) {
    const struct ast_accounts *accounts = &statement->grant->accounts;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < accounts->count && status == STATUS_OK; i++) {
        status = i == 0 ? STATUS_OK : user_yield(changes->session);
        if (status == STATUS_OK)
            status = check_account(changes->session, statement, &accounts->items[i]);
        if (status == STATUS_OK) change_account(changes, statement, &accounts->items[i]);
    }
    return status;
}

enum status role_grant_run(struct session *session, const struct ast_statement *statement) {
    return user_changes_run(session, statement, collect_grants);
}

void role_forget(struct user_changes *changes, struct slice user, struct slice host) {
    struct account_list *list = changes->session->server->accounts;
    const struct account *holder;
    account_list_renew(list, changes->session->schema);
    for (uint32_t i = 0; (holder = account_list_at(list, i)) != NULL; i++) {
        if (account_role_find(holder, user, host) == NULL) continue;
        struct account *account = user_changes_edit(changes, holder);
        struct account_role *role = account == NULL ? NULL : account_role_find(account, user, host);
        if (role != NULL) role->flags = 0;
    }
}

bool role_is_granted(struct session *session, const struct account *role) {
    const struct account *holder;
    for (uint32_t i = 0; (holder = account_list_at(session->server->accounts, i)) != NULL; i++)
        if (account_role_find(holder, role->user, role->host) != NULL) return true;
    return false;
}

/* ---- default roles ---- */

/* Filters `set` in place. It keeps the roles that the statement lists, or for ALL and ALL EXCEPT
 * those that it does not list. */
static struct role_set choose(struct session *session, const struct role_set *set,
                              const struct ast_set_role *ast) {
    struct account_list *list = session->server->accounts;
    struct role_set chosen = {.items = set->items};
    account_walk_begin(list);
    for (uint32_t i = 0; i < ast->roles.count; i++) {
        const struct account *role = user_find(session, &ast->roles.items[i]);
        if (role != NULL) account_walk_visit(list, role);
    }
    bool wants_named = ast->choice == AST_ROLES_LISTED;
    for (uint32_t i = 0; i < set->count; i++)
        if (account_walk_has(list, set->items[i].account) == wants_named)
            chosen.items[chosen.count++] = set->items[i];
    return chosen;
}

/* Fails with ER_ROLE_NOT_GRANTED (3530) unless each named role is in `set`. */
static enum status check_named(struct session *session, const struct account *account,
                               const struct role_set *set, const struct ast_accounts *names) {
    struct account_list *list = session->server->accounts;
    account_walk_begin(list);
    for (uint32_t i = 0; i < set->count; i++) account_walk_visit(list, set->items[i].account);
    for (uint32_t i = 0; i < names->count; i++) {
        const struct account *role = user_find(session, &names->items[i]);
        if (role == NULL || !account_walk_has(list, role))
            return role_refuse_not_granted(session, &names->items[i], account->user, account->host);
    }
    return STATUS_OK;
}

enum status role_put_default(struct session *session, const struct account *found,
                             const struct ast_set_role *ast, struct account *account) {
    struct arena *arena = session->frame->arena;
    for (uint32_t i = 0; i < account->role_count; i++)
        account->roles[i].flags &= (uint8_t)~ACCOUNT_ROLE_DEFAULT;
    if (ast->choice == AST_ROLES_NONE) return STATUS_OK;
    struct role_set set = role_granted(session, found, arena);
    enum status status = check_named(session, found, &set, &ast->roles);
    if (status != STATUS_OK) return status;
    set = choose(session, &set, ast);
    for (uint32_t i = 0; i < set.count; i++)
        account_role_of(account, arena_copy(arena, set.items[i].user),
                        arena_copy(arena, set.items[i].host), arena)
            ->flags |= ACCOUNT_ROLE_DEFAULT;
    return STATUS_OK;
}

enum status role_put_first(struct session *session, const struct ast_accounts *roles,
                           struct account *account) {
    struct arena *arena = session->frame->arena;
    for (uint32_t i = 0; i < roles->count; i++) {
        const struct account *role = user_find(session, &roles->items[i]);
        if (role == NULL) return role_refuse_unknown(session, &roles->items[i]);
        account_role_of(account, arena_copy(arena, role->user), arena_copy(arena, role->host),
                        arena)
            ->flags |= ACCOUNT_ROLE_GRANTED | ACCOUNT_ROLE_DEFAULT;
    }
    return STATUS_OK;
}

static enum status collect_defaults(struct user_changes *changes,
                                    const struct ast_statement *statement) {
    struct session *session = changes->session;
    const struct ast_set_role *ast = statement->set_role;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < ast->accounts.count && status == STATUS_OK; i++) {
        if (i > 0 && (status = user_yield(session)) != STATUS_OK) return status;
        const struct account *found = user_find(session, &ast->accounts.items[i]);
        if (found == NULL) return role_refuse_unknown(session, &ast->accounts.items[i]);
        status = role_put_default(session, found, ast, user_changes_edit(changes, found));
    }
    return status;
}

enum status set_default_role_run(struct session *session, const struct ast_statement *statement) {
    return user_changes_run(session, statement, collect_defaults);
}

/* ---- SET ROLE ---- */

/* Reduces `set` to the default roles, for SET ROLE DEFAULT. Fails if a default role no longer
 * exists or is no longer granted. */
static enum status choose_default(struct session *session, const struct account *account,
                                  struct role_set *set) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < account->role_count; i++) {
        const struct account_role *role = &account->roles[i];
        struct ast_account name = {.user = role->user, .host = role->host};
        const struct ast_accounts names = {.items = &name, .count = 1};
        enum status status = (role->flags & ACCOUNT_ROLE_DEFAULT) != 0
                                 ? check_named(session, account, set, &names)
                                 : STATUS_OK;
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < set->count; i++)
        if ((set->items[i].flags & ACCOUNT_ROLE_DEFAULT) != 0) set->items[count++] = set->items[i];
    set->count = count;
    return STATUS_OK;
}

enum status set_role_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_set_role *ast = statement->set_role;
    const struct ast_account self = {.is_current = true};
    enum status status = STATUS_OK;
    const struct account *account = user_find(session, &self);
    const struct account_name *name = &session_principal(session)->account;
    struct role_set set = {0};
    if (account == NULL && ast->choice == AST_ROLES_LISTED) /* The account was dropped. */
        return role_refuse_not_granted(session, &ast->roles.items[0], name->user, name->host);
    if (account != NULL && ast->choice != AST_ROLES_NONE)
        set = role_granted(session, account, session->frame->arena);
    if (account != NULL && ast->choice == AST_ROLES_DEFAULT)
        status = choose_default(session, account, &set);
    if (ast->choice == AST_ROLES_LISTED) status = check_named(session, account, &set, &ast->roles);
    if (status != STATUS_OK) return status;
    if (ast->choice == AST_ROLES_LISTED || ast->choice == AST_ROLES_ALL_EXCEPT)
        set = choose(session, &set, ast);
    role_use(session, &set);
    return STATUS_OK;
}

/* ---- SHOW GRANTS .. USING ---- */

/* Collects the roles whose privileges SHOW GRANTS includes: those of the USING clause, or else the
 * active roles if the session shows its own account. */
static enum status used_by(struct session *session, const struct ast_show *show,
                           const struct account *found, struct holders *used) {
    struct arena *arena = session->frame->arena;
    const struct ast_set_role named = {.choice = AST_ROLES_LISTED, .roles = show->roles};
    bool is_client = !show->has_account || show->account.is_current;
    *used = (struct holders){0};
    if (show->roles.count == 0) {
        if (is_client) *used = role_holders_of_principal(session);
        return STATUS_OK;
    }
    struct role_set set = role_granted(session, found, arena);
    enum status status = check_named(session, found, &set, &show->roles);
    if (status != STATUS_OK) return status;
    set = choose(session, &set, &named);
    used->items = arena_array(arena, const struct account *, set.count + 1);
    used->capacity = set.count + 1;
    used->items[used->count++] = found;
    for (uint32_t i = 0; i < set.count; i++) used->items[used->count++] = set.items[i].account;
    role_add_inner(session->server->accounts, arena, used, 1);
    return STATUS_OK;
}

enum status role_show(struct session *session, const struct ast_show *show,
                      const struct account *found, struct role_shown *out) {
    struct arena *arena = session->frame->arena;
    struct holders used;
    enum status status = used_by(session, show, found, &used);
    if (status != STATUS_OK) return status;
    out->account = account_copy(found, arena);
    for (uint32_t i = 1; i < used.count; i++) account_add(out->account, used.items[i], arena);
    /* A deep copy, because the list of accounts may be rebuilt while the rows are sent. */
    out->account = account_copy(out->account, arena);
    out->plain = role_granted(session, found, arena);
    uint32_t count = 0;
    for (uint32_t i = 0; i < out->plain.count; i++) {
        uint8_t flags = out->plain.items[i].flags;
        bool is_shown = (flags & ACCOUNT_ROLE_GRANTED) != 0 || !show->has_account;
        if (is_shown && (flags & ACCOUNT_ROLE_ADMIN) == 0)
            out->plain.items[count++] = out->plain.items[i];
    }
    out->plain.count = count;
    out->given = (struct role_set){
        .items = arena_array(arena, struct account_role, out->account->role_count)};
    for (uint32_t i = 0; i < out->account->role_count; i++)
        if ((out->account->roles[i].flags & ACCOUNT_ROLE_ADMIN) != 0)
            out->given.items[out->given.count++] = out->account->roles[i];
    role_set_sort(&out->given);
    return STATUS_OK;
}
