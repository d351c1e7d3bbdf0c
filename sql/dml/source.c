/* source.c: saves the columns of an INSERT .. SELECT that ON DUPLICATE KEY UPDATE reads.
 *
 * Expressions read these columns from the slots, which hold only the current row of the SELECT. A
 * batch is processed after many rows were read, so each proposed row keeps a copy of the values
 * (DML-INSERT-5).
 */
#include "base/grow.h"
#include "sql/dml/insert.h"

struct source_values {
    uint32_t *slots;
    uint32_t slot_count, slot_capacity;
    struct value *current;     /* The SELECT's current value for each entry of `slots`. */
    struct packed_row **saved; /* The saved values for each write of the batch. */
    uint32_t saved_capacity;
};

static bool is_of_source(const struct insertion *insertion, const struct expr *expr) {
    const struct bound_insert *plan = insertion->plan;
    if (expr->kind != EXPR_COLUMN && expr->kind != EXPR_SLOT) return false;
    if (expr->kind == EXPR_COLUMN && expr->table == plan->table) return false;
    return expr->slot < plan->new_row_slot ||
           expr->slot - plan->new_row_slot >= plan->table->column_count;
}

static void slots_collect(struct insertion *insertion, const struct expr *expr) {
    struct source_values *source = insertion->source;
    if (is_of_source(insertion, expr)) {
        source->slots = array_grow(insertion->execution->arena, source->slots, source->slot_count,
                                   &source->slot_capacity, sizeof *source->slots);
        source->slots[source->slot_count++] = expr->slot;
    }
    for (uint32_t i = 0; i < expr->arg_count; i++) slots_collect(insertion, expr->args[i]);
}

void insertion_source_open(struct insertion *insertion) {
    const struct bound_insert *plan = insertion->plan;
    struct execution *execution = insertion->execution;
    if (!plan->reads_source_columns || plan->subquery_count > 0 || dml_has_triggers(execution))
        return;
    /* An assignment of ON DUPLICATE KEY UPDATE uses a user variable, which the SELECT may set anew
     * for each row. Rows then cannot be batched, so nothing is saved. */
    for (uint32_t i = 0; i < plan->on_duplicate_count; i++)
        if (expr_has_variable(plan->on_duplicate[i].value)) return;
    insertion->source = arena_new(execution->arena, struct source_values);
    for (uint32_t i = 0; i < plan->on_duplicate_count; i++)
        slots_collect(insertion, plan->on_duplicate[i].value);
    insertion->source->current =
        arena_array(execution->arena, struct value, insertion->source->slot_count + 1);
}

static void slots_assign(struct insertion *insertion, const struct value *values) {
    const struct source_values *source = insertion->source;
    for (uint32_t i = 0; i < source->slot_count; i++)
        insertion->execution->slots[source->slots[i]] = values[i];
}

void insertion_source_mark(struct insertion *insertion) {
    struct source_values *source = insertion->source;
    for (uint32_t i = 0; source != NULL && i < source->slot_count; i++)
        source->current[i] = insertion->execution->slots[source->slots[i]];
}

void insertion_source_restore(struct insertion *insertion) {
    if (insertion->source != NULL) slots_assign(insertion, insertion->source->current);
}

void insertion_source_save(struct insertion *insertion) {
    struct source_values *source = insertion->source;
    struct dml_batch *batch = &insertion->batch;
    if (source == NULL) return;
    insertion_source_mark(insertion);
    source->saved = array_grow(insertion->execution->arena, source->saved, batch->count,
                               &source->saved_capacity, sizeof *source->saved);
    source->saved[batch->count] =
        row_pack(insertion->execution, batch->arena, source->current, source->slot_count, 0);
    batch->bytes += source->saved[batch->count]->size;
}

void insertion_source_load(struct insertion *insertion, uint32_t at) {
    if (insertion->source != NULL) slots_assign(insertion, insertion->source->saved[at]->values);
}
