/* cluster/txn/committer.h: the two-phase commit coordinator of a transaction.
 *
 * A committer takes over a transaction at COMMIT or ROLLBACK. It writes no log, because a
 * transaction is committed as soon as all participants are prepared (X3). CockroachDB's parallel
 * commits use the same idea (Taft et al., "CockroachDB: The Resilient Geo-Distributed SQL
 * Database", SIGMOD 2020).
 *
 *     committing --> (freed)                  one shard, or no writes: COMMIT succeeded
 *     preparing ---> completing --> (freed)   all replied PREPARED, then all acknowledged
 *     preparing ---> syncing                  all replied PREPARED, but not all have synced (D5)
 *     syncing -----> completing or aborting   all have synced, or one has lost its record
 *     committing, preparing --> resolving     a reply was lost or was a refusal (X7)
 *     resolving ---> completing or aborting   a participant has reported the outcome
 *     preparing, resolving --> held           an XA branch is prepared everywhere (X13)
 *     held --------> completing or aborting   its transaction manager has decided
 *     aborting ----> (freed)                  all participants have acknowledged
 *
 * A committer runs in the steps of the cluster handle, so it outlives the session's fiber. It
 * exists until every participant has acknowledged the outcome, and only then may the low watermark
 * pass the transaction (X5). It repeats a lost or refused request after a new configuration or a
 * short delay.
 *
 *   (COMMITTER-1) The waiting fiber is told the outcome once, as soon as it is certain, and may
 *       stop waiting earlier. A commit that is merely slow has no timeout. Only the time for which
 *       the outcome has been in doubt is limited.
 *   (COMMITTER-2) COMPLETE with a commit timestamp is sent only when every prepare record is
 *       durable. With `replicated` durability, the fiber is told of the commit before that (D5),
 *       unless the transaction has the option awaits_sync.
 *   (COMMITTER-3) A commit is lazy, so that its second phase shares the work of others, unless a
 *       request has lately had to wait for a lazy commit of this daemon (X22).
 */
#ifndef CLUSTER_TXN_COMMITTER_H
#define CLUSTER_TXN_COMMITTER_H

#include "base/machine.h"
#include "cluster/txn/txn.h"
#include "cluster/past/change.h"

/* The waiting fiber's knowledge of the commit's outcome. The state only moves down this list. */
enum result_state {
    RESULT_AWAITED,
    /* A shard's reply was lost or was a refusal, so the outcome has been unknown since
     * doubt_since_us. */
    RESULT_IN_DOUBT,
    RESULT_CERTAIN,
    RESULT_LOST, /* The daemon was declared dead, so it will never learn the outcome. */
};

/* The commit of a risky transaction, which collects the log positions of its shards (H4). */
struct commit_watch {
    struct waiter *waiter;       /* It is woken when the committer ends. */
    struct committer *committer; /* NULL before the commit, and after the committer has ended. */
    struct past_change change;
    struct past_detail detail;
    uint32_t missing_count; /* The shards with writes that have not reported their positions. */
};
/* Takes the restore point before the commit of a transaction with a label. Returns NULL if the
 * transaction will not be listed. The result is in txn_arena. */
struct commit_watch *risk_begin_commit(struct txn *txn);
/* Waits for the positions and lists the transaction, unless its commit timestamp is 0. */
void risk_end_commit(struct txn *txn, struct commit_watch *watch, uint64_t timestamp);

/* The outcome that a committer reports to the waiting fiber. It lies on that fiber's stack. */
struct committer_result {
    struct waiter *waiter;
    enum result_state state;
    uint64_t doubt_since_us;
    uint64_t timestamp; /* The commit timestamp, or 0 if the transaction has aborted. */
    /* The row counts of an autocommit write whose reply was lost, taken from the OUTCOME reply, or
     * the sums of those in the PREPARED replies. */
    struct change_result rows;
    /* The reason for an abort if it is more specific than ABORTED, and otherwise OK. */
    enum status reason;
    struct commit_watch *watch; /* NULL unless the transaction is risky. */
};

struct committer_shard {
    struct rpc rpc;
    struct committer *committer;
    uint16_t shard;
    uint32_t request_count;
    uint32_t refusal_count;
    bool was_prepare_sent, is_prepared, is_acknowledged;
    bool owes_position; /* It has writes, and the watch lacks the position of their commit. */
    bool has_replied;   /* It has accepted or refused the first PREPARE. */
    bool is_durable;    /* All replicas of the participant have synced its prepare record. */
    uint64_t timestamp; /* The commit timestamp that this participant has proposed. */
};

/* Returns whether the participant's RPC is a PREPARE that has succeeded. It stays open for a second
 * reply, which reports the sync (D5). */
static inline bool committer_shard_awaits_sync(const struct committer_shard *shard) {
    return shard->is_prepared && shard->rpc.kind == MESSAGE_PREPARE;
}

struct committer {
    struct list_link link; /* In cluster->committers or cluster->free_committers. */
    struct machine machine;
    struct cluster *cluster;
    struct watermark_entry watermark_entry;
    uint32_t incarnation;
    struct slice annotation; /* It is encoded, in committer_arena. */
    uint64_t timestamp;
    uint16_t first_shard;
    bool has_written;
    bool is_lazy;     /* COMMITTER-3 */
    bool awaits_sync; /* The fiber learns of the commit only when it is durable (COMMITTER-2). */
    /* The XID of an XA branch, in committer_arena. It is empty for other transactions. */
    struct slice branch;
    struct slice branch_owner; /* The account that prepared the XA branch, in committer_arena. */
    /* While a prepared XA branch waits for its decision (COMMITTER_HELD), the time of the next
     * query for its outcome, and the current backoff. */
    uint64_t retry_at_us, rpc_retry_delay_us;
    /* The COMMIT or PREPARE travels with each participant's last WRITE, and is never repeated
     * without it (X24). `writes` is parallel to `shards`, and is NULL once they are sent. */
    bool carries_writes;
    const struct message *writes;
    struct committer_shard *shards;
    uint32_t shard_count;
    struct committer_result *result; /* NULL if no fiber waits for the outcome (COMMITTER-1). */
    /* The waiter of a fiber that stopped waiting before the outcome was known, or NULL.
     * committers_have_left_commit compares this pointer, but it is never dereferenced. */
    const struct waiter *left_by;
    struct waiter *abort_waiter; /* The fiber in committer_await_abort, or NULL. */
    struct commit_watch *watch; /* NULL unless a fiber waits for the log positions. */
    struct arena committer_arena;
};

/* Starts to commit the transaction, and reports the outcome in `result`, which may be NULL. This
 * and the next four functions take over the transaction's number and its list of shards. */
void committer_commit(struct txn *txn, struct committer_result *result);
/* Works like committer_commit, but also sends the last WRITE for each of txn->shards (X24). */
void committer_commit_with_writes(struct txn *txn, const struct message *writes,
                                  struct committer_result *result);
/* Starts to prepare an XA branch. The result becomes certain, with a nonzero timestamp, once all
 * participants are prepared. */
void committer_hold(struct txn *txn, struct committer_result *result);
/* Starts to find out whether a single-shard transaction has committed, after its reply was lost. */
void committer_resolve(struct txn *txn, struct committer_result *result);
/* Rolls the transaction back in all its shards, in the background. */
void committer_abort(struct txn *txn);
/* Suspends the fiber until all shards have acknowledged the transaction's rollback. It returns
 * early if the fiber is cancelled or a shard is silent for a second plus `extra_us`. */
void committer_await_abort(struct txn *txn, uint64_t extra_us);

/* Detaches `result` from its committer, because the fiber stops waiting (COMMITTER-1). */
void committers_leave(struct cluster *cluster, struct committer_result *result);
/* Returns whether the fiber with this waiter has stopped waiting for a commit whose outcome is
 * still unknown. */
bool committers_have_left_commit(const struct cluster *cluster, const struct waiter *waiter);
/* Returns whether nothing is in progress, apart from XA branches that wait for their decision. */
bool committers_are_idle(const struct cluster *cluster);
/* Tells the committer of a prepared XA branch that a session of this daemon has decided the branch,
 * so that it fetches the outcome at once. */
void committers_on_decided(struct cluster *cluster, uint32_t incarnation, uint64_t txn_number);
/* Handles a participant's report that a request waits for a lazy commit. */
void committers_on_expedite(struct cluster *cluster, const struct message *message);
/* Handles the reply to a committer's RPC, or its loss. */
void committer_on_answer(struct rpc *rpc);
void committers_on_deadline(struct cluster *cluster);
/* Drops the state of all commits and rollbacks in progress, because the controller has declared
 * this daemon dead. The shards determine the outcomes among themselves (X4). */
void committers_forget(struct cluster *cluster);

#endif
