/* sql/expr/coerce.h: what types and collations operands get when they meet.
 *
 * Everything works on bound expressions and may wrap them in quiet casts; nothing is evaluated. A
 * call's `expr` is the node that the operands are args of: its name stands in error texts, its
 * collation and coercibility are set.
 *
 *   (COERCE-1) The collation of the operand that is bound closest to data wins: an explicit COLLATE
 *       before a column before a literal (enum coercibility). What cannot be decided is 1267.
 *   (COERCE-2) Numbers of all kinds compare with each other as they are; only what is no number is
 *       cast.
 *   (COERCE-3) A side that is the same for all rows is cast rather than a column, so that indexes
 *       stay usable.
 */
#ifndef SQL_EXPR_COERCE_H
#define SQL_EXPR_COERCE_H

#include "sql/expr/function.h"

/* `arg` as `type`: quietly, without cutting texts; `arg` itself when its values are of that kind
 * already. */
struct expr *coerce_cast(struct arena *arena, struct expr *arg, const struct column_type *type);
/* Converts the arg as a column of this type and name would store it. `mode` is CAST_STORED or
 * CAST_STORED_STRICT. */
struct expr *coerce_store(struct arena *arena, struct expr *arg, const struct column_type *type,
                          struct slice column, enum cast_mode mode);
/* The same, telling of rubbish (CAST_WARNING). */
struct expr *coerce_cast_telling(struct arena *arena, struct expr *arg,
                                 const struct column_type *type);
/* A date in the session's zone as the UTC value that a TIMESTAMP column would store. */
struct expr *coerce_to_utc(struct arena *arena, struct expr *arg);
/* An ENUM or a SET as arithmetic takes it: its number, a DOUBLE. Others as they are. */
struct expr *coerce_member_number(struct arena *arena, struct expr *arg);
/* `arg` as text of the collation's character set, in that collation. */
struct expr *coerce_text(struct arena *arena, struct expr *arg, uint16_t collation);
/* The same for a text of another character set beside the others of an operation: a character that
 * theirs lacks is error 1267, not '?'; bytes that are no text of it are 3854 (CAST_BESIDE). */
struct expr *coerce_text_beside(struct arena *arena, struct expr *arg, uint16_t collation,
                                const char *operation);

/* Derives one collation of the args from .. from + count - 1 (COERCE-1), casts those that are no
 * text or of another character set, and sets the node's collation and coercibility; its type's
 * collation too. Error 1267 and kin. */
MUST_USE enum status coerce_texts(struct function_call *call, uint32_t from, uint32_t count);
/* The same for a text, args[0], and what is put into it or taken out: it alone says whether the
 * result is bytes. */
MUST_USE enum status coerce_texts_of_first(struct function_call *call, uint32_t count);
/* The same for a comparison, which needs a decided collation: COERCE_NONE is an error as well. */
MUST_USE enum status coerce_texts_to_compare(struct function_call *call, uint32_t from,
                                             uint32_t count);

/* Only the node's collation and coercibility, of args that need not be its own. */
MUST_USE enum status coerce_collation(struct function_call *call, struct expr *const *args,
                                      uint32_t count);

/* Makes all args comparable with args[0] .. (=, <, IN, BETWEEN, CASE x, NULLIF, GREATEST ...). */
MUST_USE enum status coerce_comparison(struct function_call *call, uint32_t from, uint32_t count);
/* Are the args all numbers, or all texts, or all dates (NULL aside)? */
bool coerce_is_uniform(struct expr *const *args, uint32_t count);
/* Casts the args to one type, that of IF, CASE, COALESCE, UNION; it becomes the node's, with
 * collation and coercibility. They are the node's own args or some of them. */
MUST_USE enum status coerce_common(struct function_call *call, struct expr **args, uint32_t count);

/* The same of all args, as a function's resolve: COALESCE, GREATEST, LEAST. */
MUST_USE enum status coerce_function_common(struct function_call *call);

/* The numeric type that the expression counts as in arithmetic: strings are DOUBLE, temporal values
 * BIGINT or DECIMAL. */
struct column_type coerce_number_type(const struct expr *arg);
/* Characters that the expression's text has at most. */
uint32_t coerce_text_length(const struct expr *arg);
/* VARCHAR or the TEXT kind that holds so many characters; VARBINARY or BLOB under
 * COLLATION_BINARY. */
struct column_type coerce_text_type(uint64_t length_chars, uint16_t collation);
bool coerce_is_text(const struct expr *arg);  /* its values are VALUE_STRING */
bool coerce_is_bytes(const struct expr *arg); /* a binary string, or BIT */
/* X'41': bytes beside texts, a number beside numbers; a BIT column is a number. */
bool coerce_is_bit_literal(const struct expr *arg);
/* The name for texts like 1267's: '=', 'concat'. */
const char *coerce_operation(const struct expr *expr);

#endif
