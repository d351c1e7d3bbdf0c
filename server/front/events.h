/* server/front/events.h: runs scheduled events (CREATE EVENT) on fibers.
 * sql/statement/event_scheduler.c decides which are due. */
#ifndef SERVER_FRONT_EVENTS_H
#define SERVER_FRONT_EVENTS_H

#include "server/front/private.h"

/* Starts the fiber of the event scheduler. */
struct front_events *front_events_open(struct front *front);
/* Kills the running events and starts no more. Returns true once all have ended, so call it after
 * each event loop iteration until then. */
bool front_events_stop(struct front_events *events);
/* Frees the scheduler. Events that are still running are abandoned. */
void front_events_close(struct front_events *events);

#endif
