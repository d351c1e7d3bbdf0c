/* sim/workload/savepoint_client.h: SQL clients whose transactions stay open for long, and roll back
 * to savepoints. In a seed with eviction, their writes and locks are spilled meanwhile (L11).
 *
 * Only the last digit of the indexed column `n` matters, and it is never 0.
 *
 *   (SAVEPOINT-CLIENT-1) Each transaction keeps the sum of all rows a multiple of 10. Every
 *       snapshot read and every locking read finds that, by either index.
 *   (SAVEPOINT-CLIENT-2) A transaction sees the writes that it has not undone, by either index.
 *   (SAVEPOINT-CLIENT-3) No other transaction changes a row that it has locked, even after it has
 *       undone its own write of that row.
 */
#ifndef SIM_WORKLOAD_SAVEPOINT_CLIENT_H
#define SIM_WORKLOAD_SAVEPOINT_CLIENT_H

#include "sim/workload/sql_client.h"

#define SAVEPOINT_CLIENT_COUNT 3

void savepoint_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
