/* sim/census.c: runs the two clusters of sim/census.h, and prints what their nodes send. */
#include "sim/census.h"

#include <stdio.h>
#include <stdlib.h>

#define START_US  20000000 /* The most time that the cluster may take to load its tables. */
#define SETTLE_US 1500000
#define IDLE_US   1000000
#define LOAD_US   1000000

/* The messages that were sent during one phase. */
struct tally {
    uint64_t all, by_kind[UINT8_MAX + 1];
    uint32_t by_node[NODE_NUMBER_END], periodic_by_node[NODE_NUMBER_END];
};

struct census {
    struct tally idle, load;
    struct tally *current; /* NULL between the phases. */
    uint32_t node_count;
    uint64_t transaction_count;
    bool is_sound;
};

static void census_observe(void *context, uint16_t node, const struct message *message,
                           const struct effects *effects) {
    struct tally *tally = ((struct census *)context)->current;
    (void)message;
    for (uint32_t i = 0; tally != NULL && i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        uint8_t kind = effects->list[i].message->header.kind;
        tally->all++;
        tally->by_kind[kind]++;
        tally->by_node[node]++;
        tally->periodic_by_node[node] += kind == MESSAGE_LOW_WATERMARK || kind == MESSAGE_HORIZON;
    }
}

static struct sim_cluster *cluster_start(uint64_t seed, uint16_t store_count) {
    const struct sim_cluster_options options = {
        .seed = seed,
        .store_count = store_count,
        .replica_count = 2,
        .shards_per_group = 2,
        .sql_node_count = store_count,
        .host_count = 1,
        .client_count = 1,
        .faults = {.delay_us_min = 20, .delay_us_max = 200, .disk_us_min = 100, .disk_us_max = 500},
        .memory_bytes = 4 * MIB,
        .log_segment_bytes = 256 * KIB,
        .table_count = 64};
    struct sim_cluster *sim_cluster = sim_cluster_open(&options);
    struct sim *sim = sim_cluster_sim(sim_cluster);
    sim_cluster_quiet(sim_cluster);
    sim_cluster_work(sim_cluster, 0); /* Its client creates the tables. */
    sim_cluster_start(sim_cluster);
    while (sim_cluster_history(sim_cluster)->commits == 0 && sim_step(sim, START_US)) {}
    sim_cluster_quiet(sim_cluster);
    sim_run_for(sim, SETTLE_US);
    return sim_cluster;
}

static struct census *census_take(uint64_t seed, uint16_t store_count) {
    struct census *census = calloc(1, sizeof *census);
    CHECK(census != NULL);
    struct sim_cluster *sim_cluster = cluster_start(seed, store_count);
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct history *history = sim_cluster_history(sim_cluster);
    sim_cluster_observe_too(sim_cluster, census_observe, census);
    census->node_count = sim_cluster_process_count(sim_cluster);
    census->current = &census->idle;
    sim_run_for(sim, IDLE_US);
    uint64_t commits = history->commits;
    sim_cluster_spread(sim_cluster);
    census->current = &census->load;
    sim_run_for(sim, LOAD_US);
    census->current = NULL;
    census->transaction_count = history->commits - commits;
    census->is_sound = history->found == FOUND_NOTHING && census->transaction_count > 0;
    sim_cluster_close(sim_cluster);
    return census;
}

/* ---- figures ---- */

static double per_second(uint64_t count, uint64_t us) { return (double)count * 1e6 / (double)us; }

static uint32_t busiest_but_controller(const uint32_t by_node[NODE_NUMBER_END]) {
    uint32_t most = 0;
    for (uint32_t node = NODE_STORAGE_FIRST; node < NODE_NUMBER_END; node++)
        most = MAX(most, by_node[node]);
    return most;
}

static double idle_average(const struct census *census) {
    return per_second(census->idle.all, IDLE_US) / census->node_count;
}

static double idle_busiest(const struct census *census) {
    return per_second(busiest_but_controller(census->idle.by_node), IDLE_US);
}

static double idle_controller(const struct census *census) {
    return per_second(census->idle.by_node[NODE_META_FIRST], IDLE_US);
}

static double for_each_transaction(const struct census *census, uint64_t count) {
    return (double)count / (double)MAX(census->transaction_count, (uint64_t)1);
}

static double load_all(const struct census *census) {
    return for_each_transaction(census, census->load.all);
}

static double load_busiest(const struct census *census) {
    return for_each_transaction(census, busiest_but_controller(census->load.by_node));
}

static double load_periodic(const struct census *census) {
    return per_second(busiest_but_controller(census->load.periodic_by_node), LOAD_US);
}

static const struct {
    const char *name;
    double (*of)(const struct census *census);
    bool is_bounded;
} figures[] = {
    {"idle: each node, in a second", idle_average, true},
    {"idle: the busiest daemon, in a second", idle_busiest, true},
    {"idle: the controller, in a second", idle_controller, false},
    {"load: periodic ones of one node, in a second", load_periodic, true},
    {"load: the busiest daemon, for a transaction", load_busiest, true},
    {"load: all nodes, for a transaction", load_all, true},
};

static void kinds_print(const struct census *small, const struct census *large) {
    for (uint32_t kind = 0; kind <= UINT8_MAX; kind++) {
        if (small->load.by_kind[kind] + large->load.by_kind[kind] == 0) continue;
        printf("  %-44s %9.2f %9.2f\n", message_name((uint8_t)kind),
               for_each_transaction(small, small->load.by_kind[kind]),
               for_each_transaction(large, large->load.by_kind[kind]));
    }
}

bool census_run(uint64_t seed, uint16_t store_count) {
    struct census *small = census_take(seed, CENSUS_SMALL), *large = census_take(seed, store_count);
    bool holds = small->is_sound && large->is_sound;
    printf("%-46s %9d %9u\n", "Messages sent, by the number of storage nodes", CENSUS_SMALL,
           store_count);
    for (size_t i = 0; i < ARRAY_COUNT(figures); i++) {
        double of_small = figures[i].of(small), of_large = figures[i].of(large);
        bool is_too_many = figures[i].is_bounded && of_large > CENSUS_FACTOR_MAX * of_small;
        printf("%-46s %9.2f %9.2f%s\n", figures[i].name, of_small, of_large,
               is_too_many ? "  TOO MANY" : "");
        holds &= !is_too_many;
    }
    kinds_print(small, large);
    printf("%-46s %9llu %9llu\n", "transactions", (unsigned long long)small->transaction_count,
           (unsigned long long)large->transaction_count);
    free(small);
    free(large);
    return holds;
}
