/* exec/collect_spill.c: defers the values of collecting aggregates until their group is returned.
 *
 * The states of GROUP_CONCAT and the JSON aggregates go on growing after the GROUP operator has
 * stopped admitting groups. Once its memory is full, all further values go to a stable sort:
 *
 *     | group | the keys of GROUP_CONCAT's ORDER BY | arguments |
 *
 * So only one group at a time is complete in memory, and GROUP_CONCAT takes only the values that
 * come before its length limit.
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
    enum { COLLECT_IN_MEMORY, COLLECT_SPILLING, COLLECT_READING } phase;
    const struct value *next; /* the sorter's current row, or NULL after the last */
    /* Scratch space: | group | keys | arguments | keys |. An aggregate's entry is its end. */
    struct value *row, *entry;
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

static void sort_open(struct collect_spill *spill) {
    const struct bound_aggregate *aggregate = spill->aggregate;
    struct arena *arena = spill->execution->arena;
    const uint32_t key_count = 1 + aggregate->order_count;
    struct sort_key *keys = arena_array(arena, struct sort_key, key_count);
    keys[0].collation = COLLATION_BINARY;
    for (uint32_t i = 0; i < aggregate->order_count; i++)
        keys[1 + i] = (struct sort_key){aggregate->order[i].expr->collation,
                                        aggregate->order[i].is_descending};
    const struct sorter_spec spec = {keys, key_count, key_count + aggregate->arg_count, UINT64_MAX,
                                     SORTER_ALL};
    spill->sorter = sorter_open(spill->execution, &spec);
    spill->row = arena_array(arena, struct value, spec.value_count + aggregate->order_count);
    spill->entry = spill->row + key_count;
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
    spill->row[0] = value_of_uint(group);
    memcpy(spill->row + 1, spill->entry + aggregate->arg_count,
           aggregate->order_count * sizeof *spill->row);
    return sorter_add(spill->sorter, spill->row);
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
        status = sorter_finish(spill->sorter);
        if (status == STATUS_OK) status = advance(spill);
    }
    while (status == STATUS_OK && spill->next != NULL && spill->next[0].u == group) {
        const struct value *keys = spill->next + 1;
        memcpy(spill->entry, keys + aggregate->order_count, aggregate->arg_count * sizeof *keys);
        memcpy(spill->entry + aggregate->arg_count, keys, aggregate->order_count * sizeof *keys);
        aggregate_add_sorted(aggregate, state, spill->execution->eval, spill->entry);
        status = advance(spill);
    }
    return status;
}

void collect_spill_reset(struct collect_spill *spill) {
    if (spill->phase != COLLECT_IN_MEMORY) sorter_reset(spill->sorter, UINT64_MAX);
    spill->phase = COLLECT_IN_MEMORY;
    spill->next = NULL;
}
