/* sql/session/statement_kind.h: names the work of a fiber, for the log of slow steps. */
#ifndef SQL_SESSION_STATEMENT_KIND_H
#define SQL_SESSION_STATEMENT_KIND_H

struct sql_server;
struct waiter;

/* Returns the kind of the running or else the last statement of the session with this waiter, such
 * as "insert". Returns "internal" if there is no such session. It visits all sessions. */
const char *statement_kind_of(const struct sql_server *server, const struct waiter *waiter);

#endif
