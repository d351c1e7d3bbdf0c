/* function.h: the descriptor of a built-in scalar, aggregate or window function, and its helpers.
 *
 * The functions themselves are in sql/function/. The binder looks a function up by name, binds its
 * arguments and builds the EXPR_CALL node. It then calls `resolve`, which sets the node's type,
 * collation, coercibility and flags, and may wrap arguments in casts.
 *
 *   - `eval` evaluates its own arguments with expr_eval, so it may skip some.
 *   (FUNCTION-1) Unless a function has FUNCTION_TAKES_NULL, a NULL argument makes its result NULL.
 *       function_args implements this by stopping at the first NULL.
 *   (FUNCTION-2) All properties of a function are in its entry, as in PostgreSQL's pg_proc.dat. Its
 *       name serves only the lookup and messages.
 */
#ifndef SQL_EXPR_FUNCTION_H
#define SQL_EXPR_FUNCTION_H

#include "base/format_level.h"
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
    /* Generated columns, constraints and defaults may call a function with one of the next two. */
    FUNCTION_PURE = 1 << 8,           /* It has no effect, and reads only its arguments. */
    FUNCTION_READS_SETTINGS = 1 << 9, /* The same, but it also reads a setting like time_zone. */
    /* A default may call it too, because it does not act with the inserting account's rights. */
    FUNCTION_IN_DEFAULT = 1 << 10,
    /* A constant call is evaluated without a session, to find the fractional digits of a date. */
    FUNCTION_BUILDS_DATES = 1 << 11,
    FUNCTION_FORMATS_DATE = 1 << 12,    /* Its second argument is a format of DATE_FORMAT. */
    FUNCTION_QUIET_AS_NUMBER = 1 << 13, /* Its string is read as a number without a warning. */
    FUNCTION_NAMED_LOCK = 1 << 14,      /* It takes, releases or inspects the locks of GET_LOCK. */
};
#define FUNCTION_ARGS_ANY 255

/* The type that a function or operator gives to an argument that has none. */
enum signature_letter {
    SIGNATURE_STRING = 's',
    SIGNATURE_BYTES = 'b', /* a string, but a value that is sent as a BLOB stays binary */
    SIGNATURE_INTEGER = 'i',
    SIGNATURE_DIGITS = 'k', /* an integer, but the function reads it as text, in some base */
    SIGNATURE_ROW_COUNT = 'r',
    SIGNATURE_DECIMAL = 'n',
    SIGNATURE_DOUBLE = 'f',
    SIGNATURE_DATE = 'd',
    SIGNATURE_TIME = 't',
    SIGNATURE_DATETIME = 'm',
    SIGNATURE_ANY_TIME = 'h', /* a DATETIME, but the function has its own rule for other text */
    SIGNATURE_JSON = 'j',
    SIGNATURE_GEOMETRY = 'g',
    /* All arguments with one of the following letters get the type of the first typed one. */
    SIGNATURE_COMPARED = 'c',       /* If none is typed, they are strings. */
    SIGNATURE_DIVIDED = 'v',        /* If none is typed, they are integers. */
    SIGNATURE_RESULT = 'x',         /* If none is typed, the place of the result decides. */
    SIGNATURE_NUMERIC_RESULT = 'z', /* The same, but the default is DOUBLE. */
};

/* The type of argument for which a function raises no error or warning (sql/plan/leakproof.c). */
enum function_leakproof { LEAKPROOF_NEVER, LEAKPROOF_ON_STRING, LEAKPROOF_ON_DATE };

/* The column that a function needs among its arguments in a partitioning expression. */
enum function_partitions {
    PARTITIONS_NEVER,
    PARTITIONS_BY_ANY,  /* Any arguments are accepted. */
    PARTITIONS_BY_DATE, /* DATE or DATETIME */
    PARTITIONS_BY_TIME, /* TIME or DATETIME */
    PARTITIONS_BY_TIMESTAMP,
};

/* Identifies the few functions that another module implements or rewrites. Aliases share an id. */
enum builtin {
    BUILTIN_OTHER,
    BUILTIN_ABS,
    BUILTIN_ANY_VALUE,
    BUILTIN_CURRENT_USER,
    BUILTIN_FIND_IN_SET,
    BUILTIN_FLOOR,
    BUILTIN_GET_LOCK,
    BUILTIN_GREATEST,
    BUILTIN_GROUPING,
    BUILTIN_GROUP_CONCAT,
    BUILTIN_IS_FREE_LOCK,
    BUILTIN_IS_USED_LOCK,
    BUILTIN_JSON_CONTAINS,
    BUILTIN_JSON_EXTRACT,
    BUILTIN_JSON_KEYS,
    BUILTIN_JSON_MERGE,
    BUILTIN_JSON_OVERLAPS,
    BUILTIN_JSON_TYPE,
    BUILTIN_JSON_UNQUOTE,
    BUILTIN_JSON_VALUE,
    BUILTIN_LEAST,
    BUILTIN_MATCH,
    BUILTIN_MEMBER_OF,
    BUILTIN_NAME_CONST,
    BUILTIN_NOW,
    BUILTIN_PS_THREAD_ID,
    BUILTIN_RAND,
    BUILTIN_RELEASE_ALL_LOCKS,
    BUILTIN_RELEASE_LOCK,
    BUILTIN_SLEEP,
    BUILTIN_SOURCE_POS_WAIT,
    BUILTIN_ST_COLLECT,
    BUILTIN_TO_DAYS,
    BUILTIN_TO_SECONDS,
    BUILTIN_UNIX_TIMESTAMP,
    BUILTIN_WAIT_FOR_EXECUTED_GTID_SET,
    BUILTIN_YEAR,
};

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
    bool keeps_rules_0_11;    /* That table lacks TABLE_RULES_0_12. */
    bool compares_item; /* The comparison stands for a part of an IN list or of a simple CASE. */
    /* The last argument is a SET column of a table, or of a view that MySQL materializes. */
    bool ends_with_set_column;
};

struct function {
    const char *name; /* upper case */
    uint8_t class;    /* enum function_class */
    uint8_t args_min, args_max;
    uint16_t flags; /* enum function_flag */
    /* The types of ? placeholders, as MySQL 8.4 reports them to PREPARE. Each argument has one enum
     * signature_letter. The letters after a '|' repeat for all further arguments. */
    const char *signature;
    enum status (*resolve)(struct function_call *call);
    expr_eval_function *eval; /* NULL for aggregates, window functions and FUNCTION_WAITS */
    /* An enum aggregate_kind or enum window_kind (sql/expr/aggregate.h). For a scalar function it
     * is the enum program_op that computes it on a shard, or 0 if it cannot be pushed down. */
    uint16_t kind;
    uint8_t leakproof;  /* enum function_leakproof */
    uint8_t partitions; /* enum function_partitions */
    uint8_t id;         /* enum builtin */
    uint8_t variant;    /* Tells apart functions that share a callback, which defines the values. */
    uint8_t format_level; /* The level from which it may be called, or 0 for any level. */
};

/* The entries of a function list. The variable arguments are `eval` and then any of the later
 * fields, with designators. The signature must be a string literal. */
#define FUNCTION_ENTRY(class, name, min, max, signature, flags, resolve, ...)                      \
    { name, class, min, max, flags, "" signature, resolve, .eval = __VA_ARGS__ }
#define SCALAR_FUNCTION(...) FUNCTION_ENTRY(FUNCTION_SCALAR, __VA_ARGS__)
#define PURE_FUNCTION(name, min, max, signature, flags, ...)                                       \
    SCALAR_FUNCTION(name, min, max, signature, FUNCTION_PURE | (flags), __VA_ARGS__)

const char *function_name(const struct function *function);
/* Returns whether the expression is a call of the built-in function with this id. */
bool expr_is_call_of(const struct expr *expr, enum builtin id);
/* Returns whether the expression is a call of a built-in function with this flag. */
bool expr_is_call_with(const struct expr *expr, enum function_flag flag);
static inline bool function_is_distance(const struct function *function) {
    return function->class == FUNCTION_SCALAR && function->kind == PROGRAM_DISTANCE;
}
/* The variants of the functions whose `kind` is PROGRAM_LENGTH. */
enum length_unit { LENGTH_IN_BYTES, LENGTH_IN_CHARS };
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
