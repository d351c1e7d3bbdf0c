/* explain.c: the statements EXPLAIN, EXPLAIN ANALYZE and EXPLAIN FOR CONNECTION.
 *
 * The FORMAT clause chooses the output, or else the variable explain_format does. EXPLAIN ANALYZE
 * supports only TREE. sql/explain/ prints the plans.
 *
 * The explained statement is looked up in the plan cache as if it were run, so EXPLAIN shows the
 * plan that an execution with the same values would use.
 */
#include "sql/explain/explain.h"
#include "sql/catalog/privilege.h"
#include "sql/parse/normalise.h"
#include "sql/query/answer.h"
#include "sql/session/plan_cache.h"
#include "sql/session/user_variable.h"
#include "sql/statement/statement.h"

static enum explain_format default_format(struct session *session) {
    struct value value = settings_read(session, AST_SCOPE_SESSION, VARIABLE_explain_format);
    struct slice name = value_slice(&value);
    if (slice_equal(name, SLICE_LITERAL("TREE"))) return EXPLAIN_TREE;
    return slice_equal(name, SLICE_LITERAL("JSON")) ? EXPLAIN_JSON : EXPLAIN_TRADITIONAL;
}

static enum explain_format format_of(struct session *session, const struct ast_explain *explain) {
    switch (explain->format) {
    case AST_EXPLAIN_DEFAULT: return default_format(session);
    case AST_EXPLAIN_TRADITIONAL: return EXPLAIN_TRADITIONAL;
    case AST_EXPLAIN_JSON: return EXPLAIN_JSON;
    case AST_EXPLAIN_TREE: return EXPLAIN_TREE;
    }
    UNREACHABLE();
}

static enum status analyze_check(struct session *session, const struct ast_explain *explain) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (explain->format == AST_EXPLAIN_TRADITIONAL)
        return diagnostics_unsupported(diagnostics, "EXPLAIN ANALYZE with TRADITIONAL format");
    if (explain->format == AST_EXPLAIN_JSON)
        return diagnostics_unsupported(diagnostics, "EXPLAIN ANALYZE with JSON format");
    if (explain->statement->kind != AST_SELECT)
        return diagnostics_unsupported(diagnostics,
                                       "EXPLAIN ANALYZE of a statement other than SELECT");
    return STATUS_OK;
}

/* ---- FOR CONNECTION ---- */

static bool may_see(struct session *session, const struct session *other) {
    return (privilege_global(session) & PRIVILEGE(PROCESS)) != 0 ||
           principal_is_account(session_principal(session), &other->identity->account);
}

/* Checks that the session may see another session's plan. Having the same account is not enough
 * while the other session runs a stored program with its definer's privileges, because the plan
 * shows the definer's tables. PROCESS is required then. */
static enum status check_plan(struct session *session, const struct session *other,
                              const struct bound_statement *bound) {
    enum status status = STATUS_OK;
    if (session_principal(other)->kind != PRINCIPAL_CLIENT)
        status = privilege_check_global(session, PRIVILEGE(PROCESS));
    return status == STATUS_OK ? privilege_check_explain(session, bound) : status;
}

/* Runs EXPLAIN FOR CONNECTION. It raises the use count of the other session's plan, so that the
 * plan stays valid even if that statement ends. */
static enum status explain_connection(struct session *session, const struct ast_explain *explain,
                                      enum explain_format format) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const struct session *other = map_find(&session->server->sessions_by_id, explain->connection);
    if (other == NULL)
        return diagnostics_error(diagnostics, ER_NO_SUCH_THREAD,
                                 (unsigned long)explain->connection);
    if (!may_see(session, other))
        return diagnostics_error(diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR, "PROCESS");
    struct plan_entry *entry = other->frame->entry;
    if (entry == NULL || entry->plan == NULL)
        return diagnostics_error(diagnostics, ER_EXPLAIN_NOT_SUPPORTED);
    enum status status = check_plan(session, other, entry->bound);
    if (status != STATUS_OK) return status;
    entry->use_count++;
    struct eval_context eval;
    struct exec_result result;
    query_context(session, session->frame->arena, &eval);
    struct exec_context context = {.plan = entry->plan,
                                   .waiter = session->waiter,
                                   .arena = session->frame->arena,
                                   .sink = session->frame->sink,
                                   .eval = &eval};
    status = explain_plan(&context, format, &result);
    session->frame->answer->has_rows = result.has_rows;
    plan_cache_release(session->server->plans, entry);
    return status;
}

/* ---- INTO, FOR SCHEMA ---- */

static enum status check_into(struct diagnostics *diagnostics, const struct ast_explain *explain) {
    if (explain->format == AST_EXPLAIN_DEFAULT)
        return diagnostics_error(diagnostics, ER_EXPLAIN_INTO_IMPLICIT_FORMAT_NOT_SUPPORTED);
    if (explain->format != AST_EXPLAIN_JSON)
        return diagnostics_error(diagnostics, ER_EXPLAIN_INTO_FORMAT_NOT_SUPPORTED,
                                 explain->format == AST_EXPLAIN_TREE ? "TREE" : "TRADITIONAL");
    if (explain->statement != NULL) return STATUS_OK;
    return diagnostics_error(diagnostics, ER_EXPLAIN_INTO_FOR_CONNECTION_NOT_SUPPORTED);
}

static enum status run_into(struct session *session, const struct query *query,
                            struct slice variable) {
    struct frame *frame = session->frame;
    struct result_sink *sink = frame->sink;
    struct recorder recorder;
    recorder_open(&recorder, frame->arena, 1);
    frame->sink = &recorder.sink;
    enum status status = query_run(session, query);
    frame->sink = sink;
    frame->answer->has_rows = 0;
    if (status != STATUS_OK) return status;
    CHECK(recorder.row_count == 1);
    return user_variable_set(session, variable, &recorder.rows[0][0]);
}

static enum status run_in_schema(struct session *session, const struct ast_explain *explain,
                                 const struct query *query) {
    struct frame *frame = session->frame;
    struct slice database = frame->database, named = explain->schema;
    if (named.size > 0) {
        enum status status = use_check(session, named);
        if (status != STATUS_OK) return status;
        frame->database = named;
    }
    enum status status = explain->into.size > 0 ? run_into(session, query, explain->into)
                                                : query_run(session, query);
    frame->database = database;
    return status;
}

/* Returns the explained statement with the plan cache key and the values that it has in a run. */
static struct query query_of(struct session *session, const struct ast_statement *explain) {
    const struct frame *frame = session->frame;
    const struct slice text = parse_explained_text(explain->source, session->settings->parse_mode);
    struct query query;
    if (!query_normalise(session, text, frame->arena, &query) ||
        query.parameter_count != frame->parameter_count)
        query = (struct query){.text = text,
                               .ast = explain->explain->statement,
                               .parse_mode = session->settings->parse_mode,
                               .parameter_count = frame->parameter_count};
    struct value *values =
        arena_array(frame->arena, struct value, query.literal_count + query.parameter_count);
    for (uint32_t i = 0; i < query.literal_count; i++) values[i] = query.parameters[i];
    for (uint32_t i = 0; i < query.parameter_count; i++)
        values[query.literal_count + i] = frame->parameters[i];
    query.parameters = values;
    query.parameter_types = frame->parameter_types;
    return query;
}

enum status explain_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_explain *explain = statement->explain;
    enum status status =
        explain->into.size > 0 ? check_into(session->frame->diagnostics, explain) : STATUS_OK;
    if (status != STATUS_OK) return status;
    if (explain->is_analyze && explain->statement == NULL)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "EXPLAIN ANALYZE FOR CONNECTION");
    if (explain->statement == NULL)
        return explain_connection(session, explain, format_of(session, explain));
    struct query query = query_of(session, statement);
    query.explain = format_of(session, explain);
    query.is_explained = !explain->is_analyze;
    query.is_analyzed = explain->is_analyze;
    if (explain->is_analyze) status = analyze_check(session, explain);
    return status == STATUS_OK ? run_in_schema(session, explain, &query) : status;
}
