/* purge.h: runs the deletion of expired rows as statements of a session (X17). */
#ifndef SQL_QUERY_PURGE_H
#define SQL_QUERY_PURGE_H

#include "sql/dml/purge_batch.h"
#include "sql/session/session.h"

/* Runs the batch in a transaction of its own, and commits it. `table` must be a result of
 * catalog_name_of. The session must have no open transaction, and may have a newer version of the
 * dictionary afterwards. Errors go to the diagnostics. */
MUST_USE enum status purge_run_batch(struct session *session, const struct ast_name *table,
                                     struct purge_batch *batch);
/* Deletes all rows of the table that have expired by now, in batches, for ALTER TABLE. */
MUST_USE enum status purge_run_table(struct session *session, const struct table_definition *table);
/* Executes the batch in place of its statement's plan, for query.c. */
MUST_USE enum status purge_execute(struct session *session, struct exec_context *context,
                                   struct purge_batch *batch);

#endif
