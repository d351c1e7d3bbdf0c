/* storage/rows/hash_index.h: the hash index from a primary key to its row.
 *
 * An entry holds 8 bits of the hash and the row's handle. The key itself is stored only in the row.
 * Callers pass the hash, which must always be hash_bytes of the encoded key. A group is a bucket of
 * one cache line (hash_index.c).
 */
#ifndef STORAGE_ROWS_HASH_INDEX_H
#define STORAGE_ROWS_HASH_INDEX_H

#include "storage/rows/version.h"

struct row_hash_index {
    struct memory *memory;
    uint64_t entry_count;
    /* The number of hash buckets (groups) in use. It satisfies 2^level <= group_count < 2^(level +
     * 1). */
    uint32_t group_count;
    uint32_t level;
    uint32_t overflow_count; /* overflow buckets, for statistics */
    uint32_t segment_count;  /* allocated segments, which are arrays of 64 buckets */
    uint32_t root;           /* handle of the array of directory page handles */
    uint32_t root_capacity;
};

/* Creates an empty index with 64 buckets. If this returns FULL, nothing was allocated. */
MUST_USE enum status hash_index_open(struct row_hash_index *index, struct memory *memory,
                                     enum memory_need need);
/* Frees up to `budget` segments with their entries, but not the rows. Returns true when the whole
 * index is freed. */
MUST_USE bool hash_index_close(struct row_hash_index *index, uint32_t budget);

/* Returns the handle of the row with this key, or MEMORY_NONE. */
uint32_t hash_index_find(const struct row_hash_index *index, struct slice key, uint64_t hash);
/* Returns the handle of a row whose key has this hash, or MEMORY_NONE. */
uint32_t hash_index_find_hash(const struct row_hash_index *index, uint64_t hash);
/* Prefetches the hash bucket that hash_index_find will read for this hash. */
void hash_index_fetch(const struct row_hash_index *index, uint64_t hash);
/* Returns the handle of a row that probably has this hash, or MEMORY_NONE. It reads only the bucket
 * that hash_index_fetch prefetches. */
uint32_t hash_index_guess(const struct row_hash_index *index, uint64_t hash);
/* Adds a row whose key is not in the index yet. If this returns FULL, nothing has changed. */
MUST_USE enum status hash_index_insert(struct row_hash_index *index, uint64_t hash, uint32_t row,
                                       enum memory_need need);
/* Removes a row that is in the index. It allocates no memory and cannot fail. */
void hash_index_remove(struct row_hash_index *index, uint64_t hash, uint32_t row);
/* Makes the entry of `row`, which must be in the index, lead to `moved` instead. */
void hash_index_move(struct row_hash_index *index, uint64_t hash, uint32_t row, uint32_t moved);
/* Applies memory_move to one segment, its overflow buckets and the directory above it. */
void hash_index_compact(struct row_hash_index *index, uint32_t segment);

/* Removes and returns an arbitrary row, to drain an index that is being dropped. Each emptied hash
 * bucket uses one unit of *budget. Returns MEMORY_NONE if the budget or the index is exhausted, and
 * hash_index_is_taken tells which. After the first call, only this function and hash_index_close
 * may be used. */
uint32_t hash_index_take(struct row_hash_index *index, uint32_t *budget);
static inline bool hash_index_is_taken(const struct row_hash_index *index) {
    return index->group_count == 0;
}
/* Returns the bytes of memory that the index uses, without the rows. */
uint64_t hash_index_bytes(const struct row_hash_index *index);

#endif
