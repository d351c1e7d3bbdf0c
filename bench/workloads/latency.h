/* bench/workloads/latency.h: a histogram of latencies with a bounded relative error. */
#ifndef BENCH_WORKLOADS_LATENCY_H
#define BENCH_WORKLOADS_LATENCY_H

#include <stdint.h>

/* Each power of two has 32 buckets, so a percentile is off by at most 1.6%. */
enum { LATENCY_STEP_BITS = 5, LATENCY_BUCKET_COUNT = 32 << LATENCY_STEP_BITS };

/* A zeroed histogram is empty. */
struct latency {
    uint64_t count, min_us, max_us;
    uint64_t buckets[LATENCY_BUCKET_COUNT];
};

void latency_add(struct latency *latency, uint64_t duration_us);
void latency_merge(struct latency *latency, const struct latency *other);
/* Returns the latency that `percent` of the operations did not exceed, or 0 if there were none. */
uint64_t latency_percentile_us(const struct latency *latency, double percent);

#endif
