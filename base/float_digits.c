/* float_digits.c: the shortest decimal form of a double, by the Schubfach algorithm.
 *
 * The source is Giulietti, "The Schubfach way to render doubles", 2020. The real numbers that round
 * to a double form an interval around it. The algorithm divides that interval by a power of ten,
 * which it chooses so that the width becomes at least 1 and less than 10. The interval then holds
 * at least one integer, and at most one multiple of ten. If there is a multiple of ten, it is the
 * shortest form. Otherwise the result is the integer in the interval that is nearest to the value.
 *
 *   (FLOAT-DIGITS-1) The scaled numbers are counted in quarters and rounded to odd, which means
 *       that an inexact result has its lowest bit set. A comparison with an even number of quarters
 *       therefore has the same result as with the exact number. The paper proves that 126 bits of
 *       the power of ten are enough for this.
 */
#include "base/float_digits.h"

#include <float.h>
#include <math.h>

#include "base/bytes.h"

enum { FRACTION_BITS = DBL_MANT_DIG - 1, EXPONENT_BIAS = DBL_MAX_EXP - 1 + FRACTION_BITS };

/* A double and the least and greatest numbers that round to it, all divided by 10^exponent and
 * counted in quarters (FLOAT-DIGITS-1). */
struct scaled {
    uint64_t lowest, value, highest;
    int exponent;
};

/* These compute floor(log10(2^e)), floor(log10(3/4 * 2^e)) and floor(log2(10^e)). They are exact
 * for the exponents of doubles. */
static int log10_of_power_of_two(int e) { return (e * 1262611) >> 22; }
static int log10_of_three_quarters(int e) { return (e * 1262611 - 524031) >> 22; }
static int log2_of_power_of_ten(int e) { return (e * 1741647) >> 19; }

/* Returns factor * power / 2^128, rounded to odd. The power was rounded up, so the lowest bits of
 * the product may be set although the true result is exact. */
static uint64_t multiply_to_odd(const uint64_t power[2], uint64_t factor) {
    const __uint128_t low = (__uint128_t)power[1] * factor;
    const __uint128_t high = (__uint128_t)power[0] * factor + (low >> 64);
    return (uint64_t)(high >> 64) | ((uint64_t)high > 1);
}

static struct scaled scale(double value) {
    CHECK(value > 0 && value <= DBL_MAX);
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    const uint64_t hidden_bit = UINT64_C(1) << FRACTION_BITS, fraction = bits % hidden_bit;
    const int biased = (int)(bits >> FRACTION_BITS), binary = MAX(biased, 1) - EXPONENT_BIAS;
    const uint64_t quarters = 4 * (biased == 0 ? fraction : hidden_bit | fraction);
    /* Below a power of two, the doubles are twice as dense as above it. */
    const bool is_lopsided = fraction == 0 && biased > 1;
    const int decimal =
        is_lopsided ? log10_of_three_quarters(binary) : log10_of_power_of_two(binary);
    const int shift = binary + log2_of_power_of_ten(-decimal) + 1;
    const uint64_t *power = float_powers[-decimal - FLOAT_POWER_MIN];
    /* A parser rounds a tie to the even double, so the interval of an odd one lacks its ends. */
    const uint64_t is_open = fraction % 2;
    return (struct scaled){.lowest = multiply_to_odd(power, (quarters - 2 + is_lopsided) << shift) +
                                     is_open,
                           .value = multiply_to_odd(power, quarters << shift),
                           .highest = multiply_to_odd(power, (quarters + 2) << shift) - is_open,
                           .exponent = decimal};
}

static struct float_digits without_zeros(uint64_t significand, int exponent) {
    for (; significand % 10000 == 0; significand /= 10000) exponent += 4;
    for (; significand % 10 == 0; significand /= 10) exponent++;
    return (struct float_digits){significand, exponent};
}

/* Returns the number of whole units in `quarters`, rounded to the nearest, and a tie to even. */
static uint64_t round_to_units(uint64_t quarters, uint64_t unit) {
    const uint64_t count = quarters / (4 * unit), rest = quarters % (4 * unit);
    return count + (rest > 2 * unit || (rest == 2 * unit && count % 2 == 1));
}

struct float_digits float_digits_shortest(double value) {
    const struct scaled scaled = scale(value);
    const uint64_t whole = scaled.value / 4, tens = whole / 10;
    if (tens > 0 && 40 * tens >= scaled.lowest) return without_zeros(tens, scaled.exponent + 1);
    if (tens > 0 && 40 * (tens + 1) <= scaled.highest)
        return without_zeros(tens + 1, scaled.exponent + 1);
    if (4 * whole < scaled.lowest) return without_zeros(whole + 1, scaled.exponent);
    if (4 * (whole + 1) > scaled.highest) return without_zeros(whole, scaled.exponent);
    return without_zeros(round_to_units(scaled.value, 1), scaled.exponent);
}

struct float_digits float_digits_of_float(float value) {
    static_assert(FLT_DIG == 6, "16 or 17 digits lose 10 or 11");
    /* Every float is a normal double, so the scaled value has 16 or 17 digits. */
    const struct scaled scaled = scale((double)value);
    if (scaled.value / 4 < UINT64_C(10000000000000000))
        return without_zeros(round_to_units(scaled.value, 10000000000), scaled.exponent + 10);
    return without_zeros(round_to_units(scaled.value, 100000000000), scaled.exponent + 11);
}

/* Returns how many quarters a number may lie from `value` towards its neighbour, and still round to
 * `value`. The margin covers the error of this calculation, and a parser that rounds twice. */
static uint64_t float_slack(float value, float neighbour, uint64_t quarters) {
    enum { MARGIN = 256 };
    const double gap = fabs((double)neighbour - (double)value);
    return gap == 0 ? 0 : (uint64_t)((double)quarters * (gap / 2 / (double)value)) - MARGIN;
}

struct float_digits float_digits_identifying(float value) {
    const struct scaled scaled = scale((double)value);
    const uint64_t lowest = scaled.value - float_slack(value, nextafterf(value, 0), scaled.value);
    const uint64_t highest =
        scaled.value + float_slack(value, nextafterf(value, FLT_MAX), scaled.value);
    int zero_count = 16;
    for (uint64_t unit = UINT64_C(10000000000000000); unit > 0; unit /= 10, zero_count--) {
        const uint64_t count = round_to_units(scaled.value, unit);
        if (4 * unit * count >= lowest && 4 * unit * count <= highest)
            return without_zeros(count, scaled.exponent + zero_count);
    }
    return float_digits_shortest((double)value);
}
