/* filter.c: the time by which a transaction judges rows, and the filter of its requests (X17).
 *
 *   (EXPIRY-FILTER-1) A transaction has one time, so no row expires between two of its statements.
 *       The time is taken as late as possible, at the first use of a table with a time to live.
 *   (EXPIRY-FILTER-2) The time comes from the daemon's clock and never from SET timestamp. A client
 *       could otherwise read expired rows, or replace live ones without the DELETE privilege.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"

void cluster_set_wall_clock(struct cluster *cluster, uint64_t wall_us) {
    cluster->expiry.wall_us = wall_us;
}

struct expiry_counts cluster_expiry_counts(const struct cluster *cluster) {
    return cluster->expiry.counts;
}

void txn_set_expired(struct txn *txn, enum expired_rows expired) { txn->expired = expired; }

uint64_t txn_expiry_time_us(struct txn *txn) {
    if (txn->expiry_time_us == 0 || txn->cluster->options.expiry_fault == EXPIRY_FOLLOWS_CLOCK)
        txn->expiry_time_us = txn->cluster->expiry.wall_us;
    return txn->expiry_time_us;
}

void expiry_share_time(struct txn *txn, struct txn *from) {
    /* An explicit transaction makes its own scans, and takes its time at the first of them. */
    if (txn->options.kind == TXN_AUTOCOMMIT && from->options.kind == TXN_AUTOCOMMIT)
        txn->expiry_time_us = txn_expiry_time_us(from);
}

struct expiry_filter expiry_filter_of(struct txn *txn, const struct table *table) {
    if (!txn_hides_expired(txn, table)) return (struct expiry_filter){.kind = EXPIRY_ALL_ROWS};
    return expiry_filter_at(table->definition, EXPIRY_LIVE_ROWS, txn_expiry_time_us(txn));
}

bool txn_row_is_expired(struct txn *txn, const struct table *table, struct slice row) {
    const struct expiry_filter filter = expiry_filter_of(txn, table);
    return expiry_rejects(&filter, table->layout, row);
}
