/* test_overflow.c: long rows, which are stored as a stub and separate parts.
 *
 * The limit for a row is lowered to 20 kB here. Long rows must be read, changed and undone like
 * other rows, and no part may outlive its row.
 */
#include <criterion/criterion.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/write.h"
#include "row/program/program.h"
#include "row/text/collation.h"
#include "storage/inspect.h"
#include "tests/unit/cluster/fixture_moves.h"

#define ROW_COUNT   12 /* The rows with an even id are long. */
#define LONG_BYTES  40000
#define PART_BYTES  8000
#define PARTS_A_ROW (LONG_BYTES / PART_BYTES)

enum { ID, VALUE, BODY, COLUMN_COUNT };

static const struct test_cluster_options replicated = {.storage_nodes = 2,
                                                       .replicas = 2,
                                                       .shards_per_node = 2,
                                                       .sql_nodes = 2,
                                                       .row_bytes_max = 20000,
                                                       .part_bytes = PART_BYTES};

/* ---- the table of fixture_tables.h, with an extra LONGBLOB column ---- */

static const struct table *table_of(struct test_cluster_fiber *fiber) {
    return test_cluster_table(fiber->cluster, "t");
}

/* Adds the LONGBLOB column to the existing table, as an application would. */
static void add_body(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    struct table_definition definition = *table_of(fiber)->definition;
    struct column_definition columns[COLUMN_COUNT] = {
        definition.columns[ID],
        definition.columns[VALUE],
        {.name = SLICE_LITERAL("body"),
         .type = {.kind = COLUMN_LONGBLOB, .collation = COLLATION_BINARY}}};
    definition.columns = columns;
    definition.column_count = COLUMN_COUNT;
    const struct ddl_change change = {.kind = DDL_ALTER_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("t"),
                                      .definition = &definition,
                                      .based_on = schema_version(schema),
                                      .held = schema};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

/* Returns a value that is long if `stamp` is even. Long values differ only in their last byte,
 * which is never in the prefix that stays in the row. A comparison must therefore fetch the whole
 * value. */
static struct value body_of(struct test_cluster_fiber *fiber, int64_t stamp) {
    size_t size = stamp % 2 == 0 ? LONG_BYTES : 10;
    uint8_t *bytes = arena_alloc(&fiber->arena, size);
    for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)(i % 251);
    bytes[size - 1] = (uint8_t)stamp;
    return value_of_string(slice_of(bytes, size), COLLATION_BINARY);
}

static struct slice row_of(struct test_cluster_fiber *fiber, int64_t id, int64_t value,
                           int64_t stamp) {
    const struct value values[] = {value_of_int(id), value_of_int(value), body_of(fiber, stamp)};
    struct buffer bytes = buffer_of(&fiber->arena);
    struct slice row;
    CHECK(row_encode(table_of(fiber)->layout, values, &bytes, &row) == STATUS_OK);
    return row;
}

/* Writes one row in the current statement. The old row that it passes deliberately has a wrong
 * `body`, because shards must find the old row's separately stored values by themselves. */
static enum status write_row(struct test_cluster_fiber *fiber, struct txn *txn,
                             enum row_write_kind kind, int64_t id, int64_t stamp) {
    const struct row_write write = {kind, row_of(fiber, id, id, stamp), row_of(fiber, id, id, 99),
                                    false};
    const struct write_spec spec = {
        .table = table_of(fiber), .writes = &write, .count = 1, .extent = WRITE_WHOLE_STATEMENT};
    return txn_write(txn, &spec, &fiber->arena);
}

static void write_now(struct test_cluster_fiber *fiber, enum row_write_kind kind, int64_t id,
                      int64_t stamp) {
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    txn_begin_statement(txn);
    CHECK(write_row(fiber, txn, kind, id, stamp) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    add_body(fiber);
    for (int64_t id = 0; id < ROW_COUNT; id++) write_now(fiber, ROW_INSERT, id, id);
}

static struct test_cluster *test_cluster_with_rows(void) {
    struct test_cluster *test_cluster = test_cluster_open(&replicated);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    return test_cluster;
}

/* Checks that each storage daemon holds the separately stored values of exactly `count` long rows.
 * Closes the cluster. */
static void expect_long_rows(struct test_cluster *test_cluster, uint64_t count) {
    struct arena scratch;
    arena_open(&scratch, &test_cluster->chunks.source, 0);
    test_cluster_run_for(test_cluster, 1000000);
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct inspect_shard shard;
        uint64_t parts = 0;
        if (test_cluster->nodes[i].kind != TEST_CLUSTER_STORE || !test_cluster->nodes[i].is_up)
            continue;
        for (uint32_t at = 0; inspect_shard_at(test_cluster->nodes[i].store, at, &scratch, &shard);
             at++) {
            struct inspect_contents rows;
            cr_assert(inspect_contents_at(test_cluster->nodes[i].store, at, NULL, &scratch, &rows));
            cr_assert_eq(rows.part_count, rows.found_part_count);
            cr_assert_eq(rows.named_part_count, rows.found_part_count);
            parts += rows.part_count;
        }
        cr_assert_eq(parts, count * PARTS_A_ROW);
    }
    arena_close(&scratch);
    test_cluster_close(test_cluster);
}

static void run_and_expect(void (*run)(struct test_cluster_fiber *fiber), uint64_t long_rows) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    test_cluster_call(test_cluster, NODE_SQL_FIRST, run, NULL);
    expect_long_rows(test_cluster, long_rows);
}

/* ---- reading ---- */

static struct scan_spec all_rows(struct test_cluster_fiber *fiber) {
    struct buffer positions = buffer_of(&fiber->arena);
    scan_add_range(&positions, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    return (struct scan_spec){.table = table_of(fiber),
                              .position_kind = POSITION_RANGES,
                              .positions = buffer_slice(&positions),
                              .position_count = 1};
}

static struct scan_spec one_row(struct test_cluster_fiber *fiber, int64_t id) {
    struct buffer key = buffer_of(&fiber->arena), positions = key;
    const struct value value = value_of_int(id);
    CHECK(key_of_values(table_of(fiber)->index_keys[0], &value, 1, &key) == STATUS_OK);
    scan_add_point(&positions, buffer_slice(&key));
    return (struct scan_spec){.table = table_of(fiber),
                              .position_kind = POSITION_POINTS,
                              .positions = buffer_slice(&positions),
                              .position_count = 1,
                              .extent = SCAN_WHOLE_STATEMENT};
}

struct found {
    struct slice rows[2 * ROW_COUNT];
    uint32_t count;
    enum status status;
};

static struct found take_all(struct test_cluster_fiber *fiber, struct scan *scan) {
    struct found found = {0};
    struct scan_batch batch;
    while ((found.status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            CHECK(found.count < ARRAY_COUNT(found.rows));
            found.rows[found.count++] = arena_copy(&fiber->arena, batch.rows[i].bytes);
        }
    scan_close(scan);
    return found;
}

static struct found find(struct test_cluster_fiber *fiber, struct txn *txn,
                         const struct scan_spec *spec) {
    struct scan *scan;
    txn_begin_statement(txn);
    CHECK(scan_open(txn, spec, &fiber->arena, &scan) == STATUS_OK);
    struct found found = take_all(fiber, scan);
    CHECK(found.status == STATUS_END);
    return found;
}

static void expect_row(struct test_cluster_fiber *fiber, struct txn *txn, int64_t id, int64_t value,
                       int64_t stamp) {
    const struct scan_spec spec = one_row(fiber, id);
    const struct found found = find(fiber, txn, &spec);
    CHECK(found.count == 1 && slice_equal(found.rows[0], row_of(fiber, id, value, stamp)));
}

/* Builds the filter WHERE body = ?. */
static void filter_by_body(struct test_cluster_fiber *fiber, struct program_builder *builder) {
    program_builder_open(builder, &fiber->arena, COLUMN_COUNT);
    program_begin(builder, SECTION_FILTER);
    program_set_filter(builder, program_emit_compare(builder, PROGRAM_EQ, operand_column(BODY),
                                                     operand_param(0), COLLATION_BINARY));
}

static struct slice bytes_of_program(struct program_builder *builder) {
    struct buffer bytes = buffer_of(builder->arena);
    CHECK(program_builder_finish(builder, &bytes) == STATUS_OK);
    return buffer_slice(&bytes);
}

static struct slice parameter_of(struct test_cluster_fiber *fiber, struct value value) {
    struct buffer bytes = buffer_of(&fiber->arena);
    value_encode(&value, &bytes);
    return buffer_slice(&bytes);
}

static void read_in_all_ways(struct test_cluster_fiber *fiber) {
    /* Each autocommit read first tries to do without a snapshot (T8). */
    for (int64_t id = 0; id < ROW_COUNT; id++) {
        struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        expect_row(fiber, txn, id, id, id);
        CHECK(id % 2 == 0 || txn_read_count(txn) == 1);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
    }
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (uint32_t way = 0; way < 8; way++) {
        struct scan_spec spec = all_rows(fiber);
        spec.order = SCAN_INDEX_ORDER;
        spec.index = way & 1;
        spec.lock_mode = way & 2 ? LOCK_EXCLUSIVE : LOCK_NONE;
        spec.flags = way & 4 ? READ_DESCENDING : 0;
        const struct found found = find(fiber, txn, &spec);
        CHECK(found.count == ROW_COUNT);
        for (int64_t i = 0; i < ROW_COUNT; i++) {
            int64_t id = way & 4 ? ROW_COUNT - 1 - i : i;
            CHECK(slice_equal(found.rows[i], row_of(fiber, id, id, id)));
        }
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, long_rows_are_read_whole_and_in_their_order) {
    run_and_expect(read_in_all_ways, ROW_COUNT / 2);
}

static void read_ids(struct test_cluster_fiber *fiber) {
    struct program_builder builder;
    struct scan_spec spec = all_rows(fiber);
    const struct column_type type = column_type_bigint(COLUMN_NOT_NULL);
    program_builder_open(&builder, &fiber->arena, COLUMN_COUNT);
    program_begin(&builder, SECTION_FILTER);
    program_set_filter(&builder,
                       program_emit_unary(&builder, PROGRAM_IS_NOT_NULL, operand_column(BODY)));
    program_begin(&builder, SECTION_OUTPUT);
    program_add_output(&builder, operand_column(ID), &type);
    spec.program = bytes_of_program(&builder);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(find(fiber, txn, &spec).count == ROW_COUNT);
    CHECK(txn_read_count(txn) == 4 && txn_read_bytes(txn) < 1000);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, reading_other_columns_fetches_no_part) { run_and_expect(read_ids, ROW_COUNT / 2); }

/* Searches for each row by its `body`. For an even `stamp` the value is long, so the filter's
 * parameter is too long for a message and the SQL daemon must run the filter itself (OVERFLOW-3).
 */
static void filter_bodies(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t stamp = 0; stamp <= ROW_COUNT; stamp++) {
        struct program_builder builder;
        struct scan_spec spec = all_rows(fiber);
        filter_by_body(fiber, &builder);
        spec.program = bytes_of_program(&builder);
        spec.parameters = parameter_of(fiber, body_of(fiber, stamp));
        spec.row_limit = 1;
        spec.flags = READ_ONE_OF_EACH;
        const struct found found = find(fiber, txn, &spec);
        CHECK(found.count == (stamp < ROW_COUNT));
        CHECK(found.count == 0 || slice_equal(found.rows[0], row_of(fiber, stamp, stamp, stamp)));
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, a_filter_sees_the_whole_value_and_a_limit_counts_what_passes) {
    run_and_expect(filter_bodies, ROW_COUNT / 2);
}

/* Counts the rows whose body equals, and then differs from, a prefix of the long values. A filter
 * that saw only the beginning of each value, which stays in the row, would get both counts wrong.
 */
static void count_beginnings(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int op = PROGRAM_EQ; op <= PROGRAM_NE; op++) {
        struct program_builder builder;
        struct scan_spec spec = all_rows(fiber);
        const struct column_type type = column_type_bigint(COLUMN_NOT_NULL);
        struct value beginning = body_of(fiber, 0);
        beginning.size = 4 * INDEX_KEY_BYTES_MAX;
        program_builder_open(&builder, &fiber->arena, COLUMN_COUNT);
        program_begin(&builder, SECTION_FILTER);
        program_set_filter(&builder,
                           program_emit_compare(&builder, (enum program_op)op, operand_column(BODY),
                                                operand_param(0), COLLATION_BINARY));
        program_begin(&builder, SECTION_OUTPUT);
        program_add_aggregate(&builder, AGGREGATE_COUNT_ROWS, OPERAND_NONE, &type);
        spec.program = bytes_of_program(&builder);
        spec.parameters = parameter_of(fiber, beginning);
        spec.is_collected = 1;
        const struct found found = find(fiber, txn, &spec);
        const struct row_layout *layout = row_layout_of_types(&type, 1, &fiber->arena);
        int64_t count = 0;
        for (uint32_t i = 0; i < found.count; i++)
            count += row_value(layout, found.rows[i], 0, NULL).i;
        CHECK(count == (op == PROGRAM_EQ ? 0 : ROW_COUNT));
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, an_aggregate_never_takes_a_stub_for_its_row) {
    run_and_expect(count_beginnings, ROW_COUNT / 2);
}

static void read_beyond_budget(struct test_cluster_fiber *fiber) {
    const struct scan_spec spec = one_row(fiber, 0);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct arena small;
    struct scan *scan;
    arena_open(&small, fiber->arena.source, LONG_BYTES);
    txn_begin_statement(txn);
    CHECK(scan_open(txn, &spec, &small, &scan) == STATUS_OK);
    CHECK(take_all(fiber, scan).status == STATUS_FULL && arena_over_budget(&small));
    arena_close(&small);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, a_row_beyond_the_budget_is_refused) {
    run_and_expect(read_beyond_budget, ROW_COUNT / 2);
}

/* ---- writing ---- */

static void write_beside_snapshot(struct test_cluster_fiber *fiber) {
    struct txn *old = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(txn_take_snapshot(old) == STATUS_OK);
    write_now(fiber, ROW_UPDATE, 0, 20); /* A long row stays long. */
    write_now(fiber, ROW_UPDATE, 1, 22); /* A short row becomes long. */
    write_now(fiber, ROW_UPDATE, 2, 21); /* A long row becomes short. */
    write_now(fiber, ROW_DELETE, 4, 1);
    struct txn *new = test_cluster_begin(fiber, TXN_EXPLICIT);
    expect_row(fiber, new, 0, 0, 20);
    expect_row(fiber, new, 1, 1, 22);
    expect_row(fiber, new, 2, 2, 21);
    for (int64_t id = 0; id < 5; id++) expect_row(fiber, old, id, id, id);
    CHECK(test_cluster_commit(old) == STATUS_OK && test_cluster_commit(new) == STATUS_OK);
}

Test(overflow, parts_are_deleted_with_their_row_but_stay_in_a_snapshot) {
    run_and_expect(write_beside_snapshot, ROW_COUNT / 2 - 1);
}

static void write_and_undo(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    txn_begin_statement(txn);
    CHECK(write_row(fiber, txn, ROW_UPDATE, 0, 20) == STATUS_OK);
    CHECK(write_row(fiber, txn, ROW_UPDATE, 0, 22) == STATUS_OK);
    CHECK(write_row(fiber, txn, ROW_INSERT, 2, 24) == STATUS_DUPLICATE);
    uint32_t savepoint = txn_savepoint(txn);
    txn_begin_statement(txn);
    CHECK(write_row(fiber, txn, ROW_DELETE, 0, 1) == STATUS_OK);
    CHECK(write_row(fiber, txn, ROW_INSERT, 50, 26) == STATUS_OK);
    CHECK(txn_rollback_to(txn, savepoint) == STATUS_OK);
    expect_row(fiber, txn, 0, 0, 22);
    expect_row(fiber, txn, 2, 2, 2);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, parts_are_undone_with_their_statement) {
    run_and_expect(write_and_undo, ROW_COUNT / 2);
}

static void write_under_open_scan(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 0; id < 4; id += 2) {
        struct scan_spec spec = id == 0 ? all_rows(fiber) : one_row(fiber, id);
        struct scan *scan;
        spec.order = SCAN_INDEX_ORDER;
        txn_begin_statement(txn);
        CHECK(scan_open(txn, &spec, &fiber->arena, &scan) == STATUS_OK);
        CHECK(write_row(fiber, txn, ROW_DELETE, id, 1) == STATUS_OK);
        const struct found found = take_all(fiber, scan);
        CHECK(found.status == STATUS_END && slice_equal(found.rows[0], row_of(fiber, id, id, id)));
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, a_row_that_was_found_stays_whole_whatever_its_statement_writes) {
    run_and_expect(write_under_open_scan, ROW_COUNT / 2 - 2);
}

static enum status delete_where(struct test_cluster_fiber *fiber, struct txn *txn,
                                struct slice program) {
    const struct scan_spec all = all_rows(fiber);
    const struct change_spec spec = {.table = all.table,
                                     .kind = CHANGE_DELETE,
                                     .position_kind = POSITION_RANGES,
                                     .positions = all.positions,
                                     .position_count = 1,
                                     .program = program,
                                     .parameters = parameter_of(fiber, body_of(fiber, 1))};
    struct change_result result;
    txn_begin_statement(txn);
    return txn_change(txn, &spec, &fiber->arena, &result);
}

static void change_where_they_are(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct program_builder builder;
    CHECK(txn_take_snapshot(txn) == STATUS_OK);
    /* This update makes the row's separately stored values newer than the transaction's snapshot
     * (PARTICIPANT-PARTS-3). */
    write_now(fiber, ROW_UPDATE, 0, 20);
    CHECK(test_cluster_change_all(fiber, txn, table_of(fiber), 100) == STATUS_OK);
    CHECK(txn_read_count(txn) == 0);
    expect_row(fiber, txn, 0, 100, 20);
    filter_by_body(fiber, &builder);
    CHECK(delete_where(fiber, txn, bytes_of_program(&builder)) == STATUS_UNSUPPORTED);
    expect_row(fiber, txn, 1, 101, 1);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, shards_update_other_columns_but_refuse_updates_that_need_the_value) {
    run_and_expect(change_where_they_are, ROW_COUNT / 2);
}

static void delete_unread(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(delete_where(fiber, txn, SLICE_EMPTY) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

Test(overflow, a_pushed_down_delete_also_deletes_the_parts) { run_and_expect(delete_unread, 0); }

static void index_and_read(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_add_index(fiber, "t", "once", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct scan_spec spec = all_rows(fiber);
    spec.index = 2;
    CHECK(find(fiber, txn, &spec).count == ROW_COUNT);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    /* The delete would fail if the row had no entry in the new index. */
    write_now(fiber, ROW_DELETE, 0, 1);
}

Test(overflow, a_new_index_has_rows_and_no_parts) {
    run_and_expect(index_and_read, ROW_COUNT / 2 - 1);
}

/* ---- failures after each number of messages ---- */

/* Updates two rows, so that the commit needs a prepare. One of the rows was long before. */
static void write_two(struct test_cluster_fiber *fiber) {
    enum status *status = fiber->argument;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    txn_begin_statement(txn);
    *status = write_row(fiber, txn, ROW_UPDATE, 0, 20);
    if (*status == STATUS_OK) *status = write_row(fiber, txn, ROW_UPDATE, 3, 22);
    if (*status == STATUS_OK) {
        *status = test_cluster_commit(txn);
    } else if (txn_fail_statement(txn) == STATUS_OK) {
        /* A write has failed and its statement is undone, so this commit must store nothing. */
        waiter_clear_cancel(&fiber->waiter);
        enum status ended = test_cluster_commit(txn);
        CHECK(ended == STATUS_OK || ended == STATUS_ABORTED);
    } else {
        txn_rollback(txn, &floor);
    }
    /* A killed commit leaves the waiter in the queue of woken fibers. */
    waiter_close(&fiber->waiter);
}

static void expect_two(struct test_cluster_fiber *fiber) {
    bool is_done = *(const enum status *)fiber->argument == STATUS_OK;
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    expect_row(fiber, txn, 0, 0, is_done ? 20 : 0);
    expect_row(fiber, txn, 3, 3, is_done ? 22 : 3);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

enum blow { BLOW_KILL_QUERY, BLOW_FIRST_STORE, BLOW_SECOND_STORE };

/* Injects the failure at many points of a transaction, and returns how often the transaction
 * failed. */
static uint32_t strike_at_any_moment(enum blow blow) {
    uint32_t failed_count = 0;
    bool is_late = false;
    for (uint64_t messages = 1; !is_late; messages += 2) {
        struct test_cluster *test_cluster = test_cluster_with_rows();
        enum status status = STATUS_END;
        uint16_t store = (uint16_t)(NODE_STORAGE_FIRST + (blow == BLOW_SECOND_STORE));
        struct test_cluster_fiber *fiber =
            test_cluster_spawn(test_cluster, NODE_SQL_FIRST, write_two, &status);
        test_cluster_run_messages(test_cluster, messages);
        is_late = fiber->is_done;
        if (blow != BLOW_KILL_QUERY) test_cluster_kill(test_cluster, store);
        if (blow == BLOW_KILL_QUERY && !is_late) waiter_cancel(&fiber->waiter, CANCEL_QUERY);
        test_cluster_run_fibers(test_cluster, 30000000);
        if (blow != BLOW_KILL_QUERY) test_cluster_start(test_cluster, store);
        test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, expect_two, &status);
        failed_count += status != STATUS_OK;
        expect_long_rows(test_cluster, ROW_COUNT / 2 + (status == STATUS_OK));
    }
    return failed_count;
}

Test(overflow, a_killed_write_leaves_no_stub_and_no_part) {
    cr_assert_gt(strike_at_any_moment(BLOW_KILL_QUERY), 5);
}

Test(overflow, a_failover_leaves_rows_whole) {
    cr_assert_gt(strike_at_any_moment(BLOW_FIRST_STORE) + strike_at_any_moment(BLOW_SECOND_STORE),
                 5);
}

/* ---- moves of buckets ---- */

static void move_after_first_row(struct test_cluster_fiber *fiber) {
    const struct bucket_set all = test_moves_every(0, 1);
    const struct scan_spec spec = all_rows(fiber);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    struct scan *scan;
    struct scan_batch batch;
    txn_begin_statement(txn);
    CHECK(scan_open(txn, &spec, &fiber->arena, &scan) == STATUS_OK);
    CHECK(scan_next(scan, &batch) == STATUS_OK);
    const uint32_t first_count = batch.count;
    test_moves_run(fiber, &all, 3);
    const struct found found = take_all(fiber, scan);
    CHECK(found.status == STATUS_END && first_count + found.count == ROW_COUNT);
    for (uint32_t i = 0; i < found.count; i++) {
        const int64_t id = test_cluster_column(fiber, table_of(fiber), found.rows[i], ID);
        CHECK(slice_equal(found.rows[i], row_of(fiber, id, id, id)));
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

/* The scan has all stubs before the move, so only the requests for parts can be refused. */
Test(overflow, parts_are_read_in_the_shard_to_which_their_row_has_moved) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    struct test_moves moves = {.hides_configuration = true};
    test_moves_watch(&moves, test_cluster);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, move_after_first_row, NULL);
    cr_assert_gt(moves.refusal_count, 0);
    expect_long_rows(test_cluster, ROW_COUNT / 2);
}
