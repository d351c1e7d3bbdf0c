/* cluster/txn/risk.h: finds the risky transactions, which the history lists for an undo (H4).
 *
 * A transaction becomes risky when its session gives it a label. The session does that after a
 * statement that has updated or deleted many rows.
 */
#ifndef CLUSTER_TXN_RISK_H
#define CLUSTER_TXN_RISK_H

#include "cluster/past/change.h"

struct txn;

/* A statement is risky from this many updated or deleted rows on. The second limit is for one that
 * changes a whole table, and the third for all statements of a transaction together. */
enum { RISKY_STATEMENT_ROWS = 100, RISKY_WHOLE_TABLE_ROWS = 2, RISKY_TXN_ROWS = 1000 };

/* Counts the rows that the outermost running statement updates or deletes. From `risky_rows` on,
 * its commit does not travel with its write. */
void txn_watch_statement(struct txn *txn, uint32_t risky_rows);
/* Ends the count after the statement has succeeded. Returns the number of rows to pass to txn_label
 * if this statement is the one that best describes a risky transaction, and otherwise 0. */
uint64_t txn_end_watch(struct txn *txn);
/* Makes the transaction risky until the current statement is undone. It copies the label. */
void txn_label(struct txn *txn, const struct past_label *label, uint64_t row_count);

#endif
