/* test_histogram.c: the buckets, sums and quantiles of base/histogram.h. */
#include <criterion/criterion.h>

#include "base/histogram.h"

Test(histogram, buckets_ascend_without_gaps_and_the_last_takes_the_rest) {
    for (uint64_t us = 1; us < 100000; us++)
        cr_assert_leq(histogram_bucket_of(us) - histogram_bucket_of(us - 1), 1u);
    const uint64_t top_us = UINT64_C(1) << HISTOGRAM_TOP_BIT;
    cr_assert_eq(histogram_bucket_of(top_us - 1), HISTOGRAM_BUCKET_COUNT - 2);
    cr_assert_eq(histogram_bucket_of(top_us), HISTOGRAM_BUCKET_COUNT - 1);
    cr_assert_eq(histogram_bucket_of(UINT64_MAX), HISTOGRAM_BUCKET_COUNT - 1);
}

Test(histogram, the_count_below_a_power_of_two_is_exact) {
    for (uint32_t bit = 0; bit <= HISTOGRAM_TOP_BIT; bit++) {
        const uint64_t limit_us = UINT64_C(1) << bit;
        struct histogram histogram = {0};
        histogram_add(&histogram, limit_us - 1);
        histogram_add(&histogram, limit_us);
        cr_assert_eq(histogram_count_below(&histogram, limit_us), 1);
        cr_assert_eq(histogram_count(&histogram), 2);
        cr_assert_eq(histogram.sum_us, 2 * limit_us - 1);
    }
}

Test(histogram, quantiles_of_even_durations_are_close) {
    struct histogram histogram = {0};
    cr_assert_eq(histogram_quantile_us(&histogram, 0.99), 0);
    for (uint64_t us = 0; us < 16384; us++) histogram_add(&histogram, us);
    cr_assert_eq(histogram_quantile_us(&histogram, 0.5), 8192);
    cr_assert_eq(histogram_quantile_us(&histogram, 0.99), 16220);
    histogram_add(&histogram, UINT64_C(1) << 40);
    cr_assert_eq(histogram_quantile_us(&histogram, 1), UINT64_C(1) << HISTOGRAM_TOP_BIT);
}

Test(histogram, the_difference_of_two_readings_is_the_interval) {
    struct histogram earlier = {0}, later = {0};
    histogram_add(&earlier, 10);
    histogram_merge(&later, &earlier);
    histogram_add(&later, 5000);
    histogram_subtract(&later, &earlier);
    cr_assert_eq(later.sum_us, 5000);
    cr_assert_eq(histogram_count(&later), 1);
    cr_assert_eq(histogram_count_below(&later, 4096), 0);
    histogram_subtract(&later, &earlier);
    cr_assert_eq(histogram_count(&later), 1);
}

Test(histogram, the_fine_resolution_has_exact_extremes_and_close_quantiles) {
    static struct fine_histogram sum, part;
    cr_assert_eq(fine_histogram_quantile_us(&sum, 0.5), 0);
    fine_histogram_add(&part, 1001);
    for (int i = 0; i < 98; i++) fine_histogram_add(&part, 5000);
    fine_histogram_add(&part, UINT64_C(1) << 40);
    fine_histogram_merge(&sum, &part);
    cr_assert_eq(fine_histogram_quantile_us(&sum, 0), 1001);
    cr_assert_geq(fine_histogram_quantile_us(&sum, 0.02), 4920);
    cr_assert_leq(fine_histogram_quantile_us(&sum, 0.98), 5080);
    cr_assert_eq(fine_histogram_quantile_us(&sum, 1), UINT64_C(1) << 40);
}
