/* virtual.c: decides which changes of VIRTUAL columns need a rebuild of the table.
 *
 * Readers compute a VIRTUAL column (sql/bind/virtual_column.c), so ALTER TABLE can add or redefine
 * one without rewriting a row.
 *
 *   (DDL-VIRTUAL-1) Keys, partitioning and the validation of a CHECK constraint work on the values
 *       that rows record. Those may be missing or unchecked unless a key has the column, so a
 *       statement that begins to need them rebuilds the table.
 *   (DDL-VIRTUAL-2) A rebuild records the values of all VIRTUAL columns.
 *   (DDL-VIRTUAL-3) A VIRTUAL column whose values change is dropped and added, which discards its
 *       recorded values. So are the VIRTUAL columns that read it.
 */
#include "row/type/convert.h"
#include "sql/ddl/alter.h"

void ddl_virtual_mark_new(struct column_definition *column) {
    column->options |= COLUMN_PARTLY_RECORDED;
    column->absent_value =
        column_type_is_nullable(&column->type) ? value_null() : column_type_zero(&column->type);
}

void ddl_virtuals_mark_recorded(struct column_definition *columns, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (!column_is_virtual(&columns[i])) continue;
        columns[i].options &= (uint8_t)~COLUMN_PARTLY_RECORDED;
        columns[i].absent_value = value_null();
    }
}

bool ddl_virtuals_need_rebuild(const struct ddl_alter *alter,
                               const struct table_definition *pending) {
    uint8_t *unkeyed = arena_alloc_zeroed(alter->table.arena, pending->column_count);
    for (uint32_t i = 0; i < pending->column_count; i++) {
        if (!column_is_virtual(&pending->columns[i])) continue;
        const int32_t source = alter->sources[i];
        unkeyed[i] = source < 0 || !table_column_is_keyed(alter->old, (uint32_t)source);
        if (unkeyed[i] && table_column_is_keyed(pending, i)) return true;
        if (alter->validates && (pending->columns[i].options & COLUMN_PARTLY_RECORDED)) return true;
    }
    for (uint32_t i = 0; i < pending->check_count; i++) {
        const struct check_definition *check = &pending->checks[i];
        if (check->state == CONSTRAINT_UNVALIDATED &&
            ddl_text_find_column(&alter->table, check->text, unkeyed) >= 0)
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
    } else {
        alter->sources[place] = -1;
        ddl_virtual_mark_new(column);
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
        changed[i] = keeps_name ? alter_changes_read_default(alter, i)
                                : table_find_column(alter->old, name) >= 0;
    }
    for (uint32_t i = 0; i < table->column_count; i++)
        if ((table->columns[i].options & COLUMN_GENERATED) != 0 && alter->sources[i] >= 0)
            changed[i] |= redefine(alter, i, changed);
    if (memchr(changed, 1, table->column_count) != NULL && are_relied_on(table, changed))
        alter->needs_copy = true;
}
