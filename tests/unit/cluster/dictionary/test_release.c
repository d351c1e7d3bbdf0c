/* test_release.c: the history keeps dropped tables, and the controller revives or releases them
 * (meta/dictionary/release.c). */
#include <criterion/criterion.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { ROW_COUNT = 8, NEXT_INDEX_ID = 9, SETTLE_US = 3000000 };

struct dropped {
    const char *name;
    uint32_t version;
    enum status revival;
    uint8_t bytes[1024];
    size_t size;
};

static void table_drop(struct test_cluster_fiber *fiber) {
    struct dropped *dropped = fiber->argument;
    CHECK(test_cluster_create_table(fiber, dropped->name, TEST_CLUSTER_UNIQUE) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, dropped->name);
    for (int64_t id = 1; id <= ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, table, id, id) == STATUS_OK);
    struct buffer bytes = buffer_of(&fiber->arena);
    buffer_append_le32(&bytes, NEXT_INDEX_ID);
    table_encode(table->definition, &bytes);
    CHECK(bytes.size <= sizeof dropped->bytes);
    memcpy(dropped->bytes, bytes.data, dropped->size = bytes.size);
    const struct ddl_change change = {.kind = DDL_DROP_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = slice_of_text(dropped->name)};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    dropped->version = schema_version(schema_current(fiber->cluster));
}

static void table_revive(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    struct dropped *dropped = fiber->argument;
    const struct pack_change part = {DDL_REVIVE_TABLE, dropped->version, TEST_CLUSTER_DATABASE,
                                     slice_of_text(dropped->name),
                                     slice_of(dropped->bytes, dropped->size)};
    const struct ddl_change change = {.kind = DDL_LIST, .parts = &part, .part_count = 1};
    dropped->revival = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
    if (dropped->revival != STATUS_OK) return;
    const struct table *table = test_cluster_table(fiber->cluster, dropped->name);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    rows.count = 0;
    CHECK(test_cluster_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(rows.count == ROW_COUNT && test_cluster_commit(txn) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, table, ROW_COUNT + 1, 1) == STATUS_DUPLICATE);
}

static enum status revive(struct test_cluster *test_cluster, struct dropped *dropped) {
    test_cluster_call(test_cluster, NODE_SQL_FIRST, table_revive, dropped);
    return dropped->revival;
}

static struct test_cluster *cluster_with_drop(struct dropped *dropped) {
    static const struct test_cluster_options options = {
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 2, .sql_nodes = 1};
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, table_drop, dropped);
    test_cluster_run_for(test_cluster, SETTLE_US);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/"), 1);
    return test_cluster;
}

static void controller_restart(struct test_cluster *test_cluster) {
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_start(test_cluster, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, SETTLE_US);
}

static void release_send(struct test_cluster *test_cluster, struct past_release release) {
    drop_on_release(test_cluster_node(test_cluster, NODE_META_FIRST)->controller,
                    &(struct message){.past_release = release});
    test_cluster_run_for(test_cluster, SETTLE_US);
}

Test(release, a_kept_table_returns_once_and_is_not_polled) {
    struct dropped dropped = {.name = "t"};
    struct test_cluster *test_cluster = cluster_with_drop(&dropped);
    controller_restart(test_cluster);
    cr_assert_eq(dictionary_deadline(test_cluster_node(test_cluster, NODE_META_FIRST)->controller),
                 UINT64_MAX);
    dropped.version++;
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_SNAPSHOT_ENDED);
    dropped.version--;
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_OK);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/"), 0);
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_DUPLICATE);
    test_cluster_close(test_cluster);
}

Test(release, the_end_of_the_history_deletes_a_dropped_table) {
    struct dropped dropped = {.name = "t"};
    struct test_cluster *test_cluster = cluster_with_drop(&dropped);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test_cluster_end_history, NULL);
    test_cluster_run_for(test_cluster, SETTLE_US);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/"), 0);
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_SNAPSHOT_ENDED);
    test_cluster_close(test_cluster);
}

static bool is_for_second_shard(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.from_node == NODE_META_FIRST && message->header.shard == 2 &&
           message->header.kind == MESSAGE_SCHEMA;
}

Test(release, a_new_leader_revives_no_table_that_some_shards_have_deleted) {
    struct dropped dropped = {.name = "t"};
    struct test_cluster *test_cluster = cluster_with_drop(&dropped);
    test_cluster->drops = is_for_second_shard;
    release_send(test_cluster, (struct past_release){dropped.version, UINT32_MAX});
    controller_restart(test_cluster);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/"), 1);
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_SNAPSHOT_ENDED);
    test_cluster_close(test_cluster);
}

Test(release, too_many_drops_push_out_the_oldest_but_not_the_newest) {
    struct dropped dropped[] = {{.name = "a"}, {.name = "b"}, {.name = "c"}};
    struct test_cluster *test_cluster = cluster_with_drop(&dropped[0]);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, table_drop, &dropped[1]);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, table_drop, &dropped[2]);
    release_send(test_cluster, (struct past_release){0, 4}); /* Each has a unique index. */
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/"), 2);
    cr_assert_eq(revive(test_cluster, &dropped[0]), STATUS_SNAPSHOT_ENDED);
    release_send(test_cluster, (struct past_release){0, 0});
    cr_assert_eq(revive(test_cluster, &dropped[1]), STATUS_SNAPSHOT_ENDED);
    cr_assert_eq(revive(test_cluster, &dropped[2]), STATUS_OK);
    test_cluster_close(test_cluster);
}

Test(release, a_dropped_table_does_not_keep_buckets_from_a_new_shard) {
    struct dropped dropped = {.name = "t"};
    struct test_cluster *test_cluster = cluster_with_drop(&dropped);
    test_cluster_add_store(test_cluster, NODE_STORAGE_FIRST + 1);
    test_cluster_run_for(test_cluster, 20 * SETTLE_US);
    const struct placement *placement =
        &test_cluster_node(test_cluster, NODE_META_FIRST)->controller->state.placement;
    uint32_t moved_count = 0;
    for (uint32_t i = 0; i < BUCKET_COUNT; i++)
        moved_count += placement->maps[MAP_DEFAULT].shard_of_bucket[i] > 2;
    cr_assert_geq(moved_count, BUCKET_COUNT / 3);
    cr_assert_eq(revive(test_cluster, &dropped), STATUS_SNAPSHOT_ENDED);
    test_cluster_close(test_cluster);
}
