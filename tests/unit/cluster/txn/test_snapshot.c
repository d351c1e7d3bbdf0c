/* test_snapshot.c: snapshots, and the reports of live snapshots to the system shard. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "storage/inspect.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options small = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 2, .sql_nodes = 1};

static void read_once(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), 1, 1) ==
          STATUS_OK);
}

struct reports {
    uint32_t count;
    bool are_lost;
};

static bool note_live(struct test_cluster *test_cluster, const struct message *message) {
    struct reports *reports = test_cluster->drops_argument;
    if (message->header.kind != MESSAGE_LIVE) return false;
    reports->count++;
    return reports->are_lost;
}

/* The daemon must resend a lost report of the snapshots that it uses. Otherwise its previous report
 * would hold back garbage collection for as long as the daemon is idle. */
Test(snapshot, a_report_that_is_lost_with_its_connection_is_sent_again) {
    struct test_cluster *test_cluster = test_cluster_open(&small);
    struct reports reports = {.are_lost = true};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster->drops_argument = &reports;
    test_cluster->drops = note_live;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, read_once, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_gt(reports.count, 0);
    reports = (struct reports){0};
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(reports.count, 0); /* The daemon has nothing new to report. */
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_STORAGE_FIRST);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(reports.count, 1);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, read_once, NULL); /* Reads still work. */
    test_cluster_close(test_cluster);
}

Test(snapshot, snapshots_are_still_given_when_request_ids_wrap_around) {
    struct test_cluster *test_cluster = test_cluster_open(&small);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster->rpcs.sequence =
        ((uint64_t)1 << 44) - 20;
    for (uint32_t i = 0; i < 20; i++) {
        test_cluster_call(test_cluster, NODE_SQL_FIRST, read_once, NULL);
        test_cluster_run_for(test_cluster, 100000);
    }
    test_cluster_close(test_cluster);
}

static void run_out_of_statements(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_insert(fiber, txn, table, 2, 2) == STATUS_OK);
    txn->statement = UINT32_MAX - 5;
    for (uint32_t i = 0; i < 10; i++) txn_begin_statement(txn);
    CHECK(test_cluster_commit(txn) == STATUS_ABORTED);
}

Test(snapshot, a_transaction_that_runs_out_of_statement_numbers_is_rolled_back) {
    struct test_cluster *test_cluster = test_cluster_open(&small);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run_out_of_statements, NULL);
    test_cluster_close(test_cluster);
}

static void read_in_vain(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    CHECK(test_cluster_scan(fiber, txn, test_cluster_table(fiber->cluster, "t"), 0, &rows) !=
          STATUS_OK);
    waiter_clear_cancel(&fiber->waiter);
    txn_rollback(txn, &floor);
}

static void change_often(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t i = 0; i < 20; i++) {
        read_once(fiber);
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        CHECK(test_cluster_update(fiber, txn, table, 1, i) == STATUS_OK);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
    }
}

static bool loses_snapshot_reply(struct test_cluster *test_cluster, const struct message *message) {
    return test_cluster != NULL && message->header.kind == MESSAGE_SNAPSHOT_REPLY;
}

/* A snapshot that never reached its SQL daemon must not hold back the garbage collection of old row
 * versions while that daemon is idle (SNAPSHOT-4). */
Test(snapshot, a_snapshot_whose_answer_is_lost_holds_no_old_versions) {
    struct test_cluster_options options = small;
    options.sql_nodes = 2;
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster->drops = loses_snapshot_reply;
    struct test_cluster_fiber *victim =
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, read_in_vain, NULL);
    test_cluster_run_for(test_cluster, 1000);
    waiter_cancel(&victim->waiter, CANCEL_QUERY);
    test_cluster_run_fibers(test_cluster, 1000000);
    test_cluster->drops = NULL;
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_STORAGE_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, change_often, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    struct arena scratch;
    arena_open(&scratch, &test_cluster->chunks.source, 0);
    struct inspect_shard shard;
    for (uint32_t i = 0; inspect_shard_at(
             test_cluster_node(test_cluster, NODE_STORAGE_FIRST)->store, i, &scratch, &shard);
         i++)
        cr_assert_eq(shard.garbage_bytes, 0, "shard %u", shard.shard);
    arena_close(&scratch);
    test_cluster_close(test_cluster);
}

static void hold(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table, 1, &value) == STATUS_OK);
    CHECK(test_cluster_insert(fiber, txn, table, 2, 2) == STATUS_OK);
    fiber->waiter.deadline_us = fiber->waiter.now_us + 500000;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    enum status status = test_cluster_lock(fiber, txn, table, 1, &value);
    CHECK(status == STATUS_ABORTED);
    CHECK(txn_is_over(txn));
    txn_rollback(txn, &floor);
    CHECK(test_cluster_get_now(fiber, table, 2, &value) == STATUS_NOT_FOUND);
}

/* A shard rolls back the transactions of a closed connection, because it cannot know whether the
 * SQL daemon is alive (X10). The daemon must then not assume that it still holds the locks. */
Test(snapshot, a_transaction_whose_connection_was_closed_gets_an_error) {
    struct test_cluster *test_cluster = test_cluster_open(&small);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, hold, NULL);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_STORAGE_FIRST);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_close(test_cluster);
}
