/* sql/exec/lateral_join.c: the nested loop join that runs its inner side again for each outer row.
 *
 * It serves LATERAL tables, a JSON_TABLE over a column, dependent joins, and a joined table that
 * is read by an index merge or an automatic index.
 *
 *     outer row in the slots --> rewind the inner side --> its rows, one per step --> conditions
 *
 *   - The outer row stays in the slots, where the inner side reads it. exec_hold protects its
 *     temporary values, and the inner side has an arena of its own.
 *   - A left join or anti-join returns an outer row without a match once, with NULL in the inner
 *     slots. A semi-join or anti-join stops at the first match.
 */
#include "sql/exec/gather.h"

struct lateral_stage {
    struct stage stage;
    /* the inner side's temporary values, which are freed separately */
    struct temporary_scope temporaries;
    /* Keeps the current outer row's temporary values from being freed. NULL if there is no such
     * row. */
    struct holds *outer;
    struct gatherer *gatherer; /* batches the inner side's lookups, or NULL */
    bool has_matched;
};

static enum status next_outer(struct lateral_stage *self, struct execution *execution) {
    struct stage *inner = self->stage.inner;
    enum status status = self->gatherer != NULL
                             ? gatherer_next(self->gatherer, execution, self->stage.input)
                             : stage_step(self->stage.input, execution);
    if (status != STATUS_OK) return status;
    self->has_matched = false;
    exec_hold(execution, &self->outer);
    inner->rewind(inner, execution);
    exec_scope_clear(execution, &self->temporaries);
    return STATUS_OK;
}

static enum status inner_step(struct lateral_stage *self, struct execution *execution) {
    exec_scope_enter(execution, &self->temporaries);
    enum status status = stage_step(self->stage.inner, execution);
    exec_scope_leave(execution, &self->temporaries);
    return status;
}

/* Loads the inner side's next row that satisfies the join conditions. */
static enum status next_match(struct lateral_stage *self, struct execution *execution) {
    const struct plan_join *join = self->stage.node->join;
    if (self->has_matched && exec_join_is_semi_or_anti(join)) return STATUS_END;
    enum status status;
    while ((status = inner_step(self, execution)) == STATUS_OK) {
        bool passes;
        status = exec_join_passes(execution, self->stage.node, &passes);
        if (status != STATUS_OK) return status;
        if (passes) {
            self->has_matched = true;
            return join->kind == JOIN_ANTI ? STATUS_END : STATUS_OK;
        }
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status;
}

static enum status lateral_next(struct stage *stage, struct execution *execution) {
    struct lateral_stage *self = (struct lateral_stage *)stage;
    for (;;) {
        enum status status = self->outer != NULL ? STATUS_OK : next_outer(self, execution);
        if (status == STATUS_OK) status = next_match(self, execution);
        if (status != STATUS_END || self->outer == NULL) return status;
        exec_release_hold(&self->outer);
        if (!self->has_matched && exec_join_returns_unmatched(stage->node->join)) {
            exec_null_slots(execution, stage->node->inner);
            return STATUS_OK;
        }
        exec_free_temporaries(execution);
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
}

static void lateral_rewind(struct stage *stage, struct execution *execution) {
    struct lateral_stage *self = (struct lateral_stage *)stage;
    exec_release_hold(&self->outer);
    if (self->gatherer != NULL) gatherer_rewind(self->gatherer);
    stage->input->rewind(stage->input, execution);
    stage->inner->rewind(stage->inner, execution);
}

struct stage *exec_lateral_open(struct execution *execution, const struct plan_node *node) {
    struct lateral_stage *self = arena_new(execution->arena, struct lateral_stage);
    self->stage.next = lateral_next;
    self->stage.rewind = lateral_rewind;
    self->gatherer = gatherer_open(execution, node);
    return &self->stage;
}
