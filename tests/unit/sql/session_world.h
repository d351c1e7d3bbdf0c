/* tests/unit/sql/session_world.h: a fixture with several real sessions on a simulated cluster.
 *
 * Each statement runs to its end before the next one begins. A result is returned as a string. Rows
 * appear one on each line, as "1|abc". Other statements give "ok 3" with the number of affected
 * rows, or "error 1062". The result is "closed" if the server would close the connection without a
 * reply.
 */
#ifndef TESTS_UNIT_SQL_SESSION_WORLD_H
#define TESTS_UNIT_SQL_SESSION_WORLD_H

#include "tests/unit/sql/sql_pool.h"

#define SESSION_WORLD_SESSIONS 2

struct session_world;

/* Opens the sessions as root, with "test" as their current database. */
struct session_world *session_world_open(void);
/* The same for a test that crashes the SQL daemon (sql_pool_crash_at). The interrupted statement
 * gives "closed", and all sessions are opened anew. This fixture does not check for leaks. */
struct session_world *session_world_open_crashing(void);
/* Opens the sessions on the cluster of sql_pool_open_replicated. */
struct session_world *session_world_open_replicated(void);
/* Opens the sessions on the cluster of sql_pool_open_hosts. */
struct session_world *session_world_open_hosts(const struct sql_pool_hosts *hosts);
void session_world_close(struct session_world *world);
struct sql_pool *session_world_pool(struct session_world *world);
/* Closes the session, and opens a new one in its place. */
void session_world_reconnect(struct session_world *world, uint32_t session);
/* Runs a statement in one session. The returned string is valid until the next call. */
const char *session_world_query(struct session_world *world, uint32_t session, const char *text);
/* Sends COM_STMT_PREPARE. Returns the statement's id, or 0 after an error. */
uint32_t session_world_prepare(struct session_world *world, uint32_t session, const char *text);
struct session *session_world_session(struct session_world *world, uint32_t session);
/* Returns the simulated time that the last call of session_world_query has taken. */
uint64_t session_world_duration_us(const struct session_world *world);

#endif
