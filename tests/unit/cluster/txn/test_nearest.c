/* test_nearest.c: the snapshots that a SQL daemon keeps for nearest reads (E8). The simulator's
 * world `zones` tests the choice of a backup. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { WRITER = NODE_SQL_FIRST, READER };

static struct test_cluster *test_cluster;
static uint32_t sent[UINT8_MAX]; /* The messages that the reader's daemon has sent, by kind. */
static uint8_t lost_kind;
static uint64_t read_floor;
static int64_t written, seen;

static bool count_and_lose(struct test_cluster *of, const struct message *message) {
    (void)of;
    if (message->header.from_node != READER) return false;
    sent[message->header.kind]++;
    return message->header.kind == lost_kind;
}

static struct txn *begin(struct test_cluster_fiber *fiber) {
    const struct txn_options options = {
        .isolation = ISOLATION_REPEATABLE_READ, .lock_wait_ms = 1000, .read_floor = &read_floor};
    struct txn *txn = txn_open(fiber->cluster, &fiber->waiter, &options);
    txn_begin_statement(txn);
    return txn;
}

static void create(struct test_cluster_fiber *fiber) {
    const char *name = fiber->argument;
    CHECK(test_cluster_create_table(fiber, name, TEST_CLUSTER_PLAIN) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, name), 1, 0) ==
          STATUS_OK);
}

/* The reader's session makes the change if the fiber runs in its daemon. */
static void change(struct test_cluster_fiber *fiber) {
    bool is_own = fiber->cluster->options.node == READER;
    struct txn *txn = is_own ? begin(fiber) : test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, test_cluster_table(fiber->cluster, "t"), 1, ++written) ==
          STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void get(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, fiber->argument);
    struct txn *txn = begin(fiber);
    txn_read_nearest(txn);
    struct buffer range = buffer_of(&fiber->arena);
    pack_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .extent = SCAN_WHOLE_STATEMENT};
    struct scan *scan;
    struct scan_batch batch;
    CHECK(scan_open(txn, &spec, &fiber->arena, &scan) == STATUS_OK);
    CHECK(scan_next(scan, &batch) == STATUS_OK);
    seen = test_cluster_column(fiber, table, batch.rows[0].bytes, 1);
    scan_close(scan);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static int64_t read_nearest(const char *name) {
    test_cluster_call(test_cluster, READER, get, (void *)(uintptr_t)name);
    return seen;
}

static const struct cluster *reader(void) {
    return test_cluster_node(test_cluster, READER)->cluster;
}

static void set_up(void) {
    test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 2});
    test_cluster_call(test_cluster, WRITER, create, "t");
    test_cluster->drops = count_and_lose;
    (void)read_nearest("t");
    test_cluster_run_for(test_cluster, 55000);
}

static void tear_down(void) { test_cluster_close(test_cluster); }

TestSuite(nearest, .init = set_up, .fini = tear_down);

Test(nearest, a_read_needs_neither_a_snapshot_nor_a_leader_check) {
    memset(sent, 0, sizeof sent);
    (void)read_nearest("t");
    cr_assert_gt(sent[MESSAGE_READ], 0);
    cr_assert_eq(sent[MESSAGE_SNAPSHOT], 0);
}

Test(nearest, a_session_sees_its_own_commit_at_once_and_others_after_a_renewal) {
    test_cluster_call(test_cluster, READER, change, NULL);
    cr_assert_eq(read_nearest("t"), written);
    test_cluster_call(test_cluster, WRITER, change, NULL);
    test_cluster_run_for(test_cluster, 25000);
    cr_assert_eq(read_nearest("t"), written);
}

Test(nearest, a_table_that_is_newer_than_the_kept_snapshot_can_be_read) {
    lost_kind = MESSAGE_COVER;
    test_cluster_call(test_cluster, WRITER, create, "u");
    uint64_t missed_count = reader()->nearest.missed_count;
    (void)read_nearest("u");
    cr_assert_eq(reader()->nearest.missed_count, missed_count + 1);
}

Test(nearest, a_kept_snapshot_stays_live_until_it_expires) {
    lost_kind = MESSAGE_SNAPSHOT;
    test_cluster_run_for(test_cluster, 20000);
    test_cluster_call(test_cluster, WRITER, change, NULL);
    test_cluster_run_for(test_cluster, NEAREST_AGE_US_MAX / 2);
    cr_assert_eq(read_nearest("t"), written - 1);
    test_cluster_run_for(test_cluster, NEAREST_AGE_US_MAX / 2);
    cr_assert(list_is_empty(&reader()->snapshots.live));
}

Test(nearest, renewals_end_when_no_session_reads) {
    memset(sent, 0, sizeof sent);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert(sent[MESSAGE_SNAPSHOT] >= 90 && sent[MESSAGE_SNAPSHOT] <= 101);
    test_cluster_run_for(test_cluster, 10000000);
    memset(sent, 0, sizeof sent);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(sent[MESSAGE_SNAPSHOT] + sent[MESSAGE_COVER] + sent[MESSAGE_LIVE], 0);
    cr_assert(list_is_empty(&reader()->snapshots.live));
    cr_assert_eq(read_nearest("t"), written);
}
