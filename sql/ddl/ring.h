/* ring.h: the definitions of tables with the option MAX_ROWS_PER_PK. */
#ifndef SQL_DDL_RING_H
#define SQL_DDL_RING_H

#include "sql/ddl/ndb_comment.h"

MUST_USE enum status ddl_ring_option(struct ddl_table *table, const struct ndb_option *option);
/* Checks the finished definition, enters the option into it, and proposes a shard key. Call it
 * before the foreign keys and the shard key are finished. */
MUST_USE enum status ddl_ring_finish(struct ddl_table *table, struct table_definition *definition);
/* Returns whether the old rows might break DML-RING-1 in the `wanted` table (DDL-RING-2). */
bool alter_checks_rings(const struct ddl_alter *alter, const struct table_definition *wanted);

#endif
