/* expr.h: typed expressions and their evaluation over a row of slots.
 *
 * A bound expression is a tree of nodes. Each node has a type and a function that computes its
 * value. A slot is an index into the statement's array of values. Every table column, aggregate,
 * subquery result and window result has one. Operators fill slots, and expressions read them.
 *
 * Trees are immutable, and all executions of a cached plan share them. Parameters, the time and the
 * session's settings differ between executions, so they are in struct eval_context.
 *
 *   - Evaluation reads no table itself. A subquery runs through a callback into the executor
 *     (deferred.h). Stored functions and functions that block, such as SLEEP, call the session.
 *     Long computations yield the fiber (expr_yield).
 *   - The binder limits a tree's depth to EXPRESSION_DEPTH_MAX, and rewrite rules add a bounded
 *     number of levels, so a traversal needs no stack check (STACK-2).
 *   - A result is allocated in context->arena, or borrows from a slot, a parameter or a constant.
 */
#ifndef SQL_EXPR_EXPR_H
#define SQL_EXPR_EXPR_H

#include "row/program/program.h"
#include "row/type/value.h"
#include "sql/common/error.h"

struct expr;
struct function; /* sql/expr/function.h */
struct bound_security;
struct bound_subquery;
struct json_column; /* sql/expr/json/column.h */
struct bound_table;
struct match_queries; /* sql/expr/full_text.h */

enum expr_kind {
    EXPR_CONSTANT, /* `value` */
    /* context->parameters[ordinal]: a ? or a literal that the plan cache made a parameter */
    EXPR_PARAMETER,
    EXPR_COLUMN, /* a table column, read from `slot` */
    EXPR_SLOT,   /* the result of an aggregate, subquery, window function or select item */
    EXPR_AND,    /* any number of arguments */
    EXPR_OR,     /* any number of arguments */
    EXPR_XOR,
    EXPR_NOT,
    EXPR_IS_NULL,
    EXPR_IS_TRUE,
    EXPR_IS_FALSE,
    /* `operation` is a comparison of enum program_op. The binder has cast the two arguments to
     * comparable types. */
    EXPR_COMPARE,
    EXPR_IN, /* args[0] IN (args[1], ..) */
    /* (a, b) IN ((1, 2), ..), stored as one EXPR_IN per column. A row matches if all columns match
     * at the same list position. */
    EXPR_IN_ROWS,
    EXPR_BETWEEN,    /* args[0] BETWEEN args[1] AND args[2] */
    EXPR_LIKE,       /* args[0] LIKE args[1], with the escape in `operation` or args[2] */
    EXPR_ARITHMETIC, /* `operation` is an enum arithmetic_op. */
    EXPR_NEGATE,
    EXPR_BIT_NOT,
    /* Converts args[0] to `type`. `operation` is an enum cast_mode. */
    EXPR_CAST,
    /* The arguments are when, then, .., else. The binder turns a simple CASE into comparisons. */
    EXPR_CASE,
    EXPR_COALESCE,
    EXPR_ROW,      /* (a, b), allowed only as an operand of a comparison or IN */
    EXPR_CALL,     /* a call of the built-in `function` */
    EXPR_VARIABLE, /* reads the user variable `name`, or assigns it if there is an argument */
    EXPR_DEFAULT,  /* the keyword DEFAULT as a value in VALUES or SET */
    EXPR_VALUES,   /* a column of the row that is being written, as in VALUES(col) */
    EXPR_ROUTINE,  /* a call of the stored function `name`, through context->call_routine */
};

enum expr_flag {
    EXPR_NULLABLE = 1,
    EXPR_NOT_DETERMINISTIC = 2, /* never folded or pushed down: RAND, UUID, variables, SLEEP */
    EXPR_STATEMENT_CONSTANT =
        4, /* the same for all rows of an execution: constants, parameters, NOW() */
    EXPR_HAS_SUBQUERY = 8,
    EXPR_HAS_AGGREGATE = 16,
    EXPR_WAITS = 32,      /* may block the fiber: SLEEP, GET_LOCK, stored functions */
    EXPR_IS_NEGATED = 64, /* NOT IN, NOT LIKE, NOT BETWEEN, IS NOT NULL */
    EXPR_WARNS = 128,     /* The cast may add a warning, as for a string that is not a number. */
};

/* Whether a node's values have more decimal places than its type. In MySQL, 1 / 3 is computed as
 * 0.333333333 and shown as 0.3333, and further arithmetic uses all the digits. */
enum expr_places {
    PLACES_OF_TYPE, /* The values have the scale of the type. */
    PLACES_ALL,     /* The values may have extra digits. */
    PLACES_CUT,     /* The node is a cast that rounds them off (expr_rounded). */
};

/* Where a DECIMAL value with fewer places than its type gets trailing zeros (padding.h). */
enum expr_padding { PADDING_ALWAYS, PADDING_IN_TEXT, PADDING_NEVER };

/* How an EXPR_CAST node treats a value that does not convert exactly. It is stored in `operation`.
 */
enum cast_mode {
    CAST_QUIET, /* An implicit cast that does not truncate to a length and does not warn. */
    /* An implicit cast that warns with ER_TRUNCATED_WRONG_VALUE (1292). An invalid date becomes
     * NULL. */
    CAST_WARNING,
    /* A cast for comparison with a date or time. An invalid value is replaced by a nearby or zero
     * date, so that it can still be compared (CAST-2). For comparison with an integer, '' is 0
     * without a warning. coerce_like_float describes the cast to FLOAT. */
    CAST_COMPARED,
    /* A cast of a constant string for comparison with a date. An invalid date raises ER_WRONG_VALUE
     * (1525). */
    CAST_CHECKED,
    CAST_EXPLICIT, /* CAST or CONVERT, which truncates to the given length and warns. */
    /* A conversion to the character set of the other operands. It raises
     * ER_CANT_AGGREGATE_2COLLATIONS (1267) if a character would be lost. */
    CAST_CHARSET,
    /* The value is converted as if it were stored in the column `name`. A value that does not fit
     * is truncated, or is an error with CAST_STORED_STRICT. */
    CAST_STORED,
    CAST_STORED_STRICT,
};
/* The `ordinal` of an explicit cast to a string is the length to truncate to, in characters (in
 * bytes for BINARY), or CAST_NO_LENGTH. For CAST_COMPARED and CAST_CHECKED, `ordinal` is the
 * temporal kind of the other operand. */
#define CAST_NO_LENGTH UINT32_MAX

/* MySQL's collation coercibility. When two strings meet, the collation with the lower value wins.
 */
enum coercibility {
    COERCE_EXPLICIT = 0,
    COERCE_NONE = 1,
    COERCE_IMPLICIT = 2,
    COERCE_SYSTEM = 3,
    COERCE_LITERAL = 4,
    COERCE_NUMERIC = 5,
    COERCE_IGNORABLE = 6,
};

struct eval_context;
typedef enum status expr_eval_function(const struct expr *expr, struct eval_context *context,
                                       struct value *out);

/* The name of a column in messages. `table` is the table's alias if it has one. */
struct expr_name {
    struct slice schema, table, column;
};

struct expr {
    uint8_t kind;  /* enum expr_kind */
    uint8_t flags; /* enum expr_flag */
    uint8_t coercibility;
    uint8_t places; /* enum expr_places */
    /* The meaning depends on the kind. It is an enum program_op for COMPARE, an enum arithmetic_op
     * for ARITHMETIC, the escape character for LIKE, and an enum cast_mode for CAST. It is 1 for
     * the COALESCE of IFNULL, for a boolean CONSTANT or SLOT, and for a PARAMETER that replaces a
     * literal of the SQL text. RAND(n) keeps the number of its generator state here, and MATCH
     * the number of its search. It is 1 for the read of a VARIABLE that the statement assigns.
     * A CALL may have OPERAND_TIME_TEXT. */
    uint16_t operation;
    uint16_t collation;    /* the collation in which comparisons, LIKE and string functions work */
    uint8_t padding;       /* enum expr_padding */
    bool drops_zero_scale; /* If this ARITHMETIC computes a DECIMAL zero, it has no decimals. */
    uint32_t arg_count;
    /* Both are set by expr_measure and are 0 before. `size` counts a shared node once for each use,
     * so it is the cost of a traversal. */
    uint32_t size, depth;
    struct expr **args;
    struct column_type type; /* the result type; use EXPR_NULLABLE and not its NOT NULL flag */
    expr_eval_function *eval;
    union {
        struct value value; /* for CONSTANT */
        /* A PARAMETER's position, a CAST's length (see CAST_NO_LENGTH), or the number of the hash
         * set of an IN or IN_ROWS, from 1. */
        uint32_t ordinal;
        struct {
            uint32_t slot;
            uint8_t
                is_computed; /* The SQL daemon computes this COLUMN, so shards cannot read it. */
            const struct bound_table *table; /* for COLUMN, and NULL for other slots */
            uint32_t column;
            const struct expr_name *column_name;
        };
        struct { /* for CALL */
            const struct function *function;
            const struct json_column *json_column; /* for JSON_VALUE and casts to arrays */
            uint32_t key_arg;                      /* for MATCH: where its primary key begins */
        };
        struct {
            /* The name of a VARIABLE or ROUTINE. For error messages, CAST_CHARSET keeps the
             * operation's name here, and CAST_STORED the column's. */
            struct slice name;
            const struct bound_security *security; /* the view that calls a ROUTINE, or NULL */
        };
    };
    const struct bound_subquery *subquery; /* set if this SLOT holds a subquery's result */
    /* The expression that a folded CONSTANT or an aggregate's SLOT replaces, or NULL. Error
     * messages print it, and it is never evaluated. A copy without padding has its original
     * here. */
    const struct expr *origin;
};

/* The parts of sql_mode that affect evaluation. */
enum eval_mode {
    /* A writing statement in strict mode: a value that does not fit is an error. */
    EVAL_STRICT = 1,
    EVAL_ERROR_FOR_DIVISION_BY_ZERO = 2,
    EVAL_HIGH_NOT_PRECEDENCE = 8,
    EVAL_IGNORE = 32, /* The statement has IGNORE, so errors in a row become warnings. */
};

/* The session's values for functions such as USER() and ROW_COUNT(). The slices live as long as the
 * statement. */
struct session_facts {
    struct slice user, current_user, database; /* `database` is empty if none is selected. */
    struct slice version;
    uint64_t connection_id, last_insert_id, found_rows;
    int64_t row_count; /* rows affected by the previous statement */
    struct slice role;
    uint32_t parse_mode; /* enum parse_mode, for functions that take SQL text */
    /* Returns a query attribute of the client's command. The pointer may be NULL. */
    struct value (*query_attribute)(void *session, struct slice name, struct arena *arena);
};

/* A call of a function that blocks (EXPR_WAITS), with its evaluated arguments. The session runs it.
 */
struct waiting_call {
    const struct function *function;
    const struct value *args;
    uint32_t arg_count;
};

/* A call of a stored function, with its evaluated arguments. */
struct routine_call {
    struct slice name;
    const struct value *args;
    struct expr *const *exprs; /* the expressions that produced `args` */
    uint32_t arg_count;
    struct arena *arena;                   /* receives the result */
    const struct bound_security *security; /* the view that makes the call, or NULL */
};

/* The bits of a UUID_SHORT() value below the byte that identifies the SQL daemon. */
#define UUID_SHORT_COUNTER_BITS 56

struct time_zone; /* sql/expr/timezone.h */

struct eval_context {
    struct arena *arena; /* holds temporary values; operators reset it between rows or batches */
    struct value *slots;
    /* The values of the ? placeholders, and of the literals that the plan cache replaced by
     * parameters. They have the types for which the plan was made. */
    const struct value *parameters;
    uint32_t parameter_count;
    uint32_t mode;           /* enum eval_mode */
    uint32_t temporal_flags; /* enum temporal_flag */
    uint16_t connection_collation;
    uint8_t division_scale_increment; /* div_precision_increment */
    int64_t now_epoch_us;             /* the statement's start time, which NOW() returns */
    int64_t sysdate_epoch_us;         /* the time for SYSDATE() if clock_us is NULL */
    /* the event loop's clock, which advances while the fiber waits, or NULL */
    const uint64_t *clock_us;
    uint8_t week_format; /* default_week_format */
    uint8_t cipher_mode; /* block_encryption_mode, as an enum cipher_mode and a key length */
    uint8_t cipher_key_bytes;
    const struct time_zone *zone;
    const struct locale *locale; /* lc_time_names, or NULL for en_US */
    struct random *random;       /* the session's generator, for RAND() without a seed */
    uint64_t *rand_seeds;        /* two words that replace it, unless NULL or zeros */
    /* The generator state of each RAND(n) call: two words, zeroed when an execution starts. */
    uint64_t *rand_states;
    uint64_t *uuid_short_last; /* the last UUID_SHORT() of any session of this SQL daemon */
    struct diagnostics *diagnostics;
    struct in_sets *in_sets; /* cache of hashed IN lists (sql/expr/in_set.h), or NULL */
    struct regexps *regexps; /* cache of compiled patterns (sql/expr/function.h), or NULL */
    const struct match_queries *matches; /* the statement's full-text searches, or NULL */
    const struct session_facts *facts;
    struct spatial_engine *spatial_engine; /* sql/common/spatial_engine.h, or NULL */
    struct waiter *waiter;                 /* the fiber, or NULL if evaluation must not yield */
    uint64_t group_concat_bytes_max;
    uint64_t packet_bytes_max;
    uint64_t last_insert_id_set; /* the value passed to LAST_INSERT_ID(expr) */
    uint8_t has_last_insert_id_set;
    /* Computes the deferred value in the slot that `expr` reads. Returns STATUS_TOO_LARGE, and sets
     * no error, if a scalar subquery has several rows. The first argument is `executor`. */
    enum status (*read_deferred)(void *executor, const struct expr *expr, struct value *out);
    void *executor;
    struct value case_operand; /* the value that the running simple CASE compares */
    /* The first argument of the callbacks below. get_variable gives SQL NULL for an unset variable.
     */
    void *session;
    enum status (*get_variable)(void *session, struct slice name, struct value *out);
    enum status (*set_variable)(void *session, struct slice name, const struct value *value);
    enum status (*wait_call)(void *session, const struct waiting_call *call, struct value *out);
    /* Calls a stored function, whose statements run inside the current one. */
    enum status (*call_routine)(void *session, const struct routine_call *call, struct value *out);
    /* Loads a named time zone into the arena, or returns STATUS_NOT_FOUND. If this is NULL, only
     * offsets are accepted. */
    enum status (*find_zone)(void *session, struct slice name, struct arena *arena,
                             const struct time_zone **out);
};

static inline int64_t eval_clock_us(const struct eval_context *context) {
    return context->clock_us != NULL ? (int64_t)*context->clock_us : context->sysdate_epoch_us;
}

/* Evaluates the expression. On failure the error is in context->diagnostics. */
MUST_USE static inline enum status expr_eval(const struct expr *expr, struct eval_context *context,
                                             struct value *out) {
    return expr->eval(expr, context, out);
}
/* Evaluates the expression for use as a string, so an ENUM or SET gives its member names. It fails
 * once the arena is over its budget, because each function of a nested call may copy a long string
 * again. */
MUST_USE static inline enum status
expr_eval_named(const struct expr *expr, struct eval_context *context, struct value *out) {
    enum status status = expr_eval(expr, context, out);
    if (status == STATUS_OK && arena_over_budget(context->arena))
        return diagnostics_over_budget(context->diagnostics);
    if (status == STATUS_OK && expr->type.member_count > 0)
        *out = value_named(out, &expr->type, context->arena);
    return status;
}
/* Yields the fiber during a long computation, so that other sessions run. Fails if the statement
 * was killed. */
MUST_USE enum status expr_yield(struct eval_context *context);
/* Yields like expr_yield in code that cannot return an error. The next expr_yield reports a KILL.
 */
void expr_yield_now(struct eval_context *context);
/* Evaluates the expression as a condition. *truth_out is 1, 0, or -1 for NULL. */
MUST_USE enum status expr_truth(const struct expr *expr, struct eval_context *context,
                                int *truth_out);

/* Returns whether the expression is a boolean. JSON shows its result as true or false, and
 * everything else as 1 or 0. */
bool expr_is_boolean(const struct expr *expr);
/* Notes that a node with a DECIMAL type passes on the extra digits of its arguments. */
void expr_inherit_places(struct expr *expr);
/* Returns the expression without extra digits, for a result column or for a key that sorts or
 * groups. expr_unrounded undoes that. */
struct expr *expr_rounded(struct arena *arena, struct expr *expr);
struct expr *expr_unrounded(struct expr *expr);
/* Returns a value of the expression without extra digits, for use as a string. A DOUBLE may
 * become that string. */
struct value expr_rounded_value(const struct expr *expr, const struct value *value,
                                struct arena *arena);
/* Sets the bit of each slot that the expression reads. `set` needs a bit for every slot of the
 * statement. */
void expr_slots(const struct expr *expr, uint64_t *set);
/* Returns the type to which a cast converts values. The precision of an implicit cast's type is
 * only metadata, and values are not truncated to it. */
struct column_type expr_cast_target(const struct expr *cast);
/* These return whether an expression is NULL, and whether a condition cannot be true, when all
 * slots of this bit set are NULL (null_rejected.c). */
bool expr_is_null_with(const struct expr *expr, const uint64_t *slots);
bool expr_rejects_null(const struct expr *expr, const uint64_t *slots);
/* These return whether the expression reads or assigns a user variable, and whether it assigns one.
 */
bool expr_has_variable(const struct expr *expr);
bool expr_assigns_variable(const struct expr *expr);
/* Returns whether two trees have the same structure and leaves, even if they are not deterministic.
 * GROUP BY matches expressions this way. */
bool expr_same_structure(const struct expr *a, const struct expr *b);
/* Returns a hash that is equal for expressions that expr_same_structure accepts. `key` points to a
 * struct expr *. */
uint64_t expr_hash(const void *key);
/* Returns whether two trees are alike and deterministic, so that one can replace the other. */
bool expr_equal(const struct expr *a, const struct expr *b);
/* Appends the conjuncts of `expr` to a list in the arena, flattening nested ANDs. */
void expr_conjuncts(struct expr *expr, struct arena *arena, struct expr ***list, uint32_t *count);
/* Prints the expression for EXPLAIN. */
void expr_print(const struct expr *expr, struct buffer *out);
/* Prints the expression for an error message, as the client wrote it. Literals that became
 * parameters, folded constants and casts appear in their original form. */
void expr_print_written(const struct expr *expr, const struct eval_context *context,
                        struct buffer *out);
/* Sets ER_DATA_OUT_OF_RANGE (1690) for the result of the expression. */
MUST_USE enum status expr_report_overflow(const struct expr *expr, struct eval_context *context);
/* Returns the name of a numeric type as ER_DATA_OUT_OF_RANGE spells it. */
const char *expr_overflow_type_name(const struct column_type *type);

/* ---- pushdown: compiling expressions into programs that shards run ---- */

/* The most entries in struct expr_guards, which lists the operations that are pushed down only for
 * some values of their constant operands. A shard cannot yield within a row, so it must not get a
 * slow LIKE pattern (collation_like_is_slow) for long strings. It cannot report a division by zero
 * either, and follows only valid JSON paths without wildcards. The operands can be parameters, so
 * they are checked again for each execution. */
#define EXPR_GUARDS_MAX 32
struct expr_guards {
    const struct expr *items[EXPR_GUARDS_MAX];
    uint32_t count;
    /* supplies the operands' values, or NULL if they are not known yet */
    struct eval_context *eval;
};
/* Returns whether the present operands keep a guarded operation from being pushed down. Returns
 * false if `eval` is NULL or an operand cannot be evaluated. */
bool expr_guard_fails(const struct expr *expr, struct eval_context *eval);

/* The state for compiling expressions over one table into a program, the bytecode that a shard runs
 * on each row. */
struct expr_program {
    struct program_builder *builder;
    const struct bound_table *table; /* the table whose rows the pushed-down program reads */
    /* The parameters of the pushed-down program, in order. They are expressions that are the same
     * for all rows, which the SQL daemon evaluates once per execution. */
    struct expr **parameters;
    uint32_t parameter_count, parameter_capacity;
    /* bit set of the slots that are constant for the whole execution, or NULL */
    const uint64_t *filled;
    /* bit set of the columns of the tables that the shards join to `table`, or NULL */
    const uint64_t *joined;
    struct arena *arena;
    struct expr_guards *guards; /* receives guarded operations; if NULL, all of them are pushed */
    uint8_t format_level;       /* The program gets no instruction of a higher level. */
};
/* Compiles an expression into the program that a shard runs on each row. Subexpressions that are
 * constant during one execution become the program's parameters. Returns STATUS_UNSUPPORTED if any
 * other subexpression cannot run on a shard, such as most function calls or a column of another
 * table. Instructions emitted before such a failure are harmless. */
MUST_USE enum status expr_to_program(const struct expr *expr, struct expr_program *program,
                                     program_operand *operand_out);
/* Returns whether a column belongs to a table that the shards join to the program's own. */
bool expr_is_joined(const struct expr *column, const struct expr_program *program);
/* Returns the parameter in which the shards store such a column (row/program/pushed_join.h). */
program_operand expr_joined_operand(const struct expr *column, struct expr_program *program);
/* Returns whether an element of `parameters` is such a column, which cannot be evaluated. */
static inline bool expr_is_joined_parameter(const struct expr *parameter) {
    return parameter->kind == EXPR_COLUMN && parameter->eval == NULL;
}
/* Compiles a filter like expr_to_program. The result is true exactly when the expression is, but
 * false and NULL may be interchanged. */
MUST_USE enum status expr_to_condition(const struct expr *expr, struct expr_program *program,
                                       program_operand *operand_out);

#endif
