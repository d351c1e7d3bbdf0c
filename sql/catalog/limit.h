/* limit.h: MySQL's account resource limits, such as MAX_QUERIES_PER_HOUR, and failed-login
 * tracking.
 *
 * Each SQL daemon keeps its own counts in memory and polls the other daemons for theirs. A daemon's
 * counts are lost when it stops.
 */
#ifndef SQL_CATALOG_LIMIT_H
#define SQL_CATALOG_LIMIT_H

#include "sql/catalog/account.h"
#include "sql/session/session.h"

struct limit_list;
struct limit_list *limit_list_open(struct arena *arena, struct chunk_source *source, uint64_t seed);
void limit_list_close(struct limit_list *list);

/* Returns the counters of an account, or NULL if it has no limits. They stay valid while a session
 * refers to them. */
struct account_use *limit_use(struct sql_server *server, const struct account *account);
/* Resets the hourly counts for FLUSH USER_RESOURCES. limit_forget_all does so on this SQL daemon,
 * and limits_flush on all of them. */
void limit_forget_all(struct sql_server *server);
MUST_USE enum status limits_flush(struct session *session);

enum limited { LIMITED_QUERIES, LIMITED_UPDATES, LIMITED_CONNECTIONS, LIMITED_COUNT };
MUST_USE enum status limit_count_slow(struct session *session, enum limited what);
/* Counts one use in the current hour, or fails with ER_USER_LIMIT_REACHED (1226). May suspend the
 * fiber. */
MUST_USE static inline enum status limit_count(struct session *session, enum limited what) {
    return session->use == NULL ? STATUS_OK : limit_count_slow(session, what);
}

#endif
