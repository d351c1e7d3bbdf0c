/* sql/exec/execution.h: the operator interface, and the state and helpers that operators share. */
#ifndef SQL_EXEC_EXECUTION_H
#define SQL_EXEC_EXECUTION_H

#include "cluster/transaction.h"
#include "sql/common/stack.h"
#include "sql/exec/exec.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/value_table.h"
#include "sql/plan/plan.h"

/* The state of one operator in one execution. */
struct stage;

/* Protects the temporary values of a row that stays current while other rows pass, such as the
 * outer row of a join. `count` is the number of operators that protect a row. While it is not 0,
 * exec_free_temporaries frees only what was allocated after the arena position `floor`. */
struct holds {
    uint32_t count;
    struct arena_mark floor; /* the arena's position at the most recent exec_hold */
};

/* The state of one run of a plan, including its subqueries. */
struct execution {
    struct exec_context *context;
    struct eval_context *eval;
    struct arena *arena;
    struct arena *eval_arena; /* the original eval->arena, which is restored at the end */
    struct value *slots;
    struct stage **stages; /* indexed by plan_node.number; NULL until opened */
    /* Indexed by plan_node.number: prefetched rows that a scan returns instead of sending a request
     * (exec/gather.c). NULL if the plan has no such scan. */
    const struct scan_batch **gathered;
    /* The subqueries of the opened APPLY operators, which deferred values name (exec/apply.c). */
    struct applied **subqueries;
    uint32_t subquery_count, subquery_capacity;
    bool is_trying; /* A subquery runs on trial, so it must not run another one (APPLY-4). */
    bool has_failing_parameter; /* A subquery that shards may read has several rows. */
    /* The scans that share a request, or NULL, and their replies (exec/bundle.c). */
    const struct plan_bundle *bundle_plan;
    struct exec_bundle *bundle;
    struct holds *holds; /* protects the values in eval->arena that rows still use */
    /* what `holds` points to, except while a subquery or lateral table uses its own arena */
    struct holds own_holds;
    uintptr_t stack_floor;
    uint32_t since_yield; /* rows since the last exec_yield_slow */
    /* The position of the arena of temporary values after its last reset. Most rows allocate
     * nothing, and exec_free_temporaries then returns at once. */
    const uint8_t *forgotten_at;
    size_t forgotten_bytes;
};

/* Returns STATUS_OK with the next row in the slots, STATUS_END after the last row, or an error. */
typedef enum status stage_next(struct stage *stage, struct execution *execution);

/* The locked table row from which an operator's current row was made. A filter that rejects the row
 * passes this to scan_reject, so that READ COMMITTED releases the lock. Only operators that turn
 * each row of one scan into at most one row keep a scan_source. After a join, the lock would have
 * to stay if any of the joined rows is accepted. */
struct scan_source {
    /* the scan that locked the row; NULL if rejecting the row must not release its lock */
    struct scan *scan;
    struct scan_row row;
};

struct stage {
    const struct plan_node *node;
    stage_next *next;
    /* Restarts the operator at its first row, because the outer values that it reads may have
     * changed. */
    void (*rewind)(struct stage *stage, struct execution *execution);
    /* NULL if there is nothing to close */
    void (*close)(struct stage *stage, struct execution *execution);
    struct stage *input, *inner;
    /* the locked table row behind the current row; NULL if rejecting the row releases no lock */
    const struct scan_source *source;
    /* A join sets takes_previews on its input if it can handle the committed version of a row that
     * another transaction has locked. A scan sets is_preview when it returns one (LOOKUP-7). */
    bool takes_previews, is_preview;
    /* Rows that the consumer still needs (exec_demand). It is 0 if the consumer takes all rows or
     * no row is locked. */
    uint32_t demand;
    /* The rows after which the consumer will probably stop (exec_expect_rows), or 0. */
    uint32_t expected_rows;
    /* A consumer with enough rows for a batch allows a lookup join or a streamed scan to pause
     * instead of sending its next request. That input then returns STATUS_END, and goes on at the
     * next call. */
    enum { PAUSE_FORBIDDEN, PAUSE_ALLOWED, PAUSE_TAKEN } pause;
};

/* Begin and end an execution. Call execution_close even if execution_open or an operator has
 * failed. */
MUST_USE enum status execution_open(struct execution *execution, struct exec_context *context);
void execution_close(struct execution *execution);
/* Opens the stages of the node and its inputs, in execution->arena. Errors are reported in the
 * diagnostics. */
MUST_USE enum status stage_open(struct execution *execution, const struct plan_node *node,
                                struct stage **out);
MUST_USE static inline enum status stage_step(struct stage *stage, struct execution *execution) {
    if (stack_is_below(execution->stack_floor)) /* recursion must check the stack (STACK-1) */
        return stack_report_overrun(execution->eval->diagnostics);
    return stage->next(stage, execution);
}

/* Tells the operators from `stage` down that their consumer may stop after `row_count` more rows.
 * InnoDB locks a row only when it is needed, so they must not lock ahead of that. A consumer calls
 * it before each step, if exec_locks_rows. */
void exec_demand(struct stage *stage, uint64_t row_count);
/* Tells the operators from `stage` down that their consumer needs about `row_count` rows. Their
 * first batches then have EXPECTED_ROWS_MORE rows more, and each later one is EXPECTED_GROWTH times
 * as large. */
#define EXPECTED_ROWS_MORE 16
#define EXPECTED_GROWTH    4
void exec_expect_rows(struct stage *stage, uint64_t row_count);
/* Returns whether the rows of `node` are in the order that the plan expects. They are not if a join
 * has spilled (PRESORTED-1), or if a stored program makes an ordered GROUP lock its rows. The node
 * must have returned a row. */
bool exec_is_presorted(const struct execution *execution, const struct plan_node *node);
/* Returns whether the inner side of a hash join or nested loop join is in a spill file. */
bool exec_join_has_spilled(const struct stage *stage);

/* The values of some keys in one row, which later rows of a presorted input are compared with. */
struct run_keys {
    struct arena *arena; /* NULL until the first run_keys_set */
    struct value *values;
};
void run_keys_set(struct run_keys *run, struct execution *execution, const struct value *keys,
                  uint32_t count);

static inline bool exec_locks_rows(const struct execution *execution) {
    return execution->context->plan->locks_rows || txn_reads_lock(execution->context->txn);
}

static inline bool exec_releases_rejected(const struct execution *execution) {
    return exec_locks_rows(execution) && txn_releases_rejected(execution->context->txn);
}
/* Makes the operator record in stage->source which locked table row its current row came from, so
 * that a filter above can release the lock. Does nothing for an operator that cannot tell. */
void exec_track_source(struct stage *stage);
void exec_scan_track_source(struct stage *stage);
void exec_apply_track_source(struct stage *stage);

/* One constructor for each kind of node. Each sets the stage's `next`, `rewind` and `close`. */
struct stage *exec_scan_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_loose_scan_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_once_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_virtual_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_derived_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_cte_reuse_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_cte_work_open(struct execution *execution, const struct plan_node *node);
/* Wraps the operator of a node that has a one-time filter (plan_node.gate): conditions that are
 * evaluated once, before the first row. If one is not true, the node returns no rows. */
struct stage *exec_gate_open(struct execution *execution, struct stage *behind);
struct stage *exec_values_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_lookup_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_hash_open(struct execution *execution, const struct plan_node *node);
/* Lets a hash join read its inner side now. Each row of *rows_out has the join's keys, and then the
 * inner node's slots. It is NULL if the rows have spilled. */
MUST_USE enum status exec_hash_build(struct stage *stage, struct execution *execution,
                                     const struct value_table **rows_out);
struct stage *exec_loop_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_shard_join_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_lateral_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_json_table_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_filter_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_apply_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_group_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_project_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_distinct_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_sort_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_limit_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_set_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_window_open(struct execution *execution, const struct plan_node *node);

/* Operators call exec_yield once per row of work. Every EXEC_YIELD_ROWS calls, or earlier if other
 * work has used up the step, it counts the rows as work, and checks the memory budget and KILL
 * (SQL-EXEC-2). */
#define EXEC_YIELD_ROWS 64
MUST_USE enum status exec_yield_slow(struct execution *execution);
MUST_USE static inline enum status exec_yield(struct execution *execution) {
    if (++execution->since_yield < EXEC_YIELD_ROWS &&
        execution->context->waiter->work < WAIT_TURN_BYTES)
        return STATUS_OK;
    return exec_yield_slow(execution);
}
/* Counts the keys that a join has looked up with the scan, and the rows that it has returned. */
static inline void exec_observe(struct execution *execution, const struct plan_scan *scan,
                                uint64_t key_count, uint64_t row_count) {
    if (execution->context->budget == NULL || scan->is_grouped || scan->is_top) return;
    struct access_observation *seen =
        &execution->context->budget->observations[scan->bound->number];
    seen->index = scan->path->index;
    seen->part_count = scan->path->part_count;
    seen->key_count += key_count;
    seen->row_count += row_count;
}
/* Has the plan reviewed if the execution has exceeded its budget of work. Fails if the plan is to
 * be replaced. */
MUST_USE enum status exec_check_budget(struct execution *execution);
/* Reports a failure status, such as one from cluster/, as an error in the diagnostics. Returns the
 * status to pass up. */
MUST_USE enum status exec_report_failure(struct execution *execution, enum status status);
/* Reports ER_DATA_OUT_OF_RANGE (1690), naming the arithmetic that was pushed to the shards, if any.
 */
void exec_report_pushed_overflow(struct execution *execution);
/* Returns whether an expression has raised an error without failing. In strict mode a result that
 * is too long only records its error (FUNCTION-READ-2), so callers check this before they write. */
static inline bool exec_has_deferred_error(const struct execution *execution) {
    return execution->eval->diagnostics->error.number != 0;
}
/* Sets *passes_out to whether all conditions are true for the row in the slots. */
MUST_USE enum status exec_conditions(struct execution *execution, struct expr **conditions,
                                     uint32_t count, bool *passes_out);
/* Lets the expressions of the current row run the subqueries of an APPLY node (APPLY-3). This is
 * for an APPLY without an input, such as that of a join condition or an assignment. */
MUST_USE enum status exec_apply(struct execution *execution, const struct plan_node *node);
/* This is eval_context.read_deferred. `executor` is the execution. */
MUST_USE enum status exec_read_deferred(void *executor, const struct expr *expr, struct value *out);
/* Evaluates a join's conditions for the pair of rows in the slots. For a hash join, the caller has
 * already found the keys equal. */
MUST_USE enum status exec_join_passes(struct execution *execution, const struct plan_node *node,
                                      bool *passes_out);
/* Evaluates a LIMIT or OFFSET, which must be a non-negative integer. If `expr` is NULL, the result
 * is `absent`. */
MUST_USE enum status exec_count(struct execution *execution, const struct expr *expr,
                                uint64_t absent, uint64_t *count_out);
/* Turns *count, the rows that the statement's query has returned, into the value of FOUND_ROWS().
 * That includes the rows before the OFFSET, and with SQL_CALC_FOUND_ROWS those after the LIMIT. */
MUST_USE enum status exec_found_rows(struct execution *execution, uint64_t *count);

/* Evaluates and encodes the parameters of an UPDATE or DELETE that runs in the shards. Returns
 * STATUS_UNSUPPORTED if they are too large for a message. */
MUST_USE enum status exec_parameters(struct execution *execution, struct expr **exprs,
                                     uint32_t count, struct slice *out);
/* The options that can differ between the runs of one planned scan. */
struct scan_run {
    const struct access_positions *positions; /* the keys or ranges to read; at least one */
    enum scan_order order;
    struct arena *arena;  /* must live until the scan is closed */
    bool reads_ahead;     /* the scan may prefetch rows (exec_may_read_ahead) */
    bool locks_on_demand; /* lock only as many rows as the consumer needs (exec_demand) */
    uint32_t first_rows;  /* as in scan_spec */
    bool rejects_rows;    /* a later condition may reject its rows, and calls scan_reject */
    /* The caller handles a batch whose last row is a preview: the committed version of a row that
     * another transaction has locked (scan_batch.ends_with_preview). */
    bool takes_previews;
    const struct scan_join *join; /* the joins that the shards perform, or NULL */
    /* For a skip scan in the shards, the fields of scan_spec with these names. */
    uint8_t prefix_parts;
    struct slice suffixes;
};
/* Appends LIMIT plus OFFSET as the last parameter of a top-N scan (plan_scan.is_top). */
MUST_USE enum status exec_top_parameter(struct execution *execution, const struct plan_scan *scan,
                                        struct buffer *encoded);
/* Empties the scan's large Bloom filters as far as their total size exceeds bytes_max, so that they
 * accept every row. Returns the remaining size. */
#define SCAN_BLOOM_BYTES_MAX (MIB + 256 * KIB)
size_t exec_limit_bloom_filters(struct execution *execution, const struct plan_scan *plan,
                                size_t bytes_max);
/* Returns false if the joins are too small to be pushed down on this cluster. */
bool exec_pushes_joins(const struct execution *execution, const struct plan_shard_join *plan);
/* Finds the partitions that a scan or change must read: those that pruning leaves (`plan`, which
 * may be NULL) among those that the statement names. Sets *out to NULL if the table is not
 * partitioned or all are read (partition_choice.c). */
MUST_USE enum status exec_partitions(struct execution *execution, const struct bound_table *table,
                                     const struct plan_partitions *plan, struct arena *arena,
                                     const struct partition_set **out);
/* Returns whether rows may be prefetched, because all rows of the node will be read and the table
 * is neither locked nor changed. */
bool exec_may_read_ahead(const struct execution *execution, const struct plan_node *node,
                         const struct bound_table *table);
/* Encodes joins with the hash tables of their broadcast steps. `tables` is NULL if there are none.
 * Returns UNSUPPORTED if the SQL daemon has to join in this execution. */
MUST_USE enum status exec_joins_encode(const struct plan_shard_join *plan,
                                       struct execution *execution, const struct slice *tables,
                                       struct arena *arena, struct scan_join *out);
/* Sets spec_io->bundled if the scan is in the query's bundle, which the first such call reads. The
 * caller reports a failure. */
MUST_USE enum status exec_bundle_serve(struct execution *execution, const struct plan_scan *scan,
                                       struct scan_spec *spec_io);
/* Fails if the scan that was just opened does not read at the moment of execution->bundle. */
MUST_USE enum status exec_bundle_check(struct execution *execution);
/* The first describes a run of a scan, and the second also opens it. */
MUST_USE enum status exec_scan_spec(struct execution *execution, const struct plan_scan *plan,
                                    const struct scan_run *run, struct scan_spec *spec_out);
MUST_USE enum status exec_scan_start(struct execution *execution, const struct plan_scan *plan,
                                     const struct scan_run *run, struct scan **scan_out);
/* Returns whether the shards make the seeks of a skip scan or a loose index scan (EXEC-SKIP-3). */
bool exec_shards_skip(const struct execution *execution, const struct plan_scan *plan);
/* Finds the key ranges of a skip scan (exec/skip.c). If the shards make its seeks, it sets the
 * fields for that in *run_io. */
MUST_USE enum status exec_skip_find(struct execution *execution, const struct plan_scan *plan,
                                    struct scan_run *run_io, struct access_list *out);
/* exec_index_seek finds the first entry of the path's index in the ranges, and fills `points` with
 * the values of its first `count` parts. It returns STATUS_END if the ranges hold no entry. */
struct index_seek {
    const struct access_path *path;
    const struct access_list *ranges;
    struct arena *arena; /* holds the request and the points */
};
MUST_USE enum status exec_index_seek(struct execution *execution, const struct index_seek *seek,
                                     uint32_t count, struct access_interval *points);
/* Unpacks a row that a scan returned into the slots, and evaluates the scan's filter on it. */
MUST_USE enum status exec_load_row(struct execution *execution, const struct plan_scan *plan,
                                   struct slice row, bool *passes_out);
/* Computes the value that a SELECT would read from a VIRTUAL column, without its warnings. */
MUST_USE enum status exec_virtual_unchecked(struct eval_context *eval,
                                            const struct column_definition *column,
                                            const struct expr *expr, struct value *out);
/* Works like exec_virtual_unchecked, but reports no error if the expression has no value. */
MUST_USE enum status exec_virtual_quietly(struct eval_context *eval,
                                          const struct column_definition *column,
                                          const struct expr *expr, struct value *out);
/* These two compute the VIRTUAL columns of a table whose `virtuals` is not NULL. The first fills
 * the slots of those that the statement reads. The second fills those without a key in `values`,
 * which is a whole row of a table that the statement writes (VIRTUAL-COLUMN-2). */
MUST_USE enum status exec_virtuals_slots(struct execution *execution, const struct plan_scan *scan);
MUST_USE enum status exec_virtuals_values(struct execution *execution,
                                          const struct bound_table *table, struct value *values);

void exec_free_temporaries_slow(struct execution *execution);
/* Frees the values that expressions allocated for the current row. The consumer of an operator's
 * rows calls it after each row. Values that an operator has protected with exec_hold stay. */
static inline void exec_free_temporaries(struct execution *execution) {
    struct arena *arena = execution->eval->arena;
    bool is_unused =
        arena->at == execution->forgotten_at && arena->used_bytes == execution->forgotten_bytes;
    if (!is_unused && arena != execution->arena) exec_free_temporaries_slow(execution);
}
/* Protects the current row's temporary values from exec_free_temporaries until exec_release_hold.
 * *held_io belongs to the caller, and is NULL while the caller protects no row. */
static inline void exec_hold(struct execution *execution, struct holds **held_io) {
    if (*held_io != NULL) return;
    *held_io = execution->holds;
    execution->holds->count++;
    execution->holds->floor = arena_mark(execution->eval->arena);
}
static inline void exec_release_hold(struct holds **held_io) {
    if (*held_io != NULL) (*held_io)->count--;
    *held_io = NULL;
}

/* A separate arena of temporary values, for a subquery or lateral table that processes many rows
 * while one outer row stays. A zeroed struct is valid. */
struct temporary_scope {
    struct arena *arena, *outer_arena;
    struct holds holds, *outer_holds;
};
/* Frees the arena's contents. It must also be called before the first exec_scope_enter. */
void exec_scope_clear(struct execution *execution, struct temporary_scope *aside);
void exec_scope_enter(struct execution *execution, struct temporary_scope *aside);
void exec_scope_leave(struct execution *execution, const struct temporary_scope *aside);

/* Opens an arena that is freed with the execution. An operator uses it for stored rows, and may
 * reset it earlier. */
struct arena *exec_arena_open(struct execution *execution);
/* Sets all values that the node produces to NULL. An outer join does this to its inner side for a
 * row without a match. */
void exec_null_slots(struct execution *execution, const struct plan_node *node);

/* ---- stored rows ---- */

/* An array of rows in memory. Each row is a copy of the same elements (`slots`) of the array
 * through which operators pass their values. */
struct row_store {
    struct arena *arena;
    const uint32_t *slots;
    uint32_t slot_count;
    struct value *values; /* count * slot_count values */
    uint64_t count, capacity;
};
void row_store_open(struct row_store *store, struct arena *arena, const uint32_t *slots,
                    uint32_t slot_count);
/* Appends a deep copy of the slots as a new row. */
void row_store_add(struct row_store *store, const struct value *slots, struct waiter *waiter);
void row_store_load(const struct row_store *store, uint64_t row, struct value *slots);

/* A saved copy of the current row of an operator's input. Rows are passed in slots, an array of
 * values that all operators share. An operator that overwrites the input's slots with stored rows
 * must restore them before it asks the input for another row. The input may be a join, which then
 * loads only the values of its inner side. */
struct slot_image {
    const uint32_t *slots;
    uint32_t slot_count;
    bool is_taken;
    struct value *values; /* a shallow copy, whose bytes still belong to the input */
};
void slot_image_open(struct slot_image *image, struct arena *arena, const struct plan_node *input);
void slot_image_take(struct slot_image *image, const struct value *slots);
/* Writes the saved values back to the slots. Does nothing if none have been saved. */
void slot_image_restore(const struct slot_image *image, struct value *slots);

/* Returns whether the join is a semi-join or anti-join, for which the first match of an outer row
 * is enough. */
static inline bool exec_join_is_semi_or_anti(const struct plan_join *join) {
    return join->kind == JOIN_SEMI || join->kind == JOIN_ANTI;
}
/* Returns whether the join returns the outer rows that have no match, as a left join and an
 * anti-join do. */
static inline bool exec_join_returns_unmatched(const struct plan_join *join) {
    return join->kind == JOIN_LEFT || join->kind == JOIN_ANTI;
}

/* Adds a scan's keys and ranges to the counters of SHOW STATUS. */
void exec_count_read(struct execution *execution, const struct access_path *path,
                     uint32_t position_count);

#endif
