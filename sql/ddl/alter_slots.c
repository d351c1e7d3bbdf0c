/* alter_slots.c: lets the new definition of an ALTER TABLE read the rows of the old one.
 *
 * Each column that the statement keeps inherits its physical position in the stored rows
 * (struct table_slots). The actions have recorded the source of each declared column. A hidden
 * column is identified by the index or the partitioning that uses it.
 */
#include "sql/ddl/alter.h"

static const struct index_definition *old_index(const struct table_definition *old, uint32_t id) {
    for (uint32_t i = 1; i < old->index_count; i++)
        if (old->indexes[i].id == id) return &old->indexes[i];
    return NULL;
}

static void sources_of_indexes(const struct table_definition *old,
                               const struct table_definition *definition, int32_t *sources) {
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        const struct index_definition *before = old_index(old, index->id);
        for (uint32_t p = 0; before != NULL && p < index->part_count; p++)
            if (definition->columns[index->parts[p].column].options & COLUMN_HIDDEN)
                sources[index->parts[p].column] = before->parts[p].column;
    }
}

static void sources_of_partitioning(const struct table_definition *old,
                                    const struct table_definition *definition, int32_t *sources) {
    const struct partitioning *before = old->partitioning, *level = definition->partitioning;
    for (; before != NULL && level != NULL; before = before->sub, level = level->sub) {
        const struct column_definition *was = &old->columns[before->columns[0]];
        const struct column_definition *is = &definition->columns[level->columns[0]];
        if ((was->options & is->options & COLUMN_HIDDEN) != 0 &&
            slice_equal(was->default_text, is->default_text))
            sources[level->columns[0]] = before->columns[0];
    }
}

/* Returns the position in the old definition of each column, or -1 for a new one. */
static int32_t *sources_of(const struct ddl_alter *alter,
                           const struct table_definition *definition) {
    int32_t *sources = arena_array(alter->table.arena, int32_t, definition->column_count);
    for (uint32_t i = 0; i < definition->column_count; i++)
        sources[i] = i < alter->table.column_count ? alter->sources[i] : -1;
    sources_of_indexes(alter->old, definition, sources);
    sources_of_partitioning(alter->old, definition, sources);
    int32_t row_id = table_row_id_column(definition);
    if (row_id >= 0) sources[row_id] = table_row_id_column(alter->old);
    return sources;
}

enum status alter_inherit_slots(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                struct table_definition *definition) {
    if (ddl_is_temporary(alter->old)) return STATUS_OK;
    const int32_t *sources = sources_of(alter, definition);
    /* Existing rows have no value for a new hidden column. */
    for (uint32_t i = alter->table.column_count; i < definition->column_count; i++)
        if (sources[i] < 0 && !ddl_is_word_list(&definition->columns[i])) alter->needs_copy = true;
    if (alter->needs_copy) return STATUS_OK;
    enum status status = table_inherit_slots(definition, alter->old, sources, alter->table.arena);
    /* The slots are illegal if a column has an earlier form and now gets another width. */
    if (status == STATUS_OK && table_slots_legal(definition)) return STATUS_OK;
    definition->slots = NULL;
    alter->needs_copy = true;
    if (status == STATUS_OK || clauses->algorithm_kind != ALTER_INSTANT) return STATUS_OK;
    return diagnostics_error(alter->table.diagnostics, ER_INNODB_MAX_ROW_VERSION,
                             arena_printf(alter->table.arena, "%s/%s",
                                          ddl_text(&alter->table, definition->database),
                                          ddl_text(&alter->table, definition->name)));
}
