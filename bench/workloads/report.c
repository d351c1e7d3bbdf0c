/* report.c: the tables and the chart that `tessera bench` prints, and their JSON form. */
#include "bench/workloads/report.h"

#include <math.h>
#include <stdio.h>

#include "row/json/json_build.h"

enum { CHART_ROW_COUNT = 8, CHART_SAMPLES_MIN = 4, BAR_WIDTH = 24 };

static const struct {
    const char *name;
    double percent;
} percentiles[] = {{"p50", 50}, {"p95", 95}, {"p99", 99}, {"p99.9", 99.9}, {"max", 100}};

static double per_second(uint64_t count, uint64_t duration_us) {
    return (double)count * 1e6 / (double)MAX(duration_us, UINT64_C(1));
}

static double us_for_each(uint64_t used_ns, uint64_t count) {
    return (double)used_ns / 1e3 / (double)MAX(count, UINT64_C(1));
}

static double percentile_ms(const struct fine_histogram *latency, double percent) {
    return (double)fine_histogram_quantile_us(latency, percent / 100) / 1e3;
}

static uint64_t servers_used_ns(const struct server_cpu *cpu) {
    uint64_t used_ns = 0;
    for (uint32_t i = 0; i < cpu->count; i++) used_ns += cpu->processes[i].used_ns;
    return used_ns;
}

static double sample_rate(const struct bench_result *run, uint32_t index) {
    const struct run_sample before = index == 0 ? (struct run_sample){0} : run->samples[index - 1];
    return per_second(run->samples[index].operation_count - before.operation_count,
                      run->samples[index].elapsed_us - before.elapsed_us);
}

static double minute_rate(const struct bench_result *run) {
    return 60 * per_second(run->kinds[0].count, run->duration_us);
}

uint32_t bench_failed_check_count(const struct bench *bench) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < bench->check_count; i++) count += bench->checks[i].problem != NULL;
    return count;
}

/* ---- text ---- */

void bench_report_title(const struct bench_report *report) {
    const struct bench *bench = report->bench;
    printf("%s at scale %g on %s\n", bench->workload->name, bench->scale, bench->server_name);
}

void bench_report_load(const struct bench_report *report) {
    printf("Loaded %lu rows in %.1f s, or %.0f per second\n", report->loaded_row_count,
           (double)report->load_us / 1e6, per_second(report->loaded_row_count, report->load_us));
}

static void print_totals(const struct bench_report *report) {
    const struct bench_result *run = report->run;
    const char *rate_name = report->bench->workload->minute_rate_name;
    printf("\n  Throughput   %.1f operations per second",
           per_second(run->total.count, run->duration_us));
    if (run->row_count > 0)
        printf(", %.0f rows per second", per_second(run->row_count, run->duration_us));
    if (rate_name != NULL) printf(", %.0f %s", minute_rate(run), rate_name);
    printf("\n  Retries      %lu, of which %lu followed an unknown outcome\n", run->retry_count,
           run->in_doubt_count);
}

static void print_cpu(const struct bench_report *report) {
    const struct server_cpu *cpu = report->cpu;
    const struct bench_result *run = report->run;
    if (cpu->count > 0) {
        printf("  Server CPU   %.1f us per operation",
               us_for_each(servers_used_ns(cpu), run->total.count));
        if (run->row_count > 0)
            printf(", %.2f us per row", us_for_each(servers_used_ns(cpu), run->row_count));
        for (uint32_t i = 0; i < cpu->count; i++)
            printf("%s%s %.1f", i == 0 ? " (" : ", ", cpu->processes[i].node.name,
                   us_for_each(cpu->processes[i].used_ns, run->total.count));
        printf(")\n");
    }
    if (report->bench->plain_loop_ns > 0)
        printf("  Plain loop   %.1f us per operation\n",
               us_for_each(report->bench->plain_loop_ns, 1));
    printf("  Client CPU   %.1f us per operation\n",
           us_for_each(run->client_cpu_ns, run->total.count));
}

/* The bar shows the median, relative to the longest median. */
static void print_latency(const char *name, const struct fine_histogram *latency,
                          double longest_ms) {
    printf("  %-16s%10lu", name, latency->count);
    for (size_t i = 0; i < ARRAY_COUNT(percentiles); i++)
        printf(" %8.3f", percentile_ms(latency, percentiles[i].percent));
    const long width =
        longest_ms > 0 ? lround(BAR_WIDTH * percentile_ms(latency, 50) / longest_ms) : 0;
    for (long i = 0; i < width; i++) printf(i == 0 ? "  #" : "#");
    printf("\n");
}

static void print_latencies(const struct bench_report *report) {
    const struct bench_result *run = report->run;
    uint32_t kind_count = 0;
    double longest_ms = 0;
    for (uint32_t kind = 0; kind < BENCH_KINDS_MAX; kind++) {
        kind_count += run->kinds[kind].count > 0;
        longest_ms = fmax(longest_ms, percentile_ms(&run->kinds[kind], 50));
    }
    printf("\n  %-16s%10s", "Latency in ms", "count");
    for (size_t i = 0; i < ARRAY_COUNT(percentiles); i++) printf(" %8s", percentiles[i].name);
    printf("\n");
    for (uint32_t kind = 0; kind < BENCH_KINDS_MAX; kind++)
        if (run->kinds[kind].count > 0)
            print_latency(report->bench->workload->kinds[kind], &run->kinds[kind],
                          kind_count > 1 ? longest_ms : 0);
    if (kind_count > 1) print_latency("all", &run->total, 0);
}

/* Each sample is a column. A dot stands for half of a row's height. */
static void print_chart(const struct bench_result *run) {
    double highest = 0;
    for (uint32_t i = 0; i < run->sample_count; i++) highest = fmax(highest, sample_rate(run, i));
    if (run->sample_count < CHART_SAMPLES_MIN || highest <= 0) return;
    printf("\n  Operations per second\n");
    for (int row = CHART_ROW_COUNT; row > 0; row--) {
        char line[RUN_SAMPLES_MAX];
        int size = 0;
        for (uint32_t i = 0; i < run->sample_count; i++) {
            const double above = sample_rate(run, i) / highest * CHART_ROW_COUNT - (row - 1);
            line[i] = " .#"[(above >= 0.25) + (above >= 0.75)];
            if (line[i] != ' ') size = (int)i + 1;
        }
        if (row % (CHART_ROW_COUNT / 2) == 0)
            printf("  %10.0f |%.*s\n", highest * row / CHART_ROW_COUNT, size, line);
        else
            printf("  %10s |%.*s\n", "", size, line);
    }
    printf("  %10d +", 0);
    for (uint32_t i = 0; i < run->sample_count; i++) putchar('-');
    printf(" %.1f s\n", (double)run->samples[run->sample_count - 1].elapsed_us / 1e6);
}

void bench_report_run(const struct bench_report *report) {
    const struct bench *bench = report->bench;
    printf("Ran %lu operations in %.1f s with --mix %s --api %s --threads %u",
           report->run->total.count, (double)report->run->duration_us / 1e6, bench->mix->name,
           report->api_name, bench->thread_count);
    if (bench->workload->send != NULL)
        printf(" --batch %u --in-flight %u", bench->batch_size, bench->in_flight);
    printf("\n");
    print_totals(report);
    print_cpu(report);
    print_latencies(report);
    print_chart(report->run);
    printf("\n");
}

void bench_report_checks(const struct bench_report *report) {
    const struct bench *bench = report->bench;
    for (uint32_t i = 0; i < bench->check_count; i++) {
        const struct bench_check *check = &bench->checks[i];
        if (check->problem == NULL)
            printf("  ok      %s\n", check->name);
        else
            printf("  FAILED  %s: %s\n", check->name, check->problem);
    }
    if (bench->check_count > 0)
        printf("%u of %u checks passed\n", bench->check_count - bench_failed_check_count(bench),
               bench->check_count);
}

/* ---- JSON ---- */

void report_add_real(struct json_builder *builder, const char *key, double number) {
    json_add(builder, key, &(struct json){.kind = JSON_DOUBLE, .d = round(number * 1e4) / 1e4});
}

void report_add_latency(struct json_builder *parent, const char *key,
                        const struct fine_histogram *latency) {
    struct json_builder object = json_build_object(parent->arena);
    json_add_number(&object, "count", latency->count);
    report_add_real(&object, "min", (double)latency->min_us / 1e3);
    for (size_t i = 0; i < ARRAY_COUNT(percentiles); i++)
        report_add_real(&object, percentiles[i].name,
                        percentile_ms(latency, percentiles[i].percent));
    json_add(parent, key, &object.value);
}

static void add_cpu(struct json_builder *parent, const struct bench_report *report) {
    const struct server_cpu *cpu = report->cpu;
    const uint64_t count = report->run->total.count;
    report_add_real(parent, "client_cpu_us", us_for_each(report->run->client_cpu_ns, count));
    if (report->bench->plain_loop_ns > 0)
        report_add_real(parent, "plain_loop_us", us_for_each(report->bench->plain_loop_ns, 1));
    if (cpu->count == 0) return;
    report_add_real(parent, "server_cpu_us", us_for_each(servers_used_ns(cpu), count));
    struct json_builder processes = json_build_array(parent->arena);
    for (uint32_t i = 0; i < cpu->count; i++) {
        struct json_builder process = json_build_object(parent->arena);
        json_add_text(&process, "name", cpu->processes[i].node.name);
        report_add_real(&process, "cpu_us", us_for_each(cpu->processes[i].used_ns, count));
        json_add(&processes, NULL, &process.value);
    }
    json_add(parent, "processes", &processes.value);
}

static void add_timeline(struct json_builder *parent, const struct bench_result *run) {
    struct json_builder timeline = json_build_array(parent->arena);
    for (uint32_t i = 0; i < run->sample_count; i++) {
        struct json_builder sample = json_build_object(parent->arena);
        report_add_real(&sample, "seconds", (double)run->samples[i].elapsed_us / 1e6);
        report_add_real(&sample, "per_second", sample_rate(run, i));
        json_add(&timeline, NULL, &sample.value);
    }
    json_add(parent, "timeline", &timeline.value);
}

static void add_run(struct json_builder *parent, const struct bench_report *report) {
    const struct bench *bench = report->bench;
    const struct workload *workload = bench->workload;
    const struct bench_result *run = report->run;
    struct json_builder object = json_build_object(parent->arena);
    json_add_text(&object, "mix", bench->mix->name);
    json_add_text(&object, "api", report->api_name);
    json_add_number(&object, "threads", bench->thread_count);
    if (workload->send != NULL) {
        json_add_number(&object, "batch", bench->batch_size);
        json_add_number(&object, "in_flight", bench->in_flight);
        json_add_number(&object, "rows", run->row_count);
    }
    report_add_real(&object, "seconds", (double)run->duration_us / 1e6);
    json_add_number(&object, "operations", run->total.count);
    report_add_real(&object, "per_second", per_second(run->total.count, run->duration_us));
    if (workload->minute_rate_name != NULL)
        report_add_real(&object, workload->minute_rate_name, minute_rate(run));
    json_add_number(&object, "retries", run->retry_count);
    json_add_number(&object, "unknown_outcomes", run->in_doubt_count);
    add_cpu(&object, report);
    struct json_builder latencies = json_build_object(parent->arena);
    report_add_latency(&latencies, "all", &run->total);
    for (uint32_t kind = 0; kind < BENCH_KINDS_MAX; kind++)
        if (run->kinds[kind].count > 0)
            report_add_latency(&latencies, workload->kinds[kind], &run->kinds[kind]);
    json_add(&object, "latency_ms", &latencies.value);
    add_timeline(&object, run);
    json_add(parent, "run", &object.value);
}

static void add_checks(struct json_builder *parent, const struct bench *bench) {
    struct json_builder checks = json_build_array(parent->arena);
    for (uint32_t i = 0; i < bench->check_count; i++) {
        const char *problem = bench->checks[i].problem;
        struct json_builder check = json_build_object(parent->arena);
        json_add_text(&check, "name", bench->checks[i].name);
        json_add_bool(&check, "passed", problem == NULL);
        if (problem != NULL) json_add_text(&check, "problem", problem);
        json_add(&checks, NULL, &check.value);
    }
    json_add(parent, "checks", &checks.value);
}

void bench_report_json(const struct bench_report *report) {
    const struct bench *bench = report->bench;
    struct json_builder document = json_build_object(bench->arena);
    json_add_text(&document, "benchmark", bench->workload->name);
    json_add_text(&document, "server", bench->server_name);
    json_add(&document, "scale", &(struct json){.kind = JSON_DOUBLE, .d = bench->scale});
    if (report->load_us > 0) {
        struct json_builder load = json_build_object(bench->arena);
        json_add_number(&load, "rows", report->loaded_row_count);
        report_add_real(&load, "seconds", (double)report->load_us / 1e6);
        json_add(&document, "load", &load.value);
    }
    if (report->run != NULL) add_run(&document, report);
    if (report->mixed != NULL) mixed_report_json(report->mixed, &document);
    add_checks(&document, bench);
    const struct slice text = json_build_text(&document);
    printf("%.*s\n", (int)text.size, text.data);
}
