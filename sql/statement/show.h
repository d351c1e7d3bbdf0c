/* show.h: the output of SHOW CREATE TABLE and SHOW CREATE DATABASE. */
#ifndef SQL_STATEMENT_SHOW_H
#define SQL_STATEMENT_SHOW_H

#include "row/table/table.h"

struct session;
struct table;

/* Returns the CREATE TABLE statement in the frame's arena, exactly as MySQL prints it. `base` is
 * NULL for a virtual table. May suspend the fiber to read the AUTO_INCREMENT counter. */
struct slice show_create_table(struct session *session, const struct table_definition *definition,
                               const struct table *base);
/* Works like show_create_table with the given next AUTO_INCREMENT value, and never suspends. */
struct slice show_create_table_at(struct session *session,
                                  const struct table_definition *definition, uint64_t next);
enum show_form { SHOW_PLAIN, SHOW_IF_NOT_EXISTS };
struct slice show_create_database(struct session *session, struct slice name, enum show_form form);

#endif
