/* invisible_key.c: generated invisible primary keys (sql_generate_invisible_primary_key).
 *
 * While the variable is on, a new table without a primary key gets this first column:
 *
 *     my_row_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY
 *
 * It is an ordinary column, unlike the hidden row id that such a table has otherwise
 * (row/table/table.h).
 *
 *   (INVISIBLE-KEY-1) While the variable is on, ALTER TABLE may drop a primary key only if it adds
 *       another. Whether it is on or off, a generated key must either be dropped together with its
 *       column, or stay unchanged as the first column.
 */
#include "row/table/invisible_key.h"
#include "sql/ddl/ddl.h"
#include "sql/session/settings.h"

static bool is_on(struct session *session) {
    const enum variable variable = VARIABLE_sql_generate_invisible_primary_key;
    return settings_read(session, AST_SCOPE_SESSION, variable).i != 0;
}

static bool names_primary_key(const struct ast_table_elements *elements) {
    for (uint32_t i = 0; i < elements->columns.count; i++)
        if (elements->columns.items[i]->is_primary) return true;
    for (uint32_t i = 0; i < elements->keys.count; i++)
        if (elements->keys.items[i]->kind == AST_KEY_PRIMARY) return true;
    return false;
}

enum status ddl_invisible_key_add(struct ddl_table *table, const struct ast_create_table *create) {
    if (!is_on(table->session) || names_primary_key(&create->elements)) return STATUS_OK;
    if (create->partitioning != NULL)
        return diagnostics_unsupported(
            table->diagnostics, "generating invisible primary key for the partitioned tables");
    for (uint32_t i = 0; i < create->elements.columns.count; i++) {
        const struct ast_column *column = create->elements.columns.items[i];
        if (slice_equal_nocase(column->name, INVISIBLE_KEY_NAME))
            return diagnostics_error(table->diagnostics, ER_GIPK_COLUMN_EXISTS);
        if (column->is_auto_increment || column->type->kind == AST_TYPE_SERIAL)
            return diagnostics_error(table->diagnostics, ER_GIPK_FAILED_AUTOINC_COLUMN_EXISTS);
    }
    struct ast_type type = {.kind = AST_TYPE_BIGINT, .is_unsigned = true};
    const struct ast_column key = {.name = INVISIBLE_KEY_NAME,
                                   .type = &type,
                                   .is_auto_increment = true,
                                   .is_primary = true,
                                   .visible = AST_NO};
    enum status status = ddl_column_add(table, &key);
    return status == STATUS_OK ? ddl_column_keys(table, &key) : status;
}

bool ddl_invisible_key_is_guarded(const struct ddl_alter *alter) {
    return invisible_key_exists(alter->old) && alter->sources[0] == 0;
}

/* While sql_generate_invisible_primary_key is on, an ALTER may drop a primary key only if it adds
 * another. Whatever the setting, a generated key must be dropped together with its column, or stay
 * unchanged as the first column (INVISIBLE-KEY-1). */
enum status ddl_invisible_key_check(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    if (table->primary.part_count == 0 && table_row_id_column(alter->old) < 0 &&
        is_on(table->session))
        return diagnostics_unsupported(table->diagnostics,
                                       "dropping a primary key without adding one, while "
                                       "sql_generate_invisible_primary_key is ON");
    if (!invisible_key_exists(alter->old)) return STATUS_OK;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (alter->sources[i] != 0) continue;
        if (i != 0 || !invisible_key_fits_column(&table->columns[0]) ||
            (table->columns[0].default_kind != alter->old->columns[0].default_kind &&
             !ddl_was_accepted(table)))
            return diagnostics_error(table->diagnostics, ER_GIPK_COLUMN_ALTER_NOT_ALLOWED);
        if (!invisible_key_fits_index(&table->primary))
            return diagnostics_error(table->diagnostics, ER_DROP_PK_COLUMN_TO_DROP_GIPK);
    }
    return STATUS_OK;
}
