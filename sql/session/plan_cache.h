/* plan_cache.h: the cache of execution plans that the sessions of a SQL daemon share. */
#ifndef SQL_SESSION_PLAN_CACHE_H
#define SQL_SESSION_PLAN_CACHE_H

#include "base/list.h"
#include "sql/plan/plan.h"

struct ast_statement;

/* A compiled statement: its syntax tree, bound statement and plan. */
struct plan_entry {
    struct arena arena; /* Holds this struct and everything that it points to. */
    struct arena sets;  /* The planner's scratch memory, which is closed after planning. */
    struct list_link link;
    struct slice key;
    uint32_t schema_serial;
    uint32_t use_count; /* The number of executions that use the entry. */
    /* The entry is in the cache's map. */
    uint8_t is_cached;
    uint64_t cached_bytes; /* The bytes that are charged to the cache until the entry is freed. */
    uint64_t sized_us;     /* The time at which the sizes of its tables were last checked. */
    /* The work up to which a review has found no better plan, or 0 (REPLAN-3). */
    uint64_t reviewed_work;
    /* If the plan has replaced another, the work after which that was given up. Otherwise 0. */
    uint64_t replaced_work;
    /* If not 0, the plan serves only one list of values, until this time (REPLAN-4). */
    uint64_t expires_us;
    bool has_exceptions; /* Such plans exist for some values that this plan would serve. */
    uint16_t tally;      /* The enum tally under which SHOW STATUS counts the statement. */
    const struct ast_statement *ast;
    struct bound_statement *bound;
    struct plan *plan;
    /* The digest of the statement. It is NULL until a client's text has used the entry. */
    struct statement_digest *digest;
};

/* The entry that a prepared statement has found last. The memo holds no use of it, so an idle
 * statement keeps no plan from being evicted. A zeroed memo is empty. */
struct plan_memo {
    struct plan_entry *entry; /* It is valid only while `generation` is that of the cache. */
    uint64_t generation;
};

struct plan_cache;
struct plan_cache_counts {
    uint64_t bytes, hits, misses;
};

struct plan_cache *plan_cache_open(struct arena *arena, struct chunk_source *source, uint64_t seed);
void plan_cache_close(struct plan_cache *cache);
struct plan_cache_counts plan_cache_counts(const struct plan_cache *cache);
/* Returns the entry for `key` with its use count raised, or NULL. An entry that was planned for
 * another copy of the dictionary is dropped. `memo` may be NULL, and never changes the result. */
struct plan_entry *plan_cache_acquire(struct plan_cache *cache, struct slice key,
                                      uint32_t schema_serial, struct plan_memo *memo);
/* Starts loading the key and the plan of the memo's entry into the processor's cache. */
void plan_cache_prefetch(const struct plan_cache *cache, const struct plan_memo *memo);
/* Returns a new entry with one use. Its memory is charged to `source` until the cache takes it
 * over. */
struct plan_entry *plan_entry_new(struct chunk_source *source);
/* Adds the entry to the cache, unless it does not fit or the key is already there. The caller keeps
 * its use. */
void plan_cache_insert(struct plan_cache *cache, struct plan_entry *entry, struct slice key);
/* Empties the cache. Entries that are in use are freed when they are released. */
void plan_cache_clear(struct plan_cache *cache);
/* Releases one use of the entry. The last release frees an entry that is not in the cache. */
void plan_cache_release(struct plan_cache *cache, struct plan_entry *entry);
/* Releases one use of the entry, and removes it from the cache. */
void plan_cache_drop(struct plan_cache *cache, struct plan_entry *entry);

#endif
