/* sql/statement/statement.h: which function runs which statement. */
#ifndef SQL_STATEMENT_STATEMENT_H
#define SQL_STATEMENT_STATEMENT_H

#include "base/slice_map.h"
#include "sql/query/query.h"
#include "sql/routine/routine.h"

/* ---- statement.c ---- */

/* The part of a session that its statements take turns in. */
void statement_open(struct session *session);
void statement_close(struct session *session);
/* As if the session had run none. */
void statement_forget(struct session *session);
MUST_USE enum status statement_dispatch(struct session *session,
                                        const struct ast_statement *statement);
/* Checks the privileges that the statement table declares for the statement. Dispatching does this;
 * protocol commands that stand for a statement call it themselves. */
MUST_USE enum status statement_authorize(struct session *session,
                                         const struct ast_statement *statement);
/* Does the kind run through query_run? */
bool statement_is_query(enum ast_kind kind);
bool statement_is_preparable(enum ast_kind kind);
/* The PREPARE statement accepts fewer statements than the protocol does. */
bool statement_is_preparable_by_name(const struct ast_statement *statement);
/* The client's own statement: from here to statement_end it has the lowest frame. */
void statement_begin(struct session *session, struct result_sink *client, struct slice text,
                     enum command_kind kind);
enum more_results { LAST_RESULT, MORE_RESULTS };
/* Whether the client's text has another statement behind this one. */
void statement_announce_more(struct session *session, enum more_results more);
void statement_end(struct session *session);
/* Whether the account may have one more in this hour: OK, or 1226. */
MUST_USE enum status statement_admit(struct session *session);
/* 1820: an expired password is good for another one alone. */
MUST_USE enum status statement_check_password(struct session *session, enum ast_kind kind);
/* The same, but what was made for the reply stays until the next statement. */
void statement_end_keeping(struct session *session);
extern const struct routine_host statement_routine_host;
bool statement_keeps_diagnostics(const struct ast_statement *statement);

statement_handler set_run, show_run, use_run, describe_run, explain_run, kill_run, flush_run,
    reset_run, handler_run, help_run, checksum_run, maintain_run, alter_table_run, prepare_run,
    execute_run, deallocate_run, do_run, load_run, xa_run;

/* ---- event_plan.c ---- */

struct event_scheduler *event_scheduler_open(struct sql_server *server);
void event_scheduler_close(struct event_scheduler *scheduler);

/* ---- prepared.c ---- */

/* The prepared statements of a session. */
struct prepared_list {
    struct map by_id;
    struct slice_map by_name; /* lower case */
    uint32_t id_last;
};

/* The client's text, or what it is in utf8mb4. */
struct slice statement_in_utf8(struct session *session, struct slice text);
void prepared_open_all(struct session *session);
void prepared_close_all(struct session *session);

/* ---- handler.c ---- */

void handler_open_part(struct session *session);
void handler_close_part(struct session *session);

/* May the session select this database? 1044, 1049. */
MUST_USE enum status use_check(struct session *session, struct slice name);

#endif
