/* dml/settle.c: a row with the key is there already: REPLACE deletes it, ON DUPLICATE KEY UPDATE
 * changes it.
 *
 *   duplicate in index i --> the old row, read by the new row's key in i, locked --> settled
 *                        --> next write
 *
 *   (DML-SETTLE-1) The old row may be gone when it is read (deleted meanwhile): the insert is tried
 *       again.
 *   (DML-SETTLE-2) A new row may meet several old ones, one a key: REPLACE goes on until the
 *       insert succeeds.
 *   (DML-SETTLE-3) ON DUPLICATE KEY UPDATE changes the first one met; if that meets another, it is
 *       error 1062.
 *   (DML-SETTLE-4) REPLACE takes no row away whose key it did not name: where a generated value is
 *       taken, as a column's largest is in the end, that is error 1062.
 *   (DML-SETTLE-5) Each duplicate has temporaries of its own: small rows may meet large ones.
 */
#include "base/lengthy.h"
#include "row/text/collation.h"
#include "sql/dml/insert.h"

enum dml_duplicate insertion_on_duplicate(const struct bound_insert *plan) {
    if (plan->is_replace || plan->on_duplicate_count > 0) return DUPLICATE_SETTLE;
    return plan->is_ignore ? DUPLICATE_IGNORE : DUPLICATE_ERROR;
}

static void key_position(struct slice row, struct arena *arena, struct scan_spec *spec) {
    struct buffer key = buffer_of(arena), positions = buffer_of(arena);
    key_of_row(spec->table->index_keys[spec->index], row, &key);
    scan_add_point(&positions, buffer_slice(&key));
    spec->position_kind = POSITION_POINTS;
    spec->positions = buffer_slice(&positions);
    spec->position_count = 1;
}

/* NOT_FOUND: (DML-SETTLE-1). The row's bytes are temporaries. */
static enum status read_old_row(struct insertion *insertion, struct slice row, uint32_t index,
                                struct slice *old_out) {
    struct execution *execution = insertion->execution;
    struct scan_spec spec = {
        .table = insertion->table, .index = index, .lock_mode = LOCK_EXCLUSIVE};
    if (index_is_multi_valued(&insertion->table->definition->indexes[index]))
        dml_array_positions(row, execution->eval->arena, &spec);
    else
        key_position(row, execution->eval->arena, &spec);
    struct scan *scan;
    enum status status = scan_open(execution->context->txn, &spec, execution->eval->arena, &scan);
    if (status != STATUS_OK) return exec_refused(execution, status);
    struct scan_batch batch;
    status = scan_next(scan, &batch);
    if (status == STATUS_OK)
        *old_out =
            lengthy_keep(execution->context->waiter, execution->eval->arena, batch.rows[0].bytes);
    scan_close(scan);
    if (status == STATUS_END) return STATUS_NOT_FOUND;
    return status == STATUS_OK ? STATUS_OK : exec_refused(execution, status);
}

/* ---- REPLACE ---- */

static enum status replace_old(struct insertion *insertion, const struct row_write *write,
                               uint32_t index) {
    struct slice old_row;
    enum status status = read_old_row(insertion, write->row, index, &old_row);
    if (status == STATUS_NOT_FOUND) return STATUS_OK;
    if (status != STATUS_OK) return status;
    bool is_noticed =
        insertion->table->referrer_count > 0 || dml_has_triggers(insertion->execution);
    if (!is_noticed && lengthy_equal(insertion->execution->context->waiter, old_row, write->row))
        return STATUS_END;
    struct row_write gone = {.kind = ROW_DELETE, .old_row = old_row};
    status = dml_fire_write(insertion->execution, insertion->table, AST_BEFORE, &gone);
    if (status == STATUS_OK) status = dml_write_one(&insertion->batch, &gone);
    CHECK(status != STATUS_DUPLICATE);
    if (status != STATUS_OK) return status;
    insertion->deleted++;
    return dml_fire_write(insertion->execution, insertion->table, AST_AFTER, &gone);
}

/* DML-SETTLE-4 */
static bool is_generated_key(const struct insertion *insertion, const struct row_write *write,
                             uint32_t index) {
    const struct index_definition *key = &insertion->table->definition->indexes[index];
    if (insertion->first_generated == 0) return false;
    if ((int32_t)key->parts[0].column != insertion->counter_column) return false;
    uint64_t number;
    struct value value =
        row_value(insertion->table->layout, write->row, (uint32_t)insertion->counter_column,
                  insertion->execution->eval->arena);
    return value_to_uint(&value, &number) == STATUS_OK && number > insertion->explicit_max;
}

/* (DML-SETTLE-2). The same row again is left as it is and counts once, unless a foreign key or a
 * trigger would notice that it goes. */
static enum status replace(struct insertion *insertion, const struct row_write *write,
                           uint32_t index) {
    struct execution *execution = insertion->execution;
    for (;;) {
        if (is_generated_key(insertion, write, index))
            return dml_duplicate_error(execution, txn_error(execution->context->txn), SLICE_EMPTY);
        enum status status = replace_old(insertion, write, index);
        if (status != STATUS_OK && status != STATUS_END) return status;
        if (status == STATUS_OK) {
            status = dml_write_one(&insertion->batch, write);
            if (status == STATUS_DUPLICATE) {
                index = txn_error(insertion->execution->context->txn)->index;
                continue;
            }
            if (status != STATUS_OK) return status;
        }
        insertion->replaced++;
        return STATUS_OK;
    }
}

/* ---- ON DUPLICATE KEY UPDATE ---- */

static void load_old_row(struct insertion *insertion, struct slice old_row, struct value *values) {
    struct execution *execution = insertion->execution;
    const struct bound_table *table = insertion->plan->table;
    row_values(insertion->table->layout, old_row, execution->eval->arena, values);
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] != NULL) execution->slots[table->columns[i]->slot] = values[i];
    }
}

static void load_new_row(struct insertion *insertion, struct slice row) {
    struct execution *execution = insertion->execution;
    if (insertion->plan->new_row_slot == UINT32_MAX) return;
    for (uint32_t i = 0; i < insertion->plan->table->column_count; i++) {
        execution->slots[insertion->plan->new_row_slot + i] =
            row_value(insertion->table->layout, row, i, execution->eval->arena);
    }
}

static enum status update_old(struct insertion *insertion, struct slice old_row) {
    struct execution *execution = insertion->execution;
    struct dml_update update = {.table = insertion->plan->table,
                                .assignments = insertion->plan->on_duplicate,
                                .assignment_count = insertion->plan->on_duplicate_count,
                                .generated = &insertion->plan->generated,
                                .applies = execution->context->plan->on_duplicate,
                                .old_row = old_row,
                                .arena = execution->eval->arena,
                                .checks = &insertion->plan->checks,
                                .view = insertion->view,
                                .on_null = insertion->on_null,
                                .values = arena_array(execution->eval->arena, struct value,
                                                      insertion->table->layout->column_count)};
    load_old_row(insertion, old_row, update.values);
    enum status status = dml_update_row(execution, &update);
    if (status != STATUS_OK) return status;
    insertion->touched++;
    uint64_t number;
    int32_t counter = insertion->counter_column;
    if (counter >= 0 && value_to_uint(&update.values[counter], &number) == STATUS_OK) {
        insertion->last_counter = number;
    }
    struct row_write write = {.kind = ROW_UPDATE, .row = update.row, .old_row = old_row};
    if (update.is_changed) {
        insertion->updated++;
        status = dml_write_one(&insertion->batch, &write);
    }
    if (status == STATUS_OK) return dml_fire_write(execution, insertion->table, AST_AFTER, &write);
    if (status != STATUS_DUPLICATE && status != STATUS_END) return status;
    if (!insertion->plan->is_ignore) { /* DML-SETTLE-3 */
        return dml_duplicate_error(execution, txn_error(execution->context->txn), SLICE_EMPTY);
    }
    insertion->updated--;
    return STATUS_OK;
}

static enum status update(struct insertion *insertion, const struct row_write *write,
                          uint32_t index) {
    struct execution *execution = insertion->execution;
    for (;;) {
        struct slice old_row;
        enum status status = read_old_row(insertion, write->row, index, &old_row);
        if (status == STATUS_OK) {
            load_new_row(insertion, write->row);
            return update_old(insertion, old_row);
        }
        if (status != STATUS_NOT_FOUND) return status;
        status = dml_write_one(&insertion->batch, write);
        if (status == STATUS_OK) insertion->replaced++;
        if (status != STATUS_DUPLICATE) return status == STATUS_END ? STATUS_OK : status;
        index = txn_error(execution->context->txn)->index;
    }
}

enum status insertion_settle(struct dml_batch *batch, uint32_t at, uint32_t index) {
    struct insertion *insertion = batch->context;
    const struct row_write *write = &batch->writes[at];
    exec_aside_clear(insertion->execution, &insertion->settling); /* DML-SETTLE-5 */
    exec_aside_enter(insertion->execution, &insertion->settling);
    enum status status = insertion->plan->is_replace ? replace(insertion, write, index)
                                                     : update(insertion, write, index);
    if (status == STATUS_OK) status = exec_pause(insertion->execution);
    exec_aside_leave(insertion->execution, &insertion->settling);
    return status;
}

enum status insertion_subqueries(struct insertion *insertion) {
    struct execution *execution = insertion->execution;
    for (uint32_t i = 0; i < insertion->plan->subquery_count; i++) {
        const struct bound_subquery *subquery = insertion->plan->subqueries[i];
        if (execution->context->plan->subquery_plans[i] == NULL) continue; /* of an assignment */
        struct stage *root;
        enum status status =
            stage_open(execution, execution->context->plan->subquery_plans[i]->root, &root);
        if (status == STATUS_OK) status = exec_subquery(execution, subquery, root);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
