/* storage/feed/private.h: reads log records from disk for a binlog (stream) node that lags. */
#ifndef STORAGE_FEED_PRIVATE_H
#define STORAGE_FEED_PRIVATE_H

#include "storage/feed/feed.h"

enum feed_disk_state {
    FEED_DISK_CLOSED,
    FEED_DISK_OPEN,    /* It has a reader of the redo log, which continues at `next`. */
    FEED_DISK_READING, /* That reader has a read in flight. */
};

struct feed_disk {
    struct machine machine; /* enum feed_disk_state */
    uint32_t reader;
    uint64_t next;
    uint64_t durable; /* the shard's last durable log position, as of the latest fetch */
    bool has_read;    /* Whether a read has succeeded since the reader was opened. */
    /* The durable records of the last read that are not sent yet. They begin at unsent_position. */
    struct slice unsent;
    uint64_t unsent_position;
    struct arena unsent_arena;
};

/* The records that one reply may hold. */
struct feed_range {
    uint64_t first, last;
    size_t bytes_max;
};

void feed_disk_open(struct feed_disk *disk, struct chunk_source *source);
/* Closes the reader and frees the unsent records. The struct may be used again. */
void feed_disk_close(struct shard *shard, struct feed_disk *disk);
/* Puts records from the beginning of `range` into the reply, and returns OK. Returns END if the
 * caller must call again after the next event of the redo log, NOT_FOUND if the log no longer has
 * them, and BUSY if it cannot be read at the moment. */
MUST_USE enum status feed_disk_read(struct shard *shard, struct feed_disk *disk,
                                    const struct feed_range *range, struct log_records *reply_out,
                                    struct effects *out);
/* Keeps the result of a read that has completed while no request was waiting for it. */
void feed_disk_collect(struct shard *shard, struct feed_disk *disk, struct effects *out);

#endif
