/* test_durable.c: commits in several shards with `replicated` durability (D5). */
#include <criterion/criterion.h>

#include "tests/unit/cluster/fixture_tables.h"

#define ROW_COUNT 16 /* enough rows to reach both shards */

static const struct test_cluster_options two_groups = {.storage_nodes = 4,
                                                       .replicas = 2,
                                                       .shards_per_node = 1,
                                                       .sql_nodes = 1,
                                                       .durability = DURABILITY_REPLICATED};

struct traffic {
    bool hides_syncs; /* The backups' reports of their syncs are lost. */
    uint32_t prepares, queries, completes;
};

static bool watch(struct test_cluster *test_cluster, const struct message *message) {
    struct traffic *traffic = test_cluster->drops_argument;
    traffic->prepares += message->header.kind == MESSAGE_PREPARE;
    traffic->queries += message->header.kind == MESSAGE_QUERY_OUTCOME;
    traffic->completes += message->header.kind == MESSAGE_COMPLETE;
    return traffic->hides_syncs && message->header.kind == MESSAGE_CONFIRM &&
           message->confirm.synced_position == message->confirm.position;
}

static void create(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void insert_many(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_insert(fiber, txn, table, id, id) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void expect_many(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 0, value = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_get_now(fiber, table, id, &value) == STATUS_OK && value == id);
}

static struct test_cluster *open_watched(struct traffic *traffic) {
    struct test_cluster *test_cluster = test_cluster_open(&two_groups);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster->drops = watch;
    test_cluster->drops_argument = traffic;
    return test_cluster;
}

Test(durable, a_commit_is_acknowledged_before_the_sync_and_completed_after_it) {
    struct traffic traffic = {.hides_syncs = true};
    struct test_cluster *test_cluster = open_watched(&traffic);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_many, NULL);
    test_cluster_run_for(test_cluster, 50000);
    cr_assert_geq(traffic.prepares, 2);
    cr_assert_eq(traffic.completes, 0);
    traffic.hides_syncs = false; /* The primaries ask again for the lost reports. */
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_many, NULL);
    cr_assert_geq(traffic.completes, 2);
    test_cluster_close(test_cluster);
}

Test(durable, the_shards_report_their_syncs_unasked) {
    struct traffic traffic = {0};
    struct test_cluster *test_cluster = open_watched(&traffic);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_many, NULL);
    test_cluster_run_for(test_cluster, 50000);
    cr_assert_eq(traffic.queries, 0);
    cr_assert_geq(traffic.prepares, 2);
    cr_assert_eq(traffic.completes, traffic.prepares);
    test_cluster_close(test_cluster);
}
