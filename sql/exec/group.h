/* exec/group.h: what the two operators for GROUP BY share. group.c aggregates by hashing, and
 * ordered_group.c in index order. */
#ifndef SQL_EXEC_GROUP_H
#define SQL_EXEC_GROUP_H

#include "sql/exec/execution.h"

/* Merges the partial result of aggregate number `place`, which a shard has computed, into the
 * states of a group. */
void group_merge_partial(struct aggregate_state *states, const struct plan_group *plan,
                         struct execution *execution, uint32_t place);
/* Opens the operator for a GROUP whose input is ordered (plan_group.is_ordered). */
struct stage *ordered_group_open(struct execution *execution, const struct plan_node *node);

#endif
