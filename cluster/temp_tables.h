/* cluster/temp_tables.h: the creation, lookup and removal of a session's temporary tables. */
#ifndef CLUSTER_TEMP_TABLES_H
#define CLUSTER_TEMP_TABLES_H

#include "base/bytes.h"

struct chunk_source;
struct cluster;
struct spill_files;
struct table;
struct table_definition;

/* The temporary tables of one session. Their rows are in the SQL daemon, but they are read
 * and written through the same scan and write functions as other tables. They are not in the
 * dictionary, so the session looks their names up here. */
struct temp_tables;
/* Creates a session's empty set of temporary tables. They draw their memory from `source`. If that
 * is a metered allocator, they respect its limit. Without `files`, all rows stay in memory. */
struct temp_tables *temp_tables_open(struct cluster *cluster, struct chunk_source *source,
                                     struct spill_files *files);
/* Frees all the tables. The session must have no open transaction. */
void temp_tables_close(struct temp_tables *temp_tables);
/* Creates a temporary table from a copy of `definition`. The name must be unused. Returns NULL if
 * memory is exhausted, which is ER_RECORD_FILE_FULL (1114). Beyond `cache_bytes`, the table spills
 * to a file. */
const struct table *temp_table_create(struct temp_tables *temp_tables,
                                      const struct table_definition *definition,
                                      uint64_t cache_bytes);
/* Drops a table on which no scan is open. A later rollback does not bring it back. */
void temp_table_drop(struct temp_tables *temp_tables, const struct table *table);
void temp_table_rename(struct temp_tables *temp_tables, const struct table *table,
                       struct slice database, struct slice name);
/* Returns the session's temporary table of this name, or NULL. */
const struct table *temp_table_find(const struct temp_tables *temp_tables, struct slice database,
                                    struct slice name);

#endif
