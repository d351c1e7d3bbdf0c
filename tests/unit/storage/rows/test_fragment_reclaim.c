/* test_fragment_reclaim.c: tests that a fragment frees the space of a dropped column and of sparse
 * pages, by counting bytes. The table loses its column `note`, and keeps its index on `k`. */
#include <criterion/criterion.h>

#include "storage/rows/memory_compact.h"
#include "tests/unit/storage/test_table.h"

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

/* ---- sparse pages (V13) ---- */

enum { REGION_BYTES = 8 << 20 };

/* Runs the pass that has begun, as a store does. */
static void compact(struct test_table *table) {
    struct memory *memory = &table->region.memory;
    struct fragment_compaction progress = {.resume = buffer_of(&table->arena)};
    while (memory_is_compacting(memory)) {
        uint32_t budget = BUDGET;
        const uint64_t touch_count = memory->touch_count;
        if (memory->compaction.stage != COMPACTION_MOVING)
            memory_compact_sweep(memory, 1);
        else if (fragment_compact(table->fragment, &progress, &budget))
            memory_compact_on_visited(memory);
        CHECK(memory->touch_count - touch_count < 16 * BUDGET);
    }
}

/* Commits one write, and compacts for as long as the allocator expects that to help. */
static enum status write_row(struct test_table *table, enum write_kind kind, uint32_t id,
                             size_t size) {
    static uint8_t bytes[200000];
    struct memory *memory = &table->region.memory;
    struct buffer row = buffer_of(&table->scratch);
    /* The padding makes rows that are larger than the column allows. */
    buffer_append(&row, test_row(table, id, (int32_t)(id % 1000), slice_of(&id, sizeof id)));
    buffer_append(&row, slice_of(memset(bytes, (uint8_t)id, size), size));
    const struct fragment_write write = {.key = test_key(table, id),
                                         .kind = kind,
                                         .row = buffer_slice(&row),
                                         .writer = test_writer(table, 1),
                                         .statement = 1};
    enum status status;
    while ((status = fragment_write(table->fragment, &write)) == STATUS_FULL &&
           memory_want_room(memory)) {
        fragments_free_retired(table->fragments);
        const uint64_t digest = inspect_fragment_digest(table->fragment);
        cr_assert(memory_compact_begin(memory));
        compact(table);
        cr_assert_eq(inspect_fragment_digest(table->fragment), digest);
        cr_assert_lt(memory->compaction.pass_count, 40);
    }
    test_commit(table, write.writer, kind == WRITE_INSERT ? 5 : 6, 1);
    (void)fragment_collect(table->fragments, &(struct fragment_horizon){.complete_below = 9},
                           BUDGET);
    arena_reset(&table->scratch);
    return status;
}

/* Inserts rows from the number `next` on until memory is full. Returns the first unused number. */
static uint32_t fill(struct test_table *table, uint32_t next, uint32_t factor, size_t size) {
    while (write_row(table, WRITE_INSERT, next * factor, size) == STATUS_OK) next++;
    return next;
}

static void thin_out(struct test_table *table, uint32_t count, uint32_t factor,
                     uint32_t kept_part) {
    for (uint32_t i = 0; i < count; i++)
        if (i % kept_part != 0) CHECK(write_row(table, WRITE_DELETE, i * factor, 0) == STATUS_OK);
    fragments_free_retired(table->fragments);
}

Test(fragment_reclaim, deleted_rows_make_room_for_rows_of_any_size) {
    static const uint32_t cases[][3] = {{1000, 10, 2000},  {150, 40, 100000},  {9000, 3, 700},
                                        {20000, 2, 70000}, {70000, 2, 190000}, {3000, 2, 190000}};
    static const uint32_t factors[] = {1, UINT32_MAX, 2654435761u}; /* the order of the keys */
    for (uint32_t i = 0; i < ARRAY_COUNT(cases) * ARRAY_COUNT(factors); i++) {
        const uint32_t *sizes = cases[i / ARRAY_COUNT(factors)],
                       factor = factors[i % ARRAY_COUNT(factors)];
        struct test_table table;
        test_table_open(&table, REGION_BYTES, 2);
        const uint32_t count = fill(&table, 0, factor, sizes[0]);
        cr_expect_eq(table.region.memory.compaction.pass_count, 0, "case %u", i);
        thin_out(&table, count, factor, sizes[1]);
        fill(&table, count, factor, sizes[2]);
        const uint32_t percent = (uint32_t)(used_bytes(&table) * 100 / REGION_BYTES);
        cr_expect_geq(percent, 85, "case %u is full at %u%%", i, percent);
        inspect_fragment_verify(table.fragment, &table.scratch);
        test_table_close(&table);
    }
}

/* MEMORY-COMPACT-2 */
Test(fragment_reclaim, compaction_gives_up_while_a_transaction_pins_all_pages) {
    struct test_table table;
    struct memory *memory = &table.region.memory;
    test_table_open(&table, REGION_BYTES, 1);
    const uint32_t count = fill(&table, 0, 1, 1000), writer = test_writer(&table, 2);
    thin_out(&table, count, 1, 10);
    for (uint32_t id = 0; id < count; id += 10)
        CHECK(test_write(&table, (struct test_write){writer, 1, WRITE_DELETE, .id = id}) ==
              STATUS_OK);
    const uint32_t next = fill(&table, count, 1, 2000);
    cr_assert_leq(memory->compaction.pass_count, 2);
    cr_assert(!memory_compact_begin(memory));
    test_abort(&table, writer);
    memory_compact_retry(memory);
    fill(&table, next, 1, 2000);
    cr_assert_geq(used_bytes(&table), REGION_BYTES / 100 * 85);
    test_table_close(&table);
}
