/* test_scan_divide.c: scans whose buckets move while they are open (E3a).
 *
 * Replies hold only a few rows here, so that every scan has a cursor in each shard when the buckets
 * move. The row with the id i has the value ROW_COUNT - i.
 */
#include <criterion/criterion.h>

#include "cluster/scan/scan.h"
#include "tests/unit/cluster/fixture_moves.h"

#define ROW_COUNT 240

/* Six shards, which are enough for lookups through an index table. */
static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 3, .sql_nodes = 2, .batch_rows = 8};

static const struct table *table_of(struct test_cluster_fiber *fiber) {
    return test_cluster_table(fiber->cluster, "t");
}

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    for (int64_t id = 0; id < ROW_COUNT; id++)
        CHECK(test_cluster_insert_now(fiber, table_of(fiber), id, ROW_COUNT - id) == STATUS_OK);
}

static void gather_in_shard_2(struct test_cluster_fiber *fiber) {
    const struct bucket_set all = test_moves_every(0, 1);
    test_moves_run(fiber, &all, 2);
}

static void run(void (*test)(struct test_cluster_fiber *fiber)) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    struct test_moves moves = {0};
    test_moves_watch(&moves, test_cluster);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, test, NULL);
    cr_assert_gt(moves.refusal_count, 0);
    test_cluster_close(test_cluster);
}

/* ---- a scan that is read in steps ---- */

struct reading {
    struct txn *txn;
    struct scan *scan;
    int64_t ids[ROW_COUNT];
    uint32_t count;
};

static struct scan_spec all_rows(struct test_cluster_fiber *fiber, uint32_t index) {
    struct buffer range = buffer_of(&fiber->arena);
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    return (struct scan_spec){.table = table_of(fiber),
                              .index = index,
                              .position_kind = POSITION_RANGES,
                              .positions = buffer_slice(&range),
                              .position_count = 1,
                              .order = SCAN_INDEX_ORDER};
}

/* Returns a scan of the `count` consecutive keys of an index from `first` on. */
static struct scan_spec some_keys(struct test_cluster_fiber *fiber, uint32_t index, int64_t first,
                                  uint32_t count) {
    struct buffer points = buffer_of(&fiber->arena);
    for (uint32_t i = 0; i < count; i++) {
        const struct value value = value_of_int(first + i);
        struct buffer key = buffer_of(&fiber->arena);
        CHECK(key_of_values(table_of(fiber)->index_keys[index], &value, 1, &key) == STATUS_OK);
        scan_add_point(&points, buffer_slice(&key));
    }
    return (struct scan_spec){.table = table_of(fiber),
                              .index = index,
                              .position_kind = POSITION_POINTS,
                              .positions = buffer_slice(&points),
                              .position_count = count,
                              .order = SCAN_INDEX_ORDER};
}

static void reading_open(struct test_cluster_fiber *fiber, struct reading *reading, struct txn *txn,
                         const struct scan_spec *spec) {
    *reading = (struct reading){.txn = txn};
    txn_begin_statement(txn);
    CHECK(scan_open(txn, spec, &fiber->arena, &reading->scan) == STATUS_OK);
}

/* Takes batches until the scan has returned at least `count` rows, or has ended. */
static void reading_take(struct test_cluster_fiber *fiber, struct reading *reading,
                         uint32_t count) {
    struct scan_batch batch;
    enum status status = STATUS_OK;
    while (reading->count < count && (status = scan_next(reading->scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            CHECK(reading->count < ROW_COUNT);
            reading->ids[reading->count++] =
                test_cluster_column(fiber, table_of(fiber), batch.rows[i].bytes, 0);
        }
    CHECK(status == STATUS_OK || status == STATUS_END);
}

/* Reads the remaining rows, and checks that the scan has returned `count` ids from `first` on. They
 * must differ by `step`, or may come in any order if that is 0. */
static void reading_finish(struct test_cluster_fiber *fiber, struct reading *reading, int64_t first,
                           int64_t step, uint32_t count) {
    bool is_seen[ROW_COUNT] = {0};
    reading_take(fiber, reading, UINT32_MAX);
    scan_close(reading->scan);
    CHECK(reading->count == count);
    for (uint32_t i = 0; i < count; i++) {
        CHECK(step == 0 || reading->ids[i] == first + step * i);
        CHECK(!is_seen[reading->ids[i]]);
        is_seen[reading->ids[i]] = true;
    }
}

/* ---- non-locking scans ---- */

/* Opens scans of all kinds at one snapshot, moves buckets twice, and checks their rows. */
static void read_across_moves(struct test_cluster_fiber *fiber) {
    static struct reading readings[7];
    struct scan_spec specs[] = {all_rows(fiber, 0),          all_rows(fiber, 0), all_rows(fiber, 1),
                                all_rows(fiber, 0),          all_rows(fiber, 0), all_rows(fiber, 0),
                                some_keys(fiber, 0, 20, 200)};
    specs[1].flags = READ_DESCENDING;
    specs[3].order = SCAN_ANY_ORDER;
    specs[4].row_limit = 150;
    specs[5].reads_ahead = 1;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (size_t i = 0; i < ARRAY_COUNT(specs); i++)
        reading_open(fiber, &readings[i], txn, &specs[i]);
    for (uint32_t move = 0; move < 2; move++) {
        for (size_t i = 0; i < ARRAY_COUNT(specs); i++)
            reading_take(fiber, &readings[i], 30 + 50 * move);
        const struct bucket_set buckets = test_moves_every(0, 2 + move);
        test_moves_run(fiber, &buckets, (uint16_t)(5 - 4 * move));
    }
    reading_finish(fiber, &readings[0], 0, 1, ROW_COUNT);
    reading_finish(fiber, &readings[1], ROW_COUNT - 1, -1, ROW_COUNT);
    reading_finish(fiber, &readings[2], ROW_COUNT - 1, -1, ROW_COUNT);
    reading_finish(fiber, &readings[3], 0, 0, ROW_COUNT);
    reading_finish(fiber, &readings[4], 0, 1, 150);
    reading_finish(fiber, &readings[5], 0, 1, ROW_COUNT);
    reading_finish(fiber, &readings[6], 20, 1, 200);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(scan_divide, open_scans_see_each_row_once_and_in_order) { run(read_across_moves); }

static void read_from_one_shard(struct test_cluster_fiber *fiber) {
    gather_in_shard_2(fiber);
    read_across_moves(fiber);
}

Test(scan_divide, a_scan_of_one_shard_begins_to_merge) { run(read_from_one_shard); }

static void read_by_hints(struct test_cluster_fiber *fiber) {
    test_moves_of(fiber)->hides_configuration = true;
    read_from_one_shard(fiber);
}

Test(scan_divide, the_hints_in_refusals_suffice_without_the_controller) { run(read_by_hints); }

/* Moves buckets between the first rows of a scan, there and partly back. Returns the number of
 * parts that still pass over their shards after three quarters of the rows. */
static uint32_t parts_after_moves(struct test_cluster_fiber *fiber, const struct scan_spec *spec,
                                  int64_t step) {
    static struct reading reading;
    gather_in_shard_2(fiber);
    reading_open(fiber, &reading, test_cluster_begin(fiber, TXN_EXPLICIT), spec);
    for (uint32_t move = 0; move < 9; move++) {
        reading_take(fiber, &reading, reading.count + 6);
        const struct bucket_set buckets = test_moves_every(move % 6, 7);
        test_moves_run(fiber, &buckets, move < 6 ? 3 : 2);
    }
    reading_take(fiber, &reading, ROW_COUNT * 3 / 4);
    uint32_t count = 0;
    for (uint32_t i = 0; i < reading.scan->part_count; i++) {
        const struct scan_part *part = reading.scan->parts[i];
        count += part->state == PART_FULL ? part->has_more : part->state != PART_DONE;
    }
    reading_finish(fiber, &reading, step < 0 ? ROW_COUNT - 1 : 0, step, ROW_COUNT);
    CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
    return count;
}

static void read_across_many_moves(struct test_cluster_fiber *fiber) {
    struct scan_spec specs[] = {all_rows(fiber, 0), all_rows(fiber, 0), all_rows(fiber, 1),
                                all_rows(fiber, 0), all_rows(fiber, 0)};
    const int64_t steps[] = {1, -1, -1, 0, 1};
    specs[1].flags = READ_DESCENDING;
    specs[3].order = SCAN_ANY_ORDER;
    specs[4].reads_ahead = 1;
    for (size_t i = 0; i < ARRAY_COUNT(specs); i++)
        CHECK(parts_after_moves(fiber, &specs[i], steps[i]) <= 3);
}

Test(scan_divide, the_pieces_in_one_shard_are_united_again) { run(read_across_many_moves); }

static void read_newest(struct test_cluster_fiber *fiber) {
    struct test_moves *moves = test_moves_of(fiber);
    static struct reading reading;
    gather_in_shard_2(fiber);
    moves->hides_configuration = true;
    for (uint32_t count = 1; count <= 2; count++) {
        const struct bucket_set moved = test_moves_buckets_of(fiber, table_of(fiber), 0, 1);
        test_moves_run(fiber, &moved, count == 1 ? 3 : 4);
        struct scan_spec spec = some_keys(fiber, 0, 0, count);
        spec.extent = SCAN_WHOLE_STATEMENT;
        moves->snapshot_count = 0;
        reading_open(fiber, &reading, test_cluster_begin(fiber, TXN_AUTOCOMMIT), &spec);
        reading_finish(fiber, &reading, 0, 1, count);
        CHECK(moves->snapshot_count == count - 1);
        CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
        test_moves_run(fiber, &moved, 2);
        reading_open(fiber, &reading, test_cluster_begin(fiber, TXN_AUTOCOMMIT), &spec);
        reading_finish(fiber, &reading, 0, 1, count);
        CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
    }
}

Test(scan_divide, a_read_of_the_newest_rows_takes_a_snapshot_only_if_it_now_spans_shards) {
    run(read_newest);
}

/* ---- lookups through an index table ---- */

static void look_up(struct test_cluster_fiber *fiber) {
    static struct reading reading;
    test_moves_of(fiber)->hides_configuration = true;
    for (uint32_t round = 0; round < 6; round++) {
        const struct bucket_set buckets = test_moves_every(round % 3, 3);
        test_moves_run(fiber, &buckets, (uint16_t)(1 + round));
        const uint32_t count = round % 2 == 0 ? 1 : 40;
        struct scan_spec spec = some_keys(fiber, 1, 10 + round, count);
        spec.extent = SCAN_WHOLE_STATEMENT;
        reading_open(fiber, &reading, test_cluster_begin(fiber, TXN_AUTOCOMMIT), &spec);
        reading_finish(fiber, &reading, ROW_COUNT - 10 - round, -1, count);
        bool is_damaged = true;
        CHECK(txn_check_index_table(reading.txn, table_of(fiber), 1, &fiber->arena, &is_damaged) ==
              STATUS_OK);
        CHECK(!is_damaged);
        CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
    }
}

Test(scan_divide, lookups_follow_both_the_entries_and_the_rows) { run(look_up); }

/* ---- locking scans ---- */

static enum status try_to_lock(struct test_cluster_fiber *fiber, int64_t id) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    uint64_t floor;
    txn_set_lock_wait(txn, 10);
    enum status status = test_cluster_lock(fiber, txn, table_of(fiber), id, &value);
    txn_abort_and_wait(txn);
    txn_rollback(txn, &floor);
    return status;
}

/* Opens a locking scan, and moves the buckets of some rows that it has yet to reach. */
static void lock_across_move(struct test_cluster_fiber *fiber, struct reading *reading,
                             uint32_t row_limit) {
    struct bucket_set later = test_moves_buckets_of(fiber, table_of(fiber), 100, ROW_COUNT);
    const struct bucket_set earlier = test_moves_buckets_of(fiber, table_of(fiber), 0, 100);
    const struct bucket_set even = test_moves_every(0, 2);
    bucket_set_subtract(&later, &earlier);
    bucket_set_intersect(&later, &even);
    /* The move must begin first, because an older transaction keeps all buckets in place (E5). */
    test_moves_of(fiber)->delays_rows = true;
    test_moves_order(fiber, &later, 5);
    test_moves_sleep(fiber, 200000);
    struct scan_spec spec = all_rows(fiber, 0);
    spec.lock_mode = LOCK_EXCLUSIVE;
    spec.locks_ranges = 1;
    spec.row_limit = row_limit;
    reading_open(fiber, reading, test_cluster_begin(fiber, TXN_EXPLICIT), &spec);
    reading_take(fiber, reading, 20);
    test_moves_of(fiber)->delays_rows = false;
    test_moves_await(fiber, &later, 5);
}

static void lock_with_limit(struct test_cluster_fiber *fiber) {
    static struct reading reading;
    gather_in_shard_2(fiber);
    lock_across_move(fiber, &reading, 150);
    reading_finish(fiber, &reading, 0, 1, 150);
    for (int64_t id = 140; id < 170; id++)
        CHECK(try_to_lock(fiber, id) == (id < 150 ? STATUS_LOCK_TIMEOUT : STATUS_OK));
    CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
}

Test(scan_divide, a_divided_locking_scan_locks_nothing_after_its_limit) { run(lock_with_limit); }

static void lock_all(struct test_cluster_fiber *fiber) {
    static struct reading reading;
    gather_in_shard_2(fiber);
    lock_across_move(fiber, &reading, 0);
    reading_finish(fiber, &reading, 0, 1, ROW_COUNT);
    for (int64_t id = 1000; id < 1010; id++) {
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        uint64_t floor;
        txn_set_lock_wait(txn, 10);
        CHECK(test_cluster_insert(fiber, txn, table_of(fiber), id, id) == STATUS_LOCK_TIMEOUT);
        txn_rollback(txn, &floor);
    }
    CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
}

Test(scan_divide, a_divided_locking_scan_locks_its_range_in_all_shards) { run(lock_all); }

static void lock_in_rounds(struct test_cluster_fiber *fiber) {
    static struct reading reading;
    test_moves_of(fiber)->hides_configuration = true;
    for (uint32_t round = 0; round < 4; round++) {
        const struct bucket_set buckets = test_moves_every(round % 2, 3);
        test_moves_run(fiber, &buckets, (uint16_t)(1 + round));
        struct scan_spec spec = round < 2 ? all_rows(fiber, round) : some_keys(fiber, 0, 0, 200);
        spec.lock_mode = LOCK_EXCLUSIVE;
        spec.row_limit = round == 3 ? 70 : 0;
        reading_open(fiber, &reading, test_cluster_begin(fiber, TXN_EXPLICIT), &spec);
        reading_finish(fiber, &reading, round == 1 ? ROW_COUNT - 1 : 0, round == 1 ? -1 : 1,
                       round < 2    ? ROW_COUNT
                       : round == 2 ? 200
                                    : 70);
        CHECK(round < 3 || try_to_lock(fiber, 70) == STATUS_OK);
        CHECK(test_cluster_commit(reading.txn) == STATUS_OK);
    }
}

Test(scan_divide, a_round_of_locking_goes_on_in_the_new_shards) { run(lock_in_rounds); }
