/* mixed_run.c: the phases of the workload `mixed`.
 *
 * The small clients are an open loop. A latency counts from the time at which its request was due,
 * so a stall counts for every request that it delays. That avoids the coordinated omission which
 * Gil Tene describes in "How NOT to Measure Latency".
 *
 *   (BENCH-MIXED-RUN-1) When the time is over, no large operation begins, but the small clients go
 *       on until the last one has ended. A phase thus has only whole operations with their commits,
 *       and their speed is exact however few they are.
 *   (BENCH-MIXED-RUN-2) A small client does not work its backlog off after that, so a phase ends
 *       however far the server is behind. The benchmark's timeout bounds the operations in flight.
 */
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "bench/workloads/data_set.h"
#include "bench/workloads/mixed.h"
#include "io/entropy.h"
#include "io/log.h"
#include "io/parallel.h"

enum { TICK_MS = 100, START_DELAY_US = 10000, WARMUP_OPERATIONS = 20 };
/* Tessera expects more small requests for half a second after the last one (SCHEDULER-2). */
enum { SETTLE_US = 600000 };

/* One stretch of large work, with or without the small clients. */
struct trial {
    struct mixed *mixed;
    const struct large_work *work;
    struct client *large_clients;
    uint32_t large_count;
    struct small_result *small; /* One for each kind, or NULL. */
    uint64_t start_us, last_start_us;
    _Atomic uint64_t end_us; /* UINT64_MAX until the large work has ended. */
    _Atomic uint64_t operation_count;
    atomic_uint ended_count;
    atomic_bool has_failed;
    sigset_t stop_signals;
};

static bool trial_is_stopped(const struct trial *trial) {
    return trial->has_failed || trial->mixed->is_interrupted;
}

static void trial_sleep_until(const struct trial *trial, uint64_t until_us) {
    for (uint64_t now_us; (now_us = clock_monotonic_us()) < until_us && now_us < trial->end_us &&
                          !trial_is_stopped(trial);)
        usleep((useconds_t)MIN(until_us - now_us, TICK_MS * UINT64_C(1000)));
}

/* ---- the small clients ---- */

static uint32_t small_operation_of(const struct small_request *request) {
    uint32_t operation = 0;
    while (strcmp(request->workload->kinds[operation], request->operation) != 0) operation++;
    return operation;
}

static uint64_t small_due_us(const struct trial *trial, enum small_kind kind) {
    const struct small_request *request = &small_requests[kind];
    const double tick =
        request->offset + (double)trial->small[kind].latency.count * request->period;
    return trial->start_us + (uint64_t)(tick * 1e6 / (double)trial->mixed->options.rate);
}

static void small_send(struct trial *trial, enum small_kind kind) {
    struct client *client = trial->mixed->small_clients[kind];
    struct small_result *result = &trial->small[kind];
    const uint32_t operation = small_operation_of(&small_requests[kind]);
    uint64_t seed = entropy_u64(), answered_us = 0, busy_since_us = 0;
    /* By default, Linux may end a sleep 50 us late, which would count as latency. */
    prctl(PR_SET_TIMERSLACK, 1UL);
    while (client_is_ok(client)) {
        const uint64_t due_us = small_due_us(trial, kind);
        trial_sleep_until(trial, due_us);
        if (due_us >= trial->end_us || trial_is_stopped(trial)) return;
        if (due_us >= answered_us) busy_since_us = due_us;
        if (answered_us < trial->end_us) {
            run_operation(client, operation, seed++);
            answered_us = clock_monotonic_us();
        } else {
            result->unsent_count++; /* BENCH-MIXED-RUN-2 */
        }
        fine_histogram_add(&result->latency, answered_us - due_us);
        result->backlog_us = MAX(result->backlog_us, answered_us - busy_since_us);
    }
    trial->has_failed = true;
}

/* Connects, prepares the statements, and brings the small tables into the server's cache. */
static void small_warm_up(struct client *first, enum small_kind kind) {
    const struct mixed *mixed = first->bench->state;
    struct client *client = mixed->small_clients[kind];
    for (uint32_t i = 0; i < WARMUP_OPERATIONS && client_is_ok(client); i++)
        run_operation(client, small_operation_of(&small_requests[kind]), entropy_u64());
    client_take_failure(first, client);
}

/* ---- the large work ---- */

static void large_repeat(struct trial *trial, struct client *client) {
    random_open(&client->random, entropy_u64());
    trial_sleep_until(trial, trial->start_us);
    do {
        /* An operation in doubt may still run on the server, so it is not repeated. */
        do {
            arena_reset(&client->arena);
            trial->work->run(client);
        } while (client->failure != CLIENT_IN_DOUBT && client_recover(client));
        if (!client_is_ok(client)) trial->has_failed = true;
        trial->operation_count++;
    } while (trial->work->mode != LARGE_ONCE && !trial_is_stopped(trial) &&
             clock_monotonic_us() < trial->last_start_us);
}

/* ---- the phases ---- */

static void trial_work(struct parallel *parallel, void *context, uint32_t index) {
    struct trial *trial = context;
    (void)parallel;
    if (index >= trial->large_count) {
        const enum small_kind kind = (enum small_kind)(index - trial->large_count);
        if (trial->mixed->sends[kind]) small_send(trial, kind);
        return;
    }
    if (trial->work->mode == LARGE_NOTHING)
        trial_sleep_until(trial, trial->last_start_us);
    else
        large_repeat(trial, &trial->large_clients[index]);
    /* BENCH-MIXED-RUN-1 */
    if (++trial->ended_count == trial->large_count) trial->end_us = clock_monotonic_us();
}

static void trial_tick(struct parallel *parallel, void *context) {
    struct trial *trial = context;
    (void)parallel;
    run_poll_signals(&trial->stop_signals, &trial->mixed->is_interrupted);
}

static struct large_result trial_run(struct bench *bench, const struct large_work *work,
                                     uint64_t duration_us, struct small_result *small_out) {
    struct mixed *mixed = bench->state;
    struct client *first = &bench->clients[0];
    struct trial trial = {.mixed = mixed,
                          .work = work,
                          .large_clients =
                              work->mode == LARGE_REDIS ? mixed->script_client : bench->clients,
                          .large_count = work->mode == LARGE_PARALLEL ? bench->thread_count : 1,
                          .small = small_out,
                          .end_us = UINT64_MAX};
    random_open(&first->random, entropy_u64());
    if (work->reset != NULL) work->reset(first);
    if (!client_is_ok(first) || mixed->is_interrupted) return (struct large_result){0};
    trial.start_us = clock_monotonic_us() + (small_out != NULL ? START_DELAY_US : SETTLE_US);
    trial.last_start_us = trial.start_us + duration_us;
    run_block_signals(&trial.stop_signals);
    parallel_run(&(struct parallel_work){.thread_count = trial.large_count +
                                                         (small_out != NULL ? SMALL_KIND_COUNT : 0),
                                         .run = trial_work,
                                         .tick = trial_tick,
                                         .tick_ms = TICK_MS,
                                         .context = &trial});
    pthread_sigmask(SIG_UNBLOCK, &trial.stop_signals, NULL);
    for (uint32_t i = 0; i < trial.large_count; i++)
        client_take_failure(first, &trial.large_clients[i]);
    for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++)
        if (mixed->sends[kind]) client_take_failure(first, mixed->small_clients[kind]);
    return (struct large_result){trial.operation_count, trial.end_us - trial.start_us};
}

static void phase_run(struct bench *bench, struct mixed_phase *phase, uint64_t warmup_us,
                      uint64_t duration_us) {
    const struct mixed *mixed = bench->state;
    const struct large_work *work = phase->work;
    if (work->mode != LARGE_NOTHING && work->mode != LARGE_ONCE) {
        if (warmup_us > 0) (void)trial_run(bench, work, warmup_us, NULL);
        if (mixed->options.measures_alone) phase->alone = trial_run(bench, work, duration_us, NULL);
    }
    phase->beside = trial_run(bench, work, duration_us, phase->small);
    if (work->reset != NULL) work->reset(&bench->clients[0]);
}

/* The few Redis keys exist only during a run, so that loaded data serves with and without them. */
static void keys_load(struct client *client, struct data_set *set) {
    struct bench *bench = client->bench;
    const struct data_set found = redis_data_store.find(client);
    if (found.state != DATA_SET_ABSENT &&
        (found.state == DATA_SET_FOREIGN || strcmp(found.layout, set->layout) != 0))
        client_fail(client, CLIENT_FATAL,
                    "other Redis keys have the prefix %s. Choose another name with --database.",
                    bench->database);
    redis_data_store.create(client, set);
    (void)run_jobs(bench, bench->load_job_count, bench->workload->load);
}

void mixed_run(struct bench *bench, uint64_t warmup_us, uint64_t phase_us) {
    struct mixed *mixed = bench->state;
    struct client *first = &bench->clients[0], *redis = mixed->small_clients[SMALL_GET];
    struct data_set keys = {.layout = "mixed", .scale = bench->scale};
    if (mixed->sends[SMALL_GET]) {
        keys_load(redis, &keys);
        client_take_failure(first, redis);
    }
    for (enum small_kind kind = 0; kind < SMALL_KIND_COUNT && client_is_ok(first); kind++)
        if (mixed->sends[kind]) small_warm_up(first, kind);
    for (; mixed->finished_count < mixed->phase_count; mixed->finished_count++) {
        phase_run(bench, mixed->phases[mixed->finished_count], warmup_us, phase_us);
        if (!client_is_ok(first) || mixed->is_interrupted) break;
    }
    if (mixed->is_interrupted)
        log_warning("the run was interrupted, so the report lacks the phases from '%s' on.",
                    mixed->phases[mixed->finished_count]->work->name);
    if (mixed->sends[SMALL_GET] && client_is_ok(first)) {
        redis_data_store.remove(redis, &keys);
        client_take_failure(first, redis);
    }
    /* A client that has failed may have left replies unread, which must not reach the checks. */
    for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++)
        if (mixed->sends[kind]) bench_clients_disconnect(mixed->small_clients[kind]->bench);
}
