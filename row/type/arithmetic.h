/* arithmetic.h: SQL's arithmetic and bit operators, with MySQL's result types.
 *
 * An operand that is not a number is converted first: a string becomes a DOUBLE, and a date or time
 * becomes an integer or a DECIMAL. A NULL operand gives NULL. The result is a DOUBLE if either
 * operand is FLOAT or DOUBLE, and otherwise a DECIMAL if either operand is one. Otherwise it is an
 * integer, which is unsigned if either operand is unsigned.
 *
 * The functions return OK or one of these statuses:
 *   - OUT_OF_RANGE: the result overflows. This is ER_DATA_OUT_OF_RANGE (1690).
 *   - DIVISION_BY_ZERO: *out is NULL. sql_mode decides between a warning and an error.
 *   - TRUNCATED, INVALID: a string operand was not a clean number. *out is valid, and the caller
 *     raises a warning.
 */
#ifndef ROW_TYPE_ARITHMETIC_H
#define ROW_TYPE_ARITHMETIC_H

#include "row/type/value.h"

enum arithmetic_op {
    ARITHMETIC_ADD,
    ARITHMETIC_SUB,
    ARITHMETIC_MUL,
    ARITHMETIC_DIV, /* the / operator, whose result is a DECIMAL or DOUBLE */
    ARITHMETIC_INT_DIV,
    ARITHMETIC_MOD,
    ARITHMETIC_BIT_AND,
    ARITHMETIC_BIT_OR,
    ARITHMETIC_BIT_XOR,
    ARITHMETIC_SHIFT_LEFT,
    ARITHMETIC_SHIFT_RIGHT,
    /* Subtraction under the SQL mode NO_UNSIGNED_SUBTRACTION, where an integer result is always
     * signed. */
    ARITHMETIC_SUB_SIGNED,
};
#define ARITHMETIC_OP_COUNT 12

/* Computes `a op b`. A DECIMAL result of more than 18 digits is allocated in `arena`. `out` may
 * point to an operand. */
MUST_USE enum status value_arithmetic(enum arithmetic_op op, const struct value *a,
                                      const struct value *b, struct arena *arena,
                                      struct value *out);
MUST_USE enum status value_negate(const struct value *a, struct arena *arena, struct value *out);
/* Returns the 64 bits that a bit operator uses for a non-NULL value. The value is rounded to an
 * integer and clamped to the range from INT64_MIN to UINT64_MAX. */
uint64_t value_bits(const struct value *value);
MUST_USE enum status value_bit_not(const struct value *a, struct value *out);
/* Implements ROUND and TRUNCATE to `places` decimal places. An integer stays an integer, so
 * rounding it to a negative number of places can return OUT_OF_RANGE. */
MUST_USE enum status value_round(const struct value *a, int64_t places,
                                 enum decimal_rounding rounding, struct arena *arena,
                                 struct value *out);
/* Returns the operator's SQL spelling with a space on each side, such as " + ". */
const char *arithmetic_op_text(enum arithmetic_op op);
static inline bool arithmetic_is_bit_op(enum arithmetic_op op) {
    return op >= ARITHMETIC_BIT_AND && op <= ARITHMETIC_SHIFT_RIGHT;
}

#endif
