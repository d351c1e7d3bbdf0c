/* restart.c: drains and restarts storage nodes, with and without faults. The checks are listed
 * in restart.h. */
#include "sim/operator/restart.h"

#include "sim/fault/outage.h"

#define CONTROLLER_PROCESS 0
#define CALM_US            700000
#define DRAIN_US           4000000
#define PAUSE_US_MAX       100000
#define AWAY_US_MAX        100000
#define BALANCE_US         3500000
#define STALL_US_MAX       1500000 /* This is longer than a primary waits for the controller. */
#define DECISION_US        1000000 /* A primary gives up after it has waited this long. */
#define LATE_US_MAX        20000
#define PROPOSING          5 /* This is HAND_OVER_PROPOSING. */
#define ORDERLY_COUNT      2
#define LATE_COUNT         2
#define DISTURBED_COUNT    3

struct restarts {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
};

static void act_drain(void *machine, uint64_t now_us, struct effects *out) {
    store_drain(machine, now_us, now_us + DRAIN_US, out);
}

static const struct store *store_of(const struct restarts *restarts, uint32_t store) {
    return sim_machine_of(restarts->sim, (uint16_t)(NODE_STORAGE_FIRST + store));
}

/* Waits until all replicas are in sync, and no client has noticed a fault for a while. */
static bool await_calm(struct restarts *restarts) {
    const struct history *history = sim_cluster_history(restarts->sim_cluster);
    for (uint32_t i = 0; i < 4; i++) {
        uint64_t interruptions = history->interruptions;
        if (!outage_await_in_sync(restarts->sim_cluster)) return false;
        outage_wait(restarts->sim_cluster, CALM_US);
        if (history->interruptions == interruptions && outage_is_in_sync(restarts->sim_cluster))
            return true;
    }
    return false;
}

/* Returns a random storage node that has a primary. */
static uint32_t some_primary(struct restarts *restarts) {
    uint32_t count = sim_cluster_options(restarts->sim_cluster)->store_count;
    uint32_t store = (uint32_t)random_below(&restarts->random, count);
    for (uint32_t i = 0; i < count && !sim_cluster_is_primary(restarts->sim_cluster, store); i++)
        store = (store + 1) % count;
    return store;
}

/* Runs until a draining node may exit, and returns the longest pause of one of its shards. */
static uint64_t await_drained(struct restarts *restarts, uint32_t store) {
    uint64_t end_us = sim_now(restarts->sim) + 2 * DRAIN_US, pause_us = 0;
    for (const struct store *node; (node = store_of(restarts, store)) != NULL;) {
        if (store_is_drained(node) || !sim_step(restarts->sim, end_us)) break;
        if (store_of(restarts, store) != NULL)
            pause_us = MAX(pause_us, inspect_hand_over_of(node).paused_us);
    }
    return pause_us;
}

static void stop_and_start(struct restarts *restarts, uint32_t store) {
    uint32_t process = sim_cluster_process_of_store(restarts->sim_cluster, store);
    if (sim_state(restarts->sim, process) == SIM_UP) sim_kill(restarts->sim, process);
    outage_wait(restarts->sim_cluster, random_below(&restarts->random, AWAY_US_MAX));
    outage_start_all(restarts->sim_cluster);
}

static bool restart_orderly(struct restarts *restarts) {
    struct history *history = sim_cluster_history(restarts->sim_cluster);
    uint32_t store = some_primary(restarts), node = NODE_STORAGE_FIRST + store;
    uint64_t interruptions = history->interruptions;
    sim_act(restarts->sim, (uint16_t)node, act_drain);
    uint64_t pause_us = await_drained(restarts, store);
    if (sim_cluster_is_primary(restarts->sim_cluster, store))
        history_violation(history, FOUND_HAND_OVER, "node %u exits with a primary", node);
    if (pause_us > PAUSE_US_MAX)
        history_violation(history, FOUND_HAND_OVER, "node %u has held requests for %lu us", node,
                          (unsigned long)pause_us);
    stop_and_start(restarts, store);
    bool is_in_sync = outage_await_in_sync(restarts->sim_cluster);
    outage_wait(restarts->sim_cluster,
                random_chance(&restarts->random, 0.15) ? BALANCE_US : AWAY_US_MAX);
    if (history->interruptions != interruptions)
        history_violation(history, FOUND_HAND_OVER, "a client noticed the restart of node %u: %s",
                          node, history->interruption);
    return is_in_sync;
}

/* Returns the process of the old primary, its successor, the controller or a SQL daemon. */
static uint32_t some_party(struct restarts *restarts, uint32_t store, uint16_t successor) {
    struct sim_cluster *sim_cluster = restarts->sim_cluster;
    uint32_t sql_node_count = sim_cluster_options(sim_cluster)->sql_node_count;
    switch (random_below(&restarts->random, 4)) {
    case 0: return sim_cluster_process_of_store(sim_cluster, store);
    case 1: return sim_cluster_process_of_store(sim_cluster, successor - NODE_STORAGE_FIRST);
    case 2: return CONTROLLER_PROCESS;
    default:
        return sim_cluster_process_of_sql_node(
            sim_cluster, (uint32_t)random_below(&restarts->random, sql_node_count));
    }
}

static void disturb(struct restarts *restarts, uint32_t process) {
    struct sim *sim = restarts->sim;
    if (sim_state(sim, process) != SIM_UP) return;
    uint64_t kind = random_below(&restarts->random, 5);
    if (kind == 0) {
        sim_break_connections(sim, process);
    } else if (kind <= 2) {
        sim_pause(sim, process);
        outage_wait(restarts->sim_cluster, random_below(&restarts->random, STALL_US_MAX));
        if (sim_state(sim, process) == SIM_PAUSED) sim_resume(sim, process);
    } else if (sim_cluster_options(restarts->sim_cluster)->durability == DURABILITY_SYNC) {
        sim_crash(sim, process);
    } else {
        sim_kill(sim, process); /* RUN-2 */
    }
}

/* Returns whether the fault has struck during a hand-over (RESTART-3). */
static bool restart_disturbed(struct restarts *restarts) {
    uint32_t store = some_primary(restarts);
    uint64_t state = random_range(&restarts->random, 1, INSPECT_HAND_OVER_LAST);
    uint64_t end_us = sim_now(restarts->sim) + DRAIN_US;
    struct inspect_hand_over seen = {0};
    sim_act(restarts->sim, (uint16_t)(NODE_STORAGE_FIRST + store), act_drain);
    for (const struct store *node; (node = store_of(restarts, store)) != NULL;) {
        seen = inspect_hand_over_of(node);
        if (seen.state >= state || store_is_drained(node) || !sim_step(restarts->sim, end_us))
            break;
    }
    for (uint64_t steps = random_below(&restarts->random, 8); steps > 0; steps--)
        (void)sim_step(restarts->sim, end_us);
    if (seen.state >= state) disturb(restarts, some_party(restarts, store, seen.successor));
    (void)await_drained(restarts, store);
    stop_and_start(restarts, store);
    return seen.state >= state;
}

/* Pauses all SQL daemons, or lets them go on. */
static void sql_nodes_set(struct restarts *restarts, enum sim_state wanted) {
    for (uint32_t i = 0; i < sim_cluster_options(restarts->sim_cluster)->sql_node_count; i++) {
        uint32_t process = sim_cluster_process_of_sql_node(restarts->sim_cluster, i);
        enum sim_state state = sim_state(restarts->sim, process);
        if (state == SIM_UP && wanted == SIM_PAUSED) sim_pause(restarts->sim, process);
        if (state == SIM_PAUSED && wanted == SIM_UP) sim_resume(restarts->sim, process);
    }
}

/* Delays the controller until the primary has voided its hand-over and has run the held requests.
 * The SQL daemons often pause meanwhile, so that the transactions among those stay prepared. In
 * some cases, the voiding record does not reach the successor. */
static void decision_delay(struct restarts *restarts, uint32_t store, uint16_t successor) {
    struct sim_cluster *sim_cluster = restarts->sim_cluster;
    struct sim *sim = restarts->sim;
    uint32_t from = sim_cluster_process_of_store(sim_cluster, store);
    uint32_t to = sim_cluster_process_of_store(sim_cluster, successor - NODE_STORAGE_FIRST);
    bool loses_record = random_chance(&restarts->random, 0.25);
    sim_pause(sim, CONTROLLER_PROCESS);
    outage_wait(sim_cluster, DECISION_US - 1);
    if (loses_record) sim_cut(sim, from, to, SIM_CUT);
    if (random_chance(&restarts->random, 0.7)) sql_nodes_set(restarts, SIM_PAUSED);
    outage_wait(sim_cluster, random_below(&restarts->random, LATE_US_MAX));
    sim_resume(sim, CONTROLLER_PROCESS);
    outage_wait(sim_cluster, LATE_US_MAX);
    const struct store *node = sim_machine_of(sim, successor);
    if (node != NULL && inspect_hand_over_of(node).has_restored_outdated)
        history_violation(sim_cluster_history(sim_cluster), FOUND_HAND_OVER,
                          "node %u has restored the transactions of a voided hand-over", successor);
    sql_nodes_set(restarts, SIM_UP);
    if (!loses_record) return;
    sim_cut(sim, from, to, SIM_HEAL);
    sim_break_link(sim, from, to);
}

/* Returns whether the controller's decision on a hand-over has come too late (RESTART-4). */
static bool restart_late(struct restarts *restarts) {
    struct sim *sim = restarts->sim;
    uint32_t store = some_primary(restarts);
    uint64_t end_us = sim_now(sim) + DRAIN_US;
    struct inspect_hand_over seen = {0};
    sim_act(sim, (uint16_t)(NODE_STORAGE_FIRST + store), act_drain);
    for (const struct store *node; (node = store_of(restarts, store)) != NULL;) {
        seen = inspect_hand_over_of(node);
        if (seen.state == PROPOSING || store_is_drained(node) || !sim_step(sim, end_us)) break;
    }
    bool is_late = seen.state == PROPOSING && sim_state(sim, CONTROLLER_PROCESS) == SIM_UP;
    if (is_late) decision_delay(restarts, store, seen.successor);
    (void)await_drained(restarts, store);
    stop_and_start(restarts, store);
    return is_late;
}

void restart_run(struct sim_cluster *sim_cluster, struct restart_counts *counts) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct restarts restarts = {.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    restarts.random = seed_stream(options->seed, "restart actions");
    if (options->replica_count == 1) return;
    for (uint32_t i = 0; i < options->sql_node_count; i++) sim_cluster_work(sim_cluster, i);
    if (!await_calm(&restarts)) return;
    /* Bulk clients exceed the limits of memory and of the disks' speed, within which E2 holds. */
    for (; options->bulk_client_count == 0 && counts->orderly < ORDERLY_COUNT; counts->orderly++)
        if (!restart_orderly(&restarts)) return;
    for (uint32_t i = 0; i < DISTURBED_COUNT && outage_await_in_sync(sim_cluster); i++)
        counts->disturbed += restart_disturbed(&restarts);
    for (uint32_t i = 0; i < LATE_COUNT && outage_await_in_sync(sim_cluster); i++)
        counts->disturbed += restart_late(&restarts);
}
