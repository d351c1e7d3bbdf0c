/* entry.c: finds the plan of a statement in the plan cache, or parses, binds and plans it.
 *
 *   text --normalise--> key + literals --> kept plan ------------------------+--> entry
 *                                    \--> parse, bind, plan --> keep it -->--+
 *
 * Normalising replaces the literals of the SQL text by placeholders, so that statements which
 * differ only in their literals share one plan. The result is an entry (struct plan_entry), which
 * holds the syntax tree, the bound statement and the plan.
 *
 *   (QUERY-ENTRY-1) The cache key contains everything that a plan depends on: the normalised text,
 *       the default database, the SQL mode, the collation and character set,
 *       div_precision_increment, the disabled planner rules, the kinds of the parameter values, and
 *       the types that are given to parameters. The cache compares the dictionary version
 *       separately. If the values select ranges of a different size than the plan assumed, the size
 *       classes of those ranges are appended to the key (sql/plan/range.c).
 *   (QUERY-ENTRY-2) A plan is not cached if it depends on the value of a variable (SELECT @@x), or
 *       if binding raised a warning. A cached plan is dropped when the sizes of its tables have
 *       changed too much.
 *   (QUERY-ENTRY-3) Privileges are checked on each name before its lookup, and on the columns and
 *       the contents of views before planning. They are checked again at each execution, because
 *       accounts share plans.
 *   (QUERY-ENTRY-4) If the choice of a plan has asked for index dives that are not cached, the
 *       statement waits for all of them together, and then chooses once more.
 */
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/statistics.h"
#include "sql/query/private.h"

#include "sql/bind/authorize.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/definer.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/catalog/system_table.h"
#include "sql/common/redact.h"
#include "sql/expr/coerce.h"
#include "sql/function/function.h"
#include "sql/parse/normalise.h"
#include "sql/plan/verify.h"
#include "sql/query/past.h"
#include "sql/query/read_group.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/session/digest_table.h"

#define NORMALISED_TEXT_MAX     (16 * KIB)
#define NORMALISED_COUNT_MAX    2048
#define LITERALS_FEW            32
#define PLANS_TRIED_MAX         8
#define SIZES_US                1000000
#define EXCEPTION_KEY_BYTES_MAX (8 * KIB)

/* ---- normalising ---- */

/* Replaces the literals of the SQL text by placeholders. It first uses the caller's small array for
 * the literals, which suffices for most statements. If that array fills up, it tries again with the
 * largest array that the text could need. */
static bool text_normalise(struct slice text, uint32_t mode, struct arena *arena,
                           struct normalised *normalised) {
    if (parse_normalise(text, mode, normalised)) return true;
    if (normalised->literal_count < normalised->literal_capacity) return false;
    normalised->literal_capacity = (uint32_t)MIN(text.size / 2 + 1, (size_t)NORMALISED_COUNT_MAX);
    normalised->literals =
        arena_alloc(arena, normalised->literal_capacity * sizeof(struct literal));
    return parse_normalise(text, mode, normalised);
}

bool query_normalise(struct session *session, struct slice text, struct arena *arena,
                     struct query *query_out) {
    if (text.size > NORMALISED_TEXT_MAX) return false;
    struct literal few[LITERALS_FEW];
    struct normalised normalised = {.key = arena_alloc(arena, text.size + 16),
                                    .key_capacity = text.size + 16,
                                    .literals = few,
                                    .literal_capacity = LITERALS_FEW};
    uint32_t mode = session->settings->parse_mode;
    if (!text_normalise(text, mode, arena, &normalised)) return false;
    struct value *values = arena_array(arena, struct value, normalised.literal_count);
    for (uint32_t i = 0; i < normalised.literal_count; i++) {
        const struct literal *literal = &normalised.literals[i];
        enum ast_literal_kind kind = (enum ast_literal_kind)literal->kind;
        bool is_quoted = kind == AST_LITERAL_STRING || kind == AST_LITERAL_NATIONAL ||
                         kind == AST_LITERAL_HEX || kind == AST_LITERAL_BIT;
        struct slice bytes = is_quoted ? literal_bytes(arena, literal, mode) : literal->text;
        values[i] = bind_literal_value(kind, literal->integer, bytes,
                                       session->settings->connection_collation, arena);
    }
    *query_out = (struct query){.text = text,
                                .key = slice_of(normalised.key, normalised.key_size),
                                .parse_mode = mode,
                                .parameters = values,
                                .parameter_count = normalised.parameter_count,
                                .literal_count = normalised.literal_count};
    return true;
}

#define TYPE_KEY_BYTES 12
static size_t types_size(const struct query *query) {
    size_t size = 0;
    for (uint32_t i = 0; i < query->parameter_count && query->parameter_types != NULL; i++) {
        const struct column_type *type = &query->parameter_types[i];
        size += TYPE_KEY_BYTES;
        for (uint32_t m = 0; m < type->member_count; m++)
            size += sizeof(uint32_t) + type->members[m].size;
    }
    return size;
}

static void put_types(struct writer *writer, const struct query *query) {
    for (uint32_t i = 0; i < query->parameter_count && query->parameter_types != NULL; i++) {
        const struct column_type *type = &query->parameter_types[i];
        writer_u8(writer, type->kind);
        writer_u8(writer, type->flags);
        writer_u8(writer, type->precision);
        writer_u8(writer, type->scale);
        writer_u16(writer, type->collation);
        writer_u32(writer, type->length);
        writer_u16(writer, type->member_count);
        for (uint32_t m = 0; m < type->member_count; m++) {
            writer_u32(writer, (uint32_t)type->members[m].size);
            writer_bytes(writer, type->members[m]);
        }
    }
}

/* Whether a plan cache key is shared by all sessions or private to one. A plan that uses temporary
 * tables gets a key with the session's id (TEMPORARY-2). */
enum key_owner { KEY_OF_ALL, KEY_OF_SESSION };

/* Returns the planner rules that are disabled for this session. If its time zone has no fixed
 * offset, that includes looking up a TIMESTAMP column by another column's local time, which could
 * stand for two moments (ACCESS-INTERVAL-5). */
static uint64_t rules_off_of(const struct session *session) {
    const struct settings *settings = session->settings;
    bool is_fixed = settings->zone == NULL || time_zone_is_fixed(settings->zone);
    return settings->rules_off | (is_fixed ? 0 : BIT(RULE_TIMESTAMP_KEYS));
}

/* Builds the plan cache key in `arena` (QUERY-ENTRY-1). */
static struct slice key_of(const struct session *session, const struct query *query,
                           enum key_owner owner, struct arena *arena) {
    struct slice database = session->frame->database;
    uint32_t value_count = query->literal_count + query->parameter_count;
    size_t size = query->key.size + database.size + 48 + 3 * (size_t)value_count;
    size += types_size(query);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_bytes(&writer, query->key);
    writer_u8(&writer, 0);
    writer_bytes(&writer, database);
    writer_u8(&writer, 0);
    writer_u64(&writer, session->settings->sql_mode);
    writer_u16(&writer, (uint16_t)query->parse_mode);
    writer_u16(&writer, session->settings->connection_collation);
    writer_u8(&writer, session->settings->division_scale);
    writer_u8(&writer, query->is_expression || query->has_targets);
    writer_u64(&writer, rules_off_of(session));
    writer_u8(&writer, transaction_is_serializable(session));
    writer_u8(&writer, session_auto_is_null_id(session) != 0);
    for (uint32_t i = 0; i < value_count && !query->only_stores_parameters; i++) {
        writer_u8(&writer, query->parameters[i].kind);
        if (query->parameters[i].kind == VALUE_STRING)
            writer_u16(&writer, query->parameters[i].collation);
    }
    put_types(&writer, query);
    if (owner == KEY_OF_SESSION) {
        writer_u64(&writer, session->id);
        writer_u32(&writer, session->temp_tables_version);
    }
    CHECK(!writer.failed);
    return writer_written(&writer);
}

/* ---- plans ---- */

enum status query_parse_error(struct session *session, enum status status,
                              const struct parse_error *error) {
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    /* Passwords are redacted, because a syntax error quotes the statement and clients log their
     * errors. */
    struct arena *arena = session->frame->arena;
    struct slice text = slice_of_text(error->text), shown = redact_passwords(text, arena);
    const char *line = shown.data != text.data ? strrchr(error->text, '\'') : NULL;
    if (line == NULL || strncmp(line, "' at line ", 10) != 0) line = "";
    return diagnostics_error_text(session->frame->diagnostics, (enum mysql_error)error->number,
                                  "%s%s", arena_text(arena, shown), line);
}

static enum status entry_parse(struct session *session, const struct query *query,
                               struct plan_entry *entry) {
    if (query->ast != NULL) {
        entry->ast = query->ast;
        return STATUS_OK;
    }
    uint32_t lift = query->key.size > 0 ? PARSE_LIFT_LITERALS : 0;
    struct parse_input input = {
        .text = arena_copy(&entry->arena, query->text),
        .mode = query->parse_mode | lift,
        .format_level = session->run != NULL ? 0 : cluster_format_level(session_cluster(session)),
        .function_level = function_format_level,
        .was_accepted = query->purpose == QUERY_TO_DEFINE_VIEW, /* as a part of CREATE VIEW */
        .waiter = session->waiter};
    struct parse_result result;
    enum status status = parse_statement(&entry->arena, &input, &result);
    if (status != STATUS_OK) return query_parse_error(session, status, &result.error);
    entry->ast = result.statement;
    CHECK(entry->ast->literal_count == query->literal_count);
    return STATUS_OK;
}

struct bind_input query_bind_input(const struct query *query, struct arena *arena,
                                   const struct catalog *catalog) {
    struct bind_input input = catalog_bind_input(catalog, arena);
    input.parameters = query->only_stores_parameters ? NULL : query->parameters;
    input.literal_count = query->literal_count;
    input.parameter_count = query->parameter_count;
    input.parameter_types = query->parameter_types;
    input.defines_view = query->purpose == QUERY_TO_DEFINE_VIEW;
    input.shows_row_id = query->purpose == QUERY_TO_READ_HANDLER;
    input.placeholders = query->placeholders;
    input.is_expression = query->is_expression || query->has_targets;
    return input;
}

static const struct table_statistics *statistics_of(void *context, const struct table *table) {
    struct session *session = context;
    return cluster_statistics(session_cluster(session), table);
}

/* Returns a table's statistics, and waits for them if the SQL daemon has none yet. Joins use this
 * variant, because a join order that is chosen without statistics can be a thousand times slower.
 */
static const struct table_statistics *statistics_first(void *context, const struct table *table) {
    struct session *session = context;
    return cluster_statistics_first(session_cluster(session), session->waiter, table);
}

/* Returns a table's statistics, and waits only if they are known to be outdated. */
static const struct table_statistics *statistics_current(void *context, const struct table *table) {
    const struct table_statistics *known = statistics_of(context, table);
    return known != NULL && known->is_outdated ? statistics_first(context, table) : known;
}

bool entry_has_old_sizes(struct session *session, const struct plan_entry *entry) {
    const struct plan_input input = {.statistics = statistics_of, .statistics_context = session};
    return plan_is_outgrown(entry->plan, &input);
}

/* Returns whether the statement should be planned again. The sizes of its tables are checked once a
 * second, because the statistics are not refreshed more often, and after a large INSERT. */
static bool entry_is_outgrown(struct session *session, struct plan_entry *entry) {
    const uint64_t now_us = session->server->wall_us;
    if (entry->plan->size_count == 0 ||
        (now_us < entry->sized_us + SIZES_US && session->server->grown_us < entry->sized_us))
        return false;
    entry->sized_us = now_us;
    return (entry->expires_us != 0 && now_us >= entry->expires_us) ||
           entry_has_old_sizes(session, entry);
}

/* Takes the cached plan for `key`, or returns NULL. A plan is unusable if a temporary table of this
 * session hides one of its tables, or if its tables have changed much in size. */
static struct plan_entry *entry_find(struct session *session, struct slice key,
                                     struct plan_memo *memo) {
    struct plan_cache *cache = session->server->plans;
    struct plan_entry *entry = plan_cache_acquire(cache, key, schema_serial(session->schema), memo);
    if (entry != NULL && temporary_hides(session, entry->bound)) {
        plan_cache_release(cache, entry); /* The plan is still valid for other sessions. */
        return NULL;
    }
    if (entry == NULL || !entry_is_outgrown(session, entry)) return entry;
    plan_cache_drop(cache, entry);
    return NULL;
}

/* Gives the planner a context in which it evaluates range bounds with the statement's values. That
 * evaluation discards its warnings and never waits. */
static void planning_values(struct session *session, const struct query *query,
                            struct plan_input *plan) {
    struct planning {
        struct eval_context eval;
        struct diagnostics ignored;
    } *planning = arena_new(session->frame->arena, struct planning);
    uint32_t count = query->literal_count + query->parameter_count;
    if (count > 0 && query->parameters == NULL) return; /* PREPARE has no values yet. */
    query_context(session, session->frame->arena, &planning->eval);
    diagnostics_open(&planning->ignored, session->frame->arena, 0);
    planning->eval.diagnostics = &planning->ignored;
    planning->eval.waiter = NULL;
    planning->eval.parameters = query->parameters;
    planning->eval.parameter_count = count;
    plan->eval = &planning->eval;
}

/* Marks the bound statement if one of its writes fires a trigger. */
static void note_triggers(struct session *session, struct bound_statement *bound) {
    static const uint32_t needs[] = {[AST_ON_INSERT] = NEED_INSERT,
                                     [AST_ON_UPDATE] = NEED_UPDATE,
                                     [AST_ON_DELETE] = NEED_DELETE};
    for (uint32_t i = 0; i < bound->access_count && bound->kind != BOUND_QUERY; i++) {
        const struct bound_access *access = &bound->accesses[i];
        struct stored_triggers triggers;
        if ((access->privileges & (NEED_INSERT | NEED_UPDATE | NEED_DELETE)) == 0) continue;
        triggers_of(session, access->schema, access->table, session->frame->arena, &triggers);
        for (uint32_t k = 0; k < triggers.count; k++) {
            uint8_t event = triggers.items[k].event;
            if ((access->privileges & needs[event]) == 0) continue;
            bound->has_triggers = bound->has_routine = 1;
            bound->has_delete_triggers |= event == AST_ON_DELETE;
        }
    }
}

static enum status check_privileges(struct session *session, const struct bound_statement *bound,
                                    enum query_purpose purpose) {
    if (bound->definer_view_count + bound->call_count == 0)
        return privilege_check_accesses(session, bound->accesses, bound->access_count);
    /* The account's own privileges are checked before the definers of views, because an account
     * that may not read a view must not learn anything about its definer. */
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->access_count && status == STATUS_OK; i++)
        if (bound->accesses[i].security == NULL)
            status = privilege_check_accesses(session, &bound->accesses[i], 1);
    if (status == STATUS_OK && purpose == QUERY_TO_LOCK_VIEW)
        return definer_check_views(session, bound);
    if (status == STATUS_OK) status = definer_check_statement(session, bound);
    if (status == STATUS_OK && purpose == QUERY_TO_DEFINE_VIEW)
        status = definer_check_functions(session, bound);
    for (uint32_t i = 0; i < bound->access_count && status == STATUS_OK; i++)
        if (bound->accesses[i].security != NULL)
            status = privilege_check_accesses(session, &bound->accesses[i], 1);
    return status;
}

/* Checks the privileges after binding, even if binding failed (QUERY-ENTRY-3). The binder's error
 * may name a column or a view's table that the account must not see. A denial therefore replaces
 * everything that the binder reported. */
static enum status check_bound(struct session *session, const struct query *query,
                               struct bind_input input, const struct plan_entry *entry,
                               enum status bind_status) {
    const struct bound_statement *bound = entry->bound;
    struct diagnostics *reported = session->frame->diagnostics, refusal;
    diagnostics_open(&refusal, session->frame->arena, 1);
    session->frame->diagnostics = input.diagnostics = &refusal;
    enum status status =
        bind_status == STATUS_OK ? STATUS_OK : bind_authorize_tables(&input, entry->ast);
    if (status == STATUS_OK) status = check_privileges(session, bound, query->purpose);
    if (status == STATUS_OK && bind_status != STATUS_OK &&
        (query->is_explained | query->is_analyzed))
        status = privilege_check_explain(session, bound);
    if (status == STATUS_OK && reported->error.number == ER_BAD_FIELD_ERROR)
        status = privilege_check_unknown_columns(session, bound);
    session->frame->diagnostics = reported;
    if (status == STATUS_OK) return bind_status;
    diagnostics_clear(reported);
    diagnostics_raise(reported, &refusal.error);
    return status;
}

static enum status entry_bind(struct session *session, const struct query *query,
                              struct catalog *catalog, struct plan_entry *entry) {
    /* The server builds some statements itself, on behalf of a statement whose privileges were
     * already checked. They need no check of their own (PRINCIPAL-2). */
    bool is_checked = !principal_is_system(session_principal(session));
    if (is_checked) catalog_require_privileges(catalog);
    const struct bind_input input = query_bind_input(query, &entry->arena, catalog);
    enum status status = bind_statement(&input, entry->ast, &entry->bound);
    if (!is_checked || (status != STATUS_OK && status != STATUS_INVALID)) return status;
    return check_bound(session, query, input, entry, status);
}

/* The result columns depend only on the plan, so all of its executions share them. */
static void entry_describe(struct plan_entry *entry) {
    const struct result_column *columns;
    uint32_t count;
    exec_describe(entry->plan, &entry->arena, &columns, &count);
    entry->plan->columns = columns;
}

/* Parses, binds and plans the statement into `entry`. Sets *is_cacheable_out if the plan may be
 * cached (QUERY-ENTRY-2). `given` has the counter and the feedback for the planner. */
static enum status entry_compile(struct session *session, const struct query *query,
                                 const struct plan_input *given, struct plan_entry *entry,
                                 bool *is_cacheable_out) {
    struct catalog *catalog = past_catalog_open(session, &entry->arena);
    enum status status = entry_parse(session, query, entry);
    if (status != STATUS_OK) return status;
    uint32_t warnings = session->frame->diagnostics->warning_count;
    status = entry_bind(session, query, catalog, entry);
    /* A plan whose binding raised a warning is not cached, because later executions would not
     * repeat the warning. */
    bool warns = session->frame->diagnostics->warning_count != warnings;
    if (status == STATUS_OK && entry->bound->kind == BOUND_QUERY)
        status = into_check(session, entry->bound->query);
    if (status == STATUS_OK) status = system_table_check_writes(session, entry->bound);
    if (status == STATUS_OK) status = past_check_reads_only(session, entry->bound);
    if (status != STATUS_OK) return status;
    note_triggers(session, entry->bound);
    entry->tally = (uint16_t)tally_of(entry->ast);
    struct plan_input plan = {
        .arena = &entry->arena,
        .sets = &entry->sets,
        .waiter = session->waiter,
        .diagnostics = session->frame->diagnostics,
        .bound = entry->bound,
        .statistics = entry->bound->table_count > 1 ? statistics_first : statistics_current,
        .statistics_request = statistics_of,
        .statistics_await = statistics_first,
        .is_serializable = transaction_is_serializable(session),
        .statistics_context = session,
        .counter = given->counter,
        .feedback = given->feedback,
        .format_level = cluster_format_level(session_cluster(session)),
        .reads_view_tables = privilege_reads_view_tables(session, entry->bound),
        .rules_off = rules_off_of(session)};
    planning_values(session, query, &plan);
    status = plan_statement(&plan, &entry->plan);
    arena_close(&entry->sets);
    if (status == STATUS_OK && session->server->options.verifies_plans) {
        const char *violation = plan_verify(entry->plan, &entry->arena, session->waiter);
        if (violation != NULL) check_failed(violation, __FILE__, __LINE__);
    }
    if (status == STATUS_OK) entry_describe(entry);
    entry->schema_serial = schema_serial(session->schema);
    entry->sized_us = session->server->wall_us;
    *is_cacheable_out =
        catalog->depends_on_variables == 0 && !warns && entry->bound->depends_on_values == 0;
    return status;
}

/* Does the same into a new entry, which is in *entry_out even after a failure. */
static enum status entry_compile_new(struct session *session, const struct query *query,
                                     const struct plan_input *given, struct plan_entry **entry_out,
                                     bool *is_cacheable_out) {
    struct plan_entry *outer = session->frame->entry;
    /* The session's statement frame points to the new entry during planning, so that session_close
     * frees it if the fiber is discarded meanwhile. */
    *entry_out = session->frame->entry = plan_entry_new(session_source(session));
    const enum status status = entry_compile(session, query, given, *entry_out, is_cacheable_out);
    session->frame->entry = outer;
    /* The plan of an EXPLAIN must not decide how others run. Nor is one cached that lacks a count
     * (QUERY-ENTRY-4). */
    *is_cacheable_out = status == STATUS_OK && *is_cacheable_out && !query->is_explained &&
                        !query->is_analyzed && given->counter->pending_count == 0;
    return status;
}

enum status entry_plan_again(struct session *session, const struct query *query,
                             const struct plan_feedback *feedback, struct plan_entry **entry_out,
                             bool *is_cacheable_out) {
    struct range_counter counter = {.cluster = session_cluster(session)};
    const struct plan_input given = {.counter = &counter, .feedback = *feedback};
    const enum status status =
        entry_compile_new(session, query, &given, entry_out, is_cacheable_out);
    if (status != STATUS_OK) plan_cache_release(session->server->plans, *entry_out);
    return status;
}

/* Returns whether the statement's values have the classes that the entry was planned for. Their
 * classes are in *classes_out. */
static bool entry_suits(struct session *session, const struct query *query,
                        struct range_counter *counter, const struct plan_entry *entry,
                        struct slice *classes_out) {
    if (entry->plan->class_count == 0) return true;
    struct plan_input input = {.arena = session->frame->arena,
                               .statistics = statistics_of,
                               .statistics_context = session,
                               .counter = counter,
                               .reads_view_tables =
                                   privilege_reads_view_tables(session, entry->bound)};
    planning_values(session, query, &input);
    plan_classify(entry->plan, &input, classes_out);
    return memcmp(classes_out->data, entry->plan->classes, classes_out->size) == 0;
}

/* Returns `entry` if it suits the statement's literals and parameters. Otherwise releases it,
 * appends their classes to *key, and tries the plan that is cached under that key, which may depend
 * on other ranges. Returns NULL if no plan suits. *key is then the key for a new plan, or empty if
 * that is not to be cached. */
static struct plan_entry *entry_for_values(struct session *session, const struct query *query,
                                           struct range_counter *counter, struct plan_entry *entry,
                                           struct slice *key) {
    struct slice classes;
    for (uint32_t tried = 1;
         entry != NULL && !entry_suits(session, query, counter, entry, &classes); tried++) {
        plan_cache_release(session->server->plans, entry);
        if (tried == PLANS_TRIED_MAX) {
            *key = SLICE_EMPTY;
            return NULL;
        }
        struct buffer other = buffer_of(session->frame->arena);
        buffer_append(&other, *key);
        buffer_append(&other, classes);
        *key = buffer_slice(&other);
        entry = entry_find(session, *key, NULL);
    }
    return entry;
}

struct slice entry_exception_key(struct session *session, const struct query *query,
                                 const struct plan_entry *entry) {
    struct buffer key = buffer_of(session->frame->arena);
    buffer_append(&key, entry->key);
    /* No class has this value, so the key differs from those that entry_for_values builds. */
    buffer_append_byte(&key, UINT8_MAX);
    for (uint32_t i = 0; i < query->literal_count + query->parameter_count; i++) {
        if (key.size + query->parameters[i].size > entry->key.size + EXCEPTION_KEY_BYTES_MAX)
            return SLICE_EMPTY;
        value_encode(&query->parameters[i], &key);
    }
    return buffer_slice(&key);
}

/* Returns the plan that has replaced `entry` for the statement's values (REPLAN-4), and releases
 * `entry`. Returns `entry` if there is none. */
static struct plan_entry *entry_or_exception(struct session *session, const struct query *query,
                                             struct range_counter *counter,
                                             struct plan_entry *entry) {
    struct slice key = entry_exception_key(session, query, entry), classes;
    struct plan_entry *exception = key.size > 0 ? entry_find(session, key, NULL) : NULL;
    if (exception == NULL) return entry;
    if (!entry_suits(session, query, counter, exception, &classes)) {
        plan_cache_drop(session->server->plans, exception);
        return entry;
    }
    plan_cache_release(session->server->plans, entry);
    return exception;
}

/* Gives the record of a client's text the digest of its parsed entry (STATEMENT-RECORD-3). */
static inline void entry_identify(struct session *session, const struct query *query,
                                  struct plan_entry *entry) {
    if (!query->may_overlap || session->record->digest != NULL || entry->ast == NULL) return;
    if (entry->digest == NULL) {
        struct plan_entry *outer = session->frame->entry;
        session->frame->entry = entry; /* The fiber may yield (FRAME-2). */
        struct statement_digest *digest =
            statement_record_digest_of(session, entry->ast, query->parse_mode);
        session->frame->entry = outer;
        digest_release(entry->digest); /* Another session may have set it meanwhile. */
        entry->digest = digest;
    }
    statement_record_identify(session, entry->digest);
}

/* Returns whether the plan reads only a range of one primary key. Any values give that plan, so
 * EXPLAIN can plan again, which shows the estimate for its own values. */
static bool is_plain_key_range(const struct plan *plan) {
    if (plan->class_count > 0 || plan->kind != BOUND_QUERY || plan->bound->table_count != 1)
        return false;
    const struct plan_node *node = plan->query->root;
    while (node->kind != PLAN_SCAN && node->kind != PLAN_FILTER && node->input != NULL)
        node = node->input;
    const struct plan_scan *scan = node->kind == PLAN_SCAN ? node->scan : NULL;
    return scan != NULL && scan->path->index == 0 && scan->path->kind == ACCESS_RANGE &&
           scan->pushed_count + scan->filter_count == 0;
}

static enum status entry_find_or_compile(struct session *session, const struct query *query,
                                         struct range_counter *counter,
                                         struct plan_entry **entry_out) {
    struct plan_cache *cache = session->server->plans;
    struct slice key = SLICE_EMPTY;
    bool is_own = false; /* The cache has a plan that is private to this session. */
    if (query->key.size > 0 && session->transaction->past == NULL) { /* QUERY-PAST-1 */
        key = key_of(session, query, KEY_OF_ALL, session->frame->arena);
        *entry_out = entry_find(session, key, query->memo);
        if (*entry_out == NULL && session->temp_tables != NULL) {
            struct slice own_key = key_of(session, query, KEY_OF_SESSION, session->frame->arena);
            *entry_out = entry_find(session, own_key, NULL);
            is_own = *entry_out != NULL;
            if (is_own) key = own_key;
        }
        if (*entry_out != NULL && (*entry_out)->plan->class_count > 0)
            *entry_out = entry_for_values(session, query, counter, *entry_out, &key);
        if (*entry_out != NULL && (*entry_out)->has_exceptions)
            *entry_out = entry_or_exception(session, query, counter, *entry_out);
        if (*entry_out != NULL && query->is_explained && is_plain_key_range((*entry_out)->plan))
            plan_cache_release(cache, *entry_out);
        else if (*entry_out != NULL)
            return STATUS_OK;
    }
    struct plan_entry *entry;
    bool is_cacheable;
    const enum status status = entry_compile_new(
        session, query, &(struct plan_input){.counter = counter}, &entry, &is_cacheable);
    if (status != STATUS_OK) {
        entry_identify(session, query, entry);
        plan_cache_release(cache, entry);
        return status;
    }
    if (entry->bound->temporary_count > 0 && key.size > 0 && !is_own)
        key = key_of(session, query, KEY_OF_SESSION, session->frame->arena);
    if (key.size > 0 && is_cacheable) plan_cache_insert(cache, entry, key);
    *entry_out = entry;
    return STATUS_OK;
}

/* A statement whose binding has raised a warning keeps its first plan, because a second binding
 * would repeat the warning (QUERY-ENTRY-4). */
static enum status entry_acquire(struct session *session, const struct query *query,
                                 struct plan_entry **entry_out) {
    const uint64_t warning_count = session->frame->diagnostics->warning_count;
    struct range_counter counter;
    counter.cluster = session_cluster(session);
    counter.pending_count = 0;
    enum status status = entry_find_or_compile(session, query, &counter, entry_out);
    if (status != STATUS_OK || counter.pending_count == 0 ||
        session->frame->diagnostics->warning_count != warning_count)
        return status;
    plan_cache_release(session->server->plans, *entry_out);
    status = range_counter_await(&counter, session->waiter);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    return entry_find_or_compile(session, query, &counter, entry_out);
}

bool entry_plan_ahead(struct session *session, const struct query *query,
                      struct plan_entry **entry_out) {
    struct plan_entry *entry;
    if (entry_acquire(session, query, &entry) != STATUS_OK) return false;
    *entry_out = entry;
    return check_privileges(session, entry->bound, QUERY_TO_RUN) == STATUS_OK &&
           definer_admit_views(session, entry->bound) == STATUS_OK;
}

/* Takes the plan that was found when the statement was queued, if it is still valid. */
static bool entry_take_queued(struct session *session, const struct query *query,
                              struct plan_entry **entry_out) {
    const struct queued_read *read = query->may_overlap ? session->read_group->running : NULL;
    if (read == NULL || read->entry->schema_serial != schema_serial(session->schema)) return false;
    *entry_out = read->entry;
    read->entry->use_count++;
    return true;
}

/* Checks that the session may execute the plan: first its privileges, then the table locks. */
static enum status entry_check(struct session *session, const struct query *query,
                               const struct plan_entry *entry) {
    const struct bound_statement *bound = entry->bound;
    enum status status = STATUS_OK;
    /* A purge needs no privilege, but it writes without a table lock of its own (X17). */
    if (query->purge != NULL) return table_lock_pass_accesses(session, bound);
    /* The server builds some statements itself, on behalf of a statement that has already been
     * checked. They need no check of their own (PRINCIPAL-2). */
    if (principal_is_system(session_principal(session))) return STATUS_OK;
    status = check_privileges(session, bound, QUERY_TO_RUN);
    if (status == STATUS_OK && (query->is_explained | query->is_analyzed))
        status = privilege_check_explain(session, bound);
    if (status != STATUS_OK || query->is_explained) return status;
    if ((status = definer_admit_views(session, bound)) != STATUS_OK) return status;
    if (bound->temporary_count > 0 && session->transaction->branch_phase != BRANCH_IS_NONE)
        return diagnostics_error(session->frame->diagnostics, ER_XA_TEMP_TABLE);
    return table_lock_pass_accesses(session, bound);
}

/* Finds or builds the statement's plan, checks privileges and table locks, and pins its tables. It
 * loops because a wait for a table lock gives the session a newer version of the dictionary, which
 * needs a new plan. */
enum status entry_open(struct session *session, const struct query *query,
                       struct plan_entry **entry_out) {
    for (;;) {
        enum status status = entry_take_queued(session, query, entry_out)
                                 ? STATUS_OK
                                 : entry_acquire(session, query, entry_out);
        if (status == STATUS_INVALID &&
            (status = table_lock_pass_missing(session, status)) == STATUS_OLD_SCHEMA)
            continue;
        if (status != STATUS_OK) return status;
        entry_identify(session, query, *entry_out);
        status = entry_check(session, query, *entry_out);
        if (status == STATUS_OK) status = pin_accesses(session, (*entry_out)->bound);
        if (status == STATUS_OK) return STATUS_OK;
        plan_cache_release(session->server->plans, *entry_out);
        if (status != STATUS_OLD_SCHEMA || session->transaction->is_running) return status;
    }
}

/* ---- statements that are not run ---- */

/* Compiles a statement that will not be executed. Its privileges are checked as usual. */
static enum status entry_compile_only(struct session *session, const struct query *query,
                                      struct plan_entry *entry) {
    bool is_cacheable;
    enum status status =
        entry_compile(session, query, &(struct plan_input){0}, entry, &is_cacheable);
    if (status != STATUS_OK) return status;
    const struct bound_statement *bound = entry->bound;
    /* A view cannot use a temporary table (TEMPORARY-1). */
    if (session->frame->made != NULL && bound->temporary_count > 0)
        return diagnostics_error(
            session->frame->diagnostics, ER_VIEW_SELECT_TMPTABLE,
            arena_text(session->frame->arena, bound->temporaries[0]->definition->name));
    return STATUS_OK;
}

static const struct bound_security *security_copy(const struct bound_security *security,
                                                  struct arena *arena) {
    if (security == NULL) return NULL;
    struct bound_security *copy = arena_new(arena, struct bound_security);
    *copy = (struct bound_security){
        arena_copy(arena, security->schema), arena_copy(arena, security->view),
        arena_copy(arena, security->user), arena_copy(arena, security->host)};
    return copy;
}

enum status query_accesses(struct session *session, const struct query *query,
                           const struct bound_access **out, uint32_t *count_out) {
    struct plan_cache *cache = session->server->plans;
    struct plan_entry *entry = plan_entry_new(session_source(session));
    struct arena *arena = session->frame->arena;
    enum status status = entry_compile_only(session, query, entry);
    const struct bound_statement *bound = entry->bound;
    *count_out = status == STATUS_OK ? bound->access_count : 0;
    struct bound_access *accesses = arena_array(arena, struct bound_access, *count_out);
    for (uint32_t i = 0; i < *count_out; i++) {
        accesses[i] =
            (struct bound_access){.security = security_copy(bound->accesses[i].security, arena),
                                  .schema = arena_copy(arena, bound->accesses[i].schema),
                                  .table = arena_copy(arena, bound->accesses[i].table),
                                  .privileges = bound->accesses[i].privileges};
    }
    *out = accesses;
    plan_cache_release(cache, entry);
    return status;
}

/* Narrows the column for a GROUP_CONCAT to the session's group_concat_max_len. */
static void limit_concat(const struct expr *expr, uint64_t length, struct column_type *type) {
    const uint32_t varchar_chars_max = 512;
    const struct expr *call = expr != NULL && expr->kind == EXPR_SLOT ? expr->origin : NULL;
    if (call == NULL || !expr_is_call_of(call, BUILTIN_GROUP_CONCAT)) return;
    const bool is_binary = type->collation == COLLATION_BINARY;
    *type = coerce_text_type(MIN(length, (uint64_t)UINT32_MAX), type->collation);
    if (length <= varchar_chars_max || column_kind_is_blob(type->kind)) return;
    type->kind = is_binary ? COLUMN_BLOB : COLUMN_TEXT;
    type->length = 0;
}

static const struct result_column *with_table_types(const struct session *session,
                                                    struct plan_entry *entry,
                                                    const struct result_column *columns,
                                                    uint32_t count) {
    struct result_column *typed = arena_array(&entry->arena, struct result_column, count);
    for (uint32_t i = 0; i < count; i++) {
        typed[i] = columns[i];
        const struct bound_item *item = &entry->bound->query->items[i];
        typed[i].type = bind_table_type(item);
        limit_concat(item->expr, session->settings->group_concat_bytes_max, &typed[i].type);
    }
    return typed;
}

enum status query_describe(struct session *session, const struct query *query,
                           const struct result_column **columns_out, uint32_t *count_out) {
    struct plan_cache *cache = session->server->plans;
    struct plan_entry *entry = plan_entry_new(session_source(session));
    enum status status = entry_compile_only(session, query, entry);
    if (status == STATUS_OK) {
        const struct bound_statement *bound = entry->bound;
        const struct result_column *columns;
        exec_describe(entry->plan, &entry->arena, &columns, count_out);
        if (bound->kind == BOUND_QUERY && bound->query->into != NULL) *count_out = 0;
        if (query->purpose == QUERY_TO_DEFINE_TABLE)
            columns = with_table_types(session, entry, columns, *count_out);
        struct recorder copier;
        recorder_open(&copier, session->frame->arena, 0);
        copier.sink.columns(&copier.sink, columns, *count_out);
        *columns_out = copier.columns;
    }
    plan_cache_release(cache, entry);
    if (status == STATUS_OK || query->ast == NULL || !setup_update_is(session, query->ast))
        return status;
    diagnostics_clear(session->frame->diagnostics); /* The statement is checked when it runs. */
    *columns_out = NULL;
    *count_out = 0;
    return STATUS_OK;
}
