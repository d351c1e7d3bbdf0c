/* sim/census.c: runs the parts of sim/census.h, and prints what each node has done in them. */
#include "sim/census.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/cluster/census_client.h"
#include "sim/cluster/sim_cluster.h"
#include "sim/core/sim_loop.h"

#define TASK_US_MAX 20000000
/* By then, the low watermarks of the load and its last two restore points have been sent (H1). */
#define SETTLE_US 2700000
#define POLL_US   1000

enum {
    REPLICAS = 2,
    CLIENT_RATE = 1000, /* A SQL daemon uses a client for so many transactions a second. */
    CLIENTS_MAX = 64,
    HOST_ROWS_MAX = 16384,
    RATE_MAX = 1000000,
};

struct traffic {
    uint64_t count, bytes;
};

/* The messages between different nodes since the part began. */
struct tally {
    struct traffic by_kind[UINT8_MAX + 1], sent[NODE_NUMBER_END];
    uint64_t periodic[NODE_NUMBER_END]; /* The low watermarks and horizons among `sent`. */
    uint64_t began_us;
};

struct census {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct census_load load;
    struct tally tally;
};

struct census_event {
    const char *name;
    void (*begin)(struct census *census);
    bool (*has_ended)(const struct census *census);
};

struct part {
    char name[32];
    uint64_t rate, time_us;
    census_action *transaction;
    const struct census_event *event; /* It is NULL in a part that counts a transaction. */
};

/* ---- Counting ---- */

static void traffic_add(struct traffic *traffic, size_t bytes) {
    traffic->count++;
    traffic->bytes += bytes;
}

static void tally_observe(void *context, uint16_t node, const struct message *message,
                          const struct effects *effects) {
    struct tally *tally = context;
    (void)message;
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message_header *header = &effects->list[i].message->header;
        if (header->to_node == node) continue;
        const size_t bytes = message_size(effects->list[i].message);
        traffic_add(&tally->by_kind[header->kind], bytes);
        traffic_add(&tally->sent[node], bytes);
        tally->periodic[node] +=
            header->kind == MESSAGE_LOW_WATERMARK || header->kind == MESSAGE_HORIZON;
    }
}

static void counts_clear(struct census *census) {
    memset(&census->tally, 0, sizeof census->tally);
    census->tally.began_us = sim_now(census->sim);
    census->load.results = (struct census_results){0};
    for (uint16_t node = 0; node < NODE_NUMBER_END; node++)
        if (sim_machine_of(census->sim, node) != NULL)
            sim_loop_of(census->sim, node)->times.busy_us = 0;
}

static const struct configuration_shard *system_shard_of(const struct census *census) {
    return configuration_shard_find(sim_cluster_configuration(census->sim_cluster), SHARD_SYSTEM);
}

static const char *role_of(const struct census *census, uint16_t node) {
    const struct configuration_shard *system = system_shard_of(census);
    if (!node_is_storage(node)) return node_is_sql(node) ? "SQL" : "controller";
    if (node == system->primary) return "system primary";
    return configuration_replica_find(system, node) != NULL ? "system backup" : "storage";
}

static void daemons_print(const struct census *census) {
    const struct tally *tally = &census->tally;
    const char *comma = "";
    for (uint16_t node = 0; node < NODE_NUMBER_END; node++) {
        if (sim_machine_of(census->sim, node) == NULL) continue;
        printf("%s{\"role\":\"%s\",\"messages\":%" PRIu64 ",\"bytes\":%" PRIu64
               ",\"periodic\":%" PRIu64 ",\"work_us\":%" PRIu64 "}",
               comma, role_of(census, node), tally->sent[node].count, tally->sent[node].bytes,
               tally->periodic[node], sim_loop_of(census->sim, node)->times.busy_us);
        comma = ",";
    }
}

static void kinds_print(const struct tally *tally) {
    const char *comma = "";
    for (uint32_t kind = 0; kind <= UINT8_MAX; kind++) {
        if (tally->by_kind[kind].count == 0) continue;
        printf("%s\"%s\":{\"messages\":%" PRIu64 ",\"bytes\":%" PRIu64 "}", comma,
               message_name((uint8_t)kind), tally->by_kind[kind].count, tally->by_kind[kind].bytes);
        comma = ",";
    }
}

static void counts_print(const struct census *census) {
    const struct census_results *results = &census->load.results;
    printf("{\"us\":%" PRIu64 ",\"transactions\":%" PRIu64 ",\"errors\":%" PRIu64
           ",\"mean_us\":%" PRIu64 ",\"longest_us\":%" PRIu64 ",\"daemons\":[",
           sim_now(census->sim) - census->tally.began_us, results->count, results->error_count,
           results->total_us / MAX(results->count, (uint64_t)1), results->longest_us);
    daemons_print(census);
    printf("],\"kinds\":{");
    kinds_print(&census->tally);
    printf("}}\n");
    fflush(stdout);
}

/* ---- Orders to the clients ---- */

static bool census_is_sound(const struct census *census) {
    return sim_cluster_history(census->sim_cluster)->found == FOUND_NOTHING;
}

static void census_await(struct census *census, bool (*has_ended)(const struct census *census),
                         uint64_t limit_us, const char *name) {
    const uint64_t end_us = sim_now(census->sim) + limit_us;
    while (census_is_sound(census) && !has_ended(census)) {
        if (sim_now(census->sim) >= end_us)
            history_violation(sim_cluster_history(census->sim_cluster), FOUND_PROGRESS,
                              "%s has not ended in time", name);
        sim_run_for(census->sim, POLL_US);
    }
}

static struct census_client *clients_of(const struct census *census, uint32_t host) {
    return &census->load.clients[(size_t)host * census->load.clients_per_host];
}

static void daemon_nudge(void *machine, uint64_t now_us, struct effects *out) {
    (void)machine;
    effects_deadline(out, now_us);
}

static void client_wake(struct census *census, struct census_client *client) {
    const uint16_t node = (uint16_t)(NODE_SQL_FIRST + client->host);
    if (sim_machine_of(census->sim, node) == NULL || client->sql_client.is_busy) return;
    waiter_wake(&client->sql_client.waiter);
    sim_act(census->sim, node, daemon_nudge);
}

static void task_give(struct census *census, uint32_t host, census_action *task) {
    clients_of(census, host)->task = task;
    client_wake(census, clients_of(census, host));
}

static bool tasks_have_ended(const struct census *census) {
    for (uint32_t host = 0; host < census->load.host_count; host++)
        if (clients_of(census, host)->task != NULL) return false;
    return true;
}

static uint32_t part_client_count(const struct part *part) {
    return (uint32_t)MIN((part->rate + CLIENT_RATE - 1) / CLIENT_RATE, (uint64_t)CLIENTS_MAX);
}

static void transaction_give(struct census *census, uint32_t client_count, census_action *action) {
    for (uint32_t host = 0; host < census->load.host_count; host++) {
        for (uint32_t i = 0; i < client_count; i++) {
            clients_of(census, host)[i].transaction = action;
            client_wake(census, &clients_of(census, host)[i]);
        }
    }
}

static bool clients_are_idle(const struct census *census) {
    return sim_cluster_is_idle(census->sim_cluster);
}

/* ---- Events ---- */

static void add_column_begin(struct census *census) {
    task_give(census, 0, census_client_add_column);
}

static void add_index_begin(struct census *census) {
    task_give(census, 0, census_client_add_index);
}

static void join_begin(struct census *census) {
    const uint32_t store_count = sim_cluster_options(census->sim_cluster)->store_count;
    if (sim_cluster_configuration(census->sim_cluster)->shard_count == store_count)
        history_violation(sim_cluster_history(census->sim_cluster), FOUND_PROGRESS,
                          "the simulator has no further storage node that could join");
    for (uint32_t i = census->load.host_count; i < store_count; i++) {
        const uint32_t process = sim_cluster_process_of_store(census->sim_cluster, i);
        sim_allow_start(census->sim, process);
        if (sim_state(census->sim, process) == SIM_DOWN) sim_start(census->sim, process);
    }
}

static bool join_has_ended(const struct census *census) {
    return sim_cluster_configuration(census->sim_cluster)->shard_count ==
               sim_cluster_options(census->sim_cluster)->store_count &&
           controller_is_balanced(sim_machine_of(census->sim, NODE_META_FIRST));
}

/* The only controller, which is process 0, survives its host. */
static void failover_begin(struct census *census) {
    const uint32_t host = (uint32_t)system_shard_of(census)->primary - NODE_STORAGE_FIRST;
    const uint32_t count = sim_cluster_process_count(census->sim_cluster);
    for (uint32_t process = 1; process < count; process++) {
        if (sim_cluster_host_of(census->sim_cluster, process) != host) continue;
        for (uint32_t other = 0; other < count; other++)
            if (other != process) sim_sever(census->sim, process, other);
        if (sim_state(census->sim, process) == SIM_UP) sim_crash(census->sim, process);
    }
}

/* Every commit needs the system shard, and each client had at most one under way. */
static bool failover_has_ended(const struct census *census) {
    const struct census_load *load = &census->load;
    uint64_t working_count = 0;
    for (uint32_t i = 0; i < load->host_count * load->clients_per_host; i++)
        working_count += load->clients[i].transaction != NULL;
    return load->results.count > 2 * working_count;
}

static const struct census_event events[] = {{"add_column", add_column_begin, tasks_have_ended},
                                             {"add_index", add_index_begin, tasks_have_ended},
                                             {"join", join_begin, join_has_ended},
                                             {"failover", failover_begin, failover_has_ended}};

/* ---- Parts ---- */

static bool part_parse(const char *text, struct part *part) {
    const size_t size = strcspn(text, ":");
    char *end;
    *part = (struct part){0};
    if (size >= sizeof part->name || text[size] != ':') return false;
    memcpy(part->name, text, size);
    part->rate = strtoull(text + size + 1, &end, 10);
    if (*end != ':' || part->rate > RATE_MAX) return false;
    const uint64_t time_ms = strtoull(end + 1, &end, 10);
    if (*end != 0 || time_ms == 0 || time_ms > UINT32_MAX) return false;
    part->time_us = 1000 * time_ms;
    for (size_t i = 0; i < ARRAY_COUNT(events); i++)
        if (strcmp(part->name, events[i].name) == 0) part->event = &events[i];
    part->transaction =
        census_client_transaction(part->event != NULL ? "update_non_index" : part->name);
    return part->transaction != NULL;
}

static void part_run(struct census *census, const struct part *part) {
    const uint32_t client_count = part_client_count(part);
    census->load.interval_us = (uint64_t)client_count * 1000000 / MAX(part->rate, (uint64_t)1);
    transaction_give(census, client_count, part->transaction);
    if (part->event == NULL) {
        sim_run_for(census->sim, part->time_us / 2);
        counts_clear(census);
        sim_run_for(census->sim, part->time_us);
    } else {
        counts_clear(census);
        part->event->begin(census);
        census_await(census, part->event->has_ended, part->time_us, part->name);
    }
    counts_print(census);
    transaction_give(census, client_count, NULL);
    census_await(census, clients_are_idle, TASK_US_MAX, "the last transaction");
    sim_run_for(census->sim, POLL_US);
}

/* ---- The cluster ---- */

/* The costs are among those that seeds draw. The memory holds all rows. */
static struct sim_cluster_options options_of(struct census_load *load) {
    const uint16_t founder_count = (uint16_t)(load->host_count - load->host_count % REPLICAS);
    const uint16_t store_count = (uint16_t)MIN(founder_count + REPLICAS, SIM_CLUSTER_STORES_MAX);
    struct sim_cluster_options options = {
        .seed = 1,
        .census = load,
        .has = {[FEATURE_LEASES] = true},
        .founder_count = founder_count,
        .store_count = store_count,
        .host_count = store_count,
        .sql_node_count = (uint16_t)load->host_count,
        .replica_count = REPLICAS,
        .shards_per_group = REPLICAS,
        .durability = DURABILITY_SYNC,
        .faults = {.delay_us_min = 40, .delay_us_max = 60, .disk_us_min = 50, .disk_us_max = 150},
        .costs = {.step_ns = 3000, .byte_ns = 1, .row_ns = 375, .touch_ns = 450},
        .memory_bytes = MAX(16 * MIB, 32 * KIB * load->rows_per_host),
        .log_segment_bytes = MIB,
        .table_count = 64};
    for (uint32_t i = 0; i < options.store_count; i++) options.store_hosts[i] = (uint8_t)i;
    return options;
}

static struct census *census_open(uint32_t host_count, uint32_t rows_per_host,
                                  uint32_t clients_per_host) {
    struct census *census = calloc(1, sizeof *census);
    struct census_client *clients = calloc((size_t)host_count * clients_per_host, sizeof *clients);
    CHECK(census != NULL && clients != NULL);
    census->load = (struct census_load){.host_count = host_count,
                                        .rows_per_host = rows_per_host,
                                        .clients_per_host = clients_per_host,
                                        .clients = clients};
    const struct sim_cluster_options options = options_of(&census->load);
    census->sim_cluster = sim_cluster_open(&options);
    census->sim = sim_cluster_sim(census->sim_cluster);
    sim_cluster_observe_too(census->sim_cluster, tally_observe, &census->tally);
    for (uint32_t i = host_count; i < options.store_count; i++)
        sim_keep_down(census->sim, sim_cluster_process_of_store(census->sim_cluster, i));
    /* Thousands of clients would otherwise try to create the first accounts at once. */
    sim_cluster_quiet(census->sim_cluster);
    sim_cluster_work(census->sim_cluster, 0);
    sim_cluster_start(census->sim_cluster);
    task_give(census, 0, census_client_create_table);
    census_await(census, tasks_have_ended, TASK_US_MAX, "CREATE TABLE");
    for (uint32_t host = 0; host < host_count; host++) {
        sim_cluster_work(census->sim_cluster, host);
        task_give(census, host, census_client_load_rows);
    }
    census_await(census, tasks_have_ended, TASK_US_MAX, "the load of the rows");
    sim_run_for(census->sim, SETTLE_US);
    return census;
}

static void census_close(struct census *census) {
    sim_cluster_close(census->sim_cluster);
    free(census->load.clients);
    free(census);
}

int census_run(uint64_t host_count, char *const *arguments) {
    const uint64_t row_count = arguments[0] == NULL ? 0 : strtoull(arguments[0], NULL, 10);
    char *const *parts = arguments + (arguments[0] != NULL);
    struct part part;
    uint32_t client_count = 1, count = 0;
    for (; parts[count] != NULL && part_parse(parts[count], &part); count++)
        client_count = MAX(client_count, part_client_count(&part));
    if (host_count < REPLICAS || host_count > SIM_CLUSTER_SQL_NODES_MAX || row_count == 0 ||
        row_count > HOST_ROWS_MAX || count == 0 || parts[count] != NULL) {
        fprintf(
            stderr,
            "tessera-sim: --census needs %d to %d hosts, 1 to %d rows for each, and parts such as "
            "read_write:100:200.\n",
            REPLICAS, SIM_CLUSTER_SQL_NODES_MAX, HOST_ROWS_MAX);
        return 2;
    }
    struct census *census = census_open((uint32_t)host_count, (uint32_t)row_count, client_count);
    for (uint32_t i = 0; i < count && census_is_sound(census) && part_parse(parts[i], &part); i++)
        part_run(census, &part);
    const bool is_sound = census_is_sound(census);
    if (!is_sound)
        fprintf(stderr, "tessera-sim: %s\n", sim_cluster_history(census->sim_cluster)->violation);
    census_close(census);
    return is_sound ? 0 : 1;
}
