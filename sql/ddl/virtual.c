/* virtual.c: decides which VIRTUAL columns an ALTER TABLE can leave out of the stored rows.
 *
 * CREATE TABLE stores VIRTUAL columns like STORED ones, so that the shards can filter and index
 * them. ALTER TABLE adds one as COLUMN_UNSTORED instead, which rewrites no row. Readers compute it
 * (sql/exec/unstored.c) until the table is rebuilt.
 *
 *   (DDL-VIRTUAL-1) Keys, partitioning and the validation of a CHECK constraint work on stored
 *       values. A statement that needs them for an unstored column rebuilds the table.
 *   (DDL-VIRTUAL-2) A rebuild stores all VIRTUAL columns, and so checks that their values fit.
 */
#include "row/type/convert.h"
#include "sql/ddl/ddl.h"

void ddl_virtual_unstore(struct column_definition *column) {
    column->options |= COLUMN_UNSTORED;
    column->absent_value =
        column_type_is_nullable(&column->type) ? value_null() : column_type_zero(&column->type);
}

void ddl_virtuals_store(struct column_definition *columns, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (!column_is_unstored(&columns[i])) continue;
        columns[i].options &= (uint8_t)~COLUMN_UNSTORED;
        columns[i].absent_value = value_null();
    }
}

static bool is_in_key(const struct table_definition *definition, uint32_t column) {
    for (uint32_t i = 0; i < definition->index_count; i++)
        for (uint32_t p = 0; p < definition->indexes[i].part_count; p++)
            if (definition->indexes[i].parts[p].column == column) return true;
    return partitioning_has_column(definition->partitioning, column);
}

bool ddl_virtuals_need_rebuild(const struct ddl_alter *alter,
                               const struct table_definition *pending) {
    if (!table_has_unstored(pending)) return false;
    uint8_t *unstored = arena_alloc_zeroed(alter->table.arena, pending->column_count);
    for (uint32_t i = 0; i < pending->column_count; i++) {
        unstored[i] = column_is_unstored(&pending->columns[i]);
        if (!unstored[i]) continue;
        if (is_in_key(pending, i) || (alter->validates && alter->sources[i] < 0)) return true;
    }
    for (uint32_t i = 0; i < pending->check_count; i++) {
        const struct check_definition *check = &pending->checks[i];
        if (check->state == CONSTRAINT_UNVALIDATED &&
            ddl_text_find_column(&alter->table, check->text, unstored) >= 0)
            return true;
    }
    return false;
}
