/* cow_map.c: a sorted map whose blocks are shared between versions and copied on write.
 *
 *   (COW-MAP-1) No block is empty, and the entries ascend strictly across all blocks.
 *   (COW-MAP-2) A block may be modified only while a single map refers to it.
 */
#include "cluster/dictionary/cow_map.h"

#include "cluster/dictionary/schema.h"

#define BLOCK_ENTRIES 128

struct cow_map_block {
    uint32_t ref_count;
    uint32_t count;
    struct schema_entry *entries[BLOCK_ENTRIES];
};

/* ---- entries ---- */

static size_t entry_bytes(const struct schema_entry *entry) {
    return sizeof *entry + entry->database.size + entry->name.size + entry->bytes.size;
}

struct schema_entry *schema_entry_make(struct chunk_source *source,
                                       const struct schema_entry *entry) {
    struct schema_entry *made = source->take(source, entry_bytes(entry));
    uint8_t *to = made->kept;
    *made = (struct schema_entry){.ref_count = 1, .table_id = entry->table_id};
    made->database = slice_copy_to(&to, entry->database);
    made->name = slice_copy_to(&to, entry->name);
    made->bytes = slice_copy_to(&to, entry->bytes);
    return made;
}

void schema_entry_release(struct chunk_source *source, struct schema_entry *entry) {
    CHECK(entry->ref_count > 0);
    if (--entry->ref_count > 0) return;
    if (entry->table != NULL) schema_table_close(entry->table);
    source->give(source, entry, entry_bytes(entry));
}

/* ---- blocks ---- */

static struct cow_map_block *block_make(struct cow_map *cow_map) {
    struct cow_map_block *block = cow_map->source->take(cow_map->source, sizeof *block);
    block->ref_count = 1;
    block->count = 0;
    return block;
}

static void block_release(struct cow_map *cow_map, struct cow_map_block *block) {
    CHECK(block->ref_count > 0);
    if (--block->ref_count > 0) return;
    for (uint32_t i = 0; i < block->count; i++)
        schema_entry_release(cow_map->source, block->entries[i]);
    cow_map->source->give(cow_map->source, block, sizeof *block);
}

/* Returns the block for writing, after copying it if another map shares it (COW-MAP-2). */
static struct cow_map_block *block_own(struct cow_map *cow_map, uint32_t number) {
    struct cow_map_block *block = cow_map->blocks[number];
    if (block->ref_count == 1) return block;
    struct cow_map_block *own = block_make(cow_map);
    own->count = block->count;
    for (uint32_t i = 0; i < block->count; i++) {
        own->entries[i] = block->entries[i];
        own->entries[i]->ref_count++;
    }
    block_release(cow_map, block);
    cow_map->blocks[number] = own;
    return own;
}

static void blocks_insert(struct cow_map *cow_map, uint32_t number, struct cow_map_block *block) {
    if (cow_map->block_count == cow_map->block_room) {
        struct cow_map old = *cow_map;
        cow_map->block_room = MAX(2 * old.block_room, 8u);
        cow_map->blocks =
            cow_map->source->take(cow_map->source, cow_map->block_room * sizeof *cow_map->blocks);
        if (old.block_count > 0)
            memcpy(cow_map->blocks, old.blocks, old.block_count * sizeof *old.blocks);
        if (old.block_room > 0)
            old.source->give(old.source, old.blocks, old.block_room * sizeof *old.blocks);
    }
    memmove(&cow_map->blocks[number + 1], &cow_map->blocks[number],
            (cow_map->block_count - number) * sizeof *cow_map->blocks);
    cow_map->blocks[number] = block;
    cow_map->block_count++;
}

/* Splits a full block in half. If it is the map's last block, only its last entry moves to the new
 * block. New table ids ascend and so always go to the end, and a block that was left half empty
 * would never fill again. */
static void block_split(struct cow_map *cow_map, uint32_t number) {
    struct cow_map_block *block = cow_map->blocks[number], *upper = block_make(cow_map);
    uint32_t kept = number + 1 == cow_map->block_count ? block->count - 1 : block->count / 2;
    upper->count = block->count - kept;
    memcpy(upper->entries, &block->entries[kept], upper->count * sizeof *upper->entries);
    block->count = kept;
    blocks_insert(cow_map, number + 1, upper);
}

/* ---- maps ---- */

void cow_map_open(struct cow_map *cow_map, struct chunk_source *source, enum cow_map_order order) {
    *cow_map = (struct cow_map){.source = source, .order = order};
}

void cow_map_copy(struct cow_map *cow_map, const struct cow_map *from) {
    *cow_map = *from;
    cow_map->block_room = from->block_count;
    if (from->block_count == 0) return;
    size_t size = from->block_count * sizeof *from->blocks;
    cow_map->blocks = cow_map->source->take(cow_map->source, size);
    memcpy(cow_map->blocks, from->blocks, size);
    for (uint32_t i = 0; i < cow_map->block_count; i++) cow_map->blocks[i]->ref_count++;
}

void cow_map_close(struct cow_map *cow_map) {
    for (uint32_t i = 0; i < cow_map->block_count; i++) block_release(cow_map, cow_map->blocks[i]);
    if (cow_map->block_room > 0)
        cow_map->source->give(cow_map->source, cow_map->blocks,
                              cow_map->block_room * sizeof *cow_map->blocks);
    cow_map_open(cow_map, cow_map->source, cow_map->order);
}

static int entry_compare(const struct cow_map *cow_map, const struct schema_entry *a,
                         const struct schema_entry *b) {
    if (cow_map->order == COW_MAP_BY_ID)
        return (a->table_id > b->table_id) - (a->table_id < b->table_id);
    int order = slice_compare(a->database, b->database);
    return order != 0 ? order : slice_compare(a->name, b->name);
}

/* Returns the last block whose first entry is not greater than `key`, or 0 if there is none. */
static uint32_t block_search(const struct cow_map *cow_map, const struct schema_entry *key) {
    uint32_t low = 0, high = cow_map->block_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (entry_compare(cow_map, cow_map->blocks[middle]->entries[0], key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low == 0 ? 0 : low - 1;
}

struct cow_map_place cow_map_seek(const struct cow_map *cow_map, const struct schema_entry *key) {
    struct cow_map_place place = {.block = block_search(cow_map, key)};
    if (place.block == cow_map->block_count) return place;
    const struct cow_map_block *block = cow_map->blocks[place.block];
    uint32_t high = block->count;
    while (place.at < high) {
        uint32_t middle = place.at + (high - place.at) / 2;
        if (entry_compare(cow_map, block->entries[middle], key) < 0)
            place.at = middle + 1;
        else
            high = middle;
    }
    return place;
}

struct schema_entry *cow_map_next(const struct cow_map *cow_map, struct cow_map_place *place) {
    while (place->block < cow_map->block_count) {
        const struct cow_map_block *block = cow_map->blocks[place->block];
        if (place->at < block->count) return block->entries[place->at++];
        *place = (struct cow_map_place){.block = place->block + 1};
    }
    return NULL;
}

struct schema_entry *cow_map_find(const struct cow_map *cow_map, const struct schema_entry *key) {
    struct cow_map_place place = cow_map_seek(cow_map, key);
    struct schema_entry *entry = cow_map_next(cow_map, &place);
    return entry != NULL && entry_compare(cow_map, entry, key) == 0 ? entry : NULL;
}

void cow_map_remove(struct cow_map *cow_map, const struct schema_entry *key) {
    if (cow_map_find(cow_map, key) == NULL) return;
    struct cow_map_place place = cow_map_seek(cow_map, key);
    struct cow_map_block *block = block_own(cow_map, place.block);
    schema_entry_release(cow_map->source, block->entries[place.at]);
    block->count--;
    memmove(&block->entries[place.at], &block->entries[place.at + 1],
            (block->count - place.at) * sizeof *block->entries);
    if (block->count > 0) return;
    block_release(cow_map, block); /* No block may be empty (COW-MAP-1). */
    cow_map->block_count--;
    memmove(&cow_map->blocks[place.block], &cow_map->blocks[place.block + 1],
            (cow_map->block_count - place.block) * sizeof *cow_map->blocks);
}

void cow_map_put(struct cow_map *cow_map, struct schema_entry *entry) {
    /* Take the reference first, because the entry that is replaced may be this same one. */
    entry->ref_count++;
    cow_map_remove(cow_map, entry);
    if (cow_map->block_count == 0) { /* The first block is created with its entry (COW-MAP-1). */
        struct cow_map_block *first = block_make(cow_map);
        first->entries[first->count++] = entry;
        blocks_insert(cow_map, 0, first);
        return;
    }
    struct cow_map_place place = cow_map_seek(cow_map, entry);
    struct cow_map_block *block = block_own(cow_map, place.block);
    if (block->count == BLOCK_ENTRIES) {
        block_split(cow_map, place.block);
        place = cow_map_seek(cow_map, entry);
        block = cow_map->blocks[place.block];
    }
    memmove(&block->entries[place.at + 1], &block->entries[place.at],
            (block->count - place.at) * sizeof *block->entries);
    block->entries[place.at] = entry;
    block->count++;
}
