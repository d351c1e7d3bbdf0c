/* decimal.h: exact decimal numbers of up to 65 digits, at most 30 of them after the point.
 *
 * A decimal's value is coefficient / 10^scale, with a separate sign. The coefficient has 256 bits
 * and is below 10^65 in every decimal that this module returns. Zero is never negative. Equal
 * numbers may differ in scale (1.0 and 1.00), and the scale decides how many places are printed.
 *
 * The functions return OK or one of these statuses:
 *   - OUT_OF_RANGE: the result needs more than 65 digits. This is ER_DATA_OUT_OF_RANGE (1690).
 *   - TRUNCATED: digits were rounded off. The result is valid.
 *   - DIVISION_BY_ZERO: there is no result, and the caller uses NULL.
 *   - INVALID: a string does not begin with a number. The result is 0.
 */
#ifndef ROW_TYPE_DECIMAL_H
#define ROW_TYPE_DECIMAL_H

#include "row/type/type.h"

#define DECIMAL_LIMBS 4

struct decimal {
    uint64_t limbs[DECIMAL_LIMBS]; /* the coefficient, least significant word first */
    uint8_t scale;
    bool negative;
};

/* The buffer size for decimal_to_text. It covers a sign, "0." and 65 digits. */
#define DECIMAL_TEXT_BYTES_MAX 72
/* The digits that division adds to the dividend's scale. This is the default of MySQL's
 * div_precision_increment. */
#define DECIMAL_DIV_INCREMENT 4

enum decimal_rounding {
    DECIMAL_HALF_AWAY, /* 0.5 becomes 1, -0.5 becomes -1 */
    DECIMAL_TOWARD_ZERO,
};

struct decimal decimal_from_int(int64_t integer, uint8_t scale);
struct decimal decimal_from_uint(uint64_t integer, uint8_t scale);
/* Converts a double through its shortest decimal representation, rounded to 30 places. If it is too
 * large, returns OUT_OF_RANGE and stores 65 nines. */
MUST_USE enum status decimal_from_double(double number, struct decimal *out);
/* Parses a number in MySQL's syntax: spaces, sign, digits, point, exponent. Returns TRUNCATED if
 * other characters follow or the number has more than 30 places. If it is too large, returns
 * OUT_OF_RANGE and stores 65 nines. */
MUST_USE enum status decimal_from_text(struct slice text, struct decimal *out);

/* Prints the decimal with exactly `scale` places and returns the number of bytes written, which is
 * at most DECIMAL_TEXT_BYTES_MAX. No NUL is appended. */
size_t decimal_to_text(const struct decimal *decimal, uint8_t *memory);
double decimal_to_double(const struct decimal *decimal);
/* These two round to an integer, half away from zero. They clamp a result that does not fit and
 * return OUT_OF_RANGE. */
MUST_USE enum status decimal_to_int(const struct decimal *decimal, int64_t *out);
MUST_USE enum status decimal_to_uint(const struct decimal *decimal, uint64_t *out);

bool decimal_is_zero(const struct decimal *decimal);
/* Returns the number of significant digits in the coefficient. Zero has one digit. */
uint32_t decimal_digits(const struct decimal *decimal);
/* Compares by numeric value, so 1.0 equals 1.00. Returns a negative number, 0 or a positive number.
 */
int decimal_compare(const struct decimal *a, const struct decimal *b);
struct decimal decimal_negate(const struct decimal *decimal);

/* The arithmetic operations. `out` may point to an operand. The scale of the result is at most 30:
 *   - A sum, difference or remainder has the larger scale of the operands. A remainder has the sign
 *     of `a`.
 *   - A product has the sum of the scales, and is rounded if that exceeds 30.
 *   - A quotient is truncated. It has at least the scale of `a` plus `increment`, rounded up to a
 *     multiple of nine, because MySQL computes nine digits at a time.
 */
MUST_USE enum status decimal_add(const struct decimal *a, const struct decimal *b,
                                 struct decimal *out);
MUST_USE enum status decimal_sub(const struct decimal *a, const struct decimal *b,
                                 struct decimal *out);
MUST_USE enum status decimal_mul(const struct decimal *a, const struct decimal *b,
                                 struct decimal *out);
MUST_USE enum status decimal_div(const struct decimal *a, const struct decimal *b,
                                 uint32_t increment, struct decimal *out);
MUST_USE enum status decimal_mod(const struct decimal *a, const struct decimal *b,
                                 struct decimal *out);

/* Rounds to `places` digits after the point. A negative count rounds before the point, as in
 * ROUND(x, -2), and gives scale 0. Returns TRUNCATED if a non-zero digit was dropped, and
 * OUT_OF_RANGE if the result exceeds 65 digits. */
MUST_USE enum status decimal_round(const struct decimal *decimal, int32_t places,
                                   enum decimal_rounding rounding, struct decimal *out);
/* Fits a decimal to the type DECIMAL(precision, scale). Returns TRUNCATED if it was rounded, and
 * OUT_OF_RANGE if it was clamped to the largest magnitude of the type. */
MUST_USE enum status decimal_fit(const struct decimal *decimal, uint8_t precision, uint8_t scale,
                                 struct decimal *out);

/* --- the stored form of a DECIMAL column: its coefficient in little-endian two's complement --- */

/* Returns the stored size of a DECIMAL column: 1 to 28 bytes, and at most 8 up to precision 18. */
uint32_t decimal_bytes(uint8_t precision);
/* Writes the coefficient as `size` bytes. The decimal must already fit the column (decimal_fit). */
void decimal_store(const struct decimal *decimal, uint8_t *memory, uint32_t size);
/* Reads a stored coefficient. Returns CORRUPT if it has more than 65 digits. */
MUST_USE enum status decimal_load(const uint8_t *memory, uint32_t size, uint8_t scale,
                                  struct decimal *out);

/* MySQL packs a DECIMAL into groups of nine digits, which binlog/format/value.c describes. */
#define DECIMAL_GROUP_DIGITS     9u
#define DECIMAL_PACKED_BYTES_MAX 32
/* Returns the packed size of the digits on one side of the point. */
static inline uint32_t decimal_packed_bytes(uint32_t digits) {
    return digits / DECIMAL_GROUP_DIGITS * 4 + (digits % DECIMAL_GROUP_DIGITS + 1) / 2;
}
/* Returns the digits of the group that begins after `at` digits. */
uint32_t decimal_group_digits(uint32_t at, uint32_t precision, uint32_t scale);
/* Packs a number of at most `precision` digits, and returns the size. */
size_t decimal_pack(const struct decimal *decimal, uint32_t precision,
                    uint8_t packed[DECIMAL_PACKED_BYTES_MAX]);

#endif
