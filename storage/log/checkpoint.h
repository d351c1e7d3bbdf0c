/* storage/log/checkpoint.h: fuzzy checkpoints, and the items in which a shard's state is
 * serialized.
 *
 * A checkpoint names the sorted files that hold each shard's rows, and has all other state of the
 * shard. The files may be newer than that state (D4). Replaying the redo log from start_lsn brings
 * both to the same moment. The same items describe a shard to a learner, which is a replica that is
 * catching up. storage/log/README.md has the design.
 *
 *   item: | u8 kind | varint size of the body | body |
 *
 * The items of a shard stand between its ITEM_SHARD and its ITEM_SHARD_END. TERM items
 * come in ascending order. COPY messages contain no HEAD, FLOOR or
 * TAIL. Their first part holds SHARD and their last part holds SHARD_END.
 */
#ifndef STORAGE_LOG_CHECKPOINT_H
#define STORAGE_LOG_CHECKPOINT_H

#include "storage/log/redo.h"

struct json_builder;
struct lsm;
struct lsm_manifest;

/* HEAD is the first item of a checkpoint file and TAIL is the last. Log replay begins at start_lsn
 * and must reach at least end_lsn. */
#define ITEM_HEAD_FIELDS(F) F(u8, format) F(u64, number) F(u64, start_lsn)
#define ITEM_TAIL_FIELDS(F) F(u64, end_lsn) F(u32, block_count)
/* A FLOOR item tells recovery where the log replay of one shard begins: at the first batch at or
 * after `lsn`. A RESET record voids all earlier records of its shard, because a full copy replaced
 * them. reset_number identifies the shard's last RESET before the checkpoint began. reset_follows
 * identifies the batch that holds it, by the LSN at which the preceding batch ended. Both are 0 if
 * there is no RESET. Recovery skips the shard's records in that batch up to the RESET. term and
 * position are set only for shard 0 (the store's own records), which has no SHARD item, and
 * describe its last record. */
#define ITEM_FLOOR_FIELDS(F)                                                                       \
    F(u16, shard)                                                                                  \
    F(u64, lsn) F(u64, reset_number) F(u64, reset_follows) F(u32, term) F(u64, position)
/* SHARD begins the items of a shard. term and position belong to the last record that was applied
 * when the scan began. */
#define ITEM_SHARD_FIELDS(F) F(u16, shard) F(u32, term) F(u64, position) F(u8, durability)
/* SHARD_END ends the items of a shard, and describes the moment of its manifest. No table or file
 * has a change after `position`, or a timestamp above `decided`. history is the oldest readable
 * snapshot (V1), and space_end is above the ids of all key spaces. */
#define ITEM_SHARD_END_FIELDS(F)                                                                   \
    F(u16, shard) F(u64, position) F(u64, decided) F(u64, history) F(u64, space_end)
/* PAST has the system shard's history in the form of a PAST record, in several items. The ids of
 * later changes begin at next_id. `erased` is the serial of the last record that erases, or 0. */
#define ITEM_PAST_FIELDS(F)                                                                        \
    F(u64, serial) F(u64, next_id) F(bytes, points) F(bytes, changes) F(u64, erased)
/* PAST_LIMITS precedes SHARD_END, and tells which restore points the files may lack (H2). Without
 * it, they may lack all that are older than their rows. `erased` is the last erasure that the
 * store has finished. */
#define ITEM_PAST_LIMITS_FIELDS(F)                                                                 \
    F(u64, serial) F(u64, moved_below) F(u64, repaired_below) F(u64, erased)
/* TABLE holds a table definition in the encoding of row/table/table.h, the result of fragment_save,
 * the versions that requests may use, and the progress of backfills (struct shard_table). */
#define ITEM_TABLE_FIELDS(F)                                                                       \
    F(u32, table_id)                                                                               \
    F(u32, version)                                                                                \
    F(u32, previous)                                                                               \
    F(u32, columns_version)                                                                        \
    F(bytes, definition)                                                                           \
    F(bytes, fragment) F(u64, backfills_begun) F(u32, backfill_index_id) F(bytes, backfill_resume)
/* FILE is one sorted file of the shard's manifest (storage/lsm/manifest.h). After the last shard,
 * it is a file of the previous checkpoint (CHECKPOINT-6). */
#define ITEM_FILE_FIELDS(F) F(u64, number) F(u64, size) F(u64, fingerprint) F(bytes, description)
/* PREPARED holds the whole PREPARE record of a transaction whose outcome is not known yet. */
#define ITEM_PREPARED_FIELDS(F) F(bytes, record)
/* PART holds writes that a large, still undecided transaction has logged ahead of its commit. The
 * parts of a prepared transaction precede its PREPARED item. */
#define ITEM_PART_FIELDS(F) F(bytes, record)
/* CHAIN replaces the PART items of a transaction whose parts are in a key space of the sorted files
 * (L10). `first` and `last` are the positions of the first and the latest part. */
#define ITEM_CHAIN_FIELDS(F)                                                                       \
    F(u64, first) F(u64, last) F(u64, space) F(u32, part_count) F(u8, is_closed)
/* An OUTCOME item holds a transaction's outcome that another shard may still ask for (X5).
 * Timestamp 0 means that the transaction aborted. position is the log position of the record that
 * logged the outcome. */
#define ITEM_OUTCOME_FIELDS(F)                                                                     \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u64, timestamp) F(u64, position) F(u32, matched) F(u32, changed)
#define ITEM_LOW_WATERMARK_FIELDS(F) F(u32, incarnation) F(u64, low_watermark) F(bytes, exceptions)
#define ITEM_ENDED_FIELDS(F)         F(u32, incarnation) F(u8, is_forgotten)
/* TERM is one entry of the shard's term history. first_position is the position of the TERM record
 * that began the term. */
#define ITEM_TERM_FIELDS(F)       F(u32, term) F(u64, first_position)
#define ITEM_COUNTER_FIELDS(F)    F(u64, reserved_below) F(u64, fence_count)
#define ITEM_SEQUENCE_FIELDS(F)   F(u32, table_id) F(u64, next_value)
#define ITEM_NAMED_LOCK_FIELDS(F) F(u32, incarnation) F(u64, owner) F(bytes, name)
/* INHERITED_RANGES holds the range locks that came from the shard `source` with some buckets, and
 * are not released yet (storage/txn/inherited_range.h). */
#define ITEM_INHERITED_RANGES_FIELDS(F)                                                            \
    F(u32, ownership_version) F(u16, source) F(bytes, buckets) F(bytes, ranges)
/* MOVE holds a shard's bucket ownership and unfinished moves (storage/move/ledger.c), if it has
 * ever taken part in one. `cession` is the record that gave buckets away, until it is
 * acknowledged. */
#define ITEM_MOVE_FIELDS(F)                                                                        \
    F(u32, ownership_version)                                                                      \
    F(bytes, owned)                                                                                \
    F(bytes, stale)                                                                                \
    F(u16, source)                                                                                 \
    F(bytes, importing) F(u64, ready_round) F(bytes, ready) F(bytes, cession)
/* BINLOG holds a shard's binlog state (storage/state/binlog.h). It is absent if that is off. */
#define ITEM_BINLOG_FIELDS(F)                                                                      \
    F(u64, binlog_id)                                                                              \
    F(u64, on_position) F(u8, is_ready)
/* A REVISION item records the revision of the cluster configuration that the node serves, like the
 * REVISION log record. It belongs to the store and not to a shard, so it stands outside every pair
 * of SHARD and SHARD_END items. */
#define ITEM_REVISION_FIELDS(F) F(u64, revision) F(bytes, configuration)
/* An IDENTITY item names the cluster, node and daemon run that the files belong to. */
#define ITEM_IDENTITY_FIELDS(F) RECORD_IDENTITY_FIELDS(F)

/* Lists each item kind as (number, NAME, member of struct item, FIELDS). The numbers are stored on
 * disk, so they must never change or be reused. */
#define ITEM_LIST(I)                                                                               \
    I(1, HEAD, head, ITEM_HEAD_FIELDS)                                                             \
    I(2, TAIL, tail, ITEM_TAIL_FIELDS)                                                             \
    I(3, SHARD, shard, ITEM_SHARD_FIELDS)                                                          \
    I(4, SHARD_END, shard_end, ITEM_SHARD_END_FIELDS)                                              \
    I(5, TABLE, table, ITEM_TABLE_FIELDS)                                                          \
    I(18, FILE, file, ITEM_FILE_FIELDS)                                                            \
    I(7, PREPARED, prepared, ITEM_PREPARED_FIELDS)                                                 \
    I(8, OUTCOME, outcome, ITEM_OUTCOME_FIELDS)                                                    \
    I(9, LOW_WATERMARK, low_watermark, ITEM_LOW_WATERMARK_FIELDS)                                  \
    I(10, ENDED, ended, ITEM_ENDED_FIELDS)                                                         \
    I(11, TERM, term, ITEM_TERM_FIELDS)                                                            \
    I(12, COUNTER, counter, ITEM_COUNTER_FIELDS)                                                   \
    I(13, SEQUENCE, sequence, ITEM_SEQUENCE_FIELDS)                                                \
    I(14, REVISION, revision, ITEM_REVISION_FIELDS)                                                \
    I(15, FLOOR, floor, ITEM_FLOOR_FIELDS)                                                         \
    I(16, PART, part, ITEM_PART_FIELDS)                                                            \
    I(32, CHAIN, chain, ITEM_CHAIN_FIELDS)                                                         \
    I(30, INHERITED_RANGES, inherited_ranges, ITEM_INHERITED_RANGES_FIELDS)                        \
    I(17, NAMED_LOCK, named_lock, ITEM_NAMED_LOCK_FIELDS)                                          \
    I(25, MOVE, move, ITEM_MOVE_FIELDS)                                                            \
    I(31, BINLOG, binlog, ITEM_BINLOG_FIELDS)                                                      \
    I(33, PAST, past, ITEM_PAST_FIELDS)                                                            \
    I(34, PAST_LIMITS, past_limits, ITEM_PAST_LIMITS_FIELDS)                                       \
    I(20, IDENTITY, identity, ITEM_IDENTITY_FIELDS)

#define ITEM_ENUM(number, NAME, name, FIELDS) ITEM_##NAME = (number),
enum item_kind { ITEM_LIST(ITEM_ENUM) };
#undef ITEM_ENUM
MESSAGE_STRUCT(item_head, ITEM_HEAD_FIELDS)
MESSAGE_STRUCT(item_tail, ITEM_TAIL_FIELDS)
MESSAGE_STRUCT(item_shard, ITEM_SHARD_FIELDS)
MESSAGE_STRUCT(item_shard_end, ITEM_SHARD_END_FIELDS)
MESSAGE_STRUCT(item_table, ITEM_TABLE_FIELDS)
MESSAGE_STRUCT(item_file, ITEM_FILE_FIELDS)
MESSAGE_STRUCT(item_prepared, ITEM_PREPARED_FIELDS)
MESSAGE_STRUCT(item_inherited_ranges, ITEM_INHERITED_RANGES_FIELDS)
MESSAGE_STRUCT(item_outcome, ITEM_OUTCOME_FIELDS)
MESSAGE_STRUCT(item_low_watermark, ITEM_LOW_WATERMARK_FIELDS)
MESSAGE_STRUCT(item_ended, ITEM_ENDED_FIELDS)
MESSAGE_STRUCT(item_term, ITEM_TERM_FIELDS)
MESSAGE_STRUCT(item_past, ITEM_PAST_FIELDS)
MESSAGE_STRUCT(item_past_limits, ITEM_PAST_LIMITS_FIELDS)
MESSAGE_STRUCT(item_counter, ITEM_COUNTER_FIELDS)
MESSAGE_STRUCT(item_named_lock, ITEM_NAMED_LOCK_FIELDS)
MESSAGE_STRUCT(item_move, ITEM_MOVE_FIELDS)
MESSAGE_STRUCT(item_binlog, ITEM_BINLOG_FIELDS)
MESSAGE_STRUCT(item_sequence, ITEM_SEQUENCE_FIELDS)
MESSAGE_STRUCT(item_identity, ITEM_IDENTITY_FIELDS)
MESSAGE_STRUCT(item_revision, ITEM_REVISION_FIELDS)
MESSAGE_STRUCT(item_floor, ITEM_FLOOR_FIELDS)
MESSAGE_STRUCT(item_part, ITEM_PART_FIELDS)
MESSAGE_STRUCT(item_chain, ITEM_CHAIN_FIELDS)

#define ITEM_UNION(number, NAME, name, FIELDS) struct item_##name name;
struct item {
    uint8_t kind; /* enum item_kind */
    union {
        ITEM_LIST(ITEM_UNION)
    };
};
#undef ITEM_UNION

void item_append(struct buffer *items, const struct item *item);
/* Removes the first item from `items` and decodes it. Returns OK, END if no item is left, or
 * CORRUPT if the bytes are malformed. The slices in item_out point into the input. */
MUST_USE enum status item_next(struct slice *items, struct item *item_out);
/* These convert between a manifest's files and FILE items. The status is lsm_manifest_add's. */
void item_append_file(struct buffer *items, const struct lsm_manifest *manifest, uint32_t index);
MUST_USE enum status item_claim_file(const struct item_file *item, struct lsm_manifest *manifest);

/* ---- writing a checkpoint ---- */

#define CHECKPOINT_BLOCK_BYTES (64 * KIB) /* item bytes per block, before compression */
#define CHECKPOINT_BLOCKS_MAX  16         /* block writes in flight */
/* The file is synced each time that this many blocks' worth of bytes were written. */
#define CHECKPOINT_SYNC_BLOCKS 4

/* Supplies the items of a checkpoint. The caller of checkpoint_begin starts the scan that `next`
 * continues. */
struct checkpoint_source {
    void *context;
    /* Appends whole items until `items` holds `bytes` bytes, or a step's work is done. Returns OK
     * if more items will follow, even if it appended none, and END after the last. NOT_CACHED means
     * that the source waits, and will cause a deadline event when it can go on. */
    enum status (*next)(void *context, struct buffer *items, size_t bytes);
};

struct checkpoint;

struct checkpoint_options {
    struct redo *redo;           /* must outlive the checkpoint writer */
    struct chunk_source *source; /* supplies the memory for blocks */
    uint32_t block_bytes;        /* 0: CHECKPOINT_BLOCK_BYTES */
    uint64_t log_bytes_min;      /* the log between two checkpoints; 0: a segment */
    uint64_t retained_bytes_min; /* the log that stays for a returning replica in any case */
    struct lsm *lsm;             /* has the files that checkpoints name */
};
/* Creates an idle checkpoint writer in `arena`. Recovery later tells it which checkpoints are on
 * disk. */
struct checkpoint *checkpoint_open(struct arena *arena, const struct checkpoint_options *options);
void checkpoint_close(struct checkpoint *checkpoint);

/* Returns whether a checkpoint should begin: none is running, and the log has grown enough since
 * the last one began. */
bool checkpoint_is_due(const struct checkpoint *checkpoint);
/* Returns whether the running checkpoint has taken so long that the next one is due. */
bool checkpoint_is_late(const struct checkpoint *checkpoint);
/* Counts work that a restart would have to repeat like so many bytes of log. */
void checkpoint_note_unlogged(struct checkpoint *checkpoint, uint64_t bytes);
/* Takes over the complete manifest of a shard in the checkpoint that is being written or loaded. It
 * is released when that checkpoint is removed (L8). */
void checkpoint_pin(struct checkpoint *checkpoint, struct lsm_manifest *manifest);
bool checkpoint_is_running(const struct checkpoint *checkpoint);
/* Begins a checkpoint even if none is due. No other checkpoint may be running. `source` is copied.
 * When the scan ends, the writer syncs the log, publishes the file, trims the log to the start of
 * the previous checkpoint, and removes older checkpoints. */
void checkpoint_begin(struct checkpoint *checkpoint, const struct checkpoint_source *source,
                      uint64_t now_us, struct effects *out);
/* Cancels the running checkpoint, if any, and removes its partial file. Call it after redo_reset
 * and when the set of shards changes. */
void checkpoint_abandon(struct checkpoint *checkpoint, struct effects *out);
/* Advances the checkpoint. Pass every EVENT_DISK_DONE that is tagged DISK_TAG_CHECKPOINT, and every
 * EVENT_DEADLINE. A deadline scans at most one block of items. */
void checkpoint_step(struct checkpoint *checkpoint, const struct event *event, struct effects *out);
/* Returns the time by which checkpoint_step must be called, or UINT64_MAX if there is no deadline.
 */
uint64_t checkpoint_deadline_us(const struct checkpoint *checkpoint);
/* Returns how many checkpoints have become durable since checkpoint_open. */
uint64_t checkpoint_published_count(const struct checkpoint *checkpoint);
/* Returns how many checkpoints were abandoned because the disk was full. */
uint64_t checkpoint_failed_count(const struct checkpoint *checkpoint);
void checkpoint_describe(const struct checkpoint *checkpoint, struct json_builder *json);

#endif
