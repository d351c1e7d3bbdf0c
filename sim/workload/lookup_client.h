/* sim/workload/lookup_client.h: SQL clients that look keys up through index tables while the keys
 * move.
 *
 * These clients check rule K3 in a cluster with enough shards for it. Writers move the keys of the
 * table `badges` between rows, and so between shards. One client adds and drops a UNIQUE or
 * GLOBAL index meanwhile.
 *
 *   (LOOKUP-CLIENT-1) A permanent key belongs to exactly one row after every commit, so every
 *       lookup finds it, with or without a snapshot or a lock. A locking lookup is checked once its
 *       transaction has committed, because a failover may have released its locks (X1).
 *   (LOOKUP-CLIENT-2) Within a transaction, a lookup returns the same rows as a table scan. That
 *       holds after the transaction's own writes, and at a snapshot that is older than the index.
 *       Of two rows with one unique key, the lookup returns only one (SCAN-14).
 */
#ifndef SIM_WORKLOAD_LOOKUP_CLIENT_H
#define SIM_WORKLOAD_LOOKUP_CLIENT_H

#include "sim/workload/sql_client.h"

#define LOOKUP_CLIENT_COUNT 4 /* The clients in each SQL daemon. */

/* Starts a client. It changes the indexes if options->common.makes_tables is set. Otherwise it
 * writes and checks rows. */
void lookup_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
