/* value_table.c: a chained hash table whose chains are arrays of row numbers.
 *
 *   newest[bits of the hash] -> row -> older[row] -> ..        rows[row] -> | note | keys | more |
 *
 * The hashes are stored in a dense array, so a search skips most other rows without reading their
 * values. Keys are equal if they compare equal in their collation, and NULL equals NULL.
 *
 *   (VALUE-TABLE-1) The number of buckets equals the capacity in rows, and both double together.
 *       Growing moves only pointers and hashes, and never the values.
 *   (VALUE-TABLE-2) The newest row of a chain always comes first, so the order of a join's matches
 *       does not depend on the table's size.
 */
#include "sql/expr/value_table.h"

#include "base/wait.h"
#include "base/yielding_copy.h"

#define ROWS_FIRST          16
#define LINK_WORK           4 /* The cost of linking a row, which may miss the cache (WAIT-7). */
#define CLEARED_BUCKETS_MAX 4096u

void value_table_open(struct value_table *table, struct arena *arena, const uint16_t *collations,
                      uint32_t key_count, size_t note_bytes) {
    *table = (struct value_table){.arena = arena,
                                  .collations = collations,
                                  .key_count = key_count,
                                  .note_bytes = (uint32_t)(note_bytes + 15) & ~15u};
}

uint64_t value_table_hash(const struct value_table *table, const struct value *keys) {
    uint64_t hash = 0;
    for (uint32_t i = 0; i < table->key_count; i++) {
        struct value key = keys[i];
        if (key.kind == VALUE_STRING) key.collation = table->collations[i];
        if (key.size != 0) waiter_count(table->waiter, key.size);
        hash = table->has_reals ? value_hash_rounded(&key, hash) : value_hash(&key, hash);
    }
    return hash;
}

static bool keys_are_equal(const struct value_table *table, uint32_t key, const struct value *a,
                           const struct value *b) {
    if (value_orders_by_int(a, b)) return a->i == b->i;
    return value_compare_yielding(a, b, table->collations[key], table->waiter) == 0;
}

static uint32_t chain_find(const struct value_table *table, uint32_t row, uint32_t hash,
                           const struct value *keys) {
    for (; row != ROW_NONE; row = table->older[row]) {
        uint32_t i = 0;
        if (table->hashes[row] != hash) continue;
        const struct value *own = table->rows[row];
        while (i < table->key_count && keys_are_equal(table, i, &own[i], &keys[i])) i++;
        if (i == table->key_count) break;
    }
    return row;
}

uint32_t value_table_find(const struct value_table *table, uint64_t hash,
                          const struct value *keys) {
    if (table->count == 0) return ROW_NONE;
    uint32_t first = table->newest[hash & (table->capacity - 1)];
    return chain_find(table, first, (uint32_t)hash, keys);
}

uint32_t value_table_find_older(const struct value_table *table, uint32_t row,
                                const struct value *keys) {
    return chain_find(table, table->older[row], table->hashes[row], keys);
}

/* ---- adding ---- */

static void row_link(struct value_table *table, uint32_t row) {
    uint32_t *newest = &table->newest[table->hashes[row] & (table->capacity - 1)];
    table->older[row] = *newest;
    *newest = row;
}

static void *moved(struct value_table *table, const void *from, uint32_t capacity, size_t each) {
    return yielding_arena_grow(table->waiter, table->arena, slice_of(from, table->count * each),
                               capacity * each);
}

/* Sets every bucket to ROW_NONE. */
static void buckets_clear(struct value_table *table) {
    const uint32_t count = MIN(table->capacity, CLEARED_BUCKETS_MAX);
    for (uint32_t at = 0; at < table->capacity; at += count) {
        memset(table->newest + at, 0xff, count * sizeof *table->newest);
        waiter_count(table->waiter, count);
    }
}

/* Doubles the capacity and rebuilds the chains (VALUE-TABLE-1). */
static void table_grow(struct value_table *table) {
    uint32_t capacity = MAX((uint32_t)ROWS_FIRST, table->capacity * 2);
    table->rows = moved(table, table->rows, capacity, sizeof *table->rows);
    table->hashes = moved(table, table->hashes, capacity, sizeof *table->hashes);
    table->older = arena_alloc(table->arena, capacity * sizeof(uint32_t));
    table->newest = arena_alloc(table->arena, capacity * sizeof(uint32_t));
    table->capacity = capacity;
    buckets_clear(table);
    /* Linking in insertion order keeps the newest row first (VALUE-TABLE-2). */
    for (uint32_t row = 0; row < table->count; row++) {
        row_link(table, row);
        waiter_count(table->waiter, LINK_WORK);
    }
}

void value_table_reverse(struct value_table *table) {
    if (table->count == 0) return;
    buckets_clear(table);
    for (uint32_t row = table->count; row-- > 0;) {
        row_link(table, row);
        waiter_count(table->waiter, LINK_WORK);
    }
}

uint32_t value_table_add_placed(struct value_table *table, uint64_t hash, struct value *values) {
    CHECK(table->count < UINT32_MAX / 2); /* The memory budget ends a statement long before this. */
    if (table->count == table->capacity) table_grow(table);
    uint32_t row = table->count++;
    table->rows[row] = values;
    table->hashes[row] = (uint32_t)hash;
    row_link(table, row);
    return row;
}

uint32_t value_table_add(struct value_table *table, uint64_t hash, const struct value *values,
                         uint32_t count) {
    uint8_t *memory = arena_alloc(table->arena, table->note_bytes + count * sizeof *values);
    struct value *own = (struct value *)(memory + table->note_bytes);
    if (table->note_bytes > 0) memset(memory, 0, table->note_bytes);
    values_copy_yielding(values, count, own, table->arena, table->waiter);
    return value_table_add_placed(table, hash, own);
}
