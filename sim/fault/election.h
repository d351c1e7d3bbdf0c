/* sim/fault/election.h: the faults and the scripted checks of a cluster with three controllers (N1,
 * N3).
 *
 *   (SIM-ELECTION-1) The placement moves to the shared store although the controller crashes during
 *       the move, and the old store is never written afterwards.
 *   (SIM-ELECTION-2) A leader that is killed, paused or cut off is replaced within a second. One
 *       that has only lost the store is replaced within three. No other node is declared dead.
 *   (SIM-ELECTION-3) Standbys that cannot hear a working leader do not depose it.
 *   (SIM-ELECTION-4) When the leader's host loses power, and the store pauses for its own election,
 *       every shard has a primary within a second.
 *   (SIM-ELECTION-5) A controller that is left alone with the store becomes the leader.
 *   (SIM-ELECTION-6) A controller that starts a recovery gets the report of every storage node, and
 *       no other one leads meanwhile.
 *   (SIM-ELECTION-7) When only the leader's host and one other are apart, and the third has a copy
 *       of all rows, its standby leads within a second, and all SQL daemons reach all rows within
 *       two. It does not take over if it misses a live node. The leader then stays the same.
 *   (SIM-ELECTION-8) A first controller that starts with a copy of its store from before the move
 *       does not write to it while it reaches the others, or lacks the operator's confirmation. It
 *       stops no other daemon, even after it has led alone for a while.
 *   (SIM-ELECTION-9) With scaled timeouts, these times are scaled too. A stall of the leader or of
 *       a storage node that exceeds only the usual timeouts causes no election and no death.
 */
#ifndef SIM_FAULT_ELECTION_H
#define SIM_FAULT_ELECTION_H

#include "sim/cluster/sim_cluster.h"

struct election_counts {
    uint64_t changes, move_crashes, store_outages, hosts_lost;
};

struct elections {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    struct election_counts counts;
    struct sim_config_store *old_store; /* The own store before the move, or NULL. */
};

/* Gives a seed three controllers. */
void elections_draw(struct sim_cluster_options *options);
/* The remaining functions do nothing in a cluster with one controller. */
void elections_open(struct elections *elections, struct sim_cluster *sim_cluster);
void elections_close(struct elections *elections);
/* Starts the shared store, which lets the placement move. */
void elections_begin(struct elections *elections);
/* May inject a fault into the leader or the store. Call it between the other random faults. */
void elections_step(struct elections *elections);
/* Runs the scripted checks when all processes are up. It then ends the controllers 2 and 3 for
 * good, because the later phases of a run expect process 0 to lead. */
void elections_finish(struct elections *elections);

#endif
