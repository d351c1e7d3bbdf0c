/* cluster/txn/txn.h: a transaction inside cluster/: what it touched and where.
 *
 *   (TXN-1) shards[] holds the shards where it has locking or writing requests, each with the term
 *       of the first (X1) and how many they are (X2). Plain reads leave no entry.
 *   (TXN-2) `number` is drawn by the first such request; 0 before.
 *   (TXN-3) A statement's requests carry its first internal number, its write batches rising ones,
 *       so that a failing batch is undone alone and a failing statement whole (X9).
 */
#ifndef CLUSTER_TXN_TXN_H
#define CLUSTER_TXN_TXN_H

#include "cluster/cluster.h"
#include "cluster/rpc/route.h"
#include "cluster/rpc/rpc.h"
#include "cluster/txn/low_watermark.h"
#include "cluster/txn/snapshot.h"

enum txn_phase {
    TXN_PHASE_OPEN,
    TXN_PHASE_COMMITTED, /* with its only request */
    TXN_PHASE_GONE,      /* certainly not committed, its shards are told */
    TXN_PHASE_UNKNOWN,   /* its only request may or may not have committed it */
};

/* How the current statement orders its locks. lock_order.c draws the states. */
enum lock_order {
    LOCK_ORDER_BATCHED,     /* It locks in batches, and waits where it meets a lock. */
    LOCK_ORDER_RESTARTABLE, /* It has kept InnoDB's order so far, and may become optimistic. */
    LOCK_ORDER_ROW_BY_ROW,  /* It has restarted. */
    LOCK_ORDER_OPTIMISTIC,  /* It locks in batches, and does not wait. */
    LOCK_ORDER_CONFLICTED,  /* It would have had to wait, and must restart. */
};

struct txn_shard {
    uint16_t shard;
    uint32_t term;
    uint32_t request_count;
    uint32_t write_statement;    /* internal number of its last write */
    uint32_t lock_round;         /* of its last tentative request (X15) */
    bool has_unconfirmed_unlock; /* no request with an answer has followed its last UNLOCK */
    bool has_written;
    bool is_answered; /* one of its requests was accepted here */
    bool is_waiting;  /* one was left unanswered by a killed statement: the next undo ends it */
};

struct txn {
    struct list_link link;      /* in cluster->txns or free_txns */
    struct list_link live_link; /* in snapshots->live while snapshot != 0 */
    struct cluster *cluster;
    struct waiter *waiter;
    struct txn_options options;
    enum txn_phase phase;
    uint32_t incarnation;                   /* of the daemon when it began */
    struct watermark_entry watermark_entry; /* TXN-2 */
    uint64_t snapshot, fence;
    uint32_t snapshot_schema; /* newest dictionary version when the snapshot was asked for */
    uint64_t rows_written;    /* in all shards, for txn_weight */
    struct ticket ticket;
    uint32_t statement, statement_first; /* TXN-3 */
    bool has_batch;                      /* of this statement: the first has its number */
    uint32_t attempt_round;              /* of the lock attempt under way; 0: there is none */
    uint32_t attempt_savepoint;          /* undoing it returns here */
    bool reads_lock;                     /* txn_set_reads */
    uint32_t lock_round_last;            /* X15 */
    bool has_unlocked;                   /* some shard may have an unconfirmed UNLOCK */
    enum lock_order lock_order;          /* X16 */
    uint32_t optimistic_round;           /* LOCK-ORDER-1; 0: the statement has had none */
    uint32_t lock_order_steps;           /* LOCK-ORDER-4 */
    struct txn_shard *shards;            /* TXN-1 */
    uint32_t shard_count, shard_capacity;
    struct txn_shard shards_inline[4];
    uint64_t read_count, read_bytes; /* requests of its scans, and rows in their answers */
    struct slice branch;             /* its name (X13), in txn_arena; empty: it is none */
    struct slice branch_owner;       /* in txn_arena, from txn_prepare on */
    uint16_t branch_shard;           /* that decides for it */
    struct txn_error error;
    struct locals *locals;  /* tables of the session that it wrote; or NULL */
    struct arena txn_arena; /* keeps a chunk over its lives */
};

/* NULL: it has none there. */
struct txn_shard *txn_shard_find(struct txn *txn, uint16_t shard);
/* The entry for a next locking or writing request, its number counted already. ABORTED when the
 * term is another one than before. */
MUST_USE enum status txn_shard_touch(struct txn *txn, uint16_t shard, struct txn_shard **out);
/* The same for a write of this batch, which txn_undo_from may have to undo there. */
MUST_USE enum status txn_shard_write(struct txn *txn, uint16_t shard, uint32_t statement,
                                     struct txn_shard **out);
/* Returns the weight by which a deadlock's victim is chosen (X10). As in InnoDB it counts the rows
 * that the transaction has written, and holding locks at all counts as one more. */
static inline uint32_t txn_weight(const struct txn *txn) {
    bool holds_locks = false;
    for (uint32_t i = 0; i < txn->shard_count && !holds_locks; i++)
        holds_locks = txn->shards[i].is_answered;
    return (uint32_t)MIN(txn->rows_written + holds_locks, (uint64_t)INT32_MAX);
}
/* Takes S unless it has one: (fiber). */
MUST_USE enum status txn_need_snapshot(struct txn *txn);
/* A request was refused or lost. OK: repeat it, a new configuration may be there. Else the status
 * for sql/; whatever ends the transaction has ended it. `since_us` starts at 0 and bounds the
 * repetitions. */
struct txn_refusal {
    const struct rpc *rpc;
    enum status status; /* of the answer; UNAVAILABLE: lost */
    bool is_counted;    /* a locking or writing request; CANCELLED: it may still wait there */
};
MUST_USE enum status txn_on_refusal(struct txn *txn, const struct txn_refusal *refusal,
                                    uint64_t *since_us);
/* Ends it in all its shards: nothing was or will be committed. */
void txn_abandon(struct txn *txn);
/* The write that carried COMMIT_AFTER is lost or refused for its term: (fiber) what became of it?
 * OK: committed; rows_out: what the lost answer said. ABORTED: certainly not. UNKNOWN_OUTCOME.
 * CANCELLED. */
MUST_USE enum status txn_resolve_autocommit(struct txn *txn, uint16_t shard,
                                            struct change_result *rows_out);
/* (fiber) The same for one whose fiber was cancelled while it waited: it is ended, unless it has
 * committed: OK. CANCELLED: it has not. UNKNOWN_OUTCOME. */
MUST_USE enum status txn_cancel_autocommit(struct txn *txn, uint16_t shard,
                                           struct change_result *rows_out);
/* A killed statement leaves requests behind in this shard. */
void txn_note_waiting(struct txn *txn, uint16_t shard);
/* A locking or writing request is given up: one that is under way may still wait there. */
void txn_forget_rpc(struct txn *txn, struct rpc *rpc);
/* The write that carried COMMIT_AFTER was answered OK. */
void txn_committed_with_write(struct txn *txn);
/* Rows of a table that is being copied are read, not locked or written: OLD_SCHEMA until its
 * successor is there. */
MUST_USE static inline enum status txn_check_writable(const struct table *table) {
    bool is_frozen = (table->definition->options & TABLE_FROZEN) != 0;
    return is_frozen ? STATUS_OLD_SCHEMA : STATUS_OK;
}
/* The internal number of the statement's next write batch (TXN-3). */
uint32_t txn_next_batch(struct txn *txn);
/* What it writes from now on has this number, or a higher one. */
static inline uint32_t txn_coming_batch(const struct txn *txn) {
    return txn->has_batch ? txn->statement + 1 : txn->statement_first;
}
/* Undoes the batch that has this statement number, without waiting. */
void txn_undo_from(struct txn *txn, uint32_t statement);
/* The round of a request that is not tentative by itself: 0, except under LOCK-ORDER-1. */
static inline uint32_t txn_lock_round(const struct txn *txn) {
    return txn->lock_order >= LOCK_ORDER_OPTIMISTIC ? txn->optimistic_round : 0;
}
/* The number of a new round of tentative lock requests (X15). */
static inline uint32_t txn_next_lock_round(struct txn *txn) {
    if (txn_lock_round(txn) != 0) return txn->optimistic_round;
    if (++txn->lock_round_last == 0) txn->lock_round_last = 1;
    return txn->lock_round_last;
}
/* Takes back the locks of that round in all shards, without waiting. The caller has undone the
 * round's writes. */
void txn_retract_locks(struct txn *txn, uint32_t lock_round);
/* Called before a request waits for a lock that a tentative one has met. Returns LOCK_TIMEOUT if
 * the statement is optimistic, and must restart instead. */
MUST_USE enum status txn_admit_wait(struct txn *txn);
/* Counts rows that locking scans have handed on, and inner statements (LOCK-ORDER-4). */
void txn_count_lock_steps(struct txn *txn, uint32_t count);
/* Releases the locks of rows that were read and rejected (packed u64 hashes), without waiting. */
void txn_unlock_rows(struct txn *txn, uint16_t shard, uint32_t table_id, struct slice key_hashes);
/* (fiber) Called, if has_unlocked is set, before a request to `shard` that may wait for a lock.
 * Waits until the other shards have carried out the transaction's UNLOCKs. A late one would leave
 * locks that are out of order, and the wait could close a cycle with them (X15). */
MUST_USE enum status txn_confirm_unlocks(struct txn *txn, uint16_t shard);
void txn_set_error(struct txn *txn, const struct txn_error *error);
/* Only a primary has uncommitted rows, so such a transaction never reads at a backup. */
static inline bool txn_reads_dirty(const struct txn *txn) {
    return txn->options.isolation == ISOLATION_READ_UNCOMMITTED;
}
static inline bool txn_is_autocommit(const struct txn *txn) {
    return txn->options.kind == TXN_AUTOCOMMIT;
}

#endif
