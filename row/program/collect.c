/* collect.c: hash aggregation and top-n sorting for pushed-down programs.
 *
 * Groups are in a hash table that is keyed by order-preserving key bytes (key.h), so strings that
 * are equal under their collation form one group. A list keeps the groups in the order of their
 * first rows.
 *
 * Sorted rows are in an array. Once the array reaches the limit, it becomes a binary max-heap. A
 * row that does not beat the heap's top is then dropped after one key comparison. If the first sort
 * column is a number or a time, that usually happens before the row is encoded.
 *
 *   (PROGRAM-COLLECT-1) Collected values are copied into the run's arena, because the caller may
 *       reset the scratch arena between rows.
 *   (PROGRAM-COLLECT-2) A row that replaces another in the heap reuses its memory if that is large
 *       enough, and so does the string of a MIN or MAX. A long scan with a small limit therefore
 *       needs little memory.
 *   (PROGRAM-COLLECT-3) A partial result is an ordinary output row. The SQL daemon merges the
 *       partial results of all shards.
 *   (PROGRAM-COLLECT-4) A row's strings are charged to the work budget before any state changes, so
 *       a row that exceeds the budget leaves no trace.
 */
#include "row/program/collect.h"

#include <math.h>

#include "base/hash.h"
#include "base/planted.h"
#include "base/yielding_copy.h"

#define SLOT_COUNT_FIRST 64
#define ROW_COUNT_FIRST  64

struct group {
    struct group *next_in_slot, *next;
    uint64_t hash;
    struct slice key;
    struct value *keys;
    struct accumulator *accumulators;
};

struct kept_row {
    uint8_t *data; /* the sort key, followed by the row */
    uint32_t key_size, row_size, capacity;
};

struct collected {
    struct group **slots;
    uint32_t slot_count, group_count;
    struct group *first, **last;
    /* A cache of recently used groups, indexed by a cheap hash (fingerprint) of the grouping
     * values. A hit avoids building the group key. */
    struct group *recent[VALUE_FINGERPRINTS];
    struct kept_row **rows;
    uint64_t row_count, row_capacity;
    size_t row_bytes; /* the memory of the rows, until they reach the limit */
    uint64_t next;    /* the index of the row that program_next returns next */
    bool is_heap;
    /* The first sort column of the heap's top, or NULL. Its bytes, if it has any, are not kept. */
    struct value cutoff;
    /* Only one row is collected, so no group key is built. The key of a long string would be even
     * longer than the string. */
    bool is_alone;
    struct buffer scratch_key, scratch_row; /* reused for each row; in the run's arena */
};

static struct collected *collected_of(struct program_run *run) {
    if (run->collected != NULL) return run->collected;
    struct collected *c = arena_new(run->arena, struct collected);
    c->scratch_key = buffer_of(run->arena);
    c->scratch_row = buffer_of(run->arena);
    c->last = &c->first;
    run->collected = c;
    return c;
}

/* --- groups --- */

static void slots_grow(struct collected *c, struct arena *arena) {
    uint32_t count = c->slot_count == 0 ? SLOT_COUNT_FIRST : c->slot_count * 4;
    struct group **slots = arena_alloc_zeroed(arena, count * sizeof(struct group *));
    for (struct group *group = c->first; group != NULL; group = group->next) {
        struct group **slot = &slots[group->hash & (count - 1)];
        group->next_in_slot = *slot;
        *slot = group;
    }
    c->slots = slots;
    c->slot_count = count;
}

static struct value value_keep(const struct program_run *run, const struct value *value) {
    return value_copy_yielding(value, run->arena, run->work_budget.waiter);
}

static struct group *group_new(struct program_run *run, struct slice key, uint64_t hash) {
    struct collected *c = run->collected;
    const struct program *program = run->program;
    if (c->group_count >= c->slot_count) slots_grow(c, run->arena);
    struct group *group = arena_new(run->arena, struct group);
    group->hash = hash;
    group->key = arena_copy(run->arena, key);
    group->keys = arena_array(run->arena, struct value, program->group_count);
    for (uint32_t i = 0; i < program->group_count; i++) {
        /* Copy the value, because the scratch arena may be reset after this row
         * (PROGRAM-COLLECT-1). */
        group->keys[i] = value_keep(run, &run->output_values[i]);
    }
    group->accumulators =
        arena_alloc_zeroed(run->arena, program->aggregate_count * sizeof(struct accumulator));
    struct group **slot = &c->slots[hash & (c->slot_count - 1)];
    group->next_in_slot = *slot;
    *slot = group;
    *c->last = group;
    c->last = &group->next;
    c->group_count++;
    return group;
}

/* Finds or creates the group for the key values in run->output_values. */
static enum status group_find(struct program_run *run, struct group **out) {
    struct collected *c = collected_of(run);
    const struct program *program = run->program;
    c->scratch_key.size = 0;
    for (uint32_t i = 0; i < program->group_count && !c->is_alone; i++) {
        const struct column_type *type = program_type(program, program->outputs[i].type);
        const struct value *value = &run->output_values[i];
        bool is_too_long = value->kind == VALUE_STRING && value->size > MESSAGE_BYTES_MAX;
        if (is_too_long) return STATUS_TOO_LARGE; /* The row's group key could take gigabytes. */
        enum status status = key_append_value(type, value, 0, &c->scratch_key);
        if (status != STATUS_OK) return status;
    }
    struct slice key = buffer_slice(&c->scratch_key);
    uint64_t hash = hash_bytes(key);
    if (c->slot_count > 0) {
        struct group *group = c->slots[hash & (c->slot_count - 1)];
        for (; group != NULL; group = group->next_in_slot) {
            if (group->hash == hash && slice_equal(group->key, key)) {
                *out = group;
                return STATUS_OK;
            }
        }
    }
    *out = group_new(run, key, hash);
    return STATUS_OK;
}

/* --- aggregates --- */

void accumulator_keep(struct accumulator *a, const struct value *value,
                      const struct program_run *run) {
    bool has_bytes = value->kind == VALUE_STRING || value->kind == VALUE_JSON;
    if (!has_bytes || a->value.kind != value->kind || value->size > a->capacity) {
        a->value = value_keep(run, value);
        a->capacity = has_bytes ? value->size : 0;
        return;
    }
    /* The accumulator owns these bytes, so it may overwrite them. */
    uint8_t *memory = (uint8_t *)(uintptr_t)a->value.bytes;
    if (value->size > 0) memcpy(memory, value->bytes, value->size);
    a->value = *value;
    a->value.bytes = memory;
}

/* Adds the 64-bit partial sum to the decimal sum and resets the partial sum. */
static enum status sum_flush(struct accumulator *a) {
    struct decimal small = decimal_from_int(a->small, a->scale);
    a->small = 0;
    enum status status = decimal_add(&a->exact, &small, &a->exact);
    return status == STATUS_TRUNCATED ? STATUS_OK : status;
}

static enum status sum_exact(struct program_run *run, struct accumulator *a,
                             const struct value *value) {
    bool is_small = value->kind == VALUE_INT || (value->kind == VALUE_DECIMAL && value->size == 0);
    uint8_t scale = value->kind == VALUE_INT ? 0 : value->scale;
    if (is_small && (a->small == 0 || scale == a->scale)) {
        a->scale = scale;
        a->small_head = value_head(value);
        int64_t sum;
        if (!__builtin_add_overflow(a->small, value->i, &sum)) {
            a->small = sum;
            return STATUS_OK;
        }
    }
    struct decimal decimal;
    program_warn(run, value_to_decimal(value, &decimal));
    enum status status = sum_flush(a);
    if (status == STATUS_OK) status = decimal_add(&a->exact, &decimal, &a->exact);
    return status == STATUS_TRUNCATED ? STATUS_OK : status;
}

static enum status accumulate_sum(struct program_run *run, const struct column_type *type,
                                  struct accumulator *a, const struct value *value) {
    a->count++;
    if (type->kind == COLUMN_DECIMAL) return sum_exact(run, a, value);
    double number;
    program_warn(run, value_to_double(value, &number));
    a->approximate += number;
    return isfinite(a->approximate) ? STATUS_OK : STATUS_OUT_OF_RANGE;
}

static enum status accumulate_bits(enum aggregate_function function, struct accumulator *a,
                                   const struct value *value) {
    static const enum arithmetic_op ops[AGGREGATE_FUNCTION_COUNT] = {
        [AGGREGATE_BIT_AND] = ARITHMETIC_BIT_AND,
        [AGGREGATE_BIT_OR] = ARITHMETIC_BIT_OR,
        [AGGREGATE_BIT_XOR] = ARITHMETIC_BIT_XOR,
    };
    struct value so_far = a->count > 0 ? a->value : value_of_uint(0);
    if (a->count == 0 && function == AGGREGATE_BIT_AND) so_far.u = UINT64_MAX;
    a->count++;
    const struct value bits = value_of_uint(value_bits(value));
    return value_arithmetic(ops[function], &so_far, &bits, NULL, &a->value);
}

enum status accumulator_add(struct program_run *run, const struct program_aggregate *item,
                            struct accumulator *a, const struct value *value) {
    const struct column_type *type = program_type(run->program, item->type);
    switch ((enum aggregate_function)item->function) {
    case AGGREGATE_COUNT_ROWS:
    case AGGREGATE_COUNT: a->count++; return STATUS_OK;
    case AGGREGATE_SUM: return accumulate_sum(run, type, a, value);
    case AGGREGATE_MIN:
    case AGGREGATE_MAX: {
        struct value fitting;
        enum status status = program_value_as(run, type, value, &fitting);
        if (program_conversion_fails(status, type)) return status;
        if (a->count++ > 0) {
            work_budget_add(&run->work_budget, program_value_work(&a->value));
            int order = value_compare_yielding(&fitting, &a->value, type->collation,
                                               run->work_budget.waiter);
            bool better = item->function == AGGREGATE_MIN ? order < 0 : order > 0;
            if (!better) return STATUS_OK;
        }
        accumulator_keep(a, &fitting, run);
        return STATUS_OK;
    }
    case AGGREGATE_FIRST:
        if (a->count++ == 0) {
            struct value fitting;
            enum status status = program_value_as(run, type, value, &fitting);
            if (program_conversion_fails(status, type)) return status;
            accumulator_keep(a, &fitting, run);
        }
        return STATUS_OK;
    case AGGREGATE_BIT_AND:
    case AGGREGATE_BIT_OR:
    case AGGREGATE_BIT_XOR:
        return accumulate_bits((enum aggregate_function)item->function, a, value);
    }
    UNREACHABLE();
}

enum status collect_convert_keys(struct program_run *run) {
    const struct program *program = run->program;
    struct value *keys = run->output_values;
    for (uint32_t i = 0; i < program->group_count; i++) {
        const struct value key = keys[i];
        const struct column_type *type = program_type(program, program->outputs[i].type);
        enum status status = program_value_as(run, type, &key, &keys[i]);
        if (program_conversion_fails(status, type)) return status;
        program_warn(run, status);
    }
    return STATUS_OK;
}

/* Finds or creates the group of the current row. If the key values are identical to those of a
 * recently used group, it skips the type conversion and the hash lookup. */
static enum status group_of_row(struct program_run *run, struct group **out) {
    const struct value *keys = run->output_values;
    const uint32_t key_count = run->program->group_count;
    struct group **recent = &collected_of(run)->recent[values_fingerprint(keys, key_count)];
    *out = *recent;
    if (*out != NULL && values_are_identical((*out)->keys, keys, key_count)) return STATUS_OK;
    enum status status = collect_convert_keys(run);
    if (status == STATUS_OK) status = group_find(run, recent);
    *out = *recent;
    return status;
}

/* Returns the CPU cost of reading the current row's group keys and aggregate arguments. It is
 * charged in advance, so that a row that exceeds the work budget changes no group
 * (PROGRAM-COLLECT-4). */
static uint64_t group_work(struct program_run *run) {
    const struct program *program = run->program;
    struct value place;
    uint64_t work_budget = 0;
    for (uint32_t i = 0; i < program->group_count; i++)
        work_budget +=
            program_value_work(program_operand_value(run, program->outputs[i].operand, &place));
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        const struct program_aggregate *item = &program->aggregates[i];
        if (item->operand == OPERAND_NONE || item->function == AGGREGATE_COUNT) continue;
        work_budget += program_value_work(program_operand_value(run, item->operand, &place));
    }
    return work_budget;
}

enum status collect_evaluate(struct program_run *run, struct slice row) {
    const struct program *program = run->program;
    enum status status = program_run_section(run, SECTION_OUTPUT, row);
    if (status == STATUS_OK && program->collects_long_texts)
        status = program_spend(run, group_work(run));
    if (status != STATUS_OK) return status;
    struct value *keys = run->output_values;
    for (uint32_t i = 0; i < program->group_count; i++)
        keys[i] = *program_operand_value(run, program->outputs[i].operand, &keys[i]);
    return STATUS_OK;
}

enum status collect_accumulate(struct program_run *run, struct accumulator *accumulators) {
    const struct program *program = run->program;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < program->aggregate_count && status == STATUS_OK; i++) {
        const struct program_aggregate *item = &program->aggregates[i];
        if (item->function == AGGREGATE_COUNT_ROWS) {
            accumulators[i].count++;
            continue;
        }
        struct value place;
        const struct value *value = program_operand_value(run, item->operand, &place);
        if (value->kind == VALUE_NULL) continue;
        status = accumulator_add(run, item, &accumulators[i], value);
    }
    return status;
}

/* These two return the rows that accumulator_add must still see. */
static uint64_t sum_small_rows(struct accumulator *a, const struct value *values, uint64_t rows) {
    int64_t sum = a->small, next;
    uint64_t others = 0, count = 0;
    for (uint64_t left = rows; left != 0; left &= left - 1) {
        const struct value *value = &values[rows_first(left)];
        if (value_head(value) == a->small_head && !__builtin_add_overflow(sum, value->i, &next)) {
            sum = next;
            count++;
        } else {
            others |= BIT(rows_first(left));
        }
    }
    a->small = sum;
    a->count += count;
    return others;
}

static uint64_t drop_beaten_rows(enum aggregate_function function, const struct value *values,
                                 uint64_t rows) {
    const struct value *best = &values[rows_first(rows)];
    if (!value_orders_by_int(best, best)) return rows;
    const uint64_t head = value_head(best);
    const int64_t flip =
        function == AGGREGATE_MIN ? -1 : 0; /* The complement reverses the order. */
    uint64_t others = 0;
    for (; rows != 0; rows &= rows - 1) {
        const struct value *value = &values[rows_first(rows)];
        if (value_head(value) != head)
            others |= BIT(rows_first(rows));
        else if ((value->i ^ flip) > (best->i ^ flip))
            best = value;
    }
    return others | BIT(best - values);
}

enum status collect_accumulate_rows(struct program_run *run, const struct value *const *inputs,
                                    uint64_t rows, struct accumulator *accumulators) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < run->program->aggregate_count; i++) {
        const struct program_aggregate *item = &run->program->aggregates[i];
        const struct value *values = inputs[run->program->group_count + i];
        struct accumulator *a = &accumulators[i];
        uint64_t left = rows;
        if (item->function <= AGGREGATE_COUNT) {
            a->count += (uint64_t)__builtin_popcountll(rows);
            for (; item->function == AGGREGATE_COUNT && left != 0; left &= left - 1)
                a->count -= value_is_null(&values[rows_first(left)]);
            continue;
        }
        if (a->small_head != 0) left = sum_small_rows(a, values, rows);
        if (item->function == AGGREGATE_MIN || item->function == AGGREGATE_MAX)
            left = drop_beaten_rows(item->function, values, rows);
        for (; left != 0 && status == STATUS_OK; left &= left - 1)
            if (!value_is_null(&values[rows_first(left)]))
                status = accumulator_add(run, item, a, &values[rows_first(left)]);
    }
    return status;
}

static enum status collect_group(struct program_run *run, struct slice row) {
    struct group *group = run->program->group_count == 0 ? collected_of(run)->first : NULL;
    enum status status = collect_evaluate(run, row);
    if (status == STATUS_OK && group == NULL) status = group_of_row(run, &group);
    return status == STATUS_OK ? collect_accumulate(run, group->accumulators) : status;
}

enum status program_collect_batch(struct program_run *run, const struct value *const *inputs,
                                  uint64_t rows) {
    const uint32_t key_count = run->program->group_count;
    struct group *group = NULL;
    enum status status = STATUS_OK;
    if (key_count == 0 && rows != 0) {
        status = group_of_row(run, &group);
        return status == STATUS_OK ? collect_accumulate_rows(run, inputs, rows, group->accumulators)
                                   : status;
    }
    for (; rows != 0 && status == STATUS_OK; rows &= rows - 1) {
        const uint32_t row = rows_first(rows);
        for (uint32_t i = 0; i < key_count; i++) run->output_values[i] = inputs[i][row];
        status = group_of_row(run, &group);
        if (status == STATUS_OK)
            status = collect_accumulate_row(run, inputs, row, group->accumulators);
    }
    return status;
}

/* Computes the value of an aggregate in the type of its output column. */
static enum status accumulator_result(struct program_run *run, const struct program_aggregate *item,
                                      struct accumulator *a, struct value *out) {
    const struct column_type *type = program_type(run->program, item->type);
    switch ((enum aggregate_function)item->function) {
    case AGGREGATE_COUNT_ROWS:
    case AGGREGATE_COUNT:
        *out = column_type_is_unsigned(type) ? value_of_uint(a->count)
                                             : value_of_int((int64_t)a->count);
        return STATUS_OK;
    case AGGREGATE_BIT_AND:
    case AGGREGATE_BIT_OR:
    case AGGREGATE_BIT_XOR: {
        uint64_t neutral = item->function == AGGREGATE_BIT_AND ? UINT64_MAX : 0;
        *out = a->count > 0 ? a->value : value_of_uint(neutral);
        return STATUS_OK;
    }
    case AGGREGATE_SUM: {
        *out = value_null();
        if (a->count == 0) return STATUS_OK;
        if (type->kind != COLUMN_DECIMAL) {
            *out = value_of_double(a->approximate);
            return STATUS_OK;
        }
        const int64_t limit = INT64_C(1000000000000000000);
        bool is_small = a->scale == type->scale && type->precision >= 18 && a->small > -limit &&
                        a->small < limit && a->exact.scale == 0 && decimal_is_zero(&a->exact);
        if (is_small) {
            value_put(out, value_head_of(VALUE_DECIMAL, a->scale), (uint64_t)a->small);
            return STATUS_OK;
        }
        struct decimal fitting;
        enum status status = sum_flush(a);
        if (status == STATUS_OK) {
            status = decimal_fit(&a->exact, type->precision, type->scale, &fitting);
        }
        if (status != STATUS_OK && status != STATUS_TRUNCATED) return status;
        *out = value_of_decimal(&fitting, run->scratch);
        return STATUS_OK;
    }
    case AGGREGATE_MIN:
    case AGGREGATE_MAX:
    case AGGREGATE_FIRST: *out = a->count > 0 ? a->value : value_null(); return STATUS_OK;
    }
    UNREACHABLE();
}

enum status collect_results(struct program_run *run, struct value *values_io,
                            struct accumulator *accumulators) {
    const struct program *program = run->program;
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        enum status status = accumulator_result(run, &program->aggregates[i], &accumulators[i],
                                                &values_io[program->group_count + i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* --- ordered rows --- */

static struct slice kept_key(const struct kept_row *row) {
    return slice_of(row->data, row->key_size);
}

static struct slice kept_bytes(const struct kept_row *row) {
    return slice_of(row->data + row->key_size, row->row_size);
}

static void kept_fill(struct kept_row *kept, struct slice key, struct slice row,
                      const struct program_run *run) {
    size_t size = key.size + row.size;
    CHECK(size <= UINT32_MAX);
    /* A row that fits reuses the memory of the row that it replaces (PROGRAM-COLLECT-2). */
    if (size > kept->capacity) {
        kept->capacity = (uint32_t)size;
        kept->data = arena_alloc(run->arena, size);
    }
    if (key.size > 0) memcpy(kept->data, key.data, key.size);
    yielding_copy(run->work_budget.waiter, kept->data + key.size, row);
    kept->key_size = (uint32_t)key.size;
    kept->row_size = (uint32_t)row.size;
}

static void heap_sink(struct kept_row **rows, uint64_t count, uint64_t at) {
    for (;;) {
        uint64_t child = at * 2 + 1;
        if (child >= count) return;
        bool right = child + 1 < count &&
                     slice_compare(kept_key(rows[child + 1]), kept_key(rows[child])) > 0;
        child += right;
        if (slice_compare(kept_key(rows[child]), kept_key(rows[at])) <= 0) return;
        struct kept_row *moved = rows[at];
        rows[at] = rows[child];
        rows[child] = moved;
        at = child;
    }
}

static void heap_make(struct collected *c) {
    for (uint64_t i = c->row_count / 2; i > 0; i--) heap_sink(c->rows, c->row_count, i - 1);
    c->is_heap = true;
}

static void rows_grow(struct collected *c, struct arena *arena) {
    uint64_t capacity = c->row_capacity == 0 ? ROW_COUNT_FIRST : c->row_capacity * 2;
    struct kept_row **rows = arena_array(arena, struct kept_row *, capacity);
    if (c->row_count > 0) memcpy(rows, c->rows, c->row_count * sizeof(*rows));
    c->rows = rows;
    c->row_capacity = capacity;
}

static void cutoff_update(struct program_run *run) {
    const struct key_layout *order = run->program->order;
    struct collected *c = run->collected;
    c->cutoff = row_value(order->row, kept_bytes(c->rows[0]), order->parts[0].column, run->scratch);
}

/* Returns whether the first sort column alone shows that the current row is not among the first. */
static bool is_beyond_cutoff(struct program_run *run, const struct value *cutoff) {
    const struct program *program = run->program;
    const struct key_part *first = &program->order->parts[0];
    if (cutoff->kind != VALUE_DOUBLE && !value_orders_by_int(cutoff, cutoff)) return false;
    struct value place;
    const struct value *own =
        program->output_count > 0
            ? program_operand_value(run, program->outputs[first->column].operand, &place)
            : program_column_value(run, first->column, &place);
    const bool is_descending = (first->flags & INDEX_PART_DESCENDING) != 0;
    const struct value *low = is_descending ? own : cutoff, *high = is_descending ? cutoff : own;
    if (own->kind == VALUE_DOUBLE && cutoff->kind == VALUE_DOUBLE)
        return low->d < high->d || (PLANTED(TOP_DROPS_TIES) && low->d == high->d);
    return value_orders_by_int(low, high) && low->i < high->i;
}

static void keep_row(struct program_run *run, struct slice row, uint64_t limit) {
    struct collected *c = collected_of(run);
    if (limit == 0) return;
    c->scratch_key.size = 0;
    if (run->program->order != NULL && !c->is_alone)
        key_of_row(run->program->order, row, &c->scratch_key);
    struct slice key = buffer_slice(&c->scratch_key);
    if (c->row_count < limit) {
        if (c->row_count == c->row_capacity) rows_grow(c, run->arena);
        struct kept_row *kept = arena_new(run->arena, struct kept_row);
        kept_fill(kept, key, row, run);
        c->rows[c->row_count++] = kept;
        c->row_bytes += sizeof *kept + kept->capacity;
        return;
    }
    if (!c->is_heap) {
        heap_make(c);
        cutoff_update(run);
    }
    if (slice_compare(key, kept_key(c->rows[0])) >= 0) return;
    kept_fill(c->rows[0], key, row, run);
    heap_sink(c->rows, c->row_count, 0);
    cutoff_update(run);
}

/* Merges the sorted runs rows[0, middle) and rows[middle, end) into `to`. */
static void merge_runs(struct kept_row **rows, struct kept_row **to, uint64_t middle,
                       uint64_t end) {
    uint64_t left = 0, right = middle;
    for (uint64_t i = 0; i < end; i++) {
        bool take_left =
            right == end ||
            (left < middle && slice_compare(kept_key(rows[left]), kept_key(rows[right])) <= 0);
        to[i] = take_left ? rows[left++] : rows[right++];
    }
}

/* Sorts the collected rows by key with a stable bottom-up merge sort. */
static void rows_sort(struct collected *c, struct arena *arena) {
    struct kept_row **from = c->rows, **to = arena_array(arena, struct kept_row *, c->row_count);
    for (uint64_t width = 1; width < c->row_count; width *= 2) {
        for (uint64_t start = 0; start < c->row_count; start += 2 * width) {
            uint64_t left = MIN(width, c->row_count - start);
            uint64_t all = MIN(2 * width, c->row_count - start);
            merge_runs(from + start, to + start, left, all);
        }
        struct kept_row **sorted = to;
        to = from;
        from = sorted;
    }
    c->rows = from;
}

/* --- entry points --- */

/* Returns the CPU cost of building an output row's sort key. It is charged in advance, so that a
 * row that exceeds the work budget changes nothing (PROGRAM-COLLECT-4). */
static uint64_t order_work(struct program_run *run, struct slice output) {
    const struct key_layout *order = run->program->order;
    uint64_t work_budget = 0;
    if (output.size < COLLATION_BYTES_SHORT) return output.size;
    for (uint32_t i = 0; i < order->part_count; i++) {
        const struct value key =
            row_value(order->row, output, order->parts[i].column, run->scratch);
        work_budget += program_value_work(&key);
    }
    return work_budget;
}

enum status program_collect(struct program_run *run, struct slice row) {
    CHECK(program_is_collected(run->program));
    if (program_has_groups(run->program)) return collect_group(run, row);
    struct collected *c = collected_of(run);
    enum status status = program_run_section(run, SECTION_OUTPUT, row);
    if (status != STATUS_OK) return status;
    if (is_beyond_cutoff(run, &c->cutoff)) return program_spend(run, WORK_PER_ITEM);
    struct slice output;
    c->scratch_row.size = 0;
    status = program_encode_output(run, row, &c->scratch_row, &output);
    if (status == STATUS_OK) status = program_spend(run, order_work(run, output));
    if (status != STATUS_OK) return status;
    work_budget_add(&run->work_budget, work_of_copy(output.size));
    keep_row(run, output, run->limit);
    return STATUS_OK;
}

bool program_top_n_outgrows(const struct program_run *run, size_t bytes_min, size_t bytes_max) {
    const struct collected *c = run->collected;
    if (c == NULL || c->row_count == 0 || c->row_count >= run->limit) return false;
    return c->row_bytes >= bytes_min && c->row_bytes / c->row_count > bytes_max / run->limit;
}

void program_count(struct program_run *run, uint64_t row_count) {
    struct group *all = collected_of(run)->first;
    if (all == NULL) all = group_new(run, SLICE_EMPTY, hash_bytes(SLICE_EMPTY));
    for (uint32_t i = 0; i < run->program->aggregate_count; i++)
        all->accumulators[i].count += row_count;
}

enum status program_collect_alone(struct program_run *run, struct slice row) {
    struct collected *c = collected_of(run);
    CHECK(program_has_groups(run->program) && c->group_count == 0);
    c->is_alone = true;
    return collect_group(run, row);
}

static enum status keep_group(struct program_run *run, struct group *group) {
    struct buffer *row = &run->collected->scratch_row;
    for (uint32_t i = 0; i < run->program->group_count; i++) run->output_values[i] = group->keys[i];
    row->size = 0;
    struct slice encoded;
    enum status status = collect_results(run, run->output_values, group->accumulators);
    if (status == STATUS_OK)
        status = row_encode_yielding(run->program->output, run->output_values,
                                     run->work_budget.waiter, row, &encoded);
    if (status == STATUS_OK) keep_row(run, encoded, UINT64_MAX);
    return status;
}

enum status program_finish(struct program_run *run) {
    struct collected *c = collected_of(run);
    const struct program *program = run->program;
    bool has_groups = program_has_groups(program);
    if (has_groups && program->group_count == 0 && c->first == NULL) {
        /* Aggregates without GROUP BY give one row even for empty input. */
        struct group *all = NULL;
        enum status status = group_find(run, &all);
        if (status != STATUS_OK) return status;
    }
    for (struct group *group = c->first; group != NULL && has_groups; group = group->next) {
        enum status status = keep_group(run, group);
        if (status != STATUS_OK) return status;
    }
    c->next = 0;
    if (program->order != NULL && !has_groups) rows_sort(c, run->arena);
    return STATUS_OK;
}

enum status program_next(struct program_run *run, struct slice *row_out) {
    struct collected *c = collected_of(run);
    *row_out = SLICE_EMPTY;
    if (c->next == c->row_count) return STATUS_END;
    *row_out = kept_bytes(c->rows[c->next++]);
    return STATUS_OK;
}
