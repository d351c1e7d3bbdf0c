/* privilege.h: the names and bits of privileges, and the checks of what a principal may do.
 *
 * privilege.def lists the privileges. A session's account is looked up again whenever the
 * dictionary has changed. Once a GRANT or REVOKE has returned, it therefore applies to the next
 * statement of every session on every SQL daemon. sql/catalog/README.md has the design.
 */
#ifndef SQL_CATALOG_PRIVILEGE_H
#define SQL_CATALOG_PRIVILEGE_H

#include "base/bytes.h"
#include "base/status.h"

struct account;
struct account_list;
struct arena;
struct ast_name;
struct bound_access;
struct bound_statement;
struct named_grant;
struct schema;
struct session;
struct table_definition;

#define P(name, text, levels) PRIVILEGE_PLACE_##name,
enum privilege_place {
#include "sql/catalog/privilege.def"
    PRIVILEGE_COUNT
};
#undef P
static_assert(PRIVILEGE_COUNT <= 64, "a set of privileges is a uint64_t");

#define PRIVILEGE(name) ((uint64_t)1 << PRIVILEGE_PLACE_##name)
#define PRIVILEGES_ALL  (((uint64_t)1 << PRIVILEGE_COUNT) - 1)
#define PRIVILEGES_OF_COLUMNS                                                                      \
    (PRIVILEGE(SELECT) | PRIVILEGE(INSERT) | PRIVILEGE(UPDATE) | PRIVILEGE(REFERENCES))
#define PRIVILEGE_STATIC_COUNT ((uint32_t)PRIVILEGE_PLACE_DROP_ROLE + 1)
#define PRIVILEGES_DYNAMIC     (PRIVILEGES_ALL >> PRIVILEGE_STATIC_COUNT << PRIVILEGE_STATIC_COUNT)

/* The levels at which a privilege may be granted, as bits of privilege_info.levels. */
enum privilege_level {
    PRIVILEGE_GLOBAL = 1,
    PRIVILEGE_DATABASE = 2,
    PRIVILEGE_TABLE = 4,
    PRIVILEGE_COLUMN = 8,
    PRIVILEGE_DYNAMIC = 16,
    PRIVILEGE_ROUTINE = 32, /* On a procedure or function. */
};
struct privilege_info {
    const char *text;
    uint32_t levels;
};
const struct privilege_info *privilege_info(enum privilege_place place);
/* Finds a privilege by its name, ignoring case. Returns PRIVILEGE_COUNT if there is none. */
enum privilege_place privilege_find(struct slice text);
/* Returns the privileges that may be granted at a level. */
uint64_t privilege_of_level(enum privilege_level level);

/* These return the principal's privileges globally, on a database and on a table. Each level
 * includes the levels above it. A privilege that is revoked in some database is not global. */
uint64_t privilege_global(struct session *session);
uint64_t privilege_database(struct session *session, struct slice database);
uint64_t privilege_table(struct session *session, struct slice database, struct slice table);
/* An account needs these privileges on a table to read its past. */
#define PAST_PRIVILEGES (PRIVILEGE(SELECT) | PRIVILEGE(DROP))
/* Returns those that its account had in an older version of the dictionary, also through the active
 * roles that it had been granted by then. */
uint64_t privilege_table_in(struct session *session, const struct schema *schema,
                            struct slice database, struct slice table);
/* Returns the principal's privileges on a column, including those on its table. An empty `column`
 * combines the privileges on all columns. */
uint64_t privilege_column(struct session *session, struct slice database, struct slice table,
                          struct slice column);
/* Returns the dynamic privileges that the principal holds WITH GRANT OPTION. */
uint64_t privilege_grantable(struct session *session);
/* Returns named_grant_held for the principal and its active roles. */
uint64_t privilege_named(struct session *session, const struct named_grant *key);
/* Returns the privileges that the principal holds on every database that the pattern of a GRANT
 * matches. */
uint64_t privilege_pattern(struct session *session, struct slice pattern);
/* Returns whether the principal has some privilege on the table or one of its columns, which makes
 * the table visible. */
bool privilege_any_on_table(struct session *session, struct slice database, struct slice table);
/* Returns whether the principal holds any privilege other than GRANT OPTION on the table as a
 * whole, and may therefore see its definition. Grants on columns do not count. */
bool privilege_sees_definition(struct session *session, struct slice database, struct slice table);
bool privilege_sees_column(struct session *session, const struct table_definition *table,
                           uint32_t column);
/* Returns the principal's privileges on a routine. `kind` is an enum ast_routine_kind. */
uint64_t privilege_routine(struct session *session, struct slice database, uint8_t kind,
                           struct slice name);
/* Returns whether the principal holds the role WITH ADMIN OPTION. */
bool privilege_gives_role(struct session *session, struct slice user, struct slice host);
/* Returns whether the principal has any privilege in the database, as USE and SHOW TABLES require.
 */
bool privilege_any_in_database(struct session *session, struct slice database);
/* Returns whether SHOW DATABASES lists the database. */
bool privilege_sees_database(struct session *session, struct slice database);
/* Returns whether the account, or a role that was granted to it at any depth, holds SYSTEM_USER. */
bool privilege_reaches_system_user(struct account_list *list, const struct account *account,
                                   struct arena *arena);

/* Checks the table and column accesses of a bound statement. Like all privilege_check_* functions,
 * it returns OK or leaves an access error in the diagnostics, such as ER_TABLEACCESS_DENIED_ERROR
 * (1142). */
MUST_USE enum status privilege_check_accesses(struct session *session,
                                              const struct bound_access *accesses, uint32_t count);
MUST_USE enum status privilege_check_table(struct session *session, uint64_t needed,
                                           struct slice database, struct slice table);
/* Requires the privileges on the table, or else on each of the columns. With no columns, any one
 * column suffices. Fails with ER_TABLEACCESS_DENIED_ERROR (1142) or ER_COLUMNACCESS_DENIED_ERROR
 * (1143). */
MUST_USE enum status privilege_check_columns(struct session *session, uint64_t needed,
                                             const struct ast_name *table,
                                             const struct slice *columns, uint32_t column_count);
MUST_USE enum status privilege_check_database(struct session *session, uint64_t needed,
                                              struct slice database);
/* Fails with ER_DBACCESS_DENIED_ERROR (1044) unless privilege_any_in_database holds. */
MUST_USE enum status privilege_check_listing(struct session *session, struct slice database);
/* The check for USE and SHOW CREATE DATABASE. It is like privilege_check_listing, but GRANT OPTION
 * alone on a table is not enough, as in MySQL. */
MUST_USE enum status privilege_check_use(struct session *session, struct slice database);
/* Checks the privileges for DESCRIBE, SHOW COLUMNS and SHOW INDEX. */
MUST_USE enum status privilege_check_describe(struct session *session, struct slice database,
                                              struct slice table);
/* Requires `needed`, which is EXECUTE or ALTER ROUTINE, on a routine. Fails with
 * ER_PROCACCESS_DENIED_ERROR (1370). */
MUST_USE enum status privilege_check_routine(struct session *session, uint64_t needed, uint8_t kind,
                                             const struct ast_name *name);
/* Requires SYSTEM_USER if the named account holds it. */
MUST_USE enum status privilege_check_system_user(struct session *session, struct slice user,
                                                 struct slice host);
/* Requires SYSTEM_USER if the named definer holds it, directly or through any role. Roles count
 * here, because a stored program can activate any role of its definer. */
MUST_USE enum status privilege_check_system_definer(struct session *session, struct slice user,
                                                    struct slice host);
/* Is called after binding has failed on an unknown column. If the account may read only some
 * columns of that table, fails with ER_COLUMNACCESS_DENIED_ERROR (1143), the error for a forbidden
 * column, so that the account cannot find out which other columns exist. */
MUST_USE enum status privilege_check_unknown_columns(struct session *session,
                                                     const struct bound_statement *bound);
/* Checks that the principal may see a plan, which reveals the contents of views. Fails with
 * ER_VIEW_NO_EXPLAIN (1345) unless it holds SHOW VIEW on the views and SELECT on their tables. */
MUST_USE enum status privilege_check_explain(struct session *session,
                                             const struct bound_statement *bound);
/* Returns whether the principal could compute the rows that a query's views hide by itself.
 * That needs SELECT on all their tables. It is false if a view calls a stored function or reads a
 * virtual table, whose results may depend on the account. It is also false for the definer of a
 * stored program, because the warnings go to the caller. */
bool privilege_reads_view_tables(struct session *session, const struct bound_statement *bound);
/* These raise ER_TABLEACCESS_DENIED_ERROR (1142) and ER_ACCESS_DENIED_ERROR (1045). */
MUST_USE enum status privilege_refuse_table(struct session *session, const char *command,
                                            struct slice table);
MUST_USE enum status privilege_refuse_account(struct session *session);
/* Requires any one of the global privileges in `needed`. Fails with ER_SPECIFIC_ACCESS_DENIED_ERROR
 * (1227). */
MUST_USE enum status privilege_check_global(struct session *session, uint64_t needed);

#endif
