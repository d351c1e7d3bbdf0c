/* storage/txn/participant.h: a shard's part in transactions: their requests, locks, pending row
 * versions and outcome.
 *
 *     active -> committing ---------------------------> stamping    single-shard commit (X3)
 *     active -> preparing -> prepared -> completing --> stamping    multi-shard commit
 *     active -----------------------------------------> stamping    abort
 *
 * Stamping writes the commit timestamp into the row versions, or removes them after an abort. A
 * transaction is known in a shard from its first locking or writing request until it has released
 * its locks. Non-locking reads leave no state. Readers treat a commit that is appended but not
 * confirmed as prepared (T6).
 *
 *   (PARTICIPANT-1) request_count counts the locking and writing requests, and the shard refuses a
 *       gap or a duplicate (X2). A non-locking read is not counted, but names the count that it
 *       expects.
 *   (PARTICIPANT-2) A transaction runs one request at a time. While one is in `suspended`, whether
 *       waiting or ready to run, later ones wait in `queued`. Otherwise `queued` is empty.
 *   (PARTICIPANT-3) A request that meets a lock, a prepared row or a cold row after it has made
 *       progress returns a partial result with `more`. Only a request without progress waits, so no
 *       partial work is suspended, except that of a long read (T13) and of a CHANGE that waits
 *       for a quantum (PARTICIPANT-CHANGE-2). A read that must be one
 *       step (T8) discards its progress and restarts.
 *   (PARTICIPANT-4) The statement number of a pending version is the number of the request that
 *       wrote it, so that a failed request can undo only itself. txn->statements maps each SQL
 *       statement to its first request (X9).
 *   (PARTICIPANT-5) A large undo takes several steps, and the SQL daemon does not wait for it. So
 *       every later request of the transaction, non-locking reads included, waits until it is
 *       complete. A ROLL_BACK is counted when it arrives and extends an undo that is under way.
 *   (PARTICIPANT-6) An anonymous transaction has no id, so no message or record finds it, and a
 *       change of role does not affect it. It either finishes the rows of a decided transaction
 *       (participant_stamp.c), or restores a large one before a record names it (L14).
 */
#ifndef STORAGE_TXN_PARTICIPANT_H
#define STORAGE_TXN_PARTICIPANT_H

#include "base/deadline.h"
#include "base/map.h"
#include "storage/replica/leader_check.h"
#include "storage/rows/request_queue.h"
#include "storage/state/state.h"
#include "storage/txn/reclaim.h"
#include "wire/record.h"
#include "wire/step.h"

struct orphan;
struct chain;
struct bucket_use;
struct inheritance;
struct hot_keys;

/* The order matters: a state from TXN_COMMITTING on can no longer be aborted by this shard alone.
 * docs/internals/life-of-a-commit.md describes each wait, its bound, and how to observe it. */
enum transaction_state {
    TXN_ACTIVE,             /* runs requests; no COMMIT or PREPARE has been accepted */
    TXN_AWAIT_TIMESTAMP,    /* waits for a value of the system shard's snapshot counter (T4) */
    TXN_AWAIT_LOG_SPACE,    /* waits because the redo buffer is full */
    TXN_AWAIT_NEXT_TURN,    /* needs several log records, and yields between two of them */
    TXN_AWAIT_BACKUPS,      /* is far ahead of the replicas, or lacks a second one (R18) */
    TXN_AWAIT_LEADER_CHECK, /* wrote nothing; the backups only confirm the primary (X6) */
    TXN_COMMITTING,         /* waits until the replicas have confirmed its COMMIT record */
    TXN_PREPARING,          /* waits until the replicas have confirmed its PREPARE record */
    TXN_PREPARED,           /* has a confirmed PREPARE record, and waits for the outcome */
    TXN_COMPLETING,         /* waits until the replicas have confirmed its logged outcome */
    /* The outcome is final. The shard writes the commit timestamp into the transaction's row
     * versions, or removes them after an abort, and then releases its locks. */
    TXN_STAMPING,
};

struct txn_statement {
    uint32_t statement_number;
    uint32_t first_request;
};
/* How far the least advanced of the transactions that block a lock request has come. */
enum blocker_stage {
    BLOCKER_OPEN,       /* Its client may hold the lock for any time. */
    BLOCKER_COMMITTING, /* Its outcome is unknown here, but its client may have OK already (X3). */
    BLOCKER_DECIDED,    /* It has ended, and only this shard's cleanup still holds the lock. */
};
/* The lock that a request of the transaction has last waited for (participant_key.c). */
struct awaited_lock {
    struct lock_name name;
    enum lock_mode mode;
    /* The number of the request that waited. It is 0 once the request may no longer release the
     * lock early. */
    uint32_t request_number;
    enum blocker_stage blocker_stage; /* The stage when the wait began. */
    /* The transaction and the request of the uncommitted write whose index entry has led a scan to
     * the row (PARTICIPANT-ENTRY-3). entry_request_number is 0 in all other waits. */
    struct writer_id entry_writer;
    uint32_t entry_request_number;
};
/* The key for which a request waits. Only the reports to administrators read it. */
struct awaited_key {
    uint32_t table_id, index_id;
    struct slice key;
    /* These two describe a wait for a gate. The mode is LOCK_NONE if the key is to be added. */
    enum lock_mode mode;
    bool is_pending; /* The row has an implicit lock (RANGE-LOCK-7). */
};
/* The strongest mode that a transaction has requested in a table. It is shown as InnoDB's intention
 * lock, but excludes nothing. */
struct table_intention {
    uint32_t table_id;
    enum lock_mode mode;
};
/* A prepared XA branch's part of the branch_bytes of one table. */
struct branch_charge {
    struct branch_charge *next;
    uint32_t table_id;
    uint64_t bytes;
};
/* How far a transaction in several shards is through a lazy second phase (lazy_commit.h). */
enum laziness {
    LAZINESS_NONE,
    LAZINESS_ALLOWED,        /* Its PREPARE is lazy, but the record is not appended yet. */
    LAZINESS_AWAITS_OUTCOME, /* It is in participants->lazy. */
    LAZINESS_HAS_OUTCOME,    /* It is in participants->delayed. */
};
struct shard_txn {
    struct machine machine; /* enum transaction_state */
    struct list_link link;  /* in participants->transactions, oldest first */
    struct shard_txn *next_hash;
    struct writer_id id;
    /* Its index in the shard's tables of writers and of lock owners. It is WRITER_NONE on a backup
     * replica, which keeps row versions and locks only for a large transaction. */
    uint32_t slot;
    uint16_t daemon_node;
    uint8_t flow;           /* that of its latest long request (SCHEDULER-5) */
    uint32_t request_count; /* locking and writing requests received so far (PARTICIPANT-1) */
    uint32_t undo_from; /* the first request whose writes are being undone; 0: no undo is running */
    bool awaits_retry;  /* Its cleanup reads a damaged file again only at damage_retry_us. */
    struct txn_statement *statements; /* in ascending order (PARTICIPANT-4) */
    uint32_t statement_count, statement_capacity;
    struct txn_statement statements_inline[4];
    uint32_t *tables; /* ids of the tables that it has written to (V3) */
    uint32_t table_count, table_capacity;
    uint32_t tables_inline[4];
    uint64_t floor;
    /* In TXN_AWAIT_TIMESTAMP, the round that will supply the floor, and when the wait began. */
    uint64_t floor_round, floor_since_us;
    enum laziness laziness;
    bool has_partner;           /* A backup of this shard leads another participant (PAIRING-1). */
    uint64_t delayed_timestamp; /* the commit timestamp, in LAZINESS_HAS_OUTCOME */
    /* this shard's proposal, and later the commit timestamp (0 after an abort) */
    uint64_t timestamp;
    uint64_t position;           /* the position of its latest PART, COMMIT or PREPARE record */
    struct slice prepare_record; /* a copy of its PREPARE record, in its arena */
    /* the changes of a prepared transaction that needed several log records, or NULL */
    struct chain *chain;
    struct fragment_written_cursor logged; /* how many of its writes are already logged */
    bool is_before_logged; /* whether the before-image of its next write is logged too (S3) */
    bool is_inseparable;   /* whether its annotation has ANNOTATION_INSEPARABLE (S9) */
    uint16_t before_parts_logged; /* the number of that image's parts that are logged */
    struct slice annotation;      /* the part of its annotation that is not logged yet (S9) */
    uint32_t locks_logged; /* how many of its locks are logged, as a cursor for lock_held_next */
    /* how many of its range locks are logged, as a cursor for range_held_next */
    uint32_t ranges_logged;
    /* How many of its log records this replica has turned back into row versions and locks. */
    uint32_t restored_count;
    uint32_t restored_bytes;         /* the progress within the next one (STATE-ROWS-1) */
    struct lost_writes *lost_writes; /* in transaction_arena, or NULL (lost_write.h) */
    /* The log position of its first PART record, or 0. Only a transaction that is too long for one
     * record has such records. */
    uint64_t chain_first;
    uint64_t part_bytes, part_weight; /* the changes in its PART records */
    /* When it logged the first of them, and until when it waits after its PART_SEAL, or 0. */
    uint64_t chain_since_us, seal_until_us;
    /* The bytes of its PART records, times the number of its participants (S4d). */
    uint64_t binlog_charge;
    uint64_t binlog_wait_us;    /* since when its next part waits for the stream nodes, or 0 */
    uint64_t copy_wait_us;      /* since when its commit waits for a second replica, or 0 */
    uint16_t other_shard_count; /* its other participants; known only while there is a binlog */
    uint16_t first_shard;
    struct slice participant_list; /* all participants as packed u16; only the first shard has it */
    bool is_for_prepare;           /* whether the request was PREPARE and not COMMIT */
    /* Its COMMIT or PREPARE comes with its writes, so other shards may have prepared it already or
     * may not have locked its rows yet (X24). */
    bool ends_with_writes;
    /* The requests that cannot have failed unnoticed. These are the READs, whose replies the SQL
     * daemon has awaited, and the successful WRITEs of such a transaction (X24). */
    uint32_t checked_count;
    struct message_header reply; /* the header of the request whose reply is pending */
    /* MESSAGE_WRITTEN, MESSAGE_DONE or MESSAGE_PREPARED; 0 if no reply is pending */
    uint8_t reply_kind;
    struct written reply_written; /* the row counts for a pending WRITTEN reply */
    struct log_waiter waiter;
    struct wait_clock waits; /* how long the request with the pending reply has waited, by cause */
    /* The key of the gate lock that the transaction last requested, or 0. A transaction with range
     * locks holds one gate lock, and writers that its ranges block wait on it (RANGE-LOCK-2). */
    uint64_t gate;
    uint64_t gate_since_us; /* when the current request first waited for a range lock */
    /* enum met_range: the kind of range lock that the current request last met */
    uint8_t met_range;
    /* The row for which the current request has waited at the gate of an open transaction. */
    struct lock_name gated_row;
    struct awaited_lock awaited;
    struct awaited_key awaited_key;     /* Its key is valid while `suspended` waits for a lock. */
    struct table_intention *intentions; /* the most recently used one is last */
    uint32_t intention_count, intention_capacity;
    struct table_intention intentions_inline[4];
    struct store_account *account; /* NULL until this replica runs one of its requests (M5) */
    uint64_t charged_bytes;
    /* How far the repetitions of one WRITE have deleted old parts (PARTICIPANT-PARTS-4). */
    struct drain_cursor {
        uint64_t write_hash;
        uint32_t op, part;
    } drain;
    uint64_t opened_us;
    struct request *suspended; /* its request that waits or is ready to run (PARTICIPANT-2) */
    struct list queued;        /* its later requests, which wait for `suspended` (PARTICIPANT-2) */
    struct list waiters;       /* requests of other transactions that wait for its outcome */
    /* links it into the participants list for its state, such as `stamping` */
    struct list_link work_link;
    struct leader_check_waiter leader_check; /* queued in TXN_AWAIT_LEADER_CHECK */
    /* If the transaction is prepared, when the shard next asks the other participants for its
     * outcome (X4, T8). */
    struct deadline finish_deadline;
    uint64_t prepared_us;
    /* the XID if it is a prepared XA transaction (branch), and otherwise empty */
    struct slice branch;
    struct slice branch_owner; /* the account that prepared the XA branch; in transaction_arena */
    struct branch_charge *branch_charges; /* in transaction_arena */
    uint8_t branch_state;                 /* enum branch_state */
    bool is_daemon_gone;                  /* whether its SQL daemon is dead or disconnected (X4) */
    uint64_t ordinal; /* how many transactions the shard had opened before this one */
    /* the state of the inquiries about its outcome (orphan_resolver.c), or NULL */
    struct orphan *orphan;
    /* the state of the controller's change of the data dictionary (dictionary.c), or NULL */
    struct dictionary_txn *dictionary;
    /* The buckets in which it has locked rows. They are tracked only during a bucket move. */
    struct bucket_set *buckets;
    /* Set only if this is a proxy, which holds range locks that a transaction took in another shard
     * before their buckets moved here. A proxy is found only by slot (inherited_range.h). */
    struct inheritance *inheritance;
    struct txn_claim claim;
    struct arena transaction_arena;
};

/* The state of a prepared XA branch in its first shard, which logs the decision. DECIDED means that
 * XA COMMIT has arrived before all participants were known to be prepared. branch.h shows the
 * transitions. */
enum branch_state { BRANCH_OPEN, BRANCH_ALL_PREPARED, BRANCH_DECIDED };

/* The progress of this shard's reports to the deadlock detector (wait_report.h). */
struct wait_report {
    uint64_t at_us;         /* when the next report is due, or UINT64_MAX if no lock wait exists */
    uint64_t refresh_at_us; /* when the lists of lock waits are next sent even if unchanged */
    uint32_t refresh_count;
    bool is_refresh; /* whether the report in progress also sends unchanged lists of lock waits */
    /* Lock waits are reported in groups of transaction slots. This is the group at which the report
     * in progress continues. */
    uint32_t group;
    /* the number of groups of transaction slots whose last report had lock waits */
    uint32_t sent_count;
    /* For each group of transaction slots, the hash of the lock waits last reported, or 0 if there
     * were none. */
    uint64_t *hashes;
};

struct participants {
    struct pool pool;
    struct map by_hash; /* maps the hash of a transaction id to a chain linked by next_hash */
    struct shard_txn **by_slot;
    uint32_t slot_count_max; /* the limit to which the writer slots may grow */
    struct list transactions;
    uint64_t opened_count;
    struct list awaiting_floor; /* the commits in TXN_AWAIT_TIMESTAMP, oldest first */
    /* The lazy commits that wait for their outcome, and those whose outcome is known and must be
     * logged by delayed_until_us (lazy_commit.h). */
    struct list lazy, delayed;
    uint64_t delayed_until_us;
    /* Commits that wait to append their next log record. */
    struct list awaiting_log;
    uint64_t commit_retry_us; /* when those that wait for other daemons try again, or 0 */
    /* The large records of the current round, and the position of the last one (M2). */
    uint64_t round_bytes, round_position;
    struct list stamping; /* decided transactions whose row versions and locks need more cleanup */
    /* When a cleanup that has met a damaged file tries again, and when a cleanup or a restoring
     * that waits for memory does. 0 means that none waits. */
    uint64_t damage_retry_us, eviction_retry_us;
    struct list entry_waiting;  /* lock waits that an undo may end (PARTICIPANT-ENTRY-3) */
    struct list memory_waiting; /* requests that wait for memory which is being freed */
    /* The requests in memory_waiting are retried when the used memory falls below
     * memory_used_bytes, or when compaction has made room, but not before memory_retry_us. */
    uint64_t memory_used_bytes, memory_room_count, memory_retry_us;
    struct list disk_waiting[WORK_CLASS_COUNT]; /* see request_await_blocks */
    struct list held;              /* requests that wait for the transfer of a bucket to finish */
    struct bucket_use *bucket_use; /* which buckets are in use; NULL except during a move (E5) */
    struct request_queue requests;
    /* The wait statistics of a request that waited for a failover, while it is dispatched. */
    struct wait_clock *released_waits;
    struct deadline_heap finish_deadlines;
    uint32_t work_left; /* the rest of this step's work budget, in rows */
    /* Whether the work budget is used up, so that further work must wait for the end of the event
     * loop's turn. */
    bool is_budget_spent;
    /* Set during a hand-over once the open transactions are serialized for the new primary. They
     * must not change then, so no waiting request may run or time out (HAND-OVER-1). */
    bool is_frozen;
    /* The log position at which this primary has created the dictionary's tables, or 0. */
    uint64_t dictionary_created_at;
    struct grace grace;
    struct wait_report report;
    struct hot_keys *hot_keys;
    uint32_t requests_to_sample; /* counts down to the next request that hot_keys looks at */
    bool is_daemon_over; /* set when a transaction of a dead or disconnected daemon is freed */
    uint64_t commit_count, abort_count, wait_count; /* statistics for store_describe */
};

struct participants *participants_open(struct shard *shard, uint32_t transaction_count_max);
void participants_close(struct participants *participants);

static inline bool txn_is_anonymous(const struct shard_txn *txn) {
    return txn->id.incarnation == 0 && txn->id.txn_number == 0; /* PARTICIPANT-6 */
}

/* Returns whether the shard has a transaction, or could still get one back from a claim (X25). */
static inline bool participant_may_have_open(const struct shard *shard) {
    return shard->participants->pool.count > 0 || shard->participants->grace.state != GRACE_CLOSED;
}

struct shard_txn *participant_find(const struct shard *shard, struct writer_id id);
/* Returns whether the store refuses writes, or those of an account, for lack of memory (M5). */
bool participant_refuses_writes(const struct store_common *store);

/* Runs a transaction's request, such as READ, WRITE, COMMIT or PREPARE. The caller has checked the
 * role and the term. */
void participant_on_request(struct shard *shard, const struct message *message,
                            struct effects *out);
/* Runs one step of a request whose quantum has come. */
void participant_continue(struct shard *shard, struct request *request, struct effects *out);
/* Resets the work budget for a new step. */
void participant_begin_step(struct shard *shard);
/* Resets the work budget after an event loop iteration, so that postponed work can continue. */
void participant_renew_budget(struct shard *shard);
/* Continues decided transactions, ready requests and commits that wait for the log, as far as the
 * work budget allows. */
void participant_run(struct shard *shard, struct effects *out);
/* Wakes the requests that wait for memory, if some has been freed. */
void participant_on_freed(struct shard *shard);
/* Resumes the requests whose blocks have arrived (L7). */
void participant_on_tree(struct shard *shard, struct effects *out);
/* Continues the transaction whose COMMIT, PREPARE or COMPLETE record has been confirmed. */
void participant_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
/* Logs the commits whose floor, the lower bound of their timestamp, has arrived (floor.h). */
void participant_on_floor(struct shard *shard, struct effects *out);
/* Retries the commits in participants->awaiting_log while the redo buffer has space. */
void participant_log_waiting(struct shard *shard, struct effects *out);
/* Finishes the commits that wrote nothing, once the backups have confirmed this primary (X6). */
void participant_on_round(struct shard *shard, struct effects *out);
/* Logs the outcome of a prepared transaction (X3, X4). A timestamp of 0 means abort. */
void participant_complete(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                          struct effects *out);
/* Aborts a transaction whose COMMIT or PREPARE record is not appended. Its waiting request fails
 * with `status`. This may free `txn`. */
void participant_end(struct shard *shard, struct shard_txn *txn, enum status status,
                     struct effects *out);
/* Applies a PREPARE record on a backup replica or in recovery. It stores the record, and creates
 * no versions or locks. Returns BUSY if there are too many transactions. */
MUST_USE enum status participant_apply_prepare(struct shard *shard, const struct record *record,
                                               struct slice bytes);
/* These apply a COMMIT record or the outcome of a prepared transaction, on a backup replica or in
 * recovery. They return END, NOT_CACHED or FULL if the caller must call again. */
MUST_USE enum status participant_apply_commit(struct shard *shard, const struct record *record);
MUST_USE enum status participant_apply_complete(struct shard *shard, struct shard_txn *txn,
                                                uint64_t timestamp, uint64_t position);
/* Returns the ids of all undecided prepared transactions, allocated in `arena` (D4). */
struct writer_id *participant_prepared(const struct shard *shard, struct arena *arena,
                                       uint32_t *count_out);
/* Appends the PREPARED checkpoint item of a transaction, unless it has been decided meanwhile.
 * Returns whether it did. */
bool participant_item(const struct shard *shard, struct writer_id id, struct buffer *items);
/* Aborts the active transactions that their SQL daemon reports as finished. Only a delayed request
 * can have started them here (X5). */
void participant_on_low_watermark(struct shard *shard, const struct low_watermark *low_watermark,
                                  struct effects *out);
/* Aborts the unprepared transactions of a dead or disconnected SQL daemon (X10), and starts to
 * resolve its prepared ones (X4). */
void participant_on_daemon_gone(struct shard *shard, uint32_t incarnation, struct effects *out);
/* Returns whether a transaction of a dead or disconnected SQL daemon was freed since the last call.
 * If that was the daemon's last one, the shard can now log the daemon's end and forget its outcomes
 * (X5). */
bool participant_take_daemon_over(struct shard *shard);
/* Returns whether this incarnation of a SQL daemon has an open transaction in the shard. */
bool participant_has_daemon(const struct shard *shard, uint32_t incarnation);
/* Returns whether one of the first `opened_count` transactions that the shard has opened has
 * written to the table and is still open. */
bool participant_has_writer(const struct shard *shard, uint64_t opened_count, uint32_t table_id);
/* Aborts all undecided transactions, because the replica's rows are being discarded. Some may
 * still need their cleanup afterwards. */
void participant_forget(struct shard *shard);
/* Ends this replica's work as primary. It refuses all waiting requests and drops the unconfirmed
 * transactions. Prepared transactions remain only as records. */
void participant_step_down(struct shard *shard, struct effects *out);
uint64_t participant_deadline(const struct shard *shard);
void participant_on_deadline(struct shard *shard, struct effects *out);
/* Logs the delayed outcomes if the daemon writes and sends other records in this turn anyway. */
void participant_turn_end(struct shard *shard, struct effects *out);
/* Makes the shard ask the other participants for a prepared transaction's outcome no later than
 * `at_us` (orphan_resolver.h). */
void participant_finish_by(struct shard *shard, struct shard_txn *txn, uint64_t at_us);

#endif
