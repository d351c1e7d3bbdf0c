/* storage/rows/fragment_sample.h: histograms and sample rows for the planner. No function here
 * needs the fragment's schema. */
#ifndef STORAGE_ROWS_FRAGMENT_SAMPLE_H
#define STORAGE_ROWS_FRAGMENT_SAMPLE_H

#include "storage/rows/fragment.h"

/* A sample of the entries that a fragment has in the sorted files. */
struct cold_sample;

/* Returns whether so many rows are cold that the resident ones do not represent the fragment. */
bool fragment_needs_cold_sample(const struct fragment *fragment);
/* Returns the most memory that a sample of this fragment can take. */
size_t cold_sample_bytes(const struct fragment *fragment);
/* Begins a sample in that much memory, which the caller owns. */
void cold_sample_begin(struct cold_sample *sample, const struct fragment *fragment, uint32_t shard);
/* Takes more entries, and skips damaged ones. Returns END after the last, OK or NOT_CACHED. */
MUST_USE enum status cold_sample_advance(struct cold_sample *sample,
                                         const struct fragments *fragments);
/* Returns how many of a sample's first bytes are in use. A copy of these is an equal sample. */
size_t cold_sample_used_bytes(const struct cold_sample *sample);
/* How much the files have changed since a sample began. */
enum sample_drift { SAMPLE_DRIFT_NONE, SAMPLE_DRIFT_SOME, SAMPLE_DRIFT_MUCH };
enum sample_drift cold_sample_drift(const struct cold_sample *sample,
                                    const struct fragment *fragment);

/* These append the histograms and the sample rows of STATISTICS_REPLY. `cold` may be NULL. Both
 * are then empty if the fragment needs such a sample. The rows may include uncommitted ones. */
void fragment_sample(const struct fragment *fragment, const struct cold_sample *cold,
                     struct buffer *out);
void fragment_sample_rows(const struct fragment *fragment, const struct cold_sample *cold,
                          uint32_t shard, struct buffer *out);
/* Appends the sketches of the indexes' distinct keys, as the reply to STATISTICS has them. */
void fragment_sample_sketches(const struct fragment *fragment, struct buffer *out);

#endif
