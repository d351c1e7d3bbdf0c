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

/* ---- the parts of CREATE TABLE ---- */

/* Prints a VECTOR in the form that MySQL 8.4 takes for a BLOB. */
struct slice show_column(struct session *session, const struct table_definition *definition,
                         uint32_t place);
/* The indexes and constraints, in the order in which they are printed. */
struct shown_keys {
    struct shown_key {
        const char *kind; /* The words between DROP and the name. */
        struct slice name, text;
    } * items;
    uint32_t count;
};
struct shown_keys show_keys(struct session *session, const struct table_definition *definition);
/* Appends the table options that follow AUTO_INCREMENT. */
void show_put_options(struct buffer *out, const struct table_definition *definition);

/* ---- show_alter.c ---- */

struct shown_alter {
    const struct table_definition *before, *after; /* A truncated partition has no id in `after`. */
    struct slice more;                             /* Another clause, or empty. */
    bool rebuilds;
};
/* Appends what follows the table's name in ALTER TABLE. */
void show_alter_clauses(struct session *session, const struct shown_alter *alter,
                        struct buffer *out);

#endif
