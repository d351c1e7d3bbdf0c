/* risk.c: chooses the statements whose rows count as a risk, and labels their transactions (H4). */
#include "sql/query/risk.h"

#include "cluster/txn/risk.h"
#include "sql/query/query.h"
#include "sql/query/transaction.h"
#include "sql/session/digest_table.h"

#define STATEMENT_BYTES_MAX 1024

bool risk_is_listed(struct session *session) {
    const enum statement_origin origin = session->record->origin;
    return origin != STATEMENT_INTERNAL && origin != STATEMENT_KEYS &&
           !session_follows_binlog(session) && session->server->keeps_history;
}

struct past_label risk_label_of(struct session *session, const struct ast_statement *statement,
                                uint32_t parse_mode) {
    struct statement_digest *digest = statement_record_digest_of(session, statement, parse_mode);
    size_t size = MIN(digest->text.size, (size_t)STATEMENT_BYTES_MAX);
    while (size > 0 && size < digest->text.size && (digest->text.data[size] & 0xc0) == 0x80) size--;
    const struct slice text = arena_copy(session->frame->arena, slice_of(digest->text.data, size));
    digest_release(digest);
    return (struct past_label){session->client.account.user, session->client.account.host, text};
}

/* A LIMIT or a join restricts the rows as a WHERE does. */
static bool changes_whole_table(const struct bound_statement *bound) {
    return bound->kind == BOUND_MODIFY && bound->modify->source->where_count == 0 &&
           bound->modify->source->table_count == 1 && bound->modify->limit == NULL;
}

void risk_begin_statement(struct session *session, const struct query *query,
                          const struct bound_statement *bound) {
    if ((query->is_own && !query->is_translated) || !risk_is_listed(session)) return;
    txn_watch_statement(session->transaction->txn,
                        changes_whole_table(bound) ? RISKY_WHOLE_TABLE_ROWS : RISKY_STATEMENT_ROWS);
}

void risk_end_statement(struct session *session, const struct query *query,
                        const struct ast_statement *statement) {
    const uint64_t row_count = txn_end_watch(session->transaction->txn);
    if (row_count == 0) return;
    /* The server may have built the statement for another one, such as LOAD DATA. */
    const struct ast_statement *shown = statement;
    for (const struct frame *frame = session->frame; frame != NULL; frame = frame->below)
        if (shown == statement && frame->statement != NULL &&
            (query->is_own || statement->source.size == 0))
            shown = frame->statement;
    const struct past_label label = risk_label_of(session, shown, query->parse_mode);
    txn_label(session->transaction->txn, &label, row_count);
}
