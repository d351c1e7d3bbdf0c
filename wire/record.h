/* wire/record.h: the format of the logical log records that describe every change to a
 * shard.
 *
 * The same bytes are sent to backups in APPEND messages, stored in the redo log, replayed at
 * restart, and read by stream nodes (wire/log_feed.h).
 *
 *   record: | u32 size | u32 crc32c of the rest | u8 kind | u8 format | u16 shard | u32 term |
 *           | u64 position | body |
 *
 * `size` includes the header, and integers are little-endian. A shard numbers its records from
 * position 1, without gaps and across all terms. A new primary may truncate the log (R4). The next
 * record then reuses the first truncated position, with a higher term.
 *
 *   (RECORD-1) Kinds from RECORD_LOCAL_FIRST upward are local records, which describe one node's
 *       own redo log. Only redo.c writes them, and they are never replicated. They occupy no
 *       position: the header holds the position that they refer to.
 *   - Shard 0 stands for the store itself. Its records are numbered like those of a shard, but are
 *     not replicated.
 *   - The layout of a kind never changes. A new layout gets a new kind. Kind 15 is reserved.
 *   - The size of a record is limited, so a long transaction is logged as several PART records
 *     (storage/txn/chain.h).
 */
#ifndef WIRE_RECORD_H
#define WIRE_RECORD_H

#include "base/format_level.h"
#include "base/limits.h"
#include "base/status.h"
#include "wire/message_field.h"

#define RECORD_HEADER_BYTES 24
#define RECORD_BYTES_MAX    (32 * MIB) /* with header; redo_record_bytes_max may be lower */
#define RECORD_LOCAL_FIRST  64

/* COMMIT commits a transaction that involves only this shard. ops holds op_count encoded row
 * changes (struct record_op). schema_version is the version with which the rows were written (V3).
 * matched and changed are the row counts in the reply to the last request. They are logged so that
 * a SQL daemon that lost the reply can get them with the outcome. */
#define RECORD_COMMIT_FIELDS(F)                                                                    \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u64, timestamp)                                                                              \
    F(u32, matched)                                                                                \
    F(u32, changed)                                                                                \
    F(u32, schema_version) F(u32, op_count) F(bytes, ops)
/* The COMMIT of a change of the data dictionary has this incarnation, which no SQL daemon gets, and
 * the txn_number 0. */
#define RECORD_DICTIONARY_INCARNATION UINT32_MAX
/* PREPARE holds this shard's part of a transaction that spans several shards. timestamp is this
 * shard's proposal for the commit timestamp (T3). In the first shard's record, participants lists
 * all shards as ascending u16 values. It is empty in the others. A shard in which the transaction
 * only holds locks also logs a PREPARE (X6). */
#define RECORD_PREPARE_FIELDS(F)                                                                   \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u64, timestamp)                                                                              \
    F(u64, floor)                                                                                  \
    F(u16, first_shard)                                                                            \
    F(u32, schema_version)                                                                         \
    F(bytes, participants) F(u32, op_count) F(bytes, ops)
/* COMPLETE holds the outcome of a prepared transaction: its commit timestamp, or 0 if it aborted.
 */
#define RECORD_COMPLETE_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u64, timestamp)
/* ABORT_MARKER aborts a transaction that has no PREPARE in this shard. The shard then refuses a
 * PREPARE that arrives late (X4). */
#define RECORD_ABORT_MARKER_FIELDS(F) F(u32, incarnation) F(u64, txn_number)
/* SCHEMA changes a table. schema_change is an enum schema_change (wire/meta.h), and definition is
 * encoded as in row/table/table.h. */
#define RECORD_SCHEMA_FIELDS(F)                                                                    \
    F(u8, schema_change) F(u32, table_id) F(u32, version) F(u16, index_id) F(bytes, definition)
/* LOW_WATERMARK records below which transaction number the outcomes of one SQL daemon may be
 * forgotten (X5). exceptions lists those that must stay, as ascending u64 values. ENDED records
 * that the controller has ended that incarnation (one run) of a SQL daemon. */
#define RECORD_LOW_WATERMARK_FIELDS(F)                                                             \
    F(u32, incarnation) F(u64, low_watermark) F(bytes, exceptions)
#define RECORD_ENDED_FIELDS(F) F(u32, incarnation) F(u8, is_forgotten)
/* TERM is the first record of a new primary, and names that primary by node and incarnation. The
 * primary writes 0 in `counter` and `fence`, because it fetches the snapshot counter and the fence
 * (the count of failovers) from the system shard only after this record is confirmed (T9). */
#define RECORD_TERM_FIELDS(F) F(u16, node) F(u32, incarnation) F(u64, counter) F(u64, fence)
/* COUNTER lets the system shard hand out snapshots below reserved_below (T1). fence_count is the
 * count of failovers that snapshots carry (T9). */
#define RECORD_COUNTER_FIELDS(F) F(u64, reserved_below) F(u64, fence_count)
/* SEQUENCE lets the system shard hand out the table's AUTO_INCREMENT values below next_value (X11).
 * From FORMAT_LEVEL_0_12 on, it may also lower that limit. */
#define RECORD_SEQUENCE_FIELDS(F) F(u32, table_id) F(u64, next_value)
/* NAMED_LOCK records in the system shard that the session `owner` of a SQL daemon now holds a
 * GET_LOCK() lock (X14). Incarnation 0 releases the lock. */
#define RECORD_NAMED_LOCK_FIELDS(F) F(u32, incarnation) F(u64, owner) F(bytes, name)
/* DURABILITY sets the shard's durability mode (enum durability in wire/configuration.h) for the
 * following records (R7). */
#define RECORD_DURABILITY_FIELDS(F) F(u8, durability)
/* REVISION records the revision of the cluster configuration that the node serves (R6).
 * configuration is encoded as in wire/configuration.h and may be empty. */
#define RECORD_REVISION_FIELDS(F) F(u64, revision) F(bytes, configuration)
/* IDENTITY records whose directory this is, and the incarnation that is about to serve from it
 * (N4). `nonce` is the registration nonce of that process. */
#define RECORD_IDENTITY_FIELDS(F) F(u64, cluster_id) F(u16, node) F(u32, incarnation) F(u64, nonce)
/* The body of the record kinds that carry no data. One of them, EMPTY, only occupies a position. */
#define RECORD_NOTHING_FIELDS(F) F(u8, spare)
/* PART holds changes of a long transaction whose COMMIT or PREPARE follows later. first_position is
 * the position of the transaction's first PART, or 0 in that first PART itself. state is an enum
 * part_state. */
#define RECORD_PART_FIELDS(F) F(u64, first_position) F(u8, state) F(u32, op_count) F(bytes, ops)
enum part_state {
    PART_MORE,
    PART_LAST, /* the next record is the transaction's COMMIT or PREPARE */
    PART_VOID, /* the transaction ended without COMMIT or PREPARE */
    /* No further changes follow, and the primary waits until its backups have restored the
     * transaction (L14). It needs FORMAT_LEVEL_0_11. */
    PART_SEAL,
};
/* HAND_OVER holds the bytes from `offset` on of a primary's open transactions, for the successor
 * with this node and incarnation (storage/txn/carry.h). state is an enum part_state. A record with
 * PART_VOID has no other contents, and cancels the hand-over (E2). */
#define RECORD_HAND_OVER_FIELDS(F)                                                                 \
    F(u16, node) F(u32, incarnation) F(u8, state) F(u64, offset) F(bytes, part)
/* RANGES_RELEASED ends the range locks that the shard has inherited with this ownership version
 * (E6). */
#define RECORD_RANGES_RELEASED_FIELDS(F) F(u32, ownership_version)
/* IMPORT holds row versions (struct record_row) that another shard has sent for a move (E4). */
#define RECORD_IMPORT_FIELDS(F) F(bytes, rows)
/* BULK_ROWS holds the inserts of a BULK request (struct pack_op), and BULK_END stands for the last
 * request of that table (L12). `load_id` is not 0 if the stream nodes must keep the rows (S11). */
#define RECORD_BULK_ROWS_FIELDS(F)                                                                 \
    F(u32, table_id) F(u64, number) F(bytes, ops) F(u32, load_id, FORMAT_LEVEL_0_12)
#define RECORD_BULK_END_FIELDS(F) F(u32, table_id) F(u64, number)
/* MOVE is a step of a move of buckets (E5). `peer` is the other shard, and `buckets` are those
 * that the step concerns. `owned` and ownership_version describe the shard after the step. The
 * remaining fields are those of the message CESSION, in the steps that need them. */
#define RECORD_MOVE_FIELDS(F)                                                                      \
    F(u8, step)                                                                                    \
    F(u16, peer)                                                                                   \
    F(bytes, buckets)                                                                              \
    F(u32, ownership_version)                                                                      \
    F(bytes, owned)                                                                                \
    F(u64, round)                                                                                  \
    F(u64, ready_position)                                                                         \
    F(u64, max_commit_timestamp) F(u64, history_start) F(bytes, ranges)
enum record_move_step {
    MOVE_STEP_BEGIN = 1,   /* The target begins to import the buckets. */
    MOVE_STEP_READY = 2,   /* It promises to keep them until the source has decided `round`. */
    MOVE_STEP_RESUME = 3,  /* The source has given that round up, and the import goes on. */
    MOVE_STEP_OWN = 4,     /* The target owns the buckets. */
    MOVE_STEP_ABANDON = 5, /* The import has ended, and the buckets' rows are to be purged. */
    MOVE_STEP_CEDE = 6,    /* The source gives the buckets to the target. */
    MOVE_STEP_SETTLE = 7,  /* The target has taken them, so the source may forget its CEDE. */
    MOVE_STEP_ASSIGN = 8,  /* The shard owns just these buckets, after a lossy recovery (R9). */
};
/* BINLOG tells the stream nodes of the binlog `binlog_id` what the following records mean
 * (wire/log_feed.h). wall_us counts microseconds since 1970, and is 0 outside the system shard. */
#define RECORD_BINLOG_FIELDS(F)                                                                    \
    F(u64, binlog_id)                                                                              \
    F(u8, step)                                                                                    \
    F(u64, timestamp) F(u64, wall_us)
enum record_binlog_step {
    BINLOG_STEP_ON = 1,    /* Transactions that begin to log from here on have before-images. */
    BINLOG_STEP_READY = 2, /* All earlier ones have ended, and none above `timestamp`. */
    BINLOG_STEP_CLOCK = 3, /* The snapshot counter has reached `timestamp` at wall_us. */
    BINLOG_STEP_OFF = 4,   /* The shard no longer serves this binlog. */
};
/* A RESET record voids all earlier records and rows of its shard, because a full copy from the
 * primary replaces them. RESET records are numbered within one redo log, so that a checkpoint can
 * name the last one that it includes. */
#define RECORD_RESET_FIELDS(F) F(u64, number)

/* The local records (RECORD-1) refer to the position in their header:
 *   - CONFIRMED: the shard's records up to the position are confirmed and applied (R3).
 *   - CUT: the shard's records above the position are void, because the log was truncated (R4).
 *   - RESET: all earlier records and all rows of the shard are void. A full copy as of the position
 *     begins, and the next record has position + 1.
 *   - OPENED: the store has finished recovery, and the log continues here.
 * In CUT and RESET, the header's term is that of the last valid record. */

/* PAST changes the history, and is synced (H1). It adds `points` and `changes` (wire/past.h),
 * and then removes the points and the changes that `removed` and `forgotten` name as u64. A change
 * also goes with either of its points. `serial` rises with each of these records. If `erases` is 1,
 * the stores then remove from their files all that the remaining points do not need. */
#define RECORD_PAST_FIELDS(F)                                                                      \
    F(u64, serial)                                                                                 \
    F(bytes, points) F(bytes, changes) F(bytes, removed) F(bytes, forgotten) F(u8, erases)

/* Lists each record kind as (number, NAME, member of struct record, FIELDS). The numbers are stored
 * on disk, so they must never change or be reused. */
#define RECORD_LIST(R)                                                                             \
    R(1, COMMIT, commit, RECORD_COMMIT_FIELDS)                                                     \
    R(2, PREPARE, prepare, RECORD_PREPARE_FIELDS)                                                  \
    R(3, COMPLETE, complete, RECORD_COMPLETE_FIELDS)                                               \
    R(4, ABORT_MARKER, abort_marker, RECORD_ABORT_MARKER_FIELDS)                                   \
    R(5, SCHEMA, schema, RECORD_SCHEMA_FIELDS)                                                     \
    R(6, LOW_WATERMARK, low_watermark, RECORD_LOW_WATERMARK_FIELDS)                                \
    R(7, ENDED, ended, RECORD_ENDED_FIELDS)                                                        \
    R(8, TERM, term_begin, RECORD_TERM_FIELDS)                                                     \
    R(9, COUNTER, counter, RECORD_COUNTER_FIELDS)                                                  \
    R(10, SEQUENCE, sequence, RECORD_SEQUENCE_FIELDS)                                              \
    R(11, DURABILITY, durability, RECORD_DURABILITY_FIELDS)                                        \
    R(12, REVISION, revision, RECORD_REVISION_FIELDS)                                              \
    R(13, EMPTY, empty, RECORD_NOTHING_FIELDS)                                                     \
    R(14, PART, part, RECORD_PART_FIELDS)                                                          \
    R(16, NAMED_LOCK, named_lock, RECORD_NAMED_LOCK_FIELDS)                                        \
    R(20, IDENTITY, identity, RECORD_IDENTITY_FIELDS)                                              \
    R(24, HAND_OVER, hand_over, RECORD_HAND_OVER_FIELDS)                                           \
    R(30, RANGES_RELEASED, ranges_released, RECORD_RANGES_RELEASED_FIELDS)                         \
    R(25, IMPORT, import, RECORD_IMPORT_FIELDS)                                                    \
    R(26, MOVE, move, RECORD_MOVE_FIELDS)                                                          \
    R(31, BINLOG, binlog, RECORD_BINLOG_FIELDS)                                                    \
    R(32, BULK_ROWS, bulk_rows, RECORD_BULK_ROWS_FIELDS)                                           \
    R(33, BULK_END, bulk_end, RECORD_BULK_END_FIELDS)                                              \
    R(34, PAST, past, RECORD_PAST_FIELDS)                                                          \
    R(64, CONFIRMED, confirmed, RECORD_NOTHING_FIELDS)                                             \
    R(65, CUT, cut, RECORD_NOTHING_FIELDS)                                                         \
    R(66, RESET, reset, RECORD_RESET_FIELDS)                                                       \
    R(67, OPENED, opened, RECORD_NOTHING_FIELDS)

#define RECORD_ENUM(number, NAME, name, FIELDS) RECORD_##NAME = (number),
enum record_kind { RECORD_LIST(RECORD_ENUM) };
#undef RECORD_ENUM

MESSAGE_STRUCT(record_commit, RECORD_COMMIT_FIELDS)
MESSAGE_STRUCT(record_prepare, RECORD_PREPARE_FIELDS)
MESSAGE_STRUCT(record_complete, RECORD_COMPLETE_FIELDS)
MESSAGE_STRUCT(record_abort_marker, RECORD_ABORT_MARKER_FIELDS)
MESSAGE_STRUCT(record_schema, RECORD_SCHEMA_FIELDS)
MESSAGE_STRUCT(record_low_watermark, RECORD_LOW_WATERMARK_FIELDS)
MESSAGE_STRUCT(record_ended, RECORD_ENDED_FIELDS)
MESSAGE_STRUCT(record_term_begin, RECORD_TERM_FIELDS)
MESSAGE_STRUCT(record_past, RECORD_PAST_FIELDS)
MESSAGE_STRUCT(record_counter, RECORD_COUNTER_FIELDS)
MESSAGE_STRUCT(record_sequence, RECORD_SEQUENCE_FIELDS)
MESSAGE_STRUCT(record_named_lock, RECORD_NAMED_LOCK_FIELDS)
MESSAGE_STRUCT(record_durability, RECORD_DURABILITY_FIELDS)
MESSAGE_STRUCT(record_revision, RECORD_REVISION_FIELDS)
MESSAGE_STRUCT(record_identity, RECORD_IDENTITY_FIELDS)
MESSAGE_STRUCT(record_ranges_released, RECORD_RANGES_RELEASED_FIELDS)
MESSAGE_STRUCT(record_empty, RECORD_NOTHING_FIELDS)
MESSAGE_STRUCT(record_part, RECORD_PART_FIELDS)
MESSAGE_STRUCT(record_hand_over, RECORD_HAND_OVER_FIELDS)
MESSAGE_STRUCT(record_import, RECORD_IMPORT_FIELDS)
MESSAGE_STRUCT(record_move, RECORD_MOVE_FIELDS)
MESSAGE_STRUCT(record_binlog, RECORD_BINLOG_FIELDS)
MESSAGE_STRUCT(record_bulk_rows, RECORD_BULK_ROWS_FIELDS)
MESSAGE_STRUCT(record_bulk_end, RECORD_BULK_END_FIELDS)
MESSAGE_STRUCT(record_confirmed, RECORD_NOTHING_FIELDS)
MESSAGE_STRUCT(record_cut, RECORD_NOTHING_FIELDS)
MESSAGE_STRUCT(record_reset, RECORD_RESET_FIELDS)
MESSAGE_STRUCT(record_opened, RECORD_NOTHING_FIELDS)

#define RECORD_UNION(number, NAME, name, FIELDS) struct record_##name name;
struct record {
    uint8_t kind; /* enum record_kind */
    uint16_t shard;
    uint32_t term;
    uint64_t position;
    union {
        RECORD_LIST(RECORD_UNION)
    };
};
#undef RECORD_UNION

static inline bool record_is_local(const struct record *record) {
    return record->kind >= RECORD_LOCAL_FIRST;
}

/* Returns the encoded size of the record in bytes, including its header. */
size_t record_size(const struct record *record);
/* Appends the encoded record to `buffer` and returns its bytes, which are valid until the buffer
 * grows. The record must be one that record_decode accepts: at most RECORD_BYTES_MAX long, and with
 * a nonzero term and position unless it is a local record. */
struct slice record_append(struct buffer *buffer, const struct record *record);
/* Encodes the record into `writer`, which must have room for record_size bytes. */
void record_encode(struct writer *writer, const struct record *record);

/* Returns the size that the first record of `stream` declares, without verifying its checksum.
 * Returns 0 if the stream has fewer than 4 bytes or the size is out of range. */
size_t record_frame(struct slice stream);
/* Decodes and fully validates exactly one record from untrusted bytes. The slices in record_out
 * point into `bytes`. Returns CORRUPT for a bad checksum, an unknown kind or format, missing or
 * extra bytes, or a malformed list. */
MUST_USE enum status record_decode(struct slice bytes, struct record *record_out);
/* Removes the first record from `stream` and decodes it. Returns OK, END if the stream is empty, or
 * CORRUPT. If bytes_out is not NULL, it gets the encoded record. */
MUST_USE enum status record_next(struct slice *stream, struct slice *bytes_out,
                                 struct record *record_out);

/* ---- operations ----
 *
 * COMMIT, PREPARE and PART records list a transaction's row changes in order. A PREPARE also lists
 * the other locks that the transaction holds.
 *
 *     op: | u32 table id | u8 kind | varint size, primary key bytes | varint size, row bytes |
 */
enum record_op_kind {
    RECORD_OP_PUT = 1,    /* inserts `row`, or replaces the row of this key */
    RECORD_OP_DELETE = 2, /* deletes the row of this key; `row` is empty */
    /* The transaction holds a shared (SHARE) or exclusive (LOCK) lock on a row that it did not
     * change (X6). `key` is the lock's name, the 8-byte hash_bytes of the primary key. `row` is
     * empty. */
    RECORD_OP_SHARE = 3,
    RECORD_OP_LOCK = 4,
    /* The transaction holds a lock on a range of an index (X12). `row` is the key at which the
     * range ends. The sides are values of enum ordered_side, and `key` is:
     *     | u32 index id | u8 side of the start | u8 side of the end | start key |
     */
    RECORD_OP_RANGE = 5,
    /* Marks the transaction as the XA branch named `key` (X13). It is the first operation in the
     * PREPARE record itself. The table id is 0, and `row` is the branch's owner or empty. */
    RECORD_OP_BRANCH = 6,
    /* Like RECORD_OP_RANGE, but the range also stands for shared locks on the rows in it. */
    RECORD_OP_SHARED_RANGE = 7,
    /* `row` is the committed row that the next operation replaces or deletes, and `key` is empty
     * (S3). That operation may be the first of the next PART record. If the row is a stub, its
     * parts precede it as operations of this kind, with their keys. Replicas skip them all. */
    RECORD_OP_BEFORE = 8,
    /* `row` is the next piece of the transaction's annotation (wire/annotation.h), and `key` is
     * empty. The pieces precede all writes and locks. Replicas skip them. */
    RECORD_OP_ANNOTATION = 9,
    /* Like RECORD_OP_SHARED_RANGE, for exclusive locks. It needs FORMAT_LEVEL_0_10. */
    RECORD_OP_EXCLUSIVE_RANGE = 10,
};
#define RECORD_RANGE_HEAD_BYTES 6
#define RECORD_RANGE_SIDE_MAX   2
struct record_op {
    uint32_t table_id;
    uint8_t kind;          /* enum record_op_kind */
    struct slice key, row; /* encoded as in row/format/key.h and row/format/row.h */
};

/* Returns whether the operation changes no row, as is the case for locks and XA branch names. */
static inline bool record_op_is_lock(const struct record_op *op) {
    return (op->kind >= RECORD_OP_SHARE && op->kind <= RECORD_OP_SHARED_RANGE) ||
           op->kind == RECORD_OP_EXCLUSIVE_RANGE;
}
static inline bool record_op_is_range(const struct record_op *op) {
    return op->kind == RECORD_OP_RANGE || op->kind == RECORD_OP_SHARED_RANGE ||
           op->kind == RECORD_OP_EXCLUSIVE_RANGE;
}
size_t record_op_size(const struct record_op *op);
void record_op_append(struct buffer *ops, const struct record_op *op);
/* Returns whether untrusted bytes are a valid list of so many operations. */
bool record_ops_are_whole(struct slice ops, uint32_t op_count);
/* Reads the next operation, or returns false at the end. The list must be valid, so it must come
 * from a decoded record or from record_op_append.
 *     struct reader ops = reader_of(record.commit.ops);
 *     while (record_op_next(&ops, &op)) ...
 */
bool record_op_next(struct reader *ops, struct record_op *op_out);

/* ---- imported rows ----
 *
 * An IMPORT record lists committed versions, each with its own commit timestamp. The versions of
 * one row are in the order of their commits.
 *
 *     row: | u32 table id | varint timestamp | varint size, primary key | varint size, row bytes |
 */
struct record_row {
    uint32_t table_id;
    uint64_t timestamp;
    struct slice key, row; /* `row` is empty if this version deletes the row. */
};

size_t record_row_size(const struct record_row *row);
void record_row_append(struct buffer *rows, const struct record_row *row);
/* Reads the next row. Returns false at the end of the list, and also for malformed bytes, in which
 * case it fails the reader. */
bool record_row_next(struct reader *rows, struct record_row *row_out);

static_assert(RECORD_BYTES_MAX < MESSAGE_BYTES_MAX, "a record fits in one APPEND");

#endif
