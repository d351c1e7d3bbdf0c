/* job_crash.c: aims crashes at the stages of schema change jobs (job_crash.h). */
#include "sim/fault/job_crash.h"

#define STAGE_WAIT_US 400000
/* The crash comes after up to this many events during which some job is in the stage. */
#define EVENTS_MAX 40
/* Most requests give up after 10 s without the controller or the system shard. */
#define OUTAGE_US_MIN 9500000
#define OUTAGE_US_MAX 13000000
#define OUTAGE_TRIES  4 /* The attempts to find a job in a random stage. */
#define WORK_US_MAX   100000
#define RECOVERY_US   20000000
#define POLL_US       20000

/* Finds a job in this stage, and counts all jobs. */
static bool find_job(struct sim_cluster *sim_cluster, enum job_stage stage,
                     struct job_summary *job_out, uint32_t *count_out) {
    const struct controller *controller =
        sim_machine_of(sim_cluster_sim(sim_cluster), sim_cluster_leader(sim_cluster));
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

/* Runs until a job has been in the stage for some events. Returns false if none gets there. */
static bool await_stage(struct sim_cluster *sim_cluster, struct random *random,
                        enum job_stage stage, struct job_summary *job_out, uint32_t *count_out) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint64_t end_us = sim_now(sim) + STAGE_WAIT_US, events = random_below(random, EVENTS_MAX);
    do {
        if (!sim_step(sim, end_us)) return false;
    } while (!find_job(sim_cluster, stage, job_out, count_out) || events-- > 0);
    return true;
}

bool job_crash_aim(struct sim_cluster *sim_cluster, struct random *random,
                   struct job_crashes *crashes, uint32_t *process_out) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    enum job_stage stage = (enum job_stage)random_below(random, JOB_STAGE_COUNT);
    enum job_party party = (enum job_party)random_below(random, PARTY_COUNT);
    struct job_summary job;
    uint32_t job_count, process = 0;
    if (!await_stage(sim_cluster, random, stage, &job, &job_count)) return false;
    if (party == PARTY_CONTROLLER) process = sim_cluster_process_of_leader(sim_cluster);
    if (party == PARTY_REQUESTER)
        process = sim_cluster_process_of_sql_node(sim_cluster, job.node - NODE_SQL_FIRST);
    if (party == PARTY_PRIMARY) process = some_primary(sim_cluster, random);
    if (process == UINT32_MAX || sim_state(sim, process) != SIM_UP) return false;
    crashes->counts[stage][party]++;
    crashes->concurrent_count += job_count > 1;
    *process_out = process;
    return true;
}

/* ---- long outages (V11) ---- */

enum outage_kind { CONTROLLER_KILLED, CONTROLLER_PAUSED, STORES_KILLED, OUTAGE_KIND_COUNT };

static void outage_begin(struct sim_cluster *sim_cluster, enum outage_kind kind) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    if (kind == CONTROLLER_KILLED) sim_kill(sim, 0);
    if (kind == CONTROLLER_PAUSED) sim_pause(sim, 0);
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++) {
        uint32_t process = sim_cluster_process_of_store(sim_cluster, i);
        if (kind == STORES_KILLED && sim_state(sim, process) == SIM_UP) sim_kill(sim, process);
    }
}

static void outage_end(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++) {
        if (sim_state(sim, process) == SIM_PAUSED) sim_resume(sim, process);
        if (sim_state(sim, process) == SIM_DOWN) sim_start(sim, process);
    }
}

/* Reports a violation unless the running statements and their jobs end. */
static void await_jobs(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint64_t end_us = sim_now(sim) + RECOVERY_US;
    do {
        sim_run_for(sim, POLL_US);
    } while (sim_now(sim) < end_us &&
             (!sim_cluster_is_idle(sim_cluster) || job_count_running(sim_cluster) > 0));
    if (job_count_running(sim_cluster) > 0)
        history_violation(sim_cluster_history(sim_cluster), FOUND_JOB,
                          "a schema change job still runs %d us after an outage", RECOVERY_US);
}

void job_crash_long_outage(struct sim_cluster *sim_cluster, struct random *random,
                           struct job_crashes *crashes) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    struct job_summary job;
    uint32_t job_count;
    bool is_aimed = false;
    for (uint32_t i = 0; i < OUTAGE_TRIES && !is_aimed; i++) {
        enum job_stage stage = (enum job_stage)random_below(random, JOB_STAGE_COUNT);
        is_aimed = await_stage(sim_cluster, random, stage, &job, &job_count);
    }
    if (!is_aimed) return;
    crashes->outage_count++;
    outage_begin(sim_cluster, (enum outage_kind)random_below(random, OUTAGE_KIND_COUNT));
    /* The clients may still kill a change. They then rest, because their work takes real time. */
    sim_run_for(sim, random_below(random, WORK_US_MAX));
    sim_cluster_quiet(sim_cluster);
    sim_run_for(sim, random_range(random, OUTAGE_US_MIN, OUTAGE_US_MAX));
    outage_end(sim_cluster);
    await_jobs(sim_cluster);
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->sql_node_count; i++)
        sim_cluster_work(sim_cluster, i);
}
