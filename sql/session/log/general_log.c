/* general_log.c: the general query log, in the format of MySQL 8.4.
 *
 *     2024-05-01T12:00:00.000000Z <tab> id command <tab> argument
 *
 * As in MySQL, a statement is logged once it has been parsed and before it runs. The log therefore
 * also shows a statement that never ends.
 */
#include "sql/session/log/query_log.h"
#include "sql/session/statement_record.h"

struct general_entry {
    uint64_t connection_id;
    struct slice user_host;
    const char *command;
    struct slice argument;
};

static void entry_log(struct sql_server *server, const struct general_entry *entry,
                      struct arena *arena) {
    const struct query_log *log = &server->logs->logs[QUERY_LOG_GENERAL];
    if (log->has_file) {
        struct buffer out = buffer_of(arena);
        query_log_append_time(server, server->wall_us, &out);
        buffer_printf(&out, "\t%5llu %s\t", (unsigned long long)entry->connection_id,
                      entry->command);
        buffer_append(&out, entry->argument);
        buffer_append_byte(&out, '\n');
        query_log_write(server, QUERY_LOG_GENERAL, buffer_slice(&out));
    }
    if (!log->has_table) return;
    const struct value row[] = {value_of_uint(server->wall_us),
                                query_log_text(entry->user_host, arena),
                                value_of_uint(entry->connection_id),
                                value_of_uint(server->options.node),
                                query_log_text(slice_of_text(entry->command), arena),
                                query_log_text(entry->argument, arena)};
    query_log_keep(server, QUERY_LOG_GENERAL, row, ARRAY_COUNT(row));
}

static bool is_logged(const struct session *session) {
    return query_log_is_on(session->server, QUERY_LOG_GENERAL) && !session->settings->is_log_off;
}

static struct general_entry entry_of(const struct session *session, const char *command,
                                     struct arena *arena) {
    const struct identity *identity = session->identity;
    return (struct general_entry){
        .connection_id = session->id,
        .user_host =
            query_log_user_host(identity->account.user, identity->user, identity->host, arena),
        .command = command};
}

void general_log_statement(struct session *session) {
    const struct statement_record *record = session->record;
    if (!is_logged(session) || record->origin == STATEMENT_INTERNAL) return;
    struct arena *arena = query_log_begin(session->server);
    const char *command = record->origin == STATEMENT_PREPARE   ? "Prepare"
                          : record->origin == STATEMENT_EXECUTE ? "Execute"
                                                                : "Query";
    struct general_entry entry = entry_of(session, command, arena);
    entry.argument = statement_record_logged_text(session, QUERY_LOG_TEXT_BYTES_MAX, arena);
    entry_log(session->server, &entry, arena);
}

void session_log_command(struct session *session, const char *name, struct slice argument) {
    if (!is_logged(session)) return;
    struct arena *arena = query_log_begin(session->server);
    struct general_entry entry = entry_of(session, name, arena);
    struct buffer text = buffer_of(arena);
    query_log_append_name(slice_part(argument, 0, KIB), &text);
    entry.argument = buffer_slice(&text);
    entry_log(session->server, &entry, arena);
}

void general_log_login(struct sql_server *server, const struct sql_access *access) {
    if (!query_log_is_on(server, QUERY_LOG_GENERAL)) return;
    struct arena *arena = query_log_begin(server);
    struct buffer text = buffer_of(arena);
    query_log_append_name(access->user, &text);
    buffer_append_byte(&text, '@');
    query_log_append_name(access->host, &text);
    buffer_printf(&text, " on ");
    query_log_append_name(access->database, &text);
    buffer_printf(&text, " using %s",
                  access->is_encrypted  ? "SSL/TLS"
                  : access->is_over_tcp ? "TCP/IP"
                                        : "Socket");
    struct general_entry entry = {
        access->connection_id, query_log_user_host(SLICE_EMPTY, access->user, access->host, arena),
        "Connect", buffer_slice(&text)};
    entry_log(server, &entry, arena);
    if (access->refusal == NULL) return;
    text = buffer_of(arena);
    query_log_append_name(slice_of_text(access->refusal->text), &text);
    entry.argument = buffer_slice(&text);
    entry_log(server, &entry, arena);
}

void general_log_logout(struct sql_server *server, const struct sql_access *access) {
    if (!is_logged(access->session)) return;
    struct arena *arena = query_log_begin(server);
    const struct general_entry entry = entry_of(access->session, "Quit", arena);
    entry_log(server, &entry, arena);
}
