/* io/append_log.h: a rotating file of entries, which a thread of its own writes.
 *
 * The caller only copies an entry into a queue, so a slow or full disk never delays it. All
 * functions must be called by one thread.
 */
#ifndef IO_APPEND_LOG_H
#define IO_APPEND_LOG_H

#include "base/bytes.h"

#define APPEND_LOG_QUEUE_BYTES      ((size_t)4 << 20)
#define APPEND_LOG_NAME_BYTES_MAX   128
#define APPEND_LOG_HEADER_BYTES_MAX 1024

struct append_log;

struct append_log_file {
    /* The name in the log's directory. While it is empty, the log has no file. */
    char name[APPEND_LOG_NAME_BYTES_MAX + 1];
    char header[APPEND_LOG_HEADER_BYTES_MAX + 1]; /* The first lines of each new file. */
    /* A full file becomes NAME.1, the previous one NAME.2, and so on up to file_count files. */
    uint64_t bytes_max;
    uint32_t file_count;
    /* Entries are dropped while the disk has less free space than this, or than a quarter of its
     * size, whichever is smaller. */
    uint64_t reserve_bytes;
};

/* Creates a log without a file. The directory is created when it is needed. */
struct append_log *append_log_open(const char *directory);
/* Waits up to two seconds for the queued entries, and frees the log. */
void append_log_close(struct append_log *log);
/* Closes the file after the entries that are queued now, and opens `file` for the later ones. */
void append_log_reopen(struct append_log *log, const struct append_log_file *file);
/* Returns whether the last append_log_reopen is still under way. */
bool append_log_is_reopening(struct append_log *log);
/* Queues an entry, or drops it if the queue is full. The log must have been given a file. */
void append_log_put(struct append_log *log, struct slice entry);
/* Returns the number of entries that did not fit into the queue, or that the disk did not take. */
uint64_t append_log_dropped_count(struct append_log *log);

#endif
