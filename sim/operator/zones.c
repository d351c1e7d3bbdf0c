/* zones.c: builds a cluster with zones, and makes the checks that zones.h lists. */
#include "sim/operator/zones.h"

#include "base/machine.h"
#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define POLL_US 100000
/* Each broken connection may keep primaries away from a node for half a minute. */
#define SETTLE_US   240000000
#define WARM_UP_US  700000
#define CALM_US     500000
#define FAILOVER_US 2500000
/* This is longer than the wait before balancing. */
#define STABLE_US 3500000
#define REPAIR_US 30000000

enum { ZONE_COUNT = 3 };

static const char *const layouts[] = {"abc", "aabc", "abac", "abbc", "aabbc", "aaabc"};

static const char *layout_of(uint64_t seed) {
    return layouts[seed_range(seed, "zone layout", 0, ARRAY_COUNT(layouts) - 1)];
}

void sim_zones_draw(struct sim_cluster_options *options) {
    uint16_t groups = options->has[FEATURE_TWO_GROUPS] ? 2 : 1;
    options->has_host_records = true;
    options->host_count = options->sql_node_count = (uint16_t)strlen(layout_of(options->seed));
    options->standby_count = HOST_CONTROLLERS_MAX - 1;
    options->replica_count = 1;
    options->founder_count = groups;
    options->store_count = (uint16_t)(groups * options->host_count);
    for (uint32_t i = 0; i < options->store_count; i++)
        options->store_hosts[i] = (uint8_t)(i / groups);
    options->shards_per_group = seed_range(options->seed, "shards", 1, 4u / groups);
    options->row_bytes_max = NEAREST_LONG_BYTES - KIB;
    options->value_part_bytes = NEAREST_LONG_BYTES / 2;
    options->part_bytes *= 8; /* The long row must not make checkpoints too slow. */
    options->faults.delay_us_max = 300;
}

static struct sim_cluster *cluster_of(const struct sim_zones *zones) {
    return zones->hosts->model.sim_cluster;
}

static struct history *history_of(const struct sim_zones *zones) {
    return sim_cluster_history(cluster_of(zones));
}

void sim_zones_open(struct sim_zones *zones, struct hosts *hosts) {
    struct sim_cluster *sim_cluster = hosts->model.sim_cluster;
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    *zones = (struct sim_zones){.hosts = hosts, .layout = layout_of(options->seed)};
    zones->random = seed_stream(options->seed, "zones actions");
    zones->replica_count = random_chance(&zones->random, 0.75) ? ZONE_COUNT : 2;
    zones->delay_us = 2500u << random_below(&zones->random, 3);
    if (random_chance(&zones->random, 0.5))
        zones->preferred = (char)('a' + random_below(&zones->random, ZONE_COUNT));
    hosts->has_faults = false;
    hosts->model.hosts[0].record.nodes.sql_count = 1;
    sim_cluster_assign_host(sim_cluster, NODE_SQL_FIRST, &hosts->model.hosts[0].record);
    for (uint32_t i = 1; i < options->sql_node_count; i++)
        sim_keep_down(hosts->model.sim, sim_cluster_process_of_sql_node(sim_cluster, i));
}

/* ---- where the processes are ---- */

/* Returns the zone of a controller or a storage node, or 0 if no host runs it. */
static char node_zone(const struct sim_zones *zones, uint16_t node) {
    const struct host_model *model = &zones->hosts->model;
    const struct model_host *host = host_model_owner(model, node);
    return host == NULL ? 0 : zones->layout[host - model->hosts];
}

static char process_zone(const struct sim_zones *zones, uint32_t process) {
    const struct host_model *model = &zones->hosts->model;
    const struct model_host *host = model->owners[process];
    return zones->layout[host != NULL ? (uint32_t)(host - model->hosts)
                                      : sim_cluster_host_of(cluster_of(zones), process)];
}

static void run_for(struct sim_zones *zones, uint64_t us) {
    outage_wait(cluster_of(zones), us);
    host_model_update(&zones->hosts->model);
    for (uint32_t process = 0; process < sim_cluster_process_count(cluster_of(zones)); process++)
        sim_set_zone(zones->hosts->model.sim, process, (uint8_t)process_zone(zones, process),
                     zones->delay_us);
}

static void clients_work(struct sim_zones *zones) {
    for (uint32_t i = 0; zones->layout[i] != '\0'; i++) sim_cluster_work(cluster_of(zones), i);
}

/* ---- spreading (SIM-ZONES-1) ---- */

static uint64_t zone_bit(char zone) { return zone == 0 ? 0 : BIT(zone - 'a'); }

static const char *shard_flaw(const struct sim_zones *zones,
                              const struct configuration_shard *shard) {
    uint64_t used = 0;
    for (uint32_t i = 0; i < shard->replica_count; i++)
        used |= zone_bit(node_zone(zones, shard->replicas[i].node));
    if (shard->replica_count != zones->replica_count ||
        (uint32_t)__builtin_popcountll(used) != zones->replica_count)
        return "the replicas of a shard are not in as many zones";
    /* The controller does not balance the primaries while buckets keep moving. */
    bool is_balanced = !sim_cluster_options(cluster_of(zones))->has[FEATURE_BUCKETS];
    if (is_balanced && (used & zone_bit(zones->preferred)) != 0 &&
        node_zone(zones, shard->primary) != zones->preferred)
        return "a primary stays outside the preferred zone";
    return NULL;
}

static const char *cluster_flaw(const struct sim_zones *zones) {
    const struct members_checker *seen = sim_cluster_members(cluster_of(zones));
    uint64_t voting = 0;
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++)
        if ((zones->hosts->model.live_nodes & BIT(node)) != 0)
            voting |= zone_bit(node_zone(zones, node));
    if (__builtin_popcountll(voting) != ZONE_COUNT) return "a zone has no live controller";
    for (uint32_t i = 0; i < seen->shard_count; i++)
        if (shard_flaw(zones, &seen->shards[i]) != NULL) return shard_flaw(zones, &seen->shards[i]);
    return NULL;
}

/* Returns a number that rises whenever a primary or an in-sync set changes. */
static uint64_t shard_versions(const struct sim_zones *zones) {
    const struct members_checker *seen = sim_cluster_members(cluster_of(zones));
    uint64_t sum = 0;
    for (uint32_t i = 0; i < seen->shard_count; i++) sum += seen->shards[i].version;
    return sum;
}

/* Waits until the cluster is spread, and its replicas have not changed for `stable_us`. */
static bool settle(struct sim_zones *zones, uint64_t stable_us) {
    const struct host_model *model = &zones->hosts->model;
    uint64_t end_us = sim_now(model->sim) + SETTLE_US, changed_us = sim_now(model->sim);
    sim_cluster_quiet(cluster_of(zones));
    while (sim_now(model->sim) < end_us) {
        uint64_t versions = shard_versions(zones);
        run_for(zones, POLL_US);
        if (shard_versions(zones) != versions) changed_us = sim_now(model->sim);
        if (cluster_flaw(zones) == NULL && sim_now(model->sim) >= changed_us + stable_us)
            return true;
    }
    history_violation(history_of(zones), FOUND_ZONE, "%s",
                      cluster_flaw(zones) != NULL ? cluster_flaw(zones)
                                                  : "the placement keeps changing");
    return false;
}

static struct slice host_zone(const struct sim_zones *zones, uint32_t host) {
    return slice_of(zones->layout + host, 1);
}

static void host_label(struct sim_zones *zones, uint32_t host) {
    hosts_command(zones->hosts, &(struct admin){.command = ADMIN_LABEL_ZONE,
                                                .name = zones->hosts->model.hosts[host].record.name,
                                                .payload = host_zone(zones, host)});
}

static void host_join(struct sim_zones *zones, uint32_t index, struct slice zone) {
    struct host_model *model = &zones->hosts->model;
    struct model_host *host = host_model_add(model);
    uint32_t process = sim_cluster_process_of_sql_node(cluster_of(zones), index);
    host->record.zone = zone;
    host->record.nodes.sql_count = 1;
    hosts_join(zones->hosts, host);
    run_for(zones, POLL_US);
    sim_cluster_assign_host(cluster_of(zones), (uint16_t)(NODE_SQL_FIRST + index), &host->record);
    sim_allow_start(model->sim, process);
    sim_start(model->sim, process);
    run_for(zones, POLL_US);
}

void sim_zones_build(struct sim_zones *zones) {
    struct hosts *hosts = zones->hosts;
    uint32_t host_count = (uint32_t)strlen(zones->layout);
    bool labels_late = random_chance(&zones->random, 0.3);
    sim_cluster_quiet(cluster_of(zones));
    hosts_found(hosts);
    if (!labels_late) host_label(zones, 0);
    for (uint32_t i = 1; i < host_count; i++) {
        host_join(zones, i, labels_late ? SLICE_EMPTY : host_zone(zones, i));
        if (i + 1 == zones->replica_count)
            hosts_command(hosts, &(struct admin){.command = ADMIN_REPLICAS, .number = i + 1});
    }
    for (uint32_t i = 0; i < host_count && labels_late; i++) host_label(zones, i);
    if (zones->preferred != 0)
        hosts_command(hosts, &(struct admin){.command = ADMIN_PREFER_ZONE,
                                             .name = slice_of(&zones->preferred, 1)});
    (void)settle(zones, 0);
    clients_work(zones);
}

/* ---- the checks after the faults ---- */

/* NEAREST-CLIENT-4 */
static void calm_reads_check(struct sim_zones *zones) {
    struct nearest_history *nearest = sim_cluster_nearest_history(cluster_of(zones));
    clients_work(zones);
    run_for(zones, WARM_UP_US);
    /* A read leaves a zone that lacks a replica, or whose replica lacks the latest move. */
    nearest->stays_in_zone = zones->replica_count == ZONE_COUNT &&
                             !sim_cluster_options(cluster_of(zones))->has[FEATURE_BUCKETS];
    nearest->is_calm = true;
    run_for(zones, CALM_US);
    nearest->is_calm = false;
}

static void zone_sever(struct sim_zones *zones, char zone) {
    uint32_t count = sim_cluster_process_count(cluster_of(zones));
    for (uint32_t a = 0; a < count; a++)
        for (uint32_t b = 0; b < count; b++)
            if (process_zone(zones, a) == zone && process_zone(zones, b) != zone)
                sim_sever(zones->hosts->model.sim, a, b);
}

static void zone_power_off(struct sim_zones *zones, char zone) {
    struct sim *sim = zones->hosts->model.sim;
    for (uint32_t process = 0; process < sim_cluster_process_count(cluster_of(zones)); process++) {
        if (process_zone(zones, process) != zone || sim_state(sim, process) != SIM_UP) continue;
        /* With `replicated` durability, the checkers accept no loss of unsynced writes (RUN-2). */
        if (sim_cluster_options(cluster_of(zones))->durability == DURABILITY_SYNC)
            sim_crash(sim, process);
        else
            sim_kill(sim, process);
    }
}

/* SIM-ZONES-2 */
static void zone_lose(struct sim_zones *zones) {
    struct sim *sim = zones->hosts->model.sim;
    const struct members_checker *seen = sim_cluster_members(cluster_of(zones));
    const struct members_checker before = *seen;
    char zone = (char)('a' + random_below(&zones->random, ZONE_COUNT));
    bool keeps_running = random_chance(&zones->random, 0.5);
    zone_sever(zones, zone);
    if (!keeps_running) zone_power_off(zones, zone);
    zones->counts.cut_off += keeps_running;
    zones->counts.lost += !keeps_running;
    run_for(zones, FAILOVER_US);
    uint64_t commits = history_of(zones)->commits;
    run_for(zones, CALM_US);
    if (history_of(zones)->commits == commits)
        history_violation(history_of(zones), FOUND_ZONE, "nothing commits without zone %c", zone);
    for (uint32_t i = 0; i < before.shard_count; i++) {
        uint32_t count = seen->shards[i].term - before.shards[i].term;
        if (count != (node_zone(zones, before.shards[i].primary) == zone))
            history_violation(history_of(zones), FOUND_ZONE,
                              "shard %u fails over %u times at the loss of zone %c",
                              before.shards[i].shard, count, zone);
    }
    for (uint32_t process = 0; process < sim_cluster_process_count(cluster_of(zones)); process++)
        if (sim_state(sim, process) == SIM_DOWN) sim_start(sim, process);
    sim_rejoin_all(sim);
}

/* ---- dead hosts (SIM-ZONES-3) ---- */

/* Switches off the host of a random controller, and returns it. */
static struct model_host *voter_stop(struct sim_zones *zones) {
    struct host_model *model = &zones->hosts->model;
    struct model_host *host =
        host_model_owner(model, (uint16_t)random_range(&zones->random, 1, HOST_CONTROLLERS_MAX));
    host_model_stop(model, host);
    sim_kill(model->sim,
             sim_cluster_process_of_sql_node(cluster_of(zones), (uint32_t)(host - model->hosts)));
    return host;
}

static bool host_is_replaced(const struct sim_zones *zones, const struct model_host *host) {
    const struct members_checker *seen = sim_cluster_members(cluster_of(zones));
    for (uint16_t i = 0; i < MEMBERS_STORES_MAX; i++)
        if (seen->stores[i].group != 0 &&
            host_nodes_have(&host->record.nodes, NODE_STORAGE_FIRST + i))
            return false;
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++)
        if ((zones->hosts->model.live_nodes & BIT(node)) == 0) return false;
    return true;
}

static void hosts_lose(struct sim_zones *zones) {
    struct host_model *model = &zones->hosts->model;
    hosts_command(zones->hosts, &(struct admin){.command = ADMIN_SUSPEND_REPAIRS});
    hosts_command(zones->hosts, &(struct admin){.command = ADMIN_REPAIR_DELAY, .number = 1});
    const struct model_host *first = voter_stop(zones);
    run_for(zones, STABLE_US);
    if (first->record.nodes.controller == 0)
        history_violation(history_of(zones), FOUND_HOST,
                          "a vote moves while repairs are suspended");
    hosts_command(zones->hosts, &(struct admin){.command = ADMIN_RESUME_REPAIRS});
    for (uint64_t us = 0; us < REPAIR_US && !host_is_replaced(zones, first); us += POLL_US)
        run_for(zones, POLL_US);
    if (host_is_replaced(zones, first))
        (void)voter_stop(zones);
    else
        history_violation(history_of(zones), FOUND_HOST, "the dead host %s is not replaced",
                          first->name);
    run_for(zones, FAILOVER_US);
    const uint64_t commits = history_of(zones)->commits;
    clients_work(zones);
    for (uint64_t us = 0; us < REPAIR_US && history_of(zones)->commits == commits; us += POLL_US)
        run_for(zones, POLL_US);
    if (history_of(zones)->commits == commits)
        history_violation(history_of(zones), FOUND_HOST, "nothing commits without two hosts");
    for (uint32_t i = 0; i < model->host_count; i++) host_model_start(model, &model->hosts[i]);
    outage_start_all(cluster_of(zones));
    (void)settle(zones, 0);
}

void sim_zones_finish(struct sim_zones *zones) {
    const struct nearest_history *nearest = sim_cluster_nearest_history(cluster_of(zones));
    if (settle(zones, STABLE_US)) {
        calm_reads_check(zones);
        zone_lose(zones);
        const bool loses_hosts = sim_cluster_options(cluster_of(zones))->has[FEATURE_LOST_HOSTS] &&
                                 strlen(zones->layout) > HOST_CONTROLLERS_MAX;
        if (settle(zones, loses_hosts ? STABLE_US : 0) && loses_hosts) hosts_lose(zones);
    }
    zones->delay_us = 0; /* The audit makes thousands of requests, one after the other. */
    run_for(zones, POLL_US);
    zones->counts.nearest_reads = nearest->read_count;
    zones->counts.stale_reads = nearest->stale_count;
    zones->counts.calm_reads = nearest->calm_read_count;
}
