/* storage/rows/fragment_persist.h: the link between a shard's fragments and its LSM tree, which
 * receives every committed change of a row (L3).
 */
#ifndef STORAGE_ROWS_FRAGMENT_PERSIST_H
#define STORAGE_ROWS_FRAGMENT_PERSIST_H

#include "base/list.h"
#include "storage/lsm/lsm.h"
#include "storage/rows/fragment.h"

/* ---- appending ---- */

/* A committed version of a row, and its predecessor. The row need not be in memory. */
struct committed_change {
    struct slice key;
    struct slice before, after; /* Each is empty if the row does not exist then. */
    uint64_t timestamp, position;
    bool has_same_keys; /* The caller knows that no secondary key changes. */
};
/* Appends the row and the changes of its index entries, and counts the row. */
void fragment_persist(struct fragment *fragment, const struct committed_change *change);
/* Appends only the changes of one secondary index, for a backfill or a purge. */
void fragment_persist_index(struct fragment *fragment, uint32_t index,
                            const struct committed_change *change);
/* Tells the fragment the cursor of its backfill, or NULL after its end. The cursor is borrowed. */
void fragment_follow_backfill(struct fragment *fragment, const struct fragment_backfill *backfill);
/* Starts to count the bytes of an index anew, because its backfill begins at the first row. */
void fragment_begin_backfill(struct fragment *fragment, uint32_t index);
/* Returns the bytes of the keys and rows of all live entries, resident or cold. */
uint64_t fragment_stored_bytes(const struct fragment *fragment);
/* Returns the bytes that a new row with its index entries would add to that figure. */
uint64_t fragment_row_stored_bytes(struct fragment *fragment, struct slice key, struct slice row);
/* Returns whether a new index has met a key that is too long for it (FRAGMENT-INDEX-4). */
bool fragment_has_omitted_key(const struct fragment *fragment, uint32_t index_id);
/* Returns the key space of an index, or 0 if nothing was ever appended to it. */
uint64_t fragment_space(const struct fragment *fragment, uint32_t index);
/* Returns the bytes that backfills and purges have appended since the last call. A restart repeats
 * that work, although it has no log records. */
uint64_t fragments_take_unlogged_bytes(struct fragments *fragments);
/* Asks the tree to rewrite the fragment's rows, so that their dropped columns leave the disk. */
void fragment_want_compaction(struct fragment *fragment);

/* ---- waiting for the tree ----
 *
 * Work that waits for a flush, a compaction or a block returns NOT_CACHED, and does not schedule
 * itself again. The shard retries all such work after the next disk operation of the trees. */

/* Notes that some work waits, and returns NOT_CACHED. */
MUST_USE enum status fragments_await_tree(struct fragments *fragments);
/* Returns whether any work has begun to wait since the last call. */
bool fragments_take_waiting(struct fragments *fragments);
/* Returns OK if the pressure is below `limit`, and otherwise waits. */
MUST_USE enum status fragments_await_room(struct fragments *fragments, enum lsm_pressure limit);
/* Returns OK once the files have all that was appended before the first call, and otherwise waits.
 * *generation_io must be 0 for the first call. */
MUST_USE enum status fragments_await_flush(struct fragments *fragments, uint64_t *generation_io);
/* Paces decided changes, whose loads no limit refuses. While the row cache is overdrawn, it waits
 * for one flush after each few rows that they have loaded, so that those can leave again (M1). */
MUST_USE enum status fragments_await_eviction(struct fragments *fragments);

/* ---- checkpoints ---- */

/* Encodes the fragment's row count, and each index's key space, stored bytes and sketch. */
void fragment_save(const struct fragment *fragment, struct buffer *out);
/* Gives a new fragment that state. Returns CORRUPT if it does not fit the fragment's indexes. */
MUST_USE enum status fragment_restore(struct fragment *fragment, struct slice saved);

/* Is called before anything changes that a checkpoint stores about a table. */
struct fragment_watcher {
    struct list_link link; /* Removing it from its list ends the calls. */
    void (*before_change)(struct fragment_watcher *watcher, uint32_t table_id);
};
void fragments_watch(struct fragments *fragments, struct fragment_watcher *watcher);
void fragments_tell_watchers(struct fragments *fragments, uint32_t table_id);

#endif
