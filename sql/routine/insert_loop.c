/* insert_loop.c: sends the rows of an INSERT that a procedure repeats in batches (sql/dml/hold.h).
 *
 * Between two runs of the INSERT, only steps that compute local variables may run. Nothing else can
 * then depend on the held rows. If sending them fails, the procedure goes back to a checkpoint at
 * the first of them, and runs each INSERT on its own. So the same row fails as without batches,
 * the earlier rows stay, and a handler sees the variables of that moment.
 *
 * In autocommit mode each INSERT is a transaction that others can see, so no rows are held.
 */
#include "sql/dml/hold.h"
#include "sql/query/transaction.h"
#include "sql/routine/private.h"

/* Bounds the steps after a held row, whose failure might have ended a loop. */
#define HELD_STEPS_MAX 65536
/* After a batch has failed or stayed empty, at least this many INSERTs run on their own. */
#define PAUSE_INSERTS_MIN 64

struct insert_loop {
    struct dml_hold hold;
    uint32_t step_count;             /* The steps since the checkpoint. */
    uint64_t pause_left, pause_next; /* INSERTs that run on their own now, and after a failure. */
    /* The checkpoint, beside run->statement_at. */
    struct kept_value *variables;
    uint64_t *fetched_counts;
    struct recall recall;
};

static bool is_holding(const struct routine_run *run) {
    return run->insert_loop != NULL && run->session->hold == &run->insert_loop->hold;
}

static bool only_computes(const struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    if (step->kind == AST_STEP_SET || step->kind == AST_STEP_UNLESS)
        return step->fragment.text.size == 0 || run->routine->queries[run->at].text.size == 0;
    return step->kind == AST_STEP_GO || step->kind == AST_STEP_FETCH ||
           (step->kind == AST_STEP_ENTER && step->number == step->target);
}

static bool may_begin(struct routine_run *run) {
    const struct ast_statement *statement = routine_step_now(run)->fragment.statement;
    if (run->is_inner || run->routine->reads_insert_id || !run->session->transaction->is_explicit ||
        statement == NULL || statement->kind != AST_INSERT)
        return false;
    struct insert_loop *loop = run->insert_loop;
    if (loop == NULL) {
        loop = run->insert_loop = arena_new(run->arena, struct insert_loop);
        loop->hold.arena = frame_add_arena(run->session);
        loop->variables = arena_alloc_zeroed(run->arena, (run->ast->variables.count + 1) *
                                                             sizeof *loop->variables);
        loop->fetched_counts = arena_array(run->arena, uint64_t, run->ast->cursors.count + 1);
    }
    if (loop->pause_left == 0) return true;
    loop->pause_left--;
    return false;
}

static void checkpoint_take(struct routine_run *run, struct insert_loop *loop) {
    for (uint32_t i = 0; i < run->ast->variables.count; i++)
        kept_value_set(&loop->variables[i], run->arena, &run->variables[i].value);
    for (uint32_t i = 0; i < run->ast->cursors.count; i++)
        loop->fetched_counts[i] = run->cursors[i].fetched_count;
    loop->recall = *run->frame->recall;
    loop->step_count = 0;
    arena_reset(loop->hold.arena);
    loop->hold = (struct dml_hold){.state = HOLD_ON, .arena = loop->hold.arena};
    run->session->hold = &loop->hold;
}

static void checkpoint_restore(struct routine_run *run, const struct insert_loop *loop) {
    for (uint32_t i = 0; i < run->ast->variables.count; i++)
        kept_value_set(&run->variables[i], run->arena, &loop->variables[i].value);
    for (uint32_t i = 0; i < run->ast->cursors.count; i++)
        run->cursors[i].fetched_count = loop->fetched_counts[i];
    *run->frame->recall = loop->recall;
    run->at = run->next = run->statement_at - 1;
    routine_clear_diagnostics(run);
}

/* Runs the INSERT once more with the held rows in place of its own, so that they pass table locks
 * and schema changes as any statement does. The procedure's diagnostics and counts stay. */
static enum status send_rows(struct routine_run *run, struct diagnostics *diagnostics) {
    struct session *session = run->session;
    const uint32_t at = run->statement_at - 1;
    struct recall recall = *run->frame->recall;
    struct answer answer = {0};
    struct frame *frame = frame_push(session);
    frame->diagnostics = diagnostics;
    frame->answer = &answer;
    frame->recall = &recall;
    struct query query =
        routine_bind(run, &run->ast->steps.items[at].fragment, &run->routine->queries[at]);
    query.is_own = query.is_translated = 1;
    session->hold->is_due = true;
    const enum status status = query_run(session, &query);
    frame_pop(session);
    return status;
}

/* Ends the hold. Returns END if the procedure has gone back to the checkpoint. An error that has
 * ended the transaction or the session becomes that of the first held INSERT. */
static enum status finish(struct routine_run *run) {
    struct session *session = run->session;
    struct insert_loop *loop = run->insert_loop;
    struct diagnostics diagnostics;
    const uint32_t row_count = loop->hold.row_count;
    diagnostics_open(&diagnostics, run->frame->arena, 1);
    if (session->transaction->txn == NULL) { /* The step has rolled the held rows back too. */
        session->hold = NULL;
        return STATUS_OK;
    }
    enum status status = loop->hold.state == HOLD_FAILED ? STATUS_END : STATUS_OK;
    if (status == STATUS_OK && row_count > 0) status = send_rows(run, &diagnostics);
    session->hold = NULL;
    if (status == STATUS_OK && row_count > 0) {
        if (loop->hold.last_insert_id != 0)
            run->frame->recall->last_insert_id = loop->hold.last_insert_id;
        loop->pause_next = 0;
        return STATUS_OK;
    }
    loop->pause_left = loop->pause_next = 2 * (loop->pause_next + row_count) + PAUSE_INSERTS_MIN;
    if (status == STATUS_OK) return STATUS_OK;
    checkpoint_restore(run, loop);
    if (status == STATUS_END ||
        (session->transaction->txn != NULL && session->waiter->cancel == CANCEL_NOT))
        return STATUS_END;
    diagnostics_join(&run->diagnostics, &diagnostics);
    run->next++;
    return status;
}

enum status insert_loop_before_step(struct routine_run *run) {
    const bool repeats = run->statement_at == run->at + 1;
    if (is_holding(run)) {
        const bool goes_on = repeats ? !dml_hold_is_full(run->session->hold) : only_computes(run);
        if (goes_on && ++run->insert_loop->step_count < HELD_STEPS_MAX) return STATUS_OK;
        const enum status status = finish(run);
        if (status != STATUS_OK) return status;
    }
    if (repeats && may_begin(run)) checkpoint_take(run, run->insert_loop);
    if (!only_computes(run)) run->statement_at = run->at + 1;
    return STATUS_OK;
}

enum status insert_loop_after_step(struct routine_run *run, enum status status) {
    if (!is_holding(run)) return status;
    const bool is_heard =
        run->diagnostics.count > run->conditions_before && run->ast->handlers.count > 0;
    if (status == STATUS_OK && !is_heard && run->session->hold->state == HOLD_ON &&
        run->next < run->ast->steps.count)
        return STATUS_OK;
    const enum status finished = finish(run);
    return finished == STATUS_OK ? status : finished;
}
