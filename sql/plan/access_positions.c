/* access_positions.c: evaluates an access path into the keys and key ranges of one execution.
 *
 * The parts of the path form a Cartesian product. Each combination of points in the leading parts,
 * together with each interval of the last part, gives one key or range. The results are then
 * sorted, and overlapping ones are merged (ACCESS-3).
 *
 *   (ACCESS-POSITIONS-1) A NULL bound matches no row, except in IS NULL and <=>.
 *   (ACCESS-POSITIONS-2) Bounds are converted to the column's type. If the conversion changes the
 *       value, the direction of the change decides whether the bound is open or closed (ACCESS-2).
 */
#include "base/abbreviated_sort.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/expr/full_text.h"
#include "sql/expr/json/array_key.h"
#include "sql/plan/access.h"

#define POINTS_A_TURN 4096
/* How date and time bounds are converted, regardless of sql_mode. Invalid dates are allowed,
 * because rows may hold them. Fractions are truncated, because rounding up could pass the largest
 * date. */
#define BOUND_TEMPORAL_FLAGS (TEMPORAL_ALLOW_INVALID | TEMPORAL_TRUNCATE_FRACTION)

struct maker {
    /* the access path or, for an OR, the path of the branch that is being evaluated */
    const struct access_path *path;
    enum access_kind kind;
    struct eval_context *context;
    struct arena *arena;
    const struct key_layout *keys;
    struct value *values; /* the points chosen so far, one for each index part */
    struct access_position *positions;
    uint32_t count, capacity;
    uint32_t element_count; /* array elements that have been turned into keys so far */
    /* The whole multi-valued index must be read. The JSON condition (such as JSON_OVERLAPS) cannot
     * be reduced to a list of array elements, or would need more than ACCESS_POSITIONS_MAX keys. */
    bool is_whole;
    /* Ranges that only touch are not merged, because a GLOBAL index can route the keys 1 and 2 but
     * not the range from 1 to 2 (K3). */
    bool keeps_apart;
};

static void maker_add(struct maker *maker, const struct access_position *position) {
    if (maker->count == maker->capacity) {
        uint32_t capacity = maker->capacity == 0 ? 1 : MAX(16u, maker->capacity * 2);
        struct access_position *larger = arena_alloc(maker->arena, capacity * sizeof *larger);
        if (maker->count > 0) memcpy(larger, maker->positions, maker->count * sizeof *larger);
        maker->positions = larger;
        maker->capacity = capacity;
    }
    maker->positions[maker->count++] = *position;
}

static const struct column_definition *part_column(const struct maker *maker, uint32_t part) {
    const struct table_definition *table = maker->path->table->definition;
    return &table->columns[table->indexes[maker->path->index].parts[part].column];
}

/* ---- bounds ---- */

struct bound {
    struct value value; /* converted to the column's type */
    int moved;          /* the sign of (converted value - original value) */
    bool is_null;
};

/* Clamps and truncates a TIMESTAMP bound to a value that the column can hold. The ordinary
 * conversion would turn a value that is out of range into zero. */
static struct bound bound_of_timestamp(int64_t original_us, uint8_t scale) {
    int64_t us = MIN(MAX(original_us, (int64_t)0), (int64_t)TIMESTAMP_US_MAX), unit = 1;
    for (uint32_t i = scale; i < FSP_MAX; i++) unit *= 10;
    us -= us % unit;
    return (struct bound){.value = value_of_temporal(VALUE_TIMESTAMP, us, scale),
                          .moved = (us > original_us) - (us < original_us)};
}

/* Clamps a bound to a value that a YEAR or BIT column can hold. The ordinary conversion would turn
 * 24 into the year 2024, and -1 into the largest BIT value. */
static struct value near_number(const struct value *original, const struct column_type *type) {
    struct value near = column_type_zero(type);
    enum status status = value_to_uint(original, &near.u);
    /* The status is ignored, because value_to_uint clamps a value that is out of range. */
    (void)status;
    if (type->kind == COLUMN_BIT)
        near.u = MIN(near.u, UINT64_MAX >> (64 - type->length));
    else
        near.u = near.u < YEAR_MIN ? 0 : MIN(near.u, (uint64_t)YEAR_MAX);
    return near;
}

/* Evaluates a bound, converts it to the type of the part's column, and records in which direction
 * the conversion moved it (ACCESS-POSITIONS-2). */
static enum status bound_eval(struct maker *maker, const struct expr *expr, uint32_t part,
                              struct bound *out) {
    struct value original;
    enum status status = expr_eval(expr, maker->context, &original);
    if (status != STATUS_OK) return status;
    *out = (struct bound){.is_null = value_is_null(&original)};
    if (out->is_null) return STATUS_OK;
    const struct column_type *type = &part_column(maker, part)->type;
    struct convert_options options = {.temporal_flags = BOUND_TEMPORAL_FLAGS,
                                      .now_epoch_us = maker->context->now_epoch_us};
    if (value_fits(&original, type)) {
        out->value = original;
        return STATUS_OK;
    }
    if (original.kind == VALUE_TIMESTAMP && type->kind == COLUMN_TIMESTAMP) {
        *out = bound_of_timestamp(original.i, type->scale);
        return STATUS_OK;
    }
    struct column_type wide = *type;
    /* A string that is too long must not be truncated, because it equals no stored value. */
    if (column_kind_is_string(type->kind)) wide.length = UINT32_MAX;
    /* a BINARY bound must not be padded to the column's length */
    if (type->kind == COLUMN_BINARY) wide.kind = COLUMN_VARBINARY;
    if (type->kind == COLUMN_YEAR || type->kind == COLUMN_BIT)
        out->value = near_number(&original, type);
    else
        status = value_convert(&original, &wide, &options, maker->arena, &out->value);
    /* A string that names no member of the ENUM is looked up as the error value 0, whose name is
     * the empty string. */
    if (type->kind == COLUMN_ENUM) {
        if (out->value.kind != VALUE_ENUM) out->value = column_type_zero(type);
        return STATUS_OK;
    }
    if (status == STATUS_INVALID) out->is_null = true;
    if (!out->is_null && value_compare(&out->value, &original, &out->moved) != STATUS_OK)
        out->moved = 0;
    return STATUS_OK;
}

/* ---- positions of the last part ---- */

static enum status key_of_points(struct maker *maker, uint32_t count, struct slice *out) {
    struct buffer key = buffer_of(maker->arena);
    enum status status = key_of_values(maker->keys, maker->values, count, &key);
    *out = buffer_slice(&key);
    return status;
}

/* Adds the key, or key prefix, of the first `count` chosen points. Adds nothing if a value cannot
 * be encoded, such as a string that is too long, because no row has that key. */
static void add_point(struct maker *maker, uint32_t count) {
    struct access_position position = {0};
    if (key_of_points(maker, count, &position.lower) != STATUS_OK) return;
    if (maker->kind != ACCESS_POINT) {
        struct key_range range = key_range_prefix(position.lower, maker->arena);
        position = (struct access_position){range.lower, range.upper, range.upper.size == 0};
    }
    maker_add(maker, &position);
}

static enum status add_between(struct maker *maker, uint32_t part,
                               const struct key_bounds *bounds) {
    struct key_equal equal = {.count = part};
    if (key_of_points(maker, part, &equal.key) != STATUS_OK) return STATUS_OK;
    struct key_range range;
    enum status status = key_range_between(maker->keys, &equal, bounds, maker->arena, &range);
    if (status != STATUS_OK) {
        /* A bound is a string longer than the column. Read all keys that match the earlier parts,
         * and leave the condition to the filter. */
        struct key_bounds open = {.low_kind = KEY_BOUND_OPEN, .high_kind = KEY_BOUND_OPEN};
        status = key_range_between(maker->keys, &equal, &open, maker->arena, &range);
    }
    if (status != STATUS_OK) return status;
    struct access_position position = {range.lower, range.upper, range.upper.size == 0};
    if (position.has_no_upper || slice_compare(position.lower, position.upper) < 0) {
        maker_add(maker, &position);
    }
    return STATUS_OK;
}

/* Returns whether a lower bound is inclusive after its conversion to the column's type. If the
 * conversion rounded it down, `c >= 5.2` becomes c > 5. If it rounded it up, `c > 5.7` becomes c >=
 * 6 (ACCESS-2). */
static enum key_bound low_kind(const struct bound *bound, uint8_t flags) {
    if (bound->moved != 0) return bound->moved < 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
    return (flags & ACCESS_LOW_OPEN) != 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
}
static enum key_bound high_kind(const struct bound *bound, uint8_t flags) {
    if (bound->moved != 0) return bound->moved > 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
    return (flags & ACCESS_HIGH_OPEN) != 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
}

static enum status add_range(struct maker *maker, uint32_t part,
                             const struct access_interval *interval) {
    struct key_bounds bounds = {.low_kind = KEY_BOUND_OPEN, .high_kind = KEY_BOUND_OPEN};
    struct bound bound;
    if (interval->only_if != NULL) {
        int truth;
        enum status status = expr_truth(interval->only_if, maker->context, &truth);
        if (status != STATUS_OK || truth <= 0) return status;
    }
    if ((interval->flags & ACCESS_NOT_NULL) != 0) bounds.low_kind = KEY_BOUND_NOT_NULL;
    if (interval->low != NULL) {
        enum status status = bound_eval(maker, interval->low, part, &bound);
        if (status != STATUS_OK || bound.is_null) return status; /* NULL matches no row */
        bounds.low = bound.value;
        bounds.low_kind = (uint8_t)low_kind(&bound, interval->flags);
    }
    if (interval->high != NULL) {
        enum status status = bound_eval(maker, interval->high, part, &bound);
        if (status != STATUS_OK || bound.is_null) return status;
        bounds.high = bound.value;
        bounds.high_kind = (uint8_t)high_kind(&bound, interval->flags);
    }
    return add_between(maker, part, &bounds);
}

/* Returns the characters of a LIKE pattern before its first wildcard, without escape characters. */
static struct slice like_prefix(struct arena *arena, struct slice pattern, uint32_t escape) {
    struct buffer prefix = buffer_of(arena);
    for (size_t i = 0; i < pattern.size; i++) {
        uint8_t byte = pattern.data[i];
        if (byte == '%' || byte == '_') break;
        if (escape != 0 && byte == escape && i + 1 < pattern.size) byte = pattern.data[++i];
        buffer_append_byte(&prefix, byte);
    }
    return buffer_slice(&prefix);
}

static enum status add_like(struct maker *maker, uint32_t part,
                            const struct access_interval *interval) {
    struct value pattern;
    enum status status = expr_eval(interval->low, maker->context, &pattern);
    if (status != STATUS_OK || value_is_null(&pattern)) return status;
    struct key_equal equal = {.count = part};
    if (key_of_points(maker, part, &equal.key) != STATUS_OK) return STATUS_OK;
    struct slice prefix = SLICE_EMPTY;
    if (pattern.kind == VALUE_STRING) {
        prefix = like_prefix(maker->arena, value_slice(&pattern), interval->escape);
    }
    struct key_range range;
    status = key_range_like(maker->keys, &equal, prefix, maker->arena, &range);
    if (status != STATUS_OK) return status;
    maker_add(maker, &(struct access_position){range.lower, range.upper, range.upper.size == 0});
    return STATUS_OK;
}

/* ---- the product ---- */

/* Evaluates the value that an index column must equal into maker->values[part]. Sets *is_empty_out
 * if no key can equal it. */
static enum status point_value(struct maker *maker, uint32_t part,
                               const struct access_interval *interval, bool *is_empty_out) {
    *is_empty_out = false;
    maker->values[part] = value_null();
    if ((interval->flags & ACCESS_IS_NULL) != 0) return STATUS_OK;
    struct bound bound;
    enum status status = bound_eval(maker, interval->low, part, &bound);
    if (status != STATUS_OK) return status;
    bool takes_null = (interval->flags & ACCESS_NULL_SAFE) != 0;
    *is_empty_out = bound.is_null ? !takes_null : bound.moved != 0;
    if (!bound.is_null) maker->values[part] = bound.value;
    return STATUS_OK;
}

static enum status make_part(struct maker *maker, uint32_t part, uint32_t place);

/* Adds a key for each array element that a condition such as MEMBER OF or JSON_OVERLAPS looks for
 * in a multi-valued index. */
static enum status make_elements(struct maker *maker, uint32_t part,
                                 const struct access_interval *interval) {
    uint32_t document = interval->search->args[0] == interval->low ? 1 : 0;
    struct array_wanted wanted;
    enum status status = json_array_wanted(interval->search, document, maker->context, &wanted);
    maker->is_whole |= wanted.is_any;
    for (uint32_t i = 0; i < wanted.count && status == STATUS_OK && !maker->is_whole; i++) {
        bool has_key = json_array_element(&maker->path->array->element, &wanted.items[i],
                                          maker->arena, &maker->values[part]);
        if (has_key && part + 1 == maker->path->part_count)
            add_point(maker, part + 1);
        else if (has_key)
            status = make_part(maker, part + 1, 0);
        maker->element_count++;
        maker->is_whole = MAX(maker->count, maker->element_count) > ACCESS_POSITIONS_MAX;
        if (status == STATUS_OK && maker->element_count % POINTS_A_TURN == 0)
            status = expr_yield(maker->context);
    }
    return status;
}

/* Adds the keys and key ranges for all intervals of index column `part` and the columns after it.
 * `place` is the number of the value chosen for the previous column. For (a, b) IN ((1, 2), ..), b
 * takes only its value with the same number. */
static enum status make_part(struct maker *maker, uint32_t part, uint32_t place) {
    const struct access_part *intervals = &maker->path->parts[part];
    bool is_last = part + 1 == maker->path->part_count;
    uint32_t from = intervals->is_paired ? place : 0;
    uint32_t to = intervals->is_paired ? place + 1 : intervals->interval_count;
    for (uint32_t i = from; i < to && !maker->is_whole; i++) {
        const struct access_interval *interval = &intervals->intervals[i];
        enum status status;
        if (interval->search != NULL) {
            status = make_elements(maker, part, interval);
        } else if (intervals->is_points) {
            bool is_empty;
            status = point_value(maker, part, interval, &is_empty);
            if (status == STATUS_OK && !is_empty && is_last) add_point(maker, part + 1);
            if (status == STATUS_OK && !is_empty && !is_last)
                status = make_part(maker, part + 1, i);
        } else if ((interval->flags & ACCESS_LIKE) != 0) {
            status = add_like(maker, part, interval);
        } else if (access_interval_is_point(interval)) {
            bool is_empty;
            status = point_value(maker, part, interval, &is_empty);
            if (status == STATUS_OK && !is_empty) add_point(maker, part + 1);
        } else {
            status = add_range(maker, part, interval);
        }
        if (status == STATUS_OK && i % POINTS_A_TURN == POINTS_A_TURN - 1)
            status = expr_yield(maker->context);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* ---- sorting and packing ---- */

/* Compares two key ranges by their lower bounds. The parameters have a shape fixed by struct
 * full_key_order. */
static int position_order(const void *a, const void *b, void *of) {
    (void)of;
    const struct access_position *left = a, *right = b;
    return slice_compare(left->lower, right->lower);
}

/* Sorts the keys or key ranges in maker->positions by their lower bounds. Returns an array in that
 * order, in which each `item` points to one of them. */
static const struct abbreviated_item *positions_sorted(const struct maker *maker) {
    const size_t count = maker->count;
    struct abbreviated_item *items = arena_alloc(maker->arena, 2 * count * sizeof *items);
    for (size_t i = 0; i < count; i++)
        items[i] = (struct abbreviated_item){slice_abbreviate(maker->positions[i].lower),
                                             &maker->positions[i]};
    abbreviated_sort(items, items + count, count, &(struct full_key_order){position_order, NULL});
    return items;
}

/* Sorts the keys or key ranges, drops duplicate keys and merges ranges that touch or overlap, so
 * that no row is read twice (ACCESS-3). */
static void positions_join(struct maker *maker) {
    if (maker->count < 2) return;
    const struct abbreviated_item *sorted = positions_sorted(maker);
    maker->capacity = maker->count;
    maker->positions = arena_alloc(maker->arena, maker->count * sizeof *maker->positions);
    maker->positions[0] = *(const struct access_position *)sorted[0].item;
    bool is_points = maker->kind == ACCESS_POINT;
    uint32_t kept = 0;
    for (uint32_t i = 1; i < maker->count; i++) {
        struct access_position *last = &maker->positions[kept];
        const struct access_position *next = sorted[i].item;
        bool is_inside = is_points ? slice_equal(last->lower, next->lower)
                                   : last->has_no_upper || slice_compare(next->lower, last->upper) <
                                                               (maker->keeps_apart ? 0 : 1);
        if (!is_inside) {
            maker->positions[++kept] = *next;
        } else if (!is_points && !last->has_no_upper) {
            if (next->has_no_upper || slice_compare(next->upper, last->upper) > 0) {
                last->upper = next->upper;
                last->has_no_upper = next->has_no_upper;
            }
        }
    }
    maker->count = kept + 1;
}

/* Builds one key range for each word of a full-text search. A row that contains several of the
 * words is still returned only once, because the shard removes such duplicates
 * (FRAGMENT-INVERTED-2). */
void access_of_search(const struct match_query *query, struct arena *arena,
                      struct access_list *out) {
    struct maker maker = {.kind = ACCESS_RANGE, .arena = arena};
    uint32_t *terms, count = match_lookup_terms(query, arena, &terms);
    for (uint32_t i = 0; i < count; i++) {
        struct key_range range = match_range(&query->terms[terms[i]], arena);
        maker_add(&maker,
                  &(struct access_position){range.lower, range.upper, range.upper.size == 0});
    }
    positions_join(&maker);
    *out = (struct access_list){ACCESS_RANGE, maker.positions, maker.count};
}

/* Finds the ranges of a full-text search. A condition such as MATCH .. > -1 is also true of rows
 * without the words, so it reads the whole index. */
static enum status find_matches(const struct access_path *path, struct eval_context *context,
                                struct arena *arena, struct access_list *out) {
    struct value limit = value_of_double(0);
    enum status status = STATUS_OK;
    if (path->match_above != NULL) status = expr_eval(path->match_above->args[1], context, &limit);
    double number = 0;
    if (status != STATUS_OK) return status;
    if (!value_is_null(&limit) && value_to_double(&limit, &number) != STATUS_OK) number = -1;
    if (number >= 0) {
        access_of_search(match_query_of(path->match, context), arena, out);
        return STATUS_OK;
    }
    struct access_position *whole = arena_new(arena, struct access_position);
    whole->has_no_upper = true;
    *out = (struct access_list){ACCESS_RANGE, whole, 1};
    return STATUS_OK;
}

static enum status make_path(struct maker *maker, const struct access_path *path) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < path->arm_count && status == STATUS_OK; i++)
        status = make_path(maker, path->arms[i]);
    if (path->arm_count > 0 || status != STATUS_OK) return status;
    if (path->match == NULL) {
        maker->path = path;
        return make_part(maker, 0, 0);
    }
    struct access_list words = {.count = 0}; /* stays empty after an error */
    status = find_matches(path, maker->context, maker->arena, &words);
    for (uint32_t i = 0; i < words.count && status == STATUS_OK; i++)
        maker_add(maker, &words.items[i]);
    return status;
}

/* Converts ranges over the keys of a multi-valued index into ranges over its stored entries, which
 * are encoded differently. */
static void positions_to_entries(struct maker *maker) {
    if (maker->is_whole) {
        maker->count = 0;
        maker_add(maker, &(struct access_position){.has_no_upper = true});
        return;
    }
    for (uint32_t i = 0; i < maker->count; i++) {
        struct access_position *at = &maker->positions[i];
        struct key_range range =
            key_list_entries((struct key_range){at->lower, at->upper}, maker->arena);
        *at = (struct access_position){range.lower, range.upper, at->has_no_upper};
    }
}

enum status access_find(const struct access_path *path, struct eval_context *context,
                        struct arena *arena, struct access_list *out) {
    struct maker maker = {.kind = path->kind,
                          .context = context,
                          .arena = arena,
                          .keys = path->table->index_keys[path->index]};
    *out = (struct access_list){.kind = path->kind};
    if (path->kind == ACCESS_FULL) {
        maker_add(&maker, &(struct access_position){.has_no_upper = true});
    } else {
        const struct table_definition *definition = path->table->definition;
        maker.values =
            arena_array(arena, struct value, definition->indexes[path->index].part_count);
        maker.keeps_apart = definition->indexes[path->index].is_global;
        if (path->array != NULL) maker.keys = path->array->keys;
        enum status status = make_path(&maker, path);
        if (status != STATUS_OK) return status;
        if (path->array != NULL) positions_to_entries(&maker);
    }
    positions_join(&maker);
    out->items = maker.positions;
    out->count = maker.count;
    return STATUS_OK;
}

void access_reverse(struct access_list *list) {
    for (uint32_t i = 0, j = list->count; i + 1 < j; i++) {
        struct access_position moved = list->items[i];
        list->items[i] = list->items[--j];
        list->items[j] = moved;
    }
}

void access_pack(const struct access_list *list, struct arena *arena,
                 struct access_positions *out) {
    struct buffer packed = buffer_of(arena);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct access_position *position = &list->items[i];
        if (list->kind == ACCESS_POINT) {
            scan_add_point(&packed, position->lower);
            continue;
        }
        uint8_t flags = position->has_no_upper ? RANGE_UPPER_NONE : RANGE_UPPER_OPEN;
        if (position->lower.size == 0) flags |= RANGE_LOWER_NONE;
        scan_add_range(&packed, &(struct pack_range){flags, position->lower, position->upper});
    }
    *out = (struct access_positions){.kind = list->kind == ACCESS_POINT ? POSITION_POINTS
                                                                        : POSITION_RANGES,
                                     .count = list->count,
                                     .packed = buffer_slice(&packed)};
}

enum status access_positions(const struct access_path *path, struct eval_context *context,
                             struct arena *arena, struct access_positions *out) {
    struct access_list list;
    enum status status = access_find(path, context, arena, &list);
    if (status == STATUS_OK) access_pack(&list, arena, out);
    return status;
}
