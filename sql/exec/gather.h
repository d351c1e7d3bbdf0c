/* sql/exec/gather.h: rows that subqueries will read, a batch of outer rows at a time.
 */
#ifndef SQL_EXEC_GATHER_H
#define SQL_EXEC_GATHER_H

#include "sql/exec/execution.h"

struct gatherer;
/* Of an APPLY; NULL: its subqueries ask for themselves. */
struct gatherer *gatherer_open(struct execution *execution, const struct plan_node *node);
/* The input's next row into the slots, and what the subqueries will read for it into
 * execution->gathered. END. */
MUST_USE enum status gatherer_next(struct gatherer *gatherer, struct execution *execution,
                                   struct stage *input);
/* Returns a place in which gatherer_next leaves the source of its row. The input must have one. */
const struct scan_source *gatherer_track_source(struct gatherer *gatherer);
void gatherer_rewind(struct gatherer *gatherer);

#endif
