/* latency.c: a log-linear histogram, after Gil Tene's HdrHistogram.
 *
 * A duration below 64 us has a bucket of its own. A longer one keeps its six highest bits.
 */
#include "bench/workloads/latency.h"

#include <math.h>

#include "base/check.h"

enum { STEP_COUNT = 1 << LATENCY_STEP_BITS };

static uint32_t bucket_of(uint64_t duration_us) {
    const uint32_t top_bit = 63 - (uint32_t)__builtin_clzll(duration_us | STEP_COUNT);
    const uint32_t shift = top_bit - LATENCY_STEP_BITS;
    const uint32_t bucket = shift * STEP_COUNT + (uint32_t)(duration_us >> shift);
    return MIN(bucket, (uint32_t)LATENCY_BUCKET_COUNT - 1);
}

static uint64_t bucket_middle_us(uint32_t bucket) {
    if (bucket < 2 * STEP_COUNT) return bucket;
    const uint32_t shift = bucket / STEP_COUNT - 1;
    return (2 * (uint64_t)(bucket - shift * STEP_COUNT) + 1) << (shift - 1);
}

void latency_add(struct latency *latency, uint64_t duration_us) {
    latency->min_us = latency->count == 0 ? duration_us : MIN(latency->min_us, duration_us);
    latency->max_us = MAX(latency->max_us, duration_us);
    latency->count++;
    latency->buckets[bucket_of(duration_us)]++;
}

void latency_merge(struct latency *latency, const struct latency *other) {
    if (other->count == 0) return;
    latency->min_us = latency->count == 0 ? other->min_us : MIN(latency->min_us, other->min_us);
    latency->max_us = MAX(latency->max_us, other->max_us);
    latency->count += other->count;
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT; i++) latency->buckets[i] += other->buckets[i];
}

uint64_t latency_percentile_us(const struct latency *latency, double percent) {
    const uint64_t rank = (uint64_t)ceil((double)latency->count * percent / 100);
    uint64_t seen = 0;
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT && rank < latency->count; i++) {
        seen += latency->buckets[i];
        if (seen >= rank) return MIN(MAX(bucket_middle_us(i), latency->min_us), latency->max_us);
    }
    return latency->max_us;
}
