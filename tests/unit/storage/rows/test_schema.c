/* test_schema.c: tests a shard's table catalog: index visibility, memory per table, and the limit
 * on tables. */
#include <criterion/criterion.h>

#include "storage/log/checkpoint.h"
#include "storage/rows/schema.h"
#include "storage/rows/schema_snapshot.h"
#include "tests/unit/storage/test_table.h"
#include "wire/meta.h"

/* During DROP INDEX, only requests that were planned before it may still read the index
 * (ROWS-SCHEMA-3). */
Test(schema, an_index_being_dropped_is_read_only_by_earlier_plans) {
    struct region region;
    struct chunk_source chunks = region_chunks();
    struct arena arena;
    region_open(&region, 1 << 20, 5);
    arena_open(&arena, &chunks, 0);
    struct shard_table table = {.version = 7, .previous = 6};
    uint32_t ordinal;
    table.layout = fragment_schema_make(test_definition(&arena, 3, INDEX_WRITE_ONLY), &arena);
    cr_assert_eq(table_index_ordinal(&table, 7, 2, &ordinal), STATUS_OK);
    cr_assert_eq(ordinal, 1);
    cr_assert_eq(table_index_ordinal(&table, 6, 3, &ordinal), STATUS_OK);
    cr_assert_eq(ordinal, 2);
    cr_assert_eq(table_index_ordinal(&table, 7, 3, &ordinal), STATUS_INVALID);
    cr_assert_eq(table_index_ordinal(&table, 8, 3, &ordinal), STATUS_INVALID);
    table.layout = fragment_schema_make(test_definition(&arena, 3, INDEX_DELETE_ONLY), &arena);
    cr_assert_eq(table_index_ordinal(&table, 6, 3, &ordinal), STATUS_INVALID);
    arena_close(&arena);
    region_close(&region);
}

/* A table catalog with its own row memory, without a shard around it. */
struct catalog {
    struct region region;
    struct chunk_source chunks;
    struct arena arena, scratch;
    struct lsm_tree *tree;
    struct shard_schema schema;
};

static void catalog_open(struct catalog *catalog, size_t memory_bytes, uint32_t table_count) {
    region_open(&catalog->region, memory_bytes, 5);
    catalog->chunks = region_chunks();
    arena_open(&catalog->arena, &catalog->chunks, 0);
    arena_open(&catalog->scratch, &catalog->chunks, 0);
    catalog->tree = test_tree_open(&catalog->arena);
    struct fragments_options options = {.memory = &catalog->region.memory,
                                        .arena = &catalog->arena,
                                        .tree = catalog->tree,
                                        .writer_count = 4,
                                        .fragment_count_max = table_count};
    schema_open(&catalog->schema, &catalog->chunks, &catalog->region.memory,
                fragments_open(&options));
}

static void catalog_close(struct catalog *catalog) {
    schema_close(&catalog->schema);
    fragments_close(catalog->schema.fragments);
    test_tree_close(catalog->tree);
    cr_assert_eq(catalog->region.memory.allocation_count, 0);
    arena_close(&catalog->scratch);
    arena_close(&catalog->arena);
    region_close(&catalog->region);
}

static struct record_schema catalog_change(struct catalog *catalog, enum schema_change change,
                                           uint32_t table_id, uint32_t version) {
    arena_reset(&catalog->scratch);
    struct table_definition *definition = test_definition(&catalog->scratch, 3, INDEX_PUBLIC);
    struct column_definition *columns = (struct column_definition *)(uintptr_t)definition->columns;
    for (uint32_t i = 0; i < 3; i++) columns[i].type.collation = COLLATION_BINARY;
    definition->database = SLICE_LITERAL("test");
    definition->collation = COLLATION_BINARY;
    definition->id = table_id;
    struct buffer bytes = buffer_of(&catalog->scratch);
    table_encode(definition, &bytes);
    return (struct record_schema){.schema_change = (uint8_t)change,
                                  .table_id = table_id,
                                  .version = version,
                                  .definition =
                                      change == SCHEMA_DROP ? SLICE_EMPTY : buffer_slice(&bytes)};
}

static enum status catalog_apply(struct catalog *catalog, enum schema_change change,
                                 uint32_t table_id, uint32_t version) {
    struct record_schema record = catalog_change(catalog, change, table_id, version);
    enum status status = schema_check(&catalog->schema, &record, &catalog->scratch);
    return status == STATUS_OK ? schema_apply(&catalog->schema, &record) : status;
}

Test(schema, a_hundred_thousand_unloaded_tables_cost_a_kilobyte_each) {
    struct catalog catalog;
    catalog_open(&catalog, (size_t)160 << 20, FRAGMENTS_MAX);
    uint32_t count = 100000;
    for (uint32_t id = 1; id <= count; id++) {
        cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, id, id), STATUS_OK, "table %u", id);
        schema_evict(&catalog.schema);
    }
    cr_assert_leq(memory_page_bytes_used(&catalog.region.memory) / count, 1024);
    cr_assert_leq(catalog.schema.loaded_count, 2000);
    for (uint32_t id = 1; id <= count; id += 7) {
        const struct shard_table *table = schema_find(&catalog.schema, id);
        cr_assert(table != NULL && table->layout->definition->id == id);
        schema_evict(&catalog.schema);
    }
    cr_assert_leq(catalog.schema.loaded_count, 2000);
    catalog_close(&catalog);
}

/* TRUNCATE creates a replacement table, which must not fail with ER_RECORD_FILE_FULL (1114) in a
 * full shard. */
Test(schema, a_table_that_takes_the_place_of_another_is_never_refused_for_room) {
    struct catalog catalog;
    catalog_open(&catalog, (size_t)4 << 20, 64);
    uint32_t id = 1;
    while (catalog_apply(&catalog, SCHEMA_CREATE, id, id) == STATUS_OK) id++;
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_REPLACE, 100, 100), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_REPLACE, 101, 101), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_REPLACE, 102, 102), STATUS_BUSY);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_DROP, 5, 103), STATUS_OK);
    while (schema_work(&catalog.schema, 100)) {}
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_REPLACE, 102, 102), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, 200, 200), STATUS_FULL);
    catalog_close(&catalog);
}

Test(schema, a_shard_that_is_full_of_tables_reports_it_and_keeps_serving) {
    struct catalog catalog;
    catalog_open(&catalog, (size_t)4 << 20, 64);
    uint32_t id = 1;
    while (catalog_apply(&catalog, SCHEMA_CREATE, id, id) == STATUS_OK) id++;
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, id, id), STATUS_FULL);
    cr_assert_eq(id, 61);
    /* A change that is already in the log is applied even though the shard is full. */
    struct record_schema record = catalog_change(&catalog, SCHEMA_CREATE, id, id);
    cr_assert_eq(schema_apply(&catalog.schema, &record), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_DROP, 5, 100), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_DROP, 6, 101), STATUS_OK);
    while (schema_work(&catalog.schema, 100)) {}
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, 200, 200), STATUS_OK);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, 5, 5), STATUS_END, "a late repetition");
    catalog_close(&catalog);
}

Test(schema, a_table_takes_no_new_writer_while_its_drop_is_in_the_log) {
    struct catalog catalog;
    catalog_open(&catalog, (size_t)4 << 20, 64);
    cr_assert_eq(catalog_apply(&catalog, SCHEMA_CREATE, 1, 1), STATUS_OK);
    const struct record_schema drop = catalog_change(&catalog, SCHEMA_DROP, 1, 2);
    cr_assert_eq(schema_check(&catalog.schema, &drop, &catalog.scratch), STATUS_OK);
    cr_assert(schema_peek(&catalog.schema, 1)->is_closing);
    catalog_close(&catalog);
}

/* ---- dropped columns: the table loses `note` and its index ---- */

enum { TABLE_ID = 1, NOTE_BYTES = 200 };

static struct slice catalog_encode(struct catalog *catalog, const struct table_definition *table) {
    struct buffer bytes = buffer_of(&catalog->arena);
    table_encode(table, &bytes);
    return buffer_slice(&bytes);
}

/* Returns the test table with its primary key only, or also with the index on `k`. */
static struct table_definition *table_with_note(struct catalog *catalog, uint16_t index_count) {
    struct table_definition *table;
    const struct slice bytes = catalog_change(catalog, SCHEMA_CREATE, TABLE_ID, 1).definition;
    cr_assert_eq(table_decode(bytes, &catalog->arena, &table), STATUS_OK);
    table->index_count = index_count;
    return table;
}

static struct slice without_note(struct catalog *catalog, uint16_t index_count,
                                 uint8_t is_provisional) {
    const struct table_definition *old = table_with_note(catalog, index_count);
    struct table_definition table = *old;
    table.column_count = 2;
    cr_assert_eq(table_inherit_slots(&table, old, (int32_t[]){0, 1}, &catalog->arena), STATUS_OK);
    struct table_slots slots = *table.slots;
    slots.is_provisional = is_provisional;
    table.slots = &slots;
    return catalog_encode(catalog, &table);
}

static struct fragment_key add_row(struct catalog *catalog, uint32_t id) {
    static const uint8_t note[NOTE_BYTES];
    const struct shard_table *table = schema_find(&catalog->schema, TABLE_ID);
    const struct value values[] = {value_of_uint(id), value_of_int(2),
                                   value_of_string(slice_of(note, sizeof note), COLLATION_BINARY)};
    struct buffer row = buffer_of(&catalog->arena), key = row;
    struct fragment_image image = {.timestamp = 1, .position = 1};
    cr_assert_eq(row_encode(table->layout->row, values, &row, &image.row), STATUS_OK);
    key_of_row(table->layout->primary, image.row, &key);
    image.key = fragment_key_of(buffer_slice(&key));
    cr_assert_eq(fragment_apply(table->fragment, &image), STATUS_OK);
    return image.key;
}

/* Creates the table in version 1 with one row, and returns the row's key. */
static struct fragment_key create_with_row(struct catalog *catalog) {
    catalog_open(catalog, (size_t)4 << 20, 64);
    const struct slice bytes = catalog_encode(catalog, table_with_note(catalog, 1));
    const struct record_schema create = {SCHEMA_CREATE, TABLE_ID, 1, 0, bytes};
    cr_assert_eq(schema_apply(&catalog->schema, &create), STATUS_OK);
    return add_row(catalog, 1);
}

static void apply_and_work(struct catalog *catalog, enum schema_change change, uint32_t version,
                           struct slice definition) {
    const struct record_schema record = {(uint8_t)change, TABLE_ID, version, 0, definition};
    cr_assert_eq(schema_apply(&catalog->schema, &record), STATUS_OK);
    while (schema_work(&catalog->schema, 100)) {}
}

static size_t stored_size(struct catalog *catalog, const struct fragment_key *key) {
    const struct version_view view = version_view_newest();
    struct version_read read;
    const struct fragment *fragment = schema_find(&catalog->schema, TABLE_ID)->fragment;
    cr_assert_eq(fragment_read(fragment, key, &view, &read), VERSION_VISIBLE);
    return version_row(read.version).size;
}

/* V8 and ROWS-SCHEMA-6 */
Test(schema, a_dropped_column_keeps_its_values_until_the_drop_is_published) {
    struct catalog catalog;
    struct shard_table *table;
    const struct fragment_key key = create_with_row(&catalog);
    apply_and_work(&catalog, SCHEMA_ALTER, 2, without_note(&catalog, 1, 1));
    cr_assert_eq(schema_use(&catalog.schema, TABLE_ID, 1, &table), STATUS_OLD_SCHEMA);
    apply_and_work(&catalog, SCHEMA_REVERT, 3,
                   catalog_encode(&catalog, table_with_note(&catalog, 1)));
    cr_assert_eq(schema_use(&catalog.schema, TABLE_ID, 1, &table), STATUS_OK);
    cr_assert_gt(stored_size(&catalog, &key), NOTE_BYTES);
    apply_and_work(&catalog, SCHEMA_ALTER, 5, without_note(&catalog, 1, 1));
    apply_and_work(&catalog, SCHEMA_RECLAIM, 4, SLICE_EMPTY);
    cr_assert_gt(stored_size(&catalog, &key), NOTE_BYTES, "the message is for an earlier drop");
    apply_and_work(&catalog, SCHEMA_RECLAIM, 6, SLICE_EMPTY);
    cr_assert_lt(stored_size(&catalog, &key), NOTE_BYTES);
    cr_assert(
        slice_equal(schema_definition_of(&catalog.schema, table), without_note(&catalog, 1, 0)));
    catalog_close(&catalog);
}

/* SHARD-ITEMS-4 */
Test(schema, a_snapshot_keeps_a_table_as_it_was) {
    struct catalog catalog;
    const struct fragment_image removal = {
        .key = create_with_row(&catalog), .is_delete = true, .timestamp = 2, .position = 2};
    struct schema_snapshot *snapshots[3];
    snapshots[0] = schema_snapshot_open(&catalog.schema, &catalog.arena);
    cr_assert_eq(fragment_apply(schema_find(&catalog.schema, TABLE_ID)->fragment, &removal),
                 STATUS_OK);
    snapshots[1] = schema_snapshot_open(&catalog.schema, &catalog.arena);
    apply_and_work(&catalog, SCHEMA_DROP, 2, SLICE_EMPTY);
    snapshots[2] = schema_snapshot_open(&catalog.schema, &catalog.arena);
    apply_and_work(&catalog, SCHEMA_CREATE, 3, without_note(&catalog, 1, 0));
    for (uint32_t i = 0; i < 3; i++) {
        struct buffer items = buffer_of(&catalog.arena);
        while (schema_snapshot_next(snapshots[i], &items)) {}
        schema_snapshot_close(snapshots[i]);
        struct slice rest = buffer_slice(&items);
        struct item item;
        if (i < 2) {
            cr_assert(item_next(&rest, &item) == STATUS_OK && item.table.version == 1);
            cr_assert_eq(item.table.fragment.data[0], 1 - i, "the row count");
        }
        cr_assert_eq(rest.size, 0);
    }
    catalog_close(&catalog);
}

/* Restores a checkpoint of the table in another catalog, and returns the oldest version that
 * requests may use there. */
static uint32_t oldest_version_after_restore(struct catalog *catalog) {
    struct schema_snapshot *snapshot = schema_snapshot_open(&catalog->schema, &catalog->arena);
    struct buffer items = buffer_of(&catalog->arena);
    while (schema_snapshot_next(snapshot, &items)) {}
    schema_snapshot_close(snapshot);
    struct slice rest = buffer_slice(&items);
    struct item item;
    cr_assert_eq(item_next(&rest, &item), STATUS_OK);
    struct catalog restored;
    catalog_open(&restored, (size_t)4 << 20, 64);
    cr_assert_eq(schema_restore(&restored.schema, &item.table), STATUS_OK);
    struct shard_table *table;
    uint32_t version = 1;
    while (schema_use(&restored.schema, TABLE_ID, version, &table) != STATUS_OK) version++;
    catalog_close(&restored);
    return version;
}

/* ROWS-SCHEMA-1 and ROWS-SCHEMA-6 */
Test(schema, a_restored_table_accepts_the_same_versions) {
    struct catalog catalog;
    catalog_open(&catalog, (size_t)4 << 20, 64);
    const struct slice with_note = catalog_encode(&catalog, table_with_note(&catalog, 1));
    apply_and_work(&catalog, SCHEMA_CREATE, 2, with_note);
    apply_and_work(&catalog, SCHEMA_ALTER, 4, with_note);
    cr_assert_eq(oldest_version_after_restore(&catalog), 2);
    apply_and_work(&catalog, SCHEMA_ALTER, 6, without_note(&catalog, 1, 1));
    cr_assert_eq(oldest_version_after_restore(&catalog), 6);
    apply_and_work(&catalog, SCHEMA_REVERT, 8, with_note);
    cr_assert_eq(oldest_version_after_restore(&catalog), 4);
    catalog_close(&catalog);
}

Test(schema, a_replica_that_lags_with_a_backfill_fills_the_index_in_bounded_steps) {
    enum { ROWS = 5 * STEP_ROWS_MAX };
    struct catalog catalog;
    create_with_row(&catalog);
    const struct shard_table *table = schema_find(&catalog.schema, TABLE_ID);
    for (uint32_t id = 2; id <= ROWS; id++) add_row(&catalog, id);
    struct table_definition *building = table_with_note(&catalog, 2);
    ((struct index_definition *)(uintptr_t)building->indexes)[1].state = INDEX_WRITE_ONLY;
    apply_and_work(&catalog, SCHEMA_ALTER, 2, catalog_encode(&catalog, building));
    const struct record_schema fill = {SCHEMA_BACKFILL, TABLE_ID, 2, 2, SLICE_EMPTY};
    cr_assert_eq(schema_apply(&catalog.schema, &fill), STATUS_OK);
    const struct record_schema publish = {SCHEMA_ALTER, TABLE_ID, 3, 0,
                                          catalog_encode(&catalog, table_with_note(&catalog, 2))};
    uint32_t step_count = 1;
    for (; schema_apply(&catalog.schema, &publish) == STATUS_END; step_count++)
        cr_assert_eq(table->version, 2);
    cr_assert_geq(step_count, ROWS / STEP_ROWS_MAX);
    cr_assert_eq(schema_apply(&catalog.schema, &publish), STATUS_NOT_CACHED, "ROWS-SCHEMA-8");
    inspect_fragment_verify(table->fragment, &catalog.scratch);
    catalog_close(&catalog);
}
