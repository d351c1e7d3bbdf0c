/* link_plan.c: decides from the configuration whether two nodes connect on demand. */
#include "wire/link_plan.h"

static uint16_t group_of(const struct cluster_configuration *configuration, uint16_t node) {
    const struct configuration_node *found = configuration_node_find(configuration, node);
    return found == NULL ? 0 : found->group;
}

bool link_is_on_demand(const struct cluster_configuration *configuration, uint16_t a, uint16_t b) {
    if (configuration == NULL || configuration->node_count <= LINK_MESH_NODES_MAX) return false;
    if (node_is_sql(a) && node_is_sql(b)) return true;
    const struct configuration_shard *system =
        configuration_shard_find(configuration, SHARD_SYSTEM);
    if (!node_is_storage(a) || !node_is_storage(b) || system == NULL) return false;
    uint16_t group_a = group_of(configuration, a), group_b = group_of(configuration, b);
    if (group_a == system->group || group_b == system->group) return false;
    return group_a != group_b || group_a == 0;
}
