/* tool/host/supervisor.h: inspects and stops a node's supervisor, the process that restarts its
 * daemon. */
#ifndef TOOL_HOST_SUPERVISOR_H
#define TOOL_HOST_SUPERVISOR_H

#include "io/file.h"
#include "server/process/deployment.h"

struct supervisor_view {
    int pid; /* The supervisor's process id, or 0 if none is running. */
    /* Describes the daemon's last exit under this supervisor. Empty if it has not exited. */
    char last_exit[FILE_STATUS_BYTES_MAX];
};
void supervisor_inspect(const struct deployment *deployment, const struct deployment_node *node,
                        struct supervisor_view *view_out);

enum supervisor_end {
    SUPERVISOR_DRAIN_NODE, /* SIGTERM, after which the daemon first passes its work on. */
    SUPERVISOR_END_NODE,   /* SIGINT, after which it exits at once. */
    SUPERVISOR_KILL_NODE,  /* SIGKILL. */
};
/* Stops a node's daemon and its supervisor, so that the node stays down. Returns false if the
 * daemon does not exit. */
bool supervisor_end(const struct deployment *deployment, const struct deployment_node *node,
                    enum supervisor_end way);

#endif
