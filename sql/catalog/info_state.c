/* info_state.c: the virtual tables of variables, status counters and plugins, and the empty tables.
 */
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/txn/lock_report.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/monitor/resources.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/digest_table.h"
#include "sql/session/log/query_log.h"
#include "sql/session/plan_cache.h"

enum status info_nothing(struct info_row *row) {
    CHECK(row->at == 0);
    return STATUS_OK;
}

enum status info_truncate_nothing(struct session *session) {
    (void)session;
    return STATUS_OK;
}

bool info_wants_name(struct info_row *row, const char *name) {
    if (row->wants == NULL) return true;
    row->values[0] =
        value_of_string(slice_of_text(name), row->definition->columns[0].type.collation);
    return row->wants(row->to, row->values, 1);
}

/* Drivers list a few variables at each login, which must not wait for other nodes. */
static bool wants_variable(struct info_row *row, enum variable variable) {
    const bool is_remote =
        binlog_variable_is_remote(variable) || variable == VARIABLE_innodb_buffer_pool_size;
    return !is_remote || info_wants_name(row, variable_info(variable)->name);
}

static enum status rows_of_variables(struct info_row *row, enum ast_scope scope) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < VARIABLE_COUNT && status == STATUS_OK; i++) {
        enum variable variable = (enum variable)i;
        bool is_there =
            scope != AST_SCOPE_GLOBAL || (variable_info(variable)->scope & VARIABLE_GLOBAL) != 0;
        if (!is_there || !wants_variable(row, variable)) continue;
        struct value value;
        status = resources_read_variable(row->session, scope, variable, &value);
        if (status != STATUS_OK) break;
        info_literal(row, variable_info(variable)->name);
        info_copy(row, variable_text(variable, &value, row->arena));
        status = info_emit(row);
    }
    return status;
}

enum status info_session_variables(struct info_row *row) {
    return rows_of_variables(row, AST_SCOPE_NONE);
}

enum status info_global_variables(struct info_row *row) {
    return rows_of_variables(row, AST_SCOPE_GLOBAL);
}

enum status info_mysql_gtid_executed(struct info_row *row) {
    struct binlog_status position;
    enum status status = binlog_position(row->session, &position);
    for (uint32_t i = 0; status == STATUS_OK && i < position.executed.count; i++) {
        const struct gtid_range *range = &position.executed.ranges[i];
        struct buffer uuid = buffer_of(row->arena);
        gtid_uuid_print(range->source.uuid, &uuid);
        info_text(row, buffer_slice(&uuid));
        info_int(row, (int64_t)range->first);
        info_int(row, (int64_t)range->last);
        info_text(row, gtid_tag(&range->source));
        status = info_emit(row);
    }
    return status;
}

/* ---- status counters ---- */

enum { COUNTERS_MAX = TALLY_COUNT + 100 };

enum counter_sum { COUNTER_ADDS, COUNTER_GREATEST, COUNTER_OWN /* per session */ };
struct counter {
    const char *name; /* NULL for a Com_* counter, whose name comes from tally_name. */
    uint64_t number;
    enum counter_sum sum; /* How the values of several daemons are combined. */
};

static uint32_t put_connections(const struct sql_server *server, struct counter *out) {
    const struct sql_counters *counters = &server->counters;
    const struct counter list[] = {
        {"Aborted_clients", counters->aborted_clients, COUNTER_ADDS},
        {"Aborted_connects", counters->aborted_connects, COUNTER_ADDS},
        {"Bytes_received", counters->bytes_received, COUNTER_ADDS},
        {"Bytes_sent", counters->bytes_sent, COUNTER_ADDS},
        {"Connections", counters->connections, COUNTER_ADDS},
        {"Max_used_connections", counters->max_used_connections, COUNTER_ADDS},
        {"Prepared_stmt_count", server->quotas.used[QUOTA_PREPARED_STATEMENTS], COUNTER_ADDS},
        {"Queries", counters->questions, COUNTER_ADDS},
        {"Slow_queries", counters->slow_queries, COUNTER_ADDS},
        {"Threads_cached", 0, COUNTER_ADDS},
        {"Threads_connected", counters->threads_connected, COUNTER_ADDS},
        {"Threads_created", counters->connections, COUNTER_ADDS},
        {"Threads_running", counters->threads_running, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_executions(const struct work_counts *work, struct counter *out) {
    const struct exec_counts *executed = &work->executed;
    const struct counter list[] = {
        {"Created_tmp_disk_tables", executed->tables_on_disk, COUNTER_OWN},
        {"Created_tmp_files", executed->files, COUNTER_OWN},
        {"Created_tmp_tables", executed->kept_tables, COUNTER_OWN},
        {"Questions", work->questions, COUNTER_OWN},
        {"Select_full_join", executed->full_joins, COUNTER_OWN},
        {"Select_full_range_join", executed->range_joins, COUNTER_OWN},
        {"Select_range", executed->ranges, COUNTER_OWN},
        /* MySQL counts joins that choose an index anew for each row. Tessera has none. */
        {"Select_range_check", 0, COUNTER_OWN},
        {"Select_scan", executed->scans, COUNTER_OWN},
        {"Sort_merge_passes", executed->sort_merges, COUNTER_OWN},
        {"Sort_range", executed->sort_ranges, COUNTER_OWN},
        {"Sort_rows", executed->sort_rows, COUNTER_OWN},
        {"Sort_scan", executed->sort_scans, COUNTER_OWN},
        {"Tessera_replans", executed->replans, COUNTER_OWN},
        {"Tessera_shard_requests", work->shard_requests, COUNTER_OWN},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_handlers(const struct work_counts *work, struct counter *out) {
    const struct exec_counts *executed = &work->executed;
    const struct transaction_counts *transactions = &work->transactions;
    const struct counter list[] = {
        {"Handler_commit", transactions->commits, COUNTER_OWN},
        {"Handler_delete", executed->rows_deleted, COUNTER_OWN},
        {"Handler_prepare", transactions->prepares, COUNTER_OWN},
        {"Handler_read_first", executed->whole_reads, COUNTER_OWN},
        {"Handler_read_key", executed->keys_read, COUNTER_OWN},
        {"Handler_rollback", transactions->rollbacks, COUNTER_OWN},
        {"Handler_savepoint", transactions->savepoints, COUNTER_OWN},
        {"Handler_savepoint_rollback", transactions->savepoint_rollbacks, COUNTER_OWN},
        {"Handler_update", executed->rows_updated, COUNTER_OWN},
        {"Handler_write", executed->rows_inserted, COUNTER_OWN},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

/* Adds the counters of the table cache. An open table is a decoded definition, which all sessions
 * share. */
static uint32_t put_tables(const struct sql_server *server, const struct work_counts *work,
                           struct counter *out) {
    const struct schema_counts tables = schema_counts(server->options.cluster);
    const struct counter list[] = {
        {"Open_table_definitions", tables.opened - tables.closed, COUNTER_ADDS},
        {"Open_tables", tables.opened - tables.closed, COUNTER_ADDS},
        {"Opened_table_definitions", tables.opened, COUNTER_ADDS},
        {"Opened_tables", tables.opened, COUNTER_ADDS},
        {"Table_locks_immediate", work->transactions.tables_passed, COUNTER_ADDS},
        {"Table_locks_waited", work->transactions.tables_waited, COUNTER_ADDS},
        {"Table_open_cache_hits", tables.hits, COUNTER_ADDS},
        {"Table_open_cache_misses", tables.opened, COUNTER_ADDS},
        {"Table_open_cache_overflows", tables.overflows, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_server(const struct sql_server *server, struct counter *out) {
    const struct plan_cache_counts plans = plan_cache_counts(server->plans);
    uint64_t since_us = MIN(server->wall_us, server->counters.started_wall_us);
    uint64_t up_s = (server->wall_us - since_us) / 1000000;
    const struct counter list[] = {
        {"Global_connection_memory", server->quotas.used[QUOTA_MEMORY_BYTES], COUNTER_ADDS},
        {"Tessera_plan_cache_bytes", plans.bytes, COUNTER_ADDS},
        {"Tessera_plan_cache_hits", plans.hits, COUNTER_ADDS},
        {"Tessera_plan_cache_misses", plans.misses, COUNTER_ADDS},
        {"Uptime", up_s, COUNTER_GREATEST},
        {"Uptime_since_flush_status", up_s, COUNTER_GREATEST},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_expiry(const struct sql_server *server, struct counter *out) {
    const struct expiry_counts writers = cluster_expiry_counts(server->options.cluster);
    const struct counter list[] = {
        {"Tessera_expiry_failed_batches", server->purge_counts.failed_batches, COUNTER_ADDS},
        {"Tessera_expiry_insert_delay_ms", writers.delay_us / 1000, COUNTER_ADDS},
        {"Tessera_expiry_passes", server->purge_counts.passes, COUNTER_ADDS},
        {"Tessera_expiry_purged_rows", server->purge_counts.rows, COUNTER_ADDS},
        {"Tessera_expiry_replaced_rows", writers.replaced_rows, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_redis(const struct redis_counts *counts, struct counter *out) {
    const struct counter list[] = {
        {"Tessera_redis_commands", counts->commands, COUNTER_ADDS},
        {"Tessera_redis_evicted_keys", counts->evicted_keys, COUNTER_ADDS},
        {"Tessera_redis_expired_keys", counts->expired_keys, COUNTER_ADDS},
        {"Tessera_redis_keyspace_hits", counts->hits, COUNTER_ADDS},
        {"Tessera_redis_keyspace_misses", counts->misses, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

/* A wait is a finished statement that has waited for row locks, and the times are in milliseconds.
 */
static uint32_t put_row_locks(const struct sql_server *server, struct counter *out) {
    const struct wait_total *total = &server->wait_totals[WAIT_ROW_LOCK];
    const struct counter list[] = {
        {"Innodb_row_lock_time", total->sum_us / 1000, COUNTER_ADDS},
        {"Innodb_row_lock_time_max", total->max_us / 1000, COUNTER_GREATEST},
        {"Innodb_row_lock_waits", total->count, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_rows(const struct work_counts *work, struct counter *out) {
    const struct counter list[] = {
        {"Innodb_rows_deleted", work->executed.rows_deleted, COUNTER_ADDS},
        {"Innodb_rows_inserted", work->executed.rows_inserted, COUNTER_ADDS},
        {"Innodb_rows_read", work->rows_examined, COUNTER_ADDS},
        {"Innodb_rows_updated", work->executed.rows_updated, COUNTER_ADDS},
    };
    memcpy(out, list, sizeof list);
    return ARRAY_COUNT(list);
}

static uint32_t put_logs(const struct sql_server *server, struct counter *out) {
    static const char *const names[QUERY_LOG_COUNT] = {
        [QUERY_LOG_SLOW] = "Tessera_slow_log_dropped",
        [QUERY_LOG_GENERAL] = "Tessera_general_log_dropped",
        [QUERY_LOG_AUDIT] = "Tessera_audit_log_dropped"};
    for (enum query_log_kind kind = 0; kind < QUERY_LOG_COUNT; kind++)
        out[kind] =
            (struct counter){names[kind], query_log_dropped_count(server, kind), COUNTER_ADDS};
    return QUERY_LOG_COUNT;
}

/* Fills `out` with all counters, starting with the Com_* ones, and returns their number. */
static uint32_t counters_of(const struct sql_server *server, const struct work_counts *work,
                            struct counter out[COUNTERS_MAX]) {
    uint32_t count = 0;
    for (; count < TALLY_COUNT; count++)
        out[count] = (struct counter){.number = work->tallies[count], .sum = COUNTER_OWN};
    count += put_connections(server, out + count);
    count += put_executions(work, out + count);
    count += put_handlers(work, out + count);
    count += put_tables(server, work, out + count);
    count += put_server(server, out + count);
    count += put_expiry(server, out + count);
    out[count++] = (struct counter){"Performance_schema_digest_lost",
                                    digest_table_lost_count(server->digests), COUNTER_ADDS};
    count += put_row_locks(server, out + count);
    count += put_logs(server, out + count);
    out[count++] = (struct counter){"Ssl_accepts", server->counters.tls_accepts, COUNTER_ADDS};
    count += put_rows(work, out + count);
    count += put_redis(&server->redis_counts, out + count);
    CHECK(count <= COUNTERS_MAX);
    return count;
}

static uint32_t counters_of_daemon(const struct sql_server *server,
                                   struct counter out[COUNTERS_MAX]) {
    struct work_counts work = server->flushed_counts;
    LIST_EACH(link, &server->sessions) {
        work_counts_add(&work, &CONTAINER_OF(link, struct session, link)->counts);
    }
    return counters_of(server, &work, out);
}

void counters_answer(const struct sql_server *server, struct buffer *out) {
    struct counter counters[COUNTERS_MAX];
    uint32_t count = counters_of_daemon(server, counters);
    for (uint32_t i = 0; i < count; i++) {
        struct value value = value_of_uint(counters[i].number);
        value_encode(&value, out);
    }
}

static void counters_add(struct counter *counters, uint32_t count, struct slice text,
                         struct arena *arena) {
    struct reader reader = reader_of(text);
    for (uint32_t i = 0; i < count; i++) {
        struct value value = value_decode(&reader, arena);
        if (reader.failed) return;
        if (counters[i].sum != COUNTER_GREATEST)
            counters[i].number += value.u;
        else
            counters[i].number = MAX(counters[i].number, value.u);
    }
}

static enum status rows_of_counters(struct info_row *row, const struct counter *counters,
                                    uint32_t count) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        info_literal(row, counters[i].name != NULL
                              ? counters[i].name
                              : arena_printf(row->arena, "Com_%s", tally_name((enum tally)i)));
        info_literal(row, arena_printf(row->arena, "%llu", (unsigned long long)counters[i].number));
        status = info_emit(row);
    }
    return status;
}

static uint64_t counter_named(const struct counter *counters, uint32_t count, const char *name) {
    for (uint32_t i = TALLY_COUNT; i < count; i++)
        if (strcmp(counters[i].name, name) == 0) return counters[i].number;
    UNREACHABLE();
}

/* Emits the counters of row locks that are no sums over the SQL daemons. Only the shards know the
 * current waits. */
static enum status rows_of_row_locks(struct info_row *row, const struct counter *sums,
                                     uint32_t sum_count, enum storage_health *health_io) {
    const uint64_t wait_count = counter_named(sums, sum_count, "Innodb_row_lock_waits");
    const uint64_t wait_ms = counter_named(sums, sum_count, "Innodb_row_lock_time");
    struct counter counters[] = {
        {"Innodb_row_lock_time_avg", wait_ms / MAX(wait_count, (uint64_t)1), COUNTER_ADDS},
        {"Innodb_row_lock_current_waits", 0, COUNTER_ADDS}};
    struct lock_reports reports;
    if (!info_wants_name(row, counters[1].name)) return rows_of_counters(row, counters, 1);
    enum status status = cluster_lock_report(session_cluster(row->session), row->session->waiter,
                                             LOCK_REPORT_WAIT_COUNT, row->arena, &reports);
    if (status == STATUS_CANCELLED) return status;
    counters[1].number = reports.wait_count;
    if (reports.silent_count > 0) {
        *health_io = STORAGE_IS_SILENT;
        diagnostics_warn_text(row->session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "%s is incomplete, because %u of the shards did not answer",
                              counters[1].name, reports.silent_count);
    }
    return rows_of_counters(row, counters, status == STATUS_OK ? 2 : 1);
}

static enum status rows_of_tls(struct info_row *row) {
    const struct session *session = row->session;
    info_literal(row, "Ssl_cipher");
    info_literal(row, session->identity->tls_cipher != NULL ? session->identity->tls_cipher : "");
    enum status status = info_emit(row);
    if (status != STATUS_OK) return status;
    info_literal(row, "Ssl_version");
    info_literal(row, session->identity->tls_version != NULL ? session->identity->tls_version : "");
    return info_emit(row);
}

static void counters_take_own(const struct session *session, struct counter *counters) {
    struct counter own[COUNTERS_MAX];
    uint32_t count = counters_of(session->server, &session->counts, own);
    for (uint32_t i = 0; i < count; i++)
        if (own[i].sum == COUNTER_OWN) counters[i] = own[i];
}

/* Emits SHOW STATUS. A counter that sessions do not keep for themselves covers all SQL daemons,
 * even without GLOBAL. */
static enum status rows_of_status(struct info_row *row, enum ast_scope scope) {
    struct counter counters[COUNTERS_MAX];
    struct peer_query_answers answers;
    uint32_t count = counters_of_daemon(row->session->server, counters);
    enum status status = sql_peers_query(row->session, SQL_PEER_COUNTERS, SLICE_EMPTY, &answers);
    if (status != STATUS_OK) return status;
    sql_peers_warn(row->session, &answers);
    for (uint32_t i = 0; i < answers.count; i++)
        counters_add(counters, count, answers.items[i].text, row->arena);
    if (scope != AST_SCOPE_GLOBAL) counters_take_own(row->session, counters);
    status = rows_of_counters(row, counters, count);
    enum storage_health health = STORAGE_MAY_ANSWER;
    if (status == STATUS_OK) status = rows_of_row_locks(row, counters, count, &health);
    if (status == STATUS_OK) status = resources_emit_status(row, health);
    return status == STATUS_OK ? rows_of_tls(row) : status;
}

enum status info_session_status(struct info_row *row) {
    return rows_of_status(row, AST_SCOPE_NONE);
}

enum status info_global_status(struct info_row *row) {
    return rows_of_status(row, AST_SCOPE_GLOBAL);
}

/* ---- plugins ---- */

enum status info_plugins(struct info_row *row) {
    static const struct {
        const char *name, *type;
    } list[] = {{"mysql_native_password", "AUTHENTICATION"},
                {"sha256_password", "AUTHENTICATION"},
                {"caching_sha2_password", "AUTHENTICATION"},
                {"InnoDB", "STORAGE ENGINE"},
                {"ndbcluster", "STORAGE ENGINE"}};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < ARRAY_COUNT(list) && status == STATUS_OK; i++) {
        info_literal(row, list[i].name);
        info_literal(row, "1.0");
        info_literal(row, "ACTIVE");
        info_literal(row, list[i].type);
        info_literal(row, "80403.0");
        info_nulls(row, 2);
        info_literal(row, "Tessera");
        info_literal(row, "");
        info_literal(row, ""); /* PLUGIN_LICENSE. phpMyAdmin fails on a NULL here. */
        info_literal(row, "FORCE");
        status = info_emit(row);
    }
    return status;
}
