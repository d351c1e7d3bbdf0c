/* server/driver/disk_tasks.h: runs a storage node's disk tasks (wire/disk_task.h) and its other
 * operations on sorted files. */
#ifndef SERVER_DRIVER_DISK_TASKS_H
#define SERVER_DRIVER_DISK_TASKS_H

#include "server/driver/disk_files.h"
#include "server/driver/file_statistics.h"

struct disk_tasks;

/* Both arguments must outlive the result. No thread starts before it has work. */
struct disk_tasks *disk_tasks_open(const struct disk_files_options *options,
                                   struct file_statistics *statistics);
/* Cancels all operations, and waits for those that are running. It reports none of them. */
void disk_tasks_close(struct disk_tasks *tasks);
/* Starts a DISK_TASK, or the DISK_READ, DISK_WRITE, DISK_PUBLISH or DISK_REMOVE of a sorted
 * file. */
void disk_tasks_submit(struct disk_tasks *tasks, const struct disk_op *op);
/* See disk_files_pace. */
void disk_tasks_pace(struct disk_tasks *tasks, const struct scheduler *scheduler);

#endif
