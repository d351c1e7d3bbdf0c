/* cluster/dictionary/cow_map.h: a sorted copy-on-write map of dictionary entries.
 *
 * A map is an array of pointers to sorted blocks of entries. Blocks and entries are
 * reference-counted, and several versions of a map share them:
 *
 *     version 7:  | block | block | block  |
 *                     |       |
 *     version 8:  | block | block | block' |    a change copies only the block that it touches
 *
 * A new dictionary version therefore copies one pointer for each block, and not every entry.
 */
#ifndef CLUSTER_DICTIONARY_COW_MAP_H
#define CLUSTER_DICTIONARY_COW_MAP_H

#include "base/arena.h"

struct schema_table;

/* A database, table or other object in the encoding that the controller sent. Only `table` and the
 * reference count ever change. */
struct schema_entry {
    uint32_t ref_count;          /* The reference count. */
    uint64_t table_id;           /* 0 if the entry is not about a table. */
    struct slice database, name; /* `name` is empty for a database. */
    /* The encoded table definition, or the contents of an object or of a database's options. */
    struct slice bytes;
    struct schema_table *table; /* The decoded table, or NULL until schema.c first looks it up. */
    uint8_t kept[];             /* The storage to which the three slices point. */
};
/* Returns a deep copy of `entry` with one reference, which the caller owns. */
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
/* Makes `cow_map` a copy of `from` that shares its blocks. `cow_map` must be empty or closed. */
void cow_map_copy(struct cow_map *cow_map, const struct cow_map *from);
void cow_map_close(struct cow_map *cow_map);
/* Returns the entry that equals `key`, or NULL. Depending on the map's order, only the key's
 * table_id or only its database and name are compared. */
struct schema_entry *cow_map_find(const struct cow_map *cow_map, const struct schema_entry *key);
/* Returns the position of the first entry that is not less than `key`. */
struct cow_map_place cow_map_seek(const struct cow_map *cow_map, const struct schema_entry *key);
/* Returns the entry at *place and advances *place. Returns NULL at the end of the map. */
struct schema_entry *cow_map_next(const struct cow_map *cow_map, struct cow_map_place *place);
/* Inserts `entry`, or replaces the entry with the same key. The map takes its own reference. */
void cow_map_put(struct cow_map *cow_map, struct schema_entry *entry);
void cow_map_remove(struct cow_map *cow_map, const struct schema_entry *key);

#endif
