/* test_replica_plan.c: tests for the planner that changes the members of node groups. */
#include <criterion/criterion.h>

#include "meta/placement/rebalance_plan.h"
#include "meta/placement/replica_plan.h"
#include "tests/unit/base/chunks.h"

enum { A = NODE_STORAGE_FIRST, B, C, D, E, F, NODE_COUNT = 8 };

/* A cluster with one shard. */
static struct {
    struct meta_node nodes[NODE_COUNT];
    struct planner_node facts[NODE_COUNT];
    struct configuration_shard shard;
    struct planner_shard shard_facts;
    struct placement placement;
} world;

static struct meta_node *node_of(uint16_t node) { return &world.nodes[node - A]; }
static struct planner_node *facts_of(uint16_t node) { return &world.facts[node - A]; }

static void get_in_sync(uint16_t node) {
    node_of(node)->group = 1;
    facts_of(node)->data_bytes = 600;
    world.shard.replicas[world.shard.replica_count++] = (struct configuration_replica){node, 1};
}

/* Each character of `hosts` is the host of one node. The first `wanted` nodes are in sync. */
static void open_cluster(uint8_t wanted, const char *hosts) {
    world.placement = (struct placement){.replicas_wanted = wanted,
                                         .nodes = world.nodes,
                                         .node_count = (uint32_t)strlen(hosts),
                                         .shards = &world.shard,
                                         .shard_count = 1};
    world.shard = (struct configuration_shard){.shard = 1, .group = 1, .term = 1, .primary = A};
    world.shard_facts = (struct planner_shard){.is_served = true, .is_synced = true};
    for (uint16_t i = 0; hosts[i] != '\0'; i++) {
        world.nodes[i] = (struct meta_node){.node = A + i,
                                            .role = ROLE_STORAGE,
                                            .is_live = true,
                                            .incarnation = 1,
                                            .recorded_incarnation = 1,
                                            .host = slice_of(hosts + i, 1)};
        world.facts[i] = (struct planner_node){.is_present = true, .capacity_bytes = 1000};
        if (i < wanted) get_in_sync(A + i);
    }
}

static void die(uint16_t node) {
    node_of(node)->is_live = false;
    *facts_of(node) = (struct planner_node){0};
    const struct configuration_replica *replica = configuration_replica_find(&world.shard, node);
    if (replica == NULL) return;
    world.shard.replica_count--;
    world.shard.replicas[replica - world.shard.replicas] =
        world.shard.replicas[world.shard.replica_count];
}

static struct replica_move plan(struct node_shortage *shortage_out) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct replica_move move = {0};
    const struct planner_facts facts = {
        .placement = &world.placement, .nodes = world.facts, .shards = &world.shard_facts};
    arena_open(&arena, &chunks.source, 0);
    replica_plan(&facts, &arena, &move);
    *shortage_out = rebalance_plan_shrink(&facts, &arena).shortage;
    arena_close(&arena);
    return move;
}

static bool plans(enum replica_move_kind kind, uint16_t node) {
    struct node_shortage shortage;
    struct replica_move move = plan(&shortage);
    return move.kind == kind && (node == 0 || move.node == node);
}

Test(replica_plan, replicas_on_one_host_spread_and_the_old_one_goes_last) {
    open_cluster(2, "1112");
    cr_assert(plans(REPLICA_ADD, D));
    node_of(D)->group = 1;
    cr_assert(plans(MOVE_AWAIT_COPY, D));
    get_in_sync(D);
    cr_assert(plans(REPLICA_RELEASE, B));
}

Test(replica_plan, a_spare_stays_idle_if_it_would_spread_nothing) {
    open_cluster(2, "123");
    cr_assert(plans(REPLICA_NONE, 0));
    open_cluster(3, "1122");
    cr_assert(plans(REPLICA_NONE, 0));
}

/* Each character of `zones` is the zone of one node. */
static void label(const char *zones) {
    for (uint16_t i = 0; zones[i] != '\0'; i++) world.nodes[i].zone = slice_of(zones + i, 1);
}

Test(replica_plan, replicas_on_distinct_hosts_of_one_zone_spread_over_zones) {
    open_cluster(3, "12345");
    label("aabbc");
    cr_assert(plans(REPLICA_ADD, E));
    get_in_sync(E);
    cr_assert(plans(REPLICA_RELEASE, B));
}

Test(replica_plan, three_replicas_in_two_zones_spread_over_hosts_and_then_rest) {
    open_cluster(3, "12345");
    label("aabba");
    cr_assert(plans(REPLICA_NONE, 0));
    open_cluster(3, "1123");
    label("aabb");
    cr_assert(plans(REPLICA_ADD, D));
    get_in_sync(D);
    cr_assert(plans(REPLICA_RELEASE, B));
}

Test(replica_plan, a_leaving_primary_of_four_hands_over_after_a_fifth_is_in_sync) {
    open_cluster(4, "12345");
    node_of(A)->departure = DEPARTURE_LEAVING;
    cr_assert(plans(REPLICA_ADD, E));
    get_in_sync(E);
    cr_assert(plans(REPLICA_HAND_OVER, A));
    world.shard.primary = B;
    world.shard_facts.is_served = false;
    cr_assert(plans(MOVE_AWAIT_PRIMARY, A));
    world.shard_facts.is_served = true;
    cr_assert(plans(REPLICA_RELEASE, A));
}

Test(replica_plan, two_dead_members_of_four_do_not_block_their_replacements) {
    open_cluster(4, "123456");
    node_of(C)->departure = node_of(D)->departure = DEPARTURE_LEAVING;
    die(C);
    die(D);
    get_in_sync(E);
    cr_assert(plans(REPLICA_RELEASE, D));
    node_of(D)->group = 0;
    cr_assert(plans(REPLICA_ADD, F));
}

Test(replica_plan, a_leaving_member_stays_while_another_is_down) {
    open_cluster(2, "123");
    node_of(A)->departure = DEPARTURE_LEAVING;
    get_in_sync(C);
    die(B);
    cr_assert(plans(MOVE_AWAIT_NODE, B));
}

Test(replica_plan, the_last_backup_goes_only_after_the_primary_has_synced) {
    open_cluster(2, "12");
    world.placement.replicas_wanted = 1;
    world.shard.durability = DURABILITY_REPLICATED;
    cr_assert(plans(REPLICA_SYNC, B));
    world.shard.durability = DURABILITY_SYNC;
    world.shard_facts.is_synced = false;
    cr_assert(plans(MOVE_AWAIT_PRIMARY, B));
    world.shard_facts.is_synced = true;
    cr_assert(plans(REPLICA_RELEASE, B));
}

Test(replica_plan, a_spare_that_has_just_started_is_not_reported_as_missing) {
    struct node_shortage shortage;
    open_cluster(1, "12");
    world.placement.replicas_wanted = 2;
    facts_of(B)->capacity_bytes = 0;
    cr_assert_eq(plan(&shortage).kind, MOVE_AWAIT_EXCHANGE);
}

Test(replica_plan, a_spare_with_old_rows_or_too_little_memory_is_not_used) {
    struct node_shortage shortage;
    open_cluster(1, "123");
    world.placement.replicas_wanted = 3;
    node_of(B)->left_group = 1;
    facts_of(C)->capacity_bytes = 799;
    cr_assert_eq(plan(&shortage).kind, MOVE_AWAIT_SPARE);
    cr_assert_eq(shortage.node_count, 1);
    cr_assert_eq(shortage.small_node, C);
    facts_of(C)->capacity_bytes = 800;
    cr_assert(plans(REPLICA_ADD, C));
}

Test(replica_plan, a_learner_that_the_rows_have_outgrown_is_given_up) {
    open_cluster(2, "112");
    node_of(C)->group = 1;
    facts_of(C)->capacity_bytes = 500;
    cr_assert(plans(REPLICA_RELEASE, C));
}
