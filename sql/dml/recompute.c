/* recompute.c: evaluates the expressions of stored rows again, for the binlog and CHECK TABLE. */
#include "sql/dml/recompute.h"

#include "cluster/read.h"

static enum status expressions_open(struct row_evaluator *evaluator) {
    const enum status status =
        bind_row_of_table(&evaluator->input, evaluator->table, NULL, &evaluator->bound);
    if (status != STATUS_OK) return status;
    evaluator->slots =
        arena_array(evaluator->input.arena, struct value, evaluator->bound.slot_count + 1);
    return STATUS_OK;
}

static void evaluate_columns(const struct row_evaluator *evaluator, struct eval_context *eval,
                             struct row_evaluation *result) {
    const struct table_definition *table = evaluator->table->definition;
    const struct bound_generated *generated = &evaluator->bound.generated;
    const uint32_t input_count =
        generated->row_slot == UINT32_MAX ? 0 : table_visible_column_count(table);
    for (uint32_t i = 0; i < input_count; i++)
        eval->slots[generated->row_slot + i] = result->values[i];
    for (uint32_t i = 0; i < generated->all_count; i++) {
        const uint32_t place = generated->all[i].column;
        const struct column_definition *column = &table->columns[place];
        struct value *recorded = &result->values[place], value;
        /* The hidden columns of this kind are key lists, which other key parts complete. */
        if ((column->options & COLUMN_HIDDEN) != 0 && column_kind_is_blob(column->type.kind))
            continue;
        if (exec_virtual_quietly(eval, column, generated->all[i].value, &value) != STATUS_OK) {
            result->has_failed = true;
        } else if (!row_values_identical(&value, recorded)) {
            const bool is_added = dml_is_unrecorded(column, recorded);
            result->key_differs |= !table_column_is_unkeyed_virtual(table, place);
            result->has_added |= is_added;
            if (is_added) *recorded = value;
            if (place < input_count) eval->slots[generated->row_slot + place] = value;
        }
    }
}

static void evaluate_checks(const struct bound_checks *checks, struct eval_context *eval,
                            struct row_evaluation *result) {
    for (uint32_t i = 0; i < checks->all_count; i++) {
        const struct bound_check *check = &checks->items[i];
        int truth;
        if (check->definition->state != CONSTRAINT_PUBLIC) continue;
        for (uint32_t c = 0; c < check->column_count; c++)
            eval->slots[checks->row_slot + check->columns[c]] = result->values[check->columns[c]];
        result->violates |= expr_truth(check->condition, eval, &truth) != STATUS_OK || truth == 0;
    }
}

enum status dml_evaluate_row(struct row_evaluator *evaluator, const struct eval_context *context,
                             struct slice row, struct row_evaluation *result_out) {
    const struct row_layout *layout = evaluator->table->layout;
    const enum status status = evaluator->slots == NULL ? expressions_open(evaluator) : STATUS_OK;
    if (status != STATUS_OK) return status;
    struct eval_context eval = *context;
    struct diagnostics ignored;
    arena_reset(evaluator->row_arena);
    diagnostics_open(&ignored, evaluator->row_arena, 0);
    eval.diagnostics = &ignored;
    eval.arena = evaluator->row_arena;
    eval.slots = evaluator->slots;
    eval.in_sets = NULL; /* Those belong to the IN lists of the statement. */
    eval.mode &= ~(uint32_t)EVAL_STRICT;
    *result_out = (struct row_evaluation){
        .values = arena_array(eval.arena, struct value, layout->column_count)};
    row_values(layout, row, eval.arena, result_out->values);
    evaluate_columns(evaluator, &eval, result_out);
    evaluate_checks(&evaluator->bound.checks, &eval, result_out);
    if (arena_over_budget(eval.arena)) return diagnostics_over_budget(context->diagnostics);
    waiter_count(eval.waiter, row.size + eval.arena->used_bytes / 8);
    return waiter_must_stop(eval.waiter) ? STATUS_CANCELLED : STATUS_OK;
}

enum status dml_count_outdated_rows(struct row_evaluator *evaluator,
                                    const struct eval_context *context, struct txn *txn,
                                    struct outdated_rows *counts_out) {
    struct buffer range = buffer_of(context->arena);
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = evaluator->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1};
    struct scan *scan;
    struct scan_batch batch;
    *counts_out = (struct outdated_rows){0};
    enum status status = scan_open(txn, &spec, context->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            struct row_evaluation row = {0};
            status = dml_evaluate_row(evaluator, context, batch.rows[i].bytes, &row);
            counts_out->differing_count += row.key_differs;
            counts_out->refused_count += row.has_failed || row.violates;
        }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}
