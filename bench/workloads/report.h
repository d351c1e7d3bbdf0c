/* bench/workloads/report.h: prints the outcome of a benchmark, as text or as JSON. */
#ifndef BENCH_WORKLOADS_REPORT_H
#define BENCH_WORKLOADS_REPORT_H

#include "bench/workloads/mixed.h"

struct bench_report {
    const struct bench *bench;
    const char *api_name;
    uint64_t loaded_row_count, load_us; /* These are 0 if nothing was loaded. */
    const struct bench_result *run;     /* NULL if nothing was run. */
    const struct mixed *mixed;          /* The workload `mixed` has this in place of `run`. */
    const struct server_cpu *cpu;
};

/* The text comes in parts, so that each can be printed when its stage has ended. */
void bench_report_title(const struct bench_report *report);
void bench_report_load(const struct bench_report *report);
void bench_report_run(const struct bench_report *report);
void bench_report_checks(const struct bench_report *report);
/* Prints everything as one line. */
void bench_report_json(const struct bench_report *report);
void report_add_real(struct json_builder *builder, const char *key, double number);
/* Adds an object with the count, and with the percentiles in milliseconds. */
void report_add_latency(struct json_builder *parent, const char *key,
                        const struct fine_histogram *latency);

uint32_t bench_failed_check_count(const struct bench *bench);

#endif
