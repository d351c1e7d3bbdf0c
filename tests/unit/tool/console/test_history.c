/* Tests how the console turns the daemons' counters into the rates of its charts. */
#include <criterion/criterion.h>

#include "tool/console/history.h"

#define SECOND_US UINT64_C(1000000)

static struct chart_history history;
static struct status_report report;

/* These replace the functions of the survey. A daemon's reply is only its sample. */
static struct metrics_sample samples[2];
struct metrics_sample metrics_sample_of(const struct node_state *node) {
    return samples[node - report.nodes];
}

static void begin(void) {
    static const struct json reply = {.kind = JSON_OBJECT};
    heap_open(&report.heap);
    arena_open(&report.arena, &report.heap.source, 0);
    report.count = 2;
    for (uint16_t i = 0; i < 2; i++)
        report.nodes[i] = (struct node_state){
            .node = {.node = (uint16_t)(NODE_SQL_FIRST + i), .role = ROLE_SQL}, .reply = &reply};
}

static void end(void) {
    arena_close(&report.arena);
    heap_close(&report.heap);
}

TestSuite(history, .init = begin, .fini = end);

static void run(size_t daemon, uint64_t count, uint64_t duration_us) {
    samples[daemon].statement_count += count;
    for (uint64_t i = 0; i < count; i++)
        histogram_add(&samples[daemon].statement_times, duration_us);
}

/* Adds a point, and returns the whole series. */
static const struct json *series_at(uint64_t second, const char *name) {
    history_add(&history, &report, second * SECOND_US);
    const struct json_builder json =
        history_describe(&history, second * SECOND_US, second * SECOND_US, &report.arena);
    return json_get(&json.value, name);
}

static double last_of(const struct json *series) { return series->items[series->count - 1].d; }

Test(history, rates_and_quantiles_are_those_of_the_last_interval) {
    run(0, 5000, 900000);
    cr_assert_eq(series_at(10, "statements")->items[0].kind, JSON_NULL);
    run(0, 950, 100);
    run(1, 50, 10000);
    cr_assert_float_eq(last_of(series_at(20, "statements")), 100, 0.01);
    cr_assert_float_eq(last_of(series_at(20, "p50_us")), 100, 20);
    cr_assert_float_eq(last_of(series_at(20, "p99_us")), 10000, 2000);
}

Test(history, a_restart_or_a_missed_survey_causes_no_jump) {
    const struct json *reply = report.nodes[1].reply;
    run(0, 5000, 100);
    run(1, 5000, 100);
    (void)series_at(10, "statements");
    samples[0] = (struct metrics_sample){.started_wall_us = 15 * SECOND_US};
    run(0, 30, 100);
    report.nodes[1].reply = NULL;
    cr_assert_float_eq(last_of(series_at(20, "statements")), 3, 0.01);
    report.nodes[1].reply = reply;
    run(1, 200, 100);
    cr_assert_float_eq(last_of(series_at(30, "statements")), 10, 0.01);
}

Test(history, the_hits_and_misses_are_those_of_the_last_interval) {
    report.nodes[0].node.role = ROLE_STORAGE;
    samples[0] = (struct metrics_sample){.memory_limit_bytes = 1, .miss_count = 5000};
    cr_assert_eq(series_at(10, "cache_misses")->items[0].kind, JSON_NULL);
    samples[0].hit_count += 90;
    samples[0].miss_count += 10;
    cr_assert_float_eq(last_of(series_at(20, "cache_hits")), 9, 0.01);
    cr_assert_float_eq(last_of(series_at(20, "cache_misses")), 1, 0.01);
}

Test(history, the_delays_include_storage_daemons_and_keep_the_classes_apart) {
    report.nodes[0].node.role = ROLE_STORAGE;
    histogram_add(&samples[0].short_delays, 900000);
    (void)series_at(10, "statements");
    histogram_add(&samples[0].short_delays, 100);
    histogram_add(&samples[1].long_delays, 10000);
    cr_assert_float_eq(last_of(series_at(20, "short_delay_p99_us")), 100, 20);
    cr_assert_float_eq(last_of(series_at(20, "long_delay_p50_us")), 10000, 2000);
    cr_assert_eq(series_at(30, "long_delay_p50_us")->items[2].kind, JSON_NULL);
}

Test(history, the_ring_holds_an_hour_however_often_it_is_fed) {
    for (uint64_t second = 1; second < 20000; second++)
        history_add(&history, &report, second * SECOND_US);
    const struct json *times = series_at(20000, "time_ms");
    cr_assert_eq(times->count, 721);
    cr_assert_eq(json_as_number(&times->items[0]), (20000 - 3600) * 1000);
}
