/* storage/rows/version.h: multi-version concurrency control (MVCC): version chains, visibility, and
 * the table of writing transactions.
 *
 * A row is an anchor, which holds the primary key and the handle of the newest version. Indexes
 * point to the anchor, which moves only to free memory (fragment_reclaim.c). The versions form
 * a chain from newest to oldest. A pending version belongs to a transaction that has not yet been
 * stamped as committed. A writer is such a transaction's slot in this shard. version.c describes
 * the memory layout.
 *
 *   (VERSION-1) From newest to oldest, a row's committed versions have decreasing log positions
 *       (T5), and their timestamps never increase.
 *   (VERSION-2) All pending versions of a row belong to one writer, which holds its exclusive lock
 *       or is decided. They lie above all committed versions. There is at most one per statement,
 *       and statement numbers decrease from newest to oldest.
 *   (VERSION-3) A version's bytes never change. A slice of them is valid until the current step
 *       (the handling of one event) ends, or until fragment_collect, fragment_compact,
 *       fragment_drop_overwritten, fragment_undo or fragment_commit runs, whichever comes first. A
 *       write also ends the versions of its row that a decided writer has undone or overwritten.
 *   (VERSION-4) The writer's state decides whether a pending version is visible. A transaction sees
 *       its own versions. Readers skip those of ACTIVE and ABORTED writers. They wait for a
 *       PREPARED writer if its timestamp is at or below their snapshot, or if they have no snapshot
 *       (T7, T8). The versions of a COMMITTED writer count as committed at its timestamp.
 *   (VERSION-5) A version keeps only the low bits of its log position. They are needed only to
 *       order versions with the same timestamp, and those are close to each other in the log
 *       (CLOCK-1), so they are compared by serial number arithmetic (RFC 1982).
 *   (VERSION-6) A dirty read (READ UNCOMMITTED) sees the newest version that is not rolled back.
 *       The exception is a stub, a row whose long values are stored in separate parts. The parts
 *       are fetched later, when they may be gone or not written yet, so the reader falls back on
 *       VERSION-4 and its snapshot for that row. A read without a snapshot fetches no parts, and
 *       sees the stub. So does every read of a local stub, which is filled in the same step.
 */
#ifndef STORAGE_ROWS_VERSION_H
#define STORAGE_ROWS_VERSION_H

#include "storage/rows/memory.h"

#define TIMESTAMP_BITS 56
/* timestamps come from one cluster-wide counter */
#define TIMESTAMP_MAX (((uint64_t)1 << TIMESTAMP_BITS) - 1)
#define POSITION_BITS 36 /* bits of its log position that a version keeps (VERSION-5) */
#define POSITION_MASK (((uint64_t)1 << POSITION_BITS) - 1)

/* Reconstructs a number of which only the low bits were stored. Returns the largest number up to
 * `limit` whose bits within `mask` are `low`. */
static inline uint64_t version_widen(uint64_t low, uint64_t mask, uint64_t limit) {
    return limit - ((limit - low) & mask);
}

#define WRITER_NONE UINT32_MAX /* no slot */

/* The cluster-wide id of a transaction: the run of its SQL daemon, and its number in that run. */
struct writer_id {
    uint32_t incarnation;
    uint64_t txn_number;
};

enum writer_state {
    WRITER_FREE,
    WRITER_ACTIVE,
    WRITER_PREPARED, /* its log record is appended, but the outcome is not final (T6, T7) */
    /* The commit timestamp and log position are final, and are being written into the transaction's
     * row versions. */
    WRITER_COMMITTED,
    WRITER_ABORTED, /* its versions are being removed */
};

/* One entry of a transaction's write set, used by commit and rollback. It records that a statement
 * added a pending version to a row. */
struct writer_entry {
    uint32_t fragment_slot;
    uint32_t row; /* memory handle of the row (struct row_anchor) */
    uint32_t statement;
    uint32_t garbage; /* preallocated garbage queue entry, or MEMORY_NONE if none is needed */
};

struct writer_slot {
    enum writer_state state;
    struct writer_id id;
    uint64_t timestamp;   /* the proposed timestamp if PREPARED (T3); the final one if COMMITTED */
    uint64_t position;    /* if COMMITTED: position of the log record that committed it */
    uint64_t write_count; /* writes that commit or rollback has not processed yet */
    uint32_t chunk_first; /* handle of the write set's oldest chunk */
    uint32_t chunk_last;
    uint32_t taken_count; /* entries of the oldest chunk that were committed or spilled */
    uint64_t bytes;       /* memory of the writes in its write set */
    uint32_t next_free;
    uint32_t spill;          /* handle of a large writer's state in fragment_spill.c */
    bool has_replicated;     /* whether it has written to a fully replicated table (E9) */
    uint64_t replaced_bytes; /* the versions beneath its writes, which cannot be evicted */
    /* The writes up to this statement have left the write set (L11). spilled_count is their share
     * of write_count, and stays the same until all of them are stamped or undone. */
    uint32_t spilled_statement;
    uint64_t spilled_count;
};

/* The table of a shard's transactions that may write or lock rows. The shard changes their states.
 * Slot numbers also identify lock owners (storage/rows/lock.h). */
struct writers {
    struct memory *memory;
    struct writer_slot *slots;
    uint32_t slot_count; /* used and free slots */
    uint32_t used_count;
    uint32_t free_first; /* head of the free list, or WRITER_NONE */
    /* The writers of fully replicated tables that are PREPARED or COMMITTED. Their commit
     * timestamps are not in the row versions yet. */
    uint32_t undecided_count;
};

/* Initializes the table with `slot_count` free slots, which are allocated in `arena`. */
void writers_open(struct writers *writers, struct memory *memory, struct arena *arena,
                  uint32_t slot_count);
/* Adds free slots up to `slot_count`. Slots keep their numbers, but move in memory. */
void writers_grow(struct writers *writers, struct arena *arena, uint32_t slot_count);
/* Takes a free slot for a transaction and makes it ACTIVE. Returns BUSY if all slots are in use.
 * The slot number depends only on the order of calls. */
MUST_USE enum status writer_open(struct writers *writers, struct writer_id id, uint32_t *slot_out);
/* Frees a slot. The writer must have no pending versions, so fragment_commit or fragment_undo must
 * have finished. */
void writer_close(struct writers *writers, uint32_t slot);
static inline struct writer_slot *writer_at(const struct writers *writers, uint32_t slot) {
    CHECK(slot < writers->slot_count);
    return &writers->slots[slot];
}
/* Moves an ACTIVE writer to PREPARED with its proposed timestamp (T3). A single-shard commit is
 * also PREPARED from the time its record is appended until the replicas confirm it (T6). */
void writer_prepare(struct writers *writers, uint32_t slot, uint64_t timestamp);
/* Raises the timestamp of a PREPARED writer, when its commit is known not to be below `timestamp`.
 */
void writer_raise(struct writers *writers, uint32_t slot, uint64_t timestamp);
/* Moves an ACTIVE or PREPARED writer to COMMITTED. From now on, readers treat its pending versions
 * as committed at `timestamp`. */
void writer_decide_commit(struct writers *writers, uint32_t slot, uint64_t timestamp,
                          uint64_t position);
/* Moves an ACTIVE or PREPARED writer to ABORTED. From now on, no other transaction sees its
 * versions. */
void writer_decide_abort(struct writers *writers, uint32_t slot);
/* Appends an entry to the writer's write set. If this returns FULL, nothing has changed. */
MUST_USE enum status writer_push_entry(struct writers *writers, uint32_t slot,
                                       struct writer_entry entry, enum memory_need need);
/* Adds the memory of a write to the transaction's total. */
void writer_charge(struct writers *writers, uint32_t slot, uint64_t bytes);
/* Moves the newest entry of the write set into entry_out. Returns NOT_FOUND if the set is empty. */
MUST_USE enum status writer_pop_entry(struct writers *writers, uint32_t slot,
                                      struct writer_entry *entry_out);
/* Returns the newest entry of the write set, or NULL if the set is empty. */
const struct writer_entry *writer_newest(const struct writers *writers, uint32_t slot);
/* ---- a row: anchor and versions ---- */

enum version_flags {
    VERSION_PENDING = 1,   /* the header holds writer and statement, not timestamp and position */
    VERSION_TOMBSTONE = 2, /* this version deletes the row and has no bytes */
    VERSION_SAME_KEYS = 4, /* all secondary index keys equal those of the next older version */
    VERSION_RESTATES = 8,  /* if pending: it only adds VIRTUAL values to the older one (S3a) */
};

/* One version of a row. The 128 bits in `low` and `high` hold these fields, with widths in bits:
 *   committed: timestamp 56 | position 36 | older 32 | flags 4
 *   pending:   writer 32, statement 32    | spill mark 2, added entries 26 | older 32 | flags 4
 */
struct version {
    uint64_t low, high;
    uint32_t size; /* length of `bytes` */
    uint8_t bytes[];
};
#define VERSION_HEADER_BYTES 20
static_assert(offsetof(struct version, bytes) == VERSION_HEADER_BYTES, "bytes follow the size");
#define VERSION_TOMBSTONE_BYTES 16 /* omits `size`, because deletes must fit when memory is full */
static_assert(offsetof(struct version, size) == VERSION_TOMBSTONE_BYTES,
              "it fits the smallest allocation");

#define ROW_KEY_SIZE_BITS 13
struct row_anchor {
    uint32_t newest;                       /* memory handle of the row's newest version */
    uint16_t key_size : ROW_KEY_SIZE_BITS; /* length of `key`, the primary key */
    uint16_t generation : 2; /* of the write buffer with its last change (FRAGMENT-EVICT-1) */
    bool is_used : 1;        /* the reference bit of CLOCK */
    /* The space after the key that can hold one row version, in units of 16 bytes. The top bits
     * hold the ROW_ flags of fragment_private.h. */
    uint16_t inline_units;
    uint8_t key[];
};
static_assert(sizeof(struct row_anchor) == 8,
              "a row of an int key and its version header take 36 bytes");

static inline uint32_t version_flags_of(const struct version *v) {
    return (uint32_t)(v->high >> 60);
}
static inline bool version_is_pending(const struct version *v) {
    return (v->high >> 60 & VERSION_PENDING) != 0;
}
static inline bool version_is_tombstone(const struct version *v) {
    return (v->high >> 60 & VERSION_TOMBSTONE) != 0;
}
static inline uint32_t version_older(const struct version *v) { return (uint32_t)(v->high >> 28); }
static inline uint64_t version_timestamp(const struct version *version) {
    CHECK(!version_is_pending(version));
    return version->low >> (64 - TIMESTAMP_BITS);
}
/* Returns the low POSITION_BITS bits of a committed version's log position. */
uint64_t version_position(const struct version *version);
/* Returns whether the version was committed before the commit with this timestamp and log position
 * (VERSION-5). */
bool version_precedes(const struct version *version, uint64_t timestamp, uint64_t position);
/* These return the writer's slot and the statement number of a pending version. */
uint32_t version_writer(const struct version *version);
uint32_t version_statement(const struct version *version);
/* A pending version has this many bits to mark the indexes to which it added an entry
 * (FRAGMENT-INDEX-3). */
#define VERSION_ADDED_BITS 26
uint32_t version_added(const struct version *version);
void version_set_added(struct version *version, uint32_t marks);
static inline struct slice version_row(const struct version *v) {
    if (version_is_tombstone(v)) return SLICE_EMPTY;
    return (struct slice){v->bytes, v->size};
}
/* Returns the size of the version in bytes, including its header. */
static inline size_t version_bytes(const struct version *v) {
    return version_is_tombstone(v) ? VERSION_TOMBSTONE_BYTES
                                   : VERSION_HEADER_BYTES + (size_t)v->size;
}

void version_set_committed(struct version *version, uint64_t timestamp, uint64_t position);
void version_set_pending(struct version *version, uint32_t writer, uint32_t statement);
void version_set_older(struct version *version, uint32_t older);
void version_set_flag(struct version *version, enum version_flags flag);
void version_clear_flag(struct version *version, enum version_flags flag);

static inline struct row_anchor *row_at(const struct memory *memory, uint32_t row) {
    return memory_at(memory, row);
}
static inline struct version *version_at(const struct memory *memory, uint32_t version) {
    return memory_at(memory, version);
}
/* Returns whether the chain that begins at `version` is empty or begins with a committed tombstone.
 */
static inline bool version_is_absent_row(const struct memory *memory, uint32_t version) {
    if (version == MEMORY_NONE) return true;
    const struct version *newest = version_at(memory, version);
    return version_is_tombstone(newest) && !version_is_pending(newest);
}
static inline struct slice row_key(const struct row_anchor *row) {
    return (struct slice){row->key, row->key_size};
}

/* ---- visibility ---- */

#define SNAPSHOT_NEWEST UINT64_MAX /* no snapshot: read the newest committed version */
/* Reads the newest committed version and skips prepared ones without waiting. This is for
 * checkpoints and shard copies (R3). A query must never return such a version. */
#define SNAPSHOT_DECIDED (UINT64_MAX - 1)

struct version_view {
    uint64_t snapshot; /* a timestamp, SNAPSHOT_NEWEST or SNAPSHOT_DECIDED */
    uint32_t writer;   /* the reader's own writer slot, or WRITER_NONE */
    /* The reader sees its own versions only from statements below this number, so that a statement
     * does not scan its own changes. UINT32_MAX means all. */
    uint32_t statement_below;
    bool is_dirty; /* whether the read sees uncommitted versions (READ UNCOMMITTED, VERSION-6) */
    bool is_past;  /* whether the snapshot is a restore point, so that only the files count (H3) */
};

static inline struct version_view version_view_newest(void) {
    return (struct version_view){SNAPSHOT_NEWEST, WRITER_NONE, UINT32_MAX, false, false};
}
static inline struct version_view version_view_snapshot(uint64_t snapshot) {
    return (struct version_view){snapshot, WRITER_NONE, UINT32_MAX, false, false};
}

enum version_found {
    VERSION_VISIBLE,
    VERSION_ABSENT,    /* there is no visible version, or it is a tombstone */
    VERSION_MUST_WAIT, /* wait for the outcome of version_read.writer (VERSION-4) */
};

struct version_read {
    const struct version *version; /* the visible version, which may be a tombstone, or NULL */
    /* The commit timestamp of the visible version, and the low bits of its log position
     * (VERSION-5). Both are 0 for the reader's own write. */
    uint64_t timestamp, position;
    uint32_t writer;       /* after VERSION_MUST_WAIT: the writer slot to wait for */
    uint32_t passed_count; /* invisible newer versions that were skipped */
};

/* Finds the version that `view` sees in the chain that begins at `newest`, and describes it in
 * read_out. */
MUST_USE enum version_found version_find(const struct writers *writers, uint32_t newest,
                                         const struct version_view *view,
                                         struct version_read *read_out);

#endif
