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

struct different {
    const struct plan_group *plan;
    const struct value_table *groups;
    struct partitions parts;
    struct arena *arena; /* holds the contents of `seen` */
    /* For each aggregate, the values seen in the current file, keyed by group and arguments. */
    struct value_table *seen;
    struct value *values; /* scratch space for the current row */
};

static void seen_open(struct different *different, struct execution *execution, uint32_t place) {
    const struct bound_aggregate *aggregate = &different->plan->aggregates[place];
    uint16_t *collations = arena_array(execution->arena, uint16_t, 1 + aggregate->arg_count);
    collations[0] = COLLATION_BINARY;
    for (uint32_t i = 0; i < aggregate->arg_count; i++)
        collations[1 + i] = aggregate->args[i]->collation;
    value_table_open(&different->seen[place], different->arena, collations,
                     1 + aggregate->arg_count, 0);
    value_table_set_waiter(&different->seen[place], execution->context->waiter);
}

struct different *different_open(struct execution *execution, const struct plan_group *plan,
                                 const struct value_table *groups) {
    uint32_t width = 0;
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        if (aggregate_can_defer_distinct(&plan->aggregates[i]))
            width = MAX(width, AT_ARGS + plan->aggregates[i].arg_count);
    if (width == 0) return NULL;
    struct different *different = arena_new(execution->arena, struct different);
    *different = (struct different){
        .plan = plan,
        .groups = groups,
        .arena = exec_arena_open(execution),
        .seen = arena_array(execution->arena, struct value_table, plan->aggregate_count),
        .values = arena_array(execution->arena, struct value, width)};
    for (uint32_t i = 0; i < plan->aggregate_count; i++) seen_open(different, execution, i);
    return different;
}

static struct aggregate_state *state_of(const struct different *different, uint64_t group,
                                        uint64_t aggregate) {
    struct aggregate_state *states = value_table_note(different->groups, (uint32_t)group);
    return &states[aggregate];
}

enum status different_add(struct different *different, struct execution *execution, uint32_t group,
                          uint32_t aggregate) {
    const struct bound_aggregate *bound = &different->plan->aggregates[aggregate];
    struct aggregate_state *state = state_of(different, group, aggregate);
    /* nothing is spilled yet */
    if (partitions_has_room(&different->parts, execution, state->arena))
        return aggregate_add(bound, state, execution->eval);
    struct value *values = different->values;
    enum status status = aggregate_eval_unseen(bound, state, execution->eval, values + AT_ARGS);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    values[AT_AGGREGATE] = value_of_uint(aggregate);
    values[AT_GROUP] = value_of_uint(group);
    uint64_t hash = value_table_hash(&different->seen[aggregate], values + AT_GROUP);
    return partitions_add(
        &different->parts, execution,
        row_pack(execution, execution->eval->arena, values, AT_ARGS + bound->arg_count, hash));
}

static enum status row_count(struct different *different, struct execution *execution,
                             const struct packed_row *row) {
    uint64_t aggregate = row->values[AT_AGGREGATE].u;
    struct value_table *seen = &different->seen[aggregate];
    const struct value *keys = row->values + AT_GROUP;
    if (value_table_find(seen, row->tag, keys) != ROW_NONE) return STATUS_OK;
    if (seen->count > 0 && !partitions_has_room(&different->parts, execution, different->arena))
        return partitions_add(&different->parts, execution, row);
    value_table_add(seen, row->tag, keys, seen->key_count);
    aggregate_add_unseen(&different->plan->aggregates[aggregate],
                         state_of(different, keys->u, aggregate), row->values + AT_ARGS);
    return STATUS_OK;
}

static void seen_forget(struct different *different) {
    arena_reset(different->arena);
    for (uint32_t i = 0; i < different->plan->aggregate_count; i++)
        value_table_clear(&different->seen[i]);
}

static enum status file_count(struct different *different, struct execution *execution) {
    struct packed_row *row;
    enum status status;
    seen_forget(different);
    while ((status = partitions_read(&different->parts, execution, &row)) == STATUS_OK) {
        status = row_count(different, execution, row);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

enum status different_finish(struct different *different, struct execution *execution) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK &&
           (status = partitions_next(&different->parts, execution)) == STATUS_OK)
        status = file_count(different, execution);
    different_reset(different, execution);
    return status == STATUS_END ? STATUS_OK : status;
}

void different_reset(struct different *different, struct execution *execution) {
    partitions_reset(&different->parts, execution);
    seen_forget(different);
}
