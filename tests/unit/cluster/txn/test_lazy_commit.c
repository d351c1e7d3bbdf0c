/* test_lazy_commit.c: commits whose second phase shares the work of others (X22).
 *
 * Messages and disks of the test cluster take no time, so its clock advances only while something
 * waits for a timer.
 */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/read.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

#define ROW_COUNT    32 /* enough rows to reach all shards */
#define COMMIT_COUNT 24

struct scene {
    struct test_cluster *cluster;
    int64_t next_id;
    bool loses_expedites;
    uint32_t sent[256]; /* by the kind of message */
    uint32_t lazy_prepare_count, synced_commit_count;
};

static bool watch(struct test_cluster *test_cluster, const struct message *message) {
    struct scene *scene = test_cluster->drops_argument;
    scene->sent[message->header.kind]++;
    if (message->header.kind == MESSAGE_PREPARE)
        scene->lazy_prepare_count += message->prepare.is_lazy != 0;
    return scene->loses_expedites && message->header.kind == MESSAGE_EXPEDITE;
}

static void create(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void insert_rows(struct test_cluster_fiber *fiber, struct txn *txn) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (uint32_t i = 0; i < ROW_COUNT; i++, scene->next_id++)
        CHECK(test_cluster_insert(fiber, txn, table, scene->next_id, 7) == STATUS_OK);
}

static void commit_rows(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    insert_rows(fiber, txn);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void call(struct scene *scene, void (*run)(struct test_cluster_fiber *fiber)) {
    test_cluster_call(scene->cluster, NODE_SQL_FIRST, run, scene);
}

/* Opens an idle cluster whose next commit is lazy. */
static void scene_open(struct scene *scene, enum durability durability) {
    *scene = (struct scene){0};
    scene->cluster = test_cluster_open(&(struct test_cluster_options){.storage_nodes = 2,
                                                                      .replicas = 2,
                                                                      .shards_per_node = 2,
                                                                      .sql_nodes = 1,
                                                                      .durability = durability,
                                                                      .prompt_commit_count = 1});
    call(scene, create);
    call(scene, commit_rows);
    test_cluster_run_for(scene->cluster, 1000000);
    scene->cluster->drops = watch;
    scene->cluster->drops_argument = scene;
}

static uint64_t sync_count(struct scene *scene) {
    return test_cluster_node(scene->cluster, NODE_STORAGE_FIRST + 1)->disk->sync_count;
}

static bool is_settled(struct scene *scene) {
    return cluster_is_settled(test_cluster_node(scene->cluster, NODE_SQL_FIRST)->cluster);
}

/* Commits one transaction after the other, each of which has finished before the next begins unless
 * it waits for a timer. Returns the number of syncs on one node. */
static uint64_t commit_many(struct scene *scene) {
    const uint64_t before = sync_count(scene);
    for (uint32_t i = 0; i < COMMIT_COUNT; i++) {
        call(scene, commit_rows);
        test_cluster_run_for(scene->cluster, 100);
    }
    test_cluster_run_for(scene->cluster, 30000);
    cr_assert(is_settled(scene));
    cr_assert_eq(scene->lazy_prepare_count, scene->sent[MESSAGE_PREPARE]);
    cr_assert_eq(scene->sent[MESSAGE_QUERY_OUTCOME] + scene->sent[MESSAGE_INQUIRE], 0);
    return sync_count(scene) - before;
}

Test(lazy_commit, prepare_records_share_the_periodic_sync) {
    struct scene scene;
    scene_open(&scene, DURABILITY_REPLICATED);
    cr_assert_leq(commit_many(&scene), 4);
    test_cluster_close(scene.cluster);
}

Test(lazy_commit, outcomes_share_the_sync_of_the_next_commit) {
    struct scene scene;
    scene_open(&scene, DURABILITY_SYNC);
    /* A node syncs once for its primaries and once for its backups. */
    cr_assert_leq(commit_many(&scene), 2 * COMMIT_COUNT + 4);
    test_cluster_close(scene.cluster);
}

static void commit_awaiting_sync(struct test_cluster_fiber *fiber) {
    struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    const uint32_t row_counts[] = {1, ROW_COUNT}; /* in one shard, and in all */
    for (uint32_t i = 0; i < ARRAY_COUNT(row_counts); i++) {
        const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                            .awaits_sync = true};
        struct txn *txn = txn_open(fiber->cluster, &fiber->waiter, &options);
        txn_begin_statement(txn);
        for (uint32_t row = 0; row < row_counts[i]; row++)
            CHECK(test_cluster_insert(fiber, txn, table, scene->next_id++, 7) == STATUS_OK);
        const uint64_t before = sync_count(scene);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        scene->synced_commit_count += sync_count(scene) > before;
    }
}

Test(lazy_commit, the_batch_of_a_schema_change_is_synced_before_its_commit_returns) {
    struct scene scene;
    scene_open(&scene, DURABILITY_REPLICATED);
    call(&scene, commit_awaiting_sync);
    cr_assert_eq(scene.synced_commit_count, 2);
    cr_assert_eq(scene.lazy_prepare_count, 0);
    test_cluster_close(scene.cluster);
}

static void read_last_rows(struct test_cluster_fiber *fiber) {
    const struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = scene->next_id - ROW_COUNT, value = 0; id < scene->next_id; id++)
        CHECK(test_cluster_get_now(fiber, table, id, &value) == STATUS_OK && value == 7);
}

static void lock_last_rows(struct test_cluster_fiber *fiber) {
    const struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = scene->next_id - ROW_COUNT, value = 0; id < scene->next_id; id++)
        CHECK(test_cluster_lock(fiber, txn, table, id, &value) == STATUS_OK && value == 7);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(lazy_commit, a_request_for_its_rows_waits_for_no_timer_and_makes_the_next_commit_prompt) {
    for (uint32_t i = 0; i < 4; i++) {
        struct scene scene;
        scene_open(&scene, i / 2 == 0 ? DURABILITY_REPLICATED : DURABILITY_SYNC);
        call(&scene, commit_rows);
        test_cluster_run_for(scene.cluster, 100);
        const uint32_t lazy_count = scene.lazy_prepare_count;
        cr_assert(lazy_count > 0 && !is_settled(&scene));
        const uint64_t before_us = scene.cluster->now_us;
        call(&scene, i % 2 == 0 ? read_last_rows : lock_last_rows);
        cr_assert_eq(scene.cluster->now_us, before_us);
        call(&scene, commit_rows);
        cr_assert_eq(scene.lazy_prepare_count, lazy_count);
        test_cluster_close(scene.cluster);
    }
}

Test(lazy_commit, a_lost_expedite_only_delays_the_request) {
    struct scene scene;
    scene_open(&scene, DURABILITY_REPLICATED);
    scene.loses_expedites = true;
    call(&scene, commit_rows);
    const uint64_t before_us = scene.cluster->now_us;
    call(&scene, lock_last_rows);
    cr_assert_gt(scene.sent[MESSAGE_EXPEDITE], 0);
    cr_assert_leq(scene.cluster->now_us, before_us + 11000);
    test_cluster_close(scene.cluster);
}

Test(lazy_commit, a_commit_completes_although_the_reports_of_its_syncs_are_lost) {
    struct scene scene;
    scene_open(&scene, DURABILITY_REPLICATED);
    call(&scene, commit_rows);
    test_cluster_reconnect(scene.cluster, NODE_SQL_FIRST, NODE_STORAGE_FIRST);
    test_cluster_run_for(scene.cluster, 100000);
    cr_assert_gt(scene.sent[MESSAGE_QUERY_OUTCOME], 0);
    cr_assert(is_settled(&scene));
    call(&scene, read_last_rows);
    test_cluster_close(scene.cluster);
}

/* Commits like an insert of child rows, with a shared lock on their parent. */
static void commit_children(struct test_cluster_fiber *fiber) {
    const struct scan_spec how = {.table = test_cluster_table(fiber->cluster, "t"),
                                  .lock_mode = LOCK_SHARED};
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_lock_as(fiber, txn, &how, 0, &value) == STATUS_OK);
    insert_rows(fiber, txn);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void lock_parent_without_waiting(struct test_cluster_fiber *fiber, enum wait_policy policy) {
    const struct scan_spec how = {.table = test_cluster_table(fiber->cluster, "t"),
                                  .lock_mode = LOCK_EXCLUSIVE,
                                  .wait_policy = policy};
    for (uint32_t i = 0; i < COMMIT_COUNT; i++) commit_children(fiber);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_lock_as(fiber, txn, &how, 0, &value) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void lock_parent_both_ways(struct test_cluster_fiber *fiber) {
    lock_parent_without_waiting(fiber, WAIT_NOWAIT);
    lock_parent_without_waiting(fiber, WAIT_SKIP_LOCKED);
}

Test(lazy_commit, nowait_and_skip_locked_do_not_see_the_locks_of_many_acknowledged_commits) {
    struct scene scene;
    scene_open(&scene, DURABILITY_REPLICATED);
    const uint64_t before_us = scene.cluster->now_us;
    call(&scene, lock_parent_both_ways);
    cr_assert_eq(scene.cluster->now_us, before_us);
    test_cluster_close(scene.cluster);
}
