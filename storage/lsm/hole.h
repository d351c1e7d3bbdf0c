/* storage/lsm/hole.h: the holes of damaged files, which are the key ranges of their unreadable
 * blocks (R13).
 *
 *     a read fails -> survey -> OPEN <-> LOST
 *                                 '-> COPIED --flush--> FILLED -> the file is rewritten
 *
 * The owner of a tree fills a hole by appending whatever the tree needs to be right without the
 * block. Dropping its key space fills it too.
 *
 *   (LSM-HOLE-1) The versions of a key may span blocks. A reader that passes a hole therefore
 *       ignores all of the file's entries in that key range.
 *   (LSM-HOLE-2) Holes exist only in memory. The file stays in its tree until all of them are
 *       filled, so after a restart its reads fail again instead of finding older versions.
 *   (LSM-HOLE-3) A hole may have had the tombstones for rows in an older hole, whose block may
 *       become readable again. It is therefore neither filled nor removed before that one.
 *   (LSM-HOLE-4) A repair restores no tombstone for a row that it does not know. Filling such a
 *       hole therefore raises the positions of the other files in its range. A later repair of
 *       those would otherwise take the row from a lagging replica, and find nothing that hides it.
 */
#ifndef STORAGE_LSM_HOLE_H
#define STORAGE_LSM_HOLE_H

#include "storage/lsm/lsm.h"

/* No file is surveyed before the first call. Call it periodically from FORMAT_LEVEL_0_10 on. */
void lsm_allow_repair(struct lsm *lsm);
bool lsm_may_repair(const struct lsm *lsm);
/* Lets recovery claim a missing or truncated file, which counts as damaged, unless all are gone. */
void lsm_accept_missing(struct lsm *lsm);
bool lsm_tree_is_damaged(const struct lsm_tree *tree);
/* Begins to verify all files, unless a recent call has. Returns true once that has ended or has
 * lasted a minute, if the tree has no known damage. */
bool lsm_tree_is_checked(struct lsm_tree *tree, uint64_t now_us);

/* It includes `lower` and excludes `upper`. An empty `upper` is the end of the key space. */
struct lsm_interval {
    struct slice lower, upper;
};
static inline bool lsm_key_is_below(struct slice key, struct slice upper) {
    return upper.size == 0 || slice_compare(key, upper) < 0;
}

struct lsm_hole {
    uint64_t file_number;
    uint32_t index;
    uint64_t space;
    struct lsm_interval keys; /* They are valid while lsm_hole_is_current. */
    uint64_t position_min;    /* No row of the block had its newest version before this. */
    bool may_have_tombstones, is_lost;
    uint64_t survey_count;
};
/* Moves on to the next hole that is OPEN or LOST. A zeroed struct precedes the first. */
bool lsm_hole_next(const struct lsm_tree *tree, struct lsm_hole *hole_io);
/* Returns false if the hole is gone, or if a survey may have found others since. */
bool lsm_hole_is_current(const struct lsm_tree *tree, const struct lsm_hole *hole);
/* These end an attempt to fill a current hole. Unless purge_position is 0, the owner may have left
 * out rows of the block that have ended up to that log position, without appending tombstones. */
void lsm_hole_set_copied(struct lsm_tree *tree, const struct lsm_hole *hole,
                         uint64_t purge_position);
void lsm_hole_set_lost(struct lsm_tree *tree, const struct lsm_hole *hole);
uint64_t lsm_survey_count(const struct lsm_tree *tree);

/* Does lsm_hole_set_copied for all holes of a key space. Returns a bound for their timestamps. */
uint64_t lsm_space_set_copied(struct lsm_tree *tree, uint64_t space);
/* Returns the lowest key space from `space` on that has a LOST hole, or 0. */
uint64_t lsm_space_next_lost(const struct lsm_tree *tree, uint64_t space);
/* Returns whether readers pass a hole of a live key space, which a restart would undo. */
bool lsm_tree_has_filled_hole(const struct lsm_tree *tree);

/* The unfilled holes around some keys. Both positions are 0 if there are none. */
struct lsm_loss {
    uint64_t position; /* No later version is missing. It is 0 if the files have all patches. */
    uint64_t written;  /* The tree has dropped no later tombstone of these keys (L6). */
    uint64_t ignored_timestamp; /* A bound for the holes that do not count, or 0. */
};
/* Shortens an interval so that no unfilled hole begins or ends within it. Unless `peer` is NULL, a
 * hole does not count if a replica with that loss has the newest versions of all its rows. */
struct lsm_loss lsm_interval_cut(const struct lsm_tree *tree, uint64_t space,
                                 struct lsm_interval *keys_io, const struct lsm_loss *peer,
                                 struct arena *arena);

#endif
