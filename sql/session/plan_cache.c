/* plan_cache.c: a plan cache with least-recently-used eviction.
 *
 * Text statements and prepared statements share the cache. sql/query/entry.c builds the keys, and a
 * lookup also compares the dictionary version. An entry lives while it is in the map or an
 * execution uses it. An entry in use is not evicted, and a dropped entry counts against the cache
 * until it is freed. Every plan is therefore charged either to the cache or to a session.
 *
 *   (PLAN-CACHE-1) The generation rises whenever an entry leaves the map. So the entry of a memo
 *       with the current generation is still cached. It replaces only the search of the map, and
 *       its key and its dictionary version are compared as usual.
 */
#include "sql/session/plan_cache.h"

#include "base/meter.h"
#include "base/prefetch.h"
#include "base/slice_map.h"
#include "sql/session/digest_table.h"

#define PLAN_BYTES_MAX (16 * MIB)
/* An eviction gives up after skipping this many entries that are in use. */
#define SKIPPED_MAX 64

struct plan_cache {
    struct chunk_source *source;
    struct slice_map entries;
    struct list by_use; /* The most recently used entry is first. */
    uint64_t bytes_max;
    uint64_t generation; /* PLAN-CACHE-1 */
    struct plan_cache_counts counts;
};

struct plan_cache *plan_cache_open(struct arena *arena, struct chunk_source *source,
                                   uint64_t seed) {
    struct plan_cache *cache = arena_new(arena, struct plan_cache);
    *cache = (struct plan_cache){.source = source, .bytes_max = PLAN_BYTES_MAX};
    slice_map_open(&cache->entries, source, seed);
    list_open(&cache->by_use);
    return cache;
}

struct plan_cache_counts plan_cache_counts(const struct plan_cache *cache) {
    return cache->counts;
}

static void entry_free(struct plan_cache *cache, struct plan_entry *entry) {
    cache->counts.bytes -= entry->cached_bytes;
    digest_release(entry->digest);
    arena_close(&entry->sets);
    struct arena arena = entry->arena; /* A copy, because the entry lives in its own arena. */
    arena_close(&arena);
}

static void entry_drop(struct plan_cache *cache, struct plan_entry *entry) {
    CHECK(entry->is_cached);
    void *dropped = slice_map_remove(&cache->entries, entry->key);
    CHECK(dropped == entry);
    list_remove(&entry->link);
    entry->is_cached = 0;
    cache->generation++;
    if (entry->use_count == 0) entry_free(cache, entry);
}

void plan_cache_clear(struct plan_cache *cache) {
    while (!list_is_empty(&cache->by_use)) {
        entry_drop(cache, CONTAINER_OF(list_last(&cache->by_use), struct plan_entry, link));
    }
}

void plan_cache_close(struct plan_cache *cache) {
    LIST_EACH(link, &cache->by_use) {
        struct plan_entry *entry = CONTAINER_OF(link, struct plan_entry, link);
        entry->use_count = 0;
        entry_drop(cache, entry);
    }
    slice_map_close(&cache->entries);
}

static struct plan_entry *memo_entry(const struct plan_cache *cache, const struct plan_memo *memo) {
    return memo != NULL && memo->generation == cache->generation ? memo->entry : NULL;
}

void plan_cache_prefetch(const struct plan_cache *cache, const struct plan_memo *memo) {
    const struct plan_entry *entry = memo_entry(cache, memo);
    if (entry == NULL) return;
    prefetch_bytes(entry->key.data, 2 * PREFETCH_LINE_BYTES);
    prefetch_bytes(entry->bound, sizeof *entry->bound);
    prefetch_bytes(entry->plan, sizeof *entry->plan);
}

struct plan_entry *plan_cache_acquire(struct plan_cache *cache, struct slice key,
                                      uint32_t schema_serial, struct plan_memo *memo) {
    struct plan_entry *entry = memo_entry(cache, memo);
    if (entry == NULL || !slice_equal(entry->key, key))
        entry = slice_map_find(&cache->entries, key);
    if (entry != NULL && entry->schema_serial != schema_serial) {
        entry_drop(cache, entry);
        entry = NULL;
    }
    if (entry == NULL) {
        cache->counts.misses++;
        return NULL;
    }
    if (memo != NULL) *memo = (struct plan_memo){entry, cache->generation};
    cache->counts.hits++;
    entry->use_count++;
    if (list_first(&cache->by_use) != &entry->link) {
        list_remove(&entry->link);
        list_push_first(&cache->by_use, &entry->link);
    }
    return entry;
}

struct plan_entry *plan_entry_new(struct chunk_source *source) {
    struct arena arena;
    arena_open(&arena, source, 0);
    struct plan_entry *entry = arena_new(&arena, struct plan_entry);
    entry->arena = arena;
    arena_open(&entry->sets, source, 0);
    entry->use_count = 1;
    return entry;
}

/* Drops a few of the least recently used plans if they belong to an older dictionary version. A
 * lookup would drop them too, but a statement on a dropped table is rarely sent again. */
static void drop_old(struct plan_cache *cache, uint32_t schema_serial) {
    for (int i = 0; i < 4; i++) {
        struct plan_entry *last = CONTAINER_OF(list_last(&cache->by_use), struct plan_entry, link);
        if (last->schema_serial >= schema_serial) return;
        entry_drop(cache, last);
    }
}

static bool make_room(struct plan_cache *cache, uint64_t size) {
    uint32_t skipped = 0;
    if (size > cache->bytes_max / 2) return false;
    while (cache->counts.bytes + size > cache->bytes_max) {
        if (list_is_empty(&cache->by_use) || skipped == SKIPPED_MAX) return false;
        struct plan_entry *last = CONTAINER_OF(list_last(&cache->by_use), struct plan_entry, link);
        if (last->use_count == 0) {
            entry_drop(cache, last);
            continue;
        }
        list_remove(&last->link);
        list_push_first(&cache->by_use, &last->link);
        skipped++;
    }
    return true;
}

void plan_cache_insert(struct plan_cache *cache, struct plan_entry *entry, struct slice key) {
    CHECK(!entry->is_cached && entry->use_count == 1);
    /* Another session has cached a plan for this key meanwhile. */
    if (slice_map_find(&cache->entries, key) != NULL) return;
    entry->key = arena_copy(&entry->arena, key);
    if (!make_room(cache, entry->arena.used_bytes)) return;
    meter_move_arena(&entry->arena, cache->source);
    meter_move_arena(&entry->sets, cache->source);
    void *before = slice_map_put(&cache->entries, entry->key, entry);
    CHECK(before == NULL);
    entry->is_cached = 1;
    list_push_first(&cache->by_use, &entry->link);
    entry->cached_bytes = entry->arena.used_bytes;
    cache->counts.bytes += entry->cached_bytes;
    drop_old(cache, entry->schema_serial);
}

void plan_cache_release(struct plan_cache *cache, struct plan_entry *entry) {
    CHECK(entry->use_count > 0);
    if (--entry->use_count == 0 && !entry->is_cached) entry_free(cache, entry);
}

void plan_cache_drop(struct plan_cache *cache, struct plan_entry *entry) {
    /* This does not free the entry, which is still in use. */
    if (entry->is_cached) entry_drop(cache, entry);
    plan_cache_release(cache, entry);
}
