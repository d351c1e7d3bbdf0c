/* sql/exec/gather.h: prefetches the rows of correlated subqueries for a batch of outer rows. */
#ifndef SQL_EXEC_GATHER_H
#define SQL_EXEC_GATHER_H

#include "sql/exec/execution.h"

struct gatherer;
/* Opens the prefetcher of an APPLY node, the operator that runs subqueries for each row of its
 * input, or of a lateral join. Returns NULL if the node has no scan that can be batched. */
struct gatherer *gatherer_open(struct execution *execution, const struct plan_node *node);
/* Loads the input's next row into the slots, and publishes the rows that the subqueries will read
 * for it in execution->gathered. Returns STATUS_END after the last row. */
MUST_USE enum status gatherer_next(struct gatherer *gatherer, struct execution *execution,
                                   struct stage *input);
/* Returns the address at which gatherer_next records which locked table row each outer row came
 * from, so that a filter can release the lock. The caller must have called exec_track_source on the
 * input. */
const struct scan_source *gatherer_track_source(struct gatherer *gatherer);
void gatherer_rewind(struct gatherer *gatherer);
/* Makes the scans send their own requests until the next row, because an earlier row runs them. */
void gatherer_forget(const struct gatherer *gatherer, struct execution *execution);

struct lookup_keys;
struct outer_batch;
/* Returns the prefetched rows for a batch of the lookup join `node`, or NULL if the join must send
 * its own request (GATHER-4). */
const struct lookup_result *gather_lookup(const struct execution *execution,
                                          const struct plan_node *node,
                                          const struct lookup_keys *keys,
                                          const struct outer_batch *outer_batch);

/* Predicts whether the row in the slots will read the subquery (plan/subquery_reach.c). */
enum subquery_reach { REACH_NEVER, REACH_UNKNOWN, REACH_CERTAIN };
enum subquery_reach gather_reach(struct execution *execution, const struct plan_apply *subquery);

#endif
