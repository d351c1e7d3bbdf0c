/* test_named_lock.c: named locks as the sessions of SQL daemons see them (X14). */
#include <criterion/criterion.h>

#include "cluster/named_locks.h"
#include "tests/unit/cluster/fixture.h"

#define NAME SLICE_LITERAL("job")

static const struct test_cluster_options pair = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 2};

static void count_and_release(struct test_cluster_fiber *fiber) {
    struct cluster *cluster = fiber->cluster;
    struct named_lock_owner first, second;
    uint64_t number;
    named_lock_owner_open(&first, 7, &fiber->waiter);
    named_lock_owner_open(&second, 8, &fiber->waiter);
    for (int i = 0; i < 3; i++)
        CHECK(cluster_named_lock_get(cluster, &first, NAME, 0) == STATUS_OK);
    CHECK(cluster_named_lock_get(cluster, &second, NAME, 100) == STATUS_LOCK_TIMEOUT);
    CHECK(cluster_named_lock_release(cluster, &second, NAME) == STATUS_DENIED);
    CHECK(cluster_named_lock_release(cluster, &first, NAME) == STATUS_OK);
    CHECK(cluster_named_lock_holder(cluster, &fiber->waiter, NAME, &number) == STATUS_OK);
    CHECK(number == 7);
    CHECK(cluster_named_lock_release_all(cluster, &first, &number) == STATUS_OK);
    CHECK(number == 2);
    CHECK(cluster_named_lock_release(cluster, &first, NAME) == STATUS_NOT_FOUND);
    CHECK(cluster_named_lock_get(cluster, &second, NAME, 0) == STATUS_OK);
    cluster_named_lock_forget(cluster, &second);
    CHECK(cluster_named_lock_get(cluster, &first, NAME, 0) == STATUS_OK);
    cluster_named_lock_forget(cluster, &first);
}

Test(named_lock, has_one_owner_and_is_counted) {
    struct test_cluster *test_cluster = test_cluster_open(&pair);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, count_and_release, NULL);
    test_cluster_close(test_cluster);
}

/* Holds the lock until its waiter is cancelled. */
static void hold(struct test_cluster_fiber *fiber) {
    struct named_lock_owner *owner = fiber->argument;
    named_lock_owner_open(owner, 7, &fiber->waiter);
    CHECK(cluster_named_lock_get(fiber->cluster, owner, NAME, 0) == STATUS_OK);
    while (waiter_wait(&fiber->waiter, WAIT_CLIENT) == WAIT_WOKEN) {}
    cluster_named_lock_forget(fiber->cluster, owner);
}

static void wait_for_lock(struct test_cluster_fiber *fiber) {
    struct named_lock_owner owner;
    named_lock_owner_open(&owner, 8, &fiber->waiter);
    CHECK(cluster_named_lock_get(fiber->cluster, &owner, NAME, UINT32_MAX) == STATUS_OK);
    cluster_named_lock_forget(fiber->cluster, &owner);
}

struct contest {
    struct test_cluster *test_cluster;
    struct named_lock_owner owner;
    struct test_cluster_fiber *holder, *waiter;
};

static void contest_open(struct contest *contest) {
    contest->test_cluster = test_cluster_open(&pair);
    contest->holder =
        test_cluster_spawn(contest->test_cluster, NODE_SQL_FIRST, hold, &contest->owner);
    test_cluster_run_for(contest->test_cluster, 100000);
    contest->waiter =
        test_cluster_spawn(contest->test_cluster, NODE_SQL_FIRST + 1, wait_for_lock, NULL);
    test_cluster_run_for(contest->test_cluster, 100000);
}

static void reconnect_holder(struct test_cluster *test_cluster) {
    for (uint16_t i = 0; i < pair.storage_nodes; i++)
        test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, (uint16_t)(NODE_STORAGE_FIRST + i));
}

Test(named_lock, is_kept_over_broken_connections_and_failovers) {
    struct contest contest;
    contest_open(&contest);
    reconnect_holder(contest.test_cluster);
    for (uint16_t i = 0; i < pair.storage_nodes; i++) {
        test_cluster_kill(contest.test_cluster, (uint16_t)(NODE_STORAGE_FIRST + i));
        test_cluster_run_for(contest.test_cluster, 1000000);
        test_cluster_start(contest.test_cluster, (uint16_t)(NODE_STORAGE_FIRST + i));
        test_cluster_run_for(contest.test_cluster, 1000000);
    }
    cr_assert(!contest.holder->is_done && !contest.waiter->is_done);
    waiter_cancel(&contest.holder->waiter, CANCEL_CONNECTION);
    test_cluster_run_fibers(contest.test_cluster, 1000000);
    cr_assert(!contest.owner.has_lost);
    test_cluster_close(contest.test_cluster);
}

static bool drops_requests(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_NAMED_LOCK;
}

Test(named_lock, a_lost_release_is_repeated_after_its_session_has_ended) {
    struct contest contest;
    contest_open(&contest);
    contest.test_cluster->drops = drops_requests;
    waiter_cancel(&contest.holder->waiter, CANCEL_CONNECTION);
    test_cluster_run_for(contest.test_cluster, 100000);
    cr_assert(contest.holder->is_done && !contest.waiter->is_done);
    contest.test_cluster->drops = NULL;
    reconnect_holder(contest.test_cluster);
    test_cluster_run_fibers(contest.test_cluster, 1000000);
    test_cluster_close(contest.test_cluster);
}

static bool drops_beats_of_holder(struct test_cluster *test_cluster,
                                  const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_BEAT && message->header.from_node == NODE_SQL_FIRST;
}

Test(named_lock, a_holder_whose_daemon_is_declared_dead_is_cancelled) {
    struct contest contest;
    contest_open(&contest);
    contest.test_cluster->drops = drops_beats_of_holder;
    test_cluster_run_fibers(contest.test_cluster, 10000000);
    cr_assert(contest.owner.has_lost);
    test_cluster_close(contest.test_cluster);
}
