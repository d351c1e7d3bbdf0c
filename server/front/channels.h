/* server/front/channels.h: the tasks that run the replication channels of a SQL daemon. */
#ifndef SERVER_FRONT_CHANNELS_H
#define SERVER_FRONT_CHANNELS_H

#include "server/front/private.h"

struct front_channels *front_channels_open(struct front *front);
/* Ends all runs, so that other SQL daemons take their channels over. Returns true once none is
 * left, so call it after each turn of the event loop until then. */
bool front_channels_stop(struct front_channels *channels);
void front_channels_close(struct front_channels *channels);

#endif
