/* test_reach.c: tests that a request to a silent node ends, and that its cause is named (N5). */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/fault.h"
#include "tests/unit/cluster/fixture.h"

static const struct test_cluster_options single = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};

static bool drops_from(struct test_cluster *test_cluster, const struct message *message) {
    return message->header.from_node == *(uint16_t *)test_cluster->drops_argument;
}

static void ask_silent_node(struct test_cluster_fiber *fiber) {
    struct rpc rpc = {.waiter = &fiber->waiter};
    if (*(uint16_t *)fiber->argument == NODE_META_FIRST)
        rpc_to_controller(fiber->cluster, &rpc, MESSAGE_DICTIONARY_USE);
    else
        rpc_to_shard(fiber->cluster, &rpc, MESSAGE_STATISTICS, SHARD_SYSTEM);
    CHECK(rpc_wait(fiber->cluster, &rpc) == STATUS_UNAVAILABLE);
}

/* The node keeps its connection, and no other replica can replace it. */
static struct test_cluster *open_and_wait_for(uint16_t *silent_node) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    uint64_t begin_us = test_cluster->now_us;
    test_cluster->drops = drops_from;
    test_cluster->drops_argument = silent_node;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, ask_silent_node, silent_node);
    test_cluster_run_fibers(test_cluster, 2 * REQUEST_TIMEOUT_US);
    cr_assert_geq(test_cluster->now_us - begin_us, REQUEST_TIMEOUT_US);
    return test_cluster;
}

Test(reach, a_request_to_a_silent_primary_ends) {
    uint16_t node = NODE_STORAGE_FIRST;
    struct cluster_reason reason;
    struct test_cluster *test_cluster = open_and_wait_for(&node);
    const struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    cr_assert_not(cluster_is_cut_off(cluster, &reason));
    cr_assert_not(cluster_reaches_all_data(cluster, &reason));
    cr_assert_not_null(strstr(reason.text, ", the primary of shard 1, is down"), "%s", reason.text);
    test_cluster_close(test_cluster);
}

Test(reach, a_request_to_a_silent_controller_ends_and_the_data_stays_reachable) {
    uint16_t node = NODE_META_FIRST;
    struct cluster_reason reason;
    struct test_cluster *test_cluster = open_and_wait_for(&node);
    const struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    cr_assert(cluster_reaches_all_data(cluster, &reason), "%s", reason.text);
    test_cluster->drops = NULL;
    test_cluster_reconnect(test_cluster, NODE_META_FIRST, NODE_SQL_FIRST);
    test_cluster_run_for(test_cluster, 2000000);
    cr_assert(cluster_has_controller(cluster));
    test_cluster_close(test_cluster);
}

static void expect_unsent_write(struct test_cluster_fiber *fiber) {
    struct rpc rpc = {.waiter = &fiber->waiter};
    rpc_to_shard(fiber->cluster, &rpc, MESSAGE_WRITE, SHARD_SYSTEM);
    CHECK(rpc.state == RPC_LOST);
}

Test(reach, no_write_is_sent_to_a_primary_that_has_long_waited_for_its_backup) {
    struct cluster_reason reason;
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 1});
    const struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST + 1);
    test_cluster_run_for(test_cluster, REQUEST_TIMEOUT_US + 1000000);
    cr_assert(route_shard_find(&cluster->route, SHARD_SYSTEM)->is_reachable);
    cr_assert(cluster_is_cut_off(cluster, &reason));
    cr_assert_not_null(strstr(reason.text, "a secondary of shard 1"), "%s", reason.text);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_unsent_write, NULL);
    test_cluster_close(test_cluster);
}

static bool drops_sql_and_controller(struct test_cluster *test_cluster,
                                     const struct message *message) {
    (void)test_cluster;
    const uint16_t from = message->header.from_node, to = message->header.to_node;
    return message->header.kind != MESSAGE_PEER && MIN(from, to) == NODE_META_FIRST &&
           node_is_sql(MAX(from, to));
}

static void tell_sql_daemon(struct test_cluster *test_cluster, uint16_t peer,
                            enum peer_state state) {
    const struct message message = {.header = {.kind = MESSAGE_PEER,
                                               .wire_version = WIRE_VERSION,
                                               .from_node = peer,
                                               .to_node = NODE_SQL_FIRST},
                                    .peer = {.node = peer, .peer_state = (uint8_t)state}};
    test_cluster_post(test_cluster, &message);
}

enum controller_fate { CONTROLLER_STOPS, CONTROLLER_DECLARES_DEAD };

/* Cuts the SQL daemon off from all nodes, and then opens its connection to the storage daemon.
 * Returns whether it stops being cut off at any moment of the next second. */
static bool serves_after_isolation(enum controller_fate fate) {
    const bool is_declared_dead = fate == CONTROLLER_DECLARES_DEAD;
    struct cluster_reason reason;
    struct test_cluster *test_cluster = test_cluster_open(&single);
    const struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    test_cluster->drops = drops_sql_and_controller;
    tell_sql_daemon(test_cluster, NODE_STORAGE_FIRST, PEER_CLOSED);
    if (is_declared_dead)
        tell_sql_daemon(test_cluster, NODE_META_FIRST, PEER_CLOSED);
    else
        test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, 2 * REQUEST_TIMEOUT_US);
    cr_assert(cluster_is_cut_off(cluster, &reason));

    tell_sql_daemon(test_cluster, NODE_STORAGE_FIRST, PEER_OPEN);
    bool serves = false;
    for (uint32_t ms = 0; ms < 1000; ms++) {
        test_cluster_run_for(test_cluster, 1000);
        serves |= !cluster_is_cut_off(cluster, &reason);
    }
    cr_assert_eq(cluster->incarnation == 0, is_declared_dead);
    test_cluster_close(test_cluster);
    return serves;
}

Test(reach, a_daemon_that_was_cut_off_serves_only_when_it_knows_that_it_is_alive) {
    cr_assert(serves_after_isolation(CONTROLLER_STOPS));
    cr_assert_not(serves_after_isolation(CONTROLLER_DECLARES_DEAD));
}
