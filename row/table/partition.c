/* partition.c: mapping rows to partitions (PARTITION BY), and partition pruning.
 *
 * The values in a RANGE or LIST definition are encoded as keys once, when the rule is built. A
 * row's key is then located among these bounds by binary search.
 *
 *   (TABLE-PARTITION-1) A RANGE bound may be a number that the partitioning column cannot hold.
 *       Such a bound has no key, so it is placed below or above the keys of all values.
 *   (TABLE-PARTITION-2) NULL sorts below all values. So RANGE puts NULL in the first partition,
 *       whatever that partition's bound is.
 */
#include "row/table/partition.h"

#include <stdlib.h>

#include "row/format/row_private.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"

struct partition_bound {
    struct slice key;
    uint32_t place;
    bool is_above_all;
};

int32_t partition_find(const struct partitioning *partitioning, struct slice name) {
    for (uint32_t i = 0; i < partitioning->count; i += partitioning_width(partitioning))
        if (slice_equal_nocase(partitioning->items[i].name, name)) return (int32_t)i;
    return PARTITION_NONE;
}

int32_t partition_find_sub(const struct partitioning *partitioning, struct slice name) {
    for (uint32_t i = 0; partitioning->sub != NULL && i < partitioning->count; i++)
        if (slice_equal_nocase(partitioning->items[i].sub_name, name)) return (int32_t)i;
    return PARTITION_NONE;
}

bool partition_mark_name(const struct partitioning *partitioning, struct slice name,
                         uint8_t *marks) {
    int32_t place = partition_find(partitioning, name);
    if (place != PARTITION_NONE) {
        memset(marks + place, 1, partitioning_width(partitioning));
        return true;
    }
    place = partition_find_sub(partitioning, name);
    if (place != PARTITION_NONE) marks[place] = 1;
    return place != PARTITION_NONE;
}

struct slice partition_full_name(const struct partition_definition *item, struct arena *arena) {
    if (item->sub_name.size == 0) return item->name;
    struct buffer name = buffer_of(arena);
    buffer_append(&name, item->name);
    buffer_append_byte(&name, '_');
    buffer_append(&name, item->sub_name);
    return buffer_slice(&name);
}

/* ---- bounds ---- */

static const struct row_column *column_of(const struct key_layout *key, uint32_t part) {
    return &key->row->columns[key->parts[part].column];
}

static bool is_negative(const struct value *value) {
    return value->kind == VALUE_INT && value->i < 0;
}

/* Converts the values in a partition's definition to the types of the partitioning columns. The
 * definition may hold a date as a string, or a number with the other signedness. A value that does
 * not fit its column is left unchanged. */
static const struct value *values_of(const struct key_layout *key,
                                     const struct partition_definition *partition,
                                     struct arena *arena) {
    struct value *values = arena_array(arena, struct value, partition->value_count);
    for (uint32_t i = 0; i < partition->value_count; i++) {
        const struct column_type *type = &column_of(key, i % key->part_count)->type;
        const struct convert_options options = {.temporal_flags = TEMPORAL_STORED_BOUND};
        enum status status =
            value_convert(&partition->values[i], type, &options, arena, &values[i]);
        if (status != STATUS_OK) values[i] = partition->values[i];
    }
    return values;
}

/* Returns a key for a RANGE bound that the partitioning column cannot hold (TABLE-PARTITION-1). A
 * negative bound sorts below all values but above NULL (TABLE-PARTITION-2), and any other bound
 * sorts above all values. */
static struct partition_bound bound_out_of_range(const struct row_column *column,
                                                 const struct value *value) {
    if (!is_negative(value)) return (struct partition_bound){.is_above_all = true};
    return (struct partition_bound){.key =
                                        column->is_nullable ? SLICE_LITERAL("\x01") : SLICE_EMPTY};
}

/* Returns the exclusive upper bound of a RANGE partition as a key. */
static struct partition_bound bound_of_range(const struct key_layout *key,
                                             const struct partition_definition *partition,
                                             struct arena *arena) {
    const struct value *first = values_of(key, partition, arena);
    if (partition->value_count == 0) return (struct partition_bound){.is_above_all = true};
    const struct row_column *column = column_of(key, 0);
    if (!value_fits(first, &column->type) && value_is_number(first))
        return bound_out_of_range(column, first);
    struct buffer bytes = buffer_of(arena);
    enum status status = key_of_values(key, first, partition->value_count, &bytes);
    if (status != STATUS_OK) return (struct partition_bound){.is_above_all = true};
    struct partition_bound bound = {.key = buffer_slice(&bytes)};
    if (partition->value_count == key->part_count) return bound;
    bound.key = key_successor(bound.key, arena); /* The remaining columns are MAXVALUE. */
    bound.is_above_all = bound.key.size == 0;
    return bound;
}

static int bound_order(const void *a, const void *b) {
    const struct partition_bound *left = a, *right = b;
    return slice_compare(left->key, right->key);
}

static void add_bounds(struct partition_rule *rule, uint32_t place, struct partition_bound *bounds,
                       struct arena *arena) {
    const struct partition_definition *partition = &rule->partitioning->items[place];
    uint32_t width = rule->key->part_count;
    if (rule->partitioning->kind == PARTITION_BY_RANGE) {
        bounds[rule->bound_count] = bound_of_range(rule->key, partition, arena);
        bounds[rule->bound_count++].place = place;
        return;
    }
    const struct value *values = values_of(rule->key, partition, arena);
    for (uint32_t i = 0; i + width <= partition->value_count; i += width) {
        struct buffer bytes = buffer_of(arena);
        /* Skip a value that the column cannot hold, since no row can have it. */
        if (key_of_values(rule->key, &values[i], width, &bytes) != STATUS_OK) continue;
        bounds[rule->bound_count++] =
            (struct partition_bound){.key = buffer_slice(&bytes), .place = place};
    }
}

struct partition_rule *partition_rule_of_level(const struct partitioning *partitioning,
                                               const struct row_layout *row, struct arena *arena) {
    struct partition_rule *rule = arena_new(arena, struct partition_rule);
    struct key_part *parts = arena_array(arena, struct key_part, partitioning->column_count);
    for (uint32_t i = 0; i < partitioning->column_count; i++)
        parts[i] = (struct key_part){.column = partitioning->columns[i]};
    rule->partitioning = partitioning;
    rule->key = key_layout_of_parts(row, parts, partitioning->column_count, arena);
    if (partitioning->kind < PARTITION_BY_RANGE) return rule;
    size_t count = 0;
    uint32_t width = partitioning_width(partitioning);
    for (uint32_t i = 0; i < partitioning->count; i += width)
        count += MAX(partitioning->items[i].value_count, 1u);
    struct partition_bound *bounds = arena_array(arena, struct partition_bound, count);
    for (uint32_t i = 0; i < partitioning->count; i += width) add_bounds(rule, i, bounds, arena);
    if (partitioning->kind == PARTITION_BY_LIST)
        qsort(bounds, rule->bound_count, sizeof *bounds, bound_order);
    rule->bounds = bounds;
    return rule;
}

const struct partition_rule *partition_rule_of(const struct table_definition *table,
                                               const struct row_layout *row, struct arena *arena) {
    const struct partitioning *partitioning = table->partitioning;
    if (partitioning == NULL) return NULL;
    struct partition_rule *rule = partition_rule_of_level(partitioning, row, arena);
    if (partitioning->sub != NULL)
        rule->sub = partition_rule_of_level(partitioning->sub, row, arena);
    return rule;
}

/* Returns whether RANGE bound `at` is greater than the previous one. Numbers are compared by value,
 * because a number outside the column's range has no key. */
static bool bound_rises(const struct partition_rule *rule, uint32_t at) {
    const struct partition_bound *low = &rule->bounds[at - 1], *high = &rule->bounds[at];
    const struct partition_definition *below = &rule->partitioning->items[low->place];
    const struct partition_definition *above = &rule->partitioning->items[high->place];
    int order;
    if (high->is_above_all && above->value_count == 0) return below->value_count > 0;
    bool is_number = value_is_number(&above->values[0]) && rule->key->part_count == 1;
    if (is_number && below->value_count > 0)
        return value_compare(&below->values[0], &above->values[0], &order) == STATUS_OK &&
               order < 0;
    return !low->is_above_all && (high->is_above_all || slice_compare(low->key, high->key) < 0);
}

bool partition_rule_is_unambiguous(const struct partition_rule *rule) {
    for (uint32_t i = 1; i < rule->bound_count; i++) {
        if (rule->partitioning->kind == PARTITION_BY_RANGE) {
            if (!bound_rises(rule, i)) return false;
        } else if (slice_equal(rule->bounds[i - 1].key, rule->bounds[i].key)) {
            return false;
        }
    }
    return true;
}

/* ---- finding a row's partition ---- */

/* Decodes the key of an integer, BIT or YEAR column back to its number. */
static uint64_t number_of_key(const struct row_column *column, struct slice key, uint64_t if_null) {
    if (column->is_nullable) key = slice_part(key, 1, key.size);
    uint64_t number = 0;
    for (size_t i = 0; i < key.size && i < 8; i++) number = number << 8 | key.data[i];
    if (key.size == 0) return if_null;
    if (column->read == READ_YEAR) return number == 0 ? 0 : number + 1900;
    if (!row_read_is_signed(column->read)) return number;
    return number - (UINT64_C(1) << (8 * column->width - 1)); /* undo the sign flip */
}

static uint32_t place_of_hash(const struct partitioning *partitioning, uint64_t hash) {
    uint32_t count = partitioning->count;
    if ((partitioning->flags & PARTITIONING_LINEAR) == 0) return (uint32_t)(hash % count);
    uint64_t mask = 1;
    while (mask < count) mask *= 2;
    uint64_t place = hash & (mask - 1);
    return (uint32_t)(place < count ? place : hash & (mask / 2 - 1));
}

static int32_t place_of_number(const struct partition_rule *rule, struct slice key) {
    const struct partitioning *partitioning = rule->partitioning;
    const uint64_t if_null =
        partitioning->flags & PARTITIONING_NULL_IS_LEAST ? UINT64_C(1) << 63 : 0;
    int64_t number = (int64_t)number_of_key(column_of(rule->key, 0), key, if_null);
    if (partitioning->flags & PARTITIONING_LINEAR)
        return (int32_t)place_of_hash(partitioning, (uint64_t)number);
    int64_t rest = number % partitioning->count;
    return (int32_t)(rest < 0 ? -rest : rest);
}

enum bound_side { BOUND_ABOVE, BOUND_AT_LEAST };
/* Returns the index of the first bound that is greater than the key (BOUND_ABOVE), or not less than
 * it (BOUND_AT_LEAST). */
static uint32_t bound_find(const struct partition_rule *rule, struct slice key,
                           enum bound_side side) {
    uint32_t low = 0, high = rule->bound_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        const struct partition_bound *bound = &rule->bounds[middle];
        int order = bound->is_above_all ? 1 : slice_compare(bound->key, key);
        if (order > 0 || (side == BOUND_AT_LEAST && order == 0))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

int32_t partition_of_key(const struct partition_rule *rule, struct slice key) {
    uint32_t at;
    switch ((enum partition_kind)rule->partitioning->kind) {
    case PARTITION_BY_HASH: return place_of_number(rule, key);
    case PARTITION_BY_KEY:
        return (int32_t)place_of_hash(rule->partitioning, partition_hash(rule->key, key));
    case PARTITION_BY_RANGE:
        at = bound_find(rule, key, BOUND_ABOVE);
        return at < rule->bound_count ? (int32_t)rule->bounds[at].place : PARTITION_NONE;
    case PARTITION_BY_LIST:
        at = bound_find(rule, key, BOUND_AT_LEAST);
        if (at == rule->bound_count || !slice_equal(rule->bounds[at].key, key))
            return PARTITION_NONE;
        return (int32_t)rule->bounds[at].place;
    }
    UNREACHABLE();
}

int32_t partition_of_row(const struct partition_rule *rule, struct slice row, struct arena *arena) {
    struct buffer key = buffer_of(arena);
    key_of_row(rule->key, row, &key);
    int32_t place = partition_of_key(rule, buffer_slice(&key));
    if (rule->sub == NULL || place == PARTITION_NONE) return place;
    struct buffer sub_key = buffer_of(arena);
    key_of_row(rule->sub->key, row, &sub_key);
    return place + partition_of_key(rule->sub, buffer_slice(&sub_key));
}

/* ---- finding the partition from an index key ---- */

/* Finds the offset and size of a column in the keys of an index. All earlier parts must be NOT NULL
 * and of fixed width. The column must be NOT NULL, ascending and not a prefix, and a string must be
 * the last part. Returns false otherwise. */
static bool piece_find(const struct key_layout *index, uint16_t column, uint32_t *at_out,
                       uint32_t *size_out) {
    uint32_t at = 0;
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct row_column *part = column_of(index, i);
        bool is_fixed = part->read < READ_BINARY, is_last = i + 1 == index->part_count;
        if (part->is_nullable) return false;
        if (index->parts[i].column == column) {
            *at_out = at;
            *size_out = is_fixed ? part->width : 0;
            return (is_fixed || is_last) && index->parts[i].flags == 0 &&
                   index->parts[i].prefix_chars == 0;
        }
        if (!is_fixed) return false;
        at += part->width;
    }
    return false;
}

bool partition_pieces_of(const struct partition_rule *rule, const struct key_layout *index,
                         struct partition_pieces *out) {
    out->count = 0;
    for (const struct partition_rule *level = rule; level != NULL; level = level->sub)
        for (uint32_t i = 0; i < level->key->part_count; i++) {
            uint32_t next = out->count++;
            if (!piece_find(index, level->key->parts[i].column, &out->items[next].at,
                            &out->items[next].size))
                return false;
        }
    return true;
}

int32_t partition_of_index_key(const struct partition_rule *rule,
                               const struct partition_pieces *pieces, struct slice key,
                               struct arena *arena) {
    struct buffer chosen = buffer_of(arena);
    size_t first_size = 0; /* the size of the partition key; the subpartition key follows it */
    for (uint32_t i = 0; i < pieces->count; i++) {
        size_t at = MIN((size_t)pieces->items[i].at, key.size);
        size_t size = pieces->items[i].size == 0 ? key.size - at : pieces->items[i].size;
        buffer_append(&chosen, slice_part(key, at, size));
        if (i < rule->key->part_count) first_size = chosen.size;
    }
    const struct slice both = buffer_slice(&chosen);
    int32_t place = partition_of_key(rule, slice_part(both, 0, first_size));
    if (rule->sub == NULL || place == PARTITION_NONE) return place;
    return place + partition_of_key(rule->sub, slice_part(both, first_size, both.size));
}

/* ---- pruning ---- */

void partition_mark(const struct partition_rule *rule, const struct slice lower,
                    const struct slice *upper, uint8_t *marks) {
    if (upper == NULL) {
        int32_t place = partition_of_key(rule, lower);
        if (place != PARTITION_NONE) marks[place] = 1;
        return;
    }
    if (rule->partitioning->kind < PARTITION_BY_RANGE) {
        memset(marks, 1, rule->partitioning->count);
        return;
    }
    bool is_range = rule->partitioning->kind == PARTITION_BY_RANGE;
    uint32_t at = bound_find(rule, lower, is_range ? BOUND_ABOVE : BOUND_AT_LEAST);
    uint32_t end = upper->size == 0 ? rule->bound_count : bound_find(rule, *upper, BOUND_AT_LEAST);
    /* A RANGE bound is an upper bound, so partition `end` may also hold keys below *upper. */
    if (is_range) end = MIN(end + 1, rule->bound_count);
    for (; at < end; at++) marks[rule->bounds[at].place] = 1;
}

struct partition_set partition_set_of(const struct partitioning *partitioning, const uint8_t *marks,
                                      struct arena *arena) {
    uint16_t *places = arena_array(arena, uint16_t, partitioning->count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < partitioning->count; i++)
        if (marks == NULL || marks[i] != 0) places[count++] = (uint16_t)i;
    return (struct partition_set){.places = places, .count = count};
}
