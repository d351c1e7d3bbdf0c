/* storage/txn/participant_past.h: admits a read of a restore point (H3). */
#ifndef STORAGE_TXN_PARTICIPANT_PAST_H
#define STORAGE_TXN_PARTICIPANT_PAST_H

#include "storage/txn/run.h"

/* Returns OK if the files have exactly the table's state at the READ's snapshot. Returns END if the
 * request has to wait as *wait_out says, and SNAPSHOT_ENDED if the state is gone. */
MUST_USE enum status participant_admit_past(struct run *run, const struct shard_table *table,
                                            struct run_end *wait_out);
/* Returns whether a write should wait, because a nearly full disk is giving up its history (H6). */
bool write_awaits_past(const struct run *run);

#endif
