/* cluster/scan/overflow.h: completes the rows that a shard returned without running the program. */
#ifndef CLUSTER_SCAN_OVERFLOW_H
#define CLUSTER_SCAN_OVERFLOW_H

#include "cluster/scan/scan.h"

/* Fetches the long values of a row that came from `part`, and runs the scan's program on it. The
 * result replaces *row_io and is valid until the next call. Returns END if the filter rejects the
 * row, and FULL if the row exceeds the statement's memory budget. */
MUST_USE enum status overflow_finish(struct scan_part *part, struct scan_row *row_io);

#endif
