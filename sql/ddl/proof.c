/* ddl/proof.c: do the rows that are there meet a new CHECK or FOREIGN KEY?
 *
 * Meta asks when every writer keeps to it, and the transactions that did not have ended (See NOTES:
 * A constraint that comes). From then on nothing breaks it anew, so one look is enough:
 *
 *   the table, batch by batch --+--> each condition, row by row                 3819
 *                               '--> each key's parents, by the writers' code   1452
 *
 *   (DDL-PROOF-1) No lock is taken: nobody waits for the proof.
 *   (DDL-PROOF-2) All is read at one snapshot. A row that breaks the constraint may still get
 *       another primary key, and would slip from one snapshot's part into another's.
 */
#include "sql/ddl/ddl.h"
#include "sql/dml/reference.h"
#include "sql/query/transaction.h"

#define PAUSE_ROWS 64

/* ---- which constraints are new, and how do they come? ---- */

static struct check_definition check_wanted(const struct table_definition *old,
                                            const struct check_definition *wanted) {
    struct check_definition check = *wanted;
    if (!wanted->is_enforced) return check;
    check.state = CONSTRAINT_UNPROVEN;
    for (uint32_t i = 0; i < old->check_count; i++) {
        const struct check_definition *before = &old->checks[i];
        if (!slice_equal(before->name, check.name) || !slice_equal(before->text, check.text))
            continue;
        if (before->is_enforced) return *wanted;
        check.is_enforced = 0;
    }
    return check;
}

static uint8_t reference_state(const struct ddl_alter *alter, const struct table_definition *wanted,
                               const struct reference_definition *reference) {
    if (!alter->adds_reference) return CONSTRAINT_TRUSTED;
    for (uint16_t i = 0; i < reference->part_count; i++) {
        uint16_t column = reference->columns[i];
        if (alter->sources[column] < 0 && value_is_null(&wanted->columns[column].absent_value))
            return CONSTRAINT_UNUSED;
    }
    return CONSTRAINT_UNPROVEN;
}

struct table_definition ddl_proof_wanted(const struct ddl_alter *alter,
                                         const struct table_definition *wanted) {
    struct arena *arena = alter->table.arena;
    struct check_definition *checks =
        arena_array(arena, struct check_definition, wanted->check_count);
    struct reference_definition *references =
        arena_array(arena, struct reference_definition, wanted->reference_count);
    for (uint32_t i = 0; i < wanted->check_count; i++)
        checks[i] = check_wanted(alter->old, &wanted->checks[i]);
    for (uint32_t i = 0; i < wanted->reference_count; i++) {
        references[i] = wanted->references[i];
        if (i >= alter->table.kept_reference_count)
            references[i].state = reference_state(alter, wanted, &references[i]);
    }
    struct table_definition coming = *wanted;
    coming.checks = checks;
    coming.references = references;
    return coming;
}

/* ---- the rows ---- */

struct proof {
    struct session *session;
    const struct table *table;
    struct txn *txn;
    struct arena batch_arena;
    struct eval_context eval; /* its slots are the columns of a row */
    struct expr **conditions; /* by check; NULL: it is not asked */
    uint64_t row_count;
};

static enum status proof_refused(const struct proof *proof, enum status status) {
    return diagnostics_status(proof->session->frame->diagnostics, status);
}

static enum status conditions_bind(struct proof *proof) {
    const struct table_definition *definition = proof->table->definition;
    struct arena *arena = proof->session->frame->arena;
    struct catalog catalog;
    catalog_open(&catalog, proof->session);
    const struct bind_input input = catalog_bind_input(&catalog, arena);
    query_context(proof->session, arena, &proof->eval);
    proof->eval.arena = &proof->batch_arena;
    proof->eval.slots = arena_array(arena, struct value, definition->column_count);
    proof->conditions = arena_array(arena, struct expr *, definition->check_count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->check_count && status == STATUS_OK; i++) {
        const struct check_definition *check = &definition->checks[i];
        proof->conditions[i] = NULL;
        if (check->state == CONSTRAINT_UNPROVEN)
            status = bind_row_expression(&input, definition, check->text, &proof->conditions[i]);
    }
    return status;
}

/* As for a row that is written: an unknown answer is no refusal, and what strict mode does not
 * bear is one. */
static enum status condition_prove(struct proof *proof, uint32_t place, struct slice row) {
    struct diagnostics *diagnostics = proof->eval.diagnostics;
    const struct arena_mark mark = arena_mark(&proof->batch_arena);
    int truth;
    row_values(proof->table->layout, row, &proof->batch_arena, proof->eval.slots);
    enum status status = expr_truth(proof->conditions[place], &proof->eval, &truth);
    arena_release(&proof->batch_arena, &mark);
    if (status != STATUS_OK) return status;
    if (diagnostics->error.number != 0) return STATUS_INVALID;
    if (truth != 0) return STATUS_OK;
    return diagnostics_error(
        diagnostics, ER_CHECK_CONSTRAINT_VIOLATED,
        arena_text(proof->session->frame->arena, proof->table->definition->checks[place].name));
}

static enum status proof_pause(struct proof *proof) {
    bool goes_on = waiter_wait(proof->session->waiter, WAIT_YIELD) == WAIT_WOKEN;
    return goes_on ? STATUS_OK : proof_refused(proof, STATUS_CANCELLED);
}

static enum status check_prove(struct proof *proof, uint32_t place,
                               const struct scan_batch *batch) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < batch->count && status == STATUS_OK; i++) {
        if (i % PAUSE_ROWS == 0) status = proof_pause(proof);
        if (status == STATUS_OK) status = condition_prove(proof, place, batch->rows[i].bytes);
    }
    return status;
}

static enum status reference_prove(struct proof *proof, uint32_t place,
                                   const struct scan_batch *batch) {
    const struct table_definition *definition = proof->table->definition;
    struct row_write *rows = arena_array(&proof->batch_arena, struct row_write, batch->count);
    for (uint32_t i = 0; i < batch->count; i++)
        rows[i] = (struct row_write){.kind = ROW_INSERT, .row = batch->rows[i].bytes};
    const struct write_spec spec = {.table = proof->table, .writes = rows, .count = batch->count};
    struct relation relation;
    if (!relation_resolve(proof->session->schema, proof->table, place, &relation))
        relation.parent = NULL; /* it has gone since the statement looked: no row has one */
    enum status status = dml_parents_find(proof->txn, &relation, &spec, &proof->batch_arena);
    arena_reset(&proof->batch_arena);
    if (status == STATUS_OK) return proof_pause(proof);
    if (status != STATUS_NOT_FOUND) return proof_refused(proof, status);
    const struct frame *frame = proof->session->frame;
    return diagnostics_error(
        frame->diagnostics, ER_NO_REFERENCED_ROW_2,
        reference_text(definition, definition->name, relation.reference, frame->arena));
}

static enum status batch_prove(struct proof *proof, const struct scan_batch *batch) {
    const struct table_definition *definition = proof->table->definition;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->check_count && status == STATUS_OK; i++)
        if (proof->conditions[i] != NULL) status = check_prove(proof, i, batch);
    for (uint32_t i = 0; i < definition->reference_count && status == STATUS_OK; i++)
        if (definition->references[i].state == CONSTRAINT_UNPROVEN)
            status = reference_prove(proof, i, batch);
    proof->row_count += batch->count;
    return status;
}

static enum status table_prove(struct proof *proof) {
    struct buffer positions = buffer_of(proof->session->frame->arena);
    const struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    scan_add_range(&positions, &all);
    const struct scan_spec spec = {.table = proof->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1};
    struct scan *scan;
    struct scan_batch batch;
    txn_begin_statement(proof->txn);
    enum status read = scan_open(proof->txn, &spec, proof->session->frame->arena, &scan);
    if (read != STATUS_OK) return proof_refused(proof, read);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && (read = scan_next(scan, &batch)) == STATUS_OK)
        status = batch_prove(proof, &batch);
    scan_close(scan);
    return status != STATUS_OK || read == STATUS_END ? status : proof_refused(proof, read);
}

enum status ddl_proof_run(struct session *session, const struct table *table,
                          uint64_t *row_count_out) {
    struct proof proof = {.session = session, .table = table};
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .kind = TXN_EXPLICIT,
                                        .access = TXN_READ_ONLY,
                                        .lock_wait_ms = session->settings->lock_wait_ms,
                                        .session_floor = session->transaction->floor};
    uint64_t floor = options.session_floor;
    if (table == NULL) return proof_refused(&proof, STATUS_ABORTED);
    enum status status = conditions_bind(&proof);
    if (status != STATUS_OK) return status;
    arena_open(&proof.batch_arena, session_source(session), 0);
    proof.txn = txn_open(session_cluster(session), session->waiter, &options);
    status = table_prove(&proof);
    txn_rollback(proof.txn, &floor);
    transaction_raise_floor(session, floor);
    arena_close(&proof.batch_arena);
    *row_count_out = proof.row_count;
    return status;
}
