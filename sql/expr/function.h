/* function.h: the descriptor of a built-in scalar, aggregate or window function, and its helpers.
 *
 * The functions themselves are in sql/function/. The binder looks a function up by name, binds its
 * arguments and builds the EXPR_CALL node. It then calls `resolve`, which sets the node's type,
 * collation, coercibility and flags, and may wrap arguments in casts.
 *
 *   - `eval` evaluates its own arguments with expr_eval, so it may skip some.
 *   (FUNCTION-1) Unless a function has FUNCTION_TAKES_NULL, a NULL argument makes its result NULL.
 *       function_args implements this by stopping at the first NULL.
 */
#ifndef SQL_EXPR_FUNCTION_H
#define SQL_EXPR_FUNCTION_H

#include "sql/expr/expr.h"

enum function_class { FUNCTION_SCALAR, FUNCTION_AGGREGATE, FUNCTION_WINDOW };
enum function_flag {
    FUNCTION_NOT_DETERMINISTIC = 1, /* Two calls may differ, as with RAND or UUID. */
    FUNCTION_WAITS = 2,             /* It may block the fiber, as SLEEP and GET_LOCK do. */
    FUNCTION_TAKES_NULL = 4,
    FUNCTION_NEVER_NULL = 8, /* The result is never NULL, whatever the arguments are. */
    FUNCTION_ALWAYS_NULLABLE = 16,
    FUNCTION_READS_SESSION = 32, /* reads session state, as ROW_COUNT() does */
    FUNCTION_IS_BOOLEAN = 64,    /* The result is a boolean (expr_is_boolean). */
    FUNCTION_INTERNAL = 128,     /* A statement cannot call it by name. */
};
#define FUNCTION_ARGS_ANY 255

/* The input of a function's resolve callback. */
struct function_call {
    struct expr *expr; /* the call's node, whose arguments are bound */
    struct arena *arena;
    struct diagnostics *diagnostics;
    uint16_t connection_collation;
    uint32_t sql_mode;
    bool is_in_definition; /* The call belongs to a view or a table, possibly of release 0.9.0. */
    uint32_t quotient_places; /* div_precision_increment */
    bool is_of_table;         /* The call is part of a table's definition. */
    bool compares_item; /* The comparison stands for a part of an IN list or of a simple CASE. */
};

struct function {
    const char *name; /* upper case */
    uint8_t class;    /* enum function_class */
    uint8_t args_min, args_max;
    uint8_t flags; /* enum function_flag */
    enum status (*resolve)(struct function_call *call);
    expr_eval_function *eval; /* NULL for aggregates, window functions and FUNCTION_WAITS */
    /* An enum aggregate_kind or enum window_kind (sql/expr/aggregate.h). For a scalar function it
     * is the enum program_op that computes it on a shard, or 0 if it cannot be pushed down. */
    uint16_t kind;
};

const char *function_name(const struct function *function);
/* Returns whether the expression is a call of the built-in function with this name. */
bool expr_is_call_of(const struct expr *expr, const char *name);
static inline bool function_is_distance(const struct function *function) {
    return function->class == FUNCTION_SCALAR && function->kind == PROGRAM_DISTANCE;
}
/* Returns the first call of DISTANCE in the expression, or NULL. */
struct expr *expr_find_distance(struct expr *expr);
/* Returns the function's name in lower case, as some MySQL messages show it. */
const char *function_lower_case(const struct function *function, struct arena *arena);

/* ---- helpers for implementing functions ---- */

/* Evaluates the call's arguments into `args`, and sets *is_null_out if one is NULL. It stops at the
 * first NULL unless the function has FUNCTION_TAKES_NULL. */
MUST_USE enum status function_args(const struct expr *expr, struct eval_context *context,
                                   struct value *args, bool *is_null_out);
/* Converts an evaluated, non-NULL argument to a string, whose bytes are in the context's arena or
 * are borrowed from the value. sql/expr/operand.h converts to numbers. */
MUST_USE enum status function_text(struct eval_context *context, const struct value *arg,
                                   struct slice *out);
/* Returns a string value in the collation of the expression's type. */
struct value function_text_result(const struct expr *expr, struct slice bytes);

/* Resolve callbacks for functions that return a BIGINT, a boolean or a DOUBLE. */
MUST_USE enum status function_resolve_int(struct function_call *call);
MUST_USE enum status function_resolve_unsigned(struct function_call *call);
MUST_USE enum status function_resolve_bool(struct function_call *call);
MUST_USE enum status function_resolve_double(struct function_call *call);
/* Sets a string result type of at most `length_chars` characters. sql/expr/coerce.h can derive the
 * collation from the arguments. */
void function_set_text(struct function_call *call, uint64_t length_chars, uint16_t collation,
                       enum coercibility coercibility);

/* A table of functions, sorted by name. */
struct function_list {
    const struct function *functions;
    uint32_t count;
};

#endif
