/* storage/txn/participant.h: transactions as one shard sees them: their requests, locks, versions
 * and outcome.
 *
 *   active -> committing -> (gone)                         one shard (X3)
 *   active -> preparing -> prepared -> completing -> (gone)  several shards
 *   active -> ending -> (gone)                             abort, deadlock, closed connection
 *
 *   - A transaction exists here from its first locking or writing request until its outcome is
 *     confirmed. Plain reads leave nothing behind.
 *   (PARTICIPANT-1) request_count counts its locking and writing requests; a gap or a repetition is
 *       refused (X2). A plain read is not counted: it names the count that it wants to find.
 *   (PARTICIPANT-2) One request of a transaction runs at a time; later ones wait behind it, also
 *       while it is ready and has not run: `queued` has something only behind one in `suspended`.
 *   (PARTICIPANT-3) A request that meets a lock or a prepared row after it has found something
 *       answers what it found, with `more`; only one that found nothing yet waits. So nothing half
 *       done waits, save what must be one step (T8): that runs again from the start.
 *   - From append to confirmation a commit is a prepared row (T6); locks go when it becomes
 *     visible.
 *   (PARTICIPANT-4) The statement number of a pending version is the number of the request that
 *       wrote it, so that a refused request undoes itself alone; txn->statements says which request
 *       began which statement (X9).
 *   (PARTICIPANT-5) A large undo takes several steps, and the SQL daemon does not wait for it. So
 *       every later request of the transaction, plain reads included, waits until it is complete.
 *       A ROLL_BACK is counted when it arrives and extends an undo that is under way.
 */
#ifndef STORAGE_TXN_PARTICIPANT_H
#define STORAGE_TXN_PARTICIPANT_H

#include "base/deadline.h"
#include "base/map.h"
#include "storage/log/record.h"
#include "storage/replica/leader_check.h"
#include "storage/rows/request_queue.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct orphan;
struct chain;

/* The order matters: a state from TXN_COMMITTING on can no longer be aborted by this shard alone.
 * docs/internals/life-of-a-commit.md describes each wait, its bound, and how to observe it. */
enum transaction_state {
    TXN_ACTIVE,             /* runs requests; no COMMIT or PREPARE has been accepted */
    TXN_AWAIT_TIMESTAMP,    /* waits for a value of the system shard's snapshot counter (T4) */
    TXN_AWAIT_LOG_SPACE,    /* waits because the redo buffer is full */
    TXN_AWAIT_NEXT_TURN,    /* is long, and yields between two of its PART records */
    TXN_AWAIT_BACKUPS,      /* is long, and has logged too far ahead of the replicas */
    TXN_AWAIT_LEADER_CHECK, /* wrote nothing, so its commit needs only a leader check (X6) */
    TXN_COMMITTING,         /* waits until the replicas have confirmed its COMMIT record */
    TXN_PREPARING,          /* waits until the replicas have confirmed its PREPARE record */
    TXN_PREPARED,           /* has a confirmed PREPARE record, and waits for the outcome */
    TXN_COMPLETING,         /* waits until the replicas have confirmed its COMPLETE record */
    TXN_STAMPING,           /* is decided; timestamps or removes its versions, then unlocks */
};

struct txn_statement {
    uint32_t statement_number;
    uint32_t first_request;
};
/* The lock that a request of the transaction has last waited for (participant_key.c). */
struct awaited_lock {
    struct lock_name name;
    enum lock_mode mode;
    uint32_t request_number; /* 0: there is none that may be given back */
    bool is_for_ending;      /* its holders were ending, so their clients have seen no conflict */
};
struct shard_txn {
    struct machine machine; /* enum transaction_state */
    struct list_link link;  /* in participants->transactions, by age */
    struct shard_txn *next_hash;
    struct writer_id id;
    uint32_t slot; /* writer and lock owner; WRITER_NONE: only its record is here */
    uint16_t daemon_node;
    uint32_t request_count; /* PARTICIPANT-1 */
    uint32_t undo_from; /* the first request whose writes are being undone; 0: no undo is running */
    struct txn_statement *statements; /* (PARTICIPANT-4), rising */
    uint32_t statement_count, statement_capacity;
    struct txn_statement statements_inline[4];
    uint32_t *tables; /* that it wrote to, by id (V3) */
    uint32_t table_count, table_capacity;
    uint32_t tables_inline[4];
    uint64_t floor;
    uint64_t timestamp;                    /* own one; of the commit once it is decided */
    uint64_t position;                     /* of its prepare record */
    struct slice prepare_record;           /* PREPARED: what the log holds, in its arena */
    struct chain *chain;                   /* PREPARED: the parts before it; NULL: there are none */
    struct fragment_written_cursor logged; /* FLOOR: what its parts hold already */
    uint32_t locks_logged;                 /* the same of its locks: see lock_held_next */
    uint32_t ranges_logged;                /* and of its ranges */
    uint32_t restored_count; /* PREPARED, on a new primary: parts whose versions and locks it has */
    uint64_t chain_first;    /* position of its first part; 0: none was appended */
    uint16_t first_shard;
    struct slice participant_list; /* packed u16, of the first shard; in its arena */
    bool is_for_prepare;           /* FLOOR: which of the two was asked for */
    struct message_header reply;   /* of the request whose answer waits */
    uint8_t reply_kind;            /* WRITTEN, DONE, PREPARED; 0: nobody asked */
    struct written reply_written;  /* WRITTEN: matched and changed */
    struct log_waiter waiter;
    uint64_t gate;          /* hash of the last gate that it waited for (RANGE-LOCK-2); 0: none */
    uint64_t gate_since_us; /* since when its request waits for gates, one after the other */
    uint8_t met_range;      /* enum met_range: the last range that its current request has met */
    uint64_t lookup_lock_count; /* locks that its shared look-ups of primary keys have taken */
    struct awaited_lock awaited;
    struct request *suspended;               /* PARTICIPANT-2: waits, or is ready */
    struct list queued;                      /* PARTICIPANT-2: requests behind it */
    struct list waiters;                     /* requests of others that wait for its outcome */
    struct list_link work_link;              /* FLOOR: floor_*, log_room; STAMPING: stamping */
    struct leader_check_waiter leader_check; /* PROVING */
    struct deadline finish_deadline;         /* PREPARED: when the coordinator asks (X4, T8) */
    uint64_t prepared_us;
    struct slice branch; /* PREPARED: the name of the branch that it is; in its arena. Or empty */
    struct slice branch_owner; /* the account that prepared the branch; in its arena */
    uint8_t branch_state;      /* enum branch_state */
    bool is_daemon_gone;       /* closed connection or ended incarnation (X4) */
    bool is_awaited;           /* it was open when the last round of SCHEMA_AWAIT began */
    struct orphan *orphan;     /* the coordinator's work on it */
    struct arena transaction_arena;
};

/* See branch.h. */
enum branch_state { BRANCH_OPEN, BRANCH_WHOLE, BRANCH_DECIDED };

/* What the detector of deadlocks hears of this shard (wait_report.h). */
struct wait_report {
    uint64_t at_us;         /* of the next step; UINT64_MAX: no transaction waits for a lock */
    uint64_t refresh_at_us; /* the first round from then on sends unchanged lists again */
    uint32_t refresh_count;
    bool is_refresh;     /* the round that is under way does so */
    uint32_t group;      /* where the round goes on */
    uint32_t sent_count; /* groups whose last list was not empty */
    uint64_t *hashes;    /* of each group's last list; 0: it was empty */
};

struct participants {
    struct pool pool;
    struct map by_hash; /* hash of id -> chain */
    struct shard_txn **by_slot;
    uint32_t slot_count_max; /* the writer slots grow up to this */
    struct list transactions;
    struct list floor_asked, floor_next; /* wait for a fresh C: asked for, to be asked for */
    struct list log_room;                /* have their floor, redo is full */
    struct list stamping;                /* with work left */
    struct list memory_waiting;          /* requests that found none while some is being freed */
    uint64_t memory_used_bytes;          /* when the last of them came: they try again below it */
    struct request_queue requests;
    struct deadline_heap finish_deadlines;
    uint32_t leaving_first; /* slots of a former primary's unfinished transactions, by next_free */
    uint32_t leaving_committed; /* of them; PARTICIPANT-REPLICA-2 */
    uint32_t work_left;         /* rows of work in this step */
    bool is_tired;              /* the step's work is done: the rest waits for the turn's end */
    uint64_t floor_asked_us;    /* 0: not asked */
    uint64_t floor_ask_id;
    struct wait_report report;
    bool is_daemon_over; /* the last look: a transaction of a daemon that is gone has left since */
    uint64_t commit_count, abort_count, wait_count; /* for store_describe */
};

struct participants *participants_open(struct shard *shard, uint32_t transaction_count_max);
void participants_close(struct participants *participants);

struct shard_txn *participant_find(const struct shard *shard, struct writer_id id);

/* READ, WRITE, CHANGE, ROLL_BACK, COMMIT, PREPARE, COMPLETE, ABORT: admitted ones. */
void participant_on_request(struct shard *shard, const struct message *message,
                            struct effects *out);
/* There are as many rows of work as a step may do. */
void participant_begin_step(struct shard *shard);
/* The turn's end: there is work to be done again. */
void participant_rest(struct shard *shard);
/* Everything that became ready: grants, time-outs, outcomes. Leaves the rest to the next step. */
void participant_run(struct shard *shard, struct effects *out);
/* The turn's work is done: if memory has become free, who waits for it tries again. */
void participant_on_freed(struct shard *shard);
/* A position was confirmed: WAITER_COMMIT, WAITER_PREPARE, WAITER_COMPLETE. */
void participant_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
/* A fresh C for those that asked (T4): FENCED with the id of the last FETCH. */
void participant_on_floor(struct shard *shard, const struct message *message, struct effects *out);
/* As many of those that wait for room in the log as it takes now. */
void participant_log_waiting(struct shard *shard, struct effects *out);
/* A confirm round ended: for transactions that wrote nowhere, too (X6). */
void participant_on_round(struct shard *shard, struct effects *out);
/* The outcome of a prepared transaction is known (X3, X4): timestamp 0 is an abort. */
void participant_complete(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                          struct effects *out);
/* Ends an unprepared one by decision of this shard (X10): waiting requests get `status`. */
void participant_end(struct shard *shard, struct shard_txn *txn, enum status status,
                     struct effects *out);
/* An undecided prepare as a replica keeps it: its record, no slot. BUSY: too many. */
MUST_USE enum status participant_apply_prepare(struct shard *shard, const struct record *record,
                                               struct slice bytes);
/* Its outcome came by the log: the rows get it, or not. */
MUST_USE enum status participant_apply_complete(struct shard *shard, struct shard_txn *txn,
                                                uint64_t timestamp, uint64_t position);
/* Undecided prepares whose records are applied (D4), `count_out` of them, in `arena`. */
struct writer_id *participant_prepared(const struct shard *shard, struct arena *arena,
                                       uint32_t *count_out);
/* The PREPARED item of one of them; nothing when it has been decided meanwhile. */
void participant_item(const struct shard *shard, struct writer_id id, struct buffer *items);
/* Its daemon has ended what the mark passes: what is open of it here was begun by a request that
 * came late. */
void participant_on_low_watermark(struct shard *shard, const struct low_watermark *low_watermark,
                                  struct effects *out);
/* The connection of a SQL daemon is closed, or its incarnation ended: unprepared ones go (X10). */
void participant_on_daemon_gone(struct shard *shard, uint32_t incarnation, struct effects *out);
/* Whether one of a daemon that is gone has left since the last call: its incarnation may be over
 * here (X5). */
bool participant_take_daemon_over(struct shard *shard);
/* Whether a transaction of that daemon is open here. */
bool participant_has_daemon(const struct shard *shard, uint32_t incarnation);
/* SCHEMA_AWAIT: those that are open now are awaited; whether one of them has written to the table
 * and is still there. */
void participant_await(struct shard *shard);
bool participant_has_awaited(const struct shard *shard, uint32_t table_id);
/* A replica whose rows are given up: forgets its prepared ones. */
void participant_forget(struct shard *shard);
/* This replica stops being primary: unconfirmed work goes, prepared ones stay as records. */
void participant_step_down(struct shard *shard, struct effects *out);
/* Some of what was unfinished then is taken back; whether all of it is. */
void participant_leave(struct shard *shard);
bool participant_has_left(const struct shard *shard);
/* A new primary: prepared records get slots, pending versions and locks again (X6). END: there are
 * more, call again; FULL, BUSY: the same, when there is room. */
MUST_USE enum status participant_take_over(struct shard *shard);
uint64_t participant_deadline(const struct shard *shard);
void participant_on_deadline(struct shard *shard, struct effects *out);
/* The turn's end: asks for a fresh C for those that wait for one (T4). */
void participant_turn_end(struct shard *shard, struct effects *out);
/* Asks the coordinator to look at it no later than then. */
void participant_finish_by(struct shard *shard, struct shard_txn *txn, uint64_t at_us);

#endif
