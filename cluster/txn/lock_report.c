/* lock_report.c: collects the shards' reports on their transactions and locks.
 *
 * All shards are asked for a page in parallel, and those with more to say are asked again. The
 * pages get smaller as the cluster grows, so that one round has a bounded size.
 */
#include "cluster/txn/lock_report.h"

#include "base/grow.h"
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"

#define PAGE_TIMEOUT_MS  1000
#define COUNT_TIMEOUT_MS 250 /* SHOW STATUS must stay quick while a storage daemon hangs. */
#define REPORT_BYTES_MAX (16 * MIB)
#define ROUND_ITEMS_MAX  16384
#define PAGE_ITEMS_MIN   16
/* One transaction may contribute about this many held locks, which leaves room for the others. */
#define TXN_LOCKS_MAX       100000
#define TXN_SHARD_LOCKS_MIN 100

/* ---- the reports of the shards ---- */

struct lock_report_page {
    uint16_t shard;
    struct slice items;
};

struct collection {
    struct cluster *cluster;
    struct waiter *waiter;
    struct arena *arena;
    struct lock_report request;
    /* The shards that have more pages. `items` is the cursor of each. */
    struct lock_report_page *unfinished;
    uint32_t unfinished_count;
    struct rpc *rpcs;
    struct lock_reports reports;
    uint32_t page_capacity;
    size_t bytes;
};

static void round_send(struct collection *collection) {
    struct cluster *cluster = collection->cluster;
    for (uint32_t i = 0; i < collection->unfinished_count; i++) {
        const struct lock_report_page *next = &collection->unfinished[i];
        struct rpc *rpc = &collection->rpcs[i];
        *rpc = (struct rpc){
            .owner = RPC_OF_FIBER, .waiter = collection->waiter, .arena = collection->arena};
        struct message *message = rpc_to_shard(cluster, rpc, MESSAGE_LOCK_REPORT, next->shard);
        message->lock_report = collection->request;
        message->lock_report.resume = arena_copy(cluster->out->arena, next->items);
    }
}

static void page_take(struct collection *collection, uint16_t shard, const struct rpc *rpc) {
    struct lock_reports *reports = &collection->reports;
    if (rpc->state != RPC_ANSWERED || rpc->answer.header.kind != MESSAGE_LOCK_REPORTED) {
        if (reports->silent_count++ == 0) reports->silent_shard = shard;
        return;
    }
    const struct lock_reported *page = &rpc->answer.lock_reported;
    reports->pages = array_grow(collection->arena, reports->pages, reports->page_count,
                                &collection->page_capacity, sizeof *reports->pages);
    reports->pages[reports->page_count++] = (struct lock_report_page){shard, page->items};
    reports->is_cut |= page->is_cut != 0;
    reports->wait_count += page->wait_count;
    collection->bytes += page->items.size + page->resume.size;
    if (page->resume.size > 0)
        collection->unfinished[collection->unfinished_count++] =
            (struct lock_report_page){shard, page->resume};
}

static enum status round_run(struct collection *collection) {
    const uint32_t count = collection->unfinished_count;
    round_send(collection);
    const bool is_count = collection->request.topic == LOCK_REPORT_WAIT_COUNT;
    enum status status = rpc_wait_all(collection->rpcs, count, collection->waiter,
                                      is_count ? COUNT_TIMEOUT_MS : PAGE_TIMEOUT_MS);
    collection->unfinished_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        page_take(collection, collection->unfinished[i].shard, &collection->rpcs[i]);
        rpc_forget(collection->cluster, &collection->rpcs[i]);
    }
    return status;
}

enum status cluster_lock_report(struct cluster *cluster, struct waiter *waiter,
                                enum lock_report_topic topic, struct arena *arena,
                                struct lock_reports *reports_out) {
    *reports_out = (struct lock_reports){0};
    if (cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    const uint32_t count = cluster->route.configuration->shard_count, divisor = MAX(count, 1u);
    struct collection collection = {
        .cluster = cluster,
        .waiter = waiter,
        .arena = arena,
        .request = {.topic = (uint8_t)topic,
                    .count_max = MAX(ROUND_ITEMS_MAX / divisor, (uint32_t)PAGE_ITEMS_MIN),
                    .txn_locks_max = MAX(TXN_LOCKS_MAX / divisor, (uint32_t)TXN_SHARD_LOCKS_MIN)},
        .unfinished = arena_array(arena, struct lock_report_page, count),
        .unfinished_count = count,
        .rpcs = arena_array(arena, struct rpc, count)};
    for (uint32_t i = 0; i < count; i++)
        collection.unfinished[i].shard = cluster->route.shards[i].shard;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && collection.unfinished_count > 0 &&
           collection.bytes < REPORT_BYTES_MAX)
        status = round_run(&collection);
    collection.reports.is_cut |= collection.unfinished_count > 0;
    *reports_out = collection.reports;
    return status;
}

bool lock_reports_next(struct lock_reports *reports, struct report_item *item_out,
                       uint16_t *shard_out) {
    for (; reports->page_count > 0; reports->pages++, reports->page_count--) {
        struct reader items = reader_of(reports->pages->items);
        if (!report_item_next(&items, item_out)) continue;
        reports->pages->items = reader_take(&items, reader_left(&items));
        *shard_out = reports->pages->shard;
        return true;
    }
    return false;
}

/* ---- the transactions of this daemon ---- */

struct txn_facts txn_facts_of(const struct txn *txn) {
    const uint64_t number = txn->watermark_entry.number;
    return (struct txn_facts){.waiter = txn->waiter,
                              .incarnation = txn->incarnation,
                              .number = number,
                              .age_us = txn->cluster->now_us - txn->opened_us,
                              .rows_written = txn->rows_written,
                              .isolation = (uint8_t)txn->options.isolation,
                              .is_read_only = txn->options.access == TXN_READ_ONLY,
                              .is_autocommit = txn_is_autocommit(txn),
                              .has_snapshot = txn->snapshot != 0,
                              .is_internal = !txn->options.is_of_client,
                              .has_begun = number != 0 || txn->snapshot != 0 || txn->read_count > 0,
                              .is_rolled_back = txn->phase == TXN_PHASE_GONE};
}

const struct txn *cluster_next_txn(const struct cluster *cluster, const struct txn *txn) {
    const struct list_link *link =
        txn == NULL ? list_first(&cluster->txns) : list_next(&cluster->txns, &txn->link);
    return link == NULL ? NULL : CONTAINER_OF(link, struct txn, link);
}

/* ---- deadlocks ---- */

void cluster_set_deadlock_listener(struct cluster *cluster,
                                   const struct deadlock_listener *listener) {
    cluster->deadlock_listener = *listener;
}

static const struct txn *txn_of_lock(const struct cluster *cluster,
                                     const struct reported_lock *lock) {
    LIST_EACH(link, &cluster->txns) {
        const struct txn *txn = CONTAINER_OF(link, struct txn, link);
        if (txn->watermark_entry.number == lock->txn_number &&
            txn->incarnation == lock->incarnation)
            return txn;
    }
    return NULL;
}

void lock_report_on_deadlock_side(struct cluster *cluster, const struct message *message) {
    const struct deadlock_side *side = &message->deadlock_side;
    const struct deadlock_listener *listener = &cluster->deadlock_listener;
    struct reader items = reader_of(side->items);
    struct report_item wanted, blocking;
    if (listener->on_wait == NULL || !report_item_next(&items, &wanted) ||
        !report_item_next(&items, &blocking) || wanted.kind != REPORT_ITEM_WANTED_LOCK ||
        blocking.kind != REPORT_ITEM_BLOCKING_LOCK)
        return;
    /* After the reply to the waiting request, the session may run another statement. */
    const bool is_waiting = rpc_find(&cluster->rpcs, side->waiting_request_id) != NULL;
    const struct deadlocked_wait wait = {.deadlock_id = side->deadlock_id,
                                         .shard = side->from_shard,
                                         .is_victim = side->is_victim != 0,
                                         .wanted = wanted.lock,
                                         .blocking = blocking.lock,
                                         .txn = is_waiting ? txn_of_lock(cluster, &wanted.lock)
                                                           : NULL};
    listener->on_wait(listener->context, &wait);
}
