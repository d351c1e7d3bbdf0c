/* sql/statement/show.h: statements that make a table or a database again.
 */
#ifndef SQL_STATEMENT_SHOW_H
#define SQL_STATEMENT_SHOW_H

#include "row/table/table.h"

struct session;
struct table;

/* The statement that makes the table, MySQL's to the byte. `base` is NULL for virtual ones. May
 * suspend. */
struct slice show_create_table(struct session *session, const struct table_definition *definition,
                               const struct table *base);
enum show_form { SHOW_PLAIN, SHOW_IF_NOT_EXISTS };
struct slice show_create_database(struct session *session, struct slice name, enum show_form form);

#endif
