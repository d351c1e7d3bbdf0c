/* sql/exec/distinct_spill.h: values of COUNT(DISTINCT ..), SUM and AVG for which a grouping has no
 * room. */
#ifndef SQL_EXEC_DISTINCT_SPILL_H
#define SQL_EXEC_DISTINCT_SPILL_H

#include "sql/exec/spill.h"

struct different;

/* NULL: no aggregate is of that kind. `groups` has the aggregates' states as its notes; it and the
 * result live as long as the execution. */
struct different *different_open(struct execution *execution, const struct plan_group *plan,
                                 const struct value_table *groups);
/* aggregate_add of the row in the slots, for an aggregate of a group that
 * aggregate_can_defer_distinct. */
MUST_USE enum status different_add(struct different *different, struct execution *execution,
                                   uint32_t group, uint32_t aggregate);
/* All rows have been added: the aggregates get what had to wait. Then it is as after opening. */
MUST_USE enum status different_finish(struct different *different, struct execution *execution);
/* Forgets what waits. */
void different_reset(struct different *different, struct execution *execution);

#endif
