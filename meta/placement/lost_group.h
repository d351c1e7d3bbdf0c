/* meta/placement/lost_group.h: gives up a node group of which no replica is left (R15).
 *
 * Unlike the rest of `tessera recover`, this is a command to a working controller, because only the
 * dictionary can name the tables that lose rows. One decision does all of the following:
 *
 *   (LOST-GROUP-1) The group's shards are removed, and their buckets go to serving shards, which
 *       log that as after any recovery (BUCKET-MAP-4).
 *   (LOST-GROUP-2) No index table that exists by then is trusted again, because an entry and its
 *       row are in different buckets.
 *   (LOST-GROUP-3) The incarnations of all SQL daemons end, so no transaction spans the loss.
 *   (LOST-GROUP-4) The members become spares. Their files count as an old copy if they turn up, so
 *       they are set aside and not erased (N4a).
 *   (LOST-GROUP-5) The binlog begins anew, because it has no events for the lost rows.
 */
#ifndef META_PLACEMENT_LOST_GROUP_H
#define META_PLACEMENT_LOST_GROUP_H

#include "meta/state/state.h"

struct pending_request;

/* Returns whether an ADMIN_GIVE_UP names a group that can be given up. Otherwise the request has
 * its reply. */
bool lost_group_check(struct controller *controller, const struct placement *placement,
                      struct pending_request *pending_request);
/* Answers such a request with the plan, or carries the plan out. The dictionary must be loaded. */
void lost_group_decide(struct controller *controller, struct decision *decision,
                       struct pending_request *pending_request);

#endif
