/* bound.c: accessors for the columns and indexes of a bound table. */
#include "sql/bind/bound.h"

struct slice bound_column_name(const struct bound_table *table, uint32_t column) {
    CHECK(column < table->column_count);
    switch (table->kind) {
    case BOUND_BASE: return table->base->definition->columns[column].name;
    case BOUND_VIRTUAL: return table->virtual_table->definition->columns[column].name;
    case BOUND_DERIVED:
    case BOUND_VIEW:
    case BOUND_JSON:
    case BOUND_CTE: return table->column_names[column];
    }
    UNREACHABLE();
}

const struct bound_array *bound_array_of(const struct bound_table *table, uint32_t index) {
    const struct bound_array *array = table->arrays;
    while (array != NULL && array->index != index) array = array->next;
    return array;
}
