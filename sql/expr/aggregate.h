/* aggregate.h: the aggregate functions (COUNT, SUM and others) and their running states.
 *
 * The executor keeps one state for each aggregate and group. It adds each row of the group, and
 * then reads the result. Shards can compute partial results of some aggregates, and aggregate_merge
 * adds those to a state.
 *
 *   - A state allocates from the arena given to aggregate_open. Evaluating an argument uses the
 *     context's arena.
 *   - Rows with a NULL argument are skipped, except by ANY_VALUE and the JSON aggregates. Without
 *     any row, COUNT, BIT_OR and BIT_XOR give 0, BIT_AND gives all ones, and the others give NULL.
 *   - Reading the result does not change the state, so a window function can go on adding rows. The
 *     result borrows from the state, and is valid until the next row is added.
 */
#ifndef SQL_EXPR_AGGREGATE_H
#define SQL_EXPR_AGGREGATE_H

#include "sql/expr/expr.h"
#include "sql/expr/value_table.h"

struct bound_aggregate {
    const struct function *function; /* the aggregate function; COUNT(*) has no arguments */
    struct expr **args;
    uint32_t arg_count;
    uint8_t is_distinct;
    struct slice separator;
    struct bound_order *order; /* the ORDER BY of GROUP_CONCAT */
    uint32_t order_count;
    struct column_type type;
    uint32_t slot;
};

struct bound_order {
    struct expr *expr;
    uint8_t is_descending;
};

enum aggregate_kind {
    AGGREGATE_KIND_COUNT, /* COUNT(*) if there is no argument */
    AGGREGATE_KIND_SUM,
    AGGREGATE_KIND_AVG,
    AGGREGATE_KIND_MIN,
    AGGREGATE_KIND_MAX,
    AGGREGATE_KIND_BIT_AND,
    AGGREGATE_KIND_BIT_OR,
    AGGREGATE_KIND_BIT_XOR,
    /* The first row's value. The binder also uses it to carry a column that is not a group key
     * through the grouping. */
    AGGREGATE_KIND_ANY_VALUE,
    AGGREGATE_KIND_GROUP_CONCAT,
    AGGREGATE_KIND_STD_POP,
    AGGREGATE_KIND_STD_SAMP,
    AGGREGATE_KIND_VAR_POP,
    AGGREGATE_KIND_VAR_SAMP,
    AGGREGATE_KIND_JSON_ARRAY,
    AGGREGATE_KIND_JSON_OBJECT, /* The arguments are a name and a value. */
    AGGREGATE_KIND_COLLECT,     /* ST_Collect */
};
/* The window functions that are not aggregates. They depend on the row's position in its partition.
 */
enum window_kind {
    WINDOW_KIND_ROW_NUMBER,
    WINDOW_KIND_RANK,
    WINDOW_KIND_DENSE_RANK,
    WINDOW_KIND_PERCENT_RANK,
    WINDOW_KIND_CUME_DIST,
    WINDOW_KIND_NTILE,
    WINDOW_KIND_LAG,
    WINDOW_KIND_LEAD,
    WINDOW_KIND_FIRST_VALUE, /* FIRST_VALUE and the kinds after it depend on the window frame. */
    WINDOW_KIND_LAST_VALUE,
    WINDOW_KIND_NTH_VALUE,
};
enum aggregate_kind aggregate_kind_of(const struct bound_aggregate *aggregate);

/* The running state of one aggregate for one group. aggregate_open initializes it. */
struct aggregate_state {
    struct arena *arena;
    struct waiter *waiter; /* the fiber that yields during long work, or NULL */
    uint64_t count;        /* number of values added, or of rows for COUNT(*) */
    union {
        uint64_t bits;
        uint64_t text_bytes; /* the length of GROUP_CONCAT's entries, each with a separator */
    };
    __int128 whole;         /* sum of the integers, or of the coefficients of small decimals */
    struct decimal decimal; /* sum of the decimals that are not in `whole` */
    /* `sum` is the sum of doubles. For STD and VARIANCE it is the mean, and `squares` is the sum of
     * squared deviations. */
    double sum, squares;
    struct value value; /* the current result of MIN, MAX or ANY_VALUE */
    uint8_t *memory;    /* reusable buffer of `room` bytes for the value of MIN or MAX */
    size_t room;
    /* values kept for DISTINCT, GROUP_CONCAT or JSON_OBJECTAGG, or NULL */
    struct value_table *entries;
    struct json_assembly *array; /* the text of JSON_ARRAYAGG so far, or NULL */
};

void aggregate_open(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                    struct arena *arena, struct waiter *waiter);
/* Evaluates the arguments over the row in context->slots, and adds them to the state. */
MUST_USE enum status aggregate_add(const struct bound_aggregate *aggregate,
                                   struct aggregate_state *state, struct eval_context *context);
/* Returns whether this is COUNT, SUM or AVG with DISTINCT. The order of their values does not
 * matter, so the executor may spill the values, remove duplicates itself, and add them later. */
bool aggregate_can_defer_distinct(const struct bound_aggregate *aggregate);
/* Returns whether this is GROUP_CONCAT or a JSON aggregate, whose state grows with each row. */
bool aggregate_collects(const struct bound_aggregate *aggregate);
/* Evaluates the current row's arguments and ORDER BY keys into args_out without adding them.
 * Returns STATUS_END if they cannot change the result, as for a NULL or a repeated value. */
MUST_USE enum status aggregate_eval_unseen(const struct bound_aggregate *aggregate,
                                           const struct aggregate_state *state,
                                           struct eval_context *context, struct value *args_out);
/* Adds values that the caller has already deduplicated. The state does not remember them. */
void aggregate_add_unseen(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                          const struct value *args);
/* Lets the state of a collecting aggregate allocate from another arena. The executor then adds the
 * values that it has deferred, sorted by the aggregate's ORDER BY, and reads the result. */
void aggregate_resume(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                      struct arena *arena);
void aggregate_add_sorted(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                          const struct eval_context *context, const struct value *args);
/* Adds a partial COUNT, SUM, MIN, MAX or ANY_VALUE that a shard computed. For AVG, `partial` is a
 * sum and `count` is its number of values. Otherwise `count` is NULL. */
void aggregate_merge(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                     const struct value *partial, const struct value *count);
/* Combines `more` into `state`, as if its rows had been added afterwards. The result borrows memory
 * from `more`, so no row may be added to either from then on. It must not be used with DISTINCT,
 * GROUP_CONCAT or the JSON aggregates. */
MUST_USE enum status aggregate_combine(const struct bound_aggregate *aggregate,
                                       struct aggregate_state *state,
                                       const struct aggregate_state *more,
                                       struct eval_context *context);
MUST_USE enum status aggregate_result(const struct bound_aggregate *aggregate,
                                      struct aggregate_state *state, struct eval_context *context,
                                      struct value *out);
/* Returns the ANY_VALUE aggregate that the binder inserts for ungrouped columns. */
const struct function *aggregate_any_value(void);

#endif
