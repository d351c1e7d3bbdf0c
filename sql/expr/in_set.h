/* in_set.h: hash sets for long constant IN lists, which are built once per execution. */
#ifndef SQL_EXPR_IN_SET_H
#define SQL_EXPR_IN_SET_H

#include "sql/expr/expr.h"

/* The shortest IN list that is hashed. A shorter one is searched linearly. */
#define IN_SET_ITEMS_MIN 16

/* Allocates the cache of one execution, for nodes whose `ordinal` is 1 to `count`. Returns NULL if
 * `count` is 0. */
struct in_sets *in_sets_open(struct arena *arena, uint32_t count);
/* Evaluates an EXPR_IN or EXPR_IN_ROWS through its hash set, ignoring a NOT. *truth_out is 1, 0, or
 * -1 for NULL. */
MUST_USE enum status in_set_truth(const struct expr *expr, struct eval_context *context,
                                  int *truth_out);

#endif
