/* cluster/rpc/host_trips.h: counts the round trips to other hosts that a statement waits for.
 *
 * The count is the longest chain of requests in which each was sent after the reply to the one
 * before it, so requests that are in flight together count once. Each waiter has a logical clock
 * for that (Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978). A
 * request notes the clock when it is sent. Its reply raises the clock to that value plus the
 * request's own round trips, of which there are up to three:
 *
 *     SQL daemon -> replica                  if they are on different hosts
 *     primary -> the system shard's primary  if the reply reports a wait for a floor (T4)
 *     primary -> backups                     if the reply confirms a log record
 *
 * docs/developing/slow-statements.md lists the waits that are not counted.
 */
#ifndef CLUSTER_RPC_HOST_TRIPS_H
#define CLUSTER_RPC_HOST_TRIPS_H

#include "cluster/rpc/rpc.h"

struct host_trips {
    /* The cluster has several host records. Otherwise every count is 0, and callers on the path of
     * each request skip the functions below. */
    bool has_hosts;
    uint16_t host_of_node[NODE_NUMBER_END]; /* The number of each node's host, or 0. */
};

void host_trips_on_configuration(struct host_trips *trips,
                                 const struct cluster_configuration *configuration);
void host_trips_on_send(struct rpc *rpc);
/* Counts the request whose reply is in rpc->answer, which must still have its field `waits`. */
void host_trips_on_reply(const struct cluster *cluster, struct rpc *rpc);
/* Counts a request to the system shard that several statements share, such as one for a snapshot.
 * `sent_clock` is the waiter's round_trip_clock from before its wait. */
void host_trips_on_shared_reply(const struct cluster *cluster, struct waiter *waiter,
                                uint64_t sent_clock);

#endif
