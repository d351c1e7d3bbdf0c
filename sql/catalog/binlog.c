/* binlog.c: the position of a snapshot in the binlog (S7), and WAIT_FOR_EXECUTED_GTID_SET.
 *
 * The binlog is sorted by commit timestamp, so the transactions that a snapshot contains are a
 * prefix of it. A stream node names the end of that prefix after it has closed the snapshot's
 * timestamp (S2). Closing raises the max read timestamp of every shard, so no transaction can
 * commit at or below the snapshot afterwards. START TRANSACTION itself therefore sends nothing, and
 * costs the same with and without a binlog.
 *
 * mysql.replica_state has the applied GTIDs of other servers, whether or not a binlog has them. The
 * stream node knows those of its files, and the difference counts as purged (S10).
 */
#include "sql/catalog/binlog.h"

#include "base/backoff.h"
#include "cluster/binlog/client.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "row/table/dictionary_table.h"
#include "sql/catalog/replica_state.h"
#include "sql/parse/parse.h"

#define POLL_US_MIN         1000
#define POLL_US_MAX         50000
#define RUNNING_DDL_WAIT_US 1000000

enum status binlog_refused(struct session *session, enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *cause = NULL;
    if (status == STATUS_UNAVAILABLE)
        cause = "no stream daemon is up to date; see `tessera status`";
    if (status == STATUS_OLD_TERM) cause = "the binary log has ended meanwhile";
    if (status == STATUS_NOT_FOUND) cause = "the snapshot is older than the oldest binary log";
    if (cause == NULL) return diagnostics_status(diagnostics, status);
    return diagnostics_error_text(diagnostics, ER_UNKNOWN_ERROR, "Cannot read the binary log: %s",
                                  cause);
}

/* Opens a transaction that only serves to take a snapshot. */
static struct txn *snapshot_open(struct cluster *cluster, struct waiter *waiter) {
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .access = TXN_READ_ONLY};
    return txn_open(cluster, waiter, &options);
}

static void snapshot_close(struct txn *txn) {
    uint64_t floor;
    txn_rollback(txn, &floor);
}

/* Waits until the stream has begun, because an earlier snapshot would have no position. */
static enum status await_stream(struct binlog_client *client) {
    const uint64_t until_us = client->waiter->now_us + (uint64_t)client->patience_ms * 1000;
    for (;;) {
        const struct binlog_state *state = cluster_binlog(client->cluster);
        if (state == NULL || state->stage == BINLOG_RUNNING) return STATUS_OK;
        if (client->waiter->now_us >= until_us) return STATUS_UNAVAILABLE;
        const enum status status =
            cluster_wait_change(client->cluster, client->waiter, WAIT_BINLOG, until_us);
        if (status != STATUS_OK) return status;
    }
}

enum status binlog_find_end(struct binlog_client *client, struct arena *arena,
                            struct binlog_boundary *boundary_out) {
    enum status status = await_stream(client);
    if (status != STATUS_OK) return status;
    struct txn *txn = snapshot_open(client->cluster, client->waiter);
    status = txn_take_snapshot(txn);
    const uint64_t snapshot = txn_numbers_of(txn).snapshot;
    snapshot_close(txn);
    return status == STATUS_OK ? binlog_client_at_snapshot(client, snapshot, arena, boundary_out)
                               : status;
}

/* An applied DDL statement is in the binlog before it has ended, and before its GTID is recorded. A
 * snapshot with its effect must count it. A client that waits for the GTID must not see it yet.
 * Other clients may have either purpose, so they first give the statement some time to end. */
enum running_ddl { RUNNING_DDL_COUNTS, RUNNING_DDL_IS_AWAITED, RUNNING_DDL_IS_LEFT_OUT };

/* `client` is NULL without a binlog. If its stream has ended, this returns OLD_TERM and leaves the
 * report to the caller. It returns BUSY in the same way while an awaited statement is running. */
static enum status position_find(struct session *session, struct txn *txn,
                                 struct binlog_client *client, enum running_ddl running,
                                 struct binlog_status *status_out) {
    struct arena *arena = session->frame->arena;
    struct binlog_boundary boundary;
    struct gtid_set applied, loaded, logged, removed;
    enum status status = foreign_gtids_read(session, txn, &applied, &loaded);
    *status_out =
        (struct binlog_status){.executed = gtid_set_copy(&applied, arena), .purged = applied};
    if (status != STATUS_OK || client == NULL) return status;
    status = binlog_client_at_snapshot(client, txn_numbers_of(txn).snapshot, arena, &boundary);
    if (status == STATUS_OK) status = gtid_set_decode(boundary.gtids, arena, &logged);
    if (status == STATUS_OK) status = gtid_set_decode(boundary.purged_gtids, arena, &removed);
    if (status != STATUS_OK)
        return status == STATUS_OLD_TERM ? status : binlog_refused(session, status);
    const struct gtid_source own = gtid_source_of(client->uuid);
    const struct gtid_set unlogged = gtid_set_subtract(&applied, &logged, arena);
    gtid_set_add_range(&applied, &(struct gtid_range){own, 1, gtid_set_last(&logged, &own)});
    if (running == RUNNING_DDL_IS_AWAITED && !gtid_set_is_subset(&logged, &applied))
        return STATUS_BUSY;
    *status_out = (struct binlog_status){
        .file = binlog_client_name(client, boundary.at.file, arena),
        .position = boundary.at.offset,
        .count = boundary.count,
        .purged_count = boundary.purged_count,
        .unlogged = boundary.unlogged,
        .executed =
            running == RUNNING_DDL_COUNTS ? gtid_set_union(&applied, &logged, arena) : applied,
        .purged = gtid_set_union(&unlogged, &removed, arena)};
    return STATUS_OK;
}

enum status binlog_position_at(struct session *session, struct txn *txn,
                               struct binlog_status *status_out) {
    struct binlog_client client;
    const bool is_on = binlog_client_open(&client, session_cluster(session), session->waiter);
    const enum status status =
        position_find(session, txn, is_on ? &client : NULL, RUNNING_DDL_COUNTS, status_out);
    return status == STATUS_OLD_TERM ? binlog_refused(session, status) : status;
}

/* Starts over if the stream ends meanwhile, because the caller has asked for no particular one. */
static enum status position_now(struct session *session, enum running_ddl running,
                                struct binlog_status *status_out) {
    struct cluster *cluster = session_cluster(session);
    struct waiter *waiter = session->waiter;
    const uint64_t began_us = waiter->now_us;
    struct binlog_client client;
    while (binlog_client_open(&client, cluster, waiter)) {
        enum status status = await_stream(&client);
        if (status != STATUS_OK) return binlog_refused(session, status);
        struct txn *txn = snapshot_open(cluster, waiter);
        status = txn_take_snapshot(txn);
        status = status == STATUS_OK ? position_find(session, txn, &client, running, status_out)
                                     : diagnostics_status(session->frame->diagnostics, status);
        snapshot_close(txn);
        const bool is_running = status == STATUS_BUSY && running == RUNNING_DDL_IS_AWAITED;
        if (status != STATUS_OLD_TERM && !is_running) return status;
        if (is_running && waiter->now_us - began_us >= RUNNING_DDL_WAIT_US)
            running = RUNNING_DDL_COUNTS;
        /* A stream node may learn of the end before this daemon does. */
        status =
            !is_running && waiter->now_us - began_us >= (uint64_t)client.patience_ms * 1000
                ? STATUS_UNAVAILABLE
                : cluster_wait_change(cluster, waiter, WAIT_BINLOG, waiter->now_us + POLL_US_MAX);
        if (status != STATUS_OK) return binlog_refused(session, status);
    }
    return position_find(session, NULL, NULL, running, status_out);
}

enum status binlog_position_now(struct session *session, struct binlog_status *status_out) {
    return position_now(session, RUNNING_DDL_IS_LEFT_OUT, status_out);
}

enum status binlog_position(struct session *session, struct binlog_status *status_out) {
    struct txn *txn = session->consistent_txn;
    const bool has_position = txn != NULL && !txn_is_over(txn) && txn_numbers_of(txn).snapshot != 0;
    session->has_binlog_position |= has_position;
    return has_position ? binlog_position_at(session, txn, status_out)
                        : position_now(session, RUNNING_DDL_IS_AWAITED, status_out);
}

/* ---- a cluster that only follows ---- */

static enum status only_follows_change(struct session *session, enum ddl_kind kind) {
    const struct ddl_change change = {.kind = kind,
                                      .database = SYSTEM_DATABASE,
                                      .name = SLICE_LITERAL(ONLY_FOLLOWS_NAME),
                                      .object =
                                          kind == DDL_PUT_OBJECT ? SLICE_LITERAL("1") : SLICE_EMPTY,
                                      .wait_s = session->settings->table_lock_wait_s};
    const enum status status = cluster_ddl(session_cluster(session), session->waiter, &change);
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) return STATUS_OK;
    /* The caller has written nothing yet, and the change may be repeated. */
    return diagnostics_status(session->frame->diagnostics,
                              status == STATUS_UNKNOWN_OUTCOME ? STATUS_LOCK_TIMEOUT : status);
}

static bool has_published_table(const struct schema *schema) {
    struct slice database, name;
    for (struct schema_cursor databases = {0}; schema_next_database(schema, &databases, &database);)
        for (struct schema_cursor tables = {0};
             schema_next_table(schema, database, &tables, &name);)
            if (table_name_is_published(database, name)) return true;
    return false;
}

enum status binlog_begin_following(struct session *session, enum follower_data data) {
    const struct cluster_configuration *configuration =
        cluster_configuration(session_cluster(session));
    if (configuration == NULL || session->server->only_follows) return STATUS_OK;
    if (configuration->binlog.generation > 0 && !binlog_is_on(&configuration->binlog))
        return STATUS_OK;
    if (data == DATA_IS_UNKNOWN && has_published_table(session->schema)) return STATUS_OK;
    struct binlog_status now;
    const enum status status = binlog_position_now(session, &now);
    const struct gtid_source own = own_gtid_source(session);
    if (status != STATUS_OK || gtid_set_last(&now.executed, &own) > 0) return status;
    return only_follows_change(session, DDL_PUT_OBJECT);
}

enum status binlog_end_following(struct session *session) {
    struct slice bytes;
    const struct schema *newest = schema_current(session_cluster(session));
    if (newest != NULL &&
        !schema_object(newest, SYSTEM_DATABASE, SLICE_LITERAL(ONLY_FOLLOWS_NAME), &bytes))
        return STATUS_OK;
    return only_follows_change(session, DDL_DROP_OBJECT);
}

/* ---- WAIT_FOR_EXECUTED_GTID_SET ---- */

static enum status wait_read_set(struct session *session, const struct value *value,
                                 struct gtid_set *set_out) {
    struct arena *arena = session->frame->arena;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    const struct slice text = value_is_null(value)          ? SLICE_LITERAL("NULL")
                              : value->kind == VALUE_STRING ? value_slice(value)
                                                            : value_text(value, memory);
    if (gtid_set_parse(text, arena, set_out) == STATUS_OK) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_MALFORMED_GTID_SET_SPECIFICATION,
                             arena_text(arena, slice_part(text, 0, 200)));
}

/* Computes the end of the wait. As in MySQL, a timeout of 0 means none. */
static enum status wait_read_timeout(struct session *session, const struct waiting_call *call,
                                     uint64_t *until_us_out) {
    double seconds = 0;
    if (call->arg_count == 2 &&
        (value_is_null(&call->args[1]) ||
         value_to_double(&call->args[1], &seconds) == STATUS_OUT_OF_RANGE || seconds < 0))
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                 "WAIT_FOR_EXECUTED_GTID_SET.");
    *until_us_out =
        seconds > 0 ? session->waiter->now_us + (uint64_t)(MIN(seconds, 1e9) * 1e6) : UINT64_MAX;
    return STATUS_OK;
}

/* Each test runs in a frame of its own, so that a long wait does not accumulate memory. */
static enum status wait_test(struct session *session, const struct gtid_set *wanted,
                             bool *is_executed_out) {
    struct binlog_status now;
    (void)frame_push(session);
    frame_take_arena(session);
    const enum status status = binlog_position_now(session, &now);
    *is_executed_out = status == STATUS_OK && gtid_set_is_subset(wanted, &now.executed);
    frame_pop(session);
    return status;
}

enum status binlog_wait_for_gtids(struct session *session, const struct waiting_call *call,
                                  struct value *out) {
    struct waiter *waiter = session->waiter;
    struct gtid_set wanted;
    uint64_t until_us = 0;
    enum status status = session_note_side_effect(session);
    if (status == STATUS_OK) status = wait_read_set(session, &call->args[0], &wanted);
    if (status == STATUS_OK) status = wait_read_timeout(session, call, &until_us);
    for (uint64_t poll_us = POLL_US_MIN; status == STATUS_OK;
         poll_us = backoff_next(poll_us, POLL_US_MIN, POLL_US_MAX)) {
        bool is_executed;
        status = wait_test(session, &wanted, &is_executed);
        *out = value_of_int(!is_executed);
        if (status != STATUS_OK || is_executed || waiter->now_us >= until_us) break;
        const uint64_t next_us = MIN(until_us, waiter->now_us + poll_us);
        if (cluster_wait_change(session_cluster(session), waiter, WAIT_BINLOG, next_us) !=
            STATUS_OK)
            status = diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    }
    return status;
}

enum status binlog_check_parse_mode(struct session *session, enum ast_kind kind,
                                    uint32_t parse_mode) {
    const bool is_ddl =
        (kind >= AST_CREATE_TABLE && kind <= AST_REVOKE) || kind == AST_SET_DEFAULT_ROLE;
    /* The event names the character set in which the statement was parsed. */
    const uint32_t changed = (parse_mode ^ session->settings->parse_mode) & ~PARSE_CHARSET_MASK;
    const bool is_same = (changed & ~PARSE_FOLD_NAMES) == 0; /* That bit is not from sql_mode. */
    if (!is_ddl || is_same || session->is_unlogged ||
        cluster_binlog(session_cluster(session)) == NULL)
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "sql_mode has changed the syntax since the statement was parsed");
}
