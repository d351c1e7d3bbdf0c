/* check.c: enforces CHECK constraints and the WITH CHECK OPTION of views.
 *
 * A CHECK constraint is evaluated once the row has the values that will be stored. A result of NULL
 * passes. A generated AUTO_INCREMENT value is not known yet, but DDL rejects a constraint on that
 * column with ER_CHECK_CONSTRAINT_REFERS_AUTO_INCREMENT_COLUMN (3818). A constraint that ALTER
 * TABLE is still adding refuses no row. A violation is reported to the ALTER instead (V12).
 *
 * WITH CHECK OPTION tests whether the view would show the new row. We copy the new values into the
 * slots that the view's conditions read. Here a result of NULL fails. The conditions see 0 for an
 * AUTO_INCREMENT value that is still to be generated, as in MySQL.
 */
#include "cluster/counters.h"
#include "sql/dml/copy.h"
#include "sql/dml/fill.h"

/* Returns the constraint's name for an error message. A generated name contains the table's name,
 * so in a copy or a bulk load it is built from the name that the table will finally have. */
static struct slice shown_name(const struct execution *execution,
                               const struct check_definition *check) {
    const struct exec_copy *copy = execution->context->copy;
    const struct dml_fill *fill = execution->context->fill;
    struct slice table = fill != NULL ? fill->shown_table : SLICE_EMPTY;
    if (copy != NULL) table = copy->shown_table;
    if (table.size == 0 || check->ordinal == 0) return check->name;
    return table_check_name(table, check->ordinal, execution->eval->arena);
}

static enum status report_violated(struct execution *execution,
                                   const struct check_definition *check) {
    const char *name = arena_text(execution->eval->arena, shown_name(execution, check));
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if ((execution->eval->mode & EVAL_IGNORE) == 0)
        return diagnostics_error(diagnostics, ER_CHECK_CONSTRAINT_VIOLATED, name);
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_CHECK_CONSTRAINT_VIOLATED, name);
    return STATUS_END;
}

/* Evaluates a constraint that is not validated yet. Its errors and warnings are not those of the
 * statement, and an error counts as a violation. */
static enum status check_unvalidated(struct execution *execution, const struct table *table,
                                     const struct bound_check *check) {
    struct eval_context *eval = execution->eval;
    struct diagnostics *own = eval->diagnostics, ignored;
    int truth;
    diagnostics_open(&ignored, eval->arena, 0);
    eval->diagnostics = &ignored;
    enum status status = expr_truth(check->condition, eval, &truth);
    eval->diagnostics = own;
    if (status == STATUS_OK && truth != 0 && ignored.error.number == 0) return STATUS_OK;
    if (status != STATUS_CANCELLED) status = txn_report_violation(execution->context->txn, table);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(execution, status);
}

static enum status check_public(struct execution *execution, const struct bound_check *check) {
    int truth;
    enum status status = expr_truth(check->condition, execution->eval, &truth);
    return status == STATUS_OK && truth == 0 ? report_violated(execution, check->definition)
                                             : status;
}

enum status dml_check_row(struct execution *execution, const struct table *table,
                          const struct bound_checks *checks, const struct value *values) {
    if (dml_trusts_rows(execution)) return STATUS_OK;
    uint32_t count = dml_has_triggers(execution) ? checks->all_count : checks->count;
    for (uint32_t i = 0; i < count; i++) {
        const struct bound_check *check = &checks->items[i];
        for (uint32_t c = 0; c < check->column_count; c++) {
            uint32_t column = check->columns[c];
            execution->slots[checks->row_slot + column] = values[column];
        }
        enum status status = check->definition->state == CONSTRAINT_UNVALIDATED
                                 ? check_unvalidated(execution, table, check)
                                 : check_public(execution, check);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

static enum status report_view_check(struct execution *execution, const struct dml_view *view) {
    const char *schema = arena_text(execution->eval->arena, view->check->schema);
    const char *name = arena_text(execution->eval->arena, view->check->view);
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if ((execution->eval->mode & EVAL_IGNORE) == 0)
        return diagnostics_error(diagnostics, ER_VIEW_CHECK_FAILED, schema, name);
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_VIEW_CHECK_FAILED, schema, name);
    return STATUS_END;
}

enum status dml_check_view(struct execution *execution, const struct dml_view *view,
                           const struct value *values) {
    if (view->check->count == 0) return STATUS_OK;
    for (uint32_t i = 0; i < view->table->column_count; i++) {
        const struct bound_column *column = view->table->columns[i];
        if (column != NULL) execution->slots[column->slot] = values[i];
    }
    for (uint32_t i = 0; i < view->check->count; i++) {
        enum status status = STATUS_OK;
        int truth;
        if (view->applies[i] != NULL) status = exec_apply(execution, view->applies[i]);
        if (status == STATUS_OK)
            status = expr_truth(view->check->conditions[i].value, execution->eval, &truth);
        if (status != STATUS_OK) return status;
        if (truth <= 0) return report_view_check(execution, view);
    }
    return STATUS_OK;
}
