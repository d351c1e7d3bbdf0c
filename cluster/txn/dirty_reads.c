/* dirty_reads.c: keeps READ UNCOMMITTED from missing the deferred writes of other daemons (X20).
 *
 * A daemon with a dirty read takes a lease from all other SQL daemons (Gray and Cheriton, "Leases",
 * SOSP 1989). Each of them stops deferring, and grants the lease once its earlier writes have
 * reached the shards. A cluster without dirty reads thus pays nothing, and one with many pays one
 * round of queries for each lease.
 *
 *   (DIRTY-READS-1) The reader counts the lease from its query, and the other daemon counts twice
 *       as long from the query's arrival. So only the rates of their clocks matter.
 *   (DIRTY-READS-2) A lease covers the daemons of one configuration, because a daemon that has
 *       started since was not asked.
 *   (DIRTY-READS-3) A daemon that does not answer in time is left out (SQL-PEER-1). The read may
 *       then see an earlier version of a row that this daemon has not committed yet.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"

#define LEASE_US            UINT64_C(4000000)
#define QUERY_TIMEOUT_MS    1000
#define DELIVERY_TIMEOUT_MS 500

static uint64_t lease_left_us(const struct cluster *cluster) {
    const struct deferred_writes *deferred = &cluster->deferred;
    if (deferred->lease_revision != cluster->route.configuration->revision) return 0;
    return deferred->lease_until_us - MIN(deferred->lease_until_us, cluster->now_us);
}

static enum status lease_renew(struct cluster *cluster, struct waiter *waiter) {
    const uint64_t asked_us = cluster->now_us, revision = cluster->route.configuration->revision;
    const struct peer_query_spec spec = {.topic = DIRTY_READS_TOPIC,
                                         .timeout_ms = QUERY_TIMEOUT_MS};
    struct call_arena *call = call_arena_take(cluster);
    struct peer_query_answers answers;
    cluster->deferred.is_renewing = true;
    const enum status status = cluster_query_peers(cluster, waiter, &spec, &call->arena, &answers);
    cluster->deferred.is_renewing = false;
    call_arena_give(cluster, call);
    if (status == STATUS_OK) {
        cluster->deferred.lease_revision = revision;
        cluster->deferred.lease_until_us = asked_us + LEASE_US;
    }
    cluster_changed(cluster);
    return status;
}

enum status dirty_reads_admit(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    /* One read renews the lease early, so that the others need not wait for it. */
    while (lease_left_us(cluster) < LEASE_US / 2) {
        if (!sql_peer_is_any(cluster)) return STATUS_OK;
        if (!cluster->deferred.is_renewing) return lease_renew(cluster, txn->waiter);
        if (lease_left_us(cluster) > 0) return STATUS_OK;
        const enum status status =
            cluster_wait_change(cluster, txn->waiter, WAIT_SQL_PEER, UINT64_MAX);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

void dirty_reads_serve(struct cluster *cluster, struct waiter *waiter) {
    struct deferred_writes *deferred = &cluster->deferred;
    deferred->suspended_until_us = cluster->now_us + 2 * LEASE_US;
    if (deferred->delivered_count == deferred->count) return;
    /* The probe follows the deferred writes on each connection. */
    uint16_t failed_shard;
    if (cluster_probe(cluster, waiter, DELIVERY_TIMEOUT_MS, &failed_shard) == STATUS_OK)
        deferred->delivered_count = deferred->count;
}
