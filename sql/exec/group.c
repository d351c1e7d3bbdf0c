/* exec/group.c: GROUP BY and aggregates, by hash aggregation.
 *
 * The operator reads all its input and adds each row to the aggregates of its group, which it finds
 * in a hash table. It then returns the groups in the order in which they first appeared. When the
 * groups fill the memory, the rows of further groups go to spill files, which are aggregated after
 * the groups in memory have been returned (sql/exec/hash_spill.c).
 *
 *   (EXEC-GROUP-1) Without GROUP BY there is exactly one group, even if the input is empty.
 *   - Keys are compared in their collations, and NULLs form a group like any other value.
 *   (EXEC-GROUP-2) WITH ROLLUP adds a group for each prefix of the keys, with the other keys NULL.
 *       Each row is added to its group at every level, and is spilled once for each level whose
 *       group is not in memory. The finished groups are sorted, each subtotal after the groups that
 *       it sums up.
 *   (EXEC-GROUP-3) A presorted input is aggregated one run of equal keys at a time (PRESORTED-2).
 *       The row that begins the next run waits while the groups of the last one are returned.
 */
#include "sql/exec/group.h"

#include "base/yielding_copy.h"
#include "row/text/collation.h"
#include "sql/exec/collect_spill.h"
#include "sql/exec/distinct_spill.h"
#include "sql/exec/sorter.h"
#include "sql/expr/node.h"
#include "sql/expr/timezone.h"
#include "sql/plan/shard_join.h"

enum run_step {
    RUN_FIRST,   /* no row has been read */
    RUN_OPEN,    /* the rows belong to the current run */
    RUN_ENDED,   /* the first row of the next run waits */
    RUN_RESUMED, /* that row is the next to be aggregated */
    RUN_LAST,    /* the rest of the input is one run */
};

/* The state of an input that is aggregated in runs (EXEC-GROUP-3). */
struct runs {
    enum run_step step;
    struct run_keys current;
    struct value *keys; /* the presorted keys of the input's latest row */
    struct slot_image waiting;
    struct holds *held; /* protects the temporary values of the waiting row */
};

struct group_stage {
    struct stage stage;
    struct waiter *waiter;
    struct arena *arena; /* holds the groups that are in memory */
    struct partitions parts;
    /* spills the values of DISTINCT aggregates; NULL if there are none */
    struct distinct_spill *distinct_spill;
    struct collect_spill **collect_spills; /* one for each aggregate; most are NULL */
    /* The hash table of groups. WITH ROLLUP adds a last key, the number of GROUP BY keys that are
     * not rolled up. The extra bytes of each row (value_table_note) hold the group's aggregate
     * states. */
    struct value_table groups;
    /* Sorts the groups of a rollup. A row has two values for each key, which are whether it is
     * rolled up and its value. The level and the aggregates follow. */
    struct sorter *rollup;
    struct value *rollup_row;
    uint32_t at;
    struct value *keys; /* the keys of the current row */
    uint16_t *collations;
    /* A cache of recently used groups, indexed by a cheap fingerprint. A hit avoids hashing the
     * keys in their collations. */
    uint32_t recent[VALUE_FINGERPRINTS];
    struct runs runs;
    bool is_read;
};

/* Returns whether another group may be created in memory. */
static bool has_room(const struct group_stage *self, const struct execution *execution) {
    return self->groups.count == 0 || partitions_has_room(&self->parts, execution, self->arena);
}

/* Finds or creates the group for self->keys. Returns ROW_NONE if the group is new and memory is
 * full. */
static uint32_t group_find(struct group_stage *self, struct execution *execution, uint64_t hash) {
    const struct plan_group *plan = self->stage.node->group;
    uint32_t group = value_table_find(&self->groups, hash, self->keys);
    if (group != ROW_NONE || !has_room(self, execution)) return group;
    group = value_table_add(&self->groups, hash, self->keys, self->groups.key_count);
    struct aggregate_state *states = value_table_note(&self->groups, group);
    for (uint32_t i = 0; i < plan->aggregate_count; i++) {
        aggregate_open(&plan->aggregates[i], &states[i], self->arena, self->waiter);
    }
    return group;
}

/* Returns the keys and aggregates for the current input row. Joins that run in the shards return
 * partial aggregates, and also joined rows. */
static const struct plan_group *plan_of_row(const struct group_stage *self,
                                            const struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    const struct plan_shard_join *joins = plan->shard_join;
    return joins == NULL || value_is_null(&execution->slots[joins->is_partial_slot])
               ? plan
               : &joins->group;
}

void group_merge_partial(struct aggregate_state *states, const struct plan_group *plan,
                         struct execution *execution, uint32_t place) {
    const struct plan_partial *partial = &plan->partials[place];
    const struct value *count =
        partial->count_slot == UINT32_MAX ? NULL : &execution->slots[partial->count_slot];
    struct value value = execution->slots[partial->slot];
    if (value.kind == VALUE_TIMESTAMP && plan->aggregates[place].args[0]->eval != expr_eval_slot)
        value = timezone_to_local(execution->eval->zone, &value);
    aggregate_merge(&plan->aggregates[place], &states[place], &value, count);
}

static enum status group_add(struct group_stage *self, struct execution *execution,
                             uint32_t group) {
    const struct plan_group *plan = plan_of_row(self, execution);
    struct aggregate_state *states = value_table_note(&self->groups, group);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < plan->aggregate_count && status == STATUS_OK; i++) {
        if (plan->partials != NULL && !plan->aggregates[i].is_distinct)
            group_merge_partial(states, plan, execution, i);
        else if (self->distinct_spill != NULL && aggregate_can_defer_distinct(&plan->aggregates[i]))
            status = distinct_spill_add(self->distinct_spill, execution, group, i);
        else if (self->collect_spills[i] != NULL)
            status = collect_spill_add(self->collect_spills[i], group, &states[i]);
        else
            status = aggregate_add(&plan->aggregates[i], &states[i], execution->eval);
    }
    return status;
}

/* Returns STATUS_END if the input's current row begins another run, and then keeps that row. */
static enum status run_check(struct group_stage *self, struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    struct runs *runs = &self->runs;
    bool is_same = runs->step == RUN_OPEN;
    for (uint32_t i = 0; i < plan->run_key_count; i++) {
        const enum status status = expr_eval(plan->run_keys[i], execution->eval, &runs->keys[i]);
        if (status != STATUS_OK) return status;
        is_same = is_same && value_compare_total(&runs->keys[i], &runs->current.values[i],
                                                 plan->run_keys[i]->type.collation) == 0;
    }
    if (is_same) return STATUS_OK;
    run_keys_set(&runs->current, execution, runs->keys, plan->run_key_count);
    if (runs->step == RUN_FIRST) {
        runs->step = exec_is_presorted(execution, self->stage.node->input) ? RUN_OPEN : RUN_LAST;
        return STATUS_OK;
    }
    slot_image_take(&runs->waiting, execution->slots);
    exec_hold(execution, &runs->held);
    runs->step = RUN_ENDED;
    return STATUS_END;
}

/* Reads the next row of the input's current run, or of the current spill file. */
static enum status row_take(struct group_stage *self, struct execution *execution) {
    struct runs *runs = &self->runs;
    if (self->parts.reading != NULL)
        return partitions_read_slots(&self->parts, execution, self->stage.node->input);
    if (runs->step == RUN_LAST) return stage_step(self->stage.input, execution);
    if (runs->step == RUN_RESUMED) {
        slot_image_restore(&runs->waiting, execution->slots);
        exec_release_hold(&runs->held);
        runs->step = RUN_OPEN;
        return STATUS_OK;
    }
    const enum status status = stage_step(self->stage.input, execution);
    return status == STATUS_OK ? run_check(self, execution) : status;
}

/* Returns whether the group's keys are bytewise identical to self->keys. `group` may be out of
 * range, because `recent` is not cleared with the groups. */
static bool has_keys(const struct group_stage *self, uint32_t group) {
    const struct value_table *groups = &self->groups;
    return group < groups->count &&
           values_are_identical(groups->rows[group], self->keys, groups->key_count);
}

static enum status group_add_row(struct group_stage *self, struct execution *execution) {
    const struct plan_group *plan = plan_of_row(self, execution);
    for (uint32_t i = 0; i < plan->key_count; i++) {
        enum status status = expr_eval(plan->keys[i], execution->eval, &self->keys[i]);
        if (status != STATUS_OK) return status;
    }
    uint32_t lowest = plan->has_rollup ? 0 : plan->key_count, highest = plan->key_count;
    /* The tag of a spilled row holds its level, below the hash. */
    if (self->parts.reading != NULL) lowest = highest = (uint32_t)self->parts.tag;
    enum status status = STATUS_OK;
    for (uint32_t level = plan->key_count + 1; status == STATUS_OK && level-- > lowest;) {
        if (level < plan->key_count) self->keys[level] = value_null();
        if (level > highest) continue;
        self->keys[plan->key_count] = value_of_int(level);
        uint32_t *group = &self->recent[values_fingerprint(self->keys, self->groups.key_count)];
        uint64_t hash = 0;
        if (!has_keys(self, *group)) {
            hash = value_table_hash(&self->groups, self->keys);
            *group = group_find(self, execution, hash);
        }
        status = *group != ROW_NONE
                     ? group_add(self, execution, *group)
                     : partitions_add_slots(&self->parts, execution, self->stage.node->input,
                                            (hash ^ hash >> 32) << 32 | level);
    }
    return status;
}

static enum status group_read(struct group_stage *self, struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    enum status status;
    while ((status = row_take(self, execution)) == STATUS_OK) {
        status = group_add_row(self, execution);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    if (status != STATUS_END) return status;
    /* Without GROUP BY, an empty input still gives one row of aggregates. */
    if (self->groups.count == 0 && plan->key_count == 0) {
        uint32_t group = group_find(self, execution, 0);
        CHECK(group != ROW_NONE);
    }
    self->is_read = true;
    return self->distinct_spill == NULL ? STATUS_OK
                                        : distinct_spill_finish(self->distinct_spill, execution);
}

static void groups_forget(struct group_stage *self) {
    const struct plan_group *plan = self->stage.node->group;
    yielding_arena_reset(self->waiter, self->arena);
    value_table_open(&self->groups, self->arena, self->collations,
                     plan->key_count + (plan->has_rollup ? 1 : 0),
                     plan->aggregate_count * sizeof(struct aggregate_state));
    value_table_set_waiter(&self->groups, self->waiter);
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        if (self->collect_spills[i] != NULL) collect_spill_reset(self->collect_spills[i]);
    self->at = 0;
    self->is_read = false;
}

static void spills_forget(struct group_stage *self, struct execution *execution) {
    partitions_reset(&self->parts, execution);
    if (self->distinct_spill != NULL) distinct_spill_reset(self->distinct_spill, execution);
}

/* Aggregates the next spill file or run, after the groups in memory have been returned. Returns
 * STATUS_END if none is left. */
static enum status next_part(struct group_stage *self, struct execution *execution) {
    enum status status = partitions_next(&self->parts, execution);
    if (status == STATUS_END && self->runs.step == RUN_ENDED) {
        spills_forget(self, execution);
        self->runs.step = RUN_RESUMED;
        status = STATUS_OK;
    }
    if (status != STATUS_OK) return status;
    groups_forget(self);
    return group_read(self, execution);
}

static void keys_give(const struct plan_group *plan, struct execution *execution,
                      const struct value *keys) {
    /* A repeated column has one slot. It keeps its value until its first key is rolled up. */
    for (uint32_t i = plan->key_count; i-- > 0;) execution->slots[plan->key_slots[i]] = keys[i];
    if (plan->has_level) {
        struct value *level = &execution->slots[plan->level_slot];
        *level = plan->has_rollup ? keys[plan->key_count] : value_of_int(plan->key_count);
    }
}

static enum status group_next(struct stage *stage, struct execution *execution) {
    struct group_stage *self = (struct group_stage *)stage;
    const struct plan_group *plan = stage->node->group;
    enum status status = self->is_read ? STATUS_OK : group_read(self, execution);
    if (status == STATUS_OK && self->at == self->groups.count) status = next_part(self, execution);
    if (status != STATUS_OK) return status;
    CHECK(self->at < self->groups.count);
    const uint32_t group = self->at++;
    struct aggregate_state *states = value_table_note(&self->groups, group);
    keys_give(plan, execution, self->groups.rows[group]);
    for (uint32_t i = 0; i < plan->aggregate_count && status == STATUS_OK; i++) {
        if (self->collect_spills[i] != NULL)
            status = collect_spill_complete(self->collect_spills[i], group, &states[i]);
        if (status == STATUS_OK)
            status = aggregate_result(&plan->aggregates[i], &states[i], execution->eval,
                                      &execution->slots[plan->aggregates[i].slot]);
    }
    return status;
}

/* Computes all groups of a rollup, and sorts them (EXEC-GROUP-2). */
static enum status rollup_sort(struct group_stage *self, struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && (status = group_next(&self->stage, execution)) == STATUS_OK) {
        const struct value *keys = self->groups.rows[self->at - 1], level = keys[plan->key_count];
        struct value *row = self->rollup_row;
        for (uint32_t i = 0; i < plan->key_count; i++) {
            *row++ = value_of_int(i >= level.i);
            *row++ = keys[i];
        }
        *row++ = level;
        for (uint32_t i = 0; i < plan->aggregate_count; i++)
            *row++ = execution->slots[plan->aggregates[i].slot];
        status = sorter_add(self->rollup, self->rollup_row);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
    }
    if (status != STATUS_END) return status;
    groups_forget(self);
    self->is_read = true;
    return sorter_finish(self->rollup);
}

static enum status rollup_next(struct stage *stage, struct execution *execution) {
    struct group_stage *self = (struct group_stage *)stage;
    const struct plan_group *plan = stage->node->group;
    const struct value *row;
    enum status status = self->is_read ? STATUS_OK : rollup_sort(self, execution);
    if (status == STATUS_OK) status = sorter_next(self->rollup, &row);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < plan->key_count; i++, row += 2) self->keys[i] = row[1];
    self->keys[plan->key_count] = *row++;
    keys_give(plan, execution, self->keys);
    for (uint32_t i = 0; i < plan->aggregate_count; i++)
        execution->slots[plan->aggregates[i].slot] = row[i];
    return STATUS_OK;
}

static void rollup_open(struct group_stage *self, struct execution *execution) {
    const struct plan_group *plan = self->stage.node->group;
    const uint32_t key_count = 2 * plan->key_count;
    struct sort_key *keys = arena_array(execution->arena, struct sort_key, key_count);
    for (uint32_t i = 0; i < key_count; i++)
        keys[i].collation = i % 2 == 0 ? COLLATION_BINARY : self->collations[i / 2];
    const struct sorter_spec spec = {keys, key_count, key_count + 1 + plan->aggregate_count,
                                     UINT64_MAX, SORTER_ALL};
    self->rollup = sorter_open(execution, &spec);
    self->rollup_row = arena_array(execution->arena, struct value, spec.value_count);
    self->stage.next = rollup_next;
}

static void group_rewind(struct stage *stage, struct execution *execution) {
    struct group_stage *self = (struct group_stage *)stage;
    groups_forget(self);
    if (self->rollup != NULL) sorter_reset(self->rollup, UINT64_MAX);
    spills_forget(self, execution);
    exec_release_hold(&self->runs.held);
    if (stage->node->group->run_key_count > 0) self->runs.step = RUN_FIRST;
    stage->input->rewind(stage->input, execution);
}

static void runs_open(struct runs *runs, const struct plan_node *node, struct arena *arena) {
    runs->step = node->group->run_key_count > 0 ? RUN_FIRST : RUN_LAST;
    if (runs->step == RUN_LAST) return;
    runs->keys = arena_array(arena, struct value, node->group->run_key_count);
    slot_image_open(&runs->waiting, arena, node->input);
}

struct stage *exec_group_open(struct execution *execution, const struct plan_node *node) {
    if (node->group->is_ordered && !txn_reads_lock(execution->context->txn))
        return ordered_group_open(execution, node);
    struct group_stage *self = arena_new(execution->arena, struct group_stage);
    self->stage.next = group_next;
    self->stage.rewind = group_rewind;
    self->arena = exec_arena_open(execution);
    self->waiter = execution->context->waiter;
    self->keys = arena_array(execution->arena, struct value, node->group->key_count + 1);
    self->collations = arena_array(execution->arena, uint16_t, node->group->key_count + 1);
    for (uint32_t i = 0; i < node->group->key_count; i++) {
        self->collations[i] = node->group->keys[i]->type.collation;
    }
    self->collations[node->group->key_count] = COLLATION_BINARY; /* for the rollup level */
    self->distinct_spill = distinct_spill_open(execution, node->group, &self->groups);
    self->collect_spills =
        arena_array(execution->arena, struct collect_spill *, node->group->aggregate_count);
    for (uint32_t i = 0; i < node->group->aggregate_count; i++)
        self->collect_spills[i] = collect_spill_open(execution, &node->group->aggregates[i]);
    self->stage.node = node;
    runs_open(&self->runs, node, execution->arena);
    if (node->group->has_rollup) rollup_open(self, execution);
    groups_forget(self);
    return &self->stage;
}
