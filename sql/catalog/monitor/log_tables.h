/* log_tables.h: the statements that act on the logs of all SQL daemons. */
#ifndef SQL_CATALOG_MONITOR_LOG_TABLES_H
#define SQL_CATALOG_MONITOR_LOG_TABLES_H

#include "sql/session/session.h"

/* Reopens the files of the logs in `kinds`, which has a bit for each enum query_log_kind, on all
 * SQL daemons. It then waits until no file is being reopened, so that all earlier entries are
 * written. After a second it gives up with a warning. Suspends the fiber. */
MUST_USE enum status log_tables_flush(struct session *session, uint8_t kinds);
/* Answers SQL_PEER_LOGS. */
MUST_USE enum status log_tables_answer(struct sql_server *server, struct reader *question,
                                       struct buffer *out);

#endif
