/* insert.c: INSERT and REPLACE. It builds each row from its values and sends the rows in batches.
 *
 *   VALUES, SET, SELECT --> values of all columns --> row bytes --> dml_batch --> txn_write
 *                           defaults, AUTO_INCREMENT (dml/counter.c)
 *
 *   (DML-INSERT-1) LAST_INSERT_ID() is the first generated value of a row that was inserted. The OK
 *       packet reports that value. If there is none, it reports the argument of
 *       LAST_INSERT_ID(expr), or else the last row's explicit value, provided that a row was
 *       inserted or changed.
 *   (DML-INSERT-2) INSERT .. SELECT from its own target reads all rows before it writes any. The
 *       planner arranges that (plan/source_buffer.c).
 *   (DML-INSERT-3) Each row that is inserted or replaced counts as 1 affected row. Each row that
 *       REPLACE deletes or ON DUPLICATE KEY UPDATE changes counts 1 more. A row that is found and
 *       left unchanged counts only with CLIENT_FOUND_ROWS.
 *   (DML-INSERT-5) ON DUPLICATE KEY UPDATE may read columns of the SELECT, so these are saved with
 *       each row (dml/source.c). If subqueries or variables are involved, each row is written
 *       before the next one is read instead.
 *   (DML-INSERT-6) The memory of a row is freed when its batch is flushed, so a long INSERT needs
 *       bounded memory. Results of subqueries share the evaluation arena, so that arena is kept if
 *       the statement has any.
 *   (DML-INSERT-7) A batch computes all its rows before it writes the first. That must not be
 *       observable, so rows are written one by one if a subquery or a stored function may read the
 *       target, or if ON DUPLICATE KEY UPDATE shares user variables with the rows. A hold
 *       (hold.h) keeps the batches until a trigger or function does read it.
 *   (DML-INSERT-8) Under a hold, explicit values raise the table's sequence only after their rows
 *       are written, because the repetition of a failed batch may stop at an earlier row.
 */
#include "sql/dml/insert.h"
#include "cluster/cluster.h"
#include "cluster/counters.h"
#include "cluster/database_quota.h"
#include "row/text/collation.h"
#include "sql/bind/bind.h"
#include "sql/dml/fill.h"
#include "sql/dml/foreign_key.h"
#include "sql/expr/node.h"

#define CLIENT_FOUND_ROWS 2
/* A longer row is not worth encoding twice to lock its parents early. */
#define EARLY_ROW_BYTES_MAX 65536

/* ---- building one row ---- */

/* Copies a column of the new row into its slot, where VALUES(c) and later expressions of the VALUES
 * list read it. */
static void publish(struct insertion *insertion, uint32_t column) {
    if (insertion->plan->new_row_slot == UINT32_MAX) return;
    insertion->execution->slots[insertion->plan->new_row_slot + column] = insertion->values[column];
}

/* Initializes the slots of the new row with the columns' defaults. An expression sees these values
 * if it reads a column that has not been assigned yet, as in `INSERT .. SET n = n + 1`. */
static void begin_row(struct insertion *insertion) {
    struct execution *execution = insertion->execution;
    const struct table_definition *definition = insertion->table->definition;
    if (insertion->plan->new_row_slot == UINT32_MAX) return;
    struct value *row = &execution->slots[insertion->plan->new_row_slot];
    for (uint32_t i = 0; i < insertion->plan->table->column_count; i++) {
        const struct column_definition *column = &definition->columns[i];
        if (column->default_kind == DEFAULT_VALUE)
            row[i] = column->default_value;
        else if (column->default_kind == DEFAULT_NOW)
            row[i] = dml_now(execution, column);
        else
            row[i] = column_type_is_nullable(&column->type) ? value_null()
                                                            : column_type_zero(&column->type);
    }
}

/* Reports a missing default with the view's name instead of the column's, because the user of a
 * view may not be allowed to know the column. */
static enum status report_view_default(struct insertion *insertion) {
    const struct bound_view_check *view = &insertion->plan->view_check;
    return diagnostics_error(insertion->execution->eval->diagnostics, ER_NO_DEFAULT_FOR_VIEW_FIELD,
                             arena_text(insertion->execution->arena, view->schema),
                             arena_text(insertion->execution->arena, view->view));
}

static bool lacks_default(const struct insertion *insertion,
                          const struct column_definition *column) {
    uint32_t mode = insertion->execution->eval->mode;
    return column->default_kind == DEFAULT_NONE && !column_type_is_nullable(&column->type) &&
           column->type.kind != COLUMN_ENUM && (mode & EVAL_STRICT) != 0 &&
           (mode & EVAL_IGNORE) == 0;
}

/* A ring index without a value gets 0 whatever its default is, so that ring.c numbers the row. */
static bool is_ring_index(const struct insertion *insertion, uint32_t column) {
    const struct table_definition *table = insertion->table->definition;
    return table_has_rings(table) && column == table_ring_column(table) &&
           insertion->execution->context->copy == NULL;
}

static enum status fill_default(struct insertion *insertion, uint32_t column) {
    const struct column_definition *definition = &insertion->table->definition->columns[column];
    if (is_ring_index(insertion, column)) {
        insertion->values[column] = column_type_zero(&definition->type);
        publish(insertion, column);
        return STATUS_OK;
    }
    bool is_of_view = insertion->plan->view_check.view.size > 0;
    if (is_of_view && lacks_default(insertion, definition)) return report_view_default(insertion);
    struct expr **expressions = insertion->plan->default_expressions;
    enum status status =
        dml_default(insertion->execution, definition,
                    expressions != NULL ? expressions[column] : NULL, &insertion->values[column]);
    if (status == STATUS_OK && definition->default_kind == DEFAULT_VALUE &&
        insertion->execution->context->copy == NULL)
        status = dml_check_date(insertion->execution, definition, &insertion->values[column]);
    publish(insertion, column);
    return status;
}

static bool may_get_value_later(const struct insertion *insertion, uint32_t column) {
    return dml_has_triggers(insertion->execution) && !is_ring_index(insertion, column) &&
           insertion->table->definition->columns[column].default_kind == DEFAULT_NONE;
}

/* Gives the columns that the statement does not list their defaults. */
static enum status fill_rest(struct insertion *insertion) {
    const struct table_definition *definition = insertion->table->definition;
    for (uint32_t i = 0; i < definition->column_count; i++) {
        bool is_filled = insertion->is_given[i] || (int32_t)i == insertion->counter_column ||
                         (int32_t)i == insertion->row_id_column;
        if (is_filled) continue;
        enum status status = STATUS_OK;
        if (may_get_value_later(insertion, i))
            insertion->values[i] = value_null();
        else
            status = fill_default(insertion, i);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* Handles the NOT NULL columns that are still NULL after the BEFORE triggers have run. */
static enum status check_nulls(struct insertion *insertion) {
    const struct table_definition *definition = insertion->table->definition;
    const struct value null = value_null();
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->column_count && status == STATUS_OK; i++) {
        const struct column_definition *column = &definition->columns[i];
        struct value *own = &insertion->values[i];
        bool is_generated = (column->options & COLUMN_GENERATED) != 0 ||
                            (int32_t)i == insertion->counter_column ||
                            (int32_t)i == insertion->row_id_column;
        if (is_generated || column_type_is_nullable(&column->type) || !value_is_null(own)) continue;
        if (insertion->is_given[i])
            status = dml_convert(insertion->execution, column, insertion->on_null, &null, own);
        else
            status = fill_default(insertion, i);
    }
    return status;
}

/* Converts `given` and stores it in the column at position `place` of the statement's column list.
 */
static enum status fill_given(struct insertion *insertion, uint32_t place,
                              const struct value *given) {
    uint32_t column = insertion->plan->columns[place];
    const struct column_definition *definition = &insertion->table->definition->columns[column];
    /* VALUES cannot set a generated column (BIND-CHANGE-4), but the query of a copy can. */
    if ((definition->options & COLUMN_GENERATED) != 0 && insertion->plan->query == NULL)
        return STATUS_OK;
    if ((int32_t)column == insertion->counter_column) {
        insertion->counter_given = *given;
        if (value_is_null(given)) {
            insertion->values[column] = value_null();
            return STATUS_OK;
        }
    }
    enum dml_null on_null =
        dml_has_triggers(insertion->execution) ? DML_NULL_LATER : insertion->on_null;
    enum status status =
        dml_convert(insertion->execution, definition, on_null, given, &insertion->values[column]);
    publish(insertion, column);
    return status;
}

/* Like fill_given, for the result of an expression whose type is `type`. */
static enum status fill_typed(struct insertion *insertion, uint32_t place,
                              const struct value *value, const struct column_type *type) {
    const struct column_definition *column =
        &insertion->table->definition->columns[insertion->plan->columns[place]];
    const struct value given =
        value_for_column(value, type, &column->type, insertion->execution->eval->arena);
    return fill_given(insertion, place, &given);
}

/* Like fill_typed, for a value that ALTER TABLE copies from the old table. */
static enum status fill_altered(struct insertion *insertion, uint32_t place,
                                const struct value *value, const struct column_type *type) {
    uint32_t column = insertion->plan->columns[place];
    struct value converted = *value;
    /* NULL in the AUTO_INCREMENT column gets a generated value. */
    if ((int32_t)column != insertion->counter_column || !value_is_null(value)) {
        enum status status = dml_convert_for_alter(insertion->execution,
                                                   &insertion->table->definition->columns[column],
                                                   type, value, &converted);
        if (status != STATUS_OK) return status;
    }
    if ((int32_t)column == insertion->counter_column) insertion->counter_given = converted;
    insertion->values[column] = converted;
    publish(insertion, column);
    return STATUS_OK;
}

static enum status fire(struct insertion *insertion, enum ast_trigger_time time) {
    const struct trigger_row row = {.table = insertion->table,
                                    .time = time,
                                    .event = AST_ON_INSERT,
                                    .new = insertion->values,
                                    .arena = insertion->execution->eval->arena};
    return dml_fire(insertion->execution, &row);
}

/* Runs the BEFORE INSERT triggers. They see 0 for an AUTO_INCREMENT value that is still to be
 * generated. Any other value that a trigger sets counts as explicit. */
static enum status fire_before(struct insertion *insertion, bool *is_given_io) {
    int32_t column = insertion->counter_column;
    if (!dml_has_triggers(insertion->execution)) return STATUS_OK;
    bool needs_generated =
        column >= 0 && (!*is_given_io || value_is_null(&insertion->counter_given));
    if (needs_generated) insertion->values[column] = value_of_int(0);
    enum status status =
        dml_generate(insertion->execution, insertion->table->definition,
                     &insertion->plan->generated, DML_NULL_LATER, insertion->values);
    if (status == STATUS_OK) status = fire(insertion, AST_BEFORE);
    if (status == STATUS_OK) status = check_nulls(insertion);
    if (status != STATUS_OK || column < 0) return status;
    /* NO_AUTO_VALUE_ON_ZERO keeps only a 0 that the statement has supplied. */
    if (needs_generated && insertion_counter_is_zero(insertion)) return STATUS_OK;
    *is_given_io = true;
    insertion->counter_given = insertion->values[column];
    return STATUS_OK;
}

static void note_given(struct insertion *insertion, uint32_t place, const struct expr *expr) {
    if (insertion->plan->columns[place] == insertion->table->definition->expiry_column)
        insertion->expiry_given = expr;
}

static enum status check_expiry(struct insertion *insertion) {
    const struct table_definition *table = insertion->table->definition;
    struct expiry_source source = {.expr = insertion->expiry_given,
                                   .generated = &insertion->plan->generated};
    insertion->expiry_given = NULL;
    if (!table_expires(table)) return STATUS_OK;
    if (!insertion->is_given[table->expiry_column] ||
        (source.expr != NULL && source.expr->kind == EXPR_DEFAULT)) {
        struct expr **defaults = insertion->plan->default_expressions;
        source.expr = defaults == NULL ? NULL : defaults[table->expiry_column];
        source.is_now = table->columns[table->expiry_column].default_kind == DEFAULT_NOW;
    }
    return dml_check_local_time(insertion->execution, table, source, insertion->values);
}

/* Evaluates WITH CHECK OPTION and the CHECK constraints. `counter` is the value supplied for the
 * AUTO_INCREMENT column, or NULL. */
static enum status check_row(struct insertion *insertion, const struct value *counter) {
    bool needs_generated =
        insertion->counter_column >= 0 && (counter == NULL || value_is_null(counter));
    if (insertion->view.check->count > 0 && needs_generated)
        insertion->values[insertion->counter_column] = value_of_int(0);
    enum status status = dml_check_view(insertion->execution, &insertion->view, insertion->values);
    if (status != STATUS_OK) return status;
    return dml_check_row(insertion->execution, insertion->table, &insertion->plan->checks,
                         insertion->values);
}

/* Returns the arena for the encoded row. If the batch has no arena of its own, a long row gets a
 * new one that is freed when this execution ends. In the statement's arena, each retry of the
 * statement would leave another copy. */
static struct arena *row_arena(const struct insertion *insertion) {
    struct execution *execution = insertion->execution;
    if (insertion->batch.arena != execution->arena) return insertion->batch.arena;
    bool is_long = dml_row_is_long(row_size_max(insertion->table->layout, insertion->values));
    return is_long ? exec_arena_open(execution) : execution->arena;
}

enum status insertion_decode(struct insertion *insertion, struct slice row) {
    return dml_decode(insertion->execution, insertion->plan->table, row, insertion->values);
}

enum status insertion_encode(struct insertion *insertion, struct slice *row_out) {
    const struct table *table = insertion->table;
    enum status status = STATUS_OK;
    if (insertion->plan->generated.count > 0)
        status = dml_arrays_complete(table, insertion->values, insertion->execution->eval->arena);
    if (status == STATUS_OK)
        status = dml_encode_row(insertion->execution, table, insertion->values,
                                row_arena(insertion), row_out);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(insertion->execution, status);
}

/* Adds the row to the batch of an upsert, or for a hold. Its AUTO_INCREMENT value is generated
 * later, when the row is checked for conflicts (ON-DUPLICATE-6) or sent (HOLD-4). */
static enum status propose_row(struct insertion *insertion, const struct value *counter) {
    struct row_write write = {.kind = ROW_INSERT,
                              .needs_counter = insertion_needs_counter(insertion, counter)};
    int32_t column = insertion->counter_column;
    if (write.needs_counter)
        insertion->values[column] =
            column_type_zero(&insertion->table->definition->columns[column].type);
    enum status status = insertion_encode(insertion, &write.row);
    if (status != STATUS_OK) return status;
    insertion_source_save(insertion);
    dml_batch_add(&insertion->batch, &write);
    return STATUS_OK;
}

/* ---- all rows ---- */

/* Sends rows whose AFTER triggers have run. These have seen the generated values, so the rows
 * cannot get others (DML-COUNTER-2). */
static enum status send_held(struct dml_batch *batch) {
    batch->redraw = NULL;
    const enum status status = dml_batch_send(batch, WRITE_PART);
    batch->redraw = insertion_redraw;
    return status;
}

static enum status join_hold(struct insertion *insertion) {
    struct execution *execution = insertion->execution;
    if (exec_has_deferred_error(execution)) return STATUS_INVALID;
    insertion->batch.written++;
    return dml_hold_add(execution->context->hold, &insertion->batch);
}

static enum status send_batch(struct insertion *insertion, enum write_extent extent) {
    if (insertion->joins_hold) return join_hold(insertion);
    if (insertion->is_upsert) return insertion_upsert(insertion, extent);
    if (dml_is_holding(insertion->execution)) return send_held(&insertion->batch);
    const struct exec_context *context = insertion->execution->context;
    struct dml_batch *batch = &insertion->batch;
    const uint64_t written = batch->written;
    enum status status = insertion_raise_counter(insertion);
    if (status != STATUS_OK) return status;
    status = dml_batch_send(batch, extent);
    if (status != STATUS_DISK_FULL || insertion->plan->is_ignore || context->fill != NULL ||
        context->copy != NULL || !database_quota_has_refused(context->cluster, context->waiter))
        return status;
    return insertion_prefer_duplicate(insertion, batch->writes[batch->written - written].row);
}

static enum status flush(struct insertion *insertion, enum write_extent extent) {
    enum status status = send_batch(insertion, extent);
    if (status == STATUS_OK) dml_batch_free_rows(&insertion->batch);
    return status;
}

/* Writes a batch that is not the whole statement. CREATE TABLE .. SELECT may also commit it. */
static enum status flush_part(struct insertion *insertion) {
    struct exec_context *context = insertion->execution->context;
    if (context->fill == NULL || context->fill->bulk != NULL) return flush(insertion, WRITE_PART);
    struct txn *reader = context->txn;
    context->txn = dml_fill_add(context, &insertion->batch);
    const enum status status = flush(insertion, WRITE_PART);
    context->txn = reader;
    if (status != STATUS_OK || !dml_fill_is_due(context->fill)) return status;
    return dml_fill_commit(insertion->execution);
}

/* Returns whether the statement is one row, and sends no request before or after that row's write
 * except the lookups of its parents. */
static bool is_lone_write(const struct insertion *insertion) {
    const struct exec_context *context = insertion->execution->context;
    const struct bound_insert *plan = insertion->plan;
    const struct table_definition *table = insertion->table->definition;
    return context->is_autocommit && plan->query == NULL && plan->row_count == 1 &&
           plan->subquery_count == 0 && !txn_has_locks(context->txn) &&
           !dml_has_triggers(insertion->execution) && insertion->group.index < 0 &&
           table->shadow == NULL && !table_has_rings(table) && !table_expires(table);
}

/* Returns whether the row's parents can be locked during the round trip for its AUTO_INCREMENT
 * value (FOREIGN-KEY-11). The keys of a multi-valued index may need that value to be encoded. */
static bool may_lock_parents_early(const struct insertion *insertion) {
    const struct exec_context *context = insertion->execution->context;
    const struct table *table = insertion->table;
    if (!is_lone_write(insertion) || context->insert_id != 0 ||
        !dml_parents_are_known(insertion->batch.foreign_keys, (uint32_t)insertion->counter_column))
        return false;
    return !cluster_sequence_is_cached(context->cluster, table) && !dml_has_key_lists(table);
}

/* Generates the AUTO_INCREMENT value of a row in a table with foreign keys. */
static enum status fill_child_counter(struct insertion *insertion) {
    struct execution *execution = insertion->execution;
    struct dml_foreign_keys *foreign_keys = insertion->batch.foreign_keys;
    const struct row_layout *layout = insertion->table->layout;
    const int32_t column = insertion->counter_column;
    struct slice row;
    if (!may_lock_parents_early(insertion)) return insertion_fill_counter(insertion, NULL);
    txn_begin_optimistic_locking(execution->context->txn);
    insertion->values[column] =
        column_type_zero(&insertion->table->definition->columns[column].type);
    if (!txn_is_optimistic(execution->context->txn) ||
        row_size_max(layout, insertion->values) > EARLY_ROW_BYTES_MAX ||
        dml_encode(execution, layout, insertion->values, execution->eval->arena, &row) != STATUS_OK)
        return insertion_fill_counter(insertion, NULL);
    const enum status begun = dml_parents_begin(foreign_keys, row);
    const enum status filled = insertion_fill_counter(insertion, NULL);
    const enum status status = dml_parents_end(foreign_keys, filled != STATUS_OK ? filled : begun);
    return filled != STATUS_OK || status == STATUS_OK ? status
                                                      : exec_report_failure(execution, status);
}

/* Completes the current row once its listed columns are set, and adds it to the batch. The
 * AUTO_INCREMENT value is generated after the checks, so a row that they refuse uses none. */
static enum status finish_row(struct insertion *insertion) {
    bool is_given =
        insertion->counter_column >= 0 && insertion->is_given[insertion->counter_column];
    /* A value with a side effect may have stopped the hold. */
    insertion->joins_hold &= dml_is_holding(insertion->execution);
    enum status status = fill_rest(insertion);
    if (status == STATUS_OK) status = fire_before(insertion, &is_given);
    if (status == STATUS_OK)
        status = dml_generate(insertion->execution, insertion->table->definition,
                              &insertion->plan->generated, insertion->on_null, insertion->values);
    const struct value *counter = is_given ? &insertion->counter_given : NULL;
    if (status == STATUS_OK) status = check_expiry(insertion);
    if (status == STATUS_OK) status = check_row(insertion, counter);
    if (status == STATUS_END) return STATUS_OK; /* IGNORE skipped the row. */
    if (status == STATUS_OK) status = insertion_fill_row_id(insertion);
    if (status != STATUS_OK) return status;
    if (insertion->is_upsert || insertion->joins_hold) return propose_row(insertion, counter);
    struct row_write write = {.kind = ROW_INSERT};
    const bool needs_counter = insertion_needs_counter(insertion, counter);
    if (needs_counter && insertion_group_needs_flush(insertion)) status = flush_part(insertion);
    if (status != STATUS_OK) return status;
    status = needs_counter && insertion->batch.foreign_keys != NULL
                 ? fill_child_counter(insertion)
                 : insertion_fill_counter(insertion, counter);
    if (status == STATUS_OK) status = insertion_encode(insertion, &write.row);
    if (status != STATUS_OK) return status;
    status = dml_check_partition(insertion->execution, insertion->plan->table, write.row);
    if (status == STATUS_OK) dml_batch_add(&insertion->batch, &write);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status flush_last(struct insertion *insertion, enum write_extent extent) {
    const struct dml_fill *fill = insertion->execution->context->fill;
    if (fill == NULL || fill->txn == NULL) return flush(insertion, extent); /* DML-FILL-2 */
    const enum status status = flush_part(insertion);
    return status == STATUS_OK ? dml_fill_commit(insertion->execution) : status;
}

/* Writes the single row in the batch, and runs the AFTER INSERT triggers if it was inserted. */
static enum status send_row(struct insertion *insertion) {
    uint64_t before = insertion->batch.written;
    enum status status = send_batch(insertion, WRITE_PART);
    bool is_there = insertion->batch.written > before;
    const struct table_definition *table = insertion->table->definition;
    if (is_there && table_has_rings(table))
        insertion->values[table_ring_column(table)] = insertion->batch.ring_number;
    return status == STATUS_OK && is_there ? fire(insertion, AST_AFTER) : status;
}

/* Goes on as if the current row had been written. Returns END while the batch has room. */
static enum status hold_row(struct insertion *insertion) {
    struct dml_batch *batch = &insertion->batch;
    const struct exec_context *context = insertion->execution->context;
    enum status status = fire(insertion, AST_AFTER);
    if (status != STATUS_OK) return status;
    if (!dml_batch_is_full(batch) && !dml_row_is_long(context->eval->arena->used_bytes))
        return STATUS_END;
    status = send_batch(insertion, WRITE_PART);
    if (status == STATUS_OK) status = dml_hold_send_rows(context->hold);
    return status == STATUS_OK ? insertion_raise_counter(insertion) : status; /* DML-INSERT-8 */
}

static enum status after_row(struct insertion *insertion) {
    insertion->row_at++;
    enum status status = exec_yield(insertion->execution);
    if (status != STATUS_OK || insertion->joins_hold) return status;
    if (dml_is_holding(insertion->execution))
        status = hold_row(insertion);
    else if (dml_has_triggers(insertion->execution))
        status = send_row(insertion);
    else if (insertion->is_row_by_row || dml_batch_is_full(&insertion->batch))
        status = flush_part(insertion);
    else
        return STATUS_OK;
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    dml_batch_free_rows(&insertion->batch);
    /* Keep the temporary values if the statement has subqueries, because later rows still need
     * their results, which are in the same arena (DML-INSERT-6). */
    if (insertion->plan->subquery_count == 0) exec_free_temporaries(insertion->execution);
    return STATUS_OK;
}

/* Handles the keyword DEFAULT in a VALUES list. */
static enum status fill_named_default(struct insertion *insertion, uint32_t column) {
    if (insertion->table->definition->columns[column].options & COLUMN_GENERATED) return STATUS_OK;
    if ((int32_t)column != insertion->counter_column) return fill_default(insertion, column);
    insertion->counter_given = value_null();
    return STATUS_OK;
}

static enum status insert_listed_row(struct insertion *insertion, struct expr **row) {
    struct execution *execution = insertion->execution;
    execution->eval->diagnostics->row_number = (uint32_t)insertion->row_at + 1;
    begin_row(insertion);
    /* Each subquery belongs to one row, so one call serves all rows. */
    const struct plan_node *apply = execution->context->plan->values_apply;
    enum status status = STATUS_OK;
    if (apply != NULL && execution->stages[apply->number] == NULL)
        status = exec_apply(execution, apply);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < insertion->plan->column_count; i++) {
        uint32_t column = insertion->plan->columns[i];
        note_given(insertion, i, row[i]);
        if (row[i]->kind == EXPR_DEFAULT) {
            status = fill_named_default(insertion, column);
        } else {
            struct value given;
            status = expr_eval(row[i], execution->eval, &given);
            if (status == STATUS_OK) status = fill_typed(insertion, i, &given, &row[i]->type);
        }
        if (status != STATUS_OK) return status;
    }
    return finish_row(insertion);
}

static struct value packed_value(const struct insertion *insertion,
                                 const struct ast_packed_literal *literal) {
    const struct eval_context *eval = insertion->execution->eval;
    struct slice text = slice_of(literal->text, literal->size);
    if (literal->kind == AST_LITERAL_INTEGER) {
        uint64_t number = 0;
        for (uint32_t i = 0; i < literal->size; i++)
            number = number * 10 + (uint64_t)(literal->text[i] - '0');
        if (literal->is_negative) return value_of_int(-(int64_t)number);
        return bind_literal_value(AST_LITERAL_INTEGER, number, text, 0, eval->arena);
    }
    if (literal->is_negative) text = slice_of(literal->text - 1, literal->size + 1);
    return bind_literal_value((enum ast_literal_kind)literal->kind, 0, text,
                              eval->connection_collation, eval->arena);
}

static enum status insert_packed_row(struct insertion *insertion,
                                     const struct ast_packed_literal *row) {
    insertion->execution->eval->diagnostics->row_number = (uint32_t)insertion->row_at + 1;
    begin_row(insertion);
    for (uint32_t i = 0; i < insertion->plan->column_count; i++) {
        enum status status;
        if (row[i].kind == AST_PACKED_DEFAULT) {
            status = fill_named_default(insertion, insertion->plan->columns[i]);
        } else {
            struct value given = packed_value(insertion, &row[i]);
            const uint32_t column = insertion->plan->columns[i];
            if (row[i].kind == AST_LITERAL_HEX && given.size > sizeof(uint64_t) &&
                column_kind_is_integer(insertion->table->definition->columns[column].type.kind))
                given = value_of_double(0x1p65); /* LITERAL-1 */
            status = fill_given(insertion, i, &given);
        }
        if (status != STATUS_OK) return status;
    }
    return finish_row(insertion);
}

static enum status insert_packed_run(struct insertion *insertion,
                                     const struct ast_packed_run *run) {
    CHECK(run->literal_count == insertion->plan->column_count);
    for (uint32_t i = 0; i < run->row_count; i++) {
        enum status status = insert_packed_row(insertion, &run->literals[i * run->literal_count]);
        if (status == STATUS_OK) status = after_row(insertion);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* Inserts the rows of a VALUES list in their written order. The parser stores runs of rows that
 * hold only literals in a packed form, and the other rows as expressions. */
static enum status insert_listed(struct insertion *insertion) {
    const struct bound_insert *plan = insertion->plan;
    uint32_t listed = 0, run = 0;
    while (insertion->row_at < plan->row_count) {
        enum status status;
        const struct ast_packed_run *next =
            run < plan->packed->count ? &plan->packed->items[run] : NULL;
        if (next != NULL && next->first_row == insertion->row_at) {
            status = insert_packed_run(insertion, next);
            run++;
        } else {
            status = insert_listed_row(insertion, plan->rows[listed++]);
            if (status == STATUS_OK) status = after_row(insertion);
        }
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

static enum status insert_selected_row(struct insertion *insertion,
                                       const struct plan_query *query) {
    struct execution *execution = insertion->execution;
    execution->eval->diagnostics->row_number = (uint32_t)insertion->row_at + 1;
    begin_row(insertion);
    for (uint32_t i = 0; i < insertion->plan->column_count; i++) {
        const struct bound_item *item = &query->items[i];
        const struct value *value = &execution->slots[item->slot];
        note_given(insertion, i, item->expr);
        const struct column_definition *column =
            &insertion->table->definition->columns[insertion->plan->columns[i]];
        /* The binder has already cast the items of a single SELECT. */
        struct value given = insertion->plan->query->arm_count > 1
                                 ? dml_selected_form(value, &column->type)
                                 : *value;
        const uint8_t *substitutes = insertion->plan->substitutes;
        enum status status = STATUS_OK;
        if (substitutes != NULL && substitutes[i] != 0)
            status = expr_substitute_backslash(execution->eval, substitutes[i], &given);
        if (status != STATUS_OK) return status;
        status = execution->context->copy == NULL ? fill_typed(insertion, i, &given, &item->type)
                                                  : fill_altered(insertion, i, value, &item->type);
        if (status != STATUS_OK) return status;
    }
    return finish_row(insertion);
}

static enum status insert_selected(struct insertion *insertion, uint64_t *found_rows_out) {
    struct execution *execution = insertion->execution;
    const struct plan_query *query = execution->context->plan->query;
    struct stage *root;
    enum status status = stage_open(execution, query->root, &root);
    while (status == STATUS_OK && (status = stage_step(root, execution)) == STATUS_OK) {
        if (insertion->row_at == 1) dml_hold_begin(execution);
        status = insert_selected_row(insertion, query);
        if (status == STATUS_OK) status = after_row(insertion);
        exec_free_temporaries(execution);
    }
    *found_rows_out = insertion->row_at;
    return status == STATUS_END ? exec_found_rows(execution, found_rows_out) : status;
}

/* ---- the statement ---- */

/* Returns whether each row must be written before the next is computed, because a trigger, a stored
 * function or ON DUPLICATE KEY UPDATE could otherwise see that rows are batched (DML-INSERT-5,
 * DML-INSERT-7). */
static bool is_row_by_row(const struct insertion *insertion) {
    const struct bound_insert *plan = insertion->plan;
    const bool assigns = insertion->execution->context->plan->bound->assigns_variables;
    if (plan->reads_target || dml_target_is_observed(insertion->execution)) return true;
    for (uint32_t i = 0; assigns && i < plan->on_duplicate_count; i++)
        if (expr_has_variable(plan->on_duplicate[i].value)) return true;
    return plan->reads_source_columns && insertion->source == NULL;
}

/* An upsert writes the rows of a table with rings one at a time. So INSERT IGNORE and LOAD DATA
 * LOCAL let the batch skip their duplicates, unless those must give back AUTO_INCREMENT values. */
static bool is_upsert(const struct bound_insert *plan) {
    const struct table_definition *table = plan->table->base->definition;
    if (plan->is_replace || plan->on_duplicate_count > 0) return true;
    return plan->is_ignore && (!table_has_rings(table) || table_auto_increment_column(table) >= 0);
}

static void hold_open(struct insertion *insertion) {
    const struct bound_insert *plan = insertion->plan;
    if (plan->reads_target || insertion->is_upsert || insertion->batch.is_one_change ||
        insertion->group.index >= 0 || insertion->execution->context->insert_id != 0)
        return;
    dml_hold_attach(&insertion->batch);
    if (plan->query == NULL) dml_hold_begin(insertion->execution);
}

static void insertion_open(struct insertion *insertion, struct execution *execution) {
    const struct bound_insert *plan = execution->context->plan->bound->insert;
    const struct table *table = plan->table->base;
    uint32_t column_count = table->definition->column_count;
    if (plan->is_ignore) execution->eval->mode |= EVAL_IGNORE;
    *insertion = (struct insertion){
        .execution = execution,
        .plan = plan,
        .table = table,
        .values = arena_alloc_zeroed(execution->arena, column_count * sizeof(struct value)),
        .is_given = arena_alloc_zeroed(execution->arena, column_count),
        .counter_column = table_auto_increment_column(table->definition),
        .row_id_column = table_row_id_column(table->definition),
        .on_null = dml_null_of(execution, plan->query != NULL ? 2 : plan->row_count),
        .counter.draw_size = 1,
        .is_upsert = is_upsert(plan),
        .joins_hold = dml_is_holding(execution),
        .view = {.check = &plan->view_check,
                 .applies = execution->context->plan->view_applies,
                 .table = plan->table}};
    for (uint32_t i = 0; i < plan->column_count; i++) insertion->is_given[plan->columns[i]] = 1;
    for (uint32_t i = 0; i < plan->generated.count; i++)
        insertion->is_given[plan->generated.columns[i].column] = 1;
    dml_batch_open(&insertion->batch, execution, table);
    if (plan->is_ignore) insertion->batch.on_duplicate = DUPLICATE_IGNORE;
    struct dml_foreign_keys *foreign_keys = dml_foreign_keys_open(execution, table, NULL);
    insertion->batch.foreign_keys = foreign_keys;
    insertion->batch.is_one_change = foreign_keys != NULL && dml_is_self_referencing(foreign_keys);
    if (foreign_keys != NULL && plan->row_count > 1)
        txn_begin_optimistic_locking(execution->context->txn);
    if (insertion->is_upsert) insertion_upsert_open(insertion);
    insertion->batch.context = insertion;
    insertion->batch.redraw = insertion_redraw;
    bool has_batches = plan->query != NULL || plan->row_count > 1;
    if (has_batches) {
        /* The encoded rows get their own arena, which is emptied after each batch is sent, so that
         * a long INSERT needs bounded memory (DML-INSERT-6). */
        insertion->batch.arena = exec_arena_open(execution);
        insertion->is_row_by_row = is_row_by_row(insertion);
    }
    if (execution->context->copy == NULL) return;
    /* The INSERT .. SELECT of an ALTER by copy evaluates expressions in a separate arena, so that
     * exec_free_temporaries can empty it after each row. */
    execution->eval->arena = exec_arena_open(execution);
}

/* Computes the insert id (DML-INSERT-1), the affected rows (DML-INSERT-3) and the info string of
 * the OK packet. */
static void insertion_result(const struct insertion *insertion, struct exec_result *result) {
    struct execution *execution = insertion->execution;
    const struct bound_insert *plan = insertion->plan;
    bool counts_found = (execution->context->capabilities & CLIENT_FOUND_ROWS) != 0;
    uint64_t copied = insertion->batch.written + insertion->updated;
    uint64_t changed = counts_found ? insertion->touched : insertion->updated;
    result->affected_rows = copied + insertion->deleted + changed;
    result->generated_id = insertion->batch.written > 0 ? insertion->counter.first_generated : 0;
    result->last_insert_id = result->generated_id;
    /* MySQL reports no explicit value for an INSERT .. SELECT with ON DUPLICATE KEY UPDATE or with
     * triggers, because it has reset its row buffer by then. */
    bool reports_explicit_id =
        plan->query == NULL || (plan->on_duplicate_count == 0 && !dml_has_triggers(execution));
    if (result->generated_id == 0 && copied > 0 && reports_explicit_id)
        result->last_insert_id = insertion->counter.last_value;
    if (plan->query == NULL && plan->row_count <= 1) return;
    uint64_t duplicates = insertion->deleted + (plan->query == NULL ? changed : insertion->updated);
    if (plan->is_ignore) duplicates = insertion->row_at - copied;
    result->info = slice_of_text(
        arena_printf(execution->arena, "Records: %llu  Duplicates: %llu  Warnings: %u",
                     (unsigned long long)insertion->row_at, (unsigned long long)duplicates,
                     (unsigned)execution->eval->diagnostics->warning_count));
}

enum status dml_insert(struct execution *execution, struct exec_result *result) {
    struct insertion insertion;
    insertion_open(&insertion, execution);
    enum status status = insertion_group_open(&insertion);
    if (status != STATUS_OK) return status;
    if (insertion.plan->query != NULL || insertion.plan->row_count > 1) hold_open(&insertion);
    status = insertion.plan->query != NULL ? insert_selected(&insertion, &result->found_rows)
                                           : insert_listed(&insertion);
    /* If the last batch is the whole statement, its request may also carry the commit. */
    bool is_whole = execution->context->is_autocommit && insertion.plan->query == NULL &&
                    insertion.plan->subquery_count == 0 &&
                    insertion.batch.count == insertion.row_at;
    if (status == STATUS_OK)
        status = flush_last(&insertion, is_whole ? WRITE_WHOLE_STATEMENT : WRITE_PART);
    status = dml_hold_end(execution, status);
    if (status == STATUS_OK && execution->context->hold != NULL)
        status = insertion_raise_counter(&insertion); /* DML-INSERT-8 */
    result->has_used_insert_id =
        execution->context->insert_id != 0 && insertion.counter.drawn.next != 0;
    if (status == STATUS_OK) insertion_result(&insertion, result);
    return status;
}

/* ---- rows of a hold (HOLD-4) ---- */

static enum status number_held_row(struct insertion *insertion, struct row_write write) {
    enum status status = STATUS_OK;
    if (insertion->counter_column >= 0 || insertion->row_id_column >= 0) {
        const struct value *given = &insertion->values[MAX(insertion->counter_column, 0)];
        status = insertion_decode(insertion, write.row);
        if (status == STATUS_OK) status = insertion_fill_row_id(insertion);
        if (status == STATUS_OK)
            status = insertion_fill_counter(insertion, write.needs_counter ? NULL : given);
        if (status == STATUS_OK) status = insertion_encode(insertion, &write.row);
    }
    if (status != STATUS_OK) return status;
    dml_batch_add(&insertion->batch, &write);
    exec_free_temporaries(insertion->execution);
    return exec_yield(insertion->execution);
}

enum status dml_insert_held(struct execution *execution, const struct row_write *writes,
                            struct counter_state *counter_out) {
    struct insertion insertion;
    insertion_open(&insertion, execution);
    enum status status = insertion_group_open(&insertion);
    for (uint32_t at = 0; at < insertion.plan->row_count && status == STATUS_OK; at++) {
        status = number_held_row(&insertion, writes[at]);
        if (status == STATUS_OK && dml_batch_is_full(&insertion.batch))
            status = send_held(&insertion.batch);
    }
    *counter_out = insertion.counter;
    return status == STATUS_OK ? send_held(&insertion.batch) : status;
}
