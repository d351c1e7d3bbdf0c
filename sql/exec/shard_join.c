/* exec/shard_join.c: runs a chain of joins in the shards, and joins the rows that they return
 * unjoined.
 *
 *     scan with joins --> partial aggregates, or first rows ------------------> consumer
 *                     \-> unjoined rows --> stored --> the chain's operators --/
 *
 * The chain's operators stay in the plan as this operator's input (sql/plan/shard_join.c). They
 * run at most once, after the scan, and read the stored rows in place of their own scan. If an
 * execution cannot push the joins down, the operator only passes their rows on.
 *
 * A scan that looks up the keys of a broadcast join has several passes (sql/exec/broadcast.h). A
 * pass whose tables cannot be sent returns all its rows unjoined.
 */
#include "sql/plan/shard_join.h"
#include "cluster/join.h"
#include "sql/exec/broadcast.h"
#include "sql/exec/spill.h"

/* Longer parameters would make each request expensive. */
#define PARAMETER_BYTES_MAX (64 * KIB)

enum shard_join_state {
    SHARD_JOIN_NEW,
    SHARD_JOIN_SCANNING,
    SHARD_JOIN_PASSING, /* It returns the rows of the chain's operators. */
    SHARD_JOIN_DONE,
};

/* The outer rows that the shards have not joined. They stand in for the chain's scan. */
struct unjoined_stage {
    struct stage stage;
    struct arena *arena;
    struct row_store rows;
    uint64_t at;
    struct spill *spill; /* The rows that exceed memory, or NULL. */
    struct spill_reader reader;
};

struct shard_join_stage {
    struct stage stage;
    enum shard_join_state state;
    struct arena *arena; /* It holds `broadcast`. */
    struct broadcast broadcast;
    struct arena *pass_arena; /* It holds the scan, and the table that only this pass sends. */
    struct scan *scan;        /* NULL unless it is open. */
    struct scan_batch batch;
    uint32_t at;
    struct unjoined_stage unjoined;
};

/* ---- unjoined rows ---- */

static enum status unjoined_add(struct unjoined_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    if (self->spill == NULL && !exec_is_full(execution, self->arena)) {
        row_store_add(&self->rows, execution->slots, execution->context->waiter);
        return STATUS_OK;
    }
    if (self->spill == NULL) {
        const enum status status = spill_open(execution, self->arena, &self->spill);
        if (status != STATUS_OK) return status;
    }
    struct arena *scratch = execution->eval->arena;
    struct value *values = arena_array(scratch, struct value, node->slot_count + 1);
    for (uint32_t i = 0; i < node->slot_count; i++) values[i] = execution->slots[node->slots[i]];
    return spill_add(execution, self->spill,
                     row_pack(execution, scratch, values, node->slot_count, 0));
}

static enum status unjoined_next(struct stage *stage, struct execution *execution) {
    struct unjoined_stage *self = (struct unjoined_stage *)stage;
    if (self->at < self->rows.count) {
        row_store_load(&self->rows, self->at++, execution->slots);
        return STATUS_OK;
    }
    struct packed_row *row;
    const enum status status =
        self->spill == NULL ? STATUS_END : spill_read(execution, &self->reader, &row);
    for (uint32_t i = 0; status == STATUS_OK && i < stage->node->slot_count; i++)
        execution->slots[stage->node->slots[i]] = row->values[i];
    return status;
}

static void unjoined_clear(struct unjoined_stage *self, struct execution *execution) {
    if (self->spill != NULL) spill_close(execution, self->spill);
    self->spill = NULL;
    self->at = 0;
    arena_reset(self->arena);
    row_store_open(&self->rows, self->arena, self->stage.node->slots, self->stage.node->slot_count);
}

/* ---- starting the scan ---- */

/* Makes the lowest join of the chain read from `input`. */
static void chain_set_input(const struct shard_join_stage *self, const struct execution *execution,
                            struct stage *input) {
    const struct plan_node *lowest = self->stage.node->shard_join->steps[0].node;
    execution->stages[lowest->number]->input = input;
}

/* Encodes the parameters. Returns false if one of them warns or fails, because the operators might
 * evaluate it more often than once, or never. */
static bool parameters_encode(const struct plan_scan *joined, struct execution *execution,
                              struct buffer *out) {
    struct diagnostics discarded;
    struct eval_context eval = *execution->eval;
    const size_t bytes_max =
        PARAMETER_BYTES_MAX +
        exec_limit_bloom_filters(execution, joined,
                                 joined->has_long_reads ? SCAN_BLOOM_BYTES_MAX : 0);
    diagnostics_open(&discarded, out->arena, 0);
    eval.diagnostics = &discarded;
    for (uint32_t i = 0; i < joined->parameter_count; i++) {
        struct value value = value_null();
        const struct expr *expr = joined->parameters[i];
        if (!expr_is_joined_parameter(expr) && expr_eval(expr, &eval, &value) != STATUS_OK)
            return false;
        if (value_holds_bytes(&value) && out->size + value.size > bytes_max) return false;
        value_encode(&value, out);
    }
    return discarded.warning_count == 0 && discarded.error.number == 0;
}

enum status exec_joins_encode(const struct plan_shard_join *plan, struct execution *execution,
                              const struct slice *tables, struct arena *arena,
                              struct scan_join *out) {
    struct buffer joins = buffer_of(arena), parameters = buffer_of(arena);
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_shard_step *step = &plan->steps[i];
        struct pushed_join join = step->join;
        out->tables[out->table_count++] = step->inner;
        if (tables != NULL) join.hash_table = tables[i];
        const enum status status =
            step->inner.table == NULL
                ? STATUS_OK
                : txn_name_join_index(execution->context->txn, &step->inner, &join.index);
        /* The table is newer than the snapshot, which is an error only if a join reads it. */
        if (status == STATUS_OLD_SNAPSHOT) return STATUS_UNSUPPORTED;
        if (status != STATUS_OK) return exec_report_failure(execution, status);
        pushed_join_encode(&join, &joins);
    }
    if (!parameters_encode(&plan->joined, execution, &parameters)) return STATUS_UNSUPPORTED;
    const enum status status =
        plan->joined.is_top ? exec_top_parameter(execution, &plan->joined, &parameters) : STATUS_OK;
    out->program = plan->joined.program;
    out->parameters = buffer_slice(&parameters);
    out->joins = buffer_slice(&joins);
    return status;
}

bool exec_pushes_joins(const struct execution *execution, const struct plan_shard_join *plan) {
    const struct plan_scan *outer = plan->outer->scan;
    if (!plan->shows_order) return true;
    const double shard_count = cluster_shard_count(execution->context->cluster, outer->bound->base);
    return outer->path->rows > SHARD_JOIN_ORDERED_ROWS_MAX * shard_count;
}

/* Returns the scan whose rows the shards join. */
static const struct plan_scan *outer_scan(const struct shard_join_stage *self) {
    const struct plan_shard_join *plan = self->stage.node->shard_join;
    return self->broadcast.is_probed ? &plan->probe->scan : plan->outer->scan;
}

static enum status scan_start(struct shard_join_stage *self, struct execution *execution,
                              const struct access_positions *positions,
                              const struct scan_join *join) {
    const struct scan_run run = {.positions = positions,
                                 .order = SCAN_ANY_ORDER,
                                 .arena = self->pass_arena,
                                 .reads_ahead = true,
                                 .join = join};
    const enum status status = exec_scan_start(execution, outer_scan(self), &run, &self->scan);
    if (status == STATUS_OK)
        self->state = SHARD_JOIN_SCANNING;
    else
        self->scan = NULL;
    return status;
}

/* Starts the scan for the next keys of the broadcast join. Returns END if there are none. */
static enum status pass_start(struct shard_join_stage *self, struct execution *execution) {
    struct broadcast *broadcast = &self->broadcast;
    struct access_positions keys;
    bool fits;
    arena_reset(self->pass_arena);
    enum status status = broadcast_next_pass(broadcast, execution, self->pass_arena, &keys, &fits);
    if (status != STATUS_OK) return status;
    struct scan_join *join = arena_new(self->pass_arena, struct scan_join);
    status = fits ? exec_joins_encode(broadcast->plan, execution, broadcast->tables,
                                      self->pass_arena, join)
                  : STATUS_UNSUPPORTED;
    if (status != STATUS_OK && status != STATUS_UNSUPPORTED) return status;
    return scan_start(self, execution, &keys, status == STATUS_OK ? join : NULL);
}

/* A co-located hash join builds its Bloom filters only for the unjoined rows of one run. */
static void bloom_filters_clear(const struct plan_shard_step *step, struct execution *execution) {
    const struct plan_join *join = step->node->join;
    if (step->inner.table == NULL || join->bloom_filter_slots == NULL) return;
    for (uint32_t i = 0; i < join->key_count; i++)
        if (join->bloom_filter_slots[i] != UINT32_MAX)
            execution->slots[join->bloom_filter_slots[i]] = value_null();
}

static enum status shard_join_start(struct shard_join_stage *self, struct execution *execution) {
    const struct plan_shard_join *plan = self->stage.node->shard_join;
    self->state = SHARD_JOIN_PASSING;
    exec_null_slots(execution, self->stage.node);
    if (!txn_may_push_joins(execution->context->txn) || !exec_pushes_joins(execution, plan))
        return STATUS_OK;
    for (uint32_t i = 0; i < plan->step_count; i++) bloom_filters_clear(&plan->steps[i], execution);
    enum status status = broadcast_open(plan, execution, self->arena, &self->broadcast);
    exec_null_slots(execution, self->stage.node); /* The inner rows have passed through them. */
    if (status == STATUS_OK && self->broadcast.is_probed) return pass_start(self, execution);
    if (status != STATUS_OK || !self->broadcast.fits) return status;
    struct scan_join *join = arena_new(self->pass_arena, struct scan_join);
    status = exec_joins_encode(plan, execution, self->broadcast.tables, self->pass_arena, join);
    if (status != STATUS_OK) return status == STATUS_UNSUPPORTED ? STATUS_OK : status;
    struct access_positions positions;
    status =
        access_positions(outer_scan(self)->path, execution->eval, self->pass_arena, &positions);
    if (status != STATUS_OK) return status;
    return positions.count == 0 ? STATUS_END : scan_start(self, execution, &positions, join);
}

/* ---- rows ---- */

static void shard_join_close(struct stage *stage, struct execution *execution) {
    (void)execution;
    struct shard_join_stage *self = (struct shard_join_stage *)stage;
    if (self->scan != NULL) scan_close(self->scan);
    self->scan = NULL;
}

/* Lets the chain's operators join the rows that are left after the last pass. */
static enum status scan_finish(struct shard_join_stage *self, struct execution *execution) {
    struct unjoined_stage *unjoined = &self->unjoined;
    const bool has_rows = unjoined->rows.count > 0 || unjoined->spill != NULL;
    self->state = has_rows ? SHARD_JOIN_PASSING : SHARD_JOIN_DONE;
    exec_null_slots(execution, self->stage.node);
    chain_set_input(self, execution, &unjoined->stage);
    if (unjoined->spill == NULL) return STATUS_OK;
    const enum status status = spill_flush(execution, unjoined->spill);
    spill_reader_open(&unjoined->reader, unjoined->spill, unjoined->arena);
    return status;
}

/* Loads the next row that the shards have computed. Returns END if there is none. */
static enum status joined_next(struct shard_join_stage *self, struct execution *execution) {
    const struct plan_shard_join *plan = self->stage.node->shard_join;
    for (;;) {
        enum status status = STATUS_OK;
        if (self->at == self->batch.count) {
            self->at = self->batch.count = 0;
            status = scan_next(self->scan, &self->batch);
            if (status == STATUS_END) return status;
            if (status != STATUS_OK) return exec_report_failure(execution, status);
        }
        const struct slice row = self->batch.rows[self->at++].bytes;
        const struct plan_scan *scan = self->batch.is_joined ? &plan->joined : outer_scan(self);
        row_scatter(scan->output, row, scan->output_slots, execution->eval->arena,
                    execution->slots);
        if (self->batch.is_joined && plan->joined.is_grouped)
            execution->slots[plan->is_partial_slot] = value_of_int(1);
        if (self->batch.is_joined) return STATUS_OK;
        status = unjoined_add(&self->unjoined, execution);
        exec_null_slots(execution, self->stage.node);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
}

static enum status shard_join_next(struct stage *stage, struct execution *execution) {
    struct shard_join_stage *self = (struct shard_join_stage *)stage;
    enum status status = STATUS_OK;
    if (self->state == SHARD_JOIN_NEW) status = shard_join_start(self, execution);
    while (status == STATUS_OK && self->state == SHARD_JOIN_SCANNING) {
        status = joined_next(self, execution);
        if (status != STATUS_END) return status;
        shard_join_close(stage, execution);
        if (self->broadcast.is_probed) status = pass_start(self, execution);
    }
    if (status == STATUS_END) status = scan_finish(self, execution);
    if (status != STATUS_OK) return status;
    return self->state == SHARD_JOIN_DONE ? STATUS_END : stage_step(stage->input, execution);
}

static void shard_join_rewind(struct stage *stage, struct execution *execution) {
    struct shard_join_stage *self = (struct shard_join_stage *)stage;
    shard_join_close(stage, execution);
    arena_reset(self->arena);
    arena_reset(self->pass_arena);
    unjoined_clear(&self->unjoined, execution);
    self->state = SHARD_JOIN_NEW;
    self->at = self->batch.count = 0;
    chain_set_input(self, execution, execution->stages[self->unjoined.stage.node->number]);
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_shard_join_open(struct execution *execution, const struct plan_node *node) {
    struct shard_join_stage *self = arena_new(execution->arena, struct shard_join_stage);
    self->stage.next = shard_join_next;
    self->stage.rewind = shard_join_rewind;
    self->stage.close = shard_join_close;
    self->arena = exec_arena_open(execution);
    self->pass_arena = exec_arena_open(execution);
    self->unjoined.stage = (struct stage){.node = node->shard_join->outer, .next = unjoined_next};
    self->unjoined.arena = exec_arena_open(execution);
    unjoined_clear(&self->unjoined, execution);
    return &self->stage;
}
