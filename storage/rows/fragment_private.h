/* storage/rows/fragment_private.h: what fragment*.c and inspect.c share.
 */
#ifndef STORAGE_ROWS_FRAGMENT_PRIVATE_H
#define STORAGE_ROWS_FRAGMENT_PRIVATE_H

#include "storage/rows/distinct.h"
#include "storage/rows/fragment.h"
#include "storage/rows/hash_index.h"
#include "storage/rows/lock.h"
#include "storage/rows/ordered_index.h"
#include "storage/rows/version_private.h"

enum { GARBAGE_PARKED_MAX = 64 };
/* Comparing this many keys, or passing this many versions, costs about as much as a row of work. */
enum { KEYS_PER_WORK_ROW = 16, VERSIONS_PER_WORK_ROW = 64 };

/* ---- the place of a version inside its row's cell ---- */

enum {
    ROW_INLINE_UNITS_MASK = 0x0fff, /* of row_anchor.inline_units */
    ROW_IS_PART = 0x1000,           /* of a long value: FRAGMENT-ROW-2 */
    ROW_INLINE_USED = 0x2000,       /* a version is there */
    ROW_QUEUED = 0x4000,            /* the row has an entry in the garbage queue */
    ROW_PARKED = 0x8000,            /* the row has an entry that waits for a snapshot to end */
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
/* A row without room has the next cell behind it, which may be a version's of its own. */
static inline bool row_has_inline(const struct row_anchor *anchor, uint32_t row, uint32_t version) {
    return row_inline_bytes(anchor) > 0 && version == row_inline_version(anchor, row);
}
static inline size_t row_cell_bytes(const struct row_anchor *anchor) {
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

/* ---- garbage ---- */

/* A cell of its own, taken when the write is made, so that a commit never lacks memory. */
struct garbage_entry {
    uint32_t next;
    uint32_t row;
    uint64_t fragment_slot : 18;
    uint64_t is_parked : 1; /* the entry waits, or has waited, for a snapshot to end */
    /* Otherwise there is nothing to do until X has passed the superseding version. These are the
     * low bits of its timestamp; garbage.timestamp_max supplies the others. */
    uint64_t timestamp_low : 45;
};
#define GARBAGE_TIMESTAMP_MASK (((uint64_t)1 << 45) - 1)
static_assert(FRAGMENTS_MAX == 1u << 18, "a slot fits its field");
static_assert(sizeof(struct garbage_entry) == MEMORY_UNIT_BYTES, "the smallest cell");

struct garbage_queue {
    uint32_t first, last;
};
struct garbage_parked {
    uint64_t snapshot; /* for which its rows wait */
    struct garbage_queue queue;
    uint64_t count;
};
struct garbage {
    struct garbage_queue queue;
    struct garbage_parked parked[GARBAGE_PARKED_MAX];
    uint64_t entry_count, parked_count;
    uint64_t bytes;         /* of superseded versions */
    uint64_t timestamp_max; /* the largest that an entry was given */
};

/* ---- fragments ---- */

struct fragment_index {
    uint32_t id; /* of its definition */
    struct ordered_index tree;
    /* cell of a struct distinct; MEMORY_NONE: no key was added, or there was no memory for it */
    uint32_t distinct;
};

enum fragment_state {
    FRAGMENT_FREE,
    FRAGMENT_OPEN,
    FRAGMENT_DROPPING,
    FRAGMENT_GHOST, /* dropped; garbage entries still name its slot */
};

struct fragment {
    struct fragments *owner;
    const struct fragment_schema *schema;
    enum fragment_state state;
    uint32_t slot;
    uint32_t next_free; /* FREE: the next such slot */
    uint32_t table_id;
    uint32_t index_count;
    uint32_t indexes_cell;          /* handle of `indexes` */
    struct fragment_index *indexes; /* by ordinal of the definition */
    struct row_hash_index hash;     /* opened with the first row */
    uint64_t row_count;             /* newest version is no deletion */
    uint64_t row_bytes;             /* cells of rows and versions */
    uint64_t garbage_count;         /* entries that name this slot */
};

/* Trees of dropped indexes: a cell. */
struct fragment_trees {
    uint32_t next; /* cell */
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
    struct fragment **blocks; /* FRAGMENT_BLOCK slots each, made when they are needed */
    uint32_t slot_count;      /* made */
    uint32_t slot_max;
    uint32_t free_first;           /* FRAGMENT_NONE: none of those made is free */
    uint32_t used_count;           /* not free */
    struct fragment_place *places; /* open ones by rising table id */
    uint32_t place_count, place_capacity;
    struct garbage garbage;
    uint32_t retired_first;       /* cells to give back at the end of the step */
    uint32_t trees_first;         /* cell of struct fragment_trees: to be emptied */
    uint64_t compared_count;      /* keys of other versions that were compared to remove entries */
    struct buffer key, other_key; /* scratch of fragment_index.c; keep their capacity */
};

#define FRAGMENT_BLOCK 64
#define FRAGMENT_NONE  UINT32_MAX

static inline struct fragment *fragment_at(const struct fragments *fragments, uint32_t slot) {
    return &fragments->blocks[slot / FRAGMENT_BLOCK][slot % FRAGMENT_BLOCK];
}
/* MEMORY_NONE: there is none. */
static inline uint32_t fragment_row_find(const struct fragment *fragment, struct slice key,
                                         uint64_t hash) {
    if (fragment->hash.group_count == 0) return MEMORY_NONE;
    return hash_index_find(&fragment->hash, key, hash);
}
/* Nothing is left of it: its slot may be used again. */
void fragment_free(struct fragment *fragment);

static inline struct memory *fragment_memory(const struct fragment *fragment) {
    return fragment->owner->memory;
}

/* fragment_row.c: rows and versions as cells */

/* A row without a version, in the hash index and the primary ordered index. `size` bytes of a row
 * get room inside its cell if they are not too many. FULL, TOO_LARGE: nothing is left. */
MUST_USE enum status row_make(struct fragment *fragment, const struct fragment_key *key,
                              size_t size, enum memory_need need, uint32_t *row_out);
/* Takes a row without versions out of both indexes and retires it. */
void row_remove(struct fragment *fragment, uint32_t row);
struct version_make {
    struct slice bytes;
    bool is_tombstone;
    enum memory_need need;
};
/* A committed version of timestamp and position 0 that is not in the chain yet. */
MUST_USE enum status version_make(struct fragment *fragment, uint32_t row,
                                  const struct version_make *make, uint32_t *version_out);
/* Retires a version that is in no chain. */
void version_free(struct fragment *fragment, uint32_t row, uint32_t version);
/* Takes `version`, which is right below `newer` (MEMORY_NONE: the newest), out of the chain, with
 * the index entries that only it needs. */
void version_drop(struct fragment *fragment, uint32_t row, uint32_t newer, uint32_t version);
/* The newest version moves into the row's cell when it is committed and there is room. */
void row_settle(struct fragment *fragment, uint32_t row);
/* Counts the row by its newest version: call it around each change of the newest version. */
int32_t row_live(const struct fragment *fragment, uint32_t row);
/* The one way of giving back what a reader could hold: at the end of the step. */
void fragment_retire(struct fragment *fragment, uint32_t handle, size_t size);

/* fragment_index.c: entries of the secondary indexes */

/* Puts the entries of a version that will be right above `older` (MEMORY_NONE: nothing) and sets
 * VERSION_SAME_KEYS. FULL, TOO_LARGE: no entry was added. */
MUST_USE enum status fragment_index_link(struct fragment *fragment, uint32_t row, uint32_t version,
                                         uint32_t older, enum memory_need need);
/* The version is in the chain, below `newer` (MEMORY_NONE: newest), and leaves it: removes the
 * entries that no other version of the row needs. */
void fragment_index_unlink(struct fragment *fragment, uint32_t row, uint32_t newer,
                           uint32_t version);
/* The version has left the chain, perhaps with others of the same keys: removes its entries that no
 * version in the chain needs. */
void fragment_index_forget(struct fragment *fragment, uint32_t row, uint32_t version);
/* Whether all versions of the row carry the same secondary keys, as far as the flags of a few
 * versions tell. */
bool row_keys_are_same(const struct fragment *fragment, uint32_t row);

/* fragment_inverted.c: indexes that have an entry for each key in a list */

static inline bool index_is_inverted(const struct fragment *fragment, uint32_t index) {
    return fragment->schema->entries[index] == NULL;
}
struct inverted_keys inverted_keys_of(const struct fragment *fragment, uint32_t index,
                                      const struct version *version);
bool inverted_keys_next(struct inverted_keys *keys, struct slice *key_out);
/* The entry of such a key, into an emptied buffer. */
void inverted_entry(struct slice key, struct slice primary, struct buffer *out);
struct inverted_row {
    uint32_t row;
    const struct version *version;
    const struct version *below; /* whose entries are there; NULL: none */
};
/* Puts what is not there yet. After a refusal some entries may be: INVERTED_SOME. */
MUST_USE enum status inverted_add(struct fragment *fragment, uint32_t index,
                                  const struct inverted_row *row, enum memory_need need);
enum inverted_removal { INVERTED_ALL, INVERTED_SOME /* some entries may be missing */ };
/* Removes the version's entries that no other one in the chain needs. */
void inverted_remove(struct fragment *fragment, uint32_t index, const struct inverted_row *row,
                     enum inverted_removal removal);
/* Have both the same keys? */
bool inverted_is_same(const struct fragment *fragment, uint32_t index, const struct version *a,
                      const struct version *b);
bool inverted_has_entry(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct slice entry);

/* fragment_collect.c */

/* A cell for garbage_note. FULL. */
MUST_USE enum status garbage_take(struct fragments *fragments, enum memory_need need,
                                  uint32_t *entry_out);
void garbage_give(struct fragments *fragments, uint32_t entry);
/* The row has something to collect once X reaches `timestamp`; the entry is used or given back. */
void garbage_note(struct fragment *fragment, uint32_t row, uint64_t timestamp, uint32_t entry);
/* Gives back all entries of all queues. */
void garbage_abandon(struct fragments *fragments);

#endif
