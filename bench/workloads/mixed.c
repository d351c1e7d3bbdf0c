/* mixed.c: the plan, the clients and the data of the workload `mixed`.
 *
 * The small requests use small copies of the tables of sysbench and features. The large work uses
 * the table `large`, which has sysbench's columns, and two tables that are empty between phases.
 *
 *   (WORKLOADS-MIXED-1) No small request needs a row that large work changes, so it never waits
 *       for a row lock of that work. Large work changes only the lower half of `large`.
 *   (WORKLOADS-MIXED-2) Only the column `k` of `large` ever changes, so any number of runs can
 *       use the same data, and know the right answers.
 */
#include "bench/workloads/mixed.h"

#include "bench/workloads/check.h"
#include "bench/workloads/data_set.h"
#include "bench/workloads/loader.h"
#include "bench/workloads/statement.h"
#include "io/log.h"

enum { ROW_COUNT = 1000000, ROW_COUNT_MIN = 1000, JOB_ROWS = 5000, RATE_DEFAULT = 100 };
enum { C_BYTES = 119, PAD_BYTES = 59, RANK_DIGITS = 11 };
#define SMALL_SCALE_MAX 0.1
#define REDIS_SCALE     0.01

/* The offsets keep the requests of different clients apart while the server is at rest. */
const struct small_request small_requests[SMALL_KIND_COUNT] = {
    [SMALL_READ] = {"read", &sysbench_workload, "point_select", API_PREPARED, 0, 1, 0},
    [SMALL_WRITE] = {"write", &sysbench_workload, "update_non_index", API_PREPARED, 0, 1, 0.3},
    [SMALL_TRANSACTION] = {"transaction", &sysbench_workload, "read_write", API_PREPARED, 0, 10,
                           0.5},
    [SMALL_BATCH] = {"batch", &features_workload, "lookup", API_TEXT, 100, 10, 5.5},
    [SMALL_GET] = {"get", &keys_workload, "read", API_REDIS, 1, 1, 0.1},
    [SMALL_COLD_READ] = {"cold_read", &mixed_workload, "cold_read", API_PREPARED, 0, 1, 0.2},
};

/* These clients load and check the tables of their workloads. */
static const enum small_kind table_owners[] = {SMALL_TRANSACTION, SMALL_BATCH};

static const struct bench_table tables[] = {
    {"large",
     "id INT PRIMARY KEY, k INT NOT NULL, c CHAR(120) NOT NULL, pad CHAR(60) NOT NULL",
     {NULL},
     NULL},
    {"sink", "id CHAR(36) PRIMARY KEY, c CHAR(120)", {NULL}, NULL},
    {"blobs", "id BIGINT PRIMARY KEY, value LONGBLOB", {NULL}, NULL},
};

/* ---- the plan ---- */

static bool refuse_name(const char *option, const char *name, const struct buffer *names) {
    log_error("--%s has no kind '%s'. It has: %.*s.", option, name, (int)names->size, names->data);
    return false;
}

static bool plan_add_small(struct arena *arena, struct mixed *mixed, const char *name) {
    struct buffer names = buffer_of(arena);
    for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++) {
        buffer_printf(&names, "%s%s", kind == 0 ? "" : ", ", small_requests[kind].name);
        if (strcmp(name, small_requests[kind].name) != 0) continue;
        mixed->sends[kind] = true;
        return true;
    }
    return refuse_name("small", name, &names);
}

static bool plan_add_phase(struct arena *arena, struct mixed *mixed, const char *name) {
    if (mixed->phase_count == MIXED_PHASES_MAX) {
        log_error("--large takes at most %d names.", MIXED_PHASES_MAX);
        return false;
    }
    struct buffer names = buffer_of(arena);
    for (uint32_t i = 0; i < large_work_count; i++) {
        buffer_printf(&names, "%s%s", i == 0 ? "" : ", ", large_works[i].name);
        if (strcmp(name, large_works[i].name) != 0) continue;
        struct mixed_phase *phase = arena_new(arena, struct mixed_phase);
        phase->work = &large_works[i];
        mixed->phases[mixed->phase_count++] = phase;
        return true;
    }
    return refuse_name("large", name, &names);
}

static bool plan_add_list(struct arena *arena, struct mixed *mixed, const char *list,
                          bool (*add)(struct arena *, struct mixed *, const char *)) {
    for (char *rest = arena_text(arena, slice_of_text(list)); rest != NULL;)
        if (!add(arena, mixed, strsep(&rest, ","))) return false;
    return true;
}

static const char *plan_small_list(const struct mixed_options *options) {
    if (options->small != NULL) return options->small;
    return options->redis != NULL ? "read,write,transaction,batch,get"
                                  : "read,write,transaction,batch";
}

static const char *plan_large_list(struct arena *arena, const struct mixed_options *options) {
    if (options->large != NULL) return options->large;
    if (options->command != NULL) return "rest,command";
    struct buffer names = buffer_of(arena);
    for (uint32_t i = 0; i < large_work_count; i++) {
        const enum large_mode mode = large_works[i].mode;
        if (mode != LARGE_ONCE && (mode != LARGE_REDIS || options->redis != NULL))
            buffer_printf(&names, "%s%s", i == 0 ? "" : ",", large_works[i].name);
    }
    return arena_text(arena, buffer_slice(&names));
}

static bool plan_has_mode(const struct mixed *mixed, enum large_mode mode) {
    for (uint32_t i = 0; i < mixed->phase_count; i++)
        if (mixed->phases[i]->work->mode == mode) return true;
    return false;
}

struct mixed *mixed_plan(struct arena *arena, const struct mixed_options *options) {
    struct mixed *mixed = arena_new(arena, struct mixed);
    mixed->options = *options;
    if (options->rate == 0) mixed->options.rate = RATE_DEFAULT;
    if (!plan_add_list(arena, mixed, plan_small_list(options), plan_add_small) ||
        !plan_add_list(arena, mixed, plan_large_list(arena, options), plan_add_phase))
        return NULL;
    if (options->redis == NULL && (mixed->sends[SMALL_GET] || plan_has_mode(mixed, LARGE_REDIS))) {
        log_error("the kinds get and lua need the server's Redis port. Give it with --redis.");
        return NULL;
    }
    if (plan_has_mode(mixed, LARGE_ONCE) != (options->command != NULL)) {
        log_error("give both --command and the kind command in --large, or neither.");
        return NULL;
    }
    return mixed;
}

/* ---- the clients ---- */

static struct client *small_client_open(const struct bench *parent, enum small_kind kind) {
    const struct mixed *mixed = parent->state;
    const struct small_request *request = &small_requests[kind];
    if (request->api == API_REDIS && mixed->options.redis == NULL) return NULL;
    struct bench *bench = arena_new(parent->arena, struct bench);
    *bench = *parent;
    bench->workload = request->workload;
    bench->mix = &request->workload->mixes[0];
    bench->api = request->api;
    bench->scale = MIN(parent->scale, SMALL_SCALE_MAX);
    bench->thread_count = 1;
    bench->batch_size = request->batch_size;
    if (request->api == API_REDIS) {
        bench->servers = mixed->redis_servers;
        bench->redis_database = mixed->redis_database;
        bench->scale = REDIS_SCALE;
    }
    bench_clients_open(bench);
    if (request->workload != &mixed_workload) bench->load_job_count = bench->workload->open(bench);
    return &bench->clients[0];
}

/* Returns a copy of the workload that also has the tables of the small requests. */
static const struct workload *workload_with_all_tables(struct arena *arena) {
    struct workload *all = arena_new(arena, struct workload);
    *all = mixed_workload;
    for (size_t i = 0; i < ARRAY_COUNT(table_owners); i++) {
        const struct workload *part = small_requests[table_owners[i]].workload;
        struct bench_table *both =
            arena_array(arena, struct bench_table, all->table_count + part->table_count);
        memcpy(both, all->tables, all->table_count * sizeof *both);
        memcpy(both + all->table_count, part->tables, part->table_count * sizeof *both);
        all->tables = both;
        all->table_count += part->table_count;
    }
    return all;
}

static uint32_t mixed_open(struct bench *bench) {
    struct mixed *mixed = bench->state;
    mixed->row_count = bench_scaled(bench, ROW_COUNT, ROW_COUNT_MIN);
    for (enum small_kind kind = 0; kind < SMALL_KIND_COUNT; kind++)
        mixed->small_clients[kind] = small_client_open(bench, kind);
    mixed->script_client = small_client_open(bench, SMALL_GET);
    if (mixed->script_client != NULL) { /* A wrong address should fail before the load. */
        redis_data_store.identify(mixed->script_client);
        client_take_failure(&bench->clients[0], mixed->script_client);
    }
    bench->workload = workload_with_all_tables(bench->arena);
    check_add_ledger(bench, "the sum of k has grown by the acknowledged large updates",
                     "SELECT SUM(k) FROM large");
    return (uint32_t)ARRAY_COUNT(table_owners) + (mixed->row_count + JOB_ROWS - 1) / JOB_ROWS;
}

static void mixed_close(struct bench *bench) {
    const struct mixed *mixed = bench->state;
    for (uint32_t kind = 0; kind < SMALL_KIND_COUNT; kind++)
        if (mixed->small_clients[kind] != NULL)
            bench_clients_close(mixed->small_clients[kind]->bench);
    if (mixed->script_client != NULL) bench_clients_close(mixed->script_client->bench);
}

/* ---- the data ---- */

/* The factor is a prime above any row count, so this is a permutation. */
uint32_t mixed_rank(const struct mixed *mixed, uint64_t id) {
    return (uint32_t)(id * UINT64_C(2654435761) % mixed->row_count);
}

/* The alphabet lacks a digit of the needle, so that no row has the needle by chance. */
static const char *large_c(struct client *client, uint32_t id) {
    random_open(&client->random, id);
    char *c = client_string(client, "01234-6789", C_BYTES);
    if (id % MIXED_NEEDLE_STEP == 0) memcpy(c + C_BYTES / 2, MIXED_NEEDLE, sizeof MIXED_NEEDLE - 1);
    return c;
}

static void large_load(struct client *client, uint32_t before) {
    const struct mixed *mixed = client->bench->state;
    /* Without this factor, all values of `pad` would begin with the same zeros. */
    const uint64_t spread = UINT64_C(100000000000) / mixed->row_count;
    struct loader loader = loader_open(client, "large");
    for (uint32_t id = before + 1; id <= MIN(before + JOB_ROWS, mixed->row_count); id++) {
        const uint32_t rank = mixed_rank(mixed, id);
        const char *c = large_c(client, id);
        loader_add(&loader, "%u,%u,'%s','%0*lu%s'", id, rank, c, RANK_DIGITS, rank * spread,
                   client_string(client, "0123456789", PAD_BYTES - RANK_DIGITS));
    }
    loader_flush(&loader);
}

static void mixed_load(struct client *client, uint32_t job) {
    const struct mixed *mixed = client->bench->state;
    if (job >= ARRAY_COUNT(table_owners)) {
        large_load(client, (job - (uint32_t)ARRAY_COUNT(table_owners)) * JOB_ROWS);
        return;
    }
    struct client *owner = mixed->small_clients[table_owners[job]];
    client->row_count +=
        run_jobs(owner->bench, owner->bench->load_job_count, owner->bench->workload->load);
    client_take_failure(client, owner);
}

static void mixed_cold_read(struct client *client, const struct bench_operation *operation) {
    const struct mixed *mixed = client->bench->state;
    (void)operation;
    /* WORKLOADS-MIXED-1 */
    const int id = client_uniform(client, (int)mixed->row_count / 2 + 1, (int)mixed->row_count);
    const struct reply row = bench_query_row(client, "SELECT c FROM large WHERE id = %d", id);
    client_expect(client, strcmp(reply_text(&row, 0, 0), large_c(client, (uint32_t)id)) == 0,
                  "row %d of large has a wrong c", id);
}

static void mixed_check(struct client *client) {
    struct bench *bench = client->bench;
    const struct mixed *mixed = bench->state;
    check_no_rows(client, "the large table has all its rows",
                  "SELECT COUNT(*), MIN(id), MAX(id) FROM large "
                  "HAVING COUNT(*) <> %u OR MIN(id) <> 1 OR MAX(id) <> %u",
                  mixed->row_count, mixed->row_count);
    for (size_t i = 0; i < ARRAY_COUNT(table_owners); i++) {
        struct client *owner = mixed->small_clients[table_owners[i]];
        const struct bench *part = owner->bench;
        part->workload->check(owner);
        client_take_failure(client, owner);
        CHECK(bench->check_count + part->check_count <= BENCH_CHECKS_MAX);
        for (uint32_t k = 0; k < part->check_count; k++)
            bench->checks[bench->check_count++] = part->checks[k];
    }
}

static const struct mix mixes[] = {{"all", {0}, 1 << API_TEXT, API_TEXT}};

const struct workload mixed_workload = {
    .name = "mixed",
    .tables = tables,
    .table_count = ARRAY_COUNT(tables),
    .kinds = {"cold_read"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 2,
    .open = mixed_open,
    .close = mixed_close,
    .load = mixed_load,
    .run = mixed_cold_read,
    .check = mixed_check,
};
