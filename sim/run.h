/* sim/run.h: runs the simulation of one seed and returns its result. */
#ifndef SIM_RUN_H
#define SIM_RUN_H

#include "sim/fault/disaster.h"
#include "sim/fault/election.h"
#include "sim/fault/job_crash.h"
#include "sim/fault/mix_up.h"
#include "sim/fault/partition.h"
#include "sim/operator/binlog.h"
#include "sim/operator/buckets.h"
#include "sim/operator/elastic.h"
#include "sim/operator/hosts.h"
#include "sim/operator/members.h"
#include "sim/operator/planned.h"
#include "sim/operator/restart.h"
#include "sim/operator/unequal.h"
#include "sim/operator/upgrade.h"
#include "sim/operator/zones.h"
#include "sim/seed_options.h"

/* The number of stages of a full shard copy. The replica receives the rows, builds their indexes,
 * and then persists them. */
#define COPY_STAGES 3

struct run_options {
    uint64_t seed;
    const char *pins; /* The features that every seed has or lacks (sim/core/feature.h). */
    enum found only;  /* If this is not FOUND_NOTHING, only this kind of violation counts. */
    bool prints_events;
    void (*on_violation)(const struct history *history); /* See struct history. */
};

/* The result of one seed. TOTALS_LIST in sim/main.c has a label for each counter. */
struct seed_result {
    enum found found;    /* The kind of the first violation, or FOUND_NOTHING if the seed passed. */
    char violation[256]; /* The message of the first violation. */
    uint64_t trace_hash, virtual_us;
    uint64_t faults, failovers, recoveries, commits, aborts, unknowns, reads, snapshots;
    uint64_t backup_reads;
    uint64_t table_locks, daemon_pauses;
    /* Redo log reads and throttled commits, both for replicas that lag. */
    uint64_t pieces_read, commits_held, cold_reads;
    uint64_t copies, copy_parts, copy_crashes[COPY_STAGES], checkpoints;
    /* `changes` counts schema changes, and `comparisons` counts checks of an index against its
     * table. */
    uint64_t statements, errors, changes, comparisons;
    /* Writes that committed under the range lock of an earlier read, which book rooms in the OLTP
     * workload (OLTP-CLIENT-8). */
    uint64_t bookings;
    uint64_t evicted_keys;
    uint64_t past_reads, past_refusals, undos; /* See sim/workload/past_client.h. */
    /* Counters of the bulk workload (sim/workload/bulk_client.h). */
    uint64_t full_errors, cas_updates, large_commits, large_rollbacks, emptied;
    uint64_t death_notices, bit_flips, wipes, full_disks, orphan_changes, events;
    uint64_t branches, named_locks, link_cuts;
    uint64_t dropped_columns, variants, contended_steps;
    uint64_t disk_refusals, unfit_blocks, stalled_disks, ranges_compared;
    /* Counters of the lock order workload (sim/workload/order_client.h). */
    uint64_t ordered_commits, retractions, prepared_scans;
    uint64_t alone, alone_undecided,
        empty; /* Counters of the recovery checks (sim/fault/outage.h). */
    /* Counters of the migration workload (sim/workload/migration_client.h). */
    uint64_t migration_checks, resolved_changes;
    struct job_crashes job_crashes;
    struct election_counts elections;
    struct members_counts members;
    struct buckets_counts buckets;
    struct binlog_counts binlogs;
    struct elastic_counts elastic;
    struct hosts_counts joins;
    struct zones_counts zones;
    struct unequal_counts unequal;
    struct upgrade_counts upgrades;
    struct planned_counts planned;
    struct mix_up_counts mix_ups;
    struct disaster_counts disasters;
    /* Failures of a whole host, and those among them that also destroyed its disks. */
    uint64_t hosts, hosts_lost;
    uint64_t power_failures, lost_tails; /* See sim/fault/power.h. */
    struct partition_counts partitions;
    struct restart_counts restarts;
};

void run_seed(const struct run_options *options, struct seed_result *result_out);

#endif
