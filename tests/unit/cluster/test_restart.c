/* test_restart.c: crashes and restarts of some or all processes of a cluster. */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/database_quota.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/statistics.h"
#include "cluster/topology.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options twin = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 2};
static const struct test_cluster_options twin_replicated = {.storage_nodes = 2,
                                                            .replicas = 2,
                                                            .shards_per_node = 1,
                                                            .sql_nodes = 2,
                                                            .durability = DURABILITY_REPLICATED};
static const struct test_cluster_options single = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};

static void create_and_fill(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t i = 0; i < 50; i++)
        CHECK(test_cluster_insert_now(fiber, table, i, 100 + i) == STATUS_OK);
}

static void wait_ready(struct test_cluster_fiber *fiber) {
    CHECK(cluster_wait_ready(fiber->cluster, &fiber->waiter, 20000000) == STATUS_OK);
}

static void expect_rows(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table, 1, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == 50);
    for (int64_t i = 0; i < 50; i++) CHECK(rows.ids[i] == i);
}

static void restart_all(const struct test_cluster_options *options) {
    struct test_cluster *test_cluster = test_cluster_open(options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        test_cluster_kill(test_cluster, test_cluster->nodes[i].node);
    test_cluster_run_for(test_cluster, 100000);
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        test_cluster_start(test_cluster, test_cluster->nodes[i].node);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, wait_ready, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_rows, NULL);
    test_cluster_run_for(test_cluster, 5000000); /* Let all replicas get in sync again. */
    if (options->storage_nodes > 1) test_cluster_kill(test_cluster, NODE_STORAGE_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_rows, NULL);
    test_cluster_close(test_cluster);
}

Test(restart, a_single_node_restarts_with_its_rows) { restart_all(&single); }
Test(restart, a_pair_in_sync_mode_restarts_with_its_rows) { restart_all(&twin); }
Test(restart, a_pair_in_replicated_mode_restarts_with_its_rows) { restart_all(&twin_replicated); }

static void lock_a_row(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table, 7, 7000) == STATUS_OK);
    while (waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN) {}
}

static void update_the_row(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table, 7, 107) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(restart, the_locks_of_a_dead_daemon_are_gone_within_a_second) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, lock_a_row, NULL);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_abandon_fibers(test_cluster);
    test_cluster_kill(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, update_the_row, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_rows, NULL);
    test_cluster_close(test_cluster);
}

static void insert_without_meta(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(test_cluster_insert_now(fiber, table, 1000, 5000) == STATUS_OK);
    struct ddl_change change = {.kind = DDL_CREATE_DATABASE, .database = SLICE_LITERAL("other")};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_UNAVAILABLE);
}

Test(restart, without_the_controller_transactions_work_and_schema_changes_fail) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_without_meta, NULL);
    test_cluster_close(test_cluster);
}

static void insert_once(struct test_cluster_fiber *fiber) {
    uint32_t *outcomes = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 2000; id < 2200; id++) {
        enum status status = test_cluster_insert_now(fiber, table, id, id);
        CHECK(status == STATUS_OK || status == STATUS_ABORTED || status == STATUS_UNKNOWN_OUTCOME);
        outcomes[id - 2000] = (uint32_t)status;
    }
}

static void expect_outcomes(struct test_cluster_fiber *fiber) {
    const uint32_t *outcomes = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    int64_t value;
    for (int64_t id = 2000; id < 2200; id++) {
        enum status status = test_cluster_get_now(fiber, table, id, &value);
        if (outcomes[id - 2000] == STATUS_OK) CHECK(status == STATUS_OK);
        if (outcomes[id - 2000] == STATUS_ABORTED) CHECK(status == STATUS_NOT_FOUND);
    }
}

/* Kills the storage daemons after varying numbers of messages while single-row inserts are running.
 */
Test(restart, an_acknowledged_insert_is_there_and_an_aborted_one_is_not) {
    for (uint64_t messages = 50; messages < 1200; messages += 61) {
        struct test_cluster *test_cluster =
            test_cluster_open(messages % 2 == 0 ? &twin : &twin_replicated);
        uint32_t outcomes[200];
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, insert_once, outcomes);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_kill(test_cluster, (uint16_t)(NODE_STORAGE_FIRST + messages % 2));
        test_cluster_run_fibers(test_cluster, 120000000);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_outcomes, outcomes);
        test_cluster_close(test_cluster);
    }
}

static bool is_silenced(struct test_cluster *test_cluster, const struct message *message) {
    uint16_t node = *(const uint16_t *)test_cluster->drops_argument;
    return message->header.from_node == node || message->header.to_node == node;
}

static void insert_without_long_gaps(struct test_cluster_fiber *fiber) {
    uint32_t *outcomes = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 2000; id < 2200; id++) {
        uint64_t since_us = fiber->waiter.now_us;
        outcomes[id - 2000] = (uint32_t)test_cluster_insert_now(fiber, table, id, id);
        CHECK(fiber->waiter.now_us < since_us + 1000000);
    }
}

/* The silent node behaves like a paused process, which neither answers nor disconnects. */
Test(restart, a_silent_node_blocks_requests_for_less_than_a_second) {
    for (uint64_t messages = 50; messages < 800; messages += 61) {
        struct test_cluster *test_cluster =
            test_cluster_open(messages % 2 == 0 ? &twin : &twin_replicated);
        uint16_t silent = (uint16_t)(NODE_STORAGE_FIRST + messages / 61 % 2);
        uint32_t outcomes[200];
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, insert_without_long_gaps, outcomes);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster->drops_argument = &silent;
        test_cluster->drops = is_silenced;
        test_cluster_run_fibers(test_cluster, 120000000);
        test_cluster_run_for(test_cluster, 3000000);
        test_cluster->drops = NULL;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_outcomes, outcomes);
        test_cluster_run_for(test_cluster, 5000000); /* Let the silent node get in sync again. */
        test_cluster_kill(test_cluster, (uint16_t)(2 * NODE_STORAGE_FIRST + 1 - silent));
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_outcomes, outcomes);
        test_cluster_close(test_cluster);
    }
}

/* The state of a message filter that watches a SQL daemon while it is declared dead and then
 * registers again. */
struct naming {
    enum { NAMING_SILENT, NAMING_NAMELESS, NAMING_DONE } stage;
    /* The number of requests that the daemon sent while it was unregistered, and so with the
     * invalid incarnation number 0. */
    uint32_t nameless_count;
};

static bool hold_back_name(struct test_cluster *test_cluster, const struct message *message) {
    struct naming *naming = test_cluster->drops_argument;
    if (message->header.from_node != NODE_SQL_FIRST) return false;
    bool is_write = message->header.kind == MESSAGE_WRITE;
    bool is_query = message->header.kind == MESSAGE_QUERY_OUTCOME;
    if ((is_write && message->write.incarnation == 0) ||
        (is_query && message->query_outcome.incarnation == 0))
        naming->nameless_count++;
    if (naming->stage == NAMING_SILENT) return true;
    return naming->stage == NAMING_NAMELESS && message->header.kind == MESSAGE_REGISTER;
}

static void insert_one(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    int64_t value;
    CHECK(test_cluster_insert_now(fiber, table, 1000, 5000) == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, table, 1000, &value) == STATUS_OK && value == 5000);
}

static void begin_counting(struct test_cluster_fiber *fiber) {
    CHECK(cluster_statistics(fiber->cluster, test_cluster_table(fiber->cluster, "t")) == NULL);
}

static void count_anew(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(cluster_statistics_refresh(fiber->cluster, &fiber->waiter, table) == STATUS_OK);
    const struct table_statistics *known = cluster_statistics(fiber->cluster, table);
    cr_expect(known != NULL && known->rows == 50);
}

Test(restart, a_table_request_is_repeated_after_the_daemon_was_declared_dead) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    struct naming naming = {.stage = NAMING_SILENT};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    test_cluster->drops_argument = &naming;
    test_cluster->drops = hold_back_name;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, begin_counting, NULL);
    test_cluster_run_for(test_cluster, 6000000);
    cr_assert_eq(cluster_incarnation(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster), 0);
    naming.stage = NAMING_DONE;
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_META_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, wait_ready, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, count_anew, NULL);
    test_cluster_close(test_cluster);
}

static void set_quota(struct test_cluster_fiber *fiber) {
    struct buffer options = buffer_of(&fiber->arena);
    buffer_append_le32(&options, 0);
    database_quota_encode((struct database_quota){.stored_bytes_max = MIB}, &options);
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .object = buffer_slice(&options)};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

static void measure_anew(struct test_cluster_fiber *fiber) {
    struct database_use use;
    cr_expect_eq(
        database_quota_measure(fiber->cluster, &fiber->waiter, TEST_CLUSTER_DATABASE, &use),
        STATUS_OK);
}

Test(restart, a_database_is_measured_again_after_the_daemon_was_declared_dead) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    struct naming naming = {.stage = NAMING_SILENT};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_quota, NULL);
    test_cluster->drops_argument = &naming;
    test_cluster->drops = hold_back_name;
    test_cluster_run_for(test_cluster, 6000000);
    cr_assert_eq(cluster_incarnation(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster), 0);
    naming.stage = NAMING_DONE;
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_META_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, wait_ready, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, measure_anew, NULL);
    test_cluster_close(test_cluster);
}

/* A transaction id contains its daemon's registration number (incarnation), which is 0 while the
 * daemon is unregistered. Such an id is not unique, so a delayed QUERY_OUTCOME for it could abort
 * an unrelated transaction. */
Test(restart, a_transaction_begun_between_two_incarnations_waits_for_the_new_one) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    struct naming naming = {.stage = NAMING_SILENT};
    struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_and_fill, NULL);
    test_cluster->drops_argument = &naming;
    test_cluster->drops = hold_back_name;
    test_cluster_run_for(test_cluster, 6000000);
    cr_assert_eq(cluster_incarnation(cluster), 0);
    naming.stage = NAMING_NAMELESS;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, insert_one, NULL);
    test_cluster_run_for(test_cluster, 200000);
    naming.stage = NAMING_DONE;
    /* The reconnect makes the daemon register at once. */
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_META_FIRST);
    test_cluster_run_fibers(test_cluster, 2000000);
    cr_assert_neq(cluster_incarnation(cluster), 0);
    cr_assert_eq(naming.nameless_count, 0);
    test_cluster_close(test_cluster);
}

static bool drop_configurations(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_CONFIGURATION &&
           message->header.to_node == NODE_SQL_FIRST;
}

/* No configuration ends an incarnation that a controller with an old placement has given out. */
Test(restart, a_daemon_gives_up_an_incarnation_that_the_leader_does_not_know) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    const struct test_cluster_node *node = test_cluster_node(test_cluster, NODE_SQL_FIRST);
    uint32_t first = cluster_incarnation(node->cluster);
    test_cluster->drops = drop_configurations;
    struct message other = {.register_node = {.node = node->node, .role = ROLE_SQL, .nonce = 77}};
    other.header = (struct message_header){.wire_version = WIRE_VERSION,
                                           .kind = MESSAGE_REGISTER,
                                           .from_node = node->node,
                                           .to_node = NODE_META_FIRST};
    register_describe_program(&other.register_node, 0);
    test_cluster_post(test_cluster, &other);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, 100000);
    cr_assert_gt(node->incarnation, first);
    cr_assert_eq(cluster_incarnation(node->cluster), node->incarnation);
    test_cluster_close(test_cluster);
}
