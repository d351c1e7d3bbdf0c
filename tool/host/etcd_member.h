/* tool/host/etcd_member.h: this host's member of the cluster's own etcd, for other commands. */
#ifndef TOOL_HOST_ETCD_MEMBER_H
#define TOOL_HOST_ETCD_MEMBER_H

#include "server/process/deployment.h"

/* Returns whether the program etcd is in PATH. */
bool etcd_member_is_installed(struct arena *arena);
/* Returns whether this host's controller knows that the placement is in the cluster's etcd. */
bool etcd_member_has_placement(const struct deployment *deployment);
/* Returns whether `node` is a member that was just killed to trust other keys, and forgets that. */
bool etcd_member_take_restart(const struct deployment *deployment,
                              const struct deployment_node *node);
/* Stops the member and its supervisor, if they run. Returns false if that fails. */
bool etcd_member_end(const struct deployment *deployment);
/* Restarts the member as the only one of its etcd, for `tessera recover --etcd`. Returns the exit
 * status of that command. */
int etcd_member_continue_alone(const struct deployment *deployment);
/* Returns a sentence that says why the member does not run although the cluster needs it, or NULL.
 */
const char *etcd_member_problem(const struct deployment *deployment, struct arena *arena);

#endif
