/* storage/lsm/lsm.h: the log-structured merge trees (LSM trees) of a storage daemon, which keep its
 * committed rows and index entries in sorted files.
 *
 *     lsm_append -> write buffer --flush--> level 0 --compaction--> level 1 ... -> cursor.h
 *
 * Each shard replica has one tree. The trees share the memory of the write buffers, the block cache
 * and the file numbers. A tree knows nothing of the redo log, and stores no list of its files: the
 * checkpoint does that (manifest.h). The source is O'Neil et al., "The Log-Structured Merge-Tree",
 * Acta Informatica 33(4), 1996, with the leveled compaction of LevelDB.
 *
 *   (LSM-1) Buffers are frozen, files come and go, and blocks leave the cache only in the calls
 *       that take `struct effects`, and when a manifest is captured. All that a caller appends
 *       between two such calls thus reaches the files together (L3).
 *   (LSM-2) A tree's buffers are numbered by generation, and are installed in that order.
 */
#ifndef STORAGE_LSM_LSM_H
#define STORAGE_LSM_LSM_H

#include "storage/lsm/entry.h"
#include "wire/disk_task.h"

struct json_builder;
struct lsm;
struct lsm_tree;
struct scheduler;

/* ---- the daemon ---- */

struct lsm_options {
    struct chunk_source *source;
    uint8_t tag_owner;     /* The top byte of the tags of all disk operations. */
    uint64_t buffer_bytes; /* The size of each of the two write buffers. Files scale with it. */
    uint64_t cache_bytes;
    const struct scheduler *scheduler; /* It tells whether clients are active, and may be NULL. */
    uint32_t block_bytes;              /* 0 selects 8 KiB. */
};
struct lsm *lsm_open(struct arena *arena, const struct lsm_options *options);
/* Frees everything without writing. The trees must be closed, and no task may be running. It
 * releases the remaining manifests. */
void lsm_close(struct lsm *lsm);
/* Reports the files of the directory. It must precede the first flush and lsm_tree_restore. */
void lsm_on_listed(struct lsm *lsm, const struct disk_listed *listed, uint32_t count);
/* Allows the removal of the listed files that no tree and no manifest has claimed (L8). */
void lsm_on_recovered(struct lsm *lsm);
void lsm_on_disk_done(struct lsm *lsm, const struct disk_done *done, struct effects *out);
/* Starts the reads, flushes, compactions and removals that are due, and adds its deadline. Call it
 * at the end of every step. It costs a few instructions when nothing is due. */
void lsm_end_step(struct lsm *lsm, uint64_t now_us, struct effects *out);

/* How far flushes and compactions have fallen behind (L9). An append never fails, so its callers
 * bound the write buffers by pausing. If the backlog falls outside lsm_on_disk_done,
 * lsm_end_step asks for a deadline at once. */
enum lsm_pressure {
    LSM_RELAXED,
    LSM_SHARED,  /* Large commits pause, but other bulk work has a turn, so it cannot starve. */
    LSM_PRESSED, /* All bulk work pauses, such as a backfill or a purge. */
    LSM_STALLED, /* Both buffers are full, so all work pauses that would append. */
};
enum lsm_pressure lsm_pressure(const struct lsm *lsm);
/* Returns the backlog on a scale from 0, which needs no throttling, to 100, which stalls. */
uint8_t lsm_backlog_percent(const struct lsm *lsm);
/* The oldest unfinished task of a queue, if clients may be waiting for it (R10). */
struct lsm_awaited {
    uint64_t number; /* It identifies the task within its queue, and is 0 if there is none. */
    uint64_t input_bytes;
};
struct lsm_awaited lsm_awaited_task(const struct lsm *lsm, enum task_queue queue);
/* Returns the number of a file that a read has found damaged and that is still in use, or 0. */
uint64_t lsm_damaged_file(const struct lsm *lsm);
/* Begins to check all present files without pauses. The second function tells when that is done. */
void lsm_verify_all(struct lsm *lsm);
bool lsm_has_verified_all(const struct lsm *lsm);
void lsm_describe(const struct lsm *lsm, struct json_builder *json);

/* Totals since lsm_open. */
struct lsm_counters {
    uint64_t flush_count, flush_bytes, compaction_count, compaction_bytes; /* The written bytes. */
    uint64_t move_count, verified_bytes, disk_full_count, repaired_count;
};
const struct lsm_counters *lsm_counters(const struct lsm *lsm);

/* ---- disk space (D6) ---- */

struct lsm_disk_usage {
    uint64_t live_bytes;       /* The files of the trees. */
    uint64_t pinned_bytes;     /* The files that only manifests and tasks still need. */
    uint64_t retired_bytes;    /* The total of all files that have left their trees. */
    uint64_t buffered_bytes;   /* Flushes will write at most about this much. */
    uint64_t compaction_bytes; /* The room that one compaction needs on a nearly full disk. */
    bool is_flush_failing;     /* The last flush has found the disk full. */
};
struct lsm_disk_usage lsm_disk_usage(const struct lsm *lsm);
struct lsm_disk_room {
    uint64_t free_bytes;         /* Compactions get smaller as this shrinks. */
    uint64_t reserve_kept_bytes; /* The part of the reserve that is for the redo log alone. */
    uint64_t checkpoint_bytes;   /* Compactions also leave this much to the next checkpoint. */
    bool is_tight;               /* Even a little garbage is worth a flush or a compaction. */
    bool is_unknown;             /* Only those compactions run for which writers would wait. */
};
void lsm_set_disk_room(struct lsm *lsm, struct lsm_disk_room room);
/* Lets the trees look for the versions that no restore point needs any more. */
void lsm_on_points_removed(struct lsm *lsm);
/* Begins to remove every version that was replaced up to a timestamp, unless a restore point needs
 * it. That waits for the older snapshots. The second function returns false until it is done. */
void lsm_erase_begin(struct lsm *lsm, uint64_t timestamp);
bool lsm_erase_end(struct lsm *lsm);

/* ---- one tree ---- */

/* What a tree asks its shard when it begins a flush or a compaction. The tree copies the
 * results. */
struct lsm_owner {
    void *context;
    struct lsm_horizon (*horizon)(void *context);
    /* Returns the encoded definition of a table (row/table/table.h). */
    struct slice (*definition)(void *context, uint32_t table_id);
    /* Returns a log position that no appended entry exceeds. It may be NULL without repairs. */
    uint64_t (*position)(void *context);
};
struct lsm_tree *lsm_tree_open(struct lsm *lsm, const struct lsm_owner *owner);
/* Discards a tree, even while its tasks run. Its files stay while a manifest holds them. */
void lsm_tree_close(struct lsm_tree *tree);
struct lsm *lsm_of_tree(const struct lsm_tree *tree);
struct lsm_horizon lsm_tree_horizon(const struct lsm_tree *tree);

/* Copies a committed change into the write buffer, which no cursor reads. */
void lsm_append(struct lsm_tree *tree, const struct lsm_entry *entry);
/* Like lsm_append, but returns the copied value, which is valid until its buffer is flushed. */
struct slice lsm_append_borrow(struct lsm_tree *tree, const struct lsm_entry *entry);
bool lsm_buffer_is_empty(const struct lsm_tree *tree);
/* Returns the generation of the buffer that lsm_append fills now. The first is 1. */
uint64_t lsm_generation(const struct lsm_tree *tree);
/* Requests a flush of that buffer, even if it is empty, and returns its generation. */
uint64_t lsm_want_flush(struct lsm_tree *tree);
/* The last buffer whose files cursors can read. */
struct lsm_flushed {
    uint64_t generation;
};
struct lsm_flushed lsm_flushed(const struct lsm_tree *tree);

/* ---- key spaces ---- */

/* Returns the id of a new, empty key space. It is never 0. */
uint64_t lsm_space_create(struct lsm_tree *tree);
/* Forgets a key space. Flushes and compactions omit its entries, and free its disk space soon. */
void lsm_space_drop(struct lsm_tree *tree, uint64_t space);
/* Declares that the values are rows of a table that has dropped columns (V8) or an expiry (X17).
 * Flushes and compactions then ask for its definition, remove those columns, and record the
 * earliest expiry of each file. */
void lsm_space_set_table(struct lsm_tree *tree, uint64_t space, uint32_t table_id);
/* Makes the files that the key space has now due for a compaction, to free their space. */
void lsm_space_want_compaction(struct lsm_tree *tree, uint64_t space);
/* Returns whether the key range of some file includes the key space. It reads no block. */
bool lsm_space_has_files(const struct lsm_tree *tree, uint64_t space);

/* ---- scans that a flush or a compaction would shorten ---- */

enum lsm_waste {
    LSM_WASTE_DELETED,   /* The keys had only tombstones. */
    LSM_WASTE_UNEXPIRED, /* A search for expired rows had to read them. */
};
/* Reports keys that a scan has read from the files, up to `last`. */
void lsm_note_waste(struct lsm_tree *tree, const struct lsm_key *last, enum lsm_waste waste,
                    uint32_t count, struct arena *scratch);
/* Reports skipped tombstones that stay in memory until they are flushed. */
void lsm_note_unflushed_waste(struct lsm_tree *tree, uint32_t count);

#endif
