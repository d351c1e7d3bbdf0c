/* sql/catalog/storage_option.h: prints the storage options of a table. */
#ifndef SQL_CATALOG_STORAGE_OPTION_H
#define SQL_CATALOG_STORAGE_OPTION_H

#include "sql/common/storage_option.h"

/* These append the options that SHOW CREATE TABLE prints before ENGINE and after the collation. */
void storage_option_print_tablespace(const struct table_definition *table, struct buffer *out);
void storage_option_print_tuning(const struct table_definition *table, struct buffer *out);
/* These return the columns ROW_FORMAT and CREATE_OPTIONS of information_schema.TABLES. */
const char *storage_option_row_format(const struct table_definition *table);
struct slice storage_option_create_options(const struct table_definition *table,
                                           struct arena *arena);

#endif
