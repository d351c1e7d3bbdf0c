/* histogram.c: sums and quantiles of the histograms of histogram.h. */
#include "base/histogram.h"

#include "base/check.h"

/* Returns the shortest duration that falls into the bucket. */
static uint64_t bucket_start_us(uint32_t step_bits, uint32_t bucket) {
    const uint32_t step_count = 1u << step_bits;
    if (bucket < step_count) return bucket;
    return (uint64_t)(step_count + bucket % step_count) << (bucket / step_count - 1);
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

/* Estimates the duration that `rank` of the counted ones do not exceed. */
static uint64_t duration_at_us(uint32_t step_bits, const uint64_t *counts, double rank) {
    if (rank <= 0) return 0;
    for (uint32_t i = 0; i < HISTOGRAM_LAST_BUCKET(step_bits); i++) {
        const double count = (double)counts[i];
        const uint64_t start_us = bucket_start_us(step_bits, i);
        const uint64_t width_us = bucket_start_us(step_bits, i + 1) - start_us;
        if (rank <= count) return start_us + (uint64_t)((double)width_us * rank / count);
        rank -= count;
    }
    return (uint64_t)1 << HISTOGRAM_TOP_BIT;
}

uint64_t histogram_quantile_us(const struct histogram *histogram, double quantile) {
    const double rank = quantile * (double)histogram_count(histogram);
    return duration_at_us(HISTOGRAM_STEP_BITS, histogram->counts, rank);
}

void fine_histogram_add(struct fine_histogram *histogram, uint64_t duration_us) {
    histogram->min_us = histogram->count == 0 ? duration_us : MIN(histogram->min_us, duration_us);
    histogram->max_us = MAX(histogram->max_us, duration_us);
    histogram->count++;
    histogram->counts[histogram_bucket_with(HISTOGRAM_FINE_STEP_BITS, duration_us)]++;
}

void fine_histogram_merge(struct fine_histogram *histogram, const struct fine_histogram *more) {
    if (more->count == 0) return;
    histogram->min_us = histogram->count == 0 ? more->min_us : MIN(histogram->min_us, more->min_us);
    histogram->max_us = MAX(histogram->max_us, more->max_us);
    histogram->count += more->count;
    for (size_t i = 0; i < ARRAY_COUNT(more->counts); i++) histogram->counts[i] += more->counts[i];
}

uint64_t fine_histogram_quantile_us(const struct fine_histogram *histogram, double quantile) {
    const double rank = quantile * (double)histogram->count;
    if (rank > (double)histogram->count - 1) return histogram->max_us;
    const uint64_t estimate_us = duration_at_us(HISTOGRAM_FINE_STEP_BITS, histogram->counts, rank);
    return MIN(MAX(estimate_us, histogram->min_us), histogram->max_us);
}
