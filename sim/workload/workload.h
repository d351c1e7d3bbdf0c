/* sim/workload/workload.h: the key-value workload, whose clients use cluster/ without SQL.
 * It runs in every seed. sim/checker/history.h describes its tables and invariants. */
#ifndef SIM_WORKLOAD_WORKLOAD_H
#define SIM_WORKLOAD_WORKLOAD_H

#include "base/random.h"
#include "base/status.h"
#include "base/wait.h"
#include "sim/checker/history.h"

struct cluster;

enum workload_phase {
    WORKLOAD_BUSY,
    WORKLOAD_WATCH, /* Each key-value client keeps reading one counter, and SQL clients wait. */
    WORKLOAD_TIMED, /* The key-value clients measure how long each action takes to succeed. */
    WORKLOAD_QUIET,
    WORKLOAD_AUDIT,
};

struct workload_options {
    struct cluster *cluster;
    struct wait_queue *queue;
    struct chunk_source *source;
    struct history *history;
    /* The current phase, which all clients of one SQL daemon share. */
    const enum workload_phase *phase;
    bool *is_audited; /* Set when the audit has read all data. */
    uint64_t seed;
    /* The approximate number of rows to load into the table `ledger` at the start. */
    uint32_t first_rows;
    bool makes_tables, audits;
};

struct workload_client {
    struct workload_options options;
    struct fiber fiber;
    struct waiter waiter;
    struct random random;
    struct arena arena; /* Reset after each transaction. */
    uint64_t floor;     /* The lower bound for the session's next commit timestamp (T4). */
    void *stack;
    enum status status; /* How the last transaction has ended. */
    bool is_busy;       /* True while a transaction or a schema change is in progress. */
    bool has_rows;      /* True once the client knows that the accounts and counters are loaded. */
};

void workload_open(struct workload_client *client, const struct workload_options *options);
/* Abandons the client's fiber when its daemon crashes. */
void workload_forget(struct workload_client *client);

#endif
