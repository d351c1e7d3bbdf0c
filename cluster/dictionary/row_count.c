/* row_count.c: the exact number of a table's rows, for the cut-over of an online rebuild (V10).
 *
 * Every fragment counts its rows, so the cost depends on the number of shards and partitions, and
 * not on the number of rows.
 *
 * Each request names the shard's ownership version in one bucket map. The counts that the shards
 * accept therefore cover each bucket once (E3a). A shard refuses an outdated or unknown version,
 * and its refusal corrects the map for the caller's next try.
 */
#include "cluster/cluster_private.h"
#include "cluster/statistics.h"

#define REQUESTS_AT_ONCE 256u
#define ANSWER_MS        1000

struct row_count {
    struct cluster *cluster;
    struct waiter *waiter;
    struct rpc *rpcs;
    uint32_t rpc_count;
    uint64_t rows;
    bool is_exact;
};

/* Waits for the replies to all requests that were sent, and adds their rows. */
static enum status count_collect(struct row_count *count) {
    enum status status = rpc_wait_all(count->rpcs, count->rpc_count, count->waiter, ANSWER_MS);
    for (uint32_t i = 0; i < count->rpc_count; i++) {
        struct rpc *rpc = &count->rpcs[i];
        if (rpc->state == RPC_ANSWERED && rpc_status(rpc) == STATUS_OK)
            count->rows += rpc->answer.statistics_reply.rows;
        else if (rpc->state == RPC_ANSWERED && rpc_status(rpc) == STATUS_DAMAGED)
            status = STATUS_DAMAGED;
        else if (status == STATUS_OK)
            status = STATUS_BUSY;
        rpc_forget(count->cluster, rpc);
    }
    count->rpc_count = 0;
    return status;
}

static void count_request(struct row_count *count, const struct route_map *map, uint64_t table_id) {
    for (uint32_t i = 0; i < map->shard_count; i++) {
        struct rpc *rpc = &count->rpcs[count->rpc_count++];
        *rpc = (struct rpc){.owner = RPC_OF_FIBER, .waiter = count->waiter};
        struct message *message =
            rpc_to_shard(count->cluster, rpc, MESSAGE_STATISTICS, map->shards[i]);
        message->header.map_version = map->versions[i];
        message->statistics = (struct statistics){.table_id = (uint32_t)table_id,
                                                  .wants_exact_rows = count->is_exact};
    }
}

static enum status count_run(struct row_count count, const struct table *table,
                             uint64_t *count_out) {
    struct cluster *cluster = count.cluster;
    if (cluster->route.configuration == NULL) return STATUS_BUSY;
    struct route_map *map = route_map_hold(route_map_of(&cluster->route, table));
    struct call_arena *call = call_arena_take(cluster);
    uint32_t capacity = REQUESTS_AT_ONCE + map->shard_count;
    count.rpcs = arena_array(&call->arena, struct rpc, capacity);
    struct physical_table physical = {0};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && table_next_physical(table->definition, &physical)) {
        if (physical.index != 0) continue;
        count_request(&count, map, physical.id);
        if (count.rpc_count >= REQUESTS_AT_ONCE) status = count_collect(&count);
    }
    if (status == STATUS_OK) status = count_collect(&count);
    call_arena_give(cluster, call);
    route_map_release(map);
    *count_out = count.rows;
    return status;
}

enum status cluster_count_rows(struct cluster *cluster, struct waiter *waiter,
                               const struct table *table, uint64_t *count_out) {
    return count_run((struct row_count){cluster, waiter, .is_exact = true}, table, count_out);
}

enum status cluster_estimate_rows(struct cluster *cluster, struct waiter *waiter,
                                  const struct table *table, uint64_t *count_out) {
    return count_run((struct row_count){cluster, waiter, .is_exact = false}, table, count_out);
}
