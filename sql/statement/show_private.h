/* show_private.h: the description of SHOW statements that list a virtual table's rows. */
#ifndef SQL_STATEMENT_SHOW_PRIVATE_H
#define SQL_STATEMENT_SHOW_PRIVATE_H

#include "sql/statement/statement.h"

struct show_column {
    const char *name;
    uint32_t source; /* The index of the column in the source table. */
};
enum show_variant { SHOW_FULL = 1, SHOW_GLOBAL = 2 };
enum show_flag {
    SHOW_IN_DATABASE = 1,
    SHOW_IN_TABLE = 2,
    SHOW_NAMES_DATABASE = 4, /* The first column's title ends with the database's name. */
};
struct show_list {
    enum ast_show_kind kind;
    uint32_t variant; /* enum show_variant */
    const char *source_database, *source;
    const struct show_column *columns;
    uint32_t column_count, flags;
};
/* Returns the description of a SHOW statement, or NULL if it does not list a virtual table. */
const struct show_list *show_list_of(const struct ast_show *show);
MUST_USE enum status show_list_run(struct session *session, const struct ast_show *show,
                                   const struct show_list *list);
struct result_column show_result_column(const struct table_definition *definition, uint32_t place);

#endif
