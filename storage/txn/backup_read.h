/* storage/txn/backup_read.h: plain reads that a listed backup answers for a hot primary (T11).
 *
 *   READ --> backup --READ_INDEX: largest snapshot--> primary: raises M
 *                   <--READ_INDEX_REPLY: end of its log--
 *            applies up to there, sees those prepares decided, reads
 *
 * As Raft's read index (Ongaro, "Consensus: bridging theory and practice", 6.4), with snapshots.
 * Whatever a backup cannot answer soon it refuses, and the reader asks the primary.
 */
#ifndef STORAGE_TXN_BACKUP_READ_H
#define STORAGE_TXN_BACKUP_READ_H

#include "storage/state/state.h"
#include "wire/step.h"

struct backup_reads *backup_reads_open(struct shard *shard);
void backup_reads_close(struct backup_reads *reads);
/* How many were run here. */
uint64_t backup_read_count(const struct shard *shard);

/* A READ with READ_AT_BACKUP, in any role. */
void backup_read_on_request(struct shard *shard, const struct message *message,
                            struct effects *out);
/* On the primary. */
void backup_read_on_cover(struct shard *shard, const struct message *message, struct effects *out);
void backup_read_on_covered(struct shard *shard, const struct message *message);
/* More of the log is in the rows. */
void backup_read_on_applied(struct shard *shard);
/* At the turn's end, and at the deadline: asks, answers and refuses what is due. */
void backup_read_work(struct shard *shard, struct effects *out);
uint64_t backup_read_deadline(const struct shard *shard);

#endif
