/* cluster/rpc/route_map.h: an immutable version of the assignment of buckets to shards (E3a).
 *
 * A map is only what this SQL daemon believes. A request therefore tells the shard which buckets it
 * is meant for, and the shard refuses it if it does not own them (wire/bucket_move.h).
 *
 *   (ROUTE-MAP-1) A map never changes. It assigns each bucket to one shard, so requests that are
 *       divided by one map cover each bucket exactly once, however old the map is.
 *   (ROUTE-MAP-2) If a map has an ownership version for a shard, the shard owned exactly its
 *       buckets of the map at that version. Otherwise the map has OWNERSHIP_UNSURE for it.
 *   (ROUTE-MAP-3) A map is reference-counted. A fiber that needs it after a wait must hold it.
 */
#ifndef CLUSTER_RPC_ROUTE_MAP_H
#define CLUSTER_RPC_ROUTE_MAP_H

#include "base/list.h"
#include "row/format/shard_key.h"
#include "wire/bucket_set.h"
#include "wire/configuration.h"
#include "wire/message.h"

/* A "place" is an index into `shards`. */
struct route_map {
    uint32_t shard_count;
    const uint16_t *shards; /* The shards that have buckets, in ascending order. */
    /* For each of the BUCKET_COUNT buckets, the index of its shard in `shards`. */
    const uint16_t *place_of_bucket;
    uint32_t *versions; /* For each place, the shard's ownership version (ROUTE-MAP-2). */
    bool has_moved;     /* Some ownership version is not 0. */
    uint64_t serial;    /* Distinguishes the map from all others of this daemon. It is never 0. */
    uint32_t hold_count;
    /* For each place, the set of the shard's buckets, or NULL until it is first needed. */
    struct bucket_set **sets;
    struct list_link link; /* In route_maps.all. */
    struct arena map_arena;
};

/* The maps that exist in a daemon. */
struct route_maps {
    struct chunk_source *source;
    struct list all;
    uint64_t serial_last;
};

void route_maps_open(struct route_maps *maps, struct chunk_source *source);
/* Frees all maps, including those that suspended fibers still hold. */
void route_maps_close(struct route_maps *maps);

/* Creates the map with this number of a configuration whose maps name only its own shards. The
 * caller holds the result. */
struct route_map *route_map_of_configuration(struct route_maps *maps,
                                             const struct cluster_configuration *configuration,
                                             uint32_t number);

/* The field `owners` of a refusal, and the shard that has sent it. */
struct route_hint {
    uint16_t shard;
    struct slice owners;
};
/* Creates a map that differs from `map` by what a hint says. The caller holds the result. Returns
 * NULL if the hint is invalid, changes nothing, or is not newer than the configuration. */
struct route_map *route_map_with_hint(struct route_maps *maps, const struct route_map *map,
                                      const struct cluster_configuration *configuration,
                                      const struct route_hint *hint);
bool route_map_equals(const struct route_map *map, const struct route_map *other);

static inline struct route_map *route_map_hold(struct route_map *map) {
    map->hold_count++;
    return map;
}
void route_map_free(struct route_map *map);
static inline void route_map_release(struct route_map *map) {
    if (--map->hold_count == 0) route_map_free(map);
}

/* Returns the place of the shard that stores the rows with this shard key. `layout` is the table's
 * partition_key. */
static inline uint32_t route_place(const struct route_map *map, const struct key_layout *layout,
                                   struct slice key) {
    return map->shard_count == 1 ? 0 : map->place_of_bucket[shard_key_bucket(layout, key)];
}
bool route_map_has_shard(const struct route_map *map, uint16_t shard);
/* These two functions need a shard of the map. The set lives as long as the map. */
uint32_t route_map_version(const struct route_map *map, uint16_t shard);
const struct bucket_set *route_map_buckets(struct route_map *map, uint16_t shard);

/* Names the buckets of a request to header->shard. They are `buckets`, or all that the map gives
 * the shard if that is NULL. Sets header->map_version, and returns the request's field `buckets`.
 */
struct slice route_map_name_buckets(struct route_map *map, const struct bucket_set *buckets,
                                    struct message_header *header, struct arena *arena);

#endif
