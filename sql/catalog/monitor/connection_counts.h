/* connection_counts.h: a SQL daemon's number of connections for each user and host. */
#ifndef SQL_CATALOG_MONITOR_CONNECTION_COUNTS_H
#define SQL_CATALOG_MONITOR_CONNECTION_COUNTS_H

#include "sql/session/session.h"

struct connection_counts *connection_counts_open(struct sql_server *server);
void connection_counts_close(struct connection_counts *counts);

/* These count the beginning and the end of a session. They ignore one that has no client. */
void connection_counts_enter(const struct session *session);
void connection_counts_leave(const struct session *session);

#endif
