/* power.c: aims power failures at commits in several shards. The invariants are in power.h. */
#include "sim/fault/power.h"

#include "sim/fault/outage.h"

#define FAILOVER_US    1000000
#define ALONE_US       400000
#define DRAIN_US       8000000
#define COMMIT_WAIT_US 300000
/* Logs are synced within 10 ms, so a failure later than this after a commit cannot harm it. */
#define DELAY_US_MAX 15000

/* Runs until a shard has answered a PREPARE, and then for a random short time. */
static void run_into_commit(struct sim_cluster *sim_cluster, struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct checker *checker = sim_cluster_checker(sim_cluster);
    uint64_t prepared = checker->prepared + random_range(random, 1, 20);
    uint64_t end_us = sim_now(sim) + COMMIT_WAIT_US;
    while (checker->prepared < prepared && sim_step(sim, end_us)) {}
    end_us = sim_now(sim) + random_below(random, DELAY_US_MAX >> random_below(random, 5));
    while (sim_step(sim, end_us)) {}
}

static void cut_power(struct sim *sim, uint32_t process) {
    if (sim_state(sim, process) != SIM_DOWN) sim_crash(sim, process);
}

static void act_drain(void *machine, uint64_t now_us, struct effects *out) {
    store_drain(machine, now_us, now_us + DRAIN_US, out);
}

/* Kills a storage node, whose log thus survives. The others lose power when the controller has
 * declared it dead, and their disks are too slow to sync anything until then (POWER-3). */
static void fail_after_failover(struct sim_cluster *sim_cluster, uint32_t first) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint32_t count = sim_cluster_options(sim_cluster)->store_count;
    uint32_t first_process = sim_cluster_process_of_store(sim_cluster, first);
    if (sim_state(sim, first_process) != SIM_DOWN) sim_kill(sim, first_process);
    for (uint32_t i = 0; i < count; i++)
        sim_inject_disk_fault(sim, sim_cluster_process_of_store(sim_cluster, i), SIM_DISK_STALLS);
    uint64_t end_us = sim_now(sim) + FAILOVER_US;
    while (sim_cluster_members(sim_cluster)->stores[first].is_live && sim_step(sim, end_us)) {}
    for (uint32_t i = 0; i < count; i++) {
        cut_power(sim, sim_cluster_process_of_store(sim_cluster, i));
        sim_inject_disk_fault(sim, sim_cluster_process_of_store(sim_cluster, i), SIM_DISK_RESUMES);
    }
}

void power_fail(struct sim_cluster *sim_cluster, struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    /* This node always fails. Sometimes it is just handing over its primaries (E2). */
    uint32_t first = (uint32_t)random_below(random, options->store_count);
    uint32_t first_process = sim_cluster_process_of_store(sim_cluster, first);
    if (random_chance(random, 0.25) && sim_state(sim, first_process) == SIM_UP)
        sim_act(sim, (uint16_t)(NODE_STORAGE_FIRST + first), act_drain);
    run_into_commit(sim_cluster, random);
    sim_cluster_history(sim_cluster)->power_failures++;
    if (random_chance(random, 0.15)) {
        fail_after_failover(sim_cluster, first);
        return;
    }
    if (random_chance(random, 0.5)) {
        for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++)
            cut_power(sim, process);
        return;
    }
    /* The SQL daemons survive, and go on with commits whose records may be lost. */
    bool hits_all = random_chance(random, 0.5);
    for (uint32_t store = 0; store < options->store_count; store++)
        if (hits_all || store == first || random_chance(random, 0.7))
            cut_power(sim, sim_cluster_process_of_store(sim_cluster, store));
}

/* Returns the primary of a shard that is in `sync` mode although the dead storage node `store` is
 * still its in-sync backup (R7), or 0 if there is none. */
static uint16_t primary_in_switch(const struct members_checker *seen, uint32_t store) {
    uint16_t node = (uint16_t)(NODE_STORAGE_FIRST + store);
    for (uint32_t i = 0; i < seen->shard_count && !seen->stores[store].is_live; i++) {
        const struct configuration_shard *shard = &seen->shards[i];
        if (shard->durability == DURABILITY_SYNC && shard->primary != node &&
            configuration_replica_find(shard, node) != NULL)
            return shard->primary;
    }
    return 0;
}

void power_fail_one(struct sim_cluster *sim_cluster, struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    if (options->replica_count != 2 || !random_chance(random, 0.4)) return;
    uint32_t store = (uint32_t)random_below(random, options->store_count);
    uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    run_into_commit(sim_cluster, random);
    if (!outage_is_in_sync(sim_cluster)) return;
    sim_crash(sim, process);
    uint64_t end_us = sim_now(sim) + FAILOVER_US;
    uint16_t primary = 0;
    while (primary == 0 && sim_step(sim, end_us))
        primary = primary_in_switch(sim_cluster_members(sim_cluster), store);
    if (primary != 0)
        sim_kill(sim, sim_cluster_process_of_store(sim_cluster, primary - NODE_STORAGE_FIRST));
    sim_start(sim, process);
    outage_wait(sim_cluster, ALONE_US);
    outage_start_all(sim_cluster);
    (void)outage_await_in_sync(sim_cluster);
}
