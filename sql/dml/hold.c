/* hold.c: collects the rows that stored programs insert, and decides when a hold must stop.
 * The invariants are in hold.h. */
#include "base/grow.h"
#include "base/yielding_copy.h"
#include "cluster/counters.h"
#include "cluster/dictionary.h"
#include "sql/common/engine.h"
#include "sql/dml/insert.h"

#define HELD_ROWS_MAX  1000 /* For each table. */
#define HELD_BYTES_MAX (2 * MIB)

struct held_table {
    struct held_table *next;
    const struct table *table;
    struct row_write *writes;
    uint32_t count, capacity;
    bool needs_counter; /* The rows get generated AUTO_INCREMENT values. */
    uint64_t raise_to;  /* The largest explicit value of the rows that were sent, or 0. */
};

/* ---- what a program could see (HOLD-1) ---- */

bool dml_hold_suits(const struct bound_statement *bound) {
    if (bound->kind != BOUND_INSERT || bound->has_triggers || bound->has_table_routine)
        return false;
    const struct bound_insert *insert = bound->insert;
    const struct table *table = insert->table->base;
    if (insert->query != NULL || insert->row_count != 1 || insert->is_replace ||
        insert->is_ignore || insert->on_duplicate_count > 0 || insert->reads_target ||
        insert->table->partitions != NULL || insert->generated.count > 0)
        return false;
    /* The CHECK OPTION of a view may call LAST_INSERT_ID(), and a view may leave that unset. */
    if (insert->view_check.count > 0 || insert->hides_auto_increment) return false;
    /* A batch may insert a child before its parent, which single rows may not. */
    if (table->definition->foreign_key_count > 0)
        for (uint32_t i = 0; i < table->child_key_count; i++)
            if (table->child_keys[i].table_id == table->definition->id) return false;
    return !table_is_temporary(table) && !table_has_rings(table->definition) &&
           table->definition->shadow == NULL && engine_counter_group_index(table->definition) < 0;
}

static bool has_foreign_keys(const struct table *table) {
    return table->definition->foreign_key_count + table->child_key_count > 0;
}

/* Chains of foreign keys are not followed, so any two tables with such keys may be connected. */
static bool is_connected(const struct table *held, const struct bound_access *access) {
    if (held->definition->id == access->base->definition->id) return true;
    return access->privileges != NEED_SELECT && has_foreign_keys(held) &&
           has_foreign_keys(access->base);
}

/* Returns whether the owner's writes may change the table by CASCADE or SET NULL. */
static bool may_cascade(const struct dml_batch *batch, const struct table *table) {
    return batch->execution->context->plan->bound->kind != BOUND_INSERT &&
           batch->table->child_key_count > 0 && table->definition->foreign_key_count > 0;
}

/* Returns whether the statement may advance an AUTO_INCREMENT sequence, which no restart undoes. */
static bool may_advance_sequence(const struct bound_statement *bound) {
    if (bound->kind == BOUND_INSERT)
        return table_auto_increment_column(bound->insert->table->base->definition) >= 0;
    for (uint32_t i = 0; bound->kind == BOUND_MODIFY && i < bound->modify->target_count; i++) {
        const struct bound_target *target = &bound->modify->targets[i];
        const int32_t column = table_auto_increment_column(target->table->base->definition);
        for (uint32_t k = 0; column >= 0 && k < target->assignment_count; k++)
            if (bound->has_triggers || target->assignments[k].column == (uint32_t)column)
                return true;
    }
    return false;
}

bool dml_hold_is_seen_by(const struct dml_hold *hold, const struct bound_statement *bound,
                         const struct table *joins) {
    if (joins == NULL && may_advance_sequence(bound)) return true;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        /* A view may call LAST_INSERT_ID(), and a monitoring table shows locks. */
        if (access->base == NULL) return true;
        if (hold->batch != NULL &&
            (is_connected(hold->batch->table, access) || may_cascade(hold->batch, access->base)))
            return true;
        for (const struct held_table *held = hold->tables; held != NULL; held = held->next)
            if (held->table != joins && is_connected(held->table, access)) return true;
    }
    return false;
}

/* ---- the rows of INSERTs ---- */

enum status dml_hold_add(struct dml_hold *hold, const struct dml_batch *batch) {
    const struct exec_context *context = batch->execution->context;
    if (hold->tables == NULL) hold->schema_serial = schema_serial(context->schema);
    if (hold->schema_serial != schema_serial(context->schema)) return dml_hold_fail(hold);
    struct held_table **link = &hold->tables;
    while (*link != NULL && (*link)->table != batch->table) link = &(*link)->next;
    struct row_write write = batch->writes[0];
    if (*link == NULL) {
        /* A statement empties hold->arena after each batch, and a procedure has only one. */
        *link = arena_new(hold->batch != NULL ? hold->batch->execution->arena : hold->arena,
                          struct held_table);
        **link = (struct held_table){.table = batch->table, .needs_counter = write.needs_counter};
    }
    struct held_table *held = *link;
    if (held->needs_counter != write.needs_counter) return dml_hold_fail(hold); /* HOLD-4 */
    write.row = yielding_arena_copy(context->waiter, hold->arena, write.row);
    held->writes =
        array_grow(hold->arena, held->writes, held->count, &held->capacity, sizeof *held->writes);
    held->writes[held->count++] = write;
    hold->row_count = MAX(hold->row_count, held->count);
    return STATUS_OK;
}

bool dml_hold_is_full(const struct dml_hold *hold) {
    return hold->row_count >= HELD_ROWS_MAX || hold->arena->used_bytes >= HELD_BYTES_MAX;
}

/* Runs an INSERT of the held rows. It needs no plan of their statements, which have already
 * converted and checked the values. */
static enum status table_send(struct dml_hold *hold, struct held_table *held,
                              struct exec_context context) {
    struct bound_table target = {.base = held->table};
    struct bound_insert insert = {.table = &target, .row_count = held->count};
    struct bound_statement bound = {.kind = BOUND_INSERT, .insert = &insert};
    const struct plan plan = {.kind = BOUND_INSERT, .bound = &bound};
    struct eval_context eval = *context.eval;
    struct execution execution;
    struct counter_state counter = {0};
    eval.mode = EVAL_STRICT;
    eval.arena = context.arena = hold->arena;
    context.eval = &eval;
    context.plan = &plan;
    context.fire = NULL;
    context.hold = NULL;
    context.arenas = NULL;
    context.spills = NULL;
    context.pages = NULL;
    context.auto_increment_increment = context.checks_foreign_keys = 1;
    context.no_auto_value_on_zero = 1;
    enum status status = execution_open(&execution, &context);
    if (status == STATUS_OK) status = dml_insert_held(&execution, held->writes, &counter);
    execution_close(&execution);
    held->raise_to = MAX(held->raise_to, counter.raise_to);
    hold->last_insert_id = counter.generated != 0 ? counter.last_value : 0;
    return status;
}

static enum status tables_send(struct dml_hold *hold, const struct exec_context *context) {
    if (hold->tables == NULL) return STATUS_OK;
    if (hold->schema_serial != schema_serial(context->schema) || txn_is_row_by_row(context->txn))
        return dml_hold_fail(hold);
    txn_begin_optimistic_locking(context->txn);
    for (struct held_table *held = hold->tables; held != NULL; held = held->next) {
        const enum status status = held->count > 0 ? table_send(hold, held, *context) : STATUS_OK;
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status dml_hold_send_rows(struct dml_hold *hold) {
    const enum status status = tables_send(hold, hold->batch->execution->context);
    for (struct held_table *held = hold->tables; held != NULL; held = held->next)
        held->count = held->capacity = 0;
    hold->row_count = 0;
    arena_reset(hold->arena);
    return status;
}

enum status dml_hold_finish(struct dml_hold *hold, const struct exec_context *context) {
    enum status status = tables_send(hold, context);
    for (const struct held_table *held = hold->tables; held != NULL; held = held->next) {
        if (status != STATUS_OK || held->raise_to == 0) continue;
        status = cluster_sequence_raise(context->cluster, context->waiter, held->table,
                                        held->raise_to); /* HOLD-4 */
        if (status != STATUS_OK) status = diagnostics_status(context->eval->diagnostics, status);
    }
    return status;
}

/* ---- the owning statement ---- */

enum status dml_hold_fail(struct dml_hold *hold) {
    hold->state = HOLD_FAILED;
    return STATUS_LOCK_TIMEOUT;
}

void dml_hold_attach(struct dml_batch *batch) {
    const struct exec_context *context = batch->execution->context;
    struct dml_hold *hold = context->hold;
    if (hold == NULL || table_is_temporary(batch->table) ||
        table_has_rings(batch->table->definition) || context->plan->bound->assigns_variables)
        return;
    hold->batch = batch;
}

void dml_hold_begin(struct execution *execution) {
    struct dml_hold *hold = execution->context->hold;
    if (hold == NULL || hold->state != HOLD_IDLE || hold->batch == NULL) return;
    hold->state = HOLD_ON;
    hold->arena = exec_arena_open(execution);
    /* This records the settings of the statement for the binlog, before a trigger changes them. */
    (void)dml_batch_needs_old_rows(hold->batch);
    txn_begin_optimistic_locking(execution->context->txn);
}

static bool has_writes(const struct dml_hold *hold) {
    return hold->state == HOLD_ON &&
           (hold->tables != NULL || (hold->batch != NULL && hold->batch->count > 0));
}

enum status dml_hold_make_room(struct dml_hold *hold) {
    const enum status status = dml_hold_is_full(hold) ? dml_hold_send_rows(hold) : STATUS_OK;
    if (status == STATUS_OK) return STATUS_OK;
    /* The owner's error is removed, because the program reports the returned status again. */
    struct diagnostics *diagnostics = hold->batch->execution->eval->diagnostics;
    const enum status cause = diagnostics->cause != STATUS_OK ? diagnostics->cause : status;
    diagnostics_clear(diagnostics);
    hold->state = HOLD_FAILED;
    return cause;
}

enum status dml_hold_stop(struct dml_hold *hold) {
    if (hold->state == HOLD_FAILED || has_writes(hold)) return dml_hold_fail(hold);
    hold->state = HOLD_OFF;
    return STATUS_OK;
}

enum status dml_hold_end(struct execution *execution, enum status status) {
    struct dml_hold *hold = execution->context->hold;
    if (hold == NULL || hold->batch == NULL || hold->batch->execution != execution) return status;
    if (status == STATUS_OK && hold->state == HOLD_FAILED) status = STATUS_LOCK_TIMEOUT;
    if (status == STATUS_OK) status = dml_hold_finish(hold, execution->context);
    if (status != STATUS_OK && has_writes(hold)) hold->state = HOLD_FAILED; /* HOLD-2 */
    return status;
}
