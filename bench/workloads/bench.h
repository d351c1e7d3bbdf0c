/* bench/workloads/bench.h: one invocation of `tessera bench`, and the interface of a workload. */
#ifndef BENCH_WORKLOADS_BENCH_H
#define BENCH_WORKLOADS_BENCH_H

#include <stdatomic.h>

#include "tool/link/sql_link.h"

enum {
    BENCH_KINDS_MAX = 22,
    BENCH_LEDGERS_MAX = 4,
    BENCH_CHECKS_MAX = 32,
    BENCH_BATCH_KEYS_MAX = 1000,
    BENCH_IN_FLIGHT_MAX = 256,
    BENCH_INDEXES_MAX = 3,
    BENCH_SCALE_MAX = 1000, /* With it, the ids of all workloads still fit into an INT. */
};

/* The ways in which clients talk to the server, in the order of BENCH_API_NAMES. */
enum bench_api { API_PREPARED, API_TEXT, API_LIBRARY, API_REDIS, API_REDIS_HASH };
#define BENCH_API_NAMES "prepared|text|library|redis|redis-hash"
/* Sets of APIs have one bit for each. */
enum {
    APIS_SQL = 1 << API_PREPARED | 1 << API_TEXT,
    APIS_SQL_KEYS = 1 << API_TEXT | 1 << API_LIBRARY,
    APIS_REDIS = 1 << API_REDIS | 1 << API_REDIS_HASH,
};

struct bench;
struct client;

struct bench_table {
    const char *name;
    const char *columns;                    /* The columns and the primary key, in SQL. */
    const char *indexes[BENCH_INDEXES_MAX]; /* The columns of each secondary index. */
    const char *tessera_options;            /* Table options that other servers do not get. */
};

/* A choice of operations that a run can make. */
struct mix {
    const char *name;
    /* The relative frequency of each kind of operation. If all are 0, the kinds take turns. */
    uint16_t weights[BENCH_KINDS_MAX];
    uint32_t apis;
    enum bench_api default_api;
};

/* One unit of measured work, such as a transaction or a batch. */
struct bench_operation {
    uint32_t kind;
    uint32_t slot;    /* Tells the client's operations in flight apart. It is below `in_flight`. */
    bool is_in_doubt; /* An earlier attempt at this operation may have committed. */
};

/* A benchmark. Its functions report problems with client_fail. Before each attempt at an operation,
 * the client's generator gets the same seed, so a repeated operation has the same input. */
struct workload {
    const char *name;
    const struct bench_table *tables;
    uint32_t table_count;
    const char *kinds[BENCH_KINDS_MAX]; /* The names of the kinds of operations. */
    const struct mix *mixes;            /* The first is the default. */
    uint32_t mix_count;
    double default_scale;
    uint32_t default_thread_count;
    /* Only a workload with `send` has batches. */
    uint32_t default_batch_size, default_in_flight;
    const char *session_statement; /* Runs on each new SQL connection. It may be NULL. */
    /* The name for the operations of kind 0 per minute, such as "tpmC", or NULL. */
    const char *minute_rate_name;

    /* Sets bench->state for bench->scale, and adds the ledgers. Returns the number of load jobs. */
    uint32_t (*open)(struct bench *bench);
    /* Releases what `open` has taken outside the arena. It may be NULL. */
    void (*close)(struct bench *bench);
    /* Inserts one part of the data. Jobs run in parallel, in any order. */
    void (*load)(struct client *client, uint32_t job);
    /* Runs once on the first client before the run and the checks. It may be NULL. */
    void (*prepare)(struct client *client);
    /* Sends an operation without waiting for its answer. It may be NULL. */
    void (*send)(struct client *client, const struct bench_operation *operation);
    /* Runs an operation, or finishes the oldest one that was sent, and checks its results. */
    void (*run)(struct client *client, const struct bench_operation *operation);
    /* Examines the data with the functions of check.h while no operation runs. */
    void (*check)(struct client *client);
};
extern const struct workload sysbench_workload, tpcc_workload, tpch_workload, keys_workload,
    features_workload, events_workload, vectors_workload, hopsfs_workload, mixed_workload;

/* A number in the database that committed operations change by known amounts (check.c). */
struct bench_ledger {
    const char *name, *query;
    int64_t before; /* Its value before the run. */
};

struct bench_check {
    const char *name;
    const char *problem; /* NULL if the check has passed. */
};

/* Only the main thread changes these fields, and only while no other thread runs. */
struct bench {
    struct arena *arena;
    const struct workload *workload;
    const struct mix *mix;
    enum bench_api api;
    double scale;
    uint32_t thread_count, batch_size, in_flight, timeout_s;
    /* No other process changes the data, so the checks may compare it with this process's notes. */
    bool has_checks;

    struct sql_servers servers; /* With a Redis API, `user` may be NULL. */
    uint32_t redis_database;
    const char *database;    /* With a Redis API, this and a colon begin each key. */
    const char *server_name; /* Such as "MySQL 8.4.2". */
    bool is_tessera;

    void *state; /* The workload's own. */
    uint32_t load_job_count;
    uint64_t plain_loop_ns; /* The CPU time of an operation without a database, or 0. */
    struct client *clients; /* One for each thread. */
    atomic_bool has_failed; /* A client has failed for good, so the others stop too. */
    struct bench_ledger ledgers[BENCH_LEDGERS_MAX];
    struct bench_check checks[BENCH_CHECKS_MAX];
    uint32_t ledger_count, check_count;
};

static inline bool bench_uses_redis(const struct bench *bench) {
    return (APIS_REDIS >> bench->api & 1) != 0;
}

/* Returns `count` times the scale, but at least `least`. */
static inline uint32_t bench_scaled(const struct bench *bench, uint32_t count, uint32_t least) {
    return MAX((uint32_t)(count * bench->scale + 0.5), least);
}

#endif
