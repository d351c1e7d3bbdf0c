/* cluster/txn/committer.h: how transactions end, whatever happens to the fiber that asked for it.
 *
 *   committing -----------------> (gone)      one shard, or nothing written: COMMIT
 *       |  lost                      ^
 *   preparing --> completing --------|        PREPARE to all; all PREPARED: committed (X3)
 *       |  refused, lost             |
 *   resolving --> completing, aborting        QUERY_OUTCOME until it is certain (X7)
 *   preparing, resolving --> held --> completing, aborting
 *                                             a branch: prepared, its manager decides (X13)
 *   aborting ------------------------|        ABORT or COMPLETE 0, until all have acknowledged (X5)
 *
 *   - It lives until every participant has acknowledged; only then its number passes the mark.
 *   (COMMITTER-1) The fiber hears the outcome once, at the moment it is certain, and may leave
 *       before. A commit that is only slow is waited for; how long the outcome has been in doubt is
 *       what patience is measured by.
 *   - A participant that is lost or refuses is asked again after a new configuration or RETRY_US.
 */
#ifndef CLUSTER_TXN_COMMITTER_H
#define CLUSTER_TXN_COMMITTER_H

#include "base/machine.h"
#include "cluster/txn/txn.h"

/* On the fiber's stack. */
/*   awaited --> in doubt --> certain
 *      |            |-----> lost
 *      |--> certain, lost                          */
enum result_state {
    RESULT_AWAITED,
    RESULT_IN_DOUBT, /* something was lost or refused, since doubt_since_us */
    RESULT_CERTAIN,
    RESULT_LOST, /* it will never be certain here */
};

struct committer_result {
    struct waiter *waiter;
    enum result_state state;
    uint64_t doubt_since_us;
    uint64_t timestamp;        /* 0: certainly not committed */
    struct change_result rows; /* of a lost answer that carried the commit, as the outcome says */
    enum status reason;        /* why not, when a participant said more than ABORTED; else OK */
};

struct committer_shard {
    struct rpc rpc;
    struct committer *committer;
    uint16_t shard;
    uint32_t request_count;
    uint32_t refusal_count;
    bool was_prepare_sent, is_prepared, is_acknowledged;
    uint64_t timestamp; /* of its prepare */
};

struct committer {
    struct list_link link; /* in cluster->endings or free_committers */
    struct machine machine;
    struct cluster *cluster;
    struct watermark_entry watermark_entry;
    uint32_t incarnation;
    uint64_t timestamp;
    uint16_t first_shard;
    bool has_written;
    struct slice branch;                      /* in committer_arena; empty: it is none */
    struct slice branch_owner;                /* in committer_arena */
    uint64_t retry_at_us, rpc_retry_delay_us; /* HELD: when it asks again what became of it */
    struct committer_shard *shards;
    uint32_t shard_count;
    struct committer_result *result; /* NULL: nobody waits (COMMITTER-1) */
    const struct waiter *left_by;    /* of a fiber that stopped waiting; never dereferenced */
    struct arena committer_arena;
};

/* Each takes over the transaction's number and shards. `result` may be NULL. */
void committer_commit(struct txn *txn, struct committer_result *result);
/* A branch: the result is certain, with a timestamp, once it is prepared everywhere. */
void committer_hold(struct txn *txn, struct committer_result *result);
void committer_resolve(struct txn *txn, struct committer_result *result);
void committer_abort(struct txn *txn);

/* The fiber does not wait any longer (COMMITTER-1). */
void committers_leave(struct cluster *cluster, struct committer_result *result);
/* Returns whether a fiber with this waiter has left a commit whose outcome is still unknown. */
bool committers_have_left_commit(const struct cluster *cluster, const struct waiter *waiter);
/* A session of this daemon has decided for it. */
void committers_on_decided(struct cluster *cluster, uint32_t incarnation, uint64_t txn_number);
/* An ask of an ending was answered or lost. */
void committer_on_answer(struct rpc *rpc);
void committers_on_deadline(struct cluster *cluster);
/* A new incarnation: the shards finish what is left of the old one. */
void committers_forget(struct cluster *cluster);

#endif
