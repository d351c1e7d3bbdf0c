/* table_lock.h: metadata locks: LOCK TABLES, FLUSH TABLES WITH READ LOCK, and the locks that make
 * DDL wait for open transactions. The design is in sql/query/README.md.
 *
 * All calls that can wait run on the session's fiber. They fail with ER_LOCK_WAIT_TIMEOUT (1205)
 * after lock_wait_timeout, or with ER_LOCK_DEADLOCK (1213) as the victim of a deadlock. They may
 * leave the session with a newer version of the dictionary.
 */
#ifndef SQL_QUERY_TABLE_LOCK_H
#define SQL_QUERY_TABLE_LOCK_H

#include "sql/session/session.h"

struct bound_statement;

struct table_lock_list *table_lock_list_open(struct arena *arena, struct chunk_source *source,
                                             uint64_t seed);
void table_lock_list_close(struct table_lock_list *list);
void table_lock_open(struct session *session);
void table_lock_close(struct session *session);

/* ---- statements and transactions (table_lock_gate.c) ---- */

/* Waits for the table locks of other sessions, and then records that the transaction uses the
 * statement's tables. The session's own locks may refuse the statement with
 * ER_TABLE_NOT_LOCKED_FOR_WRITE (1099), ER_TABLE_NOT_LOCKED (1100) or ER_CANT_UPDATE_WITH_READLOCK
 * (1223).
 *
 * OLD_SCHEMA means that the statement must be planned again. That status comes without an error,
 * except in a nested statement, whose outermost statement has to start again.
 */
MUST_USE enum status table_lock_pass_accesses(struct session *session,
                                              const struct bound_statement *bound);
/* Waits while another session drops or alters the procedure. If a transaction is open, it then
 * records that the transaction uses the procedure. */
MUST_USE enum status table_lock_pass_procedure(struct session *session, struct slice database,
                                               struct slice name);
/* Continues a statement that has failed with `status` while it was planned. If it names a missing
 * table that another session has locked, as CREATE TABLE .. SELECT does, it waits for that lock. It
 * then clears the error and returns OLD_SCHEMA, so that the statement is planned again. Under
 * LOCK TABLES, a missing table gives ER_TABLE_NOT_LOCKED (1100). */
MUST_USE enum status table_lock_pass_missing(struct session *session, enum status status);
/* Returns whether the last OLD_SCHEMA of a statement in a trigger or stored function came from a
 * wait for a table lock, and not from a schema change. It also clears that flag. */
bool table_lock_take_blocked(struct session *session);
/* Waits while another session holds FLUSH TABLES WITH READ LOCK, if the committing transaction has
 * written. */
MUST_USE enum status table_lock_pass_commit(struct session *session);
/* Waits while another session holds FLUSH TABLES WITH READ LOCK, before XA COMMIT or XA ROLLBACK of
 * a prepared branch. */
MUST_USE enum status table_lock_pass_decision(struct session *session);
/* Notes that a statement has ended while its transaction continues. */
static inline void table_lock_end_statement(struct session *session) {
    session->table_uses.is_writing = 0;
}
/* Releases the transaction's table uses, which are its shared metadata locks, except for the first
 * `count`. */
static inline void table_lock_end_uses(struct session *session, uint32_t count) {
    session->table_uses.count = MIN(session->table_uses.count, count);
    session->table_uses.is_writing = 0;
}

/* ---- DDL (table_lock_take.c, table_lock.c) ---- */

enum ddl_lock_kind {
    /* The tables are locked until the statement ends. New transactions queue behind the waiting
     * statement, as in MySQL. */
    DDL_LOCK_WHOLE,
    /* The tables are locked until the first of them has a new definition. From then on the
     * controller's schema change job protects them. New transactions queue behind the waiting
     * statement. */
    DDL_LOCK_FIRST_STEP,
    /* Like DDL_LOCK_FIRST_STEP, but new transactions proceed while the statement waits. */
    DDL_LOCK_ONLINE,
};
struct ddl_lock {
    enum ddl_lock_kind kind;
    /* The tables to lock. Their names must not point into the dictionary, because the session's
     * version of it is replaced during the wait. */
    const struct table_access *tables;
    uint32_t table_count;
};
/* Waits until the transactions that use the tables have ended, and then calls dictionary_change.
 * The caller must have checked the privileges. TIMEOUT, CANCELLED, DEADLOCK and OLD_SCHEMA come
 * without an error in the diagnostics. After OLD_SCHEMA the caller must build its change again. */
MUST_USE enum status table_lock_change(struct session *session, const struct ddl_lock *lock,
                                       struct ddl_change *change);
/* Takes the lock of a DDL statement, unless the statement has it. Returns OLD_SCHEMA if it had to
 * wait. The lock lasts until table_lock_follow. */
MUST_USE enum status table_lock_take_for_ddl(struct session *session, const struct ddl_lock *lock);
/* Takes the lock again for a later step of the statement's own schema change. It fails as
 * table_lock_change does, but never with OLD_SCHEMA. */
MUST_USE enum status table_lock_take_again(struct session *session, const struct ddl_lock *lock);
/* Releases the lock of the running DDL statement. The locks of LOCK TABLES stay. */
void table_lock_give_back(struct session *session);
/* Runs before a DDL statement. Waits for the locks of other sessions, and fails if the session's
 * own locks forbid the statement. If the statement replaces or drops a view or stored routine, this
 * function also takes its lock. */
MUST_USE enum status table_lock_pass_ddl(struct session *session,
                                         const struct ast_statement *statement);
/* Runs after a DDL statement, even a failed one. Releases the statement's table lock. If the
 * session holds LOCK TABLES, releases its locks on tables that no longer exist. */
void table_lock_follow(struct session *session, const struct ast_statement *statement);

/* ---- locks of a session ---- */

/* Takes the global read lock of FLUSH TABLES WITH READ LOCK. */
MUST_USE enum status table_lock_all_read(struct session *session);
/* The first returns whether this session holds that lock, and the second whether any does. */
bool table_lock_has_all_read(const struct session *session);
bool table_lock_stops_commits(struct session *session);
bool table_lock_is_held(const struct session *session);
/* Releases LOCK TABLES, as BEGIN does. The lock of FLUSH TABLES WITH READ LOCK stays. */
MUST_USE enum status table_lock_release_for_begin(struct session *session);
/* Releases whatever the session has locked. KILL does not interrupt it. */
void table_lock_release(struct session *session);

#endif
