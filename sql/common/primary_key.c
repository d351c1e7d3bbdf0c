/* sql/common/primary_key.c: the key that MySQL presents as a table's primary key. */
#include "sql/common/primary_key.h"

static bool may_stand_for_primary(const struct table_definition *table,
                                  const struct index_definition *index) {
    if (index->kind != INDEX_UNIQUE || index->state != INDEX_PUBLIC) return false;
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct column_definition *column = &table->columns[index->parts[i].column];
        bool is_stored = (column->options & (COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN)) == 0;
        if (!is_stored || index->parts[i].prefix_chars != 0 ||
            column_type_is_nullable(&column->type))
            return false;
    }
    return true;
}

const struct index_definition *primary_key_presented(const struct table_definition *table) {
    if (table->index_count == 0) return NULL;
    if (table_row_id_column(table) < 0) return &table->indexes[0];
    for (uint32_t i = 1; i < table->index_count; i++)
        if (may_stand_for_primary(table, &table->indexes[i])) return &table->indexes[i];
    return NULL;
}
