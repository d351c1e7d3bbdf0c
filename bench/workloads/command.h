/* bench/workloads/command.h: the plan that the options of `tessera bench` describe. */
#ifndef BENCH_WORKLOADS_COMMAND_H
#define BENCH_WORKLOADS_COMMAND_H

#include "bench/workloads/mixed.h"

struct bench_plan {
    bool loads, runs, checks, keeps_data, prints_json;
    bool has_scale; /* bench->scale comes from an option. */
    uint64_t warmup_us;
    struct run_limits limits;
    struct mixed *mixed; /* NULL for all other workloads. */
    const char *api_name;
    struct server_cpu cpu;
};

/* Carries the plan out and prints its report. Returns whether everything has succeeded. */
bool bench_stages_run(struct bench *bench, struct bench_plan *plan);

#endif
