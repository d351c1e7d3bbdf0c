/* stages.c: the order of a benchmark's stages.
 *
 *     find the data -> load -> warm up -> run -> check -> remove the data
 *
 * The main thread works with the first client. A failure stays in that client, so all later stages
 * do nothing. A wrong result is the exception: it becomes a failed check, and the other checks
 * still run. The data then stays on the server, so that it can be examined.
 */
#include <stdio.h>

#include "bench/workloads/check.h"
#include "bench/workloads/command.h"
#include "bench/workloads/data_set.h"
#include "bench/workloads/report.h"
#include "io/log.h"

struct stages {
    struct bench *bench;
    struct bench_plan *plan;
    struct client *client;
    const struct data_store *store;
    struct data_set set;
    struct bench_report report;
};

static void stages_print(const struct stages *stages, void (*part)(const struct bench_report *)) {
    if (client_is_ok(stages->client) && !stages->plan->prints_json) part(&stages->report);
}

static const char *stages_layout(const struct stages *stages) {
    const struct bench *bench = stages->bench;
    if (!bench_uses_redis(bench)) return bench->workload->name;
    return arena_printf(bench->arena, "%s/%s", bench->workload->name, stages->plan->api_name);
}

/* Refuses data that is not this benchmark's own, and adopts the scale of data that it will use. */
static void stage_find(struct stages *stages) {
    struct bench *bench = stages->bench;
    struct client *client = stages->client;
    stages->store->identify(client);
    const struct data_set *set = &stages->set;
    stages->set = stages->store->find(client);
    if (set->state == DATA_SET_FOREIGN)
        client_fail(client, CLIENT_FATAL,
                    "%s holds data that `tessera bench` has not created, so it stays untouched. "
                    "Choose another name with --database.",
                    bench->database);
    if (set->state != DATA_SET_ABSENT && strcmp(set->layout, stages_layout(stages)) != 0)
        client_fail(client, CLIENT_FATAL,
                    "%s holds the data of the benchmark %s. Choose another name with --database.",
                    bench->database, set->layout);
    if (stages->plan->loads) return;
    if (set->state != DATA_SET_LOADED)
        client_fail(client, CLIENT_FATAL, "%s has no complete data. Load it with --load-only.",
                    bench->database);
    if (stages->plan->has_scale && set->scale != bench->scale)
        client_fail(client, CLIENT_FATAL, "the data in %s has the scale %g. Leave --scale out.",
                    bench->database, set->scale);
    if (!(set->scale > 0 && set->scale <= BENCH_SCALE_MAX))
        client_fail(client, CLIENT_FATAL, "the record in %s is damaged. Load it with --load-only.",
                    bench->database);
    bench->scale = set->scale;
}

static void stage_load(struct stages *stages) {
    struct bench *bench = stages->bench;
    if (stages->set.state != DATA_SET_ABSENT) stages->store->remove(stages->client, &stages->set);
    stages->set = (struct data_set){.scale = bench->scale};
    snprintf(stages->set.layout, sizeof stages->set.layout, "%s", stages_layout(stages));
    stages->store->create(stages->client, &stages->set);
    const uint64_t started_us = clock_monotonic_us();
    stages->report.loaded_row_count = run_jobs(bench, bench->load_job_count, bench->workload->load);
    stages->report.load_us = clock_monotonic_us() - started_us;
    stages->store->complete(stages->client, &stages->set);
    stages_print(stages, bench_report_load);
}

static void run_closed_loop(struct stages *stages) {
    struct bench *bench = stages->bench;
    struct bench_plan *plan = stages->plan;
    struct client *client = stages->client;
    struct bench_result *result = arena_new(bench->arena, struct bench_result);
    if (client_is_ok(client) && plan->warmup_us > 0)
        run_operations(bench, (struct run_limits){plan->warmup_us, 0}, &plan->cpu, result);
    if (client_is_ok(client) && !result->was_interrupted)
        run_operations(bench, plan->limits, &plan->cpu, result);
    if (client_is_ok(client)) stages->report.run = result;
    stages_print(stages, bench_report_run);
}

static void run_phases(struct stages *stages) {
    const struct bench_plan *plan = stages->plan;
    mixed_run(stages->bench, plan->warmup_us, plan->limits.duration_us);
    stages->report.mixed = plan->mixed;
    if (!plan->prints_json && plan->mixed->finished_count > 0) mixed_report_text(plan->mixed);
}

static void stage_run(struct stages *stages) {
    struct bench *bench = stages->bench;
    const struct bench_plan *plan = stages->plan;
    struct client *client = stages->client;
    if (plan->checks) check_open_ledgers(client);
    if (plan->mixed != NULL)
        run_phases(stages);
    else
        run_closed_loop(stages);
    const bool is_complete = client_is_ok(client);
    /* Operations may be left in flight, and their replies must not reach the checks. */
    if (!is_complete) bench_clients_disconnect(bench);
    check_conclude(client, "every operation has returned right results");
    if (plan->checks && is_complete) check_close_ledgers(client);
}

static void stages_work(struct stages *stages) {
    struct bench *bench = stages->bench;
    const struct workload *workload = bench->workload;
    const struct bench_plan *plan = stages->plan;
    struct client *client = stages->client;
    stage_find(stages);
    if (!client_is_ok(client)) return;
    stages_print(stages, bench_report_title);
    bench->load_job_count = workload->open(bench);
    if (plan->loads && client_is_ok(client)) stage_load(stages);
    if ((plan->runs || plan->checks) && client_is_ok(client) && workload->prepare != NULL)
        workload->prepare(client);
    if (plan->runs && client_is_ok(client)) stage_run(stages);
    if (plan->checks && client_is_ok(client)) workload->check(client);
    if (!client_is_ok(client)) return;
    if (plan->prints_json)
        bench_report_json(&stages->report);
    else
        bench_report_checks(&stages->report);
    if (!plan->keeps_data && bench_failed_check_count(bench) == 0)
        stages->store->remove(client, &stages->set);
}

bool bench_stages_run(struct bench *bench, struct bench_plan *plan) {
    bench_clients_open(bench);
    struct stages stages = {
        .bench = bench,
        .plan = plan,
        .client = &bench->clients[0],
        .store = bench_uses_redis(bench) ? &redis_data_store : &sql_data_store,
        .report = {.bench = bench, .api_name = plan->api_name, .cpu = &plan->cpu}};
    stages_work(&stages);
    const bool has_ended = client_is_ok(stages.client);
    const uint32_t failed_count = bench_failed_check_count(bench);
    if (!has_ended)
        log_error("%s", stages.client->message);
    else if (failed_count > 0)
        log_error("%u of the checks failed. The data stays in %s, so that you can examine it.",
                  failed_count, bench->database);
    if (bench->workload->close != NULL) bench->workload->close(bench);
    bench_clients_close(bench);
    return has_ended && failed_count == 0;
}
