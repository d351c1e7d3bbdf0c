/* exec/collect_spill.c: defers the values of collecting aggregates until their group is returned.
 *
 * The states of GROUP_CONCAT and the JSON aggregates go on growing after the GROUP operator has
 * stopped admitting groups. Once its memory is full, all further values go to a sort:
 *
 *     | group | the keys of GROUP_CONCAT's ORDER BY | number of the row | arguments |
 *
 * So only one group at a time is complete in memory, and GROUP_CONCAT takes only the values that
 * come before its length limit. With DISTINCT, a value has the keys of its first row, as it has in
 * memory. An earlier sort therefore drops the other rows:
 *
 *     | group | arguments | keys | number of the row |
 */
#include "sql/exec/collect_spill.h"

#include "base/yielding_copy.h"
#include "row/text/collation.h"
#include "sql/exec/sorter.h"

struct collect_spill {
    struct execution *execution;
    const struct bound_aggregate *aggregate;
    struct arena *group_arena; /* holds what the group that was completed last has allocated */
    struct sorter *sorter;     /* NULL until it is needed */
    struct sorter *firsts;     /* the earlier sort; NULL without both DISTINCT and ORDER BY */
    uint64_t row_count;
    enum { COLLECT_IN_MEMORY, COLLECT_SPILLING, COLLECT_READING } phase;
    const struct value *next; /* the sorter's current row, or NULL after the last */
    /* Scratch space for a row of each sort. An aggregate's entry is the middle of first_row. */
    struct value *row, *first_row, *entry;
};

struct collect_spill *collect_spill_open(struct execution *execution,
                                         const struct bound_aggregate *aggregate) {
    if (!aggregate_collects(aggregate)) return NULL;
    struct collect_spill *spill = arena_new(execution->arena, struct collect_spill);
    spill->execution = execution;
    spill->aggregate = aggregate;
    spill->group_arena = exec_arena_open(execution);
    return spill;
}

static void firsts_open(struct collect_spill *spill, uint32_t value_count) {
    const struct bound_aggregate *aggregate = spill->aggregate;
    const uint32_t key_count = 1 + aggregate->arg_count;
    struct sort_key *keys = arena_array(spill->execution->arena, struct sort_key, key_count);
    keys[0].collation = COLLATION_BINARY;
    for (uint32_t i = 1; i < key_count; i++) keys[i].collation = aggregate->args[i - 1]->collation;
    const struct sorter_spec spec = {keys, key_count, value_count, UINT64_MAX, SORTER_FIRST};
    spill->firsts = sorter_open(spill->execution, &spec);
}

static void sort_open(struct collect_spill *spill) {
    const struct bound_aggregate *aggregate = spill->aggregate;
    struct arena *arena = spill->execution->arena;
    const uint32_t key_count = 2 + aggregate->order_count;
    struct sort_key *keys = arena_array(arena, struct sort_key, key_count);
    keys[0].collation = keys[key_count - 1].collation = COLLATION_BINARY;
    for (uint32_t i = 0; i < aggregate->order_count; i++)
        keys[1 + i] = (struct sort_key){aggregate->order[i].expr->collation,
                                        aggregate->order[i].is_descending};
    const struct sorter_spec spec = {keys, key_count, key_count + aggregate->arg_count, UINT64_MAX,
                                     SORTER_ALL};
    spill->sorter = sorter_open(spill->execution, &spec);
    spill->row = arena_array(arena, struct value, spec.value_count);
    spill->first_row = arena_array(arena, struct value, spec.value_count);
    spill->entry = spill->first_row + 1;
    if (aggregate->is_distinct && aggregate->order_count > 0) firsts_open(spill, spec.value_count);
}

static enum status sort_add(struct collect_spill *spill, const struct value *first_row) {
    const uint32_t arg_count = spill->aggregate->arg_count;
    const uint32_t key_count = spill->aggregate->order_count + 1;
    spill->row[0] = first_row[0];
    memcpy(spill->row + 1, first_row + 1 + arg_count, key_count * sizeof *first_row);
    memcpy(spill->row + 1 + key_count, first_row + 1, arg_count * sizeof *first_row);
    return sorter_add(spill->sorter, spill->row);
}

static enum status firsts_drain(struct collect_spill *spill) {
    const struct value *row;
    enum status status = sorter_finish(spill->firsts);
    while (status == STATUS_OK && (status = sorter_next(spill->firsts, &row)) == STATUS_OK) {
        status = sort_add(spill, row);
        if (status == STATUS_OK) status = exec_yield(spill->execution);
    }
    sorter_reset(spill->firsts, UINT64_MAX);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status collect_spill_add(struct collect_spill *spill, uint32_t group,
                              struct aggregate_state *state) {
    const struct bound_aggregate *aggregate = spill->aggregate;
    struct eval_context *eval = spill->execution->eval;
    if (spill->phase == COLLECT_IN_MEMORY && !exec_is_full(spill->execution, state->arena))
        return aggregate_add(aggregate, state, eval);
    if (spill->sorter == NULL) sort_open(spill);
    spill->phase = COLLECT_SPILLING;
    const enum status status = aggregate_eval_unseen(aggregate, state, eval, spill->entry);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    spill->first_row[0] = value_of_uint(group);
    spill->entry[aggregate->arg_count + aggregate->order_count] = value_of_uint(spill->row_count++);
    return spill->firsts != NULL ? sorter_add(spill->firsts, spill->first_row)
                                 : sort_add(spill, spill->first_row);
}

static enum status advance(struct collect_spill *spill) {
    const enum status status = sorter_next(spill->sorter, &spill->next);
    if (status == STATUS_OK) return exec_yield(spill->execution);
    spill->next = NULL;
    return status == STATUS_END ? STATUS_OK : status;
}

enum status collect_spill_complete(struct collect_spill *spill, uint32_t group,
                                   struct aggregate_state *state) {
    const struct bound_aggregate *aggregate = spill->aggregate;
    enum status status = STATUS_OK;
    yielding_arena_reset(state->waiter, spill->group_arena);
    aggregate_resume(aggregate, state, spill->group_arena);
    if (spill->phase == COLLECT_SPILLING) {
        spill->phase = COLLECT_READING;
        if (spill->firsts != NULL) status = firsts_drain(spill);
        if (status == STATUS_OK) status = sorter_finish(spill->sorter);
        if (status == STATUS_OK) status = advance(spill);
    }
    while (status == STATUS_OK && spill->next != NULL && spill->next[0].u == group) {
        const struct value *keys = spill->next + 1;
        memcpy(spill->entry, keys + aggregate->order_count + 1,
               aggregate->arg_count * sizeof *keys);
        memcpy(spill->entry + aggregate->arg_count, keys, aggregate->order_count * sizeof *keys);
        aggregate_add_sorted(aggregate, state, spill->execution->eval, spill->entry);
        status = advance(spill);
    }
    return status;
}

void collect_spill_reset(struct collect_spill *spill) {
    if (spill->phase != COLLECT_IN_MEMORY) sorter_reset(spill->sorter, UINT64_MAX);
    if (spill->firsts != NULL) sorter_reset(spill->firsts, UINT64_MAX);
    spill->phase = COLLECT_IN_MEMORY;
    spill->next = NULL;
}
