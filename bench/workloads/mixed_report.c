/* mixed_report.c: the table and the plot of the workload `mixed`, and their JSON form. */
#include <math.h>
#include <stdio.h>

#include "bench/workloads/mixed.h"
#include "bench/workloads/report.h"
#include "row/json/json_build.h"

enum { BACKLOG_US_MAX = 1000000, UNSENT_PERCENT_MAX = 10 };
/* The plot's axis is logarithmic, from 0.1 ms to 10 s. */
enum { PLOT_US_MIN = 100, DECADE_WIDTH = 5, PLOT_WIDTH = 5 * DECADE_WIDTH + 1 };
#define PLOT_AXIS "0.1  1    10   100  1000"

/* A client that falls ever further behind never catches up, so its backlog lasts as long as the
 * phase. The second condition finds that in a phase that is too short for the first. */
static bool small_kept_rate(const struct small_result *small) {
    return small->backlog_us <= BACKLOG_US_MAX &&
           small->unsent_count * 100 <= small->latency.count * UNSENT_PERCENT_MAX;
}

static double quantile_us(const struct small_result *small, double quantile) {
    return (double)fine_histogram_quantile_us(&small->latency, quantile);
}

/* Returns the result of the first phase at rest, or NULL. */
static const struct small_result *small_at_rest(const struct mixed *mixed, uint32_t kind) {
    for (uint32_t i = 0; i < mixed->finished_count; i++) {
        const struct mixed_phase *phase = mixed->phases[i];
        if (phase->work->mode == LARGE_NOTHING && phase->small[kind].latency.count > 0)
            return &phase->small[kind];
    }
    return NULL;
}

static double small_ratio(const struct small_result *small, const struct small_result *rest,
                          double quantile) {
    return quantile_us(small, quantile) / fmax(quantile_us(rest, quantile), 1);
}

static double large_rate(struct large_result large) {
    return (double)large.operation_count * 1e6 / fmax((double)large.duration_us, 1);
}

/* ---- text ---- */

static long plot_column(const struct small_result *small, double quantile) {
    const double decades = log10(fmax(quantile_us(small, quantile) / PLOT_US_MIN, 1));
    return lround(fmin(decades * DECADE_WIDTH, PLOT_WIDTH - 1));
}

static void print_small(const char *name, const struct small_result *small,
                        const struct small_result *rest) {
    printf("    %-12s%6lu %8.2f %8.2f %8.2f", name, small->latency.count,
           quantile_us(small, 0.5) / 1e3, quantile_us(small, 0.99) / 1e3,
           quantile_us(small, 1) / 1e3);
    if (rest != NULL)
        printf(" %7.1f %7.1f", small_ratio(small, rest, 0.5), small_ratio(small, rest, 0.99));
    else
        printf(" %7s %7s", "-", "-");
    printf(" %8.0f  %s  ", (double)small->backlog_us / 1e3,
           small_kept_rate(small) ? "kept" : "LOST");
    for (long i = 0; i <= plot_column(small, 1); i++)
        putchar("#=-"[(i > plot_column(small, 0.5)) + (i > plot_column(small, 0.99))]);
    printf("\n");
}

static void print_large(const struct mixed_phase *phase) {
    printf("  %s: %.1f s", phase->work->name, (double)phase->beside.duration_us / 1e6);
    if (phase->beside.operation_count > 0)
        printf(", %lu done, %.2f per second", phase->beside.operation_count,
               large_rate(phase->beside));
    if (phase->alone.operation_count > 0)
        printf(", %.0f%% of the speed alone",
               100 * large_rate(phase->beside) / large_rate(phase->alone));
    printf("\n");
}

void mixed_report_text(const struct mixed *mixed) {
    printf("\n  %47s%16s %14s  %s\n", "", "relative to rest", "", "# p50  = p99  - max");
    printf("  %-14s%6s %8s %8s %8s %7s %7s %8s  rate  " PLOT_AXIS "\n", "Latency in ms", "count",
           "p50", "p99", "max", "p50", "p99", "backlog");
    for (uint32_t i = 0; i < mixed->finished_count; i++) {
        const struct mixed_phase *phase = mixed->phases[i];
        print_large(phase);
        for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++)
            if (phase->small[kind].latency.count > 0)
                print_small(small_requests[kind].name, &phase->small[kind],
                            small_at_rest(mixed, kind));
    }
    printf("\n");
}

/* ---- JSON ---- */

static void add_small(struct json_builder *parent, const char *name,
                      const struct small_result *small, const struct small_result *rest) {
    struct json_builder object = json_build_object(parent->arena);
    report_add_latency(&object, "latency_ms", &small->latency);
    if (rest != NULL) {
        report_add_real(&object, "p50_to_rest", small_ratio(small, rest, 0.5));
        report_add_real(&object, "p99_to_rest", small_ratio(small, rest, 0.99));
    }
    report_add_real(&object, "backlog_ms", (double)small->backlog_us / 1e3);
    json_add_number(&object, "unsent", small->unsent_count);
    json_add_bool(&object, "kept_rate", small_kept_rate(small));
    json_add(parent, name, &object.value);
}

static void add_phase(struct json_builder *parent, const struct mixed *mixed,
                      const struct mixed_phase *phase) {
    struct json_builder object = json_build_object(parent->arena);
    struct json_builder small = json_build_object(parent->arena);
    json_add_text(&object, "large", phase->work->name);
    report_add_real(&object, "seconds", (double)phase->beside.duration_us / 1e6);
    json_add_number(&object, "operations", phase->beside.operation_count);
    report_add_real(&object, "per_second", large_rate(phase->beside));
    if (phase->alone.operation_count > 0)
        report_add_real(&object, "speed_to_alone",
                        large_rate(phase->beside) / large_rate(phase->alone));
    for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++)
        if (phase->small[kind].latency.count > 0)
            add_small(&small, small_requests[kind].name, &phase->small[kind],
                      small_at_rest(mixed, kind));
    json_add(&object, "small", &small.value);
    json_add(parent, NULL, &object.value);
}

void mixed_report_json(const struct mixed *mixed, struct json_builder *parent) {
    struct json_builder phases = json_build_array(parent->arena);
    for (uint32_t i = 0; i < mixed->finished_count; i++)
        add_phase(&phases, mixed, mixed->phases[i]);
    json_add_number(parent, "rate", mixed->options.rate);
    json_add(parent, "phases", &phases.value);
}
