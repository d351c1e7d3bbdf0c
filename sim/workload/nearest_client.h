/* sim/workload/nearest_client.h: SQL clients that read with `tessera_read = nearest` (E8).
 *
 * Each SQL daemon has one writer. It raises a group of rows, which lie in several shards, to a new
 * value in one transaction, or raises a single row with an autocommit statement. The writers and
 * the other clients read the rows of all writers.
 *
 *   (NEAREST-CLIENT-1) The rows of a group are equal in every read, and stay so for a transaction.
 *   (NEAREST-CLIENT-2) A session never reads a value below one that it has read or committed.
 *   (NEAREST-CLIENT-3) A read sees every commit that was acknowledged NEAREST_AGE_US_MAX before it.
 *   (NEAREST-CLIENT-4) While the cluster is calm, no read fails. If every zone has a replica, a
 *       session that does not write waits for no message from another zone.
 */
#ifndef SIM_WORKLOAD_NEAREST_CLIENT_H
#define SIM_WORKLOAD_NEAREST_CLIENT_H

#include "sim/workload/sql_client.h"

#define NEAREST_CLIENT_COUNT 3 /* The clients in each SQL daemon, of which the first writes. */
#define NEAREST_WRITERS_MAX  5
#define NEAREST_LONG_BYTES   (15 << 10) /* The size of the one long value. */
#define NEAREST_VALUE_END    4096

enum nearest_rows { NEAREST_GROUP, NEAREST_SINGLE, NEAREST_ROWS_COUNT };

struct nearest_history {
    struct nearest_series {
        uint32_t attempted;
        uint64_t acknowledged_us[NEAREST_VALUE_END]; /* By value. 0 means never. */
    } series[NEAREST_WRITERS_MAX][NEAREST_ROWS_COUNT];
    bool is_calm, stays_in_zone; /* NEAREST-CLIENT-4 */
    uint64_t read_count, calm_read_count, stale_count;
};

struct nearest_client {
    struct sql_client sql_client;
    struct nearest_history *history;
    uint32_t sql_node, writer_count;
    bool writes;
    /* The node of another zone whose message has woken the client during this read, or 0. */
    uint16_t remote_node;
    uint32_t seen[NEAREST_WRITERS_MAX][NEAREST_ROWS_COUNT]; /* In the present session. */
};

/* Starts a client, whose fields `history` to `writes` the caller has set. */
void nearest_client_open(struct nearest_client *client, const struct sql_client_options *options);

#endif
