/* storage/rows/fragment_reindex.h: the reindex, which computes a fragment's secondary indexes and
 * counts anew from its rows after damage (R13). Each replica does that by itself.
 *
 *   (FRAGMENT-REINDEX-1) The pass fills new key spaces while the old ones serve. No checkpoint
 *       names the new ones before they replace the old, so a restart just begins again.
 *   (FRAGMENT-REINDEX-2) The change of a row that the pass has left behind goes to both.
 *   (FRAGMENT-REINDEX-3) A recount is such a pass that skips holes and only counts. It first checks
 *       that each readable row is current, so equal counts prove that the holes had no other.
 *   (FRAGMENT-REINDEX-4) The pass writes each resident row that awaits its purge to the tree again.
 *       A repair erases such a row while it is cold, but a block that is readable again may supply
 *       it afterwards. The counts would then include a row that an eviction or a restart loses.
 */
#ifndef STORAGE_ROWS_FRAGMENT_REINDEX_H
#define STORAGE_ROWS_FRAGMENT_REINDEX_H

#include "storage/rows/fragment.h"

/* Checkpoints store these values. */
enum index_health {
    INDEXES_SOUND,
    /* The files may have surplus entries, so scans check each against its row. The counts of rows
     * and bytes may be too high. */
    INDEXES_STALE,
    INDEXES_INCOMPLETE, /* Entries may also be missing, so scans of secondary indexes fail. */
};
enum index_health fragment_index_health(const struct fragment *fragment);
/* Lowers the health to at most this, and makes a running reindex begin again. */
void fragment_want_reindex(struct fragment *fragment, enum index_health health);
/* Lets a backfill for which the log waits skip unreadable rows. Returns END or NOT_CACHED
 * as schema_apply, and DAMAGED below FORMAT_LEVEL_0_10. */
MUST_USE enum status fragment_backfill_around_damage(struct fragment *fragment);
/* Returns whether a secondary index has a hole or is incomplete, so that its scans may fail. */
bool fragment_lacks_entries(const struct fragment *fragment);
/* Returns the lowest table id above `table_id` whose indexes are not sound, or 0. */
uint32_t fragments_next_unsound(struct fragments *fragments, uint32_t table_id);

enum reindex_work { REINDEX_BUILDS, RECOUNT_CHECKS, RECOUNT_COUNTS };
struct fragment_reindex {
    enum reindex_work work;
    uint32_t table_id, index_count;
    struct arena arena;
    struct fragment_index *indexes; /* Only their ids, key spaces and bytes are used. */
    uint64_t row_count;
    struct buffer resume;
    uint64_t generation; /* The flush that follows the last row, or 0. */
    bool is_spoiled;
    /* The buckets whose rows the shard keeps, or NULL if no row awaits its purge. The caller sets
     * the pointer for one call of fragment_reindex_continue. */
    const struct bucket_set *kept_buckets;
    bool keeps_counts; /* The caller sets it if the fragment must stay INDEXES_STALE. */
};
/* Begins a shard's only reindex. Returns false if some rows are in holes. */
bool fragment_reindex_begin(struct fragment *fragment, struct fragment_reindex *reindex_out);
/* Begins a recount in its place, which ends with END if no row is missing, or with DAMAGED. */
bool fragment_recount_begin(struct fragment *fragment, struct fragment_reindex *reindex_out);
/* Returns OK after about `budget` rows, NOT_CACHED if it waits for the tree, and END when the
 * indexes are replaced. Any other status is a failure. The definition must not have changed. */
MUST_USE enum status fragment_reindex_continue(struct fragment *fragment, uint32_t budget);
/* Frees a finished or unfinished reindex, if there is one, and sets its table_id to 0. */
void fragments_end_reindex(struct fragments *fragments);

#endif
