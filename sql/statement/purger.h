/* purger.h: the state of a SQL daemon's purge of expired rows, which sql_server_purge runs. */
#ifndef SQL_STATEMENT_PURGER_H
#define SQL_STATEMENT_PURGER_H

#include "sql/session/server.h"

struct purger *purger_open(struct sql_server *server);
/* Frees the purger and closes its session, also if its fiber was destroyed. */
void purger_close(struct purger *purger);
/* Returns the id of the purger's session, which no client may get. */
uint64_t purger_connection_id(const struct sql_server *server);
/* Returns the one that is reserved for sql/redis/sweeper.c. */
static inline uint64_t sweeper_connection_id(const struct sql_server *server) {
    return purger_connection_id(server) - 1;
}

#endif
