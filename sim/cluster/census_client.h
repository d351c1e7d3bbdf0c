/* sim/cluster/census_client.h: clients that run sysbench's transactions and batches of keys at a
 * given rate, for sim/census.h. The keys are uniform. An idle client sets no timer, so it adds
 * nothing to the counts. */
#ifndef SIM_WORKLOAD_CENSUS_CLIENT_H
#define SIM_WORKLOAD_CENSUS_CLIENT_H

#include "sim/workload/sql_client.h"

struct census_client;
typedef void census_action(struct census_client *client);

/* The state that all clients share. It lies outside the simulated processes. */
struct census_load {
    uint32_t host_count, rows_per_host, clients_per_host;
    struct census_client *clients; /* Those of one SQL daemon are adjacent. */
    uint64_t interval_us;          /* The mean time between two transactions of one client. */
    /* The results since the census has last cleared them. */
    struct census_results {
        uint64_t count, error_count, total_us, longest_us;
    } results;
};

struct census_client {
    struct sql_client sql_client;
    struct census_load *load;
    uint32_t host;
    /* The client runs `task` once and clears it. Otherwise it repeats `transaction`, unless that is
     * NULL. The census wakes the client after it has set either. */
    census_action *task, *transaction;
    uint16_t error; /* The first error of the current action, or 0. */
};

/* The caller has set `load` and `host`. */
void census_client_open(struct census_client *client, const struct sql_client_options *options);
/* Returns the transaction with this name, or NULL. */
census_action *census_client_transaction(const char *name);

/* The tasks. An error in one is a violation. Each SQL daemon loads its own part of the rows. */
void census_client_create_table(struct census_client *client);
void census_client_load_rows(struct census_client *client);
void census_client_add_column(struct census_client *client);
void census_client_add_index(struct census_client *client);

#endif
