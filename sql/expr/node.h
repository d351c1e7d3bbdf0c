/* sql/expr/node.h: what the expr_*.c and function*.c files share: making nodes, and the evaluation
 * of each kind.
 */
#ifndef SQL_EXPR_NODE_H
#define SQL_EXPR_NODE_H

#include "row/text/collation.h"
#include "sql/expr/expr.h"

expr_eval_function expr_eval_constant, expr_eval_parameter, expr_eval_slot, expr_eval_and,
    expr_eval_or, expr_eval_xor, expr_eval_not, expr_eval_is_null, expr_eval_is_truth,
    expr_eval_compare, expr_eval_in, expr_eval_in_rows, expr_eval_between, expr_eval_like,
    expr_eval_arithmetic, expr_eval_negate, expr_eval_bit_not, expr_eval_cast, expr_eval_case,
    expr_eval_coalesce, expr_eval_variable, expr_eval_timestamp;

/* A zeroed node of the kind with room for its args and its eval function set (NULL for ROW,
 * DEFAULT, CALL: the maker of a CALL sets function->eval). Flags of args are not looked at: see
 * expr_inherit. */
struct expr *expr_new(struct arena *arena, enum expr_kind kind, uint32_t arg_count);
/* Sets the flags that follow from the args: NULLABLE when one is, STATEMENT_CONSTANT when all are,
 * ... */
void expr_inherit(struct expr *expr);
/* Sets the node's size and depth from its arguments, and measures those that are new. */
void expr_measure(struct expr *expr);
/* The node with args of its own: the same ones, to be replaced. */
struct expr *expr_copy(struct arena *arena, const struct expr *expr);
/* A stored function's result. */
expr_eval_function expr_eval_routine;
struct expr *expr_constant(struct arena *arena, struct value value, const struct column_type *type);
/* The node, or the constant it is when its args are constants and computing it raises nothing. */
struct expr *expr_fold(struct arena *arena, struct expr *expr);
/* A table is written, and what does not fit is an error. */
static inline bool expr_is_strict(const struct eval_context *context) {
    return (context->mode & EVAL_STRICT) != 0 && (context->mode & EVAL_IGNORE) == 0;
}
/* A warning or, in strict mode, the error that MySQL makes of it. */
MUST_USE enum status expr_tell(struct eval_context *context, enum mysql_error number, ...);
/* Of a text that may be long what a message has room for. */
const char *expr_text_shown(struct arena *arena, struct slice text);
/* The first bytes of what is no text, as MySQL's errors show them. */
const char *expr_bytes_shown(struct arena *arena, uint8_t charset, struct slice text);
/* The other way that they have: \xFD\x83P, six bytes at most. */
struct slice expr_bytes_escaped(struct arena *arena, struct slice bytes);
/* Warning or, in strict mode, error 1292 "Truncated incorrect <what> value: '<value>'". */
void expr_tell_truncated(struct eval_context *context, const char *what, const struct value *value);
/* Warning or error 1365 as sql_mode says. */
MUST_USE enum status expr_tell_division(struct eval_context *context);

#endif
