/* route.c: derives the routing table from a cluster configuration.
 *
 * A new configuration is decoded into the arena that is not in use. The current routing table
 * therefore stays intact if the new configuration turns out to be invalid.
 */
#include "cluster/rpc/route.h"

#include "wire/link_plan.h"

void route_open(struct route *route, struct chunk_source *source, uint16_t own_node) {
    *route = (struct route){.own_node = own_node};
    arena_open(&route->arenas[0], source, 0);
    arena_open(&route->arenas[1], source, 0);
    map_open(&route->open, source);
    route_maps_open(&route->all_maps, source);
}

void route_close(struct route *route) {
    arena_close(&route->arenas[0]);
    arena_close(&route->arenas[1]);
    map_close(&route->open);
    route_maps_close(&route->all_maps);
}

static bool node_is_reachable(const struct route *route, uint16_t node) {
    const struct configuration_node *found = configuration_node_find(route->configuration, node);
    return found != NULL && found->is_live && route_is_open(route, node);
}

enum distance { DISTANCE_HOST, DISTANCE_ZONE, DISTANCE_FAR };

/* Nodes without a host record all count as one host. */
static enum distance node_distance(const struct cluster_configuration *configuration,
                                   const struct host_record *own, uint16_t node) {
    if (own == NULL || host_nodes_have(&own->nodes, node)) return DISTANCE_HOST;
    const struct host_record *host =
        host_of_node(configuration->hosts, configuration->host_count, node);
    return host != NULL && hosts_share_zone(own, host) ? DISTANCE_ZONE : DISTANCE_FAR;
}

static const struct configuration_replica *
replica_find_nearest(const struct route *route, const struct configuration_shard *shard) {
    const struct cluster_configuration *configuration = route->configuration;
    const struct host_record *own =
        host_of_node(configuration->hosts, configuration->host_count, route->own_node);
    if (route->ignores_distance && shard->replica_count > 0)
        return &shard->replicas[route->own_node % shard->replica_count];
    const struct configuration_replica *best = NULL;
    uint32_t best_cost = 2 * DISTANCE_FAR;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        uint16_t node = shard->replicas[i].node;
        uint32_t cost = 2 * node_distance(configuration, own, node) + (node != shard->primary);
        if (cost >= best_cost) continue;
        best = &shard->replicas[i];
        best_cost = cost;
    }
    return best;
}

static struct route_shard route_shard_of(const struct route *route,
                                         const struct configuration_shard *shard) {
    bool is_reachable = node_is_reachable(route, shard->primary);
    bool has_all_backups = is_reachable && shard->replica_count > 1;
    for (uint32_t i = 0; i < shard->replica_count && has_all_backups; i++)
        has_all_backups = node_is_reachable(route, shard->replicas[i].node);
    const struct configuration_replica *nearest = replica_find_nearest(route, shard);
    const bool has_near_backup = nearest != NULL && shard->primary != 0 &&
                                 nearest->node != shard->primary &&
                                 node_is_reachable(route, nearest->node);
    return (struct route_shard){.shard = shard->shard,
                                .node = shard->primary,
                                .incarnation = shard->primary_incarnation,
                                .term = shard->term,
                                .version = shard->version,
                                .is_reachable = is_reachable,
                                .has_all_backups = has_all_backups,
                                .has_near_backup = has_near_backup,
                                .read_index_credit = ROUTE_READ_INDEX_CREDIT,
                                .configured = shard,
                                .nearest = nearest};
}

static void route_fill_shards(struct route *route) {
    route->has_near_backups = false;
    for (uint32_t i = 0; i < route->configuration->shard_count; i++) {
        route->shards[i] = route_shard_of(route, &route->configuration->shards[i]);
        route->has_near_backups |= route->shards[i].has_near_backup;
    }
}

/* Puts a map that the caller holds into a slot, and releases the slot's previous map. */
static void map_replace(struct route_map **slot, struct route_map *map) {
    if (*slot != NULL) route_map_release(*slot);
    *slot = map;
}

void route_forget_hints(struct route *route) {
    map_replace(&route->maps[MAP_DEFAULT], route_map_hold(route->configured_map));
}

/* Installs a map of the configuration in a slot. Returns false if the slot has an equal one. */
static bool route_update_map(struct route *route, struct route_map **slot, uint32_t number) {
    struct route_map *map =
        route_map_of_configuration(&route->all_maps, route->configuration, number);
    if (*slot != NULL && route_map_equals(*slot, map)) {
        route_map_release(map);
        return false;
    }
    map_replace(slot, map);
    return true;
}

static bool route_knows_all_shards(const struct route *route, const struct route_map *map) {
    for (uint32_t i = 0; i < map->shard_count; i++)
        if (route_shard_find(route, map->shards[i]) == NULL) return false;
    return true;
}

static void route_fill_maps(struct route *route) {
    (void)route_update_map(route, &route->maps[MAP_SYSTEM], MAP_SYSTEM);
    if (route_update_map(route, &route->configured_map, MAP_DEFAULT) ||
        !route_knows_all_shards(route, route->maps[MAP_DEFAULT]))
        route_forget_hints(route);
}

static bool configuration_is_usable(const struct cluster_configuration *configuration) {
    if (configuration->map_count <= MAP_SYSTEM) return false;
    for (uint32_t i = 0; i < configuration->map_count; i++)
        for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
            if (configuration_shard_find(configuration,
                                         configuration->maps[i].shard_of_bucket[bucket]) == NULL)
                return false;
    return true;
}

enum status route_take(struct route *route, struct slice bytes, uint64_t revision) {
    if (route->configuration != NULL && revision <= route->configuration->revision)
        return STATUS_OLD_MAP;
    uint32_t other = 1 - route->arena_used;
    struct arena *arena = &route->arenas[other];
    arena_reset(arena);
    struct cluster_configuration *configuration;
    enum status status = configuration_read(bytes, arena, &configuration);
    if (status != STATUS_OK) return status;
    if (!configuration_is_usable(configuration)) return STATUS_CORRUPT;
    route->arena_used = other;
    route->configuration = configuration;
    route->shards = arena_array(arena, struct route_shard, configuration->shard_count);
    route_fill_shards(route);
    route_fill_maps(route);
    return STATUS_OK;
}

static struct slice reply_owners(const struct message *reply) {
    switch (reply->header.kind) {
    case MESSAGE_ROWS: return reply->rows.owners;
    case MESSAGE_WRITTEN: return reply->written.owners;
    case MESSAGE_DONE: return reply->done.owners;
    }
    return SLICE_EMPTY;
}

void route_on_reply(struct route *route, const struct message *reply) {
    const struct route_hint hint = {reply->header.shard, reply_owners(reply)};
    if (hint.owners.size == 0) return;
    /* A backup's knowledge may lag behind that of its primary. */
    const struct route_shard *shard = route_shard_find(route, hint.shard);
    if (shard == NULL || shard->node != reply->header.from_node) return;
    struct route_map *map = route_map_with_hint(&route->all_maps, route->maps[MAP_DEFAULT],
                                                route->configuration, &hint);
    if (map != NULL) map_replace(&route->maps[MAP_DEFAULT], map);
}

void route_on_peer(struct route *route, uint16_t node, enum peer_state state) {
    if (state == PEER_OPEN)
        map_put(&route->open, node, route);
    else
        map_remove(&route->open, node);
    if (route->configuration != NULL) route_fill_shards(route);
}

bool route_may_send(const struct route *route, uint16_t own_node, uint16_t node) {
    return route_is_open(route, node) || link_is_on_demand(route->configuration, own_node, node);
}

struct route_shard *route_shard_find(const struct route *route, uint16_t shard) {
    if (route->configuration == NULL) return NULL;
    uint32_t count = route->configuration->shard_count;
    if (shard >= 1 && shard <= count && route->shards[shard - 1].shard == shard)
        return &route->shards[shard - 1];
    /* Retired shards have left gaps among the ids. */
    const struct configuration_shard *found = configuration_shard_find(route->configuration, shard);
    return found == NULL ? NULL : &route->shards[found - route->configuration->shards];
}

bool route_needs_shard(const struct route *route, uint16_t shard) {
    return shard == SHARD_SYSTEM || route_map_has_shard(route->maps[MAP_DEFAULT], shard);
}

bool route_is_complete(const struct route *route) {
    if (route->configuration == NULL || route->configuration->shard_count == 0) return false;
    for (uint32_t i = 0; i < route->configuration->shard_count; i++)
        if (route->shards[i].node == 0 && route_needs_shard(route, route->shards[i].shard))
            return false;
    return true;
}

bool route_reaches_all(const struct route *route) {
    for (uint32_t i = 0; i < route->configuration->shard_count; i++)
        if (!route->shards[i].is_reachable && route_needs_shard(route, route->shards[i].shard))
            return false;
    return true;
}

struct route_map *route_map_of(const struct route *route, const struct table *table) {
    CHECK(route->configuration != NULL && table->map_number < ARRAY_COUNT(route->maps));
    return route->maps[table->map_number];
}
