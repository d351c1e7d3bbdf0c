/* storage/state/past.h: the restore points as a store and its replicas know them (H2, H3). */
#ifndef STORAGE_STATE_PAST_H
#define STORAGE_STATE_PAST_H

#include "base/arena.h"
#include "storage/lsm/entry.h"

/* The last list from the system shard. storage/node/past.c maintains it. */
struct store_past {
    uint64_t serial;
    /* Its `below` is 0 until the first horizon, so flushes keep every version meanwhile. */
    struct lsm_points points;
    const uint64_t *times_us; /* The time of day of each point. */
    struct slice retired;     /* The ascending u32 ids of the dropped tables that it keeps. */
    uint64_t bytes;           /* An estimate of the disk space that only the history needs. */
    uint64_t weighed_us;      /* The time of that estimate. */
    uint64_t large_us;        /* When it was last large enough to wait for, or 0. */
    struct arena list_arena;
    /* The serial of the last PURGE HISTORY, when the store has learnt of it, and the serial that
     * the store works on. */
    uint64_t erased, erased_us, erasing;
    enum { PAST_ERASES_NOTHING, PAST_ERASES_TREES, PAST_ERASES_LOG } erasure;
};

struct shard_past {
    /* The restored files were compacted by the list with this serial, so no older list is valid. */
    uint64_t serial;
    /* The files may lack versions of the points below these timestamps. The first applies only to
     * the tables whose rows move with their buckets. */
    uint64_t moved_below, repaired_below;
    uint64_t erased;  /* The serial of the last erasure that has reached all files. */
    uint64_t flushed; /* The files have every commit up to this timestamp. */
    /* They will have those up to `awaited` once the buffer of this generation is flushed. */
    uint64_t awaited, generation;
};

#endif
