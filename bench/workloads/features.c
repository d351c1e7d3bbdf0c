/* features.c: the serving and ingestion of machine-learning features.
 *
 * Five feature groups have ten features for each entity. A lookup reads a batch of entities from
 * all five, and an ingestion upserts a batch into one. A SQL server has the groups twice, with a
 * simple and with a composite key. It also has each entity's history of events, of which an
 * operation reads the last five, or aggregates over a window. The history never changes, and its
 * values follow from their keys.
 */
#include <math.h>

#include "base/hash.h"
#include "bench/workloads/check.h"
#include "bench/workloads/key_batch.h"
#include "bench/workloads/loader.h"
#include "bench/workloads/statement.h"
#include "io/parallel.h"

enum { ENTITY_COUNT = 10000, GROUP_COUNT = 5, JOB_ENTITIES = 500 };
enum { EVENT_COUNT = 20, LATEST_COUNT = 5, WINDOW_EVENTS = 10 };
enum { FIRST_EVENT_S = 1700000000, EVENT_INTERVAL_S = 3600 };
enum operation_kind { LOOKUP, COMPOSITE_LOOKUP, INGEST, LATEST, WINDOW };

#define FEATURES                                                                                   \
    "version BIGINT NOT NULL, f1 DOUBLE, f2 DOUBLE, f3 DOUBLE, f4 DOUBLE, f5 BIGINT, f6 BIGINT, "  \
    "f7 INT, f8 INT, f9 VARCHAR(16), f10 VARCHAR(16)"
#define SIMPLE    "id BIGINT PRIMARY KEY, " FEATURES
#define COMPOSITE "tenant INT, id BIGINT, " FEATURES ", PRIMARY KEY (tenant, id)"

static const struct bench_table tables[2 * GROUP_COUNT + 1] = {
    {"group1", SIMPLE, {NULL}, NULL},
    {"group2", SIMPLE, {NULL}, NULL},
    {"group3", SIMPLE, {NULL}, NULL},
    {"group4", SIMPLE, {NULL}, NULL},
    {"group5", SIMPLE, {NULL}, NULL},
    {"tenant_group1", COMPOSITE, {NULL}, NULL},
    {"tenant_group2", COMPOSITE, {NULL}, NULL},
    {"tenant_group3", COMPOSITE, {NULL}, NULL},
    {"tenant_group4", COMPOSITE, {NULL}, NULL},
    {"tenant_group5", COMPOSITE, {NULL}, NULL},
    {"history",
     "id BIGINT, time BIGINT, amount INT, score DOUBLE, PRIMARY KEY (id, time)",
     {NULL},
     "PARTITION BY KEY (id)"},
};

static const struct keyed_column columns[] = {
    {"version", KEY_INTEGER, 0}, {"f1", KEY_REAL, 0},    {"f2", KEY_REAL, 0},
    {"f3", KEY_REAL, 0},         {"f4", KEY_REAL, 0},    {"f5", KEY_INTEGER, 0},
    {"f6", KEY_INTEGER, 0},      {"f7", KEY_INTEGER, 0}, {"f8", KEY_INTEGER, 0},
    {"f9", KEY_TEXT, 8},         {"f10", KEY_TEXT, 16},
};

/* ---- the history ---- */

struct history_event {
    int64_t time_s, amount;
    double score; /* It is a multiple of 1/8, so sums are exact in any order. */
};

static struct history_event event_of(uint32_t entity, uint32_t number) {
    const uint64_t bits = hash_pair(entity, number);
    return (struct history_event){.time_s = FIRST_EVENT_S + (int64_t)number * EVENT_INTERVAL_S,
                                  .amount = (int64_t)(bits % 10000),
                                  .score = (double)(bits >> 54) / 8};
}

static uint32_t history_job_count(const struct bench *bench) {
    const struct key_set *set = bench->state;
    return bench_uses_redis(bench) ? 0 : (set->key_count + JOB_ENTITIES - 1) / JOB_ENTITIES;
}

static void history_load(struct client *client, uint32_t job) {
    const struct key_set *set = client->bench->state;
    const uint32_t end = MIN((job + 1) * JOB_ENTITIES, set->key_count);
    struct loader loader = loader_open(client, "history");
    for (uint32_t entity = job * JOB_ENTITIES; entity < end; entity++)
        for (uint32_t number = 0; number < EVENT_COUNT; number++) {
            const struct history_event event = event_of(entity, number);
            loader_add(&loader, "%u,%ld,%ld,%.3f", entity, event.time_s, event.amount, event.score);
        }
    loader_flush(&loader);
}

struct history_query {
    uint32_t entity, first_event;
};

static struct history_query history_draw(struct client *client) {
    const struct key_set *set = client->bench->state;
    struct history_query query;
    query.entity = (uint32_t)random_below(&client->random, set->key_count);
    query.first_event = (uint32_t)client_uniform(client, 0, EVENT_COUNT - WINDOW_EVENTS);
    return query;
}

static void history_send(struct client *client, enum operation_kind kind) {
    const struct history_query query = history_draw(client);
    struct buffer text = buffer_of(&client->arena);
    if (kind == LATEST)
        buffer_printf(&text,
                      "SELECT time, amount, score FROM history WHERE id = %u "
                      "ORDER BY time DESC LIMIT %d",
                      query.entity, LATEST_COUNT);
    else
        buffer_printf(&text,
                      "SELECT COUNT(*), SUM(amount), MAX(amount), AVG(score) FROM history "
                      "WHERE id = %u AND time BETWEEN %ld AND %ld",
                      query.entity, event_of(query.entity, query.first_event).time_s,
                      event_of(query.entity, query.first_event + WINDOW_EVENTS - 1).time_s);
    bench_send(client, buffer_slice(&text));
}

static bool latest_are_right(const struct reply *rows, uint32_t entity) {
    bool are_right = rows->row_count == LATEST_COUNT;
    for (uint32_t i = 0; i < LATEST_COUNT; i++) {
        const struct history_event event = event_of(entity, EVENT_COUNT - 1 - i);
        are_right &= reply_number(rows, i, 0) == event.time_s &&
                     reply_number(rows, i, 1) == event.amount &&
                     reply_real(rows, i, 2) == event.score;
    }
    return are_right;
}

static bool window_is_right(const struct reply *row, struct history_query query) {
    int64_t sum = 0, greatest = 0;
    double score_sum = 0;
    for (uint32_t i = 0; i < WINDOW_EVENTS; i++) {
        const struct history_event event = event_of(query.entity, query.first_event + i);
        sum += event.amount;
        greatest = MAX(greatest, event.amount);
        score_sum += event.score;
    }
    return reply_number(row, 0, 0) == WINDOW_EVENTS && reply_number(row, 0, 1) == sum &&
           reply_number(row, 0, 2) == greatest &&
           fabs(reply_real(row, 0, 3) - score_sum / WINDOW_EVENTS) < 1e-9;
}

static void history_finish(struct client *client, enum operation_kind kind) {
    const struct history_query query = history_draw(client);
    const struct reply reply = bench_receive(client);
    client_expect(client,
                  kind == LATEST ? latest_are_right(&reply, query.entity)
                                 : window_is_right(&reply, query),
                  "the history of entity %u is wrong", query.entity);
}

static void history_check(struct client *client) {
    const struct key_set *set = client->bench->state;
    int64_t sum = 0;
    double score_sum = 0;
    for (uint32_t entity = 0; entity < set->key_count; entity++)
        for (uint32_t number = 0; number < EVENT_COUNT; number++) {
            sum += event_of(entity, number).amount;
            score_sum += event_of(entity, number).score;
        }
    check_no_rows(client, "the history has the right count and sums",
                  "SELECT COUNT(*), SUM(amount), SUM(score) FROM history "
                  "HAVING COUNT(*) <> %ld OR SUM(amount) <> %ld OR SUM(score) <> %.3f",
                  (int64_t)set->key_count * EVENT_COUNT, sum, score_sum);
}

/* ---- the workload ---- */

static uint32_t features_open(struct bench *bench) {
    const uint32_t count = bench_uses_redis(bench) ? GROUP_COUNT : 2 * GROUP_COUNT;
    struct keyed_table *groups = arena_array(bench->arena, struct keyed_table, count);
    for (uint32_t i = 0; i < count; i++)
        groups[i] =
            (struct keyed_table){tables[i].name, i >= GROUP_COUNT, columns, ARRAY_COUNT(columns)};
    const struct key_set set = {.tables = groups,
                                .table_count = count,
                                .key_count =
                                    bench_scaled(bench, ENTITY_COUNT, PARALLEL_THREADS_MAX),
                                .uses_multi_key_commands = true};
    const uint32_t group_job_count = key_set_open(bench, &set);
    return history_job_count(bench) + group_job_count;
}

static void features_load(struct client *client, uint32_t job) {
    const uint32_t history_count = history_job_count(client->bench);
    if (job < history_count)
        history_load(client, job);
    else
        key_set_load(client, job - history_count);
}

static void features_send(struct client *client, const struct bench_operation *operation) {
    const enum operation_kind kind = (enum operation_kind)operation->kind;
    switch (kind) {
    case LOOKUP: key_batch_send_read(client, operation, 0, GROUP_COUNT); return;
    case COMPOSITE_LOOKUP: key_batch_send_read(client, operation, GROUP_COUNT, GROUP_COUNT); return;
    case INGEST:
        key_batch_send_write(client, operation,
                             (uint32_t)client_uniform(client, 0, GROUP_COUNT - 1));
        return;
    case LATEST:
    case WINDOW: history_send(client, kind); return;
    }
    UNREACHABLE();
}

static void features_finish(struct client *client, const struct bench_operation *operation) {
    if (operation->kind == LATEST || operation->kind == WINDOW)
        history_finish(client, (enum operation_kind)operation->kind);
    else
        key_batch_finish(client, operation);
}

static void features_check(struct client *client) {
    key_set_check(client);
    if (!bench_uses_redis(client->bench)) history_check(client);
}

static const struct mix mixes[] = {
    {"lookup", {[LOOKUP] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
    {"composite", {[COMPOSITE_LOOKUP] = 1}, APIS_SQL_KEYS, API_TEXT},
    {"ingest", {[INGEST] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
    {"mixed", {[LOOKUP] = 9, [INGEST] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
    {"latest", {[LATEST] = 1}, 1 << API_TEXT, API_TEXT},
    {"window", {[WINDOW] = 1}, 1 << API_TEXT, API_TEXT},
};

const struct workload features_workload = {
    .name = "features",
    .tables = tables,
    .table_count = ARRAY_COUNT(tables),
    .kinds = {"lookup", "composite", "ingest", "latest", "window"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 4,
    .default_batch_size = 100,
    .default_in_flight = 1,
    .open = features_open,
    .load = features_load,
    .send = features_send,
    .run = features_finish,
    .check = features_check,
};
