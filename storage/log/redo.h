/* storage/log/redo.h: the redo log, a write-ahead log with group commit.
 *
 * All shards of a store share one stream of records (D1), which is divided into segment files of
 * equal size. A log sequence number (LSN) is a byte offset in that stream and only increases. A
 * position, in contrast, numbers the records of one shard. storage/log/README.md has the design.
 *
 * After redo_open, recovery (recovery.h) reads the existing files and starts the log. The event
 * loop then calls:
 *
 *     redo_append   for each record; only copies the record into a buffer
 *     redo_flush    when no other work is ready, or at the end of the iteration; starts one write
 *     redo_step     for each event; the written and synced positions may have advanced afterwards
 *
 * The next batch fills while the previous one is being written, and redo_step flushes it when that
 * write completes (D2).
 *
 * Each shard has its own durability mode. A batch that holds a record of a shard in DURABILITY_SYNC
 * is written and synced in one operation. Other batches are written at once and synced within
 * REDO_SYNC_US. Records of the timestamp counter (T1) and of schema changes are always synced at
 * once.
 *
 * The name of a file is durable too, because the disk driver syncs the directory when a write
 * creates a file.
 */
#ifndef STORAGE_LOG_REDO_H
#define STORAGE_LOG_REDO_H

#include "wire/configuration.h"
#include "wire/record.h"
#include "wire/step.h"

struct json_builder;

/* The top byte of a disk operation's tag names the module that issued it. The store routes the
 * completion event to that module. */
enum disk_tag_owner {
    DISK_TAG_REDO = 1,
    DISK_TAG_CHECKPOINT = 2,
    DISK_TAG_RECOVERY = 3,
    DISK_TAG_SPACE = 4,
    DISK_TAG_LSM = 5,
    DISK_TAG_COPY_SEND = 6,
    DISK_TAG_COPY_FETCH = 7,
};
static inline uint8_t disk_tag_owner(uint64_t tag) { return (uint8_t)(tag >> 56); }
static inline uint64_t disk_tag(enum disk_tag_owner owner, uint64_t number) {
    return (uint64_t)owner << 56 | number;
}

#define REDO_SEGMENT_BYTES     (64 * MIB) /* default size of a segment file */
#define REDO_SEGMENT_BYTES_MIN (16 * KIB)
#define REDO_BUFFER_BYTES      (4 * MIB) /* redo_append returns BUSY at this buffer size */
#define REDO_SYNC_US           10000 /* longest time for which a written record stays unsynced */
/* After this much idle time, the log writes one more batch to record how far it is synced and
 * applied. */
#define REDO_QUIET_US    10000
#define REDO_SHARDS_MAX  (SHARDS_MAX + 1) /* includes shard 0, the store itself */
#define REDO_READERS_MAX (SHARDS_MAX * (GROUP_NODES_MAX - 1 + BINLOG_MEMBERS_MAX))
#define REDO_READ_BYTES  MIB /* usual size of a reader's disk read */

struct redo;

struct redo_options {
    uint32_t segment_bytes;      /* 0: REDO_SEGMENT_BYTES; a multiple of 4096 */
    uint64_t buffer_bytes;       /* 0: REDO_BUFFER_BYTES */
    uint64_t held_bytes;         /* a further limit for redo_held_bytes_max, or 0 */
    struct chunk_source *source; /* supplies the memory for buffers */
};

/* Creates the log in `arena`. Records may be appended only after recovery has started the log. */
struct redo *redo_open(struct arena *arena, const struct redo_options *options);
/* Frees the log's buffers. It writes and syncs nothing. */
void redo_close(struct redo *redo);

/* ---- appending ---- */

/* Registers a shard at position 0 in DURABILITY_SYNC, unless it is already registered. Returns BUSY
 * if the log has REDO_SHARDS_MAX shards. */
MUST_USE enum status redo_shard_add(struct redo *redo, uint16_t shard);
void redo_set_durability(struct redo *redo, uint16_t shard, enum durability durability);

/* Returns the size of the largest record that the log accepts: half a segment, and at most
 * RECORD_BYTES_MAX. Code that builds a record must stay within it. */
size_t redo_record_bytes_max(const struct redo *redo);
/* Returns whether redo_append would accept one more record of any legal size. Check this before
 * choosing a commit timestamp, and again for each further record. */
bool redo_has_room(const struct redo *redo);
/* Copies one encoded record into the buffer. The record must be valid, so untrusted bytes must pass
 * record_decode first. Its shard must be registered, its position must be redo_appended_position +
 * 1, and its term must not be lower than the last one. Returns BUSY if the buffer is full (retry
 * after a write completes), or TOO_LARGE if the record exceeds redo_record_bytes_max. */
MUST_USE enum status redo_append(struct redo *redo, struct slice record);

/* Reports that the shard's records up to `position` are confirmed by the replicas and applied to
 * the local rows (R3). The next batch stores this in a CONFIRMED record, which lets recovery apply
 * them. The replay of a later checkpoint may begin after them. A lower position than before is
 * ignored. */
void redo_applied(struct redo *redo, uint16_t shard, uint64_t position);
/* Reports that the rows may hold some changes of confirmed records up to `position`, although those
 * records are not fully applied. A checkpoint of these rows must wait until the log is durable up
 * to there. */
void redo_reached(struct redo *redo, uint16_t shard, uint64_t position);
/* Truncates the shard's log to `position`, whose record has `term` (R4). The next record must have
 * position + 1. Applied records must not be truncated. This works even when redo_append returns
 * BUSY, and returns BUSY only if the buffered batch has reached the size of a segment. */
MUST_USE enum status redo_cut(struct redo *redo, uint16_t shard, uint32_t term, uint64_t position);
/* Voids all of the shard's records, because a full copy as of (term, position) replaces them. The
 * shard is recoverable again only when a checkpoint that began after the end of the copy is
 * published, so the caller must confirm nothing before then. The caller must also abandon a running
 * checkpoint. Returns BUSY like redo_cut. */
MUST_USE enum status redo_reset(struct redo *redo, uint16_t shard, uint32_t term,
                                uint64_t position);

/* ---- writing ---- */

/* Starts writing the appended records, unless a write is in flight. Call it once in each iteration
 * of the event loop. */
void redo_flush(struct redo *redo, uint64_t now_us, struct effects *out);
/* While the log is held, a flush leaves new records in the buffer. They still go with earlier
 * records, and with a sync that was asked for. */
void redo_hold(struct redo *redo);
void redo_release(struct redo *redo);
/* Makes the next flush sync all records appended so far, regardless of the durability mode (R7,
 * T1). */
void redo_want_sync(struct redo *redo);
/* Starts a sync as soon as the shard's log is written up to `position`. Unlike with redo_want_sync,
 * the sync runs beside the writes, so it delays no record that only has to be written (D5). */
void redo_sync_early(struct redo *redo, uint16_t shard, uint64_t position);
/* Makes the next flush write and sync a batch even if there is no record, which tests the disk. */
void redo_want_probe(struct redo *redo);
/* The progress of the log's writes and syncs, from which the store tells that its disk stalls. */
struct redo_progress {
    bool is_waiting;                /* an operation is in flight */
    uint64_t done_count;            /* operations that have completed */
    uint64_t sync_count;            /* those among them that made a batch durable */
    uint64_t synced_at_us, sync_us; /* when the last sync ended, and how long it took */
};
struct redo_progress redo_progress(const struct redo *redo);
/* Advances the log and sets its next deadline in `out`. Pass every EVENT_DISK_DONE that is tagged
 * DISK_TAG_REDO, and every EVENT_DEADLINE. */
void redo_step(struct redo *redo, const struct event *event, struct effects *out);

/* Returns the time by which redo_step must be called, or UINT64_MAX if there is no deadline. The
 * store must ask after every event, because each deadline replaces the previous one (STEP-3). */
uint64_t redo_deadline_us(const struct redo *redo);

/* These return the position or term of the shard's last appended record, and the position of its
 * last synced record. They return 0 for an unknown shard. */
uint64_t redo_appended_position(const struct redo *redo, uint16_t shard);
uint32_t redo_appended_term(const struct redo *redo, uint16_t shard);
uint64_t redo_synced_position(const struct redo *redo, uint16_t shard);
/* Returns the position up to which the shard's records are as durable as its mode requires: synced
 * in DURABILITY_SYNC, and otherwise written. */
uint64_t redo_kept_position(const struct redo *redo, uint16_t shard);
uint64_t redo_applied_position(const struct redo *redo, uint16_t shard);
/* These return the LSN at which the next batch begins, and the LSNs below which everything is
 * written and synced. Written and synced positions advance only when these LSNs do, so the store
 * need not poll its shards in between. */
uint64_t redo_appended_lsn(const struct redo *redo);
uint64_t redo_written_lsn(const struct redo *redo);
uint64_t redo_synced_lsn(const struct redo *redo);

/* ---- trimming ---- */

/* Returns an LSN from which a replay finds every record that is not applied yet. */
uint64_t redo_replay_lsn(const struct redo *redo);
/* Makes the following checkpoints keep the shard's records from `position` on readable, also after
 * a restart, as far as they are among the last bytes_max bytes of the log (S6). Position 0 keeps
 * nothing. Records that an earlier checkpoint has given up are not kept again. */
void redo_keep(struct redo *redo, uint16_t shard, uint64_t position, uint64_t bytes_max);
/* Returns whether the log from this position of the shard on takes more than half of what redo_keep
 * keeps for bytes_max. Returns false if the position is gone already. */
bool redo_keep_is_half_used(const struct redo *redo, uint16_t shard, uint64_t position,
                            uint64_t bytes_max);
/* Returns whether a reader could begin at this position of the shard. */
bool redo_has_position(const struct redo *redo, uint16_t shard, uint64_t position);
/* Declares that no retained checkpoint needs the records below `lsn`. Segments that lie wholly
 * below it, and that no reader needs, are recycled or removed. A reader that lags by more than
 * redo_held_bytes_max stops holding segments and fails with NOT_FOUND. */
void redo_trim(struct redo *redo, uint64_t lsn, struct effects *out);
/* Returns how much log is retained for a lagging reader. It is half of the disk space that is free
 * or taken by the log, as of the last redo_on_free_space. */
uint64_t redo_held_bytes_max(const struct redo *redo);
void redo_on_free_space(struct redo *redo, uint64_t free_bytes);

/* ---- reading old records for a replica that is catching up (R4) ---- */

/* Opens a reader of the shard's written records, starting at from_position. Returns NOT_FOUND if
 * the log no longer has that position, so that the replica needs a full copy. Returns BUSY if
 * REDO_READERS_MAX readers are open. A reader prevents trimming from one segment before its current
 * LSN, because the replica may ask again for recent records. */
MUST_USE enum status redo_reader_open(struct redo *redo, uint16_t shard, uint64_t from_position,
                                      uint32_t *reader_out);
/* Keeps an open reader from preventing any trimming. It may lag by any distance, and fails with
 * NOT_FOUND when the log is trimmed under it. */
void redo_reader_hold_nothing(struct redo *redo, uint32_t reader);
/* Returns whether an open reader prevents trimming. */
bool redo_is_held(const struct redo *redo);
void redo_reader_close(struct redo *redo, uint32_t reader);
/* Returns how many bytes of log lie between the reader and the end, or UINT64_MAX if the reader can
 * no longer continue. */
uint64_t redo_reader_distance(const struct redo *redo, uint32_t reader_index);
/* Starts reading about REDO_READ_BYTES of the log. Fetch the result with redo_reader_take before
 * calling this again. */
void redo_reader_next(struct redo *redo, uint32_t reader_index, struct effects *out);

/* The result of one redo_reader_next. */
struct redo_piece {
    uint16_t shard;
    /* One of the following. Close the reader after CORRUPT or NOT_FOUND.
     *     OK         the read succeeded
     *     END        all written records were returned; try again later
     *     CORRUPT    the log is damaged (D3); no reader will get the shard's existing records
     *     NOT_FOUND  the shard's log was truncated or reset, or the reader lagged too far
     */
    enum status status;
    uint64_t first_position; /* position of the first record; 0 if none was found, so read on */
    uint32_t record_count;
    struct slice records; /* encoded records, in the effects arena of the event that read them */
};
/* Returns true, once, when the reader's redo_reader_next has completed, and fills piece_out. Call
 * it while handling the same event, because the records are freed afterwards. */
bool redo_reader_take(struct redo *redo, uint32_t reader, struct redo_piece *piece_out);

void redo_describe(const struct redo *redo, struct json_builder *json);

#endif
