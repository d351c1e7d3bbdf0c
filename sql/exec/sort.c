/* exec/sort.c: the SORT operator, for ORDER BY.
 *
 * SORT passes each input row to a sorter (exec/sorter.c), as its sort keys followed by the node's
 * slots. With a limit, the sorter keeps only the first LIMIT plus OFFSET rows. The sorter also
 * performs a DISTINCT whose columns are exactly the sort keys.
 *
 *   (SORT-1) If the input is a join that begins with a scan in the sort's order, the scan's first
 *       rows produce the first rows of the result. So the sort limits that scan to a few rows, and
 *       runs the input again with eight times as many while too few rows come out. Each run is a
 *       "trial". The failed trials together cost a seventh of the last one.
 *   (SORT-2) If the rows are grouped below the sort, or the scan is ordered by only the first keys,
 *       a trial may end in the middle of the rows that are equal in those keys. So the rows with
 *       the last value of those keys do not count (plan/rewrite/first_groups.c).
 */
#include "sql/exec/sorter.h"

/* A sort with LIMIT may limit the ordered scan below it, and retry with more rows if too few come
 * out. The first try reads this many rows beyond the LIMIT. */
#define TRIAL_ROWS_MORE 16
#define TRIAL_GROWTH    8

struct sort_stage {
    struct stage stage;
    struct sorter *sorter;
    struct value *values; /* the current row: its sort keys, then its slots */
    /* The leading sort keys of the row that sorts last so far. A limited scan may have ended in the
     * middle of the rows with these keys, so they do not count towards the LIMIT (SORT-2). */
    struct value *last;
    struct arena *last_arena;
    uint64_t last_count; /* the number of rows whose leading keys equal `last` */
    bool is_read;
};

/* Updates `last`, the greatest leading sort keys so far, and `last_count`, the number of rows that
 * have them, for the row in self->values. Those rows may be incomplete if the scan below was
 * limited (SORT-2). */
static void last_keys_note(struct sort_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    const uint32_t count = node->sort.trial_key_count;
    int order = self->last_count == 0;
    for (uint32_t i = 0; i < count && order == 0; i++) {
        const struct bound_order *key = &node->sort.order[i];
        order = value_compare_total(&self->values[i], &self->last[i], key->expr->type.collation);
        if (key->is_descending) order = -order;
    }
    self->last_count += order == 0;
    if (order <= 0) return;
    if (self->last_arena == NULL) self->last_arena = exec_arena_open(execution);
    arena_reset(self->last_arena);
    self->last = arena_array(self->last_arena, struct value, count);
    for (uint32_t i = 0; i < count; i++)
        self->last[i] = value_copy(&self->values[i], self->last_arena);
    self->last_count = 1;
}

static enum status sort_add(struct sort_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    uint32_t key_count = node->sort.order_count;
    for (uint32_t i = 0; i < key_count; i++) {
        enum status status = expr_eval(node->sort.order[i].expr, execution->eval, &self->values[i]);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < node->slot_count; i++) {
        self->values[key_count + i] = execution->slots[node->slots[i]];
    }
    if (node->sort.trial_key_count > 0) last_keys_note(self, execution);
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

static enum status sort_add_all(struct sort_stage *self, struct execution *execution,
                                uint64_t *count_out) {
    enum status status;
    for (*count_out = 0; (status = stage_step(self->stage.input, execution)) == STATUS_OK;
         ++*count_out) {
        status = sort_add(self, execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        exec_free_temporaries(execution);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Reads the input of a sort with LIMIT whose first scan is already in the sort's order. It limits
 * that scan, and runs the input again with a higher limit until at least `keep` rows are certain to
 * be the first of the result, or the scan has ended (SORT-1). */
static enum status sort_add_on_trial(struct sort_stage *self, struct execution *execution,
                                     uint64_t keep, uint64_t *count_out) {
    struct value *scan_limit = &execution->slots[self->stage.node->sort.trial->slot];
    for (uint64_t count = MIN(keep, (uint64_t)UINT32_MAX) + TRIAL_ROWS_MORE;;
         count *= TRIAL_GROWTH) {
        *scan_limit = count < UINT32_MAX ? value_of_uint(count) : value_null();
        self->last_count = 0;
        enum status status = sort_add_all(self, execution, count_out);
        if (status != STATUS_OK || value_is_null(scan_limit)) return status;
        if (*count_out - self->last_count >= keep) return STATUS_OK;
        sorter_reset(self->sorter, keep);
        self->stage.input->rewind(self->stage.input, execution);
    }
}

static enum status sort_read(struct sort_stage *self, struct execution *execution) {
    uint64_t keep, rows;
    enum status status = rows_wanted(self->stage.node, execution, &keep);
    if (status != STATUS_OK) return status;
    sorter_begin(self, execution, keep);
    status = self->stage.node->sort.trial != NULL ? sort_add_on_trial(self, execution, keep, &rows)
                                                  : sort_add_all(self, execution, &rows);
    if (status != STATUS_OK) return status;
    self->is_read = true;
    sort_count(execution, rows);
    return sorter_finish(self->sorter);
}

static enum status sort_next(struct stage *stage, struct execution *execution) {
    struct sort_stage *self = (struct sort_stage *)stage;
    const struct plan_node *node = stage->node;
    enum status status = self->is_read ? STATUS_OK : sort_read(self, execution);
    const struct value *values;
    if (status == STATUS_OK) status = sorter_next(self->sorter, &values);
    for (uint32_t i = 0; status == STATUS_OK && i < node->slot_count; i++) {
        execution->slots[node->slots[i]] = values[node->sort.order_count + i];
    }
    return status;
}

static void sort_rewind(struct stage *stage, struct execution *execution) {
    struct sort_stage *self = (struct sort_stage *)stage;
    self->is_read = false;
    stage->input->rewind(stage->input, execution);
}

static enum status presorted_next(struct stage *stage, struct execution *execution) {
    return stage_step(stage->input, execution);
}

struct stage *exec_sort_open(struct execution *execution, const struct plan_node *node) {
    const bool is_presorted = node->sort.is_presorted && !txn_reads_lock(execution->context->txn);
    struct sort_stage *self = arena_new(execution->arena, struct sort_stage);
    self->stage.next = is_presorted ? presorted_next : sort_next;
    self->stage.rewind = sort_rewind;
    return &self->stage;
}
