/* statement_events.c: the tables that list single runs of statements.
 *
 * They are events_statements_current and events_statements_history of performance_schema, and
 * tessera.slow_statements. A connection's thread id is its connection id.
 */
#include "sql/catalog/monitor/statement_pages.h"
#include "sql/catalog/privilege.h"
#include "sql/session/session.h"

struct event_table {
    struct info_row *row;
    void (*add_columns)(struct info_row *row, const struct statement_event *event);
};

static enum status emit_page(void *context, struct slice page) {
    const struct event_table *table = context;
    struct reader reader = reader_of(page);
    enum status status = STATUS_OK;
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        struct statement_event event;
        statement_event_decode(&reader, &event);
        if (reader.failed) return STATUS_CORRUPT;
        table->add_columns(table->row, &event);
        status = statement_table_emit(table->row);
    }
    return status;
}

static enum status emit_events(struct event_table table, enum statement_subject subject) {
    const struct statement_request request = {
        .subject = subject, .on_page = emit_page, .context = &table};
    return statement_pages_collect(table.row->session, &request);
}

/* ---- performance_schema ---- */

static void add_event(struct info_row *row, const struct statement_event *event) {
    const struct statement_record *record = &event->record;
    info_uint(row, event->connection_id);
    info_uint(row, event->event_id);
    if (event->is_running)
        info_null(row);
    else
        info_uint(row, event->event_id);
    info_text(row, event->instrument);
    info_null(row); /* SOURCE */
    /* Like MySQL's, these two timers wrap around 213 days after the daemon's start. */
    info_uint(row, record->started_ns * LATENCY_PS_PER_NS);
    info_uint(row, (record->started_ns + record->duration_ns) * LATENCY_PS_PER_NS);
    info_uint(row, latency_ps(record->duration_ns));
    info_uint(row, latency_ps(record->counts[STATEMENT_LOCK_NS]));
    statement_table_text(row, event->text);
    statement_table_text(row, event->digest_hash);
    statement_table_text(row, event->digest_text);
    statement_table_text(row, event->database);
    info_nulls(row, 4); /* The columns about the stored program of a nested statement. */
    info_int(row, record->error_number);
    statement_table_text(row, event->sqlstate);
    statement_table_text(row, event->message);
    statement_table_counts(row, record->counts);
    info_nulls(row, 2); /* NESTING_EVENT_ID and NESTING_EVENT_TYPE */
    info_int(row, 0);   /* NESTING_EVENT_LEVEL */
    info_null(row);     /* STATEMENT_ID */
    info_uint(row, 0);  /* CPU_TIME, which MySQL does not measure by default either. */
    info_uint(row, record->memory_bytes);
    info_uint(row, record->memory_bytes);
    info_literal(row, "PRIMARY");
}

enum status info_statements_current(struct info_row *row) {
    enum status status = info_check_performance_table(row->session, "events_statements_current");
    return status == STATUS_OK ? emit_events((struct event_table){row, add_event}, SUBJECT_CURRENT)
                               : status;
}

enum status info_statements_history(struct info_row *row) {
    enum status status = info_check_performance_table(row->session, "events_statements_history");
    return status == STATUS_OK ? emit_events((struct event_table){row, add_event}, SUBJECT_RECENT)
                               : status;
}

enum status info_truncate_current(struct session *session) {
    return statement_pages_reset(session, SUBJECT_CURRENT);
}

enum status info_truncate_history(struct session *session) {
    return statement_pages_reset(session, SUBJECT_RECENT);
}

/* ---- tessera.slow_statements ---- */

static void add_slow_run(struct info_row *row, const struct statement_event *event) {
    const struct statement_record *record = &event->record;
    info_precise_time(row, record->started_wall_us);
    statement_table_text(row, event->database);
    statement_table_text(row, event->digest_hash);
    info_uint(row, event->connection_id);
    statement_table_text(row, event->user);
    statement_table_text(row, event->host);
    info_uint(row, latency_ps(record->duration_ns));
    info_uint(row, latency_ps(record->counts[STATEMENT_LOCK_NS]));
    statement_table_text(row, event->waits);
    info_uint(row, record->counts[STATEMENT_ROWS_EXAMINED]);
    info_uint(row, record->counts[STATEMENT_ROWS_SENT]);
    info_uint(row, record->counts[STATEMENT_ROWS_AFFECTED]);
    info_uint(row, record->counts[STATEMENT_SHARDS]);
    info_uint(row, record->counts[STATEMENT_REQUESTS]);
    info_uint(row, record->error_number);
    statement_table_text(row, event->text);
    info_uint(row, event->is_complete);
}

enum status info_slow_statements(struct info_row *row) {
    enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    return status == STATUS_OK
               ? emit_events((struct event_table){row, add_slow_run}, SUBJECT_SLOW_RUNS)
               : status;
}
