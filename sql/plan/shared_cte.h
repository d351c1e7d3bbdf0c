/* sql/plan/shared_cte.h: pushdown into a CTE with several references (DERIVED-PUSHDOWN-4). */
#ifndef SQL_PLAN_SHARED_CTE_H
#define SQL_PLAN_SHARED_CTE_H

#include "sql/plan/private.h"

/* Returns whether the CTE has several references, all in the block and outside of outer joins. The
 * block may be NULL. */
bool plan_cte_is_shared_in(const struct bound_select *block, const struct bound_cte *cte);
/* Returns a copy of the CTE's query that is restricted to the rows that the conditions let one of
 * its references use. Returns the query itself if it takes no condition. */
const struct bound_query *plan_pushdown_into_shared(struct planner *planner,
                                                    const struct bound_cte *cte,
                                                    const struct conditions *conditions);
/* Forgets the plans of the CTEs that the block has restricted, after its tables have been planned.
 * The block may be planned again with other conditions, and would then need other rows. */
void plan_forget_shared_ctes(struct planner *planner, const struct bound_select *block);

#endif
