/* sql/catalog/partition.h: a table's partitions as text. */
#ifndef SQL_CATALOG_PARTITION_H
#define SQL_CATALOG_PARTITION_H

#include "row/table/table.h"

/* "RANGE COLUMNS", "LINEAR HASH" .. */
const char *partition_method_text(const struct partitioning *partitioning);
enum partition_names { PARTITION_NAMES_PLAIN, PARTITION_NAMES_QUOTED };
/* The expression, or the columns by name: `a`,`b`; of the table's partitioning, or of its sub. */
void partition_print_chooser(struct buffer *out, const struct table_definition *definition,
                             const struct partitioning *partitioning, enum partition_names names);
/* Without the parentheses around all: 10 | MAXVALUE | 'a',1 | (1,2),(3,4) */
void partition_print_values(struct buffer *out, const struct partitioning *partitioning,
                            uint32_t place);
/* What SHOW CREATE TABLE ends with. */
void partition_print_clause(struct buffer *out, const struct table_definition *definition);

#endif
