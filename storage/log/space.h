/* storage/log/space.h: keeps enough disk space for the log, a checkpoint and a compaction (D6).
 *
 * The store asks for the current level (enum disk_level) and refuses writes accordingly. It also
 * lets this module decide when a checkpoint may or must begin. space.c describes the design.
 */
#ifndef STORAGE_LOG_SPACE_H
#define STORAGE_LOG_SPACE_H

#include "storage/log/checkpoint.h"

struct space;

struct space_options {
    struct redo *redo;
    struct checkpoint *checkpoint;
    struct lsm *lsm;
    uint64_t reserve_bytes; /* disk space to preallocate for the log; 0 disables all checks */
};
struct space *space_open(struct arena *arena, const struct space_options *options);

/* Returns whether space_measure should be called now. Ask at the end of each turn. The module has
 * no deadline of its own, because the store's heartbeats are frequent enough. */
bool space_is_due(const struct space *space, uint64_t now_us);
/* Starts to measure the free disk space, and to resize the space that is held in reserve.
 * `memory_bytes` is the memory that all rows and indexes use. */
void space_measure(struct space *space, uint64_t memory_bytes, uint64_t now_us,
                   struct effects *out);
/* Handles a finished measurement of the disk, which may change which writes are refused. */
void space_on_measured(struct space *space, const struct event *event, struct effects *out);
/* Returns how much log the next checkpoint may retain for the binlog (S6). That is half of the
 * space available to the log, or 0 if the checkpoint's purpose is to free disk space. */
uint64_t space_binlog_bytes_max(const struct space *space);
/* Returns the free disk space, which counts as huge while it is not measured. */
uint64_t space_free_bytes(const struct space *space);
enum disk_level space_level(const struct space *space);
/* Returns whether free space is so low that a burst of writes could fill it before the next
 * check. */
bool space_is_low(const struct space *space);
/* Returns how much can be written before the disk needs a cleanup, or UINT64_MAX if unknown. */
uint64_t space_spare_bytes(const struct space *space);

/* Begins to remove the present log and checkpoints, and the sorted files that only they keep. */
void space_erase(struct space *space);
bool space_is_erasing(const struct space *space);

/* Returns whether a checkpoint is planned, to free space or because the last one did not fit. */
bool space_has_plan(const struct space *space);
/* Returns whether a checkpoint that is due or planned may begin now. The caller must then begin it.
 */
bool space_begins_checkpoint(struct space *space, uint64_t now_us);

void space_describe(const struct space *space, struct json_builder *json);

#endif
