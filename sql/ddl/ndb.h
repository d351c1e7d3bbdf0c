/* ndb.h: the parts of a table definition that are particular to NDB.
 *
 * A function that fails has put its error into the table's diagnostics. "Definitions for NDB" in
 * sql/ddl/README.md has the design.
 */
#ifndef SQL_DDL_NDB_H
#define SQL_DDL_NDB_H

#include "sql/ddl/ddl.h"

/* Adds a note that Tessera keeps an option, but behaves differently from NDB. */
void ddl_note_difference(struct diagnostics *diagnostics, const char *text);

/* ---- engine.c ---- */

/* Applies the option ENGINE of a table. */
MUST_USE enum status ddl_engine_option(struct ddl_table *table, struct slice name);
/* Applies the option ENGINE of a partition, which can only make the table an NDB table. */
MUST_USE enum status ddl_engine_of_partition(struct ddl_table *table, struct slice name);
/* Applies default_storage_engine and ndb_fully_replicated to a new table, after its `options`. */
MUST_USE enum status ddl_engine_defaults(struct ddl_table *table,
                                         const struct ast_options *options);
/* Removes USING HASH and ROW_FORMAT=FIXED unless the table has ended up as an NDB table. Any other
 * is shown as InnoDB, which replaces the first and refuses the second. */
void ddl_engine_finish(struct ddl_table *table);
/* Returns whether default_storage_engine is NDB. */
bool ddl_engine_default_is_ndb(struct session *session);

/* ---- shard_clause.c ---- */

/* Returns whether the table's PARTITION BY clause only chooses the shard key. */
static inline bool ddl_has_shard_clause(const struct ddl_table *table) {
    return table->definition.is_ndb && table->partitioning != NULL &&
           table->partitioning->made.kind == PARTITION_BY_KEY;
}
/* Puts that clause and its shard key into a definition whose keys are final. Fails with
 * ER_UNIQUE_KEY_NEED_ALL_FIELDS_IN_PF (1503) if the primary key lacks one of its columns. */
MUST_USE enum status ddl_shard_clause_finish(struct ddl_table *table,
                                             struct table_definition *definition);
/* Applies ADD, COALESCE or another action on partitions to an NDB table that has none. */
MUST_USE enum status ddl_shard_clause_alter(struct ddl_table *table,
                                            const struct ast_alter *action);

#endif
