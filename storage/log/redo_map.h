/* storage/log/redo_map.h: the in-memory map of the redo log's segments, with a sparse index from
 * shard positions to LSNs.
 *
 * An index entry holds an LSN and the next position of every shard at that LSN. There are about 16
 * entries per segment. To find a position, a reader starts at the last entry at or before it and
 * scans forward. The map also remembers truncations (cuts), so that readers can skip void records.
 * It identifies a shard by its index in redo.slots.
 */
#ifndef STORAGE_LOG_REDO_MAP_H
#define STORAGE_LOG_REDO_MAP_H

#include "base/arena.h"
#include "base/limits.h"
#include "base/status.h"

/* one for each shard, and one for the store's own records */
#define REDO_SLOTS_MAX                 (SHARDS_MAX + 1)
#define REDO_SEGMENTS_MAX              1024
#define REDO_INDEX_ENTRIES_MAX         512
#define REDO_CUTS_MAX                  64
#define REDO_FREE_FILES_MAX            2 /* trimmed files kept for recycling */
#define REDO_INDEX_ENTRIES_PER_SEGMENT 16

struct redo_segment {
    uint64_t number;      /* the segment's LSNs begin at number * segment_bytes */
    uint64_t file_number; /* the number in the file's name, unrelated to `number` */
    uint64_t file_bytes;  /* file size, including zeros or stale batches after `end` */
    uint64_t end;         /* LSN after the segment's last batch */
};
struct redo_index_entry {
    uint64_t lsn; /* start of a batch */
    uint64_t next_position[REDO_SLOTS_MAX];
};
/* A truncation of one shard's log. The shard's records above `position` are void if they lie before
 * `lsn`. */
struct redo_cut {
    uint32_t slot;
    uint64_t lsn, position;
};
struct redo_free_file {
    uint64_t file_number, file_bytes;
};

struct redo_map {
    uint32_t segment_bytes;
    uint32_t segment_count, index_count, cut_count, free_count;
    struct redo_segment *segments;          /* in ascending order; the last one is being written */
    struct redo_index_entry *index_entries; /* the sparse index, in ascending LSN order */
    struct redo_cut *cuts;                  /* in log order */
    struct redo_free_file free_files[REDO_FREE_FILES_MAX];
    uint64_t file_number_next;
};

void redo_map_open(struct redo_map *map, struct arena *arena, uint32_t segment_bytes);

/* ---- segments ---- */
static inline uint64_t redo_map_segment_of(const struct redo_map *map, uint64_t lsn) {
    return lsn / map->segment_bytes;
}
/* Returns the segment that holds `lsn`, or NULL if the log has no such segment. */
struct redo_segment *redo_map_segment(const struct redo_map *map, uint64_t lsn);
static inline struct redo_segment *redo_map_last(const struct redo_map *map) {
    return map->segment_count == 0 ? NULL : &map->segments[map->segment_count - 1];
}
static inline bool redo_map_is_full(const struct redo_map *map) {
    return map->segment_count == REDO_SEGMENTS_MAX;
}
/* Appends a segment, using a recycled file if there is one. The map must not be full. */
struct redo_segment *redo_map_add_segment(struct redo_map *map, uint64_t number);
/* Adds a segment that recovery found, in any order. Returns false if the map already has that
 * segment number or is full. */
bool redo_map_adopt_segment(struct redo_map *map, const struct redo_segment *segment);
/* Removes the oldest segment from the map if it ends at or below `lsn` and is not the last one.
 * Returns whether it did. */
bool redo_map_drop_segment(struct redo_map *map, uint64_t lsn, struct redo_segment *dropped_out);
/* Keeps the file of a dropped segment for recycling. Returns false if the file is not wanted, and
 * the caller must then remove it. */
bool redo_map_keep_file(struct redo_map *map, const struct redo_segment *dropped);

/* ---- the sparse index ---- */
/* Adds an index entry for the batch at `lsn`, and returns it so that the caller can fill in
 * next_position. Returns NULL if the previous entry is too close. */
struct redo_index_entry *redo_map_add_index_entry(struct redo_map *map, uint64_t lsn);
/* Returns the LSN at which to start reading to find the record at `position` of the shard with
 * index `slot`. That is the LSN of the last index entry at or before the position, or else of the
 * first entry. Returns UINT64_MAX if the index is empty. */
uint64_t redo_map_find(const struct redo_map *map, uint32_t slot, uint64_t position);
/* Discards the index entries and truncations that lie before the first segment. */
void redo_map_forget_below(struct redo_map *map);

/* ---- truncations ---- */
/* Records a truncation. If the map already has REDO_CUTS_MAX of them, it evicts the oldest into
 * *forgotten_out. Otherwise forgotten_out->lsn is 0. */
void redo_map_add_cut(struct redo_map *map, const struct redo_cut *cut,
                      struct redo_cut *forgotten_out);
/* Returns whether a later truncation of a shard's log has voided the record at `lsn`. `slot` is the
 * shard's index in redo.slots, and `position` is the record's position in that shard's log. */
bool redo_map_is_void(const struct redo_map *map, uint32_t slot, uint64_t lsn, uint64_t position);

#endif
