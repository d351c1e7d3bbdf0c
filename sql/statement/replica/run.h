/* run.h: one SQL daemon's run of a replication channel, which supervisor.c starts and ends. */
#ifndef SQL_STATEMENT_REPLICA_RUN_H
#define SQL_STATEMENT_REPLICA_RUN_H

#include "sql/statement/replica/channel.h"

struct sql_channel {
    struct arena arena;
    struct list_link link; /* The link in server->channel_runs. */
    struct sql_server *server;
    struct replica_channel channel;
    /* The run has been closed. It stays in the list while its channel has the same CHANNEL_RUN, so
     * that a channel which has ended by an error is not tried again. */
    bool is_closed;
    uint32_t error_number; /* The error that has ended the run on any daemon, or 0. */
    uint64_t connection_id;
    struct waiter *waiter; /* NULL while the run has no fiber. */
    /* The supervisor sets this to ask for the end, and cancels the waiter at that time. It is 0
     * while the run is wanted. */
    uint64_t stop_by_us;
    struct follower *follower; /* The state of the run while it has a fiber (run.c). */
};

/* Frees run->follower, also after the run's fiber was destroyed. */
void follower_close(struct sql_channel *run);

#endif
