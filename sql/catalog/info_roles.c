/* info_roles.c: the virtual tables that list roles.
 *
 * mysql.role_edges and mysql.default_roles cover all accounts. APPLICABLE_ROLES, ENABLED_ROLES and
 * ADMINISTRABLE_ROLE_AUTHORIZATIONS of information_schema cover the principal's own roles.
 */
#include "sql/catalog/info_accounts.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/role.h"

/* Adds 'YES' if `flags` contains the flag, and 'NO' otherwise. */
static void put_flag(struct info_row *row, uint8_t flags, enum account_role_flag flag) {
    info_literal(row, (flags & flag) != 0 ? "YES" : "NO");
}

/* ---- mysql.* ---- */

static enum status rows_of_edges(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->role_count && status == STATUS_OK; i++) {
        const struct account_role *role = &account->roles[i];
        if ((role->flags & ACCOUNT_ROLE_GRANTED) == 0) continue;
        info_text(row, role->host);
        info_text(row, role->user);
        info_text(row, account->host);
        info_text(row, account->user);
        info_literal(row, (role->flags & ACCOUNT_ROLE_ADMIN) != 0 ? "Y" : "N");
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_role_edges(struct info_row *row) {
    return info_each_account(row, rows_of_edges);
}

static enum status rows_of_default_roles(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->role_count && status == STATUS_OK; i++) {
        const struct account_role *role = &account->roles[i];
        if ((role->flags & ACCOUNT_ROLE_DEFAULT) == 0) continue;
        info_text(row, account->host);
        info_text(row, account->user);
        info_text(row, role->host);
        info_text(row, role->user);
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_default_roles(struct info_row *row) {
    return info_each_account(row, rows_of_default_roles);
}

/* ---- information_schema ---- */

/* A grant of a role to the principal's account, or to a role that this account has at any depth. */
struct reached_role {
    struct account_name grantee;
    struct account_role role;
};
struct reached_roles {
    struct reached_role *items;
    uint32_t count;
};

static void reach(struct reached_roles *reached, struct arena *arena, const struct account *who,
                  const struct account_role *role) {
    const struct reached_role item = {
        .grantee = {arena_copy(arena, who->user), arena_copy(arena, who->host)},
        .role = {.user = arena_copy(arena, role->user),
                 .host = arena_copy(arena, role->host),
                 .flags = role->flags}};
    reached->items[reached->count++] = item;
}

/* Collects all role grants that the principal's account reaches. They are copied, because the list
 * of accounts may be replaced while rows are sent. */
static struct reached_roles reach_all(struct info_row *row) {
    struct session *session = row->session;
    struct arena *arena = row->arena;
    const struct account *own = role_own_account(session);
    struct reached_roles reached = {0};
    if (own == NULL) return reached;
    struct role_set set = role_granted(session, own, arena);
    struct holders roles = {.items = arena_array(arena, const struct account *, set.count),
                            .capacity = set.count};
    for (uint32_t i = 0; i < set.count; i++) roles.items[roles.count++] = set.items[i].account;
    role_add_inner(session->server->accounts, arena, &roles, 0);
    size_t count = set.count;
    for (uint32_t i = 0; i < roles.count; i++) count += roles.items[i]->role_count;
    reached.items = arena_array(arena, struct reached_role, count);
    for (uint32_t i = 0; i < set.count; i++) reach(&reached, arena, own, &set.items[i]);
    for (uint32_t i = 0; i < roles.count; i++)
        for (uint32_t r = 0; r < roles.items[i]->role_count; r++)
            if ((roles.items[i]->roles[r].flags & ACCOUNT_ROLE_GRANTED) != 0)
                reach(&reached, arena, roles.items[i], &roles.items[i]->roles[r]);
    return reached;
}

/* Emits the role grants that the principal's account has, directly or through other roles, and that
 * have one of `flags`. */
static enum status rows_of_reached(struct info_row *row, uint8_t flags) {
    const struct account_name *own = &session_principal(row->session)->account;
    struct reached_roles reached = reach_all(row);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < reached.count && status == STATUS_OK; i++) {
        const struct reached_role *item = &reached.items[i];
        if ((item->role.flags & flags) == 0) continue;
        info_text(row, own->user);
        info_text(row, own->host);
        info_text(row, item->grantee.user);
        info_text(row, item->grantee.host);
        info_text(row, item->role.user);
        info_text(row, item->role.host);
        put_flag(row, item->role.flags, ACCOUNT_ROLE_ADMIN);
        put_flag(row, item->role.flags, ACCOUNT_ROLE_DEFAULT);
        put_flag(row, item->role.flags, ACCOUNT_ROLE_MANDATORY);
        status = info_emit(row);
    }
    return status;
}

enum status info_applicable_roles(struct info_row *row) {
    return rows_of_reached(row, ACCOUNT_ROLE_GRANTED | ACCOUNT_ROLE_MANDATORY);
}

enum status info_administrable_roles(struct info_row *row) {
    return rows_of_reached(row, ACCOUNT_ROLE_ADMIN);
}

enum status info_enabled_roles(struct info_row *row) {
    struct session *session = row->session;
    struct slice names = arena_copy(row->arena, role_current(session));
    const struct account *own = role_own_account(session);
    enum status status = STATUS_OK;
    if (own == NULL) return STATUS_OK;
    struct role_set set = role_granted(session, own, row->arena);
    struct account_name name;
    uint32_t at = 0; /* Both lists are sorted by name. */
    while (status == STATUS_OK && role_list_next(&names, row->arena, &name)) {
        while (at < set.count && !(slice_equal(set.items[at].user, name.user) &&
                                   slice_equal(set.items[at].host, name.host)))
            at++;
        uint8_t flags = at < set.count ? set.items[at].flags : 0;
        info_text(row, name.user);
        info_text(row, name.host);
        put_flag(row, flags, ACCOUNT_ROLE_DEFAULT);
        put_flag(row, flags, ACCOUNT_ROLE_MANDATORY);
        status = info_emit(row);
    }
    return status;
}
