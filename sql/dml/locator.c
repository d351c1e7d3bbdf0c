/* locator.c: a hash table with chaining, whose buckets point to the last entries of circular lists.
 *
 * The number of buckets is fixed, so no step has to rehash millions of entries. Changes mostly come
 * in the order of their rows, and then find their entries at the front of a list.
 */
#include "sql/dml/locator.h"

#define HASH_BUCKET_COUNT (1u << 17)

struct locator_entry {
    struct locator_entry *next;
    uint64_t hash, row_id;
};

void locators_open(struct locators *all, struct chunk_source *source, size_t bytes_max) {
    *all = (struct locators){.bytes_max = bytes_max};
    for (uint32_t i = 0; i < LOCATOR_COUNT; i++) {
        all->items[i].all = all;
        arena_open(&all->items[i].arena, source, 0);
    }
}

void locators_close(struct locators *all) {
    for (uint32_t i = 0; i < LOCATOR_COUNT; i++) arena_close(&all->items[i].arena);
}

struct locator *locators_get(struct locators *all, uint64_t table_id, uint64_t schema_version) {
    struct locator *chosen = &all->items[0];
    for (uint32_t i = 1; i < LOCATOR_COUNT && chosen->table_id != table_id; i++)
        if (all->items[i].table_id == table_id || all->items[i].last_use < chosen->last_use)
            chosen = &all->items[i];
    if (chosen->table_id != table_id || chosen->schema_version != schema_version)
        locator_clear(chosen);
    if (chosen->table_id != table_id) chosen->match = ROW_MATCH_EXACT;
    chosen->table_id = table_id;
    chosen->schema_version = schema_version;
    chosen->last_use = ++all->use_count;
    return chosen;
}

void locator_clear(struct locator *locator) {
    arena_reset(&locator->arena);
    locator->is_compared = NULL;
    locator->unused = NULL;
    locator->passed_count = 0;
}

void locator_begin(struct locator *locator, struct slice is_compared) {
    locator_clear(locator);
    locator->is_compared = arena_copy(&locator->arena, is_compared).data;
    locator->buckets = arena_array(&locator->arena, struct locator_entry *, HASH_BUCKET_COUNT);
}

/* The table that is being changed takes the memory of the others. */
static bool make_room(struct locator *locator) {
    struct locators *all = locator->all;
    size_t used_bytes = 0;
    for (uint32_t i = 0; i < LOCATOR_COUNT; i++) used_bytes += all->items[i].arena.used_bytes;
    if (used_bytes < all->bytes_max && !locator->arena.source->is_short) return true;
    for (uint32_t i = 0; i < LOCATOR_COUNT; i++)
        if (&all->items[i] != locator && all->items[i].is_compared != NULL)
            locator_clear(&all->items[i]);
    return locator->arena.used_bytes < all->bytes_max && !locator->arena.source->is_short;
}

bool locator_add(struct locator *locator, uint64_t hash, uint64_t row_id) {
    struct locator_entry *entry = locator->unused,
                         **last = &locator->buckets[hash % HASH_BUCKET_COUNT];
    if (entry == NULL && !make_room(locator)) return false;
    if (entry == NULL) entry = arena_new(&locator->arena, struct locator_entry);
    locator->unused = entry->next;
    *entry = (struct locator_entry){*last == NULL ? entry : (*last)->next, hash, row_id};
    if (*last != NULL) (*last)->next = entry;
    *last = entry;
    return true;
}

uint32_t locator_take(struct locator *locator, uint64_t hash, uint32_t count,
                      uint64_t *row_ids_out) {
    struct locator_entry **last = &locator->buckets[hash % HASH_BUCKET_COUNT], *previous = *last;
    uint32_t taken = 0;
    for (bool is_last = previous == NULL; !is_last && taken < count;) {
        struct locator_entry *entry = previous->next;
        is_last = entry == *last;
        if (entry->hash != hash) {
            previous = entry;
            continue;
        }
        row_ids_out[taken++] = entry->row_id;
        previous->next = entry->next;
        if (is_last) *last = previous == entry ? NULL : previous;
        entry->next = locator->unused;
        locator->unused = entry;
    }
    return taken;
}
