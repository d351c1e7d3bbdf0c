/* cluster/txn/txn.h: the SQL daemon's state of a transaction, for the files inside cluster/.
 *
 *   (TXN-1) shards[] lists the shards to which the transaction has sent locking or writing
 *       requests. Each entry has the shard's term at the first request (X1) and the number of
 *       requests (X2). Non-locking reads add no entry.
 *   (TXN-2) The transaction gets its number with its first locking or writing request. The number
 *       is 0 until then.
 *   (TXN-3) One SQL statement may use several internal statement numbers. Its reads and its first
 *       batch of writes carry the first, and each later batch carries a higher one. So a shard can
 *       undo either a single failed batch or the whole statement (X9).
 */
#ifndef CLUSTER_TXN_TXN_H
#define CLUSTER_TXN_TXN_H

#include "cluster/expiry/private.h"
#include "cluster/rpc/route.h"
#include "cluster/rpc/rpc.h"
#include "cluster/txn/claim.h"
#include "cluster/txn/low_watermark.h"
#include "cluster/txn/risk_private.h"
#include "cluster/txn/row_cache.h"
#include "cluster/txn/snapshot.h"
#include "cluster/txn/work.h"
#include "cluster/txn_options.h"
#include "cluster/write.h"
#include "wire/annotation.h"

struct temp_tables;
struct txn_charge;

/* Statements and requests have 32-bit numbers. A transaction that reaches this number, for instance
 * in a stored procedure's endless loop, is rolled back. The numbers above it have special meanings.
 */
#define TXN_NUMBER_END (UINT32_MAX - 2)

enum txn_phase {
    TXN_PHASE_OPEN,
    /* An autocommit write has committed the transaction with its own request. */
    TXN_PHASE_COMMITTED,
    /* The transaction has certainly aborted, and a committer is telling its shards. */
    TXN_PHASE_GONE,
    TXN_PHASE_UNKNOWN, /* An autocommit write may or may not have committed the transaction. */
};

/* The way in which the current statement orders its locks. lock_order.c has the state diagram. */
enum lock_order {
    LOCK_ORDER_BATCHED, /* The statement locks in batches, and waits when it meets a lock. */
    /* The statement has kept InnoDB's lock order so far. It may switch to locking in batches
     * without waiting (LOCK_ORDER_OPTIMISTIC). */
    LOCK_ORDER_RESTARTABLE,
    LOCK_ORDER_ROW_BY_ROW, /* The statement has restarted, and locks one row at a time. */
    LOCK_ORDER_OPTIMISTIC, /* The statement locks in batches, and does not wait. */
    LOCK_ORDER_CONFLICTED, /* The statement would have had to wait, and must restart. */
};

struct txn_shard {
    uint16_t shard;
    uint32_t term;
    uint32_t request_count;
    /* The number of locking and writing requests, less those that were refused because their
     * buckets have moved (REROUTE-1). */
    uint32_t effective_count;
    uint32_t write_statement; /* The internal statement number of the last write to this shard. */
    /* The number that tags the locks of the last locking request to this shard, so that they can be
     * released together after a conflict. It is 0 if that request was allowed to wait (X15). */
    uint32_t lock_round;
    /* A Bloom filter of the tables whose rows the transaction has written in this shard. Each table
     * sets its txn_table_bit (INDEX-LOOKUP-3). */
    uint64_t written_tables;
    uint32_t deferred_bytes_left; /* What the shard's last reply still allows (DEFERRED-WRITE-2). */
    /* The last request to this shard was an UNLOCK, so the shard may still hold those locks. */
    bool has_unconfirmed_unlock;
    bool has_written;
    bool is_answered; /* The shard has accepted at least one request of the transaction. */
    /* A request of a killed statement may still wait in the shard. The next ROLL_BACK cancels it.
     */
    bool is_waiting;
    struct claim *claim; /* If it is NULL, a new term of the shard aborts the transaction (X1). */
};

#define TXN_OUTER_STATEMENTS_MAX 8 /* A statement at a greater depth settles nothing. */

struct txn {
    struct list_link link;      /* In cluster->txns or cluster->free_txns. */
    struct list_link live_link; /* In snapshots->live while the transaction has a snapshot. */
    struct cluster *cluster;
    struct waiter *waiter;
    struct txn_options options;
    enum txn_phase phase;
    uint64_t opened_us;
    uint32_t aborted_commit_count; /* The calls of txn_begin_again. */
    /* The daemon's registration number when the transaction began. It changes if the daemon is
     * declared dead, and the transaction must then abort. */
    uint32_t incarnation;
    struct annotation annotation;           /* Only COMMIT and PREPARE messages can carry it. */
    struct watermark_entry watermark_entry; /* Holds the transaction's number (TXN-2). */
    bool predates_binlog; /* It has written a table with expressions without a binlog (S3a). */
    uint64_t snapshot, fence;
    /* The newest dictionary version at the time when the snapshot was requested. */
    uint32_t snapshot_schema;
    /* The transaction reads each table by its definition at the snapshot (cluster/kept/kept.h). */
    bool is_kept;
    bool passes_freeze; /* See txn_pass_freeze. */
    enum expired_rows expired;
    struct txn_times times;
    uint64_t rows_written; /* The number of rows written in all shards, even if undone. */
    /* The serial number of the MAP_DEFAULT that was the newest at the first write, or 0 before that
     * (INDEX-LOOKUP-7). */
    uint64_t written_map_serial;
    /* The table and the statement of the last txn_report_violation. */
    uint64_t violated_table_id;
    uint32_t violating_statement;
    struct pending_snapshot pending_snapshot;
    /* The last internal statement number used, and the first of the current statement (TXN-3). */
    uint32_t statement, statement_first;
    /* The first numbers of the statements in which the current one is nested, outermost first. */
    uint32_t outer_statements[TXN_OUTER_STATEMENTS_MAX], nesting_depth;
    uint32_t newest_savepoint, previous_savepoint; /* 0 if there is none */
    uint32_t settled_from, settled_below; /* The range of statements that settled.c has found. */
    struct list scans;                    /* Its open scans of shards. */
    /* A batch of writes has already used the number statement_first, so the next batch needs a new
     * internal statement number. */
    bool has_batch;
    /* The number that tags the locks taken since txn_begin_attempt, so that txn_undo_attempt can
     * release them together. It is 0 outside such an attempt. */
    uint32_t attempt_round;
    /* The savepoint at txn_begin_attempt, to which txn_undo_attempt rolls back. */
    uint32_t attempt_savepoint;
    bool omits_lost;    /* See READS_SALVAGE. */
    bool reads_lock;    /* Reads without a locking clause take shared locks (txn_set_reads). */
    bool reads_nearest; /* The current statement may read from this zone (txn_read_nearest). */
    /* The transaction has sent a request outside such a statement, or has locked or written. */
    bool has_seen_newest;
    /* The last number that was used for a round of tentative locks. Such locks are requested in
     * parallel without waiting, and are released again if one of them meets a conflict (X15). */
    uint32_t lock_round_last;
    bool has_unlocked;       /* Some shard may have has_unconfirmed_unlock set. */
    uint64_t written_tables; /* bit id % 64 for each table that txn_write has written */
    enum lock_order lock_order;
    /* The number that tags all locks of a statement that locks in batches without waiting, so that
     * a restart can release them together. It is 0 if there was no such statement (LOCK-ORDER-1).
     */
    uint32_t optimistic_round;
    /* Counts the statement's locked rows and nested statements. Above a limit, the statement gives
     * up InnoDB's lock order to save round trips (LOCK-ORDER-4). */
    uint32_t lock_order_steps;
    /* The shards to which the transaction has sent locking or writing requests (TXN-1). It points
     * to shards_inline until that is too small. */
    struct txn_shard *shards;
    uint32_t shard_count, shard_capacity;
    struct txn_shard shards_inline[4];
    /* The number of READ requests sent, and the total size of the rows received. */
    uint64_t read_count, read_bytes;
    /* The XID of an XA branch (X13), in txn_arena. It is empty for other transactions. */
    struct slice branch;
    struct slice branch_owner; /* The account that prepared the XA branch, in txn_arena. */
    uint16_t branch_shard;     /* The shard that records the outcome of the XA branch. */
    struct txn_error error;
    struct txn_risk risk;
    struct row_cache row_cache;
    struct txn_claims claims;
    struct txn_charge *charges; /* Its writes to databases with a quota. */
    /* The session's temporary tables if the transaction has written to one, and otherwise NULL. */
    struct temp_tables *temp_tables;
    struct arena txn_arena; /* It keeps a chunk of memory when the struct is reused. */
};

/* Returns the transaction's entry for a shard, or NULL if it has neither locked nor written there.
 */
struct txn_shard *txn_shard_find(struct txn *txn, uint16_t shard);
static inline bool txn_shard_is_unused(const struct txn_shard *entry) {
    return entry->effective_count == 0;
}
/* Works like txn_shard_find, but also returns NULL if the shard has refused all requests. A
 * non-locking read of such a shard needs no transaction (REROUTE-1). */
static inline struct txn_shard *txn_shard_find_used(struct txn *txn, uint16_t shard) {
    struct txn_shard *entry = txn_shard_find(txn, shard);
    return entry == NULL || txn_shard_is_unused(entry) ? NULL : entry;
}
/* Returns whether no shard other than this one knows the transaction. */
static inline bool txn_is_only_in(const struct txn *txn, uint16_t shard) {
    return txn->shard_count == 0 || (txn->shard_count == 1 && txn->shards[0].shard == shard);
}
/* Returns whether the transaction's last write may also carry its commit. */
static inline bool txn_may_commit_with_write(const struct txn *txn) {
    return txn->options.kind == TXN_AUTOCOMMIT && txn->options.claim_source == NULL &&
           !risk_is_reached(&txn->risk, 0);
}
/* Records the bucket map by which the transaction's first write is routed. Call it before routing
 * any write. */
void txn_note_write_map(struct txn *txn);
/* Sends ABORT to one shard, without expecting a reply. */
void txn_send_abort(struct txn *txn, uint16_t shard);
/* Counts a new locking or writing request to a shard, and returns the shard's entry in *out. If the
 * shard's term has changed since the transaction's first request there, and the entry has no claim,
 * it rolls the transaction back and returns ABORTED (X1). It returns OLD_MAP if the shard has
 * retired. */
MUST_USE enum status txn_shard_touch(struct txn *txn, uint16_t shard, struct txn_shard **out);
/* Lets the transactions that began in `term` of the shard continue in the next term, because the
 * primary has handed them over (E2). */
void txns_follow_hand_over(struct cluster *cluster, uint16_t shard, uint32_t term);
/* Counts a write request like txn_shard_touch, and records its statement number for txn_undo_from.
 */
MUST_USE enum status txn_shard_write(struct txn *txn, uint16_t shard, uint32_t statement,
                                     struct txn_shard **out);
static inline uint64_t txn_table_bit(const struct table *table) {
    return UINT64_C(1) << table->definition->id % 64;
}
/* Returns the weight by which a deadlock's victim is chosen (X10). As in InnoDB it counts the rows
 * that the transaction has written, and holding locks at all counts as one more. */
static inline uint32_t txn_weight(const struct txn *txn) {
    bool holds_locks = false;
    for (uint32_t i = 0; i < txn->shard_count && !holds_locks; i++)
        holds_locks = txn->shards[i].is_answered;
    return (uint32_t)MIN(txn->rows_written + holds_locks, (uint64_t)INT32_MAX);
}
/* Takes a snapshot unless the transaction has one, and suspends the fiber until it arrives. */
MUST_USE enum status txn_need_snapshot(struct txn *txn);
/* Describes a request that was refused or lost. */
struct txn_refusal {
    const struct rpc *rpc;
    enum status status; /* The status of the reply, or UNAVAILABLE if the request was lost. */
    /* The request locks or writes. Such requests are numbered, so that the shard can detect a lost
     * one (X2). */
    bool is_counted;
};
/* Decides what happens after a request was refused or lost. Returns OK, after a short wait, if the
 * caller should send it again. Any other status is the statement's error, and the transaction has
 * been rolled back if the refusal requires that. *since_us limits the total time of the retries,
 * and must be 0 at the first call. */
MUST_USE enum status txn_on_refusal(struct txn *txn, const struct txn_refusal *refusal,
                                    uint64_t *since_us);
/* Rolls the transaction back in all its shards, without waiting and without freeing it. */
void txn_abandon(struct txn *txn);
/* Finds out whether a write request that also carried the commit (COMMIT_AFTER) has committed,
 * after its reply was lost or was a refusal (X7). Returns OK with the row counts of the lost reply,
 * ABORTED, or UNKNOWN_OUTCOME. */
MUST_USE enum status txn_resolve_autocommit(struct txn *txn, uint16_t shard,
                                            struct change_result *rows_out);
/* Lets an autocommit statement run again under a new transaction number, after the commit that came
 * with its writes has aborted (X8). Returns OK, or ends the transaction and returns ABORTED if the
 * system shard has been unavailable, or commits have aborted, for as long as a request waits. */
MUST_USE enum status txn_begin_again(struct txn *txn);
/* Tries to abort a write request that also carried the commit (COMMIT_AFTER), after its statement
 * was killed. Returns CANCELLED if it has aborted, OK if it had already committed, or
 * UNKNOWN_OUTCOME. */
MUST_USE enum status txn_cancel_autocommit(struct txn *txn, uint16_t shard,
                                           struct change_result *rows_out);
/* Records that a request of a killed statement may still wait for a lock in this shard. */
void txn_note_waiting(struct txn *txn, uint16_t shard);
/* Abandons the RPC of a locking or writing request. If it is still in flight, the next undo cancels
 * it in the shard. */
void txn_forget_rpc(struct txn *txn, struct rpc *rpc);
/* Finishes an autocommit transaction after its write request, which also carried the commit, has
 * succeeded. The write began at `since_us`. */
void txn_committed_with_write(struct txn *txn, uint64_t since_us);
/* Commits an autocommit transaction whose last request to each shard is a WRITE that is counted but
 * not sent (X24). `writes` is parallel to txn->shards, and is zero for a shard that has only locks.
 * Returns OK or UNKNOWN_OUTCOME. After ABORTED the transaction is still open but holds nothing, as
 * txn_begin_again requires. */
MUST_USE enum status txn_commit_with_writes(struct txn *txn, const struct message *writes,
                                            struct change_result *rows_out);
/* Makes an addressed message the WRITE that `from` describes. */
static inline void txn_copy_write(const struct message *from, struct message *to) {
    to->header.kind = MESSAGE_WRITE;
    to->header.scheduling = from->header.scheduling;
    to->header.schema_version = from->header.schema_version;
    to->header.map_version = from->header.map_version;
    to->write = from->write;
}
/* Notes a write that would lack values or settings if a binlog began before its commit (S3a). */
void txn_note_expressions(struct txn *txn, const struct table *table);
/* Returns OLD_SCHEMA if ALTER TABLE is copying the table. Its rows may then be read, but neither
 * locked nor written, and the statement must wait for the new table. */
MUST_USE static inline enum status txn_check_writable(const struct txn *txn,
                                                      const struct table *table) {
    bool is_frozen = (table->definition->options & TABLE_FROZEN) != 0;
    return is_frozen && !txn->passes_freeze ? STATUS_OLD_SCHEMA : STATUS_OK;
}
/* A backup stores expired rows too, because the binlog after its snapshot deletes them. */
static inline bool txn_hides_expired(const struct txn *txn, const struct table *table) {
    return table_expires(table->definition) && txn->expired == EXPIRED_HIDDEN && !txn->is_kept;
}
/* Works like txn_write, but any stored row holds its keys, even if it has expired. */
MUST_USE enum status txn_write_stored(struct txn *txn, const struct write_spec *spec,
                                      struct arena *arena);
/* Assigns the internal statement number for the statement's next batch of writes (TXN-3). */
uint32_t txn_next_batch(struct txn *txn);
/* Returns a lower bound of the internal statement numbers of all future writes. */
static inline uint32_t txn_coming_batch(const struct txn *txn) {
    return txn->has_batch ? txn->statement + 1 : txn->statement_first;
}
/* Updates the range of settled statements, which the next writes tell their shards (SETTLED-2). */
void txn_settle_statements(struct txn *txn);
/* Undoes all writes from this internal statement number on. It does not wait for the shards. */
void txn_undo_from(struct txn *txn, uint32_t statement);
/* Returns the number that tags the locks of an ordinary request. It is normally 0, which means no
 * tag and lets the request wait. While the statement locks in batches without waiting, it is the
 * one number that tags all its locks (LOCK-ORDER-1). */
static inline uint32_t txn_lock_round(const struct txn *txn) {
    return txn->lock_order >= LOCK_ORDER_OPTIMISTIC ? txn->optimistic_round : 0;
}
/* Returns a new number to tag a set of locks that are requested in parallel without waiting, and
 * are released together after a conflict (X15). A statement that takes all its locks in that way
 * keeps its single number. */
static inline uint32_t txn_next_lock_round(struct txn *txn) {
    if (txn_lock_round(txn) != 0) return txn->optimistic_round;
    if (++txn->lock_round_last == 0) txn->lock_round_last = 1;
    return txn->lock_round_last;
}
/* Releases all locks that are tagged with the number `lock_round`, in all shards and without
 * waiting. The caller must have undone the writes that were made under these locks. */
void txn_retract_locks(struct txn *txn, uint32_t lock_round);
/* Checks whether the statement may wait for a lock that one of its non-waiting requests has met.
 * Returns LOCK_TIMEOUT if the statement was locking in batches, and must instead restart to lock
 * row by row. */
MUST_USE enum status txn_admit_wait(struct txn *txn);
/* Counts rows that locking scans have returned, and nested statements. Above a limit, the statement
 * gives up InnoDB's lock order and locks in batches, to bound its round trips (LOCK-ORDER-4). */
void txn_count_lock_steps(struct txn *txn, uint32_t count);
/* Releases the locks of rows that were read and rejected (packed u64 hashes), without waiting. */
void txn_unlock_rows(struct txn *txn, uint16_t shard, uint32_t table_id, struct slice key_hashes);
/* Waits until all shards other than `shard` have executed the transaction's UNLOCK messages. Call
 * it before a request that may wait for a lock, if has_unlocked is set. A late UNLOCK would leave
 * locks that are out of order, and the wait could form a deadlock with them (X15). */
MUST_USE enum status txn_confirm_unlocks(struct txn *txn, uint16_t shard);
void txn_set_error(struct txn *txn, const struct txn_error *error);
/* Returns whether the transaction reads uncommitted rows. Only a primary has those, so such a
 * transaction never reads from a backup. */
static inline bool txn_reads_dirty(const struct txn *txn) {
    return txn->options.isolation == ISOLATION_READ_UNCOMMITTED;
}

/* Counts a READ, WRITE or CHANGE request for the session's status variables and read floor. */
static inline void txn_count_request(struct txn *txn) {
    txn->has_seen_newest |= !txn->reads_nearest;
    if (txn->options.request_count != NULL) ++*txn->options.request_count;
}

/* These add a request to a shard, and examined rows, to txn_options.work. */
static inline void txn_note_request(struct txn *txn, uint16_t shard) {
    struct txn_work *work = txn->options.work;
    if (work == NULL) return;
    const uint32_t word = shard / 64u;
    const uint64_t bit = UINT64_C(1) << shard % 64;
    work->request_count++;
    work->shard_count += (work->shards[word] & bit) == 0;
    work->shards[word] |= bit;
    work->word_last = MAX(work->word_last, word);
}
static inline void txn_note_examined(struct txn *txn, uint64_t row_count) {
    if (txn->options.work != NULL) txn->options.work->examined_count += row_count;
}

/* A shard serves a short request in one step, so larger reads and writes begin as long. */
enum { SHORT_READ_KEYS_MAX = 1000, SHORT_WRITE_ROWS_MAX = 256, SHORT_WRITE_BYTES_MAX = 256 * KIB };
/* Classifies a statement that is about to use `count` keys or rows of a table (WAIT-9, WAIT-10). */
static inline void txn_classify(const struct txn *txn, uint32_t count, uint32_t short_count_max) {
    if (count > short_count_max)
        waiter_make_long(txn->waiter);
    else if (txn->options.is_of_client)
        waiter_note_table_use(txn->waiter);
}
/* The limits of one request, and of all unanswered ones, while txn_sends_small holds. */
enum { SMALL_REQUEST_OPS = 64, SMALL_REQUEST_BYTES = 32 * KIB, SMALL_WINDOW_BYTES = 128 * KIB };
/* Returns whether the statement is long work that could delay clients (WRITE-16). */
static inline bool txn_sends_small(const struct txn *txn) {
    return waiter_is_long(txn->waiter) && scheduler_is_contended(&txn->waiter->queue->scheduler);
}
/* Returns the enum request_scheduling for the transaction's next request. */
uint8_t txn_scheduling(const struct txn *txn);

#endif
