/* validation.c: checks a table's existing rows against a new CHECK or FOREIGN KEY constraint.
 *
 * The controller lets the validation begin once every writer enforces the constraint, and all
 * transactions that did not enforce it have ended. No new violation can arise after that, so one
 * scan is enough. See "Adding a constraint online" in sql/ddl/README.md.
 *
 * The scan evaluates each CHECK constraint row by row. It looks up the parents of each foreign key
 * in batches, with the same code that INSERT uses.
 *
 *   (VALIDATION-1) The scan takes no locks, so no writer waits for it.
 *   (VALIDATION-2) The whole scan reads at one snapshot. A violating row may still get a new
 *       primary key, so with several snapshots it could move into the part that was already
 *       scanned.
 */
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "cluster/txn_options.h"
#include "sql/ddl/ddl.h"
#include "sql/dml/foreign_key.h"
#include "sql/query/transaction.h"
#include "sql/session/stage.h"

#define YIELD_ROWS 64

/* ---- the initial state of new constraints ---- */

static struct check_definition check_wanted(const struct table_definition *old,
                                            const struct check_definition *wanted) {
    struct check_definition check = *wanted;
    if (!wanted->is_enforced) return check;
    check.state = CONSTRAINT_UNVALIDATED;
    for (uint32_t i = 0; i < old->check_count; i++) {
        const struct check_definition *before = &old->checks[i];
        if (!slice_equal(before->name, check.name) || !slice_equal(before->text, check.text))
            continue;
        if (before->is_enforced) return *wanted;
        check.is_enforced = 0;
    }
    return check;
}

/* Returns the initial state of a new foreign key. It needs no validation if foreign_key_checks is
 * off, or if it includes a new column that is NULL in all existing rows. */
static uint8_t foreign_key_state(const struct ddl_alter *alter,
                                 const struct table_definition *wanted,
                                 const struct foreign_key_definition *foreign_key) {
    if (!alter->adds_foreign_key) return CONSTRAINT_TRUSTED;
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        uint16_t column = foreign_key->columns[i];
        if (alter->sources[column] < 0 && value_is_null(&wanted->columns[column].absent_value))
            return CONSTRAINT_UNUSED;
    }
    return CONSTRAINT_UNVALIDATED;
}

struct table_definition ddl_with_pending_constraints(const struct ddl_alter *alter,
                                                     const struct table_definition *wanted) {
    struct arena *arena = alter->table.arena;
    struct check_definition *checks =
        arena_array(arena, struct check_definition, wanted->check_count);
    struct foreign_key_definition *foreign_keys =
        arena_array(arena, struct foreign_key_definition, wanted->foreign_key_count);
    for (uint32_t i = 0; i < wanted->check_count; i++)
        checks[i] = check_wanted(alter->old, &wanted->checks[i]);
    for (uint32_t i = 0; i < wanted->foreign_key_count; i++) {
        foreign_keys[i] = wanted->foreign_keys[i];
        if (i >= alter->table.kept_foreign_key_count)
            foreign_keys[i].state = foreign_key_state(alter, wanted, &foreign_keys[i]);
    }
    struct table_definition pending = *wanted;
    pending.checks = checks;
    pending.foreign_keys = foreign_keys;
    return pending;
}

/* ---- scanning the rows ---- */

struct validation {
    struct session *session;
    const struct table *table;
    struct slice shown_table; /* The table's name in error messages. */
    /* In the copy of a table, marks the foreign keys whose parent is that copy. Otherwise NULL. */
    const uint8_t *self_keys;
    struct txn *txn;
    struct arena batch_arena;
    struct eval_context eval; /* Its slots hold the columns of the current row. */
    /* For each CHECK constraint, its bound condition. NULL if it needs no validation. */
    struct expr **conditions;
    uint64_t row_count;
};

static enum status validation_refused(const struct validation *validation, enum status status) {
    return diagnostics_status(validation->session->frame->diagnostics, status);
}

static enum status conditions_bind(struct validation *validation) {
    const struct table_definition *definition = validation->table->definition;
    struct arena *arena = validation->session->frame->arena;
    struct catalog catalog;
    catalog_open(&catalog, validation->session);
    const struct bind_input input = catalog_bind_input(&catalog, arena);
    query_context(validation->session, arena, &validation->eval);
    validation->eval.arena = &validation->batch_arena;
    validation->eval.slots = arena_array(arena, struct value, definition->column_count);
    validation->conditions = arena_array(arena, struct expr *, definition->check_count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->check_count && status == STATUS_OK; i++) {
        const struct check_definition *check = &definition->checks[i];
        validation->conditions[i] = NULL;
        if (check->state == CONSTRAINT_UNVALIDATED)
            status =
                bind_row_expression(&input, definition, check->text, &validation->conditions[i]);
    }
    return status;
}

/* Evaluates one CHECK constraint on one row, as INSERT would. A result of NULL passes, and an error
 * that strict mode raises during the evaluation fails. */
static enum status validate_row(struct validation *validation, uint32_t place, struct slice row) {
    struct diagnostics *diagnostics = validation->eval.diagnostics;
    const struct arena_mark mark = arena_mark(&validation->batch_arena);
    int truth;
    row_values(validation->table->layout, row, &validation->batch_arena, validation->eval.slots);
    enum status status = expr_truth(validation->conditions[place], &validation->eval, &truth);
    arena_release(&validation->batch_arena, &mark);
    if (status != STATUS_OK) return status;
    if (diagnostics->error.number != 0) return STATUS_INVALID;
    if (truth != 0) return STATUS_OK;
    return diagnostics_error(diagnostics, ER_CHECK_CONSTRAINT_VIOLATED,
                             arena_text(validation->session->frame->arena,
                                        validation->table->definition->checks[place].name));
}

static enum status validation_yield(struct validation *validation) {
    bool goes_on = waiter_wait(validation->session->waiter, WAIT_YIELD) == WAIT_WOKEN;
    return goes_on ? STATUS_OK : validation_refused(validation, STATUS_CANCELLED);
}

static enum status validate_check(struct validation *validation, uint32_t place,
                                  const struct scan_batch *batch) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < batch->count && status == STATUS_OK; i++) {
        if (i % YIELD_ROWS == 0) status = validation_yield(validation);
        if (status == STATUS_OK) status = validate_row(validation, place, batch->rows[i].bytes);
    }
    return status;
}

/* Checks that each row of the batch has its parent. The rows are presented to sql/dml/ as inserts,
 * so that the same lookup serves both. */
static enum status validate_foreign_key(struct validation *validation, uint32_t place,
                                        const struct scan_batch *batch) {
    const struct table_definition *definition = validation->table->definition;
    struct row_write *rows = arena_array(&validation->batch_arena, struct row_write, batch->count);
    for (uint32_t i = 0; i < batch->count; i++)
        rows[i] = (struct row_write){.kind = ROW_INSERT, .row = batch->rows[i].bytes};
    const struct write_spec spec = {
        .table = validation->table, .writes = rows, .count = batch->count};
    struct resolved_foreign_key constraint;
    const struct foreign_key_definition *key = &definition->foreign_keys[place];
    const struct table *parent =
        validation->self_keys != NULL
            ? validation->table
            : schema_table(validation->session->schema, key->database, key->table);
    /* If the parent was dropped after the ALTER checked it, no row has a parent. */
    if (!foreign_key_resolve_with(parent, validation->table, place, &constraint))
        constraint.parent = NULL;
    enum status status =
        dml_parents_find(validation->txn, &constraint, &spec, &validation->batch_arena);
    arena_reset(&validation->batch_arena);
    if (status == STATUS_OK) return validation_yield(validation);
    if (status != STATUS_NOT_FOUND) return validation_refused(validation, status);
    const struct frame *frame = validation->session->frame;
    return diagnostics_error(
        frame->diagnostics, ER_NO_REFERENCED_ROW_2,
        foreign_key_text(definition, validation->shown_table, key, frame->arena));
}

static enum status validate_batch(struct validation *validation, const struct scan_batch *batch) {
    const struct table_definition *definition = validation->table->definition;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->check_count && status == STATUS_OK; i++)
        if (validation->conditions[i] != NULL) status = validate_check(validation, i, batch);
    for (uint32_t i = 0; i < definition->foreign_key_count && status == STATUS_OK; i++)
        if (validation->self_keys != NULL
                ? validation->self_keys[i]
                : definition->foreign_keys[i].state == CONSTRAINT_UNVALIDATED)
            status = validate_foreign_key(validation, i, batch);
    validation->row_count += batch->count;
    session_stage_add(validation->session, batch->count);
    return status;
}

static enum status validate_table(struct validation *validation) {
    struct buffer positions = buffer_of(validation->session->frame->arena);
    const struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    scan_add_range(&positions, &all);
    const struct scan_spec spec = {.table = validation->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1};
    struct scan *scan;
    struct scan_batch batch;
    txn_begin_statement(validation->txn);
    enum status read = scan_open(validation->txn, &spec, validation->session->frame->arena, &scan);
    if (read != STATUS_OK) return validation_refused(validation, read);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && (read = scan_next(scan, &batch)) == STATUS_OK)
        status = validate_batch(validation, &batch);
    scan_close(scan);
    return status != STATUS_OK || read == STATUS_END ? status
                                                     : validation_refused(validation, read);
}

static enum status validation_run(struct validation *validation) {
    struct session *session = validation->session;
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .kind = TXN_EXPLICIT,
                                        .access = TXN_READ_ONLY,
                                        .lock_wait_ms = session->settings->lock_wait_ms,
                                        .session_floor = session->transaction->floor};
    uint64_t floor = options.session_floor;
    enum status status = conditions_bind(validation);
    if (status != STATUS_OK) return status;
    session_stage_begin(session, STAGE_VALIDATE, validation->table->definition);
    arena_open(&validation->batch_arena, session_source(session), 0);
    waiter_make_long(session->waiter);
    validation->txn = txn_open(session_cluster(session), session->waiter, &options);
    txn_set_expired(validation->txn, EXPIRED_SHOWN);
    status = validate_table(validation);
    txn_rollback(validation->txn, &floor);
    transaction_raise_floor(session, floor);
    arena_close(&validation->batch_arena);
    return status;
}

enum status ddl_validation_run(struct session *session, const struct table *table,
                               struct slice shown, uint64_t *row_count_out) {
    struct validation validation = {.session = session, .table = table, .shown_table = shown};
    if (table == NULL) return validation_refused(&validation, STATUS_ABORTED);
    enum status status = validation_run(&validation);
    *row_count_out = validation.row_count;
    return status;
}

enum status ddl_validation_of_copy(const struct ddl_alter *alter, const struct table *copy,
                                   const uint8_t *self_keys) {
    struct validation validation = {.session = alter->table.session,
                                    .table = copy,
                                    .shown_table = alter->old->name,
                                    .self_keys = self_keys};
    return validation_run(&validation);
}
