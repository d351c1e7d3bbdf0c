/* copy_rows.c: builds the rows and indexes of a copy of a fully replicated table. */
#include "cluster/replicated/copy_rows.h"

struct copy_rows *copy_rows_open(const struct table *table, struct chunk_source *source) {
    const struct table_definition *definition = table->definition;
    struct temp_heap heap;
    temp_heap_open(&heap, source);
    struct copy_rows *rows = arena_new(&heap.arena, struct copy_rows);
    rows->indexes = arena_array(&heap.arena, struct temp_index, definition->index_count);
    rows->heap = heap;
    random_open(&rows->random, definition->id);
    for (uint32_t i = 0; i < definition->index_count; i++)
        temp_index_open(&rows->indexes[i], &rows->heap, &rows->random);
    return rows;
}

void copy_rows_close(struct copy_rows *rows) {
    /* Copy the heap first, because the struct that contains it is allocated in it. */
    struct temp_heap heap = rows->heap;
    temp_heap_close(&heap);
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
    /* The row is never freed by itself, so it need not be rounded up to a size class. */
    struct temp_row *stored = arena_alloc(&rows->heap.arena, sizeof *stored + row.size);
    stored->size = (uint32_t)row.size;
    memcpy(stored->bytes, row.data, row.size);
    for (uint32_t i = 0; i < builder->index_count; i++) {
        if (builder->entry_keys[i] == NULL) continue;
        builder->key.size = 0;
        key_of_row(builder->entry_keys[i], row, &builder->key);
        temp_index_put(&rows->indexes[i], buffer_slice(&builder->key), stored);
    }
}

struct slice copy_rows_rest(const struct copy_rows *rows, struct arena *arena) {
    const struct temp_entry *last = temp_index_last(&rows->indexes[0]);
    const uint8_t lower = last->row == NULL ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN;
    const struct pack_range rest = {lower | RANGE_UPPER_NONE, temp_entry_key(last), SLICE_EMPTY};
    struct buffer packed = buffer_of(arena);
    scan_add_range(&packed, &rest);
    return buffer_slice(&packed);
}
