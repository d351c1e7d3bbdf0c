/* storage/lsm/private.h: the state of the trees, their files and their jobs.
 *
 * A tree is a stack of runs, and the height of a run is its index in that stack:
 *
 *     run_count - 1      the newest flush   \  level 0
 *     level_count        the oldest flush   /
 *     level_count - 1    level 1
 *     0                  the bottom level, which has most of the data
 *
 *   (LSM-3) Of two entries with the same key, the one in the higher run is the newer.
 *   (LSM-4) A daemon runs one flush and one compaction at a time. During a compaction no
 *       file leaves its tree, no run changes its height, and only new runs get files in its key
 *       range.
 */
#ifndef STORAGE_LSM_PRIVATE_H
#define STORAGE_LSM_PRIVATE_H

#include "base/list.h"
#include "base/map.h"
#include "storage/lsm/id_set.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/merge.h"

#define LEVEL_COUNT 8 /* The levels below level 0. */
/* At these numbers of runs, level 0 is compacted, slows the writers, and stops them. */
#define RUNS_DUE     6u
#define RUNS_PRESSED 16u
#define RUNS_STALLED 32u
/* The size of the compactions that a nearly full disk must have room for, in write buffers. */
#define COMPACTION_BUFFERS_MIN 2
#define RECENT_SPACES          64

enum lsm_tag {
    LSM_TAG_CACHE,
    LSM_TAG_FLUSH,
    LSM_TAG_COMPACTION,
    LSM_TAG_VERIFY,
    LSM_TAG_REMOVE,
    LSM_TAG_SURVEY
};

struct lsm_file {
    struct sorted_file sorted; /* Only the number and the size are set until is_described. */
    struct list_link link;     /* In one of the three lists of struct lsm_files. */
    uint32_t reference_count;  /* The trees, manifests and tasks that need the file (L8). */
    uint32_t tree_count;
    uint64_t live_space_count; /* The key spaces in its range when it entered its tree. */
    uint64_t waste;            /* The work that scans have wasted in its range (SWEEP-2). */
    /* The tree has all later tombstones in the file's range. It is the owner's log position when
     * the file first entered a tree, or 0, until a repair raises it (LSM-HOLE-4). */
    uint64_t position;
    /* The result of file_count_readers when the file was written, or else at its first sweep. */
    uint32_t reader_count;
    uint64_t erased_below;    /* That of the job that has written it, or 0 after a restart. */
    struct arena *hole_arena; /* It has sorted.holes, and is NULL before the first survey. */
    bool slows_scans;         /* That work has made it due. */
    bool is_described;
    bool is_verified;     /* This process has checked it for the copy of a shard. */
    bool is_listed;       /* It was in the directory at the start, so recovery may claim it. */
    bool is_stale;        /* See lsm_space_want_compaction. */
    bool is_unsplittable; /* An attempt to split it gave one file again. */
};
static inline struct lsm_file *lsm_file_of(struct sorted_file *sorted) {
    return CONTAINER_OF(sorted, struct lsm_file, sorted);
}

struct lsm_files {
    struct map by_number;
    struct map by_fingerprint; /* Of several files with the same bytes, it has at most one. */
    struct list unclaimed, obsolete;
    struct list used; /* They are in the order in which they will be verified. */
    uint64_t next_number;
    uint64_t used_bytes, live_bytes; /* The sizes of the used files, and of those in a tree. */
    uint64_t retired_bytes;
    uint64_t removals_begun, removals_done;
    uint64_t damaged_number, cache_damage_count;
    bool is_damage_outdated; /* damaged_number has to be searched again. */
    bool is_recovered;
    struct verify_task verify;
    struct lsm_file *verified; /* The file that `verify` reads now, or NULL. */
    uint64_t verify_us;
    uint64_t urgent_count; /* This many files at the head of `used` get no pause. */
    uint64_t check_began_us, check_kept_until_us; /* See lsm_tree_is_checked. */
    bool may_repair, accepts_missing;
    struct verify_task survey;
    struct lsm_file *surveyed; /* The file that `survey` reads now, or NULL. */
};

struct lsm_run {
    struct sorted_file **files;
    uint32_t count, capacity;
    uint64_t plain_bytes;
    uint32_t pick_index; /* The next search for a file to compact begins here. */
    bool is_blocked;     /* That search has found only files that damage keeps in place. */
};

/* A range of full keys that includes both ends. */
struct lsm_span {
    struct slice first, last;
};

struct buffer_chunk {
    struct list_link link;
    size_t size, capacity; /* The size is set when the chunk is sealed. */
    uint8_t bytes[];
};

/* A compaction, or a write buffer from its first entry until the end of its flush. */
struct lsm_job {
    struct merge_task merge;
    struct lsm_tree *tree; /* It is NULL if the tree was closed while the task ran. */
    struct arena task_arena, retention_arena;
    uint64_t input_bytes;
    bool has_retention;          /* The horizon and the key spaces of `merge` are set. */
    uint64_t retention_removals; /* The tree's removal_count at that moment. */
    uint64_t erased_below;       /* The erasure for which that horizon is late enough, or 0. */
    struct id_set spaces;        /* It includes all key spaces of the inputs. */
    struct id_set stale_spaces;  /* These became stale after the retention was set. */

    struct list_link link; /* In lsm.frozen. */
    struct list chunks;
    uint64_t buffered_bytes;
    uint64_t generation; /* It includes the empty buffers that were frozen directly after it. */

    struct lsm_span range; /* A compaction's inputs span this range, */
    uint32_t *heights;     /* come from these runs, */
    uint32_t target;       /* and go into this one. */
};

/* The state of the search for files with garbage. */
struct lsm_sweep {
    uint32_t runs_left, index; /* It is at this file of the run below runs_left. 0 runs is idle. */
    uint64_t next_us;
    /* The next sweep is due once no snapshot is older than this. It is 0 after a change of the
     * tree, and UINT64_MAX if there is nothing to find. */
    uint64_t awaited_timestamp;
};

struct lsm_tree {
    struct lsm *lsm;
    uint8_t *at;            /* The free part of the buffer's last chunk, */
    size_t room;            /* and its size. */
    struct lsm_job *buffer; /* It is NULL while the buffer is empty. */
    uint64_t tombstone_count, ticked_tombstone_count; /* In the buffer, now and at the last tick. */
    uint64_t recent_spaces[RECENT_SPACES];            /* A direct-mapped cache of buffer->spaces. */
    uint64_t skipped_count; /* How often scans have skipped the buffer's tombstones. */
    struct lsm_job *newest_frozen;
    uint64_t generation, flushed_generation;
    bool is_flush_wanted;

    struct list_link link;
    struct lsm_owner owner;
    struct id_set spaces;
    struct map table_ids; /* The table id plus 1 of each key space that has one. */
    uint64_t space_end;
    struct lsm_run *runs;
    struct sorted_run *view; /* The runs that have files, newest first. */
    uint32_t run_count, run_capacity, view_count, view_capacity;
    uint32_t level_count;   /* It is above LEVEL_COUNT only if there are damaged files. */
    uint64_t removal_count; /* It rises whenever files leave a run. */
    struct list manifests;  /* Those that wait for a flush. */
    struct lsm_sweep sweep;
    struct dead_ranges dead;
    uint64_t erased_generation; /* The buffer that was filling when the last erasure began. */
    uint64_t survey_count;      /* See struct lsm_hole. */
};

/* The backoff after a job has found the disk full. */
struct lsm_retry {
    uint64_t delay_us; /* It is 0 unless the last job has failed. */
    uint64_t at_us;    /* It is 0 until the step of the failure ends. */
};

struct lsm {
    struct lsm_options options;
    struct block_cache *cache;
    const uint64_t *cache_damage_count; /* It rises when a cursor marks a file as damaged. */
    uint64_t due_us;                    /* lsm_end_step has nothing to do before this time. */
    uint64_t now_us, tick_us;
    uint64_t filling_bytes, frozen_bytes;
    uint32_t backlog_runs;                 /* The most runs that a tree has in level 0. */
    uint64_t file_bytes, small_file_bytes; /* Both are sizes before compression. */
    uint64_t mean_file_bytes; /* At this size, the number of files would suit the memory. */
    struct list trees, frozen, spent_chunks;
    struct list manifests; /* Those that wait for no flush. */
    struct lsm_job *flush, *compaction;
    struct lsm_retry flush_retry, compaction_retry;
    bool is_sweep_first; /* Sweeps and the compactions of levels take turns. */
    struct lsm_disk_room room;
    uint64_t erase_below; /* The timestamp of the running erasure, or 0 (SWEEP-4). */
    struct lsm_files files;
    struct lsm_counters counters;
};

/* ---- lsm.c ---- */

static inline void lsm_wake(struct lsm *lsm, uint64_t at_us) {
    lsm->due_us = MIN(lsm->due_us, at_us);
}
void *lsm_take_zeroed(struct lsm *lsm, size_t size);
void lsm_give(struct lsm *lsm, void *object, size_t size);
uint64_t lsm_tag(const struct lsm *lsm, enum lsm_tag tag);
/* Returns whether a job may begin now. Otherwise it sets a deadline. */
bool lsm_retry_is_due(struct lsm *lsm, struct lsm_retry *retry);
void lsm_retry_shorten(struct lsm *lsm, struct lsm_retry *retry);

/* ---- file_set.c ---- */

void file_set_open(struct lsm *lsm);
void file_set_close(struct lsm *lsm);
/* Registers a file without a description or a reference. */
struct lsm_file *file_set_add(struct lsm *lsm, uint64_t number, uint64_t size);
/* Returns CORRUPT for a malformed description, and DAMAGED for that of another file. */
MUST_USE enum status file_set_describe(struct lsm *lsm, struct lsm_file *file,
                                       struct slice description);
void file_set_hold(struct lsm *lsm, struct sorted_run files);
void file_set_release(struct lsm *lsm, struct sorted_run files);
/* Has a file removed that was never held. */
void file_set_discard(struct lsm *lsm, struct lsm_file *file);
void file_set_on_damaged(struct lsm *lsm, uint64_t number, struct effects *out);
void file_set_on_verified(struct lsm *lsm, enum status status, struct effects *out);
void file_set_advance(struct lsm *lsm, struct effects *out);

/* ---- tree.c ---- */

static inline struct lsm_span lsm_span_of(struct sorted_run files) {
    return (struct lsm_span){files.files[0]->first_key, files.files[files.count - 1]->last_key};
}
struct lsm_span lsm_span_join(struct lsm_span range, struct sorted_run files);
uint64_t run_plain_bytes(struct sorted_run files);
bool run_has_damage(struct sorted_run files);
/* Returns the files whose key range includes the key space. */
struct sorted_run run_of_space(struct sorted_run files, uint64_t space);
/* Returns how many key spaces of the set the file may have. */
uint64_t file_count_spaces(const struct sorted_file *file, const struct id_set *spaces);

static inline struct sorted_run tree_run(const struct lsm_tree *tree, uint32_t height) {
    return (struct sorted_run){tree->runs[height].files, tree->runs[height].count};
}
/* Returns the files of a run that overlap the range. They are valid until the run changes. */
struct sorted_run tree_overlap(const struct lsm_tree *tree, uint32_t height, struct lsm_span range);
/* The highest run below some height that overlaps a range, or the bottom without files. */
struct tree_floor {
    uint32_t height;
    struct sorted_run files;
};
struct tree_floor tree_floor(const struct lsm_tree *tree, uint32_t height, struct lsm_span range);
/* These change the runs, and tree_on_changed must follow them. `files` are adjacent in their run,
 * and the array is not that run's own. */
void tree_push_run(struct lsm_tree *tree);
void tree_insert(struct lsm_tree *tree, uint32_t height, struct sorted_run files);
void tree_remove(struct lsm_tree *tree, uint32_t height, struct sorted_run files);
void tree_on_changed(struct lsm_tree *tree);

/* ---- job.c ---- */

struct lsm_job *job_of_tree(struct lsm_tree *tree);
void job_close(struct lsm *lsm, struct lsm_job *job);
/* Records the versions, key spaces and columns that the tree has to keep now. */
void job_set_retention(struct lsm_job *job);
/* Returns a copy of the list, whose files stay until job_end_task. */
struct sorted_run job_hold(struct lsm_job *job, struct sorted_run files);
/* Gives the task the files below a height, all of them if `range` is NULL. */
void job_set_older(struct lsm_job *job, uint32_t height, const struct lsm_span *range);
void job_start(struct lsm_job *job, enum task_queue queue, uint64_t input_bytes,
               struct effects *out);
/* Returns whether the task has outputs to install, which the caller must then release. */
bool job_take_outputs(struct lsm *lsm, struct lsm_job *job, const struct disk_done *done,
                      struct effects *out, struct sorted_run *outputs_out);
void job_end_task(struct lsm *lsm, struct lsm_job *job);

/* ---- flush.c ---- */

void flush_freeze(struct lsm_tree *tree);
void flush_on_tick(struct lsm_tree *tree);
void flush_advance(struct lsm *lsm, struct effects *out);
void flush_on_done(struct lsm *lsm, const struct disk_done *done, struct effects *out);
void flush_discard_buffers(struct lsm_tree *tree);
void flush_free_chunks(struct lsm *lsm, uint64_t bytes_max);

/* ---- compaction.c ---- */

void compaction_advance(struct lsm *lsm, struct effects *out);
enum task_urgency compaction_urgency(const struct lsm *lsm);
void compaction_on_done(struct lsm *lsm, const struct disk_done *done, struct effects *out);
/* Does or begins the next piece of work that brings a file down. Returns false if a damaged file
 * prevents that. */
bool compaction_push(struct lsm_tree *tree, uint32_t height, uint32_t index, struct effects *out);
/* Begins to rewrite one file, or to join several, within their run. */
void compaction_rewrite(struct lsm_tree *tree, uint32_t height, struct sorted_run files,
                        struct effects *out);
/* Returns the bytes by which the levels exceed their targets. */
uint64_t compaction_backlog_bytes(const struct lsm_tree *tree);

/* ---- sweep.c ---- */

/* Returns how many snapshots and restore points may need the file's old versions (past.c). */
uint32_t file_count_readers(const struct sorted_file *file, const struct lsm_horizon *horizon);
/* Returns whether the running erasure has yet to push a file down or to rewrite it (past.c). */
bool file_awaits_erasure(const struct lsm_tree *tree, uint32_t height, struct sorted_file *file);
/* Returns the timestamp below which only restore points need old versions. */
uint64_t sweep_oldest_snapshot(const struct lsm_tree *tree);
void sweep_want(struct lsm_tree *tree);
/* Returns whether a sweep is running, or waits only for the end of its pause. */
bool sweep_has_work(const struct lsm_tree *tree);
/* Examines some files, and may begin a compaction. None may be running. */
void sweep_advance(struct lsm *lsm, struct effects *out);

/* ---- hole.c ---- */

/* Surveys damaged files, and rewrites those whose holes are filled. */
void hole_advance(struct lsm *lsm, struct effects *out);
void hole_on_surveyed(struct lsm *lsm, const struct disk_done *done);
void hole_forget_all(struct lsm *lsm, struct lsm_file *file);

/* ---- manifest.c ---- */

void manifest_on_flushed(struct lsm_tree *tree, struct sorted_run outputs);
void manifest_release_all(struct lsm *lsm);

#endif
