/* sim/census.h: counts the messages, bytes and work of each daemon in a cluster of any size (N6).
 *
 * Each host has one storage node and one SQL daemon. There are two replicas, one shard for each
 * member of a node group, `sync` durability, and no random faults. Work is the virtual time of the
 * daemons' steps (sim/core/sim_loop.h). The controller's steps take none.
 *
 * A census runs parts of the form NAME:RATE:MILLISECONDS, one after the other. RATE is the number
 * of transactions that each SQL daemon tries to begin in a second. NAME is one of these:
 *
 *   - A transaction of sim/cluster/census_client.c. It runs for half of the time to warm up, and
 *     is then counted for the whole time. With the rate 0, the cluster is idle.
 *   - An event, which happens beside updates of single rows and must end within the time.
 *     `add_column` and `add_index` change the table. `join` starts the storage nodes that a further
 *     node group needs, and ends when the buckets are even. In `failover`, the host of the system
 *     shard's primary falls silent for good.
 *
 * bench/growth plots the counts, and tests/unit/sim/level_cost.py bounds them.
 */
#ifndef SIM_CENSUS_H
#define SIM_CENSUS_H

#include <stdint.h>

/* `arguments` has the table's rows for each host, then the parts, and NULL. Prints a line of JSON
 * for each part. Returns the exit status: 1 after a violation, and 2 for invalid arguments. */
int census_run(uint64_t host_count, char *const *arguments);

#endif
