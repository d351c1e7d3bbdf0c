/* shelf.c: sorted blocks of entries, copied when they are written to and shared with another
 * version. See shelf.h.
 *
 *   (SHELF-1) No block is empty; entries rise strictly over all blocks.
 *   (SHELF-2) A block that one shelf alone has may be written to.
 */
#include "cluster/dictionary/shelf.h"

#include "cluster/dictionary/schema.h"

#define BLOCK_ENTRIES 128

struct shelf_block {
    uint32_t reference_count;
    uint32_t count;
    struct schema_entry *entries[BLOCK_ENTRIES];
};

/* ---- entries ---- */

static size_t entry_bytes(const struct schema_entry *entry) {
    return sizeof *entry + entry->database.size + entry->name.size + entry->bytes.size;
}

static struct slice entry_keep(uint8_t **to, struct slice bytes) {
    struct slice kept = slice_of(*to, bytes.size);
    if (bytes.size > 0) memcpy(*to, bytes.data, bytes.size);
    *to += bytes.size;
    return kept;
}

struct schema_entry *schema_entry_make(struct chunk_source *source,
                                       const struct schema_entry *entry) {
    struct schema_entry *made = source->take(source, entry_bytes(entry));
    uint8_t *to = made->kept;
    *made = (struct schema_entry){.reference_count = 1, .table_id = entry->table_id};
    made->database = entry_keep(&to, entry->database);
    made->name = entry_keep(&to, entry->name);
    made->bytes = entry_keep(&to, entry->bytes);
    return made;
}

void schema_entry_release(struct chunk_source *source, struct schema_entry *entry) {
    CHECK(entry->reference_count > 0);
    if (--entry->reference_count > 0) return;
    if (entry->table != NULL) schema_table_close(entry->table);
    source->give(source, entry, entry_bytes(entry));
}

/* ---- blocks ---- */

static struct shelf_block *block_make(struct shelf *shelf) {
    struct shelf_block *block = shelf->source->take(shelf->source, sizeof *block);
    block->reference_count = 1;
    block->count = 0;
    return block;
}

static void block_release(struct shelf *shelf, struct shelf_block *block) {
    CHECK(block->reference_count > 0);
    if (--block->reference_count > 0) return;
    for (uint32_t i = 0; i < block->count; i++)
        schema_entry_release(shelf->source, block->entries[i]);
    shelf->source->give(shelf->source, block, sizeof *block);
}

/* (SHELF-2) */
static struct shelf_block *block_own(struct shelf *shelf, uint32_t number) {
    struct shelf_block *block = shelf->blocks[number];
    if (block->reference_count == 1) return block;
    struct shelf_block *own = block_make(shelf);
    own->count = block->count;
    for (uint32_t i = 0; i < block->count; i++) {
        own->entries[i] = block->entries[i];
        own->entries[i]->reference_count++;
    }
    block_release(shelf, block);
    shelf->blocks[number] = own;
    return own;
}

static void blocks_insert(struct shelf *shelf, uint32_t number, struct shelf_block *block) {
    if (shelf->block_count == shelf->block_room) {
        struct shelf old = *shelf;
        shelf->block_room = MAX(2 * old.block_room, 8u);
        shelf->blocks =
            shelf->source->take(shelf->source, shelf->block_room * sizeof *shelf->blocks);
        if (old.block_count > 0)
            memcpy(shelf->blocks, old.blocks, old.block_count * sizeof *old.blocks);
        if (old.block_room > 0)
            old.source->give(old.source, old.blocks, old.block_room * sizeof *old.blocks);
    }
    memmove(&shelf->blocks[number + 1], &shelf->blocks[number],
            (shelf->block_count - number) * sizeof *shelf->blocks);
    shelf->blocks[number] = block;
    shelf->block_count++;
}

/* The upper half goes to a block of its own; from the last block of all only the last entry, since
 * ids rise. */
static void block_split(struct shelf *shelf, uint32_t number) {
    struct shelf_block *block = shelf->blocks[number], *upper = block_make(shelf);
    uint32_t kept = number + 1 == shelf->block_count ? block->count - 1 : block->count / 2;
    upper->count = block->count - kept;
    memcpy(upper->entries, &block->entries[kept], upper->count * sizeof *upper->entries);
    block->count = kept;
    blocks_insert(shelf, number + 1, upper);
}

/* ---- shelves ---- */

void shelf_open(struct shelf *shelf, struct chunk_source *source, enum shelf_order order) {
    *shelf = (struct shelf){.source = source, .order = order};
}

void shelf_copy(struct shelf *shelf, const struct shelf *from) {
    *shelf = *from;
    shelf->block_room = from->block_count;
    if (from->block_count == 0) return;
    size_t size = from->block_count * sizeof *from->blocks;
    shelf->blocks = shelf->source->take(shelf->source, size);
    memcpy(shelf->blocks, from->blocks, size);
    for (uint32_t i = 0; i < shelf->block_count; i++) shelf->blocks[i]->reference_count++;
}

void shelf_close(struct shelf *shelf) {
    for (uint32_t i = 0; i < shelf->block_count; i++) block_release(shelf, shelf->blocks[i]);
    if (shelf->block_room > 0)
        shelf->source->give(shelf->source, shelf->blocks,
                            shelf->block_room * sizeof *shelf->blocks);
    shelf_open(shelf, shelf->source, shelf->order);
}

static int entry_compare(const struct shelf *shelf, const struct schema_entry *a,
                         const struct schema_entry *b) {
    if (shelf->order == SHELF_BY_ID)
        return (a->table_id > b->table_id) - (a->table_id < b->table_id);
    int order = slice_compare(a->database, b->database);
    return order != 0 ? order : slice_compare(a->name, b->name);
}

/* The last block whose first entry is not above the key; 0 when there is none. */
static uint32_t block_search(const struct shelf *shelf, const struct schema_entry *key) {
    uint32_t low = 0, high = shelf->block_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (entry_compare(shelf, shelf->blocks[middle]->entries[0], key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low == 0 ? 0 : low - 1;
}

struct shelf_place shelf_seek(const struct shelf *shelf, const struct schema_entry *key) {
    struct shelf_place place = {.block = block_search(shelf, key)};
    if (place.block == shelf->block_count) return place;
    const struct shelf_block *block = shelf->blocks[place.block];
    uint32_t high = block->count;
    while (place.at < high) {
        uint32_t middle = place.at + (high - place.at) / 2;
        if (entry_compare(shelf, block->entries[middle], key) < 0)
            place.at = middle + 1;
        else
            high = middle;
    }
    return place;
}

struct schema_entry *shelf_next(const struct shelf *shelf, struct shelf_place *place) {
    while (place->block < shelf->block_count) {
        const struct shelf_block *block = shelf->blocks[place->block];
        if (place->at < block->count) return block->entries[place->at++];
        *place = (struct shelf_place){.block = place->block + 1};
    }
    return NULL;
}

struct schema_entry *shelf_find(const struct shelf *shelf, const struct schema_entry *key) {
    struct shelf_place place = shelf_seek(shelf, key);
    struct schema_entry *entry = shelf_next(shelf, &place);
    return entry != NULL && entry_compare(shelf, entry, key) == 0 ? entry : NULL;
}

void shelf_remove(struct shelf *shelf, const struct schema_entry *key) {
    if (shelf_find(shelf, key) == NULL) return;
    struct shelf_place place = shelf_seek(shelf, key);
    struct shelf_block *block = block_own(shelf, place.block);
    schema_entry_release(shelf->source, block->entries[place.at]);
    block->count--;
    memmove(&block->entries[place.at], &block->entries[place.at + 1],
            (block->count - place.at) * sizeof *block->entries);
    if (block->count > 0) return;
    block_release(shelf, block); /* (SHELF-1) */
    shelf->block_count--;
    memmove(&shelf->blocks[place.block], &shelf->blocks[place.block + 1],
            (shelf->block_count - place.block) * sizeof *shelf->blocks);
}

void shelf_put(struct shelf *shelf, struct schema_entry *entry) {
    entry->reference_count++; /* before the old one goes: it may be the same */
    shelf_remove(shelf, entry);
    if (shelf->block_count == 0) { /* (SHELF-1) */
        struct shelf_block *first = block_make(shelf);
        first->entries[first->count++] = entry;
        blocks_insert(shelf, 0, first);
        return;
    }
    struct shelf_place place = shelf_seek(shelf, entry);
    struct shelf_block *block = block_own(shelf, place.block);
    if (block->count == BLOCK_ENTRIES) {
        block_split(shelf, place.block);
        place = shelf_seek(shelf, entry);
        block = shelf->blocks[place.block];
    }
    memmove(&block->entries[place.at + 1], &block->entries[place.at],
            (block->count - place.at) * sizeof *block->entries);
    block->entries[place.at] = entry;
    block->count++;
}
