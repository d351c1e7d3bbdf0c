/* storage/report/row_count.h: the exact number of rows that a shard owns of a table (V10, E3).
 *
 * The stored row count includes hidden rows, whose buckets are moving in or have moved out. A move
 * can keep those while an old snapshot lives, so an ALTER TABLE cannot wait for them to go. While
 * rows are hidden, the primary therefore counts each bucket's rows with a background scan, and
 * subtracts the hidden ones.
 */
#ifndef STORAGE_REPORT_ROW_COUNT_H
#define STORAGE_REPORT_ROW_COUNT_H

#include "storage/state/state.h"
#include "wire/step.h"

struct row_counts *row_count_open(struct shard *shard);
/* Ends all counting scans. A primary calls this when it steps down or is closed. */
void row_count_forget(struct shard *shard);
/* Answers a STATISTICS request with wants_exact_rows, for a table that exists. */
void row_count_on_request(struct shard *shard, const struct message *message, struct effects *out);
/* Returns a table's row count for statistics. Rows that a bucket move hides are subtracted from
 * `stored_count` only if the table is small enough to scan at once. The table must exist. */
uint64_t row_count_estimate(struct shard *shard, uint32_t table_id, uint64_t stored_count);
/* Counts all stored rows of a table by reading them. Returns BUSY while the scan runs, so the
 * caller must call it again. It may also return DAMAGED. */
MUST_USE enum status row_count_recount(struct shard *shard, struct shard_table *table,
                                       uint64_t *count_out);
/* Frees the counts that were not requested recently, and returns whether a scan is under way. */
bool row_count_has_work(struct shard *shard);
/* Continues a counting scan for `budget` rows. Returns whether more work can be done now. */
bool row_count_work(struct shard *shard, uint32_t budget);

#endif
