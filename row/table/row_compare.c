/* row_compare.c: compares two rows of a table column by column. */
#include "row/table/row_compare.h"

static bool column_is_identical(const struct row_layout *layout, uint32_t column, struct slice a,
                                struct slice b, struct arena *arena) {
    const struct value of_a = row_value(layout, a, column, arena);
    const struct value of_b = row_value(layout, b, column, arena);
    return row_values_identical(&of_a, &of_b);
}

bool row_columns_identical(const struct table_definition *table, const struct row_layout *layout,
                           struct slice a, struct slice b, struct arena *arena) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (!column_is_virtual(&table->columns[i]) && !column_is_identical(layout, i, a, b, arena))
            return false;
    return true;
}

bool row_key_columns_identical(const struct table_definition *table,
                               const struct row_layout *layout, struct slice a, struct slice b,
                               struct arena *arena) {
    const struct index_definition *primary = table_primary(table);
    for (uint32_t i = 0; i < primary->part_count; i++)
        if (!column_is_identical(layout, primary->parts[i].column, a, b, arena)) return false;
    return true;
}
