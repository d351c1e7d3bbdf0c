/* storage/rows/ordered_index.h: an in-memory B+ tree from entry keys to row handles, in memcmp
 * order.
 *
 * An entry key consists of the index's key parts followed by the primary key (KEY_WITH_PRIMARY in
 * row/format/key.h). Entries are therefore unique, and each always leads to the same row. A cursor
 * is valid only until the tree changes, so a scan that pauses must resume by key.
 *
 * The tree reads long primary keys from the rows, so a row must stay valid as long as it has an
 * entry. Only ordered_index_empty reads no row.
 *
 * The tree may be a cache of a larger index. It then marks the gaps, which are the places between
 * two entries where others may be missing (L5). An insert splits a gap, and a removal joins the
 * places on both sides.
 */
#ifndef STORAGE_ROWS_ORDERED_INDEX_H
#define STORAGE_ROWS_ORDERED_INDEX_H

#include "base/limits.h"
#include "storage/rows/memory.h"

#define ORDERED_KEY_BYTES_MAX (2 * KEY_ENCODED_BYTES_MAX) /* an index key plus a primary key */
#define ORDERED_LEVEL_MAX     16

struct ordered_index {
    struct memory *memory;
    uint32_t root; /* handle of the root node, or MEMORY_NONE before the first insert */
    uint32_t level_count;
    uint64_t entry_count;
    uint64_t node_count;
    uint64_t long_key_bytes; /* bytes of long keys that are allocated outside the nodes */
    bool may_have_gaps;
    bool ends_in_gap; /* whether a gap follows the last entry, or fills an empty tree */
};

/* Together with a key, names a position between two entries. */
enum ordered_side {
    ORDERED_BEFORE,       /* just before `key`, whether or not it exists */
    ORDERED_AFTER,        /* just after `key`, and before longer keys that begin with it */
    ORDERED_AFTER_PREFIX, /* after all entries that begin with `key` */
};
struct ordered_point {
    struct slice key;
    enum ordered_side side;
    uint64_t abbreviated_low,
        /* The lowest and highest abbreviated key (the first 8 bytes as a big-endian number) that
         * needs a full comparison with this point. */
        abbreviated_high;
};
/* Returns the position on the given side of `key`. The result borrows the key's bytes. */
struct ordered_point ordered_point_of(struct slice key, enum ordered_side side);

struct ordered_cursor {
    const struct ordered_index *index;
    uint32_t leaf;
    uint32_t at;
};

/* Initializes an empty tree. It allocates nothing before the first insert. */
void ordered_index_open(struct ordered_index *index, struct memory *memory);
/* Frees up to `budget` leaves, and returns true when the tree is empty. Until then, no other
 * function may be called on the tree. */
MUST_USE bool ordered_index_empty(struct ordered_index *index, uint32_t budget);

static inline uint64_t ordered_index_bytes(const struct ordered_index *index) {
    return index->node_count * 1024 + index->long_key_bytes;
}
/* Adds an entry. Returns DUPLICATE if it exists already. After FULL or TOO_LARGE, no entry was
 * added. */
MUST_USE enum status ordered_index_insert(struct ordered_index *index, struct slice key,
                                          uint32_t row, enum memory_need need);
/* Removes an entry, or returns NOT_FOUND. It allocates no memory. */
MUST_USE enum status ordered_index_remove(struct ordered_index *index, struct slice key);
/* Returns the row of the entry with exactly this key, or MEMORY_NONE. */
uint32_t ordered_index_find(const struct ordered_index *index, struct slice key);
/* Makes the entry with exactly this key lead to `row`, if there is one. Cursors stay valid. */
void ordered_index_move(struct ordered_index *index, struct slice key, uint32_t row);
/* Applies memory_move to the leaf for the key in `resume`, which is empty at first, and to the
 * nodes above it. Sets `resume` for the next leaf, or returns false after the last one. */
bool ordered_index_compact(struct ordered_index *index, struct buffer *resume);

/* These position the cursor on the first entry after the point, or on the last entry before it.
 * They return false if there is none. */
bool ordered_seek_right(const struct ordered_index *index, const struct ordered_point *point,
                        struct ordered_cursor *cursor_out);
bool ordered_seek_left(const struct ordered_index *index, const struct ordered_point *point,
                       struct ordered_cursor *cursor_out);
/* These position the cursor on the tree's first or last entry. They return false if the tree is
 * empty. */
bool ordered_seek_first(const struct ordered_index *index, struct ordered_cursor *cursor_out);
bool ordered_seek_last(const struct ordered_index *index, struct ordered_cursor *cursor_out);
/* Positions the cursor near the quantile part / parts of all entries, assuming that the subtrees of
 * a node are equally large. Returns false if there is no entry there. */
bool ordered_seek_part(const struct ordered_index *index, uint32_t part, uint32_t parts,
                       struct ordered_cursor *cursor_out);
/* These move the cursor by one entry. At the end of the tree they return false, and the cursor
 * becomes invalid. */
bool ordered_next(struct ordered_cursor *cursor);
bool ordered_previous(struct ordered_cursor *cursor);

uint32_t ordered_row(const struct ordered_cursor *cursor);
bool ordered_is_left(const struct ordered_cursor *cursor, const struct ordered_point *point);
/* Appends the key of the entry at the cursor to `out`. */
void ordered_key(const struct ordered_cursor *cursor, struct buffer *out);
/* Returns whether the entry at the cursor has exactly this key. */
bool ordered_key_equals(const struct ordered_cursor *cursor, struct slice key);

/* Makes an empty tree one gap. */
void ordered_index_open_gap(struct ordered_index *index);
/* Removes the entry with this key if there is one, and leaves a gap at its place. */
void ordered_index_evict(struct ordered_index *index, struct slice key);
/* Closes the gaps whose both ends lie between the points. An empty key is an end of the tree. */
void ordered_index_close_gaps(struct ordered_index *index, const struct ordered_point *lower,
                              const struct ordered_point *upper);
/* Returns whether one of `count` places is a gap: that of the point, and those that follow it
 * forward (step 1) or backward (step -1). */
bool ordered_index_meets_gap(const struct ordered_index *index, const struct ordered_point *point,
                             int32_t step, uint32_t count);
bool ordered_follows_gap(const struct ordered_cursor *cursor);

/* An ordered_run holds the rows of consecutive entries in one leaf. */
#define ORDERED_RUN_MAX 64
struct ordered_run {
    int32_t step;                    /* 1 to read forward, -1 to read backward */
    const struct ordered_point *end; /* where to stop, or NULL */
    uint32_t count;                  /* out: number of rows */
    bool has_ended;                  /* out: the next entry lies beyond `end` */
    uint32_t rows[ORDERED_RUN_MAX];  /* out: the row handles */
};
/* Reads up to `count_max` entries of the cursor's leaf, starting at the cursor, and prefetches
 * their rows. */
void ordered_run_read(const struct ordered_cursor *cursor, uint32_t count_max,
                      struct ordered_run *run);
/* Performs ordered_seek_right for several points, and overlaps the cache misses on their leaves. If
 * no entry follows a point, its cursor's leaf is MEMORY_NONE. */
void ordered_seek_many(const struct ordered_index *index, const struct ordered_point *points,
                       uint32_t count, struct ordered_cursor *cursors_out);

/* Asserts that the entries are ordered, can be found from the root, and match the count in both
 * directions. It is for tests and the simulator. */
void ordered_index_verify(const struct ordered_index *index);

#endif
