/* storage/lsm/buffer_sort.h: sorts the entries of a write buffer, without moving them. */
#ifndef STORAGE_LSM_BUFFER_SORT_H
#define STORAGE_LSM_BUFFER_SORT_H

#include "base/abbreviated_sort.h"
#include "storage/lsm/buffered_entry.h"
#include "wire/disk_task.h"

/* Each item points to a struct buffered_entry. */
struct buffer_order {
    struct abbreviated_item *items;
    size_t count;
    struct task_disk *disk; /* The sort reports its work here. */
};
/* Orders the entries by full key, and those of one key newest first (LSM-ENTRY-1). */
struct buffer_order buffer_sort(const struct slice *chunks, uint32_t chunk_count,
                                struct task_disk *disk, struct arena *arena);

#endif
