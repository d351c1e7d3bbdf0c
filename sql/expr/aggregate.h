/* sql/expr/aggregate.h: COUNT, SUM and the others: which there are, and computing them row by row.
 *
 * The executor keeps one state for each aggregate and group, adds each row of the group, asks for
 * the result once. Shards compute some of them themselves (row/program/program.h); those come by
 * aggregate_merge.
 *   - What a state keeps lives in the arena given to aggregate_open; evaluating an arg uses the
 *     context's.
 *   - NULL args are passed over, but by COUNT(*) and the JSON ones; no row at all gives NULL, COUNT
 *     0, BIT_AND all ones.
 *   - Asking for a result changes nothing: rows may be added behind it, and a result is borrowed
 *     from the state until then.
 */
#ifndef SQL_EXPR_AGGREGATE_H
#define SQL_EXPR_AGGREGATE_H

#include "sql/expr/expr.h"
#include "sql/expr/value_table.h"

struct bound_aggregate {
    const struct function *function; /* COUNT, SUM, ... in function.h; COUNT(*): arg_count 0 */
    struct expr **args;
    uint32_t arg_count;
    uint8_t is_distinct;
    struct slice separator;
    struct bound_order *order; /* GROUP_CONCAT */
    uint32_t order_count;
    struct column_type type;
    uint32_t slot;
};

struct bound_order {
    struct expr *expr;
    uint8_t is_descending;
};

enum aggregate_kind {
    AGGREGATE_KIND_COUNT, /* arg_count 0: COUNT(*) */
    AGGREGATE_KIND_SUM,
    AGGREGATE_KIND_AVG,
    AGGREGATE_KIND_MIN,
    AGGREGATE_KIND_MAX,
    AGGREGATE_KIND_BIT_AND,
    AGGREGATE_KIND_BIT_OR,
    AGGREGATE_KIND_BIT_XOR,
    /* the first row's; also put in by the binder for columns beside group keys */
    AGGREGATE_KIND_ANY_VALUE,
    AGGREGATE_KIND_GROUP_CONCAT,
    AGGREGATE_KIND_STD_POP,
    AGGREGATE_KIND_STD_SAMP,
    AGGREGATE_KIND_VAR_POP,
    AGGREGATE_KIND_VAR_SAMP,
    AGGREGATE_KIND_JSON_ARRAY,
    AGGREGATE_KIND_JSON_OBJECT, /* args: name, value */
};
/* Functions that are no aggregates and look at the row's place in its window. */
enum window_kind {
    WINDOW_KIND_ROW_NUMBER,
    WINDOW_KIND_RANK,
    WINDOW_KIND_DENSE_RANK,
    WINDOW_KIND_PERCENT_RANK,
    WINDOW_KIND_CUME_DIST,
    WINDOW_KIND_NTILE,
    WINDOW_KIND_LAG,
    WINDOW_KIND_LEAD,
    WINDOW_KIND_FIRST_VALUE, /* from here on the frame matters */
    WINDOW_KIND_LAST_VALUE,
    WINDOW_KIND_NTH_VALUE,
};
enum aggregate_kind aggregate_kind_of(const struct bound_aggregate *aggregate);

/* Zeroed memory and aggregate_open make one. */
struct aggregate_state {
    struct arena *arena;
    struct waiter *waiter; /* or NULL */
    uint64_t count;        /* values so far, or rows of COUNT(*) */
    uint64_t bits;
    __int128 whole;         /* SUM and AVG of integers, and of small decimals */
    struct decimal decimal; /* of the other ones */
    double sum, squares;    /* of doubles; STD: mean and sum of squared distances */
    struct value value;     /* MIN, MAX, ANY_VALUE */
    uint8_t *memory;        /* MIN, MAX: of the value */
    size_t room;
    struct value_table *entries; /* DISTINCT, GROUP_CONCAT, JSON_OBJECTAGG; NULL: none yet */
    struct json_assembly *array; /* JSON_ARRAYAGG; NULL: none yet */
};

void aggregate_open(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                    struct arena *arena, struct waiter *waiter);
/* The row is in context->slots. */
MUST_USE enum status aggregate_add(const struct bound_aggregate *aggregate,
                                   struct aggregate_state *state, struct eval_context *context);
/* COUNT, SUM and AVG of different values: somebody else may tell which ones are, and later. */
bool aggregate_may_wait(const struct bound_aggregate *aggregate);
/* The args of the row in context->slots. END: the state has had them, or they do not count. */
MUST_USE enum status aggregate_unknown(const struct bound_aggregate *aggregate,
                                       const struct aggregate_state *state,
                                       struct eval_context *context, struct value *args_out);
/* Such args, which will not come again; they are not remembered. */
void aggregate_add_unknown(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                           const struct value *args);
/* A partial result that row/program/program.h made of some rows: COUNT, SUM, MIN, MAX or the first;
 * `count` of the values for AVG, else NULL. */
void aggregate_merge(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                     const struct value *partial, const struct value *count);
/* What comes of the rows of both, `state`'s first. It borrows what `more` keeps; neither may be
 * added to any more. Not for what keeps a list: DISTINCT, GROUP_CONCAT, JSON. */
MUST_USE enum status aggregate_unite(const struct bound_aggregate *aggregate,
                                     struct aggregate_state *state,
                                     const struct aggregate_state *more,
                                     struct eval_context *context);
MUST_USE enum status aggregate_result(const struct bound_aggregate *aggregate,
                                      struct aggregate_state *state, struct eval_context *context,
                                      struct value *out);
/* The function that puts ANY_VALUE in. */
const struct function *aggregate_any_value(void);

#endif
