/* spill.c: temporary files for the rows that do not fit into a statement's memory.
 *
 * The files are created with O_TMPFILE in the daemon's data directory, so they disappear when they
 * are closed or the process dies. They are never synced. Even so, the kernel makes their users wait
 * when the disk is slow, and a daemon whose event loop waits is declared dead (N7). So one thread
 * creates, writes, reads and frees the files, in the order of the requests.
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
 *   (FRONT-SPILL-4) A file has at most one transfer in progress. A statement goes on while its
 *       write is in progress, so the next call reports a failure of that write.
 *   (FRONT-SPILL-5) A transfer has its own buffer, so KILL does not have to wait for the disk.
 *   (FRONT-SPILL-6) Beside interactive clients, a large file is written back as it grows, because
 *       the kernel would later do that in one burst. A small one is usually gone before then.
 */
#include "server/front/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/check.h"
#include "io/background.h"
#include "io/data_file.h"
#include "io/entropy.h"
#include "io/log.h"
#include "io/worker.h"
#include "server/front/task.h"
#include "server/process/process.h"

/* The disk space that spill files leave free for the redo log and checkpoints. It holds eight redo
 * segments. A small disk reserves a quarter of its size instead. */
#define RESERVE_BYTES (512 * MIB)
#define WATCH_NS      50000000 /* The interval between checks of the free space (FRONT-SPILL-2). */
#define CACHED_BYTES  (64 * MIB) /* The part of a file that is not written back (FRONT-SPILL-6). */

/* The creation of a file, a write or a read. It belongs to the thread while the file is busy. */
struct transfer {
    struct worker_job job;
    uint8_t *bytes;
    uint64_t offset; /* Where a read begins. */
    size_t size;
    struct spill_piece pieces[SPILL_PIECES_MAX]; /* The parts of `bytes` that a write stores. */
    uint32_t piece_count;
    enum background_pace pace;
    enum status status;
};

struct spill_file {
    struct list_link link;
    struct directory_files *own;
    struct data_file data;
    uint64_t size, freeing_bytes;
    enum status failure; /* Unless it is OK, all further reads and writes return it. */
    bool is_busy;
    struct waiter *waiter; /* The statement that waits for the transfer, or NULL. */
    struct transfer transfer;
    struct worker_job emptying, closing;
};

struct directory_files {
    struct spill_files files;
    const char *directory;
    const struct tasks *tasks;
    struct worker *worker;
    struct list open_files;
    uint64_t file_count;
    uint64_t bytes;         /* The total size of the open spill files. */
    uint64_t freeing_bytes; /* The part of them that the thread is about to truncate or close. */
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

static void file_start_freeing(struct spill_file *file, struct worker_job *job) {
    file->own->freeing_bytes += file->size - file->freeing_bytes;
    file->freeing_bytes = file->size;
    worker_submit(file->own->worker, job);
}

static void file_forget_size(struct spill_file *file) {
    file->own->freeing_bytes -= file->freeing_bytes;
    file->own->bytes -= file->size;
    file->size = file->freeing_bytes = 0;
}

static void emptying_run(struct worker_job *job) {
    (void)!ftruncate(CONTAINER_OF(job, struct spill_file, emptying)->data.fd, 0);
}

static void emptying_on_done(struct worker_job *job) {
    file_forget_size(CONTAINER_OF(job, struct spill_file, emptying));
}

/* Has the largest spill file truncated, and returns the number of bytes that this frees. */
static uint64_t empty_largest(struct directory_files *own) {
    struct spill_file *largest = NULL;
    LIST_EACH(link, &own->open_files) {
        struct spill_file *file = CONTAINER_OF(link, struct spill_file, link);
        if (file->freeing_bytes > 0) continue;
        if (largest == NULL || file->size > largest->size) largest = file;
    }
    if (largest == NULL || largest->size == 0) return 0;
    largest->failure = STATUS_FULL;
    largest->emptying = (struct worker_job){.run = emptying_run, .done = emptying_on_done};
    file_start_freeing(largest, &largest->emptying);
    return largest->size;
}

/* Truncates spill files if the disk's free space has fallen below half of the space that is
 * reserved for the redo log and checkpoints (FRONT-SPILL-2). */
static void on_tick(struct loop_watch *watch, enum loop_interest what) {
    struct directory_files *own = CONTAINER_OF(watch, struct directory_files, timer);
    uint64_t ticks, freed = 0;
    (void)what;
    if (read(watch->fd, &ticks, sizeof ticks) != sizeof ticks) return;
    const struct space space = space_of(own);
    if (space.free_bytes + own->freeing_bytes >= space.reserve_bytes / 2) return;
    while (space.free_bytes + own->freeing_bytes < space.reserve_bytes) {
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

/* ---- transfers ---- */

static struct spill_file *file_of(struct worker_job *job) {
    return CONTAINER_OF(job, struct spill_file, transfer.job);
}

static void create_run(struct worker_job *job) {
    struct spill_file *file = file_of(job);
    file->data.fd = open(file->own->directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (file->data.fd < 0) file->transfer.status = STATUS_FULL;
}

static void piece_write(struct spill_file *file, const struct spill_piece *piece) {
    struct transfer *transfer = &file->transfer;
    const size_t step_bytes = background_piece_bytes();
    const bool writes_back = transfer->pace != BACKGROUND_UNPACED && piece->offset >= CACHED_BYTES;
    for (size_t at = 0; at < piece->bytes.size && transfer->status == STATUS_OK;) {
        const size_t room = step_bytes - (piece->offset + at) % step_bytes;
        const ssize_t count =
            data_file_write(file->data, piece->offset + at,
                            slice_of(piece->bytes.data + at, MIN(piece->bytes.size - at, room)));
        if (count > 0)
            at += (size_t)count;
        else if (count == 0 || errno != EINTR)
            transfer->status = STATUS_FULL;
        if (writes_back && (size_t)count == room &&
            !background_write_back(file->data.fd, piece->offset + at - 2 * step_bytes))
            transfer->status = STATUS_FULL;
        background_yield(transfer->pace);
    }
}

static void write_run(struct worker_job *job) {
    struct spill_file *file = file_of(job);
    background_begin(file->transfer.pace);
    for (uint32_t i = 0; i < file->transfer.piece_count; i++)
        piece_write(file, &file->transfer.pieces[i]);
}

static void read_run(struct worker_job *job) {
    struct transfer *transfer = &file_of(job)->transfer;
    for (size_t at = 0; at < transfer->size && transfer->status == STATUS_OK;) {
        const ssize_t count = data_file_read(file_of(job)->data, transfer->offset + at,
                                             transfer->bytes + at, transfer->size - at);
        if (count > 0)
            at += (size_t)count;
        else if (count == 0 || errno != EINTR)
            transfer->status = STATUS_CORRUPT;
    }
}

static void transfer_free(struct transfer *transfer) {
    free(transfer->bytes);
    transfer->bytes = NULL;
}

static void transfer_prepare(struct transfer *transfer, uint64_t offset, size_t size) {
    CHECK(size <= SPILL_PIECE_BYTES_MAX);
    transfer_free(transfer); /* A cancelled read has left its buffer. */
    *transfer = (struct transfer){.bytes = malloc(size), .offset = offset, .size = size};
    if (transfer->bytes == NULL) die_no_memory("a block of a temporary file");
}

static void transfer_on_done(struct worker_job *job) {
    struct spill_file *file = file_of(job);
    file->is_busy = false;
    if (file->failure == STATUS_OK) file->failure = file->transfer.status;
    /* A daemon that exits has abandoned its fibers. */
    if (file->waiter != NULL && !worker_is_closing(file->own->worker)) waiter_wake(file->waiter);
}

static void write_on_done(struct worker_job *job) {
    struct spill_file *file = file_of(job);
    const uint64_t size =
        spill_size_after(file->size, file->transfer.pieces, file->transfer.piece_count);
    file->own->bytes += size - file->size;
    file->size = size;
    transfer_free(&file->transfer);
    transfer_on_done(job);
}

static void transfer_start(struct spill_file *file, struct worker_job job) {
    CHECK(!file->is_busy); /* FRONT-SPILL-4 */
    file->is_busy = true;
    file->transfer.job = job;
    worker_submit(file->own->worker, &file->transfer.job);
}

/* Suspends the calling statement until the file has no transfer in progress. */
static enum status transfer_await(struct spill_file *file) {
    while (file->is_busy) {
        file->waiter = file->own->tasks->current;
        const enum wait_result result = waiter_wait(file->waiter, WAIT_WORKER);
        file->waiter = NULL;
        if (result == WAIT_CANCELLED) return STATUS_CANCELLED;
    }
    return file->failure;
}

/* ---- files ---- */

static enum status temporary_open(struct spill_files *files, struct spill_file **file_out) {
    struct directory_files *own = own_of(files);
    /* Too many descriptors are in use (FRONT-SPILL-3). */
    if (own->file_count >= files->count_max) return STATUS_FULL;
    struct spill_file *file = calloc(1, sizeof *file);
    if (file == NULL) die_no_memory("a temporary file");
    file->own = own;
    file->data.id = data_file_is_encrypted() ? entropy_u64() : 0;
    list_push_last(&own->open_files, &file->link);
    if (own->file_count++ == 0) timer_set(own, WATCH_NS);
    transfer_start(file, (struct worker_job){.run = create_run, .done = transfer_on_done});
    *file_out = file;
    return STATUS_OK;
}

/* Copies the pieces into the transfer (FRONT-SPILL-5), and joins the adjacent ones. */
static void transfer_prepare_write(struct transfer *transfer, const struct spill_piece *pieces,
                                   uint32_t count) {
    CHECK(count > 0 && count <= SPILL_PIECES_MAX);
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) size += pieces[i].bytes.size;
    transfer_prepare(transfer, 0, size);
    uint8_t *to = transfer->bytes;
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || pieces[i].offset != pieces[i - 1].offset + pieces[i - 1].bytes.size)
            transfer->pieces[transfer->piece_count++] =
                (struct spill_piece){pieces[i].offset, {to, 0}};
        transfer->pieces[transfer->piece_count - 1].bytes.size += pieces[i].bytes.size;
        to = mempcpy(to, pieces[i].bytes.data, pieces[i].bytes.size);
    }
}

static enum status temporary_write(struct spill_files *files, struct spill_file *file,
                                   const struct spill_piece *pieces, uint32_t count) {
    (void)files;
    const enum status status = transfer_await(file);
    if (status != STATUS_OK) return status;
    transfer_prepare_write(&file->transfer, pieces, count);
    if (scheduler_is_contended(&file->own->tasks->queue.scheduler))
        file->transfer.pace = BACKGROUND_YIELDING;
    transfer_start(file, (struct worker_job){.run = write_run, .done = write_on_done});
    return STATUS_OK;
}

static enum status temporary_read(struct spill_files *files, struct spill_file *file,
                                  uint64_t offset, uint8_t *to, size_t size) {
    (void)files;
    enum status status = transfer_await(file);
    if (status != STATUS_OK) return status;
    CHECK(offset + size <= file->size);
    /* Most blocks are still in the page cache, and need no trip to the thread. */
    if (!data_file_is_encrypted() && preadv2(file->data.fd, &(struct iovec){to, size}, 1,
                                             (off_t)offset, RWF_NOWAIT) == (ssize_t)size)
        return STATUS_OK;
    transfer_prepare(&file->transfer, offset, size);
    transfer_start(file, (struct worker_job){.run = read_run, .done = transfer_on_done});
    status = transfer_await(file);
    if (status != STATUS_OK) return status;
    memcpy(to, file->transfer.bytes, size);
    transfer_free(&file->transfer);
    return STATUS_OK;
}

static void closing_run(struct worker_job *job) {
    const int fd = CONTAINER_OF(job, struct spill_file, closing)->data.fd;
    if (fd >= 0) close(fd);
}

static void closing_on_done(struct worker_job *job) {
    struct spill_file *file = CONTAINER_OF(job, struct spill_file, closing);
    file_forget_size(file);
    if (--file->own->file_count == 0) timer_set(file->own, 0);
    transfer_free(&file->transfer);
    free(file);
}

static void temporary_close(struct spill_files *files, struct spill_file *file) {
    (void)files;
    list_remove(&file->link);
    file->waiter = NULL;
    file->closing = (struct worker_job){.run = closing_run, .done = closing_on_done};
    file_start_freeing(file, &file->closing);
}

struct spill_files *spill_files_open(const char *directory, struct loop *loop,
                                     const struct tasks *tasks) {
    struct directory_files *own = calloc(1, sizeof *own);
    if (own == NULL) die_no_memory("temporary files");
    own->files = (struct spill_files){temporary_open, temporary_write, temporary_read,
                                      temporary_close, .capacity = temporary_capacity};
    own->directory = directory;
    own->tasks = tasks;
    own->worker = worker_open(loop);
    list_open(&own->open_files);
    struct rlimit limit;
    int timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer_fd < 0 || getrlimit(RLIMIT_NOFILE, &limit) != 0)
        die_errno("cannot start the timer that checks the space for spill files");
    own->files.count_max = limit.rlim_cur / 4;
    loop_watch_open(&own->timer, loop, timer_fd, on_tick);
    loop_watch_want(&own->timer, LOOP_READ);
    return &own->files;
}

void spill_files_close(struct spill_files *files) {
    struct directory_files *own = own_of(files);
    int timer_fd = own->timer.fd;
    worker_close(own->worker);
    loop_watch_close(&own->timer);
    close(timer_fd);
    free(own);
}
