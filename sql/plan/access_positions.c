/* access_positions.c: evaluates an access path into the keys and key ranges of one execution.
 *
 * The parts of the path form a Cartesian product. Each combination of points in the leading parts,
 * together with each interval of the last part, gives one key or range. The results are then
 * sorted, and overlapping ones are merged (ACCESS-3).
 *
 *   (ACCESS-POSITIONS-1) A NULL bound matches no row, except in IS NULL and <=>.
 *   (ACCESS-POSITIONS-2) Bounds are converted to the column's type. If the conversion changes the
 *       value, the direction of the change decides whether the bound is open or closed (ACCESS-2).
 *   (ACCESS-POSITIONS-3) A SPATIAL key changes no error or warning. If the geometry raises one, or
 *       the predicate would refuse it, the whole index is read, and the filter reports it.
 */
#include "base/abbreviated_sort.h"
#include "base/codec/base64.h"
#include "base/work_budget.h"
#include "cluster/read.h"
#include "row/json/json.h"
#include "row/text/collation.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/bind/bound.h"
#include "sql/expr/full_text.h"
#include "sql/expr/geometry/cell.h"
#include "sql/expr/in_set.h"
#include "sql/expr/json/array_key.h"
#include "sql/plan/access.h"

static const struct key_bounds all_keys = {.low_kind = KEY_BOUND_OPEN, .high_kind = KEY_BOUND_OPEN};

#define POINTS_A_TURN 512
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
    uint32_t first_part;  /* The keys lack the parts before this one. */
    struct access_position *positions;
    uint32_t count, capacity;
    uint32_t *step_count;   /* values evaluated so far, by this maker and its copies */
    uint32_t element_count; /* array elements that have been turned into keys so far */
    /* The whole multi-valued index must be read. The JSON condition (such as JSON_OVERLAPS) cannot
     * be reduced to a list of array elements, or would need more than ACCESS_POSITIONS_MAX keys. */
    bool is_whole;
    /* Ranges that only touch are not merged, because a GLOBAL index can route the keys 1 and 2 but
     * not the range from 1 to 2 (K3). */
    bool keeps_apart;
    bool takes_primary; /* as in the outermost path */
};

/* All loops share one count, because many short loops in a product make a long one. */
static enum status maker_count_step(struct maker *maker) {
    return ++*maker->step_count % POINTS_A_TURN == 0 ? expr_yield(maker->context) : STATUS_OK;
}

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
    bool is_foreign; /* The value equals no key, and has no place in their order. */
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

/* Converts the number or the name with which an ENUM or SET is compared (ACCESS-INTERVAL-4). */
static struct bound bound_of_member(const struct value *original, const struct column_type *type,
                                    struct arena *arena) {
    struct bound bound = {.value = {.kind = (uint8_t)column_type_value_kind(type)}};
    struct value compared;
    if (original->kind == VALUE_STRING) {
        /* An unknown name is taken as the number 0, whose name is the empty string. */
        if (value_convert(original, type, NULL, arena, &compared) == STATUS_OK)
            bound.value = compared;
        compared = value_named(&bound.value, type, arena);
    } else {
        const uint64_t most = type->kind == COLUMN_ENUM ? type->member_count
                                                        : UINT64_MAX >> (64 - type->member_count);
        const struct column_type bits = {.kind = COLUMN_BIT, .length = 64};
        bound.value.u = MIN(near_number(original, &bits).u, most);
        compared = value_of_uint(bound.value.u);
    }
    if (value_compare(&compared, original, &bound.moved) != STATUS_OK) bound.moved = 0;
    return bound;
}

/* Decodes an opaque JSON value, whose Base64 digits are broken into lines. */
static bool bytes_of_opaque(const struct json *json, struct arena *arena, struct value *out) {
    struct slice lines;
    struct buffer bytes = buffer_of(arena);
    json_opaque_type(json, &lines);
    if (!base64_lines_decode(lines, NULL, &bytes)) return false;
    *out = value_of_binary(buffer_slice(&bytes));
    return true;
}

/* Replaces a JSON scalar by its SQL value. Returns false unless it is a string for a text column,
 * an opaque value for a binary one, or a number for a numeric one. */
static bool json_unwrap(struct maker *maker, const struct column_type *type, struct value *value) {
    const enum json_kind kind = json_root_kind(value_slice(value));
    const bool is_string = column_kind_is_string(type->kind);
    struct json_reading reading = {.is_normal = true};
    struct json json;
    const enum json_kind string_kind =
        type->collation == COLLATION_BINARY ? JSON_OPAQUE : JSON_STRING;
    if (is_string ? kind != string_kind : kind < JSON_INT || kind > JSON_DECIMAL) return false;
    if (json_read(value_slice(value), maker->arena, &reading, &json) != STATUS_OK) return false;
    if (kind == JSON_OPAQUE) return bytes_of_opaque(&json, maker->arena, value);
    *value = is_string ? value_of_string(json.text, COLLATION_UTF8MB4_BIN)
                       : json_number_value(&json, maker->arena);
    return true;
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
    out->is_foreign = original.kind == VALUE_JSON && !json_unwrap(maker, type, &original);
    if (out->is_foreign) return STATUS_OK;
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
    if (type->member_count > 0) {
        *out = bound_of_member(&original, type, maker->arena);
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
    if (status != STATUS_OK && column_kind_is_string(type->kind) && original.kind == VALUE_STRING &&
        (original.collation == type->collation || original.collation == COLLATION_BINARY)) {
        /* No row holds ill-formed bytes, but the collation gives them a place in its order. */
        out->value = value_of_string(value_slice(&original), type->collation);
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
    const uint32_t first = maker->first_part;
    const struct key_layout *keys = maker->keys;
    struct key_layout rest;
    if (first > 0) {
        rest = (struct key_layout){
            .row = keys->row, .part_count = keys->part_count - first, .parts = keys->parts + first};
        keys = &rest;
    }
    enum status status = key_of_values(keys, maker->values + first, count - first, &key);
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
        status = key_range_between(maker->keys, &equal, &all_keys, maker->arena, &range);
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
static enum key_bound low_kind(const struct bound *bound, uint16_t flags) {
    if (bound->is_foreign) return KEY_BOUND_NOT_NULL;
    if (bound->moved != 0) return bound->moved < 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
    return (flags & ACCESS_LOW_OPEN) != 0 ? KEY_BOUND_EXCLUSIVE : KEY_BOUND_INCLUSIVE;
}
static enum key_bound high_kind(const struct bound *bound, uint16_t flags) {
    if (bound->is_foreign) return KEY_BOUND_OPEN;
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
    if ((interval->flags & ACCESS_NOT_NULL) != 0 || interval->high != NULL)
        bounds.low_kind = KEY_BOUND_NOT_NULL;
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

/* ---- sets of positions ---- */

/* Compares two key ranges by their lower bounds. The parameters have a shape fixed by struct
 * full_key_order. */
static int position_order(const void *a, const void *b, void *of) {
    (void)of;
    const struct access_position *left = a, *right = b;
    return slice_compare(left->lower, right->lower);
}

static struct waiter *maker_waiter(const struct maker *maker) {
    return maker->context != NULL ? maker->context->waiter : NULL;
}

/* Sorts the keys or key ranges in maker->positions by their lower bounds. Returns an array in that
 * order, in which each `item` points to one of them. */
static const struct abbreviated_item *positions_sorted(const struct maker *maker) {
    const size_t count = maker->count;
    struct abbreviated_item *items = arena_alloc(maker->arena, 2 * count * sizeof *items);
    for (size_t i = 0; i < count; i++)
        items[i] = (struct abbreviated_item){slice_abbreviate(maker->positions[i].lower),
                                             &maker->positions[i]};
    abbreviated_sort_yielding(items, items + count, count,
                              &(struct full_key_order){position_order, NULL}, maker_waiter(maker));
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
        waiter_count(maker_waiter(maker), WORK_PER_ITEM);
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

/* Returns a maker of ranges that has the same points in the earlier parts, and no positions yet. */
static struct maker maker_beside(const struct maker *maker) {
    struct maker beside = *maker;
    beside.kind = ACCESS_RANGE;
    beside.positions = NULL;
    beside.count = beside.capacity = 0;
    return beside;
}

static bool ends_by(const struct access_position *range, struct slice key) {
    return !range->has_no_upper && slice_compare(range->upper, key) <= 0;
}

/* Keeps of the maker's keys or ranges only what lies within the ranges of `allowed`. */
static void positions_intersect(struct maker *maker, struct maker *allowed) {
    positions_join(maker);
    positions_join(allowed);
    const struct maker all = *maker;
    maker->count = maker->capacity = 0;
    for (uint32_t i = 0, k = 0; i < all.count && k < allowed->count;) {
        const struct access_position *own = &all.positions[i], *limit = &allowed->positions[k];
        const bool starts_within = slice_compare(own->lower, limit->lower) >= 0;
        const bool ends_within = maker->kind == ACCESS_POINT
                                     ? !ends_by(limit, own->lower)
                                     : limit->has_no_upper || ends_by(own, limit->upper);
        struct access_position common = ends_within ? *own : *limit;
        common.lower = starts_within ? own->lower : limit->lower;
        if (maker->kind == ACCESS_POINT ? starts_within && ends_within
                                        : !ends_by(&common, common.lower))
            maker_add(maker, &common);
        i += ends_within;
        k += !ends_within;
    }
}

/* Replaces the maker's ranges by the gaps between them. */
static void positions_invert(struct maker *maker) {
    positions_join(maker);
    const struct maker all = *maker;
    struct slice lower = SLICE_EMPTY;
    maker->count = maker->capacity = 0;
    for (uint32_t i = 0; i < all.count; i++) {
        maker_add(maker, &(struct access_position){lower, all.positions[i].lower, false});
        if (all.positions[i].has_no_upper) return;
        lower = all.positions[i].upper;
    }
    maker_add(maker, &(struct access_position){.lower = lower, .has_no_upper = true});
}

static void positions_append(struct maker *maker, const struct maker *more) {
    for (uint32_t i = 0; i < more->count; i++) maker_add(maker, &more->positions[i]);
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
    bool differs = bound.moved != 0 && (interval->flags & ACCESS_STRICTER) == 0;
    *is_empty_out = bound.is_null ? !takes_null : differs || bound.is_foreign;
    if (!bound.is_null) maker->values[part] = bound.value;
    return STATUS_OK;
}

/* Adds a range that has the string maker->values[part] with any number of trailing spaces. A digit
 * sorts after a space in every collation (ACCESS-INTERVAL-7). */
static enum status add_padded(struct maker *maker, uint32_t part) {
    struct key_bounds bounds = {.low = maker->values[part],
                                .low_kind = KEY_BOUND_INCLUSIVE,
                                .high_kind = KEY_BOUND_INCLUSIVE};
    while (bounds.low.size > 0 && bounds.low.bytes[bounds.low.size - 1] == ' ') bounds.low.size--;
    struct buffer high = buffer_of(maker->arena);
    buffer_append(&high, value_slice(&bounds.low));
    buffer_append(&high, SLICE_LITERAL("  0"));
    bounds.high = value_of_string(buffer_slice(&high), bounds.low.collation);
    return add_between(maker, part, &bounds);
}

/* Adds the ranges around the values of `list`. A key of a prefix index also stands for longer
 * values, so none is left out there. */
static enum status add_except(struct maker *maker, uint32_t part, const struct expr *list) {
    const struct index_definition *index =
        &maker->path->table->definition->indexes[maker->path->index];
    struct maker ranges = maker_beside(maker), listed = ranges;
    enum status status =
        add_range(&ranges, part, &(struct access_interval){.flags = ACCESS_NOT_NULL});
    const uint32_t count = index->parts[part].prefix_chars == 0 ? list->arg_count : 0;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        bool is_empty;
        status =
            point_value(&listed, part, &(struct access_interval){.low = list->args[i]}, &is_empty);
        if (status == STATUS_OK && !is_empty) add_point(&listed, part + 1);
        if (status == STATUS_OK) status = maker_count_step(maker);
    }
    positions_invert(&listed);
    positions_intersect(&ranges, &listed);
    positions_append(maker, &ranges);
    return status;
}

/* Adds the ranges of cells that cover a geometry. */
static enum status add_area(struct maker *maker, uint32_t part, const struct expr *area) {
    const struct table_definition *table = maker->path->table->definition;
    const uint16_t source =
        spatial_key_source(table, table->indexes[maker->path->index].parts[part].column);
    struct eval_context *context = maker->context;
    struct diagnostics raised, *const reported = context->diagnostics;
    struct value value;
    /* A subquery or a stored function has effects that cannot be taken back. */
    const bool is_trial = (area->flags & (EXPR_HAS_SUBQUERY | EXPR_WAITS)) == 0;
    diagnostics_open(&raised, maker->arena, 0);
    if (is_trial) context->diagnostics = &raised;
    enum status status = in_sets_eval_once(area, context, &value);
    context->diagnostics = reported;
    const bool is_quiet = status == STATUS_OK && raised.warning_count == 0;
    if ((status != STATUS_OK && !is_trial) || (is_quiet && value_is_null(&value))) return status;
    struct geometry_work work = {.arena = maker->arena, .waiter = context->waiter};
    struct cell_cover cover;
    if (!is_quiet || value.kind != VALUE_STRING ||
        !cell_cover(&work, value_slice(&value), &table->columns[source].type, &cover))
        return add_between(maker, part, &all_keys); /* ACCESS-POSITIONS-3 */
    for (uint32_t i = 0; status == STATUS_OK && i < cover.count; i++) {
        const struct key_bounds bounds = {
            .low = value_of_binary(slice_of(cover.ranges[i].low.bytes, CELL_BYTES)),
            .high = value_of_binary(slice_of(cover.ranges[i].high.bytes, CELL_BYTES)),
            .low_kind = KEY_BOUND_INCLUSIVE,
            .high_kind = KEY_BOUND_EXCLUSIVE};
        status = add_between(maker, part, &bounds);
    }
    return status;
}

/* Adds the positions of one interval, without restricting the parts after `part`. */
static enum status add_interval(struct maker *maker, uint32_t part,
                                const struct access_interval *interval) {
    const bool is_padded = (interval->flags & ACCESS_PADDED) != 0;
    if ((interval->flags & ACCESS_LIKE) != 0) return add_like(maker, part, interval);
    if ((interval->flags & ACCESS_EXCEPT) != 0) return add_except(maker, part, interval->low);
    if (interval->low != interval->high && column_is_cell(part_column(maker, part)))
        return add_area(maker, part, interval->low);
    if (!is_padded && !access_interval_is_point(interval)) return add_range(maker, part, interval);
    bool is_empty;
    enum status status = point_value(maker, part, interval, &is_empty);
    if (status != STATUS_OK || is_empty) return status;
    if (is_padded && !value_is_null(&maker->values[part])) return add_padded(maker, part);
    add_point(maker, part + 1);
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
        if (status == STATUS_OK) status = maker_count_step(maker);
    }
    return status;
}

/* Adds the keys and key ranges for all intervals of index column `part` and the columns after it.
 * `place` is the number of the value chosen for the previous column. For (a, b) IN ((1, 2), ..), b
 * takes only its value with the same number. */
static enum status make_intervals(struct maker *maker, uint32_t part, uint32_t place) {
    const struct access_part *intervals = &maker->path->parts[part];
    bool is_last = part + 1 == maker->path->part_count;
    uint32_t from = intervals->is_paired ? place : 0;
    uint32_t to = intervals->is_paired ? place + 1 : intervals->interval_count;
    for (uint32_t i = from; i < to && !maker->is_whole; i++) {
        const struct access_interval *interval = &intervals->intervals[i];
        enum status status;
        if (interval->search != NULL) {
            status = make_elements(maker, part, interval);
        } else if (is_last) {
            status = add_interval(maker, part, interval);
        } else {
            bool is_empty;
            status = point_value(maker, part, interval, &is_empty);
            if (status == STATUS_OK && !is_empty) status = make_part(maker, part + 1, i);
        }
        if (status == STATUS_OK) status = maker_count_step(maker);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* Works like make_intervals, but keeps only what the part's further conjuncts allow too
 * (ACCESS-INTERVAL-2). */
static enum status make_part(struct maker *maker, uint32_t part, uint32_t place) {
    const struct access_part *other = maker->path->parts[part].next;
    if (other == NULL || maker->path->array != NULL) return make_intervals(maker, part, place);
    struct maker common = maker_beside(maker);
    common.kind = maker->kind;
    enum status status = make_intervals(&common, part, place);
    for (; other != NULL && status == STATUS_OK; other = other->next) {
        struct maker allowed = maker_beside(maker);
        for (uint32_t i = 0; i < other->interval_count && status == STATUS_OK; i++) {
            status = add_interval(&allowed, part, &other->intervals[i]);
            if (status == STATUS_OK) status = maker_count_step(maker);
        }
        positions_intersect(&common, &allowed);
    }
    positions_append(maker, &common);
    return status;
}

/* ---- whole paths ---- */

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

/* Adds the ranges of the primary key within the one index key that the path has. */
static enum status make_with_primary(struct maker *maker) {
    struct maker key = maker_beside(maker);
    struct access_list ranges = {.count = 0};
    enum status status = make_part(&key, 0, 0);
    if (status == STATUS_OK && key.count > 0)
        status = access_find(maker->path->primary, maker->context, maker->arena, &ranges);
    for (uint32_t i = 0; i < ranges.count && status == STATUS_OK; i++) {
        struct access_position position = key.positions[0];
        struct buffer lower = buffer_of(maker->arena), upper = buffer_of(maker->arena);
        buffer_append(&lower, position.lower);
        buffer_append(&lower, ranges.items[i].lower);
        buffer_append(&upper, position.lower);
        buffer_append(&upper, ranges.items[i].upper);
        position.lower = buffer_slice(&lower);
        if (!ranges.items[i].has_no_upper)
            position = (struct access_position){position.lower, buffer_slice(&upper), false};
        maker_add(maker, &position);
        status = maker_count_step(maker);
    }
    return status;
}

static enum status make_path(struct maker *maker, const struct access_path *path) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < path->arm_count && status == STATUS_OK; i++)
        status = make_path(maker, path->arms[i]);
    if (path->arm_count > 0 || status != STATUS_OK) return status;
    if (path->match == NULL) {
        maker->path = path;
        /* A loose scan copies the path and changes its parts, so the key is checked again. */
        const uint32_t part_count = path->table->definition->indexes[path->index].part_count;
        const bool has_primary = maker->takes_primary && path->primary != NULL &&
                                 path->part_count == part_count && access_is_batched(path);
        return has_primary ? make_with_primary(maker) : make_part(maker, 0, 0);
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
    uint32_t step_count = 0;
    struct maker maker = {.kind = path->kind,
                          .step_count = &step_count,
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
        maker.takes_primary = path->takes_primary;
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

enum status access_find_suffixes(const struct access_path *path, uint32_t first,
                                 struct eval_context *context, struct arena *arena,
                                 struct access_list *out) {
    uint32_t step_count = 0;
    struct maker maker = {.path = path,
                          .kind = ACCESS_RANGE,
                          .step_count = &step_count,
                          .context = context,
                          .arena = arena,
                          .keys = path->table->index_keys[path->index],
                          .values = arena_array(arena, struct value, path->part_count + 1),
                          .first_part = first};
    enum status status = STATUS_OK;
    if (path->part_count > first)
        status = make_part(&maker, first, 0);
    else
        maker_add(&maker, &(struct access_position){.has_no_upper = true});
    positions_join(&maker);
    *out = (struct access_list){ACCESS_RANGE, maker.positions, maker.count};
    return status;
}

enum status access_search(const struct access_path *path, struct eval_context *context,
                          struct arena *arena, struct access_list *out) {
    enum status status = access_find(path, context, arena, out);
    if (status != STATUS_OK || out->count != 1 || !access_is_null_safe_key(path)) return status;
    struct buffer unused = buffer_of(arena);
    if (key_without_null_markers(path->table->index_keys[path->index], out->items[0].lower,
                                 &unused))
        out->kind = ACCESS_POINT;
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
    enum status status = access_search(path, context, arena, &list);
    if (status == STATUS_OK) access_pack(&list, arena, out);
    return status;
}
