/* coerce.h: implicit type conversion: common types and collations for the operands of an operation.
 *
 * These functions run at bind time. They wrap operands in casts, and fold the casts of constants.
 * call->expr is the operation's node. It gives the name in error messages, and receives the derived
 * collation and coercibility.
 *
 *   (COERCE-1) The operand with the lowest coercibility decides the collation: an explicit COLLATE
 *       wins over a column, and a column over a literal. An unresolvable conflict raises
 *       ER_CANT_AGGREGATE_2COLLATIONS (1267).
 *   (COERCE-2) Numbers of all types compare with each other directly. Only other values are cast.
 *   (COERCE-3) A constant operand is cast rather than a column, so that indexes stay usable.
 *   (COERCE-4) The comparison operators compare a FLOAT(M,D) or DOUBLE(M,D) with another number of
 *       fixed scale at the larger of the two scales. As in MySQL, IN lists and BETWEEN do not.
 */
#ifndef SQL_EXPR_COERCE_H
#define SQL_EXPR_COERCE_H

#include "sql/expr/function.h"

/* Beside the kind in the `ordinal` of a cast for a comparison, this bit marks a view or a table's
 * definition. Those of release 0.9.0 may compare with a date such as '2020-01-00'. */
#define CAST_IN_DEFINITION 0x100u
/* This bit marks a number that is compared with a DATE or DATETIME column. As in MySQL, every month
 * then has 31 days, so 20240231 is a date. */
#define CAST_TAKES_ANY_DAY 0x200u

/* Returns `arg` cast to `type`, without truncating strings, or `arg` itself if it needs no
 * conversion. A cast that parses a number or a date always reports failures (CAST_WARNING). */
struct expr *coerce_cast(struct arena *arena, struct expr *arg, const struct column_type *type);
/* Returns `arg` converted as if it were stored in a column of this type and name. `mode` is
 * CAST_STORED or CAST_STORED_STRICT. */
struct expr *coerce_store(struct arena *arena, struct expr *arg, const struct column_type *type,
                          struct slice column, enum cast_mode mode);
/* Returns whether the type of `arg` is FLOAT(M,D) or DOUBLE(M,D). */
static inline bool coerce_is_fixed_real(const struct expr *arg) {
    return column_kind_is_real(arg->type.kind) && arg->type.scale < SCALE_NOT_FIXED;
}
/* Returns a cast that gives a number the rounding error of a FLOAT(M,D) column, if the number has
 * at most D decimals. Other numbers pass unchanged. */
struct expr *coerce_like_float(struct arena *arena, struct expr *arg,
                               const struct column_type *type);
/* Returns a cast that rounds a floating-point number to a DOUBLE with `scale` decimals. */
struct expr *coerce_round(struct arena *arena, struct expr *arg, uint8_t scale);
/* Returns a cast of a local date or datetime to the UTC value that a TIMESTAMP column would store.
 */
struct expr *coerce_to_utc(struct arena *arena, struct expr *arg);
/* Casts a string, JSON, ENUM or SET to DOUBLE, for arithmetic. Other types are unchanged. */
struct expr *coerce_number(struct arena *arena, struct expr *arg);
/* Widens a numeric user variable that the statement assigns, for an operation in `type`.
 * After SET @sum = 0, `@sum := @sum + price` thus keeps its fraction. Other nodes are unchanged. */
struct expr *coerce_variable(struct arena *arena, struct expr *arg, const struct column_type *type);
/* Casts a string to DOUBLE without reporting a failure. Other types are unchanged. */
struct expr *coerce_number_quiet(struct arena *arena, struct expr *arg);
/* Casts a string, JSON or DECIMAL to BIGINT UNSIGNED, for a bit operation. */
struct expr *coerce_bits(struct arena *arena, struct expr *arg);
/* Prepares the condition of IF or WHEN. These read JSON as a number, while WHERE and the logical
 * operators compare it with the JSON number 0. */
struct expr *coerce_branch_condition(struct arena *arena, struct expr *arg);
/* Returns `arg` cast to a string in this collation. A string of the same character set is returned
 * unchanged. */
struct expr *coerce_text(struct arena *arena, struct expr *arg, uint16_t collation);
/* Returns a checked conversion of a string to the character set of the other operands. A character
 * that this set lacks raises ER_CANT_AGGREGATE_2COLLATIONS (1267), and invalid bytes raise
 * ER_CANNOT_CONVERT_STRING (3854). `operation` is the name for the error message. If it is empty,
 * both faults raise the second error. */
struct expr *coerce_text_checked(struct arena *arena, struct expr *arg, uint16_t collation,
                                 const char *operation);

/* Derives a common collation for `count` arguments starting at `from` (COERCE-1), and converts them
 * to its character set. Sets the collation of the node and of its type, and the node's
 * coercibility. A conflict raises ER_CANT_AGGREGATE_2COLLATIONS (1267), or its variant for more
 * operands. */
MUST_USE enum status coerce_texts(struct function_call *call, uint32_t from, uint32_t count);
/* Works like coerce_texts for the first `count` arguments of a function that edits or searches the
 * argument `subject`, which alone decides the collation. */
void coerce_texts_like(struct function_call *call, uint32_t subject, uint32_t count);
/* Converts one more argument to the character set that the node already has. */
void coerce_text_argument(struct function_call *call, uint32_t place);
/* Works like coerce_texts for a comparison. A comparison needs one definite collation, so it is
 * also an error if the operands' collations conflict with equal strength (COERCE_NONE). */
MUST_USE enum status coerce_texts_to_compare(struct function_call *call, uint32_t from,
                                             uint32_t count);

/* Sets the node's collation and coercibility from `args`, without casting them. They need not be
 * the node's own arguments. */
MUST_USE enum status coerce_collation(struct function_call *call, struct expr *const *args,
                                      uint32_t count);

/* Casts `count` arguments starting at `from` so that they can be compared with each other, as for
 * =, IN, BETWEEN or NULLIF. */
MUST_USE enum status coerce_comparison(struct function_call *call, uint32_t from, uint32_t count);
/* Returns whether all arguments that are not NULL are of one family: numbers, strings, dates, times
 * or JSON. */
bool coerce_is_uniform(struct expr *const *args, uint32_t count);
/* Finds the common result type of IF, CASE, COALESCE or UNION, and casts `args` to it in place.
 * Sets the node's type, collation and coercibility. */
MUST_USE enum status coerce_common(struct function_call *call, struct expr **args, uint32_t count);

/* Applies coerce_common to all arguments of the call. It can serve as a function's resolve
 * callback. */
MUST_USE enum status coerce_function_common(struct function_call *call);

/* Returns the type that the expression has in arithmetic. Strings count as DOUBLE, and temporal
 * values as BIGINT or DECIMAL. */
struct column_type coerce_number_type(const struct expr *arg);
/* Returns the maximum length of the expression as a string, in characters. */
uint32_t coerce_text_length(const struct expr *arg);
/* Returns VARCHAR, or a TEXT type if VARCHAR cannot hold so many characters. For COLLATION_BINARY
 * it returns VARBINARY or a BLOB type. */
struct column_type coerce_text_type(uint64_t length_chars, uint16_t collation);
bool coerce_is_text(const struct expr *arg);  /* a character or binary string type */
bool coerce_is_bytes(const struct expr *arg); /* a binary string or a BIT */
/* Returns whether `arg` is a literal such as X'41', which acts as bytes next to strings and as a
 * number next to numbers. A BIT column always compares as a number. */
bool coerce_is_bit_literal(const struct expr *arg);
/* Returns whether the operand has the type BIT and is no such literal. MySQL stores a literal in a
 * string as its bytes, but a BIT value as decimal digits. */
bool coerce_is_bit_value(const struct expr *arg);
/* Returns the operation's name for error messages, such as "=" or "like". */
const char *coerce_operation(const struct expr *expr);

#endif
