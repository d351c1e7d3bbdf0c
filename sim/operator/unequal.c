/* unequal.c: builds a cluster of unequal hosts, and makes the checks that unequal.h lists. */
#include "sim/operator/unequal.h"

#include "base/machine.h"
#include "row/json/json_build.h"
#include "sim/core/node_memory.h"
#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define POLL_US   20000
#define NOTICE_US 1500000 /* The leader has noticed the earlier failures by then (TOLERANCE-1). */
#define REPAIR_US 15000000
#define SERVE_US  20000000
#define SETTLE_US 240000000
#define BURST_US  2000000

enum { STEP_COUNT = 8, SQL_HOST_COUNT = 2 };

static const struct unequal_layout {
    uint16_t host_count, store_counts[4];
    uint32_t replica_count, group_count; /* The cluster must end with these. */
} layouts[] = {
    {3, {6, 1, 1}, 2, 2}, {3, {4, 1, 1}, 2, 2},    {3, {2, 4, 1}, 2, 3},
    {3, {2, 2, 2}, 3, 2}, {4, {2, 2, 1, 1}, 3, 2}, {3, {6, 1, 0}, 2, 1},
};

static const struct unequal_layout *layout_of(uint64_t seed) {
    return &layouts[seed_range(seed, "host sizes", 0, ARRAY_COUNT(layouts) - 1)];
}

void unequal_draw(struct sim_cluster_options *options) {
    const struct unequal_layout *layout = layout_of(options->seed);
    options->replica_count = 2;
    options->host_count = layout->host_count;
    options->founder_count = layout->store_counts[0];
    options->store_count = 0;
    for (uint8_t host = 0; host < layout->host_count; host++)
        for (uint32_t i = 0; i < layout->store_counts[host]; i++)
            options->store_hosts[options->store_count++] = host;
}

static struct sim_cluster *cluster_of(const struct unequal *unequal) {
    return unequal->hosts->model.sim_cluster;
}

static struct history *history_of(const struct unequal *unequal) {
    return sim_cluster_history(cluster_of(unequal));
}

void unequal_open(struct unequal *unequal, struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    const uint64_t seed = sim_cluster_options(model->sim_cluster)->seed;
    *unequal = (struct unequal){
        .hosts = hosts, .random = seed_stream(seed, "unequal actions"), .layout = layout_of(seed)};
    for (uint32_t i = 1; i < unequal->layout->host_count; i++) {
        struct host_record *record = &host_model_add(model)->record;
        record->nodes.storage_first = NODE_STORAGE_FIRST;
        record->nodes.storage_count = unequal->layout->store_counts[i];
        record->is_witness = record->nodes.storage_count == 0;
    }
    for (uint16_t i = 0; i < SQL_HOST_COUNT; i++) {
        sim_cluster_assign_host(model->sim_cluster, NODE_SQL_FIRST + i, &model->hosts[i].record);
        model->owners[sim_cluster_process_of_sql_node(model->sim_cluster, i)] = &model->hosts[i];
    }
}

static void run_for(struct unequal *unequal, uint64_t us) {
    outage_wait(cluster_of(unequal), us);
    host_model_update(&unequal->hosts->model);
}

/* The clients work only in bursts, because the repairs take many seconds. */
static void clients_burst(struct unequal *unequal) {
    for (uint32_t i = 0; i < SQL_HOST_COUNT; i++) sim_cluster_work(cluster_of(unequal), i);
    run_for(unequal, POLL_US);
    sim_cluster_quiet(cluster_of(unequal));
}

/* ---- the reported tolerance (UNEQUAL-1) ---- */

/* Reads the leader's status as `tessera health stoppable` does. */
static bool host_is_dispensable(const struct unequal *unequal, const struct model_host *host) {
    const struct controller *leader =
        sim_machine_of(unequal->hosts->model.sim, sim_cluster_leader(cluster_of(unequal)));
    if (leader == NULL) return false;
    struct node_memory memory;
    struct arena arena;
    node_memory_open(&memory);
    arena_open(&arena, &memory.source, 0);
    struct json_builder json = json_build_object(&arena);
    controller_describe(leader, &json);
    const struct json *tolerance = json_get(&json.value, "tolerance");
    const struct json *named = json_get(tolerance, "indispensable");
    bool is_dispensable = json_get_flag(tolerance, "serves");
    for (uint32_t i = 0; i < json_array_length(named); i++)
        is_dispensable &= !json_is_text(json_get(&named->items[i], "host"), host->name);
    is_dispensable |= json_get_number(tolerance, "hosts") > 0;
    arena_close(&arena);
    return is_dispensable;
}

static bool primaries_run(const struct unequal *unequal) {
    const struct cluster_configuration *seen = sim_cluster_configuration(cluster_of(unequal));
    for (uint32_t i = 0; i < seen->shard_count; i++) {
        const uint16_t primary = seen->shards[i].primary;
        if (sim_machine_of(unequal->hosts->model.sim, primary) == NULL ||
            !sim_cluster_is_primary(cluster_of(unequal), node_storage_index(primary)))
            return false;
    }
    return true;
}

static void host_try(struct unequal *unequal, struct model_host *host) {
    struct host_model *model = &unequal->hosts->model;
    if (!host_is_dispensable(unequal, host)) {
        unequal->counts.spared++;
        return;
    }
    unequal->counts.stopped++;
    host_model_stop(model, host);
    const uint64_t end_us = sim_now(model->sim) + SERVE_US;
    do run_for(unequal, POLL_US);
    while (!primaries_run(unequal) && sim_now(model->sim) < end_us);
    const uint64_t commits = history_of(unequal)->commits;
    while (history_of(unequal)->commits == commits && sim_now(model->sim) < end_us)
        clients_burst(unequal);
    if (history_of(unequal)->commits == commits)
        history_violation(history_of(unequal), FOUND_TOLERANCE, "without the dispensable %s, %s",
                          host->name,
                          primaries_run(unequal) ? "nothing commits" : "a shard has no primary");
    host_model_start(model, host);
}

void unequal_stop_host(struct unequal *unequal) {
    struct host_model *model = &unequal->hosts->model;
    if (random_chance(&unequal->random, 0.25))
        model->broken_members =
            (uint32_t)BIT(random_range(&unequal->random, 1, HOST_CONTROLLERS_MAX));
    host_model_update(model);
    sim_cluster_quiet(cluster_of(unequal));
    run_for(unequal, NOTICE_US);
    clients_burst(unequal);
    host_try(unequal, &model->hosts[random_below(&unequal->random, model->host_count)]);
    model->broken_members = 0;
    host_model_update(model);
}

/* ---- growing and spreading (UNEQUAL-2) ---- */

bool unequal_step(struct unequal *unequal) {
    struct hosts *hosts = unequal->hosts;
    const uint32_t step = ++unequal->step_count;
    if (step > STEP_COUNT || history_of(unequal)->found != FOUND_NOTHING) return false;
    sim_cluster_quiet(cluster_of(unequal));
    hosts_found(hosts);
    if (step < hosts->model.host_count) hosts_join(hosts, &hosts->model.hosts[step]);
    run_for(unequal, POLL_US);
    const bool is_patient = random_chance(&unequal->random, 0.25);
    run_for(unequal, random_range(&unequal->random, NOTICE_US, is_patient ? REPAIR_US : BURST_US));
    if (step == hosts->model.host_count + 1)
        hosts_command(hosts, &(struct admin){.command = ADMIN_REPLICAS,
                                             .number = unequal->layout->replica_count});
    clients_burst(unequal);
    return true;
}

static const char *cluster_flaw(const struct unequal *unequal) {
    const struct host_model *model = &unequal->hosts->model;
    const struct cluster_configuration *seen = sim_cluster_configuration(cluster_of(unequal));
    const struct controller *leader =
        sim_machine_of(model->sim, sim_cluster_leader(cluster_of(unequal)));
    uint64_t stores = 0;
    for (uint32_t i = 0; i < seen->shard_count; i++) {
        uint64_t hosts = 0;
        for (uint32_t k = 0; k < seen->shards[i].replica_count; k++) {
            hosts |= BIT(host_model_owner(model, seen->shards[i].replicas[k].node) - model->hosts);
            stores |= BIT(node_storage_index(seen->shards[i].replicas[k].node));
        }
        if ((uint32_t)__builtin_popcountll(hosts) != unequal->layout->replica_count)
            return "the replicas of a shard are not on as many hosts";
    }
    if ((uint32_t)__builtin_popcountll(stores) !=
        unequal->layout->group_count * unequal->layout->replica_count)
        return "the cluster does not have as many groups as its hosts allow";
    if (leader == NULL || !controller_is_balanced(leader)) return "the controller has work left";
    for (uint32_t i = 0; i < model->host_count; i++)
        if (!host_is_dispensable(unequal, &model->hosts[i])) return "a host stays indispensable";
    return NULL;
}

static bool settle(struct unequal *unequal) {
    struct sim *sim = unequal->hosts->model.sim;
    const uint64_t end_us = sim_now(sim) + SETTLE_US;
    const char *flaw;
    /* A branch that stayed prepared between the bursts would keep its buckets from moving (E5). */
    history_of(unequal)->drains_branches = true;
    do {
        clients_burst(unequal);
        run_for(unequal, BURST_US);
    } while ((flaw = cluster_flaw(unequal)) != NULL && sim_now(sim) < end_us);
    history_of(unequal)->drains_branches = false;
    if (flaw != NULL) history_violation(history_of(unequal), FOUND_MEMBERS, "%s", flaw);
    return flaw == NULL;
}

void unequal_finish(struct unequal *unequal) {
    struct host_model *model = &unequal->hosts->model;
    for (uint32_t i = 0; settle(unequal) && i < model->host_count; i++)
        host_try(unequal, &model->hosts[i]);
}
