/* test_host_trips.c: the count of a statement's round trips to other hosts.
 *
 * Two storage daemons have two primaries each, and are each other's backups. NEAR is the one with
 * the system shard's primary, and FAR is the other. Each test assigns them to hosts.
 */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { ROW_COUNT = 32 };
enum side { NEAR, FAR };

/* The host numbers of the daemons. */
struct layout {
    uint16_t sql, near, far;
};
static const struct layout one_host = {1, 1, 1}, beside_near = {1, 1, 2}, beside_far = {2, 1, 2},
                           beside_none = {3, 1, 2}, beside_no_backup = {2, 1, 1};

static struct test_cluster *test_cluster;
static uint16_t system_node, written_node, written_shard;
static int64_t keys[2]; /* For each side, a key of its shards that are not the system shard. */
static struct layout layout;
static void (*statement)(struct test_cluster_fiber *fiber, const struct table *table);
static uint32_t counted;

/* Each message takes time, because a shard reports no wait of 0 us. */
static bool watch(struct test_cluster *of, const struct message *message) {
    of->now_us++;
    if (message->header.kind != MESSAGE_WRITE) return false;
    written_node = message->header.to_node;
    written_shard = message->header.shard;
    return false;
}

static void fill(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    system_node = route_shard_find(&fiber->cluster->route, SHARD_SYSTEM)->node;
    for (int64_t id = 1; id <= ROW_COUNT; id++) {
        CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), id, 0) ==
              STATUS_OK);
        if (written_shard != SHARD_SYSTEM) keys[written_node == system_node ? NEAR : FAR] = id;
    }
    CHECK(keys[NEAR] != 0 && keys[FAR] != 0);
}

static void set_up(void) {
    test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 2, .shards_per_node = 2, .sql_nodes = 1});
    test_cluster->drops = watch;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, fill, NULL);
}

static void tear_down(void) { test_cluster_close(test_cluster); }

TestSuite(host_trips, .init = set_up, .fini = tear_down);

/* The controller of the fixture has no host records, so they are added to the daemon's view. */
static void hosts_assign(struct cluster *cluster) {
    struct host_record hosts[] = {{.number = 1}, {.number = 2}, {.number = 3}};
    const uint16_t far_node = system_node == NODE_STORAGE_FIRST ? system_node + 1 : system_node - 1;
    CHECK(host_nodes_add(&hosts[layout.sql - 1].nodes, (struct host_run){NODE_SQL_FIRST, 1}));
    CHECK(host_nodes_add(&hosts[layout.near - 1].nodes, (struct host_run){system_node, 1}));
    CHECK(host_nodes_add(&hosts[layout.far - 1].nodes, (struct host_run){far_node, 1}));
    struct cluster_configuration configuration = *cluster->route.configuration;
    configuration.hosts = hosts;
    configuration.host_count = ARRAY_COUNT(hosts);
    host_trips_on_configuration(&cluster->host_trips, &configuration);
}

/* The statement runs twice, so that the second run shows that a count begins anew. */
static void run(struct test_cluster_fiber *fiber) {
    hosts_assign(fiber->cluster);
    for (int i = 0; i < 2; i++) {
        wait_times_clear(&fiber->waiter.waits);
        statement(fiber, test_cluster_table(fiber->cluster, "t"));
    }
    counted = fiber->waiter.waits.round_trip_count;
}

static uint32_t trips_of(void (*function)(struct test_cluster_fiber *, const struct table *),
                         struct layout where) {
    statement = function;
    layout = where;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run, NULL);
    return counted;
}

static void lock_thrice(struct test_cluster_fiber *fiber, const struct table *table) {
    for (int i = 0; i < 3; i++) {
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        int64_t value;
        uint64_t floor;
        CHECK(test_cluster_lock(fiber, txn, table, keys[FAR], &value) == STATUS_OK);
        txn_rollback(txn, &floor);
    }
}

Test(host_trips, sequential_requests_count_unless_they_stay_on_the_host) {
    cr_expect_eq(trips_of(lock_thrice, beside_near), 3);
    cr_expect_eq(trips_of(lock_thrice, beside_far), 0);
}

static void scan_all(struct test_cluster_fiber *fiber, const struct table *table) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(host_trips, a_snapshot_counts_and_parallel_requests_count_once) {
    cr_expect_eq(trips_of(scan_all, one_host), 0);
    cr_expect_eq(trips_of(scan_all, beside_none), 2);
}

static void draw_id(struct test_cluster_fiber *fiber, const struct table *table) {
    /* No cached range is this long. */
    const struct sequence_draw draw = {.table = table, .kind = SEQUENCE_ROW_ID, .count = 10000};
    uint64_t first;
    CHECK(cluster_sequence_next(fiber->cluster, &fiber->waiter, &draw, &first) == STATUS_OK);
}

Test(host_trips, values_of_a_sequence_count_if_the_system_shard_is_remote) {
    cr_expect_eq(trips_of(draw_id, beside_near), 0);
    cr_expect_eq(trips_of(draw_id, beside_far), 1);
}

/* Inserts the row of one side under autocommit. Its deletion before that is not counted. */
static void insert_again(struct test_cluster_fiber *fiber, const struct table *table, int64_t key) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_delete(fiber, txn, table, key) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    wait_times_clear(&fiber->waiter.waits);
    CHECK(test_cluster_insert_now(fiber, table, key, 0) == STATUS_OK);
}

static void insert_near(struct test_cluster_fiber *fiber, const struct table *table) {
    insert_again(fiber, table, keys[NEAR]);
}

static void insert_far(struct test_cluster_fiber *fiber, const struct table *table) {
    insert_again(fiber, table, keys[FAR]);
}

Test(host_trips, a_commit_counts_its_primary_and_its_backups) {
    cr_expect_eq(trips_of(insert_near, one_host), 0);
    cr_expect_eq(trips_of(insert_near, beside_near), 1);
    cr_expect_eq(trips_of(insert_near, beside_no_backup), 1);
    cr_expect_eq(trips_of(insert_near, beside_none), 2);
}

Test(host_trips, a_commit_counts_its_floor_if_the_system_shard_is_on_another_host) {
    cr_expect_eq(trips_of(insert_far, beside_no_backup), 1);
    cr_expect_eq(trips_of(insert_far, beside_far), 2);
    cr_expect_eq(trips_of(insert_far, beside_none), 3);
}

static void commit_counted(struct test_cluster_fiber *fiber, struct txn *txn) {
    wait_times_clear(&fiber->waiter.waits);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void commit_in_all_shards(struct test_cluster_fiber *fiber, const struct table *table) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_change_all(fiber, txn, table, 1) == STATUS_OK);
    commit_counted(fiber, txn);
}

static void commit_in_one_shard(struct test_cluster_fiber *fiber, const struct table *table) {
    static int64_t value;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table, keys[NEAR], ++value) == STATUS_OK);
    commit_counted(fiber, txn);
}

static void commit_a_lock(struct test_cluster_fiber *fiber, const struct table *table) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table, keys[NEAR], &value) == STATUS_OK);
    commit_counted(fiber, txn);
}

Test(host_trips, an_explicit_commit_counts_the_backups_only_if_it_has_written) {
    cr_expect_eq(trips_of(commit_in_all_shards, beside_none), 2);
    cr_expect_eq(trips_of(commit_in_one_shard, beside_none), 2);
    cr_expect_eq(trips_of(commit_a_lock, beside_none), 1);
}
