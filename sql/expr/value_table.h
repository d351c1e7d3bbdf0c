/* sql/expr/value_table.h: rows of values, found again by equal keys.
 *
 * The one hash table of queries: what joins, groups, DISTINCT, sets, aggregates and the lists of IN
 * have seen. Rows are numbered as they come. A user may have a note of its own for each, which is
 * zeroed when the row is new.
 */
#ifndef SQL_EXPR_VALUE_TABLE_H
#define SQL_EXPR_VALUE_TABLE_H

#include "row/type/value.h"

#define ROW_NONE UINT32_MAX

struct value_table {
    struct arena *arena;
    struct waiter *waiter;      /* see value_table_pace */
    const uint16_t *collations; /* one a key */
    uint32_t key_count;
    uint32_t note_bytes;
    uint32_t count, capacity;
    bool has_reals;      /* see value_table_expect */
    struct value **rows; /* the note stands before the values */
    uint32_t *hashes, *older, *newest;
};

/* Rows live in the arena; when it is reset the table is opened anew. */
void value_table_open(struct value_table *table, struct arena *arena, const uint16_t *collations,
                      uint32_t key_count, size_t note_bytes);
/* For a table of one fiber's own: others run while long values are hashed, compared and copied. */
static inline void value_table_pace(struct value_table *table, struct waiter *waiter) {
    table->waiter = waiter;
}
/* For who compares values of several types, with each of them, before anything is hashed: beside a
 * FLOAT or DOUBLE exact numbers are equal as doubles are. */
static inline void value_table_expect(struct value_table *table, const struct column_type *type) {
    table->has_reals |= column_kind_is_real(type->kind);
}
/* Empty again, when its arena was reset. */
static inline void value_table_forget(struct value_table *table) {
    table->count = table->capacity = 0;
}
/* Equal keys hash equally: 1 and 1.0, 'a' and 'A' in a _ci collation. */
uint64_t value_table_hash(const struct value_table *table, const struct value *keys);
/* The newest row with these keys, or ROW_NONE; and the next older one with the same.
 * Its own would not do: integers that differ may equal one DOUBLE. */
uint32_t value_table_find(const struct value_table *table, uint64_t hash, const struct value *keys);
uint32_t value_table_find_older(const struct value_table *table, uint32_t row,
                                const struct value *keys);
/* From now on the oldest row is found first, and `older` means newer; nothing may be added. */
void value_table_turn(struct value_table *table);
/* Copies the values, the keys first, of which there may be more than keys. */
uint32_t value_table_add(struct value_table *table, uint64_t hash, const struct value *values,
                         uint32_t count);
/* The values stay where they are, as long as the table lives; there are no notes. */
uint32_t value_table_add_placed(struct value_table *table, uint64_t hash, struct value *values);
static inline void *value_table_note(const struct value_table *table, uint32_t row) {
    return (uint8_t *)table->rows[row] - table->note_bytes;
}

#endif
