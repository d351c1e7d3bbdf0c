/* value.c: evaluates expressions outside a query, as in SET and in the steps of stored programs.
 *
 * An expression that contains a subquery or calls a stored function runs as a query of one value.
 * Other expressions are bound and evaluated directly. In both cases query_context supplies the
 * session's state.
 */
#include "sql/query/private.h"

#include "base/version.h"
#include "cluster/cluster.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/monitor/threads.h"
#include "sql/catalog/role.h"
#include "sql/function/function.h"
#include "sql/parse/ast_make.h"
#include "sql/query/read_group.h"
#include "sql/session/named_lock.h"
#include "sql/session/user_variable.h"

/* Returns the value of CURRENT_USER(). In a stored program that is the definer, unless the program
 * has SQL SECURITY INVOKER. */
static struct slice current_user(const struct session *session, struct arena *arena) {
    const struct account_name *account = &session_principal(session)->account;
    if (session_principal(session)->kind == PRINCIPAL_CLIENT)
        return session->identity->current_user;
    struct buffer name = buffer_of(arena);
    buffer_append(&name, account->user);
    buffer_append_byte(&name, '@');
    buffer_append(&name, account->host);
    return buffer_slice(&name);
}

static struct value find_attribute(void *session, struct slice name, struct arena *arena) {
    struct pipeline *pipeline = ((struct session *)session)->read_group->pipeline;
    return pipeline == NULL ? value_null() : pipeline->find_attribute(pipeline, name, arena);
}

static const struct session_facts *facts_of(struct session *session, struct arena *arena) {
    const struct recall *recall = session->frame->recall;
    struct session_facts *facts = arena_new(arena, struct session_facts);
    *facts = (struct session_facts){
        .user = session->identity->user_at_host,
        .current_user = current_user(session, arena),
        .role = role_current(session),
        .database = session->frame->selected,
        .version = SLICE_LITERAL(SQL_VERSION),
        .query_attribute = find_attribute,
        .connection_id =
            session_follows_binlog(session)
                ? settings_read(session, AST_SCOPE_SESSION, VARIABLE_pseudo_thread_id).u
                : session->id,
        .last_insert_id = recall->last_insert_id,
        .found_rows = recall->found_rows,
        .row_count = recall->row_count,
        .parse_mode = session->settings->parse_mode,
    };
    return facts;
}

static enum status find_zone(void *session, struct slice name, struct arena *arena,
                             const struct time_zone **out) {
    return settings_zone(((const struct session *)session)->server, name, arena, out);
}

static enum status call_waiting(void *session, const struct waiting_call *call, struct value *out) {
    if (call->function->id == BUILTIN_WAIT_FOR_EXECUTED_GTID_SET)
        return binlog_wait_for_gtids(session, call, out);
    if (call->function->id == BUILTIN_SOURCE_POS_WAIT)
        return ((struct session *)session)->server->wait_for_position(session, call, out);
    if (call->function->id == BUILTIN_PS_THREAD_ID)
        return threads_find(session, call->args[0].u, out);
    const bool takes_lock = call->function->id == BUILTIN_GET_LOCK;
    const enum status status =
        takes_lock ? tool_lock_authorize(session, &call->args[0]) : STATUS_OK;
    return status == STATUS_OK ? named_lock_call(session, call, out) : status;
}

void query_context(struct session *session, struct arena *arena, struct eval_context *context) {
    const struct settings *settings = session->settings;
    *context = (struct eval_context){
        .arena = arena,
        .mode = settings->eval_mode,
        .temporal_flags = settings->temporal_flags,
        .connection_collation = settings->connection_collation,
        .division_scale_increment = settings->division_scale,
        /* A SET_VAR hint may have set the time since the command began. */
        .now_epoch_us =
            settings->fixed_now_us != 0 ? settings->fixed_now_us : session->command->now_us,
        .sysdate_epoch_us = session->command->now_us,
        .clock_us = &session->server->wall_us,
        .week_format = settings->week_format,
        .cipher_mode = settings->cipher_mode,
        .cipher_key_bytes = settings->cipher_key_bytes,
        .zone = settings->zone,
        .locale = settings->locale,
        .random = &session->random,
        .rand_seeds = session->frame->recall->rand_seeds,
        .uuid_short_last = &session->server->uuid_short_last,
        .diagnostics = session->frame->diagnostics,
        .group_concat_bytes_max = settings->group_concat_bytes_max,
        .packet_bytes_max = settings->packet_bytes_max,
        .facts = facts_of(session, arena),
        .session = session,
        .waiter = session->waiter,
        .get_variable = user_variable_get,
        .set_variable = user_variable_set,
        .wait_call = call_waiting,
        .call_routine = session->server->call_routine,
        .find_zone = find_zone,
        .spatial_engine = session->server->options.spatial_engine,
    };
}

uint64_t *query_rand_states(struct arena *arena, uint32_t count) {
    return arena_alloc_zeroed(arena, (2 * (size_t)count + 1) * sizeof(uint64_t));
}

static bool may_call_stored(const struct ast_expr *call) {
    const struct function *function = function_find(call->call.name);
    return call->call.schema.size > 0 || function == NULL || function_is_of_vectors(function);
}

bool query_is_needed(const struct ast_expr *expr) {
    bool is_query = expr->kind == AST_EXPR_SUBQUERY || expr->kind == AST_EXPR_EXISTS ||
                    expr->kind == AST_EXPR_IN_QUERY || expr->kind == AST_EXPR_QUANTIFIED;
    bool is_stored = expr->kind == AST_EXPR_CALL && may_call_stored(expr);
    for (uint32_t i = 0; i < expr->arg_count && !is_query && !is_stored; i++)
        is_query = query_is_needed(expr->args[i]);
    return is_query || is_stored;
}

enum strictness { ALWAYS_WARN, FOLLOW_SQL_MODE };

/* Evaluates the expression by running SELECT <expression> and recording its single value. */
static enum status eval_query(struct session *session, const struct ast_expr *ast,
                              enum strictness strictness, struct value *value_out) {
    struct arena *arena = session->frame->arena;
    struct ast_expr *items[] = {(struct ast_expr *)ast};
    const struct ast_exprs list = {.items = items, .count = 1, .capacity = 1};
    struct recorder recorder;
    struct answer answer = {0};
    recorder_open(&recorder, arena, 1);
    struct frame *frame = frame_push(session);
    frame->sink = &recorder.sink;
    frame->answer = &answer;
    struct query query =
        query_of_tree(session, ast_make_query(arena, ast_make_select(arena, &list, NULL, NULL)));
    query.is_expression = 1;
    query.is_strict = strictness == FOLLOW_SQL_MODE;
    struct variable_before *before = set_var_begin(session, ast->source);
    enum status status = query_run(session, &query);
    set_var_end(session, before);
    frame_pop(session);
    if (status != STATUS_OK) return status;
    *value_out = value_null();
    if (recorder.row_count == 1)
        *value_out = value_named(&recorder.rows[0][0], &recorder.columns[0].type, arena);
    return STATUS_OK;
}

/* ---- expressions without a plan ---- */

#define FORMS_MAX 8
/* A form is bound without yielding, so it must be small. The second limit is for a program. */
#define FORM_BYTES_MAX  (64 * KIB)
#define FORMS_BYTES_MAX (4 * MIB)

/* A bound expression, and all that its binding has depended on, as in QUERY-ENTRY-1. */
struct expr_form {
    struct expr_form *next;
    struct expr *expr;
    uint32_t rand_state_count;
    uint64_t sql_mode, settings;
    uint32_t *kinds; /* The result of kind_of for each parameter. */
};

static uint32_t kind_of(const struct value *value) {
    return value->kind == VALUE_STRING ? (uint32_t)value->collation << 8 | VALUE_STRING
                                       : value->kind;
}

static uint64_t settings_of(const struct session *session) {
    return (uint64_t)cluster_format_level(session_cluster(session)) << 32 |
           (uint64_t)session->settings->connection_collation << 8 |
           session->settings->division_scale;
}

static const struct expr_form *form_find(const struct session *session,
                                         const struct expr_memo *memo) {
    const struct frame *frame = session->frame;
    const uint64_t settings = settings_of(session);
    for (const struct expr_form *form = memo->forms; form != NULL; form = form->next) {
        uint32_t at = 0;
        while (at < frame->parameter_count && form->kinds[at] == kind_of(&frame->parameters[at]))
            at++;
        if (at == frame->parameter_count && form->settings == settings &&
            form->sql_mode == session->settings->sql_mode)
            return form;
    }
    return NULL;
}

/* Binds the expression once more, in the memory that all sessions share. */
static void form_keep(struct session *session, struct bind_input input, const struct ast_expr *ast,
                      struct expr_memo *memo) {
    struct expr_form *form = arena_new(memo->arena, struct expr_form);
    input.arena = memo->arena;
    input.waiter = NULL;
    memo->count++;
    if (bind_expression(&input, ast, &form->expr, &form->rand_state_count) != STATUS_OK) return;
    form->sql_mode = session->settings->sql_mode;
    form->settings = settings_of(session);
    form->kinds = arena_array(memo->arena, uint32_t, input.parameter_count + 1);
    for (uint32_t i = 0; i < input.parameter_count; i++)
        form->kinds[i] = kind_of(&input.parameters[i]);
    form->next = memo->forms;
    memo->forms = form;
}

/* Binds the expression in the frame's arena. `memo` may be NULL. It keeps no form that depends on
 * a variable or has raised a warning, as in QUERY-ENTRY-2. */
static enum status form_bind(struct session *session, const struct ast_expr *ast,
                             struct expr_memo *memo, struct expr_form *out) {
    struct arena *arena = session->frame->arena;
    const size_t used_bytes = arena->used_bytes;
    const uint32_t warning_count = session->frame->diagnostics->warning_count;
    struct catalog catalog;
    const struct query none = {.parameters = session->frame->parameters,
                               .parameter_count = session->frame->parameter_count,
                               .parameter_types = session->frame->parameter_types};
    catalog_open(&catalog, session);
    struct bind_input input = query_bind_input(&none, arena, &catalog);
    const enum status status = bind_expression(&input, ast, &out->expr, &out->rand_state_count);
    if (status == STATUS_OK && memo != NULL && memo->count < FORMS_MAX &&
        memo->arena->used_bytes < FORMS_BYTES_MAX &&
        arena->used_bytes <= used_bytes + FORM_BYTES_MAX && !catalog.depends_on_variables &&
        session->frame->diagnostics->warning_count == warning_count)
        form_keep(session, input, ast, memo);
    return status;
}

static enum status eval_form(struct session *session, const struct expr_form *form,
                             enum strictness strictness, struct value *value_out) {
    struct arena *arena = session->frame->arena;
    struct eval_context context;
    query_context(session, arena, &context);
    if (strictness == ALWAYS_WARN) context.mode &= ~(uint32_t)EVAL_STRICT;
    context.rand_states = query_rand_states(arena, form->rand_state_count);
    context.parameters = session->frame->parameters;
    context.parameter_count = session->frame->parameter_count;
    const enum status status = expr_eval_named(form->expr, &context, value_out);
    if (context.has_last_insert_id_set)
        session->frame->recall->last_insert_id = context.last_insert_id_set;
    if (status != STATUS_OK || !arena_over_budget(arena)) return status;
    return diagnostics_over_budget(session->frame->diagnostics);
}

static enum status eval(struct session *session, const struct ast_expr *ast, struct expr_memo *memo,
                        enum strictness strictness, struct value *value_out) {
    const struct diagnostics *diagnostics = session->frame->diagnostics;
    const uint32_t error_count = diagnostics->error_count;
    const struct expr_form *form = memo != NULL ? form_find(session, memo) : NULL;
    struct expr_form bound = {0};
    enum status status;
    if (form != NULL)
        status = eval_form(session, form, strictness, value_out);
    else if (query_is_needed(ast))
        status = eval_query(session, ast, strictness, value_out);
    else if ((status = form_bind(session, ast, memo, &bound)) == STATUS_OK)
        status = eval_form(session, &bound, strictness, value_out);
    const bool has_failed = strictness == FOLLOW_SQL_MODE && diagnostics->error_count > error_count;
    return status == STATUS_OK && has_failed ? STATUS_INVALID : status;
}

enum status query_eval(struct session *session, const struct ast_expr *ast,
                       struct value *value_out) {
    return eval(session, ast, NULL, ALWAYS_WARN, value_out);
}

enum status query_eval_again(struct session *session, const struct ast_expr *ast,
                             const struct query *query, struct value *value_out) {
    return eval(session, ast, query->expr_memo, query->is_strict ? FOLLOW_SQL_MODE : ALWAYS_WARN,
                value_out);
}

enum status query_eval_strict(struct session *session, const struct ast_expr *ast,
                              struct value *value_out) {
    return eval(session, ast, NULL, FOLLOW_SQL_MODE, value_out);
}
