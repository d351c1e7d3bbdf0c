/* show.c: the SHOW statements that list the rows of an information_schema table.
 *
 *     virtual table --> rows of the requested database and table --> SHOW's columns
 *         --> LIKE --> the client
 *         --> or WHERE: a second virtual table, which a query reads
 *
 * Each such SHOW is a line of `lists`, which names the source table, the columns to show and their
 * titles. The other SHOW statements are in show_other.c.
 */
#include "sql/statement/show.h"

#include "row/text/collation.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/ddl/ddl.h"
#include "sql/parse/ast_make.h"
#include "sql/statement/show_private.h"
#include "sql/statement/statement.h"

#define I "information_schema"
#define S "performance_schema"

static const struct show_column of_databases[] = {{"Database", 1}};
static const struct show_column of_tables[] = {{"Tables_in_", 2}};
static const struct show_column of_full_tables[] = {{"Tables_in_", 2}, {"Table_type", 3}};
static const struct show_column of_columns[] = {{"Field", 3}, {"Type", 15},   {"Null", 6},
                                                {"Key", 16},  {"Default", 5}, {"Extra", 17}};
static const struct show_column of_full_columns[] = {
    {"Field", 3},   {"Type", 15},  {"Collation", 14},  {"Null", 6},    {"Key", 16},
    {"Default", 5}, {"Extra", 17}, {"Privileges", 18}, {"Comment", 19}};
static const struct show_column of_indexes[] = {
    {"Table", 2},          {"Non_unique", 3}, {"Key_name", 5},    {"Seq_in_index", 6},
    {"Column_name", 7},    {"Collation", 8},  {"Cardinality", 9}, {"Sub_part", 10},
    {"Packed", 11},        {"Null", 12},      {"Index_type", 13}, {"Comment", 14},
    {"Index_comment", 15}, {"Visible", 16},   {"Expression", 17}};
static const struct show_column of_table_status[] = {{"Name", 2},
                                                     {"Engine", 4},
                                                     {"Version", 5},
                                                     {"Row_format", 6},
                                                     {"Rows", 7},
                                                     {"Avg_row_length", 8},
                                                     {"Data_length", 9},
                                                     {"Max_data_length", 10},
                                                     {"Index_length", 11},
                                                     {"Data_free", 12},
                                                     {"Auto_increment", 13},
                                                     {"Create_time", 14},
                                                     {"Update_time", 15},
                                                     {"Check_time", 16},
                                                     {"Collation", 17},
                                                     {"Checksum", 18},
                                                     {"Create_options", 19},
                                                     {"Comment", 20}};
static const struct show_column of_collations[] = {
    {"Collation", 0}, {"Charset", 1}, {"Id", 2},           {"Default", 3},
    {"Compiled", 4},  {"Sortlen", 5}, {"Pad_attribute", 6}};
static const struct show_column of_charsets[] = {
    {"Charset", 0}, {"Description", 2}, {"Default collation", 1}, {"Maxlen", 3}};
static const struct show_column of_engines[] = {{"Engine", 0},  {"Support", 1},
                                                {"Comment", 2}, {"Transactions", 3},
                                                {"XA", 4},      {"Savepoints", 5}};
static const struct show_column of_processlist[] = {{"Id", 0},    {"User", 1},    {"Host", 2},
                                                    {"db", 3},    {"Command", 4}, {"Time", 5},
                                                    {"State", 6}, {"Info", 7}};
static const struct show_column of_open_tables[] = {
    {"Database", 0}, {"Table", 1}, {"In_use", 2}, {"Name_locked", 3}};
static const struct show_column of_variables[] = {{"Variable_name", 0}, {"Value", 1}};
static const struct show_column of_plugins[] = {
    {"Name", 0}, {"Status", 2}, {"Type", 3}, {"Library", 5}, {"License", 9}};
static const struct show_column of_triggers[] = {{"Trigger", 2},
                                                 {"Event", 3},
                                                 {"Table", 6},
                                                 {"Statement", 9},
                                                 {"Timing", 11},
                                                 {"Created", 16},
                                                 {"sql_mode", 17},
                                                 {"Definer", 18},
                                                 {"character_set_client", 19},
                                                 {"collation_connection", 20},
                                                 {"Database Collation", 21}};
static const struct show_column of_events[] = {{"Db", 1},
                                               {"Name", 2},
                                               {"Definer", 3},
                                               {"Time zone", 4},
                                               {"Type", 7},
                                               {"Execute at", 8},
                                               {"Interval value", 9},
                                               {"Interval field", 10},
                                               {"Starts", 12},
                                               {"Ends", 13},
                                               {"Status", 14},
                                               {"Originator", 20},
                                               {"character_set_client", 21},
                                               {"collation_connection", 22},
                                               {"Database Collation", 23}};
static const struct show_column of_routines[] = {{"Db", 2},
                                                 {"Name", 3},
                                                 {"Type", 4},
                                                 {"Definer", 27},
                                                 {"Modified", 24},
                                                 {"Created", 23},
                                                 {"Security_type", 22},
                                                 {"Comment", 26},
                                                 {"character_set_client", 28},
                                                 {"collation_connection", 29},
                                                 {"Database Collation", 30}};

#define COLUMNS(list) list, ARRAY_COUNT(list)
static const struct show_list lists[] = {
    {AST_SHOW_DATABASES, 0, I, "SCHEMATA", COLUMNS(of_databases), 0},
    {AST_SHOW_TABLES, 0, I, "TABLES", COLUMNS(of_tables), SHOW_IN_DATABASE | SHOW_NAMES_DATABASE},
    {AST_SHOW_TABLES, SHOW_FULL, I, "TABLES", COLUMNS(of_full_tables),
     SHOW_IN_DATABASE | SHOW_NAMES_DATABASE},
    {AST_SHOW_COLUMNS, 0, I, "COLUMNS", COLUMNS(of_columns), SHOW_IN_TABLE},
    {AST_SHOW_COLUMNS, SHOW_FULL, I, "COLUMNS", COLUMNS(of_full_columns), SHOW_IN_TABLE},
    {AST_SHOW_INDEX, 0, I, "STATISTICS", COLUMNS(of_indexes), SHOW_IN_TABLE},
    {AST_SHOW_TABLE_STATUS, 0, I, "TABLES", COLUMNS(of_table_status), SHOW_IN_DATABASE},
    {AST_SHOW_COLLATION, 0, I, "COLLATIONS", COLUMNS(of_collations), 0},
    {AST_SHOW_CHARSET, 0, I, "CHARACTER_SETS", COLUMNS(of_charsets), 0},
    {AST_SHOW_ENGINES, 0, I, "ENGINES", COLUMNS(of_engines), 0},
    {AST_SHOW_PROCESSLIST, 0, I, "PROCESSLIST", COLUMNS(of_processlist), 0},
    {AST_SHOW_OPEN_TABLES, 0, "tessera", "open_tables", COLUMNS(of_open_tables), 0},
    {AST_SHOW_VARIABLES, 0, S, "session_variables", COLUMNS(of_variables), 0},
    {AST_SHOW_VARIABLES, SHOW_GLOBAL, S, "global_variables", COLUMNS(of_variables), 0},
    {AST_SHOW_STATUS, 0, S, "session_status", COLUMNS(of_variables), 0},
    {AST_SHOW_STATUS, SHOW_GLOBAL, S, "global_status", COLUMNS(of_variables), 0},
    {AST_SHOW_PLUGINS, 0, I, "PLUGINS", COLUMNS(of_plugins), 0},
    {AST_SHOW_TRIGGERS, 0, I, "TRIGGERS", COLUMNS(of_triggers), SHOW_IN_DATABASE},
    {AST_SHOW_EVENTS, 0, I, "EVENTS", COLUMNS(of_events), SHOW_IN_DATABASE},
    {AST_SHOW_PROCEDURE_STATUS, 0, I, "ROUTINES", COLUMNS(of_routines), 0},
    {AST_SHOW_FUNCTION_STATUS, 0, I, "ROUTINES", COLUMNS(of_routines), 0},
};

const struct show_list *show_list_of(const struct ast_show *show) {
    const struct show_list *found = NULL;
    uint32_t wanted = 0;
    if (show->is_full && show->kind != AST_SHOW_PROCESSLIST) wanted = SHOW_FULL;
    if (show->scope == AST_SCOPE_GLOBAL) wanted = SHOW_GLOBAL;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        if (lists[i].kind != show->kind) continue;
        if (lists[i].variant == 0 && found == NULL) found = &lists[i];
        if (lists[i].variant == wanted) found = &lists[i];
    }
    return found;
}

/* ---- rows ---- */

/* The state of one running SHOW. */
struct show {
    struct session *session;
    const struct ast_show *ast;
    const struct show_list *list;
    struct slice database, table; /* The database and table to list. An empty name means all. */
};

/* The state for turning rows of the source table into rows of the SHOW statement. */
struct projection {
    const struct show *show;
    struct slice like; /* The LIKE pattern, shortened by name_pattern. */
    uint16_t like_collation;
    struct value *values;
    enum status (*emit)(void *to, const struct value *values);
    bool (*wants)(void *to, const struct value *values, uint64_t known); /* It may be NULL. */
    bool (*limits)(void *to, uint32_t column, struct virtual_text *out); /* It may be NULL. */
    void *to;
};

#define NAME_PATTERN_BYTES_MAX 2048

/* Shortens a very long LIKE pattern without changing which names it matches, because every name is
 * compared with it without yielding. A run of % becomes one. If the pattern is still too long, it
 * is cut off. Both the whole and the cut pattern then need more characters than any name has, so
 * neither matches. */
static struct slice name_pattern(struct session *session, struct slice pattern) {
    struct buffer kept = buffer_of(session->frame->arena);
    bool is_escaped = false, follows_any = false;
    if (pattern.size <= NAME_PATTERN_BYTES_MAX) return pattern;
    for (size_t i = 0; i < pattern.size && kept.size < NAME_PATTERN_BYTES_MAX; i++) {
        bool is_any = pattern.data[i] == '%' && !is_escaped;
        if (!is_any || !follows_any) buffer_append_byte(&kept, pattern.data[i]);
        follows_any = is_any;
        is_escaped = pattern.data[i] == '\\' && !is_escaped;
        waiter_count(session->waiter, 1);
    }
    return buffer_slice(&kept);
}

static bool is_like(const struct projection *projection, const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (!projection->show->ast->has_like) return true;
    if (value_is_null(value)) return false;
    struct slice text =
        value->kind == VALUE_STRING ? value_slice(value) : value_text(value, memory);
    return collation_like(projection->like_collation, text, projection->like, '\\');
}

static bool is_wanted(const struct projection *projection, const struct value *values) {
    const struct show *show = projection->show;
    uint32_t flags = show->list->flags;
    uint32_t schema = show->list->kind == AST_SHOW_TRIGGERS ? 5 : 1;
    bool is_placed = (flags & (SHOW_IN_DATABASE | SHOW_IN_TABLE)) != 0;
    if (is_placed && !slice_equal(value_slice(&values[schema]), show->database)) return false;
    if (show->list->kind == AST_SHOW_PROCEDURE_STATUS)
        return slice_equal(value_slice(&values[4]), SLICE_LITERAL("PROCEDURE"));
    if (show->list->kind == AST_SHOW_FUNCTION_STATUS)
        return slice_equal(value_slice(&values[4]), SLICE_LITERAL("FUNCTION"));
    if ((flags & SHOW_IN_TABLE) == 0) return true;
    struct slice name = value_slice(&values[2]);
    return catalog_is_virtual(show->database) ? slice_equal_nocase(name, show->table)
                                              : slice_equal(name, show->table);
}

/* Truncates the statement text to 100 characters, as SHOW PROCESSLIST does without FULL. */
static void cut_info(const struct ast_show *show, struct value *value) {
    bool cuts = show->kind == AST_SHOW_PROCESSLIST && !show->is_full;
    if (cuts && value->kind == VALUE_STRING)
        value->size = (uint32_t)charset_offset(CHARSET_UTF8MB4, value_slice(value), 100);
}

/* Returns the column that LIKE filters, which is usually the first. */
static uint32_t like_column(const struct show_list *list) {
    switch ((int)list->kind) {
    case AST_SHOW_PROCEDURE_STATUS:
    case AST_SHOW_FUNCTION_STATUS:
    case AST_SHOW_OPEN_TABLES:
    case AST_SHOW_EVENTS: return 1;
    case AST_SHOW_TRIGGERS: return 2;
    }
    return 0;
}

static enum status projection_emit(void *context, const struct value *values) {
    struct projection *projection = context;
    const struct show_list *list = projection->show->list;
    const struct ast_show *show = projection->show->ast;
    if (!is_wanted(projection, values)) return STATUS_OK;
    for (uint32_t i = 0; i < list->column_count; i++)
        projection->values[i] = values[list->columns[i].source];
    cut_info(show, &projection->values[list->column_count - 1]);
    if (!is_like(projection, &projection->values[like_column(list)])) return STATUS_OK;
    return projection->emit(projection->to, projection->values);
}

/* Tests the name of a variable, which is the first column of both the source and the result. */
static bool projection_wants_variable(void *context, const struct value *values, uint64_t known) {
    const struct projection *projection = context;
    return is_like(projection, &values[0]) &&
           (projection->wants == NULL || projection->wants(projection->to, values, known));
}

/* Limits a column of the source by the statement's LIKE or WHERE. */
static bool projection_limits(void *context, uint32_t source, struct virtual_text *text_out) {
    const struct projection *projection = context;
    const struct show_list *list = projection->show->list;
    if (projection->show->ast->has_like && list->columns[like_column(list)].source == source) {
        *text_out = (struct virtual_text){projection->like, true};
        return true;
    }
    for (uint32_t i = 0; projection->limits != NULL && i < list->column_count; i++)
        if (list->columns[i].source == source)
            return projection->limits(projection->to, i, text_out);
    return false;
}

static const struct virtual_table *source_of(const struct show *show) {
    const struct virtual_table *source =
        info_schema_find(show->session->server->info, slice_of_text(show->list->source_database),
                         slice_of_text(show->list->source));
    CHECK(source != NULL);
    return source;
}

/* LIKE compares as the source's column does, except that the names of information_schema's own
 * tables ignore case. */
static uint16_t like_collation(const struct show *show) {
    if (slice_equal(show->database, SLICE_LITERAL(I))) return COLLATION_UTF8MB3_GENERAL_CI;
    const uint32_t column = show->list->columns[like_column(show->list)].source;
    return source_of(show)->definition->columns[column].type.collation;
}

static enum status projection_rows(struct projection *projection) {
    const struct show *show = projection->show;
    struct info_row row = {.session = show->session,
                           .emit = projection_emit,
                           .to = projection,
                           .limits = projection_limits,
                           .database = show->database,
                           .table = show->table};
    if (show->list->kind == AST_SHOW_VARIABLES) row.wants = projection_wants_variable;
    if (show->ast->has_like) projection->like = name_pattern(show->session, show->ast->like);
    projection->like_collation = like_collation(show);
    projection->values =
        arena_array(show->session->frame->arena, struct value, show->list->column_count);
    for (uint32_t i = 0; i < show->list->column_count; i++)
        row.columns |= (uint64_t)1 << show->list->columns[i].source;
    return info_schema_rows(source_of(show), &row);
}

/* ---- columns ---- */

static struct slice column_name(const struct show *show, uint32_t place) {
    const struct show_list *list = show->list;
    bool is_database = list->columns == of_databases;
    if (place != 0 || ((list->flags & SHOW_NAMES_DATABASE) == 0 && !is_database))
        return slice_of_text(list->columns[place].name);
    struct buffer name = buffer_of(show->session->frame->arena);
    buffer_append_text(&name, list->columns[0].name);
    if (!is_database) buffer_append(&name, show->database);
    if (show->ast->has_like) {
        buffer_append(&name, SLICE_LITERAL(" ("));
        buffer_append(&name, show->ast->like);
        buffer_append_byte(&name, ')');
    }
    return buffer_slice(&name);
}

static struct table_definition *definition_of(const struct show *show) {
    struct arena *arena = show->session->frame->arena;
    const struct show_list *list = show->list;
    const struct table_definition *source = source_of(show)->definition;
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, list->column_count);
    for (uint32_t i = 0; i < list->column_count; i++) {
        columns[i] = source->columns[list->columns[i].source];
        columns[i].name = column_name(show, i);
    }
    *definition = *source;
    definition->columns = columns;
    definition->column_count = (uint16_t)list->column_count;
    return definition;
}

struct result_column show_result_column(const struct table_definition *definition, uint32_t place) {
    const struct column_definition *column = &definition->columns[place];
    return (struct result_column){.schema = definition->database,
                                  .table = definition->name,
                                  .original_table = definition->name,
                                  .name = column->name,
                                  .original_name = column->name,
                                  .type = column->type};
}

static enum status send_row(void *context, const struct value *values) {
    const struct show *show = context;
    show->session->frame->recall->found_rows++;
    return answer_row(show->session, values, show->list->column_count);
}

static enum status run_plain(struct show *show) {
    struct projection projection = {.show = show, .emit = send_row, .to = show};
    const struct table_definition *definition = definition_of(show);
    uint32_t count = show->list->column_count;
    struct result_column *columns =
        arena_array(show->session->frame->arena, struct result_column, count);
    for (uint32_t i = 0; i < count; i++) columns[i] = show_result_column(definition, i);
    answer_columns(show->session, columns, count);
    show->session->frame->recall->found_rows = 0;
    return projection_rows(&projection);
}

/* ---- WHERE ---- */

struct show_virtual {
    struct virtual_table base;
    const struct show *show;
};

static enum status virtual_rows(const struct virtual_table *base,
                                const struct virtual_reader *reader) {
    const struct show_virtual *table =
        CONTAINER_OF((struct virtual_table *)base, struct show_virtual, base);
    struct projection projection = {.show = table->show,
                                    .emit = reader->emit,
                                    .wants = reader->wants,
                                    .limits = reader->limits,
                                    .to = reader->to};
    CHECK(reader->session == table->show->session);
    return projection_rows(&projection);
}

/* Runs SHOW .. WHERE as SELECT * .. WHERE over a virtual table that has the rows of the SHOW. */
static enum status run_where(struct show *show) {
    struct session *session = show->session;
    struct table_definition *definition = definition_of(show);
    struct show_virtual table = {.base = {.definition = definition, .rows = virtual_rows},
                                 .show = show};
    definition->database = FRAME_DATABASE;
    definition->name = SLICE_LITERAL("rows");
    const struct ast_name name = {
        .schema = definition->database, .object = definition->name, .table_id = FRAME_TABLE_ID};
    const struct ast_exprs all = {0};
    struct arena *arena = session->frame->arena;
    struct ast_query *query = ast_make_select(arena, &all, &name, show->ast->where);
    frame_push(session)->table = &table.base;
    enum status status = query_run_tree(session, ast_make_query(arena, query));
    frame_pop(session);
    return status;
}

/* ---- SHOW ---- */

static enum status check_table(const struct show *show) {
    struct session *session = show->session;
    struct slice database = show->database, name = show->table;
    struct view view;
    bool is_there = built_in_table(session, database, name) != NULL ||
                    catalog_find(session, database, name) != NULL ||
                    built_in_or_stored_view(session, database, name, &view);
    struct arena *arena = session->frame->arena;
    if (!is_there)
        return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                                 arena_text(arena, database), arena_text(arena, name));
    if (show->ast->kind != AST_SHOW_COLUMNS || catalog_find(session, database, name) != NULL ||
        !view_find(session, database, name, &view))
        return STATUS_OK;
    return view_check_definition(session, view_definition(session, database, name));
}

static enum status find_place(struct show *show) {
    struct session *session = show->session;
    struct slice named = show->ast->schema.size > 0 ? show->ast->schema : show->ast->name.schema;
    uint32_t flags = show->list->flags;
    /* Without FROM, this statement lists all databases instead of the current one. */
    if (show->ast->kind == AST_SHOW_OPEN_TABLES) show->database = named;
    if ((flags & (SHOW_IN_DATABASE | SHOW_IN_TABLE)) == 0) return STATUS_OK;
    enum status status = catalog_database(session, named, &show->database);
    if (status != STATUS_OK) return status;
    if (catalog_is_virtual(show->database))
        show->database = slice_equal_nocase(show->database, SLICE_LITERAL(I)) ? SLICE_LITERAL(I)
                                                                              : SLICE_LITERAL(S);
    /* As in MySQL, SHOW EVENTS returns no rows for a missing database instead of an error. */
    if (show->ast->kind != AST_SHOW_EVENTS && !built_in_or_stored_database(session, show->database))
        return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                                 arena_text(session->frame->arena, show->database));
    if ((flags & SHOW_IN_TABLE) == 0) return STATUS_OK;
    show->table = show->ast->name.object;
    return check_table(show);
}

enum status show_list_run(struct session *session, const struct ast_show *ast,
                          const struct show_list *list) {
    struct show show = {.session = session, .ast = ast, .list = list};
    enum status status = find_place(&show);
    if (status != STATUS_OK) return status;
    return ast->where != NULL ? run_where(&show) : run_plain(&show);
}

enum status describe_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_describe *describe = statement->describe;
    const struct ast_show show = {.kind = AST_SHOW_COLUMNS,
                                  .name = describe->table,
                                  .has_like = describe->has_like,
                                  .like = describe->like};
    return show_list_run(session, &show, show_list_of(&show));
}

/* ---- COM_FIELD_LIST ---- */

void session_field_list(struct session *session, struct slice table, struct slice wildcard,
                        struct result_sink *sink) {
    statement_begin(session, sink, table, COMMAND_QUERY);
    table = session_fold_name(session, table, session->frame->arena);
    const struct ast_name name = {.object = table};
    const struct table *base;
    const struct virtual_table *virtual_table =
        built_in_table(session, session_database(session), table);
    const struct table_definition *definition =
        virtual_table != NULL ? virtual_table->definition : NULL;
    struct ast_describe describe = {.table = name};
    const struct ast_statement statement = {.kind = AST_DESCRIBE, .describe = &describe};
    enum status status = statement_check_password(session, statement.kind);
    if (status == STATUS_OK) status = statement_authorize(session, &statement);
    struct view view;
    if (status == STATUS_OK && definition == NULL &&
        built_in_or_stored_view(session, session_database(session), table, &view))
        definition = view_definition(session, session_database(session), table);
    if (status == STATUS_OK && definition == NULL) {
        status = catalog_table(session, &name, &base);
        if (status == STATUS_OK) definition = base->definition;
    }
    if (status == STATUS_OK) {
        uint32_t all = definition->index_count > 0 ? table_visible_column_count(definition)
                                                   : definition->column_count;
        uint32_t count = 0;
        wildcard = name_pattern(session, wildcard);
        struct result_column *columns =
            arena_array(session->frame->arena, struct result_column, all);
        for (uint32_t i = 0; i < all; i++) {
            struct slice column = definition->columns[i].name;
            bool is_wanted = wildcard.size == 0 ||
                             collation_like(COLLATION_UTF8MB3_GENERAL_CI, column, wildcard, '\\');
            if (is_wanted && privilege_sees_column(session, definition, i))
                columns[count++] = show_result_column(definition, i);
        }
        answer_columns(session, columns, count);
    }
    answer_send(session, status);
    statement_end(session);
}
