/* sim/run.c: the phases of one seed, and the faults that are injected during them.
 *
 *   1. The cluster starts, and the clients make their first commits.
 *   2. The clients work while faults are injected.
 *   3. The faults stop, and all processes are restarted. A cluster with three controllers runs the
 *      checks of sim/fault/election.c, and goes on with one.
 *   4. Some seeds run the scripts of sim/fault/, such as outages, partitions and full disks, or
 *      orderly restarts (sim/operator/restart.c).
 *   5. The clients finish, and an audit compares all data with the history.
 *   6. The history is erased, and the idle storage nodes are checked for differences and leftovers.
 *   7. Some seeds cut all power just after a change of the dictionary, which must survive. Others
 *      start a storage node from an old copy that the controller cannot recognize.
 *
 * The seed determines the cluster's configuration, the fault rates and the time of each fault.
 *
 *   (RUN-1) The cluster must make progress again after the faults have stopped. A run that does not
 *       finish its audit in time is a violation.
 *   (RUN-2) With `replicated` durability, processes are killed but never lose power. That mode may
 *       lose commits if all replicas lose power (D5), and the checkers accept no loss. The
 *       exceptions are `power` (sim/fault/power.h), and phase 7, which checks only the dictionary.
 */
#include "sim/run.h"
#include "storage/inspect.h"

#include <stdio.h>

#include "sim/core/history_level.h"
#include "sim/fault/cluster_stop.h"
#include "sim/fault/daemon_pause.h"
#include "sim/fault/disk_trouble.h"
#include "sim/fault/failover.h"
#include "sim/fault/file_damage.h"
#include "sim/fault/history_end.h"
#include "sim/fault/link_cut.h"
#include "sim/fault/lost_group.h"
#include "sim/fault/outage.h"
#include "sim/fault/power.h"
#include "sim/fault/slow_disk.h"
#include "sim/operator/mixed_load.h"

#define BUSY_US          1500000
#define MEMBERS_BUSY_US  8000000
#define HOSTS_BUSY_US    20000000
#define SIZES_BUSY_US    15000000
#define AUDIT_TIMEOUT_US 20000000
#define PURGE_END_US     50000
#define REST_US          700000
#define RESTS_MAX        5
#define START_US         3000000
#define COPY_WAIT_US     200000
#define AWAY_US_MAX      300000
#define SILENCE_US       600000
#define RECOVERY_US      100000
/* The longest wait for the event that triggers a targeted fault. */
#define TRIGGER_WAIT_US 100000
/* The time that clients get to finish their writes before a partition begins. */
#define WATCH_US       20000
#define POWER_FAILURES 6
#define MOVE_CRASHES   8 /* The attempts in one seed to crash a process during a move. */
#define JOB_CRASHES    6 /* The attempts in one seed to crash a process during a job. */

struct run {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    const bool *has; /* The features of the seed. */
    struct random random;
    uint64_t faults, daemon_pauses;
    uint64_t copy_crashes[COPY_STAGES];
    uint64_t hosts;
    struct link_cuts link_cuts;
    struct elections elections;
    struct members members;
    struct buckets buckets;
    struct binlogs binlogs;
    struct elastic elastic;
    struct hosts joins;
    struct sim_zones zones;
    struct unequal unequal;
    struct upgrades upgrades;
    struct job_crashes job_crashes;
    struct partition_counts partitions;
    struct restart_counts restarts;
    struct planned_counts planned;
    struct mix_up_counts mix_ups;
    struct disaster_counts disasters;
};

/* ---- Faults at random times ---- */

static void run_until(struct run *run, uint64_t us) {
    while (sim_step(run->sim, us)) {}
}

/* Ends a running process. It loses power with `sync` durability, and is killed otherwise (RUN-2).
 */
static void process_down(struct run *run, uint32_t process) {
    if (sim_state(run->sim, process) != SIM_UP) return;
    bool loses_power = sim_cluster_options(run->sim_cluster)->durability == DURABILITY_SYNC;
    if (loses_power)
        sim_crash(run->sim, process);
    else
        sim_kill(run->sim, process);
    run->faults++;
}

static void all_down(struct run *run) {
    for (uint32_t process = 0; process < sim_cluster_process_count(run->sim_cluster); process++) {
        process_down(run, process);
    }
}

/* Ends all processes of a random host at the same instant. */
static void host_down(struct run *run) {
    uint32_t host =
        (uint32_t)random_below(&run->random, sim_cluster_options(run->sim_cluster)->host_count);
    for (uint32_t process = 0; process < sim_cluster_process_count(run->sim_cluster); process++)
        if (sim_cluster_host_of(run->sim_cluster, process) == host) process_down(run, process);
    run->hosts++;
}

static void all_up(struct run *run) {
    for (uint32_t process = 0; process < sim_cluster_process_count(run->sim_cluster); process++) {
        if (sim_state(run->sim, process) == SIM_PAUSED) sim_resume(run->sim, process);
        if (sim_state(run->sim, process) == SIM_DOWN) sim_start(run->sim, process);
    }
}

static uint32_t some_process(struct run *run) {
    return (uint32_t)random_below(&run->random, sim_cluster_process_count(run->sim_cluster));
}

/* Returns the duration of a fault. Some are long enough to cause a failover. */
static uint64_t some_duration_us(struct run *run) {
    const uint64_t us = random_range(&run->random, 1000, 400000);
    return random_chance(&run->random, 0.4) ? us + SILENCE_US : us;
}

static void some_down(struct run *run) { process_down(run, some_process(run)); }

static void break_connections(struct run *run) {
    const uint32_t process = some_process(run);
    if (sim_state(run->sim, process) == SIM_UP) sim_break_connections(run->sim, process);
    run->faults++;
}

static void pause_process(struct run *run) {
    const uint32_t process = some_process(run);
    const uint64_t us = some_duration_us(run);
    if (sim_state(run->sim, process) != SIM_UP) return;
    sim_pause(run->sim, process);
    run->faults++;
    run_until(run, sim_now(run->sim) + us);
    if (sim_state(run->sim, process) == SIM_PAUSED) sim_resume(run->sim, process);
}

static void cut_link(struct run *run) {
    const uint32_t from = some_process(run), to = some_process(run);
    const uint64_t us = some_duration_us(run);
    if (from == to) return;
    sim_cut(run->sim, from, to, SIM_CUT);
    run->faults++;
    run_until(run, sim_now(run->sim) + us);
    sim_cut(run->sim, from, to, SIM_HEAL);
    /* TCP never loses data in the middle of a stream, so a healed cut must start a new connection.
     */
    sim_break_connections(run->sim, from);
}

/* Partitions one storage node and one SQL daemon from all other processes, so that the daemon can
 * still reach a primary that has been replaced (T10). The daemon's clients only read meanwhile,
 * because a write would block and the client would never see a stale value. In a variant, the
 * daemon loses only its link to the controller. It then still reads from the old primary, but the
 * new one can tell it that the term is over. */
static void isolate_minority(struct run *run) {
    const uint64_t us = some_duration_us(run) + SILENCE_US;
    struct sim *sim = run->sim;
    const struct sim_cluster_options *sim_cluster = sim_cluster_options(run->sim_cluster);
    uint32_t store = (uint32_t)random_below(&run->random, sim_cluster->store_count);
    uint32_t sql_node = (uint32_t)random_below(&run->random, sim_cluster->sql_node_count);
    uint64_t minority = BIT(sim_cluster_process_of_store(run->sim_cluster, store)) |
                        BIT(sim_cluster_process_of_sql_node(run->sim_cluster, sql_node));
    uint64_t bridge = random_chance(&run->random, 0.4)
                          ? BIT(sim_cluster_process_of_sql_node(run->sim_cluster, sql_node))
                          : 0;
    uint32_t leader = sim_cluster_process_of_leader(run->sim_cluster);
    sim_cluster_watch(run->sim_cluster, sql_node);
    run_until(run, sim_now(sim) + WATCH_US);
    for (int step = SIM_CUT; step >= SIM_HEAL; step--) {
        for (uint32_t a = 0; a < sim_cluster_process_count(run->sim_cluster); a++) {
            for (uint32_t b = 0; b < sim_cluster_process_count(run->sim_cluster); b++) {
                bool is_between = ((minority >> a) & 1) != ((minority >> b) & 1);
                bool is_bridged = a != leader && b != leader && ((BIT(a) | BIT(b)) & bridge) != 0;
                if (is_between && !is_bridged) sim_cut(sim, a, b, (enum sim_cut)step);
            }
        }
        if (step == SIM_CUT) run_until(run, sim_now(sim) + us);
    }
    run->faults++;
    sim_cluster_work(run->sim_cluster, sql_node);
    for (uint32_t a = 0; a < sim_cluster_process_count(run->sim_cluster); a++)
        if (((minority >> a) & 1) != 0) sim_break_connections(sim, a);
}

/* Keeps a storage node down until it needs a full copy of its shards, restarts it, and ends it
 * again during a random stage of that copy. */
static void copy_down(struct run *run) {
    const struct sim_cluster_options *sim_cluster = sim_cluster_options(run->sim_cluster);
    if (sim_cluster->replica_count == 1 || sim_cluster->log_gap_bytes == 0) return;
    enum inspect_copy stage = (enum inspect_copy)random_range(&run->random, 1, COPY_STAGES);
    uint64_t steps = stage == INSPECT_FILLING ? 0 : random_below(&run->random, 16);
    uint32_t store = (uint32_t)random_below(&run->random, sim_cluster->store_count);
    uint32_t process = sim_cluster_process_of_store(run->sim_cluster, store);
    process_down(run, process);
    run_until(run, sim_now(run->sim) + random_range(&run->random, 20000, AWAY_US_MAX));
    if (sim_state(run->sim, process) == SIM_DOWN) sim_start(run->sim, process);
    uint64_t end_us = sim_now(run->sim) + COPY_WAIT_US;
    while (sim_step(run->sim, end_us)) {
        if (sim_cluster_copy_of(run->sim_cluster, store) != stage || steps-- > 0) continue;
        run->copy_crashes[stage - 1]++;
        process_down(run, process);
        return;
    }
}

/* ---- Targeted faults ---- */

/* Flips bits on the disk of a node that is down, provided that the cluster does not need that disk.
 * If the node detects the corruption at its restart, it rebuilds itself. Corruption that it does
 * not detect must be harmless. */
static void corrupt_disk(struct run *run) {
    uint32_t store =
        (uint32_t)random_below(&run->random, sim_cluster_options(run->sim_cluster)->store_count);
    uint32_t process = sim_cluster_process_of_store(run->sim_cluster, store);
    if (sim_cluster_options(run->sim_cluster)->replica_count == 1) return;
    process_down(run, process);
    run_until(run, sim_now(run->sim) + random_range(&run->random, 20000, SILENCE_US));
    if (sim_state(run->sim, process) != SIM_DOWN || !sim_cluster_can_spare(run->sim_cluster, store))
        return;
    for (uint64_t bits = random_range(&run->random, 1, 4); bits > 0; bits--)
        sim_cluster_corrupt_disk(run->sim_cluster, store);
    run->faults++;
    sim_start(run->sim, process);
    run_until(run, sim_now(run->sim) + RECOVERY_US);
}

/* Fills or stalls the disk of a storage node. Some stalls are long enough to be detected (R10). */
static void trouble_disk(struct run *run) {
    const uint64_t us = some_duration_us(run);
    uint32_t store =
        (uint32_t)random_below(&run->random, sim_cluster_options(run->sim_cluster)->store_count);
    uint32_t process = sim_cluster_process_of_store(run->sim_cluster, store);
    static const enum sim_disk_fault faults[] = {SIM_DISK_FILLS, SIM_DISK_STAYS_FULL,
                                                 SIM_DISK_STALLS};
    enum sim_disk_fault fault = faults[us % ARRAY_COUNT(faults)];
    sim_inject_disk_fault(run->sim, process, fault);
    run->faults++;
    run_until(run, sim_now(run->sim) + (fault == SIM_DISK_STALLS ? us + SILENCE_US : us));
    sim_inject_disk_fault(run->sim, process, SIM_DISK_RESUMES);
    sim_inject_disk_fault(run->sim, process, SIM_DISK_HAS_ROOM);
}

/* Ends the controller while a write to the configuration store is in flight. The write may or may
 * not take effect. */
static void controller_down_in_change(struct run *run) {
    uint64_t asked = sim_counts(run->sim)->changes_asked;
    uint64_t end_us = sim_now(run->sim) + TRIGGER_WAIT_US;
    /* The death of a storage node makes the controller change the configuration. */
    process_down(run, sim_cluster_process_of_store(run->sim_cluster, 0));
    while (sim_counts(run->sim)->changes_asked == asked)
        if (!sim_step(run->sim, end_us)) return;
    process_down(run, sim_cluster_process_of_leader(run->sim_cluster));
}

/* Ends the controller, the system shard's primary or both, a few events after the controller has
 * sent a write of the dictionary (V7). */
static void down_in_dictionary_write(struct run *run) {
    const struct dictionary_checker *dictionary = sim_cluster_dictionary(run->sim_cluster);
    uint64_t count = dictionary->write_count, end_us = sim_now(run->sim) + TRIGGER_WAIT_US;
    while (dictionary->write_count == count)
        if (!sim_step(run->sim, end_us)) return;
    uint32_t store = dictionary->written_to - NODE_STORAGE_FIRST;
    for (uint64_t steps = random_below(&run->random, 40); steps > 0; steps--)
        (void)sim_step(run->sim, end_us);
    uint64_t victims = random_range(&run->random, 1, 3);
    if (victims & 1) process_down(run, sim_cluster_process_of_leader(run->sim_cluster));
    if (victims & 2) process_down(run, sim_cluster_process_of_store(run->sim_cluster, store));
}

/* Ends a SQL daemon during two-phase commit, shortly after a shard has sent it a PREPARED reply. */
static void sql_node_down_in_commit(struct run *run) {
    const struct checker *checker = sim_cluster_checker(run->sim_cluster);
    uint64_t prepared = checker->prepared, end_us = sim_now(run->sim) + TRIGGER_WAIT_US;
    while (checker->prepared == prepared)
        if (!sim_step(run->sim, end_us)) return;
    uint32_t sql_node = checker->prepared_to - NODE_SQL_FIRST;
    for (uint64_t steps = random_below(&run->random, 6); steps > 0; steps--)
        (void)sim_step(run->sim, end_us);
    if (sql_node < sim_cluster_options(run->sim_cluster)->sql_node_count)
        process_down(run, sim_cluster_process_of_sql_node(run->sim_cluster, sql_node));
}

/* Ends a storage node while a prepared XA branch holds the shared locks of a scan. The writers then
 * get time to try those rows on the new primary (ORDER-CLIENT-2). */
static void store_down_under_scan(struct run *run) {
    const struct order_history *order = sim_cluster_order_history(run->sim_cluster);
    uint64_t end_us = sim_now(run->sim) + SILENCE_US;
    while (order->prepared_count == 0)
        if (!sim_step(run->sim, end_us)) return;
    uint32_t store =
        (uint32_t)random_below(&run->random, sim_cluster_options(run->sim_cluster)->store_count);
    process_down(run, sim_cluster_process_of_store(run->sim_cluster, store));
    run_until(run, sim_now(run->sim) + random_below(&run->random, TRIGGER_WAIT_US));
    all_up(run);
    run_until(run, sim_now(run->sim) + AWAY_US_MAX);
}

/* Ends the controller, a job's requester or a primary in chosen stages of schema change jobs. Some
 * stay down long enough to be declared dead. */
static void down_in_jobs(struct run *run) {
    for (uint32_t i = 0; i < JOB_CRASHES; i++) {
        uint32_t process;
        if (!job_crash_aim(run->sim_cluster, &run->random, &run->job_crashes, &process)) continue;
        process_down(run, process);
        uint64_t away_us = random_chance(&run->random, 0.2) ? SILENCE_US : RECOVERY_US / 4;
        run_until(run, sim_now(run->sim) + random_below(&run->random, away_us));
        all_up(run);
        run_until(run, sim_now(run->sim) + random_below(&run->random, AWAY_US_MAX));
    }
}

/* Ends a source, a target or the controller at a chosen step of a move. Some stay down long enough
 * to be replaced, and sometimes a second party follows while the first one is away. */
static void down_in_move(struct run *run) {
    uint32_t process;
    if (!buckets_aim(&run->buckets, &process)) return;
    process_down(run, process);
    uint64_t away_us = random_chance(&run->random, 0.3) ? SILENCE_US : RECOVERY_US / 4;
    run_until(run, sim_now(run->sim) + random_below(&run->random, away_us));
    if (random_chance(&run->random, 0.2) && buckets_aim(&run->buckets, &process))
        process_down(run, process);
    all_up(run);
}

static const struct {
    enum feature feature;
    uint32_t weight;
    void (*inject)(struct run *run);
} random_faults[] = {
    {FEATURE_CRASHES, 12, some_down},
    {FEATURE_HOST_CRASHES, 6, host_down},
    {FEATURE_HOST_CRASHES, 1, all_down},
    {FEATURE_COPY_CRASHES, 6, copy_down},
    {FEATURE_COMMIT_CRASHES, 3, sql_node_down_in_commit},
    {FEATURE_CHANGE_CRASHES, 3, controller_down_in_change},
    {FEATURE_CHANGE_CRASHES, 6, down_in_dictionary_write},
    {FEATURE_PAUSES, 3, pause_process},
    {FEATURE_SHORT_CUTS, 3, cut_link},
    {FEATURE_SHORT_CUTS, 3, break_connections},
    {FEATURE_MINORITIES, 6, isolate_minority},
    {FEATURE_BIT_FLIPS, 3, corrupt_disk},
    {FEATURE_BAD_DISKS, 3, trouble_disk},
};

/* Injects one of the faults that the seed has, which it chooses by weighted reservoir sampling. */
static void one_fault(struct run *run) {
    uint32_t total = 0, chosen = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(random_faults); i++) {
        if (!run->has[random_faults[i].feature]) continue;
        total += random_faults[i].weight;
        if (random_below(&run->random, total) < random_faults[i].weight) chosen = i;
    }
    if (total > 0) random_faults[chosen].inject(run);
}

/* Restarts each process that is down, with a probability of one half. */
static void some_up(struct run *run) {
    for (uint32_t process = 0; process < sim_cluster_process_count(run->sim_cluster); process++) {
        bool rises = sim_state(run->sim, process) == SIM_DOWN && random_chance(&run->random, 0.5);
        if (rises) sim_start(run->sim, process);
    }
}

static void busy(struct run *run) {
    bool aims_at_moves = run->has[FEATURE_MOVE_CRASHES];
    for (uint32_t i = 0; aims_at_moves && i < MOVE_CRASHES; i++) down_in_move(run);
    if (run->has[FEATURE_MIGRATIONS]) down_in_jobs(run);
    link_cuts_open(&run->link_cuts, run->sim_cluster);
    link_cuts_begin(&run->link_cuts);
    if (run->has[FEATURE_LOCK_ORDER]) store_down_under_scan(run);
    bool changes_members = sim_cluster_options(run->sim_cluster)->founder_count != 0;
    uint64_t end_us = sim_now(run->sim) + (changes_members ? MEMBERS_BUSY_US : BUSY_US);
    if (sim_cluster_options(run->sim_cluster)->has_host_records)
        end_us = sim_now(run->sim) + (run->zones.hosts != NULL ? BUSY_US : HOSTS_BUSY_US);
    if (run->has[FEATURE_UPGRADES] || run->has[FEATURE_EXPIRY] || run->has[FEATURE_HISTORY])
        end_us += BUSY_US;
    while (sim_now(run->sim) < end_us) {
        members_step(&run->members);
        hosts_step(&run->joins);
        upgrades_step(&run->upgrades);
        binlogs_step(&run->binlogs);
        run_until(run, sim_now(run->sim) + random_range(&run->random, 5000, 150000));
        link_cuts_step(&run->link_cuts);
        elections_step(&run->elections);
        one_fault(run);
        run_until(run, sim_now(run->sim) + random_range(&run->random, 1000, 100000));
        some_up(run);
    }
    link_cuts_heal_all(&run->link_cuts);
}

/* Cuts the power repeatedly. Half of the failures come soon after another fault, so that they meet
 * failovers and replicas that catch up. */
static void busy_with_power_failures(struct run *run) {
    power_fail_one(run->sim_cluster, &run->random);
    for (uint32_t i = 0; i < POWER_FAILURES; i++) {
        run_until(run, sim_now(run->sim) + random_range(&run->random, 5000, AWAY_US_MAX));
        if (random_chance(&run->random, 0.5)) {
            one_fault(run);
            run_until(run, sim_now(run->sim) + random_below(&run->random, RECOVERY_US));
            all_up(run);
        }
        power_fail(run->sim_cluster, &run->random);
        run_until(run, sim_now(run->sim) + random_below(&run->random, RECOVERY_US));
        some_up(run);
        run_until(run, sim_now(run->sim) + random_below(&run->random, RECOVERY_US));
        all_up(run);
    }
}

/* Lets buckets move without any fault (BUCKETS-3). */
static void busy_with_moves(struct run *run) {
    buckets_calm_begin(&run->buckets);
    while (elastic_step(&run->elastic)) run_until(run, sim_now(run->sim) + RECOVERY_US / 2);
    if (!run->has[FEATURE_ELASTIC]) run_until(run, sim_now(run->sim) + BUSY_US);
    buckets_await_cut_overs(&run->buckets, 1);
    buckets_calm_end(&run->buckets);
}

/* Injects faults until the cluster has gone through its sizes. They come less often than in other
 * worlds, because a change of size takes many steps that each need a working cluster. */
static void busy_with_sizes(struct run *run) {
    bool aims_at_moves = run->has[FEATURE_MOVE_CRASHES] || run->has[FEATURE_LARGE];
    uint64_t end_us = run->has[FEATURE_LARGE] ? UINT64_MAX : sim_now(run->sim) + SIZES_BUSY_US;
    while (sim_now(run->sim) < end_us && elastic_step(&run->elastic)) {
        binlogs_step(&run->binlogs);
        if (aims_at_moves) {
            down_in_move(run);
        } else {
            elections_step(&run->elections);
            one_fault(run);
            run_until(run, sim_now(run->sim) + random_range(&run->random, 1000, RECOVERY_US));
            all_up(run);
        }
        bool is_hasty = aims_at_moves && !run->has[FEATURE_LARGE];
        run_until(run, sim_now(run->sim) +
                           random_below(&run->random, is_hasty ? RECOVERY_US : SILENCE_US));
    }
}

/* Tests the reported fault tolerance while some processes are still down from other faults. */
static void busy_with_host_losses(struct run *run) {
    while (unequal_step(&run->unequal)) {
        one_fault(run);
        some_up(run);
        unequal_stop_host(&run->unequal);
        all_up(run);
    }
}

/* ---- Phases ---- */

static void wait_for_first_commits(struct run *run) {
    uint64_t end_us = sim_now(run->sim) + START_US;
    while (sim_cluster_history(run->sim_cluster)->commits < 5 && sim_now(run->sim) < end_us) {
        run_until(run, sim_now(run->sim) + 10000);
    }
    if (sim_cluster_history(run->sim_cluster)->commits < 5) {
        history_violation(sim_cluster_history(run->sim_cluster), FOUND_PROGRESS,
                          "fewer than five commits within %d us of the start", START_US);
    }
}

/* Adds a long outage if the seed runs schema changes (V11). */
static void interrupt_jobs(struct run *run) {
    const struct sim_cluster_options *options = sim_cluster_options(run->sim_cluster);
    bool has_jobs = options->has[FEATURE_APPLIER] || options->has[FEATURE_MIGRATIONS] ||
                    options->has[FEATURE_REBUILD] || options->has[FEATURE_DDL];
    if (has_jobs) job_crash_long_outage(run->sim_cluster, &run->random, &run->job_crashes);
}

/* Stops the clients and runs the audit. Reports a violation if that takes too long (RUN-1). */
static void wait_for_audit(struct run *run) {
    uint64_t end_us = sim_now(run->sim) + AUDIT_TIMEOUT_US;
    sim_cluster_quiet(run->sim_cluster);
    while (!sim_cluster_is_idle(run->sim_cluster) && sim_now(run->sim) < end_us) {
        run_until(run, sim_now(run->sim) + 20000);
    }
    sim_cluster_audit(run->sim_cluster);
    while (!sim_cluster_is_audited(run->sim_cluster) && sim_now(run->sim) < end_us) {
        run_until(run, sim_now(run->sim) + 20000);
    }
    if (!sim_cluster_is_audited(run->sim_cluster)) {
        history_violation(sim_cluster_history(run->sim_cluster), FOUND_PROGRESS,
                          "the audit has not finished %d us after the last fault",
                          AUDIT_TIMEOUT_US);
    }
}

/* Lets the clients work again, and cuts the power of all processes when the controller publishes a
 * change. The restarted cluster must have that change even with `replicated` durability (V7). Rows
 * may be lost, so the other checkers no longer count (RUN-2). */
static void lose_power_after_change(struct run *run) {
    const struct sim_cluster_options *options = sim_cluster_options(run->sim_cluster);
    const struct dictionary_checker *dictionary = sim_cluster_dictionary(run->sim_cluster);
    struct history *history = sim_cluster_history(run->sim_cluster);
    if (history->only != FOUND_NOTHING && history->only != FOUND_DICTIONARY) return;
    history->only = FOUND_DICTIONARY;
    for (uint32_t i = 0; i < options->sql_node_count; i++) sim_cluster_work(run->sim_cluster, i);
    uint64_t end_us = sim_now(run->sim) + TRIGGER_WAIT_US;
    uint32_t version = dictionary->published + (uint32_t)random_range(&run->random, 1, 4);
    while (dictionary->published < version && sim_step(run->sim, end_us)) {}
    for (uint32_t process = 0; process < sim_cluster_process_count(run->sim_cluster); process++)
        if (sim_state(run->sim, process) == SIM_UP) sim_crash(run->sim, process);
    sim_cluster_quiet(run->sim_cluster);
    all_up(run);
    run_until(run, sim_now(run->sim) + REST_US);
}

static void collect_faults(const struct run *run, struct seed_result *result_out) {
    result_out->lost_tails = sim_cluster_checker(run->sim_cluster)->lost_tails;
    result_out->variants = sim_cluster_variant_history(run->sim_cluster)->applied_count;
    result_out->contended_steps = sim_counts(run->sim)->contended_steps;
    result_out->partitions = run->partitions;
    result_out->restarts = run->restarts;
    result_out->planned = run->planned;
    result_out->members = run->members.counts;
    result_out->buckets = run->buckets.counts;
    result_out->binlogs = run->binlogs.counts;
    result_out->elastic = run->elastic.counts;
    result_out->joins = run->joins.counts;
    result_out->zones = run->zones.counts;
    result_out->unequal = run->unequal.counts;
    result_out->upgrades = run->upgrades.counts;
    result_out->mix_ups = run->mix_ups;
    result_out->disasters = run->disasters;
    result_out->job_crashes = run->job_crashes;
    memcpy(result_out->copy_crashes, run->copy_crashes, sizeof run->copy_crashes);
}

static void collect_result(const struct run *run, const struct outage_counts *outages,
                           struct seed_result *result_out) {
    const struct history *history = sim_cluster_history(run->sim_cluster);
    const struct bulk_history *bulk = sim_cluster_bulk_history(run->sim_cluster);
    const struct sim_counts *counts = sim_counts(run->sim);
    *result_out = (struct seed_result){
        .found = history->found,
        .trace_hash = sim_trace_hash(run->sim),
        .virtual_us = sim_now(run->sim),
        .faults = run->faults + counts->breaks,
        .failovers = sim_cluster_checker(run->sim_cluster)->failovers,
        .copies = sim_cluster_checker(run->sim_cluster)->copies,
        .copy_parts = sim_cluster_checker(run->sim_cluster)->copy_parts,
        .backup_reads = sim_cluster_checker(run->sim_cluster)->backup_reads,
        .pieces_read = sim_cluster_checker(run->sim_cluster)->pieces_read,
        .cold_reads = sim_cluster_checker(run->sim_cluster)->cold_reads,
        .commits_held = sim_cluster_checker(run->sim_cluster)->commits_held,
        .table_locks = sim_cluster_ddl_history(run->sim_cluster)->lock_count,
        .daemon_pauses = run->daemon_pauses,
        .checkpoints = counts->checkpoints,
        .statements = history->statements,
        .errors = history->errors,
        .changes = history->changes,
        .comparisons = history->comparisons,
        .full_errors = history->full_errors,
        .bookings = history->bookings,
        .evicted_keys = history->evicted_keys,
        .branches = sim_cluster_xa_history(run->sim_cluster)->decided_count,
        .named_locks = sim_cluster_lock_history(run->sim_cluster)->grant_count,
        .link_cuts = run->link_cuts.count,
        .cas_updates = bulk->cas_updates,
        .large_commits = bulk->large_commits,
        .large_rollbacks = bulk->large_rollbacks,
        .emptied = bulk->emptied,
        .death_notices = counts->death_notices,
        .bit_flips = counts->bit_flips,
        .wipes = counts->wipes,
        .full_disks = counts->full_disks,
        .orphan_changes = counts->orphan_changes,
        .alone = outages->alone,
        .alone_undecided = outages->undecided,
        .empty = outages->empty,
        .hosts = run->hosts + outages->hosts,
        .hosts_lost = outages->hosts,
        .recoveries = counts->restarts - sim_cluster_process_count(run->sim_cluster),
        .commits = history->commits,
        .aborts = history->aborts,
        .unknowns = history->unknowns,
        .reads = history->reads,
        .snapshots = history->snapshots,
        .events = counts->events};
    const struct order_history *order = sim_cluster_order_history(run->sim_cluster);
    result_out->dropped_columns = sim_cluster_column_history(run->sim_cluster)->drop_count;
    result_out->disk_refusals = sim_cluster_checker(run->sim_cluster)->disk_refusals;
    result_out->ranges_compared = sim_cluster_checker(run->sim_cluster)->ranges_compared;
    result_out->unfit_blocks = counts->unfit_blocks;
    result_out->stalled_disks = counts->stalled_disks;
    result_out->ordered_commits = order->commit_count;
    result_out->retractions = order->retract_count;
    result_out->prepared_scans = order->prepared_count;
    const struct migration_history *migrations = sim_cluster_migration_history(run->sim_cluster);
    result_out->migration_checks = migrations->check_count;
    result_out->resolved_changes = migrations->resolved_count;
    result_out->power_failures = history->power_failures;
    result_out->past_reads = history->past_reads;
    result_out->past_refusals = history->past_refusals;
    result_out->undos = history->undos;
    collect_faults(run, result_out);
    snprintf(result_out->violation, sizeof result_out->violation, "%s", history->violation);
}

static void run_scripted_faults(struct run *run, struct outage_counts *outages) {
    const uint64_t seed = sim_cluster_options(run->sim_cluster)->seed;
    elections_finish(&run->elections);
    if (run->has[FEATURE_JOB_OUTAGE]) interrupt_jobs(run);
    if (run->has[FEATURE_DAEMON_PAUSE])
        run->daemon_pauses += daemon_pause_run(run->sim_cluster, &run->random);
    if (run->has[FEATURE_DISK_TROUBLE]) disk_trouble_run(run->sim_cluster, seed);
    if (run->has[FEATURE_SLOW_DISK]) slow_disk_run(run->sim_cluster, seed);
    if (run->has[FEATURE_FILE_DAMAGE]) file_damage_run(run->sim_cluster, seed);
    if (run->has[FEATURE_OUTAGE]) outage_run(run->sim_cluster, seed, outages);
    if (run->has[FEATURE_PARTITIONS]) partition_run(run->sim_cluster, &run->partitions);
    if (run->has[FEATURE_RESTARTS]) restart_run(run->sim_cluster, &run->restarts);
    mix_up_run(run->sim_cluster, seed, &run->mix_ups);
    if (run->has[FEATURE_DISASTER]) disaster_run(run->sim_cluster, seed, &run->disasters);
    if (run->has[FEATURE_CLUSTER_STOP]) cluster_stop_run(run->sim_cluster);
}

static bool has_failed(struct run *run) {
    return sim_cluster_history(run->sim_cluster)->found != FOUND_NOTHING;
}

/* Runs the phases 2 to 4. */
static void run_faults(struct run *run, struct outage_counts *outages) {
    buckets_begin(&run->buckets);
    if (!run->has[FEATURE_PLANNED]) elections_begin(&run->elections);
    if (run->has[FEATURE_CALM])
        busy_with_moves(run);
    else if (run->has[FEATURE_ELASTIC])
        busy_with_sizes(run);
    else if (run->has[FEATURE_UNEQUAL])
        busy_with_host_losses(run);
    else if (run->has[FEATURE_PLANNED])
        planned_run(&run->members, &run->planned);
    else if (run->has[FEATURE_FAILOVERS])
        run->faults += failover_run(run->sim_cluster);
    else if (run->has[FEATURE_POWER])
        busy_with_power_failures(run);
    else
        busy(run);
    if (has_failed(run)) return;
    sim_stop_faults(run->sim);
    all_up(run);
    upgrades_finish(&run->upgrades);
    /* A host that an operator has stopped stays down until that operator finishes. */
    const bool has_hosts = sim_cluster_options(run->sim_cluster)->has_host_records;
    if (!has_hosts) buckets_await_cut_overs(&run->buckets, 1);
    if (run->has[FEATURE_ELASTIC])
        elastic_finish(&run->elastic);
    else if (run->has[FEATURE_UNEQUAL])
        unequal_finish(&run->unequal);
    else if (run->has[FEATURE_MEMBERS])
        members_finish(&run->members);
    else if (run->has[FEATURE_HOSTS])
        hosts_finish(&run->joins);
    else if (run->has[FEATURE_ZONES])
        sim_zones_finish(&run->zones);
    else if (!run->has[FEATURE_PLANNED])
        run_scripted_faults(run, outages);
    if (has_hosts) buckets_await_cut_overs(&run->buckets, 1);
    if (sim_cluster_options(run->sim_cluster)->stream_count > 0)
        buckets_order_until(&run->buckets, sim_now(run->sim));
    binlogs_settle(&run->binlogs);
}

static uint64_t appended_sum(const struct run *run) {
    uint64_t sum = 0;
    for (uint16_t i = 0; i < sim_cluster_options(run->sim_cluster)->store_count; i++) {
        const struct store *store = sim_machine_of(run->sim, NODE_STORAGE_FIRST + i);
        if (store != NULL) sum += inspect_position_sum(store, INSPECT_APPENDED);
    }
    return sum;
}

/* Lets the cluster rest. Redis keys and fields are deleted in the background, so a rest that ends
 * with such a commit is repeated. */
static void run_rest(struct run *run) {
    for (uint32_t i = 0; i < RESTS_MAX; i++) {
        run_until(run, sim_now(run->sim) + REST_US / 2);
        const uint64_t before = appended_sum(run);
        run_until(run, sim_now(run->sim) + REST_US / 2);
        if (!run->has[FEATURE_KEYS] || appended_sum(run) == before) return;
    }
}

/* Runs the phases 5 to 7. */
static void run_checks(struct run *run) {
    const struct sim_cluster_options *options = sim_cluster_options(run->sim_cluster);
    wait_for_audit(run);
    buckets_finish(&run->buckets);
    binlogs_finish(&run->binlogs);
    if (options->founder_count == 0) outage_check_resync(run->sim_cluster);
    history_end_run(run->sim_cluster);
    run_rest(run);
    /* An idle cluster still searches for expired rows, in a short transaction each second. */
    if (options->has[FEATURE_EXPIRY] && sim_cluster_has_transactions(run->sim_cluster))
        run_until(run, sim_now(run->sim) + PURGE_END_US);
    sim_cluster_check_idle(run->sim_cluster);
    if (job_count_running(run->sim_cluster) > 0)
        history_violation(sim_cluster_history(run->sim_cluster), FOUND_JOB,
                          "the idle controller still runs a schema change job");
    if (run->has[FEATURE_LAST_BLACKOUT]) lose_power_after_change(run);
    if (run->has[FEATURE_RECENT_COPY])
        mix_up_run_last(run->sim_cluster, options->seed, &run->mix_ups);
    if (run->has[FEATURE_LOST_GROUP]) lost_group_run(run->sim_cluster);
}

void run_seed(const struct run_options *options, struct seed_result *result_out) {
    struct sim_cluster_options cluster_options = seed_options_draw(options->seed, options->pins);
    struct run run = {.has = cluster_options.has, .random = seed_stream(options->seed, "faults")};
    struct outage_counts outages = {0};
    history_level_is_absent = !run.has[FEATURE_RESTORE_POINTS];
    run.sim_cluster = sim_cluster_open(&cluster_options);
    run.sim = sim_cluster_sim(run.sim_cluster);
    sim_cluster_history(run.sim_cluster)->only = options->only;
    sim_cluster_history(run.sim_cluster)->on_violation = options->on_violation;
    sim_cluster_history(run.sim_cluster)->has_host_zones = run.has[FEATURE_HOST_ZONES];
    sim_cluster_history(run.sim_cluster)->has_wrong_clocks = run.has[FEATURE_WRONG_CLOCKS];
    sim_cluster_history(run.sim_cluster)->expects_power_failures =
        cluster_options.has[FEATURE_POWER];
    sim_cluster_history(run.sim_cluster)->expects_bucket_moves = run.has[FEATURE_BUCKETS];
    if (options->prints_events) sim_print_events(run.sim);
    elections_open(&run.elections, run.sim_cluster);
    members_open(&run.members, run.sim_cluster);
    hosts_open(&run.joins, run.sim_cluster);
    if (cluster_options.has[FEATURE_ZONES]) sim_zones_open(&run.zones, &run.joins);
    if (cluster_options.has[FEATURE_UNEQUAL]) unequal_open(&run.unequal, &run.joins);
    upgrades_open(&run.upgrades, run.sim_cluster);
    elastic_open(&run.elastic, run.sim_cluster);
    buckets_open(&run.buckets, run.sim_cluster);
    binlogs_open(&run.binlogs, run.sim_cluster);
    sim_cluster_start(run.sim_cluster);
    wait_for_first_commits(&run);
    if (cluster_options.has[FEATURE_ZONES]) sim_zones_build(&run.zones);
    if (run.has[FEATURE_MIXED])
        mixed_load_run(run.sim_cluster, &run.buckets);
    else
        run_faults(&run, &outages);
    if (!has_failed(&run)) run_checks(&run);
    if (options->prints_events) sim_cluster_print(run.sim_cluster);
    collect_result(&run, &outages, result_out);
    result_out->elections = run.elections.counts;
    elections_close(&run.elections);
    sim_cluster_close(run.sim_cluster);
    binlogs_close(&run.binlogs);
}
