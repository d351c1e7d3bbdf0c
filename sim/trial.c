/* sim/trial.c: what must a cluster bear whose storage nodes have all ended?
 *
 *   whole -> under load all storage nodes end -> some come back -> what they must do alone
 *         -> the others come back
 *
 * Faults by chance (sim/run.c) hardly ever leave one node group away for long while the other is
 * whole, nor a member back before all others and with nothing on its disk.
 *
 *   (TRIAL-1) The first node group, which has the system shard, serves alone: it leads its shards,
 *       and its replicas are in sync again, whatever transactions the other group took along (X6).
 *   (TRIAL-2) A listed member that holds nothing leads nobody, however long it is the only one
 *       (R5): what was acknowledged is there at the end. Not in `replicated`: there such a member
 *       is waited for, for ever.
 *   (TRIAL-3) After the last fault every replica is in sync again, also who needs a copy for it,
 *       or a second one, and though nobody writes.
 *   (TRIAL-4) A host that is lost for ever, with its disks, costs no row where there are others,
 *       and is one decision (R8). It is not the host of meta, which has no other.
 */
#include "sim/trial.h"

#define WHOLE_US  3000000 /* until all is in sync */
#define LOAD_US   200000
#define ALONE_US  3000000
#define LOOK_US   50000
#define LONELY_US 1500000
#define AGAIN_US  10000000

static void run_for(struct sim_cluster *sim_cluster, uint64_t us) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + us;
    while (sim_step(sim_cluster_sim(sim_cluster), end_us)) {}
}

/* false: not in that time. */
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

/* kill -9, all at once: also in `replicated` nothing is lost. */
static void stores_end(struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (sim_state(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i)) ==
            SIM_UP)
            sim_kill(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i));
}

/* Those of a set of bits. */
static void stores_begin(struct sim_cluster *sim_cluster, uint64_t stores) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++) {
        uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        bool begins =
            (stores >> i & 1) != 0 && sim_state(sim_cluster_sim(sim_cluster), process) == SIM_DOWN;
        if (begins) sim_start(sim_cluster_sim(sim_cluster), process);
    }
}

/* TRIAL-1 */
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

/* What storage nodes tell meta; what it tells them arrives. */
static void cut_words(struct sim_cluster *sim_cluster, enum sim_cut cut) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        sim_cut(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i), 0, cut);
}

/* (TRIAL-2) Its primary cannot have it unlisted before all end. */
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

/* TRIAL-4 */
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
    /* one that has left the set meanwhile is no other copy of what a disk loses */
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
            return; /* its disk has rotted (CHECKER-3) */
    if (!await_whole(sim_cluster, options->store_count / options->replica_count, AGAIN_US,
                     &undecided))
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "not all replicas are in sync %d us after the audit", AGAIN_US);
}
