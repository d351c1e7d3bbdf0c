/* test_reroute.c: writes, commits and XA branches under an outdated bucket map (E3a).
 *
 * All buckets begin in shard 2. The daemon under test then gets no further configuration.
 */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/statistics.h"
#include "cluster/write.h"
#include "cluster/xa.h"
#include "tests/unit/cluster/fixture_moves.h"

#define ROW_COUNT 40

static const struct test_cluster_options replicated = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 2, .sql_nodes = 2};

/* Each shard has a storage daemon of its own, and retires when that leaves. */
static const struct test_cluster_options separate = {
    .storage_nodes = 3, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2, .batch_rows = 8};

static const struct table *table_of(struct test_cluster_fiber *fiber) {
    return test_cluster_table(fiber->cluster, "t");
}

static void set_up(struct test_cluster_fiber *fiber) {
    const struct bucket_set all = test_moves_every(0, 1);
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, table_of(fiber), id, 100) == STATUS_OK);
    test_moves_run(fiber, &all, 2);
    test_moves_sleep(fiber, 100000);
    *test_moves_of(fiber) = (struct test_moves){.hides_configuration = true};
}

static void run_in(const struct test_cluster_options *options,
                   void (*test)(struct test_cluster_fiber *fiber)) {
    struct test_cluster *test_cluster = test_cluster_open(options);
    struct test_moves moves = {0};
    test_moves_watch(&moves, test_cluster);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test, NULL);
    cr_assert(moves.refusal_count > 0 || options == &separate);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert(cluster_is_settled(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster));
    test_cluster_close(test_cluster);
}

static void run(void (*test)(struct test_cluster_fiber *fiber)) { run_in(&replicated, test); }

static void move_ids(struct test_cluster_fiber *fiber, int64_t first, int64_t end,
                     uint16_t target) {
    const struct bucket_set buckets = test_moves_buckets_of(fiber, table_of(fiber), first, end);
    test_moves_run(fiber, &buckets, target);
}

static void expect_rows(struct test_cluster_fiber *fiber, uint32_t count, int64_t value) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table_of(fiber), 0, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == count);
    for (uint32_t i = 0; i < count; i++) CHECK(rows.values[i] == value);
}

/* ---- writes ---- */

static void insert_one(struct test_cluster_fiber *fiber) {
    const struct test_moves *moves = test_moves_of(fiber);
    move_ids(fiber, 500, 501, 3);
    const uint64_t since_us = fiber->test_cluster->now_us;
    CHECK(test_cluster_insert_now(fiber, table_of(fiber), 500, 100) == STATUS_OK);
    /* Messages take no time here, so any delay would be a pause or a timeout. */
    CHECK(fiber->test_cluster->now_us - since_us < 1000);
    CHECK(moves->refusal_count == 1 && moves->commit_count + moves->prepare_count == 0);
    expect_rows(fiber, ROW_COUNT + 1, 100);
}

Test(reroute, a_refused_autocommit_write_commits_with_its_next_request) { run(insert_one); }

/* Inserts the ids from 500 to 519 as one autocommit statement, but `repeated` in place of 512. */
static enum status insert_many(struct test_cluster_fiber *fiber, int64_t repeated,
                               uint32_t *failed_out) {
    struct row_write writes[20];
    for (int64_t i = 0; i < 20; i++)
        writes[i] = (struct row_write){
            .row = test_cluster_row(fiber, table_of(fiber), i == 12 ? repeated : 500 + i, 100)};
    const struct write_spec spec = {
        .table = table_of(fiber), .writes = writes, .count = 20, .extent = WRITE_WHOLE_STATEMENT};
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    uint64_t floor;
    txn_begin_statement(txn);
    enum status status = txn_write(txn, &spec, &fiber->arena);
    if (status == STATUS_OK) return test_cluster_commit(txn);
    *failed_out = txn_error(txn)->op;
    txn_rollback(txn, &floor);
    return status;
}

static void insert_in_two_shards(struct test_cluster_fiber *fiber) {
    uint32_t failed = 0;
    move_ids(fiber, 505, 510, 3);
    CHECK(insert_many(fiber, 7, &failed) == STATUS_DUPLICATE && failed == 12);
    expect_rows(fiber, ROW_COUNT, 100);
    move_ids(fiber, 505, 510, 4);
    CHECK(insert_many(fiber, 512, &failed) == STATUS_OK);
    CHECK(test_moves_of(fiber)->prepare_count == 2); /* Shard 3 has only refused. */
    expect_rows(fiber, ROW_COUNT + 20, 100);
}

Test(reroute, a_batch_that_now_spans_shards_is_still_atomic) { run(insert_in_two_shards); }

static void lock_then_write(struct test_cluster_fiber *fiber) {
    const struct test_moves *moves = test_moves_of(fiber);
    int64_t value;
    move_ids(fiber, 1, 2, 3);
    CHECK(test_cluster_get_now(fiber, table_of(fiber), 1, &value) == STATUS_OK);
    move_ids(fiber, 1, 2, 2);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table_of(fiber), 0, 7) == STATUS_OK);
    CHECK(test_cluster_update(fiber, txn, table_of(fiber), 1, 7) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(moves->refusal_count == 2 && moves->commit_count == 1 && moves->prepare_count == 0);
    CHECK(test_cluster_get_now(fiber, table_of(fiber), 1, &value) == STATUS_OK && value == 7);
}

Test(reroute, a_shard_that_has_only_refused_takes_no_part_in_the_commit) { run(lock_then_write); }

static void change_all(struct test_cluster_fiber *fiber) {
    for (uint16_t round = 0; round < 3; round++) {
        struct change_result result;
        move_ids(fiber, 10 * round, 10 * round + 15, round == 1 ? 1 : 3);
        struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        CHECK(test_cluster_change_rows(fiber, txn, table_of(fiber), 1, &result) == STATUS_OK);
        CHECK(result.matched == ROW_COUNT && result.changed == ROW_COUNT);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        expect_rows(fiber, ROW_COUNT, 101 + round);
    }
}

Test(reroute, a_pushed_down_update_changes_each_row_once) { run(change_all); }

/* ---- counting ---- */

static void count_rows(struct test_cluster_fiber *fiber) {
    enum status status = STATUS_BUSY;
    uint64_t count = 0;
    move_ids(fiber, 0, 10, 3);
    /* The first try learns the new owner, and the second its ownership version. */
    for (uint32_t i = 0; i < 3 && status == STATUS_BUSY; i++)
        status = cluster_count_rows(fiber->cluster, &fiber->waiter, table_of(fiber), &count);
    CHECK(status == STATUS_OK && count == ROW_COUNT);
}

Test(reroute, an_exact_count_covers_each_bucket_once) { run(count_rows); }

static void estimate_rows(struct test_cluster_fiber *fiber) {
    const struct bucket_set half = test_moves_every(0, 2);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    /* The snapshot is older than the copy, so the rows stay in both shards until it ends (E4). */
    test_moves_of(fiber)->hides_configuration = false;
    move_ids(fiber, 0, 1, 3);
    CHECK(txn_take_snapshot(txn) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, table_of(fiber), 500, 100) == STATUS_OK);
    test_moves_order(fiber, &half, 3);
    test_moves_sleep(fiber, 500000);
    CHECK(cluster_statistics_refresh(fiber->cluster, &fiber->waiter, table_of(fiber)) == STATUS_OK);
    CHECK(cluster_statistics(fiber->cluster, table_of(fiber))->rows == ROW_COUNT + 1);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(reroute, the_statistics_of_a_small_table_count_moving_rows_once) {
    run_in(&separate, estimate_rows);
}

/* ---- XA ---- */

static void prepare_branch(struct test_cluster_fiber *fiber) {
    const struct slice name = SLICE_LITERAL("branch");
    struct cluster *other = test_cluster_node(fiber->test_cluster, NODE_SQL_FIRST + 1)->cluster;
    struct bucket_set bucket = {0};
    struct prepared_branches list;
    uint64_t floor;
    bucket_set_add(&bucket, key_bucket(name));
    test_moves_run(fiber, &bucket, 3);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(txn_enter_branch(txn, name) == STATUS_OK);
    CHECK(test_cluster_insert(fiber, txn, table_of(fiber), 500, 100) == STATUS_OK);
    CHECK(txn_prepare(txn, SLICE_LITERAL("root"), &floor) == STATUS_OK);
    /* The name keeps its bucket in place, so it still collides with a second branch. */
    test_moves_order(fiber, &bucket, 4);
    test_moves_sleep(fiber, 1000000);
    txn = txn_open(other, &fiber->waiter, &(struct txn_options){.kind = TXN_EXPLICIT});
    CHECK(txn_enter_branch(txn, name) == STATUS_LOCK_NOWAIT);
    txn_rollback(txn, &floor);
    CHECK(cluster_branches(other, &fiber->waiter, name, &fiber->arena, &list) == STATUS_OK);
    CHECK(list.count == 1 && list.items[0].shard == 3);
    CHECK(cluster_branch_decide(other, &fiber->waiter, list.items, BRANCH_COMMIT) == STATUS_OK);
    test_moves_await(fiber, &bucket, 4);
    expect_rows(fiber, ROW_COUNT + 1, 100);
}

Test(reroute, the_name_of_an_xa_branch_follows_its_bucket) { run(prepare_branch); }

/* ---- shards that retire ---- */

static void scan_across_retirement(struct test_cluster_fiber *fiber) {
    struct buffer range = buffer_of(&fiber->arena);
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table_of(fiber),
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .order = SCAN_INDEX_ORDER};
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct scan *scan;
    struct scan_batch batch;
    int64_t next_id = 0;
    test_moves_of(fiber)->hides_configuration = false;
    txn_begin_statement(txn);
    CHECK(scan_open(txn, &spec, &fiber->arena, &scan) == STATUS_OK);
    while (scan_next(scan, &batch) == STATUS_OK) {
        if (next_id == 0) test_moves_retire(fiber, 2);
        for (uint32_t i = 0; i < batch.count; i++, next_id++)
            CHECK(test_cluster_column(fiber, spec.table, batch.rows[i].bytes, 0) == next_id);
    }
    scan_close(scan);
    CHECK(next_id == ROW_COUNT && test_cluster_commit(txn) == STATUS_OK);
}

Test(reroute, a_scan_outlasts_its_shard) { run_in(&separate, scan_across_retirement); }

static bool drop_requests_to_shard_2(struct test_cluster *test_cluster,
                                     const struct message *message) {
    const uint8_t kind = message->header.kind;
    (void)test_cluster;
    return message->header.shard == 2 && (kind == MESSAGE_WRITE || kind == MESSAGE_READ);
}

static void write_in_autocommit(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_insert_now(fiber, table_of(fiber), 500, 100) == STATUS_OK);
}

static void write_in_transaction(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table_of(fiber), 1, 100) == STATUS_OK);
    CHECK(test_cluster_insert(fiber, txn, table_of(fiber), 501, 100) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void retire_under_requests(struct test_cluster_fiber *fiber) {
    struct test_cluster *test_cluster = fiber->test_cluster;
    test_cluster->drops = drop_requests_to_shard_2;
    const struct test_cluster_fiber *writers[] = {
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_in_autocommit, NULL),
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_in_transaction, NULL)};
    test_moves_sleep(fiber, 1000);
    CHECK(!writers[0]->is_done && !writers[1]->is_done);
    test_moves_retire(fiber, 2);
    test_moves_sleep(fiber, 100000);
    CHECK(writers[0]->is_done && writers[1]->is_done);
    expect_rows(fiber, ROW_COUNT + 2, 100);
}

Test(reroute, requests_that_are_lost_with_a_retired_shard_abort_nothing) {
    run_in(&separate, retire_under_requests);
}
