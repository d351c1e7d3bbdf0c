/* cluster/rpc/route.h: the routing table, which maps keys to shards and shards to their primaries.
 *
 *   (ROUTE-1) A configuration replaces the previous one as a whole, and only if its revision is
 *       higher.
 *   (ROUTE-2) A fiber must not keep a pointer into the routing table across a wait, because the
 *       next step may replace the table. It may hold a bucket map, though (ROUTE-MAP-3).
 *   (ROUTE-3) The hints in refusals correct the bucket map until a configuration with another map
 *       arrives (E3a). Either may be outdated, which costs a round trip but is never wrong.
 */
#ifndef CLUSTER_RPC_ROUTE_H
#define CLUSTER_RPC_ROUTE_H

#include "base/map.h"
#include "cluster/rpc/route_map.h"
#include "cluster/table.h"

#define ROUTE_READ_INDEX_CREDIT 8

struct route_shard {
    uint16_t shard;
    uint16_t node; /* The node of the primary, or 0 while the shard has none. */
    uint32_t incarnation;
    uint32_t term, version;
    bool is_reachable; /* The shard has a live primary, and the connection to it is open. */
    /* The shard has at least one backup, and all its replicas are reachable. */
    bool has_all_backups;
    /* The nearest replica is a backup, and the connection to it is open. */
    bool has_near_backup;
    /* How many more snapshots bring that backup a read index, unless it is read again (T17). */
    uint8_t read_index_credit;
    const struct configuration_shard *configured;
    /* The nearest in-sync replica within this daemon's zone, or NULL. The primary wins a tie. */
    const struct configuration_replica *nearest;
};

struct route {
    uint16_t own_node;
    bool has_near_backups;
    bool ignores_distance; /* See struct cluster_options. */
    /* NULL until the first configuration has arrived. */
    struct cluster_configuration *configuration;
    struct arena arenas[2]; /* Successive configurations use these two arenas alternately. */
    uint32_t arena_used;
    struct route_shard *shards; /* Parallel to configuration->shards. */
    struct route_maps all_maps;
    struct route_map *maps[MAP_SYSTEM + 1]; /* The maps by which new requests are routed. */
    struct route_map *configured_map;       /* MAP_DEFAULT without any hints (ROUTE-3). */
    /* The set of nodes with an open connection. A message to any other node would be lost. */
    struct map open;
};

void route_open(struct route *route, struct chunk_source *source, uint16_t own_node);
void route_close(struct route *route);

/* Decodes and installs a configuration. Returns OLD_MAP if it is not newer than the current one,
 * and CORRUPT if it is invalid. */
MUST_USE enum status route_take(struct route *route, struct slice bytes, uint64_t revision);
/* Corrects the bucket map by a refusal of a shard's primary (ROUTE-3). It ignores other replies. */
void route_on_reply(struct route *route, const struct message *reply);
/* Returns to the bucket map of the configuration. */
void route_forget_hints(struct route *route);
void route_on_peer(struct route *route, uint16_t node, enum peer_state state);
/* Returns whether the connection to `node` is open. */
static inline bool route_is_open(const struct route *route, uint16_t node) {
    return map_find(&route->open, node) != NULL;
}

/* Returns whether the connection to `node` is open, or will be opened for a message. */
bool route_may_send(const struct route *route, uint16_t own_node, uint16_t node);

/* Returns the route to the shard's primary, or NULL if there is no such shard. */
struct route_shard *route_shard_find(const struct route *route, uint16_t shard);
/* Returns a route to the in-sync replica with index `place` instead of the primary. Its
 * is_reachable is still that of the primary. */
static inline struct route_shard route_to_replica(const struct route_shard *shard, uint32_t place) {
    struct route_shard replica = *shard;
    replica.node = shard->configured->replicas[place].node;
    replica.incarnation = shard->configured->replicas[place].incarnation;
    return replica;
}
/* Returns whether statements need the shard. They do not need a new or retiring one without
 * buckets. */
bool route_needs_shard(const struct route *route, uint16_t shard);
/* Returns whether every needed shard has a primary. */
bool route_is_complete(const struct route *route);
/* Returns whether the primary of every needed shard is reachable. There must be a configuration. */
bool route_reaches_all(const struct route *route);
/* Returns the newest bucket map for the table. There must be a configuration. */
struct route_map *route_map_of(const struct route *route, const struct table *table);
/* Returns whether a request that was routed by an older map need not be sent, because the shard has
 * no bucket of the table any more. */
static inline bool route_bypasses(const struct route *route, const struct table *table,
                                  uint16_t shard) {
    const struct route_map *map = route->maps[table->map_number];
    return map->has_moved && !route_map_has_shard(map, shard);
}

#endif
