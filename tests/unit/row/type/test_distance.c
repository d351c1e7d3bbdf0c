#include <criterion/criterion.h>
#include <float.h>
#include <math.h>

#include "row/type/distance.h"

static const char *const names[] = {"EUCLIDEAN", "cosine", "Dot"};
static float a[VECTOR_DIMENSION_COUNT_MAX], b[VECTOR_DIMENSION_COUNT_MAX];

/* Returns the distance of the first elements of `a` and `b`, or NaN after an error. */
static double distance(enum distance_metric metric, size_t count) {
    static uint8_t misaligned[sizeof a + 1];
    const size_t size = count * sizeof *a;
    const struct value args[] = {value_of_binary(slice_of(memcpy(misaligned + 1, a, size), size)),
                                 value_of_binary(slice_of(b, size)),
                                 value_of_binary(slice_of_text(names[metric]))};
    struct value result;
    if (distance_compute(&args[0], &args[1], &args[2], &result) != STATUS_OK) return NAN;
    cr_assert_eq(result.kind, VALUE_DOUBLE);
    cr_assert_eq(result.d, distance_portable(metric, args[0].bytes, args[1].bytes, size));
    return result.d;
}

/* The exponents differ so much that sums and squared differences are rounded. */
static float element_of(uint32_t number) {
    return ldexpf((float)(number * 2654435761u >> 8) - 0x1p23f, -(int)(number % 23));
}

/* The model in tests/live/generators/nearest.py gives the same checksums (DISTANCE-1). */
Test(distance, every_processor_computes_the_same_bits) {
    const uint64_t expected[] = {0xc41a5c4bcea5e5ba, 0x877278fdd09f788f, 0xf4066c4a9e9bcbdd};
    for (uint32_t i = 0; i < ARRAY_COUNT(a); i++) {
        a[i] = element_of(3 * i);
        b[i] = element_of(7 * i + 11);
    }
    for (enum distance_metric metric = 0; metric < DISTANCE_UNKNOWN; metric++) {
        uint64_t checksum = value_of_double(distance(metric, ARRAY_COUNT(a))).u;
        for (size_t count = 1; count <= 400; count++)
            checksum = checksum * 31 + value_of_double(distance(metric, count)).u;
        cr_assert_eq(checksum, expected[metric], "%s", names[metric]);
    }
}

Test(distance, finite_elements_neither_overflow_nor_underflow) {
    const float extremes[] = {FLT_MAX, FLT_TRUE_MIN};
    const size_t count = ARRAY_COUNT(a);
    for (size_t k = 0; k < ARRAY_COUNT(extremes); k++) {
        const double x = extremes[k];
        for (size_t i = 0; i < count; i++) b[i] = -(a[i] = extremes[k]);
        cr_assert_float_eq(distance(DISTANCE_EUCLIDEAN, count) / x, 2 * sqrt((double)count), 1e-9);
        cr_assert_float_eq(distance(DISTANCE_DOT, count) / x / x, (double)count, 1e-8);
        cr_assert_eq(distance(DISTANCE_COSINE, count), 2);
    }
}

Test(distance, nan_and_infinity_are_refused_at_every_place) {
    const float faults[] = {NAN, INFINITY, -INFINITY};
    enum { COUNT = 19 };
    for (enum distance_metric metric = 0; metric < DISTANCE_UNKNOWN; metric++) {
        for (size_t i = 0; i < COUNT * ARRAY_COUNT(faults); i++) {
            a[i % COUNT] = faults[i / COUNT];
            cr_assert(isnan(distance(metric, COUNT)));
            b[i % COUNT] = a[i % COUNT];
            cr_assert(isnan(distance(metric, COUNT)));
            a[i % COUNT] = 0;
            cr_assert(isnan(distance(metric, COUNT)));
            b[i % COUNT] = 0;
        }
    }
}
