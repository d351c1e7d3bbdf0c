/* sim/workload/variant_client.h: a client that gives the tables of other workloads further
 * features.
 *
 * For each table, the seed draws a subset of the neutral lines of table_variants.def. The client
 * applies them with ALTER TABLE while the table's workload runs, whose checks must still hold.
 */
#ifndef SIM_WORKLOAD_VARIANT_CLIENT_H
#define SIM_WORKLOAD_VARIANT_CLIENT_H

#include "sim/workload/sql_client.h"

#define VARIANT_TABLES_MAX 16

/* The progress of the client, which survives the crashes of its daemon. */
struct variant_history {
    struct variant_progress {
        uint32_t variant; /* The line of the list that is being applied. */
        size_t offset;    /* Where the next statement begins in that line's changes. */
    } tables[VARIANT_TABLES_MAX];
    uint64_t applied_count;
};

struct variant_client {
    struct sql_client sql_client;
    struct variant_history *history;
    uint64_t seed;
    const bool *has; /* The features of the seed. */
};

/* The caller sets the fields after `sql_client` first. A cluster has one such client. */
void variant_client_open(struct variant_client *client, const struct sql_client_options *options);
/* Returns whether a variant adds a VIRTUAL column with this name. */
bool variant_column_is_virtual(struct slice name);

#endif
