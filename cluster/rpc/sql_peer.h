/* cluster/rpc/sql_peer.h: queries between SQL daemons. It is public. */
#ifndef CLUSTER_RPC_SQL_PEER_H
#define CLUSTER_RPC_SQL_PEER_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

struct call_arena;
struct cluster;
struct message;

/* A query to the other SQL daemons. Clients see the cluster as one server, so statements such as
 * KILL and SHOW PROCESSLIST must reach the sessions of all daemons. sql/catalog/sql_peer.h defines
 * the topics and their payloads. */
struct peer_query_spec {
    uint8_t topic;
    uint16_t node; /* The daemon to ask, or 0 for all other live daemons. */
    struct slice text;
    uint32_t timeout_ms;
};
struct peer_query_answer {
    enum status status;
    struct slice text;
    uint16_t node;
};
struct peer_query_answers {
    struct peer_query_answer *items; /* The items and their payloads are in the caller's arena. */
    uint32_t count;
    /* The number of daemons that were queried, including those that did not answer. */
    uint32_t asked_count;
};
/* Sends a query to other SQL daemons and collects their answers. A daemon that is unreachable or
 * silent for timeout_ms is left out. Returns OK or CANCELLED. */
MUST_USE enum status cluster_query_peers(struct cluster *cluster, struct waiter *waiter,
                                         const struct peer_query_spec *spec, struct arena *arena,
                                         struct peer_query_answers *answers_out);

/* Returns the number of SQL daemons that the controller considers live, including this one. */
uint32_t cluster_sql_daemon_count(const struct cluster *cluster);
/* Suspends the fiber until this daemon is connected to all live SQL daemons, or for at most
 * timeout_ms. Returns OK in both cases, or CANCELLED. */
MUST_USE enum status cluster_wait_sql_peers(struct cluster *cluster, struct waiter *waiter,
                                            uint32_t timeout_ms);

/* A query that another SQL daemon has sent to this one. */
struct incoming_query {
    uint8_t topic;
    struct slice text;
    struct list_link link; /* This field and the following ones are private to sql_peer.c. */
    struct call_arena *memory;
    const struct message *message;
};
/* Suspends the fiber until a query from another SQL daemon arrives. Returns NULL if the fiber is
 * cancelled. Only one fiber in a daemon may call this. */
struct incoming_query *cluster_next_peer_query(struct cluster *cluster, struct waiter *waiter);
/* Sends the answer to a query from another SQL daemon, and frees `incoming_query`. */
void cluster_answer(struct cluster *cluster, struct incoming_query *incoming_query,
                    enum status status, struct slice text);

#endif
