/* exec/scan.c: the scan operator, which reads the rows of a base table into the slots.
 *
 *   positions (access_positions) --> scan_open --> scan_next: batch
 *             --> output columns --> slots --> filter
 *
 * The positions are the keys or key ranges to read, and the slots are the array of values in which
 * operators pass rows. The shards have already applied the scan's pushed-down filter and
 * projection. This operator evaluates the remaining conditions. If no key can match, it sends no
 * request.
 */
#include "sql/exec/execution.h"

#include "row/format/stub.h"
#include "row/program/bloom_filter.h"
#include "row/text/collation.h"
#include "sql/plan/cost.h"

struct scan_stage {
    struct stage stage;
    struct scan *scan;
    struct scan_batch batch;
    /* Holds the data of one pass over the table. Until the first rewind it is the execution's
     * arena. */
    struct arena *arena;
    uint32_t at;            /* next row of the batch */
    uint64_t fetched_count; /* the rows of all batches since the last rewind */
    struct scan_source source;
    bool is_open, is_done, has_paused;
};

/* Evaluates and encodes the parameters of the program that is pushed down to the shards. Returns
 * STATUS_UNSUPPORTED if they exceed `bytes_max`. */
static enum status parameters_append(struct execution *execution, struct expr **exprs,
                                     uint32_t count, size_t bytes_max, struct buffer *encoded) {
    for (uint32_t i = 0; i < count; i++) {
        struct value value;
        enum status status = expr_eval(exprs[i], execution->eval, &value);
        if (status != STATUS_OK) return status;
        size_t size = value.kind == VALUE_STRING || value.kind == VALUE_JSON ? value.size : 0;
        if (encoded->size + size > bytes_max) return STATUS_UNSUPPORTED;
        if (size > MIB && !arena_has_room(encoded->arena, encoded->size + size))
            return exec_report_failure(execution, STATUS_FULL);
        value_encode_yielding(&value, execution->context->waiter, encoded);
    }
    return STATUS_OK;
}

enum status exec_parameters(struct execution *execution, struct expr **exprs, uint32_t count,
                            struct slice *out) {
    struct buffer encoded = buffer_of(execution->arena);
    enum status status = parameters_append(execution, exprs, count, STUB_ROW_BYTES_MAX, &encoded);
    *out = buffer_slice(&encoded);
    return status;
}

enum status exec_top_parameter(struct execution *execution, const struct plan_scan *scan,
                               struct buffer *encoded) {
    uint64_t limit, offset;
    enum status status = exec_count(execution, scan->top_limit, UINT64_MAX, &limit);
    if (status == STATUS_OK) status = exec_count(execution, scan->top_offset, 0, &offset);
    if (status != STATUS_OK) return status;
    struct value count = value_of_uint(limit > UINT64_MAX - offset ? UINT64_MAX : limit + offset);
    value_encode(&count, encoded);
    return STATUS_OK;
}

/* Computes the row limit that is sent to the shards, usually LIMIT plus OFFSET. 0 means no limit.
 */
static enum status pushed_limit(struct execution *execution, const struct plan_scan *scan,
                                uint32_t *limit_out) {
    uint64_t limit, offset;
    *limit_out = 0;
    if (scan->limit == NULL) return STATUS_OK;
    enum status status = exec_count(execution, scan->limit, UINT64_MAX, &limit);
    if (status == STATUS_OK) status = exec_count(execution, scan->offset_in_limit, 0, &offset);
    if (status != STATUS_OK) return status;
    if (limit < UINT32_MAX && offset < UINT32_MAX - limit) *limit_out = (uint32_t)(limit + offset);
    return STATUS_OK;
}

static uint8_t scan_flags(const struct plan_scan *plan) {
    return (plan->is_descending ? READ_DESCENDING : 0) |
           (plan->is_one_enough ? READ_ONE_OF_EACH : 0);
}

static enum scan_counting scan_counting_of(const struct plan_scan *plan) {
    const bool is_table_scan = plan->path->kind == ACCESS_FULL && plan->path->index == 0 &&
                               plan->order != SCAN_INDEX_ORDER;
    return is_table_scan ? SCAN_COUNTS_FOR_TABLE : SCAN_COUNTS_FOR_INDEX;
}

void exec_count_read(struct execution *execution, const struct access_path *path,
                     uint32_t position_count) {
    struct exec_counts *counts = execution->context->counts;
    if (counts == NULL) return;
    counts->keys_read += position_count;
    counts->whole_reads += path->kind == ACCESS_FULL;
}

static bool writes_nothing(const struct execution *execution) {
    const struct plan *plan = execution->context->plan;
    return plan->kind == BOUND_QUERY && !plan->bound->has_routine;
}

bool exec_may_read_ahead(const struct execution *execution, const struct plan_node *node,
                         const struct bound_table *table) {
    return !node->may_stop_early && table->lock_mode == LOCK_NONE && writes_nothing(execution) &&
           !txn_reads_lock(execution->context->txn);
}

/* Returns whether InnoDB would read the scan's table semi-consistently, that is, skip a locked row
 * whose last committed version does not match. It does so for a table in the FROM of an UPDATE
 * whose rows need no sorting. */
static bool is_updated(const struct execution *execution, const struct plan_scan *scan) {
    const struct plan_modify *modify = execution->context->plan->modify;
    if (modify == NULL || modify->bound->is_delete) return false;
    const struct bound_select *source = modify->bound->source;
    for (uint32_t i = 0; i < source->table_count; i++)
        if (source->tables[i] == scan->bound)
            return modify->bound->order_count == 0 || scan->order == SCAN_INDEX_ORDER;
    return false;
}

size_t exec_limit_bloom_filters(struct execution *execution, const struct plan_scan *plan,
                                size_t bytes_max) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < plan->bloom_filter_count; i++) {
        struct value *filter = &execution->slots[plan->bloom_filters[i].bloom_filter->slot];
        if (filter->size > BLOOM_FILTER_BYTES_SMALL && bytes + filter->size > bytes_max)
            *filter = value_of_binary(SLICE_EMPTY);
        bytes += filter->size;
    }
    return bytes;
}

/* Returns whether the scan's requests should last many steps (T13). */
static bool scan_is_long(const struct plan_scan *plan, const struct scan_spec *spec) {
    /* A few keys need only one step, which is cheaper without the state of a long read. */
    if (plan->path->kind == ACCESS_POINT && spec->join == NULL &&
        (spec->index != 0 || spec->position_count <= STEP_ROWS_MAX))
        return false;
    return plan->has_long_reads && (spec->reads_ahead || spec->is_collected);
}

enum status exec_scan_spec(struct execution *execution, const struct plan_scan *plan,
                           const struct scan_run *run, struct scan_spec *spec_out) {
    struct buffer parameters = buffer_of(run->arena);
    struct scan_spec spec = {.table = plan->bound->base,
                             .index = plan->path->index,
                             .position_kind = run->positions->kind,
                             .positions = run->positions->packed,
                             .position_count = run->positions->count,
                             .prefix_parts = run->prefix_parts,
                             .suffixes = run->suffixes,
                             .program = plan->program,
                             .lock_mode = plan->bound->lock_mode,
                             .wait_policy = plan->bound->wait_policy,
                             .locks_ranges = 1,
                             .sees_statement = plan->bound->sees_statement,
                             .gives_one_row_per_key = 1,
                             .reads_ahead = run->reads_ahead,
                             .first_rows = run->first_rows,
                             .locks_on_demand = run->locks_on_demand,
                             .rejects_rows = plan->filter_count > 0 || run->rejects_rows,
                             .is_for_update_statement =
                                 run->takes_previews && is_updated(execution, plan),
                             .is_collected = plan->is_grouped || plan->is_top || run->join != NULL,
                             .join = run->join,
                             .flags = scan_flags(plan),
                             .counting = scan_counting_of(plan),
                             .order = plan->path->array != NULL ? SCAN_ANY_ORDER : run->order,
                             .extent = SCAN_PART};
    spec.has_long_reads = scan_is_long(plan, &spec);
    spec.may_prefetch = spec.first_rows > 0 && writes_nothing(execution);
    spec.has_large_replies = spec.has_long_reads && plan->has_large_replies;
    exec_limit_bloom_filters(execution, plan, spec.has_long_reads ? SCAN_BLOOM_BYTES_MAX : 0);
    if (plan->is_whole_statement && execution->context->statement_extent && run->join == NULL) {
        spec.extent = SCAN_WHOLE_STATEMENT;
    }
    enum status status = parameters_append(execution, plan->parameters, plan->parameter_count,
                                           SIZE_MAX, &parameters);
    if (status == STATUS_OK)
        status =
            exec_partitions(execution, plan->bound, plan->partitions, run->arena, &spec.partitions);
    if (status == STATUS_OK && plan->is_top)
        status = exec_top_parameter(execution, plan, &parameters);
    spec.parameters = buffer_slice(&parameters);
    if (status == STATUS_OK) status = pushed_limit(execution, plan, &spec.row_limit);
    /* The rows that each shard returns beyond the LIMIT would cost more than a further request. */
    if (spec.first_rows == 0 && plan->path->cold_row_cost > COST_COLD_READ / 4)
        spec.first_rows = spec.row_limit;
    *spec_out = spec;
    return status;
}

enum status exec_scan_start(struct execution *execution, const struct plan_scan *plan,
                            const struct scan_run *run, struct scan **scan_out) {
    struct scan_spec spec;
    enum status status = exec_scan_spec(execution, plan, run, &spec);
    if (status != STATUS_OK) return status;
    exec_count_read(execution, plan->path, spec.position_count);
    if (execution->bundle_plan != NULL) status = exec_bundle_serve(execution, plan, &spec);
    if (status == STATUS_OK)
        status = scan_open(execution->context->txn, &spec, run->arena, scan_out);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    if (execution->bundle == NULL || (status = exec_bundle_check(execution)) == STATUS_OK)
        return status;
    scan_close(*scan_out);
    *scan_out = NULL;
    return status;
}

/* Takes the scan's rows from a prefetched batch, if exec/gather.c has one. Returns false if the
 * scan must send its own request. */
static bool scan_is_gathered(struct scan_stage *self, const struct execution *execution) {
    const struct scan_batch *gathered =
        execution->gathered != NULL ? execution->gathered[self->stage.node->number] : NULL;
    if (gathered == NULL) return false;
    self->batch = *gathered;
    self->is_done = true;
    return true;
}

/* Returns the order in which to read. MySQL merges the partitions of an index that an UPDATE or
 * DELETE searches, but a query reads them one after the other. */
static enum scan_order scan_order_of(const struct execution *execution,
                                     const struct plan_scan *plan) {
    bool merges = plan->order == SCAN_USUAL_ORDER && plan->bound->base->partitions != NULL &&
                  execution->context->plan->kind == BOUND_MODIFY && plan->path->kind != ACCESS_FULL;
    return merges ? SCAN_INDEX_ORDER : plan->order;
}

/* Takes over the scan that exec_start_early has opened for this operator, if there is one. */
static bool scan_is_early(struct scan_stage *self, const struct execution *execution) {
    struct early_scan *early = execution->context->early_scan;
    if (early == NULL || early->scan == NULL || early->node != self->stage.node) return false;
    self->scan = early->scan;
    self->is_open = true;
    early->scan = NULL;
    return true;
}

/* Returns the rows that a streamed scan requests first, or 0 for any other scan. */
static uint32_t first_rows(const struct scan_stage *self) {
    const bool is_known = self->stage.node->scan->is_streamed && self->stage.expected_rows > 0;
    return is_known ? self->stage.expected_rows + EXPECTED_ROWS_MORE : 0;
}

/* Returns how many rows a locking scan should lock next, or 0 for all. */
static uint32_t rows_to_lock(const struct scan_stage *self) {
    const uint64_t first = first_rows(self), fetched = self->fetched_count;
    if (first == 0) return self->stage.demand;
    const uint64_t count = fetched < first ? first - fetched : fetched * (EXPECTED_GROWTH - 1);
    return (uint32_t)MIN(count, (uint64_t)UINT32_MAX);
}

static enum status scan_start(struct scan_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->scan;
    if (scan_is_gathered(self, execution) || scan_is_early(self, execution)) return STATUS_OK;
    struct access_list list;
    struct access_positions positions;
    struct scan_run run = {.positions = &positions,
                           .order = scan_order_of(execution, plan),
                           .arena = self->arena,
                           .reads_ahead =
                               exec_may_read_ahead(execution, self->stage.node, plan->bound),
                           .first_rows = first_rows(self),
                           .locks_on_demand = rows_to_lock(self) != 0 && plan->limit == NULL,
                           .rejects_rows = self->stage.source != NULL || self->stage.takes_previews,
                           .takes_previews = true};
    enum status status = plan->path->skips
                             ? exec_skip_find(execution, plan, &run, &list)
                             : access_search(plan->path, execution->eval, self->arena, &list);
    if (status != STATUS_OK) return status;
    if (plan->is_descending) access_reverse(&list);
    access_pack(&list, self->arena, &positions);
    self->is_done = positions.count == 0;
    if (self->is_done) return STATUS_OK;
    if (access_is_large(plan->path) && !self->stage.node->may_stop_early && plan->limit == NULL &&
        self->stage.demand == 0)
        waiter_make_long(execution->context->waiter);
    status = exec_scan_start(execution, plan, &run, &self->scan);
    self->is_open = status == STATUS_OK;
    return status;
}

static enum status scan_fetch(struct scan_stage *self, struct execution *execution) {
    if (rows_to_lock(self) != 0) scan_set_demand(self->scan, rows_to_lock(self));
    enum status status;
    /* A scan that finds no rows must not escape the plan's budget. */
    while ((status = scan_poll(self->scan, &self->batch)) == STATUS_OK) {
        self->at = 0;
        self->fetched_count += self->batch.count;
        if (self->arena == execution->arena) /* The scan has not been rewound. */
            exec_observe(execution, self->stage.node->scan, 0, self->batch.count);
        status = exec_check_budget(execution);
        if (status != STATUS_OK || self->batch.count > 0) return status;
    }
    self->is_done = true;
    self->batch.count = 0;
    return status == STATUS_END ? STATUS_END : exec_report_failure(execution, status);
}

enum status exec_load_row(struct execution *execution, const struct plan_scan *plan,
                          struct slice row, bool *passes_out) {
    row_scatter(plan->output, row, plan->output_slots, execution->eval->arena, execution->slots);
    if (plan->row_slot != UINT32_MAX) {
        execution->slots[plan->row_slot] = value_of_binary(row);
    }
    *passes_out = false;
    if (plan->bound->virtuals != NULL) {
        enum status status = exec_virtuals_slots(execution, plan);
        if (status != STATUS_OK) return status;
    }
    /* The shards have usually applied all conditions, so this saves a call for each row. */
    *passes_out = plan->filter_count == 0 && !arena_over_budget(execution->eval->arena);
    if (*passes_out) return STATUS_OK;
    return exec_conditions(execution, plan->filter, plan->filter_count, passes_out);
}

/* Returns whether the consumer should first try the rows that it has. With a small LIMIT and a rare
 * filter, the spare rows of its first batch would cost many times the wanted ones. */
static bool scan_pauses(struct scan_stage *self) {
    if (self->stage.pause != PAUSE_ALLOWED || self->has_paused || first_rows(self) == 0 ||
        self->stage.expected_rows > EXPECTED_ROWS_MORE)
        return false;
    self->has_paused = true;
    self->stage.pause = PAUSE_TAKEN;
    return true;
}

static enum status scan_stage_next(struct stage *stage, struct execution *execution) {
    struct scan_stage *self = (struct scan_stage *)stage;
    const struct plan_scan *plan = stage->node->scan;
    for (;;) {
        enum status status = STATUS_OK;
        if (!self->is_open && !self->is_done) status = scan_start(self, execution);
        if (status != STATUS_OK) return status;
        if (self->is_done && self->at >= self->batch.count) return STATUS_END;
        if (self->at >= self->batch.count) {
            if (scan_pauses(self)) return STATUS_END;
            status = scan_fetch(self, execution);
            if (status != STATUS_OK) return status;
        }
        const struct scan_row *row = &self->batch.rows[self->at++];
        bool passes;
        status = exec_load_row(execution, plan, row->bytes, &passes);
        bool is_preview = self->batch.ends_with_preview && self->at == self->batch.count;
        stage->is_preview = is_preview && passes && stage->takes_previews;
        if (stage->source != NULL)
            self->source = (struct scan_source){self->is_open ? self->scan : NULL, *row};
        if (status != STATUS_OK || (passes && !is_preview) || stage->is_preview) return status;
        if (!passes && self->is_open) scan_reject(self->scan, row);
        exec_free_temporaries(execution);
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
}

static void scan_stage_close(struct stage *stage, struct execution *execution) {
    (void)execution;
    struct scan_stage *self = (struct scan_stage *)stage;
    if (self->is_open) scan_close(self->scan);
    self->is_open = false;
}

static void scan_stage_rewind(struct stage *stage, struct execution *execution) {
    struct scan_stage *self = (struct scan_stage *)stage;
    scan_stage_close(stage, execution);
    if (self->arena == execution->arena)
        self->arena = exec_arena_open(execution);
    else
        arena_reset(self->arena);
    self->is_done = self->has_paused = false;
    self->at = self->batch.count = 0;
    self->fetched_count = 0;
}

void exec_scan_track_source(struct stage *stage) {
    stage->source = &((struct scan_stage *)stage)->source;
}

struct stage *exec_scan_open(struct execution *execution, const struct plan_node *node) {
    /* A stored function's query may lock for its caller. A loose scan would ignore the demand. */
    const bool locks_on_demand = node->scan->is_streamed && exec_locks_rows(execution);
    if (node->scan->loose != NULL && !locks_on_demand) return exec_loose_scan_open(execution, node);
    struct scan_stage *self = arena_new(execution->arena, struct scan_stage);
    self->stage.next = scan_stage_next;
    self->stage.rewind = scan_stage_rewind;
    self->stage.close = scan_stage_close;
    self->arena = execution->arena;
    return &self->stage;
}

/* ---- early scans ---- */

/* Returns whether the operator pulls rows from its input before it computes anything that the input
 * may read. */
static bool begins_with_input(const struct plan_node *node) {
    switch ((int)node->kind) {
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_GROUP:
    case PLAN_DISTINCT:
    case PLAN_LIMIT:
    case PLAN_WINDOW:
    case PLAN_LOOKUP:
    case PLAN_SORT: return node->gate.count == 0;
    case PLAN_APPLY: return node->gate.count == 0 && !node->apply.is_first;
    }
    return false;
}

/* Returns the scan with which the query begins, if it depends on no other operator, or NULL. */
static const struct plan_node *first_scan(const struct plan *plan) {
    const struct plan_node *node = plan->query->root;
    while (begins_with_input(node)) node = node->input;
    if (node->kind != PLAN_SCAN || node->gate.count > 0 || plan->bound->match_count > 0)
        return NULL;
    const struct plan_scan *scan = node->scan;
    bool is_plain = scan->loose == NULL && !scan->is_streamed && !scan->path->skips &&
                    scan->bloom_filter_count == 0;
    return is_plain ? node : NULL;
}

void exec_start_early(struct exec_context *context, struct early_scan *early_out) {
    *early_out = (struct early_scan){.node = first_scan(context->plan)};
    if (early_out->node == NULL) return;
    struct exec_counts *counts = context->counts;
    struct execution execution;
    context->counts = NULL; /* The execution itself counts the plan's kinds of reads. */
    enum status status = execution_open(&execution, context);
    context->counts = counts;
    struct scan_stage self = {.stage.node = early_out->node, .arena = context->arena};
    if (status == STATUS_OK) status = scan_start(&self, &execution);
    if (status == STATUS_OK && self.is_open && context->eval->diagnostics->warning_count == 0)
        early_out->scan = self.scan;
    else
        scan_stage_close(&self.stage, &execution);
    execution_close(&execution);
}
