/* base/histogram.h: histograms of durations, with fixed log-linear buckets.
 *
 * Each power of two of microseconds has 2^step_bits buckets, as in Gil Tene's HdrHistogram. The
 * buckets are fixed, so the histograms of several daemons can be added, and two readings of one
 * histogram can be subtracted to get the interval between them. Monitoring sends and stores many
 * histograms, so it uses few buckets. Benchmarks use a finer resolution.
 */
#ifndef BASE_HISTOGRAM_H
#define BASE_HISTOGRAM_H

#include <stdint.h>

enum {
    HISTOGRAM_STEP_BITS = 2,
    HISTOGRAM_FINE_STEP_BITS = 6, /* A quantile is off by at most 1.6%. */
    /* The last bucket has all durations from 2^HISTOGRAM_TOP_BIT us on, which is 134 seconds. */
    HISTOGRAM_TOP_BIT = 27,
};
#define HISTOGRAM_LAST_BUCKET(step_bits) ((HISTOGRAM_TOP_BIT + 1 - (step_bits)) << (step_bits))
enum { HISTOGRAM_BUCKET_COUNT = HISTOGRAM_LAST_BUCKET(HISTOGRAM_STEP_BITS) + 1 };

/* A zeroed histogram is empty. */
struct histogram {
    uint64_t sum_us;
    uint64_t counts[HISTOGRAM_BUCKET_COUNT];
};

static inline uint32_t histogram_bucket_with(uint32_t step_bits, uint64_t duration_us) {
    if (duration_us >> HISTOGRAM_TOP_BIT != 0) return HISTOGRAM_LAST_BUCKET(step_bits);
    const uint32_t top_bit = 63 - (uint32_t)__builtin_clzll(duration_us | 1 << step_bits);
    const uint32_t shift = top_bit - step_bits;
    return (shift << step_bits) + (uint32_t)(duration_us >> shift);
}

static inline uint32_t histogram_bucket_of(uint64_t duration_us) {
    return histogram_bucket_with(HISTOGRAM_STEP_BITS, duration_us);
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

/* The fine resolution, which also keeps the exact extremes. A zeroed histogram is empty. */
struct fine_histogram {
    uint64_t count, min_us, max_us;
    uint64_t counts[HISTOGRAM_LAST_BUCKET(HISTOGRAM_FINE_STEP_BITS) + 1];
};

void fine_histogram_add(struct fine_histogram *histogram, uint64_t duration_us);
void fine_histogram_merge(struct fine_histogram *histogram, const struct fine_histogram *more);
uint64_t fine_histogram_quantile_us(const struct fine_histogram *histogram, double quantile);

#endif
