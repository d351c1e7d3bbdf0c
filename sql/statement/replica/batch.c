/* batch.c: the applier's local transaction, which holds several transactions of the source.
 *
 *   (BATCH-1) A batch first locks the entry with the applied GTIDs, and reads it. It applies only
 *       transactions that the entry lacks, and writes the entry in its own commit. Two appliers
 *       therefore take turns and apply each transaction once, and a commit with an unknown outcome
 *       needs no repair (A1).
 *   (BATCH-2) While the cluster has a binlog, a channel commits several transactions together only
 *       if the journal has all their writes. Otherwise it repeats them one by one (REPLICA-RUN-3).
 *       The first shard enforces that too, because it may learn of a new binlog before the channel.
 *   (BATCH-3) A position cannot tell which of the events at hand another applier has applied. So a
 *       batch also locks the stored position, and fails unless that is where this applier has left
 *       it.
 */
#include "base/planted.h"
#include "cluster/binlog/client.h"
#include "cluster/txn_options.h"
#include "sql/statement/replica/applier_private.h"

static bool has_progress(const struct applier *applier) {
    return applier->options->progress.size > 0;
}

struct replica_state batch_state(const struct applier *applier, struct arena *arena) {
    return (struct replica_state){applier->session, applier->batch.txn, arena};
}

enum status batch_report(const struct applier *applier, enum status status) {
    if (status == STATUS_OK) return STATUS_OK;
    return diagnostics_status(applier->session->frame->diagnostics, status);
}

/* Only a channel keeps GTIDs. A point-in-time restore makes new transactions of old ones. */
static bool is_relayed(const struct applier *applier) {
    return applier->session->is_applier &&
           cluster_binlog(session_cluster(applier->session)) != NULL;
}

bool batch_is_inseparable(const struct applier *applier) {
    return !applier->batch.journal.has_all_writes && is_relayed(applier);
}

void batch_set_session_state(struct applier *applier, struct slice state) {
    applier->batch.step.session_state = arena_copy(&applier->batch.arena, state);
}

static enum status lock_position(struct applier *applier, const struct replica_state *state) {
    struct replica_entry *entry = &applier->batch.position;
    if (applier->position_name.size == 0) return STATUS_OK;
    enum status status = replica_state_read(state, applier->position_name, LOCK_EXCLUSIVE, entry);
    if (status != STATUS_OK) return status;
    const struct source_position stored = position_decode(entry->value);
    /* The channel takes this for a conflict, and connects again (BATCH-3). */
    return position_equal(&stored, &applier->report.committed) ? STATUS_OK : STATUS_LOCK_TIMEOUT;
}

static enum status store_position(struct applier *applier) {
    const struct replica_state state = batch_state(applier, &applier->batch.arena);
    if (PLANTED(STALE_POSITION) && applier->batch.added_count > 1) return STATUS_OK;
    if (applier->position_name.size == 0) return STATUS_OK;
    return batch_report(applier,
                        replica_state_write(&state, &applier->batch.position,
                                            position_encode(&applier->boundary, state.arena)));
}

enum status batch_begin(struct applier *applier) {
    struct session *session = applier->session;
    struct applier_batch *batch = &applier->batch;
    if (batch->txn != NULL) return STATUS_OK;
    if (transaction_reads_only(session))
        return diagnostics_error(session->frame->diagnostics,
                                 ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
    enum status status = transaction_span_begin(session, &batch->span);
    if (status != STATUS_OK) return status;
    batch->txn = session->transaction->txn;
    txn_await_sync(batch->txn); /* The sender would go on after a lost batch (D5). */
    batch->bytes = batch->added_count = 0;
    const struct slice session_state = arena_copy(session->frame->arena, batch->step.session_state);
    arena_reset(&batch->arena);
    batch_set_session_state(applier, session_state); /* DDL ends a batch inside a transaction. */
    batch->journal = journal_of(&batch->arena);
    batch->journal.has_all_writes = is_relayed(applier);
    batch->gtids.executed = gtid_set_empty(&batch->arena);
    if (!has_progress(applier)) return STATUS_OK;
    const struct replica_state state = batch_state(applier, &batch->arena);
    status = applied_gtids_read(&state, applier->options->progress, LOCK_EXCLUSIVE, &batch->gtids);
    return batch_report(applier, status == STATUS_OK ? lock_position(applier, &state) : status);
}

/* The planted fault of the simulator: the rows commit first, and the progress afterwards. */
static enum status commit_apart(struct applier *applier) {
    struct applier_batch *batch = &applier->batch;
    enum status status = transaction_span_end(applier->session, &batch->span, STATUS_OK);
    batch->txn = NULL;
    if (status != STATUS_OK) return status;
    const struct replica_state state = replica_state_begin(applier->session, &batch->arena);
    status =
        replica_state_read(&state, applier->options->progress, LOCK_EXCLUSIVE, &batch->gtids.entry);
    if (status == STATUS_OK) status = applied_gtids_write(&state, &batch->gtids);
    return batch_report(applier, replica_state_end(&state, status));
}

/* The origins are attached even without a binlog, because one may be beginning. */
static enum status attach_journal(struct applier *applier) {
    struct applier_batch *batch = &applier->batch;
    if (batch->journal.step_count > 1 && batch_is_inseparable(applier)) /* BATCH-2 */
        return diagnostics_error(applier->session->frame->diagnostics, ER_TRANS_CACHE_FULL);
    txn_set_journal(batch->txn, journal_encode(&batch->journal));
    if (batch->journal.step_count > 1 && !batch->journal.has_all_writes &&
        applier->session->is_applier)
        txn_set_inseparable(batch->txn);
    return STATUS_OK;
}

enum status batch_commit(struct applier *applier) {
    struct applier_batch *batch = &applier->batch;
    if (batch->txn == NULL) return STATUS_OK;
    enum status status = rows_apply(applier);
    if (status == STATUS_OK) status = attach_journal(applier);
    if (status == STATUS_OK) status = store_position(applier);
    if (status == STATUS_OK && has_progress(applier) && batch->added_count > 0) {
        const struct replica_state state = batch_state(applier, &batch->arena);
        status = PLANTED(PROGRESS_APART)
                     ? commit_apart(applier)
                     : batch_report(applier, applied_gtids_write(&state, &batch->gtids));
    }
    if (status == STATUS_OK) status = transaction_span_end(applier->session, &batch->span, status);
    if (status != STATUS_OK) return status;
    batch->txn = NULL;
    applier->report.committed = applier->boundary;
    applier->report.applied_count += batch->added_count;
    applier->report.batch_count = applier_is_in_transaction(applier);
    return STATUS_OK;
}

void batch_roll_back(struct applier *applier) {
    struct applier_batch *batch = &applier->batch;
    /* A failed statement or a client may have ended the transaction already. */
    if (batch->txn != NULL && batch->txn == applier->session->transaction->txn)
        (void)!transaction_span_end(applier->session, &batch->span, STATUS_INVALID);
    batch->txn = NULL;
    batch->has_intent = false;
}
