/* binlog.c: the position of a snapshot in the binlog (S7), and WAIT_FOR_EXECUTED_GTID_SET.
 *
 * The binlog is sorted by commit timestamp, so the transactions that a snapshot contains are a
 * prefix of it. A stream node names the end of that prefix after it has closed the snapshot's
 * timestamp (S2). Closing raises the max read timestamp of every shard, so no transaction can
 * commit at or below the snapshot afterwards. START TRANSACTION itself therefore sends nothing, and
 * costs the same with and without a binlog.
 *
 * The transactions that a replication channel applies are logged under this cluster's own GTIDs.
 * Their original GTIDs, called foreign here, are in gtid_executed but in no file.
 */
#include "sql/catalog/binlog.h"

#include "base/backoff.h"
#include "cluster/binlog/client.h"
#include "cluster/cluster.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "sql/catalog/replica_state.h"

#define POLL_US_MIN 1000
#define POLL_US_MAX 50000

enum status binlog_refused(struct session *session, enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *cause = NULL;
    if (status == STATUS_UNAVAILABLE) cause = "no stream node is up to date; see `tessera status`";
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

enum status binlog_find_end(struct binlog_client *client, struct binlog_boundary *boundary_out) {
    enum status status = await_stream(client);
    if (status != STATUS_OK) return status;
    struct txn *txn = snapshot_open(client->cluster, client->waiter);
    status = txn_take_snapshot(txn);
    const uint64_t snapshot = txn_numbers_of(txn).snapshot;
    snapshot_close(txn);
    return status == STATUS_OK ? binlog_client_at_snapshot(client, snapshot, boundary_out) : status;
}

static void add_own(struct gtid_set *set, const struct binlog_client *client, uint64_t count) {
    gtid_set_add_range(set, &(struct gtid_range){gtid_source_of(client->uuid), 1, count});
}

/* `client` is NULL without a binlog. If its stream has ended, this returns OLD_TERM and leaves the
 * report to the caller. */
static enum status position_find(struct session *session, struct txn *txn,
                                 struct binlog_client *client, struct binlog_status *status_out) {
    struct arena *arena = session->frame->arena;
    struct binlog_boundary boundary;
    *status_out = (struct binlog_status){.purged = gtid_set_empty(arena)};
    struct gtid_set loaded;
    enum status status = foreign_gtids_read(session, txn, &status_out->executed, &loaded);
    if (status != STATUS_OK) return status;
    /* With a binlog, the foreign GTIDs do not count as purged. Consumers never receive them, and
     * Debezium would take each new one for a transaction that it has missed. */
    if (client == NULL) {
        status_out->purged = gtid_set_copy(&status_out->executed, arena);
        return STATUS_OK;
    }
    status = binlog_client_at_snapshot(client, txn_numbers_of(txn).snapshot, &boundary);
    if (status != STATUS_OK)
        return status == STATUS_OLD_TERM ? status : binlog_refused(session, status);
    status_out->file = binlog_client_name(client, boundary.at.file, arena);
    status_out->position = boundary.at.offset;
    add_own(&status_out->executed, client, boundary.count);
    add_own(&status_out->purged, client, boundary.purged_count);
    return STATUS_OK;
}

enum status binlog_position_at(struct session *session, struct txn *txn,
                               struct binlog_status *status_out) {
    struct binlog_client client;
    const bool is_on = binlog_client_open(&client, session_cluster(session), session->waiter);
    const enum status status = position_find(session, txn, is_on ? &client : NULL, status_out);
    return status == STATUS_OLD_TERM ? binlog_refused(session, status) : status;
}

/* Starts over if the stream ends meanwhile, because the caller has asked for no particular one. */
static enum status position_now(struct session *session, struct binlog_status *status_out) {
    struct cluster *cluster = session_cluster(session);
    struct waiter *waiter = session->waiter;
    const uint64_t began_us = waiter->now_us;
    struct binlog_client client;
    while (binlog_client_open(&client, cluster, waiter)) {
        enum status status = await_stream(&client);
        if (status != STATUS_OK) return binlog_refused(session, status);
        struct txn *txn = snapshot_open(cluster, waiter);
        status = txn_take_snapshot(txn);
        status = status == STATUS_OK ? position_find(session, txn, &client, status_out)
                                     : diagnostics_status(session->frame->diagnostics, status);
        snapshot_close(txn);
        if (status != STATUS_OLD_TERM) return status;
        /* A stream node may learn of the end before this daemon does. */
        status =
            waiter->now_us - began_us >= (uint64_t)client.patience_ms * 1000
                ? STATUS_UNAVAILABLE
                : cluster_wait_change(cluster, waiter, WAIT_BINLOG, waiter->now_us + POLL_US_MAX);
        if (status != STATUS_OK) return binlog_refused(session, status);
    }
    return position_find(session, NULL, NULL, status_out);
}

enum status binlog_position(struct session *session, struct binlog_status *status_out) {
    struct txn *txn = session->consistent_txn;
    const bool has_position = txn != NULL && !txn_is_over(txn) && txn_numbers_of(txn).snapshot != 0;
    return has_position ? binlog_position_at(session, txn, status_out)
                        : position_now(session, status_out);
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
    const enum status status = position_now(session, &now);
    *is_executed_out = status == STATUS_OK && gtid_set_is_subset(wanted, &now.executed);
    frame_pop(session);
    return status;
}

enum status binlog_wait_for_gtids(struct session *session, const struct waiting_call *call,
                                  struct value *out) {
    struct waiter *waiter = session->waiter;
    struct gtid_set wanted;
    uint64_t until_us = 0;
    session_note_side_effect(session);
    enum status status = wait_read_set(session, &call->args[0], &wanted);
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
    if (!is_ddl || parse_mode == session->settings->parse_mode ||
        session->origin_server_id == TXN_ORIGIN_UNLOGGED ||
        cluster_binlog(session_cluster(session)) == NULL)
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "sql_mode has changed the syntax since the statement was parsed");
}
