/* test_recent_commits.c: which commits a SQL daemon reports as its recent writes. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "tests/unit/cluster/fixture_tables.h"

#define MINUTES(count) ((uint64_t)RECENT_COMMITS_MINUTE_US * (count))

Test(recent_commits, a_commit_counts_for_ten_minutes) {
    struct recent_commits recent = {0};
    for (uint32_t minute = 0; minute < 25; minute++) {
        recent_commits_add(&recent, &(struct waiter){.now_us = MINUTES(minute)});
        cr_assert_eq(recent_commits_count(&recent, MINUTES(minute)), MIN(minute + 1, 10u));
    }
    cr_assert_eq(recent_commits_count(&recent, MINUTES(34) - 1), 1);
    cr_assert_eq(recent_commits_count(&recent, MINUTES(34)), 0);
}

static uint64_t count_of(const struct test_cluster_fiber *fiber) {
    return recent_commits_count(&fiber->cluster->recent_commits, fiber->cluster->now_us);
}

static void commit_each_kind(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(test_cluster_insert_now(fiber, table, 1, 0) == STATUS_OK);
    CHECK(count_of(fiber) == 1);

    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table, 1, 1) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(count_of(fiber) == 2);

    int64_t value;
    txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_lock(fiber, txn, table, 1, &value) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(count_of(fiber) == 2);

    waiter_set_role(&fiber->waiter, WAITER_MAINTENANCE, 0);
    CHECK(test_cluster_insert_now(fiber, table, 2, 0) == STATUS_OK);
    CHECK(count_of(fiber) == 2);
}

Test(recent_commits, neither_reads_nor_maintenance_count) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, commit_each_kind, NULL);
    test_cluster_close(test_cluster);
}
