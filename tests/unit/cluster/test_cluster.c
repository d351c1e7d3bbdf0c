/* test_cluster.c: basic operations on a cluster with one storage daemon, as in embedded mode. */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options single = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};

static void create_plain(struct test_cluster_fiber *fiber) {
    enum status status = test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN);
    CHECK(status == STATUS_OK);
}

Test(cluster, a_pool_of_one_becomes_ready) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    cr_assert(cluster_is_ready(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster));
    test_cluster_close(test_cluster);
}

Test(cluster, a_created_table_exists) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    const struct table *table =
        test_cluster_table(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster, "t");
    cr_assert_eq(table->definition->column_count, 2);
    test_cluster_close(test_cluster);
}

static void insert_and_get(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    int64_t value = 0;
    CHECK(test_cluster_insert_now(fiber, table, 1, 10) == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, table, 1, &value) == STATUS_OK);
    CHECK(value == 10);
    CHECK(test_cluster_get_now(fiber, table, 2, &value) == STATUS_NOT_FOUND);
    CHECK(test_cluster_insert_now(fiber, table, 1, 11) == STATUS_DUPLICATE);
}

Test(cluster, an_inserted_row_is_read) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_and_get, NULL);
    test_cluster_close(test_cluster);
}

static void explicit_transaction(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value = 0;
    CHECK(test_cluster_insert(fiber, txn, table, 1, 10) == STATUS_OK);
    CHECK(test_cluster_get(fiber, txn, table, 1, &value) == STATUS_OK);
    CHECK(value == 10);
    CHECK(test_cluster_insert(fiber, txn, table, 1, 20) == STATUS_DUPLICATE);
    CHECK(test_cluster_insert(fiber, txn, table, 2, 20) == STATUS_OK);
    CHECK(test_cluster_update(fiber, txn, table, 2, 21) == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, table, 1, &value) == STATUS_NOT_FOUND);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, table, 2, &value) == STATUS_OK);
    CHECK(value == 21);
    txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_delete(fiber, txn, table, 2) == STATUS_OK);
    uint64_t floor;
    txn_rollback(txn, &floor);
    CHECK(test_cluster_get_now(fiber, table, 2, &value) == STATUS_OK);
}

Test(cluster, a_transaction_sees_its_rows_and_others_do_not_until_it_commits) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, explicit_transaction, NULL);
    test_cluster_close(test_cluster);
}

static void scan_in_order(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 0; i < 2000; i++)
        CHECK(test_cluster_insert(fiber, txn, table, i, 2000 - i) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    static struct test_cluster_rows rows;
    for (uint32_t index = 0; index < 2; index++) {
        txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        CHECK(test_cluster_scan(fiber, txn, table, index, &rows) == STATUS_OK);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        CHECK(rows.count == 2000);
        for (uint32_t i = 0; i < 2000; i++)
            CHECK((index == 0 ? rows.ids[i] : rows.values[i]) == (int64_t)(i + index));
    }
}

Test(cluster, a_long_scan_gives_every_row_once_in_index_order) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, scan_in_order, NULL);
    test_cluster_close(test_cluster);
}
