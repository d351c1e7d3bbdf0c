/* transaction.c: opens and ends the transactions of a session, including XA branches.
 *
 *     autocommit:                none --statement begins--> open --statement ends--> none
 *     BEGIN, or autocommit off:  none --> open --statements--> open --COMMIT--> none
 *
 *   (TRANSACTION-1) A failing statement undoes only itself (X9). The exceptions are DEADLOCK and
 *       ABORTED, which have ended the whole transaction.
 *   (TRANSACTION-2) An error tells the client that nothing was committed. If that is not certain,
 *       the connection is closed without a reply.
 *   (TRANSACTION-3) The first statement of a transaction is run again if the transaction certainly
 *       aborted and no result was sent (X8). The retry opens a transaction with the same options,
 *       and later statements belong to that one. SAVEPOINT and WITH CONSISTENT SNAPSHOT count as
 *       statements, because a retry would lose their effect.
 *   (TRANSACTION-4) A transaction of several statements never ends silently. If it was lost, the
 *       client receives an error that says so, instead of an error that would leave it open.
 *   (TRANSACTION-5) Only XA statements end an XA branch. If a deadlock or a lost shard rolls the
 *       branch back, the session keeps its name, and the client's next statements report the
 *       rollback.
 *   (TRANSACTION-6) A successful statement never rolls back: it commits, or leaves the transaction
 *       open. With autocommit off it leaves it open, unless the transaction has used no table and
 *       has no write, lock or snapshot. The transaction's own state decides that, because the text
 *       of a statement does not show what its stored functions have done.
 */
#include "sql/query/transaction.h"

#include "base/planted.h"
#include "cluster/binlog/client.h"
#include "cluster/database_quota.h"
#include "cluster/expiry/expiry.h"
#include "cluster/txn_options.h"
#include "cluster/xa.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/monitor/threads.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/sql_peer.h"
#include "sql/common/binlog_budget.h"
#include "sql/common/error_reason.h"
#include "sql/exec/exec.h"
#include "sql/query/gtid_next.h"
#include "sql/query/past.h"
#include "sql/query/read_group.h"
#include "sql/query/read_only.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction_private.h"

void transaction_open_part(struct session *session) {
    session->transaction = arena_new(&session->arena, struct transaction);
}

static bool outcome_ends_it(enum status status) {
    return status == STATUS_DEADLOCK || status == STATUS_ABORTED ||
           status == STATUS_UNKNOWN_OUTCOME;
}

/* ---- begin and end ---- */

static enum isolation isolation_of(enum ast_isolation chosen, const struct settings *settings) {
    switch (chosen) {
    case AST_ISOLATION_UNSET: break;
    case AST_READ_UNCOMMITTED: return ISOLATION_READ_UNCOMMITTED;
    case AST_READ_COMMITTED: return ISOLATION_READ_COMMITTED;
    case AST_REPEATABLE_READ: return ISOLATION_REPEATABLE_READ;
    case AST_SERIALIZABLE: return ISOLATION_SERIALIZABLE;
    }
    return (enum isolation)settings->isolation;
}

bool transaction_is_serializable(const struct session *session) {
    const struct transaction *transaction = session->transaction;
    const enum ast_isolation next = (enum ast_isolation)transaction->next_isolation;
    if (transaction->txn != NULL) return transaction->isolation == ISOLATION_SERIALIZABLE;
    return isolation_of(next, session->settings) == ISOLATION_SERIALIZABLE;
}

static bool is_read_only_with(const struct session *session, enum ast_access access) {
    if (access == AST_ACCESS_UNSET) access = (enum ast_access)session->transaction->next_access;
    return access == AST_ACCESS_UNSET ? session->settings->is_read_only != 0
                                      : access == AST_READ_ONLY;
}

bool transaction_reads_only(const struct session *session) {
    const struct transaction *transaction = session->transaction;
    if (transaction->txn != NULL) return transaction->is_read_only;
    return is_read_only_with(session, AST_ACCESS_UNSET);
}

void transaction_set_waits(struct session *session, enum transaction_waits waits) {
    transaction_of(session)->never_waits = waits == WAITS_NEVER;
}

void transaction_open(struct session *session, enum txn_kind kind, enum ast_access access) {
    struct transaction *transaction = transaction_of(session);
    CHECK(transaction->txn == NULL);
    bool is_read_only = is_read_only_with(session, access);
    const struct txn_options options = {
        .isolation =
            isolation_of((enum ast_isolation)transaction->next_isolation, session->settings),
        .kind = kind,
        .is_of_client = true,
        .account = session->quota.account->key_hash,
        .access = is_read_only ? TXN_READ_ONLY : TXN_READ_WRITE,
        .claim_source = kind == TXN_EXPLICIT ? session_source(session) : NULL,
        .never_waits = transaction->never_waits,
        .lock_wait_ms = session->settings->lock_wait_ms,
        .session_floor = transaction->floor,
        .read_floor = &transaction->read_floor,
        .fault_out = &transaction->fault,
        .request_count = &session->counts.shard_requests,
        .work = session->work,
    };
    transaction->fault.kind = CLUSTER_FAULT_NONE;
    transaction->txn = txn_open(session_cluster(session), session->waiter, &options);
    if (session->is_unlogged) txn_set_unlogged(transaction->txn);
    if (session_follows_binlog(session))
        database_quota_exempt(session_cluster(session), session->waiter);
    transaction->isolation = (uint8_t)options.isolation;
    transaction->is_read_only = is_read_only;
    transaction->is_autocommit = transaction->is_single = kind == TXN_AUTOCOMMIT;
    transaction->is_explicit = 0;
    transaction->is_begun = transaction->has_read = transaction->has_written = 0;
    transaction->has_sent_rows = transaction->has_used_table = 0;
    transaction->statement_count = transaction->span_savepoint = 0;
    transaction->opened_count++;
    transaction->started_us = session->server->wall_us;
}

/* Fails inside an XA branch, which only XA statements may end (TRANSACTION-5). */
static enum status refuse_in_branch(struct session *session) {
    bool is_in = session->transaction->branch_phase != BRANCH_IS_NONE;
    return is_in ? transaction_refuse_phase(session) : STATUS_OK;
}

/* Resets the session's transaction state after the cluster's handle has been freed. */
static void transaction_forget(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    transaction->txn = NULL;
    past_close(transaction->past);
    transaction->past = NULL;
    transaction->is_explicit = transaction->is_running = 0;
    transaction->is_begun = transaction->has_read = transaction->has_written = 0;
    transaction->has_sent_rows = 0;
    transaction->is_read_only = 0;
    transaction->statement_count = 0;
    savepoints_forget(session);
    transaction->id_memo = NULL;
    session->restartable_txn = session->consistent_txn = NULL;
    session->has_binlog_position = false;
    transaction->next_isolation = AST_ISOLATION_UNSET;
    transaction->next_access = AST_ACCESS_UNSET;
    table_lock_end_uses(session, 0);
}

/* Checks that the transaction may commit, and adds the GTID of gtid_next to it. Returns END if it
 * must be rolled back without an error. */
static enum status admit_commit(struct session *session, bool *has_gtid_out) {
    const struct transaction *transaction = session->transaction;
    *has_gtid_out = session->gtid_next != NULL && !gtid_next_is_in_ddl(session) &&
                    !transaction->is_read_only &&
                    (transaction->has_written || transaction->is_begun);
    /* The request of a single statement may have committed already (READ-ONLY-1). */
    bool is_checked =
        !transaction->is_single && transaction->has_written && txn_has_written(transaction->txn);
    enum status status = is_checked ? read_only_check(session) : STATUS_OK;
    return status == STATUS_OK && *has_gtid_out ? gtid_next_before_commit(session) : status;
}

static enum status transaction_commit(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->txn == NULL) {
        transaction_forget(session);
        return STATUS_OK;
    }
    enum status status = table_lock_pass_commit(session);
    if (status != STATUS_OK) return status; /* The transaction stays open. */
    bool has_gtid;
    status = admit_commit(session, &has_gtid);
    if (status != STATUS_OK) {
        transaction_roll_back(session);
        if (status == STATUS_END) gtid_next_after_commit(session);
        return status == STATUS_END ? STATUS_OK : status;
    }
    status = txn_commit(transaction->txn, &transaction->floor);
    if (status == STATUS_OK && has_gtid) gtid_next_after_commit(session);
    session->counts.transactions.commits++;
    transaction_forget(session);
    /* The commit may have happened, but an error would tell the client that it did not. So the
     * connection is closed instead (TRANSACTION-2). */
    if (status == STATUS_UNKNOWN_OUTCOME) session_doubt(session);
    if (status == STATUS_TOO_LARGE && cluster_binlog(session_cluster(session)) != NULL)
        return binlog_budget_report(session->frame->diagnostics);
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error(session->frame->diagnostics, ER_TRANS_CACHE_FULL);
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

/* Rolls back without suspending, so the caller need not run on the session's fiber. */
static void roll_back_at_once(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    read_group_dissolve(session); /* Its scans may belong to the transaction. */
    session->counts.transactions.rollbacks += transaction->txn != NULL;
    if (transaction->txn != NULL) txn_rollback(transaction->txn, &transaction->floor);
    transaction_forget(session);
    if (transaction->branch_phase == BRANCH_IS_NONE) return;
    transaction->branch_phase = BRANCH_IS_ROLLED_BACK;
    transaction->branch_error = ER_XA_RBROLLBACK;
}

void transaction_roll_back(struct session *session) {
    struct txn *txn = transaction_of(session)->txn;
    if (txn != NULL) txn_abort_and_wait(txn);
    roll_back_at_once(session);
}

/* Ends a transaction that has done nothing, so SET TRANSACTION still applies to the next one. */
static void discard_unused(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    const uint8_t isolation = transaction->next_isolation, access = transaction->next_access;
    transaction_roll_back(session);
    transaction->next_isolation = isolation;
    transaction->next_access = access;
}

void transaction_lose_deadlock(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->is_running) {
        txn_abort_and_wait(transaction->txn);
        return;
    }
    transaction_roll_back(session);
    transaction->retry = (struct transaction_retry){0};
    if (transaction->branch_phase != BRANCH_IS_NONE) transaction->branch_error = ER_XA_RBDEADLOCK;
}

void transaction_abort(struct session *session) {
    roll_back_at_once(session);
    transaction_of(session)->retry = (struct transaction_retry){0};
}

enum status transaction_commit_implicitly(struct session *session) {
    if (session->transaction->is_running) /* The outer statement still uses the transaction. */
        return diagnostics_error(session->frame->diagnostics, ER_COMMIT_NOT_ALLOWED_IN_SF_OR_TRG);
    enum status status = refuse_in_branch(session);
    return status == STATUS_OK ? transaction_commit(session) : status;
}

/* ---- statements ---- */

static enum status admit_write(struct session *session) {
    if (!session->transaction->is_read_only) return read_only_check(session);
    return diagnostics_error(session->frame->diagnostics, ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
}

/* Returns whether the session copies tables for a consumer of the binlog. Such a copy needs the
 * expired rows, because their deletions are still to come (S7a). */
static bool seeds_consumer(struct session *session) {
    const uint64_t allowed = PRIVILEGE(REPLICATION_CLIENT) | PRIVILEGE(REPLICATION_SLAVE) |
                             PRIVILEGE(RELOAD) | PRIVILEGE(FLUSH_TABLES) | PRIVILEGE(SUPER);
    return (session->has_binlog_position || table_lock_has_all_read(session)) &&
           cluster_binlog(session_cluster(session)) != NULL &&
           (privilege_global(session) & allowed) != 0 && !PLANTED(DUMP_HIDES_EXPIRED);
}

static void span_open(struct session *session, struct transaction_span *span) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->txn == NULL) {
        span->is_own = session->settings->is_autocommit;
        transaction_open(session, TXN_EXPLICIT, AST_ACCESS_UNSET);
        transaction->is_explicit = 1;
    }
    span->opened_count = transaction->opened_count;
    span->outer_savepoint = transaction->span_savepoint;
    transaction->span_savepoint = span->savepoint = txn_savepoint(transaction->txn);
}

/* With autocommit off, the first use of a table makes the transaction outlast its statement. */
static void note_table_use(struct transaction *transaction) {
    transaction->has_used_table = 1;
    if (!transaction->is_autocommit) transaction->is_explicit = 1;
}

enum status transaction_begin_statement(struct session *session, enum transaction_use use) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->branch_phase > BRANCH_IS_ACTIVE) return transaction_refuse_phase(session);
    /* The statement may still be retried as the first of its transaction (TRANSACTION-3), because
     * the span's savepoint then stands for the start of the new transaction as well. */
    struct transaction_span *span = transaction->deferred_span;
    if (span != NULL && span->savepoint == 0 &&
        (use & (TRANSACTION_HAS_INNER | TRANSACTION_NO_TABLE)) == TRANSACTION_HAS_INNER)
        span_open(session, span);
    if (transaction->txn == NULL) {
        bool is_auto = session->settings->is_autocommit && !transaction->is_explicit;
        bool is_single =
            is_auto && (use & TRANSACTION_HAS_INNER) == 0 && session->gtid_next == NULL;
        transaction_open(session, is_single ? TXN_AUTOCOMMIT : TXN_EXPLICIT, AST_ACCESS_UNSET);
        transaction->is_autocommit = is_auto;
    }
    bool writes = (use & TRANSACTION_WRITES) != 0;
    enum status refused = writes ? admit_write(session) : STATUS_OK;
    if (refused == STATUS_OK && writes) refused = binlog_admit_write(session);
    if (refused != STATUS_OK) {
        if (!transaction->is_explicit) discard_unused(session);
        return refused;
    }
    txn_begin_statement(transaction->txn);
    txn_set_lock_wait(transaction->txn, session->settings->lock_wait_ms);
    const bool shows_expired =
        session->settings->shows_expired || (use == TRANSACTION_READS && seeds_consumer(session));
    if ((use & TRANSACTION_NO_TABLE) == 0) note_table_use(transaction);
    txn_set_expired(transaction->txn, shows_expired ? EXPIRED_SHOWN : EXPIRED_HIDDEN);
    if (writes)
        transaction->has_written = 1;
    else
        transaction->has_read = 1;
    transaction->is_running = 1;
    transaction->retry = (struct transaction_retry){0};
    transaction->statement_count++;
    return STATUS_OK;
}

void transaction_set_reads(struct session *session, enum statement_reads reads) {
    struct transaction *transaction = transaction_of(session);
    transaction->outermost_reads = reads;
    if (reads != READS_SNAPSHOT) txn_set_reads(transaction->txn, reads);
}

void transaction_order_locks(struct session *session, struct id_memo *memo) {
    struct transaction *transaction = transaction_of(session);
    transaction->id_memo = memo;
    if (memo->is_replayed) {
        txn_lock_row_by_row(transaction->txn);
        return;
    }
    txn_allow_restart(transaction->txn);
    session->restartable_txn = transaction->txn;
}

/* Records how to retry the current statement (TRANSACTION-3). It must be called before the
 * transaction ends, because ending it resets the statement count. */
static struct transaction_retry retry_of(const struct transaction *transaction) {
    CHECK(transaction->txn != NULL);
    return (struct transaction_retry){
        .is_possible = transaction->is_autocommit || transaction->statement_count == 1,
        .is_explicit = transaction->is_explicit,
        .isolation = transaction->next_isolation,
        .access = transaction->is_read_only ? AST_READ_ONLY : transaction->next_access,
    };
}

/* Replaces the statement's own error, because the client must learn that its whole transaction was
 * rolled back (TRANSACTION-4). */
static enum status report_aborted(struct session *session) {
    diagnostics_clear(session->frame->diagnostics);
    return diagnostics_status(session->frame->diagnostics, STATUS_ABORTED);
}

static enum status end_failed(struct session *session, enum status status) {
    struct transaction *transaction = transaction_of(session);
    /* The transaction may have committed, so the connection is closed instead of sending an error
     * (TRANSACTION-2). */
    if (status == STATUS_UNKNOWN_OUTCOME || txn_may_have_committed(transaction->txn))
        session_doubt(session);
    if (!transaction->is_explicit || outcome_ends_it(status)) {
        transaction_roll_back(session);
        if (status == STATUS_DEADLOCK) transaction->branch_error = ER_XA_RBDEADLOCK;
        return status;
    }
    if (txn_fail_statement(transaction->txn) == STATUS_OK && !txn_is_over(transaction->txn))
        return status; /* Only the statement was undone (TRANSACTION-1). */
    transaction_roll_back(session);
    return report_aborted(session);
}

enum status transaction_end_statement(struct session *session, enum status status) {
    struct transaction *transaction = transaction_of(session);
    CHECK(transaction->txn != NULL);
    transaction->is_running = 0;
    transaction->id_memo = NULL;
    session->restartable_txn = NULL;
    if (!txn_is_untouched(transaction->txn)) note_table_use(transaction); /* TRANSACTION-6 */
    transaction->retry = retry_of(transaction);
    txn_end_statement(transaction->txn);
    if (status != STATUS_OK || !transaction->is_autocommit) table_lock_end_statement(session);
    const uint8_t isolation = transaction->next_isolation, access = transaction->next_access;
    const bool is_empty = !transaction->is_explicit && !transaction->has_used_table;
    if (status != STATUS_OK)
        status = end_failed(session, status);
    else if (!transaction->is_explicit)
        status = transaction_commit(session);
    if (is_empty) { /* As in MySQL, SET TRANSACTION waits for a statement that uses a table. */
        transaction->next_isolation = isolation;
        transaction->next_access = access;
    }
    return status;
}

enum status transaction_enter_statement(struct session *session, enum transaction_use use,
                                        struct txn_outer *outer_out) {
    struct transaction *transaction = transaction_of(session);
    bool writes = (use & TRANSACTION_WRITES) != 0;
    enum status refused = writes ? admit_write(session) : STATUS_OK;
    if (refused != STATUS_OK) return refused;
    *outer_out = txn_enter_statement(transaction->txn);
    if ((use & TRANSACTION_NO_TABLE) == 0) note_table_use(transaction);
    if (writes) transaction->has_written = 1;
    return STATUS_OK;
}

enum status transaction_leave_statement(struct session *session, const struct txn_outer *outer,
                                        enum status status) {
    struct txn *txn = transaction_of(session)->txn;
    if (status != STATUS_OK && !txn_is_over(txn) && txn_fail_statement(txn) != STATUS_OK)
        status = diagnostics_status(session->frame->diagnostics, STATUS_ABORTED);
    txn_leave_statement(txn, outer);
    return status;
}

static void explain_full_memory(struct diagnostics *diagnostics, const char *node,
                                uint32_t detail) {
    if ((detail & (TXN_LIMIT_DETAIL | ROW_LIMIT_DETAIL)) == 0)
        diagnostics_explain(
            diagnostics,
            "The memory of %s is full; split the transaction, for example with LIMIT or by ranges "
            "of the primary key, keep less in tables with STORAGE MEMORY, or add memory",
            node);
    else if (detail & HISTORY_LIMIT_DETAIL)
        diagnostics_explain(
            diagnostics,
            "Open transactions still need more than %u MiB of old versions of this row on %s. End "
            "the oldest ones in information_schema.INNODB_TRX, or raise --memory",
            detail & LIMIT_DETAIL_MIB, node);
    else if (detail & ROW_LIMIT_DETAIL)
        diagnostics_explain(
            diagnostics,
            "The row is too large for the memory of %s: it needs more than %u MiB with its index "
            "entries. Each word of a FULLTEXT index and each value of a multi-valued index repeats "
            "the primary key, so shorten that key or the value, or raise --memory",
            node, detail & LIMIT_DETAIL_MIB);
    else
        diagnostics_explain(
            diagnostics,
            "The open transactions of this account hold too many locks and rows: they exceed its "
            "share of %u MiB on %s. Commit or roll back some of them, or raise --memory",
            detail & LIMIT_DETAIL_MIB, node);
}

void transaction_explain_failure(struct session *session) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct cluster_fault *fault = &transaction_of(session)->fault;
    struct cluster_reason reason;
    const enum status cause = diagnostics->cause;
    enum mysql_error number = ER_UNKNOWN_ERROR;
    if (cause == STATUS_ABORTED) number = ER_LOCK_DEADLOCK;
    if (cause == STATUS_FULL) number = ER_RECORD_FILE_FULL;
    bool is_explained = (number != ER_UNKNOWN_ERROR || cause == STATUS_UNAVAILABLE) &&
                        diagnostics->error.number == number &&
                        cluster_explain(session_cluster(session), cause, fault, &reason);
    fault->kind = CLUSTER_FAULT_NONE;
    if (!is_explained) return;
    if (cause == STATUS_ABORTED) {
        diagnostics_explain(diagnostics, "The transaction was rolled back because %s", reason.text);
    } else if (cause == STATUS_FULL) {
        explain_full_memory(diagnostics, reason.text, fault->limit_detail);
    } else {
        diagnostics_clear(diagnostics);
        (void)!diagnostics_error_text(diagnostics, number, "The data is unavailable because %s",
                                      reason.text);
        diagnostics->cause = cause;
    }
}

struct cluster_fault *transaction_fault(struct session *session) {
    return &transaction_of(session)->fault;
}

bool transaction_has_met_outage(const struct session *session) {
    return cluster_fault_has_lasted(session_cluster(session), &session->transaction->fault);
}

bool transaction_may_repeat(const struct session *session, enum status status) {
    if (session->frame->answer->has_rows) return false;
    if (status == STATUS_OLD_SCHEMA) return true;
    /* After an abort, only the first statement of a transaction is retried, because the client may
     * have acted on the results of earlier ones (TRANSACTION-3). */
    return status == STATUS_ABORTED && session->transaction->retry.is_possible &&
           !transaction_has_met_outage(session);
}

void transaction_repeat(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    const struct transaction_retry retry = transaction->retry;
    transaction->retry = (struct transaction_retry){0};
    /* There is nothing to reopen if the transaction is still open, because only the statement was
     * undone, or if its options were not saved for a retry. */
    if (transaction->txn != NULL || !retry.is_possible) return;
    transaction->next_isolation = retry.isolation;
    transaction->next_access = retry.access;
    if (!retry.is_explicit) return;
    transaction_open(session, TXN_EXPLICIT, (enum ast_access)retry.access);
    transaction->is_explicit = 1;
}

enum status transaction_span_begin(struct session *session, struct transaction_span *span) {
    *span = (struct transaction_span){0};
    span_open(session, span);
    /* Count this as a statement, so that the next one is not retried in a new transaction, which
     * would lack the savepoint (TRANSACTION-3). */
    transaction_of(session)->statement_count++;
    return STATUS_OK;
}

void transaction_span_defer(struct session *session, struct transaction_span *span) {
    struct transaction *transaction = transaction_of(session);
    *span = (struct transaction_span){0};
    if (!transaction->is_running) transaction->deferred_span = span;
}

enum status transaction_span_end(struct session *session, const struct transaction_span *span,
                                 enum status status) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->deferred_span == span) transaction->deferred_span = NULL;
    if (span->savepoint == 0 || transaction->txn == NULL) return status;
    /* A client may end the transaction between two BINLOG statements. Only a span from the start
     * goes on in the next transaction, which may be a retry (TRANSACTION-3). */
    if (span->savepoint > 1 && span->opened_count != transaction->opened_count) return status;
    if (status == STATUS_OK && span->is_own) status = transaction_commit(session);
    if (status != STATUS_OK && transaction->txn != NULL &&
        (span->is_own || txn_rollback_to(transaction->txn, span->savepoint) != STATUS_OK))
        transaction_roll_back(session);
    if (span->opened_count != transaction->opened_count) return status;
    transaction->span_savepoint = span->outer_savepoint;
    savepoints_release_removed(transaction);
    return status;
}

void transaction_begin_reading(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    transaction->next_isolation = AST_REPEATABLE_READ;
    transaction_open(session, TXN_EXPLICIT, AST_READ_ONLY);
    transaction->is_explicit = 1;
}

void transaction_end_reading(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    if (transaction->txn != NULL) txn_rollback(transaction->txn, &transaction->floor);
    transaction_forget(session);
}

void transaction_note_sent_rows(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    transaction->has_sent_rows = transaction->is_explicit;
}

void transaction_raise_floor(struct session *session, uint64_t floor) {
    struct transaction *transaction = transaction_of(session);
    transaction->floor = MAX(transaction->floor, floor);
    transaction->read_floor = MAX(transaction->read_floor, floor);
}

uint16_t transaction_flags(const struct session *session) {
    const struct transaction *transaction = session->transaction;
    uint16_t flags = 0;
    if (session->settings->is_autocommit) flags |= RESULT_AUTOCOMMIT;
    bool is_open = transaction->is_explicit && !transaction->is_autocommit;
    if (is_open) flags |= RESULT_IN_TRANSACTION;
    if (is_open && transaction->is_read_only) flags |= RESULT_IN_READ_ONLY_TRANSACTION;
    return flags;
}

/* ---- BEGIN, COMMIT, ROLLBACK ---- */

enum status begin_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_begin *begin = statement->begin;
    struct transaction *transaction = transaction_of(session);
    uint8_t isolation = transaction->next_isolation, access = transaction->next_access;
    if (transaction->txn != NULL) isolation = AST_ISOLATION_UNSET, access = AST_ACCESS_UNSET;
    if (begin->as_of != NULL && begin->access != AST_READ_ONLY)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "AS OF TIMESTAMP without READ ONLY");
    const struct past *past = NULL;
    enum status status =
        begin->as_of != NULL ? past_open_moment(session, begin->as_of, &past) : STATUS_OK;
    if (status == STATUS_OK) status = transaction_commit_implicitly(session);
    if (status == STATUS_OK) status = table_lock_release_for_begin(session);
    if (status != STATUS_OK) return status;
    transaction->next_isolation = isolation;
    transaction->next_access = begin->access != AST_ACCESS_UNSET ? (uint8_t)begin->access : access;
    transaction_open(session, TXN_EXPLICIT, begin->access);
    transaction->is_explicit = transaction->is_begun = 1;
    if (past != NULL) {
        transaction->statement_count++; /* A retry would read the present (TRANSACTION-3). */
        status = past_open(session_cluster(session), session->waiter, past_point_of(past),
                           &transaction->past);
        if (status != STATUS_OK) transaction_roll_back(session);
        return status == STATUS_OK ? status : past_refuse(session, status);
    }
    if (!begin->with_snapshot) return STATUS_OK;
    /* Count this as a statement, so that the next one is not retried in a new transaction, which
     * would have another snapshot (TRANSACTION-3). */
    transaction->statement_count++;
    status = txn_take_snapshot(transaction->txn);
    session->consistent_txn = transaction->txn;
    /* The workers of a parallel dump begin while another session holds the lock and reads the
     * position. An application that happens to begin then must not see expired rows. */
    session->has_binlog_position =
        table_lock_has_all_read(session) ||
        (table_lock_stops_commits(session) && session_is_dump_program(session));
    if (status == STATUS_OK) return STATUS_OK;
    transaction_roll_back(session);
    return diagnostics_status(session->frame->diagnostics, status);
}

/* Opens the next transaction of COMMIT AND CHAIN, with the same isolation level and access mode.
 * Like BEGIN, it releases the locks of LOCK TABLES. */
static enum status transaction_chain(struct session *session, uint8_t isolation, uint8_t access) {
    struct transaction *transaction = transaction_of(session);
    const enum status status = table_lock_release_for_begin(session);
    if (status != STATUS_OK) return status;
    transaction->next_isolation = isolation;
    transaction->next_access = access;
    transaction_open(session, TXN_EXPLICIT, AST_ACCESS_UNSET);
    transaction->is_explicit = transaction->is_begun = 1;
    return STATUS_OK;
}

enum status end_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_end *end = statement->end;
    struct transaction *transaction = transaction_of(session);
    bool chains = end->chain == AST_YES || (end->chain == AST_UNSET && end->release != AST_YES &&
                                            session->settings->completion == 1);
    bool releases = end->release == AST_YES ||
                    (end->release == AST_UNSET && !chains && session->settings->completion == 2);
    uint8_t isolation = transaction->next_isolation;
    uint8_t access = transaction->is_read_only ? AST_READ_ONLY : AST_ACCESS_UNSET;
    enum status status = refuse_in_branch(session);
    if (status != STATUS_OK) return status;
    if (statement->kind == AST_COMMIT)
        status = transaction_commit(session);
    else
        transaction_roll_back(session);
    if (releases) session->must_close = 1;
    if (status == STATUS_OK && chains) return transaction_chain(session, isolation, access);
    return status;
}

/* ---- XA branches ---- */

/* With autocommit off, SAVEPOINT opens a transaction here, but not in MySQL. */
static bool has_only_savepoints(const struct transaction *transaction) {
    return !transaction->is_begun && !transaction->is_running && !transaction->has_used_table &&
           txn_is_untouched(transaction->txn);
}

enum status transaction_begin_branch(struct session *session, struct slice name) {
    struct transaction *transaction = transaction_of(session);
    CHECK(transaction->branch_phase == BRANCH_IS_NONE && name.size <= BRANCH_NAME_MAX);
    if (transaction->txn != NULL && !has_only_savepoints(transaction))
        return diagnostics_error(session->frame->diagnostics, ER_XAER_OUTSIDE);
    if (transaction->txn != NULL) discard_unused(session);
    transaction_open(session, TXN_EXPLICIT, AST_ACCESS_UNSET);
    transaction->is_explicit = transaction->is_begun = 1;
    /* Count this as a statement, so that the next one is not retried in a new transaction, which
     * would not be this XA branch (TRANSACTION-3). */
    transaction->statement_count++;
    enum status status = txn_enter_branch(transaction->txn, name);
    if (status == STATUS_OK) {
        transaction->branch_phase = BRANCH_IS_ACTIVE;
        transaction->branch_name_size = (uint8_t)name.size;
        memcpy(transaction->branch_name, name.data, name.size);
        return STATUS_OK;
    }
    transaction_roll_back(session);
    if (status == STATUS_LOCK_NOWAIT)
        return diagnostics_error(session->frame->diagnostics, ER_XAER_DUPID);
    return diagnostics_status(session->frame->diagnostics, status);
}

struct slice transaction_branch(const struct session *session) {
    const struct transaction *transaction = session->transaction;
    if (transaction->branch_phase == BRANCH_IS_NONE) return SLICE_EMPTY;
    return slice_of(transaction->branch_name, transaction->branch_name_size);
}

void transaction_set_branch_phase(struct session *session, enum branch_phase phase) {
    struct transaction *transaction = transaction_of(session);
    transaction->branch_phase = (uint8_t)phase;
    transaction->branch_error = 0;
}

/* Reports a failed XA PREPARE or one-phase commit as ER_XA_RBROLLBACK (1402). That error promises a
 * rollback, so an unknown outcome closes the connection instead. */
static enum status report_rolled_back(struct session *session, enum status status) {
    if (status == STATUS_OK) return STATUS_OK;
    if (status == STATUS_UNKNOWN_OUTCOME) {
        /* The branch may have been prepared or committed, so the connection is closed instead of
         * sending an error (TRANSACTION-2). */
        session_doubt(session);
        return diagnostics_status(session->frame->diagnostics, status);
    }
    diagnostics_clear(session->frame->diagnostics);
    return diagnostics_error(session->frame->diagnostics, ER_XA_RBROLLBACK);
}

enum status transaction_prepare(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    CHECK(transaction->txn != NULL && transaction->branch_phase == BRANCH_IS_IDLE);
    enum status status = table_lock_pass_commit(session);
    if (status != STATUS_OK) return status; /* The branch stays idle. */
    status = txn_prepare(transaction->txn, session->quota.account->key, &transaction->floor);
    session->counts.transactions.prepares++;
    transaction->branch_phase = BRANCH_IS_NONE;
    transaction_forget(session);
    return report_rolled_back(session, status);
}

enum status transaction_commit_branch(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    CHECK(transaction->branch_phase == BRANCH_IS_IDLE);
    enum status status = transaction_commit(session);
    /* The commit did not start, so the branch stays idle. */
    if (transaction->txn != NULL) return status;
    transaction->branch_phase = BRANCH_IS_NONE;
    return report_rolled_back(session, status);
}

void transaction_end_branch(struct session *session) {
    roll_back_at_once(session);
    transaction_set_branch_phase(session, BRANCH_IS_NONE);
}

enum status transaction_refuse_phase(struct session *session) {
    static const char *const phases[] = {[BRANCH_IS_NONE] = "NON-EXISTING",
                                         [BRANCH_IS_ACTIVE] = "ACTIVE",
                                         [BRANCH_IS_IDLE] = "IDLE",
                                         [BRANCH_IS_ROLLED_BACK] = "ROLLBACK ONLY"};
    return diagnostics_error(session->frame->diagnostics, ER_XAER_RMFAIL,
                             phases[session->transaction->branch_phase]);
}

/* ---- SET TRANSACTION ---- */

static enum status put_characteristic(struct session *session, enum ast_scope scope,
                                      enum variable variable, const struct value *value) {
    if (scope != AST_SCOPE_GLOBAL) return settings_put(session, variable, value);
    enum status status = settings_put_global(session, variable, value);
    return status == STATUS_OK ? sql_peers_set(session, variable) : status;
}

enum status set_transaction_run(struct session *session, const struct ast_statement *statement) {
    static const char *const levels[] = {[AST_READ_UNCOMMITTED] = "READ-UNCOMMITTED",
                                         [AST_READ_COMMITTED] = "READ-COMMITTED",
                                         [AST_REPEATABLE_READ] = "REPEATABLE-READ",
                                         [AST_SERIALIZABLE] = "SERIALIZABLE"};
    const struct ast_set_transaction *set = statement->set_transaction;
    struct transaction *transaction = transaction_of(session);
    if (set->scope == AST_SCOPE_NONE) {
        if (transaction->is_running || (transaction_flags(session) & RESULT_IN_TRANSACTION) != 0)
            return diagnostics_error(session->frame->diagnostics,
                                     ER_CANT_CHANGE_TX_CHARACTERISTICS);
        if (set->isolation != AST_ISOLATION_UNSET)
            transaction->next_isolation = (uint8_t)set->isolation;
        if (set->access != AST_ACCESS_UNSET) transaction->next_access = (uint8_t)set->access;
        return STATUS_OK;
    }
    /* The session's new setting overrides an earlier SET TRANSACTION. */
    if (set->scope != AST_SCOPE_GLOBAL && transaction->txn == NULL) {
        if (set->isolation != AST_ISOLATION_UNSET)
            transaction->next_isolation = AST_ISOLATION_UNSET;
        if (set->access != AST_ACCESS_UNSET) transaction->next_access = AST_ACCESS_UNSET;
    }
    enum status status = STATUS_OK;
    if (set->isolation != AST_ISOLATION_UNSET) {
        struct value value = value_of_string(slice_of_text(levels[set->isolation]), 255);
        status = put_characteristic(session, set->scope, VARIABLE_transaction_isolation, &value);
    }
    if (status == STATUS_OK && set->access != AST_ACCESS_UNSET) {
        struct value value = value_of_int(set->access == AST_READ_ONLY);
        status = put_characteristic(session, set->scope, VARIABLE_transaction_read_only, &value);
    }
    return status;
}
