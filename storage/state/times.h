/* storage/state/times.h: the logical timestamps of a shard (docs/internals/protocol/, "Terms").
 *
 * Only reads and failovers raise the max read timestamp, and only commits raise the max commit
 * timestamp (T2, T3). No value ever decreases, except that the oldest readable snapshot is reset
 * when the rows are discarded. Any code may read the fields, but only the functions below write
 * them, so a search for a function finds every writer.
 */
#ifndef STORAGE_STATE_TIMES_H
#define STORAGE_STATE_TIMES_H

#include "base/check.h"

struct shard_times {
    uint64_t max_read_timestamp; /* max read timestamp: the largest snapshot that was served */
    uint64_t
        max_commit_timestamp; /* max commit timestamp: the largest timestamp that was committed */
    /* The largest timestamp in a record that this replica has appended as a primary. With a binlog,
     * the shard proposes no lower commit timestamp afterwards (LOG-FEED-3). */
    uint64_t max_logged_timestamp;
    uint64_t history_start; /* the oldest snapshot whose row versions are all present */
    uint64_t fence_known; /* the highest fence (count of failovers) that this shard has seen (T9) */
    /* The value of fence_known when the backups last confirmed that this replica is the primary, as
     * of the start of that check. A read with a higher count of failovers needs a new check
     * (T9). */
    uint64_t fence_checked;
};

static inline void times_raise_max_read(struct shard_times *times, uint64_t snapshot) {
    times->max_read_timestamp = MAX(times->max_read_timestamp, snapshot);
}
static inline void times_raise_max_commit(struct shard_times *times, uint64_t timestamp) {
    times->max_commit_timestamp = MAX(times->max_commit_timestamp, timestamp);
}
static inline void times_raise_max_logged(struct shard_times *times, uint64_t timestamp) {
    times->max_logged_timestamp = MAX(times->max_logged_timestamp, timestamp);
}
/* Records that snapshots below `timestamp` can no longer be served. */
static inline void times_raise_history(struct shard_times *times, uint64_t timestamp) {
    times->history_start = MAX(times->history_start, timestamp);
}
/* Resets the history start, the oldest snapshot that this replica can serve, when the rows are
 * discarded. Loading the next checkpoint or copy sets it again. */
static inline void times_forget_history(struct shard_times *times) { times->history_start = 0; }
static inline void times_raise_fence(struct shard_times *times, uint64_t fence) {
    times->fence_known = MAX(times->fence_known, fence);
}
static inline void times_raise_fence_checked(struct shard_times *times, uint64_t fence) {
    times->fence_checked = MAX(times->fence_checked, fence);
}

#endif
