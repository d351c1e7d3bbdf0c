/* tool/link/restart_lease.h: the lease with which one command at a time restarts the daemons of a
 * cluster (UPGRADE-4). */
#ifndef TOOL_LINK_RESTART_LEASE_H
#define TOOL_LINK_RESTART_LEASE_H

#include "server/process/deployment.h"

struct restart_lease {
    const struct deployment *deployment;
    uint64_t id;
    char holder[160]; /* The command, its process and its host, for other commands' messages. */
    int renewer_pid, renewer_fd;
};

/* Takes the lease for a command such as "tessera upgrade", and keeps it until restart_lease_give or
 * the end of this process. It waits as long as the lease of an interrupted command can last.
 * Returns false after printing a message. */
bool restart_lease_take(struct restart_lease *lease, const struct deployment *deployment,
                        const char *command);
/* Makes sure that the lease lasts for ADMIN_LEASE_US from now. Returns false after printing a
 * message if it was lost. Call it directly before stopping a daemon. */
bool restart_lease_confirm(const struct restart_lease *lease);
void restart_lease_give(struct restart_lease *lease);

#endif
