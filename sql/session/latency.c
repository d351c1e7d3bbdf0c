/* latency.c: the buckets, the growth and the encoding of histograms of statement times. */
#include "sql/session/latency.h"

#define FIRST_BOUND_PS 1e7
#define BOUND_FACTOR   1.0471285480508996 /* The 50th root of 10. */
#define RANGE_STEP     8                  /* A range of buckets grows by multiples of this. */

void latency_scale_open(struct latency_scale *scale) {
    double bound = FIRST_BOUND_PS;
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT - 1; i++, bound *= BOUND_FACTOR)
        scale->high_ps[i] = (uint64_t)bound;
    scale->high_ps[LATENCY_BUCKET_COUNT - 1] = UINT64_MAX;
    uint16_t bucket = 0;
    for (uint32_t bit = 4; bit < 64; bit++) {
        for (uint64_t next = 0; next < 16; next++) {
            while ((16 + next) << (bit - 4) >= scale->high_ps[bucket]) bucket++;
            scale->first_bucket[bit][next] = bucket;
        }
    }
}

void latency_clear(struct latency_histogram *histogram, struct chunk_source *source) {
    if (histogram->counts != NULL)
        source->give(source, histogram->counts, histogram->bucket_count * sizeof(uint64_t));
    *histogram = (struct latency_histogram){0};
}

void latency_widen(struct latency_histogram *histogram, uint32_t bucket,
                   struct chunk_source *source) {
    uint32_t first = bucket - bucket % RANGE_STEP, end = first + RANGE_STEP;
    if (histogram->counts != NULL) {
        first = MIN(first, histogram->first_bucket);
        end = MAX(end, histogram->first_bucket + histogram->bucket_count);
    }
    uint64_t *counts = source->take(source, (end - first) * sizeof *counts);
    memset(counts, 0, (end - first) * sizeof *counts);
    if (histogram->counts != NULL)
        memcpy(counts + (histogram->first_bucket - first), histogram->counts,
               histogram->bucket_count * sizeof *counts);
    latency_clear(histogram, source);
    *histogram = (struct latency_histogram){first, end - first, counts};
}

void latency_encode(const struct latency_histogram *histogram, struct slice earlier,
                    struct buffer *out) {
    struct reader reader = reader_of(earlier);
    for (uint32_t i = 0; i < histogram->bucket_count; i++) {
        const uint32_t bucket = histogram->first_bucket + i;
        uint64_t count = histogram->counts[i];
        if (count == 0) continue;
        /* The earlier encoding has some of the same buckets, in the same order. */
        struct reader ahead = reader;
        if (reader_left(&ahead) > 0 && reader_varint(&ahead) == bucket) {
            count -= reader_varint(&ahead);
            reader = ahead;
        }
        if (count == 0) continue;
        buffer_append_varint(out, bucket);
        buffer_append_varint(out, count);
    }
}

void latency_decode(struct slice encoded, struct latency_counts *counts_out) {
    struct reader reader = reader_of(encoded);
    memset(counts_out, 0, sizeof *counts_out);
    while (reader_left(&reader) > 0) {
        const uint64_t bucket = reader_varint(&reader);
        const uint64_t count = reader_varint(&reader);
        if (reader.failed || bucket >= LATENCY_BUCKET_COUNT) return;
        counts_out->buckets[bucket] += count;
        counts_out->total += count;
    }
}

uint64_t latency_quantile_ps(const struct latency_scale *scale, const struct latency_counts *counts,
                             uint32_t per_mille) {
    const uint64_t rank = (counts->total * per_mille + 999) / 1000;
    uint64_t seen = 0;
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT && rank > 0; i++) {
        seen += counts->buckets[i];
        if (seen >= rank) return scale->high_ps[i];
    }
    return 0;
}
