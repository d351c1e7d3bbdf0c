/* storage/rows/fragment_past.h: reads of a restore point, which use only the sorted files (H3).
 *
 * They load no row and wait for no transaction. The caller must have made sure that the files have
 * every commit up to the point. NOT_CACHED and DAMAGED are as in fragment_cache.h.
 */
#ifndef STORAGE_ROWS_FRAGMENT_PAST_H
#define STORAGE_ROWS_FRAGMENT_PAST_H

#include "storage/lsm/cursor.h"
#include "storage/rows/fragment.h"

/* Finds a row or a part as it was at the snapshot. Returns NOT_FOUND if there was none. */
MUST_USE enum status fragment_read_past(const struct fragment *fragment, struct slice key,
                                        uint64_t snapshot, struct arena *arena,
                                        struct slice *row_out);
/* Works like fragment_scan_next, for the part of the scan's range that is left. Returns OK if the
 * batch is full, and END after the range. */
MUST_USE enum status fragment_scan_past(const struct fragment_scan *scan, struct lsm_range range,
                                        struct fragment_batch *batch);
/* Marks a dropped table that only the history keeps, so that its rows leave memory first (H5). */
void fragment_set_life(struct fragment *fragment, enum fragment_life life);
bool fragment_is_retired(const struct fragment *fragment);

#endif
