/* cluster/txn/snapshot.h: fetches snapshots from the system shard, and reports those still in use.
 *
 * The system shard is a timestamp oracle, and the SQL daemon batches its requests to it, as in
 * Percolator (Peng and Dabek, "Large-scale Incremental Processing Using Distributed Transactions
 * and Notifications", OSDI 2010). The reports tell garbage collection which row versions to keep
 * (V1).
 *
 *   (SNAPSHOT-1) At most one SNAPSHOT request is in flight. A transaction may join it only in the
 *       turn of the event loop that sends it. A later transaction waits for the next request,
 *       because the counter may have been read before it arrived (T1).
 *   (SNAPSHOT-2) A reply is dropped if its term is below the term of the system shard to which the
 *       daemon last reported. The new primary would not know of that snapshot.
 *   (SNAPSHOT-3) A report is repeated until it is acknowledged. A new primary of the system shard
 *       advances the GC horizon only after every daemon has reported to it, and an idle daemon
 *       would never send another report.
 *   (SNAPSHOT-4) While a request is in flight, a report is complete only up to the last snapshot
 *       received. Otherwise it covers all snapshots that were ever issued to the daemon, including
 *       those whose replies were lost. The daemon keeps reporting until it has sent a report of
 *       this second kind.
 */
#ifndef CLUSTER_TXN_SNAPSHOT_H
#define CLUSTER_TXN_SNAPSHOT_H

#include "base/list.h"
#include "cluster/rpc/rpc.h"

struct txn;

enum pending_snapshot_state { PENDING_IDLE, PENDING_WAITING, PENDING_REQUESTED, PENDING_GRANTED };
/* A transaction's pending request for a snapshot. */
struct pending_snapshot {
    /* Links the request into one of the two lists of struct snapshots until it is answered. */
    struct list_link link;
    enum pending_snapshot_state state;
    struct txn *txn;
    bool wants_floor; /* The reply must also bring a floor for a commit timestamp (S1). */
};

struct snapshots {
    struct list waiting, requested;
    struct rpc rpc;
    struct arena reply_arena; /* Holds the list of changed tables in the reply (E9). */
    /* The SNAPSHOT request that is queued but not yet sent, or NULL. Transactions may join it until
     * this iteration of the event loop ends (SNAPSHOT-1). */
    struct message *unsent;
    struct list live; /* The transactions that have a snapshot, in ascending order of snapshots. */
    uint64_t retry_at_us; /* After a failed request, no new one is sent before this time. */
    uint64_t last_given;
    uint64_t sent_time_us; /* The cluster time when the last SNAPSHOT request was sent. */
    uint64_t sequence;     /* The sequence number of the last SNAPSHOT or LIVE message. */
    /* The term of the system shard when this daemon last reported its live snapshots. */
    uint32_t reported_term;
    uint64_t reported_below, reported_count, reported_first;
    /* The RPC id of the last SNAPSHOT request at the time of the last report of live snapshots. It
     * is 0 if that request was still in flight then, so that another report must follow
     * (SNAPSHOT-4). */
    uint64_t reported_id;
    /* The time of the next report of live snapshots, or UINT64_MAX if there is nothing new to
     * report. */
    uint64_t report_at_us;
    /* The RPC of the last LIVE message, which reports the snapshots that are in use. */
    struct rpc report;
};

void snapshots_open(struct snapshots *snapshots, struct chunk_source *source);
void snapshots_close(struct snapshots *snapshots);
/* Requests a snapshot for a transaction. When it arrives, it is stored in the transaction, and the
 * transaction's fiber is woken. */
void snapshot_request(struct cluster *cluster, struct pending_snapshot *pending_snapshot);
void snapshot_cancel(struct pending_snapshot *pending_snapshot);
void snapshot_on_answer(struct cluster *cluster);
/* Gives a transaction without a snapshot that of `from`. */
void snapshot_share(struct txn *txn, struct txn *from);
/* Replaces the transaction's snapshot by an older one that another daemon keeps (LEASE-2). */
void snapshot_go_back(struct txn *txn, uint64_t snapshot);
/* Releases the transaction's snapshot, if it has one. */
void snapshot_drop(struct cluster *cluster, struct txn *txn);
/* Begins a new iteration of the event loop. The last SNAPSHOT request has been sent by now, so no
 * more transactions can join it. */
void snapshot_on_turn(struct cluster *cluster);
void snapshot_on_configuration(struct cluster *cluster);
/* Handles the reply to a LIVE report, or its loss. */
void snapshot_on_reported(struct cluster *cluster);
void snapshot_on_deadline(struct cluster *cluster);
/* Abandons the requests in flight and queues their transactions again, because the daemon was
 * declared dead. */
void snapshot_forget(struct cluster *cluster);

#endif
