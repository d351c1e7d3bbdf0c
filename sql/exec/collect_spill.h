/* sql/exec/collect_spill.h: spills the values of GROUP_CONCAT and of the JSON aggregates. */
#ifndef SQL_EXEC_COLLECT_SPILL_H
#define SQL_EXEC_COLLECT_SPILL_H

#include "sql/exec/execution.h"

/* The spilled values of one aggregate, for all groups that are in memory. */
struct collect_spill;
/* Returns NULL unless aggregate_collects. */
struct collect_spill *collect_spill_open(struct execution *execution,
                                         const struct bound_aggregate *aggregate);
/* Adds the row in the slots to the state of this group, now or in collect_spill_complete. */
MUST_USE enum status collect_spill_add(struct collect_spill *spill, uint32_t group,
                                       struct aggregate_state *state);
/* Makes a state ready for aggregate_result. It must be called for every group in ascending order,
 * and frees the state and the result of the previous one. */
MUST_USE enum status collect_spill_complete(struct collect_spill *spill, uint32_t group,
                                            struct aggregate_state *state);
void collect_spill_reset(struct collect_spill *spill);

#endif
