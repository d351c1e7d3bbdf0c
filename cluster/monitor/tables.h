/* cluster/monitor/tables.h: the use and the sizes of tables, for the monitoring tables. */
#ifndef CLUSTER_MONITOR_TABLES_H
#define CLUSTER_MONITOR_TABLES_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

struct cluster;
struct table;

/* ---- table_io.c: the rows that this daemon's statements have read and written ---- */

/* The last two kinds count waits for a table lock in place of rows, and have no index. */
enum table_io_kind {
    IO_FETCH,
    IO_INSERT,
    IO_UPDATE,
    IO_DELETE,
    IO_WAIT_TO_READ,
    IO_WAIT_TO_WRITE,
    IO_KIND_COUNT
};
#define IO_ROWS_END IO_WAIT_TO_READ
/* Stands for an index in inserts and in full table scans. */
#define IO_NO_INDEX UINT32_MAX

/* The times are waits for the shards. The bounds are averages over the rows of one request. */
struct io_summary {
    uint64_t row_count, total_us, row_ns_min, row_ns_max;
};
void io_summary_merge(struct io_summary *summary, const struct io_summary *more);

struct index_io {
    uint32_t index_id; /* The index's id in the table definition, or IO_NO_INDEX. */
    struct io_summary of[IO_KIND_COUNT];
};

struct table_io {
    const struct table *table;
    uint32_t index; /* The position in definition->indexes, or IO_NO_INDEX. */
    enum table_io_kind kind;
    uint64_t row_count, waited_us;
};
/* Counts an access. It ignores temporary tables. */
void cluster_count_io(struct cluster *cluster, const struct table_io *io);
/* Lists the counts of the table's indexes that have been used, and returns their number. The list
 * is valid until the fiber next waits. */
uint32_t cluster_table_io(const struct cluster *cluster, uint64_t table_id,
                          const struct index_io **indexes_out);
void cluster_reset_io(struct cluster *cluster);

/* ---- table_sizes.c: the memory that tables occupy in the shards ---- */

struct index_size {
    uint64_t
        row_count; /* It is 0 for all indexes but the primary key, which stands for the rows. */
    uint64_t bytes;
};
struct table_size {
    const struct table *table;
    uint32_t partition_count; /* It is 1 for a table without partitions. */
    uint32_t index_count, shard_count;
    const uint16_t *shards;   /* The ids of the shards that may have rows of the table. */
    const bool *has_answered; /* Parallel to `shards`. */
    bool may_be_too_high;     /* A table of the same request awaits its repair (R13). */
    struct index_size *cells;
};
static inline struct index_size *table_size_cell(const struct table_size *size, uint32_t partition,
                                                 uint32_t index, uint32_t shard) {
    return &size->cells[((size_t)partition * size->index_count + index) * size->shard_count +
                        shard];
}
/* Asks the primaries for the sizes of the tables that the caller has set in sizes[i].table, and
 * fills in the other fields from `arena`. No table may be temporary. A shard has a second to
 * answer. Returns OK, CANCELLED, or UNAVAILABLE without a configuration. */
MUST_USE enum status cluster_table_sizes(struct cluster *cluster, struct waiter *waiter,
                                         struct table_size *sizes, uint32_t count,
                                         struct arena *arena);

/* Works like cluster_sequence_peek, but returns UNAVAILABLE after timeout_us, unless that is 0. */
MUST_USE enum status cluster_sequence_peek_within(struct cluster *cluster, struct waiter *waiter,
                                                  const struct table *table, uint64_t timeout_us,
                                                  uint64_t *next_out);

#endif
