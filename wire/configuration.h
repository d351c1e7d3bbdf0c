/* wire/configuration.h: the cluster configuration, which lists nodes, shards and bucket maps.
 *
 * Only the controller creates configurations. A decoded configuration is immutable, and a node
 * replaces it as a whole when a later revision arrives.
 *
 * The state of each shard is numbered by the pair (term, version). A new primary raises the term,
 * and any other change raises the version. An in-sync replica is identified by its node and its
 * incarnation, so a restarted node is not in sync until it has caught up.
 *
 *   (CONFIGURATION-1) shards[] is sorted by shard id and nodes[] by node number. Ids start at 1,
 *       and shard 1 is the system shard.
 *   (CONFIGURATION-2) Keys are hashed into BUCKET_COUNT buckets, and a bucket map assigns each
 *       bucket to a shard. Tables use map 0, except those of the database `mysql`. These use map 1,
 *       which assigns every bucket to the system shard.
 *   (CONFIGURATION-4) A shard that is loading owns no buckets. A draining shard may be kept after
 *       all, but a retiring one never is. The id of a removed shard is not used again.
 */
#ifndef WIRE_CONFIGURATION_H
#define WIRE_CONFIGURATION_H

#include "base/arena.h"
#include "base/limits.h"
#include "base/status.h"
#include "wire/binlog_state.h"
#include "wire/host.h"

#define SHARD_SYSTEM 1
#define MAP_DEFAULT  0
#define MAP_SYSTEM   1

enum durability { DURABILITY_SYNC = 0, DURABILITY_REPLICATED = 1 };

/* How a storage node's disk compares with the others of its group (R14). */
enum node_speed {
    SPEED_NORMAL,
    SPEED_SLOW,      /* The node hands its primaries over, but its shards need it in sync. */
    SPEED_SIDELINED, /* The node is slow, and the primaries keep it out of their in-sync sets. */
};

struct configuration_node {
    uint16_t node;
    uint8_t role; /* enum node_role */
    /* The controller believes that the node is running, under the registration `incarnation`. */
    uint8_t is_live;
    /* The number that the controller gave to the node's latest registration, or 0 if it has never
     * registered. */
    uint32_t incarnation;
    /* The group of a storage daemon, counted from 1, or 0 for a spare and for other roles. The
     * daemons of a group hold replicas of the same shards. */
    uint16_t group;
    struct slice name; /* For example "store1", "sql1" or "meta1". */
    /* The address that the node has registered: unix:/path or host:port. If the node's host has a
     * record, other hosts use another one (configuration_node_address). */
    struct slice address;
    uint8_t speed; /* enum node_speed */
};

struct configuration_replica {
    uint16_t node;
    uint32_t incarnation;
};

struct configuration_shard {
    uint16_t shard, group;
    uint32_t term, version;
    uint16_t primary; /* The node of the primary, or 0 while the shard has none. */
    uint32_t primary_incarnation;
    /* The enum durability in force for this shard. A shard without backups uses DURABILITY_SYNC
     * whatever the cluster's setting is (R7). */
    uint8_t durability;
    uint8_t replica_count; /* The size of the in-sync set, including the primary. */
    struct configuration_replica replicas[GROUP_NODES_MAX];
    /* The ownership version at which the shard owned exactly the buckets that MAP_DEFAULT assigns
     * to it, or OWNERSHIP_UNSURE (wire/bucket_move.h). */
    uint32_t ownership_version;
    /* These three flags are the stages of a shard that comes and goes (CONFIGURATION-4). */
    uint8_t is_loading;  /* It is new, and is still getting the table definitions. */
    uint8_t is_draining; /* Its group is being dissolved, so its buckets move away. */
    uint8_t is_retiring; /* It takes no more buckets, and is about to be removed. */
};

struct configuration_map {
    uint32_t map_version;
    const uint16_t *shard_of_bucket; /* BUCKET_COUNT entries */
};

struct cluster_configuration {
    uint64_t revision;
    uint8_t durability;          /* The enum durability that the operator chose. */
    uint8_t replicas_wanted;     /* The configured number of replicas in each node group. */
    uint8_t is_placement_shared; /* The placement has moved to the cluster's own etcd (N1). */
    uint8_t format_level;        /* No node may write anything of a higher level (E7). */
    uint16_t shard_id_max;       /* The highest id that a shard has ever had. */
    uint32_t node_count, shard_count, map_count, ended_count;
    struct configuration_node *nodes;
    struct configuration_shard *shards;
    struct configuration_map *maps; /* Indexed by map number (CONFIGURATION-2). */
    /* The registration numbers (incarnations) of the SQL daemons that the controller has declared
     * dead, in ascending order. */
    uint32_t *ended;
    uint32_t host_count;
    /* The tables of MAP_DEFAULT with a lower id have lost buckets with a node group (R15). It is 0
     * if no group was ever given up. */
    uint32_t intact_table_id_min;
    const struct host_record *hosts; /* hosts[i] has the number i + 1. */
    /* The id is a random number, from which binlog_server_id and binlog_server_uuid derive the
     * cluster's identity as a MySQL server. */
    uint64_t cluster_id;
    struct binlog_state binlog;
};

size_t configuration_encoded_size(const struct cluster_configuration *configuration);
void configuration_write(struct writer *writer, const struct cluster_configuration *configuration);
/* Decodes a configuration into `arena`, including copies of its strings. Returns CORRUPT if a
 * count, an id or the order of the entries is invalid. */
MUST_USE enum status configuration_read(struct slice bytes, struct arena *arena,
                                        struct cluster_configuration **configuration_out);
/* These two functions return NULL if the configuration has no such node or shard. */
const struct configuration_node *
configuration_node_find(const struct cluster_configuration *configuration, uint16_t node);
const struct configuration_shard *
configuration_shard_find(const struct cluster_configuration *configuration, uint16_t shard);
/* Returns whether the shard has been removed. A shard that is newer than the configuration has not.
 */
bool configuration_shard_is_retired(const struct cluster_configuration *configuration,
                                    uint16_t shard);
/* These convert the three flags of a shard's stage to and from their stored form. The second
 * returns false if an unknown flag is set. */
uint8_t configuration_shard_stage(const struct configuration_shard *shard);
bool configuration_shard_set_stage(struct configuration_shard *shard, uint8_t stage);
/* Returns the record of a node's host if the node `from_node` is on another host, and otherwise
 * NULL. */
const struct host_record *
configuration_remote_host(const struct cluster_configuration *configuration, uint16_t from_node,
                          uint16_t node);
/* Returns the address at which the node `from_node` reaches `node`, which may be in `buffer`. It is
 * empty if it is unknown, or if the node's host is removed. */
struct slice configuration_node_address(const struct cluster_configuration *configuration,
                                        uint16_t from_node, uint16_t node,
                                        char buffer[HOST_ENDPOINT_BYTES]);
/* Returns the entry of `node` in the shard's in-sync set, whatever its incarnation, or NULL if the
 * node is not in sync. */
const struct configuration_replica *
configuration_replica_find(const struct configuration_shard *shard, uint16_t node);
/* Returns whether a storage node is in no group although the groups have been formed (E1). */
bool configuration_is_spare(const struct cluster_configuration *configuration, uint16_t node);
/* Returns whether the controller has declared this incarnation of a SQL daemon dead (X5). */
bool configuration_has_ended(const struct cluster_configuration *configuration,
                             uint32_t incarnation);

#endif
