/* test_backfill.c: the time limit of a backfill's steps. test_ddl.c has whole index builds. */
#include <criterion/criterion.h>

#include "tests/unit/cluster/fixture_tables.h"

static void create_filled(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t i = 0; i < 10; i++)
        CHECK(test_cluster_insert_now(fiber, table, i, 1000 + i) == STATUS_OK);
}

static void add_unique(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = test_cluster_add_index(fiber, "t", "u_value", TEST_CLUSTER_UNIQUE);
}

/* Holds back the first read of a backfill, until the test refuses it. */
static bool keep_read(struct test_cluster *test_cluster, const struct message *message) {
    if (message->header.kind != MESSAGE_READ || message->read.snapshot == 0) return false;
    *(struct message_header *)test_cluster->drops_argument = message->header;
    test_cluster->drops = NULL;
    return true;
}

Test(backfill, a_long_pass_that_loses_its_snapshot_has_not_waited_for_a_lock) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1});
    struct message_header read = {0};
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_filled, NULL);
    test_cluster->ddl_wait_s = 1;
    test_cluster->drops = keep_read;
    test_cluster->drops_argument = &read;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    test_cluster_run_for(test_cluster, 1500000);
    cr_assert_eq(status, STATUS_BUSY, "%s", status_name(status));
    struct message refusal = {.header = read, .rows = {.status = STATUS_SNAPSHOT_ENDED}};
    refusal.header.kind = MESSAGE_ROWS;
    refusal.header.from_node = read.to_node;
    refusal.header.to_node = read.from_node;
    refusal.header.from_incarnation = read.to_incarnation;
    refusal.header.to_incarnation = read.from_incarnation;
    test_cluster_post(test_cluster, &refusal);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_close(test_cluster);
}
