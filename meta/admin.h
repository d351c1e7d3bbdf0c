/* meta/admin.h: the controller's handling of commands from the `tessera` tool (wire/admin.h).
 *
 * A command waits in a queue. It becomes part of the next write to the configuration store,
 * and is answered when that has committed. After a write with an unknown outcome it is decided
 * again (CONTROLLER-1).
 */
#ifndef META_ADMIN_H
#define META_ADMIN_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* Queues a command of the `tessera` tool, or refuses it at once. */
void admin_on_request(struct controller *controller, const struct message *message);
/* Adds the command's changes to the decision, and stores the reply in `pending_request`. */
void admin_decide(struct controller *controller, struct decision *decision,
                  struct pending_request *pending_request);
void admin_answer(struct controller *controller, const struct pending_request *pending_request);

#endif
