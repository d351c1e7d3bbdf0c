/* shard_apply.c: redo of log records on a replica that did not create them.
 *
 * Backups, crash recovery and a new primary all use this code, and apply only confirmed records
 * (R3). A PREPARE record is kept as bytes until its outcome (a COMPLETE record) arrives. Its row
 * changes then get the log position of the COMPLETE record, as they do on the primary (T5).
 */
#include "base/planted.h"
#include "storage/feed/feed.h"
#include "storage/move/move.h"
#include "storage/shard/bulk.h"
#include "storage/shard/shard.h"
#include "storage/system/system_shard.h"
#include "storage/txn/carry.h"
#include "storage/txn/chain.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"
#include "storage/txn/participant_stamp.h"
#include "wire/meta.h"

static enum status apply_outcome(struct shard *shard, struct outcome_entry outcome) {
    /* Run garbage collection again. The GC horizon may already be above this commit, so the
     * versions that it superseded may be free to go. */
    shard->is_collect_due = true;
    if (outcome.id.txn_number == 0 || outcome_is_over(&shard->outcomes, outcome.id))
        return STATUS_OK;
    outcome.kind = outcome.timestamp == 0 ? OUTCOME_KIND_ABORTED : OUTCOME_KIND_COMMITTED;
    return outcome_put(&shard->outcomes, &outcome);
}

static enum status apply_commit(struct shard *shard, const struct record *record) {
    CHECK(record->kind == RECORD_COMMIT);
    const struct record_commit *commit = &record->commit;
    const enum status status = participant_apply_commit(shard, record);
    if (status != STATUS_OK) return status;
    return apply_outcome(shard,
                         (struct outcome_entry){.id = {commit->incarnation, commit->txn_number},
                                                .timestamp = commit->timestamp,
                                                .position = record->position,
                                                .matched = commit->matched,
                                                .changed = commit->changed});
}

static enum status apply_complete(struct shard *shard, const struct record *record) {
    CHECK(record->kind == RECORD_COMPLETE);
    const struct record_complete *complete = &record->complete;
    struct writer_id id = {complete->incarnation, complete->txn_number};
    struct shard_txn *txn = participant_find(shard, id);
    if (txn != NULL) {
        enum status status =
            participant_apply_complete(shard, txn, complete->timestamp, record->position);
        if (status != STATUS_OK) return status;
    }
    /* Raise the max commit timestamp even if the transaction is unknown here, because its rows may
     * have been loaded from a checkpoint. */
    times_raise_max_commit(&shard->times, complete->timestamp);
    return apply_outcome(shard, (struct outcome_entry){.id = id,
                                                       .timestamp = complete->timestamp,
                                                       .position = record->position});
}

static enum status apply_term(struct shard *shard, const struct record *record) {
    CHECK(record->kind == RECORD_TERM);
    shard_log_begin_term(shard, record->term, record->position);
    chains_begin_term(shard->chains);
    carried_apply_term(shard, record->position);
    times_raise_fence(&shard->times, record->term_begin.fence);
    return STATUS_OK;
}

static enum status apply_schema(struct shard *shard, const struct record *record) {
    /* The primary has waited for the table's writers (V3), but this replica may stamp later. */
    const struct shard_table *table = schema_peek(&shard->schema, record->schema.table_id);
    const bool ends_version =
        record->schema.schema_change == SCHEMA_ALTER || record->schema.schema_change == SCHEMA_DROP;
    if (ends_version && table != NULL && participant_is_stamping_table(shard, table->table_id))
        return STATUS_NOT_CACHED;
    if (record->schema.schema_change == SCHEMA_DROP)
        system_drop_sequence(shard, record->schema.table_id);
    /* The restored tables have this change already (SHARD-ITEMS-4). */
    if (record->position <= shard->log.restored) return STATUS_OK;
    if (record->schema.schema_change == SCHEMA_RECLAIM && !shard_is_primary(shard) &&
        PLANTED(KEEP_DROPPED))
        return STATUS_OK;
    shard->schema.apply_rows = shard->store->step_rows;
    const enum status status = schema_apply(&shard->schema, &record->schema);
    /* Schedule background work even on an idle backup replica, because the change may leave
     * rows to free or an index to fill. */
    if (status == STATUS_OK) store_want_turn_end(shard->store);
    return status;
}

enum status shard_apply_record(struct shard *shard, const struct record *record,
                               struct slice bytes) {
    CHECK(record->shard == shard->id);
    if (record->kind == RECORD_COMMIT || record->kind == RECORD_PREPARE) carried_note_change(shard);
    switch ((enum record_kind)record->kind) {
    case RECORD_COMMIT: return apply_commit(shard, record);
    case RECORD_PREPARE: return participant_apply_prepare(shard, record, bytes);
    case RECORD_PART: return chain_apply_part(shard, record, bytes);
    case RECORD_HAND_OVER: carried_apply_record(shard, &record->hand_over); return STATUS_OK;
    case RECORD_COMPLETE: return apply_complete(shard, record);
    case RECORD_ABORT_MARKER:
        return apply_outcome(shard, (struct outcome_entry){.id = {record->abort_marker.incarnation,
                                                                  record->abort_marker.txn_number},
                                                           .position = record->position});
    case RECORD_SCHEMA: return apply_schema(shard, record);
    case RECORD_LOW_WATERMARK:
        return outcome_low_watermark(&shard->outcomes, record->low_watermark.incarnation,
                                     record->low_watermark.low_watermark,
                                     record->low_watermark.exceptions);
    case RECORD_ENDED:
        if (record->ended.is_forgotten)
            outcome_forget_daemon(&shard->outcomes, record->ended.incarnation);
        else
            outcome_end_daemon(&shard->outcomes, record->ended.incarnation);
        return STATUS_OK;
    case RECORD_TERM: return apply_term(shard, record);
    case RECORD_COUNTER:
        system_apply_counter(shard, record->counter.reserved_below, record->counter.fence_count);
        return STATUS_OK;
    case RECORD_SEQUENCE:
        system_apply_sequence(shard, record->sequence.table_id, record->sequence.next_value);
        return STATUS_OK;
    case RECORD_NAMED_LOCK:
        return system_apply_named_lock(shard, record->named_lock.name,
                                       record->named_lock.incarnation, record->named_lock.owner);
    case RECORD_PAST: return system_apply_past(shard, &record->past);
    case RECORD_IMPORT: return move_apply_import(shard, record);
    case RECORD_BULK_ROWS: return bulk_apply_rows(shard, record);
    case RECORD_BULK_END: return bulk_apply_end(shard, record);
    case RECORD_MOVE: return move_apply_step(shard, record, bytes);
    case RECORD_RANGES_RELEASED:
        inherited_range_apply_release(shard, record->ranges_released.ownership_version);
        return STATUS_OK;
    case RECORD_DURABILITY:
        redo_set_durability(shard->store->redo, shard->id,
                            (enum durability)record->durability.durability);
        return STATUS_OK;
    case RECORD_BINLOG: feed_apply_record(shard, record); return STATUS_OK;
    case RECORD_EMPTY: return STATUS_OK;
    case RECORD_IDENTITY:
    case RECORD_REVISION: /* these belong to the store (shard 0), not to a shard */
    case RECORD_CONFIRMED:
    case RECORD_CUT:
    case RECORD_RESET:
    /* these records are local to one disk and are never applied */
    case RECORD_OPENED: return STATUS_CORRUPT;
    }
    return STATUS_CORRUPT;
}
