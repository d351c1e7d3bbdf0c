/* bound.c: accessors for the columns and indexes of a bound table. */
#include "sql/bind/bound.h"

#include "cluster/table.h"
#include "sql/parse/ast_query.h"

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

static bool hint_names(const struct ast_index_hint *hint, struct slice name) {
    for (uint32_t i = 0; i < hint->indexes.count; i++) {
        if (slice_equal_nocase(hint->indexes.items[i], name)) return true;
    }
    return false;
}

bool bound_hints_allow(const struct bound_table *table, struct slice index) {
    bool is_allowed = true;
    for (uint32_t i = 0; table->hints != NULL && i < table->hints->count; i++) {
        const struct ast_index_hint *hint = &table->hints->items[i];
        if (hint->scope != AST_HINT_FOR_ALL && hint->scope != AST_HINT_FOR_JOIN) continue;
        bool is_named = hint_names(hint, index);
        if (hint->action == AST_HINT_IGNORE ? is_named : !is_named) is_allowed = false;
    }
    return is_allowed;
}

bool bound_is_temporary(const struct bound_table *table) {
    return table->base != NULL && table_is_temporary(table->base);
}
