/* ledger.c: the log records and the checkpoint item of moves, and the state that they leave.
 *
 *     target:  BEGIN  IMPORT ..  READY  IMPORT ..  OWN or RESUME  (READY ..)*  ABANDON?
 *     source:                           CEDE                      SETTLE
 *
 * Every replica applies these records from their bytes, including the primary. IMPORT holds rows,
 * and READY is the vote to take buckets. CEDE gives them up, OWN takes them, and SETTLE notes the
 * acknowledgement. RESUME follows an aborted transfer. An import ends with the OWN of its last
 * buckets, or with ABANDON.
 *
 *   (LEDGER-1) Every MOVE record lists all owned buckets. A shard thus stops depending on the
 *       controller's bucket map with its first record, also during recovery, when it has no
 *       configuration.
 *   (LEDGER-2) An imported version keeps its commit timestamp, and gets the position of its IMPORT
 *       record. The versions of a row arrive in order, so the later one wins a tie (T5).
 */
#include "storage/move/private.h"
#include "storage/replica/replica.h"
#include "storage/rows/fragment_bulk.h"
#include "storage/rows/fragment_persist.h"
#include "storage/state/rows.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"

void ledger_open(struct shard *shard) {
    arena_open(&shard->move->ledger.cession_arena, shard->store->options.source, 0);
}

void ledger_forget(struct shard *shard) {
    arena_close(&shard->move->ledger.cession_arena);
    shard->move->ledger = (struct move_ledger){0};
    ledger_open(shard);
}

bool move_is_importing(const struct shard *shard) { return shard->move->ledger.source != 0; }

void ledger_hide(struct shard *shard) {
    struct bucket_set hidden = shard->move->ledger.importing;
    bucket_set_unite(&hidden, &shard->move->purge.stale);
    bucket_set_unite(&hidden, &shard->move->purge.unsaved);
    ownership_set_hidden(shard, &hidden);
}

/* ---- appending ---- */

bool ledger_may_append(const struct shard *shard) {
    /* Log nothing during a planned primary change: clients wait until the log has drained (E2). */
    return shard->log.applied >= shard->move->position && !shard->participants->is_frozen;
}

void ledger_append(struct shard *shard, struct record_move step, const struct bucket_set *buckets,
                   struct effects *out) {
    CHECK(shard_is_primary(shard) && ledger_may_append(shard));
    struct bucket_set owned = ownership_owned(shard);
    if (step.step == MOVE_STEP_OWN) bucket_set_unite(&owned, buckets);
    if (step.step == MOVE_STEP_CEDE) bucket_set_subtract(&owned, buckets);
    if (step.step == MOVE_STEP_ASSIGN) owned = *buckets;
    bool is_change =
        step.step == MOVE_STEP_OWN || step.step == MOVE_STEP_CEDE || step.step == MOVE_STEP_ASSIGN;
    step.ownership_version = shard->ownership.version + is_change;
    step.owned = bucket_set_encode(out->arena, &owned);
    step.buckets = bucket_set_encode(out->arena, buckets);
    struct record record = {.kind = RECORD_MOVE, .move = step};
    shard->move->position = replica_append(shard, &record, out);
}

/* ---- applying ---- */

/* Keeps a copy of the log record that gave buckets away, or none if `bytes` is empty. */
static enum status ledger_keep_cession(struct move_ledger *ledger, struct slice bytes) {
    arena_close(&ledger->cession_arena);
    ledger->cession_bytes = SLICE_EMPTY;
    ledger->cession = (struct record_move){0};
    if (bytes.size == 0) return STATUS_OK;
    ledger->cession_bytes = arena_copy(&ledger->cession_arena, bytes);
    struct record record;
    enum status status = record_decode(ledger->cession_bytes, &record);
    if (status == STATUS_OK) ledger->cession = record.move;
    return status;
}

static void ledger_end_round(struct move_ledger *ledger, const struct bucket_set *imported) {
    ledger->ready_round = 0;
    ledger->ready = (struct bucket_set){0};
    bucket_set_subtract(&ledger->importing, imported);
    if (bucket_set_is_empty(&ledger->importing)) ledger->source = 0;
}

static enum status ledger_own(struct shard *shard, const struct record_move *step,
                              const struct bucket_set *buckets) {
    const struct inheritance_options inheritance = {step->ownership_version, step->peer, buckets,
                                                    step->ranges};
    enum status status = inherited_range_add(shard, &inheritance);
    if (status != STATUS_OK) return status;
    times_raise_max_commit(&shard->times, step->max_commit_timestamp);
    /* The copy has no old row versions. Only a SQL daemon that was declared dead can still have a
     * snapshot that needs them, and its reads must fail instead of missing rows. */
    times_raise_history(&shard->times, step->history_start);
    ledger_end_round(&shard->move->ledger, buckets);
    return STATUS_OK;
}

/* Applies the controller's assignment of exactly these buckets. All others are purged, because the
 * shard may not know which buckets it owned before. */
static enum status ledger_assign(struct shard *shard, const struct bucket_set *buckets) {
    enum status status = purge_finish(shard, buckets); /* delete leftover rows first (PURGE-1) */
    if (status != STATUS_OK) return status;
    struct bucket_set others;
    memset(&others, 0xff, sizeof others);
    bucket_set_subtract(&others, buckets);
    purge_add(shard, &others);
    return ledger_keep_cession(&shard->move->ledger, SLICE_EMPTY);
}

static enum status ledger_take_step(struct shard *shard, const struct record_move *step,
                                    const struct bucket_set *buckets, struct slice bytes) {
    struct move_ledger *ledger = &shard->move->ledger;
    enum status status;
    switch ((enum record_move_step)step->step) {
    case MOVE_STEP_BEGIN:
        status = purge_finish(shard, buckets); /* delete leftover rows first (PURGE-1) */
        if (status != STATUS_OK) return status;
        ledger->source = step->peer;
        ledger->importing = *buckets;
        return STATUS_OK;
    case MOVE_STEP_READY:
        ledger->ready_round = step->round;
        ledger->ready = *buckets;
        return STATUS_OK;
    case MOVE_STEP_RESUME: ledger_end_round(ledger, &(struct bucket_set){0}); return STATUS_OK;
    case MOVE_STEP_OWN: return ledger_own(shard, step, buckets);
    case MOVE_STEP_ABANDON:
        purge_add(shard, buckets);
        ledger_end_round(ledger, buckets);
        return STATUS_OK;
    case MOVE_STEP_CEDE:
        purge_add(shard, buckets);
        ownership_note_ceded(shard, buckets, step->peer);
        return ledger_keep_cession(ledger, bytes);
    case MOVE_STEP_ASSIGN: return ledger_assign(shard, buckets);
    case MOVE_STEP_SETTLE: return ledger_keep_cession(ledger, SLICE_EMPTY);
    }
    return STATUS_CORRUPT;
}

enum status move_apply_step(struct shard *shard, const struct record *record, struct slice bytes) {
    const struct record_move *step = &record->move;
    struct bucket_set buckets, owned;
    if (bucket_set_decode(step->buckets, &buckets) != STATUS_OK ||
        bucket_set_decode(step->owned, &owned) != STATUS_OK ||
        MAX(step->max_commit_timestamp, step->history_start) > TIMESTAMP_MAX)
        return STATUS_CORRUPT;
    enum status status = ledger_take_step(shard, step, &buckets, bytes);
    if (status != STATUS_OK) return status;
    if (move_has_stale_rows(shard)) shard->move->purge.position = record->position;
    /* A move carries no history, and its purge leaves that of deleted rows behind (H2). */
    if (step->step == MOVE_STEP_OWN || step->step == MOVE_STEP_CEDE ||
        step->step == MOVE_STEP_ASSIGN || step->step == MOVE_STEP_ABANDON)
        shard->past.moved_below =
            MAX(shard->times.max_commit_timestamp, step->max_commit_timestamp);
    /* The imported rows keep their timestamps, so no earlier flush covers a restore point (H3). */
    if (step->step == MOVE_STEP_OWN) shard->past.flushed = shard->past.generation = 0;
    ownership_set(shard, &owned, step->ownership_version);
    ledger_hide(shard);
    store_want_turn_end(shard->store);
    return STATUS_OK;
}

static void import_await_blocks(struct shard *shard, struct reader rest) {
    uint32_t budget = shard_prefetch_budget(shard);
    for (struct record_row row; budget > 0 && record_row_next(&rest, &row);)
        shard_prefetch_row(shard, row.table_id, row.key, &budget);
    shard_log_await_blocks(shard, budget);
}

enum status move_apply_import(struct shard *shard, const struct record *record) {
    if (fragments_await_room(shard->fragments, LSM_STALLED) != STATUS_OK) return STATUS_NOT_CACHED;
    /* A wait may leave the record partly applied (STATE-LOG-3). */
    shard->log.reach = MAX(shard->log.reach, record->position);
    struct reader rows = reader_of(record->import.rows);
    const struct shard_table *table = NULL;
    size_t *done_bytes = &shard->log.done_bytes; /* STATE-ROWS-1 */
    if (*done_bytes > 0) (void)reader_take(&rows, *done_bytes);
    for (struct record_row row; record_row_next(&rows, &row);
         *done_bytes = record->import.rows.size - reader_left(&rows)) {
        if (row.timestamp > TIMESTAMP_MAX) return STATUS_CORRUPT;
        if (table == NULL || table->table_id != row.table_id)
            table = schema_find(&shard->schema, row.table_id);
        if (table == NULL) continue; /* The table has been dropped since. */
        /* Either this move or the load will fail (BULK-2). */
        if (fragment_bulk_is_loading(table->fragment)) continue;
        const struct fragment_image image = {.key = fragment_key_of(row.key),
                                             .row = row.row,
                                             .is_delete = row.row.size == 0,
                                             /* Versions arrive in order (LEDGER-2). */
                                             .wins_tie = true,
                                             .timestamp = row.timestamp,
                                             .position = record->position};
        times_raise_max_commit(&shard->times, row.timestamp);
        enum status status = shard_apply_image(shard, table->fragment, &image);
        if (status == STATUS_NOT_CACHED) import_await_blocks(shard, rows);
        if (status != STATUS_OK) return status;
    }
    *done_bytes = 0;
    shard->is_collect_due = true;
    store_want_turn_end(shard->store);
    return STATUS_OK;
}

/* ---- checkpoints and full copies ---- */

void move_items(const struct shard *shard, struct buffer *items) {
    const struct move_ledger *ledger = &shard->move->ledger;
    if (!shard->ownership.is_logged) return;
    struct arena *arena = items->arena;
    const struct item item = {.kind = ITEM_MOVE,
                              .move = {.ownership_version = shard->ownership.version,
                                       .owned = bucket_set_encode(arena, &shard->ownership.owned),
                                       .stale = bucket_set_encode(arena, &shard->move->purge.stale),
                                       .source = ledger->source,
                                       .importing = bucket_set_encode(arena, &ledger->importing),
                                       .ready_round = ledger->ready_round,
                                       .ready = bucket_set_encode(arena, &ledger->ready),
                                       .cession = ledger->cession_bytes}};
    item_append(items, &item);
}

enum status move_apply_item(struct shard *shard, const struct item_move *item) {
    struct move_ledger *ledger = &shard->move->ledger;
    struct bucket_set owned, stale;
    if (bucket_set_decode(item->owned, &owned) != STATUS_OK ||
        bucket_set_decode(item->stale, &stale) != STATUS_OK ||
        bucket_set_decode(item->importing, &ledger->importing) != STATUS_OK ||
        bucket_set_decode(item->ready, &ledger->ready) != STATUS_OK)
        return STATUS_CORRUPT;
    if ((item->source == 0) != bucket_set_is_empty(&ledger->importing)) return STATUS_CORRUPT;
    ledger->source = item->source;
    ledger->ready_round = item->ready_round;
    purge_add(shard, &stale);
    ownership_set(shard, &owned, item->ownership_version);
    ledger_hide(shard);
    return ledger_keep_cession(ledger, item->cession);
}
