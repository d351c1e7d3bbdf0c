/* alter_rename.c: the new column names of an ALTER TABLE.
 *
 * As in MySQL, MODIFY, CHANGE, RENAME COLUMN and ALTER COLUMN refer to a column by its name from
 * before the statement, and only one of them may name each column. All new names take effect at
 * once, so two columns can exchange their names.
 */
#include "row/table/spatial_key.h"
#include "row/text/unicode.h"
#include "sql/ddl/replica.h"

static bool changes_column(const struct ast_alter *action) {
    return action->kind == AST_ALTER_MODIFY_COLUMN || action->kind == AST_ALTER_CHANGE_COLUMN ||
           action->kind == AST_ALTER_RENAME_COLUMN || action->kind == AST_ALTER_SET_DEFAULT ||
           action->kind == AST_ALTER_DROP_DEFAULT || action->kind == AST_ALTER_SET_VISIBLE;
}

static struct slice name_after(const struct ast_alter *action, struct slice before) {
    if (action->kind == AST_ALTER_MODIFY_COLUMN || action->kind == AST_ALTER_CHANGE_COLUMN)
        return action->column->name;
    return action->kind == AST_ALTER_RENAME_COLUMN ? action->new_name : before;
}

/* Records in `names` the name that the action's column has after the statement. */
static enum status note_name(struct ddl_alter *alter, const struct ast_alter *action,
                             struct slice *names) {
    struct ddl_table *table = &alter->table;
    int32_t place = ddl_table_find(table, action->name);
    /* As in MySQL, a fault in the new definition is reported before the unknown name. */
    struct column_definition unused;
    if (place < 0 && action->column != NULL &&
        ddl_column_make(table, action->column, &unused) != STATUS_OK)
        return STATUS_INVALID;
    if (place < 0 || names[place].size > 0)
        return diagnostics_error(table->diagnostics, ER_BAD_FIELD_ERROR,
                                 ddl_text(table, action->name),
                                 ddl_text(table, table->definition.name));
    struct slice name = name_after(action, table->columns[place].name);
    if (name.size == 0 || name.data[name.size - 1] == ' ')
        return diagnostics_error(table->diagnostics, ER_WRONG_COLUMN_NAME, ddl_text(table, name));
    names[place] = name;
    enum status status = ddl_name_fits(table->session, name);
    if (status != STATUS_OK || unicode_equal_nocase(name, action->name)) return status;
    return ddl_partitions_check_column(alter, (uint32_t)place);
}

enum status ddl_columns_rename(struct ddl_alter *alter, const struct ast_alters *actions) {
    struct ddl_table *table = &alter->table;
    struct slice *names =
        arena_alloc_zeroed(table->arena, (table->column_count + 1) * sizeof *names);
    for (uint32_t i = 0; i < actions->count; i++) {
        const struct ast_alter *action = &actions->items[i];
        if (!changes_column(action)) continue;
        enum status status = note_name(alter, action, names);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < table->column_count; i++)
        if (names[i].size > 0) table->columns[i].name = names[i];
    for (uint32_t i = 0; i < table->column_count; i++)
        for (uint32_t j = 0; names[i].size > 0 && j < table->column_count; j++)
            if (j != i && ddl_names_clash(table, table->columns[j].name, names[i]))
                return diagnostics_error(table->diagnostics, ER_DUP_FIELDNAME,
                                         ddl_text(table, names[i]));
    return STATUS_OK;
}

/* ---- names that pass to another column ---- */

/* Marks the columns that have taken the name of a renamed column. Returns NULL if there are none.
 */
static const uint8_t *reused_names(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    uint8_t *is_reused = NULL;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (alter->sources[i] < 0) continue;
        struct slice before = alter->old->columns[alter->sources[i]].name;
        int32_t place =
            slice_equal_nocase(before, table->columns[i].name) ? -1 : ddl_table_find(table, before);
        if (place < 0) continue;
        if (is_reused == NULL) is_reused = arena_alloc_zeroed(table->arena, table->column_count);
        is_reused[place] = 1;
    }
    return is_reused;
}

static enum status check_expression(const struct ddl_table *table,
                                    const struct column_definition *owner,
                                    const uint8_t *is_reused) {
    if (owner->default_text.size == 0 || ddl_is_word_list(owner) || column_is_cell(owner))
        return STATUS_OK;
    int32_t place = ddl_text_find_column(table, owner->default_text, is_reused);
    if (place < 0) return STATUS_OK;
    const char *name = ddl_text(table, table->columns[place].name);
    if ((owner->options & COLUMN_HIDDEN) != 0)
        return diagnostics_error(table->diagnostics, ER_DEPENDENT_BY_FUNCTIONAL_INDEX, name);
    if ((owner->options & COLUMN_GENERATED) != 0)
        return diagnostics_error(table->diagnostics, ER_DEPENDENT_BY_GENERATED_COLUMN, name);
    return diagnostics_error(table->diagnostics, ER_DEPENDENT_BY_DEFAULT_GENERATED_VALUE, name,
                             ddl_text(table, table->definition.name));
}

/* Expressions are stored as text, so one that names a renamed column would silently read the column
 * that has taken the name. ddl_expressions_check only finds the names that have disappeared. */
enum status ddl_columns_check_reuse(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    const uint8_t *is_reused = reused_names(alter);
    enum status status = STATUS_OK;
    if (is_reused == NULL) return STATUS_OK;
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++) {
        int32_t source = alter->sources[i];
        if (source >= 0 &&
            slice_equal(alter->old->columns[source].default_text, table->columns[i].default_text))
            status = check_expression(table, &table->columns[i], is_reused);
    }
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        for (uint32_t p = 0; p < index->part_count && status == STATUS_OK; p++)
            if (ddl_part_is_expression(&index->parts[p]))
                status =
                    check_expression(table, ddl_part_column(table, &index->parts[p]), is_reused);
    }
    return status;
}
