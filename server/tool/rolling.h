/* server/tool/rolling.h: `tessera restart --rolling`, which restarts all daemons of a cluster while
 * it serves. */
#ifndef SERVER_TOOL_ROLLING_H
#define SERVER_TOOL_ROLLING_H

#include "server/process/deployment.h"

/* Returns the command's exit status. */
int rolling_restart(const struct deployment *deployment);

#endif
