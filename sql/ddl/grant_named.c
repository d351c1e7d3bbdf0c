/* grant_named.c: the effects of GRANT and REVOKE on named grants (sql/catalog/named_grant.h).
 *
 * Partial revokes follow "Privilege Restriction Using Partial Revokes" in the MySQL 8.4 manual.
 * They arise only from the binlog of a source that has partial_revokes = ON.
 */
#include "row/text/collation.h"
#include "sql/catalog/named_grant.h"
#include "sql/ddl/user.h"

#define DYNAMIC_NAME_BYTES_MAX 32

static struct named_grant dynamic_of(struct slice name) {
    return (struct named_grant){.kind = NAMED_DYNAMIC, .name = name};
}

static void change(struct session *session, const struct ast_statement *statement,
                   struct named_grant grant, struct account *account) {
    const bool revokes = statement->kind == AST_REVOKE;
    grant.privileges =
        NAMED_HELD | (revokes || statement->grant->with_grant ? PRIVILEGE(GRANT) : 0);
    if (revokes)
        named_grant_remove(account, &grant);
    else
        named_grant_add(account, &grant, session->frame->arena);
}

static bool may_grant(struct session *session, struct named_grant key) {
    return session->is_applier || (privilege_named(session, &key) & PRIVILEGE(GRANT)) != 0;
}

/* Stands for MySQL's root, which may grant PROXY on any account and the privileges of all
 * plugins. */
static bool is_administrator(struct session *session) {
    const uint64_t needed = PRIVILEGE(SUPER) | PRIVILEGE(GRANT);
    return (privilege_global(session) & needed) == needed;
}

/* ---- dynamic privileges ---- */

static bool is_built_in(struct slice name) {
    for (uint32_t i = 0; named_grant_built_in(i) != NULL; i++)
        if (slice_is_word(name, named_grant_built_in(i))) return true;
    return false;
}

bool grant_named_is_dynamic(const struct session *session, const struct ast_privilege *privilege) {
    const struct slice name = privilege->name;
    if (privilege->is_role || privilege->columns.count > 0) return false;
    if (!session_follows_binlog(session)) return is_built_in(name);
    /* The source's plugins may have registered any other name. */
    const char *text = arena_text(session->frame->arena, name);
    return name.size <= DYNAMIC_NAME_BYTES_MAX && strchr(text, '_') != NULL &&
           strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == name.size &&
           privilege_find(name) == PRIVILEGE_COUNT;
}

bool grant_named_may_grant(struct session *session, const struct ast_grant *ast) {
    for (uint32_t i = 0; ast->is_all && named_grant_built_in(i) != NULL; i++)
        if (!may_grant(session, dynamic_of(slice_of_text(named_grant_built_in(i))))) return false;
    for (uint32_t i = 0; i < ast->privileges.count; i++) {
        const struct ast_privilege *item = &ast->privileges.items[i];
        if (!grant_named_is_dynamic(session, item) || may_grant(session, dynamic_of(item->name)))
            continue;
        if (is_built_in(item->name) || !is_administrator(session)) return false;
    }
    return true;
}

static void change_dynamic(struct session *session, const struct ast_statement *statement,
                           struct account *account) {
    const struct ast_grant *ast = statement->grant;
    for (uint32_t i = 0; ast->is_all && named_grant_built_in(i) != NULL; i++)
        change(session, statement, dynamic_of(slice_of_text(named_grant_built_in(i))), account);
    for (uint32_t i = 0; i < ast->privileges.count; i++)
        if (grant_named_is_dynamic(session, &ast->privileges.items[i]))
            change(session, statement, dynamic_of(ast->privileges.items[i].name), account);
}

/* ---- partial revokes ---- */

static bool uses_role(struct session *session, const struct ast_set_role *as,
                      const struct account_role *role) {
    bool is_listed = false;
    for (uint32_t i = 0; i < as->roles.count; i++)
        is_listed |= user_find(session, &as->roles.items[i]) == role->account;
    switch (as->choice) {
    case AST_ROLES_DEFAULT: return (role->flags & ACCOUNT_ROLE_DEFAULT) != 0;
    case AST_ROLES_NONE:
    case AST_ROLES_LISTED: return is_listed;
    case AST_ROLES_ALL:
    case AST_ROLES_ALL_EXCEPT: return !is_listed;
    }
    UNREACHABLE();
}

/* Returns the sum of the account and the roles that GRANT .. AS names. */
static const struct account *grantor_of(struct session *session, const struct ast_set_role *as) {
    struct arena *arena = session->frame->arena;
    const struct account *found = as == NULL ? NULL : user_find(session, &as->accounts.items[0]);
    if (found == NULL) return arena_new(arena, struct account);
    struct account *sum = account_copy(found, arena);
    struct holders roles = {.items = arena_array(arena, const struct account *, found->role_count),
                            .capacity = found->role_count};
    for (uint32_t i = 0; i < found->role_count; i++)
        if (found->roles[i].account != NULL && uses_role(session, as, &found->roles[i]))
            roles.items[roles.count++] = found->roles[i].account;
    role_add_inner(session->server->accounts, arena, &roles, 0);
    for (uint32_t i = 0; i < roles.count; i++)
        account_add(sum, account_copy(roles.items[i], arena), arena);
    return sum;
}

void grant_named_change_global(struct session *session, const struct ast_statement *statement,
                               uint64_t privileges, struct account *account) {
    const struct account *grantor = grantor_of(session, statement->grant->grantor);
    const bool names_option = (privileges & PRIVILEGE(GRANT)) != 0 && !statement->grant->with_grant;
    const uint64_t option = statement->kind == AST_GRANT ? PRIVILEGE(GRANT) : 0;
    change_dynamic(session, statement, account);
    for (uint32_t i = 0; i < account->named_count; i++) {
        struct named_grant *own = &account->named[i];
        if (own->kind == NAMED_DYNAMIC && names_option && own->privileges != 0)
            own->privileges = NAMED_HELD | option;
        if (own->kind == NAMED_RESTRICTION)
            own->privileges &= ~privileges | named_grant_held(grantor, own);
    }
    /* A privilege that is new to the account comes with the restrictions of its grantor. */
    for (uint32_t i = 0; i < grantor->named_count; i++) {
        struct named_grant passed = grantor->named[i];
        if (passed.kind != NAMED_RESTRICTION) continue;
        passed.privileges &=
            privileges & ~account->global &
            ~account_database_of(account, passed.name, session->frame->arena)->privileges;
        named_grant_add(account, &passed, session->frame->arena);
    }
}

/* ---- PROXY ---- */

static struct named_grant proxy_of(struct session *session, const struct ast_grant *ast) {
    struct named_grant grant = {.kind = NAMED_PROXY};
    user_name(session, &ast->proxy, &grant.name, &grant.host);
    /* The empty name on the empty host stands for all accounts. */
    if (grant.name.size == 0) grant.host = ast->proxy.host;
    grant.host = charset_lower_name(grant.host, session->frame->arena);
    return grant;
}

enum status grant_named_check_proxy(struct session *session, const struct ast_grant *ast) {
    const struct principal *principal = session_principal(session);
    const struct named_grant proxy = proxy_of(session, ast);
    if (is_administrator(session) || may_grant(session, proxy) ||
        may_grant(session, (struct named_grant){.kind = NAMED_PROXY}) ||
        principal_is_account(principal, &(struct account_name){proxy.name, proxy.host}))
        return user_check_lengths(session, &ast->proxy);
    return diagnostics_error(session->frame->diagnostics, ER_ACCESS_DENIED_NO_PASSWORD_ERROR,
                             session_text(session, principal->account.user),
                             session_text(session, principal->account.host));
}

bool grant_named_holds_proxy(struct session *session, const struct ast_grant *ast,
                             const struct account *account) {
    const struct named_grant proxy = proxy_of(session, ast);
    return named_grant_held(account, &proxy) != 0;
}

void grant_named_change_proxy(struct session *session, const struct ast_statement *statement,
                              struct account *account) {
    change(session, statement, proxy_of(session, statement->grant), account);
    /* MySQL also gives the global GRANT OPTION. Here that needs a grantor which has it. */
    if (!statement->grant->with_grant || !is_administrator(session)) return;
    const uint64_t grantable = account_grantable(account);
    account->global |= PRIVILEGE(GRANT);
    account_set_grantable(account, grantable);
}
