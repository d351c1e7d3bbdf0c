/* snapshot.c: the statements with which `tessera top` reads the state of the cluster.
 *
 * The SQL daemon sorts, limits and formats the rows, so the command needs the same privileges as a
 * user who types these statements. Each begins with a comment, by which the list of digests leaves
 * them out. The verdict on a local cluster needs no SQL, so it also appears in an outage.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tool/status/status_report.h"
#include "tool/status/top/top.h"

#define MARK "/* top */ "

enum { TIMEOUT_S = 5 };

static const struct {
    const char *name, *column, *title;
} orders[TOP_ORDER_COUNT] = {
    [TOP_BY_TIME] = {"time", "total_time", "total time"},
    [TOP_BY_CALLS] = {"calls", "calls", "calls"},
    [TOP_BY_P99] = {"p99", "p99_time", "p99"},
    [TOP_BY_ROWS] = {"rows", "rows_examined", "rows examined"},
    [TOP_BY_LOCKS] = {"locks", "lock_time", "lock waits"},
    [TOP_BY_ERRORS] = {"errors", "errors", "errors"},
};

const char *top_order_name(enum top_order order) { return orders[order].name; }

static const char shards_query[] =
    "SELECT COUNT(*), SUM(primary_node IS NULL), MIN(replicas_in_sync), MAX(replicas_wanted) "
    "FROM tessera.shards";

static const char totals_query[] =
    "SELECT SUM(count_star), SUM(sum_errors), SUM(sum_rows_sent), SUM(sum_rows_affected), "
    "(SELECT COUNT(*) - 1 FROM information_schema.processlist WHERE command <> 'Daemon') "
    "FROM performance_schema.events_statements_summary_global_by_event_name";

static const char blockers_query[] =
    "SELECT w.id AS ID, s.USER, w.victims AS BLOCKS, w.seconds AS SECONDS, w.what AS `LOCK`, "
    "w.remedy AS `END WITH`, LEFT(COALESCE(s.info, c.sql_text), 500) AS `LAST STATEMENT` "
    "FROM (SELECT id, remedy, COUNT(DISTINCT victim) AS victims, MAX(seconds) AS seconds, "
    "LEFT(MIN(what), 40) AS what FROM ("
    "SELECT blocking_pid AS id, end_with AS remedy, waiting_pid AS victim, "
    "wait_microseconds DIV 1000000 AS seconds, CONCAT(table_schema, '.', table_name, "
    "COALESCE(CONCAT(' (', waiting_lock_data, ')'), '')) AS what "
    "FROM tessera.lock_waits WHERE blocking_lock_status = 'GRANTED' UNION ALL "
    "SELECT blocking_pid, sql_kill_blocking_connection, waiting_pid, waiting_query_secs, "
    "CONCAT(CONCAT_WS('.', object_schema, object_name), ' metadata') "
    "FROM sys.schema_table_lock_waits WHERE blocking_pid <> waiting_pid"
    ") AS pairs GROUP BY id, remedy) AS w "
    "LEFT JOIN information_schema.processlist AS s ON s.id = w.id "
    "LEFT JOIN performance_schema.events_statements_current AS c ON c.thread_id = w.id "
    "ORDER BY w.victims DESC, w.seconds DESC, w.id";

static const char running_query[] =
    "SELECT ID, USER, DB, time AS SECONDS, STATE, LEFT(info, 500) AS STATEMENT "
    "FROM information_schema.processlist WHERE info IS NOT NULL AND id <> CONNECTION_ID() "
    "ORDER BY time DESC, id";

static const char digests_query[] =
    "SELECT calls AS CALLS, FORMAT_PICO_TIME(total_time) AS TIME, FORMAT_PICO_TIME(p99_time) AS "
    "P99, "
    "FORMAT_PICO_TIME(lock_time) AS LOCKS, rows_examined AS `ROWS`, errors AS ERRORS, "
    "schema_name AS DB, COALESCE(LEFT(digest_text, 500), '(all others)') AS STATEMENT "
    "FROM tessera.statement_statistics AS s WHERE period = '5m' AND calls > 0 "
    "AND COALESCE(sample_text, '') NOT LIKE '" MARK "%'";

/* ---- the connection ---- */

static bool source_find_servers(struct top_source *source) {
    source->servers.count = 0;
    if (source->deployment != NULL &&
        sql_servers_list_local(source->deployment, &source->servers) == 0) {
        snprintf(source->link.error, sizeof source->link.error,
                 "no SQL daemon of this host serves");
        return false;
    }
    source->link.error[0] = '\0';
    source->is_refused = !sql_servers_find(source->options, &source->servers);
    return !source->is_refused;
}

static bool source_connect(struct top_source *source) {
    enum { ERROR_TOO_MANY_CONNECTIONS = 1040, ERROR_SERVER_SHUTDOWN = 1053 };
    if (sql_link_is_open(&source->link)) return true;
    if (!source_find_servers(source)) return false;
    for (uint32_t i = 0; i < source->servers.count && !source->is_refused; i++) {
        const enum status status = sql_link_open(&source->link, &source->servers, i, TIMEOUT_S);
        if (status == STATUS_OK) return true;
        source->is_refused = status == STATUS_ABORTED &&
                             source->link.error_number != ERROR_TOO_MANY_CONNECTIONS &&
                             source->link.error_number != ERROR_SERVER_SHUTDOWN;
    }
    return false;
}

/* ---- reading ---- */

/* A table warns if a daemon has not answered. Its lack of rows is then no good news. */
static const char *warning_read(struct top_source *source, struct arena *arena) {
    struct slice fields[3];
    const char *warning = NULL;
    if (sql_link_warning_count(&source->link) == 0) return NULL;
    enum status status = sql_link_query(&source->link, SLICE_LITERAL(MARK "SHOW WARNINGS LIMIT 1"));
    while (status == STATUS_OK && (status = sql_link_next(&source->link, fields, 3)) == STATUS_OK)
        warning = arena_text(arena, fields[2]);
    source->own_statement_count++;
    source->own_row_count += warning != NULL;
    return warning;
}

static void table_read(struct top_source *source, const char *query, struct top_table *table,
                       struct arena *arena) {
    struct sql_link *link = &source->link;
    struct slice fields[TOP_COLUMNS_MAX];
    const char *text = arena_printf(arena, MARK "%s LIMIT %u", query, source->rows_max);
    enum status status = sql_link_query(link, slice_of_text(text));
    source->own_statement_count++;
    table->column_count = MIN(sql_link_column_count(link), (uint32_t)TOP_COLUMNS_MAX);
    for (uint32_t k = 0; k < table->column_count; k++) {
        const struct sql_column column = sql_link_column(link, k);
        table->cells[0][k] = arena_text(arena, column.name);
        table->is_number[k] = column.is_number;
    }
    while (status == STATUS_OK &&
           (status = sql_link_next(link, fields, table->column_count)) == STATUS_OK) {
        if (table->row_count == TOP_ROWS_MAX) continue;
        table->row_count++;
        source->own_row_count++;
        for (uint32_t k = 0; k < table->column_count; k++)
            table->cells[table->row_count][k] =
                fields[k].data == NULL ? "-" : arena_text(arena, fields[k]);
    }
    if (status == STATUS_END)
        table->warning = warning_read(source, arena);
    else
        table->problem = arena_printf(arena, "%s", link->error);
}

/* Reads one row of numbers. Returns NULL, or why that has failed. */
static const char *numbers_read(struct top_source *source, const char *query, double *numbers_out,
                                struct arena *arena) {
    struct top_table *table = arena_new(arena, struct top_table);
    table_read(source, query, table, arena);
    for (uint32_t k = 0; k < table->column_count && table->row_count > 0; k++)
        numbers_out[k] = strtod(table->cells[1][k], NULL);
    return table->problem;
}

static const char *health_of_directory(const struct top_source *source, struct arena *arena) {
    char data_option[TOOL_DATA_OPTION_BYTES_MAX];
    struct status_report *report = report_survey_directory(source->deployment);
    tool_data_option(source->options->directory, data_option);
    report_interpret(report);
    const struct verdict verdict = status_verdict_of(report, data_option);
    const bool is_healthy = verdict.health == HEALTH_HEALTHY;
    const char *line =
        arena_printf(arena, "The cluster%s: %s.%s%s", health_phrase(verdict.health), verdict.reason,
                     is_healthy ? "" : " Next: ", is_healthy ? "" : verdict.next);
    report_free(report);
    return line;
}

static const char *health_of_shards(struct top_source *source, struct arena *arena) {
    enum { SHARDS, WITHOUT_PRIMARY, COPIES, WANTED, NUMBER_COUNT };
    double n[NUMBER_COUNT] = {0};
    const char *problem = numbers_read(source, shards_query, n, arena);
    if (problem != NULL) return arena_printf(arena, "The cluster's health is unknown: %s", problem);
    if (n[WITHOUT_PRIMARY] > 0)
        return arena_printf(arena,
                            "The cluster is unavailable: %.0f of %.0f shards have no primary.",
                            n[WITHOUT_PRIMARY], n[SHARDS]);
    return arena_printf(arena, "The cluster is %s: every shard has at least %.0f of %.0f copies.",
                        n[COPIES] < n[WANTED] ? "degraded" : "serving", n[COPIES], n[WANTED]);
}

static const char *load_of(struct top_source *source, struct top_snapshot *snapshot,
                           struct arena *arena) {
    enum { STATEMENTS, ERRORS, ROWS_SENT, ROWS_CHANGED, CONNECTIONS, NUMBER_COUNT };
    double n[NUMBER_COUNT] = {0};
    const struct top_totals before = source->totals;
    const uint32_t own_count = source->own_statement_count, own_row_count = source->own_row_count;
    source->own_statement_count = source->own_row_count = 0;
    source->totals.taken_us = 0;
    const char *problem = numbers_read(source, totals_query, n, arena);
    snapshot->is_complete = problem == NULL;
    if (problem != NULL) return arena_printf(arena, "The load is unknown: %s", problem);
    const struct top_totals now = source->totals = (struct top_totals){
        clock_monotonic_us(), n[STATEMENTS], n[ERRORS], n[ROWS_SENT], n[ROWS_CHANGED]};
    /* The totals fall if a daemon has restarted or has not answered. */
    if (before.taken_us == 0 || now.statements < before.statements)
        return arena_printf(arena, "%.0f connections", n[CONNECTIONS]);
    const double seconds = (double)(now.taken_us - before.taken_us) / 1e6;
    const double count = MAX(now.statements - before.statements - own_count, 0.0);
    return arena_printf(
        arena,
        "%.0f statements/s, %.0f errors/s, %.0f rows sent/s, %.0f changed/s, %.0f connections",
        count / seconds, MAX(now.errors - before.errors, 0.0) / seconds,
        MAX(now.rows_sent - before.rows_sent - own_row_count, 0.0) / seconds,
        MAX(now.rows_changed - before.rows_changed, 0.0) / seconds, n[CONNECTIONS]);
}

struct top_snapshot *top_snapshot_take(struct top_source *source, struct arena *arena) {
    struct top_snapshot *snapshot = arena_new(arena, struct top_snapshot);
    struct top_table *tables = snapshot->tables;
    snapshot->has_tables = source_connect(source);
    snapshot->health = source->deployment != NULL ? health_of_directory(source, arena)
                       : snapshot->has_tables     ? health_of_shards(source, arena)
                                                  : "The cluster's health is unknown.";
    if (!snapshot->has_tables) {
        snapshot->load = arena_printf(arena, "Not connected: %s", source->link.error);
        return snapshot;
    }
    snapshot->load = load_of(source, snapshot, arena);
    tables[TOP_BLOCKERS].title = "Blockers";
    tables[TOP_RUNNING].title = "Running statements";
    tables[TOP_DIGESTS].title =
        arena_printf(arena, "Statements of the last 5 minutes, by %s", orders[source->order].title);
    table_read(source, blockers_query, &tables[TOP_BLOCKERS], arena);
    table_read(source, running_query, &tables[TOP_RUNNING], arena);
    table_read(source,
               arena_printf(arena, "%s ORDER BY s.%s DESC, s.total_time DESC", digests_query,
                            orders[source->order].column),
               &tables[TOP_DIGESTS], arena);
    for (size_t i = 0; i < TOP_TABLE_COUNT; i++) snapshot->is_complete &= tables[i].problem == NULL;
    return snapshot;
}
