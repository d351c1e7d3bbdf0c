/* test_number_limits.c: the overflow of statement numbers, request numbers and request ids.
 *
 * Each test sets a counter close to its limit, because counting up to it would take hours.
 */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "tests/unit/cluster/fixture_tables.h"

#define NUMBERS_LEFT 20

static void create_table(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void run_with_table(void (*run)(struct test_cluster_fiber *fiber)) {
    const struct test_cluster_options one_shard = {
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};
    struct test_cluster *test_cluster = test_cluster_open(&one_shard);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_table, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run, NULL);
    test_cluster_close(test_cluster);
}

/* Returns a transaction that has inserted row 0. */
static struct txn *begin_with_row(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "t"), 0, 1) ==
          STATUS_OK);
    return txn;
}

/* Checks that the transaction was rolled back, and has left neither row 0 nor its lock. */
static void expect_rolled_back(struct test_cluster_fiber *fiber, struct txn *txn) {
    CHECK(txn_is_over(txn));
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), 0, 2) ==
          STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_ABORTED);
}

static void use_up_statement_numbers(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = begin_with_row(fiber);
    txn->statement = UINT32_MAX - NUMBERS_LEFT;
    enum status status = STATUS_OK;
    int64_t id = 1;
    for (; id <= NUMBERS_LEFT && status == STATUS_OK; id++)
        status = test_cluster_insert(fiber, txn, table, id, 1);
    CHECK(status == STATUS_ABORTED && id > NUMBERS_LEFT / 2);
    expect_rolled_back(fiber, txn);
}

Test(number_limits, a_transaction_without_statement_numbers_is_rolled_back) {
    run_with_table(use_up_statement_numbers);
}

/* The test skips the request count ahead only in the SQL daemon, so the shard would refuse the
 * request anyway. It therefore checks that the request is not even sent. */
static void write_without_request_number(struct test_cluster_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    struct txn_shard *entry = &txn->shards[0];
    entry->request_count = UINT32_MAX;
    CHECK(txn_shard_touch(txn, entry->shard, &entry) == STATUS_ABORTED);
    expect_rolled_back(fiber, txn);
}

static void undo_without_request_number(struct test_cluster_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    txn->shards[0].request_count = UINT32_MAX;
    CHECK(txn_fail_statement(txn) == STATUS_ABORTED);
    expect_rolled_back(fiber, txn);
}

static void unlock_without_request_number(struct test_cluster_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    txn->shards[0].request_count = UINT32_MAX;
    txn_unlock_rows(txn, txn->shards[0].shard, 0, SLICE_EMPTY);
    expect_rolled_back(fiber, txn);
}

Test(number_limits, a_transaction_without_request_numbers_is_rolled_back) {
    run_with_table(write_without_request_number);
    run_with_table(undo_without_request_number);
    run_with_table(unlock_without_request_number);
}

/* Checks that request ids skip 0 when they wrap, because 0 means that no reply is wanted. */
static void wrap_request_ids(struct test_cluster_fiber *fiber) {
    struct cluster *cluster = fiber->cluster;
    struct rpc rpc = {.waiter = &fiber->waiter};
    cluster->rpcs.sequence = UINT64_MAX;
    struct message *message = rpc_to_shard(cluster, &rpc, MESSAGE_ROLL_BACK, SHARD_SYSTEM);
    message->roll_back = (struct roll_back){cluster_incarnation(cluster), 1, 1, 1};
    CHECK(rpc.id >= cluster->rpcs.slot_count); /* The id is nonzero whichever slot it uses. */
    CHECK(rpc_wait(cluster, &rpc) == STATUS_OK);
    CHECK(test_cluster_commit(begin_with_row(fiber)) == STATUS_OK);
}

Test(number_limits, request_ids_wrap_around_and_skip_zero) { run_with_table(wrap_request_ids); }
