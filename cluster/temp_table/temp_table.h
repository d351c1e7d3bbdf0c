/* cluster/temp_table/temp_table.h: temporary tables, which live in the SQL daemon.
 *
 *     session --- set of tables --- table --- one B+ tree for each index
 *                                        '--- undo log of the open transaction
 *
 * sql/ reads and writes a temporary table through the same functions as any other table, and
 * scan.c, write.c and txn.c forward those calls here. Only one session sees the rows, so they need
 * no messages, locks or versions.
 *
 * The values of the primary index are the rows, and those of other indexes are primary keys. The
 * indexes share one spill file, and the undo log has another, so that a commit only closes it.
 *
 *   (TEMP-TABLE-1) A rollback must not fail or wait, even in a killed statement or on a full disk.
 *       So it only notes how much of the log is to be undone. Every scan and write begins with
 *       temp_table_use, which does that work, and can be interrupted and resumed.
 *   (TEMP-TABLE-2) Each undo record has the statement number of its batch (TXN-3), so statements,
 *       savepoints and transactions are undone as in the shards.
 *   (TEMP-TABLE-3) As in a shard, a secondary index key ends with the primary key
 *       (row/format/key.h). A unique key is therefore in use if some entry begins with it.
 *   (TEMP-TABLE-4) An undo puts removed entries into half-full nodes, and so needs up to 3/2 of
 *       their size in new pages. A batch fails unless the file or the memory has that room, because
 *       a table whose undo cannot finish is unreadable.
 */
#ifndef CLUSTER_TEMP_TABLE_TEMP_TABLE_H
#define CLUSTER_TEMP_TABLE_TEMP_TABLE_H

#include "base/list.h"
#include "base/slice_map.h"
#include "base/spill_tree.h"
#include "cluster/scan/scan.h"
#include "cluster/statistics.h"

struct sequence_draw;

#define TEMP_NO_UNDO UINT32_MAX

struct temp_keys {
    const struct key_layout *layout; /* It includes the primary key (TEMP-TABLE-3). */
    struct buffer before, after;     /* The keys of the row that is being written. */
};

struct temp_table {
    struct table table; /* The public part, which sql/ sees. */
    struct temp_tables *temp_tables;
    /* The lookup key, which is the database name, a zero byte and the table name. */
    struct slice name;
    struct arena table_arena;
    struct spill_pages pages, undo_pages;
    struct spill_tree *indexes, undo;
    struct temp_keys *keys; /* One for each index. */
    struct buffer key;      /* A scratch buffer for building keys. */
    uint64_t undo_number;   /* The number of the next undo record. */
    uint64_t removed_bytes; /* The size of the log's removed entries (TEMP-TABLE-4). */
    /* The changes from this statement number on must still be undone (TEMP-TABLE-1). */
    uint32_t undo_from;
    /* The first and the last batch of the open transaction, and the rows before the first. */
    uint32_t first_statement, last_statement;
    uint64_t first_row_count;
    /* In the session's list of the tables that the open transaction has changed. */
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
    struct spill_files *files;
    struct slice_map tables; /* Maps names to tables. */
    struct list changed;
};

/* Completes a pending rollback, and lets the table yield on this waiter (TEMP-TABLE-1). */
MUST_USE enum status temp_table_use(struct temp_table *table, struct waiter *waiter);
/* Implements txn_write for a temporary table. */
MUST_USE enum status temp_write(struct txn *txn, const struct write_spec *spec);
/* Undoes the transaction's changes to temporary tables from this statement number on. */
void temp_undo_from(struct temp_tables *temp_tables, uint32_t statement);
/* Commits the transaction's changes to temporary tables, by discarding their undo logs. */
void temp_commit(struct temp_tables *temp_tables);

MUST_USE enum status temp_sequence_next(const struct sequence_draw *draw, uint64_t *first_out);
void temp_sequence_raise(const struct table *table, uint64_t used);
const struct table_statistics *temp_statistics(const struct table *table);

/* ---- scans (temp_table_scan.c) ---- */

/* `indexes` are those of a temporary table, or of the copy of a fully replicated one. */
MUST_USE enum status temp_scan_open(struct scan *scan, const struct spill_tree *indexes);
MUST_USE enum status temp_scan_next(struct scan *scan, struct scan_batch *batch_out);

#endif
