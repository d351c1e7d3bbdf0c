/* server.c: opens the state that a SQL daemon's sessions share, and bootstraps the accounts.
 *
 * A cluster without a database `mysql` is new. The first SQL daemon creates that database and the
 * account root@localhost, which has no password. Two daemons may do so at once, because each
 * accepts what the other has created.
 */
#include "base/format_level.h"
#include "base/hash.h"
#include "base/text.h"
#include "cluster/cluster.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/expiry/expiry.h"
#include "cluster/topology.h"
#include "sql/catalog/account.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/metadata_lock.h"
#include "sql/catalog/monitor/connection_counts.h"
#include "sql/catalog/monitor/deadlock_log.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/quota.h"
#include "sql/catalog/script_cache.h"
#include "sql/catalog/sql_peer.h"
#include "sql/catalog/system_zone.h"
#include "sql/query/table_lock.h"
#include "sql/session/digest_table.h"
#include "sql/session/log/query_log.h"
#include "sql/session/plan_cache.h"
#include "sql/session/statement_metrics.h"
#include "sql/session/workload_log.h"
#include "sql/statement/purger.h"
#include "sql/statement/replica/replica.h"
#include "sql/statement/statement.h"

#define STATEMENT_BYTES_DEFAULT (256 * MIB)

/* Returns the value of server_uuid. Bulk loading tools record it to resume their work, so it must
 * survive a restart. It is a hash of the daemon's host, directory and node, laid out as a UUID of
 * version 8 (RFC 9562). */
static struct slice server_uuid(struct sql_server *server) {
    const struct value host = settings_global(server, VARIABLE_hostname);
    const struct value directory = settings_global(server, VARIABLE_datadir);
    uint64_t seed = hash_bytes_seeded(value_slice(&host), server->options.node);
    unsigned long long high = hash_bytes_seeded(value_slice(&directory), seed);
    unsigned long long low = hash_bytes_seeded(value_slice(&directory), high);
    return slice_of_text(arena_printf(&server->arena, "%08llx-%04llx-8%03llx-8%03llx-%012llx",
                                      high >> 32, high >> 16 & 0xffff, high & 0xfff, low >> 52,
                                      low & 0xffffffffffff));
}

/* Sets the global variables that come from the daemon's configuration, such as port, socket and
 * datadir, and those that identify it. Unknown names and illegal values are skipped. */
static void globals_load(struct sql_server *server, const struct sql_server_options *options) {
    struct diagnostics diagnostics;
    diagnostics_open(&diagnostics, &server->arena, 0);
    for (uint32_t i = 0; i < options->variable_count; i++) {
        enum variable variable = variable_find(options->variable_names[i]);
        uint64_t number;
        if (variable == VARIABLE_COUNT) continue;
        struct value given = value_of_string(options->variable_values[i], 255), value;
        if (variable_info(variable)->type == VARIABLE_INT) {
            if (text_parse_u64(options->variable_values[i], &number) != STATUS_OK) continue;
            given = value_of_uint(number);
        }
        if (variable_accept(variable, &given, &server->arena, &diagnostics, &value) == STATUS_OK)
            variable_store_put(&server->globals, variable, &value);
    }
    server->keeps_history = settings_global(server, VARIABLE_tessera_history_seconds).u != 0;
    if (options->version_comment.size > 0) {
        struct value comment = value_of_string(options->version_comment, 255);
        variable_store_put(&server->globals, VARIABLE_version_comment, &comment);
    }
    struct value id = value_of_uint(options->node);
    variable_store_put(&server->globals, VARIABLE_server_id, &id);
    struct value uuid = value_of_string(server_uuid(server), 255);
    variable_store_put(&server->globals, VARIABLE_server_uuid, &uuid);
}

static struct system_zone zone_copy(struct sql_server *server, struct system_zone zone) {
    return (struct system_zone){arena_copy(&server->arena, zone.name),
                                arena_copy(&server->arena, zone.rules)};
}

struct sql_server *sql_server_open(const struct sql_server_options *options) {
    struct arena arena;
    arena_open(&arena, options->source, 0);
    struct sql_server *server = arena_new(&arena, struct sql_server);
    server->arena = arena;
    server->options = *options;
    server->source = options->source;
    server->system_zone = server->options.host_zone = zone_copy(server, options->host_zone);
    server->options.new_zone = zone_copy(server, options->new_zone);
    if (options->host_zone.name.size == 0) server->system_zone.name = SLICE_LITERAL("UTC");
    server->statement_bytes_max =
        options->statement_bytes_max != 0 ? options->statement_bytes_max : STATEMENT_BYTES_DEFAULT;
    server->memory_bytes = options->memory_bytes != 0 ? options->memory_bytes : UINT64_MAX;
    random_open_secure(&server->random, options->entropy, options->seed);
    server->uuid_short_last = (uint64_t)(options->node - NODE_SQL_FIRST + 1)
                              << UUID_SHORT_COUNTER_BITS;
    list_open(&server->sessions);
    list_open(&server->channel_runs);
    list_open(&server->redis_room_requests);
    map_open(&server->sessions_by_id, options->source);
    slice_map_open(&server->redis_leaders, options->source, options->seed);
    arena_open(&server->sweeper_arena, options->source, 0);
    variable_store_open(&server->globals, &server->arena);
    server->persisted = persisted_list_open(&server->arena);
    server->table_locks = table_lock_list_open(&server->arena, options->source, options->seed);
    server->plans = plan_cache_open(&server->arena, options->source, random_u64(&server->random));
    server->digests = digest_table_open(&server->arena, options->source, options->seed);
    server->workload = workload_log_open(&server->arena, options->source);
    server->opened_ns = options->clock_ns != NULL ? options->clock_ns() : 0;
    server->accounts = account_list_open(&server->arena, options->source);
    server->limits = limit_list_open(&server->arena, options->source, random_u64(&server->random));
    server->info = info_schema_open(&server->arena);
    server->routines =
        routine_cache_open(&server->arena, options->source, random_u64(&server->random));
    server->scripts = script_cache_open(server);
    server->metrics = statement_metrics_open(&server->arena);
    server->channel_rows = replica_channel_rows;
    server->wait_for_position = replica_wait_for_position;
    server->routine_host = &statement_routine_host;
    server->call_routine = routine_function;
    server->events = event_scheduler_open(server);
    server->purger = purger_open(server);
    server->fire = routine_fire;
    const struct ddl_watch watch = {metadata_deadlock_search, server, METADATA_DEADLOCK_US / 1000};
    cluster_set_ddl_watch(options->cluster, &watch);
    map_open(&server->sessions_by_waiter, server->source);
    server->connection_counts = connection_counts_open(server);
    server->deadlocks = deadlock_log_open(server);
    globals_load(server, options);
    persisted_keep_configured(server);
    query_logs_open(server);
    quotas_open(server);
    if (options->connections_max != 0)
        quota_set_total(server, QUOTA_CONNECTIONS, options->connections_max);
    memory_set_totals(server);
    server->options.variable_names = server->options.variable_values = NULL;
    return server;
}

void sql_server_close(struct sql_server *server) {
    purger_close(server->purger);
    if (server->sweeper_session != NULL) session_close(server->sweeper_session);
    arena_close(&server->sweeper_arena);
    CHECK(list_is_empty(&server->sessions));
    event_scheduler_close(server->events);
    channel_runs_close(server);
    plan_cache_close(server->plans);
    routine_cache_close(server->routines);
    script_cache_close(server->scripts);
    workload_log_close(server->workload);
    digest_table_close(server->digests);
    table_lock_list_close(server->table_locks);
    quotas_close(&server->quotas);
    query_logs_close(server);
    limit_list_close(server->limits);
    account_list_close(server->accounts);
    map_close(&server->sessions_by_id);
    map_close(&server->sessions_by_waiter);
    connection_counts_close(server->connection_counts);
    deadlock_log_close(server->deadlocks);
    slice_map_close(&server->redis_leaders);
    struct arena arena = server->arena; /* A copy, because the server lives in its own arena. */
    arena_close(&arena);
}

struct slice sql_server_default_database(const struct sql_server *server,
                                         const struct waiter *waiter) {
    const struct session *session = session_of_waiter(server, waiter);
    return session == NULL ? SLICE_EMPTY : quota_cpu_database(session);
}

void sql_server_set_clock(struct sql_server *server, uint64_t wall_us) {
    server->wall_us = cluster_correct_clock_us(server->options.cluster, wall_us);
}

struct sql_counters *sql_server_counters(struct sql_server *server) {
    return &server->counters;
}

bool sql_server_has_connection(const struct sql_server *server, uint64_t connection_id) {
    return map_find(&server->sessions_by_id, connection_id) != NULL ||
           connection_id == purger_connection_id(server) ||
           connection_id == sweeper_connection_id(server) ||
           channel_runs_have_id(server, connection_id);
}

/* ---- accounts ---- */

static enum status put(struct sql_server *server, struct waiter *waiter,
                       const struct ddl_change *change) {
    enum status status = cluster_ddl(server->options.cluster, waiter, change);
    /* The change is safe to repeat, so an unknown outcome is reported as an error that the caller
     * can retry. */
    if (status == STATUS_UNKNOWN_OUTCOME) return STATUS_UNAVAILABLE;
    return status == STATUS_DUPLICATE ? STATUS_OK : status;
}

static struct account initial_root(void) {
    return (struct account){.user = SLICE_LITERAL("root"),
                            .host = SLICE_LITERAL("localhost"),
                            .plugin = SLICE_LITERAL("caching_sha2_password"),
                            .global = PRIVILEGES_ALL};
}

static enum status put_root(struct sql_server *server, struct waiter *waiter, struct account root) {
    struct arena arena;
    arena_open(&arena, server->source, 0);
    struct buffer bytes = buffer_of(&arena);
    named_grant_add_built_in(&root, NAMED_HELD | PRIVILEGE(GRANT), &arena);
    account_encode(&root, &bytes);
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = SYSTEM_DATABASE,
                                      .name = account_object_name(root.user, root.host, &arena),
                                      .object = buffer_slice(&bytes)};
    enum status status = put(server, waiter, &change);
    arena_close(&arena);
    return status;
}

/* Loads the accounts and the persisted variables of the newest dictionary, so that a new session
 * starts with both. */
static void accounts_renew(struct sql_server *server) {
    struct schema *schema = schema_hold(server->options.cluster);
    account_list_renew(server->accounts, schema);
    persisted_renew(server, schema);
    schema_release(server->options.cluster, schema);
}

/* This object of the database `mysql` exists if the cluster has lower_case_table_names = 1. */
#define FOLDING_OBJECT SLICE_LITERAL("lower_case_table_names")

static enum status put_folding(struct sql_server *server, struct waiter *waiter) {
    static const uint8_t format = FORMAT_LEVEL_0_11;
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = SYSTEM_DATABASE,
                                      .name = FOLDING_OBJECT,
                                      .object = slice_of(&format, 1)};
    return put(server, waiter, &change);
}

/* Takes the setting from the dictionary, because a host that joins later is not given it. */
static void folding_load(struct sql_server *server) {
    struct schema *schema = schema_hold(server->options.cluster);
    struct slice bytes;
    server->folds_names = schema_object(schema, SYSTEM_DATABASE, FOLDING_OBJECT, &bytes);
    schema_release(server->options.cluster, schema);
    if (!server->folds_names) return;
    const struct value one = value_of_uint(1);
    variable_store_put(&server->globals, VARIABLE_lower_case_table_names, &one);
    info_schema_fold_names(server->info);
}

/* This object of the database `mysql` exists if tessera_require_remote_tls = AUTO means ON. A
 * cluster of an earlier release lacks it, so that an upgrade locks no application out. */
#define REMOTE_TLS_OBJECT SLICE_LITERAL("require_remote_tls")

static enum status put_remote_tls(struct sql_server *server, struct waiter *waiter) {
    static const uint8_t format = FORMAT_LEVEL_0_12;
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = SYSTEM_DATABASE,
                                      .name = REMOTE_TLS_OBJECT,
                                      .object = slice_of(&format, 1)};
    const bool is_due = server->options.new_requires_remote_tls &&
                        cluster_format_level(server->options.cluster) >= format;
    return is_due ? put(server, waiter, &change) : STATUS_OK;
}

enum sql_tls_demand sql_server_tls_demand(struct sql_server *server) {
    accounts_renew(server);
    if (settings_global(server, VARIABLE_require_secure_transport).i != 0)
        return SQL_TLS_DEMAND_ALL;
    const struct value remote = settings_global(server, VARIABLE_tessera_require_remote_tls);
    struct schema *schema = schema_hold(server->options.cluster);
    struct slice bytes;
    const bool is_on = slice_is_word(value_slice(&remote), "auto")
                           ? schema_object(schema, SYSTEM_DATABASE, REMOTE_TLS_OBJECT, &bytes)
                           : slice_is_word(value_slice(&remote), "on");
    schema_release(server->options.cluster, schema);
    return is_on ? SQL_TLS_DEMAND_REMOTE : SQL_TLS_DEMAND_NONE;
}

enum status sql_server_bootstrap(struct sql_server *server, struct waiter *waiter) {
    const struct ddl_change create = {.kind = DDL_CREATE_DATABASE, .database = SYSTEM_DATABASE};
    enum status status = STATUS_OK;
    struct schema *schema = schema_hold(server->options.cluster);
    bool is_there = schema_has_database(schema, SYSTEM_DATABASE);
    schema_release(server->options.cluster, schema);
    if (!is_there) status = put(server, waiter, &create);
    if (status != STATUS_OK) return status;
    accounts_renew(server);
    const bool is_new = account_list_at(server->accounts, 0) == NULL;
    const bool wants_folding = settings_global(server, VARIABLE_lower_case_table_names).u != 0;
    if (is_new) status = system_zone_store(server, waiter, server->options.new_zone);
    if (status != STATUS_OK) return status;
    if (is_new && wants_folding) status = put_folding(server, waiter); /* NAME-CASE-2 */
    if (is_new && status == STATUS_OK) status = put_remote_tls(server, waiter);
    if (is_new && status == STATUS_OK) status = put_root(server, waiter, initial_root());
    if (status != STATUS_OK) return status;
    accounts_renew(server);
    folding_load(server);
    if (wants_folding && !server->folds_names) return STATUS_UNSUPPORTED;
    return sql_peers_join(server, waiter);
}

/* The root account gets a new id, so open sessions of the old one, which may be an intruder's, lose
 * their privileges. */
enum status sql_server_reset_root(struct sql_server *server, struct waiter *waiter,
                                  struct slice password) {
    const struct sql_server_options *options = &server->options;
    struct account root = initial_root();
    struct arena arena;
    arena_open(&arena, server->source, 0);
    root.numbers[ACCOUNT_ID] = random_u64(&server->random);
    root.numbers[ACCOUNT_PASSWORD_US] = root.numbers[ACCOUNT_UNLOCKED_US] = server->wall_us;
    enum status status = options->password_make(options->password_context, root.plugin, password,
                                                &arena, &root.stored);
    if (status == STATUS_OK) status = put_root(server, waiter, root);
    if (status == STATUS_OK) accounts_renew(server);
    arena_close(&arena);
    return status;
}

static bool is_expired(const struct sql_server *server, const struct account *account) {
    uint64_t days = account->numbers[ACCOUNT_LIFETIME_DAYS];
    days = days != 0 ? days - 1 : settings_global(server, VARIABLE_default_password_lifetime).u;
    uint64_t since_us = account->numbers[ACCOUNT_PASSWORD_US], day_us = (uint64_t)86400 * 1000000;
    bool is_old = days != 0 && since_us != 0 && server->wall_us > since_us + days * day_us;
    return account->is_expired || is_old;
}

enum status sql_account_find(struct sql_server *server, struct waiter *waiter, struct slice user,
                             struct slice host, struct sql_account *account_out) {
    (void)waiter; /* The accounts are in memory, so the lookup never waits. */
    *account_out = (struct sql_account){0};
    accounts_renew(server);
    const struct account *account = account_list_match(server->accounts, user, host);
    if (account == NULL || !account_is_verifiable(account)) return STATUS_NOT_FOUND;
    *account_out = (struct sql_account){.user = account->user,
                                        .host_pattern = account->host,
                                        .id = account_id(account),
                                        .plugin = account->plugin,
                                        .stored = account->stored,
                                        .is_locked = account->is_locked,
                                        .needs_tls = account->tls != ACCOUNT_TLS_NONE,
                                        .needs_certificate = account->tls >= ACCOUNT_TLS_X509,
                                        .cipher = account->tls_texts[ACCOUNT_CIPHER],
                                        .issuer = account->tls_texts[ACCOUNT_ISSUER],
                                        .subject = account->tls_texts[ACCOUNT_SUBJECT],
                                        .second = account->second,
                                        .password_expired = is_expired(server, account)};
    account_out->counts_failures = account->numbers[ACCOUNT_FAILED_LOGINS] != 0;
    return STATUS_OK;
}

bool sql_server_is_open_to_all(const struct sql_server *server) {
    /* The first password may have been set through another SQL daemon. */
    struct schema *schema = schema_hold(server->options.cluster);
    account_list_renew(server->accounts, schema);
    schema_release(server->options.cluster, schema);
    return !account_list_has_password(server->accounts);
}
