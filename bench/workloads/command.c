/* command.c: the main program of tessera-bench, which `tessera bench` starts. */
#include "bench/workloads/command.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "io/log.h"
#include "io/parallel.h"
#include "tool/link/server_url.h"
#include "tool/tool.h"

static const char usage[] =
    "tessera bench NAME [URL] [options]\n\n"
    "Loads a benchmark's data, runs it, checks the results, and removes the data again.\n"
    "The program tessera-bench does the work, and takes the same arguments.\n"
    "Without a URL it uses this host's cluster. The URL of any other server is\n"
    "mysql://USER[:PASSWORD]@HOST[:PORT][/DATABASE], or for keys and features also\n"
    "redis://[USER:PASSWORD@]HOST[:PORT][/NUMBER]. The names are:\n\n"
    "  sysbench  The OLTP mixes of sysbench. Scale 1 is four tables of 10,000 rows.\n"
    "  tpcc      The five transactions of TPC-C. The scale is the number of warehouses.\n"
    "  tpch      22 queries modelled on TPC-H. Scale 1 is 6,000,000 order lines.\n"
    "  keys      Asynchronous batches of reads or writes by key. Scale 1 is 100,000 rows.\n"
    "  features  Serving and ingesting machine-learning features. Scale 1 is 10,000 entities.\n"
    "  events    Aggregates over the recent events of many keys. Scale 1 is 1,000,000 events.\n"
    "  vectors   Exact search for the ten nearest vectors. Scale 1 is 200,000 vectors.\n"
    "  hopsfs    The metadata operations of a file system. Scale 1 is 20,000 files.\n"
    "  mixed     The latency of small requests beside large work. Scale 1 is 1,000,000 rows.";

enum {
    SECONDS_DEFAULT = 10,
    SECONDS_MAX = 1000000,
    TIMEOUT_S_DEFAULT = 120,
    RATE_MAX = 100000,
    NAME_BYTES_MAX = 64,
    REDIS_PORT_DEFAULT = 6379,
    /* Connector/C blocks while it sends, so the requests in flight must fit into the sockets. */
    TEXT_KEYS_IN_FLIGHT_MAX = 4096,
};

static const struct workload *const workloads[] = {
    &sysbench_workload, &tpcc_workload,    &tpch_workload,   &keys_workload, &features_workload,
    &events_workload,   &vectors_workload, &hopsfs_workload, &mixed_workload};

/* A number is 0 and a text is NULL if its option was not given. */
struct bench_options {
    struct sql_options server;
    struct mixed_options mixed;
    char *seconds, *warmup, *scale, *mix, *database, *pids;
    uint64_t operation_count, thread_count, batch_size, in_flight, timeout_s, api, tls;
    bool has_api, only_loads, only_runs, only_checks, keeps_data, skips_checks, prints_json;
};

/* Prints the message and returns false. */
#define refuse(...) (log_error(__VA_ARGS__), false)

/* ---- the workload ---- */

static const char *api_name(struct arena *arena, enum bench_api api) {
    const char *name = BENCH_API_NAMES;
    for (uint32_t i = 0; i < api; i++) name = strchr(name, '|') + 1;
    return arena_text(arena, slice_of(name, strcspn(name, "|")));
}

static bool choose_workload(struct bench *bench, const char *name) {
    for (size_t i = 0; name != NULL && i < ARRAY_COUNT(workloads); i++)
        if (strcmp(name, workloads[i]->name) == 0) bench->workload = workloads[i];
    return bench->workload != NULL ||
           refuse("name one of the benchmarks sysbench, tpcc, tpch, keys, features, events, "
                  "vectors, hopsfs and mixed. See `tessera bench --help`.");
}

static bool choose_mix(struct bench *bench, const char *name) {
    const struct workload *workload = bench->workload;
    struct buffer names = buffer_of(bench->arena);
    for (uint32_t i = 0; i < workload->mix_count; i++) {
        bench->mix = &workload->mixes[i];
        if (name == NULL || strcmp(name, bench->mix->name) == 0) return true;
        buffer_printf(&names, "%s%s", i == 0 ? "" : ", ", bench->mix->name);
    }
    return refuse("%s has no mix %s. It has: %.*s.", workload->name, name, (int)names.size,
                  names.data);
}

static bool choose_api(struct bench *bench, const struct bench_options *options,
                       const struct server_url *url) {
    const bool is_redis = url != NULL && strcmp(url->scheme, "redis") == 0;
    const enum bench_api usual = is_redis ? API_REDIS : bench->mix->default_api;
    bench->api = options->has_api ? (enum bench_api)options->api : usual;
    if (is_redis != bench_uses_redis(bench))
        return refuse("--api redis and redis-hash need a redis:// address, and the other APIs "
                      "cannot use one. For Tessera, give the port of `tessera up --redis-port`.");
    if (bench->mix->apis >> bench->api & 1) return true;
    struct buffer names = buffer_of(bench->arena);
    for (uint32_t api = 0; api <= API_REDIS_HASH; api++)
        if (bench->mix->apis >> api & 1)
            buffer_printf(&names, "%s%s", names.size == 0 ? "" : ", ", api_name(bench->arena, api));
    return refuse("the mix %s of %s cannot use --api %s. It can use: %.*s.", bench->mix->name,
                  bench->workload->name, api_name(bench->arena, bench->api), (int)names.size,
                  names.data);
}

/* Leaves the value as it is if `text` is NULL. */
static bool parse_positive(const char *option, const char *text, double greatest,
                           double *value_io) {
    if (text == NULL) return true;
    if (text_parse_double(slice_of_text(text), value_io) == STATUS_OK && *value_io >= 1e-6 &&
        *value_io <= greatest)
        return true;
    return refuse("--%s takes a positive number up to %.0f, such as 0.5 or 10.", option, greatest);
}

static bool choose_sizes(struct bench *bench, const struct bench_options *options) {
    const struct workload *workload = bench->workload;
    if (workload->send == NULL && (options->batch_size != 0 || options->in_flight != 0))
        return refuse(
            "%s has no batches. --batch and --in-flight are for keys, features and events.",
            workload->name);
    bench->thread_count = options->thread_count != 0 ? (uint32_t)options->thread_count
                                                     : workload->default_thread_count;
    bench->batch_size =
        options->batch_size != 0 ? (uint32_t)options->batch_size : workload->default_batch_size;
    bench->in_flight = options->in_flight != 0 ? (uint32_t)options->in_flight
                                               : MAX(workload->default_in_flight, 1u);
    if (bench->api == API_TEXT && bench->batch_size * bench->in_flight > TEXT_KEYS_IN_FLIGHT_MAX)
        return refuse("with --api text, --batch times --in-flight may be at most %d.",
                      TEXT_KEYS_IN_FLIGHT_MAX);
    bench->timeout_s = (uint32_t)options->timeout_s;
    bench->scale = workload->default_scale;
    return parse_positive("scale", options->scale, BENCH_SCALE_MAX, &bench->scale);
}

static bool choose_stages(struct bench_plan *plan, const struct bench_options *options) {
    const int only_count = options->only_loads + options->only_runs + options->only_checks;
    if (only_count > 1) return refuse("give only one of --load-only, --run-only and --check-only.");
    if (options->only_checks && options->skips_checks)
        return refuse("--check-only with --no-check leaves nothing to do.");
    double seconds = options->operation_count != 0 ? 0 : SECONDS_DEFAULT, warmup_seconds = 0;
    if (!parse_positive("seconds", options->seconds, SECONDS_MAX, &seconds) ||
        !parse_positive("warmup", options->warmup, SECONDS_MAX, &warmup_seconds))
        return false;
    plan->loads = only_count == 0 || options->only_loads;
    plan->runs = only_count == 0 || options->only_runs;
    plan->checks = !options->only_loads && !options->skips_checks;
    plan->keeps_data = only_count > 0 || options->keeps_data;
    plan->prints_json = options->prints_json;
    plan->has_scale = options->scale != NULL;
    plan->warmup_us = (uint64_t)(warmup_seconds * 1e6 + 0.5);
    plan->limits = (struct run_limits){(uint64_t)(seconds * 1e6 + 0.5), options->operation_count};
    return true;
}

/* ---- the server ---- */

static bool refuse_url(void) {
    return refuse("expected an address such as mysql://root@db1:3306 or redis://cache1:6379. See "
                  "`tessera bench --help`.");
}

static bool choose_redis(const struct bench_options *options, const struct server_url *url,
                         struct sql_servers *servers_out, uint32_t *database_out) {
    uint64_t number = 0;
    if (strcmp(url->scheme, "redis") != 0 || !server_url_apply(url, "REDISCLI_AUTH", servers_out) ||
        (url->path[0] != '\0' && text_parse_u64(slice_of_text(url->path), &number) != STATUS_OK) ||
        number > INT32_MAX)
        return refuse_url();
    if (options->server.ca_file != NULL || options->tls == SQL_TLS_REQUIRED)
        return refuse("the benchmark's Redis client has no TLS. Leave --ssl and --ssl-ca out.");
    if (!url->has_port) servers_out->addresses[0].port = REDIS_PORT_DEFAULT;
    *database_out = (uint32_t)number;
    return true;
}

static bool choose_url(struct bench *bench, const struct bench_options *options,
                       const struct server_url *url) {
    const struct sql_options *given = &options->server;
    if (given->directory != NULL || given->hosts != NULL || given->user != NULL ||
        given->password_file != NULL)
        return refuse("an address takes the place of --data, --host, --user and --password-file.");
    bench->servers.ca_file = given->ca_file;
    if (strcmp(url->scheme, "mysql") == 0) {
        if (url->path[0] != '\0' && options->database != NULL)
            return refuse("name the database either in the address or with --database.");
        if (url->path[0] != '\0')
            bench->database = server_url_decode(bench->arena, slice_of_text(url->path));
        return (url->user != NULL && server_url_apply(url, "MYSQL_PWD", &bench->servers)) ||
               refuse_url();
    }
    return choose_redis(options, url, &bench->servers, &bench->redis_database);
}

static bool choose_server(struct bench *bench, const struct bench_options *options,
                          const struct server_url *url) {
    bench->database = options->database != NULL
                          ? options->database
                          : arena_printf(bench->arena, "bench_%s", bench->workload->name);
    if (url != NULL ? !choose_url(bench, options, url)
                    : !sql_servers_find(&options->server, &bench->servers))
        return false;
    bench->servers.tls =
        bench->servers.ca_file != NULL ? SQL_TLS_REQUIRED : (enum sql_tls)options->tls;
    /* Such a name needs no escapes in SQL or in a pattern of Redis. */
    const size_t size = strspn(bench->database, "abcdefghijklmnopqrstuvwxyz0123456789_-");
    return (size > 0 && size <= NAME_BYTES_MAX && bench->database[size] == '\0') ||
           refuse("the name of the database must have 1 to %d lower-case letters, digits, - or _.",
                  NAME_BYTES_MAX);
}

static bool choose_processes(struct server_cpu *cpu, const struct bench *bench,
                             const struct bench_options *options) {
    if (options->pids != NULL) return server_cpu_watch_pids(cpu, options->pids);
    if (bench->servers.addresses[0].port != 0)
        server_cpu_watch_address(cpu, &bench->servers.addresses[0]);
    else
        server_cpu_watch_directory(cpu, tool_data_directory(options->server.directory));
    return true;
}

/* ---- the command ---- */

static bool choose_phases(struct bench *bench, struct bench_plan *plan,
                          const struct bench_options *options) {
    const struct mixed_options *given = &options->mixed;
    if (bench->workload != &mixed_workload)
        return (given->small == NULL && given->large == NULL && given->rate == 0 &&
                !given->measures_alone && given->redis == NULL && given->command == NULL) ||
               refuse("--small, --large, --rate, --alone, --redis and --command are for mixed.");
    if (options->operation_count != 0 || options->pids != NULL ||
        bench->thread_count > MIXED_THREADS_MAX)
        return refuse("mixed takes neither --operations nor --pids, and at most %d --threads.",
                      MIXED_THREADS_MAX);
    bench->state = plan->mixed = mixed_plan(bench->arena, given);
    if (plan->mixed == NULL) return false;
    if (given->redis == NULL) return true;
    struct server_url url;
    if (!server_url_parse(bench->arena, given->redis, &url)) return refuse_url();
    return choose_redis(options, &url, &plan->mixed->redis_servers, &plan->mixed->redis_database);
}

static bool bench_start(struct arena *arena, const struct bench_options *options, const char *name,
                        const char *address) {
    struct bench *bench = arena_new(arena, struct bench);
    struct bench_plan *plan = arena_new(arena, struct bench_plan);
    struct server_url parsed;
    const struct server_url *url = address != NULL ? &parsed : NULL;
    bench->arena = arena;
    if (!choose_workload(bench, name)) return false;
    if (address != NULL && !server_url_parse(arena, address, &parsed)) return refuse_url();
    if (!choose_mix(bench, options->mix) || !choose_api(bench, options, url) ||
        !choose_sizes(bench, options) || !choose_stages(plan, options) ||
        !choose_phases(bench, plan, options) || !choose_server(bench, options, url) ||
        !choose_processes(&plan->cpu, bench, options))
        return false;
    bench->has_checks = plan->checks;
    plan->api_name = api_name(arena, bench->api);
    setvbuf(stdout, NULL, _IOLBF, 0);
    return bench_stages_run(bench, plan);
}

static bool bench_main(const struct bench_options *options, const char *name, const char *address) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const bool has_succeeded = bench_start(&arena, options, name, address);
    arena_close(&arena);
    heap_close(&heap);
    return has_succeeded;
}

static struct setting count_setting(const char *name, uint64_t *value, uint64_t greatest,
                                    const char *help) {
    return (struct setting){.name = name,
                            .kind = SETTING_NUMBER,
                            .value = value,
                            .least = 1,
                            .greatest = greatest,
                            .what = "N",
                            .help = help};
}

enum { OWN_SETTING_COUNT = 19, MIXED_SETTING_COUNT = 6 };

static void mixed_settings(struct mixed_options *options, struct setting *settings_out) {
    const struct setting own[] = {
        tool_text_setting("small", &options->small, "NAME,..",
                          "mixed: the small requests. A wrong name lists the right ones."),
        tool_text_setting("large", &options->large, "NAME,..",
                          "mixed: the large work of each phase, such as rest,scan,update."),
        count_setting("rate", &options->rate, RATE_MAX,
                      "mixed: the requests per second of each small client. Transactions and "
                      "batches have a tenth of it. Default: 100."),
        tool_flag_setting("alone", &options->measures_alone,
                          "mixed: also measure the large work without small requests."),
        tool_text_setting("redis", &options->redis, "URL",
                          "mixed: the server's Redis port, for GET and Lua."),
        tool_text_setting("command", &options->command, "TEXT",
                          "mixed: run this shell command once, as the large work."),
    };
    static_assert(ARRAY_COUNT(own) == MIXED_SETTING_COUNT, "the caller has room for all");
    memcpy(settings_out, own, sizeof own);
}

static void bench_settings(struct bench_options *options, struct setting *settings_out) {
    const struct setting own[] = {
        tool_text_setting("seconds", &options->seconds, "N", "Run for this long. Default: 10."),
        count_setting("operations", &options->operation_count, INT64_MAX,
                      "Run this many operations instead."),
        tool_text_setting("warmup", &options->warmup, "N",
                          "First run for this many seconds without measuring."),
        count_setting("threads", &options->thread_count, PARALLEL_THREADS_MAX,
                      "The number of clients, each with a connection of its own."),
        tool_text_setting("scale", &options->scale, "N", "The size of the data, such as 0.1 or 8."),
        tool_text_setting("mix", &options->mix, "NAME",
                          "The operations to run. A wrong name lists the right ones."),
        {.name = "api",
         .kind = SETTING_CHOICE,
         .value = &options->api,
         .choices = BENCH_API_NAMES,
         .was_given = &options->has_api,
         .help = "Use prepared statements, SQL text, libtessera, or Redis strings or hashes."},
        count_setting("batch", &options->batch_size, BENCH_BATCH_KEYS_MAX,
                      "The keys that a batch has for each table. Default: 100."),
        count_setting("in-flight", &options->in_flight, BENCH_IN_FLIGHT_MAX,
                      "The batches that each client sends ahead."),
        tool_flag_setting("load-only", &options->only_loads, "Load the data, and keep it."),
        tool_flag_setting("run-only", &options->only_runs,
                          "Run and check with the loaded data, and keep it."),
        tool_flag_setting("check-only", &options->only_checks,
                          "Check the loaded data, and keep it."),
        tool_flag_setting("no-check", &options->skips_checks,
                          "Skip the checks that need the data to themselves, as when several "
                          "hosts run the benchmark at once."),
        tool_flag_setting("keep", &options->keeps_data, "Do not remove the data at the end."),
        tool_flag_setting("json", &options->prints_json, "Print the result as JSON."),
        tool_text_setting("database", &options->database, "NAME",
                          "The database, or the prefix of the Redis keys. Default: bench_NAME."),
        count_setting("timeout", &options->timeout_s, SECONDS_MAX,
                      "Give up after this many seconds without an answer or a success. "
                      "Default: 120."),
        tool_text_setting("pids", &options->pids, "PID,..",
                          "Report the CPU time of these processes as the server's."),
        {.name = "ssl",
         .kind = SETTING_CHOICE,
         .value = &options->tls,
         .choices = "preferred|disabled|required",
         .help = "Whether to encrypt connections over TCP."},
    };
    static_assert(ARRAY_COUNT(own) == OWN_SETTING_COUNT, "the caller has room for all");
    memcpy(settings_out, own, sizeof own);
    mixed_settings(&options->mixed, settings_out + OWN_SETTING_COUNT);
    sql_options_settings(&options->server, settings_out + OWN_SETTING_COUNT + MIXED_SETTING_COUNT);
}

int main(int argument_count, char **arguments) {
    if (argument_count == 2 && strcmp(arguments[1], "--version") == 0) {
        setting_print_version("tessera-bench");
        return 0;
    }
    struct bench_options options = {.timeout_s = TIMEOUT_S_DEFAULT};
    struct setting settings[OWN_SETTING_COUNT + MIXED_SETTING_COUNT + SQL_SETTING_COUNT];
    const char *words[2] = {NULL, NULL};
    bench_settings(&options, settings);
    struct program_options program = {.name = "tessera bench",
                                      .group = "bench",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = words,
                                      .word_count_max = ARRAY_COUNT(words)};
    const enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    const bool has_succeeded = outcome == SETTING_RUN ? bench_main(&options, words[0], words[1])
                                                      : outcome == SETTING_SHOWN;
    setting_close(&program);
    return has_succeeded ? 0 : 1;
}
