/* hold.c: collects the rows that stored programs insert, and decides when held writes must be sent.
 * The invariants are in hold.h. */
#include "base/grow.h"
#include "base/yielding_copy.h"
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
    /* The CHECK OPTION of a view may call LAST_INSERT_ID(). */
    if (insert->view_check.count > 0) return false;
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
    const struct bound_statement *owner = batch->execution->context->plan->bound;
    const bool only_inserts = owner->kind == BOUND_INSERT && !owner->insert->is_replace &&
                              owner->insert->on_duplicate_count == 0;
    return !only_inserts && batch->table->child_key_count > 0 &&
           table->definition->foreign_key_count > 0;
}

bool dml_hold_is_seen_by(const struct dml_hold *hold, const struct bound_statement *bound,
                         const struct table *joins) {
    /* A restart could not give back the AUTO_INCREMENT values of a temporary table. */
    if (bound->kind == BOUND_INSERT && table_is_temporary(bound->insert->table->base) &&
        table_auto_increment_column(bound->insert->table->base->definition) >= 0)
        return true;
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
    if (*link == NULL) *link = arena_new(hold->arena, struct held_table);
    struct held_table *held = *link;
    struct row_write write = batch->writes[0];
    write.row = yielding_arena_copy(context->waiter, hold->arena, write.row);
    held->table = batch->table;
    held->writes =
        array_grow(hold->arena, held->writes, held->count, &held->capacity, sizeof *held->writes);
    held->writes[held->count++] = write;
    hold->row_count = MAX(hold->row_count, held->count);
    if (write.needs_counter) hold->numbered = held;
    return STATUS_OK;
}

bool dml_hold_is_full(const struct dml_hold *hold) {
    return hold->row_count >= HELD_ROWS_MAX || hold->arena->used_bytes >= HELD_BYTES_MAX;
}

/* Runs an INSERT of the held rows. It needs no plan of their statements, which have already
 * converted and checked the values. */
static enum status table_send(struct dml_hold *hold, const struct held_table *held,
                              struct exec_context context) {
    struct bound_table target = {.base = held->table};
    struct bound_insert insert = {.table = &target, .row_count = held->count};
    struct bound_statement bound = {.kind = BOUND_INSERT, .insert = &insert};
    const struct plan plan = {.kind = BOUND_INSERT, .bound = &bound};
    struct eval_context eval = *context.eval;
    struct execution execution;
    uint64_t last_id = 0;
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
    if (status == STATUS_OK) status = dml_insert_held(&execution, held->writes, &last_id);
    execution_close(&execution);
    if (held == hold->numbered) hold->last_insert_id = last_id;
    return status;
}

enum status dml_hold_send_rows(struct dml_hold *hold, const struct exec_context *context) {
    if (hold->tables == NULL) return STATUS_OK;
    if (hold->schema_serial != schema_serial(context->schema) || txn_is_row_by_row(context->txn))
        return dml_hold_fail(hold);
    txn_begin_optimistic_locking(context->txn);
    for (const struct held_table *held = hold->tables; held != NULL; held = held->next) {
        const enum status status = table_send(hold, held, *context);
        if (status != STATUS_OK) return status;
    }
    hold->tables = hold->numbered = NULL;
    hold->row_count = 0;
    arena_reset(hold->arena);
    return STATUS_OK;
}

/* ---- the owning statement ---- */

enum status dml_hold_fail(struct dml_hold *hold) {
    hold->state = HOLD_FAILED;
    return STATUS_LOCK_TIMEOUT;
}

void dml_hold_attach(struct dml_batch *batch, enum status (*send)(struct dml_batch *batch)) {
    const struct exec_context *context = batch->execution->context;
    struct dml_hold *hold = context->hold;
    if (hold == NULL || table_is_temporary(batch->table) ||
        table_has_rings(batch->table->definition) || context->plan->bound->assigns_variables)
        return;
    hold->batch = batch;
    hold->send = send;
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

/* The owner's error is removed, because the program reports the returned status again. */
static enum status fail_in_program(struct dml_hold *hold, enum status status) {
    struct diagnostics *diagnostics = hold->batch->execution->eval->diagnostics;
    const enum status cause = diagnostics->cause != STATUS_OK ? diagnostics->cause : status;
    diagnostics_clear(diagnostics);
    hold->state = HOLD_FAILED;
    return cause;
}

enum status dml_hold_make_room(struct dml_hold *hold) {
    if (!dml_hold_is_full(hold)) return STATUS_OK;
    const enum status status = dml_hold_send_rows(hold, hold->batch->execution->context);
    return status == STATUS_OK ? STATUS_OK : fail_in_program(hold, status);
}

enum status dml_hold_stop(struct dml_hold *hold) {
    if (hold->state == HOLD_FAILED) return dml_hold_fail(hold);
    if (has_writes(hold)) {
        if (hold->depth > 0 || hold->send == NULL) return dml_hold_fail(hold); /* HOLD-3 */
        enum status status = dml_hold_send_rows(hold, hold->batch->execution->context);
        if (status == STATUS_OK) status = hold->send(hold->batch);
        if (status != STATUS_OK) return fail_in_program(hold, status);
    }
    hold->state = HOLD_OFF;
    return STATUS_OK;
}

enum status dml_hold_end(struct execution *execution, enum status status) {
    struct dml_hold *hold = execution->context->hold;
    if (hold == NULL || hold->batch == NULL || hold->batch->execution != execution) return status;
    if (status == STATUS_OK && hold->state == HOLD_FAILED) status = STATUS_LOCK_TIMEOUT;
    if (status == STATUS_OK) status = dml_hold_send_rows(hold, execution->context);
    if (status != STATUS_OK && has_writes(hold)) hold->state = HOLD_FAILED; /* HOLD-2 */
    return status;
}
