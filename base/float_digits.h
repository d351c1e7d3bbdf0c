/* base/float_digits.h: converts a double to decimal digits, without the C library. */
#ifndef BASE_FLOAT_DIGITS_H
#define BASE_FLOAT_DIGITS_H

#include <stdint.h>

/* The number significand * 10^exponent. The significand has at most 17 digits, and its last digit
 * is not 0. */
struct float_digits {
    uint64_t significand;
    int exponent;
};

/* Returns the fewest digits that parse back to `value`, which must be finite and above 0. Among
 * several such numbers it chooses the one that is nearest to `value`. */
struct float_digits float_digits_shortest(double value);
/* Rounds `value`, which must be finite and above 0, to FLT_DIG significant digits. A tie goes to
 * the even digit. */
struct float_digits float_digits_of_float(float value);
/* Rounds `value`, which must be finite and above 0, to the fewest digits that identify it among the
 * floats. They do not exceed FLT_MAX, and may be parsed as a double and then narrowed. */
struct float_digits float_digits_identifying(float value);

/* float_powers.py generates this table. Each entry has the first 128 bits of a power of ten,
 * rounded up, with the high half first. */
enum { FLOAT_POWER_MIN = -292, FLOAT_POWER_MAX = 324 };
extern const uint64_t float_powers[FLOAT_POWER_MAX - FLOAT_POWER_MIN + 1][2];

#endif
