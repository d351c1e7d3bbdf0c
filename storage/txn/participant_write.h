/* storage/txn/participant_write.h: what the WRITE and CHANGE requests share. */
#ifndef STORAGE_TXN_PARTICIPANT_WRITE_H
#define STORAGE_TXN_PARTICIPANT_WRITE_H

#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"

/* Handles a request that cannot proceed. It waits if the cause is an earlier request, the disk, or
 * memory that is being freed. Otherwise the statement fails (X9). */
struct run_end write_failed(struct run *run, enum status status, uint32_t detail);
/* Replies to a successful request, or starts the commit if the request carries COMMIT_AFTER. */
struct run_end write_done(struct run *run, const struct written *written, uint8_t commit_mode);
/* Writes one pending version. If it replaces a long row, the separately stored parts of that row
 * are deleted too. Returns TOO_LARGE if the row fits into no log record (PARTICIPANT-WRITE-4), and
 * DISK_FULL if a replica has no space for it (D6). */
MUST_USE enum status write_row(struct run *run, struct shard_table *table,
                               struct fragment_write write);
/* Returns whether the request of a large transaction pauses for the cleanup of earlier ones. */
bool write_awaits_stamping(const struct run *run);
/* Returns whether a write should wait, because a nearly full disk is giving up its history (H6). */
bool write_awaits_past(const struct run *run);
/* Registers the transaction as a writer of the table. Returns OLD_SCHEMA if a pending schema change
 * has closed the table to new writers (V3). */
MUST_USE enum status write_use_table(struct run *run, uint32_t table_id,
                                     struct shard_table **table_out);

#endif
