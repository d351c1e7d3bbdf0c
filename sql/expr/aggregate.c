/* aggregate.c: accumulation, merging and results of aggregate functions.
 *
 * Integers are summed exactly in 128 bits, and decimals in 65 digits. Doubles are summed in the
 * order of arrival. Strings and JSON arrive as numbers, because the binder casts them.
 *
 * STD and VARIANCE update the mean and the sum of squared deviations with each value, which avoids
 * catastrophic cancellation (Welford, "Note on a Method for Calculating Corrected Sums of Squares
 * and Products", Technometrics, 1962). Two such states are combined by the pairwise formula of
 * Chan, Golub and LeVeque ("Updating Formulae and a Pairwise Algorithm for Computing Sample
 * Variances", Stanford report STAN-CS-79-773, 1979).
 *
 * DISTINCT keeps one entry for each combination of values in a hash table (sql/expr/value_table.h),
 * and GROUP_CONCAT keeps one for each row that may reach its result. An entry holds the arguments
 * and then the ORDER BY keys. GROUP_CONCAT sorts the entries when its result is read. The JSON
 * aggregates are in aggregate_json.c.
 */
#include "sql/expr/aggregate.h"

#include <math.h>

#include "base/meter.h"
#include "base/work_budget.h"
#include "base/yielding_copy.h"
#include "row/type/temporal.h"
#include "sql/expr/aggregate_private.h"
#include "sql/expr/bits.h"
#include "sql/expr/coerce.h"
#include "sql/expr/function_read.h"
#include "sql/expr/geometry/args.h"
#include "sql/expr/node.h"
#include "sql/expr/operand.h"

enum aggregate_kind aggregate_kind_of(const struct bound_aggregate *aggregate) {
    CHECK(aggregate->function->class == FUNCTION_AGGREGATE);
    return (enum aggregate_kind)aggregate->function->kind;
}

void aggregate_open(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                    struct arena *arena, struct waiter *waiter) {
    *state = (struct aggregate_state){.arena = arena, .waiter = waiter};
    state->decimal = decimal_from_int(0, 0);
    if (aggregate_kind_of(aggregate) == AGGREGATE_KIND_BIT_AND) state->bits = UINT64_MAX;
}

/* ---- entries ---- */

static uint32_t entry_width(const struct bound_aggregate *aggregate) {
    return aggregate->arg_count + aggregate->order_count;
}

static void entries_open(const struct bound_aggregate *aggregate, struct aggregate_state *state) {
    uint32_t key_count = aggregate->is_distinct ? aggregate->arg_count : 0;
    uint16_t *collations = arena_array(state->arena, uint16_t, key_count);
    for (uint32_t i = 0; i < key_count; i++) {
        collations[i] = aggregate->args[i]->collation;
    }
    state->entries = arena_new(state->arena, struct value_table);
    value_table_open(state->entries, state->arena, collations, key_count, 0);
    value_table_set_waiter(state->entries, state->waiter);
}

/* Returns whether a DISTINCT aggregate has seen these values before, and records them if not. */
static bool is_repeated(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                        const struct value *values) {
    if (state->entries == NULL) entries_open(aggregate, state);
    uint64_t hash = value_table_hash(state->entries, values);
    if (value_table_find(state->entries, hash, values) != ROW_NONE) return true;
    value_table_add(state->entries, hash, values, entry_width(aggregate));
    return false;
}

/* Returns the limit of GROUP_CONCAT's result. It is capped by max_allowed_packet, because a longer
 * value could not be sent. */
static uint64_t concat_bytes_max(const struct eval_context *context) {
    uint64_t packet_bytes_max = MIN(context->packet_bytes_max, (uint64_t)UINT32_MAX);
    return MIN(context->group_concat_bytes_max, packet_bytes_max);
}

/* Returns whether GROUP_CONCAT's result is cut before any entry that sorts after those so far. */
static bool concat_is_full(const struct bound_aggregate *aggregate,
                           const struct aggregate_state *state,
                           const struct eval_context *context) {
    return aggregate_kind_of(aggregate) == AGGREGATE_KIND_GROUP_CONCAT &&
           state->text_bytes > concat_bytes_max(context) + aggregate->separator.size;
}

static void concat_add(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                       const struct value *values) {
    uint64_t bytes = aggregate->separator.size;
    for (uint32_t i = 0; i < aggregate->arg_count; i++)
        bytes += column_kind_is_real(aggregate->args[i]->type.kind) ? 1 : values[i].size;
    state->text_bytes += bytes;
    if (aggregate->is_distinct || (bytes == 0 && state->entries != NULL)) return;
    if (state->entries == NULL) entries_open(aggregate, state);
    value_table_add(state->entries, 0, values, entry_width(aggregate));
}

enum status aggregate_entries(const struct aggregate_state *state, struct yielding_sort *sort,
                              struct eval_context *context) {
    const struct value_table *entries = state->entries;
    sort->count = entries->count;
    sort->items = (const void **)entries->rows;
    if (sort->compare == NULL) return STATUS_OK;
    sort->items = arena_array(context->arena, const void *, entries->count);
    memcpy(sort->items, entries->rows, entries->count * sizeof *sort->items);
    sort->arena = context->arena;
    sort->waiter = context->waiter;
    enum status status = yielding_sort(sort);
    return status == STATUS_OK ? status : diagnostics_status(context->diagnostics, status);
}

/* ---- adding ---- */

/* Adds a DECIMAL to a sum. Most values have a 64-bit coefficient at the column's scale, and are
 * added as integers, which is much faster. */
static void add_decimal(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                        const struct value *value) {
    bool is_small = value->kind == VALUE_DECIMAL && value->size == 0 &&
                    value->scale == aggregate->args[0]->type.scale;
    if (is_small) {
        state->whole += value->i;
        return;
    }
    const struct decimal d = operand_to_decimal_quiet(value);
    enum status status = decimal_add(&state->decimal, &d, &state->decimal);
    CHECK(status == STATUS_OK || status == STATUS_OUT_OF_RANGE || status == STATUS_TRUNCATED);
}

static void add_number(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                       const struct value *value) {
    uint8_t kind = aggregate->args[0]->type.kind;
    if (aggregate->type.kind == COLUMN_DOUBLE) {
        state->sum += operand_to_double_quiet(value);
    } else if (column_kind_is_integer(kind)) {
        state->whole += value->kind == VALUE_UINT ? (__int128)value->u : (__int128)value->i;
    } else {
        add_decimal(aggregate, state, value);
    }
}

static void add_variance(struct aggregate_state *state, const struct value *value) {
    const double d = operand_to_double_quiet(value);
    double distance = d - state->sum;
    state->sum += distance / (double)state->count;
    state->squares += distance * (d - state->sum);
}

/* Copies the new MIN or MAX into a buffer that is reused, so that memory does not grow with each
 * replacement. */
static void keep_value(struct aggregate_state *state, const struct value *value) {
    size_t size = 0;
    if (value->kind == VALUE_STRING || value->kind == VALUE_JSON) size = value->size;
    if (value->kind == VALUE_DECIMAL && value->size != 0) size = sizeof(struct decimal);
    if (size > state->room) {
        state->room = MAX(size, 2 * state->room);
        state->memory = arena_alloc(state->arena, state->room);
    }
    state->value = *value;
    if (size == 0) return;
    if (value->bytes != state->memory)
        yielding_copy(state->waiter, state->memory, slice_of(value->bytes, size));
    state->value.bytes = state->memory;
}

/* Returns whether `value` replaces the current MIN or MAX. Of equal values the first is kept. */
static bool is_new_extreme(const struct bound_aggregate *aggregate, const struct value *value,
                           const struct aggregate_state *state) {
    int order =
        value_compare_yielding(value, &state->value, aggregate->args[0]->collation, state->waiter);
    return aggregate_kind_of(aggregate) == AGGREGATE_KIND_MIN ? order < 0 : order > 0;
}

static void add_extreme(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                        const struct value *value) {
    bool is_first = state->count == 1;
    if (is_first || is_new_extreme(aggregate, value, state)) keep_value(state, value);
}

static void add_bits(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                     const struct value *value) {
    uint64_t bits = operand_to_bits_quiet(value);
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_BIT_AND: state->bits &= bits; return;
    case AGGREGATE_KIND_BIT_OR: state->bits |= bits; return;
    default: state->bits ^= bits; return;
    }
}

static enum arithmetic_op bits_op(const struct bound_aggregate *aggregate) {
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_BIT_AND: return ARITHMETIC_BIT_AND;
    case AGGREGATE_KIND_BIT_OR: return ARITHMETIC_BIT_OR;
    default: return ARITHMETIC_BIT_XOR;
    }
}

static bool is_of_bit_strings(const struct bound_aggregate *aggregate) {
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    return kind >= AGGREGATE_KIND_BIT_AND && kind <= AGGREGATE_KIND_BIT_XOR &&
           column_kind_is_string(aggregate->type.kind);
}

#define BIT_STRING_BYTES_MAX 511

static enum status add_bit_string(const struct bound_aggregate *aggregate,
                                  struct aggregate_state *state, struct eval_context *context,
                                  const struct value *value) {
    if (value->size > BIT_STRING_BYTES_MAX)
        return diagnostics_error(context->diagnostics, ER_INVALID_BITWISE_AGGREGATE_OPERANDS_SIZE);
    if (state->count++ == 0) {
        state->value = value_copy(value, state->arena);
        return STATUS_OK;
    }
    if (value->size != state->value.size)
        return diagnostics_error(context->diagnostics, ER_INVALID_BITWISE_OPERANDS_SIZE);
    bits_combine(bits_op(aggregate), (uint8_t *)state->value.bytes, value->bytes, value->size);
    return STATUS_OK;
}

/* Returns the result of BIT_AND, BIT_OR or BIT_XOR over binary strings. Without rows it is the
 * operator's identity: all ones for AND, and otherwise zeros. */
static struct value bit_string_result(const struct bound_aggregate *aggregate,
                                      const struct aggregate_state *state) {
    if (state->count > 0) return state->value;
    uint32_t size = MIN(aggregate->type.length, (uint32_t)BIT_STRING_BYTES_MAX);
    uint8_t *bytes = arena_alloc(state->arena, size);
    memset(bytes, bits_op(aggregate) == ARITHMETIC_BIT_AND ? 0xff : 0, size);
    return value_of_binary(slice_of(bytes, size));
}

static void add_values(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                       const struct value *values) {
    state->count++;
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_COUNT: return;
    case AGGREGATE_KIND_SUM:
    case AGGREGATE_KIND_AVG: add_number(aggregate, state, &values[0]); return;
    case AGGREGATE_KIND_MIN:
    case AGGREGATE_KIND_MAX: add_extreme(aggregate, state, &values[0]); return;
    case AGGREGATE_KIND_BIT_AND:
    case AGGREGATE_KIND_BIT_OR:
    case AGGREGATE_KIND_BIT_XOR: add_bits(aggregate, state, &values[0]); return;
    case AGGREGATE_KIND_ANY_VALUE:
        if (state->count == 1) state->value = value_copy(&values[0], state->arena);
        return;
    case AGGREGATE_KIND_COLLECT:
    case AGGREGATE_KIND_GROUP_CONCAT: concat_add(aggregate, state, values); return;
    case AGGREGATE_KIND_STD_POP:
    case AGGREGATE_KIND_STD_SAMP:
    case AGGREGATE_KIND_VAR_POP:
    case AGGREGATE_KIND_VAR_SAMP: add_variance(state, &values[0]); return;
    case AGGREGATE_KIND_JSON_ARRAY: aggregate_json_add_item(state, &values[0]); return;
    case AGGREGATE_KIND_JSON_OBJECT: aggregate_json_add_member(state, values); return;
    }
}

static bool takes_null(enum aggregate_kind kind) {
    return kind == AGGREGATE_KIND_ANY_VALUE || kind == AGGREGATE_KIND_JSON_ARRAY ||
           kind == AGGREGATE_KIND_JSON_OBJECT;
}

/* Evaluates the arguments and then the ORDER BY keys into `values`. Returns STATUS_END if the row
 * is skipped because an argument is NULL. */
static inline enum status entry_eval(const struct bound_aggregate *aggregate,
                                     struct eval_context *context, struct value *values) {
    for (uint32_t i = 0; i < entry_width(aggregate); i++) {
        const struct expr *expr = i < aggregate->arg_count
                                      ? aggregate->args[i]
                                      : aggregate->order[i - aggregate->arg_count].expr;
        enum status status = expr_eval(expr, context, &values[i]);
        if (status != STATUS_OK) return status;
        bool is_arg_null = i < aggregate->arg_count && value_is_null(&values[i]);
        if (is_arg_null && !takes_null(aggregate_kind_of(aggregate))) return STATUS_END;
    }
    return STATUS_OK;
}

enum status aggregate_add(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                          struct eval_context *context) {
    uint32_t width = entry_width(aggregate);
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    struct value single, *values = &single;
    if (kind == AGGREGATE_KIND_ANY_VALUE && state->count > 0) return STATUS_OK;
    if (width > 1) values = arena_array(context->arena, struct value, width);
    enum status status = entry_eval(aggregate, context, values);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    if (kind == AGGREGATE_KIND_GROUP_CONCAT && aggregate->order_count == 0 &&
        concat_is_full(aggregate, state, context))
        return STATUS_OK;
    if (aggregate->is_distinct && kind != AGGREGATE_KIND_MIN && kind != AGGREGATE_KIND_MAX &&
        is_repeated(aggregate, state, values))
        return STATUS_OK;
    if (is_of_bit_strings(aggregate)) return add_bit_string(aggregate, state, context, values);
    if (kind == AGGREGATE_KIND_JSON_OBJECT) {
        status = aggregate_json_key(context, &values[0]);
        if (status != STATUS_OK) return status;
    }
    add_values(aggregate, state, values);
    return STATUS_OK;
}

bool aggregate_can_defer_distinct(const struct bound_aggregate *aggregate) {
    if (!aggregate->is_distinct) return false;
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    return kind == AGGREGATE_KIND_COUNT || kind == AGGREGATE_KIND_SUM || kind == AGGREGATE_KIND_AVG;
}

enum status aggregate_eval_unseen(const struct bound_aggregate *aggregate,
                                  const struct aggregate_state *state, struct eval_context *context,
                                  struct value *args_out) {
    enum status status = entry_eval(aggregate, context, args_out);
    if (status != STATUS_OK) return status;
    if (aggregate_kind_of(aggregate) == AGGREGATE_KIND_JSON_OBJECT)
        return aggregate_json_key(context, &args_out[0]);
    if (aggregate->order_count == 0 && concat_is_full(aggregate, state, context)) return STATUS_END;
    if (!aggregate->is_distinct || state->entries == NULL) return STATUS_OK;
    uint64_t hash = value_table_hash(state->entries, args_out);
    return value_table_find(state->entries, hash, args_out) == ROW_NONE ? STATUS_OK : STATUS_END;
}

void aggregate_add_unseen(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                          const struct value *args) {
    add_values(aggregate, state, args);
}

bool aggregate_collects(const struct bound_aggregate *aggregate) {
    const enum aggregate_kind kind = aggregate_kind_of(aggregate);
    return kind == AGGREGATE_KIND_GROUP_CONCAT || kind >= AGGREGATE_KIND_JSON_ARRAY;
}

void aggregate_resume(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                      struct arena *arena) {
    state->arena = arena;
    if (state->entries != NULL) state->entries->arena = arena;
    if (state->array != NULL) state->array->text.arena = state->array->tags.arena = arena;
    /* The entries so far may sort after all that follow. */
    if (aggregate->order_count > 0) state->text_bytes = 0;
}

void aggregate_add_sorted(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                          const struct eval_context *context, const struct value *args) {
    if (concat_is_full(aggregate, state, context)) return;
    if (!aggregate->is_distinct || !is_repeated(aggregate, state, args))
        add_values(aggregate, state, args);
}

/* ---- merging partial results from shards ---- */

/* Converts a partial sum of integers to 128 bits. It fits, because it is the sum of at most 2^63
 * values of 64 bits. */
static __int128 wide_of_decimal(const struct decimal *decimal) {
    unsigned __int128 size = (unsigned __int128)decimal->limbs[1] << 64 | decimal->limbs[0];
    return decimal->negative ? -(__int128)size : (__int128)size;
}

static void merge_sum(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                      const struct value *sum) {
    if (aggregate->type.kind == COLUMN_DOUBLE) {
        state->sum += sum->d;
        return;
    }
    if (column_kind_is_integer(aggregate->args[0]->type.kind)) {
        struct decimal decimal = value_decimal(sum);
        state->whole += wide_of_decimal(&decimal);
        return;
    }
    add_decimal(aggregate, state, sum);
}

void aggregate_merge(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                     const struct value *partial, const struct value *count) {
    if (value_is_null(partial)) return;
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    if (kind == AGGREGATE_KIND_COUNT) {
        state->count += partial->u;
        return;
    }
    state->count += count == NULL ? 1 : count->u;
    if (kind == AGGREGATE_KIND_SUM || kind == AGGREGATE_KIND_AVG) {
        merge_sum(aggregate, state, partial);
    } else if (kind == AGGREGATE_KIND_ANY_VALUE) {
        if (state->count == 1) state->value = value_copy(partial, state->arena);
    } else {
        add_extreme(aggregate, state, partial);
    }
}

/* ---- combining two states ---- */

/* Combines the means and squared deviations of two states by the formula of Chan, Golub and
 * LeVeque. */
static void combine_variance(struct aggregate_state *state, const struct aggregate_state *more) {
    double distance = more->sum - state->sum;
    double count = (double)state->count, more_count = (double)more->count;
    double share = more_count / (count + more_count);
    state->sum += distance * share;
    state->squares += more->squares + distance * distance * count * share;
}

static void combine_sums(struct aggregate_state *state, const struct aggregate_state *more) {
    state->whole += more->whole;
    state->sum += more->sum;
    enum status status = decimal_add(&state->decimal, &more->decimal, &state->decimal);
    CHECK(status == STATUS_OK || status == STATUS_OUT_OF_RANGE || status == STATUS_TRUNCATED);
}

static enum status combine_bits(const struct bound_aggregate *aggregate,
                                struct aggregate_state *state, const struct aggregate_state *more,
                                struct eval_context *context) {
    if (!is_of_bit_strings(aggregate)) {
        const struct value bits = value_of_uint(more->bits);
        add_bits(aggregate, state, &bits);
        return STATUS_OK;
    }
    if (state->value.size != more->value.size)
        return diagnostics_error(context->diagnostics, ER_INVALID_BITWISE_OPERANDS_SIZE);
    state->value = value_copy(&state->value, state->arena);
    bits_combine(bits_op(aggregate), (uint8_t *)state->value.bytes, more->value.bytes,
                 more->value.size);
    return STATUS_OK;
}

enum status aggregate_combine(const struct bound_aggregate *aggregate,
                              struct aggregate_state *state, const struct aggregate_state *more,
                              struct eval_context *context) {
    enum status status = STATUS_OK;
    if (more->count == 0) return status;
    if (state->count == 0) {
        struct arena *arena = state->arena;
        *state = *more;
        state->arena = arena;
        /* The copied MIN or MAX buffer belongs to `more`, so this state must not reuse it. */
        state->room = 0;
        return status;
    }
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_SUM:
    case AGGREGATE_KIND_AVG: combine_sums(state, more); break;
    case AGGREGATE_KIND_MIN:
    case AGGREGATE_KIND_MAX:
        if (is_new_extreme(aggregate, &more->value, state)) state->value = more->value;
        break;
    case AGGREGATE_KIND_BIT_AND:
    case AGGREGATE_KIND_BIT_OR:
    case AGGREGATE_KIND_BIT_XOR: status = combine_bits(aggregate, state, more, context); break;
    case AGGREGATE_KIND_STD_POP:
    case AGGREGATE_KIND_STD_SAMP:
    case AGGREGATE_KIND_VAR_POP:
    case AGGREGATE_KIND_VAR_SAMP: combine_variance(state, more); break;
    case AGGREGATE_KIND_COUNT:
    case AGGREGATE_KIND_ANY_VALUE: break;
    case AGGREGATE_KIND_GROUP_CONCAT:
    case AGGREGATE_KIND_COLLECT:
    case AGGREGATE_KIND_JSON_ARRAY:
    case AGGREGATE_KIND_JSON_OBJECT: UNREACHABLE();
    }
    state->count += more->count;
    return status;
}

/* ---- results ---- */

static struct decimal decimal_of_wide(__int128 wide, uint8_t scale) {
    unsigned __int128 size = wide < 0 ? -(unsigned __int128)wide : (unsigned __int128)wide;
    struct decimal decimal = decimal_from_int(0, scale);
    decimal.limbs[0] = (uint64_t)size;
    decimal.limbs[1] = (uint64_t)(size >> 64);
    decimal.negative = wide < 0;
    return decimal;
}

/* Returns the exact sum: the 128-bit accumulator plus the decimals that did not go into it. */
static struct decimal exact_sum(const struct bound_aggregate *aggregate,
                                const struct aggregate_state *state) {
    const struct column_type *type = &aggregate->args[0]->type;
    if (column_kind_is_integer(type->kind)) return decimal_of_wide(state->whole, 0);
    struct decimal sum = decimal_of_wide(state->whole, type->scale);
    if (state->decimal.scale == 0 && decimal_is_zero(&state->decimal)) return sum;
    enum status status = decimal_add(&sum, &state->decimal, &sum);
    CHECK(status == STATUS_OK || status == STATUS_OUT_OF_RANGE || status == STATUS_TRUNCATED);
    return sum;
}

static struct value sum_result(const struct bound_aggregate *aggregate,
                               const struct aggregate_state *state) {
    bool is_average = aggregate_kind_of(aggregate) == AGGREGATE_KIND_AVG;
    if (state->count == 0) return value_null();
    if (aggregate->type.kind == COLUMN_DOUBLE) {
        struct value sum =
            value_of_double(is_average ? state->sum / (double)state->count : state->sum);
        sum.scale = aggregate->type.scale;
        return sum;
    }
    struct decimal sum = exact_sum(aggregate, state);
    enum status status;
    if (is_average) {
        struct decimal count = decimal_from_uint(state->count, 0);
        int more = MAX(aggregate->type.scale - sum.scale, DECIMAL_DIV_INCREMENT);
        status = decimal_div(&sum, &count, (uint32_t)more, &sum);
        CHECK(status == STATUS_OK || status == STATUS_TRUNCATED || status == STATUS_OUT_OF_RANGE);
    }
    bool is_cut_later = is_average || aggregate->args[0]->places == PLACES_ALL;
    bool is_whole = sum.scale == aggregate->type.scale;
    if (is_whole || (is_cut_later && sum.scale > aggregate->type.scale))
        return value_of_decimal(&sum, state->arena);
    status = decimal_round(&sum, aggregate->type.scale, DECIMAL_HALF_AWAY, &sum);
    CHECK(status == STATUS_OK || status == STATUS_TRUNCATED || status == STATUS_OUT_OF_RANGE);
    return value_of_decimal(&sum, state->arena);
}

static struct value variance_result(const struct bound_aggregate *aggregate,
                                    const struct aggregate_state *state) {
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    bool is_sample = kind == AGGREGATE_KIND_STD_SAMP || kind == AGGREGATE_KIND_VAR_SAMP;
    bool is_std = kind == AGGREGATE_KIND_STD_SAMP || kind == AGGREGATE_KIND_STD_POP;
    if (state->count <= (is_sample ? 1u : 0u)) return value_null();
    double variance = state->squares / (double)(state->count - is_sample);
    return value_of_double(is_std ? sqrt(variance) : variance);
}

struct entry_ordering {
    const struct bound_aggregate *aggregate;
    struct waiter *waiter;
};

static int entry_order(const void *a, const void *b, void *of) {
    const struct entry_ordering *ordering = of;
    const struct bound_aggregate *aggregate = ordering->aggregate;
    const struct value *left = a, *right = b;
    for (uint32_t i = 0; i < aggregate->order_count; i++) {
        const struct bound_order *by = &aggregate->order[i];
        uint32_t at = aggregate->arg_count + i;
        int order =
            value_compare_yielding(&left[at], &right[at], by->expr->collation, ordering->waiter);
        if (order != 0) return by->is_descending ? -order : order;
    }
    return 0;
}

/* Truncates GROUP_CONCAT's result to its limit at a character boundary, with the warning
 * ER_CUT_VALUE_GROUP_CONCAT (1260). */
static enum status concat_cut(const struct bound_aggregate *aggregate, struct buffer *text,
                              uint32_t row, struct eval_context *context) {
    uint8_t charset = collation_charset(aggregate->type.collation)->id;
    struct slice kept = slice_part(buffer_slice(text), 0, concat_bytes_max(context));
    if (kept.size * charset_unit(charset) > concat_bytes_max(context))
        kept.size = charset_fitting(charset, kept, concat_bytes_max(context));
    if (kept.size == text->size) return STATUS_OK;
    text->size = charset_check(charset, kept);
    return expr_warn_or_fail(context, ER_CUT_VALUE_GROUP_CONCAT, (unsigned)row, "GROUP_CONCAT(");
}

/* The arguments of GROUP_CONCAT are strings, but with DISTINCT also floating-point numbers. */
static struct slice concat_part(const struct expr *arg, const struct value *value,
                                struct arena *arena) {
    return column_kind_is_real(arg->type.kind) ? value_text_typed(value, &arg->type, arena)
                                               : value_slice(value);
}

static enum status concat_result(const struct bound_aggregate *aggregate,
                                 struct aggregate_state *state, struct eval_context *context,
                                 struct value *out) {
    *out = value_null();
    if (state->entries == NULL) return STATUS_OK;
    struct entry_ordering ordering = {aggregate, context->waiter};
    struct yielding_sort sort = {.of = &ordering};
    if (aggregate->order_count > 0) sort.compare = entry_order;
    enum status status = aggregate_entries(state, &sort, context);
    if (status != STATUS_OK) return status;
    struct buffer text = buffer_of(state->arena);
    uint32_t row = 0;
    while (row < state->entries->count && text.size <= concat_bytes_max(context)) {
        const struct value *entry = sort.items[row];
        const size_t before = text.size;
        if (row++ > 0) yielding_append(context->waiter, &text, aggregate->separator);
        for (uint32_t i = 0; i < aggregate->arg_count; i++) {
            if (text.size > concat_bytes_max(context)) break;
            yielding_append(context->waiter, &text,
                            concat_part(aggregate->args[i], &entry[i], context->arena));
            if (meter_is_exhausted(state->arena->source))
                return diagnostics_over_budget(context->diagnostics);
        }
        status = function_count(context, WORK_PER_ITEM + work_of_copy(text.size - before));
        if (status != STATUS_OK) return status;
    }
    const enum status cut = concat_cut(aggregate, &text, row, context);
    *out = value_of_string(buffer_slice(&text), aggregate->type.collation);
    return cut;
}

/* Raises ER_DATA_OUT_OF_RANGE (1690) for a result that overflowed to infinity, which is not an SQL
 * value. */
static enum status report_infinite(const struct bound_aggregate *aggregate,
                                   struct eval_context *context) {
    struct buffer text = buffer_of(context->arena);
    buffer_printf(&text, "%s(", function_name(aggregate->function));
    expr_print_written(aggregate->args[0], context, &text);
    buffer_append(&text, SLICE_LITERAL(")"));
    return diagnostics_error(context->diagnostics, ER_DATA_OUT_OF_RANGE, "DOUBLE",
                             arena_text(context->arena, buffer_slice(&text)));
}

static enum status collect_result(const struct bound_aggregate *aggregate,
                                  const struct aggregate_state *state, struct eval_context *context,
                                  struct value *out) {
    const struct expr node = {
        .kind = EXPR_CALL, .function = aggregate->function, .type = aggregate->type};
    struct spatial_call call = spatial_call_of(&node, context);
    *out = value_null();
    if (state->entries == NULL) return STATUS_OK;
    return spatial_collect(&call, state->entries->rows, state->entries->count, out);
}

enum status aggregate_result(const struct bound_aggregate *aggregate, struct aggregate_state *state,
                             struct eval_context *context, struct value *out) {
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_COUNT: *out = value_of_int((int64_t)state->count); break;
    case AGGREGATE_KIND_SUM:
    case AGGREGATE_KIND_AVG: *out = sum_result(aggregate, state); break;
    case AGGREGATE_KIND_MIN:
    case AGGREGATE_KIND_MAX:
    case AGGREGATE_KIND_ANY_VALUE: *out = state->value; break;
    case AGGREGATE_KIND_BIT_AND:
    case AGGREGATE_KIND_BIT_OR:
    case AGGREGATE_KIND_BIT_XOR:
        *out = is_of_bit_strings(aggregate) ? bit_string_result(aggregate, state)
                                            : value_of_uint(state->bits);
        break;
    case AGGREGATE_KIND_GROUP_CONCAT: return concat_result(aggregate, state, context, out);
    case AGGREGATE_KIND_STD_POP:
    case AGGREGATE_KIND_STD_SAMP:
    case AGGREGATE_KIND_VAR_POP:
    case AGGREGATE_KIND_VAR_SAMP: *out = variance_result(aggregate, state); break;
    case AGGREGATE_KIND_JSON_ARRAY: return aggregate_json_array(state, context, out);
    case AGGREGATE_KIND_JSON_OBJECT: return aggregate_json_object(state, context, out);
    case AGGREGATE_KIND_COLLECT: return collect_result(aggregate, state, context, out);
    }
    bool is_infinite = out->kind == VALUE_DOUBLE && !isfinite(out->d);
    return is_infinite ? report_infinite(aggregate, context) : STATUS_OK;
}
