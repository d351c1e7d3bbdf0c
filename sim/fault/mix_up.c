/* mix_up.c: starts storage nodes with stale and foreign directories, and checks the result.
 *
 *   (MIX-UP-1) An old copy of a directory, or of its redo log alone, never becomes a primary, even
 *       if it is the only replica that runs after a full stop. The audit would notice the lost
 *       commits. The node is rebuilt when the others return. It also accepts its true directory
 *       again.
 *   (MIX-UP-2) A node stops for good if it has the directory of another node or another cluster.
 *   (MIX-UP-3) A copy that was taken while the controller was down destroys no commit. It waits for
 *       the other replicas, and then catches up (R5). Only if they are late in `sync` mode does it
 *       lead, and they then stop (BACKUP-REPLICA-7).
 */
#include "sim/fault/mix_up.h"

#include "sim/core/disk.h"
#include "sim/fault/outage.h"

#define LOAD_US 30000
/* The time within which the controller learns and stores the log floors (LOG-FLOOR-1). */
#define FLOORS_US 1300000
/* A restarted controller waits two seconds for the replicas that it believes to be alive. */
#define ABSENT_US 2500000
/* These lie below and above the five seconds for which a returned replica waits in `sync` mode. */
#define IN_TIME_US 4000000
#define ALONE_US   5500000
#define REFUSE_US  1000000
#define REST_US    300000 /* By then all replicas have logged which records are confirmed. */

struct mix_up {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    uint32_t store, process; /* The node that gets the wrong directory. */
    struct sim_disk *disk, *wrong, *right;
    bool has_floors; /* The controller has stored how far the logs went after the copy (N4b). */
};

/* Returns the sum of the positions that the node's replicas have appended or applied. */
static uint64_t positions(const struct mix_up *mix_up, enum inspect_position which) {
    const struct store *store =
        sim_machine_of(mix_up->sim, (uint16_t)(NODE_STORAGE_FIRST + mix_up->store));
    return store == NULL ? 0 : inspect_position_sum(store, which);
}

/* Copies the node's directory, and lets the cluster move on. Returns false if it has not. */
static bool copy_take(struct mix_up *mix_up) {
    struct sim_cluster *sim_cluster = mix_up->sim_cluster;
    uint64_t copied = positions(mix_up, INSPECT_APPENDED);
    sim_disk_copy(mix_up->wrong, mix_up->disk, SIM_ALL_FILES);
    if (random_chance(&mix_up->random, 0.4)) { /* The copy is one of an earlier incarnation. */
        sim_kill(mix_up->sim, mix_up->process);
        sim_start(mix_up->sim, mix_up->process);
        outage_wait(sim_cluster, LOAD_US);
        return outage_await_in_sync(sim_cluster);
    }
    outage_wait(sim_cluster, LOAD_US);
    if (positions(mix_up, INSPECT_APPLIED) <= copied) return false;
    bool is_orderly = random_chance(&mix_up->random, 0.8);
    outage_wait(sim_cluster, is_orderly ? LOAD_US : FLOORS_US);
    if (is_orderly) sim_cluster_flush_controller(sim_cluster);
    mix_up->has_floors = true;
    return true;
}

/* Stops the cluster, puts an old copy back, and starts that node first (MIX-UP-1). */
static void start_stale_first(struct mix_up *mix_up, struct mix_up_counts *counts) {
    struct sim_cluster *sim_cluster = mix_up->sim_cluster;
    if (!copy_take(mix_up) || !outage_is_in_sync(sim_cluster)) return;
    outage_kill_controller_and_stores(sim_cluster);
    sim_disk_copy(mix_up->right, mix_up->disk, SIM_ALL_FILES);
    /* A newer checkpoint has the right incarnation, so only the floors reveal an old log. */
    bool is_log_only = mix_up->has_floors && random_chance(&mix_up->random, 0.5);
    sim_disk_copy(mix_up->disk, mix_up->wrong, is_log_only ? SIM_LOG_FILES : SIM_ALL_FILES);
    sim_cluster_allow_stop(sim_cluster, mix_up->process);
    sim_start(mix_up->sim, 0);
    sim_start(mix_up->sim, mix_up->process);
    outage_wait(sim_cluster, ALONE_US);
    counts->stale++;
    bool is_only_copy = sim_cluster_options(sim_cluster)->replica_count == 1;
    bool is_up = sim_state(mix_up->sim, mix_up->process) == SIM_UP;
    /* The node leads if its checkpoint has all that the old log lacks, or because of a deliberate
     * bug. Its true directory is then the old copy, and the audit must see the result. */
    if (is_up && sim_cluster_leads(sim_cluster, mix_up->store)) return;
    if (!is_only_copy && random_chance(&mix_up->random, 0.7)) return;
    if (is_up) sim_kill(mix_up->sim, mix_up->process);
    sim_disk_copy(mix_up->disk, mix_up->right, SIM_ALL_FILES);
}

/* Forms a second cluster, and copies the directory of its node with the same number. Returns false
 * if that cluster has not formed. */
static bool copy_from_other_cluster(struct mix_up *mix_up) {
    struct sim_cluster_options options = *sim_cluster_options(mix_up->sim_cluster);
    options.seed = ~options.seed;
    options.sql_node_count = 0;
    options.faults = *sim_faults(mix_up->sim);
    struct sim_cluster *other = sim_cluster_open(&options);
    sim_cluster_start(other);
    /* A directory belongs to no cluster until its node has been admitted. */
    const bool is_formed = outage_await_in_sync(other);
    sim_disk_copy(mix_up->wrong, sim_disk_of(sim_cluster_sim(other), mix_up->process),
                  SIM_ALL_FILES);
    sim_cluster_close(other);
    return is_formed;
}

/* Restarts a node with a foreign directory, and then with its own (MIX-UP-2). */
static void start_foreign(struct mix_up *mix_up, struct mix_up_counts *counts) {
    struct sim_cluster *sim_cluster = mix_up->sim_cluster;
    uint32_t store_count = sim_cluster_options(sim_cluster)->store_count;
    uint32_t neighbour =
        sim_cluster_process_of_store(sim_cluster, (mix_up->store + 1) % store_count);
    if (store_count > 1 && random_chance(&mix_up->random, 0.5))
        sim_disk_copy(mix_up->wrong, sim_disk_of(mix_up->sim, neighbour), SIM_ALL_FILES);
    else if (!copy_from_other_cluster(mix_up))
        return;
    sim_kill(mix_up->sim, mix_up->process);
    sim_disk_copy(mix_up->right, mix_up->disk, SIM_ALL_FILES);
    sim_disk_copy(mix_up->disk, mix_up->wrong, SIM_ALL_FILES);
    sim_cluster_allow_stop(sim_cluster, mix_up->process);
    sim_start(mix_up->sim, mix_up->process);
    counts->foreign++;
    if (!outage_await_stop(sim_cluster, mix_up->process, REFUSE_US)) {
        history_violation(sim_cluster_history(sim_cluster), FOUND_IDENTITY,
                          "node %u runs with a foreign directory",
                          NODE_STORAGE_FIRST + mix_up->store);
        return;
    }
    sim_disk_copy(mix_up->disk, mix_up->right, SIM_ALL_FILES);
}

void mix_up_run(struct sim_cluster *sim_cluster, uint64_t seed, struct mix_up_counts *counts) {
    struct mix_up mix_up = {.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    mix_up.random = seed_stream(seed, "mix up actions");
    const bool *has = sim_cluster_options(sim_cluster)->has;
    mix_up.store =
        (uint32_t)random_below(&mix_up.random, sim_cluster_options(sim_cluster)->store_count);
    mix_up.process = sim_cluster_process_of_store(sim_cluster, mix_up.store);
    mix_up.disk = sim_disk_of(mix_up.sim, mix_up.process);
    mix_up.wrong = sim_disk_open(mix_up.sim);
    mix_up.right = sim_disk_open(mix_up.sim);
    if (has[FEATURE_OLD_COPY] && outage_await_in_sync(sim_cluster)) {
        start_stale_first(&mix_up, counts);
        outage_start_all(sim_cluster);
    }
    if (has[FEATURE_FOREIGN_COPY] && outage_await_in_sync(sim_cluster)) {
        start_foreign(&mix_up, counts);
        outage_start_all(sim_cluster);
    }
    sim_disk_close(mix_up.wrong);
    sim_disk_close(mix_up.right);
}

/* Stops the whole cluster, and puts back a copy that no floor reveals. Returns false if the cluster
 * has not moved on since that copy. */
static bool unrecognized_put_back(struct mix_up *mix_up) {
    struct sim_cluster *sim_cluster = mix_up->sim_cluster;
    sim_kill(mix_up->sim, 0);
    uint64_t copied = positions(mix_up, INSPECT_APPENDED);
    sim_disk_copy(mix_up->wrong, mix_up->disk, SIM_ALL_FILES);
    sim_cluster_work(sim_cluster, 0);
    outage_wait(sim_cluster, LOAD_US);
    sim_cluster_quiet(sim_cluster);
    outage_wait(sim_cluster, REST_US);
    if (positions(mix_up, INSPECT_APPLIED) <= copied) return false;
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++)
        if (sim_state(mix_up->sim, process) != SIM_DOWN) sim_kill(mix_up->sim, process);
    sim_disk_copy(mix_up->disk, mix_up->wrong, SIM_ALL_FILES);
    sim_cluster_forget_points(sim_cluster);
    return true;
}

/* Starts the unrecognized copy alone, and then the other replicas (MIX-UP-3). */
static void start_unrecognized_first(struct mix_up *mix_up) {
    struct sim_cluster *sim_cluster = mix_up->sim_cluster;
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct history *history = sim_cluster_history(sim_cluster);
    sim_start(mix_up->sim, 0);
    if (random_chance(&mix_up->random, 0.5)) outage_wait(sim_cluster, ABSENT_US);
    sim_start(mix_up->sim, mix_up->process);
    bool are_others_late = random_chance(&mix_up->random, 0.5);
    outage_wait(sim_cluster, are_others_late ? ALONE_US : IN_TIME_US);
    bool leads = sim_cluster_leads(sim_cluster, mix_up->store);
    bool should_lead = are_others_late && options->durability == DURABILITY_SYNC;
    if (should_lead && !leads)
        history_violation(history, FOUND_PROGRESS, "the wait for the other replicas does not end");
    if (leads && !should_lead)
        history_violation(history, FOUND_IDENTITY, "an old copy leads without the other replicas");
    for (uint32_t i = 0; i < options->store_count; i++) {
        uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        if (i == mix_up->store) continue;
        if (leads) sim_cluster_allow_stop(sim_cluster, process);
        sim_start(mix_up->sim, process);
        if (leads && !outage_await_stop(sim_cluster, process, ABSENT_US))
            history_violation(history, FOUND_IDENTITY, "node %u follows an old copy",
                              NODE_STORAGE_FIRST + i);
    }
    if (!leads) outage_check_resync(sim_cluster);
}

void mix_up_run_last(struct sim_cluster *sim_cluster, uint64_t seed, struct mix_up_counts *counts) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct mix_up mix_up = {.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    mix_up.random = seed_stream(seed, "recent copy actions");
    if (!outage_is_in_sync(sim_cluster) || sim_state(mix_up.sim, 0) != SIM_UP) return;
    mix_up.store = (uint32_t)random_below(&mix_up.random, options->store_count);
    mix_up.process = sim_cluster_process_of_store(sim_cluster, mix_up.store);
    mix_up.disk = sim_disk_of(mix_up.sim, mix_up.process);
    mix_up.wrong = sim_disk_open(mix_up.sim);
    if (unrecognized_put_back(&mix_up)) {
        start_unrecognized_first(&mix_up);
        counts->unrecognized++;
    }
    sim_disk_close(mix_up.wrong);
}
