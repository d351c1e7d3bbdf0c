/* copy_rows.c: builds the rows and indexes of a copy of a fully replicated table. */
#include "cluster/replicated/copy_rows.h"

struct copy_rows *copy_rows_open(const struct table *table, struct chunk_source *source) {
    const struct table_definition *definition = table->definition;
    struct arena arena;
    arena_open(&arena, source, 0);
    struct copy_rows *rows = arena_new(&arena, struct copy_rows);
    rows->indexes = arena_array(&arena, struct spill_tree, definition->index_count);
    rows->arena = arena;
    spill_pages_open(&rows->pages, &(struct spill_options){.source = source});
    for (uint32_t i = 0; i < definition->index_count; i++)
        rows->indexes[i] = spill_tree_of(&rows->pages);
    return rows;
}

void copy_rows_close(struct copy_rows *rows) {
    spill_pages_clear(&rows->pages);
    /* Copy the arena first, because the struct that contains it is allocated in it. */
    struct arena arena = rows->arena;
    arena_close(&arena);
}

struct copy_builder copy_builder_of(struct copy_rows *rows, const struct table *table,
                                    struct arena *arena) {
    const struct table_definition *definition = table->definition;
    const struct key_layout **keys =
        arena_array(arena, const struct key_layout *, definition->index_count);
    keys[0] = table->index_keys[0];
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (copy_has_index(&definition->indexes[i]))
            keys[i] = key_layout_of_index(definition, i, table->layout, KEY_WITH_PRIMARY, arena);
    return (struct copy_builder){rows, definition->index_count, keys, buffer_of(arena)};
}

void copy_builder_add(struct copy_builder *builder, struct slice row) {
    struct copy_rows *rows = builder->rows;
    const struct slice stored = arena_copy(&rows->arena, row);
    for (uint32_t i = 0; i < builder->index_count; i++) {
        if (builder->entry_keys[i] == NULL) continue;
        builder->key.size = 0;
        key_of_row(builder->entry_keys[i], row, &builder->key);
        const enum status status = spill_tree_put(&rows->indexes[i], buffer_slice(&builder->key),
                                                  slice_of(&stored, sizeof stored));
        CHECK(status == STATUS_OK); /* Only a file could fail. */
    }
}

struct slice copy_rows_rest(const struct copy_rows *rows, struct arena *arena) {
    struct spill_cursor cursor;
    struct slice last = SLICE_EMPTY;
    enum status status = spill_tree_seek(&rows->indexes[0],
                                         (struct spill_bound){.side = SPILL_AFTER_PREFIX}, &cursor);
    if (status == STATUS_OK) status = spill_cursor_step(&cursor, SPILL_BACKWARD, &last);
    const uint8_t lower = status == STATUS_END ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN;
    const struct pack_range rest = {lower | RANGE_UPPER_NONE, last, SLICE_EMPTY};
    struct buffer packed = buffer_of(arena);
    scan_add_range(&packed, &rest);
    return buffer_slice(&packed);
}
