/* log_tables.c: mysql.slow_log, mysql.general_log, their TRUNCATE, and FLUSH LOGS.
 *
 * Each SQL daemon keeps its own logs (sql/session/log/query_log.h), so each of these statements
 * sends one request to all of them:
 *
 *     | u8 enum log_request | u8 enum query_log_kind, or a set of them for LOG_REOPEN |
 *
 * The answer to LOG_READ is the table's rows. That to LOG_REOPEN is empty once the files are open.
 */
#include "sql/catalog/monitor/log_tables.h"

#include "base/backoff.h"
#include "cluster/cluster.h"
#include "cluster/rpc/sql_peer.h"
#include "row/type/temporal.h"
#include "sql/bind/bound.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/log/query_log.h"

#define FLUSH_WAIT_US     1000000
#define FLUSH_POLL_US_MIN 500
#define FLUSH_POLL_US_MAX 50000

enum log_request { LOG_READ, LOG_TRUNCATE, LOG_REOPEN };

enum status log_tables_answer(struct sql_server *server, struct reader *question,
                              struct buffer *out) {
    const uint8_t request = reader_u8(question), argument = reader_u8(question);
    if (question->failed || request > LOG_REOPEN) return STATUS_UNSUPPORTED;
    if (request == LOG_REOPEN) {
        for (enum query_log_kind kind = 0; kind < QUERY_LOG_COUNT; kind++)
            if ((argument & BIT(kind)) != 0) query_log_reopen(server, kind);
        if (query_logs_are_reopening(server)) buffer_append_byte(out, 1);
        return STATUS_OK;
    }
    if (argument >= QUERY_LOG_COUNT) return STATUS_UNSUPPORTED;
    if (request == LOG_READ)
        buffer_append(out, query_log_rows(server, (enum query_log_kind)argument));
    else
        query_log_truncate(server, (enum query_log_kind)argument);
    return STATUS_OK;
}

/* The answers of this daemon and of the others, in the frame's arena. */
struct log_answers {
    struct peer_query_answer own;
    struct peer_query_answers others;
};

static enum status request_run(struct session *session, enum log_request request, uint8_t argument,
                               struct log_answers *answers_out) {
    const uint8_t bytes[] = {(uint8_t)request, argument};
    const struct slice text = slice_of(bytes, sizeof bytes);
    struct reader question = reader_of(text);
    struct buffer own = buffer_of(session->frame->arena);
    answers_out->own.status = log_tables_answer(session->server, &question, &own);
    answers_out->own.text = buffer_slice(&own);
    return sql_peers_query(session, SQL_PEER_LOGS, text, &answers_out->others);
}

/* ---- the tables ---- */

/* Adds a stored value to the row, in the type of its column. */
static void column_add(struct info_row *row, const struct column_type *type, struct value value) {
    if (type->kind == COLUMN_TIME)
        value = value_of_temporal(VALUE_TIME, (int64_t)MIN(value.u, (uint64_t)TIME_US_MAX), 6);
    if (type->kind == COLUMN_DATETIME)
        info_precise_time(row, value.u);
    else
        info_value(row, &value);
}

static enum status rows_emit(struct info_row *row, const struct table_definition *definition,
                             struct slice rows) {
    struct reader reader = reader_of(rows);
    enum status status = STATUS_OK;
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        struct reader values = reader_of(reader_slice32(&reader));
        if (reader.failed) return STATUS_CORRUPT;
        for (uint32_t i = 0; i < definition->column_count; i++)
            column_add(row, &definition->columns[i].type, value_decode(&values, row->arena));
        status = values.failed ? STATUS_CORRUPT : info_emit(row);
    }
    return status;
}

static enum status table_emit(struct info_row *row, enum query_log_kind kind, struct slice name) {
    const struct table_definition *definition =
        info_schema_find(row->session->server->info, SYSTEM_DATABASE, name)->definition;
    struct log_answers answers;
    enum status status = request_run(row->session, LOG_READ, (uint8_t)kind, &answers);
    if (status != STATUS_OK) return status;
    sql_peers_warn(row->session, &answers.others);
    status = rows_emit(row, definition, answers.own.text);
    for (uint32_t i = 0; i < answers.others.count && status == STATUS_OK; i++)
        status = rows_emit(row, definition, answers.others.items[i].text);
    return status;
}

static enum status table_truncate(struct session *session, enum query_log_kind kind) {
    struct log_answers answers;
    enum status status = request_run(session, LOG_TRUNCATE, (uint8_t)kind, &answers);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    sql_peers_warn(session, &answers.others);
    return STATUS_OK;
}

enum status info_slow_log(struct info_row *row) {
    return table_emit(row, QUERY_LOG_SLOW, SLICE_LITERAL("slow_log"));
}

enum status info_general_log(struct info_row *row) {
    return table_emit(row, QUERY_LOG_GENERAL, SLICE_LITERAL("general_log"));
}

enum status info_slow_log_truncate(struct session *session) {
    return table_truncate(session, QUERY_LOG_SLOW);
}

enum status info_general_log_truncate(struct session *session) {
    return table_truncate(session, QUERY_LOG_GENERAL);
}

/* ---- FLUSH LOGS ---- */

static bool any_is_busy(const struct log_answers *answers) {
    for (uint32_t i = 0; i < answers->others.count; i++)
        if (answers->others.items[i].text.size > 0) return true;
    return answers->own.text.size > 0;
}

enum status log_tables_flush(struct session *session, uint8_t kinds) {
    struct waiter *waiter = session->waiter;
    const uint64_t until_us = waiter->now_us + FLUSH_WAIT_US;
    struct log_answers answers;
    enum status status = request_run(session, LOG_REOPEN, kinds, &answers);
    for (uint64_t pause_us = FLUSH_POLL_US_MIN;
         status == STATUS_OK && any_is_busy(&answers) && waiter->now_us < until_us;
         pause_us = backoff_next(pause_us, FLUSH_POLL_US_MIN, FLUSH_POLL_US_MAX)) {
        status = cluster_wait_change(session_cluster(session), waiter, WAIT_WORKER,
                                     waiter->now_us + pause_us);
        if (status == STATUS_OK) status = request_run(session, LOG_REOPEN, 0, &answers);
    }
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    sql_peers_warn(session, &answers.others);
    if (any_is_busy(&answers))
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "A log file has not been reopened yet, because its disk is slow. "
                              "The SQL daemon goes on in the background.");
    return STATUS_OK;
}
