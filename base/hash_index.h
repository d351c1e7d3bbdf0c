/* base/hash_index.h: a hash index on the positions of a growing array.
 *
 * It replaces the linear search in a list whose length a client chooses, such as names that must be
 * unique. A search returns candidates in ascending order of position, and the caller compares them
 * with its key:
 *
 *   struct hash_search search = hash_search_open(&index, &list, &name);
 *   for (uint32_t i; hash_search_next(&search, &i);)
 *       if (slice_equal_nocase(names[i], name)) return i;
 *
 * A search first adds the items that were appended since the last one, so the code that appends
 * need not know of the index. The array may move, but an item's hash must not change. A short list
 * is never hashed: all of its positions are candidates. A search yields after a certain amount of
 * work (WAIT-7), so a list full of collisions still lets other fibers run.
 */
#ifndef BASE_HASH_INDEX_H
#define BASE_HASH_INDEX_H

#include "base/arena.h"

struct waiter;

/* A zeroed index is empty. */
struct hash_index {
    struct hash_link *links;     /* One link for each position of the array. */
    struct hash_bucket *buckets; /* NULL while the list is too short to be hashed. */
    uint32_t count, capacity;    /* The capacity applies to both arrays, and is a power of two. */
};

struct hashed_list {
    const void *items; /* The address of the first item. */
    size_t item_bytes;
    size_t key_offset; /* The offset of the key within an item. */
    uint32_t count;
    uint64_t (*hash)(const void *key);
    struct arena *arena;   /* The index allocates its arrays here. */
    struct waiter *waiter; /* If it is NULL, a search never yields. */
};

struct hash_search {
    const struct hash_index *index;
    struct waiter *waiter;
    uint32_t position, count;
};

/* Starts a search for the positions whose key may equal `key`, which has the type of the items'
 * keys. */
struct hash_search hash_search_open(struct hash_index *index, const struct hashed_list *list,
                                    const void *key);
/* Returns false when no candidate is left. */
bool hash_search_next(struct hash_search *search, uint32_t *position_out);

/* Hashes a struct slice so that names that are slice_equal_nocase have the same hash. */
uint64_t hash_of_name(const void *name);

#define HASH_INDEX_NONE UINT32_MAX
/* Searches a list whose keys are names, and ignores list->hash. Returns the first position with the
 * name, regardless of case, or HASH_INDEX_NONE. */
uint32_t hash_index_find_name(struct hash_index *index, struct hashed_list list, struct slice name);

#endif
