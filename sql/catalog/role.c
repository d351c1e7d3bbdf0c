/* role.c: finds the accounts whose privileges a session has.
 *
 * These accounts, called holders, are the session's own account, its active roles, and the roles of
 * those roles at any depth.
 *
 *   (ROLE-1) A role can be active only if it was granted directly to the account or is in
 *       mandatory_roles. A role that is revoked or dropped is inactive from the next statement on.
 *   (ROLE-2) A session without active roles has one holder, so roles add no cost to its checks.
 *   (ROLE-3) As in MySQL, such a session gains no static global privilege until SET ROLE. Unlike
 *       there, it loses a revoked one at once.
 */
#include "sql/catalog/role.h"

#include "sql/catalog/privilege.h"

#include <stdlib.h>

#include "base/grow.h"
#include "row/text/collation.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/quota.h"
#include "sql/common/quote.h"

/* ---- lists of names ---- */

static bool is_quote(uint8_t byte) { return byte == '`' || byte == '\'' || byte == '"'; }

static bool is_bare(uint8_t byte) {
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || byte == '_' || byte == '$' || byte == '%' ||
           byte == '.' || byte == '-' || byte >= 0x80;
}

static void skip(struct slice *text, size_t size) { *text = slice_part(*text, size, text->size); }

static void skip_spaces(struct slice *text) {
    while (text->size > 0 && text->data[0] == ' ') skip(text, 1);
}

/* Consumes a quoted name, in which a doubled quote stands for one. Returns false if it is not
 * closed. */
static bool take_quoted(struct slice *text, struct arena *arena, struct slice *name_out) {
    struct buffer name = buffer_of(arena);
    uint8_t quote = text->data[0];
    size_t at = 1;
    for (; at < text->size; at++) {
        bool is_end = text->data[at] == quote;
        if (is_end && at + 1 < text->size && text->data[at + 1] == quote)
            at++;
        else if (is_end)
            break;
        buffer_append_byte(&name, text->data[at]);
    }
    bool is_closed = at < text->size;
    skip(text, MIN(at + 1, text->size));
    *name_out = buffer_slice(&name);
    return is_closed;
}

static bool take_word(struct slice *text, struct arena *arena, struct slice *word_out) {
    size_t size = 0;
    *word_out = SLICE_EMPTY;
    if (text->size > 0 && is_quote(text->data[0])) return take_quoted(text, arena, word_out);
    while (size < text->size && is_bare(text->data[size])) size++;
    *word_out = slice_part(*text, 0, size);
    skip(text, size);
    return size > 0;
}

/* Consumes one item of the list and its comma. Returns false if the item is not a valid name. */
static bool take_name(struct slice *list, struct arena *arena, struct account_name *name_out) {
    skip_spaces(list);
    bool is_name = take_word(list, arena, &name_out->user);
    name_out->host = SLICE_LITERAL("%");
    if (is_name && list->size > 0 && list->data[0] == '@') {
        skip(list, 1);
        is_name = take_word(list, arena, &name_out->host);
    }
    skip_spaces(list);
    is_name = is_name && (list->size == 0 || list->data[0] == ',');
    size_t rest = 0;
    while (rest < list->size && list->data[rest] != ',') rest++;
    skip(list, MIN(rest + 1, list->size));
    return is_name;
}

bool role_list_next(struct slice *list, struct arena *arena, struct account_name *name_out) {
    while (list->size > 0)
        if (take_name(list, arena, name_out)) return true;
    return false;
}

void role_put_name(struct buffer *out, struct slice user, struct slice host) {
    quote_name(out, user);
    buffer_append_byte(out, '@');
    quote_name(out, host);
}

/* ---- granted roles ---- */

static struct slice mandatory_roles(const struct session *session) {
    const struct value roles = settings_global(session->server, VARIABLE_mandatory_roles);
    return value_is_null(&roles) ? SLICE_EMPTY : value_slice(&roles);
}

bool role_is_mandatory(const struct session *session, const struct account *role) {
    struct slice list = mandatory_roles(session);
    struct account_name name;
    while (role_list_next(&list, session->frame->arena, &name))
        if (slice_equal(name.user, role->user) && slice_equal_nocase(name.host, role->host))
            return true;
    return false;
}

static int by_name(const void *a, const void *b) {
    const struct account_role *one = a, *other = b;
    int order = slice_compare(one->user, other->user);
    return order != 0 ? order : slice_compare(one->host, other->host);
}

/* Adds the mandatory roles to `known`. Skips names without an account, and the account itself. */
static void add_mandatory(const struct session *session, struct account *known,
                          struct arena *arena) {
    struct slice list = mandatory_roles(session);
    struct account_name name;
    while (role_list_next(&list, arena, &name)) {
        const struct account *role =
            account_list_find(session->server->accounts, name.user, name.host);
        bool is_own = role != NULL && slice_equal(role->user, known->user) &&
                      slice_equal(role->host, known->host);
        if (role == NULL || is_own) continue;
        struct account_role *entry = account_role_of(known, role->user, role->host, arena);
        entry->flags |= ACCOUNT_ROLE_MANDATORY;
        entry->account = role;
    }
}

void role_set_sort(struct role_set *set) {
    if (set->count > 0) qsort(set->items, set->count, sizeof *set->items, by_name);
}

struct role_set role_granted(const struct session *session, const struct account *account,
                             struct arena *arena) {
    struct account known = *account;
    known.roles = arena_array(arena, struct account_role, account->role_count);
    if (account->role_count > 0)
        memcpy(known.roles, account->roles, account->role_count * sizeof *known.roles);
    add_mandatory(session, &known, arena);
    uint32_t count = 0;
    for (uint32_t i = 0; i < known.role_count; i++) {
        bool is_granted =
            (known.roles[i].flags & (ACCOUNT_ROLE_GRANTED | ACCOUNT_ROLE_MANDATORY)) != 0;
        if (!is_granted || known.roles[i].account == NULL) continue;
        /* The names are copied, because the daemon's list of accounts may be rebuilt while the
         * caller waits to send rows. */
        known.roles[count] = known.roles[i];
        known.roles[count].user = arena_copy(arena, known.roles[i].user);
        known.roles[count++].host = arena_copy(arena, known.roles[i].host);
    }
    struct role_set set = {.items = known.roles, .count = count};
    role_set_sort(&set);
    return set;
}

/* ---- active roles ---- */

static void put_names(struct buffer *out, const struct role_set *set) {
    for (uint32_t i = 0; i < set->count; i++) {
        if (i > 0) buffer_append_byte(out, ',');
        role_put_name(out, set->items[i].user, set->items[i].host);
    }
}

static void use_for(struct session *session, struct principal *principal,
                    const struct role_set *set) {
    struct buffer text = buffer_of(session->frame->arena);
    put_names(&text, set);
    const struct value value = value_of_system_text(buffer_slice(&text));
    kept_value_set(&principal->roles, principal->arena, &value);
    principal->has_set_roles = true;
    /* This invalidates session->holders, the cached list of the account and its active roles. */
    session->accounts_version = 0;
}

/* ROLE-3 */
static void withhold_later_grants(struct session *session, const struct role_set *active) {
    const struct account *account = active->count == 0 ? role_client_account(session) : NULL;
    session->holders.withheld = account == NULL ? 0 : ~(account->global | PRIVILEGES_DYNAMIC);
}

void role_use(struct session *session, const struct role_set *set) {
    use_for(session, session->frame->principal, set);
    if (session->frame->principal == &session->client) withhold_later_grants(session, set);
}

/* Returns the roles that a login to the account activates. */
static struct role_set first_roles(const struct session *session, const struct account *account,
                                   struct arena *arena) {
    bool is_all = settings_global(session->server, VARIABLE_activate_all_roles_on_login).i != 0;
    if (account->role_count == 0 && !is_all) return (struct role_set){0};
    struct role_set set = role_granted(session, account, arena);
    uint32_t count = 0;
    for (uint32_t i = 0; i < set.count; i++)
        if (is_all || (set.items[i].flags & ACCOUNT_ROLE_DEFAULT) != 0)
            set.items[count++] = set.items[i];
    set.count = count;
    return set;
}

const struct account *role_client_account(const struct session *session) {
    static const struct account applier = {.global = PRIVILEGES_ALL};
    if (session->is_applier) return &applier;
    const struct account_name *name = &session->client.account;
    const struct account *account =
        account_list_find_active(session->server->accounts, name->user, name->host);
    bool is_same = account != NULL && account_id(account) == session->client.account_id;
    /* A new account of the same name does not count (PRINCIPAL-4). */
    return is_same ? account : NULL;
}

const struct account *role_own_account(struct session *session) {
    const struct principal *principal = session_principal(session);
    struct account_list *list = session->server->accounts;
    if (session->schema != NULL) account_list_renew(list, session->schema);
    switch (principal->kind) {
    case PRINCIPAL_CLIENT: return role_client_account(session);
    case PRINCIPAL_DEFINER:
        return account_list_find_active(list, principal->account.user, principal->account.host);
    case PRINCIPAL_SYSTEM:
    case PRINCIPAL_REDIS: return NULL;
    }
    UNREACHABLE();
}

void role_open(struct session *session) {
    const struct account *account = role_client_account(session);
    struct role_set set = {0};
    if (account != NULL) set = first_roles(session, account, session->frame->arena);
    use_for(session, &session->client, &set);
    withhold_later_grants(session, &set);
    role_holders(session); /* Quotas must recognise an administrator before the first statement. */
}

/* ---- holders ---- */

static void holders_add(struct holders *holders, struct arena *arena,
                        const struct account *account) {
    holders->items =
        array_grow(arena, holders->items, holders->count, &holders->capacity, sizeof(void *));
    holders->items[holders->count++] = account;
}

void role_add_inner(struct account_list *list, struct arena *arena, struct holders *holders,
                    uint32_t from) {
    account_walk_begin(list);
    for (uint32_t i = 0; i < holders->count; i++) account_walk_visit(list, holders->items[i]);
    for (uint32_t i = from; i < holders->count; i++) {
        const struct account *account = holders->items[i];
        for (uint32_t r = 0; r < account->role_count; r++) {
            const struct account_role *role = &account->roles[r];
            bool is_granted = (role->flags & ACCOUNT_ROLE_GRANTED) != 0 && role->account != NULL;
            if (is_granted && account_walk_visit(list, role->account))
                holders_add(holders, arena, role->account);
        }
    }
}

/* Returns those of the principal's active roles that its account still has (ROLE-1). */
static struct role_set still_granted(struct session *session, const struct principal *principal,
                                     const struct account *account) {
    struct arena *arena = session->frame->arena;
    struct account_list *list = session->server->accounts;
    struct role_set set = role_granted(session, account, arena);
    struct slice text = value_slice(&principal->roles.value);
    struct account_name name;
    account_walk_begin(list);
    while (role_list_next(&text, arena, &name)) {
        const struct account *role = account_list_find(list, name.user, name.host);
        if (role != NULL) account_walk_visit(list, role);
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < set.count; i++)
        if (account_walk_has(list, set.items[i].account)) set.items[count++] = set.items[i];
    set.count = count;
    return set;
}

static void resolve(struct session *session) {
    struct account_list *list = session->server->accounts;
    struct holders *holders = &session->holders;
    const struct account *account = role_client_account(session);
    holders->count = 0;
    session->client.is_dropped = account == NULL;
    if (account != NULL) holders_add(holders, &session->arena, account);
    session->use = account != NULL ? limit_use(session->server, account) : NULL;
    if (account != NULL && value_slice(&session->client.roles.value).size > 0) {
        struct role_set set = still_granted(session, &session->client, account);
        use_for(session, &session->client, &set);
        for (uint32_t i = 0; i < set.count; i++)
            holders_add(holders, &session->arena, set.items[i].account);
        role_add_inner(list, &session->arena, holders, 1);
    }
    session->quota.is_administrator = quota_is_administrator(holders);
    session->accounts_version = account_list_version(list);
}

const struct holders *role_holders(struct session *session) {
    if (session->accounts_version != account_list_version(session->server->accounts))
        resolve(session);
    return &session->holders;
}

static struct holders holders_with(struct session *session, const struct account *account,
                                   const struct role_set *set) {
    struct arena *arena = session->frame->arena;
    struct holders holders = {0};
    holders_add(&holders, arena, account);
    for (uint32_t i = 0; i < set->count; i++) holders_add(&holders, arena, set->items[i].account);
    if (set->count > 0) role_add_inner(session->server->accounts, arena, &holders, 1);
    return holders;
}

struct holders role_holders_of_definer(struct session *session, const struct account *account) {
    if (account == NULL) return (struct holders){0};
    const struct role_set set = first_roles(session, account, session->frame->arena);
    return holders_with(session, account, &set);
}

/* Returns the active roles of the running definer, whose account is given. */
static struct role_set definer_roles(struct session *session, const struct account *account) {
    const struct principal *principal = session_principal(session);
    return principal->has_set_roles ? still_granted(session, principal, account)
                                    : first_roles(session, account, session->frame->arena);
}

static struct holders holders_for_redis(struct session *session) {
    struct arena *arena = session->frame->arena;
    struct account *account = arena_new(arena, struct account);
    account->databases = arena_new(arena, struct account_database);
    const struct slice database = SLICE_LITERAL("redis");
    const uint64_t cleans = PRIVILEGE(SELECT) | PRIVILEGE(DELETE);
    const struct account_table tables[] = {
        {.database = database, .table = SLICE_LITERAL("keyspace"), .privileges = cleans},
        {.database = database, .table = SLICE_LITERAL("keyspace_fields"), .privileges = cleans},
        {.database = database,
         .table = SLICE_LITERAL("keyspace_hashes"),
         .privileges = cleans | PRIVILEGE(UPDATE)}};
    account->databases[account->database_count++] =
        (struct account_database){database, PRIVILEGE(CREATE)};
    account->tables = memcpy(arena_alloc(arena, sizeof tables), tables, sizeof tables);
    account->table_count = ARRAY_COUNT(tables);
    return holders_with(session, account, &(struct role_set){0});
}

struct holders role_holders_of_principal(struct session *session) {
    if (session_principal(session)->kind == PRINCIPAL_CLIENT) return *role_holders(session);
    if (session_principal(session)->kind == PRINCIPAL_REDIS) return holders_for_redis(session);
    const struct account *account = role_own_account(session);
    /* A dropped definer has no account and so no privileges. Neither has the system principal,
     * which the server uses for its own statements (PRINCIPAL-2). */
    if (account == NULL) return (struct holders){0};
    const struct role_set set = definer_roles(session, account);
    return holders_with(session, account, &set);
}

struct slice role_current(struct session *session) {
    const struct principal *principal = session_principal(session);
    bool is_client = principal->kind == PRINCIPAL_CLIENT;
    if (is_client && value_slice(&principal->roles.value).size == 0) return SLICE_EMPTY;
    const struct account *account = role_own_account(session);
    if (account == NULL) return SLICE_EMPTY;
    if (is_client) {
        (void)role_holders(session); /* This removes the roles that were revoked (ROLE-1). */
        return value_slice(&principal->roles.value);
    }
    const struct role_set set = definer_roles(session, account);
    struct buffer text = buffer_of(session->frame->arena);
    put_names(&text, &set);
    return buffer_slice(&text);
}
