/* storage/rows/fragment_private.h: the internal structures of fragments, shared by fragment*.c and
 * inspect.c. */
#ifndef STORAGE_ROWS_FRAGMENT_PRIVATE_H
#define STORAGE_ROWS_FRAGMENT_PRIVATE_H

#include "base/list.h"
#include "base/map.h"
#include "storage/lsm/cursor.h"
#include "storage/rows/distinct.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/hash_index.h"
#include "storage/rows/lock.h"
#include "storage/rows/memory_compact.h"
#include "storage/rows/ordered_index.h"
#include "storage/rows/version_private.h"

struct committed_change;
struct row_intents;
struct table_intents;
struct writer_spill;

enum { GARBAGE_PARKED_MAX = 64 };
/* Each of these costs about as much as processing one row. */
enum {
    KEYS_PER_WORK_ROW = 16,           /* compared keys */
    VERSIONS_PER_WORK_ROW = 64,       /* skipped versions */
    STORED_VERSIONS_PER_WORK_ROW = 8, /* versions that are decoded from a block */
    ENTRIES_PER_WORK_ROW = 4,         /* secondary entries of a loaded row */
    VISITS_PER_WORK_ROW = 8,          /* rows that a pass looks at, but leaves in place */
    BYTES_PER_WORK_ROW = 2048,        /* copied bytes */
};

/* ---- the inline version, which is stored in the same allocation as the row's key ---- */

enum {
    ROW_INLINE_UNITS_MASK = 0x07ff, /* the size bits of row_anchor.inline_units */
    /* The row was in use when dropped columns were freed, so garbage collection must free them. */
    ROW_RECLAIM_DUE = 0x0800,
    /* The record is not a table row, but holds a piece of a long row's values (FRAGMENT-ROW-2). */
    ROW_IS_PART = 0x1000,
    ROW_INLINE_USED = 0x2000, /* a version is stored in the row's own allocation */
    ROW_QUEUED = 0x4000,      /* the row has an entry in the garbage queue */
    ROW_PARKED = 0x8000,      /* the row's garbage entry waits for a snapshot to end */
};

static inline uint32_t row_anchor_units(uint32_t key_size) {
    return memory_units(sizeof(struct row_anchor) + key_size);
}
static inline uint32_t row_inline_version(const struct row_anchor *anchor, uint32_t row) {
    return row + row_anchor_units(anchor->key_size);
}
static inline uint32_t row_inline_bytes(const struct row_anchor *anchor) {
    return (anchor->inline_units & ROW_INLINE_UNITS_MASK) * MEMORY_UNIT_BYTES;
}
/* Returns whether `version` is stored inline, which means in the same allocation as the row's key.
 * The size test is needed because a row without inline space may be directly followed by a
 * separately allocated version. */
static inline bool row_has_inline(const struct row_anchor *anchor, uint32_t row, uint32_t version) {
    return row_inline_bytes(anchor) > 0 && version == row_inline_version(anchor, row);
}
static inline size_t row_allocation_bytes(const struct row_anchor *anchor) {
    return (size_t)row_anchor_units(anchor->key_size) * MEMORY_UNIT_BYTES +
           row_inline_bytes(anchor);
}
static inline bool anchor_is_part(const struct row_anchor *anchor) {
    return (anchor->inline_units & ROW_IS_PART) != 0;
}
static inline void row_set_flag(struct row_anchor *anchor, uint32_t flag) {
    anchor->inline_units = (uint16_t)(anchor->inline_units | flag);
}
static inline void row_clear_flag(struct row_anchor *anchor, uint32_t flag) {
    anchor->inline_units = (uint16_t)(anchor->inline_units & ~flag);
}
/* The test keeps the cache line of a hot row clean. */
static inline void row_note_use(struct row_anchor *anchor) {
    if (!anchor->is_used) anchor->is_used = true;
}

/* ---- garbage collection ---- */

/* An entry of the garbage queue. It is allocated when the row is written, so that a commit cannot
 * run out of memory. */
struct garbage_entry {
    uint32_t next;
    uint32_t row;
    uint64_t fragment_slot : 18;
    uint64_t is_parked : 1; /* the entry waits, or has waited, for a snapshot to end */
    /* The low bits of the timestamp that the GC horizon must reach before the row is examined.
     * garbage.timestamp_max supplies the high bits. It is ignored if is_parked is set. */
    uint64_t timestamp_low : 45;
};
#define GARBAGE_TIMESTAMP_MASK (((uint64_t)1 << 45) - 1)
static_assert(FRAGMENTS_MAX == 1u << 18, "a slot fits its field");
static_assert(sizeof(struct garbage_entry) == MEMORY_UNIT_BYTES, "it fits the smallest allocation");

struct garbage_queue {
    uint32_t first, last;
};
struct garbage_parked {
    uint64_t snapshot; /* the snapshot whose end these rows wait for */
    struct garbage_queue queue;
    uint64_t count;
};
struct garbage {
    struct garbage_queue queue;
    struct garbage_parked parked[GARBAGE_PARKED_MAX];
    /* The tombstones that wait for a flush (FRAGMENT-COLLECT-4). They count as parked. */
    struct garbage_parked unflushed;
    uint64_t flushed_generation; /* the tree's, when they were last examined */
    uint32_t eviction_turn;      /* selects the queue from which rows are evicted next */
    uint64_t entry_count, parked_count;
    uint64_t bytes;         /* total size of the superseded versions */
    uint64_t timestamp_max; /* the largest timestamp that any entry has had */
};

/* ---- fragments ---- */

struct fragment_index {
    uint32_t id;          /* the index's id in the table definition */
    bool has_omitted_key; /* FRAGMENT-INDEX-4 */
    bool is_backfilling;  /* stored_bytes covers only the rows up to the backfill's cursor */
    struct ordered_index tree;
    /* The memory handle of the sketch that estimates the index's number of distinct keys (struct
     * distinct). It is MEMORY_NONE if no key was added or there was no memory. */
    uint32_t distinct;
    uint64_t space;        /* the key space in the LSM tree, or 0 before the first entry */
    uint64_t stored_bytes; /* the keys and rows of its live entries (FRAGMENT-PERSIST-4) */
};

enum fragment_state {
    FRAGMENT_FREE,
    FRAGMENT_OPEN,
    FRAGMENT_DROPPING,
    FRAGMENT_DROPPED, /* freed, but garbage queue entries still refer to its slot */
};

/* fragment_evict.c draws the transitions. */
enum residency {
    RESIDENCY_WHOLE,    /* all rows are resident */
    RESIDENCY_FLUSHING, /* they still are, but eviction begins after a flush */
    RESIDENCY_PARTIAL,
    RESIDENCY_BULK, /* the tree receives rows that no reader sees yet (fragment_bulk.h) */
};

struct fragment {
    struct fragments *owner;
    const struct fragment_schema *schema;
    enum fragment_state state;
    enum residency residency;
    enum cache_priority priority;
    enum cache_priority own_priority; /* that of its definition, which applies while it is in use */
    enum fragment_life life;
    uint32_t slot;
    uint32_t next_free; /* in state FREE: the next free slot */
    uint32_t table_id;
    uint32_t index_count;
    uint32_t indexes_handle;                /* handle of `indexes` */
    struct fragment_index *indexes;         /* in the order of the table definition's indexes */
    struct row_hash_index hash;             /* allocated when the first row is added */
    uint64_t row_count;                     /* rows whose newest version is no tombstone */
    uint64_t row_bytes;                     /* memory of rows and versions, without indexes */
    uint64_t garbage_count;                 /* garbage queue entries that refer to this slot */
    uint64_t pending_count;                 /* write set entries and table_intents for this slot */
    struct fragment_count_scan *count_scan; /* borrowed; NULL unless rows are counted by bucket */
    struct fragment_tally *tally;           /* NULL until a read has asked for the tallies */
    uint64_t changed_at; /* the largest timestamp of a commit here that wrote to the table, or 0 */
    uint64_t awaited_generation; /* the flush that ends RESIDENCY_FLUSHING or _BULK */
    uint64_t bulk_number;        /* the last applied record of a bulk load, or 0 */
    uint64_t eviction_count;
    uint64_t counted_bytes;        /* its part of the allocator's total for its priority */
    uint64_t cold_count;           /* the part of row_count that is not resident */
    struct table_intents *intents; /* of the transactions that have spilled writes here (L11) */
    uint64_t stored_count;         /* the rows in the LSM tree, including its write buffers */
    const struct fragment_backfill *backfill; /* borrowed; NULL unless an index is being filled */
    bool tree_needs_definition;               /* whether rows may have dropped columns or expire */
    bool has_dropped_columns;
    uint8_t index_health; /* enum index_health */
};

/* The trees of dropped indexes that still have to be freed. It is allocated in row memory. */
struct fragment_trees {
    uint32_t next; /* handle of the next struct fragment_trees */
    uint32_t count, room;
    struct ordered_index trees[];
};

static inline size_t fragment_trees_bytes(uint32_t room) {
    return sizeof(struct fragment_trees) + room * sizeof(struct ordered_index);
}

struct fragment_place {
    uint32_t table_id;
    uint32_t slot;
};

struct fragments {
    struct memory *memory;
    struct writers writers;
    struct arena *arena;
    struct fragment **blocks; /* arrays of FRAGMENT_BLOCK slots, allocated on demand */
    uint32_t slot_count;      /* slots created so far */
    uint32_t slot_max;
    uint32_t free_first;           /* head of the free list, or FRAGMENT_NONE */
    uint32_t used_count;           /* slots that are not free */
    struct fragment_place *places; /* the directory of open fragments, sorted by table id */
    uint32_t place_count, place_capacity;
    struct garbage garbage;
    uint32_t retired_first;  /* list of allocations to free at the end of the step */
    uint32_t trees_first;    /* list of struct fragment_trees, for fragments_empty */
    uint64_t copy_work;      /* the cost of copying wide rows to and from the tree, in rows */
    uint64_t compared_count; /* keys compared so far while removing index entries */
    const struct fragment_listener *listener; /* gets committed versions during a bucket move */
    struct buffer key, other_key; /* scratch buffers for index keys, reused between calls */
    struct buffer prefix, chain;  /* scratch buffers of fragment_persist.c */
    struct lsm_tree *tree;
    struct fragment_reindex *reindex; /* borrowed; NULL unless one is running */
    bool may_need_reindex;
    struct list watchers;                     /* struct fragment_watcher */
    uint64_t unlogged_bytes;                  /* see fragments_take_unlogged_bytes */
    uint64_t forced_bytes, forced_generation; /* see fragments_await_eviction */
    uint64_t appended_entry_count; /* of secondary indexes; it measures the work of passes */
    struct map pin_counts;         /* by the name of a key (struct fragment_pins) */
    struct map resolved; /* by writer and row: its last entry's statement + 1 (FRAGMENT-COMMIT-4) */
    bool awaits_tree;
    bool checks_loads, spills_small;
    struct list spills;          /* the state of each large writer (fragment_spill.c) */
    uint64_t intent_table_count; /* all struct table_intents */
    struct fragment_cache_totals cache;
    uint64_t cold_pin_count;
    uint64_t examined_count; /* by scans so far, for which the simulator charges time */
};

#define FRAGMENT_BLOCK 64
#define FRAGMENT_NONE  UINT32_MAX

static inline struct fragment *fragment_at(const struct fragments *fragments, uint32_t slot) {
    return &fragments->blocks[slot / FRAGMENT_BLOCK][slot % FRAGMENT_BLOCK];
}
/* Returns the handle of the row with this primary key, or MEMORY_NONE. */
static inline uint32_t fragment_row_find(const struct fragment *fragment, struct slice key,
                                         uint64_t hash) {
    if (fragment->hash.group_count == 0) return MEMORY_NONE;
    return hash_index_find(&fragment->hash, key, hash);
}
/* Returns the slot of a fully freed fragment to the free list. */
void fragment_free(struct fragment *fragment);

static inline struct memory *fragment_memory(const struct fragment *fragment) {
    return fragment->owner->memory;
}

/* Frees a row with all its versions, and leaves the indexes alone. */
void row_forget(struct fragment *fragment, uint32_t row);

/* ---- fragment_load.c and fragment_evict.c: cold rows ---- */

/* Returns the snapshots whose versions the files keep. */
struct fragment_horizon fragment_tree_horizon(const struct fragment *fragment);
/* Returns the number of versions up to the oldest that a live snapshot sees and that is no
 * tombstone. It is 0 for a key that is dead at all of them. */
uint32_t history_needed_count(const struct lsm_history *history,
                              const struct fragment_horizon *horizon);
/* Looks a primary key up in the files, like lsm_get. */
MUST_USE enum status cold_row_get(const struct fragment *fragment, struct slice key,
                                  uint64_t oldest_snapshot, struct arena *arena,
                                  struct lsm_history *history_out);
/* Loads a cold row whose live intents the caller has found. It returns as fragment_load. */
MUST_USE enum status row_load_with_intents(const struct fragment_key *key,
                                           const struct row_intents *intents, struct arena *arena);
/* Asserts that a key without an anchor has no cold row either (L2). */
void fragment_check_loaded(const struct fragment *fragment, const struct fragment_key *key);
/* Returns whether blind intents may be missing from the files (INTENT-6). */
bool fragment_has_unflushed_intents(const struct fragment *fragment);
/* Returns the row of a key that the caller has loaded, or MEMORY_NONE if it has none. */
static inline uint32_t fragment_loaded_row(const struct fragment *fragment,
                                           const struct fragment_key *key) {
    const uint32_t row = fragment_row_find(fragment, key->bytes, key->hash);
    if (row == MEMORY_NONE && fragment->owner->checks_loads) fragment_check_loaded(fragment, key);
    return row;
}
/* Tries to load the rows of a scan's next batch, and returns how many it has loaded. */
uint32_t fragment_load_range(const struct fragment_scan *scan, const struct lsm_range *range,
                             const struct fragment_batch *batch);
enum cache_priority cache_priority_of(const struct table_definition *definition);
/* Also counts the fragment's present memory in the total for that priority. */
void fragment_set_priority(struct fragment *fragment, enum cache_priority priority);
static inline void fragment_recount(struct fragment *fragment) {
    if (fragment->priority != CACHE_NORMAL) fragment_set_priority(fragment, fragment->priority);
}
/* Notes that the write buffer has just received a change of the row. */
void row_note_appended(const struct fragment *fragment, uint32_t row);
bool row_is_flushed(const struct fragment *fragment, struct row_anchor *anchor);
/* Leaves the gaps that the eviction of this version would leave. The row must not be resident. */
void row_open_gaps(struct fragment *fragment, struct slice key, struct slice row);
/* Removes a row from memory and leaves gaps. Returns the work done, in rows. */
uint32_t row_unload(struct fragment *fragment, uint32_t row);
/* Takes the fragment towards PARTIAL, and returns whether it has arrived (FRAGMENT-EVICT-2). */
bool fragment_prepare_eviction(struct fragment *fragment);
/* Applies CLOCK to one row, and returns whether it was evicted. */
bool row_try_evict(struct fragment *fragment, uint32_t row, struct fragment_eviction *eviction);

/* ---- fragment_spill.c: the rows of large transactions ---- */

/* Makes a writer a candidate for spilling. */
void writer_spill_open(struct fragments *fragments, uint32_t writer);
static inline struct writer_spill *writer_spill_of(const struct fragments *fragments,
                                                   uint32_t writer) {
    return memory_at(fragments->memory, writer_at(&fragments->writers, writer)->spill);
}
/* Drops the intents, none of which may be live. */
void writer_spill_close(struct writer_spill *spill);
void writer_spills_abandon(struct fragments *fragments);
/* These two precede and follow the undo of a large writer's write set. The second works until
 * fragments_search_work reaches work_end, and returns true when it is done. */
void writer_spill_begin_undo(struct writer_spill *spill, uint32_t statement);
MUST_USE bool writer_spill_undo(struct writer_spill *spill, uint64_t work_end);

/* ---- fragment_commit.c: rows whose pending versions have left the write set ---- */

/* Frees the row's superseded pending versions, and stamps the newest unless that has an entry.
 * Returns OK, FULL, or END if fragments_search_work has reached work_end first. */
MUST_USE enum status row_commit_spilled(struct fragment *fragment, uint32_t row, uint64_t work_end);
/* Removes the writer's versions after its spilled_statement, and the row if it has no others.
 * Returns false if it has reached work_end first. */
bool row_undo_spilled(struct fragment *fragment, uint32_t row, uint32_t writer, uint64_t work_end);
/* Stamps or removes the pending versions of a row whose writer is decided (FRAGMENT-COMMIT-4). The
 * row may be gone afterwards. Returns OK or FULL. */
MUST_USE enum status row_resolve(struct fragment *fragment, uint32_t row);
/* Returns what row_live would return without the row's pending versions. */
int32_t row_committed_live(const struct fragment *fragment, uint32_t row);

/* ---- fragment_row.c: allocation of rows and versions ---- */

/* Creates a row without versions and adds it to the hash index and the primary ordered index. The
 * row's allocation includes space for one version of `size` bytes, unless that is too large. After
 * FULL or TOO_LARGE, no row was created. */
MUST_USE enum status row_make(struct fragment *fragment, const struct fragment_key *key,
                              size_t size, enum memory_need need, uint32_t *row_out);
/* Like row_make, but adds the row to no index. */
MUST_USE enum status row_allocate(struct fragment *fragment, struct slice key, size_t size,
                                  enum memory_need need, uint32_t *row_out);
/* Returns the memory that a row occupies if its only version has `size` bytes. */
size_t row_bytes_needed(size_t key_size, size_t size);
/* Removes a row without versions from the hash index and the primary ordered index. Its memory is
 * freed when the current event has been handled. */
void row_remove(struct fragment *fragment, uint32_t row);
struct version_make {
    struct slice bytes;
    bool is_tombstone;
    enum memory_need need;
};
/* Allocates a version for the row, inside the row's own allocation if there is room. The version is
 * not linked into the row's version chain yet, and its timestamp and position are 0. */
MUST_USE enum status version_make(struct fragment *fragment, uint32_t row,
                                  const struct version_make *make, uint32_t *version_out);
/* Frees a version that is no longer in its row's version chain. Space inside the row's own
 * allocation is reusable at once. A separate allocation is freed when the current event has been
 * handled. */
void version_free(struct fragment *fragment, uint32_t row, uint32_t version);
/* Unlinks and frees `version`, with the index entries that only it needs. `newer` is the version
 * directly above it, or MEMORY_NONE if it is the newest. */
void version_drop(struct fragment *fragment, uint32_t row, uint32_t newer, uint32_t version);
/* Moves the row's newest version into the space that the row's own allocation has for one version,
 * if the version is committed and that space is free and large enough. */
void row_move_version_inline(struct fragment *fragment, uint32_t row);
/* Returns 1 if the row counts toward row_count, and otherwise 0. Call it before and after changing
 * the newest version. */
int32_t row_live(const struct fragment *fragment, uint32_t row);
void fragment_count_scan_note(struct fragment *fragment, uint32_t row, int32_t change);
/* Adds `change` (-1, 0 or 1) to row_count, and to the per-bucket counts if those are kept. */
static inline void fragment_count_row(struct fragment *fragment, uint32_t row, int32_t change) {
    fragment->row_count += (uint64_t)(int64_t)change;
    if (fragment->count_scan != NULL && change != 0)
        fragment_count_scan_note(fragment, row, change);
}
/* Schedules an allocation to be freed at the end of the current step (the handling of one event).
 * All memory that a reader may still point to must be freed this way. */
void fragment_retire(struct fragment *fragment, uint32_t handle, size_t size);

/* ---- fragment_index.c: entries of the secondary indexes ---- */

/* Adds the index entries of a version that will be linked directly above `older`, which may be
 * MEMORY_NONE. Sets VERSION_SAME_KEYS if no key differs. After FULL or TOO_LARGE, no entry was
 * added. */
MUST_USE enum status fragment_index_link(struct fragment *fragment, uint32_t row, uint32_t version,
                                         uint32_t older, enum memory_need need);
/* Removes the index entries that only `version` needs. The version must still be in the chain,
 * directly below `newer` (MEMORY_NONE if it is the newest). */
void fragment_index_unlink(struct fragment *fragment, uint32_t row, uint32_t newer,
                           uint32_t version);
/* Removes the index entries of an already unlinked version that no version in the chain needs. An
 * entry may be gone already, if another unlinked version had the same key. */
void fragment_index_forget(struct fragment *fragment, uint32_t row, uint32_t version);
/* Returns whether two versions have the same keys in a secondary index. A tombstone has none. */
bool index_keys_equal(const struct fragment *fragment, uint32_t index, const struct version *a,
                      const struct version *b);
/* Returns true if the VERSION_SAME_KEYS flags prove that all versions of the row have the same
 * secondary keys. It gives up on long chains. */
bool row_keys_are_same(const struct fragment *fragment, uint32_t row);
/* Returns the index's sketch of distinct keys, which it allocates on first use. Returns NULL if
 * there is no memory, which only makes the planner's estimates worse. */
struct distinct *index_distinct(struct fragment *fragment, struct fragment_index *at);

/* ---- fragment_persist.c: the entries of the LSM tree ---- */

#define TIMESTAMP_LOWEST 1 /* of the tombstones that a purge leaves (FRAGMENT-MOVE-1) */

/* Returns the primary key to which a live secondary entry leads (FRAGMENT-PERSIST-3). */
static inline struct slice entry_primary_key(const struct lsm_key *key,
                                             const struct lsm_version *version) {
    if (version->value.size > 0) return version->value;
    return slice_part(key->bytes, key->prefix_size, key->bytes.size);
}
/* Tells the tree about the definition that the fragment has just received. */
void fragment_persist_schema(struct fragment *fragment);
void index_drop_space(struct fragment *fragment, struct fragment_index *index);
/* Appends a newly committed version, which is linked above its predecessor. */
void row_persist_version(struct fragment *fragment, uint32_t row, const struct version *version,
                         uint64_t position);
/* Appends the entries of all committed versions of a row to a new index. */
void row_persist_backfill(struct fragment *fragment, uint32_t index, uint32_t row);
/* Appends a change of a row to an index that is being filled, and counts its bytes. */
void fragment_persist_backfill(struct fragment *fragment, uint32_t index,
                               const struct committed_change *change);
/* Appends a change to the key spaces of the running reindex, and counts it there. */
void fragment_persist_anew(struct fragment *fragment, const struct committed_change *change);
/* Erases the index entries of the versions that row_drop_history will free. */
void row_erase_history(struct fragment *fragment, uint32_t row);
/* Erases a row at all snapshots, with the index entries of its newest version. */
void row_erase(struct fragment *fragment, uint32_t row, struct slice newest, uint64_t position);

/* ---- fragment_repair.c ---- */

/* Lists the committed versions of a resident row, which may be none. */
struct lsm_history row_committed_history(const struct fragment *fragment, uint32_t row,
                                         struct arena *arena);
/* Removes the rows from a batch that a hole may have replaced, or that have lost a part. Returns OK
 * or NOT_CACHED. */
MUST_USE enum status batch_omit_lost(const struct fragment_scan *scan,
                                     struct fragment_batch *batch);

/* ---- fragment_inverted.c: indexes with an entry for each key in a list ---- */

static inline bool index_is_inverted(const struct fragment *fragment, uint32_t index) {
    return fragment->schema->entries[index] == NULL;
}
struct inverted_keys inverted_keys_of(const struct fragment *fragment, uint32_t index,
                                      const struct version *version);
bool inverted_keys_next(struct inverted_keys *keys, struct slice *key_out);
/* Replaces the contents of `out` with the index entry for `key` and the primary key `primary`. */
void inverted_entry(struct slice key, struct slice primary, struct buffer *out);
struct inverted_row {
    uint32_t row;
    const struct version *version;
    const struct version *below; /* a version whose entries exist already, or NULL */
};
/* Adds the entries of row->version that are missing. After an error some may have been added, and
 * inverted_remove with INVERTED_SOME removes them. */
MUST_USE enum status inverted_add(struct fragment *fragment, uint32_t index,
                                  const struct inverted_row *row, enum memory_need need);
enum inverted_removal { INVERTED_ALL, INVERTED_SOME /* some entries may be missing */ };
/* Removes the version's entries that no other version in the chain needs. */
void inverted_remove(struct fragment *fragment, uint32_t index, const struct inverted_row *row,
                     enum inverted_removal removal);
/* Returns whether two versions have the same keys in an inverted index. It is false if either is a
 * tombstone. */
bool inverted_is_same(const struct fragment *fragment, uint32_t index, const struct version *a,
                      const struct version *b);
bool inverted_has_entry(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct slice entry);

/* ---- fragment_reclaim.c: the space of dropped columns and of sparse pages ---- */

/* Removes the dropped columns from a row that the background scan had to skip, unless it is still
 * in use. The row may move or disappear. Returns the work done, in rows. */
uint32_t row_reclaim_due(struct fragment *fragment, uint32_t row);
/* Moves a row's own allocation out of a closed page, unless the row is in use. Returns the work
 * done, in rows. */
uint32_t row_compact(struct fragment *fragment, uint32_t row);
/* Strips dropped columns from a row or a piece of a long row. Returns a shorter form in `scratch`,
 * the same bytes, or nothing for a piece of a dropped column's value. */
struct slice row_without_dropped(const struct fragment *fragment, struct slice key,
                                 struct slice stored, struct arena *scratch);

/* ---- fragment_move.c: moves of buckets ---- */

/* Passes a newly committed version to the bucket move, if the row's bucket is being moved. */
void fragment_tell_listener(const struct fragment *fragment, uint32_t row,
                            const struct version *version);

/* ---- fragment_collect.c: the garbage queue ---- */

/* Finds the greatest live snapshot in [from, below). Returns false if there is none. */
bool horizon_find(const struct fragment_horizon *horizon, uint64_t from, uint64_t below,
                  uint64_t *snapshot_out);
/* Does the work of fragment_retained_bytes for the chain that begins at `newest`. */
uint64_t versions_retained_bytes(const struct fragment *fragment, uint32_t newest);
/* Frees up to STEP_ROWS_MAX versions below the row's newest one, which must be committed, whichever
 * snapshots could see them. Returns how many it has freed. */
uint32_t row_drop_history(struct fragment *fragment, uint32_t row);
/* Preallocates an entry of the garbage queue. Returns FULL if there is no memory. */
MUST_USE enum status garbage_take(struct fragments *fragments, enum memory_need need,
                                  uint32_t *entry_out);
void garbage_give(struct fragments *fragments, uint32_t entry);
/* Queues the row for collection once the GC horizon reaches `timestamp`. Takes ownership of
 * `entry`, and frees it if the row is already queued. */
void garbage_note(struct fragment *fragment, uint32_t row, uint64_t timestamp, uint32_t entry);
/* Frees the entries of all garbage queues without collecting their rows. */
void garbage_abandon(struct fragments *fragments);

/* ---- scans ---- */

/* Returns the version that a snapshot sees, or NULL if that is none or a tombstone. */
static inline const struct lsm_version *history_at(const struct lsm_history *history,
                                                   uint64_t snapshot) {
    for (uint32_t i = 0; i < history->version_count; i++) {
        const struct lsm_version *version = &history->versions[i];
        if (version->timestamp <= snapshot) return version->is_tombstone ? NULL : version;
    }
    return NULL;
}

static inline bool batch_is_full(const struct fragment_batch *batch) {
    return batch->row_count == batch->row_capacity || batch->examined == batch->examine_max ||
           (batch->bytes_max > 0 && batch->bytes >= batch->bytes_max);
}

#endif
