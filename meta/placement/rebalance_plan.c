/* rebalance_plan.c: plans new node groups, and chooses those to dissolve. rebalance_plan.h has the
 * invariants. */
#include "meta/placement/planner_private.h"

bool rebalance_plan_knows_sizes(const struct planner_facts *facts) {
    for (uint32_t i = 0; i < facts->placement->node_count; i++) {
        const struct meta_node *node = &facts->placement->nodes[i];
        if (node->role == ROLE_STORAGE && node->is_live && facts->nodes[i].capacity_bytes == 0)
            return false;
    }
    return true;
}

/* ---- forming new node groups ---- */

struct pool_spare {
    const struct meta_node *node;
    uint32_t zone_count, host_count; /* The other unassigned nodes in its zone and on its host. */
};

struct spare_pool {
    struct pool_spare *spares;
    uint32_t count;
};

static struct spare_pool spare_pool_gather(const struct group_planner *planner,
                                           struct arena *arena) {
    const struct placement *placement = planner->placement;
    struct spare_pool pool = {arena_array(arena, struct pool_spare, placement->node_count), 0};
    for (uint32_t i = 0; i < placement->node_count; i++) {
        if (!spare_is_usable(planner, i)) continue;
        struct pool_spare *added = &pool.spares[pool.count++];
        added->node = &placement->nodes[i];
        for (struct pool_spare *other = pool.spares; other < added; other++) {
            bool shares_zone = meta_nodes_share_zone(other->node, added->node);
            bool shares_host = slice_equal(other->node->host, added->node->host);
            other->zone_count += shares_zone;
            added->zone_count += shares_zone;
            other->host_count += shares_host;
            added->host_count += shares_host;
        }
    }
    return pool;
}

/* Takes the spare that shares the fewest hosts and zones with the group. Ties go to the zone and
 * then the host with the most spares, which would otherwise end up in one group together. */
static const struct meta_node *spare_pool_take(struct spare_pool *pool, const struct group *group) {
    uint32_t best = 0;
    uint64_t best_cost = UINT64_MAX;
    for (uint32_t i = 0; i < pool->count; i++) {
        const struct pool_spare *spare = &pool->spares[i];
        uint64_t cost = (uint64_t)node_crowding(group, spare->node) << 32 |
                        (uint64_t)(UINT16_MAX - spare->zone_count) << 16 |
                        (UINT16_MAX - spare->host_count);
        if (cost >= best_cost) continue;
        best = i;
        best_cost = cost;
    }
    const struct meta_node *node = pool->spares[best].node;
    pool->count--;
    memmove(&pool->spares[best], &pool->spares[best + 1],
            (pool->count - best) * sizeof *pool->spares);
    for (uint32_t i = 0; i < pool->count; i++) {
        pool->spares[i].zone_count -= meta_nodes_share_zone(pool->spares[i].node, node);
        pool->spares[i].host_count -= slice_equal(pool->spares[i].node->host, node->host);
    }
    return node;
}

/* Plans swaps with existing groups until the new group's members share hosts and zones no more than
 * the score `allowed`. Returns false, and plans none, if that is impossible. */
static bool candidate_spread(struct group_planner *planner, struct group *candidate,
                             uint32_t allowed, struct growth_plan *plan) {
    struct spare_swap exchanges[REPLICAS_MAX] = {0};
    const struct meta_node *spares[REPLICAS_MAX];
    for (uint32_t i = candidate->member_count; i-- > 0 && group_crowding(candidate) > allowed;) {
        spares[i] = candidate->members[i].node;
        exchanges[i] = planner_find_exchange(planner, candidate, spares[i]);
        if (exchanges[i].donor == NULL) continue;
        exchanges[i].donor->is_donor = true;
        candidate->members[i].node = exchanges[i].member;
    }
    if (group_crowding(candidate) > allowed) return false;
    for (uint32_t i = 0; i < candidate->member_count; i++) {
        if (exchanges[i].donor == NULL) continue;
        plan->exchanges[exchanges[i].donor - planner->groups] = (struct replica_move){
            .kind = REPLICA_ADD, .node = spares[i]->node, .displaced = exchanges[i].member->node};
        plan->exchange_count++;
    }
    return true;
}

/* Appends the group to the plan, under the lowest unused number. */
static void growth_add(const struct group_planner *planner, const struct group *candidate,
                       struct growth_plan *plan) {
    uint32_t index = plan->group_count == 0 ? 0 : plan->groups[plan->group_count - 1].group;
    while (index < planner->group_count && planner->groups[index].shard_count > 0) index++;
    struct new_group *added = &plan->groups[plan->group_count++];
    added->group = (uint16_t)(index + 1);
    for (uint32_t i = 0; i < candidate->member_count; i++)
        added->members[i] = candidate->members[i].node->node;
}

struct growth_plan rebalance_plan_growth(const struct planner_facts *facts, struct arena *arena) {
    struct group_planner planner = planner_open(facts, arena);
    struct growth_plan plan = {0};
    uint32_t wanted = facts->placement->replicas_wanted, allowed = 0;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        if (planner.groups[i].shard_count == 0) continue;
        if (!group_is_settled(&planner, &planner.groups[i])) return plan;
        allowed = MAX(allowed, group_crowding(&planner.groups[i]));
    }
    struct spare_pool pool = spare_pool_gather(&planner, arena);
    uint32_t count_max =
        MIN(pool.count, (uint32_t)SHARDS_TOTAL_MAX - facts->placement->shard_id_max) / wanted;
    plan.exchanges = arena_array(arena, struct replica_move, planner.group_count);
    plan.groups = arena_array(arena, struct new_group, count_max);
    while (plan.group_count < count_max) {
        struct group candidate = {0};
        while (candidate.member_count < wanted) {
            const struct meta_node *node = spare_pool_take(&pool, &candidate);
            candidate.members[candidate.member_count++].node = node;
        }
        if (!candidate_spread(&planner, &candidate, allowed, &plan)) break;
        growth_add(&planner, &candidate, &plan);
    }
    if (plan.exchange_count > 0) plan.group_count = 0;
    return plan;
}

uint8_t *rebalance_plan_shards(const struct planner_facts *facts, struct arena *arena) {
    const struct group_planner planner = planner_open(facts, arena);
    uint8_t *counts = arena_array(arena, uint8_t, planner.group_count);
    uint32_t id_count = (uint32_t)SHARDS_TOTAL_MAX - facts->placement->shard_id_max;
    if (planner_count_kept(&planner) == 1) return counts;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        const struct group *group = &planner.groups[i];
        if (!group_is_settled(&planner, group) || group->shard_count >= group->member_count)
            continue;
        counts[i] = (uint8_t)MIN(group->member_count - group->shard_count, id_count);
        id_count -= counts[i];
    }
    return counts;
}

bool rebalance_plan_defers_shards(const struct planner_facts *facts, struct arena *arena) {
    const struct group_planner planner = planner_open(facts, arena);
    if (planner_count_kept(&planner) == 1) return false;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        const struct group *group = &planner.groups[i];
        if (group_is_kept(group) && group->shard_count < facts->placement->replicas_wanted &&
            !group_is_settled(&planner, group))
            return true;
    }
    return false;
}

/* ---- choosing node groups to dissolve ---- */

/* Returns the group with the fewest staying members, because refilling it would copy the most rows.
 * The system shard's group is never dissolved, so the result is NULL if only that is left. */
static struct group *group_choose_dissolved(const struct group_planner *planner) {
    struct group *best = NULL;
    for (uint32_t i = 0; i < planner->group_count; i++) {
        struct group *group = &planner->groups[i];
        if (!group_is_kept(group) || group_shard(planner, group, 0)->shard == SHARD_SYSTEM)
            continue;
        if (best == NULL || group->staying_count <= best->staying_count) best = group;
    }
    return best;
}

/* Returns the smallest disk space of the nodes that could replace a remaining group's lost
 * member. */
static uint64_t newcomer_bytes_least(const struct group_planner *planner) {
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < planner->placement->node_count; i++) {
        const struct meta_node *node = &planner->placement->nodes[i];
        uint64_t bytes = planner->facts->nodes[i].capacity_bytes;
        bool is_free = node->group == 0 || node->group > planner->group_count ||
                       planner->groups[node->group - 1].is_draining;
        if (is_free && bytes != 0 && node->departure == DEPARTURE_NONE) least = MIN(least, bytes);
    }
    return least;
}

static void shrink_measure(const struct group_planner *planner, struct shrink_plan *plan) {
    uint64_t newcomer_bytes = newcomer_bytes_least(planner);
    uint32_t kept_count = planner_count_kept(planner);
    for (uint32_t i = 0; i < planner->group_count; i++) {
        const struct group *group = &planner->groups[i];
        plan->row_bytes += group->row_bytes;
        if (group_weight(planner, group, kept_count) > 0)
            plan->room_bytes += group_room_bytes(planner, group, newcomer_bytes);
    }
}

struct shrink_plan rebalance_plan_shrink(const struct planner_facts *facts, struct arena *arena) {
    struct group_planner planner = planner_open(facts, arena);
    struct shrink_plan plan = {.groups = arena_array(arena, uint16_t, planner.group_count),
                               .shortage = planner_find_shortage(&planner)};
    uint32_t wanted = facts->placement->replicas_wanted;
    uint32_t lacking = facts->may_rebalance ? plan.shortage.node_count : 0;
    while (lacking > 0) {
        struct group *group = group_choose_dissolved(&planner);
        if (group == NULL) break;
        group->is_draining = true;
        plan.groups[plan.group_count++] = (uint16_t)(group - planner.groups + 1);
        /* A dissolved group frees at most `wanted` nodes, so recount only when that may suffice. */
        lacking -= MIN(lacking, wanted);
        if (lacking == 0) lacking = planner_find_shortage(&planner).node_count;
    }
    if (plan.group_count == 0) return plan;
    plan.shortage = planner_find_shortage(&planner);
    shrink_measure(&planner, &plan);
    return plan;
}

uint16_t rebalance_plan_revival(const struct planner_facts *facts, struct arena *arena) {
    struct group_planner planner = planner_open(facts, arena);
    struct group *best = NULL;
    for (uint32_t i = 0; i < planner.group_count; i++) {
        struct group *group = &planner.groups[i];
        if (!group->is_draining || group_shard(&planner, group, 0)->is_retiring) continue;
        if (best == NULL || group->staying_count > best->staying_count) best = group;
    }
    if (best == NULL) return 0;
    best->is_draining = false;
    bool suffices = planner_find_shortage(&planner).node_count == 0;
    return suffices ? (uint16_t)(best - planner.groups + 1) : 0;
}
