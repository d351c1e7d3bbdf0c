/* lock_wait.c: finds the statements that wait in a shard or in the controller.
 *
 * A SQL daemon sees only that a request is unanswered. The shard knows whether and why the request
 * waits, so the session that builds the process list collects the ids of such requests from
 * all shards and passes them to every SQL daemon. Each daemon then compares them with its own
 * unanswered requests. A statement counts as waiting only when all of its requests wait, because
 * until then it can still make progress. The controller lists its waiting DDL requests in the same
 * way.
 */
#include "base/grow.h"
#include "base/map.h"
#include "cluster/cluster_private.h"
#include "cluster/lock_waits.h"
#include "cluster/rpc/rpc_time.h"
#include "cluster/txn/txn.h"
#include "wire/pack.h"

#define ANSWER_TIMEOUT_MS 250 /* The process list must work even while a storage daemon hangs. */
/* The most lock waits that are fetched from all shards together. An entry has 11 bytes. */
#define WAITS_MAX 262144

enum wait_format { WAITING_REQUESTS, WAIT_EDGES };

/* An entry of the list with this node names a primary that has not answered, by its place_of. */
#define NODE_SILENT 0

static uint64_t place_of(const struct rpc *rpc) { return (uint64_t)rpc->shard << 16 | rpc->node; }

static void silent_append(struct buffer *list, const struct rpc *rpc) {
    pack_u16(list, NODE_SILENT);
    pack_u64(list, place_of(rpc));
    buffer_append_byte(list, 0);
}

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
        else if (rpcs[i].state == RPC_SENT && format == WAITING_REQUESTS && i < shard_count)
            silent_append(&list, &rpcs[i]);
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

/* Counts one fiber's unanswered requests, and those among them that wait. */
struct fiber_requests {
    uint32_t unanswered_count, waiting_count;
    uint32_t kinds; /* A bit for each enum listed_wait_kind. */
    bool has_silent_shard;
};

struct lock_waiters {
    /* Maps the address of a waiter to its struct fiber_requests. It is never iterated, because the
     * order of addresses is not deterministic. */
    struct map by_waiter;
    struct map silent; /* The place_of each primary that has not answered. */
    struct arena *arena;
};

/* Returns the counts of the fiber that needs the reply, or NULL if there is none. */
static struct fiber_requests *requests_of(struct lock_waiters *waiters, const struct rpc *rpc) {
    const struct waiter *waiter = rpc == NULL ? NULL : rpc_time_waiter(rpc);
    if (waiter == NULL) return NULL;
    struct fiber_requests *requests = map_find(&waiters->by_waiter, (uintptr_t)waiter);
    if (requests == NULL) {
        requests = arena_new(waiters->arena, struct fiber_requests);
        map_put(&waiters->by_waiter, (uintptr_t)waiter, requests);
    }
    return requests;
}

static void requests_add_wait(struct fiber_requests *requests, uint8_t kind) {
    if (requests == NULL || kind >= LISTED_WAIT_NONE) return;
    requests->waiting_count++;
    requests->kinds |= 1u << kind;
}

static void waiters_add_list(struct lock_waiters *waiters, const struct cluster *cluster,
                             struct slice list) {
    struct reader reader = reader_of(list);
    while (reader_left(&reader) > 0) {
        uint16_t node = reader_u16(&reader);
        uint64_t id = reader_u64(&reader);
        uint8_t kind = reader_u8(&reader);
        if (reader.failed) return;
        if (node == NODE_SILENT)
            map_put(&waiters->silent, id, waiters);
        else if (node == cluster->options.node)
            requests_add_wait(requests_of(waiters, rpc_find(&cluster->rpcs, id)), kind);
    }
}

struct lock_waiters *lock_waiters_open(struct cluster *cluster, struct slice list,
                                       struct arena *arena) {
    struct lock_waiters *waiters = arena_new(arena, struct lock_waiters);
    waiters->arena = arena;
    map_open(&waiters->by_waiter, cluster->options.source);
    map_open(&waiters->silent, cluster->options.source);
    waiters_add_list(waiters, cluster, list);
    for (uint32_t slot = 0; slot < cluster->rpcs.slot_count; slot++) {
        const struct rpc *rpc = cluster->rpcs.slots[slot];
        struct fiber_requests *requests = requests_of(waiters, rpc);
        if (requests == NULL) continue;
        requests->unanswered_count++;
        if (map_find(&waiters->silent, place_of(rpc)) != NULL) requests->has_silent_shard = true;
    }
    return waiters;
}

void lock_waiters_close(struct lock_waiters *waiters) {
    map_close(&waiters->by_waiter);
    map_close(&waiters->silent);
}

static struct wait_state state_of(enum wait_reason reason) {
    return (struct wait_state){reason, wait_reason_state(reason)};
}

struct wait_state lock_waiters_find(const struct lock_waiters *waiters,
                                    const struct waiter *waiter) {
    const struct fiber_requests *requests = map_find(&waiters->by_waiter, (uintptr_t)waiter);
    /* A fiber whose schema change waits may have further requests, to search for deadlocks. */
    if (requests != NULL && (requests->kinds & BIT(LISTED_WAIT_CHANGE)) != 0)
        return state_of(WAIT_METADATA_LOCK);
    /* A fiber that is not suspended on a shard's reply may still be processing earlier ones. */
    if (requests == NULL || waiter->reason != WAIT_CLUSTER) return state_of(waiter->reason);
    if (requests->has_silent_shard)
        return (struct wait_state){WAIT_FAILOVER, "Waiting for unresponsive primary or failover"};
    if (requests->waiting_count < requests->unanswered_count) return state_of(WAIT_CLUSTER);
    /* The highest kind wins, so that a row lock is shown only if nothing else can end the wait. */
    uint8_t kind = (uint8_t)(31 - __builtin_clz(requests->kinds));
    if (kind == LISTED_WAIT_RELEASE)
        return (struct wait_state){WAIT_ROW_LOCK, "Waiting for row lock release"};
    return state_of(rpc_time_reason_of(kind));
}
