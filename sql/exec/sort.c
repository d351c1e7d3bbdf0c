/* exec/sort.c: the SORT operator, for ORDER BY.
 *
 * SORT passes each input row to a sorter (exec/sorter.c), as its sort keys followed by the node's
 * slots. With a limit, the sorter keeps only the first LIMIT plus OFFSET rows. The sorter also
 * performs a DISTINCT whose columns are exactly the sort keys.
 *
 *   (SORT-1) If the input is already ordered by the first keys (sql/plan/presorted.c), the sort
 *       stops reading when it has enough rows and these keys change.
 *   (SORT-2) If it is ordered by all keys, the sort passes its rows on and stores none.
 */
#include "sql/exec/sorter.h"

enum sort_step { SORT_UNREAD, SORT_PASSING, SORT_READ };

struct sort_stage {
    struct stage stage;
    enum sort_step step;
    struct sorter *sorter;
    struct value *values; /* the current row: its sort keys, then its slots */
    uint64_t keep;        /* LIMIT plus OFFSET, or UINT64_MAX */
    uint64_t row_count;   /* the rows that the input has returned */
    struct run_keys last; /* the presorted keys of row number `keep` (SORT-1) */
};

/* Returns whether the row in self->values and all later ones sort after the rows to keep. */
static bool is_after_limit(struct sort_stage *self, struct execution *execution,
                           uint32_t presorted_count) {
    const struct bound_order *order = self->stage.node->sort.order;
    if (self->row_count == self->keep)
        run_keys_set(&self->last, execution, self->values, presorted_count);
    if (self->row_count <= self->keep) return false;
    for (uint32_t i = 0; i < presorted_count; i++)
        if (self->keep == 0 || value_compare_total(&self->values[i], &self->last.values[i],
                                                   order[i].expr->type.collation) != 0)
            return true;
    return false;
}

/* Adds the input's current row. Returns STATUS_END if no further row is needed (SORT-1). */
static enum status sort_add(struct sort_stage *self, struct execution *execution,
                            uint32_t presorted_count) {
    const struct plan_node *node = self->stage.node;
    uint32_t key_count = node->sort.order_count;
    for (uint32_t i = 0; i < key_count; i++) {
        enum status status = expr_eval(node->sort.order[i].expr, execution->eval, &self->values[i]);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < node->slot_count; i++) {
        self->values[key_count + i] = execution->slots[node->slots[i]];
    }
    self->row_count++;
    if (presorted_count > 0 && is_after_limit(self, execution, presorted_count)) return STATUS_END;
    return sorter_add(self->sorter, self->values);
}

/* Evaluates LIMIT plus OFFSET. The result is UINT64_MAX if there is no limit. */
static enum status rows_wanted(const struct plan_node *node, struct execution *execution,
                               uint64_t *keep_out) {
    uint64_t limit, offset;
    enum status status = exec_count(execution, node->sort.limit, UINT64_MAX, &limit);
    if (status == STATUS_OK) status = exec_count(execution, node->sort.offset, 0, &offset);
    if (status != STATUS_OK) return status;
    *keep_out = limit > UINT64_MAX - offset ? UINT64_MAX : limit + offset;
    return STATUS_OK;
}

static void sorter_begin(struct sort_stage *self, struct execution *execution, uint64_t keep) {
    const struct plan_node *node = self->stage.node;
    if (self->sorter != NULL) {
        sorter_reset(self->sorter, keep);
        return;
    }
    uint32_t count = node->sort.order_count;
    struct sort_key *keys = arena_array(execution->arena, struct sort_key, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const struct bound_order *order = &node->sort.order[i];
        keys[i] = (struct sort_key){order->expr->type.collation, order->is_descending};
    }
    struct sorter_spec spec = {keys, count, count + node->slot_count, keep,
                               node->sort.is_distinct ? SORTER_FIRST : SORTER_ALL};
    self->values = arena_array(execution->arena, struct value, spec.value_count + 1);
    self->sorter = sorter_open(execution, &spec);
}

/* Updates the status counters. As in MySQL, a sort counts as Sort_range or Sort_scan according to
 * how the tables are read. */
static void sort_count(struct execution *execution, uint64_t rows) {
    struct exec_counts *counts = execution->context->counts;
    const struct plan_reads *reads = &execution->context->plan->reads;
    if (counts == NULL) return;
    counts->sort_rows += rows;
    if (reads->ranges > 0 && reads->scans == 0)
        counts->sort_ranges++;
    else
        counts->sort_scans++;
}

/* Sorts the input. `status` is that of its first step. */
static enum status sort_read(struct sort_stage *self, struct execution *execution,
                             enum status status, uint32_t presorted_count) {
    sorter_begin(self, execution, self->keep);
    while (status == STATUS_OK) {
        status = sort_add(self, execution, presorted_count);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) break;
        exec_free_temporaries(execution);
        status = stage_step(self->stage.input, execution);
    }
    if (status != STATUS_END) return status;
    self->step = SORT_READ;
    sort_count(execution, self->row_count);
    return sorter_finish(self->sorter);
}

/* Reads the first row, which shows whether the input is presorted, and sorts the input if needed.
 */
static enum status sort_start(struct sort_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    enum status status = rows_wanted(node, execution, &self->keep);
    if (status != STATUS_OK) return status;
    uint32_t presorted_count = node->sort.presorted_count;
    if (presorted_count > 0) exec_expect_rows(self->stage.input, self->keep);
    self->row_count = 0;
    status = stage_step(self->stage.input, execution);
    if (status == STATUS_OK && presorted_count > 0 && !exec_is_presorted(execution, node->input))
        presorted_count = 0;
    if (presorted_count == 0 || presorted_count < node->sort.order_count)
        return sort_read(self, execution, status, presorted_count);
    self->step = SORT_PASSING;
    self->row_count = 1;
    return status == STATUS_OK && self->keep == 0 ? STATUS_END : status;
}

static enum status sort_next(struct stage *stage, struct execution *execution) {
    struct sort_stage *self = (struct sort_stage *)stage;
    const struct plan_node *node = stage->node;
    if (self->step == SORT_PASSING)
        return self->row_count++ < self->keep ? stage_step(stage->input, execution) : STATUS_END;
    enum status status = self->step == SORT_UNREAD ? sort_start(self, execution) : STATUS_OK;
    if (status != STATUS_OK || self->step == SORT_PASSING) return status;
    const struct value *values;
    status = sorter_next(self->sorter, &values);
    for (uint32_t i = 0; status == STATUS_OK && i < node->slot_count; i++) {
        execution->slots[node->slots[i]] = values[node->sort.order_count + i];
    }
    return status;
}

static void sort_rewind(struct stage *stage, struct execution *execution) {
    struct sort_stage *self = (struct sort_stage *)stage;
    self->step = SORT_UNREAD;
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_sort_open(struct execution *execution, const struct plan_node *node) {
    (void)node;
    struct sort_stage *self = arena_new(execution->arena, struct sort_stage);
    self->stage.next = sort_next;
    self->stage.rewind = sort_rewind;
    return &self->stage;
}
