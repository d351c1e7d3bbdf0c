/* test_low_watermark.c: tests which shards a SQL daemon sends its low watermark to. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { SHARD_COUNT = 24, PERIOD_US = 100000 };

struct reports {
    uint32_t count;
    uint64_t shards; /* a bit for each receiver */
    uint16_t node;   /* the last receiver */
    bool are_lost;
};

static struct test_cluster *test_cluster;
static struct reports reports;

static bool note_report(struct test_cluster *cluster, const struct message *message) {
    (void)cluster;
    if (message->header.kind != MESSAGE_LOW_WATERMARK) return false;
    reports.count++;
    reports.shards |= BIT(message->header.shard);
    reports.node = message->header.to_node;
    return reports.are_lost;
}

static void create(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void insert_rows(struct test_cluster_fiber *fiber) {
    for (int64_t id = 1; id <= *(const int *)fiber->argument; id++)
        CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), id, 1) ==
              STATUS_OK);
}

static void setup(void) {
    test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 2, .shards_per_node = SHARD_COUNT / 2, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create, NULL);
    test_cluster_run_for(test_cluster, 10 * PERIOD_US);
    test_cluster->drops = note_report;
}

static void teardown(void) { test_cluster_close(test_cluster); }

TestSuite(low_watermark, .init = setup, .fini = teardown);

/* Returns the reports of the next second. */
static struct reports next_reports(void) {
    reports = (struct reports){.are_lost = reports.are_lost};
    test_cluster_run_for(test_cluster, 10 * PERIOD_US);
    return reports;
}

/* LOW-WATERMARK-2 */
Test(low_watermark, only_a_used_shard_is_told_and_again_if_it_may_have_missed_that) {
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, &(int){1});
    reports.are_lost = true;
    const struct reports first = next_reports();
    cr_assert_eq(first.count, 1);
    cr_assert_eq(next_reports().count, 0);
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, first.node);
    cr_assert_eq(next_reports().shards, first.shards);
    test_cluster_kill(test_cluster, first.node);
    const struct reports after_failover = next_reports();
    cr_assert_eq(after_failover.shards, first.shards);
    cr_assert_neq(after_failover.node, first.node);
}

/* LOW-WATERMARK-3 */
Test(low_watermark, many_shards_are_told_in_turn) {
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, &(int){300});
    reports.count = 0;
    test_cluster_run_for(test_cluster, PERIOD_US);
    cr_assert(reports.count > 0 && reports.count <= 8, "%u reports", reports.count);
    test_cluster_run_for(test_cluster, 10 * PERIOD_US);
    cr_assert_eq(__builtin_popcountll(reports.shards), SHARD_COUNT);
}

static void insert_in_vain(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 1; id <= 3; id++)
        cr_assert_neq(test_cluster_insert_now(fiber, table, id, 1), STATUS_OK);
    cr_assert_eq(fiber->cluster->low_watermark.open_count, 0);
}

/* Each of the inserts is attempted hundreds of times. */
Test(low_watermark, attempts_during_an_outage_leave_no_unfinished_transactions) {
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST);
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST + 1);
    test_cluster_run_for(test_cluster, 10 * PERIOD_US);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_in_vain, NULL);
}
