/* shard_log.c: the loop that applies confirmed log records in order (STATE-LOG-1), and log replay
 * during recovery.
 *
 * On a primary, the transaction that appended a COMMIT, PREPARE or COMPLETE record waits for its
 * position, and finishes its own work when the position is confirmed. Every other record is applied
 * from its bytes, as on a backup.
 */
#include "storage/replica/backup_replica.h"
#include "storage/replica/replica.h"
#include "storage/report/compare.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"
#include "storage/state/rows.h"
#include "storage/system/system_shard.h"
#include "storage/txn/chain.h"
#include "storage/txn/lost_write.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant.h"

#define APPLY_RECORDS_MAX 256 /* records applied in one step */
/* bytes applied in one step, unless a single record is longer */
#define APPLY_BYTES_MAX ((size_t)256 << 10)

/* ---- confirmed positions ---- */

static bool waiter_is_of_transaction(const struct log_waiter *waiter) {
    return waiter->kind == WAITER_COMMIT || waiter->kind == WAITER_PREPARE ||
           waiter->kind == WAITER_COMPLETE;
}

static void log_waiter_notify(struct shard *shard, struct log_waiter *waiter, struct effects *out) {
    CHECK(!list_holds(&waiter->link));
    switch (waiter->kind) {
    case WAITER_COMMIT:
    case WAITER_PREPARE:
    case WAITER_COMPLETE: participant_on_confirmed(shard, waiter, out); return;
    case WAITER_ABORT_MARKER: orphan_resolver_on_confirmed(shard, waiter, out); return;
    case WAITER_SCHEMA: shard_on_schema_confirmed(shard, waiter, out); return;
    case WAITER_TERM: shard_on_term_confirmed(shard, out); return;
    case WAITER_COUNTER:
    case WAITER_SEQUENCE:
        system_on_confirmed(shard, waiter, out);
        shard_on_time(shard, out);
        return;
    }
    UNREACHABLE();
}

/* Loads the rows of an undecided transaction, so that neither its outcome nor a failover has to
 * wait for them. A primary has them, because they are pending. */
static enum status record_load_undecided(struct shard *shard, const struct record *record) {
    if (record->kind != RECORD_PREPARE && record->kind != RECORD_PART) return STATUS_OK;
    if (shard_is_primary(shard)) return STATUS_OK;
    if (record->kind == RECORD_PART) {
        /* The rows of a large chain would evict the hot ones, and then each other. */
        const struct chain *chain = chain_find(shard->chains, record->part.first_position);
        if (chain != NULL && (chain->space != 0 || chain->restoring != RESTORING_NONE))
            return STATUS_OK;
    }
    const struct slice ops = record->kind == RECORD_PART ? record->part.ops : record->prepare.ops;
    const enum status status = shard_load_ops(shard, ops, &shard->log.done_bytes);
    if (status == STATUS_NOT_CACHED) shard_log_await_blocks(shard, shard_prefetch_budget(shard));
    return status;
}

/* Decodes and applies a confirmed record. Returns END if the caller must try again, because the
 * record is only partly applied or memory is being freed. Applying a change twice is harmless (D4).
 */
static enum status shard_log_apply_bytes(struct shard *shard, struct slice bytes) {
    struct record record;
    if (shard_log_is_waiting(shard)) return STATUS_NOT_CACHED;
    if (record_decode(bytes, &record) != STATUS_OK) return STATUS_CORRUPT;
    const bool had_retired = !fragments_step_end(shard->fragments, 0);
    enum status status = record_load_undecided(shard, &record);
    if (status == STATUS_OK) status = shard_apply_record(shard, &record, bytes);
    if (status == STATUS_OK) shard->log.done_bytes = 0;
    if (status != STATUS_FULL && status != STATUS_BUSY) return status;
    /* Freeing the remains of this attempt must not count as progress, or it would repeat
     * forever. */
    fragments_free_retired(shard->fragments);
    /* BUSY means that dropped tables hold all slots, which eviction cannot change. */
    if (had_retired || (status == STATUS_BUSY && shard_make_room(shard))) return STATUS_END;
    if (status == STATUS_FULL) status = shard->store->make_room(shard);
    if (status == STATUS_END || status == STATUS_NOT_CACHED) return status;
    /* A purge or a commit that would free memory may be waiting for the write buffer. */
    return fragments_await_room(shard->fragments, LSM_SHARED) == STATUS_OK ? status
                                                                           : STATUS_NOT_CACHED;
}

/* Applies the record at the next position and notifies its waiter. Returns the status of
 * shard_log_apply_bytes. */
static enum status shard_log_apply_next(struct shard *shard, struct effects *out) {
    CHECK(shard->log.applied < shard->log.confirmed);
    struct shard_log *log = &shard->log;
    uint64_t position = log->applied + 1;
    struct log_waiter *waiter = shard_log_waiter_at(shard, position);
    const bool is_own = waiter != NULL && waiter_is_of_transaction(waiter);
    if (!is_own || waiter->kind == WAITER_COMPLETE) {
        enum status status =
            is_own ? lost_write_apply_all(shard, waiter)
                   : shard_log_apply_bytes(shard, log_tail_record(&log->tail, position));
        if (status == STATUS_DAMAGED) {
            shard_log_note_damage(shard);
            status = STATUS_NOT_CACHED;
        }
        /* The record is only partly applied. Applying continues in a later step. */
        if (status == STATUS_END || status == STATUS_NOT_CACHED) {
            redo_reached(shard->store->redo, shard->id, position);
            return status;
        }
        if (status != STATUS_OK) {
            shard->store->stop_reason =
                status == STATUS_FULL
                    ? "the data dictionary and the open transactions need more memory than this "
                      "daemon has. Start it with a larger --memory."
                    : "a replicated log record is damaged and cannot be applied. If a restart does "
                      "not help, rebuild this daemon from another replica.";
            return status;
        }
    }
    log->applied = position;
    if (waiter != NULL) {
        list_remove(&waiter->link);
        log_waiter_notify(shard, waiter, out);
    }
    if (position == shard->compare_position) compare_on_applied(shard, out);
    return STATUS_OK;
}

bool shard_log_apply(struct shard *shard, struct effects *out) {
    struct shard_log *log = &shard->log;
    CHECK(log->applied <= log->confirmed && log->confirmed <= log->appended);
    log->is_apply_due = false;
    /* A replica that is receiving a full copy of the shard applies no log records until all rows
     * have arrived. */
    if (!backup_replica_follows_log(shard) || shard->is_loading) return true;
    /* Apply only records that were already handed to the redo log (`fed`), because a checkpoint
     * must not contain a change that the redo log lacks. */
    uint64_t until = MIN(log->confirmed, log->fed);
    const uint64_t applied_before = log->applied;
    size_t bytes = 0;
    const struct memory *memory = &shard->store->memory;
    uint64_t touched_max = memory->touch_count + shard->store->step_rows;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < APPLY_RECORDS_MAX && status == STATUS_OK && log->applied < until;
         i++) {
        bytes += log_tail_record(&log->tail, log->applied + 1).size;
        if (i > 0 && (bytes > APPLY_BYTES_MAX || memory->touch_count > touched_max)) break;
        status = shard_log_apply_next(shard, out);
    }
    redo_applied(shard->store->redo, shard->id, log->applied);
    bool has_peers = shard->configured.replica_count > 1 || shard->replication->peer_count > 0 ||
                     shard_has_binlog(shard);
    /* Drop records from memory only if they are on disk, from where a lagging replica can still be
     * served (REPLICA-GAP-1). */
    log_tail_trim(&log->tail, MIN(log->applied, log->kept),
                  has_peers ? shard->store->tail_bytes : 0);
    /* A large transaction that waits for the replicas to catch up may now be able to log more of
     * its changes (LARGE-COMMIT-1). */
    if (log->applied > applied_before && !list_is_empty(&shard->participants->awaiting_log))
        store_want_turn_end(shard->store);
    if (log->applied == until || status == STATUS_NOT_CACHED || shard->store->stop_reason != NULL)
        return true;
    if (status == STATUS_END && shard->jobs[JOB_APPLY].queue != NULL) return true;
    store_want_turn_end(shard->store);
    return false;
}

/* ---- recovery ---- */

enum status shard_log_replay(struct shard *shard) {
    struct shard_log *log = &shard->log;
    fragments_free_retired(shard->fragments);
    if (schema_make_room(&shard->schema, shard->store->step_rows)) return STATUS_END;
    if (log->applied == log->confirmed) return STATUS_OK;
    const struct memory *memory = &shard->store->memory;
    const uint64_t touched_max = memory->touch_count + shard->store->step_rows;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < APPLY_RECORDS_MAX && log->applied < log->confirmed; i++) {
        status = shard_log_apply_bytes(shard, log_tail_record(&log->tail, log->applied + 1));
        if (status != STATUS_OK) break;
        log->applied++;
        schema_evict(&shard->schema);
        if (memory->touch_count > touched_max) break;
    }
    log_tail_trim(&log->tail, log->applied, shard->store->tail_bytes);
    return status == STATUS_OK ? STATUS_END : status;
}

static void shard_log_recover_reset(struct shard *shard, uint64_t position) {
    shard_forget(shard);
    shard_log_begin_at(shard, position);
    /* The replica stopped while it received a full copy of the shard, before a checkpoint had saved
     * that copy. It must request a new one. */
    backup_replica_give_up(shard);
}

enum status shard_log_recover(struct shard *shard, const struct record *record,
                              struct slice bytes) {
    CHECK(!shard_leads(shard) && list_is_empty(&shard->log.waiters));
    struct shard_log *log = &shard->log;
    switch ((enum record_kind)record->kind) {
    case RECORD_CONFIRMED:
        log->confirmed = MAX(log->confirmed, MIN(record->position, log->appended));
        return STATUS_OK;
    case RECORD_CUT:
        if (record->position >= log->appended) return STATUS_OK;
        if (record->position < log->confirmed) return STATUS_CORRUPT;
        /* Lowering `fed` keeps shard_log_cut from writing this truncation to the redo log a second
         * time. */
        log->fed = record->position;
        shard_log_cut(shard, record->position);
        log->fed = log->appended;
        return STATUS_OK;
    case RECORD_RESET: shard_log_recover_reset(shard, record->position); return STATUS_OK;
    case RECORD_OPENED: return STATUS_OK;
    default: break;
    }
    /* the checkpoint already contains this record */
    if (record->position <= log->appended) return STATUS_OK;
    if (record->position != log->appended + 1) return STATUS_CORRUPT;
    log_tail_append(&log->tail, bytes);
    log->appended = log->fed = log->kept = log->synced = record->position;
    shard_log_begin_term(shard, record->term, record->position);
    return STATUS_OK;
}
