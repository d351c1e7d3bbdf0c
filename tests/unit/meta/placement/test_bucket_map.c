/* test_bucket_map.c: tests for the controller's orders to move buckets, and for the bucket map that
 * follows the shards' reports. */
#include <criterion/criterion.h>

#include "tests/unit/meta/meta_world.h"
#include "wire/admin_command.h"
#include "wire/bucket_set.h"

enum { SHARD_COUNT = 3, PART = BUCKET_COUNT / SHARD_COUNT };

static struct meta_world world;

static void nodes_register(void) {
    for (uint16_t i = 0; i < SHARD_COUNT; i++)
        cr_assert_neq(meta_world_register(&world, NODE_STORAGE_FIRST + i, 100 + i, 0), 0);
}

static void world_open(void) {
    meta_world_open(&world, SHARD_COUNT, 1, DURABILITY_SYNC);
    nodes_register();
}

static void world_close(void) { meta_world_close(&world); }

TestSuite(bucket_map, .init = world_open, .fini = world_close);

static struct bucket_set buckets_from(uint32_t first, uint32_t end) {
    struct bucket_set set = {0};
    for (uint32_t bucket = first; bucket < end; bucket++) bucket_set_add(&set, bucket);
    return set;
}

static uint8_t command(enum admin_command kind, uint16_t target, struct bucket_set buckets) {
    struct message message = {.header = {.kind = MESSAGE_ADMIN, .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){.command = (uint8_t)kind,
                                   .number = target,
                                   .payload = bucket_set_encode(&world.kept, &buckets)};
    meta_world_send(&world, &message);
    return world.last[MESSAGE_ADMIN_REPLY].admin_reply.status;
}

enum first_bucket { WITHOUT_FIRST, WITH_FIRST };

/* Reports the shard's original buckets, with or without bucket 0. */
static void report(uint16_t id, uint32_t version, enum first_bucket first) {
    const struct configuration_shard *shard = meta_world_shard(&world, id);
    struct bucket_set owned = buckets_from(MAX((id - 1u) * PART, 1u), (uint32_t)id * PART);
    if (first == WITH_FIRST) bucket_set_add(&owned, 0);
    struct message message = {
        .header = {.kind = MESSAGE_OWNERSHIP, .from_node = shard->primary, .term = shard->term}};
    message.ownership = (struct ownership){.from_shard = id,
                                           .ownership_version = version,
                                           .owned = bucket_set_encode(&world.kept, &owned),
                                           .is_settled = 1};
    meta_world_send(&world, &message);
}

static uint16_t first_owner(void) {
    return world.configuration->maps[MAP_DEFAULT].shard_of_bucket[0];
}

static uint32_t version_of(uint16_t shard) {
    return meta_world_shard(&world, shard)->ownership_version;
}

Test(bucket_map, an_order_is_repeated_until_both_shards_have_reported) {
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 2, buckets_from(0, 1)), STATUS_OK);
    const struct message *order = &world.last[MESSAGE_MOVE_BUCKETS];
    cr_assert(order->header.shard == 1 && order->move_buckets.target == 2);
    report(1, 1, WITHOUT_FIRST);
    cr_assert(first_owner() == 1 && version_of(1) == 0);
    meta_world_pass(&world, 300000);
    cr_assert_eq(world.sent_count[MESSAGE_MOVE_BUCKETS], 2);
    report(2, 1, WITH_FIRST);
    cr_assert(first_owner() == 2 && version_of(1) == 1 && version_of(2) == 1);
    meta_world_pass(&world, 300000);
    cr_assert_eq(world.sent_count[MESSAGE_MOVE_BUCKETS], 2);
    cr_assert(controller_is_balanced(world.controller));
}

Test(bucket_map, a_late_report_of_an_earlier_owner_changes_nothing) {
    report(1, 1, WITHOUT_FIRST);
    report(3, 1, WITH_FIRST);
    report(2, 1, WITH_FIRST); /* The bucket has passed through shard 2. */
    cr_assert(first_owner() == 3 && version_of(2) == 0 && version_of(3) == 1);
    report(2, 2, WITHOUT_FIRST);
    report(2, 1, WITH_FIRST);
    cr_assert(first_owner() == 3 && version_of(2) == 2);
}

Test(bucket_map, the_version_of_a_source_that_is_down_becomes_unsure) {
    meta_world_peer(&world, meta_world_shard(&world, 1)->primary, PEER_DEAD);
    report(2, 1, WITH_FIRST);
    cr_assert(first_owner() == 2 && version_of(1) == OWNERSHIP_UNSURE && version_of(2) == 1);
}

Test(bucket_map, a_new_controller_continues_the_move) {
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 2, buckets_from(0, 1)), STATUS_OK);
    report(1, 1, WITHOUT_FIRST);
    meta_world_restart(&world);
    nodes_register();
    cr_assert_geq(world.sent_count[MESSAGE_MOVE_BUCKETS], 2);
    report(2, 1, WITH_FIRST);
    report(1, 1, WITHOUT_FIRST);
    meta_world_restart(&world);
    nodes_register();
    report(1, 0, WITH_FIRST);
    cr_assert(first_owner() == 2 && version_of(1) == 1 && version_of(2) == 1);
}

Test(bucket_map, a_shard_takes_part_in_one_order_at_a_time) {
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 3, buckets_from(0, 1)), STATUS_OK);
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 3, buckets_from(PART, PART + 1)), STATUS_OK);
    cr_assert_eq(world.sent_count[MESSAGE_MOVE_BUCKETS], 1);
    report(1, 1, WITHOUT_FIRST);
    report(3, 1, WITH_FIRST);
    cr_assert_eq(world.last[MESSAGE_MOVE_BUCKETS].header.shard, 2);
}

/* Lets shard 1 report this obstacle for a while. Returns the target of its last order. */
static uint16_t target_after(enum move_obstacle obstacle, uint32_t seconds) {
    const struct configuration_shard *shard = meta_world_shard(&world, 1);
    const struct bucket_set owned = buckets_from(0, PART);
    struct message message = {
        .header = {.kind = MESSAGE_OWNERSHIP, .from_node = shard->primary, .term = shard->term}};
    message.ownership = (struct ownership){.from_shard = 1,
                                           .owned = bucket_set_encode(&world.kept, &owned),
                                           .obstacle = (uint8_t)obstacle};
    meta_world_send(&world, &message);
    for (uint32_t i = 0; i < 5 * seconds; i++) {
        meta_world_live(&world, 100000, NODE_STORAGE_FIRST, NODE_STORAGE_FIRST + 1);
        meta_world_live(&world, 100000, NODE_STORAGE_FIRST + 2, 0);
    }
    return world.last[MESSAGE_MOVE_BUCKETS].move_buckets.target;
}

Test(bucket_map, an_order_is_set_aside_only_after_five_seconds_of_obstacles) {
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 2, buckets_from(0, 1)), STATUS_OK);
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 3, buckets_from(1, 2)), STATUS_OK);
    cr_assert_eq(target_after(MOVE_OBSTACLE_NONE, 10), 2); /* The source copies its rows. */
    cr_assert_eq(target_after(MOVE_OBSTACLE_SNAPSHOT, 10), 2);
    cr_assert_eq(target_after(MOVE_OBSTACLE_TRANSACTION, 3), 2);
    cr_assert_eq(target_after(MOVE_OBSTACLE_NONE, 1), 2);
    cr_assert_eq(target_after(MOVE_OBSTACLE_TARGET, 3), 3);
}

Test(bucket_map, a_pause_ends_the_orders) {
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 4, buckets_from(0, 1)), STATUS_INVALID);
    cr_assert_eq(command(ADMIN_MOVE_BUCKETS, 2, buckets_from(0, 1)), STATUS_OK);
    cr_assert_eq(command(ADMIN_PAUSE_REBALANCING, 0, buckets_from(0, 0)), STATUS_OK);
    meta_world_pass(&world, 300000);
    cr_assert_eq(world.sent_count[MESSAGE_MOVE_BUCKETS], 1);
}

Test(bucket_map, a_large_cluster_begins_without_buckets_in_the_group_of_the_system_shard) {
    for (uint16_t count = 62; count <= 64; count += 2) {
        meta_world_close(&world);
        meta_world_open_wide(&world, count, 2, 2);
        nodes_register();
        cr_assert_neq(first_owner(), SHARD_SYSTEM);
        cr_assert_eq(meta_world_shard(&world, first_owner())->group, count < 64 ? 1 : 2);
    }
}

Test(bucket_map, only_a_report_with_news_makes_the_controller_review_many_nodes_at_once) {
    enum { REVIEW_US = 10000 };
    for (uint16_t i = 0; i < 16; i++)
        cr_assert_neq(meta_world_register(&world, NODE_SQL_FIRST + i, 200 + i, 0), 0);
    cr_assert_gt(world.deadline_us, world.now_us + REVIEW_US);
    report(1, 0, WITH_FIRST);
    cr_assert_eq(world.deadline_us, world.now_us + REVIEW_US, "the review is postponed");
    report(1, 1, WITHOUT_FIRST);
    report(2, 1, WITH_FIRST);
    cr_assert_eq(first_owner(), 2);
}
