/* Tests how the console turns the daemons' counters into the rates of its charts. */
#include <criterion/criterion.h>

#include "tool/console/rates.h"

#define SECOND_US UINT64_C(1000000)

static struct rates rates;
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
        report.nodes[i] =
            (struct node_state){.node = {.node = (uint16_t)(NODE_SQL_FIRST + i), .role = ROLE_SQL},
                                .host = "a",
                                .reply = &reply};
}

static void end(void) {
    arena_close(&report.arena);
    heap_close(&report.heap);
}

TestSuite(rates, .init = begin, .fini = end);

static void run(size_t daemon, uint64_t count, uint64_t duration_us) {
    samples[daemon].statement_count += count;
    for (uint64_t i = 0; i < count; i++)
        histogram_add(&samples[daemon].statement_times, duration_us);
}

/* Returns the hosts' points of a survey. */
static struct json points_at(uint64_t second) {
    struct json_builder points = json_build_array(&report.arena);
    rates_add(&rates, &report, second * SECOND_US, second * SECOND_US, &points);
    return points.value;
}

static double figure_of(const struct json *point, const char *name) {
    const struct json *value = json_get(point, name);
    return value->kind == JSON_DOUBLE ? value->d : (double)json_as_number(value);
}

Test(rates, rates_and_quantiles_are_those_of_the_last_interval) {
    run(0, 5000, 900000);
    cr_assert_null(json_get(points_at(10).items, "statements"));
    run(0, 950, 100);
    run(1, 50, 10000);
    const struct json *point = points_at(20).items;
    cr_assert_float_eq(figure_of(point, "statements"), 100, 0.01);
    cr_assert_float_eq(figure_of(point, "p50_us"), 100, 20);
    cr_assert_float_eq(figure_of(point, "p99_us"), 10000, 2000);
}

Test(rates, each_host_has_its_own_point_and_a_silent_one_has_no_figures) {
    report.nodes[1].host = "b";
    (void)points_at(10);
    run(0, 30, 100);
    run(1, 50, 100);
    const struct json points = points_at(20);
    cr_assert_eq(points.count, 2);
    cr_assert_float_eq(figure_of(&points.items[0], "statements"), 3, 0.01);
    cr_assert_float_eq(figure_of(&points.items[1], "statements"), 5, 0.01);
    report.nodes[1].reply = NULL;
    const struct json *silent = &points_at(30).items[1];
    cr_assert(json_is_text(json_get(silent, "host"), "b"));
    cr_assert_null(json_get(silent, "statements"));
}

Test(rates, a_restart_or_a_missed_survey_causes_no_jump) {
    const struct json *reply = report.nodes[1].reply;
    run(0, 5000, 100);
    run(1, 5000, 100);
    (void)points_at(10);
    samples[0] = (struct metrics_sample){.started_wall_us = 15 * SECOND_US};
    run(0, 30, 100);
    report.nodes[1].reply = NULL;
    const struct json *point = points_at(20).items;
    cr_assert_float_eq(figure_of(point, "statements"), 3, 0.01);
    report.nodes[1].reply = reply;
    run(1, 200, 100);
    point = points_at(30).items;
    cr_assert_float_eq(figure_of(point, "statements"), 10, 0.01);
}

Test(rates, the_hits_and_misses_are_those_of_the_last_interval) {
    report.nodes[0].node.role = ROLE_STORAGE;
    samples[0] = (struct metrics_sample){.memory_limit_bytes = 1, .miss_count = 5000};
    cr_assert_null(json_get(points_at(10).items, "cache_misses"));
    samples[0].hit_count += 90;
    samples[0].miss_count += 10;
    const struct json *point = points_at(20).items;
    cr_assert_float_eq(figure_of(point, "cache_hits"), 9, 0.01);
    cr_assert_float_eq(figure_of(point, "cache_misses"), 1, 0.01);
}

Test(rates, the_delays_include_storage_daemons_and_keep_the_classes_apart) {
    report.nodes[0].node.role = ROLE_STORAGE;
    histogram_add(&samples[0].short_delays, 900000);
    (void)points_at(10);
    histogram_add(&samples[0].short_delays, 100);
    histogram_add(&samples[1].long_delays, 10000);
    const struct json *point = points_at(20).items;
    cr_assert_float_eq(figure_of(point, "short_delay_p99_us"), 100, 20);
    cr_assert_float_eq(figure_of(point, "long_delay_p99_us"), 10000, 2000);
    cr_assert_null(json_get(points_at(30).items, "long_delay_p99_us"));
}

Test(rates, frequent_surveys_add_no_more_points) {
    uint32_t count = 0;
    for (uint64_t second = 1; second <= 1010; second++) count += points_at(second).count;
    cr_assert_eq(count, 10 + 1000 / 5);
}
