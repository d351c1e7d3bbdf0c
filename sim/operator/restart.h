/* sim/operator/restart.h: orderly restarts of storage nodes under load, which hand their primaries
 * over.
 *
 *   (RESTART-1) Without other faults, no client sees an abort, an unknown outcome, an ended
 *       snapshot or unavailable data because of such a restart, or of the balancing after it (E2).
 *   (RESTART-2) Without other faults, a node has no primary left when it exits, and no hand-over
 *       holds requests for longer than 100 ms.
 *   (RESTART-3) Any party may fail in any state of a hand-over. Transactions may then abort, but
 *       all other checkers still apply.
 *   (RESTART-4) That also holds if the successor is elected after the primary has given up and
 *       served again. The old locks must not displace those of later transactions (HAND-OVER-3).
 */
#ifndef SIM_OPERATOR_RESTART_H
#define SIM_OPERATOR_RESTART_H

#include "sim/cluster/sim_cluster.h"

struct restart_counts {
    uint64_t orderly;   /* Restarts without other faults. */
    uint64_t disturbed; /* Faults that struck during a hand-over. */
};

/* All processes must be running, and the random faults must have stopped. */
void restart_run(struct sim_cluster *sim_cluster, struct restart_counts *counts);

#endif
