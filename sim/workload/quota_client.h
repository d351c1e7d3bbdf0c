/* sim/workload/quota_client.h: SQL clients that fill a database beyond its size limit.
 *
 * All clients insert into one table until they are refused, and delete from it. Most of a row's
 * bytes are those of its unique key, so the index table is most of the size.
 *
 *   (QUOTA-CLIENT-1) No transaction inserts more than the limit, whichever shards fail or move.
 *   (QUOTA-CLIENT-2) A DELETE is never refused (SQL-CLIENT-2).
 *   (QUOTA-CLIENT-3) When the cluster is at rest, a SQL daemon reports the size of the rows
 *       that exist, whatever was evicted, deleted, moved or recovered.
 */
#ifndef SIM_WORKLOAD_QUOTA_CLIENT_H
#define SIM_WORKLOAD_QUOTA_CLIENT_H

#include "sim/workload/sql_client.h"

#define QUOTA_CLIENT_COUNT 2 /* The clients in each SQL daemon. */

struct quota_client {
    struct sql_client sql_client;
    bool *is_audited; /* Shared by all clients. The caller sets it before quota_client_open. */
};

void quota_client_open(struct quota_client *client, const struct sql_client_options *options);

#endif
