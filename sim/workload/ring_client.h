/* sim/workload/ring_client.h: SQL clients that insert into a few keys of a table with the option
 * MAX_ROWS_PER_PK, at every isolation level. They also update its rows and rebuild it.
 *
 *   (RING-CLIENT-1) In every snapshot, a key has exactly the last N numbers up to its largest, in
 *       the table and in its secondary index.
 *   (RING-CLIENT-2) No two inserts get the same number, so none fails with ER_DUP_ENTRY (1062).
 *   (RING-CLIENT-3) A search for the nearest vectors finds the rows and distances that integer
 *       arithmetic and a window function give in the same snapshot.
 */
#ifndef SIM_WORKLOAD_RING_CLIENT_H
#define SIM_WORKLOAD_RING_CLIENT_H

#include "sim/workload/sql_client.h"

#define RING_CLIENT_COUNT 3

void ring_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
