/* sql/query/table_lock.h: metadata locks: LOCK TABLES, FLUSH TABLES WITH READ LOCK, and the locks
 * that make DDL wait for open transactions. The design is in docs/NOTES.md, "Table locks".
 *
 * All calls that can wait run on the session's fiber. They fail with ER_LOCK_WAIT_TIMEOUT (1205)
 * after lock_wait_timeout, and may leave the session with a newer version of the dictionary.
 */
#ifndef SQL_QUERY_TABLE_LOCK_H
#define SQL_QUERY_TABLE_LOCK_H

#include "sql/bind/bound.h"
#include "sql/session/session.h"

struct table_lock_list *table_lock_list_open(struct arena *arena, struct chunk_source *source);
void table_lock_list_close(struct table_lock_list *list);
void table_lock_open(struct session *session);
void table_lock_close(struct session *session);

/* ---- statements and transactions (table_lock_gate.c) ---- */

/* Records that the transaction uses the statement's tables, after waiting for the locks of other
 * sessions. The session's own LOCK TABLES may refuse the statement with 1099, 1100 or 1223.
 * OLD_SCHEMA means that the statement must be planned again. It comes without an error, except for
 * a statement inside another, whose outermost statement has to start again. */
MUST_USE enum status table_lock_pass_accesses(struct session *session,
                                              const struct bound_statement *bound);
/* Whether the last OLD_SCHEMA of an inner statement was caused by a lock. Clears that note. */
bool table_lock_take_blocked(struct session *session);
/* Waits for FLUSH TABLES WITH READ LOCK before the commit of a transaction that has written. */
MUST_USE enum status table_lock_pass_commit(struct session *session);
/* The same before XA COMMIT or XA ROLLBACK of a prepared branch. */
MUST_USE enum status table_lock_pass_decision(struct session *session);
/* The transaction goes on, but its statement has ended. */
static inline void table_lock_end_statement(struct session *session) {
    session->table_uses.is_writing = 0;
}
/* The transaction keeps only the first `count` of its uses. */
static inline void table_lock_end_uses(struct session *session, uint32_t count) {
    session->table_uses.count = MIN(session->table_uses.count, count);
    session->table_uses.is_writing = 0;
}

/* ---- DDL (table_lock_take.c, table_lock.c) ---- */

enum ddl_lock_kind {
    /* The tables are locked until the statement ends. New transactions queue behind the waiting
     * statement, as in MySQL. */
    DDL_LOCK_WHOLE,
    /* The same, but statements may use the tables again as soon as the first of them has a new
     * definition. From then on the job in meta protects the table. */
    DDL_LOCK_FIRST_STEP,
    /* As DDL_LOCK_FIRST_STEP, but new transactions go on while the statement waits. */
    DDL_LOCK_ONLINE,
};
struct ddl_lock {
    enum ddl_lock_kind kind;
    const struct table_access *tables; /* their names must outlive the dictionary version */
    uint32_t table_count;
};
/* Like dictionary_change, after the transactions that use the tables have ended. The caller has
 * checked the privileges. TIMEOUT and CANCELLED come without an error, as they do from meta. So
 * does OLD_SCHEMA, after which the caller must build its change again. */
MUST_USE enum status table_lock_change(struct session *session, const struct ddl_lock *lock,
                                       struct ddl_change *change);
/* Before a DDL statement: waits for the locks of other sessions, and obeys the session's own. */
MUST_USE enum status table_lock_pass_ddl(struct session *session,
                                         const struct ast_statement *statement);
/* After it, also when it has failed: releases its lock, and LOCK TABLES of tables that are gone. */
void table_lock_follow(struct session *session, const struct ast_statement *statement);

/* ---- locks of a session ---- */

/* FLUSH TABLES WITH READ LOCK. */
MUST_USE enum status table_lock_all_read(struct session *session);
bool table_lock_is_held(const struct session *session);
/* LOCK TABLES ends with BEGIN, FLUSH TABLES WITH READ LOCK does not. */
MUST_USE enum status table_lock_release_for_begin(struct session *session);
/* Releases whatever the session has locked. KILL does not interrupt it. */
void table_lock_release(struct session *session);

#endif
