/* sim/power.c: aims power failures at commits in several shards. The invariants are in power.h. */
#include "sim/power.h"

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
