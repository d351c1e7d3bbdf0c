/* daemon_pause.c: a SQL daemon that is paused, is declared dead, and then continues.
 *
 * The daemon wakes up in the middle of statements, with plans and locks that the cluster no longer
 * honours. Normally it learns of its death from the messages that queued up during the pause. In
 * some runs those messages are lost, so that the daemon keeps working for a while under an
 * incarnation that has ended.
 */
#include "sim/fault/daemon_pause.h"

#include "cluster/topology.h"

/* The controller takes about five seconds to declare a silent SQL daemon dead. */
#define DETECTION_US       6000000
#define POLL_US            20000
#define PHASE_US_MAX       300000 /* The longest time for which run_a_while runs. */
#define TRIGGER_WAIT_US    1000000
#define CONTROLLER_PROCESS 0

static void run_a_while(struct sim_cluster *sim_cluster, struct random *random) {
    sim_run_for(sim_cluster_sim(sim_cluster), random_range(random, PHASE_US_MAX / 6, PHASE_US_MAX));
}

static bool is_dangerous(const struct ddl_history *history) {
    return !history->has_rule && history->inserter != NULL &&
           history->inserter->waiter.reason == WAIT_DEADLINE;
}

/* Runs until a client is sleeping inside an INSERT that was planned while the table had no
 * constraint or trigger. If its daemon is paused now and resumed after one was added, the old plan
 * would write a forbidden row. */
static void await_danger(struct sim_cluster *sim_cluster) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + TRIGGER_WAIT_US;
    while (!is_dangerous(sim_cluster_ddl_history(sim_cluster)) &&
           sim_step(sim_cluster_sim(sim_cluster), end_us)) {}
}

static void await_new_rule(struct sim_cluster *sim_cluster, uint32_t count) {
    uint64_t end_us = sim_now(sim_cluster_sim(sim_cluster)) + TRIGGER_WAIT_US;
    while (sim_cluster_ddl_history(sim_cluster)->rule_count == count &&
           sim_step(sim_cluster_sim(sim_cluster), end_us)) {}
}

bool daemon_pause_run(struct sim_cluster *sim_cluster, struct random *random) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    /* Prefer daemon 1, whose client inserts the rows that violate constraints. */
    uint32_t sql_node = random_chance(random, 0.85);
    uint32_t process = sim_cluster_process_of_sql_node(sim_cluster, sql_node);
    run_a_while(sim_cluster, random);
    if (sql_node == 1) await_danger(sim_cluster);
    const struct cluster *paused = sim_cluster_cluster(sim_cluster, sql_node),
                         *other = sim_cluster_cluster(sim_cluster, !sql_node);
    if (paused == NULL || other == NULL || cluster_incarnation(paused) == 0) return false;
    uint32_t incarnation = cluster_incarnation(paused);
    bool loses_messages = random_chance(random, 0.2);
    uint32_t rule_count = sim_cluster_ddl_history(sim_cluster)->rule_count;
    sim_pause(sim, process);
    if (loses_messages) sim_cut(sim, CONTROLLER_PROCESS, process, SIM_CUT);
    uint64_t end_us = sim_now(sim) + DETECTION_US;
    while (!cluster_incarnation_is_over(other, incarnation) && sim_now(sim) < end_us)
        sim_run_for(sim_cluster_sim(sim_cluster), POLL_US);
    bool is_dead = cluster_incarnation_is_over(other, incarnation);
    if (sql_node == 1)
        await_new_rule(sim_cluster, rule_count);
    else
        run_a_while(sim_cluster, random);
    sim_resume(sim, process);
    run_a_while(sim_cluster, random);
    if (!loses_messages) return is_dead;
    sim_cut(sim, CONTROLLER_PROCESS, process, SIM_HEAL);
    sim_break_connections(sim, process);
    run_a_while(sim_cluster, random);
    return is_dead;
}
