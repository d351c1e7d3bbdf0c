/* storage/txn/coordinator.h: anyone can finish an orphan (X4).
 *
 *   asking first -> asking all -> (completed here, and the others told)
 *
 *   - Begun for a prepared transaction when somebody has waited for it 5 ms (T8), its daemon is
 *     gone, 200 ms have passed, or this primary is new (X6).
 *   (COORDINATOR-1) A tombstone is asked for only when one of X4's reasons holds here; a missing
 *       prepare without one is asked for again later.
 *   (COORDINATOR-2) All prepared: commit at the maximum. One tombstone or abort: abort. One outcome
 *       heard: that.
 *   - Who does not answer is asked for ever, each time after an eighth more of the time that it has
 *       taken: a node group may be away for days. Meanwhile the rows concerned are locked and
 *       prepared as ever, and nothing else waits (X6).
 *   (COORDINATOR-3) `prepared` and outcomes are answered from confirmed records alone; who asks for
 *       an appended one waits.
 */
#ifndef STORAGE_TXN_COORDINATOR_H
#define STORAGE_TXN_COORDINATOR_H

#include "storage/txn/participant.h"

#define COORDINATOR_ASK_US    5000   /* T8 */
#define COORDINATOR_ORPHAN_US 200000 /* X4 */
#define COORDINATOR_RETRY_US  50000
#define COORDINATOR_REST_US   1000000 /* the longest time between two questions */
#define COORDINATOR_AWAY_US   1000000 /* who has not answered for so long is away */

struct coordinator;

struct coordinator *coordinator_open(struct shard *shard);
void coordinator_close(struct coordinator *coordinator);
/* Begins to finish it, or asks again. */
void coordinator_finish(struct shard *shard, struct transaction *txn, struct effects *out);
/* The manager of a branch has: this shard is its first one (X13). timestamp 0: an abort. */
void coordinator_decide(struct shard *shard, struct transaction *txn, uint64_t timestamp,
                        struct effects *out);
/* Tells the other participants of a branch its outcome, once that is confirmed here (BRANCH-4). */
void coordinator_announce(struct shard *shard, const struct transaction *txn, struct effects *out);
void coordinator_on_inquire(struct shard *shard, const struct message *message,
                            struct effects *out);
void coordinator_on_inquired(struct shard *shard, const struct message *message,
                             struct effects *out);
void coordinator_on_ask_outcome(struct shard *shard, const struct message *message,
                                struct effects *out);
/* A tombstone is confirmed. */
void coordinator_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
/* A transaction became prepared, or its outcome is confirmed: askers that waited are answered. */
void coordinator_on_prepared(struct shard *shard, const struct transaction *txn,
                             struct effects *out);
void coordinator_on_outcome(struct shard *shard, struct writer_id id, struct effects *out);
/* How many transactions have waited long for their outcome, and which shards have not told: members
 * of a JSON object. */
void coordinator_describe(const struct shard *shard, struct buffer *json);
/* The transaction is over here: forget what was asked about it. */
void coordinator_forget(struct shard *shard, struct transaction *txn);
void coordinator_step_down(struct shard *shard);

#endif
