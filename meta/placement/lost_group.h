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
 *       they are not used (N4a). They may be the last copy, so the daemon is then refused, and only
 *       the operator removes them. So is every spare whose directory is damaged.
 *   (LOST-GROUP-5) The binlog begins anew, because it has no events for the lost rows.
 *   (LOST-GROUP-6) A lost system shard is not removed. It begins again in a surviving group, as a
 *       loading shard without buckets and with a higher term (R16).
 *
 *   (LOST-GROUP-7) A member that does not run may only be unable to start. The plan names such
 *       members, and the tool goes on only if the operator declares each of them destroyed.
 */
#ifndef META_PLACEMENT_LOST_GROUP_H
#define META_PLACEMENT_LOST_GROUP_H

#include "meta/state/state.h"

struct pending_request;

#define SUSPENSION_TEXT                                                                            \
    "ALL ACCOUNTS WILL BE SUSPENDED. Run `tessera reset-root` afterwards, check each account, "    \
    "and admit it with ALTER USER .. ACCOUNT UNLOCK."

enum definitions_age { DEFINITIONS_CURRENT, DEFINITIONS_MAY_LAG };

/* Returns the group that an ADMIN_GIVE_UP names. If that cannot be given up, it returns 0, and the
 * request has its reply. */
uint16_t lost_group_check(struct controller *controller, const struct placement *placement,
                          struct pending_request *pending_request);
/* Answers such a request with the plan, or carries the plan out. The dictionary must be loaded or
 * salvaged. The reply has the plan's id as a u64, the names of LOST-GROUP-7 after their u32 size,
 * and then the text. */
void lost_group_decide(struct controller *controller, struct decision *decision,
                       struct pending_request *pending_request, enum definitions_age age);

#endif
