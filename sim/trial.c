/* sim/trial.c: checks recovery from the loss of all storage nodes or of a whole host.
 *
 * Each check waits until all replicas are in sync, ends several nodes under load, and then restarts
 * them in a chosen order. These outages are scripted because the random faults of sim/run.c hardly
 * ever produce them.
 *
 *   (TRIAL-1) The first node group, which holds the system shard, can restart without the other
 *       groups. Its shards get primaries and their replicas get in sync, even if the outcome of
 *       some transactions is known only to a group that is down (X6).
 *   (TRIAL-2) A replica that has lost its disk never becomes the primary, even if it still counts
 *       as in sync and is the only one running (R5). The audit would notice the lost commits. This
 *       check needs `sync` durability, because a `replicated` cluster would wait forever.
 *   (TRIAL-3) After the last fault, every replica gets back in sync, even if it needs one or more
 *       full copies and no client writes.
 *   (TRIAL-4) In a cluster with several hosts, the permanent loss of one host and its disks loses
 *       no data, and the controller declares its nodes dead in one change (R8). The controller's
 *       own host is never chosen, because the simulated cluster has only one controller.
 */
#include "sim/trial.h"

#define WHOLE_US  3000000 /* The longest wait for all replicas to be in sync before an outage. */
#define LOAD_US   200000
#define ALONE_US  3000000
#define LOOK_US   50000
#define LONELY_US 1500000
#define AGAIN_US  10000000

static void run_for(struct sim_cluster *sim_cluster, uint64_t us) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + us;
    while (sim_step(sim_cluster_sim(sim_cluster), end_us)) {}
}

/* Runs until all replicas in the first `groups` node groups are in sync. Returns false if that
 * takes longer than `us`. */
static bool await_whole(struct sim_cluster *sim_cluster, uint32_t groups, uint64_t us,
                        uint32_t *undecided_out) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + us;
    while (sim_now(sim_cluster_sim(sim_cluster)) < end_us) {
        uint32_t whole = 0, undecided;
        *undecided_out = 0;
        for (uint32_t group = 0; group < groups; group++) {
            whole += sim_cluster_group_is_whole(sim_cluster, group, &undecided);
            *undecided_out += undecided;
        }
        if (whole == groups) return true;
        run_for(sim_cluster, LOOK_US);
    }
    return false;
}

/* Kills all storage nodes at once. Their unsynced writes survive, so no commit is lost in either
 * durability mode. */
static void stores_end(struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (sim_state(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i)) ==
            SIM_UP)
            sim_kill(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i));
}

/* Starts the storage nodes in the bit set `stores` that are down. */
static void stores_begin(struct sim_cluster *sim_cluster, uint64_t stores) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++) {
        uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        bool begins =
            (stores >> i & 1) != 0 && sim_state(sim_cluster_sim(sim_cluster), process) == SIM_DOWN;
        if (begins) sim_start(sim_cluster_sim(sim_cluster), process);
    }
}

/* Kills all storage nodes and restarts only the first node group, which must recover (TRIAL-1). */
static void try_alone(struct sim_cluster *sim_cluster, struct trial_counts *counts) {
    uint32_t undecided;
    uint64_t first = sim_cluster_group(sim_cluster, 0);
    stores_end(sim_cluster);
    run_for(sim_cluster, LOOK_US);
    stores_begin(sim_cluster, first);
    if (!await_whole(sim_cluster, 1, ALONE_US, &undecided))
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "the first node group does not serve alone");
    counts->alone++;
    counts->undecided += undecided;
}

/* Cuts or heals the links from all storage nodes to the controller. The opposite direction is not
 * affected. */
static void cut_words(struct sim_cluster *sim_cluster, enum sim_cut cut) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        sim_cut(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i), 0, cut);
}

/* Wipes the disk of one node, kills all storage nodes, and restarts the empty one first (TRIAL-2).
 * The other nodes are cut off from the controller beforehand, so that no primary can remove the
 * empty replica from the in-sync set. */
static void try_empty(struct sim_cluster *sim_cluster, struct random *random,
                      struct trial_counts *counts) {
    uint32_t store = (uint32_t)random_below(random, sim_cluster_options(sim_cluster)->store_count);
    uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    cut_words(sim_cluster, SIM_CUT);
    sim_kill(sim_cluster_sim(sim_cluster), process);
    sim_cluster_disk_is_new(sim_cluster, store);
    sim_cut(sim_cluster_sim(sim_cluster), process, 0, SIM_HEAL);
    sim_start(sim_cluster_sim(sim_cluster), process);
    run_for(sim_cluster, random_below(random, 50000));
    stores_end(sim_cluster);
    cut_words(sim_cluster, SIM_HEAL);
    sim_start(sim_cluster_sim(sim_cluster), process);
    run_for(sim_cluster, LONELY_US);
    counts->empty++;
}

static uint32_t group_count(const struct sim_cluster *sim_cluster) {
    return sim_cluster_options(sim_cluster)->store_count /
           sim_cluster_options(sim_cluster)->replica_count;
}

static void host_end(struct sim_cluster *sim_cluster, uint32_t host) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    for (uint32_t process = 1; process < sim_cluster_process_count(sim_cluster); process++) {
        if (sim_cluster_host_of(sim_cluster, process) != host) continue;
        if (sim_state(sim_cluster_sim(sim_cluster), process) == SIM_UP)
            sim_kill(sim_cluster_sim(sim_cluster), process);
        if (process <= options->store_count) sim_cluster_disk_is_new(sim_cluster, process - 1);
    }
}

/* Destroys one host with its disks, and checks that every shard gets a primary (TRIAL-4). */
static void try_host(struct sim_cluster *sim_cluster, struct random *random,
                     struct trial_counts *counts) {
    uint32_t host =
        (uint32_t)random_range(random, 1, sim_cluster_options(sim_cluster)->host_count - 1);
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + ALONE_US;
    uint32_t deaths = sim_cluster_deaths(sim_cluster);
    host_end(sim_cluster, host);
    counts->hosts++;
    run_for(sim_cluster, LOOK_US);
    while (!sim_cluster_is_led(sim_cluster) && sim_now(sim_cluster_sim(sim_cluster)) < end_us)
        run_for(sim_cluster, LOOK_US);
    if (!sim_cluster_is_led(sim_cluster))
        history_violation(sim_cluster_history(sim_cluster), FOUND_HOST,
                          "host %u is lost, and a shard that nobody leads now", host);
    if (sim_cluster_deaths(sim_cluster) > deaths + 1)
        history_violation(sim_cluster_history(sim_cluster), FOUND_HOST,
                          "host %u is lost in %u events", host,
                          sim_cluster_deaths(sim_cluster) - deaths);
    for (uint32_t process = 1; process < sim_cluster_process_count(sim_cluster); process++)
        if (sim_state(sim_cluster_sim(sim_cluster), process) == SIM_DOWN)
            sim_start(sim_cluster_sim(sim_cluster), process);
}

enum trial { TRY_NOTHING, TRY_ALONE, TRY_EMPTY, TRY_HOST };

static enum trial trial_choose(const struct sim_cluster_options *options, struct random *random) {
    bool has_groups = options->store_count > options->replica_count;
    if (options->host_count > 1 && random_chance(random, 0.4)) return TRY_HOST;
    if (has_groups && random_chance(random, 0.5)) return TRY_ALONE;
    bool has_others = options->replica_count > 1 && options->durability == DURABILITY_SYNC;
    return has_others && random_chance(random, 0.3) ? TRY_EMPTY : TRY_NOTHING;
}

void trial_run(struct sim_cluster *sim_cluster, uint64_t seed, struct trial_counts *counts) {
    struct random random;
    uint32_t undecided;
    random_open(&random, seed ^ 0x7219);
    enum trial trial = trial_choose(sim_cluster_options(sim_cluster), &random);
    if (trial == TRY_NOTHING ||
        !await_whole(sim_cluster, group_count(sim_cluster), WHOLE_US, &undecided))
        return;
    run_for(sim_cluster, LOAD_US);
    /* Destroy a disk only if all replicas are still in sync. Otherwise it could hold the only copy
     * of a commit. */
    if (trial != TRY_ALONE &&
        !await_whole(sim_cluster, group_count(sim_cluster), LOOK_US, &undecided))
        return;
    switch (trial) {
    case TRY_ALONE: try_alone(sim_cluster, counts); break;
    case TRY_EMPTY: try_empty(sim_cluster, &random, counts); break;
    case TRY_HOST: try_host(sim_cluster, &random, counts); break;
    case TRY_NOTHING: break;
    }
    stores_begin(sim_cluster, UINT64_MAX);
}

void trial_end(struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    uint32_t undecided;
    for (uint32_t i = 0; i < options->store_count; i++)
        if (sim_state(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i)) !=
            SIM_UP)
            return; /* A node with a corrupted disk is allowed to stay down (CHECKER-3). */
    if (!await_whole(sim_cluster, options->store_count / options->replica_count, AGAIN_US,
                     &undecided))
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "not all replicas are in sync %d us after the audit", AGAIN_US);
}
