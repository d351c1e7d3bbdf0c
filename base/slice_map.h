/* base/slice_map.h: a hash table from byte strings to pointers, which iterates in insertion order.
 *
 * The map borrows its keys. A key usually lies in the object that the value points to, and must
 * stay valid while it is in the map. The seed keeps clients, who choose the keys of some maps, from
 * preparing collisions. It does not affect the order of iteration. A map holds at most 2^30
 * members.
 */
#ifndef BASE_SLICE_MAP_H
#define BASE_SLICE_MAP_H

#include "base/arena.h"

struct slice_map_entry {
    struct slice key;
    uint64_t hash;
    void *value; /* NULL marks a removed entry. */
};

struct slice_map {
    struct chunk_source *source;
    struct slice_map_entry *entries; /* The entries in insertion order, including removed ones. */
    uint32_t *places; /* The hash table. It holds entry indexes plus 1, and 0 if free. */
    uint64_t seed;
    uint32_t entry_count; /* The number of entries, including removed ones. */
    uint32_t place_count; /* A power of two, or 0. `entries` has room for 3/4 as many. */
    uint32_t count;       /* The number of members. */
};

void slice_map_open(struct slice_map *map, struct chunk_source *source, uint64_t seed);
/* Frees the tables, but not the keys or values. The map is empty afterwards, and can be used again.
 */
void slice_map_close(struct slice_map *map);

/* Returns the key's value, or NULL if the key is absent. */
void *slice_map_find(const struct slice_map *map, struct slice key);
/* Inserts or replaces the key's value, which must not be NULL. Returns the previous value, or NULL.
 * An existing key keeps its position in the order, but the map borrows the new `key` from now on.
 */
void *slice_map_put(struct slice_map *map, struct slice key, void *value);
/* Removes the key and returns its value, or returns NULL if the key is absent. */
void *slice_map_remove(struct slice_map *map, struct slice key);

/* Iterates in insertion order. Start with *cursor = 0. Returns the next value, or NULL at the end.
 * key_out may be NULL. Members may be removed during an iteration, but not inserted. */
void *slice_map_next(const struct slice_map *map, uint32_t *cursor, struct slice *key_out);

#endif
