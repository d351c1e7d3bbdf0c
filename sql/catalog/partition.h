/* partition.h: prints the partitioning of a table. */
#ifndef SQL_CATALOG_PARTITION_H
#define SQL_CATALOG_PARTITION_H

#include "row/table/table.h"

/* Returns the name of the partitioning method, such as "RANGE COLUMNS" or "LINEAR HASH". */
const char *partition_method_text(const struct partitioning *partitioning);
enum partition_names { PARTITION_NAMES_PLAIN, PARTITION_NAMES_QUOTED };
/* Appends the partitioning expression or column list. `partitioning` is the table's partitioning or
 * its subpartitioning. */
void partition_print_expression(struct buffer *out, const struct table_definition *definition,
                                const struct partitioning *partitioning,
                                enum partition_names names);
/* Appends a partition's VALUES without the outer parentheses, such as MAXVALUE or (1,2),(3,4). */
void partition_print_values(struct buffer *out, const struct partitioning *partitioning,
                            uint32_t place);
/* Returns the shard clause of an NDB table in the form of a partitioning, which has no items. */
struct partitioning partition_of_shard_clause(const struct table_definition *definition,
                                              struct arena *arena);
/* Appends the PARTITION BY clause that ends SHOW CREATE TABLE, if the table has one. */
void partition_print_clause(struct buffer *out, const struct table_definition *definition);

#endif
