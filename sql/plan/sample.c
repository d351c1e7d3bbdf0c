/* plan/sample.c: estimates the selectivity of conditions by evaluating them on sampled rows.
 *
 * A table's statistics include up to SAMPLE_ROWS_ALL rows from the shards (cluster/dictionary/).
 * About a hundred rows are enough to estimate a selectivity of 0.5 to within 0.1, and to recognize
 * one below 0.01. Unlike a histogram, the sample works for any combination of columns.
 *
 *   (SAMPLE-1) Constant subexpressions are evaluated once. A condition that calls a function on the
 *       row gets a fixed guess instead, because the function may be slow and this code cannot
 *       yield.
 *   (SAMPLE-2) The conditions are evaluated together, because conditions such as `city = .. AND
 *       country = ..` are correlated.
 *   (SAMPLE-3) They may also be correlated with the conditions that the access path covers. So only
 *       the sampled rows in the path count. These may be few, and the selectivity in the whole
 *       sample counts as PRIOR_ROWS more of them. If no row passes at all, the sample shows no
 *       correlation, and the estimate is that of the whole sample.
 */
#include "cluster/statistics.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define LIST_MAX   64  /* a longer IN list or OR would take too long to evaluate */
#define PRIOR_ROWS 2.0 /* SAMPLE-3 */

struct sample {
    struct planner *planner;
    struct slice rows[SAMPLE_ROWS_ALL];
    uint32_t row_count;
    struct eval_context eval;
    struct diagnostics discarded;
    struct expr **conditions;
    uint32_t condition_count;
    uint32_t filter_count; /* The later conditions are those of the access path (SAMPLE-3). */
    uint64_t *read;        /* the slots that the conditions read */
};

/* Returns whether the expression is cheap enough to evaluate on every sampled row (SAMPLE-1). */
static bool is_light(const struct expr *expr) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_SLOT:
    case EXPR_ROW:
    case EXPR_CALL:
    case EXPR_VARIABLE:
    case EXPR_DEFAULT:
    case EXPR_VALUES:
    case EXPR_ROUTINE: return false;
    case EXPR_COLUMN: return !expr->is_computed;
    default: break;
    }
    if (expr->arg_count > LIST_MAX) return false;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!is_light(expr->args[i])) return false;
    return true;
}

/* Returns the expression with its constant subexpressions replaced by their values. Returns NULL if
 * evaluating one fails. */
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

/* Adds a condition to those that are evaluated on the sample. Returns false if it cannot be
 * evaluated there. */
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

static void row_load(struct sample *sample, const struct bound_table *table, struct slice row) {
    struct eval_context *eval = &sample->eval;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        bool is_read =
            column != NULL && (sample->read[column->slot / 64] >> column->slot % 64 & 1) != 0;
        if (is_read)
            eval->slots[column->slot] = row_value(table->base->layout, row, i, eval->arena);
    }
}

static bool row_passes(struct sample *sample, uint32_t first, uint32_t end) {
    for (uint32_t i = first; i < end; i++) {
        int truth;
        if (expr_truth(sample->conditions[i], &sample->eval, &truth) != STATUS_OK || truth <= 0)
            return false;
    }
    return true;
}

/* Returns the fraction of the sampled rows that satisfy all conditions together (SAMPLE-2). The
 * result is smoothed, so that it is never 0. */
static double selectivity_of_rows(struct sample *sample, const struct bound_table *table) {
    uint32_t passed = 0, in_path = 0, passed_in_path = 0;
    const bool has_path = sample->condition_count > sample->filter_count;
    for (uint32_t i = 0; i < sample->row_count; i++) {
        const struct arena_mark mark = arena_mark(sample->eval.arena);
        row_load(sample, table, sample->rows[i]);
        const bool passes = row_passes(sample, 0, sample->filter_count);
        const bool is_in_path =
            has_path && row_passes(sample, sample->filter_count, sample->condition_count);
        passed += passes;
        in_path += is_in_path;
        passed_in_path += passes && is_in_path;
        arena_release(sample->eval.arena, &mark);
    }
    const double overall = (passed + 0.5) / (sample->row_count + 1);
    if (passed == 0) return overall;
    return (passed_in_path + PRIOR_ROWS * overall) / (in_path + PRIOR_ROWS);
}

static bool sample_open(struct sample *sample, struct planner *planner,
                        const struct bound_table *table, uint32_t condition_max) {
    const struct table_statistics *statistics = plan_statistics(planner, table->base);
    *sample = (struct sample){.planner = planner};
    bool is_eligible = statistics != NULL && planner->input->eval != NULL &&
                       rule_is_on(planner, RULE_CONDITION_FANOUT);
    if (is_eligible) sample->row_count = statistics_rows(statistics, table->base, sample->rows);
    if (sample->row_count < SAMPLE_ROWS_FEW) return false;
    sample->eval = *planner->input->eval;
    sample->eval.arena = planner->sets;
    /* An estimate is not worth long values, such as those of a padding CAST. They become NULL. */
    sample->eval.packet_bytes_max = MIN(sample->eval.packet_bytes_max, ARENA_CHUNK_BYTES);
    sample->eval.diagnostics = &sample->discarded;
    diagnostics_open(&sample->discarded, planner->sets, 0);
    sample->eval.slots =
        arena_alloc_zeroed(planner->sets, planner->slot_words * 64 * sizeof(struct value));
    sample->conditions = arena_array(planner->sets, struct expr *, condition_max + 1);
    sample->read = slots_new(planner);
    return true;
}

/* Estimates the selectivity of the conjuncts outside `covered`, among the rows that satisfy those
 * in `given` (SAMPLE-3). */
static double selectivity_among(struct planner *planner, const struct scan_goal *want,
                                uint64_t covered, uint64_t given) {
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
    if (sample != NULL && sample->condition_count > 0) {
        sample->filter_count = sample->condition_count;
        for (uint32_t i = 0; i < MIN(want->conjunct_count, 64u); i++)
            if ((given >> i & 1) != 0) (void)condition_take(sample, own, want->conjuncts[i]);
        selectivity *= selectivity_of_rows(sample, want->table);
    }
    plan_release(planner, &mark);
    return selectivity;
}

double plan_selectivity(struct planner *planner, const struct scan_goal *want, uint64_t covered) {
    return selectivity_among(planner, want, covered, 0);
}

double plan_matching_rows(struct planner *planner, const struct scan_goal *want,
                          const struct access_path *path) {
    const struct access_observation *seen = plan_observed(planner, want->table);
    const double least =
        seen != NULL && seen->key_count == 0 ? MAX(1.0, (double)seen->row_count) : 1;
    return MAX(least, path->rows * selectivity_among(planner, want, path->covered, path->covered));
}
