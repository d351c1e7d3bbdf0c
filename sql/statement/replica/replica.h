/* replica.h: what the rest of sql/statement knows of replication (README.md in this folder). */
#ifndef SQL_STATEMENT_REPLICA_REPLICA_H
#define SQL_STATEMENT_REPLICA_REPLICA_H

#include "sql/session/session.h"

statement_handler change_source_run, change_filter_run, start_replica_run, stop_replica_run,
    reset_replica_run, binlog_run;
MUST_USE enum status show_replica_status(struct session *session, const struct ast_show *show);
/* Generates the rows of the tables of performance_schema that have one for each channel. */
MUST_USE enum status replica_channel_rows(struct info_row *row);
/* Evaluates SOURCE_POS_WAIT. */
MUST_USE enum status replica_wait_for_position(struct session *session,
                                               const struct waiting_call *call, struct value *out);
/* Fails with ER_REPLICA_CHANNEL_MUST_STOP (3081) if any channel runs. */
MUST_USE enum status replica_require_stopped(struct session *session);
/* Fails with ER_REPLICA_CHANNEL_DOES_NOT_EXIST (3074) unless the name is empty or a channel's. */
MUST_USE enum status replica_check_channel(struct session *session, struct slice written);
/* Frees what the session's BINLOG statements have left. Its transaction must have ended. */
void binlog_input_close(struct session *session);

/* Returns whether a run of a channel has the id, which it keeps between its sessions. */
bool channel_runs_have_id(const struct sql_server *server, uint64_t connection_id);
/* Adds the member "channels" to a status report, with the started channels. Every SQL daemon has
 * them all, but only the one that holds a channel's lock is connected. */
void channel_runs_describe(const struct sql_server *server, struct json_builder *json);
/* Frees the runs of channels, which must all have been closed. */
void channel_runs_close(struct sql_server *server);

/* Returns the name of a channel in lower case, in the frame's arena. */
struct slice replica_channel_name(struct session *session, struct slice written);

#endif
