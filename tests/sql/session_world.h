/* tests/sql/session_world.h: whole sessions of one SQL server on a cluster in the test's thread.
 *
 * Sessions take turns: one statement runs to its end before the next begins. The answer is text:
 * rows as "1|abc" one a line, "ok 3" with the affected rows, "error 1062", or "closed" when the
 * connection would be closed without an answer.
 */
#ifndef TESTS_SQL_SESSION_WORLD_H
#define TESTS_SQL_SESSION_WORLD_H

#include "tests/sql/sql_pool.h"

#define SESSION_WORLD_SESSIONS 2

struct session_world;

/* Sessions of root; the database "test" is there and in use. */
struct session_world *session_world_open(void);
void session_world_close(struct session_world *world);
struct sql_pool *session_world_pool(struct session_world *world);
/* Closes the session, and opens a new one in its place. */
void session_world_reconnect(struct session_world *world, uint32_t session);
/* Valid until the next question. */
const char *session_world_ask(struct session_world *world, uint32_t session, const char *text);
/* Sends COM_STMT_PREPARE. Returns the statement's id, or 0 after an error. */
uint32_t session_world_prepare(struct session_world *world, uint32_t session, const char *text);
struct session *session_world_session(struct session_world *world, uint32_t session);

#endif
