/* host_trips.c: derives the round trips of a request from its reply and the placement. */
#include "cluster/rpc/host_trips.h"

#include "cluster/cluster_private.h"
#include "cluster/rpc/rpc_time.h"

static void node_locate(struct host_trips *trips, const struct cluster_configuration *configuration,
                        uint16_t node) {
    const struct host_record *host =
        host_of_node(configuration->hosts, configuration->host_count, node);
    if (host != NULL && node < NODE_NUMBER_END) trips->host_of_node[node] = host->number;
}

void host_trips_on_configuration(struct host_trips *trips,
                                 const struct cluster_configuration *configuration) {
    *trips = (struct host_trips){.has_hosts = configuration->host_count > 1};
    if (!trips->has_hosts) return;
    for (uint16_t node = NODE_META_FIRST; node < NODE_STORAGE_FIRST; node++)
        node_locate(trips, configuration, node);
    for (uint32_t i = 0; i < configuration->node_count; i++)
        node_locate(trips, configuration, configuration->nodes[i].node);
}

/* Returns whether the two nodes are known to be on different hosts. */
static bool are_apart(const struct cluster *cluster, uint16_t one, uint16_t other) {
    const uint16_t *hosts = cluster->host_trips.host_of_node;
    if (one >= NODE_NUMBER_END || other >= NODE_NUMBER_END) return false;
    return hosts[one] != 0 && hosts[other] != 0 && hosts[one] != hosts[other];
}

static bool system_is_apart(const struct cluster *cluster, uint16_t node) {
    const struct route_shard *system = route_shard_find(&cluster->route, SHARD_SYSTEM);
    return system != NULL && are_apart(cluster, node, system->node);
}

static bool any_backup_is_apart(const struct cluster *cluster, const struct rpc *rpc) {
    const struct route_shard *route = route_shard_find(&cluster->route, rpc->shard);
    for (uint32_t i = 0; route != NULL && i < route->configured->replica_count; i++)
        if (are_apart(cluster, rpc->node, route->configured->replicas[i].node)) return true;
    return false;
}

/* The waits of the reply cannot tell this, because they omit the backups whenever the primary's own
 * disk was slower. A commit that has written nothing has no record, and no timestamp. */
static bool reply_confirms_record(const struct rpc *rpc) {
    const struct message *reply = &rpc->answer;
    switch (reply->header.kind) {
    case MESSAGE_WRITTEN: return reply->written.timestamp != 0;
    case MESSAGE_PREPARED: return reply->prepared.timestamp != 0;
    /* The reply to a NAMED_LOCK has the lock's owner in this field. */
    case MESSAGE_DONE: return reply->done.timestamp != 0 && rpc->kind != MESSAGE_NAMED_LOCK;
    }
    return false;
}

static bool reply_has_awaited_floor(struct message *reply) {
    const struct slice *waits = message_waits(reply);
    struct wait_part parts[LISTED_WAIT_NONE];
    const uint32_t count = waits == NULL ? 0 : rpc_time_decode(*waits, parts);
    for (uint32_t i = 0; i < count; i++)
        if (parts[i].reason == WAIT_TIMESTAMP) return true;
    return false;
}

static void clock_raise(struct waiter *waiter, uint64_t clock) {
    if (clock <= waiter->round_trip_clock) return;
    waiter->waits.round_trip_count += (uint32_t)(clock - waiter->round_trip_clock);
    waiter->round_trip_clock = clock;
}

void host_trips_on_send(struct rpc *rpc) {
    const struct waiter *waiter = rpc_time_waiter(rpc);
    if (waiter != NULL) rpc->sent_clock = waiter->round_trip_clock;
}

void host_trips_on_reply(const struct cluster *cluster, struct rpc *rpc) {
    struct waiter *waiter = rpc_time_waiter(rpc);
    if (waiter == NULL) return;
    uint32_t count = are_apart(cluster, cluster->options.node, rpc->node);
    count += reply_has_awaited_floor(&rpc->answer) && system_is_apart(cluster, rpc->node);
    count += reply_confirms_record(rpc) && any_backup_is_apart(cluster, rpc);
    clock_raise(waiter, rpc->sent_clock + count);
}

void host_trips_on_shared_reply(const struct cluster *cluster, struct waiter *waiter,
                                uint64_t sent_clock) {
    if (cluster->host_trips.has_hosts && system_is_apart(cluster, cluster->options.node))
        clock_raise(waiter, sent_clock + 1);
}
