/* storage/txn/orphan_resolver.h: resolves orphans, which are prepared transactions whose SQL daemon
 * is dead or silent (X4).
 *
 * This is the recovery half of parallel commits (Taft et al., "CockroachDB: The Resilient
 * Geo-Distributed SQL Database", SIGMOD 2020). A transaction is committed exactly if all
 * participants have prepared, so any participant can find the outcome:
 *
 *     ask the first shard for the participants -> ask all of them -> complete, and tell the others
 *
 * Resolution starts when a request has waited 5 ms for the transaction (T8), when its SQL daemon is
 * gone, 200 ms after it was prepared, or after a failover (X6). A silent participant is asked again
 * without a time limit, at growing intervals, because a node group may be down for days. Only the
 * transaction's own rows are blocked meanwhile.
 *
 *   (ORPHAN-RESOLVER-1) A shard requests an abort marker, a record that blocks a late PREPARE, only
 *       if the SQL daemon is gone or 200 ms have passed (X4). Otherwise it asks about a missing
 *       PREPARE again later.
 *   (ORPHAN-RESOLVER-2) If all participants are prepared, the transaction commits at the largest
 *       proposed timestamp. If one has an abort marker, it aborts. If one knows the outcome, the
 *       others adopt it.
 *   (ORPHAN-RESOLVER-3) A shard reports a PREPARE or an outcome only from a confirmed and
 *       durable record (DURABLE-1). Until then, the reply waits.
 *   (ORPHAN-RESOLVER-4) A participant that has left the cluster counts as aborted. It would have
 *       stayed if it were prepared, or if it had committed a transaction that is undecided here
 *       (E10).
 *   (ORPHAN-RESOLVER-5) That does not hold for a participant that was given up (R15). The
 *       transaction then commits exactly if one of the remaining shards has committed it.
 */
#ifndef STORAGE_TXN_ORPHAN_RESOLVER_H
#define STORAGE_TXN_ORPHAN_RESOLVER_H

#include "storage/txn/participant.h"

struct json_builder;

/* When a request has waited this long for a prepared transaction, the shard asks the other
 * participants for that transaction's outcome (T8). */
#define ORPHAN_RESOLVER_QUERY_US 5000
/* After this long without an outcome, a prepared transaction counts as abandoned by its SQL daemon
 * (an orphan), and the shards finish it themselves (X4). */
#define ORPHAN_RESOLVER_ORPHAN_US    200000
#define ORPHAN_RESOLVER_RETRY_US     50000
#define ORPHAN_RESOLVER_RETRY_US_MAX 1000000 /* the longest interval between two inquiries */
/* age at which the status reports a transaction as in doubt */
#define ORPHAN_RESOLVER_AWAY_US 1000000

struct orphan_resolver;

struct orphan_resolver *orphan_resolver_open(struct shard *shard);
void orphan_resolver_close(struct orphan_resolver *orphan_resolver);
/* Starts to find out the outcome of a prepared transaction by asking its other participants, or
 * repeats the inquiries that are unanswered. */
void orphan_resolver_finish(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* Logs the transaction manager's decision in the shard that decides an XA branch (X13). A timestamp
 * of 0 means abort. */
void orphan_resolver_decide(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                            struct effects *out);
/* Tells the other participants of an XA branch its outcome, once this shard's record of the
 * decision is confirmed by its replicas (BRANCH-4). */
void orphan_resolver_announce(struct shard *shard, const struct shard_txn *txn,
                              struct effects *out);
void orphan_resolver_on_inquire(struct shard *shard, const struct message *message,
                                struct effects *out);
void orphan_resolver_on_inquired(struct shard *shard, const struct message *message,
                                 struct effects *out);
void orphan_resolver_on_query_outcome(struct shard *shard, const struct message *message,
                                      struct effects *out);
/* Answers the inquiries that waited until an abort marker was confirmed. The marker is a log record
 * that makes this shard refuse a late PREPARE of the transaction. */
void orphan_resolver_on_confirmed(struct shard *shard, struct log_waiter *waiter,
                                  struct effects *out);
/* These two answer the inquiries that waited for a transaction's PREPARE or outcome to be
 * confirmed. */
void orphan_resolver_on_prepared(struct shard *shard, const struct shard_txn *txn,
                                 struct effects *out);
void orphan_resolver_on_outcome(struct shard *shard, struct writer_id id, struct effects *out);
/* Adds `in_doubt` and `waits_for` to a JSON object: the number of transactions that have been
 * prepared for over a second, and the shards that have not answered about them. */
void orphan_resolver_describe(const struct shard *shard, struct json_builder *json);
/* Frees the resolution state of a transaction, if it has any. */
void orphan_resolver_forget(struct shard *shard, struct shard_txn *txn);
void orphan_resolver_step_down(struct shard *shard);

#endif
