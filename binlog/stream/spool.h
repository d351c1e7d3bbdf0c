/* spool.h: a fiber with blocking access to the files of binlog/file/spill.h.
 *
 * A large transaction is sorted and rendered by ordinary sequential code, which runs on this fiber.
 * The fiber suspends when it waits for the disk or has done a step's work. After a failure it is
 * never resumed, so the functions that run on it return no status.
 *
 *     block  | u32 size | u32 CRC-32C of the bytes | bytes |
 */
#ifndef BINLOG_STREAM_SPOOL_H
#define BINLOG_STREAM_SPOOL_H

#include "base/external_sort.h"
#include "binlog/file/spill.h"

/* The file of a chain has its shard above this many bits of its first position (BINLOG-SPILL-3).
 * Scratch files have the shard 0. */
#define SPOOL_POSITION_BITS 50
static_assert(SHARDS_TOTAL_MAX < 1 << (64 - SPOOL_POSITION_BITS), "a number has room for a shard");

/* Appends a block to the file at whose end the range lies, and extends the range. It never waits,
 * and needs no fiber. */
void spool_append_block(struct binlog_files *files, struct spill_range *range_io,
                        struct slice bytes);

struct spool {
    struct binlog_files *files;
    struct arena *arena;
    size_t sort_bytes;          /* The memory of one sort. */
    uint64_t *scratch_count_io; /* It numbers the scratch files, and outlives the spool. */
    /* spool_open sets the remaining fields. */
    uint64_t scratch_first;
    struct spill_files sort_files;
    struct fiber fiber;
    struct wait_queue queue;
    struct waiter waiter;
    enum status result;
};

/* `entry` gets the spool as its argument, and must not return. */
void spool_open(struct spool *spool, void (*entry)(struct fiber *fiber, void *spool));
/* Abandons the fiber, and releases the scratch files. */
void spool_close(struct spool *spool);
/* Runs the fiber for one step. Returns BUSY if it has yielded, NOT_CACHED if it waits for the disk,
 * CORRUPT if a file is damaged, or the status of spool_pause. */
MUST_USE enum status spool_resume(struct spool *spool);

/* ---- on the fiber ---- */

void spool_pause(struct spool *spool, enum status result);
/* Ends the fiber's work with CORRUPT. */
_Noreturn void spool_fail(struct spool *spool);

/* Returns the empty range of a new scratch file. */
struct spill_range spool_create(struct spool *spool);
void spool_write_block(struct spool *spool, struct spill_range *range_io, struct slice bytes);

struct block_reader {
    struct spill_range rest; /* The part of the range that is not loaded yet. */
    struct buffer loaded;
    size_t taken_size;
};
void spool_seek(struct block_reader *reader, struct spill_range range);
/* Returns the next block, which is valid until the next call, or no bytes at the end. */
struct slice spool_read_block(struct spool *spool, struct block_reader *reader);

/* A value stands for some bytes in a sort or a file. It has them inline if they are few, and
 * otherwise their place and checksum, so that a sort's memory does not depend on the rows. `bytes`
 * must lie in the last block of `reader`. */
void spool_put_value(const struct spool *spool, const struct block_reader *reader,
                     struct slice bytes, struct buffer *out);
/* The result borrows from `values`, or lives in `arena`. */
struct slice spool_get_value(struct spool *spool, struct reader *values, struct arena *arena);

/* These wrap base/external_sort.h, and give each record a checksum. spool_sort_add appends that to
 * `value`. spool_sort_next closes the sort when it returns false. */
struct external_sort *spool_sort_open(struct spool *spool, struct arena *arena);
void spool_sort_add(struct spool *spool, struct external_sort *sort, struct slice key,
                    struct buffer *value);
bool spool_sort_next(struct spool *spool, struct external_sort *sort,
                     struct sort_record *record_out);

#endif
