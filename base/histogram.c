/* histogram.c: sums and quantiles of the histograms of histogram.h. */
#include "base/histogram.h"

#include "base/check.h"

enum { STEP_COUNT = 1 << HISTOGRAM_STEP_BITS };

/* Returns the shortest duration that falls into the bucket. */
static uint64_t bucket_start_us(uint32_t bucket) {
    if (bucket < STEP_COUNT) return bucket;
    return (uint64_t)(STEP_COUNT + bucket % STEP_COUNT) << (bucket / STEP_COUNT - 1);
}

void histogram_merge(struct histogram *histogram, const struct histogram *more) {
    histogram->sum_us += more->sum_us;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKET_COUNT; i++) histogram->counts[i] += more->counts[i];
}

void histogram_subtract(struct histogram *histogram, const struct histogram *earlier) {
    histogram->sum_us -= MIN(histogram->sum_us, earlier->sum_us);
    for (uint32_t i = 0; i < HISTOGRAM_BUCKET_COUNT; i++)
        histogram->counts[i] -= MIN(histogram->counts[i], earlier->counts[i]);
}

static uint64_t count_before(const struct histogram *histogram, uint32_t bucket_end) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < bucket_end; i++) count += histogram->counts[i];
    return count;
}

uint64_t histogram_count(const struct histogram *histogram) {
    return count_before(histogram, HISTOGRAM_BUCKET_COUNT);
}

uint64_t histogram_count_below(const struct histogram *histogram, uint64_t limit_us) {
    return count_before(histogram, histogram_bucket_of(limit_us));
}

uint64_t histogram_quantile_us(const struct histogram *histogram, double quantile) {
    double rank = quantile * (double)histogram_count(histogram);
    if (rank <= 0) return 0;
    for (uint32_t i = 0; i + 1 < HISTOGRAM_BUCKET_COUNT; i++) {
        const double count = (double)histogram->counts[i];
        const uint64_t start_us = bucket_start_us(i), width_us = bucket_start_us(i + 1) - start_us;
        if (rank <= count) return start_us + (uint64_t)((double)width_us * rank / count);
        rank -= count;
    }
    return bucket_start_us(HISTOGRAM_BUCKET_COUNT - 1);
}
