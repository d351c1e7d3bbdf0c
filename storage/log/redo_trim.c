/* redo_trim.c: decides where the replay of a checkpoint begins, and trims the redo log below that.
 *
 * The records that the binlog's stream nodes still need are kept by an earlier start of the replay
 * (S6). Recovery applies none of them, but it learns their places and truncations, so readers find
 * them again.
 *
 *     | trimmed | kept for stream nodes | needed to recover the rows |
 *               ^ start_lsn
 *
 *   (REDO-TRIM-1) Keeping records never moves a shard's start below that of the previous
 *       checkpoint, because the log is trimmed to there when the new one is published.
 *   (REDO-TRIM-2) The log is trimmed only up to an entry of the sparse index. Readers could not
 *       find the records between the start of the log and its first entry.
 *   (REDO-TRIM-3) A replay includes at least one batch, even if no shard needs it. Otherwise an old
 *       copy of the log would look like a log to which nothing was written after the checkpoint.
 */
#include "storage/log/redo_private.h"

/* Returns the LSN from which a replay finds the shard's records from `position` on. */
static uint64_t slot_lsn_of(const struct redo *redo, const struct redo_slot *slot,
                            uint64_t position) {
    if (position > slot->appended) return redo->append_lsn;
    uint64_t lsn = redo_map_find(&redo->map, (uint32_t)(slot - redo->slots), position);
    return MIN(redo->append_lsn, MAX(lsn, slot->floor_lsn));
}

uint64_t redo_replay_lsn(const struct redo *redo) {
    uint64_t lsn = redo->append_lsn;
    CHECK(redo->writer.state != REDO_RECOVERING);
    for (uint32_t i = 0; i < redo->slot_count; i++)
        lsn = MIN(lsn, slot_lsn_of(redo, &redo->slots[i], redo->slots[i].applied + 1));
    return lsn;
}

/* At most half of the segment table is kept, because writes stop when that is full. */
static uint64_t keep_limit(const struct redo *redo, uint64_t bytes_max) {
    return MIN(bytes_max, (uint64_t)redo->map.segment_bytes * REDO_SEGMENTS_MAX / 2);
}

bool redo_keep_is_half_used(const struct redo *redo, uint16_t shard, uint64_t position,
                            uint64_t bytes_max) {
    if (!redo_has_position(redo, shard, position)) return false;
    const uint64_t lsn = slot_lsn_of(redo, redo_slot_of(redo, shard), position);
    return redo->append_lsn - lsn > keep_limit(redo, bytes_max) / 2;
}

void redo_keep(struct redo *redo, uint16_t shard, uint64_t position, uint64_t bytes_max) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    slot->keep_position = position;
    slot->keep_bytes_max = keep_limit(redo, bytes_max);
}

/* Returns the first entry of the index from `lsn` on at which the shard's replay can begin. An
 * entry inside a truncated part of the shard's log may lie beyond the applied position. */
static uint64_t slot_start_from(const struct redo *redo, const struct redo_slot *slot,
                                uint64_t lsn) {
    const struct redo_map *map = &redo->map;
    for (uint32_t i = 0; i < map->index_count; i++) {
        const struct redo_index_entry *entry = &map->index_entries[i];
        if (entry->lsn >= lsn && entry->next_position[slot - redo->slots] <= slot->applied + 1)
            return entry->lsn;
    }
    return UINT64_MAX;
}

static uint64_t slot_choose_start(const struct redo *redo, const struct redo_slot *slot) {
    CHECK(slot->applied <= slot->appended);
    uint64_t replay_lsn = slot_lsn_of(redo, slot, slot->applied + 1);
    if (slot->keep_position == 0) return replay_lsn;
    /* Never start before the previous checkpoint did: that log will be trimmed (REDO-TRIM-1). */
    uint64_t lsn = MAX(slot_lsn_of(redo, slot, slot->keep_position), slot->start_lsn);
    if (redo->append_lsn - lsn > slot->keep_bytes_max)
        lsn = slot_start_from(redo, slot, redo->append_lsn - slot->keep_bytes_max);
    return MIN(lsn, replay_lsn);
}

uint64_t redo_choose_start(struct redo *redo) {
    /* Replay at least one batch, so that recovery notices an outdated copy of the log
     * (REDO-TRIM-3). */
    uint64_t lsn = redo->last_batch_lsn;
    CHECK(redo->writer.state != REDO_RECOVERING);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        redo->slots[i].start_lsn = slot_choose_start(redo, &redo->slots[i]);
        lsn = MIN(lsn, redo->slots[i].start_lsn);
    }
    return lsn;
}

uint64_t redo_trim_limit(struct redo *redo, uint64_t lsn) {
    const struct redo_map *map = &redo->map;
    uint64_t limit = MIN(lsn, redo_readers_hold(redo));
    /* Round down to an index entry, because readers can start only there (REDO-TRIM-2). */
    for (uint32_t i = map->index_count; i > 0; i--)
        if (map->index_entries[i - 1].lsn <= limit) return map->index_entries[i - 1].lsn;
    return limit;
}

void redo_trim(struct redo *redo, uint64_t lsn, struct effects *out) {
    CHECK(redo->writer.state != REDO_RECOVERING);
    CHECK(lsn <= redo->append_lsn);
    redo->trim_lsn = MAX(redo->trim_lsn, lsn);
    uint64_t limit = redo_trim_limit(redo, redo->trim_lsn);
    struct redo_segment dropped;
    while (redo_map_drop_segment(&redo->map, limit, &dropped)) {
        bool extends = redo->extending_to != 0 && redo->extending_number == dropped.number;
        if (!extends && redo_map_keep_file(&redo->map, &dropped)) continue;
        redo_space_remove(redo, dropped.file_number, out);
    }
    if (redo->map.segment_count == 0) return;
    redo_map_forget_below(&redo->map);
    for (uint32_t i = 0; i < redo->slot_count && redo->map.index_count > 0; i++) {
        uint64_t first = redo->map.index_entries[0].next_position[i];
        redo->slots[i].readable_from = MAX(redo->slots[i].readable_from, first);
    }
}
