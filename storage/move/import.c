/* import.c: the target's primary, which logs the messages (steps) of a bucket move in order (E4).
 *
 * A shard imports from one source at a time. It acknowledges a step when it has applied the step's
 * record, so the source's window also bounds the log that the target keeps in memory.
 *
 *   (IMPORT-1) The position in the stream is not logged. A new primary abandons the import of its
 *       predecessor, after any transfer for which that one voted has been decided.
 *   (IMPORT-2) A logged record must not fail on any replica, so the primary checks each row first.
 *       The two shards may have different table definitions. The target takes every row that it can
 *       read, and lets the source wait with the others until the schema change has reached both.
 *   (IMPORT-3) An import takes only as many buckets as the disk has room for, but reserves nothing.
 *       It is abandoned when a disk of the group runs low, before clients' writes are refused.
 *   (IMPORT-4) No import begins while a daemon of the group retains its log for a learner. All
 *       shards of a daemon share that log, so imported rows could push it beyond its limit, and the
 *       learner would have to start again (REPLICA-GAP-2). A running import is only one portion.
 */
#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/move/private.h"
#include "storage/replica/replica.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/memory_compact.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"

/* How many times its size a record is assumed to take in rows and indexes. */
#define GROWTH_FACTOR 3

void import_close(struct shard *shard) { shard->move->import.is_open = false; }

/* Tells the move's source which of its numbered messages are logged and which are applied. */
static void import_reply(struct shard *shard, uint16_t source, uint64_t move_id, enum status status,
                         struct effects *out) {
    const struct move_import *import = &shard->move->import;
    struct message *message = move_message(shard, MESSAGE_IMPORTED, source, out);
    if (message == NULL) return;
    struct imported *reply = &message->imported;
    *reply = (struct imported){.from_shard = shard->id,
                               .move_id = move_id,
                               .status = (uint8_t)status,
                               .has_clients = scheduler_has_clients(&shard->store->scheduler)};
    if (source != import->source || move_id != import->move_id) return;
    reply->accepted = import->accepted;
    reply->stored = import->stored;
    reply->ready_position = import->ready_position;
    if (import->stored == 1) reply->buckets = bucket_set_encode(out->arena, &import->buckets);
}

/* Records the log position of the IMPORT message just logged, to acknowledge it once applied. */
static void import_accept(struct shard *shard, size_t bytes) {
    struct move_import *import = &shard->move->import;
    import->accepted++;
    import->steps[import->accepted % MOVE_WINDOW_STEPS].position = shard->log.appended;
    import->steps[import->accepted % MOVE_WINDOW_STEPS].bytes = bytes;
    import->pending_bytes += bytes;
}

/* ---- accepting an offer of buckets ---- */

static bool disks_are_low(const struct group_disks *disks) {
    for (uint32_t i = 0; i < disks->other_count; i++)
        if (disks->others[i].is_low) return true;
    return disks->is_any_full || disks->own.is_low;
}

static bool group_holds_log(const struct store_common *store) {
    for (uint32_t i = 0; i < store->disks.other_count; i++)
        if (store->disks.others[i].holds_log) return true;
    return replica_holds_log(store);
}

/* Returns OK if the node can take a record of this size, and BUSY if it can do so soon. */
static enum status import_check_room(struct shard *shard, size_t pending_bytes, size_t bytes) {
    struct move_import *import = &shard->move->import;
    struct memory *memory = &shard->store->memory;
    if (disks_are_low(&shard->store->disks)) return STATUS_DISK_FULL;
    /* Allow for unapplied records and their index entries. If none is pending, only the rows must
     * fit, because index entries may use the memory reserve as in a replicated commit. */
    size_t needed_bytes = pending_bytes == 0 ? bytes : GROWTH_FACTOR * (pending_bytes + bytes);
    uint32_t page_count = (uint32_t)(needed_bytes / MEMORY_PAGE_BYTES + 1);
    if (memory_has_pages(memory, page_count, MEMORY_GROW)) {
        import->lacks_memory = false;
        return STATUS_OK;
    }
    if (!import->lacks_memory) import->lacking_turn = memory->eviction.turn;
    import->lacks_memory = true;
    const bool may_free =
        memory_want_room(memory) || !memory_is_exhausted(memory, import->lacking_turn);
    return may_free || pending_bytes > 0 ? STATUS_BUSY : STATUS_FULL;
}

/* Reduces an offer to the buckets that the shard can take now. */
static enum status import_choose(struct shard *shard, uint64_t bucket_bytes,
                                 struct bucket_set *buckets_io) {
    const struct bucket_set owned = ownership_owned(shard);
    bucket_set_subtract(buckets_io, &owned);
    if (!PLANTED(KEEP_CEDED_ROWS)) { /* Old rows may remain (PURGE-1). */
        bucket_set_subtract(buckets_io, &shard->move->purge.stale);
        bucket_set_subtract(buckets_io, &shard->move->purge.unsaved); /* PURGE-6 */
        replica_subtract_hidden(shard, shard->move->purge.position, buckets_io);
    }
    if (bucket_set_is_empty(buckets_io)) return STATUS_BUSY;
    uint64_t room = shard->store->disks.spare_bytes / MAX(bucket_bytes, (uint64_t)1);
    if (room == 0) return STATUS_DISK_FULL;
    for (uint32_t bucket = bucket_set_next(buckets_io, 0); bucket < BUCKET_COUNT;
         bucket = bucket_set_next(buckets_io, bucket + 1)) {
        if (room == 0) bucket_set_remove(buckets_io, bucket);
        room -= MIN(room, (uint64_t)1);
    }
    return STATUS_OK;
}

static bool shard_is_retiring(const struct shard *shard) {
    const struct configuration_shard *entry =
        configuration_shard_find(shard->store->configuration, shard->id);
    return entry == NULL || entry->is_retiring;
}

static enum status import_begin(struct shard *shard, const struct import *begin,
                                struct effects *out) {
    struct move_import *import = &shard->move->import;
    struct bucket_set buckets;
    if (begin->sequence != 1 || bucket_set_decode(begin->buckets, &buckets) != STATUS_OK)
        return STATUS_INVALID;
    if (begin->from_shard == import->source) {
        if (begin->move_id <= import->move_id) return STATUS_NOT_FOUND; /* a late duplicate */
        import_close(shard); /* A source has one move at a time, so its previous one has ended. */
    }
    if (shard_is_retiring(shard)) return STATUS_UNAVAILABLE;
    if (import->is_open || move_is_importing(shard) || !ledger_may_append(shard))
        return STATUS_BUSY;
    enum status status = import_check_room(shard, 0, 0);
    if (status == STATUS_OK && group_holds_log(shard->store)) return STATUS_BUSY; /* IMPORT-4 */
    if (status == STATUS_OK) status = import_choose(shard, begin->bucket_bytes, &buckets);
    if (status != STATUS_OK) return status;
    *import = (struct move_import){.source = begin->from_shard,
                                   .move_id = begin->move_id,
                                   .is_open = true,
                                   .buckets = buckets,
                                   .heard_us = shard->store->now_us};
    ledger_append(shard, (struct record_move){.step = MOVE_STEP_BEGIN, .peer = import->source},
                  &buckets, out);
    import_accept(shard, 0);
    return STATUS_OK;
}

/* ---- checking and logging received rows (IMPORT-2) ---- */

static enum status import_check_row(struct shard *shard, const struct record_row *row,
                                    struct buffer *key) {
    if (row->timestamp > TIMESTAMP_MAX || row->key.size > KEY_ENCODED_BYTES_MAX)
        return STATUS_INVALID;
    const struct shard_table *table = schema_find(&shard->schema, row->table_id);
    if (table == NULL) return STATUS_OLD_SCHEMA;
    const struct fragment_schema *layout = table->layout;
    if (!layout->is_movable ||
        !bucket_set_has(&shard->move->ledger.importing, fragment_bucket_of(layout, row->key)))
        return STATUS_INVALID;
    if (row->row.size == 0 || row_is_part(row->row)) return STATUS_OK;
    /* The source keeps the long values of a dropped column for as long as the history (H5). */
    if (stub_verify_stored(layout->row, row->row) != STATUS_OK) return STATUS_OLD_SCHEMA;
    if (layout->is_index_table) return STATUS_OK; /* ENTRY-ROW-1 */
    /* Secondary index entries are built from the row, so it must have the same key. */
    key->size = 0;
    key_of_row(layout->primary, row->row, key);
    return slice_equal(buffer_slice(key), row->key) ? STATUS_OK : STATUS_INVALID;
}

static enum status import_check_rows(struct shard *shard, struct slice bytes, struct arena *arena) {
    struct reader rows = reader_of(bytes);
    struct buffer key = buffer_of(arena);
    uint32_t count = 0;
    for (struct record_row row; record_row_next(&rows, &row);) {
        enum status status =
            ++count > STEP_ROWS_MAX ? STATUS_INVALID : import_check_row(shard, &row, &key);
        if (status != STATUS_OK) return status;
    }
    return rows.failed ? STATUS_INVALID : STATUS_OK;
}

static enum status import_rows(struct shard *shard, struct slice rows, struct effects *out) {
    struct record record = {.kind = RECORD_IMPORT, .import = {rows}};
    if (record_size(&record) > redo_record_bytes_max(shard->store->redo)) return STATUS_INVALID;
    if (shard->participants->is_frozen) return STATUS_BUSY;
    enum status status = import_check_room(shard, shard->move->import.pending_bytes, rows.size);
    if (status == STATUS_OK) status = import_check_rows(shard, rows, out->arena);
    if (status != STATUS_OK) return status;
    replica_append(shard, &record, out);
    import_accept(shard, rows.size);
    return STATUS_OK;
}

/* ---- voting to take the buckets ---- */

static enum status import_ready(struct shard *shard, const struct import *ready,
                                struct effects *out) {
    struct move_import *import = &shard->move->import;
    struct bucket_set buckets;
    if (!ledger_may_append(shard)) return STATUS_BUSY;
    if (bucket_set_decode(ready->buckets, &buckets) != STATUS_OK || bucket_set_is_empty(&buckets) ||
        !bucket_set_contains(&shard->move->ledger.importing, &buckets) ||
        ready->round <= MAX(import->move_id, shard->move->ledger.ready_round))
        return STATUS_INVALID;
    if (shard_is_retiring(shard)) return STATUS_UNAVAILABLE;
    import->ready_position = 0;
    if (inherited_range_has_room(shard)) {
        /* This vote replaces an undecided earlier one, whose round the source has aborted. */
        const struct record_move step = {
            .step = MOVE_STEP_READY, .peer = import->source, .round = ready->round};
        ledger_append(shard, step, &buckets, out);
        import->ready_position = shard->log.appended;
    }
    import_accept(shard, 0);
    return STATUS_OK;
}

/* ---- the stream ---- */

/* Handles an IMPORT message of the running move. Returns END if it was logged, in which case the
 * reply is sent when the record is applied. */
static enum status import_continue(struct shard *shard, const struct import *step,
                                   struct effects *out) {
    struct move_import *import = &shard->move->import;
    import->heard_us = shard->store->now_us;
    if (step->sequence <= import->accepted) return STATUS_OK;
    if (step->step == IMPORT_PROBE || step->sequence > import->accepted + 1)
        return STATUS_WRONG_ORDER;
    if (import->stored == 0 || import->accepted - import->stored == MOVE_WINDOW_STEPS)
        return STATUS_BUSY;
    enum status status = STATUS_INVALID;
    if (step->step == IMPORT_ROWS) status = import_rows(shard, step->rows, out);
    if (step->step == IMPORT_READY) status = import_ready(shard, step, out);
    if (status == STATUS_OK) return STATUS_END;
    if (status != STATUS_BUSY && status != STATUS_OLD_SCHEMA) import_close(shard);
    return status;
}

void import_on_step(struct shard *shard, const struct message *message, struct effects *out) {
    const struct import *step = &message->import;
    const struct move_import *import = &shard->move->import;
    const struct cluster_configuration *configuration = shard->store->configuration;
    /* Ignore an unknown source. Our configuration may be outdated, and the source will retry. */
    if (step->from_shard == shard->id ||
        configuration_shard_find(configuration, step->from_shard) == NULL)
        return;
    bool is_open =
        import->is_open && step->from_shard == import->source && step->move_id == import->move_id;
    enum status status = STATUS_NOT_FOUND;
    if (step->step == IMPORT_END) {
        if (is_open) import_close(shard);
        return;
    }
    if (is_open) {
        status = import_continue(shard, step, out);
    } else if (step->step == IMPORT_BEGIN) {
        status = import_begin(shard, step, out);
        if (status == STATUS_OK) return;
    }
    if (status != STATUS_END) import_reply(shard, step->from_shard, step->move_id, status, out);
}

static void import_acknowledge(struct shard *shard, struct effects *out) {
    struct move_import *import = &shard->move->import;
    /* Withholding the acknowledgement closes the source's window, which pauses the copy (L9). */
    if (fragments_await_room(shard->fragments, LSM_PRESSED) != STATUS_OK) return;
    uint64_t before = import->stored;
    while (import->stored < import->accepted) {
        uint32_t place = (import->stored + 1) % MOVE_WINDOW_STEPS;
        if (import->steps[place].position > shard->log.applied) break;
        import->pending_bytes -= import->steps[place].bytes;
        import->stored++;
    }
    if (import->stored > before)
        import_reply(shard, import->source, import->move_id, STATUS_OK, out);
}

void import_work(struct shard *shard, struct effects *out) {
    struct move_import *import = &shard->move->import;
    const struct move_ledger *ledger = &shard->move->ledger;
    if (import->is_open) {
        import_acknowledge(shard, out);
        bool is_complete = import->stored > 0 && !move_is_importing(shard);
        if (is_complete ||
            move_is_due(shard,
                        import->heard_us +
                            timeout_scaled(shard->store->options.timeout_scale, MOVE_SILENCE_US)))
            import_close(shard);
    }
    if (import->is_open || !move_is_importing(shard) || !ledger_may_append(shard)) return;
    if (ledger->ready_round != 0 && !PLANTED(FORGET_READY)) return;
    /* The stream has ended, or belonged to an earlier primary, and cannot resume (IMPORT-1). */
    ledger_append(shard, (struct record_move){.step = MOVE_STEP_ABANDON, .peer = ledger->source},
                  &ledger->importing, out);
}
