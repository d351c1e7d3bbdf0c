/* exec/lookup.c: a join whose inner rows are looked up by keys that the outer rows give, many outer
 * rows to a request (sql/exec/lookup_batch.h).
 *
 *   outer rows --> positions --> scan
 *                                 |
 *   row <-- conditions <-- outer rows that asked for the position <-- inner row +
 *
 *   (LOOKUP-2) LEFT and ANTI: rows of the batch without match come at its end, inner slots NULL.
 *   (LOOKUP-4) Rows come in the order of the outer ones, each with its matches by their keys, as
 *       from a nested-loop join. If the matches of a batch are too many to keep, each outer row is
 *       looked up by itself. A join that need not keep the order does so only for its first rows;
 *       later ones come as the inner rows do, which copies nothing.
 *   (LOOKUP-5) Where all rows will be read and none is locked or changed, the next batch is asked
 *       for before this one is joined: the shards work meanwhile.
 *   (LOOKUP-6) READ COMMITTED releases an inner row that is joined with no outer row of the batch.
 */
#include "row/text/collation.h"
#include "sql/exec/lookup_batch.h"

#define ORDERED_OUTERS_MAX   1024         /* LOOKUP-4 */
#define ORDERED_BYTES_MAX    (256u << 10) /* of inner rows that are put in order */
#define KEPT_ORDER_BYTES_MAX (4u << 20)   /* the same if the join must keep the order */

/* The inner rows of a batch, found from its outer ones (LOOKUP-4). */
struct ordered {
    struct lookup_result found;
    uint32_t outer;          /* at hand */
    struct scan_batch inner; /* that it is joined with */
    uint32_t at;             /* the next of them */
    struct scan *whole_scan; /* LOOKUP-6: has found all inner rows; or NULL */
    bool *is_joined;         /* LOOKUP-6: by place in found.rows */
    bool is_one_by_one;      /* `inner` comes from a scan for that outer row alone */
};

/* Outer rows, and the scan for their inner ones. */
struct batch {
    struct outer_batch outer_batch;
    struct lookup_keys lookup_keys;
    struct scan *scan; /* NULL: none is open */
    bool is_ordered;   /* LOOKUP-4 */
};

struct lookup_stage {
    struct stage stage;
    struct batch batch, ahead; /* LOOKUP-5 */
    struct arena *spare_arena; /* the one that `batch` does not use; or NULL */
    bool *has_matched;         /* by outer row */
    struct scan_batch inner;
    uint32_t inner_at;
    uint32_t pair_at,
        pair_end; /* places in asked.wanted that the inner row is still to be joined with */
    uint32_t unmatched_at;   /* LOOKUP-2 */
    uint64_t outer_count;    /* of all batches */
    struct ordered *ordered; /* LOOKUP-4; NULL: as inner rows come */
    bool has_batch, has_ahead;
    bool releases_rows;              /* LOOKUP-6 */
    const struct scan_row *unjoined; /* the inner row at hand, until an outer row is joined */
    struct holds *held;              /* the inner row, while it has pairs left */
};

/* ---- a batch of outer rows ---- */

static void close_scan(struct batch *batch) {
    if (batch->scan != NULL) scan_close(batch->scan);
    batch->scan = NULL;
}

/* Opens a scan for the outer row at hand, unless its key can match nothing. */
static enum status ask_one(struct lookup_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    struct arena *arena = self->batch.outer_batch.arena;
    struct access_positions positions;
    row_store_load(&self->batch.outer_batch.rows, self->ordered->outer, execution->slots);
    enum status status = access_positions(plan->path, execution->eval, arena, &positions);
    if (status != STATUS_OK || positions.count == 0) return status;
    const struct scan_run run = {
        .positions = &positions, .order = SCAN_USUAL_ORDER, .arena = arena};
    status = exec_scan_start(execution, plan, &run, &self->batch.scan);
    if (status != STATUS_OK) self->batch.scan = NULL;
    return status;
}

/* LOOKUP-6. After an error or a LIMIT, rows that no outer row has tried are released too. */
static void release_unjoined(struct lookup_stage *self) {
    struct ordered *ordered = self->ordered;
    if (ordered == NULL || ordered->whole_scan == NULL) return;
    for (uint32_t i = 0; i < ordered->found.taken.count; i++)
        if (!ordered->is_joined[i]) scan_reject(ordered->whole_scan, &ordered->found.rows[i]);
    scan_close(ordered->whole_scan);
    ordered->whole_scan = NULL;
}

static enum status begin_outer(struct lookup_stage *self, struct execution *execution,
                               uint32_t outer) {
    struct ordered *ordered = self->ordered;
    close_scan(&self->batch);
    ordered->outer = outer;
    ordered->at = 0;
    ordered->inner = (struct scan_batch){0};
    if (outer == self->batch.outer_batch.rows.count) return STATUS_OK;
    if (ordered->is_one_by_one) return ask_one(self, execution);
    ordered->inner = lookup_result_rows(&ordered->found, outer);
    return STATUS_OK;
}

/* (LOOKUP-4) If the inner rows are too many and need no order, the scan stays open. */
static enum status order_batch(struct lookup_stage *self, struct execution *execution) {
    struct outer_batch *outer_batch = &self->batch.outer_batch;
    struct ordered *ordered = arena_new(outer_batch->arena, struct ordered);
    enum status status = lookup_result_take(&ordered->found, &self->batch.lookup_keys, outer_batch,
                                            self->batch.scan);
    self->inner = ordered->found.taken;
    if (status != STATUS_OK) return exec_refused(execution, status);
    ordered->is_one_by_one = !ordered->found.is_whole;
    if (ordered->is_one_by_one && !self->stage.node->join->keeps_order) return STATUS_OK;
    if (self->releases_rows && !ordered->is_one_by_one) {
        ordered->is_joined = arena_alloc_zeroed(outer_batch->arena, ordered->found.taken.count + 1);
        ordered->whole_scan = self->batch.scan;
        self->batch.scan = NULL;
    }
    self->ordered = ordered;
    return begin_outer(self, execution, 0);
}

/* END: no outer row is left. */
static enum status ask_batch(struct lookup_stage *self, struct execution *execution,
                             struct batch *batch) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    struct outer_batch *outer_batch = &batch->outer_batch;
    enum status status = outer_batch_read(outer_batch, execution, self->stage.input);
    if (status == STATUS_OK)
        status = lookup_keys_find(&batch->lookup_keys, outer_batch, execution, plan->path);
    if (status != STATUS_OK) return status;
    bool keeps_order = self->stage.node->join->keeps_order;
    batch->is_ordered = keeps_order || self->outer_count < ORDERED_OUTERS_MAX;
    self->outer_count += outer_batch->rows.count;
    outer_batch->size =
        access_is_batched(plan->path) ? MIN(outer_batch->size * 2, outer_batch->size_max) : 1;
    if (batch->lookup_keys.request_count == 0) return STATUS_OK;
    struct access_positions positions;
    access_pack(&batch->lookup_keys.positions, outer_batch->arena, &positions);
    enum scan_order order = batch->is_ordered ? SCAN_USUAL_ORDER_IF_SMALL : SCAN_ANY_ORDER;
    const struct scan_run run = {.positions = &positions,
                                 .order = keeps_order ? SCAN_USUAL_ORDER : order,
                                 .arena = outer_batch->arena,
                                 .rejects_rows = self->releases_rows};
    status = exec_scan_start(execution, plan, &run, &batch->scan);
    if (status != STATUS_OK) batch->scan = NULL;
    return status;
}

/* (LOOKUP-5) Not behind a batch that its bytes have ended: that would double the memory. */
static bool may_ask_ahead(const struct lookup_stage *self, const struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    return self->batch.outer_batch.rows.count == self->batch.outer_batch.size_max &&
           exec_may_read_ahead(execution, node, node->inner->scan->bound);
}

static enum status ask_ahead(struct lookup_stage *self, struct execution *execution) {
    if (self->spare_arena == NULL) self->spare_arena = exec_arena_open(execution);
    self->ahead = (struct batch){.outer_batch = self->batch.outer_batch};
    self->ahead.outer_batch.arena = self->spare_arena;
    enum status status = ask_batch(self, execution, &self->ahead);
    self->has_ahead = status == STATUS_OK;
    self->batch.outer_batch.is_input_done = self->ahead.outer_batch.is_input_done;
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status next_batch(struct lookup_stage *self, struct execution *execution) {
    if (!self->has_ahead) return ask_batch(self, execution, &self->batch);
    self->spare_arena = self->batch.outer_batch.arena;
    self->batch = self->ahead;
    self->ahead.scan = NULL;
    self->has_ahead = false;
    return STATUS_OK;
}

static enum status start_batch(struct lookup_stage *self, struct execution *execution) {
    const struct batch *batch = &self->batch;
    release_unjoined(self);
    self->ordered = NULL;
    self->unjoined = NULL;
    enum status status = next_batch(self, execution);
    if (status == STATUS_OK && may_ask_ahead(self, execution)) status = ask_ahead(self, execution);
    if (status != STATUS_OK) return status;
    self->has_matched =
        arena_alloc_zeroed(batch->outer_batch.arena, batch->outer_batch.rows.count + 1);
    self->has_batch = true;
    self->inner = (struct scan_batch){0};
    self->inner_at = self->pair_at = self->pair_end = self->unmatched_at = 0;
    /* The matches of one outer row need no sorting, and must not be locked ahead (X16). */
    bool is_batched =
        access_is_batched(self->stage.node->inner->scan->path) &&
        (batch->outer_batch.rows.count > 1 || !txn_is_row_by_row(execution->context->txn));
    return batch->scan != NULL && batch->is_ordered && is_batched ? order_batch(self, execution)
                                                                  : STATUS_OK;
}

/* ---- pairs ---- */

/* The next inner row into the slots. END: the batch has no more. */
static enum status next_inner(struct lookup_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    while (self->batch.scan != NULL) {
        if (self->inner_at == self->inner.count) {
            enum status status = scan_next(self->batch.scan, &self->inner);
            self->inner_at = 0;
            if (status == STATUS_END) {
                close_scan(&self->batch);
                break;
            }
            if (status != STATUS_OK) return exec_refused(execution, status);
        }
        const struct scan_row *row = &self->inner.rows[self->inner_at++];
        exec_load_row(execution, plan, row->bytes);
        bool passes;
        enum status status = exec_conditions(execution, plan->filter, plan->filter_count, &passes);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (!passes) {
            scan_reject(self->batch.scan, row);
            continue;
        }
        self->unjoined = row;
        self->pair_at = self->batch.lookup_keys.firsts[row->ordinal];
        self->pair_end = self->batch.lookup_keys.firsts[row->ordinal + 1];
        return STATUS_OK;
    }
    return STATUS_END;
}

static enum status next_pair(struct lookup_stage *self, struct execution *execution) {
    const struct plan_join *join = self->stage.node->join;
    for (;;) {
        while (self->pair_at < self->pair_end) {
            uint32_t outer = self->batch.lookup_keys.requests[self->pair_at++].outer;
            if (self->has_matched[outer] && exec_join_asks(join)) continue;
            row_store_load(&self->batch.outer_batch.rows, outer, execution->slots);
            bool passes;
            enum status status = exec_join_passes(execution, self->stage.node, &passes);
            if (status != STATUS_OK) return status;
            if (!passes) continue;
            self->has_matched[outer] = true;
            self->unjoined = NULL;
            if (join->kind == JOIN_ANTI) continue;
            if (self->pair_at < self->pair_end) exec_hold(execution, &self->held);
            return STATUS_OK;
        }
        exec_let_go(&self->held);
        if (self->unjoined != NULL) scan_reject(self->batch.scan, self->unjoined); /* LOOKUP-6 */
        self->unjoined = NULL;
        enum status status = next_inner(self, execution);
        if (status != STATUS_OK) return status;
    }
}

/* LOOKUP-2 */
static enum status next_unmatched(struct lookup_stage *self, struct execution *execution) {
    if (!exec_join_gives_alone(self->stage.node->join)) return STATUS_END;
    while (self->unmatched_at < self->batch.outer_batch.rows.count &&
           self->has_matched[self->unmatched_at]) {
        self->unmatched_at++;
    }
    if (self->unmatched_at == self->batch.outer_batch.rows.count) return STATUS_END;
    row_store_load(&self->batch.outer_batch.rows, self->unmatched_at++, execution->slots);
    exec_null_slots(execution, self->stage.node->inner);
    return STATUS_OK;
}

/* The inner row into the slots, and whether it and the outer row there are joined. */
static enum status try_pair(struct lookup_stage *self, struct execution *execution,
                            struct slice inner, bool *passes_out) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    exec_load_row(execution, plan, inner);
    enum status status = exec_conditions(execution, plan->filter, plan->filter_count, passes_out);
    if (status != STATUS_OK || !*passes_out) return status;
    return exec_join_passes(execution, self->stage.node, passes_out);
}

/* Makes sure that an inner row of the outer one at hand is there. END: it has no more. */
static enum status fetch_of_outer(struct lookup_stage *self, struct execution *execution) {
    struct ordered *ordered = self->ordered;
    if (ordered->at < ordered->inner.count) return STATUS_OK;
    if (self->batch.scan == NULL) return STATUS_END;
    ordered->at = ordered->inner.count = 0;
    enum status status = scan_next(self->batch.scan, &ordered->inner);
    return status == STATUS_OK || status == STATUS_END ? status : exec_refused(execution, status);
}

/* The next row of the outer one at hand. END: it has no more. */
static enum status next_of_outer(struct lookup_stage *self, struct execution *execution) {
    struct ordered *ordered = self->ordered;
    const struct plan_join *join = self->stage.node->join;
    bool *has_matched = &self->has_matched[ordered->outer];
    while (!(*has_matched && exec_join_asks(join))) {
        enum status status = fetch_of_outer(self, execution);
        if (status != STATUS_OK) return status;
        row_store_load(&self->batch.outer_batch.rows, ordered->outer, execution->slots);
        bool passes;
        const struct scan_row *inner = &ordered->inner.rows[ordered->at++];
        status = try_pair(self, execution, inner->bytes, &passes);
        if (status == STATUS_OK && !passes) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (!passes) continue;
        *has_matched = true;
        if (ordered->whole_scan != NULL) ordered->is_joined[inner - ordered->found.rows] = true;
        if (join->kind != JOIN_ANTI) return STATUS_OK;
    }
    return STATUS_END;
}

static enum status next_in_order(struct lookup_stage *self, struct execution *execution) {
    struct ordered *ordered = self->ordered;
    while (ordered->outer < self->batch.outer_batch.rows.count) {
        enum status status = next_of_outer(self, execution);
        if (status != STATUS_END) return status;
        uint32_t outer = ordered->outer;
        status = begin_outer(self, execution, outer + 1);
        if (status != STATUS_OK) return status;
        if (self->has_matched[outer] || !exec_join_gives_alone(self->stage.node->join)) continue;
        row_store_load(&self->batch.outer_batch.rows, outer, execution->slots);
        exec_null_slots(execution, self->stage.node->inner);
        return STATUS_OK;
    }
    return STATUS_END;
}

static enum status next_of_batch(struct lookup_stage *self, struct execution *execution) {
    if (self->ordered != NULL) return next_in_order(self, execution);
    enum status status = next_pair(self, execution);
    return status == STATUS_END ? next_unmatched(self, execution) : status;
}

static enum status lookup_next(struct stage *stage, struct execution *execution) {
    struct lookup_stage *self = (struct lookup_stage *)stage;
    for (;;) {
        if (!self->has_batch) {
            enum status status = start_batch(self, execution);
            if (status != STATUS_OK) return status;
        }
        enum status status = next_of_batch(self, execution);
        if (status != STATUS_END) return status;
        self->has_batch = false;
    }
}

static void lookup_close(struct stage *stage, struct execution *execution) {
    (void)execution;
    struct lookup_stage *self = (struct lookup_stage *)stage;
    release_unjoined(self);
    close_scan(&self->batch);
    close_scan(&self->ahead);
}

static void lookup_rewind(struct stage *stage, struct execution *execution) {
    struct lookup_stage *self = (struct lookup_stage *)stage;
    lookup_close(stage, execution);
    exec_let_go(&self->held);
    outer_batch_rewind(&self->batch.outer_batch);
    self->has_batch = self->has_ahead = false;
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_lookup_open(struct execution *execution, const struct plan_node *node) {
    struct lookup_stage *self = arena_new(execution->arena, struct lookup_stage);
    self->stage.next = lookup_next;
    self->stage.rewind = lookup_rewind;
    self->stage.close = lookup_close;
    bool may_reject = node->join->condition_count > node->join->decided_count ||
                      node->inner->scan->filter_count > 0;
    self->releases_rows = may_reject && exec_releases_rejected(execution);
    outer_batch_open(&self->batch.outer_batch, execution, node);
    self->batch.outer_batch.found_bytes_max =
        node->join->keeps_order ? KEPT_ORDER_BYTES_MAX : ORDERED_BYTES_MAX;
    /* LOOKUP-BATCH-2 */
    if (!access_is_batched(node->inner->scan->path)) self->batch.outer_batch.size = 1;
    return &self->stage;
}
