/* test_index_check.c: CHECK TABLE notices an index table that differs from its rows (K3). */
#include <criterion/criterion.h>

#include "cluster/dictionary/schema.h"
#include "cluster/read.h"
#include "cluster/transaction.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options options = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 3, .sql_nodes = 1};

static bool is_damaged(struct test_cluster_fiber *fiber, const struct table *table) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    bool has_damage;
    txn_begin_statement(txn);
    CHECK(txn_check_index_table(txn, table, 1, &fiber->arena, &has_damage) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    return has_damage;
}

/* Inserts or deletes the entry for the row (id, value), and leaves the table's rows alone. */
static void write_entry(struct test_cluster_fiber *fiber, const struct table *table,
                        enum row_write_kind kind, int64_t id, int64_t value) {
    struct entry_table entries;
    entry_table_open(&entries, table, 1);
    const struct table *index_table = &entries.schema_table.table;
    const struct slice entry = test_cluster_row(fiber, index_table, value, id);
    const struct row_write write = {.kind = kind, .row = entry, .old_row = entry};
    const struct write_spec spec = {.table = index_table, .writes = &write, .count = 1};
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    txn_begin_statement(txn);
    CHECK(txn_write(txn, &spec, &fiber->arena) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void damage_and_repair(struct test_cluster_fiber *fiber) {
    const enum test_cluster_table_kind *kind = fiber->argument;
    CHECK(test_cluster_create_table(fiber, "t", *kind) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(!is_damaged(fiber, table));
    for (int64_t id = 0; id < 20; id++)
        CHECK(test_cluster_insert_now(fiber, table, id, 100 + id) == STATUS_OK);
    CHECK(!is_damaged(fiber, table));
    write_entry(fiber, table, ROW_DELETE, 7, 107);
    CHECK(is_damaged(fiber, table));
    write_entry(fiber, table, ROW_INSERT, 8, 107); /* The count is right, but not the row. */
    CHECK(is_damaged(fiber, table));
    write_entry(fiber, table, ROW_DELETE, 8, 107);
    write_entry(fiber, table, ROW_INSERT, 7, 107);
    CHECK(!is_damaged(fiber, table));
}

Test(index_check, a_missing_or_wrong_entry_is_found) {
    enum test_cluster_table_kind kinds[] = {TEST_CLUSTER_UNIQUE, TEST_CLUSTER_GLOBAL};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        struct test_cluster *test_cluster = test_cluster_open(&options);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, damage_and_repair, &kinds[i]);
        test_cluster_close(test_cluster);
    }
}
