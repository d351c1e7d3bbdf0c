/* virtual.c: decides which VIRTUAL columns an ALTER TABLE can leave out of the stored rows.
 *
 * CREATE TABLE stores VIRTUAL columns like STORED ones, so that the shards can filter and index
 * them. ALTER TABLE adds one as COLUMN_UNSTORED instead, which rewrites no row. Readers compute it
 * (sql/exec/unstored.c) until the table is rebuilt.
 *
 *   (DDL-VIRTUAL-1) Keys, partitioning and the validation of a CHECK constraint work on stored
 *       values. A statement that needs them for an unstored column rebuilds the table.
 *   (DDL-VIRTUAL-2) A rebuild stores all VIRTUAL columns, and so checks that their values fit.
 *   (DDL-VIRTUAL-3) A stored VIRTUAL column whose values change is replaced by an unstored one, as
 *       if it were dropped and added. So are the VIRTUAL columns that read it.
 */
#include "row/type/convert.h"
#include "sql/ddl/alter.h"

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
        if (is_in_key(pending, i) || alter->validates) return true;
    }
    for (uint32_t i = 0; i < pending->check_count; i++) {
        const struct check_definition *check = &pending->checks[i];
        if (check->state == CONSTRAINT_UNVALIDATED &&
            ddl_text_find_column(&alter->table, check->text, unstored) >= 0)
            return true;
    }
    return false;
}

/* ---- redefinition (DDL-VIRTUAL-3) ---- */

static bool is_indexed(const struct ddl_table *table, uint32_t column) {
    for (uint32_t i = 0; i < table->index_count; i++)
        for (uint32_t p = 0; p < table->indexes[i].part_count; p++)
            if (table->indexes[i].parts[p].column == column) return true;
    return false;
}

/* Gives an existing generated column other values, if its expression, type or inputs have changed.
 * Returns whether they have. */
static bool redefine(struct ddl_alter *alter, uint32_t place, const uint8_t *changed) {
    struct column_definition *column = &alter->table.columns[place];
    const uint32_t source = (uint32_t)alter->sources[place];
    const struct column_definition *was = &alter->old->columns[source];
    bool is_alike = alter_innodb_keeps_type(alter->old, source, &column->type);
    bool keeps_type = is_alike && was->type.flags == column->type.flags;
    bool keeps_text = (was->options & COLUMN_GENERATED) != 0 &&
                      slice_equal(was->default_text, column->default_text);
    if (keeps_type && keeps_text &&
        ddl_text_find_column(&alter->table, column->default_text, changed) < 0)
        return false;
    alter->redefines_column |= !is_alike || !keeps_text;
    if ((column->options & COLUMN_GENERATED_STORED) != 0 || is_indexed(&alter->table, place)) {
        alter->needs_copy = true;
    } else if (!keeps_type || !column_is_unstored(was)) {
        alter->sources[place] = -1;
        ddl_virtual_unstore(column);
    }
    return true;
}

/* Returns whether a key, the partitioning or a CHECK constraint relies on the earlier values of the
 * changed columns. */
static bool are_relied_on(const struct ddl_table *table, const uint8_t *changed) {
    for (uint32_t i = 0; i < table->expression_count; i++)
        if (ddl_text_find_column(table, table->expressions[i].default_text, changed) >= 0)
            return true;
    for (uint32_t i = 0; i < table->check_count; i++)
        if (table->checks[i].is_enforced &&
            ddl_text_find_column(table, table->checks[i].text, changed) >= 0)
            return true;
    return ddl_partitions_read(table, changed);
}

void ddl_virtuals_redefine(struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    uint8_t *changed = arena_alloc(table->arena, table->column_count);
    /* Expressions name columns, so a name that passes to another column changes their results. */
    for (uint32_t i = 0; i < table->column_count; i++) {
        const int32_t source = alter->sources[i];
        const struct slice name = table->columns[i].name;
        bool keeps_name = source >= 0 && slice_equal_nocase(alter->old->columns[source].name, name);
        changed[i] = !keeps_name && table_find_column(alter->old, name) >= 0;
    }
    for (uint32_t i = 0; i < table->column_count; i++)
        if ((table->columns[i].options & COLUMN_GENERATED) != 0 && alter->sources[i] >= 0)
            changed[i] |= redefine(alter, i, changed);
    if (memchr(changed, 1, table->column_count) != NULL && are_relied_on(table, changed))
        alter->needs_copy = true;
}
