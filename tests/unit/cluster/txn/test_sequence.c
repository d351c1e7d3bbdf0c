/* test_sequence.c: AUTO_INCREMENT counters and table statistics. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cluster/counters.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/statistics.h"
#include "cluster/table.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options twin = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 2};

static void create_plain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static uint64_t draw(struct test_cluster_fiber *fiber, enum sequence_kind kind, uint64_t count) {
    struct sequence_draw draw = {test_cluster_table(fiber->cluster, "t"), kind, count};
    uint64_t first;
    CHECK(cluster_sequence_next(fiber->cluster, &fiber->waiter, &draw, &first) == STATUS_OK);
    return first;
}

static void draw_and_raise(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (uint64_t i = 1; i <= 100; i++) CHECK(draw(fiber, SEQUENCE_AUTO_INCREMENT, 1) == i);
    uint64_t first = draw(fiber, SEQUENCE_AUTO_INCREMENT, 10000);
    CHECK(first == 101); /* The values of a single daemon have no gaps (SEQUENCE-4). */
    CHECK(draw(fiber, SEQUENCE_ROW_ID, 5) == 1);
    CHECK(cluster_sequence_raise(fiber->cluster, &fiber->waiter, table, 50) == STATUS_OK);
    CHECK(draw(fiber, SEQUENCE_AUTO_INCREMENT, 1) >= first + 10000);
    CHECK(cluster_sequence_raise(fiber->cluster, &fiber->waiter, table, 70000) == STATUS_OK);
    CHECK(draw(fiber, SEQUENCE_AUTO_INCREMENT, 1) == 70001);
}

static void draw_above(struct test_cluster_fiber *fiber) {
    CHECK(draw(fiber, SEQUENCE_AUTO_INCREMENT, 1) > 70001);
    CHECK(draw(fiber, SEQUENCE_ROW_ID, 1) > 5);
}

Test(sequence, values_are_consecutive_for_a_daemon_and_never_given_twice) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, draw_and_raise, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, draw_above, NULL);
    /* This makes the system shard fail over. */
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, draw_above, NULL);
    test_cluster_close(test_cluster);
}

static void draw_one(struct test_cluster_fiber *fiber) {
    *(uint64_t *)fiber->argument = draw(fiber, SEQUENCE_AUTO_INCREMENT, 1);
}

static uint64_t draw_at(struct test_cluster *test_cluster, uint16_t node) {
    uint64_t value = 0;
    test_cluster_call(test_cluster, node, draw_one, &value);
    return value;
}

static bool count_draws(struct test_cluster *test_cluster, const struct message *message) {
    *(uint32_t *)test_cluster->drops_argument += message->header.kind == MESSAGE_SEQUENCE;
    return false;
}

Test(sequence, values_rise_across_daemons_and_failovers) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    for (uint16_t i = 1; i <= 100; i++)
        cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST + i % 2), i);
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST);
    uint64_t first = draw_at(test_cluster, NODE_SQL_FIRST);
    cr_assert_gt(first, 100);
    cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST + 1), first + 1);
    test_cluster_close(test_cluster);
}

Test(sequence, allocations_of_one_turn_share_a_request) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    uint32_t request_count = 0;
    uint64_t values[8];
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST), 1);
    test_cluster->drops_argument = &request_count;
    test_cluster->drops = count_draws;
    for (size_t i = 0; i < ARRAY_COUNT(values); i++)
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, draw_one, &values[i]);
    test_cluster_run_fibers(test_cluster, 1000000);
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) cr_expect_eq(values[i], i + 2);
    cr_expect_eq(request_count, 1);
    test_cluster_close(test_cluster);
}

Test(sequence, the_only_daemon_caches_values_until_a_second_one_starts) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    uint32_t request_count = 0;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_kill(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 10000000);
    test_cluster->drops_argument = &request_count;
    test_cluster->drops = count_draws;
    for (uint64_t i = 1; i <= 100; i++) cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST), i);
    cr_expect_lt(request_count, 10);
    test_cluster_start(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 100000);
    uint64_t second = draw_at(test_cluster, NODE_SQL_FIRST + 1);
    cr_assert_gt(second, 100);
    cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST), second + 1);
    test_cluster_close(test_cluster);
}

static bool hide_configuration(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_CONFIGURATION &&
           message->header.to_node == NODE_SQL_FIRST;
}

Test(sequence, a_new_daemon_ends_the_cache_of_one_that_has_not_heard_of_it) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_kill(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 10000000);
    cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST), 1);
    test_cluster->drops = hide_configuration;
    test_cluster_start(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 100000);
    uint64_t second = draw_at(test_cluster, NODE_SQL_FIRST + 1);
    cr_assert_eq(draw_at(test_cluster, NODE_SQL_FIRST), second + 1);
    test_cluster_close(test_cluster);
}

/* Checks the estimated selectivity of the keys less than `below` in an index. */
static void expect_share(struct test_cluster_fiber *fiber, const struct table *table,
                         uint32_t index, int64_t below, double expected) {
    const struct table_statistics *known = cluster_statistics(fiber->cluster, table);
    struct buffer key = buffer_of(&fiber->arena);
    const struct value value = value_of_int(below);
    CHECK(key_of_values(table->index_keys[index], &value, 1, &key) == STATUS_OK);
    const struct key_range range = {SLICE_EMPTY, buffer_slice(&key)};
    double share;
    CHECK(statistics_selectivity(known, index, &range, &share));
    cr_expect(share > expected - 0.1 && share < expected + 0.1, "%f instead of %f", share,
              expected);
}

static void count_rows(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 0; i < 600; i++)
        CHECK(test_cluster_insert(fiber, txn, table, i, i % 10) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(cluster_statistics(fiber->cluster, table) == NULL);
    fiber->waiter.deadline_us = fiber->waiter.now_us + 100000;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    const struct table_statistics *known = cluster_statistics(fiber->cluster, table);
    CHECK(known != NULL && known->rows == 600);
    CHECK(known->distinct[0] >= 500 && known->distinct[1] <= 40);
    expect_share(fiber, table, 0, 300, 0.5);
    expect_share(fiber, table, 0, 60, 0.1);
    expect_share(fiber, table, 0, 5000, 1);
    expect_share(fiber, table, 1, 3, 0.3);
}

Test(sequence, statistics_count_rows_of_all_shards) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, count_rows, NULL);
    test_cluster_close(test_cluster);
}

static void insert_hundred(struct test_cluster_fiber *fiber, int64_t first) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = first; id < first + 100; id++)
        CHECK(test_cluster_insert_now(fiber, table, id, 0) == STATUS_OK);
}

/* Uses the statistics ten times a second, and returns their last number of rows. */
static uint64_t rows_after(struct test_cluster_fiber *fiber, uint32_t seconds) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (uint32_t i = 0; i < 10 * seconds; i++) {
        (void)cluster_statistics(fiber->cluster, table);
        fiber->waiter.deadline_us = fiber->waiter.now_us + 100000;
        CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    }
    fiber->waiter.deadline_us = UINT64_MAX;
    return cluster_statistics(fiber->cluster, table)->rows;
}

/* The refreshes begin after 0, 2, 10 and 12 seconds. */
static void grow_after_steady_size(struct test_cluster_fiber *fiber) {
    insert_hundred(fiber, 0);
    cr_expect_eq(rows_after(fiber, 3), 100);
    insert_hundred(fiber, 100);
    cr_expect_eq(rows_after(fiber, 6), 100);
    cr_expect_eq(rows_after(fiber, 2), 200);
    insert_hundred(fiber, 200);
    cr_expect_eq(rows_after(fiber, 2), 300);
}

Test(sequence, statistics_of_many_shards_are_refreshed_rarely_unless_the_table_grows) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 1, .shards_per_node = 32, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, grow_after_steady_size, NULL);
    test_cluster_close(test_cluster);
}

/* Creates and drops many tables. They alternate between two kinds, so that each refresh of the
 * statistics needs another number of requests than the previous one. */
static void count_again_and_again(struct test_cluster_fiber *fiber) {
    struct ddl_change drop = {
        .kind = DDL_DROP_TABLE, .database = TEST_CLUSTER_DATABASE, .name = SLICE_LITERAL("t")};
    const size_t *out_bytes =
        &test_cluster_node(fiber->test_cluster, NODE_SQL_FIRST)->chunks.out_bytes;
    size_t before = 0;
    for (uint32_t i = 0; i < 300; i++) {
        enum test_cluster_table_kind kind = i % 2 == 0 ? TEST_CLUSTER_PLAIN : TEST_CLUSTER_UNIQUE;
        CHECK(test_cluster_create_table(fiber, "t", kind) == STATUS_OK);
        const struct table *table = test_cluster_table(fiber->cluster, "t");
        CHECK(cluster_statistics_refresh(fiber->cluster, &fiber->waiter, table) == STATUS_OK);
        CHECK(cluster_statistics(fiber->cluster, table) != NULL);
        CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &drop) == STATUS_OK);
        if (i == 100) before = *out_bytes;
    }
    cr_expect_leq(*out_bytes, before + 65536);
}

Test(sequence, statistics_of_dropped_tables_leave_nothing_behind) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, count_again_and_again, NULL);
    test_cluster_close(test_cluster);
}

#define MANY 1200

static bool hold_back_counts(struct test_cluster *test_cluster, const struct message *message) {
    uint32_t *count = test_cluster->drops_argument;
    if (message->header.kind != MESSAGE_STATISTICS) return false;
    ++*count;
    return true;
}

/* Looks up the statistics of all tables without waiting, as information_schema does. */
static void ask_about_all(struct test_cluster_fiber *fiber) {
    char name[16];
    for (uint32_t i = 0; i < MANY; i++) {
        snprintf(name, sizeof name, "t%u", i);
        (void)cluster_statistics(fiber->cluster, test_cluster_table(fiber->cluster, name));
    }
}

static void create_many(struct test_cluster_fiber *fiber) {
    char name[16];
    for (uint32_t i = 0; i < MANY; i++) {
        snprintf(name, sizeof name, "t%u", i);
        CHECK(test_cluster_create_table(fiber, name, TEST_CLUSTER_UNIQUE) == STATUS_OK);
    }
}

Test(sequence, statistics_of_very_many_tables_are_not_asked_for_at_once) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    uint32_t asked_count = 0;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_many, NULL);
    test_cluster->drops_argument = &asked_count;
    test_cluster->drops = hold_back_counts;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, ask_about_all, NULL);
    test_cluster_run_for(test_cluster, 1000);
    cr_expect(asked_count >= 4096 && asked_count < 4200, "%u", asked_count);
    test_cluster_close(test_cluster);
}
