/* sql/exec/spill.h: packed rows, and the temporary files that operators spill them to.
 *
 *   (EXEC-SPILL-1) An operator keeps up to exec_context.keep_bytes in its own arena. Beyond that it
 *       writes rows to temporary files, if the session has a place for them.
 *   - A file is deleted by spill_close, or at the latest when the execution ends (exec_abandon).
 */
#ifndef SQL_EXEC_SPILL_H
#define SQL_EXEC_SPILL_H

#include "sql/exec/execution.h"

/* ---- packed rows ---- */

/* A row in one contiguous allocation: this header, the values, and then the bytes of the strings
 * and large decimals, each aligned to 16 bytes. */
struct packed_row {
    uint64_t size : 40; /* total size in bytes, a multiple of 16 */
    uint64_t value_count : 24;
    uint64_t tag; /* free for the caller's use, such as a row number or a hash */
    struct value values[];
};
static_assert(sizeof(struct packed_row) == 16, "values are aligned in blocks of rows");

/* Copies the values into a packed row in `arena`. It may yield while it copies long values. */
struct packed_row *row_pack_yielding(struct waiter *waiter, struct arena *arena,
                                     const struct value *values, uint32_t count, uint64_t tag);
static inline struct packed_row *row_pack(struct execution *execution, struct arena *arena,
                                          const struct value *values, uint32_t count,
                                          uint64_t tag) {
    return row_pack_yielding(execution->context->waiter, arena, values, count, tag);
}
/* Copies the bytes of a packed row, which need not be aligned, into a usable row in `arena`. */
struct packed_row *row_unpack(struct waiter *waiter, struct arena *arena, struct slice bytes);
static inline struct packed_row *row_pack_copy(struct execution *execution, struct arena *arena,
                                               const struct packed_row *row) {
    return row_unpack(execution->context->waiter, arena, slice_of(row, row->size));
}

/* ---- files ---- */

#define SPILL_BLOCK_BYTES ((size_t)64 * 1024) /* the buffer of each writer and reader */

struct spill {
    struct spill_file *file; /* NULL once it is closed */
    struct spill *next;      /* links all spill files of the execution */
    uint64_t size;           /* bytes in the file */
    uint64_t row_count;
    uint8_t *block; /* the write buffer, of which `used` bytes are filled */
    size_t used;
};

/* Returns whether an operator must start to spill, because its arena exceeds the limit and the
 * session can create spill files (EXEC-SPILL-1). */
bool exec_is_full(const struct execution *execution, const struct arena *arena);
/* Returns whether the arena exceeds keep_bytes, or a lower limit while memory is short. */
bool spill_is_due(const struct arena *arena, uint64_t keep_bytes);
/* Reports the failure of a spill file in the diagnostics. OK and END are only passed on. */
MUST_USE enum status spill_report(struct diagnostics *diagnostics, enum status status);
/* Opens a buffer pool for base/spill_tree.h, which is freed with the execution. */
struct spill_pages *exec_pages_open(struct execution *execution);
/* Creates a spill file. Its write buffer lives in `arena`, and is not needed after spill_flush. */
MUST_USE enum status spill_open(struct execution *execution, struct arena *arena,
                                struct spill **out);
MUST_USE enum status spill_add(struct execution *execution, struct spill *spill,
                               const struct packed_row *row);
/* Writes out the buffered rows. */
MUST_USE enum status spill_flush(struct execution *execution, struct spill *spill);
void spill_close(struct execution *execution, struct spill *spill);

struct spill_reader {
    struct spill *spill;
    struct arena *arena;
    uint64_t at, end; /* the range of the file that is not loaded yet */
    uint8_t *block;
    /* the size of `block`, and the range in it that is not consumed yet */
    size_t capacity, from, to;
};
/* Starts to read the file from its beginning. The read buffer is allocated in `arena`. */
void spill_reader_open(struct spill_reader *reader, struct spill *spill, struct arena *arena);
/* Returns the offset of the next row that will be added. */
static inline uint64_t spill_end(const struct spill *spill) { return spill->size + spill->used; }
/* Makes the reader return the rows between two results of spill_end. */
static inline void spill_reader_seek(struct spill_reader *reader, uint64_t from, uint64_t to) {
    reader->at = from;
    reader->end = to;
    reader->from = reader->to = 0;
}
/* Returns the next row, or STATUS_END after the last one. The row is valid until the next call. */
MUST_USE enum status spill_read(struct execution *execution, struct spill_reader *reader,
                                struct packed_row **row_out);

/* ---- hash partitioning into spill files (hash_spill.c) ---- */

#define PARTITION_COUNT 16
/* Files that were split this many times are processed in memory, however large they are, because
 * 16^6 files are enough. */
#define PARTITION_LEVEL_MAX 6

/* A spill file that is waiting to be processed. */
struct partition {
    struct spill *spill;
    uint32_t level;
    struct partition *next;
};
/* The spill files of one hash-based operator. Rows that do not fit into memory are split by hash,
 * and a file that does not fit is split again. A zeroed struct is valid. */
struct partitions {
    struct arena *write_arena, *read_arena; /* hold the files' buffers; reset for each input */
    struct spill *open[PARTITION_COUNT];    /* the files that the current input spills to */
    struct partition *waiting;
    struct partition *free;
    struct spill_reader reader;
    struct spill *reading; /* the current input file; NULL while the operator's input is read */
    uint32_t level;        /* the recursion depth of the current input */
    uint64_t added_count;  /* rows spilled from the current input */
    uint64_t tag;          /* the hash of the row that partitions_read_slots has read last */
};
/* Returns whether a new key of the current input may be stored in `arena`. If not, the caller must
 * spill its row with partitions_add. */
bool partitions_has_room(const struct partitions *parts, const struct execution *execution,
                         const struct arena *arena);
MUST_USE enum status partitions_add(struct partitions *parts, struct execution *execution,
                                    const struct packed_row *row);
/* Returns the index of the file that takes the rows with this hash at this level. */
uint32_t partitions_index(uint64_t hash, uint32_t level);
/* Flushes the PARTITION_COUNT files of the current input, and hands them to the caller. A partition
 * without rows has NULL. */
MUST_USE enum status partitions_take(struct partitions *parts, struct execution *execution,
                                     struct spill **files_out);
/* Starts to read the next spill file, after the current input has ended. Returns STATUS_END if none
 * is left. */
MUST_USE enum status partitions_next(struct partitions *parts, struct execution *execution);
MUST_USE static inline enum status partitions_read(struct partitions *parts,
                                                   struct execution *execution,
                                                   struct packed_row **row_out) {
    return spill_read(execution, &parts->reader, row_out);
}
/* partitions_add_slots spills the node's current row to the file for `hash`. partitions_read_slots
 * reads the next row of the current file, and makes it the node's current row again. */
MUST_USE enum status partitions_add_slots(struct partitions *parts, struct execution *execution,
                                          const struct plan_node *node, uint64_t hash);
MUST_USE enum status partitions_read_slots(struct partitions *parts, struct execution *execution,
                                           const struct plan_node *node);
/* Closes and discards all files. */
void partitions_reset(struct partitions *parts, struct execution *execution);

#endif
