/* storage/log/redo_private.h: the internal state of the redo log, shared with recovery and the
 * checkpoint writer. */
#ifndef STORAGE_LOG_REDO_PRIVATE_H
#define STORAGE_LOG_REDO_PRIVATE_H

#include "base/machine.h"
#include "storage/log/checkpoint.h"
#include "storage/log/redo.h"
#include "storage/log/redo_batch.h"
#include "storage/log/redo_map.h"

static_assert(REDO_SHARDS_MAX == REDO_SLOTS_MAX, "a slot for each shard");

#define REDO_PAGE_BYTES 4096
/* The most zeros that one preallocation writes. The next sync of a batch waits for them. */
#define REDO_EXTEND_BYTES (256 * KIB)

/* The state of the log writer. redo.c has the table of transitions. */
enum redo_writer_state {
    REDO_RECOVERING, /* recovery is reading; nothing is written */
    REDO_SETTLING,   /* syncing the segment in which recovery found the end */
    REDO_OPENING,    /* writing and syncing the first batch since the store started */
    REDO_IDLE,
    REDO_WRITING,
    REDO_WRITE_SYNCING,
    REDO_SWITCHING, /* syncing the full segment before the next one begins */
};

/* The log positions of one shard. They satisfy applied <= appended and synced <= written <=
 * appended. */
struct redo_slot {
    uint16_t shard;
    uint8_t durability; /* enum durability */
    uint32_t term;      /* term of the record at `appended` */
    uint64_t appended, writing, written, syncing, synced;
    /* The positions of the first and last schema change that may be unsynced. Such a record counts
     * as stored only once it is synced, in every durability mode (REDO-5). */
    uint64_t strict_first, strict_last;
    /* The first and last position for which an early sync was requested and may be pending. */
    uint64_t urgent_first, urgent_last;
    uint64_t applied, noted; /* `noted` is the last value of `applied` that was logged */
    uint64_t readable_from;  /* first position that the log still holds */
    /* Readers of this shard may not start below this LSN, because the map has forgotten a
     * truncation there and could not skip the void records. */
    uint64_t readable_lsn;
    /* Identifies the batch with the shard's last RESET record, which voided its earlier log, by the
     * LSN at which the preceding batch ended. It is 0 if there is no RESET. */
    uint64_t floor_lsn;
    uint64_t floor_number; /* the sequence number of the shard's last RESET record */
    /* During recovery, the log position of the shard's checkpoint or of a later RESET record. Only
     * records above it are applied. */
    uint64_t base;
    uint32_t base_term;
    uint64_t reach;      /* the rows (or the loaded checkpoint) may hold changes up to here */
    uint64_t replay_lsn; /* in recovery: the shard's records in earlier batches are skipped */
    uint64_t start_lsn; /* where the shard's replay begins, by the last checkpoint that has begun */
    /* The oldest record that the binlog needs, and the most log to retain for it. */
    uint64_t keep_position, keep_bytes_max;
    /* Whether recovery has yet to reach the RESET record that the checkpoint already includes. The
     * shard's records up to that RESET are skipped. */
    bool is_floor_ahead;
};

/* The buffer of a batch that is filling or being written. It holds space for the header, followed
 * by records. */
struct redo_fill {
    uint8_t *bytes;
    size_t capacity, size; /* `size` includes the header space */
    /* includes truncations and resets, but not the notes of applied positions */
    uint32_t record_count;
    bool must_sync;
    bool is_due;     /* it had records at a flush that was not held */
    bool is_awaited; /* a commit waits for the write alone (`replicated` durability) */
};

struct redo_reader {
    struct redo_piece piece; /* the result for redo_reader_take, if is_piece_ready */
    uint64_t from;           /* next position to return */
    uint64_t lsn;            /* start of the next batch to read */
    uint64_t bytes_wanted;   /* minimum size of the next read, to get a whole batch */
    uint32_t slot;
    bool is_open, is_reading, is_piece_ready, is_lost;
    bool holds_nothing; /* whether the log may be trimmed regardless of this reader */
};

struct redo {
    struct redo_options options;
    uint64_t room_bytes; /* the disk space that is free or taken by the log */
    struct redo_map map;
    struct machine writer; /* enum redo_writer_state */
    struct redo_slot slots[REDO_SLOTS_MAX];
    uint32_t slot_count;
    uint8_t slot_hints[256]; /* where the slot of a shard probably is, by the low byte of its id */
    /* Whether some shard's applied position may have advanced since it was last logged. */
    bool has_applied;
    struct redo_fill fills[2];
    uint32_t filling; /* index of the active buffer; the other may be being written */
    uint32_t epoch;
    uint64_t now_us;
    uint64_t append_lsn;        /* where the next batch begins, if its segment has room */
    uint64_t last_batch_lsn;    /* start of the newest batch, or of this run's first one */
    uint64_t writing_lsn;       /* end of the batch that is being written */
    uint64_t written_lsn;       /* everything below was handed to the operating system */
    uint64_t synced_lsn;        /* everything below is durable */
    uint64_t syncing_lsn;       /* what the background sync covers; 0 if none is in flight */
    uint64_t header_synced_lsn; /* synced_lsn in the header of the last batch */
    uint64_t record_lsn;        /* end of the last batch that held more than applied positions */
    uint64_t trim_lsn;
    uint64_t reset_number;     /* number of the last record that voided a shard's whole log */
    uint64_t write_us;         /* when the last batch was written */
    uint64_t unsynced_us;      /* when the oldest unsynced batch was written */
    uint64_t syncing_us;       /* when the background sync began */
    uint64_t extending_to;     /* file size after the preallocation in flight, or 0 */
    uint64_t extending_number; /* the segment that is being preallocated */
    uint8_t *zeros;            /* extend_bytes zero bytes, for preallocation */
    uint32_t extend_bytes;
    uint64_t done_count, sync_count; /* completed disk operations and syncs, to detect stalls */
    uint64_t synced_at_us, sync_us;  /* when the last sync ended, and how long it took */
    /* How many removals of log and checkpoint files have begun, and how many have completed. */
    uint64_t removals_begun, removals_done;
    bool holds_records; /* see redo_hold */
    bool is_sync_wanted;
    bool is_sync_urgent;    /* a record that needs an early sync is written, but not synced */
    bool is_batch_wanted;   /* the next flush writes a batch even if it has no record */
    bool is_segment_wanted; /* the next batch begins a new segment */
    struct redo_reader readers[REDO_READERS_MAX];
};

/* The kind of a disk operation. Its tag is disk_tag(DISK_TAG_REDO, kind << 32 | which). */
enum redo_tag {
    REDO_TAG_WRITE,
    REDO_TAG_SYNC,            /* a sync that blocks writes, after recovery or at a segment switch */
    REDO_TAG_BACKGROUND_SYNC, /* a sync that runs beside the writes */
    REDO_TAG_EXTEND,
    REDO_TAG_REMOVE,
    REDO_TAG_READ, /* `which` is the index of the reader */
};
static inline uint64_t redo_tag(enum redo_tag kind, uint32_t which) {
    return disk_tag(DISK_TAG_REDO, (uint64_t)kind << 32 | which);
}

/* Returns the slot of a shard, or NULL if the shard is not registered. */
struct redo_slot *redo_slot_of(const struct redo *redo, uint16_t shard);
struct disk_file redo_file(uint64_t file_number);
/* Preallocates more of the segment's file with zeros if little space is left after the last batch.
 */
void redo_space_extend(struct redo *redo, struct redo_segment *segment, struct effects *out);
void redo_space_on_extended(struct redo *redo);
/* Returns the bytes to write for a batch at `offset` of the segment's file, padded to a page
 * boundary where needed (REDO-SPACE-2). The buffer must have a page of spare room after the batch.
 */
struct slice redo_space_take(struct redo_segment *segment, uint64_t offset, uint8_t *batch,
                             size_t size);
/* Returns the bytes of all batches from `lsn` on. It is less than the difference of the LSNs if a
 * segment was ended early. */
uint64_t redo_space_bytes_since(const struct redo *redo, uint64_t lsn);
/* Returns the disk space that redo_space_release would free for this `lsn`. */
uint64_t redo_space_spare_bytes(struct redo *redo, uint64_t lsn);
/* Trims the log to `lsn`, and removes the files that were kept for recycling. */
void redo_space_release(struct redo *redo, uint64_t lsn, struct effects *out);
void redo_space_remove(struct redo *redo, uint64_t file_number, struct effects *out);
/* Sets start_lsn in every slot for a checkpoint that begins now, and returns the LSN at which its
 * replay must begin. */
uint64_t redo_choose_start(struct redo *redo);
/* Returns the LSN below which segments may go, if no checkpoint needs the log below `lsn`. */
uint64_t redo_trim_limit(struct redo *redo, uint64_t lsn);
void redo_reader_on_read(struct redo *redo, uint32_t reader_index, const struct disk_done *done,
                         struct effects *out);
/* Returns the lowest LSN that a reader needs, or UINT64_MAX if there is no reader. Marks the
 * readers that lag by more than held_bytes as lost. */
uint64_t redo_readers_hold(struct redo *redo);
/* Handles a truncation of one shard's log to `position`. `slot` is the shard's index in redo.slots.
 * Readers that may have returned records above the position are marked as lost, so that they fail.
 */
void redo_reader_on_cut(struct redo *redo, uint32_t slot, uint64_t position);

/* Issues the first disk operations after recovery. It syncs the last segment, and then writes the
 * first batch of this run of the store. */
void redo_settle(struct redo *redo, struct effects *out);

/* ---- called by recovery, before the log is started ---- */

/* Reports that the batch at `lsn` is about to be replayed, so that the sparse index is rebuilt. */
void redo_recovered_batch(struct redo *redo, uint64_t lsn);
/* The LSNs of a record, of its batch, and of the end of the preceding batch. */
struct redo_place {
    uint64_t lsn, batch_lsn, follows;
};
/* Updates the shard's position, term and truncations for a replayed record. Returns OK if the
 * record must be applied, END if it must be skipped because the checkpoint includes it, or CORRUPT
 * for a gap or too many shards. A truncation (CUT record) below the checkpoint's position is
 * rewritten to that position. */
MUST_USE enum status redo_recovered_record(struct redo *redo, const struct redo_place *place,
                                           struct record *record);
/* Builds a CONFIRMED record that lets the shard with index `slot` apply its log up to the newest
 * change in the checkpoint. Those changes are known to be confirmed by all replicas, but the
 * replayed log may lack the record that says so. Returns false if none is needed. */
bool redo_recovered_confirmed(struct redo *redo, uint32_t slot, struct record *note_out);
/* Registers a shard that a checkpoint contains. All of its records up to `position` are
 * applied. */
MUST_USE enum status redo_recovered_shard(struct redo *redo, uint16_t shard, uint32_t term,
                                          uint64_t position);
/* Records that the checkpoint holds changes of the shard up to `position`, which the replay must
 * therefore reach. */
MUST_USE enum status redo_recovered_reach(struct redo *redo, uint16_t shard, uint64_t position);
/* Records the LSN at which the checkpoint says that the shard's replay begins. */
MUST_USE enum status redo_recovered_floor(struct redo *redo, const struct item_floor *floor);
/* Returns whether the replay has reached, in every shard, the newest change that the checkpoint
 * holds. */
bool redo_recovered_is_whole(const struct redo *redo);
/* Discards the shards, index entries and truncations that recovery has reported, before it tries an
 * older checkpoint. */
void redo_recovered_forget(struct redo *redo);
/* Opens the log for writing at `lsn` in the new `epoch`. If a segment contains `lsn`, it must be
 * the last one, and it is synced first. */
void redo_start(struct redo *redo, uint64_t lsn, uint32_t epoch, struct effects *out);

#endif
