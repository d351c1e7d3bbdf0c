/* meta/decision_log.h: the log lines and events for the controller's decisions. */
#ifndef META_DECISION_LOG_H
#define META_DECISION_LOG_H

#include "meta/state/state.h"

/* Logs a line for each node and shard that the decision changes. Call it before the decision is
 * applied (decision_log.c). */
void decision_log(struct controller *controller, const struct decision *decision);

#endif
