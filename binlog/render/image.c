/* image.c: the part of a stored row that the binlog shows (S4).
 *
 * An image has all declared columns. A column that was added after the row was written has the
 * value that the layout supplies.
 *
 *   (RENDER-IMAGE-1) A row from before the binlog may be one that no event can carry (S4a). Its
 *       deletion or repair must not end the stream, so the images leave out its unchanged long
 *       values, as binlog_row_image = NOBLOB would do.
 */
#include "binlog/render/private.h"
#include "row/format/stub.h"

/* Consumers cache a table's columns by its id in the events, so each version has its own. */
static uint64_t map_id_of(const struct table_definition *definition) {
    const uint64_t half = (UINT64_C(1) << 23) - 1;
    return (definition->schema_version & half) << 24 | (definition->id & half);
}

static struct slice map_body_of(const struct binlog_table *map, struct arena *arena) {
    struct arena scratch;
    arena_open(&scratch, arena->source, 0);
    struct buffer event = buffer_of(&scratch);
    binlog_put_table_map(&(struct binlog_writer){.out = &event, .omits_checksums = true}, map);
    const struct slice body =
        arena_copy(arena, slice_part(buffer_slice(&event), BINLOG_HEADER_BYTES, SIZE_MAX));
    arena_close(&scratch);
    return body;
}

static const bool *unique_columns_of(const struct table_definition *definition,
                                     struct arena *arena) {
    bool *is_unique = arena_array(arena, bool, definition->column_count);
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        for (uint32_t k = 0; k < index->part_count && index->kind == INDEX_UNIQUE; k++)
            is_unique[index->parts[k].column] = true;
    }
    return is_unique;
}

struct render_table *render_table_open(const struct table_definition *definition,
                                       struct arena *arena) {
    struct render_table *table = arena_new(arena, struct render_table);
    table->definition = definition;
    table->layout = row_layout_of_table(definition, arena);
    table->map = binlog_table_of(definition, map_id_of(definition), arena);
    table->map_body = map_body_of(&table->map, arena);
    table->hidden = hidden_columns_of(definition, arena);
    table->is_unique = unique_columns_of(definition, arena);
    return table;
}

const struct row_layout *render_table_layout(const struct render_table *table) {
    return table->layout;
}

static struct value *values_of(const struct render_table *table, struct slice row,
                               struct arena *scratch) {
    struct value *values = arena_alloc(scratch, table->layout->column_count * sizeof *values);
    row_values(table->layout, row, scratch, values);
    return values;
}

/* Returns an upper bound of the size of an image, in which a short row counts for nothing. */
static uint64_t image_bytes_max(const struct render_table *table, struct slice row,
                                const struct value *values) {
    if (row.size <= BINLOG_ROW_BYTES_SAFE) return 0;
    return binlog_image_bytes_max(table->definition, values, NULL);
}

/* ---- the kind of a change ---- */

static bool is_in_binlog(const struct render_table *table, uint32_t column) {
    for (uint32_t i = 0; i < table->hidden.count; i++)
        if (table->hidden.columns[i] == column) return true;
    return column < table->map.column_count;
}

static enum rendered_change_kind kind_of_update(const struct render_change *change,
                                                struct arena *scratch) {
    const struct render_table *table = change->table;
    const struct value *before = values_of(table, change->before, scratch);
    const struct value *after = values_of(table, change->after, scratch);
    enum rendered_change_kind kind = CHANGE_NONE;
    for (uint32_t i = 0; i < table->layout->column_count && kind != CHANGE_UNIQUE_UPDATE; i++) {
        const bool matters = table->is_unique[i] || (kind == CHANGE_NONE && is_in_binlog(table, i));
        if (matters && !row_values_identical(&before[i], &after[i]))
            kind = table->is_unique[i] ? CHANGE_UNIQUE_UPDATE : CHANGE_UPDATE;
    }
    if (kind == CHANGE_NONE) return kind;
    const uint64_t after_bytes = image_bytes_max(table, change->after, after);
    /* An insert would need every value (RENDER-IMAGE-1). */
    if (after_bytes > BINLOG_IMAGES_BYTES_MAX) return CHANGE_UPDATE;
    const uint64_t room_bytes = BINLOG_IMAGES_BYTES_MAX - after_bytes;
    return image_bytes_max(table, change->before, before) > room_bytes ? CHANGE_REPLACE : kind;
}

enum rendered_change_kind change_kind(const struct render_change *change, struct arena *scratch) {
    if (change->before.size == 0) return change->after.size > 0 ? CHANGE_INSERT : CHANGE_NONE;
    return change->after.size > 0 ? kind_of_update(change, scratch) : CHANGE_DELETE;
}

enum status change_classify(const struct render_change *change, struct arena *scratch,
                            enum rendered_change_kind *kind_out) {
    const struct row_layout *layout = change->table->layout;
    const bool has_before = change->before.size > 0, has_after = change->after.size > 0;
    if (has_before && row_verify(layout, change->before) != STATUS_OK) return STATUS_CORRUPT;
    if (has_after && row_verify(layout, change->after) != STATUS_OK) return STATUS_CORRUPT;
    *kind_out = change_kind(change, scratch);
    return STATUS_OK;
}

/* ---- images ---- */

static bool is_long(const struct value *value) {
    return (value->kind == VALUE_STRING || value->kind == VALUE_JSON) &&
           value->size > BINLOG_ROW_BYTES_SAFE;
}

static struct slice all_columns(const struct render_table *table, struct arena *scratch) {
    const size_t size = (table->map.column_count + 7) / 8;
    return slice_of(memset(arena_alloc(scratch, size), 0xff, size), size);
}

static void leave_out(const struct image *image, uint32_t column) {
    ((uint8_t *)image->columns.data)[column / 8] &= (uint8_t) ~(1u << column % 8);
}

struct image image_after(const struct render_change *change, struct arena *scratch) {
    const struct render_table *table = change->table;
    const struct image image = {all_columns(table, scratch),
                                values_of(table, change->after, scratch)};
    if (change->before.size == 0 ||
        image_bytes_max(table, change->after, image.values) <= BINLOG_IMAGES_BYTES_MAX)
        return image;
    const struct value *before = values_of(table, change->before, scratch);
    for (uint32_t i = 0; i < table->map.column_count; i++) /* RENDER-IMAGE-1 */
        if (is_long(&before[i]) && row_values_identical(&before[i], &image.values[i]))
            leave_out(&image, i);
    return image;
}

struct image image_before(const struct render_change *change, struct arena *scratch) {
    const struct render_table *table = change->table;
    struct value *values = values_of(table, change->before, scratch);
    const struct image image = {all_columns(table, scratch), values};
    if (image_bytes_max(table, change->before, values) <= BINLOG_IMAGES_BYTES_MAX) return image;
    for (uint32_t i = 0; i < table->map.column_count; i++) { /* RENDER-IMAGE-1 */
        if (!is_long(&values[i])) continue;
        /* A consumer finds the row by the prefix that its primary key has. Without a key it could
         * take another row for this one, so it gets a truncated value, and stops. */
        if (table->map.key_part_count == 0 || index_has_column(table_primary(table->definition), i))
            values[i].size = values[i].kind == VALUE_JSON ? 0 : STUB_KEPT_BYTES;
        else
            leave_out(&image, i);
    }
    return image;
}
