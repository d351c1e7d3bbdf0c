/* server/front/zone.h: reads the operating system's time zone files, which have the TZif format. */
#ifndef SERVER_FRONT_ZONE_H
#define SERVER_FRONT_ZONE_H

#include "base/arena.h"
#include "base/status.h"

/* Copies the file of a time zone such as "Europe/Berlin" into the arena. "SYSTEM" is the zone of
 * this machine, and "tzdata.zi" is the index of all zones. Returns STATUS_NOT_FOUND if there is no
 * such file. This is a callback of sql_server_options, and `context` is unused. */
MUST_USE enum status zone_read(void *context, struct slice name, struct arena *arena,
                               struct slice *bytes_out);

#endif
