/* sql/exec/distinct_spill.c: spills the values of DISTINCT aggregates that exceed memory.
 *
 * An aggregate remembers its distinct values while the GROUP operator has memory left. After that,
 * the values that it has not seen go to files by their hash (sql/exec/hash_spill.c). When the input
 * ends, each file is read by itself, and the first of each set of equal values is added to its
 * aggregate.
 *
 *     spilled row:  | aggregate | group | arguments .. |
 *
 *   (DISTINCT-SPILL-1) Once a value has been spilled, no aggregate remembers any more values. So no
 *       value is both in a file and in its aggregate, where it would count twice.
 */
#include "sql/exec/distinct_spill.h"

#include "row/text/collation.h"

enum { AT_AGGREGATE, AT_GROUP, AT_ARGS };

struct distinct_spill {
    const struct plan_group *plan;
    const struct value_table *groups;
    struct partitions parts;
    struct arena *arena; /* holds the contents of `seen` */
    /* For each aggregate, the values seen in the current file, keyed by group and arguments. */
    struct value_table *seen;
    struct value *values; /* scratch space for the current row */
};

static void seen_open(struct distinct_spill *distinct_spill, struct execution *execution,
                      uint32_t place) {
    const struct bound_aggregate *aggregate = &distinct_spill->plan->aggregates[place];
    uint16_t *collations = arena_array(execution->arena, uint16_t, 1 + aggregate->arg_count);
    collations[0] = COLLATION_BINARY;
    for (uint32_t i = 0; i < aggregate->arg_count; i++)
        collations[1 + i] = aggregate->args[i]->collation;
    value_table_open(&distinct_spill->seen[place], distinct_spill->arena, collations,
                     1 + aggregate->arg_count, 0);
    value_table_set_waiter(&distinct_spill->seen[place], execution->context->waiter);
}

struct distinct_spill *distinct_spill_open(struct execution *execution,
                                           const struct plan_group *plan,
                                           const struct value_table *groups) {
    uint32_t width = 0;
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        if (aggregate_can_defer_distinct(&plan->aggregates[i]))
            width = MAX(width, AT_ARGS + plan->aggregates[i].arg_count);
    if (width == 0) return NULL;
    struct distinct_spill *distinct_spill = arena_new(execution->arena, struct distinct_spill);
    *distinct_spill = (struct distinct_spill){
        .plan = plan,
        .groups = groups,
        .arena = exec_arena_open(execution),
        .seen = arena_array(execution->arena, struct value_table, plan->aggregate_count),
        .values = arena_array(execution->arena, struct value, width)};
    for (uint32_t i = 0; i < plan->aggregate_count; i++) seen_open(distinct_spill, execution, i);
    return distinct_spill;
}

static struct aggregate_state *state_of(const struct distinct_spill *distinct_spill, uint64_t group,
                                        uint64_t aggregate) {
    struct aggregate_state *states = value_table_note(distinct_spill->groups, (uint32_t)group);
    return &states[aggregate];
}

enum status distinct_spill_add(struct distinct_spill *distinct_spill, struct execution *execution,
                               uint32_t group, uint32_t aggregate) {
    const struct bound_aggregate *bound = &distinct_spill->plan->aggregates[aggregate];
    struct aggregate_state *state = state_of(distinct_spill, group, aggregate);
    /* Nothing has been spilled and memory is left, so the aggregate remembers the value itself. */
    if (partitions_has_room(&distinct_spill->parts, execution, state->arena))
        return aggregate_add(bound, state, execution->eval);
    struct value *values = distinct_spill->values;
    enum status status = aggregate_eval_unseen(bound, state, execution->eval, values + AT_ARGS);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    values[AT_AGGREGATE] = value_of_uint(aggregate);
    values[AT_GROUP] = value_of_uint(group);
    uint64_t hash = value_table_hash(&distinct_spill->seen[aggregate], values + AT_GROUP);
    return partitions_add(
        &distinct_spill->parts, execution,
        row_pack(execution, execution->eval->arena, values, AT_ARGS + bound->arg_count, hash));
}

static enum status row_count(struct distinct_spill *distinct_spill, struct execution *execution,
                             const struct packed_row *row) {
    uint64_t aggregate = row->values[AT_AGGREGATE].u;
    struct value_table *seen = &distinct_spill->seen[aggregate];
    const struct value *keys = row->values + AT_GROUP;
    if (value_table_find(seen, row->tag, keys) != ROW_NONE) return STATUS_OK;
    if (seen->count > 0 &&
        !partitions_has_room(&distinct_spill->parts, execution, distinct_spill->arena))
        return partitions_add(&distinct_spill->parts, execution, row);
    value_table_add(seen, row->tag, keys, seen->key_count);
    aggregate_add_unseen(&distinct_spill->plan->aggregates[aggregate],
                         state_of(distinct_spill, keys->u, aggregate), row->values + AT_ARGS);
    return STATUS_OK;
}

static void seen_forget(struct distinct_spill *distinct_spill) {
    arena_reset(distinct_spill->arena);
    for (uint32_t i = 0; i < distinct_spill->plan->aggregate_count; i++)
        value_table_clear(&distinct_spill->seen[i]);
}

static enum status file_count(struct distinct_spill *distinct_spill, struct execution *execution) {
    struct packed_row *row;
    enum status status;
    seen_forget(distinct_spill);
    while ((status = partitions_read(&distinct_spill->parts, execution, &row)) == STATUS_OK) {
        status = row_count(distinct_spill, execution, row);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

enum status distinct_spill_finish(struct distinct_spill *distinct_spill,
                                  struct execution *execution) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK &&
           (status = partitions_next(&distinct_spill->parts, execution)) == STATUS_OK)
        status = file_count(distinct_spill, execution);
    distinct_spill_reset(distinct_spill, execution);
    return status == STATUS_END ? STATUS_OK : status;
}

void distinct_spill_reset(struct distinct_spill *distinct_spill, struct execution *execution) {
    partitions_reset(&distinct_spill->parts, execution);
    seen_forget(distinct_spill);
}
