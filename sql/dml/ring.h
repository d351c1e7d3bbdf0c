/* ring.h: writes to tables with the option MAX_ROWS_PER_PK. */
#ifndef SQL_DML_RING_H
#define SQL_DML_RING_H

#include "sql/dml/foreign_key.h"

/* Locks the rings of the batch's new rows (DML-RING-2). Errors go to the diagnostics. */
MUST_USE enum status dml_ring_lock(struct dml_batch *batch);
/* Works like dml_send, on any table. In one with rings, it also numbers the new rows and deletes
 * the oldest. After DUPLICATE, the row in txn_error may be in the arena of `sending`. */
MUST_USE enum status dml_ring_send(struct dml_batch *batch, const struct dml_sending *sending,
                                   const struct write_spec *spec);

#endif
