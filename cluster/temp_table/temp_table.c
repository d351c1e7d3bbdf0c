/* temp_table.c: creates and drops temporary tables, and keeps their counters. */
#include "cluster/temp_table/temp_table.h"

#include "base/meter.h"
#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/temp_tables.h"

/* The ids of temporary tables start above those of all dictionary tables. */
#define TEMP_ID_FIRST ((uint64_t)1 << 40)
/* The undo log gets this part of a table's cache size. It is written and read in order. */
#define UNDO_CACHE_DIVISOR 8

/* ---- tables ---- */

struct temp_tables *temp_tables_open(struct cluster *cluster, struct chunk_source *source,
                                     struct spill_files *files) {
    struct temp_tables *temp_tables = source->take(source, sizeof *temp_tables);
    *temp_tables = (struct temp_tables){.cluster = cluster, .source = source, .files = files};
    slice_map_open(&temp_tables->tables, source, random_u64(&cluster->random));
    list_open(&temp_tables->changed);
    return temp_tables;
}

static void table_close(struct temp_table *table) {
    if (list_holds(&table->link)) list_remove(&table->link);
    spill_pages_clear(&table->pages);
    spill_pages_clear(&table->undo_pages);
    /* Copy the arena first, because the table that contains it is allocated in it. */
    struct arena arena = table->table_arena;
    arena_close(&arena);
}

void temp_tables_close(struct temp_tables *temp_tables) {
    struct chunk_source *source = temp_tables->source;
    uint32_t cursor = 0;
    for (struct temp_table *table;
         (table = slice_map_next(&temp_tables->tables, &cursor, NULL)) != NULL;)
        table_close(table);
    slice_map_close(&temp_tables->tables);
    source->give(source, temp_tables, sizeof *temp_tables);
}

static struct slice name_of(struct arena *arena, struct slice database, struct slice name) {
    struct buffer whole = buffer_of(arena);
    buffer_reserve(&whole, database.size + name.size + 1);
    buffer_append(&whole, database);
    buffer_append_byte(&whole, 0);
    buffer_append(&whole, name);
    return buffer_slice(&whole);
}

/* Copies a definition for a temporary table. The copy gets a table id, and its indexes get ids and
 * are usable at once, without a backfill. */
static struct table_definition *definition_copy(struct cluster *cluster, struct arena *arena,
                                                const struct table_definition *from) {
    struct buffer bytes = buffer_of(arena);
    struct table_definition *definition;
    table_encode(from, &bytes);
    enum status status = table_decode(buffer_slice(&bytes), arena, &definition);
    CHECK(status == STATUS_OK); /* The caller has validated the definition. */
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        indexes[i] = definition->indexes[i];
        indexes[i].id = i;
        indexes[i].state = INDEX_PUBLIC;
    }
    definition->indexes = indexes;
    definition->id = TEMP_ID_FIRST + ++cluster->temp_table_count;
    definition->options |= TABLE_TEMPORARY;
    return definition;
}

static void table_open_indexes(struct temp_table *table) {
    const struct table_definition *definition = table->table.definition;
    struct arena *arena = &table->table_arena;
    uint32_t count = definition->index_count;
    const struct key_layout **keys = arena_array(arena, const struct key_layout *, count);
    table->keys = arena_array(arena, struct temp_keys, count);
    table->indexes = arena_array(arena, struct spill_tree, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct row_layout *layout = table->table.layout;
        keys[i] = key_layout_of_index(definition, i, layout, KEY_INDEX_PARTS, arena);
        table->keys[i].layout =
            i == 0 ? keys[i] : key_layout_of_index(definition, i, layout, KEY_WITH_PRIMARY, arena);
        table->keys[i].before = table->keys[i].after = buffer_of(arena);
        table->indexes[i] = spill_tree_of(&table->pages);
    }
    table->table.index_keys = keys;
}

const struct table *temp_table_create(struct temp_tables *temp_tables,
                                      const struct table_definition *definition,
                                      uint64_t cache_bytes) {
    struct cluster *cluster = temp_tables->cluster;
    struct arena arena;
    arena_open(&arena, temp_tables->source, 0);
    struct temp_table *table = arena_new(&arena, struct temp_table);
    table->temp_tables = temp_tables;
    table->table_arena = arena;
    struct arena *own = &table->table_arena;
    struct table_definition *copy = definition_copy(cluster, own, definition);
    struct row_layout *layout = row_layout_of_table(copy, own);
    table->name = name_of(own, copy->database, copy->name);
    table->table = (struct table){.definition = copy,
                                  .layout = layout,
                                  .partition_key = key_layout_of_partition(copy, layout, own)};
    table->key = buffer_of(own);
    table->next_value = MAX(copy->auto_increment, (uint64_t)1);
    table->next_row_id = 1;
    struct spill_options options = {temp_tables->source, temp_tables->files, NULL, cache_bytes};
    spill_pages_open(&table->pages, &options);
    options.cache_bytes /= UNDO_CACHE_DIVISOR;
    spill_pages_open(&table->undo_pages, &options);
    table->undo = spill_tree_of(&table->undo_pages);
    table->undo_from = TEMP_NO_UNDO;
    table_open_indexes(table);
    if (!meter_has_room(temp_tables->source, 0)) {
        table_close(table);
        return NULL;
    }
    void *before = slice_map_put(&temp_tables->tables, table->name, table);
    CHECK(before == NULL);
    return &table->table;
}

void temp_table_drop(struct temp_tables *temp_tables, const struct table *table) {
    struct temp_table *own = temp_table_of(table);
    void *removed = slice_map_remove(&temp_tables->tables, own->name);
    CHECK(removed == own);
    table_close(own);
}

void temp_table_rename(struct temp_tables *temp_tables, const struct table *table,
                       struct slice database, struct slice name) {
    struct temp_table *own = temp_table_of(table);
    /* The table owns its copy of the definition, so it may change it. */
    struct table_definition *definition = (struct table_definition *)(uintptr_t)table->definition;
    slice_map_remove(&temp_tables->tables, own->name);
    definition->database = arena_copy(&own->table_arena, database);
    definition->name = arena_copy(&own->table_arena, name);
    own->name = name_of(&own->table_arena, database, name);
    void *before = slice_map_put(&temp_tables->tables, own->name, own);
    CHECK(before == NULL);
}

const struct table *temp_table_find(const struct temp_tables *temp_tables, struct slice database,
                                    struct slice name) {
    uint8_t memory[2 * IDENTIFIER_BYTES_MAX + 1];
    if (temp_tables->tables.count == 0 || database.size + name.size >= sizeof memory) return NULL;
    struct writer writer = writer_of(memory, sizeof memory);
    writer_bytes(&writer, database);
    writer_u8(&writer, 0);
    writer_bytes(&writer, name);
    const struct temp_table *table = slice_map_find(&temp_tables->tables, writer_written(&writer));
    return table == NULL ? NULL : &table->table;
}

/* ---- counters ---- */

enum status temp_sequence_next(const struct sequence_draw *draw, uint64_t *first_out) {
    struct temp_table *table = temp_table_of(draw->table);
    uint64_t *next = draw->kind == SEQUENCE_ROW_ID ? &table->next_row_id : &table->next_value;
    if (UINT64_MAX - *next < draw->count) return STATUS_OUT_OF_RANGE;
    *first_out = *next;
    *next += draw->count;
    return STATUS_OK;
}

void temp_sequence_raise(const struct table *table, uint64_t used) {
    struct temp_table *own = temp_table_of(table);
    if (used >= own->next_value) own->next_value = used == UINT64_MAX ? used : used + 1;
}

/* Distinct keys are not counted. A non-unique index is assumed to have ten rows for each key. */
const struct table_statistics *temp_statistics(const struct table *table) {
    struct temp_table *own = temp_table_of(table);
    struct table_statistics *statistics = &own->statistics;
    statistics->bytes = own->pages.end + own->table_arena.used_bytes;
    for (uint32_t i = 0; i < table->definition->index_count; i++) {
        bool is_unique = table->definition->indexes[i].kind != INDEX_ORDERED;
        statistics->distinct[i] = is_unique ? statistics->rows : statistics->rows / 10 + 1;
    }
    return statistics;
}
