/* node_status.c: sends STATUS_REQUEST to the nodes of the cluster, in parallel. */
#include "cluster/monitor/node_status.h"

#include "cluster/cluster_private.h"

#define ANSWER_MS 1000

/* The daemon's own configuration is replaced while the fiber waits. */
static const struct cluster_configuration *
configuration_copy(const struct cluster_configuration *configuration, struct arena *arena) {
    const size_t size = configuration_encoded_size(configuration);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    struct cluster_configuration *copy;
    configuration_write(&writer, configuration);
    const enum status status = configuration_read(writer_written(&writer), arena, &copy);
    CHECK(status == STATUS_OK);
    return copy;
}

enum status cluster_node_statuses(struct cluster *cluster, struct waiter *waiter, uint32_t roles,
                                  struct arena *arena, struct node_statuses *statuses_out) {
    if (cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    const struct cluster_configuration *configuration =
        configuration_copy(cluster->route.configuration, arena);
    const uint32_t count = configuration->node_count;
    struct rpc *rpcs = arena_array(arena, struct rpc, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        rpcs[i] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        if (node_status_is_wanted(node, roles))
            rpc_to_member(cluster, &rpcs[i], MESSAGE_STATUS_REQUEST, node);
    }
    const enum status status = rpc_wait_all(rpcs, count, waiter, ANSWER_MS);
    *statuses_out = (struct node_statuses){configuration, arena_array(arena, struct slice, count)};
    for (uint32_t i = 0; i < count; i++) {
        if (rpcs[i].state == RPC_ANSWERED && rpcs[i].answer.header.kind == MESSAGE_STATUS_REPLY)
            statuses_out->texts[i] = rpcs[i].answer.status_reply.json;
        rpc_forget(cluster, &rpcs[i]);
    }
    return status;
}

const struct configuration_node *node_status_find(const struct cluster_configuration *configuration,
                                                  uint64_t number) {
    return number > UINT16_MAX ? NULL : configuration_node_find(configuration, (uint16_t)number);
}

const struct host_record *node_status_host(const struct cluster_configuration *configuration,
                                           const struct configuration_node *node) {
    return host_of_node(configuration->hosts, configuration->host_count, node->node);
}

struct slice node_status_address(const struct cluster_configuration *configuration,
                                 const struct configuration_node *node, struct arena *arena) {
    const struct host_record *host = node_status_host(configuration, node);
    if (host == NULL) return node->address;
    char *endpoint = arena_alloc(arena, HOST_ENDPOINT_BYTES);
    host_node_endpoint(host, node->node, endpoint);
    return slice_of_text(endpoint);
}

bool node_status_is_in_sync(const struct configuration_shard *shard,
                            const struct configuration_node *node) {
    const struct configuration_replica *replica = configuration_replica_find(shard, node->node);
    return replica != NULL && replica->incarnation == node->incarnation;
}
