/* sim/run.h: one seed from start to verdict.
 */
#ifndef SIM_RUN_H
#define SIM_RUN_H

#include "sim/shape.h"

#define COPY_STAGES 3 /* taking, filling, keeping */

struct run_options {
    uint64_t seed;
    enum world world;
    enum planted_fault fault;
    enum found only; /* of struct history */
    bool prints_events;
};

struct seed_result {
    enum found found;    /* FOUND_NOTHING: all is well */
    char violation[256]; /* in words */
    uint64_t trace_hash, virtual_us;
    uint64_t faults, failovers, recoveries, commits, aborts, unknowns, reads, snapshots;
    uint64_t backup_reads, published_terms;
    uint64_t table_locks, daemon_pauses;
    uint64_t pieces_read, commits_held; /* for replicas that catch up */
    uint64_t copies, copy_parts, copy_crashes[COPY_STAGES], checkpoints;
    uint64_t statements, errors, changes, comparisons; /* SQL: of the schema, of indexes */
    uint64_t stays;                                    /* SHOP-8 */
    uint64_t fulls, prizes, waves, undone, emptied;    /* of the depot (sim/depot.h) */
    uint64_t death_notices, rots, wipes, full_disks, orphan_changes, events;
    uint64_t branches, named_locks, link_cuts;
    uint64_t ordered_commits, retractions, prepared_scans; /* sim/order_client.h */
    uint64_t alone, alone_undecided, empty;                /* of last trials: sim/trial.c */
    uint64_t hosts, hosts_lost;                            /* ended all at once; with their disks */
};

void run_seed(const struct run_options *options, struct seed_result *result_out);

#endif
