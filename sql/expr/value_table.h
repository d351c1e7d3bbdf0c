/* value_table.h: an in-memory hash table of rows of SQL values.
 *
 * Hash joins, grouping, DISTINCT, set operations, aggregates and IN lists all use it. The first
 * key_count values of a row are its key, and several rows may have equal keys. Rows are numbered in
 * insertion order. Each row can have a "note", a zeroed block of fixed size for the caller's own
 * data.
 */
#ifndef SQL_EXPR_VALUE_TABLE_H
#define SQL_EXPR_VALUE_TABLE_H

#include "row/type/value.h"

#define ROW_NONE UINT32_MAX

struct value_table {
    struct arena *arena;
    struct waiter *waiter;      /* the fiber that yields during long values, or NULL */
    const uint16_t *collations; /* one for each key column */
    uint32_t key_count;
    uint32_t note_bytes;
    uint32_t count, capacity;
    bool has_reals; /* Numbers are hashed as doubles (see value_table_expect). */
    /* Each row's values. The caller's note_bytes of data precede them in memory. */
    struct value **rows;
    uint32_t *hashes, *older, *newest;
};

/* Initializes an empty table. Its rows are allocated in `arena`, so it must be opened or cleared
 * again after that arena is reset. */
void value_table_open(struct value_table *table, struct arena *arena, const uint16_t *collations,
                      uint32_t key_count, size_t note_bytes);
/* Lets the table yield the fiber while it hashes, compares or copies long values. No other fiber
 * may then use the table. */
static inline void value_table_set_waiter(struct value_table *table, struct waiter *waiter) {
    table->waiter = waiter;
}
/* Declares a type that keys may have. A caller that mixes types must declare each one before
 * anything is hashed, because exact numbers compare as doubles with a FLOAT or DOUBLE, and must
 * then hash as doubles too. */
static inline void value_table_expect(struct value_table *table, const struct column_type *type) {
    table->has_reals |= column_kind_is_real(type->kind);
}
/* Empties the table after its arena was reset. */
static inline void value_table_clear(struct value_table *table) {
    table->count = table->capacity = 0;
}
/* Returns a hash that is equal for keys that compare equal, such as 1 and 1.0, or 'a' and 'A' in a
 * case-insensitive collation. */
uint64_t value_table_hash(const struct value_table *table, const struct value *keys);
/* value_table_find returns the newest row with these keys, and value_table_find_older the next
 * older one after `row`. Both return ROW_NONE if there is none. The second needs the search keys
 * and not the row's own keys, because different integers can equal the same DOUBLE. */
uint32_t value_table_find(const struct value_table *table, uint64_t hash, const struct value *keys);
uint32_t value_table_find_older(const struct value_table *table, uint32_t row,
                                const struct value *keys);
/* Reverses the hash chains, so that searches return the oldest row first. No row may be added
 * afterwards. */
void value_table_reverse(struct value_table *table);
/* Copies `count` values, starting with the keys, into a new row. Returns the row's number. */
uint32_t value_table_add(struct value_table *table, uint64_t hash, const struct value *values,
                         uint32_t count);
/* Adds a row without copying it. The values must outlive the table, and the table must have been
 * opened with note_bytes = 0, because no caller data can precede such a row. */
uint32_t value_table_add_placed(struct value_table *table, uint64_t hash, struct value *values);
static inline void *value_table_note(const struct value_table *table, uint32_t row) {
    return (uint8_t *)table->rows[row] - table->note_bytes;
}

#endif
