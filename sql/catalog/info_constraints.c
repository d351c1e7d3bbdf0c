/* info_constraints.c: the tables of information_schema that describe keys and constraints.
 *
 * ORMs and dump tools read them to find foreign keys. KEY_COLUMN_USAGE has a row for each column of
 * a constraint, and the other tables have a row for each constraint.
 */
#include "cluster/table.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/common/foreign_key.h"
#include "sql/session/session.h"

#define CATALOG "def"

/* Returns whether the index is a primary or unique key. The key on a hidden row id does not count.
 */
static bool is_constraint(const struct table_definition *definition, uint32_t place) {
    const struct index_definition *index = &definition->indexes[place];
    if (index->state != INDEX_PUBLIC) return false;
    return index->kind == INDEX_UNIQUE || (place == 0 && table_row_id_column(definition) < 0);
}

/* ---- KEY_COLUMN_USAGE ---- */

static void put_usage(struct info_row *row, const struct table_definition *definition,
                      struct slice name, uint32_t column) {
    info_literal(row, CATALOG);
    info_text(row, definition->database);
    info_text(row, name);
    info_literal(row, CATALOG);
    info_text(row, definition->database);
    info_text(row, definition->name);
    info_text(row, definition->columns[column].name);
}

static enum status usage_of_foreign_key(struct info_row *row,
                                        const struct table_definition *definition,
                                        const struct foreign_key_definition *foreign_key) {
    enum status status = STATUS_OK;
    for (uint16_t i = 0; i < foreign_key->part_count && status == STATUS_OK; i++) {
        if (!privilege_sees_column(row->session, definition, foreign_key->columns[i])) continue;
        put_usage(row, definition, foreign_key->name, foreign_key->columns[i]);
        info_uint(row, i + 1u);
        info_uint(row, i + 1u);
        info_text(row, foreign_key->database);
        info_text(row, foreign_key->table);
        info_text(row, foreign_key->parent_columns[i]);
        status = info_emit(row);
    }
    return status;
}

static enum status rows_of_usage(struct info_row *row, const struct table_definition *definition,
                                 const struct table *base) {
    enum status status = STATUS_OK;
    if (base == NULL) return STATUS_OK;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (!is_constraint(definition, i)) continue;
        for (uint32_t p = 0; p < index->part_count && status == STATUS_OK; p++) {
            bool is_named =
                (definition->columns[index->parts[p].column].options & COLUMN_HIDDEN) == 0;
            if (!is_named) continue; /* The key part is an expression. */
            if (!privilege_sees_column(row->session, definition, index->parts[p].column)) continue;
            put_usage(row, definition, index->name, index->parts[p].column);
            info_uint(row, p + 1);
            info_nulls(row, 4);
            status = info_emit(row);
        }
    }
    const struct table_definition shown = table_without_pending(definition, row->arena);
    for (uint32_t i = 0; i < shown.foreign_key_count && status == STATUS_OK; i++)
        status = usage_of_foreign_key(row, definition, &shown.foreign_keys[i]);
    return status;
}

enum status info_key_column_usage(struct info_row *row) {
    return info_each_table(row, rows_of_usage);
}

/* ---- TABLE_CONSTRAINTS ---- */

struct constraint_row {
    struct slice name;
    const char *type;
    uint8_t is_enforced;
};

static enum status emit_constraint(struct info_row *row, const struct table_definition *definition,
                                   const struct constraint_row *constraint) {
    info_literal(row, CATALOG);
    info_text(row, definition->database);
    info_text(row, constraint->name);
    info_text(row, definition->database);
    info_text(row, definition->name);
    info_literal(row, constraint->type);
    info_literal(row, constraint->is_enforced ? "YES" : "NO");
    return info_emit(row);
}

static enum status rows_of_constraints(struct info_row *row,
                                       const struct table_definition *definition,
                                       const struct table *base) {
    enum status status = STATUS_OK;
    if (base == NULL) return STATUS_OK;
    for (uint32_t i = 0; i < definition->index_count && status == STATUS_OK; i++) {
        const struct constraint_row key = {definition->indexes[i].name,
                                           i == 0 ? "PRIMARY KEY" : "UNIQUE", 1};
        if (is_constraint(definition, i)) status = emit_constraint(row, definition, &key);
    }
    const struct table_definition shown = table_without_pending(definition, row->arena);
    for (uint32_t i = 0; i < shown.foreign_key_count && status == STATUS_OK; i++) {
        const struct constraint_row key = {shown.foreign_keys[i].name, "FOREIGN KEY", 1};
        status = emit_constraint(row, definition, &key);
    }
    const struct check_definition **checks = table_checks_by_name(&shown, row->arena);
    for (uint32_t i = 0; i < shown.check_count && status == STATUS_OK; i++) {
        const struct constraint_row check = {checks[i]->name, "CHECK", checks[i]->is_enforced};
        status = emit_constraint(row, definition, &check);
    }
    return status;
}

enum status info_table_constraints(struct info_row *row) {
    return info_each_table(row, rows_of_constraints);
}

/* As in MySQL, only the constraints that are indexes have a row. */
static enum status rows_of_extensions(struct info_row *row,
                                      const struct table_definition *definition,
                                      const struct table *base) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; base != NULL && i < definition->index_count && status == STATUS_OK; i++) {
        if (!is_constraint(definition, i)) continue;
        info_table_name(row, definition->database, definition->indexes[i].name);
        info_text(row, definition->name);
        info_nulls(row, 2);
        status = info_emit(row);
    }
    return status;
}

enum status info_table_constraints_extensions(struct info_row *row) {
    return info_each_table(row, rows_of_extensions);
}

/* ---- CHECK_CONSTRAINTS ---- */

static enum status rows_of_checks(struct info_row *row, const struct table_definition *definition,
                                  const struct table *base) {
    enum status status = STATUS_OK;
    if (base == NULL) return STATUS_OK;
    const struct table_definition shown = table_without_pending(definition, row->arena);
    const struct check_definition **checks = table_checks_by_name(&shown, row->arena);
    for (uint32_t i = 0; i < shown.check_count && status == STATUS_OK; i++) {
        info_literal(row, CATALOG);
        info_text(row, definition->database);
        info_text(row, checks[i]->name);
        info_text(row, checks[i]->text);
        status = info_emit(row);
    }
    return status;
}

enum status info_check_constraints(struct info_row *row) {
    return info_each_table(row, rows_of_checks);
}

/* ---- REFERENTIAL_CONSTRAINTS ---- */

static enum status rows_of_foreign_keys(struct info_row *row,
                                        const struct table_definition *definition,
                                        const struct table *base) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; base != NULL && i < definition->foreign_key_count && status == STATUS_OK;
         i++) {
        const struct foreign_key_definition *foreign_key = &definition->foreign_keys[i];
        struct resolved_foreign_key relation;
        if (foreign_key->state != CONSTRAINT_PUBLIC) continue;
        info_literal(row, CATALOG);
        info_text(row, definition->database);
        info_text(row, foreign_key->name);
        info_literal(row, CATALOG);
        info_text(row, foreign_key->database);
        if (foreign_key_resolve_tables(row->session->schema, base, i, &relation))
            info_text(row, relation.parent->definition->indexes[relation.parent_index].name);
        else
            info_null(row);
        info_literal(row, "NONE");
        info_literal(row, foreign_key_action_text(foreign_key->on_update));
        info_literal(row, foreign_key_action_text(foreign_key->on_delete));
        info_text(row, definition->name);
        info_text(row, foreign_key->table);
        status = info_emit(row);
    }
    return status;
}

enum status info_referential_constraints(struct info_row *row) {
    return info_each_table(row, rows_of_foreign_keys);
}
