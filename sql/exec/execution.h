/* sql/exec/execution.h: what the operators share: their state, rows that are kept, pauses.
 */
#ifndef SQL_EXEC_EXECUTION_H
#define SQL_EXEC_EXECUTION_H

#include "sql/common/stack.h"
#include "sql/exec/exec.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/value_table.h"

/* An operator of a plan in one execution. */
struct stage;

/* Rows that stay in the slots while others pass, as the outer one of a join does, and may have
 * values in an arena of temporaries. See exec_forget. */
struct holds {
    uint32_t count;
    struct arena_mark floor; /* where the arena stood at the newest */
};

/* One run of one plan, or of one subquery's plan inside it. */
struct execution {
    struct exec_context *context;
    struct eval_context *eval;
    struct arena *arena;
    struct arena *eval_arena; /* that the context came with */
    struct value *slots;
    struct stage **stages; /* by plan_node.number; NULL: not opened */
    /* By plan_node.number: rows that a scan finds here instead of asking (exec/gather.c). NULL:
     * none does. */
    const struct scan_batch **gathered;
    uint64_t paused_us;     /* when the fiber was last resumed */
    struct holds *holds;    /* of eval->arena */
    struct holds own_holds; /* of the one that the execution began with */
    uintptr_t stack_floor;
    uint32_t since_yield; /* rows since exec_yield looked */
    uint64_t found_rows;  /* of SQL_CALC_FOUND_ROWS; UINT64_MAX: not counted */
    /* Where the arena of temporaries stood when it was reset last: most rows leave none. */
    const uint8_t *forgotten_at;
    size_t forgotten_bytes;
};

/* OK: a row is in the slots; END; or an error. */
typedef enum status stage_next(struct stage *stage, struct execution *execution);

/* The locked row that a stage's current row was made of. A filter that rejects the row passes this
 * to scan_reject, so that READ COMMITTED releases the lock. Only stages that turn each row of one
 * scan into at most one row have a source, since the lock must stay if any such row is accepted. */
struct scan_source {
    struct scan *scan; /* NULL: the row was not locked for this stage alone */
    struct scan_row row;
};

struct stage {
    const struct plan_node *node;
    stage_next *next;
    /* Starts anew: outer slots have changed. */
    void (*rewind)(struct stage *stage, struct execution *execution);
    void (*close)(struct stage *stage, struct execution *execution); /* NULL: nothing to close */
    struct stage *input, *inner;
    const struct scan_source *source; /* NULL: a rejection of its row releases no lock */
    uint32_t demand; /* exec_demand; 0: its consumer takes all rows, or no row is locked */
};

/* Before the first operator and after the last; what was opened is closed, whatever the status. */
MUST_USE enum status execution_open(struct execution *execution, struct exec_context *context);
void execution_close(struct execution *execution);
/* Opens the node and its inputs; state in execution->arena. Errors are in the diagnostics. */
MUST_USE enum status stage_open(struct execution *execution, const struct plan_node *node,
                                struct stage **out);
MUST_USE static inline enum status stage_step(struct stage *stage, struct execution *execution) {
    if (stack_is_below(execution->stack_floor)) /* STACK-1 */
        return stack_report_overrun(execution->eval->diagnostics);
    return stage->next(stage, execution);
}

/* Tells the operators from `stage` down that their consumer may stop after `row_count` more rows.
 * InnoDB locks a row only when it is needed, so they must not lock ahead of that. A consumer calls
 * it before each step, if exec_locks_rows. */
void exec_demand(struct stage *stage, uint64_t row_count);
static inline bool exec_locks_rows(const struct execution *execution) {
    return execution->context->plan->locks_rows || txn_reads_lock(execution->context->txn);
}

static inline bool exec_releases_rejected(const struct execution *execution) {
    return exec_locks_rows(execution) && txn_releases_rejected(execution->context->txn);
}
/* Makes `stage` keep its `source` up to date, if it can have one. */
void exec_track_source(struct stage *stage);
void exec_scan_track_source(struct stage *stage);
void exec_apply_track_source(struct stage *stage);

/* One maker per kind; they fill next, rewind, close. */
struct stage *exec_scan_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_loose_scan_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_once_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_virtual_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_derived_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_again_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_work_open(struct execution *execution, const struct plan_node *node);
/* In front of an operator whose node has a gate. */
struct stage *exec_gate_open(struct execution *execution, struct stage *behind);
struct stage *exec_values_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_lookup_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_hash_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_loop_open(struct execution *execution, const struct plan_node *node);
struct stage *exec_each_open(struct execution *execution, const struct plan_node *node);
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

/* After every row of work: yields, looks at the budget and at KILL now and then (SQL-EXEC-2). */
#define EXEC_YIELD_ROWS 64
MUST_USE enum status exec_yield_slow(struct execution *execution);
MUST_USE static inline enum status exec_yield(struct execution *execution) {
    if (++execution->since_yield < EXEC_YIELD_ROWS) return STATUS_OK;
    return exec_yield_slow(execution);
}
/* A status from cluster/ into the diagnostics; returns it. */
MUST_USE enum status exec_refused(struct execution *execution, enum status status);
/* Sets ER_DATA_OUT_OF_RANGE (1690) with the arithmetic that was pushed to shards, if any. */
void exec_report_pushed_overflow(struct execution *execution);
/* Was something computed that strict mode refuses (sql/expr/cast.c)? Asked before rows are
 * written. */
static inline bool exec_refuses(const struct execution *execution) {
    return execution->eval->diagnostics->error.number != 0;
}
/* All conditions true? */
MUST_USE enum status exec_conditions(struct execution *execution, struct expr **conditions,
                                     uint32_t count, bool *passes_out);
/* The subqueries of an APPLY without input, for the row that is in the slots. */
MUST_USE enum status exec_apply(struct execution *execution, const struct plan_node *node);
/* Do the pair's rows, which are in the slots, match? HASH: their keys are equal. */
MUST_USE enum status exec_join_passes(struct execution *execution, const struct plan_node *node,
                                      bool *passes_out);
/* A LIMIT or OFFSET: a non-negative integer; NULL expr gives `absent`. */
MUST_USE enum status exec_count(struct execution *execution, const struct expr *expr,
                                uint64_t absent, uint64_t *count_out);

/* The values of a pushed change's parameters, encoded. UNSUPPORTED: no message holds them. */
MUST_USE enum status exec_parameters(struct execution *execution, struct expr **exprs,
                                     uint32_t count, struct slice *out);
/* What one run of a plan's scan has of its own. */
struct scan_run {
    const struct access_positions *positions; /* at least one */
    enum scan_order order;
    struct arena *arena;  /* of what it needs until it is closed */
    bool reads_ahead;     /* see exec_may_read_ahead */
    bool locks_on_demand; /* see exec_demand */
    bool rejects_rows;    /* a later condition may reject its rows, and calls scan_reject */
    bool takes_previews;  /* the caller knows scan_batch.ends_with_preview */
};
/* The partitions that a scan or change asks: those that the conditions leave (`plan`, or NULL) of
 * those that the statement names. NULL: all, or there are none. (partition_choice.c) */
MUST_USE enum status exec_partitions(struct execution *execution, const struct bound_table *table,
                                     const struct plan_partitions *plan, struct arena *arena,
                                     const struct partition_set **out);
/* Will all rows of the node be read, while the table's are neither locked nor changed? */
bool exec_may_read_ahead(const struct execution *execution, const struct plan_node *node,
                         const struct bound_table *table);
MUST_USE enum status exec_scan_start(struct execution *execution, const struct plan_scan *plan,
                                     const struct scan_run *run, struct scan **scan_out);
/* Where to read for a path that skips (exec/skip.c). */
MUST_USE enum status exec_skip_find(struct execution *execution, const struct plan_scan *plan,
                                    struct arena *arena, struct access_list *out);
/* Finds the first entry of the path's index in the ranges, and fills `points` with the values of
 * its first `count` parts. Returns END if the ranges are empty. */
struct index_seek {
    const struct access_path *path;
    const struct access_list *ranges;
    struct arena *arena; /* of the request and the points */
};
MUST_USE enum status exec_index_seek(struct execution *execution, const struct index_seek *seek,
                                     uint32_t count, struct access_interval *points);
/* A row of the scan's output layout into the slots. */
void exec_load_row(struct execution *execution, const struct plan_scan *plan, struct slice row);

void exec_forget_slow(struct execution *execution);
/* Temporaries of a row that has been dealt with are not needed any more: called by whoever takes
 * rows from an operator, at each row. Those of a row that is held stay. */
static inline void exec_forget(struct execution *execution) {
    struct arena *arena = execution->eval->arena;
    bool is_unused =
        arena->at == execution->forgotten_at && arena->used_bytes == execution->forgotten_bytes;
    if (!is_unused && arena != execution->arena) exec_forget_slow(execution);
}
/* The row in the slots stays until exec_let_go. *held_io is the holder's; NULL: it holds none. */
static inline void exec_hold(struct execution *execution, struct holds **held_io) {
    if (*held_io != NULL) return;
    *held_io = execution->holds;
    execution->holds->count++;
    execution->holds->floor = arena_mark(execution->eval->arena);
}
static inline void exec_let_go(struct holds **held_io) {
    if (*held_io != NULL) (*held_io)->count--;
    *held_io = NULL;
}

/* Temporaries of their own, for what runs many rows while one of the statement stays. Zeroed memory
 * is one. */
struct aside {
    struct arena *arena, *outer_arena;
    struct holds holds, *outer_holds;
};
/* Forgets all that it has; before its first use, too. */
void exec_aside_clear(struct execution *execution, struct aside *aside);
void exec_aside_enter(struct execution *execution, struct aside *aside);
void exec_aside_leave(struct execution *execution, const struct aside *aside);

/* An arena that dies with the execution and may be reset before: for what is kept for a batch of
 * rows. */
struct arena *exec_arena_open(struct execution *execution);
/* NULL in all slots of the node: an outer join found nothing. */
void exec_null_slots(struct execution *execution, const struct plan_node *node);

/* Runs a subquery, whose outer slots are filled, and fills the slots of its result. */
MUST_USE enum status exec_subquery(struct execution *execution,
                                   const struct bound_subquery *subquery, struct stage *root);

/* ---- rows that are kept ---- */

/* Copies of some slots, one row after the other. */
struct row_store {
    struct arena *arena;
    const uint32_t *slots;
    uint32_t slot_count;
    struct value *values; /* count * slot_count */
    uint64_t count, capacity;
};
void row_store_open(struct row_store *store, struct arena *arena, const uint32_t *slots,
                    uint32_t slot_count);
/* Copies the slots, their bytes too. */
void row_store_add(struct row_store *store, const struct value *slots, struct waiter *waiter);
void row_store_load(const struct row_store *store, uint64_t row, struct value *slots);

/* The slots of an operator's input as the input left them. Whoever loads kept rows of its input
 * into the slots puts them back before the next step: the input may be in the middle of a row,
 * whose other half it will not load again. */
struct slot_image {
    const uint32_t *slots;
    uint32_t slot_count;
    bool is_taken;
    struct value *values; /* shallow: what they point to is the input's */
};
void slot_image_open(struct slot_image *image, struct arena *arena, const struct plan_node *input);
void slot_image_take(struct slot_image *image, const struct value *slots);
/* Nothing is done when none was taken. */
void slot_image_restore(const struct slot_image *image, struct value *slots);

/* One match of an outer row is enough. */
static inline bool exec_join_asks(const struct plan_join *join) {
    return join->kind == JOIN_SEMI || join->kind == JOIN_ANTI;
}
/* An outer row without match comes, too. */
static inline bool exec_join_gives_alone(const struct plan_join *join) {
    return join->kind == JOIN_LEFT || join->kind == JOIN_ANTI;
}

/* For SHOW STATUS. */
void exec_count_read(struct execution *execution, const struct access_path *path,
                     uint32_t position_count);

#endif
