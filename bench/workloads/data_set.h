/* bench/workloads/data_set.h: the place of a benchmark's data on a server, and the record that
 * marks the data as the benchmark's own. */
#ifndef BENCH_WORKLOADS_DATA_SET_H
#define BENCH_WORKLOADS_DATA_SET_H

#include "bench/workloads/client.h"

/* The name of the table or key that holds the record. */
#define DATA_SET_RECORD "tessera_bench"

struct data_set {
    enum {
        DATA_SET_ABSENT,  /* The database does not exist, or it is empty. */
        DATA_SET_FOREIGN, /* It has other contents. */
        DATA_SET_PARTIAL, /* A load has begun and not ended. */
        DATA_SET_LOADED,
    } state;
    /* The fields below describe a partial or loaded set. */
    char layout[40]; /* The workload's name, and with Redis also the API's. */
    double scale;
    bool owns_database; /* The load has created the database, so the benchmark may drop it. */
};

/* The functions report problems with client_fail. */
struct data_store {
    /* Sets bench->server_name and bench->is_tessera. */
    void (*identify)(struct client *client);
    struct data_set (*find)(struct client *client);
    /* Records an absent set as partial, and creates the workload's tables. */
    void (*create)(struct client *client, struct data_set *set);
    /* Records the set as loaded. */
    void (*complete)(struct client *client, const struct data_set *set);
    /* Removes a partial or loaded set of this workload, and nothing else. */
    void (*remove)(struct client *client, const struct data_set *set);
};
extern const struct data_store sql_data_store, redis_data_store;

#endif
