/* sim/workload/column_client.h: SQL clients that add, move and drop columns while others write the
 * table.
 *
 * These clients check rule V8. One of them adds a column with a new name to the table `shapes`, and
 * drops the oldest one. The columns take turns in being a number, a short string, and a value that
 * is stored outside its row. The shards meanwhile free the dropped columns beside the writers, and
 * through failovers, checkpoints and shard copies.
 *
 *   (COLUMN-CLIENT-1) The permanent rows all exist, and the permanent columns of every row agree
 *       with each other, whether the row is read through the primary key or through an index.
 *   (COLUMN-CLIENT-2) An added column has its default, or the value that a writer gave it. It has
 *       the latter if the row says so, even after a DROP COLUMN was rolled back.
 *   (COLUMN-CLIENT-3) When the cluster is idle, no replica keeps memory for a dropped column.
 *       sim_cluster_check_idle checks this.
 */
#ifndef SIM_WORKLOAD_COLUMN_CLIENT_H
#define SIM_WORKLOAD_COLUMN_CLIENT_H

#include "sim/workload/sql_client.h"

#define COLUMN_CLIENT_COUNT 3 /* The clients in each SQL daemon. */

struct column_history {
    /* The added columns are numbered. Those from `oldest` up to, but excluding, `next` may exist.
     */
    uint32_t oldest, next;
    uint64_t drop_count; /* Acknowledged DROP COLUMN statements. */
    bool is_audited;
};

struct column_client {
    struct sql_client sql_client;
    struct column_history *history;
};

/* Starts a client. It changes the columns if options->common.makes_tables is set. Otherwise it
 * writes and checks rows. */
void column_client_open(struct column_client *client, const struct sql_client_options *options,
                        struct column_history *history);

#endif
