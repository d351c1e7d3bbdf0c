/* load.c: LOAD DATA LOCAL INFILE, which loads a file of the client into a table.
 *
 *     client --packets--> load_reader --fields--> virtual table --rows--> INSERT .. SELECT
 *
 * The statement runs as INSERT IGNORE .. SELECT or REPLACE .. SELECT over a virtual table that has
 * a string column for each target. Conversions, SET, defaults, AUTO_INCREMENT and batching are
 * therefore those of INSERT. Rows are pulled one at a time, so the user variables of the column
 * list are set before the expressions of SET read them. Files on the server are never read: without
 * LOCAL the statement fails as it does in MySQL when secure_file_priv is NULL.
 *
 *   (LOAD-1) As in MySQL, LOCAL implies IGNORE, so a bad row raises a warning instead of an error.
 *       With REPLACE it does not, and in strict mode a bad row then fails the statement.
 *   (LOAD-2) The file is requested when the first row is needed, so errors in names come before the
 *       transfer. After the request, the server reads all that the client sends before it replies.
 *   (LOAD-3) The file can be read only once, so the statement is never retried. It is one INSERT
 *       however long the file is, because the reserved AUTO_INCREMENT values, SET insert_id and the
 *       state of RAND(n) last for one statement. That INSERT needs bounded memory (DML-INSERT-6).
 */
#include "cluster/table.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "sql/catalog/catalog.h"
#include "sql/common/error_reason.h"
#include "sql/expr/coerce.h"
#include "sql/parse/ast_make.h"
#include "sql/query/transaction.h"
#include "sql/session/user_variable.h"
#include "sql/statement/load_reader.h"
#include "sql/statement/statement.h"

/* A field may be as long as max_allowed_packet, or this long if that variable is lower. */
#define FIELD_BYTES_ALWAYS_ALLOWED (64 * MIB)

struct load_target {
    struct slice name;
    bool is_variable;
    uint16_t collation;       /* The fields are converted to its character set. */
    struct load_field absent; /* The value for a row that has too few fields. */
};

struct load {
    struct virtual_table base;
    struct session *session;
    const struct ast_load *ast;
    const struct table_definition *definition; /* The target table or view. */
    struct load_target *targets;
    uint32_t target_count;
    struct load_reader reader;
    struct arena row_arena;
    uint8_t charset; /* The character set of the file. */
    uint16_t variable_collation;
    bool is_requested;
    uint64_t row_count;
};

static struct load *load_of(const struct virtual_table *table) {
    return CONTAINER_OF((struct virtual_table *)table, struct load, base);
}

/* ---- the target table and columns ---- */

static enum status refuse(struct session *session, const struct ast_load *ast) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (ast->is_xml) return diagnostics_unsupported(diagnostics, "LOAD XML");
    if (ast->partitions.count > 0)
        return diagnostics_unsupported(diagnostics, "LOAD DATA .. PARTITION");
    if (!ast->is_local)
        return diagnostics_error(diagnostics, ER_OPTION_PREVENTS_STATEMENT, "--secure-file-priv");
    struct value is_on = settings_global(session->server, VARIABLE_local_infile);
    if (is_on.u == 0 || (session->capabilities & CLIENT_LOCAL_FILES) == 0)
        return diagnostics_error(diagnostics, ER_CLIENT_LOCAL_FILES_DISABLED);
    const struct ast_file_format *format = &ast->format;
    bool is_fixed = format->has_field_end && format->field_end.size == 0;
    if (is_fixed) return diagnostics_unsupported(diagnostics, "LOAD DATA of fixed-size rows");
    if (format->enclosed.size > 1 || format->escape.size > 1)
        return diagnostics_error_text(diagnostics, ER_WRONG_FIELD_TERMINATORS,
                                      "Field separator argument is not what is expected; "
                                      "check the manual");
    return STATUS_OK;
}

static enum status find_named(struct load *load) {
    struct session *session = load->session;
    const struct ast_name *name = &load->ast->table;
    const struct table *table;
    struct slice database;
    struct view view;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    bool is_view = catalog_find(session, database, name->object) == NULL &&
                   view_find(session, database, name->object, &view);
    if (is_view) {
        load->definition = view_definition(session, database, name->object);
        return STATUS_OK;
    }
    status = catalog_table(session, name, &table);
    if (status == STATUS_OK) load->definition = table->definition;
    return status;
}

static enum status find_charset(struct load *load) {
    struct session *session = load->session;
    struct slice name = load->ast->format.charset;
    const struct value setting =
        settings_read(session, AST_SCOPE_SESSION, VARIABLE_collation_database);
    const uint16_t of_database = collation_find_name(value_slice(&setting))->id;
    const struct charset *charset =
        name.size > 0 ? charset_find_name(name) : collation_charset(of_database);
    if (charset == NULL)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_CHARACTER_SET,
                                 arena_text(session->frame->arena, name));
    load->charset = charset->id;
    load->variable_collation = name.size > 0 ? charset->collation_default : of_database;
    /* Such a file is read as utf8mb4, so its fields may be invalid in the smaller set. */
    if (charset->id == CHARSET_ASCII || charset->id == CHARSET_UTF8MB3)
        load->variable_collation = COLLATION_DEFAULT;
    if (charset_unit(charset->id) > 1)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "LOAD DATA of ucs2, utf16, utf32");
    return STATUS_OK;
}

static struct slice now_text(const struct session *session, struct arena *arena) {
    int64_t packed;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    int64_t local_us = time_zone_from_utc(session->settings->zone, session->command->now_us);
    if (temporal_from_epoch_us(local_us, &packed) != STATUS_OK) return SLICE_EMPTY;
    struct value value = {.kind = VALUE_DATETIME, .i = packed};
    return arena_copy(arena, value_text(&value, memory));
}

/* Returns the field that replaces a missing one. As in MySQL, that is the zero of the type and not
 * the default. A nullable column gets NULL, unless its default is another literal. */
static struct load_field absent_of(const struct load *load,
                                   const struct column_definition *column) {
    struct arena *arena = load->session->frame->arena;
    const struct column_type *type = &column->type;
    const bool is_nullable = column_type_is_nullable(type);
    if (is_nullable &&
        (column->default_kind != DEFAULT_VALUE || value_is_null(&column->default_value)))
        return (struct load_field){.is_null = 1};
    if (type->kind == COLUMN_TIMESTAMP && !is_nullable)
        return (struct load_field){.text = now_text(load->session, arena)};
    if (type->kind == COLUMN_ENUM) return (struct load_field){.text = SLICE_EMPTY};
    const struct value zero = column_type_zero(type);
    return (struct load_field){.text = arena_copy(arena, value_text_typed(&zero, type, arena))};
}

/* A column of bytes takes those of the file, whatever its character set is. */
static struct load_target column_target(const struct load *load,
                                        const struct column_definition *column) {
    const struct column_type *type = &column->type;
    const bool holds_bytes = type->kind == COLUMN_BIT ||
                             (column_kind_is_string(type->kind) &&
                              type->collation == COLLATION_BINARY && !column_type_is_vector(type));
    const bool is_binary = holds_bytes || load->charset == CHARSET_BINARY;
    return (struct load_target){.name = arena_copy(load->session->frame->arena, column->name),
                                .collation = is_binary ? COLLATION_BINARY : COLLATION_UTF8MB4_BIN,
                                .absent = absent_of(load, column)};
}

static enum status listed_target(struct load *load, const struct ast_expr *ast,
                                 struct load_target *out) {
    struct session *session = load->session;
    if (ast->kind == AST_EXPR_USER_VARIABLE) {
        *out = (struct load_target){.name = ast->variable.name, .is_variable = true};
        out->collation = load->variable_collation;
        const struct value empty = value_of_string(SLICE_EMPTY, out->collation);
        /* The variable is set to a string now, because the binder takes a user variable's type from
         * its current value. */
        return user_variable_set(session, out->name, &empty);
    }
    int32_t place = table_find_column(load->definition, ast->column.column);
    if (place < 0)
        return diagnostics_error(session->frame->diagnostics, ER_BAD_FIELD_ERROR,
                                 arena_text(session->frame->arena, ast->column.column),
                                 "field list");
    *out = column_target(load, &load->definition->columns[place]);
    return STATUS_OK;
}

/* Resolves the columns and user variables that receive the file's fields: those of the statement's
 * column list, or else all visible columns. */
static enum status find_targets(struct load *load) {
    const struct table_definition *definition = load->definition;
    const struct ast_exprs *list = &load->ast->targets;
    struct arena *arena = load->session->frame->arena;
    load->targets =
        arena_array(arena, struct load_target, MAX(list->count, definition->column_count));
    for (uint32_t i = 0; i < list->count; i++) {
        enum status status =
            listed_target(load, list->items[i], &load->targets[load->target_count++]);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < definition->column_count && list->count == 0; i++) {
        const struct column_definition *column = &definition->columns[i];
        if (column->options & (COLUMN_HIDDEN | COLUMN_INVISIBLE)) continue;
        load->targets[load->target_count++] = column_target(load, column);
    }
    return STATUS_OK;
}

/* ---- rows ---- */

static enum status request_file(struct load *load) {
    struct session *session = load->session;
    load->is_requested = true;
    enum status status = session->frame->sink->infile_open(session->frame->sink, load->ast->path);
    if (status == STATUS_UNSUPPORTED) {
        load->is_requested = false;
        return diagnostics_error(session->frame->diagnostics, ER_CLIENT_LOCAL_FILES_DISABLED);
    }
    for (uint64_t i = 0; i < load->ast->ignore_lines && status == STATUS_OK; i++)
        status = load_reader_skip_line(&load->reader);
    return status;
}

static struct value value_of_field(struct load *load, const struct load_field *field,
                                   uint16_t collation) {
    struct slice text = field->text;
    if (field->is_null) return value_null();
    if (!charset_is_part_of_utf8mb4(load->charset)) {
        enum status status = charset_convert(load->charset, collation_charset(collation)->id, text,
                                             &load->row_arena, &text);
        (void)status; /* Invalid bytes become '?'. */
    }
    return value_of_string(text, collation);
}

/* Reports a line with too few or too many fields (LOAD-1). */
static enum status report_irregular_line(struct load *load, enum mysql_error error) {
    struct frame *frame = load->session->frame;
    if (frame->is_strict)
        return diagnostics_error(frame->diagnostics, error, (long)load->row_count);
    diagnostics_warn(frame->diagnostics, CONDITION_WARNING, error, (long)load->row_count);
    return STATUS_OK;
}

/* Reads the line's next field, or its substitute if the line is too short. Assigns it if the target
 * is a user variable. */
static enum status next_value(struct load *load, uint32_t place, struct value *out) {
    struct load_field field;
    const struct load_target *target = &load->targets[place];
    enum status status = load_reader_field(&load->reader, &load->row_arena, &field);
    if (status == STATUS_END) {
        field = target->absent;
        field.is_null |= target->is_variable;
        status = report_irregular_line(load, ER_WARN_TOO_FEW_RECORDS);
    }
    if (status != STATUS_OK) return status;
    if (field.is_too_long)
        return diagnostics_error_because(load->session->frame->diagnostics, ER_NET_PACKET_TOO_LARGE,
                                         NULL,
                                         "A field of the file is longer than 'max_allowed_packet'");
    if (arena_over_budget(&load->row_arena))
        return diagnostics_over_budget(load->session->frame->diagnostics);
    *out = value_of_field(load, &field, target->collation);
    if (!target->is_variable) return STATUS_OK;
    return user_variable_set(load->session, target->name, out);
}

static enum status end_line(struct load *load) {
    struct load_field field;
    enum status status = load_reader_field(&load->reader, &load->row_arena, &field);
    if (status == STATUS_END) return STATUS_OK;
    bool is_nothing = status == STATUS_OK && field.text.size == 0 && load->reader.line_is_over;
    if (is_nothing) return STATUS_OK; /* The line ends with a field terminator. */
    while (status == STATUS_OK) status = load_reader_field(&load->reader, &load->row_arena, &field);
    return status == STATUS_END ? report_irregular_line(load, ER_WARN_TOO_MANY_RECORDS) : status;
}

static enum status load_next(const struct virtual_table *table, void *session,
                             struct value *values) {
    struct load *load = load_of(table);
    (void)session;
    /* The file is requested only when the first row is needed (LOAD-2). */
    enum status status = load->is_requested ? STATUS_OK : request_file(load);
    if (load->row_arena.used_bytes > 0) arena_reset(&load->row_arena);
    if (status == STATUS_OK) status = load_reader_line(&load->reader);
    if (status != STATUS_OK) return status;
    load->row_count++;
    for (uint32_t i = 0; i < load->target_count && status == STATUS_OK; i++)
        status = next_value(load, i, &values[i]);
    return status == STATUS_OK ? end_line(load) : status;
}

/* ---- the statement ---- */

static struct table_definition *definition_of(const struct load *load) {
    struct arena *arena = load->session->frame->arena;
    struct table_definition *definition = arena_new(arena, struct table_definition);
    definition->database = FRAME_DATABASE;
    definition->name = SLICE_LITERAL("rows");
    struct column_definition *columns =
        arena_alloc_zeroed(arena, load->target_count * sizeof *columns);
    definition->columns = columns;
    definition->column_count = (uint16_t)load->target_count;
    for (uint32_t i = 0; i < load->target_count; i++) {
        struct column_definition *column = &columns[i];
        column->name = load->targets[i].is_variable
                           ? slice_of_text(arena_printf(arena, "#%u", (unsigned)i))
                           : load->targets[i].name;
        column->type = coerce_text_type(UINT32_MAX / 4, load->targets[i].collation);
    }
    return definition;
}

static bool is_set(const struct load *load, struct slice name) {
    const struct ast_assignments *set = &load->ast->set;
    for (uint32_t i = 0; i < set->count; i++)
        if (collation_equal(COLLATION_UTF8MB4_GENERAL_CI, set->items[i].target->column.column,
                            name))
            return true;
    return false;
}

static const struct ast_statement *insert_of(const struct load *load) {
    struct arena *arena = load->session->frame->arena;
    const struct ast_assignments *set = &load->ast->set;
    const struct ast_name to = {.schema = arena_copy(arena, load->definition->database),
                                .object = arena_copy(arena, load->definition->name)};
    const struct ast_name from = {.schema = load->base.definition->database,
                                  .object = load->base.definition->name,
                                  .table_id = FRAME_TABLE_ID};
    uint32_t count = load->target_count + set->count;
    struct ast_exprs columns = {.items = arena_array(arena, struct ast_expr *, count),
                                .capacity = count};
    struct ast_exprs values = {.items = arena_array(arena, struct ast_expr *, count),
                               .capacity = count};
    for (uint32_t i = 0; i < load->target_count; i++) {
        const struct load_target *target = &load->targets[i];
        if (target->is_variable || is_set(load, target->name)) continue;
        ast_make_push(&columns, ast_make_column(arena, target->name));
        ast_make_push(&values, ast_make_column(arena, target->name));
    }
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->items[i].value->kind == AST_EXPR_DEFAULT) continue;
        ast_make_push(&columns, set->items[i].target);
        ast_make_push(&values, set->items[i].value);
    }
    struct ast_statement *insert =
        ast_make_insert(arena, &to, &columns, ast_make_select(arena, &values, &from, NULL));
    insert->insert->is_replace = load->ast->duplicate == AST_LOAD_REPLACE;
    insert->insert->is_ignore = !insert->insert->is_replace;
    insert->insert->is_load = true;
    return insert;
}

/* Discards the rest of the client's file, so that the client can receive the reply (LOAD-2). Closes
 * the connection if that fails. */
static void finish_reading(struct load *load) {
    struct waiter *waiter = load->session->waiter;
    bool is_over = load->reader.is_at_end && load->reader.status == STATUS_OK;
    if (!load->is_requested || is_over) return;
    enum cancel_cause cause = waiter->cancel;
    bool may_go_on = cause == CANCEL_QUERY || cause == CANCEL_TIMEOUT;
    if (may_go_on) {
        waiter_clear_cancel(waiter);
        load->reader.is_at_end = 0;
    }
    if (load_reader_drain(&load->reader) != STATUS_OK) load->session->must_close = 1;
}

static void report_counts(struct load *load) {
    struct answer *answer = load->session->frame->answer;
    uint64_t rows = load->row_count, changed = answer->affected_rows;
    bool replaces = load->ast->duplicate == AST_LOAD_REPLACE;
    uint64_t deleted = replaces && changed > rows ? changed - rows : 0;
    uint64_t skipped = !replaces && rows > changed ? rows - changed : 0;
    answer->last_insert_id = 0; /* As in MySQL, only LAST_INSERT_ID() has the first id. */
    answer->info = slice_of_text(arena_printf(
        load->session->frame->arena, "Records: %llu  Deleted: %llu  Skipped: %llu  Warnings: %u",
        (unsigned long long)rows, (unsigned long long)deleted, (unsigned long long)skipped,
        (unsigned)load->session->frame->diagnostics->warning_count));
}

static enum status run_insert(struct load *load) {
    struct session *session = load->session;
    const struct query query = {.ast = insert_of(load),
                                .parse_mode = session->settings->parse_mode,
                                .is_lenient = load->ast->duplicate != AST_LOAD_REPLACE,
                                .is_own = 1,
                                .is_translated = 1};
    frame_push(session)->table = &load->base;
    const enum status status = query_run(session, &query);
    frame_pop(session);
    finish_reading(load);
    return status;
}

static enum status run(struct load *load) {
    struct session *session = load->session;
    struct transaction_span span;
    enum status status = transaction_span_begin(session, &span);
    if (status == STATUS_OK) status = run_insert(load);
    status = transaction_span_end(session, &span, status);
    if (status == STATUS_OK) report_counts(load);
    return status;
}

enum status load_run(struct session *session, const struct ast_statement *statement) {
    struct load load = {.session = session, .ast = statement->load};
    bool has_no_escape = (session->settings->sql_mode & SQL_MODE_NO_BACKSLASH_ESCAPES) != 0;
    enum status status = refuse(session, load.ast);
    if (status == STATUS_OK) status = find_named(&load);
    if (status == STATUS_OK) status = find_charset(&load);
    if (status == STATUS_OK) status = find_targets(&load);
    if (status != STATUS_OK) return status;
    load.base.definition = definition_of(&load);
    load.base.next = load_next;
    load_reader_open(&load.reader, session->frame->sink, session_source(session), &load.ast->format,
                     has_no_escape ? SLICE_EMPTY : SLICE_LITERAL("\\"));
    load.reader.charset = load.charset;
    load.reader.waiter = session->waiter;
    load.reader.field_bytes_max =
        MAX(session->settings->packet_bytes_max, FIELD_BYTES_ALWAYS_ALLOWED);
    arena_open(&load.row_arena, session_source(session), frame_budget_bytes(session));
    status = run(&load);
    arena_close(&load.row_arena);
    load_reader_close(&load.reader);
    return status;
}
