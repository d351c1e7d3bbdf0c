/* test_fragment_collect.c: directed tests of version garbage collection. test_fragment.c covers it
 * with random workloads. */
#include <criterion/criterion.h>

#include "tests/unit/storage/test_table.h"

static void put(struct test_table *table, uint64_t position, uint32_t id, int32_t k) {
    uint32_t writer = test_writer(table, position);
    enum write_kind kind = k == TEST_NO_K ? WRITE_DELETE : WRITE_PUT;
    uint8_t note[100] = {0};
    cr_assert_eq(
        test_write(table, (struct test_write){writer, 1, kind, id, k, slice_of(note, 100)}),
        STATUS_OK);
    test_commit(table, writer, position, position);
}

static uint64_t versions_after(struct test_table *table, uint64_t below, const uint64_t *snapshots,
                               uint32_t count) {
    struct fragment_horizon horizon = {below, snapshots, count};
    while (!fragment_collect(table->fragments, &horizon, 1)) {}
    fragments_free_retired(table->fragments);
    inspect_fragment_verify(table->fragment, &table->scratch);
    return inspect_garbage_of(table->fragments).version_count;
}

Test(fragment_collect, versions_visible_to_a_live_snapshot_stay_until_it_ends) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    for (uint64_t i = 1; i <= 10; i++) put(&table, i, 1, (int32_t)i);
    cr_assert_eq(versions_after(&table, 5, NULL, 0), 5,
                 "versions superseded by timestamp 5 are collected");
    uint64_t live[] = {6, 8};
    cr_assert_eq(versions_after(&table, 10, live, 2), 2);
    put(&table, 11, 1, 11);
    cr_assert_eq(versions_after(&table, 11, live, 2), 2,
                 "version 10 is collected although 6 and 8 are kept");
    cr_assert_eq(versions_after(&table, 11, live + 1, 1), 1);
    cr_assert_eq(versions_after(&table, 11, NULL, 0), 0);
    test_table_close(&table);
}

Test(fragment_collect, an_update_loop_keeps_memory_flat) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    for (uint64_t i = 1; i <= 100; i++) put(&table, i, (uint32_t)i, 0);
    uint64_t used = 0;
    uint64_t live = 100; /* one long-running reader's snapshot */
    for (uint64_t i = 101; i <= 5000; i++) {
        put(&table, i, (uint32_t)(i % 100), (int32_t)i);
        struct fragment_horizon horizon = {i, &live, 1};
        fragment_collect(table.fragments, &horizon, 10);
        fragments_free_retired(table.fragments);
        if (i == 1000) used = table.region.memory.used_bytes;
    }
    cr_assert(table.region.memory.used_bytes <= used + used / 50);
    cr_assert_eq(versions_after(&table, 5000, &live, 1), 99,
                 "one version is kept for each row that the reader sees");
    cr_assert_eq(versions_after(&table, 5000, NULL, 0), 0);
    test_table_close(&table);
}

Test(fragment_collect, a_collected_update_moves_back_into_its_row) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    put(&table, 1, 1, 1);
    uint64_t cells = table.region.memory.allocation_count;
    for (uint64_t i = 2; i < 20; i++) {
        put(&table, i, 1, (int32_t)i);
        versions_after(&table, i, NULL, 0);
        cr_assert_eq(table.region.memory.allocation_count, cells);
    }
    test_table_close(&table);
}

Test(fragment_collect, deleted_rows_are_collected_with_their_index_entries) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 3);
    for (uint64_t i = 1; i <= 50; i++) put(&table, i, (uint32_t)i, (int32_t)i);
    for (uint64_t i = 51; i <= 100; i++) put(&table, i, (uint32_t)i - 50, TEST_NO_K);
    uint64_t live = 60;
    cr_assert_eq(versions_after(&table, 100, &live, 1), 40);
    /* This transaction inserts an uncommitted version over a tombstone that is queued for garbage
     * collection. */
    uint32_t again = test_writer(&table, 500);
    cr_assert_eq(
        test_write(&table, (struct test_write){again, 1, WRITE_INSERT, 30, 7, SLICE_EMPTY}),
        STATUS_OK);
    cr_assert_eq(versions_after(&table, 100, NULL, 0), 0);
    test_abort(&table, again);
    versions_after(&table, 100, NULL, 0);
    struct fragment_statistics statistics;
    fragment_statistics_of(table.fragment, &statistics);
    cr_assert_eq(statistics.row_count, 0);
    struct inspect_row *row = calloc(1, sizeof(*row));
    cr_assert_not(inspect_row_next(table.fragment, SLICE_EMPTY, row));
    free(row);
    test_table_close(&table);
}

Test(fragment_collect, many_snapshots_share_few_queues) {
    struct test_table table;
    uint64_t live[100];
    test_table_open(&table, 4 << 20, 2);
    for (uint64_t i = 1; i <= 101; i++) {
        put(&table, i, (uint32_t)i, 1);
        if (i <= 100) live[i - 1] = 200 + i;
    }
    for (uint64_t i = 1; i <= 100; i++) put(&table, 200 + i, (uint32_t)i, 2);
    for (uint64_t i = 1; i <= 100; i++) put(&table, 300 + i, (uint32_t)i, 3);
    versions_after(&table, 400, live, 100);
    for (uint32_t from = 0; from < 100; from++)
        cr_assert_geq(versions_after(&table, 400, live + from, 100 - from), 100 - from);
    cr_assert_eq(versions_after(&table, 400, NULL, 0), 0);
    test_table_close(&table);
}

Test(fragment_collect, entries_of_a_dropped_table_are_harmless) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    for (uint64_t i = 1; i <= 50; i++) put(&table, i, (uint32_t)i % 10, (int32_t)i);
    while (!fragment_drop(table.fragment, 3)) {}
    cr_assert_eq(fragments_find(table.fragments, 77), NULL);
    cr_assert_eq(fragments_garbage_bytes(table.fragments), 0);
    cr_assert_eq(fragment_open(table.fragments, table.schema, &table.fragment), STATUS_OK);
    for (uint64_t i = 51; i <= 100; i++) put(&table, i, (uint32_t)i % 10, (int32_t)i);
    cr_assert_eq(versions_after(&table, 100, NULL, 0), 0);
    test_table_close(&table);
}

/* FRAGMENT-INDEX-1 */
Test(fragment_collect, a_version_from_before_an_index_takes_its_entry_along) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 1);
    for (uint32_t k = 1; k <= 2; k++) {
        const struct test_write put = {
            test_writer(&table, k), 1, WRITE_PUT, 7, (int32_t)k, SLICE_EMPTY};
        cr_assert_eq(test_write(&table, put), STATUS_OK);
        test_commit(&table, put.writer, k, k);
    }
    table.schema =
        fragment_schema_make(test_definition(&table.arena, 2, INDEX_WRITE_ONLY), &table.arena);
    cr_assert_eq(fragment_set_schema(table.fragment, table.schema), STATUS_OK);
    const struct test_write back = {test_writer(&table, 3), 1, WRITE_PUT, 7, 1, SLICE_EMPTY};
    cr_assert_eq(test_write(&table, back), STATUS_OK);
    test_abort(&table, back.writer);
    cr_assert(
        fragment_collect(table.fragments, &(struct fragment_horizon){.complete_below = 9}, 9));
    inspect_fragment_verify(table.fragment, &table.scratch);
    test_table_close(&table);
}
