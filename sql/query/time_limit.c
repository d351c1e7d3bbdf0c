/* time_limit.c: the execution time limit of a SELECT.
 *
 * The limit is max_execution_time, or the hint MAX_EXECUTION_TIME(n) in the first query block. It
 * is in milliseconds, and 0 means no limit. The session's waiter enforces it (WAIT-5), so it
 * interrupts every wait and, because operators yield regularly, computation too. The client
 * receives ER_QUERY_TIMEOUT (3024), whichever error the interrupted code reported.
 */
#include "sql/parse/hint.h"
#include "sql/query/query.h"

static const struct ast_select *first_block(const struct ast_query *query) {
    const struct ast_body *body = query->body;
    while (body != NULL) {
        switch (body->kind) {
        case AST_BODY_SELECT: return body->select;
        case AST_BODY_QUERY: body = body->query->body; continue;
        case AST_BODY_SET: body = body->set.arms[0].body; continue;
        case AST_BODY_VALUES:
        case AST_BODY_TABLE: return NULL;
        }
    }
    return NULL;
}

/* Returns the argument of the first MAX_EXECUTION_TIME among the hints, or else `limit_ms`. */
static uint64_t hinted_limit_ms(struct session *session, struct slice hints, uint64_t limit_ms) {
    struct hint hint;
    uint64_t hinted_ms;
    while (hint_next(&hints, session->frame->arena, session->waiter, &hint) == STATUS_OK)
        if (hint.kind == HINT_MAX_EXECUTION_TIME && hint.item_count == 1 &&
            text_to_uint(hint.items[0].text, &hinted_ms) == STATUS_OK)
            return MIN(hinted_ms, (uint64_t)UINT32_MAX);
    return limit_ms;
}

void time_limit_begin(struct session *session, const struct ast_statement *statement) {
    struct waiter *waiter = session->waiter;
    uint64_t limit_ms = session->settings->max_execution_ms;
    if (statement->kind != AST_SELECT || waiter->limit_us != UINT64_MAX) return;
    const struct ast_select *select = first_block(statement->query);
    if (select != NULL && select->hints.size > 0)
        limit_ms = hinted_limit_ms(session, select->hints, limit_ms);
    if (limit_ms > 0) waiter->limit_us = waiter->now_us + limit_ms * 1000;
}

/* Removes the error that the interrupted code reported, usually ER_QUERY_INTERRUPTED (1317). */
static void forget_error(struct diagnostics *diagnostics) {
    bool is_last = diagnostics->count > 0 &&
                   diagnostics->conditions[diagnostics->count - 1].level == CONDITION_ERROR;
    if (diagnostics->error.number != 0) {
        diagnostics->error_count--;
        diagnostics->warning_count--;
        if (is_last) diagnostics->count--;
    }
    diagnostics->error = (struct condition){0};
}

enum status time_limit_end(struct session *session, enum status status) {
    session->waiter->limit_us = UINT64_MAX;
    bool is_over = status == STATUS_CANCELLED && session->waiter->cancel == CANCEL_TIMEOUT;
    if (!is_over) return status;
    forget_error(session->frame->diagnostics);
    return diagnostics_status(session->frame->diagnostics, STATUS_TIMEOUT);
}
