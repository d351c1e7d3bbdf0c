/* test_temp_table.c: temporary tables.
 *
 * The main test applies the same random transactions to a temporary table and to an ordinary one,
 * and expects the same results and contents.
 */
#include <criterion/criterion.h>

#include "base/random.h"
#include "cluster/counters.h"
#include "cluster/table.h"
#include "cluster/temp_tables.h"
#include "cluster/transaction.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"
#include "tests/unit/sql/spill_memory.h"

static struct spill_memory disk;

static const struct test_cluster_options small = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 2, .sql_nodes = 1};

static void create_unique(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

/* Runs a fiber in a new cluster that has an ordinary table `t`. */
static void run_beside_table(void (*run)(struct test_cluster_fiber *fiber)) {
    struct test_cluster *test_cluster = test_cluster_open(&small);
    spill_memory_open(&disk);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_unique, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run, NULL);
    test_cluster_close(test_cluster);
    cr_assert_eq(disk.open_count, 0);
}

/* ---- comparison with an ordinary table ---- */

struct pair {
    const struct table *tables[2]; /* The ordinary table and the temporary table. */
    struct txn *txn;
    struct random random;
};

static enum status change_one(struct test_cluster_fiber *fiber, struct pair *pair, uint32_t which,
                              const int64_t *chosen) {
    const struct table *table = pair->tables[which];
    switch (chosen[0]) {
    case 0: return test_cluster_delete(fiber, pair->txn, table, chosen[1]);
    case 1:
    case 2: return test_cluster_update(fiber, pair->txn, table, chosen[1], chosen[2]);
    default: return test_cluster_insert(fiber, pair->txn, table, chosen[1], chosen[2]);
    }
}

static void change_both(struct test_cluster_fiber *fiber, struct pair *pair) {
    const int64_t chosen[] = {(int64_t)random_below(&pair->random, 6),
                              (int64_t)random_below(&pair->random, 40),
                              (int64_t)random_below(&pair->random, 60)};
    enum status of_pool = change_one(fiber, pair, 0, chosen);
    enum status own = change_one(fiber, pair, 1, chosen);
    cr_assert_eq(of_pool, own, "%d %d", (int)of_pool, (int)own);
}

static void compare_rows(struct test_cluster_fiber *fiber, struct pair *pair) {
    static struct test_cluster_rows rows[2];
    for (uint32_t index = 0; index < 2; index++) {
        for (uint32_t i = 0; i < 2; i++)
            CHECK(test_cluster_scan(fiber, pair->txn, pair->tables[i], index, &rows[i]) ==
                  STATUS_OK);
        cr_assert_eq(rows[0].count, rows[1].count);
        for (uint32_t i = 0; i < rows[0].count; i++) {
            cr_assert_eq(rows[0].ids[i], rows[1].ids[i]);
            cr_assert_eq(rows[0].values[i], rows[1].values[i]);
        }
    }
}

static void run_transaction(struct test_cluster_fiber *fiber, struct pair *pair) {
    uint32_t count = 1 + (uint32_t)random_below(&pair->random, 12), savepoint = 0;
    uint64_t floor;
    pair->txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (uint32_t i = 0; i < count; i++) {
        if (i == count / 2) savepoint = txn_savepoint(pair->txn);
        change_both(fiber, pair);
    }
    compare_rows(fiber, pair);
    if (random_below(&pair->random, 3) == 0) {
        CHECK(txn_rollback_to(pair->txn, savepoint) == STATUS_OK);
        compare_rows(fiber, pair);
    }
    if (random_below(&pair->random, 3) == 0)
        txn_rollback(pair->txn, &floor);
    else
        CHECK(test_cluster_commit(pair->txn) == STATUS_OK);
    pair->txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    compare_rows(fiber, pair);
    CHECK(test_cluster_commit(pair->txn) == STATUS_OK);
}

static void run_pair(struct test_cluster_fiber *fiber) {
    struct temp_tables *temp_tables =
        temp_tables_open(fiber->cluster, fiber->arena.source, &disk.files);
    struct pair pair = {.tables = {test_cluster_table(fiber->cluster, "t")}};
    pair.tables[1] = temp_table_create(temp_tables, pair.tables[0]->definition, 0);
    random_open(&pair.random, 7);
    for (uint32_t i = 0; i < 150; i++) run_transaction(fiber, &pair);
    temp_tables_close(temp_tables);
}

Test(local, a_temporary_table_behaves_like_an_ordinary_one) { run_beside_table(run_pair); }

/* ---- names and counters ---- */

static void names(struct test_cluster_fiber *fiber) {
    const struct table *pool = test_cluster_table(fiber->cluster, "t");
    struct temp_tables *temp_tables =
        temp_tables_open(fiber->cluster, fiber->arena.source, &disk.files);
    const struct slice u = SLICE_LITERAL("u"), t = SLICE_LITERAL("t");
    uint64_t first;
    cr_assert_null(temp_table_find(temp_tables, TEST_CLUSTER_DATABASE, t));
    const struct table *own = temp_table_create(temp_tables, pool->definition, 0);
    cr_assert_eq(temp_table_find(temp_tables, TEST_CLUSTER_DATABASE, t), own);
    cr_assert_null(temp_table_find(temp_tables, u, t));
    temp_table_rename(temp_tables, own, TEST_CLUSTER_DATABASE, u);
    cr_assert_null(temp_table_find(temp_tables, TEST_CLUSTER_DATABASE, t));
    cr_assert_eq(temp_table_find(temp_tables, TEST_CLUSTER_DATABASE, u), own);
    struct sequence_draw draw = {own, SEQUENCE_AUTO_INCREMENT, 3};
    CHECK(cluster_sequence_next(fiber->cluster, &fiber->waiter, &draw, &first) == STATUS_OK);
    cr_assert_eq(first, 1);
    CHECK(cluster_sequence_raise(fiber->cluster, &fiber->waiter, own, 10) == STATUS_OK);
    CHECK(cluster_sequence_next(fiber->cluster, &fiber->waiter, &draw, &first) == STATUS_OK);
    cr_assert_eq(first, 11);
    temp_table_drop(temp_tables, own);
    cr_assert_null(temp_table_find(temp_tables, TEST_CLUSTER_DATABASE, u));
    temp_tables_close(temp_tables);
}

Test(local, a_temporary_table_has_its_own_name_and_counter) { run_beside_table(names); }

/* ---- spilled tables ---- */

static void fill(struct test_cluster_fiber *fiber) {
    struct temp_tables *temp_tables =
        temp_tables_open(fiber->cluster, fiber->arena.source, &disk.files);
    const struct table *own =
        temp_table_create(temp_tables, test_cluster_table(fiber->cluster, "t")->definition, 0);
    struct row_write writes[1000];
    enum status status = STATUS_OK;
    int64_t id = 0, value;
    disk.bytes_max = 4 * MIB;
    while (status == STATUS_OK) { /* Each batch is a transaction of its own. */
        struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        uint64_t floor;
        for (uint32_t i = 0; i < ARRAY_COUNT(writes); i++, id++)
            writes[i] =
                (struct row_write){.kind = ROW_INSERT, .row = test_cluster_row(fiber, own, id, id)};
        const struct write_spec spec = {
            .table = own, .writes = writes, .count = ARRAY_COUNT(writes), .extent = WRITE_PART};
        txn_begin_statement(txn);
        status = txn_write(txn, &spec, &fiber->arena);
        if (status == STATUS_OK)
            CHECK(txn_commit(txn, &floor) == STATUS_OK);
        else
            txn_rollback(txn, &floor);
        arena_reset(&fiber->arena);
    }
    cr_assert_eq(status, STATUS_FULL);
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    cr_assert_eq(test_cluster_get(fiber, txn, own, id - 1001, &value), STATUS_OK);
    cr_assert_eq(test_cluster_get(fiber, txn, own, id - 1000, &value), STATUS_NOT_FOUND);
    /* Deletes must work in a full table, although their undo records take memory. */
    for (int64_t i = 0; i < 10000; i++)
        cr_assert_eq(test_cluster_delete(fiber, txn, own, i), STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    temp_tables_close(temp_tables);
}

Test(local, a_full_session_gets_an_error_and_keeps_its_rows) { run_beside_table(fill); }

/* Tries a lookup until no read or write of a file is cancelled. */
static enum status get_again(struct test_cluster_fiber *fiber, struct txn *txn,
                             const struct table *table, int64_t id, int64_t *value_out) {
    enum status status;
    do status = test_cluster_get(fiber, txn, table, id, value_out);
    while (status == STATUS_CANCELLED);
    return status;
}

static void interrupt(struct test_cluster_fiber *fiber) {
    enum { ROW_COUNT = 4000 };
    static int64_t committed[ROW_COUNT], now[ROW_COUNT], saved[ROW_COUNT]; /* 0 means no row. */
    struct temp_tables *temp_tables =
        temp_tables_open(fiber->cluster, fiber->arena.source, &disk.files);
    const struct table *own =
        temp_table_create(temp_tables, test_cluster_table(fiber->cluster, "t")->definition, 0);
    struct random random;
    uint64_t floor;
    random_open(&random, 3);
    disk.cancel_period = 17;
    for (int64_t round = 0, value; round < 7; round++) {
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        uint32_t savepoint = 0;
        for (int64_t id = 0; id < ROW_COUNT; id++) {
            now[id] = committed[id];
            CHECK(get_again(fiber, txn, own, id, &value) ==
                  (now[id] ? STATUS_OK : STATUS_NOT_FOUND));
            CHECK(now[id] == 0 || value == now[id]);
        }
        for (int64_t i = 0; i < ROW_COUNT; i++) {
            if (i == ROW_COUNT / 2) savepoint = txn_savepoint(txn);
            if (i == ROW_COUNT / 2) memcpy(saved, now, sizeof now);
            /* A row returns to earlier values, so an entry that was not undone gives DUPLICATE. */
            const int64_t id = (int64_t)random_below(&random, ROW_COUNT);
            value = now[id] != 0 && i % 4 == 0 ? 0 : 1 + id + i % 3 * ROW_COUNT;
            const enum status status = value == 0 ? test_cluster_delete(fiber, txn, own, id)
                                       : now[id] == 0
                                           ? test_cluster_insert(fiber, txn, own, id, value)
                                           : test_cluster_update(fiber, txn, own, id, value);
            CHECK(status == STATUS_OK || status == STATUS_CANCELLED);
            if (status == STATUS_OK) now[id] = value;
        }
        if (round % 3 == 1) CHECK(txn_rollback_to(txn, savepoint) == STATUS_OK);
        if (round % 3 == 2) {
            txn_rollback(txn, &floor);
            continue;
        }
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        memcpy(committed, round % 3 == 1 ? saved : now, sizeof now);
    }
    cr_assert_gt(disk.call_count, 1000 * disk.cancel_period);
    temp_tables_close(temp_tables);
}

Test(local, interrupted_writes_and_rollbacks_lose_no_row) { run_beside_table(interrupt); }
