/* base/map.h: a hash table from 64-bit numbers to pointers.
 *
 * A lookup touches one or two cache lines. The order of iteration depends only on the keys and the
 * calls, and never on an address, so the simulator stays deterministic. The table grows by
 * rehashing everything at once. That suits up to about 100,000 members, but not the rows of a
 * table.
 */
#ifndef BASE_MAP_H
#define BASE_MAP_H

#include "base/arena.h"

struct map_slot {
    uint64_t key;
    void *value; /* NULL marks a free slot. */
};

struct map {
    struct chunk_source *source;
    struct map_slot *slots; /* NULL until the first insertion. */
    uint64_t slot_count;    /* A power of two, or 0. */
    uint64_t count;         /* The number of members. */
};

void map_open(struct map *map, struct chunk_source *source);
/* Frees the table, but not the values. The map is empty afterwards, and can be used again. */
void map_close(struct map *map);

/* Returns the key's value, or NULL if the key is absent. */
void *map_find(const struct map *map, uint64_t key);
/* Inserts or replaces the key's value, which must not be NULL. Returns the previous value, or NULL.
 */
void *map_put(struct map *map, uint64_t key, void *value);
/* Removes the key and returns its value, or returns NULL if the key is absent. */
void *map_remove(struct map *map, uint64_t key);
/* Grows the table so that it can hold `count` members without another allocation. */
void map_reserve(struct map *map, uint64_t count);

/* Iterates over the map. Start with *cursor = 0. Returns the next value, or NULL at the end.
 * key_out may be NULL. During an iteration, the only legal change is to replace the value that was
 * returned last. */
void *map_next(const struct map *map, uint64_t *cursor, uint64_t *key_out);

#endif
