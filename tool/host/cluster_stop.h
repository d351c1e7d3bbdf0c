/* tool/host/cluster_stop.h: `tessera down --cluster`, the orderly stop of all hosts (E16). */
#ifndef TOOL_HOST_CLUSTER_STOP_H
#define TOOL_HOST_CLUSTER_STOP_H

#include "server/process/deployment.h"

struct cluster_stop_options {
    uint64_t wait_s; /* The longest wait for replicas that are not in sync. */
    bool is_forced;  /* The command does not wait for them. */
};

/* Stops all hosts, and prints the outcome. Returns whether it has succeeded. */
bool cluster_stop(const struct deployment *deployment, const struct cluster_stop_options *options);
/* Stops this host's daemons without draining them, and then its foreground process. Returns whether
 * all daemons have stopped. It is defined in node.c. */
bool cluster_stop_own_host(const struct deployment *deployment);

#endif
