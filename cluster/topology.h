/* cluster/topology.h: the cluster's nodes and shards, and the registrations of its daemons. */
#ifndef CLUSTER_TOPOLOGY_H
#define CLUSTER_TOPOLOGY_H

#include "wire/configuration.h"

struct cluster;

/* Returns the newest cluster configuration, or NULL before the first has arrived. The pointer is
 * valid until the fiber next waits. */
const struct cluster_configuration *cluster_configuration(const struct cluster *cluster);
/* Returns the number that the controller gave to this daemon's current registration, or 0 while the
 * daemon is not registered. */
uint32_t cluster_incarnation(const struct cluster *cluster);
/* Returns whether the controller has declared this incarnation dead. An incarnation is the number
 * of one registration of a SQL daemon. */
bool cluster_incarnation_is_over(const struct cluster *cluster, uint32_t incarnation);
/* Returns whether a node of any role has died or restarted since it registered and received the
 * number `incarnation`. */
bool cluster_node_has_died(const struct cluster *cluster, uint16_t node, uint32_t incarnation);

#endif
