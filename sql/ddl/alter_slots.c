/* alter_slots.c: lets the new definition of an ALTER TABLE read the rows of the old one.
 *
 * Each column that the statement keeps inherits its physical position in the stored rows
 * (struct table_slots). The actions have recorded the source of each declared column. A hidden
 * column is identified by the index or the partitioning that uses it.
 *
 *   (ALTER-SLOTS-1) An index is maintained until the last step of its removal, so its columns
 *       cannot be dropped in the same change. A statement that only drops indexes leaves their
 *       hidden columns, and removes them with a second change that no client can see. If that
 *       change fails, the next ALTER TABLE removes them, because a finished definition has no
 *       unused expression.
 */
#include "sql/ddl/alter.h"

static void sources_of_indexes(const struct table_definition *old,
                               const struct table_definition *definition, int32_t *sources) {
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        const struct index_definition *before = table_secondary_index(old, index->id);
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

static bool has_only_old_indexes(const struct table_definition *old,
                                 const struct table_definition *definition) {
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (table_secondary_index(old, definition->indexes[i].id) == NULL) return false;
    return true;
}

/* Gives the definition all columns of `old` again, including the hidden ones that no index uses any
 * more (ALTER-SLOTS-1). */
static void keep_old_columns(const struct table_definition *old,
                             struct table_definition *definition, struct arena *arena) {
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    indexes[0] = old->indexes[0];
    for (uint32_t i = 1; i < definition->index_count; i++)
        indexes[i] = *table_secondary_index(old, definition->indexes[i].id);
    definition->indexes = indexes;
    definition->columns = old->columns;
    definition->column_count = old->column_count;
    definition->slots = old->slots;
    definition->partitioning = old->partitioning;
}

/* Returns whether the statement drops a column that an index of the old definition has. */
static bool drops_indexed_column(const struct ddl_alter *alter, const int32_t *sources,
                                 uint32_t count) {
    const struct table_definition *old = alter->old;
    uint8_t *is_kept = arena_alloc_zeroed(alter->table.arena, old->column_count);
    for (uint32_t i = 0; i < count; i++)
        if (sources[i] >= 0) is_kept[sources[i]] = 1;
    for (uint32_t i = 0; i < old->index_count; i++)
        for (uint32_t p = 0; p < old->indexes[i].part_count; p++)
            if (!is_kept[old->indexes[i].parts[p].column]) return true;
    return false;
}

/* Returns whether a generated column or a CHECK constraint reads a column that gets another
 * collation. The column's bytes may stay, but the expression may now have another result. */
static bool changes_expression_results(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    uint8_t *is_changed = arena_alloc_zeroed(table->arena, table->column_count);
    bool has_some = false;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        is_changed[i] =
            alter->sources[i] >= 0 &&
            alter->old->columns[alter->sources[i]].type.collation != column->type.collation;
        if (is_changed[i] && (column->options & COLUMN_GENERATED) != 0) return true;
        has_some |= is_changed[i];
    }
    for (uint32_t i = 0; has_some && i < table->check_count; i++)
        if (ddl_text_find_column(table, table->checks[i].text, is_changed) >= 0) return true;
    return has_some && ddl_expressions_read(table, is_changed);
}

enum status alter_inherit_slots(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                struct table_definition *definition) {
    if (ddl_is_temporary(alter->old)) return STATUS_OK;
    const int32_t *sources = sources_of(alter, definition);
    /* Existing rows have no value for a new hidden column. */
    for (uint32_t i = alter->table.column_count; i < definition->column_count; i++)
        if (sources[i] < 0 && !ddl_is_word_list(&definition->columns[i])) alter->needs_copy = true;
    alter->needs_copy |= changes_expression_results(alter);
    if (alter->needs_copy || clauses->algorithm_kind == ALTER_COPY) return STATUS_OK;
    if (drops_indexed_column(alter, sources, definition->column_count)) {
        alter->leaves_columns = alter->only_drops_keys &&
                                clauses->algorithm_kind != ALTER_INSTANT &&
                                has_only_old_indexes(alter->old, definition);
        if (alter->leaves_columns)
            keep_old_columns(alter->old, definition, alter->table.arena);
        else
            alter->needs_copy = true;
        return STATUS_OK;
    }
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
