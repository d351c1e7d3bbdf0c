/* test_schema.c: copy-on-write dictionary versions, and transfers of the dictionary in parts. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "cluster/dictionary/schema.h"
#include "tests/unit/storage/test_table.h"
#include "wire/meta.h"

static struct chunk_source chunks;
static struct arena arena;
static size_t taken_bytes;

static void *counted_take(struct chunk_source *source, size_t size) {
    taken_bytes += size;
    return region_chunk_take(source, size);
}
static void counted_give(struct chunk_source *source, void *chunk, size_t size) {
    taken_bytes -= size;
    region_chunk_give(source, chunk, size);
}

static void setup(void) {
    chunks = (struct chunk_source){.take = counted_take, .give = counted_give};
    arena_open(&arena, &chunks, 0);
}
static void teardown(void) {
    arena_close(&arena);
    cr_assert_eq(taken_bytes, 0);
}

static struct schema_entry numbered(uint64_t id) {
    return (struct schema_entry){.table_id = id, .bytes = SLICE_LITERAL("bytes")};
}

static void put_numbered(struct cow_map *cow_map, uint64_t id) {
    struct schema_entry key = numbered(id), *entry = schema_entry_make(&chunks, &key);
    cow_map_put(cow_map, entry);
    schema_entry_release(&chunks, entry);
}

/* Compares several versions of a map with a model under random operations. */
Test(schema, versions_of_a_map_do_not_change_each_other, .init = setup, .fini = teardown) {
    enum { IDS = 2000, VERSIONS = 8 };
    static bool model[VERSIONS][IDS];
    struct cow_map cow_maps[VERSIONS];
    struct random random;
    random_open(&random, 5);
    for (uint32_t v = 0; v < VERSIONS; v++) cow_map_open(&cow_maps[v], &chunks, COW_MAP_BY_ID);
    for (uint32_t step = 0; step < 60000; step++) {
        uint32_t v = (uint32_t)random_below(&random, VERSIONS);
        uint64_t id = random_below(&random, IDS);
        struct schema_entry key = numbered(id);
        if (random_chance(&random, 0.001)) {
            uint32_t from = (v + 1) % VERSIONS;
            cow_map_close(&cow_maps[v]);
            cow_map_copy(&cow_maps[v], &cow_maps[from]);
            memcpy(model[v], model[from], sizeof model[v]);
        } else if (random_chance(&random, 0.6)) {
            put_numbered(&cow_maps[v], id);
            model[v][id] = true;
        } else {
            cow_map_remove(&cow_maps[v], &key);
            model[v][id] = false;
        }
        cr_assert_eq(cow_map_find(&cow_maps[v], &key) != NULL, model[v][id]);
    }
    for (uint32_t v = 0; v < VERSIONS; v++) {
        struct cow_map_place place = {0};
        for (uint64_t id = 0; id < IDS; id++) {
            if (!model[v][id]) continue;
            const struct schema_entry *entry = cow_map_next(&cow_maps[v], &place);
            cr_assert(entry != NULL && entry->table_id == id);
        }
        cr_assert_null(cow_map_next(&cow_maps[v], &place));
        cow_map_close(&cow_maps[v]);
    }
}

/* The table that the foreign keys of new tables reference, or 0 for no foreign key. */
static uint32_t parent_id;

static void add_foreign_key(struct table_definition *definition) {
    static const uint16_t column = 1;
    static const struct slice id = SLICE_LITERAL("id");
    struct buffer name = buffer_of(&arena);
    buffer_printf(&name, "t%06u", parent_id);
    struct foreign_key_definition *foreign_key = arena_new(&arena, struct foreign_key_definition);
    *foreign_key = (struct foreign_key_definition){.ordinal = 1,
                                                   .database = definition->database,
                                                   .table = buffer_slice(&name),
                                                   .part_count = 1,
                                                   .columns = &column,
                                                   .parent_columns = &id};
    definition->foreign_keys = foreign_key;
    definition->foreign_key_count = 1;
}

static void add_table(struct buffer *entries, uint32_t id) {
    struct table_definition *definition = test_definition(&arena, 3, INDEX_PUBLIC);
    struct column_definition *columns = (struct column_definition *)(uintptr_t)definition->columns;
    for (uint32_t i = 0; i < 3; i++) columns[i].type.collation = COLLATION_BINARY;
    definition->database = SLICE_LITERAL("test");
    definition->collation = COLLATION_BINARY;
    definition->id = id;
    struct buffer name = buffer_of(&arena), bytes = buffer_of(&arena);
    buffer_printf(&name, "t%06u", id);
    definition->name = buffer_slice(&name);
    if (parent_id != 0) add_foreign_key(definition);
    table_encode(definition, &bytes);
    struct slice texts[3] = {definition->database, definition->name, buffer_slice(&bytes)};
    buffer_append_byte(entries, DICTIONARY_TABLE);
    for (uint32_t i = 0; i < 3; i++) {
        uint8_t head[10];
        struct writer writer = writer_of(head, sizeof head);
        writer_varint(&writer, texts[i].size);
        buffer_append(entries, writer_written(&writer));
        buffer_append(entries, texts[i]);
    }
}

static enum status push(struct schemas *schemas, struct dictionary message, uint32_t first_id,
                        uint32_t count) {
    struct buffer entries = buffer_of(&arena);
    for (uint32_t i = 0; i < count; i++) add_table(&entries, first_id + i);
    message.entry_count = count;
    message.entries = buffer_slice(&entries);
    enum status status = schemas_take(schemas, &message, 1);
    arena_reset(&arena);
    return status;
}

static uint32_t child_keys_of(const struct schema *schema, uint32_t id) {
    const struct table *table = schema_table_by_id(schema, id);
    return table->child_key_count == 0 ? 0 : (uint32_t)table->child_keys[0].table_id;
}

/* In each dictionary version, a parent table must list exactly the foreign keys that reference it
 * in that version (DICTIONARY-SCHEMA-4). */
Test(schema, each_version_of_a_table_lists_its_child_keys, .init = setup, .fini = teardown) {
    struct schemas schemas;
    schemas_open(&schemas, &chunks);
    cr_assert_eq(push(&schemas, (struct dictionary){.version = 1}, 1, 2), STATUS_OK);
    struct schema *before = schemas.newest;
    before->ref_count++; /* Hold the version, as a statement would. */
    cr_assert_eq(child_keys_of(before, 1), 0);
    parent_id = 1;
    cr_assert_eq(push(&schemas, (struct dictionary){.from_version = 1, .version = 2}, 3, 1),
                 STATUS_OK);
    parent_id = 0;
    cr_assert_eq(child_keys_of(schemas.newest, 1), 3);
    cr_assert_eq(child_keys_of(schemas.newest, 2), 0);
    cr_assert_eq(child_keys_of(before, 1), 0);
    struct slice database = SLICE_LITERAL("test"), name = SLICE_LITERAL("T000003_ibfk_1");
    cr_assert_eq(schema_constraint(schemas.newest, database, CONSTRAINT_FOREIGN_KEY, name), 3);
    cr_assert_eq(schema_constraint(schemas.newest, database, CONSTRAINT_CHECK, name), 0);
    cr_assert_eq(push(&schemas, (struct dictionary){.from_version = 2, .version = 3}, 3, 1),
                 STATUS_OK); /* The new definition has no foreign key. */
    cr_assert_eq(child_keys_of(schemas.newest, 1), 0);
    cr_assert_eq(schema_constraint(schemas.newest, database, CONSTRAINT_FOREIGN_KEY, name), 0);
    schemas_close(&schemas);
}

Test(schema, a_hundred_thousand_tables_come_one_by_one, .init = setup, .fini = teardown) {
    struct schemas schemas;
    uint32_t count = 100000;
    schemas_open(&schemas, &chunks);
    cr_assert_eq(push(&schemas, (struct dictionary){.version = 1}, 1, 1), STATUS_OK);
    for (uint32_t id = 2; id <= count; id++) {
        struct dictionary one = {.from_version = id - 1, .version = id};
        cr_assert_eq(push(&schemas, one, id, 1), STATUS_OK, "table %u", id);
    }
    cr_assert_lt(taken_bytes / count, 600);
    const struct table *table =
        schema_table(schemas.newest, SLICE_LITERAL("test"), SLICE_LITERAL("t070000"));
    cr_assert(table != NULL && table->definition->id == 70000);
    cr_assert_eq(schema_table_by_id(schemas.newest, 70000), table);
    struct schema_cursor cursor = {0};
    uint32_t found = 0;
    struct slice name;
    while (found < 500 && schema_next_table(schemas.newest, SLICE_LITERAL("test"), &cursor, &name))
        found++;
    cr_assert_eq(found, 500);
    schemas_close(&schemas);
}

Test(schema, a_transferred_dictionary_takes_effect_with_its_last_part, .init = setup,
     .fini = teardown) {
    struct schemas schemas;
    schemas_open(&schemas, &chunks);
    struct dictionary part = {.version = 9, .has_more = 1};
    cr_assert_eq(push(&schemas, part, 1, 10), STATUS_BUSY);
    cr_assert_null(schemas.newest);
    part.part = 1;
    cr_assert_eq(push(&schemas, part, 11, 10), STATUS_BUSY);
    part.part = 2;
    part.has_more = 0;
    cr_assert_eq(push(&schemas, part, 21, 10), STATUS_OK);
    cr_assert_not_null(schema_table_by_id(schemas.newest, 1));
    cr_assert_not_null(schema_table_by_id(schemas.newest, 30));
    /* The next transfer loses its second part, so the dictionary stays unchanged and must be
     * requested again. */
    part = (struct dictionary){.version = 10, .has_more = 1};
    cr_assert_eq(push(&schemas, part, 1, 1), STATUS_BUSY);
    part.part = 2;
    cr_assert_eq(push(&schemas, part, 3, 1), STATUS_OLD_SCHEMA);
    cr_assert_eq(schema_version(schemas.newest), 9);
    schemas_close(&schemas);
}

/* A schema change that arrives between two parts of a transfer of the whole dictionary must appear
 * in the finished dictionary (DICTIONARY-PUSH-3). */
Test(schema, a_change_between_two_parts_enters_the_transfer, .init = setup, .fini = teardown) {
    struct schemas schemas;
    schemas_open(&schemas, &chunks);
    const struct dictionary first = {.version = 9, .has_more = 1},
                            last = {.version = 10, .part = 1};
    cr_assert_eq(push(&schemas, first, 1, 1), STATUS_BUSY);
    cr_assert_eq(push(&schemas, (struct dictionary){.from_version = 9, .version = 10}, 7, 1),
                 STATUS_END);
    /* A repeated part of the transfer is ignored. */
    cr_assert_eq(push(&schemas, first, 1, 1), STATUS_END);
    cr_assert_null(schemas.newest);
    cr_assert_eq(push(&schemas, last, 2, 1), STATUS_OK);
    cr_assert_eq(schema_version(schemas.newest), 10);
    cr_assert_not_null(schema_table_by_id(schemas.newest, 7));
    schemas_close(&schemas);
}
