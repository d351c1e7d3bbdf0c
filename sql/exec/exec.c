/* exec.c: opens a plan's operators, pulls rows from the root, and sends them to the client.
 *
 *   stage_step(root) .. row in the slots --> items --> result_sink.row .. END
 *
 * The executor follows the iterator model (Graefe, "Volcano: An Extensible and Parallel Query
 * Evaluation System", TKDE 1994). Each plan node gets one "stage", which is its state in this
 * execution. Stages are opened top down through the table `makers`. The invariants SQL-EXEC-1 to
 * SQL-EXEC-3 are in exec.h.
 */
#include "base/yielding_copy.h"
#include "row/text/collation.h"
#include "sql/exec/spill.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"
#include "sql/sql.h"

#include "base/spill_pages.h"
#include "cluster/binlog/budget.h"
#include "cluster/txn/work.h"
#include "sql/common/binlog_budget.h"
#include "sql/common/error_reason.h"
#include "sql/exec/match.h"
#include "sql/exec/measure.h"
#include "sql/function/function.h"

#define TURN_OPERATORS_MAX (1u << 15) /* most expression nodes evaluated between two yields */
#define ROW_WORK           128 /* the cost of a row in one operator, without expressions (WAIT-7) */
/* most bytes of result rows that are withheld from the client while the statement may restart */
#define HELD_BYTES_MAX            (1u << 20)
#define HELD_FOR_REPLAN_BYTES_MAX (64u << 10) /* the same while it may get another plan */

/* ---- operators ---- */

typedef struct stage *stage_maker(struct execution *execution, const struct plan_node *node);

static stage_maker *const makers[] = {
    [PLAN_ONCE] = exec_once_open,
    [PLAN_NEVER] = exec_once_open,
    [PLAN_SCAN] = exec_scan_open,
    [PLAN_VALUES] = exec_values_open,
    [PLAN_FILTER] = exec_filter_open,
    [PLAN_APPLY] = exec_apply_open,
    [PLAN_GROUP] = exec_group_open,
    [PLAN_PROJECT] = exec_project_open,
    [PLAN_DISTINCT] = exec_distinct_open,
    [PLAN_SORT] = exec_sort_open,
    [PLAN_DERIVED] = exec_derived_open,
    [PLAN_CTE_WORK] = exec_cte_work_open,
    [PLAN_VIRTUAL] = exec_virtual_open,
    [PLAN_SET] = exec_set_open,
    [PLAN_LIMIT] = exec_limit_open,
    [PLAN_LOOKUP] = exec_lookup_open,
    [PLAN_HASH] = exec_hash_open,
    [PLAN_LOOP] = exec_loop_open,
    [PLAN_CTE_REUSE] = exec_cte_reuse_open,
    [PLAN_WINDOW] = exec_window_open,
    [PLAN_JSON] = exec_json_table_open,
    [PLAN_LATERAL] = exec_lateral_open,
    [PLAN_SHARD_JOIN] = exec_shard_join_open,
};

static enum status operator_open(struct execution *execution, const struct plan_node *node,
                                 struct stage **out) {
    if (node->kind >= ARRAY_COUNT(makers) || makers[node->kind] == NULL) {
        return diagnostics_unsupported(execution->eval->diagnostics, "this kind of query");
    }
    /* Another reference to the CTE may have opened it already. */
    *out = execution->stages[node->number];
    if (node->kind == PLAN_DERIVED && *out != NULL) return STATUS_OK;
    struct stage *stage = makers[node->kind](execution, node);
    stage->node = node;
    if (execution->context->measures != NULL) measure_stage(execution, stage);
    execution->stages[node->number] = stage;
    enum status status = STATUS_OK;
    if (node->input != NULL) status = stage_open(execution, node->input, &stage->input);
    /* A lookup join reads its inner scan itself, so no operator is opened for that scan. */
    bool opens_inner = node->inner != NULL && node->kind != PLAN_LOOKUP;
    if (status == STATUS_OK && opens_inner) {
        status = stage_open(execution, node->inner, &stage->inner);
    }
    if (status == STATUS_OK && node->kind == PLAN_FILTER && exec_releases_rejected(execution))
        exec_track_source(stage);
    *out = stage;
    return status;
}

void exec_track_source(struct stage *stage) {
    const struct plan_node *node = stage->node;
    bool is_gate = stage->input != NULL && stage->input->node == node;
    if (node->kind == PLAN_SCAN && !is_gate && node->scan->loose == NULL)
        exec_scan_track_source(stage);
    if (stage->input == NULL || !(is_gate || node->kind == PLAN_FILTER || node->kind == PLAN_APPLY))
        return;
    exec_track_source(stage->input);
    stage->source = stage->input->source;
    if (node->kind == PLAN_APPLY && !is_gate) exec_apply_track_source(stage);
}

enum status stage_open(struct execution *execution, const struct plan_node *node,
                       struct stage **out) {
    if (stack_is_below(execution->stack_floor)) /* recursion must check the stack (STACK-1) */
        return stack_report_overrun(execution->eval->diagnostics);
    enum status status = operator_open(execution, node, out);
    if (status == STATUS_OK && node->gate.count > 0) *out = exec_gate_open(execution, *out);
    return status;
}

/* Returns whether one row of the node's input can produce several output rows. */
static bool may_multiply_rows(const struct plan_node *node) {
    if (node->inner == NULL || exec_join_is_semi_or_anti(node->join)) return false;
    const struct access_path *path = node->kind == PLAN_LOOKUP ? node->inner->scan->path : NULL;
    return path == NULL || path->kind != ACCESS_POINT || !access_is_batched(path);
}

void exec_demand(struct stage *stage, uint64_t row_count) {
    for (; stage != NULL && stage->node->may_stop_early; stage = stage->input) {
        if (may_multiply_rows(stage->node)) row_count = 1;
        stage->demand = (uint32_t)MIN(row_count, (uint64_t)UINT32_MAX);
    }
}

/* Closes every stage that was opened, and with it every scan (SQL-EXEC-3). */
static void stages_close(struct execution *execution) {
    for (uint32_t i = 0; i < execution->context->plan->node_count; i++) {
        struct stage *stage = execution->stages[i];
        if (stage != NULL && stage->close != NULL) stage->close(stage, execution);
    }
}

/* ---- helpers for operators ---- */

static bool is_over_budget(const struct execution *execution);

static enum status report_over_budget(struct execution *execution) {
    return diagnostics_over_budget(execution->eval->diagnostics);
}

/* Puts the name of the table that the statement changes into ER_RECORD_FILE_FULL (1114). */
static void report_full_table(struct execution *execution, enum status status) {
    const struct plan *plan = execution->context != NULL ? execution->context->plan : NULL;
    if (plan == NULL || plan->kind == BOUND_QUERY) return;
    const struct table *table = plan->kind == BOUND_INSERT
                                    ? plan->bound->insert->table->base
                                    : plan->bound->modify->targets[0].table->base;
    if (table == NULL) return;
    (void)!diagnostics_error_because(execution->eval->diagnostics, ER_RECORD_FILE_FULL,
                                     arena_text(execution->eval->arena, table->definition->name),
                                     "The cluster refused: %s", status_text(status));
}

/* Reports a failed status as an error. STATUS_FULL can mean that a store is full, or that a scanned
 * row exceeded the statement's memory budget, so the budget is checked to tell them apart. */
enum status exec_report_failure(struct execution *execution, enum status status) {
    bool is_budget =
        status == STATUS_FULL && execution->context != NULL && is_over_budget(execution);
    if (is_budget) return report_over_budget(execution);
    if (status == STATUS_FULL || status == STATUS_DISK_FULL) report_full_table(execution, status);
    if (status == STATUS_OUT_OF_RANGE && execution->context != NULL)
        exec_report_pushed_overflow(execution);
    const struct txn *txn = execution->context != NULL ? execution->context->txn : NULL;
    if (status == STATUS_TOO_LARGE && txn != NULL && budget_has_refused(txn))
        return binlog_budget_report(execution->eval->diagnostics);
    return diagnostics_status(execution->eval->diagnostics, status);
}

/* Returns the value to which the row counter since_yield is reset after a yield. It is above 0 for
 * a plan with large expressions, so that such a plan yields after fewer rows although exec_yield
 * compares with a constant. */
static uint32_t turn_start(const struct plan *plan) {
    uint64_t operator_count = plan->bound->operator_count;
    if (operator_count <= TURN_OPERATORS_MAX / EXEC_YIELD_ROWS) return 0;
    return EXEC_YIELD_ROWS - (uint32_t)(TURN_OPERATORS_MAX / operator_count);
}

uint64_t exec_budget_work(const struct exec_budget *budget) {
    const struct txn_work *shards = budget->shard_work;
    return shards->examined_count + shards->request_count * WORK_OF_REQUEST + budget->row_count -
           budget->work_before;
}

enum status exec_check_budget(struct execution *execution) {
    struct exec_budget *budget = execution->context->budget;
    if (budget == NULL) return STATUS_OK;
    const uint64_t work = exec_budget_work(budget);
    if (work > budget->work_max && !budget->is_exhausted) budget->review(budget, work);
    return budget->is_exhausted ? exec_report_failure(execution, STATUS_CANCELLED) : STATUS_OK;
}

enum status exec_yield_slow(struct execution *execution) {
    struct waiter *waiter = execution->context->waiter;
    struct exec_budget *budget = execution->context->budget;
    if (budget != NULL) budget->row_count += EXEC_YIELD_ROWS;
    execution->since_yield = turn_start(execution->context->plan);
    if (is_over_budget(execution)) return report_over_budget(execution);
    waiter_count(waiter, EXEC_YIELD_ROWS *
                             (ROW_WORK + 2 * execution->context->plan->bound->operator_count));
    return waiter_must_stop(waiter) ? exec_report_failure(execution, STATUS_CANCELLED)
                                    : exec_check_budget(execution);
}

enum status exec_conditions(struct execution *execution, struct expr **conditions, uint32_t count,
                            bool *passes_out) {
    struct arena *arena = execution->eval->arena;
    *passes_out = true;
    if (count == 0 && !arena_over_budget(arena)) return STATUS_OK;
    /* The conditions' temporary values are freed afterwards, because only the truth value is
     * needed. */
    const struct arena_mark mark = arena_mark(arena);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && *passes_out && status == STATUS_OK; i++)
        status = expr_is_true(conditions[i], execution->eval, passes_out);
    /* A value that exceeded the budget was evaluated as NULL, so the result cannot be trusted. */
    bool is_over = arena_over_budget(arena);
    arena_release(arena, &mark);
    return status == STATUS_OK && is_over ? report_over_budget(execution) : status;
}

enum status exec_count(struct execution *execution, const struct expr *expr, uint64_t absent,
                       uint64_t *count_out) {
    *count_out = absent;
    if (expr == NULL) return STATUS_OK;
    struct value value;
    enum status status = expr_eval(expr, execution->eval, &value);
    if (status != STATUS_OK) return status;
    /* A LIMIT or OFFSET can be NULL, negative or not an integer only if it is a parameter of a
     * prepared statement. */
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if (value_is_null(&value)) value = value_of_int(0);
    if (value.kind == VALUE_INT && value.i < 0)
        return diagnostics_error(diagnostics, ER_DATA_OUT_OF_RANGE, "unsigned integer", "EXECUTE");
    if (value.kind != VALUE_INT && value.kind != VALUE_UINT)
        return diagnostics_error(diagnostics, ER_WRONG_ARGUMENTS, "EXECUTE");
    *count_out = value.u;
    return STATUS_OK;
}

/* ---- memory ---- */

struct exec_arena {
    struct arena arena;
    struct exec_arena *next;
};

/* Returns whether the execution has exceeded its memory budget, which all its arenas share. A
 * single arena can also be marked as over budget because it refused one large allocation
 * (function_fits_packet). */
static bool is_over_budget(const struct execution *execution) {
    struct exec_context *context = execution->context;
    const struct exec_arena *own = context->arenas;
    context->held_bytes = context->arena->used_bytes;
    for (; own != NULL && !arena_over_budget(&own->arena); own = own->next)
        context->held_bytes += own->arena.used_bytes;
    uint64_t budget_bytes = context->arena->budget_bytes;
    return own != NULL || arena_over_budget(execution->arena) ||
           arena_over_budget(execution->eval->arena) ||
           (budget_bytes != 0 && context->held_bytes > budget_bytes);
}

struct arena *exec_arena_open(struct execution *execution) {
    struct exec_context *context = execution->context;
    struct exec_arena *own = arena_new(context->arena, struct exec_arena);
    arena_open(&own->arena, context->arena->source, context->arena->budget_bytes);
    own->next = context->arenas;
    context->arenas = own;
    return &own->arena;
}

struct exec_pages {
    struct spill_pages pages;
    struct exec_pages *next;
};

struct spill_pages *exec_pages_open(struct execution *execution) {
    struct exec_context *context = execution->context;
    struct exec_pages *own = arena_new(context->arena, struct exec_pages);
    const struct spill_options options = {context->arena->source, context->spill_files,
                                          context->waiter, context->keep_bytes};
    spill_pages_open(&own->pages, &options);
    own->next = context->pages;
    context->pages = own;
    return &own->pages;
}

void exec_free_temporaries_slow(struct execution *execution) {
    struct arena *arena = execution->eval->arena;
    size_t before = arena->used_bytes;
    if (execution->holds->count > 0)
        arena_release(arena, &execution->holds->floor);
    else
        arena_reset(arena);
    /* A row that allocated much memory also took much time, so it counts as several rows for
     * exec_yield. */
    execution->since_yield += (uint32_t)((before - arena->used_bytes) / (8 * ARENA_CHUNK_BYTES));
    execution->forgotten_at = arena->at;
    execution->forgotten_bytes = arena->used_bytes;
}

void exec_scope_clear(struct execution *execution, struct temporary_scope *aside) {
    if (aside->arena == NULL) aside->arena = exec_arena_open(execution);
    arena_reset(aside->arena);
    /* A join that was stopped early keeps its exec_hold on this arena until it is rewound. So
     * holds.floor, the position down to which temporary values are freed, is still in use and must
     * be valid for the emptied arena. */
    aside->holds.floor = arena_mark(aside->arena);
}

void exec_scope_enter(struct execution *execution, struct temporary_scope *aside) {
    aside->outer_arena = execution->eval->arena;
    aside->outer_holds = execution->holds;
    execution->eval->arena = aside->arena;
    execution->holds = &aside->holds;
}

void exec_scope_leave(struct execution *execution, const struct temporary_scope *aside) {
    execution->eval->arena = aside->outer_arena;
    execution->holds = aside->outer_holds;
}

void exec_abandon(struct exec_context *context) {
    for (struct exec_arena *own = context->arenas; own != NULL; own = own->next) {
        arena_close(&own->arena);
    }
    context->arenas = NULL;
    for (struct spill *spill = context->spills; spill != NULL; spill = spill->next) {
        if (spill->file != NULL) context->spill_files->close(context->spill_files, spill->file);
        spill->file = NULL;
    }
    context->spills = NULL;
    for (; context->pages != NULL; context->pages = context->pages->next)
        spill_pages_clear(&context->pages->pages);
    if (context->eval->regexps != NULL) regexps_close(context->eval->regexps);
    context->eval->regexps = NULL;
}

/* ---- queries ---- */

static struct result_column column_of(const struct bound_item *item) {
    struct result_column column = {.schema = item->shown_schema,
                                   .table = item->origin_alias,
                                   .original_table = item->shown_table,
                                   .name = item->name,
                                   .original_name = item->shown_column,
                                   .type = item->type,
                                   .flags = item->origin_flags,
                                   .is_computed = item->description.is_computed};
    if (column.type.kind != COLUMN_VARCHAR)
        column.length = item->description.length;
    else if (item->description.length > 0) /* The size depends on character_set_results. */
        column.type.length = item->description.length;
    if (item->description.is_nullable)
        column.type.flags &= (uint8_t)~COLUMN_NOT_NULL;
    else if (!item->is_nullable)
        column.flags |= ORIGIN_NOT_NULL;
    /* A temporary table of MySQL has no column type for NULL, and uses VARBINARY(0). */
    if (column.type.kind == COLUMN_NULL && !column.is_computed)
        column.type = coerce_text_type(0, COLLATION_BINARY);
    if (column_kind_is_text(column.type.kind) && collation_find(column.type.collation)->is_binary)
        column.flags |= ORIGIN_BINARY;
    return column;
}

void exec_describe(const struct plan *plan, struct arena *arena,
                   const struct result_column **columns_out, uint32_t *count_out) {
    *columns_out = NULL;
    *count_out = 0;
    if (plan->kind != BOUND_QUERY) return;
    const struct plan_query *query = plan->query;
    *columns_out = plan->columns;
    *count_out = query->item_count;
    if (plan->columns != NULL) return;
    struct result_column *columns = arena_array(arena, struct result_column, query->item_count);
    for (uint32_t i = 0; i < query->item_count; i++) columns[i] = column_of(&query->items[i]);
    *columns_out = columns;
}

static enum status send_row(struct execution *execution, const struct plan_query *query,
                            struct value *values) {
    for (uint32_t i = 0; i < query->item_count; i++) {
        values[i] = execution->slots[query->items[i].slot];
    }
    struct result_sink *sink = execution->context->sink;
    enum status status = sink->row(sink, values, query->item_count);
    /* A sink that keeps the rows in memory, instead of sending them to the client, has run out of
     * memory. */
    if (status == STATUS_FULL) return report_over_budget(execution);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(execution, status);
}

/* Returns sql_select_limit, which applies only to queries without a LIMIT of their own. */
static uint64_t row_limit(const struct execution *execution, const struct plan_query *query) {
    return query->bound->limit != NULL ? UINT64_MAX : execution->context->row_limit;
}

static enum status send_rows(struct execution *execution, struct stage *root,
                             const struct plan_query *query, struct exec_result *result) {
    struct value *values = arena_array(execution->arena, struct value, MAX(query->item_count, 1u));
    enum status status = STATUS_END;
    uint64_t most = row_limit(execution, query);
    while (result->rows_sent < most && (status = stage_step(root, execution)) == STATUS_OK) {
        status = send_row(execution, query, values);
        if (status != STATUS_OK) return status;
        result->rows_sent++;
        exec_free_temporaries(execution);
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static void send_columns(struct execution *execution, struct exec_result *result) {
    const struct result_column *columns;
    uint32_t count;
    exec_describe(execution->context->plan, execution->arena, &columns, &count);
    execution->context->sink->columns(execution->context->sink, columns, count);
    execution->context->budget = NULL;
    result->has_rows = 1;
}

/* Returns whether the statement may still run again, and `held` has room for more of its rows. */
static bool may_hold(const struct exec_context *context, const struct row_store *held) {
    if (context->budget != NULL) return held->arena->used_bytes <= HELD_FOR_REPLAN_BYTES_MAX;
    return txn_is_optimistic(context->txn) && held->arena->used_bytes <= HELD_BYTES_MAX;
}

/* Buffers result rows, starting with the current one, for as long as the statement may still be
 * restarted. That happens if a batched lock request meets another lock (X16), or if the plan
 * exceeds its budget. Returns STATUS_END after the last row, and STATUS_OK if more may follow. */
static enum status hold_rows(struct execution *execution, struct stage *root,
                             struct row_store *held) {
    const struct exec_context *context = execution->context;
    uint64_t most = row_limit(execution, context->plan->query);
    for (;;) {
        row_store_add(held, execution->slots, context->waiter);
        if (!may_hold(context, held)) return STATUS_OK;
        if (held->count == most) return STATUS_END;
        exec_free_temporaries(execution);
        enum status status = exec_yield(execution);
        if (status == STATUS_OK) status = stage_step(root, execution);
        if (status != STATUS_OK) return status;
    }
}

/* Sends the rows of a query that may still be restarted. The rows are buffered until a restart is
 * ruled out, because the client must not see them twice. The first row has already been read. */
static enum status send_held(struct execution *execution, struct stage *root,
                             struct exec_result *result) {
    const struct plan_query *query = execution->context->plan->query;
    uint32_t *slots = arena_array(execution->arena, uint32_t, query->item_count + 1);
    struct value *values = arena_array(execution->arena, struct value, query->item_count + 1);
    for (uint32_t i = 0; i < query->item_count; i++) slots[i] = query->items[i].slot;
    struct row_store held;
    row_store_open(&held, exec_arena_open(execution), slots, query->item_count);
    enum status held_status = hold_rows(execution, root, &held);
    /* As in MySQL, the rows before an error reach the client, unless the statement runs again. */
    const struct exec_budget *budget = execution->context->budget;
    const bool has_failed = held_status != STATUS_OK && held_status != STATUS_END;
    if (has_failed && (budget == NULL || budget->is_exhausted || held_status != STATUS_INVALID))
        return held_status;
    if (budget == NULL) txn_forbid_restart(execution->context->txn);
    send_columns(execution, result);
    for (; result->rows_sent < held.count; result->rows_sent++) {
        row_store_load(&held, result->rows_sent, execution->slots);
        enum status status = send_row(execution, query, values);
        if (status != STATUS_OK) return status;
    }
    if (has_failed) return held_status;
    return held_status == STATUS_OK ? send_rows(execution, root, query, result) : STATUS_OK;
}

/* Sends the column definitions and then all rows, starting with the one in the slots. */
static enum status send_result(struct execution *execution, struct stage *root,
                               struct exec_result *result) {
    const struct plan_query *query = execution->context->plan->query;
    if (execution->context->budget != NULL) return send_held(execution, root, result);
    if (execution->context->may_restart) {
        if (txn_is_optimistic(execution->context->txn)) return send_held(execution, root, result);
        txn_forbid_restart(execution->context->txn);
    }
    send_columns(execution, result);
    struct value *values = arena_array(execution->arena, struct value, MAX(query->item_count, 1u));
    enum status status = send_row(execution, query, values);
    result->rows_sent = 1;
    return status == STATUS_OK ? send_rows(execution, root, query, result) : status;
}

/* Runs the query and sends its result. The first row is computed before the column definitions are
 * sent, so that most errors reach the client without a partial result set. */
static enum status send_query(struct execution *execution, struct exec_result *result) {
    const struct plan_query *query = execution->context->plan->query;
    struct stage *root;
    enum status status = stage_open(execution, query->root, &root);
    if (status != STATUS_OK) return status;
    bool is_empty = row_limit(execution, query) == 0;
    enum status first = is_empty ? STATUS_END : stage_step(root, execution);
    if (first != STATUS_OK && first != STATUS_END) return first;
    if (first == STATUS_OK)
        status = send_result(execution, root, result);
    else
        send_columns(execution, result);
    result->found_rows = result->rows_sent;
    return status == STATUS_OK ? exec_found_rows(execution, &result->found_rows) : status;
}

static void count_reads(struct exec_counts *counts, const struct plan_reads *reads) {
    if (counts == NULL) return;
    counts->scans += reads->scans;
    counts->ranges += reads->ranges;
    counts->full_joins += reads->full_joins;
    counts->range_joins += reads->range_joins;
    counts->table_scans += reads->table_scans;
    counts->kept_tables += reads->kept_tables;
}

/* OPERATOR-3. The trial discards warnings, because the comparison itself will raise them. */
static enum status check_compared_date(const struct expr *cast, struct eval_context *eval) {
    if (cast->operation != CAST_CHECKED) return STATUS_OK; /* It is an item of IN or CASE. */
    struct diagnostics ignored;
    diagnostics_open(&ignored, eval->arena, 0);
    struct eval_context trial = *eval;
    trial.diagnostics = &ignored;
    struct value date;
    return expr_eval(cast, &trial, &date) == STATUS_OK ? STATUS_OK : expr_eval(cast, eval, &date);
}

enum status execution_open(struct execution *execution, struct exec_context *context) {
    const struct plan *plan = context->plan;
    count_reads(context->counts, &plan->reads);
    *execution = (struct execution){.context = context,
                                    .eval = context->eval,
                                    .arena = context->arena,
                                    .eval_arena = context->eval->arena,
                                    .holds = &execution->own_holds,
                                    .stack_floor = stack_floor(context->waiter),
                                    .since_yield = turn_start(plan)};
    execution->slots =
        arena_alloc_zeroed(context->arena, (plan->slot_count + 1) * sizeof(struct value));
    execution->stages =
        arena_alloc_zeroed(context->arena, (plan->node_count + 1) * sizeof(struct stage *));
    context->eval->slots = execution->slots;
    context->eval->read_deferred = exec_read_deferred;
    context->eval->executor = execution;
    context->eval->regexps = regexps_open(context->arena);
    if (context->eval->arena == context->arena) context->eval->arena = exec_arena_open(execution);
    for (uint32_t i = 0; i < plan->bound->compared_date_count; i++) {
        const enum status status =
            check_compared_date(plan->bound->compared_dates[i], context->eval);
        if (status != STATUS_OK) return status;
    }
    return plan->bound->match_count == 0 ? STATUS_OK : exec_matches_open(execution);
}

void execution_close(struct execution *execution) {
    stages_close(execution);
    execution->eval->arena = execution->eval_arena;
    for (struct exec_arena *own = execution->context->arenas; own != NULL; own = own->next)
        if (own->arena.used_bytes > YIELDING_COPY_CHUNK_BYTES)
            yielding_arena_reset(execution->context->waiter, &own->arena);
    exec_abandon(execution->context);
}

enum status exec_query(struct exec_context *context, struct exec_result *result_out) {
    CHECK(context->plan->kind == BOUND_QUERY);
    struct execution execution;
    *result_out = (struct exec_result){0};
    enum status status = execution_open(&execution, context);
    /* The bundle would read the rows of an early scan again. */
    if (context->early_scan == NULL || context->early_scan->scan == NULL)
        execution.bundle_plan = context->plan->bundle;
    if (status == STATUS_OK) status = send_query(&execution, result_out);
    execution_close(&execution);
    return status;
}
