/* exec/presorted.c: helpers for the operators that stream presorted rows (sql/plan/presorted.c). */
#include "sql/exec/execution.h"

#define EXPECTED_ROWS_MAX (1u << 20)

void exec_expect_rows(struct stage *stage, uint64_t row_count) {
    for (; stage != NULL && stage->node->may_stop_early; stage = stage->input)
        stage->expected_rows = (uint32_t)MIN(row_count, (uint64_t)EXPECTED_ROWS_MAX);
}

bool exec_is_presorted(const struct execution *execution, const struct plan_node *node) {
    for (; node->sorted_by == NULL; node = node->input) {
        if (node->kind == PLAN_GROUP && node->group->is_ordered)
            return !txn_reads_lock(execution->context->txn);
        if ((node->kind == PLAN_HASH || node->kind == PLAN_LOOP) &&
            exec_join_has_spilled(execution->stages[node->number]))
            return false;
    }
    return true;
}

void run_keys_set(struct run_keys *run, struct execution *execution, const struct value *keys,
                  uint32_t count) {
    if (run->arena == NULL) run->arena = exec_arena_open(execution);
    arena_reset(run->arena);
    run->values = arena_array(run->arena, struct value, count);
    values_copy_yielding(keys, count, run->values, run->arena, execution->context->waiter);
}
