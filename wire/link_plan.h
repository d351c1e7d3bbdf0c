/* wire/link_plan.h: says which pairs of nodes keep a standing connection (N6).
 *
 * A standing link is opened at once and again whenever it closes. A missing one is reported to the
 * controller (N5). Every other link is opened on demand, by whichever end first has a message.
 *
 *     controller -- any node                                       standing
 *     SQL daemon -- storage node                                   standing
 *     storage nodes of one group, or with the system shard's group standing
 *     other storage nodes                                          on demand
 *     SQL daemon -- SQL daemon                                     on demand
 *
 * All links are standing ones in a cluster of at most LINK_MESH_NODES_MAX nodes, where they are
 * few.
 */
#ifndef WIRE_LINK_PLAN_H
#define WIRE_LINK_PLAN_H

#include "wire/configuration.h"

#define LINK_MESH_NODES_MAX 32

/* `configuration` may be NULL. The result does not depend on the order of the nodes. */
bool link_is_on_demand(const struct cluster_configuration *configuration, uint16_t a, uint16_t b);

#endif
