/* sql/statement/memory_grant.h: the queue of statements that need memory for long values (M7). */
#ifndef SQL_STATEMENT_MEMORY_GRANT_H
#define SQL_STATEMENT_MEMORY_GRANT_H

struct session;

/* Makes meter_await_room wait in the queue. The session's limits must have begun. */
void memory_grant_open(struct session *session);
/* Gives up the session's grant or its place in the queue, if it has either. */
void memory_grant_release(struct session *session);

#endif
