/* redis_workload.h: clients that send pipelines and transactions of Redis commands.
 *
 * They run beside the clients of sim/workload/key_client.h, and check the retries and the replies
 * of sql/redis/ under faults. All clients count with one hot key and with some others, by commands
 * and by scripts, so they share commits in both kinds of queue. They sometimes send KILL QUERY.
 *
 *   (REDIS-WORKLOAD-1) Transfers by MULTI or by a script are atomic, and so are MSETs. MGET and a
 *       script that only reads therefore always find the sum 0.
 *   (REDIS-WORKLOAD-2) An INCR returns more than every INCR that was acknowledged before it.
 *   (REDIS-WORKLOAD-3) An INCR takes effect at most once, and never if its reply is an error.
 *   (REDIS-WORKLOAD-4) A GET sees every INCR that was acknowledged before it.
 *   (REDIS-WORKLOAD-5) A split hash has as many fields as its header says, while other clients
 *       change, rename, copy and overwrite it, and the sweeper deletes the fields of former ones.
 *   (REDIS-WORKLOAD-6) The shards' tallies, which DBSIZE adds up, agree with a scan by KEYS.
 */
#ifndef SIM_WORKLOAD_REDIS_REDIS_WORKLOAD_H
#define SIM_WORKLOAD_REDIS_REDIS_WORKLOAD_H

#include "sim/workload/sql_client.h"

#define REDIS_WORKLOAD_COUNT    4 /* The clients in each SQL daemon, which share commits. */
#define REDIS_HASH_CLIENT_COUNT 2
#define REDIS_COUNTER_COUNT     8

struct redis_counter {
    int64_t possible;     /* The INCRs that were sent, and have not been refused. */
    int64_t acknowledged; /* The highest reply to an INCR. */
};

struct redis_history {
    struct redis_counter counters[REDIS_COUNTER_COUNT]; /* The first one is hot. */
};

struct redis_workload {
    struct sql_client sql_client;
    struct redis_history *history;
    unsigned counter;  /* The index of the counter that the current exchange uses. */
    uint64_t first_id; /* The daemon's clients have consecutive connection ids from this one. */
};

/* Starts a client, whose other fields the caller has set. */
void redis_workload_open(struct redis_workload *client, const struct sql_client_options *options);
/* These start a client of REDIS-WORKLOAD-5, and the daemon's sweeper. */
void redis_workload_open_hashes(struct redis_workload *client,
                                const struct sql_client_options *options);
void redis_workload_open_sweeper(struct sql_client *task, const struct sql_client_options *options);

#endif
