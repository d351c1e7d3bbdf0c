/* server_commands.c: INFO, CONFIG and the other commands that describe the server. */
#include <inttypes.h>

#include "base/version.h"
#include "cluster/database_quota.h"
#include "row/table/expiry.h"
#include "sql/catalog/persisted.h"
#include "sql/redis/private.h"

/* These two avoid schema_current, which is NULL while the daemon registers again (V5). */
static uint64_t maxmemory(const struct session *session) {
    struct schema *schema = schema_hold(session_cluster(session));
    const struct database_quota quota = database_quota_of(schema, SLICE_LITERAL(REDIS_DATABASE));
    schema_release(session_cluster(session), schema);
    return quota.stored_bytes_max;
}

static const char *maxmemory_policy(struct redis_group *group) {
    struct sql_server *server = group->session->server;
    struct schema *schema = schema_hold(server->options.cluster);
    persisted_renew(server, schema);
    schema_release(server->options.cluster, schema);
    const struct value policy = settings_global(server, VARIABLE_tessera_redis_maxmemory_policy);
    return arena_text(group->arena, value_slice(&policy));
}

/* ---- INFO ---- */

static void print_server(struct redis_group *group, struct buffer *text) {
    const struct sql_server *server = group->session->server;
    const uint64_t started_us = MIN(server->counters.started_wall_us, server->wall_us);
    buffer_printf(text,
                  "redis_version:" REDIS_RELEASE "\r\nredis_mode:standalone\r\n"
                  "server_name:tessera\r\ntessera_version:" TESSERA_VERSION "\r\narch_bits:64\r\n"
                  "tcp_port:%u\r\nuptime_in_seconds:%" PRIu64 "\r\n",
                  group->client->options.port, (server->wall_us - started_us) / 1000000);
}

/* A field of INFO, and the status variable that has its sum over all SQL daemons. */
struct counter_field {
    const char *name, *variable;
};

/* Clients that share a port reach any daemon, so one daemon's counters would seem to jump. */
static void print_counters(struct redis_group *group, const struct counter_field *fields,
                           size_t count, struct buffer *text) {
    if (group->counters == NULL)
        group->counters = redis_run_statement(
            group,
            REDIS_STATEMENT(
                "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.global_status "
                "WHERE VARIABLE_NAME LIKE 'Tessera_redis%' OR VARIABLE_NAME IN "
                "('Threads_connected', 'Connections', 'Bytes_received', 'Bytes_sent')",
                0),
            NULL, group->arena);
    const struct key_operation *read = group->counters;
    for (size_t i = 0; read != NULL && i < count; i++)
        for (uint64_t row = 0; row < read->row_count; row++)
            if (slice_is_word(value_slice(&read->rows[2 * row]), fields[i].variable))
                buffer_printf(text, "%s:%s\r\n", fields[i].name,
                              arena_text(group->arena, value_slice(&read->rows[2 * row + 1])));
}

static void print_clients(struct redis_group *group, struct buffer *text) {
    print_counters(group, &(struct counter_field){"connected_clients", "Threads_connected"}, 1,
                   text);
}

static void print_bytes(const char *name, uint64_t bytes, struct buffer *text) {
    static const char units[] = "BKMGT";
    double number = (double)bytes;
    size_t unit = 0;
    for (; number >= 1024 && units[unit + 1] != '\0'; unit++) number /= 1024;
    buffer_printf(text, "%s:%" PRIu64 "\r\n%s_human:%.*f%c\r\n", name, bytes, name,
                  unit == 0 ? 0 : 2, number, units[unit]);
}

static void print_memory(struct redis_group *group, struct buffer *text) {
    if (!redis_may(group->session, PRIVILEGE(SELECT), REDIS_KEYSPACE_TABLE)) return;
    redis_measure_tables(group->session, group->arena);
    print_bytes("used_memory", group->session->server->redis_stored_bytes, text);
    print_bytes("maxmemory", maxmemory(group->session), text);
    buffer_printf(text, "maxmemory_policy:%s\r\n", maxmemory_policy(group));
}

/* The port accepts no client before the daemon is ready. */
static void print_persistence(struct redis_group *group, struct buffer *text) {
    (void)group;
    buffer_append(text, SLICE_LITERAL("loading:0\r\n"));
}

static void print_stats(struct redis_group *group, struct buffer *text) {
    static const struct counter_field fields[] = {
        {"total_connections_received", "Connections"},
        {"total_commands_processed", "Tessera_redis_commands"},
        {"total_net_input_bytes", "Bytes_received"},
        {"total_net_output_bytes", "Bytes_sent"},
        {"expired_keys", "Tessera_redis_expired_keys"},
        {"evicted_keys", "Tessera_redis_evicted_keys"},
        {"keyspace_hits", "Tessera_redis_keyspace_hits"},
        {"keyspace_misses", "Tessera_redis_keyspace_misses"},
    };
    print_counters(group, fields, ARRAY_COUNT(fields), text);
}

static void print_replication(struct redis_group *group, struct buffer *text) {
    (void)group;
    buffer_append(text, SLICE_LITERAL("role:master\r\n"));
}

static void print_cluster(struct redis_group *group, struct buffer *text) {
    (void)group;
    buffer_append(text, SLICE_LITERAL("cluster_enabled:0\r\n"));
}

static void print_keyspace(struct redis_group *group, struct buffer *text) {
    const struct group_tally *tallies = redis_keyspace_tally(group, 0, TALLY_GROUP_COUNT - 1);
    const uint64_t now_s = (uint64_t)redis_time_ms(group->session->server) / 1000;
    for (uint32_t db = 0; tallies != NULL && db < TALLY_GROUP_COUNT; db++) {
        const struct group_tally tally = tallies[db];
        if (tally.row_count == 0) continue;
        const double left_s = (double)(int64_t)(tally.expiry_sum_s - tally.expiring_count * now_s);
        buffer_printf(text, "db%u:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=%" PRIu64 "\r\n", db,
                      tally.row_count, tally.expiring_count,
                      left_s <= 0 ? 0 : (uint64_t)(left_s * 1000 / (double)tally.expiring_count));
    }
}

static const struct section {
    const char *name;
    void (*print)(struct redis_group *group, struct buffer *text);
    bool is_default;
} sections[] = {
    {"Server", print_server, true},
    {"Clients", print_clients, true},
    {"Memory", print_memory, true},
    {"Persistence", print_persistence, true},
    {"Stats", print_stats, true},
    {"Replication", print_replication, true},
    {"Cluster", print_cluster, true},
    /* The first count after a restart scans, and some libraries send INFO whenever they connect. */
    {"Keyspace", print_keyspace, false},
};

static bool is_wanted(const struct section *section, const struct redis_call *call) {
    bool wanted = call->word_count == 1 && section->is_default;
    for (uint32_t i = 1; i < call->word_count && !wanted; i++) {
        const struct slice word = call->words[i];
        wanted = slice_is_word(word, section->name) || slice_is_word(word, "all") ||
                 slice_is_word(word, "everything") ||
                 (slice_is_word(word, "default") && section->is_default);
    }
    return wanted;
}

void redis_info(struct redis_group *group, const struct redis_call *call) {
    struct buffer text = buffer_of(group->arena);
    group->counters = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(sections); i++) {
        if (!is_wanted(&sections[i], call)) continue;
        buffer_printf(&text, "%s# %s\r\n", text.size > 0 ? "\r\n" : "", sections[i].name);
        sections[i].print(group, &text);
    }
    redis_reply(group, (struct redis_item){.kind = REDIS_VERBATIM, .text = buffer_slice(&text)});
}

/* ---- CONFIG ---- */

/* These only choose between two encodings of a hash in Redis, which no command can tell apart. */
#define HASH_ENCODING_SETTINGS "hash-max-*"

static void config_get(struct redis_group *group, const struct redis_call *call) {
    const struct session *session = group->session;
    const struct slice hash_bytes = redis_integer_text(group, REDIS_PACKED_BYTES_MAX);
    const struct {
        const char *name;
        struct slice value;
    } settings[] = {
        {"appendonly", SLICE_LITERAL("yes")},
        {"databases", redis_integer_text(group, REDIS_DATABASE_COUNT)},
        {"hash-max-listpack-entries", hash_bytes},
        {"hash-max-listpack-value", hash_bytes},
        {"hash-max-ziplist-entries", hash_bytes},
        {"hash-max-ziplist-value", hash_bytes},
        {"maxmemory", redis_integer_text(group, (int64_t)maxmemory(session))},
        {"maxmemory-policy", slice_of_text(maxmemory_policy(group))},
        {"port", redis_integer_text(group, group->client->options.port)},
        {"proto-max-bulk-len",
         redis_integer_text(group, (int64_t)session_packet_bytes_max(session))},
        {"save", SLICE_EMPTY},
        {"timeout", redis_integer_text(group, session_idle_timeout_s(session))},
    };
    const uint32_t map = redis_reply_count(group, REDIS_MAP, 0);
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        const struct slice name = slice_of_text(settings[i].name);
        uint32_t at = 2;
        while (at < call->word_count && !slice_equal_nocase(call->words[at], name) &&
               !redis_glob_matches(call->words[at], name, group->waiter))
            at++;
        if (at == call->word_count) continue;
        redis_reply_string(group, name);
        redis_reply_string(group, settings[i].value);
        group->items[map].number++;
    }
}

/* Returns why CONFIG SET refuses the setting, or NULL. */
static const char *refusal_of(struct redis_group *group, struct slice name, struct slice value) {
    static const char *const policies[] = {"noeviction", "allkeys-random", "volatile-random",
                                           "volatile-ttl"};
    if (redis_glob_matches(SLICE_LITERAL(HASH_ENCODING_SETTINGS), name, group->waiter)) return NULL;
    if (slice_is_word(name, "maxmemory"))
        return "set it in SQL with ALTER DATABASE " REDIS_DATABASE " MAX_STORED_BYTES = N";
    if (!slice_is_word(name, "maxmemory-policy"))
        return "Tessera is configured by SET GLOBAL in SQL";
    if (group->is_exec || group->has_transaction) return "it cannot be set inside a transaction";
    for (size_t i = 0; i < ARRAY_COUNT(policies); i++)
        if (slice_is_word(value, policies[i])) return NULL;
    return "the policy must be noeviction, allkeys-random, volatile-random or volatile-ttl. "
           "Tessera has no LRU or LFU, because a read writes nothing";
}

static void config_set(struct redis_group *group, const struct redis_call *call) {
    const struct slice *policy = NULL;
    for (uint32_t i = 2; i < call->word_count; i += 2) {
        const char *refusal = refusal_of(group, call->words[i], call->words[i + 1]);
        if (slice_is_word(call->words[i], "maxmemory-policy")) policy = &call->words[i + 1];
        if (refusal == NULL) continue;
        redis_reply_error(
            group, arena_printf(group->arena,
                                "ERR CONFIG SET failed (possibly related to argument '%s') - %s",
                                redis_shown(group, call->words[i]), refusal));
        return;
    }
    const struct key_error *error =
        policy == NULL
            ? NULL
            : redis_run_sql(group, arena_printf(group->arena,
                                                "SET PERSIST tessera_redis_maxmemory_policy = '%s'",
                                                redis_shown(group, *policy)));
    if (error != NULL)
        redis_reply_error(group, redis_error_text(group, error));
    else
        redis_reply_status(group, "OK");
}

void redis_config(struct redis_group *group, const struct redis_call *call) {
    if (slice_is_word(call->words[1], "get") && call->word_count > 2)
        config_get(group, call);
    else if (slice_is_word(call->words[1], "set") && call->word_count > 2 &&
             call->word_count % 2 == 0)
        config_set(group, call);
    else
        redis_reply_unknown_subcommand(group, call, "GET and SET");
}

/* ---- others ---- */

void redis_time(struct redis_group *group, const struct redis_call *call) {
    const int64_t now_us = (int64_t)group->session->server->wall_us;
    (void)call;
    redis_reply_count(group, REDIS_ARRAY, 2);
    redis_reply_string(group, redis_integer_text(group, now_us / 1000000));
    redis_reply_string(group, redis_integer_text(group, now_us % 1000000));
}

/* Tools that empty a server send FUNCTION FLUSH. No function can exist, so none has to be
 * deleted. */
void redis_function(struct redis_group *group, const struct redis_call *call) {
    if (slice_is_word(call->words[1], "flush") && call->word_count <= 3)
        redis_reply_status(group, "OK");
    else
        redis_reply_unknown_subcommand(group, call, "FLUSH; use EVAL");
}
