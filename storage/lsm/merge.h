/* storage/lsm/merge.h: the disk task of a flush or a compaction, which merges its inputs into one
 * new run, and the task that verifies a file. */
#ifndef STORAGE_LSM_MERGE_H
#define STORAGE_LSM_MERGE_H

#include "storage/lsm/dead_ranges.h"
#include "storage/lsm/sorted_file.h"
#include "wire/disk_task.h"

/* A live key space. */
struct merge_space {
    uint64_t space;
    struct slice definition; /* It is empty without lsm_space_set_table. */
};

struct merge_task {
    struct disk_task task; /* Its function is merge_task_run. */
    /* The pieces of a write buffer, oldest first. Each has whole entries (buffered_entry.h). */
    const struct slice *chunks;
    uint32_t chunk_count;
    const struct sorted_run *inputs; /* They are newest first, and older than the chunks. */
    uint32_t input_count;
    /* The files that are older than all inputs. A tombstone stays if one of their key ranges has
     * its key (L6). The task uses only their keys and sizes. */
    const struct sorted_run *older;
    uint32_t older_count;
    bool keeps_tombstones; /* `older` is incomplete. */
    bool omits_holes;      /* The input is a damaged file whose holes are all filled (hole.h). */
    bool summarizes;       /* See file_writer_summarize. */
    struct lsm_horizon horizon;
    struct dead_ranges *dead;         /* A flush cuts these, unless it is NULL (DEAD-RANGES-1). */
    const struct merge_space *spaces; /* They ascend. All other key spaces are omitted. */
    uint32_t space_count;

    /* The outputs get consecutive numbers. The one with the last number takes all that is left. */
    uint64_t first_number;
    uint32_t number_count;
    uint32_t block_bytes;
    uint64_t file_bytes; /* An output ends when it has this many bytes before compression. */
    /* A key space with this many bytes in the inputs shares no output with another. */
    uint64_t large_space_bytes;
    /* Unless this is 0, an output also ends before it spans this many bytes of older[0]. */
    uint64_t overlap_bytes_max;
};

/* After OK the outputs are published, and the result has their descriptions in order, each for
 * reader_slice. There may be none. After DISK_FULL, DAMAGED or CANCELLED it has a merge_failure. */
MUST_USE enum status merge_task_run(struct disk_task *task, struct task_disk *disk,
                                    struct buffer *result);
struct merge_failure {
    uint64_t begun_count; /* The caller removes this many outputs. The last may be unpublished. */
    uint64_t damaged_number; /* The input that has caused DAMAGED. */
};
struct merge_failure merge_failure_of(struct slice result);

struct verify_task {
    struct disk_task task; /* Its function is verify_task_run. */
    const struct sorted_file *file;
};
/* Checks every byte of a published file against its description. Returns DAMAGED or CANCELLED. */
MUST_USE enum status verify_task_run(struct disk_task *task, struct task_disk *disk,
                                     struct buffer *result);
/* Runs a verify_task that goes on after damage. Its result lists the unreadable blocks other than
 * filters. It includes those that are holes already, because readers may have passed them. */
MUST_USE enum status survey_task_run(struct disk_task *task, struct task_disk *disk,
                                     struct buffer *result);
/* Reads the next block of that result. Its keys may span key spaces. */
struct file_hole survey_result_next(struct reader *result);

#endif
