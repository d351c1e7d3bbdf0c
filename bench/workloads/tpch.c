/* tpch.c: runs the 22 analytic queries in turn, and compares their answers with SQLite's. */
#include "bench/workloads/tpch.h"

#include <math.h>

#include "base/text.h"
#include "bench/workloads/check.h"

/* MySQL rounds a quotient of integers to four decimals, and SQLite adds in floating point. */
#define ABSOLUTE_TOLERANCE 1e-4
#define RELATIVE_TOLERANCE 1e-11

/* The workload's state is the array of the right answers. It is NULL without checks. */
static uint32_t tpch_open(struct bench *bench) { return tpch_job_count(bench); }

static void tpch_load(struct client *client, uint32_t job) { tpch_generate(client, job, NULL); }

static void tpch_prepare(struct client *client) {
    struct bench *bench = client->bench;
    if (!bench->has_checks) return;
    bench->state = arena_array(bench->arena, struct reply, TPCH_QUERY_COUNT);
    tpch_reference_compute(client, bench->state);
}

static bool values_agree(struct slice found, struct slice right) {
    double found_number, right_number;
    if (found.data == NULL || right.data == NULL) return found.data == right.data;
    if (text_parse_double(found, &found_number) != STATUS_OK ||
        text_parse_double(right, &right_number) != STATUS_OK)
        return slice_equal(found, right);
    return fabs(found_number - right_number) <=
           ABSOLUTE_TOLERANCE + RELATIVE_TOLERANCE * fabs(right_number);
}

static void tpch_run(struct client *client, const struct bench_operation *operation) {
    const struct reply *answers = client->bench->state;
    const uint32_t number = operation->kind + 1;
    const struct reply found = bench_text_of(client, slice_of_text(tpch_queries[operation->kind]));
    if (answers == NULL) return;
    const struct reply *right = &answers[operation->kind];
    client_expect(client, found.row_count == right->row_count,
                  "query %u returns %u rows instead of %u", number, found.row_count,
                  right->row_count);
    for (uint32_t row = 0; row < right->row_count; row++)
        for (uint32_t i = 0; i < right->column_count; i++)
            client_expect(client,
                          values_agree(reply_bytes(&found, row, i), reply_bytes(right, row, i)),
                          "query %u has '%s' instead of '%s' in row %u, column %u", number,
                          reply_text(&found, row, i), reply_text(right, row, i), row + 1, i + 1);
}

static void tpch_check(struct client *client) {
    for (uint32_t kind = 0; kind < TPCH_QUERY_COUNT; kind++) {
        arena_reset(&client->arena);
        do tpch_run(client, &(struct bench_operation){.kind = kind});
        while (client_recover(client));
    }
    check_conclude(client, "all 22 queries give the same answers as SQLite");
}

static const struct mix mixes[] = {{"all", {0}, 1 << API_TEXT, API_TEXT}};

const struct workload tpch_workload = {
    .name = "tpch",
    .tables = tpch_tables,
    .table_count = TPCH_TABLE_COUNT,
    .kinds = {"q1",  "q2",  "q3",  "q4",  "q5",  "q6",  "q7",  "q8",  "q9",  "q10", "q11",
              "q12", "q13", "q14", "q15", "q16", "q17", "q18", "q19", "q20", "q21", "q22"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 0.05,
    .default_thread_count = 1,
    .open = tpch_open,
    .load = tpch_load,
    .prepare = tpch_prepare,
    .run = tpch_run,
    .check = tpch_check,
};
