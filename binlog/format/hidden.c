/* hidden.c: the encoder and decoder of the event with hidden values. hidden.h has its layout. */
#include "binlog/format/hidden.h"

#include "base/hash.h"
#include "binlog/format/private.h"
#include "row/table/spatial_key.h"

#define TAG SLICE_LITERAL("TSHV")

/* Returns the index whose keys the column lists, or NULL. */
static const struct index_definition *index_of_list(const struct table_definition *table,
                                                    uint32_t column) {
    for (uint32_t i = 1; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if (index_has_key_list(index) && index_list_column(index) == column) return index;
    }
    return NULL;
}

struct hidden_columns hidden_columns_of(const struct table_definition *table, struct arena *arena) {
    const uint32_t first = table_visible_column_count(table);
    struct hidden_columns hidden = {
        .columns = arena_array(arena, uint16_t, table->column_count - first),
        .signatures = arena_array(arena, uint64_t, table->column_count - first)};
    for (uint32_t i = first; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        const struct index_definition *list = index_of_list(table, i);
        if ((column->options & COLUMN_GENERATED) == 0 || column_is_uncommitted(column) ||
            !table_column_is_keyed(table, i))
            continue;
        /* Words and spatial cells depend only on the row and on the definition. */
        if ((list != NULL && !index_is_multi_valued(list)) || column_is_cell(column)) continue;
        const uint64_t list_form =
            list == NULL ? 0
                         : hash_pair(list->part_count, list->parts[index_array_part(list)].flags);
        hidden.columns[hidden.count] = (uint16_t)i;
        hidden.signatures[hidden.count++] = hash_pair(hash_bytes(column->default_text), list_form);
    }
    return hidden;
}

void hidden_append_row(const struct hidden_columns *hidden, const struct value *values,
                       struct buffer *rows) {
    for (uint32_t i = 0; i < hidden->count; i++) value_encode(&values[hidden->columns[i]], rows);
}

void hidden_put_event(struct binlog_writer *writer, const struct hidden_columns *hidden,
                      struct slice rows) {
    const size_t start = binlog_event_begin(writer, BINLOG_IGNORABLE, BINLOG_FLAG_IGNORABLE);
    buffer_append(writer->out, TAG);
    put_le(writer->out, hidden->count, sizeof(uint16_t));
    for (uint32_t i = 0; i < hidden->count; i++)
        put_le(writer->out, hidden->signatures[i], sizeof(uint64_t));
    buffer_append(writer->out, rows);
    binlog_event_end(writer, start);
}

bool hidden_is_event(const struct binlog_event *event) {
    return event->header.type == BINLOG_IGNORABLE && slice_has_prefix(event->body, TAG);
}

struct hidden_reader hidden_reader_of(struct slice body) {
    struct hidden_reader reader = {.rows = reader_of(body)};
    if (body.size == 0) return reader;
    (void)reader_take(&reader.rows, TAG.size);
    const size_t count = reader_u16(&reader.rows);
    if (count > TABLE_COLUMN_COUNT_MAX) reader_fail(&reader.rows);
    reader.signatures = reader_take(&reader.rows, count * sizeof(uint64_t));
    return reader;
}

enum status hidden_read_row(struct hidden_reader *reader, const struct hidden_columns *local,
                            struct arena *arena, struct binlog_cell *cells) {
    for (size_t at = 0; at < reader->signatures.size; at += sizeof(uint64_t)) {
        const struct value value = value_decode(&reader->rows, arena);
        for (uint32_t i = 0; i < local->count; i++)
            if (local->signatures[i] == load_le64(reader->signatures.data + at))
                cells[i] = (struct binlog_cell){BINLOG_CELL_VALUE, value};
    }
    return reader->rows.failed ? STATUS_CORRUPT : STATUS_OK;
}
