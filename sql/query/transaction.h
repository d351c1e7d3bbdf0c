/* transaction.h: the session's transaction: autocommit, statement boundaries and XA states. */
#ifndef SQL_QUERY_TRANSACTION_H
#define SQL_QUERY_TRANSACTION_H

#include "cluster/fault.h"
#include "cluster/transaction.h"
#include "sql/session/session.h"

struct savepoint;
struct transaction_span;

/* Whether, and with which options, a failed statement's transaction can be opened again for a
 * retry. */
struct transaction_retry {
    uint8_t is_possible; /* The statement was the first of its transaction. */
    uint8_t is_explicit; /* The transaction continues after the statement. */
    uint8_t isolation, access;
};

/* The state of the session's XA branch, which is its part of a distributed transaction.
 *
 *   none --begin--> active --XA END--> idle --prepared, committed, rolled back--> none
 *                      '---deadlock------+--> rolled back --XA ROLLBACK--> none
 */
enum branch_phase { BRANCH_IS_NONE, BRANCH_IS_ACTIVE, BRANCH_IS_IDLE, BRANCH_IS_ROLLED_BACK };
#define BRANCH_NAME_MAX 137 /* An encoded XID: u64 format id, u8 size of the gtrid, gtrid, bqual. */

/* The transaction state of a session. Only transaction.c and savepoint.c write it. */
struct transaction {
    /* The cluster's handle of the open transaction, or NULL. */
    struct txn *txn;
    struct past *past; /* The restore point of START TRANSACTION .. AS OF TIMESTAMP, or NULL. */
    struct savepoint *savepoints;
    uint32_t span_savepoint;  /* That of its newest open span, or 0. */
    uint64_t opened_count;    /* The session's transactions so far. */
    uint32_t savepoint_level; /* The number of stored functions and triggers that are running. */
    /* A lower bound for the timestamp of the session's next commit, which orders its next
     * transaction after its last commit. */
    uint64_t floor;
    uint64_t read_floor; /* The oldest snapshot that a nearest read may use (E8). */
    uint64_t started_us;
    struct cluster_fault fault; /* Why the cluster has ended the last transaction, if it has. */
    /* BEGIN opened the transaction, or autocommit is off and a statement has used a table. */
    uint8_t is_explicit;
    uint8_t isolation;     /* The enum isolation of the open transaction. */
    uint8_t is_read_only;  /* The open transaction is READ ONLY. */
    uint8_t is_autocommit; /* The open transaction ends with its statement. */
    /* The transaction is one autocommit statement without triggers or stored functions, so a write
     * request may also carry the commit. */
    uint8_t is_single;
    uint8_t is_running; /* A statement is running, so any statement that begins is nested in it. */
    /* START TRANSACTION opened the transaction, as opposed to the first use of a table. */
    uint8_t is_begun;
    /* Whether the transaction has read a table, written a table, and sent a result set. track.c
     * reports these to clients that set session_track_transaction_info. */
    uint8_t has_read, has_written, has_sent_rows;
    uint8_t has_used_table; /* A statement that names a table has begun, even if it has failed. */
    bool never_waits;       /* See transaction_set_waits. */
    uint32_t statement_count;
    struct transaction_span *deferred_span; /* See transaction_span_defer. It may be NULL. */
    /* Whether the outermost running statement reads from the snapshot or locks the rows that it
     * reads. */
    enum statement_reads outermost_reads;
    /* The AUTO_INCREMENT values that the outermost running statement has reserved, kept for its
     * restart after a lock conflict. NULL if it cannot restart. */
    struct id_memo *id_memo;
    /* The options of SET TRANSACTION without a scope, which apply to one transaction only. */
    uint8_t next_isolation, next_access; /* enum ast_isolation, enum ast_access */
    struct transaction_retry retry;      /* How to retry the last statement that ended. */
    uint8_t branch_phase;                /* enum branch_phase */
    uint8_t branch_name_size;
    /* The error that XA END reports for a branch that was rolled back, or 0 once it was reported.
     */
    uint16_t branch_error;
    uint8_t branch_name[BRANCH_NAME_MAX];
};

void transaction_open_part(struct session *session);
/* With WAITS_NEVER, the session's next transactions fail instead
 * of waiting for a row lock or a table lock. They still wait briefly for a commit in progress. */
enum transaction_waits { WAITS_AS_USUAL, WAITS_NEVER };
void transaction_set_waits(struct session *session, enum transaction_waits waits);

enum transaction_use { /* The values are bit flags. */
                       TRANSACTION_READS = 0,
                       TRANSACTION_WRITES = 1,
                       /* The statement calls stored functions or triggers. */
                       TRANSACTION_HAS_INNER = 2,
                       /* Neither the statement nor a function that it calls names a table. */
                       TRANSACTION_NO_TABLE = 4
};
/* Begins an outermost statement, and opens a transaction if none is open. Fails if the state of the
 * XA branch or READ ONLY forbids the statement. */
MUST_USE enum status transaction_begin_statement(struct session *session, enum transaction_use use);
/* Chooses whether the running statement's plain reads use the snapshot or lock rows. */
void transaction_set_reads(struct session *session, enum statement_reads reads);
/* Allows the running statement to restart after a lock conflict. If this is the restart
 * (memo->is_replayed), makes it lock row by row instead (X16). The memo is borrowed until the
 * statement ends. */
void transaction_order_locks(struct session *session, struct id_memo *memo);
/* Ends the outermost statement, whose result was `status`. Commits under autocommit, and undoes a
 * failed statement. Returns the status to report to the client. */
MUST_USE enum status transaction_end_statement(struct session *session, enum status status);
/* Begins a nested statement, which belongs to a stored function or trigger. If it fails,
 * transaction_leave_statement undoes its writes. Only the outermost statement ends the transaction.
 */
MUST_USE enum status transaction_enter_statement(struct session *session, enum transaction_use use,
                                                 struct txn_outer *outer_out);
MUST_USE enum status transaction_leave_statement(struct session *session,
                                                 const struct txn_outer *outer, enum status status);
/* These enclose each run of a stored function or trigger, which has savepoints of its own
 * (SAVEPOINT-1). */
void transaction_enter_savepoint_level(struct session *session);
void transaction_leave_savepoint_level(struct session *session);
/* Returns whether the transaction has aborted because of an outage that has outlasted the wait of a
 * request. Each retry would then wait as long again, and hold locks in other shards (X8). */
bool transaction_has_met_outage(const struct session *session);
/* Returns whether a statement that failed with `status` can be retried without the client noticing.
 */
bool transaction_may_repeat(const struct session *session, enum status status);
/* Prepares to retry a statement for which transaction_may_repeat returned true. If the failure
 * ended the transaction, restores its options and reopens it. */
void transaction_repeat(struct session *session);
/* Returns whether the open transaction, or else the next one, is READ ONLY. */
bool transaction_reads_only(const struct session *session);
/* Notes for session tracking that the open transaction has sent a result set. */
void transaction_note_sent_rows(struct session *session);
/* Makes the session's next transactions see a commit that was made on its behalf outside its own
 * transaction, as by ALTER TABLE. `floor` is the lower bound for later commit timestamps that this
 * commit returned. */
void transaction_raise_floor(struct session *session, uint64_t floor);
/* Commits the open transaction, as DDL does before it starts. Fails inside a stored function, a
 * trigger or an XA branch. */
MUST_USE enum status transaction_commit_implicitly(struct session *session);
/* Rolls the transaction back and waits for its shards. It must run on the session's fiber. */
void transaction_roll_back(struct session *session);
/* Rolls back the transaction of a session that was the victim of a deadlock through a metadata
 * lock. Inside a trigger or stored function, the outermost statement completes the rollback. */
void transaction_lose_deadlock(struct session *session);
/* Rolls the transaction back just before a statement starts. The caller must fail that statement,
 * which is not retried. */
void transaction_abort(struct session *session);
/* Returns the RESULT_* status flags that describe autocommit and the open transaction. */
uint16_t transaction_flags(const struct session *session);

/* ---- XA ---- */

/* Opens a transaction as the XA branch `name`. Suspends the fiber. Fails with ER_XAER_DUPID (1440)
 * if the name is in use, and with ER_XAER_OUTSIDE (1400) inside another transaction. */
MUST_USE enum status transaction_begin_branch(struct session *session, struct slice name);
/* Returns the name of the session's XA branch, which is empty if it has none. */
struct slice transaction_branch(const struct session *session);
/* Sets the state of the XA branch, for example between active and idle. */
void transaction_set_branch_phase(struct session *session, enum branch_phase phase);
/* Prepares the idle XA branch and detaches it from the session, so that any session can commit it.
 * Suspends the fiber. */
MUST_USE enum status transaction_prepare(struct session *session);
/* Commits the idle XA branch in one phase. */
MUST_USE enum status transaction_commit_branch(struct session *session);
/* Rolls back the session's XA branch, whatever its state, and forgets its name. */
void transaction_end_branch(struct session *session);
/* Fails with ER_XAER_RMFAIL (1399), whose message names the state of the XA branch. */
MUST_USE enum status transaction_refuse_phase(struct session *session);

/* The queries between transaction_begin_reading and transaction_end_reading read one snapshot and
 * lock nothing, whatever the session's isolation level is. No transaction may be open at the first
 * call. */
void transaction_begin_reading(struct session *session);
void transaction_end_reading(struct session *session);

/* A group of internal statements that the client sees as one. If one fails, all are undone. */
struct transaction_span {
    /* Autocommit is on and transaction_span_begin opened the transaction, so transaction_span_end
     * ends it. */
    uint8_t is_own;
    uint32_t savepoint;       /* It is 0 while a deferred span has not begun. */
    uint32_t outer_savepoint; /* The transaction's span_savepoint before it. */
    uint64_t opened_count;    /* It identifies the transaction. */
};
MUST_USE enum status transaction_span_begin(struct session *session, struct transaction_span *span);
/* Works like transaction_span_begin, but the span begins only with the first query that calls a
 * stored function with tables. SET and CALL evaluate each value by a query of its own, and the
 * writes of all these functions must succeed or fail with the statement. The span is borrowed until
 * transaction_span_end. It does nothing inside a stored function or trigger. */
void transaction_span_defer(struct session *session, struct transaction_span *span);
MUST_USE enum status transaction_span_end(struct session *session,
                                          const struct transaction_span *span, enum status status);

/* Rewords the statement's error if a fault of the cluster has caused it, so that it names the node
 * or shard. The error's number stays, because clients retry after ER_LOCK_DEADLOCK (1213). */
void transaction_explain_failure(struct session *session);
/* Returns where a statement's further transactions record their fault for that function. */
struct cluster_fault *transaction_fault(struct session *session);

/* Returns whether the open transaction, or else the next one, is SERIALIZABLE. */
bool transaction_is_serializable(const struct session *session);

#endif
