/* test_exchange.c: EXCHANGE PARTITION with crashes and with older statements
 * (meta/job/exchange.c). */
#include <criterion/criterion.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "tests/unit/cluster/fixture_tables.h"

/* The initial value of row 1 in the tables `plain` and `parted`. `parted` has one partition. */
enum { OF_PLAIN = 10, OF_PARTED = 20 };

struct trial {
    bool is_copy, is_exchanged;
    enum status status;
};

static void create_tables(struct test_cluster_fiber *fiber) {
    const struct trial *trial = fiber->argument;
    const uint16_t column = 0;
    const struct partition_definition item = {.name = SLICE_LITERAL("p0")};
    const struct partitioning partitioning = {
        .column_count = 1, .columns = &column, .count = 1, .items = &item};
    const struct check_definition check = {.ordinal = 1, .text = SLICE_LITERAL("1")};
    CHECK(test_cluster_create_table(fiber, "plain", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    struct table_definition parted = *test_cluster_table(fiber->cluster, "plain")->definition;
    parted.name = SLICE_LITERAL("parted");
    parted.partitioning = &partitioning;
    parted.checks = &check;
    parted.check_count = trial->is_copy;
    const struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = parted.name,
                                      .definition = &parted};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "plain"), 1,
                                  OF_PLAIN) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "parted"), 1,
                                  OF_PARTED) == STATUS_OK);
}

static struct test_cluster *test_cluster_of(struct trial *trial) {
    static const struct test_cluster_options options = {
        .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_tables, trial);
    trial->status = STATUS_BUSY;
    return test_cluster;
}

/* Runs an EXCHANGE PARTITION up to the point where the controller waits for this daemon to report,
 * with cluster_ddl_copied, that the rows are checked or copied. */
static struct ddl_copying prepare(struct test_cluster_fiber *fiber) {
    const struct trial *trial = fiber->argument;
    struct schema *schema = schema_hold(fiber->cluster);
    struct ddl_copying copying;
    const struct ddl_change change = {
        .kind = DDL_EXCHANGE_PARTITION,
        .database = TEST_CLUSTER_DATABASE,
        .name = SLICE_LITERAL("plain"),
        .partitioned_id = (uint32_t)test_cluster_table(fiber->cluster, "parted")->definition->id,
        .based_on = schema_version(schema),
        .wait_s = fiber->test_cluster->ddl_wait_s,
        .copying = &copying,
        .held = schema};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_BUSY);
    schema = schema_hold(fiber->cluster);
    for (uint32_t i = 0; i < 2; i++) {
        const struct table *copy = schema_table_by_id(schema, copying.copy_id + i);
        CHECK((copy != NULL) == trial->is_copy);
        if (copy != NULL)
            CHECK(test_cluster_insert_now(fiber, copy, 1, i == 0 ? OF_PARTED : OF_PLAIN) ==
                  STATUS_OK);
    }
    schema_release(fiber->cluster, schema);
    return copying;
}

static void exchange(struct test_cluster_fiber *fiber) {
    struct trial *trial = fiber->argument;
    struct ddl_copying copying = prepare(fiber);
    trial->status = cluster_ddl_copied(fiber->cluster, &fiber->waiter, &copying, STATUS_OK);
}

/* Returns the value of row 1, and checks that the table accepts writes and that its unique index
 * matches its rows. */
static int64_t value_in(struct test_cluster_fiber *fiber, const char *name) {
    const struct table *table = test_cluster_table(fiber->cluster, name);
    int64_t value;
    CHECK(test_cluster_get_now(fiber, table, 1, &value) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, table, 2, value) == STATUS_DUPLICATE);
    CHECK(test_cluster_insert_now(fiber, table, 2, OF_PLAIN + OF_PARTED - value) == STATUS_OK);
    return value;
}

static void look(struct test_cluster_fiber *fiber) {
    struct trial *trial = fiber->argument;
    trial->is_exchanged = value_in(fiber, "plain") == OF_PARTED;
    CHECK(value_in(fiber, "parted") == (trial->is_exchanged ? OF_PLAIN : OF_PARTED));
    struct schema *schema = schema_hold(fiber->cluster);
    uint32_t count = 0;
    for (uint64_t id = 1; id < 20; id++) count += schema_table_by_id(schema, id) != NULL;
    CHECK(count == 2); /* No hidden copy of a table is left. */
    schema_release(fiber->cluster, schema);
}

/* Kills `node` after `messages` messages of an exchange. Returns false if the exchange had already
 * finished by then. */
static bool exchange_with_death(struct trial *trial, uint16_t node, uint64_t messages) {
    struct test_cluster *test_cluster = test_cluster_of(trial);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, exchange, trial);
    test_cluster_run_messages(test_cluster, messages);
    bool is_under_way = trial->status == STATUS_BUSY;
    if (node == NODE_SQL_FIRST) test_cluster_abandon_fibers(test_cluster);
    test_cluster_kill(test_cluster, node);
    test_cluster_run_for(test_cluster, node == NODE_SQL_FIRST ? 3000000 : 300000);
    test_cluster_start(test_cluster, node);
    test_cluster_run_fibers(test_cluster, 60000000);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0, "after %d", (int)messages);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, look, trial);
    test_cluster_close(test_cluster);
    return is_under_way;
}

Test(exchange, survives_a_controller_crash) {
    for (int way = 0; way < 2; way++) {
        struct trial trial = {.is_copy = way == 1};
        for (uint64_t at = 1; exchange_with_death(&trial, NODE_META_FIRST, at); at += 3)
            cr_assert(trial.status == STATUS_OK && trial.is_exchanged, "after %d", (int)at);
    }
}

Test(exchange, is_atomic_if_its_daemon_dies) {
    for (int way = 0; way < 2; way++) {
        struct trial trial = {.is_copy = way == 1};
        uint32_t taken_back = 0;
        for (uint64_t at = 1; exchange_with_death(&trial, NODE_SQL_FIRST, at); at += 3)
            taken_back += !trial.is_exchanged;
        cr_assert(taken_back > 0 && trial.is_exchanged);
    }
}

/* Both tables refuse writes while a statement still uses an old definition (EXCHANGE-2). */
static void exchange_beside_a_reader(struct test_cluster_fiber *fiber) {
    struct ddl_copying copying = prepare(fiber);
    struct schema *older = schema_hold(fiber->cluster);
    test_cluster_pin(fiber, "parted", PIN_DEFINITION);
    CHECK(cluster_ddl_copied(fiber->cluster, &fiber->waiter, &copying, STATUS_OK) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "plain"), 3, 3) ==
          STATUS_OLD_SCHEMA);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "parted"), 3, 3) ==
          STATUS_OLD_SCHEMA);
    test_cluster_unpin(fiber);
    schema_release(fiber->cluster, older);
}

Test(exchange, nothing_is_written_while_a_statement_knows_the_old_ids) {
    struct trial trial = {0};
    struct test_cluster *test_cluster = test_cluster_of(&trial);
    test_cluster->ddl_wait_s = 1;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, exchange_beside_a_reader, &trial);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, look, &trial);
    cr_assert(trial.is_exchanged);
    test_cluster_close(test_cluster);
}
