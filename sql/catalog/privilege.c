/* privilege.c: may the session do this?
 *
 *   global --or--> database (patterns that match) --or--> table (and its columns)
 *
 * What the session's account and its active roles hold (role.c) is looked up in the daemon's list
 * for the dictionary version that the statement holds; who they are is kept until that changes.
 */
#include "sql/catalog/privilege.h"

#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/role.h"

#define P(name, text, levels) {text, levels},
static const struct privilege_info infos[PRIVILEGE_COUNT] = {
#include "sql/catalog/privilege.def"
};
#undef P

static_assert(NEED_SELECT == PRIVILEGE(SELECT) && NEED_INSERT == PRIVILEGE(INSERT),
              "one numbering");
static_assert(NEED_UPDATE == PRIVILEGE(UPDATE) && NEED_DELETE == PRIVILEGE(DELETE),
              "one numbering");

const struct privilege_info *privilege_info(enum privilege_place place) {
    CHECK(place < PRIVILEGE_COUNT);
    return &infos[place];
}

enum privilege_place privilege_find(struct slice text) {
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++)
        if (slice_equal_nocase(text, slice_of_text(infos[i].text))) return (enum privilege_place)i;
    return PRIVILEGE_COUNT;
}

uint64_t privilege_of_level(enum privilege_level level) {
    uint64_t privileges = 0;
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++)
        if (infos[i].levels & level) privileges |= (uint64_t)1 << i;
    return privileges;
}

/* ---- what is held ---- */

static const struct account_name *name_of(const struct session *session) {
    return &session_principal(session)->account;
}

static struct holders holders_of(struct session *session) {
    CHECK(session->schema != NULL);
    account_list_renew(session->server->accounts, session->schema);
    if (session_principal(session)->kind == PRINCIPAL_CLIENT) return *role_holders(session);
    return role_holders_of_principal(session);
}

uint64_t privilege_global(struct session *session) {
    const struct holders holders = holders_of(session);
    uint64_t held = 0;
    for (uint32_t i = 0; i < holders.count; i++) held |= holders.items[i]->global;
    return held;
}

static uint64_t database_privileges(const struct holders *holders, struct slice database) {
    uint64_t held = 0;
    for (uint32_t h = 0; h < holders->count; h++) {
        const struct account *account = holders->items[h];
        held |= account->global;
        for (uint32_t i = 0; i < account->database_count; i++) {
            const struct account_database *entry = &account->databases[i];
            if (collation_like(COLLATION_UTF8MB4_BIN, database, entry->pattern, '\\'))
                held |= entry->privileges;
        }
    }
    return held;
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

/* On all those columns together for which `column` is empty, else on that one. */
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

bool privilege_any_on_table(struct session *session, struct slice database, struct slice table) {
    return privilege_column(session, database, table, SLICE_EMPTY) != 0;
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

static bool names_database(const struct account *account, struct slice database) {
    for (uint32_t i = 0; i < account->table_count; i++)
        if (slice_equal(account->tables[i].database, database)) return true;
    for (uint32_t i = 0; i < account->routine_count; i++)
        if (slice_equal(account->routines[i].database, database)) return true;
    return false;
}

bool privilege_any_in_database(struct session *session, struct slice database) {
    const uint64_t of_databases = privilege_of_level(PRIVILEGE_DATABASE);
    if (catalog_is_virtual(database)) return true;
    const struct holders holders = holders_of(session);
    uint64_t held = database_privileges(&holders, database);
    if ((held & (of_databases | PRIVILEGE(SHOW_DATABASES))) != 0) return true;
    for (uint32_t i = 0; i < holders.count; i++)
        if (names_database(holders.items[i], database)) return true;
    return false;
}

/* ---- checks ---- */

static const char *text_of(struct session *session, struct slice text) {
    return arena_text(session->frame->arena, text);
}

static const char *first_name(uint64_t privileges) {
    return infos[__builtin_ctzll(privileges)].text;
}

enum status privilege_check_table(struct session *session, uint64_t needed, struct slice database,
                                  struct slice table) {
    if (catalog_is_own(session, database)) return STATUS_OK;
    if (catalog_is_virtual(database)) {
        if ((needed & ~PRIVILEGE(SELECT)) == 0) return STATUS_OK;
        return diagnostics_error(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
                                 text_of(session, name_of(session)->user),
                                 text_of(session, name_of(session)->host),
                                 text_of(session, database));
    }
    uint64_t held = privilege_global(session);
    if ((needed & ~held) == 0) return STATUS_OK;
    uint64_t missing = needed & ~privilege_table(session, database, table);
    if (missing == 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_TABLEACCESS_DENIED_ERROR,
                             first_name(missing), text_of(session, name_of(session)->user),
                             text_of(session, name_of(session)->host), text_of(session, table));
}

/* ---- tables and columns ---- */

/* What an access lacks; no privileges: nothing. */
struct lack {
    uint64_t privileges;
    struct slice column; /* empty: it lacks them on the table */
};

/* Something on a column is enough for the table, when no column was named: SELECT COUNT(*). */
static struct lack lack_of(const struct holders *holders, const struct bound_access *access) {
    uint64_t missing =
        access->privileges & ~table_privileges(holders, access->schema, access->table);
    if (missing == 0) return (struct lack){0};
    uint64_t of_table =
        missing & ~column_privileges_of(holders, access->schema, access->table, SLICE_EMPTY);
    if (of_table != 0) return (struct lack){.privileges = of_table};
    for (uint32_t c = 0; access->columns != NULL && c < access->named->column_count; c++) {
        uint64_t needed = access->columns[c] & missing;
        if (needed == 0) continue;
        struct slice name = bound_column_name(access->named, c);
        needed &= ~column_privileges_of(holders, access->schema, access->table, name);
        if (needed == 0) continue;
        if ((access->whole & needed) != 0) name = SLICE_EMPTY;
        return (struct lack){.privileges = needed, .column = name};
    }
    return (struct lack){0};
}

static enum status refuse(struct session *session, const struct lack *lack, struct slice table) {
    const struct account_name *who = name_of(session);
    if (lack->column.size == 0)
        return diagnostics_error(session->frame->diagnostics, ER_TABLEACCESS_DENIED_ERROR,
                                 first_name(lack->privileges), text_of(session, who->user),
                                 text_of(session, who->host), text_of(session, table));
    return diagnostics_error(session->frame->diagnostics, ER_COLUMNACCESS_DENIED_ERROR,
                             first_name(lack->privileges), text_of(session, who->user),
                             text_of(session, who->host), text_of(session, lack->column),
                             text_of(session, table));
}

static enum status check_access(struct session *session, const struct bound_access *access) {
    bool is_plain = catalog_is_own(session, access->schema) || catalog_is_virtual(access->schema);
    if (is_plain)
        return privilege_check_table(session, access->privileges, access->schema, access->table);
    const struct holders holders = holders_of(session);
    uint64_t global = 0;
    for (uint32_t i = 0; i < holders.count; i++) global |= holders.items[i]->global;
    if ((access->privileges & ~global) == 0) return STATUS_OK;
    const struct lack lack = lack_of(&holders, access);
    return lack.privileges == 0 ? STATUS_OK : refuse(session, &lack, access->table);
}

/* What a view reads: as its definer, or as who runs the statement. */
static enum status check_within_view(struct session *session, const struct bound_access *access) {
    const struct bound_security *security = access->security;
    struct holders holders = holders_of(session);
    if (catalog_is_virtual(access->schema)) return STATUS_OK;
    if (bound_has_definer(security))
        holders = role_holders_of_definer(
            session, account_list_find(session->server->accounts, security->user, security->host));
    if (lack_of(&holders, access).privileges == 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_VIEW_INVALID,
                             text_of(session, security->schema), text_of(session, security->view));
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

enum status privilege_check_columns(struct session *session, uint64_t needed,
                                    const struct ast_name *table, const struct slice *columns,
                                    uint32_t column_count) {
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
                             text_of(session, name_of(session)->user),
                             text_of(session, name_of(session)->host), text_of(session, database));
}

enum status privilege_check_global(struct session *session, uint64_t needed) {
    if ((needed & privilege_global(session)) != 0) return STATUS_OK;
    struct buffer names = buffer_of(session->frame->arena);
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++) {
        if ((needed >> i & 1) == 0) continue;
        if (names.size > 0) buffer_append(&names, SLICE_LITERAL(", "));
        buffer_append(&names, slice_of_text(infos[i].text));
    }
    return diagnostics_error(session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
                             text_of(session, buffer_slice(&names)));
}
