/* sql_peer.c: sends requests to the other SQL daemons and answers theirs, including KILL and SET
 * GLOBAL.
 *
 * A statement that covers the whole server combines its own daemon's data with a reply from each
 * other daemon (scatter-gather). On each daemon one fiber, sql_server_answer_sql_peers, dispatches
 * the incoming requests by topic. This file caches no replies.
 */
#include "sql/catalog/sql_peer.h"

#include "cluster/expiry/expiry.h"
#include "cluster/monitor/tables.h"
#include "cluster/topology.h"
#include "row/text/collation.h"
#include "sql/catalog/account.h"
#include "sql/catalog/consumer.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/metadata_lock.h"
#include "sql/catalog/monitor/info_quotas.h"
#include "sql/catalog/monitor/log_tables.h"
#include "sql/catalog/monitor/operations.h"
#include "sql/catalog/monitor/session_rows.h"
#include "sql/catalog/monitor/statement_pages.h"
#include "sql/catalog/monitor/table_window.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/quota.h"
#include "sql/catalog/script_cache.h"

/* How long a starting SQL daemon waits for the others' global variables. It is short, because
 * daemons that start together cannot answer each other yet. */
#define JOIN_TIMEOUT_MS 300
/* The purge must not wait long for a silent daemon. */
#define INSERT_LIMIT_TIMEOUT_MS 20

enum status sql_peers_query(struct session *session, enum sql_peer_topic topic, struct slice text,
                            struct peer_query_answers *answers_out) {
    const struct peer_query_spec spec = {
        .topic = (uint8_t)topic, .text = text, .timeout_ms = SQL_PEER_TIMEOUT_MS};
    return cluster_query_peers(session_cluster(session), session->waiter, &spec,
                               session->frame->arena, answers_out);
}

bool sql_peers_warn(struct session *session, const struct peer_query_answers *answers) {
    uint32_t missing_count = answers->asked_count;
    for (uint32_t i = 0; i < answers->count; i++)
        missing_count -= answers->items[i].status == STATUS_OK;
    if (missing_count == 0) return false;
    diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                          "%u of %u SQL daemons did not answer, so this statement does not cover "
                          "them; run 'tessera status' to check them",
                          missing_count, answers->asked_count + 1);
    return true;
}

/* ---- the account that looks at other sessions ---- */

struct viewer viewer_of(struct session *session) {
    bool sees_all = (privilege_global(session) & PRIVILEGE(PROCESS)) != 0;
    return (struct viewer){principal_owner(session_principal(session)), sees_all};
}

bool viewer_sees(const struct viewer *viewer, const struct session *session) {
    const struct account_name *account = &session->identity->account;
    return viewer->sees_all || (slice_equal(account->user, viewer->account.user) &&
                                slice_equal(account->host, viewer->account.host));
}

void viewer_encode(const struct viewer *viewer, struct buffer *out) {
    const struct value values[] = {value_of_binary(viewer->account.user),
                                   value_of_binary(viewer->account.host),
                                   value_of_uint(viewer->sees_all)};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) value_encode(&values[i], out);
}

struct viewer viewer_decode(struct reader *reader, struct arena *arena) {
    struct value values[3];
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) values[i] = value_decode(reader, arena);
    if (reader->failed) return (struct viewer){0};
    return (struct viewer){{sql_peer_text(&values[0]), sql_peer_text(&values[1])},
                           values[2].u != 0};
}

/* ---- KILL ---- */

static void order_encode(const struct kill_order *order, struct buffer *out) {
    const struct value values[] = {value_of_uint(order->connection_id), value_of_uint(order->kind),
                                   value_of_binary(order->by.user), value_of_binary(order->by.host),
                                   value_of_uint(order->is_admin ? 1u + order->is_system : 0)};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) value_encode(&values[i], out);
}

struct slice sql_peer_text(const struct value *value) {
    return value->kind == VALUE_STRING ? value_slice(value) : SLICE_EMPTY;
}

static struct kill_order order_decode(struct reader *reader, struct arena *arena) {
    struct value values[5];
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) values[i] = value_decode(reader, arena);
    if (reader->failed) return (struct kill_order){0}; /* No connection has id 0. */
    return (struct kill_order){.connection_id = values[0].u,
                               .kind = values[1].u == KILL_QUERY ? KILL_QUERY : KILL_CONNECTION,
                               .by = {sql_peer_text(&values[2]), sql_peer_text(&values[3])},
                               .is_admin = values[4].u != 0,
                               .is_system = values[4].u == 2};
}

/* Returns whether the session has SYSTEM_USER. A session that has activated any role counts with
 * all the roles of its account, because only the session's own fiber may resolve its active roles.
 */
static bool is_system_session(struct sql_server *server, const struct session *session) {
    const struct account_name *name = &session->identity->account;
    const struct account *account = account_list_find(server->accounts, name->user, name->host);
    if (account == NULL) return false;
    if (value_slice(&session->client.roles.value).size == 0)
        return (account->global & PRIVILEGE(SYSTEM_USER)) != 0;
    struct arena arena;
    arena_open(&arena, server->source, 0);
    bool is_system = privilege_reaches_system_user(server->accounts, account, &arena);
    arena_close(&arena);
    return is_system;
}

void sql_peer_kill_connection(struct session *victim) {
    victim->must_close = 1;
    waiter_cancel(victim->waiter, CANCEL_CONNECTION);
}

static enum status kill_here(struct sql_server *server, const struct kill_order *order) {
    struct session *victim = map_find(&server->sessions_by_id, order->connection_id);
    if (victim == NULL) return STATUS_NOT_FOUND;
    const struct account_name *account = &victim->identity->account;
    bool is_own =
        slice_equal(account->user, order->by.user) && slice_equal(account->host, order->by.host);
    if (!is_own && (!order->is_admin || (!order->is_system && is_system_session(server, victim))))
        return STATUS_DENIED;
    if (order->kind == KILL_CONNECTION) {
        sql_peer_kill_connection(victim);
    } else if (victim->stage->report != NULL) {
        victim->stage->report->is_cancelled = true;
    } else if (victim->command->kind != COMMAND_SLEEPS) {
        waiter_cancel(victim->waiter, CANCEL_QUERY);
    }
    return STATUS_OK;
}

enum status sql_peer_kill(struct session *killer, const struct kill_order *order) {
    uint64_t place = order->connection_id >> CONNECTION_SERIAL_BITS;
    if (place == killer->id >> CONNECTION_SERIAL_BITS) return kill_here(killer->server, order);
    if (place >= SQL_NODES_MAX) return STATUS_NOT_FOUND;
    struct buffer text = buffer_of(killer->frame->arena);
    order_encode(order, &text);
    const struct peer_query_spec spec = {.topic = SQL_PEER_KILL,
                                         .node = (uint16_t)(NODE_SQL_FIRST + place),
                                         .text = buffer_slice(&text),
                                         .timeout_ms = SQL_PEER_TIMEOUT_MS};
    struct peer_query_answers answers;
    enum status status = cluster_query_peers(session_cluster(killer), killer->waiter, &spec,
                                             killer->frame->arena, &answers);
    if (status != STATUS_OK) return status;
    return answers.count == 0 ? STATUS_NOT_FOUND : answers.items[0].status;
}

/* ---- SET GLOBAL ---- */

static void setting_encode(const struct sql_server *server, enum variable variable,
                           struct buffer *out) {
    const struct value name = value_of_binary(slice_of_text(variable_info(variable)->name));
    const struct value value = settings_global(server, variable);
    value_encode(&name, out);
    value_encode(&value, out);
}

/* Encodes the global variables that were set. It omits read-only ones, such as port, and
 * event_scheduler, because each daemon gets those from its own configuration. */
static void settings_encode(const struct sql_server *server, struct buffer *out) {
    for (enum variable variable = 0; variable < VARIABLE_COUNT; variable++) {
        bool is_own = variable_info(variable)->change == VARIABLE_FIXED ||
                      variable == VARIABLE_event_scheduler;
        if (!is_own && variable_store_find(&server->globals, variable) != NULL)
            setting_encode(server, variable, out);
    }
}

/* Whether a value comes from a SET GLOBAL that is running now, or from one before this daemon
 * started. In the second case a persisted value takes precedence. */
enum setting_origin { SETTING_IS_SET, SETTING_WAS_SET };

static void settings_apply(struct sql_server *server, struct slice text, enum setting_origin origin,
                           struct arena *arena) {
    struct reader reader = reader_of(text);
    while (reader_left(&reader) > 0) {
        const struct value name = value_decode(&reader, arena);
        const struct value value = value_decode(&reader, arena);
        enum variable variable = variable_find(sql_peer_text(&name));
        bool is_known =
            variable != VARIABLE_COUNT && variable_info(variable)->change != VARIABLE_FIXED;
        if (reader.failed || !is_known) continue;
        bool is_mine = origin == SETTING_WAS_SET && persisted_is_seen(server->persisted, variable);
        if (!is_mine && persisted_is_legal(server, variable, &value))
            settings_apply_global(server, variable, &value);
    }
}

enum status sql_peers_set(struct session *session, enum variable variable) {
    struct buffer text = buffer_of(session->frame->arena);
    struct peer_query_answers answers;
    setting_encode(session->server, variable, &text);
    return sql_peers_query(session, SQL_PEER_SETTING, buffer_slice(&text), &answers);
}

enum status sql_peers_join(struct sql_server *server, struct waiter *waiter) {
    const struct peer_query_spec spec = {.topic = SQL_PEER_SETTINGS, .timeout_ms = JOIN_TIMEOUT_MS};
    struct cluster *cluster = server->options.cluster;
    struct peer_query_answers answers = {0};
    struct arena arena;
    /* A daemon in safe mode ignores the values of SET PERSIST. It must not copy the other daemons'
     * values either, because they include the persisted ones. */
    if (!persisted_is_loaded(server)) return STATUS_OK;
    arena_open(&arena, server->source, 0);
    enum status status = cluster_wait_sql_peers(cluster, waiter, JOIN_TIMEOUT_MS);
    if (status == STATUS_OK) status = cluster_query_peers(cluster, waiter, &spec, &arena, &answers);
    if (status == STATUS_OK && answers.count > 0)
        settings_apply(server, answers.items[0].text, SETTING_WAS_SET,
                       &arena); /* All daemons have the same values. */
    arena_close(&arena);
    return status;
}

/* ---- limits of inserts ---- */

void sql_peers_limit_inserts(struct session *session, const struct insert_limit *limit) {
    uint8_t bytes[16];
    struct writer text = writer_of(bytes, sizeof bytes);
    writer_u64(&text, limit->table_id);
    writer_u32(&text, limit->rows_per_s);
    writer_u32(&text, limit->duration_ms);
    const struct peer_query_spec spec = {.topic = SQL_PEER_INSERT_LIMIT,
                                         .text = writer_written(&text),
                                         .timeout_ms = INSERT_LIMIT_TIMEOUT_MS};
    struct peer_query_answers answers;
    cluster_limit_inserts(session_cluster(session), limit);
    const enum status status = cluster_query_peers(session_cluster(session), session->waiter, &spec,
                                                   session->frame->arena, &answers);
    CHECK(status == STATUS_OK || status == STATUS_CANCELLED);
}

static enum status insert_limit_answer(struct sql_server *server, struct reader *question) {
    struct insert_limit limit = {.table_id = reader_u64(question)};
    limit.rows_per_s = reader_u32(question);
    limit.duration_ms = reader_u32(question);
    if (question->failed) return STATUS_CORRUPT;
    cluster_limit_inserts(server->options.cluster, &limit);
    return STATUS_OK;
}

/* ---- answering ---- */

static void answer(struct sql_server *server, struct incoming_query *question) {
    struct reader reader = reader_of(question->text);
    struct arena arena;
    enum status status = STATUS_OK;
    arena_open(&arena, server->source, 0);
    struct buffer text = buffer_of(&arena);
    if (question->topic == SQL_PEER_KILL) {
        const struct kill_order order = order_decode(&reader, &arena);
        status = kill_here(server, &order);
    } else if (question->topic == SQL_PEER_CONNECTIONS) {
        connections_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_COUNTERS) {
        counters_answer(server, &text);
    } else if (question->topic == SQL_PEER_SETTING) {
        settings_apply(server, question->text, SETTING_IS_SET, &arena);
    } else if (question->topic == SQL_PEER_SETTINGS) {
        settings_encode(server, &text);
    } else if (question->topic == SQL_PEER_USE) {
        limit_answer(server, &reader, &arena, &text);
    } else if (question->topic == SQL_PEER_TABLE_USES) {
        status = table_use_answer(server, &reader, &arena);
    } else if (question->topic == SQL_PEER_METADATA_LOCKS) {
        metadata_locks_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_SESSION_ROWS) {
        status = session_rows_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_VERDICT) {
        metadata_deadlock_answer(server, &reader);
    } else if (question->topic == SQL_PEER_QUOTA_USE) {
        quota_use_answer(server, &text);
    } else if (question->topic == SQL_PEER_QUOTA_CONNECTIONS) {
        quota_connections_answer(server, question->text, &text);
    } else if (question->topic == SQL_PEER_DATABASE_QUOTAS) {
        database_quotas_answer(server->options.cluster, &reader, &text);
    } else if (question->topic == SQL_PEER_TABLE_IO) {
        table_io_answer(server->options.cluster, &reader, &text);
    } else if (question->topic == SQL_PEER_RESET_TABLE_IO) {
        cluster_reset_io(server->options.cluster);
    } else if (question->topic == SQL_PEER_OPERATIONS) {
        operations_answer(server, &text);
    } else if (question->topic == SQL_PEER_REPLICAS) {
        consumers_answer(server, &text);
    } else if (question->topic == SQL_PEER_BINLOG_FILE) {
        consumers_file_answer(server, &text);
    } else if (question->topic == SQL_PEER_LOGS) {
        status = log_tables_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_SUPERSEDE) {
        consumers_supersede_answer(server, &reader, &arena);
    } else if (question->topic == SQL_PEER_INSERT_LIMIT) {
        status = insert_limit_answer(server, &reader);
    } else if (question->topic == SQL_PEER_STATEMENTS) {
        status = statement_pages_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_RESET_STATEMENTS) {
        status = statement_pages_answer_reset(server, &reader);
    } else if (question->topic == SQL_PEER_SCRIPTS) {
        status = script_cache_answer(server, &reader, &text);
    } else if (question->topic == SQL_PEER_FORGET_USE) {
        limit_forget_all(server);
    } else {
        status = STATUS_UNSUPPORTED; /* A newer release sent the topic. */
    }
    cluster_answer(server->options.cluster, question, status, buffer_slice(&text));
    arena_close(&arena);
}

void sql_server_answer_sql_peers(struct sql_server *server, struct waiter *waiter) {
    struct cluster *cluster = server->options.cluster;
    for (struct incoming_query *question;
         (question = cluster_next_peer_query(cluster, waiter)) != NULL;)
        answer(server, question);
}
