/* plan/sample.c: which share of a table's rows do conditions leave that no index knows?
 *
 * The shards gave some of their rows with the statistics (cluster/dictionary/). The conditions are
 * tried on these, so whatever they are about is known about as well as a hundred rows tell it: a
 * share of a half within a tenth, and whether it is less than a hundredth.
 *   (SAMPLE-1) What is computed of the statement's values is computed once. Functions of a row are
 *       guessed: nobody knows how long they take, and planning is not stopped in between.
 *   (SAMPLE-2) Conditions are tried together: those of `city = .. AND country = ..` are hardly
 *       independent.
 */
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define LIST_MAX 64 /* longer ones take too long */

struct sample {
    struct planner *planner;
    struct slice rows[SAMPLE_ROWS_ALL];
    uint32_t row_count;
    struct eval_context eval;
    struct diagnostics unheard;
    struct expr **conditions;
    uint32_t condition_count;
    uint64_t *read; /* slots */
};

/* SAMPLE-1 */
static bool is_light(const struct expr *expr) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_SLOT:
    case EXPR_ROW:
    case EXPR_CALL:
    case EXPR_VARIABLE:
    case EXPR_DEFAULT:
    case EXPR_VALUES:
    case EXPR_ROUTINE: return false;
    default: break;
    }
    if (expr->arg_count > LIST_MAX) return false;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!is_light(expr->args[i])) return false;
    return true;
}

/* The condition with the statement's values in it; NULL: one cannot be computed now. */
static struct expr *with_values(struct sample *sample, struct expr *expr) {
    struct arena *arena = sample->planner->sets;
    if (expr->kind == EXPR_CONSTANT) return expr;
    if ((expr->flags & EXPR_STATEMENT_CONSTANT) != 0) {
        struct value value;
        if (expr_eval(expr, &sample->eval, &value) != STATUS_OK) return NULL;
        return expr_constant(arena, value, &expr->type);
    }
    if (expr->arg_count == 0) return expr;
    struct expr *copy = expr_copy(arena, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        copy->args[i] = with_values(sample, expr->args[i]);
        if (copy->args[i] == NULL) return NULL;
    }
    return copy;
}

/* False: the condition is not one for the sample. */
static bool condition_take(struct sample *sample, const uint64_t *own, struct expr *expr) {
    const uint8_t unknown = EXPR_NOT_DETERMINISTIC | EXPR_WAITS | EXPR_HAS_SUBQUERY;
    struct planner *planner = sample->planner;
    uint64_t *slots = slots_new(planner);
    expr_slots(expr, slots);
    if ((expr->flags & unknown) != 0 || !slots_contain(planner, own, slots)) return false;
    struct expr *condition = with_values(sample, expr);
    if (condition == NULL || !is_light(condition)) return false;
    slots_add(planner, sample->read, slots);
    sample->conditions[sample->condition_count++] = condition;
    return true;
}

static bool row_passes(struct sample *sample, const struct bound_table *table, struct slice row) {
    struct eval_context *eval = &sample->eval;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        bool is_read =
            column != NULL && (sample->read[column->slot / 64] >> column->slot % 64 & 1) != 0;
        if (is_read)
            eval->slots[column->slot] = row_value(table->base->layout, row, i, eval->arena);
    }
    for (uint32_t i = 0; i < sample->condition_count; i++) {
        int truth;
        if (expr_truth(sample->conditions[i], eval, &truth) != STATUS_OK || truth <= 0)
            return false;
    }
    return true;
}

/* SAMPLE-2 */
static double selectivity_of_rows(struct sample *sample, const struct bound_table *table) {
    uint32_t passed = 0;
    if (sample->condition_count == 0) return 1;
    for (uint32_t i = 0; i < sample->row_count; i++) {
        const struct arena_mark mark = arena_mark(sample->eval.arena);
        passed += row_passes(sample, table, sample->rows[i]);
        arena_release(sample->eval.arena, &mark);
    }
    return (passed + 0.5) / (sample->row_count + 1);
}

static bool sample_open(struct sample *sample, struct planner *planner,
                        const struct bound_table *table, uint32_t condition_max) {
    const struct table_statistics *statistics = plan_statistics(planner, table->base);
    *sample = (struct sample){.planner = planner};
    bool is_asked = statistics != NULL && planner->input->eval != NULL &&
                    rule_is_on(planner, RULE_CONDITION_FANOUT);
    if (is_asked) sample->row_count = statistics_rows(statistics, table->base, sample->rows);
    if (sample->row_count < SAMPLE_ROWS_FEW) return false;
    sample->eval = *planner->input->eval;
    sample->eval.arena = planner->sets;
    sample->eval.diagnostics = &sample->unheard;
    diagnostics_open(&sample->unheard, planner->sets, 0);
    sample->eval.slots =
        arena_alloc_zeroed(planner->sets, planner->slot_words * 64 * sizeof(struct value));
    sample->conditions = arena_array(planner->sets, struct expr *, condition_max + 1);
    sample->read = slots_new(planner);
    return true;
}

double plan_selectivity(struct planner *planner, const struct scan_goal *want, uint64_t covered) {
    double selectivity = 1;
    struct sample *sample = NULL;
    const struct plan_mark mark = plan_mark(planner);
    uint64_t *own = slots_new(planner);
    slots_of_table(want->table, own);
    for (uint32_t i = 0; i < want->conjunct_count; i++) {
        if (i < 64 && (covered >> i & 1) != 0) continue;
        bool is_first = sample == NULL;
        if (is_first) sample = arena_new(planner->sets, struct sample);
        if (is_first) (void)sample_open(sample, planner, want->table, want->conjunct_count);
        bool is_tried =
            sample->conditions != NULL && condition_take(sample, own, want->conjuncts[i]);
        if (!is_tried) selectivity *= selectivity_guess(want->conjuncts[i]);
    }
    if (sample != NULL) selectivity *= selectivity_of_rows(sample, want->table);
    plan_release(planner, &mark);
    return selectivity;
}
