/* cluster/txn/write_batch.h: a batch of row writes, which write_build.c divides into WRITE requests
 * and write.c sends.
 *
 * Each row write becomes one or more operations. An operation has a target, which is the table or
 * the index table of a unique index, and a shard. Each partition has its own targets. The
 * operations for one target and shard form a group, which is one WRITE request. Groups are normally
 * sent in parallel. write.c has the invariants.
 */
#ifndef CLUSTER_TXN_WRITE_BATCH_H
#define CLUSTER_TXN_WRITE_BATCH_H

#include "cluster/txn/reroute.h"
#include "row/format/stub.h"

struct write_targets;

#define GROUP_BYTES_MAX MIB

/* The row write and the index from which an operation came, for error reports. */
struct write_origin {
    uint32_t write, index;
};

/* The stored table to which write operations go. It is the base table if `index` is 0, and
 * otherwise the internal table that enforces that unique index. */
struct write_target {
    uint32_t table_id;
    uint32_t index;
    uint16_t partition; /* It counts as in scan_table_id. */
};

struct write_group {
    const struct write_target *target;
    uint16_t shard;
    uint32_t op_count;
    /* The batch's previous group for the same target and shard, and whether it has a next one. */
    const struct write_group *previous;
    bool is_followed;
    enum write_resend resend; /* It is RESEND_NEVER unless the group is in flight (WRITE-17). */
    struct buffer ops, origins;
    struct rpc rpc;
    enum status status;
};

/* A row that is too long for one log record. The batch holds only its stub, which is the row
 * without its long values. Those values must still be sent, in parts (WRITE-6). */
struct long_row {
    const struct write_target *target;
    uint16_t shard;
    uint32_t write;
    struct slice key, row;
    struct stub stub;
};

struct write_batch {
    struct txn *txn;
    const struct write_spec *spec;
    const struct schema_table *entry;
    struct arena *arena;
    struct route_map *map; /* The bucket map by which the groups were built. The batch holds it. */
    struct reroute reroute;
    /* For each partition, the stored tables that its writes go to, or NULL until the batch has a
     * row for it. */
    struct write_targets **partitions;
    /* The element of `partitions` for the row that is being added. */
    const struct write_targets *at;
    struct write_group **groups;
    uint32_t group_count, group_capacity;
    struct long_row *long_rows;
    uint32_t long_count, long_capacity;
    /* The range of writes that is being sent. It is the whole batch, unless a lock conflict has
     * split that into pieces (WRITE-7). */
    uint32_t write_first, write_end;
    uint32_t write_at;
    /* The number that tags the locks of the writes that are being sent, so that they can be
     * released together after a conflict. It is 0 if the requests wait for locks. */
    uint32_t lock_round;
    uint32_t locked_at; /* The earliest write that has met a lock, or UINT32_MAX. */
    /* The estimated size of one WRITE request's operations, for which its buffer is reserved. */
    size_t group_bytes;
    /* The internal statement number of the writes that are being sent, by which they can be undone
     * (WRITE-1). */
    uint32_t statement;
    /* The first internal statement number that the batch used. Undoing from it undoes the whole
     * batch. */
    uint32_t statement_first;
    /* The write at locked_at has met a range lock. It must check its unique keys before it waits,
     * because InnoDB reports a duplicate key first (WRITE-8). */
    bool checks_entries;
    bool omits_entries;    /* Uncommitted unique indexes get no new entries (WRITE-9). */
    bool restates;         /* WRITE-14 */
    bool has_small_groups; /* WRITE-16 */
    bool may_resend_all;   /* Even small groups allow their repetition (WRITE-17). */
    bool is_commit;        /* The request also commits the transaction (WRITE-3). */
    bool has_tried_commit; /* write_commit_send has failed, and is not tried again. */
    bool is_first_request; /* The transaction has sent no locking or writing request before. */
    /* Some row is too long even after its long values are moved out, because the key lists of its
     * multi-valued indexes must stay in the row. */
    bool is_too_large;
    struct cache_request cache; /* Its bytes_max is 0 unless the written rows are to be cached. */
};

/* Replaces the batch's groups by those for the writes from write_first to write_end, routed by
 * `map`. The batch holds the map instead of its earlier one, whatever the result. Returns
 * OUT_OF_RANGE if a row belongs to no partition, and TOO_LARGE if a row fits into no log record. */
MUST_USE enum status write_build_groups(struct write_batch *batch, struct route_map *map);
/* Returns whether a row is so long that it may be written as a stub and parts (WRITE-6). */
bool write_may_split(const struct cluster *cluster, struct slice row);
/* Replaces the batch's groups by a single one for a part of a long row (WRITE-6). */
void write_build_part(struct write_batch *batch, const struct long_row *row,
                      const struct stub_part *part);

/* Fills in the WRITE request of a group, which `entry` has just counted (write.c). */
void write_request_fill(const struct write_batch *batch, const struct write_group *group,
                        struct txn_shard *entry, struct message *message);

/* Takes a built batch that is a whole autocommit statement, and returns whether write_commit_send
 * should send it. The call counts as one of the table's statements (WRITE-COMMIT-3). */
bool write_commit_is_advisable(const struct write_batch *batch);
/* Sends all groups together with the commit. Returns OK if it has committed, and END if the caller
 * must send the batch again. Other statuses are those of txn_write. */
MUST_USE enum status write_commit_send(struct write_batch *batch, struct change_result *rows_out);

#endif
