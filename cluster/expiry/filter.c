/* filter.c: the times by which a transaction judges rows, and their validation at commit (X17).
 *
 * Expiry acts like a DELETE that commits at the row's time, and that waits for no lock.
 *
 *   (EXPIRY-FILTER-1) A read at a snapshot uses the time of that snapshot. Any other request sees
 *       the newest rows, and uses the time of its statement.
 *   (EXPIRY-FILTER-2) The time is the cluster's and never comes from SET timestamp. A client could
 *       otherwise read expired rows, or replace live ones without the DELETE privilege.
 *   (EXPIRY-FILTER-3) A renewal, which is a write that puts off a row's expiry, must commit before
 *       the row expires. Another transaction may have found the row absent after that.
 *   (EXPIRY-FILTER-4) A transaction's time stops just before the first expiry among the rows of its
 *       locking reads, because an application relies on finding a locked row again. Under
 *       SERIALIZABLE, the transaction commits only if it had all its locks by then, because that
 *       point is its place in the serial order.
 *   (EXPIRY-FILTER-5) Reads use the earliest possible cluster time, and validation the latest. A
 *       row that any daemon has found expired is thus expired for every later validation.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/fault.h"
#include "cluster/scan/scan.h"

#define TIME_POLL_US 2000

/* ---- the cluster time ---- */

uint64_t cluster_time_us(const struct cluster *cluster) {
    return node_clock_earliest_us(&cluster->expiry.clock, cluster->now_us);
}

static uint64_t latest_time_us(const struct txn *txn) {
    const uint64_t now_us = MAX(txn->cluster->now_us, txn->waiter->now_us);
    return node_clock_latest_us(&txn->cluster->expiry.clock, now_us);
}

enum status cluster_await_time(struct cluster *cluster, struct waiter *waiter) {
    const uint64_t until_us = cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && cluster_time_us(cluster) == 0) {
        if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
        status =
            cluster_wait_change(cluster, waiter, WAIT_TIMESTAMP, cluster->now_us + TIME_POLL_US);
    }
    return status;
}

uint64_t cluster_correct_clock_us(const struct cluster *cluster, uint64_t wall_us) {
    return node_clock_correct_us(&cluster->expiry.clock, cluster->now_us, wall_us);
}

uint64_t cluster_purge_time_us(const struct cluster *cluster, uint64_t wall_us) {
    if (PLANTED(PURGE_BY_OWN_CLOCK))
        return cluster->now_us + (uint64_t)cluster->expiry.clock.wall_offset_us;
    /* After a clock was set back, NOW() follows it sooner than the cluster time does. */
    return MIN(node_clock_settled_us(&cluster->expiry.clock, cluster->now_us), wall_us);
}

struct expiry_counts cluster_expiry_counts(const struct cluster *cluster) {
    return cluster->expiry.counts;
}

/* ---- filters (EXPIRY-FILTER-1) ---- */

void txn_set_expired(struct txn *txn, enum expired_rows expired) { txn->expired = expired; }

enum status expiry_await_time(struct txn *txn, const struct table *table) {
    return txn_hides_expired(txn, table) ? cluster_await_time(txn->cluster, txn->waiter)
                                         : STATUS_OK;
}

uint64_t expiry_limit_time_us(const struct txn *txn, uint64_t time_us) {
    return txn->times.read_us == 0 ? time_us : MIN(time_us, (uint64_t)txn->times.read_us - 1);
}

uint64_t expiry_statement_time_us(struct txn *txn) {
    struct txn_times *times = &txn->times;
    if (times->statement_us == 0)
        times->statement_us = expiry_limit_time_us(txn, cluster_time_us(txn->cluster));
    return times->statement_us;
}

static uint64_t snapshot_time_us(struct txn *txn) {
    /* A snapshot has no time if it was taken before the hosts had agreed on one. */
    if (txn->times.snapshot_us == 0 || PLANTED(FOLLOW_CLOCK))
        txn->times.snapshot_us = cluster_time_us(txn->cluster);
    return txn->times.snapshot_us;
}

struct expiry_filter expiry_filter_of(struct txn *txn, const struct table *table) {
    if (!txn_hides_expired(txn, table)) return (struct expiry_filter){.kind = EXPIRY_ALL_ROWS};
    return expiry_filter_at(table->definition, EXPIRY_LIVE_ROWS, expiry_statement_time_us(txn));
}

struct expiry_filter expiry_filter_of_snapshot(struct txn *txn, const struct table *table) {
    if (!txn_hides_expired(txn, table)) return (struct expiry_filter){.kind = EXPIRY_ALL_ROWS};
    return expiry_filter_at(table->definition, EXPIRY_LIVE_ROWS, snapshot_time_us(txn));
}

struct expiry_filter expiry_filter_of_scan(const struct scan *scan) {
    struct txn *txn = scan->txn;
    const struct scan_spec *spec = &scan->spec;
    if (spec->expiry != NULL) return *spec->expiry;
    if (spec->table->past != NULL && txn_hides_expired(txn, spec->table))
        return expiry_filter_at(spec->table->definition, EXPIRY_LIVE_ROWS,
                                spec->table->past->time_us);
    if (txn->snapshot == 0 || scan_lock_mode(txn, spec) != LOCK_NONE)
        return expiry_filter_of(txn, spec->table);
    return expiry_filter_of_snapshot(txn, spec->table);
}

bool txn_row_is_expired(struct txn *txn, const struct table *table, struct slice row) {
    const struct expiry_filter filter = expiry_filter_of(txn, table);
    return expiry_rejects(&filter, table->layout, row);
}

/* ---- validation ---- */

void expiry_end_statement(struct txn *txn) {
    struct txn_times *times = &txn->times;
    if (times->is_locking && times->read_us != 0) times->locked_us = latest_time_us(txn);
    times->is_locking = false;
    times->statement_us = 0;
}

void expiry_note_read(struct txn *txn, const struct table *table, int64_t value) {
    if (txn_is_autocommit(txn)) return;
    const int64_t time_us = expiry_time_us(table->definition, value);
    if (expiry_is_before(time_us, txn->times.read_us)) txn->times.read_us = time_us;
}

void expiry_note_renewals(struct txn *txn, const struct write_spec *spec) {
    const struct table *table = spec->table;
    const uint16_t column = table->definition->expiry_column;
    if (PLANTED(RENEW_LATE)) return;
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        if (write->kind != ROW_UPDATE) continue;
        const int64_t old = expiry_value_of(table->layout, write->old_row, column);
        if (!expiry_is_before(old, expiry_value_of(table->layout, write->row, column))) continue;
        const int64_t time_us = expiry_time_us(table->definition, old);
        if (expiry_is_before(time_us, txn->times.renewed_us)) txn->times.renewed_us = time_us;
    }
}

void expiry_validate(struct txn *txn) {
    const struct txn_times *times = &txn->times;
    const bool renews_late = /* EXPIRY-FILTER-3 */
        times->renewed_us != 0 && (uint64_t)times->renewed_us <= latest_time_us(txn);
    const bool locks_late = /* EXPIRY-FILTER-4 */
        txn->options.isolation == ISOLATION_SERIALIZABLE && times->read_us != 0 &&
        (uint64_t)times->read_us <= times->locked_us;
    if (txn->phase != TXN_PHASE_OPEN || !(renews_late || locks_late)) return;
    txn_abandon(txn);
    if (txn->options.fault_out != NULL) txn->options.fault_out->kind = CLUSTER_FAULT_ROW_EXPIRED;
}
