/* cluster/dictionary/cow_map.h: entries of the dictionary in order, in versions that share what is
 * equal.
 *
 *   version 7:  | block | block | block |       a change copies the blocks that it touches,
 *                   \       |       |           and no others; entries and blocks are counted
 *   version 8:  | block | block | block' |
 *
 * So a version costs what has changed, however many tables there are. */
#ifndef CLUSTER_DICTIONARY_COW_MAP_H
#define CLUSTER_DICTIONARY_COW_MAP_H

#include "base/arena.h"

struct schema_table;

/* A database, table or object, as it came. Immutable but for `table`. */
struct schema_entry {
    uint32_t foreign_key_count;  /* blocks that hold it */
    uint64_t table_id;           /* 0: no table */
    struct slice database, name; /* name: empty for databases */
    struct slice bytes;          /* the definition; an object's or a database's own */
    struct schema_table *table;  /* NULL: nobody asked for it yet; schema.c makes and closes it */
    uint8_t kept[];              /* what the slices show */
};
/* With one reference, the caller's. */
struct schema_entry *schema_entry_make(struct chunk_source *source,
                                       const struct schema_entry *entry);
void schema_entry_release(struct chunk_source *source, struct schema_entry *entry);

enum cow_map_order { COW_MAP_BY_NAME, COW_MAP_BY_ID };
struct cow_map_block;
struct cow_map {
    struct chunk_source *source;
    enum cow_map_order order;
    struct cow_map_block **blocks;
    uint32_t block_count, block_room;
};
struct cow_map_place {
    uint32_t block, at;
};

void cow_map_open(struct cow_map *cow_map, struct chunk_source *source, enum cow_map_order order);
/* `cow_map` is closed; from now on it is as `from` is. */
void cow_map_copy(struct cow_map *cow_map, const struct cow_map *from);
void cow_map_close(struct cow_map *cow_map);
/* Keys are entries whose table_id, or database and name, count. NULL: there is none. */
struct schema_entry *cow_map_find(const struct cow_map *cow_map, const struct schema_entry *key);
/* The first place whose entry is not below the key. */
struct cow_map_place cow_map_seek(const struct cow_map *cow_map, const struct schema_entry *key);
/* The entry there, and the place behind it; NULL at the end. */
struct schema_entry *cow_map_next(const struct cow_map *cow_map, struct cow_map_place *place);
/* Takes a reference of its own. An entry with the same key goes. */
void cow_map_put(struct cow_map *cow_map, struct schema_entry *entry);
void cow_map_remove(struct cow_map *cow_map, const struct schema_entry *key);

#endif
