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
#include "sql/common/quote.h"
#include "sql/parse/ast_print.h"
#include "sql/query/cursor.h"
#include "sql/query/table_lock.h"
#include "sql/statement/statement.h"

#define HANDLERS_MAX 1024

enum position { POSITION_NONE, POSITION_BEFORE_FIRST, POSITION_AT_ROW, POSITION_AFTER_LAST };

struct open_table {
    struct list_link link; /* The link in open_tables->list. */
    struct arena arena;    /* This struct itself is allocated in the arena. */
    struct arena place;    /* Holds `values`. */
    struct slice alias, database, name;
    uint64_t table_id, schema_version;
    uint32_t index_id; /* The index that `position` refers to. */
    enum position position;
    /* With POSITION_AT_ROW, the index and primary key values of the last row that was read
     * (HANDLER-1). */
    struct value *values;
    uint32_t missed_count; /* If it is not 0, `values` is a key of this length that no row had. */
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
    const struct table_definition *table;
    const struct index_definition *index;
    /* The columns that identify a row in the index's order: those of the index, and then those of
     * the primary key (HANDLER-1). */
    uint16_t *columns;
    uint32_t column_count;
    bool is_backward;
    struct buffer text;
    struct value *parameters;
    struct column_type *types;
    uint32_t parameter_count, parameter_capacity, type_capacity;
};

static void put_column(struct handler_read *read, uint32_t place) {
    quote_name(&read->text, read->open->alias);
    buffer_append_byte(&read->text, '.');
    quote_name(&read->text, read->table->columns[read->columns[place]].name);
}

static void put_operator(struct handler_read *read, uint32_t place, const char *operator) {
    struct arena *arena = read->session->frame->arena;
    put_column(read, place);
    buffer_printf(&read->text, " %s ?", operator);
    read->parameters = array_grow(arena, read->parameters, read->parameter_count,
                                  &read->parameter_capacity, sizeof *read->parameters);
    read->types = array_grow(arena, read->types, read->parameter_count, &read->type_capacity,
                             sizeof *read->types);
    read->parameters[read->parameter_count] = read->open->values[place];
    read->types[read->parameter_count++] = read->open->missed_count > 0
                                               ? (struct column_type){.kind = COLUMN_NULL}
                                               : read->table->columns[read->columns[place]].type;
}

/* Appends the SQL condition that one column's value comes after its value in the last row that was
 * read, in the direction of reading. NULL sorts before all values. */
static void put_after(struct handler_read *read, uint32_t place) {
    bool is_null = value_is_null(&read->open->values[place]);
    if (is_null && read->is_backward) {
        buffer_append(&read->text, SLICE_LITERAL("FALSE"));
    } else if (is_null) {
        put_column(read, place);
        buffer_append(&read->text, SLICE_LITERAL(" IS NOT NULL"));
    } else {
        put_operator(read, place, read->is_backward ? "<" : ">");
        if (!read->is_backward) return;
        buffer_append(&read->text, SLICE_LITERAL(" OR "));
        put_column(read, place);
        buffer_append(&read->text, SLICE_LITERAL(" IS NULL"));
    }
}

/* Appends the SQL condition that a row comes after the last row that was read: (a > ? OR (a <=> ?
 * AND (b > ? ..))). */
static void put_position(struct handler_read *read) {
    const uint32_t count =
        read->open->missed_count > 0 ? read->open->missed_count : read->column_count;
    bool has_bound = !read->is_backward && !value_is_null(&read->open->values[0]);
    if (has_bound) { /* This bound is redundant, but it gives the planner a range of the index. */
        put_operator(read, 0, ">=");
        buffer_append(&read->text, SLICE_LITERAL(" AND "));
    }
    for (uint32_t i = 0; i < count; i++) {
        buffer_append(&read->text, SLICE_LITERAL("("));
        put_after(read, i);
        if (i + 1 == count) break;
        buffer_append(&read->text, SLICE_LITERAL(" OR ("));
        put_operator(read, i, "<=>");
        buffer_append(&read->text, SLICE_LITERAL(" AND "));
    }
    buffer_append_byte(&read->text, ')');
    for (uint32_t i = 1; i < count; i++) buffer_append(&read->text, SLICE_LITERAL("))"));
}

/* Appends the condition of a READ by key, such as (a, b) >= (1, 2). All columns of the index must
 * be ascending. */
static enum status put_key(struct handler_read *read) {
    static const char *const operators[] = {[AST_EXPR_EQUAL] = "=",
                                            [AST_EXPR_LESS] = "<",
                                            [AST_EXPR_LESS_EQUAL] = "<=",
                                            [AST_EXPR_GREATER] = ">",
                                            [AST_EXPR_GREATER_EQUAL] = ">="};
    const struct ast_exprs *values = &read->ast->values;
    struct session *session = read->session;
    if (values->count > read->index->part_count)
        return diagnostics_error(session->frame->diagnostics, ER_TOO_MANY_KEY_PARTS,
                                 read->index->part_count);
    buffer_append_byte(&read->text, '(');
    for (uint32_t i = 0; i < values->count; i++) {
        if (i > 0) buffer_append(&read->text, SLICE_LITERAL(", "));
        put_column(read, i);
    }
    buffer_printf(&read->text, ") %s (", operators[read->ast->compare]);
    for (uint32_t i = 0; i < values->count; i++) {
        if (i > 0) buffer_append(&read->text, SLICE_LITERAL(", "));
        ast_print_expr(&read->text, values->items[i]);
    }
    buffer_append_byte(&read->text, ')');
    return STATUS_OK;
}

static void put_order(struct handler_read *read) {
    for (uint32_t i = 0; i < read->column_count; i++) {
        buffer_append(&read->text, i == 0 ? SLICE_LITERAL(" ORDER BY ") : SLICE_LITERAL(", "));
        put_column(read, i);
        if (read->is_backward) buffer_append(&read->text, SLICE_LITERAL(" DESC"));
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

static enum status put_text(struct handler_read *read) {
    struct buffer *text = &read->text;
    enum status status = STATUS_OK;
    bool is_placed = read->open->index_id == read->index->id;
    bool goes_on =
        is_placed && (read->ast->way == AST_HANDLER_NEXT || read->ast->way == AST_HANDLER_PREVIOUS);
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
    buffer_append(text, SLICE_LITERAL(" FORCE INDEX ("));
    quote_name(text, read->index->name);
    buffer_append(text, SLICE_LITERAL(") WHERE "));
    if (read->ast->way == AST_HANDLER_KEY)
        status = put_key(read);
    else if (goes_on && read->open->position == POSITION_AT_ROW)
        put_position(read);
    else if (goes_on && read->open->position == end_ahead(read))
        buffer_append(text, SLICE_LITERAL("FALSE"));
    else
        buffer_append(text, SLICE_LITERAL("TRUE"));
    if (read->ast->where != NULL) {
        buffer_append(text, SLICE_LITERAL(" AND ("));
        ast_print_expr(text, read->ast->where);
        buffer_append_byte(text, ')');
    }
    if (status == STATUS_OK) put_order(read);
    return status;
}

/* Remembers where the next READ continues: at the last row that was read or, if the rows ran out,
 * beyond that end of the index (HANDLER-3). */
static void keep_position(struct handler_read *read, const struct result_cursor *rows,
                          const struct value *last_row, uint64_t wanted_count) {
    struct open_table *open = read->open;
    bool is_one_key = read->ast->way == AST_HANDLER_KEY && read->ast->compare == AST_EXPR_EQUAL;
    if (wanted_count == 0) return;
    open->index_id = read->index->id;
    open->missed_count = 0;
    open->position = rows->row_count > 0 ? POSITION_AT_ROW : POSITION_NONE;
    if (rows->row_count < wanted_count && !is_one_key) open->position = end_ahead(read);
    if (open->position != POSITION_AT_ROW) return;
    const struct value *values = last_row + rows->recorder.column_count - read->column_count;
    if (open->place.used_bytes > 0) arena_reset(&open->place);
    open->values = arena_array(&open->place, struct value, read->column_count);
    for (uint32_t i = 0; i < read->column_count; i++)
        open->values[i] = value_copy(&values[i], &open->place);
}

/* After a READ by a key that no row has, NEXT and PREV return the neighbours of that key. */
static enum status keep_missed_key(struct handler_read *read) {
    struct open_table *open = read->open;
    const struct ast_exprs *key = &read->ast->values;
    if (open->place.used_bytes > 0) arena_reset(&open->place);
    open->values = arena_array(&open->place, struct value, key->count);
    for (uint32_t i = 0; i < key->count; i++) {
        struct value value;
        const enum status status = query_eval(read->session, key->items[i], &value);
        if (status != STATUS_OK) return status;
        open->values[i] = value_copy(&value, &open->place);
    }
    open->missed_count = key->count;
    open->position = POSITION_AT_ROW;
    return STATUS_OK;
}

static enum status select_and_send(struct handler_read *read, struct result_cursor *rows) {
    struct session *session = read->session;
    struct answer answer = {0};
    const struct query query = {.text = buffer_slice(&read->text),
                                .parameters = read->parameters,
                                .parameter_types = read->types,
                                .parameter_count = read->parameter_count,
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
    if (status == STATUS_OK) keep_position(read, rows, row, wanted.u);
    const bool has_missed = wanted.u > 0 && read->open->position == POSITION_NONE;
    return status == STATUS_OK && has_missed ? keep_missed_key(read) : status;
}

static enum status run_select(struct handler_read *read) {
    struct result_cursor rows = {0};
    result_cursor_open(&rows, read->session);
    const enum status status = select_and_send(read, &rows);
    result_cursor_close(&rows);
    return status;
}

/* ---- choosing the index ---- */

static const struct index_definition *index_of(const struct handler_read *read) {
    if (read->ast->index.size == 0) return &read->table->indexes[0];
    for (uint32_t i = 0; i < read->table->index_count; i++)
        if (slice_equal_nocase(read->table->indexes[i].name, read->ast->index))
            return &read->table->indexes[i];
    return NULL;
}

/* Returns whether the index is complete and sorts by whole, visible columns in ascending order. */
static bool is_plain(const struct table_definition *table, const struct index_definition *index) {
    if (index->kind == INDEX_INVERTED || index->state != INDEX_PUBLIC) return false;
    for (uint32_t i = 0; i < index->part_count; i++) {
        const struct index_part *part = &index->parts[i];
        bool is_hidden = (table->columns[part->column].options & COLUMN_HIDDEN) != 0;
        if (part->prefix_chars != 0 || part->flags != 0 || is_hidden) return false;
    }
    return true;
}

static void add_columns(struct handler_read *read, const struct index_definition *index) {
    for (uint32_t i = 0; i < index->part_count; i++) {
        bool is_there = false;
        for (uint32_t c = 0; c < read->column_count; c++)
            is_there |= read->columns[c] == index->parts[i].column;
        if (!is_there) read->columns[read->column_count++] = index->parts[i].column;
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
                                       "HANDLER .. READ without a primary key, or by an index of "
                                       "expressions, prefixes or DESC");
    read->columns = arena_array(arena, uint16_t, read->index->part_count + primary->part_count);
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
    if (status == STATUS_OK) status = put_text(&read);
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
