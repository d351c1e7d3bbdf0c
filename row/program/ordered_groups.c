/* ordered_groups.c: aggregation of rows that arrive in the order of their group keys.
 *
 * A group ends when the key changes, so only one group is in memory. This is the sort-based
 * aggregation of Graefe ("Query Evaluation Techniques for Large Databases", 1993).
 *
 * If all rows of a group are in one shard, the planner adds a finisher to the program. That is a
 * second program, whose input is the row of a group. It applies HAVING and keeps the top-n groups.
 *
 *     rows of one reply:   a a | b b b | c | d d | e e
 *                        unfinished  '-- finished --'  unfinished
 *
 *   (ORDERED-GROUPS-1) A group is finished only if the run has seen the key change both before and
 *       after it. Any other group may have more rows in another reply, so it bypasses the finisher.
 *   (ORDERED-GROUPS-2) The finisher only drops groups that the SQL daemon would drop too, and the
 *       SQL daemon applies HAVING and the limit again. So a group may always bypass the finisher,
 *       and does so if the finisher fails on it.
 */
#include "base/planted.h"
#include "row/program/collect.h"

struct ordered_groups {
    struct accumulator *keys; /* Only `value` and `capacity` are used. */
    struct accumulator *accumulators;
    struct value *values; /* the output columns of the group that is ending */
    struct buffer row;    /* the group that has ended last */
    bool is_open;         /* whether `keys` and `accumulators` hold a group */
    bool has_first_row;   /* whether another group of this run came directly before it */
};

static struct ordered_groups *ordered_groups_of(struct program_run *run) {
    if (run->ordered_groups != NULL) return run->ordered_groups;
    const struct program *program = run->program;
    struct ordered_groups *groups = arena_new(run->arena, struct ordered_groups);
    groups->keys = arena_array(run->arena, struct accumulator, program->group_count);
    groups->accumulators = arena_array(run->arena, struct accumulator, program->aggregate_count);
    groups->values = arena_array(run->arena, struct value, program->output->column_count);
    groups->row = buffer_of(run->arena);
    run->ordered_groups = groups;
    return groups;
}

/* Returns whether the keys in run->output_values are those of the open group. */
static inline bool row_is_in_group(const struct program_run *run) {
    const struct program *program = run->program;
    for (uint32_t i = 0; i < program->group_count; i++) {
        const struct value *a = &run->ordered_groups->keys[i].value, *b = &run->output_values[i];
        const uint16_t collation = program_type(program, program->outputs[i].type)->collation;
        if (value_orders_by_int(a, b) ? a->i != b->i : value_compare_total(a, b, collation) != 0)
            return false;
    }
    return true;
}

static void group_begin(struct program_run *run) {
    struct ordered_groups *groups = run->ordered_groups;
    for (uint32_t i = 0; i < run->program->group_count; i++)
        accumulator_keep(&groups->keys[i], &run->output_values[i], run);
    for (uint32_t i = 0; i < run->program->aggregate_count; i++) {
        struct accumulator *a = &groups->accumulators[i];
        a->count = 0;
        a->small = 0;
        a->approximate = 0;
        a->exact = (struct decimal){0};
    }
    groups->has_first_row = groups->is_open;
    groups->is_open = true;
}

/* Returns whether HAVING drops the group, which then need not be encoded. That is tried only for
 * values that a row would store unchanged. */
static bool finisher_rejects(struct program_run *run, struct program_run *finisher,
                             struct value *values) {
    for (uint32_t i = 0; i < run->program->output->column_count; i++)
        if (!value_orders_by_int(&values[i], &values[i])) return false;
    finisher->work_budget.spent = 0;
    finisher->work_budget.limit = run->work_budget.limit;
    const bool rejects = program_rejects_values(finisher, values);
    run->work_budget.spent += finisher->work_budget.spent;
    return rejects;
}

/* Returns whether the finisher has dropped the group, or has taken it as a candidate for its top-n.
 * Otherwise the group goes to the SQL daemon (ORDERED-GROUPS-2). */
static bool finisher_takes(struct program_run *run, struct slice group) {
    struct program_run *finisher = run->finisher;
    bool accepts;
    finisher->work_budget = run->work_budget;
    const bool is_taken = program_accepts(finisher, group, &accepts) == STATUS_OK &&
                          (!accepts || (program_is_collected(finisher->program) &&
                                        program_collect(finisher, group) == STATUS_OK));
    run->work_budget = finisher->work_budget;
    return is_taken;
}

/* Sets *row_out to the row of the open group, unless `finisher`, which may be NULL, takes it. */
static enum status group_end(struct program_run *run, struct program_run *finisher,
                             struct slice *row_out) {
    struct ordered_groups *groups = run->ordered_groups;
    for (uint32_t i = 0; i < run->program->group_count; i++)
        groups->values[i] = groups->keys[i].value;
    enum status status = collect_results(run, groups->values, groups->accumulators);
    if (status != STATUS_OK ||
        (finisher != NULL && finisher_rejects(run, finisher, groups->values)))
        return status;
    groups->row.size = 0;
    status = row_encode_yielding(run->program->output, groups->values, run->work_budget.waiter,
                                 &groups->row, row_out);
    if (status == STATUS_OK && finisher != NULL && finisher_takes(run, *row_out))
        *row_out = SLICE_EMPTY;
    return status;
}

/* Makes the group with the keys in run->output_values the open one. */
static enum status group_enter(struct program_run *run, struct group_change *change_out) {
    CHECK(run->program->has_ordered_groups);
    struct ordered_groups *groups = ordered_groups_of(run);
    *change_out = (struct group_change){.has_begun = !groups->is_open || !row_is_in_group(run)};
    if (!change_out->has_begun) return STATUS_OK;
    const bool is_finished = groups->has_first_row || PLANTED(FILTER_UNFINISHED);
    enum status status = collect_convert_keys(run);
    if (status == STATUS_OK && groups->is_open)
        status = group_end(run, is_finished ? run->finisher : NULL, &change_out->ended);
    if (status == STATUS_OK) group_begin(run);
    return status;
}

enum status program_group_in_order(struct program_run *run, struct slice row,
                                   struct group_change *change_out) {
    *change_out = (struct group_change){.has_begun = false};
    enum status status = collect_evaluate(run, row);
    if (status == STATUS_OK) status = group_enter(run, change_out);
    return status == STATUS_OK ? collect_accumulate(run, run->ordered_groups->accumulators)
                               : status;
}

/* Returns the rows before the first one whose value is not identical to those before it. */
static uint64_t rows_like_first(const struct value *values, uint64_t rows) {
    const struct value *first = &values[rows_first(rows)];
    uint64_t left = rows & (rows - 1);
    for (; left != 0; left &= left - 1) {
        const struct value *value = &values[rows_first(left)];
        if (value_head(value) != value_head(first)) break;
        if (value->u != first->u &&
            (first->kind != VALUE_STRING || !values_are_identical(value, first, 1)))
            break;
    }
    return rows & ~left;
}

FLATTEN enum status program_group_batch(struct program_run *run, const struct value *const *inputs,
                                        uint64_t *rows_io, struct group_change *change_out) {
    const uint32_t key_count = run->program->group_count, first = rows_first(*rows_io);
    for (uint32_t i = 0; i < key_count; i++) run->output_values[i] = inputs[i][first];
    const enum status status = group_enter(run, change_out);
    if (status != STATUS_OK) return status;
    uint64_t rows = *rows_io;
    for (uint32_t i = 0; i < key_count; i++) rows = rows_like_first(inputs[i], rows);
    *rows_io &= ~rows;
    return collect_accumulate_rows(run, inputs, rows, run->ordered_groups->accumulators);
}

enum status program_cut_group(struct program_run *run, struct slice *group_out) {
    struct ordered_groups *groups = ordered_groups_of(run);
    *group_out = SLICE_EMPTY;
    if (!groups->is_open) return STATUS_OK;
    groups->is_open = false;
    return group_end(run, NULL, group_out);
}

struct program_run *program_top_groups(const struct program_run *run) {
    return run->finisher != NULL && program_is_collected(run->finisher->program) ? run->finisher
                                                                                 : NULL;
}
