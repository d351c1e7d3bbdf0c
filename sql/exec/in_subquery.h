/* sql/exec/in_subquery.h: the materialized result of an uncorrelated IN, ANY or ALL subquery. */
#ifndef SQL_EXEC_IN_SUBQUERY_H
#define SQL_EXEC_IN_SUBQUERY_H

#include "sql/exec/execution.h"

struct member_set;
/* Runs the subquery to its end and returns the set of its rows. The set lives as long as the
 * execution. */
MUST_USE enum status member_set_make(struct execution *execution,
                                     const struct bound_subquery *subquery, struct stage *root,
                                     struct member_set **out);
/* Evaluates the IN, ANY or ALL for the row in the slots. The result is 1 for true, 0 for false and
 * -1 for unknown. */
MUST_USE enum status member_set_truth(struct member_set *set, struct execution *execution,
                                      int *truth_out);
/* Compares the left operands with the subquery's row in the slots, and combines the columns'
 * results by AND. The result is 1, 0, or -1 for unknown. */
MUST_USE enum status exec_row_truth(struct execution *execution,
                                    const struct bound_subquery *subquery, int *truth_out);

#endif
