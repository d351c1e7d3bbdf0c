/* dictionary/shelf.h: entries of the dictionary in order, in versions that share what is equal.
 *
 *   version 7:  | block | block | block |       a change copies the blocks that it touches,
 *                   \       |       |           and no others; entries and blocks are counted
 *   version 8:  | block | block | block' |
 *
 * So a version costs what has changed, however many tables there are.
 */
#ifndef CLUSTER_DICTIONARY_SHELF_H
#define CLUSTER_DICTIONARY_SHELF_H

#include "base/arena.h"

struct schema_table;

/* A database, table or object, as it came. Immutable but for `table`. */
struct schema_entry {
    uint32_t reference_count;    /* blocks that hold it */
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

enum shelf_order { SHELF_BY_NAME, SHELF_BY_ID };
struct shelf_block;
struct shelf {
    struct chunk_source *source;
    enum shelf_order order;
    struct shelf_block **blocks;
    uint32_t block_count, block_room;
};
struct shelf_place {
    uint32_t block, at;
};

void shelf_open(struct shelf *shelf, struct chunk_source *source, enum shelf_order order);
/* `shelf` is closed; from now on it is as `from` is. */
void shelf_copy(struct shelf *shelf, const struct shelf *from);
void shelf_close(struct shelf *shelf);
/* Keys are entries whose table_id, or database and name, count. NULL: there is none. */
struct schema_entry *shelf_find(const struct shelf *shelf, const struct schema_entry *key);
/* The first place whose entry is not below the key. */
struct shelf_place shelf_seek(const struct shelf *shelf, const struct schema_entry *key);
/* The entry there, and the place behind it; NULL at the end. */
struct schema_entry *shelf_next(const struct shelf *shelf, struct shelf_place *place);
/* Takes a reference of its own. An entry with the same key goes. */
void shelf_put(struct shelf *shelf, struct schema_entry *entry);
void shelf_remove(struct shelf *shelf, const struct schema_entry *key);

#endif
