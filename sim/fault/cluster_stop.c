/* cluster_stop.c: seals the logs under load, and then cuts the power of one host after the other.
 *
 * The controller runs until the end, so it sees every host go. All shards must then serve without
 * the storage nodes of any one host, and the audit accepts no lost commit in either durability
 * mode.
 */
#include "sim/fault/cluster_stop.h"

#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define STALL_US 400000 /* Too short for a disk to be given up (R10). */
#define TURN_US  700000
#define SEAL_US  3000000
#define START_US 8000000
#define POLL_US  50000

static void disks_inject(struct sim_cluster *sim_cluster, enum sim_disk_fault fault) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        sim_inject_disk_fault(sim_cluster_sim(sim_cluster),
                              sim_cluster_process_of_store(sim_cluster, i), fault);
}

static void host_cut_power(struct sim_cluster *sim_cluster, uint32_t host) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    for (uint32_t process = 1; process < sim_cluster_process_count(sim_cluster); process++)
        if (sim_cluster_host_of(sim_cluster, process) == host &&
            sim_state(sim, process) != SIM_DOWN)
            sim_crash(sim, process);
}

/* The disks are slow at first, so that the order meets logs that are not synced. */
static bool logs_seal(struct sim_cluster *sim_cluster) {
    const struct admin seal = {.command = ADMIN_SEAL};
    disks_inject(sim_cluster, SIM_DISK_STALLS);
    if (outage_command(sim_cluster, seal, STALL_US)) return true;
    disks_inject(sim_cluster, SIM_DISK_RESUMES);
    return outage_command(sim_cluster, seal, SEAL_US);
}

static bool serves_without(struct sim_cluster *sim_cluster, uint32_t missing_host) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    sim_start(sim, 0);
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++) {
        const uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        if (sim_cluster_host_of(sim_cluster, process) != missing_host) sim_start(sim, process);
    }
    for (const uint64_t end_us = sim_now(sim) + START_US; sim_now(sim) < end_us;) {
        outage_wait(sim_cluster, POLL_US);
        if (sim_cluster_has_primaries(sim_cluster)) return true;
    }
    return false;
}

void cluster_stop_run(struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct history *history = sim_cluster_history(sim_cluster);
    struct random random = seed_stream(options->seed, "cluster stop");
    if (!outage_await_in_sync(sim_cluster)) return;
    outage_wait(sim_cluster, random_below(&random, TURN_US));
    if (!logs_seal(sim_cluster)) {
        history_violation(history, FOUND_PROGRESS, "the logs were not sealed");
        return;
    }
    const uint32_t first = (uint32_t)random_below(&random, options->host_count);
    for (uint32_t i = 0; i < options->host_count; i++) {
        host_cut_power(sim_cluster, (first + i) % options->host_count);
        outage_wait(sim_cluster, random_below(&random, TURN_US));
    }
    sim_crash(sim_cluster_sim(sim_cluster), 0);
    disks_inject(sim_cluster, SIM_DISK_RESUMES);
    const uint32_t missing = (uint32_t)random_below(&random, options->host_count);
    if (!serves_without(sim_cluster, missing))
        history_violation(history, FOUND_HOST, "the stopped cluster does not start without host %u",
                          missing);
    outage_start_all(sim_cluster);
}
