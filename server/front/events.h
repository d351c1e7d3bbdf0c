/* server/front/events.h: fibers for events that are due (sql/statement/event_scheduler.c says
 * which). */
#ifndef SERVER_FRONT_EVENTS_H
#define SERVER_FRONT_EVENTS_H

#include "server/front/private.h"

/* Begins at once. */
struct front_events *front_events_open(struct front *front);
/* Runs are forgotten in their middle, as connections are. */
/* Kills the runs and takes no more. Returns true once all have ended; call it after each turn. */
bool front_events_stop(struct front_events *events);
void front_events_close(struct front_events *events);

#endif
