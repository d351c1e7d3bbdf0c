/* spill.c: temporary files for the rows that do not fit into a statement's memory.
 *
 * The files are created with O_TMPFILE in the daemon's data directory, so they disappear when they
 * are closed or the process dies. They are never synced. Reads and writes are at most 1 MiB and go
 * through the page cache, so they run on the event loop's thread. One takes about 100 us, and the
 * executor yields between them.
 *
 * The redo logs and checkpoints of storage daemons are usually on the same file system, and a
 * storage daemon exits when it cannot write them. So spill files are limited:
 *
 *   (FRONT-SPILL-1) Spill files take at most half of the space that would be free without them, and
 *       they leave a reserve. Sessions keep to this capacity (sql/session/spill_quota.c).
 *   (FRONT-SPILL-2) When other writers have used half of the reserve, the largest spill files are
 *       truncated, and their statements fail. So a client that does not read its result cannot hold
 *       on to the space.
 *   (FRONT-SPILL-3) Spill files take at most a quarter of the process's file descriptors.
 */
#include "server/front/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/check.h"
#include "io/data_file.h"
#include "io/entropy.h"
#include "io/log.h"
#include "server/process/process.h"

/* The disk space that spill files leave free for the redo log and checkpoints. It holds eight redo
 * segments. A small disk reserves a quarter of its size instead. */
#define RESERVE_BYTES (512 * MIB)
#define WATCH_NS      50000000 /* The interval between checks of the free space (FRONT-SPILL-2). */

struct spill_file {
    struct list_link link;
    struct data_file data;
    uint64_t size;
    /* The file was truncated to free space, so reads and writes fail (FRONT-SPILL-2). */
    bool is_emptied;
};

struct directory_files {
    struct spill_files files;
    const char *directory;
    struct list open_files;
    uint64_t file_count, file_count_max;
    uint64_t bytes; /* The total size of the open spill files. */
    /* Triggers the check of free space. It runs only while a spill file is open. */
    struct loop_watch timer;
};

static struct directory_files *own_of(struct spill_files *files) {
    return CONTAINER_OF(files, struct directory_files, files);
}

/* ---- free space ---- */

struct space {
    uint64_t free_bytes, reserve_bytes;
};

/* Returns the disk's free space, and the reserve that spill files must leave free. If statvfs
 * fails, the file system counts as full. */
static struct space space_of(const struct directory_files *own) {
    struct statvfs disk;
    if (statvfs(own->directory, &disk) != 0) return (struct space){0, RESERVE_BYTES};
    return (struct space){(uint64_t)disk.f_bavail * disk.f_frsize,
                          MIN((uint64_t)disk.f_blocks * disk.f_frsize / 4, RESERVE_BYTES)};
}

/* Returns how many bytes all spill files together may take (FRONT-SPILL-1). */
static uint64_t temporary_capacity(struct spill_files *files) {
    const struct space space = space_of(own_of(files));
    uint64_t without_files = space.free_bytes + own_of(files)->bytes;
    return MIN(without_files / 2, without_files - MIN(without_files, space.reserve_bytes));
}

/* Truncates the largest spill file, and returns the number of bytes freed. */
static uint64_t empty_largest(struct directory_files *own) {
    struct spill_file *largest = NULL;
    LIST_EACH(link, &own->open_files) {
        struct spill_file *file = CONTAINER_OF(link, struct spill_file, link);
        if (largest == NULL || file->size > largest->size) largest = file;
    }
    if (largest == NULL || largest->size == 0 || ftruncate(largest->data.fd, 0) != 0) return 0;
    uint64_t size = largest->size;
    own->bytes -= size;
    largest->size = 0;
    largest->is_emptied = true;
    return size;
}

/* Truncates spill files if the disk's free space has fallen below half of the space that is
 * reserved for the redo log and checkpoints (FRONT-SPILL-2). */
static void on_tick(struct loop_watch *watch, enum loop_interest what) {
    struct directory_files *own = CONTAINER_OF(watch, struct directory_files, timer);
    uint64_t ticks, freed = 0;
    (void)what;
    if (read(watch->fd, &ticks, sizeof ticks) != sizeof ticks) return;
    const struct space space = space_of(own);
    if (space.free_bytes >= space.reserve_bytes / 2) return;
    while (space.free_bytes + freed < space.reserve_bytes) {
        uint64_t size = empty_largest(own);
        if (size == 0) break;
        freed += size;
    }
    if (freed > 0)
        log_warning("the disk of %s is nearly full. Discarded %lu bytes of spill files, whose "
                    "statements fail. Free space on that disk.",
                    own->directory, (unsigned long)freed);
}

/* An interval of 0 stops the timer. */
static void timer_set(struct directory_files *own, long interval_ns) {
    const struct itimerspec times = {.it_interval.tv_nsec = interval_ns,
                                     .it_value.tv_nsec = interval_ns};
    int failed = timerfd_settime(own->timer.fd, 0, &times, NULL);
    CHECK(failed == 0);
}

/* ---- files ---- */

static enum status temporary_open(struct spill_files *files, struct spill_file **file_out) {
    struct directory_files *own = own_of(files);
    /* Too many descriptors are in use (FRONT-SPILL-3). */
    if (own->file_count >= own->file_count_max) return STATUS_FULL;
    int fd = open(own->directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0) return STATUS_FULL;
    struct spill_file *file = calloc(1, sizeof *file);
    if (file == NULL) die_no_memory("a temporary file");
    file->data = (struct data_file){.fd = fd, .id = data_file_is_encrypted() ? entropy_u64() : 0};
    list_push_last(&own->open_files, &file->link);
    if (own->file_count++ == 0) timer_set(own, WATCH_NS);
    *file_out = file;
    return STATUS_OK;
}

static enum status temporary_append(struct spill_files *files, struct spill_file *file,
                                    struct slice bytes) {
    CHECK(bytes.size <= SPILL_PIECE_BYTES_MAX);
    if (file->is_emptied) return STATUS_FULL;
    while (bytes.size > 0) {
        ssize_t written = data_file_write(file->data, file->size, bytes);
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return STATUS_FULL;
        file->size += (uint64_t)written;
        own_of(files)->bytes += (uint64_t)written;
        bytes = slice_part(bytes, (size_t)written, bytes.size);
    }
    return STATUS_OK;
}

static enum status temporary_read(struct spill_files *files, struct spill_file *file,
                                  uint64_t offset, uint8_t *to, size_t size) {
    (void)files;
    if (file->is_emptied) return STATUS_FULL;
    CHECK(size <= SPILL_PIECE_BYTES_MAX && offset + size <= file->size);
    while (size > 0) {
        ssize_t count = data_file_read(file->data, offset, to, size);
        if (count < 0 && errno == EINTR) continue;
        if (count <= 0) return STATUS_CORRUPT;
        to += count;
        offset += (uint64_t)count;
        size -= (size_t)count;
    }
    return STATUS_OK;
}

static void temporary_close(struct spill_files *files, struct spill_file *file) {
    struct directory_files *own = own_of(files);
    own->bytes -= file->size;
    list_remove(&file->link);
    if (--own->file_count == 0) timer_set(own, 0);
    close(file->data.fd);
    free(file);
}

struct spill_files *spill_files_open(const char *directory, struct loop *loop) {
    struct directory_files *own = calloc(1, sizeof *own);
    if (own == NULL) die_no_memory("temporary files");
    own->files = (struct spill_files){temporary_open, temporary_append, temporary_read,
                                      temporary_close, temporary_capacity};
    own->directory = directory;
    list_open(&own->open_files);
    struct rlimit limit;
    int timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer_fd < 0 || getrlimit(RLIMIT_NOFILE, &limit) != 0)
        die_errno("cannot start the timer that checks the space for spill files");
    own->file_count_max = limit.rlim_cur / 4;
    loop_watch_open(&own->timer, loop, timer_fd, on_tick);
    loop_watch_want(&own->timer, LOOP_READ);
    return &own->files;
}

void spill_files_close(struct spill_files *files) {
    struct directory_files *own = own_of(files);
    int timer_fd = own->timer.fd;
    loop_watch_close(&own->timer);
    close(timer_fd);
    free(own);
}
