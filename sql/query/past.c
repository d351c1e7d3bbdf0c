/* past.c: finds the restore point of a moment, and resolves a statement's names in it (H3).
 *
 *   (QUERY-PAST-1) A plan that reads the past is never cached, so its privileges are checked while
 *       it is bound. In a transaction AS OF TIMESTAMP, no statement uses the plan cache.
 *   (QUERY-PAST-2) Neither a view nor a stored program lends its definer's rights to a moment that
 *       the client has chosen. A reader could otherwise see what was deleted to hide it.
 *       A view of the past runs as its invoker, so that DROP VIEW ends the access that it gave.
 *   (QUERY-PAST-3) A new tenant may get the name of a dropped database. A table or a view of the
 *       old one is therefore readable only with global privileges, or those held at that time.
 */
#include "sql/query/past.h"

#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/past/dropped.h"
#include "cluster/table.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/privilege.h"
#include "sql/query/private.h"
#include "sql/query/transaction.h"

/* A client may take a moment from another SQL daemon, whose clock is ahead. */
#define FUTURE_US_MAX 1000000

/* ---- moments ---- */

const char *past_time_text(struct session *session, uint64_t time_us) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    const struct value instant = value_of_temporal(VALUE_TIMESTAMP, (int64_t)time_us, 6);
    const struct value time = timezone_to_local(session->settings->zone, &instant);
    return arena_text(session->frame->arena, value_text(&time, memory));
}

/* Returns the tree of UNIX_TIMESTAMP(moment), which applies the session's time zone. */
static const struct ast_expr *seconds_call(const struct ast_expr *moment, struct arena *arena) {
    struct ast_expr *call = arena_new(arena, struct ast_expr);
    struct ast_expr **args = arena_new(arena, struct ast_expr *);
    *args = (struct ast_expr *)(uintptr_t)moment;
    *call = (struct ast_expr){.kind = AST_EXPR_CALL,
                              .depth = (uint16_t)(moment->depth + 1),
                              .source = moment->source,
                              .args = args,
                              .arg_count = 1};
    call->call.name = SLICE_LITERAL("UNIX_TIMESTAMP");
    return call;
}

static enum status time_of_seconds(struct session *session, const struct value *seconds,
                                   uint64_t *time_us_out) {
    double number = 0;
    if (value_is_null(seconds) || value_to_double(seconds, &number) != STATUS_OK || number < 1)
        return diagnostics_error_text(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                      "The moment is not a valid time, such as '%s'",
                                      past_time_text(session, session->server->wall_us));
    *time_us_out = (uint64_t)(number * 1e6 + 0.5);
    if (*time_us_out <= session->server->wall_us + FUTURE_US_MAX) return STATUS_OK;
    return diagnostics_error_text(
        session->frame->diagnostics, ER_WRONG_ARGUMENTS,
        "The moment '%s' is in the future. In this session's time zone it is '%s' now",
        past_time_text(session, *time_us_out), past_time_text(session, session->server->wall_us));
}

static enum status moment_eval(struct session *session, const struct ast_expr *moment,
                               uint64_t *time_us_out) {
    struct value seconds;
    const enum status status =
        query_eval(session, seconds_call(moment, session->frame->arena), &seconds);
    return status == STATUS_OK ? time_of_seconds(session, &seconds, time_us_out) : status;
}

/* ---- points ---- */

enum status past_refuse(struct session *session, enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (status == STATUS_SNAPSHOT_ENDED)
        return diagnostics_error_text(
            diagnostics, ER_TABLE_DEF_CHANGED,
            "The history no longer has these rows at that moment. It was purged or has given up "
            "space, or the rows have been moved or repaired since");
    if (status != STATUS_NOT_FOUND) return diagnostics_status(diagnostics, status);
    const char *reason = cluster_format_level(session_cluster(session)) < FORMAT_LEVEL_0_12
                             ? "its upgrade is not finished"
                         : settings_global(session->server, VARIABLE_tessera_history_seconds).u == 0
                             ? "tessera_history_seconds is 0"
                             : "it has just begun or been purged, or a disk is full";
    return diagnostics_error_text(diagnostics, ER_WRONG_ARGUMENTS,
                                  "The cluster has no history, because %s", reason);
}

enum status past_open_point(struct session *session, const struct past_point *point,
                            const struct past **past_out) {
    for (uint32_t i = 0; i < session->past_count; i++) {
        const struct past_point *open = past_point_of(*past_out = session->pasts[i]);
        if (open->timestamp == point->timestamp && open->time_us == point->time_us)
            return STATUS_OK;
    }
    if (session->past_count == ARRAY_COUNT(session->pasts))
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "more than 8 moments in one statement");
    const enum status status = past_open(session_cluster(session), session->waiter, point,
                                         &session->pasts[session->past_count]);
    if (status != STATUS_OK) return past_refuse(session, status);
    *past_out = session->pasts[session->past_count++];
    return STATUS_OK;
}

void past_close_later(struct session *session, uint32_t kept_count) {
    while (session->past_count > kept_count) past_close(session->pasts[--session->past_count]);
}

/* The open point gets the time that was asked for, because rows expire between two points. */
static enum status open_time(struct session *session, uint64_t time_us,
                             const struct past **past_out) {
    for (uint32_t i = 0; i < session->past_count; i++)
        if (past_point_of(*past_out = session->pasts[i])->time_us == time_us) return STATUS_OK;
    struct past_point point = {0};
    const enum status status = past_find(session_cluster(session), session->waiter, time_us,
                                         session->frame->arena, &point);
    if (status == STATUS_OUT_OF_RANGE)
        return diagnostics_error_text(
            session->frame->diagnostics, ER_WRONG_ARGUMENTS,
            "The history does not reach back to '%s'. Its oldest moment is '%s'",
            past_time_text(session, time_us), past_time_text(session, point.time_us));
    if (status != STATUS_OK) return past_refuse(session, status);
    diagnostics_note_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                          arena_printf(session->frame->arena, "Reading the restore point of '%s'",
                                       past_time_text(session, point.time_us)));
    point.time_us = time_us;
    return past_open_point(session, &point, past_out);
}

enum status past_open_moment(struct session *session, const struct ast_expr *moment,
                             const struct past **past_out) {
    uint64_t time_us = 0;
    const enum status status = moment_eval(session, moment, &time_us);
    return status == STATUS_OK ? open_time(session, time_us, past_out) : status;
}

/* ---- names ---- */

static bool suffices(uint64_t held) { return (held & PAST_PRIVILEGES) == PAST_PRIVILEGES; }

/* QUERY-PAST-3. Returns NOT_FOUND if the name was another tenant's at that time. */
static enum status tenant_check(struct session *session, const struct past *past,
                                struct slice database, struct slice name) {
    if (suffices(privilege_global(session)) ||
        suffices(privilege_table_in(session, past_schema(past), database, name)))
        return STATUS_OK;
    return past_check_database(session_cluster(session), session->waiter,
                               schema_version(past_schema(past)), database, session->frame->arena);
}

enum status past_authorize(struct session *session, const struct past *past,
                           const struct table_definition *table) {
    enum status status =
        privilege_check_table(session, PAST_PRIVILEGES, table->database, table->name);
    const struct table *now = schema_table_by_id(session->schema, table->id);
    if (status != STATUS_OK) return status;
    if (now != NULL &&
        !suffices(privilege_table(session, now->definition->database, now->definition->name)))
        status = STATUS_NOT_FOUND;
    if (now == NULL && past != NULL)
        status = tenant_check(session, past, table->database, table->name);
    if (status == STATUS_NOT_FOUND)
        return privilege_refuse_table(session, "SELECT, DROP", table->name);
    return status == STATUS_OK ? status : past_refuse(session, status);
}

struct past_catalog {
    struct catalog catalog;
    const struct past *past; /* NULL for the present. */
    bool is_of_transaction;
    struct past_catalog *first; /* The catalog with which the statement's binding began. */
    struct arena *plan_arena;
};

static struct past_catalog *past_catalog_of(const struct bind_catalog *base) {
    return CONTAINER_OF((struct bind_catalog *)(uintptr_t)base, struct past_catalog, catalog.base);
}

static enum status find_table(const struct bind_catalog *base, struct slice database,
                              struct slice name, const struct table **base_out,
                              const struct virtual_table **virtual_out) {
    const struct past_catalog *self = past_catalog_of(base);
    struct session *session = self->catalog.session;
    *base_out = NULL;
    *virtual_out = built_in_table(session, database, name);
    if (*virtual_out != NULL)
        return self->is_of_transaction
                   ? STATUS_OK
                   : diagnostics_unsupported(session->frame->diagnostics,
                                             "AS OF TIMESTAMP for a system table");
    const struct table *table = schema_table(past_schema(self->past), database, name);
    struct principal *principal = session->frame->principal;
    if (self->is_of_transaction) session->frame->principal = &session->client; /* QUERY-PAST-2 */
    const enum status status =
        table != NULL ? past_authorize(session, self->past, table->definition)
                      : privilege_check_table(session, PAST_PRIVILEGES, database, name);
    session->frame->principal = principal;
    if (status != STATUS_OK) return status;
    if (table == NULL)
        return diagnostics_error_text(
            session->frame->diagnostics, ER_NO_SUCH_TABLE, "Table '%s.%s' did not exist at '%s'",
            arena_text(session->frame->arena, database), arena_text(session->frame->arena, name),
            past_time_text(session, past_point_of(self->past)->time_us));
    *base_out = past_table(self->past, table, self->plan_arena);
    return STATUS_OK;
}

/* A view that the account may not read in the past is not found, and find_table then refuses. */
static enum status find_view(const struct bind_catalog *base, struct slice database,
                             struct slice name, struct bind_view *view_out) {
    const struct past_catalog *self = past_catalog_of(base);
    struct session *session = self->catalog.session;
    struct buffer key = buffer_of(session->frame->arena);
    struct slice bytes, present;
    struct view view;
    if (built_in_is_database(database)) {
        if (!built_in_or_stored_view(session, database, name, &view)) return STATUS_NOT_FOUND;
        *view_out = view_as_found(session, &view);
        return STATUS_OK;
    }
    buffer_append(&key, VIEW_PREFIX);
    buffer_append(&key, name);
    if (session->frame->stored_code != STORED_CODE_ALL ||
        !suffices(privilege_table(session, database, name)) ||
        !schema_object(past_schema(self->past), database, buffer_slice(&key), &bytes) ||
        !view_decode(bytes, session->frame->arena, &view))
        return STATUS_NOT_FOUND;
    if (!(schema_object(session->schema, database, buffer_slice(&key), &present) &&
          slice_equal(present, bytes)) &&
        tenant_check(session, self->past, database, name) != STATUS_OK)
        return STATUS_NOT_FOUND;
    view.is_invoker = 1; /* QUERY-PAST-2 */
    *view_out = view_as_found(session, &view);
    return STATUS_OK;
}

static void catalog_go_back(struct past_catalog *self, const struct past *past) {
    self->past = past;
    self->catalog.base.find_table = find_table;
    self->catalog.base.find_view = find_view;
}

static bool has_parameter(const struct expr *expr) {
    bool has = expr->kind == EXPR_PARAMETER;
    for (uint32_t i = 0; i < expr->arg_count && !has; i++) has = has_parameter(expr->args[i]);
    return has;
}

static enum status find_past(const struct bind_input *input, const struct ast_expr *moment,
                             const struct bind_catalog **catalog_out) {
    struct past_catalog *outer = past_catalog_of(input->catalog);
    struct session *session = outer->catalog.session;
    struct arena *arena = session->frame->arena;
    struct expr *expr;
    uint32_t rand_state_count;
    outer->first->catalog.depends_on_variables = 1; /* QUERY-PAST-1 */
    *catalog_out = input->catalog;
    if (query_is_needed(moment))
        return diagnostics_unsupported(input->diagnostics,
                                       "a subquery or a stored function in AS OF TIMESTAMP");
    enum status status =
        bind_expression(input, seconds_call(moment, arena), &expr, &rand_state_count);
    /* PREPARE does not know the moment yet, and describes the statement by the present. */
    if (status != STATUS_OK || (input->parameters == NULL && has_parameter(expr))) return status;
    struct eval_context context;
    struct value seconds;
    uint64_t time_us = 0;
    const struct past *past;
    query_context(session, arena, &context);
    context.rand_states = query_rand_states(arena, rand_state_count);
    context.parameters = input->parameters;
    context.parameter_count = input->literal_count + input->parameter_count;
    status = expr_eval_named(expr, &context, &seconds);
    if (status == STATUS_OK) status = time_of_seconds(session, &seconds, &time_us);
    if (status == STATUS_OK) status = open_time(session, time_us, &past);
    if (status != STATUS_OK) return status;
    struct past_catalog *inner = arena_new(arena, struct past_catalog);
    *inner = *outer;
    inner->is_of_transaction = false;
    catalog_go_back(inner, past);
    *catalog_out = &inner->catalog.base;
    return STATUS_OK;
}

struct catalog *past_catalog_open(struct session *session, struct arena *plan_arena) {
    struct past_catalog *self = arena_new(session->frame->arena, struct past_catalog);
    catalog_open(&self->catalog, session);
    if (principal_is_system(session_principal(session))) return &self->catalog;
    self->first = self;
    self->plan_arena = plan_arena;
    self->catalog.base.find_past = find_past;
    self->is_of_transaction = session->transaction->past != NULL;
    self->catalog.depends_on_variables = self->is_of_transaction; /* QUERY-PAST-1 */
    if (self->is_of_transaction) catalog_go_back(self, session->transaction->past);
    return &self->catalog;
}

enum status past_check_reads_only(struct session *session, const struct bound_statement *bound) {
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if (access->base == NULL || access->base->past == NULL ||
            (access->privileges & (NEED_INSERT | NEED_UPDATE | NEED_DELETE)) == 0)
            continue;
        if (session->transaction->past != NULL)
            return diagnostics_error(session->frame->diagnostics,
                                     ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
        return diagnostics_error_text(session->frame->diagnostics, ER_NON_UPDATABLE_TABLE,
                                      "The past of table '%s' can be neither changed nor locked",
                                      arena_text(session->frame->arena, access->table));
    }
    return STATUS_OK;
}

/* ---- administration ---- */

static enum status erase_before(struct session *session, uint64_t time_us) {
    struct cluster *cluster = session_cluster(session);
    struct past_reply reply;
    enum status status = past_call(cluster, session->waiter,
                                   (struct past_request){.op = PAST_ERASE, .time_us = time_us},
                                   session->frame->arena, &reply);
    /* A query is answered only after the removal has been committed. */
    if (status == STATUS_OK)
        status = past_call(cluster, session->waiter, (struct past_request){.op = PAST_LIST},
                           session->frame->arena, &reply);
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? STATUS_OK
                                                             : past_refuse(session, status);
}

enum status past_purge_run(struct session *session, const struct ast_statement *statement) {
    uint64_t time_us = UINT64_MAX;
    const struct ast_expr *before = statement->purge->before;
    const enum status status = before == NULL ? STATUS_OK : moment_eval(session, before, &time_us);
    return status == STATUS_OK ? erase_before(session, time_us) : status;
}

enum status past_set_window(struct session *session, const struct value *given) {
    struct dictionary_list list = {.session = session};
    struct value value;
    if (session->transaction->is_running)
        return diagnostics_error(session->frame->diagnostics,
                                 ER_VARIABLE_NOT_SETTABLE_IN_SF_OR_TRIGGER,
                                 "tessera_history_seconds");
    if (given->kind == VALUE_INT && given->i < 0) /* The usual rounding to 0 would erase all. */
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
                                 "tessera_history_seconds",
                                 arena_printf(session->frame->arena, "%lld", (long long)given->i));
    enum status status =
        settings_check_global(session, VARIABLE_tessera_history_seconds, given, &value);
    if (status != STATUS_OK) return status;
    persisted_add(&list, VARIABLE_tessera_history_seconds, &value, PERSISTED_FROM_NOW);
    status = persisted_commit(&list);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    return value.u == 0 ? erase_before(session, UINT64_MAX) : STATUS_OK;
}
