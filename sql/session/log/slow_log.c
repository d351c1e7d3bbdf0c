/* slow_log.c: the slow query log, with MySQL's rules and in the format of MySQL 8.4.
 *
 *     # Time: 2024-05-01T12:00:01.500000Z
 *     # User@Host: app[app] @ localhost []  Id:     8
 *     # Query_time: 1.500000  Lock_time: 1.400000 Rows_sent: 0  Rows_examined: 1 Shards: 1 ..
 *     use shop;
 *     SET timestamp=1714564800;
 *     UPDATE products SET stock = 5 WHERE id = 1;
 *
 * Tessera's own attributes, such as the waits, continue the line of Query_time, because
 * mysqldumpslow would take any further line for a part of the statement. Every entry names its
 * database, so that it can be understood when its predecessor was dropped or rotated away.
 */
#include "sql/session/digest_table.h"
#include "sql/session/log/query_log.h"
#include "sql/session/statement_record.h"

#define THROTTLE_US 60000000

/* The facts of one entry. It describes a statement, or the statements that were suppressed. */
struct slow_entry {
    const struct statement_record *record;
    const struct wait_times *waits;
    uint64_t connection_id;
    struct slice user_host, database, text;
};

static void append_seconds(const char *name, uint64_t us, struct buffer *out) {
    buffer_printf(out, " %s: %llu.%06llu", name, (unsigned long long)(us / 1000000),
                  (unsigned long long)(us % 1000000));
}

static void append_count(const char *name, uint64_t count, struct buffer *out) {
    buffer_printf(out, " %s: %llu", name, (unsigned long long)count);
}

/* Appends those fields of log_slow_extra that have a meaning in Tessera, in MySQL's order. */
static void append_extra(const struct sql_server *server, const struct slow_entry *entry,
                         struct buffer *out) {
    static const struct {
        const char *name;
        enum statement_count count;
    } fields[] = {{"Sort_merge_passes", STATEMENT_SORT_MERGE_PASSES},
                  {"Sort_range_count", STATEMENT_SORT_RANGES},
                  {"Sort_rows", STATEMENT_SORT_ROWS},
                  {"Sort_scan_count", STATEMENT_SORT_SCANS},
                  {"Created_tmp_disk_tables", STATEMENT_TMP_DISK_TABLES},
                  {"Created_tmp_tables", STATEMENT_TMP_TABLES}};
    const struct statement_record *record = entry->record;
    append_count("Thread_id", entry->connection_id, out);
    append_count("Errno", record->error_number, out);
    bool is_killed =
        record->error_number == ER_QUERY_INTERRUPTED || record->error_number == ER_QUERY_TIMEOUT;
    append_count("Killed", is_killed ? record->error_number : 0, out);
    for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
        append_count(fields[i].name, record->counts[fields[i].count], out);
    buffer_printf(out, " Start: ");
    query_log_append_time(server, record->started_wall_us, out);
    buffer_printf(out, " End: ");
    query_log_append_time(server, record->started_wall_us + record->duration_ns / 1000, out);
}

/* Appends the nonzero waits. pt-query-digest takes a name that ends with "_wait" for a time. */
static void append_waits(const struct wait_times *waits, struct buffer *out) {
    for (enum wait_reason reason = 0; reason < WAIT_REASON_COUNT; reason++) {
        if (waits->us[reason] == 0) continue;
        char *name = arena_printf(out->arena, "%s_wait", wait_reason_name(reason));
        name[0] = (char)(name[0] - 'a' + 'A');
        append_seconds(name, waits->us[reason], out);
    }
}

/* Appends the statement. A space precedes each '#' that begins a line, because tools would take
 * that line for the header of another entry. */
static void append_statement(struct slice text, struct buffer *out) {
    while (text.size > 0 && (text.data[text.size - 1] <= ' ' || text.data[text.size - 1] == ';'))
        text.size--;
    size_t from = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '#' || (i > 0 && text.data[i - 1] != '\n')) continue;
        buffer_append(out, slice_part(text, from, i - from));
        buffer_append_byte(out, ' ');
        from = i;
    }
    buffer_append(out, slice_part(text, from, text.size));
    buffer_append(out, SLICE_LITERAL(";\n"));
}

static void entry_write(struct sql_server *server, const struct slow_entry *entry,
                        struct arena *arena) {
    const struct statement_record *record = entry->record;
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "# Time: ");
    query_log_append_time(server, record->started_wall_us + record->duration_ns / 1000, &out);
    buffer_printf(&out, "\n# User@Host: %s  Id: %5llu\n#", arena_text(arena, entry->user_host),
                  (unsigned long long)entry->connection_id);
    append_seconds("Query_time", record->duration_ns / 1000, &out);
    append_seconds(" Lock_time", wait_times_lock_us(entry->waits), &out);
    append_count("Rows_sent", record->counts[STATEMENT_ROWS_SENT], &out);
    append_count(" Rows_examined", record->counts[STATEMENT_ROWS_EXAMINED], &out);
    if (server->logs->wants_extra) append_extra(server, entry, &out);
    append_count("Rows_affected", record->counts[STATEMENT_ROWS_AFFECTED], &out);
    append_count("Shards", record->counts[STATEMENT_SHARDS], &out);
    append_count("Shard_requests", record->counts[STATEMENT_REQUESTS], &out);
    append_count("Host_round_trips", entry->waits->round_trip_count, &out);
    append_waits(entry->waits, &out);
    if (entry->database.size > 0) {
        buffer_printf(&out, "\nuse ");
        query_log_append_name(entry->database, &out);
        buffer_append_byte(&out, ';');
    }
    buffer_printf(&out, "\nSET timestamp=%llu;\n",
                  (unsigned long long)(record->started_wall_us / 1000000));
    append_statement(entry->text, &out);
    query_log_write(server, QUERY_LOG_SLOW, buffer_slice(&out));
}

static struct value int_column(uint64_t number) {
    return value_of_int((int64_t)MIN(number, (uint64_t)INT32_MAX));
}

static void entry_log(struct sql_server *server, const struct slow_entry *entry,
                      struct arena *arena) {
    const struct statement_record *record = entry->record;
    if (server->logs->logs[QUERY_LOG_SLOW].has_file) entry_write(server, entry, arena);
    if (!server->logs->logs[QUERY_LOG_SLOW].has_table) return;
    const struct value row[] = {value_of_uint(record->started_wall_us),
                                query_log_text(entry->user_host, arena),
                                value_of_uint(record->duration_ns / 1000),
                                value_of_uint(wait_times_lock_us(entry->waits)),
                                int_column(record->counts[STATEMENT_ROWS_SENT]),
                                int_column(record->counts[STATEMENT_ROWS_EXAMINED]),
                                query_log_text(entry->database, arena),
                                int_column(0), /* MySQL needs these two only to replay the log. */
                                int_column(0),
                                value_of_uint(server->options.node),
                                query_log_text(entry->text, arena),
                                value_of_uint(entry->connection_id)};
    query_log_keep(server, QUERY_LOG_SLOW, row, ARRAY_COUNT(row));
}

/* Logs how many statements the throttle has suppressed in its last minute, and their total times.
 */
static void throttle_report(struct sql_server *server) {
    const struct slow_throttle *throttle = &server->logs->throttle;
    struct arena *arena = query_log_begin(server);
    const struct statement_record record = {
        .started_wall_us = server->wall_us - MIN(server->wall_us, throttle->suppressed_us),
        .duration_ns = throttle->suppressed_us * 1000};
    const struct wait_times waits = {.us[WAIT_ROW_LOCK] = throttle->suppressed_lock_us};
    const struct slow_entry entry = {
        .record = &record,
        .waits = &waits,
        .user_host = query_log_user_host(SLICE_EMPTY, SLICE_EMPTY, SLICE_EMPTY, arena),
        .text = slice_of_text(
            arena_printf(arena, "throttle: %10llu 'index not used' warning(s) suppressed.",
                         (unsigned long long)throttle->suppressed_count))};
    entry_log(server, &entry, arena);
}

/* Counts a statement that has used no index, and returns whether it is one too many. */
static bool throttle_suppresses(struct session *session) {
    struct sql_server *server = session->server;
    struct slow_throttle *throttle = &server->logs->throttle;
    uint64_t count_max = server->logs->unindexed_count_max;
    if (count_max == 0 || server->wall_us >= throttle->until_wall_us) {
        if (throttle->suppressed_count > 0) throttle_report(server);
        *throttle = (struct slow_throttle){0};
        if (count_max == 0) return false;
        throttle->until_wall_us = server->wall_us + THROTTLE_US;
    }
    if (++throttle->seen_count <= count_max) return false;
    throttle->suppressed_count++;
    throttle->suppressed_us += session->record->duration_ns / 1000;
    throttle->suppressed_lock_us += wait_times_lock_us(&session->waiter->waits);
    return true;
}

static bool is_administrative(const struct statement_record *record) {
    switch (record->digest == NULL ? TALLY_COUNT : (int)record->digest->tally) {
    case TALLY_alter_table:
    case TALLY_analyze:
    case TALLY_check:
    case TALLY_create_index:
    case TALLY_drop_index:
    case TALLY_optimize:
    case TALLY_repair: return true;
    }
    return false;
}

/* MySQL also logs an UPDATE or DELETE of a whole table, although its NO_INDEX_USED is 0. */
static bool uses_no_index(const struct statement_record *record) {
    const bool modifies = record->digest != NULL && (record->digest->tally == TALLY_update ||
                                                     record->digest->tally == TALLY_delete);
    return record->counts[STATEMENT_NO_INDEX_USED] > 0 ||
           (modifies && record->counts[STATEMENT_SCANS] > 0);
}

void slow_log_on_end(struct session *session) {
    struct sql_server *server = session->server;
    const struct statement_record *record = session->record;
    bool is_unindexed = server->logs->wants_unindexed && uses_no_index(record);
    if (!slow_log_is_slow(session) && !is_unindexed) return;
    if (record->digest == NULL && record->error_number != 0) return; /* QUERY-LOG-3 */
    if (record->counts[STATEMENT_ROWS_EXAMINED] < session->settings->examined_rows_min) return;
    if (is_administrative(record) && !server->logs->wants_admin) return;
    if (is_unindexed && throttle_suppresses(session)) return;
    const struct identity *identity = session->identity;
    struct arena *arena = query_log_begin(server);
    const struct slow_entry entry = {
        .record = record,
        .waits = &session->waiter->waits,
        .connection_id = session->id,
        .user_host =
            query_log_user_host(identity->account.user, identity->user, identity->host, arena),
        .database = session_database(session),
        .text = record->origin == STATEMENT_PREPARE
                    ? SLICE_LITERAL("administrator command: Prepare")
                    : statement_record_logged_text(session, QUERY_LOG_TEXT_BYTES_MAX, arena)};
    entry_log(server, &entry, arena);
}
