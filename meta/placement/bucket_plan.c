/* bucket_plan.c: computes the target assignment of buckets to shards (REBALANCE-PLAN-3).
 *
 * The buckets are first dealt out to the groups in rounds, like cards, and a group whose disk space
 * is used up is passed over. Each group's share is then divided among its shards. Last, every shard
 * keeps as many of its present buckets as its share allows, and the others fill the remaining
 * shares in order, which keeps the runs of the map long.
 */
#include <stdlib.h>

#include "base/planted.h"
#include "meta/placement/planner_private.h"

/* A group or a shard, with the buckets that it has and those that it should have. */
struct holder {
    uint32_t index; /* Its index among the groups, or among the shards of the placement. */
    uint32_t present_count, wanted_count;
    uint32_t weight, count_max;
};

uint32_t planner_count_kept(const struct group_planner *planner) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < planner->group_count; i++) count += group_is_kept(&planner->groups[i]);
    return count;
}

static bool shard_gets_buckets(const struct group_planner *planner,
                               const struct configuration_shard *shard, uint32_t kept_count) {
    return shard->shard != SHARD_SYSTEM ||
           kept_count * planner->placement->replicas_wanted < SYSTEM_APART_NODES;
}

uint32_t group_weight(const struct group_planner *planner, const struct group *group,
                      uint32_t kept_count) {
    uint32_t wanted = planner->placement->replicas_wanted;
    if (!group_is_kept(group)) return 0;
    if (shard_gets_buckets(planner, group_shard(planner, group, 0), kept_count)) return wanted;
    if (kept_count * wanted >= SYSTEM_GROUP_APART_NODES) return 0;
    return group->shard_count > 1 ? wanted - 1 : 0;
}

uint64_t group_room_bytes(const struct group_planner *planner, const struct group *group,
                          uint64_t newcomer_bytes) {
    bool is_short = group->staying_count < planner->placement->replicas_wanted;
    uint64_t least = is_short ? newcomer_bytes : UINT64_MAX;
    for (uint32_t i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        if (!member->must_go && member->facts->capacity_bytes != 0)
            least = MIN(least, member->facts->capacity_bytes);
    }
    return (least == UINT64_MAX ? group->capacity_bytes : least) / 4 * 3;
}

/* Sorts by descending bucket count, so that the remainder of a division stays where it is. */
static int holder_order(const void *left, const void *right) {
    const struct holder *a = left, *b = right;
    if (a->present_count != b->present_count) return a->present_count > b->present_count ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

/* Deals `count` buckets to groups or shards by weighted round-robin. Their limits must suffice. */
static void holders_deal(struct holder *holders, uint32_t holder_count, uint32_t count) {
    qsort(holders, holder_count, sizeof *holders, holder_order);
    while (count > 0) {
        uint32_t count_before = count;
        for (uint32_t turn = 0; turn < REPLICAS_MAX; turn++) {
            for (uint32_t i = 0; i < holder_count && count > 0; i++) {
                struct holder *holder = &holders[i];
                if (turn >= holder->weight || holder->wanted_count >= holder->count_max) continue;
                holder->wanted_count++;
                count--;
            }
        }
        CHECK(count < count_before);
    }
}

/* Limits each group to the buckets that fit into its disk space. If the rows exceed the total, the
 * limits are proportional to each group's disk space. A group with unknown disk space has no
 * limit. */
static void groups_limit(const struct group_planner *planner, struct holder *holders,
                         uint32_t count) {
    double row_bytes = 1, room_bytes = 0;
    for (uint32_t i = 0; i < planner->group_count; i++)
        row_bytes += (double)planner->groups[i].row_bytes;
    for (uint32_t i = 0; i < count; i++)
        room_bytes +=
            (double)group_room_bytes(planner, &planner->groups[holders[i].index], UINT64_MAX);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t bytes = group_room_bytes(planner, &planner->groups[holders[i].index], UINT64_MAX);
        double share = bytes == 0 ? 1 : (double)bytes / MIN(row_bytes, room_bytes);
        holders[i].count_max = 1 + (uint32_t)(MIN(share, 1.0) * BUCKET_COUNT);
    }
}

struct dealer {
    struct group_planner planner;
    uint32_t kept_count;
    uint32_t *present_counts, *wanted_counts; /* The current and target buckets of each shard. */
};

static void group_divide(struct dealer *dealer, const struct group *group, uint32_t count,
                         struct arena *arena) {
    struct holder *holders = arena_array(arena, struct holder, group->shard_count);
    uint32_t holder_count = 0;
    for (uint32_t i = 0; i < group->shard_count; i++) {
        uint32_t place = group->shard_places[i];
        if (shard_gets_buckets(&dealer->planner, group_shard(&dealer->planner, group, i),
                               dealer->kept_count))
            holders[holder_count++] =
                (struct holder){place, dealer->present_counts[place], 0, 1, BUCKET_COUNT};
    }
    holders_deal(holders, holder_count, count);
    for (uint32_t i = 0; i < holder_count; i++)
        dealer->wanted_counts[holders[i].index] = holders[i].wanted_count;
}

static void groups_deal(struct dealer *dealer, struct arena *arena) {
    const struct group_planner *planner = &dealer->planner;
    struct holder *holders = arena_array(arena, struct holder, planner->group_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < planner->group_count; i++) {
        const struct group *group = &planner->groups[i];
        struct holder holder = {.index = i,
                                .weight = group_weight(planner, group, dealer->kept_count)};
        for (uint32_t k = 0; k < group->shard_count; k++)
            holder.present_count += dealer->present_counts[group->shard_places[k]];
        if (PLANTED(FAVOUR_FIRST_GROUP) && i == 0) holder.weight++;
        if (holder.weight > 0) holders[count++] = holder;
    }
    groups_limit(planner, holders, count);
    holders_deal(holders, count, BUCKET_COUNT);
    for (uint32_t i = 0; i < count; i++)
        group_divide(dealer, &planner->groups[holders[i].index], holders[i].wanted_count, arena);
}

uint16_t *bucket_plan(const struct planner_facts *facts, struct arena *arena) {
    const struct placement *placement = facts->placement;
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    struct dealer dealer = {.planner = planner_open(facts, arena),
                            .present_counts = arena_array(arena, uint32_t, placement->shard_count),
                            .wanted_counts = arena_array(arena, uint32_t, placement->shard_count)};
    dealer.kept_count = planner_count_kept(&dealer.planner);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        const struct configuration_shard *shard = placement_shard(placement, map[bucket]);
        if (shard != NULL) dealer.present_counts[shard - placement->shards]++;
    }
    groups_deal(&dealer, arena);
    uint16_t *wanted = arena_array(arena, uint16_t, BUCKET_COUNT);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        const struct configuration_shard *shard = placement_shard(placement, map[bucket]);
        if (shard == NULL || dealer.wanted_counts[shard - placement->shards] == 0) continue;
        dealer.wanted_counts[shard - placement->shards]--;
        wanted[bucket] = shard->shard;
    }
    for (uint32_t bucket = 0, place = 0; bucket < BUCKET_COUNT; bucket++) {
        if (wanted[bucket] != 0) continue;
        while (dealer.wanted_counts[place] == 0) place++;
        dealer.wanted_counts[place]--;
        wanted[bucket] = placement->shards[place].shard;
    }
    return wanted;
}
