/* sim/workload/join_client.h: SQL clients whose joins run in the shards, while the rows change.
 *
 * These clients check rule K5. The table `items` is co-located with `carts`. The table `notes` has
 * the same key but another run length, so it can only be broadcast. The table `parts` is so large
 * that the shards look up the keys of a broadcast side in it, in several passes.
 *
 *   (JOIN-CLIENT-1) After each commit, the total of a cart is the sum of its items' amounts. A join
 *       of the two tables therefore finds the same sum as a scan of the carts.
 *   (JOIN-CLIENT-2) Within a transaction, a join gives the same result in the shards as in the SQL
 *       daemon. That also holds after the transaction's own writes.
 *   (JOIN-CLIENT-3) After `notes` has got another run length, a lookup agrees with a scan (K2).
 *   (JOIN-CLIENT-4) The scans of a query about one cart see one state, bundled or not (K6).
 */
#ifndef SIM_WORKLOAD_JOIN_CLIENT_H
#define SIM_WORKLOAD_JOIN_CLIENT_H

#include "sim/workload/sql_client.h"

#define JOIN_CLIENT_COUNT 3 /* The clients in each SQL daemon. */

/* Starts a client. It changes the schema if options->common.makes_tables is set. Otherwise it
 * writes and checks rows. */
void join_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
