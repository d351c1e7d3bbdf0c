/* storage/rows/fragment.h: a fragment, which holds the rows of one table in one shard, with their
 * indexes.
 *
 * This module stores and finds row versions. The shard's state machine takes the locks, chooses the
 * timestamps and writes the log. No function here blocks or sends a message, and all calls must
 * come from the shard's thread. A step is the handling of one event, so long operations take a
 * budget and continue in later steps. A writer is a transaction's slot in this shard (version.h).
 * The usual call sequences are:
 *
 *     write:    lock_acquire, fragment_write (adds a pending version)
 *     commit:   writer_prepare, log the record and wait for the replicas, writer_decide_commit,
 *               fragment_commit until done, lock_release_all, writer_close
 *     abort:    writer_decide_abort, fragment_undo(0) until done, lock_release_all, writer_close
 *     roll back one statement:             fragment_undo(statement)
 *     replication, recovery, shard copy:   fragment_apply
 *     garbage collection:                  fragment_collect, a little in each step
 *
 *   (FRAGMENT-1) An index has an entry for exactly those keys that some version of a row carries,
 *       including pending versions. An index scan therefore finds the same rows as a table scan at
 *       every readable snapshot (V2). An entry may lead to a row whose visible version has another
 *       key, and scans skip such entries.
 *   - A row with an entry in the garbage queue is never removed or moved, so a queued row handle is
 *     never stale.
 *   - Returned slices point into row memory and are valid only briefly (VERSION-3).
 *   - A scan resumes by key in the next step. It keeps no position in a tree, which may have
 *     changed.
 */
#ifndef STORAGE_ROWS_FRAGMENT_H
#define STORAGE_ROWS_FRAGMENT_H

#include "row/format/key.h"
#include "row/format/key_list.h"
#include "storage/rows/ordered_index.h"
#include "storage/rows/version.h"
#include "wire/bucket_set.h"
#include "wire/pack.h"         /* struct pack_range */
#include "wire/request_mode.h" /* enum write_kind, enum range_flags */

struct expiry_filter;
struct fragment;
struct fragments;
struct ghost_list;
struct lsm_tree;

#define FRAGMENTS_MAX (1u << 18) /* per shard: enough for 100,000 tables and a unique index each */

/* ---- the fragments of one shard ---- */

struct fragments_options {
    struct memory *memory; /* the store's row memory; must outlive the fragments */
    struct arena *arena;   /* holds the bookkeeping; must live as long as the shard */
    struct lsm_tree *tree; /* receives all committed changes; must outlive the fragments */
    uint32_t writer_count; /* initial number of slots for concurrent transactions */
    /* The most fragments at one time, including index tables and tables that are being dropped. It
     * must not exceed FRAGMENTS_MAX. */
    uint32_t fragment_count_max;
    /* Tests set this to assert L2, which costs a lookup in the files for each missing key. */
    bool checks_loads;
    /* Tests set this to let every second transaction spill, however small it is (L11). */
    bool spills_small;
};
struct fragments *fragments_open(const struct fragments_options *options);
/* Frees all fragments at once, when the shard stops or leaves the node. */
void fragments_close(struct fragments *fragments);
struct writers *fragments_writers(struct fragments *fragments);
/* Frees up to `budget` allocations that were retired (unlinked, but possibly still read) during the
 * step. Call it at the end of each step. Returns true if none is left. */
bool fragments_step_end(struct fragments *fragments, uint32_t budget);
/* Frees all unlinked rows and versions whose freeing was deferred, without a budget. */
void fragments_free_retired(struct fragments *fragments);
/* Returns whether the shard has a fragment slot for one more table. A sixteenth of the slots is
 * reserved. A table that replaces another one, as in TRUNCATE (need is MEMORY_APPLY), may use half
 * of that reserve. The other half is for backup replicas that have not finished freeing dropped
 * tables. */
bool fragments_have_slots(const struct fragments *fragments, enum memory_need need);
/* Returns the fragment of a table, or NULL if there is none. */
struct fragment *fragments_find(const struct fragments *fragments, uint32_t table_id);
/* Returns the fragment with the lowest table id at or above `table_id`, or NULL if there is none.
 */
struct fragment *fragments_next(const struct fragments *fragments, uint32_t table_id);
/* Returns whether there is memory for a new table or a new table definition of definition_bytes.
 * Check this before logging the change, because a logged change must not fail. */
bool fragments_have_room(const struct fragments *fragments, enum memory_need need,
                         size_t definition_bytes);
/* Returns the bytes of superseded row versions that have not been collected yet. */
uint64_t fragments_garbage_bytes(const struct fragments *fragments);
/* Returns whether any old row version or tombstone waits to be collected. */
bool fragments_has_garbage(const struct fragments *fragments);
/* Returns whether some garbage waits only for a newer list of the live snapshots, so that memory
 * will be freed soon. */
bool fragments_is_freeing(const struct fragments *fragments);
/* Returns whether garbage can be collected if all live snapshots to `complete_below` are known. */
bool fragments_can_collect(const struct fragments *fragments, uint64_t complete_below);
/* Returns whether tombstones wait for a flush (FRAGMENT-COLLECT-4), or for a collection after
 * it. */
bool fragments_have_parked_tombstones(const struct fragments *fragments);

enum fragment_life { FRAGMENT_IN_USE, FRAGMENT_RETIRED };

/* ---- schema ---- */

/* The row and key layouts computed from a table definition. They are immutable and shared by all
 * users of the table. */
struct fragment_schema {
    const struct table_definition *definition;
    const struct row_layout *row;
    const struct key_layout *primary; /* layout of the primary key */
    /* The layout of each index's own key parts, in the order of definition->indexes. It is NULL for
     * an inverted index. */
    const struct key_layout *const *parts;
    const struct key_layout *const *entries; /* like `parts`, followed by the primary key */
    /* Whether rows may be in an older format, with dropped columns that can be freed (V8). */
    bool may_reclaim;
    /* Whether the table is sharded by bucket, so that rebalancing moves its rows (E3). */
    bool is_movable;
    bool is_index_table; /* whether this hidden table stores a unique or global index */
    const struct key_layout *shard_key; /* the parts of the primary key that select the bucket */
};
/* Returns the bucket of the row with this primary key. The key of a long value's part has the
 * bucket of its row. The bytes need not be a valid key. */
uint32_t fragment_bucket_of(const struct fragment_schema *schema, struct slice key);
/* Returns whether a table with these options and this name holds the entries of a unique or global
 * index. Partitions are hidden tables too, so the prefix of the name decides. */
bool fragment_is_index_table(uint32_t options, struct slice name);
/* Computes the layouts in `arena`. The result borrows `definition`, which must live as long. */
struct fragment_schema *fragment_schema_make(const struct table_definition *definition,
                                             struct arena *arena);

/* Creates an empty fragment for a table, using the memory reserve if needed. Returns DUPLICATE if
 * the table has a fragment, BUSY if all fragment slots are in use, or FULL if there is no memory.
 */
MUST_USE enum status fragment_open(struct fragments *fragments,
                                   const struct fragment_schema *schema,
                                   struct fragment **fragment_out);
/* Drops a fragment incrementally, freeing up to `budget` rows per call. Returns true when it is
 * gone. fragments_find stops finding it after the first call. No transaction may use the fragment
 * or have pending writes in it. */
MUST_USE bool fragment_drop(struct fragment *fragment, uint32_t budget);
/* Switches the fragment to a new table definition. Indexes are matched by id, and new ones start
 * empty. The trees of removed indexes are freed later by fragments_empty. If this returns FULL,
 * nothing has changed. */
MUST_USE enum status fragment_set_schema(struct fragment *fragment,
                                         const struct fragment_schema *schema);
const struct fragment_schema *fragment_schema_of(const struct fragment *fragment);
uint32_t fragment_table_id(const struct fragment *fragment);
/* Returns whether the fragment has no queued garbage and no pending writes, which is required to
 * unload its schema. It can then only be scanned in primary key order, or dropped. */
bool fragment_may_unload_schema(const struct fragment *fragment);
void fragment_unload_schema(struct fragment *fragment);
/* Gives an unloaded fragment its schema back. The table definition must be unchanged. */
void fragment_load_schema(struct fragment *fragment, const struct fragment_schema *schema);
struct fragment_backfill {
    struct buffer resume; /* the primary key of the last row that is done */
    uint64_t row_count;   /* the rows that are done */
};
/* Fills a new index from existing rows, for CREATE INDEX. It adds entries for all versions of the
 * next rows, until it has done the work of `budget` small rows. The index must be in state
 * WRITE_ONLY or BACKFILL. Returns END after the last row, OK if rows remain, or FULL. Cold rows
 * stay cold, and may cause NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_backfill(struct fragment *fragment, uint32_t index, uint32_t budget,
                                       enum memory_need need, struct fragment_backfill *progress);
/* Returns a row in the table's newest row format, or nothing for a piece of a dropped column's long
 * value. Replicas free dropped columns at their own pace, so compare rows in this form. */
struct slice fragment_newest_form(const struct fragment *fragment, struct slice key,
                                  struct slice stored, struct arena *scratch);
/* Frees the space of dropped columns in about `budget` rows after the primary key in `resume`, and
 * stores the last row's key there. The schema must have may_reclaim. Returns END after the last
 * row, OK if rows remain, or FULL. After FULL, retry when there is memory. */
MUST_USE enum status fragment_reclaim(struct fragment *fragment, uint32_t budget,
                                      struct buffer *resume);
/* The progress of compaction in one fragment. It begins with zeros and an empty key. */
struct fragment_compaction {
    uint32_t segment;     /* the next segment of the hash index */
    uint32_t index;       /* the position of the current tree; the rows follow the last one */
    struct buffer resume; /* the key at which that tree or the rows continue */
};
/* Moves the fragment's allocations out of the closed pages (memory_compact.h), and subtracts its
 * work in rows from *budget_io. Returns true when all are visited. A fragment with rows needs its
 * schema. */
MUST_USE bool fragment_compact(struct fragment *fragment, struct fragment_compaction *progress,
                               uint32_t *budget_io);
/* Frees up to `budget` nodes of the trees of dropped indexes. Returns true if none is left. */
MUST_USE bool fragments_empty(struct fragments *fragments, uint32_t budget);
/* Returns whether fragments_empty has work. */
bool fragments_have_dropped_trees(const struct fragments *fragments);

/* ---- one row, whose key must be loaded (fragment_cache.h) ---- */

/* An encoded primary key and its hash (key_hash), which the caller has usually computed already to
 * choose the shard. */
struct fragment_key {
    struct slice bytes;
    uint64_t hash;
};
static inline struct fragment_key fragment_key_of(struct slice bytes) {
    return (struct fragment_key){bytes, key_hash(bytes)};
}

/* Returns whether the key has no row and no write of an undecided transaction. */
bool fragment_key_is_vacant(const struct fragment *fragment, const struct fragment_key *key);
/* Returns the writer of the row's newest version if that is undecided, or else WRITER_NONE. */
uint32_t fragment_key_writer(const struct fragment *fragment, const struct fragment_key *key);
/* Returns the memory of the old versions that live snapshots keep of a wide, resident row. It is 0
 * for a narrow row, and for one with a pending version. */
uint64_t fragment_retained_bytes(const struct fragment *fragment, const struct fragment_key *key);
/* A key that was found by its hash. `row` is a recent version that is in memory, or empty. */
struct fragment_hashed {
    struct slice key, row;
    bool is_vacant; /* whether the key has neither a row nor a pending write */
};
/* Finds the key of a lock, which has only its hash. Returns false if no row has that hash. */
bool fragment_find_hashed(const struct fragment *fragment, uint64_t hash,
                          struct fragment_hashed *found_out);
/* Finds the version of a row that `view` sees. The result and read_out are as for version_find. */
MUST_USE enum version_found fragment_read(const struct fragment *fragment,
                                          const struct fragment_key *key,
                                          const struct version_view *view,
                                          struct version_read *read_out);
/* Prefetches the hash index's cache line for a key. When reading a list of keys, call it a few keys
 * ahead of fragment_read. */
void fragment_read_ahead(const struct fragment *fragment, const struct fragment_key *key);
/* Prefetches what fragment_read will need for up to FRAGMENT_GROUP_KEYS keys, given by their
 * hashes. */
#define FRAGMENT_GROUP_KEYS 16
void fragment_read_group_ahead(const struct fragment *fragment, const uint64_t *hashes,
                               uint32_t count);

struct fragment_write {
    struct fragment_key key;
    enum write_kind kind;
    struct slice row; /* the new row, which is copied; unused for DELETE */
    /* The slot of the writing transaction, which must be ACTIVE and hold the key's exclusive lock.
     */
    uint32_t writer;
    /* The number of the writing statement. It must not be below that of the transaction's earlier
     * writes, unless those were rolled back. */
    uint32_t statement;
    /* How much of the memory reserve the write may use. A DELETE gets at least MEMORY_SHRINK. */
    enum memory_need need;
    /* If this is not NULL and the replaced row is a stub, it gets the trailer. The write may
     * free the stub itself. */
    struct buffer *replaced_trailer;
    /* Whether the writer has no lock on this key, which only a piece of a long row allows. */
    bool lacks_lock;
    bool is_key_unused; /* No row has ever had the key, so it need not be loaded (L2). */
    bool restates;      /* The version gets VERSION_RESTATES. */
};
/* Adds a pending version to a row. Returns DUPLICATE for an INSERT of an existing row, and
 * NOT_FOUND for an UPDATE or DELETE of a missing one, judged by the newest version including the
 * writer's own. Returns INVALID if the row does not match the key, and FULL or TOO_LARGE if it
 * cannot be stored. After an error nothing has changed. */
MUST_USE enum status fragment_write(struct fragment *fragment, const struct fragment_write *write);

/* The statements of an ACTIVE writer that are only seen or undone together (X9). */
struct fragment_settled {
    uint32_t writer;
    uint32_t from, below;
    uint32_t statement; /* the newest one, which is not among them */
};
/* Frees a version that those statements have overwritten, for each row that the newest statement
 * has written. No cursor over the indexes or the write set may be open. */
void fragment_drop_overwritten(struct fragments *fragments, const struct fragment_settled *settled);

/* The final state of one row that a transaction has written, for its log record. Rows are reported
 * in the order of their last write. A row that the transaction inserted and deleted again is
 * omitted. */
struct fragment_written {
    const struct fragment *fragment;
    uint32_t table_id;
    struct slice key;
    struct slice row; /* empty when is_delete */
    bool is_delete;
    uint32_t anchor;
    const struct version *newest; /* the pending version that has `row`, or NULL for a cold row */
    struct slice before;          /* of a cold row */
};
/* Returns the committed row that the write replaces or deletes (S3). It is empty if there is none,
 * and also for an entry of a unique or global index or a piece of a long row. If the writer has
 * restated the row, the result is that version (S3a). */
struct slice fragment_written_before(const struct fragment_written *written);
/* Reads a part of such a row, even if the part is cold or has been deleted. The bytes are
 * valid until the step ends. The part of a dropped column may be gone, and is then empty. Returns
 * OK, NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_read_part(const struct fragment *fragment, struct slice key,
                                        struct arena *scratch, struct slice *part_out);
struct fragment_written_cursor {
    uint32_t chunk, index; /* both 0 at the start */
};
/* Returns the next row in the write set of an ACTIVE or PREPARED writer, or false at the end.
 * writer_log_spilled has the others. */
bool fragment_written_next(const struct fragments *fragments, uint32_t writer,
                           struct fragment_written_cursor *cursor,
                           struct fragment_written *written_out);

/* One pending version, as the statement `statement` has written it. */
struct fragment_pending {
    uint32_t table_id, statement;
    struct slice key, row;
    bool is_delete, restates;
    bool is_lock; /* whether this spilled version stands for the lock on its row */
};
/* Lists all pending versions of an ACTIVE writer in `arena`, in the order of their statements.
 * Unlike fragment_written_next, it includes those that later statements have replaced.
 * writer_has_copied must be true. */
struct fragment_pending *fragment_pending_of(const struct fragments *fragments, uint32_t writer,
                                             struct arena *arena, uint64_t *count_out);
/* Lists only those of the statements after this one. The writer must have spilled none. */
struct fragment_pending *fragment_pending_after(const struct fragments *fragments, uint32_t writer,
                                                uint32_t statement, struct arena *arena,
                                                uint64_t *count_out);

/* Returns a running count of the work spent searching version chains for index keys and copying
 * wide rows, in units of rows. It counts against the budgets of commits and rollbacks. */
uint64_t fragments_search_work(const struct fragments *fragments);
/* Returns whether writes have overtaken the cleanup of decided transactions by so many rows that
 * large writers must wait for it (FRAGMENT-COMMIT-4). */
bool fragments_have_resolved_many(const struct fragments *fragments);
/* Writes the commit timestamp into up to `budget` pending row versions of a committed transaction.
 * Returns true when all are done and the transaction's slot, `writer`, may be closed. Readers see
 * the whole commit even before that, because they look up the transaction's state (VERSION-4). */
MUST_USE bool fragment_commit(struct fragments *fragments, uint32_t writer, uint32_t budget);
/* Removes up to `budget` pending versions of the statements numbered `statement` and higher, newest
 * first. Returns true when none is left. For an ACTIVE writer this rolls back a statement (X9).
 * After writer_decide_abort, pass 0 to roll back everything. */
MUST_USE bool fragment_undo(struct fragments *fragments, uint32_t writer, uint32_t statement,
                            uint32_t budget);
/* Returns whether the next write that fragment_undo would remove is an insert into a key without a
 * row, or the writer's first change of an entry of a unique or global index. If so, it stores that
 * key's table and hash. */
bool fragment_undo_unlocks(const struct fragments *fragments, uint32_t writer, uint32_t statement,
                           uint32_t *table_id_out, uint64_t *key_hash_out);

/* ---- committed rows from replication, recovery and shard copies ---- */

struct fragment_image {
    struct fragment_key key;
    struct slice row; /* copied; ignored when is_delete */
    bool is_delete;
    /* The image replaces a version with the same timestamp and position. A bucket move needs this,
     * because it may log several versions of a row in one record (T5). */
    bool wins_tie;
    bool is_blind; /* The previous version is unreadable, so the row is not loaded (R13). */
    uint64_t timestamp, position;
};
/* Adds a committed version to a row, using the memory reserve if needed. Does nothing if the row
 * already has this version or a newer one (D4). Dropped columns are not stored. Returns FULL or
 * TOO_LARGE if it cannot be stored. It loads the row first, and may fail as fragment_load. */
MUST_USE enum status fragment_apply(struct fragment *fragment, const struct fragment_image *image);

/* ---- fully replicated tables (E9) ---- */

/* Returns the largest timestamp at which a transaction of this replica has committed a write to the
 * fragment, or 0. Rows from fragment_apply do not count. */
uint64_t fragment_changed_at(const struct fragment *fragment);
/* Returns whether a fully replicated table may have a pending version whose writer has chosen a
 * timestamp. fragment_changed_at does not include such a change yet. */
bool fragment_has_undecided(const struct fragment *fragment);

/* ---- moves of buckets (fragment_move.c) ---- */

/* Receives committed versions of the rows in some buckets, including the parts of long rows. A
 * version comes without a log position, and its slices are valid only during the call. */
struct fragment_listener {
    const struct bucket_set *buckets;
    void *context;
    void (*take)(void *context, uint32_t table_id, const struct fragment_image *image);
};
/* Registers a listener for each row version that is committed from now on. NULL removes it. The row
 * is still locked during the call, so its versions arrive in commit order. */
void fragments_listen(struct fragments *fragments, const struct fragment_listener *listener);

/* Skipping this many keys of other buckets costs about as much as processing one row. */
#define WALK_KEYS_PER_ROW 8
/* The progress of a pass over a fragment in primary key order. */
struct fragment_walk {
    struct buffer resume; /* the last key that is done, or empty */
    uint32_t keys_left;   /* the budget, from which each call subtracts its work */
};
/* Passes the newest committed version of the next rows to `listener`. Returns END after the last
 * row, and OK when the budget is used up. Cold rows may cause NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_copy(const struct fragment *fragment,
                                   const struct fragment_listener *listener,
                                   struct fragment_walk *walk);
/* Removes the next rows of the buckets with all of their versions. The log must be applied up to
 * `position`. Returns as fragment_copy. After FULL, or BUSY for a row with a pending
 * version, a later call continues with that row. */
MUST_USE enum status fragment_purge(struct fragment *fragment, const struct bucket_set *buckets,
                                    uint64_t position, struct fragment_walk *walk);
/* Returns whether the fragment has no row, no piece of a long row and no tombstone. */
bool fragment_is_empty(const struct fragment *fragment);
/* Returns the memory of the fragment's resident rows and index entries. */
uint64_t fragment_used_bytes(const struct fragment *fragment);

/* ---- garbage collection ---- */

struct fragment_horizon {
    uint64_t complete_below;   /* the GC horizon: all live snapshots up to here are listed (V1) */
    const uint64_t *snapshots; /* the live snapshots, in ascending order */
    uint32_t snapshot_count;
};
/* Frees the superseded versions and tombstones that no snapshot can see (V1), and the index entries
 * that only they needed. Examines up to `budget` rows. Returns true if nothing more can be freed
 * until the GC horizon advances. */
bool fragment_collect(struct fragments *fragments, const struct fragment_horizon *horizon,
                      uint32_t budget);

/* An iterator over a row's keys in an inverted index. A row without keys yields one empty key, and
 * a tombstone yields none. */
struct inverted_keys {
    struct key_list_reader list;
    bool is_begun;
};

/* ---- scans ---- */

enum scan_direction { SCAN_FORWARD, SCAN_BACKWARD };
enum scan_want {
    SCAN_VISIBLE, /* rows that the view sees */
    /* The scan returns the rows that a locking read must lock, including those with another
     * transaction's uncommitted version. The caller locks each key, reads the newest version with
     * fragment_read, and keeps the row only if it still has this index entry
     * (fragment_entry_matches). A row that has several entries in the range is thus kept only once.
     */
    SCAN_CANDIDATES,
};
/* Identifies a commit by the row versions that it has written in this shard (T5). */
struct fragment_commit_name {
    uint64_t timestamp, position;
};
struct fragment_scan {
    struct fragment *fragment;
    uint32_t index; /* position in the table's list of indexes; 0 is the primary key */
    enum scan_direction direction;
    enum scan_want want;
    uint32_t range_flags; /* enum range_flags; bounds compare bytewise with entry keys */
    /* Whether to also return the internal records that hold the pieces of long rows. The
     * comparison of replicas needs them. */
    bool has_parts;
    /* A long scan reads ahead in the files, loads no row, and marks none as used. */
    bool is_long;
    /* If this is not NULL, a scan of many cold rows loads them only if the list has them. */
    struct ghost_list *ghosts;
    /* The caller needs only keys, so a cold row behind a secondary index is not read. */
    bool omits_rows;
    /* With omits_rows, such a row is made up from its entry (row/format/key_row.h). */
    bool decodes_entries;
    bool omits_lost; /* A scan of the primary key omits the rows that no replica can read (R17). */
    /* If this is not NULL, a scan for candidates may omit the cold rows that have not expired. */
    const struct expiry_filter *expired;
    struct slice lower, upper;
    struct version_view view;
    struct slice resume; /* entry key after which to continue; empty for the first call */
    /* If this is set, a scan of the past's primary key returns only that commit's rows (H4). */
    struct fragment_commit_name changed_by;
    /* the start that fragment_seek found for this range, or NULL */
    const struct ordered_cursor *begin;
};
struct fragment_row {
    struct slice key;   /* primary key */
    struct slice row;   /* the row's bytes; empty for a candidate that another transaction writes */
    struct slice entry; /* the entry key, for SCAN_CANDIDATES and inverted indexes; in the arena */
    /* The commit timestamp and log position of the returned version. They are set only for
     * SCAN_VISIBLE, and are 0 for the reader's own uncommitted version. */
    uint64_t timestamp, position;
};
struct fragment_batch {
    struct fragment_row *rows; /* output array, provided by the caller */
    uint32_t row_capacity;     /* at least 1 */
    uint32_t examine_max;      /* most index entries to examine in this call; at least 1 */
    size_t bytes_max;          /* stop once keys and rows reach this size; 0 means no limit */
    struct arena *arena;       /* holds `resume` and the entry keys */
    uint32_t row_count;        /* out: rows returned */
    uint32_t cold_count;       /* out: those of them that were not resident */
    uint32_t examined;         /* out: index entries examined */
    /* out: cost of skipping invisible versions, in rows; limited by examine_max */
    uint32_t chain_work;
    size_t bytes;        /* out: total size of the returned keys and rows */
    struct slice resume; /* out: key of the last entry that was skipped or returned */
    uint32_t writer;     /* out: after SCAN_MUST_WAIT, wait for this writer and then resume */
};
/* The start positions of several forward range scans, valid until the fragment changes. The cost of
 * a short range is mostly cache misses, which overlap when several ranges are looked up together.
 */
#define FRAGMENT_SEEKS_MAX 16
struct fragment_seeks {
    struct ordered_cursor begins[FRAGMENT_SEEKS_MAX];
    uint32_t count;
};
/* Finds where the first FRAGMENT_SEEKS_MAX of the packed `ranges` begin, and prefetches their first
 * rows. */
void fragment_seek(const struct fragment *fragment, uint32_t index, struct reader ranges,
                   struct fragment_seeks *seeks_out);

enum scan_result {
    SCAN_MORE,
    SCAN_END,
    SCAN_MUST_WAIT, /* the next row is that of a prepared transaction */
    SCAN_MUST_READ, /* the next entry needs blocks that were requested (fragment_cache.h) */
    SCAN_DAMAGED,   /* the next entry needs a block that cannot be read */
};
/* Scans the next batch of rows. The batch may hold rows whatever the result. They need not be
 * resident. A fragment with cold rows needs its schema. */
MUST_USE enum scan_result fragment_scan_next(const struct fragment_scan *scan,
                                             struct fragment_batch *batch);
/* Appends the key of a row's entry in an index, so that a scan can resume in the middle of a batch.
 * Do not use it for an inverted index, whose scans return the entry with each row. */
void fragment_entry_key(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct buffer *out);
/* Returns whether `row` has the entry key `entry` in the index. It may allocate from `scratch`. */
bool fragment_entry_matches(const struct fragment *fragment, uint32_t index, struct slice row,
                            struct slice entry, struct arena *scratch);

/* An iterator over the entry keys that a row has in an index. Set the fields up to `row` and zero
 * the rest. Each fragment_entries_next replaces the contents of entry_out. */
struct fragment_entries {
    const struct fragment *fragment;
    uint32_t index;
    struct slice key, row; /* the primary key and the row's bytes */
    struct inverted_keys keys;
    bool is_begun;
};
bool fragment_entries_next(struct fragment_entries *entries, struct buffer *entry_out);

/* ---- inverted indexes: a row has an entry for each of its keys ---- */

bool fragment_is_inverted(const struct fragment *fragment, uint32_t index);
/* The range that a forward scan is in, and the packed ranges that follow it. */
struct fragment_ranges {
    struct pack_range current;
    struct reader behind;
};
/* Returns whether a scan of an inverted index will reach this row again under a later entry. The
 * scan then skips the row now, so that it is returned only once. `row` must have its bytes and its
 * entry key. */
bool fragment_row_recurs(const struct fragment *fragment, uint32_t index,
                         const struct fragment_row *row, const struct fragment_ranges *ranges);

/* ---- statistics ---- */

struct fragment_statistics {
    uint64_t row_count;  /* as fragment_expected_row_count */
    uint64_t used_bytes; /* the sum of the index sizes */
    uint32_t index_count;
    /* estimated distinct keys of each index, over all key parts */
    uint64_t distinct[TABLE_INDEX_COUNT_MAX];
};
void fragment_statistics_of(const struct fragment *fragment,
                            struct fragment_statistics *statistics_out);
struct fragment_index_size {
    uint32_t id; /* the index's id in the table definition */
    uint64_t bytes;
};
/* Reports about how much memory each index would take if all rows were resident, and returns their
 * number. The primary key's size includes the rows. */
uint32_t fragment_index_sizes(const struct fragment *fragment,
                              struct fragment_index_size sizes_out[TABLE_INDEX_COUNT_MAX]);
/* Estimates how many rows are not resident. */
uint64_t fragment_cold_count(const struct fragment *fragment);
/* Returns the number of live rows. A pending version counts while its row is resident. */
uint64_t fragment_row_count(const struct fragment *fragment);
/* A scan that counts the rows of each bucket. Start with a zeroed struct and an empty last_key. */
struct fragment_count_scan {
    bool is_complete;
    struct buffer last_key; /* the scan's cursor: rows up to this primary key are counted */
    uint64_t row_counts[BUCKET_COUNT];
};
/* Attaches per-bucket row counts, which every write then keeps up to date. NULL detaches them. */
void fragment_set_count_scan(struct fragment *fragment, struct fragment_count_scan *count_scan);
/* Counts up to `budget` more rows. Returns END when the scan is complete, OK if rows remain,
 * NOT_CACHED or DAMAGED. The schema must be loaded. */
MUST_USE enum status fragment_count_scan_advance(struct fragment *fragment, uint32_t budget);

#endif
