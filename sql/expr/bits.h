/* bits.h: the operators & | ^ ~ << >> on binary strings, whose results are binary strings. */
#ifndef SQL_EXPR_BITS_H
#define SQL_EXPR_BITS_H

#include "row/type/arithmetic.h"
#include "sql/expr/expr.h"

/* Returns whether the argument is a binary string. A literal such as X'41' is not, because bit
 * operators treat it as a number. */
bool bits_is_string(const struct expr *arg);
/* Returns whether the operator works on bytes and not on integers. A shift does if its left operand
 * is a binary string. For & | ^, all operands must be binary strings, hexadecimal or bit literals,
 * or NULL, and at least one must be a binary string. */
bool bits_are_strings(enum arithmetic_op op, struct expr *const *args, uint32_t count);
/* Evaluates an EXPR_ARITHMETIC or EXPR_BIT_NOT node whose type is a binary string. */
MUST_USE enum status bits_eval(const struct expr *expr, struct eval_context *context,
                               struct value *out);
/* Computes into[i] = into[i] op bytes[i], where `op` is AND, OR or XOR. */
void bits_combine(enum arithmetic_op op, uint8_t *into, const uint8_t *bytes, size_t size);

#endif
