/* upsert.c: decides whether an upsert can write its rows without reading the old ones (X23).
 *
 * That is possible if the primary key is the only unique key, if the new row does not depend on the
 * old one, and if nothing else needs the old row. sql/dml/blind_upsert.c checks the conditions that
 * only the execution knows.
 */
#include "sql/plan/private.h"

/* Returns whether a write touches only its own row, and only the primary key can conflict. */
static bool table_is_plain(const struct table *table) {
    const struct table_definition *definition = table->definition;
    if (table_is_temporary(table) || table->partitions != NULL || definition->shadow != NULL ||
        definition->foreign_key_count > 0 || table->child_key_count > 0 ||
        table_row_id_column(definition) >= 0 || table_has_rings(definition))
        return false;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].kind == INDEX_UNIQUE || index_has_table(&definition->indexes[i]))
            return false;
    return true;
}

/* Returns how ON DUPLICATE KEY UPDATE can be done by a shard. Each assignment must have the form
 * c = VALUES(c), and only generated columns and those of the primary key may be left out. */
static enum upsert_mode mode_of_assignments(const struct bound_insert *insert,
                                            struct arena *arena) {
    const struct table_definition *table = insert->table->base->definition;
    bool *is_settled = arena_alloc_zeroed(arena, table->column_count * sizeof *is_settled);
    for (uint32_t i = 0; i < insert->on_duplicate_count; i++) {
        const struct bound_assignment *assignment = &insert->on_duplicate[i];
        const struct expr *value = assignment->value;
        if (value->kind != EXPR_VALUES || value->column != assignment->column) return UPSERT_NONE;
        is_settled[assignment->column] = true;
    }
    enum upsert_mode mode = UPSERT_WHOLE_ROW;
    const struct index_definition *primary = table_primary(table);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        const uint32_t column = primary->parts[i].column;
        if (is_settled[column]) continue;
        if ((table->columns[column].options & COLUMN_ON_UPDATE_NOW) != 0) return UPSERT_NONE;
        is_settled[column] = true;
        mode = UPSERT_KEEPS_KEY;
    }
    for (uint32_t i = 0; i < table->column_count; i++)
        if (!is_settled[i] && (table->columns[i].options & COLUMN_GENERATED) == 0)
            return UPSERT_NONE;
    return mode;
}

enum upsert_mode plan_blind_upsert(struct planner *planner, const struct bound_insert *insert) {
    const struct bound_statement *bound = planner->input->bound;
    if ((!insert->is_replace && insert->on_duplicate_count == 0) || insert->is_ignore ||
        bound->has_routine || bound->has_triggers || bound->has_delete_triggers ||
        insert->view_check.count > 0 || !table_is_plain(insert->table->base) ||
        !rule_is_on(planner, RULE_BLIND_UPSERT))
        return UPSERT_NONE;
    const enum upsert_mode mode =
        insert->is_replace ? UPSERT_WHOLE_ROW : mode_of_assignments(insert, planner->arena);
    if (mode != UPSERT_NONE) rule_fired(planner, RULE_BLIND_UPSERT);
    return mode;
}
