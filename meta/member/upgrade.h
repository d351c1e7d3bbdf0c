/* meta/member/upgrade.h: the cluster's format level, and the lease on rolling restarts (E7).
 *
 * The format level is the version of the disk and wire formats that all nodes may write.
 *
 *   (UPGRADE-1) A node may register only if its program reads the cluster's level and has
 *       the cluster's collation weights. A controller checks the same before it uses a placement.
 *   (UPGRADE-2) The level rises only if every node is live, and has reported from its present
 *       process that it reads the new level. A node that is down may come back with any program.
 *   (UPGRADE-3) The level never falls, so a node may use it as soon as it has heard of it.
 *   (UPGRADE-4) One command at a time may restart nodes. Its lease is in the placement, because
 *       the command also restarts the leader. The time of the last renewal is only in memory, and
 *       a new leader grants the full time again.
 *   (UPGRADE-5) A leader's first decision raises a level below FORMAT_LEVEL_RUNNING_MIN to that, so
 *       no daemon needs code to write older formats. This is the one exception from UPGRADE-2. It
 *       serves a cluster that was stopped to skip a series. Older programs that still run are
 *       refused when they register with this leader.
 */
#ifndef META_MEMBER_UPGRADE_H
#define META_MEMBER_UPGRADE_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* The format versions that a node's program can read, and the process that reported them. */
struct member_program {
    uint64_t nonce;
    struct format_range levels; /* The range is 0 to 0 until a process has reported. */
};

/* Chooses the format level (data format version) of a new cluster. */
void upgrade_form(struct controller *controller, struct decision *decision);
/* Raises the level of a cluster that has skipped a series (UPGRADE-5). */
void upgrade_decide_minimum(struct decision *decision);
/* Sets the data format version to at least `level` during `tessera recover`. */
void upgrade_rebuild(struct decision *decision, uint8_t level);
/* Returns why this controller cannot use the cluster's data formats or collations, or NULL. The
 * text lives as long as the controller. */
const char *upgrade_own_obstacle(struct controller *controller);
/* Returns whether a registering node's program can read the cluster's data formats. If not, it
 * stores the refusal in `pending_request`. */
bool upgrade_admit(const struct placement *placement, struct pending_request *pending_request);
/* Records which data format versions a newly registered process can read. */
void upgrade_note_program(struct controller *controller, const struct register_node *request);

/* The commands that raise the data format version, and take or release the rolling restart
 * lease. */
void upgrade_decide_raise(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request);
void upgrade_decide_lease(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request);
void upgrade_decide_release(struct decision *decision, struct pending_request *pending_request);

#endif
