/* tie_order.c: the order of transactions that have the same commit timestamp (S4).
 *
 * In each shard's log a transaction is an interval, from its PREPARE to its COMPLETE. A COMMIT is
 * both. A precedes B if A's interval ends before B's begins in some shard, because B may then have
 * waited for A's locks. All PREPARE records of a transaction exist before its first COMPLETE, so
 * this relation agrees with real time and has no cycles.
 *
 *     shard 1:  [A ......... A]  [C]           A before C, and B before A
 *     shard 2:  [B] [A ... A]
 *
 * The sort is topological (Kahn, CACM 1962), without an edge for each pair. A cursor in each shard
 * passes the beginnings, and stops at the end of an interval until that transaction has its place.
 * A transaction is free when all its beginnings are passed, and the lowest free id goes first.
 *
 *   (TIE-ORDER-1) A COMPLETE that has not been read yet changes nothing. The timestamp is closed,
 *       so no beginning follows it in that log. Stream nodes that have read different amounts
 *       therefore find the same order.
 */
#include "base/yielding_sort.h"
#include "binlog/stream/private.h"

#define HEAP_FIRST 64

static bool txn_is_before(const struct merged_txn *a, const struct merged_txn *b) {
    if (a->timestamp != b->timestamp) return a->timestamp < b->timestamp;
    int order = memcmp(a->id, b->id, sizeof a->id);
    if (order != 0) return order < 0;
    /* Only readings of the clock, which have no shares, and changes of the dictionary share ids. */
    if (a->shares == NULL || b->shares == NULL) return a->wall_us < b->wall_us;
    if (a->shares->shard != b->shares->shard) return a->shares->shard < b->shares->shard;
    return a->shares->begin < b->shares->begin;
}

void txn_heap_close(struct txn_heap *heap) {
    if (heap->capacity > 0)
        heap->source->give(heap->source, (void *)heap->txns, heap->capacity * sizeof(void *));
}

void txn_heap_push(struct txn_heap *heap, struct merged_txn *txn) {
    if (heap->count == heap->capacity) {
        uint32_t capacity = MAX(2 * heap->capacity, (uint32_t)HEAP_FIRST);
        void *larger = heap->source->take(heap->source, capacity * sizeof(void *));
        if (heap->count > 0) memcpy(larger, (void *)heap->txns, heap->count * sizeof(void *));
        txn_heap_close(heap);
        heap->txns = (struct merged_txn **)larger;
        heap->capacity = capacity;
    }
    uint32_t at = heap->count++;
    for (; at > 0 && txn_is_before(txn, heap->txns[(at - 1) / 2]); at = (at - 1) / 2)
        heap->txns[at] = heap->txns[(at - 1) / 2];
    heap->txns[at] = txn;
}

struct merged_txn *txn_heap_pop(struct txn_heap *heap) {
    CHECK(heap->count > 0);
    struct merged_txn *first = heap->txns[0], *moved = heap->txns[--heap->count];
    uint32_t at = 0;
    for (uint32_t child = 1; child < heap->count; child = 2 * at + 1) {
        if (child + 1 < heap->count && txn_is_before(heap->txns[child + 1], heap->txns[child]))
            child++;
        if (!txn_is_before(heap->txns[child], moved)) break;
        heap->txns[at] = heap->txns[child];
        at = child;
    }
    heap->txns[at] = moved;
    return first;
}

/* The beginning or the end of a transaction's interval in one shard. */
struct point {
    struct merged_txn *txn;
    uint64_t position;
    uint16_t shard;
    bool is_end;
};

/* The wait_count of a transaction that has its place. */
#define PLACED UINT32_MAX

struct sweep {
    const void **points; /* They are sorted by shard and position. */
    uint32_t count;
    struct map cursors; /* By shard, the element of `points` at which its cursor has stopped. */
    struct txn_heap free;
};

static int point_compare(const void *left, const void *right, void *unused) {
    const struct point *a = left, *b = right;
    (void)unused;
    if (a->shard != b->shard) return a->shard < b->shard ? -1 : 1;
    if (a->position != b->position) return a->position < b->position ? -1 : 1;
    return (int)a->is_end - (int)b->is_end;
}

static void sweep_add(struct sweep *sweep, struct arena *arena, struct point point) {
    struct point *copy = arena_new(arena, struct point);
    *copy = point;
    sweep->points[sweep->count++] = copy;
}

static void sweep_collect(struct sweep *sweep, const struct list *tied, struct arena *arena) {
    size_t share_count = 0;
    LIST_EACH(link, tied) {
        struct merged_txn *txn = CONTAINER_OF(link, struct merged_txn, link);
        txn->wait_count = 0;
        for (const struct merged_share *share = txn->shares; share != NULL; share = share->next)
            txn->wait_count++;
        share_count += txn->wait_count;
        if (txn->wait_count == 0) txn_heap_push(&sweep->free, txn);
    }
    sweep->points = arena_array(arena, const void *, 2 * share_count);
    LIST_EACH(link, tied) {
        struct merged_txn *txn = CONTAINER_OF(link, struct merged_txn, link);
        for (const struct merged_share *share = txn->shares; share != NULL; share = share->next) {
            sweep_add(sweep, arena, (struct point){txn, share->begin, share->shard, false});
            if (share->end != 0)
                sweep_add(sweep, arena, (struct point){txn, share->end, share->shard, true});
        }
    }
    struct yielding_sort sort = {
        .items = sweep->points, .count = sweep->count, .compare = point_compare, .arena = arena};
    enum status status = yielding_sort(&sort);
    CHECK(status == STATUS_OK); /* A sort without a waiter cannot be cancelled. */
    sweep->points = sort.items;
}

/* Moves a shard's cursor from `at` to the end of the first interval that has no place yet. */
static void sweep_move(struct sweep *sweep, uint16_t shard, const void **at) {
    for (; at < sweep->points + sweep->count; at++) {
        const struct point *point = *at;
        if (point->shard != shard || (point->is_end && point->txn->wait_count != PLACED)) break;
        if (!point->is_end && --point->txn->wait_count == 0)
            txn_heap_push(&sweep->free, point->txn);
    }
    map_put(&sweep->cursors, shard, (void *)at);
}

enum status tie_order(struct list *tied, struct chunk_source *source, struct list *ordered) {
    struct arena sort_arena;
    struct sweep sweep = {.free = {.source = source}};
    arena_open(&sort_arena, source, 0);
    map_open(&sweep.cursors, source);
    sweep_collect(&sweep, tied, &sort_arena);
    for (uint32_t i = 0; i < sweep.count; i++) {
        uint16_t shard = ((const struct point *)sweep.points[i])->shard;
        if (map_find(&sweep.cursors, shard) == NULL) sweep_move(&sweep, shard, sweep.points + i);
    }
    while (sweep.free.count > 0) {
        struct merged_txn *txn = txn_heap_pop(&sweep.free);
        txn->wait_count = PLACED;
        list_remove(&txn->link);
        list_push_last(ordered, &txn->link);
        for (const struct merged_share *share = txn->shares; share != NULL; share = share->next)
            sweep_move(&sweep, share->shard, (const void **)map_find(&sweep.cursors, share->shard));
    }
    txn_heap_close(&sweep.free);
    map_close(&sweep.cursors);
    arena_close(&sort_arena);
    bool has_cycle = !list_is_empty(tied);
    list_append(ordered, tied);
    return has_cycle ? STATUS_CORRUPT : STATUS_OK;
}
