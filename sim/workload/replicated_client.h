/* sim/workload/replicated_client.h: SQL clients that compare a fully replicated table with a
 * sharded twin.
 *
 * These clients check rule E9. Every transaction makes the same change to the fully replicated
 * table `rates` and to the ordinary table `twin`. One client alters `rates` meanwhile, and switches
 * its replication off and on.
 *
 *   (REPLICATED-CLIENT-1) At every snapshot the two tables have the same rows, whichever index is
 *       read. The twin is always read from its shards, so an outdated copy shows as a difference.
 *   (REPLICATED-CLIENT-2) That also holds after the transaction's own writes, and for a snapshot
 *       that is older than the copy.
 */
#ifndef SIM_WORKLOAD_REPLICATED_CLIENT_H
#define SIM_WORKLOAD_REPLICATED_CLIENT_H

#include "sim/workload/sql_client.h"

#define REPLICATED_CLIENT_COUNT 4 /* The clients in each SQL daemon. */

/* Starts a client. It alters the table if options->common.makes_tables is set. Otherwise it writes
 * and checks rows. */
void replicated_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
