/* test_insert_limit.c: the delay of writers while the purge of expired rows is behind (X17). */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { WRITER_COUNT = 4, BATCH_ROWS = 100 };

struct scene {
    struct test_cluster *test_cluster;
    uint64_t waited_ms[WRITER_COUNT];
    uint32_t arrived_count;
};

static void create_table(struct test_cluster_fiber *fiber) {
    cr_assert_eq(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN), STATUS_OK);
}

/* The table has no time to live, so its key stands for an expiry column that is never NULL. */
static void await_batch(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct row_write writes[BATCH_ROWS];
    for (int64_t i = 0; i < BATCH_ROWS; i++)
        writes[i] =
            (struct row_write){.kind = ROW_INSERT, .row = test_cluster_row(fiber, table, i, i)};
    const struct write_spec spec = {.table = table, .writes = writes, .count = BATCH_ROWS};
    const uint32_t place = scene->arrived_count++;
    const uint64_t since_us = fiber->cluster->now_us;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    cr_assert_eq(insert_limit_await(txn, &spec), STATUS_OK);
    scene->waited_ms[place] = (fiber->cluster->now_us - since_us) / 1000;
    cr_assert_eq(test_cluster_commit(txn), STATUS_OK);
}

static void set_limit(struct test_cluster_fiber *fiber) {
    struct insert_limit *limit = fiber->argument;
    limit->table_id = test_cluster_table(fiber->cluster, "t")->definition->id;
    cluster_limit_inserts(fiber->cluster, limit);
}

/* Starts the writers under the limit, which must stay valid. */
static void scene_open(struct scene *scene, struct insert_limit *limit) {
    const struct test_cluster_options options = {
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};
    *scene = (struct scene){.test_cluster = test_cluster_open(&options)};
    test_cluster_call(scene->test_cluster, NODE_SQL_FIRST, create_table, NULL);
    test_cluster_spawn(scene->test_cluster, NODE_SQL_FIRST, set_limit, limit);
    for (uint32_t i = 0; i < WRITER_COUNT; i++)
        test_cluster_spawn(scene->test_cluster, NODE_SQL_FIRST, await_batch, scene);
}

static void scene_close(struct scene *scene, const uint64_t expected_ms[WRITER_COUNT]) {
    test_cluster_run_fibers(scene->test_cluster, 1000000000);
    for (uint32_t i = 0; i < WRITER_COUNT; i++) {
        cr_assert_leq(scene->waited_ms[i], expected_ms[i], "writer %u", i);
        cr_assert_geq(scene->waited_ms[i] + 20, expected_ms[i], "writer %u", i);
    }
    test_cluster_close(scene->test_cluster);
}

Test(insert_limit, writers_pass_in_their_order_at_the_rate_of_the_limit) {
    struct scene scene;
    struct insert_limit limit = {.rows_per_s = 1000, .duration_ms = 10000};
    scene_open(&scene, &limit);
    scene_close(&scene, (uint64_t[]){0, 100, 200, 300});
}

Test(insert_limit, all_waits_end_when_the_limit_lapses) {
    struct scene scene;
    struct insert_limit limit = {.rows_per_s = 1, .duration_ms = 300};
    scene_open(&scene, &limit);
    scene_close(&scene, (uint64_t[]){0, 300, 300, 300});
}

Test(insert_limit, a_higher_rate_applies_to_the_writers_that_wait) {
    struct scene scene;
    struct insert_limit slow = {.rows_per_s = 1, .duration_ms = 100};
    struct insert_limit fast = {.rows_per_s = 1000, .duration_ms = 10000};
    scene_open(&scene, &slow);
    test_cluster_run_for(scene.test_cluster, 50000);
    test_cluster_spawn(scene.test_cluster, NODE_SQL_FIRST, set_limit, &fast);
    scene_close(&scene, (uint64_t[]){0, 150, 250, 350});
}
