/* prepared.c: prepared statements and read-only cursors.
 *
 * The binary protocol identifies a prepared statement by a number, and the PREPARE statement by a
 * name. Preparing parses and normalises the text and checks its names, but owns no plan. Executing
 * passes the text's literals and the client's values to query_run, which uses the shared plan
 * cache.
 *
 *   (PREPARED-1) A prepared query keeps its normalised text and the literals that were taken out of
 *       it. It therefore finds its plan in the cache without being parsed again.
 *   (PREPARED-2) A cursor materializes the whole result (sql/query/cursor.h), which stays until the
 *       statement is reset, closed or executed again.
 *   (PREPARED-3) Unqualified names refer to the database that was selected when the statement was
 *       prepared, regardless of any later USE.
 *   (PREPARED-4) The client's values are converted to the types that the placeholders have in their
 *       places (sql/bind/placeholder.h). An execution derives those types again if a table may have
 *       changed, because '007' must not become 7 for a column that is no longer a number.
 */
#include "base/prefetch.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "row/text/collation.h"
#include "sql/bind/placeholder_place.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/privilege.h"
#include "sql/ddl/replica.h"
#include "sql/function/function.h"
#include "sql/parse/ast_make.h"
#include "sql/query/cursor.h"
#include "sql/query/read_group.h"
#include "sql/session/digest_table.h"
#include "sql/session/plan_cache.h"
#include "sql/session/user_variable.h"
#include "sql/statement/memory_grant.h"
#include "sql/statement/statement.h"

struct prepared_statement {
    /* Holds this struct and everything that it points to, except the cursor's rows. */
    struct arena arena;
    struct slice name; /* The name given to PREPARE, in lower case. */
    uint32_t id;       /* The id in the binary protocol, or 0 for a named statement. */
    struct slice text;
    /* The default database at the time of PREPARE, which unqualified names keep (PREPARED-3). */
    struct slice database;
    const struct ast_statement *ast;
    uint32_t parse_mode; /* The mode in which `ast` was parsed. */
    /* The query's normalised text and the literals that were taken out of it, without the client's
     * parameter values (PREPARED-1). */
    struct query query;
    struct plan_memo memo; /* The cached plan of the last execution (PLAN-CACHE-1). */
    /* The derived types, and the versions of the definitions that they rest on (PREPARED-4). */
    struct placeholder *placeholders;
    uint64_t schema_version;
    uint32_t temp_tables_version;
    struct statement_digest *digest; /* It is NULL until the first COM_STMT_EXECUTE. */
    uint8_t is_executing, is_close_pending;
    struct result_cursor cursor;
};

/* ---- memory ---- */

void prepared_open_all(struct session *session) {
    struct prepared_list *list = session->prepared =
        arena_new(&session->state_arena, struct prepared_list);
    map_open(&list->by_id, session_source(session));
    slice_map_open(&list->by_name, session_source(session), random_u64(&session->server->random));
}

static void prepared_free(struct prepared_statement *prepared) {
    digest_release(prepared->digest);
    result_cursor_close(&prepared->cursor);
    struct arena arena = prepared->arena;
    arena_close(&arena);
}

static void prepared_close(struct session *session, struct prepared_statement *prepared) {
    quota_give(&session->quota, QUOTA_PREPARED_STATEMENTS, 1);
    /* A statement can be closed while it executes, for example by a procedure that it calls.
     * prepared_run then frees it afterwards. */
    if (prepared->is_executing)
        prepared->is_close_pending = 1;
    else
        prepared_free(prepared);
}

void prepared_close_all(struct session *session) {
    uint64_t at = 0;
    uint32_t cursor = 0;
    struct prepared_list *list = session->prepared;
    struct prepared_statement *prepared;
    /* A statement is still marked as executing if the session's fiber was never resumed. It is
     * closed like the others. */
    while ((prepared = map_next(&list->by_id, &at, NULL)) != NULL) {
        prepared->is_executing = 0;
        prepared_close(session, prepared);
    }
    while ((prepared = slice_map_next(&list->by_name, &cursor, NULL)) != NULL) {
        prepared->is_executing = 0;
        prepared_close(session, prepared);
    }
    map_close(&list->by_id);
    slice_map_close(&list->by_name);
}

struct prepared_statement *session_prepared(struct session *session, uint32_t statement_id) {
    return map_find(&session->prepared->by_id, statement_id);
}

void session_prefetch_prepared(const struct prepared_statement *prepared) {
    prefetch_bytes(prepared, sizeof *prepared + 2 * PREFETCH_LINE_BYTES); /* The text follows. */
}

void session_prefetch_execution(const struct session *session,
                                const struct prepared_statement *prepared) {
    __builtin_prefetch(prepared->ast);
    __builtin_prefetch(prepared->digest);
    __builtin_prefetch(prepared->query.parameters);
    prefetch_bytes(prepared->query.key.data, PREFETCH_LINE_BYTES);
    prefetch_bytes(prepared->placeholders, PREFETCH_LINE_BYTES);
    prefetch_bytes(prepared->memo.entry, sizeof *prepared->memo.entry);
    statement_record_prefetch(session);
}

/* ---- prepare ---- */

static enum status prepared_normalise(struct session *session,
                                      struct prepared_statement *prepared) {
    struct query query;
    prepared->query = (struct query){.text = prepared->text,
                                     .ast = prepared->ast,
                                     .parse_mode = session->settings->parse_mode,
                                     .parameter_count = prepared->ast->parameter_count};
    if (!query_normalise(session, prepared->text, &prepared->arena, &query)) return STATUS_OK;
    query.parameter_count = prepared->ast->parameter_count;
    query.memo = &prepared->memo;
    prepared->query = query;
    return STATUS_OK;
}

static enum status prepared_parse(struct session *session, struct prepared_statement *prepared) {
    struct parse_input input = {.text = prepared->text,
                                .mode = session->settings->parse_mode,
                                .format_level = cluster_format_level(session_cluster(session)),
                                .function_level = function_format_level,
                                .was_accepted = ddl_is_repeated(session),
                                .waiter = session->waiter};
    struct parse_result result;
    enum status status = parse_single_statement(&prepared->arena, &input, &result);
    if (status != STATUS_OK) return query_parse_error(session, status, &result.error);
    prepared->ast = result.statement;
    prepared->parse_mode = input.mode;
    if (!statement_is_preparable(prepared->ast->kind))
        return diagnostics_error(session->frame->diagnostics, ER_UNSUPPORTED_PS);
    /* The client protocol has 16 bits for the number of parameters. */
    if (prepared->ast->parameter_count > UINT16_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_PS_MANY_PARAM);
    bool makes_view =
        prepared->ast->kind == AST_CREATE_VIEW || prepared->ast->kind == AST_ALTER_VIEW;
    if (makes_view && prepared->ast->parameter_count > 0)
        return diagnostics_error(session->frame->diagnostics, ER_VIEW_SELECT_VARIABLE);
    prepared->placeholders =
        arena_array(&prepared->arena, struct placeholder, prepared->ast->parameter_count);
    if (statement_is_query(prepared->ast->kind)) return prepared_normalise(session, prepared);
    return STATUS_OK;
}

static enum status prepared_new(struct session *session, struct slice text,
                                struct prepared_statement **out) {
    struct arena arena;
    enum quota_verdict verdict = quota_check(&session->quota, QUOTA_PREPARED_STATEMENTS, 1);
    uint64_t total = session->server->quotas.limits[QUOTA_PREPARED_STATEMENTS].total;
    if (verdict == QUOTA_EXCEEDS_TOTAL)
        return diagnostics_error(session->frame->diagnostics, ER_MAX_PREPARED_STMT_COUNT_REACHED,
                                 (unsigned long)total);
    if (verdict != QUOTA_FITS) return quota_refuse(session, QUOTA_PREPARED_STATEMENTS, verdict);
    session->counts.tallies[TALLY_stmt_prepare]++;
    arena_open(&arena, session_source(session), 0);
    struct prepared_statement *prepared = arena_new(&arena, struct prepared_statement);
    prepared->arena = arena;
    prepared->text = arena_copy(&prepared->arena, text);
    prepared->database = arena_copy(&prepared->arena, session->frame->database);
    enum status status = prepared_parse(session, prepared);
    if (status == STATUS_OK) status = memory_require(session, 0);
    if (status != STATUS_OK) {
        prepared_free(prepared);
        return status;
    }
    quota_charge(&session->quota, QUOTA_PREPARED_STATEMENTS, 1);
    *out = prepared;
    return STATUS_OK;
}

/* Returns a query that binds a part of the statement without values, and derives its types. */
static struct query query_to_describe(const struct prepared_statement *prepared,
                                      const struct ast_statement *ast) {
    const uint32_t count = prepared->ast->parameter_count;
    return (struct query){.text = prepared->text,
                          .ast = ast,
                          .parameter_count = count,
                          .placeholders = count > 0 ? prepared->placeholders : NULL};
}

static enum status check_query(struct session *session, const struct prepared_statement *prepared,
                               const struct ast_statement *ast) {
    const struct query query = query_to_describe(prepared, ast);
    const struct result_column *columns;
    uint32_t count;
    return query_describe(session, &query, &columns, &count);
}

static bool has_placeholder(const struct ast_expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_placeholder(expr->args[i])) return true;
    return expr->kind == AST_EXPR_PARAMETER;
}

static enum status check_expr(struct session *session, const struct prepared_statement *prepared,
                              struct ast_expr *expr) {
    if (!query_is_needed(expr) && !has_placeholder(expr)) return STATUS_OK;
    struct arena *arena = session->frame->arena;
    const struct ast_exprs list = {.items = &expr, .count = 1, .capacity = 1};
    return check_query(session, prepared,
                       ast_make_query(arena, ast_make_select(arena, &list, NULL, NULL)));
}

/* An integer variable refuses the DOUBLE that ? * ? would be by default. */
static void derive_setting(struct session *session, const struct prepared_statement *prepared,
                           const struct ast_setting *setting) {
    if (setting->kind != AST_SET_SYSTEM || setting->value == NULL ||
        variable_info(variable_find(setting->name))->type != VARIABLE_INT)
        return;
    const struct column_type integer = column_type_bigint(0);
    placeholder_place_derive(prepared->placeholders, setting->value,
                             placeholder_like(&integer, PLACEHOLDER_STORED, COLLATION_BINARY),
                             session->waiter);
}

static enum status check_settings(struct session *session,
                                  const struct prepared_statement *prepared) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < prepared->ast->set->count && status == STATUS_OK; i++) {
        const struct ast_setting *setting = &prepared->ast->set->items[i];
        if (setting->kind == AST_SET_SYSTEM && variable_find(setting->name) == VARIABLE_COUNT)
            return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_SYSTEM_VARIABLE,
                                     (int)setting->name.size, (const char *)setting->name.data);
        derive_setting(session, prepared, setting);
        if (setting->value != NULL) status = check_expr(session, prepared, setting->value);
    }
    return status;
}

/* Resolves the names in a statement that is not a query, where MySQL does so at prepare time.
 * Errors then come as early as they do in MySQL. */
static enum status check_names(struct session *session, const struct prepared_statement *prepared) {
    const struct ast_statement *ast = prepared->ast;
    if (ast->kind == AST_CALL || ast->kind == AST_CREATE_TABLE || ast->kind == AST_SHOW) {
        enum status status = statement_authorize(session, ast);
        if (status != STATUS_OK) return status;
    }
    if (ast->kind == AST_SET) return check_settings(session, prepared);
    if (ast->kind == AST_EXPLAIN && ast->explain->statement != NULL &&
        ast->explain->schema.size == 0)
        return check_query(session, prepared, ast->explain->statement);
    if (ast->kind == AST_CREATE_TABLE && ast->create_table->query != NULL)
        return check_query(session, prepared,
                           ast_make_query(session->frame->arena, ast->create_table->query));
    if (ast->kind != AST_DO && ast->kind != AST_CALL) return STATUS_OK;
    enum status status = ast->kind == AST_CALL
                             ? routine_call_prepare(session, ast, prepared->placeholders)
                             : STATUS_OK;
    for (uint32_t i = 0; i < ast->call->args.count && status == STATUS_OK; i++)
        status = check_expr(session, prepared, ast->call->args.items[i]);
    return status;
}

static bool has_current_types(const struct session *session,
                              const struct prepared_statement *prepared) {
    return prepared->ast->parameter_count == 0 ||
           (prepared->schema_version == schema_version(session->schema) &&
            prepared->temp_tables_version == session->temp_tables_version);
}

/* Resolves the statement's names, and derives the types of its placeholders and result columns. */
static enum status prepared_resolve(struct session *session, struct prepared_statement *prepared,
                                    struct prepared_describe *describe) {
    const struct query query = query_to_describe(prepared, prepared->ast);
    enum status status =
        statement_is_query(prepared->ast->kind)
            ? query_describe(session, &query, &describe->columns, &describe->column_count)
            : check_names(session, prepared);
    if (status != STATUS_OK) return status;
    prepared->schema_version = schema_version(session->schema);
    prepared->temp_tables_version = session->temp_tables_version;
    return STATUS_OK;
}

/* Describes the placeholders. One that no rule has reached, as in SHOW .. WHERE, is a string. */
static const struct result_column *parameters_of(struct session *session,
                                                 const struct prepared_statement *prepared) {
    const uint32_t count = prepared->ast->parameter_count;
    struct result_column *columns = arena_array(session->frame->arena, struct result_column, count);
    for (uint32_t i = 0; i < count; i++) {
        columns[i].name = SLICE_LITERAL("?");
        columns[i].type = placeholder_like(&prepared->placeholders[i].type, PLACEHOLDER_OPERAND,
                                           session->settings->connection_collation)
                              .type;
    }
    return charset_sink_describe(session, columns, count, session->frame->arena);
}

/* Describes the statement's parameters and result columns, and reports errors in its names. */
static enum status prepared_describe(struct session *session, struct prepared_statement *prepared,
                                     struct prepared_describe *describe) {
    describe->parameter_count = prepared->ast->parameter_count;
    enum status status = statement_check_password(session, prepared->ast->kind);
    if (status == STATUS_OK) status = prepared_resolve(session, prepared, describe);
    if (status != STATUS_OK) return status;
    describe->parameters = parameters_of(session, prepared);
    describe->columns = charset_sink_describe(session, describe->columns, describe->column_count,
                                              session->frame->arena);
    return STATUS_OK;
}

enum status session_prepare(struct session *session, struct slice text, struct result_sink *sink,
                            struct prepared_describe *describe_out) {
    struct prepared_statement *prepared;
    /* The caller sends *describe_out after this function returns, so the statement's arena is not
     * reset at the end. The memory of the previous call is freed here instead. */
    arena_reset(session->frame->arena);
    while (text.size > 0 && text.data[text.size - 1] == 0) text.size--; /* as in session_query */
    statement_begin(session, sink, text, COMMAND_PREPARE);
    *describe_out = (struct prepared_describe){0};
    text = statement_in_utf8(session, text);
    statement_record_describe(session, STATEMENT_PREPARE, text);
    enum status status = prepared_new(session, text, &prepared);
    if (status == STATUS_OK) {
        status = prepared_describe(session, prepared, describe_out);
        if (status != STATUS_OK) prepared_close(session, prepared);
    }
    if (status == STATUS_OK) {
        /* The id has 32 bits, so it wraps around. */
        do prepared->id = ++session->prepared->id_last;
        while (prepared->id == 0 || map_find(&session->prepared->by_id, prepared->id) != NULL);
        map_put(&session->prepared->by_id, prepared->id, prepared);
        describe_out->statement_id = prepared->id;
        describe_out->warning_count = (uint16_t)session->frame->diagnostics->warning_count;
    } else {
        answer_send(session, status);
    }
    statement_end_keeping(session);
    memory_grant_release(session);
    return status;
}

/* ---- execute ---- */

/* Returns whether a parameter needs conversion. Between utf8mb3 and utf8mb4 it does not, because
 * the code that uses the string validates it. */
static bool is_converted(uint8_t from, uint8_t to) {
    bool is_left = (from == CHARSET_UTF8MB3 || from == CHARSET_UTF8MB4) &&
                   (to == CHARSET_UTF8MB3 || to == CHARSET_UTF8MB4);
    return !is_left;
}

/* Takes a BLOB for text if its place expects text and its bytes are valid there, as MySQL does.
 * Connector/ODBC sends ordinary strings with that type. */
static void blob_as_text(struct session *session, const struct placeholder *placeholder,
                         struct value *blob) {
    if (placeholder->use != PLACEHOLDER_OPERAND || !column_kind_is_text(placeholder->type.kind))
        return;
    const uint8_t charset = collation_charset(placeholder->type.collation)->id;
    if (!charset_is_recoded(charset) &&
        charset_check_yielding(charset, value_slice(blob), session->waiter) == blob->size)
        blob->collation = placeholder->type.collation;
}

/* Returns the values for one execution: the literals of the text, and then the client's parameters.
 * String parameters are converted to the connection's collation, as literals are. */
static struct value *values_of(struct session *session, const struct prepared_statement *prepared,
                               const struct value *given) {
    uint32_t literals = prepared->query.literal_count, count = prepared->ast->parameter_count;
    struct arena *arena = session->frame->arena;
    struct value *values = arena_alloc(arena, ((size_t)literals + count) * sizeof *values);
    if (literals > 0) memcpy(values, prepared->query.parameters, literals * sizeof *values);
    for (uint32_t i = 0; i < count; i++) {
        struct value *value = &values[literals + i];
        *value = given[i];
        if (value->kind != VALUE_STRING) continue;
        if (value->collation == COLLATION_BINARY) {
            blob_as_text(session, &prepared->placeholders[i], value);
            continue;
        }
        uint8_t from = collation_charset(value->collation)->id;
        uint16_t collation = session->settings->connection_collation;
        struct slice text = value_slice(value);
        if (is_converted(from, collation_charset(collation)->id)) {
            const struct charset_work work = {arena, session->waiter};
            enum status status =
                charset_convert_yielding(from, collation_charset(collation)->id, text, work, &text);
            (void)status; /* A character that the target set lacks becomes '?'. */
        }
        *value = value_of_string(text, collation);
    }
    return values;
}

/* Returns the query of one execution, with values in the types of their places (PREPARED-4). */
static struct query query_of(struct session *session, const struct prepared_statement *prepared,
                             const struct value *given) {
    const struct placeholder_context context = {.arena = session->frame->arena,
                                                .zone = session->settings->zone,
                                                .has_variables = prepared->id == 0};
    struct value *values = values_of(session, prepared, given);
    struct query query = prepared->query;
    query.parameters = values;
    query.parameter_types =
        placeholders_convert(prepared->placeholders, values + query.literal_count,
                             prepared->ast->parameter_count, &context);
    return query;
}

/* Derives the types again (PREPARED-4). It reports nothing, because the execution meets the same
 * errors and warnings, and may outwait a missing table. The old types stay after an error. */
static void refresh_types(struct session *session, struct prepared_statement *prepared) {
    struct placeholder *kept = prepared->placeholders;
    const uint32_t count = prepared->ast->parameter_count;
    struct prepared_describe describe = {0};
    struct frame *frame = frame_push(session);
    frame->diagnostics = arena_new(frame->arena, struct diagnostics);
    diagnostics_open(frame->diagnostics, frame->arena, 0);
    prepared->placeholders = arena_array(frame->arena, struct placeholder, count);
    if (prepared_resolve(session, prepared, &describe) == STATUS_OK)
        memcpy(kept, prepared->placeholders, count * sizeof *kept);
    prepared->placeholders = kept;
    frame_pop(session);
}

/* Returns a CALL in which the variables of EXECUTE .. USING replace the arguments `?`, so that they
 * receive the values of OUT parameters. */
static const struct ast_statement *call_with_variables(struct arena *arena,
                                                       const struct ast_statement *ast,
                                                       const struct ast_identifiers *variables) {
    struct ast_statement *copy = arena_new(arena, struct ast_statement);
    struct ast_call_statement *call = arena_new(arena, struct ast_call_statement);
    *call = *ast->call;
    call->args.items = arena_array(arena, struct ast_expr *, call->args.count);
    for (uint32_t i = 0; i < call->args.count; i++) {
        const struct ast_expr *arg = call->args.items[i] = ast->call->args.items[i];
        if (arg->kind != AST_EXPR_PARAMETER) continue;
        call->args.items[i] = arena_new(arena, struct ast_expr);
        *call->args.items[i] =
            (struct ast_expr){.kind = AST_EXPR_USER_VARIABLE,
                              .variable.name = variables->items[arg->parameter.ordinal]};
    }
    *copy = *ast;
    copy->call = call;
    return copy;
}

static enum status run_in_frame(struct session *session, const struct prepared_statement *prepared,
                                const struct ast_statement *ast, const struct value *given) {
    struct frame *frame = session->frame;
    struct query query = query_of(session, prepared, given);
    frame->parameters = query.parameters;
    frame->parameter_count = query.literal_count + prepared->ast->parameter_count;
    frame->parameter_types = query.parameter_types;
    if (statement_is_query(prepared->ast->kind)) {
        query.may_overlap =
            session->command->kind == COMMAND_EXECUTE && frame->below == &session->lowest;
        return query_run(session, &query);
    }
    enum status status =
        binlog_check_parse_mode(session, prepared->ast->kind, prepared->parse_mode);
    return status == STATUS_OK ? statement_dispatch(session, ast) : status;
}

static enum status prepared_run(struct session *session, struct prepared_statement *prepared,
                                const struct ast_statement *ast, const struct value *given) {
    struct frame *frame = frame_push(session);
    /* Names use the database of the time of PREPARE (PREPARED-3). */
    frame->database = frame->selected = prepared->database;
    prepared->is_executing = 1;
    if (!has_current_types(session, prepared)) refresh_types(session, prepared);
    enum status status = run_in_frame(session, prepared, ast, given);
    frame_pop(session);
    prepared->is_executing = 0;
    if (prepared->is_close_pending) prepared_free(prepared);
    return status;
}

/* Executes the statement into its cursor, and sends only the columns to the client (PREPARED-2). */
static enum status cursor_run(struct session *session, struct prepared_statement *prepared,
                              const struct value *values) {
    struct result_sink *sink = session->frame->sink;
    result_cursor_open(&prepared->cursor, session);
    session->frame->sink = &prepared->cursor.recorder.sink;
    enum status status = prepared_run(session, prepared, prepared->ast, values);
    session->frame->sink = sink;
    bool has_rows = status == STATUS_OK && session->frame->answer->has_rows;
    if (has_rows) status = memory_require(session, 0);
    if (status != STATUS_OK || !has_rows) {
        result_cursor_close(&prepared->cursor);
        return status;
    }
    session->record->counts[STATEMENT_ROWS_SENT] = prepared->cursor.row_count;
    session->frame->answer->end_flags = RESULT_CURSOR_EXISTS;
    sink->columns(sink, prepared->cursor.recorder.columns, prepared->cursor.recorder.column_count);
    return STATUS_OK;
}

/* Tags a string parameter with the current character_set_client, which may have changed since
 * login. */
static struct value text_as_kept(struct session *session, const struct value *value) {
    uint8_t client = session->settings->client_charset;
    bool is_text = value->kind == VALUE_STRING && value->collation != COLLATION_BINARY;
    if (!is_text || client == CHARSET_BINARY) return *value;
    struct slice text = value_slice(value);
    if (charset_is_recoded(client)) {
        enum status status =
            charset_convert(CHARSET_BINARY, client, text, session->frame->arena, &text);
        CHECK(status == STATUS_OK);
    }
    return value_of_string(
        text, settings_collation_version(session, charset_find(client)->collation_default));
}

/* Returns the values that a client has sent, as statements take them. */
static const struct value *sent_values(struct session *session,
                                       const struct prepared_statement *prepared,
                                       const struct value *values) {
    const uint32_t count = prepared->ast->parameter_count;
    uint32_t first = 0;
    while (first < count && values[first].kind != VALUE_STRING) first++;
    if (first == count) return values;
    struct value *kept = arena_alloc(session->frame->arena, count * sizeof *kept);
    for (uint32_t i = 0; i < count; i++) kept[i] = text_as_kept(session, &values[i]);
    return kept;
}

void prepared_begin_execution(struct session *session, struct prepared_statement *prepared,
                              struct result_sink *sink) {
    session->counts.tallies[TALLY_stmt_execute]++;
    statement_begin(session, sink, prepared->text, COMMAND_EXECUTE);
    statement_record_describe(session, STATEMENT_EXECUTE, prepared->text);
    if (prepared->digest == NULL) {
        frame_push(session)->database = prepared->database; /* PREPARED-3 */
        prepared->digest = statement_record_digest_of(session, prepared->ast, prepared->parse_mode);
        frame_pop(session);
    }
    statement_record_identify(session, prepared->digest);
    result_cursor_close(&prepared->cursor);
}

bool prepared_look_ahead(struct session *session, const struct pipelined_command *command,
                         struct queued_read *read) {
    struct prepared_statement *prepared = command->prepared;
    if (prepared->ast->kind != AST_SELECT || prepared->query.key.size == 0) return false;
    if (!has_current_types(session, prepared)) return false;
    read->prepared = prepared;
    read->database = prepared->database;
    read->sent_values = sent_values(session, prepared, command->values);
    read->query = query_of(session, prepared, read->sent_values);
    return true;
}

void session_execute(struct session *session, struct prepared_statement *prepared,
                     const struct value *values, enum cursor_kind cursor,
                     struct result_sink *sink) {
    plan_cache_prefetch(session->server->plans, &prepared->memo);
    prepared_begin_execution(session, prepared, sink);
    const struct value *kept = sent_values(session, prepared, values);
    statement_record_set_parameters(session, kept, prepared->ast->parameter_count,
                                    prepared->parse_mode);
    bool may_have_cursor = cursor == CURSOR_READ && prepared->ast->kind == AST_SELECT;
    enum status status = statement_check_password(session, prepared->ast->kind);
    if (status == STATUS_OK) status = statement_check_zone(session, prepared->ast);
    if (status == STATUS_OK) status = statement_admit(session);
    if (status == STATUS_OK)
        status = may_have_cursor ? cursor_run(session, prepared, kept)
                                 : prepared_run(session, prepared, prepared->ast, kept);
    answer_send(session, status);
    statement_end(session);
}

void session_fetch(struct session *session, struct prepared_statement *prepared, uint32_t row_count,
                   struct result_sink *sink) {
    session->counts.tallies[TALLY_stmt_fetch]++;
    statement_begin(session, sink, prepared->text, COMMAND_EXECUTE);
    enum status status = STATUS_OK;
    struct result_cursor *cursor = &prepared->cursor;
    if (!result_cursor_is_open(cursor)) {
        status = diagnostics_error(session->frame->diagnostics, ER_STMT_HAS_NO_OPEN_CURSOR,
                                   (unsigned long)prepared->id);
    } else {
        session->frame->answer->has_rows = 1;
        charset_sink_expect(session, cursor->recorder.columns, cursor->recorder.column_count);
        for (uint32_t i = 0; i < row_count && status == STATUS_OK; i++) {
            const struct value *row;
            if (!result_cursor_has_row(cursor)) break;
            status = result_cursor_fetch(cursor, &row);
            if (status == STATUS_OK)
                status = answer_row(session, row, cursor->recorder.column_count);
        }
        bool is_over = !result_cursor_has_row(cursor);
        session->frame->answer->end_flags = is_over ? RESULT_LAST_ROW_SENT : RESULT_CURSOR_EXISTS;
    }
    answer_send(session, status);
    statement_end(session);
    if (!result_cursor_is_open(cursor) || result_cursor_has_row(cursor)) return;
    /* Clients keep their prepared statements, so an empty cursor replaces the rows and the file. */
    result_cursor_close(cursor);
    result_cursor_open(cursor, session);
}

void session_statement_reset(struct session *session, struct prepared_statement *prepared) {
    session->counts.tallies[TALLY_stmt_reset]++;
    result_cursor_close(&prepared->cursor);
}

void session_statement_close(struct session *session, uint32_t statement_id) {
    session->counts.tallies[TALLY_stmt_close]++;
    struct prepared_statement *prepared = map_remove(&session->prepared->by_id, statement_id);
    if (prepared != NULL) prepared_close(session, prepared);
}

/* ---- PREPARE, EXECUTE, DEALLOCATE ---- */

static struct slice name_key(struct arena *arena, struct slice name) {
    return charset_lower_name(name, arena);
}

static enum status prepare_text(struct session *session, const struct ast_prepare *prepare,
                                struct slice *text_out) {
    *text_out = prepare->text;
    if (!prepare->from_variable) return STATUS_OK;
    struct value value;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    enum status status = user_variable_get(session, prepare->text, &value);
    if (status != STATUS_OK) return status;
    *text_out = value_is_null(&value) ? SLICE_LITERAL("NULL") : value_text(&value, memory);
    if (value.kind != VALUE_STRING) {
        *text_out = arena_copy(session->frame->arena, *text_out);
        return STATUS_OK;
    }
    status = charset_convert(collation_charset(value.collation)->id, CHARSET_UTF8MB4, *text_out,
                             session->frame->arena, text_out);
    (void)status; /* The parser reports invalid text. */
    return STATUS_OK;
}

enum status prepare_run(struct session *session, const struct ast_statement *statement) {
    struct slice key = name_key(session->frame->arena, statement->prepare->name), text;
    struct prepared_statement *before = slice_map_remove(&session->prepared->by_name, key),
                              *prepared;
    if (before != NULL) prepared_close(session, before);
    enum status status = prepare_text(session, statement->prepare, &text);
    if (status != STATUS_OK) return status;
    status = prepared_new(session, text, &prepared);
    if (status != STATUS_OK) return status;
    struct prepared_describe describe = {0};
    status = statement_is_preparable_by_name(prepared->ast)
                 ? prepared_describe(session, prepared, &describe)
                 : diagnostics_error(session->frame->diagnostics, ER_UNSUPPORTED_PS);
    if (status != STATUS_OK) {
        prepared_close(session, prepared);
        return status;
    }
    prepared->name = arena_copy(&prepared->arena, key);
    void *old = slice_map_put(&session->prepared->by_name, prepared->name, prepared);
    CHECK(old == NULL);
    session->frame->answer->info = SLICE_LITERAL("Statement prepared");
    return STATUS_OK;
}

static enum status unknown_name(struct session *session, struct slice name, const char *who) {
    return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_STMT_HANDLER, (int)name.size,
                             (const char *)name.data, who);
}

enum status execute_run(struct session *session, const struct ast_statement *statement) {
    session->counts.tallies[TALLY_stmt_execute]++;
    const struct ast_prepare *execute = statement->prepare;
    struct arena *arena = session->frame->arena;
    struct prepared_statement *prepared =
        slice_map_find(&session->prepared->by_name, name_key(arena, execute->name));
    if (prepared == NULL) return unknown_name(session, execute->name, "EXECUTE");
    if (prepared->is_executing)
        return diagnostics_error(session->frame->diagnostics, ER_PS_NO_RECURSION);
    if (execute->variables.count != prepared->ast->parameter_count)
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_ARGUMENTS, "EXECUTE");
    struct value *values = arena_array(arena, struct value, execute->variables.count);
    for (uint32_t i = 0; i < execute->variables.count; i++) {
        struct value value;
        enum status status = user_variable_get(session, execute->variables.items[i], &value);
        if (status != STATUS_OK) return status;
        if (!arena_has_room(arena, value.size))
            return diagnostics_over_budget(session->frame->diagnostics);
        /* The value is copied, because the executed statement may change the variable. */
        values[i] = value_copy(&value, arena);
    }
    const struct ast_statement *ast = prepared->ast;
    if (ast->kind == AST_CALL) ast = call_with_variables(arena, ast, &execute->variables);
    return prepared_run(session, prepared, ast, values);
}

enum status deallocate_run(struct session *session, const struct ast_statement *statement) {
    struct slice name = statement->prepare->name;
    struct prepared_statement *prepared =
        slice_map_remove(&session->prepared->by_name, name_key(session->frame->arena, name));
    if (prepared == NULL) return unknown_name(session, name, "DEALLOCATE PREPARE");
    session->counts.tallies[TALLY_stmt_close]++;
    prepared_close(session, prepared);
    return STATUS_OK;
}
