/* sim/workload/upgrade_client.h: a client that keeps creating and dropping a table during an
 * upgrade, because the artificial format level adds a field to DDL requests (E7). */
#ifndef SIM_WORKLOAD_UPGRADE_CLIENT_H
#define SIM_WORKLOAD_UPGRADE_CLIENT_H

#include "sim/workload/sql_client.h"

void upgrade_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
