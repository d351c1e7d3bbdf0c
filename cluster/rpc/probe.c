/* probe.c: the readiness probe, which tells whether this SQL daemon can reach all data.
 *
 * The configuration alone cannot tell that, because a primary may hang with its connection open,
 * and the controller that would replace it may be down. So the probe sends a request to every
 * primary. It asks for the statistics of a table that cannot exist. A serving primary answers that
 * with NOT_FOUND, whereas any other replica refuses the request or delays it.
 */
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"

#define NO_TABLE_ID 0
#define RETRY_US    50000

/* Asks each primary once. Returns the first shard that has failed, or 0. */
static uint16_t probe_shards(struct cluster *cluster, struct waiter *waiter, uint32_t timeout_ms) {
    struct call_arena *call = call_arena_take(cluster);
    uint32_t count = cluster->route.configuration->shard_count;
    struct rpc *rpcs = arena_array(&call->arena, struct rpc, count);
    uint16_t *shards = arena_array(&call->arena, uint16_t, count), failed = 0;
    for (uint32_t i = 0; i < count; i++) {
        shards[i] = cluster->route.shards[i].shard;
        rpcs[i] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter};
        rpc_to_shard(cluster, &rpcs[i], MESSAGE_STATISTICS, shards[i])->statistics =
            (struct statistics){.table_id = NO_TABLE_ID};
    }
    (void)!rpc_wait_all(rpcs, count, waiter, timeout_ms); /* A cancelled wait leaves RPCs open. */
    for (uint32_t i = count; i-- > 0;) {
        bool serves = rpcs[i].state == RPC_ANSWERED && rpc_status(&rpcs[i]) == STATUS_NOT_FOUND;
        bool has_failed = !serves || reach_is_blocked(cluster, shards[i]);
        if (has_failed && route_needs_shard(&cluster->route, shards[i])) failed = shards[i];
        rpc_forget(cluster, &rpcs[i]);
    }
    call_arena_give(cluster, call);
    return failed;
}

/* Takes a snapshot, as every SELECT does. That needs the system shard's primary, and its lease or
 * leader check (T15). */
static enum status probe_snapshot(struct cluster *cluster, struct waiter *waiter,
                                  uint64_t until_us) {
    const struct txn_options options = {
        .isolation = ISOLATION_REPEATABLE_READ, .kind = TXN_EXPLICIT, .access = TXN_READ_ONLY};
    uint64_t session_floor;
    struct txn *txn = txn_open(cluster, waiter, &options);
    waiter->limit_us = until_us;
    enum status status = txn_take_snapshot(txn);
    waiter->limit_us = UINT64_MAX;
    waiter_clear_cancel(waiter);
    txn_rollback(txn, &session_floor);
    return status;
}

enum status cluster_probe(struct cluster *cluster, struct waiter *waiter, uint32_t timeout_ms,
                          uint16_t *shard_out) {
    uint64_t until_us = waiter->now_us + cluster_scaled(cluster, (uint64_t)timeout_ms * 1000);
    *shard_out = 0;
    if (cluster->route.configuration == NULL || schema_current(cluster) == NULL)
        return STATUS_UNAVAILABLE;
    /* A failover that ends within the timeout only delays statements, so it is no failure. */
    do {
        *shard_out = probe_shards(cluster, waiter, (uint32_t)((until_us - waiter->now_us) / 1000));
        if (*shard_out == 0) break;
        uint64_t retry_us = MIN(waiter->now_us + RETRY_US, until_us);
        if (cluster_wait_change(cluster, waiter, WAIT_FAILOVER, retry_us) != STATUS_OK) break;
    } while (waiter->now_us + RETRY_US < until_us);
    if (*shard_out == 0 && probe_snapshot(cluster, waiter, until_us) != STATUS_OK)
        *shard_out = SHARD_SYSTEM;
    return *shard_out == 0 ? STATUS_OK : STATUS_UNAVAILABLE;
}
