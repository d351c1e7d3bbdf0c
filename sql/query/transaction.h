/* sql/query/transaction.h: the transaction that statements run in.
 */
#ifndef SQL_QUERY_TRANSACTION_H
#define SQL_QUERY_TRANSACTION_H

#include "sql/session/session.h"

struct savepoint;

/* Whether and as what the transaction of a failed statement can begin anew. */
struct transaction_again {
    uint8_t is_possible; /* the statement was its first */
    uint8_t is_explicit; /* other statements follow */
    uint8_t isolation, access;
};

/* Of the branch of a distributed transaction that the session works for (XA START):
 *
 *   none --begin--> active --XA END--> idle --prepared, committed, rolled back--> none
 *                      '---deadlock------+--> rolled back --XA ROLLBACK--> none       */
enum branch_phase { BRANCH_IS_NONE, BRANCH_IS_ACTIVE, BRANCH_IS_IDLE, BRANCH_IS_ROLLED_BACK };
#define BRANCH_NAME_MAX 137 /* | u64 format | u8 size | global part | qualifier | */

/* Only transaction.c writes it. */
struct transaction {
    struct txn *txn;
    struct savepoint *savepoints;
    uint64_t floor;
    uint64_t started_us;
    uint8_t is_explicit;   /* BEGIN, or autocommit is off and a table was used */
    uint8_t is_read_only;  /* of the one that is open */
    uint8_t is_autocommit; /* the open one ends with its statement */
    uint8_t is_single;     /* which is one alone: a request may commit with itself */
    uint8_t is_running;    /* a statement is under way: others that begin are part of it */
    uint8_t is_begun;      /* by START TRANSACTION; else by a table's use */
    uint8_t has_read, has_written, has_sent_rows; /* for clients that track it (track.c) */
    uint32_t statement_count;
    enum statement_reads outermost_reads; /* of the statement that is under way */
    struct id_memo *id_memo;              /* of that statement; NULL: it cannot restart */
    /* SET TRANSACTION without SESSION: of the next one only. */
    uint8_t next_isolation, next_access; /* enum ast_isolation, enum ast_access */
    struct transaction_again again;      /* of the last statement that ended */
    uint8_t branch_phase;                /* enum branch_phase */
    uint8_t branch_name_size;
    uint16_t branch_error; /* ROLLED_BACK: what XA END is told; 0: it was */
    uint8_t branch_name[BRANCH_NAME_MAX];
};

void transaction_open_part(struct session *session);

enum transaction_use { /* bits */
                       TRANSACTION_READS = 0,
                       TRANSACTION_WRITES = 1,
                       TRANSACTION_HAS_INNER = 2 /* it will run statements inside it */
};
/* A statement that reads or writes tables begins. */
MUST_USE enum status transaction_begin_statement(struct session *session, enum transaction_use use);
/* Chooses what the plain reads of that statement see. */
void transaction_set_reads(struct session *session, enum statement_reads reads);
/* Lets that statement restart after a lock conflict or, if the memo is replayed, makes it lock row
 * by row (X16). The memo is borrowed until the statement ends. */
void transaction_order_locks(struct session *session, struct id_memo *memo);
/* Its end: commits what ends with it, undoes what failed; the status that the client is told. */
MUST_USE enum status transaction_end_statement(struct session *session, enum status status);
/* A statement inside of the one under way, of a stored function or a trigger. What it wrote is
 * undone when it fails; the transaction is the outer one's to end. */
MUST_USE enum status transaction_enter_statement(struct session *session, enum transaction_use use,
                                                 struct txn_outer *outer_out);
MUST_USE enum status transaction_leave_statement(struct session *session,
                                                 const struct txn_outer *outer, enum status status);
/* May the statement that failed so be run again from its start, unseen? */
bool transaction_may_repeat(const struct session *session, enum status status);
/* It will be: what was ended with it begins anew. */
void transaction_repeat(struct session *session);
/* Is the transaction that is open, or would be, READ ONLY? */
bool transaction_reads_only(const struct session *session);
/* Rows of the open one went to the client. */
void transaction_note_sent_rows(struct session *session);
/* What somebody else has committed for the session is seen by its next transactions. */
void transaction_raise_floor(struct session *session, uint64_t floor);
/* DDL and kin: what is open is committed first. */
MUST_USE enum status transaction_commit_implicitly(struct session *session);
void transaction_roll_back(struct session *session);
/* Rolls it back between two statements. The second must fail, and is not repeated. */
void transaction_abort(struct session *session);
uint16_t transaction_flags(const struct session *session);

/* ---- XA ---- */

/* (fiber) */
MUST_USE enum status transaction_begin_branch(struct session *session, struct slice name);
struct slice transaction_branch(const struct session *session); /* empty: there is none */
/* XA END, and back. */
void transaction_set_branch_phase(struct session *session, enum branch_phase phase);
/* (fiber) Leaves it to its manager; the session is free. */
MUST_USE enum status transaction_prepare(struct session *session);
MUST_USE enum status transaction_commit_branch(struct session *session);
/* Whatever its phase. */
void transaction_end_branch(struct session *session);
/* 1399 with the phase. */
MUST_USE enum status transaction_refuse_phase(struct session *session);

/* The queries between these two calls read one snapshot and lock nothing, whatever the session's
 * isolation level is. No transaction may be open at the first call. */
void transaction_begin_reading(struct session *session);
void transaction_end_reading(struct session *session);

/* Several statements that are one to the client: all of them are undone when one fails. */
struct transaction_span {
    uint8_t is_own; /* the transaction ends with it */
    uint8_t has_savepoint;
    uint32_t savepoint;
};
MUST_USE enum status transaction_span_begin(struct session *session, struct transaction_span *span);
MUST_USE enum status transaction_span_end(struct session *session,
                                          const struct transaction_span *span, enum status status);

#endif
