/* rebuild_step.c: the short transactions and the scans of which an online rebuild consists. */
#include "sql/ddl/rebuild.h"

#include "sql/query/transaction.h"

/* A step waits this long for a row lock, and then starts again with a newer dictionary version. */
#define LOCK_WAIT_MS   1000
#define PAUSE_FIRST_US 1000u
#define PAUSE_US_MAX   64000u
#define SETTLE_POLL_US 500u

/* Returns NOT_FOUND if the controller has given the rebuild up. */
static enum status step_open(struct rebuild_step *step) {
    struct session *session = step->rebuild->session;
    const struct txn_options txn_options = {.isolation = ISOLATION_REPEATABLE_READ,
                                            .lock_wait_ms = LOCK_WAIT_MS,
                                            .session_floor = session->transaction->floor};
    struct eval_context eval;
    session_renew_schema(session);
    step->old = schema_table_by_id(session->schema, step->rebuild->old_id);
    step->shadow = schema_table_by_id(session->schema, step->rebuild->shadow_id);
    step->arena = frame_add_arena(session);
    diagnostics_open(&step->diagnostics, step->arena, session->frame->diagnostics->count_max);
    if (step->old == NULL || step->shadow == NULL) return STATUS_NOT_FOUND;
    step->txn = txn_open(session_cluster(session), session->waiter, &txn_options);
    txn_set_expired(step->txn, EXPIRED_SHOWN);
    txn_begin_statement(step->txn);
    query_context(session, step->arena, &eval);
    const bool has_binlog = cluster_binlog(session_cluster(session)) != NULL;
    const struct image_options options = {.table = step->old,
                                          .is_in_binlog = has_binlog,
                                          .schema = session->schema,
                                          .eval = &eval,
                                          .diagnostics = &step->diagnostics,
                                          .arena = step->arena,
                                          .scratch = frame_add_arena(session)};
    return image_open(&options, &step->images);
}

enum status rebuild_step_commit(struct rebuild_step *step) {
    struct session *session = step->rebuild->session;
    uint64_t floor;
    enum status status = txn_commit(step->txn, &floor);
    step->txn = NULL;
    transaction_raise_floor(session, floor);
    if (status == STATUS_OK && step->rebuild->is_first_pass)
        diagnostics_join(session->frame->diagnostics, &step->diagnostics);
    return status;
}

static enum status step_try(struct rebuild *rebuild, rebuild_work *work, void *context) {
    struct session *session = rebuild->session;
    struct rebuild_step step = {.rebuild = rebuild};
    uint64_t floor;
    frame_push(session);
    enum status status = step_open(&step);
    if (status == STATUS_OK) status = work(&step, context);
    if (step.txn != NULL) txn_rollback(step.txn, &floor);
    if (step.diagnostics.error.number != 0)
        diagnostics_join(session->frame->diagnostics, &step.diagnostics);
    frame_pop(session);
    return status;
}

/* An unknown outcome is safe to repeat, because the backfill skips images that exist. */
static bool is_repeated(enum status status) {
    return status == STATUS_LOCK_NOWAIT || status == STATUS_LOCK_TIMEOUT ||
           status == STATUS_DEADLOCK || status == STATUS_ABORTED ||
           status == STATUS_UNKNOWN_OUTCOME || status == STATUS_SNAPSHOT_ENDED ||
           status == STATUS_OLD_SNAPSHOT;
}

enum status rebuild_step_run(struct rebuild *rebuild, rebuild_work *work, void *context) {
    struct session *session = rebuild->session;
    struct waiter *waiter = session->waiter;
    uint64_t until_us = waiter->now_us + (uint64_t)session->settings->table_lock_wait_s * 1000000;
    uint32_t pause_us = PAUSE_FIRST_US;
    enum status status;
    while (is_repeated(status = step_try(rebuild, work, context))) {
        status = waiter->now_us >= until_us
                     ? STATUS_LOCK_TIMEOUT
                     : cluster_wait_change(session_cluster(session), waiter, WAIT_RETRY,
                                           waiter->now_us + pause_us);
        if (status != STATUS_OK) break;
        pause_us = MIN(2 * pause_us, PAUSE_US_MAX);
    }
    if (status == STATUS_OK || status == STATUS_OLD_SCHEMA || status == STATUS_UNSUPPORTED)
        return status;
    return diagnostics_status(session->frame->diagnostics,
                              status == STATUS_NOT_FOUND ? STATUS_ABORTED : status);
}

static enum status scan_visit(struct rebuild_step *step, const struct rebuild_scan *wanted,
                              const struct scan_batch *batch) {
    struct waiter *waiter = step->rebuild->session->waiter;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < batch->count && status == STATUS_OK; i++) {
        bool yields = i % EXEC_YIELD_ROWS == EXEC_YIELD_ROWS - 1;
        if (yields && waiter_wait(waiter, WAIT_YIELD) != WAIT_WOKEN) return STATUS_CANCELLED;
        status = wanted->visit(wanted->context, batch->rows[i].bytes);
    }
    return status;
}

enum status rebuild_scan_run(struct rebuild_step *step, const struct rebuild_scan *wanted) {
    const struct partition_set partition = {.places = &wanted->partition, .count = 1};
    const uint8_t lower = wanted->after.size == 0 ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN;
    struct buffer range = buffer_of(step->arena);
    scan_add_range(&range,
                   &(struct pack_range){.flags = lower | RANGE_UPPER_NONE, .lower = wanted->after});
    const struct scan_spec spec = {.table = wanted->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .partitions =
                                       wanted->table->partitions == NULL ? NULL : &partition,
                                   .order = SCAN_INDEX_ORDER,
                                   .takes_stubs = !wanted->needs_values};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(step->txn, &spec, step->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        status = scan_visit(step, wanted, &batch);
    scan_close(scan);
    return status;
}

enum status rebuild_count_settled(struct session *session, const struct table *table,
                                  uint64_t until_us, uint64_t *count_out) {
    struct cluster *cluster = session_cluster(session);
    struct waiter *waiter = session->waiter;
    for (;;) {
        enum status status = cluster_count_rows(cluster, waiter, table, count_out);
        if (status != STATUS_BUSY || waiter->now_us >= until_us) return status;
        status = cluster_wait_change(cluster, waiter, WAIT_OTHER_COMMIT,
                                     waiter->now_us + SETTLE_POLL_US);
        if (status != STATUS_OK) return status;
    }
}
