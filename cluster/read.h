/* cluster/read.h: scans and lookups of a table's indexes, with or without locks.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_READ_H
#define CLUSTER_READ_H

#include "base/status.h"
#include "wire/bundle.h"
#include "wire/pack.h"

struct bundled_read;
struct cluster;
struct expiry_filter;
struct partition_set;
struct scan_join;
struct table;
struct txn;

enum scan_order {
    /* No particular order. The shards take turns, so the order is still repeatable. */
    SCAN_ANY_ORDER,
    SCAN_INDEX_ORDER, /* Key order across all shards, or its reverse with READ_DESCENDING. */
    SCAN_USUAL_ORDER, /* InnoDB's order, which is key order within one partition after the other. */
    /* Returns rows in InnoDB's order (SCAN_USUAL_ORDER) if each shard's rows fit into one reply,
     * and otherwise in no particular order. */
    SCAN_USUAL_ORDER_IF_SMALL,
};
enum scan_extent {
    SCAN_PART, /* Other requests of the statement may follow. */
    /* This scan is the statement's only access to data. If one shard can answer it at once, it may
     * read the newest committed rows and save the round trip for a snapshot (T8). */
    SCAN_WHOLE_STATEMENT
};

/* How a scan's rows count in the statistics of table I/O (cluster/monitor/tables.h). */
enum scan_counting {
    SCAN_UNCOUNTED, /* The server reads for itself, as for a foreign key or a backfill. */
    SCAN_COUNTS_FOR_INDEX,
    SCAN_COUNTS_FOR_TABLE, /* It is a full table scan, which does not count as a use of an index. */
};

/* These functions append a key or a key range to the list of those that a scan will read
 * (scan_spec.positions). Add them in key order. Only points of the primary key that are read
 * without locks in SCAN_ANY_ORDER may come in any order, and may repeat. */
void scan_add_point(struct buffer *positions, struct slice key);
void scan_add_range(struct buffer *positions, const struct pack_range *range);

struct scan_spec {
    const struct table *table;
    /* The position of the index in definition->indexes. Every index returns whole rows. */
    uint32_t index;
    enum position_kind position_kind;
    /* The sorted keys or key ranges to read, as packed by scan_add_point or scan_add_range. A point
     * is a complete key of the index. Ranges may overlap if the scan takes no locks and the index
     * has one entry for each row. A row is then returned once for each of its ranges. */
    struct slice positions;
    uint32_t position_count;
    /* The fields of READ for a skip scan (wire/request.h). They need cluster_can_skip. */
    uint8_t prefix_parts;
    struct slice suffixes;
    /* The partitions that remain after pruning, or NULL for all. */
    const struct partition_set *partitions;
    struct slice program,
        /* The filter, projection or aggregate that the shards run (row/program/program.h), and its
         * parameters, each encoded with value_encode. */
        parameters;
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    enum scan_order order;
    enum scan_extent extent;
    enum scan_counting counting;
    uint32_t row_limit; /* The most rows to return from all shards together. 0 means no limit. */
    /* If it is not 0, a non-locking scan first asks each shard for this many rows, and later for
     * ever more. With may_prefetch, all shards are asked as soon as one has to be (SCAN-15). That
     * requires that the transaction writes nothing during the scan. */
    uint32_t first_rows;
    uint8_t may_prefetch;
    /* A locking scan also locks the scanned ranges against inserts, from REPEATABLE READ upwards
     * (X12). Without this flag it locks only existing rows. */
    uint8_t locks_ranges;
    /* The program that is pushed down to the shards aggregates or sorts, so a reply does not
     * consist of the scanned rows themselves. With SCAN_INDEX_ORDER, the program must have ordered
     * groups and no top-n. Unless the scan locks, it then returns the partial results of each group
     * one after the other (T14). */
    uint8_t is_collected;
    /* A range scan normally skips the statement's own writes, so that an UPDATE never meets a row
     * twice (the Halloween problem). With this flag it skips only what is written after scan_open.
     */
    uint8_t sees_statement;
    /* A point of a unique index gives at most one row (SCAN-14). The scan may then ignore
     * row_limit. */
    uint8_t gives_one_row_per_key;
    /* A non-locking scan prefetches the next rows while the caller processes the current ones. Set
     * this only if all rows are needed and the transaction writes nothing during the scan. */
    uint8_t reads_ahead;
    /* The caller needs all rows, so a request for a snapshot may last many steps (T13). */
    uint8_t has_long_reads;
    uint8_t has_large_replies; /* A long read of few keys, whose rows should fit into one reply. */
    /* The caller of a locking scan may stop at any row, so the scan locks only as many rows as
     * scan_set_demand requests. */
    uint8_t locks_on_demand;
    uint8_t rejects_rows; /* The caller has a filter of its own, and calls scan_reject. */
    /* An UPDATE reads the rows. Under READ COMMITTED it does not wait for a locked row whose last
     * committed version fails the filter, which InnoDB calls a semi-consistent read. */
    uint8_t is_for_update_statement;
    /* The locking scan only checks that an index entry exists, as a foreign key check does. It need
     * not wait for a locked row that keeps the entry whether its writer commits or not
     * (READ_ENTRY_SUFFICES in wire/request.h). */
    uint8_t needs_entry_only;
    uint8_t intends_insert;  /* See READ_INSERT_INTENTION in wire/request.h. */
    uint8_t abandons_insert; /* See READ_INSERT_ABANDONED. */
    /* The caller needs only the key columns, so a long row may be returned as its stub, which is
     * the row without its long values (row/format/stub.h). The scan must push no program down to
     * the shards. */
    uint8_t takes_stubs;
    /* If `expiry` is not NULL, it replaces the filter that hides expired rows. Only cluster/ sets
     * resume_out. The scan then ends after one reply of its one shard, and stores that reply's
     * cursor there. It fails with OLD_MAP if buckets have moved. */
    const struct expiry_filter *expiry;
    struct slice *resume_out;
    /* The joins that the shards perform (cluster/join.h), or NULL. It requires is_collected. */
    const struct scan_join *join;
    struct bundled_read
        *bundled; /* A reply of scan_read_bundle that may serve the scan, or NULL. */
};

struct scan_row {
    uint32_t ordinal; /* The index of the point or range in spec.positions that matched the row. */
    uint32_t part;    /* `part` and `lock_hash` are private to the scan. */
    uint64_t lock_hash;
    /* The encoded row. It has the output layout of the scan's pushed-down program, or the table's
     * layout if the scan has no program. */
    struct slice bytes;
};
struct scan_batch {
    const struct scan_row *rows;
    uint32_t count;
    /* The last row of the batch is locked by another transaction, and this is its last committed
     * version. The caller may only apply its filter to it. Unless the caller rejects it, the scan
     * waits for the lock and then returns the row's newest version. */
    bool ends_with_preview;
    /* The rows are results of scan_spec.join. Otherwise they are those of a scan without it. */
    bool is_joined;
};

struct scan;
/* Opens a scan and sends its first requests at once, so that several scans run in parallel. The
 * slices of `spec` must stay valid until scan_close. If the pushed-down program aggregates or
 * sorts, the scan returns partial results from each shard, which the caller must merge. A locking
 * scan takes its locks in index order (X15). */
MUST_USE enum status scan_open(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                               struct scan **scan_out);
/* Returns OK with at least one row, END, or an error. The rows are valid until the next call on
 * this scan. FULL means that a long row exceeds the memory budget of the scan's arena. */
MUST_USE enum status scan_next(struct scan *scan, struct scan_batch *batch_out);
/* Works like scan_next, but returns an empty batch whenever the shards have examined many rows
 * without finding one. A scan must be read with only one of the two functions. */
MUST_USE enum status scan_poll(struct scan *scan, struct scan_batch *batch_out);
/* Tells a scan with locks_on_demand that the caller will take at least this many more rows, if they
 * exist. The demand is 1 at first. */
void scan_set_demand(struct scan *scan, uint32_t row_count);
/* Tells a scan with rejects_rows that the caller's filter has rejected this row. Under READ
 * COMMITTED, the scan releases the row's lock at its next call. `row` may be a copy of a row from
 * an earlier batch. */
void scan_reject(struct scan *scan, const struct scan_row *row);
void scan_close(struct scan *scan);

/* Returns whether the current statement may call scan_read_bundle. */
bool txn_may_bundle(const struct txn *txn);
/* Reads ahead for up to BUNDLE_READS_MAX non-locking scans of co-located tables, with one request
 * (K6). `extent` applies to all of them together. It sets `bundled` in the specs that got a reply,
 * which must live as long as `arena`. Such a reply serves any later scan of the statement with the
 * same program and positions. The reply for one key prefix with READ_WITH_KEYS also serves points
 * and half-open ranges within that prefix. The statement must write nothing. */
MUST_USE enum status scan_read_bundle(struct txn *txn, struct scan_spec *specs_io, uint32_t count,
                                      enum scan_extent extent, struct arena *arena);

/* Returns the number of shards over which the table is spread. It is 0 for a temporary table, and
 * before the first configuration has arrived. */
uint32_t cluster_shard_count(const struct cluster *cluster, const struct table *table);
/* Returns whether the table's non-locking scans support scan_spec.prefix_parts. */
bool cluster_can_skip(const struct table *table);
/* Returns the number of shards that have to read the spec's keys or ranges of its index (K1), and
 * sends nothing. cluster_shard_count must not be 0 for the table. */
uint32_t scan_count_shards(struct cluster *cluster, const struct scan_spec *spec,
                           struct arena *arena);
/* Returns how many leading parts of the index a search must fix to have a single shard. Returns 0
 * if the index does not contain the shard key. */
uint32_t table_routing_part_count(const struct table *table, uint32_t index, struct arena *arena);

/* Where the non-locking reads of a table get their rows (E9). */
enum copy_use {
    COPY_USE_NONE,      /* From the shards, because the table or the index has no copy. */
    COPY_USE_LOCAL,     /* From this daemon's copy, which the reads load if necessary. */
    COPY_USE_TOO_LARGE, /* From the system shard, because the copy does not fit in memory. */
};
enum copy_use cluster_copy_use(struct cluster *cluster, const struct table *table, uint32_t index);

/* Returns whether txn_lock_entries works for the index. The index must be unique and not
 * multi-valued, and the table must not be temporary. */
bool table_has_entries(const struct table *table, uint32_t index);
/* Returns whether a lookup of complete keys in this index first reads the index table, and then
 * asks only the shards that have the rows (K3). Otherwise it asks all shards. */
bool cluster_uses_index_table(const struct cluster *cluster, const struct table *table,
                              uint32_t index);
/* Returns whether the table has an index table from before the loss of a node group (R15). Its
 * entries then differ from the rows, so nothing may rely on them until the table is rebuilt. */
bool cluster_has_lost_entries(const struct cluster *cluster, const struct table *table);
/* Returns DAMAGED for such a table, which cluster_read_failure explains, and otherwise OK. */
MUST_USE enum status cluster_check_entries(struct cluster *cluster, const struct table *table);
/* Compares the index table of a UNIQUE or GLOBAL index with the table's rows, at the snapshot of a
 * transaction that has not written. Other indexes count as undamaged. Returns OLD_SNAPSHOT if the
 * snapshot is older than the table's definition. */
MUST_USE enum status txn_check_index_table(struct txn *txn, const struct table *table,
                                           uint32_t index, struct arena *arena,
                                           bool *is_damaged_out);
struct entry_spec {
    const struct table *table;
    uint32_t index;
    /* Rows in the table's layout, none of which has a NULL in the index's key. */
    const struct slice *rows;
    uint32_t count;
    enum lock_mode lock_mode;
    enum wait_policy wait_policy;
    uint8_t flags; /* enum read_flags */
    /* For each row, the primary key of the row that holds its key. Empty if the key is free. */
    struct slice *primary_keys_out;
};
/* Locks the keys that the given rows have in a unique index, whether those keys are in use or not.
 * It locks the entries of the index table, which is the internal table that enforces uniqueness,
 * and not the rows that hold the keys. */
MUST_USE enum status txn_lock_entries(struct txn *txn, const struct entry_spec *spec,
                                      struct arena *arena);

#endif
