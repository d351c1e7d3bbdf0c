/* failover.c: single failures whose delay the clients measure. The bounds are in failover.h. */
#include "sim/fault/failover.h"

#include "sim/core/config_store.h"
#include "sim/fault/outage.h"
#include "sim/fault/partition.h"

#define POLL_US 10000
#define LOAD_US 100000
/* The controller moves a primary back every three seconds, so it is done after a longer calm. */
#define CALM_US              3500000
#define SETTLE_US            60000000
#define ETCD_ELECTION_US_MAX 400000

static uint32_t some_store(struct sim_cluster *sim_cluster, struct random *random) {
    const uint64_t store = random_below(random, sim_cluster_options(sim_cluster)->store_count);
    return sim_cluster_process_of_store(sim_cluster, (uint32_t)store);
}

static void kill_store(struct sim_cluster *sim_cluster, struct random *random) {
    sim_kill(sim_cluster_sim(sim_cluster), some_store(sim_cluster, random));
}

static void pause_store(struct sim_cluster *sim_cluster, struct random *random) {
    sim_pause(sim_cluster_sim(sim_cluster), some_store(sim_cluster, random));
}

static void stall_disk(struct sim_cluster *sim_cluster, struct random *random) {
    sim_inject_disk_fault(sim_cluster_sim(sim_cluster), some_store(sim_cluster, random),
                          SIM_DISK_STALLS);
}

static void kill_sql_node(struct sim_cluster *sim_cluster, struct random *random) {
    const uint64_t index = random_below(random, sim_cluster_options(sim_cluster)->sql_node_count);
    sim_kill(sim_cluster_sim(sim_cluster),
             sim_cluster_process_of_sql_node(sim_cluster, (uint32_t)index));
}

static void power_off_host(struct sim_cluster *sim_cluster, struct random *random) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint32_t host = (uint32_t)random_range(random, 1, options->host_count - 1);
    if (options->standby_count > 0) {
        host = sim_cluster_host_of(sim_cluster, sim_cluster_process_of_leader(sim_cluster));
        sim_config_store_interrupt(sim_config_store_of(sim),
                                   sim_now(sim) + random_below(random, ETCD_ELECTION_US_MAX));
    }
    partition_power_off(sim_cluster, host);
}

static const struct failure {
    const char *name;
    enum feature needs;
    uint64_t wait_us_max;
    void (*inject)(struct sim_cluster *sim_cluster, struct random *random);
} failures[] = {
    {"no failure", FEATURE_REPLICAS, 25000, NULL},
    {"a killed storage daemon", FEATURE_REPLICAS, 50000, kill_store},
    {"a storage daemon that hangs", FEATURE_REPLICAS, 1000000, pause_store},
    {"a host without power", FEATURE_SEVERAL_HOSTS, 1000000, power_off_host},
    {"a killed SQL daemon", FEATURE_TWO_DAEMONS, 1000000, kill_sql_node},
    {"a stalled disk", FEATURE_REPLICAS, 1500000, stall_disk},
};

/* Ends the failure. A daemon that hangs is restarted, because its late replies would earn it a
 * longer timeout in the next failure (MEMBERSHIP-2). */
static void repair(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    for (uint32_t store = 0; store < sim_cluster_options(sim_cluster)->store_count; store++) {
        const uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
        if (sim_state(sim, process) == SIM_PAUSED) sim_kill(sim, process);
        sim_inject_disk_fault(sim, process, SIM_DISK_RESUMES);
    }
    outage_start_all(sim_cluster);
    sim_rejoin_all(sim);
}

/* Waits until all replicas are in sync and the primaries stay where they are. */
static void await_calm(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    struct history *history = sim_cluster_history(sim_cluster);
    for (const uint64_t end_us = sim_now(sim) + SETTLE_US; sim_now(sim) < end_us;) {
        if (!outage_await_in_sync(sim_cluster)) continue;
        const uint64_t term_sum = history->term_sum;
        sim_run_for(sim, CALM_US);
        if (history->term_sum == term_sum) return;
    }
    history_violation(history, FOUND_PROGRESS,
                      "the cluster does not come to rest after a failover");
}

static void time_failure(struct sim_cluster *sim_cluster, const struct failure *failure,
                         struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    struct history *history = sim_cluster_history(sim_cluster);
    history->probes.longest_us = 0;
    sim_cluster_time_clients(sim_cluster);
    sim_run_for(sim, random_range(random, LOAD_US, 2 * LOAD_US));
    const unsigned long failed_us = sim_now(sim), bound_us = failure->wait_us_max;
    if (failure->inject != NULL) failure->inject(sim_cluster, random);
    sim_run_for(sim, bound_us + LOAD_US);
    sim_cluster_quiet(sim_cluster);
    for (uint64_t us = 0; us <= bound_us && !sim_cluster_is_idle(sim_cluster); us += POLL_US)
        sim_run_for(sim, POLL_US);
    if (!sim_cluster_is_idle(sim_cluster))
        history_violation(history, FOUND_DELAY, "with %s at %lu us, a client still waits at %lu us",
                          failure->name, failed_us, (unsigned long)sim_now(sim));
    else if (history->probes.longest_us > bound_us)
        history_violation(history, FOUND_DELAY, "with %s at %lu us, %s took %lu us of at most %lu",
                          failure->name, failed_us, history->probes.longest,
                          (unsigned long)history->probes.longest_us, bound_us);
}

void failover_draw(struct sim_cluster_options *options) {
    options->faults.delay_us_max = 300;
    options->faults.death_notice_rate = 10000;
    options->write_buffer_bytes = options->sorted_block_bytes = options->part_bytes = 0;
    options->first_rows = 0;
}

uint32_t failover_run(struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    const struct history *history = sim_cluster_history(sim_cluster);
    struct random random = seed_stream(options->seed, "failover actions");
    uint32_t count = 0;
    outage_wait(sim_cluster, LOAD_US); /* The first client loads the tables. */
    sim_cluster_quiet(sim_cluster);
    for (size_t i = 0; i < ARRAY_COUNT(failures) && history->found == FOUND_NOTHING; i++) {
        if (!options->has[failures[i].needs]) continue;
        await_calm(sim_cluster);
        time_failure(sim_cluster, &failures[i], &random);
        repair(sim_cluster);
        count += failures[i].inject != NULL;
    }
    return count;
}
