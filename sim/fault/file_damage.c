/* file_damage.c: damages the sorted files of a healthy cluster under load.
 *
 *   (FILE-DAMAGE-1) A node that finds damage is rebuilt if its peers are healthy.
 *   (FILE-DAMAGE-2) If all disks return wrong bits, a replica of each shard keeps its files. The
 *       disks then heal, so the audit must find every row.
 */
#include "sim/fault/file_damage.h"

#include "sim/core/disk.h"
#include "sim/fault/outage.h"

#define POLL_US    100000
#define NOTICE_US  500000
#define ENDURE_US  1500000
#define REBUILD_US 15000000 /* Hand-overs may wait 10 s for old snapshots. */

static bool has_found_damage(const struct sim *sim, uint32_t store) {
    const struct store *machine = sim_machine_of(sim, (uint16_t)(NODE_STORAGE_FIRST + store));
    return machine != NULL && inspect_is_damaged(machine);
}

static void damage_one(struct sim_cluster *sim_cluster, struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint32_t store =
        (uint32_t)random_below(random, sim_cluster_options(sim_cluster)->store_count);
    const uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    sim_cluster_damage_sorted(sim_cluster, store);
    if (random_chance(random, 0.3)) {
        sim_kill(sim, process);
        sim_start(sim, process);
    }
    sim_run_for(sim, NOTICE_US);
    sim_disk_heal(sim_disk_of(sim, process));
    sim_run_for(sim, 2 * POLL_US);
    const uint64_t end_us = sim_now(sim) + REBUILD_US;
    while (has_found_damage(sim, store) && sim_now(sim) < end_us) sim_run_for(sim, POLL_US);
    if (has_found_damage(sim, store))
        history_violation(sim_cluster_history(sim_cluster), FOUND_DISK,
                          "node %u keeps a damaged file although its peers are healthy",
                          NODE_STORAGE_FIRST + store);
}

static void damage_all(struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint64_t wipes = sim_counts(sim)->wipes, end_us = sim_now(sim) + ENDURE_US;
    for (uint32_t i = 0; i < options->store_count; i++) sim_cluster_damage_sorted(sim_cluster, i);
    while (sim_step(sim, end_us)) {
        if (options->replica_count > 1 || sim_counts(sim)->wipes == wipes) continue;
        history_violation(sim_cluster_history(sim_cluster), FOUND_DISK,
                          "the only replica of a shard has discarded its files");
        return;
    }
    outage_kill_controller_and_stores(sim_cluster);
    for (uint32_t i = 0; i < options->store_count; i++)
        sim_disk_heal(sim_disk_of(sim, sim_cluster_process_of_store(sim_cluster, i)));
    outage_start_all(sim_cluster);
}

void file_damage_run(struct sim_cluster *sim_cluster, uint64_t seed) {
    struct random random = seed_stream(seed, "file damage actions");
    if (!outage_await_in_sync(sim_cluster)) return;
    if (sim_cluster_options(sim_cluster)->replica_count > 1 && random_chance(&random, 0.6))
        damage_one(sim_cluster, &random);
    else
        damage_all(sim_cluster);
    (void)outage_await_in_sync(sim_cluster);
}
