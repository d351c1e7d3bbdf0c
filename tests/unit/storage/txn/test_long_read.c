/* test_long_read.c: tests of snapshot reads that last many steps (T13), and of the groups that they
 * finish (T14). */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

#include "storage/txn/long_read.h"

/* Row `id` has k = id / GROUP_ROWS. */
enum { STEP_ROWS = 4, GROUP_ROWS = 3, ROW_COUNT = 60, INDEX_K = 2, PAUSE_US = 20000 };

static struct shard_world *world;

static struct store_common *store_of(uint32_t node) { return world_shard(world, node, 1)->store; }

static void open_with(uint32_t node_count, uint32_t row_count) {
    world = world_open(node_count, 1);
    world_create_table(world);
    for (uint32_t id = 0; id < row_count; id++)
        cr_assert_eq(ask(world, PUT(.id = id, .k = (int32_t)(id / GROUP_ROWS))), STATUS_OK);
    for (uint32_t node = 0; node < node_count; node++)
        store_of(node)->options.step_rows = STEP_ROWS;
}

static void close_world(void) {
    for (uint32_t node = 0; node < world->node_count; node++)
        cr_expect_eq(store_of(node)->long_read_bytes, 0);
    world_close(world);
}
TestSuite(long_read, .fini = close_world);

static struct message *long_scan(uint16_t index_id) {
    struct message *read = scan_of(world, 1, index_id);
    read->read.snapshot = world_snapshot(world);
    read->read.may_yield = 1;
    return read;
}

/* Sends a scan, and returns while it is between two steps. */
static struct message *begin(struct message *read) {
    store_of(0)->options.long_read_pause_us = PAUSE_US;
    cr_assert_eq(ask(world, read), WAITING);
    cr_assert_gt(store_of(0)->long_read_bytes, 0);
    return read;
}

MUST_USE static enum status finish(const struct message *read) {
    world_run_for(world, ROW_COUNT * PAUSE_US);
    return status_of(world, read);
}

static const struct rows *rows_of(struct message *read) {
    cr_assert_eq(ask(world, read), STATUS_OK);
    return &world_answer(world, read)->rows;
}

/* Returns a scan for SELECT k, COUNT(*) GROUP BY k HAVING FALSE, which the shard may finish. */
static struct message *grouping_scan(void) {
    const struct column_type count = column_type_bigint(0),
                             k = {.kind = COLUMN_INT, .collation = COLLATION_BINARY};
    struct program_builder builder;
    struct buffer bytes = buffer_of(&world->arena);
    program_builder_open(&builder, &world->arena, 3);
    builder.has_ordered_groups = true;
    program_add_group(&builder, operand_column(1), &k);
    program_add_aggregate(&builder, AGGREGATE_COUNT_ROWS, OPERAND_NONE, &count);
    cr_assert_eq(program_builder_finish(&builder, &bytes), STATUS_OK);
    program_builder_open(&builder, &world->arena, 2);
    program_begin(&builder, SECTION_FILTER);
    program_set_filter(&builder, program_emit_unary(&builder, PROGRAM_IS_NULL, operand_column(1)));
    cr_assert_eq(program_builder_finish(&builder, &bytes), STATUS_OK);
    struct message *read = long_scan(INDEX_K);
    read->read.program = buffer_slice(&bytes);
    return read;
}

Test(long_read, one_reply_has_the_rows_of_many_steps) {
    open_with(1, ROW_COUNT);
    const struct rows *rows = rows_of(long_scan(0));
    cr_expect(rows->row_count == ROW_COUNT && rows->examined == ROW_COUNT && !rows->more);
    struct message *short_scan = long_scan(0);
    short_scan->read.may_yield = 0;
    cr_expect_eq(rows_of(short_scan)->row_count, STEP_ROWS);
    struct message *limited = long_scan(0);
    limited->read.byte_limit = (uint32_t)rows->rows.size / 2;
    cr_expect_eq(rows_of(limited)->row_count, ROW_COUNT / 2);
}

Test(long_read, a_request_ends_after_a_bounded_number_of_steps) {
    open_with(1, LONG_READ_STEPS_MAX * STEP_ROWS + ROW_COUNT);
    const struct rows *first = rows_of(long_scan(0));
    cr_expect_eq(first->more, ROWS_MORE_FULL);
    struct message *rest = long_scan(0);
    rest->read.resume = first->resume;
    cr_expect_eq(first->row_count + rows_of(rest)->row_count,
                 LONG_READ_STEPS_MAX * STEP_ROWS + ROW_COUNT);
}

Test(long_read, a_read_replies_early_if_other_reads_have_the_memory) {
    open_with(1, ROW_COUNT);
    const struct message *first = begin(long_scan(0));
    store_of(0)->budget.long_read_bytes = store_of(0)->long_read_bytes;
    const struct rows *rows = rows_of(long_scan(0));
    cr_expect(rows->row_count == STEP_ROWS && rows->more == ROWS_MORE_FULL);
    cr_expect_eq(finish(first), STATUS_OK);
}

Test(long_read, commits_between_the_steps_proceed_and_stay_invisible) {
    open_with(1, ROW_COUNT);
    const struct message *read = begin(long_scan(INDEX_K));
    cr_assert_eq(ask(world, PUT(.id = 0, .k = ROW_COUNT)), STATUS_OK);
    cr_assert_eq(ask(world, PUT(.id = ROW_COUNT, .k = ROW_COUNT)), STATUS_OK);
    cr_assert_eq(status_of(world, read), WAITING);
    cr_assert_eq(finish(read), STATUS_OK);
    cr_expect_eq(world_answer(world, read)->rows.row_count, ROW_COUNT);
}

Test(long_read, each_step_checks_the_snapshot) {
    open_with(1, ROW_COUNT);
    const struct message *read = begin(long_scan(0));
    primary_of(world, 1)->times.history_start = read->read.snapshot + 1;
    cr_expect_eq(finish(read), STATUS_SNAPSHOT_ENDED);
}

Test(long_read, each_step_checks_the_schema) {
    open_with(1, ROW_COUNT);
    const struct message *read = begin(grouping_scan());
    cr_assert_eq(world_change_schema(world, SCHEMA_DROP, WORLD_TABLE, 2), STATUS_OK);
    cr_expect_eq(finish(read), STATUS_OLD_SCHEMA);
}

Test(long_read, each_step_checks_the_buckets) {
    open_with(1, ROW_COUNT);
    const struct message *read = begin(long_scan(0));
    struct shard *shard = primary_of(world, 1);
    const struct bucket_set gone = set_of(world, ROW_COUNT - 1);
    struct bucket_set owned = ownership_owned(shard);
    bucket_set_subtract(&owned, &gone);
    ownership_set(shard, &owned, 1);
    cr_expect_eq(finish(read), STATUS_OLD_MAP);
}

Test(long_read, a_backup_serves_long_reads_too) {
    open_with(2, ROW_COUNT);
    struct message *read = long_scan(0);
    read->read.flags = READ_AT_BACKUP;
    read->header.to_node = WORLD_NODE_FIRST + 1;
    read->header.to_incarnation = world->nodes[1].incarnation;
    world_send(world, read);
    cr_assert_eq(finish(read), STATUS_OK);
    cr_expect_eq(world_answer(world, read)->rows.row_count, ROW_COUNT);
}

Test(long_read, only_the_first_and_the_last_group_of_a_reply_bypass_having) {
    open_with(1, ROW_COUNT);
    const struct rows *rows = rows_of(grouping_scan());
    cr_assert(rows->row_count == 2 && !rows->more);
    const struct column_type types[] = {{.kind = COLUMN_INT}, column_type_bigint(0)};
    const struct row_layout *layout = row_layout_of_types(types, 2, &world->arena);
    struct reader reader = reader_of(rows->rows);
    struct pack_row row;
    for (int64_t k = 0; unpack_row(&reader, &row); k = ROW_COUNT / GROUP_ROWS - 1) {
        cr_expect_eq(row_value(layout, row.bytes, 0, &world->arena).i, k);
        cr_expect_eq(row_value(layout, row.bytes, 1, &world->arena).i, GROUP_ROWS);
    }
}
