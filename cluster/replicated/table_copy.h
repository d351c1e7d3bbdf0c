/* cluster/replicated/table_copy.h: the SQL daemon's copies of fully replicated tables (E9).
 *
 * The rows of such a table are in the system shard. A copy is the result of an ordinary read at a
 * snapshot, together with the interval of snapshots at which the table is known to have exactly
 * these rows. That is the validity interval of TxCache (Ports et al., "Transactional Consistency
 * and Automatic Management in an Application Data Cache", OSDI 2010). Every request for a snapshot
 * names the copies, and the reply tells when each table last changed:
 *
 *     commits to the table     x                          x
 *     snapshots            ------10------20------30----------40--->
 *     the copy                 [ loaded  extended ]          discarded
 *
 *   (TABLE-COPY-1) A scan reads a copy only if its snapshot lies in the interval. Every other scan
 *       goes to the shard, so a missing or late report costs time and never correctness.
 *   (TABLE-COPY-2) The scans that miss load the copy, each a bounded part of it. Each reads at its
 *       own snapshot, which must lie in the interval, so the parts belong together.
 *   (TABLE-COPY-3) Discarded rows stay in memory, and count against the limit, until their open
 *       scans are closed.
 *   (TABLE-COPY-4) A table that keeps changing is loaded again at a bounded rate, which grows with
 *       neither its size nor the number of readers. Time decides only this and evictions.
 */
#ifndef CLUSTER_REPLICATED_TABLE_COPY_H
#define CLUSTER_REPLICATED_TABLE_COPY_H

#include "base/list.h"
#include "base/map.h"
#include "base/status.h"

struct cluster;
struct copy_rows;
struct scan_spec;
struct snapshot_reply;
struct txn;

struct table_copies {
    struct list used; /* The copies, most recently used first. */
    struct list free;
    struct map by_table; /* Maps a table id to its copy in `used`. */
    struct list rows;    /* All copy_rows, including discarded ones that still have users. */
    uint64_t bytes;      /* The memory of `rows`. */
    uint64_t load_count;
};

void table_copies_open(struct table_copies *copies, struct chunk_source *source);
void table_copies_close(struct table_copies *copies);
/* Returns the field `copies` of a SNAPSHOT request, in the arena of the outgoing messages. */
struct slice table_copies_list(struct cluster *cluster);
/* Extends or discards the copies, according to the field `changes` of the reply. */
void table_copies_on_snapshot(struct cluster *cluster, const struct snapshot_reply *reply);

/* Sets *rows_out to the rows that can serve this scan of a fully replicated table, or to NULL if
 * the scan must go to the shard. It may suspend the fiber to take a snapshot and to load rows, and
 * returns the errors of a scan. The caller passes the rows to table_copy_give afterwards. */
MUST_USE enum status table_copy_take(struct txn *txn, const struct scan_spec *spec,
                                     struct copy_rows **rows_out);
void table_copy_give(struct cluster *cluster, struct copy_rows *rows);

#endif
