/* exec/distinct.c: hash-based DISTINCT, which returns the first of each set of equal rows.
 *
 * Values are compared in their columns' collations. A new row is returned at once and remembered in
 * a hash table. When that table fills the memory, rows that are not in it go to spill files, which
 * are processed after the input ends (sql/exec/hash_spill.c).
 *
 *     spilled row:  | its number in the input | items | hidden items, which only ORDER BY reads |
 *
 *   (EXEC-DISTINCT-1) The files are split by hash, which loses the order of the input. If ORDER BY
 *       relies on that order, their new rows are sorted by their numbers. All rows that were
 *       already returned came before them (HASH-SPILL-3).
 */
#include "base/yielding_copy.h"
#include "sql/exec/sorter.h"

struct distinct_stage {
    struct stage stage;
    struct waiter *waiter;
    struct arena *arena; /* holds `seen` */
    struct value_table seen;
    struct partitions parts;
    struct sorter *sorter; /* restores the input order (EXEC-DISTINCT-1); NULL until needed */
    struct value *row;     /* the current row: its number in the input, and then its values */
    uint32_t slot_count;   /* the number of values after the row's number */
    uint16_t *collations;
    uint64_t taken_count;
    bool is_sorted; /* the remaining rows come from the sorter */
};

static void row_to_slots(const struct distinct_stage *self, struct execution *execution,
                         const struct value *row) {
    const struct bound_item *items = self->stage.node->project.items;
    for (uint32_t i = 0; i < self->slot_count; i++) execution->slots[items[i].slot] = row[1 + i];
}

/* Reads the next row of the input, or of the current spill file. */
static enum status row_take(struct distinct_stage *self, struct execution *execution) {
    struct packed_row *packed = NULL;
    enum status status = self->parts.reading == NULL
                             ? stage_step(self->stage.input, execution)
                             : partitions_read(&self->parts, execution, &packed);
    if (status != STATUS_OK) return status;
    if (packed != NULL) row_to_slots(self, execution, packed->values);
    self->row[0] = packed != NULL ? packed->values[0] : value_of_uint(self->taken_count++);
    for (uint32_t i = 0; i < self->slot_count; i++)
        self->row[1 + i] = execution->slots[self->stage.node->project.items[i].slot];
    return STATUS_OK;
}

static enum status row_spill(struct distinct_stage *self, struct execution *execution,
                             uint64_t hash) {
    const struct packed_row *row =
        row_pack(execution, execution->eval->arena, self->row, 1 + self->slot_count, hash);
    return partitions_add(&self->parts, execution, row);
}

static bool has_room(const struct distinct_stage *self, const struct execution *execution) {
    return self->seen.count == 0 || partitions_has_room(&self->parts, execution, self->arena);
}

static void forget_seen(struct distinct_stage *self) {
    yielding_arena_reset(self->waiter, self->arena);
    value_table_open(&self->seen, self->arena, self->collations, self->stage.node->project.count,
                     0);
    value_table_set_waiter(&self->seen, self->waiter);
}

static enum status next_new(struct distinct_stage *self, struct execution *execution) {
    const struct value *items = &self->row[1];
    for (;;) {
        enum status status = row_take(self, execution);
        if (status == STATUS_END) {
            status = partitions_next(&self->parts, execution);
            if (status != STATUS_OK) return status;
            forget_seen(self);
            continue;
        }
        if (status != STATUS_OK) return status;
        uint64_t hash = value_table_hash(&self->seen, items);
        if (value_table_find(&self->seen, hash, items) == ROW_NONE) {
            if (has_room(self, execution)) {
                value_table_add(&self->seen, hash, items, self->seen.key_count);
                return STATUS_OK;
            }
            status = row_spill(self, execution, hash);
        }
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        exec_free_temporaries(execution);
    }
}

/* Sorts the current row and all remaining distinct rows back into input order. They come from spill
 * files, which are split by hash and so have lost that order (EXEC-DISTINCT-1). */
static enum status sort_rest(struct distinct_stage *self, struct execution *execution) {
    static const struct sort_key by_number = {0};
    const struct sorter_spec spec = {&by_number, 1, 1 + self->slot_count, UINT64_MAX, SORTER_ALL};
    if (self->sorter == NULL) self->sorter = sorter_open(execution, &spec);
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        status = sorter_add(self->sorter, self->row);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status == STATUS_OK) status = next_new(self, execution);
    }
    self->is_sorted = true;
    return status == STATUS_END ? sorter_finish(self->sorter) : status;
}

static enum status distinct_next(struct stage *stage, struct execution *execution) {
    struct distinct_stage *self = (struct distinct_stage *)stage;
    enum status status = STATUS_OK;
    if (!self->is_sorted) {
        status = next_new(self, execution);
        bool is_out_of_order = self->parts.reading != NULL && stage->node->project.keeps_order;
        if (status != STATUS_OK || !is_out_of_order) return status;
        status = sort_rest(self, execution);
    }
    const struct value *row;
    if (status == STATUS_OK) status = sorter_next(self->sorter, &row);
    if (status == STATUS_OK) row_to_slots(self, execution, row);
    return status;
}

static void distinct_rewind(struct stage *stage, struct execution *execution) {
    struct distinct_stage *self = (struct distinct_stage *)stage;
    forget_seen(self);
    partitions_reset(&self->parts, execution);
    if (self->sorter != NULL) sorter_reset(self->sorter, UINT64_MAX);
    self->is_sorted = false;
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_distinct_open(struct execution *execution, const struct plan_node *node) {
    struct distinct_stage *self = arena_new(execution->arena, struct distinct_stage);
    self->stage.next = distinct_next;
    self->stage.rewind = distinct_rewind;
    self->stage.node = node;
    self->arena = exec_arena_open(execution);
    self->waiter = execution->context->waiter;
    self->slot_count = node->project.count + node->project.hidden_count;
    self->row = arena_array(execution->arena, struct value, 1 + self->slot_count);
    self->collations = arena_array(execution->arena, uint16_t, node->project.count + 1);
    for (uint32_t i = 0; i < node->project.count; i++)
        self->collations[i] = node->project.items[i].type.collation;
    forget_seen(self);
    return &self->stage;
}
