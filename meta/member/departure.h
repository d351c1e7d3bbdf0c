/* meta/member/departure.h: the registration of nodes that have left their node group or the
 * cluster. */
#ifndef META_MEMBER_DEPARTURE_H
#define META_MEMBER_DEPARTURE_H

#include "meta/core/request.h"
#include "meta/state/state.h"

#define ERASE_REASON   "this daemon has left its node group, and deletes its rows"
#define REMOVED_REASON "this daemon's host has left the cluster"

/* Returns the message with which a removed node is told to exit. */
const char *departure_reason(const struct meta_node *node);
/* Returns a shard of the group that has no live primary, or 0. */
uint16_t departure_unserved_shard(const struct placement *placement, uint16_t group);
/* Returns whether a node may register, and otherwise stores the reply in `pending_request`. */
bool departure_admit(struct decision *decision, struct pending_request *pending_request);
/* Reactivates the records of removed nodes whose numbers this host now reuses. */
void departure_on_host_admitted(struct decision *decision, const struct host_record *host);
/* Records whether a node in no replica group still has a former group's rows, and must erase
 * them. */
void departure_on_register(struct controller *controller, struct decision *decision,
                           const struct register_node *request);
/* Returns whether a node that has left its group may erase its old rows now, or must wait. */
enum node_action departure_action(struct controller *controller, const struct meta_node *node,
                                  const char **reason_out);

#endif
