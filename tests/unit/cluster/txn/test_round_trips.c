/* test_round_trips.c: the round trips and messages that the rules X18, X19, X23 and X24 save.
 *
 * Each test counts the messages that read, write or prepare rows in all shards of the cluster. A
 * request that follows a reply begins a new round trip. test_lazy_commit.c covers the second phase.
 */
#include <criterion/criterion.h>

#include "cluster/transaction.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

#define SHARD_COUNT 4
#define ROW_COUNT   32 /* enough rows to reach all shards */

struct cost {
    uint32_t round_trips, requests, replies;
};

struct scene {
    enum txn_kind kind;
    struct write_upsert *upsert;
    struct cost cost;
    bool awaits_reply;
};

static bool watch(struct test_cluster *test_cluster, const struct message *message) {
    struct scene *scene = test_cluster->drops_argument;
    const uint8_t kind = message->header.kind;
    if (kind == MESSAGE_READ || kind == MESSAGE_WRITE || kind == MESSAGE_PREPARE) {
        scene->cost.round_trips += !scene->awaits_reply;
        scene->cost.requests++;
        scene->awaits_reply = true;
    } else if (kind == MESSAGE_ROWS || kind == MESSAGE_WRITTEN || kind == MESSAGE_PREPARED) {
        scene->cost.replies++;
        scene->awaits_reply = false;
    }
    return false;
}

static void write_batch(struct test_cluster_fiber *fiber, int64_t first_id) {
    const struct scene *scene = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct row_write writes[ROW_COUNT];
    for (int64_t i = 0; i < ROW_COUNT; i++)
        writes[i] = (struct row_write){.kind = ROW_INSERT,
                                       .row = test_cluster_row(fiber, table, first_id + i, 2)};
    const struct write_spec spec = {.table = table,
                                    .writes = writes,
                                    .count = ROW_COUNT,
                                    .extent = WRITE_WHOLE_STATEMENT,
                                    .upsert = scene->upsert};
    struct txn *txn = test_cluster_begin(fiber, scene->kind);
    txn_begin_statement(txn);
    if (spec.upsert != NULL) CHECK(txn_may_upsert(txn, &spec, &fiber->arena));
    CHECK(txn_write(txn, &spec, &fiber->arena) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void write_old_keys(struct test_cluster_fiber *fiber) { write_batch(fiber, 0); }
static void write_new_keys(struct test_cluster_fiber *fiber) { write_batch(fiber, ROW_COUNT); }

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, table, id, 1) == STATUS_OK);
}

static void expect_cost(void (*run)(struct test_cluster_fiber *fiber), struct scene scene,
                        struct cost expected) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 2, .replicas = 2, .shards_per_node = SHARD_COUNT / 2, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster->drops = watch;
    test_cluster->drops_argument = &scene;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run, &scene);
    test_cluster_close(test_cluster);
    cr_expect_eq(scene.cost.round_trips, expected.round_trips, "%u trips", scene.cost.round_trips);
    cr_expect_eq(scene.cost.requests, expected.requests, "%u requests", scene.cost.requests);
    cr_expect_eq(scene.cost.replies, expected.replies, "%u replies", scene.cost.replies);
}

static void lock_each_row(struct test_cluster_fiber *fiber, struct txn *txn) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 0, value; id < ROW_COUNT; id++)
        CHECK(test_cluster_lock(fiber, txn, table, id, &value) == STATUS_OK);
}

static void lock_twice(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    lock_each_row(fiber, txn);
    lock_each_row(fiber, txn);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(round_trips, a_locked_row_is_read_once) { /* X18 */
    expect_cost(lock_twice, (struct scene){0}, (struct cost){ROW_COUNT, ROW_COUNT, ROW_COUNT});
}

static void lock_and_delete(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    lock_each_row(fiber, txn);
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_delete(fiber, txn, table, id) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(round_trips, writes_to_locked_rows_share_the_round_trip_of_the_commit) { /* X19 */
    expect_cost(lock_and_delete, (struct scene){0},
                (struct cost){ROW_COUNT + 1, 2 * ROW_COUNT + SHARD_COUNT, ROW_COUNT + SHARD_COUNT});
}

static const struct cost one_round = {1, SHARD_COUNT, SHARD_COUNT};
static const struct cost two_rounds = {2, 2 * SHARD_COUNT, 2 * SHARD_COUNT};

Test(round_trips, an_autocommit_batch_prepares_with_its_writes) { /* X24 */
    expect_cost(write_new_keys, (struct scene){.kind = TXN_AUTOCOMMIT}, one_round);
    expect_cost(write_new_keys, (struct scene){.kind = TXN_EXPLICIT}, two_rounds);
}

Test(round_trips, an_upsert_costs_as_much_as_an_insert_unless_it_counts_rows) { /* X23 */
    struct write_upsert upsert = {.mode = UPSERT_WHOLE_ROW};
    const struct scene scene = {.kind = TXN_AUTOCOMMIT, .upsert = &upsert};
    expect_cost(write_old_keys, scene, one_round);
    upsert = (struct write_upsert){.mode = UPSERT_WHOLE_ROW, .needs_counts = true};
    expect_cost(write_old_keys, scene, two_rounds);
    cr_assert_eq(upsert.changed, ROW_COUNT);
}
