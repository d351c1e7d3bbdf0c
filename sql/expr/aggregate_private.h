/* aggregate_private.h: functions shared by aggregate.c and aggregate_json.c. */
#ifndef SQL_EXPR_AGGREGATE_PRIVATE_H
#define SQL_EXPR_AGGREGATE_PRIVATE_H

#include "base/yielding_sort.h"
#include "sql/expr/aggregate.h"

/* Sets sort->items to the state's entries, each an array of values. They are sorted by
 * sort->compare, or in insertion order if that is NULL. The state is not changed. */
MUST_USE enum status aggregate_entries(const struct aggregate_state *state,
                                       struct yielding_sort *sort, struct eval_context *context);

/* ---- aggregate_json.c ---- */

/* A document that is being concatenated from others: its normalized text, and the tags that mark
 * values such as dates and decimals. */
struct json_assembly {
    struct buffer text, tags;
};

/* Appends a JSON value or SQL NULL to the array of JSON_ARRAYAGG. */
void aggregate_json_add_item(struct aggregate_state *state, const struct value *item);
/* Converts a member name of JSON_OBJECTAGG to utf8mb4 in place. Fails for NULL and for a binary
 * string. */
MUST_USE enum status aggregate_json_key(struct eval_context *context, struct value *key);
/* Adds or replaces a member of JSON_OBJECTAGG. member[0] is the name, and member[1] the value. */
void aggregate_json_add_member(struct aggregate_state *state, const struct value *member);
MUST_USE enum status aggregate_json_array(struct aggregate_state *state,
                                          struct eval_context *context, struct value *out);
MUST_USE enum status aggregate_json_object(struct aggregate_state *state,
                                           struct eval_context *context, struct value *out);

#endif
