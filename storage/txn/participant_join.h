/* storage/txn/participant_join.h: runs the pushed-down joins of a READ on the shard's tables. */
#ifndef STORAGE_TXN_PARTICIPANT_JOIN_H
#define STORAGE_TXN_PARTICIPANT_JOIN_H

#include "storage/txn/participant_scan.h"

struct participant_join;

/* Opens the joins of the scan's request for this step, after its program. They count the
 * inner rows in examined_io, which has PUSHED_JOIN_COUNT_MAX elements. Returns OLD_SCHEMA if an
 * inner table has changed, and CORRUPT or INVALID for a malformed request. */
MUST_USE enum status participant_join_open(struct position_scan *scan, uint32_t *examined_io,
                                           struct participant_join **out);
/* Begins the searches for some rows of the scan's batch, so that their cache misses overlap. */
void participant_join_prefetch(struct participant_join *join, uint64_t rows);
/* Collects all joined rows of an outer row, or none. If the result is not SCAN_STOP_NONE, the scan
 * must stop before the row. Sets *is_unjoined_out if the SQL daemon must join the row. */
enum scan_stop participant_join_collect(struct participant_join *join, struct slice key,
                                        struct slice row, bool *is_unjoined_out);
/* Returns the field `join_examined` of the reply. */
struct slice participant_join_examined(const struct participant_join *join);
/* Returns whether this replica has the inner tables in at least the READ's versions. */
bool participant_join_has_tables(const struct shard *shard, const struct read *read,
                                 struct arena *scratch);

#endif
