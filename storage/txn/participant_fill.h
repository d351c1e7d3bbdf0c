/* storage/txn/participant_fill.h: gives a request the values that its rows keep apart (L13). Each
 * row here is a local stub (row/format/local_stub.h), unless a comment says otherwise. */
#ifndef STORAGE_TXN_PARTICIPANT_FILL_H
#define STORAGE_TXN_PARTICIPANT_FILL_H

#include "row/format/local_stub.h"
#include "storage/txn/participant_scan.h"

/* Replaces *row_io by a row in `out` that has the values of `cuts`. Returns NOT_CACHED, DAMAGED, or
 * CORRUPT if a part is missing. */
MUST_USE enum status fill_row(const struct fragment *fragment, struct slice key, uint64_t cuts,
                              struct buffer *out, struct slice *row_io);
/* Does the same for a scan, or stops it before this row. The result lasts until the next call. */
enum scan_stop fill_scanned_row(struct position_scan *scan, struct slice key, uint64_t cuts,
                                struct slice *row_io);
/* Appends the output of a READ for a result of program_output_stub, or stops the scan. */
enum scan_stop fill_output(struct position_scan *scan, struct slice key, struct slice stub,
                           struct buffer *out);
/* These return the cuts that the scan's filter needs, and those that a row needs after it. */
uint64_t fill_filter_cuts(const struct position_scan *scan, struct slice row);
uint64_t fill_accept_cuts(const struct position_scan *scan, struct slice row);
/* Requests the parts that a scan which waits for the disk will need for a later row of any kind. */
void fill_prefetch(struct position_scan *scan, struct slice key, struct slice row);

#endif
