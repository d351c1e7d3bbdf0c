/* storage/rows/schema.h: a shard's catalog of tables, with the schema versions that its log has put
 * in force (V3).
 *
 *   - A schema change enters through the log and takes effect when the replicas have confirmed it.
 *     Replicas at the same log position therefore have the same schema.
 *   (ROWS-SCHEMA-1) At most two adjacent versions of a table are valid. A request that was planned
 *       with a version older than `previous` fails with OLD_SCHEMA, and the SQL daemon plans it
 *       again.
 *   (ROWS-SCHEMA-2) Each table caches its opened programs (compiled filters and expressions), keyed
 *       by their bytes. A new table definition empties the cache.
 *   (ROWS-SCHEMA-3) A request that was planned while an index was public may still read it after
 *       DROP INDEX has begun. The index is maintained until no request uses the earlier version.
 *       A unique one refuses writes for as long, so writers may search it for expired rows (X17).
 *   (ROWS-SCHEMA-5) An unused table is unloaded, which leaves only its encoded definition and its
 *       fragment. A lookup computes its layouts again, and only a bounded number of tables stay
 *       loaded. A table with pending versions or garbage stays loaded, because commit and garbage
 *       collection reach its fragment without a lookup.
 *   (ROWS-SCHEMA-6) Requests name columns by position. A definition that moves or drops columns
 *       therefore ends the previous version at once. The ALTER's table lock keeps statements away
 *       from the table meanwhile (V4).
 *   (ROWS-SCHEMA-7) A replica backfills an index once, however often the request arrives or the log
 *       has it. Writes keep the index complete from then on.
 *   (ROWS-SCHEMA-8) A backfill is finished only when the sorted files have its entries.
 */
#ifndef STORAGE_ROWS_SCHEMA_H
#define STORAGE_ROWS_SCHEMA_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "row/program/program.h"
#include "storage/rows/fragment.h"
#include "wire/record.h"

/* The size of a table's cache of pushed-down filters and expressions. It is a power of two
 * (ROWS-SCHEMA-2). */
#define TABLE_PROGRAM_SLOTS 64

struct table_program {
    struct arena program_arena;
    uint64_t hash;
    struct slice bytes;
    const struct program *program; /* NULL if the cache slot is free */
};

struct shard_table {
    uint32_t table_id;
    uint32_t version;  /* the schema version that introduced this definition */
    uint32_t previous; /* the oldest version that is still valid (ROWS-SCHEMA-1) */
    /* The last version that moved or dropped columns, or 0 (ROWS-SCHEMA-6). */
    uint32_t columns_version;
    uint32_t use_count;    /* open transactions that have written to the table */
    uint32_t lost_count;   /* prepared ones whose writes are deferred (txn/lost_write.h) */
    uint64_t branch_bytes; /* the rows of prepared XA branches; only a primary counts them */
    bool is_closing; /* a schema change waits for use_count to reach 0; new writers are refused */
    bool is_dropped; /* hidden from lookups; schema_work frees the fragment */
    bool is_used;    /* looked up since the last eviction pass */
    struct fragment *fragment; /* NULL after a dropped table's rows are freed */
    uint32_t definition_handle,
        definition_bytes; /* handle and size of the encoded definition in row memory */
    const struct fragment_schema *layout; /* NULL while the table is unloaded (ROWS-SCHEMA-5) */
    struct arena layout_arena;
    /* The cache of pushed-down filters and expressions (programs) for this table, in layout_arena.
     * It is NULL before the first use. */
    struct table_program *programs;
    struct list_link loaded_link;
    struct list_link work_link; /* in shard_schema.working while it has background work */
    uint32_t backfill_index_id; /* the index that is being backfilled, or 0 */
    struct fragment_backfill backfill;
    struct arena backfill_arena;
    bool is_backfill_damaged;     /* whether it has met a block that cannot be read */
    uint64_t backfill_generation; /* the flush that follows the last row, or 0 (ROWS-SCHEMA-8) */
    /* Bit i - 1 is set once the backfill of the index at position i has begun (ROWS-SCHEMA-7). */
    uint64_t backfills_begun;
    bool is_reclaiming;           /* a pass is freeing the space of dropped columns (V8) */
    struct buffer reclaim_resume; /* the primary key after which that pass continues */
    struct arena reclaim_arena;
    /* The rows of the finished backfills since the table last gained an index, for its progress. */
    uint64_t backfilled_rows;
};

#define SCHEMA_DROPPED_KEPT                                                                        \
    1024 /* dropped table ids to remember, so that a late duplicate CREATE is ignored */

struct shard_schema {
    struct chunk_source *source;
    struct memory *memory; /* the store's row memory */
    struct fragments *fragments;
    struct pool pool;    /* allocates struct shard_table */
    struct map tables;   /* table id -> struct shard_table */
    struct list loaded;  /* the loaded tables, next eviction candidate first (ROWS-SCHEMA-5) */
    struct list working; /* tables that are filling an index, or freeing rows or columns */
    uint32_t loaded_count, work_count;
    uint32_t apply_rows;                   /* the rows that one schema_apply may backfill */
    uint32_t version_max;                  /* the highest schema version applied so far */
    uint32_t dropped[SCHEMA_DROPPED_KEPT]; /* ring buffer of recently dropped table ids */
    uint32_t dropped_next;
};

void schema_open(struct shard_schema *schema, struct chunk_source *source, struct memory *memory,
                 struct fragments *fragments);
void schema_close(struct shard_schema *schema);

/* Returns a table and loads its layouts if needed. Returns NULL if the table does not exist or is
 * dropped. */
struct shard_table *schema_find(struct shard_schema *schema, uint32_t table_id);
/* Like schema_find, but does not load the table, so its `layout` may be NULL. */
struct shard_table *schema_peek(const struct shard_schema *schema, uint32_t table_id);
struct slice schema_definition_of(const struct shard_schema *schema,
                                  const struct shard_table *table);
/* Finds the table for a request that was planned with schema `version`. Returns OLD_SCHEMA if the
 * table is gone or that version is no longer valid (ROWS-SCHEMA-1). Version 0 skips the version
 * check. Returns DAMAGED while the table has a lost_count. */
MUST_USE enum status schema_use(struct shard_schema *schema, uint32_t table_id, uint32_t version,
                                struct shard_table **table_out);
/* Finds the position of an index in the table definition from its id. Returns INVALID if there is
 * no such index, or if a request planned with `version` may not read it (ROWS-SCHEMA-3). */
MUST_USE enum status table_index_ordinal(const struct shard_table *table, uint32_t version,
                                         uint32_t index_id, uint32_t *ordinal_out);
/* Returns the executable form of a filter or expression (a program) that a SQL daemon has pushed
 * down as `bytes`. It comes from the table's cache, and is decoded on a miss. Empty bytes give
 * NULL. Returns CORRUPT for malformed bytes. A later call may evict the program. */
MUST_USE enum status table_program_open(struct shard_schema *schema, struct shard_table *table,
                                        struct slice bytes, const struct program **program_out);

/* Checks on the primary whether a schema change may be logged. Returns
 *     OK         it may
 *     END        it is in force already, although a backfill may still be running
 *     BUSY       retry: open transactions have written to the table (V3), which refuses new
 *                writers meanwhile; or a replacing table waits for dropped ones to be freed
 *     FULL       the shard has no memory or no slot for another table, or cannot pin this one
 *     DUPLICATE, NOT_FOUND, INVALID, CORRUPT   the change does not fit the catalog
 */
MUST_USE enum status schema_check(struct shard_schema *schema, const struct record_schema *change,
                                  struct arena *scratch);
/* Applies a confirmed schema change. Every replica calls it. Returns FULL if row memory is
 * exhausted, or BUSY if dropped tables still occupy all fragment slots. A change that first has to
 * finish a backfill returns END or NOT_CACHED (fragment_persist.h), and must be passed again. */
MUST_USE enum status schema_apply(struct shard_schema *schema, const struct record_schema *change);
/* Creates a table from its item in a checkpoint. Its rows are only in the LSM tree so far. */
struct item_table;
MUST_USE enum status schema_restore(struct shard_schema *schema, const struct item_table *item);
/* Continues the running table drops, index backfills and column drops for about `budget` rows.
 * Returns whether more work can be done now. */
bool schema_work(struct shard_schema *schema, uint32_t budget);
/* Returns whether schema_work has anything left, even if that has to wait. */
bool schema_has_work(const struct shard_schema *schema);
/* Like schema_work, but continues no backfill, because that would consume memory. */
bool schema_make_room(struct shard_schema *schema, uint32_t budget);
/* Applies fragment_compact to a table that need not be loaded, and moves its definition too. */
MUST_USE bool schema_compact(struct shard_schema *schema, struct shard_table *table,
                             struct fragment_compaction *progress, uint32_t *budget_io);
/* Applies fragment_evict to a table that need not be loaded. */
struct fragment_eviction;
MUST_USE bool schema_evict_rows(struct shard_schema *schema, struct shard_table *table,
                                struct fragment_eviction *eviction);
/* Drops all tables incrementally, about `budget` rows per call. Returns true when none is left. */
bool schema_empty(struct shard_schema *schema, uint32_t budget);
/* Frees the decoded definitions and layouts of tables that were not looked up recently, while too
 * many are loaded (ROWS-SCHEMA-5). The rows stay. It uses the CLOCK (second chance) policy. Call it
 * only when no request is running, because requests hold pointers to layouts. */
void schema_evict(struct shard_schema *schema);
/* Returns the table with the lowest id at or above `table_id` that is not dropped, or NULL. It does
 * not load the table. */
struct shard_table *schema_next(const struct shard_schema *schema, uint32_t table_id);

#endif
