/* redo_map.c: the segment list of the redo log and its sparse index of positions.
 *
 *     segments:  [ n-3 | n-2 | n-1 | n ]      n is being written; trimming removes the oldest
 *     index:      ^  ^  ^ ^   ^  ^  ^  ^      each entry: LSN -> next position of every shard
 *
 *   (REDO-MAP-1) A shard's positions increase from one index entry to the next, except across a
 *       truncation. The last entry at or before a position is the right one in both cases, because
 *       the records after a truncation are the valid ones.
 *   (REDO-MAP-2) When the index is full, it is thinned to half as many entries at even distances,
 *       so reads begin somewhat earlier. The first entry stays, because it tells which positions
 *       the log still holds.
 *   - A record is void if its shard was later truncated to a lower position. The record itself does
 *     not show this, so readers must call redo_map_is_void.
 */
#include "storage/log/redo_map.h"

void redo_map_open(struct redo_map *map, struct arena *arena, uint32_t segment_bytes) {
    CHECK(segment_bytes > 0);
    *map = (struct redo_map){.segment_bytes = segment_bytes, .file_number_next = 1};
    map->segments = arena_array_bytes(arena, REDO_SEGMENTS_MAX, sizeof(*map->segments));
    /* not zeroed, so unused entries cost no RAM */
    map->index_entries = arena_alloc(arena, REDO_INDEX_ENTRIES_MAX * sizeof(*map->index_entries));
    map->cuts = arena_array_bytes(arena, REDO_CUTS_MAX, sizeof(*map->cuts));
    CHECK(map->segments != NULL && map->index_entries != NULL && map->cuts != NULL);
}

/* ---- segments ---- */

struct redo_segment *redo_map_segment(const struct redo_map *map, uint64_t lsn) {
    CHECK(lsn != 0);
    uint64_t number = redo_map_segment_of(map, lsn);
    for (uint32_t i = map->segment_count; i > 0; i--) {
        if (map->segments[i - 1].number == number) return &map->segments[i - 1];
        if (map->segments[i - 1].number < number) break;
    }
    return NULL;
}

struct redo_segment *redo_map_add_segment(struct redo_map *map, uint64_t number) {
    CHECK(!redo_map_is_full(map));
    CHECK(map->segment_count == 0 || redo_map_last(map)->number < number);
    struct redo_segment *segment = &map->segments[map->segment_count++];
    *segment = (struct redo_segment){.number = number, .end = number * map->segment_bytes};
    if (map->free_count > 0) {
        struct redo_free_file file = map->free_files[--map->free_count];
        segment->file_number = file.file_number;
        segment->file_bytes = file.file_bytes;
    } else {
        segment->file_number = map->file_number_next++;
    }
    return segment;
}

bool redo_map_adopt_segment(struct redo_map *map, const struct redo_segment *segment) {
    if (redo_map_is_full(map)) return false;
    uint32_t at = map->segment_count;
    while (at > 0 && map->segments[at - 1].number > segment->number) at--;
    if (at > 0 && map->segments[at - 1].number == segment->number) return false;
    memmove(&map->segments[at + 1], &map->segments[at],
            (map->segment_count - at) * sizeof(map->segments[0]));
    map->segments[at] = *segment;
    map->segment_count++;
    map->file_number_next = MAX(map->file_number_next, segment->file_number + 1);
    CHECK(at == 0 || map->segments[at - 1].number < segment->number);
    return true;
}

bool redo_map_drop_segment(struct redo_map *map, uint64_t lsn, struct redo_segment *dropped_out) {
    if (map->segment_count < 2) return false;
    if ((map->segments[0].number + 1) * map->segment_bytes > lsn) return false;
    *dropped_out = map->segments[0];
    map->segment_count--;
    memmove(map->segments, map->segments + 1, map->segment_count * sizeof(map->segments[0]));
    CHECK(map->segments[0].number > dropped_out->number);
    return true;
}

bool redo_map_keep_file(struct redo_map *map, const struct redo_segment *dropped) {
    CHECK(dropped->file_number < map->file_number_next);
    CHECK(map->free_count <= REDO_FREE_FILES_MAX);
    if (map->free_count == REDO_FREE_FILES_MAX) return false;
    if (dropped->file_bytes > map->segment_bytes) return false;
    map->free_files[map->free_count++] = (struct redo_free_file){
        .file_number = dropped->file_number, .file_bytes = dropped->file_bytes};
    return true;
}

/* ---- the sparse index ---- */

/* Drops about half of the index entries to make room, keeping the first (REDO-MAP-2). */
static void index_thin_out(struct redo_map *map) {
    CHECK(map->index_count == REDO_INDEX_ENTRIES_MAX);
    struct redo_index_entry *entries = map->index_entries;
    uint64_t span = entries[map->index_count - 1].lsn - entries[0].lsn;
    uint64_t distance = span / (REDO_INDEX_ENTRIES_MAX / 2) + 1;
    uint32_t kept = 1;
    for (uint32_t i = 1; i < map->index_count; i++)
        if (entries[i].lsn - entries[kept - 1].lsn >= distance) entries[kept++] = entries[i];
    map->index_count = kept;
    CHECK(map->index_count < REDO_INDEX_ENTRIES_MAX);
}

struct redo_index_entry *redo_map_add_index_entry(struct redo_map *map, uint64_t lsn) {
    uint32_t distance = map->segment_bytes / REDO_INDEX_ENTRIES_PER_SEGMENT;
    if (map->index_count > 0) {
        const struct redo_index_entry *last = &map->index_entries[map->index_count - 1];
        CHECK(lsn > last->lsn);
        if (lsn - last->lsn < distance && lsn % map->segment_bytes != 0) return NULL;
    }
    if (map->index_count == REDO_INDEX_ENTRIES_MAX) index_thin_out(map);
    struct redo_index_entry *entry = &map->index_entries[map->index_count++];
    memset(entry, 0, sizeof(*entry));
    entry->lsn = lsn;
    return entry;
}

uint64_t redo_map_find(const struct redo_map *map, uint32_t slot, uint64_t position) {
    CHECK(slot < REDO_SLOTS_MAX);
    if (map->index_count == 0) return UINT64_MAX;
    uint32_t at = map->index_count - 1;
    /* Search backward, because a truncation makes a shard reuse log positions, and the later entry
     * for a position is the valid one (REDO-MAP-1). */
    while (at > 0 && map->index_entries[at].next_position[slot] > position) at--;
    return map->index_entries[at].lsn;
}

void redo_map_forget_below(struct redo_map *map) {
    CHECK(map->segment_count > 0);
    uint64_t lsn = map->segments[0].number * map->segment_bytes;
    uint32_t gone = 0;
    while (gone < map->index_count && map->index_entries[gone].lsn < lsn) gone++;
    map->index_count -= gone;
    memmove(map->index_entries, map->index_entries + gone,
            map->index_count * sizeof(map->index_entries[0]));
    for (gone = 0; gone < map->cut_count && map->cuts[gone].lsn < lsn;) gone++;
    map->cut_count -= gone;
    memmove(map->cuts, map->cuts + gone, map->cut_count * sizeof(map->cuts[0]));
    CHECK(map->index_count == 0 || map->index_entries[0].lsn >= lsn);
}

/* ---- truncations ---- */

void redo_map_add_cut(struct redo_map *map, const struct redo_cut *cut,
                      struct redo_cut *forgotten_out) {
    CHECK(cut->slot < REDO_SLOTS_MAX);
    *forgotten_out = (struct redo_cut){0};
    if (map->cut_count == REDO_CUTS_MAX) {
        *forgotten_out = map->cuts[0];
        map->cut_count--;
        memmove(map->cuts, map->cuts + 1, map->cut_count * sizeof(map->cuts[0]));
    }
    CHECK(map->cut_count < REDO_CUTS_MAX);
    map->cuts[map->cut_count++] = *cut;
}

bool redo_map_is_void(const struct redo_map *map, uint32_t slot, uint64_t lsn, uint64_t position) {
    CHECK(position > 0);
    for (uint32_t i = map->cut_count; i > 0; i--) {
        const struct redo_cut *cut = &map->cuts[i - 1];
        if (cut->lsn <= lsn) return false; /* all remaining truncations precede the record too */
        if (cut->slot == slot && cut->position < position) return true;
    }
    return false;
}
