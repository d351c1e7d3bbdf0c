/* privilege.c: computes a principal's privileges and checks them.
 *
 * Privileges add up across the levels: global, database, table and column. A database grant names a
 * pattern, and only one matching pattern counts. The grants come from the principal's account and
 * its active roles (role.c), in the SQL daemon's list of accounts.
 */
#include "sql/catalog/privilege.h"

#include "cluster/dictionary.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/database_pattern.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/role.h"

#define P(name, text, levels) {text, levels},
static const struct privilege_info infos[PRIVILEGE_COUNT] = {
#include "sql/catalog/privilege.def"
};
#undef P

static_assert(NEED_SELECT == PRIVILEGE(SELECT) && NEED_INSERT == PRIVILEGE(INSERT),
              "NEED_ bits equal the privilege bits");
static_assert(NEED_UPDATE == PRIVILEGE(UPDATE) && NEED_DELETE == PRIVILEGE(DELETE),
              "NEED_ bits equal the privilege bits");

const struct privilege_info *privilege_info(enum privilege_place place) {
    CHECK(place < PRIVILEGE_COUNT);
    return &infos[place];
}

enum privilege_place privilege_find(struct slice text) {
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++)
        if (slice_is_word(text, infos[i].text)) return (enum privilege_place)i;
    return PRIVILEGE_COUNT;
}

uint64_t privilege_of_level(enum privilege_level level) {
    uint64_t privileges = 0;
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++)
        if (infos[i].levels & level) privileges |= (uint64_t)1 << i;
    return privileges;
}

/* ---- the privileges that are held ---- */

static const struct account_name *name_of(const struct session *session) {
    return &session_principal(session)->account;
}

static struct holders holders_of(struct session *session) {
    CHECK(session->schema != NULL);
    account_list_renew(session->server->accounts, session->schema);
    if (session_principal(session)->kind == PRINCIPAL_CLIENT) return *role_holders(session);
    return role_holders_of_principal(session);
}

/* Returns the global privileges that apply in a database, or in all if `database` is NULL. */
static uint64_t global_in(const struct holders *holders, const struct slice *database) {
    uint64_t held = 0;
    for (uint32_t i = 0; i < holders->count; i++)
        held |= named_grant_unrestricted(holders->items[i], database);
    return held & ~holders->withheld;
}

uint64_t privilege_global(struct session *session) {
    const struct holders holders = holders_of(session);
    return global_in(&holders, NULL);
}

uint64_t privilege_named(struct session *session, const struct named_grant *key) {
    const struct holders holders = holders_of(session);
    uint64_t held = 0;
    for (uint32_t i = 0; i < holders.count; i++) held |= named_grant_held(holders.items[i], key);
    return held;
}

uint64_t privilege_grantable(struct session *session) {
    const struct holders holders = holders_of(session);
    uint64_t grantable = 0;
    for (uint32_t i = 0; i < holders.count; i++) grantable |= account_grantable(holders.items[i]);
    return grantable;
}

typedef bool database_matcher(struct slice pattern, struct slice name);

/* Returns the account's grant on a database. As in MySQL, grants on several matching patterns do
 * not add up. Only the most specific one counts, so that a narrow grant can make an exception from
 * a wide one. */
static uint64_t best_grant(const struct account *account, struct slice name,
                           database_matcher *matches) {
    const struct account_database *best = NULL;
    for (uint32_t i = 0; i < account->database_count; i++) {
        const struct account_database *entry = &account->databases[i];
        if (!matches(entry->pattern, name)) continue;
        if (best == NULL ||
            database_pattern_rank(entry->pattern) > database_pattern_rank(best->pattern))
            best = entry;
    }
    return best != NULL ? best->privileges : 0;
}

static bool is_plain_name(struct slice pattern) {
    return memchr(pattern.data, '%', pattern.size) == NULL &&
           memchr(pattern.data, '_', pattern.size) == NULL;
}

/* Returns the grant on a database when roles are active. MySQL then adds up the grants of the
 * account and its roles on the same pattern. Only one pattern counts: a name without % and _, or
 * else the first in byte order. */
static uint64_t best_grant_with_roles(const struct holders *holders, struct slice name,
                                      database_matcher *matches) {
    struct account_database best = {0};
    for (uint32_t h = 0; h < holders->count; h++) {
        for (uint32_t i = 0; i < holders->items[h]->database_count; i++) {
            const struct account_database *entry = &holders->items[h]->databases[i];
            if (!matches(entry->pattern, name)) continue;
            int order = best.pattern.size == 0
                            ? -1
                            : is_plain_name(best.pattern) - is_plain_name(entry->pattern);
            if (order == 0) order = slice_compare(entry->pattern, best.pattern);
            if (order < 0) best = *entry;
            if (order == 0) best.privileges |= entry->privileges;
        }
    }
    return best.privileges;
}

static uint64_t matching_privileges(const struct holders *holders, struct slice name,
                                    database_matcher *matches) {
    return holders->count == 1 ? best_grant(holders->items[0], name, matches)
                               : best_grant_with_roles(holders, name, matches);
}

static bool matches_name(struct slice pattern, struct slice database) {
    return collation_like(COLLATION_UTF8MB4_BIN, database, pattern, '\\');
}

static uint64_t database_privileges(const struct holders *holders, struct slice database) {
    return global_in(holders, &database) | matching_privileges(holders, database, matches_name);
}

uint64_t privilege_pattern(struct session *session, struct slice pattern) {
    const struct holders holders = holders_of(session);
    return global_in(&holders, NULL) |
           matching_privileges(&holders, pattern, database_pattern_covers);
}

uint64_t privilege_database(struct session *session, struct slice database) {
    const struct holders holders = holders_of(session);
    return database_privileges(&holders, database);
}

static const struct account_table *table_entry(const struct account *account, struct slice database,
                                               struct slice table) {
    for (uint32_t i = 0; i < account->table_count; i++) {
        const struct account_table *entry = &account->tables[i];
        if (slice_equal(entry->database, database) && slice_equal(entry->table, table))
            return entry;
    }
    return NULL;
}

static uint64_t table_privileges(const struct holders *holders, struct slice database,
                                 struct slice table) {
    uint64_t held = database_privileges(holders, database);
    for (uint32_t i = 0; i < holders->count; i++) {
        const struct account_table *entry = table_entry(holders->items[i], database, table);
        if (entry != NULL) held |= entry->privileges;
    }
    return held;
}

uint64_t privilege_table(struct session *session, struct slice database, struct slice table) {
    const struct holders holders = holders_of(session);
    return table_privileges(&holders, database, table);
}

static bool has_role(const struct holders *holders, const struct account *role) {
    for (uint32_t i = 0; i < holders->count; i++)
        if (account_role_find(holders->items[i], role->user, role->host) != NULL) return true;
    return false;
}

uint64_t privilege_table_in(struct session *session, const struct schema *schema,
                            struct slice database, struct slice table) {
    struct arena *arena = session->frame->arena;
    const struct holders now = holders_of(session);
    struct holders then = {.items = arena_array(arena, const struct account *, now.count)};
    for (uint32_t i = 0; i < now.count; i++) {
        const struct account *holder = now.items[i];
        const struct slice name = account_object_name(holder->user, holder->host, arena);
        struct account *old = arena_new(arena, struct account);
        struct slice bytes;
        /* The first holder is the account, and the others are its roles. */
        if (i > 0 &&
            (then.count == 0 || !(has_role(&then, holder) || role_is_mandatory(session, holder))))
            continue;
        if (schema_object(schema, SYSTEM_DATABASE, name, &bytes) &&
            account_decode(bytes, arena, old) == STATUS_OK && account_id(old) == account_id(holder))
            then.items[then.count++] = old;
    }
    return table_privileges(&then, database, table);
}

/* Returns the column grants on one column, or on all columns combined if `column` is empty. */
static uint64_t column_privileges_of(const struct holders *holders, struct slice database,
                                     struct slice table, struct slice column) {
    uint64_t held = 0;
    for (uint32_t h = 0; h < holders->count; h++) {
        const struct account_table *entry = table_entry(holders->items[h], database, table);
        for (uint32_t i = 0; entry != NULL && i < entry->column_count; i++)
            if (column.size == 0 || slice_equal_nocase(entry->columns[i].name, column))
                held |= entry->columns[i].privileges;
    }
    return held;
}

uint64_t privilege_column(struct session *session, struct slice database, struct slice table,
                          struct slice column) {
    const struct holders holders = holders_of(session);
    return table_privileges(&holders, database, table) |
           column_privileges_of(&holders, database, table, column);
}

/* Returns the privileges of a level that allow an operation. GRANT OPTION alone allows none, so it
 * reveals nothing in a database. */
static uint64_t operations_of(enum privilege_level level) {
    return privilege_of_level(level) & ~PRIVILEGE(GRANT);
}

bool privilege_any_on_table(struct session *session, struct slice database, struct slice table) {
    const struct holders holders = holders_of(session);
    for (uint32_t i = 0; i < holders.count; i++) {
        const struct account_table *entry = table_entry(holders.items[i], database, table);
        /* Any grant on the table itself makes it visible, even a bare GRANT OPTION. */
        if (entry != NULL && entry->privileges != 0) return true;
    }
    uint64_t held = privilege_column(session, database, table, SLICE_EMPTY);
    return (held & operations_of(PRIVILEGE_TABLE)) != 0;
}

bool privilege_sees_definition(struct session *session, struct slice database, struct slice table) {
    return (privilege_table(session, database, table) & operations_of(PRIVILEGE_TABLE)) != 0;
}

bool privilege_sees_column(struct session *session, const struct table_definition *table,
                           uint32_t column) {
    if (catalog_is_virtual(table->database) || (table->options & TABLE_TEMPORARY) != 0) return true;
    return (privilege_column(session, table->database, table->name, table->columns[column].name) &
            PRIVILEGES_OF_COLUMNS) != 0;
}

uint64_t privilege_routine(struct session *session, struct slice database, uint8_t kind,
                           struct slice name) {
    const struct holders holders = holders_of(session);
    uint64_t held = database_privileges(&holders, database);
    for (uint32_t i = 0; i < holders.count; i++) {
        const struct account_routine *entry =
            account_routine_find(holders.items[i], database, kind, name);
        if (entry != NULL) held |= entry->privileges;
    }
    return held;
}

bool privilege_gives_role(struct session *session, struct slice user, struct slice host) {
    const struct holders holders = holders_of(session);
    for (uint32_t i = 0; i < holders.count; i++) {
        const struct account_role *role = account_role_find(holders.items[i], user, host);
        if (role != NULL && (role->flags & ACCOUNT_ROLE_ADMIN) != 0) return true;
    }
    return false;
}

/* Returns whether the account has a grant on a routine or column in the database, or one of the
 * privileges `on_table` on one of its tables. */
static bool names_database(const struct account *account, struct slice database,
                           uint64_t on_table) {
    for (uint32_t i = 0; i < account->table_count; i++) {
        const struct account_table *table = &account->tables[i];
        bool is_enough = (table->privileges & on_table) != 0 || table->column_count > 0;
        if (is_enough && slice_equal(table->database, database)) return true;
    }
    for (uint32_t i = 0; i < account->routine_count; i++)
        if (slice_equal(account->routines[i].database, database)) return true;
    return false;
}

static bool holds_in_database(struct session *session, struct slice database, uint64_t enough,
                              uint64_t on_table) {
    if (catalog_is_virtual(database)) return true;
    const struct holders holders = holders_of(session);
    if ((database_privileges(&holders, database) & enough) != 0) return true;
    for (uint32_t i = 0; i < holders.count; i++)
        if (names_database(holders.items[i], database, on_table)) return true;
    return false;
}

bool privilege_any_in_database(struct session *session, struct slice database) {
    return holds_in_database(session, database, operations_of(PRIVILEGE_DATABASE), UINT64_MAX);
}

bool privilege_sees_database(struct session *session, struct slice database) {
    /* As in MySQL, GRANT OPTION makes a database visible if it is held on that database, but not if
     * it is held globally. */
    uint64_t option = PRIVILEGE(GRANT) & ~privilege_global(session);
    return holds_in_database(session, database,
                             operations_of(PRIVILEGE_DATABASE) | PRIVILEGE(SHOW_DATABASES) | option,
                             UINT64_MAX);
}

/* ---- checks ---- */

static const char *first_name(uint64_t privileges) {
    return infos[__builtin_ctzll(privileges)].text;
}

enum status privilege_refuse_table(struct session *session, const char *command,
                                   struct slice table) {
    return diagnostics_error(session->frame->diagnostics, ER_TABLEACCESS_DENIED_ERROR, command,
                             session_text(session, name_of(session)->user),
                             session_text(session, name_of(session)->host),
                             session_text(session, table));
}

enum status privilege_refuse_account(struct session *session) {
    const struct account *own = role_own_account(session);
    return diagnostics_error(session->frame->diagnostics, ER_ACCESS_DENIED_ERROR,
                             session_text(session, name_of(session)->user),
                             session_text(session, name_of(session)->host),
                             own != NULL && own->stored.size > 0 ? "YES" : "NO");
}

/* Any account may read tessera.recent_changes, which shows it only the rows that it may see. */
static bool is_open_to_all(struct session *session, uint64_t needed, struct slice database,
                           struct slice table) {
    return (needed & ~PRIVILEGE(SELECT)) == 0 && slice_equal(database, TESSERA_DATABASE) &&
           slice_equal(table, SLICE_LITERAL("recent_changes")) &&
           built_in_table(session, database, table) != NULL;
}

enum status privilege_check_table(struct session *session, uint64_t needed, struct slice database,
                                  struct slice table) {
    if (catalog_is_own(session, database) || is_open_to_all(session, needed, database, table))
        return STATUS_OK;
    if (catalog_is_virtual(database)) {
        if ((needed & ~PRIVILEGE(SELECT)) == 0) return STATUS_OK;
        return diagnostics_error(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
                                 session_text(session, name_of(session)->user),
                                 session_text(session, name_of(session)->host),
                                 session_text(session, database));
    }
    uint64_t held = privilege_global(session);
    if ((needed & ~held) == 0) return STATUS_OK;
    uint64_t missing = needed & ~privilege_table(session, database, table);
    return missing == 0 ? STATUS_OK : privilege_refuse_table(session, first_name(missing), table);
}

/* As in MySQL, any privilege on the table itself allows DESCRIBE. Of the global and database
 * privileges, only SELECT does. */
enum status privilege_check_describe(struct session *session, struct slice database,
                                     struct slice table) {
    const struct holders holders = holders_of(session);
    for (uint32_t i = 0; i < holders.count; i++)
        if (table_entry(holders.items[i], database, table) != NULL &&
            privilege_any_on_table(session, database, table))
            return STATUS_OK;
    return privilege_check_table(session, PRIVILEGE(SELECT), database, table);
}

enum status privilege_check_listing(struct session *session, struct slice database) {
    if (privilege_any_in_database(session, database)) return STATUS_OK;
    return privilege_check_database(session, PRIVILEGES_ALL, database);
}

enum status privilege_check_use(struct session *session, struct slice database) {
    const uint64_t on_table = ~PRIVILEGE(GRANT);
    if (holds_in_database(session, database, operations_of(PRIVILEGE_DATABASE), on_table))
        return STATUS_OK;
    return privilege_check_database(session, PRIVILEGES_ALL, database);
}

enum status privilege_check_routine(struct session *session, uint64_t needed, uint8_t kind,
                                    const struct ast_name *name) {
    if ((privilege_routine(session, name->schema, kind, name->object) & needed) != 0)
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_PROCACCESS_DENIED_ERROR,
                             needed == PRIVILEGE(EXECUTE) ? "execute" : "alter routine",
                             session_text(session, name_of(session)->user),
                             session_text(session, name_of(session)->host),
                             arena_printf(session->frame->arena, "%s.%s",
                                          session_text(session, name->schema),
                                          session_text(session, name->object)));
}

enum status privilege_check_system_user(struct session *session, struct slice user,
                                        struct slice host) {
    if ((privilege_global(session) & PRIVILEGE(SYSTEM_USER)) != 0) return STATUS_OK;
    const struct account *account = account_list_find(session->server->accounts, user, host);
    if (account == NULL || (account->global & PRIVILEGE(SYSTEM_USER)) == 0) return STATUS_OK;
    return privilege_check_global(session, PRIVILEGE(SYSTEM_USER));
}

enum status privilege_check_system_definer(struct session *session, struct slice user,
                                           struct slice host) {
    if ((privilege_global(session) & PRIVILEGE(SYSTEM_USER)) != 0) return STATUS_OK;
    struct account_list *list = session->server->accounts;
    const struct account *account = account_list_find(list, user, host);
    if (account == NULL || !privilege_reaches_system_user(list, account, session->frame->arena))
        return STATUS_OK;
    return privilege_check_global(session, PRIVILEGE(SYSTEM_USER));
}

bool privilege_reaches_system_user(struct account_list *list, const struct account *account,
                                   struct arena *arena) {
    const struct account *first[] = {account};
    struct holders reached = {.items = first, .count = 1, .capacity = 1};
    role_add_inner(list, arena, &reached, 0);
    for (uint32_t i = 0; i < reached.count; i++)
        if ((reached.items[i]->global & PRIVILEGE(SYSTEM_USER)) != 0) return true;
    return false;
}

/* ---- tables and columns ---- */

/* The privileges that are missing for an access. The access is allowed if there are none. */
struct lack {
    uint64_t privileges;
    /* The column on which the privileges are missing, or empty for the table as a whole. */
    struct slice column;
};

/* Returns whether an access that needs UPDATE writes no column, as in SELECT .. FOR UPDATE. */
static bool only_locks(const struct bound_access *access) {
    for (uint32_t c = 0; access->columns != NULL && c < access->named->column_count; c++)
        if ((access->columns[c] & NEED_UPDATE) != 0) return false;
    return true;
}

/* The dictionary has the passwords of channels. It is open only to the accounts that could get them
 * anyway, by pointing a channel at a server of their own. */
static bool is_secret(const struct holders *holders, const struct bound_access *access) {
    const uint64_t needed = PRIVILEGE(SUPER) | PRIVILEGE(REPLICATION_SLAVE_ADMIN);
    return slice_equal(access->table, DICTIONARY_TABLE_NAME) &&
           slice_equal(access->schema, SYSTEM_DATABASE) && (global_in(holders, NULL) & needed) == 0;
}

/* Returns the privileges that are missing for an access. If the statement names no column, as in
 * SELECT COUNT(*), a grant on any column suffices. */
static struct lack lack_of(const struct holders *holders, const struct bound_access *access) {
    if (is_secret(holders, access)) return (struct lack){.privileges = PRIVILEGE(SELECT)};
    uint64_t held = table_privileges(holders, access->schema, access->table);
    uint64_t missing = access->privileges & ~held;
    if (missing == 0) return (struct lack){0};
    if ((held & (PRIVILEGE(DELETE) | PRIVILEGE(LOCK_TABLES))) != 0 && only_locks(access))
        missing &= ~PRIVILEGE(UPDATE);
    uint64_t of_table =
        missing & ~column_privileges_of(holders, access->schema, access->table, SLICE_EMPTY);
    /* If a statement may change the table but lacks SELECT on a column that it reads, MySQL's error
     * names that column and not the table. */
    bool is_target = (access->privileges & ~of_table & ~PRIVILEGE(SELECT)) != 0;
    if (of_table != 0 && !(of_table == PRIVILEGE(SELECT) && is_target))
        return (struct lack){.privileges = of_table};
    for (uint32_t c = 0; access->columns != NULL && c < access->named->column_count; c++) {
        uint64_t needed = access->columns[c] & missing;
        if (needed == 0) continue;
        struct slice name = bound_column_name(access->named, c);
        needed &= ~column_privileges_of(holders, access->schema, access->table, name);
        if (needed == 0) continue;
        if ((access->whole & needed) != 0) name = SLICE_EMPTY;
        return (struct lack){.privileges = needed, .column = name};
    }
    return (struct lack){.privileges = of_table};
}

static enum status refuse(struct session *session, const struct lack *lack, struct slice table) {
    const struct account_name *who = name_of(session);
    if (lack->column.size == 0)
        return privilege_refuse_table(session, first_name(lack->privileges), table);
    return diagnostics_error(session->frame->diagnostics, ER_COLUMNACCESS_DENIED_ERROR,
                             first_name(lack->privileges), session_text(session, who->user),
                             session_text(session, who->host), session_text(session, lack->column),
                             session_text(session, table));
}

static enum status check_access(struct session *session, const struct bound_access *access) {
    bool is_plain = catalog_is_own(session, access->schema) || catalog_is_virtual(access->schema) ||
                    is_open_to_all(session, access->privileges, access->schema, access->table);
    if (is_plain)
        return privilege_check_table(session, access->privileges, access->schema, access->table);
    const struct holders holders = holders_of(session);
    if ((access->privileges & ~global_in(&holders, NULL)) == 0 && !is_secret(&holders, access))
        return STATUS_OK;
    const struct lack lack = lack_of(&holders, access);
    return lack.privileges == 0 ? STATUS_OK : refuse(session, &lack, access->table);
}

/* Checks an access inside a view. It uses the privileges of the view's definer or, with SQL
 * SECURITY INVOKER, of the current principal. */
static enum status check_within_view(struct session *session, const struct bound_access *access) {
    const struct bound_security *security = access->security;
    struct holders holders = holders_of(session);
    if (catalog_is_virtual(access->schema)) return STATUS_OK;
    if (bound_has_definer(security))
        holders = role_holders_of_definer(
            session,
            account_list_find_active(session->server->accounts, security->user, security->host));
    if (lack_of(&holders, access).privileges == 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_VIEW_INVALID,
                             session_text(session, security->schema),
                             session_text(session, security->view));
}

enum status privilege_check_accesses(struct session *session, const struct bound_access *accesses,
                                     uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        enum status status = accesses[i].security != NULL ? check_within_view(session, &accesses[i])
                                                          : check_access(session, &accesses[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status privilege_check_unknown_columns(struct session *session,
                                            const struct bound_statement *bound) {
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if (access->unknown_column.size == 0 || catalog_is_virtual(access->schema) ||
            catalog_is_own(session, access->schema) ||
            (privilege_table(session, access->schema, access->table) & PRIVILEGE(SELECT)) != 0)
            continue;
        return refuse(session, &(struct lack){PRIVILEGE(SELECT), access->unknown_column},
                      access->table);
    }
    return STATUS_OK;
}

enum status privilege_check_explain(struct session *session, const struct bound_statement *bound) {
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        struct slice view;
        if (catalog_is_virtual(access->schema)) continue;
        uint64_t needed = access->security != NULL ? PRIVILEGE(SELECT) : 0;
        if (catalog_view(session, access->schema, access->table, &view))
            needed |= PRIVILEGE(SHOW_VIEW);
        if ((needed & ~privilege_table(session, access->schema, access->table)) != 0)
            return diagnostics_error(session->frame->diagnostics, ER_VIEW_NO_EXPLAIN);
    }
    return STATUS_OK;
}

bool privilege_reads_view_tables(struct session *session, const struct bound_statement *bound) {
    if (bound->kind != BOUND_QUERY || bound->definer_view_count == 0 ||
        session_principal(session)->kind != PRINCIPAL_CLIENT)
        return false;
    for (uint32_t i = 0; i < bound->call_count; i++)
        if (bound->calls[i].security != NULL) return false;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if (access->security == NULL) continue;
        if (catalog_is_virtual(access->schema) ||
            (privilege_table(session, access->schema, access->table) & PRIVILEGE(SELECT)) == 0)
            return false;
    }
    return true;
}

enum status privilege_check_columns(struct session *session, uint64_t needed,
                                    const struct ast_name *table, const struct slice *columns,
                                    uint32_t column_count) {
    if (catalog_is_virtual(table->schema) ||
        is_open_to_all(session, needed, table->schema, table->object))
        return privilege_check_table(session, needed, table->schema, table->object);
    uint64_t missing = needed & ~privilege_table(session, table->schema, table->object);
    if (missing == 0 || catalog_is_own(session, table->schema)) return STATUS_OK;
    const struct holders holders = holders_of(session);
    struct lack lack = {.privileges = missing & ~column_privileges_of(&holders, table->schema,
                                                                      table->object, SLICE_EMPTY)};
    for (uint32_t i = 0; i < column_count && lack.privileges == 0; i++) {
        lack.column = columns[i];
        lack.privileges =
            missing & ~column_privileges_of(&holders, table->schema, table->object, columns[i]);
    }
    return lack.privileges == 0 ? STATUS_OK : refuse(session, &lack, table->object);
}

enum status privilege_check_database(struct session *session, uint64_t needed,
                                     struct slice database) {
    if ((needed & ~privilege_database(session, database)) == 0 && !catalog_is_virtual(database))
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
                             session_text(session, name_of(session)->user),
                             session_text(session, name_of(session)->host),
                             session_text(session, database));
}

enum status privilege_check_global(struct session *session, uint64_t needed) {
    if ((needed & privilege_global(session)) != 0) return STATUS_OK;
    struct buffer names = buffer_of(session->frame->arena);
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++) {
        if ((needed >> i & 1) == 0) continue;
        if (names.size > 0) buffer_append(&names, SLICE_LITERAL(", "));
        buffer_append_text(&names, infos[i].text);
    }
    return diagnostics_error(session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
                             session_text(session, buffer_slice(&names)));
}
