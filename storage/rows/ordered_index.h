/* storage/rows/ordered_index.h: a B+tree from entry keys to row handles, in memcmp order.
 *
 * An entry key is the index's key parts and then the primary key (row/format/key.h,
 * KEY_WITH_PRIMARY), so entries are unique and one leads to one row for ever. A cursor is good
 * until the tree changes; from step to step one goes on by key. */
#ifndef STORAGE_ROWS_ORDERED_INDEX_H
#define STORAGE_ROWS_ORDERED_INDEX_H

#include "base/limits.h"
#include "storage/rows/memory.h"

#define ORDERED_KEY_BYTES_MAX (2 * KEY_ENCODED_BYTES_MAX) /* of the index and of the primary key */
#define ORDERED_LEVEL_MAX     16

struct ordered_index {
    struct memory *memory;
    uint32_t root; /* handle of a node; MEMORY_NONE: no node yet */
    uint32_t level_count;
    uint64_t entry_count;
    uint64_t node_count;
    uint64_t long_key_bytes; /* of keys kept outside nodes, leaves and separators */
};

/* A place between entries. */
enum ordered_side {
    ORDERED_BEFORE,       /* right before `key`, whether it is there or not */
    ORDERED_AFTER,        /* right after `key` and before its extensions */
    ORDERED_AFTER_PREFIX, /* after all entries that begin with `key` */
};
struct ordered_point {
    struct slice key;
    enum ordered_side side;
    uint64_t head_low,
        head_high; /* first 8 bytes of it, big endian, filled with 0 and as `side` needs */
};
struct ordered_point ordered_point_of(struct slice key, enum ordered_side side);

struct ordered_cursor {
    const struct ordered_index *index;
    uint32_t leaf;
    uint32_t at;
};

/* No memory is taken before the first insert. */
void ordered_index_open(struct ordered_index *index, struct memory *memory);
/* Frees up to `budget` nodes; true when nothing is left. Once begun, nothing else may be called
 * until then. */
MUST_USE bool ordered_index_empty(struct ordered_index *index, uint32_t budget);

static inline uint64_t ordered_index_bytes(const struct ordered_index *index) {
    return index->node_count * 1024 + index->long_key_bytes;
}
/* DUPLICATE: it is there already. FULL, TOO_LARGE: no entry was added. */
MUST_USE enum status ordered_index_insert(struct ordered_index *index, struct slice key,
                                          uint32_t row, enum memory_need need);
/* NOT_FOUND when it is not there. Needs no memory. */
MUST_USE enum status ordered_index_remove(struct ordered_index *index, struct slice key);
/* The row under exactly this key; MEMORY_NONE. */
uint32_t ordered_index_find(const struct ordered_index *index, struct slice key);

/* The first entry right of the point, or the last one left of it; false when there is none. */
bool ordered_seek_right(const struct ordered_index *index, const struct ordered_point *point,
                        struct ordered_cursor *cursor_out);
bool ordered_seek_left(const struct ordered_index *index, const struct ordered_point *point,
                       struct ordered_cursor *cursor_out);
/* The first or the last entry of all. */
bool ordered_seek_first(const struct ordered_index *index, struct ordered_cursor *cursor_out);
bool ordered_seek_last(const struct ordered_index *index, struct ordered_cursor *cursor_out);
/* An entry that about `part` of `parts` of all entries are left of: the way down takes every child
 * of a node for as large as the others. False when there is none. */
bool ordered_seek_part(const struct ordered_index *index, uint32_t part, uint32_t parts,
                       struct ordered_cursor *cursor_out);
/* Moves to the neighbour; false at the end, and the cursor is no longer good. */
bool ordered_next(struct ordered_cursor *cursor);
bool ordered_previous(struct ordered_cursor *cursor);

uint32_t ordered_row(const struct ordered_cursor *cursor);
bool ordered_is_left(const struct ordered_cursor *cursor, const struct ordered_point *point);
/* Appends the entry's key. */
void ordered_key(const struct ordered_cursor *cursor, struct buffer *out);
/* Whether the entry's key is `key`. */
bool ordered_key_equals(const struct ordered_cursor *cursor, struct slice key);

/* Entries that follow each other in one leaf. */
#define ORDERED_RUN_MAX 64
struct ordered_run {
    int32_t step;                    /* 1: to the right; -1: to the left */
    const struct ordered_point *end; /* NULL: none */
    uint32_t count;                  /* out */
    bool has_ended;                  /* out: the entry behind them is beyond `end` */
    uint32_t rows[ORDERED_RUN_MAX];  /* out */
};
/* Up to `count_max` entries from the cursor's on; starts to fetch their rows. */
void ordered_run_read(const struct ordered_cursor *cursor, uint32_t count_max,
                      struct ordered_run *run);
/* ordered_seek_right for each point, with the cache misses of their leaves overlapped. A cursor
 * that has no entry gets the leaf MEMORY_NONE. */
void ordered_seek_many(const struct ordered_index *index, const struct ordered_point *points,
                       uint32_t count, struct ordered_cursor *cursors_out);

/* CHECKs every node: order, levels, links, space. For tests and the simulator. */
void ordered_index_verify(const struct ordered_index *index);

#endif
