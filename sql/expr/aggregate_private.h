/* sql/expr/aggregate_private.h: what the aggregate*.c files share. */
#ifndef SQL_EXPR_AGGREGATE_PRIVATE_H
#define SQL_EXPR_AGGREGATE_PRIVATE_H

#include "base/yielding_sort.h"
#include "sql/expr/aggregate.h"

/* The state's entries, in the order that sort->compare says, or as they came; each item is one's
 * values. The table stays as it is. */
MUST_USE enum status aggregate_entries(const struct aggregate_state *state,
                                       struct yielding_sort *sort, struct eval_context *context);

/* ---- aggregate_json.c ---- */

/* JSON or NULL, behind the items that there are. */
void aggregate_json_add_item(struct aggregate_state *state, const struct value *item);
/* Makes the member's name a text in utf8mb4, or says why it is none. */
MUST_USE enum status aggregate_json_key(struct eval_context *context, struct value *key);
/* Name and value. */
void aggregate_json_add_member(struct aggregate_state *state, const struct value *member);
MUST_USE enum status aggregate_json_array(struct aggregate_state *state,
                                          struct eval_context *context, struct value *out);
MUST_USE enum status aggregate_json_object(struct aggregate_state *state,
                                           struct eval_context *context, struct value *out);

#endif
