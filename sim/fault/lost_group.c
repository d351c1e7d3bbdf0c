/* lost_group.c: loses either node group in the middle of a commit or of DDL, and gives it up.
 *
 * sim/workload/survivor_client.h checks the remaining rows. The lost nodes then return with their
 * old files, which they must keep, and the client checks the rows again. Some seeds instead
 * lose only the last in-sync replica of the system shard.
 */
#include "sim/fault/lost_group.h"

#include <stdio.h>

#include "sim/fault/disaster.h"
#include "sim/fault/outage.h"
#include "sim/workload/survivor_client.h"
#include "wire/admin_command.h"

#define COMMIT_US  100000
#define DELAY_US   1500000
#define RETURN_US  500000
#define TIMEOUT_US 20000000

/* Lets the client complete `count` turns of this stage. Returns false if it is stuck. */
static bool client_run(struct sim_cluster *sim_cluster, enum survivor_stage stage, uint32_t count) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    struct survivor_history *history = sim_cluster_survivor_history(sim_cluster);
    const uint64_t end_us = sim_now(sim) + TIMEOUT_US;
    history->is_wanted = true;
    history->stage = stage;
    history->turn_count = 0;
    while (history->turn_count < count && sim_step(sim, end_us)) {}
    if (history->turn_count < count)
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "the client of the lost group is stuck in stage %d", (int)stage);
    return history->turn_count >= count;
}

static bool group_give_up(struct sim_cluster *sim_cluster, uint64_t stores, uint64_t us) {
    char name[16];
    snprintf(name, sizeof name, "store%d", __builtin_ctzll(stores) + 1);
    struct admin command = {.command = ADMIN_GIVE_UP, .name = slice_of_text(name)};
    if (!outage_command(sim_cluster, command, us)) return false;
    command.number = sim_cluster_members(sim_cluster)->reply_number;
    return outage_command(sim_cluster, command, us);
}

static void process_may_restart(struct sim *sim, uint32_t process, struct random *random) {
    if (random_chance(random, 0.5)) return;
    sim_kill(sim, process);
    sim_start(sim, process);
}

/* Only one of the remaining shards learns the outcome of the last commit in time. */
static void group_lose(struct sim_cluster *sim_cluster, uint32_t group, struct random *random) {
    const uint64_t stores = sim_cluster_group(sim_cluster, group);
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct sim *sim = sim_cluster_sim(sim_cluster);
    sim_delay_outcomes(sim,
                       (uint16_t)((1 - group) * options->shards_per_group +
                                  random_range(random, 1, options->shards_per_group)),
                       sim_now(sim) + DELAY_US);
    if (random_chance(random, 0.8)) outage_wait(sim_cluster, random_below(random, COMMIT_US));
    for (uint32_t i = 0; i < options->store_count; i++) {
        if ((stores & BIT(i)) == 0) continue;
        sim_crash(sim, sim_cluster_process_of_store(sim_cluster, i));
        sim_cluster_allow_stop(sim_cluster, sim_cluster_process_of_store(sim_cluster, i));
    }
    process_may_restart(sim, sim_cluster_process_of_sql_node(sim_cluster, 0), random);
    process_may_restart(sim, sim_cluster_process_of_leader(sim_cluster), random);
    for (uint32_t i = 0; i < options->store_count && group == 0; i++)
        if ((stores & BIT(i)) == 0 && options->durability == DURABILITY_SYNC)
            process_may_restart(sim, sim_cluster_process_of_store(sim_cluster, i), random);
}

/* Drops accounts while the second group is down. The leader then forgets the dictionary. */
static bool copy_outdate(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    if (!client_run(sim_cluster, SURVIVOR_REVOKES, 1)) return false;
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if ((sim_cluster_group(sim_cluster, 1) & BIT(i)) != 0)
            sim_kill(sim, sim_cluster_process_of_store(sim_cluster, i));
    if (!client_run(sim_cluster, SURVIVOR_REVOKES, 3)) return false;
    sim_kill(sim, sim_cluster_process_of_leader(sim_cluster));
    outage_start_all(sim_cluster);
    return true;
}

/* Drops accounts while one replica of the system shard runs, and recovers without that one (R9). */
static void last_replica_lose(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint64_t stores = sim_cluster_group(sim_cluster, 0);
    const uint32_t last = (uint32_t)__builtin_ctzll(stores);
    if (!client_run(sim_cluster, SURVIVOR_REVOKES, 1)) return;
    for (uint32_t i = last + 1; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if ((stores & BIT(i)) != 0) sim_kill(sim, sim_cluster_process_of_store(sim_cluster, i));
    if (!client_run(sim_cluster, SURVIVOR_REVOKES, 3)) return;
    sim_cluster_forget_points(sim_cluster); /* The old replicas have an old list. */
    if (!disaster_recover_without(sim_cluster, last)) {
        history_violation(sim_cluster_history(sim_cluster), FOUND_PROGRESS,
                          "the system shard does not continue from its old replicas");
        return;
    }
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->sql_node_count; i++)
        sim_start(sim, sim_cluster_process_of_sql_node(sim_cluster, i));
    struct random random = seed_stream(sim_cluster_options(sim_cluster)->seed, "old replica");
    outage_wait(sim_cluster, random_below(&random, COMMIT_US));
    process_may_restart(sim, sim_cluster_process_of_leader(sim_cluster), &random);
    (void)client_run(sim_cluster, SURVIVOR_LOGS_IN, 2);
}

static bool draws_old_replica(const struct sim_cluster_options *options) {
    return options->replica_count > 1 && !options->has[FEATURE_CONTROLLERS] &&
           seed_chance(options->seed, "old replica", 0.2);
}

void lost_group_run(struct sim_cluster *sim_cluster) {
    struct history *history = sim_cluster_history(sim_cluster);
    struct random random = seed_stream(sim_cluster_options(sim_cluster)->seed, "lost group");
    sim_cluster_quiet(sim_cluster);
    if (!outage_await_in_sync(sim_cluster) || !client_run(sim_cluster, SURVIVOR_WRITES, 3)) return;
    if (draws_old_replica(sim_cluster_options(sim_cluster))) {
        last_replica_lose(sim_cluster);
        return;
    }
    const uint32_t group = random_chance(&random, 0.6) ? 0 : 1;
    const uint64_t stores = sim_cluster_group(sim_cluster, group);
    if (group_give_up(sim_cluster, stores, 1))
        history_violation(history, FOUND_COPIES, "a running node group was given up");
    if (random_chance(&random, 0.5) && !client_run(sim_cluster, SURVIVOR_DEFINES, 3)) return;
    if (group == 0 && sim_cluster_options(sim_cluster)->durability == DURABILITY_SYNC &&
        seed_chance(sim_cluster_options(sim_cluster)->seed, "outdated copy", 0.5) &&
        !copy_outdate(sim_cluster))
        return;
    group_lose(sim_cluster, group, &random);
    if (group == 0) sim_cluster_forget_points(sim_cluster); /* The system shard had the list. */
    if (!group_give_up(sim_cluster, stores, TIMEOUT_US)) {
        history_violation(history, FOUND_PROGRESS, "the lost node group was not given up");
        return;
    }
    process_may_restart(sim_cluster_sim(sim_cluster), sim_cluster_process_of_leader(sim_cluster),
                        &random);
    if (!client_run(sim_cluster, SURVIVOR_CHECKS, 1) ||
        !client_run(sim_cluster, SURVIVOR_REPAIRS, 1))
        return;
    sim_cluster_survivor_history(sim_cluster)->is_wanted = false;
    const struct members_checker *members = sim_cluster_members(sim_cluster);
    const uint64_t set_aside_count = members->set_aside_count;
    outage_start_all(sim_cluster);
    outage_wait(sim_cluster, RETURN_US);
    if (members->erased_count > 0 || members->set_aside_count > set_aside_count)
        history_violation(history, FOUND_COPIES, "a node has discarded the rows of the lost group");
    (void)client_run(sim_cluster, SURVIVOR_CHECKS, 1);
}
