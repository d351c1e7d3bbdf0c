/* storage/txn/orphan_resolver.h: anyone can finish an orphan (X4).
 *
 *   asking first -> asking all -> (completed here, and the others told)
 *
 *   - Begun for a prepared transaction when somebody has waited for it 5 ms (T8), its daemon is
 *     gone, 200 ms have passed, or this primary is new (X6).
 *   (ORPHAN-RESOLVER-1) A tombstone is asked for only when one of X4's reasons holds here; a
 *       missing prepare without one is asked for again later.
 *   (ORPHAN-RESOLVER-2) All prepared: commit at the maximum. One tombstone or abort: abort. One
 *       outcome heard: that.
 *   - Who does not answer is asked for ever, each time after an eighth more of the time that it has
 *       taken: a node group may be away for days. Meanwhile the rows concerned are locked and
 *       prepared as ever, and nothing else waits (X6).
 *   (ORPHAN-RESOLVER-3) `prepared` and outcomes are answered from confirmed records alone; who asks
 *       for an appended one waits. */
#ifndef STORAGE_TXN_ORPHAN_RESOLVER_H
#define STORAGE_TXN_ORPHAN_RESOLVER_H

#include "storage/txn/participant.h"

struct json_builder;

#define ORPHAN_RESOLVER_ASK_US    5000   /* T8 */
#define ORPHAN_RESOLVER_ORPHAN_US 200000 /* X4 */
#define ORPHAN_RESOLVER_RETRY_US  50000
#define ORPHAN_RESOLVER_REST_US   1000000 /* the longest time between two questions */
#define ORPHAN_RESOLVER_AWAY_US   1000000 /* who has not answered for so long is away */

struct orphan_resolver;

struct orphan_resolver *orphan_resolver_open(struct shard *shard);
void orphan_resolver_close(struct orphan_resolver *orphan_resolver);
/* Begins to finish it, or asks again. */
void orphan_resolver_finish(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* The manager of a branch has: this shard is its first one (X13). timestamp 0: an abort. */
void orphan_resolver_decide(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                            struct effects *out);
/* Tells the other participants of a branch its outcome, once that is confirmed here (BRANCH-4). */
void orphan_resolver_announce(struct shard *shard, const struct shard_txn *txn,
                              struct effects *out);
void orphan_resolver_on_inquire(struct shard *shard, const struct message *message,
                                struct effects *out);
void orphan_resolver_on_inquired(struct shard *shard, const struct message *message,
                                 struct effects *out);
void coordinator_on_query_outcome(struct shard *shard, const struct message *message,
                                  struct effects *out);
/* A tombstone is confirmed. */
void orphan_resolver_on_confirmed(struct shard *shard, struct log_waiter *waiter,
                                  struct effects *out);
/* A transaction became prepared, or its outcome is confirmed: askers that waited are answered. */
void orphan_resolver_on_prepared(struct shard *shard, const struct shard_txn *txn,
                                 struct effects *out);
void orphan_resolver_on_outcome(struct shard *shard, struct writer_id id, struct effects *out);
/* How many transactions have waited long for their outcome, and which shards have not told: members
 * of a JSON object. */
void orphan_resolver_describe(const struct shard *shard, struct json_builder *json);
/* The transaction is over here: forget what was asked about it. */
void orphan_resolver_forget(struct shard *shard, struct shard_txn *txn);
void orphan_resolver_step_down(struct shard *shard);

#endif
