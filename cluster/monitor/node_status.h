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

#endif
