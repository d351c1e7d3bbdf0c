/* sql/exec/distinct_spill.h: spilling for COUNT, SUM and AVG with DISTINCT. */
#ifndef SQL_EXEC_DISTINCT_SPILL_H
#define SQL_EXEC_DISTINCT_SPILL_H

#include "sql/exec/spill.h"

struct distinct_spill;

/* Prepares to spill the values of COUNT, SUM and AVG with DISTINCT. Returns NULL if the plan has no
 * such aggregate. `groups` is the hash table of GROUP BY, which stores the aggregates' states with
 * each group. That table and the result must live as long as the execution. */
struct distinct_spill *distinct_spill_open(struct execution *execution,
                                           const struct plan_group *plan,
                                           const struct value_table *groups);
/* Works like aggregate_add for the row in the slots, but may write the value to a spill file. The
 * aggregate must satisfy aggregate_can_defer_distinct. */
MUST_USE enum status distinct_spill_add(struct distinct_spill *distinct_spill,
                                        struct execution *execution, uint32_t group,
                                        uint32_t aggregate);
/* Adds the spilled values to their aggregates, after the last input row. The object can then be
 * used again. */
MUST_USE enum status distinct_spill_finish(struct distinct_spill *distinct_spill,
                                           struct execution *execution);
/* Discards the spilled values. */
void distinct_spill_reset(struct distinct_spill *distinct_spill, struct execution *execution);

#endif
