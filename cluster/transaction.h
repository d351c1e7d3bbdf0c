/* cluster/transaction.h: transactions, with their statements, savepoints and snapshots.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_TRANSACTION_H
#define CLUSTER_TRANSACTION_H

#include "base/bytes.h"
#include "base/status.h"
#include "base/wait.h"

struct cluster;
struct txn;
struct txn_options;

/* Begins a transaction without sending a message. Its calls suspend the fiber of `waiter`. The
 * caller must end it with txn_commit, txn_rollback or txn_prepare. */
struct txn *txn_open(struct cluster *cluster, struct waiter *waiter,
                     const struct txn_options *options);
bool txn_is_autocommit(const struct txn *txn);
/* These set the parts of the transaction's annotation (wire/annotation.h), and copy the bytes. In
 * an autocommit transaction they must be called before the last write. */
void txn_set_unlogged(struct txn *txn);
void txn_set_session_state(struct txn *txn, struct slice state);
void txn_set_journal(struct txn *txn, struct slice journal);
void txn_set_inseparable(struct txn *txn);
struct slice txn_session_state(const struct txn *txn);
/* Takes the snapshot now (START TRANSACTION WITH CONSISTENT SNAPSHOT). */
MUST_USE enum status txn_take_snapshot(struct txn *txn);
/* Opens a read-only transaction at the snapshot of `from`, which must have one. It keeps that
 * snapshot after `from` has ended, until the caller ends it with txn_rollback. */
struct txn *txn_open_reader(struct txn *from);
/* Makes the current statement read at the snapshot of `from`, unless `txn` has a snapshot. */
void txn_share_snapshot(struct txn *txn, struct txn *from);
/* Begins a SQL statement. The caller ends a successful statement with txn_end_statement, and a
 * failed one with txn_fail_statement. */
void txn_begin_statement(struct txn *txn);
/* Ends a statement, whose scans must be closed. Under READ COMMITTED this releases the snapshot, so
 * that an idle transaction does not hold back garbage collection. */
void txn_end_statement(struct txn *txn);
/* Undoes the current statement and nothing else (X9). Returns ABORTED if the whole transaction has
 * already been rolled back, for example after a deadlock. */
MUST_USE enum status txn_fail_statement(struct txn *txn);
/* The state of an outer statement while a nested one runs, such as a statement of a trigger.
 * txn_enter_statement begins the nested statement, and txn_leave_statement returns to the outer
 * one, whose scans stay open meanwhile. A nested statement sees all earlier writes of the
 * transaction, and its failure undoes only its own writes. */
struct txn_outer {
    uint32_t statement_first, nesting_depth;
    bool reads_lock;
};
struct txn_outer txn_enter_statement(struct txn *txn);
void txn_leave_statement(struct txn *txn, const struct txn_outer *outer);
/* Changes the lock wait timeout for all later requests. */
void txn_set_lock_wait(struct txn *txn, uint32_t lock_wait_ms);
/* Returns whether the transaction was rolled back or is in doubt, so that no statement can follow.
 */
bool txn_is_over(const struct txn *txn);
bool txn_has_written(const struct txn *txn);
bool txn_has_snapshot(const struct txn *txn);
/* Returns false only if the transaction has passed no row of the table to txn_write. */
bool txn_may_have_written(const struct txn *txn, uint64_t table_id);
/* Returns whether the transaction has sent a locking read or a write. XA START does not count. */
bool txn_has_locks(const struct txn *txn);
/* The numbers by which the shards know a transaction. Each is 0 while it has none. */
struct txn_numbers {
    uint64_t number, snapshot;
};
struct txn_numbers txn_numbers_of(const struct txn *txn);
/* Lists the waiters of the transactions with a snapshot below `timestamp`. Returns their count. */
uint32_t cluster_snapshot_holders(const struct cluster *cluster, uint64_t timestamp,
                                  struct arena *arena, const struct waiter ***waiters_out);
/* Returns whether an autocommit write, whose request included the commit, has or may have
 * committed. */
bool txn_may_have_committed(const struct txn *txn);
/* Returns a savepoint. Passing it to txn_rollback_to undoes all later statements. */
uint32_t txn_savepoint(struct txn *txn);
/* Gives up the savepoints after `newest_kept`, or all for 0. The shards then keep fewer versions.
 */
void txn_release_savepoints(struct txn *txn, uint32_t newest_kept);
MUST_USE enum status txn_rollback_to(struct txn *txn, uint32_t savepoint);
/* Returns whether the transaction has neither a snapshot nor a lock yet. */
bool txn_is_untouched(const struct txn *txn);
/* Rolls back to a savepoint that was set while the transaction was untouched. Unlike
 * txn_rollback_to, it also gives up all row locks and the snapshot, as InnoDB does (X13). */
MUST_USE enum status txn_restart(struct txn *txn, uint32_t savepoint);
/* Commits and frees `txn`, and suspends the fiber until the outcome is known. Returns
 *     OK               committed
 *     ABORTED          not committed; a retry may succeed
 *     TOO_LARGE        not committed; a retry would fail too
 *     UNKNOWN_OUTCOME  in doubt; the caller must close the connection
 * Pass *session_floor_out to the session's next txn_open (T4). */
MUST_USE enum status txn_commit(struct txn *txn, uint64_t *session_floor_out);
/* Rolls back and frees `txn`, without waiting for the shards. Sets *session_floor_out as txn_commit
 * does. */
void txn_rollback(struct txn *txn, uint64_t *session_floor_out);
/* Aborts `txn` in its shards and suspends the fiber until they have confirmed it, for at most a
 * second. Call it before txn_rollback if a client will be told of the rollback. Otherwise a later
 * dirty read, NOWAIT or SKIP LOCKED could overtake the abort and still meet the transaction. */
void txn_abort_and_wait(struct txn *txn);

/* A lock attempt is a part of a statement that can be undone together with its locks, so that the
 * statement can take them again in another order. Inside an attempt, writes return LOCK_NOWAIT
 * instead of waiting. Scans follow their own wait_policy, but lock rows in no particular order.
 * Attempts do not nest. Outside an attempt, txn_end_attempt and txn_undo_attempt do nothing. */
bool txn_is_in_attempt(const struct txn *txn);
void txn_begin_attempt(struct txn *txn);
void txn_end_attempt(struct txn *txn);
void txn_undo_attempt(struct txn *txn);
/* Undoes the current lock attempt and begins a new one. */
void txn_restart_attempt(struct txn *txn);

/* Allows the current statement to lock rows in batches, and to be restarted if it meets a lock. A
 * join or a read that feeds writes needs this so that it never waits while it holds locks that
 * InnoDB would not hold yet (X16). Call it after txn_begin_statement.
 *
 * From its first batch of locks, the statement is "optimistic": a request that would have to wait
 * fails with LOCK_TIMEOUT, and txn_has_conflict becomes true. The caller must then call
 * txn_take_back_statement and txn_lock_row_by_row, and run the statement again. Nested statements
 * share the state of the outermost one.
 */
void txn_allow_restart(struct txn *txn);
/* Forbids a restart, because the statement is about to do something that cannot be undone. From now
 * on the statement waits when it meets a lock. */
void txn_forbid_restart(struct txn *txn);
/* Makes a restartable statement optimistic, which means that its lock requests fail instead of
 * waiting, so that it can restart and lock row by row. It does nothing for other statements. Call
 * it before the statement takes locks in another order than InnoDB would. Scans of several rows
 * call it themselves. */
void txn_begin_optimistic_locking(struct txn *txn);
bool txn_is_optimistic(const struct txn *txn);
bool txn_has_conflict(const struct txn *txn);
/* Undoes a statement that was locking in batches without waiting (X16), and releases those locks,
 * so that the statement can restart. */
void txn_take_back_statement(struct txn *txn);
void txn_lock_row_by_row(struct txn *txn);
/* Returns whether the statement was restarted to lock row by row. Locking scans then return one row
 * at a time, and their callers must not batch. */
bool txn_is_row_by_row(const struct txn *txn);

/* Names the disk that has caused the latest STATUS_DISK_FULL. It is empty if that is unknown. */
const char *cluster_full_disk(const struct cluster *cluster);
/* Returns the error message for the latest STATUS_DAMAGED. It is empty if that is unknown. */
const char *cluster_read_failure(const struct cluster *cluster);
/* Chooses what the non-locking reads of the current statement see. Each statement begins with
 * READS_SNAPSHOT, and txn_leave_statement restores the choice of the outer statement. */
enum statement_reads {
    READS_SNAPSHOT,
    READS_LOCKED, /* Reads see the newest rows and take shared locks. */
    /* Acts as READS_LOCKED under REPEATABLE READ and SERIALIZABLE, and as READS_SNAPSHOT under the
     * weaker isolation levels. */
    READS_LOCKED_IF_REPEATABLE,
    READS_SALVAGE, /* As READS_SNAPSHOT, but scans omit the rows that are lost to damage (R17). */
};
void txn_set_reads(struct txn *txn, enum statement_reads reads);
/* A nearest read sees every commit that was acknowledged this long before it began. */
#define NEAREST_AGE_US_MAX 1000000
/* Lets the non-locking reads of the current statement use a recent snapshot and the replicas of
 * this daemon's zone (E8). The transaction must have a read_floor. The call has no effect if the
 * transaction holds locks or reads uncommitted rows. */
void txn_read_nearest(struct txn *txn);
/* Returns a timestamp at or above that of every commit which this daemon has completed. */
uint64_t cluster_timestamp_seen(const struct cluster *cluster);
/* Returns whether the transaction is SERIALIZABLE and explicit, so that all its reads lock. */
bool txn_locks_every_read(const struct txn *txn);
/* Returns whether reads without a locking clause take shared locks now, because of txn_set_reads or
 * because of SERIALIZABLE (SCAN-4). */
bool txn_reads_lock(const struct txn *txn);
/* Returns whether scan_reject releases the lock of a row that failed the filter. It does so under
 * READ COMMITTED and READ UNCOMMITTED. */
bool txn_releases_rejected(const struct txn *txn);
/* Returns the number of READ requests that the transaction has sent. */
uint64_t txn_read_count(const struct txn *txn);
/* Returns the total size of the rows that the transaction's reads have received. */
uint64_t txn_read_bytes(const struct txn *txn);

#endif
