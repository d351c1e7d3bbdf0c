/* tail.h: the newest bytes of a series of append-only files, in memory and on their way to disk.
 *
 *     | written pieces, kept for readers | the piece being written | unwritten pieces |
 *
 *   (TAIL-1) A piece belongs to one file. Every appended byte that is in no piece is on the disk.
 *   (TAIL-2) A piece is written when it is complete, or when a sync is wanted. The last write to
 *       each file is synced, so a sync of the newest file makes the whole series durable.
 */
#ifndef BINLOG_FILE_TAIL_H
#define BINLOG_FILE_TAIL_H

#include "base/list.h"
#include "wire/step.h"

struct tail {
    struct chunk_source *source;
    enum disk_file_kind kind;
    uint32_t piece_bytes;
    struct list pieces;
    uint32_t piece_count;
    uint64_t number, offset; /* The file and the offset of the next byte. */
    /* These count the bytes of all files since tail_open. */
    uint64_t appended, written, sync_wanted;
    uint32_t writing_bytes; /* The size of the write in flight, or 0. */
};

void tail_open(struct tail *tail, struct chunk_source *source, enum disk_file_kind kind,
               uint32_t piece_bytes);
/* No write may be in flight, unless the process ends. */
void tail_close(struct tail *tail);
/* Sets the place of the next byte. The number of the file must not fall. */
void tail_seek(struct tail *tail, uint64_t number, uint64_t offset);
void tail_append(struct tail *tail, struct slice bytes);

/* Returns bytes from `offset` on if they are in memory. Otherwise it returns none, and reduces
 * *size_io to what the disk has. */
struct slice tail_find(const struct tail *tail, uint64_t number, uint64_t offset,
                       uint64_t *size_io);

/* Returns false if no write is due. Otherwise the caller starts it, and calls tail_on_written. */
bool tail_next_write(struct tail *tail, struct disk_op *op_out);
/* A write that has failed becomes due again. */
void tail_on_written(struct tail *tail, enum status status);

/* tail_is_synced returns whether all that was appended before tail_want_sync is durable. */
static inline void tail_want_sync(struct tail *tail) { tail->sync_wanted = tail->appended; }
static inline bool tail_is_synced(const struct tail *tail) {
    return tail->written >= tail->sync_wanted;
}
static inline uint64_t tail_unwritten_bytes(const struct tail *tail) {
    return tail->appended - tail->written;
}

#endif
