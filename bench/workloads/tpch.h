/* bench/workloads/tpch.h: the parts of the analytic workload, which is modelled on TPC-H. */
#ifndef BENCH_WORKLOADS_TPCH_H
#define BENCH_WORKLOADS_TPCH_H

#include "bench/workloads/loader.h"
#include "bench/workloads/statement.h"

enum { TPCH_TABLE_COUNT = 8, TPCH_QUERY_COUNT = 22 };

/* ---- tpch_data.c ---- */

extern const struct bench_table tpch_tables[TPCH_TABLE_COUNT];
uint32_t tpch_job_count(const struct bench *bench);
/* Generates one part of the rows, and passes its INSERT statements to `insert`, or to the server if
 * that is NULL. The rows depend only on the scale and on the job's number. */
void tpch_generate(struct client *client, uint32_t job,
                   void (*insert)(struct client *client, struct slice statement));

/* ---- tpch_queries.c ---- */

extern const char *const tpch_queries[TPCH_QUERY_COUNT];

/* ---- tpch_reference.c ---- */

/* Computes the right answers, in the benchmark's arena. */
void tpch_reference_compute(struct client *client, struct reply answers_out[TPCH_QUERY_COUNT]);

#endif
