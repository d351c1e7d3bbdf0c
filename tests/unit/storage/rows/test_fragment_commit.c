/* test_fragment_commit.c: tests that commit, rollback and scans stay cheap for rows that one
 * transaction has changed very often. */
#include <criterion/criterion.h>

#include "storage/rows/fragment_private.h"
#include "tests/unit/storage/test_table.h"

enum { CHANGES = 2000, BUDGET = 100 };

static struct test_table table;

static void open_table(void) { test_table_open(&table, 16 << 20, 3); }

static void close_table(void) {
    inspect_fragment_verify(table.fragment, &table.scratch);
    test_table_close(&table);
}

TestSuite(fragment_commit, .init = open_table, .fini = close_table);

/* Changes each row in every statement. `k` repeats after `period` changes, and the other indexed
 * column has two values, like a status. Returns the writer. */
static uint32_t change_often(uint32_t row_count, uint32_t period) {
    uint32_t writer = test_writer(&table, 1);
    for (uint32_t i = 0; i < CHANGES; i++) {
        struct slice note = i % 2 == 0 ? SLICE_LITERAL("even") : SLICE_LITERAL("odd");
        for (uint32_t id = 0; id < row_count; id++) {
            struct test_write write = {writer, i + 1, WRITE_PUT, id, (int32_t)(i % period), note};
            cr_assert_eq(test_write(&table, write), STATUS_OK);
        }
    }
    return writer;
}

/* Commits or undoes the writer, and checks that no call searches much beyond its budget. */
static void finish_in_steps(uint32_t writer) {
    struct writers *writers = fragments_writers(table.fragments);
    bool is_commit = writer_at(writers, writer)->state == WRITER_COMMITTED, is_done = false;
    while (!is_done) {
        uint64_t before = fragments_search_work(table.fragments);
        is_done = is_commit ? fragment_commit(table.fragments, writer, BUDGET)
                            : fragment_undo(table.fragments, writer, 0, BUDGET);
        cr_assert_leq(fragments_search_work(table.fragments) - before,
                      BUDGET + CHANGES / KEYS_PER_WORK_ROW + 1);
    }
    writer_close(writers, writer);
}

static void commit_in_steps(uint32_t writer) {
    writer_decide_commit(fragments_writers(table.fragments), writer, 1, 1);
    finish_in_steps(writer);
}

static void undo_in_steps(uint32_t writer) {
    writer_decide_abort(fragments_writers(table.fragments), writer);
    finish_in_steps(writer);
}

Test(fragment_commit, a_counter_commits_in_linear_time) {
    commit_in_steps(change_often(2, CHANGES));
    cr_assert_leq(table.fragments->compared_count, 2 * 4 * CHANGES);
}

Test(fragment_commit, a_counter_is_undone_in_linear_time) {
    undo_in_steps(change_often(2, CHANGES));
    cr_assert_leq(table.fragments->compared_count, 2 * 4 * CHANGES);
}

Test(fragment_commit, keys_that_return_late_are_searched_in_bounded_steps) {
    undo_in_steps(change_often(1, CHANGES / 2));
    commit_in_steps(change_often(1, CHANGES / 2));
}

/* Applies a committed version below the pending ones, as recovery does. One pending version has the
 * same index key, and rolling it back must keep the entry. */
Test(fragment_commit, an_undo_keeps_the_entry_of_a_version_that_was_applied_below) {
    uint32_t writer = change_often(1, CHANGES);
    struct fragment_image image = {.key = test_key(&table, 0),
                                   .row = test_row(&table, 0, 7, SLICE_LITERAL("odd")),
                                   .timestamp = 1,
                                   .position = 1};
    cr_assert_eq(fragment_apply(table.fragment, &image), STATUS_OK);
    undo_in_steps(writer);
}

/* Scans the index of `k` as another transaction. Returns the work of all calls. */
static uint64_t scan_in_steps(uint32_t *examined_max_out) {
    struct fragment_row room[8];
    struct fragment_scan scan = {.fragment = table.fragment,
                                 .index = TEST_INDEX_K,
                                 .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                 .view = version_view_newest()};
    uint64_t work = 0;
    *examined_max_out = 0;
    for (enum scan_result result = SCAN_MORE; result == SCAN_MORE;) {
        struct fragment_batch batch = {
            .rows = room, .row_capacity = 8, .examine_max = BUDGET, .arena = &table.scratch};
        result = fragment_scan_next(&scan, &batch);
        cr_assert_eq(batch.row_count, 0);
        scan.resume = batch.resume;
        work += batch.examined + batch.chain_work;
        *examined_max_out = MAX(*examined_max_out, batch.examined);
    }
    return work;
}

Test(fragment_commit, a_scan_passes_the_versions_of_adjacent_entries_once) {
    uint32_t writer = change_often(1, CHANGES), examined_max;
    cr_assert_leq(scan_in_steps(&examined_max), 2 * CHANGES);
    undo_in_steps(writer);
}

Test(fragment_commit, a_scan_counts_the_versions_that_it_passes_as_work) {
    uint32_t writer = change_often(2, CHANGES), examined_max;
    scan_in_steps(&examined_max);
    cr_assert_leq(examined_max, BUDGET / (CHANGES / VERSIONS_PER_WORK_ROW) + 1);
    undo_in_steps(writer);
}
