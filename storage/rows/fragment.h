/* storage/rows/fragment.h: the rows of one table in one shard, with their hash index and ordered
 * indexes.
 *
 * The shard's state machine decides (locks, timestamps, log); what is here stores and finds.
 * Nothing waits, nothing is sent. All calls belong to one thread; memory is that of the store
 * (storage/rows/memory.h).
 *
 *   write:    lock_acquire -> fragment_write (pending version) ... writer_prepare -> append,
 * confirmed -> writer_decide_commit -> fragment_commit until done -> lock_release_all ->
 * writer_close undo:     fragment_undo(statement) | writer_decide_abort -> fragment_undo(0) until
 * done -> as above replica, recovery, checkpoint load, learner:  fragment_apply garbage:
 * fragment_collect, some work each step
 *
 *   (FRAGMENT-1) An index entry exists for every (index, key) that some version of a row carries,
 *       pending ones included, and for no other; so an index scan finds what a table scan finds, at
 *       every readable snapshot (V2). An entry may lead to a row whose visible version carries
 *       another key: scans skip it.
 *   - A row has at most one place in the garbage queue, so a queued row handle is never stale.
 *   - Slices of rows and keys are borrowed: see (VERSION-3).
 *   - Trees are read by key from step to step; no position is kept.
 */
#ifndef STORAGE_ROWS_FRAGMENT_H
#define STORAGE_ROWS_FRAGMENT_H

#include "row/format/key.h"
#include "row/format/key_list.h"
#include "storage/rows/ordered_index.h"
#include "storage/rows/version.h"
#include "wire/pack.h"    /* struct pack_range */
#include "wire/request.h" /* enum write_kind, enum range_flags */

struct fragment;
struct fragments;

#define FRAGMENTS_MAX                                                                              \
    (1u << 18) /* of a shard: 100,000 tables with a unique key each, and room for dropped ones */

/* ---- the fragments of one shard ---- */

struct fragments_options {
    struct memory *memory; /* of the store; outlives the shard's fragments */
    struct arena *arena;   /* what is not rows lives here, as long as the shard */
    uint32_t writer_count; /* transactions at a time */
    /* tables at a time, hidden ones and those being dropped included; FRAGMENTS_MAX at most */
    uint32_t fragment_count_max;
};
struct fragments *fragments_open(const struct fragments_options *options);
/* Gives all memory back at once: a crash, or a shard that leaves the node. */
void fragments_close(struct fragments *fragments);
/* The shard's table of writers. */
struct writers *fragments_writers(struct fragments *fragments);
/* At the end of each step: what was retired in it is free from now on, up to `budget` cells at
 * once; true: none is left. */
bool fragments_step_end(struct fragments *fragments, uint32_t budget);
/* All of it. */
void fragments_free_retired(struct fragments *fragments);
/* Whether a table more may be asked for: a sixteenth is kept for tables that take another's place
 * (APPLY), half of that for replicas that are behind with dropping. */
bool fragments_have_slots(const struct fragments *fragments, enum memory_need need);
/* By table id, NULL when there is none. */
struct fragment *fragments_find(const struct fragments *fragments, uint32_t table_id);
/* In rising table id, from the first whose id is >= table_id; NULL at the end. */
struct fragment *fragments_next(const struct fragments *fragments, uint32_t table_id);
/* Whether there is memory for one more table, or another definition of one, whose bytes are kept
 * beside it: asked before it is logged, for then it has to be there. */
bool fragments_have_room(const struct fragments *fragments, enum memory_need need,
                         size_t definition_bytes);
/* Bytes of superseded versions that wait for fragment_collect. */
uint64_t fragments_garbage_bytes(const struct fragments *fragments);
/* Whether some of them go soon: as soon as X has moved. */
bool fragments_is_freeing(const struct fragments *fragments);
/* Whether some may go now. */
bool fragments_can_collect(const struct fragments *fragments, uint64_t complete_below);
/* Of those, about how many wait for a live snapshot to end. */
uint64_t fragments_held_bytes(const struct fragments *fragments);

/* ---- schema ---- */

/* Layouts computed once from a definition; only read afterwards, and shared by all that work with
 * the table. */
struct fragment_schema {
    const struct table_definition *definition;
    const struct row_layout *row;
    const struct key_layout *primary; /* the primary key alone */
    /* by ordinal in definition->indexes: its key parts; NULL: it is inverted */
    const struct key_layout *const *parts;
    const struct key_layout *const *entries; /* the same with the primary key behind it */
};
/* In `arena`, which outlives all use; `definition` is borrowed for as long. */
struct fragment_schema *fragment_schema_make(const struct table_definition *definition,
                                             struct arena *arena);

/* An empty fragment of that table, with memory of APPLY. BUSY: fragment_count_max are open; FULL;
 * DUPLICATE: the table has one. */
MUST_USE enum status fragment_open(struct fragments *fragments,
                                   const struct fragment_schema *schema,
                                   struct fragment **fragment_out);
/* Frees up to `budget` rows; true when the fragment is gone (also from fragments_find). No
 * transaction uses it, and no writer has an entry for it. */
MUST_USE bool fragment_drop(struct fragment *fragment, uint32_t budget);
/* From now on by this definition: indexes are matched by index id, new ones begin empty. FULL:
 * nothing changed. Trees of indexes that are gone wait for fragments_empty. */
MUST_USE enum status fragment_set_schema(struct fragment *fragment,
                                         const struct fragment_schema *schema);
const struct fragment_schema *fragment_schema_of(const struct fragment *fragment);
uint32_t fragment_table_id(const struct fragment *fragment);
/* A fragment at rest has no schema: it may be scanned in the order of the primary key, and
 * dropped. It may rest when no writer has written to it and nothing of it is to be collected. */
bool fragment_may_rest(const struct fragment *fragment);
void fragment_rest(struct fragment *fragment);
/* The same schema again. */
void fragment_wake(struct fragment *fragment, const struct fragment_schema *schema);
/* CREATE INDEX on rows that are there: puts the entries of all versions of up to `budget` rows,
 * from behind the primary key `resume->data` on, and leaves there the last one's. The index is
 * WRITE_ONLY or BACKFILL. END: all rows have been seen; OK: go on; FULL: go on when there is
 * memory, or empty the index. */
MUST_USE enum status fragment_backfill(struct fragment *fragment, uint32_t index, uint32_t budget,
                                       enum memory_need need, struct buffer *resume);
/* DROP INDEX: frees up to `budget` nodes of trees that no table has any more; true when there are
 * none. */
MUST_USE bool fragments_empty(struct fragments *fragments, uint32_t budget);

/* ---- one row ---- */

/* The primary key's bytes and their hash: hash_bytes (base/hash.h), which the caller has from the
 * bucket. */
struct fragment_key {
    struct slice bytes;
    uint64_t hash;
};
static inline struct fragment_key fragment_key_of(struct slice bytes) {
    return (struct fragment_key){bytes, key_hash(bytes)};
}

/* Whether the key has no row, and no open transaction has written to it. */
bool fragment_key_is_vacant(const struct fragment *fragment, const struct fragment_key *key);
/* What `view` sees under the key; read_out as for version_find. */
MUST_USE enum version_found fragment_read(const struct fragment *fragment,
                                          const struct fragment_key *key,
                                          const struct version_view *view,
                                          struct version_read *read_out);
/* For a list of keys: asks the processor to fetch what fragment_read will need. Call it a few keys
 * ahead. */
void fragment_read_ahead(const struct fragment *fragment, const struct fragment_key *key);
/* Some time after that, with the key's hash: the same for its row. */
void fragment_read_row_ahead(const struct fragment *fragment, uint64_t hash);

struct fragment_write {
    struct fragment_key key;
    enum write_kind kind;
    struct slice row;      /* none for DELETE; copied */
    uint32_t writer;       /* ACTIVE; holds the X lock of the key */
    uint32_t statement;    /* never below an earlier one of this writer that was not undone */
    enum memory_need need; /* a DELETE's is SHRINK at least */
    /* Or NULL: gets the row that was there, if any; a long one holds for the step. */
    struct slice *replaced_out;
};
/* Puts a pending version on the row. DUPLICATE, NOT_FOUND: as the kind says, by the newest version,
 * own ones included. INVALID: the row is another key's. FULL, TOO_LARGE. After a refusal nothing
 * has changed. */
MUST_USE enum status fragment_write(struct fragment *fragment, const struct fragment_write *write);

/* What a writer has written, for its log record: one item a row, the newest version of it, in the
 * order of last writes. Rows that were not there before and are deleted again are left out. */
struct fragment_written {
    const struct fragment *fragment;
    uint32_t table_id;
    struct slice key;
    struct slice row; /* empty when is_delete */
    bool is_delete;
};
struct fragment_written_cursor {
    uint32_t chunk, index; /* zeroed: at the begin */
};
/* false at the end. The writer is ACTIVE or PREPARED. */
bool fragment_written_next(const struct fragments *fragments, uint32_t writer,
                           struct fragment_written_cursor *cursor,
                           struct fragment_written *written_out);

/* A counter of the work, in rows, that was spent searching version chains for index keys. It counts
 * against the budgets of fragment_commit and fragment_undo, beside the writes. */
uint64_t fragments_search_work(const struct fragments *fragments);
/* Stamps versions of a COMMITTED writer, up to `budget` writes a call; true: all done, the slot may
 * be closed. Readers see the commit at once, done or not (VERSION-4). */
MUST_USE bool fragment_commit(struct fragments *fragments, uint32_t writer, uint32_t budget);
/* Removes the versions of statements >= `statement`, newest first, up to `budget` writes a call;
 * true: done. Roll back of a statement (X9) for an ACTIVE writer; 0 after writer_decide_abort. */
MUST_USE bool fragment_undo(struct fragments *fragments, uint32_t writer, uint32_t statement,
                            uint32_t budget);
/* Whether the next write that fragment_undo would remove is an insert into a vacant key. If so, it
 * returns that key's table and hash. */
bool fragment_undo_vacates(const struct fragments *fragments, uint32_t writer, uint32_t statement,
                           uint32_t *table_id_out, uint64_t *key_hash_out);

/* ---- committed state from elsewhere: replicas, recovery, checkpoint load, learners ---- */

struct fragment_image {
    struct fragment_key key;
    struct slice row; /* copied; ignored when is_delete */
    bool is_delete;
    uint64_t timestamp, position;
};
/* Puts a committed version on the row; it is ignored when the row's newest committed one has the
 * same or a later position (D4). May use the reserve. While images come out of order (a learner's
 * copy beside the log) the shard does not collect, so that a deletion is still there when an older
 * image follows it. FULL, TOO_LARGE. */
MUST_USE enum status fragment_apply(struct fragment *fragment, const struct fragment_image *image);

/* ---- garbage ---- */

struct fragment_horizon {
    uint64_t complete_below;   /* X of V1: the set has every live snapshot at or below it */
    const uint64_t *snapshots; /* rising */
    uint32_t snapshot_count;
};
/* Drops superseded versions and deletions that V1 allows, with the index entries that nothing
 * needs any more. Looks at up to `budget` rows; true: nothing more to do before the horizon moves.
 */
bool fragment_collect(struct fragments *fragments, const struct fragment_horizon *horizon,
                      uint32_t budget);

/* The keys of a row in an inverted index. One without keys has one that is empty; a deletion has
 * none. */
struct inverted_keys {
    struct key_list_reader list;
    bool is_begun;
};

/* ---- scans ---- */

enum scan_direction { SCAN_FORWARD, SCAN_BACKWARD };
enum scan_want {
    SCAN_VISIBLE,    /* rows that the view sees */
    SCAN_CANDIDATES, /* rows that a locking scan must lock before it knows: also those with a
                        pending version of another writer. Lock the key, fragment_read with a newest
                        view, then keep it if fragment_entry_matches: so each row comes exactly once
                      */
};
struct fragment_scan {
    const struct fragment *fragment;
    uint32_t index; /* ordinal; 0: in order of the primary key */
    enum scan_direction direction;
    enum scan_want want;
    uint32_t range_flags; /* enum range_flags; byte order of whole entry keys */
    bool has_parts;       /* of long values, among the rows: for a copy of all there is */
    struct slice lower, upper;
    struct version_view view;
    struct slice resume;                /* entry key behind which to go on; empty: from the begin */
    const struct ordered_cursor *begin; /* what fragment_seek found for the range; or NULL */
};
struct fragment_row {
    struct slice key;             /* primary key */
    struct slice row;             /* VISIBLE: its bytes */
    struct slice entry;           /* CANDIDATES, and inverted indexes: entry key, in the arena */
    uint64_t timestamp, position; /* VISIBLE: 0 for the reader's own pending version */
};
struct fragment_batch {
    struct fragment_row *rows; /* room given by the caller */
    uint32_t row_capacity;     /* at least 1 */
    uint32_t examine_max;      /* entries to look at in this call, at least 1 */
    size_t bytes_max;    /* of keys and rows: the one that reaches it is the last; 0: no bound */
    struct arena *arena; /* for resume and entry */
    uint32_t row_count;  /* out */
    uint32_t examined;   /* out: entries looked at */
    uint32_t chain_work; /* out: passing invisible versions, in rows; examine_max bounds it too */
    size_t bytes;        /* out: of keys and rows */
    struct slice resume; /* out: entry key of the last entry passed or returned */
    uint32_t writer;     /* out: MUST_WAIT for it, then go on from resume */
};
/* Where some ranges begin, going forward. Short ranges are mostly cache misses, of a leaf and of
 * rows; found together these overlap. Good until the fragment is changed. */
#define FRAGMENT_SEEKS_MAX 16
struct fragment_seeks {
    struct ordered_cursor begins[FRAGMENT_SEEKS_MAX];
    uint32_t count;
};
/* Of the first packed ranges, as many as there is room for. */
void fragment_seek(const struct fragment *fragment, uint32_t index, struct reader ranges,
                   struct fragment_seeks *seeks_out);

enum scan_result { SCAN_MORE, SCAN_END, SCAN_MUST_WAIT };
/* Rows come with any result. */
MUST_USE enum scan_result fragment_scan_next(const struct fragment_scan *scan,
                                             struct fragment_batch *batch);
/* Appends the entry key of a row of that index, for a resume key in the middle of a batch. An
 * inverted index has no such key: its rows come with their entries. */
void fragment_entry_key(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct buffer *out);
/* Whether the row's bytes carry this entry key; `scratch` is used and given up to the caller. */
bool fragment_entry_matches(const struct fragment *fragment, uint32_t index, struct slice row,
                            struct slice entry, struct arena *scratch);

/* The entries that a row has in an index, one after the other, each into an emptied buffer. Filled
 * in up to `row`. */
struct fragment_entries {
    const struct fragment *fragment;
    uint32_t index;
    struct slice key, row; /* primary key, bytes */
    struct inverted_keys keys;
    bool is_begun;
};
bool fragment_entries_next(struct fragment_entries *entries, struct buffer *entry_out);

/* ---- inverted indexes: a row has an entry for each of its keys ---- */

bool fragment_is_inverted(const struct fragment *fragment, uint32_t index);
/* The range that a forward scan is in, and those behind it, packed. */
struct fragment_ranges {
    struct pack_range current;
    struct reader behind;
};
/* Will the scan meet the row again under another entry? `row` has its bytes and its entry. */
bool fragment_comes_again(const struct fragment *fragment, uint32_t index,
                          const struct fragment_row *row, const struct fragment_ranges *ranges);

/* ---- statistics ---- */

struct fragment_statistics {
    uint64_t row_count;  /* rows whose newest version is no deletion, pending ones included */
    uint64_t used_bytes; /* rows, versions and indexes */
    uint32_t index_count;
    uint64_t distinct[TABLE_INDEX_COUNT_MAX]; /* by ordinal: approximate count of distinct keys (all
                                                 parts) */
};
void fragment_statistics_of(const struct fragment *fragment,
                            struct fragment_statistics *statistics_out);
/* Appends some keys of each index, as COUNTED has them. */
void fragment_sample(const struct fragment *fragment, struct buffer *out);
/* Appends some committed rows, as COUNTED has them. */
void fragment_sample_rows(const struct fragment *fragment, uint32_t shard, struct buffer *out);

#endif
