/* run.c: the threads of a benchmark, and their measurements.
 *
 * The load is a closed loop. Each client keeps a ring of up to `in_flight` operations, finishes the
 * oldest, and starts another. A workload without `send` has a ring of one. An attempt that fails
 * transiently goes to the end of the ring again, with its seed and its starting time.
 *
 *   (BENCH-RUN-1) An operation that has begun is repeated until it succeeds, even after the time is
 *       over. A workload can thus rely on the completion of an operation with several commits.
 */
#include "bench/workloads/run.h"

#include "bench/workloads/key_batch.h"
#include "bench/workloads/statement.h"
#include "io/entropy.h"
#include "io/parallel.h"

enum { TICK_MS = 20 };

/* ---- jobs ---- */

struct jobs {
    struct bench *bench;
    void (*job)(struct client *client, uint32_t number);
    uint32_t count;
    atomic_uint next;
};

static void client_note_end(struct client *client) {
    if (!client_is_ok(client)) client->bench->has_failed = true;
}

static void jobs_work(struct parallel *parallel, void *context, uint32_t index) {
    struct jobs *jobs = context;
    struct client *client = &jobs->bench->clients[index];
    (void)parallel;
    for (uint32_t number; !jobs->bench->has_failed && (number = jobs->next++) < jobs->count;) {
        arena_reset(&client->arena);
        random_open(&client->random, number);
        jobs->job(client, number);
        client_note_end(client);
    }
}

/* Leaves the gravest failure in the first client, and returns the rows of all clients. */
static uint64_t clients_gather(struct bench *bench) {
    struct client *first = &bench->clients[0];
    uint64_t row_count = 0;
    for (uint32_t i = 0; i < bench->thread_count; i++) {
        struct client *client = &bench->clients[i];
        client_take_failure(first, client);
        row_count += client->row_count;
        client->row_count = 0;
    }
    bench->has_failed = false;
    return row_count;
}

uint64_t run_jobs(struct bench *bench, uint32_t count,
                  void (*job)(struct client *client, uint32_t number)) {
    struct jobs jobs = {.bench = bench, .job = job, .count = count};
    if (!client_is_ok(&bench->clients[0])) return 0;
    parallel_run(&(struct parallel_work){
        .thread_count = bench->thread_count, .run = jobs_work, .context = &jobs});
    return clients_gather(bench);
}

/* ---- the operations of one client ---- */

struct flight {
    struct bench_operation operation;
    uint64_t seed, started_us;
    uint64_t generation; /* The client's generation when the operation was sent. */
    bool is_sent;
};

struct lane {
    struct client *client;
    struct random seeds;
    struct flight *ring;
    uint32_t oldest, flight_count;
    uint64_t started_count, quota, retry_count, in_doubt_count;
    _Atomic uint64_t finished_count;
    struct fine_histogram *latencies; /* One for each kind. */
};

struct run {
    struct bench *bench;
    struct lane **lanes;
    uint32_t kind_count, weight_sum;
    uint64_t started_us, end_us;
    atomic_bool is_interrupted;
    sigset_t stop_signals;
    struct server_cpu *cpu;
    struct bench_result *result;
    uint64_t tick_count, ticks_per_sample;
};

static uint32_t lane_choose_kind(const struct run *run, struct lane *lane) {
    if (run->weight_sum == 0) return (uint32_t)(lane->started_count % run->kind_count);
    const uint16_t *weights = run->bench->mix->weights;
    uint64_t choice = random_below(&lane->seeds, run->weight_sum);
    uint32_t kind = 0;
    while (choice >= weights[kind]) choice -= weights[kind++];
    return kind;
}

static bool lane_may_start(const struct run *run, const struct lane *lane, uint64_t now_us) {
    if (run->is_interrupted || lane->started_count == lane->quota) return false;
    /* Kinds that take turns finish their round, so that each has the same weight in the result. */
    return now_us < run->end_us ||
           (run->weight_sum == 0 && lane->started_count % run->kind_count != 0) ||
           lane->started_count == 0;
}

static void attempt_prepare(struct client *client, const struct flight *flight) {
    arena_reset(&client->arena);
    random_open(&client->random, flight->seed);
    memset(client->deltas, 0, sizeof client->deltas);
}

static void lane_push(struct lane *lane, struct flight flight) {
    struct client *client = lane->client;
    const struct bench *bench = client->bench;
    flight.operation.slot = (lane->oldest + lane->flight_count++) % bench->in_flight;
    if (bench->workload->send != NULL) {
        attempt_prepare(client, &flight);
        bench->workload->send(client, &flight.operation);
        flight.generation = client->generation;
        flight.is_sent = client_is_ok(client);
        if (!flight.is_sent) (void)client_recover(client);
    }
    lane->ring[flight.operation.slot] = flight;
}

static void ledgers_book(struct client *client) {
    const bool is_certain = client_is_ok(client);
    for (uint32_t i = 0; i < BENCH_LEDGERS_MAX; i++) {
        const int64_t delta = client->deltas[i];
        if (is_certain || delta < 0) client->least_changes[i] += delta;
        if (is_certain || delta > 0) client->greatest_changes[i] += delta;
    }
}

/* Finishes the attempt at the oldest operation, and returns whether it must be repeated. */
static bool lane_finish(struct lane *lane, struct flight *flight) {
    struct client *client = lane->client;
    const struct workload *workload = client->bench->workload;
    if (workload->send != NULL && (!flight->is_sent || flight->generation != client->generation))
        return true;
    attempt_prepare(client, flight);
    workload->run(client, &flight->operation);
    if (client->failure == CLIENT_IN_DOUBT) {
        flight->operation.is_in_doubt = true;
        lane->in_doubt_count++;
    }
    if (client_is_ok(client) || client->failure == CLIENT_IN_DOUBT) ledgers_book(client);
    return client_recover(client);
}

static void lane_work(struct parallel *parallel, void *context, uint32_t index) {
    const struct run *run = context;
    struct lane *lane = run->lanes[index];
    struct client *client = lane->client;
    (void)parallel;
    for (uint64_t now_us = clock_monotonic_us(); client_is_ok(client) && !run->bench->has_failed;) {
        if (lane->flight_count < run->bench->in_flight && lane_may_start(run, lane, now_us)) {
            lane_push(lane, (struct flight){.operation.kind = lane_choose_kind(run, lane),
                                            .seed = random_u64(&lane->seeds),
                                            .started_us = now_us});
            lane->started_count++;
            continue;
        }
        if (lane->flight_count == 0) break;
        struct flight flight = lane->ring[lane->oldest];
        lane->oldest = (lane->oldest + 1) % run->bench->in_flight;
        lane->flight_count--;
        const bool is_repeated = lane_finish(lane, &flight);
        now_us = clock_monotonic_us();
        if (is_repeated) {
            lane->retry_count++;
            lane_push(lane, flight); /* BENCH-RUN-1 */
        } else if (client_is_ok(client)) {
            fine_histogram_add(&lane->latencies[flight.operation.kind], now_us - flight.started_us);
            atomic_fetch_add_explicit(&lane->finished_count, 1, memory_order_relaxed);
        }
    }
    client_note_end(client);
}

void run_operation(struct client *client, uint32_t kind, uint64_t seed) {
    CHECK(client->bench->in_flight == 1);
    struct flight flight = {.operation.kind = kind, .seed = seed};
    struct lane lane = {.client = client, .ring = &flight};
    do lane_push(&lane, flight);
    while (client_is_ok(client) && lane_finish(&lane, &flight));
}

/* ---- the run ---- */

void run_block_signals(sigset_t *signals_out) {
    sigemptyset(signals_out);
    sigaddset(signals_out, SIGINT);
    sigaddset(signals_out, SIGTERM);
    pthread_sigmask(SIG_BLOCK, signals_out, NULL);
}

void run_poll_signals(const sigset_t *signals, atomic_bool *is_interrupted) {
    if (*is_interrupted || sigtimedwait(signals, NULL, &(struct timespec){0}) <= 0) return;
    *is_interrupted = true;
    pthread_sigmask(SIG_UNBLOCK, signals, NULL);
}

static void run_add_sample(struct run *run) {
    struct bench_result *result = run->result;
    struct run_sample sample = {.elapsed_us = clock_monotonic_us() - run->started_us};
    for (uint32_t i = 0; i < run->bench->thread_count; i++)
        sample.operation_count += run->lanes[i]->finished_count;
    result->samples[result->sample_count++] = sample;
    if (result->sample_count < RUN_SAMPLES_MAX) return;
    /* The length of the run is not known in advance, so a full list merges its neighbours. */
    result->sample_count /= 2;
    for (uint32_t i = 0; i < result->sample_count; i++)
        result->samples[i] = result->samples[2 * i + 1];
    run->ticks_per_sample *= 2;
}

static void run_tick(struct parallel *parallel, void *context) {
    struct run *run = context;
    (void)parallel;
    server_cpu_sample(run->cpu);
    if (++run->tick_count % run->ticks_per_sample == 0) run_add_sample(run);
    run_poll_signals(&run->stop_signals, &run->is_interrupted);
}

static struct lane *lane_open(const struct run *run, uint32_t index, uint64_t operation_count) {
    struct bench *bench = run->bench;
    struct client *client = &bench->clients[index];
    /* Each client's own arena keeps the lanes out of each other's cache lines. */
    struct arena *arena = &client->lasting_arena;
    struct lane *lane = arena_new(arena, struct lane);
    lane->client = client;
    lane->ring = arena_array(arena, struct flight, bench->in_flight);
    lane->latencies = arena_array(arena, struct fine_histogram, run->kind_count);
    lane->quota = operation_count == 0
                      ? UINT64_MAX
                      : (operation_count + bench->thread_count - 1 - index) / bench->thread_count;
    random_open(&lane->seeds, entropy_u64());
    return lane;
}

static void client_connect_job(struct parallel *parallel, void *context, uint32_t index) {
    struct bench *bench = context;
    struct client *client = &bench->clients[index];
    (void)parallel;
    do {
        if (bench->workload->send != NULL)
            key_transport_of(bench)->connect(client);
        else
            (void)bench_sql_connect(client);
    } while (client_recover(client));
    client_note_end(client);
}

static void run_sum_up(const struct run *run) {
    struct bench_result *result = run->result;
    for (uint32_t i = 0; i < run->bench->thread_count; i++) {
        const struct lane *lane = run->lanes[i];
        result->retry_count += lane->retry_count;
        result->in_doubt_count += lane->in_doubt_count;
        for (uint32_t kind = 0; kind < run->kind_count; kind++) {
            fine_histogram_merge(&result->kinds[kind], &lane->latencies[kind]);
            fine_histogram_merge(&result->total, &lane->latencies[kind]);
        }
    }
    result->was_interrupted = run->is_interrupted;
    result->row_count = clients_gather(run->bench);
}

void run_operations(struct bench *bench, struct run_limits limits, struct server_cpu *cpu,
                    struct bench_result *result_out) {
    struct run run = {.bench = bench, .cpu = cpu, .result = result_out, .ticks_per_sample = 1};
    memset(result_out, 0, sizeof *result_out);
    while (run.kind_count < BENCH_KINDS_MAX && bench->workload->kinds[run.kind_count] != NULL)
        run.weight_sum += bench->mix->weights[run.kind_count++];
    run.lanes = arena_array(bench->arena, struct lane *, bench->thread_count);
    for (uint32_t i = 0; i < bench->thread_count; i++)
        run.lanes[i] = lane_open(&run, i, limits.operation_count);
    parallel_run(&(struct parallel_work){
        .thread_count = bench->thread_count, .run = client_connect_job, .context = bench});
    run_block_signals(&run.stop_signals);

    server_cpu_restart(cpu);
    const uint64_t client_cpu_ns = server_cpu_read_ns(0);
    run.started_us = clock_monotonic_us();
    run.end_us = limits.duration_us == 0 ? UINT64_MAX : run.started_us + limits.duration_us;
    parallel_run(&(struct parallel_work){.thread_count = bench->thread_count,
                                         .run = lane_work,
                                         .tick = run_tick,
                                         .tick_ms = TICK_MS,
                                         .context = &run});
    result_out->duration_us = MAX(clock_monotonic_us() - run.started_us, UINT64_C(1));
    result_out->client_cpu_ns = server_cpu_read_ns(0) - client_cpu_ns;
    server_cpu_sample(cpu);

    pthread_sigmask(SIG_UNBLOCK, &run.stop_signals, NULL);
    run_sum_up(&run);
}
