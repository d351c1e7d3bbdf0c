/* outage.c: checks recovery from the loss of all storage nodes or of a whole host.
 *
 * Each check waits until all replicas are in sync, ends several nodes under load, and then restarts
 * them in a chosen order. These outages are scripted because the random faults of sim/run.c hardly
 * ever produce them.
 *
 *   (OUTAGE-1) The first node group, which holds the system shard, can restart without the other
 *       groups. Its shards get primaries and their replicas get in sync, even if the outcome of
 *       some transactions is known only to a group that is down (X6).
 *   (OUTAGE-2) A replica that has lost its disk never becomes the primary, even if it still counts
 *       as in sync and is the only one running (R5). The audit would notice the lost commits.
 *   (OUTAGE-3) After the last fault, every replica gets back in sync, even if it needs one or more
 *       full copies and no client writes.
 *   (OUTAGE-4) In a cluster with several hosts, the permanent loss of one host and its disks loses
 *       no data, and the controller declares its nodes dead in one change (R8). The controller's
 *       own host is never chosen, because the simulated cluster has only one controller.
 */
#include "sim/fault/outage.h"

/* The longest wait for all replicas to be in sync before an outage. */
#define IN_SYNC_US     3000000
#define LOAD_US        200000
#define ALONE_US       3000000
#define POLL_US        50000
#define EMPTY_ALONE_US 5500000 /* This outlasts the wait for the other replicas (R5). */
#define RESYNC_US      10000000

void outage_wait(struct sim_cluster *sim_cluster, uint64_t us) {
    sim_run_for(sim_cluster_sim(sim_cluster), us);
}

/* Runs until all replicas in the first `groups` node groups are in sync. Returns false if that
 * takes longer than `us`. */
static bool await_in_sync(struct sim_cluster *sim_cluster, uint32_t groups, uint64_t us,
                          uint32_t *undecided_out) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + us;
    while (sim_now(sim_cluster_sim(sim_cluster)) < end_us) {
        uint32_t whole = 0, undecided;
        *undecided_out = 0;
        for (uint32_t group = 0; group < groups; group++) {
            whole += sim_cluster_group_is_in_sync(sim_cluster, group, &undecided);
            *undecided_out += undecided;
        }
        if (whole == groups) return true;
        outage_wait(sim_cluster, POLL_US);
    }
    return false;
}

/* Kills all storage nodes at once. Their unsynced writes survive, so no commit is lost in either
 * durability mode. */
static void stores_kill(struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (sim_state(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i)) ==
            SIM_UP)
            sim_kill(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i));
}

/* Starts the storage nodes in the bit set `stores` that are down. */
static void stores_start(struct sim_cluster *sim_cluster, uint64_t stores) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++) {
        uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        bool begins =
            (stores >> i & 1) != 0 && sim_state(sim_cluster_sim(sim_cluster), process) == SIM_DOWN;
        if (begins) sim_start(sim_cluster_sim(sim_cluster), process);
    }
}

/* Kills all storage nodes and restarts only the first node group, which must recover (OUTAGE-1). */
static void restart_first_group(struct sim_cluster *sim_cluster, struct outage_counts *counts) {
    uint32_t undecided = 0;
    uint64_t first = sim_cluster_group(sim_cluster, 0);
    stores_kill(sim_cluster);
    outage_wait(sim_cluster, POLL_US);
    stores_start(sim_cluster, first);
    if (!await_in_sync(sim_cluster, 1, ALONE_US, &undecided))
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "the first node group did not recover while the others were down");
    counts->alone++;
    counts->undecided += undecided;
}

/* Cuts or heals the links from all storage nodes to the controller. The opposite direction is not
 * affected. */
static void cut_from_controller(struct sim_cluster *sim_cluster, enum sim_cut cut) {
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        sim_cut(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i), 0, cut);
}

/* Wipes the disk of one node, kills all storage nodes, and restarts the empty one first (OUTAGE-2).
 * The other nodes are cut off from the controller beforehand, so that no primary can remove the
 * empty replica from the in-sync set. */
static void restart_empty_first(struct sim_cluster *sim_cluster, struct random *random,
                                struct outage_counts *counts) {
    uint32_t store = (uint32_t)random_below(random, sim_cluster_options(sim_cluster)->store_count);
    uint32_t process = sim_cluster_process_of_store(sim_cluster, store);
    cut_from_controller(sim_cluster, SIM_CUT);
    sim_kill(sim_cluster_sim(sim_cluster), process);
    sim_cluster_replace_disk(sim_cluster, store);
    sim_cut(sim_cluster_sim(sim_cluster), process, 0, SIM_HEAL);
    sim_start(sim_cluster_sim(sim_cluster), process);
    outage_wait(sim_cluster, random_below(random, 50000));
    stores_kill(sim_cluster);
    cut_from_controller(sim_cluster, SIM_HEAL);
    sim_start(sim_cluster_sim(sim_cluster), process);
    outage_wait(sim_cluster, EMPTY_ALONE_US);
    counts->empty++;
}

static uint32_t group_count(const struct sim_cluster *sim_cluster) {
    return sim_cluster_options(sim_cluster)->store_count /
           sim_cluster_options(sim_cluster)->replica_count;
}

bool outage_is_in_sync(struct sim_cluster *sim_cluster) {
    uint32_t undecided;
    for (uint32_t group = 0; group < group_count(sim_cluster); group++)
        if (!sim_cluster_group_is_in_sync(sim_cluster, group, &undecided)) return false;
    return true;
}

bool outage_await_in_sync(struct sim_cluster *sim_cluster) {
    uint32_t undecided;
    return await_in_sync(sim_cluster, group_count(sim_cluster), IN_SYNC_US, &undecided);
}

bool outage_await_stop(struct sim_cluster *sim_cluster, uint32_t process, uint64_t us) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint64_t end_us = sim_now(sim) + us;
    while (sim_state(sim, process) != SIM_DOWN)
        if (!sim_step(sim, end_us)) return false;
    return true;
}

void outage_kill_controller_and_stores(struct sim_cluster *sim_cluster) {
    if (sim_state(sim_cluster_sim(sim_cluster), 0) == SIM_UP)
        sim_kill(sim_cluster_sim(sim_cluster), 0);
    stores_kill(sim_cluster);
}

void outage_start_all(struct sim_cluster *sim_cluster) {
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++)
        if (sim_state(sim_cluster_sim(sim_cluster), process) == SIM_DOWN)
            sim_start(sim_cluster_sim(sim_cluster), process);
}

bool outage_command(struct sim_cluster *sim_cluster, struct admin command, uint64_t us) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct members_checker *seen = sim_cluster_members(sim_cluster);
    struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_TOOL_FIRST},
                              .admin = command};
    message.admin.nonce = sim_now(sim);
    for (const uint64_t end_us = sim_now(sim) + us; sim_now(sim) < end_us;) {
        message.header.to_node = sim_cluster_leader(sim_cluster);
        sim_inject(sim, &message);
        outage_wait(sim_cluster, POLL_US);
        if (seen->reply_nonce == message.admin.nonce && seen->reply_status == STATUS_OK)
            return true;
    }
    return false;
}

static void host_end(struct sim_cluster *sim_cluster, uint32_t host) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    for (uint32_t process = 1; process < sim_cluster_process_count(sim_cluster); process++) {
        if (sim_cluster_host_of(sim_cluster, process) != host) continue;
        if (sim_state(sim_cluster_sim(sim_cluster), process) == SIM_UP)
            sim_kill(sim_cluster_sim(sim_cluster), process);
        if (process <= options->store_count) sim_cluster_replace_disk(sim_cluster, process - 1);
    }
}

/* Destroys one host with its disks, and checks that every shard gets a primary (OUTAGE-4). */
static void lose_host(struct sim_cluster *sim_cluster, struct random *random,
                      struct outage_counts *counts) {
    uint32_t host =
        (uint32_t)random_range(random, 1, sim_cluster_options(sim_cluster)->host_count - 1);
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + ALONE_US;
    uint32_t deaths = sim_cluster_deaths(sim_cluster);
    host_end(sim_cluster, host);
    counts->hosts++;
    outage_wait(sim_cluster, POLL_US);
    while (!sim_cluster_has_primaries(sim_cluster) &&
           sim_now(sim_cluster_sim(sim_cluster)) < end_us)
        outage_wait(sim_cluster, POLL_US);
    if (!sim_cluster_has_primaries(sim_cluster))
        history_violation(sim_cluster_history(sim_cluster), FOUND_HOST,
                          "a shard has no primary after the loss of host %u", host);
    if (sim_cluster_deaths(sim_cluster) > deaths + 1)
        history_violation(sim_cluster_history(sim_cluster), FOUND_HOST,
                          "the loss of host %u took %u configuration changes instead of 1", host,
                          sim_cluster_deaths(sim_cluster) - deaths);
    outage_start_all(sim_cluster);
}

enum outage { OUTAGE_NONE, OUTAGE_ONE_GROUP, OUTAGE_EMPTY_FIRST, OUTAGE_HOST };

static enum outage outage_choose(const struct sim_cluster_options *options, struct random *random) {
    bool has_groups = options->store_count > options->replica_count;
    if (options->host_count > 1 && random_chance(random, 0.4)) return OUTAGE_HOST;
    if (has_groups && random_chance(random, 0.5)) return OUTAGE_ONE_GROUP;
    bool has_others = options->replica_count > 1;
    return has_others && random_chance(random, 0.3) ? OUTAGE_EMPTY_FIRST : OUTAGE_NONE;
}

void outage_run(struct sim_cluster *sim_cluster, uint64_t seed, struct outage_counts *counts) {
    uint32_t undecided;
    struct random random = seed_stream(seed, "outage actions");
    enum outage outage = outage_choose(sim_cluster_options(sim_cluster), &random);
    if (outage == OUTAGE_NONE || !outage_await_in_sync(sim_cluster)) return;
    outage_wait(sim_cluster, LOAD_US);
    /* Destroy a disk only if all replicas are still in sync. Otherwise it could hold the only copy
     * of a commit. */
    if (outage != OUTAGE_ONE_GROUP &&
        !await_in_sync(sim_cluster, group_count(sim_cluster), POLL_US, &undecided))
        return;
    switch (outage) {
    case OUTAGE_ONE_GROUP: restart_first_group(sim_cluster, counts); break;
    case OUTAGE_EMPTY_FIRST: restart_empty_first(sim_cluster, &random, counts); break;
    case OUTAGE_HOST: lose_host(sim_cluster, &random, counts); break;
    case OUTAGE_NONE: break;
    }
    stores_start(sim_cluster, UINT64_MAX);
}

void outage_check_resync(struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    uint32_t undecided;
    for (uint32_t i = 0; i < options->store_count; i++)
        if (sim_state(sim_cluster_sim(sim_cluster), sim_cluster_process_of_store(sim_cluster, i)) !=
            SIM_UP)
            return; /* A node with a corrupted disk is allowed to stay down (CHECKER-3). */
    if (!await_in_sync(sim_cluster, options->store_count / options->replica_count, RESYNC_US,
                       &undecided))
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "not all replicas are in sync %d us after the audit", RESYNC_US);
}
