/* sim/fault/job_crash.h: chooses the moments at which processes crash during schema change jobs.
 *
 * Most stages of a job last less than a millisecond, so faults at random times would rarely hit
 * them. The simulation therefore runs until some job is in a chosen stage.
 */
#ifndef SIM_FAULT_JOB_CRASH_H
#define SIM_FAULT_JOB_CRASH_H

#include "sim/cluster/sim_cluster.h"

enum job_party { PARTY_CONTROLLER, PARTY_REQUESTER, PARTY_PRIMARY, PARTY_COUNT };

struct job_crashes {
    uint64_t counts[JOB_STAGE_COUNT][PARTY_COUNT];
    uint64_t concurrent_count; /* The crashes at which several jobs were running. */
    uint64_t outage_count;     /* The outages of job_crash_long_outage. */
};

/* Runs the simulation until a job is in a random stage, and returns the process of a random party,
 * which the caller must end at once. Returns false if no job has reached that stage in time. */
bool job_crash_aim(struct sim_cluster *sim_cluster, struct random *random,
                   struct job_crashes *crashes, uint32_t *process_out);
/* Runs the simulation until a job is in a random stage. It then takes the controller or all storage
 * nodes away for longer than a request waits for them, and reports a violation unless all jobs end
 * afterwards (V11). All processes must be running. */
void job_crash_long_outage(struct sim_cluster *sim_cluster, struct random *random,
                           struct job_crashes *crashes);
/* Returns the number of jobs that the controller runs, or 0 if it is down. */
uint32_t job_count_running(struct sim_cluster *sim_cluster);

#endif
