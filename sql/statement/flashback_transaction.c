/* flashback_transaction.c: FLASHBACK TRANSACTION, up to the point where rows are restored (H4).
 *
 * The work runs as one `REPLACE INTO t () VALUES ()` for each table, so that it gets the metadata
 * locks and the transaction of any other write. The last of them restores all tables
 * (sql/dml/undo.c).
 */
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "cluster/txn/risk.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/monitor/recent_changes.h"
#include "sql/catalog/privilege.h"
#include "sql/dml/undo.h"
#include "sql/query/past.h"
#include "sql/query/query.h"
#include "sql/query/risk.h"
#include "sql/query/transaction.h"
#include "sql/session/stage.h"
#include "sql/statement/statement.h"

static enum status refuse(struct session *session, uint64_t id, const char *reason) {
    return diagnostics_error_text(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                  "Cannot undo transaction %llu: %s", (unsigned long long)id,
                                  reason);
}

/* Returns NULL if the session's account may not know of the change. */
static const struct past_change *change_find(struct session *session, const struct past_list *list,
                                             uint64_t id, struct past_detail *detail_out) {
    for (uint32_t i = 0; i < list->change_count; i++)
        if (list->changes[i].id == id &&
            past_detail_decode(list->changes[i].detail, session->frame->arena, detail_out) &&
            recent_change_is_visible(session, list, &list->changes[i], detail_out))
            return &list->changes[i];
    return NULL;
}

static enum status table_authorize(struct session *session, const struct past_changed_table *then) {
    const struct table *table = schema_table_by_id(session->schema, then->id);
    enum status status = past_authorize(
        session, NULL,
        &(struct table_definition){.id = then->id, .database = then->database, .name = then->name});
    if (status != STATUS_OK) return status;
    if (table == NULL) return dml_undo_refuse_table(session->frame->diagnostics, then);
    const struct table_definition *now = table->definition;
    status =
        privilege_check_table(session, PRIVILEGE(INSERT) | PRIVILEGE(UPDATE) | PRIVILEGE(DELETE),
                              now->database, now->name);
    return status == STATUS_OK ? database_check_writable(session, now->database) : status;
}

/* The client may choose the transaction, so no definer lends its rights (QUERY-PAST-2). */
static enum status tables_authorize(struct session *session, const struct past_detail *detail) {
    struct principal *outer = session->frame->principal;
    enum status status = STATUS_OK;
    session->frame->principal = &session->client;
    for (uint32_t i = 0; i < detail->table_count && status == STATUS_OK; i++)
        status = table_authorize(session, &detail->tables[i]);
    session->frame->principal = outer;
    return status;
}

static enum status point_open(struct session *session, const struct past_list *list,
                              uint64_t timestamp, const struct past **past_out) {
    for (uint32_t i = 0; i < list->point_count; i++)
        if (list->points[i].timestamp == timestamp)
            return past_open_point(session, &list->points[i], past_out);
    return past_refuse(session, STATUS_SNAPSHOT_ENDED);
}

static enum status table_run(struct session *session, const struct past_changed_table *then,
                             const struct undo *undo) {
    const struct parse_input input = {.text = SLICE_LITERAL("REPLACE INTO t () VALUES ()")};
    const struct table *table = schema_table_by_id(session->schema, then->id);
    if (table == NULL) return dml_undo_refuse_table(session->frame->diagnostics, then);
    struct parse_result parsed;
    enum status status = parse_statement(session->frame->arena, &input, &parsed);
    if (status != STATUS_OK) return query_parse_error(session, status, &parsed.error);
    struct ast_name *name = &parsed.statement->insert->table;
    name->schema = arena_copy(session->frame->arena, table->definition->database);
    name->object = arena_copy(session->frame->arena, table->definition->name);
    if (temporary_find(session, name->schema, name->object) != NULL)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "an undo in a table that a temporary table hides");
    frame_push(session)->principal = &session->client;
    status = query_run(
        session,
        &(struct query){.ast = parsed.statement, .is_lenient = 1, .is_own = 1, .undo = undo});
    frame_pop(session);
    /* The lock is that of the name, and the table may have been renamed during the wait for it. */
    table = schema_table(session->schema, name->schema, name->object);
    if (status != STATUS_OK || (table != NULL && table->definition->id == then->id)) return status;
    return dml_undo_refuse_table(session->frame->diagnostics, then);
}

static enum status tables_run(struct session *session, const struct ast_statement *statement,
                              const struct undo *undo) {
    const struct past_label label = risk_label_of(session, statement, statement->parse_mode);
    const uint32_t count = undo->detail->table_count;
    struct transaction_span span;
    enum status status = transaction_span_begin(session, &span);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status =
            table_run(session, &undo->detail->tables[i], i + 1 == count ? undo : &(struct undo){0});
    if (status == STATUS_OK && *undo->rows_done > 0)
        txn_label(session->transaction->txn, &label, *undo->rows_done);
    session->frame->answer->affected_rows = *undo->rows_done;
    return transaction_span_end(session, &span, status);
}

static enum status id_eval(struct session *session, const struct ast_expr *expr, uint64_t *id_out) {
    struct value id;
    const enum status status = query_eval(session, expr, &id);
    if (status != STATUS_OK) return status;
    const bool is_whole =
        id.kind == VALUE_UINT || (id.kind == VALUE_INT && id.i >= 0) || id.kind == VALUE_STRING;
    if (is_whole && value_to_uint(&id, id_out) == STATUS_OK) return STATUS_OK;
    return diagnostics_error_text(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                  "FLASHBACK TRANSACTION needs an id from tessera.recent_changes");
}

enum status flashback_transaction(struct session *session, const struct ast_statement *statement) {
    struct past_detail detail;
    struct past_list list;
    struct undo undo = {.detail = &detail,
                        .skips_conflicts = statement->undo->skips_conflicts,
                        .rows_done = &session->stage->rows_done};
    if (session->transaction->is_running)
        return diagnostics_error(session->frame->diagnostics, ER_STMT_NOT_ALLOWED_IN_SF_OR_TRG,
                                 "FLASHBACK");
    enum status status = id_eval(session, statement->undo->id, &undo.id);
    if (status != STATUS_OK) return status;
    status = past_list(session_cluster(session), session->waiter, session->frame->arena, &list);
    if (status == STATUS_OK && list.point_count == 0) status = STATUS_NOT_FOUND;
    if (status != STATUS_OK) return past_refuse(session, status);
    const struct past_change *change = change_find(session, &list, undo.id, &detail);
    if (change == NULL) return refuse(session, undo.id, "it is not in tessera.recent_changes");
    if (detail.kind != PAST_OF_ROWS)
        return refuse(session, undo.id,
                      detail.kind == PAST_OF_ROWS_IN_PART
                          ? "its rows were not all recorded; read them with AS OF TIMESTAMP"
                          : "it is a schema change; use FLASHBACK TABLE, FLASHBACK DATABASE or AS "
                            "OF TIMESTAMP");
    undo.timestamp = change->after;
    status = tables_authorize(session, &detail);
    if (status == STATUS_OK) status = point_open(session, &list, change->before, &undo.before);
    if (status == STATUS_OK) status = point_open(session, &list, change->after, &undo.after);
    if (status == STATUS_OK) {
        waiter_make_long(session->waiter);
        session_stage_begin(session, STAGE_UNDO, NULL);
        session->stage->table_id = detail.tables[0].id;
        session->stage->pass_count = (uint32_t)MIN(change->row_count, (uint64_t)UINT32_MAX);
        status = tables_run(session, statement, &undo);
        session_stage_end(session);
    }
    return status;
}
