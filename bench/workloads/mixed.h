/* bench/workloads/mixed.h: the workload `mixed`, which measures small requests beside large work.
 *
 * A run consists of phases, one for each kind of large work. In each phase, every kind of small
 * request has one client, which sends at a fixed rate. */
#ifndef BENCH_WORKLOADS_MIXED_H
#define BENCH_WORKLOADS_MIXED_H

#include "bench/workloads/run.h"

enum small_kind {
    SMALL_READ,
    SMALL_WRITE,
    SMALL_TRANSACTION,
    SMALL_BATCH,
    SMALL_GET,
    SMALL_COLD_READ,
    SMALL_KIND_COUNT,
};
enum { MIXED_PHASES_MAX = 32, MIXED_THREADS_MAX = 64 };
/* Every row of the large table whose id is a multiple of the step has this text in `c`. */
#define MIXED_NEEDLE "12345"
enum { MIXED_NEEDLE_STEP = 100 };

/* A small request is an operation of some workload, which also checks its result. */
struct small_request {
    const char *name;
    const struct workload *workload;
    const char *operation;
    enum bench_api api;
    uint32_t batch_size;
    /* The request is due every `period` ticks, from `offset` on. The plan's rate counts ticks. */
    double period, offset;
};
extern const struct small_request small_requests[SMALL_KIND_COUNT];

struct large_work {
    const char *name;
    enum large_mode {
        LARGE_NOTHING,
        LARGE_PARALLEL, /* All clients of the benchmark repeat it. */
        LARGE_SERIAL,   /* The first client repeats it. */
        LARGE_REDIS,    /* One Redis client repeats it. */
        LARGE_ONCE,
    } mode;
    /* Runs one operation, and checks its result. */
    void (*run)(struct client *client);
    /* Runs on the first client before and after a measurement. It removes the remains of
 * operations, also of interrupted ones. It may be NULL. */
    void (*reset)(struct client *client);
};
extern const struct large_work large_works[];
extern const uint32_t large_work_count;

/* A number is 0 and a text is NULL if its option was not given. */
struct mixed_options {
    char *small, *large, *redis, *command;
    uint64_t rate;
    bool measures_alone;
};

struct small_result {
    /* It has every request that was due. One that was never sent counts until the phase's end. */
    struct fine_histogram latency;
    uint64_t unsent_count;
    /* The longest time for which the client always had a request due or in flight. */
    uint64_t backlog_us;
};

struct large_result {
    uint64_t operation_count, duration_us;
};

struct mixed_phase {
    const struct large_work *work;
    struct small_result small[SMALL_KIND_COUNT];
    struct large_result beside, alone; /* `alone` is zero if it was not measured. */
};

/* The plan, the clients and the results. This is the workload's state. */
struct mixed {
    struct mixed_options options;
    bool sends[SMALL_KIND_COUNT];
    struct mixed_phase *phases[MIXED_PHASES_MAX];
    uint32_t phase_count, finished_count;
    struct sql_servers redis_servers;
    uint32_t redis_database;

    uint32_t row_count; /* Of the large table. */
    /* Each is the only client of a benchmark of its own. Redis clients are NULL without --redis. */
    struct client *small_clients[SMALL_KIND_COUNT], *script_client;
    atomic_bool is_interrupted;
};

/* Chooses the small requests and the phases. Returns NULL after printing a message. */
struct mixed *mixed_plan(struct arena *arena, const struct mixed_options *options);
/* Returns the position of a row of the large table in the order of its column `pad`, from 0. */
uint32_t mixed_rank(const struct mixed *mixed, uint64_t id);
/* Runs the phases until one fails. The failure is then in the benchmark's first client. */
void mixed_run(struct bench *bench, uint64_t warmup_us, uint64_t phase_us);

struct json_builder;
void mixed_report_text(const struct mixed *mixed);
void mixed_report_json(const struct mixed *mixed, struct json_builder *parent);

#endif
