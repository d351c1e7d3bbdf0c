/* info_process.c: the virtual tables that show what the connections of all SQL daemons are doing.
 *
 * They are the process list, and `events_stages_current` and the setup tables of
 * performance_schema. A connection's thread id is its connection id. An account without PROCESS
 * sees only its own connections.
 */
#include "cluster/lock_waits.h"
#include "cluster/rpc/sql_peer.h"
#include "row/text/collation.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/monitor/operations.h"
#include "sql/catalog/sql_peer.h"
#include "sql/common/redact.h"
#include "sql/session/metadata_wait.h"
#include "sql/session/stage.h"
#include "sql/session/statement_event.h"

/* The length of the process list's column INFO, which shows a connection's statement. Longer
 * statements are cut before they are searched for passwords to hide. */
#define OWN_INFO_BYTES_MAX 65535
#define INFO_BYTES_MAX     (64 * KIB) /* The limit on INFO for the connections of other daemons. */
/* Once the encoded process list of one SQL daemon has this size, its further connections are listed
 * without their statement text (INFO). */
#define TEXTS_BYTES_MAX (16 * MIB)

/* The values by which a SQL daemon describes one connection. The columns of the process list come
 * first, and then the fields of struct session_stage. */
enum connection_value {
    AT_ID,
    AT_USER,
    AT_HOST,
    AT_DATABASE,
    AT_COMMAND,
    AT_TIME,
    AT_STATE,
    AT_INFO,
    AT_STAGE,
    AT_SERIAL,
    AT_STAGE_US,
    AT_TABLE_ID,
    AT_TABLE_VERSION,
    AT_PASS_COUNT,
    AT_ROWS_DONE,
    CONNECTION_VALUES
};

/* ---- the connections of this daemon ---- */

static const char *command_name(const struct session *session) {
    switch (session->command->kind) {
    case COMMAND_SLEEPS: return "Sleep";
    case COMMAND_QUERY: return "Query";
    case COMMAND_PREPARE: return "Prepare";
    case COMMAND_EXECUTE: return "Execute";
    case COMMAND_DUMPS: return "Binlog Dump";
    case COMMAND_DUMPS_BY_GTID: return "Binlog Dump GTID";
    }
    UNREACHABLE();
}

static struct value text_or_null(struct slice text) {
    return text.size == 0 ? value_null() : value_of_string(text, COLLATION_UTF8MB3_GENERAL_CI);
}

static const char *state_name(const struct session *session, const struct lock_waiters *waiters) {
    if (session->command->kind == COMMAND_SLEEPS) return "";
    if (session->wait_state != NULL) return session->wait_state;
    const struct wait_state wait = lock_waiters_find(waiters, session->waiter);
    /* A schema change shows its progress instead of the short waits that its work consists of. */
    bool is_blocked = wait.reason == WAIT_ROW_LOCK || wait.reason == WAIT_METADATA_LOCK ||
                      wait.reason == WAIT_FAILOVER;
    bool is_shown = wait.text != NULL && (is_blocked || session->stage->kind == STAGE_NONE);
    return is_shown ? wait.text : stage_state(session->stage->kind);
}

/* Returns the statement that a connection runs. An account without PROCESS sees only its CALL,
 * because it may have no right to read the procedure. */
static struct slice shown_text(const struct session *session, const struct viewer *viewer) {
    const struct slice inner = session->frame->procedure_text;
    return viewer->sees_all && inner.size > 0 ? inner : session->command->text;
}

static void connection_encode(const struct session *session, const char *state, struct slice text,
                              struct buffer *out) {
    uint64_t since_us = session->command->since_wall_us;
    const struct slice info = redact_passwords(text, out->arena);
    const struct session_stage *stage = session->stage;
    /* A wait for a row lock is part of a stage, but a wait for a metadata lock is a stage itself.
     */
    bool is_waiting = session->wait_state != NULL || strcmp(state, WAITING_FOR_TABLE) == 0;
    const struct value values[CONNECTION_VALUES] = {
        value_of_uint(session->id),
        value_of_string(session->identity->user, COLLATION_UTF8MB3_GENERAL_CI),
        value_of_string(session->identity->host, COLLATION_UTF8MB3_GENERAL_CI),
        text_or_null(session_database(session)),
        text_or_null(slice_of_text(command_name(session))),
        value_of_int((int64_t)(session->server->wall_us - since_us) / 1000000),
        value_of_string(slice_of_text(state), COLLATION_UTF8MB3_GENERAL_CI),
        text_or_null(info),
        value_of_uint(is_waiting ? STAGE_NONE : stage->kind),
        value_of_uint(stage->serial),
        value_of_uint(session->server->wall_us -
                      MIN(session->server->wall_us, MAX(since_us, stage->since_wall_us))),
        value_of_uint(stage->table_id),
        value_of_uint(stage->table_version),
        value_of_uint(stage->pass_count),
        value_of_uint(stage->rows_done)};
    for (size_t i = 0; i < CONNECTION_VALUES; i++) value_encode(&values[i], out);
}

static void connections_encode(const struct sql_server *server, const struct viewer *viewer,
                               struct slice lock_waits, size_t info_bytes_max, struct buffer *out) {
    struct lock_waiters *waiters =
        lock_waiters_open(server->options.cluster, lock_waits, out->arena);
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        if (!viewer_sees(viewer, session)) continue;
        size_t room = buffer_slice(out).size < TEXTS_BYTES_MAX ? info_bytes_max : 0;
        connection_encode(session, state_name(session, waiters),
                          slice_part(shown_text(session, viewer), 0, room), out);
    }
    lock_waiters_close(waiters);
}

void connections_answer(const struct sql_server *server, struct reader *question,
                        struct buffer *out) {
    const struct viewer viewer = viewer_decode(question, out->arena);
    if (question->failed) return;
    struct slice lock_waits = reader_take(question, reader_left(question));
    connections_encode(server, &viewer, lock_waits, INFO_BYTES_MAX, out);
}

/* ---- the connections of all daemons ---- */

struct connection_row {
    struct value values[CONNECTION_VALUES];
    enum stage_kind stage;
    struct stage_progress progress;
};

typedef enum status connection_visitor(struct info_row *row,
                                       const struct connection_row *connection);

static enum status progress_estimate(struct session *self, struct connection_row *connection) {
    const struct value *values = connection->values;
    const struct session_stage stage = {.kind = connection->stage,
                                        .table_id = values[AT_TABLE_ID].u,
                                        .table_version = values[AT_TABLE_VERSION].u,
                                        .pass_count = (uint32_t)values[AT_PASS_COUNT].u,
                                        .rows_done = values[AT_ROWS_DONE].u};
    return stage_estimate(self, &stage, &connection->progress);
}

static enum status visit_encoded(struct info_row *row, struct slice text,
                                 connection_visitor *visit) {
    struct reader reader = reader_of(text);
    enum status status = STATUS_OK;
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        struct connection_row connection = {0};
        for (uint32_t i = 0; i < CONNECTION_VALUES; i++)
            connection.values[i] = value_decode(&reader, row->arena);
        if (reader.failed || connection.values[AT_STAGE].u >= STAGE_COUNT) break;
        connection.stage = (enum stage_kind)connection.values[AT_STAGE].u;
        status = progress_estimate(row->session, &connection);
        if (status == STATUS_OK) status = visit(row, &connection);
    }
    return status;
}

/* The list is encoded before any row is sent, because sending may wait, and sessions may end
 * meanwhile. */
static enum status each_connection(struct info_row *row, connection_visitor *visit) {
    struct session *self = row->session;
    const struct viewer viewer = viewer_of(self);
    struct buffer own = buffer_of(row->arena), question = buffer_of(row->arena);
    struct peer_query_answers answers;
    struct slice lock_waits;
    enum status status =
        cluster_lock_waits(session_cluster(self), self->waiter, row->arena, &lock_waits);
    if (status != STATUS_OK) return status;
    connections_encode(self->server, &viewer, lock_waits, OWN_INFO_BYTES_MAX, &own);
    viewer_encode(&viewer, &question);
    buffer_append(&question, lock_waits);
    status = sql_peers_query(self, SQL_PEER_CONNECTIONS, buffer_slice(&question), &answers);
    if (status != STATUS_OK) return status;
    sql_peers_warn(self, &answers);
    status = visit_encoded(row, buffer_slice(&own), visit);
    for (uint32_t i = 0; i < answers.count && status == STATUS_OK; i++)
        status = visit_encoded(row, answers.items[i].text, visit);
    return status;
}

/* Adds the columns of the process list. The state of a stage that reads rows includes its progress.
 */
static void add_process(struct info_row *row, const struct connection_row *connection) {
    for (uint32_t i = AT_ID; i < AT_STATE; i++) info_value(row, &connection->values[i]);
    struct slice state = sql_peer_text(&connection->values[AT_STATE]);
    if (connection->progress.is_known &&
        slice_equal(state, slice_of_text(stage_state(connection->stage))))
        info_literal(row, arena_printf(row->arena, "%s: %llu of %llu rows",
                                       stage_state(connection->stage),
                                       (unsigned long long)connection->progress.rows_done,
                                       (unsigned long long)connection->progress.rows_estimated));
    else
        info_value(row, &connection->values[AT_STATE]);
    info_value(row, &connection->values[AT_INFO]);
}

static enum status emit_process(struct info_row *row, const struct connection_row *connection) {
    add_process(row, connection);
    return info_emit(row);
}

enum status info_processlist(struct info_row *row) { return each_connection(row, emit_process); }

#define PICOSECONDS_PER_US 1000000

/* Emits the current stage of a connection that runs a statement. The timers count from the start
 * of the stage, because the SQL daemons have no common clock. */
static enum status emit_stage(struct info_row *row, const struct connection_row *connection) {
    const struct value *values = connection->values;
    struct slice state = sql_peer_text(&values[AT_STATE]);
    if (state.size == 0) return STATUS_OK;
    info_value(row, &values[AT_ID]);
    info_value(row, &values[AT_SERIAL]);
    info_null(row); /* END_EVENT_ID */
    info_literal(row,
                 connection->stage != STAGE_NONE
                     ? stage_instrument(connection->stage)
                     : arena_printf(row->arena, "stage/sql/%s", arena_text(row->arena, state)));
    info_null(row); /* SOURCE */
    info_uint(row, 0);
    info_uint(row, values[AT_STAGE_US].u * PICOSECONDS_PER_US);
    info_uint(row, values[AT_STAGE_US].u * PICOSECONDS_PER_US);
    if (connection->progress.is_known) {
        info_uint(row, connection->progress.rows_done);
        info_uint(row, connection->progress.rows_estimated);
    } else {
        info_nulls(row, 2);
    }
    info_nulls(row, 2); /* NESTING_EVENT_ID and NESTING_EVENT_TYPE */
    return info_emit(row);
}

enum status info_stages_current(struct info_row *row) { return each_connection(row, emit_stage); }

/* ---- the setup of performance_schema, which cannot be changed ---- */

static enum status emit_instrument(struct info_row *row, const char *name, const char *properties) {
    info_literal(row, name);
    info_literal(row, "YES"); /* ENABLED */
    info_literal(row, "YES"); /* TIMED */
    info_literal(row, properties);
    info_null(row);
    info_int(row, 0);
    info_null(row);
    return info_emit(row);
}

enum status info_setup_instruments(struct info_row *row) {
    enum status status = emit_instrument(row, "wait/lock/metadata/sql/mdl", "");
    for (enum stage_kind kind = STAGE_NONE; kind < STAGE_COUNT && status == STATUS_OK; kind++) {
        bool reads_rows = kind == STAGE_BUILD_INDEX || kind == STAGE_VALIDATE ||
                          kind == STAGE_COPY || kind == STAGE_UNDO;
        status = emit_instrument(row, stage_instrument(kind), reads_rows ? "progress" : "");
    }
    for (uint32_t i = 0; i < STATEMENT_INSTRUMENT_COUNT && status == STATUS_OK; i++)
        status = emit_instrument(
            row, arena_text(row->arena, statement_instrument_name(i, row->arena)), "");
    return status;
}

enum status info_setup_consumers(struct info_row *row) {
    static const struct {
        const char *name, *enabled;
    } consumers[] = {{"events_stages_current", "YES"},
                     {"events_stages_history", "NO"},
                     {"events_stages_history_long", "NO"},
                     {"events_statements_current", "YES"},
                     {"events_statements_history", "YES"},
                     {"events_statements_history_long", "NO"},
                     {"events_transactions_current", "YES"},
                     {"events_waits_current", "NO"},
                     {"events_waits_history", "NO"},
                     {"events_waits_history_long", "NO"},
                     {"global_instrumentation", "YES"},
                     {"thread_instrumentation", "YES"},
                     {"statements_digest", "YES"}};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < ARRAY_COUNT(consumers) && status == STATUS_OK; i++) {
        info_literal(row, consumers[i].name);
        info_literal(row, consumers[i].enabled);
        status = info_emit(row);
    }
    return status;
}

/* The table of a consumer that is off has no rows, but needs the same privilege as the others. */
enum status info_unrecorded_events(struct info_row *row) {
    return info_check_performance_table(row->session,
                                        arena_text(row->arena, row->definition->name));
}
