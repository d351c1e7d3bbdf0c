/* exec/ordered_group.c: GROUP BY and DISTINCT aggregates over an input in index order.
 *
 * The scan below merges the partial results of the shards by their index keys, so those of one
 * group arrive one after the other. The operator returns a group when the key changes, and needs
 * neither a hash table nor spill files (Graefe, "Query Evaluation Techniques for Large Databases",
 * 1993). The arguments of a DISTINCT aggregate follow the keys in the index, so a value is a
 * duplicate exactly if the previous row of the group had it too.
 *
 *   (ORDERED-GROUP-1) The row that ends a group is added to the next one at once, because its slots
 *       do not outlast the operators above. Two groups therefore exist, which swap their roles.
 */
#include "sql/exec/group.h"

struct open_group {
    struct arena *arena; /* holds the bytes of its keys and aggregates */
    struct value *keys;
    struct aggregate_state *states;
};

struct ordered_stage {
    struct stage stage;
    struct waiter *waiter;
    struct open_group groups[2];
    struct open_group *current; /* the group that takes rows, or NULL before the first row */
    struct value *keys;         /* the keys of the current row */
    /* The arguments of all DISTINCT aggregates in the current row, and in the previous row. */
    struct value *args, *previous_args;
    uint32_t arg_count;
    struct arena *args_arena; /* holds the bytes of previous_args */
    bool has_previous_args;   /* whether the current group has had a row */
    bool is_done;
};

static inline bool values_are_equal(const struct value *a, const struct value *b,
                                    uint16_t collation, struct waiter *waiter) {
    if (value_orders_by_int(a, b)) return a->i == b->i;
    return value_compare_yielding(a, b, collation, waiter) == 0;
}

static bool row_is_in_group(const struct ordered_stage *self) {
    const struct plan_group *plan = self->stage.node->group;
    for (uint32_t i = 0; i < plan->key_count; i++)
        if (!values_are_equal(&self->keys[i], &self->current->keys[i],
                              plan->keys[i]->type.collation, self->waiter))
            return false;
    return true;
}

/* Begins a group with self->keys, and leaves the previous group intact (ORDERED-GROUP-1). */
static void group_begin(struct ordered_stage *self) {
    const struct plan_group *plan = self->stage.node->group;
    struct open_group *group = &self->groups[self->current == &self->groups[0]];
    arena_reset(group->arena);
    values_copy_yielding(self->keys, plan->key_count, group->keys, group->arena, self->waiter);
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        aggregate_open(&plan->aggregates[i], &group->states[i], group->arena, self->waiter);
    self->current = group;
    self->has_previous_args = false;
}

/* Adds the row to a DISTINCT aggregate, unless it repeats the previous one or has a NULL. The
 * aggregate's arguments begin at self->args[first]. */
static enum status distinct_add(struct ordered_stage *self, struct execution *execution,
                                uint32_t place, uint32_t first) {
    const struct bound_aggregate *aggregate = &self->stage.node->group->aggregates[place];
    struct value *args = &self->args[first];
    bool is_repeated = self->has_previous_args, has_null = false;
    for (uint32_t i = 0; i < aggregate->arg_count; i++) {
        const enum status status = expr_eval(aggregate->args[i], execution->eval, &args[i]);
        if (status != STATUS_OK) return status;
        has_null |= value_is_null(&args[i]);
        is_repeated = is_repeated && values_are_equal(&args[i], &self->previous_args[first + i],
                                                      aggregate->args[i]->collation, self->waiter);
    }
    if (!is_repeated && !has_null)
        aggregate_add_unseen(aggregate, &self->current->states[place], args);
    return STATUS_OK;
}

static enum status group_add(struct ordered_stage *self, struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    for (uint32_t i = 0, first = 0; i < plan->aggregate_count; i++) {
        if (!plan->aggregates[i].is_distinct) {
            group_merge_partial(self->current->states, plan, execution, i);
            continue;
        }
        const enum status status = distinct_add(self, execution, i, first);
        if (status != STATUS_OK) return status;
        first += plan->aggregates[i].arg_count;
    }
    if (self->arg_count == 0) return STATUS_OK;
    arena_reset(self->args_arena);
    values_copy_yielding(self->args, self->arg_count, self->previous_args, self->args_arena,
                         self->waiter);
    self->has_previous_args = true;
    return STATUS_OK;
}

/* Adds the input's current row to its group. Sets *ended_out if another group ends before it. */
static enum status row_add(struct ordered_stage *self, struct execution *execution,
                           struct open_group **ended_out) {
    const struct plan_group *plan = self->stage.node->group;
    for (uint32_t i = 0; i < plan->key_count; i++) {
        const enum status status = expr_eval(plan->keys[i], execution->eval, &self->keys[i]);
        if (status != STATUS_OK) return status;
    }
    if (self->current == NULL || !row_is_in_group(self)) {
        *ended_out = self->current;
        group_begin(self);
    }
    return group_add(self, execution);
}

static enum status group_return(const struct plan_group *plan, const struct open_group *group,
                                struct execution *execution) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < plan->key_count; i++)
        execution->slots[plan->key_slots[i]] = group->keys[i];
    for (uint32_t i = 0; i < plan->aggregate_count && status == STATUS_OK; i++)
        status = aggregate_result(&plan->aggregates[i], &group->states[i], execution->eval,
                                  &execution->slots[plan->aggregates[i].slot]);
    return status;
}

static enum status ordered_next(struct stage *stage, struct execution *execution) {
    struct ordered_stage *self = (struct ordered_stage *)stage;
    const struct plan_group *plan = stage->node->group;
    if (self->is_done) return STATUS_END;
    enum status status;
    while ((status = stage_step(stage->input, execution)) == STATUS_OK) {
        struct open_group *ended = NULL;
        status = row_add(self, execution, &ended);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (ended != NULL) return group_return(plan, ended, execution);
    }
    if (status != STATUS_END) return status;
    self->is_done = true;
    if (self->current == NULL && plan->key_count == 0) group_begin(self); /* EXEC-GROUP-1 */
    return self->current == NULL ? STATUS_END : group_return(plan, self->current, execution);
}

static void ordered_rewind(struct stage *stage, struct execution *execution) {
    struct ordered_stage *self = (struct ordered_stage *)stage;
    self->current = NULL;
    self->is_done = false;
    stage->input->rewind(stage->input, execution);
}

struct stage *ordered_group_open(struct execution *execution, const struct plan_node *node) {
    const struct plan_group *plan = node->group;
    struct arena *arena = execution->arena;
    struct ordered_stage *self = arena_new(arena, struct ordered_stage);
    self->stage.next = ordered_next;
    self->stage.rewind = ordered_rewind;
    self->waiter = execution->context->waiter;
    self->keys = arena_array(arena, struct value, plan->key_count);
    for (uint32_t i = 0; i < ARRAY_COUNT(self->groups); i++)
        self->groups[i] = (struct open_group){
            .arena = exec_arena_open(execution),
            .keys = arena_array(arena, struct value, plan->key_count),
            .states = arena_array(arena, struct aggregate_state, plan->aggregate_count)};
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        if (plan->aggregates[i].is_distinct) self->arg_count += plan->aggregates[i].arg_count;
    self->args = arena_array(arena, struct value, self->arg_count);
    self->previous_args = arena_array(arena, struct value, self->arg_count);
    if (self->arg_count > 0) self->args_arena = exec_arena_open(execution);
    return &self->stage;
}
