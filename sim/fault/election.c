/* election.c: kills, pauses and partitions the controllers, and interrupts their store. The
 * checks are listed in election.h. */
#include "sim/fault/election.h"

#include "base/timeout.h"
#include "cluster/fault.h"
#include "cluster/topology.h"
#include "sim/core/config_store.h"
#include "sim/fault/outage.h"

#define POLL_US          10000
#define MOVE_WAIT_US     1000000
#define MOVE_STEP_US_MAX 8000
#define FAILOVER_US      1000000
#define YIELD_US         3000000
#define STORE_PAUSE_US   500000 /* The longest election of the store's own leader. */
/* The standbys trust their polls after this time, and any earlier fault has been detected. */
#define CALM_US   2000000
#define STABLE_US 4000000 /* This is longer than the wait of a standby that is alone. */
#define LOAD_US   100000
#define SETTLE_US 8000000
#define STALL_US  200000 /* This and one interval between heartbeats are within every timeout. */

enum { CONTROLLER_COUNT = 3, MOVE_CRASHES_MAX = 4 };

void elections_draw(struct sim_cluster_options *options) {
    options->standby_count = CONTROLLER_COUNT - 1;
    if (options->has[FEATURE_SCALED_TIMEOUTS])
        options->timeout_scale = seed_chance(options->seed, "timeout scale", 0.5) ? 3 : 5;
    options->has_external_store = seed_chance(options->seed, "external store", 0.25);
    if (options->host_count > 1) options->host_count = 3;
}

static bool is_active(const struct elections *elections) {
    return sim_cluster_options(elections->sim_cluster)->standby_count > 0;
}

static struct sim_config_store *store_of(const struct elections *elections) {
    return sim_config_store_of(elections->sim);
}

static uint64_t scaled(const struct elections *elections, uint64_t us) {
    return timeout_scaled(sim_cluster_options(elections->sim_cluster)->timeout_scale, us);
}

static void run_for(struct elections *elections, uint64_t us) {
    outage_wait(elections->sim_cluster, us);
}

void elections_open(struct elections *elections, struct sim_cluster *sim_cluster) {
    *elections =
        (struct elections){.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    elections->random = seed_stream(sim_cluster_options(sim_cluster)->seed, "election actions");
    if (sim_cluster_options(sim_cluster)->has_external_store)
        sim_config_store_make_external(store_of(elections));
    else
        sim_config_store_interrupt(store_of(elections), UINT64_MAX);
}

void elections_close(struct elections *elections) {
    if (elections->old_store != NULL) sim_config_store_close(elections->old_store);
}

/* ---- random faults ---- */

void elections_begin(struct elections *elections) {
    struct sim *sim = elections->sim;
    /* With host records, sim/cluster/host_model.c starts the shared store when its members run. */
    if (!is_active(elections) || sim_cluster_options(elections->sim_cluster)->has_host_records)
        return;
    sim_config_store_interrupt(store_of(elections), 0);
    if (sim_cluster_options(elections->sim_cluster)->has_external_store) return;
    elections->old_store = sim_config_store_open(sim);
    sim_config_store_copy_own(elections->old_store, store_of(elections));
    /* Each crash follows an operation on the shared store, or strikes during the next one. */
    for (uint64_t left = random_below(&elections->random, MOVE_CRASHES_MAX); left > 0; left--) {
        uint64_t count = sim_counts(sim)->shared_operations, end_us = sim_now(sim) + MOVE_WAIT_US;
        while (sim_counts(sim)->shared_operations == count && sim_step(sim, end_us)) {}
        run_for(elections, random_below(&elections->random, MOVE_STEP_US_MAX));
        if (sim_state(sim, 0) != SIM_UP) return;
        sim_kill(sim, 0);
        elections->counts.move_crashes++;
        run_for(elections, random_below(&elections->random, LOAD_US));
        sim_start(sim, 0);
    }
}

enum leader_fault { LEADER_KILLED, LEADER_PAUSED, LEADER_SEVERED, LEADER_LOSES_STORE };

static void sever_from_all(struct elections *elections, uint32_t process) {
    for (uint32_t other = 0; other < sim_cluster_process_count(elections->sim_cluster); other++)
        if (other != process) sim_sever(elections->sim, process, other);
}

static void fault_begin(struct elections *elections, uint16_t node, enum leader_fault fault) {
    uint32_t process = sim_cluster_process_of_controller(elections->sim_cluster, node);
    switch (fault) {
    case LEADER_KILLED: sim_kill(elections->sim, process); return;
    case LEADER_PAUSED: sim_pause(elections->sim, process); return;
    case LEADER_SEVERED:
        sever_from_all(elections, process);
        /* fall through */
    case LEADER_LOSES_STORE: sim_config_store_cut(store_of(elections), node); return;
    }
}

static void faults_end(struct elections *elections) {
    sim_config_store_cut(store_of(elections), 0);
    sim_rejoin_all(elections->sim);
    for (uint16_t node = NODE_META_FIRST; node <= CONTROLLER_COUNT; node++) {
        uint32_t process = sim_cluster_process_of_controller(elections->sim_cluster, node);
        if (sim_state(elections->sim, process) == SIM_PAUSED) sim_resume(elections->sim, process);
        if (sim_state(elections->sim, process) == SIM_DOWN) sim_start(elections->sim, process);
    }
}

void elections_step(struct elections *elections) {
    struct random *random = &elections->random;
    if (!is_active(elections) || !random_chance(random, 0.4)) return;
    if (random_chance(random, 0.3)) {
        uint64_t us = random_range(random, POLL_US, 3 * STORE_PAUSE_US);
        sim_config_store_interrupt(store_of(elections), sim_now(elections->sim) + us);
        elections->counts.store_outages++;
        return;
    }
    uint16_t node = sim_cluster_leader(elections->sim_cluster);
    if (sim_state(elections->sim,
                  sim_cluster_process_of_controller(elections->sim_cluster, node)) != SIM_UP)
        return;
    fault_begin(elections, node, (enum leader_fault)random_below(random, LEADER_LOSES_STORE + 1));
    run_for(elections, random_range(random, 2 * LOAD_US, STORE_PAUSE_US));
    faults_end(elections);
}

/* ---- scripted checks ---- */

/* Returns the epoch of the leader if it runs, and otherwise 0. */
static uint32_t epoch_of_leader(const struct elections *elections) {
    const struct controller *leader =
        sim_machine_of(elections->sim, sim_cluster_leader(elections->sim_cluster));
    return leader == NULL ? 0 : controller_epoch(leader);
}

static bool await_epoch_after(struct elections *elections, uint32_t epoch, uint64_t us) {
    for (uint64_t end_us = sim_now(elections->sim) + us; epoch_of_leader(elections) <= epoch;) {
        if (sim_now(elections->sim) >= end_us) return false;
        run_for(elections, POLL_US);
    }
    return true;
}

static void clients_work(struct elections *elections) {
    for (uint32_t i = 0; i < sim_cluster_options(elections->sim_cluster)->sql_node_count; i++)
        sim_cluster_work(elections->sim_cluster, i);
}

/* Waits for a healthy cluster under load. The clients rest meanwhile, to save real time. */
static bool await_calm(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    sim_cluster_quiet(sim_cluster);
    if (!await_epoch_after(elections, 0, scaled(elections, SETTLE_US)))
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION, "no controller leads");
    run_for(elections, scaled(elections, CALM_US));
    bool is_calm = outage_await_in_sync(sim_cluster) && epoch_of_leader(elections) != 0;
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++)
        is_calm = is_calm && sim_state(elections->sim, process) == SIM_UP;
    clients_work(elections);
    run_for(elections, LOAD_US + random_below(&elections->random, LOAD_US));
    return is_calm;
}

/* Returns a number that grows when a storage node or a SQL daemon is declared dead. */
static uint64_t death_count(const struct elections *elections) {
    uint64_t count = sim_cluster_deaths(elections->sim_cluster);
    for (uint32_t i = 0; i < sim_cluster_options(elections->sim_cluster)->sql_node_count; i++) {
        const struct cluster *cluster = sim_cluster_cluster(elections->sim_cluster, i);
        count += cluster == NULL ? 0 : cluster_incarnation(cluster);
    }
    return count;
}

/* SIM-ELECTION-2 */
static void replace_leader(struct elections *elections) {
    struct history *history = sim_cluster_history(elections->sim_cluster);
    enum leader_fault fault =
        (enum leader_fault)random_below(&elections->random, LEADER_LOSES_STORE + 1);
    uint64_t deaths = death_count(elections), commits = history->commits;
    uint32_t epoch = epoch_of_leader(elections);
    fault_begin(elections, sim_cluster_leader(elections->sim_cluster), fault);
    run_for(elections, LOAD_US);
    sim_cluster_quiet(elections->sim_cluster);
    /* A leader notices that it has lost the store when it writes the log floors of new commits. */
    bool must_change = fault != LEADER_LOSES_STORE || history->commits > commits + 10;
    uint64_t us = fault == LEADER_LOSES_STORE ? scaled(elections, YIELD_US)
                                              : scaled(elections, FAILOVER_US) - LOAD_US;
    if (!await_epoch_after(elections, epoch, us) && must_change)
        history_violation(history, FOUND_ELECTION, "the leader is not replaced after fault %d",
                          (int)fault);
    run_for(elections, random_below(&elections->random, scaled(elections, FAILOVER_US)));
    faults_end(elections);
    run_for(elections, scaled(elections, FAILOVER_US));
    if (death_count(elections) != deaths)
        history_violation(history, FOUND_ELECTION,
                          "a healthy node is declared dead after fault %d of the leader",
                          (int)fault);
}

/* SIM-ELECTION-3 */
static void cut_standbys(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    uint16_t leader = sim_cluster_leader(sim_cluster), standby = leader % CONTROLLER_COUNT + 1;
    uint32_t epoch = epoch_of_leader(elections);
    uint32_t process = sim_cluster_process_of_controller(sim_cluster, standby);
    uint32_t other = sim_cluster_process_of_controller(sim_cluster, standby % CONTROLLER_COUNT + 1);
    uint32_t leading = sim_cluster_process_of_controller(sim_cluster, leader);
    uint32_t sql = sim_cluster_process_of_sql_node(sim_cluster, 0);
    sim_sever(elections->sim, process, leading);
    if (random_chance(&elections->random, 0.5)) {
        sim_sever(elections->sim, other, leading);
    } else {
        /* The standby and a SQL daemon hear only each other, and the standby has the store. */
        for (uint32_t i = 0; i < sim_cluster_process_count(sim_cluster); i++) {
            if (i == process || i == sql) continue;
            if (i != leading) sim_sever(elections->sim, process, i);
            sim_sever(elections->sim, sql, i);
        }
    }
    sim_cluster_quiet(sim_cluster);
    run_for(elections, scaled(elections, STABLE_US));
    if (epoch_of_leader(elections) != epoch)
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                          "a standby has deposed a leader that the nodes hear");
    faults_end(elections);
}

/* SIM-ELECTION-4 */
static void lose_leading_host(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    struct sim *sim = elections->sim;
    uint32_t count = sim_cluster_process_count(sim_cluster), host = sim_cluster_leader(sim_cluster);
    host -= NODE_META_FIRST;
    if (!outage_is_in_sync(sim_cluster)) return;
    for (uint32_t process = 0; process < count; process++)
        if (sim_cluster_host_of(sim_cluster, process) == host) sever_from_all(elections, process);
    for (uint32_t process = 0; process < count; process++)
        if (sim_cluster_host_of(sim_cluster, process) == host) sim_kill(sim, process);
    sim_config_store_interrupt(store_of(elections),
                               sim_now(sim) + random_below(&elections->random, STORE_PAUSE_US));
    elections->counts.hosts_lost++;
    run_for(elections, scaled(elections, FAILOVER_US));
    if (!sim_cluster_has_primaries(sim_cluster))
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                          "a shard has no primary in time after the leader's host has lost power");
    outage_start_all(sim_cluster);
    sim_rejoin_all(sim);
}

/* SIM-ELECTION-6. The plan is not confirmed, because sim/fault/disaster.c checks the rest. */
static void survey_beside_standbys(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    uint32_t store_count = sim_cluster_options(sim_cluster)->store_count;
    sim_kill(elections->sim, 0);
    run_for(elections, random_below(&elections->random, scaled(elections, FAILOVER_US)));
    sim_cluster_quiet(sim_cluster);
    sim_cluster_start_recovery(sim_cluster, 0);
    for (uint64_t waited_us = 0; waited_us < scaled(elections, YIELD_US); waited_us += POLL_US) {
        for (uint32_t i = 0; i < store_count; i++)
            sim_cluster_allow_stop(sim_cluster, sim_cluster_process_of_store(sim_cluster, i));
        run_for(elections, POLL_US);
        outage_start_all(sim_cluster);
    }
    const struct controller *first = sim_machine_of(elections->sim, NODE_META_FIRST);
    if (epoch_of_leader(elections) != 0 ||
        controller_recover_plan(first)->report_count != store_count)
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                          "a standby disturbs a recovery");
    sim_kill(elections->sim, 0);
    run_for(elections, random_below(&elections->random, 2 * scaled(elections, CALM_US)));
    sim_start(elections->sim, 0);
    (void)await_calm(elections);
}

static uint64_t host_stores(const struct sim_cluster *sim_cluster, uint32_t host) {
    uint64_t stores = 0;
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (sim_cluster_host_of(sim_cluster, sim_cluster_process_of_store(sim_cluster, i)) == host)
            stores |= BIT(i);
    return stores;
}

static bool host_has_all_rows(struct sim_cluster *sim_cluster, uint32_t host) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    for (uint32_t group = 0; group < (uint32_t)options->store_count / options->replica_count;
         group++)
        if ((sim_cluster_group(sim_cluster, group) & host_stores(sim_cluster, host)) == 0)
            return false;
    return true;
}

static void sever_hosts(struct elections *elections, uint32_t one, uint32_t other) {
    const struct sim_cluster *sim_cluster = elections->sim_cluster;
    for (uint32_t a = 0; a < sim_cluster_process_count(sim_cluster); a++)
        for (uint32_t b = 0; b < sim_cluster_process_count(sim_cluster); b++)
            if (sim_cluster_host_of(sim_cluster, a) == one &&
                sim_cluster_host_of(sim_cluster, b) == other)
                sim_sever(elections->sim, a, b);
}

static void check_all_serve(struct sim_cluster *sim_cluster) {
    struct cluster_reason reason;
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->sql_node_count; i++)
        if (!cluster_reaches_all_data(sim_cluster_cluster(sim_cluster, i), &reason))
            history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                              "a partial partition is not resolved: %s", reason.text);
}

/* SIM-ELECTION-7. Controller N is on host N - 1. */
static void part_from_leading_host(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    struct history *history = sim_cluster_history(sim_cluster);
    uint16_t leader = sim_cluster_leader(sim_cluster);
    uint32_t leading = leader - 1u, step = (uint32_t)random_range(&elections->random, 1, 2);
    uint32_t apart = (leading + step) % CONTROLLER_COUNT;
    uint32_t third = (leading + 2 * step) % CONTROLLER_COUNT;
    uint64_t near_stores = host_stores(sim_cluster, leading);
    bool is_blind = near_stores != 0 && random_chance(&elections->random, 0.3);
    bool has_work = host_stores(sim_cluster, apart) != 0 ||
                    apart < sim_cluster_options(sim_cluster)->sql_node_count;
    bool must_change = !is_blind && has_work && host_has_all_rows(sim_cluster, third);
    if (!outage_is_in_sync(sim_cluster)) return;
    if (is_blind)
        sim_sever(
            elections->sim, sim_cluster_process_of_controller(sim_cluster, (uint16_t)(third + 1)),
            sim_cluster_process_of_store(sim_cluster, (uint32_t)__builtin_ctzll(near_stores)));
    sever_hosts(elections, leading, apart);
    run_for(elections, scaled(elections, FAILOVER_US));
    if (sim_cluster_leader(sim_cluster) != (must_change ? third + 1 : leader))
        history_violation(history, FOUND_ELECTION,
                          "controller %u leads while hosts %u and %u are apart",
                          sim_cluster_leader(sim_cluster), leading, apart);
    uint32_t epoch = epoch_of_leader(elections);
    run_for(elections, scaled(elections, FAILOVER_US));
    if (must_change) check_all_serve(sim_cluster);
    sim_cluster_quiet(sim_cluster);
    run_for(elections, scaled(elections, STABLE_US));
    if (epoch_of_leader(elections) != epoch)
        history_violation(history, FOUND_ELECTION, "the leader changes again in one partition");
    faults_end(elections);
}

/* SIM-ELECTION-8 */
static void restore_first_controller(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    struct sim *sim = elections->sim;
    struct sim_config_store *marked = sim_config_store_open(sim);
    uint32_t count = sim_cluster_process_count(sim_cluster),
             standbys = count - (CONTROLLER_COUNT - 1);
    uint64_t writes = sim_counts(sim)->writes_after_move;
    bool is_alone = random_chance(&elections->random, 0.5);
    sim_cluster_quiet(sim_cluster);
    sim_kill(sim, 0);
    run_for(elections, random_below(&elections->random, scaled(elections, FAILOVER_US)));
    sim_config_store_copy_own(marked, store_of(elections));
    sim_config_store_copy_own(store_of(elections), elections->old_store);
    for (uint32_t process = 1; is_alone && process < count; process++) {
        if (process < standbys)
            sim_sever(sim, 0, process);
        else if (sim_state(sim, process) == SIM_UP)
            sim_kill(sim, process);
    }
    const bool is_confirmed = seed_chance(sim_cluster_options(sim_cluster)->seed, "alone", 0.5);
    if (is_confirmed)
        sim_start(sim, 0);
    else
        sim_cluster_start_unconfirmed(sim_cluster);
    run_for(elections, scaled(elections, YIELD_US));
    if (!is_confirmed && sim_counts(sim)->writes_after_move != writes)
        history_violation(sim_cluster_history(sim_cluster), FOUND_MOVE,
                          "an old copy of the first store is used without a confirmation");
    outage_start_all(sim_cluster);
    run_for(elections, scaled(elections, FAILOVER_US));
    faults_end(elections);
    if (!is_alone && sim_counts(sim)->writes_after_move != writes)
        history_violation(sim_cluster_history(sim_cluster), FOUND_MOVE,
                          "an old copy of the first store is used beside the shared one");
    (void)await_calm(elections);
    /* The later phases restart the controller alone, and its host has no record of the move. */
    sim_config_store_copy_own(store_of(elections), marked);
    sim_config_store_close(marked);
}

/* SIM-ELECTION-9 */
static void stall_within_timeouts(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    const uint32_t epoch = epoch_of_leader(elections);
    const uint64_t deaths = death_count(elections);
    const uint32_t processes[] = {
        sim_cluster_process_of_store(sim_cluster, 0),
        sim_cluster_process_of_controller(sim_cluster, sim_cluster_leader(sim_cluster))};
    for (size_t i = 0; i < ARRAY_COUNT(processes); i++) {
        if (sim_state(elections->sim, processes[i]) != SIM_UP) return;
        sim_pause(elections->sim, processes[i]);
        run_for(elections, scaled(elections, STALL_US));
        sim_resume(elections->sim, processes[i]);
        sim_cluster_quiet(sim_cluster);
        run_for(elections, LOAD_US);
    }
    if (epoch_of_leader(elections) != epoch || death_count(elections) != deaths)
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                          "a stall within the scaled timeouts has caused a failover");
}

static void check_move(struct elections *elections) {
    struct history *history = sim_cluster_history(elections->sim_cluster);
    if (sim_cluster_options(elections->sim_cluster)->has_external_store) return;
    if (!sim_config_store_has_moved(store_of(elections)))
        history_violation(history, FOUND_PROGRESS, "the placement has not moved");
    if (sim_counts(elections->sim)->writes_after_move > 0) /* SIM-ELECTION-1 */
        history_violation(history, FOUND_MOVE, "the old store was written after the move");
}

void elections_finish(struct elections *elections) {
    struct sim_cluster *sim_cluster = elections->sim_cluster;
    if (!is_active(elections)) return;
    sim_config_store_interrupt(store_of(elections), 0);
    if (sim_cluster_options(sim_cluster)->timeout_scale > 1 && await_calm(elections))
        stall_within_timeouts(elections);
    if (await_calm(elections)) {
        if (sim_cluster_options(sim_cluster)->host_count == CONTROLLER_COUNT &&
            random_chance(&elections->random, 0.5))
            lose_leading_host(elections);
        else if (random_chance(&elections->random, 0.15))
            survey_beside_standbys(elections);
        else if (random_chance(&elections->random, 0.6))
            replace_leader(elections);
        else
            cut_standbys(elections);
    }
    check_move(elections);
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    if (elections->old_store != NULL && random_chance(&elections->random, 0.25))
        restore_first_controller(elections);
    else if (options->host_count == CONTROLLER_COUNT && options->founder_count == 0 &&
             await_calm(elections))
        part_from_leading_host(elections);
    sim_cluster_quiet(sim_cluster);
    run_for(elections, scaled(elections, FAILOVER_US));
    sim_cluster_retire_standbys(sim_cluster);
    if (!await_epoch_after(elections, 0, scaled(elections, SETTLE_US))) /* SIM-ELECTION-5 */
        history_violation(sim_cluster_history(sim_cluster), FOUND_ELECTION,
                          "the last controller does not lead");
    elections->counts.changes = sim_cluster_elections(sim_cluster)->change_count;
    run_for(elections, LOAD_US);
    clients_work(elections);
}
