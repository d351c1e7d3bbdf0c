/* storage/log/log_tail.h: the newest records of one shard's log, kept in memory.
 *
 * The tail holds every record that has not been applied yet, because such a record will still be
 * applied or truncated. It may also hold older records, so that a lagging replica can get them
 * without a disk read.
 *
 *   (LOG-TAIL-1) The tail holds the positions `first` to `last` without gaps, encoded as in
 *       wire/record.h. A record never spans two chunks.
 *   - A slice that points to a record is valid until the tail is trimmed or cut past that record.
 */
#ifndef STORAGE_LOG_LOG_TAIL_H
#define STORAGE_LOG_LOG_TAIL_H

#include "base/arena.h"

#define LOG_TAIL_CHUNK_BYTES ((size_t)64 << 10)
/* One cursor each for writing the redo log, applying records and random access, and three for the
 * other replicas. */
#define LOG_TAIL_CURSOR_COUNT 6

struct log_tail_chunk;

/* Remembers where a recently read record is, so that sequential reads need no search. */
struct log_tail_cursor {
    struct log_tail_chunk *chunk; /* NULL if the cursor is unused */
    uint64_t position;
    size_t offset;
    uint64_t used_at; /* look_up_count at the last use, for LRU replacement */
};

struct log_tail {
    struct chunk_source *source;
    struct log_tail_chunk *oldest, *newest;
    uint64_t first, last; /* log positions; the tail is empty if first == last + 1 */
    size_t bytes, chunk_bytes;
    struct log_tail_cursor cursors[LOG_TAIL_CURSOR_COUNT];
    uint64_t look_up_count;
};

/* Initializes an empty tail whose first record will have position 1. chunk_bytes is the size of a
 * chunk including its header. The tail is trimmed in whole chunks. */
void log_tail_open(struct log_tail *tail, struct chunk_source *source, size_t chunk_bytes);
/* Frees all records. The next record must have position `last` + 1. */
void log_tail_reset(struct log_tail *tail, uint64_t last);
/* Copies a record into the tail. Its position must be tail->last + 1. */
void log_tail_append(struct log_tail *tail, struct slice record);
/* Truncates the in-memory log, discarding the records above `position`. */
void log_tail_cut(struct log_tail *tail, uint64_t position);
/* Frees old chunks that hold only records at or below `position`, as long as at least `bytes_kept`
 * bytes remain. A chunk with one very long record is not kept for that. */
void log_tail_trim(struct log_tail *tail, uint64_t position, size_t bytes_kept);

/* Returns the encoded record at `position`, which must be in the tail. */
struct slice log_tail_record(struct log_tail *tail, uint64_t position);
/* Copies consecutive records, starting at position `from`, into one slice in `arena`. It copies at
 * least one record and otherwise stays within bytes_max. *count_out gets the number of records. */
struct slice log_tail_copy(struct log_tail *tail, uint64_t from, size_t bytes_max,
                           struct arena *arena, uint32_t *count_out);

#endif
