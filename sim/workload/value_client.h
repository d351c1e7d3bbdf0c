/* sim/workload/value_client.h: SQL clients that read and write rows whose long values the shards
 * store apart (L13). Each value follows from a number in its row, which also decides its size.
 *
 *   (VALUE-CLIENT-1) Every read finds the values that belong to the row's numbers, at every
 *       isolation level and by every index, whether a shard or the SQL daemon looks at them.
 */
#ifndef SIM_WORKLOAD_VALUE_CLIENT_H
#define SIM_WORKLOAD_VALUE_CLIENT_H

#include "sim/workload/sql_client.h"

#define VALUE_CLIENT_COUNT 2

void value_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
