/* foreign_key.c: defines foreign keys, and checks changes to the tables that they connect.
 *
 *   - The child needs an index that begins with the key's columns. As in MySQL, one is created if
 *     necessary.
 *   - The parent needs a unique key on exactly the referenced columns, with the same types,
 *     signedness and collations.
 *   - SET NULL needs nullable columns. SET DEFAULT fails with ER_CANNOT_ADD_FOREIGN (1215).
 *
 * A foreign key is stored in the child's definition and refers to its parent by name. With
 * foreign_key_checks = 0 the parent may be created later or dropped. A parent that exists must
 * always fit, so a new table is checked against the foreign keys that already name it.
 *
 *   (DDL-FOREIGN-KEY-1) ALTER TABLE checks the existing rows, either in sql/ddl/validation.c or
 *       while it copies them.
 */
#include "sql/ddl/ddl.h"

#include "base/grow.h"
#include "sql/catalog/privilege.h"
#include "sql/common/foreign_key.h"

/* ---- adding and dropping ---- */

static enum status refuse(const struct ddl_table *table, enum mysql_error error,
                          const struct foreign_key_definition *foreign_key) {
    return diagnostics_error(table->diagnostics, error, ddl_text(table, foreign_key->name),
                             ddl_text(table, foreign_key->table));
}

int32_t ddl_foreign_key_find(const struct ddl_table *table, struct slice name) {
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        if (slice_equal_nocase(table->foreign_keys[i].name, name)) return (int32_t)i;
    return -1;
}

static enum status name_foreign_key(struct ddl_table *table, struct slice given,
                                    struct foreign_key_definition *out) {
    uint32_t largest = 0;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        largest = MAX(largest, table->foreign_keys[i].ordinal);
    out->ordinal =
        given.size == 0 ? largest + 1 : ddl_ordinal_of(table, SLICE_LITERAL("_ibfk_"), given);
    out->name = out->ordinal != 0
                    ? table_foreign_key_name(table->definition.name, out->ordinal, table->arena)
                    : arena_copy(table->arena, given);
    if (ddl_name_fits(table->session, out->name) != STATUS_OK) return STATUS_INVALID;
    uint64_t other = schema_constraint(table->session->schema, table->definition.database,
                                       CONSTRAINT_FOREIGN_KEY, out->name);
    bool is_taken = ddl_foreign_key_find(table, out->name) >= 0 ||
                    (other != 0 && other != table->definition.id);
    if (!is_taken) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_FK_DUP_NAME, ddl_text(table, out->name));
}

static enum status action_make(struct ddl_table *table, enum ast_foreign_key_action ast,
                               uint8_t *out) {
    static const uint8_t actions[] = {[AST_ACTION_UNSET] = FOREIGN_KEY_NO_ACTION,
                                      [AST_ACTION_RESTRICT] = FOREIGN_KEY_RESTRICT,
                                      [AST_ACTION_CASCADE] = FOREIGN_KEY_CASCADE,
                                      [AST_ACTION_SET_NULL] = FOREIGN_KEY_SET_NULL,
                                      [AST_ACTION_NO_ACTION] = FOREIGN_KEY_NO_ACTION};
    if (ast == AST_ACTION_SET_DEFAULT)
        return diagnostics_error(table->diagnostics, ER_CANNOT_ADD_FOREIGN);
    *out = actions[ast];
    return STATUS_OK;
}

static enum status columns_make(struct ddl_table *table, const struct ast_key *key,
                                struct foreign_key_definition *out) {
    uint32_t count = key->parts.count;
    if (count != key->foreign_key->columns.count)
        return diagnostics_error(table->diagnostics, ER_WRONG_FK_DEF, ddl_text(table, out->name),
                                 "Key reference and table reference don't match");
    if (count > KEY_PARTS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEY_PARTS, KEY_PARTS_MAX);
    uint16_t *columns = arena_array(table->arena, uint16_t, count);
    struct slice *parent_columns = arena_array(table->arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++) {
        int32_t place = ddl_table_find(table, key->parts.items[i].column);
        if (place < 0)
            return diagnostics_error(table->diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS,
                                     ddl_text(table, key->parts.items[i].column));
        columns[i] = (uint16_t)place;
        parent_columns[i] = arena_copy(table->arena, key->foreign_key->columns.items[i]);
    }
    out->part_count = (uint16_t)count;
    out->columns = columns;
    out->parent_columns = parent_columns;
    return STATUS_OK;
}

enum status ddl_foreign_key_add(struct ddl_table *table, const struct ast_key *key) {
    const struct ast_foreign_key *ast = key->foreign_key;
    struct foreign_key_definition made = {.table = arena_copy(table->arena, ast->table.object)};
    struct slice database;
    bool has_match =
        ast->match != AST_FOREIGN_KEY_MATCH_UNSET && ast->match != AST_FOREIGN_KEY_MATCH_SIMPLE;
    if (has_match && key->parts.count > 1) /* With one column, all MATCH types mean the same. */
        diagnostics_warn_text(table->diagnostics, ER_NOT_SUPPORTED_YET,
                              "MATCH FULL and PARTIAL are checked as MATCH SIMPLE, as in InnoDB");
    if (table->foreign_key_count == TABLE_FOREIGN_KEY_MAX)
        return diagnostics_unsupported_count(table->diagnostics, TABLE_FOREIGN_KEY_MAX,
                                             "foreign keys in one table");
    enum status status = name_foreign_key(table, key->constraint, &made);
    if (status == STATUS_OK) status = action_make(table, ast->on_delete, &made.on_delete);
    if (status == STATUS_OK) status = action_make(table, ast->on_update, &made.on_update);
    if (status == STATUS_OK) status = columns_make(table, key, &made);
    if (status != STATUS_OK) return status;
    database = ast->table.schema.size > 0 ? ast->table.schema : table->definition.database;
    made.database = arena_copy(table->arena, database);
    const struct ast_name parent = {.schema = database, .object = made.table};
    status = privilege_check_columns(table->session, PRIVILEGE(REFERENCES), &parent,
                                     made.parent_columns, made.part_count);
    if (status != STATUS_OK) return status;
    uint32_t capacity = table->foreign_key_capacity;
    table->foreign_key_indexes =
        array_grow(table->arena, table->foreign_key_indexes, table->foreign_key_count, &capacity,
                   sizeof *table->foreign_key_indexes);
    table->foreign_keys = array_grow(table->arena, table->foreign_keys, table->foreign_key_count,
                                     &table->foreign_key_capacity, sizeof *table->foreign_keys);
    table->foreign_key_indexes[table->foreign_key_count] =
        key->constraint.size > 0 ? made.name : key->name;
    table->foreign_keys[table->foreign_key_count++] = made;
    return STATUS_OK;
}

enum status ddl_foreign_key_drop(struct ddl_table *table, struct slice name) {
    int32_t place = ddl_foreign_key_find(table, name);
    if (place < 0)
        return diagnostics_error(table->diagnostics, ER_CANT_DROP_FIELD_OR_KEY,
                                 ddl_text(table, name));
    table->foreign_key_count--;
    if (table->kept_foreign_key_count > (uint32_t)place) table->kept_foreign_key_count--;
    memmove(&table->foreign_keys[place], &table->foreign_keys[place + 1],
            (table->foreign_key_count - (uint32_t)place) * sizeof *table->foreign_keys);
    memmove(&table->foreign_key_indexes[place], &table->foreign_key_indexes[place + 1],
            (table->foreign_key_count - (uint32_t)place) * sizeof *table->foreign_key_indexes);
    return STATUS_OK;
}

/* ---- the index that a foreign key needs ---- */

static bool has_index(const struct ddl_table *table,
                      const struct foreign_key_definition *foreign_key) {
    struct index_definition *indexes =
        arena_array(table->arena, struct index_definition, table->index_count + 1);
    indexes[0] = table->primary;
    for (uint32_t i = 0; i < table->index_count; i++) indexes[i + 1] = table->indexes[i];
    const struct table_definition seen = {.indexes = indexes,
                                          .index_count = (uint16_t)(table->index_count + 1)};
    return index_on_columns(&seen, foreign_key->columns, foreign_key->part_count,
                            INDEX_WANT_FIRST) >= 0;
}

static enum status index_make(struct ddl_table *table,
                              const struct foreign_key_definition *foreign_key, struct slice name) {
    struct ast_key_part *parts =
        arena_array(table->arena, struct ast_key_part, foreign_key->part_count);
    for (uint16_t i = 0; i < foreign_key->part_count; i++)
        parts[i] = (struct ast_key_part){.column = table->columns[foreign_key->columns[i]].name};
    struct ast_key key = {.kind = AST_KEY_INDEX,
                          .name = name.size == 0 ? name : ddl_index_name(table, name),
                          .parts = {.items = parts, .count = foreign_key->part_count}};
    return ddl_index_add(table, &key);
}

/* Returns the name of the index that the foreign key used before this ALTER, for an error message.
 */
static struct slice index_before(const struct ddl_table *table,
                                 const struct foreign_key_definition *foreign_key) {
    const struct table_definition *before = table->before;
    for (uint32_t i = 0; i < before->foreign_key_count; i++) {
        const struct foreign_key_definition *old = &before->foreign_keys[i];
        if (!slice_equal(old->name, foreign_key->name)) continue;
        int32_t place = index_on_columns(before, old->columns, old->part_count, INDEX_WANT_FIRST);
        if (place >= 0) return before->indexes[place].name;
    }
    return foreign_key->name;
}

enum status ddl_foreign_keys_index(struct ddl_table *table) {
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        const struct foreign_key_definition *foreign_key = &table->foreign_keys[i];
        if (has_index(table, foreign_key)) continue;
        if (i < table->kept_foreign_key_count)
            return diagnostics_error(table->diagnostics, ER_DROP_INDEX_FK,
                                     ddl_text(table, index_before(table, foreign_key)));
        enum status status = index_make(table, foreign_key, table->foreign_key_indexes[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* ---- checking the parent ---- */

static bool is_text_of_one_kind(const struct column_type *a, const struct column_type *b) {
    return column_kind_is_string(a->kind) && column_kind_is_string(b->kind) &&
           a->collation == b->collation;
}

/* Returns whether a foreign key may connect the two types. Strings need the same collation but may
 * differ in length. Other types must agree in size and signedness. */
static bool types_fit(const struct column_type *a, const struct column_type *b) {
    if (is_text_of_one_kind(a, b)) return true;
    if (a->kind != b->kind || column_kind_is_string(a->kind)) return false;
    if ((a->flags & COLUMN_UNSIGNED) != (b->flags & COLUMN_UNSIGNED)) return false;
    return a->precision == b->precision && a->scale == b->scale;
}

/* A foreign key with its child and parent. Either table may be the one that the statement defines.
 */
struct foreign_key_sides {
    const struct table_definition *child, *parent;
    const struct foreign_key_definition *foreign_key;
};

static enum status report_incompatible(const struct ddl_table *table,
                                       const struct column_definition *child_columns,
                                       const struct foreign_key_definition *foreign_key,
                                       uint16_t place) {
    struct slice own = child_columns[foreign_key->columns[place]].name;
    return diagnostics_error(table->diagnostics, ER_FK_INCOMPATIBLE_COLUMNS, ddl_text(table, own),
                             ddl_text(table, foreign_key->parent_columns[place]),
                             ddl_text(table, foreign_key->name));
}

/* Returns the unique key that served the foreign key before this ALTER of its parent. Returns NULL
 * if there was none, or if the statement does not alter the parent. */
static const struct index_definition *key_before(const struct ddl_table *table,
                                                 const struct foreign_key_sides *sides) {
    const struct table_definition *before = table->before;
    const struct foreign_key_definition *foreign_key = sides->foreign_key;
    uint16_t columns[INDEX_PART_COUNT_MAX];
    if (before == NULL || before->id != sides->parent->id) return NULL;
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        int32_t column = table_find_column(before, foreign_key->parent_columns[i]);
        if (column < 0) return NULL;
        columns[i] = (uint16_t)column;
    }
    int32_t place = index_on_columns(before, columns, foreign_key->part_count, INDEX_WANT_UNIQUE);
    return place < 0 ? NULL : &before->indexes[place];
}

/* Returns the position of a parent column, or -1. `name` comes from the child's definition, so it
 * may be the name from before this statement renamed the column. */
static int32_t parent_column(const struct ddl_table *table, const struct foreign_key_sides *sides,
                             struct slice name) {
    const struct table_definition *before = table->before;
    int32_t column = table_find_column(sides->parent, name);
    bool is_changed = column < 0 && before != NULL && before->id == sides->parent->id;
    if (is_changed) column = table_find_column(before, name);
    return column < sides->parent->column_count ? column : -1;
}

/* Checks that the parent has the referenced columns, with matching types, and a unique key on
 * exactly those columns. */
static enum status check_parent(struct ddl_table *table, const struct foreign_key_sides *sides) {
    const struct foreign_key_definition *foreign_key = sides->foreign_key;
    uint16_t columns[INDEX_PART_COUNT_MAX];
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        int32_t column = parent_column(table, sides, foreign_key->parent_columns[i]);
        if (column < 0)
            return diagnostics_error(table->diagnostics, ER_FK_NO_COLUMN_PARENT,
                                     ddl_text(table, foreign_key->parent_columns[i]),
                                     ddl_text(table, foreign_key->name),
                                     ddl_text(table, sides->parent->name));
        columns[i] = (uint16_t)column;
        const struct column_type *own = &sides->child->columns[foreign_key->columns[i]].type;
        if (!types_fit(own, &sides->parent->columns[column].type))
            return report_incompatible(table, sides->child->columns, sides->foreign_key, i);
    }
    uint16_t count = foreign_key->part_count;
    if (index_on_columns(sides->parent, columns, count, INDEX_WANT_UNIQUE) >= 0) return STATUS_OK;
    const struct index_definition *dropped = key_before(table, sides);
    if (dropped != NULL)
        return diagnostics_error(table->diagnostics, ER_DROP_INDEX_FK,
                                 ddl_text(table, dropped->name));
    bool has_other = index_on_columns(sides->parent, columns, count, INDEX_WANT_FIRST) >= 0;
    return refuse(table, has_other ? ER_FK_NO_UNIQUE_INDEX_PARENT : ER_FK_NO_INDEX_PARENT,
                  foreign_key);
}

/* Checks one foreign key of the table that is being defined against its parent, which may be the
 * same table. */
static enum status check_own(struct ddl_table *table, const struct table_definition *definition,
                             const struct foreign_key_definition *foreign_key) {
    bool sets_null = foreign_key->on_delete == FOREIGN_KEY_SET_NULL ||
                     foreign_key->on_update == FOREIGN_KEY_SET_NULL;
    for (uint16_t i = 0; i < foreign_key->part_count && sets_null; i++) {
        const struct column_definition *column = &definition->columns[foreign_key->columns[i]];
        if (!column_type_is_nullable(&column->type))
            return diagnostics_error(table->diagnostics, ER_FK_COLUMN_NOT_NULL,
                                     ddl_text(table, column->name),
                                     ddl_text(table, foreign_key->name));
    }
    bool is_self_reference = slice_equal(foreign_key->database, definition->database) &&
                             slice_equal(foreign_key->table, definition->name);
    const struct table *parent =
        is_self_reference
            ? NULL
            : schema_table(table->session->schema, foreign_key->database, foreign_key->table);
    if (!is_self_reference && parent == NULL) {
        if (!table->session->settings->checks_foreign_keys) return STATUS_OK;
        return diagnostics_error(table->diagnostics, ER_FK_CANNOT_OPEN_PARENT,
                                 ddl_text(table, foreign_key->table));
    }
    if (!is_self_reference && parent->partitions != NULL)
        return diagnostics_error(table->diagnostics, ER_FOREIGN_KEY_ON_PARTITIONED);
    const struct foreign_key_sides sides = {
        definition, is_self_reference ? definition : parent->definition, foreign_key};
    return check_parent(table, &sides);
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

/* Refuses a CHECK constraint or generated column that reads a column which a referential action can
 * update, because actions do not evaluate these expressions. */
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
    if (!ddl_expressions_read(table, is_changed)) return STATUS_OK;
    return diagnostics_unsupported(table->diagnostics,
                                   "a referential action on a base column of a generated column");
}

/* Checks the new definition against the foreign keys of other tables that name it as their parent.
 */
static enum status check_child_keys(struct ddl_table *table,
                                    const struct table_definition *definition) {
    const struct schema *schema = table->session->schema;
    const struct table_child_key *child_keys;
    uint32_t count = schema_child_keys(schema, definition->database, definition->name, table->arena,
                                       &child_keys);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct table *child = schema_table_by_id(schema, child_keys[i].table_id);
        bool is_other = child != NULL && child->definition->id != definition->id;
        if (!is_other) continue;
        const struct foreign_key_sides sides = {
            child->definition, definition,
            &child->definition->foreign_keys[child_keys[i].foreign_key]};
        status = check_parent(table, &sides);
    }
    return status;
}

enum status ddl_foreign_keys_finish(struct ddl_table *table, struct table_definition *definition) {
    definition->foreign_keys = table->foreign_keys;
    definition->foreign_key_count = (uint16_t)table->foreign_key_count;
    if (ddl_is_temporary(definition))
        return table->foreign_key_count == 0
                   ? STATUS_OK
                   : diagnostics_error(table->diagnostics, ER_CANNOT_ADD_FOREIGN);
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        enum status status = check_own(table, definition, &table->foreign_keys[i]);
        if (status != STATUS_OK) return status;
    }
    enum status status = check_conditions(table);
    return status == STATUS_OK ? check_child_keys(table, definition) : status;
}

/* ---- columns that change ---- */

static bool joins_column(const struct foreign_key_definition *foreign_key, uint32_t column) {
    for (uint16_t i = 0; i < foreign_key->part_count; i++)
        if (foreign_key->columns[i] == column) return true;
    return false;
}

struct foreign_key_part {
    const struct foreign_key_definition *foreign_key;
    uint16_t place;
};

/* Returns another table whose foreign key references the column, and sets *part_out to that key
 * part. Returns NULL if there is none. */
static const struct table *child_of_column(const struct ddl_alter *alter, struct slice column,
                                           struct foreign_key_part *part_out) {
    const struct schema *schema = alter->table.session->schema;
    const struct table_child_key *child_keys;
    if (ddl_is_temporary(alter->old)) return NULL;
    uint32_t count = schema_child_keys(schema, alter->old->database, alter->old->name,
                                       alter->table.arena, &child_keys);
    for (uint32_t i = 0; i < count; i++) {
        const struct table *child = schema_table_by_id(schema, child_keys[i].table_id);
        if (child == NULL || child->definition->id == alter->old->id) continue;
        const struct foreign_key_definition *foreign_key =
            &child->definition->foreign_keys[child_keys[i].foreign_key];
        for (uint16_t p = 0; p < foreign_key->part_count; p++) {
            *part_out = (struct foreign_key_part){foreign_key, p};
            if (slice_equal_nocase(foreign_key->parent_columns[p], column)) return child;
        }
    }
    return NULL;
}

enum status ddl_foreign_key_check_drop(const struct ddl_alter *alter, uint32_t place) {
    const struct ddl_table *table = &alter->table;
    struct slice column = table->columns[place].name;
    struct foreign_key_part part;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        if (joins_column(&table->foreign_keys[i], place))
            return diagnostics_error(table->diagnostics, ER_FK_COLUMN_CANNOT_DROP,
                                     ddl_text(table, column),
                                     ddl_text(table, table->foreign_keys[i].name));
    const struct table *child = child_of_column(alter, column, &part);
    if (child == NULL || !table->session->settings->checks_foreign_keys) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_FK_COLUMN_CANNOT_DROP_CHILD,
                             ddl_text(table, column), ddl_text(table, part.foreign_key->name),
                             ddl_text(table, child->definition->name));
}

enum status ddl_foreign_key_check_change(struct ddl_alter *alter, uint32_t place,
                                         const struct column_definition *to) {
    const struct ddl_table *table = &alter->table;
    const struct column_definition *from = &table->columns[place];
    struct foreign_key_part part;
    const struct table *child = child_of_column(alter, from->name, &part);
    alter->renames_parent_column |= child != NULL && !slice_equal_nocase(from->name, to->name);
    if (types_fit(&from->type, &to->type)) return STATUS_OK;
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        const struct foreign_key_definition *own = &table->foreign_keys[i];
        for (uint16_t p = 0; p < own->part_count; p++)
            if (own->columns[p] == place) return report_incompatible(table, table->columns, own, p);
    }
    if (child == NULL) return STATUS_OK;
    return report_incompatible(table, child->definition->columns, part.foreign_key, part.place);
}

void ddl_foreign_keys_rename(struct ddl_table *table, struct slice from, struct slice to) {
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        struct foreign_key_definition *foreign_key = &table->foreign_keys[i];
        bool is_self_reference = slice_equal(foreign_key->database, table->definition.database) &&
                                 slice_equal(foreign_key->table, table->definition.name);
        if (!is_self_reference) continue;
        struct slice *names = arena_array(table->arena, struct slice, foreign_key->part_count);
        for (uint16_t p = 0; p < foreign_key->part_count; p++) {
            struct slice name = foreign_key->parent_columns[p];
            names[p] = slice_equal_nocase(name, from) ? to : name;
        }
        foreign_key->parent_columns = names;
    }
}

/* ---- dropping tables ---- */

const struct table *ddl_referring_table(struct session *session, struct slice database,
                                        struct slice name, const struct ast_names *leaving,
                                        const struct foreign_key_definition **foreign_key_out) {
    const struct table_child_key *child_keys;
    if (!session->settings->checks_foreign_keys) return NULL;
    uint32_t count =
        schema_child_keys(session->schema, database, name, session->frame->arena, &child_keys);
    for (uint32_t i = 0; i < count; i++) {
        const struct table *child = schema_table_by_id(session->schema, child_keys[i].table_id);
        if (child == NULL) continue;
        const struct table_definition *definition = child->definition;
        bool stays =
            !(slice_equal(definition->database, database) && slice_equal(definition->name, name));
        for (uint32_t n = 0; leaving != NULL && n < leaving->count && stays; n++) {
            struct slice other = leaving->items[n].schema;
            if (other.size == 0) other = session->frame->database;
            stays = !(slice_equal(other, definition->database) &&
                      slice_equal(leaving->items[n].object, definition->name));
        }
        *foreign_key_out = &definition->foreign_keys[child_keys[i].foreign_key];
        if (stays) return child;
    }
    return NULL;
}
