/* meta/placement/seal.h: prepares the stop of the whole cluster, after which any replica can start
 * its shard again (E16).
 *
 *     ADMIN_SEAL -> the order is stored -> RESTART -> the node syncs -> BEAT -> the seal is stored
 *
 *   (SEAL-1) A shard keeps its primary and its in-sync set while all live members have that order.
 *       The hosts can then stop in any order, and under any leader.
 *   (SEAL-2) A sealed in-sync replica has every acknowledged commit on its disk, because it
 *       confirms no further record, and commits wait for it (R1).
 *   (SEAL-3) The order and the seal name an incarnation. They end with that process, so a stop that
 *       is interrupted leaves nothing to undo.
 */
#ifndef META_PLACEMENT_SEAL_H
#define META_PLACEMENT_SEAL_H

#include "meta/state/state.h"

struct pending_request;

/* Handles ADMIN_SEAL. */
void seal_decide(struct controller *controller, struct decision *decision,
                 struct pending_request *pending_request);
/* Notes a storage node's seal, or repeats the order. */
void seal_on_beat(struct controller *controller, const struct message *message);
/* Returns whether the shard's configuration must stay as it is (SEAL-1). */
bool seal_freezes(const struct placement *placement, const struct configuration_shard *shard);

#endif
