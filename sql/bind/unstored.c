/* unstored.c: binding of the VIRTUAL columns that rows do not store (COLUMN_UNSTORED).
 *
 * Such a column is bound like any other column and has a slot. Names, privileges, metadata, outer
 * joins and grouping therefore need no special case. The scan fills the slot by evaluating the
 * column's expression (sql/exec/unstored.c).
 *
 *   (BIND-UNSTORED-1) The expressions are bound after the rest of the statement, because only then
 *       is it known which columns the statement reads. Their inputs become columns that the
 *       statement reads, but need no privilege.
 *   (BIND-UNSTORED-2) For a table that the statement writes, all unstored columns are bound,
 *       because triggers, constraints and other generated columns see the whole row.
 */
#include "sql/bind/private.h"

static bool is_target(const struct bound_statement *statement, const struct bound_table *table) {
    if (statement->kind == BOUND_INSERT) return statement->insert->table == table;
    for (uint32_t i = 0; statement->kind == BOUND_MODIFY && i < statement->modify->target_count;
         i++)
        if (statement->modify->targets[i].table == table) return true;
    return false;
}

static void read_inputs(struct binder *binder, struct bound_table *table, const struct expr *expr) {
    if (expr->kind == EXPR_VALUES) {
        (void)bind_column_of(binder, table, expr->column);
        table->columns[expr->column]->is_input = 1;
    }
    for (uint32_t i = 0; i < expr->arg_count; i++) read_inputs(binder, table, expr->args[i]);
}

static enum status bind_table(struct binder *binder, struct bound_table *table) {
    const struct column_definition *columns = table->base->definition->columns;
    const bool is_written = is_target(binder->statement, table);
    struct bound_unstored *unstored = arena_new(binder->arena, struct bound_unstored);
    struct row_scope own;
    enum status status = STATUS_OK;
    unstored->values = arena_array(binder->arena, struct expr *, table->column_count);
    row_scope_open(binder, &own, table);
    /* A generated column reads only earlier generated columns (BIND-GENERATED-1), so one pass from
     * the last column finds all that are needed. */
    for (uint32_t i = table->column_count; i-- > 0 && status == STATUS_OK;) {
        bool is_read = table->columns[i] != NULL;
        if (!column_is_unstored(&columns[i]) || !(is_read || is_written)) continue;
        status = bind_stored_text(binder, columns[i].default_text, &unstored->values[i]);
        if (status == STATUS_OK && is_read) read_inputs(binder, table, unstored->values[i]);
        table->unstored = unstored;
    }
    row_scope_close(binder, &own);
    unstored->row_slot = own.row.new_row_slot;
    return status;
}

void bind_note_unstored(struct binder *binder, struct bound_table *table) {
    if (table->base != NULL && table_has_unstored(table->base->definition))
        *BIND_PUSH(binder->arena, &binder->unstored_tables, &binder->unstored_table_count) = table;
}

enum status bind_unstored(struct binder *binder) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < binder->unstored_table_count && status == STATUS_OK; i++)
        status = bind_table(binder, binder->unstored_tables[i]);
    return status;
}
