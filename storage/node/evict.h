/* storage/node/evict.h: runs the eviction of rows over all shards of a store (L4). */
#ifndef STORAGE_NODE_EVICT_H
#define STORAGE_NODE_EVICT_H

#include "base/random.h"
#include "storage/rows/fragment_cache.h"

struct effects;
struct event;
struct json_builder;
struct store;

/* A place in the rows of all shards. A turn takes it once over all of them. */
struct evict_hand {
    uint32_t shard_index;
    uint64_t table_id;
    struct fragment_eviction progress;
    uint64_t freed_bytes; /* in this turn */
    uint32_t poor_count;  /* the latest turns that have each freed less than a margin */
};

struct evict {
    struct evict_hand main, low; /* The second visits only tables with STORAGE DISK. */
    struct evict_hand test;      /* for the modes of tests */
    struct random random;
    uint64_t test_touch_count;         /* the allocator's, when that hand last ran */
    uint64_t test_lsn, test_logged_us; /* the end of the log, and when that hand saw it grow */
    /* The hands run until this many pages are attainable. It is 0 while they stand still. */
    uint32_t goal_page_count;
    /* The allocator's counters when the hands last ran, or were found not to be needed. */
    uint64_t used_bytes, touch_count;
    uint64_t turn_step_count; /* the steps of the main hand's turn, as a measure of its cost */
    bool
        awaits_flush; /* A flush that the last turn has asked for was unfinished when this began. */
    bool has_low_retried; /* EVICT-4, since the low hand's last turn that was not poor */
    bool awaits_tree, has_awaited_tree;     /* EVICT-5, in this turn and in the last */
    uint64_t pause_until_us, rest_until_us; /* EVICT-3 */
    uint64_t insisted_turn; /* the first of evict_make_room's since a row was evicted, or 0 */
};

void evict_open(struct store *store);
/* Evicts some rows if that is due, and adds its deadline. No request may be running. */
void evict_end_step(struct store *store, const struct event *event, struct effects *out);
/* Evicts some rows for a decided change. The results are those of store_common.make_room. */
MUST_USE enum status evict_make_room(struct store *store);
void evict_describe(const struct store *store, struct json_builder *json);

#endif
