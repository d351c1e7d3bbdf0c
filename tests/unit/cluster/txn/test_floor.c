/* test_floor.c: how storage daemons fetch the floors of commit timestamps (T4). */
#include <criterion/criterion.h>

#include "tests/unit/cluster/fixture_tables.h"

#define CLIENT_COUNT 32 /* enough rows to reach all shards */
#define NODE_COUNT   4

struct scene {
    struct test_cluster *cluster;
    int64_t next_id;
    uint8_t lost_kind; /* Such messages between storage daemons are lost. */
    uint32_t fetch_count;
    uint32_t abort_count, missing_count;
};

static bool watch(struct test_cluster *test_cluster, const struct message *message) {
    struct scene *scene = test_cluster->drops_argument;
    const struct message_header *header = &message->header;
    if (!node_is_storage(header->from_node)) return false;
    scene->fetch_count += header->kind == MESSAGE_FETCH;
    return header->kind == scene->lost_kind;
}

static void create(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    CHECK(test_cluster_create_table(fiber, "u", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

static void insert(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_insert(fiber, txn, table, scene->next_id++, 0) == STATUS_OK);
    const enum status status = test_cluster_commit(txn);
    CHECK(status == STATUS_OK || status == STATUS_ABORTED);
    scene->abort_count += status == STATUS_ABORTED;
}

static void insert_missing(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 0; id < scene->next_id; id++)
        scene->missing_count += test_cluster_insert_now(fiber, table, id, 0) == STATUS_OK;
}

/* Opens a cluster of two node groups, in which each daemon leads two shards. */
static void scene_open(struct scene *scene) {
    *scene = (struct scene){0};
    scene->cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = NODE_COUNT, .replicas = 2, .shards_per_node = 2, .sql_nodes = 1});
    test_cluster_call(scene->cluster, NODE_SQL_FIRST, create, NULL);
    test_cluster_run_for(scene->cluster, 1000000);
    scene->cluster->drops = watch;
    scene->cluster->drops_argument = scene;
}

/* Commits in all shards at once, and returns how long that has waited for timers. */
static uint64_t commit_everywhere(struct scene *scene) {
    const uint64_t before_us = scene->cluster->now_us;
    for (uint32_t i = 0; i < CLIENT_COUNT; i++)
        test_cluster_spawn(scene->cluster, NODE_SQL_FIRST, insert, scene);
    test_cluster_run_fibers(scene->cluster, 60000000);
    return scene->cluster->now_us - before_us;
}

Test(floor, a_daemon_fetches_one_for_all_its_shards) {
    struct scene scene;
    scene_open(&scene);
    cr_assert_eq(commit_everywhere(&scene), 0);
    cr_assert_eq(scene.fetch_count, NODE_COUNT);
    cr_assert_eq(scene.abort_count, 0);
    test_cluster_close(scene.cluster);
}

Test(floor, a_commit_that_gets_none_for_ten_seconds_aborts_and_releases_its_locks) {
    struct scene scene;
    scene_open(&scene);
    scene.lost_kind = MESSAGE_FETCH;
    cr_assert_eq(commit_everywhere(&scene), 10000000);
    const uint32_t abort_count = scene.abort_count;
    cr_assert_gt(abort_count, 0);
    test_cluster_run_for(scene.cluster, 100000);
    const uint32_t fetch_count = scene.fetch_count;
    test_cluster_run_for(scene.cluster, 1000000);
    cr_assert_eq(scene.fetch_count, fetch_count);

    scene.lost_kind = 0;
    test_cluster_call(scene.cluster, NODE_SQL_FIRST, insert_missing, &scene);
    cr_assert_eq(scene.missing_count, abort_count);
    test_cluster_close(scene.cluster);
}

/* The commit comes with one WRITE in `t`, and with two in `u` (X24). */
static void insert_with_commit(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const int64_t id = scene->next_id++;
    const struct table *table = test_cluster_table(fiber->cluster, id % 2 == 0 ? "t" : "u");
    const enum status status = test_cluster_insert_now(fiber, table, id, id);
    CHECK(status == STATUS_ABORTED || status == STATUS_UNAVAILABLE);
    scene->abort_count += status == STATUS_ABORTED && id % 2 == 0;
}

Test(floor, an_autocommit_write_is_not_repeated_while_the_system_shard_stays_down) {
    struct scene scene;
    scene_open(&scene);
    test_cluster_kill(scene.cluster, NODE_STORAGE_FIRST);
    test_cluster_kill(scene.cluster, NODE_STORAGE_FIRST + 1);
    test_cluster_run_for(scene.cluster, 1000000);
    for (uint32_t i = 0; i < CLIENT_COUNT; i++)
        test_cluster_spawn(scene.cluster, NODE_SQL_FIRST, insert_with_commit, &scene);
    test_cluster_run_fibers(scene.cluster, 11000000);
    cr_assert_gt(scene.abort_count, 0);
    test_cluster_close(scene.cluster);
}

static void insert_autocommit(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    const enum status status = test_cluster_insert_now(fiber, table, scene->next_id++, 0);
    CHECK(status == STATUS_OK || status == STATUS_ABORTED);
    scene->abort_count += status == STATUS_ABORTED;
}

Test(floor, an_autocommit_write_ends_if_only_its_shard_cannot_reach_the_system_shard) {
    struct scene scene;
    scene_open(&scene);
    scene.lost_kind = MESSAGE_FETCH;
    for (uint32_t i = 0; i < CLIENT_COUNT; i++)
        test_cluster_spawn(scene.cluster, NODE_SQL_FIRST, insert_autocommit, &scene);
    test_cluster_run_fibers(scene.cluster, 31000000);
    cr_assert_gt(scene.abort_count, 0);
    test_cluster_close(scene.cluster);
}
