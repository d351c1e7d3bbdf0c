/* authorize_account.c: the privileges that are needed to manage accounts, roles and grants.
 *
 * An account that holds SYSTEM_USER is a system account. Only a principal with SYSTEM_USER can
 * change one or grant it as a role, so CREATE USER or ROLE_ADMIN alone does not lead to root. See
 * "Account Categories" in the MySQL 8.4 manual.
 */
#include "sql/catalog/definer.h"
#include "sql/catalog/privilege.h"
#include "sql/ddl/user.h"
#include "sql/statement/authorize.h"

static bool is_own(struct session *session, const struct ast_account *name) {
    const struct account *account = user_find(session, name);
    return account != NULL && account == role_own_account(session);
}

/* Requires CREATE USER, or the privilege on the database `mysql` that would allow the same change
 * of MySQL's grant tables. */
static enum status manages_accounts(struct session *session, uint64_t on_grant_tables) {
    if ((privilege_database(session, SYSTEM_DATABASE) & on_grant_tables) != 0) return STATUS_OK;
    return privilege_check_global(session, PRIVILEGE(CREATE_USER));
}

static enum status may_change(struct session *session, const struct ast_account *name) {
    struct slice user, host;
    user_name(session, name, &user, &host);
    return privilege_check_system_user(session, user, host);
}

static enum status may_change_all(struct session *session, const struct ast_accounts *names) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        status = may_change(session, &names->items[i]);
    return status;
}

/* Refuses to create, drop or rename an account that a view or stored program names as its definer,
 * because a new account of that name would lend its privileges to those objects. As in MySQL, only
 * ALLOW_NONEXISTENT_DEFINER overrides this, and SUPER does not. */
static enum status may_orphan_or_adopt(struct session *session, const char *operation,
                                       const struct ast_account *ast) {
    if ((privilege_global(session) & PRIVILEGE(ALLOW_NONEXISTENT_DEFINER)) != 0) return STATUS_OK;
    struct account_name name;
    user_name(session, ast, &name.user, &name.host);
    const char *object = definer_find_object(session, &name);
    if (object == NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_CANNOT_USER_REFERENCED_AS_DEFINER,
                             operation, user_text(session, ast), object);
}

/* Checks that the principal may grant a role. A role that has SYSTEM_USER requires SYSTEM_USER.
 * MySQL looks only at the role's own privileges, but a role that inherits SYSTEM_USER confers just
 * as much, so it is protected too. */
static enum status may_give_role(struct session *session, const struct ast_account *name) {
    uint64_t held = privilege_global(session);
    struct slice user, host;
    user_name(session, name, &user, &host);
    if ((held & (PRIVILEGE(ROLE_ADMIN) | PRIVILEGE(SUPER))) == 0 &&
        !privilege_gives_role(session, user, host))
        return diagnostics_error(session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
                                 "WITH ADMIN, ROLE_ADMIN, SUPER");
    const struct account *role = user_find(session, name);
    if (role == NULL ||
        !privilege_reaches_system_user(session->server->accounts, role, session->frame->arena))
        return STATUS_OK;
    return privilege_check_global(session, PRIVILEGE(SYSTEM_USER));
}

/* ---- accounts ---- */

/* Checks CREATE USER and CREATE ROLE. DEFAULT ROLE grants the roles that it names, so it needs the
 * right to grant them. */
enum status needs_for_create_user(struct session *session, const struct ast_statement *statement) {
    const struct ast_user *ast = statement->user;
    enum status status =
        statement->kind == AST_CREATE_ROLE
            ? privilege_check_global(session, PRIVILEGE(CREATE_USER) | PRIVILEGE(CREATE_ROLE))
            : manages_accounts(session, PRIVILEGE(INSERT));
    for (uint32_t i = 0; i < ast->users.count && status == STATUS_OK; i++) {
        const struct ast_account *name = &ast->users.items[i].account;
        status = user_find(session, name) != NULL
                     ? may_change(session, name)
                     : may_orphan_or_adopt(session, ast_statement_name(statement), name);
    }
    for (uint32_t i = 0; i < ast->default_roles.count && status == STATUS_OK; i++)
        status = may_give_role(session, &ast->default_roles.items[i]);
    return status;
}

/* Returns whether ALTER USER only sets the principal's own password or default roles, which needs
 * no privilege. Choosing a plugin or storing a hash does not qualify, because either would bypass
 * the password policies. */
static bool is_self_service(struct session *session, const struct ast_user *ast,
                            const struct ast_user_spec *spec) {
    bool sets_roles =
        ast->default_roles.count > 0 || ast->default_role_all || ast->default_role_none;
    bool sets_password = spec->password_kind != AST_PASSWORD_NONE || spec->discard_old;
    return ast->options.count == 0 && spec->plugin.size == 0 &&
           spec->password_kind != AST_PASSWORD_HASH && (sets_roles || sets_password) &&
           is_own(session, &spec->account);
}

static enum status may_keep_two_passwords(struct session *session) {
    return privilege_check_global(session,
                                  PRIVILEGE(CREATE_USER) | PRIVILEGE(APPLICATION_PASSWORD_ADMIN));
}

static bool sets_own_password(struct session *session, const struct ast_user *ast) {
    for (uint32_t i = 0; i < ast->users.count; i++) {
        const struct ast_user_spec *spec = &ast->users.items[i];
        bool sets_password = spec->password_kind != AST_PASSWORD_NONE || spec->plugin.size > 0;
        if (sets_password && is_own(session, &spec->account)) return true;
    }
    return false;
}

enum status needs_for_alter_user(struct session *session, const struct ast_statement *statement) {
    const struct ast_user *ast = statement->user;
    enum status status = STATUS_OK;
    /* A session with an expired password may run ALTER USER only if the statement replaces that
     * password. */
    if (session->must_change_password && !sets_own_password(session, ast))
        return diagnostics_error(session->frame->diagnostics, ER_MUST_CHANGE_PASSWORD);
    for (uint32_t i = 0; i < ast->users.count && status == STATUS_OK; i++) {
        const struct ast_user_spec *spec = &ast->users.items[i];
        if (!is_self_service(session, ast, spec))
            status = manages_accounts(session, PRIVILEGE(UPDATE));
        else if (spec->retain_current || spec->discard_old)
            status = may_keep_two_passwords(session);
        if (status == STATUS_OK) status = may_change(session, &spec->account);
    }
    return status;
}

/* Checks DROP USER and DROP ROLE. The privilege DROP ROLE covers only accounts that cannot log in.
 */
enum status needs_for_drop_user(struct session *session, const struct ast_statement *statement) {
    const struct ast_user_specs *users = &statement->user->users;
    bool is_role = statement->kind == AST_DROP_ROLE;
    enum status status =
        is_role ? privilege_check_global(session, PRIVILEGE(CREATE_USER) | PRIVILEGE(DROP_ROLE))
                : manages_accounts(session, PRIVILEGE(DELETE));
    for (uint32_t i = 0; i < users->count && status == STATUS_OK; i++) {
        const struct ast_account *name = &users->items[i].account;
        const struct account *account = user_find(session, name);
        bool can_log_in = account != NULL && !account->is_locked;
        status = may_orphan_or_adopt(session, ast_statement_name(statement), name);
        if (status == STATUS_OK && is_role && can_log_in)
            status = privilege_check_global(session, PRIVILEGE(CREATE_USER));
        if (status == STATUS_OK) status = may_change(session, name);
    }
    return status;
}

enum status needs_for_rename_user(struct session *session, const struct ast_statement *statement) {
    const struct ast_rename_user *rename = statement->rename_user;
    enum status status = manages_accounts(session, PRIVILEGE(UPDATE));
    if (status == STATUS_OK) status = may_change_all(session, &rename->from);
    for (uint32_t i = 0; i < rename->from.count && status == STATUS_OK; i++) {
        status = may_orphan_or_adopt(session, "RENAME USER", &rename->from.items[i]);
        if (status == STATUS_OK)
            status = may_orphan_or_adopt(session, "RENAME USER", &rename->to.items[i]);
    }
    return status;
}

/* Checks SET PASSWORD. Without FOR it means the client's account, even inside a definer's program.
 */
enum status needs_for_set_password(struct session *session, const struct ast_statement *statement) {
    const struct ast_set_password *set = statement->set_password;
    const struct ast_account client = {.user = session->client.account.user,
                                       .host = session->client.account.host};
    const struct ast_account *name = set->has_account ? &set->account : &client;
    bool is_client = !set->has_account && session_principal(session)->kind == PRINCIPAL_CLIENT;
    if (is_client || is_own(session, name))
        return set->retain_current ? may_keep_two_passwords(session) : STATUS_OK;
    if (session->must_change_password)
        return diagnostics_error(session->frame->diagnostics, ER_MUST_CHANGE_PASSWORD);
    enum status status = privilege_check_database(session, PRIVILEGE(UPDATE), SYSTEM_DATABASE);
    return status == STATUS_OK ? may_change(session, name) : status;
}

/* ---- roles and grants ---- */

enum status needs_for_default_role(struct session *session, const struct ast_statement *statement) {
    const struct ast_accounts *names = &statement->set_role->accounts;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        if (!is_own(session, &names->items[i]))
            status = manages_accounts(session, PRIVILEGE(UPDATE));
    return status == STATUS_OK ? may_change_all(session, names) : status;
}

/* Checks GRANT and REVOKE. */
enum status needs_for_grant(struct session *session, const struct ast_statement *statement) {
    const struct ast_grant *grant = statement->grant;
    enum status status = STATUS_OK;
    if (grant_revokes_everything(statement))
        status = manages_accounts(session, PRIVILEGE(UPDATE));
    else if (grant->level != AST_GRANT_ROLE)
        status = grant_check_grantor(session, statement);
    else
        for (uint32_t i = 0; i < grant->privileges.count && status == STATUS_OK; i++)
            status = may_give_role(session, &grant->privileges.items[i].role);
    return status == STATUS_OK ? may_change_all(session, &grant->accounts) : status;
}

enum status needs_for_show_account(struct session *session, const struct ast_show *show) {
    if (!show->has_account || show->account.is_current || is_own(session, &show->account))
        return STATUS_OK;
    if (show->kind == AST_SHOW_CREATE_USER)
        return privilege_check_database(session, PRIVILEGE(SELECT), SYSTEM_DATABASE);
    return privilege_check_table(session, PRIVILEGE(SELECT), SYSTEM_DATABASE,
                                 SLICE_LITERAL("user"));
}
