/* cluster/monitor/node_status.h: fetches the status reports that `tessera status` also reads. */
#ifndef CLUSTER_MONITOR_NODE_STATUS_H
#define CLUSTER_MONITOR_NODE_STATUS_H

#include "base/wait.h"
#include "wire/configuration.h"

struct cluster;

#define ROLE_BIT(role) ((uint32_t)1 << (role))

static inline bool node_status_is_wanted(const struct configuration_node *node, uint32_t roles) {
    return node->is_live && node->role <= ROLE_STREAM && (roles & ROLE_BIT(node->role)) != 0;
}

struct node_statuses {
    /* A copy of the configuration by which the nodes were chosen. */
    const struct cluster_configuration *configuration;
    /* Each node's JSON text, parallel to configuration->nodes. It is empty if the node was not
     * asked, or has not answered within a second. */
    struct slice *texts;
};
/* Asks the live nodes whose ROLE_BIT is in `roles`, including this one. The results are in `arena`.
 * Returns OK, CANCELLED, or UNAVAILABLE if this daemon has no configuration. */
MUST_USE enum status cluster_node_statuses(struct cluster *cluster, struct waiter *waiter,
                                           uint32_t roles, struct arena *arena,
                                           struct node_statuses *statuses_out);

/* ---- what the configuration says about a node ---- */

/* These two return NULL if the configuration has no such node, or no host for it. */
const struct configuration_node *node_status_find(const struct cluster_configuration *configuration,
                                                  uint64_t number);
const struct host_record *node_status_host(const struct cluster_configuration *configuration,
                                           const struct configuration_node *node);
/* Returns the address for other hosts if the node has a host, and otherwise its local address. */
struct slice node_status_address(const struct cluster_configuration *configuration,
                                 const struct configuration_node *node, struct arena *arena);
/* Returns whether the node's present incarnation is in the shard's in-sync set. */
bool node_status_is_in_sync(const struct configuration_shard *shard,
                            const struct configuration_node *node);

#endif
