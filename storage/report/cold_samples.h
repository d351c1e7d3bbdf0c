/* storage/report/cold_samples.h: a primary's cache of samples from its sorted files. */
#ifndef STORAGE_REPORT_COLD_SAMPLES_H
#define STORAGE_REPORT_COLD_SAMPLES_H

#include "storage/rows/fragment_sample.h"
#include "storage/state/state.h"

struct cold_samples {
    struct shard *shard;
    struct map by_table;
    struct list all; /* The least recently requested table is the first. */
    struct list running;
    size_t bytes;
};

void cold_samples_open(struct cold_samples *samples, struct shard *shard);
/* Frees all samples. The cache stays usable. */
void cold_samples_forget(struct cold_samples *samples);
/* Returns the fragment's last complete sample or NULL, and begins a new one if that is due. The
 * result is valid until the next call of a function here. */
const struct cold_sample *cold_samples_get(struct cold_samples *samples,
                                           const struct fragment *fragment, bool *is_sampling_out);
/* Continues the oldest unfinished sample. */
void cold_samples_work(struct cold_samples *samples);

#endif
