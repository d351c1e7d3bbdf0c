/* keys.c: asynchronous access by primary key, after the program flexAsynch of MySQL NDB
 * Cluster and RonDB. Each client keeps several batches of uniformly random keys in flight. With
 * Redis, a batch is a pipeline of GET or SET commands. */
#include "bench/workloads/key_batch.h"
#include "io/parallel.h"

enum { KEY_COUNT = 100000 };
enum operation_kind { READ, WRITE };

static const struct bench_table tables[] = {
    {"pairs", "id BIGINT PRIMARY KEY, version BIGINT NOT NULL, value VARCHAR(100)", {NULL}, NULL}};
static const struct keyed_column columns[] = {{"version", KEY_INTEGER, 0},
                                              {"value", KEY_TEXT, 100}};
static const struct keyed_table key_table = {"pairs", false, columns, ARRAY_COUNT(columns)};

static uint32_t keys_open(struct bench *bench) {
    return key_set_open(bench, &(struct key_set){.tables = &key_table,
                                                 .table_count = 1,
                                                 .key_count = bench_scaled(bench, KEY_COUNT,
                                                                           PARALLEL_THREADS_MAX)});
}

static void keys_send(struct client *client, const struct bench_operation *operation) {
    if (operation->kind == READ)
        key_batch_send_read(client, operation, 0, 1);
    else
        key_batch_send_write(client, operation, 0);
}

static const struct mix mixes[] = {
    {"read", {[READ] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
    {"write", {[WRITE] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
    {"mixed", {[READ] = 9, [WRITE] = 1}, APIS_SQL_KEYS | APIS_REDIS, API_TEXT},
};

const struct workload keys_workload = {
    .name = "keys",
    .tables = tables,
    .table_count = ARRAY_COUNT(tables),
    .kinds = {"read", "write"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 4,
    .default_batch_size = 100,
    .default_in_flight = 8,
    .open = keys_open,
    .load = key_set_load,
    .send = keys_send,
    .run = key_batch_finish,
    .check = key_set_check,
};
