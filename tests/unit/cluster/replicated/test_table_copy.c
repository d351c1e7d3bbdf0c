/* test_table_copy.c: the SQL daemon's copies of fully replicated tables (E9). The first SQL daemon
 * reads, and the second one writes. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"

#define READER    NODE_SQL_FIRST
#define WRITER    (NODE_SQL_FIRST + 1)
#define SECOND_US 1000000

static const struct test_cluster_options four_shards = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 4, .sql_nodes = 2};

/* A table, and the rows that a helper inserts into it or has read from it. */
struct sample {
    const char *name;
    uint32_t index;
    int64_t first, count, sum;
    uint64_t requests;
};

static void create(struct test_cluster_fiber *fiber) {
    const struct sample *sample = fiber->argument;
    CHECK(test_cluster_create_table(fiber, sample->name, TEST_CLUSTER_REPLICATED) == STATUS_OK);
}

static void insert(struct test_cluster_fiber *fiber) {
    const struct sample *sample = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, sample->name);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = sample->first; id < sample->first + sample->count; id++)
        CHECK(test_cluster_insert(fiber, txn, table, id, 1) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static struct sample read_in(struct test_cluster_fiber *fiber, struct txn *txn, const char *name,
                             uint32_t index) {
    static struct test_cluster_rows rows;
    const uint64_t before = txn_read_count(txn);
    CHECK(test_cluster_scan(fiber, txn, test_cluster_table(fiber->cluster, name), index, &rows) ==
          STATUS_OK);
    struct sample found = {.count = rows.count, .requests = txn_read_count(txn) - before};
    for (uint32_t i = 0; i < rows.count; i++) found.sum += rows.values[i];
    return found;
}

static void read_rows(struct test_cluster_fiber *fiber) {
    struct sample *sample = fiber->argument;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    *sample = read_in(fiber, txn, sample->name, sample->index);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void add_rows(struct test_cluster *test_cluster, const char *name, int64_t first,
                     int64_t count) {
    struct sample sample = {.name = name, .first = first, .count = count};
    if (first == 0) test_cluster_call(test_cluster, WRITER, create, &sample);
    test_cluster_call(test_cluster, WRITER, insert, &sample);
}

static struct sample read_all(struct test_cluster *test_cluster, const char *name) {
    struct sample sample = {.name = name};
    test_cluster_call(test_cluster, READER, read_rows, &sample);
    return sample;
}

static struct cluster *reader_of_cluster(struct test_cluster *test_cluster) {
    return test_cluster_node(test_cluster, READER)->cluster;
}

/* Opens a cluster in which the reader has a copy of the table `t`, with ten rows of the value 1. */
static struct test_cluster *open_with_copy(void) {
    struct test_cluster *test_cluster = test_cluster_open(&four_shards);
    add_rows(test_cluster, "t", 0, 10);
    cr_assert_eq(read_all(test_cluster, "t").requests, 1);
    test_cluster_run_for(test_cluster, SECOND_US);
    return test_cluster;
}

Test(table_copy, only_the_first_read_after_a_change_makes_a_request) {
    struct test_cluster *test_cluster = open_with_copy();
    for (uint32_t index = 0; index < 2; index++) {
        struct sample sample = {.name = "t", .index = index};
        test_cluster_call(test_cluster, READER, read_rows, &sample);
        cr_assert(sample.count == 10 && sample.requests == 0);
    }
    add_rows(test_cluster, "other", 0, 1);
    cr_assert_eq(read_all(test_cluster, "t").requests, 0);
    add_rows(test_cluster, "t", 10, 1);
    struct sample after = read_all(test_cluster, "t");
    cr_assert(after.count == 11 && after.requests == 1);
    after = read_all(test_cluster, "t");
    cr_assert(after.count == 11 && after.requests == 0);
    test_cluster_close(test_cluster);
}

static void write_and_look(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *writer = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_lock(fiber, writer, table, 3, &value) == STATUS_OK);
    CHECK(txn_read_count(writer) == 1);
    CHECK(read_in(fiber, writer, "t", 0).requests == 0);
    CHECK(test_cluster_change_all(fiber, writer, table, 1) == STATUS_OK);
    CHECK(read_in(fiber, writer, "t", 0).sum == 20);
    struct txn *other = test_cluster_begin(fiber, TXN_EXPLICIT);
    const struct sample beside = read_in(fiber, other, "t", 0);
    CHECK(beside.sum == 10 && beside.requests == 0);
    CHECK(test_cluster_commit(writer) == STATUS_OK);
    struct txn *later = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(read_in(fiber, later, "t", 0).sum == 20);
    /* The copy is now newer than this transaction's snapshot. */
    const struct sample old = read_in(fiber, other, "t", 0);
    CHECK(old.sum == 10 && old.requests == 1);
    CHECK(test_cluster_commit(other) == STATUS_OK && test_cluster_commit(later) == STATUS_OK);
}

Test(table_copy, locks_own_writes_and_old_snapshots_go_to_the_shard) {
    struct test_cluster *test_cluster = open_with_copy();
    test_cluster_call(test_cluster, READER, write_and_look, NULL);
    test_cluster_close(test_cluster);
}

static void write_two_tables(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "plain", TEST_CLUSTER_PLAIN) == STATUS_OK);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 0; id < 20; id++)
        CHECK(test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "plain"), id, 1) ==
              STATUS_OK);
    CHECK(test_cluster_insert(fiber, txn, test_cluster_table(fiber->cluster, "t"), 10, 1) ==
          STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static bool is_complete(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_COMPLETE && message->header.from_node == WRITER;
}

Test(table_copy, a_commit_is_seen_while_the_system_shard_has_only_prepared_it) {
    struct test_cluster *test_cluster = open_with_copy();
    test_cluster->drops = is_complete;
    test_cluster_call(test_cluster, WRITER, write_two_tables, NULL);
    cr_assert_eq(read_all(test_cluster, "t").count, 11);
    test_cluster_close(test_cluster);
}

Test(table_copy, a_new_primary_reports_the_changes_of_the_old_one) {
    struct test_cluster *test_cluster = open_with_copy();
    add_rows(test_cluster, "t", 10, 1);
    test_cluster_run_for(test_cluster, SECOND_US);
    const struct cluster_configuration *configuration =
        cluster_configuration(reader_of_cluster(test_cluster));
    test_cluster_kill(test_cluster, configuration_shard_find(configuration, SHARD_SYSTEM)->primary);
    test_cluster_run_for(test_cluster, 3 * SECOND_US);
    cr_assert_eq(read_all(test_cluster, "t").count, 11);
    cr_assert_eq(read_all(test_cluster, "t").requests, 0);
    test_cluster_close(test_cluster);
}

static void scan_across_a_change(struct test_cluster_fiber *fiber) {
    struct cluster *cluster = fiber->cluster;
    const struct table *table = test_cluster_table(cluster, "t");
    struct buffer all = buffer_of(&fiber->arena);
    scan_add_range(&all, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&all),
                                   .position_count = 1};
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct scan *scan;
    struct scan_batch batch;
    CHECK(scan_open(txn, &spec, &fiber->arena, &scan) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, table, 10, 1) == STATUS_OK);
    struct txn *later = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(txn_take_snapshot(later) == STATUS_OK);
    CHECK(cluster->table_copies.bytes > 0);
    CHECK(scan_next(scan, &batch) == STATUS_OK && batch.count == 10);
    scan_close(scan);
    CHECK(cluster->table_copies.bytes == 0);
    CHECK(test_cluster_commit(txn) == STATUS_OK && test_cluster_commit(later) == STATUS_OK);
}

Test(table_copy, discarded_rows_stay_until_their_scan_is_closed) {
    struct test_cluster *test_cluster = open_with_copy();
    test_cluster_call(test_cluster, READER, scan_across_a_change, NULL);
    test_cluster_close(test_cluster);
}

Test(table_copy, several_reads_share_a_long_load_and_a_change_restarts_it) {
    struct test_cluster *test_cluster = test_cluster_open(&four_shards);
    struct cluster *reader = reader_of_cluster(test_cluster);
    reader->options.batch_rows = 50;
    add_rows(test_cluster, "t", 0, 400);
    cr_assert_eq(read_all(test_cluster, "t").count, 400);
    cr_assert_gt(read_all(test_cluster, "t").requests, 0);
    add_rows(test_cluster, "t", -1, 1); /* This row belongs to the part that is already loaded. */
    test_cluster_run_for(test_cluster, SECOND_US);
    struct sample found = {.requests = 1};
    for (uint32_t i = 0; i < 20 && found.requests > 0; i++) {
        found = read_all(test_cluster, "t");
        cr_assert_eq(found.count, 401);
    }
    cr_assert_eq(found.requests, 0);
    cr_assert_eq(reader->table_copies.load_count, 2);
    test_cluster_close(test_cluster);
}

Test(table_copy, a_table_that_keeps_changing_is_not_loaded_by_every_read) {
    struct test_cluster *test_cluster = test_cluster_open(&four_shards);
    add_rows(test_cluster, "t", 0, 2000);
    for (int64_t id = 2000; id < 2020; id++) {
        add_rows(test_cluster, "t", id, 1);
        cr_assert_eq(read_all(test_cluster, "t").count, id + 1);
    }
    cr_assert_lt(reader_of_cluster(test_cluster)->table_copies.load_count, 10);
    test_cluster_close(test_cluster);
}

static enum copy_use use_of(struct cluster *cluster, const char *name) {
    return cluster_copy_use(cluster, test_cluster_table(cluster, name), 0);
}

Test(table_copy, a_table_without_room_is_read_from_the_shard_until_another_is_idle) {
    struct test_cluster *test_cluster = test_cluster_open(&four_shards);
    struct cluster *reader = reader_of_cluster(test_cluster);
    add_rows(test_cluster, "t", 0, 2000);
    add_rows(test_cluster, "u", 0, 2000);
    (void)read_all(test_cluster, "t");
    reader->options.copy_bytes_max = (uint32_t)(reader->table_copies.bytes * 7 / 4);
    cr_assert_eq(read_all(test_cluster, "u").count, 2000);
    cr_assert_eq(use_of(reader, "u"), COPY_USE_TOO_LARGE);
    cr_assert_gt(read_all(test_cluster, "u").requests, 0);
    cr_assert_eq(read_all(test_cluster, "t").requests, 0);
    cr_assert_eq(reader->table_copies.load_count, 2);
    test_cluster_run_for(test_cluster, 61 * (uint64_t)SECOND_US);
    (void)read_all(test_cluster, "u");
    cr_assert_eq(read_all(test_cluster, "u").requests, 0);
    cr_assert_leq(reader->table_copies.bytes, reader->options.copy_bytes_max);
    test_cluster_close(test_cluster);
}
