/* sim/workload/cache_client.h: SQL clients that read and write rows which they have already locked.
 *
 * These clients check the rules X18 and X19. A transaction locks two accounts, and then moves money
 * between them with every kind of write, between savepoints, failed statements and reads. One
 * client alters the table meanwhile.
 *
 *   (CACHE-CLIENT-1) A lookup by primary key, which the cache may answer, returns the same row as a
 *       scan of a range, which the shard answers. A locking lookup returns the balance that the
 *       transaction has computed itself.
 *   (CACHE-CLIENT-2) The balances add up to 0 at every snapshot, so no deferred write is lost.
 *   (CACHE-CLIENT-3) No row enters a locked range of an index, so no write that had to wait for
 *       that range was deferred.
 */
#ifndef SIM_WORKLOAD_CACHE_CLIENT_H
#define SIM_WORKLOAD_CACHE_CLIENT_H

#include "sim/workload/sql_client.h"

#define CACHE_CLIENT_COUNT 3 /* The clients in each SQL daemon. */

/* Starts a client. It alters the table if options->common.makes_tables is set. Otherwise it writes
 * and checks rows. */
void cache_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
