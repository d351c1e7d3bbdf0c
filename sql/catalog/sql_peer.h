/* sql/catalog/sql_peer.h: the other SQL daemons of the cluster: together they are one server.
 *
 * A client sees, counts and ends what any of them has. Each answers for its own clients.
 */
#ifndef SQL_CATALOG_SQL_PEER_H
#define SQL_CATALOG_SQL_PEER_H

#include "sql/session/session.h"

/* Texts are values, one after the other (row/type/value.h). */
enum sql_peer_topic {
    SQL_PEER_CONNECTIONS = 1, /* info_server.c: viewer, lock waits -> rows of PROCESSLIST */
    SQL_PEER_KILL,            /* sql_peer.c: which, how, by whom -> the status alone */
    /* info_state.c: nothing -> the numbers of SHOW STATUS, in its order */
    SQL_PEER_COUNTERS,
    SQL_PEER_SETTING,    /* sql_peer.c: a global variable and its new value -> nothing */
    SQL_PEER_SETTINGS,   /* sql_peer.c: nothing -> all that differ from how a daemon starts */
    SQL_PEER_USE,        /* limit.c: an account's user and host -> what it has done */
    SQL_PEER_FORGET_USE, /* limit.c: nothing -> nothing: FLUSH USER_RESOURCES */
    /* session/table_use.c: table locks -> BUSY if a use is in their way */
    SQL_PEER_TABLE_USES,
    SQL_PEER_QUOTA_USE,         /* info_quota.c: nothing -> the use of resources by each account */
    SQL_PEER_QUOTA_CONNECTIONS, /* quota.c: an account's key -> the number of its connections */
};

/* (fiber) Asks all others; who does not answer soon is left out. In the statement's arena. */
MUST_USE enum status sql_peers_query(struct session *session, enum sql_peer_topic topic,
                                     struct slice text, struct peer_query_answers *answers_out);

/* Of a value that another daemon sent; empty when it is none. */
struct slice sql_peer_text(const struct value *value);

/* Who looks at the list of connections. */
struct viewer {
    struct account_name account;
    uint8_t sees_all;
};
void viewer_encode(const struct viewer *viewer, struct buffer *out);

/* What the subjects' files answer. */
void connections_answer(const struct sql_server *server, struct reader *question,
                        struct buffer *out);
void counters_answer(const struct sql_server *server, struct buffer *out);
void limit_answer(struct sql_server *server, struct reader *question, struct arena *arena,
                  struct buffer *out);

/* (fiber) SET GLOBAL has changed the variable here: the others take its value over. */
MUST_USE enum status sql_peers_set(struct session *session, enum variable variable);
/* (fiber) A daemon that starts has what SET GLOBAL changed since the others run. */
MUST_USE enum status sql_peers_join(struct sql_server *server, struct waiter *waiter);

struct kill_order {
    uint64_t connection_id;
    enum kill_kind kind;
    struct account_name by;
    uint8_t is_admin;  /* The account may end other accounts' connections. */
    uint8_t is_system; /* An administrator with SYSTEM_USER may end those of system accounts too. */
};
/* (fiber) Wherever the connection is. OK, DENIED; NOT_FOUND, also when its daemon does not
 * answer. */
MUST_USE enum status sql_peer_kill(struct session *killer, const struct kill_order *order);

#endif
