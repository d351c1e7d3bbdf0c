/* test_ddl.c: online schema changes, with concurrent writers, crashes and lost replies. */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "meta/core/context.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

static void create_plain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static void create_again(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_DUPLICATE);
}

static bool has_table(struct test_cluster *test_cluster, uint16_t node, const char *name) {
    struct cluster *cluster = test_cluster_node(test_cluster, node)->cluster;
    struct schema *schema = schema_hold(cluster);
    bool is_there = schema_table(schema, TEST_CLUSTER_DATABASE, slice_of_text(name)) != NULL;
    schema_release(cluster, schema);
    return is_there;
}

Test(ddl, a_table_is_known_everywhere_when_its_create_returns) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    cr_assert(has_table(test_cluster, NODE_SQL_FIRST, "t"));
    cr_assert(has_table(test_cluster, NODE_SQL_FIRST + 1, "t"));
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, create_again, NULL);
    test_cluster_close(test_cluster);
}

static void create_in_vain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "u", TEST_CLUSTER_PLAIN) == STATUS_FULL);
}

static void add_index_in_vain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_add_index(fiber, "t", "more", TEST_CLUSTER_PLAIN) == STATUS_FULL);
}

Test(ddl, running_out_of_table_or_index_ids_is_an_error) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    struct meta_dictionary *dictionary = &test_cluster->nodes[0].controller->state.dictionary;
    uint64_t cursor = 0;
    struct meta_table *table = map_next(&dictionary->tables, &cursor, NULL);
    table->next_index_id = UINT16_MAX + 1;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, add_index_in_vain, NULL);
    dictionary->next_table_id = UINT32_MAX - 1;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_in_vain, NULL);
    test_cluster_close(test_cluster);
}

static enum status put_object(struct test_cluster_fiber *fiber, size_t size) {
    struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                .database = TEST_CLUSTER_DATABASE,
                                .name = SLICE_LITERAL("view/v"),
                                .object = slice_of(arena_alloc_zeroed(&fiber->arena, size), size)};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

static void put_objects(struct test_cluster_fiber *fiber) {
    CHECK(put_object(fiber, DEFINITION_BYTES_MAX) == STATUS_OK);
    CHECK(put_object(fiber, DEFINITION_BYTES_MAX + 1) == STATUS_TOO_LARGE);
}

static void drop_with_object(struct test_cluster_fiber *fiber) {
    struct slice bytes;
    const struct ddl_change change = {.kind = DDL_DROP_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("t"),
                                      .object = SLICE_LITERAL("view/v")};
    CHECK(put_object(fiber, 1) == STATUS_OK);
    uint32_t before = schema_version(schema_current(fiber->cluster));
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    const struct schema *after = schema_current(fiber->cluster);
    CHECK(schema_version(after) == before + 1);
    CHECK(!schema_object(after, TEST_CLUSTER_DATABASE, change.object, &bytes));
}

Test(ddl, a_table_and_its_object_are_dropped_in_one_change) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, drop_with_object, NULL);
    cr_assert_not(has_table(test_cluster, NODE_SQL_FIRST, "t"));
    test_cluster_close(test_cluster);
}

Test(ddl, a_change_larger_than_a_message_is_refused) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, put_objects, NULL);
    test_cluster_close(test_cluster);
}

static enum status ddl_simple(struct test_cluster_fiber *fiber, enum ddl_kind kind,
                              const char *name, const char *new_name) {
    struct slice old = slice_of_text(name);
    struct ddl_rename rename = {TEST_CLUSTER_DATABASE, old, TEST_CLUSTER_DATABASE,
                                slice_of_text(new_name)};
    struct ddl_change change = {.kind = kind,
                                .database = TEST_CLUSTER_DATABASE,
                                .name = old,
                                .renames = &rename,
                                .rename_count = kind == DDL_RENAME_TABLE};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

static void rename_truncate_drop(struct test_cluster_fiber *fiber) {
    int64_t value;
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), 1, 10) ==
          STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_RENAME_TABLE, "t", "u") == STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_RENAME_TABLE, "t", "u") == STATUS_DUPLICATE);
    CHECK(ddl_simple(fiber, DDL_RENAME_TABLE, "t", "v") == STATUS_NOT_FOUND);
    CHECK(test_cluster_get_now(fiber, test_cluster_table(fiber->cluster, "u"), 1, &value) ==
          STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_TRUNCATE_TABLE, "u", "") == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, test_cluster_table(fiber->cluster, "u"), 1, &value) ==
          STATUS_NOT_FOUND);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "u"), 1, 11) ==
          STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_DROP_TABLE, "u", "") == STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_DROP_TABLE, "u", "") == STATUS_NOT_FOUND);
    CHECK(ddl_simple(fiber, DDL_DROP_DATABASE, "", "") == STATUS_OK);
}

static uint32_t version_of(struct cluster *cluster) {
    struct schema *schema = schema_hold(cluster);
    uint32_t version = schema_version(schema);
    schema_release(cluster, schema);
    return version;
}

static void swap_names(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "u", TEST_CLUSTER_PLAIN) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "u"), 1, 7) ==
          STATUS_OK);
    struct slice t = SLICE_LITERAL("t"), u = SLICE_LITERAL("u"), x = SLICE_LITERAL("x");
    struct ddl_rename renames[] = {{TEST_CLUSTER_DATABASE, t, TEST_CLUSTER_DATABASE, x},
                                   {TEST_CLUSTER_DATABASE, u, TEST_CLUSTER_DATABASE, t},
                                   {TEST_CLUSTER_DATABASE, x, TEST_CLUSTER_DATABASE, u},
                                   {TEST_CLUSTER_DATABASE, x, TEST_CLUSTER_DATABASE, x}};
    uint32_t version = version_of(fiber->cluster), refused = 0;
    struct ddl_change change = {
        .kind = DDL_RENAME_TABLE, .renames = renames, .rename_count = 4, .refused_out = &refused};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_NOT_FOUND);
    cr_assert_eq(refused, 4);
    cr_assert_eq(version_of(fiber->cluster), version);
    change.rename_count = 3;
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    cr_assert_eq(version_of(fiber->cluster), version + 1);
}

static void expect_swapped(struct test_cluster_fiber *fiber) {
    int64_t value;
    CHECK(test_cluster_get_now(fiber, test_cluster_table(fiber->cluster, "t"), 1, &value) ==
          STATUS_OK);
    cr_assert_eq(value, 7);
    CHECK(test_cluster_get_now(fiber, test_cluster_table(fiber->cluster, "u"), 1, &value) ==
          STATUS_NOT_FOUND);
}

Test(ddl, tables_are_renamed_all_at_once) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, swap_names, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_swapped, NULL);
    cr_assert(!has_table(test_cluster, NODE_SQL_FIRST, "x"));
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    /* The new controller reads the dictionary from the system shard. */
    test_cluster_start(test_cluster, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, 3000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_swapped, NULL);
    test_cluster_close(test_cluster);
}

/* Applies a change of this kind to the dictionary object `x`. */
static enum status change_object(struct test_cluster_fiber *fiber, enum ddl_kind kind,
                                 uint32_t based_on) {
    struct ddl_change change = {.kind = kind,
                                .based_on = based_on,
                                .database = TEST_CLUSTER_DATABASE,
                                .name = SLICE_LITERAL("x"),
                                .object = SLICE_LITERAL("old")};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

/* Renames the table t to u. If `object` is not empty, the object x is renamed to y with it. */
static enum status rename_with_object(struct test_cluster_fiber *fiber, struct slice object,
                                      uint32_t based_on) {
    struct ddl_rename rename = {TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"), TEST_CLUSTER_DATABASE,
                                SLICE_LITERAL("u")};
    struct ddl_moved moved = {
        .name = SLICE_LITERAL("x"), .new_name = SLICE_LITERAL("y"), .object = object};
    struct ddl_change change = {.kind = DDL_RENAME_TABLE,
                                .based_on = based_on,
                                .renames = &rename,
                                .moved = &moved,
                                .rename_count = 1};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

static void change_outdated(struct test_cluster_fiber *fiber) {
    struct cluster *cluster = fiber->cluster;
    uint32_t empty = version_of(cluster);
    CHECK(change_object(fiber, DDL_ADD_OBJECT, empty) == STATUS_OK);
    uint32_t first = version_of(cluster);
    CHECK(change_object(fiber, DDL_ADD_OBJECT, first) == STATUS_OLD_SCHEMA);
    CHECK(rename_with_object(fiber, SLICE_EMPTY, empty) == STATUS_OLD_SCHEMA);
    CHECK(change_object(fiber, DDL_PUT_OBJECT, first) == STATUS_OK);
    CHECK(change_object(fiber, DDL_PUT_OBJECT, first) == STATUS_OLD_SCHEMA);
    CHECK(change_object(fiber, DDL_DROP_OBJECT, first) == STATUS_OLD_SCHEMA);
    CHECK(rename_with_object(fiber, SLICE_LITERAL("new"), first) == STATUS_OLD_SCHEMA);
    CHECK(rename_with_object(fiber, SLICE_LITERAL("new"), version_of(cluster)) == STATUS_OK);
    CHECK(change_object(fiber, DDL_DROP_OBJECT, version_of(cluster)) == STATUS_OLD_SCHEMA);
    CHECK(change_object(fiber, DDL_DROP_OBJECT, 0) == STATUS_NOT_FOUND);
    struct schema *schema = schema_hold(cluster);
    struct slice bytes;
    cr_assert(schema_object(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("y"), &bytes));
    cr_assert(slice_equal(bytes, SLICE_LITERAL("new")));
    schema_release(cluster, schema);
}

Test(ddl, a_change_based_on_a_stale_object_overwrites_nothing) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, change_outdated, NULL);
    test_cluster_close(test_cluster);
}

Test(ddl, rename_truncate_and_drop_take_effect) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test_cluster_end_history, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, rename_truncate_drop, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/0000000001"), 0);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0);
    test_cluster_close(test_cluster);
}

static void insert_rows(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 0; i < 700; i++)
        CHECK(test_cluster_insert(fiber, txn, table, i, 1000 + i) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void add_unique(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = test_cluster_add_index(fiber, "t", "u_value", TEST_CLUSTER_UNIQUE);
}

static void expect_unique(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 3);
    CHECK(table->definition->indexes[2].state == INDEX_PUBLIC);
    CHECK(test_cluster_insert_now(fiber, table, 5000, 1003) == STATUS_DUPLICATE);
    CHECK(test_cluster_insert_now(fiber, table, 5000, 9000) == STATUS_OK);
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table, 2, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == 701 && rows.ids[700] == 5000);
}

static void write_meanwhile(struct test_cluster_fiber *fiber) {
    for (int64_t i = 0; i < 100; i++) {
        struct schema *schema = schema_hold(fiber->cluster);
        test_cluster_pin(fiber, "t", PIN_DEFINITION);
        const struct table *table = schema_table(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"));
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        enum status status = test_cluster_delete(fiber, txn, table, i);
        if (status == STATUS_OK) status = test_cluster_insert(fiber, txn, table, i, 1000 + i);
        uint64_t floor;
        if (status == STATUS_OK)
            status = test_cluster_commit(txn);
        else
            txn_rollback(txn, &floor);
        CHECK(status == STATUS_OK || status == STATUS_OLD_SCHEMA || status == STATUS_DEADLOCK ||
              status == STATUS_ABORTED);
        test_cluster_unpin(fiber);
        schema_release(fiber->cluster, schema);
    }
}

Test(ddl, a_unique_index_on_a_filled_table_has_every_row_while_others_write) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, write_meanwhile, NULL);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_unique, NULL);
    test_cluster_close(test_cluster);
}

static void idle_for(struct test_cluster_fiber *fiber, uint64_t duration_us) {
    const uint64_t until_us = fiber->waiter.now_us + duration_us;
    while (fiber->waiter.now_us < until_us)
        CHECK(cluster_wait_change(fiber->cluster, &fiber->waiter, WAIT_RETRY, until_us) ==
              STATUS_OK);
}

static bool is_write_only(const struct table_definition *definition) {
    return definition->index_count == 3 && definition->indexes[2].state == INDEX_WRITE_ONLY;
}

/* Stops the backfill at one key. It meanwhile deletes every second one of the later rows, and gives
 * some of their keys to other rows. The argument is a number of rows to add. */
static void change_sorted_rows(struct test_cluster_fiber *fiber) {
    while (!is_write_only(test_cluster_table(fiber->cluster, "t")->definition))
        CHECK(cluster_wait_change(fiber->cluster, &fiber->waiter, WAIT_RETRY,
                                  fiber->waiter.now_us + 1000) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct slice row = test_cluster_row(fiber, table, 100, 1100), holder;
    const struct entry_spec spec = {.table = table,
                                    .index = 2,
                                    .rows = &row,
                                    .count = 1,
                                    .lock_mode = LOCK_SHARED,
                                    .primary_keys_out = &holder};
    struct txn *blocker = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(txn_lock_entries(blocker, &spec, &fiber->arena) == STATUS_OK && holder.size == 0);
    idle_for(fiber, 2000000);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 300; id < 700; id += 2) {
        CHECK(test_cluster_delete(fiber, txn, table, id) == STATUS_OK);
        if (id % 6 == 0)
            CHECK(test_cluster_update(fiber, txn, table, id + 1, 1000 + id) == STATUS_OK);
    }
    for (int64_t id = 1000; id < 1000 + *(int64_t *)fiber->argument; id++)
        CHECK(test_cluster_insert(fiber, txn, table, id, 1000 + id) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(test_cluster_commit(blocker) == STATUS_OK);
}

static void expect_undamaged(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    bool is_damaged;
    CHECK(table->definition->indexes[2].state == INDEX_PUBLIC);
    CHECK(txn_check_index_table(txn, table, 2, &fiber->arena, &is_damaged) == STATUS_OK);
    CHECK(!is_damaged);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static struct test_cluster *open_with_small_batches(void) {
    struct test_cluster_options options = wide;
    options.batch_rows = 8;
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    return test_cluster;
}

static void backfill_among_changes(int64_t added_count) {
    struct test_cluster *test_cluster = open_with_small_batches();
    enum status status = STATUS_BUSY;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, change_sorted_rows, &added_count);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_undamaged, NULL);
    test_cluster_close(test_cluster);
}

Test(ddl, a_sorted_backfill_repairs_the_entries_of_changed_rows) { backfill_among_changes(0); }

/* The table outgrows the memory of the sort, which has no files here. */
Test(ddl, a_backfill_ends_although_its_second_sort_has_no_room) { backfill_among_changes(5000); }

static void insert_duplicate(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(test_cluster_insert_now(fiber, table, 900, *(int64_t *)fiber->argument) == STATUS_OK);
}

Test(ddl, a_sorted_backfill_finds_a_duplicate_at_any_place) {
    int64_t values[] = {1000, 1031, 1032, 1699};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        struct test_cluster *test_cluster = open_with_small_batches();
        enum status status = STATUS_BUSY;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_duplicate, &values[i]);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, add_unique, &status);
        cr_assert_eq(status, STATUS_DUPLICATE, "%s", status_name(status));
        test_cluster_close(test_cluster);
    }
}

/* Inserts a row with a plan in which the index is delete-only, and commits it much later. The pins
 * hold the ALTER back, first at the delete-only and then at the write-only step. */
static void insert_without_entry(struct test_cluster_fiber *fiber) {
    test_cluster_pin(fiber, "t", PIN_DEFINITION);
    idle_for(fiber, 300000);
    test_cluster_unpin(fiber);
    test_cluster_pin(fiber, "t", PIN_DEFINITION);
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *table = schema_table(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"));
    CHECK(table->definition->indexes[2].state == INDEX_DELETE_ONLY);
    idle_for(fiber, 300000);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_insert(fiber, txn, table, 900, 1005) == STATUS_OK);
    test_cluster_unpin(fiber);
    idle_for(fiber, 2000000);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    schema_release(fiber->cluster, schema);
}

Test(ddl, a_unique_index_meets_the_uncommitted_duplicate_of_an_older_plan) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, insert_without_entry, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_DUPLICATE, "%s", status_name(status));
    test_cluster_close(test_cluster);
}

static void insert_twin(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_insert_now(fiber, test_cluster_table(fiber->cluster, "t"), 900, 1005) ==
          STATUS_OK);
}

static void expect_no_index(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 2);
    CHECK(test_cluster_insert_now(fiber, table, 901, 1005) == STATUS_OK);
}

Test(ddl, a_unique_index_on_equal_values_is_refused_and_leaves_nothing) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_twin, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    cr_assert_eq(status, STATUS_DUPLICATE, "%s", status_name(status));
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_no_index, NULL);
    test_cluster_close(test_cluster);
}

static void add_at_once(struct test_cluster_fiber *fiber) {
    uint64_t from_us = fiber->waiter.now_us;
    CHECK(test_cluster_add_index(fiber, "t", "u_value", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    CHECK(fiber->waiter.now_us - from_us < 10000);
}

Test(ddl, an_unblocked_change_waits_for_no_timer) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, add_at_once, NULL);
    test_cluster_close(test_cluster);
}

static void add_ordered(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_add_index(fiber, "t", "more", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 3);
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table, 2, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == 700);
}

Test(ddl, an_ordered_index_on_a_filled_table_has_every_row) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, add_ordered, NULL);
    test_cluster_close(test_cluster);
}

/* The next `count` writes of the dictionary are lost, or their replies are. */
struct write_loss {
    enum fake_loss loss;
    uint32_t count;
    uint64_t request_id; /* The last write that was sent. */
};

static bool lose_writes(struct test_cluster *test_cluster, const struct message *message) {
    struct write_loss *lose = test_cluster->drops_argument;
    bool is_write = message->header.kind == MESSAGE_DICTIONARY_WRITE;
    if (is_write) lose->request_id = message->header.request_id;
    bool is_reply =
        message->header.kind == MESSAGE_DONE && message->header.request_id == lose->request_id;
    bool is_lost = lose->count > 0 && (lose->loss == LOSE_CHANGE ? is_write : is_reply);
    lose->count -= is_lost;
    return is_lost;
}

Test(ddl, lost_answers_of_the_store_repeat_nothing) {
    for (uint32_t skip = 0; skip < 4; skip++) {
        struct test_cluster *test_cluster = test_cluster_open(&wide);
        enum status status = STATUS_BUSY;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
        struct write_loss lose = {skip % 2 == 0 ? LOSE_ANSWER : LOSE_CHANGE, 1 + skip, UINT64_MAX};
        test_cluster->drops = lose_writes;
        test_cluster->drops_argument = &lose;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, add_unique, &status);
        cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
        cr_assert_eq(lose.count, 0);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_unique, NULL);
        test_cluster_close(test_cluster);
    }
}

/* Restarts the controller after `messages` messages of a schema change, which must still finish. */
static void change_without_controller(struct test_cluster *test_cluster,
                                      void (*change)(struct test_cluster_fiber *),
                                      uint64_t messages) {
    enum status status = STATUS_BUSY;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, change, &status);
    test_cluster_run_messages(test_cluster, messages);
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, 300000);
    test_cluster_start(test_cluster, NODE_META_FIRST);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s after %d", status_name(status), (int)messages);
}

Test(ddl, a_change_survives_a_controller_crash_at_any_message) {
    for (uint64_t messages = 1; messages < 90; messages += 8) {
        struct test_cluster *test_cluster = test_cluster_open(&wide);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
        change_without_controller(test_cluster, add_unique, messages);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_unique, NULL);
        test_cluster_close(test_cluster);
    }
}

Test(ddl, a_change_whose_daemon_dies_ends_and_others_go_on) {
    for (uint64_t messages = 1; messages < 90; messages += 8) {
        struct test_cluster *test_cluster = test_cluster_open(&wide);
        enum status status = STATUS_BUSY;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_abandon_fibers(test_cluster);
        test_cluster_kill(test_cluster, NODE_SQL_FIRST);
        test_cluster_run_for(test_cluster, 3000000);
        test_cluster_start(test_cluster, NODE_SQL_FIRST);
        test_cluster_run_for(test_cluster, 1000000);
        cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0);
        enum status again = STATUS_BUSY;
        const struct table *table =
            test_cluster_table(test_cluster_node(test_cluster, NODE_SQL_FIRST + 1)->cluster, "t");
        if (table->definition->index_count == 2) {
            test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, add_unique, &again);
            cr_assert_eq(again, STATUS_OK, "%s after %d", status_name(again), (int)messages);
        }
        test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_unique, NULL);
        test_cluster_close(test_cluster);
    }
}

/* ---- abandoned changes ---- */

static void rest(struct test_cluster_fiber *fiber, uint64_t us) {
    uint64_t until_us = fiber->waiter.now_us + us;
    while (fiber->waiter.now_us < until_us) {
        fiber->waiter.deadline_us = until_us;
        if (waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_CANCELLED) return;
    }
}

/* Runs a transaction that begins before a schema change and ends after the change was abandoned.
 * None of its writes may be lost. */
static void write_for_long(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *table = schema_table(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"));
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    cr_assert_eq(test_cluster_insert(fiber, txn, table, 5001, 1), STATUS_OK);
    schema_release(fiber->cluster, schema);
    rest(fiber, 3000000);
    table = test_cluster_table(fiber->cluster, "t");
    for (int64_t id = 5002; id < 5020; id++)
        cr_assert_eq(test_cluster_insert(fiber, txn, table, id, 1), STATUS_OK);
    cr_assert_eq(test_cluster_commit(txn), STATUS_OK);
}

static void expect_as_before(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    cr_assert_eq(table->definition->index_count, 2);
    CHECK(test_cluster_insert_now(fiber, table, 6000, 1) == STATUS_OK);
}

static void expect_written(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    for (uint32_t index = 0; index < 2; index++) {
        CHECK(test_cluster_scan(fiber, txn, test_cluster_table(fiber->cluster, "t"), index,
                                &rows) == STATUS_OK);
        cr_assert_eq(rows.count, 700 + 19 + 1);
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void add_plain(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = test_cluster_add_index(fiber, "t", "more", TEST_CLUSTER_PLAIN);
}

/* Abandons a schema change that one shard has applied while the other still waits for a
 * transaction. Both shards must continue with the old definition. */
static void give_up_beside_a_transaction(void (*change)(struct test_cluster_fiber *),
                                         uint32_t wait_s, enum status expected) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster->ddl_wait_s = wait_s;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_for_long, NULL);
    test_cluster_run_for(test_cluster, 100000);
    struct test_cluster_fiber *fiber =
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, change, &status);
    test_cluster_run_for(test_cluster, 500000);
    cr_assert_eq(status, STATUS_BUSY);
    if (wait_s == 0) waiter_cancel(&fiber->waiter, CANCEL_QUERY);
    test_cluster_run_for(test_cluster, 800000);
    cr_assert_eq(status, expected, "%s", status_name(status));
    waiter_clear_cancel(&fiber->waiter);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_as_before, NULL);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_written, NULL);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0);
    test_cluster->ddl_wait_s = 0;
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, add_plain, &status);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_close(test_cluster);
}

Test(ddl, a_change_killed_while_a_transaction_writes_is_rolled_back) {
    give_up_beside_a_transaction(add_plain, 0, STATUS_CANCELLED);
    give_up_beside_a_transaction(add_unique, 0, STATUS_CANCELLED);
}

Test(ddl, a_change_waits_for_transactions_until_its_timeout) {
    give_up_beside_a_transaction(add_plain, 1, STATUS_TIMEOUT);
    give_up_beside_a_transaction(add_unique, 1, STATUS_TIMEOUT);
}

/* Keeps the shards from filling an index. The controller asks them again after three seconds. */
static bool delay_backfill(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_SCHEMA &&
           message->put_schema.schema_change == SCHEMA_BACKFILL;
}

static void build_slowly(void (*change)(struct test_cluster_fiber *)) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster->ddl_wait_s = 1;
    test_cluster->drops = delay_backfill;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, change, &status);
    test_cluster_run_for(test_cluster, 2000000);
    cr_assert_eq(status, STATUS_BUSY, "%s", status_name(status));
    test_cluster->drops = NULL;
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_close(test_cluster);
}

Test(ddl, the_timeout_does_not_limit_the_build_of_an_index) {
    build_slowly(add_plain);
    build_slowly(add_unique);
}

static void delete_all_and_roll_back(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    for (int64_t id = 0; id < 700; id++)
        CHECK(test_cluster_delete(fiber, txn, table, id) == STATUS_OK);
    rest(fiber, 4000000);
    txn_rollback(txn, &floor);
}

static bool count_writes(struct test_cluster *test_cluster, const struct message *message) {
    uint32_t *count = test_cluster->drops_argument;
    *count += message->header.kind == MESSAGE_WRITE && message->header.from_node == NODE_SQL_FIRST;
    return false;
}

Test(ddl, rows_that_were_locked_together_are_backfilled_together) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status status = STATUS_BUSY;
    uint32_t write_count = 0;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    test_cluster->drops = delay_backfill;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, add_unique, &status);
    test_cluster_run_for(test_cluster, 500000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, delete_all_and_roll_back, NULL);
    test_cluster->drops = count_writes;
    test_cluster->drops_argument = &write_count;
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    cr_assert(write_count > 0 && write_count < 30, "%u writes", write_count);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_unique, NULL);
    test_cluster_close(test_cluster);
}

/* A writer that runs two-row transactions one after the other, and keeps each open for stay_us. */
struct steady {
    int64_t next_id;
    uint64_t stay_us, until_us;
    uint64_t longest_us; /* The longest time for which an insert was refused. */
};

static void insert_patiently(struct test_cluster_fiber *fiber, struct txn *txn,
                             struct steady *steady) {
    uint64_t from_us = fiber->waiter.now_us;
    enum status status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < 2000 && status == STATUS_OLD_SCHEMA; i++) {
        if (i > 0) rest(fiber, 5000);
        struct schema *schema = schema_hold(fiber->cluster);
        test_cluster_pin(fiber, "t", PIN_DEFINITION);
        status = test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "t"),
                                     steady->next_id, 1);
        test_cluster_unpin(fiber);
        schema_release(fiber->cluster, schema);
    }
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    steady->next_id++;
    steady->longest_us = MAX(steady->longest_us, fiber->waiter.now_us - from_us);
}

static void write_steadily(struct test_cluster_fiber *fiber) {
    struct steady *steady = fiber->argument;
    while (fiber->waiter.now_us < steady->until_us) {
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        for (uint32_t i = 0; i < 2; i++) {
            insert_patiently(fiber, txn, steady);
            rest(fiber, steady->stay_us / 2);
        }
        cr_assert_eq(test_cluster_commit(txn), STATUS_OK);
    }
}

/* Runs a schema change while four steady writers are active for `for_us`. Returns the longest time
 * for which an insert was refused. The change must finish before the writers do. */
static uint64_t longest_beside_a_change(struct test_cluster *test_cluster, uint64_t stay_us,
                                        uint64_t for_us) {
    struct steady writers[4];
    enum status status = STATUS_BUSY;
    uint64_t longest_us = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(writers); i++) {
        writers[i] = (struct steady){100000 * (i + 1), stay_us, test_cluster->now_us + for_us, 0};
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_steadily, &writers[i]);
        test_cluster_run_for(test_cluster, stay_us / 4);
    }
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, add_plain, &status);
    test_cluster_run_for(test_cluster, for_us - stay_us);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    test_cluster_run_fibers(test_cluster, 10000000);
    for (uint32_t i = 0; i < ARRAY_COUNT(writers); i++)
        longest_us = MAX(longest_us, writers[i].longest_us);
    return longest_us;
}

/* A change that waits for a long transaction blocks other writers only briefly (SHARD-SERVICE-1).
 */
Test(ddl, a_change_that_waits_for_a_transaction_lets_others_write) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_for_long, NULL);
    cr_assert_lt(longest_beside_a_change(test_cluster, 8000, 4000000), 100000);
    test_cluster_close(test_cluster);
}

Test(ddl, a_change_completes_among_overlapping_long_transactions) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    cr_assert_lt(longest_beside_a_change(test_cluster, 400000, 40000000), 2000000);
    test_cluster_close(test_cluster);
}

static void put_one(struct test_cluster_fiber *fiber) { CHECK(put_object(fiber, 8) == STATUS_OK); }

static void drop_one(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    struct ddl_change change = {.kind = DDL_DROP_OBJECT,
                                .database = TEST_CLUSTER_DATABASE,
                                .name = SLICE_LITERAL("view/v")};
    *status_out = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

/* Table locks are dictionary objects. The transaction that the change waits for may itself wait for
 * a table lock, so dropping an object must not queue after the change. */
Test(ddl, an_object_is_dropped_while_a_change_waits_for_a_transaction) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    enum status altered = STATUS_BUSY, dropped = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, put_one, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_for_long, NULL);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, add_plain, &altered);
    test_cluster_run_for(test_cluster, 500000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, drop_one, &dropped);
    test_cluster_run_for(test_cluster, 500000);
    cr_expect_eq(dropped, STATUS_OK, "%s", status_name(dropped));
    cr_expect_eq(altered, STATUS_BUSY);
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_expect_eq(altered, STATUS_OK, "%s", status_name(altered));
    test_cluster_close(test_cluster);
}

/* ---- a change that copies rows ---- */

static enum status copy_rows(struct test_cluster_fiber *fiber, const struct ddl_copying *copying) {
    static struct test_cluster_rows rows;
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *old = schema_table(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"));
    const struct table *copy = schema_table_by_id(schema, copying->copy_id);
    CHECK(old != NULL && copy != NULL);
    /* Clients can neither find the copy by its name nor take that name. */
    struct slice hidden = copy->definition->name;
    CHECK(schema_table(schema, TEST_CLUSTER_DATABASE, hidden) == NULL);
    CHECK(hidden.data[hidden.size - 1] == ' ');
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    enum status status = test_cluster_scan(fiber, txn, old, 0, &rows);
    if (status == STATUS_OK) status = test_cluster_insert(fiber, txn, old, 7777, 1);
    cr_assert_eq(status, STATUS_OLD_SCHEMA, "%s", status_name(status));
    status = STATUS_OK;
    for (uint32_t i = 0; i < rows.count && status == STATUS_OK; i++)
        status = test_cluster_insert(fiber, txn, copy, rows.ids[i], rows.values[i]);
    uint64_t floor;
    if (status == STATUS_OK)
        status = test_cluster_commit(txn);
    else
        txn_rollback(txn, &floor);
    schema_release(fiber->cluster, schema);
    return status;
}

/* Rebuilds the table t with the same definition. If `outcome` is not OK, it reports that failure to
 * the controller instead of copying the rows. */
static enum status rebuild(struct test_cluster_fiber *fiber, enum status outcome) {
    struct schema *schema = schema_hold(fiber->cluster);
    struct ddl_copying copying;
    struct ddl_change change = {
        .kind = DDL_REBUILD_TABLE,
        .database = TEST_CLUSTER_DATABASE,
        .name = SLICE_LITERAL("t"),
        .definition = schema_table(schema, TEST_CLUSTER_DATABASE, SLICE_LITERAL("t"))->definition,
        .based_on = schema_version(schema),
        .copying = &copying,
        .held = schema};
    enum status status = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
    if (status != STATUS_BUSY) return status;
    if (outcome == STATUS_OK) outcome = copy_rows(fiber, &copying);
    return cluster_ddl_copied(fiber->cluster, &fiber->waiter, &copying, outcome);
}

static void rebuild_well(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = rebuild(fiber, STATUS_OK);
}

static void rebuild_badly(struct test_cluster_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = rebuild(fiber, STATUS_TRUNCATED);
}

static void expect_rows(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    cr_assert_eq(rows.count, 700, "%u rows", rows.count);
    CHECK(test_cluster_insert_now(fiber, table, 5000, 9000) == STATUS_OK);
    CHECK((table->definition->options & TABLE_FROZEN) == 0);
}

static struct test_cluster *test_cluster_with_rows(void) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    return test_cluster;
}

Test(ddl, a_copy_keeps_all_rows_through_a_power_loss_in_replicated_mode) {
    const struct test_cluster_options options = {.storage_nodes = 4,
                                                 .replicas = 2,
                                                 .shards_per_node = 1,
                                                 .sql_nodes = 2,
                                                 .durability = DURABILITY_REPLICATED};
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, NULL);
    enum status status = STATUS_INVALID;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, rebuild_well, &status);
    cr_assert_eq(status, STATUS_OK);
    for (uint16_t i = 0; i < options.storage_nodes; i++) {
        test_cluster_kill(test_cluster, NODE_STORAGE_FIRST + i);
        fake_disk_crash(test_cluster_node(test_cluster, NODE_STORAGE_FIRST + i)->disk);
    }
    for (uint16_t i = 0; i < options.storage_nodes; i++)
        test_cluster_start(test_cluster, NODE_STORAGE_FIRST + i);
    test_cluster_run_for(test_cluster, 1000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, expect_rows, NULL);
    test_cluster_close(test_cluster);
}

static uint64_t table_id(struct test_cluster *test_cluster) {
    return test_cluster_table(test_cluster_node(test_cluster, NODE_SQL_FIRST + 1)->cluster, "t")
        ->definition->id;
}

Test(ddl, a_rebuilt_table_has_every_row_while_others_write) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test_cluster_end_history, NULL);
    uint64_t before = table_id(test_cluster);
    enum status status = STATUS_BUSY;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, rebuild_well, &status);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, write_meanwhile, NULL);
    test_cluster_run_fibers(test_cluster, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    cr_assert_neq(table_id(test_cluster), before);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_rows, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/0000000001"), 0);
    test_cluster_close(test_cluster);
}

Test(ddl, a_copy_that_fails_leaves_the_table_as_it_was) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    uint64_t before = table_id(test_cluster);
    enum status status = STATUS_BUSY;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, rebuild_badly, &status);
    cr_assert_eq(status, STATUS_CANCELLED, "%s", status_name(status));
    cr_assert_eq(table_id(test_cluster), before);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_rows, NULL);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "table/0000000002"), 0);
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "drop/0000000002"), 0);
    test_cluster_close(test_cluster);
}

Test(ddl, a_rebuild_survives_a_controller_crash_at_any_message) {
    for (uint64_t messages = 1; messages < 110; messages += 9) {
        struct test_cluster *test_cluster = test_cluster_with_rows();
        change_without_controller(test_cluster, rebuild_well, messages);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_rows, NULL);
        test_cluster_close(test_cluster);
    }
}

Test(ddl, a_rebuild_whose_daemon_dies_is_rolled_back_or_completed) {
    for (uint64_t messages = 1; messages < 400; messages += 21) {
        struct test_cluster *test_cluster = test_cluster_with_rows();
        enum status status = STATUS_BUSY;
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, rebuild_well, &status);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_abandon_fibers(test_cluster);
        test_cluster_kill(test_cluster, NODE_SQL_FIRST);
        test_cluster_run_for(test_cluster, 3000000);
        test_cluster_start(test_cluster, NODE_SQL_FIRST);
        test_cluster_run_for(test_cluster, 1000000);
        cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0, "after %d",
                     (int)messages);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_rows, NULL);
        test_cluster_close(test_cluster);
    }
}
