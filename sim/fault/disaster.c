/* disaster.c: stops the whole cluster under load, loses its placement or a node, and recovers.
 *
 * Some replica with every commit always survives, so the audit accepts no loss, even where the plan
 * cannot know that and warns of one.
 *
 *   (DISASTER-1) A controller with a lost or old placement stops before any shard gets a primary.
 *   (DISASTER-2) The plan warns of a loss exactly if a storage node is missing.
 *   (DISASTER-3) The rebuilt placement uses no term or incarnation that the lost one has given out,
 *       including those that no storage node has heard of.
 */
#include "sim/fault/disaster.h"

#include "row/json/json_build.h"
#include "sim/core/config_store.h"
#include "sim/core/node_memory.h"
#include "sim/fault/outage.h"

#define LOAD_US    50000
#define TIMEOUT_US 3000000
#define NO_STORE   UINT32_MAX

enum placement_fate { PLACEMENT_LOST, PLACEMENT_OLD, PLACEMENT_KEPT };

struct numbers {
    uint64_t term, incarnation;
};

struct disaster {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    enum placement_fate fate;
    struct sim_config_store *old; /* What the configuration store is replaced with. */
    uint32_t missing;             /* The storage node that stays down during the recovery. */
    struct numbers used;          /* The highest numbers before the disaster. */
};

static uint32_t store_process(const struct disaster *disaster, uint32_t store) {
    return sim_cluster_process_of_store(disaster->sim_cluster, store);
}

static void process_kill(struct disaster *disaster, uint32_t process) {
    if (sim_state(disaster->sim, process) == SIM_UP) sim_kill(disaster->sim, process);
}

/* Returns the highest term, and the highest incarnation or that of the controller alone. */
static struct numbers numbers_of(const struct disaster *disaster, uint32_t node_count_max) {
    struct node_memory memory;
    struct arena arena;
    struct numbers numbers = {0};
    node_memory_open(&memory);
    arena_open(&arena, &memory.source, 0);
    struct json_builder json = json_build_object(&arena);
    controller_describe(sim_machine_of(disaster->sim, NODE_META_FIRST), &json);
    const struct json *nodes = json_get(&json.value, "nodes");
    const struct json *shards = json_get(&json.value, "shards");
    for (uint32_t i = 0; i < MIN(json_array_length(nodes), node_count_max); i++)
        numbers.incarnation =
            MAX(numbers.incarnation, json_get_number(&nodes->items[i], "incarnation"));
    for (uint32_t i = 0; i < json_array_length(shards); i++)
        numbers.term = MAX(numbers.term, json_get_number(&shards->items[i], "term"));
    arena_close(&arena);
    return numbers;
}

/* Lets the cluster move on after the copy of the placement, and stops it. A replica may lag at that
 * time. Returns false if the cluster is not in a state from which it could recover all commits. */
static bool cluster_fail(struct disaster *disaster) {
    struct sim_cluster *sim_cluster = disaster->sim_cluster;
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    uint32_t first = store_process(disaster, 0);
    if (disaster->fate == PLACEMENT_OLD) {
        sim_config_store_copy(disaster->old, sim_config_store_of(disaster->sim));
        process_kill(disaster, first);
        sim_start(disaster->sim, first);
        outage_wait(sim_cluster, LOAD_US);
        if (!outage_await_in_sync(sim_cluster)) return false;
    }
    if (disaster->missing == NO_STORE && random_chance(&disaster->random, 0.5))
        process_kill(disaster, first);
    outage_wait(sim_cluster, LOAD_US + random_below(&disaster->random, 6 * LOAD_US));
    if (disaster->missing != NO_STORE && !outage_is_in_sync(sim_cluster)) return false;
    /* The controller outlives the storage nodes, and registers a SQL daemon that they never see. */
    for (uint32_t i = 0; i < options->store_count && disaster->fate != PLACEMENT_KEPT; i++)
        process_kill(disaster, store_process(disaster, i));
    if (disaster->fate != PLACEMENT_KEPT) {
        process_kill(disaster, sim_cluster_process_of_sql_node(sim_cluster, 0));
        sim_start(disaster->sim, sim_cluster_process_of_sql_node(sim_cluster, 0));
        outage_wait(sim_cluster, LOAD_US / 2);
    }
    disaster->used = numbers_of(disaster, UINT32_MAX);
    for (uint32_t i = 0; i < sim_cluster_process_count(sim_cluster); i++) process_kill(disaster, i);
    /* A write of the dead controller may still be on its way to the configuration store. */
    outage_wait(sim_cluster, LOAD_US);
    if (disaster->fate != PLACEMENT_KEPT)
        sim_config_store_copy(sim_config_store_of(disaster->sim), disaster->old);
    return true;
}

/* Starts the storage nodes except the missing one, and returns their number. */
static uint32_t stores_start(struct disaster *disaster) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < sim_cluster_options(disaster->sim_cluster)->store_count; i++) {
        if (i == disaster->missing) continue;
        process_kill(disaster, store_process(disaster, i));
        sim_start(disaster->sim, store_process(disaster, i));
        count++;
    }
    return count;
}

/* Starts the controller for a recovery. Returns its plan once that covers `report_count` nodes, or
 * is carried out if `confirmed_id` is not 0. Returns NULL if that takes too long. */
static const struct recover_plan *plan_await(struct disaster *disaster, uint32_t confirmed_id,
                                             uint32_t report_count) {
    uint64_t end_us = sim_now(disaster->sim) + TIMEOUT_US;
    process_kill(disaster, 0);
    sim_cluster_start_recovery(disaster->sim_cluster, confirmed_id);
    while (sim_step(disaster->sim, end_us) && sim_state(disaster->sim, 0) == SIM_UP) {
        const struct recover_plan *plan =
            controller_recover_plan(sim_machine_of(disaster->sim, NODE_META_FIRST));
        if (confirmed_id != 0 ? plan->state == RECOVER_DONE : plan->report_count == report_count)
            return plan;
    }
    return NULL;
}

static void cluster_recover(struct disaster *disaster, struct disaster_counts *counts) {
    struct history *history = sim_cluster_history(disaster->sim_cluster);
    const struct recover_plan *plan = plan_await(disaster, 0, stores_start(disaster));
    enum recover_state expected = disaster->missing == NO_STORE ? RECOVER_LOSSLESS : RECOVER_LOSSY;
    if (plan == NULL || plan->state != expected) {
        history_violation(history, FOUND_PROGRESS, "the recovery has no plan, or one in state %d",
                          plan == NULL ? -1 : (int)plan->state); /* DISASTER-2 */
        return;
    }
    if (plan_await(disaster, plan->id, 0) == NULL) {
        history_violation(history, FOUND_PROGRESS, "the confirmed plan was not carried out");
        return;
    }
    struct numbers fresh = numbers_of(disaster, 1);
    if (fresh.term < disaster->used.term || fresh.incarnation <= disaster->used.incarnation)
        history_violation(history, FOUND_IDENTITY,
                          "the recovery reuses a term or an incarnation"); /* DISASTER-3 */
    counts->recovered++;
    if (disaster->missing == NO_STORE) return;
    counts->without++;
    history->must_reset_root |= disaster->fate != PLACEMENT_KEPT; /* RECOVER-PLAN-3 */
    /* The missing node returns with its old directory, and is rebuilt (RECOVER-4). */
    sim_cluster_allow_stop(disaster->sim_cluster, store_process(disaster, disaster->missing));
}

bool disaster_recover_without(struct sim_cluster *sim_cluster, uint32_t store) {
    struct disaster disaster = {
        .sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster), .missing = store};
    for (uint32_t i = 0; i < sim_cluster_process_count(sim_cluster); i++)
        process_kill(&disaster, i);
    outage_wait(sim_cluster, LOAD_US);
    const struct recover_plan *plan = plan_await(&disaster, 0, stores_start(&disaster));
    if (plan == NULL || plan->state != RECOVER_LOSSY || plan_await(&disaster, plan->id, 0) == NULL)
        return false;
    sim_cluster_allow_stop(sim_cluster, store_process(&disaster, store));
    return true;
}

/* Returns whether the controller refuses a lost or old placement (DISASTER-1). */
static bool placement_is_refused(struct disaster *disaster) {
    sim_cluster_allow_stop(disaster->sim_cluster, 0);
    sim_start(disaster->sim, 0);
    /* Each start of the controller raises the revision of the old placement. */
    for (uint64_t starts = random_below(&disaster->random, 12); starts > 0; starts--) {
        outage_wait(disaster->sim_cluster, LOAD_US / 4);
        process_kill(disaster, 0);
        sim_start(disaster->sim, 0);
    }
    (void)stores_start(disaster);
    if (outage_await_stop(disaster->sim_cluster, 0, TIMEOUT_US)) return true;
    history_violation(sim_cluster_history(disaster->sim_cluster), FOUND_IDENTITY,
                      "the controller runs with a lost or old placement");
    return false;
}

void disaster_run(struct sim_cluster *sim_cluster, uint64_t seed, struct disaster_counts *counts) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct disaster disaster = {
        .sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster), .missing = NO_STORE};
    disaster.random = seed_stream(seed, "disaster actions");
    if (!outage_await_in_sync(sim_cluster)) return;
    if (options->replica_count > 1 && random_chance(&disaster.random, 0.4))
        disaster.missing = (uint32_t)random_below(&disaster.random, options->store_count);
    /* With its placement, a cluster needs help only if it must wait for every replica (R5). */
    bool is_stuck = disaster.missing != NO_STORE && options->durability == DURABILITY_REPLICATED;
    disaster.fate = (enum placement_fate)random_below(&disaster.random, is_stuck ? 3 : 2);
    disaster.old = sim_config_store_open(disaster.sim);
    if (cluster_fail(&disaster) &&
        (disaster.fate == PLACEMENT_KEPT || placement_is_refused(&disaster)))
        cluster_recover(&disaster, counts);
    outage_start_all(sim_cluster);
    sim_config_store_close(disaster.old);
}
