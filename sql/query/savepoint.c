/* savepoint.c: SAVEPOINT, ROLLBACK TO SAVEPOINT and RELEASE SAVEPOINT.
 *
 * A session keeps its savepoints in a list, newest first. Each names a statement number of the
 * transaction, from which the shards can undo the writes (X9).
 *
 *   (SAVEPOINT-1) A stored function or trigger sees only the savepoints that were set during its
 *       run, and they are released when it returns. It can therefore undo no write of the statement
 *       that has called it. A procedure shares the savepoints of its caller.
 */
#include "sql/query/query.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction_private.h"

struct savepoint {
    struct savepoint *next; /* The next older savepoint. */
    struct slice name;
    uint32_t number;
    uint32_t level; /* SAVEPOINT-1 */
    /* The number of entries in session->table_uses, the transaction's shared metadata locks, when
     * the savepoint was set. */
    uint32_t use_count;
    /* When the savepoint was set, the transaction had used no table and had no snapshot. */
    bool is_at_start;
};

/* Unlinks and frees the savepoint at `at`, together with its name, which is stored after it in the
 * same allocation. */
static void savepoint_remove(struct session *session, struct savepoint **at) {
    struct chunk_source *source = session_source(session);
    struct savepoint *savepoint = *at;
    *at = savepoint->next;
    source->give(source, savepoint, sizeof *savepoint + savepoint->name.size);
}

/* Frees the savepoints that are newer than `kept`, or all of them if it is NULL. */
static void savepoints_remove_after(struct session *session, const struct savepoint *kept) {
    struct transaction *transaction = transaction_of(session);
    while (transaction->savepoints != kept) savepoint_remove(session, &transaction->savepoints);
}

void savepoints_forget(struct session *session) { savepoints_remove_after(session, NULL); }

static bool is_of_level(const struct transaction *transaction, const struct savepoint *savepoint) {
    return savepoint != NULL && savepoint->level == transaction->savepoint_level;
}

void transaction_enter_savepoint_level(struct session *session) {
    transaction_of(session)->savepoint_level++;
}

void transaction_leave_savepoint_level(struct session *session) {
    struct transaction *transaction = transaction_of(session);
    while (is_of_level(transaction, transaction->savepoints))
        savepoint_remove(session, &transaction->savepoints);
    transaction->savepoint_level--;
}

/* Returns the link to the savepoint of the current level that has this name, or NULL. */
static struct savepoint **savepoint_find(struct transaction *transaction, struct slice name) {
    for (struct savepoint **at = &transaction->savepoints; is_of_level(transaction, *at);
         at = &(*at)->next)
        if (slice_equal_nocase((*at)->name, name)) return at;
    return NULL;
}

void savepoints_release_removed(const struct transaction *transaction) {
    const uint32_t newest = transaction->savepoints == NULL ? 0 : transaction->savepoints->number;
    if (transaction->txn != NULL)
        txn_release_savepoints(transaction->txn, MAX(newest, transaction->span_savepoint));
}

static void savepoint_set(struct session *session, struct slice name) {
    struct transaction *transaction = transaction_of(session);
    struct savepoint **old = savepoint_find(transaction, name);
    if (old != NULL) savepoint_remove(session, old);
    savepoints_release_removed(transaction);
    struct chunk_source *source = session_source(session);
    struct savepoint *savepoint = source->take(source, sizeof *savepoint + name.size);
    if (name.size > 0) memcpy(savepoint + 1, name.data, name.size);
    *savepoint = (struct savepoint){.next = transaction->savepoints,
                                    .name = slice_of(savepoint + 1, name.size),
                                    .number = txn_savepoint(transaction->txn),
                                    .level = transaction->savepoint_level,
                                    .use_count = session->table_uses.count,
                                    .is_at_start = !table_uses_have_table(&session->table_uses) &&
                                                   txn_is_untouched(transaction->txn)};
    transaction->savepoints = savepoint;
}

enum status savepoint_run(struct session *session, const struct ast_statement *statement) {
    struct transaction *transaction = transaction_of(session);
    struct slice name = statement->savepoint->name;
    if (transaction->branch_phase > BRANCH_IS_ACTIVE) return transaction_refuse_phase(session);
    if (statement->kind == AST_SAVEPOINT) {
        if (transaction->txn == NULL && session->settings->is_autocommit) return STATUS_OK;
        enum status room = memory_require(session, name.size);
        if (room != STATUS_OK) return room;
        if (transaction->txn == NULL) transaction_open(session, TXN_EXPLICIT, AST_ACCESS_UNSET);
        if (!transaction->is_running) {
            transaction->is_explicit = 1;
            /* Count this as a statement, so that the next one is not retried in a new transaction,
             * which would lack the savepoint (TRANSACTION-3). */
            transaction->statement_count++;
        }
        savepoint_set(session, name);
        session->counts.transactions.savepoints++;
        return STATUS_OK;
    }
    struct savepoint **link = savepoint_find(transaction, name);
    if (link == NULL) {
        return diagnostics_error(session->frame->diagnostics, ER_SP_DOES_NOT_EXIST, "SAVEPOINT",
                                 arena_text(session->frame->arena, name));
    }
    const struct savepoint *found = *link;
    if (statement->kind == AST_RELEASE_SAVEPOINT) {
        savepoints_remove_after(session, found->next);
        savepoints_release_removed(transaction);
        return STATUS_OK;
    }
    savepoints_remove_after(session, found);
    session->counts.transactions.savepoint_rollbacks++;
    if (transaction->is_running) {
        /* The outer statement keeps its snapshot and locks, and it ends a lost transaction. */
        if (txn_rollback_to(transaction->txn, found->number) == STATUS_OK) return STATUS_OK;
        return diagnostics_status(session->frame->diagnostics, STATUS_ABORTED);
    }
    /* As in InnoDB, ROLLBACK TO SAVEPOINT keeps the row locks, unless the savepoint was set before
     * the transaction's first use of a table. The metadata locks taken since the savepoint are
     * released only if no row lock remains. */
    enum status status = found->is_at_start ? txn_restart(transaction->txn, found->number)
                                            : txn_rollback_to(transaction->txn, found->number);
    if (!txn_has_locks(transaction->txn)) table_lock_end_uses(session, found->use_count);
    if (status == STATUS_OK) return STATUS_OK;
    transaction_roll_back(session);
    return diagnostics_status(session->frame->diagnostics, status);
}
