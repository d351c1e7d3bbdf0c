/* sim/workload/monitor_client.h: SQL clients that read the tables of statements, transactions and
 * locks.
 *
 * A client updates some rows of a small table in a random order, so the clients wait for each other
 * and deadlock. Before it commits, it looks at its own transaction. The steps of a simulated shard
 * are short, so the reports take several pages.
 *
 *   (MONITOR-CLIENT-1) A transaction that commits has held its locks all the time. So data_locks
 *       has listed exactly those, and innodb_trx has counted them, unless there was a warning.
 *       Only the implicit lock of a spilled write is counted and not listed (L11).
 *   (MONITOR-CLIENT-2) Every side of a listed deadlock waits for another transaction.
 *   (MONITOR-CLIENT-3) The digests of statements that only one client runs count each run once.
 *   (MONITOR-CLIENT-4) The sizes of a table count each of its rows once, or there is a warning.
 *       They are only estimates while buckets move.
 *   (MONITOR-CLIENT-5) If a shard has listed a statement's wait for a lock, and the statement then
 *       succeeds with that primary's reply, its LOCK_TIME includes that wait.
 */
#ifndef SIM_WORKLOAD_MONITOR_CLIENT_H
#define SIM_WORKLOAD_MONITOR_CLIENT_H

#include "sim/workload/sql_client.h"

#define MONITOR_CLIENT_COUNT 3 /* The clients in each SQL daemon. */

void monitor_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
