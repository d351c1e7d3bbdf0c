/* test_fragment_reclaim.c: tests that a fragment frees the space of a dropped column, by counting
 * bytes. The table loses its column `note`, and keeps its index on `k`. */
#include <criterion/criterion.h>

#include "tests/storage/test_table.h"

enum { ROWS = 500, NOTE_BYTES = 200, BUDGET = 16 };

static const uint8_t note[NOTE_BYTES];

static void put_rows(struct test_table *table, uint32_t count, int32_t k_base, uint64_t timestamp) {
    uint32_t writer = test_writer(table, timestamp);
    for (uint32_t id = 0; id < count; id++) {
        const struct test_write write = {
            writer, 1, WRITE_PUT, id, k_base + (int32_t)id, slice_of(note, sizeof note)};
        cr_assert_eq(test_write(table, write), STATUS_OK);
    }
    test_commit(table, writer, timestamp, timestamp);
}

static void drop_note(struct test_table *table) {
    const struct table_definition *old = table->schema->definition;
    struct table_definition *definition = arena_new(&table->arena, struct table_definition);
    const int32_t sources[] = {0, 1};
    *definition = *old;
    definition->column_count = 2;
    cr_assert_eq(table_inherit_slots(definition, old, sources, &table->arena), STATUS_OK);
    table->schema = fragment_schema_make(definition, &table->arena);
    cr_assert_eq(fragment_set_schema(table->fragment, table->schema), STATUS_OK);
}

/* Runs the whole pass, and returns the number of its steps. */
static uint32_t reclaim(struct test_table *table) {
    struct buffer resume = buffer_of(&table->arena);
    enum status status = STATUS_OK;
    uint32_t steps = 0;
    for (; status == STATUS_OK; steps++) {
        status = fragment_reclaim(table->fragment, BUDGET, &resume);
        fragments_free_retired(table->fragments);
    }
    cr_assert_eq(status, STATUS_END);
    inspect_fragment_verify(table->fragment, &table->scratch);
    return steps;
}

static void collect(struct test_table *table, const uint64_t *snapshots, uint32_t count) {
    const struct fragment_horizon horizon = {100, snapshots, count};
    while (!fragment_collect(table->fragments, &horizon, BUDGET)) {}
    fragments_free_retired(table->fragments);
    inspect_fragment_verify(table->fragment, &table->scratch);
}

static uint64_t used_bytes(const struct test_table *table) {
    return table->region.memory.used_bytes;
}

static int32_t k_at(struct test_table *table, uint32_t id, uint64_t snapshot) {
    struct version_read read;
    cr_assert_eq(test_read(table, id, version_view_snapshot(snapshot), &read), VERSION_VISIBLE);
    return test_k(table, version_row(read.version));
}

Test(fragment_reclaim, a_pass_frees_the_column_in_bounded_steps) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    put_rows(&table, ROWS, 0, 5);
    drop_note(&table);
    uint64_t before = used_bytes(&table), digest = inspect_fragment_digest(table.fragment);
    cr_assert_geq(reclaim(&table), ROWS / BUDGET);
    cr_assert_geq(before - used_bytes(&table), ROWS * (NOTE_BYTES - 8));
    cr_assert_eq(inspect_fragment_digest(table.fragment), digest);
    for (uint32_t id = 0; id < ROWS; id++) cr_assert_eq(k_at(&table, id, 5), (int32_t)id);
    test_table_close(&table);
}

/* FRAGMENT-RECLAIM-2 */
Test(fragment_reclaim, a_row_that_a_snapshot_needs_shrinks_when_the_snapshot_ends) {
    struct test_table table;
    const uint64_t snapshot = 5;
    test_table_open(&table, 4 << 20, 2);
    put_rows(&table, ROWS, 0, 5);
    put_rows(&table, ROWS, 1000, 6);
    collect(&table, &snapshot, 1);
    drop_note(&table);
    reclaim(&table);
    cr_assert_eq(k_at(&table, 7, snapshot), 7);
    cr_assert_gt(inspect_dropped_bytes(table.fragment, &table.scratch), 0);
    collect(&table, NULL, 0);
    cr_assert_eq(inspect_dropped_bytes(table.fragment, &table.scratch), 0);
    cr_assert_eq(k_at(&table, 7, 6), 1007);
    test_table_close(&table);
}

Test(fragment_reclaim, a_row_with_a_pending_write_shrinks_after_commit_or_rollback) {
    for (int commits = 0; commits < 2; commits++) {
        struct test_table table;
        test_table_open(&table, 4 << 20, 2);
        put_rows(&table, ROWS, 0, 5);
        drop_note(&table);
        uint64_t before = used_bytes(&table);
        uint32_t writer = test_writer(&table, 9);
        for (uint32_t id = 0; id < ROWS; id++) {
            const struct test_write write = {writer, 1, WRITE_UPDATE, id, (int32_t)id, SLICE_EMPTY};
            cr_assert_eq(test_write(&table, write), STATUS_OK);
        }
        reclaim(&table);
        if (commits)
            test_commit(&table, writer, 6, 6);
        else
            test_abort(&table, writer);
        collect(&table, NULL, 0);
        cr_assert_leq(used_bytes(&table) + ROWS * (NOTE_BYTES - 8), before);
        test_table_close(&table);
    }
}

/* FRAGMENT-RECLAIM-3 */
Test(fragment_reclaim, an_old_row_from_a_checkpoint_is_stored_without_the_column) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    const struct slice old =
        arena_copy(&table.arena, test_row(&table, 1, 42, slice_of(note, sizeof note)));
    drop_note(&table);
    const struct fragment_image image = {
        .key = test_key(&table, 1), .row = old, .timestamp = 5, .position = 5};
    cr_assert_eq(fragment_apply(table.fragment, &image), STATUS_OK);
    struct version_read read;
    cr_assert_eq(test_read(&table, 1, version_view_snapshot(5), &read), VERSION_VISIBLE);
    cr_assert_lt(version_row(read.version).size, old.size - NOTE_BYTES);
    cr_assert_eq(test_k(&table, version_row(read.version)), 42);
    test_table_close(&table);
}
