/* move_plan.c: chooses the next change of each node group. move_plan.h has the invariants. */
#include "meta/move_plan.h"

/* `tessera recover` can add a member beyond GROUP_NODES_MAX, which the planner then releases. */
enum { MEMBERS_MAX = 2 * GROUP_NODES_MAX };

struct group_member {
    const struct meta_node *node;
    const struct move_node *facts;
    uint32_t listed_count;  /* The in-sync sets that name any incarnation of the node. */
    uint32_t in_sync_count; /* Those that name the present one. */
    uint32_t primary_count;
    bool must_go; /* Its host is leaving, or the rows do not fit into its memory. */
};

struct group {
    struct group_member members[MEMBERS_MAX];
    uint32_t member_count, staying_count;
    uint32_t shard_first, shard_count; /* The shards of a group are consecutive. */
    /* The most memory that an in-sync member uses, and the least that one has. */
    uint64_t row_bytes, memory_bytes;
};

struct planner {
    const struct move_facts *facts;
    const struct placement *placement;
    struct group *groups;
    uint32_t group_count;
    bool *is_taken; /* For each node, whether this plan has given it to a group. */
};

uint32_t move_group_count(const struct placement *placement) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        if (placement->shards[i].term == 0) return 0;
        count = MAX(count, placement->shards[i].group);
    }
    return MIN(count, (uint32_t)NODE_GROUPS_MAX);
}

static bool replica_is_current(const struct meta_node *node,
                               const struct configuration_replica *replica) {
    return node != NULL && replica != NULL && node->is_live &&
           node->incarnation == replica->incarnation;
}

bool move_groups_are_complete(const struct placement *placement) {
    uint32_t member_count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++)
        member_count += placement->nodes[i].group != 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (shard->replica_count != placement->replicas_wanted) return false;
        for (uint32_t k = 0; k < shard->replica_count; k++) {
            const struct configuration_replica *replica = &shard->replicas[k];
            if (!replica_is_current(placement_node(placement, replica->node), replica))
                return false;
        }
    }
    return member_count == move_group_count(placement) * placement->replicas_wanted;
}

/* ---- the present state ---- */

static const struct configuration_shard *group_shard(const struct planner *planner,
                                                     const struct group *group, uint32_t index) {
    return &planner->placement->shards[group->shard_first + index];
}

static void group_survey(const struct planner *planner, struct group *group) {
    for (uint32_t i = 0; i < group->member_count; i++) {
        struct group_member *member = &group->members[i];
        for (uint32_t k = 0; k < group->shard_count; k++) {
            const struct configuration_shard *shard = group_shard(planner, group, k);
            const struct configuration_replica *replica =
                configuration_replica_find(shard, member->node->node);
            member->listed_count += replica != NULL;
            member->in_sync_count += replica_is_current(member->node, replica);
            member->primary_count += shard->primary == member->node->node;
        }
        if (member->in_sync_count == 0 || member->facts->memory_bytes == 0) continue;
        group->row_bytes = MAX(group->row_bytes, member->facts->memory_used);
        if (group->memory_bytes == 0 || member->facts->memory_bytes < group->memory_bytes)
            group->memory_bytes = member->facts->memory_bytes;
    }
    for (uint32_t i = 0; i < group->member_count; i++) {
        struct group_member *member = &group->members[i];
        uint64_t bytes = member->facts->memory_bytes;
        bool is_outgrown = member->listed_count == 0 && bytes != 0 &&
                           bytes < MIN(group->row_bytes, group->memory_bytes); /* MOVE-PLAN-4 */
        member->must_go = member->node->departure != DEPARTURE_NONE || is_outgrown;
        group->staying_count += !member->must_go;
    }
}

static struct planner planner_open(const struct move_facts *facts, struct arena *arena) {
    const struct placement *placement = facts->placement;
    struct planner planner = {
        .facts = facts, .placement = placement, .group_count = move_group_count(placement)};
    planner.groups = arena_array(arena, struct group, planner.group_count);
    planner.is_taken = arena_array(arena, bool, placement->node_count);
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        uint32_t index = placement->shards[i].group - 1u;
        if (index < planner.group_count && planner.groups[index].shard_count++ == 0)
            planner.groups[index].shard_first = i;
    }
    for (uint32_t i = 0; i < placement->node_count; i++) {
        uint32_t index = placement->nodes[i].group - 1u;
        if (index >= planner.group_count) continue;
        struct group *group = &planner.groups[index];
        if (group->member_count < MEMBERS_MAX)
            group->members[group->member_count++] =
                (struct group_member){.node = &placement->nodes[i], .facts = &facts->nodes[i]};
    }
    for (uint32_t i = 0; i < planner.group_count; i++) group_survey(&planner, &planner.groups[i]);
    return planner;
}

/* Returns how much a failure of `a` threatens `b` too. A shared zone outweighs any number of shared
 * hosts, because a host lies within one zone. */
static uint32_t nodes_closeness(const struct meta_node *a, const struct meta_node *b) {
    if (slice_equal(a->host, b->host)) return MEMBERS_MAX + 1;
    return meta_nodes_share_zone(a, b) ? MEMBERS_MAX : 0;
}

/* Returns the closeness of the node to all other members that will stay in the group. */
static uint32_t node_crowding(const struct group *group, const struct meta_node *node) {
    uint32_t crowding = 0;
    for (uint32_t i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        if (!member->must_go && member->node != node)
            crowding += nodes_closeness(member->node, node);
    }
    return crowding;
}

/* Returns the highest crowding of a staying member. */
static uint32_t group_crowding(const struct group *group) {
    uint32_t most = 0;
    for (uint32_t i = 0; i < group->member_count; i++)
        if (!group->members[i].must_go)
            most = MAX(most, node_crowding(group, group->members[i].node));
    return most;
}

/* Returns whether the spare would be less crowded in the place of some member. Each such exchange
 * lowers the sum of the closeness over all pairs of members, so the exchanges come to an end. */
static bool spare_spreads(const struct group *group, const struct meta_node *spare) {
    uint32_t crowding = node_crowding(group, spare);
    for (uint32_t i = 0; i < group->member_count; i++) {
        const struct meta_node *member = group->members[i].node;
        if (!group->members[i].must_go &&
            crowding - nodes_closeness(member, spare) < node_crowding(group, member))
            return true;
    }
    return false;
}

static bool member_is_whole(const struct group *group, const struct group_member *member) {
    return member->in_sync_count == group->shard_count && member->facts->is_present;
}

/* ---- adding a member (MOVE-PLAN-1) ---- */

static bool node_is_spare(const struct meta_node *node) {
    return node->role == ROLE_STORAGE && node->group == 0 && node->is_live &&
           node->departure == DEPARTURE_NONE;
}

/* Returns the least memory that a new member must have (MOVE-PLAN-4). */
static uint64_t group_needs_bytes(const struct group *group) {
    return MIN(group->memory_bytes, group->row_bytes / 3 * 4);
}

/* Returns how badly a spare suits the group. Among the least crowded hosts, the one
 * with the most spares is best, and then the one that is of least use to other groups. */
static uint64_t spare_cost(const struct planner *planner, const struct group *group,
                           const struct meta_node *spare) {
    uint64_t spare_count = 0, member_count = 0;
    for (uint32_t i = 0; i < planner->placement->node_count; i++) {
        const struct meta_node *node = &planner->placement->nodes[i];
        if (!slice_equal(node->host, spare->host)) continue;
        spare_count += node_is_spare(node) && !planner->is_taken[i];
        member_count += node->group != 0;
    }
    return (uint64_t)node_crowding(group, spare) << 32 | (UINT16_MAX - spare_count) << 16 |
           (UINT16_MAX - member_count);
}

enum add_purpose { ADD_TO_FILL, ADD_TO_SPREAD };

/* Plans to add the best spare that serves the purpose. Returns false if there is none. */
static bool group_plan_add(struct planner *planner, const struct group *group,
                           enum add_purpose purpose, struct move *move) {
    const struct placement *placement = planner->placement;
    uint32_t best = 0;
    uint64_t best_cost = UINT64_MAX;
    if (group->memory_bytes == 0 || group->member_count >= GROUP_NODES_MAX) return false;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        const struct move_node *facts = &planner->facts->nodes[i];
        if (!node_is_spare(node) || planner->is_taken[i] || !meta_node_is_admitted(node)) continue;
        if (node->left_group != 0 || !facts->is_present) continue;
        if (facts->memory_bytes == 0 || facts->memory_bytes < group_needs_bytes(group)) continue;
        if (purpose == ADD_TO_SPREAD && !spare_spreads(group, node)) continue;
        uint64_t cost = spare_cost(planner, group, node);
        if (cost >= best_cost) continue;
        best = i;
        best_cost = cost;
    }
    if (best_cost == UINT64_MAX) return false;
    planner->is_taken[best] = true;
    move->kind = MOVE_ADD;
    move->node = placement->nodes[best].node;
    return true;
}

/* ---- releasing a member (MOVE-PLAN-2, MOVE-PLAN-3) ---- */

/* Returns how much the group should prefer to do without the member. */
static uint32_t member_dispensability(const struct group *group,
                                      const struct group_member *member) {
    uint32_t crowding = member->must_go ? 0 : node_crowding(group, member->node);
    return (uint32_t)member->must_go << 24 | crowding << 16 |
           (uint32_t)(member->listed_count == 0) << 9 |
           (uint32_t)(member->in_sync_count < group->shard_count) << 8 |
           (SHARDS_MAX - MIN(member->primary_count, (uint32_t)SHARDS_MAX));
}

static const struct group_member *group_surplus(const struct group *group) {
    const struct group_member *surplus = &group->members[0];
    for (uint32_t i = 1; i < group->member_count; i++)
        if (member_dispensability(group, &group->members[i]) >=
            member_dispensability(group, surplus))
            surplus = &group->members[i];
    return surplus;
}

static bool group_can_spare(const struct planner *planner, const struct group *group,
                            const struct group_member *surplus) {
    uint32_t whole_count = 0;
    for (uint32_t i = 0; i < group->member_count; i++)
        whole_count += &group->members[i] != surplus && member_is_whole(group, &group->members[i]);
    if (planner->facts->fault == CONTROLLER_REMOVES_FIRST && whole_count > 0) return true;
    return whole_count >= planner->placement->replicas_wanted;
}

/* Returns the in-sync member that should take over a shard of `surplus`. */
static uint16_t group_successor(const struct group *group, const struct group_member *surplus) {
    uint16_t best = 0;
    uint32_t best_cost = UINT32_MAX;
    for (uint32_t i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        uint32_t cost = (uint32_t)member->must_go << 16 | member->primary_count;
        if (member == surplus || !member_is_whole(group, member) || cost >= best_cost) continue;
        best = member->node->node;
        best_cost = cost;
    }
    return best;
}

/* Plans the next step by which a member that the group can spare leaves it. */
static void group_plan_release(const struct planner *planner, const struct group *group,
                               const struct group_member *surplus, struct move *move) {
    move->node = surplus->node->node;
    move->kind = surplus->facts->has_just_led ? MOVE_AWAIT_PRIMARY : MOVE_RELEASE;
    bool needs_sync = false;
    for (uint32_t i = 0; i < group->shard_count; i++) {
        const struct configuration_shard *shard = group_shard(planner, group, i);
        const struct move_shard *facts = &planner->facts->shards[group->shard_first + i];
        if (shard->primary == move->node && facts->is_served) {
            move->kind = MOVE_HAND_OVER;
            move->shard = shard->shard;
            move->successor = group_successor(group, surplus);
            return;
        }
        bool is_last_backup =
            shard->replica_count == 2 && configuration_replica_find(shard, move->node) != NULL;
        needs_sync |= is_last_backup && shard->durability != DURABILITY_SYNC;
        if (facts->is_served && (!is_last_backup || facts->is_synced)) continue;
        move->kind = MOVE_AWAIT_PRIMARY;
        move->shard = shard->shard;
    }
    if (planner->facts->fault == CONTROLLER_SKIPS_SWITCH) return;
    if (needs_sync && surplus->primary_count == 0) move->kind = MOVE_SYNC;
}

/* ---- the plan ---- */

/* Names the staying member that the group is waiting for, if there is one. */
static void group_plan_wait(const struct group *group, struct move *move) {
    for (uint32_t i = 0; i < group->member_count && move->kind != MOVE_AWAIT_COPY; i++) {
        const struct group_member *member = &group->members[i];
        if (member->must_go || member_is_whole(group, member)) continue;
        move->kind = member->facts->is_present ? MOVE_AWAIT_COPY : MOVE_AWAIT_NODE;
        move->node = member->node->node;
    }
}

static void group_plan(struct planner *planner, const struct group *group, struct move *move) {
    uint32_t wanted = planner->placement->replicas_wanted;
    bool is_short = group->staying_count < wanted;
    *move = (struct move){.row_bytes = group->row_bytes};
    if (is_short && group_plan_add(planner, group, ADD_TO_FILL, move)) return;
    if (group->member_count > wanted) {
        const struct group_member *surplus = group_surplus(group);
        bool is_in_the_way = is_short && group->member_count >= GROUP_NODES_MAX &&
                             surplus->listed_count == 0 && !surplus->facts->has_just_led;
        if (is_in_the_way || group_can_spare(planner, group, surplus)) {
            group_plan_release(planner, group, surplus, move);
            return;
        }
    }
    group_plan_wait(group, move);
    if (is_short && move->kind != MOVE_AWAIT_COPY && group->member_count < GROUP_NODES_MAX)
        move->kind = group->memory_bytes == 0 ? MOVE_AWAIT_SOURCE : MOVE_AWAIT_SPARE;
}

/* Adds spares to the groups that have no other step, in descending order of their crowding. */
static void plan_spreading(struct planner *planner, struct move *moves) {
    for (uint32_t level = UINT32_MAX, next; level > 0; level = next) {
        next = 0;
        for (uint32_t i = 0; i < planner->group_count; i++) {
            const struct group *group = &planner->groups[i];
            uint32_t crowding = moves[i].kind == MOVE_NONE ? group_crowding(group) : 0;
            if (crowding == level) (void)group_plan_add(planner, group, ADD_TO_SPREAD, &moves[i]);
            if (crowding < level) next = MAX(next, crowding);
        }
    }
}

void move_plan(const struct move_facts *facts, struct arena *arena, struct move *moves_out) {
    struct planner planner = planner_open(facts, arena);
    bool is_any_added = false;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        group_plan(&planner, &planner.groups[i], &moves_out[i]);
        is_any_added |= moves_out[i].kind == MOVE_ADD;
    }
    /* Groups that lack members get the spares first, and then the most crowded groups. */
    if (!is_any_added) plan_spreading(&planner, moves_out);
}

/* ---- whether the wanted state can be reached ---- */

/* Takes the smallest spare that has enough memory for the group. */
static bool shortage_take(struct planner *planner, const struct group *group,
                          struct move_shortage *shortage) {
    const struct move_node *facts = planner->facts->nodes;
    uint32_t best = UINT32_MAX, small = UINT32_MAX;
    for (uint32_t i = 0; i < planner->placement->node_count; i++) {
        if (!node_is_spare(&planner->placement->nodes[i]) || planner->is_taken[i]) continue;
        if (facts[i].memory_bytes < group_needs_bytes(group))
            small = i;
        else if (best == UINT32_MAX || facts[i].memory_bytes < facts[best].memory_bytes)
            best = i;
    }
    if (best != UINT32_MAX) {
        planner->is_taken[best] = true;
    } else if (small != UINT32_MAX) {
        shortage->small_node = planner->placement->nodes[small].node;
        shortage->small_bytes = group_needs_bytes(group);
    }
    return best != UINT32_MAX;
}

struct move_shortage move_find_shortage(const struct move_facts *facts, struct arena *arena) {
    struct planner planner = planner_open(facts, arena);
    struct move_shortage shortage = {0};
    uint32_t wanted = facts->placement->replicas_wanted, surplus_count = 0;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        const struct group *group = &planner.groups[i];
        surplus_count += group->staying_count - MIN(group->staying_count, wanted);
        for (uint32_t count = group->staying_count; count < wanted; count++)
            shortage.node_count += !shortage_take(&planner, group, &shortage);
    }
    shortage.node_count -= MIN(shortage.node_count, surplus_count);
    return shortage;
}
