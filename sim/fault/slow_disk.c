/* slow_disk.c: makes the checks that slow_disk.h lists. */
#include "sim/fault/slow_disk.h"

#include "sim/core/disk.h"
#include "sim/fault/outage.h"

#define POLL_US  100000
#define ALIKE_US 14000000
/* A broken connection from the time of the faults may keep primaries away for half a minute. */
#define LIMIT_US 120000000

/* How a node is slow. One of the two is 0. */
struct slowness {
    uint32_t sync_us;
    uint32_t pause_us; /* The process is paused for this part of every POLL_US. */
};

/* Runs for POLL_US, and pauses the set `stores` for the first `pause_us` of that time. */
static void run_period(struct sim_cluster *sim_cluster, uint64_t stores, uint32_t pause_us) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint32_t count = pause_us == 0 ? 0 : sim_cluster_options(sim_cluster)->store_count;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        if ((stores & BIT(i)) && sim_state(sim, process) == SIM_UP) sim_pause(sim, process);
    }
    outage_wait(sim_cluster, pause_us);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        if (sim_state(sim, process) == SIM_PAUSED) sim_resume(sim, process);
    }
    outage_wait(sim_cluster, POLL_US - pause_us);
}

static void delay_set(struct sim_cluster *sim_cluster, uint32_t store, uint32_t delay_us) {
    const uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    sim_disk_delay_syncs(sim_disk_of(sim_cluster_sim(sim_cluster), process), delay_us);
}

static bool store_is_slow(struct sim_cluster *sim_cluster, uint32_t store) {
    const struct configuration_node *node =
        configuration_node_find(sim_cluster_configuration(sim_cluster), node_storage_number(store));
    return node->speed != SPEED_NORMAL;
}

/* SLOW-DISK-1 */
static void slow_all(struct sim_cluster *sim_cluster, struct slowness slowness) {
    const uint32_t count = sim_cluster_options(sim_cluster)->store_count;
    for (uint32_t i = 0; i < count; i++)
        delay_set(sim_cluster, i, slowness.sync_us + i * slowness.sync_us / count);
    for (uint64_t us = 0; us < ALIKE_US; us += POLL_US)
        run_period(sim_cluster, UINT64_MAX, slowness.pause_us);
    for (uint32_t i = 0; i < count; i++) {
        delay_set(sim_cluster, i, 0);
        if (store_is_slow(sim_cluster, i))
            history_violation(sim_cluster_history(sim_cluster), FOUND_DISK,
                              "a node is marked as slow although all are slow alike");
    }
}

/* Returns how the cluster still depends on the slow node, or NULL (SLOW-DISK-2). */
static const char *dependence_on(struct sim_cluster *sim_cluster, uint32_t store) {
    const struct cluster_configuration *configuration = sim_cluster_configuration(sim_cluster);
    const bool must_leave = sim_cluster_options(sim_cluster)->host_count != 2;
    const uint16_t node = node_storage_number(store);
    if (!store_is_slow(sim_cluster, store)) return "is not marked";
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *shard = &configuration->shards[i];
        if (shard->replica_count < 2)
            history_violation(sim_cluster_history(sim_cluster), FOUND_COPIES,
                              "a slow node has left shard %u with one replica", shard->shard);
        if (shard->primary == node) return "is still a primary";
        if (must_leave && shard->replica_count > 2 &&
            configuration_replica_find(shard, node) != NULL)
            return "is still in sync";
    }
    return NULL;
}

/* SLOW-DISK-3 */
static void await_return(struct sim_cluster *sim_cluster, uint32_t store) {
    for (uint64_t us = 0; us < LIMIT_US && store_is_slow(sim_cluster, store); us += POLL_US)
        outage_wait(sim_cluster, POLL_US);
    if (store_is_slow(sim_cluster, store) || !outage_await_in_sync(sim_cluster))
        history_violation(sim_cluster_history(sim_cluster), FOUND_DISK,
                          "a node that is fast again does not return");
}

static void slow_one(struct sim_cluster *sim_cluster, uint32_t store, struct slowness slowness) {
    struct history *history = sim_cluster_history(sim_cluster);
    delay_set(sim_cluster, store, slowness.sync_us);
    for (uint64_t us = 0; us < LIMIT_US && dependence_on(sim_cluster, store) != NULL; us += POLL_US)
        run_period(sim_cluster, BIT(store), slowness.pause_us);
    outage_wait(sim_cluster, 2 * POLL_US);
    const char *dependence = dependence_on(sim_cluster, store);
    if (dependence != NULL) history_violation(history, FOUND_DISK, "a slow node %s", dependence);
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (i != store && store_is_slow(sim_cluster, i))
            history_violation(history, FOUND_DISK, "a node is marked because its peer is slow");
    sim_cluster_quiet(sim_cluster);
    delay_set(sim_cluster, store, 0);
    await_return(sim_cluster, store);
}

/* SLOW-DISK-4 */
static void stall_one(struct sim_cluster *sim_cluster, uint32_t store) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    sim_inject_disk_fault(sim, process, SIM_DISK_STALLS);
    for (uint64_t us = 0; us < LIMIT_US && !store_is_slow(sim_cluster, store); us += POLL_US)
        outage_wait(sim_cluster, POLL_US);
    if (!store_is_slow(sim_cluster, store))
        history_violation(sim_cluster_history(sim_cluster), FOUND_DISK,
                          "a stalled node is not marked");
    sim_cluster_quiet(sim_cluster);
    sim_inject_disk_fault(sim, process, SIM_DISK_RESUMES);
    await_return(sim_cluster, store);
}

static void clients_work(struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->sql_node_count; i++)
        sim_cluster_work(sim_cluster, i);
}

void slow_disk_run(struct sim_cluster *sim_cluster, uint64_t seed) {
    struct slowness slowness = {0};
    if (seed_chance(seed, "short of CPU", 0.4))
        slowness.pause_us = 1000u * seed_range(seed, "CPU pause", 60, 95);
    else
        slowness.sync_us = 1000u * seed_range(seed, "slow sync", 120, 350);
    const uint32_t store_count = sim_cluster_options(sim_cluster)->store_count;
    const uint32_t store = seed_range(seed, "slow store", 0, store_count - 1);
    if (!outage_await_in_sync(sim_cluster)) return;
    clients_work(sim_cluster);
    if (seed_chance(seed, "all disks slow", 0.3))
        slow_all(sim_cluster, slowness);
    else if (seed_chance(seed, "slow disk stalls", 0.25))
        stall_one(sim_cluster, store);
    else
        slow_one(sim_cluster, store, slowness);
    clients_work(sim_cluster);
    outage_wait(sim_cluster, 2 * (uint64_t)slowness.sync_us); /* The last slow syncs end. */
}
