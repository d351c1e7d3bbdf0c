/* storage/txn/run.h: what the participant's files share: one request being run. */
#ifndef STORAGE_TXN_RUN_H
#define STORAGE_TXN_RUN_H

#include "storage/log/redo.h"
#include "storage/replica/leader_check.h"
#include "storage/replica/replica.h"
#include "storage/state/message.h"
#include "storage/txn/participant.h"

/* Transactions of a shard at a time. Those that wait for a lock count too, so there must be room
 * for a queue of all connections. The slots start few and double as they are needed. */
#define TXN_COUNT_MAX      131072
#define TXN_SLOT_DOUBLINGS 7
static_assert(TXN_COUNT_MAX > CONNECTIONS_MAX, "a queue on one row leaves slots for other rows");

#define TXN_LOCK_WAIT_MS 50000 /* of a request that names none: MySQL's default */

/* One request, run for the first time (request NULL) or again. */
struct run {
    struct shard *shard;
    const struct message *message;
    struct request *request;
    struct effects *out;
    struct shard_txn *txn; /* its own, once entered */
    bool has_tombstone;    /* a WRITE has locked the key of a deletion in this run */
};

/* What a handler says: done (answered, or its answer waits elsewhere), or what it waits for. */
enum run_result {
    RUN_DONE,
    RUN_WAIT_LOCK,        /* txn's lock request is queued */
    RUN_WAIT_OUTCOME,     /* of the transaction in `waits_for` */
    RUN_WAIT_TRANSACTION, /* PARTICIPANT-2 */
    RUN_WAIT_MEMORY,      /* what others have given up is being freed */
    RUN_AGAIN,            /* there is more work than a step may do: goes on in the next one */
};
struct run_end {
    enum run_result result;
    uint32_t waits_for; /* slot */
};
static inline struct run_end run_done(void) { return (struct run_end){RUN_DONE, WRITER_NONE}; }

/* Above all that was served here (T3): for the step that appends the record (T7). */
uint64_t txn_draw_timestamp(struct shard *shard, const struct shard_txn *txn);

/* Returns whether a COMMIT or PREPARE was accepted, but its record is not appended yet. */
static inline bool txn_awaits_append(const struct shard_txn *txn) {
    return txn->machine.state >= TXN_AWAIT_TIMESTAMP && txn->machine.state <= TXN_AWAIT_BACKUPS;
}

struct run_end participant_read(struct run *run);
struct run_end participant_write(struct run *run);
struct run_end participant_change(struct run *run);
struct run_end participant_on_unlock(struct run *run);
struct run_end participant_on_commit(struct run *run);
struct run_end participant_on_prepare(struct run *run);
struct run_end participant_on_complete(struct run *run);
struct run_end participant_on_abort(struct run *run);

/* What the fields that all counted requests begin with say. */
struct txn_request {
    struct writer_id id;
    uint32_t request_number, statement_number;
    uint32_t lock_round; /* 0: its locks are final at once (X15) */
};
/* Finds or begins the transaction of a counted request and counts it (PARTICIPANT-1); when it runs
 * again: its transaction as it was. OK; INVALID, ABORTED, WRONG_ORDER, BUSY: refuse. END: an
 * earlier request of it waits, wait behind that (PARTICIPANT-2). */
MUST_USE enum status txn_enter(struct run *run, const struct txn_request *request);
/* First request of this statement (PARTICIPANT-4); UINT32_MAX: it made none yet. */
uint32_t txn_statement_first(const struct shard_txn *txn, uint32_t statement_number);
/* Notes that it writes to the table (V3). */
void txn_note_table(struct shard_txn *txn, struct shard_table *table);
/* Undoes what this request has written so far: one request's work, as much as a step has done. */
void txn_undo_request(struct shard *shard, struct shard_txn *txn, uint32_t request_number);
/* One-shard commit of its writes; the answer to run->message goes when it survives. */
void participant_commit(struct run *run);
/* It was refused for memory and has undone itself: there may be some soon. */
bool txn_may_wait_for_memory(const struct run *run);
/* Without a slot. NULL: too many. */
struct shard_txn *txn_new(struct shard *shard, struct writer_id id);
MUST_USE enum status txn_give_slot(struct shard *shard, struct shard_txn *txn);
/* The longest change of one row that the log takes. */
size_t txn_op_bytes_max(const struct shard *shard);
/* The parts of it that are in the log lead nowhere. */
void txn_void_chain(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* Nobody waits for it, its slot has no versions and no locks. */
void txn_free(struct shard *shard, struct shard_txn *txn);
/* The answer that it owes, if any. */
void txn_reply(struct shard *shard, struct shard_txn *txn, enum status status, struct effects *out);
void txn_note_outcome(struct shard *shard, const struct shard_txn *txn, enum outcome_kind kind,
                      uint64_t timestamp);
/* Decided: no reader waits for it any more; what is left is done over some
 * steps (PARTICIPANT-END-1). */
void txn_stamp_begin(struct shard *shard, struct shard_txn *txn);
/* Some of that work, as many rows; true: the transaction is gone. */
bool txn_stamp(struct shard *shard, struct shard_txn *txn, uint32_t budget);
/* What one transaction may do of it beside others (PARTICIPANT-END-3). */
static inline uint32_t txn_stamp_share(const struct shard *shard) {
    return shard->store->step_rows / 4 + 1;
}
/* None of its requests waits or runs: the next one that queued runs (PARTICIPANT-2). */
void txn_run_queued(struct shard *shard, struct shard_txn *txn);
/* Refuses txn->suspended, which must be there, and cancels its wait for a lock. */
void txn_refuse_suspended(struct shard *shard, struct shard_txn *txn, enum status status,
                          struct effects *out);
/* A lock on a row for this transaction, as the request says. */
struct txn_lock {
    struct lock_name name;
    enum lock_mode mode;
    uint8_t wait_policy;
    uint32_t wait_ms;
};
enum lock_outcome txn_lock(struct run *run, const struct txn_lock *lock);
/* Predicts txn_lock for a request that must not wait, and changes nothing. Returns GRANTED,
 * REFUSED, or QUEUED if only decided transactions are in the way. `owner` may be
 * WRITER_NONE. */
enum lock_outcome txn_probe_lock(const struct shard *shard, uint32_t owner,
                                 const struct txn_lock *lock);

/* participant_key.c */

/* Weakens the lock of a read or a change, perhaps to LOCK_NONE, if its key is vacant. */
void txn_choose_search_lock(struct run *run, const struct shard_table *table,
                            const struct fragment_key *key, uint8_t read_flags,
                            struct txn_lock *lock_io);
/* Returns false if an insert needs the exclusive lock on its key. Otherwise it has asked for the
 * shared one, and the insert is a duplicate if *outcome_out is GRANTED. */
bool txn_lock_duplicate(struct run *run, const struct shard_table *table,
                        const struct fragment_key *key, const struct txn_lock *exclusive,
                        enum lock_outcome *outcome_out);
/* Undoes up to `budget` writes of this request and of later ones. Returns true if none is left. */
MUST_USE bool txn_undo_writes(struct shard *shard, struct shard_txn *txn, uint32_t request_number,
                              uint32_t budget);

/* participant_range.c (X12) */

/* A row that is written: whether its new entries may come where they belong. QUEUED: the
 * transaction waits for who has locked a range there, as for a row. */
struct txn_arrival {
    struct shard_table *table;
    struct slice key, row; /* as it will be */
    struct slice old_row;  /* as it is; empty: there is none */
    uint8_t wait_policy;
    uint32_t wait_ms;
};
enum lock_outcome txn_pass_ranges(struct run *run, const struct txn_arrival *arrival);
/* Whether another transaction's range stands for a shared lock on the row with this primary key
 * (RANGE-LOCK-6). If so, *gate_out is the lock to wait for. `owner` may be WRITER_NONE. */
bool txn_finds_row_covered(const struct run *run, uint32_t owner, const struct shard_table *table,
                           const struct fragment_key *key, struct lock_name *gate_out);
/* As txn_lock, for the row with this primary key. An exclusive lock first waits for the ranges that
 * cover the row. */
enum lock_outcome txn_lock_row(struct run *run, const struct shard_table *table,
                               const struct fragment_key *key, const struct txn_lock *lock);
/* It runs again, or anew: what it asked for to wait is given back. */
void txn_leave_gate(struct shard *shard, struct shard_txn *txn);

void participant_answer_done(struct run *run, struct writer_id id, enum status status,
                             uint64_t timestamp);

#endif
