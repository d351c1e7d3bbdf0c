/* lock_wait.c: finds the statements that wait in a shard or in the controller.
 *
 * A SQL daemon sees only that a request is unanswered. The shard knows whether the request waits
 * for a lock, so the session that builds the process list collects the ids of such requests from
 * all shards and passes them to every SQL daemon. Each daemon then compares them with its own
 * unanswered requests. A statement counts as waiting only when all of its requests wait, because
 * until then it can still make progress. The controller lists its waiting DDL requests in the same
 * way.
 */
#include "base/grow.h"
#include "base/map.h"
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"

#define ANSWER_TIMEOUT_MS 250 /* The process list must work even while a storage daemon hangs. */
/* The most lock waits that are fetched from all shards together. An entry has 11 bytes. */
#define WAITS_MAX 262144

enum wait_format { WAITING_REQUESTS, WAIT_EDGES };

/* Sends LOCK_WAITS to all shards, and for WAITING_REQUESTS also to the controller. Concatenates
 * their lists. */
static enum status waits_collect(struct cluster *cluster, struct waiter *waiter,
                                 enum wait_format format, struct arena *arena,
                                 struct slice *list_out) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t shard_count = configuration == NULL ? 0 : configuration->shard_count;
    uint32_t count = shard_count + (format == WAITING_REQUESTS && cluster_has_controller(cluster));
    struct rpc *rpcs = arena_array(arena, struct rpc, count);
    for (uint32_t i = 0; i < count; i++) {
        rpcs[i] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        struct message *message = i < shard_count
                                      ? rpc_to_shard(cluster, &rpcs[i], MESSAGE_LOCK_WAITS,
                                                     cluster->route.shards[i].shard)
                                      : rpc_to_controller(cluster, &rpcs[i], MESSAGE_LOCK_WAITS);
        message->lock_waits = (struct lock_waits){WAITS_MAX / count, format == WAIT_EDGES};
    }
    enum status status = rpc_wait_all(rpcs, count, waiter, ANSWER_TIMEOUT_MS);
    struct buffer list = buffer_of(arena);
    for (uint32_t i = 0; i < count; i++) {
        const struct message *answer = &rpcs[i].answer;
        if (rpcs[i].state == RPC_ANSWERED && answer->header.kind == MESSAGE_LOCK_WAIT_LIST)
            buffer_append(&list, format == WAIT_EDGES ? answer->lock_wait_list.edges
                                                      : answer->lock_wait_list.list);
        rpc_forget(cluster, &rpcs[i]);
    }
    *list_out = buffer_slice(&list);
    return status;
}

enum status cluster_lock_waits(struct cluster *cluster, struct waiter *waiter, struct arena *arena,
                               struct slice *list_out) {
    return waits_collect(cluster, waiter, WAITING_REQUESTS, arena, list_out);
}

/* ---- the wait-for graph ---- */

#define EDGE_BYTES 32

static struct txn_name name_read(struct reader *reader) {
    uint32_t incarnation = reader_u32(reader);
    return (struct txn_name){incarnation, reader_u64(reader)};
}

enum status cluster_row_lock_edges(struct cluster *cluster, struct waiter *waiter,
                                   struct arena *arena, struct row_lock_edges *edges_out) {
    struct slice list;
    enum status status = waits_collect(cluster, waiter, WAIT_EDGES, arena, &list);
    struct reader reader = reader_of(list);
    edges_out->count = (uint32_t)(list.size / EDGE_BYTES);
    edges_out->items = arena_array(arena, struct row_lock_edge, edges_out->count);
    for (uint32_t i = 0; i < edges_out->count; i++) {
        edges_out->items[i].waiter = name_read(&reader);
        edges_out->items[i].holder = name_read(&reader);
        edges_out->items[i].wait_id = reader_u64(&reader);
    }
    return status;
}

uint32_t cluster_locking_txns(const struct cluster *cluster, struct arena *arena,
                              struct locking_txn **txns_out) {
    struct locking_txn *txns = NULL;
    uint32_t count = 0, capacity = 0;
    LIST_EACH(link, &cluster->txns) {
        const struct txn *txn = CONTAINER_OF(link, struct txn, link);
        if (txn->watermark_entry.number == 0) continue;
        txns = array_grow(arena, txns, count, &capacity, sizeof *txns);
        txns[count++] =
            (struct locking_txn){{txn->incarnation, txn->watermark_entry.number}, txn->waiter};
    }
    *txns_out = txns;
    return count;
}

/* ---- the waiting fibers of this daemon ---- */

/* Counts one fiber's unanswered requests, and those among them that wait for a lock. */
struct fiber_requests {
    uint32_t unanswered_count, waiting_count;
    bool awaits_release, awaits_change;
};

struct lock_waiters {
    /* Maps the address of a waiter to its struct fiber_requests. It is never iterated, because the
     * order of addresses is not deterministic. */
    struct map by_waiter;
};

static struct fiber_requests *requests_of(const struct lock_waiters *waiters,
                                          const struct waiter *waiter) {
    return map_find(&waiters->by_waiter, (uintptr_t)waiter);
}

static void waiters_add_list(struct lock_waiters *waiters, const struct cluster *cluster,
                             struct slice list, struct arena *arena) {
    struct reader reader = reader_of(list);
    while (reader_left(&reader) > 0) {
        uint16_t node = reader_u16(&reader);
        const struct rpc *rpc = rpc_find(&cluster->rpcs, reader_u64(&reader));
        uint8_t kind = reader_u8(&reader);
        if (reader.failed) return;
        if (node != cluster->options.node || rpc == NULL || rpc->owner != RPC_OF_FIBER) continue;
        struct fiber_requests *requests = requests_of(waiters, rpc->waiter);
        if (requests == NULL) {
            requests = arena_new(arena, struct fiber_requests);
            map_put(&waiters->by_waiter, (uintptr_t)rpc->waiter, requests);
        }
        requests->waiting_count++;
        requests->awaits_release |= kind == LISTED_WAIT_RELEASE;
        requests->awaits_change |= kind == LISTED_WAIT_CHANGE;
    }
}

struct lock_waiters *lock_waiters_open(struct cluster *cluster, struct slice list,
                                       struct arena *arena) {
    struct lock_waiters *waiters = arena_new(arena, struct lock_waiters);
    map_open(&waiters->by_waiter, cluster->options.source);
    waiters_add_list(waiters, cluster, list, arena);
    for (uint32_t slot = 0; slot < cluster->rpcs.slot_count; slot++) {
        const struct rpc *rpc = cluster->rpcs.slots[slot];
        if (rpc == NULL || rpc->owner != RPC_OF_FIBER) continue;
        struct fiber_requests *requests = requests_of(waiters, rpc->waiter);
        if (requests != NULL) requests->unanswered_count++;
    }
    return waiters;
}

void lock_waiters_close(struct lock_waiters *waiters) { map_close(&waiters->by_waiter); }

enum lock_wait lock_waiters_find(const struct lock_waiters *waiters, const struct waiter *waiter) {
    const struct fiber_requests *requests = requests_of(waiters, waiter);
    /* A fiber whose schema change waits may have further requests, to search for deadlocks. */
    if (requests != NULL && requests->awaits_change) return LOCK_WAIT_CHANGE;
    if (requests == NULL || requests->waiting_count < requests->unanswered_count)
        return LOCK_WAIT_NONE;
    /* A fiber that is not suspended on a cluster request is still processing earlier replies, so it
     * does not count as waiting for a lock. */
    if (waiter->reason != WAIT_CLUSTER) return LOCK_WAIT_NONE;
    return requests->awaits_release ? LOCK_WAIT_RELEASE : LOCK_WAIT_HOLDER;
}
