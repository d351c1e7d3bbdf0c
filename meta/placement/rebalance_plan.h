/* meta/placement/rebalance_plan.h: the planners that decide which node groups exist, and where the
 * buckets go.
 *
 * Like the planner of members (replica_plan.h), these are pure functions of the placement and of
 * facts about the nodes. Each member of a group holds all its rows, so N storage nodes make N /
 * replicas groups, and the remainder stay spares.
 *
 *   (REBALANCE-PLAN-1) A new group shares hosts and zones no more than the worst existing one, so
 *       that growing never lowers the tolerance for the loss of a host or a zone. If the spares are
 *       too close to each other, some of them first take the places of members of other groups
 *       (REPLICA-PLAN-5).
 *   (REBALANCE-PLAN-2) A command dissolves as many groups as storage nodes are lacking, and never
 *       that of the system shard. The rows must then fit into three quarters of the remaining
 *       disk space.
 *   (REBALANCE-PLAN-3) All groups get the same number of buckets, as far as three quarters of their
 *       disk space allow. From SYSTEM_APART_NODES storage nodes on, the system shard gets none, and
 *       its group the share of one member less. From SYSTEM_GROUP_APART_NODES on, that whole group
 *       gets none (N6). A shard either gives or takes buckets, so no bucket moves twice.
 *   (REBALANCE-PLAN-4) When a cluster with several groups is rebalanced, each group gets at
 *       least as many shards as members, so that every member can be a primary.
 *   (REBALANCE-PLAN-5) No new group is overcrowded (spread.h). An existing one gets a member of
 *       another group, which a spare replaces there. If no spare can, groups are dissolved: as many
 *       as SPREAD-2 demands, or else one, whose members serve as spares and then form a group
 *       again. The rows must fit, whichever nodes end up in the remaining groups.
 */
#ifndef META_PLACEMENT_REBALANCE_PLAN_H
#define META_PLACEMENT_REBALANCE_PLAN_H

#include "meta/placement/replica_plan.h"

#define SYSTEM_APART_NODES       16
#define SYSTEM_GROUP_APART_NODES 64

/* Returns whether every live storage node has reported its disk space, which all planners need. */
bool rebalance_plan_knows_sizes(const struct planner_facts *facts);

/* Either new node groups, or the swaps of nodes that must first free nodes on suitable hosts. */
struct growth_plan {
    struct replica_move *exchanges; /* The swap, if any, of each existing group. */
    uint32_t exchange_count;
    struct new_group {
        uint16_t group;
        uint16_t members[REPLICAS_MAX];
    } * groups;
    uint32_t group_count;
};
/* Plans new groups from unassigned nodes. The plan is empty unless all groups are complete. */
struct growth_plan rebalance_plan_growth(const struct planner_facts *facts, struct arena *arena);

struct shrink_plan {
    uint16_t *groups; /* The groups to dissolve, besides those already being emptied. */
    uint32_t group_count;
    struct node_shortage shortage; /* The nodes still missing after these groups are dissolved. */
    /* The size of one copy of all rows, and the room for it in the remaining groups. Both are 0 if
     * the plan has no groups. */
    uint64_t row_bytes, room_bytes;
};
/* Plans which groups to dissolve, so that the staying storage nodes suffice for the others. */
struct shrink_plan rebalance_plan_shrink(const struct planner_facts *facts, struct arena *arena);

/* The next step against overcrowded groups: either swaps of nodes, or groups to dissolve. */
struct spread_plan {
    enum spread_step {
        SPREAD_NONE, /* No group is overcrowded, or some group is changing or incomplete. */
        SPREAD_EXCHANGE,
        SPREAD_DISSOLVE,
        SPREAD_LACKS_ROOM,  /* The rows would not fit into the remaining groups. */
        SPREAD_LACKS_NODES, /* No step would help. */
    } step;
    struct replica_move *exchanges; /* The swap, if any, of each existing group. */
    uint16_t *groups;
    uint32_t group_count;
};
/* Plans REBALANCE-PLAN-5. Call it only if replica_plan has no step left. */
struct spread_plan rebalance_plan_spread(const struct planner_facts *facts, struct arena *arena);

/* Returns a group whose dissolution can be cancelled, since there are enough nodes again, or 0. */
uint16_t rebalance_plan_revival(const struct planner_facts *facts, struct arena *arena);
/* Returns how many shards each group must gain so that each of its members can be a primary. */
uint8_t *rebalance_plan_shards(const struct planner_facts *facts, struct arena *arena);
/* Returns whether a group lacks shards that it can gain only after its members are in sync. */
bool rebalance_plan_defers_shards(const struct planner_facts *facts, struct arena *arena);

/* Returns a target bucket map that spreads the buckets evenly over the groups, as far as their
 * disk space allows, and moves as few as possible (bucket_plan.c). */
uint16_t *bucket_plan(const struct planner_facts *facts, struct arena *arena);

#endif
