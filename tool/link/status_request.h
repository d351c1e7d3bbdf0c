/* tool/link/status_request.h: fetches the status of a running daemon for the command-line tool.
 */
#ifndef TOOL_LINK_STATUS_REQUEST_H
#define TOOL_LINK_STATUS_REQUEST_H

#include "row/json/json.h"
#include "server/process/deployment.h"
#include "tool/link/daemon_link.h"

/* Fetches the daemon's status as a JSON object in `arena`, and waits for a few seconds at most. It
 * fails like daemon_link_open. */
MUST_USE enum status request_status(const struct status_target *target, struct arena *arena,
                                    const struct json **json_out);
/* Works like request_status, for any query whose reply is a STATUS_REPLY. */
MUST_USE enum status request_json(const struct status_target *target, const struct message *query,
                                  struct arena *arena, const struct json **json_out);
/* Sends any one message to the daemon, and copies its reply to `arena`. It fails like
 * request_status. */
MUST_USE enum status request_exchange(const struct status_target *target,
                                      const struct message *query, struct arena *arena,
                                      const struct message **reply_out);
/* Returns whether an empty host of `tessera run` answers at a controller's address. The answer is
 * not authenticated (tool/members/run_peers.c), so it serves only to explain a failure. */
bool request_finds_empty_host(const struct status_target *target, struct arena *arena);
/* Works like request_status, for a node of a cluster on this machine. */
MUST_USE enum status request_state(const struct deployment *deployment,
                                   const struct deployment_node *node, struct arena *arena,
                                   const struct json **json_out);
/* Gives a command to a daemon of this machine. Returns the status of its ADMIN_REPLY, or fails like
 * request_status. */
MUST_USE enum status request_command(const struct deployment *deployment,
                                     const struct deployment_node *node,
                                     const struct admin *command, struct arena *arena);

#endif
