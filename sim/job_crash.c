/* sim/job_crash.c: aims crashes at the stages of schema change jobs (job_crash.h). */
#include "sim/job_crash.h"

#define STAGE_WAIT_US 400000
/* The crash comes after up to this many events during which some job is in the stage. */
#define EVENTS_MAX 40

/* Finds a job in this stage, and counts all jobs. */
static bool find_job(struct sim_cluster *sim_cluster, enum job_stage stage,
                     struct job_summary *job_out, uint32_t *count_out) {
    const struct controller *controller =
        sim_machine_of(sim_cluster_sim(sim_cluster), NODE_META_FIRST);
    struct job_summary job;
    bool is_found = false;
    *count_out = 0;
    for (uint32_t slot = 0; controller != NULL && controller_next_job(controller, &slot, &job);
         ++*count_out) {
        if (job.stage == stage) *job_out = job;
        is_found |= job.stage == stage;
    }
    return is_found;
}

uint32_t job_count_running(struct sim_cluster *sim_cluster) {
    struct job_summary unused;
    uint32_t count;
    (void)find_job(sim_cluster, JOB_SENDS, &unused, &count);
    return count;
}

/* Returns the process of a storage node that is the primary of some shard, or else UINT32_MAX. */
static uint32_t some_primary(struct sim_cluster *sim_cluster, struct random *random) {
    uint32_t count = sim_cluster_options(sim_cluster)->store_count;
    uint32_t first = (uint32_t)random_below(random, count);
    for (uint32_t i = 0; i < count; i++)
        if (sim_cluster_is_primary(sim_cluster, (first + i) % count))
            return sim_cluster_process_of_store(sim_cluster, (first + i) % count);
    return UINT32_MAX;
}

bool job_crash_aim(struct sim_cluster *sim_cluster, struct random *random,
                   struct job_crashes *crashes, uint32_t *process_out) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    enum job_stage stage = (enum job_stage)random_below(random, JOB_STAGE_COUNT);
    enum job_party party = (enum job_party)random_below(random, PARTY_COUNT);
    uint64_t end_us = sim_now(sim) + STAGE_WAIT_US, events = random_below(random, EVENTS_MAX);
    struct job_summary job;
    uint32_t job_count, process = 0;
    do {
        if (!sim_step(sim, end_us)) return false;
    } while (!find_job(sim_cluster, stage, &job, &job_count) || events-- > 0);
    if (party == PARTY_REQUESTER)
        process = sim_cluster_process_of_sql_node(sim_cluster, job.node - NODE_SQL_FIRST);
    if (party == PARTY_PRIMARY) process = some_primary(sim_cluster, random);
    if (process == UINT32_MAX || sim_state(sim, process) != SIM_UP) return false;
    crashes->counts[stage][party]++;
    crashes->concurrent_count += job_count > 1;
    *process_out = process;
    return true;
}
