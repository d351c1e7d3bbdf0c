/* move.c: the events of moves, and a primary's reports to the controller. move.h has the
 * invariants. */
#include "storage/move/private.h"

#include "row/json/json_build.h"
#include "row/table/dictionary_table.h"
#include "storage/lsm/estimate.h"
#include "storage/move/retirement.h"
#include "storage/txn/inherited_range.h"

/* How long move_bucket_bytes caches its result. With many tables, it takes a millisecond. */
#define MEASURE_US 250000

void move_open(struct shard *shard) {
    shard->move = arena_new(&shard->store->store_arena, struct move);
    shard->move->wake_us = UINT64_MAX;
    ledger_open(shard);
    purge_open(shard);
    export_open(shard);
    adopt_open(shard);
}

void move_forget(struct shard *shard) {
    ledger_forget(shard);
    purge_forget(shard);
}

void move_close(struct shard *shard) {
    move_forget(shard);
    import_close(shard);
    stream_reset(shard);
    walk_reset(&shard->move->export.walk);
    arena_close(&shard->move->adopt.cession_arena);
}

void move_step_down(struct shard *shard, struct effects *out) {
    struct move *move = shard->move;
    export_step_down(shard, out);
    import_close(shard);
    adopt_end(shard);
    move->position = move->report_us = move->checked_revision = 0;
}

bool move_is_due(struct shard *shard, uint64_t at_us) {
    if (shard->store->now_us >= at_us) return true;
    shard->move->wake_us = MIN(shard->move->wake_us, at_us);
    return false;
}

uint64_t move_deadline(const struct shard *shard) { return shard->move->wake_us; }

void move_on_deadline(struct shard *shard) {
    if (shard->store->now_us < shard->move->wake_us) return;
    shard->move->wake_us = UINT64_MAX;
    store_want_turn_end(shard->store);
}

struct message *move_message(struct shard *shard, enum message_kind kind, uint16_t to_shard,
                             struct effects *out) {
    uint16_t node = store_primary_of(shard->store, to_shard);
    return node == 0 ? NULL : shard_message(shard, kind, node, to_shard, out);
}

/* ---- sizes ---- */

uint64_t move_bucket_bytes(struct shard *shard) {
    struct move *move = shard->move;
    if (move->measured_us != 0 && shard->store->now_us < move->measured_us + MEASURE_US)
        return move->bucket_bytes;
    uint64_t bytes = 0, cold_count = 0, cursor = 0;
    bool has_cold_rows = false; /* cold_count omits the parts of long values. */
    const struct shard_table *table;
    while ((table = map_next(&shard->schema.tables, &cursor, NULL)) != NULL) {
        if (table->is_dropped || table_id_is_dictionary(table->table_id)) continue;
        if (table->layout != NULL && !table->layout->is_movable) continue;
        /* The indexes of an emptied table keep some memory, which would not move. */
        if (!fragment_is_empty(table->fragment)) bytes += fragment_used_bytes(table->fragment);
        has_cold_rows |=
            fragment_has_cold_rows(table->fragment) && fragment_row_count(table->fragment) > 0;
        cold_count += fragment_cold_count(table->fragment);
    }
    /* Searching the files for each of many tables would take too long. */
    if (has_cold_rows)
        bytes =
            MAX(bytes, lsm_tree_plain_bytes(shard->tree)) + cold_count * MOVE_ROW_OVERHEAD_BYTES;
    struct bucket_set stored = ownership_owned(shard);
    bucket_set_unite(&stored, &shard->ownership.hidden);
    bucket_set_subtract(&stored, &move->purge.unsaved);
    uint32_t count = bucket_set_count(&stored);
    move->measured_us = shard->store->now_us;
    move->bucket_bytes = count == 0 ? 0 : (bytes + count - 1) / count;
    return move->bucket_bytes;
}

/* ---- reports ---- */

bool move_is_quiescent(const struct shard *shard) {
    const struct move *move = shard->move;
    return move->export.machine.state == EXPORT_IDLE && move_adopt_state(shard) == ADOPT_IDLE &&
           !move->import.is_open && move->ledger.cession_bytes.size == 0;
}

bool move_is_settled(const struct shard *shard) {
    const struct move *move = shard->move;
    const struct bucket_set wanted = export_wanted(shard);
    return move->export.machine.state == EXPORT_IDLE && bucket_set_is_empty(&wanted) &&
           move->ledger.cession_bytes.size == 0 && !move_is_importing(shard) &&
           shard->log.applied >= move->position && !inherited_range_is_any(shard);
}

/* Fills in an OWNERSHIP report for the controller. The owned buckets come from applied records,
 * which are durable, so no crash can undo what it reports (STORAGE-MOVE-1). */
static void move_fill_report(struct shard *shard, struct message *message, struct effects *out) {
    const struct move_export *export = &shard->move->export;
    const struct bucket_set owned = ownership_owned(shard);
    bool is_settled = move_is_settled(shard);
    message->ownership = (struct ownership){
        .from_shard = shard->id,
        .ownership_version = shard->ownership.version,
        .owned = bucket_set_encode(out->arena, &owned),
        .is_settled = is_settled,
        .can_retire = is_settled && bucket_set_is_empty(&owned) && retirement_is_ready(shard),
        .obstacle = (uint8_t)(is_settled ? MOVE_OBSTACLE_NONE : export->obstacle),
        .bytes_owned = move_bucket_bytes(shard) * bucket_set_count(&owned),
        .bytes_sent = export->bytes_sent,
        .is_importing = move_is_importing(shard) || shard->log.applied < shard->move->position};
}

/* Sends changed bucket ownership to the controller, and repeats until the configuration has it. */
static void move_report(struct shard *shard, struct effects *out) {
    struct move *move = shard->move;
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (move->reported_version != shard->ownership.version)
        move->report_us = move->checked_revision = 0;
    move->reported_version = shard->ownership.version;
    if (move->checked_revision == configuration->revision) return;
    const struct configuration_shard *entry = configuration_shard_find(configuration, shard->id);
    if (entry == NULL || entry->ownership_version == shard->ownership.version) {
        move->checked_revision = configuration->revision;
        return;
    }
    if (!move_is_due(shard, move->report_us)) return;
    move->report_us = shard->store->now_us + MOVE_REPEAT_US;
    (void)move_is_due(shard, move->report_us);
    move_fill_report(
        shard, shard_message(shard, MESSAGE_OWNERSHIP, shard->store->leader.node, shard->id, out),
        out);
}

/* ---- events ---- */

static void move_on_controller(struct shard *shard, const struct message *message,
                               struct effects *out) {
    if (!node_is_controller(message->header.from_node)) return;
    if (message->header.kind == MESSAGE_MOVE_BUCKETS)
        export_on_order(shard, &message->move_buckets);
    move_fill_report(shard, shard_answer(shard, message, MESSAGE_OWNERSHIP, out), out);
}

static void move_on_assign(struct shard *shard, const struct message *message,
                           struct effects *out) {
    const struct assign_buckets *assign = &message->assign_buckets;
    const struct move *move = shard->move;
    struct bucket_set owned;
    if (!node_is_controller(message->header.from_node) || message->header.term != shard->term)
        return;
    if (bucket_set_decode(assign->owned, &owned) != STATUS_OK) return;
    if (assign->based_on != shard->ownership.version || move_is_importing(shard) ||
        move->export.machine.state != EXPORT_IDLE || !ledger_may_append(shard))
        return;
    bool is_needless = assign->based_on != 0 && move->ledger.cession_bytes.size == 0 &&
                       bucket_set_equals(&owned, &shard->ownership.owned);
    if (!is_needless)
        ledger_append(shard, (struct record_move){.step = MOVE_STEP_ASSIGN, .peer = shard->id},
                      &owned, out);
}

static void move_on_taken(struct shard *shard, const struct cession_taken *taken) {
    const struct record_move *cede = &shard->move->ledger.cession;
    if (taken->from_shard == cede->peer && taken->round == cede->round)
        shard->move->export.taken_round = taken->round;
}

void move_on_message(struct shard *shard, const struct message *message, struct effects *out) {
    if (!shard_is_primary(shard)) return;
    if (message->header.kind != MESSAGE_QUERY_OWNERSHIP) store_want_turn_end(shard->store);
    switch (message->header.kind) {
    case MESSAGE_MOVE_BUCKETS:
    case MESSAGE_QUERY_OWNERSHIP: move_on_controller(shard, message, out); return;
    case MESSAGE_ASSIGN_BUCKETS: move_on_assign(shard, message, out); return;
    case MESSAGE_IMPORT: import_on_step(shard, message, out); return;
    case MESSAGE_IMPORTED: export_on_imported(shard, &message->imported); return;
    case MESSAGE_CESSION: adopt_on_cession(shard, &message->cession, out); return;
    case MESSAGE_QUERY_CESSION: cut_over_on_query(shard, &message->query_cession, out); return;
    case MESSAGE_CESSION_TAKEN: move_on_taken(shard, &message->cession_taken); return;
    }
    UNREACHABLE();
}

void move_work(struct shard *shard, struct effects *out) {
    struct move *move = shard->move;
    move->wake_us = UINT64_MAX;
    purge_work(shard);
    if (!shard_is_primary(shard)) return;
    adopt_work(shard, out);
    if (move->ledger.cession_bytes.size > 0) cut_over_announce(shard, out);
    export_work(shard, out);
    import_work(shard, out);
    if (shard->ownership.version != 0) move_report(shard, out);
}

void move_on_tree(struct shard *shard) {
    purge_work(shard);
    export_copy(shard);
}

/* ---- status ---- */

enum export_state move_export_state(const struct shard *shard) {
    return (enum export_state)shard->move->export.machine.state;
}

enum adopt_state move_adopt_state(const struct shard *shard) {
    return (enum adopt_state)shard->move->adopt.machine.state;
}

void move_describe(const struct shard *shard, struct json_builder *json) {
    const struct move *move = shard->move;
    const struct bucket_set owned = ownership_owned(shard);
    json_add_number(json, "ownership_version", shard->ownership.version);
    json_add_number(json, "buckets", bucket_set_count(&owned));
    json_add_text(json, "export", machine_state_name(&move->export.machine));
    json_add_number(json, "buckets_importing", bucket_set_count(&move->ledger.importing));
    json_add_number(json, "buckets_to_purge", bucket_set_count(&move->purge.stale));
    blocker_describe(shard, json);
}
