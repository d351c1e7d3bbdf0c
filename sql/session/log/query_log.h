/* query_log.h: a SQL daemon's slow, general and audit logs: their settings, files and tables.
 *
 *     slow_log.c ----+--> query_log_write --> a queue and a thread --> DIRECTORY/logs/NAME
 *     general_log.c -+--> query_log_keep ---> the newest rows --> mysql.slow_log, .general_log
 *     audit_log.c ------> query_log_write
 *
 *   (QUERY-LOG-1) Logging never suspends the fiber and never fails a statement.
 *   (QUERY-LOG-2) A file's name has no directory and ends with ".log". It can therefore be neither
 *       a file outside the logs' directory, nor the audit log, nor a rotated file.
 *   (QUERY-LOG-3) Text reaches a log only without passwords. A statement that has failed before it
 *       was parsed is not logged at all, because no rule finds a password in arbitrary text.
 */
#ifndef SQL_SESSION_LOG_QUERY_LOG_H
#define SQL_SESSION_LOG_QUERY_LOG_H

#include "sql/session/session.h"
#include "sql/session/statement_record.h"

/* The statement text of an entry of the slow or general log is cut to this size. */
#define QUERY_LOG_TEXT_BYTES_MAX MIB

/* The newest rows of a log's table. Each is a u32 size and the encoded values of its columns. A
 * time is a number of microseconds. */
struct log_table {
    uint8_t *bytes;
    size_t size, capacity;
};

struct query_log {
    bool has_file, has_table;
    struct kept_value name, path;
    struct log_table table;
};

/* The statements without an index that the slow log has seen in the current minute. */
struct slow_throttle {
    uint64_t until_wall_us, seen_count, suppressed_count, suppressed_us, suppressed_lock_us;
};

struct query_logs {
    struct query_log logs[QUERY_LOG_COUNT];
    /* The decoded global variables. */
    bool wants_unindexed, wants_admin, wants_extra, has_local_times;
    uint64_t unindexed_count_max, file_bytes_max, file_count, table_bytes_max;
    struct slow_throttle throttle;
    uint64_t audit_sequence;
    struct arena scratch; /* It holds one entry while that is built. */
};

/* Call it after the server's global variables have been loaded. */
void query_logs_open(struct sql_server *server);
void query_logs_close(struct sql_server *server);
/* Returns whether a change of the variable may open or close a file. */
bool query_log_is_file_variable(enum variable variable);
/* Follows a change of any global variable. */
void query_logs_renew(struct sql_server *server);
/* Validates a value of slow_query_log_file or general_log_file, and reduces it to a name. */
MUST_USE enum status query_log_check_name(struct session *session, enum variable variable,
                                          struct value *value);
/* Returns the full path for a variable that names a log's file, and otherwise NULL. */
const struct value *query_log_path(const struct sql_server *server, enum variable variable);

static inline bool query_log_is_on(const struct sql_server *server, enum query_log_kind kind) {
    return server->logs->logs[kind].has_file || server->logs->logs[kind].has_table;
}
/* Closes and opens the log's file, for FLUSH LOGS. */
void query_log_reopen(struct sql_server *server, enum query_log_kind kind);
bool query_logs_are_reopening(const struct sql_server *server);
uint64_t query_log_dropped_count(const struct sql_server *server, enum query_log_kind kind);
/* Returns the rows of the log's table, oldest first. They change when a statement runs. */
struct slice query_log_rows(const struct sql_server *server, enum query_log_kind kind);
void query_log_truncate(struct sql_server *server, enum query_log_kind kind);

/* ---- for the three logs ---- */

/* Returns the empty arena in which to build an entry. */
struct arena *query_log_begin(struct sql_server *server);
/* Appends an entry to the log's file, which the log must have. */
void query_log_write(struct sql_server *server, enum query_log_kind kind, struct slice entry);
/* Adds a row to the log's table, which the log must have, and removes the oldest ones to make room.
 * Long strings are cut to fit. */
void query_log_keep(struct sql_server *server, enum query_log_kind kind, const struct value *values,
                    uint32_t count);
/* Appends a time in the form of RFC 3339, in the zone that log_timestamps names. */
void query_log_append_time(const struct sql_server *server, uint64_t wall_us, struct buffer *out);
/* Appends a name, in which a control character becomes '?' so that it cannot end the line. */
void query_log_append_name(struct slice name, struct buffer *out);
/* Returns MySQL's description of a client, such as "app[app] @ localhost []". */
struct slice query_log_user_host(struct slice account_user, struct slice user, struct slice host,
                                 struct arena *arena);
/* Returns the text as a string for query_log_keep, with '?' for each byte that is not UTF-8. */
struct value query_log_text(struct slice text, struct arena *arena);

/* ---- slow_log.c ---- */

/* These concern the statement whose record has just been finished. */
static inline bool slow_log_is_slow(const struct session *session) {
    return session->record->duration_ns > session->settings->long_query_us * 1000;
}
/* Logs the statement if the variables select it. The slow log must be on. */
void slow_log_on_end(struct session *session);

/* ---- general_log.c ---- */

/* Logs the statement of session->record. */
void general_log_statement(struct session *session);
void general_log_login(struct sql_server *server, const struct sql_access *access);
void general_log_logout(struct sql_server *server, const struct sql_access *access);

/* ---- audit_log.c ---- */

enum audit_class { AUDIT_NONE, AUDIT_DDL, AUDIT_PRIVILEGE, AUDIT_SETTING };
/* Returns whether the assignment of a SET reaches beyond its session. */
bool audit_log_is_global(const struct ast_setting *setting);
/* Logs a statement that has ended with `status`, and whose error is in the frame's diagnostics. */
void audit_log_statement(struct session *session, const struct ast_statement *statement,
                         enum audit_class class, enum status status);
/* Logs a SET statement before it runs, because it may turn the audit log off. */
void audit_log_attempt(struct session *session, const struct ast_statement *statement);

#endif
