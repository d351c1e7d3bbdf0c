/* rows.c: the row images of Write_rows, Update_rows and Delete_rows events.
 *
 * In a partial update, each after-image begins with options. If they say so, a bitmap follows that
 * has a bit for each JSON column of the table. A set bit means that the value is a list of changes.
 */
#include "binlog/format/private.h"

#define ROWS_FLAGS_OFFSET   (BINLOG_HEADER_BYTES + TABLE_ID_BYTES)
#define OPTION_PARTIAL_JSON 1

size_t binlog_rows_begin(struct binlog_writer *writer, const struct binlog_rows *rows) {
    struct buffer *out = writer->out;
    const size_t start = binlog_event_begin(writer, rows->type, 0);
    put_le(out, rows->table_id, TABLE_ID_BYTES);
    put_le(out, rows->flags, 2);
    put_le(out, 2, 2); /* the size of the extra data, which has only this field */
    put_packed(out, rows->column_count);
    buffer_append(out, rows->before_columns);
    buffer_append(out, rows->after_columns);
    return start;
}

void binlog_rows_set_flags(struct binlog_writer *writer, size_t start, uint16_t flags) {
    store_le16(writer->out->data + start + ROWS_FLAGS_OFFSET, flags);
}

static uint32_t present_count(const struct binlog_table *table, struct slice columns) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->column_count; i++) count += bitmap_has(columns, i);
    return count;
}

enum status binlog_image_encode(const struct binlog_table *table, struct slice columns,
                                const struct value *values, struct arena *scratch,
                                struct buffer *out) {
    const size_t nulls = out->size;
    for (size_t i = bitmap_bytes(present_count(table, columns)); i > 0; i--) put_le(out, 0, 1);
    for (uint32_t i = 0, bit = 0; i < table->column_count; i++) {
        if (!bitmap_has(columns, i)) continue;
        if (value_is_null(&values[i])) {
            out->data[nulls + bit / 8] |= (uint8_t)(1u << bit % 8);
        } else {
            const enum status status =
                binlog_value_encode(&table->columns[i], &values[i], scratch, out);
            if (status != STATUS_OK) return status;
        }
        bit++;
    }
    return STATUS_OK;
}

struct image_reader {
    struct reader bytes;
    const struct binlog_table *table;
    struct arena *arena;
};

/* Returns the bitmap of the JSON columns that are lists of changes, which may be empty. */
static struct slice read_partial_columns(struct image_reader *reader) {
    if ((read_packed(&reader->bytes) & OPTION_PARTIAL_JSON) == 0) return SLICE_EMPTY;
    size_t count = 0;
    for (uint32_t i = 0; i < reader->table->column_count; i++)
        count += reader->table->columns[i].type == MYSQL_TYPE_JSON;
    return reader_take(&reader->bytes, bitmap_bytes(count));
}

static enum status read_image(struct image_reader *reader, struct slice columns,
                              struct slice partial, struct binlog_cell **cells_out) {
    const struct binlog_table *table = reader->table;
    const struct slice nulls =
        reader_take(&reader->bytes, bitmap_bytes(present_count(table, columns)));
    if (reader->bytes.failed) return STATUS_CORRUPT;
    struct binlog_cell *cells = *cells_out =
        arena_array(reader->arena, struct binlog_cell, table->column_count);
    for (uint32_t i = 0, bit = 0, json_bit = 0; i < table->column_count; i++) {
        const struct binlog_column *column = &table->columns[i];
        const bool is_diff =
            column->type == MYSQL_TYPE_JSON && partial.size > 0 && bitmap_has(partial, json_bit++);
        if (!bitmap_has(columns, i)) continue;
        cells[i].kind = BINLOG_CELL_VALUE;
        if (bitmap_has(nulls, bit++)) continue;
        if (is_diff) {
            const struct slice diff = value_read_bytes(column, &reader->bytes);
            cells[i].kind = BINLOG_CELL_JSON_DIFF;
            cells[i].value = value_of_binary(diff);
            continue;
        }
        const enum status status =
            binlog_value_decode(column, &reader->bytes, reader->arena, &cells[i].value);
        if (status != STATUS_OK) return status;
    }
    return reader->bytes.failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status binlog_rows_next(struct binlog_rows *rows, const struct binlog_table *table,
                             struct arena *arena, struct binlog_row *row_out) {
    *row_out = (struct binlog_row){0};
    if (rows->images.size == 0) return STATUS_END;
    if (rows->column_count != table->column_count) return STATUS_CORRUPT;
    struct image_reader reader = {reader_of(rows->images), table, arena};
    enum status status = STATUS_OK;
    if (rows->type != BINLOG_WRITE_ROWS)
        status = read_image(&reader, rows->before_columns, SLICE_EMPTY, &row_out->before);
    if (status == STATUS_OK && rows->type != BINLOG_DELETE_ROWS) {
        const bool is_partial = rows->type == BINLOG_PARTIAL_UPDATE_ROWS;
        const struct slice partial = is_partial ? read_partial_columns(&reader) : SLICE_EMPTY;
        status = read_image(&reader, rows->after_columns, partial, &row_out->after);
    }
    if (status != STATUS_OK) return status;
    /* Images without columns have no bytes, and would repeat for ever. */
    if (reader_left(&reader.bytes) == rows->images.size) return STATUS_CORRUPT;
    rows->images = read_rest(&reader.bytes);
    return STATUS_OK;
}
