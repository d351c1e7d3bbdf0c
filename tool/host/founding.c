/* founding.c: the rules by which one declaration yields one cluster (N8).
 *
 *   (FOUNDING-1) Only the first peer founds, and only if all others are empty. A majority would not
 *       do, because the one silent peer may have the only copy of the rows.
 *   (FOUNDING-2) No SQL daemon starts while the placement is in the first host's own directory. So
 *       no copy of that directory, however old, can take writes without the other hosts.
 *   (FOUNDING-3) The cluster's first SQL daemon also waits until every shard is in sync on two
 *       hosts, because all replicas begin on the first one. Later ones do not wait for that, so
 *       that a host can restart while another one is down.
 */
#include "tool/host/founding.h"

#include "row/json/json_build.h"
#include "wire/member.h"

struct founding_step founding_decide(const enum founding_peer *peers, uint32_t peer_count,
                                     uint32_t own_index) {
    for (uint32_t i = 0; i < peer_count; i++)
        if (i != own_index && peers[i] == FOUNDING_PEER_MEMBER)
            return (struct founding_step){FOUNDING_JOIN, i};
    for (uint32_t i = 0; i < peer_count; i++)
        if (i != own_index && peers[i] != FOUNDING_PEER_EMPTY)
            return (struct founding_step){FOUNDING_WAIT, i};
    return (struct founding_step){own_index == 0 ? FOUNDING_FOUND : FOUNDING_WAIT, 0};
}

static struct slice node_host(const struct json *nodes, const struct json *number) {
    for (uint32_t i = 0; i < json_array_length(nodes); i++) {
        const struct json *host = json_get(&nodes->items[i], "host");
        if (json_get_number(&nodes->items[i], "node") == json_as_number(number) && host != NULL)
            return host->text;
    }
    return SLICE_EMPTY;
}

static bool shard_spans_hosts(const struct json *shard, const struct json *nodes) {
    const struct json *in_sync = json_get(shard, "in_sync");
    for (uint32_t i = 1; i < json_array_length(in_sync); i++)
        if (!slice_equal(node_host(nodes, &in_sync->items[0]),
                         node_host(nodes, &in_sync->items[i])))
            return true;
    return false;
}

bool founding_has_sql(const struct json *status) {
    const struct json *nodes = json_get(status, "nodes");
    for (uint32_t i = 0; i < json_array_length(nodes); i++)
        if (node_is_sql(json_get_number(&nodes->items[i], "node"))) return true;
    return false;
}

enum founding_stage founding_stage_of(const struct json *leader, uint64_t replicas) {
    const struct json *nodes = json_get(leader, "nodes"), *shards = json_get(leader, "shards");
    if (json_array_length(shards) == 0) return FOUNDING_AWAITS_LEADER;
    if (!json_get_flag(leader, "store_is_shared")) return FOUNDING_AWAITS_ETCD;
    if (founding_has_sql(leader)) return FOUNDING_IS_COMPLETE;
    if (json_get_number(leader, "replicas") != replicas) return FOUNDING_AWAITS_REPLICAS;
    for (uint32_t i = 0; i < json_array_length(shards) && replicas > 1; i++)
        if (!shard_spans_hosts(&shards->items[i], nodes)) return FOUNDING_AWAITS_COPIES;
    return FOUNDING_IS_COMPLETE;
}
