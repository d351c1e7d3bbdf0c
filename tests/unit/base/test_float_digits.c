/* test_float_digits.c: compares float_digits.c with the C library, which rounds correctly. */
#include <criterion/criterion.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/float_digits.h"
#include "base/random.h"

#define RANDOM_COUNT 30000

static double parsed(struct float_digits digits) {
    char text[40];
    snprintf(text, sizeof text, "%" PRIu64 "e%d", digits.significand, digits.exponent);
    return strtod(text, NULL);
}

static struct float_digits rounded(double value, int count) {
    char text[40];
    snprintf(text, sizeof text, "%.*e", count - 1, value);
    struct float_digits digits = {0, atoi(strchr(text, 'e') + 1) - (count - 1)};
    for (const char *at = text; *at != 'e'; at++)
        if (*at != '.') digits.significand = 10 * digits.significand + (uint64_t)(*at - '0');
    return digits;
}

/* At a power of two, the next number above the nearest one may parse back although that does not.
 */
static struct float_digits shortest_by_search(double value) {
    for (int count = value < DBL_MIN ? 1 : DBL_DIG;; count++) {
        struct float_digits digits = rounded(value, count);
        if (parsed(digits) == value) return digits;
        digits.significand++;
        if (parsed(digits) == value) return digits;
    }
}

static void expect_same(double value, struct float_digits found, struct float_digits expected) {
    for (; expected.significand % 10 == 0; expected.significand /= 10) expected.exponent++;
    if (found.significand == expected.significand && found.exponent == expected.exponent) return;
    cr_assert_fail("%a has the digits %" PRIu64 "e%d", value, found.significand, found.exponent);
}

static void check_double(double value) {
    if (value > 0 && isfinite(value))
        expect_same(value, float_digits_shortest(value), shortest_by_search(value));
}

static void check_float(float value) {
    if (!(value > 0 && isfinite(value))) return;
    expect_same((double)value, float_digits_of_float(value), rounded((double)value, FLT_DIG));
    const struct float_digits digits = float_digits_identifying(value);
    const double back = parsed(digits);
    if (back > (double)FLT_MAX || (float)back != value || digits.significand >= 10000000000)
        cr_assert_fail("%a comes back as %a", (double)value, back);
}

static void check_around(double value) {
    check_double(nextafter(value, 0));
    check_double(value);
    check_double(nextafter(value, DBL_MAX));
    if (value > (double)FLT_MAX) return;
    check_float(nextafterf((float)value, 0));
    check_float((float)value);
    check_float(nextafterf((float)value, FLT_MAX));
}

Test(float_digits, powers_and_their_neighbours_are_exact) {
    for (int power = -1074; power <= 1023; power++) check_around(ldexp(1, power));
    for (int power = -323; power <= 308; power++)
        for (uint64_t digit = 1; digit <= 9; digit++)
            check_around(parsed((struct float_digits){digit, power}));
    for (int count = 1; count <= 1000; count++) check_double(count * DBL_TRUE_MIN);
    check_around(DBL_MAX);
    check_around((double)FLT_MAX);
}

Test(float_digits, random_numbers_are_exact) {
    struct random random;
    random_open(&random, 28);
    for (int i = 0; i < RANDOM_COUNT; i++) {
        const uint64_t bits = random_u64(&random) >> 1;
        double any;
        float single;
        memcpy(&any, &bits, sizeof any);
        memcpy(&single, &bits, sizeof single);
        check_double(any);
        check_float(fabsf(single));
        /* Numbers with few decimal or binary digits lie on the edges of rounding intervals. */
        const uint64_t few = bits >> random_below(&random, 63);
        const int power = (int)random_below(&random, 60) - 30;
        check_double(parsed((struct float_digits){few, power}));
        check_around(ldexp((double)few, power));
    }
}

Test(float_digits, a_float_in_the_middle_rounds_to_the_even_digit) {
    cr_assert_eq(float_digits_of_float(1234565.0f).significand, 123456);
    cr_assert_eq(float_digits_of_float(1234575.0f).significand, 123458);
    cr_assert_eq(float_digits_of_float(999999.5f).significand, 1);
}

Test(float_digits, a_float_gets_only_the_digits_that_identify_it) {
    cr_assert_eq(float_digits_identifying(0.1f).significand, 1);
    cr_assert_eq(float_digits_identifying(1.2345678f).significand, 12345678);
    cr_assert_eq(float_digits_identifying(16777216.0f).significand, 16777216);
    cr_assert_eq(float_digits_identifying(FLT_TRUE_MIN).significand, 1);
    cr_assert_eq(float_digits_identifying(FLT_MAX).significand, 3402823466);
}
