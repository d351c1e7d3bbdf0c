/* exec/lookup.c: batched index nested loop join, like MySQL's Batched Key Access.
 *
 * The join reads a batch of outer rows and looks up all their keys in one scan, which saves a round
 * trip per row (sql/exec/lookup_batch.h).
 *
 *     outer rows --> keys --> scan --> inner row + the outer rows with its key --> conditions
 *
 *   (LOOKUP-2) When rows are returned in inner order, a left join or anti-join returns the batch's
 *       unmatched outer rows at its end, with NULL in the inner slots.
 *   (LOOKUP-4) Rows are returned in the order of the outer rows, each with its matches in key
 *       order, as from a nested loop join. If a batch has too many matches to store, each outer row
 *       is looked up by itself. A join that need not keep the order does this only for its first
 *       rows. Later rows are returned as the inner rows arrive, which avoids copying them.
 *   (LOOKUP-5) If all rows will be read and none is locked or changed, the next batch is requested
 *       before the current one is joined, so that the shards work in the meantime. Its requests are
 *       long reads (T13), and the batches grow unless their rows must be stored and reordered.
 *   (LOOKUP-6) Under READ COMMITTED, the lock on an inner row is released if it matches no outer
 *       row of the batch.
 *   (LOOKUP-7) When an UPDATE under READ COMMITTED meets a locked outer row, InnoDB joins the row's
 *       last committed version before it waits, and so locks the inner rows first. The join does
 *       the same to keep that lock order, but returns nothing for this version. The scan then waits
 *       for the row, and delivers it again.
 *   (LOOKUP-8) If an outer row has a range or several keys, the join always keeps the order of the
 *       outer rows. After a batch with too many matches, all further batches are smaller. A batch
 *       of one row stores no matches, and is the only size in a statement that locks.
 *   (LOOKUP-9) Under a LIMIT, the matches of the first outer row may suffice. So the join stores
 *       only a few matches of a batch at first. If there are more, it looks up one outer row by
 *       itself, then stores four times as many, and so on.
 */
#include "cluster/cluster.h"
#include "row/text/collation.h"
#include "sql/exec/gather.h"
#include "sql/exec/lookup_batch.h"

/* The matches of this many outer rows are returned in outer order, if they fit into memory, even
 * where the plan does not require it (LOOKUP-4). */
#define ORDERED_OUTERS_MAX 1024
/* The size to which batches grow (LOOKUP-5). Larger ones would no longer fit into a CPU's cache. */
#define LONG_BATCH_ROWS 4096
/* most bytes of inner rows that are stored to be reordered */
#define ORDERED_BYTES_MAX (256u << 10)
/* replaces ORDERED_BYTES_MAX for a join that must keep the order of its outer rows */
#define KEPT_ORDER_BYTES_MAX (4u << 20)
/* For LOOKUP-9, the first rows of each shard and the first bytes to store, for each outer row. */
#define FIRST_MATCHES 6
#define FIRST_BYTES   (1u << 10)

/* The state of joining a batch in the order of its outer rows (LOOKUP-4). */
struct ordered {
    struct lookup_result found;
    uint32_t outer;          /* the current outer row */
    struct scan_batch inner; /* the inner rows of the current outer row */
    uint32_t at;             /* the next row of `inner` */
    /* The finished scan. Under READ COMMITTED it stays open, so that the locks of inner rows
     * without a match can be released (LOOKUP-6). Otherwise NULL. */
    struct scan *whole_scan;
    bool *is_joined; /* for each of found.rows, whether it has matched (LOOKUP-6) */
    /* The batch's scan while single outer rows are looked up (LOOKUP-9), or NULL. */
    struct scan *paused_scan;
    bool is_one_by_one; /* each outer row gets a scan of its own */
};

/* A batch of outer rows, and the scan that fetches their inner rows. */
struct batch {
    struct outer_batch outer_batch;
    struct lookup_keys lookup_keys;
    /* The inner rows if an enclosing operator has prefetched them (GATHER-4), or NULL. */
    const struct lookup_result *gathered;
    struct scan *scan; /* NULL if no scan is open */
    bool is_ordered;   /* its rows should be returned in outer order (LOOKUP-4) */
    bool is_full;      /* it has as many outer rows as were wanted */
};

struct lookup_stage {
    struct stage stage;
    struct batch batch, ahead; /* the current batch and the prefetched one (LOOKUP-5) */
    struct arena *spare_arena; /* the arena that `batch` is not using, or NULL */
    bool *has_matched;         /* one flag per outer row of the batch */
    struct scan_batch inner;
    uint32_t inner_at;
    uint32_t pair_at,
        /* The entries of lookup_keys.requests with which the current inner row has yet to be
         * joined. */
        pair_end;
    uint32_t unmatched_at;   /* the next outer row to check for having no match (LOOKUP-2) */
    uint64_t outer_count;    /* outer rows in all batches so far */
    struct ordered *ordered; /* NULL if rows are returned as the inner rows arrive */
    bool has_batch, has_ahead;
    bool has_ranges;                 /* the path is more than one key (LOOKUP-8) */
    size_t found_bytes_max;          /* most bytes of inner rows that are stored for a batch */
    bool releases_rows;              /* release the locks of unmatched inner rows (LOOKUP-6) */
    const struct scan_row *unjoined; /* the current inner row, until an outer row matches it */
    /* Keeps the inner row's temporary values from being freed while more outer rows may match it.
     */
    struct holds *held;
};

/* ---- a batch of outer rows ---- */

static void close_scan(struct batch *batch) {
    if (batch->scan != NULL) scan_close(batch->scan);
    batch->scan = NULL;
}

/* Returns whether a LIMIT will probably stop the join, and nothing is locked (LOOKUP-9). */
static bool expects_few_rows(const struct lookup_stage *self, const struct execution *execution) {
    return self->stage.expected_rows > 0 && !exec_locks_rows(execution) && !self->has_ranges &&
           !exec_join_is_semi_or_anti(self->stage.node->join);
}

/* Opens a scan for the current outer row alone, unless its key cannot match any row. */
static enum status request_one(struct lookup_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    struct arena *arena = self->batch.outer_batch.arena;
    struct access_positions positions;
    row_store_load(&self->batch.outer_batch.rows, self->ordered->outer, execution->slots);
    enum status status = access_positions(plan->path, execution->eval, arena, &positions);
    if (status != STATUS_OK || positions.count == 0) return status;
    const bool keeps_order = self->stage.node->join->keeps_order;
    const struct scan_run run = {
        .positions = &positions,
        .order = keeps_order ? SCAN_USUAL_ORDER : SCAN_USUAL_ORDER_IF_SMALL,
        .arena = arena,
        .first_rows =
            expects_few_rows(self, execution) ? self->stage.expected_rows + EXPECTED_ROWS_MORE : 0,
        .reads_ahead = exec_may_read_ahead(execution, self->stage.node, plan->bound)};
    status = exec_scan_start(execution, plan, &run, &self->batch.scan);
    if (status != STATUS_OK) self->batch.scan = NULL;
    return status;
}

/* Closes the batch's scan, and releases the locks of its rows that matched no outer row (LOOKUP-6).
 * After an error or a LIMIT, that includes rows that were never tested. */
static void release_unjoined(struct lookup_stage *self) {
    struct ordered *ordered = self->ordered;
    if (ordered == NULL) return;
    if (ordered->paused_scan != NULL) scan_close(ordered->paused_scan);
    ordered->paused_scan = NULL;
    if (ordered->whole_scan == NULL) return;
    for (uint32_t i = 0; i < ordered->found.taken.count; i++)
        if (!ordered->is_joined[i]) scan_reject(ordered->whole_scan, &ordered->found.rows[i]);
    scan_close(ordered->whole_scan);
    ordered->whole_scan = NULL;
}

/* Stores further inner rows of the batch, up to `bytes_max` in all. */
static enum status store_matches(struct lookup_stage *self, struct execution *execution,
                                 struct ordered *ordered, struct scan *scan, size_t bytes_max) {
    struct outer_batch *outer_batch = &self->batch.outer_batch;
    const uint32_t count_before = ordered->found.taken.count;
    outer_batch->found_bytes_max = MIN(bytes_max, self->found_bytes_max);
    const enum status status =
        lookup_result_take(&ordered->found, &self->batch.lookup_keys, outer_batch, scan);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    ordered->is_one_by_one = !ordered->found.is_whole;
    exec_observe(execution, self->stage.node->inner->scan, 0,
                 ordered->found.taken.count - count_before);
    return STATUS_OK;
}

static enum status begin_outer(struct lookup_stage *self, struct execution *execution,
                               uint32_t outer) {
    struct ordered *ordered = self->ordered;
    close_scan(&self->batch);
    ordered->outer = outer;
    ordered->at = 0;
    ordered->inner = (struct scan_batch){0};
    if (outer == self->batch.outer_batch.rows.count) return STATUS_OK;
    if (ordered->paused_scan != NULL && outer > 0 && ordered->is_one_by_one) {
        const enum status status = store_matches(self, execution, ordered, ordered->paused_scan,
                                                 ordered->found.bytes * EXPECTED_GROWTH);
        if (status != STATUS_OK) return status;
    }
    if (ordered->is_one_by_one) return request_one(self, execution);
    ordered->inner = lookup_result_rows(&ordered->found, outer);
    return STATUS_OK;
}

static void limit_batches(struct outer_batch *outer_batch, uint32_t row_count) {
    outer_batch->size_max = MIN(outer_batch->size_max, MAX(row_count, 1u));
    outer_batch->size = MIN(outer_batch->size, outer_batch->size_max);
}

/* Stores the batch's inner rows so that they can be joined in outer order (LOOKUP-4). If they are
 * too many and the order is optional, the scan stays open and the batch is joined in inner order.
 */
static enum status order_batch(struct lookup_stage *self, struct execution *execution) {
    struct outer_batch *outer_batch = &self->batch.outer_batch;
    struct ordered *ordered = arena_new(outer_batch->arena, struct ordered);
    const bool pauses = expects_few_rows(self, execution) && self->stage.node->join->keeps_order;
    const size_t first_bytes = (outer_batch->rows.count + EXPECTED_ROWS_MORE) * FIRST_BYTES;
    enum status status =
        store_matches(self, execution, ordered, self->batch.scan, pauses ? first_bytes : SIZE_MAX);
    self->inner = ordered->found.taken;
    if (status != STATUS_OK) return status;
    if (ordered->is_one_by_one && pauses) {
        ordered->paused_scan = self->batch.scan;
        self->batch.scan = NULL;
    }
    if (ordered->is_one_by_one && self->has_ranges) {
        limit_batches(outer_batch, (uint32_t)outer_batch->rows.count / 4);
        limit_batches(&self->ahead.outer_batch, outer_batch->size_max);
    } else if (ordered->is_one_by_one && !self->stage.node->join->keeps_order) {
        return STATUS_OK;
    }
    if (self->releases_rows && !ordered->is_one_by_one) {
        ordered->is_joined = arena_alloc_zeroed(outer_batch->arena, ordered->found.taken.count + 1);
        ordered->whole_scan = self->batch.scan;
        self->batch.scan = NULL;
    }
    self->ordered = ordered;
    return begin_outer(self, execution, 0);
}

/* Reads the next batch of outer rows and starts the scan for their keys. Returns STATUS_END if no
 * outer row is left. */
static enum status request_batch(struct lookup_stage *self, struct execution *execution,
                                 struct batch *batch) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    struct outer_batch *outer_batch = &batch->outer_batch;
    /* A batch has a single row in this mode, so input->is_preview describes the whole batch. */
    self->stage.input->takes_previews = txn_is_row_by_row(execution->context->txn);
    enum status status = outer_batch_read(outer_batch, execution, self->stage.input);
    if (status == STATUS_OK)
        status = lookup_keys_find(&batch->lookup_keys, outer_batch, execution, plan->path);
    if (status != STATUS_OK) return status;
    const bool keeps_order =
        self->stage.node->join->keeps_order || (self->has_ranges && outer_batch->rows.count > 1);
    batch->is_ordered = keeps_order || self->outer_count < ORDERED_OUTERS_MAX;
    self->outer_count += outer_batch->rows.count;
    exec_observe(execution, plan, outer_batch->rows.count, 0);
    const bool reads_all = exec_may_read_ahead(execution, self->stage.node, plan->bound);
    if (reads_all && plan->has_long_reads && !keeps_order && !self->has_ranges &&
        self->outer_count >= ORDERED_OUTERS_MAX)
        outer_batch->size_max = cluster_batch_rows(execution->context->cluster, LONG_BATCH_ROWS);
    batch->is_full = outer_batch->rows.count == outer_batch->size;
    outer_batch_grow(outer_batch, self->stage.input);
    batch->gathered = gather_lookup(execution, self->stage.node, &batch->lookup_keys, outer_batch);
    if (batch->lookup_keys.request_count == 0 || batch->gathered != NULL) return STATUS_OK;
    struct access_positions positions;
    access_pack(&batch->lookup_keys.positions, outer_batch->arena, &positions);
    enum scan_order order = batch->is_ordered ? SCAN_USUAL_ORDER_IF_SMALL : SCAN_ANY_ORDER;
    const struct scan_run run = {
        .positions = &positions,
        .order = keeps_order ? SCAN_USUAL_ORDER : order,
        .arena = outer_batch->arena,
        .first_rows = expects_few_rows(self, execution)
                          ? ((uint32_t)outer_batch->rows.count + EXPECTED_ROWS_MORE) * FIRST_MATCHES
                          : 0,
        .reads_ahead = reads_all,
        .rejects_rows = self->releases_rows};
    status = exec_scan_start(execution, plan, &run, &batch->scan);
    if (status != STATUS_OK) batch->scan = NULL;
    return status;
}

/* Returns whether the next batch of outer rows may be requested before the current one is joined
 * (LOOKUP-5). It may not if the current batch was cut short by its size in bytes, because a second
 * such batch would double the memory. */
static bool may_prefetch(const struct lookup_stage *self, const struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    return self->batch.is_full && self->batch.outer_batch.size > 1 &&
           exec_may_read_ahead(execution, node, node->inner->scan->bound);
}

static enum status prefetch_batch(struct lookup_stage *self, struct execution *execution) {
    if (self->spare_arena == NULL) self->spare_arena = exec_arena_open(execution);
    self->ahead = (struct batch){.outer_batch = self->batch.outer_batch};
    self->ahead.outer_batch.arena = self->spare_arena;
    enum status status = request_batch(self, execution, &self->ahead);
    self->has_ahead = status == STATUS_OK;
    self->batch.outer_batch.is_input_done = self->ahead.outer_batch.is_input_done;
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status next_batch(struct lookup_stage *self, struct execution *execution) {
    if (!self->has_ahead) return request_batch(self, execution, &self->batch);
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
    if (status == STATUS_OK && may_prefetch(self, execution))
        status = prefetch_batch(self, execution);
    if (status != STATUS_OK) return status;
    self->has_matched =
        arena_alloc_zeroed(batch->outer_batch.arena, batch->outer_batch.rows.count + 1);
    self->has_batch = true;
    self->inner = (struct scan_batch){0};
    self->inner_at = self->pair_at = self->pair_end = self->unmatched_at = 0;
    if (batch->gathered != NULL) {
        self->ordered = arena_new(batch->outer_batch.arena, struct ordered);
        self->ordered->found = *batch->gathered;
        return begin_outer(self, execution, 0);
    }
    /* The matches of a single outer row need no reordering. If the statement was restarted to lock
     * rows one at a time (X16), they must not be read in advance either, because that would lock
     * them too early. */
    bool is_batched = batch->outer_batch.rows.count > 1 ||
                      (!self->has_ranges && !txn_is_row_by_row(execution->context->txn) &&
                       !expects_few_rows(self, execution));
    return batch->scan != NULL && batch->is_ordered && is_batched ? order_batch(self, execution)
                                                                  : STATUS_OK;
}

/* ---- pairs ---- */

/* Loads the batch's next inner row into the slots. Returns STATUS_END if there is none. */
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
            if (status != STATUS_OK) return exec_report_failure(execution, status);
            exec_observe(execution, plan, 0, self->inner.count);
        }
        const struct scan_row *row = &self->inner.rows[self->inner_at++];
        bool passes;
        enum status status = exec_load_row(execution, plan, row->bytes, &passes);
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
            if (self->has_matched[outer] && exec_join_is_semi_or_anti(join)) continue;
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
        exec_release_hold(&self->held);
        if (self->unjoined != NULL) scan_reject(self->batch.scan, self->unjoined);
        self->unjoined = NULL;
        enum status status = next_inner(self, execution);
        if (status != STATUS_OK) return status;
    }
}

/* Loads the batch's next outer row without a match, with NULL in the inner slots (LOOKUP-2). */
static enum status next_unmatched(struct lookup_stage *self, struct execution *execution) {
    if (!exec_join_returns_unmatched(self->stage.node->join)) return STATUS_END;
    while (self->unmatched_at < self->batch.outer_batch.rows.count &&
           self->has_matched[self->unmatched_at]) {
        self->unmatched_at++;
    }
    if (self->unmatched_at == self->batch.outer_batch.rows.count) return STATUS_END;
    row_store_load(&self->batch.outer_batch.rows, self->unmatched_at++, execution->slots);
    exec_null_slots(execution, self->stage.node->inner);
    return STATUS_OK;
}

/* Loads an inner row into the slots, and tests whether it matches the outer row that is there. */
static enum status try_pair(struct lookup_stage *self, struct execution *execution,
                            struct slice inner, bool *passes_out) {
    const struct plan_scan *plan = self->stage.node->inner->scan;
    enum status status = exec_load_row(execution, plan, inner, passes_out);
    if (status != STATUS_OK || !*passes_out) return status;
    return exec_join_passes(execution, self->stage.node, passes_out);
}

/* Makes sure that ordered->inner has another row for the current outer row. Returns STATUS_END if
 * there is none. */
static enum status fetch_of_outer(struct lookup_stage *self, struct execution *execution) {
    struct ordered *ordered = self->ordered;
    if (ordered->at < ordered->inner.count) return STATUS_OK;
    if (self->batch.scan == NULL) return STATUS_END;
    ordered->at = ordered->inner.count = 0;
    enum status status = scan_next(self->batch.scan, &ordered->inner);
    return status == STATUS_OK || status == STATUS_END ? status
                                                       : exec_report_failure(execution, status);
}

/* Loads the next match of the current outer row. Returns STATUS_END if there is none. */
static enum status next_of_outer(struct lookup_stage *self, struct execution *execution) {
    struct ordered *ordered = self->ordered;
    const struct plan_join *join = self->stage.node->join;
    bool *has_matched = &self->has_matched[ordered->outer];
    while (!(*has_matched && exec_join_is_semi_or_anti(join))) {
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
        if (self->has_matched[outer] || !exec_join_returns_unmatched(self->stage.node->join))
            continue;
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
        if (!self->has_batch && stage->pause == PAUSE_ALLOWED) {
            stage->pause = PAUSE_TAKEN;
            return STATUS_END;
        }
        if (!self->has_batch) {
            enum status status = start_batch(self, execution);
            if (status != STATUS_OK) return status;
        }
        enum status status = next_of_batch(self, execution);
        if (status == STATUS_OK && stage->input->is_preview) continue; /* LOOKUP-7 */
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
    exec_release_hold(&self->held);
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
    self->has_ranges = !access_is_batched(node->inner->scan->path);
    /* A range may have many more rows than a LIMIT or a semi-join needs. */
    const bool stores_many = self->has_ranges
                                 ? !node->may_stop_early && !exec_join_is_semi_or_anti(node->join)
                                 : node->join->keeps_order;
    self->found_bytes_max = stores_many ? KEPT_ORDER_BYTES_MAX : ORDERED_BYTES_MAX;
    if (self->has_ranges)
        limit_batches(&self->batch.outer_batch,
                      exec_locks_rows(execution) ? 1 : node->join->range_batch_rows);
    return &self->stage;
}
