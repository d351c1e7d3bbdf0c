/* test_follower_read.c: leader checks by the SQL daemon (T10), and reads from backups (T11). */
#include <criterion/criterion.h>

#include "storage/inspect.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { ROWS = 12, STORES = 3 };

static struct test_cluster *test_cluster;
static uint32_t sent[UINT8_MAX]; /* The number of messages sent, indexed by their kind. */
static uint8_t lost_kind;
static int64_t value; /* The value that all rows currently have. */

static bool count_and_lose(struct test_cluster *of, const struct message *message) {
    (void)of;
    sent[message->header.kind]++;
    return message->header.kind == lost_kind;
}

static void fill(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    for (int64_t id = 0; id < ROWS; id++)
        CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), id, 0) ==
              STATUS_OK);
}

static void set_up(void) {
    test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = STORES, .replicas = STORES, .shards_per_node = 1, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, fill, NULL);
    test_cluster_run_for(test_cluster, 2000000);
    test_cluster->drops = count_and_lose;
}

static void tear_down(void) { test_cluster_close(test_cluster); }

TestSuite(lease, .init = set_up, .fini = tear_down);
TestSuite(spread, .init = set_up, .fini = tear_down);

static void read_each(struct test_cluster_fiber *fiber) {
    for (int64_t id = 0, read; id < ROWS; id++) {
        CHECK(test_cluster_get_now(fiber, test_cluster_table(fiber->cluster, "t"), id, &read) ==
              STATUS_OK);
        CHECK(read == value);
    }
}

/* Commits a change in all shards and reads it back at once, with and without a snapshot. */
static void change_and_read(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_change_all(fiber, txn, table, 1) == STATUS_OK &&
          test_cluster_commit(txn) == STATUS_OK);
    if (++value % 2 == 0) read_each(fiber);
    txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_scan(fiber, txn, table, 1, &rows) == STATUS_OK &&
          test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == ROWS && rows.values[0] == value && rows.values[ROWS - 1] == value);
}

static uint64_t backup_reads(void) {
    uint64_t count = 0;
    for (uint16_t node = NODE_STORAGE_FIRST; node < NODE_STORAGE_FIRST + STORES; node++) {
        struct inspect_store store;
        inspect_store(test_cluster_node(test_cluster, node)->store, &store);
        count += store.backup_reads;
    }
    return count;
}

/* Runs the workload for about 300 ms with these simulated loads on the first storage daemon and on
 * the others. Returns the number of reads that backups served. */
static uint64_t work_with_busy(uint8_t first_percent, uint8_t other_percent) {
    uint64_t before = backup_reads();
    for (uint16_t i = 0; i < STORES; i++)
        test_cluster_node(test_cluster, NODE_STORAGE_FIRST + i)->busy_percent =
            i ? other_percent : first_percent;
    for (int i = 0; i < 30; i++) {
        test_cluster_call(test_cluster, NODE_SQL_FIRST, change_and_read, NULL);
        test_cluster_run_for(test_cluster, 10000);
    }
    return backup_reads() - before;
}

Test(lease, one_leader_check_serves_all_reads_of_a_moment) {
    test_cluster_run_for(test_cluster, 2000000);
    memset(sent, 0, sizeof sent);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, read_each, NULL);
    cr_assert_eq(sent[MESSAGE_READ], ROWS);
    const uint64_t append_count = sent[MESSAGE_APPEND];
    cr_assert(append_count > 0 && append_count <= STORES * (STORES - 1), "%lu", append_count);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, read_each, NULL);
    cr_assert_eq(sent[MESSAGE_APPEND], append_count);
}

Test(spread, backups_read_while_their_primary_alone_is_hot) {
    cr_assert_eq(work_with_busy(50, 0), 0);
    cr_assert_eq(work_with_busy(100, 100), 0);
    cr_assert_gt(work_with_busy(100, 20), 15);
    work_with_busy(50, 50);
    cr_assert_eq(work_with_busy(50, 50), 0);
}

Test(spread, the_primary_answers_if_a_backup_has_no_read_index) {
    lost_kind = MESSAGE_READ_INDEX_REPLY;
    cr_assert_eq(work_with_busy(100, 20), 0);
    cr_assert(sent[MESSAGE_READ_INDEX] > 0 && sent[MESSAGE_READ_INDEX] <= 6,
              "the daemon backs off after each refusal");
}
