/* storage/rows/fragment_repair.h: patches, which carry the rows of a key range from one replica
 * into a hole of another (R13).
 *
 *     row:      | sized primary key | varint version count | version, newest first ... |
 *     version:  | varint timestamp | varint log position | sized row, empty for a tombstone |
 *
 *   (FRAGMENT-REPAIR-1) A patch restores what the tree had, and changes no row. It therefore leaves
 *       memory, indexes and counts alone, and may be repeated or interrupted anywhere.
 */
#ifndef STORAGE_ROWS_FRAGMENT_REPAIR_H
#define STORAGE_ROWS_FRAGMENT_REPAIR_H

#include "storage/lsm/hole.h"
#include "storage/rows/fragment.h"

/* Finds the table and the position of the index that use a key space. The table id is 0 if none. */
struct space_use {
    uint32_t table_id, index;
};
struct space_use fragments_find_space(const struct fragments *fragments, uint64_t space);

/* Does lsm_interval_cut for the rows of a fragment. */
struct lsm_loss fragment_loss_of(const struct fragment *fragment, struct lsm_interval *keys_io,
                                 const struct lsm_loss *peer, struct arena *arena);

struct fragment_patch {
    struct lsm_loss wanted; /* That of the receiver. */
    struct lsm_interval keys;
    const struct bucket_set *buckets; /* The buckets whose rows are read, or NULL for all. */
    struct slice rows;
    struct lsm_loss loss;   /* Rows may be missing unless its position is 0. */
    bool may_shorten;       /* A row whose older versions are lost is sent without them. */
    uint64_t history_start; /* Older snapshots may need versions that are omitted. */
};
/* Reads about `budget` rows from the start of patch_io->keys, and shortens those to what it has
 * covered. Returns OK, NOT_CACHED, or another status if the rows cannot be told now. */
MUST_USE enum status fragment_read_patch(struct fragment *fragment, uint32_t budget,
                                         struct arena *arena, struct fragment_patch *patch_io);
bool fragment_patch_is_valid(const struct fragment_patch *patch);

struct fragment_patching {
    const struct lsm_hole *hole;
    struct fragment_patch patch; /* Its rows are consumed. */
    struct buffer resume;        /* The last key that is done, or empty. */
    /* No row has a later change. This replica has stamped all changes that the patch has. */
    uint64_t position;
    const struct bucket_set *buckets; /* The rows of all others are erased, unless it is NULL. */
    /* The hole is likely to stay, so even unchanged rows are appended if it puts them in doubt. */
    bool rescues;
    size_t step_bytes;  /* The bytes of the values that this call has appended limit its work. */
    bool has_restored;  /* It is set when a cold row is appended. */
    bool is_sufficient; /* It is cleared if the hole may have had more than the patch tells. */
};
/* Appends the rows that the tree needs to be right without the hole. Returns END after the last, OK
 * after about `budget` rows, NOT_CACHED, or another status if it cannot go on. */
MUST_USE enum status fragment_apply_patch(struct fragment *fragment,
                                          struct fragment_patching *patching, uint32_t budget,
                                          struct arena *scratch);

/* A recount (fragment_reindex.h) counts the rows that the files have without their holes. The first
 * function examines about `budget` keys from *lower_io on. It returns DAMAGED if a hole may have
 * changed one of those rows, END after the last, OK or NOT_CACHED. */
MUST_USE enum status fragment_check_doubts(const struct fragment *fragment, struct buffer *lower_io,
                                           uint32_t budget, struct arena *scratch);
/* Appends the versions of a resident row that snapshots need, in place of those in the tree. It
 * does nothing if no snapshot sees the row. */
void fragment_rewrite_row(struct fragment *fragment, const struct lsm_history *row);
/* Appends a resident row if it lies in a hole, because only memory may have it. */
void fragment_rescue_row(struct fragment *fragment, const struct lsm_history *row,
                         struct arena *scratch);

/* Returns OK if only lost holes keep a key from loading, and otherwise NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_check_lost(const struct fragment *fragment, struct slice key);
/* Returns DAMAGED, and notes the table for the error message. */
MUST_USE enum status fragment_refuse(const struct fragment *fragment);

#endif
