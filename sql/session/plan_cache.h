/* sql/session/plan_cache.h: plans that are kept for the next statement of the same text.
 */
#ifndef SQL_SESSION_PLAN_CACHE_H
#define SQL_SESSION_PLAN_CACHE_H

#include "sql/plan/plan.h"

struct plan_entry {
    struct arena arena; /* of all below, and of this */
    struct arena sets;  /* while the plan is made */
    struct list_link link;
    struct slice key;
    uint32_t schema_version;
    uint32_t use_count; /* executions under way */
    uint8_t is_kept;
    uint64_t cached_bytes; /* It counts in the cache with these until it is freed. */
    uint64_t sized_us;     /* when its tables' sizes were last looked at */
    const struct ast_statement *ast;
    struct bound_statement *bound;
    struct plan *plan;
};

struct plan_cache;
struct plan_cache_counts {
    uint64_t bytes, hits, misses;
};

struct plan_cache *plan_cache_open(struct arena *arena, struct chunk_source *source, uint64_t seed);
void plan_cache_close(struct plan_cache *cache);
struct plan_cache_counts plan_cache_counts(const struct plan_cache *cache);
/* Taken for an execution, or NULL; one of another schema version is dropped. */
struct plan_entry *plan_cache_take(struct plan_cache *cache, struct slice key,
                                   uint32_t schema_version);
/* The entry is memory of the session whose source this is, until the cache keeps it. */
struct plan_entry *plan_entry_new(struct chunk_source *source);
/* Keeps the entry if the cache has room for it. */
void plan_cache_keep(struct plan_cache *cache, struct plan_entry *entry, struct slice key);
/* All are made anew. */
void plan_cache_forget(struct plan_cache *cache);
void plan_cache_give(struct plan_cache *cache, struct plan_entry *entry);
/* Gives an entry that nobody is to take again. */
void plan_cache_drop(struct plan_cache *cache, struct plan_entry *entry);

#endif
