/* exec/set.c: the set operations UNION, EXCEPT and INTERSECT.
 *
 * A pure UNION ALL returns the rows of one arm after the other. Any other combination counts each
 * distinct row in a hash table, arm by arm. If a row has the count a before an arm and occurs b
 * times in it, its new count is:
 *
 *                ALL            DISTINCT
 *   UNION        a + b          1
 *   EXCEPT       max(a - b, 0)  a > 0 and b = 0
 *   INTERSECT    min(a, b)      a > 0 and b > 0
 *
 *   (EXEC-SET-1) When the counted rows fill the memory, other rows go to spill files together with
 *       their arm's number (sql/exec/hash_spill.c). A file has its rows in the order of the arms,
 *       so it can be counted in the same way.
 */
#include "sql/exec/spill.h"

struct row_counts { /* stored with each row of the hash table */
    uint64_t count, in_arm;
};

struct set_stage {
    struct stage stage;
    /* the operands of the set operation; each is opened when it is first read */
    struct stage **arms;
    uint32_t arm_at;
    bool is_counted, is_made;
    struct value *items;
    uint16_t *collations;
    struct value_table rows;
    struct partitions parts;
    /* how many operands of the set operation are already included in each row's `count` */
    uint32_t counted_arms;
    uint32_t row_at;
    uint64_t given; /* copies returned so far of the row at row_at */
};

static enum status arm_step(struct set_stage *self, struct execution *execution, uint32_t arm) {
    const struct plan_query *query = self->stage.node->set.arms[arm].plan;
    if (self->arms[arm] == NULL) {
        enum status status = stage_open(execution, query->root, &self->arms[arm]);
        if (status != STATUS_OK) return status;
    }
    enum status status = stage_step(self->arms[arm], execution);
    for (uint32_t i = 0; status == STATUS_OK && i < query->item_count; i++) {
        self->items[i] = execution->slots[query->items[i].slot];
    }
    return status;
}

/* Reads the next row of the current arm into `items`, and moves on to the next arm when one ends.
 */
static enum status arms_step(struct set_stage *self, struct execution *execution) {
    for (; self->arm_at < self->stage.node->set.arm_count; self->arm_at++) {
        enum status status = arm_step(self, execution, self->arm_at);
        if (status != STATUS_END) return status;
        status = exec_yield(execution); /* Many empty UNION arms must not keep the thread. */
        if (status != STATUS_OK) return status;
    }
    return STATUS_END;
}

static void fill_slots(const struct set_stage *self, struct execution *execution,
                       const struct value *items) {
    const struct plan_node *node = self->stage.node;
    for (uint32_t i = 0; i < node->set.item_count; i++) {
        execution->slots[node->set.items[i].slot] = items[i];
    }
}

/* ---- counting ---- */

static struct row_counts *counts_of(const struct set_stage *self, uint32_t row) {
    return value_table_note(&self->rows, row);
}

static enum status count_row(struct set_stage *self, struct execution *execution, uint32_t arm) {
    uint32_t count = self->stage.node->set.item_count;
    uint64_t hash = value_table_hash(&self->rows, self->items);
    uint32_t row = value_table_find(&self->rows, hash, self->items);
    /* The row is new and memory is full. Spill it together with the number of its operand
     * (EXEC-SET-1). */
    if (row == ROW_NONE && self->rows.count > 0 &&
        !partitions_has_room(&self->parts, execution, self->rows.arena)) {
        self->items[count] = value_of_uint(arm);
        return partitions_add(
            &self->parts, execution,
            row_pack(execution, execution->eval->arena, self->items, count + 1, hash));
    }
    if (row == ROW_NONE) row = value_table_add(&self->rows, hash, self->items, count);
    counts_of(self, row)->in_arm++;
    return STATUS_OK;
}

static uint64_t combine(const struct plan_set_arm *arm, uint64_t before, uint64_t in_arm) {
    switch (arm->op) {
    case ARM_FIRST: return in_arm;
    case ARM_UNION: return arm->is_all ? before + in_arm : before + in_arm > 0;
    case ARM_EXCEPT:
        if (!arm->is_all) return before > 0 && in_arm == 0;
        return before > in_arm ? before - in_arm : 0;
    case ARM_INTERSECT: return arm->is_all ? MIN(before, in_arm) : before > 0 && in_arm > 0;
    }
    UNREACHABLE();
}

/* Returns whether this arm and the next are UNIONs of the same kind, so that the counts need not be
 * combined between them. Otherwise a union of n arms would pass over its rows n times. */
static bool is_like_next(const struct plan_node *node, uint32_t place) {
    const struct plan_set_arm *arm = &node->set.arms[place];
    return place + 1 < node->set.arm_count && arm->op == ARM_UNION && arm[1].op == ARM_UNION &&
           arm->is_all == arm[1].is_all;
}

/* Combines the counts of all arms before `arm`, which have no more rows, into each row's total. */
static enum status arms_end(struct set_stage *self, struct execution *execution, uint32_t arm) {
    for (; self->counted_arms < arm; self->counted_arms++) {
        const struct plan_set_arm *ended = &self->stage.node->set.arms[self->counted_arms];
        if (is_like_next(self->stage.node, self->counted_arms)) continue;
        for (uint32_t row = 0; row < self->rows.count; row++) {
            struct row_counts *counts = counts_of(self, row);
            *counts = (struct row_counts){combine(ended, counts->count, counts->in_arm), 0};
            enum status status = exec_yield(execution);
            if (status != STATUS_OK) return status;
        }
    }
    return STATUS_OK;
}

/* Reads the next row of the arms, or of the current spill file, into `items`. */
static enum status row_take(struct set_stage *self, struct execution *execution,
                            uint32_t *arm_out) {
    uint32_t count = self->stage.node->set.item_count;
    struct packed_row *row;
    bool is_input = self->parts.reading == NULL;
    enum status status =
        is_input ? arms_step(self, execution) : partitions_read(&self->parts, execution, &row);
    if (status != STATUS_OK) return status;
    if (!is_input) memcpy(self->items, row->values, count * sizeof *self->items);
    *arm_out = is_input ? self->arm_at : (uint32_t)row->values[count].u;
    return STATUS_OK;
}

static enum status count_rows(struct set_stage *self, struct execution *execution) {
    arena_reset(self->rows.arena);
    value_table_clear(&self->rows);
    self->counted_arms = self->row_at = 0;
    self->given = 0;
    self->is_made = true;
    enum status status;
    uint32_t arm;
    while ((status = row_take(self, execution, &arm)) == STATUS_OK) {
        status = arms_end(self, execution, arm);
        if (status == STATUS_OK) status = count_row(self, execution, arm);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    if (status != STATUS_END) return status;
    return arms_end(self, execution, self->stage.node->set.arm_count);
}

/* Returns each counted row as many times as its count says, and then STATUS_END. */
static enum status counted_take(struct set_stage *self, struct execution *execution) {
    while (self->row_at < self->rows.count && self->given == counts_of(self, self->row_at)->count) {
        self->row_at++;
        self->given = 0;
    }
    if (self->row_at == self->rows.count) return STATUS_END;
    self->given++;
    fill_slots(self, execution, self->rows.rows[self->row_at]);
    return STATUS_OK;
}

static enum status counted_next(struct set_stage *self, struct execution *execution) {
    enum status status = self->is_made ? STATUS_OK : count_rows(self, execution);
    while (status == STATUS_OK && counted_take(self, execution) == STATUS_END) {
        status = partitions_next(&self->parts, execution);
        if (status == STATUS_OK) status = count_rows(self, execution);
    }
    return status;
}

static enum status set_next(struct stage *stage, struct execution *execution) {
    struct set_stage *self = (struct set_stage *)stage;
    if (self->is_counted) return counted_next(self, execution);
    enum status status = arms_step(self, execution);
    if (status == STATUS_OK) fill_slots(self, execution, self->items);
    return status;
}

static void set_rewind(struct stage *stage, struct execution *execution) {
    struct set_stage *self = (struct set_stage *)stage;
    self->is_made = false;
    self->arm_at = 0;
    partitions_reset(&self->parts, execution);
    for (uint32_t i = 0; i < stage->node->set.arm_count; i++) {
        if (self->arms[i] != NULL) self->arms[i]->rewind(self->arms[i], execution);
    }
}

struct stage *exec_set_open(struct execution *execution, const struct plan_node *node) {
    struct set_stage *self = arena_new(execution->arena, struct set_stage);
    uint32_t count = node->set.item_count;
    self->stage.next = set_next;
    self->stage.rewind = set_rewind;
    self->arms = arena_alloc_zeroed(execution->arena, node->set.arm_count * sizeof *self->arms);
    self->items = arena_array(execution->arena, struct value, count + 1);
    self->collations = arena_array(execution->arena, uint16_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        self->collations[i] = node->set.items[i].type.collation;
    }
    for (uint32_t i = 1; i < node->set.arm_count; i++) {
        const struct plan_set_arm *arm = &node->set.arms[i];
        if (arm->op != ARM_UNION || !arm->is_all) self->is_counted = true;
    }
    if (!self->is_counted) return &self->stage;
    value_table_open(&self->rows, exec_arena_open(execution), self->collations, count,
                     sizeof(struct row_counts));
    value_table_set_waiter(&self->rows, execution->context->waiter);
    return &self->stage;
}
