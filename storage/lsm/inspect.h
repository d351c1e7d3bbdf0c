/* storage/lsm/inspect.h: reads all that a tree holds, for the simulator's checkers and for tests.
 *
 * Unlike a cursor, it waits for the disk, includes the write buffers, and leaves the cache alone.
 */
#ifndef STORAGE_LSM_INSPECT_H
#define STORAGE_LSM_INSPECT_H

#include "storage/lsm/lsm.h"
#include "wire/disk_task.h"

struct lsm_histories {
    const struct lsm_history *list; /* They are in key order, and may have only a tombstone. */
    uint32_t count;
};
/* Copies the histories of a key space into the arena. Returns the status of a read that fails. */
MUST_USE enum status lsm_inspect_space(const struct lsm_tree *tree, uint64_t space,
                                       struct task_disk *disk, struct arena *arena,
                                       struct lsm_histories *histories_out);
/* Does the same without the write buffers. */
MUST_USE enum status lsm_inspect_files(const struct lsm_tree *tree, uint64_t space,
                                       struct task_disk *disk, struct arena *arena,
                                       struct lsm_histories *histories_out);

struct sorted_file;
/* Returns the log position at which a file has entered its tree. */
uint64_t lsm_inspect_written(struct sorted_file *file);

#endif
