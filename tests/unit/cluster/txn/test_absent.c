/* test_absent.c: locking reads prevent phantoms (X12).
 *
 * Two clients on different SQL daemons search four shards for the same value, and each inserts it
 * if it finds no row. The second client starts after each number of messages in turn, so that it
 * meets every stage of the first client's statements.
 */
#include <criterion/criterion.h>

#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { MOMENTS = 70, HOLD_US = 3000 };

static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 2, .sql_nodes = 2};

struct looker {
    uint32_t row_limit;
    int64_t id, value;
    bool is_found;
    enum status inserted;
};

static enum status look(struct test_cluster_fiber *fiber, struct txn *txn, struct looker *looker) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    const struct value value = {.kind = VALUE_INT, .i = looker->value};
    bool is_unique = table->definition->indexes[1].kind == INDEX_UNIQUE;
    struct buffer key = buffer_of(&fiber->arena), positions = buffer_of(&fiber->arena);
    CHECK(key_of_values(table->index_keys[1], &value, 1, &key) == STATUS_OK);
    struct pack_range range = {RANGE_UPPER_PREFIX, buffer_slice(&key), buffer_slice(&key)};
    if (is_unique)
        scan_add_point(&positions, range.lower);
    else
        scan_add_range(&positions, &range);
    const struct scan_spec spec = {.table = table,
                                   .index = 1,
                                   .position_kind = is_unique ? POSITION_POINTS : POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .lock_mode = LOCK_EXCLUSIVE,
                                   .locks_ranges = 1,
                                   .row_limit = looker->row_limit};
    struct scan *scan;
    struct scan_batch batch;
    txn_begin_statement(txn);
    enum status status = scan_open(txn, &spec, &fiber->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    looker->is_found = status == STATUS_OK;
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static void look_and_insert(struct test_cluster_fiber *fiber) {
    struct looker *looker = fiber->argument;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    enum status status = look(fiber, txn, looker);
    if (status == STATUS_OK && !looker->is_found) {
        fiber->waiter.deadline_us = fiber->waiter.now_us + HOLD_US;
        CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
        fiber->waiter.deadline_us = UINT64_MAX;
        status = test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "t"),
                                     looker->id, looker->value);
    }
    looker->inserted = status;
    if (status != STATUS_OK || looker->is_found)
        txn_rollback(txn, &floor);
    else
        CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void create_plain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}
static void create_unique(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

static void count_values(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    uint32_t *counts = fiber->argument;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, test_cluster_table(fiber->cluster, "t"), 0, &rows) ==
          STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    for (uint32_t i = 0; i < rows.count; i++) counts[rows.values[i]]++;
}

/* Runs two clients that each insert a row if they find none. It repeats that for every delay
 * between their starts, and returns the number of deadlocks. */
static uint32_t meet(void (*create)(struct test_cluster_fiber *fiber), uint32_t row_limit) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    uint32_t counts[MOMENTS] = {0}, deadlocks = 0;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create, NULL);
    for (uint32_t i = 0; i < MOMENTS; i++) {
        struct looker one = {row_limit, 2 * i, i, false, STATUS_OK};
        struct looker two = {row_limit, 2 * i + 1, i, false, STATUS_OK};
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, look_and_insert, &one);
        test_cluster_run_messages(test_cluster, i);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, look_and_insert, &two);
        test_cluster_run_fibers(test_cluster, 10000000);
        const enum status both[] = {one.inserted, two.inserted};
        for (uint32_t j = 0; j < 2; j++) {
            cr_assert(both[j] == STATUS_OK || both[j] == STATUS_DEADLOCK, "%u: %d", i, both[j]);
            deadlocks += both[j] == STATUS_DEADLOCK;
        }
    }
    test_cluster_call(test_cluster, NODE_SQL_FIRST, count_values, counts);
    for (uint32_t i = 0; i < MOMENTS; i++) cr_assert_eq(counts[i], 1, "%u: %u rows", i, counts[i]);
    test_cluster_close(test_cluster);
    return deadlocks;
}

Test(absent, only_one_of_two_transactions_inserts_a_missing_row) {
    cr_assert_gt(meet(create_plain, 0), 0);
}

Test(absent, only_one_inserts_a_missing_row_after_reads_with_a_limit) {
    cr_assert_gt(meet(create_plain, 1), 0);
}

/* Neither client gets a duplicate key error. If both found no row, they deadlock, as with InnoDB's
 * gap locks. */
Test(absent, a_key_of_a_unique_index_is_locked_without_a_row) {
    cr_assert_gt(meet(create_unique, 0), 0);
}

static void insert_job(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(test_cluster_insert_now(fiber, table, 0, 5) == STATUS_OK);
}

/* Acts as the worker of a job queue. It locks the first job, and then inserts more jobs after it in
 * all shards. */
static void work(struct test_cluster_fiber *fiber) {
    struct looker *looker = fiber->argument;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(look(fiber, txn, looker) == STATUS_OK);
    fiber->waiter.deadline_us = fiber->waiter.now_us + HOLD_US;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    for (int64_t i = 1; i <= 20 && looker->inserted == STATUS_OK; i++)
        looker->inserted = test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "t"),
                                               looker->id + i, looker->value);
    CHECK(looker->inserted != STATUS_OK || test_cluster_commit(txn) == STATUS_OK);
}

/* While the second worker waits for the first job's row, it must hold no lock on the keys after
 * that row. Such a lock would block the first worker's inserts (SCAN-7). */
Test(absent, a_waiter_for_the_first_queue_row_does_not_block_inserts) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    struct looker one = {1, 100, 5, false, STATUS_OK}, two = {1, 200, 5, false, STATUS_OK};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_job, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, work, &one);
    test_cluster_run_for(test_cluster, HOLD_US / 2);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, work, &two);
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert(one.is_found && two.is_found);
    cr_assert(one.inserted == STATUS_OK && two.inserted == STATUS_OK, "%d, %d", one.inserted,
              two.inserted);
    test_cluster_close(test_cluster);
}
