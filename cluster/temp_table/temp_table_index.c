/* temp_table_index.c: the memory allocator and the ordered index of temporary tables.
 *
 * The index is a skip list (Pugh, "Skip Lists: A Probabilistic Alternative to Balanced Trees", CACM
 * 1990). Level 0 is doubly linked, for descending scans.
 *
 *     level 1   head -----------> c ------------> f
 *     level 0   head -> a -> b -> c -> d -> e -> f
 */
#include "cluster/temp_table/temp_table.h"

/* ---- memory ---- */

/* Returns the size class for an allocation, and sets *rounded_out to the size of that class. */
static uint32_t class_of(size_t size, size_t *rounded_out) {
    if (size <= HEAP_SMALL_BYTES_MAX) {
        *rounded_out = (size + 15) & ~(size_t)15;
        return (uint32_t)(*rounded_out / 16);
    }
    uint32_t power = 64 - (uint32_t)__builtin_clzll(size - 1);
    CHECK(power < 42);
    *rounded_out = (size_t)1 << power;
    return HEAP_SMALL_BYTES_MAX / 16 + power - 10;
}

void temp_heap_open(struct temp_heap *heap, struct chunk_source *source) {
    memset(heap->free, 0, sizeof heap->free);
    heap->live_bytes = 0;
    arena_open(&heap->arena, source, 0);
}

void temp_heap_close(struct temp_heap *heap) { arena_close(&heap->arena); }

void *temp_heap_take(struct temp_heap *heap, size_t size) {
    size_t rounded;
    struct temp_heap_piece **list = &heap->free[class_of(size, &rounded)];
    struct temp_heap_piece *piece = *list;
    heap->live_bytes += rounded;
    if (piece == NULL) return arena_alloc(&heap->arena, rounded);
    *list = piece->next;
    return piece;
}

void temp_heap_give(struct temp_heap *heap, void *piece, size_t size) {
    size_t rounded;
    struct temp_heap_piece **list = &heap->free[class_of(size, &rounded)];
    struct temp_heap_piece *free = piece;
    heap->live_bytes -= rounded;
    free->next = *list;
    *list = free;
}

/* ---- entries ---- */

static size_t entry_bytes(uint32_t level_count, size_t key_size) {
    return sizeof(struct temp_entry) + level_count * sizeof(struct temp_entry *) + key_size;
}

struct slice temp_entry_key(const struct temp_entry *entry) {
    return slice_of((const uint8_t *)&entry->next[entry->level_count], entry->key_size);
}

static struct temp_entry *entry_new(struct temp_heap *heap, uint32_t level_count,
                                    struct slice key) {
    struct temp_entry *entry = temp_heap_take(heap, entry_bytes(level_count, key.size));
    *entry = (struct temp_entry){.key_size = (uint32_t)key.size, .level_count = level_count};
    for (uint32_t i = 0; i < level_count; i++) entry->next[i] = NULL;
    if (key.size > 0) memcpy(&entry->next[level_count], key.data, key.size);
    return entry;
}

void temp_index_open(struct temp_index *index, struct temp_heap *heap, struct random *random) {
    *index = (struct temp_index){heap, random, entry_new(heap, TEMP_LEVELS_MAX, SLICE_EMPTY)};
}

static bool is_left(const struct temp_entry *entry, struct slice key, enum temp_side side) {
    struct slice own = temp_entry_key(entry);
    if (side == TEMP_AFTER_PREFIX) own.size = MIN(own.size, key.size);
    int order = slice_compare(own, key);
    return side == TEMP_BEFORE ? order < 0 : order <= 0;
}

/* Fills `path` with the last entry before the position on each level of the skip list. */
static void find_path(const struct temp_index *index, struct slice key, enum temp_side side,
                      struct temp_entry **path) {
    struct temp_entry *at = index->head;
    for (uint32_t level = TEMP_LEVELS_MAX; level-- > 0;) {
        while (at->next[level] != NULL && is_left(at->next[level], key, side)) at = at->next[level];
        path[level] = at;
    }
}

struct temp_entry *temp_index_seek(const struct temp_index *index, struct slice key,
                                   enum temp_side side) {
    struct temp_entry *path[TEMP_LEVELS_MAX];
    find_path(index, key, side, path);
    return path[0];
}

struct temp_entry *temp_index_last(const struct temp_index *index) {
    struct temp_entry *at = index->head;
    for (uint32_t level = TEMP_LEVELS_MAX; level-- > 0;)
        while (at->next[level] != NULL) at = at->next[level];
    return at;
}

void temp_index_put(struct temp_index *index, struct slice key, struct temp_row *row) {
    struct temp_entry *path[TEMP_LEVELS_MAX];
    uint32_t level_count = 1;
    find_path(index, key, TEMP_BEFORE, path);
    for (uint64_t chance = random_u64(index->random);
         (chance & 3) == 0 && level_count < TEMP_LEVELS_MAX; chance >>= 2)
        level_count++;
    struct temp_entry *entry = entry_new(index->heap, level_count, key);
    entry->row = row;
    for (uint32_t i = 0; i < level_count; i++) {
        entry->next[i] = path[i]->next[i];
        path[i]->next[i] = entry;
    }
    entry->previous = path[0];
    if (entry->next[0] != NULL) entry->next[0]->previous = entry;
}

struct temp_row *temp_index_take(struct temp_index *index, struct slice key) {
    struct temp_entry *path[TEMP_LEVELS_MAX];
    find_path(index, key, TEMP_BEFORE, path);
    struct temp_entry *entry = path[0]->next[0];
    if (entry == NULL || !slice_equal(temp_entry_key(entry), key)) return NULL;
    struct temp_row *row = entry->row;
    for (uint32_t i = 0; i < entry->level_count; i++) path[i]->next[i] = entry->next[i];
    if (entry->next[0] != NULL) entry->next[0]->previous = entry->previous;
    temp_heap_give(index->heap, entry, entry_bytes(entry->level_count, entry->key_size));
    return row;
}
