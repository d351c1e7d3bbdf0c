/* test_new_shard.c: schema changes while a new shard gets its tables
 * (meta/dictionary/shard_load.c). */
#include <criterion/criterion.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "storage/inspect.h"
#include "tests/unit/cluster/fixture_tables.h"
#include "wire/admin_command.h"

enum { OLD_STORE = NODE_STORAGE_FIRST, NEW_STORE, ROW_COUNT = 8, TABLE_ID_END = 40 };

static const char *const names[] = {"a", "plain", "b", "dropped", "indexed", "c", "d"};

static void command(struct test_cluster *test_cluster, enum admin_command kind) {
    const struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                               .wire_version = WIRE_VERSION,
                                               .from_node = NODE_SQL_FIRST,
                                               .to_node = NODE_META_FIRST},
                                    .admin = {.command = (uint8_t)kind}};
    test_cluster_post(test_cluster, &message);
}

static void rows_insert(struct test_cluster_fiber *fiber, const char *name) {
    for (int64_t id = 1; id <= ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, name), id, id) ==
              STATUS_OK);
}

static void tables_create(struct test_cluster_fiber *fiber) {
    const uint16_t column = 0;
    const struct partition_definition item = {.name = SLICE_LITERAL("p0")};
    const struct partitioning partitioning = {
        .column_count = 1, .columns = &column, .count = 1, .items = &item};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        CHECK(test_cluster_create_table(fiber, names[i], TEST_CLUSTER_PLAIN) == STATUS_OK);
    struct table_definition parted = *test_cluster_table(fiber->cluster, "plain")->definition;
    parted.name = SLICE_LITERAL("parted");
    parted.partitioning = &partitioning;
    const struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = parted.name,
                                      .definition = &parted};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    rows_insert(fiber, "plain");
    rows_insert(fiber, "parted");
    rows_insert(fiber, "indexed");
}

static void index_add(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_add_index(fiber, "indexed", "more", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

static void table_drop_and_create(struct test_cluster_fiber *fiber) {
    const struct ddl_change change = {.kind = DDL_DROP_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("dropped")};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    CHECK(test_cluster_create_table(fiber, "created", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

static void partition_exchange(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    struct ddl_copying copying;
    const struct ddl_change change = {
        .kind = DDL_EXCHANGE_PARTITION,
        .database = TEST_CLUSTER_DATABASE,
        .name = SLICE_LITERAL("plain"),
        .partitioned_id = (uint32_t)test_cluster_table(fiber->cluster, "parted")->definition->id,
        .based_on = schema_version(schema),
        .copying = &copying,
        .held = schema};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_BUSY);
    CHECK(cluster_ddl_copied(fiber->cluster, &fiber->waiter, &copying, STATUS_OK) == STATUS_OK);
}

static void rows_check(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    static const char *const filled[] = {"plain", "parted", "indexed"};
    for (size_t i = 0; i < ARRAY_COUNT(filled); i++) {
        const struct table *table = test_cluster_table(fiber->cluster, filled[i]);
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        rows.count = 0;
        CHECK(test_cluster_scan(fiber, txn, table, table->definition->index_count - 1u, &rows) ==
              STATUS_OK);
        CHECK(rows.count == ROW_COUNT && test_cluster_commit(txn) == STATUS_OK);
    }
}

struct trial {
    void (*change)(struct test_cluster_fiber *fiber);
    /* The change begins this many messages before the shard appears, or after it if negative. */
    int32_t lead;
    bool restarts_controller;
};

static void trial_run(const struct trial *trial) {
    static const struct test_cluster_options options = {
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, tables_create, NULL);
    command(test_cluster, ADMIN_PAUSE_REBALANCING);
    test_cluster_add_store(test_cluster, NEW_STORE);
    test_cluster_run_for(test_cluster, 2500000);
    if (trial->lead >= 0) test_cluster_spawn(test_cluster, NODE_SQL_FIRST, trial->change, NULL);
    test_cluster_run_messages(test_cluster, (uint64_t)MAX(trial->lead, 0));
    command(test_cluster, ADMIN_RESUME_REBALANCING);
    test_cluster_run_messages(test_cluster, (uint64_t)MAX(-trial->lead, 0));
    if (trial->lead < 0) test_cluster_spawn(test_cluster, NODE_SQL_FIRST, trial->change, NULL);
    if (trial->restarts_controller) {
        test_cluster_run_messages(test_cluster, 24);
        test_cluster_kill(test_cluster, NODE_META_FIRST);
        test_cluster_start(test_cluster, NODE_META_FIRST);
    }
    test_cluster_run_fibers(test_cluster, 20000000);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert(controller_is_balanced(test_cluster_node(test_cluster, NODE_META_FIRST)->controller));
    for (uint32_t id = 1; id < TABLE_ID_END; id++) {
        const struct store *old = test_cluster_node(test_cluster, OLD_STORE)->store;
        const struct store *new = test_cluster_node(test_cluster, NEW_STORE)->store;
        if ((inspect_fragment_of(old, 1, id) == NULL) != (inspect_fragment_of(new, 2, id) == NULL))
            cr_assert_fail("only one shard has table %u, with the lead %d", id, trial->lead);
    }
    test_cluster_call(test_cluster, NODE_SQL_FIRST, rows_check, NULL);
    test_cluster_close(test_cluster);
}

static void trials_run(void (*change)(struct test_cluster_fiber *fiber), int32_t lead_max) {
    for (int32_t lead = -24; lead <= lead_max; lead += 3)
        trial_run(&(struct trial){change, lead, .restarts_controller = lead % 4 == 0});
}

Test(new_shard, gets_an_index_that_is_being_added) { trials_run(index_add, 60); }

Test(new_shard, gets_a_new_table_and_no_dropped_one) { trials_run(table_drop_and_create, 12); }

Test(new_shard, gets_both_sides_of_an_exchanged_partition) { trials_run(partition_exchange, 45); }
