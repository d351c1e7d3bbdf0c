/* wire/disk_task.h: work on files that a state machine hands to another thread, such as a
 * compaction.
 *
 * A task is a pure function of its own fields and of immutable files. It reaches the disk only
 * through struct task_disk, so the simulator runs the same code and only delays its completion.
 *
 *   (DISK-TASK-1) The state machine neither changes nor frees anything that a task can reach until
 *       the task's EVENT_DISK_DONE. A driver ends its tasks before it closes the state machine.
 *   (DISK-TASK-2) Each queue has its own threads, and the redo log shares none of them.
 */
#ifndef WIRE_DISK_TASK_H
#define WIRE_DISK_TASK_H

#include "wire/step.h"

/* The blocking operations of a task. Each returns CANCELLED when the daemon stops, and the task
 * must then return at once. A failed write or sync ends the process (D3). */
struct task_disk {
    struct chunk_source *source; /* The task gives back all that it takes from here. */
    /* Reads exactly `size` bytes. Returns DAMAGED if the file is missing, short or unreadable. */
    enum status (*read)(struct task_disk *disk, struct disk_file file, uint64_t offset,
                        uint8_t *bytes_out, size_t size);
    /* Writes to an unpublished file, and creates it if necessary. Returns DISK_FULL. */
    enum status (*write)(struct task_disk *disk, struct disk_file file, uint64_t offset,
                         struct slice bytes);
    /* Syncs and names a written file, like DISK_PUBLISH. */
    enum status (*publish)(struct task_disk *disk, struct disk_file file);
    /* Lets other threads run if that is due. It may be NULL. Tasks call task_note_work instead. */
    void (*yield)(struct task_disk *disk);
    size_t work_bytes; /* The work since the last call of `yield`. */
};

#define TASK_YIELD_BYTES 16384

/* Reports work that costs about as much as compressing this many bytes. Every long loop of a task
 * calls this, so that its thread can run in quanta. */
static inline void task_note_work(struct task_disk *disk, size_t bytes) {
    disk->work_bytes += bytes;
    if (disk->work_bytes < TASK_YIELD_BYTES) return;
    disk->work_bytes = 0;
    if (disk->yield != NULL) disk->yield(disk);
}

enum task_queue {
    TASK_READ,       /* A short request may be waiting, so several of these run at once. */
    TASK_FLUSH,      /* Writers wait if these fall behind. */
    TASK_COMPACTION, /* These may take seconds. */
    TASK_LONG_READ,  /* The reads of long work, such as scans. Several run at once. */
};

/* How a flush or a compaction shares the host with interactive clients. */
enum task_urgency {
    TASK_DEFERRABLE, /* It leaves most of the time to them. */
    TASK_NEEDED,     /* It lets them go first. */
    TASK_URGENT,     /* They wait for it, so it runs without pauses. */
};

/* The first member of a task's own struct. */
struct disk_task {
    enum task_queue queue;
    /* Only the event loop's thread uses this, so it may change while the task runs. */
    enum task_urgency urgency;
    uint64_t reserve_kept_bytes; /* The task's writes leave this much of the reserve (D6). */
    /* The returned status and the bytes in `result` arrive in struct disk_done. */
    enum status (*run)(struct disk_task *task, struct task_disk *disk, struct buffer *result);
};

#endif
