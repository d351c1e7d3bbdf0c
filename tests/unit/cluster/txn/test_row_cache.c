/* test_row_cache.c: cached rows and deferred writes (X18, X19) beside lost messages, fail-overs,
 * moves of buckets and schema changes.
 *
 * The fixture's table has an index on its only other column, so these tests defer deletes.
 */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "tests/unit/cluster/fixture_moves.h"

#define ROW_COUNT 24

static const struct test_cluster_options replicated = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 2, .sql_nodes = 2};

static const struct table *table_of(struct test_cluster_fiber *fiber) {
    return test_cluster_table(fiber->cluster, "t");
}

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, table_of(fiber), id, 100) == STATUS_OK);
}

static void run(void (*test)(struct test_cluster_fiber *fiber)) {
    struct test_cluster *test_cluster = test_cluster_open(&replicated);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test, NULL);
    cr_assert_eq(test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster->row_cache_bytes, 0);
    test_cluster_close(test_cluster);
}

static uint32_t count_rows(struct test_cluster_fiber *fiber, uint32_t index) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table_of(fiber), index, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    return rows.count;
}

static struct txn *lock_rows(struct test_cluster_fiber *fiber, int64_t count) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 0, value; id < count; id++)
        CHECK(test_cluster_lock(fiber, txn, table_of(fiber), id, &value) == STATUS_OK);
    return txn;
}

/* Deletes locked rows, and checks that none of these statements has needed a reply. */
static void defer_deletes(struct test_cluster_fiber *fiber, struct txn *txn,
                          const struct table *table, int64_t count) {
    const uint64_t deferred_count = fiber->cluster->deferred_write_count;
    const uint64_t read_count = txn_read_count(txn);
    for (int64_t id = 0; id < count; id++)
        CHECK(test_cluster_delete(fiber, txn, table, id) == STATUS_OK);
    CHECK(fiber->cluster->deferred_write_count == deferred_count + (uint64_t)count);
    CHECK(txn_read_count(txn) == read_count);
}

/* ---- lost writes ---- */

/* Loses the deferred write at which the counter in drops_argument reaches 0. */
static bool drops_one_write(struct test_cluster *test_cluster, const struct message *message) {
    int64_t *left = test_cluster->drops_argument;
    return message_can_wait(message) && (*left)-- == 0;
}

static void lose_each_write(struct test_cluster_fiber *fiber) {
    static const int64_t counts[] = {1, ROW_COUNT}; /* A commit in one shard, and in all. */
    int64_t left;
    fiber->test_cluster->drops = drops_one_write;
    fiber->test_cluster->drops_argument = &left;
    for (uint32_t i = 0; i < ARRAY_COUNT(counts); i++) {
        for (int64_t lost = 0; lost < counts[i]; lost++) {
            left = lost;
            struct txn *txn = lock_rows(fiber, counts[i]);
            defer_deletes(fiber, txn, table_of(fiber), counts[i]);
            CHECK(test_cluster_commit(txn) == STATUS_ABORTED);
            CHECK(count_rows(fiber, 0) == ROW_COUNT);
        }
    }
    fiber->test_cluster->drops = NULL;
}

Test(row_cache, a_transaction_that_has_lost_a_deferred_write_cannot_commit) {
    run(lose_each_write);
}

static void lose_write_before_undo(struct test_cluster_fiber *fiber) {
    int64_t left = 0;
    fiber->test_cluster->drops = drops_one_write;
    fiber->test_cluster->drops_argument = &left;
    struct txn *txn = lock_rows(fiber, ROW_COUNT);
    defer_deletes(fiber, txn, table_of(fiber), 1);
    const uint32_t savepoint = txn_savepoint(txn);
    for (int64_t id = 1; id < ROW_COUNT; id++)
        CHECK(test_cluster_delete(fiber, txn, table_of(fiber), id) == STATUS_OK);
    CHECK(txn_rollback_to(txn, savepoint) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_ABORTED);
    fiber->test_cluster->drops = NULL;
}

Test(row_cache, a_rollback_to_a_savepoint_does_not_hide_a_lost_write) {
    run(lose_write_before_undo);
}

/* ---- fail-over ---- */

static void lose_locks(struct test_cluster_fiber *fiber) {
    struct txn *txn = lock_rows(fiber, ROW_COUNT);
    test_moves_sleep(fiber, 3000000);
    enum status status = STATUS_OK;
    for (int64_t id = 0, value; id < ROW_COUNT && status == STATUS_OK; id++)
        status = test_cluster_lock(fiber, txn, table_of(fiber), id, &value);
    CHECK(status == STATUS_ABORTED);
    CHECK(test_cluster_commit(txn) == STATUS_ABORTED);
}

Test(row_cache, a_cached_row_is_not_used_after_its_shard_has_failed_over) {
    struct test_cluster *test_cluster = test_cluster_open(&replicated);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, lose_locks, NULL);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_kill(test_cluster, NODE_STORAGE_FIRST + 1);
    test_cluster_run_fibers(test_cluster, 60000000);
    test_cluster_close(test_cluster);
}

/* ---- moves and schema changes ---- */

static void write_during_move(struct test_cluster_fiber *fiber) {
    const struct bucket_set all = test_moves_every(0, 1);
    struct txn *txn = lock_rows(fiber, ROW_COUNT - 1);
    test_moves_order(fiber, &all, 2);
    test_moves_sleep(fiber, 500000);
    defer_deletes(fiber, txn, table_of(fiber), ROW_COUNT - 1);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    test_moves_await(fiber, &all, 2);
    CHECK(count_rows(fiber, 0) == 1);
}

Test(row_cache, a_move_of_buckets_includes_the_deferred_writes) { run(write_during_move); }

static void add_index(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_add_index(fiber, "t", "again", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void write_during_alter(struct test_cluster_fiber *fiber) {
    struct txn *txn = lock_rows(fiber, ROW_COUNT - 1);
    const struct test_cluster_fiber *alter =
        test_cluster_spawn(fiber->test_cluster, NODE_SQL_FIRST + 1, add_index, NULL);
    test_moves_sleep(fiber, 2000000);
    CHECK(!alter->is_done);
    defer_deletes(fiber, txn, table_of(fiber), ROW_COUNT - 1);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    while (!alter->is_done) test_moves_sleep(fiber, 100000);
    CHECK(count_rows(fiber, 2) == 1);
}

Test(row_cache, a_schema_change_waits_for_a_transaction_that_may_defer_writes) {
    run(write_during_alter);
}

/* ---- the bound ---- */

static void lock_many_keys(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    size_t bytes_max = 0;
    for (int64_t id = ROW_COUNT; id < 6000; id++) {
        CHECK(test_cluster_insert(fiber, txn, table_of(fiber), id, id) == STATUS_OK);
        bytes_max = MAX(bytes_max, fiber->cluster->row_cache_bytes);
    }
    CHECK(bytes_max > 128 * KIB && bytes_max <= 512 * KIB);
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table_of(fiber), 5999, &value) == STATUS_OK);
    CHECK(value == 5999 && txn_read_count(txn) == 0);
    CHECK(test_cluster_lock(fiber, txn, table_of(fiber), 50, &value) == STATUS_OK);
    CHECK(value == 50 && txn_read_count(txn) == 1);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(row_cache, a_long_transaction_keeps_only_its_latest_rows) { run(lock_many_keys); }
