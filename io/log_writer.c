/* log_writer.c: the thread that writes the text log.
 *
 * The text log lies on the daemon's data disk. If the event loop wrote to it, a stalled disk would
 * stop the loop just when it has to report the stall (R10).
 *
 *   (LOG-WRITER-1) A caller waits until its line is written, so that a crash loses no line. It
 *       gives up after WAIT_MS, and no caller waits again until the thread has caught up.
 *   (LOG-WRITER-2) Lines that do not fit into the queue are dropped, and a later line counts them.
 *   (LOG-WRITER-3) The file has disk space allocated beyond its end, so that the lines which
 *       explain a full disk can still be written.
 *   (LOG-WRITER-4) Callers wait for at most about WINDOW_WAIT_US in each second. A failover logs
 *       many lines, and a disk that takes just under WAIT_MS for each would stop the heartbeats.
 */
#include "io/log_writer.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "io/log.h"
#include "io/loop.h"

enum { QUEUE_BYTES = 64 << 10, AHEAD_BYTES = 64 << 10, WAIT_MS = 50, FATAL_WAIT_MS = 2000 };
enum { WINDOW_US = 1000000, WINDOW_WAIT_US = 100000 };

/* A process has one text log, which any code may use without a handle. */
static struct {
    pthread_mutex_t mutex;
    pthread_cond_t has_lines, has_written;
    bool is_started, is_behind;
    uint64_t queued_count, written_count; /* lines since the start */
    uint64_t dropped_count;               /* lines that did not fit into the filling queue */
    uint64_t window_end_us, waited_us;    /* LOG-WRITER-4 */
    /* Callers fill one queue while the thread writes the other. Each line follows a byte with its
     * level. */
    char queues[2][QUEUE_BYTES];
    uint32_t filling;
    size_t size;
} writer = {.mutex = PTHREAD_MUTEX_INITIALIZER,
            .has_lines = PTHREAD_COND_INITIALIZER,
            .has_written = PTHREAD_COND_INITIALIZER};

static void queue_write(char *at, const char *end) {
    while (at < end) {
        char *line = at + 1, *next = (char *)memchr(line, '\n', (size_t)(end - line)) + 1;
        log_line_send((enum log_level)at[0], line, (size_t)(next - line));
        at = next;
    }
}

static void log_write_dropped(uint64_t count) {
    char line[LOG_PREFIX_BYTES_MAX + 100];
    size_t size = log_prefix_format(LOG_LEVEL_WARNING, line);
    size += (size_t)snprintf(line + size, sizeof line - size,
                             "%lu lines of this log are lost, because its disk was too slow\n",
                             (unsigned long)count);
    log_line_send(LOG_LEVEL_WARNING, line, size);
}

static void file_allocate_ahead(void) {
    struct stat file;
    if (fstat(STDERR_FILENO, &file) == 0 && S_ISREG(file.st_mode))
        (void)fallocate(STDERR_FILENO, FALLOC_FL_KEEP_SIZE, file.st_size, AHEAD_BYTES);
}

/* The main function of the thread. Shape fixed by pthread. */
static void *writer_main(void *argument) {
    for (;;) {
        file_allocate_ahead(); /* LOG-WRITER-3 */
        pthread_mutex_lock(&writer.mutex);
        while (writer.size == 0) pthread_cond_wait(&writer.has_lines, &writer.mutex);
        char *lines = writer.queues[writer.filling], *end = lines + writer.size;
        uint64_t count = writer.queued_count, dropped_count = writer.dropped_count;
        writer.dropped_count = 0;
        writer.filling = 1 - writer.filling;
        writer.size = 0;
        pthread_mutex_unlock(&writer.mutex);
        queue_write(lines, end);
        if (dropped_count > 0) log_write_dropped(dropped_count);
        pthread_mutex_lock(&writer.mutex);
        writer.written_count = count;
        writer.is_behind &= writer.size > 0;
        pthread_cond_broadcast(&writer.has_written);
        pthread_mutex_unlock(&writer.mutex);
    }
    return argument;
}

/* Waits until all queued lines are written, or for `wait_ms` (LOG-WRITER-1). */
static void writer_await(long wait_ms) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    long nanoseconds = until.tv_nsec + wait_ms * 1000000;
    until.tv_sec += nanoseconds / 1000000000;
    until.tv_nsec = nanoseconds % 1000000000;
    uint64_t count = writer.queued_count;
    int error = 0;
    while (writer.written_count < count && error == 0)
        error = pthread_cond_clockwait(&writer.has_written, &writer.mutex, CLOCK_MONOTONIC, &until);
    if (writer.written_count < count) writer.is_behind = true;
}

static void writer_on_exit(void) {
    pthread_mutex_lock(&writer.mutex);
    writer_await(WAIT_MS);
    pthread_mutex_unlock(&writer.mutex);
}

void log_writer_start(void) {
    pthread_t thread;
    sigset_t all, before;
    CHECK(!writer.is_started);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, writer_main, NULL) != 0) die_no_thread("the text log");
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_detach(thread);
    atexit(writer_on_exit);
    writer.is_started = true;
}

/* LOG-WRITER-4 */
static void writer_await_within_budget(void) {
    const uint64_t start_us = clock_monotonic_us();
    if (start_us >= writer.window_end_us) {
        writer.window_end_us = start_us + WINDOW_US;
        writer.waited_us = 0;
    }
    if (writer.is_behind || writer.waited_us >= WINDOW_WAIT_US) return;
    writer_await(WAIT_MS);
    writer.waited_us += clock_monotonic_us() - start_us;
}

void log_writer_put(enum log_level level, char *line, size_t size) {
    if (!writer.is_started) {
        log_line_send(level, line, size);
        return;
    }
    pthread_mutex_lock(&writer.mutex);
    if (writer.size + 1 + size <= QUEUE_BYTES) {
        writer.queues[writer.filling][writer.size++] = (char)level;
        memcpy(writer.queues[writer.filling] + writer.size, line, size);
        writer.size += size;
        writer.queued_count++;
        pthread_cond_signal(&writer.has_lines);
    } else {
        writer.dropped_count++; /* LOG-WRITER-2 */
    }
    if (level == LOG_LEVEL_FATAL)
        writer_await(FATAL_WAIT_MS);
    else
        writer_await_within_budget();
    pthread_mutex_unlock(&writer.mutex);
}
