/* io/disk/private.h: the state that the disk thread (disk.c) shares with the event loop's end
 * (loop_end.c). */
#ifndef IO_DISK_PRIVATE_H
#define IO_DISK_PRIVATE_H

#include <limits.h>
#include <pthread.h>

#include "io/disk.h"
#include "io/disk/direct_write.h"

/* Few files stay open, because a removed file keeps its disk space until it is closed. */
enum { OPEN_FILES_MAX = 3 };

struct open_file {
    char name[DISK_NAME_BYTES_MAX]; /* Empty if this slot is unused. */
    int fd;
    bool needs_sync, drops_cache;
    uint64_t used_at;
    /* The offset of the last write, and the offset below which the cache was dropped (IO-DISK-6).
     */
    uint64_t writing_at, cached_from;
};

/* The state for small writes that the loop's thread does itself (LOOP-END-1). */
struct inline_writes {
    char name[DISK_NAME_BYTES_MAX]; /* The file that the disk thread wrote last. */
    int fd; /* The loop's own descriptor of that file, or -1 if it is not open yet. */
    uint64_t writing_at;
    uint32_t thread_writes; /* The number of writes that the disk thread has not completed. */
    uint64_t rest_until_us;
};

/* The state for writes that go to the device directly (LOOP-END-2). */
struct direct_writes {
    struct direct_write write;
    char name[DISK_NAME_BYTES_MAX]; /* The file of the last write that has started. */
    int fd;                         /* Its descriptor for direct writes, or -1. */
    uint64_t file_bytes;            /* The file has at least this size. */
    bool is_synced;                 /* That write has a sync. */
    /* When the write in flight began, how long one usually takes, and until when none is tried. */
    uint64_t begin_us, usual_us, rest_until_us;
    struct disk_job *job;          /* The direct write in flight, or NULL. */
    struct mail *held, **held_end; /* The jobs that wait for it, oldest first. */
};

struct disk {
    struct mailbox requests, finished;
    struct loop_watch watch;
    struct disk_job stop;
    pthread_t thread;
    struct liveness_page *liveness_page;
    char directory[PATH_MAX];
    int directory_fd;
    /* Only the loop's thread uses these two. */
    struct inline_writes inline_writes;
    struct direct_writes direct;
    /* Only the disk thread uses the remaining fields. */
    struct open_file files[OPEN_FILES_MAX];
    uint64_t use_count;
    /* The jobs of the current batch that wait for its syncs, oldest first. */
    struct mail *unanswered;
    struct mail **unanswered_end;
};

/* The main function of the disk thread, whose argument is the disk. */
void *disk_main(void *argument);
struct data_file disk_data_file(int fd, const struct disk_job *job);
/* Writes the job's bytes from *at on, and advances *at. Returns false with errno set on failure. */
bool disk_write_bytes(int fd, const struct disk_job *job, size_t *at);

#endif
