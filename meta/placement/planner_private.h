/* meta/placement/planner_private.h: the summary of the node groups, on which the planners of
 * members (replica_plan.c), of groups (rebalance_plan.c) and of buckets (bucket_plan.c) work. */
#ifndef META_PLACEMENT_PLANNER_PRIVATE_H
#define META_PLACEMENT_PLANNER_PRIVATE_H

#include "meta/placement/rebalance_plan.h"

/* `tessera recover` can overfill a replica group. The planner then removes the extra nodes. */
enum { MEMBERS_MAX = 2 * GROUP_NODES_MAX };

struct group_member {
    const struct meta_node *node;
    const struct planner_node *facts;
    /* The shards that list the node as in sync, even from before a restart. */
    uint32_t listed_count;
    uint32_t in_sync_count; /* The shards that list its current process as in sync. */
    uint32_t primary_count;
    bool must_go; /* It is leaving or being replaced, or the rows exceed its disk space. */
};

/* A node group: the storage nodes that replicate the same shards. An unused one has no shards. */
struct group {
    struct group_member members[MEMBERS_MAX];
    uint32_t member_count, staying_count;
    uint16_t *shard_places; /* The indexes of its shards in the placement. */
    uint32_t shard_count, shard_capacity;
    /* The most disk space that an in-sync member uses, and the least that one has. */
    uint64_t row_bytes, capacity_bytes;
    bool is_draining;
    bool is_donor; /* This plan replaces one of its members, to free it for another group. */
};

struct group_planner {
    const struct planner_facts *facts;
    const struct placement *placement;
    struct group *groups; /* groups[i] has the number i + 1. */
    uint32_t group_count;
    bool *is_taken;     /* For each node, whether this plan has given it to a group. */
    bool expects_spare; /* Some storage node will soon be free to join a group. */
};

struct group_planner planner_open(const struct planner_facts *facts, struct arena *arena);
/* Counts the missing storage nodes, assuming the changes that the planner has made so far. */
struct node_shortage planner_find_shortage(struct group_planner *planner);

/* A replica group that can take an unassigned node, and the member that it would give up for it. */
struct spare_swap {
    struct group *donor; /* NULL if no group can make such a swap. */
    const struct meta_node *member;
};
/* Finds a member of another group that `spare` could replace, and that shares fewer hosts and zones
 * with the group `needy` than `spare` does. The spare may already be listed in `needy`. */
struct spare_swap planner_find_exchange(const struct group_planner *planner,
                                        const struct group *needy, const struct meta_node *spare);

static inline bool group_is_kept(const struct group *group) {
    return group->shard_count > 0 && !group->is_draining;
}
/* Returns whether the group is not being dissolved, and has exactly the wanted, healthy members. */
bool group_is_settled(const struct group_planner *planner, const struct group *group);
const struct configuration_shard *group_shard(const struct group_planner *planner,
                                              const struct group *group, uint32_t index);
/* Scores how much the group's members share hosts or zones. It is their highest node_crowding. */
uint32_t group_crowding(const struct group *group);
/* Scores how many of the group's staying members share a host or zone with the node. 0 is best. */
uint32_t node_crowding(const struct group *group, const struct meta_node *node);
/* Returns whether replacing some member by the spare would spread the group over more hosts or
 * zones. Each such swap strictly lowers the sum of nodes_closeness, so the swaps cannot loop. */
bool spare_spreads(const struct group *group, const struct meta_node *spare);
bool member_is_healthy(const struct group *group, const struct group_member *member);
bool node_is_spare(const struct meta_node *node);
/* Returns whether the node at this index of the placement could join a group now. */
bool spare_is_usable(const struct group_planner *planner, uint32_t place);

/* Returns the group's capacity for rows, which is 3/4 of its smallest member's disk space. If it
 * lacks a member, `newcomer_bytes` is the disk space to assume for that one. */
uint64_t group_room_bytes(const struct group_planner *planner, const struct group *group,
                          uint64_t newcomer_bytes);
/* Returns the group's relative share of the buckets: the members that can lead user shards. */
uint32_t group_weight(const struct group_planner *planner, const struct group *group,
                      uint32_t kept_count);
uint32_t planner_count_kept(const struct group_planner *planner);

#endif
