/* statement.h: the start, dispatch and end of a statement, and the handlers of this module. */
#ifndef SQL_STATEMENT_STATEMENT_H
#define SQL_STATEMENT_STATEMENT_H

#include "base/slice_map.h"
#include "sql/query/query.h"
#include "sql/routine/routine.h"

/* ---- statement.c ---- */

/* Allocates the arenas and diagnostics that the session's statements reuse. */
void statement_open(struct session *session);
void statement_close(struct session *session);
/* Clears the diagnostics, LAST_INSERT_ID() and the other traces of earlier statements. */
void statement_forget(struct session *session);
/* Runs a parsed statement: the implicit commit, the privilege check, and then its handler. */
MUST_USE enum status statement_dispatch(struct session *session,
                                        const struct ast_statement *statement);
/* Checks the privileges that the table `rules` in statement.c requires for the statement.
 * statement_dispatch does this. Protocol commands that stand for a statement, such as
 * COM_FIELD_LIST, call it themselves. */
MUST_USE enum status statement_authorize(struct session *session,
                                         const struct ast_statement *statement);
/* Returns whether statements of this kind run through query_run. */
bool statement_is_query(enum ast_kind kind);
/* Returns whether the statement changes the dictionary: DDL on lasting objects, or accounts. */
bool statement_is_ddl(const struct ast_statement *statement);
/* Runs DDL on behalf of a statement whose privileges were already checked. */
MUST_USE enum status statement_run_own_ddl(struct session *session,
                                           const struct ast_statement *ddl);
/* These surround the change of a DDL statement that is made without statement_dispatch. They wait
 * for locks, check that the server is writable, and write the audit log. Call the second in any
 * case. */
MUST_USE enum status statement_enter_ddl(struct session *session, const struct ast_statement *ddl);
void statement_leave_ddl(struct session *session, const struct ast_statement *ddl,
                         enum status status);
bool statement_is_preparable(enum ast_kind kind);
/* Returns whether the PREPARE statement accepts the statement. It accepts fewer than the protocol
 * does. */
bool statement_is_preparable_by_name(const struct ast_statement *statement);
/* Begins a statement that the client sent, in the session's outermost frame. The session holds the
 * newest dictionary version until statement_end, and the results go to `client`. */
void statement_begin(struct session *session, struct result_sink *client, struct slice text,
                     enum command_kind kind);
/* Like statement_begin, but the fiber keeps the service that it has received (WAIT-9). A Redis
 * script or another command may consist of any number of such statements. */
void statement_begin_part(struct session *session, struct result_sink *client, struct slice text,
                          enum command_kind kind);
enum more_results { LAST_RESULT, MORE_RESULTS };
/* Records whether another statement follows this one in the client's text. */
void statement_announce_more(struct session *session, enum more_results more);
void statement_end(struct session *session);
/* Checks that the session may run another statement, and counts it against MAX_QUERIES_PER_HOUR.
 * Fails with ER_USER_LIMIT_REACHED (1226) above that limit, and also if the connection must close.
 */
MUST_USE enum status statement_admit(struct session *session);
/* Sets what the process list shows between statements. KILL QUERY and the memory limits cancel a
 * session only while it does not sleep. The text must stay valid as long as it is shown. */
void statement_show(struct session *session, enum command_kind kind, struct slice text);
/* Fails with ER_MUST_CHANGE_PASSWORD (1820) if the password has expired, unless the statement can
 * set a new one. */
MUST_USE enum status statement_check_password(struct session *session, enum ast_kind kind);
/* Fails with ER_UNKNOWN_TIME_ZONE (1298) if the session's time zone is missing, unless the
 * statement only shows or sets variables (SYSTEM-ZONE-3). */
MUST_USE enum status statement_check_zone(struct session *session,
                                          const struct ast_statement *statement);
/* Like statement_end, but keeps the statement's arena, so that the caller can still send its reply.
 */
void statement_end_keeping(struct session *session);
extern const struct routine_host statement_routine_host;
/* Returns whether the statement reads the previous statement's diagnostics, as SHOW WARNINGS does.
 */
bool statement_keeps_diagnostics(const struct ast_statement *statement);

statement_handler set_run, show_run, use_run, describe_run, explain_run, kill_run, flush_run,
    reset_run, alter_instance_run, handler_run, help_run, checksum_run, maintain_run,
    alter_table_run, prepare_run, execute_run, deallocate_run, do_run, load_run, xa_run, purge_run,
    key_cache_run, histogram_run, flashback_transaction;
/* Sends the columns Table, Op, Msg_type and Msg_text of a statement such as ANALYZE TABLE. */
void maintain_columns(struct session *session);

/* ---- event_scheduler.c ---- */

struct event_scheduler *event_scheduler_open(struct sql_server *server);
void event_scheduler_close(struct event_scheduler *scheduler);

/* ---- prepared.c ---- */

/* The prepared statements of a session. */
struct prepared_list {
    struct map by_id;
    struct slice_map by_name; /* The keys are in lower case. */
    uint32_t id_last;
};

/* Converts SQL text from the client's character set to utf8mb4. Returns `text` itself if it needs
 * no conversion. */
struct slice statement_in_utf8(struct session *session, struct slice text);
/* Converts text of a client whose character set is not a part of utf8mb4. */
struct slice statement_decode(struct session *session, uint8_t charset, uint8_t connection,
                              struct slice text);
/* Begins the statement of a COM_STMT_EXECUTE, as statement_begin does. */
void prepared_begin_execution(struct session *session, struct prepared_statement *prepared,
                              struct result_sink *sink);
struct queued_read;
/* Describes a later execution in `read`. Returns false unless it is a query with a cached plan. */
bool prepared_look_ahead(struct session *session, const struct pipelined_command *command,
                         struct queued_read *read);
void prepared_open_all(struct session *session);
void prepared_close_all(struct session *session);

/* ---- pipeline.c ---- */

void pipeline_open(struct session *session);
/* Runs the statement at *offset_io in a text of several statements, and advances the offset, if it
 * is a read that can overlap with others. Otherwise it returns false, and has done nothing. */
bool pipeline_run_in_text(struct session *session, struct slice text, size_t *offset_io,
                          enum status *status_out);

/* ---- session_lifecycle.c ---- */

/* Returns whether the text has no further statement after the offset `from`. */
bool statement_is_blank(struct slice text, size_t from);

/* ---- handler.c ---- */

void handler_open_part(struct session *session);
void handler_close_part(struct session *session);

/* Checks that the session may select the database. Fails with ER_DBACCESS_DENIED_ERROR (1044) or
 * ER_BAD_DB_ERROR (1049). */
MUST_USE enum status use_check(struct session *session, struct slice name);

#endif
