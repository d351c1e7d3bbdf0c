/* latency.h: histograms of statement times, with the 450 buckets of MySQL's performance_schema.
 *
 * The first bucket ends at 10 microseconds, and each further bound is 4.7% higher, which gives 50
 * buckets for each power of ten. The last bucket has no upper bound.
 *
 * The encoding of a histogram is a list of varint pairs: a bucket that is not empty, and its count.
 * The concatenation of two encodings is therefore an encoding of their sum.
 */
#ifndef SQL_SESSION_LATENCY_H
#define SQL_SESSION_LATENCY_H

#include "base/arena.h"

#define LATENCY_BUCKET_COUNT 450
#define LATENCY_PS_PER_NS    1000

struct latency_scale {
    uint64_t high_ps[LATENCY_BUCKET_COUNT]; /* The exclusive upper bound of each bucket. */
    /* The lowest bucket that a time can have, by the position of its highest bit in picoseconds
     * and the four bits after that. */
    uint16_t first_bucket[64][16];
};
void latency_scale_open(struct latency_scale *scale);

/* Converts nanoseconds. MySQL's unit overflows after 213 days, and the result then saturates. */
static inline uint64_t latency_ps(uint64_t ns) {
    return ns > UINT64_MAX / LATENCY_PS_PER_NS ? UINT64_MAX : ns * LATENCY_PS_PER_NS;
}

static inline uint32_t latency_bucket(const struct latency_scale *scale, uint64_t ns) {
    const uint64_t ps = MAX(MIN(latency_ps(ns), UINT64_MAX - 1), (uint64_t)16);
    const int bit = 63 - __builtin_clzll(ps);
    uint32_t bucket = scale->first_bucket[bit][ps >> (bit - 4) & 15];
    while (ps >= scale->high_ps[bucket]) bucket++;
    return bucket;
}

/* A histogram that stores only the range of buckets that it has used. A zeroed one is empty. */
struct latency_histogram {
    uint32_t first_bucket, bucket_count;
    uint64_t *counts;
};
/* Widens the range to include the bucket. This is the slow path of latency_add. */
void latency_widen(struct latency_histogram *histogram, uint32_t bucket,
                   struct chunk_source *source);
static inline void latency_add(struct latency_histogram *histogram, uint32_t bucket,
                               struct chunk_source *source) {
    if (bucket - histogram->first_bucket >= histogram->bucket_count)
        latency_widen(histogram, bucket, source);
    histogram->counts[bucket - histogram->first_bucket]++;
}
/* Frees the counts, and leaves the histogram empty. */
void latency_clear(struct latency_histogram *histogram, struct chunk_source *source);

/* Encodes what has been added since the histogram had the encoding `earlier`, which may be empty.
 */
void latency_encode(const struct latency_histogram *histogram, struct slice earlier,
                    struct buffer *out);

/* A decoded histogram. */
struct latency_counts {
    uint64_t total;
    uint64_t buckets[LATENCY_BUCKET_COUNT];
};
void latency_decode(struct slice encoded, struct latency_counts *counts_out);
/* Returns the upper bound of the bucket that holds the quantile, as MySQL does, or 0 if the
 * histogram is empty. */
uint64_t latency_quantile_ps(const struct latency_scale *scale, const struct latency_counts *counts,
                             uint32_t per_mille);

#endif
