/* tests/unit/storage/log_world.h: a test harness that runs the redo log, checkpoints and recovery
 * on a fake disk, and compares them with a model.
 *
 * Each shard has a few keys, and each record writes or deletes one. After a crash, the recovered
 * log must be a prefix of the model's history that includes every record reported as synced, and
 * the rows must match that prefix. If the crash lost a truncation, the history before that
 * truncation is also valid.
 */
#ifndef TESTS_UNIT_STORAGE_LOG_WORLD_H
#define TESTS_UNIT_STORAGE_LOG_WORLD_H

#include "storage/log/recovery.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/storage/fake_disk.h"
#include "tests/unit/storage/log_history.h"

#define WORLD_SHARDS    3
#define WORLD_OLD_MAX   64
#define WORLD_ROW_MAX   6000
#define WORLD_SHARD(at) ((uint16_t)(10 + (at)))

/* A shard's history before a truncation or reset that is not durable yet. */
struct world_old {
    struct world_history history;
    uint64_t synced, floor_lsn;
    bool is_whole;
};
struct world_shard {
    struct world_history history;
    struct world_row rows[WORLD_KEYS]; /* the rows at position `applied` */
    uint64_t applied, synced;
    uint64_t kept; /* the first position that a stream node has not released, or 0 */
    uint32_t term;
    /* False from the moment when a full copy replaces the shard's rows (a reset) until a checkpoint
     * has saved the new rows. */
    bool is_whole;
    uint64_t whole_after; /* the number of the first checkpoint begun after the reset, or 0 */
    struct world_old old[WORLD_OLD_MAX];
    uint32_t old_count;
};
/* The state of one shard, as rebuilt from the checkpoint items and log records that recovery has
 * delivered. */
struct world_recovered {
    bool is_known, is_whole;
    uint64_t confirmed;
    struct world_row rows[WORLD_KEYS];
    struct world_record *tail; /* the records after tail_base */
    uint64_t tail_base, tail_count, tail_capacity;
    uint32_t tail_term; /* the term of the record at tail_base */
};

struct log_world {
    struct random random;
    struct chunks chunks;
    struct arena node_arena, turn_arena;
    struct effects out;
    struct fake_disk *disk;
    struct redo *redo;
    struct checkpoint *checkpoint;
    struct recovery *recovery;
    struct world_shard shards[WORLD_SHARDS];
    struct world_recovered sunk[WORLD_SHARDS];
    uint64_t now_us, value_next;
    uint32_t segment_bytes;
    uint32_t block_bytes; /* the size of a checkpoint's blocks */
    /* If this is not 0, the shards keep that much log for a stream node. With UINT64_MAX, the world
     * checks that all kept records stay readable. */
    uint64_t kept_bytes_max;
    /* The cursor of the running checkpoint. */
    uint32_t scan_shard, scan_key;
    bool is_scan_in_shard;
    uint64_t scan_number, scans_begun;
    /* The store's own records, which belong to shard 0. */
    uint64_t revision, revision_position, revision_synced, sunk_revision;
    bool is_revision_scanned;
    /* The log reader, if one is open. */
    bool is_reading, is_read_asked;
    uint32_t reader, reader_shard;
    uint64_t reader_from;
    bool may_reader_be_lost;
    /* Event counts, with which a test checks that its run exercised something. */
    uint64_t append_count, checkpoint_count, cut_count, reset_count, read_count, crash_count;
    uint64_t old_recovered_count;
    char failure[256]; /* the first failure, or an empty string */
};

struct log_world *world_open(uint64_t seed, uint32_t segment_bytes);
void world_close(struct log_world *world);
/* Opens the log and the checkpoints on the current disk, and runs recovery to its end. */
enum recovery_outcome world_recover(struct log_world *world);
/* Compares the recovered state with the model, and makes the model continue from it. On a mismatch
 * it returns false and sets world->failure. */
bool world_verify(struct log_world *world);
/* Runs one turn of random appends, truncations, checkpoints and disk completions. */
void world_turn(struct log_world *world);
/* Completes disk operations, without new appends, until the log is idle. */
void world_settle(struct log_world *world);
/* These two discard all state in memory, as a power loss or a killed process would. */
void world_crash(struct log_world *world);
void world_kill(struct log_world *world);
/* Writes a whole checkpoint. */
void world_checkpoint(struct log_world *world);
/* These two start a checkpoint and advance it by one step. */
void world_checkpoint_begin(struct log_world *world);
void world_checkpoint_step(struct log_world *world);
/* Appends one record to the shard. Returns false if the redo buffer is full. */
bool world_append(struct log_world *world, uint32_t shard, uint32_t row_bytes);
uint64_t world_appended(const struct log_world *world, uint32_t shard);
/* Delivers one disk completion. Returns false if no operation was queued. */
bool world_disk_step(struct log_world *world);
/* Delivers a deadline event, whether or not one is due. */
void world_poke(struct log_world *world);
void world_flush(struct log_world *world);

#endif
