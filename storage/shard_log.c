/* shard_log.c: what is confirmed is applied, in the order of the log (STATE-LOG-1); and the own log
 * at recovery.
 *
 * On a primary the waiter of a position does what its record says; positions without one are
 * applied as a backup applies them.
 */
#include "storage/replica/backup.h"
#include "storage/replica/replica.h"
#include "storage/shard.h"
#include "storage/system/system_shard.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant.h"

#define TAIL_BYTES_KEPT   ((size_t)8 << 20)   /* for peers that were away for a moment */
#define APPLY_RECORDS_MAX 256                 /* a step */
#define APPLY_BYTES_MAX   ((size_t)256 << 10) /* a step; one record may be longer */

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

/* A record that was confirmed, from its bytes. END: more of it is to be applied, now or when there
 * is room; what has been is passed over the next time (D4). */
static enum status shard_log_apply_bytes(struct shard *shard, struct slice bytes) {
    struct record record;
    if (record_decode(bytes, &record) != STATUS_OK) return STATUS_CORRUPT;
    enum status status = shard_apply_record(shard, &record, bytes);
    bool lacks_room = status == STATUS_FULL || status == STATUS_BUSY;
    return lacks_room && store_make_room(shard) ? STATUS_END : status;
}

/* The record at the next position, by its waiter or by its bytes. false: it is not applied yet, or
 * cannot be. */
static bool shard_log_apply_next(struct shard *shard, struct effects *out) {
    CHECK(shard->log.applied < shard->log.confirmed);
    struct shard_log *log = &shard->log;
    uint64_t position = log->applied + 1;
    struct log_waiter *waiter = shard_log_waiter_at(shard, position);
    if (waiter == NULL || !waiter_is_of_transaction(waiter)) {
        enum status status = shard_log_apply_bytes(shard, log_tail_record(&log->tail, position));
        if (status == STATUS_END) { /* in the next step */
            redo_reached(shard->store->redo, shard->id, position);
            return false;
        }
        if (status != STATUS_OK) {
            shard->store->stop_reason =
                status == STATUS_FULL
                    ? "the rows need more memory than this node has. Start it with a larger "
                      "--memory."
                    : "a replicated log record is damaged and cannot be applied. If a restart does "
                      "not help, rebuild this node from another replica.";
            return false;
        }
    }
    log->applied = position;
    if (waiter != NULL) {
        list_remove(&waiter->link);
        log_waiter_notify(shard, waiter, out);
    }
    return true;
}

static size_t tail_bytes(const struct shard *shard) {
    uint32_t bytes = shard->store->options.tail_bytes;
    return bytes == 0 ? TAIL_BYTES_KEPT : bytes;
}

bool shard_log_apply(struct shard *shard, struct effects *out) {
    struct shard_log *log = &shard->log;
    CHECK(log->applied <= log->confirmed && log->confirmed <= log->appended);
    log->is_apply_due = false;
    if (!backup_follows_log(shard)) return true; /* what a copy brings comes first */
    if (shard->participants->leaving_committed > 0) return false; /* PARTICIPANT-REPLICA-2 */
    uint64_t until =
        MIN(log->confirmed, log->fed); /* what rows hold is in redo, for a checkpoint */
    size_t bytes = 0;
    const struct memory *memory = &shard->store->memory;
    uint64_t touched_max = memory->touch_count + shard->store->step_rows;
    for (uint32_t i = 0; i < APPLY_RECORDS_MAX && log->applied < until; i++) {
        bytes += log_tail_record(&log->tail, log->applied + 1).size;
        if (i > 0 && (bytes > APPLY_BYTES_MAX || memory->touch_count > touched_max)) break;
        if (!shard_log_apply_next(shard, out)) break;
    }
    redo_applied(shard->store->redo, shard->id, log->applied);
    bool has_peers = shard->configured.replica_count > 1 || shard->replication->peer_count > 0;
    log_tail_trim(&log->tail, MIN(log->applied, log->kept), /* REPLICA-GAP-1 */
                  has_peers ? tail_bytes(shard) : 0);
    if (bytes > 0 && !list_is_empty(&shard->participants->log_room))
        store_want_turn_end(shard->store); /* PARTICIPANT-COMMIT-5 */
    if (log->applied == until || shard->store->stop_reason != NULL) return true;
    store_want_turn_end(shard->store);
    return false;
}

/* ---- recovery: the log is there already ---- */

/* Replay makes old versions, and rows of dropped tables, as the writers did, and nobody else
 * collects them: what ran must start in the memory that it ran in. While half of the memory is free
 * versions stay: a snapshot may still want them. */
static void shard_log_recover_collect(struct shard *shard) {
    schema_evict(&shard->schema);
    while (schema_work(&shard->schema, STEP_ROWS_MAX)) {}
    const struct memory *memory = &shard->store->memory;
    while (memory_is_filled(memory, 50) && shard_make_room(shard)) {}
}

static enum status shard_log_recover_confirmed(struct shard *shard, uint64_t position) {
    struct shard_log *log = &shard->log;
    log->confirmed = MAX(log->confirmed, MIN(position, log->appended));
    while (log->applied < log->confirmed) {
        enum status status =
            shard_log_apply_bytes(shard, log_tail_record(&log->tail, log->applied + 1));
        if (status == STATUS_END) continue; /* a part of it */
        if (status != STATUS_OK) return status;
        log->applied++;
        shard_log_recover_collect(shard);
    }
    log_tail_trim(&log->tail, log->applied, tail_bytes(shard));
    return STATUS_OK;
}

static void shard_log_recover_reset(struct shard *shard, uint64_t position) {
    shard_forget(shard);
    shard_log_begin_at(shard, position);
    backup_give_up(shard); /* until a checkpoint behind the copy says otherwise */
}

enum status shard_log_recover(struct shard *shard, const struct record *record,
                              struct slice bytes) {
    CHECK(!shard_leads(shard) && list_is_empty(&shard->log.waiters));
    struct shard_log *log = &shard->log;
    switch ((enum record_kind)record->kind) {
    case RECORD_CONFIRMED: return shard_log_recover_confirmed(shard, record->position);
    case RECORD_CUT:
        if (record->position >= log->appended) return STATUS_OK;
        if (record->position < log->applied) return STATUS_CORRUPT;
        log->confirmed = MIN(log->confirmed, record->position);
        log->fed = record->position; /* redo knows */
        shard_log_cut(shard, record->position);
        log->fed = log->appended;
        return STATUS_OK;
    case RECORD_RESET: shard_log_recover_reset(shard, record->position); return STATUS_OK;
    case RECORD_OPENED: return STATUS_OK;
    default: break;
    }
    if (record->position <= log->appended) return STATUS_OK; /* the checkpoint has it */
    if (record->position != log->appended + 1) return STATUS_CORRUPT;
    log_tail_append(&log->tail, bytes);
    log->appended = log->fed = log->kept = log->synced = record->position;
    shard_log_begin_term(shard, record->term, record->position);
    return STATUS_OK;
}
