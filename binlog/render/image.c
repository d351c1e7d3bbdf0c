/* image.c: the part of a stored row that the binlog shows (S4).
 *
 * An image has the declared columns. A column that was added after the row was written has the
 * value that the layout supplies. Two kinds of values are missing from a stored row, and are left
 * out as binlog_row_image = NOBLOB would do:
 *   - A VIRTUAL column that was added after the row was written. A replica computes it.
 *   - A long value of a stub (row/format/stub.h), which the transaction did not write.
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

static void leave_out(uint8_t *columns, uint32_t column) {
    columns[column / 8] &= (uint8_t) ~(1u << column % 8);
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
    table->is_unique = unique_columns_of(definition, arena);
    return table;
}

const struct row_layout *render_table_layout(const struct render_table *table) {
    return table->layout;
}

static const struct value *values_of(const struct render_table *table, struct slice row,
                                     struct arena *scratch) {
    struct value *values = arena_alloc(scratch, table->layout->column_count * sizeof *values);
    row_values(table->layout, row, scratch, values);
    return values;
}

/* ---- the kind of a change ---- */

static enum rendered_change_kind kind_of_update(const struct render_change *change,
                                                struct arena *scratch) {
    const struct render_table *table = change->table;
    const struct value *before = values_of(table, change->before, scratch);
    const struct value *after = values_of(table, change->after, scratch);
    /* A stub has only the start of its long values, so they count as changed if they were written.
     */
    bool is_visible = row_is_stub(change->before) && !row_is_stub(change->after);
    for (uint32_t i = 0; i < table->layout->column_count; i++) {
        if ((is_visible && !table->is_unique[i]) || row_values_identical(&before[i], &after[i]))
            continue;
        /* An insert needs every value. But only a pushed-down update leaves a stub's parts alone,
         * and it never assigns to a column of a unique key. */
        if (table->is_unique[i] && !row_is_stub(change->after)) return CHANGE_UNIQUE_UPDATE;
        is_visible = is_visible || i < table->map.column_count;
    }
    return is_visible ? CHANGE_UPDATE : CHANGE_NONE;
}

enum status change_classify(const struct render_change *change, struct arena *scratch,
                            enum rendered_change_kind *kind_out) {
    const struct row_layout *layout = change->table->layout;
    const bool has_before = change->before.size > 0, has_after = change->after.size > 0;
    if (has_before && stub_verify_stored(layout, change->before) != STATUS_OK)
        return STATUS_CORRUPT;
    if (has_after && stub_verify(layout, change->after) != STATUS_OK) return STATUS_CORRUPT;
    if (has_before) {
        *kind_out = has_after ? kind_of_update(change, scratch) : CHANGE_DELETE;
        return STATUS_OK;
    }
    *kind_out = has_after ? CHANGE_INSERT : CHANGE_NONE;
    return row_is_stub(change->after) ? STATUS_CORRUPT : STATUS_OK;
}

/* ---- images ---- */

/* Returns the image of a row, without the VIRTUAL columns for which it may record no value. */
static struct image image_of(const struct render_table *table, struct slice row,
                             struct arena *scratch) {
    const struct value *values = values_of(table, row, scratch);
    const size_t size = (table->map.column_count + 7) / 8;
    uint8_t *columns = memset(arena_alloc(scratch, size), 0xff, size);
    for (uint32_t i = 0; i < table->map.column_count; i++) {
        const struct column_definition *column = &table->definition->columns[i];
        if ((column->options & COLUMN_PARTLY_RECORDED) != 0 &&
            row_values_identical(&values[i], &column->absent_value))
            leave_out(columns, i);
    }
    return (struct image){slice_of(columns, size), values};
}

/* Returns the bitmap of those `stored` columns whose whole values a stub has. */
static uint8_t *columns_of_stub(const struct render_table *table, struct slice row,
                                struct slice stored, struct arena *scratch) {
    uint8_t *columns = memcpy(arena_alloc(scratch, stored.size), stored.data, stored.size);
    const struct stub stub = stub_open(row);
    for (struct stub_part part = {0}; stub_next_part(&stub, &part);) {
        const uint32_t column = table->layout->slot_columns[part.slot];
        if (column < table->map.column_count) leave_out(columns, column);
    }
    return columns;
}

struct image image_after(const struct render_table *table, struct slice row,
                         struct arena *scratch) {
    struct image image = image_of(table, row, scratch);
    if (row_is_stub(row)) image.columns.data = columns_of_stub(table, row, image.columns, scratch);
    return image;
}

static bool has_any_column(const struct render_table *table, const uint8_t *columns) {
    for (uint32_t i = 0; i < table->map.column_count; i++) {
        if (columns[i / 8] >> i % 8 & 1) return true;
    }
    return false;
}

struct image image_before(const struct render_table *table, struct slice row,
                          struct arena *scratch) {
    struct image image = image_of(table, row, scratch);
    if (!row_is_stub(row)) return image;
    /* A primary key may have a prefix of a long value, by which the consumer finds the row. The
     * stub has that prefix (STUB-1). */
    uint8_t *columns = columns_of_stub(table, row, image.columns, scratch);
    for (uint32_t i = 0; i < table->map.key_part_count; i++) {
        const uint32_t column = table->map.key_parts[i].column;
        columns[column / 8] |= (uint8_t)(1u << column % 8);
    }
    /* An image without columns has no bytes, so the row would be lost in silence. With the
     * truncated values a replica stops, because it finds no such row. */
    if (has_any_column(table, columns)) image.columns.data = columns;
    return image;
}
