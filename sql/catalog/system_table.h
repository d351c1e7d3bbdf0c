/* sql/catalog/system_table.h: the tables in `mysql` whose rows the server itself reads and writes.
 *
 * The server relies on their columns and rows, so no statement may change either, whatever its
 * privileges are. Like MySQL's data dictionary tables they are in no list of tables, so a dump does
 * not contain them. An account that may read `mysql` can SELECT from them. */
#ifndef SQL_CATALOG_SYSTEM_TABLE_H
#define SQL_CATALOG_SYSTEM_TABLE_H

#include "sql/catalog/catalog.h"

struct bound_statement;

/* The system tables. They are created in this order, together with the first event. */
enum system_table { SYSTEM_EVENT_ATTEMPT, SYSTEM_EVENT_RUN, SYSTEM_TABLE_COUNT };
enum { RUN_EVENT, RUN_DUE, RUN_STARTED, RUN_DAEMON, RUN_TOKEN, RUN_COLUMN_COUNT };
enum { ATTEMPT_EVENT, ATTEMPT_TOKEN, ATTEMPT_DAEMON, ATTEMPT_DIED, ATTEMPT_COLUMN_COUNT };

struct slice system_table_name(enum system_table which);
/* Returns whether the name is that of a system table, whether or not the table exists yet.
 * The two tables of the data dictionary (row/table/dictionary_table.h) count as system tables, and
 * so does the applier's (replica_state.h). */
bool system_table_is_named(struct slice database, struct slice name);
/* Returns a system table, or NULL if it has not been created yet. */
const struct table *system_table_find(const struct schema *schema, enum system_table which);
/* Returns the definition with which a system table is created, in `arena`. */
struct table_definition *system_table_definition(enum system_table which, struct arena *arena);

/* These fail with ER_NO_SYSTEM_TABLE_ACCESS (3554) if a session's change of the dictionary, or its
 * statement, would modify a system table. */
MUST_USE enum status system_table_check_change(struct session *session,
                                               const struct ddl_change *change);
MUST_USE enum status system_table_check_writes(struct session *session,
                                               const struct bound_statement *bound);

#endif
