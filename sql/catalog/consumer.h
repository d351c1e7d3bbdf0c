/* consumer.h: the clients that read the binlog, such as replicas, on all SQL daemons. */
#ifndef SQL_CATALOG_CONSUMER_H
#define SQL_CATALOG_CONSUMER_H

#include "sql/session/session.h"

/* The columns of SHOW REPLICAS that describe the replica. */
enum consumer_value {
    CONSUMER_SERVER_ID,
    CONSUMER_HOST,
    CONSUMER_PORT,
    CONSUMER_UUID,
    CONSUMER_VALUES
};

/* Makes the session a row of SHOW REPLICAS, until it ends or is reset. */
void consumer_register(struct session *session, const struct replica_report *report);
/* Notes that the session begins a dump, and cancels the dumps that the same consumer has left
 * behind on any SQL daemon. Suspends the fiber. Returns OK or CANCELLED. */
MUST_USE enum status consumer_begin_dump(struct session *session, uint32_t server_id);
/* Returns whether consumer_begin_dump of another session has cancelled this session's dump. */
bool consumer_is_superseded(const struct session *session);
/* Returns a user variable by which a consumer describes itself, or NULL. MySQL accepts each under
 * two names, because it has renamed them. */
struct value consumer_variable(struct session *session, const char *name, const char *old_name);

/* Collects the registered replicas of all SQL daemons in the frame's arena. Each is a sequence of
 * CONSUMER_VALUES encoded values. Suspends the fiber. Returns OK or CANCELLED. */
MUST_USE enum status consumers_list(struct session *session, struct slice *values_out);

/* Notes the binlog file that the session's dump reads. Call it after consumer_begin_dump. */
void consumer_enter_file(struct session *session, uint32_t file);
/* Finds the oldest file that a dump on any SQL daemon reads, or UINT32_MAX. Suspends the fiber, and
 * warns of a daemon that does not answer. Returns OK or CANCELLED. */
MUST_USE enum status consumers_oldest_file(struct session *session, uint32_t *file_out);

/* These handle SQL_PEER_REPLICAS, SQL_PEER_BINLOG_FILE and SQL_PEER_SUPERSEDE. */
void consumers_answer(const struct sql_server *server, struct buffer *out);
void consumers_file_answer(const struct sql_server *server, struct buffer *out);
void consumers_supersede_answer(struct sql_server *server, struct reader *question,
                                struct arena *arena);

#endif
