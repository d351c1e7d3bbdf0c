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
static bool row_is_in_group(const struct program_run *run) {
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
        *a = (struct accumulator){.value = a->value, .capacity = a->capacity};
    }
    groups->has_first_row = groups->is_open;
    groups->is_open = true;
}

static enum status group_encode(struct program_run *run, struct slice *row_out) {
    struct ordered_groups *groups = run->ordered_groups;
    for (uint32_t i = 0; i < run->program->group_count; i++)
        groups->values[i] = groups->keys[i].value;
    groups->row.size = 0;
    const enum status status =
        collect_encode(run, groups->values, groups->accumulators, &groups->row);
    *row_out = buffer_slice(&groups->row);
    return status;
}

/* Returns whether the finisher has dropped the group, or has taken it as a candidate for its top-n.
 * Otherwise the group goes to the SQL daemon (ORDERED-GROUPS-2). */
static bool finisher_takes(struct program_run *run, struct slice group) {
    struct program_run *finisher = run->finisher;
    if (finisher == NULL) return false;
    bool accepts;
    finisher->work_budget = run->work_budget;
    const bool is_taken = program_accepts(finisher, group, &accepts) == STATUS_OK &&
                          (!accepts || (program_is_collected(finisher->program) &&
                                        program_collect(finisher, group) == STATUS_OK));
    run->work_budget = finisher->work_budget;
    return is_taken;
}

enum status program_group_in_order(struct program_run *run, struct slice row,
                                   struct group_change *change_out) {
    CHECK(run->program->has_ordered_groups);
    struct ordered_groups *groups = ordered_groups_of(run);
    *change_out = (struct group_change){.has_begun = false};
    enum status status = collect_evaluate(run, row);
    if (status != STATUS_OK) return status;
    if (groups->is_open && row_is_in_group(run))
        return collect_accumulate(run, groups->accumulators);
    status = collect_convert_keys(run);
    if (status == STATUS_OK && groups->is_open) status = group_encode(run, &change_out->ended);
    if (status != STATUS_OK) return status;
    const bool is_finished = groups->has_first_row || PLANTED(FILTER_UNFINISHED);
    if (groups->is_open && is_finished && finisher_takes(run, change_out->ended))
        change_out->ended = SLICE_EMPTY;
    change_out->has_begun = true;
    group_begin(run);
    return collect_accumulate(run, groups->accumulators);
}

enum status program_cut_group(struct program_run *run, struct slice *group_out) {
    struct ordered_groups *groups = ordered_groups_of(run);
    *group_out = SLICE_EMPTY;
    if (!groups->is_open) return STATUS_OK;
    groups->is_open = false;
    return group_encode(run, group_out);
}

struct program_run *program_top_groups(const struct program_run *run) {
    return run->finisher != NULL && program_is_collected(run->finisher->program) ? run->finisher
                                                                                 : NULL;
}
