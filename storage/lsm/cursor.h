/* storage/lsm/cursor.h: lookups and scans in the sorted files of a tree.
 *
 * No function here waits. One that lacks a block requests all blocks that it can foresee, and
 * returns NOT_CACHED. The caller takes a ticket, and starts again when the ticket is served (L7).
 * A function returns DAMAGED if a block that it needs has failed its checksum.
 *
 *   (LSM-CURSOR-1) Cursors, keys and version lists live in the caller's arena, and values point
 *       into the block cache. All of them are valid until the step ends (LSM-1).
 *   (LSM-CURSOR-2) The blocks that an attempt has used or requested stay cached until the end of
 *       the step in which its ticket is served. Callers that retry in that step, oldest first, thus
 *       finish however small the cache is. While the cache is over its budget, only the first of
 *       them gets new blocks.
 */
#ifndef STORAGE_LSM_CURSOR_H
#define STORAGE_LSM_CURSOR_H

#include "base/scheduler.h"
#include "storage/lsm/lsm.h"

/* Begins an attempt of work of this class. The reads of short work precede all others. Each step
 * begins as short work, but the data blocks of a long range always count as long work. */
void lsm_set_class(struct lsm *lsm, enum work_class work_class);
/* Returns the ticket for the blocks that the attempt has requested. It is never 0. The tickets of
 * one class are served in ascending order, by lsm_on_disk_done. A long ticket covers the earlier
 * reads of both classes, and UINT64_MAX covers all reads. */
uint64_t lsm_ticket(struct lsm *lsm);
enum work_class lsm_ticket_class(uint64_t ticket);
bool lsm_ticket_is_served(const struct lsm *lsm, uint64_t ticket);
/* Returns whether the cache has room for blocks that a caller will need only later. */
bool lsm_may_prefetch(const struct lsm *lsm);
/* Returns the number of the file for which a function here has last returned DAMAGED. */
uint64_t lsm_failed_file(const struct lsm *lsm);
/* Likewise returns the key space. The second function sets it, and returns DAMAGED. */
uint64_t lsm_failed_space(const struct lsm *lsm);
MUST_USE enum status lsm_fail_space(struct lsm *lsm, uint64_t space);

/* Finds the versions of a key, or returns NOT_FOUND. It stops at the first version whose timestamp
 * is not above oldest_snapshot, so that it rarely reads more than one data block. */
MUST_USE enum status lsm_get(struct lsm_tree *tree, const struct lsm_key *key,
                             uint64_t oldest_snapshot, struct arena *arena,
                             struct lsm_history *history_out);

/* A place between two keys. An empty key gives the start of a key space with LSM_BEFORE, and its
 * end with LSM_AFTER_PREFIX. */
enum lsm_side { LSM_BEFORE, LSM_AFTER, LSM_AFTER_PREFIX };
struct lsm_bound {
    struct slice key;
    enum lsm_side side;
};
/* The holes that a cursor passes as if they were empty (hole.h). Passing one that is not filled may
 * omit a key, or return an outdated version. */
enum lsm_passing { LSM_PASS_FILLED, LSM_PASS_LOST, LSM_PASS_ALL };
/* If `suffices` is set and returns true, a cursor may return the head of a value in its place. That
 * saves the read of a block which has no other entry. */
struct lsm_heads {
    bool (*suffices)(const void *context, struct slice key, struct slice head);
    const void *context;
};
struct lsm_range {
    uint64_t space;
    struct lsm_bound lower, upper;
    bool is_backward;
    /* A long scan reads ahead in large pieces, and its blocks are the first to leave the cache. */
    bool is_long;
    /* After a miss, any other scan requests the blocks of about this many entries together. */
    uint32_t wanted_count;
    enum lsm_passing passing;
    /* If this is not empty, all keys of the range have it as their whole filter prefix. */
    struct slice prefix;
    /* If this names a column, a forward cursor begins at the first file in which a newest version
     * may have expired by this value. */
    struct lsm_expiry expired;
    struct lsm_heads heads;
    /* Unless this is 0, the versions of a key reach back to this restore point (H3). */
    uint64_t point;
    /* The cursor may omit deleted keys that no live snapshot sees (DEAD-RANGES-1). */
    bool skips_dead;
};
struct lsm_cursor;
/* Opens a cursor, which borrows the slices of the range. It touches no block yet. */
struct lsm_cursor *lsm_cursor_open(struct lsm_tree *tree, const struct lsm_range *range,
                                   struct arena *arena);
/* Returns the next key, even if it has only a tombstone, so that the caller can bound its work.
 * Returns END after the last. The key and the version list are valid only until the next call. A
 * cursor cannot go on after a status other than OK. */
MUST_USE enum status lsm_cursor_next(struct lsm_cursor *cursor, struct lsm_history *history_out);

#endif
