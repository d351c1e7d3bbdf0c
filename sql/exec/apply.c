/* exec/apply.c: the APPLY operator, which runs subqueries and stores their results in slots.
 *
 * A slot is an element of the array of values that all operators and expressions share. An
 * uncorrelated subquery runs once. For IN, ANY and ALL its rows are kept (sql/exec/in_subquery.c).
 * A correlated subquery runs again when one of the outer values that it reads has changed since the
 * previous row.
 *
 *   (APPLY-1) While a subquery runs, temporary values go to an arena of its own. They can then be
 *       freed row by row, while those of the outer row stay.
 *   (APPLY-2) A cached result is written to its slots again for each row. An operator above, such
 *       as a sort, may have overwritten them with values whose memory has since been freed.
 *
 * The results are:
 *
 *     scalar, row   the only row's values; NULL if none; ER_SUBQUERY_NO_1_ROW (1242) if several
 *     EXISTS        1 if there is a row, else 0
 *     IN, ANY       1 if some comparison is true, else NULL if some is unknown, else 0
 *     ALL           0 if some comparison is false, else NULL if some is unknown, else 1
 */
#include "row/format/row.h"
#include "sql/exec/gather.h"
#include "sql/exec/in_subquery.h"

struct applied {
    struct stage *root;
    struct value *outer;        /* the outer values for which `result` was computed */
    struct value *result;       /* the cached result (APPLY-2) */
    struct arena *arena;        /* holds the bytes of `outer` and `result` */
    struct member_set *members; /* the rows of an uncorrelated IN, ANY or ALL, or NULL */
    bool is_known;
};

struct apply_stage {
    struct stage stage;
    struct applied *items;
    struct temporary_scope temporaries; /* the subqueries' temporary values (APPLY-1) */
    struct gatherer *gatherer;          /* batches the subqueries' lookups, or NULL */
    /* the subqueries that are evaluated once, before the first input row, have been evaluated */
    bool has_begun;
};

/* ---- one run ---- */

static uint32_t width_of(const struct bound_subquery *subquery) {
    return subquery->kind == SUBQUERY_ROW ? subquery->column_count : 1;
}

static void result_fill(struct execution *execution, const struct bound_subquery *subquery,
                        struct value value) {
    for (uint32_t i = 0; i < width_of(subquery); i++) execution->slots[subquery->slot + i] = value;
}

/* Reports that a scalar subquery returned several rows. Under IGNORE that is a warning, and the
 * result is NULL. */
static enum status report_several_rows(struct execution *execution,
                                       const struct bound_subquery *subquery) {
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if ((execution->eval->mode & EVAL_IGNORE) == 0)
        return diagnostics_error(diagnostics, ER_SUBQUERY_NO_1_ROW);
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_SUBQUERY_NO_1_ROW);
    result_fill(execution, subquery, value_null());
    return STATUS_OK;
}

/* Runs a scalar or row subquery, and copies the result's values into `arena`. */
static enum status run_scalar(struct execution *execution, const struct bound_subquery *subquery,
                              struct stage *root, struct arena *arena) {
    enum status status = stage_step(root, execution);
    if (status == STATUS_END) {
        result_fill(execution, subquery, value_null());
        return STATUS_OK;
    }
    if (status != STATUS_OK) return status;
    const struct bound_item *items = subquery->query->items;
    for (uint32_t i = 0; i < width_of(subquery); i++) {
        execution->slots[subquery->slot + i] = value_copy_yielding(
            &execution->slots[items[i].slot], arena, execution->context->waiter);
    }
    status = stage_step(root, execution);
    if (status == STATUS_OK) return report_several_rows(execution, subquery);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status run_exists(struct execution *execution, const struct bound_subquery *subquery,
                              struct stage *root) {
    if (exec_locks_rows(execution)) exec_demand(root, 1);
    enum status status = stage_step(root, execution);
    if (status != STATUS_OK && status != STATUS_END) return status;
    result_fill(execution, subquery, value_of_int(status == STATUS_OK));
    return STATUS_OK;
}

static enum status run_compared(struct execution *execution, const struct bound_subquery *subquery,
                                struct stage *root) {
    int decisive = subquery->kind == SUBQUERY_ALL ? 0 : 1;
    bool is_unknown = false;
    enum status status;
    while ((status = stage_step(root, execution)) == STATUS_OK) {
        int truth;
        status = exec_row_truth(execution, subquery, &truth);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (truth == decisive) {
            result_fill(execution, subquery, value_of_int(decisive));
            return STATUS_OK;
        }
        if (truth < 0) is_unknown = true;
        exec_free_temporaries(execution);
    }
    if (status != STATUS_END) return status;
    result_fill(execution, subquery, is_unknown ? value_null() : value_of_int(1 - decisive));
    return STATUS_OK;
}

static enum status run(struct execution *execution, const struct bound_subquery *subquery,
                       struct stage *root, struct arena *arena) {
    switch (subquery->kind) {
    case SUBQUERY_SCALAR:
    case SUBQUERY_ROW: return run_scalar(execution, subquery, root, arena);
    case SUBQUERY_EXISTS: return run_exists(execution, subquery, root);
    case SUBQUERY_IN:
    case SUBQUERY_ANY:
    case SUBQUERY_ALL: return run_compared(execution, subquery, root);
    }
    UNREACHABLE();
}

enum status exec_subquery(struct execution *execution, const struct bound_subquery *subquery,
                          struct stage *root) {
    struct holds *held = NULL;
    exec_hold(execution, &held);
    enum status status = run(execution, subquery, root, execution->arena);
    exec_release_hold(&held);
    return status;
}

/* ---- the operator ---- */

/* Returns whether the subquery is an uncorrelated IN, ANY or ALL, whose rows are computed once and
 * kept. */
static bool is_kept(const struct bound_subquery *subquery) {
    return subquery->operands != NULL && !subquery->is_correlated;
}

/* Returns whether the previous run is still valid, because the outer values that it read are
 * unchanged. A correlated IN, ANY or ALL always runs again, because its left operand may read any
 * slot. */
static bool is_current(const struct applied *applied, const struct bound_subquery *subquery,
                       const struct value *slots) {
    if (applied->members != NULL) return true;
    if (!applied->is_known || subquery->operands != NULL) return false;
    for (uint32_t i = 0; i < subquery->outer_slot_count; i++) {
        const struct value *now = &slots[subquery->outer_slots[i]];
        if (now->kind != applied->outer[i].kind || now->collation != applied->outer[i].collation ||
            !row_values_identical(now, &applied->outer[i])) {
            return false;
        }
    }
    return true;
}

/* Switches to an empty arena for the subquery's temporary values, so that they can be freed row by
 * row while those of the outer row stay (APPLY-1). */
static void subquery_begin(struct apply_stage *self, struct execution *execution) {
    exec_scope_clear(execution, &self->temporaries);
    exec_scope_enter(execution, &self->temporaries);
}

static enum status root_begin(struct execution *execution, const struct plan_apply *plan,
                              struct applied *applied) {
    if (applied->root == NULL) return stage_open(execution, plan->plan->root, &applied->root);
    applied->root->rewind(applied->root, execution);
    return STATUS_OK;
}

static enum status apply_run(struct apply_stage *self, struct execution *execution,
                             const struct plan_apply *plan, struct applied *applied) {
    const struct bound_subquery *subquery = plan->subquery;
    subquery_begin(self, execution);
    enum status status = root_begin(execution, plan, applied);
    if (status == STATUS_OK && is_kept(subquery) && !plan->always_runs) {
        status = member_set_make(execution, subquery, applied->root, &applied->members);
    } else if (status == STATUS_OK) {
        if (applied->arena == NULL) applied->arena = exec_arena_open(execution);
        arena_reset(applied->arena);
        for (uint32_t i = 0; i < subquery->outer_slot_count; i++) {
            applied->outer[i] =
                value_copy(&execution->slots[subquery->outer_slots[i]], applied->arena);
        }
        status = run(execution, subquery, applied->root, applied->arena);
    }
    applied->is_known = status == STATUS_OK;
    for (uint32_t i = 0; i < width_of(subquery); i++)
        applied->result[i] = execution->slots[subquery->slot + i];
    exec_scope_leave(execution, &self->temporaries);
    return status;
}

static enum status apply_one(struct apply_stage *self, struct execution *execution,
                             const struct plan_apply *plan, struct applied *applied) {
    const struct bound_subquery *subquery = plan->subquery;
    enum status status = STATUS_OK;
    if (plan->always_runs || !is_current(applied, subquery, execution->slots)) {
        status = apply_run(self, execution, plan, applied);
    } else {
        for (uint32_t i = 0; i < width_of(subquery); i++) /* restore the cached result */
            execution->slots[subquery->slot + i] = applied->result[i];
    }
    if (status != STATUS_OK || applied->members == NULL) return status;
    int truth;
    status = member_set_truth(applied->members, execution, &truth);
    result_fill(execution, subquery, truth < 0 ? value_null() : value_of_int(truth));
    return status;
}

static enum status apply_all(struct stage *stage, struct execution *execution) {
    struct apply_stage *self = (struct apply_stage *)stage;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < stage->node->apply.count && status == STATUS_OK; i++) {
        status = apply_one(self, execution, &stage->node->apply.items[i], &self->items[i]);
    }
    return status;
}

static enum status apply_next(struct stage *stage, struct execution *execution) {
    struct apply_stage *self = (struct apply_stage *)stage;
    if (!stage->node->apply.is_first) {
        enum status status = self->gatherer != NULL
                                 ? gatherer_next(self->gatherer, execution, stage->input)
                                 : stage_step(stage->input, execution);
        return status == STATUS_OK ? apply_all(stage, execution) : status;
    }
    enum status status = self->has_begun ? STATUS_OK : apply_all(stage, execution);
    if (status != STATUS_OK) return status;
    self->has_begun = true;
    return stage_step(stage->input, execution);
}

enum status exec_apply(struct execution *execution, const struct plan_node *node) {
    struct stage *apply = execution->stages[node->number];
    enum status status = STATUS_OK;
    if (apply == NULL) status = stage_open(execution, node, &apply);
    return status == STATUS_OK ? apply_all(apply, execution) : status;
}

enum status exec_join_passes(struct execution *execution, const struct plan_node *node,
                             bool *passes_out) {
    const struct plan_join *join = node->join;
    enum status status = join->apply == NULL ? STATUS_OK : exec_apply(execution, join->apply);
    if (status != STATUS_OK) return status;
    uint32_t known = node->kind == PLAN_HASH ? join->hashed_count : 0;
    return exec_conditions(execution, join->conditions + known, join->condition_count - known,
                           passes_out);
}

void exec_apply_track_source(struct stage *stage) {
    struct apply_stage *self = (struct apply_stage *)stage;
    if (self->gatherer != NULL && stage->source != NULL)
        stage->source = gatherer_track_source(self->gatherer);
}

static void apply_rewind(struct stage *stage, struct execution *execution) {
    struct apply_stage *self = (struct apply_stage *)stage;
    for (uint32_t i = 0; i < stage->node->apply.count; i++) {
        bool reads_outer = stage->node->apply.items[i].subquery->outer_slot_count > 0;
        if (reads_outer) self->items[i].is_known = false;
    }
    /* The subqueries' results must be written to their slots again, because an operator above may
     * have overwritten them (APPLY-2). */
    self->has_begun = false;
    if (self->gatherer != NULL) gatherer_rewind(self->gatherer);
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_apply_open(struct execution *execution, const struct plan_node *node) {
    struct apply_stage *self = arena_new(execution->arena, struct apply_stage);
    self->stage.next = apply_next;
    self->stage.rewind = apply_rewind;
    self->items = arena_alloc_zeroed(execution->arena, node->apply.count * sizeof *self->items);
    for (uint32_t i = 0; i < node->apply.count; i++) {
        const struct bound_subquery *subquery = node->apply.items[i].subquery;
        uint32_t count = subquery->outer_slot_count;
        self->items[i].outer = arena_array(execution->arena, struct value, MAX(count, 1u));
        self->items[i].result = arena_array(execution->arena, struct value, width_of(subquery));
    }
    self->gatherer = gatherer_open(execution, node);
    return &self->stage;
}
