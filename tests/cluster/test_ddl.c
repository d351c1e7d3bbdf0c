/* Facts of schema changes: steps, deaths in the middle, lost answers. */
#include <criterion/criterion.h>

#include "meta/controller_private.h"
#include "tests/cluster/realm_tables.h"

static const struct realm_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

static void create_plain(struct realm_fiber *fiber) {
    CHECK(realm_create_table(fiber, "t", REALM_PLAIN) == STATUS_OK);
}

static void create_again(struct realm_fiber *fiber) {
    CHECK(realm_create_table(fiber, "t", REALM_PLAIN) == STATUS_DUPLICATE);
}

static bool has_table(struct realm *realm, uint16_t node, const char *name) {
    struct cluster *cluster = realm_node(realm, node)->cluster;
    struct schema *schema = schema_hold(cluster);
    bool is_there = schema_table(schema, REALM_DATABASE, slice_of_text(name)) != NULL;
    schema_release(cluster, schema);
    return is_there;
}

Test(ddl, a_table_is_known_everywhere_when_its_create_returns) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    cr_assert(has_table(realm, NODE_SQL_FIRST, "t"));
    cr_assert(has_table(realm, NODE_SQL_FIRST + 1, "t"));
    realm_call(realm, NODE_SQL_FIRST + 1, create_again, NULL);
    realm_close(realm);
}

static void create_in_vain(struct realm_fiber *fiber) {
    CHECK(realm_create_table(fiber, "u", REALM_PLAIN) == STATUS_FULL);
}

static void add_index_in_vain(struct realm_fiber *fiber) {
    CHECK(realm_add_index(fiber, "t", "more", REALM_PLAIN) == STATUS_FULL);
}

Test(ddl, the_end_of_table_ids_and_index_ids_is_a_status) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    struct meta_dictionary *dictionary = &realm->nodes[0].controller->state.dictionary;
    uint64_t cursor = 0;
    struct meta_table *table = map_next(&dictionary->tables, &cursor, NULL);
    table->next_index_id = UINT16_MAX + 1;
    realm_call(realm, NODE_SQL_FIRST, add_index_in_vain, NULL);
    dictionary->next_table_id = UINT32_MAX - 1;
    realm_call(realm, NODE_SQL_FIRST, create_in_vain, NULL);
    realm_close(realm);
}

static enum status put_object(struct realm_fiber *fiber, size_t size) {
    struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                .database = REALM_DATABASE,
                                .name = SLICE_LITERAL("view/v"),
                                .object = slice_of(arena_alloc_zeroed(&fiber->arena, size), size)};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

static void put_objects(struct realm_fiber *fiber) {
    CHECK(put_object(fiber, DEFINITION_BYTES_MAX) == STATUS_OK);
    CHECK(put_object(fiber, DEFINITION_BYTES_MAX + 1) == STATUS_TOO_LARGE);
}

static void drop_with_object(struct realm_fiber *fiber) {
    struct slice bytes;
    const struct ddl_change change = {.kind = DDL_DROP_TABLE,
                                      .database = REALM_DATABASE,
                                      .name = SLICE_LITERAL("t"),
                                      .object = SLICE_LITERAL("view/v")};
    CHECK(put_object(fiber, 1) == STATUS_OK);
    uint32_t before = schema_version(schema_current(fiber->cluster));
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    const struct schema *after = schema_current(fiber->cluster);
    CHECK(schema_version(after) == before + 1);
    CHECK(!schema_object(after, REALM_DATABASE, change.object, &bytes));
}

Test(ddl, a_table_and_its_object_are_dropped_in_one_change) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, drop_with_object, NULL);
    cr_assert_not(has_table(realm, NODE_SQL_FIRST, "t"));
    realm_close(realm);
}

Test(ddl, what_fits_in_no_message_is_refused) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, put_objects, NULL);
    realm_close(realm);
}

static enum status ddl_simple(struct realm_fiber *fiber, enum ddl_kind kind, const char *name,
                              const char *new_name) {
    struct slice old = slice_of_text(name);
    struct ddl_rename rename = {REALM_DATABASE, old, REALM_DATABASE, slice_of_text(new_name)};
    struct ddl_change change = {.kind = kind,
                                .database = REALM_DATABASE,
                                .name = old,
                                .renames = &rename,
                                .rename_count = kind == DDL_RENAME_TABLE};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

static void rename_truncate_drop(struct realm_fiber *fiber) {
    int64_t value;
    CHECK(realm_insert_now(fiber, realm_table(fiber->cluster, "t"), 1, 10) == STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_RENAME_TABLE, "t", "u") == STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_RENAME_TABLE, "t", "u") == STATUS_NOT_FOUND);
    CHECK(realm_get_now(fiber, realm_table(fiber->cluster, "u"), 1, &value) == STATUS_OK);
    CHECK(ddl_simple(fiber, DDL_TRUNCATE_TABLE, "u", "") == STATUS_OK);
    CHECK(realm_get_now(fiber, realm_table(fiber->cluster, "u"), 1, &value) == STATUS_NOT_FOUND);
    CHECK(realm_insert_now(fiber, realm_table(fiber->cluster, "u"), 1, 11) == STATUS_OK);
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

static void swap_names(struct realm_fiber *fiber) {
    CHECK(realm_create_table(fiber, "u", REALM_PLAIN) == STATUS_OK);
    CHECK(realm_insert_now(fiber, realm_table(fiber->cluster, "u"), 1, 7) == STATUS_OK);
    struct slice t = SLICE_LITERAL("t"), u = SLICE_LITERAL("u"), x = SLICE_LITERAL("x");
    struct ddl_rename renames[] = {{REALM_DATABASE, t, REALM_DATABASE, x},
                                   {REALM_DATABASE, u, REALM_DATABASE, t},
                                   {REALM_DATABASE, x, REALM_DATABASE, u},
                                   {REALM_DATABASE, x, REALM_DATABASE, t}};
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

static void expect_swapped(struct realm_fiber *fiber) {
    int64_t value;
    CHECK(realm_get_now(fiber, realm_table(fiber->cluster, "t"), 1, &value) == STATUS_OK);
    cr_assert_eq(value, 7);
    CHECK(realm_get_now(fiber, realm_table(fiber->cluster, "u"), 1, &value) == STATUS_NOT_FOUND);
}

Test(ddl, tables_are_renamed_all_at_once) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, swap_names, NULL);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_swapped, NULL);
    cr_assert(!has_table(realm, NODE_SQL_FIRST, "x"));
    realm_kill(realm, NODE_META_FIRST);
    realm_start(realm, NODE_META_FIRST); /* as it is in the store */
    realm_run_for(realm, 3000000);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_swapped, NULL);
    realm_close(realm);
}

/* The object `x` of a database, which others change, too. */
static enum status change_object(struct realm_fiber *fiber, enum ddl_kind kind, uint32_t based_on) {
    struct ddl_change change = {.kind = kind,
                                .based_on = based_on,
                                .database = REALM_DATABASE,
                                .name = SLICE_LITERAL("x"),
                                .object = SLICE_LITERAL("old")};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

/* t gets the name u, and x, if it had any bytes, the name y. */
static enum status rename_with_object(struct realm_fiber *fiber, struct slice object,
                                      uint32_t based_on) {
    struct ddl_rename rename = {REALM_DATABASE, SLICE_LITERAL("t"), REALM_DATABASE,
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

static void change_outdated(struct realm_fiber *fiber) {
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
    cr_assert(schema_object(schema, REALM_DATABASE, SLICE_LITERAL("y"), &bytes));
    cr_assert(slice_equal(bytes, SLICE_LITERAL("new")));
    schema_release(cluster, schema);
}

Test(ddl, what_was_made_from_an_older_object_overwrites_none) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, change_outdated, NULL);
    realm_close(realm);
}

Test(ddl, rename_truncate_and_drop_do_what_they_say) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST + 1, rename_truncate_drop, NULL);
    realm_run_for(realm, 1000000);
    cr_assert_eq(fake_store_value(&realm->store, "drop/0000000001").size, 0);
    cr_assert_eq(fake_store_value(&realm->store, "job").size, 0);
    realm_close(realm);
}

static void insert_rows(struct realm_fiber *fiber) {
    const struct table *table = realm_table(fiber->cluster, "t");
    struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 0; i < 700; i++)
        CHECK(realm_insert(fiber, txn, table, i, 1000 + i) == STATUS_OK);
    CHECK(realm_commit(txn) == STATUS_OK);
}

static void add_unique(struct realm_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = realm_add_index(fiber, "t", "u_value", REALM_UNIQUE);
}

static void expect_unique(struct realm_fiber *fiber) {
    const struct table *table = realm_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 3);
    CHECK(table->definition->indexes[2].state == INDEX_PUBLIC);
    CHECK(realm_insert_now(fiber, table, 5000, 1003) == STATUS_DUPLICATE);
    CHECK(realm_insert_now(fiber, table, 5000, 9000) == STATUS_OK);
    static struct realm_rows rows;
    struct txn *txn = realm_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(realm_scan(fiber, txn, table, 2, &rows) == STATUS_OK);
    CHECK(realm_commit(txn) == STATUS_OK);
    CHECK(rows.count == 701 && rows.ids[700] == 5000);
}

static void write_meanwhile(struct realm_fiber *fiber) {
    for (int64_t i = 0; i < 100; i++) {
        struct schema *schema = schema_hold(fiber->cluster);
        const struct table *table = schema_table(schema, REALM_DATABASE, SLICE_LITERAL("t"));
        struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
        enum status status = realm_delete(fiber, txn, table, i);
        if (status == STATUS_OK) status = realm_insert(fiber, txn, table, i, 1000 + i);
        uint64_t floor;
        if (status == STATUS_OK)
            status = realm_commit(txn);
        else
            txn_rollback(txn, &floor);
        CHECK(status == STATUS_OK || status == STATUS_OLD_SCHEMA || status == STATUS_DEADLOCK ||
              status == STATUS_ABORTED);
        schema_release(fiber->cluster, schema);
    }
}

Test(ddl, a_unique_index_on_a_filled_table_has_every_row_while_others_write) {
    struct realm *realm = realm_open(&wide);
    enum status status = STATUS_BUSY;
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    realm_spawn(realm, NODE_SQL_FIRST, add_unique, &status);
    realm_spawn(realm, NODE_SQL_FIRST + 1, write_meanwhile, NULL);
    realm_run_fibers(realm, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    realm_call(realm, NODE_SQL_FIRST + 1, expect_unique, NULL);
    realm_close(realm);
}

static void insert_twin(struct realm_fiber *fiber) {
    CHECK(realm_insert_now(fiber, realm_table(fiber->cluster, "t"), 900, 1005) == STATUS_OK);
}

static void expect_no_index(struct realm_fiber *fiber) {
    const struct table *table = realm_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 2);
    CHECK(realm_insert_now(fiber, table, 901, 1005) == STATUS_OK);
}

Test(ddl, a_unique_index_on_equal_values_is_refused_and_leaves_nothing) {
    struct realm *realm = realm_open(&wide);
    enum status status = STATUS_BUSY;
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_twin, NULL);
    realm_call(realm, NODE_SQL_FIRST, add_unique, &status);
    cr_assert_eq(status, STATUS_DUPLICATE, "%s", status_name(status));
    realm_call(realm, NODE_SQL_FIRST + 1, expect_no_index, NULL);
    realm_close(realm);
}

static void add_at_once(struct realm_fiber *fiber) {
    uint64_t from_us = fiber->waiter.now_us;
    CHECK(realm_add_index(fiber, "t", "u_value", REALM_UNIQUE) == STATUS_OK);
    CHECK(fiber->waiter.now_us - from_us < 10000);
}

Test(ddl, a_change_that_nobody_holds_up_waits_for_no_timer) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    realm_call(realm, NODE_SQL_FIRST, add_at_once, NULL);
    realm_close(realm);
}

static void add_ordered(struct realm_fiber *fiber) {
    CHECK(realm_add_index(fiber, "t", "more", REALM_PLAIN) == STATUS_OK);
    const struct table *table = realm_table(fiber->cluster, "t");
    CHECK(table->definition->index_count == 3);
    static struct realm_rows rows;
    struct txn *txn = realm_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(realm_scan(fiber, txn, table, 2, &rows) == STATUS_OK);
    CHECK(realm_commit(txn) == STATUS_OK);
    CHECK(rows.count == 700);
}

Test(ddl, an_ordered_index_on_a_filled_table_has_every_row) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    realm_call(realm, NODE_SQL_FIRST + 1, add_ordered, NULL);
    realm_close(realm);
}

Test(ddl, lost_answers_of_the_store_repeat_nothing) {
    for (uint32_t skip = 0; skip < 4; skip++) {
        struct realm *realm = realm_open(&wide);
        enum status status = STATUS_BUSY;
        realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
        realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
        realm->store.loss = skip % 2 == 0 ? LOSE_ANSWER : LOSE_CHANGE;
        realm->store.lose_count = 1 + skip;
        realm_call(realm, NODE_SQL_FIRST, add_unique, &status);
        cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
        cr_assert_eq(realm->store.lost_count, 1 + skip);
        realm_call(realm, NODE_SQL_FIRST + 1, expect_unique, NULL);
        realm_close(realm);
    }
}

/* A change is under way; its controller ends and comes back; the change is done. */
static void change_without_controller(struct realm *realm, void (*change)(struct realm_fiber *),
                                      uint64_t messages) {
    enum status status = STATUS_BUSY;
    realm_spawn(realm, NODE_SQL_FIRST, change, &status);
    realm_run_messages(realm, messages);
    realm_kill(realm, NODE_META_FIRST);
    realm_run_for(realm, 300000);
    realm_start(realm, NODE_META_FIRST);
    realm_run_fibers(realm, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s after %d", status_name(status), (int)messages);
}

Test(ddl, a_change_survives_its_controller_at_any_message) {
    for (uint64_t messages = 1; messages < 90; messages += 8) {
        struct realm *realm = realm_open(&wide);
        realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
        realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
        change_without_controller(realm, add_unique, messages);
        realm_call(realm, NODE_SQL_FIRST + 1, expect_unique, NULL);
        realm_close(realm);
    }
}

Test(ddl, a_change_whose_daemon_dies_ends_and_others_go_on) {
    for (uint64_t messages = 1; messages < 90; messages += 8) {
        struct realm *realm = realm_open(&wide);
        enum status status = STATUS_BUSY;
        realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
        realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
        realm_spawn(realm, NODE_SQL_FIRST, add_unique, &status);
        realm_run_messages(realm, messages);
        realm_abandon_fibers(realm);
        realm_kill(realm, NODE_SQL_FIRST);
        realm_run_for(realm, 3000000);
        realm_start(realm, NODE_SQL_FIRST);
        realm_run_for(realm, 1000000);
        cr_assert_eq(fake_store_value(&realm->store, "job").size, 0);
        enum status again = STATUS_BUSY;
        const struct table *table =
            realm_table(realm_node(realm, NODE_SQL_FIRST + 1)->cluster, "t");
        if (table->definition->index_count == 2) {
            realm_call(realm, NODE_SQL_FIRST + 1, add_unique, &again);
            cr_assert_eq(again, STATUS_OK, "%s after %d", status_name(again), (int)messages);
        }
        realm_call(realm, NODE_SQL_FIRST, expect_unique, NULL);
        realm_close(realm);
    }
}

/* ---- giving up ---- */

static void rest(struct realm_fiber *fiber, uint64_t us) {
    uint64_t until_us = fiber->waiter.now_us + us;
    while (fiber->waiter.now_us < until_us) {
        fiber->waiter.deadline_us = until_us;
        if (waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_CANCELLED) return;
    }
}

/* It began before the change and ends after it was given up: nothing of it is lost. */
static void write_for_long(struct realm_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *table = schema_table(schema, REALM_DATABASE, SLICE_LITERAL("t"));
    struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
    cr_assert_eq(realm_insert(fiber, txn, table, 5001, 1), STATUS_OK);
    schema_release(fiber->cluster, schema);
    rest(fiber, 3000000);
    table = realm_table(fiber->cluster, "t");
    for (int64_t id = 5002; id < 5020; id++)
        cr_assert_eq(realm_insert(fiber, txn, table, id, 1), STATUS_OK);
    cr_assert_eq(realm_commit(txn), STATUS_OK);
}

static void expect_as_before(struct realm_fiber *fiber) {
    const struct table *table = realm_table(fiber->cluster, "t");
    cr_assert_eq(table->definition->index_count, 2);
    CHECK(realm_insert_now(fiber, table, 6000, 1) == STATUS_OK);
}

static void expect_written(struct realm_fiber *fiber) {
    static struct realm_rows rows;
    struct txn *txn = realm_begin(fiber, TXN_AUTOCOMMIT);
    for (uint32_t index = 0; index < 2; index++) {
        CHECK(realm_scan(fiber, txn, realm_table(fiber->cluster, "t"), index, &rows) == STATUS_OK);
        cr_assert_eq(rows.count, 700 + 19 + 1);
    }
    CHECK(realm_commit(txn) == STATUS_OK);
}

static void add_plain(struct realm_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = realm_add_index(fiber, "t", "more", REALM_PLAIN);
}

/* One shard has taken the definition, the other waits for the transaction: both go on as before. */
static void give_up_beside_a_transaction(void (*change)(struct realm_fiber *), uint32_t wait_s,
                                         enum status expected) {
    struct realm *realm = realm_open(&wide);
    enum status status = STATUS_BUSY;
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    realm->ddl_wait_s = wait_s;
    realm_spawn(realm, NODE_SQL_FIRST, write_for_long, NULL);
    realm_run_for(realm, 100000);
    struct realm_fiber *fiber = realm_spawn(realm, NODE_SQL_FIRST + 1, change, &status);
    realm_run_for(realm, 500000);
    cr_assert_eq(status, STATUS_BUSY);
    if (wait_s == 0) waiter_cancel(&fiber->waiter, CANCEL_QUERY);
    realm_run_for(realm, 800000);
    cr_assert_eq(status, expected, "%s", status_name(status));
    waiter_clear_cancel(&fiber->waiter);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_as_before, NULL);
    realm_run_fibers(realm, 10000000);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_written, NULL);
    cr_assert_eq(fake_store_value(&realm->store, "job").size, 0);
    realm->ddl_wait_s = 0;
    realm_call(realm, NODE_SQL_FIRST + 1, add_plain, &status);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    realm_close(realm);
}

Test(ddl, a_change_that_is_killed_while_a_transaction_writes_goes_back) {
    give_up_beside_a_transaction(add_plain, 0, STATUS_CANCELLED);
    give_up_beside_a_transaction(add_unique, 0, STATUS_CANCELLED);
}

Test(ddl, a_change_waits_for_transactions_as_long_as_it_is_told) {
    give_up_beside_a_transaction(add_plain, 1, STATUS_TIMEOUT);
    give_up_beside_a_transaction(add_unique, 1, STATUS_TIMEOUT);
}

/* Transactions of two rows, one after the other, each of which stays for a while. */
struct steady {
    int64_t next_id;
    uint64_t stay_us, until_us;
    uint64_t longest_us; /* that a row was refused */
};

static void insert_patiently(struct realm_fiber *fiber, struct txn *txn, struct steady *steady) {
    uint64_t from_us = fiber->waiter.now_us;
    enum status status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < 2000 && status == STATUS_OLD_SCHEMA; i++) {
        if (i > 0) rest(fiber, 5000);
        struct schema *schema = schema_hold(fiber->cluster);
        status = realm_insert(fiber, txn, realm_table(fiber->cluster, "t"), steady->next_id, 1);
        schema_release(fiber->cluster, schema);
    }
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    steady->next_id++;
    steady->longest_us = MAX(steady->longest_us, fiber->waiter.now_us - from_us);
}

static void write_steadily(struct realm_fiber *fiber) {
    struct steady *steady = fiber->argument;
    while (fiber->waiter.now_us < steady->until_us) {
        struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
        for (uint32_t i = 0; i < 2; i++) {
            insert_patiently(fiber, txn, steady);
            rest(fiber, steady->stay_us / 2);
        }
        cr_assert_eq(realm_commit(txn), STATUS_OK);
    }
}

/* Of four such writers, for so long; the change is made before they end. */
static uint64_t longest_beside_a_change(struct realm *realm, uint64_t stay_us, uint64_t for_us) {
    struct steady writers[4];
    enum status status = STATUS_BUSY;
    uint64_t longest_us = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(writers); i++) {
        writers[i] = (struct steady){100000 * (i + 1), stay_us, realm->now_us + for_us, 0};
        realm_spawn(realm, NODE_SQL_FIRST, write_steadily, &writers[i]);
        realm_run_for(realm, stay_us / 4);
    }
    realm_spawn(realm, NODE_SQL_FIRST + 1, add_plain, &status);
    realm_run_for(realm, for_us - stay_us);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    realm_run_fibers(realm, 10000000);
    for (uint32_t i = 0; i < ARRAY_COUNT(writers); i++)
        longest_us = MAX(longest_us, writers[i].longest_us);
    return longest_us;
}

/* SHARD-SERVICE-1 */
Test(ddl, a_change_that_waits_for_a_transaction_lets_others_write) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_spawn(realm, NODE_SQL_FIRST, write_for_long, NULL);
    cr_assert_lt(longest_beside_a_change(realm, 8000, 4000000), 100000);
    realm_close(realm);
}

Test(ddl, a_change_is_made_beside_transactions_that_are_all_long) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    cr_assert_lt(longest_beside_a_change(realm, 400000, 40000000), 2000000);
    realm_close(realm);
}

static void put_one(struct realm_fiber *fiber) { CHECK(put_object(fiber, 8) == STATUS_OK); }

static void drop_one(struct realm_fiber *fiber) {
    enum status *status_out = fiber->argument;
    struct ddl_change change = {
        .kind = DDL_DROP_OBJECT, .database = REALM_DATABASE, .name = SLICE_LITERAL("view/v")};
    *status_out = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

/* Such as the table lock for which the transaction waits that the change waits for. */
Test(ddl, an_object_goes_while_a_change_waits_for_a_transaction) {
    struct realm *realm = realm_open(&wide);
    enum status altered = STATUS_BUSY, dropped = STATUS_BUSY;
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, put_one, NULL);
    realm_spawn(realm, NODE_SQL_FIRST, write_for_long, NULL);
    realm_run_for(realm, 100000);
    realm_spawn(realm, NODE_SQL_FIRST + 1, add_plain, &altered);
    realm_run_for(realm, 500000);
    realm_spawn(realm, NODE_SQL_FIRST, drop_one, &dropped);
    realm_run_for(realm, 500000);
    cr_expect_eq(dropped, STATUS_OK, "%s", status_name(dropped));
    cr_expect_eq(altered, STATUS_BUSY);
    realm_run_fibers(realm, 10000000);
    cr_expect_eq(altered, STATUS_OK, "%s", status_name(altered));
    realm_close(realm);
}

/* ---- a change that copies rows ---- */

static enum status copy_rows(struct realm_fiber *fiber, const struct ddl_copying *copying) {
    static struct realm_rows rows;
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *old = schema_table(schema, REALM_DATABASE, SLICE_LITERAL("t"));
    const struct table *copy = schema_table_by_id(schema, copying->copy_id);
    CHECK(old != NULL && copy != NULL);
    /* Clients can neither find the copy by its name nor take that name. */
    struct slice hidden = copy->definition->name;
    CHECK(schema_table(schema, REALM_DATABASE, hidden) == NULL);
    CHECK(hidden.data[hidden.size - 1] == ' ');
    struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
    enum status status = realm_scan(fiber, txn, old, 0, &rows);
    if (status == STATUS_OK) status = realm_insert(fiber, txn, old, 7777, 1);
    cr_assert_eq(status, STATUS_OLD_SCHEMA, "%s", status_name(status));
    status = STATUS_OK;
    for (uint32_t i = 0; i < rows.count && status == STATUS_OK; i++)
        status = realm_insert(fiber, txn, copy, rows.ids[i], rows.values[i]);
    uint64_t floor;
    if (status == STATUS_OK)
        status = realm_commit(txn);
    else
        txn_rollback(txn, &floor);
    schema_release(fiber->cluster, schema);
    return status;
}

/* The same definition again; an outcome other than OK is told instead of copying. */
static enum status rebuild(struct realm_fiber *fiber, enum status outcome) {
    struct schema *schema = schema_hold(fiber->cluster);
    struct ddl_copying copying;
    struct ddl_change change = {
        .kind = DDL_REBUILD_TABLE,
        .database = REALM_DATABASE,
        .name = SLICE_LITERAL("t"),
        .definition = schema_table(schema, REALM_DATABASE, SLICE_LITERAL("t"))->definition,
        .based_on = schema_version(schema),
        .copying = &copying,
        .held = schema};
    enum status status = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
    if (status != STATUS_BUSY) return status;
    if (outcome == STATUS_OK) outcome = copy_rows(fiber, &copying);
    return cluster_ddl_copied(fiber->cluster, &fiber->waiter, &copying, outcome);
}

static void rebuild_well(struct realm_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = rebuild(fiber, STATUS_OK);
}

static void rebuild_badly(struct realm_fiber *fiber) {
    enum status *status_out = fiber->argument;
    *status_out = rebuild(fiber, STATUS_TRUNCATED);
}

static void expect_rows(struct realm_fiber *fiber) {
    static struct realm_rows rows;
    const struct table *table = realm_table(fiber->cluster, "t");
    struct txn *txn = realm_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(realm_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(realm_commit(txn) == STATUS_OK);
    cr_assert_eq(rows.count, 700, "%u rows", rows.count);
    CHECK(realm_insert_now(fiber, table, 5000, 9000) == STATUS_OK);
    CHECK((table->definition->options & TABLE_FROZEN) == 0);
}

static struct realm *realm_with_rows(void) {
    struct realm *realm = realm_open(&wide);
    realm_call(realm, NODE_SQL_FIRST, create_plain, NULL);
    realm_call(realm, NODE_SQL_FIRST, insert_rows, NULL);
    return realm;
}

static uint64_t table_id(struct realm *realm) {
    return realm_table(realm_node(realm, NODE_SQL_FIRST + 1)->cluster, "t")->definition->id;
}

Test(ddl, a_rebuilt_table_has_every_row_while_others_write) {
    struct realm *realm = realm_with_rows();
    uint64_t before = table_id(realm);
    enum status status = STATUS_BUSY;
    realm_spawn(realm, NODE_SQL_FIRST, rebuild_well, &status);
    realm_spawn(realm, NODE_SQL_FIRST + 1, write_meanwhile, NULL);
    realm_run_fibers(realm, 60000000);
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
    cr_assert_neq(table_id(realm), before);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_rows, NULL);
    realm_run_for(realm, 1000000);
    cr_assert_eq(fake_store_value(&realm->store, "drop/0000000001").size, 0);
    realm_close(realm);
}

Test(ddl, a_copy_that_fails_leaves_the_table_as_it_was) {
    struct realm *realm = realm_with_rows();
    uint64_t before = table_id(realm);
    enum status status = STATUS_BUSY;
    realm_call(realm, NODE_SQL_FIRST, rebuild_badly, &status);
    cr_assert_eq(status, STATUS_CANCELLED, "%s", status_name(status));
    cr_assert_eq(table_id(realm), before);
    realm_call(realm, NODE_SQL_FIRST + 1, expect_rows, NULL);
    realm_run_for(realm, 1000000);
    cr_assert_eq(fake_store_value(&realm->store, "table/0000000002").size, 0);
    cr_assert_eq(fake_store_value(&realm->store, "drop/0000000002").size, 0);
    realm_close(realm);
}

Test(ddl, a_rebuild_survives_its_controller_at_any_message) {
    for (uint64_t messages = 1; messages < 110; messages += 9) {
        struct realm *realm = realm_with_rows();
        change_without_controller(realm, rebuild_well, messages);
        realm_call(realm, NODE_SQL_FIRST + 1, expect_rows, NULL);
        realm_close(realm);
    }
}

Test(ddl, a_rebuild_whose_daemon_dies_is_taken_back_or_done) {
    for (uint64_t messages = 1; messages < 400; messages += 21) {
        struct realm *realm = realm_with_rows();
        enum status status = STATUS_BUSY;
        realm_spawn(realm, NODE_SQL_FIRST, rebuild_well, &status);
        realm_run_messages(realm, messages);
        realm_abandon_fibers(realm);
        realm_kill(realm, NODE_SQL_FIRST);
        realm_run_for(realm, 3000000);
        realm_start(realm, NODE_SQL_FIRST);
        realm_run_for(realm, 1000000);
        cr_assert_eq(fake_store_value(&realm->store, "job").size, 0, "after %d", (int)messages);
        realm_call(realm, NODE_SQL_FIRST + 1, expect_rows, NULL);
        realm_close(realm);
    }
}
