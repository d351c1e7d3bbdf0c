/* server/driver/file_statistics.h: the counts, bytes and durations of a node's disk operations.
 *
 * They feed /metrics and the file_summary tables of performance_schema. A duration lasts from the
 * submission of an operation until the event loop takes its result. It thus includes the time in
 * the disk thread's queue, for which a commit has to wait too.
 */
#ifndef SERVER_DRIVER_FILE_STATISTICS_H
#define SERVER_DRIVER_FILE_STATISTICS_H

#include "base/histogram.h"
#include "row/json/json_build.h"
#include "wire/step.h"

/* The number of files that have figures of their own. The totals of a kind cover all its files. */
enum { FILE_STATISTICS_FILES_MAX = 16 };

enum file_class {
    FILE_CLASS_REDO,
    FILE_CLASS_CHECKPOINT,
    FILE_CLASS_SORTED,
    FILE_CLASS_BINLOG,
    FILE_CLASS_COUNT
};
/* A write that also syncs counts as a write. Syncs, renames and removals are "other". */
enum file_access { FILE_ACCESS_READ, FILE_ACCESS_WRITE, FILE_ACCESS_OTHER, FILE_ACCESS_COUNT };

struct file_activity {
    uint64_t count, bytes, sum_us, min_us, max_us;
};

/* The owner zeroes it, and sets has_redo_log. */
struct file_statistics {
    bool has_redo_log;
    struct file_activity totals[FILE_CLASS_COUNT][FILE_ACCESS_COUNT];
    struct file_record {
        struct disk_file file;
        uint64_t used_at; /* The operation_count of its last use, or 0 if the record is free. */
        struct file_activity activities[FILE_ACCESS_COUNT];
    } files[FILE_STATISTICS_FILES_MAX];
    uint64_t operation_count;
    struct histogram redo_syncs;
};

void file_statistics_add(struct file_statistics *statistics, const struct disk_op *op,
                         const struct disk_done *done, uint64_t duration_us);
/* A disk task times its own system calls, and they are added to the totals when it ends. */
void file_activity_add(struct file_activity *activity, uint64_t bytes, uint64_t duration_us);
void file_statistics_add_sorted(struct file_statistics *statistics,
                                const struct file_activity activities[FILE_ACCESS_COUNT]);
/* Adds the figures to the status of a storage or stream node. */
void file_statistics_describe(const struct file_statistics *statistics, struct json_builder *json);

#endif
