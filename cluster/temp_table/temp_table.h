/* cluster/temp_table/temp_table.h: temporary tables, which live in the SQL daemon's memory.
 *
 *     session --- set of tables --- table --- indexes --- entries --- rows
 *                                        '--- undo log of the open transaction
 *
 * sql/ reads and writes a temporary table through the same functions as any other table, and
 * scan.c, write.c and txn.c forward those calls here. Only one session sees the rows, so they need
 * no messages, locks or versions.
 *
 *   (TEMP-TABLE-1) A row is immutable, and an UPDATE replaces it. A removed row is freed only when
 *       the transaction ends, so the rows that a scan has returned stay valid while its statement
 *       writes.
 *   (TEMP-TABLE-2) Each undo record has the statement number of its batch (TXN-3), so statements,
 *       savepoints and transactions are undone as in the shards.
 *   (TEMP-TABLE-3) As in a shard, a secondary index key ends with the primary key
 *       (row/format/key.h). A unique key is therefore in use if some entry begins with it.
 */
#ifndef CLUSTER_TEMP_TABLE_TEMP_TABLE_H
#define CLUSTER_TEMP_TABLE_TEMP_TABLE_H

#include "base/list.h"
#include "base/random.h"
#include "base/slice_map.h"
#include "cluster/scan/scan.h"
#include "cluster/statistics.h"

struct sequence_draw;

/* ---- an allocator with segregated free lists, for a table's rows and index entries ---- */

#define HEAP_SMALL_BYTES_MAX 1024
#define HEAP_CLASS_COUNT     (HEAP_SMALL_BYTES_MAX / 16 + 1 + 32)

struct temp_heap_piece {
    struct temp_heap_piece *next;
};
struct temp_heap {
    struct arena arena;
    uint64_t live_bytes; /* The total size of the allocations that are in use. */
    /* One free list for each size class: multiples of 16 up to 1 KiB, and then powers of two. */
    struct temp_heap_piece *free[HEAP_CLASS_COUNT];
};
void temp_heap_open(struct temp_heap *heap, struct chunk_source *source);
void temp_heap_close(struct temp_heap *heap);
void *temp_heap_take(struct temp_heap *heap, size_t size);
/* Frees an allocation. `size` must be the size with which it was allocated. */
void temp_heap_give(struct temp_heap *heap, void *piece, size_t size);

/* ---- an ordered index: a skip list ---- */

/* The height of the skip list. One entry in four also belongs to the next level. */
#define TEMP_LEVELS_MAX 12

struct temp_row {
    uint32_t size;
    uint8_t bytes[];
};
static inline struct slice temp_row_bytes(const struct temp_row *row) {
    return slice_of(row->bytes, row->size);
}

struct temp_entry {
    struct temp_entry *previous;
    struct temp_row *row;
    uint32_t key_size;
    uint32_t level_count;
    /* The successor on each level. The entry's key is stored after this array. */
    struct temp_entry *next[];
};
struct slice temp_entry_key(const struct temp_entry *entry);

struct temp_index {
    struct temp_heap *heap;
    struct random *random;
    struct temp_entry *head; /* A sentinel before all entries, without a row. */
};
/* Describes a position between two index entries, relative to a key. */
enum temp_side {
    TEMP_BEFORE,       /* Just before the key. */
    TEMP_AFTER,        /* Just after the key. */
    TEMP_AFTER_PREFIX, /* After all entries that begin with the key. */
};
void temp_index_open(struct temp_index *index, struct temp_heap *heap, struct random *random);
void temp_index_put(struct temp_index *index, struct slice key, struct temp_row *row);
/* Removes the entry with this key, and returns its row. Returns NULL if there is none. */
struct temp_row *temp_index_take(struct temp_index *index, struct slice key);
/* Returns the last entry before the position, or the sentinel `head` if there is none. */
struct temp_entry *temp_index_seek(const struct temp_index *index, struct slice key,
                                   enum temp_side side);
struct temp_entry *temp_index_last(const struct temp_index *index);

/* ---- tables ---- */

struct temp_undo {
    struct temp_undo *older;
    /* The removed row and the inserted row. One of them may be NULL. */
    struct temp_row *taken, *put;
    uint32_t statement;
};

struct temp_table {
    struct table table; /* The public part, which sql/ sees. */
    struct temp_tables *temp_tables;
    /* The lookup key, which is the database name, a zero byte and the table name. */
    struct slice name;
    struct arena table_arena;
    /* The memory of table_arena and `heap` that has been charged to the session. */
    uint64_t counted_bytes;
    /* The highest heap.live_bytes that has passed the check of the memory limits. */
    uint64_t allowed_bytes;
    struct temp_heap heap;
    struct random random;
    /* For each index, the layout of its keys including the primary key (TEMP-TABLE-3). */
    const struct key_layout **entry_keys;
    struct temp_index *indexes;
    struct buffer key;      /* A scratch buffer for building keys. */
    struct temp_undo *undo; /* The undo log of the open transaction, newest record first. */
    /* In the session's list of changed tables while the undo log is not empty. */
    struct list_link link;
    uint64_t next_value, next_row_id;
    struct table_statistics statistics;
};
static inline struct temp_table *temp_table_of(const struct table *table) {
    return CONTAINER_OF((struct table *)(uintptr_t)table, struct temp_table, table);
}

struct temp_tables {
    struct cluster *cluster;
    struct chunk_source *source;
    struct slice_map tables; /* Maps names to tables. */
    struct list changed;
    uint64_t bytes; /* The total memory of all the session's temporary tables. */
};

/* Implements txn_write for a temporary table. */
MUST_USE enum status temp_write(struct txn *txn, const struct write_spec *spec);
/* Undoes the transaction's changes to temporary tables from this statement number on. */
void temp_undo_from(struct temp_tables *temp_tables, uint32_t statement, struct waiter *waiter);
/* Commits the transaction's changes to temporary tables, by discarding their undo logs. */
void temp_commit(struct temp_tables *temp_tables, struct waiter *waiter);

MUST_USE enum status temp_sequence_next(const struct sequence_draw *draw, uint64_t *first_out);
void temp_sequence_raise(const struct table *table, uint64_t used);
const struct table_statistics *temp_statistics(const struct table *table);

/* ---- scans (temp_table_scan.c) ---- */

/* `indexes` are those of a temporary table, or of the copy of a fully replicated one. */
MUST_USE enum status temp_scan_open(struct scan *scan, const struct temp_index *indexes);
MUST_USE enum status temp_scan_next(struct scan *scan, struct scan_batch *batch_out);

#endif
