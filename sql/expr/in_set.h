/* in_set.h: hash sets of long IN lists, and other constants that an execution computes once. */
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
/* Works like expr_eval, but keeps the values of the first few statement constants in the cache. A
 * constant that raises a warning is evaluated each time, so that the warning is repeated. There is
 * a cache only if the binder has made in_set_count positive. */
MUST_USE enum status in_sets_eval_once(const struct expr *expr, struct eval_context *context,
                                       struct value *out);

/* A place for what a function derives from an argument, such as a decoded geometry. */
struct argument_memo {
    struct arena *arena; /* lasts as long as the execution */
    struct value value;  /* the argument's value, in that arena */
    void *derived;       /* NULL until the function sets it */
};
/* Returns the memo of an argument that is a constant or a user variable, and has just given the
 * string `value`. Returns NULL if the cache has no place for it, or the variable has changed. */
struct argument_memo *in_sets_memo(const struct expr *arg, struct eval_context *context,
                                   const struct value *value);

#endif
