/* storage/lsm/dead_ranges.h: the key ranges in which a tree's files have only deleted keys.
 *
 * Restore points keep a deleted row in the files, so no compaction can clear the head of a queue.
 * A scan therefore records where it has passed many such keys, and later scans seek past them.
 *
 *   (DEAD-RANGES-1) In the files, the newest version of each key in a range is a tombstone that
 *       every live snapshot sees. A compaction cannot change that. A flush gets a copy of the
 *       ranges and cuts it at its other keys, and that copy replaces the tree's ranges.
 */
#ifndef STORAGE_LSM_DEAD_RANGES_H
#define STORAGE_LSM_DEAD_RANGES_H

#include "storage/lsm/entry.h"

#define DEAD_RANGES_MAX    16u
#define DEAD_KEY_BYTES_MAX 255u

struct dead_key {
    uint8_t size;
    uint8_t bytes[DEAD_KEY_BYTES_MAX];
};
/* Both are full keys. The range includes `lower` and excludes `upper`. */
struct dead_range {
    struct dead_key lower, upper;
    uint64_t use; /* The value of use_count when a scan has last met it. */
};
struct dead_ranges {
    struct dead_range list[DEAD_RANGES_MAX]; /* They are in no order, and do not touch. */
    uint32_t count;
    uint64_t use_count;
};

static inline struct slice dead_key_slice(const struct dead_key *key) {
    return slice_of(key->bytes, key->size);
}

static inline bool lsm_version_is_dead(const struct lsm_version *newest, uint64_t oldest_snapshot) {
    return newest->is_tombstone && newest->timestamp <= oldest_snapshot;
}

enum dead_range_need {
    DEAD_RANGE_KNOWN, /* The keys may only extend a range. */
    DEAD_RANGE_NEW,   /* They may also replace the range that has been unused for longest. */
};
/* Records dead keys. Returns the range that they have joined, or NULL. */
const struct dead_range *dead_ranges_add(struct dead_ranges *ranges, struct slice lower,
                                         struct slice upper, enum dead_range_need need);
/* Ends the range that has a key before that key. */
void dead_ranges_cut(struct dead_ranges *ranges, struct slice full_key);

#endif
