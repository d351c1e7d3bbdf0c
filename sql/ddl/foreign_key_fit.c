/* foreign_key_fit.c: checks that the two ends of each foreign key fit a table's new definition.
 *
 * The checks run on the finished definition, so one statement may rename, move and change any
 * number of columns. A parent that exists must always fit, so a new table is also checked against
 * the foreign keys that already name it.
 *
 *   (FOREIGN-KEY-FIT-1) The columns at both ends have the same type and signedness. They may differ
 *       in length, precision and scale, and CHAR fits VARCHAR. With foreign_key_checks = 0, the
 *       texts of an existing key may also differ in collation, so that a migration can convert one
 *       table after the other. The two versions of a collation always fit.
 *   (FOREIGN-KEY-FIT-2) The child has an index that begins with the key's columns. The parent has a
 *       unique key on exactly the referenced columns. With restrict_fk_on_non_standard_key = OFF,
 *       or if the foreign key has already done without one, any index that begins with them serves.
 *       As in InnoDB, a self-reference needs two different indexes.
 *   (FOREIGN-KEY-FIT-3) With foreign_key_checks = 1, ALTER TABLE must not convert the values at
 *       either end, because a child might no longer match its parent afterwards.
 */
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/common/engine.h"
#include "sql/common/error_reason.h"
#include "sql/common/foreign_key.h"
#include "sql/common/sql_mode.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/ddl/replica.h"
#include "sql/session/settings.h"

/* A foreign key with its child and parent. Either or both are the table that is being defined. */
struct ends {
    const struct foreign_key_definition *foreign_key;
    const struct table_definition *child, *parent;
    /* The parent's old definition, if this statement alters the parent and the key is not new. */
    const struct table_definition *parent_before;
    bool is_new; /* The statement creates the foreign key or its parent. */
    /* The positions of the referenced columns in `parent` and in `parent_before`. */
    uint16_t columns[INDEX_PART_COUNT_MAX], columns_before[INDEX_PART_COUNT_MAX];
};

/* ---- columns (FOREIGN-KEY-FIT-1) ---- */

static bool types_fit(const struct ddl_table *table, const struct ends *ends,
                      const struct column_type *a, const struct column_type *b) {
    if (!column_kind_is_string(a->kind) || !column_kind_is_string(b->kind))
        return a->kind == b->kind &&
               (!column_kind_is_integer(a->kind) || ((a->flags ^ b->flags) & COLUMN_UNSIGNED) == 0);
    if (collation_mysql_id(a->collation) == collation_mysql_id(b->collation)) return true;
    return (!ends->is_new || ddl_keeps_stale(table->session)) &&
           !table->session->settings->checks_foreign_keys && a->collation != COLLATION_BINARY &&
           b->collation != COLLATION_BINARY;
}

static enum status check_not_virtual(const struct ddl_table *table,
                                     const struct foreign_key_definition *foreign_key,
                                     const struct column_definition *column) {
    if ((column->options & COLUMN_GENERATED_VIRTUAL) == 0) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_FK_CANNOT_USE_VIRTUAL_COLUMN,
                             ddl_text(table, foreign_key->name), ddl_text(table, column->name));
}

/* Finds the referenced column `part`, and checks it against the child's column. */
static enum status check_column(const struct ddl_table *table, struct ends *ends, uint16_t part) {
    const struct foreign_key_definition *foreign_key = ends->foreign_key;
    struct slice name = foreign_key->parent_columns[part];
    int32_t place = ends->parent_before == NULL
                        ? table_find_column(ends->parent, name)
                        : table_follow_column(ends->parent_before, name, ends->parent);
    if (place < 0)
        return diagnostics_error(table->diagnostics, ER_FK_NO_COLUMN_PARENT, ddl_text(table, name),
                                 ddl_text(table, foreign_key->name),
                                 ddl_text(table, foreign_key->table));
    ends->columns[part] = (uint16_t)place;
    if (ends->parent_before != NULL)
        ends->columns_before[part] = (uint16_t)table_find_column(ends->parent_before, name);
    const struct column_definition *own = &ends->child->columns[foreign_key->columns[part]];
    const struct column_definition *other = &ends->parent->columns[place];
    enum status status = ends->is_new ? check_not_virtual(table, foreign_key, other) : STATUS_OK;
    if (status != STATUS_OK || types_fit(table, ends, &own->type, &other->type)) return status;
    return diagnostics_error(table->diagnostics, ER_FK_INCOMPATIBLE_COLUMNS,
                             ddl_text(table, own->name), ddl_text(table, other->name),
                             ddl_text(table, foreign_key->name));
}

/* ---- indexes (FOREIGN-KEY-FIT-2) ---- */

/* Returns the parent's index on `columns`, or -1. In a self-reference, the index that the child
 * uses does not count. */
static int32_t parent_index(const struct ends *ends, const struct table_definition *parent,
                            const uint16_t *columns, enum index_want want) {
    uint16_t count = ends->foreign_key->part_count;
    bool is_same_key =
        ends->child == ends->parent &&
        memcmp(ends->columns, ends->foreign_key->columns, count * sizeof *columns) == 0;
    int32_t taken = is_same_key ? index_on_columns(parent, columns, count, INDEX_WANT_FIRST) : -1;
    for (int32_t i = 0; i < parent->index_count; i++)
        if (i != taken && index_serves_columns(parent, (uint32_t)i, columns, count, want)) return i;
    return -1;
}

/* Refuses an ALTER that leaves no index on `columns` of the old definition. The message names a
 * dropped index that has served them, or else the first one that has. */
static enum status report_dropped(const struct ddl_table *table, const uint16_t *columns,
                                  uint16_t count, enum index_want want) {
    const struct table_definition *before = table->before;
    struct slice name = SLICE_EMPTY;
    for (uint32_t i = 0; i < before->index_count; i++) {
        if (!index_serves_columns(before, i, columns, count, want)) continue;
        bool is_kept = i == 0 && table->primary.part_count > 0;
        for (uint32_t j = 0; i > 0 && j < table->index_count; j++)
            is_kept |= table->indexes[j].id == before->indexes[i].id;
        if (name.size == 0 || !is_kept) name = before->indexes[i].name;
        if (!is_kept) break;
    }
    return diagnostics_error(table->diagnostics, ER_DROP_INDEX_FK, ddl_text(table, name));
}

static enum status check_parent_index(const struct ddl_table *table, const struct ends *ends) {
    const struct foreign_key_definition *foreign_key = ends->foreign_key;
    const struct table_definition *before = ends->parent_before;
    if (parent_index(ends, ends->parent, ends->columns, INDEX_WANT_UNIQUE) >= 0) return STATUS_OK;
    const enum variable variable = VARIABLE_restrict_fk_on_non_standard_key;
    bool needs_unique = settings_read(table->session, AST_SCOPE_SESSION, variable).i != 0 &&
                        (before == NULL ||
                         parent_index(ends, before, ends->columns_before, INDEX_WANT_UNIQUE) >= 0);
    const char *name = ddl_text(table, foreign_key->name);
    if (!needs_unique &&
        parent_index(ends, ends->parent, ends->columns, INDEX_WANT_EXTENDED) >= 0) {
        diagnostics_warn(table->diagnostics, CONDITION_WARNING, ER_WARN_DEPRECATED_NON_STANDARD_KEY,
                         name);
        return STATUS_OK;
    }
    if (before == NULL)
        return diagnostics_error(
            table->diagnostics, needs_unique ? ER_FK_NO_UNIQUE_INDEX_PARENT : ER_FK_NO_INDEX_PARENT,
            name, ddl_text(table, foreign_key->table));
    /* The stored definition may have a self-reference with one index for both ends. */
    if (parent_index(ends, before, ends->columns_before, INDEX_WANT_EXTENDED) < 0) return STATUS_OK;
    return report_dropped(table, ends->columns_before, foreign_key->part_count,
                          needs_unique ? INDEX_WANT_UNIQUE : INDEX_WANT_EXTENDED);
}

/* Returns the position in the old definition of a column that this statement has kept. */
static uint16_t column_before(const struct ddl_table *table,
                              const struct table_definition *definition, uint16_t column) {
    return (uint16_t)table_follow_column(definition, definition->columns[column].name,
                                         table->before);
}

static enum status check_child_index(const struct ddl_table *table,
                                     const struct table_definition *definition, uint32_t place) {
    const struct foreign_key_definition *foreign_key = &table->foreign_keys[place];
    uint16_t count = foreign_key->part_count, columns[INDEX_PART_COUNT_MAX];
    if (index_on_columns(definition, foreign_key->columns, count, INDEX_WANT_FIRST) >= 0)
        return STATUS_OK;
    if (place >= table->kept_foreign_key_count)
        return diagnostics_error(table->diagnostics, ER_FK_NO_INDEX_CHILD,
                                 ddl_text(table, foreign_key->name),
                                 ddl_text(table, definition->name));
    for (uint16_t i = 0; i < count; i++)
        columns[i] = column_before(table, definition, foreign_key->columns[i]);
    return report_dropped(table, columns, count, INDEX_WANT_FIRST);
}

/* ---- converted values (FOREIGN-KEY-FIT-3) ---- */

static bool keeps_members(const struct column_type *from, const struct column_type *to) {
    if (from->member_count > to->member_count) return false;
    for (uint32_t i = 0; i < from->member_count; i++)
        if (!slice_equal(from->members[i], to->members[i])) return false;
    return true;
}

/* Follows InnoDB, in which a VARCHAR stays as it is if it grows or goes from utf8mb3 to utf8mb4,
 * unless it then needs a second byte for its length. */
static bool keeps_strings(const struct column_type *from, const struct column_type *to) {
    uint8_t before = collation_charset(from->collation)->id,
            after = collation_charset(to->collation)->id;
    if (to->collation != from->collation &&
        collation_mysql_id(to->collation) == collation_mysql_id(from->collation))
        return false;
    if (from->kind != COLUMN_VARCHAR && from->kind != COLUMN_VARBINARY)
        return before == after && from->length == to->length;
    if (before != after && !(before == CHARSET_UTF8MB3 && after == CHARSET_UTF8MB4)) return false;
    return from->length <= to->length &&
           (column_type_bytes_max(from) > UINT8_MAX) == (column_type_bytes_max(to) > UINT8_MAX);
}

static bool converts_values(const struct ddl_table *table, const struct column_definition *before,
                            const struct column_definition *after) {
    if (table->recomputes && (before->options & COLUMN_GENERATED) != 0 &&
        !ddl_is_replicated(table->session))
        return true;
    const uint64_t strict = SQL_MODE_STRICT_TRANS_TABLES | SQL_MODE_STRICT_ALL_TABLES;
    const struct column_type *from = &before->type, *to = &after->type;
    /* Outside strict mode, NULL would become zero in a column that is made NOT NULL. */
    if (column_type_is_nullable(from) && !column_type_is_nullable(to) &&
        (table->session->settings->sql_mode & strict) == 0)
        return true;
    if ((after->options & ~before->options & COLUMN_AUTO_INCREMENT) != 0) return true;
    if (from->kind != to->kind || ((from->flags ^ to->flags) & COLUMN_UNSIGNED) != 0) return true;
    if (column_kind_is_string(from->kind)) return !keeps_strings(from, to);
    return from->precision != to->precision || from->scale != to->scale ||
           !keeps_members(from, to) || (from->kind == COLUMN_BIT && from->length != to->length);
}

static enum status check_parent_values(const struct ddl_table *table, const struct ends *ends) {
    if (ends->parent_before == NULL || !table->session->settings->checks_foreign_keys)
        return STATUS_OK;
    for (uint16_t i = 0; i < ends->foreign_key->part_count; i++) {
        const struct column_definition *before =
            &ends->parent_before->columns[ends->columns_before[i]];
        if (converts_values(table, before, &ends->parent->columns[ends->columns[i]]))
            return diagnostics_error(
                table->diagnostics, ER_FK_COLUMN_CANNOT_CHANGE_CHILD, ddl_text(table, before->name),
                ddl_text(table, ends->foreign_key->name),
                arena_printf(table->arena, "%s.%s", ddl_text(table, ends->child->database),
                             ddl_text(table, ends->child->name)));
    }
    return STATUS_OK;
}

static enum status check_child_values(const struct ddl_table *table,
                                      const struct table_definition *definition,
                                      const struct foreign_key_definition *foreign_key) {
    if (!table->session->settings->checks_foreign_keys) return STATUS_OK;
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        uint16_t column = foreign_key->columns[i];
        const struct column_definition *before =
            &table->before->columns[column_before(table, definition, column)];
        if (converts_values(table, before, &definition->columns[column]))
            return diagnostics_error(table->diagnostics, ER_FK_COLUMN_CANNOT_CHANGE,
                                     ddl_text(table, before->name),
                                     ddl_text(table, foreign_key->name));
    }
    return STATUS_OK;
}

/* ---- the table's own foreign keys ---- */

static enum status check_ends(const struct ddl_table *table, struct ends *ends) {
    if (ends->parent->options & (TABLE_EXPIRES | TABLE_RINGS))
        return diagnostics_error_because(
            table->diagnostics, ER_CANNOT_ADD_FOREIGN, NULL,
            "The foreign key '%s' cannot reference a table with %s, because its rows are deleted "
            "without a check; drop the key or the option",
            ddl_text(table, ends->foreign_key->name),
            table_has_rings(ends->parent) ? "MAX_ROWS_PER_PK" : "a TTL");
    enum status status = STATUS_OK;
    for (uint16_t i = 0; i < ends->foreign_key->part_count && status == STATUS_OK; i++)
        status = check_column(table, ends, i);
    if (status == STATUS_OK && (ends->is_new || ends->parent_before != NULL))
        status = check_parent_index(table, ends);
    return status == STATUS_OK ? check_parent_values(table, ends) : status;
}

static enum status check_child_columns(const struct ddl_table *table,
                                       const struct table_definition *definition, uint32_t place) {
    const struct foreign_key_definition *foreign_key = &table->foreign_keys[place];
    bool sets_null = foreign_key->on_delete == FOREIGN_KEY_SET_NULL ||
                     foreign_key->on_update == FOREIGN_KEY_SET_NULL;
    enum status status = STATUS_OK;
    for (uint16_t i = 0; i < foreign_key->part_count && status == STATUS_OK; i++) {
        const struct column_definition *column = &definition->columns[foreign_key->columns[i]];
        if (sets_null && !column_type_is_nullable(&column->type))
            return diagnostics_error(table->diagnostics, ER_FK_COLUMN_NOT_NULL,
                                     ddl_text(table, column->name),
                                     ddl_text(table, foreign_key->name));
        if (place >= table->kept_foreign_key_count)
            status = check_not_virtual(table, foreign_key, column);
    }
    return status == STATUS_OK ? check_child_index(table, definition, place) : status;
}

/* Checks one of the table's foreign keys against its parent, which may be the same table. The key
 * then names the referenced columns as the parent spells them after this statement. */
static enum status check_parent(struct ddl_table *table, const struct table_definition *definition,
                                uint32_t place) {
    struct foreign_key_definition *foreign_key = &table->foreign_keys[place];
    struct ends ends = {foreign_key, definition, definition,
                        .is_new = place >= table->kept_foreign_key_count};
    if (foreign_key_references(foreign_key, definition)) {
        if (!ends.is_new) ends.parent_before = table->before;
    } else {
        const struct table *parent =
            schema_table(table->session->schema, foreign_key->database, foreign_key->table);
        if (parent != NULL && engine_is_replaced(parent->definition)) parent = NULL; /* ENGINE-1 */
        if (parent == NULL && !(ends.is_new && table->session->settings->checks_foreign_keys))
            return STATUS_OK;
        if (parent == NULL)
            return diagnostics_error(table->diagnostics, ER_FK_CANNOT_OPEN_PARENT,
                                     ddl_text(table, foreign_key->table));
        if (parent->partitions != NULL)
            return diagnostics_error(table->diagnostics, ER_FOREIGN_KEY_ON_PARTITIONED);
        ends.parent = parent->definition;
    }
    enum status status = check_ends(table, &ends);
    if (status != STATUS_OK) return status;
    struct slice *names = arena_array(table->arena, struct slice, foreign_key->part_count);
    for (uint16_t i = 0; i < foreign_key->part_count; i++)
        names[i] = arena_copy(table->arena, ends.parent->columns[ends.columns[i]].name);
    foreign_key->parent_columns = names;
    return STATUS_OK;
}

/* Marks in `is_changed` the columns that a referential action can update, and records the first
 * such foreign key in `changed_by`. Returns whether there are any. */
static bool note_changes(const struct ddl_table *table, uint8_t *is_changed,
                         const struct foreign_key_definition **changed_by) {
    bool is_any = false;
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        const struct foreign_key_definition *foreign_key = &table->foreign_keys[i];
        bool changes = foreign_key->on_delete == FOREIGN_KEY_SET_NULL ||
                       foreign_key->on_update == FOREIGN_KEY_SET_NULL ||
                       foreign_key->on_update == FOREIGN_KEY_CASCADE;
        for (uint16_t p = 0; p < foreign_key->part_count && changes; p++) {
            uint16_t column = foreign_key->columns[p];
            if (is_changed[column] == 0) changed_by[column] = foreign_key;
            is_changed[column] = 1;
            is_any = true;
        }
    }
    return is_any;
}

static const char *updating_clause(const struct foreign_key_definition *key) {
    if (key->on_update == FOREIGN_KEY_SET_NULL) return "ON UPDATE SET NULL";
    return key->on_delete == FOREIGN_KEY_SET_NULL ? "ON DELETE SET NULL" : "ON UPDATE CASCADE";
}

/* Refuses a STORED column that an action would change, directly or through its inputs. */
static enum status check_stored(const struct ddl_table *table, uint8_t *is_changed,
                                const struct foreign_key_definition **changed_by) {
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if ((column->options & COLUMN_GENERATED) == 0) continue;
        if (is_changed[i])
            return diagnostics_error(table->diagnostics, ER_WRONG_FK_OPTION_FOR_GENERATED_COLUMN,
                                     updating_clause(changed_by[i]));
        is_changed[i] = ddl_text_find_column(table, column->default_text, is_changed) >= 0;
        if (is_changed[i] && !column_is_virtual(column))
            return diagnostics_error(table->diagnostics, ER_CANNOT_ADD_FOREIGN);
    }
    return STATUS_OK;
}

/* Refuses a CHECK constraint or STORED column that reads a column which a referential action can
 * update, as MySQL does. */
static enum status check_conditions(struct ddl_table *table) {
    uint8_t *is_changed = arena_alloc_zeroed(table->arena, table->column_count);
    const struct foreign_key_definition **changed_by =
        arena_array(table->arena, const struct foreign_key_definition *, table->column_count);
    if (!note_changes(table, is_changed, changed_by)) return STATUS_OK;
    for (uint32_t i = 0; i < table->check_count; i++) {
        int32_t column = ddl_text_find_column(table, table->checks[i].text, is_changed);
        if (column >= 0)
            return diagnostics_error(
                table->diagnostics, ER_CHECK_CONSTRAINT_CLAUSE_USING_FK_REFER_ACTION_COLUMN,
                ddl_text(table, table->columns[column].name),
                ddl_text(table, table->checks[i].name), ddl_text(table, changed_by[column]->name));
    }
    return check_stored(table, is_changed, changed_by);
}

/* ---- the foreign keys that reference the table ---- */

/* Checks `parent` against the foreign keys that reference the table database.name. */
static enum status check_children(const struct ddl_table *table,
                                  const struct table_definition *parent, struct slice database,
                                  struct slice name) {
    const struct schema *schema = table->session->schema;
    const struct table_child_key *keys;
    if (engine_is_replaced(parent)) return STATUS_OK; /* ENGINE-1 */
    uint32_t count = schema_child_keys(schema, database, name, table->arena, &keys);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct table *child = schema_table_by_id(schema, keys[i].table_id);
        if (child == NULL || (table->before != NULL && child->definition->id == parent->id))
            continue;
        if (table->before == NULL && parent->partitioning != NULL)
            return diagnostics_error(table->diagnostics, ER_FOREIGN_KEY_ON_PARTITIONED);
        struct ends ends = {&child->definition->foreign_keys[keys[i].foreign_key],
                            child->definition, parent, table->before,
                            .is_new = table->before == NULL};
        status = check_ends(table, &ends);
    }
    return status;
}

static enum status check_generated_name(const struct ddl_table *renamed, uint64_t table_id,
                                        enum constraint_kind kind, struct slice name) {
    const uint64_t owner =
        schema_constraint(renamed->session->schema, renamed->definition.database, kind, name);
    if (owner == 0 || owner == table_id) return ddl_name_fits(renamed->session, name);
    return diagnostics_error(renamed->diagnostics,
                             kind == CONSTRAINT_CHECK ? ER_CHECK_CONSTRAINT_DUP_NAME
                                                      : ER_FK_DUP_NAME,
                             ddl_text(renamed, name));
}

/* Generated names follow the table's name. With a long or a taken one, a dump would not load. */
static enum status check_generated_names(const struct ddl_table *renamed,
                                         const struct table_definition *table) {
    const struct slice name = renamed->definition.name;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < table->foreign_key_count && status == STATUS_OK; i++)
        if (table->foreign_keys[i].ordinal != 0)
            status = check_generated_name(
                renamed, table->id, CONSTRAINT_FOREIGN_KEY,
                table_foreign_key_name(name, table->foreign_keys[i].ordinal, renamed->arena));
    for (uint32_t i = 0; i < table->check_count && status == STATUS_OK; i++)
        if (table->checks[i].ordinal != 0)
            status = check_generated_name(
                renamed, table->id, CONSTRAINT_CHECK,
                table_check_name(name, table->checks[i].ordinal, renamed->arena));
    return status;
}

enum status ddl_foreign_keys_check_rename(struct session *session,
                                          const struct table_definition *parent,
                                          struct slice database, struct slice name) {
    struct ddl_table table;
    ddl_table_open(&table, session, database, name);
    enum status status =
        ddl_was_accepted(&table) ? STATUS_OK : check_generated_names(&table, parent);
    return status == STATUS_OK ? check_children(&table, parent, database, name) : status;
}

enum status install_check_parent(struct session *session, const struct table_definition *child,
                                 struct foreign_key_definition key) {
    struct ddl_table table;
    ddl_table_open(&table, session, child->database, child->name);
    table.foreign_keys = &key;
    return check_parent(&table, child, 0);
}

enum status ddl_foreign_keys_finish(struct ddl_table *table, struct table_definition *definition) {
    definition->foreign_keys = table->foreign_keys;
    definition->foreign_key_count = (uint16_t)table->foreign_key_count;
    if (ddl_is_temporary(definition))
        return table->foreign_key_count == 0
                   ? STATUS_OK
                   : diagnostics_error(table->diagnostics, ER_CANNOT_ADD_FOREIGN);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < table->foreign_key_count && status == STATUS_OK; i++) {
        const struct slice name = table->foreign_keys[i].name;
        waiter_count(table->session->waiter, i * name.size);
        if (ddl_foreign_key_find(table, name) != (int32_t)i)
            return diagnostics_error(table->diagnostics, ER_FK_DUP_NAME, ddl_text(table, name));
        status = check_child_columns(table, definition, i);
        if (status == STATUS_OK) status = check_parent(table, definition, i);
    }
    if (status == STATUS_OK) status = check_conditions(table);
    if (status == STATUS_OK)
        status = check_children(table, definition, definition->database, definition->name);
    for (uint32_t i = 0; i < table->kept_foreign_key_count && status == STATUS_OK; i++)
        status = check_child_values(table, definition, &table->foreign_keys[i]);
    return status;
}
