/* sql/expr/bits.h: & | ^ ~ << >> of binary strings, which stay binary strings. */
#ifndef SQL_EXPR_BITS_H
#define SQL_EXPR_BITS_H

#include "row/type/arithmetic.h"
#include "sql/expr/expr.h"

/* Bytes and no literal like X'41', which is a number here. */
bool bits_is_string(const struct expr *arg);
/* Does the operator work on bytes? Of & | ^ both sides must be some, and one no literal. */
bool bits_are_strings(enum arithmetic_op op, struct expr *const *args, uint32_t count);
/* ARITHMETIC and BIT_NOT whose type is a binary string. */
MUST_USE enum status bits_eval(const struct expr *expr, struct eval_context *context,
                               struct value *out);
/* into[i] = into[i] op bytes[i]: BIT_AND, BIT_OR, BIT_XOR. */
void bits_combine(enum arithmetic_op op, uint8_t *into, const uint8_t *bytes, size_t size);

#endif
