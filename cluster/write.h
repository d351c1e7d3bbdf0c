/* cluster/write.h: writes of rows, and the UPDATE and DELETE that are pushed down to the shards.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_WRITE_H
#define CLUSTER_WRITE_H

#include "base/arena.h"
#include "base/status.h"
#include "wire/request_mode.h"

struct partition_set;
struct table;
struct txn;
struct write_list;

/* Details of the transaction's last failed request, from which sql/ builds the error message. */
struct txn_error {
    enum status status;
    const struct table *table;
    uint32_t index;  /* For DUPLICATE, the violated index, as a position in definition->indexes. */
    uint32_t op;     /* The position of the failed write in write_spec.writes. */
    uint32_t column; /* For a conversion error such as OUT_OF_RANGE, the column of the table. */
    enum met_range met_range; /* For LOCK_NOWAIT, the kind of range lock that blocked a write. */
    /* For DUPLICATE, the row that was to be written. It is in the statement's arena. */
    struct slice row;
};
const struct txn_error *txn_error(const struct txn *txn);
/* Lets the transaction lock and write a frozen table. Only the ALTER that has frozen it may. */
void txn_pass_freeze(struct txn *txn);

enum row_write_kind {
    ROW_INSERT,
    ROW_UPDATE, /* Replaces old_row by `row`. The primary key may change. */
    ROW_DELETE, /* Deletes old_row. */
};
struct row_write {
    enum row_write_kind kind;
    /* Both are in the table's layout. old_row must have been read with an exclusive lock. */
    struct slice row, old_row;
    /* Used only by sql/. The row's AUTO_INCREMENT value has yet to be generated. */
    bool needs_counter;
};
enum write_extent {
    WRITE_PART,
    /* These are the statement's last writes, so their request may commit an autocommit transaction.
     */
    WRITE_WHOLE_STATEMENT,
    /* The same, for a transaction that has sent only locking reads, which the caller can repeat. If
     * the commit aborts, the rows are written under a new transaction number and are not committed.
     * The caller must then take its locks again (X24). */
    WRITE_AFTER_LOCKS
};

/* Completes the old rows of a table for the binlog (S3a). */
struct row_restater {
    /* Sets *row_out to the row with the VIRTUAL values that it lacks, or to an empty slice if it
     * lacks none. */
    enum status (*restate)(struct row_restater *restater, struct slice row, struct arena *arena,
                           struct slice *row_out);
};

/* Lets inserts overwrite the rows that have their primary keys, without reading those (X23). */
struct write_upsert {
    enum upsert_mode mode;
    /* If this is false, the counts may be too low after a lost reply, and may include expired
     * rows. */
    bool needs_counts;
    /* The results, which the caller sets to 0: the inserts that have found a row, and those of them
     * that have changed it. */
    uint32_t found, changed;
};

struct write_spec {
    const struct table *table;
    const struct row_write *writes;
    uint32_t count;
    enum write_extent extent;
    /* The call may have to delete expired rows that hold keys of the new ones (X17). If so, and if
     * this is not NULL, it receives all writes that were made, in their order. */
    struct write_list *made_out;
    struct row_restater *restater; /* NULL if the old rows need no further values. */
    /* If this is not NULL, all writes are inserts, and txn_may_upsert has accepted them. */
    struct write_upsert *upsert;
    /* A row that the statement has deleted to insert these writes. A quota counts it as free. */
    struct slice replaced_row;
    /* A row has the next number of its ring, which is free as long as the ring's lock holds. */
    bool has_generated_number;
};
/* Returns whether it is possible and useful to send the writes as spec->upsert asks. The table must
 * have no index tables. txn_write may still return UNSUPPORTED, and has then written nothing. */
bool txn_may_upsert(struct txn *txn, const struct write_spec *spec, struct arena *arena);
/* Writes all of the rows or none, and maintains the unique indexes. After DUPLICATE, txn_error
 * identifies the write and the index. OUT_OF_RANGE means that a row belongs to no partition. With
 * WRITE_WHOLE_STATEMENT this call may already commit an autocommit transaction, but the caller must
 * still call txn_commit. Writes to locked rows may be sent without waiting for a reply (X19). */
MUST_USE enum status txn_write(struct txn *txn, const struct write_spec *spec, struct arena *arena);

struct change_spec {
    const struct table *table;
    uint32_t index;
    enum change_kind kind;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    /* The partitions that remain after pruning, or NULL for all. */
    const struct partition_set *partitions;
    /* The encoded filter and assignments that the shards run, and their parameter values. */
    struct slice program, parameters;
    enum wait_policy wait_policy;
    enum write_extent extent;
    uint32_t row_limit;
    uint8_t flags; /* enum change_flags */
};
struct change_result {
    uint64_t matched, changed;
    uint64_t examined; /* The rows that the shards have looked at, before the filter. */
};
/* Pushes an UPDATE or DELETE down to the shards, so that the rows need not be fetched. Returns
 * UNSUPPORTED, and changes nothing, if the change affects a unique index or needs values that are
 * too long for a message. It does the same if it spans several shards and has a row limit or meets
 * a lock, or if the table has a shadow table. The caller must then read the rows and call
 * txn_write.
 */
MUST_USE enum status txn_change(struct txn *txn, const struct change_spec *spec,
                                struct arena *arena, struct change_result *result_out);

#endif
