/* select.c: CREATE TABLE .. SELECT.
 *
 * The table first gets the declared columns that the query lacks, and then the query's columns. A
 * declared column with the name of a query column overrides that column's definition. Otherwise the
 * type comes from the query's result, and a plain column reference keeps its default.
 *
 * The controller creates the table as a hidden one, and an INSERT .. SELECT fills it
 * (sql/dml/fill.h). The controller then makes it visible, or drops it if the INSERT has failed or
 * this daemon has died (meta/job/job_select.c). The statement holds a table lock on the name
 * throughout, so other statements that name the table wait for the outcome, as in MySQL.
 */
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/monitor/resources.h"
#include "sql/ddl/ddl.h"
#include "sql/dml/fill.h"
#include "sql/parse/ast_make.h"
#include "sql/query/transaction.h"

/* ---- columns ---- */

struct column_type ddl_stored_type(const struct column_type *given) {
    struct column_type type = *given;
    bool is_bytes = type.kind == COLUMN_VARBINARY || type.kind == COLUMN_BINARY;
    bool is_text = type.kind == COLUMN_VARCHAR || type.kind == COLUMN_CHAR;
    if (type.kind == COLUMN_NULL)
        type = (struct column_type){.kind = COLUMN_BINARY, .collation = COLLATION_BINARY};
    if ((is_text || is_bytes) && column_type_bytes_max(&type) > VARCHAR_LENGTH_MAX) {
        type.kind = is_text ? COLUMN_LONGTEXT : COLUMN_LONGBLOB;
        type.length = 0;
    }
    if (type.kind == COLUMN_CHAR && type.length > CHAR_LENGTH_MAX) type.kind = COLUMN_VARCHAR;
    if (type.kind == COLUMN_BINARY && type.length > CHAR_LENGTH_MAX) type.kind = COLUMN_VARBINARY;
    type.flags &= (uint8_t)~COLUMN_NOT_NULL;
    return type;
}

/* Gives a NOT NULL column its type's zero value as the default. BLOB, TEXT, JSON and date
 * columns get no default. */
static void give_zero(struct column_definition *column) {
    bool has_zero =
        !column_kind_is_blob(column->type.kind) && column->type.kind != COLUMN_JSON &&
        (!column_kind_is_temporal(column->type.kind) || column->type.kind == COLUMN_TIME);
    column->default_kind = has_zero ? DEFAULT_VALUE : DEFAULT_NONE;
    if (has_zero) column->default_value = column_type_zero(&column->type);
}

/* Sets the default of a column that comes from the query. A plain column reference inherits the
 * default and comment of its source, but not AUTO_INCREMENT or a generation expression. */
static void give_default(struct ddl_table *table, const struct result_column *from,
                         struct column_definition *column) {
    const struct table *origin =
        from->original_table.size == 0
            ? NULL
            : catalog_find(table->session, from->schema, from->original_table);
    int32_t place =
        origin == NULL ? -1 : table_find_column(origin->definition, from->original_name);
    bool is_nullable = column_type_is_nullable(&column->type);
    column->default_kind = is_nullable ? DEFAULT_VALUE : DEFAULT_NONE;
    column->default_value = value_null();
    if (place < 0) {
        if (!is_nullable) give_zero(column);
        return;
    }
    const struct column_definition *old = &origin->definition->columns[place];
    bool is_null = old->default_kind == DEFAULT_VALUE && value_is_null(&old->default_value);
    if (is_null && !is_nullable) return;
    if (old->options & COLUMN_GENERATED) { /* A copy of a generated column is an ordinary column. */
        column->comment = arena_copy(table->arena, old->comment);
        return;
    }
    if (old->options & COLUMN_AUTO_INCREMENT) {
        give_zero(column);
        return;
    }
    column->default_kind = old->default_kind;
    column->default_value = value_copy(&old->default_value, table->arena);
    column->default_text = arena_copy(table->arena, old->default_text);
    column->options |= old->options & COLUMN_ON_UPDATE_NOW;
    column->comment = arena_copy(table->arena, old->comment);
}

static enum status add_selected(struct ddl_table *table, const struct result_column *from) {
    struct column_definition column = {.name = arena_copy(table->arena, from->name),
                                       .type = ddl_stored_type(&from->type),
                                       .absent_value = value_null()};
    column.type.flags |= from->type.flags & COLUMN_NOT_NULL;
    if (column.type.member_count > 0) {
        struct slice *members = arena_array(table->arena, struct slice, column.type.member_count);
        for (uint32_t i = 0; i < column.type.member_count; i++)
            members[i] = arena_copy(table->arena, column.type.members[i]);
        column.type.members = members;
    }
    give_default(table, from, &column);
    return ddl_column_push(table, &column);
}

static const struct ast_column *given_column(const struct ast_create_table *create,
                                             struct slice name) {
    for (uint32_t i = 0; i < create->elements.columns.count; i++)
        if (slice_equal_nocase(create->elements.columns.items[i]->name, name))
            return create->elements.columns.items[i];
    return NULL;
}

static bool is_selected(const struct result_column *columns, uint32_t count, struct slice name) {
    for (uint32_t i = 0; i < count; i++)
        if (slice_equal_nocase(columns[i].name, name)) return true;
    return false;
}

static enum status describe(struct session *session, const struct ast_create_table *create,
                            const struct result_column **columns_out, uint32_t *count_out) {
    const struct frame *frame = session->frame;
    const struct query query = {.ast = ast_make_query(frame->arena, create->query),
                                .purpose = QUERY_TO_DEFINE_TABLE,
                                .parameters = frame->parameters,
                                .parameter_count = frame->parameter_count,
                                .parameter_types = frame->parameter_types};
    return query_describe(session, &query, columns_out, count_out);
}

enum status ddl_select_check(struct session *session, const struct ast_create_table *create) {
    const struct result_column *columns;
    uint32_t count;
    return create->query == NULL ? STATUS_OK : describe(session, create, &columns, &count);
}

enum status ddl_select_columns(struct ddl_table *table, const struct ast_create_table *create) {
    const struct result_column *columns;
    uint32_t count;
    enum status status = describe(table->session, create, &columns, &count);
    if (status != STATUS_OK) return status;
    const struct ast_columns *given = &create->elements.columns;
    if (count > COLUMNS_MAX || given->count > COLUMNS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_FIELDS);
    /* Only a generated invisible primary key can precede these columns. */
    if (table->column_count > 0 && is_selected(columns, count, table->columns[0].name))
        return diagnostics_error(table->diagnostics, ER_GIPK_COLUMN_EXISTS);
    for (uint32_t i = 0; i < given->count && status == STATUS_OK; i++) {
        struct slice name = given->items[i]->name;
        if (given_column(create, name) != given->items[i])
            return diagnostics_error(table->diagnostics, ER_DUP_FIELDNAME, ddl_text(table, name));
        if (!is_selected(columns, count, name)) status = ddl_column_add(table, given->items[i]);
    }
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct ast_column *own = given_column(create, columns[i].name);
        status = own != NULL ? ddl_column_add(table, own) : add_selected(table, &columns[i]);
    }
    table->selected_count = count;
    return status;
}

/* ---- rows ---- */

static const struct ast_statement *insert_of(const struct ddl_table *table,
                                             const struct ast_create_table *create,
                                             const struct ast_name *name) {
    uint32_t count = table->selected_count, first = table->column_count - count;
    struct ast_exprs columns = {.items = arena_array(table->arena, struct ast_expr *, count),
                                .capacity = count};
    for (uint32_t i = first; i < table->column_count; i++)
        ast_make_push(&columns, ast_make_column(table->arena, table->columns[i].name));
    struct ast_statement *statement = ast_make_insert(table->arena, name, &columns, create->query);
    statement->insert->is_replace = create->duplicate == AST_DUPLICATE_REPLACE;
    statement->insert->is_ignore = create->duplicate == AST_DUPLICATE_IGNORE;
    return statement;
}

/* Returns whether the rows may commit in pieces. A GTID from gtid_next names one transaction, and
 * the committed children of a foreign key would be noticed by the writers of their parents. */
static bool may_commit_pieces(const struct session *session, const struct table *made) {
    return !ddl_is_temporary(made->definition) && session->gtid_next == NULL &&
           made->definition->foreign_key_count == 0;
}

static enum status insert_rows(struct ddl_table *table, const struct ast_create_table *create,
                               const struct table *made) {
    struct session *session = table->session;
    const struct ast_name name = catalog_name_of(made->definition, table->arena);
    frame_push(session)->filled = create->is_temporary ? made : NULL;
    struct dml_fill fill = {.measure = resources_transaction_bytes, .session = session};
    if (may_commit_pieces(session, made)) session->frame->fill = &fill;
    struct variable_before *before = set_var_begin(session, create->query->source);
    enum status status = query_run_tree(session, insert_of(table, create, &name));
    set_var_end(session, before);
    /* Creating a temporary table does not end the open transaction. */
    bool ends = !create->is_temporary;
    if (ends && status == STATUS_OK)
        status = transaction_commit_implicitly(session);
    else if (ends)
        transaction_roll_back(session);
    frame_pop(session);
    transaction_raise_floor(session, fill.floor);
    return status;
}

enum status ddl_select_temporary(struct ddl_table *table, const struct ast_create_table *create,
                                 const struct table *made) {
    const struct ast_name name = catalog_name_of(made->definition, table->arena);
    enum status status = insert_rows(table, create, made);
    if (status == STATUS_OK) return STATUS_OK;
    made = temporary_find(table->session, name.schema, name.object);
    if (made != NULL && made->definition->id == name.table_id) temporary_drop(table->session, made);
    return status;
}

enum status ddl_select_create(struct ddl_table *table, const struct ast_create_table *create,
                              struct ddl_change *change) {
    struct session *session = table->session;
    struct ddl_copying filling;
    change->database = arena_copy(table->arena, change->database);
    change->confirms = 1;
    change->copying = &filling;
    enum status status = ddl_change_locked(session, DDL_LOCK_WHOLE, change->name, change);
    if (status != STATUS_BUSY) return status;
    const struct table *made = schema_table_by_id(session->schema, filling.copy_id);
    enum status filled = made == NULL ? STATUS_ABORTED : insert_rows(table, create, made);
    status = dictionary_copied(session, &filling, filled);
    if (filled == STATUS_OK) return status;
    (void)!ddl_refused(session, filled);
    return STATUS_INVALID; /* The INSERT's own status could be taken for that of the change. */
}
