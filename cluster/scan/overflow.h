/* cluster/scan/overflow.h: fetches the large values of long rows, which are stored separately.
 *
 * It also runs the scan's pushed-down filter and projection on such rows, because a shard cannot do
 * that without those values.
 */
#ifndef CLUSTER_SCAN_OVERFLOW_H
#define CLUSTER_SCAN_OVERFLOW_H

#include "cluster/scan/scan.h"

/* Fetches the separately stored long values of a row that came from the shard of `part`, and runs
 * the scan's pushed-down filter and projection on it. The result replaces *row_io and is valid
 * until the next call. Returns END if the filter rejects the row, and FULL if the row exceeds the
 * statement's memory budget. */
MUST_USE enum status overflow_finish(struct scan_part *part, struct scan_row *row_io);

#endif
