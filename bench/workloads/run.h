/* bench/workloads/run.h: runs a benchmark's jobs and operations on all its threads. */
#ifndef BENCH_WORKLOADS_RUN_H
#define BENCH_WORKLOADS_RUN_H

#include <signal.h>

#include "base/histogram.h"
#include "bench/workloads/client.h"
#include "bench/workloads/server_cpu.h"

enum { RUN_SAMPLES_MAX = 64 };

/* A run ends when either limit is reached. 0 means no limit. */
struct run_limits {
    uint64_t duration_us, operation_count;
};

struct run_sample {
    uint64_t elapsed_us, operation_count; /* Both count from the start of the run. */
};

struct bench_result {
    uint64_t duration_us, row_count;
    uint64_t retry_count;    /* The attempts that were repeated, including those in doubt. */
    uint64_t in_doubt_count; /* The attempts whose outcome is unknown. */
    uint64_t client_cpu_ns;
    bool was_interrupted;
    /* An operation's latency includes all its attempts. */
    struct fine_histogram total, kinds[BENCH_KINDS_MAX];
    struct run_sample samples[RUN_SAMPLES_MAX]; /* Their intervals are about equal. */
    uint32_t sample_count;
};

/* Both functions stop early when a client fails for good. They then move that failure to the first
 * client, which the main thread uses. */

/* Calls `job` for each number below `count`. The client's generator is seeded with that number.
 * Returns the sum of the rows that the jobs have counted. */
uint64_t run_jobs(struct bench *bench, uint32_t count,
                  void (*job)(struct client *client, uint32_t number));
/* Runs operations of the mix until a limit is reached, or SIGINT or SIGTERM arrives. */
void run_operations(struct bench *bench, struct run_limits limits, struct server_cpu *cpu,
                    struct bench_result *result_out);

/* Runs one operation on the calling thread, until it succeeds or the client fails for good. The
 * benchmark's `in_flight` must be 1. */
void run_operation(struct client *client, uint32_t kind, uint64_t seed);

/* Blocks SIGINT and SIGTERM in this thread, and in those that it starts. */
void run_block_signals(sigset_t *signals_out);
/* Sets the flag if one of them has arrived. A second signal then ends the process. */
void run_poll_signals(const sigset_t *signals, atomic_bool *is_interrupted);

#endif
