/* foreign_key_lookup.c: builds the keys that a foreign key looks up in the other table's index.
 *
 *   (FOREIGN-KEY-LOOKUP-1) A child matches a parent if its values, converted without loss to the
 *       parent's types, equal the parent's under the parent's collations. The same rule holds in
 *       both directions, also while a migration has changed only one of the two tables.
 *   (FOREIGN-KEY-LOOKUP-2) The index is searched for as many leading columns as it can compare by
 *       that rule, which may be none. The rows that it returns are compared in the other columns.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "row/text/collation.h"
#include "row/type/convert.h"
#include "sql/dml/foreign_key_private.h"

/* ---- values ---- */

bool lookup_key_is_unchanged(const struct row_layout *layout, const uint16_t *columns,
                             uint16_t count, const struct row_write *write, struct arena *arena) {
    if (write->kind != ROW_UPDATE) return false;
    for (uint16_t i = 0; i < count; i++) {
        struct value before = row_value(layout, write->old_row, columns[i], arena);
        struct value after = row_value(layout, write->row, columns[i], arena);
        if (value_compare_total(&before, &after, COLLATION_BINARY) != 0) return false;
    }
    return true;
}

bool lookup_value_convert(const struct column_type *from, const struct column_type *to,
                          struct arena *arena, struct value *value_io) {
    const struct value given = *value_io;
    if (given.kind == VALUE_STRING && column_kind_is_string(to->kind)) {
        const struct column_type text = {.kind = COLUMN_LONGTEXT, .collation = to->collation};
        return from->collation == to->collation || to->collation == COLLATION_BINARY ||
               value_convert(&given, &text, NULL, arena, value_io) == STATUS_OK;
    }
    if (from->kind != to->kind || (from->precision == to->precision && from->scale == to->scale))
        return true;
    return value_convert(&given, to, NULL, arena, value_io) == STATUS_OK &&
           value_compare_total(&given, value_io, COLLATION_BINARY) == 0;
}

/* One end of a foreign key. */
struct key_end {
    const struct table *table;
    const uint16_t *columns;
    uint32_t index;
    uint16_t indexed_count; /* FOREIGN-KEY-LOOKUP-2 */
};

static struct key_end end_of(const struct resolved_foreign_key *constraint,
                             enum lookup_target which) {
    if (which == LOOKUP_PARENTS)
        return (struct key_end){constraint->parent, constraint->parent_columns,
                                constraint->parent_index, constraint->parent_part_count};
    return (struct key_end){constraint->child, constraint->foreign_key->columns,
                            constraint->child_index, constraint->child_part_count};
}

static const struct column_type *type_at(const struct key_end *end, uint16_t part) {
    return &end->table->definition->columns[end->columns[part]].type;
}

/* Encodes the columns that the searched index does not serve, from a row of the table `own`. */
static enum status rest_encode(const struct foreign_lookups *keys, const struct key_end *own,
                               struct slice row, struct buffer *out) {
    const struct key_end parent = end_of(keys->constraint, LOOKUP_PARENTS);
    uint16_t first = end_of(keys->constraint, keys->target).indexed_count;
    for (uint16_t i = first; i < keys->constraint->foreign_key->part_count; i++) {
        struct value value = row_value(own->table->layout, row, own->columns[i], out->arena);
        if (value_is_null(&value) ||
            !lookup_value_convert(type_at(own, i), type_at(&parent, i), out->arena, &value) ||
            key_append_value(type_at(&parent, i), &value, 0, out) != STATUS_OK)
            return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* ---- the list of keys ---- */

enum status lookup_keys_add(struct foreign_lookups *keys, struct slice row, uint32_t write,
                            struct arena *arena) {
    const struct key_end other = end_of(keys->constraint, keys->target);
    const struct key_end own =
        end_of(keys->constraint, keys->target == LOOKUP_PARENTS ? LOOKUP_CHILDREN : LOOKUP_PARENTS);
    struct value values[INDEX_PART_COUNT_MAX];
    for (uint16_t i = 0; i < keys->constraint->foreign_key->part_count; i++) {
        values[i] = row_value(own.table->layout, row, own.columns[i], arena);
        if (value_is_null(&values[i])) return STATUS_NOT_FOUND;
    }
    if (other.table == NULL) return STATUS_INVALID;
    for (uint16_t i = 0; i < other.indexed_count; i++)
        if (!lookup_value_convert(type_at(&own, i), type_at(&other, i), arena, &values[i]))
            return STATUS_INVALID;
    struct buffer position = buffer_of(arena), rest = buffer_of(arena);
    const struct key_layout *layout = other.table->index_keys[other.index];
    if (key_of_values(layout, values, other.indexed_count, &position) != STATUS_OK ||
        rest_encode(keys, &own, row, &rest) != STATUS_OK)
        return STATUS_INVALID;
    keys->items = array_grow(arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count++] =
        (struct foreign_lookup){buffer_slice(&position), buffer_slice(&rest), write};
    return STATUS_OK;
}

static int lookup_key_compare(const void *a, const void *b) {
    const struct foreign_lookup *left = a, *right = b;
    int order = slice_compare(left->position, right->position);
    if (order == 0) order = slice_compare(left->rest, right->rest);
    return order != 0 ? order : (left->write > right->write) - (left->write < right->write);
}

void lookup_keys_finish(struct foreign_lookups *keys, struct arena *arena) {
    keys->firsts = arena_array(arena, uint32_t, keys->count + 1);
    if (keys->count > 1) qsort(keys->items, keys->count, sizeof *keys->items, lookup_key_compare);
    for (uint32_t i = 0; i < keys->count; i++)
        if (i == 0 || !slice_equal(keys->items[i - 1].position, keys->items[i].position))
            keys->firsts[keys->position_count++] = i;
    keys->firsts[keys->position_count] = keys->count;
}

/* ---- reading the other table ---- */

bool lookup_keys_are_indexed(const struct foreign_lookups *keys) {
    return end_of(keys->constraint, keys->target).indexed_count ==
           keys->constraint->foreign_key->part_count;
}

struct scan_spec lookup_keys_scan(const struct foreign_lookups *keys, uint32_t first,
                                  uint32_t count, struct arena *arena) {
    const struct key_end other = end_of(keys->constraint, keys->target);
    bool is_point = keys->target == LOOKUP_PARENTS && keys->constraint->is_parent_unique;
    struct buffer positions = buffer_of(arena);
    for (uint32_t i = first; i < first + count; i++) {
        struct slice key = keys->items[keys->firsts[i]].position;
        struct pack_range range = {RANGE_UPPER_PREFIX, key, key};
        if (other.indexed_count == 0) range.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE;
        if (is_point)
            scan_add_point(&positions, key);
        else
            scan_add_range(&positions, &range);
    }
    return (struct scan_spec){.table = other.table,
                              .index = other.index,
                              .position_kind = is_point ? POSITION_POINTS : POSITION_RANGES,
                              .positions = buffer_slice(&positions),
                              .position_count = count,
                              .flags = lookup_keys_are_indexed(keys) ? READ_KEYS_ONLY : 0,
                              .sees_statement = !is_point};
}

/* Narrows the keys of one position, which are sorted by `rest`, to those with the given `rest`. */
static struct lookup_match match_rest(const struct foreign_lookups *keys, struct lookup_match all,
                                      struct slice rest) {
    uint32_t low = all.first, high = all.end;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (slice_compare(keys->items[middle].rest, rest) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < all.end && slice_equal(keys->items[high].rest, rest)) high++;
    return (struct lookup_match){low, high};
}

struct lookup_match lookup_keys_match(const struct foreign_lookups *keys, uint32_t position,
                                      struct slice row, struct arena *arena) {
    const struct lookup_match all = {keys->firsts[position], keys->firsts[position + 1]};
    if (lookup_keys_are_indexed(keys)) return all;
    const struct key_end other = end_of(keys->constraint, keys->target);
    const struct arena_mark mark = arena_mark(arena);
    struct buffer rest = buffer_of(arena);
    struct lookup_match match = {0};
    if (rest_encode(keys, &other, row, &rest) == STATUS_OK)
        match = match_rest(keys, all, buffer_slice(&rest));
    arena_release(arena, &mark);
    return match;
}

void lookup_keys_mark(const struct foreign_lookups *keys, struct lookup_match match, uint8_t value,
                      uint8_t *is_refused) {
    /* Equal keys are always marked together, so further rows with that key cost nothing. */
    if (match.first == match.end || is_refused[keys->items[match.first].write] == value) return;
    for (uint32_t i = match.first; i < match.end; i++) is_refused[keys->items[i].write] = value;
}
