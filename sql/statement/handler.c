/* handler.c: the HANDLER statement, which reads a table row by row in the order of an index.
 *
 * No cursor stays open in the shards. The session remembers the key of the last row, and each READ
 * runs a SELECT with ORDER BY and LIMIT for the rows after that key (keyset pagination).
 *
 *   (HANDLER-1) The position consists of the values of the index's columns and of the primary key,
 *       which together identify a row. It stays valid if another session deletes that row.
 *   (HANDLER-2) A handler is closed when its table has been altered, dropped or created again.
 *   (HANDLER-3) A READ that runs out of rows leaves the position beyond that end of the index.
 *       Reading further returns nothing, and reading back starts with the outermost row.
 */
#include "base/grow.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/catalog.h"
#include "sql/common/primary_key.h"
#include "sql/common/quote.h"
#include "sql/dml/dml.h"
#include "sql/parse/ast_print.h"
#include "sql/query/cursor.h"
#include "sql/query/table_lock.h"
#include "sql/statement/statement.h"

#define HANDLERS_MAX  1024
#define NATURAL_ORDER UINT32_MAX /* the index id of a READ that names no index */

enum position { POSITION_NONE, POSITION_BEFORE_FIRST, POSITION_AT_ROW, POSITION_AFTER_LAST };

struct open_table {
    struct list_link link; /* The link in open_tables->list. */
    struct arena arena;    /* This struct itself is allocated in the arena. */
    struct arena place;    /* Holds `values`. */
    struct slice alias, database, name;
    uint64_t table_id, schema_version;
    uint32_t index_id; /* The index that `position` refers to. */
    enum position position;
    /* With POSITION_AT_ROW, the values that identify the last row that was read (HANDLER-1), or a
     * key that no row had. */
    struct value *values;
    uint32_t value_count;
};
struct open_tables {
    struct list list;
    uint32_t count;
};

void handler_open_part(struct session *session) {
    session->open_tables = arena_new(&session->state_arena, struct open_tables);
    list_open(&session->open_tables->list);
}

static void close_table(struct session *session, struct open_table *open) {
    list_remove(&open->link);
    session->open_tables->count--;
    arena_close(&open->place);
    struct arena arena = open->arena; /* A copy, because the struct lives in its own arena. */
    arena_close(&arena);
}

void handler_close_part(struct session *session) {
    struct list *list = &session->open_tables->list;
    while (!list_is_empty(list))
        close_table(session, CONTAINER_OF(list_first(list), struct open_table, link));
}

/* Finds an open handler. One whose table has changed is closed instead (HANDLER-2). */
static struct open_table *find(struct session *session, const struct ast_name *name) {
    LIST_EACH(link, &session->open_tables->list) {
        struct open_table *open = CONTAINER_OF(link, struct open_table, link);
        bool is_there = name->schema.size == 0 || slice_equal(name->schema, open->database);
        if (!is_there || !slice_equal(open->alias, name->object)) continue;
        const struct table *table = catalog_find(session, open->database, open->name);
        if (table != NULL && table->definition->id == open->table_id &&
            table->definition->schema_version == open->schema_version)
            return open;
        close_table(session, open);
        break;
    }
    return NULL;
}

static enum status open_run(struct session *session, const struct ast_table_handler *ast) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const struct ast_name alias = {.object = ast->alias.size > 0 ? ast->alias : ast->table.object};
    const struct table *table;
    if (find(session, &alias) != NULL)
        return diagnostics_error(diagnostics, ER_NONUNIQ_TABLE,
                                 arena_text(session->frame->arena, alias.object));
    enum status status = catalog_base_table(session, &ast->table, &table);
    if (status != STATUS_OK) return status;
    if (session->open_tables->count == HANDLERS_MAX)
        return diagnostics_unsupported_count(diagnostics, HANDLERS_MAX,
                                             "open HANDLERs in one session");
    status = memory_require(session, alias.object.size);
    if (status != STATUS_OK) return status;
    struct arena arena;
    arena_open(&arena, session_source(session), 0);
    struct open_table *open = arena_new(&arena, struct open_table);
    open->alias = arena_copy(&arena, alias.object);
    open->database = arena_copy(&arena, table->definition->database);
    open->name = arena_copy(&arena, table->definition->name);
    open->table_id = table->definition->id;
    open->schema_version = table->definition->schema_version;
    arena_open(&open->place, session_source(session), 0);
    open->arena = arena;
    list_push_last(&session->open_tables->list, &open->link);
    session->open_tables->count++;
    return STATUS_OK;
}

/* ---- READ ---- */

struct handler_read {
    struct session *session;
    struct open_table *open;
    const struct ast_table_handler *ast;
    /* These two are valid until the SELECT runs, which may renew the session's dictionary. */
    const struct table_definition *table;
    const struct index_definition *index;
    /* The columns that identify a row in the index's order: those of the index, and then those of
     * the primary key (HANDLER-1). */
    struct index_part *parts;
    uint32_t column_count;
    bool is_backward;
    struct buffer text;
    struct value *parameters;
    struct column_type *types;
    uint32_t parameter_count, parameter_capacity, type_capacity;
};

static const struct column_definition *column_at(const struct handler_read *read, uint32_t place) {
    return &read->table->columns[read->parts[place].column];
}

/* Returns whether a column's values fall in the direction of reading. */
static bool is_falling(const struct handler_read *read, uint32_t place) {
    return read->is_backward != ((read->parts[place].flags & INDEX_PART_DESCENDING) != 0);
}

static bool reads_one_key(const struct handler_read *read) {
    return read->ast->way == AST_HANDLER_KEY && read->ast->compare == AST_EXPR_EQUAL;
}

static void put_column(struct handler_read *read, uint32_t place) {
    const bool is_row_id = read->parts[place].column == table_row_id_column(read->table);
    quote_name(&read->text, read->open->alias);
    buffer_append_byte(&read->text, '.');
    quote_name(&read->text, is_row_id ? BIND_ROW_ID_NAME : column_at(read, place)->name);
}

static void put_operator(struct handler_read *read, uint32_t place, const char *operator) {
    struct arena *arena = read->session->frame->arena;
    struct value value = read->open->values[place];
    struct column_type type = column_at(read, place)->type;
    put_column(read, place);
    buffer_printf(&read->text, " %s %s", operator, value_is_null(&value) ? "NULL" : "?");
    if (value_is_null(&value)) return;
    if (type.member_count > 0) { /* An index orders ENUM and SET values by number, not by name. */
        value = value_of_uint(value.u);
        type = column_type_bigint(COLUMN_UNSIGNED);
    }
    read->parameters = array_grow(arena, read->parameters, read->parameter_count,
                                  &read->parameter_capacity, sizeof *read->parameters);
    read->types = array_grow(arena, read->types, read->parameter_count, &read->type_capacity,
                             sizeof *read->types);
    read->parameters[read->parameter_count] = value;
    read->types[read->parameter_count++] = type;
}

/* Appends the SQL condition that one column's value comes after its value in the position, in the
 * direction of reading. NULL sorts before all values. */
static void put_after(struct handler_read *read, uint32_t place) {
    const bool is_null = value_is_null(&read->open->values[place]);
    put_operator(read, place, is_falling(read, place) ? "<" : is_null ? "IS NOT" : ">");
    if (is_null || !is_falling(read, place)) return;
    buffer_append(&read->text, SLICE_LITERAL(" OR "));
    put_column(read, place);
    buffer_append(&read->text, SLICE_LITERAL(" IS NULL"));
}

/* Appends the SQL condition that a row comes after the position or, if the READ asks for that, has
 * its key: (a > ? OR a <=> ? AND (b > ? OR b <=> ?)). */
static void put_position(struct handler_read *read) {
    const struct ast_table_handler *ast = read->ast;
    const uint32_t count = read->open->value_count;
    const bool takes_later = !reads_one_key(read);
    const bool takes_equal = ast->way == AST_HANDLER_KEY && ast->compare != AST_EXPR_LESS &&
                             ast->compare != AST_EXPR_GREATER;
    if (takes_later && !is_falling(read, 0) && !value_is_null(&read->open->values[0])) {
        /* This bound is redundant, but it gives the planner a range of the index. */
        put_operator(read, 0, ">=");
        buffer_append(&read->text, SLICE_LITERAL(" AND "));
    }
    for (uint32_t i = 0; i < count; i++) {
        buffer_append_text(&read->text, i == 0 ? "(" : " AND (");
        if (takes_later) put_after(read, i);
        if (i + 1 == count && !takes_equal) break;
        if (takes_later) buffer_append(&read->text, SLICE_LITERAL(" OR "));
        put_operator(read, i, "<=>");
    }
    for (uint32_t i = 0; i < count; i++) buffer_append_byte(&read->text, ')');
}

static void put_order(struct handler_read *read) {
    for (uint32_t i = 0; i < read->column_count; i++) {
        buffer_append(&read->text, i == 0 ? SLICE_LITERAL(" ORDER BY ") : SLICE_LITERAL(", "));
        put_column(read, i);
        if (is_falling(read, i)) buffer_append(&read->text, SLICE_LITERAL(" DESC"));
    }
    buffer_append(&read->text, SLICE_LITERAL(" LIMIT "));
    const struct ast_limit *limit = &read->ast->limit;
    if (limit->offset != NULL) {
        ast_print_expr(&read->text, limit->offset);
        buffer_append(&read->text, SLICE_LITERAL(", "));
    }
    if (limit->count != NULL)
        ast_print_expr(&read->text, limit->count);
    else
        buffer_append_byte(&read->text, '1');
}

static enum position end_ahead(const struct handler_read *read) {
    return read->is_backward ? POSITION_BEFORE_FIRST : POSITION_AFTER_LAST;
}

static void put_text(struct handler_read *read) {
    struct buffer *text = &read->text;
    buffer_append(text, SLICE_LITERAL("SELECT "));
    quote_name(text, read->open->alias);
    buffer_append(text, SLICE_LITERAL(".*"));
    for (uint32_t i = 0; i < read->column_count; i++) {
        buffer_append(text, SLICE_LITERAL(", "));
        put_column(read, i);
    }
    buffer_append(text, SLICE_LITERAL(" FROM "));
    quote_name(text, read->open->database);
    buffer_append_byte(text, '.');
    quote_name(text, read->open->name);
    buffer_append(text, SLICE_LITERAL(" AS "));
    quote_name(text, read->open->alias);
    if (read->parts[0].column != table_row_id_column(read->table)) {
        buffer_append(text, SLICE_LITERAL(" FORCE INDEX ("));
        quote_name(text, read->index->name);
        buffer_append_byte(text, ')');
    }
    buffer_append(text, SLICE_LITERAL(" WHERE "));
    if (read->open->position == POSITION_AT_ROW)
        put_position(read);
    else
        buffer_append_text(text, read->open->position == end_ahead(read) ? "FALSE" : "TRUE");
    if (read->ast->where != NULL) {
        buffer_append(text, SLICE_LITERAL(" AND ("));
        ast_print_expr(text, read->ast->where);
        buffer_append_byte(text, ')');
    }
    put_order(read);
}

static void move_to(struct open_table *open, const struct value *values, uint32_t count) {
    if (open->place.used_bytes > 0) arena_reset(&open->place);
    open->values = arena_array(&open->place, struct value, count);
    for (uint32_t i = 0; i < count; i++) open->values[i] = value_copy(&values[i], &open->place);
    open->value_count = count;
    open->position = POSITION_AT_ROW;
}

/* Moves to the key of the READ. As in MySQL, its values are converted as if they were stored in
 * the index's columns without strict mode. */
static enum status move_to_key(struct handler_read *read) {
    struct session *session = read->session;
    const struct ast_exprs *key = &read->ast->values;
    if (key->count > read->index->part_count)
        return diagnostics_error(session->frame->diagnostics, ER_TOO_MANY_KEY_PARTS,
                                 read->index->part_count);
    struct value *values = arena_array(session->frame->arena, struct value, key->count);
    struct eval_context context;
    query_context(session, session->frame->arena, &context);
    context.mode &= ~(uint32_t)EVAL_STRICT;
    for (uint32_t i = 0; i < key->count; i++) {
        if (query_is_needed(key->items[i]))
            return diagnostics_unsupported(context.diagnostics,
                                           "a subquery or stored function in the key of HANDLER");
        struct column_definition column = *column_at(read, i);
        /* Like the rows of a query, the position holds local times. */
        if (column.type.kind == COLUMN_TIMESTAMP) column.type.kind = COLUMN_DATETIME;
        enum status status = query_eval(session, key->items[i], &values[i]);
        if (status == STATUS_OK) status = dml_assign(&context, &column, &values[i], &values[i]);
        if (status != STATUS_OK) return status;
    }
    move_to(read->open, values, key->count);
    return STATUS_OK;
}

/* Sets the position from which the READ starts. NEXT and PREV continue only in the same order. */
static enum status move_to_start(struct handler_read *read) {
    const struct ast_table_handler *ast = read->ast;
    const uint32_t index_id = ast->index.size > 0 ? read->index->id : NATURAL_ORDER;
    if (read->open->index_id != index_id || ast->way == AST_HANDLER_FIRST ||
        ast->way == AST_HANDLER_LAST)
        read->open->position = POSITION_NONE;
    read->open->index_id = index_id;
    return ast->way == AST_HANDLER_KEY ? move_to_key(read) : STATUS_OK;
}

static enum status select_and_send(struct handler_read *read, struct result_cursor *rows) {
    struct session *session = read->session;
    struct answer answer = {0};
    const struct query query = {.text = buffer_slice(&read->text),
                                .parameters = read->parameters,
                                .parameter_types = read->types,
                                .parameter_count = read->parameter_count,
                                .purpose = QUERY_TO_READ_HANDLER,
                                .is_own = 1,
                                .is_translated = 1};
    struct frame *frame = frame_push(session);
    frame->sink = &rows->recorder.sink;
    frame->answer = &answer;
    enum status status = query_run(session, &query);
    frame_pop(session);
    struct value wanted = value_of_uint(1);
    if (status == STATUS_OK && read->ast->limit.count != NULL)
        status = query_eval(session, read->ast->limit.count, &wanted);
    if (status != STATUS_OK) return status;
    const uint32_t shown = rows->recorder.column_count - read->column_count;
    const struct value *row = NULL;
    answer_columns(session, rows->recorder.columns, shown);
    while (status == STATUS_OK && result_cursor_has_row(rows)) {
        status = result_cursor_fetch(rows, &row);
        if (status == STATUS_OK) status = answer_row(session, row, shown);
    }
    if (status != STATUS_OK) return status;
    if (rows->row_count < wanted.u && !reads_one_key(read))
        read->open->position = end_ahead(read); /* HANDLER-3 */
    else if (row != NULL)
        move_to(read->open, row + shown, read->column_count);
    return STATUS_OK;
}

static enum status run_select(struct handler_read *read) {
    struct result_cursor rows = {0};
    put_text(read);
    result_cursor_open(&rows, read->session);
    const enum status status = select_and_send(read, &rows);
    result_cursor_close(&rows);
    return status;
}

/* ---- choosing the index ---- */

static const struct index_definition *index_of(const struct handler_read *read) {
    const struct index_definition *natural = primary_key_presented(read->table);
    if (read->ast->index.size == 0) return natural != NULL ? natural : table_primary(read->table);
    for (uint32_t i = table_row_id_column(read->table) >= 0; i < read->table->index_count; i++)
        if (slice_equal_nocase(read->table->indexes[i].name, read->ast->index))
            return &read->table->indexes[i];
    return NULL;
}

/* Returns whether the index is complete and sorts by whole columns that a query can name. */
static bool is_plain(const struct table_definition *table, const struct index_definition *index) {
    if (index->kind == INDEX_INVERTED || index->state != INDEX_PUBLIC) return false;
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct index_part *part = &index->parts[i];
        bool is_hidden = (table->columns[part->column].options & COLUMN_HIDDEN) != 0 &&
                         part->column != table_row_id_column(table);
        if (part->prefix_chars != 0 || is_hidden) return false;
    }
    return true;
}

static void add_columns(struct handler_read *read, const struct index_definition *index) {
    for (uint32_t i = 0; i < index->part_count; i++) {
        bool is_there = false;
        for (uint32_t c = 0; c < read->column_count; c++)
            is_there |= read->parts[c].column == index->parts[i].column;
        if (!is_there) read->parts[read->column_count++] = index->parts[i];
    }
}

static enum status choose_index(struct handler_read *read) {
    struct session *session = read->session;
    struct arena *arena = session->frame->arena;
    const struct index_definition *primary = &read->table->indexes[0];
    read->index = index_of(read);
    if (read->index == NULL)
        return diagnostics_error(session->frame->diagnostics, ER_KEY_DOES_NOT_EXITS,
                                 arena_text(arena, read->ast->index),
                                 arena_text(arena, read->open->alias));
    if (!is_plain(read->table, read->index) || !is_plain(read->table, primary))
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "HANDLER .. READ by an index of expressions or prefixes");
    read->parts =
        arena_array(arena, struct index_part, read->index->part_count + primary->part_count);
    add_columns(read, read->index);
    add_columns(read, primary);
    return STATUS_OK;
}

static enum status read_run(struct session *session, const struct ast_table_handler *ast,
                            struct open_table *open) {
    const struct table *table = catalog_find(session, open->database, open->name);
    struct handler_read read = {.session = session,
                                .open = open,
                                .ast = ast,
                                .table = table->definition,
                                .text = buffer_of(session->frame->arena)};
    read.is_backward = ast->way == AST_HANDLER_LAST || ast->way == AST_HANDLER_PREVIOUS ||
                       (ast->way == AST_HANDLER_KEY &&
                        (ast->compare == AST_EXPR_LESS || ast->compare == AST_EXPR_LESS_EQUAL));
    enum status status = choose_index(&read);
    if (status == STATUS_OK) status = move_to_start(&read);
    return status == STATUS_OK ? run_select(&read) : status;
}

enum status handler_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_table_handler *ast = statement->table_handler;
    if (table_lock_is_held(session))
        return diagnostics_error(session->frame->diagnostics, ER_LOCK_OR_ACTIVE_TRANSACTION);
    if (ast->kind == AST_HANDLER_OPEN) return open_run(session, ast);
    struct open_table *open = find(session, &ast->table);
    if (open == NULL)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_TABLE,
                                 arena_text(session->frame->arena, ast->table.object), "HANDLER");
    if (ast->kind == AST_HANDLER_READ) return read_run(session, ast, open);
    close_table(session, open);
    return STATUS_OK;
}
