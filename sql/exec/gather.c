/* exec/gather.c: batches the lookups of correlated subqueries over many outer rows.
 *
 *   SELECT id, (SELECT name FROM customer c WHERE c.id = o.customer) FROM orders o
 *
 * A correlated subquery runs once per outer row, which would cost one round trip each. So APPLY
 * reads a batch of its input and fetches the keys of all its rows in one request. It then runs the
 * subquery for each row as usual, and the subquery's scan finds its rows in execution->gathered.
 * A lateral join does the same for its inner side.
 *
 *   (GATHER-1) This applies to scans with plan_scan.is_gathered. Such a scan reads a few keys that
 *       depend only on the input's slots and on values known earlier. It has no pushed-down
 *       aggregate, sort or limit, except that a scan of one key or range may have LIMIT 1
 *       (PLAN-GATHER-5).
 *   (GATHER-2) A batch also computes the keys of rows for which the scan never runs, because a
 *       one-time filter rejects them. So each run sends its own request if a key raises an error
 *       or a warning.
 *   (GATHER-3) A batch has no key for a row that will not read the subquery, and in a statement
 *       that locks, for none that may not. Such a row sends its own request if it does read it.
 *   (GATHER-4) For a lookup join, the batch joins its rows with those of the gathered tables below
 *       that join, and fetches the keys of the result. It evaluates no condition, so it may fetch
 *       too much. The join finds its rows by their keys, and sends a request if a key is missing.
 *   - If a batch finds more than FOUND_BYTES_MAX, each run sends its own request, and the next
 *     batch is smaller.
 */
#include "sql/exec/gather.h"

#include "base/grow.h"
#include "sql/exec/lookup_batch.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"

#define FOUND_BYTES_MAX (2u << 20) /* most bytes that one scan prefetches for a batch */
#define JOINED_ROWS_MAX 8192       /* most rows of a batch whose keys a lookup join prefetches */

struct gathered {
    const struct plan_node *node; /* a scan or a lookup join */
    uint32_t below; /* For a lookup join, the index of the next gathered node among its inputs. */
    struct outer_batch outer; /* the rows whose keys were fetched */
    struct lookup_keys keys;
    uint64_t limit;                    /* the value of the scan's limit, or 0 if it has none */
    const struct plan_apply *subquery; /* the subquery that has the scan; NULL in a lateral join */
    bool *is_skipped;                  /* for each row of the batch (GATHER-3) */
    struct lookup_result found;
    struct scan_batch rows; /* the prefetched rows for the current outer row */
};

struct gatherer {
    struct outer_batch outer_batch;
    uint32_t at; /* next row of the batch */
    uint32_t scan_count, scan_capacity;
    struct gathered *scans;
    uint64_t *key_slots; /* the set of slots that the keys of the lookup joins read, or NULL */
    struct scan_source source; /* the locked table row from which the current outer row came */
    bool has_batch;
};

/* Returns the index of the next node below a lookup join that the plan lists, or UINT32_MAX if the
 * gatherer has left that node out. */
static uint32_t gathered_below(const struct gatherer *gatherer, const struct plan_node *lookup,
                               struct plan_node *const *listed, uint32_t listed_count) {
    for (const struct plan_node *node = lookup->input; node != NULL; node = node->input) {
        if (plan_scan_of(node) == NULL) continue;
        for (uint32_t i = gatherer->scan_count; i-- > 0;)
            if (gatherer->scans[i].node == node) return i;
        for (uint32_t i = 0; i < listed_count; i++)
            if (listed[i] == node) return UINT32_MAX;
    }
    return UINT32_MAX;
}

static void gatherer_add(struct gatherer *gatherer, struct execution *execution,
                         struct plan_node *const *nodes, uint32_t count,
                         const struct plan_apply *subquery) {
    for (uint32_t i = 0; i < count; i++) {
        const struct plan_scan *scan = plan_scan_of(nodes[i]);
        const bool is_join = nodes[i]->kind == PLAN_LOOKUP;
        /* A query in a stored function may get its locks from the calling statement
         * (PLAN-GATHER-4). */
        const bool is_one_key = access_is_batched(scan->path) && scan->limit == NULL && !is_join;
        if (!scan->is_gathered || (!is_one_key && exec_locks_rows(execution))) continue;
        const uint32_t below = is_join ? gathered_below(gatherer, nodes[i], nodes, i) : 0;
        if (below == UINT32_MAX) continue;
        if (is_join && gatherer->key_slots == NULL)
            gatherer->key_slots = arena_alloc_zeroed(
                execution->arena,
                (execution->context->plan->slot_count / 64 + 1) * sizeof(uint64_t));
        if (is_join) access_path_slots(scan->path, gatherer->key_slots);
        gatherer->scans = array_grow(execution->arena, gatherer->scans, gatherer->scan_count,
                                     &gatherer->scan_capacity, sizeof *gatherer->scans);
        gatherer->scans[gatherer->scan_count++] =
            (struct gathered){.node = nodes[i], .below = below, .subquery = subquery};
    }
}

struct gatherer *gatherer_open(struct execution *execution, const struct plan_node *node) {
    struct gatherer found = {0};
    if (node->kind == PLAN_LATERAL && !exec_locks_rows(execution))
        gatherer_add(&found, execution, node->join->gathered, node->join->gathered_count, NULL);
    const bool is_for_rows =
        node->kind == PLAN_APPLY && !node->apply.is_first && node->input != NULL;
    for (uint32_t i = 0; is_for_rows && i < node->apply.count; i++)
        gatherer_add(&found, execution, node->apply.items[i].gathered,
                     node->apply.items[i].gathered_count, &node->apply.items[i]);
    if (found.scan_count == 0) return NULL;
    struct gatherer *gatherer = arena_new(execution->arena, struct gatherer);
    *gatherer = found;
    outer_batch_open(&gatherer->outer_batch, execution, node);
    gatherer->outer_batch.found_bytes_max = FOUND_BYTES_MAX;
    if (execution->gathered == NULL)
        execution->gathered = arena_alloc_zeroed(
            execution->arena, execution->context->plan->node_count * sizeof *execution->gathered);
    return gatherer;
}

static void reverse(struct lookup_result *found) {
    for (uint32_t group = 0; group < found->group_count; group++) {
        uint32_t i = found->firsts[group], j = found->firsts[group + 1];
        for (; i + 1 < j; i++) {
            struct scan_row row = found->rows[i];
            found->rows[i] = found->rows[--j];
            found->rows[j] = row;
        }
    }
}

/* The context of a trial evaluation, which reports nothing and computes no deferred value. */
struct trial {
    struct eval_context eval;
    struct diagnostics raised;
    const struct expr *deferred; /* the deferred value at which the trial has stopped, or NULL */
};

static enum status trial_stop(void *executor, const struct expr *expr, struct value *out) {
    struct trial *trial = executor;
    trial->deferred = expr;
    *out = value_null();
    return STATUS_INVALID;
}

static void trial_open(struct trial *trial, const struct eval_context *eval) {
    diagnostics_open(&trial->raised, eval->arena, 0);
    trial->eval = *eval;
    trial->eval.diagnostics = &trial->raised;
    trial->eval.read_deferred = trial_stop;
    trial->eval.executor = trial;
    trial->deferred = NULL;
}

enum subquery_reach gather_reach(struct execution *execution, const struct plan_apply *subquery) {
    if (subquery->reader == NULL) return REACH_UNKNOWN;
    if (subquery->guard_count == 0 && subquery->reader->kind == EXPR_SLOT) return REACH_CERTAIN;
    struct trial trial;
    bool passes = true;
    enum status status = STATUS_OK;
    const struct arena_mark mark = arena_mark(execution->eval->arena);
    trial_open(&trial, execution->eval);
    for (uint32_t i = 0; i < subquery->guard_count && passes && status == STATUS_OK; i++)
        status = expr_is_true(subquery->guards[i], &trial.eval, &passes);
    /* The reader may be part of a condition, in which an AND stops at NULL. */
    if (passes && status == STATUS_OK)
        status = expr_is_true(subquery->reader, &trial.eval, &passes);
    arena_release(execution->eval->arena, &mark);
    if (status == STATUS_OK) return REACH_NEVER;
    const bool is_own = trial.deferred != NULL && trial.deferred->subquery != NULL &&
                        trial.deferred->subquery->slot == subquery->subquery->slot;
    return is_own ? REACH_CERTAIN : REACH_UNKNOWN;
}

/* GATHER-3 */
static enum status rows_choose(struct gathered *gathered, struct outer_batch *outer_batch,
                               struct execution *execution) {
    gathered->is_skipped = arena_alloc_zeroed(outer_batch->arena, outer_batch->rows.count);
    outer_batch->is_skipped = gathered->is_skipped;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; gathered->subquery != NULL && i < outer_batch->rows.count; i++) {
        row_store_load(&outer_batch->rows, i, execution->slots);
        const enum subquery_reach reach = gather_reach(execution, gathered->subquery);
        gathered->is_skipped[i] = reach == REACH_NEVER || (reach == REACH_UNKNOWN &&
                                                           txn_reads_lock(execution->context->txn));
        status = exec_yield(execution);
        if (status != STATUS_OK) break;
    }
    return status;
}

/* Computes the keys of the batch. Returns false if that has raised a condition (GATHER-2). */
static bool keys_find_silently(struct lookup_keys *lookup_keys,
                               const struct outer_batch *outer_batch, struct execution *execution,
                               const struct access_path *path) {
    struct eval_context *eval = execution->eval;
    struct trial trial;
    trial_open(&trial, eval);
    trial.raised.arena = outer_batch->arena;
    execution->eval = &trial.eval;
    const enum status status = lookup_keys_find(lookup_keys, outer_batch, execution, path);
    execution->eval = eval;
    return status == STATUS_OK && trial.raised.warning_count == 0 && trial.raised.error.number == 0;
}

/* Appends those of the slots to the store's list that the key of a lookup join reads. */
static uint32_t key_slots_add(const struct gatherer *gatherer, const uint32_t *slots,
                              uint32_t slot_count, uint32_t *list_out) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < slot_count; i++)
        if ((gatherer->key_slots[slots[i] / 64] & BIT(slots[i] % 64)) != 0)
            list_out[count++] = slots[i];
    return count;
}

/* Stores the rows that may come out of a gathered node, for the lookup join above it (GATHER-4).
 * Returns STATUS_TOO_LARGE if they are too many. */
static enum status rows_join(const struct gatherer *gatherer, struct execution *execution,
                             const struct gathered *below, struct row_store *rows_out) {
    const struct plan_node *node = below->node;
    const struct plan_node *table = node->kind == PLAN_LOOKUP ? node->inner : node;
    const enum plan_join_kind kind = node->kind == PLAN_LOOKUP ? node->join->kind : JOIN_INNER;
    const struct row_store *outer = &below->outer.rows;
    struct arena *arena = gatherer->outer_batch.arena;
    const size_t bytes_max = arena->used_bytes + FOUND_BYTES_MAX;
    uint32_t *slots = arena_array(arena, uint32_t, outer->slot_count + table->slot_count + 1);
    uint32_t count = key_slots_add(gatherer, outer->slots, outer->slot_count, slots);
    count += key_slots_add(gatherer, table->slots, table->slot_count, slots + count);
    row_store_open(rows_out, arena, slots, count);
    for (uint32_t row = 0; row < outer->count; row++) {
        const struct scan_batch found = lookup_result_rows(&below->found, row);
        const uint32_t match_count = kind == JOIN_INNER || kind == JOIN_LEFT ? found.count : 0;
        for (uint32_t i = 0; i < MAX(match_count, (uint32_t)(kind != JOIN_INNER)); i++) {
            if (rows_out->count == JOINED_ROWS_MAX || arena->used_bytes > bytes_max)
                return STATUS_TOO_LARGE;
            row_store_load(outer, row, execution->slots);
            exec_null_slots(execution, table);
            if (i < match_count)
                row_scatter(table->scan->output, found.rows[i].bytes, table->scan->output_slots,
                            arena, execution->slots);
            row_store_add(rows_out, execution->slots, execution->context->waiter);
            const enum status status = exec_yield(execution);
            if (status != STATUS_OK) return status;
        }
    }
    return STATUS_OK;
}

/* Fetches the rows that one scan will read for the whole batch. If they are too many, or GATHER-2
 * or PLAN-GATHER-5 forbids the batch, found.is_whole stays false. */
static enum status scan_gather(struct gathered *gathered, struct execution *execution) {
    const struct outer_batch *outer_batch = &gathered->outer;
    const struct plan_scan *scan = plan_scan_of(gathered->node);
    struct lookup_result *found = &gathered->found;
    struct lookup_keys *keys = &gathered->keys;
    struct plan_scan batched = *scan;
    struct access_positions positions;
    struct scan *open;
    enum status status = exec_count(execution, scan->limit, 0, &gathered->limit);
    const uint64_t limit = gathered->limit;
    const bool has_few_rows =
        access_is_batched(scan->path) && scan->path->rows <= GATHERED_ROWS_MAX;
    if (status != STATUS_OK || (scan->limit != NULL && limit != 1 && !has_few_rows)) return status;
    if (!keys_find_silently(keys, outer_batch, execution, scan->path) ||
        (keys->has_lists && (scan->limit != NULL || gathered->node->kind == PLAN_LOOKUP)))
        return STATUS_OK;
    if (keys->request_count == 0) {
        found->groups = arena_array(outer_batch->arena, uint32_t, outer_batch->rows.count + 1);
        memset(found->groups, 0xff, outer_batch->rows.count * sizeof *found->groups);
        found->is_whole = true;
        return STATUS_OK;
    }
    batched.limit = NULL;
    batched.is_one_enough |= limit == 1;
    batched.is_descending = scan->is_descending && batched.is_one_enough;
    access_pack(&keys->positions, outer_batch->arena, &positions);
    const struct scan_run run = {.positions = &positions,
                                 .order = gathered->node->kind == PLAN_LOOKUP ? SCAN_USUAL_ORDER
                                                                              : scan->order,
                                 .arena = outer_batch->arena};
    status = exec_scan_start(execution, &batched, &run, &open);
    if (status != STATUS_OK) return status;
    status = lookup_result_take(found, keys, outer_batch, open);
    scan_close(open);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    if (found->is_whole && scan->is_descending != batched.is_descending) reverse(found);
    return STATUS_OK;
}

static enum status gathered_fetch(struct gatherer *gatherer, struct execution *execution,
                                  struct gathered *gathered) {
    const struct gathered *below = &gatherer->scans[gathered->below];
    enum status status;
    gathered->outer = gatherer->outer_batch;
    gathered->found = (struct lookup_result){0};
    if (gathered->node->kind == PLAN_SCAN) {
        status = rows_choose(gathered, &gathered->outer, execution);
    } else {
        if (!below->found.is_whole) return STATUS_OK;
        status = rows_join(gatherer, execution, below, &gathered->outer.rows);
        if (status == STATUS_TOO_LARGE) return STATUS_OK;
    }
    return status == STATUS_OK ? scan_gather(gathered, execution) : status;
}

static enum status batch_begin(struct gatherer *gatherer, struct execution *execution) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < gatherer->scan_count && status == STATUS_OK; i++)
        status = gathered_fetch(gatherer, execution, &gatherer->scans[i]);
    return status;
}

/* Makes the next batch larger, or a quarter as large if a scan found too many rows. */
static void batch_resize(struct gatherer *gatherer, const struct stage *input) {
    struct outer_batch *outer_batch = &gatherer->outer_batch;
    bool is_whole = true;
    for (uint32_t i = 0; i < gatherer->scan_count; i++)
        is_whole &= gatherer->scans[i].found.is_whole;
    if (is_whole)
        outer_batch_grow(outer_batch, input);
    else
        outer_batch->size = MAX(outer_batch->size / 4, 1u);
}

enum status gatherer_next(struct gatherer *gatherer, struct execution *execution,
                          struct stage *input) {
    struct outer_batch *outer_batch = &gatherer->outer_batch;
    if (!gatherer->has_batch || gatherer->at == outer_batch->rows.count) {
        gatherer->has_batch = false;
        enum status status = outer_batch_read(outer_batch, execution, input);
        if (status == STATUS_OK) status = batch_begin(gatherer, execution);
        if (status != STATUS_OK) return status;
        batch_resize(gatherer, input);
        gatherer->at = 0;
        gatherer->has_batch = true;
    }
    uint32_t outer = gatherer->at++;
    for (uint32_t i = 0; i < gatherer->scan_count; i++) {
        struct gathered *gathered = &gatherer->scans[i];
        const bool is_scan = gathered->node->kind == PLAN_SCAN;
        const bool is_fetched =
            gathered->found.is_whole && !(is_scan && gathered->is_skipped[outer]);
        execution->gathered[gathered->node->number] = is_fetched ? &gathered->rows : NULL;
        if (!is_fetched || !is_scan) continue;
        gathered->rows = lookup_result_rows(&gathered->found, outer);
        if (gathered->limit == 1) gathered->rows.count = MIN(gathered->rows.count, 1u);
    }
    row_store_load(&outer_batch->rows, outer, execution->slots);
    if (outer_batch->keeps_sources) gatherer->source = outer_batch->sources[outer];
    return STATUS_OK;
}

const struct lookup_result *gather_lookup(const struct execution *execution,
                                          const struct plan_node *node,
                                          const struct lookup_keys *keys,
                                          const struct outer_batch *outer_batch) {
    if (execution->gathered == NULL || execution->gathered[node->number] == NULL) return NULL;
    const struct gathered *gathered =
        CONTAINER_OF(execution->gathered[node->number], struct gathered, rows);
    if (keys->has_lists) return NULL;
    return lookup_result_share(&gathered->found, &gathered->keys, keys, outer_batch);
}

void gatherer_forget(const struct gatherer *gatherer, struct execution *execution) {
    for (uint32_t i = 0; i < gatherer->scan_count; i++)
        execution->gathered[gatherer->scans[i].node->number] = NULL;
}

const struct scan_source *gatherer_track_source(struct gatherer *gatherer) {
    gatherer->outer_batch.keeps_sources = true;
    return &gatherer->source;
}

void gatherer_rewind(struct gatherer *gatherer) {
    outer_batch_rewind(&gatherer->outer_batch);
    gatherer->has_batch = false;
}
