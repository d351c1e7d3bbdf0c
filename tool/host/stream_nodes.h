/* tool/host/stream_nodes.h: starts and removes the stream daemons of a directory (S6).
 *
 * The controller chooses their hosts, so cluster.conf does not list them. A host has a stream node
 * for as long as the directory DIR/streamN exists, and all commands then treat it like any other.
 *
 *   (STREAM-NODES-1) Each storage daemon writes the wanted stream nodes of its host to a file. The
 *       supervisor of the first one starts those that have no directory. Creating the directory
 *       decides a race with `tessera binlog on`, and a node that was stopped stays stopped.
 *   (STREAM-NODES-2) A stream daemon that is no longer wanted exits, and its supervisor deletes the
 *       directory.
 *   (STREAM-NODES-3) The directory is renamed before it is emptied. Other commands therefore never
 *       find a part of it, and the deletion cannot reach a new directory of the same node.
 */
#ifndef TOOL_HOST_STREAM_NODES_H
#define TOOL_HOST_STREAM_NODES_H

#include "server/process/deployment.h"

/* Returns whether the supervisor of this node has to call stream_nodes_look regularly. */
bool stream_nodes_are_watched_by(const struct deployment_node *node);
/* Starts the wanted stream nodes that the host does not have yet. */
void stream_nodes_look(const struct deployment *deployment);
void stream_node_delete(const struct deployment *deployment, const struct deployment_node *node);

#endif
