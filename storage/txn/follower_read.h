/* storage/txn/follower_read.h: follower reads. An in-sync backup serves non-locking reads to
 * relieve a busy primary (T11), or because it is nearer to the SQL daemon (T16, T17).
 *
 *     READ --> backup --READ_INDEX: largest snapshot--> primary raises its max read timestamp
 *                     <--reply: the end of its log-----
 *              the backup applies the log up to there, awaits the outcomes of prepares, and reads
 *
 * This is Raft's read index (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.4),
 * extended to snapshots. A backup refuses a read that it cannot answer soon, and the SQL daemon
 * then sends the read to the primary.
 */
#ifndef STORAGE_TXN_FOLLOWER_READ_H
#define STORAGE_TXN_FOLLOWER_READ_H

#include "storage/rows/request_queue.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct follower_reads *follower_reads_open(struct shard *shard);
void follower_reads_close(struct follower_reads *reads);
/* Returns how many reads this replica has served as a backup. */
uint64_t follower_read_count(const struct shard *shard);

/* Serves, queues or refuses a READ with the flag READ_AT_BACKUP. The replica may be in any role. */
void follower_read_on_request(struct shard *shard, const struct message *message,
                              struct effects *out);
/* Drops the read of a cancelled statement. `header` is that of the ROLL_BACK, which gets no
 * reply. */
void follower_read_withdraw(struct shard *shard, const struct message_header *header);
/* On the primary, answers a backup's request for a read index, which is the log position that the
 * backup must apply before it may serve its waiting reads. */
void follower_read_on_read_index(struct shard *shard, const struct message *message,
                                 struct effects *out);
void follower_read_on_read_index_reply(struct shard *shard, const struct message *message,
                                       struct effects *out);
/* Handles COVER, with which a SQL daemon asks to be told when this replica has applied all commits
 * up to a snapshot. Reads at that snapshot then need not wait (E8). */
void follower_read_on_cover(struct shard *shard, const struct message *message,
                            struct effects *out);
/* Schedules the waiting reads for another check, because more of the log is applied. */
void follower_read_on_applied(struct shard *shard);
/* Asks the primary which log position new reads must wait for, runs the ready reads, and refuses
 * overdue ones. It runs after an iteration of the event loop and at the deadline. */
void follower_read_work(struct shard *shard, struct effects *out);
bool follower_read_is_quiescent(const struct shard *shard);
uint64_t follower_read_deadline(const struct shard *shard);
/* Runs one step of a read whose quantum has come. */
void follower_read_continue(struct shard *shard, struct request *request, struct effects *out);

#endif
