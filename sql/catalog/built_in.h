/* built_in.h: the schemas `sys` and `tessera`, which are part of the program.
 *
 * `sys` has views, whose SQL text is in sql/catalog/sys/. `tessera` has virtual tables. Neither is
 * in the dictionary, so an upgrade brings new definitions without a migration.
 *
 *   (BUILT-IN-1) Both names stay free for users. A table or view in a stored database of that name
 *       hides the built-in one of the same name, and all others can still be read.
 *   (BUILT-IN-2) No dump may contain built-in objects, because its restore would store copies that
 *       hide them. The listing of a stored database therefore has only stored objects. Scripts know
 *       that they must skip `sys`, so only dump programs do not find it among the databases.
 *       `tessera` and its tables appear only in a SHOW that names the schema.
 *   (BUILT-IN-3) Privileges on both schemas are granted and checked as on any database.
 *   (BUILT-IN-4) Hiding a built-in object needs SUPER. The views of `sys`, the console and `tessera
 *       top` read these names as an administrator, who would otherwise see forged rows, or run a
 *       function of the database's owner with all privileges.
 *   (BUILT-IN-5) The virtual tables of `mysql` are hidden by the same rules, because a user may
 *       have stored rows under a name that a later release gives to one of them. Those of the
 *       first release are never hidden, since a dump of MySQL leaves empty tables of their names.
 */
#ifndef SQL_CATALOG_BUILT_IN_H
#define SQL_CATALOG_BUILT_IN_H

#include "sql/catalog/catalog.h"

#define SYS_DATABASE     SLICE_LITERAL("sys")
#define TESSERA_DATABASE SLICE_LITERAL("tessera")

bool built_in_is_database(struct slice database);
/* Returns whether a client can select the database and list its tables. */
bool built_in_or_stored_database(const struct session *session, struct slice database);
/* Returns whether a stored table or view of this name hides a built-in one, or would hide it. */
bool built_in_has_name(const struct session *session, struct slice database, struct slice name);
/* Finds a virtual table of any schema, or returns NULL if it is missing or hidden (BUILT-IN-1). */
const struct virtual_table *built_in_table(struct session *session, struct slice database,
                                           struct slice name);
/* Finds a view that a query can read, like view_find but including those of `sys`. */
bool built_in_or_stored_view(struct session *session, struct slice database, struct slice name,
                             struct view *view_out);
/* Returns the name of a view of `sys` in the order of names, or an empty slice past the last. */
struct slice built_in_view_name(uint32_t index);

#endif
