/* storage/lsm/entry.h: the entries of an LSM tree, and the rules by which they replace each other.
 *
 * A key space holds the keys of one index. Its id is never reused, so dropping an index or a table
 * only has to forget the id. Entries are ordered by key space, and then by memcmp of their keys.
 *
 *   (LSM-ENTRY-1) Of two entries with the same key, the one that was appended later is the newer.
 *       A snapshot sees the newest entry whose timestamp is not above its own.
 *   (LSM-ENTRY-2) An entry is therefore shadowed, and never returned, if a newer one has the same
 *       or a lower timestamp. An index backfill relies on this when it repeats the history of a
 *       row, and the purge of a bucket when it erases a history with the lowest timestamp.
 */
#ifndef STORAGE_LSM_ENTRY_H
#define STORAGE_LSM_ENTRY_H

#include "base/bytes.h"

/* A value of a table's expiry column (row/table/expiry.h). It names the column and omits the time
 * to live, so that it stays meaningful when either is altered. */
struct lsm_expiry {
    uint16_t slot_number; /* The column's slot in the row plus 1, or 0 for no column. */
    int64_t value;        /* 0 stands for never. */
};

/* The timestamps from here on number the uncommitted versions of a key (L11). They are above every
 * snapshot, so compactions keep all of them. */
#define LSM_TIMESTAMP_PENDING (UINT64_C(1) << 60)

struct lsm_version {
    uint64_t timestamp;
    uint64_t position;  /* The row's log position, or 0 for the entry of a secondary index. */
    struct slice value; /* The row. It is empty for a tombstone and in a secondary index. */
    bool is_tombstone;
};

/* The head of a value is this many of its first bytes (SORTED-BLOCK-2). */
#define LSM_HEAD_BYTES 2

struct lsm_key {
    uint64_t space;
    struct slice bytes; /* It has at most UINT16_MAX bytes. */
    /* The leading bytes that the Bloom filter covers. They are all of a primary key. In a secondary
     * index they are the index's own columns, and the primary key follows them. */
    uint16_t prefix_size;
};

struct lsm_entry {
    struct lsm_key key;
    struct lsm_version version;
};

/* The versions of one key that are not shadowed. Their timestamps decrease strictly. */
struct lsm_history {
    struct lsm_key key;
    const struct lsm_version *versions;
    uint32_t version_count; /* It is at least 1. */
};

/* The restore points, which are snapshots that only the files keep (H2). Any timestamp from `below`
 * on may yet become one. */
struct lsm_points {
    bool is_kept; /* If it is false, there is no history, and the other fields mean nothing. */
    uint64_t below;
    const uint64_t *timestamps; /* They are in ascending order. */
    uint32_t count;
};

/* Returns how many of the ascending timestamps are below `limit`. */
static inline uint32_t timestamps_below(const uint64_t *timestamps, uint32_t count,
                                        uint64_t limit) {
    uint32_t low = 0, high = count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (timestamps[middle] < limit)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns whether one of the ascending timestamps is at least `from` and below `until`. */
static inline bool timestamps_have(const uint64_t *timestamps, uint32_t count, uint64_t from,
                                   uint64_t until) {
    const uint32_t at = timestamps_below(timestamps, count, from);
    return at < count && timestamps[at] < until;
}

/* The snapshots whose versions a flush or a compaction must keep (V1, L6): those in the list, and
 * all from complete_below on. */
struct lsm_horizon {
    uint64_t complete_below;
    const uint64_t *snapshots; /* They are in ascending order. */
    uint32_t snapshot_count;
    struct lsm_points points;
};

/* Returns the oldest snapshot that can be live, which is no restore point. */
static inline uint64_t lsm_horizon_oldest(const struct lsm_horizon *horizon) {
    return horizon->snapshot_count == 0 ? horizon->complete_below
                                        : MIN(horizon->snapshots[0], horizon->complete_below);
}

/* Returns the timestamp from which every version has to stay. */
static inline uint64_t lsm_horizon_open_from(const struct lsm_horizon *horizon) {
    return horizon->points.is_kept ? MIN(horizon->complete_below, horizon->points.below)
                                   : horizon->complete_below;
}

#endif
