/* test_schema.c: tests a shard's table catalog: index visibility, memory per table, and the limit
 * on tables. */
#include <criterion/criterion.h>

#include "storage/rows/schema.h"
#include "tests/storage/test_table.h"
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
    struct shard_schema schema;
};

static void catalog_open(struct catalog *catalog, size_t memory_bytes, uint32_t table_count) {
    region_open(&catalog->region, memory_bytes, 5);
    catalog->chunks = region_chunks();
    arena_open(&catalog->arena, &catalog->chunks, 0);
    arena_open(&catalog->scratch, &catalog->chunks, 0);
    struct fragments_options options = {.memory = &catalog->region.memory,
                                        .arena = &catalog->arena,
                                        .writer_count = 4,
                                        .fragment_count_max = table_count};
    schema_open(&catalog->schema, &catalog->chunks, &catalog->region.memory,
                fragments_open(&options));
}

static void catalog_close(struct catalog *catalog) {
    schema_close(&catalog->schema);
    fragments_close(catalog->schema.fragments);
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
