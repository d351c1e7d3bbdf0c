/* fake_sql.c: fake sessions and accounts for testing server/ alone (fake_sql.h). */
#include "tests/unit/server/fake_sql.h"

#include <stdlib.h>
#include <string.h>

#include "protocol/mysql/protocol.h"
#include "sql/session/named_lock.h"
#include "sql/session/statement_kind.h"

struct sql_server {
    struct sql_counters counters;
    char salted[SCRAMBLE_STORED_BYTES_MAX], native[SCRAMBLE_STORED_BYTES_MAX];
    struct slice salted_text, native_text;
    struct sql_limits limits;
};

struct prepared_statement {
    uint32_t id;
};

struct session {
    struct sql_server *server;
    struct session_options options;
    struct prepared_statement prepared;
    struct arena arena;
    struct chunk_source *source;
    struct session *next;
    bool must_close;
};

struct sql_server *sql_server_open(const struct sql_server_options *options) {
    struct sql_server *server = calloc(1, sizeof *server);
    /* A first login waits while the worker makes an RSA key pair, which is very slow under qemu. */
    server->limits = (struct sql_limits){.connect_timeout_s = 300};
    if (options->variable_count == 1) /* The only variable that tests pass is max_connections. */
        server->limits.connections_max =
            strtoul((const char *)options->variable_values[0].data, NULL, 10);
    static const uint8_t salt[SCRAMBLE_SALT_BYTES] = "abcdefghijklmnopqrst";
    server->salted_text = scramble_make_stored(SLICE_LITERAL("lovelace"), salt, server->salted);
    server->native_text = scramble_make_native(SLICE_LITERAL("lovelace"), server->native);
    return server;
}

void sql_server_close(struct sql_server *server) { free(server); }

struct sql_limits sql_server_limits(const struct sql_server *server) {
    return server->limits;
}

bool sql_server_set_resident(struct sql_server *server, uint64_t bytes, uint64_t budget_bytes) {
    (void)server;
    (void)bytes;
    (void)budget_bytes;
    return false;
}

void sql_server_set_clock(struct sql_server *server, uint64_t wall_us) {
    (void)server;
    CHECK(wall_us > 0);
}

enum status sql_server_bootstrap(struct sql_server *server, struct waiter *waiter) {
    (void)server;
    (void)waiter;
    return STATUS_OK;
}

enum status sql_server_reset_root(struct sql_server *server, struct waiter *waiter,
                                  struct slice password) {
    (void)password;
    return sql_server_bootstrap(server, waiter);
}

void sql_server_answer_sql_peers(struct sql_server *server, struct waiter *waiter) {
    (void)server;
    while (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
}

void sql_server_purge(struct sql_server *server, struct waiter *waiter) {
    sql_server_answer_sql_peers(server, waiter);
}

void sql_server_sweep_redis(struct sql_server *server, struct waiter *waiter) {
    sql_server_answer_sql_peers(server, waiter);
}

bool sql_server_has_connection(const struct sql_server *server, uint64_t connection_id) {
    (void)server;
    (void)connection_id;
    return false;
}

struct sql_counters *sql_server_counters(struct sql_server *server) {
    return &server->counters;
}

const char *sql_server_running_statement(const struct sql_server *server,
                                         uint64_t *connection_id_out) {
    (void)server;
    *connection_id_out = 0;
    return NULL;
}

struct slice sql_server_default_database(const struct sql_server *server,
                                         const struct waiter *waiter) {
    (void)server;
    (void)waiter;
    return SLICE_EMPTY;
}

const char *statement_kind_of(const struct sql_server *server, const struct waiter *waiter) {
    (void)server;
    (void)waiter;
    return "internal";
}

void sql_server_describe(const struct sql_server *server, struct json_builder *json) {
    (void)server;
    (void)json;
}

void sql_server_read_workload(struct sql_server *server, uint64_t cursor, uint64_t until_wall_us,
                              struct json_builder *json) {
    (void)server;
    (void)cursor;
    (void)until_wall_us;
    (void)json;
}

/* Waits until it is cancelled, because the fake has no scheduled events. */
struct sql_event *sql_event_next(struct sql_server *server, struct waiter *waiter) {
    (void)server;
    while (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
    return NULL;
}

void sql_event_run(struct sql_event *event, struct waiter *waiter, uint64_t connection_id) {
    (void)event;
    (void)waiter;
    (void)connection_id;
}

void sql_event_close(struct sql_event *event) { (void)event; }

/* Waits until it is cancelled, because the fake has no replication channels. */
struct sql_channel *sql_channel_next(struct sql_server *server, struct waiter *waiter) {
    (void)sql_event_next(server, waiter);
    return NULL;
}

void sql_channel_run(struct sql_channel *run, struct waiter *waiter, struct source_link *link,
                     uint64_t connection_id) {
    (void)run;
    (void)waiter;
    (void)link;
    (void)connection_id;
}

void sql_channel_close(struct sql_channel *run) { (void)run; }

enum status sql_account_find(struct sql_server *server, struct waiter *waiter, struct slice user,
                             struct slice host, struct sql_account *account_out) {
    (void)waiter;
    if (!slice_equal(host, SLICE_LITERAL("localhost"))) return STATUS_NOT_FOUND;
    *account_out = (struct sql_account){
        .user = user, .host_pattern = host, .plugin = SLICE_LITERAL("caching_sha2_password")};
    if (slice_equal(user, SLICE_LITERAL("root"))) return STATUS_OK;
    account_out->stored = server->salted_text;
    if (slice_equal(user, SLICE_LITERAL("ada"))) return STATUS_OK;
    account_out->plugin = SLICE_LITERAL("mysql_native_password");
    account_out->stored = server->native_text;
    return slice_equal(user, SLICE_LITERAL("ada_native")) ? STATUS_OK : STATUS_NOT_FOUND;
}

void sql_account_refresh(struct sql_server *server, struct waiter *waiter,
                         const struct sql_account *account) {
    (void)server;
    (void)waiter;
    (void)account;
}

bool sql_account_denies(struct sql_server *server, const struct sql_account *account,
                        const struct sql_login *login, struct sql_refusal *refusal) {
    (void)server;
    (void)account;
    (void)login;
    (void)refusal;
    return false;
}

void sql_account_failed(struct sql_server *server, const struct sql_account *account) {
    (void)server;
    (void)account;
}

bool sql_account_is_locked_out(struct sql_server *server, const struct sql_account *account,
                               const struct sql_login *login, struct sql_refusal *refusal) {
    return sql_account_denies(server, account, login, refusal);
}

bool sql_account_refuses(struct sql_server *server, const struct sql_account *account,
                         const struct sql_login *login, struct sql_refusal *refusal) {
    return sql_account_denies(server, account, login, refusal);
}

bool session_admit(struct session *session, uint64_t connection_count,
                   struct sql_refusal *refusal) {
    *refusal = (struct sql_refusal){ER_CON_COUNT_ERROR, "Too many connections"};
    return connection_count <= session->server->limits.connections_max;
}

enum sql_tls_demand sql_server_tls_demand(struct sql_server *server) {
    (void)server;
    return SQL_TLS_DEMAND_NONE;
}

bool sql_server_is_open_to_all(const struct sql_server *server) {
    (void)server;
    return false;
}

struct session *session_open(struct sql_server *server, const struct session_options *options) {
    struct session *session = calloc(1, sizeof *session);
    session->server = server;
    session->options = *options;
    return session;
}

void session_close(struct session *session) { free(session); }

static void reply_fake_error(struct result_sink *sink, const char *message) {
    sink->error(sink, 1064, "42000", slice_of_text(message));
}

enum status session_use(struct session *session, struct slice database, struct result_sink *sink) {
    (void)session;
    if (slice_equal(database, SLICE_LITERAL("test"))) return STATUS_OK;
    sink->error(sink, 1049, "42000", SLICE_LITERAL("Unknown database"));
    return STATUS_NOT_FOUND;
}

void session_run_init_connect(struct session *session, struct result_sink *sink) {
    (void)session, (void)sink;
}

void session_reset(struct session *session) { (void)session; }

static void reply_rows(struct result_sink *sink, uint32_t count) {
    struct result_column column = {.name = SLICE_LITERAL("1"), .type = column_type_bigint(0)};
    enum status status = STATUS_OK;
    sink->columns(sink, &column, 1);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct value value = value_of_int(i + 1);
        status = sink->row(sink, &value, 1);
    }
    sink->end(sink, &(struct result_end){.status = RESULT_AUTOCOMMIT});
}

static void reply_after_sleep(struct session *session, struct result_sink *sink) {
    struct waiter *waiter = session->options.waiter;
    waiter->deadline_us = waiter->now_us + 20000;
    uint64_t until_us = waiter->deadline_us;
    while (waiter->now_us < until_us)
        if (waiter_wait(waiter, WAIT_DEADLINE) == WAIT_CANCELLED) {
            sink->error(sink, 1317, "70100", SLICE_LITERAL("interrupted"));
            return;
        }
    waiter->deadline_us = UINT64_MAX;
    reply_rows(sink, 1);
}

void session_query(struct session *session, struct slice text, struct result_sink *sink) {
    session->server->counters.questions++;
    if (slice_equal(text, SLICE_LITERAL("SLEEP")))
        reply_after_sleep(session, sink);
    else if (slice_equal(text, SLICE_LITERAL("ROWS")))
        reply_rows(sink, 100000);
    else if (slice_equal_nocase(text, SLICE_LITERAL("SELECT 1")) ||
             slice_equal_nocase(text, SLICE_LITERAL("select @@version_comment limit 1")))
        reply_rows(sink, 1);
    else
        reply_fake_error(sink, "only SELECT 1, SLEEP and ROWS are known here");
}

enum status session_prepare(struct session *session, struct slice text, struct result_sink *sink,
                            struct prepared_describe *describe_out) {
    (void)text;
    (void)sink;
    session->prepared.id = 1;
    *describe_out = (struct prepared_describe){.statement_id = 1, .parameter_count = 1};
    return STATUS_OK;
}

struct prepared_statement *session_prepared(struct session *session, uint32_t statement_id) {
    return statement_id != 0 && statement_id == session->prepared.id ? &session->prepared : NULL;
}

void session_prefetch_prepared(const struct prepared_statement *prepared) { (void)prepared; }

void session_prefetch_execution(const struct session *session,
                                const struct prepared_statement *prepared) {
    (void)session;
    (void)prepared;
}

void session_execute(struct session *session, struct prepared_statement *statement,
                     const struct value *values, enum cursor_kind cursor,
                     struct result_sink *sink) {
    (void)session;
    (void)statement;
    (void)values;
    (void)cursor;
    reply_rows(sink, 1);
}

/* The fake never looks ahead, so it queues no command. */
void session_set_pipeline(struct session *session, struct pipeline *pipeline) {
    (void)session, (void)pipeline;
}

bool session_has_queued(const struct session *session) {
    (void)session;
    return false;
}

void session_run_queued(struct session *session, struct result_sink *sink) {
    (void)session, (void)sink;
    UNREACHABLE();
}

void session_fetch(struct session *session, struct prepared_statement *statement,
                   uint32_t row_count, struct result_sink *sink) {
    (void)session;
    (void)statement;
    reply_rows(sink, row_count);
}

void session_refuse_for_memory(struct session *session, struct result_sink *sink) {
    (void)session;
    sink->error(sink, ER_DA_CONN_LIMIT, "HY000", SLICE_LITERAL("no memory"));
}

void session_statement_reset(struct session *session, struct prepared_statement *statement) {
    (void)session;
    (void)statement;
}

void session_statement_close(struct session *session, uint32_t statement_id) {
    CHECK(session->prepared.id == statement_id);
    session->prepared.id = 0;
}

void session_field_list(struct session *session, struct slice table, struct slice wildcard,
                        struct result_sink *sink) {
    (void)session;
    (void)table;
    (void)wildcard;
    reply_rows(sink, 0);
}

void session_register_replica(struct session *session, const struct replica_report *report,
                              struct result_sink *sink) {
    (void)session;
    (void)report;
    sink->ok(sink, &(struct result_ok){0});
}

void session_dump_binlog(struct session *session, const struct dump_request *request,
                         struct event_sink *events, struct result_sink *sink) {
    (void)session;
    (void)request;
    (void)events;
    sink->ok(sink, &(struct result_ok){0});
}

bool session_is_dumping(const struct session *session) {
    (void)session;
    return false;
}

enum status session_kill(struct session *killer, uint64_t connection_id, enum kill_kind kind) {
    (void)killer;
    (void)connection_id;
    (void)kind;
    return STATUS_NOT_FOUND;
}

bool session_must_close(const struct session *session) { return session->must_close; }

bool session_has_work_open(const struct session *session) {
    (void)session;
    return false;
}

struct session_work session_work_of(const struct session *session) {
    (void)session;
    return (struct session_work){.kind = "a statement"};
}

bool session_is_in_doubt(const struct session *session) {
    (void)session;
    return false;
}

uint16_t session_status_flags(const struct session *session) {
    (void)session;
    return RESULT_AUTOCOMMIT;
}

void session_set_multi_statements(struct session *session, uint32_t is_on) {
    (void)session;
    (void)is_on;
}

uint64_t session_packet_bytes_max(const struct session *session) {
    (void)session;
    return 64 * MIB;
}

bool session_knows_vectors(const struct session *session) {
    (void)session;
    return false;
}

uint32_t session_write_timeout_s(const struct session *session) {
    (void)session;
    return 60;
}

uint32_t session_idle_timeout_s(const struct session *session) {
    (void)session;
    return 28800;
}

uint32_t sql_find_blockers(struct sql_server *server, const struct blocker_search *search,
                           struct arena *arena, struct blocking_session **sessions_out) {
    (void)server;
    (void)search;
    (void)arena;
    *sessions_out = NULL;
    return 0;
}

bool named_lock_is_of_archiver(const struct session *session) {
    (void)session;
    return false;
}

/* ---- the logs ---- */

void sql_log_login(struct sql_server *server, const struct sql_access *access) {
    (void)server, (void)access;
}
void sql_log_logout(struct sql_server *server, const struct sql_access *access) {
    (void)server, (void)access;
}
void session_ping(struct session *session) { (void)session; }

void session_log_command(struct session *session, const char *name, struct slice argument) {
    (void)session, (void)name, (void)argument;
}
