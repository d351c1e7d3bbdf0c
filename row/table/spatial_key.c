/* spatial_key.c: recognizes the hidden column and the index of a SPATIAL key. */
#include "row/table/spatial_key.h"

#include "base/text.h"

uint16_t spatial_key_source(const struct table_definition *table, uint16_t column) {
    const struct column_definition *cell = &table->columns[column];
    if (!column_is_cell(cell)) return column;
    const struct slice digits = slice_part(cell->name, strlen(CELL_COLUMN_PREFIX), cell->name.size);
    uint64_t source;
    /* A definition may come from another cluster, so the name alone proves nothing. */
    const bool is_sound = text_parse_u64(digits, &source) == STATUS_OK && source < column &&
                          column_type_is_spatial(&table->columns[source].type) &&
                          cell->type.kind == COLUMN_BINARY && cell->type.length == CELL_BYTES;
    return is_sound ? (uint16_t)source : column;
}

bool spatial_key_is(const struct table_definition *table, const struct index_definition *index) {
    const uint16_t column = index->parts[0].column;
    return index->kind == INDEX_SPATIAL ||
           (index->kind == INDEX_ORDERED && index->part_count == 1 &&
            spatial_key_source(table, column) != column);
}
