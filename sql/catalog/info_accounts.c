/* info_accounts.c: the virtual grant tables, such as mysql.user and
 * information_schema.*_PRIVILEGES.
 *
 * These tables are read-only, so accounts change only through statements such as CREATE USER and
 * GRANT. Sending a row may wait, and the list of accounts may be replaced meanwhile, so the
 * accounts are copied first.
 */
#include "sql/catalog/info_accounts.h"

#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/role.h"
#include "sql/catalog/routine.h"

enum account_audience { SEES_OWN, SEES_REGULAR, SEES_ALL };

static enum status each_account(struct info_row *row, enum account_audience audience,
                                info_on_account *visit) {
    struct session *session = row->session;
    struct account_list *list = session->server->accounts;
    uint32_t count = 0;
    account_list_renew(list, session->schema);
    while (account_list_at(list, count) != NULL) count++;
    struct account **accounts = arena_array(row->arena, struct account *, count);
    count = 0;
    const struct account *account, *own = role_own_account(session);
    for (uint32_t i = 0; (account = account_list_at(list, i)) != NULL; i++) {
        bool is_regular = (account->global & PRIVILEGE(SYSTEM_USER)) == 0;
        if (audience == SEES_ALL || (audience == SEES_REGULAR && is_regular) || account == own)
            accounts[count++] = account_copy(account, row->arena);
    }
    accounts_sort(accounts, count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) status = visit(row, accounts[i]);
    return status;
}

/* The tables of `mysql` are guarded by privileges like any table, so they show all rows. */
enum status info_each_account(struct info_row *row, info_on_account *visit) {
    return each_account(row, SEES_ALL, visit);
}

/* Visits the accounts whose grants the principal may see. Any account can read information_schema,
 * so its tables must filter their rows. */
static enum status each_grantee(struct info_row *row, info_on_account *visit) {
    bool sees_all = (privilege_database(row->session, SYSTEM_DATABASE) & PRIVILEGE(SELECT)) != 0;
    return each_account(row, sees_all ? SEES_ALL : SEES_OWN, visit);
}

/* Adds 'Y' if `set` is not 0, and 'N' otherwise. */
static void put_flag(struct info_row *row, uint64_t set) {
    info_literal(row, set != 0 ? "Y" : "N");
}

/* Adds a password policy, which is stored as its value plus one. 0 becomes NULL, the server's
 * default. */
static void put_policy(struct info_row *row, uint64_t number) {
    if (number == 0)
        info_null(row);
    else
        info_uint(row, number - 1);
}

static void put_attribute(struct info_row *row, const struct account *account) {
    if (account->attribute.size == 0)
        info_null(row);
    else
        info_text(row, account->attribute);
}

static enum status row_of_attribute(struct info_row *row, const struct account *account) {
    info_text(row, account->user);
    info_text(row, account->host);
    put_attribute(row, account);
    return info_emit(row);
}

/* ---- mysql.user ---- */

static enum status row_of_user(struct info_row *row, const struct account *account) {
    info_text(row, account->host);
    info_text(row, account->user);
    for (uint32_t i = 0; i <= PRIVILEGE_PLACE_CREATE_TABLESPACE; i++)
        put_flag(row, (account->global >> i & 1) != 0);
    info_literal(row, account->tls == ACCOUNT_TLS_ANY         ? "ANY"
                      : account->tls == ACCOUNT_TLS_X509      ? "X509"
                      : account->tls == ACCOUNT_TLS_SPECIFIED ? "SPECIFIED"
                                                              : "");
    for (uint32_t i = 0; i < ACCOUNT_TLS_TEXT_COUNT; i++) info_text(row, account->tls_texts[i]);
    for (uint32_t i = ACCOUNT_QUERIES; i <= ACCOUNT_USER_CONNECTIONS; i++)
        info_uint(row, account->numbers[i]);
    info_text(row, account->plugin);
    info_text(row, account->stored);
    put_flag(row, account->is_expired);
    info_time(row, account->numbers[ACCOUNT_PASSWORD_US]);
    put_policy(row, account->numbers[ACCOUNT_LIFETIME_DAYS]);
    put_flag(row, account->is_locked);
    put_flag(row, (account->global & PRIVILEGE(CREATE_ROLE)) != 0);
    put_flag(row, (account->global & PRIVILEGE(DROP_ROLE)) != 0);
    uint64_t current = account->numbers[ACCOUNT_REQUIRES_CURRENT];
    put_policy(row, account->numbers[ACCOUNT_HISTORY]);
    put_policy(row, account->numbers[ACCOUNT_REUSE_DAYS]);
    if (current == 0)
        info_null(row);
    else
        put_flag(row, current - 1);
    if (account->attribute.size == 0)
        info_null(row);
    else
        info_literal(row, arena_printf(row->arena, "{\"metadata\": %s}",
                                       arena_text(row->arena, account->attribute)));
    return info_emit(row);
}

enum status info_user_attributes(struct info_row *row) {
    uint64_t held = privilege_table(row->session, SYSTEM_DATABASE, SLICE_LITERAL("user"));
    enum account_audience audience = SEES_OWN;
    if ((held & PRIVILEGE(CREATE_USER)) != 0)
        audience = (held & PRIVILEGE(SYSTEM_USER)) != 0 ? SEES_ALL : SEES_REGULAR;
    if ((held & (PRIVILEGE(SELECT) | PRIVILEGE(UPDATE))) != 0) audience = SEES_ALL;
    return each_account(row, audience, row_of_attribute);
}

enum status info_mysql_user(struct info_row *row) { return info_each_account(row, row_of_user); }

static const uint8_t database_flags[] = {PRIVILEGE_PLACE_SELECT,
                                         PRIVILEGE_PLACE_INSERT,
                                         PRIVILEGE_PLACE_UPDATE,
                                         PRIVILEGE_PLACE_DELETE,
                                         PRIVILEGE_PLACE_CREATE,
                                         PRIVILEGE_PLACE_DROP,
                                         PRIVILEGE_PLACE_GRANT,
                                         PRIVILEGE_PLACE_REFERENCES,
                                         PRIVILEGE_PLACE_INDEX,
                                         PRIVILEGE_PLACE_ALTER,
                                         PRIVILEGE_PLACE_CREATE_TEMPORARY_TABLES,
                                         PRIVILEGE_PLACE_LOCK_TABLES,
                                         PRIVILEGE_PLACE_CREATE_VIEW,
                                         PRIVILEGE_PLACE_SHOW_VIEW,
                                         PRIVILEGE_PLACE_CREATE_ROUTINE,
                                         PRIVILEGE_PLACE_ALTER_ROUTINE,
                                         PRIVILEGE_PLACE_EXECUTE,
                                         PRIVILEGE_PLACE_EVENT,
                                         PRIVILEGE_PLACE_TRIGGER};

static enum status rows_of_databases(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->database_count && status == STATUS_OK; i++) {
        info_text(row, account->host);
        info_text(row, account->databases[i].pattern);
        info_text(row, account->user);
        for (size_t f = 0; f < ARRAY_COUNT(database_flags); f++)
            put_flag(row, (account->databases[i].privileges >> database_flags[f] & 1) != 0);
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_db(struct info_row *row) {
    return info_each_account(row, rows_of_databases);
}

/* Returns the privileges as a value of the SET columns of MySQL's grant tables. */
static struct slice names_of(struct info_row *row, uint64_t privileges) {
    static const struct {
        uint64_t privilege;
        const char *name;
    } members[] = {{PRIVILEGE(SELECT), "Select"},
                   {PRIVILEGE(INSERT), "Insert"},
                   {PRIVILEGE(UPDATE), "Update"},
                   {PRIVILEGE(DELETE), "Delete"},
                   {PRIVILEGE(CREATE), "Create"},
                   {PRIVILEGE(DROP), "Drop"},
                   {PRIVILEGE(EXECUTE), "Execute"},
                   {PRIVILEGE(ALTER_ROUTINE), "Alter Routine"},
                   {PRIVILEGE(GRANT), "Grant"},
                   {PRIVILEGE(REFERENCES), "References"},
                   {PRIVILEGE(INDEX), "Index"},
                   {PRIVILEGE(ALTER), "Alter"},
                   {PRIVILEGE(CREATE_VIEW), "Create View"},
                   {PRIVILEGE(SHOW_VIEW), "Show view"},
                   {PRIVILEGE(TRIGGER), "Trigger"}};
    struct buffer names = buffer_of(row->arena);
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        if ((privileges & members[i].privilege) == 0) continue;
        if (names.size > 0) buffer_append_byte(&names, ',');
        buffer_append_text(&names, members[i].name);
    }
    return buffer_slice(&names);
}

/* Adds the first four columns of tables_priv, columns_priv and procs_priv. */
static void put_object(struct info_row *row, const struct account *account, struct slice database,
                       struct slice name) {
    info_text(row, account->host);
    info_text(row, database);
    info_text(row, account->user);
    info_text(row, name);
}

static enum status rows_of_tables(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->table_count && status == STATUS_OK; i++) {
        const struct account_table *table = &account->tables[i];
        uint64_t of_columns = 0;
        for (uint32_t c = 0; c < table->column_count; c++)
            of_columns |= table->columns[c].privileges;
        put_object(row, account, table->database, table->table);
        info_text(row, table->grantor);
        info_null(row);
        info_text(row, names_of(row, table->privileges));
        info_text(row, names_of(row, of_columns));
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_tables_priv(struct info_row *row) {
    return info_each_account(row, rows_of_tables);
}

static enum status rows_of_columns(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->table_count; i++) {
        const struct account_table *table = &account->tables[i];
        for (uint32_t c = 0; c < table->column_count && status == STATUS_OK; c++) {
            put_object(row, account, table->database, table->table);
            info_text(row, table->columns[c].name);
            info_null(row);
            info_text(row, names_of(row, table->columns[c].privileges));
            status = info_emit(row);
        }
    }
    return status;
}

enum status info_mysql_columns_priv(struct info_row *row) {
    return info_each_account(row, rows_of_columns);
}

static enum status rows_of_routines(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->routine_count && status == STATUS_OK; i++) {
        const struct account_routine *routine = &account->routines[i];
        put_object(row, account, routine->database, routine->name);
        info_literal(row, routine_kind_name((enum ast_routine_kind)routine->kind));
        info_text(row, routine->grantor);
        info_text(row, names_of(row, routine->privileges));
        info_null(row);
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_procs_priv(struct info_row *row) {
    return info_each_account(row, rows_of_routines);
}

static enum status rows_of_passwords(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->past_count && status == STATUS_OK; i++) {
        info_text(row, account->host);
        info_text(row, account->user);
        info_precise_time(row, account->past[i].set_us);
        info_text(row, account->past[i].stored);
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_password_history(struct info_row *row) {
    return info_each_account(row, rows_of_passwords);
}

static enum status rows_of_global_grants(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    const struct named_grant *grants;
    const uint32_t count = named_grant_list_dynamic(account, row->arena, &grants);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        info_text(row, account->user);
        info_text(row, account->host);
        info_text(row, grants[i].name);
        put_flag(row, grants[i].privileges & PRIVILEGE(GRANT));
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_global_grants(struct info_row *row) {
    return info_each_account(row, rows_of_global_grants);
}

static enum status rows_of_proxies(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->named_count && status == STATUS_OK; i++) {
        const struct named_grant *grant = &account->named[i];
        if (grant->kind != NAMED_PROXY) continue;
        info_text(row, account->host);
        info_text(row, account->user);
        info_text(row, grant->host);
        info_text(row, grant->name);
        info_int(row, (grant->privileges & PRIVILEGE(GRANT)) != 0);
        info_literal(row, "");
        info_null(row);
        status = info_emit(row);
    }
    return status;
}

enum status info_mysql_proxies_priv(struct info_row *row) {
    return info_each_account(row, rows_of_proxies);
}

/* ---- information_schema ---- */

/* An account's privileges on one object. `names` holds the object's database, table and column, as
 * far as it has them. */
struct grant_place {
    const struct account *account;
    struct slice names[3];
    uint32_t name_count;
    uint64_t privileges;
    bool is_grantable;
};

static struct slice grantee(struct info_row *row, const struct account *account) {
    return slice_of_text(arena_printf(row->arena, "'%s'@'%s'",
                                      arena_text(row->arena, account->user),
                                      arena_text(row->arena, account->host)));
}

static enum status rows_of_place(struct info_row *row, const struct grant_place *place) {
    uint64_t privileges = place->privileges & ~PRIVILEGE(GRANT);
    enum status status = STATUS_OK;
    struct slice who = grantee(row, place->account);
    for (uint32_t i = 0; i <= PRIVILEGE_COUNT && status == STATUS_OK; i++) {
        bool is_usage = i == PRIVILEGE_COUNT && privileges == 0;
        if (!is_usage && (i == PRIVILEGE_COUNT || (privileges >> i & 1) == 0)) continue;
        info_text(row, who);
        info_literal(row, "def");
        for (uint32_t n = 0; n < place->name_count; n++) info_text(row, place->names[n]);
        info_literal(row, is_usage ? "USAGE" : privilege_info((enum privilege_place)i)->text);
        info_literal(row, place->is_grantable ? "YES" : "NO");
        status = info_emit(row);
    }
    return status;
}

static enum status rows_of_user(struct info_row *row, const struct account *account) {
    const struct grant_place place = {.account = account,
                                      .privileges = account->global & ~PRIVILEGES_DYNAMIC,
                                      .is_grantable = (account->global & PRIVILEGE(GRANT)) != 0};
    const struct named_grant *grants;
    const uint32_t count = named_grant_list_dynamic(account, row->arena, &grants);
    enum status status = rows_of_place(row, &place);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        info_text(row, grantee(row, account));
        info_literal(row, "def");
        info_text(row, grants[i].name);
        info_literal(row, (grants[i].privileges & PRIVILEGE(GRANT)) != 0 ? "YES" : "NO");
        status = info_emit(row);
    }
    return status;
}

enum status info_user_privileges(struct info_row *row) { return each_grantee(row, rows_of_user); }

static enum status rows_of_schemas(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->database_count && status == STATUS_OK; i++) {
        uint64_t held = account->databases[i].privileges;
        const struct grant_place place = {.account = account,
                                          .names = {account->databases[i].pattern},
                                          .name_count = 1,
                                          .privileges = held,
                                          .is_grantable = (held & PRIVILEGE(GRANT)) != 0};
        status = rows_of_place(row, &place);
    }
    return status;
}

enum status info_schema_privileges(struct info_row *row) {
    return each_grantee(row, rows_of_schemas);
}

static enum status rows_of_table_grants(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->table_count && status == STATUS_OK; i++) {
        const struct account_table *table = &account->tables[i];
        const struct grant_place place = {.account = account,
                                          .names = {table->database, table->table},
                                          .name_count = 2,
                                          .privileges = table->privileges,
                                          .is_grantable =
                                              (table->privileges & PRIVILEGE(GRANT)) != 0};
        /* If the table entry has only a GRANT OPTION that came with grants on columns,
         * COLUMN_PRIVILEGES shows it and this table does not. */
        bool is_of_columns = table->privileges == PRIVILEGE(GRANT) && table->column_count > 0;
        if (table->privileges != 0 && !is_of_columns) status = rows_of_place(row, &place);
    }
    return status;
}

enum status info_table_privileges(struct info_row *row) {
    return each_grantee(row, rows_of_table_grants);
}

static enum status rows_of_column_grants(struct info_row *row, const struct account *account) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->table_count; i++) {
        const struct account_table *table = &account->tables[i];
        for (uint32_t c = 0; c < table->column_count && status == STATUS_OK; c++) {
            const struct grant_place place = {
                .account = account,
                .names = {table->database, table->table, table->columns[c].name},
                .name_count = 3,
                .privileges = table->columns[c].privileges,
                .is_grantable = (table->privileges & PRIVILEGE(GRANT)) != 0};
            status = rows_of_place(row, &place);
        }
    }
    return status;
}

enum status info_column_privileges(struct info_row *row) {
    return each_grantee(row, rows_of_column_grants);
}

/* ---- the grants of the active roles ---- */

/* Visits the principal's active roles, and the roles that those have at any depth. */
static enum status each_active_role(struct info_row *row, info_on_account *visit) {
    const struct account *own = role_own_account(row->session);
    const struct holders holders = role_holders_of_principal(row->session);
    struct account **roles = arena_array(row->arena, struct account *, holders.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < holders.count; i++)
        if (holders.items[i] != own) roles[count++] = account_copy(holders.items[i], row->arena);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) status = visit(row, roles[i]);
    return status;
}

/* Begins a row of the ROLE_*_GRANTS tables. */
static void put_role_object(struct info_row *row, const struct account *role, struct slice database,
                            struct slice name, struct slice grantor) {
    size_t host_offset = grantor.size; /* A user name may contain @ too. */
    while (host_offset > 0 && grantor.data[host_offset - 1] != '@') host_offset--;
    if (host_offset == 0) {
        info_nulls(row, 2);
    } else {
        info_text(row, slice_part(grantor, 0, host_offset - 1));
        info_text(row, slice_part(grantor, host_offset, grantor.size));
    }
    info_text(row, role->user);
    info_text(row, role->host);
    info_table_name(row, database, name);
}

/* Ends such a row. `on_object` has the privileges on the whole table or routine. */
static enum status emit_role_grant(struct info_row *row, uint64_t privileges, uint64_t on_object) {
    info_text(row, names_of(row, privileges));
    info_literal(row, (on_object & PRIVILEGE(GRANT)) != 0 ? "YES" : "NO");
    return info_emit(row);
}

static enum status rows_of_role_tables(struct info_row *row, const struct account *role) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < role->table_count && status == STATUS_OK; i++) {
        const struct account_table *table = &role->tables[i];
        put_role_object(row, role, table->database, table->table, table->grantor);
        status = emit_role_grant(row, table->privileges, table->privileges);
    }
    return status;
}

enum status info_role_table_grants(struct info_row *row) {
    return each_active_role(row, rows_of_role_tables);
}

static enum status rows_of_role_columns(struct info_row *row, const struct account *role) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < role->table_count; i++) {
        const struct account_table *table = &role->tables[i];
        for (uint32_t c = 0; c < table->column_count && status == STATUS_OK; c++) {
            put_role_object(row, role, table->database, table->table, table->grantor);
            info_text(row, table->columns[c].name);
            status = emit_role_grant(row, table->columns[c].privileges, table->privileges);
        }
    }
    return status;
}

enum status info_role_column_grants(struct info_row *row) {
    return each_active_role(row, rows_of_role_columns);
}

static enum status rows_of_role_routines(struct info_row *row, const struct account *role) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < role->routine_count && status == STATUS_OK; i++) {
        const struct account_routine *routine = &role->routines[i];
        put_role_object(row, role, routine->database, routine->name, routine->grantor);
        info_table_name(row, routine->database, routine->name);
        status = emit_role_grant(row, routine->privileges, routine->privileges);
    }
    return status;
}

enum status info_role_routine_grants(struct info_row *row) {
    return each_active_role(row, rows_of_role_routines);
}
