/* append_log.c: the queue of a log's entries, and the thread that writes and rotates its file.
 *
 *     queue: | u32 size | entry | u32 size | entry | ..
 *
 * The caller fills one queue while the thread writes the other.
 *
 *   (APPEND-LOG-1) The mutex is never held during a call that touches the disk.
 *   (APPEND-LOG-2) A file holds only whole entries. After a failed write, it is cut back.
 *   (APPEND-LOG-3) Only a regular file with a single name is written, so a link that was planted in
 *       the directory leads to no other file.
 *   (APPEND-LOG-4) Every entry is either written or counted as dropped.
 */
#include "io/append_log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "io/log.h"

enum {
    SIZE_BYTES = 4,
    RUN_ENTRIES_MAX = 512,
    GATHER_US = 1000, /* After a write, entries gather for this long without waking the thread. */
    CLOSE_WAIT_S = 2,
};

struct queue {
    uint8_t *bytes;
    size_t size;
    bool reopens;
    size_t reopen_at; /* The entries from this offset on belong into `file`. */
    struct append_log_file file;
};

struct append_log {
    pthread_t thread;
    bool is_started;
    pthread_mutex_t mutex;
    pthread_cond_t has_work;
    /* The mutex guards these. */
    struct queue queues[2], *filling, *writing; /* `writing` is NULL between two batches. */
    uint64_t dropped_count;
    bool is_closing;
    /* Only the thread uses these. */
    char directory[PATH_MAX];
    struct append_log_file file;
    int fd;
    bool has_complained;
};

/* ---- the file ---- */

static void complain(struct append_log *log, const char *cause) {
    if (!log->has_complained)
        log_warning("cannot write %s/%s: %s. Its entries are dropped until that is fixed.",
                    log->directory, log->file.name, cause);
    log->has_complained = true;
}

static void complain_of_errno(struct append_log *log) {
    char text[128];
    complain(log, strerror_r(errno, text, sizeof text));
}

struct path {
    char text[PATH_MAX + APPEND_LOG_NAME_BYTES_MAX + 16];
};

/* Returns the path of the current file for age 0, and otherwise that of an older one. */
static struct path path_of(const struct append_log *log, uint32_t age) {
    struct path path;
    int size = snprintf(path.text, sizeof path.text, "%s/%s", log->directory, log->file.name);
    if (age > 0) snprintf(path.text + size, sizeof path.text - (size_t)size, ".%u", age);
    return path;
}

static void file_end(struct append_log *log) {
    if (log->fd >= 0) close(log->fd);
    log->fd = -1;
}

static void file_begin(struct append_log *log) {
    const int flags = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    struct stat facts;
    if (log->file.name[0] == '\0') return;
    (void)mkdir(log->directory, 0700);
    const struct path path = path_of(log, 0);
    log->fd = open(path.text, flags, 0600);
    if (log->fd < 0 || fstat(log->fd, &facts) != 0) {
        complain_of_errno(log);
        file_end(log);
    } else if (!S_ISREG(facts.st_mode) || facts.st_nlink != 1) { /* APPEND-LOG-3 */
        complain(log, "it is a link or a special file");
        file_end(log);
    } else if (facts.st_size == 0) {
        size_t size = strlen(log->file.header);
        if (write(log->fd, log->file.header, size) != (ssize_t)size) (void)!ftruncate(log->fd, 0);
    }
}

/* Returns whether the full file has made way for a new one. */
static bool file_rotate(struct append_log *log) {
    struct path newer = path_of(log, log->file.file_count), older;
    /* These are left from a time when file_count was higher. */
    for (uint32_t age = log->file.file_count; unlink(newer.text) == 0;) newer = path_of(log, ++age);
    file_end(log);
    newer = path_of(log, log->file.file_count - 1);
    int result = unlink(newer.text);
    for (uint32_t age = log->file.file_count - 1; age > 0; age--) {
        older = newer;
        newer = path_of(log, age - 1);
        result = rename(newer.text, older.text);
    }
    if (result == 0 || errno == ENOENT) return true;
    complain_of_errno(log);
    return false;
}

/* Opens or rotates the file so that it can take `size` more bytes. Returns its size, or -1. An
 * entry that exceeds bytes_max gets a file of its own. */
static off_t file_make_room(struct append_log *log, size_t size) {
    struct stat facts;
    if (log->fd >= 0 && (fstat(log->fd, &facts) != 0 || facts.st_nlink == 0)) file_end(log);
    if (log->fd < 0) file_begin(log);
    if (log->fd < 0 || fstat(log->fd, &facts) != 0) return -1;
    bool has_entries = (size_t)facts.st_size > strlen(log->file.header);
    if (!has_entries || (uint64_t)facts.st_size + size <= log->file.bytes_max) return facts.st_size;
    if (file_rotate(log)) file_begin(log);
    return log->fd >= 0 && fstat(log->fd, &facts) == 0 ? facts.st_size : -1;
}

static bool disk_has_room(struct append_log *log, size_t size) {
    struct statvfs disk;
    if (fstatvfs(log->fd, &disk) != 0) return true;
    uint64_t reserve = MIN((uint64_t)disk.f_blocks * disk.f_frsize / 4, log->file.reserve_bytes);
    if ((uint64_t)disk.f_bavail * disk.f_frsize >= reserve + size) return true;
    complain(log, "the disk's last free space is kept for the redo log");
    return false;
}

/* Writes the first entries, as many as fit into the current file, and removes them from *entries.
 * Returns the number of those that were dropped instead. */
static uint32_t run_write(struct append_log *log, struct slice *entries) {
    struct iovec run[RUN_ENTRIES_MAX];
    const off_t before = file_make_room(log, load_le32(entries->data));
    uint32_t count = 0;
    size_t size = 0;
    while (entries->size > 0 && count < RUN_ENTRIES_MAX) {
        size_t entry_size = load_le32(entries->data);
        bool fits = before < 0 || (uint64_t)before + size + entry_size <= log->file.bytes_max;
        if (count > 0 && !fits) break;
        run[count++] = (struct iovec){(uint8_t *)entries->data + SIZE_BYTES, entry_size};
        size += entry_size;
        *entries = slice_part(*entries, SIZE_BYTES + entry_size, entries->size);
    }
    if (before < 0 || !disk_has_room(log, size)) return count;
    errno = ENOSPC; /* A short write sets no errno. */
    if (writev(log->fd, run, (int)count) == (ssize_t)size) {
        log->has_complained = false;
        return 0;
    }
    complain_of_errno(log);
    (void)!ftruncate(log->fd, before); /* APPEND-LOG-2 */
    return count;
}

/* ---- the thread ---- */

static uint64_t entries_write(struct append_log *log, struct slice entries) {
    uint64_t dropped_count = 0;
    while (entries.size > 0) dropped_count += run_write(log, &entries);
    return dropped_count;
}

static uint64_t queue_write(struct append_log *log, const struct queue *queue) {
    const struct slice entries = slice_of(queue->bytes, queue->size);
    if (!queue->reopens) return entries_write(log, entries);
    uint64_t dropped_count = entries_write(log, slice_part(entries, 0, queue->reopen_at));
    file_end(log);
    log->file = queue->file;
    log->has_complained = false;
    file_begin(log);
    return dropped_count + entries_write(log, slice_part(entries, queue->reopen_at, entries.size));
}

static bool queue_is_empty(const struct queue *queue) {
    return queue->size == 0 && !queue->reopens;
}

/* The main function of the thread. Shape fixed by pthread. */
static void *writer_main(void *argument) {
    struct append_log *log = argument;
    for (;;) {
        pthread_mutex_lock(&log->mutex);
        while (queue_is_empty(log->filling) && !log->is_closing)
            pthread_cond_wait(&log->has_work, &log->mutex);
        struct queue *queue = log->writing = log->filling;
        log->filling = &log->queues[queue == &log->queues[0]];
        pthread_mutex_unlock(&log->mutex); /* APPEND-LOG-1 */
        if (queue_is_empty(queue)) break;
        uint64_t dropped_count = queue_write(log, queue);
        pthread_mutex_lock(&log->mutex);
        log->dropped_count += dropped_count;
        log->writing = NULL;
        queue->size = 0;
        queue->reopens = false;
        pthread_mutex_unlock(&log->mutex);
        usleep(GATHER_US);
    }
    file_end(log);
    return NULL;
}

static void writer_start(struct append_log *log) {
    sigset_t all, before;
    for (size_t i = 0; i < ARRAY_COUNT(log->queues); i++) {
        log->queues[i].bytes = malloc(APPEND_LOG_QUEUE_BYTES);
        if (log->queues[i].bytes == NULL) die_no_memory("the queue of a log");
    }
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&log->thread, NULL, writer_main, log) != 0) die_no_thread("a log");
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    log->is_started = true;
}

/* ---- the caller's side ---- */

struct append_log *append_log_open(const char *directory) {
    struct append_log *log = calloc(1, sizeof *log);
    if (log == NULL) die_no_memory("a log");
    snprintf(log->directory, sizeof log->directory, "%s", directory);
    pthread_mutex_init(&log->mutex, NULL);
    pthread_cond_init(&log->has_work, NULL);
    log->filling = &log->queues[0];
    log->fd = -1;
    return log;
}

void append_log_close(struct append_log *log) {
    struct timespec until;
    pthread_mutex_lock(&log->mutex);
    log->is_closing = true;
    pthread_cond_signal(&log->has_work);
    pthread_mutex_unlock(&log->mutex);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += CLOSE_WAIT_S;
    if (log->is_started && pthread_timedjoin_np(log->thread, NULL, &until) != 0) {
        pthread_detach(log->thread); /* The disk hangs, so the thread keeps its memory. */
        return;
    }
    pthread_cond_destroy(&log->has_work);
    pthread_mutex_destroy(&log->mutex);
    for (size_t i = 0; i < ARRAY_COUNT(log->queues); i++) free(log->queues[i].bytes);
    free(log);
}

void append_log_reopen(struct append_log *log, const struct append_log_file *file) {
    CHECK(file->file_count > 0);
    if (!log->is_started && file->name[0] == '\0') return;
    if (!log->is_started) writer_start(log);
    pthread_mutex_lock(&log->mutex);
    struct queue *queue = log->filling;
    if (!queue->reopens) queue->reopen_at = queue->size;
    /* Entries for a file that the thread has not even opened yet must not lose that file. */
    if (file->name[0] != '\0' || queue->reopen_at == queue->size) queue->file = *file;
    queue->reopens = true;
    pthread_cond_signal(&log->has_work);
    pthread_mutex_unlock(&log->mutex);
}

bool append_log_is_reopening(struct append_log *log) {
    pthread_mutex_lock(&log->mutex);
    bool reopens = log->filling->reopens || (log->writing != NULL && log->writing->reopens);
    pthread_mutex_unlock(&log->mutex);
    return reopens;
}

void append_log_put(struct append_log *log, struct slice entry) {
    CHECK(log->is_started);
    pthread_mutex_lock(&log->mutex);
    struct queue *queue = log->filling;
    if (SIZE_BYTES + entry.size <= APPEND_LOG_QUEUE_BYTES - queue->size) {
        if (queue->size == 0) pthread_cond_signal(&log->has_work);
        store_le32(queue->bytes + queue->size, (uint32_t)entry.size);
        memcpy(queue->bytes + queue->size + SIZE_BYTES, entry.data, entry.size);
        queue->size += SIZE_BYTES + entry.size;
    } else {
        log->dropped_count++; /* APPEND-LOG-4 */
    }
    pthread_mutex_unlock(&log->mutex);
}

uint64_t append_log_dropped_count(struct append_log *log) {
    pthread_mutex_lock(&log->mutex);
    uint64_t count = log->dropped_count;
    pthread_mutex_unlock(&log->mutex);
    return count;
}
