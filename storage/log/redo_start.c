/* redo_start.c: rebuilds the redo log's in-memory state during recovery, and opens the log for
 * writing.
 *
 * Recovery reports each checkpoint item and log record that concerns positions to the functions in
 * this file. They check that the records are consecutive and decide which ones must be applied.
 *
 *   (REDO-START-1) The base of a shard is the position that its checkpoint holds. The shard's first
 *       replayed record may be older, and an old truncation (CUT) may go below the base. Only the
 *       records above the base are applied. After the replay, every shard must have reached at
 *       least its checkpoint.
 *   (REDO-START-2) A checkpoint names, for each shard, the batch at which that shard's replay
 *       begins. There the shard's positions continue from the base or from below it. Earlier
 *       batches may hold records that a CUT or a RESET (which discards the shard's log) voided
 *       before the checkpoint began. In the batch with the last such RESET, the shard's records up
 *       to the RESET are skipped, because the checkpoint holds the copy that replaced them.
 *   (REDO-START-3) If only the process crashed, the log that recovery read may exist only in the
 *       page cache. No position is reported as synced until the last segment and the opening batch
 *       are synced.
 */
#include "storage/log/redo_private.h"

static enum status slot_add(struct redo *redo, uint16_t shard, struct redo_slot **slot_out) {
    CHECK(redo->writer.state == REDO_RECOVERING);
    if (redo_shard_add(redo, shard) != STATUS_OK) return STATUS_CORRUPT;
    *slot_out = redo_slot_of(redo, shard);
    CHECK(*slot_out != NULL);
    return STATUS_OK;
}

enum status redo_recovered_shard(struct redo *redo, uint16_t shard, uint32_t term,
                                 uint64_t position) {
    struct redo_slot *slot;
    enum status status = slot_add(redo, shard, &slot);
    if (status != STATUS_OK) return status;
    CHECK(slot->shard == shard);
    slot->term = term;
    slot->appended = slot->base = slot->reach = position;
    slot->base_term = term;
    slot->applied = 0;
    return STATUS_OK;
}

enum status redo_recovered_floor(struct redo *redo, const struct item_floor *floor) {
    struct redo_slot *slot;
    enum status status = slot_add(redo, floor->shard, &slot);
    if (status != STATUS_OK || floor->lsn == 0) return STATUS_CORRUPT;
    CHECK(slot->shard == floor->shard);
    slot->replay_lsn = slot->start_lsn = floor->lsn;
    slot->floor_lsn = floor->reset_follows;
    slot->floor_number = floor->reset_number;
    slot->is_floor_ahead = floor->reset_number > 0;
    slot->appended = slot->base = slot->reach = floor->position;
    slot->term = slot->base_term = floor->term;
    redo->reset_number = MAX(redo->reset_number, floor->reset_number);
    return STATUS_OK;
}

enum status redo_recovered_reach(struct redo *redo, uint16_t shard, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(redo->writer.state == REDO_RECOVERING);
    if (slot == NULL || position < slot->reach) return STATUS_CORRUPT;
    CHECK(slot->applied <= slot->appended);
    slot->reach = position;
    return STATUS_OK;
}

void redo_recovered_batch(struct redo *redo, uint64_t lsn) {
    struct redo_index_entry *entry = redo_map_add_index_entry(&redo->map, lsn);
    if (entry == NULL) return;
    CHECK(entry->lsn == lsn);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        const struct redo_slot *slot = &redo->slots[i];
        CHECK(redo->writer.state == REDO_RECOVERING);
        entry->next_position[i] = slot->readable_from == 0 ? 0 : slot->appended + 1;
    }
}

static void slot_void(struct redo *redo, struct redo_slot *slot, uint64_t lsn, uint64_t valid) {
    uint32_t index = (uint32_t)(slot - redo->slots);
    CHECK(index < redo->slot_count);
    struct redo_cut cut = {.slot = index, .lsn = lsn, .position = valid}, forgotten;
    redo_map_add_cut(&redo->map, &cut, &forgotten);
    if (forgotten.lsn == 0) return;
    struct redo_slot *other = &redo->slots[forgotten.slot];
    other->readable_lsn = MAX(other->readable_lsn, forgotten.lsn);
}

/* Replays a CUT record, which truncates a shard's log. A truncation below the checkpoint's position
 * is rewritten to that position, because recovery has passed the shard no records at or below it
 * (REDO-START-1). */
static enum status slot_on_cut(struct redo *redo, struct redo_slot *slot, uint64_t lsn,
                               struct record *note) {
    CHECK(note->kind == RECORD_CUT);
    if (note->position > slot->appended || note->position < slot->applied) return STATUS_CORRUPT;
    slot_void(redo, slot, lsn, note->position);
    if (slot->readable_from == 0) slot->readable_from = note->position + 1;
    slot->appended = note->position;
    slot->term = note->term;
    CHECK(slot->applied <= slot->appended);
    if (note->position < slot->base) {
        note->position = slot->base;
        note->term = slot->base_term;
    }
    return STATUS_OK;
}

static enum status slot_on_reset(struct redo *redo, struct redo_slot *slot,
                                 const struct redo_place *place, const struct record *note) {
    CHECK(note->kind == RECORD_RESET);
    redo->reset_number = MAX(redo->reset_number, note->reset.number);
    bool is_floor = slot->is_floor_ahead && note->reset.number == slot->floor_number;
    slot_void(redo, slot, place->lsn, 0);
    slot->floor_lsn = place->follows;
    slot->floor_number = note->reset.number;
    slot->appended = slot->applied = note->position;
    slot->term = note->term;
    slot->readable_from = note->position + 1;
    slot->is_floor_ahead = false;
    CHECK(slot->applied <= slot->appended);
    /* Do not discard the shard's data, because the checkpoint already holds the full copy of the
     * shard that followed it (REDO-START-2). */
    if (is_floor) return STATUS_END;
    slot->base = note->position;
    slot->base_term = note->term;
    slot->reach = 0;
    return STATUS_OK;
}

static enum status slot_on_record(struct redo_slot *slot, const struct record *record) {
    CHECK(!record_is_local(record));
    CHECK(record->position > 0);
    if (slot->readable_from == 0) { /* the first replayed record may predate the checkpoint */
        if (record->position > slot->appended + 1) return STATUS_CORRUPT;
        slot->readable_from = record->position;
    } else if (record->position != slot->appended + 1 || record->term < slot->term) {
        return STATUS_CORRUPT;
    }
    slot->appended = record->position;
    slot->term = record->term;
    return record->position <= slot->base ? STATUS_END : STATUS_OK;
}

static enum status slot_on_confirmed(struct redo_slot *slot, const struct record *note) {
    CHECK(note->kind == RECORD_CONFIRMED);
    CHECK(note->shard == slot->shard);
    if (note->position > MAX(slot->appended, slot->reach)) return STATUS_CORRUPT;
    slot->applied = MAX(slot->applied, note->position);
    return note->position <= slot->base ? STATUS_END : STATUS_OK;
}

enum status redo_recovered_record(struct redo *redo, const struct redo_place *place,
                                  struct record *record) {
    CHECK(place->follows <= place->lsn);
    if (record->kind == RECORD_OPENED) return STATUS_END;
    struct redo_slot *slot;
    enum status status = slot_add(redo, record->shard, &slot);
    if (status != STATUS_OK) return status;
    /* Skip the record, because the checkpoint says that this shard's replay begins at a later batch
     * (REDO-START-2). */
    if (place->batch_lsn < slot->replay_lsn) return STATUS_END;
    if (slot->is_floor_ahead && place->follows == slot->floor_lsn) {
        bool is_floor = record->kind == RECORD_RESET && record->reset.number == slot->floor_number;
        if (!is_floor) return STATUS_END;
    }
    if (record->kind == RECORD_CONFIRMED) return slot_on_confirmed(slot, record);
    if (record->kind == RECORD_CUT) return slot_on_cut(redo, slot, place->lsn, record);
    if (record->kind == RECORD_RESET) return slot_on_reset(redo, slot, place, record);
    return slot_on_record(slot, record);
}

bool redo_recovered_confirmed(struct redo *redo, uint32_t index, struct record *note_out) {
    CHECK(redo->writer.state == REDO_RECOVERING);
    CHECK(index < redo->slot_count);
    const struct redo_slot *slot = &redo->slots[index];
    if (slot->reach <= slot->applied) return false;
    *note_out = (struct record){.kind = RECORD_CONFIRMED,
                                .shard = slot->shard,
                                .term = slot->term,
                                .position = slot->reach};
    return slot->reach > slot->base;
}

bool redo_recovered_is_whole(const struct redo *redo) {
    CHECK(redo->writer.state == REDO_RECOVERING);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        const struct redo_slot *slot = &redo->slots[i];
        /* The log must reach at least as far as the checkpoint (REDO-START-1). */
        if (slot->appended < MAX(slot->applied, slot->reach)) return false;
    }
    return true;
}

void redo_recovered_forget(struct redo *redo) {
    CHECK(redo->writer.state == REDO_RECOVERING);
    memset(redo->slots, 0, sizeof(redo->slots));
    redo->slot_count = 0;
    redo->reset_number = 0;
    redo->map.index_count = redo->map.cut_count = 0;
    CHECK(redo->fills[redo->filling].record_count == 0);
}

void redo_start(struct redo *redo, uint64_t lsn, uint32_t epoch, struct effects *out) {
    CHECK(redo->writer.state == REDO_RECOVERING);
    CHECK(lsn >= redo->map.segment_bytes && lsn % BATCH_SECTOR_BYTES == 0 && epoch > 0);
    redo->epoch = epoch;
    redo->append_lsn = redo->last_batch_lsn = redo->writing_lsn = redo->written_lsn = lsn;
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        struct redo_slot *slot = &redo->slots[i];
        CHECK(MAX(slot->applied, slot->reach) <= slot->appended);
        slot->applied = MAX(slot->applied, slot->reach);
        if (slot->readable_from == 0) slot->readable_from = slot->appended + 1;
        slot->writing = slot->written = slot->appended;
        /* Nothing counts as synced yet, because after a process crash the replayed records may
         * exist only in the page cache (REDO-START-3). */
        slot->syncing = slot->synced = slot->noted = 0;
    }
    redo->has_applied = true;
    redo_settle(redo, out);
}
