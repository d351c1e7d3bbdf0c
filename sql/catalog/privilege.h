/* sql/catalog/privilege.h: the privileges: their names and bits, and what a session may do.
 *
 * privilege.def lists them. A session's account is looked up again whenever the dictionary has
 * changed, so a GRANT is in force for the next statement of every session of every SQL daemon once
 * it has returned. See NOTES: Accounts.
 */
#ifndef SQL_CATALOG_PRIVILEGE_H
#define SQL_CATALOG_PRIVILEGE_H

#include "base/status.h"
#include "sql/bind/bound.h"

struct account;
struct account_list;
struct session;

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

/* Where a privilege may be granted: bits of `levels`. */
enum privilege_level {
    PRIVILEGE_GLOBAL = 1,
    PRIVILEGE_DATABASE = 2,
    PRIVILEGE_TABLE = 4,
    PRIVILEGE_COLUMN = 8,
    PRIVILEGE_DYNAMIC = 16,
    PRIVILEGE_ROUTINE = 32, /* of a procedure or function */
};
struct privilege_info {
    const char *text;
    uint32_t levels;
};
const struct privilege_info *privilege_info(enum privilege_place place);
/* By its text, upper case; PRIVILEGE_COUNT when there is none. */
enum privilege_place privilege_find(struct slice text);
/* Privileges that may be granted on a level. */
uint64_t privilege_of_level(enum privilege_level level);

/* What the session's account holds: on everything, a database (with the former), a table (with
 * both). */
uint64_t privilege_global(struct session *session);
uint64_t privilege_database(struct session *session, struct slice database);
uint64_t privilege_table(struct session *session, struct slice database, struct slice table);
/* The same, with what it holds on the column. */
uint64_t privilege_column(struct session *session, struct slice database, struct slice table,
                          struct slice column);
/* The dynamic privileges that are held WITH GRANT OPTION. */
uint64_t privilege_grantable(struct session *session);
/* The privileges held on every database that the pattern of a GRANT matches. */
uint64_t privilege_pattern(struct session *session, struct slice pattern);
/* Whether some operation is allowed on the table or one of its columns, which makes it visible. */
bool privilege_any_on_table(struct session *session, struct slice database, struct slice table);
/* Whether some operation is allowed on the table as a whole, which reveals its definition. */
bool privilege_sees_definition(struct session *session, struct slice database, struct slice table);
bool privilege_sees_column(struct session *session, const struct table_definition *table,
                           uint32_t column);
/* `kind`: enum ast_routine_kind. */
uint64_t privilege_routine(struct session *session, struct slice database, uint8_t kind,
                           struct slice name);
/* May it give the role on to others? */
bool privilege_gives_role(struct session *session, struct slice user, struct slice host);
/* Anything at all in the database: what USE and SHOW TABLES ask. */
bool privilege_any_in_database(struct session *session, struct slice database);
/* Whether SHOW DATABASES lists it. */
bool privilege_sees_database(struct session *session, struct slice database);
/* Whether the account, or a role that was granted to it at any depth, holds SYSTEM_USER. */
bool privilege_reaches_system_user(struct account_list *list, const struct account *account,
                                   struct arena *arena);

/* OK, or 1142, 1044, 1227 in the diagnostics. */
MUST_USE enum status privilege_check_accesses(struct session *session,
                                              const struct bound_access *accesses, uint32_t count);
MUST_USE enum status privilege_check_table(struct session *session, uint64_t needed,
                                           struct slice database, struct slice table);
/* 1142, 1143: on the table, or on each of the columns. */
MUST_USE enum status privilege_check_columns(struct session *session, uint64_t needed,
                                             const struct ast_name *table,
                                             const struct slice *columns, uint32_t column_count);
MUST_USE enum status privilege_check_database(struct session *session, uint64_t needed,
                                              struct slice database);
/* The check that goes with privilege_any_in_database. */
MUST_USE enum status privilege_check_use(struct session *session, struct slice database);
/* For DESCRIBE, SHOW COLUMNS and SHOW INDEX. */
MUST_USE enum status privilege_check_describe(struct session *session, struct slice database,
                                              struct slice table);
/* ER_PROCACCESS_DENIED_ERROR (1370). `needed` is EXECUTE or ALTER ROUTINE. */
MUST_USE enum status privilege_check_routine(struct session *session, uint64_t needed, uint8_t kind,
                                             const struct ast_name *name);
/* Requires SYSTEM_USER if the named account holds it. */
MUST_USE enum status privilege_check_system_user(struct session *session, struct slice user,
                                                 struct slice host);
/* Requires SYSTEM_USER if the named definer holds it, directly or through any role. Roles count
 * here, because a stored program can activate any role of its definer. */
MUST_USE enum status privilege_check_system_definer(struct session *session, struct slice user,
                                                    struct slice host);
/* After binding failed on an unknown column: an account that may read only some columns gets
 * ER_COLUMNACCESS_DENIED_ERROR (1143), so that it cannot probe for the names of the others. */
MUST_USE enum status privilege_check_unknown_columns(struct session *session,
                                                     const struct bound_statement *bound);
/* A plan reveals the contents of views. ER_VIEW_NO_EXPLAIN (1345) unless the principal holds SHOW
 * VIEW on them and SELECT on their tables. */
MUST_USE enum status privilege_check_explain(struct session *session,
                                             const struct bound_statement *bound);
/* These raise ER_TABLEACCESS_DENIED_ERROR (1142) and ER_ACCESS_DENIED_ERROR (1045). */
MUST_USE enum status privilege_refuse_table(struct session *session, const char *command,
                                            struct slice table);
MUST_USE enum status privilege_refuse_account(struct session *session);
/* One of `needed` is enough. */
MUST_USE enum status privilege_check_global(struct session *session, uint64_t needed);

#endif
