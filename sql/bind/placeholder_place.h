/* placeholder_place.h: types placeholders by a place that the binder does not see. */
#ifndef SQL_BIND_PLACEHOLDER_PLACE_H
#define SQL_BIND_PLACEHOLDER_PLACE_H

#include "sql/bind/placeholder.h"

struct ast_expr;
struct waiter;

/* Gives the type of `place` to an expression that has none of its own, such as the argument ? * ?
 * of a CALL. Call it during PREPARE, before the expression is bound. */
void placeholder_place_derive(struct placeholder *placeholders, const struct ast_expr *ast,
                              struct placeholder place, struct waiter *waiter);

#endif
