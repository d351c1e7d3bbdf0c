/* rebalance_plan.c: plans new node groups, and chooses those to dissolve. rebalance_plan.h has the
 * invariants. */
#include "meta/placement/planner_private.h"
#include "meta/placement/spread.h"

bool rebalance_plan_knows_sizes(const struct planner_facts *facts) {
    for (uint32_t i = 0; i < facts->placement->node_count; i++) {
        const struct meta_node *node = &facts->placement->nodes[i];
        if (node->role == ROLE_STORAGE && node->is_live && facts->nodes[i].capacity_bytes == 0)
            return false;
    }
    return true;
}

static bool groups_are_settled(const struct group_planner *planner) {
    for (uint32_t i = 0; i < planner->group_count; i++)
        if (planner->groups[i].shard_count > 0 && !group_is_settled(planner, &planner->groups[i]))
            return false;
    return true;
}

/* The measure for the crowding of one group. */
struct crowding_limit {
    struct spread spread;
    uint32_t group_count; /* The groups that share the storage nodes. */
    uint32_t score_max;   /* The highest group_crowding that is accepted. */
};

static struct crowding_limit limit_of(const struct group_planner *planner, struct arena *arena) {
    return (struct crowding_limit){spread_of(planner->placement, arena),
                                   planner_count_kept(planner), UINT32_MAX};
}

static bool group_exceeds(const struct group *group, const struct crowding_limit *limit) {
    const struct meta_node *members[MEMBERS_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->member_count; i++)
        if (!group->members[i].must_go) members[count++] = group->members[i].node;
    return group_crowding(group) > limit->score_max ||
           spread_judge(&limit->spread, limit->group_count, members, count).domain.node_count > 0;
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
 * the limit allows. Returns false, and plans none, if that is impossible. */
static bool candidate_spread(struct group_planner *planner, struct group *candidate,
                             const struct crowding_limit *limit, struct growth_plan *plan) {
    struct spare_swap exchanges[REPLICAS_MAX] = {0};
    const struct meta_node *spares[REPLICAS_MAX];
    for (uint32_t i = candidate->member_count; i-- > 0 && group_exceeds(candidate, limit);) {
        spares[i] = candidate->members[i].node;
        exchanges[i] = planner_find_exchange(planner, candidate, spares[i]);
        if (exchanges[i].donor == NULL) continue;
        exchanges[i].donor->is_donor = true;
        candidate->members[i].node = exchanges[i].member;
    }
    if (group_exceeds(candidate, limit)) return false;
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
    uint32_t wanted = facts->placement->replicas_wanted;
    if (!groups_are_settled(&planner)) return plan;
    struct crowding_limit limit = limit_of(&planner, arena);
    limit.score_max = 0;
    for (uint32_t i = 0; i < planner.group_count; i++)
        limit.score_max = MAX(limit.score_max, group_crowding(&planner.groups[i]));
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
        limit.group_count++;
        if (!candidate_spread(&planner, &candidate, &limit, &plan)) break;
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

static bool group_may_dissolve(const struct group_planner *planner, const struct group *group) {
    return group_is_kept(group) && group_shard(planner, group, 0)->shard != SHARD_SYSTEM;
}

/* Returns the group with the fewest staying members, because refilling it would copy the most rows.
 * The system shard's group is never dissolved, so the result is NULL if only that is left. */
static struct group *group_choose_dissolved(const struct group_planner *planner) {
    struct group *best = NULL;
    for (uint32_t i = 0; i < planner->group_count; i++) {
        struct group *group = &planner->groups[i];
        if (!group_may_dissolve(planner, group)) continue;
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
        if (is_free && bytes != 0 && meta_node_stays(node)) least = MIN(least, bytes);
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

/* ---- repairing overcrowded groups (REBALANCE-PLAN-5) ---- */

/* Plans that a spare frees a member of another group, which would then spread the group `needy`. */
static bool spread_plan_exchange(struct group_planner *planner, const struct group *needy,
                                 struct replica_move *exchanges) {
    for (uint32_t i = 0; i < planner->placement->node_count; i++) {
        const struct meta_node *spare = &planner->placement->nodes[i];
        if (!spare_is_usable(planner, i)) continue;
        const struct spare_swap swap = planner_find_exchange(planner, needy, spare);
        if (swap.donor == NULL || !spare_spreads(needy, swap.member)) continue;
        swap.donor->is_donor = planner->is_taken[i] = true;
        exchanges[swap.donor - planner->groups] = (struct replica_move){
            .kind = REPLICA_ADD, .node = spare->node, .displaced = swap.member->node};
        return true;
    }
    return false;
}

/* Returns the most crowded of the overcrowded groups. If only that of the system shard is left, it
 * returns a group with a member that would spread that one. Returns NULL if there is none. */
static struct group *spread_choose_dissolved(const struct group_planner *planner,
                                             const struct crowding_limit *limit) {
    struct group *worst = NULL, *system = NULL;
    for (uint32_t i = 0; i < planner->group_count; i++) {
        struct group *group = &planner->groups[i];
        if (!group_is_kept(group) || !group_exceeds(group, limit)) continue;
        if (!group_may_dissolve(planner, group))
            system = group;
        else if (worst == NULL || group_crowding(group) >= group_crowding(worst))
            worst = group;
    }
    if (worst != NULL || system == NULL) return worst;
    for (uint32_t i = planner->group_count; i-- > 0;) {
        struct group *group = &planner->groups[i];
        for (uint32_t k = 0; k < group->member_count && group_may_dissolve(planner, group); k++)
            if (spare_spreads(system, group->members[k].node)) return group;
    }
    return NULL;
}

/* Returns how many groups may be dissolved. Once the spares would suffice for a group, more of them
 * are not worth the capacity. That also keeps one dissolution from leading to the next. */
static uint32_t spread_count_dissolved(const struct crowding_limit *limit) {
    const struct spread *spread = &limit->spread;
    const uint32_t count = limit->group_count - spread_group_count_max(spread, limit->group_count);
    const bool lacks_spares = spread->node_count < (limit->group_count + 1) * spread->replica_count;
    return count == 0 && lacks_spares ? 1 : count;
}

/* Returns whether the kept groups have room for all rows, even with the smallest node in each. */
static bool spread_has_room(const struct group_planner *planner) {
    uint64_t row_bytes = 0, least_bytes = newcomer_bytes_least(planner);
    for (uint32_t i = 0; i < planner->group_count; i++) {
        const struct group *group = &planner->groups[i];
        row_bytes += group->row_bytes;
        if (group_is_kept(group)) least_bytes = MIN(least_bytes, group->capacity_bytes);
    }
    return row_bytes <= least_bytes / 4 * 3 * planner_count_kept(planner);
}

/* Returns whether each spare that the limit counts on could join a group. Otherwise a group might
 * be dissolved for a spread that cannot be reached. */
static bool supply_is_usable(const struct group_planner *planner,
                             const struct crowding_limit *limit) {
    uint32_t count = limit->group_count * limit->spread.replica_count;
    for (uint32_t i = 0; i < planner->placement->node_count; i++)
        count += spare_is_usable(planner, i);
    return count >= limit->spread.node_count;
}

struct spread_plan rebalance_plan_spread(const struct planner_facts *facts, struct arena *arena) {
    struct group_planner planner = planner_open(facts, arena);
    struct spread_plan plan = {.exchanges =
                                   arena_array(arena, struct replica_move, planner.group_count),
                               .groups = arena_array(arena, uint16_t, planner.group_count)};
    if (!groups_are_settled(&planner)) return plan;
    const struct crowding_limit limit = limit_of(&planner, arena);
    for (uint32_t i = 0; i < planner.group_count; i++) {
        struct group *group = &planner.groups[i];
        if (group->is_donor || !group_exceeds(group, &limit)) continue;
        if (plan.step == SPREAD_NONE) plan.step = SPREAD_LACKS_NODES;
        /* A group gives no member to itself, nor to another one while it waits for its own. */
        group->is_donor = true;
        group->is_donor = spread_plan_exchange(&planner, group, plan.exchanges);
        if (group->is_donor) plan.step = SPREAD_EXCHANGE;
    }
    if (plan.step != SPREAD_LACKS_NODES || !supply_is_usable(&planner, &limit)) return plan;
    for (uint32_t count = spread_count_dissolved(&limit); count > 0; count--) {
        struct group *group = spread_choose_dissolved(&planner, &limit);
        if (group == NULL) break;
        group->is_draining = true;
        plan.groups[plan.group_count++] = (uint16_t)(group - planner.groups + 1);
    }
    if (plan.group_count > 0)
        plan.step = spread_has_room(&planner) ? SPREAD_DISSOLVE : SPREAD_LACKS_ROOM;
    return plan;
}

/* ---- cancelling a dissolution ---- */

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
    const struct crowding_limit limit = limit_of(&planner, arena);
    if (facts->may_rebalance && spread_count_dissolved(&limit) > 0 &&
        spread_choose_dissolved(&planner, &limit) != NULL)
        return 0;
    bool suffices = planner_find_shortage(&planner).node_count == 0;
    return suffices ? (uint16_t)(best - planner.groups + 1) : 0;
}
