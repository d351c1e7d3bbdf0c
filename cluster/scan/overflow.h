/* cluster/scan/overflow.h: rows that a shard has given as they are stored, for the scan to finish.
 */
#ifndef CLUSTER_SCAN_OVERFLOW_H
#define CLUSTER_SCAN_OVERFLOW_H

#include "cluster/scan/scan.h"

/* (fiber) The row, which came from that part, becomes what the scan's program makes of the whole
 * one; it holds until the next call. END: the filter drops it. FULL: the statement's arena, which
 * is over its budget then, has no room for it. */
MUST_USE enum status overflow_finish(struct scan_part *part, struct scan_row *row_io);

#endif
