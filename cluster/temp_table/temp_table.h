/* cluster/temp_table/temp_table.h: tables that one session has for itself, in this handle's memory.
 *
 *   session --- locals --- local_table --- indexes --- entries --- rows
 *                                     '--- undo: what the open transaction changed
 *
 * sql/ reads and writes them by the calls that it uses for all tables; scan.c, write.c and txn.c
 * hand over here what concerns them. No message, no lock, no version: nobody else sees the rows.
 *
 *   (TEMP-TABLE-1) A row never changes: an UPDATE puts another one. What was taken out stays until
 *       the transaction ends, so rows that a scan gave are good while its statement writes.
 *   (TEMP-TABLE-2) Each change is noted with its batch's statement number (TXN-3), so statements,
 *       savepoints and transactions are undone as in the shards.
 *   (TEMP-TABLE-3) Entry keys end with the primary key's parts, as in a shard (row/format/key.h),
 *       so a unique key is taken if some entry begins with it. */
#ifndef CLUSTER_TEMP_TABLE_TEMP_TABLE_H
#define CLUSTER_TEMP_TABLE_TEMP_TABLE_H

#include "base/list.h"
#include "base/random.h"
#include "base/slice_map.h"
#include "cluster/cluster.h"
#include "cluster/scan/scan.h"

/* ---- memory of a table's rows and entries: pieces are used again, all go together ---- */

#define HEAP_SMALL_BYTES_MAX 1024
#define HEAP_CLASS_COUNT     (HEAP_SMALL_BYTES_MAX / 16 + 1 + 32)

struct local_heap_piece {
    struct local_heap_piece *next;
};
struct local_heap {
    struct arena arena;
    uint64_t live_bytes;                             /* of the pieces that are in use */
    struct local_heap_piece *free[HEAP_CLASS_COUNT]; /* multiples of 16, then powers of two */
};
void local_heap_open(struct local_heap *heap, struct chunk_source *source);
void local_heap_close(struct local_heap *heap);
void *local_heap_take(struct local_heap *heap, size_t size);
/* `size` as it was taken with. */
void local_heap_give(struct local_heap *heap, void *piece, size_t size);

/* ---- an ordered index: a skip list ---- */

#define LOCAL_LEVELS_MAX 12 /* one entry in four has a next level */

struct local_row {
    uint32_t size;
    uint8_t bytes[];
};
static inline struct slice local_row_bytes(const struct local_row *row) {
    return slice_of(row->bytes, row->size);
}

struct local_entry {
    struct local_entry *previous;
    struct local_row *row;
    uint32_t key_size;
    uint32_t level_count;
    struct local_entry *next[]; /* by level; the key is behind them */
};
struct slice local_entry_key(const struct local_entry *entry);

struct local_index {
    struct local_heap *heap;
    struct random *random;
    struct local_entry *head; /* before all entries; has no row */
};
/* A place between entries. */
enum local_side {
    LOCAL_BEFORE,       /* right before `key` */
    LOCAL_AFTER,        /* right after it */
    LOCAL_AFTER_PREFIX, /* after all that begin with it */
};
void local_index_open(struct local_index *index, struct local_heap *heap, struct random *random);
void local_index_put(struct local_index *index, struct slice key, struct local_row *row);
/* The row that was there, or NULL. */
struct local_row *local_index_take(struct local_index *index, struct slice key);
/* The last entry left of the place, or the head. */
struct local_entry *local_index_seek(const struct local_index *index, struct slice key,
                                     enum local_side side);
struct local_entry *local_index_last(const struct local_index *index);

/* ---- tables ---- */

struct local_undo {
    struct local_undo *older;
    struct local_row *taken, *put; /* one may be NULL */
    uint32_t statement;
};

struct local_table {
    struct table table; /* what others see */
    struct locals *locals;
    struct slice name; /* database, 0, name */
    struct arena table_arena;
    uint64_t counted_bytes; /* of it and of the heap, in the budgets */
    uint64_t allowed_bytes; /* the most live bytes that the budgets have allowed the heap */
    struct local_heap heap;
    struct random random;
    const struct key_layout **entry_keys; /* by index (TEMP-TABLE-3) */
    struct local_index *indexes;
    struct buffer key;       /* scratch */
    struct local_undo *undo; /* newest first */
    struct list_link link;   /* in locals->changed while there is something to undo */
    uint64_t next_value, next_row_id;
    struct table_statistics statistics;
};
static inline bool table_is_local(const struct table *table) {
    return (table->definition->options & TABLE_TEMPORARY) != 0;
}
static inline struct local_table *local_table_of(const struct table *table) {
    return CONTAINER_OF((struct table *)(uintptr_t)table, struct local_table, table);
}

struct locals {
    struct cluster *cluster;
    struct chunk_source *source;
    struct slice_map tables; /* by name */
    struct list changed;
    uint64_t bytes; /* of all heaps */
};

/* txn_write of such a table. */
MUST_USE enum status local_write(struct txn *txn, const struct write_spec *spec);
/* What the transaction changed in batches of this number and later ones. */
void local_undo_from(struct locals *locals, uint32_t statement, struct waiter *waiter);
/* It is committed. */
void local_keep(struct locals *locals, struct waiter *waiter);

MUST_USE enum status local_sequence_next(const struct sequence_draw *draw, uint64_t *first_out);
void local_sequence_raise(const struct table *table, uint64_t used);
const struct table_statistics *local_statistics(const struct table *table);

/* ---- scans (temp_table_scan.c) ---- */

MUST_USE enum status local_scan_open(struct scan *scan);
MUST_USE enum status local_scan_next(struct scan *scan, struct scan_batch *batch_out);

#endif
