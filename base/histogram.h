/* base/histogram.h: a histogram of durations for monitoring, with fixed log-linear buckets.
 *
 * Each power of two of microseconds has four buckets, as in Gil Tene's HdrHistogram. All histograms
 * have the same buckets, so those of several daemons can be added, and two readings of one
 * histogram can be subtracted to get the interval between them.
 */
#ifndef BASE_HISTOGRAM_H
#define BASE_HISTOGRAM_H

#include <stdint.h>

enum {
    HISTOGRAM_STEP_BITS = 2,
    /* The last bucket has all durations from 2^HISTOGRAM_TOP_BIT us on, which is 134 seconds. */
    HISTOGRAM_TOP_BIT = 27,
    HISTOGRAM_BUCKET_COUNT =
        ((HISTOGRAM_TOP_BIT - HISTOGRAM_STEP_BITS + 1) << HISTOGRAM_STEP_BITS) + 1,
};

/* A zeroed histogram is empty. */
struct histogram {
    uint64_t sum_us;
    uint64_t counts[HISTOGRAM_BUCKET_COUNT];
};

static inline uint32_t histogram_bucket_of(uint64_t duration_us) {
    if (duration_us >> HISTOGRAM_TOP_BIT != 0) return HISTOGRAM_BUCKET_COUNT - 1;
    const uint32_t top_bit = 63 - (uint32_t)__builtin_clzll(duration_us | 1 << HISTOGRAM_STEP_BITS);
    const uint32_t shift = top_bit - HISTOGRAM_STEP_BITS;
    return (shift << HISTOGRAM_STEP_BITS) + (uint32_t)(duration_us >> shift);
}

static inline void histogram_add(struct histogram *histogram, uint64_t duration_us) {
    histogram->sum_us += duration_us;
    histogram->counts[histogram_bucket_of(duration_us)]++;
}

void histogram_merge(struct histogram *histogram, const struct histogram *more);
/* Removes an earlier reading of the same histogram. No count falls below 0. */
void histogram_subtract(struct histogram *histogram, const struct histogram *earlier);
uint64_t histogram_count(const struct histogram *histogram);
/* Returns the number of durations below `limit_us`. It is exact if the limit is a power of two up
 * to 2^HISTOGRAM_TOP_BIT. */
uint64_t histogram_count_below(const struct histogram *histogram, uint64_t limit_us);
/* Estimates a quantile, such as 0.99, by interpolating within its bucket. Returns 0 if the
 * histogram is empty. */
uint64_t histogram_quantile_us(const struct histogram *histogram, double quantile);

#endif
